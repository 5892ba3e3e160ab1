//! Finds the limitations of the simulation that apply when a change takes nodes away.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::control_plane::Component;
use schedscope_api::label::ZONE;
use schedscope_api::objects::Node;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::controllers::prediction::{is_exclusive, unattached_drivers, volume_driver};
use schedscope_sandbox::store::node_state::is_down;

use super::{FinishedRun, Limit};
use crate::cluster::control_plane::instances;

/// The default of kube-controller-manager's `--unhealthy-zone-threshold`.
const UNHEALTHY_ZONE_PERCENT: usize = 55;
/// A zone with fewer nodes that are not ready is healthy, whatever its size.
const MIN_UNREADY_NODES: usize = 3;
/// The node controller leaves a node with this label out of the health of its zone.
const EXCLUDE_DISRUPTION: &str = "node.kubernetes.io/exclude-disruption";

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    etcd_members(run).into_iter().chain(eviction_rates(run)).chain(volume_attachments(run)).collect()
}

fn etcd_members(run: FinishedRun<'_>) -> Option<Limit> {
    // If no API server is left, the control plane is down wherever etcd runs.
    let servers = run.report.components.iter().find(|it| it.component == Component::ApiServer)?;
    let objects = run.start.api().objects();
    if servers.outage.is_some()
        || servers.after > servers.before
        || !instances(Component::Etcd, objects).is_empty()
    {
        return None;
    }

    let n_nodes = instances(Component::ApiServer, objects).len();
    (servers.after <= n_nodes / 2).then_some(Limit::EtcdMembers { n_left: servers.after, n_nodes })
}

fn eviction_rates(run: FinishedRun<'_>) -> Vec<Limit> {
    let nodes = &run.end.api().objects().nodes;
    let replaced = run.report.pods.iter().filter(|it| it.replacement.is_some());
    let vacated =
        replaced.filter_map(|it| it.from.as_ref()).filter(|node| run.changes.failed.contains(*node));
    let zones: BTreeSet<Option<&str>> =
        vacated.filter_map(|name| run.end.api().objects().node(name)).map(|node| node.label(ZONE)).collect();

    let limit_of = |zone: Option<&str>| {
        let counts = |node: &Node| node.label(ZONE) == zone && node.label(EXCLUDE_DISRUPTION).is_none();
        let n_nodes = nodes.values().filter(|node| counts(node)).count();
        let n_unready = nodes.values().filter(|node| counts(node) && is_down(node)).count();

        // The pods of a zone that has failed as a whole are evicted at the normal rate.
        let is_partial = (MIN_UNREADY_NODES..n_nodes).contains(&n_unready);
        (is_partial && n_unready * 100 >= n_nodes * UNHEALTHY_ZONE_PERCENT).then(|| Limit::EvictionRate {
            zone: zone.map(Str::from),
            n_unready,
            n_nodes,
        })
    };
    zones.into_iter().filter_map(limit_of).collect()
}

fn volume_attachments(run: FinishedRun<'_>) -> Vec<Limit> {
    let objects = run.start.api().objects();
    let drivers = unattached_drivers(objects, run.start.inventory());

    let mut found = BTreeMap::new();
    for (effect, pod) in run.started_pods() {
        // After an eviction, the old pod stops and releases its volume in any case.
        let has_failed_node = effect.from.as_ref().is_some_and(|node| run.changes.failed.contains(node));
        if !(effect.is_in_rollout || has_failed_node) {
            continue;
        }

        for name in pod.claim_names() {
            let key = NamespacedName::new(pod.metadata.namespace.clone(), name);
            let is_used_elsewhere = || {
                let mut others = objects.pods_in(&key.namespace).filter(|it| it.is_assigned());
                others.any(|it| {
                    it.spec.node_name != pod.spec.node_name && it.claim_names().any(|it| it == name)
                })
            };

            if let Some(claim) = objects.persistent_volume_claims.get(&key)
                && let Some(driver) = volume_driver(objects, claim).filter(|it| drivers.contains(*it))
                && is_exclusive(objects, claim)
                && is_used_elsewhere()
            {
                found.insert(&effect.workload, driver);
            }
        }
    }
    found
        .into_iter()
        .map(|(workload, driver)| Limit::VolumeAttachment(workload.clone(), driver.clone()))
        .collect()
}
