//! Maps the causes of a Pending pod to the changes that may resolve them.
//!
//! Each module covers one family of causes. Proposals are only candidates: the caller verifies and ranks them.
//! Every proposal passes through [`policy`], which lists what is never proposed.

mod advice;
mod capacity;
mod context;
mod daemon_sets;
mod evictions;
mod labels;
mod misplaced;
mod outside;
mod placement;
mod policy;
mod pools;
mod proposal;
mod requests;
mod resources;
mod rollback;
mod selectors;
mod sidecars;
mod taints;
#[cfg(test)]
mod tests;
mod volumes;

pub use advice::Advice;
pub(super) use context::Situation;
pub(super) use misplaced::for_placement;
pub(super) use proposal::{Proposal, Remedies};
pub(super) use sidecars::may_be_injected;

use super::change::Risk;
use crate::autoscaling::{PoolAnswer, leading_answer};
use crate::causes::Cause;
use crate::next_steps;
use context::Context;

/// Returns the candidate fixes for a pod, best first, and the advice that no command can express.
pub(super) fn propose(situation: &Situation<'_>) -> Remedies {
    let mut remedies = Remedies::default();
    let diagnosis = situation.diagnosis;
    let Some(root) = diagnosis.cause() else { return remedies };

    let key = situation.pod.key();
    let subject = next_steps::Context::of_pod(situation.cluster, &key, situation.pod, diagnosis);
    if let Some(step) = next_steps::for_wait(subject, root) {
        remedies.next_steps.push(step);
        return remedies;
    }
    let pool_step = diagnosis.pools.first().map(|best| next_steps::for_pool(subject, best));
    let is_led_by_pool = leading_answer(root, &diagnosis.pools).is_some();
    if is_led_by_pool {
        remedies.next_steps.extend(pool_step.clone());
    }
    if diagnosis.pools.first().is_some_and(PoolAnswer::is_promising) {
        return Remedies { next_steps: Vec::from_iter(pool_step), ..remedies };
    }
    remedies.next_steps.extend(next_steps::for_workload(subject, root));

    let cx = Context::new(situation);
    pools::propose(&cx, &mut remedies);
    if !daemon_sets::avoid_unsuitable_node(&cx, &mut remedies) {
        let causes = std::iter::once(root).chain(&diagnosis.causes.elsewhere);
        for cause in causes.flat_map(|it| std::iter::successors(Some(it), |it| it.blocker())) {
            remedies.next_steps.push(next_steps::for_cause(subject, cause));
            add(&cx, cause, &mut remedies);
        }
    }
    rollback::propose(&cx, root, &mut remedies);
    if !is_led_by_pool {
        remedies.next_steps.extend(pool_step);
    }

    // An operator has set this pod apart on purpose, or has yet to replace it. Making room for the setting defeats both.
    if diagnosis.evidence.iter().any(|it| it.is_operators_exception(situation.cluster, situation.pod)) {
        remedies.advice.clear();
        remedies.proposals.iter_mut().for_each(|it| it.min_risk = Risk::High);
    }

    // The other causes on an unhealthy node may pass with its repair. Alone, their step would seem to be the answer.
    if root.may_be_in_template() && remedies.next_steps.iter().any(|step| step.action.is_some()) {
        remedies.further_step =
            diagnosis.causes.further.first().map(|next| next_steps::for_cause(subject, next));
    }

    remedies.proposals.retain(|it| it.changes.iter().all(|change| policy::permits(&cx, change)));
    remedies
}

fn add(cx: &Context<'_>, cause: &Cause, out: &mut Remedies) {
    match cause {
        Cause::NodeSelector(mismatch) => selectors::mismatch(cx, mismatch, out),
        Cause::NodeCondition { taint, .. } => taints::explain(cx, taint, out),
        Cause::Cordoned { nodes } => taints::cordoned(cx, &nodes.names, out),
        Cause::Taint { nodes, taint, near_toleration } => {
            taints::untolerated(cx, nodes, taint, near_toleration.is_some(), out);
        }
        Cause::ResourceNotAdvertised { resource, nearest: Some(similar), zero_on, is_elsewhere: false } => {
            resources::rename(cx, resource, similar, zero_on, out);
        }
        Cause::ResourceNotAdvertised { resource, zero_on, is_elsewhere: false, .. } if zero_on.is_empty() => {
            resources::remove(cx, resource, out);
        }
        Cause::TooLarge(oversize) => resources::too_large(cx, oversize, out),
        Cause::Fragmented(shortage) | Cause::Full(shortage) => resources::shortage(cx, shortage, out),
        Cause::PodLimit { nodes, .. } => resources::free_capacity(cx, &nodes.names, out),
        Cause::HostPort { nodes, holders, .. } => {
            placement::host_port(cx, &nodes.names, holders, out);
        }
        Cause::AntiAffinity { topology_key, replicas, holders, .. } => {
            placement::remove_holder(cx, holders, out);
            placement::anti_affinity(cx, topology_key, *replicas, out);
        }
        Cause::ExistingAntiAffinity { topology_key, holders } => {
            placement::add_domain(cx, topology_key, out);
            placement::remove_holder(cx, holders, out);
        }
        Cause::PodAffinity { topology_key, targets, .. } => placement::affinity(topology_key, targets, out),
        Cause::TopologyLabelMissing { topology_key, nearest, .. } => {
            placement::missing_label(cx, topology_key, nearest.as_ref(), out);
        }
        Cause::Spread(skew) => placement::spread(cx, skew, out),
        Cause::OldRevision { conflict, .. } => placement::old_revision(cx, conflict, out),
        Cause::VolumeTopology { volume, nodes, blocker } => {
            volumes::topology(cx, volume, nodes, blocker.as_deref(), out);
        }
        Cause::Claim { claim, detail } => volumes::claim(cx, claim, detail, out),
        Cause::AttachLimit { nodes, .. } => capacity::add_nodes(cx, &nodes.names, out),
        Cause::Outside(cause) => outside::cause(cx, cause, out),
        // No change that can be simulated resolves these.
        Cause::NoNodes
        | Cause::NodesUnknown { .. }
        | Cause::NotInInput { .. }
        | Cause::ResourceNotAdvertised { .. }
        | Cause::VolumeConflict { .. }
        | Cause::Devices { .. }
        | Cause::Gang { .. }
        | Cause::AwaitsTermination { .. }
        | Cause::Preempting { .. }
        | Cause::Plugin { .. } => {}
    }
}
