//! Buffers the program's log lines between `tracing` and the log pane.
//!
//! The producer never blocks and the buffer is bounded: overflowing lines are dropped, and their count is
//! shown.

#![expect(clippy::disallowed_methods, reason = "log lines have the time of the wall clock")]

use std::collections::VecDeque;
use std::fmt;
use std::fmt::Write;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use schedscope_api::Time;

/// The field that marks an event as part of the session's history. The pane takes those from the view, so that they
/// go away when the user steps back.
const IN_HISTORY: &str = "in_history";
/// Maximum number of lines in each of the producer and consumer buffers.
const CAPACITY: usize = 2_000;

/// The severity of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Most verbose output.
    Trace,
    /// Diagnostics for troubleshooting.
    Debug,
    /// Normal operation.
    Info,
    /// An unexpected condition.
    Warn,
    /// A failure.
    Error,
}

/// A log line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The wall-clock time.
    pub at: SystemTime,
    /// The session time at which the console received it.
    pub seen: Time,
    /// The severity.
    pub level: LogLevel,
    /// The module that emitted the line.
    pub target: String,
    /// Message and fields.
    pub text: String,
}

/// The log lines held by the console, oldest first.
#[derive(Clone, Debug, Default)]
pub struct LogLines {
    /// The lines.
    pub lines: VecDeque<LogLine>,
    /// The number of lines dropped to stay within capacity.
    pub n_dropped: u64,
    /// The current session time, assigned to new lines.
    pub now: Time,
}

#[derive(Debug, Default)]
struct Shared {
    lines: VecDeque<LogLine>,
    n_dropped: u64,
}

/// A ring buffer that passes log lines to the console. Clones share the buffer.
#[derive(Clone, Debug, Default)]
pub struct LogRing {
    shared: Arc<Mutex<Shared>>,
    arrived: Arc<tokio::sync::Notify>,
}

impl LogRing {
    /// Adds a line.
    pub fn push(&self, line: LogLine) {
        {
            let mut shared = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
            if shared.lines.len() == CAPACITY {
                shared.lines.pop_front();
                shared.n_dropped += 1;
            }
            shared.lines.push_back(line);
        }
        self.arrived.notify_one();
    }

    /// Waits for a line.
    pub async fn arrived(&self) {
        self.arrived.notified().await;
    }

    /// Moves the buffered lines to `lines`. Returns whether there were any.
    pub fn drain_into(&self, lines: &mut LogLines) -> bool {
        let mut shared = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        lines.n_dropped += std::mem::take(&mut shared.n_dropped);
        let new = std::mem::take(&mut shared.lines);
        drop(shared);
        let is_any = !new.is_empty();
        let seen = lines.now;
        lines.lines.extend(new.into_iter().map(|line| LogLine { seen, ..line }));
        while lines.lines.len() > CAPACITY {
            lines.lines.pop_front();
            lines.n_dropped += 1;
        }
        is_any
    }
}

/// Pushes every event into the ring, formatted as the message followed by the other fields. Each line of the text
/// becomes a log line.
impl<S: Subscriber> Layer<S> for LogRing {
    fn on_event(&self, event: &Event<'_>, _context: Context<'_, S>) {
        let metadata = event.metadata();
        if metadata.fields().field(IN_HISTORY).is_some() {
            return;
        }

        let mut line = LineText::default();
        event.record(&mut line);
        let level = match *metadata.level() {
            Level::TRACE => LogLevel::Trace,
            Level::DEBUG => LogLevel::Debug,
            Level::INFO => LogLevel::Info,
            Level::WARN => LogLevel::Warn,
            Level::ERROR => LogLevel::Error,
        };
        let target = metadata.target().to_owned();
        let text = line.message + &line.fields;
        for text in text.trim_end_matches('\n').split('\n').map(str::to_owned) {
            self.push(LogLine {
                at: SystemTime::now(),
                seen: Time::ZERO,
                level,
                target: target.clone(),
                text,
            });
        }
    }
}

#[derive(Default)]
struct LineText {
    message: String,
    fields: String,
}

impl Visit for LineText {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing to a String fails only if the value's `Debug` impl does; the value is then omitted.
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "message" => self.message.push_str(value),
            name => drop(write!(self.fields, " {name}={value}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    fn line(text: &str) -> LogLine {
        LogLine {
            at: SystemTime::UNIX_EPOCH,
            seen: Time::ZERO,
            level: LogLevel::Info,
            target: "t".to_owned(),
            text: text.to_owned(),
        }
    }

    #[test]
    fn overflowing_lines_are_dropped_and_counted() {
        let ring = LogRing::default();
        for n in 0..CAPACITY + 3 {
            ring.push(line(&n.to_string()));
        }
        let mut lines = LogLines::default();
        assert!(ring.drain_into(&mut lines));
        assert!(!ring.drain_into(&mut lines));
        assert_eq!((lines.lines.len(), lines.n_dropped), (CAPACITY, 3));
        assert_eq!(lines.lines.front().map(|line| line.text.as_str()), Some("3"));
        ring.push(line("last"));
        ring.drain_into(&mut lines);
        assert_eq!((lines.lines.len(), lines.n_dropped), (CAPACITY, 4));
    }

    #[test]
    fn events_include_their_fields() {
        let ring = LogRing::default();
        let subscriber = tracing_subscriber::registry().with(ring.clone());
        tracing::subscriber::with_default(subscriber, || {
            tracing::warn!(target: "driver", pod = "shop/web", n = 3, "left out");
        });
        let mut lines = LogLines::default();
        ring.drain_into(&mut lines);
        let line = &lines.lines[0];
        assert_eq!((line.level, line.target.as_str()), (LogLevel::Warn, "driver"));
        assert_eq!(line.text, "left out pod=shop/web n=3");
        assert_eq!(line.seen, lines.now);
    }

    #[test]
    fn event_of_the_history_is_left_to_the_view() {
        let ring = LogRing::default();
        let subscriber = tracing_subscriber::registry().with(ring.clone());
        tracing::subscriber::with_default(subscriber, || {
            tracing::info!(target: "sandbox", in_history = tracing::field::Empty, "it runs");
        });
        assert!(!ring.drain_into(&mut LogLines::default()));
    }
}
