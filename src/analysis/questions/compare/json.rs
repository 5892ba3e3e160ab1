//! The JSON form of a comparison.

use schedscope_recording::comparison::{CycleDecision, NodeLoad, NodeResult, PodDifference, RunDifference};
use schedscope_scheduler::config::Release;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::figures::{Measure, Range};
use super::report::{Candidate, ComparisonReport};
use super::sentences::{causes, selection_text};
use crate::whatif::Totals;
use crate::whatif::json::totals_document;

const DIFFERENCE_SCHEMA: &str = "schedscope.dev/diff/v1";

/// Returns the totals of a candidate as JSON.
pub fn candidate_document(report: &ComparisonReport, candidate: &Candidate) -> Value {
    let range = |measure: &Measure| {
        let Range { value, min, max } = candidate.range(measure);
        (key(measure), json!({"value": value, "min": min, "max": max}))
    };

    let mut document = totals_document(&Totals::of_run(&candidate.run));
    document["name"] = candidate.name.as_str().into();
    document["seeds"] = candidate.n_seeds().into();
    document["measures"] = report.measures().into_iter().map(range).collect::<Map<_, _>>().into();
    document["differsIn"] = report.differences(candidate).into_iter().map(key).collect();
    document
}

fn key(measure: &Measure) -> String {
    match measure {
        Measure::Placed => "placed".to_owned(),
        Measure::Pending => "pending".to_owned(),
        Measure::Deleted => "deletedWhilePending".to_owned(),
        Measure::NotEvaluated => "notEvaluated".to_owned(),
        Measure::Preempted => "preempted".to_owned(),
        Measure::Attempts => "attempts".to_owned(),
        Measure::Wait(percentile) => format!("waitP{percentile}Milliseconds"),
        Measure::NodeHours => "nodeHoursHundredths".to_owned(),
        Measure::MeanPending => "meanPendingHundredths".to_owned(),
        Measure::MeanAllocation(resource) => format!("meanPermille:{resource}"),
        Measure::FinalAllocation(resource) => format!("finalPermille:{resource}"),
        Measure::Deviation(resource) => format!("deviationPermille:{resource}"),
        Measure::EmptyNodes => "emptyNodes".to_owned(),
        Measure::LargestFreeCpu => "largestFreeMilliCpu".to_owned(),
    }
}

/// Returns how two recordings of these releases differ.
pub fn difference_document(comparison: &RunDifference, [release_a, release_b]: [Release; 2]) -> Value {
    json!({
        "schema": DIFFERENCE_SCHEMA,
        "releases": {"a": release_a.to_string(), "b": release_b.to_string()},
        "equal": comparison.n_equal,
        "moved": comparison.pods.iter().map(moved_document).collect::<Vec<_>>(),
        "nodes": comparison.nodes.iter().map(|(node, [a, b])| {
            json!({"node": &**node, "a": load_document(a), "b": load_document(b)})
        }).collect::<Vec<_>>(),
    })
}

fn load_document(load: &NodeLoad) -> Value {
    json!({"pods": load.pods, "milliCpu": load.milli_cpu, "memoryBytes": load.memory})
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct OutcomeDocument<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
    deleted: bool,
    waited_milliseconds: u128,
    #[serde(skip_serializing_if = "str::is_empty")]
    message: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<Value>,
}

fn moved_document(moved: &PodDifference) -> Value {
    let [a, b] = [0_usize, 1].map(|side| {
        moved.ends[side].as_ref().map(|end| OutcomeDocument {
            node: end.node.as_deref(),
            deleted: end.is_deleted,
            waited_milliseconds: end.waited.as_millis(),
            message: &end.message,
            why: moved.decisions[side].as_ref().map(reason_document),
        })
    });
    json!({"pod": moved.pod.to_string(), "a": a, "b": b, "causes": causes(moved).unwrap_or_default()})
}

fn reason_document(reason: &CycleDecision) -> Value {
    let result = |result: &NodeResult| match result {
        NodeResult::Feasible(scores) => {
            let plugins: Map<String, Value> =
                scores.plugins.iter().map(|(plugin, scores)| (plugin.clone(), (*scores).into())).collect();
            json!({"result": "feasible", "total": scores.total, "points": plugins})
        }
        NodeResult::Rejected { plugin, reason } => {
            json!({"result": "rejected", "plugin": plugin, "reason": reason})
        }
        NodeResult::NotEvaluated => json!({"result": "not-evaluated"}),
        NodeResult::Excluded => json!({"result": "excluded"}),
        NodeResult::NodeAbsent => json!({"result": "node-absent"}),
    };

    json!({
        "attempt": reason.cycle,
        "selection": reason.selection.map(selection_text),
        "here": reason.own_node.as_ref().map(result),
        "there": reason.other_node.as_ref().map(result),
    })
}
