//! The cause `volume-in-use`: a bound pod waits for a ReadWriteOnce volume that is attached to another node.
//!
//! The scheduler does not check where a volume is attached, so it binds such a pod, and the attach/detach controller then
//! refuses the second attachment. What helps depends on the holder, which is the pod that has the volume.

use std::fmt::{self, Display, Formatter};

use schedscope_api::objects::{Pod, Taint};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::controllers::prediction::is_exclusive;
use schedscope_scheduler::plugins::helper::taints::untolerated;

use crate::cluster::ClusterState;
use crate::cluster::dependencies::claim_keys;
use crate::cluster::node_outage::unready_condition;
use crate::instruction::Instruction;

/// A volume that is attached to, or used on, another node than that of the pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeInUse {
    /// The pod's claim.
    claim: NamespacedName,
    /// The node of the waiting pod.
    own_node: Str,
    /// The node that has the volume.
    node: Str,
    /// Whether that node is not ready or no longer exists, so that it cannot release the volume.
    is_node_lost: bool,
    /// The pod that uses the volume there, or `None` if only a VolumeAttachment remains.
    holder: Option<NamespacedName>,
    /// How the holder is related to the waiting pod.
    holder_is: HolderRole,
}

/// How the pod that holds a volume is related to the pod that waits for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HolderRole {
    /// It belongs to another revision of the same workload.
    OldRevision,
    /// It is a replica of the same revision.
    Replica,
    /// It is being deleted.
    Terminating,
    /// It belongs to another workload, or there is no such pod.
    Other,
}

/// A pod of another workload that uses the ReadWriteOnce volume of a waiting pod, and the settings that the waiting pod
/// needs to run on the same node. `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeHolder {
    /// The holder.
    pub pod: NamespacedName,
    /// The entries of its `nodeSelector` that the waiting pod does not have.
    pub node_selector: Vec<(Str, Str)>,
    /// The taints of its node that the waiting pod does not tolerate.
    pub taints: Vec<Taint>,
}

impl VolumeInUse {
    /// Returns the first volume of a bound pod that another node holds.
    pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<Self> {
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
            let users: Vec<&Pod> =
                users.map(AsRef::as_ref).filter(|other| other.uid() != pod.uid()).collect();
            // A running pod proves that its node has the volume.
            if users.iter().any(|other| other.spec.node_name == *own_node) {
                return None;
            }

            let holder = users.into_iter().min_by_key(|other| other.is_terminating());
            let node = holder.map(|it| &it.spec.node_name).or(attached_to.first().copied())?;
            let is_gone = objects.node(node).is_none() && cluster.has_all_nodes();
            Some(Self {
                claim: key.clone(),
                own_node: own_node.clone(),
                node: node.clone(),
                is_node_lost: is_gone || unready_condition(objects, node).is_some(),
                holder: holder.map(Pod::key),
                holder_is: holder.map_or(HolderRole::Other, |holder| role(cluster, pod, holder)),
            })
        })
    }

    /// Returns what to do, unless a simulation can verify a change for the holder.
    pub(crate) fn instruction(&self) -> Option<Instruction> {
        let node = &self.node;

        Some(match self.holder_is {
            _ if self.is_node_lost => Instruction::restore_node(node),
            _ if self.holder.is_none() => Instruction::administrator(format!(
                "Read the logs of the CSI driver's controller and of the kubelet on {node}, which have not released the \
             volume."
            )),
            HolderRole::Terminating => {
                Instruction::wait("The volume is detached when the terminating pod has stopped.")
            }
            HolderRole::Replica => Instruction::owner(
                "A ReadWriteOnce volume is attached to one node at a time. Run one replica, give each its own claim with \
             a StatefulSet, or use a ReadWriteMany volume.",
            ),
            HolderRole::OldRevision | HolderRole::Other => return None,
        })
    }

    /// Returns the node that has the volume, if it is down and cannot release it.
    pub(crate) fn lost_node(&self) -> Option<&Str> {
        self.is_node_lost.then_some(&self.node)
    }

    /// Returns whether a pod uses the volume on the other node.
    pub(crate) const fn has_holder(&self) -> bool {
        self.holder.is_some()
    }

    /// Returns the holder, if its removal would release the volume.
    pub(crate) fn awaited_pod(&self) -> Option<&NamespacedName> {
        if self.is_node_lost { None } else { self.holder.as_ref() }
    }

    /// Returns whether nothing uses the volume any more, so that it is detached without help.
    pub(crate) const fn awaits_detachment(&self) -> bool {
        !self.has_holder() && !self.is_node_lost
    }

    /// Returns whether a rolling update keeps the holder until the waiting pod is ready, so that neither proceeds.
    pub(crate) fn blocks_rollout(&self) -> bool {
        self.holder_is == HolderRole::OldRevision && !self.is_node_lost
    }

    /// Returns what the waiting `pod` lacks to run beside the holder, if that belongs to another workload.
    pub(crate) fn holder_to_join(&self, cluster: ClusterState<'_>, pod: &Pod) -> Option<VolumeHolder> {
        if self.holder_is != HolderRole::Other {
            return None;
        }
        let holder = cluster.objects().pods.get(self.awaited_pod()?)?;
        let node = cluster.objects().node(&self.node)?;

        let lacking =
            holder.spec.node_selector.iter().filter(|(key, _)| !pod.spec.node_selector.contains_key(*key));
        Some(VolumeHolder {
            pod: holder.key(),
            node_selector: lacking.map(|(key, value)| (key.clone(), value.clone())).collect(),
            taints: untolerated(&node.spec.taints, &pod.spec.tolerations, true).cloned().collect(),
        })
    }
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

impl Display for VolumeInUse {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { claim, own_node, node, is_node_lost, holder, holder_is } = self;
        write!(f, "Scheduled on {own_node}, but the ReadWriteOnce volume of claim {} ", claim.name)?;

        let holder = match holder {
            _ if *is_node_lost => {
                return write!(f, "is still attached to {node}, which is down and cannot release it");
            }
            None => return write!(f, "is still attached to {node}, where no pod uses it"),
            Some(holder) => &holder.name,
        };

        write!(f, "is in use on {node} by ")?;
        match holder_is {
            HolderRole::OldRevision => {
                write!(f, "the old pod {holder}, which the rolling update keeps until this pod is ready")
            }
            HolderRole::Replica => write!(f, "the replica {holder}"),
            HolderRole::Terminating => write!(f, "the terminating pod {holder}"),
            HolderRole::Other => write!(f, "pod {holder}"),
        }
    }
}

impl Display for VolumeHolder {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("Both pods can use the volume only on the same node")?;

        let selectors =
            self.node_selector.iter().map(|(key, value)| format!("the nodeSelector {key}={value}"));
        let tolerations = self.taints.iter().map(|taint| format!("a toleration for {taint}"));
        let lacking: Vec<String> = selectors.chain(tolerations).collect();
        if lacking.is_empty() {
            return Ok(());
        }
        write!(f, ". Compared with {}, this pod lacks {}", self.pod.name, lacking.join(" and "))
    }
}
