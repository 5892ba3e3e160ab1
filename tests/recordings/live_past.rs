//! Tests the history of a live session without a cluster, by feeding watch events directly to the engine.

use std::time::Duration;

use schedscope::api::objects::Pod;
use schedscope::api::{Kind, NamespacedName, Object, Time};
use schedscope::cluster::engine::{Engine, Mode};
use schedscope::cluster::informers::Report;
use schedscope::debugger::search::SeekTo;
use schedscope::framework::runtime::build_profiles;
use schedscope::plugins::registry::in_tree_registry;
use schedscope::recording::{Header, Slim};
use schedscope::sandbox::edit::Edit;
use schedscope::sandbox::job::JobControl;
use schedscope::sandbox::store::SandboxApi;
use schedscope::scheduler::SchedulerOptions;
use schedscope::scheduler::input::Command;
use schedscope::scheduler::view::View;
use schedscope::session::live::history::{HistoryView, Past};
use schedscope::session::record::RecordingControl;
use schedscope::session::{BackTo, RecordTo, SessionCommand};
use schedscope::testkit::sandboxes::{START, api_of, node, pod};

use super::{checked, default_configuration, header_of};
use crate::support::timing::time;
use crate::support::wait::wait_for;

const KINDS: [Kind; 2] = [Kind::Node, Kind::Pod];

/// A live session driven by simulated watch events, one per second.
struct Cluster {
    engine: Engine,
    past: Past,
    now: Time,
}

impl Cluster {
    fn new(manifest: &str, bytes_max: usize) -> Self {
        let header = Header { start: START, ..header_of(&default_configuration()) };
        let config = default_configuration();
        let profiles = || {
            let made = build_profiles(&config.profiles, &in_tree_registry(), &config.gates).unwrap();
            made.into_values().collect::<Vec<_>>()
        };
        let options = SchedulerOptions::default();
        let engine = Engine::new(profiles(), profiles(), options, &KINDS, Mode::Observe).unwrap();
        let recording_control = RecordingControl::new(header.clone(), Slim::default(), None);
        let (past, capture) = Past::start_with(
            engine.scheduler(),
            &header,
            "test".into(),
            Some(recording_control),
            bytes_max,
            &JobControl::default(),
        )
        .unwrap();
        let mut cluster =
            Self { engine: engine.with_capture(capture).with_input_history(), past, now: START };
        let api = api_of(manifest);
        for kind in KINDS {
            cluster.report(kind, Report::Listing);
            for object in api.objects().iter().filter(|object| object.kind() == kind) {
                cluster.report(kind, Report::Listed(object));
            }
            cluster.report(kind, Report::ListDone);
        }
        cluster
    }

    fn report(&mut self, kind: Kind, report: Report) {
        self.now += Duration::from_secs(1);
        self.engine.report(kind, report, self.now);
        self.engine.flush_past();
    }

    fn create(&mut self, manifest: &str) {
        let api: SandboxApi = api_of(manifest);
        for object in api.objects().iter().filter(|object| KINDS.contains(&object.kind())) {
            let kind = object.kind();
            self.report(kind, Report::Applied(object));
        }
    }

    fn step(&mut self) {
        self.now += Duration::from_secs(1);
        assert!(self.engine.step(Command::ScheduleOne, self.now), "no pod can be tried");
        self.engine.flush_past();
    }

    /// Simulates a binding by the cluster's own scheduler.
    fn bind(&mut self, name: &str, node: &str) {
        let key = NamespacedName::new("default", name);
        let known = self.engine.informers().objects().pods.get(&key).unwrap();
        let mut bound = Pod::clone(known);
        bound.spec.node_name = node.into();
        bound.metadata.resource_version = "later".into();
        self.report(Kind::Pod, Report::Applied(bound.into()));
    }

    /// Sends a command, waits until it is processed, and returns the resulting view.
    fn tell(&mut self, command: SessionCommand) -> HistoryView {
        assert!(self.past.command(command));
        self.seen()
    }

    fn seen(&mut self) -> HistoryView {
        wait_for("all commands are processed", || !self.past.has_pending_command());
        (**self.past.views.borrow()).clone()
    }
}

fn digest_of(view: &View) -> (u64, usize, usize) {
    (
        view.counts.cycles,
        view.counts.active + view.counts.backoff + view.counts.unschedulable,
        view.counts.nodes,
    )
}

fn said(past: &HistoryView) -> String {
    past.notice.as_ref().map(|notice| notice.text.clone()).unwrap_or_default()
}

fn two_pods() -> Cluster {
    Cluster::new(
        &(node("a", "2") + &node("b", "2") + &pod("one", "2", "", "") + &pod("two", "2", "", "")),
        1 << 20,
    )
}

#[test]
fn rewinding_shows_earlier_state_while_the_cluster_keeps_changing() {
    let mut cluster = two_pods();
    let before = digest_of(&cluster.engine.scheduler().view());
    cluster.step();
    cluster.step();
    let past = cluster.tell(SessionCommand::Back(BackTo::Cycle));
    assert!(!past.is_at_live && !past.is_fork);
    assert_eq!(past.view.as_ref().unwrap().scheduler.counts.cycles, 1);
    let past = cluster.tell(SessionCommand::Back(BackTo::Cycle));
    let shown = past.view.as_ref().unwrap();
    assert_eq!(digest_of(&shown.scheduler), before);
    assert!(shown.moment.is_past() && shown.moment.is_recorded);
    // Changes in the live cluster do not move the rewound view.
    cluster.create(&pod("three", "1", "", ""));
    cluster.bind("one", "b");
    assert_eq!(cluster.engine.scheduler().view().counts.nodes, 2);
    let past = cluster.tell(SessionCommand::StepCycle);
    assert_eq!(past.view.as_ref().unwrap().scheduler.counts.cycles, 1);
    // Stepping forward through the history ends at the live position.
    let mut past = past;
    for _ in 0..10 {
        if past.is_at_live {
            break;
        }
        past = cluster.tell(SessionCommand::StepCycle);
    }
    assert!(past.is_at_live, "{past:?}");
}

#[test]
fn past_cycle_is_stepped_by_phase_without_cluster_requests() {
    let mut cluster = two_pods();
    cluster.step();
    let n_withheld = cluster.engine.n_withheld();
    let past = cluster.tell(SessionCommand::Back(BackTo::Phase));
    assert!(past.view.as_ref().unwrap().moment.phases_inside > 1, "{:?}", past.view.as_ref().unwrap().moment);
    cluster.tell(SessionCommand::Back(BackTo::Phase));
    cluster.tell(SessionCommand::StepPhase);
    assert_eq!(cluster.engine.n_withheld(), n_withheld);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
}

#[test]
fn a_fork_is_a_paused_sandbox_with_its_own_cluster() {
    let mut cluster = two_pods();
    cluster.step();
    let live = cluster.engine.scheduler().digest();
    let past = cluster.tell(SessionCommand::Fork);
    assert!(past.is_fork && !past.is_at_live);
    assert!(said(&past).starts_with("forked: branch 1"), "{}", said(&past));
    let edit = |text: String| SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text });
    cluster.tell(edit(node("c", "64")));
    cluster.tell(edit(pod("mine", "32", "", "")));
    let mut past = cluster.tell(SessionCommand::StepCycle);
    for _ in 0..4 {
        past = cluster.tell(SessionCommand::StepCycle);
    }
    let shown = past.view.as_ref().unwrap();
    let on = |name: &str| {
        let nodes = shown.scheduler.nodes.iter();
        let holds = |pod: &Pod| pod.metadata.name.as_ref() == name;
        let mut found = nodes.filter(|node| node.pods().iter().any(|info| holds(&info.pod)));
        found.next().map(|node| node.name().to_string())
    };
    assert_eq!(on("mine").as_deref(), Some("c"));
    // The fork has its own API, so bindings that were only predicted take effect there and the cluster is
    // unchanged.
    assert_eq!(shown.scheduler.counts.nodes, 3);
    assert_eq!(cluster.engine.scheduler().digest(), live);
    assert_eq!(cluster.engine.informers().objects().count(Kind::Node), 2);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
    // Switching to the live cluster and back preserves the fork.
    cluster.past.go_to_live();
    assert!(cluster.seen().is_at_live);
    let back = cluster.tell(SessionCommand::ToBranch(1));
    assert_eq!(back.view.as_ref().unwrap().scheduler.counts.nodes, 3);
    assert_eq!(back.branches.len(), 2);
    assert_eq!(back.branches[0].change, "the live cluster");
}

#[test]
fn a_fork_and_the_live_cluster_are_compared_pod_by_pod() {
    let mut cluster = Cluster::new(&(node("a", "2") + &pod("one", "1", "", "")), 1 << 20);
    cluster.tell(SessionCommand::Fork);
    cluster.tell(SessionCommand::Edit(Edit::Cordon("a".into())));
    cluster.step();
    let past = cluster.tell(SessionCommand::Compare(0, 1));
    let (_, comparison) = past.comparison.as_ref().unwrap();
    assert_eq!(comparison.differences.len(), 1, "{comparison:?}");
    assert_eq!(comparison.differences[0].pod, NamespacedName::new("default", "one"));
}

#[test]
fn edit_in_the_past_starts_a_fork_at_that_position() {
    let mut cluster = two_pods();
    cluster.step();
    cluster.tell(SessionCommand::Back(BackTo::Cycle));
    let past = cluster.tell(SessionCommand::Edit(Edit::Cordon("a".into())));
    assert!(past.is_fork, "{}", said(&past));
    assert_eq!(past.view.as_ref().unwrap().scheduler.counts.cycles, 0);
    assert_eq!(cluster.engine.scheduler().view().counts.cycles, 1);
}

#[test]
fn old_history_is_dropped_but_its_fork_is_kept() {
    let mut cluster = Cluster::new(&(node("a", "2") + &pod("one", "1", "", "")), 100_000);
    cluster.tell(SessionCommand::Fork);
    cluster.tell(SessionCommand::Edit(Edit::Cordon("a".into())));
    cluster.past.go_to_live();
    cluster.seen();
    for i in 0..400 {
        let name = format!("pod-{i}");
        cluster.create(&pod(&name, "1m", "", ""));
        cluster.report(Kind::Pod, Report::Deleted(NamespacedName::new("default", &*name)));
    }
    let past = cluster.tell(SessionCommand::Back(BackTo::Start));
    let moment = past.view.as_ref().unwrap().moment.clone();
    assert!(moment.end < 300, "{moment:?}");
    let (_, bytes) = past.checkpoints;
    assert!(bytes <= 256 << 20, "{bytes}");
    let past = cluster.tell(SessionCommand::ToBranch(1));
    let shown = past.view.as_ref().unwrap();
    assert_eq!((past.is_fork, shown.scheduler.counts.nodes), (true, 1));
    let past = cluster.tell(SessionCommand::StepCycle);
    assert_eq!(past.view.as_ref().unwrap().scheduler.counts.cycles, 1, "it goes on");
}

#[test]
fn fork_is_recorded_with_the_history_leading_to_it() {
    let directory = tempfile::tempdir().unwrap();
    let mut cluster = two_pods();
    cluster.step();
    cluster.tell(SessionCommand::Fork);
    let path = directory.path().join("fork.rec");
    let past = cluster.tell(SessionCommand::Record(RecordTo::File(path.clone())));
    assert!(said(&past).starts_with("recording to "), "{}", said(&past));
    cluster.tell(SessionCommand::StepCycle);
    let past = cluster.tell(SessionCommand::StopRecording);
    assert!(said(&past).starts_with("recorded "), "{}", said(&past));
    let (report, outcome) = checked(&std::fs::read(path).unwrap());
    assert!(outcome.is_ok() && report.digests > 0, "{outcome:?} {report:?}");
}

#[test]
fn history_is_saved_from_memory() {
    let directory = tempfile::tempdir().unwrap();
    let mut cluster = two_pods();
    cluster.step();
    cluster.engine.mark("here", false);
    let path = directory.path().join("last.rec");
    let header = Header { start: START, ..header_of(&default_configuration()) };
    let options = schedscope::recording::recorder::RecorderOptions::default();
    let (recorder, to) = schedscope::recording::recorder::Recorder::create(&path, &header, options).unwrap();
    let (tap, scheduler) = cluster.engine.tap().unwrap();
    let behind = tap.inputs();
    tap.save(to, behind, scheduler, "saved").unwrap();
    recorder.finish().unwrap();
    let (report, outcome) = checked(&std::fs::read(path).unwrap());
    assert!(outcome.is_ok(), "{outcome:?}");
    assert_eq!((report.inputs, report.marks), (behind, 1));
    assert!(cluster.engine.recording_state().is_none(), "nothing is written unless requested");
}

#[test]
fn live_session_rewinds_to_the_last_change_of_an_object() {
    let mut cluster = two_pods();
    cluster.bind("one", "b");
    cluster.create(&pod("three", "1", "", ""));
    let key = NamespacedName::new("default", "one");
    let past = cluster.tell(SessionCommand::Back(BackTo::Change(Kind::Pod, key.clone())));
    assert!(said(&past).contains("was changed externally"), "{}", said(&past));
    let shown = past.view.as_ref().unwrap();
    let is_there = |object: &Object| object.key() == key;
    assert!(cluster.engine.informers().objects().iter().any(|object| is_there(&object)));
    assert!(shown.moment.is_past());
}

#[test]
fn long_live_session_is_recorded_through_a_shadow_scheduler() {
    let directory = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::new(&(node("a", "4") + &node("b", "4") + &pod("big", "64", "", "")), 100_000);
    for i in 0..60 {
        let name = format!("pod-{i}");
        cluster.create(&pod(&name, "1", "", ""));
        cluster.step();
        cluster.bind(&name, if i % 2 == 0 { "a" } else { "b" });
        cluster.report(Kind::Pod, Report::Deleted(NamespacedName::new("default", &*name)));
    }
    let path = |name: &str| directory.path().join(name);
    cluster.past.record_live(RecordTo::File(path("last.rec")), true);
    let past = cluster.seen();
    assert!(said(&past).starts_with("saved the last "), "{}", said(&past));
    assert!(past.is_at_live && past.recorder.is_none());
    cluster.past.record_live(RecordTo::File(path("on.rec")), false);
    let past = cluster.seen();
    assert!(said(&past).contains("beside the live one"), "{}", said(&past));
    assert!(past.recorder.is_some());
    let live = cluster.engine.scheduler().digest();
    cluster.create(&pod("late", "1", "", ""));
    cluster.step();
    cluster.bind("late", "b");
    assert_ne!(cluster.engine.scheduler().digest(), live);
    cluster.past.stop_recording_live();
    let past = cluster.seen();
    assert!(said(&past).starts_with("recorded "), "{}", said(&past));
    for name in ["last.rec", "on.rec"] {
        let (report, outcome) = checked(&std::fs::read(path(name)).unwrap());
        assert!(outcome.is_ok() && report.end.is_some(), "{name}: {outcome:?} {report:?}");
    }
    let text = std::fs::read_to_string(path("on.rec")).unwrap();
    assert!(text.contains("late") && text.contains("beside the live one"), "it went on");
}

const LONG_SESSION_PODS: usize = 600;

fn long_session() -> Cluster {
    let nodes: String = (0..50).map(|i| node(&format!("n{i}"), "64")).collect();
    let mut cluster = Cluster::new(&nodes, 64 << 20);
    for i in 0..LONG_SESSION_PODS {
        let name = format!("p{i}");
        cluster.create(&pod(&name, "100m", "", ""));
        cluster.step();
        cluster.bind(&name, &format!("n{}", i % 50));
    }
    cluster.seen();
    cluster
}

/// Returns 60 positions in percent, in scattered order.
fn scattered_positions() -> impl Iterator<Item = u8> {
    (0_u16..60).map(|i| u8::try_from(i * 37 % 100).unwrap())
}

#[test]
fn every_position_of_a_long_session_can_be_reached_and_checkpoints_are_kept() {
    let mut cluster = long_session();
    for percent in scattered_positions() {
        let past = cluster.tell(SessionCommand::Seek(SeekTo::Percent(percent)));
        let cycles = past.view.as_ref().unwrap().scheduler.counts.cycles;
        let expected = LONG_SESSION_PODS as u64 * u64::from(percent) / 100;
        assert!(cycles.abs_diff(expected) < 40, "at {percent} %: {cycles} attempts");
    }
    let (n_checkpoints, _) = cluster.seen().checkpoints;
    assert!(n_checkpoints > 1, "every seek replays the session from its start");
}

#[test]
#[ignore = "benchmark"]
fn benchmark_seeking_against_running_the_session() {
    let mut cluster = None;
    let session = time(|| cluster = Some(long_session()));
    let mut cluster = cluster.unwrap();
    let mut seeks: Vec<_> = scattered_positions()
        .map(|percent| time(|| drop(cluster.tell(SessionCommand::Seek(SeekTo::Percent(percent))))))
        .collect();
    seeks.sort_unstable();
    let p95 = seeks[seeks.len() * 95 / 100];
    assert!(p95 < session / 4, "a seek takes {p95:?} at the 95th percentile, the session {session:?}");
}
