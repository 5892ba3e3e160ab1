//! The guarantees of the helpers that other tests rely on.

use std::time::Duration;

use super::process::{Command, Process};
use super::pty::{PtyCommand, is_running, kill};
use super::wait::wait_for;

/// Starts a shell with a child of its own that never exits. Returns the shell and the ID of that child.
fn start_grandchild() -> (Process, u32) {
    let shell = Command::new("sh").args(["-c", "tail -f /dev/null & echo $!; wait"]).spawn().unwrap();
    let pid = shell.wait_for_line("a process ID", |_| true).parse().unwrap();
    assert!(is_running(pid));
    (shell, pid)
}

#[test]
fn descendants_are_killed_on_drop() {
    let (shell, pid) = start_grandchild();
    assert_eq!(shell.wait_within(Duration::from_millis(1)), None);
    drop(shell);
    wait_for("the grandchild to end", || !is_running(pid));
}

#[test]
#[ignore = "entry point of a child process that another test starts"]
#[expect(clippy::print_stdout, reason = "the other test reads this")]
fn child_process() {
    let (shell, pid) = start_grandchild();
    println!("\n{pid}");
    shell.wait();
}

#[test]
fn descendants_are_killed_with_the_test_program() {
    let args = ["--exact", "support::tests::child_process", "--ignored", "--nocapture"];
    let tests = Command::new(std::env::current_exe().unwrap()).args(args).spawn().unwrap();
    let pid = tests.wait_for_line("a process ID", |line| line.parse::<u32>().is_ok()).parse().unwrap();
    kill("KILL", tests.id());
    wait_for("the grandchild to end", || !is_running(pid));
}

#[test]
fn a_process_inherits_neither_a_kubeconfig_nor_other_variables() {
    // Cargo sets this variable for the test program.
    let script = r#"echo "$CARGO_MANIFEST_DIR"; ls -A "$HOME"; test -n "$KUBECONFIG" -a ! -e "$KUBECONFIG""#;
    let output = Command::new("sh").args(["-c", script]).output().unwrap();
    assert!(output.status.success() && output.stdout == b"\n", "{output:?}");
}

#[test]
fn a_terminal_shows_the_previous_frame_until_the_next_is_complete() {
    let script = r"printf 'old frame\033[?2026h\033[2Jnew frame <part 1>'; read line; printf '\033[?2026l'";
    let mut terminal = PtyCommand::with_program("sh".as_ref(), &["-c", script]).start();

    terminal.wait_for_number("<part ");
    for text in [terminal.text(), terminal.screen().contents()] {
        assert!(text.contains("old frame") && !text.contains("new frame"), "{text}");
    }

    terminal.send("\n").wait_text("new frame");
    assert!(!terminal.text().contains("old frame"));
}
