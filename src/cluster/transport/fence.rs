//! Keeps a connection from sending a write that it accepted before the process was suspended.
//!
//! A request passes the gate in the caller's task, and reaches the socket in the task of its connection. If the process
//! stops between the two, the request would be sent when it continues, however old the Lease is by then.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll};

use hyper::rt::{Read, ReadBufCursor, Write};

use super::dialer::Stream;
use crate::write_gate::AdmittedWrite;

/// The writes of a connection that have no response yet. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Fence(Arc<Mutex<Vec<Weak<AdmittedWrite>>>>);

impl Fence {
    /// Watches a write until the result is dropped.
    pub fn watch(&self, write: AdmittedWrite) -> Arc<AdmittedWrite> {
        let write = Arc::new(write);
        self.writes().push(Arc::downgrade(&write));
        write
    }

    /// Returns a stream that fails instead of sending anything while a watched write is overdue.
    pub fn around(&self, stream: Box<dyn Stream>) -> FencedStream {
        FencedStream { stream, fence: self.clone() }
    }

    fn check(&self) -> io::Result<()> {
        let mut writes = self.writes();
        writes.retain(|write| write.strong_count() > 0);

        // The bytes of one request cannot be separated from those of the others, so the whole connection fails.
        writes.iter().filter_map(Weak::upgrade).try_for_each(|write| write.check().map_err(io::Error::other))
    }

    fn writes(&self) -> MutexGuard<'_, Vec<Weak<AdmittedWrite>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) struct FencedStream {
    stream: Box<dyn Stream>,
    fence: Fence,
}

impl Read for FencedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl Write for FencedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.fence.check()?;
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
