//! Signal handling for the console: termination, suspend and resume.
//!
//! The event loop handles signals. If it is stuck, in a write to a stalled terminal for example,
//! a watchdog thread exits the process after a short delay.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use schedscope_session::SessionHandle;

#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::Signals;

/// The action that a signal requests.
#[cfg_attr(windows, expect(dead_code, reason = "Windows has no job control or resize signal"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// Exit because of this signal number.
    Terminate(i32),
    /// Restore the terminal and suspend.
    Stop,
    /// The process was resumed after a stop.
    Continue,
    /// The terminal was resized, possibly only temporarily.
    Resized,
}

/// How a child process that had the terminal ended.
#[cfg_attr(windows, expect(dead_code, reason = "Windows ends the child together with its console"))]
#[derive(Clone, Copy, Debug)]
pub enum ForegroundChild {
    /// The child exited.
    Exited(std::process::ExitStatus),
    /// This process must exit because of this signal number. The child has been sent SIGTERM.
    Terminated(i32),
}

/// Disarms the session, and stops a process that has no screen to restore until it is resumed.
pub(crate) async fn suspend(session: &SessionHandle) -> std::io::Result<()> {
    session.prepare_suspension().await;
    #[cfg(unix)]
    signal_hook::low_level::emulate_default_handler(signal_hook::consts::SIGTSTP)?;
    Ok(())
}
