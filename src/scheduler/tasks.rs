//! The background tasks that run concurrently with scheduling cycles, and when they advance.
//!
//! Upstream runs binding cycles, preemptions and the queue's two flushes in their own goroutines. Here they
//! advance either as soon as they can or only on a driver's command, which makes it possible to test every
//! interleaving.

use schedscope_api::{Time, Uid};

/// When background tasks advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum TaskMode {
    /// Each task advances as soon as it can.
    #[default]
    AtOnce,
    /// The driver resumes each task with [`Command::ResumeTask`](super::input::Command::ResumeTask). Background tasks
    /// then measure their waits on a separate clock. [`Input::Timeout`](super::input::Input::Timeout)
    /// advances only that clock, and other inputs advance only the queue's clock.
    OnCommand,
}

/// A background task.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackgroundTask {
    /// The preemption for this preemptor. Resuming it evicts the next victim.
    Preemption(Uid),
    /// The binding cycle of this pod.
    Binding(Uid),
    /// The flush that moves pods with an expired backoff out of backoffQ.
    BackoffFlush,
    /// The flush that requeues pods that have been unschedulable for too long.
    LeftoverFlush,
}

/// A background task that is ready to resume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadyTask {
    /// The task.
    pub task: BackgroundTask,
    /// The time at which the task became ready.
    pub since: Time,
    /// Whether the task was blocked before it became ready.
    pub has_waited: bool,
    /// The PreBind plugin that the task last waited for, if any.
    pub waited_in: Option<&'static str>,
}
