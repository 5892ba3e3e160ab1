//! Tries pods in a state that the cluster does not have, such as with the nodes that an autoscaler could add.

use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Object, Str};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::full_evaluation::Rejection;
use schedscope_scheduler::input::{Command, Input};

/// A clone of a scheduler, whose effects are discarded.
#[derive(Clone, Debug)]
pub struct TrialScheduler {
    scheduler: Scheduler,
}

impl TrialScheduler {
    /// Clones a scheduler. The clone shares all objects.
    pub fn new(scheduler: &Scheduler) -> Self {
        let mut scheduler = scheduler.clone();
        scheduler.set_tracing(false);
        scheduler.disable_metrics();
        Self { scheduler }
    }

    /// Returns the clone with the inputs so far.
    pub const fn scheduler(&self) -> &Scheduler {
        &self.scheduler
    }

    /// Passes an input to the clone.
    pub fn handle(&mut self, input: Input) {
        self.scheduler.handle(self.scheduler.now(), input);
        while self.scheduler.poll_effect().is_some() {}
    }

    /// Moves all queued pods to activeQ. Otherwise each added node runs the queueing hints of each unschedulable pod.
    pub fn activate_all(&mut self) {
        let pods = self.scheduler.objects().pods.unassigned().values().cloned().collect();
        self.handle(Input::Command(Command::Activate(pods)));
    }

    /// Adds a node that runs `daemons`. An autoscaler counts all of them, whether or not they fit.
    pub fn add_node(&mut self, node: Node, daemons: Vec<Pod>) {
        let name = node.name().clone();
        self.handle(Input::Added(node.into()));
        for mut pod in daemons {
            pod.spec.node_name = name.clone();
            self.handle(Input::Added(pod.into()));
        }
    }

    /// Returns the node that the scheduler would select for a pod.
    pub fn select_node(&mut self, pod: &Arc<Pod>) -> Option<Str> {
        // Otherwise each evaluation would rebuild the snapshot.
        if !self.scheduler.is_in_cycle() {
            self.scheduler.update_snapshot();
        }
        self.scheduler.evaluated_node(pod)
    }

    /// Like [`Self::select_node`], and assigns the pod to the node in the clone.
    pub fn schedule(&mut self, pod: &Arc<Pod>) -> Option<Str> {
        let node = self.select_node(pod)?;
        let mut bound = Pod::clone(pod);
        bound.spec.node_name = node.clone();
        let exists = self.scheduler.objects().pods.contains_key(&pod.key());
        let bound = Object::from(bound);
        let old = Object::Pod(Arc::clone(pod));
        self.handle(if exists { Input::Updated { old, new: bound } } else { Input::Added(bound) });
        Some(node)
    }

    /// Returns each plugin's rejection of a node for a pod. Empty if the pod fits, or if the node or the pod's profile
    /// does not exist.
    pub fn into_rejections(self, pod: &Arc<Pod>, node: &Str) -> Vec<Rejection> {
        self.scheduler.into_rejections(pod, node).unwrap_or_default()
    }
}
