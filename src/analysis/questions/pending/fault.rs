//! Merges the groups of Pending pods that have one fault.

use std::collections::BTreeSet;

use schedscope_api::Str;

use super::report::{PendingGroup, PendingReason};
use crate::causes::{Cause, ClaimCause, OutsideCause, Shortage, TerminationBlock, WorkloadName};
use crate::wording::{Scale, counted, first_and_more};

/// The groups that one repair resolves, worst first. There is at least one.
pub(super) struct Fault<'a> {
    origin: Origin<'a>,
    pub groups: Vec<&'a PendingGroup>,
}

/// What the groups of a fault have in common.
enum Origin<'a> {
    /// These nodes are down. That stops the termination of their pods and keeps out the replacements.
    Nodes(BTreeSet<&'a Str>),
    /// The same nodes lack a resource, whatever each pod requests.
    Shortage(&'a Shortage),
    /// The causes have the same wording, apart from the claim and its volume. The text has neither name.
    Claims(String),
    /// The causes have the same wording.
    Clause(String),
}

impl<'a> Origin<'a> {
    fn of(group: &'a PendingGroup) -> Self {
        match &*group.reason {
            _ if !group.pools.is_empty() => Self::Clause(group.clause()),
            PendingReason::Blocked(Cause::Full(shortage) | Cause::Fragmented(shortage)) => {
                Self::Shortage(shortage)
            }
            PendingReason::Blocked(cause) if let nodes @ [_, ..] = failed_nodes(cause) => {
                Self::Nodes(nodes.iter().collect())
            }
            PendingReason::Blocked(cause) if let Some(names) = claim_names(cause) => {
                Self::Claims(group.clause().replacen(&names, "", 1))
            }
            _ => Self::Clause(group.clause()),
        }
    }

    /// Takes in another origin if it is the same fault, and returns whether it is.
    fn absorb(&mut self, other: &Self) -> bool {
        match (self, other) {
            (Self::Nodes(nodes), Self::Nodes(others)) if !nodes.is_disjoint(others) => {
                nodes.extend(others);
                true
            }
            (Self::Shortage(a), Self::Shortage(b)) => a.resource == b.resource && a.node == b.node,
            (Self::Claims(a), Self::Claims(b)) | (Self::Clause(a), Self::Clause(b)) => a == b,
            _ => false,
        }
    }
}

/// Returns the words with which a cause names a claim, unless the fault is in that claim itself.
fn claim_names(cause: &Cause) -> Option<String> {
    match cause {
        Cause::Claim { detail: ClaimCause::Missing { .. } | ClaimCause::Terminating, .. } => None,
        Cause::Claim { claim, .. } => Some(format!("Claim {} ", claim.name)),
        Cause::VolumeTopology { volume, .. } => {
            Some(format!("claim {} ({}) ", volume.claim.name, volume.volume))
        }
        _ => None,
    }
}

/// Returns the nodes whose failure is the origin of a cause.
fn failed_nodes(cause: &Cause) -> &[Str] {
    let outside = match cause.blocker().unwrap_or(cause) {
        Cause::NodeCondition { nodes, .. } => return &nodes.names,
        Cause::Outside(outside) | Cause::AwaitsTermination { stuck: Some((_, outside)), .. } => outside,
        _ => return &[],
    };

    match outside {
        OutsideCause::Terminating { node, block: TerminationBlock::NodeUnreachable }
        | OutsideCause::NodeNotReady { node, .. }
        | OutsideCause::NotReady { node, is_node_ready: false, .. } => std::slice::from_ref(node),
        OutsideCause::VolumeInUse(volume) => volume.lost_node().map_or(&[], std::slice::from_ref),
        _ => &[],
    }
}

impl<'a> Fault<'a> {
    /// Returns the faults of groups that are sorted worst first, in that order.
    pub fn all(groups: impl IntoIterator<Item = &'a PendingGroup>) -> Vec<Self> {
        let mut faults: Vec<Self> = Vec::new();
        for group in groups {
            let origin = Origin::of(group);
            match faults.iter_mut().find_map(|fault| fault.origin.absorb(&origin).then_some(fault)) {
                Some(fault) => fault.groups.push(group),
                None => faults.push(Self { origin, groups: vec![group] }),
            }
        }
        faults
    }

    /// Returns each workload once, with its number of pods.
    pub fn workloads(&self) -> Vec<(&'a WorkloadName, usize)> {
        let mut seen = BTreeSet::new();
        let distinct = self.groups.iter().filter(|group| seen.insert(&group.workload));
        distinct.map(|group| (&group.workload, group.total)).collect()
    }

    /// Returns a clause that is true of all groups. It is not sanitized.
    pub fn clause(&self) -> String {
        let causes = || self.groups.iter().filter_map(|group| group.reason.cause());
        let first = self.groups[0].clause();
        if self.groups.iter().all(|group| group.clause() == first) {
            return first;
        }

        match &self.origin {
            Origin::Nodes(nodes) => {
                let conditions =
                    causes().map(|it| it.blocker().unwrap_or(it)).filter_map(|cause| match cause {
                        Cause::NodeCondition { nodes: of, .. } if of.names.len() == nodes.len() => {
                            Some(cause.brief())
                        }
                        _ => None,
                    });
                let names = first_and_more(nodes.iter(), 3);
                let fallback =
                    if nodes.len() == 1 { format!("Node {names} is") } else { format!("Nodes {names} are") };
                conditions.min_by_key(String::len).unwrap_or(fallback + " not ready or unreachable")
            }
            Origin::Shortage(Shortage { resource, most_free, node, .. }) => {
                let requests = causes().filter_map(|cause| match cause {
                    Cause::Full(it) | Cause::Fragmented(it) => Some(it.requested),
                    _ => None,
                });
                let least = requests.min().unwrap_or_default();

                let scale = Scale::of(resource, &[least, *most_free]);
                let [least, free] = [least, *most_free].map(|amount| scale.show(amount));
                format!(
                    "Insufficient {resource}: each pod requests at least {least}, and at most {free} is free, on {node}"
                )
            }
            Origin::Claims(_) => {
                let claims: BTreeSet<String> = causes().filter_map(claim_names).collect();
                format!("{first} (the same for {})", counted(claims.len() - 1, "other claim"))
            }
            Origin::Clause(clause) => clause.clone(),
        }
    }
}
