//! A recording on its way to a client. Every route sends it through this type, which logs who received what.

use std::task::{Context, Poll, ready};

use schedscope_api::{Duration, GoDuration};

use super::{FlightError, FlightRecorder, RecordingStream};

/// The chunks of a compressed recording. Dropping it logs the result.
#[derive(Debug)]
pub struct Download {
    chunks: RecordingStream,
    user: String,
    address: String,
    since: String,
    bytes: u64,
    /// Set when the stream has ended.
    result: Option<String>,
}

impl Download {
    /// Starts sending the last `since` of the history to `user`, who connects from `address`.
    ///
    /// # Errors
    /// Returns an error if no history is kept or too many downloads are in progress.
    pub fn start(
        flight: Option<&FlightRecorder>,
        since: Duration,
        user: String,
        address: String,
    ) -> Result<Self, FlightError> {
        let chunks = flight.ok_or(FlightError::Disabled).and_then(|flight| flight.stream(since));
        let since = i64::try_from(since.as_nanos())
            .map_or_else(|_| "all".to_owned(), |it| GoDuration(it).to_string());
        let chunks = chunks.inspect_err(|error| {
            tracing::warn!(user, address, since, err = %error, "Refused a recording");
        })?;
        // The process may be killed before the download ends.
        tracing::info!(user, address, since, "Sending a recording");
        Ok(Self { chunks, user, address, since, bytes: 0, result: None })
    }

    /// Polls for the next chunk. If saving fails, the last item is the error.
    pub fn poll_chunk(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Vec<u8>, FlightError>>> {
        let chunk = ready!(self.chunks.poll_recv(context));
        match &chunk {
            Some(Ok(bytes)) => self.bytes += bytes.len() as u64,
            Some(Err(error)) => self.result = Some(format!("failed: {error}")),
            None => _ = self.result.get_or_insert_with(|| "complete".to_owned()),
        }
        Poll::Ready(chunk)
    }
}

impl Drop for Download {
    fn drop(&mut self) {
        let user = self.user.as_str();
        let address = self.address.as_str();
        let since = self.since.as_str();
        let result = self.result.as_deref().unwrap_or("disconnected");
        tracing::info!(user, address, since, bytes = self.bytes, result, "Sent a recording");
    }
}
