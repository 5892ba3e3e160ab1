//! Keeps a session's unsaved changes and notes in a recording, so that they survive a closed terminal or a crash.
//!
//! The file exists only while there is unsaved work. A thread writes it, so a slow disk never delays the session.

mod directory;
mod thread;

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use schedscope_debugger::Debugger;
use schedscope_debugger::journal::JournalFeed;

pub use self::directory::{JournalDirectory, LeftJournal};
use self::thread::{JournalError, JournalThread};
use crate::causes::lock;
use crate::recording_format::RecordingFormat;

/// Interval at which an idle session checks whether its journal has failed, until everything is written.
const FAILURE_INTERVAL: Duration = Duration::from_millis(500);

/// The journal of one console, which it shares with its session. Only clones are equal.
#[derive(Clone, Debug)]
pub struct Journal {
    directory: JournalDirectory,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
enum State {
    /// There is no unsaved work.
    Idle,
    Writing(JournalThread),
    /// The console has exited. Its session may still be finishing a command.
    Closed,
}

impl Journal {
    /// Creates a journal, which has no file until the first change or note.
    pub fn new(directory: JournalDirectory) -> Self {
        Self { directory, state: Arc::new(Mutex::new(State::Idle)) }
    }

    /// Completes the file for recovery, and returns its path if there is one.
    pub fn keep(&self) -> Option<PathBuf> {
        self.replace_state(State::Closed)?.finish()
    }

    /// Removes the file, because the user has chosen to quit without saving.
    pub fn discard(&self) {
        self.remove_file(State::Closed);
    }

    fn remove_file(&self, next: State) {
        if let Some(thread) = self.replace_state(next) {
            thread.discard();
        }
    }

    fn replace_state(&self, next: State) -> Option<JournalThread> {
        let mut state = lock(&self.state);
        if matches!(*state, State::Closed) {
            return None;
        }

        let State::Writing(thread) = std::mem::replace(&mut *state, next) else { return None };
        Some(thread)
    }
}

impl PartialEq for Journal {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.state, &other.state)
    }
}

impl Eq for Journal {}

/// The session's side of a [`Journal`].
#[derive(Debug)]
pub(crate) struct Journaling {
    journal: Journal,
    feed: JournalFeed,
    /// After a failure, nothing is written until the next save.
    has_failed: bool,
}

impl Journaling {
    pub fn new(journal: Journal) -> Self {
        Self { journal, feed: JournalFeed::default(), has_failed: false }
    }

    /// Removes the file, because its work is saved.
    pub fn reset(&mut self) {
        self.journal.remove_file(State::Idle);
        *self = Self::new(self.journal.clone());
    }

    /// Writes what is new in a session that has unsaved work.
    ///
    /// # Errors
    /// Returns why the journal has failed, once.
    pub fn update(
        &mut self,
        debugger: &Debugger,
        format: impl FnOnce() -> Option<RecordingFormat>,
        is_paused: bool,
    ) -> Result<(), JournalError> {
        if self.has_failed {
            return Ok(());
        }

        let result = self.send(debugger, format, is_paused);
        self.has_failed = result.is_err();
        result
    }

    fn send(
        &mut self,
        debugger: &Debugger,
        format: impl FnOnce() -> Option<RecordingFormat>,
        is_paused: bool,
    ) -> Result<(), JournalError> {
        // Following a run would execute each of its cycles twice.
        let steps = self.feed.next_steps(debugger, is_paused);

        let mut state = lock(&self.journal.state);
        if matches!(*state, State::Idle) && !steps.is_empty() {
            let format = format().ok_or(JournalError::NotRecordable)?;
            *state = State::Writing(JournalThread::start(self.journal.directory.new_path(), format)?);
        }

        match &*state {
            State::Writing(thread) => thread.send(steps),
            State::Idle | State::Closed => Ok(()),
        }
    }

    /// Returns the time until [`Self::update`] is due without any new work.
    pub fn next_poll(&self) -> Option<Duration> {
        let is_open = matches!(&*lock(&self.journal.state), State::Writing(thread) if !thread.is_settled());
        (is_open && !self.has_failed).then_some(FAILURE_INTERVAL)
    }
}
