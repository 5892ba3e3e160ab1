//! Test fixtures for the scheduling queue: minimal plugins and a fake clock.

mod backoff;
mod events;
mod flush;
mod gates;
mod groups;
mod in_flight;
mod log;
mod nominations;
mod order;
mod properties;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::config::ExtensionPoint::{Filter, Permit, PreEnqueue, QueueSort, Reserve};
use crate::framework::fake_plugin::FakePlugin;
use crate::framework::runtime::QueueingHintMap;
use crate::framework::testing::HandleFixture;
use crate::framework::{
    ActionType, ClusterEvent, ClusterEventWithHint, EventResource, Framework, Plugin, PodInfo, QueuedPodInfo,
    QueueingHint,
};
use schedscope_api::objects::{Node, Pod, PodSchedulingGate};
use schedscope_api::{Duration, NamespacedName, Object, Str, Time};

use super::{Nominator, Popped, QueueEnv, QueueName, QueueOptions, QueueProfile, SchedulingQueue};

/// Orders by priority, then by age, as PrioritySort does.
fn by_priority(a: &QueuedPodInfo, b: &QueuedPodInfo) -> bool {
    let key = |info: &QueuedPodInfo| (-i64::from(info.pod().priority()), info.timestamp);
    key(a) < key(b)
}

fn queue_sort(less: fn(&QueuedPodInfo, &QueuedPodInfo) -> bool) -> Arc<dyn Plugin> {
    Arc::new(FakePlugin { less, ..FakePlugin::new("Sort", &[QueueSort]) })
}

/// Gates pods that have scheduling gates, as SchedulingGates does.
fn gates_plugin() -> FakePlugin {
    let event = ClusterEvent::new(EventResource::Pod, ActionType::UPDATE_POD_SCHEDULING_GATES_ELIMINATED);
    let hint = ClusterEventWithHint::hinted(event, |_, pod, _, new| Ok(queue_if(is_pod(new, pod))));
    FakePlugin {
        is_gated: |_, pod| !pod.spec.scheduling_gates.is_empty(),
        ..FakePlugin::new("Gates", &[PreEnqueue]).with_events([hint])
    }
}

/// Gates a pod with the label `needs` until the node that the label names exists.
fn needs_node_plugin() -> FakePlugin {
    let events = [ClusterEventWithHint::always(ClusterEvent::NODE_ADD)];
    FakePlugin {
        is_gated: |handle, pod| {
            pod.metadata.labels.get("needs").is_some_and(|node| handle.objects.node(node).is_none())
        },
        ..FakePlugin::new("NeedsNode", &[PreEnqueue]).with_events(events)
    }
}

/// A Filter plugin whose hints requeue a pod when a node has the label `fits: yes`, when any pod is deleted,
/// or when the pod itself gets the label `go`. The node hint fails for a node labeled `broken`.
fn fit_plugin() -> FakePlugin {
    FakePlugin::new("Fit", &[Filter]).with_events([
        ClusterEventWithHint::hinted(
            ClusterEvent::new(EventResource::Node, ActionType::ADD | ActionType::UPDATE_NODE_LABEL),
            |_, _, _, new| match new {
                Some(Object::Node(node)) if node.label("broken").is_some() => Err("broken".into()),
                Some(Object::Node(node)) => Ok(queue_if(node.label("fits") == Some("yes"))),
                _ => Ok(QueueingHint::QueueSkip),
            },
        ),
        ClusterEventWithHint::always(ClusterEvent::new(EventResource::Pod, ActionType::DELETE)),
        ClusterEventWithHint::hinted(
            ClusterEvent::new(EventResource::Pod, ActionType::UPDATE_POD_LABEL),
            |_, pod, _, new| {
                let is_relevant =
                    matches!(new, Some(Object::Pod(new)) if new.metadata.labels.contains_key("go"));
                Ok(queue_if(is_pod(new, pod) && is_relevant))
            },
        ),
    ])
}

/// A Permit plugin whose hint requeues a pod when a node gets the label `done`.
fn gang_plugin() -> FakePlugin {
    let event = ClusterEvent::new(EventResource::Node, ActionType::UPDATE_NODE_LABEL);
    FakePlugin::new("Gang", &[Permit]).with_events([ClusterEventWithHint::hinted(event, |_, _, _, new| {
        Ok(queue_if(matches!(new, Some(Object::Node(node)) if node.label("done").is_some())))
    })])
}

fn queue_if(condition: bool) -> QueueingHint {
    if condition { QueueingHint::Queue } else { QueueingHint::QueueSkip }
}

fn is_pod(object: Option<&Object>, pod: &Pod) -> bool {
    matches!(object, Some(Object::Pod(other)) if other.uid() == pod.uid())
}

/// The start time of the clock, a multiple of 30 s.
const START: Time = Time::from_secs(1_767_225_600);

fn at(secs: u64) -> Time {
    START + Duration::from_secs(secs)
}

fn profile() -> QueueProfile {
    let all: Vec<Arc<dyn Plugin>> = vec![
        queue_sort(by_priority),
        Arc::new(gates_plugin()),
        Arc::new(needs_node_plugin()),
        Arc::new(fit_plugin()),
        Arc::new(gang_plugin()),
        // Does not implement `EnqueueExtensions`.
        Arc::new(FakePlugin::new("Legacy", &[Reserve])),
    ];
    let mut framework = Framework { profile_name: "default-scheduler".into(), all, ..Framework::default() };
    framework.plugins.pre_enqueue =
        framework.all.iter().filter(|plugin| plugin.as_pre_enqueue().is_some()).cloned().collect();
    QueueProfile {
        resize_framework: None,
        hints: QueueingHintMap::new(&framework, &crate::config::FeatureGates::default()),
        framework,
    }
}

/// A queue with its cluster state, profiles and nominator.
struct Harness {
    fixture: HandleFixture,
    profiles: BTreeMap<Str, QueueProfile>,
    queue: SchedulingQueue,
    nominator: Nominator,
}

macro_rules! queue_env {
    ($harness:expr) => {
        &QueueEnv { handle: $harness.fixture.handle(), profiles: &$harness.profiles }
    };
}
use queue_env;

impl Harness {
    fn new() -> Self {
        Self::with(QueueOptions::default())
    }

    fn with(options: QueueOptions) -> Self {
        let mut queue = SchedulingQueue::new(options, queue_sort(by_priority));
        queue.set_start(START);
        Self {
            fixture: HandleFixture { now: START, ..HandleFixture::default() },
            profiles: BTreeMap::from([("default-scheduler".into(), profile())]),
            queue,
            nominator: Nominator::default(),
        }
    }

    fn set_time(&mut self, secs: u64) {
        self.fixture.now = at(secs);
    }

    /// Advances the clock to `secs`, running both flushes whenever they are due.
    fn advance_to(&mut self, secs: u64) {
        while let Some(due) = self.queue.next_timeout(self.fixture.now).filter(|due| *due <= at(secs)) {
            self.fixture.now = due;
            self.flush();
        }
        self.set_time(secs);
    }

    fn flush(&mut self) {
        self.queue.flush_backoff_q_completed(queue_env!(self), self.fixture.now.truncate_to_second());
        self.queue.flush_unschedulable_pods_leftover(queue_env!(self));
    }

    fn add(&mut self, pod: Pod) -> Arc<Pod> {
        let pod = Arc::new(pod);
        self.fixture.objects.insert(Object::Pod(Arc::clone(&pod)));
        let changes = self.queue.add(queue_env!(self), Arc::new(PodInfo::new(Arc::clone(&pod))));
        self.nominator.apply(&self.fixture.objects, changes);
        pod
    }

    fn update(&mut self, old: &Arc<Pod>, change: impl FnOnce(&mut Pod)) -> Arc<Pod> {
        let mut new = Pod::clone(old);
        change(&mut new);
        let new = Arc::new(new);
        self.fixture.objects.insert(Object::Pod(Arc::clone(&new)));
        let changes =
            self.queue.update(queue_env!(self), Some(old), Arc::new(PodInfo::new(Arc::clone(&new))));
        self.nominator.apply(&self.fixture.objects, changes);
        new
    }

    fn delete(&mut self, pod: &Pod) {
        self.fixture.objects.remove(schedscope_api::Kind::Pod, &pod.key());
        let changes = self.queue.delete(pod);
        self.nominator.apply(&self.fixture.objects, changes);
    }

    fn pop(&mut self) -> Popped {
        self.queue.pop(self.fixture.now).unwrap()
    }

    /// Fails the attempt with the given rejecting plugins, or with an error if there are none.
    fn fail(&mut self, mut info: QueuedPodInfo, unschedulable: &[&str], pending: &[&str]) {
        info.unschedulable_plugins = unschedulable.iter().map(|name| Str::from(*name)).collect();
        info.pending_plugins = pending.iter().map(|name| Str::from(*name)).collect();
        let key = info.pod().key();
        if let Some(pod) = self.fixture.objects.pods.get(&key) {
            info.pod_info = Arc::new(PodInfo::new(Arc::clone(pod)));
        }
        self.queue.add_unschedulable_pod_if_not_present(queue_env!(self), info).unwrap();
    }

    fn pop_and_fail(&mut self, unschedulable: &[&str], pending: &[&str]) {
        let popped = self.pop();
        self.fail(popped.info, unschedulable, pending);
    }

    /// Sets the clock to `secs` and runs both flushes once.
    fn flush_at(&mut self, secs: u64) {
        self.set_time(secs);
        self.flush();
    }

    /// Adds a pod, pops it and fails the attempt with a rejection by `plugin`.
    fn add_rejected(&mut self, pod: Pod, plugin: &str) -> Arc<Pod> {
        let pod = self.add(pod);
        self.pop_and_fail(&[plugin], &[]);
        pod
    }

    fn event(&mut self, event: ClusterEvent, old: Option<&Object>, new: Option<&Object>) {
        let _none = self.queue.move_all_to_active_or_backoff_queue(queue_env!(self), event, old, new, None);
    }

    fn add_node(&mut self, node: Node) {
        let node = Object::from(node);
        self.fixture.objects.insert(node.clone());
        self.event(ClusterEvent::NODE_ADD, None, Some(&node));
    }

    fn label_node(&mut self, node: Node) {
        let event = ClusterEvent::new(EventResource::Node, ActionType::UPDATE_NODE_LABEL);
        self.event(event, None, Some(&node.into()));
    }

    fn names(&self, queue: QueueName) -> Vec<String> {
        let pending = self.queue.pending_pods(self.fixture.now);
        let name = |info: &Arc<QueuedPodInfo>| info.pod().metadata.name.to_string();
        match queue {
            QueueName::Active => pending.active.iter().map(name).collect(),
            QueueName::Backoff => pending.backoff.iter().map(|pod| name(&pod.info)).collect(),
            QueueName::Unschedulable => pending.unschedulable.iter().map(|pod| name(&pod.info)).collect(),
        }
    }

    /// Formats the queues on one line: activeQ | backoffQ | unschedulablePods.
    fn queues(&self) -> String {
        QueueName::ALL.map(|queue| self.names(queue).join(" ")).join("|")
    }

    fn info(&self, pod: &Pod) -> &QueuedPodInfo {
        self.queue.get(pod.uid()).unwrap().0
    }
}

fn pod(name: &str) -> Pod {
    let mut pod = Pod::default();
    pod.metadata.namespace = "default".into();
    pod.metadata.name = name.into();
    pod.metadata.uid = format!("pod/default/{name}").into();
    pod.spec.scheduler_name = "default-scheduler".into();
    pod
}

fn with_priority(name: &str, priority: i32) -> Pod {
    let mut pod = pod(name);
    pod.spec.priority = Some(priority);
    pod
}

fn gated(name: &str) -> Pod {
    let mut pod = pod(name);
    *pod.spec.scheduling_gates = vec![PodSchedulingGate { name: "gate".into() }];
    pod
}

fn labeled(mut pod: Pod, key: &str, value: &str) -> Pod {
    pod.metadata.labels.insert(key.into(), value.into());
    pod
}

fn node(name: &str) -> Node {
    let mut node = Node::default();
    node.metadata.name = name.into();
    node
}

fn node_with(name: &str, label: &str, value: &str) -> Node {
    let mut node = node(name);
    node.metadata.labels.insert(label.into(), value.into());
    node
}

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}
