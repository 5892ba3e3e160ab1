//! Tests that faults are part of a session's history and stay out of its analyses.

use schedscope_api::Duration;
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
use schedscope_session::{BackTo, Backend, NavigateCommand, RunCommand, RunState, SandboxBackend, Speed};

use crate::helpers::{digest, step_cycles};

fn session_with(fault: &[&str]) -> SandboxBackend {
    let mut session = SandboxBackend::new(sandbox(&(node("a", "4") + &pod("web", "1", "", ""))));
    session.command(Edit::Fault(FaultChange::parse(fault).unwrap()));
    session
}

#[test]
fn rewind_restores_a_used_fault_and_undoes_its_injection() {
    let mut session = session_with(&["bind", "fail"]);
    step_cycles(&mut session, 1);
    let failed = digest(&session);
    assert!(session.view(0).faults.is_empty());

    session.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(session.view(0).faults.faults.len(), 1);
    step_cycles(&mut session, 1);
    assert_eq!((digest(&session), session.target().scheduler().counts().bound), (failed, 0));

    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    assert!(session.view(0).faults.is_empty());
}

#[test]
fn run_at_maximum_speed_pauses_when_only_a_hung_call_remains() {
    let mut session = session_with(&["bind", "hang"]);
    session.command(RunCommand::SetSpeed(Speed::Max));
    session.command(RunCommand::Continue);
    let mut polls = 0..1_000;
    session.tick(Duration::from_secs(1), || polls.next().is_none());
    assert_eq!(session.run_state(), RunState::Paused);
    assert_eq!(session.view(0).faults.n_calls, 1);
}

#[test]
fn the_copy_for_an_analysis_has_no_faults() {
    let mut session = session_with(&["bind", "hang", "count=all"]);
    step_cycles(&mut session, 1);
    let mut copy = session.target().to_sandbox();
    run_until_idle(&mut copy);
    assert_eq!(node_of(&copy, "web"), "a");
    assert_eq!(node_of(session.target().sandbox().unwrap(), "web"), "");
}

#[test]
fn faults_do_not_change_the_causes_of_pending_pods() {
    let cluster = node("a", "4") + &pod("api", "3", "", "") + &pod("web", "3", "", "");
    let mut session = SandboxBackend::new(sandbox(&cluster));
    session.command(Edit::Fault(FaultChange::parse(&["bind", "fail", "count=all"]).unwrap()));
    let report = session.view(0).diagnoser.unwrap().pending().unwrap();
    let n_fitting = report.groups.iter().filter(|group| group.reason.is_schedulable()).count();
    assert_eq!((report.groups.len(), n_fitting), (2, 1));
}

#[test]
fn pod_in_its_binding_cycle_is_listed_as_assumed() {
    let mut session = session_with(&["bind", "hang"]);
    step_cycles(&mut session, 1);
    let report = session.view(0).diagnoser.unwrap().pending().unwrap();
    let causes: Vec<String> = report.groups.iter().map(|group| group.reason.to_string()).collect();
    assert_eq!(causes, ["Assumed on a, and not bound yet"]);
}
