//! Evidence about preemption: the candidates, their victims and the deciding criterion.

use schedscope_analysis::explain;
use schedscope_analysis::explain::{CriterionRole, counted};
use schedscope_api::NamespacedName;
use schedscope_scheduler::framework::preemption::{Candidate, PreemptionEvidence};

use super::queue;
use crate::lessons::answer::{display_name, names_in, normalize};
use crate::lessons::expression::LessonState;
use crate::lessons::script::object_name;

/// Returns the pod's last preemption that selected a node, or else its last preemption.
fn last_preemption<'a>(state: &'a LessonState, pod: &NamespacedName) -> Option<&'a PreemptionEvidence> {
    let traces = state.attempts.iter().filter(|trace| trace.pod_key() == *pod);
    let preemptions = traces.filter_map(|trace| trace.preemption());
    preemptions.max_by_key(|evidence| evidence.selected.is_some())
}

/// Describes the candidates of a pod's preemption and the choice among them.
pub(super) fn outcome(state: &LessonState, pod: &NamespacedName) -> Vec<String> {
    let Some(evidence) = last_preemption(state, pod).filter(|evidence| !evidence.candidates.is_empty())
    else {
        let mut lines = vec![format!("Preemption has no candidate node for {}.", display_name(pod))];
        lines.extend(queue::state(state, pod));
        return lines;
    };
    let candidates = evidence.candidates.iter();
    let mut lines: Vec<String> = candidates
        .map(|candidate| format!("Victims on {}: {}.", candidate.node_name, explain::victims(candidate)))
        .collect();
    lines.sort();
    lines.extend(deciding_criterion(evidence));
    lines
}

fn deciding_criterion(evidence: &PreemptionEvidence) -> Option<String> {
    let name = evidence.criterion?.as_str();
    let results = explain::criterion_results(evidence);
    Some(match results.iter().find(|result| result.role == CriterionRole::Decided) {
        Some(result) => format!("Selected by {name}: {}.", result.text),
        None => format!("Selected: {} ({name}).", evidence.selected.as_ref()?),
    })
}

/// Explains why the pods in the answer are not victims or, if they all are, why they are not enough.
pub(super) fn not_the_victims(
    state: &LessonState,
    pod: &NamespacedName,
    answer: &str,
) -> Option<Vec<String>> {
    let evidence = last_preemption(state, pod)?;
    let selected = evidence.selected_candidate()?;
    let name = display_name(pod);
    let named: Vec<NamespacedName> = names_in(answer).map(|name| object_name(&normalize(name))).collect();

    if named.is_empty() {
        let candidates = counted(evidence.candidates.len(), "node");
        return Some(vec![format!(
            "No node passes Filter, and PostFilter finds {candidates} where {name} fits after evicting pods of lower priority."
        )]);
    }

    let others = named.iter().filter(|other| !is_victim(selected, other));
    let mut lines: Vec<String> = others.map(|other| not_a_victim(state, evidence, pod, other)).collect();
    if lines.is_empty() {
        let omitted = selected.victims.tried.iter().filter(|tried| !named.contains(&tried.pod.pod.key()));
        lines.extend(omitted.filter_map(|tried| {
            let victim = display_name(&tried.pod.pod.key());
            let reason = tried.rejection.as_ref()?.message();
            Some(format!("If {victim} stays on {}, {name} still does not fit: {reason}.", selected.node_name))
        }));
    }

    Some(lines)
}

fn is_victim(candidate: &Candidate, pod: &NamespacedName) -> bool {
    candidate.victims.pods.iter().any(|victim| victim.pod.key() == *pod)
}

fn not_a_victim(
    state: &LessonState,
    evidence: &PreemptionEvidence,
    preemptor: &NamespacedName,
    pod: &NamespacedName,
) -> String {
    let name = display_name(pod);
    let preemptor_name = display_name(preemptor);

    if let Some(candidate) = evidence.candidates.iter().find(|candidate| is_victim(candidate, pod)) {
        let criterion = deciding_criterion(evidence).unwrap_or_default();
        return format!(
            "{name} is a victim only on {}, which is not selected. {criterion}",
            candidate.node_name
        );
    }

    let mut reprieves = evidence.candidates.iter().flat_map(|candidate| &candidate.victims.tried);
    if reprieves.any(|tried| tried.pod.pod.key() == *pod) {
        return format!("{preemptor_name} fits without evicting {name}.");
    }

    let priority = |pod: &NamespacedName| state.objects.pods.get(pod).map(|pod| pod.priority());
    match (priority(pod), priority(preemptor)) {
        (Some(own), Some(limit)) if own >= limit => {
            format!("{name} has priority {own}, and {preemptor_name} preempts only pods below {limit}.")
        }
        (Some(_), _) => format!("{name} is on no candidate node."),
        (None, _) => queue::location(state, pod),
    }
}
