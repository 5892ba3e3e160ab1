//! Starts and ends the journal of a console, and names the work that an earlier one has left.

use std::io::{self, IsTerminal as _, Write as _};
use std::sync::Arc;

use tokio::sync::watch;

use schedscope_api::time::human_duration;
use schedscope_session::journal::{Journal, JournalDirectory};
use schedscope_session::{RecordCommand, SessionHandle, SessionView};

use crate::exit::{ExitReason, TuiError};

/// The name under which commands that take a recording find the newest journal.
pub const UNSAVED: &str = "unsaved";

/// Where a console keeps unsaved work.
#[derive(Clone, Debug)]
pub struct RecoveryOptions {
    /// The directory of all journals.
    pub directory: JournalDirectory,
    /// Whether this console writes one.
    pub is_journaling: bool,
}

impl RecoveryOptions {
    /// Removes the expired journals. If one remains that was not opened, prints how to open it, and returns that line.
    pub(crate) fn offer(&self) -> Option<String> {
        self.directory.prune();
        let journal = self.directory.newest().filter(|journal| !journal.is_opened)?;

        // The command comes first, because a narrow screen cuts the line.
        let age = human_duration(std::time::Duration::from_secs(journal.age.as_secs()));
        let line = format!(
            "schedscope replay {UNSAVED} opens the changes and notes of a session that ended {age} ago"
        );
        print(&format!("Unsaved work: {line}"));
        Some(line)
    }

    /// Starts the journal, unless it is turned off or a script runs, which can be run again.
    pub(crate) fn start(&self, session: &SessionHandle) -> Option<RunningJournal> {
        if !self.is_journaling || !io::stdin().is_terminal() {
            return None;
        }

        let journal = Journal::new(self.directory.clone());
        session.send(RecordCommand::StartJournal(journal.clone()));
        Some(RunningJournal { journal, views: session.subscribe() })
    }
}

/// The journal of a running console. If it is dropped, as in a panic, the file stays.
pub(crate) struct RunningJournal {
    journal: Journal,
    views: watch::Receiver<Arc<SessionView>>,
}

impl RunningJournal {
    /// Removes the file if the user has quit, and otherwise keeps it.
    pub(crate) fn end(self, result: &Result<ExitReason, TuiError>) {
        // A session that has failed cannot be saved, so quitting is no choice against saving.
        let has_failed = self.views.borrow().failure.is_some();
        if matches!(result, Ok(ExitReason::Quit)) && !has_failed {
            return self.journal.discard();
        }

        if self.journal.keep().is_some() {
            print(&format!(
                "The session was not saved. To open its changes and notes, run: schedscope replay {UNSAVED}"
            ));
        }
    }
}

fn print(line: &str) {
    // The terminal may be gone.
    let _ = writeln!(io::stderr(), "{line}");
}
