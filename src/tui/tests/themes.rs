//! Draws every pane and overlay in every theme at 80x24, 120x36 and 200x60. The text must be the same in all
//! themes, and the styles must match their snapshots.
//!
//! A snapshot lists each style on a screen with its number of cells, so a missing or misplaced style changes
//! a count.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};

use schedscope_sandbox::job::JobProgress;
use schedscope_session::SessionView;
use schedscope_tui::shell::Shell;
use schedscope_tui::theme::library::Themes;
use schedscope_tui::theme::{ColorDepth, MONO, Theme};

use super::console::{draw, shell, snapshot, type_text};
use super::fixture::{Stage, scheduler};
use super::harness::{describe, text_plane};
use super::live_view::on_live;
use super::{fixture, overlays};

const SIZES: [(u16, u16); 3] = [(80, 24), (120, 36), (200, 60)];

/// Returns all built-in themes.
fn themes() -> Vec<Theme> {
    let built_in = Themes::default();
    built_in.names().map(|name| built_in.load(name, ColorDepth::TrueColor).unwrap().0).collect()
}

/// A screen to test: a session view, a command line to enter, and keys to press.
struct Case {
    name: &'static str,
    session: SessionView,
    line: &'static str,
    keys: &'static str,
}

fn cases() -> Vec<Case> {
    let at = |stage| fixture::session(scheduler(stage));
    let case = |name, session, line, keys| Case { name, session, line, keys };
    let compared =
        SessionView { comparison: Some((1, Arc::new(overlays::comparison()))), ..overlays::view() };
    vec![
        case("start", at(Stage::Filtered), "", ""),
        case("queues", at(Stage::Filtered), "", ":show_queues z"),
        case("cycle", at(Stage::Preempted), "", ":show_cycle z"),
        case("matrix of verdicts", at(Stage::Filtered), "", ":show_matrix z"),
        case("matrix of scores", at(Stage::Scored), "", ":show_matrix z"),
        case("waiting", at(Stage::Bound), "", ":show_queues z"),
        case("nodes", at(Stage::Filtered), "", ":show_nodes z"),
        case("table of nodes", at(Stage::Filtered), "", ":show_nodes m z"),
        case("details of a pod", at(Stage::Preempted), "", ":show_queues enter z"),
        case("details of a cell", at(Stage::Scored), "", ":show_matrix enter z"),
        case("log", at(Stage::Bound), "", ":show_log z"),
        case("timeline", at(Stage::Bound), "", ":show_timeline z"),
        case("live cluster", on_live(at(Stage::Filtered), false, ""), "", ""),
        case("armed live cluster", on_live(at(Stage::Filtered), true, ""), "", ""),
        case("agreement", on_live(at(Stage::Filtered), false, ""), "", ":show_agreement z"),
        case("kinds", on_live(at(Stage::Filtered), true, ""), "", ":show_informers z"),
        case("arming", on_live(at(Stage::Filtered), false, ""), "arm", ""),
        case("confirmation", at(Stage::Filtered), "delete pod shop/search-1", ""),
        case("branches", overlays::view(), "branch", ""),
        case("breakpoints", overlays::view(), "breakpoints", ""),
        case("branch comparison", compared, "", ""),
        case("long error", at(Stage::Filtered), "set x", ""),
        case("help", at(Stage::Filtered), "", "?"),
        case("command line", at(Stage::Filtered), "", ":"),
        case("finder", at(Stage::Filtered), "", ":find"),
        case("glossary entry", at(Stage::Filtered), "help backoffQ", ""),
    ]
}

fn open(case: &Case, theme: Theme) -> Shell {
    let mut shell = shell(case.session.clone(), theme, false);
    // The comparison overlay opens only when a newer view introduces it.
    if case.session.comparison.is_some() {
        let before = SessionView { comparison: None, ..case.session.clone() };
        shell.on_view(Arc::new(before));
        shell.on_view(Arc::new(case.session.clone()));
    }
    draw(&mut shell, SIZES[1]);
    if !case.line.is_empty() {
        press(&mut shell, ":");
        type_text(&mut shell, case.line);
        press(&mut shell, "enter");
    }
    if !case.keys.is_empty() {
        press(&mut shell, case.keys);
    }
    shell
}

fn press(shell: &mut Shell, keys: &str) {
    for key in keys.split(' ') {
        super::console::press(shell, key);
        draw(shell, SIZES[1]);
    }
}

/// Lists the styles of non-blank cells with their counts, most common first.
fn styles(buf: &Buffer) -> String {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for cell in buf.content().iter().filter(|cell| cell.symbol() != " ") {
        *counts.entry(describe(&cell.style())).or_default() += 1;
    }
    let mut all: Vec<_> = counts.into_iter().collect();
    all.sort_by_key(|(style, n)| (std::cmp::Reverse(*n), style.clone()));
    all.into_iter().fold(String::new(), |mut out, (style, n)| {
        writeln!(out, "  {n:>5} {style}").ok();
        out
    })
}

#[test]
fn every_pane_and_overlay_matches_snapshots_in_every_theme_and_size() {
    let cases = cases();
    let mut texts: BTreeMap<(usize, usize), String> = BTreeMap::new();
    // Without colors, pods and the layers of a chart differ by their glyphs.
    let mut other_lines = String::new();
    for theme in themes() {
        let name = theme.name().to_owned();
        let mut report = String::new();
        for (at, case) in cases.iter().enumerate() {
            let mut shell = open(case, theme.clone());
            for (size_index, size) in SIZES.into_iter().enumerate() {
                let buf = draw(&mut shell, size);
                writeln!(report, "{} {}x{}", case.name, size.0, size.1).ok();
                report.push_str(&styles(&buf));
                let text = text_plane(&buf);
                let first = texts.entry((at, size_index)).or_insert_with(|| text.clone());
                if theme.depth() == ColorDepth::None {
                    for (_, line) in first.lines().zip(text.lines()).filter(|(usual, line)| usual != line) {
                        writeln!(other_lines, "{} {}x{} {line}", case.name, size.0, size.1).ok();
                    }
                } else {
                    assert_eq!(*first, text, "{}: the theme changes the text", case.name);
                }
            }
        }
        snapshot(format!("theme_{name}"), &report);
    }
    let text: String = texts
        .iter()
        .map(|((at, size_index), text)| {
            let (width, height) = SIZES[*size_index];
            format!("{} {width}x{height}\n{text}", cases[*at].name)
        })
        .collect();
    snapshot("screens", &text);
    snapshot("screens_without_color", &other_lines);
}

/// Returns the relative luminance of an RGB color, as defined by the W3C accessibility guidelines.
fn luminance(color: Color) -> Option<f64> {
    let Color::Rgb(r, g, b) = color else { return None };
    let part = |value: u8| {
        let value = f64::from(value) / 255.0;
        if value <= 0.03928 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
    };
    Some(0.2126 * part(r) + 0.7152 * part(g) + 0.0722 * part(b))
}

#[test]
#[ignore = "slow"]
fn text_has_enough_contrast_in_every_theme() {
    let is_text = |symbol: &str| symbol.chars().any(char::is_alphanumeric);
    for theme in themes().into_iter().filter(|theme| theme.name() != MONO) {
        let name = theme.name().to_owned();
        for case in cases() {
            let mut shell = open(&case, theme.clone());
            let buf = draw(&mut shell, (120, 36));
            for cell in buf.content().iter().filter(|cell| is_text(cell.symbol())) {
                let (fg, bg) = (luminance(cell.fg).unwrap(), luminance(cell.bg).unwrap());
                let (light, dark) = (fg.max(bg), fg.min(bg));
                let ratio = (light + 0.05) / (dark + 0.05);
                assert!(
                    ratio >= 3.0,
                    "{name}, {}: {:?} is {} with a contrast of {ratio:.2}",
                    case.name,
                    cell.symbol(),
                    describe(&cell.style())
                );
            }
        }
    }
}

#[test]
fn selection_and_focus_are_visible_without_colors() {
    for case in cases() {
        let mut shell = open(&case, Theme::mono());
        for size in SIZES {
            let buf = draw(&mut shell, size);
            let marks =
                |modifier| buf.content().iter().filter(|cell| cell.modifier.contains(modifier)).count();
            let has_no_color = |cell: &Cell| cell.fg == Color::Reset && cell.bg == Color::Reset;
            assert!(buf.content().iter().all(has_no_color), "{}", case.name);
            assert!(marks(Modifier::BOLD) > 0, "{}: nothing stands out", case.name);
            assert!(marks(Modifier::REVERSED) > 0, "{}: nothing is selected", case.name);
        }
    }
}

#[test]
fn every_theme_file_is_built_in_and_tested() {
    let mut files: Vec<String> = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../themes"))
        .unwrap()
        .map(|entry| entry.unwrap().path().file_stem().unwrap().to_string_lossy().into_owned())
        .filter(|name| !["Cargo", "lib"].contains(&name.as_str()))
        .chain([MONO.to_owned()])
        .collect();
    files.sort();
    let mut tested: Vec<String> = themes().iter().map(|theme| theme.name().to_owned()).collect();
    tested.sort();
    assert_eq!(files, tested);
}

#[test]
#[ignore = "slow"]
fn progress_is_visible_in_every_theme_at_every_size() {
    for theme in themes() {
        let name = theme.name().to_owned();
        let case = cases().swap_remove(0);
        let mut shell = open(&case, theme);
        shell.set_job_progress(Some(JobProgress {
            number: 1,
            label: "going to 62 %".into(),
            done: 1,
            total: 4,
        }));
        for size in SIZES {
            let text = text_plane(&draw(&mut shell, size));
            assert!(text.contains("25 %  esc to cancel"), "{name}: {text}");
        }
    }
}
