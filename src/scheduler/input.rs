//! The inputs of the scheduler core. A session is a sequence of timestamped inputs.

use std::sync::Arc;

use schedscope_api::fact::Fact;
use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Object, Str, Uid};

use super::prior_binding::PriorBinding;
use crate::framework::WriteResult;
use crate::framework::extender::ExtenderResponse;

use super::effect::{ApiFailure, EffectId};
use super::tasks::BackgroundTask;

/// An input to the scheduler.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A watch reports a new object.
    Added(Object),
    /// A watch reports a change.
    Updated {
        /// The object before the change.
        old: Object,
        /// The object after the change.
        new: Object,
    },
    /// A watch reports a deleted object.
    Deleted(Object),
    /// An effect has completed.
    EffectDone {
        /// The ID of the effect that this input completes.
        id: EffectId,
        /// The result.
        result: Result<(), ApiFailure>,
    },
    /// An extender responded or could not be reached.
    ExtenderResponded {
        /// The ID of the call.
        id: EffectId,
        /// The response or the failure.
        answer: ExtenderResponse,
    },
    /// A write that a plugin requested has completed.
    Written {
        /// The ID of the write.
        id: EffectId,
        /// The result.
        result: WriteResult,
    },
    /// Information that is only recorded in the history, such as an outage of the watches. It affects no decision.
    Fact(Arc<Fact>),
    /// Time has advanced: backoffs expire, flushes run and Permit waits time out.
    Timeout,
    /// A command from the user or the driver.
    Command(Command),
}

impl From<WatchEvent> for Input {
    fn from(event: WatchEvent) -> Self {
        match event {
            WatchEvent::Added(object) => Self::Added(object),
            WatchEvent::Modified { old, new } => Self::Updated { old, new },
            WatchEvent::Deleted(object) => Self::Deleted(object),
        }
    }
}

impl From<Fact> for Input {
    fn from(fact: Fact) -> Self {
        Self::Fact(Arc::new(fact))
    }
}

/// A command that controls the scheduler.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Finishes the current scheduling cycle or runs a new one, then runs its binding cycle as far as
    /// possible.
    ScheduleOne,
    /// Runs one phase of the current cycle, or starts a new cycle. A cycle that waits for a response stops after
    /// the phase that it is in.
    NextPhase,
    /// Starts a cycle for this pod, from whichever queue contains it, and runs only the Pop phase. Does nothing if
    /// a cycle is in progress, or if the pod is gated or in no queue.
    Pop(Uid),
    /// Like `Pop`, for a bound pod that the driver has made pending again in order to examine its placement.
    Reevaluate(PriorBinding),
    /// Replaces the result of the Select phase in a cycle that is between Filter and Permit. The cycle continues with
    /// Assume. Before PostFilter, selects the candidate for preemption instead.
    /// [`node_choice::command`](crate::node_choice::command) checks the node and creates this command.
    SelectNode {
        /// The UID of the cycle's pod.
        uid: Uid,
        /// A node that passes Filter, or a candidate.
        node: Str,
    },
    /// Fails the current scheduling cycle, or the binding cycle that is being stepped, so that its pods back off.
    /// Does nothing once it has started an eviction or sent its Binding.
    Abort {
        /// The error in the pods' conditions and Events.
        message: String,
    },
    /// [Holds](crate::hold) a queued pod until it is released or the scheduler restarts. Its nomination stays.
    Hold {
        /// The pod's UID.
        uid: Uid,
        /// The message of the pod's condition, which names the operator.
        message: String,
    },
    /// Moves a held pod to activeQ.
    Release(Uid),
    /// [Protects](crate::protection) a pod from preemption until it is released or ends, or the scheduler restarts.
    Protect {
        /// The pod's UID.
        uid: Uid,
        /// The message of the pod's condition, which names the operator.
        message: String,
    },
    /// Ends the protection of a pod, and activates the pods that can preempt it.
    Unprotect(Uid),
    /// Resumes a background task that is ready. See [`Scheduler::ready_tasks`](super::Scheduler::ready_tasks).
    ResumeTask(BackgroundTask),
    /// Moves pods to activeQ immediately, from any queue.
    Activate(Vec<Arc<Pod>>),
    /// Sets the weight of a Score plugin in every profile that has it.
    SetWeight {
        /// The name of a Score plugin.
        plugin: String,
        /// The new weight. With 0, the plugin adds nothing to any total.
        weight: i64,
    },
    /// Restarts the scheduler with another configuration.
    Configure {
        /// A `KubeSchedulerConfiguration`, as JSON.
        configuration: String,
    },
    /// Starts an [observed period](crate::observed_periods): the driver withholds writes from now on.
    Observe,
    /// Ends an observed period, and discards everything that no watch event has confirmed. A scheduler that has run a
    /// cycle restarts: it forgets its assumptions and backoffs, and queues all pending pods in the order of their creation.
    Operate,
    /// Allows a waiting pod on behalf of a Permit plugin.
    AllowWaitingPod {
        /// The pod's UID.
        uid: Uid,
        /// The Permit plugin's name.
        plugin: String,
    },
    /// Rejects a waiting pod on behalf of a Permit plugin.
    RejectWaitingPod {
        /// The pod's UID.
        uid: Uid,
        /// The Permit plugin's name.
        plugin: String,
        /// The reason for the rejection.
        message: String,
    },
}

impl Command {
    /// Returns whether the command starts or continues a scheduling cycle.
    pub const fn is_step(&self) -> bool {
        matches!(self, Self::ScheduleOne | Self::NextPhase | Self::Pop(_) | Self::Reevaluate(_))
    }
}
