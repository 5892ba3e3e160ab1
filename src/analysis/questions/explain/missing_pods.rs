//! The answer for a workload whose pods are not created, so that no fix can be simulated for one of them.

use schedscope_sandbox::Sandbox;

use crate::causes::{MissingPods, WorkloadName};
use crate::cluster::ClusterState;
use crate::explain::Summary;
use crate::instruction::NextStep;
use crate::next_steps;
use crate::warnings::{Answer, Aspect, Warnings};

/// Why a workload lacks pods, and what to do about it.
#[derive(Clone, Debug, PartialEq)]
pub struct MissingPodsReport {
    /// The workload.
    pub workload: WorkloadName,
    /// The cause, where it comes from, and what the cluster reports.
    pub summary: Summary,
    /// What follows from that.
    pub next_step: NextStep,
    /// Why the answer may not hold in the cluster.
    pub warnings: Warnings,
}

impl MissingPodsReport {
    /// Follows the cause of the `missing` pods of a cluster.
    pub fn new(sandbox: &Sandbox, missing: MissingPods) -> Self {
        let cluster = ClusterState::of(sandbox);

        Self {
            workload: missing.workload.clone(),
            next_step: next_steps::for_missing_pods(cluster, &missing),
            summary: Summary::of_missing_pods(cluster, missing),
            warnings: Answer { sandbox, pods: Vec::new(), aspects: vec![Aspect::Certain] }.warnings(),
        }
    }
}
