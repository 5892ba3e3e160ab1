//! A group of nodes that an autoscaler resizes.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::objects::{Condition, Node, NodeSelectorRequirement, ObjectMeta, ResourceList, nullable};
use crate::{Str, Time};

/// A program that adds and removes nodes.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::IntoStaticStr,
    strum::VariantNames,
)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "kebab-case")]
pub enum Autoscaler {
    /// It chooses an instance type for each node, within the rules of a NodePool.
    Karpenter,
    /// It adds identical nodes to a group. The sandbox's autoscaler is of this kind.
    #[default]
    ClusterAutoscaler,
}

impl Autoscaler {
    /// All variants.
    pub const ALL: [Self; 2] = [Self::Karpenter, Self::ClusterAutoscaler];

    /// Returns the name of its Deployment and of the source of its Events, which is also its name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }

    /// Returns the autoscaler that reports Events under this name.
    pub fn of_reporter(reporter: &str) -> Option<Self> {
        match reporter {
            "eks-auto-mode/compute" => Some(Self::Karpenter),
            _ => Self::ALL.into_iter().find(|it| it.code() == reporter),
        }
    }
}

impl fmt::Display for Autoscaler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Karpenter { "Karpenter" } else { self.code() })
    }
}

/// Identifies a [`NodeGroup`]. `Display` gives the autoscaler's own term with the name, as in `NodePool general`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupId {
    /// The group's autoscaler.
    pub autoscaler: Autoscaler,
    /// The group's name. An empty one stands for all groups of the autoscaler that the input does not name.
    pub name: Str,
}

impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.autoscaler {
            _ if self.name.is_empty() => self.autoscaler.fmt(f),
            Autoscaler::Karpenter => write!(f, "NodePool {}", self.name),
            Autoscaler::ClusterAutoscaler => write!(f, "node group {}", self.name),
        }
    }
}

/// A group of nodes that an autoscaler scales up and down. Deserializes from the sandbox's kind of this name.
#[derive(Clone, Debug, PartialEq, Eq, Default, Deserialize)]
pub struct NodeGroup {
    /// The object metadata, which holds the group's name.
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    /// The group's autoscaler.
    #[serde(skip)]
    pub autoscaler: Autoscaler,
    /// The desired state.
    #[serde(default, deserialize_with = "nullable")]
    pub spec: NodeGroupSpec,
    /// What the autoscaler of a real cluster reports.
    #[serde(skip)]
    pub status: NodeGroupStatus,
}

impl NodeGroup {
    /// Returns a group of which nothing but a fault is known.
    pub fn faulty(GroupId { autoscaler, name }: GroupId, fault: Fault) -> Self {
        let status = NodeGroupStatus { fault: Some(fault), ..NodeGroupStatus::default() };
        Self { metadata: ObjectMeta { name, ..ObjectMeta::default() }, autoscaler, status, ..Self::default() }
    }

    /// Returns `metadata.name`.
    pub const fn name(&self) -> &Str {
        &self.metadata.name
    }

    /// Returns the autoscaler and the name.
    pub fn id(&self) -> GroupId {
        GroupId { autoscaler: self.autoscaler, name: self.name().clone() }
    }
}

/// `spec` of a [`NodeGroup`].
#[derive(Clone, Debug, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NodeGroupSpec {
    /// Minimum number of nodes.
    #[serde(default)]
    pub min: u32,
    /// Maximum number of nodes.
    pub max: u32,
    /// Seconds from a scale-up request until the node joins. Defaults to 60.
    #[serde(default)]
    pub boot_seconds: Option<u64>,
    /// Seconds that a node must be unneeded before it is removed. Defaults to 600.
    #[serde(default)]
    pub idle_seconds: Option<u64>,
    /// What all nodes of the group have. A NodePool gives only labels and taints, and cluster-autoscaler nothing.
    #[serde(default, deserialize_with = "nullable")]
    pub template: Node,
    /// The constraints within which the autoscaler chooses each node.
    #[serde(skip)]
    pub rules: PoolRules,
}

/// The rules of a group whose autoscaler chooses each node. Source: <https://karpenter.sh/docs/concepts/nodepools/>.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PoolRules {
    /// The labels that a node may have, in the order of the NodePool. The operators include `Gte` and `Lte`.
    pub requirements: Vec<NodeSelectorRequirement>,
    /// The number of values of a label among which the autoscaler must be able to choose, if that is more than 1.
    pub min_values: BTreeMap<Str, usize>,
    /// Maximum total capacity of the nodes.
    pub limits: ResourceList,
    /// Of two groups that can take a pod, the one with the higher weight is preferred.
    pub weight: i32,
    /// The name of the node class.
    pub node_class: Str,
    /// The API group of the node class, such as `karpenter.k8s.aws`.
    pub provider: Option<Str>,
    /// Which nodes the autoscaler removes.
    pub consolidation: Consolidation,
}

/// Which nodes a NodePool's policy and its permanent disruption budgets let Karpenter remove.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Consolidation {
    /// Those whose pods fit elsewhere.
    #[default]
    WhenUnderutilized,
    /// Those that have only DaemonSet pods.
    WhenEmpty,
    /// None.
    Never,
}

/// What an autoscaler reports about a [`NodeGroup`].
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeGroupStatus {
    /// What is wrong with the group, or with what the input has of it.
    pub fault: Option<Fault>,
    /// The number of nodes, including those that are only requested.
    pub target_size: u32,
    /// The number of nodes that have joined the cluster. Only cluster-autoscaler reports it.
    pub n_registered: u32,
    /// Whether cluster-autoscaler waits for a node that it has requested.
    pub is_growing: bool,
    /// Since when cluster-autoscaler has continuously been waiting for at least one requested node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub growing_since: Option<Time>,
    /// The number of instances that have not joined the cluster within cluster-autoscaler's time limit.
    #[serde(default)]
    pub n_long_unregistered: u32,
    /// The total capacity of the nodes, including those that are only requested.
    pub usage: ResourceList,
    /// When a status that is rewritten periodically was written.
    pub updated: Option<Time>,
    /// Whether a simulation has replaced the requirements or the node class, so that Events about them no longer hold.
    pub is_superseded: bool,
}

/// Why a group adds no node for any pod, or why that is not known.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Fault {
    /// Nodes, pods or Events show that the group exists, but the input lacks it.
    NotInInput,
    /// The group cannot be parsed, with the field and the error.
    Invalid(String),
    /// The autoscaler has not written a status yet.
    NoStatus,
    /// This condition shows that recent nodes did not join the cluster. The autoscaler keeps trying.
    NodesFail(Box<Condition>),
    /// This condition keeps the group from being ready.
    NotReady(Box<Condition>),
    /// Karpenter reports that no available instance type meets the group's requirements.
    NoInstanceTypes,
    /// The group is being deleted.
    Deleted,
    /// The group has a fixed number of nodes.
    Static,
    /// Too many nodes of the group or the cluster are not ready.
    Unhealthy,
    /// The last scale-up failed. The old format of the status has no code and no message.
    Backoff {
        /// The cloud provider's error code.
        code: String,
        /// Its message, which can contain credentials.
        message: String,
    },
}
