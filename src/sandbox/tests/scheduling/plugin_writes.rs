//! Tests a custom plugin that keeps state and writes to the API in PreBind and PostFilter.

use std::sync::Arc;

use schedscope_api::objects::Namespace;
use schedscope_api::{Digest, Digestible, Kind, NamespacedName, Object, ObjectStore, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::sandboxes::{START, drain, events, node, node_of, pod};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::framework::{
    ApiWrite, CycleState, Handle, HandleRequest, NodeToStatus, Plugin, PluginState, PluginStates, PodInfo,
    PostFilterPlugin, PostFilterResult, PreBindPlugin, PreBindPreFlightResult, PreBindProgress, QueueUpdate,
    Status, WriteVerb,
};
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::fixture::sandbox_with_plugins;

/// A plugin that creates a Namespace named after the pod in PreBind, and another in PostFilter.
#[derive(Debug)]
struct NamespaceMaker;

/// The Namespaces that the plugin has observed.
#[derive(Clone, Debug, Default)]
struct ObservedNamespaces(Vec<Str>);

impl Digestible for ObservedNamespaces {
    fn digest(&self, digest: &mut Digest) {
        self.0.iter().for_each(|name| {
            digest.str(name);
        });
    }
}

impl PluginState for ObservedNamespaces {
    fn kinds(&self) -> &'static [Kind] {
        &[Kind::Namespace]
    }
    fn object_changed(&mut self, _: &ObjectStore, old: Option<&Object>, new: Option<&Object>) -> QueueUpdate {
        if let (None, Some(new)) = (old, new) {
            self.0.push(new.metadata().name.clone());
        }
        QueueUpdate::AsReported
    }
}

fn creation(name: &str) -> ApiWrite {
    let mut namespace = Namespace::default();
    namespace.metadata.name = name.into();
    ApiWrite { verb: WriteVerb::Create, object: Object::from(namespace) }
}

impl Plugin for NamespaceMaker {
    fn name(&self) -> &'static str {
        "NamespaceMaker"
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(ObservedNamespaces::default());
    }
    fn as_pre_bind(&self) -> Option<&dyn PreBindPlugin> {
        Some(self)
    }
    fn as_post_filter(&self) -> Option<&dyn PostFilterPlugin> {
        Some(self)
    }
}

#[derive(Debug)]
struct WriteRequested;

impl PreBindPlugin for NamespaceMaker {
    fn pre_bind_pre_flight(
        &self,
        _: &Handle<'_>,
        _: &mut CycleState,
        _: &PodInfo,
        _: &Str,
    ) -> (PreBindPreFlightResult, Status) {
        (PreBindPreFlightResult::default(), Status::SUCCESS)
    }

    fn pre_bind(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &Str,
        _: Option<&str>,
    ) -> PreBindProgress {
        if let Some((_, result)) = state.take_write_result(self.name()) {
            return PreBindProgress::Done(match result {
                Ok(_) => Status::SUCCESS,
                Err(failure) => Status::error(failure),
            });
        }
        if state.read::<WriteRequested>().is_none() {
            state.write(self.name(), WriteRequested);
            let write = creation(&format!("for-{}", pod.pod.metadata.name));
            handle.request(HandleRequest::Write { pod: pod.uid().clone(), plugin: self.name(), write });
        }
        PreBindProgress::Pending { wake_at: None }
    }
}

impl PostFilterPlugin for NamespaceMaker {
    fn post_filter(
        &self,
        handle: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        _: &NodeToStatus,
    ) -> (Option<PostFilterResult>, Status) {
        let observed =
            handle.state(|observed: &ObservedNamespaces| observed.0.len()).expect("the plugin's state");
        let reason = match handle.write(creation(&format!("stuck-{}", pod.pod.metadata.name))) {
            None => "nothing yet".to_owned(),
            Some(Ok(object)) => format!("made {}, {observed} known", object.metadata().name),
            Some(Err(failure)) => failure.to_string(),
        };
        (None, Status::unschedulable(reason))
    }
    fn may_write(&self, _: &CycleState) -> bool {
        true
    }
}

fn sandbox(manifest: &str) -> Sandbox {
    let mut registry = in_tree_registry();
    registry.register("NamespaceMaker", |_, _| Ok(Arc::new(NamespaceMaker))).unwrap();
    sandbox_with_plugins(&registry, "{name: NamespaceMaker}", SchedulerOptions::default(), manifest)
}

fn has_namespace(sandbox: &Sandbox, name: &str) -> bool {
    sandbox.api().objects().namespaces.contains_key(&NamespacedName::cluster(name))
}

#[test]
fn pod_is_bound_after_the_pre_bind_write_succeeds() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("web", "1", "", "")));
    drain(&mut sandbox);
    assert!(has_namespace(&sandbox, "for-web"));
    assert_eq!(node_of(&sandbox, "web"), "a");
}

#[test]
fn failed_pre_bind_write_fails_the_attempt_with_the_server_message() {
    let taken = "apiVersion: v1\nkind: Namespace\nmetadata: {name: for-web}\n---\n";
    let mut sandbox = sandbox(&(taken.to_owned() + &node("a", "4") + &pod("web", "1", "", "")));
    sandbox.step_cycle();
    assert_eq!(
        events(&sandbox),
        [
            "FailedScheduling default/web: running PreBind plugin \"NamespaceMaker\": namespaces \"for-web\" already \
          exists"
        ]
    );
    assert_eq!(node_of(&sandbox, "web"), "");
}

#[test]
fn post_filter_is_run_again_with_the_outcome_of_its_write() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("big", "8", "", "")));
    sandbox.step_cycle();
    assert!(has_namespace(&sandbox, "stuck-big"));
    let note = &events(&sandbox)[0];
    assert!(note.contains("made stuck-big, 1 known"), "{note}");
}

#[test]
fn plugin_state_is_part_of_the_digest() {
    let sandbox = sandbox(&node("a", "4"));
    let mut scheduler = sandbox.scheduler().clone();
    let mut unchanged = scheduler.clone();
    let Object::Namespace(namespace) = creation("later").object else { unreachable!() };
    let input = schedscope_scheduler::input::Input::Added(Object::Namespace(namespace));
    scheduler.handle(START, input);
    unchanged.handle(START, schedscope_scheduler::input::Input::Timeout);
    assert_ne!(scheduler.digest(), unchanged.digest());
}

#[test]
fn a_plugin_whose_state_cannot_be_saved_is_named() {
    let error = sandbox(&node("a", "4")).scheduler().save().unwrap_err().to_string();
    assert!(
        error.starts_with("the plugin NamespaceMaker has state that cannot be saved: implement"),
        "{error}"
    );
}
