//! Tests that the console and the exports of an observed recording tell predictions from the cluster's decisions.

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Kind, NamespacedName};
use schedscope_cluster::informers::Report;
use schedscope_debugger::Debugger;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_recording::Masking;
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::live::history::HistoryCommand;
use schedscope_session::{
    AnalysisCommand, AnalysisResult, Backend as _, HistorySubject, NavigateCommand, RecordCommand, RecordTo,
    RecordingControl, SandboxBackend,
};
use schedscope_tui::export::Range;
use schedscope_tui::export::markdown::{MarkdownOptions, markdown};
use schedscope_tui::export::playback::Outline;
use schedscope_tui::keymap::Key;
use schedscope_tui::keymap::key::Code;
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::{Effect, Shell};
use schedscope_tui::theme::ColorDepth;

use super::live_cluster::{Cluster, settings};
use super::player::open_replay;

const OWNER: &str =
    ", ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]";

/// Observes a cluster whose scheduler binds `db-0` to the large node, as its default scoring does, and `odd` to the
/// small one, as it does not. `db-0` is then deleted.
fn observed_cluster() -> Cluster {
    let mut settings = settings(1 << 24);
    settings.format.header = settings.format.header.as_observed();
    let mut cluster = Cluster::with_settings(&(node("large", "16") + &node("small", "2")), settings);
    for (name, metadata, node) in [("db-0", OWNER, "large"), ("odd", "", "small")] {
        cluster.create(&pod(name, "1", &format!(", uid: {name}{metadata}"), ""));
        cluster.step();
        cluster.bind(name, node);
    }
    cluster.report(Kind::Pod, Report::Deleted(NamespacedName::new("default", "db-0")));
    cluster
}

fn recording(mut cluster: Cluster) -> Vec<u8> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("observed.rec");
    cluster.send_to_history(HistoryCommand::Save(RecordTo::File(path.clone())));
    std::fs::read(path).unwrap()
}

struct Console {
    backend: SandboxBackend,
    shell: Shell,
}

impl Console {
    fn new(cluster: Cluster) -> Self {
        let recorded = RecordedSession::read(&recording(cluster)[..]).unwrap();
        let debugger = Debugger::of_recording(&recorded, &in_tree_registry(), HistoryLimits::default());
        Self::with_backend(SandboxBackend::with_debugger(debugger.unwrap()))
    }

    fn with_backend(mut backend: SandboxBackend) -> Self {
        let shell = Shell::new(Arc::new(backend.view(0)), Appearance::new(ColorDepth::TrueColor));
        Self { backend, shell }
    }

    /// Types the text, in which a newline is the enter key, and returns the screen with single spaces.
    fn input(&mut self, text: &str) -> String {
        for c in text.chars() {
            let key = if c == '\n' { Key::parse("enter").unwrap() } else { Key::plain(Code::Char(c)) };
            for effect in self.shell.on_key(key) {
                if let Effect::Session(command) = effect {
                    self.backend.command(command);
                    self.shell.on_view(Arc::new(self.backend.view(0)));
                }
            }
        }
        let mut buf = Buffer::empty(Rect::new(0, 0, 240, 60));
        self.shell.draw(&mut buf);
        let line = |row: &[ratatui::buffer::Cell]| row.iter().map(|cell| cell.symbol()).collect::<String>();
        let words = |line: String| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
        buf.content().chunks(240).map(line).map(words).collect()
    }
}

#[track_caller]
fn assert_has(screen: &str, texts: &[&str]) {
    for text in texts {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
}

#[test]
fn recorded_cycles_are_called_predictions() {
    let mut console = Console::new(observed_cluster());
    let screen = console.input(":goto end\n2");
    assert_has(&screen, &["OBSERVED", "predicted cycle 2", "default/odd"]);
    assert!(!screen.contains("bound to large") && !screen.contains("newly bound"), "{screen}");
}

#[test]
fn a_predicted_victim_is_not_reported_as_preempted() {
    let mut cluster = observed_cluster();
    cluster.create(&pod("low", "15", ", uid: low", ", nodeName: large"));
    cluster.create(&pod("high", "15", ", uid: high", ", priority: 100"));
    cluster.step();
    let screen = Console::new(cluster).input(":goto end\n2");
    assert_has(&screen, &["predicted cycle 3", "would be nominated to large"]);
    assert!(!screen.contains("preempted 1"), "{screen}");
}

#[test]
fn the_timeline_keeps_what_the_cluster_did_apart_from_predictions() {
    let mut cluster = observed_cluster();
    cluster.create(&pod("low", "15", ", uid: low", ", nodeName: large"));
    cluster.create(&pod("high", "15", ", uid: high", ", priority: 100"));
    cluster.step();
    // The cluster binds a pod that has no prediction, and evicts another pod than the predicted victim.
    cluster.create(&pod("untried", "1", ", uid: untried", ""));
    cluster.bind("untried", "small");
    let pods = &cluster.engine.informers().objects().pods;
    let mut evicted = Pod::clone(pods.get(&NamespacedName::new("default", "odd")).unwrap());
    evicted.metadata.resource_version = "evicted".into();
    evicted.status.conditions.push(PodCondition {
        type_: "DisruptionTarget".into(),
        status: "True".into(),
        reason: "EvictionByEvictionAPI".into(),
        ..PodCondition::default()
    });
    cluster.report(Kind::Pod, Report::Applied(evicted.into()));

    let screen = Console::with_backend(open_replay(&recording(cluster), true)).input(":goto end\n8z");
    for (label, remark) in
        [("│ bound ", "3 observed"), ("│ evicted ", "1 observed"), ("│ would fail ", " predicted")]
    {
        let has_track = screen.lines().any(|line| line.starts_with(label) && line.contains(remark));
        assert!(has_track, "no {label:?} with {remark:?} in\n{screen}");
    }
}

#[test]
fn explain_shows_the_real_decision_until_the_next_move() {
    let mut console = Console::new(observed_cluster());
    assert_has(&console.input(":goto end\n:explain odd\n"), &["Pod default/odd was bound to small"]);
    assert_has(&console.input("3"), &["matrix · real decision, not reproduced"]);
    let screen = console.input(":goto 1\n");
    assert!(screen.contains("predicted cycle 1") && !screen.contains("real decision"), "{screen}");
}

#[test]
fn a_deleted_pod_and_its_workload_are_explained() {
    let mut console = Console::new(observed_cluster());
    let screen = console.input(":goto end\n:explain db-0\n");
    assert_has(&screen, &["Pod default/db-0 was bound to large", "It was deleted at"]);
    assert_has(&console.input("3"), &["matrix · real decision, reproduced"]);
    assert_has(
        &console.input(":explain sts/db\n"),
        &["default/db-0: Bound to large", "default/db-0: Finished or deleted"],
    );
    assert_has(
        &console.input(":explain nothing\n"),
        &["No decision of the cluster's scheduler was observed"],
    );
}

#[test]
fn a_real_tie_is_attributed_to_the_scheduler_of_the_cluster() {
    let mut settings = settings(1 << 24);
    settings.format.header = settings.format.header.as_observed();
    let mut cluster = Cluster::with_settings(&(node("a", "2") + &node("b", "2")), settings);
    cluster.create(&pod("web", "1", ", uid: web", ""));
    cluster.step();
    cluster.bind("web", "b");
    let screen = Console::new(cluster).input(":goto end\n:explain web\n3");
    assert!(screen.contains("the cluster's scheduler chose") && !screen.contains("seeded"), "{screen}");
}

#[test]
fn fixes_start_from_the_observed_objects_without_predicted_placements() {
    let mut cluster = observed_cluster();
    cluster.create(&pod("early", "15", ", uid: early", ""));
    cluster.step();
    cluster.create(&pod("static", "15", ", uid: static", ", nodeName: large"));
    let mut console = Console::new(cluster);
    console.input(":goto end\n:fix early\n");
    let result = console.backend.analysis().map(|(_, result)| &**result);
    assert!(matches!(result, Some(AnalysisResult::Fix(report)) if report.cause().is_some()), "{result:?}");
}

#[test]
fn a_time_of_day_selects_the_position() {
    let mut cluster = observed_cluster();
    let time = cluster.now.to_rfc3339()[11..].to_owned();
    cluster.create(&pod("later", "1", ", uid: later", ""));
    let mut console = Console::new(cluster);
    assert_has(&console.input(&format!(":goto {time}\n")), &[&format!("at {time}")]);
    let pods = &console.shell.view().scheduler.pods;
    assert_eq!(pods.values().map(|pod| pod.key().to_string()).collect::<Vec<_>>(), ["default/odd"]);
}

#[test]
fn the_inspector_marks_a_predicted_cycle_and_its_unsent_binding() {
    let mut console = Console::new(observed_cluster());
    assert_has(&console.input(":goto 1\ni"), &["inspector · predicted cycle 1, default/db-0"]);
    console.input("b");
    let screen = (0..200).map(|_| console.input("S")).find(|screen| screen.contains("Binding of db-0"));
    assert_has(&screen.unwrap_or_else(|| console.input("")), &["not sent: create Binding of db-0 to large"]);
}

#[test]
fn a_live_session_explains_a_binding_without_leaving_the_cluster() {
    let subject = HistorySubject::Pod(NamespacedName::new("default", "odd"), None);
    let view = observed_cluster().send(AnalysisCommand::Explain(subject));
    assert!(view.is_observed && view.shown.is_none());
    assert!(view.live_tail.as_ref().is_some_and(|(_, position)| position.is_recorded));
    let report = view.explained.as_ref().unwrap().result.as_ref().unwrap().as_ref().unwrap();
    assert_eq!(report.explanation.decision.as_ref().unwrap().node.as_deref(), Some("small"));
}

#[test]
fn the_recording_of_a_fork_is_not_observed() {
    let recorded = RecordedSession::read(&recording(observed_cluster())[..]).unwrap();
    let debugger = Debugger::of_recording(&recorded, &in_tree_registry(), HistoryLimits::default());
    let mut backend = SandboxBackend::with_debugger(debugger.unwrap());
    backend.set_recording_control(RecordingControl::new(recorded.header.clone(), Masking::default(), None));
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("fork.rec");
    backend.command(NavigateCommand::Fork);
    backend.command(RecordCommand::Save(RecordTo::File(path.clone())));
    let fork = RecordedSession::read(&std::fs::read(path).unwrap()[..]).unwrap();
    assert!(recorded.header.observed && !fork.header.observed);
}

#[test]
fn markdown_calls_every_cycle_a_prediction() {
    let (bytes, mut out) = (recording(observed_cluster()), Vec::new());
    let (outline, options) =
        (Outline::read(&bytes[..]).unwrap(), MarkdownOptions { range: Range::default(), nodes_max: 5 });
    markdown(&outline, &bytes[..], &in_tree_registry(), &options, &mut out).unwrap();
    let text = String::from_utf8(out).unwrap();
    assert_has(&text, &["every cycle is a prediction", "## Cycle 2: default/odd, predicted for large"]);
    assert!(!text.contains("bound to") && !text.contains("Event"), "{text}");
}
