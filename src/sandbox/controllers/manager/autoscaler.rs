//! A simple cluster autoscaler, which scales node groups up for unschedulable pods and removes unneeded
//! nodes.
//!
//! Follows the main rules of `kubernetes/autoscaler` (cluster-autoscaler). At most every 10 s, unschedulable
//! pods are evaluated by the scheduler's own plugins on clones of the scheduler with nodes of a group added.
//! The group that fits the most pods on the fewest nodes is scaled up. A node that is empty, or less than
//! half utilized with pods that fit elsewhere, is drained after a delay, respecting PodDisruptionBudgets, and
//! removed. Only one node is removed at a time. Not implemented: the price and priority expanders, balancing
//! of similar groups, and device utilization.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_api::workloads::NodeGroup;
use schedscope_api::{Duration, NamespacedName, Object, Str, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::trace::CycleOutcome;

use super::ControllerContext;
use super::pods::is_active;
use super::timers::Timer;
use crate::controllers::EventMessage;
use crate::store::SandboxApi;
use crate::store::eviction::evict;

const NAME: &str = "cluster-autoscaler";

/// The label that names a node's group.
pub(super) const GROUP_LABEL: &str = "sandbox.schedscope.dev/node-group";
/// Minimum interval between scans, in seconds (`--scan-interval`).
const SCAN_INTERVAL: u64 = 10;
/// Maximum number of pods considered per scan.
const PODS_MAX: usize = 100;
/// Utilization, in percent, below which a node may be removed (`--scale-down-utilization-threshold`).
const USED_MAX: i64 = 50;

/// The autoscaler's node groups and state.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Autoscaler {
    groups: BTreeMap<Str, Arc<NodeGroup>>,
    /// Nodes that were requested but have not joined yet, with their group.
    booting: BTreeMap<Str, Str>,
    /// Time since which each node has been unneeded.
    idle: BTreeMap<Str, Time>,
    /// Nodes that are removed as soon as they are empty.
    leaving: BTreeMap<Str, Str>,
    /// Whether a scan is due.
    pub(super) is_scan_due: bool,
}

/// The result of a scan.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Plan {
    /// The group to scale up, the number of nodes to add, and the number of pods that they fit.
    grow: Option<(Str, u32, usize)>,
    /// Nodes that are currently unneeded.
    unneeded: Vec<Str>,
}

/// The status of a node group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRow {
    /// Name of the group.
    pub name: Str,
    /// Current number of nodes.
    pub size: usize,
    /// Number of nodes that were requested but have not joined yet.
    pub booting: usize,
    /// Minimum and maximum size.
    pub bounds: (u32, u32),
}

/// Whether the pod is marked Unschedulable and has no nominated node.
fn is_rejected(pod: &Pod) -> bool {
    !pod.is_assigned()
        && is_active(pod)
        && pod.status.nominated_node_name.is_empty()
        && pod
            .condition("PodScheduled")
            .is_some_and(|condition| condition.status == "False" && condition.reason == "Unschedulable")
}

impl Autoscaler {
    pub(super) fn is_idle(&self) -> bool {
        self.booting.is_empty() && self.leaving.is_empty()
    }

    pub(super) fn rows(&self, api: &SandboxApi) -> Vec<GroupRow> {
        let row = |group: &Arc<NodeGroup>| GroupRow {
            name: group.name().clone(),
            size: self.nodes_of(api, group.name()).count(),
            booting: self.booting.values().filter(|of| *of == group.name()).count(),
            bounds: (group.spec.min, group.spec.max),
        };
        self.groups.values().map(row).collect()
    }

    fn nodes_of<'a>(&'a self, api: &'a SandboxApi, group: &'a str) -> impl Iterator<Item = &'a Arc<Node>> {
        api.objects().nodes.values().filter(move |node| node.label(GROUP_LABEL) == Some(group))
    }

    /// Creates or updates a node group.
    pub(super) fn apply(&mut self, cx: &mut ControllerContext<'_>, group: NodeGroup) -> &'static str {
        let name = group.name().clone();
        let group = Arc::new(group);
        let said = match self.groups.get(&name) {
            None => "created",
            Some(known) if *known == group => return "unchanged",
            Some(_) => "configured",
        };
        self.groups.insert(name, group);
        self.schedule_scan(cx);
        said
    }

    /// Schedules a scan after a change that may require or free a node.
    pub(super) fn schedule_scan(&self, cx: &mut ControllerContext<'_>) {
        if !self.groups.is_empty() {
            let seconds = cx.now.as_nanos() / 1_000_000_000;
            let turn = Time::from_secs((seconds / SCAN_INTERVAL + 1) * SCAN_INTERVAL);
            cx.timer_queue.set_by(Timer::Scan, turn);
        }
    }

    /// Plans scale-up and scale-down by simulating the scheduler with nodes added or removed.
    pub(super) fn plan(&self, scheduler: &Scheduler, api: &SandboxApi) -> Plan {
        let mut base = PlacementSimulator::new(scheduler);
        for (name, group) in &self.booting {
            if let Some(group) = self.groups.get(group) {
                base.add_node(node_of(group, name));
            }
        }
        let pods = api.objects().pods.values().filter(|pod| is_rejected(pod)).take(PODS_MAX);
        let waiting: Vec<Arc<Pod>> = pods.filter(|pod| base.place(pod).is_none()).cloned().collect();
        let mut best: Option<(usize, u32, Str)> = None;
        for group in self.groups.values() {
            let there = self.nodes_of(api, group.name()).count();
            let there = there + self.booting.values().filter(|of| *of == group.name()).count();
            let room = group.spec.max.saturating_sub(u32::try_from(there).unwrap_or(u32::MAX));
            let (n_pods, n_nodes) = estimate_scale_up(&base, group, &waiting, room);
            let is_better = best
                .as_ref()
                .is_none_or(|(pods, nodes, _)| n_pods > *pods || (n_pods == *pods && n_nodes < *nodes));
            if n_pods > 0 && is_better {
                best = Some((n_pods, n_nodes, group.name().clone()));
            }
        }
        let grow = best.map(|(pods, nodes, name)| (name, nodes, pods));
        let unneeded = if grow.is_some() || !self.booting.is_empty() || !waiting.is_empty() {
            Vec::new()
        } else {
            self.unneeded(scheduler, api)
        };
        Plan { grow, unneeded }
    }

    /// Returns the underutilized nodes whose pods fit elsewhere, in groups above their minimum size.
    fn unneeded(&self, scheduler: &Scheduler, api: &SandboxApi) -> Vec<Str> {
        let mut unneeded = Vec::new();
        let mut by_node: BTreeMap<&Str, Vec<&Arc<Pod>>> = BTreeMap::new();
        for pod in api.objects().pods.values().filter(|pod| pod.is_assigned() && is_active(pod)) {
            if pod.metadata.controller().is_none_or(|owner| owner.kind != "DaemonSet") {
                by_node.entry(&pod.spec.node_name).or_default().push(pod);
            }
        }
        for group in self.groups.values() {
            let nodes: Vec<&Arc<Node>> = self.nodes_of(api, group.name()).collect();
            if nodes.len() <= group.spec.min as usize {
                continue;
            }
            for node in nodes {
                let pods = by_node.get(node.name()).map_or(&[][..], Vec::as_slice);
                let is_movable = |pod: &&Arc<Pod>| pod.metadata.controller().is_some();
                if !pods.iter().all(is_movable) || used(node, pods) >= USED_MAX {
                    continue;
                }
                let mut trial = PlacementSimulator::new(scheduler);
                for pod in pods {
                    trial.handle(Input::Deleted(Object::Pod(Arc::clone(pod))));
                }
                trial.handle(Input::Deleted(Object::Node(Arc::clone(node))));
                let fits = pods.iter().all(|pod| {
                    let mut free = Pod::clone(pod);
                    free.spec.node_name = Str::from("");
                    trial.place(&Arc::new(free)).is_some()
                });
                if fits {
                    unneeded.push(node.name().clone());
                }
            }
        }
        unneeded
    }

    /// Executes a plan.
    pub(super) fn execute_plan(&mut self, cx: &mut ControllerContext<'_>, plan: Plan) {
        for group in self.groups.values().cloned().collect::<Vec<_>>() {
            let checked = cx.api.quota.limit.check_node_group(&group);
            if let Err(error) = cx.api.quota.record(checked) {
                let key = NamespacedName::cluster(group.name().clone());
                cx.log_event(
                    NAME,
                    "NodeGroup",
                    &key,
                    EventMessage::failed("FailedScaleUp", error.to_string()),
                );
                continue;
            }
            let there = self.nodes_of(cx.api, group.name()).count();
            let there = there + self.booting.values().filter(|of| *of == group.name()).count();
            let missing = group.spec.min.saturating_sub(u32::try_from(there).unwrap_or(u32::MAX));
            self.boot(cx, &group, missing, "its group is below its minimum size");
        }
        if let Some((name, nodes, pods)) = plan.grow
            && let Some(group) = self.groups.get(&name).cloned()
        {
            let for_pods =
                if pods == 1 { "1 pod needs it".to_owned() } else { format!("{pods} pods need such nodes") };
            self.boot(cx, &group, nodes, &for_pods);
            self.schedule_scan(cx);
        }
        self.idle.retain(|node, _| plan.unneeded.contains(node));
        for node in &plan.unneeded {
            let now = cx.now;
            let since = *self.idle.entry(node.clone()).or_insert(now);
            let Some(group) = self.group_of(cx.api, node) else { continue };
            let due = since + Duration::from_secs(group.spec.idle_seconds.unwrap_or(600));
            if due > now {
                cx.timer_queue.set_by(Timer::Scan, due);
            } else if self.leaving.is_empty() && cx.api.cordon(node).is_ok() {
                self.leaving.insert(node.clone(), group.name().clone());
                self.idle.remove(node);
                let said = EventMessage::done("ScaleDown", "is unneeded: draining it for removal");
                cx.log_event(NAME, "Node", &NamespacedName::cluster(node.clone()), said);
            }
        }
        self.empty(cx);
    }

    /// Evicts the pods of nodes that are being removed, and deletes those nodes once they are empty.
    pub(super) fn empty(&mut self, cx: &mut ControllerContext<'_>) {
        for node in self.leaving.keys().cloned().collect::<Vec<_>>() {
            if !cx.api.objects().node(&node).is_some_and(|node| node.spec.unschedulable) {
                // The node was deleted or uncordoned.
                self.leaving.remove(&node);
                continue;
            }
            let pods = cx.pods_on(&node);
            let is_of_daemon_set =
                |pod: &Pod| pod.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet");
            let left: Vec<&Arc<Pod>> = pods.iter().filter(|pod| !is_of_daemon_set(pod)).collect();
            for pod in left.iter().filter(|pod| !pod.is_terminating()) {
                if let Err(error) = evict(cx.api, &pod.key(), None, cx.now) {
                    cx.log_event(
                        NAME,
                        "Pod",
                        &pod.key(),
                        EventMessage::failed("EvictionRefused", error.to_string()),
                    );
                }
            }
            if left.is_empty() {
                self.leaving.remove(&node);
                let _ = cx.api.delete_node(&node);
                let said = EventMessage::done("ScaledDown", "was removed: it was unneeded");
                cx.log_event(NAME, "Node", &NamespacedName::cluster(node.clone()), said);
            }
            self.schedule_scan(cx);
        }
    }

    fn group_of(&self, api: &SandboxApi, node: &Str) -> Option<Arc<NodeGroup>> {
        let label = api.objects().node(node)?.label(GROUP_LABEL)?.to_owned();
        self.groups.get(label.as_str()).cloned()
    }

    fn boot(&mut self, cx: &mut ControllerContext<'_>, group: &NodeGroup, count: u32, why: &str) {
        for _ in 0..count {
            let name = loop {
                let name = super::workloads::templates::generated_name(cx.rng, &format!("{}-", group.name()));
                if cx.api.objects().node(&name).is_none() && !self.booting.contains_key(&name) {
                    break name;
                }
            };
            let seconds = group.spec.boot_seconds.unwrap_or(60);
            cx.timer_queue.set(Timer::Boot(name.clone()), cx.now + Duration::from_secs(seconds));
            self.booting.insert(name.clone(), group.name().clone());
            let said =
                EventMessage::done("ScaleUp", format!("is requested: {why}; provisioning takes {seconds} s"));
            cx.log_event(NAME, "Node", &NamespacedName::cluster(name), said);
        }
    }

    /// Adds a node that has finished booting to the cluster.
    pub(super) fn joins(&mut self, cx: &mut ControllerContext<'_>, name: &Str) {
        let group = self.booting.remove(name).and_then(|group| self.groups.get(&group));
        let Some(group) = group else { return };
        // The name was unused when it was generated.
        let _ = cx.api.create(node_of(group, name).into(), cx.now);
        let said = EventMessage::done("NodeJoined", format!("joined the cluster in group {}", group.name()));
        cx.log_event(NAME, "Node", &NamespacedName::cluster(name.clone()), said);
    }
}

/// Returns how many of `pods` fit after adding up to `room` nodes of a group, and how many nodes that takes.
fn estimate_scale_up(
    base: &PlacementSimulator,
    group: &NodeGroup,
    pods: &[Arc<Pod>],
    room: u32,
) -> (usize, u32) {
    let mut trial = base.clone();
    let (mut n_pods, mut n_nodes) = (0, 0);
    for pod in pods {
        if trial.place(pod).is_some() {
            n_pods += 1;
            continue;
        }
        if n_nodes >= room {
            continue;
        }
        let mut larger = trial.clone();
        larger.add_node(node_of(group, &Str::from(format!("{}-new-{n_nodes}", group.name()))));
        if larger.place(pod).is_some() {
            trial = larger;
            n_pods += 1;
            n_nodes += 1;
        }
    }
    (n_pods, n_nodes)
}

/// Builds a node from a group's template.
fn node_of(group: &NodeGroup, name: &Str) -> Node {
    let mut node = group.spec.template.clone();
    node.metadata.name = name.clone();
    node.metadata.labels.insert(Str::from(GROUP_LABEL), group.name().clone());
    node.metadata.labels.insert(Str::from("kubernetes.io/hostname"), name.clone());
    if node.status.allocatable.is_empty() {
        node.status.allocatable = node.status.capacity.clone();
    }
    if node.status.capacity.is_empty() {
        node.status.capacity = node.status.allocatable.clone();
    }
    node
}

/// Returns the higher of a node's CPU and memory request utilization, in percent.
fn used(node: &Node, pods: &[&Arc<Pod>]) -> i64 {
    let part = |resource: &str| {
        let all = node.status.allocatable.get(resource).map_or(0, |amount| amount.milli_value());
        let requests = pods.iter().flat_map(|pod| &pod.spec.containers);
        let amounts = requests.filter_map(|container| container.resources.requests.get(resource));
        let sum: i64 = amounts.map(|amount| amount.milli_value()).fold(0, i64::saturating_add);
        if all > 0 { sum.saturating_mul(100) / all } else { 0 }
    };
    part("cpu").max(part("memory"))
}

/// A clone of the scheduler for simulating placements.
#[derive(Clone)]
struct PlacementSimulator {
    scheduler: Scheduler,
    now: Time,
}

impl PlacementSimulator {
    fn new(scheduler: &Scheduler) -> Self {
        let mut trial = Self { scheduler: scheduler.clone(), now: scheduler.now() };
        trial.scheduler.set_tracing(false);
        trial
    }

    fn handle(&mut self, input: Input) {
        self.scheduler.handle(self.now, input);
        while self.scheduler.poll_effect().is_some() {}
    }

    fn add_node(&mut self, node: Node) {
        self.handle(Input::Added(node.into()));
    }

    /// Returns the node that the scheduler would select for a pod, and assigns the pod to it in the clone.
    fn place(&mut self, pod: &Arc<Pod>) -> Option<Str> {
        let trace = self.scheduler.evaluate(pod)?;
        let CycleOutcome::Tried { node } = trace.outcome else { return None };
        let mut there = Pod::clone(pod);
        there.spec.node_name = node.clone();
        let is_known = self.scheduler.objects().pods.contains_key(&pod.key());
        let there = Object::from(there);
        if is_known {
            self.handle(Input::Updated { old: Object::Pod(Arc::clone(pod)), new: there });
        } else {
            self.handle(Input::Added(there));
        }
        Some(node)
    }
}
