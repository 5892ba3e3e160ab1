//! Bound pods that wait for a volume which is attached to another node.

use schedscope_api::inventory::Coverage;
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Str};
use schedscope_sandbox::controllers::prediction::is_exclusive;

use super::cause::{HolderRole, VolumeInUse};
use crate::cluster::ClusterState;
use crate::cluster::dependencies::claim_keys;
use crate::cluster::node_outage::unready_condition;

/// Returns the first volume of a bound pod that another node holds.
pub(super) fn in_use(cluster: ClusterState<'_>, pod: &Pod) -> Option<VolumeInUse> {
    let objects = cluster.objects();
    let own_node = &pod.spec.node_name;

    claim_keys(pod).find_map(|key| {
        let claim = objects.persistent_volume_claims.get(&key).filter(|it| is_exclusive(objects, it))?;
        let attachments = objects.volume_attachments.values().filter(|it| {
            it.status.attached
                && it.spec.source.persistent_volume_name.as_ref() == Some(&claim.spec.volume_name)
        });
        let attached_to: Vec<&Str> = attachments.map(|it| &it.spec.node_name).collect();
        if attached_to.contains(&own_node) {
            return None;
        }

        let users = objects.pods_in(&key.namespace).filter(|other| {
            (other.status.phase == "Running" || attached_to.contains(&&other.spec.node_name))
                && claim_keys(other).any(|it| it == key)
        });
        let users: Vec<&Pod> = users.map(AsRef::as_ref).filter(|other| other.uid() != pod.uid()).collect();
        // A running pod proves that its node has the volume.
        if users.iter().any(|other| other.spec.node_name == *own_node) {
            return None;
        }

        let holder = users.into_iter().min_by_key(|other| other.is_terminating());
        let node = holder.map(|it| &it.spec.node_name).or(attached_to.first().copied())?;
        let is_gone = objects.node(node).is_none() && has_all_nodes(cluster);
        Some(VolumeInUse {
            claim: key.clone(),
            own_node: own_node.clone(),
            node: node.clone(),
            is_node_lost: is_gone || unready_condition(objects, node).is_some(),
            holder: holder.map(Pod::key),
            holder_is: holder.map_or(HolderRole::Other, |holder| role(cluster, pod, holder)),
        })
    })
}

fn role(cluster: ClusterState<'_>, pod: &Pod, holder: &Pod) -> HolderRole {
    if holder.is_terminating() {
        HolderRole::Terminating
    } else if cluster.replica_owner(pod) != cluster.replica_owner(holder) {
        HolderRole::Other
    } else {
        // The Jobs of a CronJob are not revisions.
        match pod.metadata.controller().zip(holder.metadata.controller()) {
            Some((own, other)) if own.name == other.name => HolderRole::Replica,
            Some((own, _)) if own.kind == "ReplicaSet" => HolderRole::OldRevision,
            _ => HolderRole::Other,
        }
    }
}

/// Returns whether a node that is not in the input is known not to exist.
pub(super) fn has_all_nodes(cluster: ClusterState<'_>) -> bool {
    !cluster.inventory.is_snapshot || *cluster.inventory.coverage(Kind::Node.as_str()) == Coverage::Listed
}
