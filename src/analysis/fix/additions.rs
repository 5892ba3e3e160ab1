//! Candidate fixes that add nodes, volumes or gang members, or that change the pod's gates or priority.

use std::sync::Arc;

use serde_json::json;

use schedscope_api::objects::{PersistentVolume, Pod, PodGroup};
use schedscope_api::shell::ShellCommand;
use schedscope_api::{NamespacedName, Object, ObjectStore, Str};
use schedscope_sandbox::controllers::pod_replacement::recreated_pod;
use schedscope_sandbox::edit::cluster::HOSTNAME;
use schedscope_sandbox::edit::{Edit, cluster as sandbox_changes};
use schedscope_scheduler::framework::{NodeInfo, PodInfo};
use schedscope_scheduler::full_evaluation::Probe;

use super::change::{Change, ChangeKind, apply_command, apply_edit, patched};
use super::context::Context;
use super::patch::PatchOp;
use crate::explain::shortages;

/// Maximum number of priorities tried.
const N_PRIORITIES: usize = 6;
/// The highest value of a user-defined PriorityClass.
const PRIORITY_MAX: i32 = 1_000_000_000;

/// Proposes adding an empty copy of a node. Returns `None` if the pod would not fit on it.
pub(super) fn clone_node(cx: &Context<'_>, template: &NodeInfo) -> Option<Change> {
    let original = template.node()?;
    let name: Str = unused_name(cx.objects, &format!("{}-copy", original.name())).into();
    let objects = sandbox_changes::clone_node(cx.objects, original, &name);
    let Some(Object::Node(node)) = objects.first() else { return None };
    if !shortages(&cx.trace.pod_info, &NodeInfo::with_node(Arc::clone(node))).is_empty() {
        return None;
    }
    let edits: Option<Vec<Edit>> = objects.iter().map(apply_edit).collect();
    let edits = edits?;
    let description = format!("add a node like {} ({name})", original.name());
    let command = ShellCommand::comment("# add one node to the node group of").arg(original.name());
    Some(Change::for_cluster(ChangeKind::AddNode, description, 10, edits, vec![command]))
}

fn unused_name(objects: &ObjectStore, name: &str) -> String {
    let is_free = |name: &String| !objects.nodes.contains_key(&NamespacedName::cluster(name.as_str()));
    let numbered = (2..100).map(|n| format!("{name}-{n}"));
    std::iter::once(name.to_owned()).chain(numbered).find(is_free).unwrap_or_else(|| name.to_owned())
}

/// Returns a key that groups equivalent nodes by allocatable resources, labels and taints.
pub(super) fn equivalence_key(node: &NodeInfo) -> String {
    let Some(object) = node.node() else { return String::new() };
    let labels = object.metadata.labels.iter().filter(|(key, _)| &***key != HOSTNAME);
    let labels: Vec<String> = labels.map(|(key, value)| format!("{key}={value}")).collect();
    let taints: Vec<String> = object.spec.taints.iter().map(ToString::to_string).collect();
    format!("{:?} {labels:?} {taints:?}", node.allocatable())
}

/// Proposes PersistentVolumes for the pod's unbound claims.
pub(super) fn volumes(cx: &Context<'_>) -> Option<Change> {
    let mut edits = Vec::new();
    let mut commands = Vec::new();
    let mut claims = Vec::new();
    for name in cx.pod.claim_names() {
        let key = NamespacedName::new(cx.pod.metadata.namespace.clone(), name);
        let claim = cx.objects.persistent_volume_claims.get(&key)?;
        if !claim.spec.volume_name.is_empty() {
            continue;
        }
        let request = claim.spec.resources.requests.get("storage").copied();
        let document = json!({
            "metadata": {"name": format!("{}-{name}-volume", cx.pod.metadata.namespace)},
            "spec": {
                "capacity": {"storage": request.map_or_else(|| "1Gi".to_owned(), |request| request.to_lossless_string())},
                "accessModes": claim.spec.access_modes,
                "storageClassName": claim.spec.storage_class_name.clone().unwrap_or_default(),
                "volumeMode": claim.spec.volume_mode,
                "persistentVolumeReclaimPolicy": "Retain",
                "hostPath": {"path": format!("/mnt/{name}")},
            },
            "status": {"phase": "Available"},
        });
        let volume: PersistentVolume = serde_json::from_value(document).ok()?;
        let object = Object::from(volume);
        edits.push(apply_edit(&object)?);
        commands.extend(apply_command(&object));
        claims.push(name.to_owned());
    }
    if edits.is_empty() {
        return None;
    }
    let description = format!("add a volume for {}", claims.join(", "));
    Some(Change::for_cluster(ChangeKind::AddVolumes, description, 8, edits, commands))
}

/// Proposes removing all scheduling gates.
pub(super) fn remove_gates(pod: &Pod) -> Option<Change> {
    let names: Vec<&str> = pod.spec.scheduling_gates.iter().map(|gate| gate.name.as_str()).collect();
    if names.is_empty() {
        return None;
    }
    let description =
        format!("remove the scheduling gate{} {}", if names.len() > 1 { "s" } else { "" }, names.join(", "));
    Some(Change::for_pod(
        ChangeKind::RemoveGates,
        description,
        1,
        vec![PatchOp::remove("/spec/schedulingGates")],
    ))
}

/// Proposes changes that let a gang reach its `minCount`.
pub(super) fn quorum(cx: &Context<'_>) -> Vec<Change> {
    let Some(name) = cx.pod.pod_group_name() else { return Vec::new() };
    let key = NamespacedName::new(cx.pod.metadata.namespace.clone(), name.clone());
    let Some(group) = cx.objects.pod_groups.get(&key) else { return Vec::new() };
    let Some(needed) = group.gang_min_count() else { return Vec::new() };
    let members = cx.objects.pods.values().filter(|pod| {
        pod.metadata.namespace == cx.pod.metadata.namespace && pod.pod_group_name() == Some(name)
    });
    let n = i32::try_from(members.filter(|pod| !pod.is_terminal()).count()).unwrap_or(i32::MAX);
    let mut changes = Vec::new();
    let mut lower = |to: i32| {
        let mut smaller = PodGroup::clone(group);
        if let Some(gang) = &mut smaller.spec.scheduling_policy.gang {
            gang.min_count = to;
        }
        let patch = json!({"spec": {"schedulingPolicy": {"gang": {"minCount": to}}}});
        let command = ShellCommand::kubectl("patch")
            .object("podgroup", name)
            .namespace(&cx.pod.metadata.namespace)
            .flag("--type", "merge")
            .flag("-p", &patch.to_string());
        let edits = apply_edit(&Object::from(smaller)).into_iter().collect();
        let description = format!("lower minCount of gang {name} from {needed} to {to}");
        let cost = 3 + u32::try_from(needed - to).unwrap_or(1);
        changes.push(Change::for_cluster(ChangeKind::LowerMinCount, description, cost, edits, vec![command]));
    };
    if n < needed && n > 0 {
        lower(n);
        let missing = needed - n;
        let copies: Option<Vec<_>> =
            (1..=missing.min(50)).map(|i| member(cx.pod, i)).map(|pod| apply_edit(&pod.into())).collect();
        if let Some(edits) = copies.filter(|_| missing <= 50) {
            let description = format!("add {missing} more to gang {name}, like {}", cx.pod.metadata.name);
            let command = ShellCommand::comment("# scale up the workload of PodGroup")
                .arg(name)
                .arg("by")
                .arg(&missing.to_string());
            let cost = 4 + u32::try_from(missing).unwrap_or(50);
            changes.push(Change::for_cluster(
                ChangeKind::AddMembers,
                description,
                cost,
                edits,
                vec![command],
            ));
        }
    } else if needed > 1 {
        // Enough members exist, but they do not all fit.
        for to in (1..needed).rev().take(3) {
            lower(to);
        }
    }
    changes
}

fn member(pod: &Pod, i: i32) -> Pod {
    recreated_pod(pod, format!("{}-more-{i}", pod.metadata.name).into())
}

/// Proposes the lowest priority at which the pod can preempt successfully.
pub(super) fn priority(cx: &Context<'_>, probe: &Probe) -> Option<Change> {
    let current = cx.pod.priority();
    let priority_of = |info: &Arc<PodInfo>| info.pod.priority();
    let nodes = cx.trace.nodes().iter();
    let priorities: std::collections::BTreeSet<i32> =
        nodes.flat_map(|node| node.pods().iter().map(priority_of)).collect();
    let is_never = cx.pod.spec.preemption_policy.as_deref() == Some("Never");
    let allow = || PatchOp::add("/spec/preemptionPolicy", "PreemptLowerPriority");
    let can_preempt = |ops: &[PatchOp]| {
        let change = Change::for_pod(ChangeKind::RaisePriority, "", 0, ops.to_vec());
        let pod = patched(cx.pod, [&change])?;
        let trace = probe.attempt(&pod.into())?;
        trace.post_filter?.nominated_node.map(drop)
    };
    if is_never && priorities.iter().any(|priority| *priority < current) {
        let ops = vec![allow()];
        if can_preempt(&ops).is_some() {
            let description = "allow the pod to preempt (preemptionPolicy PreemptLowerPriority)";
            return Some(Change::for_pod(ChangeKind::AllowPreemption, description, 5, ops));
        }
    }
    let above = priorities.into_iter().filter(|priority| *priority >= current && *priority < PRIORITY_MAX);
    for priority in above.take(N_PRIORITIES) {
        let minimum = priority + 1;
        let class = lowest_class(cx.objects, minimum);
        let value = class.as_ref().map_or(minimum, |(_, value)| *value);
        let mut ops = vec![PatchOp::add("/spec/priority", value)];
        let description = match &class {
            Some((name, value)) => {
                ops.push(PatchOp::add("/spec/priorityClassName", name.as_str()));
                format!("raise the priority from {current} to {value} (class {name})")
            }
            None => {
                if !cx.pod.spec.priority_class_name.is_empty() {
                    ops.push(PatchOp::remove("/spec/priorityClassName"));
                }
                format!("raise the priority from {current} to {value} (with a new PriorityClass)")
            }
        };
        if is_never {
            ops.push(allow());
        }
        if can_preempt(&ops).is_some() {
            return Some(Change::for_pod(ChangeKind::RaisePriority, description, 6, ops));
        }
    }
    None
}

/// Returns the lowest PriorityClass with a value of at least `minimum` that allows preemption.
fn lowest_class(objects: &ObjectStore, minimum: i32) -> Option<(String, i32)> {
    let classes = objects
        .priority_classes
        .values()
        .filter(|class| class.value >= minimum && class.value <= PRIORITY_MAX)
        .filter(|class| class.preemption_policy.as_deref() != Some("Never"));
    let lowest = classes.min_by_key(|class| (class.value, class.metadata.name.clone()))?;
    Some((lowest.metadata.name.to_string(), lowest.value))
}
