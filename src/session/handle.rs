//! The UI's side of a session.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use schedscope_cluster::absence::Presence;
use schedscope_cluster::login::Login;
use schedscope_cluster::mutation_log::WriteReports;
use schedscope_sandbox::job::{JobHandle, JobProgress};

use crate::backend::{Backend, Message, Sender};
use crate::command::{LiveCommand, SessionCommand};
use crate::editor::Responder;
use crate::reads::Need;
use crate::view::SessionView;

/// Maximum time for which a session that is busy, or cannot reach its cluster, delays a suspension.
const SUSPENSION_TIMEOUT: Duration = Duration::from_secs(10);

/// A handle to a session. Dropping it ends the session.
pub struct SessionHandle {
    commands: Box<dyn Fn(SessionCommand) -> bool + Send>,
    n_sent: AtomicU64,
    views: watch::Receiver<Arc<SessionView>>,
    job: JobHandle,
    progress: watch::Receiver<Option<JobProgress>>,
    link: LiveLink,
}

/// What a console and a live session exchange apart from commands and views.
#[derive(Default)]
pub(crate) struct LiveLink {
    pub presence: Presence,
    pub writes: Option<WriteReports>,
    pub login: Login,
    pub needs: watch::Sender<BTreeSet<Need>>,
}

impl std::fmt::Debug for SessionHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SessionHandle").finish_non_exhaustive()
    }
}

impl SessionHandle {
    pub(crate) fn new<B: Backend<Command = SessionCommand, Event: Send> + 'static>(
        sender: Sender<B>,
        views: watch::Receiver<Arc<SessionView>>,
        job: JobHandle,
    ) -> Self {
        let (progress_sender, progress) = watch::channel(None);
        job.on_progress(move |progress| _ = progress_sender.send_replace(progress));
        let commands = Box::new(move |command| {
            let message =
                if command == SessionCommand::Quit { Message::Quit } else { Message::Command(command) };
            sender.send(message).is_ok()
        });
        Self { commands, n_sent: AtomicU64::new(0), views, job, progress, link: LiveLink::default() }
    }

    pub(crate) fn with_link(mut self, link: LiveLink) -> Self {
        self.link = link;
        self
    }

    /// Takes the reports of a live session's writes since its start. Until they are dropped, no write is a notice.
    pub const fn take_write_reports(&mut self) -> Option<WriteReports> {
        self.link.writes.take()
    }

    /// Returns a receiver of views, which has the last one even after this handle is dropped.
    pub fn subscribe(&self) -> watch::Receiver<Arc<SessionView>> {
        self.views.clone()
    }

    /// Returns the state of a live session's credential plugin.
    pub const fn login(&self) -> &Login {
        &self.link.login
    }

    /// Records input from the operator. Without any, a live session that keeps pods waiting eventually disarms or
    /// resumes scheduling.
    pub fn record_presence(&self) {
        self.link.presence.record();
    }

    /// Sets what a live session reads for the console. It is no command, so it is no sign of an operator either.
    pub fn set_needs(&self, needs: BTreeSet<Need>) {
        if *self.link.needs.borrow() != needs {
            self.link.needs.send_replace(needs);
        }
    }

    /// Sends a command. Returns `false` if the session has ended. A cancellation bypasses the queue, so it
    /// does not wait for the running job.
    pub fn send(&self, command: impl Into<SessionCommand>) -> bool {
        let command = command.into();
        if let SessionCommand::CancelJob(number) = command {
            self.job.cancel(number);
            return true;
        }
        self.n_sent.fetch_add(1, Ordering::Relaxed);
        (self.commands)(command)
    }

    /// Disarms a live session and waits until it has released its Lease, so that another scheduler takes over at once.
    /// Call it before the process is suspended.
    pub async fn prepare_suspension(&self) {
        if self.view().live.is_none() {
            return;
        }

        let (responder, mut response) = Responder::channel();
        self.send(LiveCommand::PrepareSuspension(responder));
        // After a timeout, the Lease expires by itself, and the write gate closes before that.
        let _ = tokio::time::timeout(SUSPENSION_TIMEOUT, response.recv()).await;
    }

    /// Returns the number of commands sent. A view whose [`SessionView::n_processed`] equals this number
    /// reflects all of them.
    pub fn n_sent(&self) -> u64 {
        self.n_sent.load(Ordering::Relaxed)
    }

    /// Returns a receiver for future views.
    pub fn watch(&self) -> watch::Receiver<Arc<SessionView>> {
        self.views.clone()
    }

    /// Returns the latest view.
    pub fn view(&self) -> Arc<SessionView> {
        Arc::clone(&self.views.borrow())
    }

    /// Returns the long-running job in progress, if any.
    pub fn job(&self) -> Option<JobProgress> {
        self.progress.borrow().clone()
    }

    /// Returns a receiver for the progress of long-running jobs.
    pub fn watch_job(&self) -> watch::Receiver<Option<JobProgress>> {
        self.progress.clone()
    }

    /// Waits for a new view or a job progress update. Returns `false` if the session has ended.
    pub async fn changed(&mut self) -> bool {
        tokio::select! {
            changed = self.views.changed() => changed.is_ok(),
            // This channel never closes, because the job handle holds its sender.
            _ = self.progress.changed() => true,
        }
    }
}

impl Drop for SessionHandle {
    fn drop(&mut self) {
        // Clients of a served API also hold senders, so the channel does not close by itself.
        self.send(SessionCommand::Quit);
    }
}
