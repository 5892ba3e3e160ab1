//! The [`Backend`] trait and the loop that runs a backend on a session thread.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::watch;

use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::{Notice, NoticeLevel};

/// Minimum ratio of the time between two periodic views to the time that the last view took to build.
const MIN_RUN_TO_VIEW_RATIO: u32 = 4;
/// Build time of a view above which a [preview](Backend::preview) is published first.
const SLOW_VIEW_THRESHOLD: Duration = Duration::from_millis(10);

/// When a new view is required. The more urgent value compares less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refresh {
    /// Immediately.
    Now,
    /// This long after the previous view, or later if views are expensive to build.
    After(Duration),
    /// Nothing has changed.
    Never,
}

/// The state of a session thread. The methods are synchronous, so a backend can also be driven without a thread.
pub trait Backend {
    /// The commands, each of which is counted and followed by a view.
    type Command;
    /// Inputs other than commands.
    type Event;
    /// The published snapshot.
    type View;

    /// Maximum number of commands and events between two calls of [`poll`](Self::poll).
    const BATCH_SIZE: usize = 4_096;

    /// Executes a command.
    ///
    /// # Errors
    /// Returns an error if the command fails or this backend does not support it.
    fn execute(&mut self, command: Self::Command) -> Result<Reply, CommandError>;

    /// Executes a command and reports its result as a notice.
    fn command(&mut self, command: impl Into<Self::Command>) {
        let result = self.execute(command.into());
        self.notices().report(result);
    }

    /// Returns the destination of notices.
    fn notices(&mut self) -> &mut Notices;

    /// Waits for an event from the backend's own sources, which have a lower priority than commands. `None`
    /// ends the session. Must be cancel safe.
    fn next_event(&mut self) -> impl Future<Output = Option<Self::Event>> {
        std::future::pending()
    }

    /// Handles an event.
    fn handle_event(&mut self, event: Self::Event) -> Refresh;

    /// Runs for one time slice. `elapsed` is the wall-clock time since the previous call. The backend may end
    /// the slice early if `has_message` returns `true`.
    fn poll(&mut self, elapsed: Duration, has_message: impl FnMut() -> bool) -> Refresh;

    /// Returns the wall-clock time until [`poll`](Self::poll) is due, or `None` if the backend is idle.
    fn next_poll(&self) -> Option<Duration>;

    /// Updates the number of view receivers. Returns whether views are to be built.
    fn update_viewers(&mut self, _n_receivers: usize) -> bool {
        true
    }

    /// Builds a view that reflects `n_processed` commands.
    fn view(&mut self, n_processed: u64) -> Self::View;

    /// Returns a cheap update of the `last` view that should not wait for the next full one.
    fn preview(&self, _last: &Self::View) -> Option<Self::View> {
        None
    }
}

/// The latest notice of a backend. Replies and errors become text only here.
#[derive(Debug, Default)]
pub struct Notices(Option<Notice>);

impl Notices {
    pub(crate) fn report(&mut self, result: Result<Reply, CommandError>) {
        match result {
            Ok(reply) => self.reply(&reply),
            Err(error) => self.push(error.level(), error.to_string()),
        }
    }

    pub(crate) fn reply(&mut self, reply: &Reply) {
        if let Some(level) = reply.level() {
            self.push(level, reply.to_string());
        }
    }

    pub(crate) fn push(&mut self, level: NoticeLevel, text: String) {
        let number = self.0.as_ref().map_or(0, |notice| notice.number) + 1;
        self.0 = Some(Notice { number, level, text });
    }

    pub(crate) const fn latest(&self) -> Option<&Notice> {
        self.0.as_ref()
    }
}

/// A message to a session thread. Messages are handled in the order in which they were sent.
pub(crate) enum Message<B: Backend> {
    Command(B::Command),
    Event(B::Event),
    Quit,
}

pub(crate) type Sender<B> = UnboundedSender<Message<B>>;

/// The loop of a session thread: delivers messages to a backend, polls it and publishes its views.
pub(crate) struct SessionLoop<B: Backend> {
    inbox: UnboundedReceiver<Message<B>>,
    pub views: watch::Sender<Arc<B::View>>,
    /// Used only for waiting. The backend runs outside of it and may block.
    timer: Runtime,
}

impl<B: Backend> SessionLoop<B> {
    /// Creates a loop and publishes the first view of `backend`.
    pub fn new(backend: &mut B) -> std::io::Result<(Self, Sender<B>)> {
        let (sender, inbox) = unbounded_channel();
        let timer = Builder::new_current_thread().enable_time().build()?;
        Ok((Self { inbox, views: watch::Sender::new(Arc::new(backend.view(0))), timer }, sender))
    }

    /// Runs until the session ends.
    pub fn run(&mut self, backend: &mut B) {
        let mut n_processed = 0;
        let mut last_poll = Instant::now();
        let mut throttle =
            ViewThrottle { refresh: Refresh::Never, last_view: last_poll, cost: Duration::ZERO };

        loop {
            let timeout = backend.next_poll().into_iter().chain(throttle.remaining()).min();
            let first = self.receive(backend, timeout);
            let queued = std::iter::from_fn(|| self.inbox.try_recv().ok());
            for message in first.into_iter().chain(queued).take(B::BATCH_SIZE) {
                let refresh = match message {
                    Message::Command(command) => {
                        n_processed += 1;
                        backend.command(command);
                        Refresh::Now
                    }
                    Message::Event(event) => backend.handle_event(event),
                    Message::Quit => return,
                };
                throttle.request(refresh);
            }

            // If a full view is slow to build, a preview is published first.
            if throttle.cost > SLOW_VIEW_THRESHOLD {
                let last = Arc::clone(&self.views.borrow());
                if let Some(preview) = backend.preview(&last) {
                    self.views.send_replace(Arc::new(preview));
                }
            }

            let previous_poll = std::mem::replace(&mut last_poll, Instant::now());
            let mut is_interrupted = false;
            throttle.request(backend.poll(last_poll - previous_poll, || {
                is_interrupted = !self.inbox.is_empty();
                is_interrupted
            }));

            if !backend.update_viewers(self.views.receiver_count()) {
                throttle.refresh = Refresh::Never;
            }
            if throttle.is_due(is_interrupted) {
                let start = Instant::now();
                self.views.send_replace(Arc::new(backend.view(n_processed)));
                let last_view = Instant::now();
                throttle = ViewThrottle { refresh: Refresh::Never, last_view, cost: last_view - start };
            }
        }
    }

    /// Like `run`, but returns the message of a panic.
    pub(crate) fn run_catching_panic(
        &mut self,
        backend: &mut B,
        close: impl FnOnce(&mut B),
    ) -> Option<String> {
        let result = catch_unwind(AssertUnwindSafe(|| {
            self.run(backend);
            close(backend);
        }));
        let panic = result.err()?;
        let message = panic.downcast_ref::<&str>().copied();
        let message = message.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
        Some(message.unwrap_or("a panic without a message").to_owned())
    }

    /// Rejects further messages, so that senders see that the session has ended.
    pub fn close(&mut self) {
        self.inbox.close();
    }

    /// Discards messages until the session ends.
    pub(crate) fn wait_for_quit(&mut self) {
        while !matches!(self.inbox.blocking_recv(), None | Some(Message::Quit)) {}
    }

    /// Waits for a message. Returns `None` after `timeout`.
    fn receive(&mut self, backend: &mut B, timeout: Option<Duration>) -> Option<Message<B>> {
        let timeout = async {
            match timeout {
                // Tokio would round a zero sleep up to the next millisecond.
                Some(Duration::ZERO) => {}
                Some(timeout) => tokio::time::sleep(timeout).await,
                None => std::future::pending().await,
            }
        };

        self.timer.block_on(async {
            tokio::select! {
                biased;
                message = self.inbox.recv() => Some(message.unwrap_or(Message::Quit)),
                event = backend.next_event() => Some(event.map_or(Message::Quit, Message::Event)),
                () = timeout => None,
            }
        })
    }
}

/// Limits the share of a session's time that is spent building views.
struct ViewThrottle {
    /// The most urgent request since the last view.
    refresh: Refresh,
    last_view: Instant,
    /// The time that the last view took to build.
    cost: Duration,
}

impl ViewThrottle {
    fn request(&mut self, refresh: Refresh) {
        self.refresh = self.refresh.min(refresh);
    }

    fn remaining(&self) -> Option<Duration> {
        let interval = match self.refresh {
            Refresh::Now => Duration::ZERO,
            Refresh::After(interval) => interval.max(self.cost * MIN_RUN_TO_VIEW_RATIO),
            Refresh::Never => return None,
        };
        Some(interval.saturating_sub(self.last_view.elapsed()))
    }

    /// A waiting message defers the view, because it will cause another. The delay is bounded so that a
    /// stream of messages cannot starve views.
    fn is_due(&self, has_message: bool) -> bool {
        let is_deferred = has_message && self.last_view.elapsed() < self.cost * MIN_RUN_TO_VIEW_RATIO * 2;
        self.remaining() == Some(Duration::ZERO) && !is_deferred
    }
}
