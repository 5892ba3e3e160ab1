//! The lines for a live session's writes to its cluster.

use tokio::sync::broadcast::error::RecvError;

use schedscope_cluster::mutation_log::WriteReports;

use crate::widgets::text::clean;

/// The writes that have not been printed yet. Other kinds of sessions have none.
pub(super) struct WriteLines(pub Option<WriteReports>);

impl WriteLines {
    /// Waits for the next line. Returns `None` once there can be no more. Cancel safe.
    pub async fn next(&mut self) -> Option<String> {
        match self.0.as_mut()?.recv().await {
            // A newline in the server's message must not start a new line.
            Ok(report) => Some(clean(&report.to_string()).to_string()),
            Err(RecvError::Lagged(n)) => {
                Some(format!("Writes omitted while the output was blocked: {n}. See the audit file."))
            }
            Err(RecvError::Closed) => None,
        }
    }
}
