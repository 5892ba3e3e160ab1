//! Tests of whole screens while a real scheduler is stepped: what is visible, and that it stays in place.

use std::sync::Arc;

use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{Backend as _, SandboxBackend};
use schedscope_tui::shell::{Effect, Shell};

use super::console::{dark_shell, press, screen, type_command};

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
            let Effect::Session(command) = effect else { continue };
            self.backend.command(command);
            self.n_commands += 1;
            self.shell.on_view(Arc::new(self.backend.view(self.n_commands)));
        }
        screen(&mut self.shell, size)
    }
}

/// Returns the positions of the pane numbers in the frames.
fn pane_positions(screen: &str) -> Vec<(usize, usize, char)> {
    let mut positions = Vec::new();
    for (y, line) in screen.lines().enumerate() {
        for (x, cells) in line.chars().collect::<Vec<_>>().windows(4).enumerate() {
            if let [' ', number @ '1'..='9', ' ', '╮' | '┤' | '╯' | '─'] = cells
                && (cells[3] != '─' || x + 4 == line.chars().count())
            {
                positions.push((x, y, *number));
            }
        }
    }
    positions
}

#[test]
fn one_key_shows_the_winner_its_scores_and_the_queues_at_every_size() {
    for size in SIZES {
        let text = Console::new().keys("n", size);
        for part in ["cycle 1", "large wins", "matrix", "small", "activeQ 2", "unschedulable 0"] {
            assert!(text.contains(part), "no {part:?} in\n{text}");
        }
    }
}

#[test]
fn panes_stay_in_place_from_one_step_to_the_next() {
    for (size, layout) in
        SIZES.into_iter().flat_map(|size| [(size, "layout operate"), (size, "layout teach")])
    {
        let mut console = Console::new();
        type_command(&mut console.shell, layout);
        let first = pane_positions(&console.keys("s", size));
        assert!(first.len() >= 3, "{first:?}");
        for key in ["s", "s", "s", "n", "n", "n", "b", "backspace"] {
            let text = console.keys(key, size);
            assert_eq!(pane_positions(&text), first, "{text}");
        }
    }
}

#[test]
fn queues_give_way_to_a_step_and_return_with_their_key() {
    let mut console = Console::new();
    assert!(!console.keys("n", (80, 24)).contains("├ backoffQ"));
    let queues = console.keys("1", (80, 24));
    assert!(queues.contains("├ backoffQ") && queues.contains("├ cycle 1"), "{queues}");
    assert!(console.keys("n", (80, 24)).contains("├ matrix"));
}

#[test]
fn step_shows_its_outcome_above_any_other_pane() {
    let mut console = Console::new();
    let text = console.keys("5 n", (80, 24));
    assert!(text.contains("MEMORY") && text.contains("bound to large"), "{text}");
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
fn misspelled_layout_gets_a_suggestion() {
    let mut console = Console::new();
    type_command(&mut console.shell, "layout teech");
    assert!(screen(&mut console.shell, (120, 36)).contains("did you mean \"teach\"?"));
}
