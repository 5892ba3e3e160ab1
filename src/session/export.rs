//! Lets a console export its session on the session's thread, where jobs report their progress and can be canceled.

use std::error::Error;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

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
    /// The plugins with which it can be replayed.
    pub registry: &'a Registry,
    /// Receives the progress.
    pub job: &'a JobHandle,
}

type WriteFile = dyn Fn(ExportSource<'_>) -> Result<(), Box<dyn Error>> + Send + Sync;

/// Writes a session to a file, in a format that only the console knows. Only clones are equal.
#[derive(Clone)]
pub struct Exporter {
    path: PathBuf,
    write: Arc<WriteFile>,
}

impl Exporter {
    /// Creates an exporter whose function writes the file at `path`.
    pub fn new(
        path: PathBuf,
        write: impl Fn(ExportSource<'_>) -> Result<(), Box<dyn Error>> + Send + Sync + 'static,
    ) -> Self {
        Self { path, write: Arc::new(write) }
    }

    /// Writes the file, and returns its path.
    pub(crate) fn run(&self, source: ExportSource<'_>) -> Result<PathBuf, Box<dyn Error>> {
        (self.write)(source).map(|()| self.path.clone())
    }
}

impl fmt::Debug for Exporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Exporter").field("path", &self.path).finish_non_exhaustive()
    }
}

impl PartialEq for Exporter {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.write, &other.write)
    }
}

impl Eq for Exporter {}
