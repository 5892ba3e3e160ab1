//! The threads that do the shell's jobs.

use std::time::{Duration, Instant};

use tokio::task::{Id, JoinSet};

use crate::tui::prepared::Job;

/// A job that takes longer leaves a pane noticeably behind.
const LATE: Duration = Duration::from_millis(200);

/// Jobs under way, side by side: a slow page holds no list up.
#[derive(Debug, Default)]
pub(in crate::tui) struct Workers {
    running: JoinSet<bool>,
    /// When each will be late, the oldest first.
    due: Vec<(Id, Instant)>,
}

impl Workers {
    /// Begins jobs. A Tokio runtime must be there.
    pub(in crate::tui) fn start(&mut self, jobs: Vec<Job>) {
        for job in jobs {
            self.due.push((self.running.spawn_blocking(job).id(), Instant::now() + LATE));
        }
    }

    /// Whether a job is late.
    pub(in crate::tui) fn are_late(&self) -> bool {
        self.due.first().is_some_and(|(_, due)| *due <= Instant::now())
    }

    /// Waits until there is something new to draw: what a job has made, or that one is late, or is so no more.
    pub(in crate::tui) async fn changed(&mut self) {
        loop {
            let were_late = self.are_late();
            let due = self.due.first().map(|(_, due)| *due).filter(|_| !were_late);
            let (id, is_new) = tokio::select! {
                Some(done) = self.running.join_next_with_id() => done.unwrap_or_else(|panic| (panic.id(), true)),
                () = super::until(due) => return,
            };
            self.due.retain(|(other, _)| *other != id);
            if is_new || were_late {
                return;
            }
        }
    }
}
