//! Tests for breakpoints: where they stop, hit counts, running backward to a condition, and absence of side
//! effects.

use proptest::prelude::*;

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::breakpoints::{Condition, DebugCommand, Watched};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::trace::Phase;
use schedscope_session::stepper::Stepper;
use schedscope_session::{Advance, BackTo, RunState, SessionCommand, Speed};

/// Returns a session with two 2-CPU nodes, three 1-CPU pods and one pod that fits nowhere.
fn stepper() -> Stepper {
    let nodes = node("a", "2") + &node("b", "2");
    let pods = pod("one", "1", ", labels: {app: web}", "")
        + &pod("two", "1", "", "")
        + &pod("three", "1", ", labels: {app: web}", "");
    Stepper::new(sandbox(&(nodes + &pods + &pod("zz-big", "8", "", ""))))
}

fn condition(text: &str) -> Condition {
    Condition::parse(text).unwrap_or_else(|error| panic!("{error}"))
}

fn set(stepper: &mut Stepper, text: &str) {
    let condition = condition(text);
    stepper.command(SessionCommand::Debug(DebugCommand::Break { condition, is_once: false, n_ignored: 0 }));
}

/// Runs until the session pauses.
fn run(stepper: &mut Stepper) {
    stepper.command(SessionCommand::SetSpeed(Speed::Max));
    stepper.command(SessionCommand::Run);
    for _ in 0..100 {
        if stepper.run_state() == RunState::Paused {
            return;
        }
        stepper.tick(Duration::from_millis(100), || false);
    }
    panic!("it does not stop");
}

/// Returns the pod and phase of the current cycle.
fn place(stepper: &Stepper) -> (String, Phase) {
    let trace = stepper.simulator().scheduler().newest_trace().expect("an attempt");
    (trace.pod_key().name.to_string(), trace.phase)
}

fn notice(stepper: &Stepper) -> String {
    stepper.notice().map(|notice| notice.text.clone()).unwrap_or_default()
}

fn hits(stepper: &Stepper) -> Vec<u64> {
    stepper.debug_view().breaks.iter().map(|known| known.n_hits).collect()
}

fn digest(stepper: &Stepper) -> u64 {
    stepper.simulator().scheduler().digest()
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
        let mut stepper = stepper();
        set(&mut stepper, text);
        run(&mut stepper);
        assert!(notice(&stepper).starts_with("stopped: breakpoint 1 at "), "{text}: {}", notice(&stepper));
        let names = if text == "point == Bind && cycle >= 2" { None } else { Some(pod.to_owned()) };
        let (found, at) = place(&stepper);
        assert_eq!(at, phase, "{text}");
        if let Some(name) = names {
            assert_eq!(found, name, "{text}");
        }
        assert_eq!(hits(&stepper), [1], "{text}");
    }
}

#[test]
fn breakpoint_hit_is_reported_with_the_matching_values() {
    let mut stepper = stepper();
    set(&mut stepper, "plugin == NodeResourcesFit && code ~ unsched && reason ~ \"Insufficient*\"");
    run(&mut stepper);
    let said = notice(&stepper);
    let expected = "stopped: breakpoint 1 at Filter of default/zz-big (cycle 4): plugin NodeResourcesFit, \
                    code UnschedulableAndUnresolvable, reason Insufficient cpu, node ";
    assert!(said.starts_with(expected), "{said}");
    let view = stepper.debug_view();
    assert!(view.stopped.as_deref().is_some_and(|stopped| stopped.starts_with("breakpoint 1 at Filter")));
    stepper.command(SessionCommand::StepPhase);
    assert_eq!(stepper.debug_view().stopped, None);
}

#[test]
fn continuing_stops_at_the_next_hit_and_counts_each_once() {
    let mut stepper = stepper();
    set(&mut stepper, "point == Score");
    set(&mut stepper, "point == PreScore && pod == three");
    let mut stops = Vec::new();
    loop {
        run(&mut stepper);
        if !notice(&stepper).starts_with("stopped") {
            break;
        }
        stops.push(place(&stepper).1);
    }
    // Each of the three pods fits on both nodes, so all three are scored.
    assert_eq!(stops.iter().filter(|phase| **phase == Phase::Score).count(), 3);
    assert_eq!(stops.iter().filter(|phase| **phase == Phase::PreScore).count(), 1);
    assert_eq!(hits(&stepper), [3, 1]);
}

#[test]
fn one_shot_ignore_count_and_disabling_are_respected() {
    let mut stepper = stepper();
    let once = condition("point == Select");
    stepper.command(SessionCommand::Debug(DebugCommand::Break {
        condition: once,
        is_once: true,
        n_ignored: 0,
    }));
    run(&mut stepper);
    assert_eq!(place(&stepper).1, Phase::Select);
    assert!(!stepper.debug_view().breaks[0].is_enabled);
    let after = condition("point == Permit");
    stepper.command(SessionCommand::Debug(DebugCommand::Break {
        condition: after,
        is_once: false,
        n_ignored: 2,
    }));
    run(&mut stepper);
    assert_eq!((place(&stepper).1, stepper.simulator().scheduler().counts().cycles), (Phase::Permit, 3));
    assert_eq!(hits(&stepper), [1, 3]);
    stepper.command(SessionCommand::Debug(DebugCommand::Enable(2, false)));
    run(&mut stepper);
    assert!(notice(&stepper).starts_with("idle: nothing"), "{}", notice(&stepper));
    stepper.command(SessionCommand::Debug(DebugCommand::Delete(1)));
    assert_eq!(stepper.debug_view().breaks.len(), 1);
    stepper.command(SessionCommand::Debug(DebugCommand::Delete(1)));
    assert_eq!(notice(&stepper), "breakpoint or watch 1 not found");
}

#[test]
fn breakpoints_stop_on_events_queue_moves_and_outcomes() {
    let mut stepper = stepper();
    set(&mut stepper, "outcome == Unschedulable");
    run(&mut stepper);
    assert!(notice(&stepper).contains("the end of cycle 4 (default/zz-big)"), "{}", notice(&stepper));
    set(&mut stepper, "event == Node/Update && hint == Queue");
    stepper.command(SessionCommand::Run);
    stepper.command(SessionCommand::Edit(Edit::Taint {
        node: "a".into(),
        taint: "gpu=yes:NoSchedule".to_owned(),
    }));
    assert_eq!(stepper.run_state(), RunState::Paused, "{}", notice(&stepper));
    assert!(notice(&stepper).contains("event Node/UpdateNodeTaint, hint Queue"), "{}", notice(&stepper));
    // An event matches even if it requeues no pod.
    set(&mut stepper, "event == Namespace/Add");
    stepper.command(SessionCommand::Run);
    let text = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n".to_owned();
    stepper.command(SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text }));
    assert!(notice(&stepper).contains("a change of namespace shop"), "{}", notice(&stepper));
}

#[test]
fn breakpoints_stop_on_preemption_and_on_a_non_nominated_node() {
    let on = |node: &str| format!(", terminationGracePeriodSeconds: 5, nodeName: {node}");
    let low = pod("low-1", "2", "", &on("a")) + &pod("low-2", "2", "", &on("b"));
    let high = pod("zz-high", "2", "", ", priority: 100");
    let mut stepper = Stepper::new(sandbox(&(node("a", "2") + &node("b", "2") + &low + &high)));
    set(&mut stepper, "preemption");
    set(&mut stepper, "chosen != last");
    run(&mut stepper);
    assert_eq!(place(&stepper), ("zz-high".to_owned(), Phase::PostFilter));
    let trace = stepper.simulator().scheduler().newest_trace().unwrap();
    let nominated = trace.post_filter.as_ref().unwrap().nominated_node.clone().unwrap();
    set(&mut stepper, "victim ~ low");
    stepper.command(SessionCommand::ToEnd);
    stepper.command(SessionCommand::Edit(Edit::Cordon(nominated.clone())));
    stepper.command(SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text: node("c", "2") }));
    run(&mut stepper);
    assert!(notice(&stepper).contains(&format!("chosen c, last {nominated}")), "{}", notice(&stepper));
}

#[test]
fn stepping_stops_at_breakpoints() {
    let mut stepper = stepper();
    set(&mut stepper, "point == Filter && cycle == 2");
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(stepper.debug_view().stopped, None);
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(place(&stepper).1, Phase::Filter);
    assert!(stepper.moment().phases_inside > 0);
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(stepper.simulator().scheduler().counts().cycles, 2);
    assert!(!stepper.moment().is_past());
    for _ in 0..3 {
        stepper.command(SessionCommand::StepPhase);
    }
    assert_eq!(hits(&stepper), [1]);
    // Replaying the same history hits the breakpoint again.
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::Run);
    stepper.tick(Duration::from_secs(60), || false);
    assert_eq!((place(&stepper).1, hits(&stepper)[0]), (Phase::Filter, 2));
}

#[test]
fn run_to_and_run_back_to_stop_at_the_condition() {
    let mut stepper = stepper();
    stepper.command(SessionCommand::Debug(DebugCommand::RunTo(condition("pod == zz-big && feasible == 0"))));
    while stepper.run_state() != RunState::Paused {
        stepper.tick(Duration::from_millis(10), || false);
    }
    assert_eq!(place(&stepper), ("zz-big".to_owned(), Phase::Filter));
    let there = digest(&stepper);
    stepper.command(SessionCommand::ToEnd);
    let end = digest(&stepper);
    // Running backward returns to the same position.
    stepper.command(SessionCommand::Debug(DebugCommand::RunBackTo(condition("feasible == 0"))));
    assert!(notice(&stepper).starts_with("back: here at Filter of default/zz-big"), "{}", notice(&stepper));
    assert_eq!(digest(&stepper), there);
    // There is no earlier match.
    stepper.command(SessionCommand::Debug(DebugCommand::RunBackTo(condition("feasible == 0"))));
    assert!(
        notice(&stepper).starts_with("the condition was not true at any earlier position"),
        "{}",
        notice(&stepper)
    );
    assert_eq!(digest(&stepper), there);
    // Run backward to an earlier phase of the same cycle, then to earlier cycles, newest first.
    stepper.command(SessionCommand::Debug(DebugCommand::RunBackTo(condition("point == PreFilter"))));
    assert_eq!(place(&stepper), ("zz-big".to_owned(), Phase::PreFilter));
    let mut cycles = Vec::new();
    for _ in 0..3 {
        stepper.command(SessionCommand::Debug(DebugCommand::RunBackTo(condition("point == Select"))));
        assert_eq!(place(&stepper).1, Phase::Select);
        cycles.push(stepper.simulator().scheduler().counts().cycles);
    }
    assert_eq!(cycles, [3, 2, 1]);
    stepper.command(SessionCommand::ToEnd);
    assert_eq!(digest(&stepper), end);
    assert_eq!(stepper.moment().n_branches, 1, "the way that is known stays as it was");
}

#[test]
fn run_to_without_a_match_stops_when_idle() {
    let mut stepper = stepper();
    stepper.command(SessionCommand::Debug(DebugCommand::RunTo(condition("pod == missing"))));
    for _ in 0..50 {
        stepper.tick(Duration::from_millis(10), || false);
    }
    assert_eq!(stepper.run_state(), RunState::Paused);
    assert!(notice(&stepper).starts_with("idle: nothing"), "{}", notice(&stepper));
}

#[test]
fn watches_show_values_as_they_change() {
    let mut stepper = stepper();
    for text in ["chosen", "feasible", "attempts > 1", "score(NodeResourcesFit)", "outcome"] {
        stepper.command(SessionCommand::Debug(DebugCommand::Watch(Watched::parse(text).unwrap())));
    }
    let values = |stepper: &mut Stepper| {
        stepper.update_watches();
        stepper.debug_view().watches.iter().map(|watch| watch.value.clone()).collect::<Vec<_>>()
    };
    assert_eq!(values(&mut stepper), ["-", "-", "no", "-", "-"]);
    for _ in 0..3 {
        stepper.command(SessionCommand::StepCycle);
        values(&mut stepper);
    }
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(values(&mut stepper), ["-", "0", "no", "-", "Unschedulable"]);
    let view = stepper.debug_view();
    assert_eq!(view.watches[4].before.as_deref(), Some("Bound"));
    assert_eq!((view.watches[1].before.as_deref(), view.watches[1].changed_in), (Some("2"), 4));
    assert_eq!(stepper.run_state(), RunState::Paused);
    assert!(view.watches[3].before.as_deref().is_some_and(|scores| scores.contains(' ')));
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
        let (mut plain, mut watched) = (stepper(), stepper());
        for text in conditions {
            set(&mut watched, text);
            watched.command(SessionCommand::Debug(DebugCommand::Watch(Watched::parse(text).unwrap())));
        }
        for step in steps {
            let command = match step {
                0 | 1 => SessionCommand::StepCycle,
                2 => SessionCommand::Advance(Advance::ToNextTimeout),
                3 => SessionCommand::Edit(Edit::Label { node: "a".into(), label: format!("x={}", plain.moment().end) }),
                4 => SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "one"))),
                _ => SessionCommand::StepPhase,
            };
            plain.command(command.clone());
            watched.command(command);
            watched.update_watches();
            // If a breakpoint stopped inside a cycle, finishing the cycle must give the same state.
            watched.command(SessionCommand::ToEnd);
            prop_assert_eq!(digest(&plain), digest(&watched));
        }
        prop_assert_eq!(watched.moment().n_branches, 1);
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
    let mut stepper = stepper();
    set(&mut stepper, "plugin == NodeResourceFit && code == Unschedulable");
    assert!(notice(&stepper).contains("no profile runs a plugin NodeResourceFit"), "{}", notice(&stepper));
    let watched = Watched::parse("score(ImageLocalty)").unwrap_or_else(|error| panic!("{error}"));
    stepper.command(SessionCommand::Debug(DebugCommand::Watch(watched)));
    assert!(notice(&stepper).contains("no profile runs a plugin ImageLocalty"), "{}", notice(&stepper));
    set(&mut stepper, "plugin == NodeResourcesFit || score(ImageLocality) > 3");
    assert!(!notice(&stepper).contains("no profile"), "{}", notice(&stepper));
}
