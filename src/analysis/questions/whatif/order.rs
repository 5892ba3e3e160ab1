//! A bound that shows that a pass holds in every order and with every timing, so that it need not be repeated.
//!
//! A pod whose filters look at one node at a time can lose at most one node to each other pod that is placed. If it fits
//! on more nodes than that, it gets one. What remains is to rule out everything for which the node or the time matters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::Duration;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Node, Pod, PullPolicy};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{
    controller_reference, free_name, is_stateful, recreated_pod,
};
use schedscope_scheduler::plugins::names;

use super::availability::{Availability, MAX_BRIEF_DOWNTIME};
use super::effect::PodOutcome;
use super::report::WhatIfReport;
use crate::causes::WorkloadName;

/// The filters for which a pod on one node changes no other node, given [`has_rule_across_nodes`].
const LOCAL_FILTERS: [&str; 12] = [
    names::INTER_POD_AFFINITY,
    names::NODE_AFFINITY,
    names::NODE_DECLARED_FEATURES,
    names::NODE_NAME,
    names::NODE_PORTS,
    names::NODE_RESOURCES_FIT,
    names::NODE_UNSCHEDULABLE,
    names::NODE_VOLUME_LIMITS,
    names::TAINT_TOLERATION,
    names::VOLUME_BINDING,
    names::VOLUME_RESTRICTIONS,
    names::VOLUME_ZONE,
];
/// More than another run can add to a downtime, with a slow start and a slow controller. The first run has the longest stops.
const TIMING_MARGIN: Duration = Duration::from_secs(10);

/// Whether every run has the verdict of this one, which passes.
pub(super) fn cannot_matter(report: &WhatIfReport, start: &Sandbox, end: &Sandbox) -> bool {
    let only_moves =
        report.pods.iter().all(|it| matches!(it.outcome, PodOutcome::Moved | PodOutcome::StopsWithNode));
    let is_plain = report.limits.is_empty()
        && report.rollouts.is_empty()
        && report.growth.nodes.is_empty()
        && report.totals.iter().all(|it| it.preempted == 0)
        && !end.scheduler().has_extenders();
    if !only_moves || !is_plain {
        return false;
    }

    let before = &start.api().objects().pods;
    let after = &end.api().objects().pods;
    let moved = report.with_outcome(PodOutcome::Moved);
    let Some(moved) =
        moved.map(|it| before.get(&it.pod).zip(after.get(it.current()))).collect::<Option<Vec<_>>>()
    else {
        return false;
    };
    let evicted: Vec<&Arc<Pod>> = moved.iter().map(|(old, _)| *old).collect();

    // A Pending pod with such a rule can get a node because another pod has left, and then only in some orders.
    let waiting = || before.unassigned().values();
    let placed = waiting().filter_map(|pod| after.get(&pod.key())).filter(|pod| pod.is_assigned());
    let placed: Vec<&Arc<Pod>> = moved.iter().map(|(_, new)| *new).chain(placed).collect();
    let n_contenders = placed.len() + waiting().filter(|pod| has_inter_pod_rule(pod)).count();

    let (n_cycles, n_failed) = report.totals[1].attempts;
    usize::try_from(n_cycles - n_failed) == Ok(placed.len())
        && report.workloads.iter().all(|it| keeps_its_impact(it, report))
        && !evicted.iter().any(|pod| serves_webhook(start, pod))
        && placed.iter().all(|pod| starts_on_any_node(pod) && !has_rule_across_nodes(pod))
        && quotas_admit_all_at_once(start, &evicted)
        && without_replicas(&placed).all(|pod| n_safe_nodes(end, pod) >= n_contenders)
}

fn keeps_its_impact(workload: &Availability, report: &WhatIfReport) -> bool {
    let is_member = |name: &WorkloadName| *name == workload.workload || workload.members.contains(name);
    let n_moved = report.pods.iter().filter(|it| is_member(&it.workload)).count();

    let ready = &workload.ready;
    let restarts_briefly =
        ready.time_at_lowest().is_some_and(|time| time + TIMING_MARGIN <= MAX_BRIEF_DOWNTIME);
    ready.before > n_moved || ready.before == 1 && n_moved == 1 && ready.drops_to_zero() && restarts_briefly
}

fn serves_webhook(start: &Sandbox, pod: &Pod) -> bool {
    let services = start.inventory().pod_webhooks.values().flatten().filter_map(|it| it.service.as_ref());
    services.filter_map(|key| start.api().objects().services.get(key)).any(|service| service.selects(pod))
}

/// Whether the node that the scheduler selects makes no difference to the kubelet, or to a volume.
fn starts_on_any_node(pod: &Pod) -> bool {
    let mut containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
    let tolerates_conditions = pod.spec.tolerations.iter().any(|it| {
        it.effect != "NoExecute" && (it.key.is_empty() || it.key.starts_with("node.kubernetes.io/"))
    });

    // A StatefulSet waits until the pod that had its volumes is gone.
    let own_suffix = format!("-{}", pod.metadata.name);
    let shares_volume = pod.claim_names().any(|claim| !is_stateful(pod) || !claim.ends_with(&own_suffix));
    !tolerates_conditions
        && !shares_volume
        && pod.spec.security_context.sysctls.is_empty()
        && containers.all(|it| it.image_pull_policy != PullPolicy::Never)
}

fn has_inter_pod_rule(pod: &Pod) -> bool {
    let has_affinity =
        pod.spec.affinity.iter().any(|it| it.pod_affinity.is_some() || it.pod_anti_affinity.is_some());
    has_affinity || !pod.spec.topology_spread_constraints.is_empty()
}

fn has_rule_across_nodes(pod: &Pod) -> bool {
    let affinities = || pod.spec.affinity.iter();
    let mut attracting = affinities().flat_map(|it| &it.pod_affinity).flat_map(|it| &it.required);
    let mut repelling = affinities().flat_map(|it| &it.pod_anti_affinity).flat_map(|it| &it.required);
    pod.pod_group_name().is_some()
        || attracting.next().is_some()
        || repelling.any(|term| &*term.topology_key != HOSTNAME)
}

/// Whether all replacements are admitted while the pods that they replace still count.
fn quotas_admit_all_at_once(start: &Sandbox, evicted: &[&Arc<Pod>]) -> bool {
    let quotas = &start.api().objects().resource_quotas;
    let mut limited =
        evicted.iter().filter(|pod| quotas.in_namespace(&pod.metadata.namespace).next().is_some()).peekable();
    if limited.peek().is_none() {
        return true;
    }

    let mut api = start.api().clone();
    limited.all(|pod| api.create(recreated_pod(pod, free_name(&api, pod)).into(), start.now()).is_ok())
}

/// Returns one pod for each set of identical ones.
fn without_replicas<'a>(pods: &[&'a Arc<Pod>]) -> impl Iterator<Item = &'a Arc<Pod>> {
    let key = |pod: &Pod| (controller_reference(pod), is_stateful(pod).then(|| pod.key()));
    BTreeMap::from_iter(pods.iter().map(|pod| (key(pod), *pod))).into_values()
}

/// Returns the number of nodes on which a pod fits even after all were placed, or 0 if a filter or a node is unusual.
fn n_safe_nodes(end: &Sandbox, pod: &Arc<Pod>) -> usize {
    let Some(evaluation) = end.scheduler().evaluate_fully(pod, None) else { return 0 };
    let active: BTreeSet<&str> =
        evaluation.plugins.iter().copied().filter(|it| !evaluation.skipped.contains(it)).collect();

    let feasible = evaluation.nodes.iter().filter(|it| it.rejections.is_empty());
    let is_usual = active.iter().all(|plugin| LOCAL_FILTERS.contains(plugin))
        && feasible.filter_map(|it| end.api().objects().node(&it.node)).all(|node| is_healthy(node));
    if is_usual { evaluation.n_feasible } else { 0 }
}

/// A handwritten node can have a condition without its taint.
fn is_healthy(node: &Node) -> bool {
    node.status.conditions.iter().all(|it| match it.type_.as_str() {
        "Ready" => it.status == "True",
        other => !other.ends_with("Pressure") || it.status != "True",
    })
}
