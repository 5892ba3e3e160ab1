//! Tests the inspector against a real scheduler. The expected numbers follow from kube-scheduler's documentation.

use std::sync::Arc;

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{apply, build, node, pod, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_session::SessionView;
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::shell::Shell;

use super::console::{dark_shell, press, screen};
use super::fixture;

const SIZE: (u16, u16) = (100, 24);

fn view(sandbox: &Sandbox) -> SessionView {
    let scheduler = sandbox.scheduler();
    SessionView { internals: Some(Arc::new(scheduler.internals())), ..fixture::session(scheduler.view()) }
}

fn open(sandbox: &Sandbox) -> Shell {
    let mut shell = dark_shell(view(sandbox));
    press(&mut shell, "3");
    shell
}

/// Returns the lines of the screen without borders, and with single spaces.
fn lines(shell: &mut Shell) -> Vec<String> {
    let words = |line: &str| line.trim_matches('│').split_whitespace().collect::<Vec<_>>().join(" ");
    screen(shell, SIZE).lines().map(words).collect()
}

/// Returns the screen after going to the panel with this name.
fn panel(shell: &mut Shell, name: &str) -> Vec<String> {
    for _ in 0..8 {
        press(shell, "m");
        let lines = lines(shell);
        if lines.iter().any(|line| line.contains(&format!("▶ {name}"))) {
            return lines;
        }
    }
    panic!("no panel {name}");
}

#[track_caller]
fn assert_has(lines: &[String], texts: &[&str]) {
    for text in texts {
        assert!(lines.iter().any(|line| line.contains(text)), "no {text:?} in\n{}", lines.join("\n"));
    }
}

fn step_phases(sandbox: &mut Sandbox, n: usize) {
    (0..n).for_each(|_| assert!(sandbox.step_phase()));
}

fn zoned(name: &str, zone: &str) -> String {
    node(name, "4").replace("labels: {", &format!("labels: {{topology.kubernetes.io/zone: {zone}, "))
}

#[test]
fn a_node_that_joins_during_a_cycle_is_in_the_cache_and_in_flight_but_not_in_the_snapshot() {
    let mut sandbox = sandbox(&(node("small", "4") + &pod("web", "6", "", "")));
    step_phases(&mut sandbox, 2);
    apply(&mut sandbox, &node("large", "8"));
    assert_has(
        &lines(&mut open(&sandbox)),
        &[
            "[PreFilter]",
            "* large 0 pods 0 pods 0 2 absent Filter cannot see it",
            "ADDED Node large → cache gen 2, in-flight events +1",
            "web popped → NodeAdd large → now",
        ],
    );
    sandbox.step_cycle();
    assert_has(&lines(&mut open(&sandbox)), &["next pop: default/web from podBackoffQ"]);
}

#[test]
fn pop_copies_only_the_nodes_that_changed() {
    let pods = pod("one", "3", "", "") + &pod("two", "1", "", "");
    let mut sandbox = sandbox(&(node("a", "4") + &node("b", "2") + &pods));
    step_phases(&mut sandbox, 5);
    assert_has(&lines(&mut open(&sandbox)), &["[Assume]", "* a 0 pods 1 pod (1 assumed) 3 3 0 pods 0 1"]);
    sandbox.step_cycle();
    step_phases(&mut sandbox, 1);
    let mut shell = open(&sandbox);
    let lines = panel(&mut shell, "API, cache, snapshot");
    assert_has(&lines, &["Pop copied 1 of 2 nodes", "Pods default/one", "Requested cpu 3"]);
    assert!(lines.iter().any(|line| line.starts_with("* a ") && line.ends_with("copied")), "{lines:#?}");
    assert!(lines.iter().any(|line| line.starts_with("b ") && line.ends_with("reused")), "{lines:#?}");
    press(&mut shell, "j");
    assert_eq!(shell.selected(), Some(&Subject::Node("b".into())));
}

#[test]
fn marks_do_not_depend_on_the_screen_that_was_shown_before() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("web", "1", "", "")));
    step_phases(&mut sandbox, 5);
    let (assumed, mut shell) = (view(&sandbox), open(&sandbox));
    let is_marked = |shell: &mut Shell| lines(shell).iter().any(|line| line.starts_with("* a "));
    assert!(is_marked(&mut shell));
    step_phases(&mut sandbox, 1);
    shell.on_view(Arc::new(view(&sandbox)));
    assert!(!is_marked(&mut shell), "Reserve does not change the cache");
    shell.on_view(Arc::new(assumed));
    assert!(is_marked(&mut shell));
}

#[test]
fn a_rejected_pod_is_popped_before_a_pod_of_higher_priority_whose_bind_failed() {
    let pods = pod("urgent", "1", "", ", priority: 100") + &pod("big", "6", "", ", priority: 10");
    let mut sandbox = sandbox(&(node("a", "4") + &pods));
    sandbox.edit(&Edit::Fault(FaultChange::parse(&["bind", "fail"]).unwrap())).unwrap();
    sandbox.step_cycle();
    sandbox.step_cycle();
    apply(&mut sandbox, &node("b", "8"));
    let view = sandbox.scheduler().view();
    let listed: Vec<&str> = view.backoff_q.iter().map(|row| &*row.pod.metadata.name).collect();
    assert_eq!(listed, ["big", "urgent"]);
    assert_has(
        &panel(&mut open(&sandbox), "Queue"),
        &["next pop: default/big from podBackoffQ", "▶big", "min(1s × 2^0, 10s) = 1s", "NodeResourcesFit"],
    );
    step_phases(&mut sandbox, 1);
    assert_has(&lines(&mut open(&sandbox)), &["cycle 3, default/big", "no pod can be popped"]);
}

#[test]
fn nodes_are_interleaved_by_zone() {
    let nodes = zoned("a1", "a") + &zoned("a2", "a") + &zoned("b1", "b") + &zoned("c1", "c");
    let mut sandbox = sandbox(&(nodes + &pod("web", "1", "", "")));
    step_phases(&mut sandbox, 3);
    assert_has(&panel(&mut open(&sandbox), "Node order"), &["a: a1 a2", "[0] ▶ a1 b1 c1 a2", "all 4"]);
}

#[test]
fn a_large_cluster_is_sampled_from_where_the_last_search_stopped() {
    let nodes: String = (0..250).map(|n| node(&format!("n{n:03}"), "4")).collect();
    let mut sandbox = sandbox(&(nodes + &pod("one", "1", "", "") + &pod("two", "2", "", "")));
    sandbox.step_cycle();
    step_phases(&mut sandbox, 3);
    let mut shell = open(&sandbox);
    assert_has(
        &panel(&mut shell, "Node order"),
        &[
            "max(50 - 250 / 125, 5) = 48",
            "max(250 × 48 / 100, 100) = 120",
            "[120] ▶ n120 n121",
            "120 feasible + 0 rejected = 120; 130 not evaluated",
            "(120 + 120) mod 250 = 240",
        ],
    );
    assert_has(&panel(&mut shell, "API, cache, snapshot"), &["50 most recently changed of 250 nodes"]);
}

#[test]
fn the_framework_shows_which_setting_gives_a_plugin_its_place() {
    let config = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles:\n- plugins:\n    \
        multiPoint: {disabled: [{name: ImageLocality}]}\n    filter: {enabled: [{name: NodePorts}]}\n    \
        score: {disabled: [{name: TaintToleration}]}\n";
    let manifest = node("a", "4");
    let read = sandbox(&manifest).scheduler().read_configuration(config).unwrap();
    let options = SchedulerOptions::default().configured(&read);
    let mut shell = open(&build(&manifest, Some(config), &Calls::default(), options));
    let lines = panel(&mut shell, "Framework");
    let has = |plugin, word| lines.iter().any(|line| line.starts_with(plugin) && line.contains(word));
    assert!(has("NodePorts default", " +1 ") && has("TaintToleration default", " off "), "{lines:#?}");
    assert_has(&lines, &["disabled ImageLocality"]);
}

#[test]
fn escape_shows_all_panels_and_then_leaves() {
    let mut shell = open(&sandbox(&(node("a", "4") + &pod("web", "1", "", ""))));
    press(&mut shell, "m esc");
    assert_eq!(shell.focused(), PaneId::Inspector);
    press(&mut shell, "esc");
    assert_ne!(shell.focused(), PaneId::Inspector);
}
