//! Stop signals for headless commands: SIGINT, SIGTERM and SIGHUP, or ctrl-c and ctrl-break on Windows.

use std::io;

#[cfg(unix)]
use tokio::signal::unix::{Signal as Interrupt, Signal as Terminate, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{CtrlBreak as Terminate, CtrlC as Interrupt, ctrl_break, ctrl_c};

/// A listener for stop signals, active from its creation.
pub(super) struct StopSignals {
    interrupt: Interrupt,
    terminate: Terminate,
    hangup: Option<Terminate>,
}

impl StopSignals {
    /// Installs the signal handlers. Must be called within a Tokio runtime.
    pub(super) fn new() -> io::Result<Self> {
        #[cfg(unix)]
        let signals = Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: if ignores_hangup() { None } else { Some(signal(SignalKind::hangup())?) },
        };
        #[cfg(windows)]
        let signals = Self { interrupt: ctrl_c()?, terminate: ctrl_break()?, hangup: None };
        Ok(signals)
    }

    /// Waits for the next stop signal.
    pub(super) async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            Some(()) = async { self.hangup.as_mut()?.recv().await } => {}
        }
    }
}

/// Returns whether the process may have been started with `nohup`, which a handler would defeat. Only Linux shows that
/// without unsafe code, so elsewhere SIGHUP keeps its inherited effect.
#[cfg(unix)]
fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask =
        status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_none_or(|mask| mask & 1 != 0)
}
