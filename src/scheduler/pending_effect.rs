//! Effects whose results are pending.

use std::sync::Arc;

use crate::framework::{ApiWrite, ExternalCall};
use schedscope_api::objects::Pod;
use schedscope_api::{Str, Uid};

/// The purpose of a pending effect.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum PendingEffect {
    /// Binds a pod.
    Bind { uid: Uid, plugin: &'static str },
    /// An external call that the current cycle is waiting for.
    ExternalCall(ExternalCall),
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
