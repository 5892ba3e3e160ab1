//! Tests for the timeline pane, on the history of a real sandbox.

use std::sync::{Arc, Mutex};

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::recorded::Ending;
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{annotations, node, pod, sandbox_with_test_plugins};
use schedscope_scheduler::framework::meter::{Measurement, Meter, Stamp};
use schedscope_scheduler::pod_stages::PodStage;
use schedscope_scheduler::queue::QueueName;
use schedscope_scheduler::view::View;
use schedscope_session::{
    Advance, BackTo, Backend, NavigateCommand, RecordCommand, ReplayView, RunCommand, SandboxBackend,
    SessionCommand,
};
use schedscope_tui::action::Action::{NextMode, Open, ScrollLeft, ScrollRight, SelectNext, SelectPrevious};
use schedscope_tui::panes::timeline::TimelinePane;
use schedscope_tui::panes::{Outcome, Request, Subject};
use schedscope_tui::theme::Theme;

use super::harness::{Screen, check};

const OWNER: &str =
    ", ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]";

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

/// Returns a node with room for one of three replicas, and a pod that waits at Permit.
fn cluster() -> Sandbox {
    let replicas = ["web-0", "web-1", "web-2"].map(|name| pod(name, "2", OWNER, "")).concat();
    let held = pod("held", "1", &annotations(&[("permit-a", "wait=10m")]), "");
    sandbox_with_test_plugins(&(node("a", "3") + &held + &replicas)).0
}

/// Runs four minutes, in which `held` is allowed after 20 s and a node is added for `web-1` after 2 min.
fn session(sandbox: Sandbox) -> SandboxBackend {
    let mut session = SandboxBackend::new(sandbox);
    let advance = |secs| SessionCommand::Run(RunCommand::Advance(Advance::By(Duration::from_secs(secs))));
    (0..4).for_each(|_| session.command(RunCommand::StepCycle));
    session.command(advance(20));
    session.command(SessionCommand::Edit(Edit::Allow(key("held"))));
    session.command(SessionCommand::Edit(Edit::Cordon("no-such-node".into())));
    session.command(advance(100));
    session.command(RecordCommand::Mark("scale-up".to_owned()));
    session
        .command(RecordCommand::Note("the new node has room for one replica; \u{202e}txet".to_owned(), None));
    session.command(SessionCommand::Edit(Edit::AddNodes { like: "a".into(), count: 1 }));
    (0..2).for_each(|_| session.command(RunCommand::StepCycle));
    session.command(advance(120));
    session
}

fn screen(session: &mut SandboxBackend, width: u16, height: u16) -> Screen {
    let mut screen = Screen::new(TimelinePane::new(), View::default(), width, height);
    screen.view = session.view(0);
    screen
}

fn follow(session: &mut SandboxBackend, outcome: Outcome) -> Duration {
    let Outcome::Request(Request::Session(command)) = outcome else { panic!("{outcome:?}") };
    session.command(command);
    session.target().elapsed()
}

/// Collects the samples of `scheduler_pod_scheduling_sli_duration_seconds`.
#[derive(Debug, Default)]
struct SliMeter(Mutex<Vec<Duration>>);

impl Meter for SliMeter {
    fn stamp(&self) -> Stamp {
        Stamp::default()
    }

    fn is_sample(&self) -> bool {
        false
    }

    fn take(&self, measurement: Measurement<'_>) {
        if let Measurement::Bound { since_first_attempt, .. } = measurement {
            self.0.lock().unwrap().extend(since_first_attempt);
        }
    }
}

#[test]
fn timeline_pane_matches_snapshots() {
    let mut session = session(cluster());
    check!("timeline_80x24", screen(&mut session, 80, 21).selecting(Subject::Pod(key("web-1"))));
    check!("timeline_ascii", screen(&mut session, 40, 12).ascii());
    let mut wide = screen(&mut session, 200, 12);
    wide.act(&[NextMode, NextMode, NextMode]);
    check!("timeline_200x60_in_order", wide);
    session.command(NavigateCommand::Seek(SeekTo::At(PositionSpec::Marker("scale-up".to_owned()))));
    let mut replay = screen(&mut session, 120, 6);
    let ending = Ending::Truncated("it was cut off at byte 5".to_owned());
    replay.view.replay =
        Some(Arc::new(ReplayView { is_seeking: false, ending, percent_scanned: 73, divergence: None }));
    check!("timeline_120x36", replay);
}

#[test]
fn charts_have_the_numbers_of_the_counters_and_the_metrics() {
    let (mut sandbox, meter) = (cluster(), Arc::new(SliMeter::default()));
    sandbox.scheduler_mut().measure(&(Arc::clone(&meter) as Arc<dyn Meter>));
    let mut session = session(sandbox);
    let mut waits = meter.0.lock().unwrap().clone();
    waits.sort();
    assert_eq!(waits.iter().map(Duration::as_secs).collect::<Vec<_>>(), [0, 20, 120]);
    let (timeline, counts) = (session.timeline(), session.view(0).scheduler.counts);
    for all in [&timeline.by_time, &timeline.by_order].map(|series| series.merged(0..u64::MAX)) {
        assert_eq!((all.attempts, all.bound, all.failed), (counts.cycles, counts.bound, counts.failed));
        let percentiles = [50, 99].map(|percent| all.waits.percentile(percent).unwrap().as_secs());
        assert_eq!(percentiles, [waits[1].as_secs(), waits[2].as_secs()]);
    }
    let text = screen(&mut session, 100, 24).text();
    for part in ["peak of 4 queued at 0s", "unschedulable 1", "3 in total", "2m overall", "20s overall"] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
    for position in 0..=timeline.end.position {
        session.command(NavigateCommand::Seek(SeekTo::Position(position)));
        let gauges = session.target().scheduler().gauges();
        let depths = timeline.by_order.merged(position as u64..position as u64 + 1).last;
        assert_eq!(depths.map(|n| n as usize), [gauges.active, gauges.backoff, gauges.unschedulable]);
    }
}

#[test]
fn without_color_the_queues_have_only_the_signs_of_the_legend() {
    let mut session = SandboxBackend::new(cluster());
    (0..4).for_each(|_| session.command(RunCommand::StepCycle));
    // The queues have three rows, so each of the four pods is less than a row.
    let mut screen = screen(&mut session, 100, 6);
    screen.theme = Theme::mono();
    let text = screen.text();
    assert!(!text.contains(['▁', '▂', '▃', '▄', '▅', '▆', '▇']), "{text}");
    for part in ["░░", "██", "░ active", "▒ backoff", "█ unschedulable"] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
}

#[test]
fn timeline_is_the_same_after_a_rewind_and_a_visit_to_another_branch() {
    let mut session = session(cluster());
    let before = session.timeline();
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    assert_eq!(session.timeline(), before);
    session.command(SessionCommand::Edit(Edit::Cordon("a".into())));
    assert_eq!(session.timeline().total.bound, 0);
    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(session.timeline(), before);
}

#[test]
fn lanes_follow_the_pods_of_the_selected_workload() {
    use PodStage::{Binding, Bound, Permit, Queued, Scheduling};
    let mut session = session(cluster());
    let timeline = session.timeline();
    let stages =
        |name: &str| timeline.lanes[&key(name)].steps.iter().map(|(_, stage)| *stage).collect::<Vec<_>>();
    let (active, unschedulable) = (Queued(QueueName::Active), Queued(QueueName::Unschedulable));
    assert!(matches!(stages("held")[..], [Queued(QueueName::Active), Scheduling, Permit, Binding, Bound(_)]));
    assert_eq!(stages("web-2"), [active, Scheduling, unschedulable, active, Scheduling, unschedulable]);

    let mut screen = screen(&mut session, 100, 30).selecting(Subject::Pod(key("web-1")));
    let text = screen.text();
    let lane = |name: &str| text.lines().find(|line| line.starts_with(&format!("│ {name} ")));
    assert!(lane("web-1").unwrap().contains("bound after 2m"), "{text}");
    assert!(lane("web-2").unwrap().contains("unschedulable") && lane("held").is_none(), "{text}");
    let opened = screen.act(&[NextMode, SelectNext, Open]);
    assert_eq!(opened, Outcome::Request(Request::OpenDetails(Subject::Pod(key("web-2")))));
}

#[test]
fn edits_that_succeeded_are_marked() {
    let timeline = session(cluster()).timeline();
    let edits: Vec<_> = timeline.edits.iter().map(|edit| (edit.at.elapsed.as_secs(), &*edit.text)).collect();
    assert_eq!(edits, [(20, "allow default/held"), (120, "add 1 like a")]);
}

#[test]
fn keys_and_clicks_seek() {
    let mut session = session(cluster());
    let clicked = screen(&mut session, 100, 12).click(20, 2);
    assert!((20..=40).contains(&follow(&mut session, clicked).as_secs()), "the last operation before 40s");
    let mut press = |action| {
        let outcome = screen(&mut session, 100, 12).act(&[action]);
        follow(&mut session, outcome).as_secs()
    };
    assert_eq!([SelectNext, SelectPrevious].map(&mut press), [120, 20]);
    // The first key leads to the end of the current column.
    let [_, later, earlier] = [ScrollRight, ScrollRight, ScrollLeft].map(&mut press);
    assert!(later > 20 && earlier == 20, "{later} {earlier}");
}

#[test]
fn timeline_stays_inside_its_area_at_every_size() {
    let mut session = session(cluster());
    session.command(NavigateCommand::Back(BackTo::Cycle));
    for (width, height) in
        (0..12).chain([40, 64, 65, 66]).flat_map(|width| (0..22).map(move |height| (width, height)))
    {
        let mut screen = screen(&mut session, width, height).selecting(Subject::Pod(key("web-1")));
        assert!(screen.stays_inside(), "{width}x{height}");
        screen.act(&[NextMode]);
        assert!(screen.stays_inside(), "lanes at {width}x{height}");
    }
}
