//! The JSON form of a rehearsal's report.

use schedscope_scheduler::config::GateDifference;
use serde_json::{Value, json};

use super::decision::ReleaseDecision;
use super::report::VersionReport;
use super::text::{causes, description, name, summary};
use crate::provenance::VersionDocument;

const SCHEMA: &str = "schedscope.dev/whatif-version/v1";

/// Returns the report as JSON, without its warnings.
pub fn document(report: &VersionReport) -> Value {
    let decision = |decision: &ReleaseDecision| match decision {
        ReleaseDecision::Fits(nodes) => {
            json!({"outcome": "fits", "nodes": nodes.iter().map(|it| &**it).collect::<Vec<_>>()})
        }
        ReleaseDecision::Preempts { node, victims, message, .. } => {
            let victims: Vec<String> = victims.iter().map(ToString::to_string).collect();
            json!({"outcome": "preempts", "nodes": [&**node], "victims": victims, "message": message})
        }
        ReleaseDecision::Deferred(node) => json!({"outcome": "deferred", "nodes": [&**node]}),
        ReleaseDecision::Pending(message) => json!({"outcome": "pending", "nodes": [], "message": message}),
    };

    let pods = report.findings.iter().map(|finding| {
        json!({
            "pod": finding.pod.key().to_string(),
            "role": finding.role.code(),
            "change": finding.change.code(),
            "before": decision(&finding.before),
            "after": decision(&finding.after),
            "causes": finding.causes.iter().copied().map(name).collect::<Vec<_>>(),
        })
    });

    let causes = causes(report).into_iter().map(|(cause, n_pods)| {
        let kind = if matches!(cause, GateDifference::Gate(..)) { "feature-gate" } else { "behavior" };
        json!({"name": name(cause), "kind": kind, "description": description(cause), "pods": n_pods})
    });
    let rejected = report.rejected.iter().map(|it| json!({"source": it.source, "message": it.message}));

    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": summary(report),
        "target": VersionDocument::from(report.target),
        "rejected": rejected.collect::<Vec<_>>(),
        "comparedPods": report.n_compared,
        "skippedReplicas": report.n_skipped_replicas,
        "pods": pods.collect::<Vec<_>>(),
        "causes": causes.collect::<Vec<_>>(),
    })
}
