//! Stop signals for headless commands: SIGINT and SIGTERM, or ctrl-c and ctrl-break on Windows.

use std::io;

#[cfg(unix)]
use tokio::signal::unix::{Signal as Interrupt, Signal as Terminate, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{CtrlBreak as Terminate, CtrlC as Interrupt, ctrl_break, ctrl_c};

/// A listener for stop signals, active from its creation.
pub(super) struct StopSignals {
    interrupt: Interrupt,
    terminate: Terminate,
}

impl StopSignals {
    /// Installs the signal handlers. Must be called within a Tokio runtime.
    pub(super) fn new() -> io::Result<Self> {
        #[cfg(unix)]
        let signals =
            Self { interrupt: signal(SignalKind::interrupt())?, terminate: signal(SignalKind::terminate())? };
        #[cfg(windows)]
        let signals = Self { interrupt: ctrl_c()?, terminate: ctrl_break()? };
        Ok(signals)
    }

    /// Waits for the next stop signal.
    pub(super) async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}
