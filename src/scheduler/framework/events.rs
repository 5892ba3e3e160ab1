//! Cluster events and the queueing hints that decide whether an event requeues a rejected pod.
//!
//! Mirrors `staging/src/k8s.io/kube-scheduler/framework/types.go` and `pkg/scheduler/framework/events.go`.

use std::fmt;
use std::ops::BitOr;
use std::sync::Arc;

use crate::config::{Behavior, FeatureGates};
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, save_fields};
use crate::named_enum::named_enum;
use schedscope_api::Object;
use schedscope_api::objects::Pod;

use super::handle::Handle;
use super::plugin_error::PluginError;

named_enum! {
    /// The kind of object that an event is about.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[expect(missing_docs, reason = "the names are Kubernetes kinds")]
    pub enum EventResource {
        Pod,
        Node,
        PersistentVolume,
        PersistentVolumeClaim,
        CsiNode => "storage.k8s.io/CSINode",
        CsiDriver => "storage.k8s.io/CSIDriver",
        VolumeAttachment => "storage.k8s.io/VolumeAttachment",
        CsiStorageCapacity => "storage.k8s.io/CSIStorageCapacity",
        StorageClass => "storage.k8s.io/StorageClass",
        ResourceClaim => "resource.k8s.io/ResourceClaim",
        ResourceSlice => "resource.k8s.io/ResourceSlice",
        DeviceClass => "resource.k8s.io/DeviceClass",
        PodGroup => "scheduling.k8s.io/PodGroup",
        /// A pod that is assigned to a node.
        AssignedPod,
        /// A pod that is waiting to be scheduled, in a release without [`Behavior::TargetPodEvents`].
        UnschedulablePod,
        /// A pod that is waiting to be scheduled, in a release with [`Behavior::TargetPodEvents`].
        UnscheduledPod,
        /// The rejected pod itself, in a release with [`Behavior::TargetPodEvents`].
        TargetPod,
        /// Any resource.
        WildCard => "*",
    }
}

impl EventResource {
    /// Returns whether a registration for `self` matches events of `incoming`.
    pub(super) fn matches(self, incoming: Self) -> bool {
        self == Self::WildCard || self == incoming || self == Self::Pod && incoming.is_pod()
    }

    /// Returns whether the objects are pods.
    pub const fn is_pod(self) -> bool {
        matches!(
            self,
            Self::Pod | Self::AssignedPod | Self::UnschedulablePod | Self::UnscheduledPod | Self::TargetPod
        )
    }
}

/// A bit set of changes to an object.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ActionType(u32);

macro_rules! action_types {
    ($($(#[$doc:meta])* $name:ident = $bit:literal, $text:literal;)+) => {
        impl ActionType {
            $($(#[$doc])* pub const $name: Self = Self(1 << $bit);)+

            /// The single actions with their names.
            pub const BASIC: &'static [(Self, &'static str)] = &[$((Self::$name, $text)),+];
        }
    };
}

action_types! {
    /// The object was added.
    ADD = 0, "Add";
    /// The object was deleted.
    DELETE = 1, "Delete";
    /// A node's allocatable resources changed.
    UPDATE_NODE_ALLOCATABLE = 2, "UpdateNodeAllocatable";
    /// A node's labels changed.
    UPDATE_NODE_LABEL = 3, "UpdateNodeLabel";
    /// A node's taints or `spec.unschedulable` changed.
    UPDATE_NODE_TAINT = 4, "UpdateNodeTaint";
    /// A node's conditions changed.
    UPDATE_NODE_CONDITION = 5, "UpdateNodeCondition";
    /// A node's annotations changed.
    UPDATE_NODE_ANNOTATION = 6, "UpdateNodeAnnotation";
    /// The features that a node declares changed.
    UPDATE_NODE_DECLARED_FEATURE = 7, "UpdateNodeDeclaredFeature";
    /// A pod's labels changed.
    UPDATE_POD_LABEL = 8, "UpdatePodLabel";
    /// A pod's requests decreased.
    UPDATE_POD_SCALE_DOWN = 9, "UpdatePodScaleDown";
    /// Tolerations were added to a pod.
    UPDATE_POD_TOLERATION = 10, "UpdatePodToleration";
    /// A pod's last scheduling gate was removed.
    UPDATE_POD_SCHEDULING_GATES_ELIMINATED = 11, "UpdatePodSchedulingGatesEliminated";
    /// The list of claims that were generated for a pod changed.
    UPDATE_POD_GENERATED_RESOURCE_CLAIM = 12, "UpdatePodGeneratedResourceClaim";
    /// A pod's requests increased. Occurs only with [`Behavior::ScaleUpEvent`].
    UPDATE_POD_SCALE_UP = 13, "UpdatePodScaleUp";
    /// A node's `spec.podPreemptionPolicy` changed.
    UPDATE_NODE_PREEMPTION_POLICY = 14, "UpdateNodePreemptionPolicy";
}

impl ActionType {
    /// No action.
    pub const NONE: Self = Self(0);
    /// Matches every addition, update and deletion.
    pub const ALL: Self = Self((1 << 15) - 1);
    /// Matches every action except additions and deletions.
    pub const UPDATE: Self = Self(Self::ALL.0 & !(Self::ADD.0 | Self::DELETE.0));

    /// The actions that only some releases have.
    const OPTIONAL: Self = Self(Self::UPDATE_POD_SCALE_UP.0 | Self::UPDATE_NODE_PREEMPTION_POLICY.0);

    /// Returns this set without the actions of `other`.
    #[must_use]
    pub const fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    /// Returns whether the two sets have an action in common.
    pub const fn intersects(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    /// Returns whether this set contains every action of `other`.
    pub const fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    /// Returns a number that identifies the set, for the digest. Actions that only some releases have are left out of
    /// the set of all updates, so that they do not change the digests in recordings of other releases.
    pub const fn bits(self) -> u32 {
        if self.contains(Self::UPDATE) { self.without(Self::OPTIONAL).0 } else { self.0 }
    }

    /// Returns a saved set. That of all updates gains the actions that were not known when it was saved.
    fn restored(bits: u32) -> Self {
        let saved = Self(bits);
        if saved.contains(Self::UPDATE.without(Self::OPTIONAL)) { saved | Self::OPTIONAL } else { saved }
    }
}

impl BitOr for ActionType {
    type Output = Self;
    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl fmt::Display for ActionType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::ALL {
            return f.write_str("All");
        }
        if *self == Self::UPDATE {
            return f.write_str("Update");
        }
        let mut separator = "";
        for (action, name) in Self::BASIC {
            if self.intersects(*action) {
                write!(f, "{separator}{name}")?;
                separator = "|";
            }
        }
        Ok(())
    }
}

impl fmt::Debug for ActionType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A change in the cluster, or a class of changes that a plugin registers for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterEvent {
    /// The kind of object.
    pub resource: EventResource,
    /// The kind of change.
    pub action_type: ActionType,
    /// A label that overrides the default one, for special events.
    pub custom_label: Option<&'static str>,
}

impl ClusterEvent {
    /// Creates an event without a custom label.
    pub const fn new(resource: EventResource, action_type: ActionType) -> Self {
        Self { resource, action_type, custom_label: None }
    }

    const fn named(resource: EventResource, action_type: ActionType, label: &'static str) -> Self {
        Self { resource, action_type, custom_label: Some(label) }
    }

    /// A pod was assigned to a node (`EventAssignedPodAdd`).
    pub const ASSIGNED_POD_ADD: Self = Self::new(EventResource::AssignedPod, ActionType::ADD);
    /// An assigned pod was deleted, or its reservation was released (`EventAssignedPodDelete`).
    pub const ASSIGNED_POD_DELETE: Self = Self::new(EventResource::AssignedPod, ActionType::DELETE);

    /// A node was added.
    pub const NODE_ADD: Self = Self::new(EventResource::Node, ActionType::ADD);
    /// A node was deleted.
    pub const NODE_DELETE: Self = Self::new(EventResource::Node, ActionType::DELETE);
    /// The pod's backoff has expired (`framework.BackoffComplete`).
    pub const BACKOFF_COMPLETE: Self =
        Self::named(EventResource::WildCard, ActionType::ALL, "BackoffComplete");
    /// The pod was requeued after a failed attempt (`framework.ScheduleAttemptFailure`).
    pub const SCHEDULE_ATTEMPT_FAILURE: Self =
        Self::named(EventResource::WildCard, ActionType::ALL, "ScheduleAttemptFailure");
    /// The pod was explicitly activated for immediate scheduling (`framework.ForceActivate`).
    pub const FORCE_ACTIVATE: Self = Self::named(EventResource::WildCard, ActionType::ALL, "ForceActivate");
    /// The pod has been unschedulable for too long (`framework.EventUnschedulableTimeout`).
    pub const UNSCHEDULABLE_TIMEOUT: Self =
        Self::named(EventResource::WildCard, ActionType::ALL, "UnschedulableTimeout");
    /// The resize of an assigned pod was deferred.
    pub const ASSIGNED_POD_RESIZE: Self =
        Self::named(EventResource::AssignedPod, ActionType::UPDATE, "AssignedPodResize");
    /// The events that have a label of their own.
    pub(crate) const NAMED: [Self; 5] = [
        Self::ASSIGNED_POD_RESIZE,
        Self::BACKOFF_COMPLETE,
        Self::SCHEDULE_ATTEMPT_FAILURE,
        Self::FORCE_ACTIVATE,
        Self::UNSCHEDULABLE_TIMEOUT,
    ];

    /// Creates an event of an unscheduled pod, with the label that it has in the release of `gates`.
    pub const fn unscheduled_pod(gates: &FeatureGates, action_type: ActionType) -> Self {
        match gates.has(Behavior::TargetPodEvents) {
            true => Self::new(EventResource::UnscheduledPod, action_type),
            false => Self::new(EventResource::UnschedulablePod, action_type),
        }
    }

    /// Returns whether the event is the creation of an unscheduled pod.
    pub fn is_unscheduled_pod_add(&self) -> bool {
        matches!(self.resource, EventResource::UnschedulablePod | EventResource::UnscheduledPod)
            && self.action_type == ActionType::ADD
    }

    /// Returns the event's name as used in logs and metrics (`ClusterEvent.Label`).
    pub fn label(&self) -> String {
        match self.custom_label {
            Some(label) => label.to_owned(),
            None => format!("{}{}", self.resource.as_str(), self.action_type),
        }
    }

    /// Returns whether the event matches any change (`IsWildCard`).
    pub fn is_wildcard(&self) -> bool {
        self.resource == EventResource::WildCard && self.action_type == ActionType::ALL
    }

    /// Returns whether a registration for `self` matches `incoming` (`MatchClusterEvents`). The incoming
    /// event must be the same or more specific.
    pub fn matches(&self, incoming: &Self) -> bool {
        self.is_wildcard()
            || self.resource.matches(incoming.resource)
                && self.action_type.intersects(incoming.action_type)
                && incoming.action_type <= self.action_type
    }
}

/// Whether an event may make a rejected pod schedulable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QueueingHint {
    /// The event cannot make the pod schedulable.
    QueueSkip,
    /// The event may make the pod schedulable.
    Queue,
}

/// Computes the queueing hint for a pod that the plugin rejected, from the old object (`None` on add) and the
/// new object (`None` on delete). An error is treated as [`QueueingHint::Queue`].
pub type QueueingHintFn = Arc<
    dyn Fn(&Handle<'_>, &Arc<Pod>, Option<&Object>, Option<&Object>) -> Result<QueueingHint, PluginError>
        + Send
        + Sync,
>;

/// An event that a plugin registers, with its hint function. Without a function, the hint is always Queue.
#[derive(Clone)]
pub struct ClusterEventWithHint {
    /// The events to match.
    pub event: ClusterEvent,
    /// The function that computes the queueing hint.
    pub queueing_hint_fn: Option<QueueingHintFn>,
    /// The events that replace `event` in a release with [`Behavior::TargetPodEvents`], if there are any.
    pub narrowed: Vec<ClusterEvent>,
    /// Whether the hint is QueueSkip for every object in another namespace than the pod's.
    pub is_namespace_local: bool,
}

impl ClusterEventWithHint {
    /// Registers an event that always requeues the pod.
    pub const fn always(event: ClusterEvent) -> Self {
        Self { event, queueing_hint_fn: None, narrowed: Vec::new(), is_namespace_local: false }
    }

    /// Registers an event that requeues the pod depending on `hint`.
    pub fn hinted(
        event: ClusterEvent,
        hint: impl Fn(
            &Handle<'_>,
            &Arc<Pod>,
            Option<&Object>,
            Option<&Object>,
        ) -> Result<QueueingHint, PluginError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        Self {
            event,
            queueing_hint_fn: Some(Arc::new(hint)),
            narrowed: Vec::new(),
            is_namespace_local: false,
        }
    }

    /// Declares that the hint is QueueSkip for an object in another namespace, so that the queue need not call it.
    #[must_use]
    pub fn namespace_local(self) -> Self {
        Self { is_namespace_local: true, ..self }
    }

    /// Restricts a registration for pods to assigned pods, in releases that distinguish them.
    #[must_use]
    pub fn for_assigned_pods(self) -> Self {
        let actions = self.event.action_type;
        self.narrowed_to(EventResource::AssignedPod, actions)
    }

    /// Restricts a registration for pods to the rejected pod itself, in releases that distinguish it.
    #[must_use]
    pub fn for_target_pod(self) -> Self {
        let actions = self.event.action_type;
        self.narrowed_to(EventResource::TargetPod, actions)
    }

    /// Adds to the events that replace the registration in a release with [`Behavior::TargetPodEvents`].
    #[must_use]
    pub fn narrowed_to(mut self, resource: EventResource, actions: ActionType) -> Self {
        self.narrowed.push(ClusterEvent::new(resource, actions));
        self
    }
}

impl fmt::Debug for ClusterEventWithHint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.event.label(), if self.queueing_hint_fn.is_some() { " (hinted)" } else { "" })
    }
}

impl Saved for ClusterEvent {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let resource = self.resource.as_str();
        save_fields!(writer; resource: resource, actions: self.action_type.0, label: self.custom_label)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let name: String = reader.field(saved, "resource")?;
        let resource = EventResource::ALL.into_iter().find(|resource| resource.as_str() == name);
        Ok(Self {
            resource: resource.ok_or_else(|| RestoreError::expected("a resource").within("resource"))?,
            action_type: ActionType::restored(reader.field(saved, "actions")?),
            custom_label: reader.field(saved, "label")?,
        })
    }
}
