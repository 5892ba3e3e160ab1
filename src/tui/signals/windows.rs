//! Windows console control events.

use std::io;
use std::process::Command;

use signal_hook::consts::{SIGINT, SIGTERM};
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

use schedscope_session::SessionHandle;

use super::{ForegroundChild, Signal};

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

    /// Runs a program that uses the terminal, and waits for it. Ctrl-c is left to the child.
    pub(crate) async fn run_in_foreground(
        &mut self,
        command: &mut Command,
        _session: &SessionHandle,
    ) -> io::Result<ForegroundChild> {
        let mut child = command.spawn()?;
        let status = tokio::task::spawn_blocking(move || child.wait()).await??;
        // A new stream does not receive earlier events.
        self.interrupt = ctrl_c()?;
        Ok(ForegroundChild::Exited(status))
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
