//! The DaemonSet controller, which runs one pod on every eligible node.
//!
//! Follows `pkg/controller/daemon/daemon_controller.go`, `update.go` and `util/daemonset_util.go`. The
//! scheduler binds the pods, each of which has a node affinity for its node's name. A rolling update either
//! deletes up to `maxUnavailable` old pods first, or creates up to `maxSurge` new pods beside them.

use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{
    Affinity, Node, NodeAffinity, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, Pod, TaintEffect,
    Toleration,
};
use schedscope_api::workloads::DaemonSetSpec;
use schedscope_scheduler::plugins::helper::taints::any_tolerates;

use super::availability::is_available;
use super::daemon_nodes::{DaemonNodes, NodeState, target};
use super::operations::{create_pod, delete_pod, free_name};
use super::ownership::{REVISION_HASH, TEMPLATE_GENERATION};
use super::store::{Managed, ObservedNodes};
use super::templates;
use crate::controllers::context::ControllerContext;
use crate::store::SandboxApi;
use crate::store::eviction::counts_as_ready;

/// Taints that every DaemonSet pod tolerates (`AddOrUpdateDaemonPodTolerations`).
const TOLERATED: &[(&str, &str)] = &[
    ("node.kubernetes.io/not-ready", "NoExecute"),
    ("node.kubernetes.io/unreachable", "NoExecute"),
    ("node.kubernetes.io/disk-pressure", "NoSchedule"),
    ("node.kubernetes.io/memory-pressure", "NoSchedule"),
    ("node.kubernetes.io/pid-pressure", "NoSchedule"),
    ("node.kubernetes.io/unschedulable", "NoSchedule"),
];

/// Builds the DaemonSet's pod for a node.
pub(super) fn pod_for(managed: &Managed, node: &Str, name: Str) -> Pod {
    let mut pod = pod_for_any_node(managed, name);
    pin(&mut pod, node);
    pod
}

/// Builds the DaemonSet's pod with the node affinity of its template.
pub(super) fn pod_for_any_node(managed: &Managed, name: Str) -> Pod {
    let mut pod = before_admission(managed, name);
    templates::admit(managed, &mut pod);
    pod
}

/// Builds the pod by which the controller selects the nodes.
fn before_admission(managed: &Managed, name: Str) -> Pod {
    let mut pod = templates::declared_pod(managed, name);
    templates::set_label(&mut pod, REVISION_HASH, managed.revision.clone());
    let generation = managed.workload.metadata.generation.to_string();
    templates::set_label(&mut pod, TEMPLATE_GENERATION, generation);

    let network = pod.spec.host_network.then_some(("node.kubernetes.io/network-unavailable", "NoSchedule"));
    for (key, effect) in TOLERATED.iter().copied().chain(network) {
        let existing = pod.spec.tolerations.iter_mut().find(|it| *it.key == *key && it.effect == effect);
        let toleration = Toleration {
            key: Str::from(key),
            operator: "Exists".to_owned(),
            effect: effect.to_owned(),
            ..Toleration::default()
        };
        match existing {
            Some(existing) => *existing = toleration,
            None => pod.spec.tolerations.push(toleration),
        }
    }

    pod
}

/// Replaces the required node affinity with one that matches only `node`
/// (`ReplaceDaemonSetPodNodeNameNodeAffinity`).
fn pin(pod: &mut Pod, node: &Str) {
    let by_name = NodeSelectorRequirement {
        key: "metadata.name".to_owned(),
        operator: "In".to_owned(),
        values: vec![node.to_string()],
    };
    let affinity = pod.spec.affinity.get_or_insert_with(Affinity::default);
    let affinity = affinity.node_affinity.get_or_insert_with(NodeAffinity::default);
    let required = affinity.required.get_or_insert_with(NodeSelector::default);
    required.node_selector_terms =
        vec![NodeSelectorTerm { match_fields: vec![by_name], ..NodeSelectorTerm::default() }];
}

/// Decides on which nodes a DaemonSet runs (`NodeShouldRunDaemonPod`).
pub(super) struct Eligibility {
    pod: Pod,
    observed: Option<Arc<ObservedNodes>>,
}

impl Eligibility {
    pub fn new(managed: &Managed) -> Self {
        let mut pod = before_admission(managed, Str::from(""));
        for (key, value) in &managed.project_selector {
            pod.spec.node_selector.insert(key.clone(), value.clone());
        }
        Self { pod, observed: managed.observed_nodes.clone() }
    }

    /// Whether an existing pod may stay on a node.
    fn may_keep_running(&self, node: &Node) -> bool {
        RequiredNodeAffinity::of(&self.pod).matches(node) && self.tolerates(node, &TaintEffect::NoExecute)
    }

    /// Whether a node should get a pod.
    pub(crate) fn should_run(&self, node: &Node) -> bool {
        self.may_keep_running(node)
            && self.tolerates(node, &TaintEffect::NoSchedule)
            && self.observed.as_ref().is_none_or(|nodes| nodes.includes(node))
    }

    fn tolerates(&self, node: &Node, effect: &TaintEffect) -> bool {
        let mut taints = node.spec.taints.iter().filter(|taint| taint.effect == *effect);
        taints.all(|taint| any_tolerates(&self.pod.spec.tolerations, taint, false))
    }
}

/// Returns the nodes that should run a pod.
pub(super) fn eligible_nodes<'a>(
    api: &'a SandboxApi,
    managed: &Managed,
) -> impl Iterator<Item = &'a Str> + use<'a> {
    let eligibility = Eligibility::new(managed);
    api.objects().nodes.values().filter(move |node| eligibility.should_run(node)).map(|node| node.name())
}

pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &DaemonSetSpec) {
    let known = managed.daemon_nodes.clone().filter(|nodes| nodes.has_kubelets == cx.api.has_kubelets());
    let rolling = &spec.update_strategy.rolling_update;
    let mut sync = DaemonSync {
        managed,
        nodes: known.unwrap_or_else(|| all_nodes(cx, managed)),
        eligibility: Eligibility::new(managed),
        is_rolling: spec.update_strategy.type_ != "OnDelete" && !managed.is_held,
        surges: rolling.max_surge.as_ref().and_then(|surge| surge.scaled(100, true)).is_some_and(|n| n > 0),
        can_create: true,
    };

    for node in std::mem::take(&mut sync.nodes.changed) {
        sync.visit(cx, &node);
    }

    let desired = i32::try_from(sync.nodes.eligible.len()).unwrap_or(i32::MAX);
    let limit = if sync.surges { rolling.max_surge.as_ref() } else { rolling.max_unavailable.as_ref() };
    let limit =
        limit.and_then(|limit| usize::try_from(limit.scaled(desired, true)?).ok()).unwrap_or(1).max(1);
    while sync.nodes.updating.len() < limit
        && let Some(node) = sync.nodes.outdated.get_min().cloned()
        && sync.start_update(cx, &node)
    {
        sync.nodes.set_state(&node, NodeState::Updating);
    }

    cx.workloads.edit(&managed.key(), |managed| {
        managed.desired = Some(desired);
        managed.daemon_nodes = Some(sync.nodes);
    });
}

/// Returns a record in which every node has changed.
fn all_nodes(cx: &ControllerContext<'_>, managed: &Managed) -> DaemonNodes {
    let changed = cx.api.objects().nodes.values().map(|node| node.name().clone()).collect();
    let mut nodes = DaemonNodes { has_kubelets: cx.api.has_kubelets(), changed, ..DaemonNodes::default() };
    for pod in cx.workloads.pods_of(cx.api, managed.uid()) {
        if let Some(node) = target(&pod) {
            nodes.observe_pod(&node, pod.key(), false);
        }
    }
    nodes
}

/// One sync of a DaemonSet.
struct DaemonSync<'a> {
    managed: &'a Managed,
    nodes: DaemonNodes,
    eligibility: Eligibility,
    /// Whether pods of old revisions are replaced.
    is_rolling: bool,
    /// Whether an old pod stays until the new one on its node is available.
    surges: bool,
    /// False once the creation of a pod has failed.
    can_create: bool,
}

impl DaemonSync<'_> {
    /// Returns the pods for a node, including the terminating ones, oldest first.
    fn pods_on(&self, cx: &ControllerContext<'_>, node: &Str) -> Vec<Arc<Pod>> {
        let is_owned = |pod: &&Arc<Pod>| {
            cx.workloads.controller_of(&pod.metadata).is_some_and(|owner| owner.uid() == self.managed.uid())
        };
        let mut pods: Vec<Arc<Pod>> = self.nodes.pods.pods(cx.api, node).filter(is_owned).cloned().collect();
        pods.sort_by_key(|pod| pod.metadata.creation_timestamp);
        pods
    }

    /// Creates and deletes the DaemonSet's pods for one node, except for the replacements that `maxUnavailable` and
    /// `maxSurge` limit.
    fn visit(&mut self, cx: &mut ControllerContext<'_>, name: &Str) {
        let node = cx.api.objects().node(name).cloned();
        let should_run = node.as_ref().is_some_and(|node| self.eligibility.should_run(node));
        self.nodes.set_eligible(name, should_run);

        let mut pods = self.pods_on(cx, name);
        if should_run && pods.is_empty() {
            self.create(cx, name);
        }

        let is_terminating = pods.iter().any(|pod| pod.is_terminating());
        pods.retain(|pod| !pod.is_terminating());
        let state = if node.as_ref().is_some_and(|node| self.eligibility.may_keep_running(node)) {
            self.visit_pods(cx, name, &pods, should_run, is_terminating)
        } else {
            // The pods that are bound to a deleted node are left to pod garbage collection.
            for pod in pods.iter().filter(|pod| node.is_some() || !pod.is_assigned()) {
                delete_pod(cx, self.managed, pod);
            }
            NodeState::Done
        };
        self.nodes.set_state(name, state);
    }

    /// Handles the active `pods` of a node on which they may run.
    fn visit_pods(
        &mut self,
        cx: &mut ControllerContext<'_>,
        node: &Str,
        pods: &[Arc<Pod>],
        should_run: bool,
        has_terminating: bool,
    ) -> NodeState {
        let managed = self.managed;
        let mut new = None;
        let mut old = None;
        for pod in pods {
            let has_any = new.is_some() || old.is_some();
            let slot = if !self.is_rolling || managed.is_updated(pod) { &mut new } else { &mut old };
            if slot.is_some() || (has_any && !self.surges) {
                delete_pod(cx, managed, pod);
            } else {
                *slot = Some(pod);
            }
        }

        let [is_new_available, is_old_available] = [new, old].map(|pod| {
            let is_available = pod.is_some_and(|pod| is_available(cx, managed, pod));
            // No event reports the end of `minReadySeconds`.
            if !is_available && pod.is_some_and(|pod| counts_as_ready(cx.api, pod)) {
                self.nodes.changed.insert(node.clone());
            }
            is_available
        });

        // Deleting an unavailable pod makes nothing worse, so no limit applies to it.
        if let Some(old) = old
            && (!is_old_available || is_new_available)
        {
            if self.surges && should_run && new.is_none() {
                self.create(cx, node);
            }
            delete_pod(cx, managed, old);
        }

        let is_updating = match (new, is_old_available) {
            _ if is_new_available => false,
            (None, true) if self.surges && !should_run => false,
            (None, true) => return NodeState::Outdated,
            (Some(_), true) => true,
            // `maxSurge` counts only the nodes that have two pods.
            (_, false) => !self.surges && (should_run || has_terminating || !pods.is_empty()),
        };
        if is_updating { NodeState::Updating } else { NodeState::Done }
    }

    /// Starts to replace the available old pod of a node. Returns false if that fails.
    fn start_update(&mut self, cx: &mut ControllerContext<'_>, node: &Str) -> bool {
        if self.surges {
            return self.create(cx, node);
        }
        for pod in self.pods_on(cx, node).iter().filter(|pod| !pod.is_terminating()) {
            delete_pod(cx, self.managed, pod);
        }
        true
    }

    /// Creates the pod for a node, and returns whether that succeeded. The next sync visits the node in either case.
    fn create(&mut self, cx: &mut ControllerContext<'_>, node: &Str) -> bool {
        self.nodes.changed.insert(node.clone());
        if self.can_create {
            let pod = pod_for(self.managed, node, free_name(cx, self.managed, ""));
            let key = pod.key();
            self.can_create = create_pod(cx, self.managed, pod);
            self.nodes.pods.update(node, key, !self.can_create);
        }
        self.can_create
    }
}
