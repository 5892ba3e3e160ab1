//! Tests for PreBind plugins that wait: when they are polled again, and how a failure affects parallel
//! plugins.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use schedscope_api::objects::{Namespace, StorageClass};
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::plugins::parse_duration;
use schedscope_sandbox::testkit::sandboxes::{START, apply, drain, events, node, pod};
use schedscope_scheduler::framework::{
    CycleState, Handle, Plugin, PodInfo, PreBindPlugin, PreBindPreFlightResult, PreBindProgress, Status,
};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::{Scheduler, SchedulerOptions};

use super::fixture::sandbox_with_plugins;

/// The calls per plugin and pod. Each entry is the cancellation reason, or empty if there was none.
type CallLog = Arc<Mutex<BTreeMap<(&'static str, Str), Vec<String>>>>;

/// A PreBind plugin controlled by the pod annotation with the plugin's name. It waits for a Namespace named
/// after the pod (`namespace`), or for a duration and then succeeds (`5s`) or fails (`fail=5s`).
#[derive(Debug)]
struct Waiter {
    name: &'static str,
    calls: CallLog,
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
        let mut calls = self.calls.lock().unwrap();
        calls.entry(key).or_default().push(cancelled.unwrap_or_default().to_owned());
        if let Some(reason) = cancelled {
            return PreBindProgress::Done(Status::error(reason));
        }
        let behavior = pod.pod.metadata.annotations.get(self.name).unwrap();
        if &**behavior == "namespace" {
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
        let until = since + parse_duration(behavior.trim_start_matches("fail="));
        if handle.now < until {
            return PreBindProgress::Pending { wake_at: Some(until) };
        }
        PreBindProgress::Done(match behavior.starts_with("fail") {
            true => Status::error(format!("{} fails", self.name)),
            false => Status::SUCCESS,
        })
    }
}

fn sandbox(manifest: &str) -> (Sandbox, CallLog) {
    sandbox_with(manifest, SchedulerOptions::default())
}

fn sandbox_with(manifest: &str, options: SchedulerOptions) -> (Sandbox, CallLog) {
    let calls = CallLog::default();
    let mut registry = in_tree_registry();
    for name in ["First", "Second", "Alone"] {
        let calls = Arc::clone(&calls);
        registry
            .register(name, move |_, _| Ok(Arc::new(Waiter { name, calls: Arc::clone(&calls) })))
            .unwrap();
    }
    let enabled = "{name: First}, {name: Second}, {name: Alone}";
    (sandbox_with_plugins(&registry, enabled, options, manifest), calls)
}

fn waiting_pod(name: &str, behaviors: &[(&str, &str)]) -> String {
    let behaviors: Vec<String> =
        behaviors.iter().map(|(plugin, behavior)| format!("{plugin}: {behavior}")).collect();
    pod(name, "1m", &format!(", annotations: {{{}}}", behaviors.join(", ")), "")
}

/// Returns the cancellation reason of each call to `plugin` for `pod`, empty if the call was not canceled.
fn calls_for(calls: &CallLog, plugin: &'static str, pod: &str) -> Vec<String> {
    calls.lock().unwrap().get(&(plugin, Str::from(pod))).cloned().unwrap_or_default()
}

fn n_calls(calls: &CallLog) -> usize {
    calls.lock().unwrap().values().map(Vec::len).sum()
}

fn advance(sandbox: &mut Sandbox, seconds: u64) {
    let to = sandbox.now() + Duration::from_secs(seconds);
    sandbox.advance_to(to, |_| false);
}

/// Returns a scheduler with `n` pods in PreBind, each waiting for its own Namespace.
fn with_waiting_pods(n: usize) -> (Scheduler, CallLog) {
    let nodes: String = (0..n.div_ceil(100)).map(|i| node(&format!("n{i}"), "64")).collect();
    let pods: String = (0..n).map(|i| waiting_pod(&format!("p{i}"), &[("First", "namespace")])).collect();
    let (mut sandbox, calls) = sandbox(&(nodes + &pods));
    while sandbox.step_cycle() {}
    (sandbox.scheduler().clone(), calls)
}

fn add_object(scheduler: &mut Scheduler, object: Object) {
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
    let (mut scheduler, calls) = with_waiting_pods(150);
    assert_eq!(n_calls(&calls), 150);
    for i in 0..500 {
        add_object(&mut scheduler, class(i));
    }
    assert_eq!(n_calls(&calls), 150);
}

#[test]
fn waiting_plugin_is_polled_when_a_watched_kind_changes() {
    let (mut scheduler, calls) = with_waiting_pods(3);
    add_object(&mut scheduler, namespace("p1"));
    let calls: Vec<usize> = ["p0", "p1", "p2"].map(|pod| calls_for(&calls, "First", pod).len()).into();
    assert_eq!(calls, [2, 2, 2]);
    assert_eq!(scheduler.view().binding.len(), 3, "p1 is being bound, the others still wait");
    assert_eq!(
        scheduler
            .trace_of(&NamespacedName::new("default", "p1"))
            .unwrap()
            .phases
            .running()
            .unwrap()
            .0
            .as_str(),
        "Bind"
    );
}

#[test]
fn waiting_plugin_is_polled_at_its_deadline() {
    let (mut sandbox, calls) = sandbox(&(node("a", "4") + &waiting_pod("p", &[("First", "20s")])));
    drain(&mut sandbox);
    for _ in 0..19 {
        advance(&mut sandbox, 1);
    }
    assert_eq!(calls_for(&calls, "First", "p"), [""]);
    advance(&mut sandbox, 1);
    assert_eq!(calls_for(&calls, "First", "p"), ["", ""]);
    assert_eq!(events(&sandbox), ["Scheduled default/p: Successfully assigned default/p to a"]);
}

#[test]
fn plugin_failure_cancels_parallel_plugins() {
    for (failing, waiting) in [("First", "Second"), ("Second", "First")] {
        let behaviors = [(failing, "fail=5s"), (waiting, "namespace")];
        let (mut sandbox, calls) = sandbox(&(node("a", "4") + &waiting_pod("p", &behaviors)));
        drain(&mut sandbox);
        advance(&mut sandbox, 5);
        let cancelled = "some other PreBind operation failed";
        assert_eq!(calls_for(&calls, waiting, "p").last().unwrap(), cancelled);
        assert_eq!(
            events(&sandbox)[0],
            format!("FailedScheduling default/p: running PreBind plugin {failing:?}: {failing} fails")
        );
    }
}

#[test]
fn non_parallel_plugin_starts_after_the_others_finish() {
    let behaviors = [("First", "5s"), ("Second", "namespace"), ("Alone", "1s")];
    let (mut sandbox, calls) = sandbox(&(node("a", "4") + &waiting_pod("p", &behaviors)));
    drain(&mut sandbox);
    advance(&mut sandbox, 5);
    assert_eq!(calls_for(&calls, "Alone", "p"), [""; 0]);
    apply(&mut sandbox, "apiVersion: v1\nkind: Namespace\nmetadata: {name: p}\n");
    assert_eq!(calls_for(&calls, "Alone", "p"), [""]);
}

#[test]
fn parallel_plugins_are_limited_by_parallelism() {
    let behaviors = [("First", "namespace"), ("Second", "5s")];
    let options = SchedulerOptions { parallelism: 1, ..SchedulerOptions::default() };
    let (mut sandbox, calls) = sandbox_with(&(node("a", "4") + &waiting_pod("p", &behaviors)), options);
    drain(&mut sandbox);
    advance(&mut sandbox, 5);
    assert_eq!(calls_for(&calls, "Second", "p"), [""; 0]);
    apply(&mut sandbox, "apiVersion: v1\nkind: Namespace\nmetadata: {name: p}\n");
    assert_eq!(calls_for(&calls, "Second", "p"), [""]);
}
