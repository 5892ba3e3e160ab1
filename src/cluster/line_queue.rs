//! Writes lines on a dedicated thread, so that a slow or blocked output never blocks the thread that produces them.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use schedscope_api::summary::counted;

use crate::metrics::exposition::render;
use crate::metrics::family::{Family, Kind, Stability};

/// The size of the waiting lines at which further lines are dropped.
const QUEUED_BYTES_MAX: usize = 4 << 20;
/// The most that one line counts toward that limit, so that a cache dump does not displace the lines after it.
const LINE_BYTES_MAX: usize = QUEUED_BYTES_MAX / 4;

/// Why lines are dropped.
#[derive(Clone, Debug, thiserror::Error)]
pub enum DropCause {
    /// The queue is full.
    #[error("the writer is too far behind")]
    Behind,
    /// The output has returned an error.
    #[error("{0}")]
    Write(Arc<io::Error>),
}

/// The number of lines that a [`LineQueue`] has dropped since its start.
#[derive(Clone, Debug, Default)]
pub struct DroppedLines(Arc<AtomicU64>);

impl DroppedLines {
    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Renders the metric of dropped lines. Each count comes with the value of its label.
pub fn metrics(outputs: &[(&str, DroppedLines)]) -> String {
    let family = Family {
        name: "schedscope_dropped_lines_total",
        kind: Kind::Counter,
        stability: Stability::Alpha,
        labels: &["output"],
        help: "Number of lines that could not be written, by output.",
    };
    render(&family, outputs.iter().map(|(output, dropped)| ([output], dropped.get() as f64)))
}

/// The lines that were dropped since the output was last written completely.
#[derive(Debug)]
struct Gap {
    /// The reason for the latest of them.
    cause: DropCause,
    n_lines: usize,
}

#[derive(Debug, Default)]
struct State {
    lines: VecDeque<String>,
    /// The sum of the [`weight`] of `lines`.
    n_bytes: usize,
    /// Whether the thread has taken a line and not finished with it.
    is_writing: bool,
    is_closed: bool,
    gap: Option<Gap>,
}

fn weight(line: &str) -> usize {
    (size_of::<String>() + line.len()).min(LINE_BYTES_MAX)
}

/// The state that a queue shares with its thread. Nothing is written or logged while `state` is locked.
#[derive(Debug)]
struct Shared {
    name: String,
    state: Mutex<State>,
    changed: Condvar,
    dropped: DroppedLines,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a dropped line, and returns whether it is the first of a gap.
    fn count_dropped(&self, state: &mut State, cause: DropCause) -> bool {
        self.dropped.0.fetch_add(1, Ordering::Relaxed);
        let n_lines = state.gap.as_ref().map_or(0, |gap| gap.n_lines) + 1;
        state.gap = Some(Gap { cause, n_lines });
        n_lines == 1
    }

    /// Waits for a line. Returns `None` once the queue is closed and empty.
    fn next_line(&self) -> Option<String> {
        let mut state = self.lock();
        state.is_writing = false;
        if state.lines.is_empty() {
            self.changed.notify_all();
        }
        let waited = self.changed.wait_while(state, |state| state.lines.is_empty() && !state.is_closed);
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        let line = state.lines.pop_front()?;
        state.n_bytes -= weight(&line);
        state.is_writing = true;
        Some(line)
    }

    /// Logs the start of a gap after a failed write, or its end after a successful one.
    fn record(&self, result: io::Result<()>) {
        let name = &self.name;
        let mut state = self.lock();
        if let Err(error) = result {
            let cause = DropCause::Write(Arc::new(error));
            let is_first = self.count_dropped(&mut state, cause.clone());
            drop(state);
            if is_first {
                tracing::error!(target: "live", "{name} cannot be written: {cause}");
            }
        } else if state.lines.is_empty()
            && let Some(gap) = state.gap.take()
        {
            drop(state);
            tracing::warn!(target: "live", "{name} is writable again; dropped {}", counted(gap.n_lines, "line"));
        }
    }
}

/// A bounded queue of lines with the thread that writes them. Lines that do not fit or cannot be written are dropped and
/// counted, and their number is logged when the output has caught up.
#[derive(Debug)]
pub struct LineQueue(Arc<Shared>);

impl LineQueue {
    /// Starts a thread that passes each line to `write`. `name` identifies the output in the log.
    ///
    /// # Errors
    /// Returns an error if the thread cannot be spawned.
    pub fn start(
        name: String,
        mut write: impl FnMut(&str) -> io::Result<()> + Send + 'static,
    ) -> io::Result<Self> {
        let state = Mutex::default();
        let changed = Condvar::new();
        let shared = Arc::new(Shared { name, state, changed, dropped: DroppedLines::default() });
        let queue = Self(Arc::clone(&shared));
        std::thread::Builder::new().name("output".to_owned()).spawn(move || {
            while let Some(line) = shared.next_line() {
                shared.record(write(&line));
            }
        })?;
        Ok(queue)
    }

    /// Queues a line with its line feed, or drops it if the queue is full. Never waits for the output, and never logs,
    /// because the log itself calls it.
    pub fn push(&self, line: String) {
        let mut state = self.0.lock();
        if state.n_bytes >= QUEUED_BYTES_MAX {
            self.0.count_dropped(&mut state, DropCause::Behind);
            return;
        }
        state.n_bytes += weight(&line);
        state.lines.push_back(line);
        if !state.is_writing {
            self.0.changed.notify_all();
        }
    }

    /// Waits until the queue is empty. Returns `false` if it is not after `timeout`.
    pub fn flush(&self, timeout: Duration) -> bool {
        let is_pending = |state: &mut State| state.is_writing || !state.lines.is_empty();
        let waited = self.0.changed.wait_timeout_while(self.0.lock(), timeout, is_pending);
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }

    /// Returns why lines are being dropped, if they are.
    pub fn failure(&self) -> Option<DropCause> {
        self.0.lock().gap.as_ref().map(|gap| gap.cause.clone())
    }

    /// Returns the counter of dropped lines.
    pub fn dropped(&self) -> DroppedLines {
        self.0.dropped.clone()
    }
}

impl Drop for LineQueue {
    fn drop(&mut self) {
        self.0.lock().is_closed = true;
        self.0.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(240);

    /// Returns a queue whose output blocks until the sender is dropped, and the lines that it has written.
    fn blocked_queue() -> (LineQueue, mpsc::Sender<()>, mpsc::Receiver<String>) {
        let (block, blocked) = mpsc::channel::<()>();
        let (output, written) = mpsc::channel();
        let write = move |line: &str| {
            blocked.recv_timeout(DEADLINE).unwrap_err();
            output.send(line.to_owned()).map_err(io::Error::other)
        };
        (LineQueue::start("the output".to_owned(), write).unwrap(), block, written)
    }

    #[test]
    fn blocked_output_holds_a_bounded_amount_and_every_other_line_is_counted() {
        let (queue, block, written) = blocked_queue();
        for number in 0..10_000 {
            queue.push(format!("{number:01000}"));
        }
        assert!(matches!(queue.failure(), Some(DropCause::Behind)));
        assert!(!queue.flush(Duration::from_millis(1)));
        drop(block);
        assert!(queue.flush(DEADLINE));
        let written: Vec<String> = written.try_iter().collect();
        assert!((4_000..4_200).contains(&written.len()) && written.is_sorted(), "{}", written.len());
        assert!(queue.failure().is_none());
        let sample =
            format!("schedscope_dropped_lines_total{{output=\"test\"}} {}\n", 10_000 - written.len());
        let text = metrics(&[("test", queue.dropped())]);
        assert!(text.ends_with(&sample), "{text}");
    }

    #[test]
    fn line_that_is_larger_than_the_queue_does_not_displace_the_next() {
        let (queue, block, written) = blocked_queue();
        let lengths = [1, 2 * QUEUED_BYTES_MAX, 1];
        for length in lengths {
            queue.push("x".repeat(length));
        }
        drop(block);
        assert!(queue.flush(DEADLINE));
        assert_eq!(written.try_iter().map(|line| line.len()).collect::<Vec<_>>(), lengths);
    }

    #[test]
    fn failed_write_is_counted_and_is_the_failure_until_a_line_is_written() {
        let write = |line: &str| if line == "bad" { Err(io::Error::other("disk full")) } else { Ok(()) };
        let queue = LineQueue::start("the output".to_owned(), write).unwrap();
        queue.push("bad".to_owned());
        assert!(queue.flush(DEADLINE));
        assert_eq!(queue.failure().unwrap().to_string(), "disk full");
        queue.push("good".to_owned());
        assert!(queue.flush(DEADLINE));
        assert!(queue.failure().is_none());
        assert_eq!(queue.dropped().get(), 1);
    }
}
