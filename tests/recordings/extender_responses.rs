//! Tests that extender responses are recorded as inputs, so saving recent history does not call extenders
//! again.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use schedscope_api::manifest::{Source, load};
use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::calls::call_log;
use schedscope_recording::recorder::InputLog;
use schedscope_recording::{Header, Masking};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::testkit::sandboxes::{START, node, pod};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::extender_policy::{ExtenderPolicy, ExtenderQuery, ExtenderTransport};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{
    Advance, Backend, NavigateCommand, RecordCommand, RecordTo, RecordingControl, RunCommand, SandboxBackend,
};

use super::checked;
use super::player::open_replay;

const CONFIG: &str = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nextenders:\n\
    - {urlPrefix: 'http://127.0.0.1:1/ext', filterVerb: filter, nodeCacheCapable: true}\n";

/// An extender that accepts only node `b` and counts its calls.
#[derive(Debug, Default)]
struct OnlyB(AtomicUsize);

impl ExtenderTransport for OnlyB {
    fn query(&self, _: ExtenderQuery<'_>) -> ExtenderResponse {
        self.0.fetch_add(1, Ordering::Relaxed);
        let body = r#"{"NodeNames":["b"],"FailedNodes":{"a":"not this one"},"Error":""}"#;
        ExtenderResponse::Http { status: 200, body: body.to_owned() }
    }
}

#[test]
fn saving_recent_history_reuses_recorded_extender_responses() {
    let registry = in_tree_registry();
    let gates = FeatureGates::default();
    let has_plugin = |name: &str| registry.contains(name);
    let config =
        SchedulerConfig::load(CONFIG, ConfigLoadOptions { gates: &gates, has_plugin: &has_plugin }).unwrap();
    let options = SchedulerOptions {
        extenders: Extender::all_from_config(&config.extenders),
        ..SchedulerOptions::default()
    };
    let header = Header::new(&config, &options, START, "test").unwrap();
    let profiles = build_profiles(&config.profiles, &registry, &config.gates).unwrap();
    let sources = [Source { name: "test".to_owned(), text: node("a", "64") + &node("b", "64") }];
    let (api, _) = SandboxApi::from_manifests(load(&sources).unwrap(), &sources, START).unwrap();
    let log = InputLog::default();
    let transport = Arc::new(OnlyB::default());
    let sandbox =
        Sandbox::recorded(profiles.into_values().collect(), options, api, START, Some(log)).unwrap();
    let shared: Arc<dyn ExtenderTransport> = Arc::<OnlyB>::clone(&transport);
    let mut backend = SandboxBackend::new(sandbox.with_extenders(ExtenderPolicy::Query(shared)));
    backend.set_recording_control(RecordingControl::new(header, Masking::default(), None));
    for i in 0..20 {
        let name = format!("pod-{i}");
        backend.command(Edit::Apply { source: "test".to_owned(), text: pod(&name, "1", "", "") });
        backend.command(RunCommand::StepCycle);
        backend.command(RunCommand::Advance(Advance::By(Duration::from_secs(10))));
        if i % 2 == 0 {
            backend.command(Edit::DeletePod(NamespacedName::new("default", &*name)));
            backend.command(RunCommand::Advance(Advance::By(Duration::from_secs(31))));
        }
    }
    let n_calls = transport.0.load(Ordering::Relaxed);
    assert_eq!(n_calls, 20);
    let filter_calls = |backend: &SandboxBackend| {
        let log = call_log(backend.debugger()).unwrap();
        log.counts().n_calls(Method::Filter, Some("NodeResourcesFit"))
    };
    assert_eq!(filter_calls(&backend), 2, "Filter starts over after the response, and counts once");
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("last.rec");
    backend.command(RecordCommand::Save(RecordTo::File(path.clone()).into()));
    let notice = backend.notice().map(|notice| notice.text.clone()).unwrap_or_default();
    assert!(notice.starts_with("saved "), "{notice}");
    assert_eq!(transport.0.load(Ordering::Relaxed), n_calls, "no extender was called");
    let bytes = std::fs::read(path).unwrap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok() && report.end.is_some(), "{outcome:?} {report:?}");
    let mut replay = open_replay(&bytes, true);
    replay.command(NavigateCommand::ToEnd);
    assert_eq!(replay.target().scheduler().digest(), backend.target().scheduler().digest());
    let pods = replay.target().scheduler().objects().pods.values();
    assert_eq!(pods.filter(|pod| &*pod.spec.node_name == "a").count(), 0);
    assert_eq!(filter_calls(&replay), 2);
}
