//! Tests that an idle console does no work.
#![cfg(target_os = "linux")]

use std::time::Duration;

use crate::support::pty::{PtyCommand, Terminal, cpu_ticks, wake_ups};
use crate::support::wait::{pause, wait_for_with};

/// The interval over which idleness is measured.
const WINDOW: Duration = Duration::from_millis(1500);

/// Waits for a whole window in which the program writes nothing, uses no CPU time and wakes no thread.
///
/// Highlights and notices expire on timers first. A program that spins or polls never has such a window.
#[track_caller]
fn assert_idle(terminal: &Terminal) {
    let activity = || (terminal.n_bytes(), cpu_ticks(terminal.pid()), wake_ups(terminal.pid()));
    let window = || {
        let before = activity();
        // Real time: idleness is the absence of activity over an interval.
        pause(WINDOW);
        [before, activity()]
    };
    let is_idle = || matches!(window(), [before, after] if before == after);
    wait_for_with("an idle window", is_idle, || format!("bytes, CPU ticks and wakeups: {:?}", window()));
}

#[test]
fn a_paused_console_is_idle() {
    let terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    assert_idle(&terminal);
}

#[test]
fn console_is_idle_after_a_step_and_with_an_overlay() {
    let mut terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    terminal.send("n").wait_text("cycle 1");
    terminal.send("?").wait_text("STEP AND RUN");
    assert_idle(&terminal);
}

#[test]
fn console_does_not_spin_when_stdin_is_not_a_terminal() {
    // Standard input at EOF must not be polled in a loop.
    let terminal = PtyCommand::new(&[]).redirect("< /dev/null").start();
    terminal.wait_console();
    assert_idle(&terminal);
}
