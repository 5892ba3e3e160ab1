//! Tests for the what-if page in the full console.

use std::sync::Arc;

use schedscope_analysis::causes::WorkloadName;
use schedscope_analysis::whatif::{
    Availability, BudgetViolation, Measures, PodEffect, PodOutcome, Problem, ReadyCount, ResourceMeasure,
    Totals, WhatIfReport,
};
use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_recording::comparison::Waits;
use schedscope_sandbox::edit::Edit;
use schedscope_session::{AnalysisCommand, SessionCommand, SessionView, WhatIfStatus, WhatIfView};
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, press, screen, session, snapshot};

fn totals(placed: usize, pending: usize, mean: u64) -> Totals {
    let resource = |resource: &str, mean: u64| ResourceMeasure {
        resource: Str::from(resource),
        requested: mean * 40,
        allocatable: 40_000,
        mean,
        deviation: 82,
        highest: 910,
    };
    Totals {
        placed,
        pending,
        not_evaluated: 0,
        preempted: 1,
        attempts: (30, 4),
        waits: Waits::default(),
        measures: Measures {
            nodes: 12,
            empty_nodes: 2,
            resources: vec![resource("cpu", mean), resource("memory", mean - 90)],
            largest_free: Some((3_500, 8 << 30)),
            free: (14_000, 90 << 30),
            stranded: (0, 0),
        }
        .into(),
        simulated: Duration::from_secs(40),
    }
}

fn effect(pod: &str, outcome: PodOutcome, to: Option<&str>) -> PodEffect {
    let pod = NamespacedName::new("shop", pod);
    let workload = WorkloadName { kind: "Pod".into(), key: pod.clone() };
    PodEffect { from: Some("a-1".into()), to: to.map(Str::from), ..PodEffect::new(pod, workload, outcome) }
}

/// Returns a workload with its ready pods before the change, and from each of these seconds on.
fn workload(kind: &str, name: &str, before: usize, steps: &[(u64, usize)]) -> Availability {
    let steps = steps.iter().map(|(seconds, count)| (Duration::from_secs(*seconds), *count)).collect();
    let ready = ReadyCount { before, until_new_node: None, steps };
    Availability {
        time_range: ready.time_at_lowest().map(|time| (time, time)),
        has_start_estimate: false,
        workload: WorkloadName { kind: kind.into(), key: NamespacedName::new("shop", name) },
        ready,
        required: before,
        members: Vec::new(),
        has_unknown_recovery: false,
        in_other_runs: None,
    }
}

fn report() -> WhatIfReport {
    let message = "0/12 nodes are available: 1 node(s) were unschedulable, 11 Insufficient memory.";
    let report = WhatIfReport {
        edits: [Edit::Cordon("a-1".into())].into(),
        workloads: vec![
            workload("Pod", "debug", 1, &[(0, 0)]),
            workload("Deployment", "web", 4, &[(0, 3), (0, 2), (15, 1), (30, 2)]),
        ],
        pods: vec![
            PodEffect {
                message: Some(message.to_owned()),
                ..effect("web-7d9-x2k4q", PodOutcome::Pending, None)
            },
            effect("debug", PodOutcome::Lost, None),
            effect("web-1", PodOutcome::Preempted, None),
            effect("web-7d9-b8c2d", PodOutcome::Moved, Some("b-2")),
        ],
        violated_budgets: vec![BudgetViolation {
            budget: NamespacedName::new("shop", "web"),
            allowed: 0,
            evicted: vec![NamespacedName::new("shop", "web-1")],
        }],
        totals: [totals(44, 1, 512), totals(42, 2, 547)],
        ..WhatIfReport::default()
    };
    WhatIfReport { problems: Problem::all(&report), ..report }
}

fn view(status: WhatIfStatus) -> SessionView {
    let what_if = WhatIfView { number: 1, text: "drain a-1".to_owned(), status };
    SessionView { what_if: Some(Arc::new(what_if)), ..session(2) }
}

fn shell_with(status: WhatIfStatus) -> Shell {
    let mut shell = dark_shell(session(2));
    shell.on_view(Arc::new(view(status)));
    shell
}

#[test]
fn what_if_page_shows_before_and_after() {
    for (name, size) in [("80x24", (80, 24)), ("120x36", (120, 36)), ("200x60", (200, 60))] {
        let mut shell = shell_with(WhatIfStatus::Finished(Arc::new(report())));
        snapshot(format!("what_if_{name}"), &screen(&mut shell, size));
    }
}

#[test]
fn enter_applies_the_what_if_as_a_branch_and_escape_discards_it() {
    let mut shell = shell_with(WhatIfStatus::Finished(Arc::new(report())));
    press(&mut shell, "j");
    assert_eq!(
        press(&mut shell, "enter"),
        [ShellEffect::Session(SessionCommand::Analyze(AnalysisCommand::ApplyWhatIf))]
    );
    let mut shell = shell_with(WhatIfStatus::Running(120));
    assert!(screen(&mut shell, (120, 36)).contains("copies of the cluster: attempt 120"));
    assert_eq!(press(&mut shell, "enter"), []);
    assert_eq!(
        press(&mut shell, "esc"),
        [ShellEffect::Session(SessionCommand::Analyze(AnalysisCommand::DiscardWhatIf))]
    );
    let mut shell = shell_with(WhatIfStatus::Failed("drain a-1: nodes \"a-1\" not found".to_owned()));
    assert!(screen(&mut shell, (80, 24)).contains("nodes \"a-1\" not found"));
    // The overlay closes when the session no longer has a what-if.
    shell.on_view(Arc::new(session(2)));
    assert!(!shell.has_overlay());
}

#[test]
fn what_if_page_is_drawn_on_small_screens() {
    for width in (0..60).step_by(7) {
        for height in 0..14 {
            let mut shell = shell_with(WhatIfStatus::Finished(Arc::new(report())));
            screen(&mut shell, (width, height));
        }
    }
}
