//! Services and pod-owning controllers, reduced to the selectors that default topology spreading reads.
//!
//! A StatefulSet also has its scale, because a recording does not otherwise show the pods that it has yet to create.

use super::meta::{LabelSelector, Labels, ObjectMeta};
use super::pod::Pod;

api_types! {
    /// A `v1` Service. Its selector determines the default topology spread constraints of its pods.
    pub struct Service {
        pub metadata: ObjectMeta,
        pub spec: MapSelectorSpec,
    }

    /// A `v1` ReplicationController. Its selector determines the default topology spread constraints of its
    /// pods.
    pub struct ReplicationController {
        pub metadata: ObjectMeta,
        pub spec: MapSelectorSpec,
    }

    /// `spec` of a Service or a ReplicationController, which selects pods that have all of the labels.
    pub struct MapSelectorSpec {
        #[serde(skip_serializing_if = "std::collections::BTreeMap::is_empty")]
        pub selector: Labels,
    }

    /// An `apps/v1` ReplicaSet. Its selector determines the default topology spread constraints of its pods.
    pub struct ReplicaSet {
        pub metadata: ObjectMeta,
        pub spec: LabelSelectorSpec,
    }

    /// An `apps/v1` StatefulSet. Its selector determines the default topology spread constraints of its pods.
    pub struct StatefulSet {
        pub metadata: ObjectMeta,
        pub spec: ScaledSelectorSpec,
    }

    /// `spec` of a StatefulSet, which selects pods with a label selector.
    pub struct ScaledSelectorSpec {
        /// No scheduler reads this. A StatefulSet creates and deletes its pods one at a time, so the pods in a
        /// recording do not show how many it requires.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub replicas: Option<i32>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub selector: Option<LabelSelector>,
    }

    /// `spec` of a ReplicaSet, which selects pods with a label selector.
    pub struct LabelSelectorSpec {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub selector: Option<LabelSelector>,
    }
}

impl Service {
    /// Whether a pod is among the endpoints once it is ready. A Service without a selector selects none.
    pub fn selects(&self, pod: &Pod) -> bool {
        let selector = &self.spec.selector;
        self.metadata.namespace == pod.metadata.namespace
            && !selector.is_empty()
            && selector.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
    }
}
