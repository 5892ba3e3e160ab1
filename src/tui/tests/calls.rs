//! Tests stepping into phases in a session. The expected calls follow from kube-scheduler's documentation.

use std::sync::Arc;

use schedscope_analysis::traces::{ResultPhase, plugin_result};
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{Backend as _, SandboxBackend};
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, press, screen, snapshot};

struct Console {
    backend: SandboxBackend,
    shell: Shell,
}

impl Console {
    /// Opens the inspector on a cluster.
    fn new(manifest: &str) -> Self {
        let mut backend = SandboxBackend::new(sandbox(manifest));
        let mut console = Self { shell: dark_shell(backend.view(0)), backend };
        console.keys("3");
        console
    }

    /// Presses the keys, and returns the screen with single spaces.
    fn keys(&mut self, keys: &str) -> String {
        for key in keys.split_whitespace() {
            for effect in press(&mut self.shell, key) {
                if let ShellEffect::Session(command) = effect {
                    self.backend.command(command);
                }
            }
            self.shell.on_view(Arc::new(self.backend.view(0)));
        }
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
        screen(&mut self.shell, (120, 36)).lines().map(words).collect()
    }

    /// Steps from call to call until the screen has the text.
    #[track_caller]
    fn step_to(&mut self, text: &str) -> String {
        let found = (0..120).map(|_| self.keys("S")).find(|screen| screen.contains(text));
        found.unwrap_or_else(|| panic!("no call shows {text:?}:\n{}", self.keys("")))
    }
}

#[track_caller]
fn assert_has(screen: &str, texts: &[&str]) {
    for text in texts {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
}

fn two_nodes() -> String {
    node("a", "4") + &node("b", "1") + &pod("web", "2", "", "")
}

/// Returns a full node with two pods of low priority, of which a preemptor with anti-affinity must evict one.
fn preemption() -> String {
    let avoid = ", priority: 100, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                 [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: old}}}]}}";
    node("a", "4")
        + &pod("kept", "2", "", ", nodeName: a, priority: 10")
        + &pod("old", "2", ", labels: {app: old}", ", nodeName: a, priority: 5")
        + &pod("new", "2", "", avoid)
}

#[test]
fn an_entry_is_written_once_and_read_on_every_node_also_after_a_step_back() {
    let mut console = Console::new(&two_nodes());
    assert_has(&console.keys("s"), &["1 key after Pop", "kubernetes.io/pods-to-activate"]);
    let after_pre_filter = console.keys("s");
    assert_has(&after_pre_filter, &["* PreFilterNodeResourcesFit", "SkipFilterPlugins"]);
    assert_has(&console.keys("s"), &["PreFilter Filter ×2"]);
    for keys in ["backspace", "n b s s"] {
        let screen = console.keys(keys);
        assert_has(&screen, &["* PreFilterNodeResourcesFit"]);
        assert!(!screen.contains("Filter ×2"), "{screen}");
    }
}

#[test]
fn filter_runs_node_by_node_and_ends_at_the_first_rejection() {
    let mut console = Console::new(&two_nodes());
    console.keys("s s s");
    let rejected = console.step_to("▶ b Filter NodeResourcesFit");
    assert_has(&rejected, &["a Filter NodeResourcesFit ✓", "Insufficient cpu"]);
    assert_has(&console.keys("backspace"), &["▶ b Filter TaintToleration"]);
    assert_eq!(console.keys("S"), rejected);
    let position = console.backend.position();
    assert_has(&console.keys("s"), &["S steps in"]);
    assert_eq!(console.backend.position(), position, "stepping out runs no phase");
}

#[test]
fn the_phase_line_follows_the_calls_and_signing_is_one_step() {
    let mut console = Console::new(&two_nodes());
    assert_has(&console.keys("s S"), &["At enqueue, call 8 of 8", "▶ SignPod PodTopologySpread"]);
    assert_has(&console.keys("S"), &["[PreFilter]", "▶ PreFilter NodeAffinity"]);
    assert_has(&console.keys("s s S"), &["[Filter]", "▶ a Filter NodeUnschedulable"]);
    assert_has(&console.keys("backspace"), &["[PreFilter]"]);
}

#[test]
fn the_last_call_of_a_cycle_stays_on_the_screen() {
    let mut console = Console::new(&two_nodes());
    console.keys("n");
    console.step_to("has no more calls");
    assert_has(&console.keys("S S"), &["create Binding of web to a"]);
}

#[test]
fn inspector_screen() {
    let mut console = Console::new(&two_nodes());
    console.keys("s s s");
    snapshot("inspector_80x24", &screen(&mut console.shell, (80, 24)));
}

#[test]
fn a_rule_that_rejects_only_with_a_nominated_pod_names_it() {
    let nominated = pod("third", "1", "", ", priority: 100, nodeSelector: {never: here}")
        .replace("\n---", "\nstatus: {nominatedNodeName: a}\n---");
    let mut console =
        Console::new(&(node("a", "4") + &pod("second", "1", "", ", priority: 100") + &nominated));
    console.keys(":rule_filter_Empty_size(node.pods)==0 s s s");
    let trace = console.backend.view(0).scheduler.cycle.clone().unwrap();
    let sentence = plugin_result(&trace, ResultPhase::Filter, "a", "Empty").sentence;
    assert_has(&sentence, &["is false. This counts the nominated pod default/third."]);
}

#[test]
fn a_dry_run_changes_a_copy_and_reprieves_the_higher_priority_first() {
    let mut console = Console::new(&preemption());
    console.keys("n");
    assert_has(&console.step_to("▶ a Clone"), &["a copy for a: 1 copied"]);
    let removed = console.step_to("▶ a RemovePod old InterPodAffinity");
    assert_has(&removed, &["1 copied", "shared", "0 pods, cpu 0 of 4", "antiAffinityCounts"]);
    assert_has(&console.step_to("▶ a Reprieve kept"), &["stays (priority 10)"]);
    assert_has(&console.step_to("▶ a Reprieve old"), &["victim (priority 5)"]);
    console.step_to("delete Pod old");
}

#[test]
fn a_node_with_a_nominated_pod_is_filtered_with_and_without_it() {
    let nominated = pod("third", "1", "", ", priority: 100, nodeSelector: {never: here}")
        .replace("\n---", "\nstatus: {nominatedNodeName: a}\n---");
    let second = pod("second", "1", "", ", priority: 100");
    let mut console = Console::new(&(node("a", "4") + &second + &nominated));
    console.keys("s s s");
    assert_has(&console.step_to("▶ a AddPod third"), &["1 pod, cpu 1 of 4"]);
    console.step_to("▶ a Filter, pass 1 NodeResourcesFit");
    console.step_to("▶ a Filter, pass 2 NodeResourcesFit");
}

#[test]
fn steps_continue_through_the_phases_to_the_binding() {
    let tainted =
        node("b", "4").replace("status:", "spec: {taints: [{key: k, effect: PreferNoSchedule}]}\nstatus:");
    let mut console = Console::new(&(node("a", "4") + &tainted + &pod("web", "1", "", "")));
    console.step_to("NormalizeScore TaintToleration a 0 → 100, b 1 → 0");
    console.step_to("PreBindPreFlight VolumeBinding · Skip");
    console.step_to("create Binding of web to a");
    assert_has(&console.keys("s :show_cycle"), &["PreBindPreFlight skipped 2 plugins"]);
}

#[test]
fn calls_on_many_nodes_are_listed_in_part_and_counted_in_full() {
    let nodes: String = (0..60).map(|i| node(&format!("n{i}"), "1")).collect();
    let mut console = Console::new(&(nodes + &pod("web", "2", "", "")));
    assert_has(&console.keys("s s s"), &["PreFilter Filter ×60"]);
    assert_has(&console.keys("S"), &["Calls on 40 more nodes are not listed"]);
}

#[test]
fn no_size_panics_inside_a_dry_run() {
    let mut console = Console::new(&preemption());
    console.keys("n");
    console.step_to("▶ a RemovePod old InterPodAffinity");
    for size in
        [0, 1, 2, 5, 20, 40, 80].into_iter().flat_map(|width| (0..14).map(move |height| (width, height)))
    {
        screen(&mut console.shell, size);
    }
}

#[test]
fn the_key_steps_in_from_each_pane_of_the_stepping_layout() {
    for pane in [":show_queues", ":show_cycle", ":show_matrix"] {
        let screen = Console::new(&two_nodes()).keys(&format!("{pane} s s s S"));
        assert_has(&screen, &["· Filter, call 1 of"]);
    }
}
