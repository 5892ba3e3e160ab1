//! Tests for rewinding by phase, by cycle and to the last change of an object, and for branching from there.

use proptest::prelude::*;

use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::trace::Phase;
use schedscope_session::stepper::Stepper;
use schedscope_session::{Advance, BackTo, RunState, SessionCommand};

/// Returns a session with two nodes, three pods that fit and one that fits nowhere.
fn stepper() -> Stepper {
    let nodes = node("a", "2") + &node("b", "2");
    let pods = pod("one", "1", "", "") + &pod("two", "1", "", "") + &pod("three", "1", "", "");
    Stepper::new(sandbox(&(nodes + &pods + &pod("zz-big", "8", "", ""))))
}

fn digest(stepper: &Stepper) -> u64 {
    stepper.simulator().scheduler().digest()
}

fn cycles(stepper: &Stepper) -> u64 {
    stepper.simulator().scheduler().counts().cycles
}

fn phase(stepper: &Stepper) -> Option<Phase> {
    stepper.simulator().scheduler().view().cycle.map(|trace| trace.phase)
}

#[test]
fn stepping_back_and_forward_by_phase_gives_the_same_states() {
    let mut stepper = stepper();
    let mut digests = vec![digest(&stepper)];
    for _ in 0..25 {
        stepper.command(SessionCommand::StepPhase);
        digests.push(digest(&stepper));
    }
    for expected in digests.iter().rev().skip(1) {
        stepper.command(SessionCommand::Back(BackTo::Phase));
        assert_eq!(digest(&stepper), *expected);
    }
    assert!(stepper.moment().is_past());
    for expected in digests.iter().skip(1) {
        stepper.command(SessionCommand::StepPhase);
        assert_eq!(digest(&stepper), *expected);
    }
    assert_eq!(stepper.moment().n_branches, 1, "the same steps are the same way");
}

#[test]
fn rewinding_a_cycle_returns_to_its_start() {
    let mut stepper = stepper();
    stepper.command(SessionCommand::StepCycle);
    let before = digest(&stepper);
    stepper.command(SessionCommand::StepCycle);
    let after = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    assert_eq!((cycles(&stepper), digest(&stepper)), (1, before));
    stepper.command(SessionCommand::StepCycle);
    assert_eq!((cycles(&stepper), digest(&stepper)), (2, after));
    stepper.command(SessionCommand::StepPhase);
    stepper.command(SessionCommand::StepPhase);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&stepper), after, "from the middle of an attempt, back to its beginning");
}

#[test]
fn completed_cycle_can_be_revisited_phase_by_phase() {
    let mut stepper = stepper();
    stepper.command(SessionCommand::StepCycle);
    let after = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Phase));
    assert_eq!(phase(&stepper), Some(Phase::Bind), "PostBind has not been done yet");
    assert!(stepper.moment().phases_inside > 0);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    assert_eq!(cycles(&stepper), 0);
    let mut phases = Vec::new();
    for _ in 0..30 {
        stepper.command(SessionCommand::StepPhase);
        phases.extend(phase(&stepper));
        if !stepper.moment().is_past() {
            break;
        }
    }
    assert!(phases.contains(&Phase::Filter) && phases.contains(&Phase::Score), "{phases:?}");
    assert_eq!(digest(&stepper), after);
    assert_eq!(stepper.moment().n_branches, 1);
}

#[test]
fn rewinding_to_the_last_change_of_a_pod_finds_its_binding_cycle() {
    let mut stepper = stepper();
    for _ in 0..4 {
        stepper.command(SessionCommand::StepCycle);
    }
    let key = NamespacedName::new("default", "two");
    stepper.command(SessionCommand::Back(BackTo::Change(Kind::Pod, key.clone())));
    assert_eq!(cycles(&stepper), 3);
    assert!(stepper.notice().unwrap().text.contains("pod default/two was changed in cycle 3"));
    stepper.command(SessionCommand::Back(BackTo::Change(Kind::Pod, key)));
    assert!(stepper.notice().unwrap().text.starts_with("no earlier change to"));
}

#[test]
fn edit_in_the_past_starts_a_branch_and_keeps_the_original() {
    let mut stepper = stepper();
    for _ in 0..4 {
        stepper.command(SessionCommand::StepCycle);
    }
    let first_way = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::Edit(Edit::Cordon("a".into())));
    assert!(stepper.notice().unwrap().text.contains("branch 1"), "{:?}", stepper.notice());
    for _ in 0..4 {
        stepper.command(SessionCommand::StepCycle);
    }
    let scheduler = stepper.simulator().scheduler();
    let on_a = scheduler.objects().pods.values().filter(|pod| pod.spec.node_name.as_ref() == "a").count();
    assert_eq!(on_a, 0);
    stepper.command(SessionCommand::ToBranch(0));
    assert_eq!(digest(&stepper), first_way);
    stepper.command(SessionCommand::ToBranch(7));
    assert!(stepper.notice().unwrap().text.contains("branches are 0 to 1"));
}

#[test]
fn edit_inside_a_past_cycle_branches_at_that_phase() {
    let mut stepper = stepper();
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::StepPhase);
    stepper.command(SessionCommand::StepPhase);
    let phase_before = phase(&stepper);
    stepper.command(SessionCommand::Edit(Edit::Cordon("b".into())));
    assert_eq!(phase(&stepper), phase_before);
    assert!(!stepper.moment().is_past());
    assert_eq!(stepper.moment().branch, 1);
}

#[test]
fn running_in_the_past_replays_history_and_then_continues_live() {
    let mut stepper = stepper();
    for _ in 0..2 {
        stepper.command(SessionCommand::StepCycle);
    }
    let known = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::Run);
    stepper.tick(Duration::from_secs(1), || false);
    assert_eq!(digest(&stepper), known, "the known way first");
    assert_eq!(stepper.run_state(), RunState::Running);
    stepper.tick(Duration::from_secs(1), || false);
    assert_eq!(cycles(&stepper), 4);
    assert_eq!(stepper.moment().n_branches, 1);
}

#[test]
fn reaching_the_start_or_end_of_history_is_reported() {
    let mut stepper = stepper();
    for to in [BackTo::Phase, BackTo::Cycle, BackTo::Start] {
        stepper.command(SessionCommand::Back(to));
        assert_eq!(stepper.notice().unwrap().text, "this is the start of the history");
    }
    stepper.command(SessionCommand::ToEnd);
    assert_eq!(stepper.notice().unwrap().text, "this is the end of the history");
}

fn command() -> impl Strategy<Value = SessionCommand> {
    prop_oneof![
        4 => Just(SessionCommand::StepPhase),
        4 => Just(SessionCommand::StepCycle),
        2 => Just(SessionCommand::Advance(Advance::ToNextTimeout)),
        1 => (1_u64..40).prop_map(|secs| SessionCommand::Advance(Advance::By(Duration::from_secs(secs)))),
        1 => Just(SessionCommand::Edit(Edit::Cordon("a".into()))),
        1 => Just(SessionCommand::Edit(Edit::Uncordon("a".into()))),
        1 => Just(SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "one")))),
        3 => Just(SessionCommand::Back(BackTo::Phase)),
        2 => Just(SessionCommand::Back(BackTo::Cycle)),
        1 => Just(SessionCommand::Back(BackTo::Start)),
        1 => Just(SessionCommand::ToEnd),
        1 => (0_u64..60).prop_map(|secs| SessionCommand::ToElapsed(Duration::from_secs(secs))),
        1 => (0_usize..3).prop_map(SessionCommand::ToBranch),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn every_position_has_the_same_state_however_it_is_reached(commands in proptest::collection::vec(command(), 1..60)) {
        let mut stepper = stepper();
        let mut seen = std::collections::BTreeMap::new();
        for command in commands {
            stepper.command(command);
            let moment = stepper.moment();
            let key = (moment.branch, moment.position, moment.phases_inside);
            let now = digest(&stepper);
            prop_assert_eq!(*seen.entry(key).or_insert(now), now, "{:?}", key);
        }
    }
}
