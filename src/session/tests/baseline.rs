//! Tests for comparing changes with the same session without them.

use proptest::prelude::*;

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::comparison::{BranchComparison, Sides};
use schedscope_debugger::search::SeekTo;
use schedscope_recording::comparison::{ResourceKind, RunResult};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::config::Preset;
use schedscope_session::{
    Advance, AnalysisCommand, BackTo, Backend, NavigateCommand, RunCommand, SandboxBackend, SessionCommand,
};

use crate::helpers::{assert_notice_starts_with, digest, step_cycles};

/// Returns a session in which both pods go to the node `big`, which has the most room.
fn session() -> SandboxBackend {
    let nodes = node("big", "16") + &node("small", "2");
    SandboxBackend::new(sandbox(&(nodes + &pod("web-0", "1", "", "") + &pod("web-1", "1", "", ""))))
}

fn cordon(node: &str) -> Edit {
    Edit::Cordon(node.into())
}

fn delete(pod: &str) -> Edit {
    Edit::DeletePod(NamespacedName::new("default", pod))
}

fn compared(session: &mut SandboxBackend) -> BranchComparison {
    session.command(AnalysisCommand::CompareWithBaseline);
    BranchComparison::clone(&session.comparison().expect("a comparison").1)
}

fn changes(comparison: &BranchComparison) -> Vec<&str> {
    let Sides::Experiment { changes, .. } = &comparison.sides else { return Vec::new() };
    changes.iter().map(|change| &**change).collect()
}

/// Returns each pod that differs with its two nodes, as in `web-0 big -`.
fn placements(comparison: &BranchComparison) -> Vec<String> {
    let pods = comparison.difference.pods.iter();
    pods.map(|it| {
        let [first, second] = [0, 1].map(|side| it.final_node(side).map_or("-", |node| &**node));
        format!("{} {first} {second}", it.pod.name)
    })
    .collect()
}

#[test]
fn a_change_is_compared_with_its_absence_without_changing_the_session() {
    let mut session = session();
    session.command(cordon("big"));
    step_cycles(&mut session, 1);
    let before = (digest(&session), session.position());

    let comparison = compared(&mut session);

    assert_eq!(placements(&comparison), ["web-0 big small", "web-1 big small"]);
    assert_eq!((digest(&session), session.position()), before);
    assert_eq!(session.position().n_branches, 1);
}

#[test]
fn changes_are_one_experiment_until_a_cycle_separates_them() {
    let mut session = session();
    session.command(cordon("small"));
    step_cycles(&mut session, 1);
    session.command(Edit::Uncordon("small".into()));
    session.command(RunCommand::Advance(Advance::By(Duration::from_secs(1))));
    session.command(cordon("big"));

    let latest = compared(&mut session);
    assert_eq!(changes(&latest), ["uncordoned small", "cordoned big"]);
    assert_eq!(placements(&latest), ["web-1 big small"]);

    // The baseline of the earlier change has the later ones.
    session.command(NavigateCommand::Seek(SeekTo::Position(1)));
    let earlier = compared(&mut session);
    assert_eq!(changes(&earlier), ["cordoned small"]);
    assert_eq!(placements(&earlier), [""; 0]);
}

#[test]
fn a_change_that_runs_a_cycle_again_is_compared_without_the_changes_before_that_cycle() {
    let mut session = session();
    session.command(cordon("small"));
    step_cycles(&mut session, 1);
    session.command(Edit::Weight { plugin: "NodeResourcesFit".into(), weight: 3 });

    assert_eq!(changes(&compared(&mut session)), ["set NodeResourcesFit weight to 3"]);
}

#[test]
fn a_fix_has_a_baseline() {
    let mut session = session();
    session.command(cordon("big"));
    session.command(cordon("small"));
    step_cycles(&mut session, 2);
    session.command(AnalysisCommand::Fix(NamespacedName::new("default", "web-0").into()));
    session.command(AnalysisCommand::TryFix(0));

    let comparison = compared(&mut session);

    assert_eq!(changes(&comparison).len(), 1);
    assert_eq!(comparison.bound, [0, 2]);
}

#[test]
fn after_an_undo_the_undone_branch_is_compared() {
    let mut session = session();
    session.command(AnalysisCommand::CompareWithBaseline);
    assert_notice_starts_with(&session, "nothing to compare");

    session.command(cordon("big"));
    session.command(NavigateCommand::Undo);

    assert_eq!(placements(&compared(&mut session)), ["web-0 small big", "web-1 small big"]);
}

#[test]
fn the_baseline_of_a_running_session_schedules_while_the_session_has_no_pod() {
    let mut session = session();
    session.command(delete("web-0"));
    session.command(delete("web-1"));
    session.command(RunCommand::Continue);
    session.tick(Duration::from_secs(1), || false);

    let comparison = compared(&mut session);

    assert_eq!((comparison.bound, comparison.beyond), ([2, 0], [0, 0]));
}

#[test]
fn both_sides_are_measured_over_the_same_time_from_the_change_on() {
    let mut session = session();
    session.command(cordon("big"));
    step_cycles(&mut session, 2);
    session.command(delete("web-0"));

    let [without, with] = compared(&mut session).results;

    // Two pods have a ninth of the 18 CPUs, and one of them takes its grace period to stop.
    let cpu =
        |run: &RunResult| [run.start, run.end].map(|at| run.usage.resources[&ResourceKind::Cpu].share_at(at));
    assert_eq!([cpu(&without), cpu(&with)], [[111, 111], [111, 56]]);
    assert_eq!([without.duration().as_secs(), with.duration().as_secs()], [30, 30]);
}

fn forward_step() -> impl Strategy<Value = SessionCommand> {
    let steps = vec![
        RunCommand::StepPhase,
        RunCommand::StepCycle,
        RunCommand::Advance(Advance::By(Duration::from_secs(3))),
        RunCommand::Advance(Advance::By(Duration::from_secs(40))),
    ];
    prop::sample::select(steps).prop_map_into()
}

/// Generates changes that succeed in any state. Some add pods to the queue, and some leave it empty sooner.
fn change() -> impl Strategy<Value = SessionCommand> {
    let apply = |text| Edit::Apply { source: "test".to_owned(), text };
    let changes = vec![
        cordon("big"),
        Edit::Weight { plugin: "NodeResourcesFit".into(), weight: 0 },
        Edit::AddNodes { like: "big".into(), count: 1 },
        Edit::Preset(Preset::ALL[0]),
        apply(pod("huge", "100", "", "")),
        apply(pod("extra", "1", "", "")),
    ];
    prop::sample::select(changes).prop_map_into()
}

fn any_command() -> impl Strategy<Value = SessionCommand> {
    let moves = vec![NavigateCommand::Undo, NavigateCommand::Redo, NavigateCommand::Back(BackTo::Cycle)];
    prop_oneof![3 => forward_step(), 1 => change(), 1 => prop::sample::select(moves).prop_map_into()]
}

proptest! {
    #[test]
    #[ignore = "slow"]
    fn the_baseline_equals_a_fresh_session_without_the_changes(
        earlier in prop::collection::vec(any_command(), 0..6),
        experiment in prop::collection::vec(change(), 1..3),
        deletes_last_pod: bool,
        later in prop::collection::vec(forward_step(), 0..8),
    ) {
        let mut changed = session();
        let mut fresh = session();
        // The cycle of a new pod separates the experiment from earlier changes.
        let separator: [SessionCommand; 3] = [
            NavigateCommand::ToEnd.into(),
            Edit::Apply { source: "test".to_owned(), text: pod("x-0", "1", "", "") + &pod("x-1", "1", "", "") }.into(),
            RunCommand::StepCycle.into(),
        ];
        // A weight or a preset would run that cycle again, which would separate it from the changes after it.
        let has_several = experiment.len() > 1 || deletes_last_pod;
        let pause = has_several.then(|| RunCommand::Advance(Advance::By(Duration::from_millis(1))).into());
        for command in earlier.into_iter().chain(separator).chain(pause) {
            changed.command(command.clone());
            fresh.command(command);
        }

        for change in experiment.into_iter().chain(deletes_last_pod.then(|| delete("x-1").into())) {
            changed.command(change);
        }
        for command in later {
            changed.command(command.clone());
            fresh.command(command);
        }

        prop_assert_eq!(compared(&mut changed).digests, [digest(&fresh), digest(&changed)]);
    }
}
