//! A simple cluster autoscaler, which scales node groups up for unschedulable pods and removes unneeded
//! nodes.
//!
//! Follows the main rules of `kubernetes/autoscaler` (cluster-autoscaler). At most every 10 s, unschedulable
//! pods are evaluated by the scheduler's own plugins on clones of the scheduler with nodes of a group added.
//! The group that fits the most pods on the fewest nodes is scaled up. A node that is empty, or less than
//! half utilized with pods that fit elsewhere, is drained after a delay, respecting PodDisruptionBudgets, and
//! removed. Only one node is removed at a time. Not implemented: the price and priority expanders, balancing
//! of similar groups, and device utilization.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::NodeGroup;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Node, Pod, ResourceList};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, Quantity, Str, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_requests};
use schedscope_scheduler::framework::resource::names::{CPU, MEMORY};
use schedscope_scheduler::input::Input;

use super::disruption;
use super::pods::{changed_pod, is_active};
use super::settings::ControllerKind;
use super::workloads::new_nodes;
use super::workloads::store::WorkloadStore;
use super::workloads::templates::generated_name;
use crate::controllers::context::{Controller, ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::pod_replacement::is_controlled_by;
use crate::controllers::timers::{Timer, next_multiple};
use crate::edit::kubectl;
use crate::store::eviction::evict;
use crate::store::{Applied, SandboxApi};
use crate::trial_scheduler::TrialScheduler;

const NAME: &str = "cluster-autoscaler";

/// The label that names a node's group.
const GROUP_LABEL: &str = "sandbox.schedscope.dev/node-group";
/// Minimum interval between scans, in seconds (`--scan-interval`).
const SCAN_INTERVAL: u64 = 10;
/// Maximum number of pods considered per scan.
const MAX_PODS_PER_SCAN: usize = 100;

/// The autoscaler's node groups and state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Autoscaler {
    groups: BTreeMap<Str, Arc<NodeGroup>>,
    /// Nodes that were requested but have not joined yet, with their group.
    booting: BTreeMap<Str, Str>,
    /// Time since which each node has been unneeded.
    unneeded_since: BTreeMap<Str, Time>,
    /// Nodes that are removed as soon as they are empty.
    draining: BTreeSet<Str>,
    is_scan_due: bool,
}

/// New nodes of one group, and the number of pending pods that then fit.
struct ScaleUp {
    group: Str,
    n_nodes: u32,
    n_pods: usize,
}

/// The result of a scan.
struct Plan {
    scale_up: Option<ScaleUp>,
    /// Nodes that are currently unneeded.
    unneeded: Vec<Str>,
}

/// The status of a node group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeGroupRow {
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
fn is_unschedulable(pod: &Pod) -> bool {
    !pod.is_assigned()
        && is_active(pod)
        && pod.status.nominated_node_name.is_empty()
        && pod
            .condition("PodScheduled")
            .is_some_and(|condition| condition.status == "False" && condition.reason == "Unschedulable")
}

impl Controller for Autoscaler {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        if changed_pod(event).is_some() {
            self.schedule_scan(cx);
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        if matches!(item, Item::Node(_) | Item::Owner(_)) {
            self.schedule_scan(cx);
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        match timer {
            Timer::Boot(node) => self.register_node(cx, node),
            Timer::Scan => self.is_scan_due = cx.settings.is_enabled(ControllerKind::Autoscaler),
            _ => {}
        }
    }
}

impl Autoscaler {
    pub(super) fn has_pending_work(&self) -> bool {
        !self.booting.is_empty() || !self.draining.is_empty()
    }

    /// Runs a scan against the scheduler if one is due, and returns whether it was.
    pub(crate) fn scan(&mut self, cx: &mut ControllerContext<'_>, scheduler: &Scheduler) -> bool {
        let is_due = std::mem::take(&mut self.is_scan_due);
        if is_due {
            let plan = self.plan(scheduler, cx.api, cx.workloads);
            disruption::sync_all(cx);
            self.execute_plan(cx, plan);
        }
        is_due
    }

    fn n_booting(&self, group: &Str) -> usize {
        self.booting.values().filter(|name| *name == group).count()
    }

    /// Returns the number of nodes of a group, including those that are booting.
    fn target_size(&self, api: &SandboxApi, group: &Str) -> u32 {
        u32::try_from(self.nodes_of(api, group).count() + self.n_booting(group)).unwrap_or(u32::MAX)
    }

    pub(super) fn rows(&self, api: &SandboxApi) -> Vec<NodeGroupRow> {
        let row = |group: &Arc<NodeGroup>| NodeGroupRow {
            name: group.name().clone(),
            size: self.nodes_of(api, group.name()).count(),
            booting: self.n_booting(group.name()),
            bounds: (group.spec.min, group.spec.max),
        };
        self.groups.values().map(row).collect()
    }

    fn nodes_of<'a>(&'a self, api: &'a SandboxApi, group: &'a str) -> impl Iterator<Item = &'a Arc<Node>> {
        api.objects().nodes.values().filter(move |node| node.label(GROUP_LABEL) == Some(group))
    }

    /// Creates or updates a node group.
    pub(super) fn apply(&mut self, cx: &mut ControllerContext<'_>, group: NodeGroup) -> Applied {
        let name = group.name().clone();
        let group = Arc::new(group);
        let result = match self.groups.get(&name) {
            None => Applied::Created,
            Some(old) if *old == group => return Applied::Unchanged,
            Some(_) => Applied::Configured,
        };
        self.groups.insert(name, group);
        self.schedule_scan(cx);
        result
    }

    /// Schedules a scan after a change that may require or free a node.
    pub(super) fn schedule_scan(&self, cx: &mut ControllerContext<'_>) {
        if !self.groups.is_empty() {
            cx.timers.set_at_latest(Timer::Scan, next_multiple(cx.now, SCAN_INTERVAL));
        }
    }

    /// Plans scale-up and scale-down by simulating the scheduler with nodes added or removed.
    fn plan(&self, scheduler: &Scheduler, api: &SandboxApi, workloads: &WorkloadStore) -> Plan {
        let mut base = TrialScheduler::new(scheduler);
        for (name, group) in &self.booting {
            if let Some(group) = self.groups.get(group) {
                add_node(&mut base, node_of(group, name), workloads);
            }
        }
        let pods = api.objects().pods.values().filter(|pod| is_unschedulable(pod)).take(MAX_PODS_PER_SCAN);
        let waiting: Vec<Arc<Pod>> = pods.filter(|pod| base.schedule(pod).is_none()).cloned().collect();
        let options = self.groups.values().map(|group| {
            let max_nodes = group.spec.max.saturating_sub(self.target_size(api, group.name()));
            estimate_scale_up(&base, group, &waiting, max_nodes, workloads)
        });
        let scale_up = options.filter(|it| it.n_pods > 0).min_by_key(|it| (Reverse(it.n_pods), it.n_nodes));
        let is_stable = self.booting.is_empty() && waiting.is_empty();
        Plan { scale_up, unneeded: if is_stable { self.unneeded(scheduler, api) } else { Vec::new() } }
    }

    /// Returns the underutilized nodes whose pods fit elsewhere, in groups above their minimum size.
    fn unneeded(&self, scheduler: &Scheduler, api: &SandboxApi) -> Vec<Str> {
        let mut by_node: BTreeMap<&Str, Vec<&Arc<Pod>>> = BTreeMap::new();
        for pod in api.objects().pods.values().filter(|pod| pod.is_assigned() && is_active(pod)) {
            if !is_controlled_by(pod, "DaemonSet") {
                by_node.entry(&pod.spec.node_name).or_default().push(pod);
            }
        }

        let options = RequestOptions::from_gates(scheduler.gates());
        let mut unneeded = Vec::new();
        for group in self.groups.values() {
            let nodes: Vec<&Arc<Node>> = self.nodes_of(api, group.name()).collect();
            if nodes.len() <= group.spec.min as usize {
                continue;
            }
            for node in nodes {
                let pods = by_node.get(node.name()).map_or(&[][..], Vec::as_slice);
                let is_movable = |pod: &&Arc<Pod>| pod.metadata.controller().is_some();
                if !pods.iter().all(is_movable) || is_half_requested(node, pods.iter().copied(), options) {
                    continue;
                }

                let mut trial = TrialScheduler::new(scheduler);
                for pod in pods {
                    trial.handle(Input::Deleted(Object::Pod(Arc::clone(pod))));
                }
                trial.handle(Input::Deleted(Object::Node(Arc::clone(node))));
                let fits = pods.iter().all(|pod| {
                    let mut unbound = Pod::clone(pod);
                    unbound.spec.node_name = Str::from("");
                    trial.schedule(&Arc::new(unbound)).is_some()
                });
                if fits {
                    unneeded.push(node.name().clone());
                }
            }
        }

        unneeded
    }

    fn execute_plan(&mut self, cx: &mut ControllerContext<'_>, plan: Plan) {
        for group in self.groups.values().cloned().collect::<Vec<_>>() {
            let checked = cx.api.quota.limit.check_node_group(&group);
            if let Err(error) = cx.api.quota.record(checked) {
                let key = NamespacedName::cluster(group.name().clone());
                let event = EventMessage::warning("FailedScaleUp", error.to_string());
                cx.log_event(NAME, "NodeGroup", &key, event);
                continue;
            }

            let missing = group.spec.min.saturating_sub(self.target_size(cx.api, group.name()));
            self.boot(cx, &group, missing, "its group is below its minimum size");
        }

        if let Some(ScaleUp { group: name, n_nodes, n_pods }) = plan.scale_up
            && let Some(group) = self.groups.get(&name).cloned()
        {
            let for_pods = if n_pods == 1 {
                "1 pod needs it".to_owned()
            } else {
                format!("{n_pods} pods need such nodes")
            };
            self.boot(cx, &group, n_nodes, &for_pods);
            self.schedule_scan(cx);
        }

        self.unneeded_since.retain(|node, _| plan.unneeded.contains(node));
        for node in &plan.unneeded {
            let since = *self.unneeded_since.entry(node.clone()).or_insert(cx.now);
            let Some(group) = self.group_of(cx.api, node) else { continue };
            let due = since + Duration::from_secs(group.spec.idle_seconds.unwrap_or(600));

            if due > cx.now {
                cx.timers.set_at_latest(Timer::Scan, due);
            } else if self.draining.is_empty() && kubectl::cordon(cx.api, node).is_ok() {
                self.draining.insert(node.clone());
                self.unneeded_since.remove(node);
                let event = EventMessage::progress("ScaleDown", "is unneeded: draining it for removal");
                cx.log_node_event(NAME, node, event);
            }
        }

        self.remove_drained_nodes(cx);
    }

    /// Evicts the pods of nodes that are being removed, and deletes those nodes once they are empty.
    fn remove_drained_nodes(&mut self, cx: &mut ControllerContext<'_>) {
        for node in self.draining.clone() {
            if !cx.api.objects().node(&node).is_some_and(|node| node.spec.unschedulable) {
                // The node was deleted or uncordoned.
                self.draining.remove(&node);
                continue;
            }

            let pods = cx.pods_on(&node);
            let remaining: Vec<&Arc<Pod>> =
                pods.iter().filter(|pod| !is_controlled_by(pod, "DaemonSet")).collect();
            for pod in remaining.iter().filter(|pod| !pod.is_terminating()) {
                let event = match evict(cx.api, &pod.key(), None, cx.now) {
                    Ok(()) => {
                        cx.replace_on_deletion(pod);
                        EventMessage::progress("Evicted", format!("is evicted from {node}"))
                    }
                    Err(error) => EventMessage::warning("EvictionRefused", error.to_string()),
                };
                cx.log_event(NAME, "Pod", &pod.key(), event);
            }

            if remaining.is_empty() && kubectl::delete_node(cx.api, &node).is_ok() {
                self.draining.remove(&node);
                let event = EventMessage::progress("ScaledDown", "was removed: it was unneeded");
                cx.log_node_event(NAME, &node, event);
            }
            self.schedule_scan(cx);
        }
    }

    fn group_of(&self, api: &SandboxApi, node: &Str) -> Option<&Arc<NodeGroup>> {
        self.groups.get(api.objects().node(node)?.label(GROUP_LABEL)?)
    }

    fn boot(&mut self, cx: &mut ControllerContext<'_>, group: &NodeGroup, count: u32, cause: &str) {
        for _ in 0..count {
            let name = loop {
                let name = generated_name(cx.rng, &format!("{}-", group.name()));
                if cx.api.objects().node(&name).is_none() && !self.booting.contains_key(&name) {
                    break name;
                }
            };
            let seconds = group.spec.boot_seconds.unwrap_or(60);
            cx.timers.set(Timer::Boot(name.clone()), cx.now + Duration::from_secs(seconds));
            self.booting.insert(name.clone(), group.name().clone());
            let note = format!("is requested: {cause}; provisioning takes {seconds} s");
            cx.log_node_event(NAME, &name, EventMessage::progress("ScaleUp", note));
        }
    }

    /// Adds a node that has finished booting to the cluster.
    fn register_node(&mut self, cx: &mut ControllerContext<'_>, name: &Str) {
        let group = self.booting.remove(name).and_then(|group| self.groups.get(&group));
        let Some(group) = group else { return };
        let node = node_of(group, name);
        let created = cx.api.create(node.clone().into(), cx.now);
        let event = match &created {
            Ok(_) => {
                EventMessage::progress("NodeJoined", format!("joined the cluster in group {}", group.name()))
            }
            Err(error) => EventMessage::warning("RegistrationFailed", error.to_string()),
        };
        cx.log_node_event(NAME, name, event);
        if created.is_ok() {
            new_nodes::create_pods(cx, &node);
        }
    }
}

/// Returns how many of `pods` fit after adding up to `max_nodes` nodes of a group, and how many nodes that takes.
fn estimate_scale_up(
    base: &TrialScheduler,
    group: &NodeGroup,
    pods: &[Arc<Pod>],
    max_nodes: u32,
    workloads: &WorkloadStore,
) -> ScaleUp {
    let mut trial = base.clone();
    let mut n_pods = 0;
    let mut n_nodes = 0;

    for pod in pods {
        if trial.schedule(pod).is_some() {
            n_pods += 1;
            continue;
        }
        if n_nodes >= max_nodes {
            continue;
        }

        // A node is added only if the pod then fits.
        let name = Str::from(format!("{}-new-{n_nodes}", group.name()));
        let mut larger = trial.clone();
        add_node(&mut larger, node_of(group, &name), workloads);
        if larger.schedule(pod).is_some() {
            trial = larger;
            n_pods += 1;
            n_nodes += 1;
        }
    }

    ScaleUp { group: group.name().clone(), n_nodes, n_pods }
}

/// Builds a node from a group's template.
fn node_of(group: &NodeGroup, name: &Str) -> Node {
    let mut node = group.spec.template.clone();
    node.metadata.name = name.clone();
    node.metadata.labels.insert(Str::from(GROUP_LABEL), group.name().clone());
    node.metadata.labels.insert(Str::from(HOSTNAME), name.clone());
    if node.status.allocatable.is_empty() {
        node.status.allocatable = node.status.capacity.clone();
    }
    if node.status.capacity.is_empty() {
        node.status.capacity = node.status.allocatable.clone();
    }
    node
}

/// Returns whether `pods` request at least half of a node's CPU or memory. With the default
/// `--scale-down-utilization-threshold`, cluster-autoscaler keeps such a node.
pub fn is_half_requested<'a>(
    node: &Node,
    pods: impl IntoIterator<Item = &'a Arc<Pod>>,
    options: RequestOptions,
) -> bool {
    let requests: Vec<_> = pods.into_iter().map(|pod| pod_requests(pod, options, None)).collect();

    [CPU, MEMORY].into_iter().any(|resource| {
        let amount = |list: &ResourceList| list.get(resource).copied().unwrap_or_default();
        let requested = requests.iter().fold(Quantity::default(), |sum, list| sum + amount(list));
        !requested.is_zero() && requested + requested >= amount(&node.status.allocatable)
    })
}

fn add_node(trial: &mut TrialScheduler, node: Node, workloads: &WorkloadStore) {
    let daemons = new_nodes::expected_pods(workloads, &node);
    trial.add_node(node, daemons);
}
