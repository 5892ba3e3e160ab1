//! Formats a what-if report as plain text, Markdown or JSON.

use std::collections::BTreeSet;

use schedscope_analysis::autoscaling::{Arrival, PoolAnswer, PoolReason, PoolReport};
use schedscope_analysis::explain::report::TextFormat;
use schedscope_analysis::whatif::{
    Availability, DrainReport, Growth, PodEffect, PodOutcome, WhatIfReport, text,
};
use schedscope_api::NamespacedName;
use schedscope_api::autoscaling::GroupId;
use schedscope_api::shell::ConnectionFlags;
use serde_json::{Value, json};

use crate::cli::commands::whatif::rollout_report;
use crate::cli::output::rejections;
use crate::cli::output::totals::{before_and_after, totals_document};
use crate::cli::output::writer::Writer;

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/whatif/v3";

/// Formats the report. With `is_verbose`, it has all affected pods and the totals.
pub(super) fn render(
    report: &WhatIfReport,
    format: TextFormat,
    is_verbose: bool,
    kubectl: &ConnectionFlags,
) -> String {
    let mut out = Writer::new(format, is_verbose);
    out.strong(&text::summary(report));
    if let Some(drain) = &report.drain {
        write_blocked(&mut out, drain, report.count(PodOutcome::Blocked));
    }
    out.list("Control plane", &report.components.iter().map(text::component_message).collect::<Vec<_>>());
    write_workloads(&mut out, &report.workloads);
    if !report.rollouts.is_empty() {
        out.block(rollout_report::render(&report.rollouts, format).trim_start_matches('\n'));
    }
    let rejected: Vec<String> = report.other_rejections().map(rejections::line).collect();
    out.list("Rejected by admission", &rejected);
    let shown: Vec<&PodEffect> =
        report.pods.iter().filter(|effect| is_verbose || !effect.is_in_rollout).collect();
    let mut messages = BTreeSet::new();
    shown
        .chunk_by(|a, b| a.outcome == b.outcome)
        .for_each(|effects| write_effects(&mut out, effects, &mut messages));
    let mut notes: Vec<String> = report.violated_budgets.iter().map(text::violation_message).collect();
    notes.extend(report.missed_requeue.iter().map(ToString::to_string));
    notes.extend(text::refusals(&report.growth));
    let drain_notes = report
        .drain
        .iter()
        .flat_map(|drain| &drain.notes)
        .filter(|(note, _)| is_verbose || !note.is_routine());
    notes.extend(drain_notes.map(|(note, pods)| text::note_message(note, pods)));
    out.list("Notes", &notes);
    // A message can contain the warnings of a manifest, so none is left out.
    if !report.messages.is_empty() {
        out.heading("Simulated changes");
        report.messages.iter().for_each(|message| out.item(1, message));
    }
    if let Some(command) = report.drain.as_ref().and_then(DrainReport::command) {
        out.heading("Simulated command");
        match command.lines(kubectl) {
            Ok(lines) => lines.iter().for_each(|line| out.command(line)),
            Err(error) => out.item(1, &format!("Not shown: {error}")),
        }
    }
    if is_verbose {
        out.block(&before_and_after(&report.totals, format));
    }
    out.finish()
}

fn write_workloads(out: &mut Writer, workloads: &[Availability]) {
    if workloads.is_empty() {
        return;
    }
    let row = |it: &Availability| {
        let names = [it.workload.key.namespace.to_string(), it.workload.to_string()];
        names.into_iter().chain(text::availability_cells(it)).collect()
    };
    let rows: Vec<Vec<String>> = workloads.iter().take(out.max_listed()).map(row).collect();
    let header = [["NAMESPACE", "WORKLOAD"].as_slice(), &text::AVAILABILITY_COLUMNS].concat();
    out.table(&header, &rows, 3);
    out.more(1, workloads.len() - rows.len());
}

fn write_blocked(out: &mut Writer, drain: &DrainReport, n_pods: usize) {
    if n_pods == 0 {
        return;
    }
    out.heading(&text::heading(PodOutcome::Blocked, n_pods));
    for group in &drain.blocked {
        out.items(&names(&group.pods));
        out.item(2, &text::blocker_message(&group.blocker));
        out.item(2, &format!("What to do: {}", text::blocker_advice(&group.blocker)));
    }
}

/// Writes the pods that have one outcome. Consecutive pods with the same details share them. `messages` are those
/// of the scheduler that are already written.
fn write_effects(out: &mut Writer, effects: &[&PodEffect], messages: &mut BTreeSet<String>) {
    let Some(first) = effects.first().filter(|first| first.outcome != PodOutcome::Blocked) else {
        return;
    };
    out.heading(&text::heading(first.outcome, effects.len()));
    let mut groups = effects.chunk_by(|a, b| a.message == b.message && text::details(a) == text::details(b));
    for group in groups.by_ref().take(out.max_listed()) {
        let lines: Vec<String> = group.iter().map(|effect| pod_line(effect)).collect();
        let merged = lines.chunk_by(|a, b| a == b).map(|same| match same {
            [line] => line.clone(),
            _ => format!("{} ({} pods)", same[0], same.len()),
        });
        out.items(&merged.collect::<Vec<_>>());
        let message = text::scheduler_message(group[0]).filter(|it| messages.insert(it.clone()));
        text::details(group[0]).iter().chain(&message).for_each(|line| out.item(2, line));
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

fn names(keys: &[NamespacedName]) -> Vec<String> {
    keys.iter().map(ToString::to_string).collect()
}

/// Returns the report as JSON.
pub(super) fn document(report: &WhatIfReport, kubectl: &ConnectionFlags) -> Value {
    let violated = report.violated_budgets.iter().map(|violation| {
        json!({"budget": violation.budget.to_string(), "allowed": violation.allowed, "evicted": names(&violation.evicted)})
    });
    let components = report.components.iter().map(|it| {
        json!({
            "name": it.component.info().name, "before": it.before, "after": it.after, "needed": it.needed,
            "down": it.outage.is_some(), "message": text::component_message(it),
        })
    });
    let missed_requeue = report.missed_requeue.as_ref().map(|it| {
        json!({"pod": it.pod.to_string(), "seconds": it.delay.as_secs(), "plugins": it.plugins, "message": it.to_string()})
    });

    let [before, after] = &report.totals;
    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": text::summary(report),
        "certain": report.is_certain(),
        "runs": {
            "total": report.runs.total,
            "unsafe": report.runs.n_negative,
            "dependsOn": report.runs.depends_on.map(|chance| chance.code()),
        },
        "changes": report.edits.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "messages": report.messages,
        "drain": report.drain.as_ref().map(|drain| drain_document(drain, kubectl)),
        "upgrade": report.upgrade().map(|it| json!({"nodes": it.nodes, "replaced": it.n_replaced, "stopsAt": it.stops_at()})),
        "components": components.collect::<Vec<_>>(),
        "workloads": report.workloads.iter().map(|it| availability_document(it, report)).collect::<Vec<_>>(),
        "pods": report.pods.iter().map(effect_document).collect::<Vec<_>>(),
        "newNodes": growth_document(&report.growth),
        "rollouts": rollout_report::document(&report.rollouts),
        "rejected": rejections::documents(&report.rejected),
        "violatedBudgets": violated.collect::<Vec<_>>(),
        "missedRequeue": missed_requeue,
        "before": totals_document(before),
        "after": totals_document(after),
    })
}

fn growth_document(growth: &Growth) -> Value {
    let fits = |pool: &GroupId| PoolAnswer {
        pool: pool.clone(),
        arrival: Arrival::CanCome,
        reason: PoolReason::Fits,
    };
    let waiting = growth.waiting.iter().map(|(workload, pool)| (workload, PoolReport::from(&fits(pool))));
    let all = waiting.chain(growth.refused.iter().map(|(workload, answer)| (workload, answer.into())));
    all.map(|(it, pool)| json!({"namespace": it.key.namespace, "workload": it.to_string(), "pool": pool}))
        .collect()
}

fn drain_document(drain: &DrainReport, kubectl: &ConnectionFlags) -> Value {
    let blocked = drain.blocked.iter().map(|group| {
        json!({
            "pods": names(&group.pods),
            "budgets": names(&group.blocker.budgets()),
            "code": group.blocker.code(),
            "message": text::blocker_message(&group.blocker),
            "advice": text::blocker_advice(&group.blocker),
        })
    });
    let notes = drain.notes.iter().map(
        |(note, pods)| json!({"code": note.code(), "message": text::note_message(note, pods), "pods": names(pods)}),
    );
    json!({
        "nodes": drain.nodes.iter().map(|node| &**node).collect::<Vec<_>>(),
        "command": drain.command().and_then(|command| command.line(kubectl).ok()),
        "flags": drain.flags.iter().map(|flag| flag.as_str()).collect::<Vec<_>>(),
        "evictions": drain.n_evictions,
        "maxSeconds": drain.max_duration.map(|duration| duration.as_secs()),
        "blocked": blocked.collect::<Vec<_>>(),
        "notes": notes.collect::<Vec<_>>(),
    })
}

fn availability_document(workload: &Availability, report: &WhatIfReport) -> Value {
    let ready = &workload.ready;
    let steps = ready.steps.iter().map(|(at, count)| json!({"seconds": at.as_secs(), "ready": count}));
    json!({
        "namespace": &*workload.workload.key.namespace,
        "workload": workload.workload.to_string(),
        "impact": workload.impact().code(),
        "before": ready.before,
        "lowest": ready.lowest(),
        "secondsAtLowest": ready.time_at_lowest().map(|time| time.as_secs()),
        "after": ready.after(),
        "losesMajority": workload.loses_majority(),
        "certain": report.is_certain_about(workload),
        "impactInOtherRuns": workload.in_other_runs.map(|impact| impact.code()),
        "steps": steps.collect::<Vec<_>>(),
    })
}

fn effect_document(effect: &PodEffect) -> Value {
    json!({
        "pod": effect.pod.to_string(),
        "replacement": effect.replacement.as_ref().map(ToString::to_string),
        "workload": effect.workload.to_string(),
        "outcome": effect.outcome.code(),
        "from": effect.from.as_deref(),
        "to": effect.to.as_deref(),
        "cause": effect.cause.as_ref().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
        "schedulerMessage": effect.message,
        "reason": effect.setback.map(text::setback_message),
        "inRollout": effect.is_in_rollout,
    })
}
