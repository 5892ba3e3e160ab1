//! What to do where no simulation can verify a change.
//!
//! An instruction needs evidence in the input: an error, a condition, a missing object, the one attribute that does
//! not match, or [`Evidence`] from other objects. Without any, a step has only the command that shows more.

mod causes;
mod claims;
mod commands;
mod context;
mod control_plane;
mod cycles;
mod evidence;
mod finished_pods;
mod kubelet;
mod nodes;
mod other_pods;
mod pools;
mod resizes;

pub(crate) use context::Context;
pub(crate) use pools::for_pool;

use crate::causes::{Cause, MissingPods};
use crate::cluster::ClusterState;
use crate::evidence::{Evidence, workload_evidence};
use crate::instruction::{Instruction, NextStep};

/// Returns the step for one of the causes of a pod.
pub(crate) fn for_cause(cx: Context<'_>, cause: &Cause) -> NextStep {
    evidence::for_cause(cx, cause).unwrap_or_else(|| causes::step(cx, cause))
}

/// Returns the steps for the evidence about the workload of a pod whose root cause is `root`.
pub(crate) fn for_workload(cx: Context<'_>, root: &Cause) -> Vec<NextStep> {
    cx.evidence.iter().filter_map(|it| evidence::for_workload(cx, root, it)).collect()
}

/// Returns the step for a workload whose pods are not created.
pub(crate) fn for_missing_pods(cluster: ClusterState<'_>, missing: &MissingPods) -> NextStep {
    let cause = Cause::Outside(missing.cause.clone());
    let evidence = workload_evidence(cluster, &missing.workload, &cause);

    for_cause(
        Context {
            cluster,
            key: &missing.workload.key,
            pod: None,
            evidence: &evidence,
            reports: &[],
            has_pools: false,
        },
        &cause,
    )
}

/// Returns the step for a pod whose root cause is a wait of normal length, if it is.
pub(crate) fn for_wait(cx: Context<'_>, root: &Cause) -> Option<NextStep> {
    cx.evidence.iter().any(Evidence::is_normal_wait).then(|| NextStep {
        code: root.code(),
        action: Some(Instruction::wait("No change is needed unless it takes longer.")),
        command: commands::for_cause(root, cx.key),
    })
}

/// Returns the steps that a report shows: each instruction once or, if there is neither one nor a fix, the first
/// command.
pub(crate) fn select(steps: Vec<NextStep>, has_fix: bool) -> Vec<NextStep> {
    if steps.iter().all(|step| step.action.is_none()) {
        return steps.into_iter().take(usize::from(!has_fix)).collect();
    }

    let mut selected: Vec<NextStep> = Vec::new();
    for step in steps {
        if step.action.is_some() && selected.iter().all(|it| it.action != step.action) {
            selected.push(step);
        }
    }
    selected
}
