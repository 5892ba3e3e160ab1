//! Maps the causes of a Pending pod to the changes that may resolve them.
//!
//! Each module covers one family of causes. Proposals are only candidates: the caller verifies and ranks them.
//! Every proposal passes through [`policy`], which lists what is never proposed.

mod advice;
mod capacity;
mod context;
mod daemon_sets;
mod evictions;
mod finding_steps;
mod labels;
mod next_step;
mod outside;
mod placement;
mod policy;
mod pools;
mod proposal;
mod requests;
mod resources;
mod selectors;
mod sidecars;
mod taints;
#[cfg(test)]
mod tests;
mod volumes;

pub use advice::Advice;
pub(super) use context::Situation;
pub use next_step::{Actor, NextStep};
pub(super) use policy::SYSTEM_PRIORITY;
pub(super) use proposal::{Proposal, Remedies};

use crate::causes::Cause;
use context::Context;

/// Returns the candidate fixes for a pod, best first, and the advice that no command can express.
pub(super) fn propose(situation: &Situation<'_>) -> Remedies {
    let mut remedies = Remedies::default();
    let diagnosis = situation.diagnosis;
    let Some(root) = diagnosis.cause() else { return remedies };
    if let Some(best) = diagnosis.pools.first() {
        remedies.add_next_step(pools::next_step(situation, best));
        if best.is_promising() {
            return remedies;
        }
    }
    let cx = Context::new(situation);
    pools::propose(&cx, &mut remedies);
    for step in diagnosis.findings.iter().filter_map(|it| finding_steps::for_finding(cx.pod, it)) {
        remedies.add_next_step(NextStep { code: root.code(), ..step });
    }
    if !daemon_sets::avoid_unsuitable_node(&cx, &mut remedies) {
        for cause in std::iter::once(root).chain(&diagnosis.elsewhere) {
            add(&cx, cause, &mut remedies);
        }
    }
    // Without a fix, the user meets the next cause right after the first. An unhealthy node's other causes may pass with it.
    if let Some(next) = diagnosis.further.first().filter(|_| root.may_be_in_template()) {
        remedies.add_next_step(NextStep { is_fallback: true, ..finding_steps::for_cause(&cx, next) });
    }
    // General advice, such as to add capacity, does not apply to a pool that is meant to do that.
    if pools::has_own_pool(&cx)
        && let Some(own) = remedies.next_steps.first().map(|step| step.code)
    {
        remedies.next_steps.retain(|step| !step.is_fallback || step.code == own);
    }
    let is_forbidden = |it: &mut Proposal| !it.changes.iter().all(|change| policy::permits(&cx, change));
    let forbidden = remedies.proposals.extract_if(.., is_forbidden).flat_map(|it| it.changes);
    let codes: Vec<&str> = forbidden.map(|change| change.code()).collect();
    remedies.next_steps.iter_mut().for_each(|step| step.rule_out(&codes));
    remedies
}

fn add(cx: &Context<'_>, cause: &Cause, out: &mut Remedies) {
    out.add_next_step(finding_steps::for_cause(cx, cause));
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
        Cause::Claim { claim, problem } => volumes::claim(cx, claim, problem, out),
        Cause::AttachLimit { nodes, .. } => capacity::add_nodes(cx, &nodes.names, out),
        Cause::Outside(cause) => outside::cause(cx, cause, out),
        // No change that can be simulated resolves these.
        Cause::NoNodes
        | Cause::NodesUnknown
        | Cause::NotInInput { .. }
        | Cause::ResourceNotAdvertised { .. }
        | Cause::VolumeConflict { .. }
        | Cause::Devices { .. }
        | Cause::Gang { .. }
        | Cause::AwaitsTermination { .. }
        | Cause::Preempting { .. }
        | Cause::Plugin { .. } => {}
    }
    if let Some(blocker) = cause.blocker() {
        add(cx, blocker, out);
    }
}
