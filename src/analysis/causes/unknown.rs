//! The causes that only reflect what the input lacks.

use std::collections::BTreeSet;

use schedscope_api::inventory::Coverage;
use schedscope_api::node_selector::required_terms;
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName};
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_requests};

use super::cause::Cause;
use super::setting::Setting;
use crate::cluster::ClusterState;
use crate::cluster::dependencies::missing_objects;
use crate::cluster::gaps::Gaps;
use crate::cluster::recorded::RecordedVerdict;
use crate::wording::request_text;
use crate::wording::selectors::describe;

/// Returns what the input lacks to evaluate a pod. The simulated scheduler's message then says nothing about the cluster.
pub fn unknown_cause(cluster: ClusterState<'_>, pod: &Pod) -> Option<Cause> {
    let inventory = cluster.inventory;
    let has_nodes = !cluster.objects().nodes.is_empty()
        || !inventory.is_snapshot
        || matches!(inventory.coverage(Kind::Node.as_str()), Coverage::Listed | Coverage::Present);
    if !has_nodes {
        return Some(Cause::NodesUnknown { blamed: blamed_settings(cluster, pod) });
    }
    unseen_object(cluster, pod).map(|(kind, key)| Cause::NotInInput { kind, key })
}

/// Returns the settings of a pod that the message of the cluster's scheduler is about, but does not quote.
fn blamed_settings(cluster: ClusterState<'_>, pod: &Pod) -> Vec<Setting> {
    let Some(verdict) = RecordedVerdict::of(pod, cluster.inventory) else { return Vec::new() };
    let mut settings = Vec::new();

    if verdict.blames_node_selection() {
        let entries = pod.spec.node_selector.iter().map(|(key, value)| format!("{key}={value}"));
        let terms = required_terms(pod).iter().map(|term| {
            let requirements = term.match_expressions.iter().chain(&term.match_fields);
            requirements.map(describe).collect::<Vec<_>>().join(", ")
        });
        let values = [entries.collect::<Vec<_>>().join(", "), terms.collect::<Vec<_>>().join(" or ")];

        for (name, value) in ["nodeSelector", "node affinity"].into_iter().zip(values) {
            settings
                .extend((!value.is_empty()).then(|| Setting { name: name.to_owned(), value: Some(value) }));
        }
    }

    let requests = pod_requests(pod, RequestOptions::from_gates(cluster.scheduler.gates()), None);
    for resource in verdict.insufficient_resources() {
        if let Some(request) = requests.get(resource) {
            settings.push(Setting {
                name: format!("{resource} request"),
                value: Some(request_text(resource, *request)),
            });
        }
    }
    settings
}

/// Returns an object that a pod needs, and that may exist in the cluster although it is not in the input.
fn unseen_object(cluster: ClusterState<'_>, pod: &Pod) -> Option<(Kind, NamespacedName)> {
    let inventory = cluster.inventory;
    missing_objects(cluster.objects(), pod).find(|(kind, key)| {
        // The simulation may have deleted the object, or the pod that shows that it exists.
        let snapshot = cluster.sandbox.as_loaded();
        let loaded = snapshot.as_ref().map_or(cluster.objects(), |it| it.scheduler.objects());
        let verdict = loaded.pods.get(&pod.key()).and_then(|pod| RecordedVerdict::of(pod, inventory));
        if loaded.get(*kind, key).is_some() || verdict.is_some_and(|it| it.names(&key.name)) {
            return false;
        }
        // The search for gaps reads every pod.
        inventory.is_snapshot && *inventory.coverage(kind.as_str()) == Coverage::Absent
            || Gaps::find(loaded, inventory, &BTreeSet::from([&pod.metadata.namespace]))
                .of_object(*kind, key)
                .is_some()
    })
}
