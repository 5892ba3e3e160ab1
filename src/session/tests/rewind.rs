//! Tests for rewinding by phase, by cycle and to the last change of an object, and for branching from there.

use proptest::prelude::*;

use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::trace::Phase;
use schedscope_session::{
    Advance, BackTo, Backend, NavigateCommand, RunCommand, RunState, SandboxBackend, SessionCommand,
};

use crate::helpers::{digest, step_cycles};

/// Returns a session with two nodes, three pods that fit and one that fits nowhere.
fn session() -> SandboxBackend {
    let nodes = node("a", "2") + &node("b", "2");
    let pods = pod("one", "1", "", "") + &pod("three", "1", "", "") + &pod("two", "1", "", "");
    SandboxBackend::new(sandbox(&(nodes + &pods + &pod("zz-big", "8", "", ""))))
}

fn cycles(session: &SandboxBackend) -> u64 {
    session.target().scheduler().counts().cycles
}

fn phase(session: &SandboxBackend) -> Option<Phase> {
    session.target().scheduler().view().cycle.map(|trace| trace.phases.last())
}

#[test]
fn stepping_back_and_forward_by_phase_gives_the_same_states() {
    let mut session = session();
    let mut digests = vec![digest(&session)];
    for _ in 0..25 {
        session.command(RunCommand::StepPhase);
        digests.push(digest(&session));
    }
    for expected in digests.iter().rev().skip(1) {
        session.command(NavigateCommand::Back(BackTo::Phase));
        assert_eq!(digest(&session), *expected);
    }
    assert!(session.position().is_past());
    for expected in digests.iter().skip(1) {
        session.command(RunCommand::StepPhase);
        assert_eq!(digest(&session), *expected);
    }
    assert_eq!(session.position().n_branches, 1, "repeating the same steps starts no branch");
}

#[test]
fn rewinding_a_cycle_returns_to_its_start() {
    let mut session = session();
    session.command(RunCommand::StepCycle);
    let before = digest(&session);
    session.command(RunCommand::StepCycle);
    let after = digest(&session);
    session.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!((cycles(&session), digest(&session)), (1, before));
    session.command(RunCommand::StepCycle);
    assert_eq!((cycles(&session), digest(&session)), (2, after));
    session.command(RunCommand::StepPhase);
    session.command(RunCommand::StepPhase);
    session.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&session), after, "mid-cycle, rewinding returns to the start of the cycle");
}

#[test]
fn completed_cycle_can_be_revisited_phase_by_phase() {
    let mut session = session();
    session.command(RunCommand::StepCycle);
    let after = digest(&session);
    session.command(NavigateCommand::Back(BackTo::Phase));
    assert_eq!(phase(&session), Some(Phase::Bind), "PostBind has not been done yet");
    assert!(session.position().phases_inside > 0);
    session.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(cycles(&session), 0);
    let mut phases = Vec::new();
    for _ in 0..30 {
        session.command(RunCommand::StepPhase);
        phases.extend(phase(&session));
        if !session.position().is_past() {
            break;
        }
    }
    assert!(phases.contains(&Phase::Filter) && phases.contains(&Phase::Score), "{phases:?}");
    assert_eq!(digest(&session), after);
    assert_eq!(session.position().n_branches, 1);
}

#[test]
fn rewinding_to_the_last_change_of_a_pod_finds_its_binding_cycle() {
    let mut session = session();
    step_cycles(&mut session, 4);
    let key = NamespacedName::new("default", "two");
    session.command(NavigateCommand::Back(BackTo::Change(Kind::Pod, key.clone())));
    assert_eq!(cycles(&session), 3);
    assert!(session.notice().unwrap().text.contains("pod default/two was changed in cycle 3"));
    session.command(NavigateCommand::Back(BackTo::Change(Kind::Pod, key)));
    assert!(session.notice().unwrap().text.starts_with("no earlier change to"));
}

#[test]
fn edit_in_the_past_starts_a_branch_and_keeps_the_original() {
    let mut session = session();
    step_cycles(&mut session, 4);
    let first_branch = digest(&session);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(Edit::Cordon("a".into()));
    assert!(session.notice().unwrap().text.contains("branch 1"), "{:?}", session.notice());
    step_cycles(&mut session, 4);
    let scheduler = session.target().scheduler();
    let on_a = scheduler.objects().pods.values().filter(|pod| pod.spec.node_name.as_ref() == "a").count();
    assert_eq!(on_a, 0);
    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(digest(&session), first_branch);
    session.command(NavigateCommand::ToBranch(7));
    assert!(session.notice().unwrap().text.contains("branches are 0 to 1"));
}

#[test]
fn edit_inside_a_past_cycle_branches_at_that_phase() {
    let mut session = session();
    session.command(RunCommand::StepCycle);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(RunCommand::StepPhase);
    session.command(RunCommand::StepPhase);
    let phase_before = phase(&session);
    session.command(Edit::Cordon("b".into()));
    assert_eq!(phase(&session), phase_before);
    assert!(!session.position().is_past());
    assert_eq!(session.position().branch, 1);
}

#[test]
fn running_in_the_past_replays_history_and_then_continues_live() {
    let mut session = session();
    step_cycles(&mut session, 2);
    let expected = digest(&session);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(RunCommand::Continue);
    session.tick(Duration::from_secs(1), || false);
    assert_eq!(digest(&session), expected, "the history is replayed first");
    assert_eq!(session.run_state(), RunState::Running);
    session.tick(Duration::from_secs(1), || false);
    assert_eq!(cycles(&session), 4);
    assert_eq!(session.position().n_branches, 1);
}

#[test]
fn reaching_the_start_or_end_of_history_is_reported() {
    let mut session = session();
    for to in [BackTo::Phase, BackTo::Cycle] {
        session.command(NavigateCommand::Back(to));
        assert_eq!(session.notice().unwrap().text, "this is the start of the history");
    }
    session.command(NavigateCommand::ToEnd);
    assert_eq!(session.notice().unwrap().text, "this is the end of the history");
}

fn command() -> impl Strategy<Value = SessionCommand> {
    prop_oneof![
        4 => Just(SessionCommand::Run(RunCommand::StepPhase)),
        4 => Just(SessionCommand::Run(RunCommand::StepCycle)),
        2 => Just(SessionCommand::Run(RunCommand::Advance(Advance::ToNextTimeout))),
        1 => (1_u64..40).prop_map(|secs| SessionCommand::Run(RunCommand::Advance(Advance::By(Duration::from_secs(secs))))),
        1 => Just(SessionCommand::Edit(Edit::Cordon("a".into()))),
        1 => Just(SessionCommand::Edit(Edit::Uncordon("a".into()))),
        1 => Just(SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "one")))),
        3 => Just(SessionCommand::Navigate(NavigateCommand::Back(BackTo::Phase))),
        2 => Just(SessionCommand::Navigate(NavigateCommand::Back(BackTo::Cycle))),
        1 => Just(SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::Position(0)))),
        1 => Just(SessionCommand::Navigate(NavigateCommand::ToEnd)),
        1 => (0_u64..60).prop_map(|secs| SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::At(PositionSpec::Elapsed(Duration::from_secs(secs)))))),
        1 => (0_usize..3).prop_map(|branch| SessionCommand::Navigate(NavigateCommand::ToBranch(branch))),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    #[ignore = "slow"]
    fn every_position_has_the_same_state_however_it_is_reached(commands in proptest::collection::vec(command(), 1..60)) {
        let mut session = session();
        let mut seen = std::collections::BTreeMap::new();
        for command in commands {
            session.command(command);
            let position = session.position();
            let key = (position.branch, position.index, position.phases_inside);
            let now = digest(&session);
            prop_assert_eq!(*seen.entry(key).or_insert(now), now, "{:?}", key);
        }
    }
}

#[test]
fn a_cycle_keeps_its_trace_however_many_operations_are_between_its_phases() {
    let manifest = node("a", "8") + &pod("first", "1", "", "") + &pod("second", "1", "", "");
    let mut session = SandboxBackend::new(sandbox(&manifest));
    let advance = |session: &mut SandboxBackend| {
        session.command(RunCommand::Advance(Advance::By(Duration::from_millis(1))));
    };
    session.command(RunCommand::StepPhase);
    (0..30).for_each(|_| advance(&mut session));
    step_cycles(&mut session, 2);

    session.command(NavigateCommand::Back(BackTo::Cycle));

    assert_eq!(session.target().scheduler().newest_trace().map(|trace| trace.number), Some(1));
}
