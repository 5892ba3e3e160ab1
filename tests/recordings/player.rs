//! Tests for interactive replay (stepping, rewinding, seeking and forking) and for recording from within a
//! session.

use std::sync::Arc;
use std::sync::mpsc::TryRecvError;

use schedscope::api::{Duration, NamespacedName};
use schedscope::debugger::breakpoints::{Condition, DebugCommand};
use schedscope::debugger::cursor::Rewind;
use schedscope::debugger::history::HistoryLimits;
use schedscope::debugger::replay::scan::{Scan, ScanResult};
use schedscope::debugger::replay::{Ending, RecordedSession};
use schedscope::debugger::search::{SeekTo, Wanted};
use schedscope::plugins::registry::in_tree_registry;
use schedscope::recording::recorder::{InputLog, RecorderOptions};
use schedscope::recording::{Compression, Record, Slim};
use schedscope::sandbox::edit::Edit;
use schedscope::sandbox::job::JobControl;
use schedscope::sandbox::simulator::Simulator;
use schedscope::session::record::RecordingControl;
use schedscope::session::stepper::Stepper;
use schedscope::session::{Advance, BackTo, RecordTo, RunState, SessionCommand, Speed};
use schedscope::testkit::sandboxes::{node, pod, sandbox};

use super::session::{Session, recorded};
use super::{checked, header, records, rewritten};

/// Opens a recording in a `Stepper`. If `is_scanned` is set, the background scan is completed first.
pub fn stepper_on(bytes: &[u8], is_scanned: bool) -> Stepper {
    let session = RecordedSession::read(bytes).unwrap();
    let registry = in_tree_registry();
    let mut rewind = Rewind::of_recording(&session, &registry, HistoryLimits::default()).unwrap();
    if is_scanned {
        let scan = scan_of(bytes);
        while let Some(news) = scan.next() {
            rewind.apply_scan_results(news);
        }
    }
    Stepper::on(rewind)
}

/// Starts a background scan of a recording.
fn scan_of(bytes: &[u8]) -> Scan {
    let session = RecordedSession::read(bytes).unwrap();
    let history = session.history(&in_tree_registry(), HistoryLimits::default()).unwrap();
    Scan::start(history.machine().clone(), session.ways).unwrap()
}

fn digest(stepper: &Stepper) -> u64 {
    stepper.simulator().scheduler().digest()
}

fn said(stepper: &Stepper) -> String {
    stepper.notice().map(|notice| notice.text.clone()).unwrap_or_default()
}

fn random_session(seed: u64, n_inputs: u64) -> Vec<u8> {
    let mut session = Session::new(seed, Compression::None);
    session.run(n_inputs);
    session.finish()
}

/// Returns a recording in which two pods are bound and a third is rejected, with a marker after the first
/// binding.
fn story() -> Vec<u8> {
    let nodes = node("a", "2") + &node("b", "2");
    let pods = pod("one", "2", "", "") + &pod("two", "2", "", "") + &pod("three", "2", "", "");
    let (simulator, recorder, memory) = recorded(&(nodes + &pods), RecorderOptions::default());
    let mut stepper = Stepper::new(simulator);
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Mark("one is there".to_owned()));
    stepper.command(SessionCommand::Note("the second has the other node to itself".to_owned()));
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Advance(Advance::By(Duration::from_secs(10))));
    stepper.command(SessionCommand::Mark("full".to_owned()));
    stepper.finish_recording("finished");
    drop(stepper);
    recorder.finish().unwrap();
    memory.bytes()
}

#[test]
fn replay_opens_with_the_cluster_loaded_and_steps_to_its_end() {
    let mut stepper = stepper_on(&story(), false);
    let view = stepper.simulator().scheduler().view();
    assert_eq!((view.counts.nodes, view.counts.active, view.counts.cycles), (2, 3, 0));
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(said(&stepper), "one is there: the second has the other node to itself");
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::StepCycle);
    let counts = stepper.simulator().scheduler().counts();
    assert_eq!((counts.cycles, counts.bound, counts.failed), (3, 2, 1));
    stepper.command(SessionCommand::ToEnd);
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(said(&stepper), "the recording ends here (finished); :leave continues in a sandbox");
    assert!(!stepper.moment().is_past());
}

#[test]
fn recorded_cycle_is_stepped_phase_by_phase() {
    let mut stepper = stepper_on(&story(), false);
    let before = digest(&stepper);
    let mut phases = 0;
    while stepper.moment().position == 1 {
        stepper.command(SessionCommand::StepPhase);
        phases += 1;
        assert!(phases < 40);
    }
    assert!(phases > 5, "{phases}");
    assert_eq!(stepper.simulator().scheduler().counts().bound, 1);
    let after = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Phase));
    assert!(stepper.moment().phases_inside > 0);
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(digest(&stepper), after);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&stepper), before);
}

#[test]
fn seek_by_marker_failure_pod_text_and_time() {
    let mut stepper = stepper_on(&story(), true);
    let cycles = |stepper: &Stepper| stepper.simulator().scheduler().counts().cycles;
    stepper.command(SessionCommand::Seek(SeekTo::Marker("FULL".to_owned())));
    assert_eq!((cycles(&stepper), stepper.simulator().elapsed().as_secs()), (3, 10));
    stepper.command(SessionCommand::Seek(SeekTo::Previous(Wanted::Mark)));
    assert_eq!(cycles(&stepper), 1);
    stepper.command(SessionCommand::Seek(SeekTo::Next(Wanted::Failure)));
    assert_eq!(cycles(&stepper), 3);
    assert!(
        said(&stepper).starts_with("cycle 3: default/two is unschedulable: 0/2 nodes"),
        "{}",
        said(&stepper)
    );
    stepper.command(SessionCommand::Seek(SeekTo::Previous(Wanted::CycleOf(NamespacedName::new(
        "default", "three",
    )))));
    assert_eq!(cycles(&stepper), 2);
    stepper.command(SessionCommand::Seek(SeekTo::Next(Wanted::Text("insufficient CPU".to_owned()))));
    assert_eq!(cycles(&stepper), 3);
    stepper.command(SessionCommand::Back(BackTo::Start));
    assert_eq!(stepper.simulator().scheduler().objects().len(), 0, "the beginning is before everything");
    stepper.command(SessionCommand::SeekAgain { is_back: false });
    assert_eq!(cycles(&stepper), 3);
    stepper.command(SessionCommand::Seek(SeekTo::Next(Wanted::Preemption)));
    assert_eq!(said(&stepper), "there is no preemption after this position");
    stepper.command(SessionCommand::ToElapsed(Duration::ZERO));
    assert_eq!(stepper.simulator().elapsed(), Duration::ZERO);
}

#[test]
fn seek_reports_an_incomplete_scan_instead_of_no_match() {
    let mut stepper = stepper_on(&story(), false);
    stepper.command(SessionCommand::Seek(SeekTo::Next(Wanted::Failure)));
    assert!(said(&stepper).contains("% indexed so far"), "{}", said(&stepper));
}

#[test]
fn pending_seek_completes_when_the_scan_reaches_a_match() {
    let bytes = story();
    let look_through = |stepper: &mut Stepper| {
        let scan = scan_of(&bytes);
        while stepper.apply_scan_results(&scan) != TryRecvError::Disconnected {}
    };
    let mut stepper = stepper_on(&bytes, false);
    let start = stepper.moment().position;
    stepper.command(SessionCommand::Seek(SeekTo::Next(Wanted::Failure)));
    look_through(&mut stepper);
    assert!(stepper.moment().position > start);
    assert!(said(&stepper).starts_with("cycle 3: default/two is unschedulable"), "{}", said(&stepper));
    // The pending seek is dropped if the position has changed in the meantime.
    let mut stepper = stepper_on(&bytes, false);
    stepper.command(SessionCommand::Seek(SeekTo::Next(Wanted::Failure)));
    stepper.command(SessionCommand::Seek(SeekTo::Position(start + 1)));
    look_through(&mut stepper);
    assert_eq!(stepper.moment().position, start + 1);
}

#[test]
fn every_position_has_the_same_state_from_both_directions() {
    for seed in [3, 4] {
        let mut stepper = stepper_on(&random_session(seed, 1_200), seed == 4);
        let end = stepper.moment().end;
        let mut digests = vec![];
        for position in 0..=end {
            stepper.command(SessionCommand::Seek(SeekTo::Position(position)));
            assert_eq!(stepper.moment().position, position);
            digests.push(digest(&stepper));
        }
        // Step back and forward from every position.
        for position in (1..=end).rev() {
            stepper.command(SessionCommand::Seek(SeekTo::Position(position - 1)));
            assert_eq!(digest(&stepper), digests[position - 1]);
            stepper.command(SessionCommand::Seek(SeekTo::Position(position)));
            assert_eq!(digest(&stepper), digests[position]);
            stepper.command(SessionCommand::Seek(SeekTo::Position(position - 1)));
        }
        assert_eq!(stepper.replay_view().unwrap().divergence, None);
    }
}

#[test]
fn stepping_by_phase_ends_in_the_same_state_as_seeking_to_the_end() {
    let bytes = random_session(9, 400);
    let mut by_phases = stepper_on(&bytes, false);
    while by_phases.moment().is_past() {
        by_phases.command(SessionCommand::StepPhase);
    }
    let mut at_once = stepper_on(&bytes, false);
    at_once.command(SessionCommand::ToEnd);
    assert_eq!(digest(&by_phases), digest(&at_once));
}

#[test]
fn recording_with_a_rewind_replays_as_branches() {
    let (simulator, recorder, memory) = recorded(
        &(node("a", "4") + &pod("one", "1", "", "") + &pod("two", "1", "", "")),
        RecorderOptions::default(),
    );
    let mut stepper = Stepper::new(simulator);
    stepper.command(SessionCommand::StepCycle);
    let first = digest(&stepper);
    stepper.command(SessionCommand::StepCycle);
    let straight = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    stepper.command(SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "two"))));
    let other = digest(&stepper);
    stepper.finish_recording("done");
    drop(stepper);
    recorder.finish().unwrap();
    let mut stepper = stepper_on(&memory.bytes(), true);
    assert_eq!(stepper.moment().n_branches, 2);
    stepper.command(SessionCommand::ToEnd);
    assert_eq!(digest(&stepper), other, "the last way is the one that counts");
    stepper.command(SessionCommand::ToBranch(0));
    assert_eq!(digest(&stepper), straight);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    assert_eq!(digest(&stepper), first);
}

#[test]
fn fork_of_a_replay_is_a_sandbox_and_leaves_the_recording_unchanged() {
    let mut stepper = stepper_on(&story(), true);
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Leave);
    assert!(!stepper.moment().is_recorded && stepper.moment().branch == 1);
    stepper.command(SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "two"))));
    stepper.command(SessionCommand::StepCycle);
    let node_of_three = stepper
        .simulator()
        .api()
        .objects()
        .pods
        .values()
        .find_map(|pod| (&*pod.metadata.name == "three").then(|| pod.spec.node_name.to_string()));
    assert_eq!(node_of_three.as_deref().map(str::is_empty), Some(false), "there is room now");
    stepper.command(SessionCommand::ToBranch(0));
    assert_eq!(stepper.simulator().scheduler().counts().failed, 1);
    assert!(stepper.moment().is_recorded);
}

#[test]
fn edit_forks_a_replay_automatically() {
    let mut stepper = stepper_on(&story(), true);
    stepper.command(SessionCommand::Edit(Edit::Cordon("a".into())));
    assert!(said(&stepper).contains("now on branch 1"), "{}", said(&stepper));
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(stepper.simulator().scheduler().counts().bound, 1);
}

#[test]
fn playback_follows_recorded_timing() {
    let mut stepper = stepper_on(&story(), false);
    stepper.command(SessionCommand::SetSpeed(Speed::Times(2)));
    stepper.command(SessionCommand::Run);
    let cycles = |stepper: &Stepper| stepper.simulator().scheduler().counts().cycles;
    // Cycles that were microseconds apart are slowed down so that the user can follow them.
    stepper.tick(Duration::from_millis(60), || false);
    assert_eq!(cycles(&stepper), 1);
    stepper.tick(Duration::from_millis(100), || false);
    assert_eq!(cycles(&stepper), 3);
    stepper.tick(Duration::from_secs(4), || false);
    assert!(stepper.moment().is_past());
    stepper.tick(Duration::from_secs(2), || false);
    assert_eq!((stepper.run_state(), stepper.moment().is_past()), (RunState::Paused, false));
    assert!(said(&stepper).starts_with("the recording ends here"), "{}", said(&stepper));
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
        let mut stepper = stepper_on(&other, is_scanned);
        stepper.command(SessionCommand::ToEnd);
        let divergence = stepper.replay_view().unwrap().divergence.unwrap();
        assert_eq!(divergence.input(), number as u64);
        assert!(
            said(&stepper).starts_with(&format!("the replay differs: input {number} at ")),
            "{}",
            said(&stepper)
        );
        let there = stepper.moment();
        stepper.command(SessionCommand::StepCycle);
        assert_eq!(stepper.moment(), there, "nothing goes on behind it");
        assert!(said(&stepper).contains("the replay differs"), "{}", said(&stepper));
        stepper.command(SessionCommand::Back(BackTo::Cycle));
        assert_eq!(stepper.replay_view().unwrap().divergence, None);
    }
}

#[test]
fn truncated_or_corrupted_recording_plays_up_to_the_error() {
    let bytes = random_session(8, 200);
    let cut = RecordedSession::read(&bytes[..bytes.len() / 2]).unwrap();
    assert!(
        matches!(&cut.ending, Ending::Cut(how) if how.contains("it is truncated at byte")),
        "{:?}",
        cut.ending
    );
    assert!(cut.n_inputs > 50);
    let stepper = stepper_on(&bytes[..bytes.len() / 2], false);
    assert!(said(&stepper).contains("is incomplete: it is truncated"), "{}", said(&stepper));
    let mut damaged = bytes.clone();
    damaged[bytes.len() / 2] ^= 4;
    let damaged = RecordedSession::read(&*damaged).unwrap();
    assert!(matches!(damaged.ending, Ending::Damaged(_)), "{:?}", damaged.ending);
}

#[test]
fn timeline_counts_cycles_and_lists_markers() {
    let mut stepper = stepper_on(&story(), true);
    let timeline = stepper.timeline();
    let attempts: u32 = timeline.by_order.iter().map(|bin| bin.attempts).sum();
    let failed: u32 = timeline.by_time.iter().map(|bin| bin.failed).sum();
    assert_eq!((attempts, failed, timeline.n_known), (3, 1, timeline.n));
    let marks: Vec<&str> = timeline.marks.iter().map(|mark| &*mark.text).collect();
    assert_eq!(marks, ["one is there", "the second has the other node to itself", "full"]);
    assert!(Arc::ptr_eq(&timeline, &stepper.timeline()), "it is rebuilt only after a change");
}

/// Returns a sandbox that captures its inputs in memory and can be recorded.
fn session_with_recording_control(manifest: &str) -> Stepper {
    let mut stepper = Stepper::new(super::session::with_input_log(manifest, InputLog::in_memory()));
    stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None));
    stepper
}

#[test]
fn recording_started_mid_session_includes_the_session_from_its_start() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    let manifest =
        node("a", "2") + &pod("one", "1", "", "") + &pod("two", "1", "", "") + &pod("three", "1", "", "");
    let mut stepper = session_with_recording_control(&manifest);
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::StepPhase);
    stepper.command(SessionCommand::Back(BackTo::Phase));
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Record(RecordTo::File(path("mid.rec"))));
    assert!(said(&stepper).starts_with("recording to "), "{}", said(&stepper));
    assert!(stepper.recorder_view().is_some());
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Mark("here".to_owned()));
    let there = digest(&stepper);
    stepper.command(SessionCommand::StopRecording);
    assert!(stepper.recorder_view().is_none());
    stepper.command(SessionCommand::SaveLast(RecordTo::File(path("last.rec.zst"))));
    assert!(said(&stepper).starts_with("saved "), "{}", said(&stepper));
    stepper.command(SessionCommand::SaveLast(RecordTo::File(path("last.rec.zst"))));
    assert!(said(&stepper).contains("the file already exists"), "{}", said(&stepper));
    for name in ["mid.rec", "last.rec.zst"] {
        let bytes = std::fs::read(path(name)).unwrap();
        let (report, outcome) = checked(&bytes);
        assert!(outcome.is_ok(), "{name}: {outcome:?}");
        assert!(report.digests > 0 && report.end.is_some(), "{report:?}");
        let mut replay = stepper_on(&bytes, false);
        replay.command(SessionCommand::ToEnd);
        assert_eq!(digest(&replay), there, "{name}");
    }
    // A new recording can be started after stopping the previous one.
    stepper.command(SessionCommand::Record(RecordTo::File(path("again.rec"))));
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    stepper.command(SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", "three"))));
    let there = digest(&stepper);
    stepper.command(SessionCommand::StopRecording);
    let bytes = std::fs::read(path("again.rec")).unwrap();
    assert!(checked(&bytes).1.is_ok());
    let mut replay = stepper_on(&bytes, false);
    replay.command(SessionCommand::ToEnd);
    assert_eq!(digest(&replay), there);
}

/// Covers both a complete input log and one that has exceeded its size limit.
#[test]
fn canceled_save_leaves_no_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("none.rec");
    let manifest = node("a", "2") + &pod("one", "1", "", "");
    for tap in [InputLog::in_memory(), InputLog::in_memory_of(2)] {
        let mut stepper = Stepper::new(super::session::with_input_log(&manifest, tap));
        stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None));
        stepper.command(SessionCommand::StepCycle);
        stepper.command(SessionCommand::Advance(Advance::By(Duration::from_secs(60))));
        let work = JobControl::default();
        work.cancel(1);
        stepper.set_work(&work);
        stepper.command(SessionCommand::SaveLast(RecordTo::File(path.clone())));
        let said = stepper.notice().unwrap().text.clone();
        assert!(said.starts_with("canceled: nothing was saved"), "{said}");
        assert!(!path.exists());
        stepper.set_work(&JobControl::default());
        stepper.command(SessionCommand::SaveLast(RecordTo::File(path.clone())));
        assert!(path.exists(), "{:?}", stepper.notice());
        std::fs::remove_file(&path).unwrap();
    }
}

#[test]
fn recent_history_of_a_long_session_is_saved_as_a_separate_run() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| RecordTo::File(directory.path().join(name));
    let manifest = node("a", "2") + &node("b", "1") + &pod("big", "9", "", "");
    let tap = InputLog::in_memory_of(40_000);
    let mut stepper = Stepper::new(super::session::with_input_log(&manifest, tap));
    stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None));
    for i in 0..30 {
        let name = format!("pod-{i}");
        let text = pod(&name, "1", "", "");
        stepper.command(SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text }));
        stepper.command(SessionCommand::StepCycle);
        stepper.command(SessionCommand::Advance(Advance::By(Duration::from_secs(60))));
        stepper.command(SessionCommand::Edit(Edit::DeletePod(NamespacedName::new("default", &*name))));
        stepper.command(SessionCommand::Advance(Advance::By(Duration::from_secs(31))));
    }
    let before = digest(&stepper);
    stepper.command(SessionCommand::SaveLast(file("last.rec")));
    assert!(said(&stepper).starts_with("saved the last "), "{}", said(&stepper));
    assert!(said(&stepper).contains("attempts match the original run"), "{}", said(&stepper));
    assert_eq!(digest(&stepper), before, "the session is as it was");
    let bytes = std::fs::read(directory.path().join("last.rec")).unwrap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok() && report.end.is_some(), "{outcome:?} {report:?}");
    let mut replay = stepper_on(&bytes, true);
    let notes = replay.timeline().marks.iter().filter(|mark| mark.is_note).count();
    assert_eq!(notes, 2);
    replay.command(SessionCommand::ToEnd);
    assert!(replay.simulator().scheduler().counts().bound > 0);
}

fn on(text: &str) -> Condition {
    Condition::parse(text).unwrap()
}

#[test]
fn replay_supports_breakpoints_run_to_and_run_back_to() {
    let mut stepper = stepper_on(&story(), true);
    let (condition, is_once, n_ignored) = (on("code == Unschedulable"), false, 0);
    stepper.command(SessionCommand::Debug(DebugCommand::Break { condition, is_once, n_ignored }));
    stepper.command(SessionCommand::Run);
    stepper.tick(Duration::from_secs(600), || false);
    assert_eq!(stepper.run_state(), RunState::Paused);
    assert!(said(&stepper).starts_with("stopped: breakpoint 1 at Filter of default/"), "{}", said(&stepper));
    stepper.command(SessionCommand::Debug(DebugCommand::RunBackTo(on("chosen ~ \"*\""))));
    assert!(said(&stepper).starts_with("back: here at "), "{}", said(&stepper));
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::Debug(DebugCommand::DeleteAll));
    stepper.command(SessionCommand::Debug(DebugCommand::RunTo(on("outcome == Unschedulable"))));
    stepper.tick(Duration::from_secs(1), || false);
    assert!(said(&stepper).contains("here at"), "{}", said(&stepper));
}

#[test]
fn edited_replay_is_compared_with_original_and_failed_edit_does_not_fork() {
    let mut stepper = stepper_on(&story(), true);
    stepper.command(SessionCommand::Edit(Edit::Cordon("nowhere".into())));
    assert!(said(&stepper).contains("not found"), "{}", said(&stepper));
    assert_eq!(stepper.moment().n_branches, 1, "no branch was begun");
    assert!(stepper.moment().is_recorded);
    stepper.command(SessionCommand::Edit(Edit::Cordon("a".into())));
    assert_eq!(stepper.moment().branch, 1);
    stepper.command(SessionCommand::Compare(0, 1));
    let comparison = stepper.comparison().unwrap().1.clone();
    // The recording binds two pods. With one node cordoned, only one fits.
    assert_eq!((comparison.bound, comparison.differences.len(), comparison.n_equal), ([2, 1], 1, 2));
    assert!(comparison.differences.iter().all(|other| other.decided.iter().any(Option::is_some)));
    assert_eq!(stepper.branch_views()[0].change, "the recording");
}

#[test]
fn recording_without_an_input_log_or_during_replay_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let file = RecordTo::File(directory.path().join("a.rec"));
    let mut stepper = Stepper::new(sandbox(&node("a", "2")));
    stepper.command(SessionCommand::Record(file.clone()));
    assert!(
        said(&stepper).contains("cannot be recorded again") || said(&stepper).contains("cannot be recorded")
    );
    let mut replay = stepper_on(&story(), false);
    replay.command(SessionCommand::Record(file));
    assert!(said(&replay).starts_with("a replay cannot be recorded again"), "{}", said(&replay));
}

#[test]
fn fork_of_a_replay_is_recorded_with_the_history_leading_to_it() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| RecordTo::File(directory.path().join(name));
    let mut stepper = stepper_on(&story(), true);
    stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None));
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::Leave);
    let start = digest(&stepper);
    stepper.command(SessionCommand::Record(file("left.rec")));
    assert!(said(&stepper).starts_with("recording to "), "{}", said(&stepper));
    stepper.command(SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text: node("c", "8") }));
    stepper.command(SessionCommand::StepCycle);
    // The recording follows a rewind and the step forward after it.
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    stepper.command(SessionCommand::StepCycle);
    let there = digest(&stepper);
    assert_ne!(start, there);
    stepper.command(SessionCommand::StopRecording);
    assert!(said(&stepper).starts_with("recorded "), "{}", said(&stepper));
    stepper.command(SessionCommand::SaveLast(file("saved.rec")));
    for name in ["left.rec", "saved.rec"] {
        let bytes = std::fs::read(directory.path().join(name)).unwrap();
        let (report, outcome) = checked(&bytes);
        assert!(outcome.is_ok() && report.end.is_some(), "{name}: {outcome:?} {report:?}");
        let mut replay = stepper_on(&bytes, true);
        let marks: Vec<String> = replay.timeline().marks.iter().map(|mark| mark.text.to_string()).collect();
        assert!(marks.contains(&"one is there".to_owned()), "{marks:?}");
        replay.command(SessionCommand::ToEnd);
        assert_eq!(digest(&replay), there, "{name}");
    }
}

#[test]
fn edited_replay_is_saved_without_an_explicit_fork() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("changed.rec");
    let mut stepper = stepper_on(&story(), true);
    stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None));
    stepper.command(SessionCommand::Edit(Edit::Cordon("a".into())));
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::SaveLast(RecordTo::File(path.clone())));
    assert!(said(&stepper).starts_with("saved "), "{}", said(&stepper));
    let bytes = std::fs::read(path).unwrap();
    assert!(checked(&bytes).1.is_ok());
    let mut replay = stepper_on(&bytes, false);
    replay.command(SessionCommand::ToEnd);
    assert_eq!(digest(&replay), digest(&stepper));
}

/// Adds pods until the input log exceeds its limit. Starting a recording then restarts the scheduler.
#[test]
fn long_session_is_recorded_from_its_current_state() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("restarted.rec");
    let manifest = node("a", "2") + &node("b", "1") + &pod("big", "9", "", "");
    let tap = InputLog::in_memory_of(10_000);
    let mut stepper = Stepper::new(super::session::with_input_log(&manifest, tap));
    stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None));
    for i in 0..10 {
        let text = pod(&format!("pod-{i}"), "100m", "", "");
        stepper.command(SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text }));
        stepper.command(SessionCommand::StepCycle);
        stepper.command(SessionCommand::Advance(Advance::By(Duration::from_secs(60))));
    }
    let (before, elapsed) = (digest(&stepper), stepper.simulator().elapsed());
    stepper.command(SessionCommand::Record(RecordTo::File(path.clone())));
    assert!(said(&stepper).contains("the scheduler was restarted"), "{}", said(&stepper));
    assert!(stepper.recorder_view().is_some());
    assert!(stepper.simulator().elapsed() >= elapsed, "the clock goes on");
    let nodes_of = |stepper: &Stepper| stepper.simulator().api().objects().pods.len();
    let n_pods = nodes_of(&stepper);
    stepper.command(SessionCommand::Edit(Edit::Apply {
        source: "test".to_owned(),
        text: pod("last", "100m", "", ""),
    }));
    stepper.command(SessionCommand::StepCycle);
    stepper.command(SessionCommand::StepCycle);
    assert_eq!(nodes_of(&stepper), n_pods + 1);
    // Rewinding past the restart and seeking forward again reproduces the same state.
    let there = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Start));
    assert!(stepper.recorder_view().is_none(), "what lies before is not recorded");
    stepper.command(SessionCommand::ToEnd);
    assert_eq!(digest(&stepper), there);
    stepper.command(SessionCommand::StopRecording);
    let bytes = std::fs::read(path).unwrap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok() && report.end.is_some(), "{outcome:?} {report:?}");
    let replay_session = RecordedSession::read(&*bytes).unwrap();
    assert!(replay_session.header.source.ends_with("(restarted)"), "{}", replay_session.header.source);
    let mut replay = stepper_on(&bytes, true);
    replay.command(SessionCommand::ToEnd);
    assert_eq!(digest(&replay), there);
    // Stepping back undoes the restart.
    while stepper.moment().position > 0 && digest(&stepper) != before {
        stepper.command(SessionCommand::Back(BackTo::Phase));
    }
    assert_eq!(digest(&stepper), before);
}

#[test]
fn redacted_session_is_not_saved_with_real_names() {
    let directory = tempfile::tempdir().unwrap();
    let mut stepper = Stepper::new(super::session::with_input_log(&node("a", "2"), InputLog::in_memory()));
    stepper.set_recording_control(RecordingControl::new(header(), Slim::default(), None).nameless(true));
    for tell in [SessionCommand::SaveLast, SessionCommand::Record] {
        stepper.command(tell(RecordTo::File(directory.path().join("a.rec"))));
        assert!(said(&stepper).contains("--redact"), "{}", said(&stepper));
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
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
    let session = RecordedSession::read(&*other).unwrap();
    let fresh: Simulator =
        session.history(&in_tree_registry(), HistoryLimits::default()).unwrap().machine().clone();
    let scan = Scan::start(fresh, session.ways).unwrap();
    let news: Vec<ScanResult> = std::iter::from_fn(|| scan.next()).collect();
    assert!(matches!(news.last(), Some(ScanResult::Diverged { .. })), "{:?}", news.last());
}
