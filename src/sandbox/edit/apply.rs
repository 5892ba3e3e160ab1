//! Applies an [`Edit`] to a sandbox.

use schedscope_api::manifest::Source;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, NamespacedName, Str};

use super::{
    DrainMode, Edit, EditError, EditOutcome, EditTarget, WorkloadSelector, cluster, kubectl, manifest,
    new_node, replace, restart, rule, scheduler,
};
use crate::controllers::manager::workloads;
use crate::controllers::{Controllers, prediction};
use crate::faults::{CallFault, Fault, FaultChange};
use crate::sandbox::{Sandbox, TICK};
use crate::store::{ApiError, SandboxApi, eviction};
use crate::workloads::Workloads;

/// Applies an edit, then executes all resulting work.
pub(crate) fn apply(sandbox: &mut Sandbox, edit: &Edit) -> Result<EditOutcome, EditError> {
    sandbox.now += TICK;
    let outcome = dispatch(sandbox, edit);
    if outcome.is_ok()
        && let Some((kind, key)) = deleted_object(edit)
    {
        sandbox.forget_invalid(&(kind.into(), key));
    }

    sandbox.settle();
    outcome
}

fn deleted_object(edit: &Edit) -> Option<(&'static str, NamespacedName)> {
    match edit {
        Edit::Delete { kind, key } => Some((kind.as_str(), key.clone())),
        Edit::DeleteNode(name) => Some(("Node", NamespacedName::cluster(name.clone()))),
        Edit::DeletePod(key) => Some(("Pod", key.clone())),
        Edit::DeleteWorkload { kind, key } => Some((kind.as_str(), key.clone())),
        _ => None,
    }
}

fn dispatch(sandbox: &mut Sandbox, edit: &Edit) -> Result<EditOutcome, EditError> {
    let api = &mut sandbox.api;
    let controllers = &mut sandbox.controllers;
    let now = sandbox.now;
    match edit {
        Edit::Apply { source, text } => {
            let loaded = sandbox.load_manifest(&Source { name: source.clone(), text: text.clone() })?;
            if loaded.objects.is_empty()
                && loaded.controller_objects.is_empty()
                && loaded.controller_object_errors.total == 0
                && loaded.inventory.autoscaling.groups.is_empty()
                && loaded.inventory.pod_autoscalers.is_empty()
                && loaded.inventory.not_simulated.is_empty()
            {
                return Err(EditError::NoObjects(source.clone()));
            }
            sandbox.apply_manifest(loaded).map(EditOutcome::Applied)
        }
        Edit::Replace { target: EditTarget::Configuration, text } => {
            restart::with_edited_configuration(sandbox, replace::SOURCE, text)
        }
        Edit::Replace { target: EditTarget::Rule(name), text } => {
            match rule::edited(sandbox.scheduler(), name, text)? {
                Some(change) => dispatch(sandbox, &Edit::Rule(change)),
                None => Ok(EditOutcome::Unchanged),
            }
        }
        Edit::Replace { target, text } => replace_object(sandbox, target, text),
        Edit::DeletePod(key) | Edit::Evict(key) if api.prediction.is_some() && api.pod(key)?.is_static() => {
            Ok(EditOutcome::MirrorRecreated(key.clone()))
        }
        Edit::DeletePod(key) => {
            controllers.on_deleted(key, api, now);
            api.delete_pod(key, now)?;
            Ok(EditOutcome::PodDeleted(key.clone()))
        }
        Edit::Delete { kind, key } => {
            api.delete(*kind, key, now)?;
            // Let the controllers remove the finalizers of unused objects.
            sandbox.settle();
            Ok(match sandbox.api.objects().get(*kind, key) {
                Some(_) => EditOutcome::Terminating(kind.as_str(), key.name.clone()),
                None => EditOutcome::Deleted(kind.as_str(), key.name.clone()),
            })
        }
        Edit::DeleteNode(node) => kubectl::delete_node(api, node),
        Edit::Cordon(node) => kubectl::cordon(api, node),
        Edit::Uncordon(node) => kubectl::uncordon(api, node),
        Edit::Taint { node, taint } => {
            let outcome = kubectl::taint(api, node, taint)?;
            if taint.ends_with(":NoExecute") {
                prediction::evict_intolerant(&mut controllers.context(api, now), node, Duration::ZERO);
            }
            Ok(outcome)
        }
        Edit::Label { node, label } => kubectl::label(api, node, label),
        Edit::Drain { nodes, mode } => {
            let nodes = nodes.resolve(api)?;
            controllers.drain(api, now, &nodes, *mode == DrainMode::Force)
        }
        Edit::RemoveNode(nodes) => for_each(&nodes.resolve(api)?, "deleted", |node| {
            cluster::remove_node(&mut controllers.context(api, now), node)
        }),
        Edit::Upgrade { nodes, strategy } => {
            let nodes = nodes.resolve(api)?;
            controllers.upgrade(api, now, nodes, *strategy)
        }
        Edit::AddNodes { like, count } => {
            new_node::add_copies(&mut controllers.context(api, now), like, *count)
        }
        Edit::NodeDown(nodes) => {
            for_each(&nodes.resolve(api)?, "down", |node| match controllers.manager(api, now) {
                Ok((manager, mut cx)) => manager.kubelets.node_down(&mut cx, node),
                Err(_) => {
                    let outcome = cluster::add_unreachable_taints(api, node)?;
                    prediction::lose_node(&mut controllers.context(api, now), node);
                    Ok(outcome)
                }
            })
        }
        Edit::NodeUp(node) => match controllers.manager(api, now) {
            Ok((manager, mut cx)) => manager.kubelets.node_up(&mut cx, node),
            Err(_) => {
                prediction::restore_node(&mut controllers.context(api, now), node);
                cluster::remove_unreachable_taints(api, node)
            }
        },
        Edit::Scale { workload, replicas } => match find_workload(controllers, api, workload)? {
            Some(key) => {
                let count = api.quota.limit.check(*replicas, || "replicas".to_owned());
                api.quota.record(count).map_err(ApiError::from)?;
                let replicas = i32::try_from(*replicas).unwrap_or(i32::MAX);
                workloads::scale(&mut controllers.workload_context(api, now)?, &key, replicas)
            }
            None => cluster::scale_pods(api, workload, *replicas, now),
        },
        Edit::RestartWorkload(workload) => {
            let found = find_workload(controllers, api, workload)?;
            let mut cx = controllers.workload_context(api, now)?;
            workloads::restart(&mut cx, &found.ok_or_else(|| EditError::UnknownWorkload(workload.clone()))?)
        }
        Edit::DeleteWorkload { kind, key } => {
            workloads::delete(&mut controllers.workload_context(api, now)?, &(*kind, key.clone()))
        }
        Edit::SetControllers(names) => controllers.set_enabled(api, now, names),
        Edit::SwitchController { controller, is_enabled } => {
            if *is_enabled && !controllers.has_manager() {
                controllers.set_enabled(api, now, controller.as_str())?;
            }
            let (manager, mut cx) = controllers.manager(api, now)?;
            Ok(manager.switch(&mut cx, *controller, *is_enabled))
        }
        Edit::Weight { plugin, weight } => {
            send(scheduler::set_weight(sandbox.scheduler(), plugin, *weight), sandbox)
        }
        Edit::Rule(change) => {
            let (text, outcome) = rule::configuration(sandbox.scheduler(), change)?;
            restart::with_edited_configuration(sandbox, "the rules", &text)?;
            Ok(outcome)
        }
        Edit::Configure { source, text } => restart::with_configuration(sandbox, source, text),
        Edit::Preset(preset) => restart::with_preset(sandbox, *preset),
        Edit::Allow(pod) => send(scheduler::allow(sandbox.scheduler(), pod), sandbox),
        Edit::SelectNode(pod, node) => send(scheduler::select_node(sandbox.scheduler(), pod, node), sandbox),
        Edit::Reject(pod) => send(scheduler::reject(sandbox.scheduler(), pod), sandbox),
        Edit::Activate(pod) => send(scheduler::activate(sandbox.scheduler(), pod), sandbox),
        Edit::UndoRollout { deployment, replica_set } => {
            workloads::undo(&mut controllers.workload_context(api, now)?, deployment, replica_set)
        }
        Edit::Patch(patch) => super::apply_patch::apply(controllers, api, patch, now),
        Edit::Evict(key) => {
            let pod = api.pod(key)?;
            eviction::check(api, &pod)?;
            controllers.context(api, now).replace_on_deletion(&pod);
            eviction::evict(api, key, None, now)?;
            Ok(EditOutcome::PodDeleted(key.clone()))
        }
        Edit::AddNode { like, labels } => {
            let mut node = kubectl::get_node(api, like)?;
            node.metadata.labels.extend(labels.iter().cloned());
            sandbox.add_node_like(&node)?;
            Ok(EditOutcome::NodesAdded(1, like.clone()))
        }
        Edit::Join(like) => {
            sandbox.add_node_like(like)?;
            Ok(EditOutcome::NodesAdded(1, like.name().clone()))
        }
        Edit::Fault(change) => Ok(change_faults(sandbox, change)),
        Edit::Batch { description, edits } => {
            // A dry run on a copy makes the batch atomic.
            let mut copy = sandbox.clone();
            edits.iter().try_for_each(|edit| apply(&mut copy, edit).map(drop))?;

            let mut parts = vec![description.clone()];
            for edit in edits {
                let outcome = apply(sandbox, edit)?;
                // A drain may not have finished.
                if matches!(edit, Edit::Drain { .. }) {
                    parts.push(outcome.to_string());
                }
            }
            Ok(EditOutcome::Batch(parts.join("; ")))
        }
    }
}

/// Replaces the target with the only object in `text`.
fn replace_object(sandbox: &mut Sandbox, target: &EditTarget, text: &str) -> Result<EditOutcome, EditError> {
    let load = |text: String| sandbox.load_manifest(&Source { name: replace::SOURCE.to_owned(), text });
    let edited = load(text.to_owned())?;
    replace::check_new_errors(&load(sandbox.editable_manifest(target)?.yaml)?, &edited)?;

    let outcome = replace::apply(&mut sandbox.controllers, &mut sandbox.api, target, &edited, sandbox.now)?;
    if outcome != EditOutcome::Unchanged {
        manifest::corrected(&edited, sandbox.inventory()).iter().for_each(|id| sandbox.forget_invalid(id));
    }
    Ok(outcome)
}

/// Brings nodes into a `state` at the same instant. Of several nodes, some may be in that state already.
fn for_each(
    nodes: &[Str],
    state: &str,
    mut change: impl FnMut(&Str) -> Result<EditOutcome, EditError>,
) -> Result<EditOutcome, EditError> {
    if let [only] = nodes {
        return change(only);
    }
    for node in nodes {
        match change(node) {
            Ok(_) | Err(EditError::NodeAlreadyDown(..)) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(EditOutcome::Batch(format!("{} nodes are {state}", nodes.len())))
}

fn change_faults(sandbox: &mut Sandbox, change: &FaultChange) -> EditOutcome {
    match change {
        FaultChange::Inject(fault) => {
            let pods = &sandbox.api.objects().pods;
            let is_pod_missing =
                matches!(fault, Fault::Call(CallFault { pod: Some(pod), .. }) if !pods.contains_key(pod));
            sandbox.faults.inject(fault.clone());
            EditOutcome::FaultInjected { fault: fault.clone(), is_pod_missing }
        }
        FaultChange::Clear => {
            let was_active = !sandbox.faults().is_empty();
            sandbox.faults.clear();
            EditOutcome::FaultsCleared { was_active }
        }
    }
}

fn send(planned: scheduler::PlannedEdit, sandbox: &mut Sandbox) -> Result<EditOutcome, EditError> {
    let (inputs, outcome) = planned?;
    inputs.into_iter().for_each(|input| sandbox.input(input));
    Ok(outcome)
}

/// Returns the workload that a selector refers to, or `None` if only its pods can be scaled.
fn find_workload(
    controllers: &Controllers,
    api: &SandboxApi,
    selector: &WorkloadSelector,
) -> Result<Option<(WorkloadKind, NamespacedName)>, EditError> {
    match selector {
        WorkloadSelector::Simulated(kind, key) => Ok(Some((*kind, key.clone()))),
        WorkloadSelector::Owner { namespace, kind, name } if controllers.is_running() => {
            let mut found = Workloads::new(controllers.workloads(), api).named(kind, name);
            found.retain(|it| namespace.as_ref().is_none_or(|name| it.workload.metadata.namespace == *name));
            match found.as_slice() {
                [] => Ok(None),
                [only] => Ok(Some((only.workload.kind(), only.workload.key()))),
                _ => Err(EditError::AmbiguousWorkload(selector.clone())),
            }
        }
        WorkloadSelector::Owner { .. } | WorkloadSelector::Labels { .. } => Ok(None),
    }
}
