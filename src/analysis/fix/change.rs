//! A change that may make a pod schedulable: its description, cost, sandbox edits and kubectl commands.

use serde_json::{Value, json};

use schedscope_api::objects::{OwnerReference, Pod, Toleration};
use schedscope_api::shell::ShellCommand;
use schedscope_api::{NamespacedName, Object};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::cluster::CONDITION_TAINTS;

use super::patch::PatchOp;

/// The kind of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChangeKind {
    /// Removes scheduling gates.
    RemoveGates,
    /// Lowers a gang's `minCount`.
    LowerMinCount,
    /// Adds members to a gang.
    AddMembers,
    /// Adds tolerations.
    AddTolerations,
    /// Lowers requests.
    LowerRequests,
    /// Drops keys of the node selector.
    DropNodeSelector,
    /// Drops the required node affinity.
    DropNodeAffinity,
    /// Changes topology spread constraints to `ScheduleAnyway`.
    RelaxSpread,
    /// Raises `maxSkew`.
    RaiseMaxSkew,
    /// Drops the required pod affinity.
    DropPodAffinity,
    /// Drops the required pod anti-affinity.
    DropPodAntiAffinity,
    /// Drops host ports.
    DropHostPorts,
    /// Raises the priority, so that the pod can preempt others.
    RaisePriority,
    /// Lets the pod preempt.
    AllowPreemption,
    /// Pins the pod to a node.
    PinToNode,
    /// Adds labels to a node.
    LabelNode,
    /// Removes taints from a node.
    RemoveTaints,
    /// Uncordons a node.
    Uncordon,
    /// Evicts pods.
    EvictPods,
    /// Adds a node.
    AddNode,
    /// Adds volumes.
    AddVolumes,
    /// Changes the weight of a Score plugin.
    SetWeight,
}

impl ChangeKind {
    /// Returns the kind's name in JSON output.
    pub const fn code(self) -> &'static str {
        match self {
            Self::RemoveGates => "removeGates",
            Self::LowerMinCount => "lowerMinCount",
            Self::AddMembers => "addMembers",
            Self::AddTolerations => "addTolerations",
            Self::LowerRequests => "lowerRequests",
            Self::DropNodeSelector => "dropNodeSelector",
            Self::DropNodeAffinity => "dropNodeAffinity",
            Self::RelaxSpread => "relaxSpread",
            Self::RaiseMaxSkew => "raiseMaxSkew",
            Self::DropPodAffinity => "dropPodAffinity",
            Self::DropPodAntiAffinity => "dropPodAntiAffinity",
            Self::DropHostPorts => "dropHostPorts",
            Self::RaisePriority => "raisePriority",
            Self::AllowPreemption => "allowPreemption",
            Self::PinToNode => "pinToNode",
            Self::LabelNode => "labelNode",
            Self::RemoveTaints => "removeTaints",
            Self::Uncordon => "uncordon",
            Self::EvictPods => "evictPods",
            Self::AddNode => "addNode",
            Self::AddVolumes => "addVolumes",
            Self::SetWeight => "setWeight",
        }
    }
}

/// How a change is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remediation {
    /// A patch to the pod.
    PatchPod(Vec<PatchOp>),
    /// Edits to the cluster, with the equivalent kubectl commands.
    Cluster(Vec<Edit>, Vec<ShellCommand>),
}

/// One change that is part of a fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The kind of change.
    pub kind: ChangeKind,
    /// A short description.
    pub description: String,
    /// The cost according to the model in docs/fix.md.
    pub cost: u32,
    /// How the change is applied.
    pub remediation: Remediation,
    /// The pods that the change evicts.
    pub evicts: Vec<NamespacedName>,
}

impl Change {
    /// Creates a change to the pod.
    pub(super) fn for_pod(
        kind: ChangeKind,
        description: impl Into<String>,
        cost: u32,
        ops: Vec<PatchOp>,
    ) -> Self {
        let remediation = Remediation::PatchPod(ops);
        Self { kind, description: description.into(), cost, remediation, evicts: Vec::new() }
    }

    /// Creates a change to the cluster.
    pub(super) fn for_cluster(
        kind: ChangeKind,
        description: String,
        cost: u32,
        edits: Vec<Edit>,
        commands: Vec<ShellCommand>,
    ) -> Self {
        let remediation = Remediation::Cluster(edits, commands);
        Self { kind, description, cost, remediation, evicts: Vec::new() }
    }

    /// Returns the patch operations on the pod. Empty for a change to the cluster.
    pub fn ops(&self) -> &[PatchOp] {
        match &self.remediation {
            Remediation::PatchPod(ops) => ops,
            Remediation::Cluster(..) => &[],
        }
    }
}

/// Serializes an object as a JSON manifest.
fn manifest(object: &Object) -> Option<String> {
    let mut fields = object.serialize_fields(serde_json::value::Serializer).ok()?;
    let map = fields.as_object_mut()?;
    map.insert("apiVersion".into(), object.kind().api_version().into());
    map.insert("kind".into(), object.kind().as_str().into());
    Some(fields.to_string())
}

/// Returns an edit that creates or replaces an object.
pub(super) fn apply_edit(object: &Object) -> Option<Edit> {
    Some(Edit::Apply { source: "fix".to_owned(), text: manifest(object)? })
}

/// Returns the pod with the changes applied, or `None` if one of them does not apply.
pub(super) fn patched<'a>(pod: &Pod, changes: impl IntoIterator<Item = &'a Change>) -> Option<Pod> {
    let mut document = serde_json::to_value(pod).ok()?;
    for op in changes.into_iter().flat_map(Change::ops) {
        op.apply(&mut document).ok()?;
    }
    serde_json::from_value(document).ok()
}

/// Returns the edits for the changes in order: the cluster edits, the patched pod, and the pod's activation.
/// Returns `None` if a change does not apply to the pod.
pub(super) fn edits(pod: &Pod, changes: &[Change]) -> Option<Vec<Edit>> {
    let mut edits: Vec<Edit> = Vec::new();
    for change in changes {
        if let Remediation::Cluster(cluster_edits, _) = &change.remediation {
            // Two changes may evict the same pod.
            edits.extend(
                cluster_edits.iter().filter(|edit| !edits.contains(edit)).cloned().collect::<Vec<_>>(),
            );
        }
    }
    if changes.iter().any(|change| !change.ops().is_empty()) {
        edits.push(apply_edit(&patched(pod, changes)?.into())?);
    }
    edits.push(Edit::Activate(pod.key()));
    Some(edits)
}

/// Returns whether the API server allows this operation on an existing pending pod.
fn is_mutable(op: &PatchOp) -> bool {
    let path = op.path();
    matches!(op, PatchOp::Add { .. }) && path.starts_with("/spec/tolerations")
        || matches!(op, PatchOp::Remove { .. }) && path.starts_with("/spec/schedulingGates")
}

/// Returns the commands that apply the changes to a cluster, in order.
pub(super) fn commands(pod: &Pod, changes: &[Change]) -> Vec<ShellCommand> {
    let mut commands: Vec<ShellCommand> = Vec::new();
    for change in changes {
        let Remediation::Cluster(_, cluster_commands) = &change.remediation else { continue };
        for command in cluster_commands {
            if !commands.contains(command) {
                commands.push(command.clone());
            }
        }
    }
    let ops: Vec<&PatchOp> = changes.iter().flat_map(Change::ops).collect();
    if ops.is_empty() {
        return commands;
    }
    let (name, namespace) = (&pod.metadata.name, &pod.metadata.namespace);
    let patch = || ShellCommand::kubectl("patch");
    let with_ops = |patch: ShellCommand, ops: &[PatchOp]| {
        patch.flag("--type", "json").flag("-p", &json!(ops).to_string())
    };
    let mut manifest_ops = to_manifest_ops(pod, &ops, &mut commands);
    if ops.iter().all(|op| is_mutable(op)) {
        commands.push(with_ops(patch().object("pod", name).namespace(namespace), &manifest_ops));
        return commands;
    }
    match pod.metadata.controller().map(|owner| (owner, template_of(owner, pod))) {
        Some((owner, None)) => {
            commands
                .push(ShellCommand::comment("# change the pod template of").object(&owner.kind, &owner.name));
        }
        Some((_, Some((kind, owner)))) => {
            if kind == "job" {
                commands.push(ShellCommand::comment(
                    "# the template of a Job is immutable: recreate the Job with this patch",
                ));
            }
            let template_ops: Vec<PatchOp> =
                for_template(pod, manifest_ops).iter().map(|op| op.below("/spec/template")).collect();
            commands.push(with_ops(patch().object(kind, owner).namespace(namespace), &template_ops));
        }
        None => {
            let get =
                ShellCommand::kubectl("get").object("pod", name).namespace(namespace).flag("-o", "yaml");
            if manifest_ops.iter().any(|op| op.path() == PRIORITY_CLASS_NAME) {
                // Admission rejects a pod in which these differ from its class, and by then the old pod is deleted.
                manifest_ops
                    .extend([PRIORITY, PREEMPTION_POLICY].map(|path| PatchOp::add(path, Value::Null)));
            }
            let edit = with_ops(patch().flag("-f", "-").switch("--local"), &manifest_ops).flag("-o", "yaml");
            let replace = ShellCommand::kubectl("replace").switch("--force").flag("-f", "-");
            commands.push(get.pipe(edit).pipe(replace));
        }
    }
    commands
}

/// The default `tolerationSeconds` for not-ready and unreachable nodes, unless the pod or the cluster's flags
/// override it.
const DEFAULT_TOLERATION_SECONDS: i64 = 300;

/// Returns whether the DefaultTolerationSeconds admission plugin adds this toleration, so that it is not in
/// the template.
fn is_added_by_admission(toleration: &Toleration) -> bool {
    let keys = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"];
    keys.contains(&&*toleration.key)
        && toleration.effect == "NoExecute"
        && toleration.operator == "Exists"
        && toleration.toleration_seconds == Some(DEFAULT_TOLERATION_SECONDS)
}

/// Returns whether the DaemonSet controller adds this toleration to its pods
/// (`AddOrUpdateDaemonPodTolerations`).
fn is_added_by_daemon_set(toleration: &Toleration) -> bool {
    toleration.key.starts_with(CONDITION_TAINTS)
        && toleration.operator == "Exists"
        && toleration.toleration_seconds.is_none()
}

/// Adapts a pod's patch operations to its template. If all of the pod's tolerations were injected, the
/// template has no list to append to, so the list is created. Any such tolerations that this overwrites are
/// injected into the next pod again.
fn for_template(pod: &Pod, ops: Vec<PatchOp>) -> Vec<PatchOp> {
    const APPEND_TOLERATION_PATH: &str = "/spec/tolerations/-";
    let is_of_daemon_set = pod.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet");
    let is_injected =
        |t: &Toleration| is_added_by_admission(t) || (is_of_daemon_set && is_added_by_daemon_set(t));
    if !pod.spec.tolerations.iter().all(is_injected) {
        return ops;
    }
    let Some(at) = ops.iter().position(|op| op.path() == APPEND_TOLERATION_PATH) else { return ops };
    let (added, mut others): (Vec<_>, Vec<_>) =
        ops.into_iter().partition(|op| op.path() == APPEND_TOLERATION_PATH);
    let values = added.into_iter().filter_map(|op| match op {
        PatchOp::Add { value, .. } => Some(value),
        PatchOp::Remove { .. } | PatchOp::Replace { .. } => None,
    });
    others.insert(at, PatchOp::add("/spec/tolerations", Value::Array(values.collect())));
    others
}

const PRIORITY: &str = "/spec/priority";
const PREEMPTION_POLICY: &str = "/spec/preemptionPolicy";
const PRIORITY_CLASS_NAME: &str = "/spec/priorityClassName";

/// Translates operations for a real cluster, where only a PriorityClass sets the priority and the preemption policy.
/// Adds the command that creates the class, if a new one is needed.
fn to_manifest_ops(pod: &Pod, ops: &[&PatchOp], commands: &mut Vec<ShellCommand>) -> Vec<PatchOp> {
    let added = |field: &str| {
        ops.iter().find_map(|op| match op {
            PatchOp::Add { path, value } if path == field => Some(value),
            _ => None,
        })
    };
    let others =
        ops.iter().filter(|op| ![PRIORITY, PREEMPTION_POLICY, PRIORITY_CLASS_NAME].contains(&op.path()));
    let class = added(PRIORITY_CLASS_NAME).cloned().or_else(|| {
        let unchanged = || added(PREEMPTION_POLICY).map(|_| pod.priority().to_string());
        let value = added(PRIORITY).map(Value::to_string).or_else(unchanged)?;
        let class = format!("priority-{value}");
        commands
            .push(ShellCommand::kubectl("create").object("priorityclass", &class).flag("--value", &value));
        Some(class.into())
    });
    others.copied().cloned().chain(class.map(|class| PatchOp::add(PRIORITY_CLASS_NAME, class))).collect()
}

/// Returns the kind and name of the workload that holds the pod's template, or `None` unless the owner is a
/// built-in workload. A tenant controls the owner's kind, so no command may address any other kind.
fn template_of<'a>(owner: &'a OwnerReference, pod: &Pod) -> Option<(&'static str, &'a str)> {
    let group = owner.api_version.split_once('/').map_or("", |(group, _)| group);
    let kind = match (group, owner.kind.as_str()) {
        ("apps", "ReplicaSet") => {
            let hash = pod.metadata.labels.get("pod-template-hash");
            let deployment = hash.and_then(|hash| owner.name.strip_suffix(&format!("-{hash}")));
            return Some(deployment.map_or(("replicaset", &owner.name), |name| ("deployment", name)));
        }
        ("apps", "StatefulSet") => "statefulset",
        ("apps", "DaemonSet") => "daemonset",
        ("batch", "Job") => "job",
        ("", "ReplicationController") => "replicationcontroller",
        _ => return None,
    };
    Some((kind, &owner.name))
}

/// Returns the command that creates or updates an object.
pub(super) fn apply_command(object: &Object) -> Option<ShellCommand> {
    let print = ShellCommand::new("printf").arg("%s").arg(&manifest(object)?);
    Some(print.pipe(ShellCommand::kubectl("apply").flag("-f", "-")))
}
