//! Checks whether a profile can make a given decision on one cluster state.

use std::fmt;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::Pod;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict};

use crate::pod_event::Decision;
use crate::sample::Sample;

/// Maximum number of plugins that a margin names.
const MAX_PLUGINS: usize = 3;

/// The result of evaluating a pod, relative to the decision of the cluster's scheduler.
#[derive(Clone, Debug)]
pub enum DecisionVerdict {
    /// No node is feasible, as the cluster's scheduler reports.
    Unschedulable,
    /// The cluster's node is one of these, which have the highest score or are the best candidates for preemption.
    Best(Vec<Str>),
    /// The cluster's node is the best of a sample of the feasible nodes.
    Sampled(Box<Sample>),
    /// The cluster's node is feasible, and the profile selects the first such node that it finds.
    FirstFeasible,
    /// The cluster's node has the observed victims, and only this many candidates for preemption are compared.
    SampledCandidates(usize),
    /// The profile cannot make the decision.
    Impossible(Contradiction),
}

/// Why a profile cannot make the decision of the cluster's scheduler.
#[derive(Clone, Debug)]
pub enum Contradiction {
    /// The cluster's scheduler found no node, but this one is feasible.
    Feasible(Str),
    /// The cluster's node is rejected.
    Rejected {
        /// The node.
        node: Str,
        /// The plugin and its message.
        message: String,
    },
    /// The cluster's node is not in the state.
    Missing(Str),
    /// The pod fits on its nominated node, which is not the cluster's.
    Nominated(Str),
    /// Another node has a higher score.
    Outscored(Margin),
    /// Preemption does not help on the node that the pod was nominated to.
    NoCandidate(Str),
    /// Preemption on that node has other victims than the observed ones.
    OtherVictims(Str),
    /// Preemption on this other node is less disruptive.
    BetterCandidate(Str),
    /// A plugin returned this error.
    Error(String),
}

impl DecisionVerdict {
    /// Evaluates `pod` with `profile` on the state of `scheduler`.
    pub fn new(scheduler: &Scheduler, profile: &Framework, pod: &Arc<Pod>, theirs: &Decision) -> Self {
        Self::of_trace(scheduler, profile, scheduler.evaluate_with(profile, pod).as_ref(), theirs)
    }

    /// Compares a dry run with `profile` on the state of `scheduler` with the decision.
    pub(crate) fn of_trace(
        scheduler: &Scheduler,
        profile: &Framework,
        trace: Option<&CycleTrace>,
        theirs: &Decision,
    ) -> Self {
        match (trace.map(|trace| (trace, &trace.outcome)), theirs) {
            (Some((_, CycleOutcome::Unschedulable { .. })), Decision::Unschedulable(_)) => {
                Self::Unschedulable
            }
            (Some((_, CycleOutcome::Tried { node })), Decision::Unschedulable(_)) => {
                Self::Impossible(Contradiction::Feasible(node.clone()))
            }
            (Some((trace, CycleOutcome::Unschedulable { message, .. })), Decision::Node(node)) => {
                let message = rejection(trace, node).unwrap_or_else(|| message.clone());
                Self::Impossible(Contradiction::Rejected { node: node.clone(), message })
            }
            (Some((trace, CycleOutcome::Tried { node: host })), Decision::Node(node)) => {
                Self::for_node(scheduler, profile, trace, host, node)
            }
            (Some((_, CycleOutcome::Error { message, .. })), _) => {
                Self::Impossible(Contradiction::Error(message.clone()))
            }
            _ => Self::Impossible(Contradiction::Error("the cycle did not finish".to_owned())),
        }
    }

    /// Compares the cluster's `node` with `host`, which `trace` selected.
    fn for_node(
        scheduler: &Scheduler,
        profile: &Framework,
        trace: &CycleTrace,
        host: &Str,
        node: &Str,
    ) -> Self {
        if let Some(selection) = &trace.selection
            && selection.ties.contains(node)
        {
            return Self::Best(selection.ties.clone());
        }
        if trace.snapshot.position(node).is_none() {
            return Self::Impossible(Contradiction::Missing(node.clone()));
        }
        if let Some(message) = rejection(trace, node) {
            return Self::Impossible(Contradiction::Rejected { node: node.clone(), message });
        }

        if let Some(margin) = Margin::between(trace, host, node) {
            let verdicts = trace.filter.iter().flat_map(|filter| &filter.verdicts);
            let n_candidates = verdicts.filter(|verdict| verdict.is_candidate()).count();
            let size = scheduler.node_sampling(profile, n_candidates).n_to_find();
            return match Sample::find(scheduler, profile, trace, node, size) {
                Some(sample) => Self::Sampled(Box::new(sample)),
                None => Self::Impossible(Contradiction::Outscored(margin)),
            };
        }

        if trace.pod_info.pod.status.nominated_node_name == *host {
            return Self::Impossible(Contradiction::Nominated(host.clone()));
        }

        // Without Score plugins, the search ends at the first feasible node. A nomination makes it start at `node`.
        let mut nominated = Pod::clone(&trace.pod_info.pod);
        nominated.status.nominated_node_name = node.clone();
        match scheduler.evaluate_with(profile, &Arc::new(nominated)).and_then(|it| rejection(&it, node)) {
            Some(message) => Self::Impossible(Contradiction::Rejected { node: node.clone(), message }),
            None => Self::FirstFeasible,
        }
    }

    /// Returns whether the profile can make the decision.
    pub const fn is_possible(&self) -> bool {
        !matches!(self, Self::Impossible(_))
    }
}

impl fmt::Display for DecisionVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unschedulable => f.write_str("no node is feasible"),
            Self::Best(nodes) => match nodes.as_slice() {
                [node] => write!(f, "{node} is the best node"),
                _ => write!(f, "{} nodes share the highest score", nodes.len()),
            },
            Self::Sampled(sample) => sample.fmt(f),
            Self::FirstFeasible => f.write_str("the first feasible node is selected"),
            Self::Impossible(Contradiction::Feasible(node)) => write!(f, "{node} is feasible"),
            Self::Impossible(Contradiction::Rejected { node, message }) => {
                write!(f, "{node} is rejected: {message}")
            }
            Self::Impossible(Contradiction::Missing(node)) => write!(f, "node {node} was not found"),
            Self::Impossible(Contradiction::Nominated(node)) => {
                write!(f, "the nominated node {node} is feasible")
            }
            Self::SampledCandidates(size) => write!(f, "only {size} candidates for preemption are compared"),
            Self::Impossible(Contradiction::NoCandidate(node)) => {
                write!(f, "preemption does not help on {node}")
            }
            Self::Impossible(Contradiction::OtherVictims(node)) => {
                write!(f, "preemption on {node} selects other victims")
            }
            Self::Impossible(Contradiction::BetterCandidate(node)) => {
                write!(f, "preemption on {node} is less disruptive")
            }
            Self::Impossible(Contradiction::Outscored(margin)) => margin.fmt(f),
            Self::Impossible(Contradiction::Error(message)) => write!(f, "the evaluation failed: {message}"),
        }
    }
}

fn rejection(trace: &CycleTrace, node: &Str) -> Option<String> {
    let position = trace.snapshot.position(node)?;
    match trace.filter.as_ref()?.verdicts.get(position)? {
        NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => {
            Some(format!("{}: {}", status.plugin(), status.message()))
        }
        NodeVerdict::Excluded => Some("excluded by PreFilter".to_owned()),
        NodeVerdict::OutsidePlacement => Some("outside the placement of the pod group".to_owned()),
        NodeVerdict::Feasible | NodeVerdict::NotEvaluated => None,
    }
}

/// The score difference between the best node and another node.
#[derive(Clone, Debug)]
pub struct Margin {
    leader: Str,
    other: Str,
    total: i64,
    /// Each plugin's contribution to the margin, largest magnitude first.
    by_plugin: Vec<(&'static str, i64)>,
}

impl Margin {
    fn between(trace: &CycleTrace, leader: &Str, other: &Str) -> Option<Self> {
        let score = trace.score.as_ref()?;
        let position = |name: &Str| score.nodes.iter().position(|node| node == name);
        let a = position(leader)?;
        let b = position(other)?;
        let at = |scores: &[i64], position: usize| scores.get(position).copied();
        let other_total = at(&score.scores.totals, b)?;
        let total = at(&score.scores.totals, a)? - other_total;
        let differences = score.scores.plugins.iter().filter_map(|plugin| {
            Some((plugin.plugin, plugin.weight * (at(&plugin.normalized, a)? - at(&plugin.normalized, b)?)))
        });
        let mut by_plugin: Vec<_> = differences.filter(|(_, difference)| *difference != 0).collect();
        by_plugin.sort_by_key(|(plugin, difference)| (-difference.abs(), *plugin));
        Some(Self { leader: leader.clone(), other: other.clone(), total, by_plugin })
    }
}

impl fmt::Display for Margin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} leads {} by {}", self.leader, self.other, self.total)?;
        for (i, (plugin, difference)) in self.by_plugin.iter().take(MAX_PLUGINS).enumerate() {
            write!(f, "{} {plugin} {difference:+}", if i == 0 { ":" } else { "," })?;
        }
        Ok(())
    }
}
