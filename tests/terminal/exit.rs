//! Tests that the terminal is restored however the console exits.

use crate::support::pty::{PtyCommand, Terminal, is_running};

fn console() -> Terminal {
    let terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    terminal.assert_taken();
    terminal
}

/// Applies `action` to a running console and asserts that it exits with `code` and restores the terminal.
#[track_caller]
fn ends(action: impl FnOnce(&mut Terminal), code: u32) {
    let mut terminal = console();
    action(&mut terminal);
    assert_eq!(terminal.wait_exit(), code);
    terminal.assert_restored();
    assert_eq!(terminal.requests().unwanted, Vec::<String>::new());
}

#[test]
fn quit_key_restores_the_terminal() {
    ends(
        |terminal| {
            terminal.send("q");
        },
        0,
    );
}

#[test]
fn quit_command_restores_the_terminal() {
    ends(
        |terminal| {
            terminal.send(":q\r");
        },
        0,
    );
}

#[test]
fn control_c_restores_the_terminal() {
    ends(
        |terminal| {
            terminal.send("\x03");
        },
        0,
    );
}

#[test]
fn quitting_at_full_speed_restores_the_terminal() {
    ends(
        |terminal| {
            terminal.send(":speed max\r").wait_text("max");
            terminal.send(":run\r").send("q");
        },
        0,
    );
}

#[test]
fn sigterm_restores_the_terminal() {
    ends(|terminal| terminal.signal("TERM"), 128 + 15);
}

#[test]
fn sighup_restores_the_terminal() {
    ends(|terminal| terminal.signal("HUP"), 128 + 1);
}

#[test]
fn sigint_restores_the_terminal() {
    ends(|terminal| terminal.signal("INT"), 128 + 2);
}

#[test]
fn signal_with_an_open_overlay_restores_the_terminal() {
    ends(
        |terminal| {
            terminal.send(":cor").wait_text("cordon");
            terminal.signal("TERM");
        },
        128 + 15,
    );
}

#[test]
#[ignore = "slow"]
fn signal_during_startup_restores_the_terminal() {
    // The terminal is restored whichever stage of startup the signal interrupts.
    let stages: [fn(&Terminal); 3] = [
        |_| {},
        |terminal| {
            terminal.wait("the alternate screen", vt100::Screen::alternate_screen);
        },
        |terminal| {
            terminal.wait_console();
        },
    ];
    for wait_for_stage in stages.iter().cycle().take(12) {
        let terminal = PtyCommand::new(&[]).start();
        wait_for_stage(&terminal);
        terminal.signal("TERM");
        assert_eq!(terminal.wait_exit(), 128 + 15);
        terminal.assert_restored();
    }
}

#[test]
fn console_exits_when_the_terminal_is_closed() {
    let mut terminal = console();
    let pid = terminal.pid();
    terminal.close();
    terminal.wait_until("the program to end", || !is_running(pid));
}

#[test]
fn running_console_exits_when_the_terminal_is_closed() {
    let mut terminal = console();
    let pid = terminal.pid();
    terminal.send(":run\r").wait_text("running");
    terminal.close();
    terminal.wait_until("the program to end", || !is_running(pid));
}

#[test]
fn sigterm_exits_even_if_the_terminal_is_stalled() {
    let mut terminal = console();
    let pid = terminal.pid();
    terminal.hold(true);
    // Produce more output than the kernel buffers for a stalled terminal.
    for _ in 0..20 {
        terminal.send("\x0c");
    }
    terminal.signal("TERM");
    terminal.wait_until("the program to end", || !is_running(pid));
    terminal.hold(false);
    assert_eq!(terminal.wait_exit(), 128 + 15);
}

#[test]
fn sigquit_restores_the_terminal() {
    ends(|terminal| terminal.signal("QUIT"), 131);
}

#[cfg(target_os = "linux")]
#[test]
fn console_exits_when_its_parent_script_is_killed() {
    use crate::support::pty::{kill, parent, program};
    // The session leader survives, so the kernel sends no SIGHUP.
    let script = r#"sh -c 'echo "<own $$>"; exec "$0"' "$0"; true"#;
    let terminal =
        PtyCommand::with_program("sh".as_ref(), &["-c", script, program().to_str().unwrap()]).start();
    let pid = terminal.wait_console().wait_for_number("<own ");
    kill("KILL", parent(pid).unwrap());
    terminal.wait_until("the program to end", || !is_running(pid));
    terminal.wait("the first screen", |screen| !screen.alternate_screen() && !screen.hide_cursor());
    terminal.assert_restored();
}

#[cfg(target_os = "linux")]
#[test]
fn console_exits_when_its_parent_shell_is_killed() {
    use crate::support::pty::{kill, parent};

    let terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    let pid = terminal.pid();
    kill("KILL", parent(pid).unwrap());
    terminal.wait_until("the program to end", || !is_running(pid));
}
