//! Words a what-if report as a document: the verdict, and then what is affected, worst first.

use std::collections::BTreeSet;

use schedscope_api::shell::ConnectionFlags;

use super::availability::{Availability, Impact};
use super::drain::DrainReport;
use super::effect::{PodEffect, PodOutcome};
use super::problem_cause::ProblemCause;
use super::report::{Verdict, WhatIfReport};
use super::text;
use crate::causes::Cause;
use crate::cluster::control_plane::{ComponentState, Outage};
use crate::document::{Column, Detail, Document, Rank, Table, Tone};
use crate::rollout;
use crate::wording::{counted, first_and_more};

/// Maximum number of different causes for one outcome, in a report that would not fit a screen.
const N_CAUSES_IF_SHORT: usize = 1;

/// Adds the report, with the command for the cluster that `connection` selects.
pub fn write(out: &mut Document, report: &WhatIfReport, connection: &ConnectionFlags) {
    out.answer(text::summary(report), tone(report.verdict()));

    if let Some(drain) = &report.drain {
        write_blocked(out, drain, report.count(PodOutcome::Blocked));
    }

    // The verdict names the components that the changes take down.
    let is_news =
        |it: &&ComponentState| it.outage.as_ref().is_some_and(|it| !matches!(it, Outage::LosesInstances));
    let components = || report.components.iter();
    out.with_short_form(
        Rank::Background,
        |out| out.list("Control plane:", components().map(text::component_message)),
        |out| out.list("Control plane:", components().filter(is_news).map(text::component_message)),
    );

    write_workloads(out, report);
    rollout::text::write(out, &report.rollouts);
    out.list("Rejected by admission:", report.other_rejections().map(ToString::to_string));
    write_pods(out, &report.pods);

    // Each note is a cost or a limit of the answer, so only the answers of autoscalers are ever cut.
    out.abridged(out.max_listed(), |out, n_refusals| {
        let notes = notes(report, out.detail(), n_refusals);
        if !notes.is_empty() {
            out.heading("Notes:");
        }
        for note in notes {
            out.item(1, note);
        }
    });

    out.gap();
    // A message can contain the warnings of a manifest, so none is left out.
    if !report.messages.is_empty() {
        out.paragraph(format!("Simulated changes: {}", report.messages.join("; ")));
    }
    if let Some(command) = report.drain.as_ref().and_then(DrainReport::command) {
        out.command("Simulated command", 0, &command, connection);
    }
    if report.drain.as_ref().is_some_and(|drain| !drain.bare_pods.is_empty() && drain.command().is_some()) {
        out.paragraph("The saved pods can contain secrets, so only you can read their files.");
    }
}

/// Returns the tone in which a verdict is written.
pub const fn tone(verdict: Verdict) -> Tone {
    match verdict {
        Verdict::Safe | Verdict::RollsOut => Tone::Success,
        Verdict::Degraded | Verdict::Unknown | Verdict::BriefDowntime | Verdict::NoEffect => Tone::Doubtful,
        Verdict::Blocked | Verdict::Unsafe | Verdict::Stalls | Verdict::Downtime => Tone::Failure,
    }
}

/// Returns the sentences that qualify the verdict, and are about no single pod or workload. They are not sanitized.
///
/// At most `n_refusals` of them say why an autoscaler adds no node.
pub fn notes(report: &WhatIfReport, detail: Detail, n_refusals: usize) -> Vec<String> {
    let mut notes: Vec<String> = report.violated_budgets.iter().map(text::violation_message).collect();
    notes.extend(report.unmet_rules.iter().map(|(rule, n_runs)| {
        format!("After {n_runs} of {}, {}.", counted(report.runs.total, "run"), rule.line())
    }));
    if detail == Detail::Full {
        notes.extend(report.workloads.iter().filter_map(text::members_message));
    }
    notes.extend(text::limit_messages(&report.limits, detail));
    notes.extend(report.static_pods.iter().map(|pod| {
        format!("{pod} is a static pod, and keeps running. To stop it, remove its manifest from the node.")
    }));
    notes.extend(text::startup_message(&report.startup));
    notes.extend(report.missed_requeue.iter().map(ToString::to_string));
    notes.extend(text::refusals(&report.growth, n_refusals));

    let needs_old_node = |effect: &PodEffect| {
        effect.outcome == PodOutcome::StopsWithNode
            || effect.other_cause == Some(ProblemCause::NoSelectedNode)
            || matches!(effect.cause, Some(Cause::VolumeTopology { .. }))
    };
    if report.upgrade().is_some_and(|it| !it.is_in_place) && report.pods.iter().any(needs_old_node) {
        notes.push("If your nodes keep their names and disks in an upgrade, use --in-place.".to_owned());
    }

    let of_drain = report.drain.iter().flat_map(|drain| &drain.notes);
    let of_drain = of_drain.filter(|(note, _)| detail == Detail::Full || !note.is_routine());
    notes.extend(of_drain.map(|(note, pods)| text::note_message(note, pods)));
    notes
}

fn write_blocked(out: &mut Document, drain: &DrainReport, n_pods: usize) {
    if n_pods == 0 {
        return;
    }

    out.heading(text::heading(PodOutcome::Blocked, n_pods) + ":");
    out.abridged(out.max_listed(), |out, limit| {
        let (shown, others) = drain.blocked.split_at(drain.blocked.len().min(limit));
        for group in shown {
            out.item(1, first_and_more(group.pods.iter(), limit));
            out.item(2, text::blocker_message(&group.blocker));
            out.item(2, format!("What to do: {}", text::blocker_advice(&group.blocker)));
        }
        out.more(1, others.iter().map(|group| group.pods.len()).sum());
    });
}

fn write_workloads(out: &mut Document, report: &WhatIfReport) {
    let affected = Vec::from_iter(report.workloads.iter().filter(|it| it.impact() != Impact::Serving));

    // The verdict says what happens to the first workloads, except in an upgrade.
    let n_named = if report.upgrade().is_some() { 0 } else { text::MAX_NAMES };
    let write_short = |out: &mut Document| {
        if affected.len() > n_named {
            out.abridged(affected.len(), |out, limit| write_availability(out, &affected, limit));
        }
    };
    let all = Vec::from_iter(&report.workloads);
    out.with_short_form(Rank::Detail, |out| write_availability(out, &all, out.max_listed()), write_short);
}

fn write_availability(out: &mut Document, workloads: &[&Availability], limit: usize) {
    if workloads.is_empty() {
        return;
    }

    let [impact, numbers @ ..] = text::AVAILABILITY_COLUMNS;
    let words = [Column::name("NAMESPACE"), Column::name("WORKLOAD"), Column::word(impact)];
    let row = |it: &&Availability| {
        let names = [it.workload.key.namespace.to_string(), it.workload.to_string()];
        names.into_iter().chain(text::availability_cells(it))
    };

    let (shown, others) = workloads.split_at(workloads.len().min(limit));
    out.gap();
    out.table(Table::new(words.into_iter().chain(numbers.map(Column::number)), shown.iter().map(row)));
    out.more(1, others.len());
}

fn write_pods(out: &mut Document, pods: &[PodEffect]) {
    let is_shown = |it: &&PodEffect| {
        it.outcome != PodOutcome::Blocked && (!it.is_in_rollout || out.includes(Detail::Full))
    };
    let shown: Vec<&PodEffect> = pods.iter().filter(is_shown).collect();

    let mut messages = BTreeSet::new();
    for effects in shown.chunk_by(|a, b| a.outcome == b.outcome) {
        let mut earlier = messages.clone();
        let write = |out: &mut Document| write_outcome(out, effects, out.max_listed(), &mut messages);
        if is_harmless(effects[0].outcome) {
            out.optional(Rank::Background, write);
        } else {
            out.with_short_form(Rank::Detail, write, |out| {
                write_outcome(out, effects, N_CAUSES_IF_SHORT, &mut earlier)
            });
        }
    }
}

/// Returns whether nothing is wrong with the pods that have an outcome. The verdict counts them.
const fn is_harmless(outcome: PodOutcome) -> bool {
    matches!(
        outcome,
        PodOutcome::Moved
            | PodOutcome::Yields
            | PodOutcome::StopsWithNode
            | PodOutcome::Replaced
            | PodOutcome::Scheduled
            | PodOutcome::Added
            | PodOutcome::Removed
    )
}

/// Adds the pods that have one outcome, with at most `n_causes`. Consecutive pods with the same
/// details share them. `messages` are those of the scheduler that are already written.
fn write_outcome(
    out: &mut Document,
    effects: &[&PodEffect],
    n_causes: usize,
    messages: &mut BTreeSet<String>,
) {
    out.heading(text::heading(effects[0].outcome, effects.len()) + ":");

    let mut groups = effects.chunk_by(|a, b| a.message == b.message && text::details(a) == text::details(b));
    for group in groups.by_ref().take(n_causes) {
        let lines: Vec<String> = group.iter().map(|effect| pod_line(effect)).collect();
        let merged = lines.chunk_by(|a, b| a == b).map(|same| match same {
            [line] => line.clone(),
            _ => format!("{} ({} pods)", same[0], same.len()),
        });
        out.items(1, merged);

        let details = text::details(group[0]);
        let needs_message = details.is_empty() || out.includes(Detail::Full);
        let message =
            text::scheduler_message(group[0]).filter(|it| needs_message && messages.insert(it.clone()));
        for line in details.into_iter().chain(message) {
            out.item(2, line);
        }
    }
    out.more(1, groups.map(<[_]>::len).sum());
}

fn pod_line(effect: &PodEffect) -> String {
    let pod = effect.known_name();
    match (&effect.from, &effect.to) {
        (Some(from), _) if effect.outcome == PodOutcome::Displaced => {
            format!("{pod}, which fits on {from} without the change")
        }
        (Some(from), Some(to)) if effect.outcome != PodOutcome::ReplacementUnknown => {
            format!("{pod}: {from} -> {to}")
        }
        (Some(from), _) => format!("{pod}, now on {from}"),
        (None, Some(to)) => format!("{pod}: {to}"),
        (None, None) => pod.to_string(),
    }
}
