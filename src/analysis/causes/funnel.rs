//! The funnel from all nodes to the feasible ones, with the nodes that fail in the same way in one row.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schedscope_api::Str;
use schedscope_api::objects::Taint;

use super::assessment::{Assessment, Intent};
use super::obstacle::Obstacle;

/// Why each node is ruled out. The rows and the feasible nodes add up to `n_nodes`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Funnel {
    /// The number of nodes in the cluster.
    pub n_nodes: usize,
    /// The number of nodes on which the pod fits.
    pub n_feasible: usize,
    /// The nodes that are set aside come first, and the root cause comes last.
    pub rows: Vec<FunnelRow>,
    /// Whether a node counts for another plugin than the first that rejects it, which the scheduler reports.
    pub is_regrouped: bool,
}

/// The nodes that are ruled out for one reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FunnelRow {
    /// The reason.
    pub reason: Obstacle,
    /// The plugin that rejects the nodes.
    pub plugin: &'static str,
    /// The nodes, sorted.
    pub nodes: Vec<Str>,
    /// The taint, as the first of the nodes has it, if that is the reason.
    pub taint: Option<Taint>,
    /// How much each of `nodes` lacks, in the resource's base unit, if too little of a resource is the reason.
    pub shortfalls: Vec<i64>,
    /// Whether the pod is not meant for any of them.
    pub is_set_aside: bool,
    /// The number of them that have no other obstacle.
    pub n_fit_otherwise: usize,
}

impl Funnel {
    /// Counts each node once: for the reason why it is set aside, or else for `root` or its first obstacle.
    pub(super) fn new(assessment: &Assessment<'_>, intent: &Intent<'_>, root: Option<&Obstacle>) -> Self {
        let mut set_aside = vec![None; assessment.nodes.len()];
        for (node, reason) in &intent.set_aside {
            set_aside[node.index] = Some(*reason);
        }

        let mut rows: BTreeMap<&Obstacle, FunnelRow> = BTreeMap::new();
        let mut is_regrouped = false;
        for node in &assessment.nodes {
            let aside_for = set_aside[node.index];
            let root = root.filter(|root| node.has(root));
            // These two are the root cause only if every node has them, and then all nodes are equal.
            let common = root.filter(|root| matches!(root, Obstacle::Claim | Obstacle::Selector));
            let Some(reason) = common.or(aside_for).or(root).or(node.obstacles.first()) else { continue };
            is_regrouped |= node.rejections.first().is_some_and(|first| first.plugin != reason.plugin());

            let row = rows.entry(reason).or_insert_with(|| FunnelRow {
                reason: reason.clone(),
                plugin: reason.plugin(),
                nodes: Vec::new(),
                taint: node.taint(reason).cloned(),
                shortfalls: Vec::new(),
                is_set_aside: true,
                n_fit_otherwise: 0,
            });
            row.nodes.push(node.info.name().clone());
            if let Obstacle::Insufficient(resource) | Obstacle::TooSmall(resource) = reason {
                row.shortfalls.extend(node.shortage(resource).map(|it| it.shortfall()));
            }
            row.is_set_aside &= aside_for.is_some();
            row.n_fit_otherwise += usize::from(node.obstacles.len() == 1);
        }

        let mut rows: Vec<FunnelRow> = rows.into_values().collect();
        rows.sort_by_key(|row| (!row.is_set_aside, Some(&row.reason) == root, Reverse(row.nodes.len())));
        Self {
            n_nodes: assessment.nodes.len(),
            n_feasible: assessment.evaluation.n_feasible,
            rows,
            is_regrouped,
        }
    }
}
