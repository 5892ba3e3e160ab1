//! The JSON form of the totals of a simulation, for `whatif` and `compare`.

use serde_json::{Value, json};

use crate::whatif::Totals;

/// Returns the totals of an outcome as JSON.
pub fn totals_document(totals: &Totals) -> Value {
    let measures = &totals.measures;
    let resources = measures.resources.iter().map(|resource| {
        json!({
            "resource": &*resource.resource,
            "requested": resource.requested,
            "allocatable": resource.allocatable,
            "meanPermille": resource.mean,
            "deviationPermille": resource.deviation,
            "highestPermille": resource.highest,
        })
    });
    let largest_free =
        measures.largest_free.map(|(cpu, memory)| json!({"milliCpu": cpu, "memoryBytes": memory}));

    json!({
        "placed": totals.placed,
        "pending": totals.pending,
        "notEvaluated": totals.not_evaluated,
        "preempted": totals.preempted,
        "attempts": totals.attempts.0,
        "failedAttempts": totals.attempts.1,
        "simulatedMilliseconds": totals.simulated.as_millis(),
        "waits": {
            "pods": totals.waits.n,
            "p50Milliseconds": totals.waits.p50.as_millis(),
            "p90Milliseconds": totals.waits.p90.as_millis(),
            "p99Milliseconds": totals.waits.p99.as_millis(),
            "maxMilliseconds": totals.waits.max.as_millis(),
        },
        "nodes": measures.nodes,
        "emptyNodes": measures.empty_nodes,
        "resources": resources.collect::<Vec<_>>(),
        "largestFree": largest_free,
        "freeMilliCpu": measures.free.0,
        "freeMemoryBytes": measures.free.1,
        "strandedMilliCpu": measures.stranded.0,
        "strandedMemoryBytes": measures.stranded.1,
    })
}
