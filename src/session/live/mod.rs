//! A live session: runs the engine on a dedicated thread and the network I/O on a runtime.
//!
//! A session starts in observe mode and writes only while it is armed. While it has a console, its
//! [`history`] runs on a second thread.

mod arming;
mod backend;
mod effects;
pub mod history;
mod review;
mod setup;
mod stepping;

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use kube::Client;
use tokio::runtime::Runtime;

use schedscope_sandbox::job::JobHandle;

pub use self::setup::{HeadlessHooks, Inspection, LiveSetup};

use self::backend::LiveBackend;
use crate::backend::SessionLoop;
use crate::handle::SessionHandle;

/// The thread of a live session.
#[derive(Debug)]
pub struct SessionThread(std::thread::JoinHandle<()>);

impl SessionThread {
    /// Waits until the session has ended and released its Lease. Returns `false` if it panicked.
    #[must_use]
    pub fn wait(self) -> bool {
        self.0.join().is_ok()
    }
}

/// Starts a live session. The thread exits when the session has ended and released its Lease.
///
/// # Errors
/// Returns an error if the thread cannot be spawned.
pub fn spawn(
    setup: LiveSetup,
    client: &Client,
    runtime: Runtime,
) -> io::Result<(SessionHandle, SessionThread)> {
    let job = JobHandle::default();
    let mut backend = LiveBackend::start(setup, client, runtime.handle(), job.clone())?;
    let (mut session, sender) = SessionLoop::new(&mut backend)?;
    let handle = SessionHandle::new(sender, session.views.subscribe(), job);
    let thread = std::thread::Builder::new().name("live".to_owned()).spawn(move || {
        let result = catch_unwind(AssertUnwindSafe(|| session.run(&mut backend)));
        session.close();
        if let Err(panic) = result {
            backend.shut_down_after_panic();
            resume_unwind(panic);
        }
        backend.shut_down(runtime.handle());
        // Do not wait for requests in flight: the ones that matter have already been awaited.
        runtime.shutdown_background();
    })?;
    Ok((handle, SessionThread(thread)))
}
