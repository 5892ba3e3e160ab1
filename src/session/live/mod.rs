//! A live session: runs the engine on a dedicated thread and the network I/O on a runtime.
//!
//! A session starts in observe mode and writes only while it is armed. While it has a console, its
//! [`history`] runs on a second thread. A task on the runtime monitors the heartbeat of the first.

mod arming;
mod backend;
mod cluster_reads;
mod effects;
mod headless;
pub mod history;
mod review;
mod setup;
mod stepping;
mod stop_conditions;

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::runtime::Runtime;

use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_sandbox::job::JobHandle;

pub use self::headless::{EngineHandle, Headless, HeadlessEvent, Monitor};
pub use self::setup::{LiveSetup, WriteAccess};

use self::backend::LiveBackend;
use crate::backend::SessionLoop;
use crate::handle::SessionHandle;

/// Maximum time to wait for the recording of a panic, which can take longer than a stall.
const PANIC_SAVE_TIMEOUT: Duration = Duration::from_secs(120);

/// Why a session's thread may never exit.
#[derive(Clone, Copy, Debug)]
enum Failure {
    /// It has stalled, and the Lease is released.
    Stalled,
    /// It has panicked, and saves the history.
    Panicked,
}

/// The thread of a live session.
#[derive(Debug)]
pub struct SessionThread {
    thread: JoinHandle<()>,
    heartbeat: Heartbeat,
    /// Disconnects when the thread and its runtime have ended.
    failures: mpsc::Receiver<Failure>,
}

impl SessionThread {
    /// Waits until the session has ended and released its Lease. Returns `false` if it panicked or stalled. A stalled
    /// thread is left running.
    #[must_use]
    pub fn wait(self) -> bool {
        match self.failures.recv() {
            Ok(Failure::Stalled) => false,
            Ok(Failure::Panicked) => {
                while self.failures.recv_timeout(PANIC_SAVE_TIMEOUT).is_ok() {}
                false
            }
            Err(mpsc::RecvError) => self.thread.join().is_ok() && !self.heartbeat.has_stalled(),
        }
    }
}

/// Starts a live session. The thread exits when the session has ended and released its Lease.
///
/// # Errors
/// Returns an error if the thread cannot be spawned.
pub fn spawn(setup: LiveSetup, runtime: Runtime) -> io::Result<(SessionHandle, SessionThread)> {
    let job = JobHandle::default();
    let heartbeat = setup.engine.heartbeat().clone();
    let mut backend = LiveBackend::start(setup, runtime.handle(), job.clone())?;
    let (mut session, sender) = SessionLoop::new(&mut backend)?;
    let handle = SessionHandle::new(sender, session.views.subscribe(), job).with_link(backend.link());

    // Sending fails only if nothing waits for the thread.
    let (failure_sender, failures) = mpsc::channel();
    runtime.spawn({
        let heartbeat = heartbeat.clone();
        let election = backend.election_tasks();
        let failure_sender = failure_sender.clone();
        async move {
            heartbeat.monitor().await;
            tracing::error!(target: "live", "The scheduler's thread has stalled; writes are disabled");
            election.ended().await;
            let _ = failure_sender.send(Failure::Stalled);
        }
    });

    let thread = std::thread::Builder::new().name("live".to_owned()).spawn(move || {
        let result = catch_unwind(AssertUnwindSafe(|| session.run(&mut backend)));
        session.close();
        if let Err(panic) = result {
            let _ = failure_sender.send(Failure::Panicked);
            backend.shut_down_after_panic(runtime.handle());
            resume_unwind(panic);
        }

        backend.shut_down(runtime.handle());
        // Do not wait for requests in flight: the ones that matter have already been awaited.
        runtime.shutdown_background();
    })?;

    Ok((handle, SessionThread { thread, heartbeat, failures }))
}
