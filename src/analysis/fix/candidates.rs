//! Derives candidate changes from a plugin's rejection of a node.
//!
//! Each candidate is a heuristic based on the violated rule and the amounts involved. It is verified later, by
//! calling the plugins and by simulation.

use serde_json::{Value, json};

use schedscope_api::objects::{Container, Pod, Taint};
use schedscope_api::quantity::Format;
use schedscope_api::shell::ShellCommand;
use schedscope_api::{Quantity, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::cluster::{CONDITION_TAINTS, HOSTNAME};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::resource::names as resources;
use schedscope_scheduler::full_evaluation::Rejection;
use schedscope_scheduler::plugins::helper::taints::{any_tolerates, blocks_scheduling};
use schedscope_scheduler::plugins::inter_pod_affinity::{PodsInDomain, explain_affinity};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::plugins::pod_topology_spread::explain_spread;

use super::change::{Change, ChangeKind, Remediation};
use super::context::Context;
use super::evictions::{
    AntiAffinityCheck, evict_for_resources, evict_from_domains, evict_port_holders, evict_resource_holder,
};
use super::patch::{PatchOp, key};
use super::{additions, affinity_terms};
use crate::explain::{Demand, shortages};

/// Maximum increase of `maxSkew`. A larger one would defeat the spread constraint.
const MAX_SKEW_INCREASE: i32 = 10;
/// A request is never lowered below `1 / MAX_REDUCTION_FACTOR` of its value.
const MAX_REDUCTION_FACTOR: i64 = 10;

/// Returns the changes that may resolve a plugin's rejection of the node. Empty if there are none.
pub(super) fn changes_for(cx: &Context<'_>, node: &NodeInfo, rejection: &Rejection) -> Vec<Change> {
    match rejection.plugin {
        names::TAINT_TOLERATION => taints(cx, node),
        names::NODE_UNSCHEDULABLE => cordoned(node),
        names::NODE_RESOURCES_FIT => fit(cx, node),
        names::NODE_AFFINITY => affinity(cx, node),
        names::NODE_PORTS => ports(cx, node),
        names::POD_TOPOLOGY_SPREAD => spread(cx, node),
        names::INTER_POD_AFFINITY => pod_affinity(cx, node),
        names::NODE_VOLUME_LIMITS => evict_resource_holder(cx, node, "volumes", |pod| !pod.claims.is_empty()),
        names::DYNAMIC_RESOURCES => {
            evict_resource_holder(cx, node, "devices", |pod| !pod.pod.spec.resource_claims.is_empty())
        }
        names::VOLUME_RESTRICTIONS => {
            let claims = &cx.trace.pod_info.claims;
            evict_resource_holder(cx, node, "a claim", |pod| {
                pod.claims.iter().any(|claim| claims.contains(claim))
            })
        }
        names::VOLUME_BINDING => additions::volumes(cx).into_iter().collect(),
        _ => Vec::new(),
    }
}

/// Returns whether an empty copy of the node would avoid this rejection.
pub(super) fn is_resolved_by_empty_node(rejection: &Rejection) -> bool {
    matches!(
        rejection.plugin,
        names::NODE_RESOURCES_FIT
            | names::NODE_UNSCHEDULABLE
            | names::NODE_PORTS
            | names::NODE_VOLUME_LIMITS
            | names::INTER_POD_AFFINITY
            | names::POD_TOPOLOGY_SPREAD
    )
}

fn taints(cx: &Context<'_>, node: &NodeInfo) -> Vec<Change> {
    let Some(object) = node.node() else { return Vec::new() };
    let tolerations = &cx.pod.spec.tolerations;
    let untolerated: Vec<&Taint> = object
        .spec
        .taints
        .iter()
        .filter(|taint| blocks_scheduling(taint) && !any_tolerates(tolerations, taint, false))
        .collect();
    if untolerated.is_empty() {
        return Vec::new();
    }
    // Tolerating a node condition taint gets the pod scheduled, but on an unhealthy node.
    let is_condition = untolerated.iter().any(|taint| taint.key.starts_with(CONDITION_TAINTS));
    let names: Vec<String> = untolerated.iter().map(ToString::to_string).collect();
    let n = u32::try_from(untolerated.len()).unwrap_or(1);
    let cost = if is_condition { 8 } else { 1 + n };
    let values: Vec<Value> = untolerated.iter().copied().map(toleration).collect();
    let tolerate = Change::for_pod(
        ChangeKind::AddTolerations,
        format!("tolerate {}", names.join(", ")),
        cost,
        add_tolerations(cx.pod, values),
    );
    if is_condition {
        // Condition taints are re-added while the node is unhealthy, so removing them is no fix.
        return vec![tolerate];
    }
    let removals = || untolerated.iter().map(|taint| format!("{}:{}-", taint.key, taint.effect.as_str()));
    let edits = removals().map(|taint| Edit::Taint { node: node.name().clone(), taint });
    let commands =
        removals().map(|taint| ShellCommand::kubectl("taint").object("node", node.name()).arg(&taint));
    let remove = Change::for_cluster(
        ChangeKind::RemoveTaints,
        format!("remove taint {} from {}", names.join(", "), node.name()),
        3 + n,
        edits.collect(),
        commands.collect(),
    );
    vec![tolerate, remove]
}

/// Returns the toleration for a taint as JSON.
fn toleration(taint: &Taint) -> Value {
    let (key, value, effect) = (&*taint.key, &*taint.value, taint.effect.as_str());
    if value.is_empty() {
        json!({"key": key, "operator": "Exists", "effect": effect})
    } else {
        json!({"key": key, "operator": "Equal", "value": value, "effect": effect})
    }
}

/// Returns the operations that append tolerations to the pod.
fn add_tolerations(pod: &Pod, values: Vec<Value>) -> Vec<PatchOp> {
    if pod.spec.tolerations.is_empty() {
        return vec![PatchOp::add("/spec/tolerations", Value::Array(values))];
    }
    values.into_iter().map(|value| PatchOp::add("/spec/tolerations/-", value)).collect()
}

fn cordoned(node: &NodeInfo) -> Vec<Change> {
    let name = node.name();
    let commands = vec![ShellCommand::kubectl("uncordon").name(name)];
    let edits = vec![Edit::Uncordon(name.clone())];
    vec![Change::for_cluster(ChangeKind::Uncordon, format!("uncordon {name}"), 3, edits, commands)]
}

fn fit(cx: &Context<'_>, node: &NodeInfo) -> Vec<Change> {
    let missing = shortages(&cx.trace.pod_info, node);
    let mut changes = Vec::new();
    changes.extend(lower_requests(cx.pod, &missing));
    if missing.iter().all(|demand| demand.requested <= demand.allocatable) {
        changes.extend(evict_for_resources(cx, node, &missing));
    }
    changes
}

/// Proposes lowering the pod's requests by the missing amounts.
fn lower_requests(pod: &Pod, missing: &[Demand]) -> Option<Change> {
    if missing.is_empty() || missing.iter().any(|demand| demand.resource == resources::PODS) {
        return None;
    }
    let mut ops = Vec::new();
    let mut reductions = Vec::new();
    let mut cost = 3;
    for demand in missing {
        let (resource, requested, shortfall) = (&demand.resource, demand.requested, demand.shortfall());
        let remaining = requested - shortfall;
        if remaining < requested / MAX_REDUCTION_FACTOR || remaining <= 0 {
            return None;
        }
        // Each tenth of the request adds 1 to the cost.
        cost += u32::try_from((10 * shortfall + requested - 1) / requested).unwrap_or(10);
        ops.extend(lower(pod, resource, shortfall)?);
        reductions.push(format!(
            "{resource} from {} to {}",
            format_quantity(resource, requested),
            format_quantity(resource, remaining)
        ));
    }
    let description = format!("lower requests: {}", reductions.join(", "));
    Some(Change::for_pod(ChangeKind::LowerRequests, description, cost, ops))
}

/// Lowers the pod-level request, or else that of the container with the largest request.
fn lower(pod: &Pod, resource: &str, by: i64) -> Option<Vec<PatchOp>> {
    let amount = |quantity: &Quantity| match resource {
        resources::CPU => quantity.milli_value(),
        _ => quantity.value(),
    };
    let name = key(resource);
    let lowered = |old: i64, at: &str, has_limit: bool| {
        let new = format_quantity(resource, old - by);
        let mut ops = vec![PatchOp::add(format!("{at}/requests/{name}"), new.as_str())];
        if has_limit && is_extended(resource) {
            // For extended resources, the limit must equal the request.
            ops.push(PatchOp::add(format!("{at}/limits/{name}"), new.as_str()));
        }
        ops
    };
    let pod_level =
        pod.spec.resources.as_ref().and_then(|spec| Some((spec, amount(spec.requests.get(resource)?))));
    if let Some((spec, old)) = pod_level {
        return (old > by).then(|| lowered(old, "/spec/resources", spec.limits.contains_key(resource)));
    }
    let request = |container: &Container| container.resources.requests.get(resource).map_or(0, amount);
    let containers = pod.spec.containers.iter().enumerate();
    let (at, largest) =
        containers.max_by_key(|(at, container)| (request(container), std::cmp::Reverse(*at)))?;
    let (old, path) = (request(largest), format!("/spec/containers/{at}/resources"));
    (old > by).then(|| lowered(old, &path, largest.resources.limits.contains_key(resource)))
}

fn is_extended(resource: &str) -> bool {
    !matches!(resource, resources::CPU | resources::MEMORY | resources::EPHEMERAL_STORAGE)
}

/// Formats a resource amount as a manifest quantity.
pub(super) fn format_quantity(resource: &str, amount: i64) -> String {
    match resource {
        resources::CPU => Quantity::from_milli(amount).to_string(),
        resources::MEMORY | resources::EPHEMERAL_STORAGE => {
            Quantity::from_value(amount).with_format(Format::BinarySi).to_string()
        }
        _ => Quantity::from_value(amount).to_string(),
    }
}

fn affinity(cx: &Context<'_>, node: &NodeInfo) -> Vec<Change> {
    let Some(object) = node.node() else { return Vec::new() };
    let unmet: Vec<(&Str, &Str)> = cx
        .pod
        .spec
        .node_selector
        .iter()
        .filter(|(key, value)| object.label(key) != Some(value.as_ref()))
        .collect();
    let required =
        cx.pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref()?.required.as_ref());
    let mut changes = Vec::new();
    let drop_selector: Vec<PatchOp> = if unmet.len() == cx.pod.spec.node_selector.len() && !unmet.is_empty() {
        vec![PatchOp::remove("/spec/nodeSelector")]
    } else {
        unmet.iter().map(|(name, _)| PatchOp::remove(format!("/spec/nodeSelector/{}", key(name)))).collect()
    };
    let selector_text: Vec<String> = unmet.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let selector_text = selector_text.join(", ");
    if !unmet.is_empty() {
        changes.push(Change::for_pod(
            ChangeKind::DropNodeSelector,
            format!("drop {selector_text} from the node selector"),
            4,
            drop_selector.clone(),
        ));
        let labels: Vec<(String, String)> =
            unmet.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect();
        changes.push(label(node, &labels));
    }
    let Some(required) = required else { return changes };
    for part in affinity_terms::relax_node_affinity(required, object) {
        let Remediation::PatchPod(ops) = &part.remediation else { continue };
        if unmet.is_empty() {
            changes.push(part);
        } else {
            let description =
                format!("drop {selector_text} from the node selector, and {}", part.description);
            let ops = drop_selector.iter().chain(ops).cloned().collect();
            changes.push(Change::for_pod(part.kind, description, 4 + part.cost, ops));
        }
    }
    let drop_affinity = PatchOp::remove(affinity_terms::required_path("nodeAffinity"));
    changes.push(Change::for_pod(
        ChangeKind::DropNodeAffinity,
        "drop the required node affinity",
        5,
        vec![drop_affinity.clone()],
    ));
    if !unmet.is_empty() {
        let mut ops = drop_selector;
        ops.push(drop_affinity);
        changes.push(Change::for_pod(
            ChangeKind::DropNodeAffinity,
            format!("drop {selector_text} from the node selector and the required node affinity"),
            9,
            ops,
        ));
        return changes;
    }
    // A term whose unmet requirements are all `In` can be satisfied by labeling the node.
    let missing_labels = required.node_selector_terms.iter().find_map(|term| {
        let is_plain = term.match_fields.is_empty() && !term.match_expressions.is_empty();
        let missing = term.match_expressions.iter().filter(|requirement| {
            !object
                .label(&requirement.key)
                .is_some_and(|actual| requirement.values.iter().any(|value| value.as_str() == actual))
        });
        let labels: Option<Vec<(String, String)>> = missing
            .map(|requirement| {
                let value = requirement.values.first().filter(|_| requirement.operator == "In")?;
                Some((requirement.key.to_string(), value.to_string()))
            })
            .collect();
        labels.filter(|labels| is_plain && !labels.is_empty())
    });
    changes.extend(missing_labels.map(|labels| label(node, &labels)));
    changes
}

fn label(node: &NodeInfo, labels: &[(String, String)]) -> Change {
    let texts: Vec<String> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    // Well-known labels describe a node's location or type, which relabeling does not change.
    let is_well_known = labels.iter().any(|(key, _)| key.contains("kubernetes.io/"));
    let edits =
        texts.iter().map(|label| Edit::Label { node: node.name().clone(), label: label.clone() }).collect();
    let command = ShellCommand::kubectl("label").object("node", node.name()).switch("--overwrite");
    let command = texts.iter().fold(command, |command, label| command.arg(label));
    let description = format!("label {} with {}", node.name(), texts.join(", "));
    Change::for_cluster(
        ChangeKind::LabelNode,
        description,
        if is_well_known { 9 } else { 3 },
        edits,
        vec![command],
    )
}

fn ports(cx: &Context<'_>, node: &NodeInfo) -> Vec<Change> {
    let mut changes: Vec<Change> = evict_port_holders(cx, node).into_iter().collect();
    let mut ops = Vec::new();
    for (at, container) in cx.pod.spec.containers.iter().enumerate() {
        for (index, _) in container.ports.iter().enumerate().filter(|(_, port)| port.host_port > 0) {
            ops.push(PatchOp::replace(format!("/spec/containers/{at}/ports/{index}/hostPort"), 0));
        }
    }
    if !ops.is_empty() && !cx.pod.spec.host_network {
        changes.push(Change::for_pod(ChangeKind::DropHostPorts, "drop the host ports", 5, ops));
    }
    changes
}

fn spread(cx: &Context<'_>, node: &NodeInfo) -> Vec<Change> {
    let Some(evidence) = explain_spread(&cx.trace.filter_state, &cx.trace.snapshot, node) else {
        return Vec::new();
    };
    let violated: Vec<_> = evidence.iter().filter(|spread| !spread.is_kept()).collect();
    let constraints = &cx.pod.spec.topology_spread_constraints;
    let index_of = |key: &str| {
        constraints.iter().position(|constraint| {
            *constraint.topology_key == *key && constraint.when_unsatisfiable == "DoNotSchedule"
        })
    };
    let (mut relax, mut raise) = (Vec::new(), Vec::new());
    let (mut keys, mut skews) = (Vec::new(), Vec::new());
    let mut can_raise = true;
    let mut max_increase = 0;
    for spread in &violated {
        let Some(at) = index_of(&spread.key) else { return Vec::new() };
        let path = format!("/spec/topologySpreadConstraints/{at}");
        relax.push(PatchOp::replace(format!("{path}/whenUnsatisfiable"), "ScheduleAnyway"));
        if constraints.get(at).is_some_and(|constraint| constraint.min_domains.is_some()) {
            // `minDomains` is only valid with DoNotSchedule.
            relax.push(PatchOp::remove(format!("{path}/minDomains")));
        }
        keys.push(spread.key.to_string());
        match (&spread.domain, i32::try_from(spread.skew())) {
            (Some(_), Ok(skew)) => {
                max_increase = max_increase.max(skew - spread.max_skew);
                raise.push(PatchOp::replace(format!("{path}/maxSkew"), skew));
                skews.push(format!("{} to {skew}", spread.key));
            }
            _ => can_raise = false,
        }
    }
    if keys.is_empty() {
        return Vec::new();
    }
    let mut changes = vec![Change::for_pod(
        ChangeKind::RelaxSpread,
        format!("relax the spread over {} to ScheduleAnyway", keys.join(", ")),
        4,
        relax,
    )];
    if can_raise && max_increase <= MAX_SKEW_INCREASE {
        let cost = 2 + u32::try_from(max_increase).unwrap_or(1);
        let description = format!("allow more skew: maxSkew of {}", skews.join(", "));
        changes.push(Change::for_pod(ChangeKind::RaiseMaxSkew, description, cost, raise));
    }
    changes
}

/// Returns the topology key and value of each domain that has matching pods.
fn occupied_domains(domains: &[PodsInDomain]) -> Vec<(&Str, &Str)> {
    let occupied = domains.iter().filter(|pods| pods.number > 0);
    occupied.filter_map(|pods| Some((&pods.key, pods.domain.as_ref()?))).collect()
}

fn pod_affinity(cx: &Context<'_>, node: &NodeInfo) -> Vec<Change> {
    let Some(evidence) = explain_affinity(&cx.trace.filter_state, &cx.trace.snapshot, node) else {
        return Vec::new();
    };
    let is_met = evidence
        .affinity
        .iter()
        .all(|pods| pods.domain.is_some() && (pods.number > 0 || evidence.may_be_first));
    let drop = |kind, field: &str, description: &str| {
        let path = affinity_terms::required_path(field);
        Change::for_pod(kind, format!("drop {description}"), 5, vec![PatchOp::remove(path)])
    };
    let mut per_rule: Vec<Vec<Change>> = Vec::new();
    if !is_met {
        let description = "the required pod affinity";
        let mut options = affinity_terms::relax_pod_affinity(cx.pod);
        options.push(drop(ChangeKind::DropPodAffinity, "podAffinity", description));
        per_rule.push(options);
    }
    let conflicts = occupied_domains(&evidence.anti_affinity);
    if !conflicts.is_empty() {
        let description = "the required pod anti-affinity";
        let keys: Vec<&Str> = conflicts.iter().map(|(key, _)| *key).collect();
        let mut options = affinity_terms::relax_pod_anti_affinity(cx.pod, &keys);
        options.push(drop(ChangeKind::DropPodAntiAffinity, "podAntiAffinity", description));
        options.extend(evict_from_domains(cx, &conflicts, AntiAffinityCheck::pod_excludes));
        per_rule.push(options);
    }
    let others = occupied_domains(&evidence.existing_anti_affinity);
    if !others.is_empty() {
        let evict = evict_from_domains(cx, &others, AntiAffinityCheck::pod_is_excluded_by);
        per_rule.push(evict.into_iter().collect());
    }
    // Skip a node that violates several rules; other nodes may offer a simpler fix.
    match per_rule.len() {
        1 => per_rule.into_iter().flatten().collect(),
        _ => Vec::new(),
    }
}

/// Proposes pinning the pod to a node by its hostname label. Returns `None` if the node lacks that label.
pub(super) fn pin_to(pod: &Pod, node: &NodeInfo) -> Option<Change> {
    let name = node.node()?.label(HOSTNAME)?;
    let op = if pod.spec.node_selector.is_empty() {
        PatchOp::add("/spec/nodeSelector", json!({HOSTNAME: name}))
    } else {
        PatchOp::add(format!("/spec/nodeSelector/{}", key(HOSTNAME)), name)
    };
    Some(Change::for_pod(ChangeKind::PinToNode, format!("pin the pod to {}", node.name()), 4, vec![op]))
}
