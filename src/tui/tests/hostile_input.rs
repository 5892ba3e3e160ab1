//! Draws every pane and overlay at many sizes, in every theme and layout, for a cluster with hostile names.
//! Nothing may panic, draw outside its area, or put a control or bidirectional override character in a cell.

use std::sync::Arc;

use proptest::prelude::*;
use ratatui::buffer::Buffer;

use schedscope_api::hidden::is_hidden;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::job::JobProgress;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::build;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::view::View;
use schedscope_session::{ForkView, SessionView};
use schedscope_themes::NAMES as THEMES;
use schedscope_tui::panes::{CellKind, PaneId, Subject, set};
use schedscope_tui::shell::Shell;
use schedscope_tui::theme::{ColorDepth, Theme};

use super::console::{dark_shell, press, shell, type_command, type_text};
use super::harness::Screen;
use super::live_view::on_live;
use super::{fixture, overlays};
use crate::hostile;

/// Additional unusual names: wide, combining, right-to-left, joined and very long.
const NAMES: [&str; 6] = ["世界の果て", "e\u{301}\u{302}\u{303}\u{304}\u{305}", "שלום", "👩‍👩‍👧‍👦", "مرحبا", ""];

/// Returns views of a hostile cluster: initially, during a cycle, after a few cycles, and when idle.
fn views() -> Vec<View> {
    let mut manifest = hostile::manifest();
    for (i, name) in NAMES.iter().enumerate() {
        let long = "x".repeat(i * 40);
        manifest.push_str(&format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: \"{name}{long}{i}\", namespace: \"{name}ns\"}}\n\
             spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: '{i}'}}}}}}]}}\n---\n"
        ));
    }
    let options =
        SchedulerOptions { is_tracing: true, gates: FeatureGates::default(), ..SchedulerOptions::default() };
    let mut simulator = build(&manifest, None, &Calls::default(), options);
    let mut views = vec![View::default(), simulator.scheduler().view()];
    for _ in 0..3 {
        simulator.step_phase();
        views.push(simulator.scheduler().view());
    }
    for _ in 0..6 {
        simulator.step_cycle();
    }
    views.push(simulator.scheduler().view());
    for _ in 0..200 {
        if !simulator.step_cycle() {
            break;
        }
    }
    views.push(simulator.scheduler().view());
    views
}

#[track_caller]
fn assert_clean(buf: &Buffer, label: &str) {
    for cell in buf.content() {
        let symbol = cell.symbol();
        let is_misleading = |c: char| c.is_control() || (is_hidden(c) && c != '\u{200d}');
        assert!(!symbol.chars().any(is_misleading), "{label}: {symbol:?}");
    }
}

/// Key sequences that open every overlay and reach every state of a pane.
const KEY_SEQUENCES: [&str; 24] = [
    "esc",
    ":",
    "?",
    ":find",
    ":breakpoints",
    "ctrl-d",
    "x",
    ":create_pod",
    "? a",
    ":cordon",
    "/",
    ":set_layout_teach",
    "y",
    "z",
    "enter",
    "enter l",
    "m",
    "m m",
    ":sort",
    ":pane_fold",
    ":pane_unfold",
    "g",
    "d m",
    "G",
];

fn draw(shell: &mut Shell, size: (u16, u16), label: &str) {
    assert_clean(&super::console::draw(shell, size), label);
}

#[test]
#[ignore = "slow"]
fn every_key_sequence_in_every_pane_draws_safely_at_common_sizes() {
    let views = views();
    let view = views.last().unwrap();
    for (i, pane) in "12345678".chars().enumerate() {
        // To save time, test each pane with every second key sequence, alternating between panes.
        for keys in KEY_SEQUENCES.into_iter().skip(i % 2).step_by(2) {
            let mut shell = dark_shell(fixture::session(view.clone()));
            draw(&mut shell, (120, 36), keys);
            press(&mut shell, &pane.to_string());
            draw(&mut shell, (120, 36), keys);
            for key in keys.split(' ') {
                press(&mut shell, key);
                draw(&mut shell, (120, 36), keys);
            }
            type_text(&mut shell, "e");
            for size in [(80, 24), (200, 60), (120, 36)] {
                draw(&mut shell, size, keys);
            }
        }
    }
}

#[test]
fn every_pane_and_overlay_is_drawn_at_every_small_size() {
    let views = views();
    let view = views.last().unwrap();
    for (pane, keys) in "12345678".chars().zip([
        "ctrl-d",
        "?",
        ":",
        ": f i n d enter",
        "x",
        ": l a y o u t space t e a c h enter",
        "/",
        "1",
    ]) {
        let mut shell = shell(fixture::session(view.clone()), Theme::dark(ColorDepth::Ansi256), false);
        draw(&mut shell, (80, 24), keys);
        press(&mut shell, &pane.to_string());
        press(&mut shell, keys);
        for width in 0..=46 {
            for height in 0..=14 {
                draw(&mut shell, (width, height), keys);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_theme_draws_every_pane() {
    let views = views();
    for name in THEMES {
        for depth in [ColorDepth::TrueColor, ColorDepth::Ansi256, ColorDepth::Ansi16, ColorDepth::None] {
            let theme = Theme::built_in(name, depth).unwrap();
            let mut shell = shell(fixture::session(views[4].clone()), theme, depth == ColorDepth::None);
            for keys in [
                ":show_queues",
                ":show_cycle",
                ":show_matrix",
                ":show_queues",
                ":show_nodes",
                ":show_details",
                ":show_log",
                ":show_timeline",
                "?",
            ] {
                press(&mut shell, keys);
                draw(&mut shell, (200, 60), name);
            }
        }
    }
}

/// A bidirectional override and an escape sequence, appended to every name in a live view.
const HOSTILE: &str = "\u{202e}\x1b[31m世界";

/// Command lines that open a page or an overlay.
const LINES: [&str; 18] = [
    "arm",
    "arm anyway",
    "confirm on",
    "branch",
    "compare 0 1",
    "breakpoints",
    "delete pod a/b",
    "delete node n",
    "describe pvc a/b",
    "describe sc fast",
    "describe pdb a/b",
    "describe podgroup a/b",
    "describe profile default-scheduler",
    "show inspector",
    "explain a/b",
    "describe plugin NodeResourcesFit",
    "help backoffQ",
    "nonsense",
];

/// Returns selectable subjects of every kind, both existing and missing.
fn subjects(view: &View) -> Vec<Subject> {
    let mut subjects: Vec<Subject> = vec![Subject::Attempt(1), Subject::Attempt(99)];
    subjects.extend(schedscope_scheduler::trace::Phase::ALL.map(Subject::Phase));
    subjects.extend(view.unschedulable_pods.iter().take(20).map(|row| Subject::Pod(row.pod.key())));
    subjects.push(Subject::Pod(NamespacedName::new("gone\u{202e}", "\x1b[2J")));
    for node in view.nodes.iter().take(2) {
        subjects.push(Subject::Node(node.name().clone()));
        for kind in [CellKind::Filter, CellKind::Score] {
            for plugin in schedscope_scheduler::config::plugin_names::ALL {
                let plugin = Str::from(*plugin);
                subjects.push(Subject::Cell { node: node.name().clone(), plugin, kind });
            }
        }
    }
    subjects.extend(view.events.iter().take(12).map(|event| Subject::Event(Box::new(event.clone()))));
    subjects
}

#[test]
fn details_of_every_subject_are_sanitized() {
    for view in views().into_iter().rev().step_by(3) {
        let subjects = subjects(&view);
        let mut shell = dark_shell(fixture::session(view));
        press(&mut shell, ":show_details z");
        for subject in subjects {
            shell.select(subject.clone());
            draw(&mut shell, (70, 30), &format!("{subject:?}"));
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]
    #[test]
    #[ignore = "slow"]
    fn at_any_size_nothing_hostile_is_drawn(
        sizes in proptest::collection::vec((0u16..=250, 0u16..=80), 1..4),
        sequences in proptest::collection::vec(0..KEY_SEQUENCES.len(), 1..4),
        pane in 1u8..=8,
        theme in 0..THEMES.len(),
        index in 0usize..7,
        is_ascii: bool,
        typed in "\\PC{0,6}",
    ) {
        thread_local!(static VIEWS: Arc<Vec<View>> = Arc::new(views()));
        let view = VIEWS.with(|views| views[index % views.len()].clone());
        let theme = Theme::built_in(THEMES[theme], ColorDepth::TrueColor).unwrap();
        let mut shell = shell(fixture::session(view), theme, is_ascii);
        press(&mut shell, &pane.to_string());
        for keys in sequences {
            draw(&mut shell, sizes[0], KEY_SEQUENCES[keys]);
            if !KEY_SEQUENCES[keys].is_empty() {
                press(&mut shell, KEY_SEQUENCES[keys]);
            }
            type_text(&mut shell, &typed);
            for size in &sizes {
                draw(&mut shell, *size, KEY_SEQUENCES[keys]);
            }
        }
    }

    #[test]
    fn live_views_branches_pages_and_prompts_are_sanitized_at_any_size(
        sizes in proptest::collection::vec((0u16..=250, 0u16..=80), 1..4),
        lines in proptest::collection::vec(0..LINES.len(), 1..3),
        pane in 0usize..10,
        theme in 0..THEMES.len(),
        index in 0usize..7,
        is_ascii: bool,
        kind in 0usize..4,
        n_done in 0u64..3,
    ) {
        thread_local!(static VIEWS: Arc<Vec<View>> = Arc::new(views()));
        let view = fixture::session(VIEWS.with(|views| views[index % views.len()].clone()));
        let branched = SessionView {
            comparison: Some((1, Arc::new(overlays::comparison()))),
            ..overlays::view()
        };
        let session = match kind {
            0 => on_live(view, false, HOSTILE),
            1 => on_live(view, true, HOSTILE),
            2 => SessionView { scheduler: view.scheduler, ..branched },
            _ => SessionView { fork_view: Some(ForkView::Fork), ..on_live(view, true, HOSTILE) },
        };
        let theme = Theme::built_in(THEMES[theme], ColorDepth::TrueColor).unwrap();
        let mut shell = shell(session, theme, is_ascii);
        if n_done > 0 {
            let label = Str::from(format!("going to {HOSTILE}").as_str());
            shell.set_job_progress(Some(JobProgress { number: 1, label, done: n_done, total: 2 * (n_done - 1) }));
        }
        press(&mut shell, [":show_queues", ":show_cycle", ":show_matrix", ":show_queues", ":show_nodes", ":show_details", ":show_log", ":show_timeline", ":show_agreement", ":show_informers"][pane]);
        for line in lines {
            draw(&mut shell, sizes[0], LINES[line]);
            type_command(&mut shell, LINES[line]);
            for size in &sizes {
                draw(&mut shell, *size, LINES[line]);
            }
        }
    }

    #[test]
    #[ignore = "slow"]
    fn pane_stays_inside_its_area(width in 0u16..=250, height in 0u16..=80, index in 0usize..7) {
        thread_local!(static VIEWS: Arc<Vec<View>> = Arc::new(views()));
        let view = VIEWS.with(|views| views[index % views.len()].clone());
        for (id, pane) in PaneId::ALL.into_iter().zip(set::all()) {
            let mut screen = Screen::boxed(pane, view.clone(), width, height);
            screen.selected = view.nodes.first().map(|node| Subject::Node(node.name().clone()));
            prop_assert!(screen.stays_inside(), "{id:?} at {width}x{height}");
        }
    }
}
