//! Tests for PreBind plugins that wait: when they are polled again, and how a failure affects parallel
//! plugins.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use schedscope_api::objects::{Namespace, StorageClass};
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time};
use schedscope_sandbox::simulator::Simulator;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::testkit::plugins::parse_duration;
use schedscope_sandbox::testkit::sandboxes::{START, drain, events, node, pod};
use schedscope_scheduler::config::{FeatureGates, LoadOptions, SchedulerConfig};
use schedscope_scheduler::framework::{
    CycleState, Framework, Handle, Plugin, PodInfo, PreBindPlugin, PreBindPreFlightResult, PreBindProgress,
    Status,
};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::{Scheduler, SchedulerOptions};

/// The calls per plugin and pod. Each entry is the cancellation reason, or empty if there was none.
type Asked = Arc<Mutex<BTreeMap<(&'static str, Str), Vec<String>>>>;

/// A PreBind plugin controlled by the pod annotation with the plugin's name. It waits for a Namespace named
/// after the pod (`namespace`), or for a duration and then succeeds (`5s`) or fails (`fail=5s`).
#[derive(Debug)]
struct Waiter {
    name: &'static str,
    asked: Asked,
}

#[derive(Debug)]
struct Since(Time);

impl Plugin for Waiter {
    fn name(&self) -> &'static str {
        self.name
    }
    fn as_pre_bind(&self) -> Option<&dyn PreBindPlugin> {
        Some(self)
    }
}

impl PreBindPlugin for Waiter {
    fn pre_bind_pre_flight(
        &self,
        _: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        _: &Str,
    ) -> (PreBindPreFlightResult, Status) {
        let has_work = pod.pod.metadata.annotations.contains_key(self.name);
        let result = PreBindPreFlightResult { allow_parallel: self.name != "Alone" };
        (result, if has_work { Status::SUCCESS } else { Status::skip() })
    }

    fn watched_kinds(&self) -> &'static [Kind] {
        &[Kind::Namespace]
    }

    fn pre_bind(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &Str,
        cancelled: Option<&str>,
    ) -> PreBindProgress {
        let key = (self.name, pod.pod.metadata.name.clone());
        let mut asked = self.asked.lock().unwrap();
        asked.entry(key).or_default().push(cancelled.unwrap_or_default().to_owned());
        if let Some(reason) = cancelled {
            return PreBindProgress::Done(Status::error(reason));
        }
        let wish = pod.pod.metadata.annotations.get(self.name).unwrap();
        if &**wish == "namespace" {
            let name = NamespacedName::cluster(pod.pod.metadata.name.clone());
            return match handle.objects.namespaces.contains_key(&name) {
                true => PreBindProgress::Done(Status::SUCCESS),
                false => PreBindProgress::Pending { wake_at: None },
            };
        }
        if state.read::<Since>().is_none() {
            state.write(self.name, Since(handle.now));
        }
        let since = state.read::<Since>().unwrap().0;
        let until = since + parse_duration(wish.trim_start_matches("fail="));
        if handle.now < until {
            return PreBindProgress::Pending { wake_at: Some(until) };
        }
        PreBindProgress::Done(match wish.starts_with("fail") {
            true => Status::error(format!("{} fails", self.name)),
            false => Status::SUCCESS,
        })
    }
}

fn sandbox(manifest: &str) -> (Simulator, Asked) {
    sandbox_with(manifest, SchedulerOptions::default())
}

fn sandbox_with(manifest: &str, options: SchedulerOptions) -> (Simulator, Asked) {
    const CONFIG: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- plugins: {multiPoint: {enabled: [{name: First}, {name: Second}, {name: Alone}]}}
";
    let asked = Asked::default();
    let mut registry = in_tree_registry();
    for name in ["First", "Second", "Alone"] {
        let asked = Arc::clone(&asked);
        registry
            .register(name, move |_, _| Ok(Arc::new(Waiter { name, asked: Arc::clone(&asked) })))
            .unwrap();
    }
    let gates = FeatureGates::default();
    let load_options = LoadOptions { gates: &gates, has_plugin: &|name| registry.contains(name) };
    let config = SchedulerConfig::load(CONFIG, load_options).unwrap();
    let profiles =
        config.profiles.iter().map(|profile| Framework::new(profile, &registry, &gates).unwrap()).collect();
    let sources = [schedscope_api::manifest::Source { name: "test".to_owned(), text: manifest.to_owned() }];
    let loaded = schedscope_api::manifest::load(&sources).unwrap();
    let (api, _) = SandboxApi::from_manifests(loaded, &sources, START).unwrap();
    (Simulator::new(profiles, options, api, START).unwrap(), asked)
}

fn waiting_pod(name: &str, wishes: &[(&str, &str)]) -> String {
    let wishes: Vec<String> = wishes.iter().map(|(plugin, wish)| format!("{plugin}: {wish}")).collect();
    pod(name, "1m", &format!(", annotations: {{{}}}", wishes.join(", ")), "")
}

/// Returns the cancellation reason of each call to `plugin` for `pod`, empty if the call was not canceled.
fn asked_for(asked: &Asked, plugin: &'static str, pod: &str) -> Vec<String> {
    asked.lock().unwrap().get(&(plugin, Str::from(pod))).cloned().unwrap_or_default()
}

fn n_asked(asked: &Asked) -> usize {
    asked.lock().unwrap().values().map(Vec::len).sum()
}

fn go_on(simulator: &mut Simulator, seconds: u64) {
    let to = simulator.now() + Duration::from_secs(seconds);
    simulator.advance_to(to, |_| false);
}

/// Returns a scheduler with `n` pods in PreBind, each waiting for its own Namespace.
fn with_waiting_pods(n: usize) -> (Scheduler, Asked) {
    let nodes: String = (0..n.div_ceil(100)).map(|i| node(&format!("n{i}"), "64")).collect();
    let pods: String = (0..n).map(|i| waiting_pod(&format!("p{i}"), &[("First", "namespace")])).collect();
    let (mut simulator, asked) = sandbox(&(nodes + &pods));
    while simulator.step_cycle() {}
    (simulator.scheduler().clone(), asked)
}

fn give(scheduler: &mut Scheduler, object: Object) {
    scheduler.handle(START, Input::Added(object));
    while scheduler.poll_effect().is_some() {}
    scheduler.poll_timeout();
}

fn class(i: usize) -> Object {
    let mut class = StorageClass::default();
    class.metadata.name = format!("class-{i}").into();
    class.into()
}

fn namespace(name: &str) -> Object {
    let mut namespace = Namespace::default();
    namespace.metadata.name = name.into();
    namespace.into()
}

#[test]
fn waiting_plugin_is_not_polled_on_unrelated_events() {
    let (mut scheduler, asked) = with_waiting_pods(150);
    assert_eq!(n_asked(&asked), 150);
    for i in 0..500 {
        give(&mut scheduler, class(i));
    }
    assert_eq!(n_asked(&asked), 150);
}

#[test]
fn waiting_plugin_is_polled_when_a_watched_kind_changes() {
    let (mut scheduler, asked) = with_waiting_pods(3);
    give(&mut scheduler, namespace("p1"));
    let asked: Vec<usize> = ["p0", "p1", "p2"].map(|pod| asked_for(&asked, "First", pod).len()).into();
    assert_eq!(asked, [2, 2, 2]);
    assert_eq!(scheduler.view().binding.len(), 3, "p1 is being bound, the others still wait");
    assert_eq!(
        scheduler.trace_of(&NamespacedName::new("default", "p1")).unwrap().next.unwrap().as_str(),
        "Bind"
    );
}

#[test]
fn waiting_plugin_is_polled_at_its_deadline() {
    let (mut simulator, asked) = sandbox(&(node("a", "4") + &waiting_pod("p", &[("First", "20s")])));
    drain(&mut simulator);
    for _ in 0..19 {
        go_on(&mut simulator, 1);
    }
    assert_eq!(asked_for(&asked, "First", "p"), [""]);
    go_on(&mut simulator, 1);
    assert_eq!(asked_for(&asked, "First", "p"), ["", ""]);
    assert_eq!(events(&simulator), ["Scheduled default/p: Successfully assigned default/p to a"]);
}

#[test]
fn plugin_failure_cancels_parallel_plugins() {
    for (failing, waiting) in [("First", "Second"), ("Second", "First")] {
        let wishes = [(failing, "fail=5s"), (waiting, "namespace")];
        let (mut simulator, asked) = sandbox(&(node("a", "4") + &waiting_pod("p", &wishes)));
        drain(&mut simulator);
        go_on(&mut simulator, 5);
        let cancelled = "some other PreBind operation failed";
        assert_eq!(asked_for(&asked, waiting, "p").last().unwrap(), cancelled);
        assert_eq!(
            events(&simulator)[0],
            format!("FailedScheduling default/p: running PreBind plugin {failing:?}: {failing} fails")
        );
    }
}

#[test]
fn non_parallel_plugin_starts_after_the_others_finish() {
    let wishes = [("First", "5s"), ("Second", "namespace"), ("Alone", "1s")];
    let (mut simulator, asked) = sandbox(&(node("a", "4") + &waiting_pod("p", &wishes)));
    drain(&mut simulator);
    go_on(&mut simulator, 5);
    assert_eq!(asked_for(&asked, "Alone", "p"), [""; 0]);
    schedscope_sandbox::testkit::sandboxes::apply(
        &mut simulator,
        "apiVersion: v1\nkind: Namespace\nmetadata: {name: p}\n",
    );
    assert_eq!(asked_for(&asked, "Alone", "p"), [""]);
}

#[test]
fn parallel_plugins_are_limited_by_parallelism() {
    let wishes = [("First", "namespace"), ("Second", "5s")];
    let options = SchedulerOptions { parallelism: 1, ..SchedulerOptions::default() };
    let (mut simulator, asked) = sandbox_with(&(node("a", "4") + &waiting_pod("p", &wishes)), options);
    drain(&mut simulator);
    go_on(&mut simulator, 5);
    assert_eq!(asked_for(&asked, "Second", "p"), [""; 0]);
    schedscope_sandbox::testkit::sandboxes::apply(
        &mut simulator,
        "apiVersion: v1\nkind: Namespace\nmetadata: {name: p}\n",
    );
    assert_eq!(asked_for(&asked, "Second", "p"), [""]);
}
