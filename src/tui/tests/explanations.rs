//! Tests for the explanation pages, using traces from a real sandbox run.

use std::sync::Arc;

use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::inspect::{Inspect, inspect};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{
    annotations, drain, node, pod, sandbox, sandbox_with_test_plugins,
};
use schedscope_scheduler::trace::Phase;
use schedscope_session::{Backend as _, SandboxBackend, SessionCommand};
use schedscope_tui::action::Action;
use schedscope_tui::action::Action::*;
use schedscope_tui::panes::details::DetailsPane;
use schedscope_tui::panes::{Outcome, Request, Subject};
use schedscope_tui::shell::ShellEffect;
use schedscope_tui::theme::{ColorDepth, Theme};

use super::console::{dark_shell, press};
use super::harness::{Screen, check};

/// Pane sizes on screens of 80x24, 120x36 and 200x60.
const SIZES: [(u16, u16, &str); 3] = [(80, 21, "80x24"), (78, 30, "120x36"), (130, 54, "200x60")];

const SPREAD: &str = ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: \
                      DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]";

fn zoned(name: &str, cpu: &str, zone: &str, taint: &str) -> String {
    let taints = if taint.is_empty() {
        String::new()
    } else {
        format!("spec: {{taints: [{{key: {taint}, effect: NoSchedule}}]}}\n")
    };
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{zone: {zone}, \
         topology.kubernetes.io/zone: {zone}}}}}\n{taints}\
         status: {{allocatable: {{cpu: '{cpu}', memory: 16Gi, pods: '110'}}}}\n---\n"
    )
}

/// Returns a sandbox with two zones, tainted nodes, spread pods and one pod that fits nowhere.
fn cluster() -> Sandbox {
    let mut manifest = String::new();
    for (name, cpu, zone, taint) in
        [("a-1", "2", "a", ""), ("a-2", "4", "a", "gpu"), ("b-1", "1", "b", "gpu"), ("b-2", "3", "b", "")]
    {
        manifest += &zoned(name, cpu, zone, taint);
    }
    for i in 0..3 {
        manifest += &pod(&format!("web-{i}"), "500m", ", labels: {app: web}", SPREAD);
    }
    manifest += &pod("big", "2500m", "", ", priority: 100");
    let mut simulator = sandbox(&manifest);
    // Schedule the other pods before adding the unschedulable one.
    drain(&mut simulator);
    let huge = pod("huge", "3500m", "", ", priority: 7");
    simulator.edit(&Edit::Apply { source: "test".to_owned(), text: huge }).unwrap();
    drain(&mut simulator);
    simulator
}

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

fn details(simulator: &Sandbox, subject: Subject, width: u16, height: u16) -> Screen {
    let mut screen = Screen::new(DetailsPane::new(), simulator.scheduler().view(), width, height);
    if let Some(query) = subject.inspect() {
        screen.view.inspected = Some(Arc::new(inspect(simulator.scheduler(), &query)));
    }
    screen.selecting(subject)
}

/// Compares a page with its snapshot at each size.
fn check_page(simulator: &Sandbox, name: &str, subject: &Subject, actions: &[Action]) {
    for (width, height, size) in SIZES {
        let mut screen = details(simulator, subject.clone(), width, height);
        screen.act(actions);
        check!(format!("why_{name}_{size}"), screen);
    }
}

#[test]
fn explanation_pages_match_snapshots() {
    let simulator = cluster();
    check_page(&simulator, "pod", &Subject::Evaluation(key("huge"), None), &[]);
    check_page(&simulator, "pair", &Subject::Evaluation(key("huge"), Some(Str::from("b-1"))), &[]);
    check_page(&simulator, "rules", &Subject::Pod(key("web-0")), &[NextMode]);
    check_page(&simulator, "node", &Subject::Node(Str::from("a-2")), &[]);
    let plugin = Subject::Plugin { plugin: Str::from("TaintToleration"), phase: Phase::Filter };
    check_page(&simulator, "plugin", &plugin, &[]);
    check_page(&simulator, "preemption", &Subject::Phase(Phase::PostFilter), &[]);
    let mut light = details(&simulator, Subject::Evaluation(key("huge"), None), 80, 21);
    light.theme = Theme::light(ColorDepth::TrueColor);
    check!("why_pod_light", light);
}

#[test]
fn enter_opens_a_full_evaluation() {
    let simulator = cluster();
    let mut screen = details(&simulator, Subject::Pod(key("huge")), 80, 21);
    let evaluation = Subject::Evaluation(key("huge"), None);
    assert_eq!(screen.act(&[Open]), Outcome::Request(Request::OpenDetails(evaluation)));
    let mut screen = details(&simulator, Subject::Node(Str::from("a-1")), 80, 21);
    screen.pod = Some(key("huge"));
    let pair = Subject::Evaluation(key("huge"), Some(Str::from("a-1")));
    assert_eq!(screen.act(&[Open]), Outcome::Request(Request::OpenDetails(pair)));
}

#[test]
fn page_without_a_result_shows_a_hint() {
    let simulator = cluster();
    let mut screen = details(&simulator, Subject::Evaluation(key("huge"), None), 80, 21);
    screen.view.inspected = None;
    assert!(screen.text().contains("Press enter here to run it again."), "{}", screen.text());
    let mut missing = details(&simulator, Subject::Evaluation(key("missing"), None), 80, 21);
    assert!(missing.text().contains("Pod default/missing not found."), "{}", missing.text());
    let missing = inspect(simulator.scheduler(), &Inspect::Pair(key("huge"), Str::from("z-9")));
    assert!(format!("{:?}", missing.result).contains("Node z-9 not found"));
}

#[test]
fn a_waiting_pod_is_allowed_or_rejected_from_its_row() {
    let manifest = node("a", "4") + &pod("web", "1", &annotations(&[("permit-a", "wait=60s")]), "");
    let (mut simulator, _) = sandbox_with_test_plugins(&manifest);
    simulator.step_cycle();
    let mut shell = dark_shell(super::fixture::session(simulator.scheduler().view()));
    let rejection = ShellEffect::Session(SessionCommand::Edit(Edit::Reject(key("web"))));
    assert_eq!(press(&mut shell, ":show_queues :permit_reject y"), [rejection]);
    let command = SessionCommand::Edit(Edit::Allow(key("web")));
    assert_eq!(press(&mut shell, ":permit_allow y"), [ShellEffect::Session(command.clone())]);
    let mut backend = SandboxBackend::new(simulator);
    backend.command(command);
    let notice = backend.notice().map(|notice| notice.text.clone());
    assert_eq!(notice.as_deref(), Some("pod default/web was allowed on behalf of TestPermitA"));
}

#[test]
fn pages_of_a_pending_pod_start_with_its_root_cause() {
    let manifest = zoned("a-1", "2", "east", "") + &pod("web", "1", "", ", nodeSelector: {zone: esat}");
    let simulator = sandbox(&manifest);
    let diagnoser = SandboxBackend::new(simulator.clone()).view(0).diagnoser;
    let cause = "nodeSelector zone=esat matches no node (did you mean \"east\"?).";
    let headline = format!("Pod default/web is Pending: {cause}");
    for (subject, expected) in
        [(Subject::Pod(key("web")), cause), (Subject::Evaluation(key("web"), None), &headline)]
    {
        let mut screen = details(&simulator, subject, 100, 20);
        screen.view.diagnoser.clone_from(&diagnoser);
        let text = screen.text();
        // The border comes first.
        let first_line = text.lines().nth(1).map(|line| line.trim_matches(['│', '┃', ' ']));
        assert_eq!(first_line, Some(expected), "{text}");
    }
}
