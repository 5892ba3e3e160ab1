//! The kubectl commands that make an edit in a real cluster.
//!
//! None can lose an object: a deletion saves it first, and an edit that could lose data has no command.

use std::path::Path;

use serde_json::json;

use schedscope_api::NamespacedName;
use schedscope_api::backup::Backup;
use schedscope_api::shell::ShellCommand;
use schedscope_api::workloads::WorkloadKind;

use super::diff::Diff;
use super::rewrite::Rewrite;
use super::{DrainMode, Edit, NodeSelection, WorkloadSelector};

/// Returns the command of an edit that names its object in full, if it has one.
pub fn of_edit(edit: &Edit) -> Option<ShellCommand> {
    let on = |command: ShellCommand, kind: &WorkloadKind, key: &NamespacedName| {
        command.object(kind.as_str(), &key.name).namespace(&key.namespace)
    };

    Some(match edit {
        Edit::Cordon(node) => ShellCommand::kubectl("cordon").name(node),
        Edit::Uncordon(node) => ShellCommand::kubectl("uncordon").name(node),
        Edit::Label { node, label } => ShellCommand::kubectl("label").object("node", node).arg(label),
        Edit::Taint { node, taint } => ShellCommand::kubectl("taint").object("node", node).arg(taint),
        // kubectl then refuses to evict a pod that has no controller, or an emptyDir volume.
        Edit::Drain { nodes, mode: DrainMode::Default } => {
            let drain = ShellCommand::kubectl("drain").switch("--ignore-daemonsets");
            match nodes {
                NodeSelection::Names(names) => names.iter().fold(drain, |drain, name| drain.name(name)),
                NodeSelection::Labels { text, .. } => drain.flag("-l", text),
            }
        }
        Edit::Scale { workload: WorkloadSelector::Simulated(kind, key), replicas } => {
            on(ShellCommand::kubectl("scale"), kind, key).flag("--replicas", &replicas.to_string())
        }
        Edit::RestartWorkload(WorkloadSelector::Simulated(kind, key)) => {
            on(ShellCommand::kubectl("rollout").arg("restart"), kind, key)
        }
        Edit::DeletePod(key) => Backup::new("Pod", key).save_and_delete(),
        // The retention policy of a StatefulSet can delete its claims with it.
        Edit::DeleteWorkload { kind, key }
            if !matches!(kind, WorkloadKind::StatefulSet | WorkloadKind::Custom) =>
        {
            Backup::new(kind.as_str(), key).save_and_delete()
        }
        Edit::Evict(pod) => eviction(pod),
        Edit::Patch(patch) => patch.command(patch.target.as_str()),
        Edit::Apply { source, .. } => {
            // A directory can name its user.
            let file = Path::new(source).file_name()?.to_str()?;
            let is_file = [".yaml", ".yml", ".json"].iter().any(|extension| file.ends_with(extension));
            return is_file.then(|| ShellCommand::kubectl("apply").flag("-f", file));
        }
        _ => return None,
    })
}

/// `kubectl delete pod` would bypass the pod's disruption budget.
fn eviction(NamespacedName { namespace, name }: &NamespacedName) -> ShellCommand {
    let metadata = json!({"name": &**name, "namespace": &**namespace});
    let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata});
    let path = format!("/api/v1/namespaces/{namespace}/pods/{name}/eviction");
    let create = ShellCommand::kubectl("create").flag("--raw", &path).flag("-f", "-");
    ShellCommand::new("printf").arg("%s").arg(&eviction.to_string()).pipe(create)
}

/// Returns the commands of an edit that has been applied, or `None` unless each of its parts has one.
pub fn of_applied(edit: &Edit, diff: &Diff, rewrite: Option<&Rewrite>) -> Option<Vec<ShellCommand>> {
    let in_full = |selector: &WorkloadSelector| {
        let WorkloadSelector::Owner { kind, name, .. } = selector else { return Some(selector.clone()) };
        let kind = WorkloadKind::from_name(kind)?;
        let object = diff.objects.iter().find(|it| it.kind == kind.as_str() && it.key.name == *name)?;
        Some(WorkloadSelector::Simulated(kind, object.key.clone()))
    };

    let command = match edit {
        Edit::Batch { edits, .. } => {
            let parts: Option<Vec<_>> = edits.iter().map(|edit| of_applied(edit, diff, None)).collect();
            return parts.map(|parts| parts.concat());
        }
        Edit::Replace { .. } => rewrite?.command(diff)?,
        Edit::Scale { workload, replicas } => {
            of_edit(&Edit::Scale { workload: in_full(workload)?, replicas: *replicas })?
        }
        Edit::RestartWorkload(workload) => of_edit(&Edit::RestartWorkload(in_full(workload)?))?,
        Edit::Label { label: text, .. } | Edit::Taint { taint: text, .. } if !text.ends_with('-') => {
            of_edit(edit)?.switch("--overwrite")
        }
        _ => of_edit(edit)?,
    };
    Some(vec![command])
}
