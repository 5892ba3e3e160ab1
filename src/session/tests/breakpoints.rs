//! Tests for breakpoints: where they stop, hit counts, running backward to a condition, and absence of side
//! effects.

use proptest::prelude::*;

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::breakpoints::{Condition, DebugCommand, WatchExpression};
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::trace::Phase;
use schedscope_session::{
    Advance, Backend, NavigateCommand, RunCommand, RunState, SandboxBackend, SessionCommand, Speed,
};

use crate::helpers::{assert_notice_starts_with, digest, notice};

/// Returns a session with two 2-CPU nodes, three 1-CPU pods and one pod that fits nowhere.
fn session() -> SandboxBackend {
    let nodes = node("a", "2") + &node("b", "2");
    let pods = pod("one", "1", ", labels: {app: web}", "")
        + &pod("two", "1", "", "")
        + &pod("three", "1", ", labels: {app: web}", "");
    SandboxBackend::new(sandbox(&(nodes + &pods + &pod("zz-big", "8", "", ""))))
}

fn condition(text: &str) -> Condition {
    Condition::parse(text).unwrap_or_else(|error| panic!("{error}"))
}

fn set_breakpoint(session: &mut SandboxBackend, text: &str) {
    let condition = condition(text);
    session.command(DebugCommand::Break { condition, is_once: false, n_ignored: 0 });
}

/// Runs until the session pauses.
fn run(session: &mut SandboxBackend) {
    session.command(RunCommand::SetSpeed(Speed::Max));
    session.command(RunCommand::Continue);
    for _ in 0..100 {
        if session.run_state() == RunState::Paused {
            return;
        }
        session.tick(Duration::from_millis(100), || false);
    }
    panic!("the session does not pause");
}

/// Returns the pod and phase of the current cycle.
fn current_phase(session: &SandboxBackend) -> (String, Phase) {
    let trace = session.target().scheduler().newest_trace().expect("a cycle");
    (trace.pod_key().name.to_string(), trace.phases.last())
}

fn hits(session: &SandboxBackend) -> Vec<u64> {
    session.debug_view().breakpoints.iter().map(|breakpoint| breakpoint.n_hits).collect()
}

#[test]
fn breakpoint_stops_at_the_phase_where_its_condition_becomes_true() {
    for (text, pod, phase) in [
        ("pod == two", "two", Phase::Pop),
        ("pod ~ \"default/th*\"", "three", Phase::Pop),
        ("plugin == NodeResourcesFit && code == UnschedulableAndUnresolvable", "zz-big", Phase::Filter),
        ("pod == two && point == Score", "two", Phase::Score),
        ("pod == two && chosen", "two", Phase::Select),
        ("pod == three && feasible == 2", "three", Phase::Filter),
        ("point == Filter && pod == three && node == a && plugin == TaintToleration", "three", Phase::Filter),
        ("label(app) == web && point == Reserve", "one", Phase::Reserve),
        ("score(NodeResourcesFit) > 0 && pod == three", "three", Phase::Score),
        ("feasible == 0", "zz-big", Phase::Filter),
        ("point == Bind && cycle >= 2", "two", Phase::Bind),
    ] {
        let mut session = session();
        set_breakpoint(&mut session, text);
        run(&mut session);
        assert!(notice(&session).starts_with("stopped: breakpoint 1 at "), "{text}: {}", notice(&session));
        let (actual_pod, actual_phase) = current_phase(&session);
        assert_eq!(actual_phase, phase, "{text}");
        if text != "point == Bind && cycle >= 2" {
            assert_eq!(actual_pod, pod, "{text}");
        }
        assert_eq!(hits(&session), [1], "{text}");
    }
}

#[test]
fn breakpoint_hit_is_reported_with_the_matching_values() {
    let mut session = session();
    set_breakpoint(
        &mut session,
        "plugin == NodeResourcesFit && code ~ unsched && reason ~ \"Insufficient*\"",
    );
    run(&mut session);
    let message = notice(&session);
    let expected = "stopped: breakpoint 1 at Filter of default/zz-big (cycle 4): plugin NodeResourcesFit, \
                    code UnschedulableAndUnresolvable, reason Insufficient cpu, node ";
    assert!(message.starts_with(expected), "{message}");
    let view = session.debug_view();
    assert!(view.stopped.as_deref().is_some_and(|stopped| stopped.starts_with("breakpoint 1 at Filter")));
    session.command(RunCommand::StepPhase);
    assert_eq!(session.debug_view().stopped, None);
}

#[test]
fn continuing_stops_at_the_next_hit_and_counts_each_once() {
    let mut session = session();
    set_breakpoint(&mut session, "point == Score");
    set_breakpoint(&mut session, "point == PreScore && pod == three");
    let mut stops = Vec::new();
    loop {
        run(&mut session);
        if !notice(&session).starts_with("stopped") {
            break;
        }
        stops.push(current_phase(&session).1);
    }
    // Each of the three pods fits on both nodes, so all three are scored.
    assert_eq!(stops.iter().filter(|phase| **phase == Phase::Score).count(), 3);
    assert_eq!(stops.iter().filter(|phase| **phase == Phase::PreScore).count(), 1);
    assert_eq!(hits(&session), [3, 1]);
}

#[test]
fn one_shot_ignore_count_and_disabling_are_respected() {
    let mut session = session();
    let once = condition("point == Select");
    session.command(DebugCommand::Break { condition: once, is_once: true, n_ignored: 0 });
    run(&mut session);
    assert_eq!(current_phase(&session).1, Phase::Select);
    assert!(!session.debug_view().breakpoints[0].is_enabled);
    let after = condition("point == Permit");
    session.command(DebugCommand::Break { condition: after, is_once: false, n_ignored: 2 });
    run(&mut session);
    assert_eq!((current_phase(&session).1, session.target().scheduler().counts().cycles), (Phase::Permit, 3));
    assert_eq!(hits(&session), [1, 3]);
    session.command(DebugCommand::Enable(2, false));
    run(&mut session);
    assert_notice_starts_with(&session, "idle: nothing");
    session.command(DebugCommand::Delete(1));
    assert_eq!(session.debug_view().breakpoints.len(), 1);
    session.command(DebugCommand::Delete(1));
    assert_eq!(notice(&session), "breakpoint or watch 1 not found");
}

#[test]
fn breakpoints_stop_on_events_queue_moves_and_outcomes() {
    let mut session = session();
    set_breakpoint(&mut session, "outcome == Unschedulable");
    run(&mut session);
    assert!(notice(&session).contains("the end of cycle 4 (default/zz-big)"), "{}", notice(&session));
    set_breakpoint(&mut session, "event == Node/Update && hint == Queue");
    session.command(RunCommand::Continue);
    session.command(Edit::Taint { node: "a".into(), taint: "gpu=yes:NoSchedule".to_owned() });
    assert_eq!(session.run_state(), RunState::Paused, "{}", notice(&session));
    assert!(notice(&session).contains("event Node/UpdateNodeTaint, hint Queue"), "{}", notice(&session));
    // An event matches even if it requeues no pod.
    set_breakpoint(&mut session, "event == Namespace/Add");
    session.command(RunCommand::Continue);
    let text = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n".to_owned();
    session.command(Edit::Apply { source: "test".to_owned(), text });
    assert!(notice(&session).contains("a change of namespace shop"), "{}", notice(&session));
}

#[test]
fn breakpoints_stop_on_preemption_and_on_a_non_nominated_node() {
    let on = |node: &str| format!(", terminationGracePeriodSeconds: 5, nodeName: {node}");
    let low = pod("low-1", "2", "", &on("a")) + &pod("low-2", "2", "", &on("b"));
    let high = pod("zz-high", "2", "", ", priority: 100");
    let mut session = SandboxBackend::new(sandbox(&(node("a", "2") + &node("b", "2") + &low + &high)));
    set_breakpoint(&mut session, "preemption");
    set_breakpoint(&mut session, "chosen != last");
    run(&mut session);
    assert_eq!(current_phase(&session), ("zz-high".to_owned(), Phase::PostFilter));
    let trace = session.target().scheduler().newest_trace().unwrap();
    let nominated = trace.post_filter.as_ref().unwrap().nominated_node.clone().unwrap();
    set_breakpoint(&mut session, "victim ~ low");
    session.command(NavigateCommand::ToEnd);
    session.command(Edit::Cordon(nominated.clone()));
    session.command(Edit::Apply { source: "test".to_owned(), text: node("c", "2") });
    run(&mut session);
    assert!(notice(&session).contains(&format!("chosen c, last {nominated}")), "{}", notice(&session));
}

#[test]
fn stepping_stops_at_breakpoints() {
    let mut session = session();
    set_breakpoint(&mut session, "point == Filter && cycle == 2");
    session.command(RunCommand::StepCycle);
    assert_eq!(session.debug_view().stopped, None);
    session.command(RunCommand::StepCycle);
    assert_eq!(current_phase(&session).1, Phase::Filter);
    assert!(session.position().phases_inside > 0);
    session.command(RunCommand::StepCycle);
    assert_eq!(session.target().scheduler().counts().cycles, 2);
    assert!(!session.position().is_past());
    for _ in 0..3 {
        session.command(RunCommand::StepPhase);
    }
    assert_eq!(hits(&session), [1]);
    // Replaying the same history hits the breakpoint again.
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(RunCommand::Continue);
    session.tick(Duration::from_secs(60), || false);
    assert_eq!((current_phase(&session).1, hits(&session)[0]), (Phase::Filter, 2));
}

#[test]
fn run_to_and_run_back_to_stop_at_the_condition() {
    let mut session = session();
    session.command(DebugCommand::RunTo(condition("pod == zz-big && feasible == 0")));
    while session.run_state() != RunState::Paused {
        session.tick(Duration::from_millis(10), || false);
    }
    assert_eq!(current_phase(&session), ("zz-big".to_owned(), Phase::Filter));
    let at_condition = digest(&session);
    session.command(NavigateCommand::ToEnd);
    let end = digest(&session);
    // Running backward returns to the same position.
    session.command(DebugCommand::RunBackTo(condition("feasible == 0")));
    assert_notice_starts_with(&session, "back: here at Filter of default/zz-big");
    assert_eq!(digest(&session), at_condition);
    // There is no earlier match.
    session.command(DebugCommand::RunBackTo(condition("feasible == 0")));
    assert_notice_starts_with(&session, "the condition was not true at any earlier position");
    assert_eq!(digest(&session), at_condition);
    // Run backward to an earlier phase of the same cycle, then to earlier cycles, newest first.
    session.command(DebugCommand::RunBackTo(condition("point == PreFilter")));
    assert_eq!(current_phase(&session), ("zz-big".to_owned(), Phase::PreFilter));
    let mut cycles = Vec::new();
    for _ in 0..3 {
        session.command(DebugCommand::RunBackTo(condition("point == Select")));
        assert_eq!(current_phase(&session).1, Phase::Select);
        cycles.push(session.target().scheduler().counts().cycles);
    }
    assert_eq!(cycles, [3, 2, 1]);
    session.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&session), end);
    assert_eq!(session.position().n_branches, 1, "no branch was started");
}

#[test]
fn run_to_without_a_match_stops_when_idle() {
    let mut session = session();
    session.command(DebugCommand::RunTo(condition("pod == missing")));
    for _ in 0..50 {
        session.tick(Duration::from_millis(10), || false);
    }
    assert_eq!(session.run_state(), RunState::Paused);
    assert_notice_starts_with(&session, "idle: nothing");
}

#[test]
fn watches_show_values_as_they_change() {
    let mut session = session();
    for text in ["chosen", "feasible", "attempts > 1", "score(NodeResourcesFit)", "outcome"] {
        session.command(DebugCommand::Watch(WatchExpression::parse(text).unwrap()));
    }
    let values = |session: &mut SandboxBackend| {
        session.update_watches();
        session.debug_view().watches.iter().map(|watch| watch.value.clone()).collect::<Vec<_>>()
    };
    assert_eq!(values(&mut session), ["-", "-", "no", "-", "-"]);
    for _ in 0..3 {
        session.command(RunCommand::StepCycle);
        values(&mut session);
    }
    session.command(RunCommand::StepCycle);
    assert_eq!(values(&mut session), ["-", "0", "no", "-", "Unschedulable"]);
    let view = session.debug_view();
    assert_eq!(view.watches[4].previous.as_deref(), Some("Bound"));
    assert_eq!((view.watches[1].previous.as_deref(), view.watches[1].changed_in), (Some("2"), 4));
    assert_eq!(session.run_state(), RunState::Paused);
    assert!(view.watches[3].previous.as_deref().is_some_and(|scores| scores.contains(' ')));
}

fn a_condition() -> impl Strategy<Value = &'static str> {
    proptest::sample::select(vec![
        "point == Filter",
        "code == UnschedulableAndUnresolvable",
        "chosen",
        "outcome == Bound",
        "event == Pod/Update",
        "!(node == a)",
        "pod == one || attempts >= 2",
        "margin < 10",
        "queue == backoffQ",
    ])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn breakpoints_change_no_state(
        conditions in proptest::collection::vec(a_condition(), 1..4),
        steps in proptest::collection::vec(0_u8..6, 1..14),
    ) {
        let (mut plain, mut watched) = (session(), session());
        for text in conditions {
            set_breakpoint(&mut watched, text);
            watched.command(DebugCommand::Watch(WatchExpression::parse(text).unwrap()));
        }
        for step in steps {
            let command = match step {
                0 | 1 => SessionCommand::Run(RunCommand::StepCycle),
                2 => SessionCommand::Run(RunCommand::Advance(Advance::ToNextTimeout)),
                3 => SessionCommand::Edit(Edit::Label { node: "a".into(), label: format!("x={}", plain.position().end) }),
                4 => SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "one"))),
                _ => SessionCommand::Run(RunCommand::StepPhase),
            };
            plain.command(command.clone());
            watched.command(command);
            watched.update_watches();
            // If a breakpoint stopped inside a cycle, finishing the cycle must give the same state.
            watched.command(NavigateCommand::ToEnd);
            prop_assert_eq!(digest(&plain), digest(&watched));
        }
        prop_assert_eq!(watched.position().n_branches, 1);
        run(&mut plain);
        for _ in 0..60 {
            run(&mut watched);
            if notice(&watched).starts_with("idle: nothing") {
                break;
            }
        }
        prop_assert_eq!(digest(&plain), digest(&watched));
    }
}

#[test]
fn condition_on_an_unknown_plugin_produces_a_warning() {
    let mut session = session();
    set_breakpoint(&mut session, "plugin == NodeResourceFit && code == Unschedulable");
    assert!(notice(&session).contains("no profile runs a plugin NodeResourceFit"), "{}", notice(&session));
    let watched = WatchExpression::parse("score(ImageLocalty)").unwrap_or_else(|error| panic!("{error}"));
    session.command(DebugCommand::Watch(watched));
    assert!(notice(&session).contains("no profile runs a plugin ImageLocalty"), "{}", notice(&session));
    set_breakpoint(&mut session, "plugin == NodeResourcesFit || score(ImageLocality) > 3");
    assert!(!notice(&session).contains("no profile"), "{}", notice(&session));
}

#[test]
fn condition_on_an_unknown_pod_produces_a_warning() {
    let mut session = session();
    set_breakpoint(&mut session, "pod == shop/unknown");
    assert!(notice(&session).contains("there is no pod shop/unknown"), "{}", notice(&session));
}
