//! The node groups of a cluster's autoscalers, as far as the cluster shows them.
//!
//! Karpenter's NodePools and the status of cluster-autoscaler are read into [`NodeGroup`], which the sandbox's own
//! autoscaler uses too. No cluster shows the cloud's instance types, stock or quota.

mod karpenter;
pub mod labels;
mod node_group;
mod status;

use std::collections::{BTreeMap, BTreeSet};

use crate::Str;
pub use karpenter::NodeClaim;
pub(crate) use karpenter::NodePool;
pub use node_group::{
    Autoscaler, Consolidation, Fault, GroupId, NodeGroup, NodeGroupSpec, NodeGroupStatus, PoolRules,
};
pub use status::{STATUS_CONFIG_MAP, Status, StatusError, short_name};

/// The namespaces in which an administrator installs an autoscaler. A tenant can forge its pod or status in any other.
pub const NAMESPACES: [&str; 4] = ["kube-system", "cluster-autoscaler", "karpenter", "openshift-machine-api"];

/// What an input shows of its autoscalers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Autoscaling {
    /// The groups, including those that cannot be parsed.
    pub groups: BTreeMap<GroupId, NodeGroup>,
    /// Karpenter's NodeClaims, by name.
    pub claims: BTreeMap<Str, NodeClaim>,
    /// The zones in which each node class has a subnet, by the name of the class.
    pub class_zones: BTreeMap<Str, BTreeSet<Str>>,
}

impl Autoscaling {
    /// Returns these groups, without NodeClaims and node classes.
    pub fn of_groups(groups: impl IntoIterator<Item = NodeGroup>) -> Self {
        Self { groups: groups.into_iter().map(|group| (group.id(), group)).collect(), ..Self::default() }
    }

    /// Creates or replaces a group, as `kubectl apply` does: it keeps its status. Returns its previous spec.
    pub fn apply(&mut self, new: &NodeGroup) -> Option<NodeGroupSpec> {
        let old = self.groups.insert(new.id(), new.clone())?;
        let mut status = old.status;
        let follows_from_spec =
            |fault: &Option<Fault>| matches!(fault, Some(Fault::Invalid(_) | Fault::Static));
        if follows_from_spec(&status.fault) || follows_from_spec(&new.status.fault) {
            status.fault.clone_from(&new.status.fault);
        }
        let [before, after] =
            [&old.spec.rules, &new.spec.rules].map(|it| (&it.requirements, &it.min_values, &it.node_class));
        status.is_superseded |= before != after;
        self.groups.get_mut(&new.id())?.status = status;
        Some(old.spec)
    }

    /// Adds what another object shows. It replaces an earlier object of the same name.
    pub(crate) fn merge(&mut self, other: Self) {
        self.groups.extend(other.groups);
        self.claims.extend(other.claims);
        self.class_zones.extend(other.class_zones);
    }
}
