//! Runs a session without a console until it ends, for `live --output` and `serve`.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_session::flight::FlightRecorder;
use schedscope_session::live::{Headless, HeadlessEvent, LiveSetup, Monitor, SessionThread, spawn};
use schedscope_session::{RunCommand, SessionCommand, SessionHandle};
use tokio::runtime::Runtime;

use crate::cli::history;
use crate::cli::output::queued_output;
use crate::cli::signals::StopSignals;

/// Maximum time to wait for in-flight writes after a stop signal.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval at which [`Reporter::ending`] is called while there are no events.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Why a headless session ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// A stop signal was received.
    Signal,
    /// The leader election lease was lost.
    LeaseLost,
    /// The scheduler's thread has stalled.
    Stalled,
    /// The session ended on its own.
    SessionEnded,
}

/// Prints or logs what a headless session does. An error ends the session.
pub(crate) trait Reporter {
    /// Reports an event.
    fn report(&mut self, event: HeadlessEvent) -> anyhow::Result<()>;

    /// Returns a reason of the reporter's own to end the session.
    fn ending(&self) -> anyhow::Result<Option<Ending>>;

    /// Reports that the session is about to end.
    fn report_ending(&self, _ending: Ending) {}
}

/// A running session without a console of its own.
pub(crate) struct HeadlessSession {
    /// The handle that attached consoles share.
    pub handle: Arc<Mutex<SessionHandle>>,
    thread: SessionThread,
    monitor: Monitor,
    heartbeat: Heartbeat,
    flight: Option<FlightRecorder>,
}

impl HeadlessSession {
    /// Starts the session, whose requests run on `network`. `headless` and `monitor` are the ends of one link.
    pub fn start(
        setup: LiveSetup,
        headless: Headless,
        monitor: Monitor,
        network: Runtime,
    ) -> anyhow::Result<Self> {
        let heartbeat = setup.engine.heartbeat().clone();
        let flight = setup.flight.clone();
        let setup = LiveSetup { headless: Some(headless), ..setup };
        let (handle, thread) = spawn(setup, network).context("starting the session")?;
        Ok(Self { handle: Arc::new(Mutex::new(handle)), thread, monitor, heartbeat, flight })
    }

    /// Reports events until the session must end, and then waits until its Lease is released and its recordings are
    /// written. Returns the reason, and whether the thread has exited cleanly. A further signal ends the process.
    pub async fn run(self, reporter: &mut impl Reporter) -> anyhow::Result<(Ending, bool)> {
        let Self { handle, thread, mut monitor, heartbeat, flight } = self;
        let send =
            |command: SessionCommand| handle.lock().unwrap_or_else(PoisonError::into_inner).send(command);

        let mut signals = StopSignals::new().context("waiting for signals")?;
        let ending = tokio::select! {
            () = signals.next() => Ok(Ending::Signal),
            () = heartbeat.stalled() => Ok(Ending::Stalled),
            ending = report_events(&mut monitor, reporter) => ending,
        };
        if let Ok(ending) = ending {
            reporter.report_ending(ending);
        }

        let shut_down = async {
            if matches!(ending, Ok(Ending::Signal)) {
                send(SessionCommand::Run(RunCommand::Pause));
                if tokio::time::timeout(SHUTDOWN_TIMEOUT, writes_completed(&monitor)).await.is_err() {
                    tracing::warn!("Timed out waiting for in-flight API calls");
                }
            }
            send(SessionCommand::Quit);
            tokio::task::spawn_blocking(move || thread.wait()).await.unwrap_or(false)
        };
        let is_clean = tokio::select! {
            is_clean = shut_down => is_clean,
            // After any other ending, this would be the first signal, which must not cut off the save of a panic.
            () = signals.next(), if matches!(ending, Ok(Ending::Signal)) => {
                queued_output::flush_before_abort();
                std::process::exit(1);
            }
        };

        history::finish(flight.as_ref())?;
        let ending = ending?;
        while let Ok(event) = monitor.events.try_recv() {
            reporter.report(event)?;
        }
        Ok((ending, is_clean))
    }
}

/// Passes events to `reporter` until it or the session ends. Cancel safe.
async fn report_events(monitor: &mut Monitor, reporter: &mut impl Reporter) -> anyhow::Result<Ending> {
    loop {
        match tokio::time::timeout(CHECK_INTERVAL, monitor.events.recv()).await {
            Ok(Some(event)) => reporter.report(event)?,
            Ok(None) => return Ok(Ending::SessionEnded),
            Err(_) => {}
        }
        if let Some(ending) = reporter.ending()? {
            return Ok(ending);
        }
    }
}

async fn writes_completed(monitor: &Monitor) {
    // The pending effects of a session that is not armed are predictions.
    let is_writing =
        |engine: &Engine| engine.control().is_armed() && engine.scheduler().has_pending_effects();
    while monitor.engine.inspect(is_writing).await == Some(true) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
