//! The other nodes that the cycle of a plan has found for its pod.

use std::cmp::Reverse;

use schedscope_api::Str;

use super::{PlannedChange, scratch_copy};
use crate::Scheduler;
use crate::cycle::Cycle;
use crate::input::Input;
use crate::trace::Phase;

/// A node that the operator can [pick](crate::node_choice) instead of the planned one.
#[derive(Clone, Debug, PartialEq)]
pub struct OtherNode {
    /// The node's name.
    pub node: Str,
    /// Its total score, if it is feasible and was scored.
    pub total: Option<i64>,
    /// The evictions that make room on it. Empty if it is feasible.
    pub evictions: Vec<PlannedChange>,
}

impl OtherNode {
    /// Returns the other feasible nodes or candidates for the plan that `input` commits to, best first. A pod group has
    /// none, and neither has a cycle whose node can no longer be picked.
    pub fn all(scheduler: &Scheduler, input: &Input) -> Vec<Self> {
        let Some(cycle) = &scheduler.cycle else { return Vec::new() };
        if cycle.is_resize() || scheduler.group.is_some() || scheduler.is_waiting_in_cycle() {
            return Vec::new();
        }

        if cycle.next == Phase::PostFilter {
            candidates(scheduler, input)
        } else {
            feasible(scheduler, cycle)
        }
    }
}

fn feasible(scheduler: &Scheduler, cycle: &Cycle) -> Vec<OtherNode> {
    let nodes = cycle.feasible.list(&scheduler.shared.snapshot);
    let total = |index: usize| cycle.scores.as_ref()?.totals.get(index).copied();
    let others = nodes.iter().enumerate().filter(|(_, info)| Some(info.name()) != cycle.host.as_ref());

    let mut others: Vec<OtherNode> = others
        .map(|(index, info)| OtherNode {
            node: info.name().clone(),
            total: total(index),
            evictions: Vec::new(),
        })
        .collect();
    others.sort_by_key(|other| (Reverse(other.total), other.node.clone()));
    others
}

/// Returns the preemption candidates other than the selected one, best first. They are read from the trace, so the
/// result is empty without tracing.
fn candidates(scheduler: &Scheduler, input: &Input) -> Vec<OtherNode> {
    let mut copy = scratch_copy(scheduler);
    copy.handle(scheduler.now(), input.clone());
    let Some(evidence) = copy.newest_trace().and_then(|trace| trace.preemption()) else { return Vec::new() };

    let mut others: Vec<_> = evidence.candidates.iter().filter(|it| !evidence.is_selected(it)).collect();
    others.sort_by_key(|it| {
        let top_priority = it.victims.pods.first().map(|victim| victim.priority);
        (it.victims.num_pdb_violations, top_priority, it.victims.pods.len(), &it.node_name)
    });

    let others = others.into_iter().map(|candidate| {
        let victims = candidate.victims.pods.iter().map(|victim| &victim.pod);
        let evictions = PlannedChange::evictions(victims, scheduler.objects(), scheduler.gates());
        OtherNode { node: candidate.node_name.clone(), total: None, evictions }
    });
    others.collect()
}
