//! Full evaluation of a pod: runs every plugin regardless of the results of the others.
//!
//! A scheduling cycle stops at the first Filter plugin that rejects a node. Running all of them shows which
//! nodes are one change away from feasible. kube-scheduler has no equivalent. The evaluation works on a clone
//! and makes no decisions.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::framework::runtime::{PluginVerdict, ScoreOutcome};
use crate::framework::{
    CycleState, FilterBatch, FilterPlugin, Framework, Handle, NodeInfo, NodeList, NodeSet, PodInfo, Reason,
    Rejections, Status,
};
use schedscope_api::Str;
use schedscope_api::objects::Pod;

use super::Scheduler;
use super::cycle::framework_of;
use super::rejection_lists::RejectionLists;
use super::trace::{CycleTrace, EvaluatedState, NominatedPass, PriorBinding};

/// The results of all plugins of a profile for a pod on the current cluster state.
#[derive(Clone, Debug)]
pub struct PodEvaluation {
    /// The trace of a dry-run cycle, with the cycle state from the full evaluation.
    pub trace: CycleTrace,
    /// The node that the pod is assigned to, if any. The pod is evaluated as if it were unassigned.
    pub assigned_to: Option<Str>,
    /// The result of each PreFilter plugin.
    pub pre_filter: Vec<PluginVerdict>,
    /// The Filter plugins in the profile's order.
    pub plugins: Vec<&'static str>,
    /// The Filter plugins that are skipped for this pod.
    pub skipped: BTreeSet<&'static str>,
    /// The results for all nodes in snapshot order, or only for the requested node.
    pub nodes: Vec<NodeEvaluation>,
    /// Number of feasible nodes in the whole cluster.
    pub n_feasible: usize,
    /// If a node was requested, its scores alongside all feasible nodes, or the scoring error.
    pub scores: Option<Result<PairScores, Status>>,
}

/// The rejections of one node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEvaluation {
    /// The node.
    pub node: Str,
    /// All rejections, in the profile's plugin order. Empty if the pod fits.
    pub rejections: Arc<[Rejection]>,
}

impl NodeEvaluation {
    /// Returns a number that only nodes with equal rejections share within one evaluation, and most of them do.
    pub fn likeness(&self) -> usize {
        Arc::as_ptr(&self.rejections).addr()
    }
}

/// A plugin's rejection of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct Rejection {
    /// The name of the Filter or PreFilter plugin that rejected the node.
    pub plugin: &'static str,
    /// The plugin's status.
    pub status: Status,
    /// Whether the rejection occurs only with the node's nominated pods of equal or higher priority added.
    pub is_for_nominated: bool,
}

/// The scores of a node, computed as if it were feasible.
#[derive(Clone, Debug, PartialEq)]
pub struct PairScores {
    /// The scored nodes: all feasible nodes and the requested node.
    pub nodes: Vec<Str>,
    /// Index of the requested node in `nodes`.
    pub at: usize,
    /// The scores.
    pub outcome: ScoreOutcome,
    /// The Score plugins that are skipped for this pod.
    pub skipped: BTreeSet<&'static str>,
}

impl Scheduler {
    /// Runs every plugin for the pod on all nodes. If `node` is given, reports only that node and also scores
    /// it.
    ///
    /// The evaluation is deterministic and changes only the scheduler's caches. Returns `None` if no profile is
    /// responsible for the pod or the node does not exist.
    ///
    /// Costs one clone of the scheduler, which shares all objects, and one call per plugin and node.
    pub fn evaluate_fully(&self, pod: &Arc<Pod>, node: Option<&Str>) -> Option<PodEvaluation> {
        self.run_full_evaluation(pod, node, false, &mut |_, _| true)
    }

    /// Evaluates all nodes like `evaluate_fully`, and also runs PostFilter if no node is feasible.
    pub fn evaluate_fully_with_post_filter(&self, pod: &Arc<Pod>) -> Option<PodEvaluation> {
        self.run_full_evaluation(pod, None, true, &mut |_, _| true)
    }

    /// Like [`Self::evaluate_fully`], but cancelable. `on_progress` receives the number of Filter plugins that have run
    /// and their total; if it returns `false`, the result is `None`.
    pub fn evaluate_fully_cancelable(
        &self,
        pod: &Arc<Pod>,
        node: Option<&Str>,
        on_progress: &mut dyn FnMut(usize, usize) -> bool,
    ) -> Option<PodEvaluation> {
        self.run_full_evaluation(pod, node, false, on_progress)
    }

    /// Returns what [`Self::evaluate_fully`] reports for an unassigned pod on one node, without filtering or scoring the
    /// others. It updates the snapshot, so call it on a clone.
    pub fn into_rejections(mut self, pod: &Arc<Pod>, node: &Str) -> Option<Vec<Rejection>> {
        self.update_snapshot();
        let framework = framework_of(&self.shared.profiles, pod)?;
        let at = self.shared.snapshot.list().iter().position(|it| it.name() == node)?;
        let pod = Arc::new(PodInfo::with_options(Arc::clone(pod), self.shared.request_options));
        let mut evaluator = Evaluator::new(framework, self.shared.handle(framework), pod);
        evaluator.pre_filter();
        Some(evaluator.nodes(at..at + 1, &mut |_, _| true)?.pop()?.rejections.to_vec())
    }

    fn run_full_evaluation(
        &self,
        pod: &Arc<Pod>,
        node: Option<&Str>,
        has_post_filter: bool,
        on_progress: &mut dyn FnMut(usize, usize) -> bool,
    ) -> Option<PodEvaluation> {
        let assigned_to = (!pod.spec.node_name.is_empty()).then(|| pod.spec.node_name.clone());
        let (mut scheduler, pod) = self.without_pod(pod);
        let profiles = Arc::clone(&scheduler.shared.profiles);
        let framework = framework_of(&profiles, &pod)?;
        let trace = scheduler.dry_run_in_place(&pod, has_post_filter)?;

        scheduler.cache.update_snapshot(&mut scheduler.shared.snapshot);
        let handle = scheduler.shared.handle(framework);
        let mut evaluator = Evaluator::new(framework, handle, Arc::clone(&trace.pod_info));
        evaluator.pre_filter();
        let evaluations = evaluator.nodes(0..scheduler.shared.snapshot.list().len(), on_progress)?;
        self.shared.states.keep_caches_of(&scheduler.shared.states);
        let n_feasible = evaluations.iter().filter(|evaluation| evaluation.rejections.is_empty()).count();

        let (nodes, scores) = match node {
            None => (evaluations, None),
            Some(name) => {
                let at = evaluations.iter().position(|evaluation| evaluation.node == *name)?;
                let scores = evaluator.scores(&evaluations, at);
                (evaluations.into_iter().nth(at).into_iter().collect(), Some(scores))
            }
        };

        // Only the dry run has what PreScore wrote, unless a node was scored here.
        let has_only_dry_run_scored = scores.is_none() && trace.score.is_some();
        let cycle_state =
            if has_only_dry_run_scored { trace.cycle_state.clone() } else { evaluator.state.clone() };

        Some(PodEvaluation {
            assigned_to,
            plugins: framework.plugins.filter.iter().map(|plugin| plugin.name()).collect(),
            skipped: evaluator.state.skip_filter_plugins.clone(),
            pre_filter: evaluator.pre_filter,
            nodes,
            n_feasible,
            scores,
            trace: CycleTrace {
                nominated: NominatedPass::by_node(&scheduler.shared, &evaluator.state, &evaluator.pod),
                filter_state: evaluator.state,
                cycle_state,
                ..trace
            },
        })
    }

    /// Returns a clone of the scheduler in which the pod is unassigned, and the unassigned pod.
    fn without_pod(&self, pod: &Arc<Pod>) -> (Self, Arc<Pod>) {
        let mut scheduler = self.clone();
        scheduler.disable_metrics();
        if pod.is_assigned() {
            let uid = pod.uid().clone();
            let node = pod.spec.node_name.clone();
            scheduler.prior_binding =
                Some(PriorBinding { uid, node, state: EvaluatedState::Present, sample: Vec::new() });
        }

        let pod = match scheduler.cache.get_pod(pod).map(|info| Arc::clone(&info.pod)) {
            Ok(cached) => {
                // A removal error is harmless: the pod is then not in the cache.
                scheduler.cache.remove_pod(&cached).ok();
                let mut unassigned = Pod::clone(pod);
                unassigned.spec.node_name = Str::from("");
                let unassigned = Arc::new(unassigned);
                scheduler.shared.objects.pods.insert(unassigned.key(), Arc::clone(&unassigned));
                unassigned
            }
            Err(_) => Arc::clone(pod),
        };
        (scheduler, pod)
    }
}

struct Evaluator<'a> {
    framework: &'a Framework,
    handle: Handle<'a>,
    pod: Arc<PodInfo>,
    state: CycleState,
    pre_filter: Vec<PluginVerdict>,
}

impl<'a> Evaluator<'a> {
    fn new(framework: &'a Framework, handle: Handle<'a>, pod: Arc<PodInfo>) -> Self {
        Self { framework, handle, pod, state: CycleState::new(), pre_filter: Vec::new() }
    }

    /// Runs every PreFilter plugin, even after one rejects the pod.
    fn pre_filter(&mut self) {
        let nodes = self.handle.snapshot.list();
        for plugin in &self.framework.plugins.pre_filter {
            let Some(pre_filter) = plugin.as_pre_filter() else { continue };
            let plugin = plugin.name();
            let (result, status) = pre_filter.pre_filter(&self.handle, &mut self.state, &self.pod, nodes);
            if status.is_skip() {
                self.state.skip_filter_plugins.insert(plugin);
            }
            let node_names = result.map(|result| result.node_names);
            self.pre_filter.push(PluginVerdict { plugin, status, node_names });
        }
    }

    /// Returns the plugin's status if it rejected the pod at PreFilter, which applies to every node.
    fn pre_filter_rejection(&self, plugin: &str) -> Option<&Status> {
        let verdict = self.pre_filter.iter().find(|verdict| verdict.plugin == plugin)?;
        (!verdict.status.is_success() && !verdict.status.is_skip()).then_some(&verdict.status)
    }

    /// Runs every Filter plugin on a range of the snapshot. Returns `None` if `on_progress` cancels the evaluation.
    fn nodes(
        &self,
        range: Range<usize>,
        on_progress: &mut dyn FnMut(usize, usize) -> bool,
    ) -> Option<Vec<NodeEvaluation>> {
        let nodes = &self.handle.snapshot.list()[range.clone()];
        let mut lists = RejectionLists::new(nodes.len());

        let mut with_nominated = Vec::new();
        for (at, node) in nodes.iter().enumerate() {
            if let Some(Ok(added)) =
                self.framework.add_nominated_pods(&self.handle, &self.state, &self.pod, node)
            {
                with_nominated.push((at, added));
            }
        }

        let plugins = &self.framework.plugins.filter;
        for (n_done, plugin) in plugins.iter().enumerate() {
            if !on_progress(n_done, plugins.len()) {
                return None;
            }

            let Some(filter) = plugin.as_filter() else { continue };
            let plugin = plugin.name();
            if self.state.skip_filter_plugins.contains(plugin) || self.pre_filter_rejection(plugin).is_some()
            {
                continue;
            }

            self.filter(filter, range.clone(), &mut lists);
            for (at, (state, node)) in &with_nominated {
                if lists.of(*at).last().is_some_and(|rejection| rejection.plugin == plugin) {
                    continue;
                }
                let status = filter.filter(&self.handle, state, &self.pod, node).with_plugin(plugin);
                if !status.is_success() {
                    lists.push(*at, plugin, &status, true);
                }
            }
        }
        self.add_pre_filter_rejections(nodes, &mut lists);

        let evaluation = |(at, node): (usize, &Arc<NodeInfo>)| NodeEvaluation {
            node: node.name().clone(),
            rejections: Arc::clone(lists.of(at)),
        };
        Some(nodes.iter().enumerate().map(evaluation).collect())
    }

    /// Adds the rejections of one plugin to `lists`, which has the nodes of `range`.
    fn filter(&self, filter: &dyn FilterPlugin, range: Range<usize>, lists: &mut RejectionLists) {
        let Self { handle, state, pod, .. } = self;
        let plugin = filter.name();
        let nodes = self.handle.snapshot.list();
        let mut remaining = NodeSet::range(nodes.len(), range.clone());
        let mut rejections = Rejections::default();
        filter.filter_nodes(
            handle,
            state,
            pod,
            &mut FilterBatch::new(plugin, nodes, &mut remaining, &mut rejections),
        );

        for (position, status) in rejections.iter() {
            // The framework rewords an error for the cycle's message. This is the plugin's own.
            let own_error = status
                .is_error()
                .then(|| filter.filter(handle, state, pod, &nodes[position]).with_plugin(plugin));
            lists.push(position - range.start, plugin, own_error.as_ref().unwrap_or(status), false);
        }
    }

    /// Adds the PreFilter plugins that reject the pod or exclude nodes.
    fn add_pre_filter_rejections(&self, nodes: &[Arc<NodeInfo>], lists: &mut RejectionLists) {
        for &PluginVerdict { plugin, ref node_names, .. } in &self.pre_filter {
            if let Some(status) = self.pre_filter_rejection(plugin) {
                let status = status.clone().with_plugin(plugin);
                (0..nodes.len()).for_each(|at| lists.push(at, plugin, &status, false));
            } else if let Some(names) = node_names {
                let status = Status::unresolvable(Reason::excluded_by(&[plugin])).with_plugin(plugin);
                for (at, _) in nodes.iter().enumerate().filter(|(_, node)| !names.contains(node.name())) {
                    if lists.of(at).iter().all(|other| other.plugin != plugin) {
                        lists.push(at, plugin, &status, false);
                    }
                }
            }
        }
    }

    /// Scores the node at index `at` together with all feasible nodes.
    fn scores(&mut self, evaluations: &[NodeEvaluation], at: usize) -> Result<PairScores, Status> {
        let is_scored = |position: &usize| *position == at || evaluations[*position].rejections.is_empty();
        let positions: Vec<usize> = (0..evaluations.len()).filter(is_scored).collect();
        let index = positions.partition_point(|position| *position < at);
        let nodes = NodeList::at(self.handle.snapshot.list(), &positions);

        let (status, _) =
            self.framework.run_pre_score_plugins(&self.handle, &mut self.state, &self.pod, nodes);
        if !status.is_success() {
            return Err(status);
        }

        let outcome = self.framework.run_score_plugins(&self.handle, &self.state, &self.pod, nodes)?;
        Ok(PairScores {
            nodes: nodes.iter().map(|node| node.name().clone()).collect(),
            at: index,
            outcome,
            skipped: self.state.skip_score_plugins.clone(),
        })
    }
}
