//! Tests the keys that undo and redo, in a sandbox and in its replay.

use schedscope_sandbox::testkit::sandboxes::{node, pod};

use super::console::{Console, assert_has};

fn cluster() -> String {
    node("big", "8") + &node("small", "2") + &pod("web", "1", "", "")
}

#[test]
fn the_footer_offers_undo_and_redo_and_the_recording_follows_the_undo() {
    let recording = Console::record(&cluster(), |console| {
        assert_has(&console.press(":cordon_big n"), &["bound to small", "U undo"]);
        assert_has(&console.press("U"), &["undone: cordoned big", "ctrl-r redo"]);
        assert_has(&console.press("ctrl-r"), &["bound to small"]);
        assert_has(&console.press("U n"), &["bound to big"]);
    });

    assert_has(&Console::replay(&recording).press("n"), &["bound to big"]);
}

#[test]
fn a_replay_reports_a_recorded_change_and_can_continue_without_it() {
    let recording = Console::record(&cluster(), |console| drop(console.press(":advance_1s :cordon_big n")));
    let mut replay = Console::replay(&recording);

    assert_has(&replay.press("n"), &["bound to small", "repeated a change: cordoned big"]);
    assert_has(&replay.press("U n"), &["bound to big", "sandbox"]);
}

#[test]
fn a_change_that_is_the_first_operation_of_a_recording_can_be_undone() {
    let recording = Console::record(&cluster(), |console| drop(console.press(":cordon_big n")));

    assert_has(&Console::replay(&recording).press("n U n"), &["bound to big"]);
}

#[test]
fn stepping_on_from_a_breakpoint_is_not_a_rewind() {
    Console::record(&cluster(), |console| {
        assert_has(&console.press(":break_phase_==_Filter n"), &["at breakpoint"]);
        assert!(!console.press("s s").contains("rewound"));
        assert_has(&console.press("backspace"), &["rewound"]);
    });
}
