//! The search for feasible nodes: Filter on one node after another, until enough have passed
//! (`findNodesThatPassFilters`).
//!
//! In a large cluster, the search stops early. Where it stops decides which nodes are scored, and where the next
//! pod's search begins. That is simple if all plugins run on one node at a time. Batches need the opposite order,
//! one plugin on many nodes, and then the end is known only after the last plugin.
//!
//! The batch form therefore runs on a window of consecutive nodes, whose length is estimated from the share of
//! feasible nodes so far. If the window has too few feasible nodes, another follows. If it has too many, the
//! results beyond the end of the search are discarded.
//!
//! # Example
//!
//! The search needs 100 feasible nodes, and every second node is feasible. The first window has 116 nodes, which
//! includes a margin, and yields 58. The second has 99 nodes and yields 49. The search ends at the 42nd of those,
//! and the rejections after that node are removed.
//!
//! # Invariants
//!
//! - Both forms return the same feasible nodes, rejections and error, and count the same evaluations in the
//!   metrics. The length of a window affects only the time.
//! - Filter has no side effects, because it also runs on nodes that kube-scheduler would not have reached.

use std::ops::Range;
use std::sync::Arc;

use super::dry_run::DryRun;
use crate::config::Behavior;
use crate::framework::{
    Code, CycleState, Evaluation, FilterBatch, Handle, NodeInfo, NodeSet, PodInfo, PodSummary, Rejections,
    Status,
};

/// The result of a search. Nodes are positions in the snapshot.
#[derive(Debug, Default)]
pub struct SearchOutcome {
    /// The nodes that passed, in the order of the search.
    pub feasible: Vec<usize>,
    /// The nodes that were rejected before the search ended.
    pub rejections: Rejections,
    /// The node on which a plugin failed, which ended the search, and the error.
    pub error: Option<(usize, Status)>,
}

/// A search for one pod.
#[derive(Clone, Copy)]
pub struct NodeSearch<'a> {
    /// The handle of the cycle.
    pub handle: &'a Handle<'a>,
    /// The cycle state after PreFilter.
    pub state: &'a CycleState,
    /// The pod to schedule.
    pub pod: &'a PodInfo,
    /// The number of feasible nodes that the search returns at most.
    pub n_to_find: usize,
}

impl<'a> NodeSearch<'a> {
    /// Searches the nodes at `positions`, or all nodes, from index `start` and wrapping around.
    pub fn run(self, positions: Option<&[usize]>, start: usize) -> SearchOutcome {
        let snapshot = self.handle.snapshot;
        let n = positions.map_or(snapshot.num_nodes(), <[usize]>::len);
        let start = start.checked_rem(n).unwrap_or(0);
        match (positions, snapshot.evaluation()) {
            (Some(positions), _) => {
                self.per_node(positions[start..].iter().chain(&positions[..start]).copied())
            }
            (None, Evaluation::Batch) if !self.state.is_observed() => self.in_windows([start..n, 0..start]),
            (None, _) => self.per_node((start..n).chain(0..start)),
        }
    }

    /// Returns the number of feasible nodes at which the search ends. Older releases go on to one more than they
    /// need, and the nodes that are rejected before that one count as evaluated.
    fn n_to_pass(self) -> usize {
        let overshoots = !self.handle.framework.gates.has(Behavior::SearchEndsAtLastNode);
        (self.n_to_find + usize::from(overshoots)).max(1)
    }

    fn per_node(self, positions: impl Iterator<Item = usize>) -> SearchOutcome {
        let Self { handle, state, pod, n_to_find } = self;
        let mut outcome = SearchOutcome::default();
        for position in positions {
            let Some(node) = handle.snapshot.list().get(position) else { continue };
            match handle.framework.run_filter_plugins_with_nominated_pods(handle, state, pod, node) {
                status if status.is_success() => outcome.feasible.push(position),
                status if status.is_error() => {
                    return SearchOutcome { error: Some((position, status)), ..outcome };
                }
                status => outcome.rejections.add(position, status),
            }

            if outcome.feasible.len() == self.n_to_pass() {
                outcome.feasible.truncate(n_to_find);
                break;
            }
        }
        outcome
    }

    fn in_windows(self, ranges: [Range<usize>; 2]) -> SearchOutcome {
        let n_nodes = self.handle.snapshot.num_nodes();
        let nominations = Nominations::new(self);
        let feasible = Vec::with_capacity(self.window_length(0, 0).min(n_nodes));
        let mut outcome = SearchOutcome { feasible, ..SearchOutcome::default() };

        let mut n_visited = 0;
        let mut n_first_passes = 0;
        let mut end = None;
        for mut range in ranges {
            while !range.is_empty() && end.is_none() {
                let length = self.window_length(n_visited, outcome.feasible.len()).min(range.len());
                let window = range.start..range.start + length;
                range.start = window.end;
                n_visited += length;

                let mut passed = NodeSet::range(n_nodes, window.clone());
                let passed_first =
                    nominations.as_ref().map(|it| it.filter(&mut passed, &mut outcome.rejections));
                self.filter_batch(&mut passed, &mut outcome.rejections, |_, _| false);

                end = self.collect(&passed, window, &mut outcome);
                let is_visited = |position: &usize| end.is_none_or(|end| *position <= end);
                n_first_passes += passed_first.map_or(0, |nodes| nodes.iter().filter(is_visited).count());
            }
        }

        let has_enough = end.is_some() && outcome.error.is_none();
        let n_passed = if has_enough { self.n_to_pass() } else { outcome.feasible.len() };
        self.count_evaluations(n_first_passes + n_passed, &outcome);
        outcome
    }

    /// Counts the evaluations that a search of one node at a time makes, given its number of successful passes.
    fn count_evaluations(self, n_passes: usize, outcome: &SearchOutcome) {
        let framework = self.handle.framework;
        if framework.metering.is_enabled() {
            framework.count_filter_evaluations(&Status::SUCCESS, n_passes);
            let failures = outcome.rejections.counts().chain(outcome.error.iter().map(|(_, it)| (it, 1)));
            failures.for_each(|(status, n_nodes)| framework.count_filter_evaluations(status, n_nodes));
        }
    }

    /// Estimates how many more nodes the search visits, from the share of feasible nodes so far.
    fn window_length(self, n_visited: usize, n_feasible: usize) -> usize {
        const MARGIN: usize = 16;
        let n_missing = self.n_to_pass() - n_feasible;
        n_missing.saturating_mul(n_visited + 1) / (n_feasible + 1) + MARGIN
    }

    /// Runs each plugin on the nodes that the previous ones passed. `replace` can filter the batch in place of the
    /// plugin at a position of the profile, and returns whether it did.
    fn filter_batch(
        self,
        nodes: &mut NodeSet,
        rejections: &mut Rejections,
        replace: impl Fn(usize, &mut FilterBatch<'_>) -> bool,
    ) {
        let Self { handle, state, pod, .. } = self;
        let metering = &handle.framework.metering;
        for (position, filter) in handle.framework.active_filters(state) {
            if nodes.is_empty() {
                return;
            }

            let run = |nodes: &mut NodeSet, rejections: &mut Rejections| {
                let mut batch = FilterBatch::new(filter.name(), handle.snapshot.list(), nodes, rejections);
                if !replace(position, &mut batch) {
                    filter.filter_nodes(handle, state, pod, &mut batch);
                }
            };
            let Some(since) = metering.stamp_if(state.is_sample) else {
                run(nodes, rejections);
                continue;
            };

            let mut rejected = Rejections::default();
            run(nodes, &mut rejected);
            let failed = rejected.counts().map(|(status, n_nodes)| (status.code(), n_nodes));
            let calls: Vec<(Code, usize)> = failed.chain([(Code::Success, nodes.len())]).collect();
            metering.plugin_calls(filter.name(), "Filter", Some(since), &calls);
            rejections.merge(rejected, handle.snapshot.num_nodes());
        }
    }

    /// Adds the feasible nodes of a window to the outcome. If the search ends in the window, discards the results
    /// from there on and returns the position at which it ends.
    fn collect(self, passed: &NodeSet, window: Range<usize>, outcome: &mut SearchOutcome) -> Option<usize> {
        let SearchOutcome { feasible, rejections, error } = outcome;
        if rejections.has_errors() {
            let errors = rejections.iter().filter(|(_, status)| status.is_error());
            *error =
                errors.min_by_key(|(position, _)| *position).map(|(position, it)| (position, it.clone()));
        }

        let n_before = feasible.len();
        passed.append_to(feasible);
        let mut end = error.as_ref().map(|(position, _)| *position);
        if let Some(end) = end {
            feasible.truncate(n_before + feasible[n_before..].partition_point(|position| *position < end));
        }

        if let Some(last) = feasible.get(self.n_to_pass() - 1) {
            end = Some(*last);
            *error = None;
            feasible.truncate(self.n_to_find);
        }

        if let Some(end) = end {
            rejections.remove_all(&NodeSet::range(self.handle.snapshot.num_nodes(), end..window.end));
        }
        end
    }
}

/// The first of the two Filter passes over the nodes that have nominated pods of equal or higher priority: the one
/// with those pods added.
struct Nominations<'a> {
    search: NodeSearch<'a>,
    dry_run: DryRun<'a>,
    /// The nodes whose nominated pods matter only through their requests.
    by_totals: NodeSet,
    /// The other nodes with nominated pods.
    by_pods: NodeSet,
}

impl<'a> Nominations<'a> {
    /// Returns `None` if no pod is nominated.
    fn new(search: NodeSearch<'a>) -> Option<Self> {
        let NodeSearch { handle, state, pod, .. } = search;
        let mut nominated = handle.nominator.nominated_pods().peekable();
        nominated.peek()?;

        let dry_run = DryRun::new(handle, state, pod);
        let mut by_totals = NodeSet::empty(handle.snapshot.num_nodes());
        let mut by_pods = by_totals.clone();
        for (name, other) in nominated.filter(|(_, other)| other.takes_precedence_over(pod)) {
            let Some(position) = handle.snapshot.position(name) else { continue };
            if dry_run.reads(&PodSummary::of(other), other) {
                by_pods.insert(position)
            } else {
                by_totals.insert(position)
            }
        }

        by_totals.subtract(&by_pods);
        Some(Self { search, dry_run, by_totals, by_pods })
    }

    /// Moves the nodes that fail this pass from `nodes` to `rejections`. Returns the nodes that pass it.
    fn filter(&self, nodes: &mut NodeSet, rejections: &mut Rejections) -> NodeSet {
        let NodeSearch { handle, state, pod, .. } = self.search;
        let passed_by_pods = self.by_pods.select(|position| {
            if !nodes.contains(position) {
                return false;
            }

            let status =
                self.dry_run.simulate(&handle.snapshot.list()[position]).filter_with_nominated_pods();
            let Some(status) = status.filter(|status| !status.is_success()) else { return true };
            rejections.add(position, status);
            false
        });
        nodes.subtract(&self.by_pods);

        let mut passed = self.by_totals.clone();
        passed.intersect(nodes);
        nodes.subtract(&passed);
        self.search.filter_batch(&mut passed, rejections, |position, batch| {
            if !self.dry_run.reads_totals(position) {
                return false;
            }
            let Some(filter) = handle.framework.plugins.filter[position].as_filter() else { return false };
            batch.filter_each(|node| filter.filter(handle, state, pod, &self.with_totals(node)));
            true
        });

        passed.unite(&passed_by_pods);
        nodes.unite(&passed);
        passed
    }

    /// Returns the node with the requests of its nominated pods added.
    fn with_totals(&self, node: &NodeInfo) -> NodeInfo {
        let NodeSearch { handle, pod, .. } = self.search;
        let nominated = handle.nominator.nominated_pods_for_node(node.name()).iter().map(Arc::as_ref);
        let mut node = node.clone();
        nominated
            .filter(|other| other.takes_precedence_over(pod))
            .for_each(|other| node.add_to_totals(&PodSummary::of(other), other));
        node
    }
}
