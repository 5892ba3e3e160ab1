//! The output of the scheduler core: effects for the driver to execute.

use std::sync::Arc;

use crate::framework::ApiWrite;
use crate::framework::extender::ExtenderCall;
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value};
use crate::input::Input;
use schedscope_api::objects::{Condition, Pod, PodCondition, PodGroup};
use schedscope_api::{Duration, NamespacedName, Str, Uid};

pub use crate::framework::api_write::{ApiFailure, ApiFailureReason};

use super::view::ObjectEvent;

/// The delays before the retries of a call that kube-scheduler retries (client-go's `retry.DefaultBackoff`). The driver
/// retries, and reports only the final result.
// DIVERGES: kube-scheduler lengthens each delay between the retries of an API call at random, by up to 10%.
pub const RETRY_DELAYS: [Duration; 3] =
    [Duration::from_millis(10), Duration::from_millis(50), Duration::from_millis(250)];

/// The ID of an effect. The effect's result is reported with the same ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EffectId(pub u64);

/// An action for the driver to execute. Effects must be executed in the order in which they are emitted.
#[derive(Clone, Debug, PartialEq)]
pub struct Effect {
    /// Identifies the effect in the input that reports its result.
    pub id: EffectId,
    /// The action.
    pub kind: EffectKind,
}

/// The action of an effect. Unless a variant documents otherwise, the driver reports the result with
/// [`super::input::Input::EffectDone`]. Events have no result.
#[derive(Clone, Debug, PartialEq)]
pub enum EffectKind {
    /// POST a Binding of the pod to the node. With [`crate::config::Behavior::BindRetry`], retry after an internal
    /// error, an unavailable service or a refused connection.
    Bind {
        /// The pod.
        pod: NamespacedName,
        /// The pod's UID, used as a precondition.
        uid: Uid,
        /// The node.
        node: Str,
    },
    /// PATCH the status of the pod.
    PatchPodStatus {
        /// The pod.
        pod: NamespacedName,
        /// The pod's UID.
        uid: Uid,
        /// The condition to set, if any.
        condition: Option<PodCondition>,
        /// The new `nominatedNodeName`, if it changes; empty clears it.
        nominated_node_name: Option<Str>,
        /// The scheduler's cached version of the pod, against which the patch is computed.
        base: Arc<Pod>,
    },
    /// PATCH the status of the pod group.
    PatchPodGroupStatus {
        /// The group.
        pod_group: NamespacedName,
        /// The condition to set.
        condition: Condition,
        /// The scheduler's cached version of the group, against which the patch is computed.
        base: Arc<PodGroup>,
    },
    /// DELETE the pod, which is a preemption victim.
    DeletePod {
        /// The pod.
        pod: NamespacedName,
        /// The pod's UID.
        uid: Uid,
    },
    /// Call an extender. The result is reported with [`super::input::Input::ExtenderResponded`].
    CallExtender(ExtenderCall),
    /// Write an object on behalf of a plugin. The result is reported with [`super::input::Input::Written`].
    Write(ApiWrite),
    /// Record a Kubernetes Event.
    Event(ObjectEvent),
}

impl EffectKind {
    /// Returns whether the effect binds a pod, itself or through an extender.
    pub fn is_binding(&self) -> bool {
        match self {
            Self::CallExtender(call) => call.verb == crate::framework::extender::ExtenderVerb::Bind,
            kind => matches!(kind, Self::Bind { .. }),
        }
    }
}

impl Saved for EffectId {
    fn save(&self, writer: &mut StateWriter) -> Value {
        self.0.save(writer)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        u64::restore(saved, reader).map(Self)
    }
}

impl Effect {
    /// Returns the result that a prediction assumes for a write that is withheld, or `None` for any other effect.
    /// An Event has no result.
    pub fn predicted_result(&self) -> Option<Input> {
        let id = self.id;
        match &self.kind {
            EffectKind::Event(_) | EffectKind::CallExtender(_) => None,
            EffectKind::Write(write) => Some(Input::Written { id, result: Ok(write.object.clone()) }),
            EffectKind::Bind { .. }
            | EffectKind::PatchPodStatus { .. }
            | EffectKind::PatchPodGroupStatus { .. }
            | EffectKind::DeletePod { .. } => Some(Input::EffectDone { id, result: Ok(()) }),
        }
    }
}
