//! Formats a capacity report as JSON.

use serde::Serialize;
use serde_json::{Value, json};

use super::CapacityReport;
use crate::json::rejections::policy_document;

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/capacity/v1";

/// Returns a report as JSON, without its warnings.
pub fn document(report: &CapacityReport) -> Value {
    if report.is_evaluated {
        json!(Report::new(report))
    } else {
        json!({"schema": SCHEMA, "pod": report.pod.to_string(), "outcome": "not-evaluated"})
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    schema: &'static str,
    pod: String,
    fits: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    ended_early: Option<&'static str>,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    limited_by: Option<Value>,
    pending_before: usize,
    evicted: Vec<String>,
    reasons: Vec<Reason<'a>>,
    nodes: Vec<Node<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Reason<'a> {
    code: &'static str,
    plugin: &'a str,
    reason: &'a str,
    nodes: usize,
    alone: usize,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Node<'a> {
    node: &'a str,
    fits: usize,
    stopped_by: Vec<StoppedBy<'a>>,
}

#[derive(Serialize)]
struct StoppedBy<'a> {
    code: &'static str,
    plugin: &'a str,
    reason: &'a str,
}

impl<'a> Report<'a> {
    fn new(report: &'a CapacityReport) -> Self {
        let reasons = report.reasons.iter().map(|reason| Reason {
            code: reason.reason.code(&reason.plugin).as_str(),
            plugin: &reason.plugin,
            reason: reason.reason.as_str(),
            nodes: reason.n_nodes,
            alone: reason.n_alone,
        });
        let nodes = report.nodes.iter().map(|node| Node {
            node: &node.node,
            fits: node.n,
            stopped_by: node
                .stopped_by
                .iter()
                .map(|(plugin, reason)| StoppedBy {
                    code: reason.code(plugin).as_str(),
                    plugin,
                    reason: reason.as_str(),
                })
                .collect(),
        });

        Self {
            schema: SCHEMA,
            pod: report.pod.to_string(),
            fits: report.n,
            ended_early: report.stopped_early.map(|reason| reason.as_str()),
            message: report.denial.as_ref().map_or_else(|| report.message.clone(), ToString::to_string),
            limited_by: report.denial.as_ref().map(policy_document),
            pending_before: report.n_pending_before,
            evicted: report.evicted.iter().map(ToString::to_string).collect(),
            reasons: reasons.collect(),
            nodes: nodes.collect(),
        }
    }
}
