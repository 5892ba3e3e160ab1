//! Effects whose results are pending.

use std::sync::Arc;

use crate::framework::ApiWrite;
use crate::framework::saved::saved_enum;
use schedscope_api::objects::Pod;
use schedscope_api::{Str, Uid};

use crate::Scheduler;
use crate::effect::{ApiFailure, EffectId};
use crate::framework::ExternalCall;
use crate::framework::api_write::ApiFailureReason;
use crate::framework::extender::ExtenderResponse;
use crate::input::Input;

impl Scheduler {
    /// Returns, for each effect whose result is pending, the input that reports that it failed with `message`. A call
    /// to an extender is omitted instead.
    pub fn pending_effect_failures<'a>(
        &'a self,
        message: &'a str,
    ) -> impl Iterator<Item = (EffectId, Input)> + 'a {
        self.pending_effects.iter().map(|(&id, effect)| {
            let failure = ApiFailure { reason: ApiFailureReason::Other, message: message.to_owned() };
            let input = match (effect, self.external_calls.get(&id)) {
                (PendingEffect::ExtenderBind { .. }, _) | (_, Some((ExternalCall::Extender(_), _))) => {
                    Input::ExtenderResponded { id, answer: ExtenderResponse::Omitted }
                }
                (PendingEffect::Write { .. } | PendingEffect::ExternalCall, _) => {
                    Input::Written { id, result: Err(failure) }
                }
                _ => Input::EffectDone { id, result: Err(failure) },
            };
            (id, input)
        })
    }
}

/// The purpose of a pending effect.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum PendingEffect {
    /// Binds a pod.
    Bind { uid: Uid, plugin: &'static str },
    /// An external call that the current cycle is waiting for. Its request is in `Scheduler::external_calls`.
    ExternalCall,
    /// Binds a pod through an extender.
    ExtenderBind {
        uid: Uid,
        /// The extender's position in the list.
        extender: usize,
    },
    /// Writes an object on behalf of a plugin.
    Write {
        /// The pod that the write is for.
        uid: Uid,
        plugin: &'static str,
        write: ApiWrite,
    },
    /// Marks or deletes a preemption victim.
    Preemption {
        /// The ID of the preemption. A preemptor may have more than one.
        run: u64,
        victim: Uid,
    },
    /// Clears the nomination of a lower-priority pod on the node of a preemption.
    ClearNomination { run: u64 },
    /// Sets `nominatedNodeName` to the pod's expected node. The binding cycle resumes afterward.
    Nomination { uid: Uid },
    /// Reports that a waiting pod was rejected. Pods that may use its capacity are requeued afterward.
    RejectionReport { pod: Arc<Pod> },
    /// A status patch whose result does not affect scheduling.
    Report {
        /// The context for the error message if the patch fails.
        context: Str,
    },
}

impl PendingEffect {
    /// Returns the pod whose binding cycle receives the result.
    pub(super) const fn resumed_pod(&self) -> Option<&Uid> {
        match self {
            Self::Bind { uid, .. }
            | Self::ExtenderBind { uid, .. }
            | Self::Write { uid, .. }
            | Self::Nomination { uid } => Some(uid),
            _ => None,
        }
    }
}

saved_enum!(PendingEffect {
    Bind { uid => Uid, plugin },
    ExternalCall,
    ExtenderBind { uid => Uid, extender },
    Write { uid => Uid, plugin, write },
    Preemption { run, victim => Uid },
    ClearNomination { run },
    Nomination { uid => Uid },
    RejectionReport { pod },
    Report { context => Message },
});
