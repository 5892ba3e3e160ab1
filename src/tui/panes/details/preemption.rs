//! The details of a preemption: candidates, their victims and the deciding criterion.

use schedscope_analysis::traces;
use schedscope_analysis::traces::CriterionRole;
use schedscope_scheduler::framework::preemption::{Candidate, Criterion, PreemptionEvidence};

use super::page::Page;
use crate::panes::{Cx, names};
use crate::theme::Role;

const N_CANDIDATES: usize = 20;
/// Maximum number of pods listed per candidate.
const N_TRIED: usize = 30;
/// Maximum number of non-candidate nodes listed.
const N_REJECTED: usize = 40;

pub(super) fn preemption(page: &mut Page, evidence: &PreemptionEvidence, cx: &Cx<'_>) {
    page.text(traces::preemption(evidence), Role::Text);
    if let Some(note) =
        evidence.selected_candidate().and_then(|it| traces::ignored_budget(&cx.view.scheduler, it))
    {
        page.text(note, Role::Warning);
    }

    if let Some(criterion) = evidence.criterion {
        page.heading("deciding criterion");
        for rule in traces::criterion_results(evidence) {
            let (sign, role) = match rule.role {
                CriterionRole::Inconclusive => ("tied", Role::Text),
                CriterionRole::Decided => ("decided", Role::Winner),
                CriterionRole::NotEvaluated => ("not reached", Role::Muted),
            };
            let name = rule.criterion.as_str();
            let text = if rule.text.is_empty() { name.to_owned() } else { format!("{name}: {}", rule.text) };
            page.item_in(sign, text, role);
        }
        if matches!(criterion, Criterion::OnlyCandidate | Criterion::Random | Criterion::Operator) {
            page.item_in("decided", criterion.as_str(), Role::Winner);
        }
    }

    if !evidence.candidates.is_empty() {
        page.heading(format!("candidates {}", evidence.candidates.len()));
        let (chosen, others): (Vec<_>, Vec<_>) =
            evidence.candidates.iter().partition(|candidate| evidence.is_selected(candidate));
        for candidate in chosen.into_iter().chain(others).take(N_CANDIDATES) {
            of_candidate(page, candidate, evidence.is_selected(candidate), cx);
        }
        page.more(evidence.candidates.len(), N_CANDIDATES);
    }

    if !evidence.rejected.is_empty() {
        page.heading(format!("rejected nodes {}", evidence.rejected.len()));
        for (node, why) in evidence.rejected.iter().take(N_REJECTED) {
            page.item(node.to_string(), why.to_string());
        }
        page.more(evidence.rejected.len(), N_REJECTED);
    }
}

fn of_candidate(page: &mut Page, candidate: &Candidate, is_chosen: bool, cx: &Cx<'_>) {
    let role = if is_chosen { Role::Winner } else { Role::Text };
    page.item_in(candidate.node_name.to_string(), traces::victims(candidate), role);

    let Some(numbers) = traces::candidate_numbers(candidate) else { return };
    let started = numbers.started.map_or_else(|| String::from("unknown"), |at| at.to_rfc3339());
    page.note(
        format!(
            "PDB violations {}, highest priority {}, sum {}, victims {}, started {started}",
            numbers.n_pdb_violations,
            names::priority(numbers.highest_priority),
            numbers.sum_priorities,
            numbers.n_victims
        ),
        Role::Number,
    );

    if candidate.victims.tried.is_empty() {
        return page.note("An extender selected the victims; no details are available.", Role::Muted);
    }

    // Pods whose eviction would violate a PDB come first, then the highest-priority pods.
    let lines = traces::reprieves(candidate, &cx.view.scheduler.pdbs);
    for line in lines.iter().take(N_TRIED) {
        page.note(line.text.clone(), if line.is_reprieved { Role::Muted } else { Role::Text });
    }
    if lines.len() > N_TRIED {
        page.note(format!("{} more", lines.len() - N_TRIED), Role::Muted);
    }
}
