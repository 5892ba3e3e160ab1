//! Tests of whole screens while a real scheduler is stepped: what is visible, and that it stays in place.

use std::sync::Arc;

use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{Backend as _, ForkView, NavigateCommand, NoticeLevel, SandboxBackend, SessionView};
use schedscope_tui::panes::PaneId;
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, press, screen, session, type_command};
use super::live_view::on_live;

const SIZES: [(u16, u16); 4] = [(80, 24), (100, 24), (120, 36), (200, 60)];

struct Console {
    backend: SandboxBackend,
    shell: Shell,
    n_commands: u64,
}

impl Console {
    /// `web` fits on two nodes. `huge` tolerates no taint and fits nowhere, not even on the tainted nodes.
    fn new() -> Self {
        let tainted = |name| {
            format!(
                "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}}}\nspec: {{taints: [{{key: gpu, effect: NoSchedule}}]}}\n\
                 status: {{allocatable: {{cpu: '8', memory: 8Gi, pods: '9'}}}}\n---\n"
            )
        };
        let nodes = node("small", "2")
            + &node("large", "16")
            + &tainted("gpu-1")
            + &tainted("gpu-2")
            + &tainted("gpu-3");
        let pods = pod("web", "1", "", ", priority: 9")
            + &pod("huge", "40", "", ", priority: 5")
            + &pod("last", "1", "", "");
        let mut backend = SandboxBackend::new(sandbox(&(nodes + &pods)));
        Self { shell: dark_shell(backend.view(0)), backend, n_commands: 0 }
    }

    fn keys(&mut self, keys: &str, size: (u16, u16)) -> String {
        for effect in press(&mut self.shell, keys) {
            let ShellEffect::Session(command) = effect else { continue };
            self.backend.command(command);
            self.n_commands += 1;
            self.shell.on_view(Arc::new(self.backend.view(self.n_commands)));
        }
        screen(&mut self.shell, size)
    }
}

/// Returns the column and the row of a phase in the pipeline, which is the first place to name it.
fn position(screen: &str, phase: &str) -> Option<(usize, usize)> {
    screen.lines().enumerate().find_map(|(y, line)| Some((line[..line.find(phase)?].chars().count(), y)))
}

#[test]
fn one_key_shows_the_winner_its_scores_and_the_queues_at_every_size() {
    for size in SIZES {
        let text = Console::new().keys("n", size);
        for part in ["cycle 1", "large: it wins", "matrix", "small", "activeQ 2", "unschedulable 0"] {
            assert!(text.contains(part), "no {part:?} in\n{text}");
        }
    }
}

#[test]
fn pipeline_stays_in_place_from_one_step_to_the_next() {
    for (size, layout) in
        SIZES.into_iter().flat_map(|size| [(size, "set layout operate"), (size, "set layout teach")])
    {
        let mut console = Console::new();
        type_command(&mut console.shell, layout);
        let first = position(&console.keys("s s s", size), "Pop ");
        assert!(first.is_some());
        // These are PreScore, Score, Select and Assume.
        for _ in 0..4 {
            let text = console.keys("s", size);
            assert_eq!(position(&text, "Pop "), first, "{text}");
        }
    }
}

#[test]
fn queues_give_way_to_a_step_and_return_with_their_key() {
    let mut console = Console::new();
    assert!(!console.keys("n n", (80, 24)).contains("├ backoffQ"));
    let queues = console.keys("1", (80, 24));
    assert!(queues.contains("├ backoffQ") && queues.contains("├ cycle 2"), "{queues}");
    assert!(console.keys("n", (80, 24)).contains("├ matrix"));
}

#[test]
fn step_shows_its_outcome_above_any_other_pane() {
    let mut console = Console::new();
    let text = console.keys("5 n", (80, 24));
    assert!(text.contains(" 5 ┤") && text.contains("bound to large"), "{text}");
}

#[test]
fn unschedulable_pod_shows_its_root_cause_and_not_every_plugin_that_rejected_it() {
    for size in SIZES {
        let mut console = Console::new();
        console.keys("n n", size);
        let text = console.keys("1 z", size);
        assert!(
            text.contains("Insufficient cpu: requests 40") && !text.to_lowercase().contains("taint"),
            "{text}"
        );
    }
}

#[test]
fn status_bar_shows_a_rewind_in_words() {
    let status = |text: String| text.lines().next().unwrap().to_owned();
    let mut console = Console::new();
    let end = status(console.keys("n", (120, 36)));
    assert!(end.contains("newly bound 1") && !end.contains("rewound"), "{end}");
    assert!(status(console.keys("backspace", (80, 24))).contains("rewound"));
}

#[test]
fn long_verdict_is_wrapped() {
    let text = Console::new().keys("n n", (50, 24));
    let words = text.replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("3 untolerated taint(s), 2 Insufficient cpu"), "{text}");
}

#[test]
fn result_is_complete_above_the_keys_until_the_next_key() {
    let mut console = Console::new();
    let keys = console.keys("", (80, 24)).lines().last().unwrap().to_owned();
    console.shell.notify(NoticeLevel::Info, "word ".repeat(40));
    let text = console.keys("", (80, 24));
    assert_eq!((text.matches("word").count(), text.lines().last()), (40, Some(keys.as_str())), "{text}");
    assert!(!console.keys("j", (80, 24)).contains("word"));
}

#[test]
fn escape_returns_from_a_fork_to_the_overview_of_the_live_cluster() {
    let fork = SessionView { fork_view: Some(ForkView::Fork), ..on_live(session(2), false, "") };
    let mut shell = dark_shell(fork);
    press(&mut shell, "2");
    assert!(screen(&mut shell, (60, 24)).contains("esc live cluster"));
    assert_eq!(press(&mut shell, "esc"), [ShellEffect::Session(NavigateCommand::ToBranch(0).into())]);
    assert_eq!(shell.focused(), PaneId::Pending);
}

#[test]
fn misspelled_layout_gets_a_suggestion() {
    let mut console = Console::new();
    type_command(&mut console.shell, "set layout teech");
    assert!(screen(&mut console.shell, (120, 36)).contains("did you mean \"teach\"?"));
}
