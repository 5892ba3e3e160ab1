//! Tests for sandbox run control: speed changes and running to the next outcome.

use schedscope_api::Duration;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{Backend, RunCommand, RunState, SandboxBackend, Speed};

/// Zero elapsed wall-clock time.
const NO_TIME: Duration = Duration::ZERO;

#[test]
fn every_press_of_faster_and_slower_counts() {
    let mut session = SandboxBackend::new(sandbox(&node("a", "4")));
    for _ in 0..3 {
        session.command(RunCommand::Faster);
    }
    let three_up = Speed::Times(1).faster().faster().faster();
    assert_eq!(session.speed(), three_up);
    session.command(RunCommand::Slower);
    assert_eq!(session.speed(), three_up.slower());
}

#[test]
fn running_to_an_outcome_does_not_wait_for_the_wall_clock() {
    let mut session = SandboxBackend::new(sandbox(&(node("a", "1") + &pod("big", "8", "", ""))));
    session.command(RunCommand::StepCycle);
    let outcomes = session.target().scheduler().n_outcomes();
    let before = session.target().now();
    session.command(RunCommand::ToOutcome);
    session.tick(NO_TIME, || false);
    assert_eq!(session.run_state(), RunState::Paused);
    assert_eq!(session.target().scheduler().n_outcomes(), outcomes + 1);
    assert!(session.target().now() >= before + Duration::from_secs(300), "the flush requeued the pod");
}
