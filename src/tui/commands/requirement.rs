//! The conditions under which the palette lists a command.

use schedscope_session::SessionView;

/// The parts of a console that are not in the session's view.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ConsoleFeatures {
    pub(crate) has_lesson: bool,
    pub(crate) is_shared: bool,
}

/// What a command requires to have an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// A simulated cluster, which includes a replay and the history of a live cluster.
    Sandbox,
    Live,
    Controllers,
    Branches,
    WaitingPods,
    Lesson,
    SharedSession,
}

impl Requirement {
    pub(crate) fn is_met(self, view: &SessionView, features: ConsoleFeatures) -> bool {
        match self {
            Self::Sandbox => !shows_live_cluster(view),
            Self::Live => view.live.is_some(),
            Self::Controllers => view.controllers.is_some(),
            Self::Branches => view.branches.len() > 1 || !view.changes.is_empty(),
            Self::WaitingPods => !view.scheduler.waiting.is_empty(),
            Self::Lesson => features.has_lesson,
            Self::SharedSession => features.is_shared,
        }
    }
}

/// Returns whether the view shows a real cluster as it is now, which the console cannot change.
pub(crate) const fn shows_live_cluster(view: &SessionView) -> bool {
    view.live.is_some() && view.fork_view.is_none()
}
