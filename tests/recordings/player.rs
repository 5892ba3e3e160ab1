//! Tests for interactive replay (stepping, rewinding, seeking and forking) and for recording from within a
//! session.

use std::sync::Arc;
use std::sync::mpsc::TryRecvError;

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::breakpoints::{Condition, DebugCommand};
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::scan::ScanResult;
use schedscope_debugger::recorded::{Ending, RecordedSession};
use schedscope_debugger::search::{SearchQuery, SeekTo};
use schedscope_debugger::{Debugger, PositionSpec};
use schedscope_recording::recorder::{InputLog, RecorderOptions};
use schedscope_recording::{Compression, Masking, Record};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{
    Advance, AnalysisCommand, BackTo, Backend, NavigateCommand, RecordCommand, RecordTo, RecordingControl,
    RunCommand, RunState, SandboxBackend, Scan, Speed,
};

use super::session::{Session, recorded};
use super::{checked, header, records, rewritten};
use crate::support::sweep::Sweep;
use crate::support::wait::{wait_for, within_deadline};

fn scan_results(bytes: &[u8]) -> Vec<ScanResult> {
    let scan = scan_of(bytes);
    within_deadline("the end of the scan", move || std::iter::from_fn(|| scan.recv()).collect())
}

/// Opens a recording in a `SandboxBackend`. If `is_scanned` is set, the background scan is completed first.
pub fn open_replay(bytes: &[u8], is_scanned: bool) -> SandboxBackend {
    let session = RecordedSession::read(bytes).unwrap();
    let registry = in_tree_registry();
    let mut debugger = Debugger::of_recording(&session, &registry, HistoryLimits::default()).unwrap();
    if is_scanned {
        for update in scan_results(bytes) {
            debugger.apply_scan_result(update);
        }
    }
    SandboxBackend::with_debugger(debugger)
}

/// Starts a background scan of a recording.
fn scan_of(bytes: &[u8]) -> Scan {
    let session = RecordedSession::read(bytes).unwrap();
    Scan::start(&session, &in_tree_registry()).unwrap()
}

fn digest(backend: &SandboxBackend) -> u64 {
    backend.target().scheduler().digest()
}

fn notice(backend: &SandboxBackend) -> String {
    backend.notice().map(|notice| notice.text.clone()).unwrap_or_default()
}

fn random_session(seed: u64, n_inputs: u64) -> Vec<u8> {
    let mut session = Session::new(seed, Compression::None);
    session.run(n_inputs);
    session.finish()
}

/// Returns a recording in which two pods are bound and a third is rejected, with a marker after the first
/// binding.
fn three_pod_recording() -> Vec<u8> {
    let nodes = node("a", "2") + &node("b", "2");
    let pods = pod("one", "2", "", "") + &pod("three", "2", "", "") + &pod("two", "2", "", "");
    let (sandbox, recorder, memory) = recorded(&(nodes + &pods), RecorderOptions::default());
    let mut backend = SandboxBackend::new(sandbox);
    backend.command(RunCommand::StepCycle);
    backend.command(RecordCommand::Mark("first pod bound".to_owned()));
    backend.command(RecordCommand::Note("the next pod fits only on the other node".to_owned(), None));
    backend.command(RunCommand::StepCycle);
    backend.command(RunCommand::StepCycle);
    backend.command(RunCommand::Advance(Advance::By(Duration::from_secs(10))));
    backend.command(RecordCommand::Mark("full".to_owned()));
    backend.finish_recording("finished");
    drop(backend);
    recorder.finish().unwrap();
    memory.bytes()
}

#[test]
fn replay_opens_with_the_cluster_loaded_and_steps_to_its_end() {
    let mut backend = open_replay(&three_pod_recording(), false);
    let view = backend.target().scheduler().view();
    assert_eq!((view.counts.nodes, view.counts.active, view.counts.cycles), (2, 3, 0));
    backend.command(RunCommand::StepCycle);
    assert_eq!(notice(&backend), "first pod bound: the next pod fits only on the other node");
    backend.command(RunCommand::StepCycle);
    backend.command(RunCommand::StepCycle);
    let counts = backend.target().scheduler().counts();
    assert_eq!((counts.cycles, counts.bound, counts.failed), (3, 2, 1));
    backend.command(NavigateCommand::ToEnd);
    backend.command(RunCommand::StepCycle);
    assert_eq!(notice(&backend), "the recording ends here (finished); :fork continues in a sandbox");
    assert!(!backend.position().is_past());
}

#[test]
fn recorded_cycle_is_stepped_phase_by_phase() {
    let mut backend = open_replay(&three_pod_recording(), false);
    let before = digest(&backend);
    let mut phases = 0;
    while backend.position().index == 1 {
        backend.command(RunCommand::StepPhase);
        phases += 1;
        assert!(phases < 40);
    }
    assert!(phases > 5, "{phases}");
    assert_eq!(backend.target().scheduler().counts().bound, 1);
    let after = digest(&backend);
    backend.command(NavigateCommand::Back(BackTo::Phase));
    assert!(backend.position().phases_inside > 0);
    backend.command(RunCommand::StepCycle);
    assert_eq!(digest(&backend), after);
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&backend), before);
}

#[test]
fn seek_by_marker_failure_pod_text_and_time() {
    let mut backend = open_replay(&three_pod_recording(), true);
    let cycles = |backend: &SandboxBackend| backend.target().scheduler().counts().cycles;
    backend.command(NavigateCommand::Seek(SeekTo::At(PositionSpec::Marker("FULL".to_owned()))));
    assert_eq!((cycles(&backend), backend.target().elapsed().as_secs()), (3, 10));
    backend.command(NavigateCommand::Seek(SeekTo::Previous(SearchQuery::Mark)));
    assert_eq!(cycles(&backend), 1);
    backend.command(NavigateCommand::Seek(SeekTo::Next(SearchQuery::Failure)));
    assert_eq!(cycles(&backend), 3);
    assert!(
        notice(&backend).starts_with("cycle 3: default/two is unschedulable: 0/2 nodes"),
        "{}",
        notice(&backend)
    );
    backend.command(NavigateCommand::Seek(SeekTo::Previous(SearchQuery::CycleOf(NamespacedName::new(
        "default", "three",
    )))));
    assert_eq!(cycles(&backend), 2);
    backend.command(NavigateCommand::Seek(SeekTo::Next(SearchQuery::Text("insufficient CPU".to_owned()))));
    assert_eq!(cycles(&backend), 3);
    backend.command(NavigateCommand::Seek(SeekTo::Position(0)));
    assert_eq!(backend.target().scheduler().objects().len(), 0, "no objects exist at the start");
    backend.command(NavigateCommand::SearchNext);
    assert_eq!(cycles(&backend), 3);
    backend.command(NavigateCommand::Seek(SeekTo::Next(SearchQuery::Preemption)));
    assert_eq!(notice(&backend), "there is no preemption after this position");
    backend.command(NavigateCommand::Seek(SeekTo::At(PositionSpec::Elapsed(Duration::ZERO))));
    // The first operation loads the cluster, and no position precedes its end.
    assert_eq!((cycles(&backend), backend.target().elapsed()), (0, Duration::from_micros(3)));
    assert!(!backend.target().scheduler().objects().nodes.is_empty());
}

#[test]
fn seek_reports_an_incomplete_scan_instead_of_no_match() {
    let mut backend = open_replay(&three_pod_recording(), false);
    backend.command(NavigateCommand::Seek(SeekTo::Next(SearchQuery::Failure)));
    assert!(notice(&backend).contains("% indexed so far"), "{}", notice(&backend));
}

#[test]
fn pending_seek_completes_when_the_scan_reaches_a_match() {
    let bytes = three_pod_recording();
    let finish_scan = |backend: &mut SandboxBackend| {
        let scan = scan_of(&bytes);
        wait_for("the end of the scan", || backend.apply_scan_results(&scan) == TryRecvError::Disconnected);
    };
    let mut backend = open_replay(&bytes, false);
    let start = backend.position().index;
    backend.command(NavigateCommand::Seek(SeekTo::Next(SearchQuery::Failure)));
    finish_scan(&mut backend);
    assert!(backend.position().index > start);
    assert!(notice(&backend).starts_with("cycle 3: default/two is unschedulable"), "{}", notice(&backend));
    // The pending seek is dropped if the position has changed in the meantime.
    let mut backend = open_replay(&bytes, false);
    backend.command(NavigateCommand::Seek(SeekTo::Next(SearchQuery::Failure)));
    backend.command(NavigateCommand::Seek(SeekTo::Position(start + 1)));
    finish_scan(&mut backend);
    assert_eq!(backend.position().index, start + 1);
}

#[test]
#[ignore = "slow"]
fn every_position_has_the_same_state_from_both_directions() {
    let sweep = Sweep::one_in(23);
    for seed in [3, 4] {
        let mut backend = open_replay(&random_session(seed, 1_200), seed == 4);
        let end = backend.position().end;
        let mut digests = vec![];
        for position in 0..=end {
            backend.command(NavigateCommand::Seek(SeekTo::Position(position)));
            assert_eq!(backend.position().index, position);
            digests.push(digest(&backend));
        }
        // Step back and forward from every position.
        for position in sweep.select((1..=end).rev()) {
            backend.command(NavigateCommand::Seek(SeekTo::Position(position - 1)));
            assert_eq!(digest(&backend), digests[position - 1]);
            backend.command(NavigateCommand::Seek(SeekTo::Position(position)));
            assert_eq!(digest(&backend), digests[position]);
            backend.command(NavigateCommand::Seek(SeekTo::Position(position - 1)));
        }
        assert_eq!(backend.replay_view().unwrap().divergence, None);
    }
}

#[test]
fn stepping_by_phase_ends_in_the_same_state_as_seeking_to_the_end() {
    let bytes = random_session(9, 400);
    let mut by_phases = open_replay(&bytes, false);
    while by_phases.position().is_past() {
        by_phases.command(RunCommand::StepPhase);
    }
    let mut by_seek = open_replay(&bytes, false);
    by_seek.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&by_phases), digest(&by_seek));
}

#[test]
fn recording_with_a_rewind_replays_as_branches() {
    let (sandbox, recorder, memory) = recorded(
        &(node("a", "4") + &pod("one", "1", "", "") + &pod("two", "1", "", "")),
        RecorderOptions::default(),
    );
    let mut backend = SandboxBackend::new(sandbox);
    backend.command(RunCommand::StepCycle);
    let first = digest(&backend);
    backend.command(RunCommand::StepCycle);
    let straight = digest(&backend);
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    backend.command(Edit::DeletePod(NamespacedName::new("default", "two")));
    let other = digest(&backend);
    backend.finish_recording("done");
    drop(backend);
    recorder.finish().unwrap();
    let mut backend = open_replay(&memory.bytes(), true);
    assert_eq!(backend.position().n_branches, 2);
    backend.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&backend), other, "the last branch is the final one");
    backend.command(NavigateCommand::ToBranch(0));
    assert_eq!(digest(&backend), straight);
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&backend), first);
}

#[test]
fn fork_of_a_replay_is_a_sandbox_and_leaves_the_recording_unchanged() {
    let mut backend = open_replay(&three_pod_recording(), true);
    backend.command(RunCommand::StepCycle);
    backend.command(NavigateCommand::Fork);
    assert!(!backend.position().is_recorded && backend.position().branch == 1);
    backend.command(Edit::DeletePod(NamespacedName::new("default", "two")));
    backend.command(RunCommand::StepCycle);
    let node_of_three = backend
        .target()
        .sandbox()
        .unwrap()
        .api()
        .objects()
        .pods
        .values()
        .find_map(|pod| (&*pod.metadata.name == "three").then(|| pod.spec.node_name.to_string()));
    assert_eq!(node_of_three.as_deref().map(str::is_empty), Some(false), "a node has free capacity now");
    backend.command(NavigateCommand::ToBranch(0));
    assert_eq!(backend.target().scheduler().counts().failed, 1);
    assert!(backend.position().is_recorded);
}

#[test]
fn edit_forks_a_replay_automatically() {
    let mut backend = open_replay(&three_pod_recording(), true);
    backend.command(Edit::Cordon("a".into()));
    assert!(notice(&backend).contains("now on branch 1"), "{}", notice(&backend));
    backend.command(RunCommand::StepCycle);
    assert_eq!(backend.target().scheduler().counts().bound, 1);
}

#[test]
fn playback_follows_recorded_timing() {
    let mut backend = open_replay(&three_pod_recording(), false);
    backend.command(RunCommand::SetSpeed(Speed::Times(2)));
    backend.command(RunCommand::Continue);
    let cycles = |backend: &SandboxBackend| backend.target().scheduler().counts().cycles;
    // Cycles that were microseconds apart are slowed down so that the user can follow them.
    backend.tick(Duration::from_millis(60), || false);
    assert_eq!(cycles(&backend), 1);
    backend.tick(Duration::from_millis(100), || false);
    assert_eq!(cycles(&backend), 3);
    backend.tick(Duration::from_secs(4), || false);
    assert!(backend.position().is_past());
    backend.tick(Duration::from_secs(2), || false);
    assert_eq!((backend.run_state(), backend.position().is_past()), (RunState::Paused, false));
    assert!(notice(&backend).starts_with("the recording ends here"), "{}", notice(&backend));
}

#[test]
fn divergence_stops_the_replay_and_is_reported() {
    let bytes = random_session(7, 300);
    let all = records(&bytes);
    let at = all.iter().rposition(|record| matches!(record, Record::Input { decided: Some(_), .. })).unwrap();
    let number = all[..=at].iter().filter(|record| matches!(record, Record::Input { .. })).count();
    let other = rewritten(&bytes, |records| {
        if let Record::Input { decided, .. } = &mut records[at] {
            *decided = decided.map(|check| check ^ 1);
        }
    });
    for is_scanned in [false, true] {
        let mut backend = open_replay(&other, is_scanned);
        backend.command(NavigateCommand::ToEnd);
        let divergence = backend.replay_view().unwrap().divergence.unwrap();
        assert_eq!(divergence.input(), number as u64);
        assert!(
            notice(&backend).starts_with(&format!("the replay differs: input {number} at ")),
            "{}",
            notice(&backend)
        );
        let expected = backend.position();
        backend.command(RunCommand::StepCycle);
        assert_eq!(backend.position(), expected, "the replay does not continue past it");
        assert!(notice(&backend).contains("the replay differs"), "{}", notice(&backend));
        backend.command(NavigateCommand::Back(BackTo::Cycle));
        assert_eq!(backend.replay_view().unwrap().divergence, None);
    }
}

#[test]
fn truncated_or_corrupted_recording_plays_up_to_the_error() {
    let bytes = random_session(8, 200);
    let truncated = RecordedSession::read(&bytes[..bytes.len() / 2]).unwrap();
    assert!(
        matches!(&truncated.ending, Ending::Truncated(reason) if reason.contains("it is truncated at byte")),
        "{:?}",
        truncated.ending
    );
    assert!(truncated.n_inputs > 50);
    let backend = open_replay(&bytes[..bytes.len() / 2], false);
    assert!(notice(&backend).contains("is incomplete: it is truncated"), "{}", notice(&backend));
    let mut corrupted = bytes.clone();
    corrupted[bytes.len() / 2] ^= 4;
    let corrupted = RecordedSession::read(&*corrupted).unwrap();
    assert!(matches!(corrupted.ending, Ending::Corrupt(_)), "{:?}", corrupted.ending);
}

#[test]
fn timeline_counts_cycles_and_lists_markers() {
    let mut backend = open_replay(&three_pod_recording(), true);
    let timeline = backend.timeline();
    let attempts = timeline.by_order.merged(0..u64::MAX).attempts;
    let failed = timeline.by_time.merged(0..u64::MAX).failed;
    assert_eq!((attempts, failed, timeline.n_scanned), (3, 1, timeline.end.position));
    assert_eq!((timeline.total.peak, timeline.total.last, timeline.lanes.len()), ([3, 0, 0], [0, 0, 1], 3));
    let marks: Vec<&str> = timeline.marks.iter().map(|mark| &*mark.text).collect();
    assert_eq!(marks, ["first pod bound", "the next pod fits only on the other node", "full"]);
    assert!(Arc::ptr_eq(&timeline, &backend.timeline()), "it is rebuilt only after a change");
}

/// Returns a sandbox that can be recorded.
pub fn session_with_recording_control(manifest: &str) -> SandboxBackend {
    let mut backend = SandboxBackend::new(super::session::with_input_log(manifest, InputLog::default()));
    backend.set_recording_control(RecordingControl::new(header(), Masking::default(), None));
    backend
}

#[test]
fn recording_started_mid_session_is_exact() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    let manifest =
        node("a", "2") + &pod("one", "1", "", "") + &pod("two", "1", "", "") + &pod("three", "1", "", "");
    let mut backend = session_with_recording_control(&manifest);
    backend.command(RunCommand::StepCycle);
    backend.command(RunCommand::StepPhase);
    backend.command(NavigateCommand::Back(BackTo::Phase));
    backend.command(RunCommand::StepCycle);
    backend.command(RecordCommand::Start(RecordTo::File(path("mid.rec"))));
    assert!(notice(&backend).starts_with("recording to "), "{}", notice(&backend));
    assert!(backend.recorder_view().is_some());
    backend.command(RunCommand::StepCycle);
    backend.command(RecordCommand::Mark("here".to_owned()));
    let expected = digest(&backend);
    backend.command(RecordCommand::Stop);
    assert!(backend.recorder_view().is_none());
    backend.command(RecordCommand::Save(RecordTo::File(path("last.rec.zst")).into()));
    assert!(notice(&backend).starts_with("saved "), "{}", notice(&backend));
    backend.command(RecordCommand::Save(RecordTo::File(path("mid.rec")).into()));
    assert!(notice(&backend).contains("the file already exists"), "{}", notice(&backend));
    for name in ["mid.rec", "last.rec.zst"] {
        let bytes = std::fs::read(path(name)).unwrap();
        let (report, outcome) = checked(&bytes);
        assert!(outcome.is_ok(), "{name}: {outcome:?}");
        assert!(report.digests > 0 && report.end.is_some(), "{report:?}");
        let mut replay = open_replay(&bytes, false);
        replay.command(NavigateCommand::ToEnd);
        assert_eq!(digest(&replay), expected, "{name}");
    }
    // A new recording can be started after stopping the previous one.
    backend.command(RecordCommand::Start(RecordTo::File(path("again.rec"))));
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    backend.command(Edit::DeletePod(NamespacedName::new("default", "three")));
    let expected = digest(&backend);
    backend.command(RecordCommand::Stop);
    let bytes = std::fs::read(path("again.rec")).unwrap();
    assert!(checked(&bytes).1.is_ok());
    let mut replay = open_replay(&bytes, false);
    replay.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&replay), expected);
}

#[test]
fn canceled_save_leaves_no_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("none.rec");
    let manifest = node("a", "2") + &pod("one", "1", "", "");
    let mut backend = session_with_recording_control(&manifest);
    backend.command(RunCommand::StepCycle);
    backend.command(RunCommand::Advance(Advance::By(Duration::from_secs(60))));
    let job = JobHandle::default();
    job.cancel(1);
    backend.set_job(&job);
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    assert!(notice(&backend).starts_with("canceled: nothing was saved"), "{}", notice(&backend));
    assert!(!path.exists());
    backend.set_job(&JobHandle::default());
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    assert!(path.exists(), "{:?}", backend.notice());
}

#[test]
fn saved_history_starts_at_the_oldest_retained_position_and_ends_with_the_branch() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("last.rec");
    let mut backend =
        session_with_recording_control(&(node("a", "2") + &node("b", "1") + &pod("big", "9", "", "")));
    let start = digest(&backend);
    for i in 0..30 {
        let name = format!("pod-{i}");
        backend.command(Edit::Apply { source: "test".to_owned(), text: pod(&name, "1", "", "") });
        backend.command(RunCommand::StepCycle);
        backend.command(RecordCommand::Mark(name.clone()));
        backend.command(RunCommand::Advance(Advance::By(Duration::from_secs(60))));
        backend.command(Edit::DeletePod(NamespacedName::new("default", &*name)));
    }
    let end = digest(&backend);
    let last_cycle = backend.target().scheduler().counts().cycles;
    backend.command(NavigateCommand::Seek(SeekTo::At(last_cycle.to_string().parse().unwrap())));
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    let before = digest(&backend);
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    assert!(notice(&backend).starts_with("saved "), "{}", notice(&backend));
    assert_eq!(digest(&backend), before, "the session is unchanged");
    let bytes = std::fs::read(path).unwrap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok() && report.end.is_some() && report.marks == 30, "{outcome:?} {report:?}");
    let mut replay = open_replay(&bytes, true);
    assert_eq!(digest(&replay), start);
    replay.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&replay), end);
}

fn parse_condition(text: &str) -> Condition {
    Condition::parse(text).unwrap()
}

#[test]
fn replay_supports_breakpoints_run_to_and_run_back_to() {
    let mut backend = open_replay(&three_pod_recording(), true);
    let (condition, is_once, n_ignored) = (parse_condition("code == Unschedulable"), false, 0);
    backend.command(DebugCommand::Break { condition, is_once, n_ignored });
    backend.command(RunCommand::Continue);
    backend.tick(Duration::from_secs(600), || false);
    assert_eq!(backend.run_state(), RunState::Paused);
    assert!(
        notice(&backend).starts_with("stopped: breakpoint 1 at Filter of default/"),
        "{}",
        notice(&backend)
    );
    backend.command(DebugCommand::RunBackTo(parse_condition("chosen ~ \"*\"")));
    assert!(notice(&backend).starts_with("back: here at "), "{}", notice(&backend));
    backend.command(NavigateCommand::Seek(SeekTo::Position(0)));
    backend.command(DebugCommand::DeleteAll);
    backend.command(DebugCommand::RunTo(parse_condition("outcome == Unschedulable")));
    backend.tick(Duration::from_secs(1), || false);
    assert!(notice(&backend).contains("here at"), "{}", notice(&backend));
}

#[test]
fn edited_replay_is_compared_with_original_and_failed_edit_does_not_fork() {
    let mut backend = open_replay(&three_pod_recording(), true);
    backend.command(Edit::Cordon("nowhere".into()));
    assert!(notice(&backend).contains("not found"), "{}", notice(&backend));
    assert_eq!(backend.position().n_branches, 1, "no branch was created");
    assert!(backend.position().is_recorded);
    backend.command(Edit::Cordon("a".into()));
    assert_eq!(backend.position().branch, 1);
    backend.command(AnalysisCommand::Compare(0, 1));
    let comparison = backend.comparison().unwrap().1.clone();
    // The recording binds two pods. With one node cordoned, only one fits.
    assert_eq!(
        (comparison.bound, comparison.difference.pods.len(), comparison.difference.n_equal),
        ([2, 1], 1, 2)
    );
    assert!(comparison.difference.pods.iter().all(|other| other.decisions.iter().any(Option::is_some)));
    assert_eq!(backend.debugger().branch_views()[0].change, "the recording");
}

#[test]
fn recording_without_an_input_log_or_during_replay_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let file = RecordTo::File(directory.path().join("a.rec"));
    let mut backend = SandboxBackend::new(sandbox(&node("a", "2")));
    backend.command(RecordCommand::Start(file.clone()));
    assert!(notice(&backend).starts_with("recording is not available"), "{}", notice(&backend));
    let mut replay = open_replay(&three_pod_recording(), false);
    replay.command(RecordCommand::Start(file));
    assert!(notice(&replay).starts_with("a replay cannot be recorded again"), "{}", notice(&replay));
}

#[test]
fn fork_of_a_replay_is_recorded_and_is_saved_with_the_history_leading_to_it() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| RecordTo::File(directory.path().join(name));
    let mut backend = open_replay(&three_pod_recording(), true);
    backend.set_recording_control(RecordingControl::new(header(), Masking::default(), None));
    backend.command(NavigateCommand::Seek(SeekTo::Position(0)));
    backend.command(RunCommand::StepCycle);
    backend.command(RunCommand::StepCycle);
    backend.command(NavigateCommand::Fork);
    let start = digest(&backend);
    backend.command(RecordCommand::Start(file("fork.rec")));
    assert!(notice(&backend).starts_with("recording to "), "{}", notice(&backend));
    backend.command(Edit::Apply { source: "test".to_owned(), text: node("c", "8") });
    backend.command(RunCommand::StepCycle);
    // The recording follows a rewind and the step forward after it.
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    backend.command(RunCommand::StepCycle);
    let expected = digest(&backend);
    assert_ne!(start, expected);
    backend.command(RecordCommand::Stop);
    assert!(notice(&backend).starts_with("recorded "), "{}", notice(&backend));
    backend.command(RecordCommand::Save(file("saved.rec").into()));
    for name in ["fork.rec", "saved.rec"] {
        let bytes = std::fs::read(directory.path().join(name)).unwrap();
        let (report, outcome) = checked(&bytes);
        assert!(outcome.is_ok() && report.end.is_some(), "{name}: {outcome:?} {report:?}");
        let mut replay = open_replay(&bytes, true);
        let marks: Vec<String> = replay.timeline().marks.iter().map(|mark| mark.text.to_string()).collect();
        assert_eq!(marks.contains(&"first pod bound".to_owned()), name == "saved.rec", "{marks:?}");
        replay.command(NavigateCommand::ToEnd);
        assert_eq!(digest(&replay), expected, "{name}");
    }
}

#[test]
fn edited_replay_is_saved_without_an_explicit_fork() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("changed.rec");
    let mut backend = open_replay(&three_pod_recording(), true);
    backend.set_recording_control(RecordingControl::new(header(), Masking::default(), None));
    backend.command(Edit::Cordon("a".into()));
    backend.command(RunCommand::StepCycle);
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    assert!(notice(&backend).starts_with("saved "), "{}", notice(&backend));
    let bytes = std::fs::read(path).unwrap();
    assert!(checked(&bytes).1.is_ok());
    let mut replay = open_replay(&bytes, false);
    replay.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&replay), digest(&backend));
}

/// Each variant rewinds to before the start of the recording, to which no recorded input leads.
#[test]
fn recording_follows_a_rewind_past_its_start_also_with_redaction() {
    let directory = tempfile::tempdir().unwrap();
    let pods: String = (0..6).map(|i| pod(&format!("secret-{i}"), "1", "", "")).collect();
    for is_redacted in [false, true] {
        let path = |name: &str| directory.path().join(format!("{name}-{is_redacted}.rec"));
        let mut backend = session_with_recording_control(&(node("a", "2") + &node("b", "2") + &pods));
        let control = RecordingControl::new(header(), Masking::default(), None);
        backend.set_recording_control(control.with_redaction(is_redacted));
        let cycles =
            |backend: &mut SandboxBackend, n| (0..n).for_each(|_| backend.command(RunCommand::StepCycle));
        cycles(&mut backend, 4);
        backend.command(NavigateCommand::Back(BackTo::Cycle));
        backend.command(RecordCommand::Start(RecordTo::File(path("record"))));
        cycles(&mut backend, 2);
        backend.command(NavigateCommand::Seek(SeekTo::Position(0)));
        backend.command(Edit::Cordon("a".into()));
        cycles(&mut backend, 3);
        backend.command(NavigateCommand::Back(BackTo::Cycle));
        backend.command(Edit::Uncordon("a".into()));
        cycles(&mut backend, 1);
        backend.command(RecordCommand::Stop);
        assert!(notice(&backend).starts_with("recorded "), "{}", notice(&backend));
        backend.command(RecordCommand::Save(RecordTo::File(path("save")).into()));
        for name in ["record", "save"] {
            let bytes = std::fs::read(path(name)).unwrap();
            let (report, outcome) = checked(&bytes);
            assert!(outcome.is_ok() && report.end.is_some(), "{name}: {outcome:?} {report:?}");
            assert_eq!(String::from_utf8_lossy(&bytes).contains("secret"), !is_redacted, "{name}");
            let mut replay = open_replay(&bytes, true);
            replay.command(NavigateCommand::ToEnd);
            assert_eq!(replay.target().scheduler().counts(), backend.target().scheduler().counts(), "{name}");
            assert_eq!(digest(&replay) == digest(&backend), !is_redacted, "{name}");
            if name == "record" {
                replay.command(NavigateCommand::ToBranch(0));
                assert_eq!(
                    replay.target().scheduler().counts().cycles,
                    5,
                    "the cycles before the first rewind"
                );
            }
        }
    }
}

/// The last update from scanning a divergent recording reports the divergence.
#[test]
fn background_scan_finds_a_divergence_ahead_of_playback() {
    let bytes = random_session(7, 300);
    let other = rewritten(&bytes, |records| {
        let at = records
            .iter()
            .position(|record| matches!(record, Record::Input { decided: Some(_), .. }))
            .unwrap();
        if let Record::Input { decided, .. } = &mut records[at] {
            *decided = None;
        }
    });
    let updates = scan_results(&other);
    assert!(matches!(updates.last(), Some(ScanResult::Diverged { .. })), "{:?}", updates.last());
}
