//! Tests for suspending and resuming the console.

use crate::support::pty::{PtyCommand, Terminal, is_running, kill, state};

fn console() -> Terminal {
    let terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    terminal
}

/// Asserts that `action` stops the program with the terminal restored, and that SIGCONT redraws the whole
/// screen.
#[track_caller]
fn stops_and_continues(action: impl FnOnce(&mut Terminal)) {
    let mut terminal = console();
    terminal.send("n").wait_text("cycle 1");
    terminal.redraw();
    let before = terminal.text();
    let pid = terminal.pid();
    action(&mut terminal);
    terminal.wait_until("the program to be stopped", || state(pid) == Some('T'));
    terminal
        .wait("the terminal to be given back", |screen| !screen.alternate_screen() && !screen.hide_cursor());
    terminal.assert_restored();
    let at = terminal.n_bytes();
    terminal.signal("CONT");
    terminal.wait("the console again", |screen| screen.alternate_screen() && screen.contents() == before);
    terminal.assert_taken();
    // Check that the program redrew the screen and that the emulator did not just restore it.
    let drawn = String::from_utf8_lossy(&terminal.bytes()[at..]).into_owned();
    for text in ["schedscope", "activeQ", "unschedulable"] {
        assert!(drawn.contains(text), "{text} was not drawn again");
    }
    terminal.send("n").wait_text("cycle 2");
    let n_taken = String::from_utf8_lossy(&terminal.bytes()[at..]).matches("\x1b[?1049h").count();
    assert_eq!(n_taken, 1, "the terminal is reacquired once");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
fn sigtstp_stops_and_sigcont_continues() {
    stops_and_continues(|terminal| terminal.signal("TSTP"));
}

#[test]
fn control_z_stops_and_sigcont_continues() {
    stops_and_continues(|terminal| {
        terminal.send("\x1a");
    });
}

#[test]
fn screen_is_redrawn_after_sigstop_and_sigcont() {
    let mut terminal = console();
    let pid = terminal.pid();
    terminal.signal("STOP");
    terminal.wait_until("the program to be stopped", || state(pid) == Some('T'));
    let n = terminal.n_frames();
    terminal.signal("CONT");
    terminal.wait_frame(n).wait_text("activeQ").assert_taken();
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
fn a_shell_with_job_control_gets_the_terminal_and_fg_gives_it_back() {
    let mut terminal = PtyCommand::new(&[]).start_shell();
    terminal.send("$program\n").wait_console();
    terminal.wait_text("activeQ 14");
    for _ in 0..2 {
        terminal.send("\x1a").wait("the shell", |screen| {
            !screen.alternate_screen() && !screen.hide_cursor() && screen.contents().trim_end().ends_with('$')
        });
        terminal.send("echo still $((40 + 2))\n").wait_text("still 42");
        terminal.send("fg\n").wait_console();
        terminal.wait_text("activeQ 14");
    }
    terminal.send("q").wait("the shell", |screen| !screen.alternate_screen());
    terminal.send("echo code $? end\n").wait_text("code 0 end");
    terminal.send("exit\n");
}

#[test]
fn killed_stopped_job_exits_without_retaking_the_terminal() {
    let mut terminal = PtyCommand::new(&[]).start_shell();
    let pid =
        terminal.send("sh -c 'echo \"<own $$>\"; exec $program'\n").wait_console().wait_for_number("<own ");
    terminal.send("\x1a").wait_text("Stopped");
    // `bg` has resumed the job by the time the next command runs.
    terminal.send("bg; echo $((6 * 7)) done\n").wait_text("42 done");
    terminal.wait_until("it to stop again", || state(pid) == Some('T'));
    kill("TERM", pid);
    kill("CONT", pid);
    terminal.wait_until("the program to end", || !is_running(pid));
    assert!(!terminal.screen().alternate_screen());
}
