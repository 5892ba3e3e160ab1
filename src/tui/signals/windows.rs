//! Windows console control events.

use std::io;

use signal_hook::consts::{SIGINT, SIGTERM};
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

use super::Signal;

/// The signals that the console handles.
pub struct Signals {
    interrupt: CtrlC,
    terminate: CtrlBreak,
    close: CtrlClose,
}

impl Signals {
    /// Installs the signal handlers. Requires a tokio runtime.
    pub fn new() -> io::Result<Self> {
        Ok(Self { interrupt: ctrl_c()?, terminate: ctrl_break()?, close: ctrl_close()? })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.interrupt.recv() => Signal::Terminate(SIGINT),
            _ = self.terminate.recv() => Signal::Terminate(SIGTERM),
            _ = self.close.recv() => Signal::Terminate(SIGTERM),
        }
    }
}
