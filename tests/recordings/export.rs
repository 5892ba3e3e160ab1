//! Tests that asciicast, SVG and Markdown exports of recordings are valid and reproducible.

use std::sync::LazyLock;

use proptest::prelude::*;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};
use serde_json::Value;

use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_debugger::search::{SeekResult, SeekTo};
use schedscope_debugger::{Debugger, PositionSpec};
use schedscope_recording::Compression;
use schedscope_recording::recorder::RecorderOptions;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::sample;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_tui::export::cast::{CastOptions, CastVersion};
use schedscope_tui::export::format::Export;
use schedscope_tui::export::markdown::MarkdownOptions;
use schedscope_tui::export::offscreen::RenderOptions;
use schedscope_tui::export::playback::Playback;
use schedscope_tui::export::{ExportError, Pacing, Range, ansi};
use schedscope_tui::theme::{ColorDepth, Theme};

use super::session::{Session, recorded};

const COLUMNS: u16 = 100;
const ROWS: u16 = 30;

pub fn render_options() -> RenderOptions {
    RenderOptions {
        columns: COLUMNS,
        rows: ROWS,
        theme: Theme::dark(ColorDepth::TrueColor),
        is_ascii: false,
        keys: Vec::new(),
    }
}

/// Records the sample cluster, with a marker and a note after three cycles.
fn sample_recording() -> Vec<u8> {
    static BYTES: LazyLock<Vec<u8>> = LazyLock::new(record_sample);
    BYTES.clone()
}

fn record_sample() -> Vec<u8> {
    let (mut sandbox, recorder, memory) = recorded(&sample::source().text, RecorderOptions::default());
    for _ in 0..3 {
        sandbox.step_cycle();
    }
    sandbox.mark("here");
    sandbox.note("look | at <this>");
    run_until_idle(&mut sandbox);
    sandbox.finish_recording("at rest");
    recorder.finish().unwrap();
    memory.bytes()
}

pub fn asciicast(bytes: &[u8], version: CastVersion, range: Range) -> Result<String, ExportError> {
    let options = CastOptions { render: render_options(), version, pacing: Pacing::default() };
    exported(bytes, &Export::Cast(options), range)
}

pub fn exported(bytes: &[u8], export: &Export, range: Range) -> Result<String, ExportError> {
    let recorded = RecordedSession::read_intact(bytes).unwrap();
    let registry = in_tree_registry();

    let mut out = Vec::new();
    export.write(&Playback::new(&recorded, &registry, range, &JobHandle::default())?, &mut out)?;
    Ok(String::from_utf8(out).unwrap())
}

/// Parses an asciicast into its header and events.
pub fn parsed(asciicast: &str) -> (Value, Vec<(f64, String, String)>) {
    let mut lines = asciicast.lines();
    let header = serde_json::from_str(lines.next().unwrap()).unwrap();
    let events = lines.map(|line| {
        let event: (f64, String, String) = serde_json::from_str(line).unwrap();
        event
    });
    (header, events.collect())
}

pub fn terminal() -> vt100::Parser {
    let size = |length| std::num::NonZero::new(length).unwrap();
    vt100::Parser::new(size(ROWS), size(COLUMNS), 0)
}

#[test]
#[ignore = "slow"]
fn asciicast_v2_and_v3_have_the_same_frames_and_timing() {
    let recording = sample_recording();
    let (header, events) = parsed(&asciicast(&recording, CastVersion::V3, Range::default()).unwrap());
    assert_eq!(header["version"], 3);
    assert_eq!(header["term"]["cols"], u64::from(COLUMNS));
    assert_eq!(header["term"]["rows"], u64::from(ROWS));
    assert_eq!(header["timestamp"], 1_767_225_600);
    assert_eq!(header["term"]["theme"]["palette"].as_str().unwrap().split(':').count(), 16);
    let (v2_header, v2_events) = parsed(&asciicast(&recording, CastVersion::V2, Range::default()).unwrap());
    assert_eq!((&v2_header["version"], &v2_header["width"]), (&Value::from(2), &Value::from(COLUMNS)));
    // Version 3 stores intervals and version 2 absolute times. Only version 3 has an exit status.
    let mut at = 0.0;
    assert_eq!(events.len(), v2_events.len() + 1);
    assert_eq!(events.last().map(|(_, code, data)| (code.as_str(), data.as_str())), Some(("x", "0")));
    for ((interval, code, data), (time, v2_code, v2_data)) in events.iter().zip(&v2_events) {
        assert!(*interval >= 0.0);
        at += interval;
        assert!((at - time).abs() < 1e-6, "{at} and {time}");
        assert_eq!((code, data), (v2_code, v2_data));
        assert!(["o", "m"].contains(&code.as_str()));
    }
    assert!(at > 1.0, "the asciicast lasts more than a second");
}

#[test]
fn asciicast_has_a_marker_for_each_cycle_marker_and_note() {
    let recording = sample_recording();
    let (_, events) = parsed(&asciicast(&recording, CastVersion::V3, Range::default()).unwrap());
    let markers: Vec<&str> =
        events.iter().filter(|(_, code, _)| code == "m").map(|(_, _, label)| label.as_str()).collect();
    assert!(markers.contains(&"marker: here") && markers.contains(&"note: look | at <this>"), "{markers:?}");
    let attempts: Vec<u64> = markers
        .iter()
        .filter_map(|label| label.strip_prefix("cycle ")?.split_once(':')?.0.parse().ok())
        .collect();
    assert!(attempts.len() > 10 && attempts.is_sorted(), "{attempts:?}");
    assert_eq!(attempts.first(), Some(&1));
    assert!(markers.iter().any(|label| label.contains(" bound to ")), "{markers:?}");
}

#[test]
fn asciicast_playback_shows_the_console() {
    let recording = sample_recording();
    let (_, events) = parsed(&asciicast(&recording, CastVersion::V3, Range::default()).unwrap());
    let mut terminal = terminal();
    let n_output = events.iter().filter(|(_, code, _)| code == "o").count();
    let mut n_played = 0;
    for (_, _, data) in events.iter().filter(|(_, code, _)| code == "o") {
        n_played += 1;
        if n_played == n_output {
            break;
        }
        terminal.process(data.as_bytes());
        let screen = terminal.screen();
        assert!(screen.alternate_screen() && screen.hide_cursor());
        if n_played > 1 {
            assert!(screen.contents().contains("replay test"), "{}", screen.contents());
        }
    }
    let last = terminal.screen().contents();
    assert!(last.contains("activeQ") && last.contains("unschedulable"), "{last}");
    let (_, _, end) = events.iter().rfind(|(_, code, _)| code == "o").unwrap();
    terminal.process(end.as_bytes());
    assert!(!terminal.screen().alternate_screen() && !terminal.screen().hide_cursor());
}

#[test]
#[ignore = "slow"]
fn asciicast_export_is_deterministic() {
    let recording = sample_recording();
    let one = asciicast(&recording, CastVersion::V3, Range::default()).unwrap();
    assert!(one == asciicast(&recording, CastVersion::V3, Range::default()).unwrap());
}

#[test]
#[ignore = "slow"]
fn a_position_is_after_the_same_cycle_in_an_export_and_in_the_debugger() {
    let (recording, registry) = (sample_recording(), in_tree_registry());
    let session = RecordedSession::read(&recording[..]).unwrap();
    let seek = |position: &PositionSpec| {
        let mut debugger = Debugger::of_recording(&session, &registry, HistoryLimits::default()).unwrap();
        let is_found = debugger.seek(&SeekTo::At(position.clone())) != SeekResult::NotFound;
        is_found.then(|| debugger.target().scheduler().counts().cycles)
    };
    let export = |position: &PositionSpec| {
        let range = Range::new(PositionSpec::Start, position.clone());
        let cast = asciicast(&recording, CastVersion::V3, range).ok()?;
        let (_, events) = parsed(&cast);
        Some(events.iter().filter(|(_, code, label)| code == "m" && label.starts_with("cycle ")).count()
            as u64)
    };
    let position = |text: &str| text.parse::<PositionSpec>().unwrap();
    for (text, cycles) in [
        ("start", 0),
        ("0%", 0),
        ("0", 0),
        ("0s", 0),
        ("6", 6),
        ("cycle:6", 6),
        ("HERE", 3),
        ("marker:here", 3),
    ] {
        assert_eq!([seek(&position(text)), export(&position(text))], [Some(cycles); 2], "{text}");
    }
    for text in ["25%", "50%", "100%", "0.5s", "1h", "input:100", "end"] {
        assert_eq!(Some(seek(&position(text)).unwrap()), export(&position(text)), "{text}");
    }
    for text in ["1000", "input:1000000", "nowhere", "2001-01-01T00:00:00Z", "2101-01-01T00:00:00Z"] {
        assert_eq!([seek(&position(text)), export(&position(text))], [None; 2], "{text}");
    }
    for text in ["", "1.5", "-1", "101%", "cycle:x"] {
        assert!(text.parse::<PositionSpec>().is_err(), "{text}");
    }
}

#[test]
fn export_range_is_respected_and_invalid_positions_are_errors() {
    let recording = sample_recording();
    let range = |from, to| asciicast(&recording, CastVersion::V3, Range::new(from, to));
    let markers = |asciicast: String| {
        let (_, events) = parsed(&asciicast);
        events.into_iter().filter(|(_, code, _)| code == "m").map(|(_, _, label)| label).collect::<Vec<_>>()
    };
    let some = markers(range(PositionSpec::Cycle(2), PositionSpec::Cycle(5)).unwrap());
    let is_cycle = |label: &&String| label.starts_with("cycle ");
    assert_eq!(some.iter().filter(is_cycle).count(), 3, "{some:?}");
    assert!(some.iter().any(|label| label.starts_with("cycle 5: ")), "{some:?}");
    let error = |from, to| range(from, to).unwrap_err().to_string();
    let nowhere = PositionSpec::Marker("nowhere".to_owned());
    assert_eq!(
        error(PositionSpec::Start, nowhere),
        "the recording has no marker \"nowhere\": its markers are here"
    );
    assert!(
        error(PositionSpec::Cycle(1_000_000), PositionSpec::End).contains("has no cycle 1000000: it has ")
    );
    assert_eq!(error(PositionSpec::End, PositionSpec::Start), "start is not after end");
    assert!(range(PositionSpec::Marker("here".to_owned()), PositionSpec::End).is_ok());
}

#[test]
#[ignore = "slow"]
fn recording_with_rewinds_can_be_exported() {
    for seed in 0..3 {
        let mut session = Session::new(seed, Compression::Zstd);
        session.run(300);
        let bytes = session.finish();
        assert!(asciicast(&bytes, CastVersion::V3, Range::default()).is_ok());
    }
}

/// Returns the tags of `xml` and asserts that it is well-formed. Supports only the subset that the SVG export
/// uses.
fn tags(xml: &str) -> Vec<String> {
    let mut tags = Vec::new();
    let mut open: Vec<String> = Vec::new();
    let mut rest = xml;
    while let Some(at) = rest.find('<') {
        let text = &rest[..at];
        for entity in text.split('&').skip(1) {
            let name = entity.split(';').next().unwrap();
            assert!(["amp", "lt", "gt", "quot"].contains(&name), "{name}");
        }
        assert!(!text.contains('>'));
        let end = at + rest[at..].find('>').expect("a tag ends");
        let tag = &rest[at + 1..end];
        assert!(!tag.contains('<'));
        match tag.strip_prefix('/') {
            Some(name) => assert_eq!(open.pop().as_deref(), Some(name)),
            None if tag.ends_with('/') => {}
            None => open.push(tag.split_whitespace().next().unwrap().to_owned()),
        }
        tags.push(tag.to_owned());
        rest = &rest[end + 1..];
    }
    assert!(open.is_empty() && rest.trim().is_empty());
    tags
}

#[test]
fn svg_is_well_formed_and_shows_the_requested_position() {
    let recording = sample_recording();
    let show = |at: &PositionSpec, theme: Theme| {
        let options = RenderOptions { theme, ..render_options() };
        exported(&recording, &Export::Svg(options), Range::new(at.clone(), at.clone())).unwrap()
    };
    let dark = || Theme::dark(ColorDepth::TrueColor);
    let start = show(&PositionSpec::Start, dark());
    let third = show(&PositionSpec::Cycle(3), dark());
    let light = show(&PositionSpec::Cycle(3), Theme::light(ColorDepth::TrueColor));
    for xml in [&start, &third, &light] {
        let tags = tags(xml);
        assert!(tags.iter().filter(|tag| tag.starts_with("text ")).count() > 50);
        assert!(tags[0].contains("width=\"918\" height=\"558\""), "{}", tags[0]);
    }
    assert!(start != third && third != light);
    assert!(light.contains("fill=\"#fbfaf7\""), "the background of the light theme");
    assert!(third == show(&PositionSpec::Cycle(3), dark()));
    // The marker is at the same cycle, and the export shows it.
    assert!(show(&PositionSpec::Marker("here".to_owned()), dark()).contains("here: look"));
    let nowhere = PositionSpec::Input(10_000_000);
    assert!(
        exported(&recording, &Export::Svg(render_options()), Range::new(nowhere.clone(), nowhere)).is_err()
    );
}

pub fn report(bytes: &[u8], nodes_max: usize, range: Range) -> String {
    exported(bytes, &Export::Markdown(MarkdownOptions { nodes_max }), range).unwrap()
}

#[test]
fn markdown_has_verdicts_scores_and_outcome_per_cycle_and_notes() {
    let recording = sample_recording();
    let text = report(&recording, 20, Range::default());
    let headings: Vec<&str> = text.lines().filter(|line| line.starts_with("## Cycle ")).collect();
    for (index, heading) in headings.iter().enumerate() {
        assert!(heading.starts_with(&format!("## Cycle {}: ", index + 1)), "{heading}");
    }
    assert!(headings.len() > 10);
    assert!(headings.iter().any(|heading| heading.contains(", bound to ")));
    assert!(headings.iter().any(|heading| heading.contains(", unschedulable")));
    assert!(text.contains("> **Marker:** here at ") && text.contains("> **Note:** look \\| at \\<this\\>\n"));
    assert!(text.contains("NodeResourcesFit") && text.contains("Insufficient"));
    let (before, after) = text.split_once("> **Marker:** here").unwrap();
    assert!(
        before.contains("## Cycle 3: ") && !before.contains("## Cycle 4: ") && after.contains("## Cycle 4: ")
    );
    // Every table row has as many cells as the header.
    let mut cells = None;
    for line in text.lines() {
        let n = line.replace("\\|", "").matches('|').count();
        if !line.starts_with('|') {
            cells = None;
            continue;
        }
        assert_eq!(*cells.get_or_insert(n), n, "{line}");
    }
}

#[test]
fn markdown_score_totals_are_the_sums_of_their_rows() {
    let text = report(&sample_recording(), 1000, Range::default());
    let mut lines = text.lines();
    let mut n_rows = 0;
    while let Some(line) = lines.next() {
        if !line.starts_with("### Score") {
            continue;
        }
        let table = lines.by_ref().skip(3).take_while(|line| line.starts_with('|'));
        for row in table {
            let cells: Vec<i64> =
                row.trim_matches('|').split('|').skip(1).map(|cell| cell.trim().parse().unwrap()).collect();
            let (total, parts) = cells.split_last().unwrap();
            assert_eq!(parts.iter().sum::<i64>(), *total, "{row}");
            n_rows += 1;
        }
    }
    assert!(n_rows > 10);
}

#[test]
fn nodes_with_the_same_verdict_share_a_row_above_the_limit() {
    let recording = sample_recording();
    let short = report(&recording, 2, Range::new(PositionSpec::Cycle(1), PositionSpec::Cycle(4)));
    assert!(short.contains(" more | "), "{short}");
    assert!(short.len() < report(&recording, 50, Range::default()).len());
    assert!(!short.contains("## Cycle 5"));
}

fn any_cell() -> impl Strategy<Value = (&'static str, Style)> {
    let color = prop_oneof![
        Just(Color::Reset),
        Just(Color::Red),
        Just(Color::LightBlue),
        any::<u8>().prop_map(Color::Indexed),
        any::<(u8, u8, u8)>().prop_map(|(r, g, b)| Color::Rgb(r, g, b)),
    ];
    let modifier = prop_oneof![
        Just(Modifier::empty()),
        Just(Modifier::BOLD),
        Just(Modifier::DIM | Modifier::ITALIC),
        Just(Modifier::UNDERLINED | Modifier::REVERSED),
    ];
    let symbol = prop_oneof![Just("a"), Just(" "), Just("─"), Just("世"), Just("é"), Just("✓")];
    (symbol, color.clone(), color, modifier)
        .prop_map(|(symbol, fg, bg, modifier)| (symbol, Style::new().fg(fg).bg(bg).add_modifier(modifier)))
}

proptest! {
    #[test]
    #[ignore = "slow"]
    fn ansi_difference_transforms_one_screen_into_the_next(
        screens in proptest::collection::vec(
            proptest::collection::vec((0..COLUMNS - 1, 0..ROWS, any_cell()), 0..60), 1..5)
    ) {
        let area = Rect::new(0, 0, COLUMNS, ROWS);
        let mut shown = Buffer::empty(area);
        let mut terminal = terminal();
        terminal.process(ansi::BEGIN.as_bytes());
        for cells in screens {
            let mut next = Buffer::empty(area);
            for (x, y, (symbol, style)) in cells {
                next.set_string(x, y, symbol, style);
            }
            terminal.process(ansi::difference(&shown, &next).as_bytes());
            let mut x_skipped = None;
            for position in area.positions() {
                if x_skipped == Some((position.x, position.y)) {
                    continue;
                }
                let expected = &next[position];
                let actual = terminal.screen().cell(position.y, position.x).unwrap();
                if expected.symbol() == "世" {
                    x_skipped = Some((position.x + 1, position.y));
                }
                let symbol = if actual.contents().is_empty() { " " } else { actual.contents() };
                prop_assert_eq!(symbol, expected.symbol(), "at {}", position);
                // Terminals differ on cells that are both bold and dim. In this one, the later attribute
                // wins.
                let is_bold = expected.modifier.contains(Modifier::BOLD) && !expected.modifier.contains(Modifier::DIM);
                prop_assert_eq!(actual.bold(), is_bold);
                prop_assert_eq!(actual.inverse(), expected.modifier.contains(Modifier::REVERSED));
                if let Color::Rgb(r, g, b) = expected.bg {
                    prop_assert_eq!(actual.bgcolor(), vt100::Color::Rgb(r, g, b));
                }
            }
            shown = next;
        }
    }
}
