//! Checks the descriptions of CycleState entries in every golden case.

use std::collections::BTreeSet;

use schedscope_api::NamespacedName;
use schedscope_conformance::Decision;
use schedscope_scheduler::framework::{StateContext, StateDescription};

use super::explain::{case, cases};
use crate::support::sweep::Sweep;

/// The `StateKey`s of the plugins of kube-scheduler v1.36.
const UPSTREAM_KEYS: [&str; 16] = [
    "DynamicResources",
    "PreFilterInterPodAffinity",
    "PreFilterNodeAffinity",
    "PreFilterNodeDeclaredFeatures",
    "PreFilterNodePorts",
    "PreFilterNodeResourcesFit",
    "PreFilterPodTopologySpread",
    "PreFilterVolumeRestrictions",
    "PreFilterVolumeZone",
    "PreScoreInterPodAffinity",
    "PreScoreNodeAffinity",
    "PreScoreNodeResourcesBalancedAllocation",
    "PreScoreNodeResourcesFit",
    "PreScorePodTopologySpread",
    "PreScoreTaintToleration",
    "VolumeBinding",
];

/// Returns the nodes for which a description lists the result of Filter.
fn nodes_with_results(description: &StateDescription) -> impl Iterator<Item = &str> {
    let lists = ["podVolumesByNode", "nodeAllocations"];
    let items = description.rows.iter().skip_while(move |row| !lists.contains(&row.label.as_str())).skip(1);
    items.take_while(|row| row.depth > 0 && !row.value.is_empty()).map(|row| row.label.as_str())
}

#[test]
#[ignore = "slow"]
fn every_in_tree_entry_is_described_under_the_key_of_kube_scheduler() {
    let sweep = Sweep::one_in(12);
    let (mut keys, mut n_results) = (BTreeSet::new(), 0);
    for (name, files) in sweep.select(cases()) {
        let decisions = files.get("decisions.jsonl").filter(|_| !files.contains_key("extenders.yaml"));
        let Some(decisions) = decisions else { continue };
        let case = case(&files);
        for line in decisions.lines() {
            let golden: Decision = serde_json::from_str(line).unwrap();
            let (namespace, pod) = golden.pod.split_once('/').unwrap();
            let key = NamespacedName::new(namespace, pod);
            let scheduler = case.scheduler_for(&key).unwrap();
            let Some(trace) = scheduler.evaluate(&scheduler.objects().pods[&key]) else { continue };
            let context =
                StateContext { snapshot: &trace.snapshot, pod: &trace.pod_info, has_passed: &|_| true };
            for entry in trace.cycle_state.entries() {
                let plugin = entry.plugin();
                let own =
                    trace.explainers.get(plugin).and_then(|it| it.describe_state(entry.data(), &context));
                assert!(own.is_some_and(|it| !it.summary.is_empty()), "{name} {key}: {plugin}");
                let description = trace.describe(&entry);
                for node in nodes_with_results(&description) {
                    let is_rejected = golden.filter.get(node).is_some_and(|it| it.contains_key(plugin));
                    assert!(!is_rejected, "{name} {key}: {plugin} rejects {node} in kube-scheduler");
                    n_results += 1;
                }
                keys.insert(description.key);
            }
        }
    }
    keys.retain(|key| !key.starts_with("schedscope/"));
    assert!(keys.iter().all(|key| UPSTREAM_KEYS.contains(&&**key)), "{keys:?}");
    if sweep.is_full() {
        assert_eq!(Vec::from_iter(keys), UPSTREAM_KEYS);
    }
    assert!(n_results > 0, "no description lists a node");
}
