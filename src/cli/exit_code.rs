//! Exit codes, as documented in the help text.

use schedscope_analysis::warnings::{Checked, Warnings};
use schedscope_recording::{ReadError, ReplayError};
use schedscope_tui::ExitReason;

/// Success.
pub(super) const OK: u8 = 0;
/// The command completed, but some pods are pending.
pub(super) const PENDING: u8 = 1;
/// The command completed, and the two recordings differ.
pub(super) const DIFFERENT: u8 = 1;
/// The command succeeded up to the point where the recording is truncated, or omitted a damaged part of it.
pub(super) const TRUNCATED: u8 = 1;
/// The headless scheduler lost its leader election lease, or has stalled.
pub(super) const LEASE_LOST: u8 = 1;
/// The instance that the console was attached to has exited.
#[cfg(unix)]
pub(super) const DETACHED: u8 = 1;
/// The input or the command line is invalid.
pub(super) const INVALID_INPUT: u8 = 2;
/// The answer depends on something that is missing from the input or not simulated.
pub(super) const INCONCLUSIVE: u8 = 3;
/// A replay differs from its recording.
pub(super) const DIVERGED: u8 = 3;
/// A recording is corrupt.
pub(super) const CORRUPT: u8 = 4;
/// Terminated by a signal. The signal number is added to this value.
const SIGNAL: u8 = 128;

/// Returns the exit code for the answer of an analysis.
pub(super) fn from_answer(is_positive: bool, warnings: &Warnings) -> u8 {
    from_pass(Checked::new(is_positive, warnings).verdict())
}

/// Returns the exit code for whether a report passes, which is `None` if it is inconclusive.
pub(super) const fn from_pass(passes: Option<bool>) -> u8 {
    match passes {
        None => INCONCLUSIVE,
        Some(true) => OK,
        Some(false) => PENDING,
    }
}

/// Returns the exit code for the reason that the console closed.
pub(super) fn from_console(reason: ExitReason) -> u8 {
    match reason {
        ExitReason::Quit | ExitReason::TerminalGone => OK,
        ExitReason::Signal(number) => SIGNAL.saturating_add(u8::try_from(number).unwrap_or(0)),
    }
}

/// Returns the exit code for a recording that cannot be replayed to its end.
pub(super) fn from_replay(error: &ReplayError) -> u8 {
    match error {
        ReplayError::Read(ReadError::Truncated { .. }) => TRUNCATED,
        ReplayError::Diverged(_) | ReplayError::RewindAhead { .. } => DIVERGED,
        ReplayError::Read(ReadError::Corrupt { .. }) | ReplayError::Invalid(_) => CORRUPT,
        ReplayError::Header(_) | ReplayError::Read(_) => INVALID_INPUT,
    }
}
