//! Candidate fixes that evict other pods.

use schedscope_api::objects::{Labels, Pod};
use schedscope_api::shell::ShellCommand;
use schedscope_api::{NamespacedName, ObjectStore, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::store::eviction::covers;
use schedscope_scheduler::framework::resource::names as resources;
use schedscope_scheduler::framework::{NodeInfo, PodAffinityTerms, PodInfo, host_ports};

use super::change::{Change, ChangeKind};
use super::context::Context;
use crate::explain::{Demand, amount_of, uses_host_port};

/// Maximum number of pods that one change evicts.
const N_PODS: usize = 6;

fn can_evict(cx: &Context<'_>, info: &PodInfo) -> bool {
    // Do not evict a pod that was pending at the start and was only scheduled in the simulation.
    let was_bound = cx.start.pods.get(&info.pod.key()).is_some_and(|pod| pod.is_assigned());
    let is_daemon = info.pod.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet");
    let is_static = info.pod.metadata.controller().is_some_and(|owner| owner.kind == "Node");
    was_bound && !is_daemon && !is_static && !info.pod.is_terminating()
}

fn amount(info: &PodInfo, resource: &str) -> i64 {
    if resource == resources::PODS { 1 } else { amount_of(&info.resources.requests, resource) }
}

/// Proposes evicting the least important pods of a node that free enough resources.
pub(super) fn evict_for_resources(cx: &Context<'_>, node: &NodeInfo, missing: &[Demand]) -> Option<Change> {
    let mut pods: Vec<&PodInfo> =
        node.pods().iter().map(AsRef::as_ref).filter(|info| can_evict(cx, info)).collect();
    // Sort by lowest priority, then by the amount of the missing resources freed.
    let frees = |info: &PodInfo| -> i64 { missing.iter().map(|demand| amount(info, &demand.resource)).sum() };
    pods.sort_by_key(|info| (info.pod.priority(), std::cmp::Reverse(frees(info)), info.pod.key()));
    let is_enough = |chosen: &[&PodInfo]| {
        let freed = |resource: &str| -> i64 { chosen.iter().map(|info| amount(info, resource)).sum() };
        missing.iter().all(|demand| freed(&demand.resource) >= demand.shortfall())
    };
    let mut chosen: Vec<&PodInfo> = Vec::new();
    for info in pods {
        if is_enough(&chosen) {
            break;
        }
        if frees(info) > 0 {
            chosen.push(info);
        }
    }
    if !is_enough(&chosen) {
        return None;
    }
    // Reprieve the pods that are not needed, most important first.
    for at in (0..chosen.len()).rev() {
        let mut fewer = chosen.clone();
        fewer.remove(at);
        if is_enough(&fewer) {
            chosen = fewer;
        }
    }
    (!chosen.is_empty() && chosen.len() <= N_PODS).then(|| evict(cx, &chosen))
}

/// Returns a change that evicts pods, with the sum of their eviction costs.
fn evict(cx: &Context<'_>, pods: &[&PodInfo]) -> Change {
    let keys: Vec<NamespacedName> = pods.iter().map(|info| info.pod.key()).collect();
    let names: Vec<String> = keys.iter().map(ToString::to_string).collect();
    let delete = |key: &NamespacedName| {
        ShellCommand::kubectl("delete").object("pod", &key.name).namespace(&key.namespace)
    };
    let commands = keys.iter().map(delete).collect();
    let node = pods.first().map_or("", |info| &*info.pod.spec.node_name);
    let edits = keys.iter().cloned().map(Edit::DeletePod).collect();
    let description = format!("evict {} from {node}", names.join(", "));
    let cost = pods.iter().map(|info| eviction_cost(cx, &info.pod)).sum();
    Change { evicts: keys, ..Change::for_cluster(ChangeKind::EvictPods, description, cost, edits, commands) }
}

fn eviction_cost(cx: &Context<'_>, pod: &Pod) -> u32 {
    let priority = if pod.priority() >= cx.pod.priority() { 3 } else { 0 };
    let system = if &*pod.metadata.namespace == "kube-system" { 10 } else { 0 };
    let mut budgets = cx.objects.pod_disruption_budgets.values();
    let is_protected = budgets.any(|budget| budget.status.disruptions_allowed <= 0 && covers(budget)(pod));
    4 + priority + system + if is_protected { 5 } else { 0 }
}

/// Proposes evicting the pods that use the host ports that the pod requires.
pub(super) fn evict_port_holders(cx: &Context<'_>, node: &NodeInfo) -> Option<Change> {
    let ports = host_ports(cx.pod);
    let holds = |info: &&PodInfo| ports.iter().any(|port| uses_host_port(&info.pod, port));
    let holders: Vec<&PodInfo> = node.pods().iter().map(AsRef::as_ref).filter(holds).collect();
    let are_evictable = holders.iter().all(|info| can_evict(cx, info));
    (!holders.is_empty() && are_evictable && holders.len() <= N_PODS).then(|| evict(cx, &holders))
}

/// Proposes evicting the least important pod that holds a scarce resource, such as a volume. Prefers this
/// node and falls back to any node.
pub(super) fn evict_resource_holder(
    cx: &Context<'_>,
    node: &NodeInfo,
    resource: &str,
    holds: impl Fn(&PodInfo) -> bool,
) -> Vec<Change> {
    let least_important = |node: &NodeInfo| {
        let pods = node.pods().iter().filter(|info| can_evict(cx, info) && holds(info));
        pods.min_by_key(|info| (info.pod.priority(), info.pod.key())).cloned()
    };
    let holder = least_important(node).or_else(|| {
        let elsewhere = cx.trace.nodes().iter().filter_map(|node| least_important(node));
        elsewhere.min_by_key(|info| (info.pod.priority(), info.pod.key()))
    });
    let Some(holder) = holder else { return Vec::new() };
    let change = evict(cx, &[&holder]);
    let description = format!("{}, which frees {resource}", change.description);
    vec![Change { description, cost: change.cost + 2, ..change }]
}

/// Evaluates required anti-affinity between the pod and other pods.
pub(super) struct AntiAffinityCheck<'a> {
    pod: &'a Pod,
    terms: Option<PodAffinityTerms>,
    objects: &'a ObjectStore,
}

impl AntiAffinityCheck<'_> {
    fn labels_of(&self, namespace: &str) -> Labels {
        let key = NamespacedName::cluster(namespace);
        self.objects
            .namespaces
            .get(&key)
            .map(|namespace| namespace.metadata.labels.clone())
            .unwrap_or_default()
    }

    fn has_term(&self, terms: Option<&PodAffinityTerms>, target: &Pod, topology: &str) -> bool {
        let namespace = &target.metadata.namespace;
        let namespace_labels = self.labels_of(namespace);
        terms.is_some_and(|terms| {
            terms.required_anti_affinity.iter().any(|term| {
                **term.topology_key() == *topology
                    && term.matches(namespace, &target.metadata.labels, &namespace_labels)
            })
        })
    }

    /// Returns whether the pod has an anti-affinity term that matches `other`.
    pub fn pod_excludes(&self, other: &PodInfo, topology: &str) -> bool {
        self.has_term(self.terms.as_ref(), &other.pod, topology)
    }

    /// Returns whether `other` has an anti-affinity term that matches the pod.
    pub fn pod_is_excluded_by(&self, other: &PodInfo, topology: &str) -> bool {
        self.has_term(other.affinity.as_deref(), self.pod, topology)
    }
}

/// Proposes evicting the conflicting pods in the given topology domains, if there are at most `N_PODS`.
pub(super) fn evict_from_domains<'a>(
    cx: &Context<'a>,
    domains: &[(&Str, &Str)],
    is_conflicting: impl Fn(&AntiAffinityCheck<'a>, &PodInfo, &str) -> bool,
) -> Option<Change> {
    let check = AntiAffinityCheck { pod: cx.pod, terms: PodAffinityTerms::of(cx.pod), objects: cx.objects };
    let mut conflicting: Vec<&PodInfo> = Vec::new();
    for node in cx.trace.nodes() {
        let Some(object) = node.node() else { continue };
        for (key, domain) in domains {
            if object.label(key) != Some(domain.as_ref()) {
                continue;
            }
            for info in node.pods().iter().filter(|info| is_conflicting(&check, info, key)) {
                if !can_evict(cx, info) || conflicting.len() >= N_PODS {
                    return None;
                }
                if conflicting.iter().all(|other| other.uid() != info.uid()) {
                    conflicting.push(info);
                }
            }
        }
    }
    (!conflicting.is_empty()).then(|| evict(cx, &conflicting))
}
