//! The replacement of a failed node by its managed group.
//!
//! A group replaces an instance that has stopped, and the Node is then deleted with its pods. A machine that only hangs
//! may stay, and the input cannot show which it will be, so a report has both outcomes.

use std::collections::BTreeSet;

use schedscope_api::autoscaling::labels::{karpenter_pool_of, managed_pool_of};
use schedscope_api::{Duration, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, NodeSelection};
use schedscope_sandbox::job::JobHandle;

use super::changes::Changes;
use super::problem::{Harm, Problem};
use super::report::{Verdict, WhatIfReport};
use super::simulation::{Run, activate_all, apply_edit};
use crate::analysis::AnalysisError;
use crate::autoscaling::Pool;
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

/// The outcome of a failure if the nodes' groups replace them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RepairOutcome {
    /// The names of the groups, sorted.
    pub groups: Vec<String>,
    /// The verdict in that case.
    pub verdict: Verdict,
    /// The workloads that then recover, and otherwise do not until someone acts.
    pub recovered: BTreeSet<WorkloadName>,
}

/// The failed nodes that belong to managed groups.
#[derive(Default)]
pub(super) struct Repair {
    nodes: Vec<Str>,
    /// Those for which a copy starts. Karpenter only launches nodes for Pending pods.
    copied: Vec<Str>,
    groups: BTreeSet<String>,
}

impl Repair {
    /// Returns the repair that may follow the `changes`, if their `report` has a lasting harm.
    pub fn after(changes: &Changes, report: &WhatIfReport, start: &Sandbox) -> Option<Self> {
        // No instance starts in a zone that is down, and no node joins without a control plane.
        let is_possible = changes.failed_zones.is_empty() && !report.cannot_recover();
        if changes.failed.is_empty() || !is_possible || lasting(&report.problems).is_empty() {
            return None;
        }

        let has_groups = !start.inventory().autoscaling.groups.is_empty();
        let pools = if has_groups { Pool::all(ClusterState::of(start)) } else { Vec::new() };

        let mut repair = Self::default();
        for node in changes.failed.iter().filter_map(|name| start.api().objects().node(name)) {
            let autoscaled =
                || pools.iter().find(|pool| pool.has_member(node.name())).map(|pool| &**pool.group.name());
            let Some(group) = managed_pool_of(node).or_else(autoscaled) else { continue };

            repair.groups.insert(group.to_owned());
            repair.nodes.push(node.name().clone());
            if karpenter_pool_of(node).is_none() {
                repair.copied.push(node.name().clone());
            }
        }
        (!repair.nodes.is_empty()).then_some(repair)
    }

    /// Replaces the nodes in an idle run, and continues it.
    pub fn apply(&self, run: &mut Run, job: &JobHandle) -> Result<(), AnalysisError> {
        let copies = self.copied.iter().map(|node| Edit::AddNodes { like: node.clone(), count: 1 });
        for edit in copies.chain([Edit::RemoveNode(NodeSelection::Names(self.nodes.clone()))]) {
            run.change(|sandbox| apply_edit(sandbox, &edit))?;
        }

        run.change(activate_all)?;
        run.settle(Duration::ZERO, job)
    }

    /// Compares the reports without and with the repair.
    pub fn outcome(self, without: &WhatIfReport, with: &WhatIfReport) -> RepairOutcome {
        let remaining = lasting(&with.problems);
        let is_unknown = |workload| {
            with.problems.iter().any(|it| it.harm == Harm::Unknown && it.workload.as_ref() == Some(workload))
        };
        let recovered =
            lasting(&without.problems).into_iter().filter(|it| !remaining.contains(it) && !is_unknown(*it));

        // A replacement takes minutes, also if no toleration has made the run last that long.
        let is_down_meanwhile = without.problems.iter().any(|it| it.harm == Harm::Down || it.loses_majority);
        let at_best = if is_down_meanwhile { Verdict::Downtime } else { Verdict::Safe };

        RepairOutcome {
            groups: self.groups.into_iter().collect(),
            verdict: with.simulated_verdict().min(at_best),
            recovered: recovered.cloned().collect(),
        }
    }
}

fn lasting(problems: &[Problem]) -> BTreeSet<&WorkloadName> {
    let lasts = |it: &&Problem| matches!(it.harm, Harm::Down | Harm::Disrupted | Harm::Degraded);
    problems.iter().filter(lasts).filter_map(|it| it.workload.as_ref()).collect()
}
