//! Tests for snapshots in recordings: segments, gaps, joining, seeking and recorded decisions.

use std::sync::Arc;

use schedscope_analysis::rerun::{FinishedRerun, Rerun, read_script};
use schedscope_api::Object;
use schedscope_debugger::Debugger;
use schedscope_debugger::decision::find_decision;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_debugger::search::{SearchQuery, SeekResult, SeekTo};
use schedscope_recording::comparison::{compare, read_run};
use schedscope_recording::recorder::RecorderOptions;
use schedscope_recording::{
    Compression, Divergence, Gap, JoinError, Masking, Part, Record, RecordingReader, ReplayError, Replayer,
    join,
};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{Backend, NavigateCommand, RecordCommand, RecordTo, RecordingControl};

use super::fuzz::{bodies, with_checksums};
use super::player::open_replay;
use super::redaction::redacted;
use super::session::{Session, record_from_now};
use super::{checked, default_configuration, header, records, rewritten};

/// Returns a recording with several segments.
fn long_recording() -> &'static [u8] {
    static BYTES: std::sync::OnceLock<Vec<u8>> = std::sync::OnceLock::new();
    BYTES.get_or_init(|| {
        let mut session = Session::new(11, Compression::None);
        session.run(1_500);
        session.finish()
    })
}

/// Returns the indexes of the snapshots among the records.
fn snapshots(records: &[Record]) -> Vec<usize> {
    (0..records.len()).filter(|at| matches!(records[*at], Record::Snapshot(_))).collect()
}

fn n_inputs(records: &[Record]) -> u64 {
    records.iter().filter(|record| matches!(record, Record::Input { .. })).count() as u64
}

/// Returns the segment of the long recording that starts with snapshot number `n`, as a recording.
fn segment(n: usize) -> Vec<u8> {
    rewritten(long_recording(), |records| {
        let starts = snapshots(records);
        records.drain(starts.get(n + 1).copied().unwrap_or(records.len() - 1)..records.len() - 1);
        records.drain(..starts[n]);
    })
}

/// Returns the long recording from its first snapshot, without the second half of that segment, and the gap.
fn with_gap() -> (Vec<u8>, Gap) {
    let mut gap = Gap::Unknown;
    let bytes = rewritten(long_recording(), |records| {
        let starts = snapshots(records);
        let lost = starts[0].midpoint(starts[1])..starts[1];
        gap = Gap::Lost(n_inputs(&records[lost.clone()]));
        let Record::Snapshot(snapshot) = &mut records[starts[1]] else { unreachable!() };
        Arc::make_mut(snapshot).gap = Some(gap);
        records.drain(lost);
        records.drain(..starts[0]);
    });
    (bytes, gap)
}

fn open(bytes: &[u8]) -> Debugger {
    let session = RecordedSession::read(bytes).unwrap();
    Debugger::of_recording(&session, &in_tree_registry(), HistoryLimits::default()).unwrap()
}

fn final_digest(bytes: &[u8]) -> u64 {
    let mut debugger = open(bytes);
    debugger.go_to_end();
    assert_eq!(debugger.divergence(), None);
    debugger.target().scheduler().digest()
}

#[test]
#[ignore = "slow"]
fn every_segment_replays_alone() {
    let starts = snapshots(&records(long_recording()));
    assert!(starts.len() >= 4, "{starts:?}");
    assert_eq!(checked(long_recording()).0.snapshots, starts.len() as u64);
    for n in 0..starts.len() {
        let (report, outcome) = checked(&segment(n));
        assert!(outcome.is_ok() && report.snapshots == 1, "segment {n}: {outcome:?}");
    }
}

#[test]
#[ignore = "slow"]
fn check_detects_a_snapshot_of_another_state_and_one_that_restores_to_another() {
    let missing_inputs = rewritten(long_recording(), |records| {
        let starts = snapshots(records);
        records.drain(starts[0].midpoint(starts[1])..starts[1]);
    });
    assert!(matches!(checked(&missing_inputs).1, Err(ReplayError::Diverged(Divergence::Component { .. }))));

    let changed = |from: &str, to: &str| {
        let text = std::str::from_utf8(long_recording()).unwrap();
        assert!(text.contains(from));
        checked(&with_checksums(&bodies(&text.replacen(from, to, 1)))).1.unwrap_err()
    };
    let error = changed(r#"\"next_effect_id\":"#, r#"\"next_effect_id\":9"#);
    assert!(matches!(error, ReplayError::Diverged(Divergence::Snapshot { .. })), "{error}");
    let error = changed(r#"\"next_effect_id\":"#, r#"\"other\":"#);
    assert!(matches!(error, ReplayError::Invalid(_)), "{error}");
    assert!(error.to_string().contains("its snapshot cannot be restored"), "{error}");
}

#[test]
#[ignore = "slow"]
fn gap_is_reported_and_shown_on_the_timeline() {
    let (bytes, gap) = with_gap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok(), "{outcome:?}");
    assert_eq!(report.gaps.iter().map(|(_, gap)| *gap).collect::<Vec<_>>(), [gap]);
    let mut backend = open_replay(&bytes, true);
    assert!(backend.target().scheduler().counts().cycles > 0, "it opens after the first snapshot");
    let timeline = backend.timeline();
    let markers: Vec<&str> = timeline.marks.iter().filter(|it| !it.is_note).map(|it| &*it.text).collect();
    assert_eq!(markers, [format!("gap: {gap}")]);
    let totals = read_run(&mut || Ok(&*bytes), &in_tree_registry()).unwrap();
    assert_eq!(timeline.total.attempts, totals.attempts.0, "neither counts the cycles that are not recorded");
    assert_eq!(final_digest(&bytes), final_digest(long_recording()));
}

#[test]
#[ignore = "slow"]
fn recording_with_a_gap_is_compared_rerun_and_redacted() {
    let ((bytes, gap), registry) = (with_gap(), in_tree_registry());
    let (comparison, _) = compare(&mut || Ok(&*bytes), &mut || Ok(long_recording()), &registry).unwrap();
    assert_eq!(comparison.nodes, [], "both end with the same cluster");
    assert!(comparison.n_equal > 10, "{comparison:?}");
    assert!(comparison.pods.iter().all(|moved| moved.ends[0].is_none()), "{:?}", comparison.pods);

    let config = default_configuration();
    let script = read_script(&mut || Ok(&*bytes), &registry).unwrap();
    let (rerun, FinishedRerun { limits, .. }) =
        Rerun::new(&script, &config, &registry).unwrap().record(None, Compression::None).unwrap();
    assert!(limits.notes().contains(&"left out: gaps in the recording (1)".to_owned()), "{limits:?}");
    let nodes = |bytes: &[u8]| {
        let mut debugger = open(bytes);
        debugger.go_to_end();
        debugger.target().scheduler().objects().nodes.keys().cloned().collect::<Vec<_>>()
    };
    assert_eq!(nodes(&rerun), nodes(&bytes));

    let (result, _) = redacted(&bytes);
    let (report, outcome) = checked(&result);
    assert!(outcome.is_ok() && report.gaps[0].1 == gap, "{outcome:?}");
    let text = String::from_utf8(result).unwrap();
    assert!(["pod-1", "node-1", "registry", "dedicated"].iter().all(|word| !text.contains(word)));
}

#[test]
#[ignore = "slow"]
fn fork_of_a_recording_with_a_gap_is_saved_with_the_gap() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("fork.rec");
    let (bytes, gap) = with_gap();
    let mut backend = open_replay(&bytes, false);
    backend.set_recording_control(RecordingControl::new(header(), Masking::default(), None));
    backend.command(NavigateCommand::ToEnd);
    backend.command(Edit::Apply { source: "test".to_owned(), text: node("new", "64") });
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    let saved = std::fs::read(path).unwrap();
    let (report, outcome) = checked(&saved);
    assert!(outcome.is_ok() && report.gaps.len() == 1 && report.gaps[0].1 == gap, "{outcome:?} {report:?}");
    assert_eq!(final_digest(&saved), backend.target().scheduler().digest());
    assert_eq!(open(&saved).marks().filter(|placed| placed.mark.text.starts_with("gap")).count(), 1);
}

#[test]
fn fork_schedules_a_pod_whose_binding_started_before_the_snapshot() {
    let mut original = sandbox(&(node("a", "2") + &pod("web", "1", "", "")));
    original.edit(&Edit::Fault(FaultChange::parse(&["bind", "hang"]).unwrap())).unwrap();
    original.step_cycle();
    assert_eq!(original.scheduler().assumed_pods().count(), 1);
    let bytes = record_from_now(&mut original, &header(), RecorderOptions::default(), |_| {});
    let mut fork = open(&bytes).target().to_sandbox();
    run_until_idle(&mut fork);
    assert_eq!(node_of(&fork, "web"), "a");
}

#[test]
#[ignore = "slow"]
fn joined_segments_equal_the_recording_wherever_the_last_is_truncated() {
    let joined = |parts: &[&[u8]]| {
        let mut bytes = Vec::new();
        let parts =
            parts.iter().zip(0..).map(|(part, i)| Part { name: format!("part {i}"), source: Ok(*part) });
        join(parts, &mut bytes, Compression::None, "end of test").map(|it| (bytes, it))
    };
    let [first, second, third] = [0, 1, 2].map(segment);
    let expected = rewritten(long_recording(), |records| {
        let starts = snapshots(records);
        records.drain(starts[3]..records.len() - 1);
        records.drain(..starts[0]);
    });
    assert!(joined(&[&first, &second, &third]).unwrap().0 == expected);
    for length in (0..second.len()).step_by(second.len() / 8) {
        let (bytes, report) = joined(&[&first, &second[..length]]).unwrap();
        let (check, outcome) = checked(&bytes);
        assert!(
            outcome.is_ok() && check.inputs == report.inputs && check.gaps.is_empty(),
            "{length}: {outcome:?}"
        );
        let (check, outcome) = checked(&joined(&[&first, &second[..length], &third]).unwrap().0);
        assert!(outcome.is_ok() && matches!(check.gaps[..], [(_, Gap::Unknown)]), "{length}: {outcome:?}");
    }
    assert!(
        matches!(joined(&[&first, long_recording()]), Err(JoinError::NoSnapshot(name)) if name == "part 1")
    );
    assert!(matches!(joined(&[b""]), Err(JoinError::Empty)));
}

#[test]
#[ignore = "slow"]
fn seek_starts_from_the_nearest_snapshot() {
    let mut linear = open(long_recording());
    let end = linear.position().end;
    for position in (1..=end).step_by(end / 12) {
        while linear.position().index < position {
            linear.step_unchecked(schedscope_debugger::StepSize::Operation);
        }
        let mut debugger = open(long_recording());
        debugger.seek(&SeekTo::Position(position));
        assert_eq!(
            debugger.target().scheduler().digest(),
            linear.target().scheduler().digest(),
            "{position}"
        );
    }
    // An input of the second segment that cannot be decoded is noticed only if that segment is replayed.
    let mut lines = bodies(std::str::from_utf8(long_recording()).unwrap());
    let contains = |line: &[u8], text: &str| String::from_utf8_lossy(line).contains(text);
    let first = lines.iter().position(|line| contains(line, "\"snapshot\":")).unwrap();
    let damaged = (first..)
        .find(|at| lines[*at].starts_with(b"{\"t\"") && contains(&lines[*at], "\"updated\""))
        .unwrap();
    lines[damaged].extend(b",\"id\":[]");
    let bytes = with_checksums(&lines);
    assert_eq!(final_digest(&bytes), final_digest(long_recording()));
    let mut debugger = open(&bytes);
    while debugger.step_unchecked(schedscope_debugger::StepSize::Operation) {}
    let error = debugger.divergence().unwrap().to_string();
    assert!(error.starts_with(&format!("line {} is damaged", damaged + 1)), "{error}");
}

#[test]
#[ignore = "slow"]
fn rewinding_and_searching_work_before_the_scan_has_reached_the_position() {
    let mut debugger = open(long_recording());
    debugger.go_to_end();
    let search = SeekTo::Previous(SearchQuery::Text("no such text".to_owned()));
    assert!(matches!(debugger.seek(&search), SeekResult::Pending(_)));
    let middle = debugger.target().scheduler().counts().cycles / 2;
    assert!(debugger.back_to_cycle(middle));
    assert_eq!(debugger.target().scheduler().counts().cycles, middle - 1);
}

/// The expected nodes are those of the Bind effects in a replay from the start.
#[test]
#[ignore = "slow"]
fn decision_of_every_bound_pod_is_found_with_its_node() {
    let bytes = long_recording();
    let header = RecordingReader::new(bytes).unwrap().header().clone();
    let mut replayer = Replayer::new(&header, &in_tree_registry(), false).unwrap();
    let (mut binds, mut pods) = (Vec::new(), std::collections::BTreeMap::new());
    for record in records(bytes) {
        let Record::Input { at, input, .. } = record else { continue };
        if let Input::Updated { new: Object::Pod(pod), .. } = &*input {
            pods.insert(pod.key(), Arc::clone(pod));
        }
        replayer.input(at, *input);
        binds.extend(replayer.effects().iter().filter_map(|effect| match &effect.kind {
            EffectKind::Bind { pod, node, .. } => Some((pod.clone(), node.clone())),
            _ => None,
        }));
    }
    assert!(binds.len() > 30, "{}", binds.len());
    let mut debugger = open(bytes);
    debugger.go_to_end();
    for (key, node) in binds.into_iter().step_by(3) {
        let decision = find_decision(&debugger, &pods[&key]).unwrap_or_else(|| panic!("{key}"));
        assert_eq!(decision.trace.selection.map(|it| it.host), Some(node), "{key}");
        assert_eq!(decision.before.scheduler().counts().cycles + 1, decision.trace.number, "{key}");
    }
}
