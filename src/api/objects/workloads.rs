//! Services and pod-owning controllers, reduced to the selectors that default topology spreading reads.

use serde::{Deserialize, Serialize};

use super::meta::{LabelSelector, Labels, ObjectMeta};
use super::nullable;

/// A service.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct Service {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: MapSelectorSpec,
}

/// A replication controller.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct ReplicationController {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: MapSelectorSpec,
}

/// `spec` of a Service or a ReplicationController, which selects pods that have all of the labels.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MapSelectorSpec {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Labels::is_empty")]
    pub selector: Labels,
}

/// A replica set.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct ReplicaSet {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: LabelSelectorSpec,
}

/// A stateful set.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct StatefulSet {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: LabelSelectorSpec,
}

/// `spec` of a ReplicaSet or a StatefulSet, which selects pods with a label selector.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LabelSelectorSpec {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<LabelSelector>,
}
