//! Tests that a replay reproduces the recorded session and reports any divergence.

use proptest::prelude::*;

use schedscope_debugger::search::SeekTo;
use schedscope_recording::recorder::RecorderOptions;
use schedscope_recording::{Compression, Divergence, MarkKind, Record, ReplayError};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_session::{BackTo, Backend, NavigateCommand, RunCommand, SandboxBackend, SessionCommand};

use super::session::{Session, recorded};
use super::{checked, records, rewritten};

fn session(seed: u64, n_inputs: u64, compression: Compression) -> Vec<u8> {
    let mut session = Session::new(seed, compression);
    session.run(n_inputs);
    session.finish()
}

/// Asserts that the recording replays without divergence and returns its number of inputs.
fn assert_replays(bytes: &[u8]) -> u64 {
    let (report, outcome) = checked(bytes);
    assert!(outcome.is_ok(), "{} after {report:?}", outcome.unwrap_err());
    assert_eq!(report.end.as_deref(), Some("end of test"));
    assert!(report.compares_digests && report.digests > 0);
    report.inputs
}

#[test]
#[ignore = "slow"]
fn random_sessions_replay_identically() {
    for (seed, compression) in [(1, Compression::None), (2, Compression::Zstd)] {
        assert!(assert_replays(&session(seed, 2_500, compression)) >= 2_500);
    }
}

#[test]
#[ignore = "slow"]
fn session_with_faults_replays_identically_and_lists_each_as_a_change() {
    let faults = ["bind fail count=3", "api slow 2s count=20", "evict hang", "watch delay 3s", "clear"];
    let mut session = Session::new(3, Compression::None);
    for (n, fault) in (1..).zip(faults) {
        let words: Vec<&str> = fault.split(' ').collect();
        session.sandbox.edit(&Edit::Fault(FaultChange::parse(&words).unwrap())).unwrap();
        session.run(n * 200);
    }
    let bytes = session.finish();
    assert_replays(&bytes);
    assert!(String::from_utf8_lossy(&bytes).contains("Internal error occurred: injected"));
    let changes = records(&bytes).into_iter().filter_map(|record| match record {
        Record::Mark(mark) if mark.kind == MarkKind::Change && mark.text.contains(" the fault") => {
            Some(mark.text.to_string())
        }
        _ => None,
    });
    let expected = faults.map(|fault| match fault {
        "clear" => "cleared the faults".to_owned(),
        _ => format!("injected the fault {fault}"),
    });
    assert_eq!(changes.collect::<Vec<_>>(), expected);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]
    #[test]
    #[ignore = "slow"]
    fn short_random_sessions_replay_identically(seed: u64) {
        assert_replays(&session(seed, 300, Compression::None));
    }
}

#[test]
#[ignore = "soak test: takes minutes"]
fn soak_long_random_sessions_replay_identically() {
    for seed in 100..104 {
        assert!(assert_replays(&session(seed, 100_000, Compression::Zstd)) >= 100_000);
    }
}

#[test]
fn equal_sessions_give_equal_bytes() {
    // The compressed bytes depend on flush timing, so compare the decompressed contents.
    let text = |compression| {
        let bytes = session(5, 400, compression);
        if compression == Compression::None { bytes } else { zstd::stream::decode_all(&*bytes).unwrap() }
    };
    for compression in [Compression::None, Compression::Zstd] {
        assert!(text(compression) == text(compression), "{compression:?}");
    }
}

/// Returns the index of the first record that matches `predicate`, and the number of inputs up to and
/// including it.
fn find(records: &[Record], predicate: impl Fn(&Record) -> bool) -> (usize, u64) {
    let at = records.iter().position(predicate).unwrap();
    let inputs = records[..=at].iter().filter(|record| matches!(record, Record::Input { .. })).count();
    (at, inputs as u64)
}

#[test]
fn diverging_decision_is_reported_at_its_input() {
    let bytes = session(7, 300, Compression::None);
    let (at, number) =
        find(&records(&bytes), |record| matches!(record, Record::Input { decided: Some(_), .. }));
    let other = rewritten(&bytes, |records| {
        if let Record::Input { decided, .. } = &mut records[at] {
            *decided = decided.map(|check| check ^ 1);
        }
    });
    let (report, outcome) = checked(&other);
    assert_eq!(report.inputs, number);
    let Err(ReplayError::Diverged(Divergence::Decision { input, recorded, found_checksum, .. })) = outcome
    else {
        panic!("{outcome:?}");
    };
    assert_eq!(input, number);
    assert_ne!(recorded, found_checksum);
}

#[test]
fn diverging_state_is_reported_with_its_component() {
    let bytes = session(7, 300, Compression::None);
    let list = records(&bytes);
    let digests: Vec<(usize, u64)> = (0..list.len())
        .filter_map(|at| match &list[at] {
            Record::Digest { inputs, .. } => Some((at, *inputs)),
            _ => None,
        })
        .collect();
    let [(_, before), (at, number), ..] = digests[..] else { panic!("there are too few digests") };
    let other = rewritten(&bytes, |records| {
        if let Record::Digest { parts, .. } = &mut records[at] {
            *parts.get_mut("nominator").unwrap() ^= 1;
        }
    });
    let (_, outcome) = checked(&other);
    let Err(ReplayError::Diverged(Divergence::Component { input, component, since, .. })) = &outcome else {
        panic!("{outcome:?}");
    };
    assert_eq!((*input, component.as_str(), *since), (number, "nominator", before));
    let text = outcome.unwrap_err().to_string();
    assert!(
        text.contains("nominator differs") && text.contains(&format!("last matched after input {before}")),
        "{text}"
    );
}

#[test]
fn missing_input_is_detected() {
    let bytes = session(7, 300, Compression::None);
    let (at, _) = find(
        &records(&bytes),
        |record| matches!(record, Record::Input { input, decided: Some(_), .. } if matches!(**input, schedscope_scheduler::input::Input::Command(_))),
    );
    let other = rewritten(&bytes, |records| _ = records.remove(at));
    let (_, outcome) = checked(&other);
    assert!(matches!(outcome, Err(ReplayError::Diverged(_))), "{outcome:?}");
}

#[test]
fn session_with_rewinds_and_branches_is_one_recording() {
    let manifest = node("n1", "4") + &node("n2", "4") + &pod("a", "1", "", "") + &pod("b", "1", "", "");
    let options = RecorderOptions { digest_interval_min: 1, ..RecorderOptions::default() };
    let (sandbox, recorder, memory) = recorded(&manifest, options);
    let mut backend = SandboxBackend::new(sandbox);
    for command in [
        SessionCommand::Run(RunCommand::StepCycle),
        SessionCommand::Run(RunCommand::StepCycle),
        // Rewinding and repeating the same steps records nothing.
        SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::Position(0))),
        SessionCommand::Run(RunCommand::StepCycle),
        SessionCommand::Navigate(NavigateCommand::Back(BackTo::Phase)),
        // Start a new branch from inside a cycle.
        SessionCommand::Edit(Edit::Cordon("n1".into())),
        SessionCommand::Run(RunCommand::StepCycle),
        SessionCommand::Run(RunCommand::StepCycle),
        SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::Position(0))),
        SessionCommand::Edit(Edit::Cordon("n2".into())),
        SessionCommand::Run(RunCommand::StepCycle),
        SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::Position(0))),
        SessionCommand::Edit(Edit::Label { node: "n2".into(), label: "a=b".to_owned() }),
        SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::Position(0))),
        SessionCommand::Edit(Edit::Label { node: "n2".into(), label: "a=c".to_owned() }),
        SessionCommand::Run(RunCommand::StepCycle),
        SessionCommand::Navigate(NavigateCommand::Back(BackTo::Phase)),
    ] {
        backend.command(command);
    }
    backend.finish_recording("end of test");
    recorder.finish().unwrap();
    let bytes = memory.bytes();
    assert_replays(&bytes);
    let (report, _) = checked(&bytes);
    assert!(report.rewinds >= 4, "{report:?}");
    let ahead = rewritten(&bytes, |records| {
        let (at, _) = find(records, |record| matches!(record, Record::Rewind { .. }));
        records[at] = Record::Rewind { input: 999 };
    });
    assert!(matches!(checked(&ahead).1, Err(ReplayError::RewindAhead { to: 999, .. })));
}
