//! Tests that saving keeps every branch and note, and that quitting asks if something is not saved.

use proptest::prelude::*;

use schedscope_debugger::search::SeekTo;
use schedscope_recording::{MarkKind, Masking};
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_session::{Backend, NavigateCommand, RecordingControl, SandboxBackend};
use schedscope_tui::keymap::Key;
use schedscope_tui::shell::ShellEffect;

use super::console::{Console, assert_has};
use super::player::session_with_recording_control;
use super::{checked, header};

fn cluster() -> String {
    let pods: String = (0..3).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    node("big", "8") + &node("small", "2") + &pods
}

fn console() -> Console {
    Console::with_backend(session_with_recording_control(&cluster()))
}

fn saved(console: &mut Console) -> Vec<u8> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.rec");
    assert_has(&console.run(&format!("save-last {}", path.display())), &["saved "]);

    let bytes = std::fs::read(path).unwrap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok() && report.end.is_some(), "{outcome:?} {report:?}");
    bytes
}

/// Returns the final state and the notes of each branch.
fn branches(backend: &mut SandboxBackend) -> Vec<(u64, Vec<String>)> {
    let numbers = 0..backend.position().n_branches;
    numbers
        .map(|number| {
            backend.command(NavigateCommand::ToBranch(number));
            let notes = backend.debugger().marks().filter(|placed| placed.mark.kind == MarkKind::Note);
            let notes = notes.map(|placed| placed.mark.text.to_string()).collect();
            (backend.target().scheduler().digest(), notes)
        })
        .collect()
}

#[test]
fn a_saved_session_has_every_branch_and_opens_on_the_current_one() {
    let mut console = console();
    console.press(":mark_--note_plan :cordon_big n :mark_--note_moved U n n :advance_1ms :set_weight_NodeResourcesFit_3");
    console.press(":branch_0 :goto_start");

    let mut replay = Console::replay(&saved(&mut console));

    assert_eq!(replay.backend.position().branch, 0);
    assert_has(&replay.press(":branch"), &["(instead of: cordoned big)"]);
    assert_eq!(branches(&mut replay.backend), branches(&mut console.backend));
}

#[test]
fn a_replay_is_saved_with_its_forks_and_saved_again_unchanged() {
    let mut console = console();
    console.press("n :cordon_big n U");
    let mut replay = Console::replay(&saved(&mut console));
    replay.press(":branch_0 b :cordon_small n :mark_--note_fork :branch_0");

    let mut forked = Console::replay(&saved(&mut replay));
    let mut copy = Console::replay(&saved(&mut forked));

    let expected = branches(&mut replay.backend);
    assert_eq!(expected.len(), 3);
    assert_eq!(copy.backend.position().branch, 0);
    assert_eq!(branches(&mut forked.backend), expected);
    assert_eq!(branches(&mut copy.backend), expected);
}

#[test]
fn a_change_before_the_start_of_a_fork_can_be_saved() {
    let mut console = console();
    console.press("n n n");
    let mut replay = Console::replay(&saved(&mut console));
    replay.press("n n :fork n :goto_start :cordon_big n");

    assert_eq!(branches(&mut Console::replay(&saved(&mut replay)).backend), branches(&mut replay.backend));
}

#[test]
fn a_redacted_file_has_the_branches_without_their_names() {
    let mut console = console();
    let control = RecordingControl::new(header(), Masking::default(), None).with_redaction(true);
    console.backend.set_recording_control(control);
    console.press(":cordon_small n U n :cordon_small U");

    let bytes = saved(&mut console);

    assert!(!String::from_utf8_lossy(&bytes).contains("small"));
    assert_eq!(Console::replay(&bytes).backend.position().n_branches, 3);
}

#[test]
fn a_recording_is_not_saved_under_the_name_of_a_manifest() {
    assert_has(&console().run("record cluster.yaml"), &["is not the name of a recording"]);
}

fn quits(console: &mut Console, key: &str) -> bool {
    console.shell.on_key(Key::parse(key).unwrap()).contains(&ShellEffect::Quit)
}

#[test]
fn quitting_asks_until_changes_and_notes_are_saved() {
    let mut console = console();
    console.press("n b");
    assert!(quits(&mut console, "q"));

    console.press(":cordon_big :mark_--note_why");
    assert!(!quits(&mut console, "q"));
    assert_has(&console.press(""), &["1 change and 1 note would be lost"]);
    assert!(!quits(&mut console, "n"));
    assert!(!quits(&mut console, "q") && quits(&mut console, "y"));

    saved(&mut console);
    assert!(quits(&mut console, "q"));
}

#[test]
fn quitting_does_not_ask_about_what_is_being_recorded() {
    Console::record(&cluster(), |console| {
        console.press(":cordon_big :mark_--note_why");
        assert!(quits(console, "q"));
    });
}

#[test]
fn quitting_asks_while_an_export_runs() {
    let mut console = console();
    // The session does not receive these keys, so it stays busy.
    for key in ": e x p o r t space a . h t m l enter".split(' ') {
        console.shell.on_key(Key::parse(key).unwrap());
    }

    console.shell.set_awaiting_reply(true);
    assert!(!quits(&mut console, "q"));
    assert_has(&console.press(""), &["Quit before the file is written?"]);

    console.shell.set_awaiting_reply(false);
    assert!(quits(&mut console, "q"));
}

/// Types a cordon and `q`, before the session has answered. Returns whether the console quits once it has.
fn quits_after_the_answer(console: &mut Console) -> bool {
    let keys = ": c o r d o n space b i g enter".split(' ');
    let effects: Vec<_> = keys.flat_map(|key| console.shell.on_key(Key::parse(key).unwrap())).collect();
    console.shell.set_awaiting_reply(true);
    assert!(!quits(console, "q"));
    assert_has(&console.press(""), &["still making a change"]);

    console.apply(effects);
    console.shell.set_awaiting_reply(false);
    console.shell.take_queries().contains(&ShellEffect::Quit)
}

#[test]
fn quitting_waits_for_the_answer_to_a_change() {
    let mut console = console();
    assert!(!quits_after_the_answer(&mut console));
    assert_has(&console.press(""), &["1 change would be lost"]);

    Console::record(&cluster(), |console| assert!(quits_after_the_answer(console)));
}

fn keys() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec![
        "n",
        "n",
        "s",
        "s",
        "b",
        "backspace",
        "t",
        "U",
        "ctrl-r",
        ":goto_start",
        ":branch_0",
        ":fork",
        ":cordon_big",
        ":uncordon_big",
        ":set_weight_NodeResourcesFit_3",
        ":rule_filter_any_true",
        ":create_pod_extra_cpu=1",
        ":mark_--note_NOTE",
        ":mark_--note_NOTE",
    ])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    #[ignore = "slow"]
    fn saving_at_any_position_and_loading_gives_the_same_branches_and_notes(
        keys in prop::collection::vec(keys(), 0..16),
        position in 0..8_usize,
    ) {
        let mut console = console();
        for (index, key) in keys.iter().enumerate() {
            console.press(&key.replace("NOTE", &index.to_string()));
        }
        console.backend.command(NavigateCommand::Seek(SeekTo::Position(position)));

        let mut replay = Console::replay(&saved(&mut console));

        prop_assert_eq!(branches(&mut replay.backend), branches(&mut console.backend));
    }
}
