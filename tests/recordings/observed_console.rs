//! Tests that the console and the exports of an observed recording tell predictions from the cluster's decisions.

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Duration, Kind, NamespacedName, Time};
use schedscope_cluster::control::Leadership;
use schedscope_cluster::informers::Report;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::inspect::{Inspect, InspectResult};
use schedscope_debugger::recorded::RecordedSession;
use schedscope_debugger::{Debugger, StepSize};
use schedscope_recording::{Masking, RecordingIndex};
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::trace::Phase;
use schedscope_session::live::history::HistoryCommand;
use schedscope_session::{
    AnalysisCommand, AnalysisResult, Backend as _, HistorySubject, NavigateCommand, RecordCommand, RecordTo,
    RecordingControl, SandboxBackend, SessionCommand,
};
use schedscope_tui::export::Range;

use super::console::{Console, assert_has};
use super::live_cluster::Cluster;
use super::player::open_replay;
use crate::support::process::Command;

const OWNER: &str =
    ", ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]";

/// Observes a cluster whose scheduler binds `db-0` to the large node, as its default scoring does, and `odd` to the
/// small one, as it does not. `db-0` is then deleted.
fn observed_cluster() -> Cluster {
    let mut cluster = Cluster::new(&(node("large", "16") + &node("small", "2")), 1 << 24);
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
    cluster.send_to_history(HistoryCommand::Save(RecordTo::File(path.clone()).into()));
    std::fs::read(path).unwrap()
}

fn replayed(cluster: Cluster) -> Console {
    Console::with_backend(open_replay(&recording(cluster), false))
}

#[test]
fn recorded_cycles_are_called_predictions() {
    let mut console = replayed(observed_cluster());
    let screen = console.input(":goto end\n:show cycle\n");
    assert_has(&screen, &["OBSERVED", "predicted cycle 2", "default/odd"]);
    assert!(!screen.contains("bound to large") && !screen.contains("newly bound"), "{screen}");
}

#[test]
fn a_predicted_victim_is_not_reported_as_preempted() {
    let mut cluster = observed_cluster();
    cluster.create(&pod("low", "15", ", uid: low", ", nodeName: large"));
    cluster.create(&pod("high", "15", ", uid: high", ", priority: 100"));
    cluster.step();
    let screen = replayed(cluster).input(":goto end\n:show cycle\n");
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

    let screen =
        Console::with_backend(open_replay(&recording(cluster), true)).input(":goto end\n:show timeline\nz");
    for (label, remark) in
        [("│ bound ", "3 observed"), ("│ evicted ", "1 observed"), ("│ would fail ", " predicted")]
    {
        let has_track = screen.lines().any(|line| line.starts_with(label) && line.contains(remark));
        assert!(has_track, "no {label:?} with {remark:?} in\n{screen}");
    }
}

#[test]
fn explain_shows_the_real_decision_until_the_next_move() {
    let mut console = replayed(observed_cluster());
    assert_has(&console.input(":goto end\n:explain odd\n"), &["Pod default/odd was bound to small"]);
    assert_has(&console.input(":show matrix\n"), &["matrix · real decision, not reproduced"]);
    let screen = console.input(":goto 1\n");
    assert!(screen.contains("predicted cycle 1") && !screen.contains("real decision"), "{screen}");
}

#[test]
fn a_deleted_pod_and_its_workload_are_explained() {
    let mut console = replayed(observed_cluster());
    let screen = console.input(":goto end\n:explain db-0\n");
    assert_has(&screen, &["Pod default/db-0 was bound to large", "It was deleted at"]);
    assert_has(&console.input(":show matrix\n"), &["matrix · real decision, reproduced"]);
    assert_has(&console.input(":explain sts/db\n"), &["db-0 Bound to large", "db-0 Finished or deleted"]);
    assert_has(
        &console.input(":explain nothing\n"),
        &["No decision of the cluster's scheduler was observed"],
    );
}

#[test]
fn a_real_tie_is_attributed_to_the_scheduler_of_the_cluster() {
    let mut cluster = Cluster::new(&(node("a", "2") + &node("b", "2")), 1 << 24);
    cluster.create(&pod("web", "1", ", uid: web", ""));
    cluster.step();
    cluster.bind("web", "b");
    let screen = replayed(cluster).input(":goto end\n:explain web\n:show matrix\n");
    assert!(screen.contains("the cluster's scheduler chose") && !screen.contains("seeded"), "{screen}");
}

#[test]
fn fixes_start_from_the_observed_objects_without_predicted_placements() {
    let mut cluster = observed_cluster();
    cluster.create(&pod("early", "15", ", uid: early", ""));
    cluster.step();
    cluster.create(&pod("static", "15", ", uid: static", ", nodeName: large"));
    let mut console = replayed(cluster);
    console.input(":goto end\n:fix early\n");
    let result = console.backend.analysis().map(|(_, result)| &**result);
    assert!(matches!(result, Some(AnalysisResult::Fix(report)) if report.cause().is_some()), "{result:?}");
}

#[test]
fn a_predicted_pod_takes_no_room_in_the_evaluation_of_another() {
    let mut cluster = observed_cluster();
    for name in ["first", "second"] {
        cluster.create(&pod(name, "15", &format!(", uid: {name}"), ""));
        cluster.step();
    }
    let mut console = replayed(cluster);
    console.input(":goto end\n");
    console.backend.command(AnalysisCommand::Inspect(Inspect::Pod(NamespacedName::new("default", "second"))));
    let result = &console.backend.inspected().unwrap().result;
    assert!(matches!(result, InspectResult::Evaluation(it) if it.n_feasible == 1), "{result:?}");
}

#[test]
fn a_time_of_day_selects_the_position() {
    let mut cluster = observed_cluster();
    let time = cluster.now.to_rfc3339()[11..].to_owned();
    cluster.create(&pod("later", "1", ", uid: later", ""));
    let mut console = replayed(cluster);
    assert_has(&console.input(&format!(":goto {time}\n")), &[&format!("at {time}")]);
    let pods = &console.shell.view().scheduler.pods;
    assert_eq!(pods.values().map(|pod| pod.key().to_string()).collect::<Vec<_>>(), ["default/odd"]);
}

#[test]
fn the_inspector_marks_a_predicted_cycle_and_its_unsent_binding() {
    let mut console = replayed(observed_cluster());
    assert_has(
        &console.input(":goto 1\n:show inspector\n"),
        &["inspector · predicted cycle 1, default/db-0"],
    );
    console.input("b");
    let screen = (0..200).map(|_| console.input("S")).find(|screen| screen.contains("Binding of db-0"));
    assert_has(&screen.unwrap_or_else(|| console.input("")), &["not sent: create Binding of db-0 to large"]);
}

#[test]
fn a_live_session_explains_a_binding_without_leaving_the_cluster() {
    let subject = HistorySubject::Named(NamespacedName::new("default", "odd").into(), None);
    let view = observed_cluster().send(AnalysisCommand::Explain(subject));
    assert!(view.shown.is_none());
    assert!(view.live_tail.as_ref().is_some_and(|(_, position)| position.is_recorded));
    let report = view.explained.as_ref().unwrap().result.as_ref().unwrap();
    assert_eq!(report.explanation().decision.as_ref().unwrap().node.as_deref(), Some("small"));
}

#[test]
fn the_recording_of_a_fork_is_not_observed() {
    let recorded = RecordedSession::read(&recording(observed_cluster())[..]).unwrap();
    let debugger = Debugger::of_recording(&recorded, &in_tree_registry(), HistoryLimits::default());
    let mut backend = SandboxBackend::with_debugger(debugger.unwrap());
    backend.set_recording_control(RecordingControl::new(recorded.header, Masking::default(), None));
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("fork.rec");
    backend.command(NavigateCommand::Fork);
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    let fork = RecordingIndex::of_file(&path).unwrap();
    assert!(!fork.is_observed_at(fork.span().1));
}

/// Adds the pods `stuck-0` and `stuck-1`, which are predicted to fit, and which the cluster's scheduler never attempts.
fn with_dead_scheduler(mut cluster: Cluster) -> Cluster {
    for name in ["stuck-0", "stuck-1"] {
        let metadata = format!(", uid: {name}, creationTimestamp: '{}'", cluster.now.to_rfc3339());
        cluster.create(&pod(name, "100m", &metadata, ""));
        cluster.step();
    }
    let end = cluster.now + Duration::from_secs(180);
    while cluster.now < end {
        cluster.now = cluster.engine.next_timeout().expect("time passes without watch events");
        cluster.engine.input(Input::Timeout, cluster.now);
    }
    cluster.poll();
    cluster
}

/// Runs a command on a recording, and returns its exit code and its output.
fn run(recording: &[u8], args: &[&str]) -> (i32, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), recording).unwrap();
    let output = Command::schedscope().args(args).arg("--rec").arg(file.path()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn pods_that_a_dead_scheduler_leaves_pending_are_stuck_in_every_report() {
    let recording = recording(with_dead_scheduler(observed_cluster()));
    for args in [&["pending"][..], &["explain", "stuck-0"], &["fix", "stuck-1"]] {
        let (code, output) = run(&recording, &[args, &["-o", "json"]].concat());
        assert!(code != 0 && output.contains("\"scheduler-down\""), "{args:?}: {output}");
    }
}

#[test]
fn a_fork_starts_without_the_predicted_placements_and_counts_only_its_own_bindings() {
    let mut console = replayed(with_dead_scheduler(observed_cluster()));
    assert_has(&console.input(":goto end\n"), &["predicted 4", "pending 2"]);
    assert_has(&console.input(":fork\n"), &["newly bound 0", "pending 2"]);
    assert_eq!(console.shell.view().scheduler.pods.values().filter(|pod| !pod.is_assigned()).count(), 2);
    let screen = console.input("n:show cycle\n");
    assert_has(&screen, &["newly bound 1", "pending 1", "cycle 5"]);
    assert!(!screen.contains("predicted cycle 5"), "{screen}");
    assert_has(&console.input(":branch\n"), &["BOUND FAILED", " 0 0 │", " 1 0 │"]);
}

#[test]
fn stepping_through_a_predicted_cycle_binds_no_pod() {
    let mut console = replayed(with_dead_scheduler(observed_cluster()));
    console.input(":goto 3\n:show inspector\n");
    for _ in Phase::ALL {
        assert_has(&console.input("s"), &["OBSERVED", "pending 2"]);
        let nodes = &console.shell.view().internals.as_ref().unwrap().nodes;
        let n_reported = |node: &str| nodes.get(&node.into()).n_reported_pods;
        assert_eq!([n_reported("large"), n_reported("small")], [Some(0), Some(1)]);
    }
}

#[test]
fn a_drain_is_not_safe_while_the_scheduler_is_dead() {
    let mut cluster = observed_cluster();
    cluster.create(&pod("db-0", "100m", &format!(", uid: db-again{OWNER}"), ", nodeName: large"));
    let (code, output) = run(&recording(with_dead_scheduler(cluster)), &["whatif", "drain", "large"]);
    assert!(code == 3 && output.contains("the scheduler may be down"), "{output}");
}

#[test]
fn a_fork_in_a_predicted_cycle_continues_with_the_same_pod() {
    let mut console = replayed(with_dead_scheduler(observed_cluster()));
    assert_has(
        &console.input(":goto 3\n:show cycle\nssss"),
        &["[Filter]", "predicted cycle 4", "default/stuck-1"],
    );
    let screen = console.input(":cycle pick small\nn");
    let pods = &console.shell.view().scheduler.pods;
    let node = |name| &*pods.get(&NamespacedName::new("default", name)).unwrap().spec.node_name;
    assert_eq!([node("stuck-0"), node("stuck-1")], ["", "small"], "{screen}");
}

/// Continues [`observed_cluster`]: the session is armed and binds `ours`, and is then disarmed and observes `theirs`.
/// A segment starts in each period. Also returns a time in the armed one.
fn armed_for_one_pod() -> (Cluster, Time) {
    let mut cluster = observed_cluster();
    cluster.engine.set_leadership(Leadership::Unguarded, cluster.now);
    cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
    cluster.create(&pod("ours", "1", ", uid: ours", ""));
    cluster.step();
    let armed_at = cluster.now;
    for effect in cluster.engine.take_cluster_effects() {
        cluster.engine.input(Input::EffectDone { id: effect.id, result: Ok(()) }, cluster.now);
    }
    cluster.bind("ours", "large");
    cluster.create(&pod("theirs", "1", ", uid: theirs", ""));
    cluster.engine.set_leadership(Leadership::None, cluster.now);
    cluster.step();
    cluster.bind("theirs", "large");
    cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
    cluster.create(&node("last", "1"));
    (cluster, armed_at)
}

#[test]
fn a_recording_knows_in_which_periods_it_only_observed() {
    let (cluster, armed_at) = armed_for_one_pod();
    let index = RecordingIndex::of_bytes("mixed", recording(cluster).into()).unwrap();
    let (start, end) = index.span();
    assert_eq!([start, armed_at, end].map(|at| index.is_observed_at(at)), [true, false, true]);

    // The segment is read alone, so only its snapshot can state that the session was armed.
    let segments = &index.segments()[index.segment_at(armed_at)..];
    assert!(segments[0].start > start);
    let session = RecordedSession::of_segments(segments).unwrap();
    let debugger = Debugger::of_recording(&session, &in_tree_registry(), HistoryLimits::default());
    let mut console = Console::with_backend(SandboxBackend::with_debugger(debugger.unwrap()));
    let screen = console.input(":goto 3\n:show cycle\n");
    assert!(screen.contains("newly bound 1") && !screen.contains("predicted"), "{screen}");
    assert_has(&console.input(":goto end\n"), &["OBSERVED", "predicted cycle 4", "newly bound 1"]);
}

#[test]
fn only_a_decision_from_an_armed_period_is_explained_with_the_recorded_cycle() {
    let recording = recording(armed_for_one_pod().0);
    for (pod, is_reconstructed) in [("db-0", true), ("ours", false), ("theirs", true)] {
        let (_, output) = run(&recording, &["explain", pod]);
        assert_has(&output, &["was bound to large"]);
        assert_eq!(output.contains("The decision is reproduced"), is_reconstructed, "{output}");
        assert!(!output.contains("its cycles are predictions"), "{output}");
    }
}

#[test]
fn a_rejection_from_an_armed_period_is_explained_although_it_changed_no_pod() {
    let mut cluster = observed_cluster();
    cluster.engine.set_leadership(Leadership::Unguarded, cluster.now);
    cluster.create(&pod("huge", "100", ", uid: huge", ""));
    cluster.step();
    cluster.engine.set_leadership(Leadership::None, cluster.now);
    cluster.create(&node("last", "1"));
    assert_has(&run(&recording(cluster), &["explain", "huge"]).1, &["was rejected in cycle 3"]);
}

#[test]
fn the_recording_of_a_session_that_operates_from_the_start_does_not_open_as_observed() {
    let mut cluster = Cluster::new(&node("large", "16"), 1 << 24);
    cluster.engine.set_leadership(Leadership::Unguarded, cluster.now);
    cluster.create(&pod("ours", "1", ", uid: ours", ""));
    cluster.step();
    assert_has(&replayed(cluster).input(""), &["schedscope replay", "cycle 0"]);
}

#[test]
fn a_fork_keeps_the_ages_of_pods() {
    let mut console = replayed(with_dead_scheduler(observed_cluster()));
    console.input(":goto end\n:fork\n");
    let view = console.shell.view();
    let pod = view.scheduler.pods.get(&NamespacedName::new("default", "stuck-0")).unwrap();
    assert_eq!(view.age_of(pod), Some(view.now - pod.metadata.creation_timestamp.unwrap()));
}

#[test]
fn markdown_calls_every_cycle_a_prediction() {
    let text = super::export::report(&recording(observed_cluster()), 5, Range::default());
    assert_has(&text, &["every cycle is a prediction", "## Cycle 2: default/odd, predicted for large"]);
    let is_about_cycle = |line: &&str| !line.contains("In the cluster");
    assert!(text.lines().filter(is_about_cycle).all(|line| !line.contains("bound to")), "{text}");
    assert!(!text.contains("Event"), "{text}");
}

#[test]
fn markdown_has_the_real_node_beside_the_predicted_one() {
    let text = super::export::report(&recording(observed_cluster()), 5, Range::default());
    assert_has(
        &text,
        &[
            "In the cluster:** default/odd was bound to small",
            "predicted for large; the cluster bound it to small",
        ],
    );
    assert_has(&text, &["default/db-0 was bound to large"]);
}

/// Continues [`observed_cluster`] with changes that would send `db-0` elsewhere now.
fn changed_since_the_bindings() -> Cluster {
    let mut cluster = observed_cluster();
    cluster.create(&pod("filler", "16", ", uid: filler", ", nodeName: large"));
    cluster.create(&node("later", "64"));
    cluster
}

#[test]
fn a_real_decision_is_stepped_on_the_state_before_it() {
    let mut console = replayed(changed_since_the_bindings());
    let screen = console.input(":goto end\n:explain db-0\nssssss");
    assert_has(&screen, &["on the reconstructed state · default/db-0", "[Select]", "★●large", "2 of 2 fit"]);
}

#[test]
fn the_real_node_is_marked_where_another_one_wins() {
    let mut console = replayed(changed_since_the_bindings());
    let screen = console.input(":goto end\n:explain odd\nn");
    assert_has(&screen, &["real node: small; would bind to large", "★ large", "●small"]);
    assert_has(&console.input(":explain odd\n"), &["again on a fork. Its real node is small."]);
}

#[test]
fn the_calls_of_a_real_decision_can_be_stepped() {
    let mut console = replayed(changed_since_the_bindings());
    let screen = console.input(":goto end\n:explain db-0\n:show cycle\nSSS");
    assert_has(&screen, &["inspector · on the reconstructed state, default/db-0", "PreFilter"]);
}

#[test]
fn a_pod_without_an_observed_decision_is_evaluated_as_if_scheduled_now() {
    let mut console = replayed(changed_since_the_bindings());
    let screen = console.input(":goto end\n:explain filler\n");
    assert_has(
        &screen,
        &["As if scheduled now", "later would lead the pod's node, large", "NodeResourcesFit"],
    );
    assert_has(&console.input(":show matrix\n"), &["matrix · as if scheduled now", "●large"]);
    assert_has(&console.input("s"), &["as if scheduled now · default/filler", "[Pop]", "branch 1"]);
}

#[test]
fn a_live_session_steps_a_bound_pod_on_a_fork() {
    let step = SessionCommand::StepPod(NamespacedName::new("default", "odd"), StepSize::Cycle);
    let view = changed_since_the_bindings().send(step);

    let trace = view.shown.as_ref().unwrap().scheduler.cycle.clone().unwrap();
    assert!(view.is_fork);
    assert_eq!((trace.real_node(), trace.nodes().len()), (Some(&"small".into()), 2));
}

#[test]
fn a_decision_from_an_armed_period_is_stepped_in_the_recorded_cycle() {
    let mut console = replayed(armed_for_one_pod().0);
    assert_has(&console.input(":goto end\n:explain ours\ns"), &["cycle 3 · default/ours", "[Pop]"]);
    assert_eq!(console.backend.position().n_branches, 1);
}

#[test]
fn cycle_at_which_an_observed_recording_is_forked_is_exported() {
    let mut console = Console::replay(&recording(observed_cluster()));
    console.press(":goto_2 :fork");
    assert_has(&super::page::export_from(&mut console, "a.md", ""), &["## Cycle 1", "## Cycle 2"]);
}
