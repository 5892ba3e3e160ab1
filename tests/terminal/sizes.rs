//! Tests for terminal resizing and very small terminals.

use crate::support::pty::PtyCommand;
use crate::support::wait::wait_for;

#[test]
fn rapid_resizing_ends_with_the_correct_screen() {
    let mut terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    terminal.redraw();
    let before = terminal.text();
    let mut size = 7_u32;
    for round in 0..150 {
        size = size.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let (columns, rows) = ((size >> 8) % 230, (size >> 20) % 70);
        terminal.resize(u16::try_from(columns).unwrap(), u16::try_from(rows).unwrap());
        if round % 10 == 0 {
            terminal.send("\t");
        }
    }
    terminal.resize(120, 36);
    // The keys are repeated because the program may still be using an earlier size.
    wait_for("the screen as it was", || terminal.send("\t2").redraw().text() == before);
    terminal.send("n").wait_text("cycle 1");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_modes_restored();
}

#[test]
fn too_small_terminal_shows_a_message_and_recovers_when_enlarged() {
    let mut terminal = PtyCommand::new(&[]).size(30, 6).start();
    terminal.wait("a word about the size", |screen| {
        screen.contents().contains("40") && screen.alternate_screen()
    });
    terminal.resize(80, 24);
    terminal.wait_text("activeQ");
    terminal.resize(1, 1);
    terminal.press("n");
    terminal.resize(80, 24);
    terminal.wait_text("cycle 1");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_modes_restored();
}

#[test]
fn zero_and_extreme_terminal_sizes_are_tolerated() {
    for size in [(0, 0), (0, 24), (80, 0), (1, 1), (65_535, 1), (400, 150)] {
        let mut terminal = PtyCommand::new(&[]).size(size.0, size.1).start();
        terminal.wait_console();
        terminal.send("nq\x03");
        terminal.resize(80, 24);
        assert_eq!(terminal.wait_exit(), 0, "at {size:?}");
    }
}

#[test]
fn eighty_by_twenty_four_starts_with_the_queues_and_tabs() {
    let terminal = PtyCommand::new(&[]).size(80, 24).start();
    terminal.wait_console().wait_text("activeQ");
    for name in ["waiting", "1 Overview", "2 Step", "3 Inspect", "4 History"] {
        terminal.wait_text(name);
    }
}

#[test]
fn screen_is_redrawn_after_a_transient_shrink() {
    let mut terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    terminal.redraw();
    let before = terminal.text();
    for _ in 0..20 {
        // The size is restored before the program can query it.
        terminal.resize(3, 2);
        terminal.resize(120, 36);
        terminal.wait("the screen as it was", |screen| screen.contents() == before);
    }
}
