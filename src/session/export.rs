//! Lets a console export its session on the session's thread, where jobs report their progress and can be canceled.

use std::error::Error;
use std::fmt;
use std::io::Write;
use std::sync::Arc;

use schedscope_debugger::changes::ChangeView;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::framework::runtime::Registry;

/// What an [`Exporter`] reads.
#[derive(Clone, Copy, Debug)]
pub struct ExportSource<'a> {
    /// The session as a recording, masked and redacted like a saved one.
    pub recorded: &'a RecordedSession,
    /// The branch of that recording that the console shows.
    pub branch: usize,
    /// The changes of that branch with their diffs and commands, which a recording lacks. None if it is redacted.
    pub changes: &'a [ChangeView],
    /// The plugins with which it can be replayed.
    pub registry: &'a Registry,
    /// Receives the progress.
    pub job: &'a JobHandle,
}

type WriteFile = dyn Fn(ExportSource<'_>, &mut dyn Write) -> Result<(), Box<dyn Error>> + Send + Sync;

/// Writes a session in a format that only the console knows. Only clones are equal.
#[derive(Clone)]
pub struct Exporter {
    write: Arc<WriteFile>,
}

impl Exporter {
    /// Creates an exporter from the function that writes the contents of the file.
    pub fn new(
        write: impl Fn(ExportSource<'_>, &mut dyn Write) -> Result<(), Box<dyn Error>> + Send + Sync + 'static,
    ) -> Self {
        Self { write: Arc::new(write) }
    }

    pub(crate) fn run(&self, source: ExportSource<'_>, out: &mut dyn Write) -> Result<(), Box<dyn Error>> {
        (self.write)(source, out)
    }
}

impl fmt::Debug for Exporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Exporter").finish_non_exhaustive()
    }
}

impl PartialEq for Exporter {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.write, &other.write)
    }
}

impl Eq for Exporter {}
