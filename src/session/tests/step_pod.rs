//! Tests for stepping through the cycle of a chosen pod.

use schedscope_api::NamespacedName;
use schedscope_debugger::StepSize;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{build, node, node_of, pod, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{FeatureGates, Release};
use schedscope_scheduler::trace::{CycleOutcome, Phase};
use schedscope_session::{BackTo, Backend, NavigateCommand, RunCommand, SandboxBackend, SessionCommand};

use crate::helpers::{digest, notice};

/// Returns a session with one node of 2 CPUs. `first` and `last` request all of it, and `huge` requests more.
fn session() -> SandboxBackend {
    let pods = [
        pod("first", "2", "", ""),
        pod("gated", "1", "", ", schedulingGates: [{name: example.com/quota}]"),
        pod("huge", "8", "", ""),
        pod("last", "2", "", ""),
        pod("other", "1", "", ", schedulerName: volcano"),
        pod("running", "0", "", ", nodeName: a"),
        pod("bound-by-other", "0", "", ", nodeName: a, schedulerName: volcano"),
        pod("static", "0", ", annotations: {kubernetes.io/config.mirror: x}", ", nodeName: a"),
    ];
    SandboxBackend::new(sandbox(&(node("a", "2") + &pods.concat())))
}

fn step(session: &mut SandboxBackend, name: &str, step: StepSize) {
    session.command(SessionCommand::StepPod(NamespacedName::new("default", name), step));
}

/// Returns the pod, attempt and phase of the newest cycle.
fn cycle(session: &SandboxBackend) -> (String, u32, Phase) {
    let trace = session.target().scheduler().newest_trace().unwrap();
    (trace.pod_key().name.to_string(), trace.attempt, trace.phases.last())
}

fn node_name(session: &SandboxBackend, pod: &str) -> String {
    node_of(session.target().sandbox().unwrap(), pod)
}

#[test]
fn the_last_pod_of_the_queue_is_scheduled_before_the_others() {
    let mut session = session();
    step(&mut session, "last", StepSize::Cycle);
    assert_eq!((node_name(&session, "last"), node_name(&session, "first")), ("a".into(), String::new()));
    assert_eq!(session.target().scheduler().counts().cycles, 1);
}

#[test]
fn the_first_phase_pops_the_pod_and_the_next_ones_continue_its_cycle() {
    let mut session = session();
    for phase in [Phase::Pop, Phase::PreFilter, Phase::Filter] {
        step(&mut session, "last", StepSize::Phase);
        assert_eq!(cycle(&session), ("last".into(), 1, phase));
    }
}

#[test]
fn an_unschedulable_pod_is_attempted_again_without_waiting() {
    let mut session = session();
    step(&mut session, "huge", StepSize::Cycle);
    step(&mut session, "huge", StepSize::Phase);
    assert_eq!(cycle(&session), ("huge".into(), 2, Phase::Pop));
}

#[test]
fn the_unfinished_cycle_of_another_pod_is_finished_first() {
    let mut session = session();
    session.command(RunCommand::StepPhase);
    step(&mut session, "last", StepSize::Phase);
    assert_eq!(node_name(&session, "first"), "a");
    assert_eq!(cycle(&session), ("last".into(), 1, Phase::Pop));
}

#[test]
fn one_cycle_back_undoes_the_step_and_one_forward_repeats_it() {
    let mut session = session();
    let before = digest(&session);
    step(&mut session, "last", StepSize::Cycle);
    let after = digest(&session);
    session.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&session), before);
    session.command(RunCommand::StepCycle);
    assert_eq!((digest(&session), session.position().n_branches), (after, 1));
}

#[test]
fn a_pod_without_a_cycle_is_reported_and_changes_nothing() {
    let mut session = session();
    session.command(RunCommand::StepPhase);
    let before = (digest(&session), session.position());
    let cases = [
        ("gated", "is gated by SchedulingGates"),
        ("other", "schedulerName volcano"),
        ("bound-by-other", "schedulerName volcano"),
        ("static", "is a static pod"),
        ("missing", "not found"),
    ];
    for (name, reason) in cases {
        step(&mut session, name, StepSize::Cycle);
        assert!(notice(&session).contains(reason), "{name}: {}", notice(&session));
        assert_eq!((digest(&session), session.position()), before);
    }
}

#[test]
fn a_pod_in_its_cycle_is_listed_as_fitting_in_every_phase() {
    let mut session = SandboxBackend::new(sandbox(&(node("a", "2") + &pod("web", "2", "", ""))));
    while node_name(&session, "web").is_empty() {
        let report = session.view(0).diagnoser.unwrap().pending().unwrap();
        let codes: Vec<&str> = report.groups.iter().map(|group| group.reason.code()).collect();
        assert_eq!(codes, ["fits"], "at {:?}", session.position());
        session.command(RunCommand::StepPhase);
    }
}

#[test]
fn a_loaded_pod_is_scheduled_again_on_a_branch_and_the_first_branch_is_unchanged() {
    let manifest = node("large", "16") + &node("small", "2") + &pod("web", "1", "", ", nodeName: small");
    let mut session = SandboxBackend::new(sandbox(&manifest));
    let before = digest(&session);

    step(&mut session, "web", StepSize::Cycle);
    let trace = session.target().scheduler().newest_trace().unwrap();
    assert_eq!(trace.real_node(), Some(&"small".into()));
    assert_eq!((node_name(&session, "web"), session.position().branch), ("large".into(), 1));

    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(digest(&session), before);
}

#[test]
fn a_bound_pod_goes_ahead_of_the_queue() {
    let mut session = session();
    step(&mut session, "running", StepSize::Phase);
    assert_eq!(cycle(&session), ("running".into(), 1, Phase::Pop));
}

/// Returns 300 equal nodes, of which a cycle scores 144, with `web` on the last and a pod that is Pending.
fn large_session() -> SandboxBackend {
    let nodes: String = (0..300).map(|number| node(&format!("n{number:03}"), "4")).collect();
    let pods = pod("web", "1", "", ", nodeName: n299") + &pod("next", "1", "", "");
    SandboxBackend::new(sandbox(&(nodes + &pods)))
}

#[test]
fn neither_sampling_nor_a_tie_moves_a_bound_pod_and_the_next_cycle_samples_again() {
    let mut session = large_session();
    let n_scored = |session: &SandboxBackend| {
        session.target().scheduler().newest_trace().unwrap().score.as_ref().unwrap().nodes.len()
    };

    step(&mut session, "web", StepSize::Cycle);
    assert_eq!((node_name(&session, "web"), n_scored(&session)), ("n299".into(), 300));

    session.command(RunCommand::StepCycle);
    assert_eq!(n_scored(&session), 144);
}

#[test]
fn a_snapshot_in_the_cycle_of_a_bound_pod_keeps_its_real_node() {
    let mut session = large_session();
    step(&mut session, "web", StepSize::Phase);

    let scheduler = session.target().scheduler();
    let restored = scheduler.restore(&scheduler.save().unwrap()).unwrap();
    assert_eq!(restored.newest_trace().unwrap().real_node(), Some(&"n299".into()));
}

#[test]
fn a_pod_that_the_session_bound_is_stepped_in_its_own_cycle() {
    let mut session = session();
    for _ in 0..3 {
        session.command(RunCommand::StepCycle);
    }

    step(&mut session, "first", StepSize::Phase);
    let trace = session.target().scheduler().newest_trace().unwrap();
    assert_eq!((trace.number, trace.real_node()), (1, None));
    assert_eq!((cycle(&session), session.position().n_branches), (("first".into(), 1, Phase::Pop), 1));
}

#[test]
fn a_bound_pod_with_a_deferred_resize_steps_through_the_cycle_of_that_resize() {
    let status = "status: {conditions: [{type: PodResizePending, status: 'True', reason: Deferred}]}\n---";
    let manifest = node("a", "2") + &pod("db", "2", "", ", nodeName: a").replace("---", status);
    let gates = FeatureGates::parse_for(Release::nearest("1.38".parse().unwrap()), "").unwrap();
    let options = SchedulerOptions { gates, ..SchedulerOptions::default() };
    let mut session = SandboxBackend::new(build(&manifest, None, &Calls::default(), options));

    for phase in [Phase::Pop, Phase::PreFilter, Phase::Filter, Phase::Select, Phase::Bind] {
        step(&mut session, "db", StepSize::Phase);
        assert_eq!(cycle(&session), ("db".into(), 1, phase));
    }

    let trace = session.target().scheduler().newest_trace().unwrap();
    assert_eq!(trace.outcome, CycleOutcome::ResizeFits { node: "a".into() });
}
