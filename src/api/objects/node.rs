//! The `Node` type and taints.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::meta::{Condition, ObjectMeta, str_is_empty};
use super::nullable;
use super::pod::ResourceList;
use crate::{Shared, Str};

api_types! {
    /// A node of the cluster.
    pub struct Node {
        pub metadata: ObjectMeta,
        pub spec: NodeSpec,
        pub status: NodeStatus,
    }
}

impl Node {
    /// Returns the components that forbid preemption for a resize on this node. It is allowed if there are none.
    pub fn resize_preemption_disabled_by(&self) -> &[Str] {
        self.spec.pod_preemption_policy.as_ref().map_or(&[], |policy| &policy.disable_resize_preemption)
    }

    /// Returns `metadata.name`.
    pub fn name(&self) -> &Str {
        &self.metadata.name
    }

    /// Returns the value of a label, if the node has it.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.metadata.labels.get(key).map(AsRef::as_ref)
    }
}

api_types! {
    /// The part of a node that administrators and controllers set, such as its taints.
    pub struct NodeSpec {
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        pub unschedulable: bool,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub taints: Vec<Taint>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub pod_preemption_policy: Option<NodePodPreemptionPolicy>,
    }

    /// The limits on preemption on a node (KEP-5836).
    pub struct NodePodPreemptionPolicy {
        /// The components that forbid preemption for a resize, such as an autoscaler that grows the node instead.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub disable_resize_preemption: Vec<Str>,
    }

    /// The part of a node that its kubelet reports, such as its allocatable resources.
    pub struct NodeStatus {
        #[serde(skip_serializing_if = "ResourceList::is_empty")]
        pub capacity: Shared<ResourceList>,
        #[serde(skip_serializing_if = "ResourceList::is_empty")]
        pub allocatable: Shared<ResourceList>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub conditions: Vec<NodeCondition>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub images: Vec<ContainerImage>,
        /// Features that the kubelet declares (KEP-5328); NodeDeclaredFeatures reads them.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub declared_features: Vec<String>,
    }
}

/// An entry of a node's `status.conditions`, such as `Ready` or `MemoryPressure`.
pub type NodeCondition = Condition;

api_types! {
    /// A container image that is present on a node.
    pub struct ContainerImage {
        /// All names of the image, with tags and digests.
        pub names: Shared<Vec<Str>>,
        /// The image size in bytes.
        pub size_bytes: i64,
    }
}

/// A node taint, which affects pods that do not tolerate it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Taint {
    /// The taint's key.
    #[serde(deserialize_with = "nullable")]
    pub key: Str,
    /// The taint's value, often empty.
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "str_is_empty")]
    pub value: Str,
    /// The effect on pods that do not tolerate the taint.
    pub effect: TaintEffect,
}

impl fmt::Display for Taint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.value.is_empty() {
            write!(f, "{}:{}", self.key, self.effect.as_str())
        } else {
            write!(f, "{}={}:{}", self.key, self.value, self.effect.as_str())
        }
    }
}

/// The effect of a taint on pods that do not tolerate it. `Other` preserves an unrecognized effect.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum TaintEffect {
    /// Pods are not scheduled onto the node.
    NoSchedule,
    /// The scheduler tries to avoid the node.
    PreferNoSchedule,
    /// Pods are not scheduled, and running ones are evicted.
    NoExecute,
    /// An unrecognized effect, which is ignored.
    Other(String),
}

impl TaintEffect {
    /// Returns the effect's name in the API.
    pub fn as_str(&self) -> &str {
        match self {
            Self::NoSchedule => "NoSchedule",
            Self::PreferNoSchedule => "PreferNoSchedule",
            Self::NoExecute => "NoExecute",
            Self::Other(text) => text,
        }
    }
}

impl From<String> for TaintEffect {
    fn from(text: String) -> Self {
        match text.as_str() {
            "NoSchedule" => Self::NoSchedule,
            "PreferNoSchedule" => Self::PreferNoSchedule,
            "NoExecute" => Self::NoExecute,
            _ => Self::Other(text),
        }
    }
}

impl From<TaintEffect> for String {
    fn from(effect: TaintEffect) -> Self {
        effect.as_str().to_owned()
    }
}
