//! Tests that rewinding, forking and disarming a live session leave the real cluster unchanged.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use schedscope_api::Kind;
use schedscope_cluster::clock::now;
use schedscope_cluster::connect;
use schedscope_cluster::connect::Connection;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::extender::HttpTransport;
use schedscope_cluster::login::Login;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_cluster::read_only::ReadOnlyClient;
use schedscope_debugger::breakpoints::{Condition, DebugCommand};
use schedscope_debugger::inspect::Inspect;
use schedscope_debugger::search::SeekTo;
use schedscope_recording::{Header, Masking};
use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::flight::{AutosaveSettings, FlightRecorder, FlightSettings, RecordingFormat};
use schedscope_session::live::{Headless, LiveSetup, SessionThread, WriteAccess, spawn};
use schedscope_session::{
    AnalysisCommand, BackTo, ForkView, LiveCommand, NavigateCommand, RecordCommand, RecordTo, RunCommand,
    RunState, SessionCommand, SessionHandle, SessionView,
};

use super::harness::{ControlPlane, Options};
use crate::support::process;
use crate::support::wait::{DEADLINE, wait_for, within_deadline};

/// Starts a live session for the profile `ours`, without a UI.
fn session(cluster: &ControlPlane) -> (SessionHandle, SessionThread) {
    session_with(cluster, None, AutosaveSettings::default())
}

fn session_with(
    cluster: &ControlPlane,
    headless: Option<Headless>,
    autosave: AutosaveSettings,
) -> (SessionHandle, SessionThread) {
    let registry = in_tree_registry();
    let gates = FeatureGates::default();
    let has_plugin = |name: &str| registry.contains(name);
    let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
                profiles:\n- schedulerName: ours\n";
    let config =
        SchedulerConfig::load(text, ConfigLoadOptions { gates: &gates, has_plugin: &has_plugin }).unwrap();
    let profiles = || {
        let profiles = build_profiles(&config.profiles, &registry, &config.gates).unwrap();
        profiles.into_values().collect::<Vec<_>>()
    };
    let options = SchedulerOptions::default();
    let header = Header::new(&config, &options, now(), "cluster").unwrap();
    let kinds = [Kind::Node, Kind::Pod, Kind::Namespace];
    let engine = Engine::new(profiles(), profiles(), options, &kinds).unwrap();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let connection = Connection { kubeconfig: Some(cluster.kubeconfig()), ..Connection::default() };
    let (reader, client, target) = runtime.block_on(async {
        let (config, target) = connect::configure(&connection).unwrap();
        let login = Login::default();
        let client = tokio::time::timeout(DEADLINE, connect::client(config, &login)).await;
        let client = client.unwrap().unwrap();
        (ReadOnlyClient::new(client.clone()), client, target)
    });
    let format = RecordingFormat { header, masking: Masking::default(), redact_with: None };
    let settings =
        FlightSettings { format, memory: 64 << 20, duration: Duration::from_secs(900), disk: None, autosave };
    // A headless scheduler runs no cycles on standby.
    let is_armed = headless.is_some();
    let setup = LiveSetup {
        login: Login::default(),
        flight: Some(FlightRecorder::start(settings, &engine).unwrap()),
        client: reader,
        writes: Ok(WriteAccess {
            client,
            election: None,
            watchdog: Arc::default(),
            registry: None,
            is_armed,
        }),
        headless,
        operator: OperatorSettings::default(),
        engine,
        kinds: kinds.to_vec(),
        fallback_namespace: None,
        target,
        qps: 50.0,
        burst: 100,
        host: "test".to_owned(),
        transport: Arc::new(HttpTransport::new(&[]).unwrap()),
        is_running: true,
    };
    spawn(setup, runtime).unwrap()
}

fn until(session: &SessionHandle, what: &str, holds: impl Fn(&SessionView) -> bool) -> Arc<SessionView> {
    wait_for(what, || holds(&session.view()));
    session.view()
}

/// Returns the pods and nodes on the API server, sorted by name.
fn objects(cluster: &ControlPlane) -> Vec<Value> {
    let mut all = cluster.pods();
    all.extend(cluster.list("v1", "Node", "nodes", None));
    all.sort_by_key(|object| object["metadata"]["name"].to_string());
    all
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn editing_a_fork_does_not_change_the_live_cluster() {
    let cluster = ControlPlane::start(Options { has_audit: true, ..Options::default() });
    for i in 0..3 {
        cluster.create_node(&format!("n{i}"), "z0");
    }
    let (session, thread) = session(&cluster);
    cluster.create_pod("one", "ours", "1");
    cluster.create_pod("two", "ours", "1");
    cluster.create_pod("big", "ours", "64");
    until(&session, "three attempts", |view| view.scheduler.counts.cycles >= 3);
    let before = objects(&cluster);

    session.send(RunCommand::Pause);
    until(&session, "the session is paused", |view| {
        view.run_state == RunState::Paused && view.fork_view.is_none()
    });
    session.send(NavigateCommand::Back(BackTo::Cycle));
    let past =
        until(&session, "the past is shown", |view| matches!(view.fork_view, Some(ForkView::Past { .. })));
    assert!(past.position.is_past() && past.live.is_some());
    session.send(RunCommand::StepPhase);
    session.send(RunCommand::StepCycle);
    session.send(NavigateCommand::Seek(SeekTo::Position(0)));
    until(&session, "the beginning", |view| view.scheduler.counts.cycles == 0 && view.fork_view.is_some());
    assert!(past.internals.is_none());
    session.send(AnalysisCommand::Inspect(Inspect::Calls));
    until(&session, "the inspector has the past", |view| {
        view.internals.is_some() && view.fork_view.is_some()
    });
    session.send(NavigateCommand::ToEnd);
    let live = until(&session, "the live cluster", |view| {
        view.fork_view.is_none() && view.scheduler.counts.cycles >= 3
    });
    assert!(live.internals.is_some(), "the inspector is still open");

    session.send(NavigateCommand::Fork);
    until(&session, "the fork", |view| view.fork_view == Some(ForkView::Fork));
    let text = "apiVersion: v1\nkind: Node\nmetadata: {name: huge}\n\
                status: {allocatable: {cpu: '128', memory: 64Gi, pods: '110'}}\n";
    session.send(SessionCommand::Edit(Edit::Apply { source: "test".to_owned(), text: text.to_owned() }));
    session.send(SessionCommand::Edit(Edit::Cordon("n0".into())));
    session
        .send(SessionCommand::Edit(Edit::DeletePod(schedscope_api::NamespacedName::new("default", "two"))));
    session.send(RunCommand::SetSpeed(schedscope_session::Speed::Max));
    session.send(RunCommand::Continue);
    let is_on_huge = |view: &SessionView| {
        let huge = view.scheduler.nodes.iter().find(|node| &**node.name() == "huge");
        huge.is_some_and(|node| node.pods().iter().any(|info| &*info.pod.metadata.name == "big"))
    };
    until(&session, "the big pod is bound in the fork", |view| is_on_huge(view));

    // The live session keeps running: a node added during the fork is visible after switching back.
    cluster.create_node("n3", "z0");
    session.send(NavigateCommand::ToBranch(0));
    until(&session, "the live cluster", |view| view.fork_view.is_none() && view.scheduler.counts.nodes == 4);
    session.send(NavigateCommand::ToBranch(1));
    until(&session, "the fork again", |view| view.fork_view == Some(ForkView::Fork) && is_on_huge(view));
    session.send(NavigateCommand::ToBranch(0));
    until(&session, "the live cluster", |view| view.fork_view.is_none());
    session.send(SessionCommand::Quit);
    assert!(within_deadline("the session to end", move || thread.wait()));

    let after: Vec<Value> =
        objects(&cluster).into_iter().filter(|object| object["metadata"]["name"] != "n3").collect();
    assert_eq!(after, before, "nothing in the cluster has changed");
    let writes: Vec<String> = cluster
        .audit()
        .iter()
        .filter(|line| line["userAgent"].as_str().is_some_and(|agent| agent.starts_with("schedscope")))
        .filter(|line| !["get", "list", "watch"].contains(&line["verb"].as_str().unwrap_or_default()))
        .map(|line| format!("{} {}", line["verb"], line["requestURI"]))
        .collect();
    assert_eq!(writes, Vec::<String>::new());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_breakpoint_pauses_an_armed_scheduler_before_anything_is_bound() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let (session, thread) = session(&cluster);
    until(&session, "the session has started", |view| {
        view.live.as_ref().is_some_and(|live| live.has_started)
    });
    let condition = Condition::parse("pod == stop && point == Score").unwrap();
    session.send(SessionCommand::Debug(DebugCommand::Break { condition, is_once: true, n_ignored: 0 }));
    session.send(SessionCommand::Live(LiveCommand::Arm));
    session.send(RunCommand::Continue);
    cluster.create_pod("go", "ours", "1");
    let node_of = |name: &str| cluster.pod(name).unwrap()["spec"].get("nodeName").cloned();
    wait_for("the first pod is bound", || node_of("go").is_some());
    cluster.create_node("n1", "z0");
    cluster.create_pod("stop", "ours", "1");
    cluster.create_pod("behind", "ours", "1");
    let view = until(&session, "the breakpoint is hit", |view| view.debug.stopped.is_some());
    assert_eq!(view.run_state, RunState::Paused);
    // The queue fills up while paused, and rewinding still works.
    until(&session, "the queue fills", |view| view.scheduler.counts.active >= 1);
    session.send(NavigateCommand::Seek(SeekTo::Position(0)));
    until(&session, "the past", |view| matches!(view.fork_view, Some(ForkView::Past { .. })));
    session.send(RunCommand::StepCycle);
    session.send(RunCommand::StepCycle);
    until(&session, "the past has been stepped", |view| {
        view.fork_view.is_some() && view.scheduler.counts.cycles >= 1
    });
    session.send(NavigateCommand::ToEnd);
    let view = until(&session, "the live cluster", |view| view.fork_view.is_none());
    assert_eq!(view.run_state, RunState::Paused);
    assert!(view.scheduler.counts.active >= 1, "steps in the past do not pop from the live queue");
    assert_eq!((node_of("stop"), node_of("behind")), (None, None));
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("live.rec");
    session.send(RecordCommand::Start(RecordTo::File(path.clone())));
    until(&session, "the recording has started", |view| view.recorder.is_some());
    session.send(RunCommand::Continue);
    wait_for("both are bound", || node_of("stop").is_some() && node_of("behind").is_some());
    session.send(RecordCommand::Stop);
    until(&session, "the recording has ended", |view| view.recorder.is_none());
    session.send(SessionCommand::Quit);
    assert!(within_deadline("the session to end", move || thread.wait()));
    let checked = process::Command::schedscope().args(["replay", "--check"]).arg(&path).output().unwrap();
    assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn disarming_cancels_a_request_to_arm_whose_preflight_check_is_running() {
    let cluster = ControlPlane::start(Options::default());
    let (session, thread) = session(&cluster);
    session.send(LiveCommand::Arm);
    session.send(LiveCommand::Disarm);
    let view = until(&session, "the pre-flight check has finished", |view| {
        let is_checked = view.live.as_ref().is_some_and(|live| live.operator.preflight.is_some());
        is_checked && view.n_processed == session.n_sent()
    });
    assert!(!view.live.as_ref().unwrap().control.may_write());
    drop(session);
    assert!(within_deadline("the session to end", move || thread.wait()));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_panic_of_the_scheduler_thread_saves_the_history() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("one", "ours", "1");
    let directory = tempfile::tempdir().unwrap();
    let (headless, monitor) = Headless::new(false);
    let autosave =
        AutosaveSettings { directory: Some(directory.path().to_owned()), files_max: 1, ..Default::default() };
    let (_session, thread) = session_with(&cluster, Some(headless), autosave);
    wait_for("the session has panicked", || {
        let check = |engine: &Engine| assert_eq!(engine.scheduler().counts().cycles, 0);
        cluster.runtime().block_on(monitor.engine.inspect(check)).is_none()
    });
    assert!(!within_deadline("the session to end", move || thread.wait()));
    let saved = std::fs::read_dir(directory.path()).unwrap().next().unwrap().unwrap().path();
    let replayed = super::flight::replay(&std::fs::read(saved).unwrap());
    assert_eq!(replayed.bindings.into_keys().collect::<Vec<_>>(), ["one"]);
}
