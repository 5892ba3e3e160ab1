//! Tests what an exported web page contains. `browser.rs` tests what it does.

use std::io::Read as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use flate2::read::ZlibDecoder;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::Value;

use schedscope_debugger::PositionSpec;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_recording::{Compression, Masking};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::sample;
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_session::{Backend as _, RecordCommand, RecordingControl};
use schedscope_tui::export::format::Export;
use schedscope_tui::export::offscreen::RenderOptions;
use schedscope_tui::export::{ExportError, Format, Pacing, Range};
use schedscope_tui::theme::{ColorDepth, Theme};

use super::console::{Console, SIZE, assert_has};
use super::export::exported;
use super::header;
use super::notes::{TWO_BRANCHES, authored};
use super::session::record_until_idle;
use crate::support::hostile;

/// Leaves an attribute, the title and a script, and has a placeholder of the page's templates.
pub const MARKUP: &str = r#""></title></script><img src=x onerror=alert(1)>&amp;{script}<!--"#;

/// The keys that step, with their names in a page. Forward keys come twice, so that a random walk advances.
const KEYS: [(&str, &str); 6] = [
    ("s", "phase"),
    ("s", "phase"),
    ("n", "cycle"),
    ("n", "cycle"),
    ("b", "backCycle"),
    ("backspace", "backPhase"),
];

pub fn page(recording: &[u8], range: Range) -> Result<String, ExportError> {
    let render = RenderOptions::new(Theme::dark(ColorDepth::TrueColor));
    exported(recording, &Export::new(Format::Html, render, Pacing::default()), range)
}

/// Returns the text of a page before its frames, their JSON, and the text after them.
fn parts(page: &str) -> [String; 3] {
    let (before, rest) = page.split_once("application/octet-stream\">").unwrap();
    let (encoded, after) = rest.split_once('<').unwrap();

    let mut frames = String::new();
    ZlibDecoder::new(&BASE64.decode(encoded).unwrap()[..]).read_to_string(&mut frames).unwrap();
    [before.to_owned(), frames, after.to_owned()]
}

fn contents(page: &str) -> String {
    parts(page).concat()
}

/// Returns a recording with markup in its name, a pod's name, a label, a marker and a note.
pub fn with_markup() -> Vec<u8> {
    let manifest = node("a", "4")
        + &format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: '<img>'}}\n\
             spec: {{nodeSelector: {{disk: '{MARKUP}'}}, containers: [{{name: c, image: i}}]}}\n"
        );
    let recording = Console::record(&manifest, |console| {
        console.press("n");
        console.backend.command(RecordCommand::Mark(MARKUP.to_owned()));
        console.backend.command(RecordCommand::Note(MARKUP.to_owned(), None));
    });

    let mut recorded = RecordedSession::read(&recording[..]).unwrap();
    recorded.header.source = MARKUP.into();
    let mut renamed = Vec::new();
    recorded.write(&mut renamed, Compression::None, &JobHandle::default()).unwrap();
    renamed
}

/// Runs `:export` with a file of this name, and returns the file.
pub fn export_from(console: &mut Console, name: &str, flags: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join(name);
    let screen = console.run(&format!("export {} {flags}", path.display()));

    assert_has(&screen, &["· exported "]);
    std::fs::read_to_string(path).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 20, ..ProptestConfig::with_cases(4) })]
    #[test]
    #[ignore = "slow"]
    fn any_keys_lead_to_the_same_cycle_and_phase_as_in_the_console(
        commands in vec(select(&["n", "n", "s", "s s s", "b", ":advance_3s", ":cordon_c-2", ":mark_m"][..]), 4..14),
        keys in vec(select(&KEYS[..]), 40),
    ) {
        assert_page_follows_console(&authored(&commands.join(" ")), &keys);
    }
}

fn assert_page_follows_console(recording: &[u8], keys: &[(&str, &str)]) {
    let [_, json, _] = parts(&page(recording, Range::default()).unwrap());
    let data: Value = serde_json::from_str(&json).unwrap();
    let item = |table: &str, index: &Value| &data[table][usize::try_from(index.as_u64().unwrap()).unwrap()];
    let row_text = |index: &Value| {
        let runs = item("rows", index).as_array().unwrap();
        runs.iter().map(|run| run[2].as_str().unwrap()).collect::<String>().trim_end().to_owned()
    };

    let mut console = Console::replay(recording);
    let mut frame = item("frames", &data["opening"]);
    for (key, name) in keys {
        let Some(next) = frame["moves"].get(name) else { continue };
        frame = item("frames", next);

        let rows: Vec<String> =
            frame["screens"][0]["rows"].as_array().unwrap().iter().map(row_text).collect();
        console.press_as_on_page(SIZE, &[key]);
        let mut screen = console.rows((SIZE.0, SIZE.1 + 2));
        let tabs = screen.remove(1);
        assert_has(&tabs, &["Overview"]);
        assert_eq!(rows[0], screen[0], "{key} to {}", frame["id"]);

        // Below the title and the phases of the cycle, the console's scroll positions depend on the way that it came.
        if console.shell.view().scheduler.cycle.is_some() {
            let beside_queues = |row: &str| row.chars().skip(45).collect::<String>();
            for (of_page, of_console) in rows.iter().zip(&screen).take(4) {
                assert_eq!(beside_queues(of_page), beside_queues(of_console), "{key} to {}", frame["id"]);
            }
        }
    }
}

#[test]
fn phases_of_a_pod_that_waits_at_permit_do_not_run_into_the_next_cycle() {
    let page =
        page(schedscope_bundled::recordings::find("gang-permit").unwrap().bytes, Range::default()).unwrap();
    let [_, frames, _] = parts(&page);

    let numbers = frames.split("\"id\":\"cycle-").skip(1).map(|rest| rest.split(['-', '"']).next().unwrap());
    let numbers: Vec<u64> = numbers.map(|number| number.parse().unwrap()).collect();
    assert!(numbers.is_sorted() && numbers.last() > Some(&5), "{numbers:?}");
}

#[test]
fn last_phase_of_a_cycle_that_began_by_phases_is_one_step() {
    // The third cycle fails, so only PostFilter remains for `n`.
    let mut replay = Console::replay(&authored("n n s s s n n"));
    assert_has(&replay.press("n n s s s s"), &["[PostFilter]"]);
    assert_eq!(replay.backend.position().phases_inside, 0);
}

#[test]
fn step_back_from_a_binding_cycle_that_began_by_phases_leads_to_before_its_cycle() {
    let mut replay = Console::replay(&authored(&("s ".repeat(9) + "n")));
    assert_has(&replay.press(&("s ".repeat(10) + "b")), &["cycle 0"]);
}

#[test]
fn markup_is_escaped() {
    let page = page(&with_markup(), Range::default()).unwrap();
    assert!(!page.contains("<img") && !page.contains("<!--"));
    assert_eq!(page.matches("</script>").count(), 2);
    assert_has(&page, &["&quot;&gt;&lt;/title&gt;", "&amp;amp;{script}", "default/&lt;img&gt;"]);
}

#[test]
fn control_characters_reach_neither_the_frames_nor_the_timeline() {
    let recording = Console::record(&hostile::manifest(), |console| {
        console.press("n n n");
        console.backend.command(RecordCommand::Note("\u{202e}\x1b[2J".to_owned(), None));
    });

    let contents = contents(&page(&recording, Range::default()).unwrap());
    for forbidden in ["\u{202e}", "\u{2066}", "\u{9b}", "\x1b", "\\u001b"] {
        assert!(!contents.contains(forbidden), "{forbidden:?}");
    }
}

#[test]
fn page_has_nothing_that_its_frames_do_not_show() {
    let manifest = node("a", "4") + &pod("shown", "1", ", labels: {team: hidden-label}, uid: hidden-uid", "");
    let recording = Console::record(&manifest, |console| {
        console.press(":mark_--note_hidden-before n :mark_--note_shown-note :create_pod_hidden-pod n :mark_hidden-after");
    });
    assert_has(
        &String::from_utf8_lossy(&recording),
        &["hidden-label", "hidden-uid", "hidden-before", "hidden-pod"],
    );

    let contents =
        contents(&page(&recording, Range::new(PositionSpec::Cycle(1), PositionSpec::Cycle(1))).unwrap());
    assert_has(&contents, &["default/shown", "shown-note", "activeQ"]);
    assert!(!contents.contains("hidden-"));
}

#[test]
fn frames_name_no_key_or_command_of_the_console() {
    let contents = contents(&page(&with_markup(), Range::default()).unwrap());
    for control in ["Overview", "next pane", "? help", "quit", "Press :", ":fix", ":open", ":mode"] {
        assert!(!contents.contains(control), "{control}");
    }
}

#[test]
fn session_that_redacts_exports_a_redacted_page() {
    Console::record(&(node("zqnode", "4") + &pod("zqpod", "1", "", "")), |console| {
        console.press("n :cordon_zqnode tab tab :mark_zqmarker :mark_--note_zqnote");
        let names = ["zqnode", "zqpod", "zqmarker", "zqnote"];
        assert_has(&contents(&export_from(console, "a.html", "")), &names);

        let control = RecordingControl::new(header(), Masking::default(), None);
        console.backend.set_recording_control(control.with_redaction(true));
        let redacted = contents(&export_from(console, "a.html", ""));
        assert_has(&redacted, &["Names are pseudonyms.", "<b>Change</b> redacted", "marker 1"]);
        assert!(names.iter().all(|name| !redacted.contains(name)));
    });
}

#[test]
#[ignore = "slow"]
fn console_exports_its_whole_branch_in_the_format_of_the_extension() {
    Console::record(&sample::source().text, |console| {
        console.press("n :cordon_c-4 :mark_the_end n :goto_1");
        assert_has(
            &export_from(console, "my run.html", ""),
            &["<!DOCTYPE html>", "cordoned c-4", "#cycle-2"],
        );
        assert_has(&export_from(console, "a.cast", ""), &["{\"version\":3", "cycle 2: "]);
        assert_has(&export_from(console, "a.svg", "--from 1"), &["@keyframes"]);

        let report = export_from(console, "a.md", "--to the end");
        assert!(report.contains("## Cycle 1") && !report.contains("## Cycle 2"), "{report}");
        assert_has(&console.run("export a.pdf"), &[".html, .md, .cast or .svg"]);
    });
}

#[test]
fn replay_exports_the_branch_that_it_shows_with_new_notes() {
    let mut replay = Console::replay(&authored(TWO_BRANCHES));
    replay.press(":branch_0 :mark_--note_added");

    let report = export_from(&mut replay, "a.md", "");
    assert_has(&report, &["first-try", "added"]);
    assert!(!report.contains("second-try"), "{report}");
}

#[test]
fn canceled_export_leaves_no_file() {
    let mut replay = Console::replay(&authored("n n"));
    replay.backend.set_job(&JobHandle::cancel_when(|done| done > 500));

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.html");
    assert_has(&replay.run(&format!("export {}", path.display())), &["canceled"]);
    assert!(!path.exists());
}

#[test]
#[ignore = "slow"]
fn long_recording_is_refused_with_a_range_that_fits() {
    let pods: String = (0..260).map(|n| pod(&format!("web-{n}"), "8", "", "")).collect();
    let recording = record_until_idle(&(node("a", "4") + &pods), |_| {});
    let from = |cycle| page(&recording, Range::new(PositionSpec::Cycle(cycle), PositionSpec::End));

    assert_has(&page(&recording, Range::default()).unwrap_err().to_string(), &["--from start --to 200"]);
    assert_has(&from(10).unwrap_err().to_string(), &["--from 11 --to 210"]);
    assert_has(&from(259).unwrap(), &["#cycle-259", "#cycle-260"]);
}

#[test]
#[ignore = "slow: draws 2,500 frames"]
fn page_of_a_hundred_cycles_of_the_sample_is_smaller_than_2_mb() {
    // Pods of different sizes share fewer rows than replicas do.
    let pods: String = (1..=100).map(|n| pod(&format!("job-{n}"), &format!("{}m", 3 * n), "", "")).collect();
    let recording = record_until_idle(&(pods + &sample::source().text), |_| {});

    let page = page(&recording, Range::new(PositionSpec::Start, PositionSpec::Cycle(100))).unwrap();
    assert!(page.matches(" bound to ").count() > 80);
    assert!(page.len() < 2_000_000, "{} bytes", page.len());
}
