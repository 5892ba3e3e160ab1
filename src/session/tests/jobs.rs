//! Tests that canceling a long-running command leaves the session unchanged.

use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_debugger::breakpoints::{Condition, DebugCommand};
use schedscope_debugger::inspect::{Found, Inspect};
use schedscope_debugger::search::{SeekTo, Wanted};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobControl;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::stepper::Stepper;
use schedscope_session::{Advance, BackTo, SessionCommand};

/// Returns a session with two branches in which all pods have been tried. It has two nodes, six pods that fit
/// and one that does not.
fn stepper() -> Stepper {
    let nodes = node("a", "8") + &node("b", "8");
    let pods: String = (0..6).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    let mut stepper = Stepper::new(sandbox(&(nodes + &pods + &pod("zz-huge", "100", "", ""))));
    for _ in 0..8 {
        stepper.command(SessionCommand::StepCycle);
    }
    stepper.command(SessionCommand::Back(BackTo::Start));
    stepper.command(SessionCommand::Edit(Edit::Cordon("a".into())));
    for _ in 0..8 {
        stepper.command(SessionCommand::StepCycle);
    }
    stepper
}

fn digest(stepper: &Stepper) -> u64 {
    stepper.simulator().scheduler().digest()
}

fn notice(stepper: &Stepper) -> String {
    stepper.notice().map(|notice| notice.text.clone()).unwrap_or_default()
}

/// Executes a command that is canceled before it starts.
fn canceled(stepper: &mut Stepper, command: SessionCommand) {
    let work = JobControl::default();
    work.cancel(1);
    stepper.set_work(&work);
    stepper.command(command);
    stepper.set_work(&JobControl::default());
}

#[test]
fn canceled_seek_keeps_the_current_position() {
    let condition = Condition::parse("pod == web-0").expect("a condition");
    let ways = [
        SessionCommand::Back(BackTo::Phase),
        SessionCommand::Back(BackTo::Cycle),
        SessionCommand::Back(BackTo::Start),
        SessionCommand::Back(BackTo::Change(Kind::Pod, NamespacedName::new("default", "web-1"))),
        SessionCommand::ToElapsed(Duration::ZERO),
        SessionCommand::ToBranch(0),
        SessionCommand::Seek(SeekTo::Percent(10)),
        SessionCommand::Seek(SeekTo::Position(1)),
        SessionCommand::Seek(SeekTo::Previous(Wanted::Text("web-1".to_owned()))),
        SessionCommand::Debug(DebugCommand::RunBackTo(condition)),
    ];
    for way in ways {
        let mut stepper = stepper();
        // Also test from inside a cycle that was run in a single step.
        for is_inside in [false, true] {
            if is_inside {
                stepper.command(SessionCommand::Back(BackTo::Cycle));
                stepper.command(SessionCommand::StepPhase);
                stepper.command(SessionCommand::StepPhase);
                assert!(stepper.moment().phases_inside > 0);
                if matches!(way, SessionCommand::Back(BackTo::Phase | BackTo::Cycle)) {
                    // This is a single step on a copy and finishes before it can be canceled.
                    continue;
                }
            }
            let before = (digest(&stepper), stepper.moment());
            canceled(&mut stepper, way.clone());
            assert_eq!((digest(&stepper), stepper.moment()), before, "{way:?} inside: {is_inside}");
            assert_eq!(notice(&stepper), "canceled: the state is unchanged", "{way:?}");
        }
        // The command succeeds when repeated.
        let before = stepper.moment();
        stepper.command(way.clone());
        assert_ne!(stepper.moment(), before, "{way:?}");
    }
}

#[test]
fn repeating_a_canceled_seek_reaches_the_same_state() {
    let mut stepper = stepper();
    let end = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Start));
    let start = digest(&stepper);
    canceled(&mut stepper, SessionCommand::ToEnd);
    assert_eq!(digest(&stepper), start);
    stepper.command(SessionCommand::ToEnd);
    assert_eq!(digest(&stepper), end);
}

#[test]
fn canceled_comparison_has_no_result() {
    let mut stepper = stepper();
    canceled(&mut stepper, SessionCommand::Compare(0, 1));
    assert!(stepper.comparison().is_none());
    assert_eq!(notice(&stepper), "canceled: the state is unchanged");
    stepper.command(SessionCommand::Compare(0, 1));
    assert!(stepper.comparison().is_some());
}

#[test]
fn canceled_full_evaluation_is_reported_and_can_be_repeated() {
    let mut stepper = stepper();
    let question = SessionCommand::Inspect(Inspect::Pod(NamespacedName::new("default", "zz-huge")));
    stepper.command(question.clone());
    let work = JobControl::default();
    work.cancel(1);
    stepper.set_work(&work);
    let inspected = stepper.inspected().expect("an answer");
    assert!(
        matches!(&inspected.found, Found::Nothing(why) if why.contains("Canceled before every node")),
        "{inspected:?}"
    );
    stepper.command(question);
    let inspected = stepper.inspected().expect("an answer");
    assert!(matches!(&inspected.found, Found::Reading(reading) if reading.nodes.len() == 2), "{inspected:?}");
}

#[test]
fn full_evaluation_is_cached_per_position() {
    let mut stepper = stepper();
    stepper.command(SessionCommand::Inspect(Inspect::Pod(NamespacedName::new("default", "zz-huge"))));
    let first = stepper.inspected().expect("an answer");
    stepper.command(SessionCommand::Faster);
    assert!(std::sync::Arc::ptr_eq(&first, &stepper.inspected().expect("an answer")));
    stepper.command(SessionCommand::Edit(Edit::Uncordon("a".into())));
    assert!(!std::sync::Arc::ptr_eq(&first, &stepper.inspected().expect("an answer")));
}

#[test]
fn canceled_time_advance_reports_its_progress() {
    let mut stepper = stepper();
    let before = stepper.simulator().now();
    canceled(&mut stepper, SessionCommand::Advance(Advance::By(Duration::from_secs(3600))));
    let by = stepper.simulator().now() - before;
    assert!(by < Duration::from_secs(3600), "{by:?}");
    assert!(notice(&stepper).starts_with("interrupted: time advanced by"), "{}", notice(&stepper));
}
