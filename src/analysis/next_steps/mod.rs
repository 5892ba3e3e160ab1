//! What to do where no simulation can verify a change.
//!
//! An instruction needs evidence in the input: an error, a condition, a missing object, the one attribute that does
//! not match, or a finding. Without any, a step has only the command that shows more.

mod causes;
mod claims;
mod commands;
mod control_plane;
mod cycles;
mod evidence;
mod findings;
mod finished_pods;
mod kubelet;
mod nodes;
mod other_pods;
mod pools;
mod resizes;

pub(crate) use evidence::Evidence;
pub(crate) use pools::for_pool;

use crate::causes::{Cause, MissingPods};
use crate::cluster::ClusterState;
use crate::findings::{Finding, workload_findings};
use crate::instruction::{Instruction, NextStep};

/// Returns the step for one of the causes of a pod.
pub(crate) fn for_cause(evidence: Evidence<'_>, cause: &Cause) -> NextStep {
    findings::for_cause(evidence, cause).unwrap_or_else(|| causes::step(evidence, cause))
}

/// Returns the steps for the findings about the workload of a pod whose root cause is `root`.
pub(crate) fn for_workload(evidence: Evidence<'_>, root: &Cause) -> Vec<NextStep> {
    evidence.findings.iter().filter_map(|it| findings::for_workload(evidence, root, it)).collect()
}

/// Returns the step for a workload whose pods are not created.
pub(crate) fn for_missing_pods(cluster: ClusterState<'_>, missing: &MissingPods) -> NextStep {
    let cause = Cause::Outside(missing.cause.clone());
    let findings = workload_findings(cluster, &missing.workload, &cause);

    for_cause(
        Evidence {
            cluster,
            key: &missing.workload.key,
            pod: None,
            findings: &findings,
            reports: &[],
            has_pools: false,
        },
        &cause,
    )
}

/// Returns the step for a pod whose root cause is a wait of normal length, if it is.
pub(crate) fn for_wait(evidence: Evidence<'_>, root: &Cause) -> Option<NextStep> {
    evidence.findings.iter().any(Finding::is_normal_wait).then(|| NextStep {
        code: root.code(),
        action: Some(Instruction::wait("No change is needed unless it takes longer.")),
        command: commands::for_cause(root, evidence.key),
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
