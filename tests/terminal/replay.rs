//! Tests for replaying a bundled recording and making a new one from the console.

use crate::support::pty::{PtyCommand, Terminal};

fn replay(name: &str, columns: u16, rows: u16) -> Terminal {
    let terminal = PtyCommand::new(&["replay", name]).size(columns, rows).start();
    terminal.wait_console();
    terminal
}

#[test]
fn a_bundled_recording_is_played_stepped_and_searched() {
    let mut terminal = replay("preemption-pdb", 160, 40);
    terminal.wait_text("replay").wait_text("preemption-pdb");
    terminal.wait_text("three full nodes");
    terminal.send("\'").wait_text("· victim selected").wait_text("cycle 1");
    assert!(terminal.text().contains("' next marker"), "the note hides the key:\n{}", terminal.text());
    terminal.send("b").wait_text("cycle 0");
    terminal.send(":next preemption\r").wait_text("cycle 1").wait_text("preempted 1");
    terminal.send(":goto final state\r").wait_text("preempted 3");
    terminal.send("n").wait_text("the recording ends here");
    terminal.send(":goto start\r").wait_text("replayed 0%");
    terminal.send(":next critical-2\r").wait_text("critical-2");
    terminal.send(":fork\r").wait_text("branch 1");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
fn on_a_small_screen_the_timeline_is_a_tab() {
    let mut terminal = replay("flush-only", 80, 24);
    terminal.wait_text("' next marker").wait_text("q quit");
    terminal.send("4").wait_text("timeline").wait_text("affinity rule");
    terminal.send("j").wait_text("cycle 1");
    terminal.send(":speed max\r").wait_text("max");
    terminal.send(":run\r").wait_text("the recording ends here");
}

#[test]
fn session_is_recorded_from_the_console_and_replayed() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("made.rec");
    let name = file.to_str().unwrap().to_owned();
    let mut terminal = PtyCommand::new(&[]).size(160, 40).start();
    terminal.wait_console();
    terminal.send("nn").wait_text("cycle 2");
    terminal.send(&*format!(":record {name}\r")).wait_text(" recording");
    terminal.send("n").wait_text("cycle 3");
    terminal.send(":mark here it is\r").wait_text("marked as");
    terminal.send("R").wait_text("recorded ");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    let mut terminal = replay(&name, 120, 36);
    // The recording starts with a snapshot of the state at `:record`.
    terminal.wait_text("cycle 2").wait_text("pending 13");
    terminal.send("'").wait_text("here it is").wait_text("cycle 3");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
}

#[test]
fn the_screen_is_exported_as_an_image_that_replaces_no_file_of_others() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("screen.svg");
    let command = format!(":export {}\r", file.display());
    let mut terminal = replay("preemption-pdb", 160, 40);
    terminal.send(&*command).wait_text("exported the screen");
    let image = std::fs::read_to_string(&file).unwrap();
    assert!(image.contains("<svg") && image.contains("activeQ") && !image.contains(":export"), "{image}");
    std::fs::write(&file, "edited").unwrap();
    terminal.send(&*command).wait_text("already exists");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "edited");
}
