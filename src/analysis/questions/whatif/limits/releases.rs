//! Finds the limitations of the simulation that apply when a workload is applied, restarted or scaled.

use schedscope_api::dump::removed_facts::has_applied_replicas;
use schedscope_api::objects::IntOrString;
use schedscope_api::template_digest::TemplateDigest;
use schedscope_api::workloads::{Workload, WorkloadSpec};
use schedscope_sandbox::controllers::prediction::crashes;
use schedscope_sandbox::edit::Edit;

use super::{FinishedRun, Limit};
use crate::cluster::ClusterState;
use crate::rollout::{Rollout, RolloutState, Stall};
use crate::whatif::services_of;

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    let mut limits = Vec::new();

    let is_applied = run
        .changes
        .edits
        .iter()
        .all(|edit| !matches!(edit, Edit::Scale { .. } | Edit::Patch(_) | Edit::UndoRollout { .. }));
    for rollout in &run.report.rollouts {
        if let RolloutState::Stalled(Stall::NotReady(pod)) = &rollout.state
            && run.end.api().objects().pods.get(pod).is_some_and(|pod| crashes(pod))
        {
            limits.push(Limit::FailingPod(rollout.workload.clone()));
        }

        let Some([old, new]) = run.definitions(&rollout.workload) else { continue };
        limits.extend(of_replacement(run, rollout, new));
        if is_applied {
            limits.extend(of_manifest(run, rollout, old, new));
        }
    }
    limits
}

/// Returns the limits of how the controller replaces the pods.
fn of_replacement(run: FinishedRun<'_>, rollout: &Rollout, new: &Workload) -> Vec<Limit> {
    if rollout.n_replaced == 0 {
        return Vec::new();
    }

    let workload = &rollout.workload;
    let own = run.started_pods().filter(|(effect, _)| effect.workload == *workload);
    let Some((_, pod)) = own.last() else { return Vec::new() };

    let mut limits = Vec::new();
    if new.custom.as_ref().is_some_and(|it| it.kind != "ReplicationController") {
        limits.push(Limit::CustomRollout(workload.clone()));
    }

    if let WorkloadSpec::StatefulSet(spec) = &new.spec
        && let Some(value) = &spec.update_strategy.rolling_update.max_unavailable
        && *value != IntOrString::Int(1)
        && rollout.n_replaced > 1
    {
        limits.push(Limit::MaxUnavailable(workload.clone()));
    }

    if new.lacks_readiness_probe
        && rollout.is_finished()
        && let Some(service) = services_of(pod, run.end).next()
    {
        limits.push(Limit::ReadinessProbe(workload.clone(), service.metadata.name.clone()));
    }
    limits
}

/// Returns the limits of how a manifest is merged with the stored workload.
fn of_manifest(run: FinishedRun<'_>, rollout: &Rollout, old: &Workload, new: &Workload) -> Vec<Limit> {
    let workload = &rollout.workload;
    let mut limits = Vec::new();

    if new.replicas() < old.replicas() {
        if has_applied_replicas(&old.metadata) && !has_applied_replicas(&new.metadata) {
            limits.push(Limit::AppliedReplicas(workload.clone()));
        } else if let Some(autoscaler) = ClusterState::of(run.end).autoscaler_of(workload) {
            limits.push(Limit::AutoscaledReplicas(workload.clone(), autoscaler.name.clone()));
        }
    }

    // An unchanged template keeps its digest, and so does one that is only restarted.
    if new.template_digest == TemplateDigest::Removed && new.template() == old.template() {
        limits.push(Limit::HiddenChange(workload.clone()));
    }
    limits
}
