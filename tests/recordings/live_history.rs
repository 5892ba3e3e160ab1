//! Tests the history of a live session without a cluster, by feeding watch events directly to the engine.

use std::sync::Arc;

use schedscope_api::inventory::Coverage;
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, Object};
use schedscope_cluster::informers::Report;
use schedscope_debugger::PositionSpec;
use schedscope_debugger::search::SeekTo;
use schedscope_recording::MarkKind;
use schedscope_sandbox::edit::{Edit, EditTarget};
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_scheduler::view::View;
use schedscope_session::live::history::{HistoryCommand, HistoryView};
use schedscope_session::{
    AnalysisCommand, BackTo, Backend, EditorCommand, NavigateCommand, RecordCommand, RecordTo, Responder,
    RunCommand, Unsaved,
};
use schedscope_tui::export::format::export_command;
use schedscope_tui::export::{ExportRequest, Format, Range};
use schedscope_tui::theme::{ColorDepth, Theme};

use super::checked;
use super::live_cluster::Cluster;
use super::player::open_replay;
use crate::support::timing::time;

fn counts_of(view: &View) -> (u64, usize, usize) {
    (
        view.counts.cycles,
        view.counts.active + view.counts.backoff + view.counts.unschedulable,
        view.counts.nodes,
    )
}

fn notice(view: &HistoryView) -> String {
    view.notice.as_ref().map(|notice| notice.text.clone()).unwrap_or_default()
}

fn two_pods() -> Cluster {
    Cluster::new(
        &(node("a", "2") + &node("b", "2") + &pod("one", "2", "", "") + &pod("two", "2", "", "")),
        64 << 20,
    )
}

#[test]
fn rewinding_shows_earlier_state_while_the_cluster_keeps_changing() {
    let mut cluster = two_pods();
    let before = counts_of(&cluster.engine.scheduler().view());
    cluster.step();
    cluster.step();
    let view = cluster.send(NavigateCommand::Back(BackTo::Cycle));
    assert!(view.shown.is_some() && !view.is_fork);
    assert_eq!(view.shown.as_ref().unwrap().scheduler.counts.cycles, 1);
    let view = cluster.send(NavigateCommand::Back(BackTo::Cycle));
    let shown = view.shown.as_ref().unwrap();
    assert_eq!(counts_of(&shown.scheduler), before);
    assert!(shown.position.is_past() && shown.position.is_recorded);
    // Changes in the live cluster do not move the rewound view.
    cluster.create(&pod("three", "1", "", ""));
    cluster.bind("one", "b");
    assert_eq!(cluster.engine.scheduler().view().counts.nodes, 2);
    let view = cluster.send(RunCommand::StepCycle);
    assert_eq!(view.shown.as_ref().unwrap().scheduler.counts.cycles, 1);
    // Stepping forward stops at the end of the history, and does not return to the live cluster.
    let mut view = view;
    for _ in 0..10 {
        view = cluster.send(RunCommand::StepCycle);
    }
    assert_eq!(
        view.shown.as_ref().unwrap().scheduler.counts.cycles,
        cluster.engine.scheduler().counts().cycles
    );
    assert!(view.notice.as_ref().unwrap().text.contains("the end of the history") && !view.is_fork);
}

#[test]
fn a_fork_has_the_coverage_of_its_position() {
    let mut cluster = two_pods();
    cluster.step();
    cluster.report(Kind::Node, Report::Forbidden { message: "revoked".to_owned() });
    cluster.step();
    let nodes = |view: Arc<HistoryView>| {
        assert!(view.is_fork);
        view.shown.as_ref().unwrap().input.inventory.coverage("Node").clone()
    };
    assert_eq!(nodes(cluster.send(NavigateCommand::Fork)), Coverage::Forbidden);
    cluster.send_to_history(HistoryCommand::ShowLive);
    cluster.send(NavigateCommand::Back(BackTo::Cycle));
    cluster.send(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(nodes(cluster.send(NavigateCommand::Fork)), Coverage::Listed);
}

#[test]
fn past_cycle_is_stepped_by_phase_without_cluster_requests() {
    let mut cluster = two_pods();
    cluster.step();
    let n_withheld = cluster.engine.n_withheld();
    let view = cluster.send(NavigateCommand::Back(BackTo::Phase));
    assert!(
        view.shown.as_ref().unwrap().position.phases_inside > 1,
        "{:?}",
        view.shown.as_ref().unwrap().position
    );
    cluster.send(NavigateCommand::Back(BackTo::Phase));
    cluster.send(RunCommand::StepPhase);
    assert_eq!(cluster.engine.n_withheld(), n_withheld);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
}

#[test]
fn a_fork_is_a_paused_sandbox_with_its_own_cluster() {
    let mut cluster = two_pods();
    cluster.step();
    let live = cluster.engine.scheduler().digest();
    let view = cluster.send(NavigateCommand::Fork);
    assert!(view.is_fork && view.shown.is_some());
    assert!(notice(&view).starts_with("forked: branch 1"), "{}", notice(&view));
    let edit = |text: String| Edit::Apply { source: "test".to_owned(), text };
    cluster.send(edit(node("c", "64")));
    cluster.send(edit(pod("mine", "32", "", "")));
    let mut view = cluster.send(RunCommand::StepCycle);
    for _ in 0..4 {
        view = cluster.send(RunCommand::StepCycle);
    }
    let shown = view.shown.as_ref().unwrap();
    let node_of = |name: &str| {
        let nodes = shown.scheduler.nodes.iter();
        let holds = |pod: &Pod| pod.metadata.name.as_ref() == name;
        let mut found = nodes.filter(|node| node.pods().iter().any(|info| holds(&info.pod)));
        found.next().map(|node| node.name().to_string())
    };
    assert_eq!(node_of("mine").as_deref(), Some("c"));
    // The fork has its own API, so bindings that were only predicted take effect there and the cluster is
    // unchanged.
    assert_eq!(shown.scheduler.counts.nodes, 3);
    assert_eq!(cluster.engine.scheduler().digest(), live);
    assert_eq!(cluster.engine.informers().objects().count(Kind::Node), 2);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
    // Switching to the live cluster and back preserves the fork.
    assert!(cluster.send_to_history(HistoryCommand::ShowLive).shown.is_none());
    let back = cluster.send(NavigateCommand::ToBranch(1));
    assert_eq!(back.shown.as_ref().unwrap().scheduler.counts.nodes, 3);
    assert_eq!(back.branches.len(), 2);
    assert_eq!(back.branches[0].change, "the live cluster");
}

#[test]
fn editing_a_live_pod_as_text_forks_only_when_the_text_is_applied() {
    let mut cluster = Cluster::new(&(node("a", "2") + &pod("one", "64", "", "")), 64 << 20);
    cluster.step();
    let live = cluster.engine.scheduler().digest();
    let target = EditTarget::Pod(NamespacedName::new("default", "one"));
    let (responder, mut opened) = Responder::channel();
    let view = cluster.send(EditorCommand::Open(target.clone(), responder));
    assert!(view.shown.is_none() && view.branches.is_empty());
    let text = opened.try_recv().unwrap().unwrap().yaml.replace("64", "1");
    let view = cluster.send(EditorCommand::Apply {
        target,
        text,
        selected: None,
        responder: Responder::channel().0,
    });
    assert!(view.is_fork);
    assert!(notice(&view).starts_with("one is bound to a; branch 1"), "{}", notice(&view));
    assert_eq!(cluster.engine.scheduler().digest(), live);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
}

#[test]
fn a_fork_and_the_live_cluster_are_compared_pod_by_pod() {
    let mut cluster = Cluster::new(&(node("a", "2") + &pod("one", "1", "", "")), 64 << 20);
    cluster.send(NavigateCommand::Fork);
    cluster.send(Edit::Cordon("a".into()));
    cluster.step();
    let view = cluster.send(AnalysisCommand::Compare(0, 1));
    let (_, comparison) = view.comparison.as_ref().unwrap();
    assert_eq!(comparison.difference.pods.len(), 1, "{comparison:?}");
    assert_eq!(comparison.difference.pods[0].pod, NamespacedName::new("default", "one"));
}

#[test]
fn edit_in_the_past_starts_a_fork_at_that_position() {
    let mut cluster = two_pods();
    cluster.step();
    cluster.send(NavigateCommand::Back(BackTo::Cycle));
    let view = cluster.send(Edit::Cordon("a".into()));
    assert!(view.is_fork, "{}", notice(&view));
    assert_eq!(view.shown.as_ref().unwrap().scheduler.counts.cycles, 0);
    assert_eq!(cluster.engine.scheduler().view().counts.cycles, 1);
}

#[test]
fn old_history_is_dropped_but_its_fork_is_kept() {
    let mut cluster = Cluster::new(&(node("a", "2") + &pod("one", "1", "", "")), 2 << 20);
    cluster.send(NavigateCommand::Fork);
    cluster.send(Edit::Cordon("a".into()));
    cluster.send_to_history(HistoryCommand::ShowLive);
    for i in 0..400 {
        let name = format!("pod-{i}");
        cluster.create(&pod(&name, "1m", "", ""));
        cluster.report(Kind::Pod, Report::Deleted(NamespacedName::new("default", &*name)));
    }
    let view = cluster.send(NavigateCommand::Seek(SeekTo::Position(0)));
    let position = view.shown.as_ref().unwrap().position.clone();
    assert!(position.end < 300, "{position:?}");
    let (_, bytes) = view.checkpoints;
    assert!(bytes <= 2 << 20, "{bytes}");
    let view = cluster.send(NavigateCommand::ToBranch(1));
    let shown = view.shown.as_ref().unwrap();
    assert_eq!((view.is_fork, shown.scheduler.counts.nodes), (true, 1));
    let view = cluster.send(RunCommand::StepCycle);
    assert_eq!(view.shown.as_ref().unwrap().scheduler.counts.cycles, 1, "the fork still runs");
}

#[test]
fn fork_is_recorded_with_the_history_leading_to_it() {
    let directory = tempfile::tempdir().unwrap();
    let mut cluster = two_pods();
    cluster.step();
    cluster.send(NavigateCommand::Fork);
    let path = directory.path().join("fork.rec");
    let view = cluster.send(RecordCommand::Start(RecordTo::File(path.clone())));
    assert!(notice(&view).starts_with("recording to "), "{}", notice(&view));
    cluster.send(RunCommand::StepCycle);
    let view = cluster.send(RecordCommand::Stop);
    assert!(notice(&view).starts_with("recorded "), "{}", notice(&view));
    let (report, outcome) = checked(&std::fs::read(path).unwrap());
    assert!(outcome.is_ok() && report.digests > 0, "{outcome:?} {report:?}");
}

#[test]
fn history_is_saved_from_memory() {
    let directory = tempfile::tempdir().unwrap();
    let mut cluster = two_pods();
    cluster.step();
    cluster.engine.mark(MarkKind::Marker, "here", None);
    let path = directory.path().join("last.rec");
    let view = cluster.send_to_history(HistoryCommand::Save(RecordTo::File(path.clone()).into()));
    assert!(notice(&view).starts_with("saved 5 inputs"), "{}", notice(&view));
    let (report, outcome) = checked(&std::fs::read(path).unwrap());
    assert!(outcome.is_ok(), "{outcome:?}");
    // Two nodes, two pods and one cycle.
    assert_eq!((report.inputs, report.marks, report.digests), (5, 1, 1));
    assert!(cluster.flight.recording().is_none(), "nothing is written unless requested");
}

#[test]
fn live_session_rewinds_to_the_last_change_of_an_object() {
    let mut cluster = two_pods();
    cluster.bind("one", "b");
    cluster.create(&pod("three", "1", "", ""));
    let key = NamespacedName::new("default", "one");
    let view = cluster.send(NavigateCommand::Back(BackTo::Change(Kind::Pod, key.clone())));
    assert!(notice(&view).contains("was changed externally"), "{}", notice(&view));
    let shown = view.shown.as_ref().unwrap();
    let has_key = |object: &Object| object.key() == key;
    assert!(cluster.engine.informers().objects().iter().any(|object| has_key(&object)));
    assert!(shown.position.is_past());
}

#[test]
fn long_live_session_is_recorded_exactly() {
    let directory = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::new(&(node("a", "4") + &node("b", "4") + &pod("big", "64", "", "")), 2 << 20);
    cluster.churn(0..100);
    let path = |name: &str| directory.path().join(name);
    let view = cluster.send_to_history(HistoryCommand::Save(RecordTo::File(path("last.rec")).into()));
    assert!(notice(&view).starts_with("saved ") && view.shown.is_none(), "{}", notice(&view));
    cluster.assert_replays_to_its_state(&std::fs::read(path("last.rec")).unwrap());
    assert!(
        !std::fs::read_to_string(path("last.rec")).unwrap().contains("\"pod-0\""),
        "the start was evicted"
    );

    cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
    let view = cluster.send_to_history(HistoryCommand::StartRecording(RecordTo::File(path("on.rec"))));
    assert!(notice(&view).starts_with("recording to "), "{}", notice(&view));
    cluster.churn(100..102);
    let view = cluster.send_to_history(HistoryCommand::StopRecording);
    assert!(notice(&view).starts_with("recorded "), "{}", notice(&view));
    cluster.assert_replays_to_its_state(&std::fs::read(path("on.rec")).unwrap());
}

#[test]
fn a_fork_that_keeps_running_stays_within_its_share_of_the_memory() {
    let mut cluster = Cluster::new(&(node("a", "2") + &pod("one", "1", "", "")), 1 << 20);
    cluster.send(NavigateCommand::Fork);
    let mut n_sent = 0;
    // Operations are discarded up to a checkpoint, and checkpoints are spaced by execution time.
    let is_trimmed = std::iter::repeat_n((), 500).any(|()| {
        for _ in 0..100 {
            n_sent += 2;
            cluster.history.send(HistoryCommand::Session(Edit::Cordon("a".into()).into()));
            cluster.history.send(HistoryCommand::Session(Edit::Uncordon("a".into()).into()));
        }
        cluster.current_view().shown.as_ref().unwrap().position.end < n_sent
    });
    assert!(is_trimmed, "all {n_sent} operations are retained");
    cluster.send_to_history(HistoryCommand::ShowLive);
    let view = cluster.send(NavigateCommand::Seek(SeekTo::Position(0)));
    assert!(!view.is_fork && view.shown.is_some(), "the live branch is intact");
}

const LONG_SESSION_PODS: usize = 600;

fn long_session() -> Cluster {
    let nodes: String = (0..50).map(|i| node(&format!("n{i}"), "64")).collect();
    let mut cluster = Cluster::new(&nodes, 1 << 30);
    for i in 0..LONG_SESSION_PODS {
        let name = format!("p{i}");
        cluster.create(&pod(&name, "100m", "", ""));
        cluster.step();
        cluster.bind(&name, &format!("n{}", i % 50));
    }
    cluster.current_view();
    cluster
}

/// Returns 60 positions in percent, in scattered order.
fn scattered_positions() -> impl Iterator<Item = u8> {
    (0_u16..60).map(|i| u8::try_from(i * 37 % 100).unwrap())
}

#[test]
#[ignore = "slow"]
fn every_position_of_a_long_session_can_be_reached_and_checkpoints_are_kept() {
    let mut cluster = long_session();
    for percent in scattered_positions() {
        let view = cluster.send(NavigateCommand::Seek(SeekTo::At(PositionSpec::Percent(percent))));
        let cycles = view.shown.as_ref().unwrap().scheduler.counts.cycles;
        let expected = LONG_SESSION_PODS as u64 * u64::from(percent) / 100;
        assert!(cycles.abs_diff(expected) < 40, "at {percent} %: {cycles} attempts");
    }
    let (n_checkpoints, _) = cluster.current_view().checkpoints;
    assert!(n_checkpoints > 1, "every seek replays the session from its start");
}

#[test]
#[ignore = "benchmark"]
fn benchmark_seeking_against_running_the_session() {
    let mut cluster = None;
    let session = time(|| cluster = Some(long_session()));
    let mut cluster = cluster.unwrap();
    let mut seeks: Vec<_> = scattered_positions()
        .map(|percent| {
            time(|| drop(cluster.send(NavigateCommand::Seek(SeekTo::At(PositionSpec::Percent(percent))))))
        })
        .collect();
    seeks.sort_unstable();
    let p95 = seeks[seeks.len() * 95 / 100];
    assert!(p95 < session / 4, "a seek takes {p95:?} at the 95th percentile, the session {session:?}");
}

#[test]
fn note_at_a_past_position_is_saved_with_the_whole_history() {
    let mut cluster = two_pods();
    cluster.step();
    cluster.send(NavigateCommand::Back(BackTo::Cycle));
    cluster.send(RecordCommand::Note("before the cycle".to_owned(), None));

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("last.rec");
    cluster.send_to_history(HistoryCommand::Save(RecordTo::File(path.clone()).into()));

    let (report, outcome) = checked(&std::fs::read(path).unwrap());
    assert!(outcome.is_ok(), "{outcome:?}");
    assert_eq!((report.inputs, report.marks), (5, 1));
}

#[test]
fn forks_are_saved_with_the_cluster_also_if_their_start_is_no_longer_retained() {
    let mut cluster = Cluster::new(&(node("a", "4") + &node("b", "4") + &pod("big", "64", "", "")), 2 << 20);
    for (node, pods) in [("a", 0..100), ("b", 100..101)] {
        cluster.send(NavigateCommand::Fork);
        cluster.send(Edit::Cordon(node.into()));
        cluster.send_to_history(HistoryCommand::ShowLive);
        cluster.churn(pods);
    }
    assert_eq!(cluster.send_to_history(HistoryCommand::CountUnsavedNote).unsaved.n_changes, 2);

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("last.rec");
    let view = cluster.send_to_history(HistoryCommand::Save(RecordTo::File(path.clone()).into()));

    assert_eq!(view.unsaved, Unsaved::default());
    let parents: Vec<Option<usize>> = view.branches.iter().map(|branch| branch.parent).collect();
    assert_eq!(parents, [None, None, Some(0)]);

    let bytes = std::fs::read(path).unwrap();
    assert!(checked(&bytes).1.is_ok());
    let mut replay = open_replay(&bytes, true);
    replay.command(NavigateCommand::ToEnd);
    assert_eq!(replay.position().n_branches, 3);
    assert_eq!(replay.target().scheduler().digest(), cluster.engine.scheduler().digest());
}

#[test]
fn live_history_is_exported_without_leaving_the_cluster() {
    let mut cluster = two_pods();
    cluster.step();

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("live.html");
    let request =
        ExportRequest { path: path.clone(), format: Format::Html, range: Range::default(), redacts: false };
    let view = cluster.send(export_command(request, Theme::dark(ColorDepth::TrueColor)));

    assert!(notice(&view).starts_with("exported the session") && view.shown.is_none(), "{}", notice(&view));
    assert!(std::fs::read_to_string(path).unwrap().contains("default/one predicted for"));
}
