//! Tests that the glossary covers the scheduler's internals.

use schedscope_analysis::traces::glossary::entry;

/// The mechanisms of the scheduler, as a reader of its documentation or its source would look them up.
const TERMS: &str = "PreEnqueue, QueueSort, activeQ, backoffQ, unschedulablePods, backoff, podBackoffQ, podErrorBackoffQ, \
    early pop, event registration, EnqueueExtensions, queueing hints, QueueSkip, in-flight pods, in-flight events, flush, \
    Pending, Error, Timestamp, InitialAttemptTimestamp, QueuedPodInfo, event handlers, informer, lister, NodeInfo, cache, \
    snapshot, UpdateSnapshot, generations, assume, assumed pod, confirm, forget, node order, node tree, start index, \
    sampling, CycleState, StateKey, Clone, Skip, PreFilterResult, effective request, sidecars, overhead, skew, domain, \
    critical paths, TpValueToMatchNum, affinityCounts, topology pair, AddPod, RemovePod, PreFilterExtensions, Filter, \
    UnschedulableAndUnresolvable, node selector terms, nominated pods, nomination, preemption, dry run, reprieve, victims, \
    candidate, feasible, PreScore, NormalizeScore, raw score, weights, tie-break, LeastAllocated, MostAllocated, \
    RequestedToCapacityRatio, signature, batching, Reserve, Unreserve, podVolumesByNode, assume cache, Permit, Allow, \
    waiting pods, binding cycle, scheduling cycle, PreBindPreFlight, PreBind, Bind, profiles, MultiPoint, registry, \
    factory, Handle, plugin latency, extenders, Extender2, startup, leader election, extension point, framework, Status, \
    non-zero, NewVolumes";

#[test]
fn every_term_of_the_internals_is_defined_with_its_upstream_name() {
    for term in TERMS.split(", ") {
        let body = entry(term).map(|entry| entry.body()).unwrap_or_default();
        assert!(body.contains("\nIn kube-scheduler: "), "{term}: {body}");
    }
}

#[test]
fn a_synonym_or_a_plural_finds_the_entry_of_its_term() {
    let found =
        ["victims", "nextStartNodeIndex", "status", "Extender12"].map(|word| entry(word).unwrap().term);
    assert_eq!(found, ["preemption", "start index", "Status", "extender"]);
}
