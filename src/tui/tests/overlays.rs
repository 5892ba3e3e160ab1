//! Tests for the breakpoint and branch overlays and the watch bar in the full console.

use std::sync::Arc;

use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_debugger::branches::BranchView;
use schedscope_debugger::breakpoints::{BreakpointView, DebugCommand, DebugView, WatchView};
use schedscope_debugger::comparison::{BranchComparison, CYCLES_MAX, Sides};
use schedscope_recording::comparison::{
    CycleDecision, NodeResult, NodeScoreSummary, PodDifference, PodFinalState, RunDifference, RunLog,
};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes;
use schedscope_session::{AnalysisCommand, NavigateCommand, SessionCommand, SessionView};
use schedscope_tui::shell::{Shell, ShellEffect};
use schedscope_tui::theme::Theme;

use super::console::{dark_shell, press, screen, session, shell, snapshot, type_command};

pub fn view() -> SessionView {
    let breakpoints = vec![
        BreakpointView {
            number: 1,
            condition: "pod ~ \"shop/*\" && plugin == NodeResourcesFit && code == Unschedulable".to_owned(),
            is_enabled: true,
            is_once: false,
            n_ignored: 0,
            n_hits: 3,
            last_hit: Some("Filter of shop/web-1 (cycle 7): pod shop/web-1, code Unschedulable".to_owned()),
        },
        BreakpointView {
            number: 2,
            condition: "preemption".to_owned(),
            is_enabled: false,
            is_once: true,
            n_ignored: 2,
            n_hits: 1,
            last_hit: None,
        },
    ];
    let watches = vec![WatchView {
        number: 3,
        expression: "chosen".to_owned(),
        value: "a-1".to_owned(),
        previous: Some("b-2".to_owned()),
        changed_in: 7,
    }];
    let debug = Arc::new(DebugView { breakpoints, watches, stopped: None, hit: None });
    let branch = |number: usize, parent: Option<usize>, change: &str| BranchView {
        number,
        parent,
        from: 12 * number,
        from_elapsed: Duration::from_secs(3 * number as u64),
        change: change.to_owned(),
        n_ops: 40 - number,
        totals: (20, 3),
    };
    let branches = vec![
        branch(0, None, "the session"),
        branch(1, Some(0), "cordoned a-1"),
        branch(2, Some(0), "gave NodeResourcesFit weight 5"),
        branch(3, Some(1), "deleted node b-2"),
    ];
    SessionView { debug, branches: branches.into(), comparison: None, ..session(2) }
}

pub fn comparison() -> BranchComparison {
    let scores = |fit: i64, taint: i64| NodeScoreSummary {
        total: Some(fit + taint),
        plugins: vec![("NodeResourcesFit".to_owned(), fit), ("TaintToleration".to_owned(), taint)],
    };
    let decision = |cycle: u64, node: &str, own: NodeResult, other: NodeResult| {
        let node = Some(Str::from(node));
        Some(CycleDecision {
            cycle,
            node,
            own_node: Some(own),
            other_node: Some(other),
            ..CycleDecision::default()
        })
    };
    let end =
        |node: Option<&str>| Some(PodFinalState { node: node.map(Str::from), ..PodFinalState::default() });
    let by_score = PodDifference {
        pod: NamespacedName::new("shop", "web-1"),
        ends: [end(Some("a-1")), end(Some("b-2"))],
        attempt: 1,
        preempted: None,
        decisions: [
            decision(4, "a-1", NodeResult::Feasible(scores(80, 100)), NodeResult::Feasible(scores(60, 100))),
            decision(
                4,
                "b-2",
                NodeResult::Feasible(scores(300, 100)),
                NodeResult::Feasible(scores(200, 100)),
            ),
        ],
    };
    let rejected = NodeResult::Rejected {
        plugin: "NodeUnschedulable".to_owned(),
        reason: "node(s) were unschedulable".to_owned(),
    };
    let by_filter = PodDifference {
        pod: NamespacedName::new("shop", "web-2"),
        ends: [end(Some("a-1")), end(None)],
        attempt: 2,
        preempted: None,
        decisions: [
            decision(9, "a-1", NodeResult::Feasible(scores(80, 100)), NodeResult::NodeAbsent),
            Some(CycleDecision { cycle: 9, other_node: Some(rejected), ..CycleDecision::default() }),
        ],
    };
    BranchComparison {
        sides: Sides::Branches([0, 2]),
        digests: [1, 2],
        diverged_at: 24,
        beyond: [0, 5],
        present_cycle: 4,
        first: Some(by_score.clone()),
        difference: RunDifference {
            n_equal: 18,
            pods: vec![by_score, by_filter],
            ..RunDifference::default()
        },
        n_tie_breaks: 0,
        bound: [20, 19],
        results: Default::default(),
    }
}

fn console() -> Shell {
    dark_shell(view())
}

#[test]
fn breakpoints_are_listed_with_their_hits() {
    for (name, size) in [("80x24", (80, 24)), ("120x36", (120, 36)), ("200x60", (200, 60))] {
        let mut shell = console();
        press(&mut shell, ":breakpoints");
        snapshot(format!("breakpoints_{name}"), &screen(&mut shell, size));
    }
    let mut shell = shell(session(2), Theme::mono(), true);
    press(&mut shell, ":breakpoints");
    snapshot("breakpoints_none_ascii", &screen(&mut shell, (80, 24)));
}

#[test]
fn branches_are_shown_as_a_tree() {
    for (name, size) in [("80x24", (80, 24)), ("120x36", (120, 36))] {
        let mut shell = console();
        type_command(&mut shell, "branch");
        snapshot(format!("branches_{name}"), &screen(&mut shell, size));
    }
    let mut shell = console();
    type_command(&mut shell, "branch");
    press(&mut shell, "j");
    let to = press(&mut shell, "d");
    assert_eq!(to, [ShellEffect::Session(SessionCommand::Analyze(AnalysisCommand::Compare(0, 1)))]);
    press(&mut shell, "j");
    // In tree order, branch 3 directly follows its parent, branch 1.
    assert_eq!(
        press(&mut shell, "enter"),
        [ShellEffect::Session(SessionCommand::Navigate(NavigateCommand::ToBranch(3)))]
    );
}

#[test]
fn two_branches_are_compared_pod_by_pod() {
    for (name, size) in [("80x24", (80, 24)), ("120x36", (120, 36))] {
        let mut shell = console();
        let compared = SessionView { comparison: Some((1, Arc::new(comparison()))), ..view() };
        shell.on_view(Arc::new(compared));
        snapshot(format!("compare_{name}"), &screen(&mut shell, size));
        press(&mut shell, "j");
        snapshot(format!("compare_second_{name}"), &screen(&mut shell, size));
        press(&mut shell, "q");
        assert!(!shell.has_overlay());
    }
}

#[test]
fn comparison_over_time_has_its_totals_and_charts() {
    // A pod waits for ten minutes on one side, and then takes three quarters of the node.
    let run = |minutes: u64| {
        let mut cluster = sandboxes::sandbox(&sandboxes::node("a", "4"));
        let mut log = RunLog::new(cluster.scheduler(), cluster.now());
        let start = cluster.now();

        let text = sandboxes::pod("web", "3", "", "");
        cluster.capture_events(|it| it.edit(&Edit::Apply { source: "test".to_owned(), text })).unwrap();
        log.on_events(start, cluster.last_events());
        cluster.capture_events(Sandbox::step_cycle);
        log.on_events(start + Duration::from_secs(minutes * 60), cluster.last_events());
        Arc::new(log.finish(cluster.scheduler(), start + Duration::from_secs(20 * 60)))
    };
    let compared = Arc::new(BranchComparison { results: [run(10), run(0)], ..comparison() });

    for (name, size) in [("80x24", (80, 24)), ("120x36", (120, 36))] {
        let mut shell = console();
        shell.on_view(Arc::new(SessionView { comparison: Some((1, Arc::clone(&compared))), ..view() }));
        assert!(screen(&mut shell, size).contains("second differs from first in"));

        press(&mut shell, "v");
        screen(&mut shell, size);
        press(&mut shell, &["j"; 15].join(" "));
        snapshot(format!("compare_charts_{name}"), &screen(&mut shell, size));
    }
}

#[test]
fn comparison_with_an_unfinished_side_has_no_totals() {
    let compared = Arc::new(BranchComparison { beyond: [CYCLES_MAX, 5], ..comparison() });
    let mut shell = console();
    shell.on_view(Arc::new(SessionView { comparison: Some((1, compared)), ..view() }));
    assert!(screen(&mut shell, (80, 24)).contains("No totals: a side was stopped"));

    press(&mut shell, "v");
    let report = screen(&mut shell, (80, 24));
    assert!(report.contains("No totals") && !report.contains("PLACED"), "{report}");
}

#[test]
fn breakpoints_are_toggled_and_deleted_with_keys() {
    let mut shell = console();
    press(&mut shell, ":breakpoints");
    let effects = |command| [ShellEffect::Session(SessionCommand::Debug(command))];
    assert_eq!(press(&mut shell, "space"), effects(DebugCommand::Toggle(1)));
    press(&mut shell, "j");
    assert_eq!(press(&mut shell, "ctrl-d"), effects(DebugCommand::Delete(2)));
    assert!(shell.has_overlay(), "the list stays");
}

#[test]
fn invalid_condition_is_shown_with_its_location() {
    let mut shell = console();
    assert!(type_command(&mut shell, "break nod == a").is_empty());
    let text = screen(&mut shell, (80, 24));
    assert!(
        text.contains("nod == a") && text.contains("^^^") && text.contains("did you mean node?"),
        "{text}"
    );
}

#[test]
fn key_sets_a_breakpoint_on_the_selection() {
    let mut shell = console();
    screen(&mut shell, (120, 36));
    let set = press(&mut shell, "B");
    let [ShellEffect::Session(SessionCommand::Debug(DebugCommand::Break { condition, is_once, .. }))] =
        &set[..]
    else {
        panic!("{set:?}");
    };
    assert!(condition.text().starts_with("pod == \"shop/"), "{condition}");
    assert!(!is_once);
}
