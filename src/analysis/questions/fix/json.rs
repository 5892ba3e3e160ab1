//! Formats the answer of `fix` as JSON.

use schedscope_api::shell::ConnectionFlags;
use serde_json::{Value, json};

use super::{Advice, Change, Fix, FixAction, FixReport, instruction};
use crate::autoscaling::PoolReport;
use crate::explain::MissingPodsReport;
use crate::instruction::NextStep;

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/fix/v2";

pub(super) fn missing_pods_document(report: &MissingPodsReport, kubectl: &ConnectionFlags) -> Value {
    let MissingPodsReport { workload, summary, next_step, .. } = report;
    json!({
        "schema": SCHEMA,
        "pod": workload.key.to_string(),
        "workload": workload.to_string(),
        "outcome": "no-safe-fix",
        "cause": summary.cause,
        "pools": [],
        "reports": summary.reports,
        "fixes": [],
        "nextSteps": next_steps_document(std::slice::from_ref(next_step), kubectl),
        "advice": [],
        "rejected": [],
        "endedEarly": null,
    })
}

pub(super) fn document(report: &FixReport, kubectl: &ConnectionFlags) -> Value {
    let outcome = match (report.needs_fix(), report.fixes.is_empty()) {
        (None, _) => "unknown",
        (Some(false), _) if report.only_waits() => "wait",
        (Some(false), _) => "scheduled",
        (Some(true), false) => "fixable",
        (Some(true), true) => "no-safe-fix",
    };
    let rejected =
        report.rejected.iter().map(|it| json!({"title": it.title(), "reason": it.failure.to_string()}));

    json!({
        "schema": SCHEMA,
        "pod": report.pod.to_string(),
        "workload": report.workload.to_string(),
        "outcome": outcome,
        "cause": report.cause().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
        "pools": report.diagnosis.pools.iter().map(PoolReport::from).collect::<Vec<_>>(),
        "reports": report.diagnosis.reports,
        "placement": report.summary.placement,
        "deciding": report.summary.deciding,
        "fixes": report.fixes.iter().map(|fix| fix_document(fix, kubectl)).collect::<Value>(),
        "nextSteps": next_steps_document(&report.next_steps, kubectl),
        "advice": advice_document(&report.advice),
        "rejected": rejected.collect::<Value>(),
        "endedEarly": report.stopped_early.map(|reason| reason.as_str()),
    })
}

fn next_steps_document(steps: &[NextStep], kubectl: &ConnectionFlags) -> Value {
    let document = |step: &NextStep| {
        let command = step.command.line(kubectl);
        json!({
            "code": step.code,
            "actor": step.action.as_ref().map(|it| it.actor.code()),
            "message": step.action.as_ref().map(|it| &it.text),
            "change": step.action.as_ref().and_then(|it| it.command.as_ref()?.line(kubectl).ok()),
            "command": command.as_ref().ok(),
            "commandOmitted": command.as_ref().err().map(ToString::to_string),
        })
    };
    steps.iter().map(document).collect()
}

fn advice_document(advice: &[Advice]) -> Value {
    advice.iter().map(|it| json!({"code": it.code(), "message": it.to_string()})).collect()
}

fn fix_document(fix: &Fix, kubectl: &ConnectionFlags) -> Value {
    let change = |change: &Change| {
        let mut document = json!({"kind": change.code(), "description": change.to_string()});
        if let Change::AddNodes { like, count, labels } = change {
            document["like"] = json!(&**like);
            document["count"] = json!(count);
            document["labels"] = labels.iter().map(|(key, value)| (&**key, &**value)).collect();
        }
        document
    };

    let commands = fix.commands(kubectl);
    let mut lines = commands.iter().flatten();
    let step = |action: &FixAction<'_>| match action {
        FixAction::Manual(step) => json!({"manual": instruction(step)}),
        FixAction::Run(_) => json!({"command": lines.next()}),
    };

    let consequences =
        fix.consequences.iter().map(|it| json!({"code": it.code(), "message": it.to_string()}));
    let snippets =
        fix.snippets.iter().map(|it| json!({"object": it.object.to_string(), "yaml": it.to_string()}));
    json!({
        "title": fix.title(),
        "risk": fix.risk.to_string(),
        "changes": fix.changes.iter().map(change).collect::<Value>(),
        "result": fix.result.to_string(),
        "distributions": fix.result.distributions,
        "otherRules": fix.result.other_rules,
        "consequences": consequences.collect::<Value>(),
        "notes": advice_document(&fix.notes),
        "steps": fix.actions().iter().map(step).collect::<Value>(),
        "commands": commands.as_deref().unwrap_or_default(),
        "commandsOmitted": commands.as_ref().err().map(ToString::to_string),
        "snippets": snippets.collect::<Value>(),
    })
}
