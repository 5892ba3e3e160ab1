//! Tests for undoing and redoing changes, and for the notice of a change that the history repeats.

use proptest::prelude::*;

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
use schedscope_scheduler::config::Preset;
use schedscope_session::{
    Advance, AnalysisCommand, BackTo, Backend, NavigateCommand, RecordCommand, RunCommand, SandboxBackend,
    SessionCommand,
};

use crate::helpers::{assert_notice_starts_with, digest, notice, step_cycles};

/// Returns a session in which the first pod goes to the node `big`, which has the most room.
fn session() -> SandboxBackend {
    let nodes = node("big", "8") + &node("small", "2");
    let pods: String = (0..4).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    SandboxBackend::new(sandbox(&(nodes + &pods + &pod("zz-huge", "100", "", ""))))
}

fn first_node(session: &SandboxBackend) -> String {
    node_of(session.target().sandbox().unwrap(), "web-0")
}

fn cordon(node: &str) -> Edit {
    Edit::Cordon(node.into())
}

#[test]
fn an_undone_change_stays_in_its_branch_and_can_be_redone() {
    let mut session = session();
    session.command(cordon("big"));
    step_cycles(&mut session, 2);
    let changed = digest(&session);

    session.command(NavigateCommand::Undo);
    assert_eq!(notice(&session), "undone: cordoned big, and 2 cycles after it; kept in branch 0 (:redo)");
    step_cycles(&mut session, 1);
    assert_eq!(first_node(&session), "big");

    session.command(NavigateCommand::Redo);
    assert_eq!(digest(&session), changed);

    session.command(NavigateCommand::Undo);
    let branches = session.debugger().branch_views();
    let names: Vec<&str> = branches.iter().map(|branch| &*branch.change).collect();
    assert_eq!(names, ["the session: cordoned big", "back to before: cordoned big"]);
}

#[test]
fn changes_are_undone_and_redone_one_at_a_time() {
    let mut session = session();
    for node in ["big", "small", "missing"] {
        session.command(cordon(node));
    }

    for (command, expected) in [
        (NavigateCommand::Back(BackTo::Phase), "undone: cordoned small"),
        (NavigateCommand::Back(BackTo::Cycle), "undone: cordoned big"),
        (NavigateCommand::Undo, "nothing to undo"),
        (NavigateCommand::Redo, "redone: cordoned big"),
        (NavigateCommand::Redo, "redone: cordoned small"),
        (NavigateCommand::Redo, "nothing to redo"),
    ] {
        session.command(command);
        assert_notice_starts_with(&session, expected);
    }
}

#[test]
fn an_undo_does_not_return_to_a_branch_that_has_been_changed_since() {
    let mut session = session();
    session.command(cordon("small"));
    session.command(NavigateCommand::Undo);
    session.command(cordon("big"));

    session.command(NavigateCommand::ToBranch(0));
    session.command(NavigateCommand::Undo);
    step_cycles(&mut session, 1);

    assert_eq!(first_node(&session), "big");
}

#[test]
fn a_fix_is_undone_with_the_cycles_that_it_ran() {
    let mut session = session();
    session.command(cordon("big"));
    session.command(cordon("small"));
    let before = digest(&session);

    session.command(AnalysisCommand::Fix(NamespacedName::new("default", "web-0").into()));
    session.command(AnalysisCommand::TryFix(0));
    assert_ne!(first_node(&session), "");

    session.command(NavigateCommand::Back(BackTo::Phase));
    assert_eq!((digest(&session), session.position().branch), (before, 0));
}

#[test]
fn a_step_that_repeats_a_change_says_so_and_runs_its_cycle() {
    let mut session = session();
    session.command(cordon("big"));
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));

    step_cycles(&mut session, 1);

    assert_eq!(notice(&session), "the history repeated a change: cordoned big");
    assert_eq!(first_node(&session), "small");
}

#[test]
fn a_note_at_the_start_outlasts_the_undo_of_the_first_change() {
    let mut session = session();
    session.command(RecordCommand::Note("the plan".to_owned(), None));
    session.command(cordon("big"));

    session.command(NavigateCommand::Undo);

    assert_eq!(session.debugger().marks_here().len(), 1);
}

fn forward_step() -> impl Strategy<Value = SessionCommand> {
    let steps = vec![
        RunCommand::StepPhase,
        RunCommand::StepCycle,
        RunCommand::Advance(Advance::ToNextTimeout),
        RunCommand::Advance(Advance::By(Duration::from_secs(3))),
    ];
    prop::sample::select(steps).prop_map_into()
}

/// Generates changes that succeed in any state.
fn change() -> impl Strategy<Value = SessionCommand> {
    let changes = vec![
        cordon("big"),
        Edit::Weight { plugin: "NodeResourcesFit".into(), weight: 0 },
        Edit::AddNodes { like: "big".into(), count: 1 },
        Edit::Preset(Preset::ALL[0]),
    ];
    prop::sample::select(changes).prop_map_into()
}

fn undoing() -> impl Strategy<Value = SessionCommand> {
    let commands = vec![
        NavigateCommand::Undo,
        NavigateCommand::Back(BackTo::Phase),
        NavigateCommand::Back(BackTo::Cycle),
    ];
    prop::sample::select(commands).prop_map_into()
}

fn any_command() -> impl Strategy<Value = SessionCommand> {
    prop_oneof![
        4 => forward_step(),
        2 => change(),
        2 => undoing(),
        1 => Just(NavigateCommand::Redo.into()),
        1 => (0..6_usize).prop_map(|to| NavigateCommand::Seek(SeekTo::Position(to)).into()),
    ]
}

proptest! {
    #[test]
    #[ignore = "slow"]
    fn a_change_and_its_undo_do_not_affect_later_steps(
        earlier in prop::collection::vec(any_command(), 0..14),
        change in change(),
        undo in undoing(),
        later in prop::collection::vec(prop_oneof![3 => forward_step(), 1 => undoing()], 1..8),
    ) {
        let mut changed = session();
        let mut unchanged = session();
        for command in earlier {
            changed.command(command.clone());
            unchanged.command(command);
        }

        changed.command(change);
        // After a change that runs a cycle again, a step back rewinds that cycle.
        let has_rerun = crate::helpers::notice(&changed).contains("(:compare)");
        changed.command(if has_rerun { NavigateCommand::Undo.into() } else { undo });
        assert_notice_starts_with(&changed, "undone: ");

        for command in later {
            changed.command(command.clone());
            unchanged.command(command);
            prop_assert_eq!(digest(&changed), digest(&unchanged));
        }
    }
}
