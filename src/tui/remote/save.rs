//! Fetches the recent history over the console socket, for `schedscope recording save`.

use std::io::{self, Cursor, Read, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::FrameKind;

const MAX_FRAME_BYTES: u64 = 1 << 20;

/// The first line of a client that requests a recording instead of a console.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct SaveRequest {
    /// How far back the recording starts.
    pub save_since: Duration,
}

/// A compressed recording that an instance is sending. Reading fails if the instance reports an error.
#[derive(Debug)]
pub struct RemoteRecording {
    stream: UnixStream,
    chunk: Cursor<Vec<u8>>,
    has_ended: bool,
}

impl RemoteRecording {
    /// Requests the history of the last `since`.
    ///
    /// # Errors
    /// Returns an error if the connection fails.
    pub fn request(socket: &Path, since: Duration) -> io::Result<Self> {
        let mut stream = UnixStream::connect(socket)?;
        let mut line = serde_json::to_vec(&SaveRequest { save_since: since })?;
        line.push(b'\n');
        stream.write_all(&line)?;
        Ok(Self { stream, chunk: Cursor::default(), has_ended: false })
    }

    fn read_frame(&mut self) -> io::Result<()> {
        let mut head = [0; 5];
        self.stream
            .read_exact(&mut head)
            .map_err(|_| io::Error::other("lost the connection to the instance"))?;
        let [kind, length @ ..] = head;
        let length = u64::from(u32::from_be_bytes(length));

        let mut bytes = Vec::new();
        let is_complete =
            (&self.stream).take(length.min(MAX_FRAME_BYTES)).read_to_end(&mut bytes)? as u64 == length;

        let kind = if is_complete { FrameKind::from_byte(kind) } else { None };
        match kind {
            Some(FrameKind::Recording) => self.chunk = Cursor::new(bytes),
            Some(FrameKind::End) if bytes.is_empty() => self.has_ended = true,
            Some(FrameKind::End) => return Err(io::Error::other(String::from_utf8_lossy(&bytes))),
            _ => return Err(io::Error::other("the instance sent an invalid frame")),
        }
        Ok(())
    }
}

impl Read for RemoteRecording {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let n = self.chunk.read(buffer)?;
            if n > 0 || buffer.is_empty() || self.has_ended {
                return Ok(n);
            }
            self.read_frame()?;
        }
    }
}
