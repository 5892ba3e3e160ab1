//! Tests that a recording keeps what its author showed and changed.

use schedscope_debugger::PositionSpec;
use schedscope_recording::{Compression, Mark, MarkKind, Record, SavedPane, SavedView};
use schedscope_sandbox::sample;
use schedscope_session::{Backend as _, RecordCommand};
use schedscope_tui::export::animation::AnimationOptions;
use schedscope_tui::export::cast::CastVersion;
use schedscope_tui::export::format::Export;
use schedscope_tui::export::{Pacing, Range};
use schedscope_tui::panes::PaneId;

use super::console::{Console, assert_has};
use super::export::{asciicast, exported, parsed, render_options, report};
use super::session::Session;
use super::{checked, records};

/// A note on branch 0, and after a rewind a change and a note on branch 1.
pub const TWO_BRANCHES: &str =
    "n n n :mark_before :mark_--note_first-try b b :weight_NodeResourcesFit_5 n :mark_--note_second-try";

pub fn authored(keys: &str) -> Vec<u8> {
    Console::record(&sample::source().text, |console| _ = console.press(keys))
}

fn saved(console: &mut Console) -> Vec<u8> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("saved.rec");
    let screen = console.run(&format!("save-last {}", path.display()));

    let bytes = std::fs::read(path).expect(&screen);
    checked(&bytes).1.unwrap();
    bytes
}

/// Returns a screen without the status bar, the notice and the footer.
fn panes(screen: &str) -> String {
    let rows: Vec<&str> = screen.lines().collect();
    rows[1..rows.len() - 2].join("\n")
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} at its place in\n{text}")).1;
    }
}

/// Checks that going to the first note of a recording shows these panes, whatever filter the viewer has set.
#[track_caller]
fn assert_returns_to(recording: &[u8], shown: &str) {
    let screen = Console::replay(recording).press("/ x enter '");
    assert_has(&screen, &["· Look here"]);
    assert!(panes(&screen) == panes(shown), "{screen}\n{shown}");
}

#[test]
#[ignore = "slow"]
fn replay_returns_to_the_screen_on_which_a_note_was_made() {
    for keys in [
        "s s s s s tab tab j l enter",
        "n tab tab m j j z",
        "n tab tab m m m j",
        "n tab tab m m",
        "n tab tab / b - enter",
        "n b s s s tab tab j",
        "n j j y j j j",
        "n 1 j j",
        "n 1 tab m j j",
        "s s s 3 tab tab j",
        "s s s i i i",
    ] {
        let mut shown = String::new();
        let recording = Console::record(&sample::source().text, |console| {
            shown = console.press(&format!("{keys} :mark_--note_Look_here"));
            console.press("2 n n");
        });
        assert_returns_to(&recording, &shown);
    }
}

#[test]
#[ignore = "slow"]
fn note_that_is_added_to_a_replay_keeps_its_screen() {
    let recording = authored("n n");
    for keys in ["n j x", "n :pods_shop j j", "n :pods_shop j j d", "s s s 3"] {
        let mut replay = Console::replay(&recording);
        let shown = replay.press(&format!("{keys} :mark_--note_Look_here"));
        assert_returns_to(&saved(&mut replay), &shown);
    }
}

#[test]
fn notes_with_different_views_at_one_position_are_visited_in_turn() {
    let mut replay =
        Console::replay(&authored("n tab tab :mark_--note_one 4 :mark_--note_two 2 2 n :mark_--note_three"));
    assert_has(&replay.press("n"), &["one; two"]);
    assert_eq!(replay.shell.focused(), PaneId::Queues, "a step keeps the viewer's pane");

    for (key, note, pane) in [
        ("'", "· one\n", PaneId::Matrix),
        ("'", "· two\n", PaneId::Timeline),
        ("'", "· three\n", PaneId::Queues),
        (":previous_marker", "· two\n", PaneId::Timeline),
        (":previous_marker", "· one\n", PaneId::Matrix),
    ] {
        assert_has(&replay.press(key), &[note]);
        assert_eq!(replay.shell.focused(), pane, "{note}");
    }
}

#[test]
fn replay_visits_the_notes_of_every_branch_and_names_the_change_of_each() {
    let mut replay = Console::replay(&authored(TWO_BRANCHES));
    for (key, note, branch) in
        [("'", "first-try", 0), ("'", "second-try", 1), (":goto_before", "first-try", 0)]
    {
        assert_has(&replay.press(key), &[note]);
        assert_eq!(replay.backend.position().branch, branch, "{note}");
    }
    assert_has(&replay.run("branch"), &["set NodeResourcesFit weight to 5"]);
}

#[test]
fn replay_is_saved_with_all_branches_and_the_notes_that_were_added() {
    let mut replay = Console::replay(&authored(TWO_BRANCHES));
    let shown = replay.press("s s s tab tab j :mark_--note_added");

    let mut copy = Console::replay(&saved(&mut replay));
    let screen = copy.press("'");
    assert_has(&screen, &["· added"]);
    assert_eq!(panes(&screen), panes(&shown));
    assert_has(&copy.press("'"), &["first-try"]);
    assert_has(&copy.press("'"), &["second-try"]);
}

#[test]
#[ignore = "slow"]
fn saved_replay_has_the_inputs_and_marks_of_the_original() {
    let inputs = |bytes: &[u8]| -> Vec<Record> {
        records(bytes).into_iter().filter(|record| matches!(record, Record::Input { .. })).collect()
    };
    let n_marks =
        |bytes: &[u8]| records(bytes).iter().filter(|record| matches!(record, Record::Mark(_))).count();

    for seed in 0..3 {
        let mut session = Session::new(seed, Compression::Zstd);
        session.run(300);
        let original = session.finish();

        let copy = saved(&mut Console::replay(&original));
        assert!(inputs(&copy) == inputs(&original), "seed {seed}");
        assert_eq!(n_marks(&copy), n_marks(&original), "seed {seed}");
    }
}

#[test]
fn saved_sandbox_has_each_change_once_and_the_cycle_that_a_note_is_in() {
    let mut recording = Vec::new();
    Console::record(&sample::source().text, |console| {
        console.press(":cordon_c-4 n b s s s :mark_--note_inside");
        recording = saved(console);
    });

    let marks = records(&recording).into_iter().filter_map(|record| match record {
        Record::Mark(Mark { kind, text, phases, .. }) => Some((kind, text, phases)),
        _ => None,
    });
    assert_eq!(
        marks.collect::<Vec<_>>(),
        [(MarkKind::Change, "cordoned c-4".into(), 0), (MarkKind::Note, "inside".into(), 3)]
    );
    assert_has(&Console::replay(&recording).press("'"), &["[Filter]", "· inside"]);
}

#[test]
fn view_with_unknown_names_and_huge_rows_still_shows_its_note() {
    let recording = Console::record(&sample::source().text, |console| {
        console.press("n");
        for name in PaneId::ALL.map(PaneId::as_str).into_iter().chain(["unknown"]) {
            let pane = SavedPane { mode: "cache".into(), row: usize::MAX, filter: Some("(\x1b[2J".into()) };
            let view = SavedView {
                focus: name.to_owned(),
                selection: ["score", "\x1b[2J", ""].map(str::to_owned).into(),
                panes: [(name.to_owned(), pane)].into(),
                ..SavedView::default()
            };
            console.backend.command(RecordCommand::Note(format!("about {name}"), Some(Box::new(view))));
        }
    });

    let mut replay = Console::replay(&recording);
    for id in PaneId::ALL {
        let screen = replay.press("j '");
        assert!(screen.contains(&format!("about {}", id.as_str())) && !screen.contains('\x1b'), "{screen}");
    }
}

#[test]
fn export_omits_the_notes_of_another_branch_unless_a_marker_selects_it() {
    let recording = authored(TWO_BRANCHES);
    let last = report(&recording, 5, Range::default());
    assert_in_order(&last, &["branch 1", "without 2 markers and notes", "Cycle 2", "second-try"]);
    assert!(!last.contains("first-try"), "{last}");

    let first = report(&recording, 5, Range::new(PositionSpec::Start, PositionSpec::Marker("before".into())));
    assert_in_order(&first, &["Cycle 3", "first-try"]);
    assert!(!first.contains("second-try") && !first.contains("weight to 5"), "{first}");
}

#[test]
#[ignore = "slow"]
fn every_export_lists_the_changes_in_and_before_its_range() {
    let recording = authored("n :cordon_c-4 :weight_NodeResourcesFit_5 n :cordon_nowhere n");
    let animation =
        Export::Animation(AnimationOptions { render: render_options(), pacing: Pacing::default() });
    let end = Range::new(PositionSpec::End, PositionSpec::End);

    let mut exports = vec![exported(&recording, &Export::Svg(render_options()), end.clone()).unwrap()];
    for range in [Range::default(), end] {
        exports.push(super::page::page(&recording, range.clone()).unwrap());
        exports.push(report(&recording, 5, range.clone()));
        exports.push(asciicast(&recording, CastVersion::V3, range.clone()).unwrap());
        exports.push(exported(&recording, &animation, range).unwrap());
    }

    for text in exports {
        assert_has(&text, &["cordoned c-4", "set NodeResourcesFit weight to 5"]);
        assert!(!text.contains("nowhere"), "a command that failed is no change");
    }
}

#[test]
fn markdown_has_a_note_at_the_phase_in_which_it_was_made() {
    for keys in ["", "n b"] {
        let recording = authored(&format!(
            "{keys} s :mark_--note_popped! s s :mark_--note_filtered! n :mark_--note_done!"
        ));
        let text = report(&recording, 5, Range::default());
        assert_in_order(&text, &["## Cycle 1", "popped!", "### Filter", "filtered!", "### Score", "done!"]);
    }
}

#[test]
fn note_of_fifty_words_is_shown_for_at_least_fifteen_seconds() {
    let recording = authored(&format!("n :mark_--note{} n", "_word".repeat(50)));

    let (_, events) = parsed(&asciicast(&recording, CastVersion::V2, Range::default()).unwrap());
    let mut terminal = super::export::terminal();
    let mut seconds = 0.0;
    for ((time, code, data), (next, ..)) in events.iter().zip(&events[1..]) {
        if code == "o" {
            terminal.process(data.as_bytes());
        }
        if terminal.screen().contents().matches("word").count() == 50 {
            seconds += next - time;
        }
    }
    assert!((15.0..20.0).contains(&seconds), "{seconds}");

    let animation =
        Export::Animation(AnimationOptions { render: render_options(), pacing: Pacing::default() });
    let svg = exported(&recording, &animation, Range::default()).unwrap();
    let millis = svg.split_once("g{animation:").unwrap().1.split_once("ms").unwrap().0;
    assert!(millis.parse::<u64>().unwrap() > 15_000, "{millis}");
}

#[test]
fn change_that_the_scheduler_does_not_see_is_only_on_its_own_branch() {
    let undone = report(&authored("n :fault_bind_fail n :goto_1 :cordon_c-4 n"), 5, Range::default());
    assert!(undone.contains("cordoned c-4") && !undone.contains("the fault"), "{undone}");

    let mut replay = Console::replay(&authored("n n :goto_1 :fault_bind_fail n"));
    assert_has(&replay.run("branch"), &["injected the fault bind fail"]);
}

#[test]
fn note_inside_a_past_cycle_is_kept_by_a_change_at_that_phase() {
    let text = report(&authored("n n b s s s :mark_--note_announced :cordon_b-1 n"), 5, Range::default());
    assert_in_order(&text, &["## Cycle 2", "### Filter", "announced", "cordoned b-1"]);
    assert!(!text.contains("another branch"), "{text}");
}

#[test]
fn copy_of_a_truncated_recording_is_truncated() {
    let recording = authored("n n :mark_last n");
    let mut replay = Console::replay(&recording[..recording.len() - 40]);

    let directory = tempfile::tempdir().unwrap();
    for name in ["a.rec", "a.rec.zst"] {
        let path = directory.path().join(name);
        replay.run(&format!("save-last {}", path.display()));
        assert_in_order(
            &report(&std::fs::read(path).unwrap(), 5, Range::default()),
            &["is incomplete", "last", "Cycle 3"],
        );
    }
}
