//! Tests of picking the node of a paused cycle in a sandbox.

use std::sync::Arc;

use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
use schedscope_session::{Backend, SandboxBackend};
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, press, screen};

/// A console in which `web` scores best on `a`, fits on `b`, and does not fit on `c`.
struct Console {
    session: SandboxBackend,
    shell: Shell,
}

impl Console {
    fn new() -> Self {
        Self::of(&(node("a", "16") + &node("b", "4") + &node("c", "1") + &pod("web", "2", "", "")))
    }

    fn of(manifest: &str) -> Self {
        let mut session = SandboxBackend::new(sandbox(manifest));
        Self { shell: dark_shell(session.view(0)), session }
    }

    /// Presses the keys and returns the last screen.
    fn press(&mut self, keys: &str) -> String {
        let mut last = String::new();
        for key in keys.split(' ') {
            for effect in press(&mut self.shell, key) {
                if let ShellEffect::Session(command) = effect {
                    self.session.command(command);
                }
            }
            self.shell.on_view(Arc::new(self.session.view(0)));
            last = screen(&mut self.shell, (120, 36));
        }
        last
    }

    #[track_caller]
    fn expect(&mut self, keys: &str, text: &str) {
        let screen = self.press(keys);
        assert!(screen.contains(text), "{text:?} is not in\n{screen}");
    }

    fn node(&self) -> String {
        node_of(self.session.target().sandbox().unwrap(), "web")
    }
}

#[test]
fn a_feasible_node_is_picked_in_the_matrix_or_on_the_map_and_a_rejected_one_is_refused() {
    for pane in [":show_matrix", ":show_nodes"] {
        let mut console = Console::new();
        console.expect(&format!("2 s s s {pane} G"), "p pick node");
        console.expect("p", "NodeResourcesFit rejects node c: Insufficient cpu");
        console.expect("k p", "continues with node b");
        console.expect(":show_cycle n", "picked by the operator");
        assert_eq!(console.node(), "b", "in pane {pane}");
    }
}

#[test]
fn a_node_can_be_picked_after_each_phase_from_filter_to_reserve() {
    let phases = ["Pop", "PreFilter", "Filter", "PreScore", "Score", "Select", "Assume", "Reserve", "Permit"];
    for (index, phase) in phases.into_iter().enumerate() {
        let mut console = Console::new();
        let is_open = !matches!(phase, "Pop" | "PreFilter" | "Permit");
        let (notice, node) =
            if is_open { ("continues with node b", "b") } else { ("between Filter and Permit", "a") };
        console.expect(&format!("2 {}:cycle_pick_b", "s ".repeat(index + 1)), notice);
        console.press("n");
        assert_eq!(console.node(), node, "after {phase}");
        console.press(":goto_start n n");
        assert_eq!(console.node(), node, "the history repeats the pick after {phase}");
    }
}

#[test]
fn any_queued_pod_is_taken_next_from_the_queues_or_by_name() {
    for keys in ["2 j p n", ":cycle_web"] {
        let mut console =
            Console::of(&(node("a", "2") + &pod("first", "2", "", "") + &pod("web", "2", "", "")));
        console.press(keys);
        assert_eq!(console.node(), "a", "after {keys}");
    }
}

#[test]
fn the_candidate_for_preemption_is_picked_before_post_filter() {
    let victims =
        pod("cheap", "2", "", ", nodeName: a") + &pod("dear", "2", "", ", nodeName: b, priority: 5");
    let mut console =
        Console::of(&(node("a", "2") + &node("b", "2") + &victims + &pod("web", "2", "", ", priority: 9")));

    console.expect("2 s s s :cycle_pick_b", "continues with node b");
    console.expect("n", "nominated to b");
}
