//! Formats the report of an audit as JSON.

use serde_json::{Value, json};

use super::document::CommandLine;
use super::{AuditFinding, AuditReport, Check, Pin, RemovalPlan, text};
use crate::whatif::json::{problem_document, unmet_rule_document};

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/audit/v1";

fn removal_document(plan: &RemovalPlan, line: CommandLine<'_>) -> Value {
    let pinned = plan.pins.iter().map(|(node, pin)| {
        let problem = if let Pin::Drain(it) | Pin::Needed(it) | Pin::CheckFails(_, it) = pin {
            Some(problem_document(it))
        } else {
            None
        };
        json!({"node": node, "reason": pin.code(), "message": text::pin_message(pin), "problem": problem})
    });
    let kept = plan
        .kept
        .iter()
        .map(|(node, it)| json!({"node": node, "reason": it.code(), "message": it.to_string()}));

    json!({
        "order": plan.order,
        "verdict": plan.verdict.code(),
        "command": plan.command().and_then(line),
        "keptByAutoscaler": kept.collect::<Value>(),
        "pinned": pinned.collect::<Value>(),
    })
}

/// Returns the report as JSON.
pub fn document(report: &AuditReport, line: CommandLine<'_>) -> Value {
    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": text::summary(report),
        "findings": report.findings.iter().map(|it| finding_document(it, line)).collect::<Value>(),
        "checks": report.checks.iter().map(check_document).collect::<Value>(),
        "unmetRules": report.unmet_rules.iter().map(unmet_rule_document).collect::<Value>(),
        "removal": report.removal.as_ref().map(|plan| removal_document(plan, line)),
        "namespaces": report.namespaces,
        "accepted": {"matched": report.acceptance.matched, "unmatched": report.acceptance.unmatched},
        "notes": text::notes(report),
    })
}

fn finding_document(finding: &AuditFinding, line: CommandLine<'_>) -> Value {
    let workloads = finding.exposures.iter().map(|exposure| {
        let disruptions =
            exposure.disruptions.iter().map(|it| json!({"kind": it.kind.code(), "target": it.target}));
        let mut document = problem_document(&exposure.problem);
        document["advice"] = text::advice(&exposure.problem).into();
        document["importance"] = exposure.importance.signals.iter().map(|it| it.code()).collect();
        document["command"] = line(exposure.disruptions[0].command()).into();
        document["disruptions"] = disruptions.collect();
        document
    });

    let problem = &finding.example().problem;
    json!({
        "harm": problem.harm.code(),
        "cause": problem.cause.code(),
        "title": text::title(finding),
        "workloads": workloads.collect::<Value>(),
    })
}

fn check_document(check: &Check) -> Value {
    let waiting =
        check.waiting.iter().map(|it| json!({"namespace": it.key.namespace, "workload": it.to_string()}));
    json!({
        "kind": check.disruption.kind.code(),
        "target": check.disruption.target,
        "verdict": check.verdict.code(),
        "runs": check.runs.total,
        "waitForNode": waiting.collect::<Value>(),
        "problems": check.problems.iter().map(problem_document).collect::<Value>(),
    })
}
