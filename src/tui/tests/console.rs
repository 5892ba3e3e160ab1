//! Helpers that drive the full console, and tests that it never panics under arbitrary keys, sizes and clicks.

use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_api::objects::{Node, ObjectMeta, Pod};
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::view::{Counts, QueueRow, View};
use schedscope_session::SessionView;
use schedscope_tui::keymap::key::Code;
use schedscope_tui::keymap::{Key, load};
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::{MouseInput, Shell, ShellEffect};
use schedscope_tui::theme::{ColorDepth, Theme};

/// Returns a queue row for a pod called `name`.
fn row(name: &str) -> QueueRow {
    let key = NamespacedName::new("shop", name);
    let metadata = ObjectMeta {
        name: key.name,
        namespace: key.namespace,
        uid: Str::from(name),
        ..ObjectMeta::default()
    };
    QueueRow {
        pod: Arc::new(Pod { metadata, ..Pod::default() }),
        attempts: 1,
        since: Time::from_secs(10),
        backoff_expiration: None,
        backoff_duration: None,
        is_error_backoff: false,
        consecutive_errors: 0,
        gated_by: None,
        unschedulable_plugins: vec![Str::from("NodeResourcesFit")],
        pending_plugins: Vec::new(),
        nominated_node: None,
        message: Some(Str::from("0/3 nodes are available: 3 Insufficient cpu.")),
        flush_at: None,
    }
}

/// Returns a session view with `n` pods in each queue and `n` nodes.
pub fn session(n: usize) -> SessionView {
    // Use hostile names with a bidirectional override and an escape sequence.
    let rows =
        |queue: &str| (0..n).map(|i| row(&format!("{queue}-{i}-\u{202e}\x1b[31m世界"))).collect::<Vec<_>>();
    let node = |i: usize| {
        let metadata = ObjectMeta { name: Str::from(format!("node-{i}")), ..ObjectMeta::default() };
        Arc::new(NodeInfo::with_node(Arc::new(Node { metadata, ..Node::default() })))
    };
    let view = View {
        now: Time::from_secs(20),
        counts: Counts { active: n, backoff: n, unschedulable: n, nodes: n, ..Counts::default() },
        active_q: rows("a"),
        backoff_q: rows("b"),
        unschedulable_pods: rows("u"),
        nodes: (0..n).map(node).collect(),
        ..View::default()
    };
    SessionView {
        elapsed: Duration::from_secs(20),
        next_timeout: Some((Duration::from_secs(3), Str::from("flush"))),
        ..SessionView::new(Str::from("sample"), Arc::new(super::fixture::indexed(view)))
    }
}

/// Presses a sequence of keys, given in keymap file syntax. A word such as `:show_log` is submitted as a command
/// line, with spaces for its underscores.
pub fn press(shell: &mut Shell, keys: &str) -> Vec<ShellEffect> {
    let press = |word: &str| match word.strip_prefix(':').filter(|line| !line.is_empty()) {
        Some(line) => type_command(shell, &line.replace('_', " ")),
        None => shell.on_key(Key::parse(word).unwrap()),
    };
    keys.split_whitespace().flat_map(press).collect()
}

pub fn type_text(shell: &mut Shell, text: &str) {
    for c in text.chars() {
        shell.on_key(Key::plain(Code::Char(c)));
    }
}

/// Types a command line and submits it.
pub fn type_command(shell: &mut Shell, line: &str) -> Vec<ShellEffect> {
    press(shell, ":");
    type_text(shell, line);
    press(shell, "enter")
}

pub fn draw(shell: &mut Shell, (width, height): (u16, u16)) -> Buffer {
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    shell.draw(&mut buf);
    buf
}

/// Renders a screen of the given size as text, without trailing spaces.
pub fn screen(shell: &mut Shell, (width, height): (u16, u16)) -> String {
    let buf = draw(shell, (width, height));
    let rows = buf.content().chunks(usize::from(width).max(1));
    rows.map(|row| {
        let line: String = row.iter().map(|cell| cell.symbol()).collect();
        line.trim_end().to_owned() + "\n"
    })
    .collect()
}

/// Compares `screen` with the snapshot called `name`.
pub fn snapshot(name: impl AsRef<str>, screen: &str) {
    insta::with_settings!({ prepend_module_to_snapshot => false, omit_expression => true }, {
        insta::assert_snapshot!(name.as_ref(), screen);
    });
}

/// Returns a console for the session view.
pub fn shell(view: SessionView, theme: Theme, is_ascii: bool) -> Shell {
    Shell::new(
        Arc::new(view),
        Appearance { is_motion_reduced: false, ..Appearance::with_theme(theme, is_ascii) },
    )
}

/// Returns a console with the dark theme and Unicode glyphs.
pub fn dark_shell(view: SessionView) -> Shell {
    Shell::new(Arc::new(view), Appearance::new(ColorDepth::TrueColor))
}

#[derive(Clone, Debug)]
enum Step {
    Key(Key),
    Mouse(MouseInput, u16, u16),
    Paste(String),
    View(usize),
    Wait(u16),
    Resize(u16, u16),
}

fn any_step() -> impl Strategy<Value = Step> {
    let bound: Vec<Key> = load::built_in().bindings().iter().map(|binding| binding.key).collect();
    let mouse_event = prop_oneof![
        Just(MouseInput::Click),
        Just(MouseInput::ScrollUp),
        Just(MouseInput::ScrollDown),
        Just(MouseInput::ScrollLeft),
        Just(MouseInput::ScrollRight),
    ];
    prop_oneof![
        8 => proptest::sample::select(bound).prop_map(Step::Key),
        3 => any::<char>().prop_map(|c| Step::Key(Key::plain(Code::Char(c)))),
        2 => (mouse_event, 0u16..260, 0u16..90).prop_map(|(mouse_event, x, y)| Step::Mouse(mouse_event, x, y)),
        1 => ".{0,30}".prop_map(Step::Paste),
        1 => (0usize..60).prop_map(Step::View),
        1 => (0u16..2_000).prop_map(Step::Wait),
        2 => (0u16..=250, 0u16..=80).prop_map(|(width, height)| Step::Resize(width, height)),
    ]
}

fn assert_clean(buf: &Buffer) {
    for cell in buf.content() {
        assert!(cell.symbol().chars().all(|c| !c.is_control() && c != '\u{202e}'), "{:?}", cell.symbol());
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    #[test]
    fn arbitrary_keys_clicks_and_sizes_never_panic(steps in proptest::collection::vec(any_step(), 1..30)) {
        let mut shell = dark_shell(session(5));
        let (mut width, mut height, mut now) = (80, 24, Duration::ZERO);
        for step in steps {
            match step {
                Step::Key(key) => drop(shell.on_key(key)),
                Step::Mouse(mouse_event, x, y) => drop(shell.on_mouse(mouse_event, x, y)),
                Step::Paste(text) => drop(shell.on_paste(&text)),
                Step::View(n) => shell.on_view(Arc::new(session(n))),
                Step::Wait(millis) => {
                    now += Duration::from_millis(millis.into());
                    shell.set_now(now);
                }
                Step::Resize(w, h) => (width, height) = (w, h),
            }
            assert_clean(&draw(&mut shell, (width, height)));
        }
    }
}

#[test]
fn every_size_can_be_drawn() {
    let mut shell = dark_shell(session(30));
    // Test every size around the minimum and a sample of larger ones. The layout has its own exhaustive test.
    let small = (0..=42).flat_map(|width| (0..=12).map(move |height| (width, height)));
    let large =
        (43..=250).step_by(23).flat_map(|width| (13..=80).step_by(12).map(move |height| (width, height)));
    for (width, height) in small.chain(large) {
        shell.draw(&mut Buffer::empty(Rect::new(0, 0, width, height)));
    }
}

#[test]
fn ascii_mode_draws_only_ascii_around_the_panes() {
    let mut shell = shell(session(0), Theme::mono(), true);
    let buf = draw(&mut shell, (120, 36));
    let foreign: Vec<_> =
        buf.content().iter().map(|cell| cell.symbol()).filter(|symbol| !symbol.is_ascii()).collect();
    assert_eq!(foreign, Vec::<&str>::new());
}
