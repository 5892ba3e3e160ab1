//! Work that the shell hands out, since it takes too long for a frame: see [`prepared`](crate::tui::prepared).

use std::sync::Arc;

use crate::driver::session::{RunState, SessionView};
use crate::tui::changes::Changes;
use crate::tui::prepared::{Job, Jobs, Urgency};

use super::Shell;

impl Shell {
    /// From now on somebody calls [`Shell::take_jobs`] after each frame, has them done, and draws again.
    pub fn hand_out_jobs(&mut self) {
        self.world.jobs = Some(Jobs::default());
    }

    /// The jobs that have come up since the last call.
    pub fn take_jobs(&mut self) -> Vec<Job> {
        self.world.jobs.as_ref().map(Jobs::take).unwrap_or_default()
    }

    /// Tells whether a job is late or a command is without its answer. That is shown in large clusters alone: in small
    /// ones it would be a flicker.
    pub fn set_behind(&mut self, is_behind: bool) {
        self.world.is_behind = is_behind && self.world.jobs().is_some() && self.world.view.failure.is_none();
    }

    /// Tells, before a key or a frame, whether a command is without its answer: a key that turns running on and off goes by
    /// what was asked for then, not by the view.
    pub fn set_unanswered(&mut self, is_unanswered: bool) {
        self.world.is_unanswered = is_unanswered;
        self.world.asked_state.take_if(|_| !is_unanswered);
    }

    /// Sees to it that what has changed since `old` is lit.
    pub(super) fn find_changes(&mut self, old: &Arc<SessionView>) {
        let (old, new, now) = (Arc::clone(old), Arc::clone(&self.world.view), self.world.now);
        let jobs = self.world.jobs().filter(|_| new.run_state != RunState::Running);
        let find = move || Changes::between(&old, &new, now);
        (self.world.changes, self.world.coming_changes) = match jobs {
            Some(jobs) => (Changes::default(), Some(jobs.make(Urgency::Awaited, find))),
            None => (find(), None),
        };
    }

    /// Takes that in, once it is found.
    pub(super) fn take_changes(&mut self) {
        if let Some(Ok(Some(changes))) = self.world.coming_changes.as_mut().map(|coming| coming.try_recv()) {
            self.world.changes = changes;
        }
    }
}
