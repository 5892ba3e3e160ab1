//! Which plugin rejects which nodes, and why.
//!
//! Every count of rejections in a report or on the screen is a view of a [`FilterSummary`], so the counts cannot
//! disagree. A summary is built from a cycle, which has the first rejection of each node, or from a full evaluation,
//! which has all of them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schedscope_scheduler::framework::{Code, Reason, Status};
use schedscope_scheduler::full_evaluation::{NodeEvaluation, PodEvaluation, Rejection};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict};

use crate::causes::reason_name;

/// The rejected nodes of one pod, grouped by plugin and reasons.
#[derive(Clone, Debug, Default)]
pub struct FilterSummary<'a> {
    /// The plugins of the profile, in order.
    plugins: Vec<&'static str>,
    /// In the order of their first nodes.
    groups: Vec<RejectedNodes<'a>>,
}

/// The nodes that a plugin rejects with the same reasons.
#[derive(Clone, Debug)]
pub struct RejectedNodes<'a> {
    /// The plugin.
    pub plugin: &'a str,
    /// The status of the first node.
    pub status: Status,
    /// The positions of the nodes in the cycle's snapshot, or in the nodes of the full evaluation.
    pub positions: Vec<usize>,
    mildest_code: Code,
    n_alone: usize,
}

/// The nodes that a plugin rejects for one reason, among others.
#[derive(Clone, Debug)]
pub struct ReasonRejections<'a> {
    /// The plugin.
    pub plugin: &'a str,
    /// The reason, which is empty for a status without one.
    pub reason: Reason,
    /// The status code of the first node.
    pub code: Code,
    /// The positions of the nodes, as in [`RejectedNodes`].
    pub positions: Vec<usize>,
}

/// All rejections by one plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginRejections {
    /// The plugin.
    pub plugin: &'static str,
    /// Number of nodes that the plugin rejects.
    pub n: usize,
    /// Number of those nodes that no other plugin rejects. Only a full evaluation finds any.
    pub n_alone: usize,
    /// The least severe status code, which shows whether preemption may help on any node.
    pub mildest_code: Code,
    /// The most frequent single reason.
    pub reason: Reason,
    /// The most frequent message, which can have several reasons.
    pub message: String,
}

struct NodeRejection<'a> {
    position: usize,
    plugin: &'a str,
    status: &'a Status,
    is_alone: bool,
}

impl<'a> FilterSummary<'a> {
    /// Summarizes the rejections by Filter plugins and extenders in a cycle.
    pub fn of_cycle(trace: &'a CycleTrace) -> Self {
        let Some(filter) = &trace.filter else { return Self::default() };
        let rejections = filter.verdicts.iter().enumerate().filter_map(|(position, verdict)| {
            let NodeVerdict::Rejected(status) = verdict else { return None };
            Some(NodeRejection { position, plugin: status.plugin(), status, is_alone: false })
        });
        Self::new(filter.plugins.clone(), rejections)
    }

    /// Like [`Self::of_cycle`], and includes the nodes that PreFilter ruled out, as the pod's Event does.
    pub(crate) fn of_cycle_with_pre_filter(trace: &'a CycleTrace) -> Self {
        let mut summary = Self::of_cycle(trace);

        let is_ruled_out = |position: &usize| {
            trace
                .filter
                .as_ref()
                .is_none_or(|filter| matches!(filter.verdicts.get(*position), Some(NodeVerdict::Excluded)))
        };
        let positions: Vec<usize> = (0..trace.nodes().len()).filter(is_ruled_out).collect();

        if !positions.is_empty()
            && let Some((plugin, status)) = pre_filter_rejection(trace)
        {
            summary.groups.push(RejectedNodes {
                plugin,
                mildest_code: status.code(),
                status,
                positions,
                n_alone: 0,
            });
        }
        summary
    }

    /// Summarizes the rejections by all plugins, regardless of each other.
    pub(crate) fn of_evaluation(evaluation: &'a PodEvaluation) -> Self {
        let mut plugins = evaluation.plugins.clone();
        let at_pre_filter = evaluation.pre_filter.iter().map(|verdict| verdict.plugin);
        plugins.extend(at_pre_filter.filter(|plugin| !evaluation.plugins.contains(plugin)));
        let rejections = evaluation.nodes.iter().enumerate().flat_map(|(position, node)| {
            let sole = sole_rejection(evaluation, node);
            node.rejections.iter().map(move |rejection| NodeRejection {
                position,
                plugin: rejection.plugin,
                status: &rejection.status,
                is_alone: sole == Some(rejection),
            })
        });
        Self::new(plugins, rejections)
    }

    fn new(plugins: Vec<&'static str>, rejections: impl Iterator<Item = NodeRejection<'a>>) -> Self {
        let mut groups: BTreeMap<(&'a str, &'a [Reason]), RejectedNodes<'a>> = BTreeMap::new();
        for NodeRejection { position, plugin, status, is_alone } in rejections {
            let group = groups.entry((plugin, status.reasons())).or_insert_with(|| RejectedNodes {
                plugin,
                status: status.clone(),
                positions: Vec::new(),
                mildest_code: status.code(),
                n_alone: 0,
            });
            group.positions.push(position);
            group.mildest_code = group.mildest_code.min(status.code());
            group.n_alone += usize::from(is_alone);
        }

        let mut groups: Vec<RejectedNodes<'a>> = groups.into_values().collect();
        groups.sort_by_key(|group| group.positions.first().copied());
        Self { plugins, groups }
    }

    /// Returns the groups of nodes that a plugin rejects, largest first.
    pub fn groups_of(&self, plugin: &str) -> Vec<&RejectedNodes<'a>> {
        let mut groups: Vec<_> = self.groups.iter().filter(|group| group.plugin == plugin).collect();
        groups.sort_by_key(|group| Reverse(group.positions.len()));
        groups
    }

    /// Returns each reason of each plugin, most frequent first. As in kube-scheduler's message, a node counts once
    /// for each of its reasons.
    pub fn by_reason(&self) -> Vec<ReasonRejections<'a>> {
        let mut by_reason: BTreeMap<(&'a str, Reason), ReasonRejections<'a>> = BTreeMap::new();
        for group in &self.groups {
            let plugin = group.plugin;
            let code = group.status.code();
            let without_reason = group.status.reasons().is_empty().then(Reason::default);
            for reason in group.status.reasons().iter().cloned().chain(without_reason) {
                let rejections = by_reason
                    .entry((plugin, reason.clone()))
                    .or_insert_with(|| ReasonRejections { plugin, reason, code, positions: Vec::new() });
                rejections.positions.extend(&group.positions);
            }
        }

        let mut all: Vec<ReasonRejections<'a>> = by_reason.into_values().collect();
        for rejections in &mut all {
            rejections.positions.sort_unstable();
        }
        all.sort_by_key(|rejections| Reverse(rejections.positions.len()));
        all
    }

    /// Returns the [name](reason_name) of each reason with its number of nodes, most frequent first, and then in the
    /// profile's order.
    pub fn by_name(&self) -> Vec<(String, usize)> {
        let mut counts = BTreeMap::<_, usize>::new();
        for ReasonRejections { plugin, reason, positions, .. } in self.by_reason() {
            let order = self.plugins.iter().position(|other| *other == plugin);
            *counts.entry((order, reason_name(plugin, &reason))).or_default() += positions.len();
        }

        let mut names: Vec<_> = counts.into_iter().map(|((_, name), n)| (name, n)).collect();
        names.sort_by_key(|(_, n)| Reverse(*n));
        names
    }

    /// Returns the plugins that reject nodes in the profile's order, followed by the extenders as one.
    pub fn by_plugin(&self) -> Vec<PluginRejections> {
        let by_reason = self.by_reason();

        let rejections_by = |plugin: &'static str| {
            let groups = self.groups_of(plugin);
            let largest =
                groups.iter().min_by_key(|group| (Reverse(group.positions.len()), group.status.message()))?;
            let most_frequent =
                by_reason.iter().find(|it| it.plugin == plugin && !it.reason.as_str().is_empty());
            Some(PluginRejections {
                plugin,
                n: groups.iter().map(|group| group.positions.len()).sum(),
                n_alone: groups.iter().map(|group| group.n_alone).sum(),
                mildest_code: groups.iter().map(|group| group.mildest_code).min()?,
                reason: most_frequent.map(|it| it.reason.clone()).unwrap_or_default(),
                message: largest.status.message(),
            })
        };

        self.plugins.iter().copied().filter_map(rejections_by).collect()
    }
}

/// Returns the plugin and the status for the nodes that PreFilter rules out: all of them if Filter did not run, and
/// otherwise the excluded ones. The plugin is empty if only the placement of a pod group excludes nodes.
pub(crate) fn pre_filter_rejection(trace: &CycleTrace) -> Option<(&'static str, Status)> {
    let verdicts = trace.pre_filter.as_deref().unwrap_or_default();
    if trace.filter.is_none() {
        let rejection = verdicts.iter().find(|verdict| verdict.status.is_rejected())?;
        return Some((rejection.plugin, rejection.status.clone()));
    }
    let narrowing = verdicts.iter().filter(|verdict| verdict.node_names.is_some());
    let plugins: Vec<&'static str> = narrowing.map(|verdict| verdict.plugin).collect();
    Some((plugins.first().copied().unwrap_or_default(), Status::unresolvable(Reason::excluded_by(&plugins))))
}

/// Returns the only rejection that keeps the pod off a node, if there is one. A cordon and its taint count as
/// one.
pub(super) fn sole_rejection<'r>(
    evaluation: &PodEvaluation,
    node: &'r NodeEvaluation,
) -> Option<&'r Rejection> {
    match &*node.rejections {
        [only] => Some(only),
        [cordon, taint]
            if [cordon.plugin, taint.plugin] == [names::NODE_UNSCHEDULABLE, names::TAINT_TOLERATION] =>
        {
            let taints =
                evaluation.trace.evidence(taint.plugin, evaluation.trace.snapshot.get(&node.node)?).taints;
            taints.iter().all(|it| &*it.key == "node.kubernetes.io/unschedulable").then_some(cordon)
        }
        _ => None,
    }
}
