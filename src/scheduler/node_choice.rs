//! Lets the user select the node of a paused cycle, among the nodes that pass Filter or else among the candidates for
//! preemption. kube-scheduler has no counterpart.

use std::sync::Arc;

use schedscope_api::{NamespacedName, Str, Uid};

use crate::Scheduler;
use crate::cycle::{Cycle, Next, framework_of};
use crate::framework::runtime::NodeSearch;
use crate::framework::{Code, Framework, Status};
use crate::input::Command;
use crate::plan::scratch_copy;
use crate::trace::{Bypass, NodeVerdict, Phase, PhaseResult, SelectionReason, SelectionTrace};

/// Why a node cannot be selected for a pod.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodeRefusal {
    /// The pod's cycle is not between Filter and Permit.
    #[error("a node can be picked only in a cycle that is paused between Filter and Permit")]
    WrongPhase,
    /// The pod group has been placed, and each member's node depends on those of the preceding members.
    #[error(
        "the members of a pod group are placed together: step to the end of a member's Filter phase, and pick there"
    )]
    GroupPlaced,
    /// The snapshot has no such node.
    #[error("node {0} was not found")]
    NotFound(Str),
    /// The node is not feasible.
    #[error("{by} rejects node {node}: {message}")]
    Rejected {
        /// The node.
        node: Str,
        /// The plugin, or the phase if no single plugin is responsible.
        by: String,
        /// The reasons.
        message: String,
    },
    /// The search ended before the node, and an extender would have to filter it.
    #[error("node {0} was not sent to the extenders in this cycle, so it is not known to be feasible")]
    NotSentToExtenders(Str),
    /// No node passes Filter, and PostFilter does not nominate this one.
    #[error("node {node} is not a candidate for preemption: {reason}")]
    NoCandidate {
        /// The node.
        node: Str,
        /// Why the dry run has ruled it out.
        reason: Str,
    },
    /// The candidates are known only after an extender has answered, which also starts the evictions.
    #[error("an extender takes part in preemption, so its node cannot be picked")]
    PreemptsWithExtender,
}

/// Returns the command that selects `node` in the current cycle, which must be that of `pod`.
///
/// # Errors
/// Returns an error if the command would be refused.
pub fn command(scheduler: &Scheduler, pod: &NamespacedName, node: &Str) -> Result<Command, NodeRefusal> {
    let uid = match &scheduler.cycle {
        Some(cycle) if cycle.queued.pod().key() == *pod => cycle.queued.uid().clone(),
        None if scheduler.group.is_some() => return Err(NodeRefusal::GroupPlaced),
        _ => return Err(NodeRefusal::WrongPhase),
    };
    select(&mut scratch_copy(scheduler), &uid, node)?;
    Ok(Command::SelectNode { uid, node: node.clone() })
}

/// Executes [`Command::SelectNode`]. After a refusal, the cycle continues with the node that it had.
pub(crate) fn select(scheduler: &mut Scheduler, uid: &Uid, node: &Str) -> Result<(), NodeRefusal> {
    let is_waiting = scheduler.is_waiting_in_cycle();
    let is_open = |cycle: &mut Cycle| {
        cycle.queued.uid() == uid && cycle.next > Phase::Filter && !is_waiting && !cycle.is_resize()
    };
    let mut cycle = scheduler.cycle.take_if(is_open).ok_or(NodeRefusal::WrongPhase)?;
    let result = select_in(scheduler, &mut cycle, node);
    scheduler.cycle = Some(cycle);
    result
}

fn select_in(scheduler: &mut Scheduler, cycle: &mut Cycle, node: &Str) -> Result<(), NodeRefusal> {
    let profiles = Arc::clone(&scheduler.shared.profiles);
    let framework = framework_of(&profiles, cycle.queued.pod()).ok_or(NodeRefusal::WrongPhase)?;

    if cycle.next == Phase::PostFilter {
        check_candidate(scheduler, cycle, framework, node)?;
        cycle.state.picked_candidate = Some(node.clone());
        return Ok(());
    }

    if cycle.assumed.is_some() {
        scheduler.unreserve_and_forget(cycle, framework);
        cycle.assumed = None;
        cycle.next = Phase::Assume;
        cycle.update_trace(|trace| {
            trace.phases.repeat_from(Phase::Assume);
            trace.reserve = None;
            trace.unreserve = None;
        });
    }

    let index = cycle.feasible.list(&scheduler.shared.snapshot).iter().position(|info| info.name() == node);
    if index.is_none() {
        // Sampling, a nomination and a batch hint all leave nodes unevaluated.
        filter_node(scheduler, cycle, framework, node)?;
        if scheduler.has_filter_extender(cycle) {
            return Err(NodeRefusal::NotSentToExtenders(node.clone()));
        }
    }

    let total = index.and_then(|index| cycle.scores.as_ref()?.totals.get(index).copied());
    let position = scheduler.shared.snapshot.position(node);
    cycle.update_trace(|trace| {
        if let Some(verdict) = position.and_then(|position| trace.filter.as_mut()?.verdicts.get_mut(position))
        {
            *verdict = NodeVerdict::Feasible;
        }
        let reason = SelectionReason::Operator;
        trace.selection =
            Some(SelectionTrace { host: node.clone(), reason, total, ties: Vec::new(), runner_up: None });
        trace.phases.bypass_until(Phase::Select, Bypass::Picked);
        trace.phases.set(Phase::Select, PhaseResult::Ended(Status::SUCCESS));
    });

    // The ranking assumes that the pod is on the best node.
    scheduler.batches.remove(&cycle.profile_name);
    cycle.host = Some(node.clone());
    cycle.next = Phase::Assume;
    Ok(())
}

/// Runs PostFilter on a copy, and checks that it nominates `node` once that is picked.
fn check_candidate(
    scheduler: &Scheduler,
    cycle: &Cycle,
    framework: &Framework,
    node: &Str,
) -> Result<(), NodeRefusal> {
    scheduler.shared.snapshot.position(node).ok_or_else(|| NodeRefusal::NotFound(node.clone()))?;

    let mut copy = scratch_copy(scheduler);
    let mut cycle = cycle.clone();
    cycle.state.stop_observing();
    cycle.state.picked_candidate = Some(node.clone());
    if let Next::Failed(_, nomination) | Next::Suspended(nomination) =
        copy.post_filter(&mut cycle, framework).next
        && nomination.nominated_node() == Some(node)
    {
        return Ok(());
    }
    if copy.shared.call_results.borrow().has_missing() {
        return Err(NodeRefusal::PreemptsWithExtender);
    }

    let evidence = cycle.trace.as_ref().and_then(|trace| trace.preemption());
    let rejected = evidence.and_then(|evidence| evidence.rejected.iter().find(|(name, _)| name == node));
    let filtered = cycle.diagnosis.node_to_status.get(node);
    let reason = match rejected {
        Some((_, reason)) => reason.clone(),
        None if filtered.code() == Code::UnschedulableAndUnresolvable => filtered.message().into(),
        None if evidence.is_some() => "the search for candidates ended before it".into(),
        None => cycle.diagnosis.post_filter_msg.as_str().into(),
    };
    Err(NodeRefusal::NoCandidate { node: node.clone(), reason })
}

/// Runs Filter on one node in a cycle that has run PreFilter, unless the cycle has already ruled the node out.
pub(crate) fn filter_node(
    scheduler: &Scheduler,
    cycle: &Cycle,
    framework: &Framework,
    node: &Str,
) -> Result<(), NodeRefusal> {
    let position =
        scheduler.shared.snapshot.position(node).ok_or_else(|| NodeRefusal::NotFound(node.clone()))?;

    let rejected =
        |by: &str, message| Err(NodeRefusal::Rejected { node: node.clone(), by: by.to_owned(), message });
    let rejected_with = |status: &Status| match status.plugin() {
        "" => rejected(Phase::Filter.as_str(), status.message()),
        plugin => rejected(plugin, status.message()),
    };

    if let Some((_, status)) = cycle.diagnosis.node_to_status.iter().find(|(name, _)| *name == node) {
        return rejected_with(status);
    }
    if cycle.pre_filter_result.as_ref().is_some_and(|result| !result.node_names.contains(node)) {
        return rejected(Phase::PreFilter.as_str(), "the pod is restricted to other nodes".to_owned());
    }
    if cycle.placement.as_ref().is_some_and(|positions| !positions.contains(&position)) {
        return rejected("PlacementGenerate", "the node is not in the pod group's placement".to_owned());
    }

    let handle = scheduler.shared.handle(framework);
    let search = NodeSearch { handle: &handle, state: &cycle.state, pod: cycle.pod_info(), n_to_find: 1 };
    let outcome = search.run(Some(&[position]), 0);
    let rejection = outcome.rejections.iter().next().map(|(_, status)| status);
    rejection.or(outcome.error.as_ref().map(|(_, status)| status)).map_or(Ok(()), rejected_with)
}
