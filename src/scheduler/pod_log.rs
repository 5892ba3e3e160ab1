//! Per-pod diagnostic history: the per-node results of a pod's attempts, and its queue moves since the last
//! attempt.
//!
//! Like a trace, the history is output only: it is kept only while tracing is enabled, is never read by the
//! scheduler, and is not part of the digest. The attempts and moves per pod, the number of bound pods and the
//! total size of the verdicts are all limited.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::framework::{ClusterEvent, Status};
use crate::queue::{PluginHint, PoppedFrom, QueueMove, QueueName, QueueingStrategy};
use schedscope_api::{NamespacedName, SharedMap, Str, Time};

use super::trace::{CycleOutcome, CycleTrace, FilterTrace, NodeVerdict};

/// Maximum number of attempts kept per pod.
const ATTEMPTS_MAX: usize = 12;
/// Maximum number of moves kept per pod.
const MOVES_MAX: usize = 24;
/// Maximum number of bound pods whose logs are kept.
const BOUND_MAX: usize = 1_000;
/// Maximum total size in bytes of the verdicts of all pods. The oldest are dropped first.
const VERDICT_BYTES_MAX: usize = 16 << 20;
/// Maximum number of distinct verdicts per attempt.
const CLASSES_MAX: usize = 250;

/// The history of one pod.
#[derive(Clone, Debug, Default)]
pub struct PodLog {
    /// The finished attempts, oldest first.
    pub attempts: VecDeque<Arc<Attempt>>,
    /// Number of older attempts that were dropped.
    pub n_older_attempts: u64,
    /// The trigger of the attempt in progress, if any.
    pub in_progress: Option<AttemptTrigger>,
    /// The queue moves since the last attempt began, oldest first.
    pub moves: VecDeque<PodMove>,
    /// Number of older moves that were dropped.
    pub n_older_moves: u64,
}

/// A move log entry for the pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodMove {
    /// Time of the latest occurrence.
    pub at: Time,
    /// Number of consecutive events with the same hint results. `entry` holds the last one.
    pub times: u64,
    /// The log entry.
    pub entry: QueueMove,
}

/// The trigger of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptTrigger {
    /// Time at which the event moved the pod to activeQ or backoffQ.
    pub at: Time,
    /// The event, or `ScheduleAttemptFailure` if the pod was retried unconditionally.
    pub event: ClusterEvent,
    /// The event's object, if queueing hints were evaluated.
    pub object: Option<NamespacedName>,
    /// The queueing hints of the plugins that had rejected the pod.
    pub answers: Vec<PluginHint>,
}

/// A finished attempt of a pod.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The cycle number.
    pub number: u64,
    /// The start time.
    pub started: Time,
    /// The pod's attempt count, including this attempt.
    pub attempt: u32,
    /// The queue that the pod was popped from.
    pub popped_from: PoppedFrom,
    /// The trigger, or `None` if it is no longer in the log.
    pub triggered_by: Option<AttemptTrigger>,
    /// The outcome.
    pub outcome: CycleOutcome,
    /// The Filter results, or `None` if Filter did not run or they were dropped.
    pub verdicts: Option<NodeVerdicts>,
}

/// The Filter result for each node, in a compact form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeVerdicts {
    /// The nodes, in the order of the cycle's snapshot.
    pub nodes: Arc<[Str]>,
    /// The distinct verdicts.
    pub classes: Arc<[VerdictClass]>,
    /// For each node, the index of its verdict in `classes`.
    class_by_node: Arc<[u8]>,
}

/// A verdict that several nodes can share.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VerdictClass {
    /// The node passed all plugins.
    Feasible,
    /// A plugin or an extender rejected the node.
    Rejected {
        /// The name of the plugin or extender.
        plugin: Str,
        /// The reasons for the rejection.
        reason: Str,
    },
    /// This plugin returned an error for the node.
    Failed(Str),
    /// PreFilter excluded the node.
    Excluded,
    /// The node is not in the placement of the pod's group.
    OutsidePlacement,
    /// The search ended before it reached the node.
    NotEvaluated,
    /// Any verdict beyond the limit on distinct verdicts.
    Other,
}

/// Returns the index of `class`, adding it if needed. Classes beyond the limit map to `Other`.
fn class_index(classes: &mut Vec<VerdictClass>, class: VerdictClass) -> usize {
    if let Some(at) = classes.iter().position(|existing| *existing == class) {
        return at;
    }
    match classes.len() {
        CLASSES_MAX => classes.push(VerdictClass::Other),
        n if n < CLASSES_MAX => classes.push(class),
        _ => {}
    }
    classes.len() - 1
}

impl VerdictClass {
    fn from_verdict(verdict: &NodeVerdict) -> Self {
        match verdict {
            NodeVerdict::Feasible => Self::Feasible,
            NodeVerdict::Rejected(status) => Self::rejected(status),
            NodeVerdict::Failed(status) => Self::Failed(status.plugin().into()),
            NodeVerdict::Excluded => Self::Excluded,
            NodeVerdict::OutsidePlacement => Self::OutsidePlacement,
            NodeVerdict::NotEvaluated => Self::NotEvaluated,
        }
    }

    fn rejected(status: &Status) -> Self {
        Self::Rejected { plugin: status.plugin().into(), reason: status.message().into() }
    }
}

impl NodeVerdicts {
    /// Builds the verdicts from the Filter trace of a cycle.
    pub fn new(nodes: Arc<[Str]>, filter: &FilterTrace) -> Self {
        let mut classes: Vec<VerdictClass> = Vec::new();
        // Many nodes share a verdict, so format each message only once.
        let mut seen: Vec<(&NodeVerdict, usize)> = Vec::new();

        let class_by_node = nodes.iter().zip(&filter.verdicts).map(|(node, verdict)| {
            let by_extender = match verdict {
                NodeVerdict::Feasible => filter.by_extenders.get(node),
                _ => None,
            };
            let existing = seen.iter().find(|(seen, _)| *seen == verdict).map(|(_, at)| *at);
            let at = match (by_extender, existing) {
                (Some(status), _) => class_index(&mut classes, VerdictClass::rejected(status)),
                (None, Some(at)) => at,
                (None, None) => {
                    let at = class_index(&mut classes, VerdictClass::from_verdict(verdict));
                    seen.push((verdict, at));
                    at
                }
            };
            u8::try_from(at).unwrap_or(u8::MAX)
        });

        let class_by_node = class_by_node.collect();
        Self { nodes, classes: classes.into(), class_by_node }
    }

    /// Returns the nodes with their verdicts, in snapshot order.
    pub fn iter(&self) -> impl Iterator<Item = (&Str, &VerdictClass)> {
        let classes = self.class_by_node.iter().map(|at| self.classes.get(usize::from(*at)));
        self.nodes.iter().zip(classes).filter_map(|(node, class)| Some((node, class?)))
    }

    /// Returns the verdict of the node at index `index` in `nodes`.
    pub fn at(&self, index: usize) -> Option<&VerdictClass> {
        self.classes.get(usize::from(*self.class_by_node.get(index)?))
    }

    /// Returns the number of nodes for each verdict, most frequent first.
    pub fn counts(&self) -> Vec<(&VerdictClass, usize)> {
        let mut counts = vec![0_usize; self.classes.len()];
        for at in self.class_by_node.iter() {
            if let Some(count) = counts.get_mut(usize::from(*at)) {
                *count += 1;
            }
        }
        let mut all: Vec<_> = self.classes.iter().zip(counts).filter(|(_, count)| *count > 0).collect();
        all.sort_by(|(a, n), (b, m)| m.cmp(n).then_with(|| a.cmp(b)));
        all
    }
}

/// The logs of all pods.
#[derive(Clone, Debug, Default)]
pub(super) struct PodLogs {
    pub logs: SharedMap<NamespacedName, Arc<PodLog>>,
    /// The bound pods, oldest first.
    bound: VecDeque<NamespacedName>,
    /// The node names of the last cycle, which the next cycle can usually share.
    nodes: Option<Arc<[Str]>>,
    /// Oldest first.
    verdicts: VecDeque<StoredVerdicts>,
    n_verdict_bytes: usize,
}

/// Locates the verdicts of an attempt, so that they can be dropped to free memory.
#[derive(Clone, Debug)]
struct StoredVerdicts {
    pod: NamespacedName,
    cycle: u64,
    n_bytes: usize,
}

impl PodLogs {
    fn log_mut(&mut self, pod: &NamespacedName) -> &mut PodLog {
        Arc::make_mut(self.logs.entry(pod.clone()).or_default())
    }

    /// Records a queue move for a pod.
    pub(crate) fn add_move(&mut self, at: Time, pod: &NamespacedName, entry: &QueueMove) {
        let log = self.log_mut(pod);
        if let Some(last) = log.moves.back_mut()
            && is_same_hint_evaluation(&last.entry, entry)
        {
            *last = PodMove { at, times: last.times + 1, entry: entry.clone() };
            return;
        }
        log.moves.push_back(PodMove { at, times: 1, entry: entry.clone() });
        if log.moves.len() > MOVES_MAX {
            log.n_older_moves += log.moves.pop_front().map_or(0, |dropped| dropped.times);
        }
    }

    /// Records the start of a pod's attempt.
    pub(crate) fn begin_attempt(&mut self, pod: &NamespacedName) {
        let log = self.log_mut(pod);
        log.in_progress = find_trigger(&log.moves);
        log.moves.clear();
        log.n_older_moves = 0;
    }

    /// Records a finished attempt, unless the pod was deleted.
    pub fn end_attempt(&mut self, trace: &CycleTrace) {
        let pod = trace.pod_key();
        if !self.logs.contains_key(&pod) {
            return;
        }

        let verdicts = trace.filter.as_ref().map(|filter| NodeVerdicts::new(self.node_names(trace), filter));
        let triggered_by = self.log_mut(&pod).in_progress.take();
        let attempt = Attempt {
            number: trace.number,
            started: trace.started,
            attempt: trace.attempt,
            popped_from: trace.popped_from,
            triggered_by,
            outcome: trace.outcome.clone(),
            verdicts,
        };
        self.store_attempt(&pod, attempt);

        if matches!(trace.outcome, CycleOutcome::Bound { .. } | CycleOutcome::ResizeFits { .. }) {
            self.log_mut(&pod).moves.clear();
            self.retain_bound_pod(pod);
        }
    }

    fn store_attempt(&mut self, pod: &NamespacedName, mut attempt: Attempt) {
        let number = attempt.number;
        // Shared verdicts are counted once per attempt, which overestimates memory use.
        let n_bytes = attempt.verdicts.as_ref().map_or(0, |verdicts| verdicts.class_by_node.len());

        let log = self.log_mut(pod);
        let last = log.attempts.back().and_then(|last| last.verdicts.as_ref());
        if let Some(last) = last.filter(|last| attempt.verdicts.as_ref() == Some(*last)) {
            attempt.verdicts = Some(last.clone());
        }

        log.attempts.push_back(Arc::new(attempt));
        if log.attempts.len() > ATTEMPTS_MAX {
            log.attempts.pop_front();
            log.n_older_attempts += 1;
        }

        self.verdicts.push_back(StoredVerdicts { pod: pod.clone(), cycle: number, n_bytes });
        self.n_verdict_bytes += n_bytes;
        self.drop_old_verdicts();
    }

    /// Removes the log of a pod.
    pub fn forget(&mut self, pod: &NamespacedName) {
        self.logs.remove(pod);
    }

    fn node_names(&mut self, trace: &CycleTrace) -> Arc<[Str]> {
        let names = || trace.nodes().iter().map(|node| node.name());
        let nodes = self.nodes.take().filter(|nodes| nodes.iter().eq(names()));
        let nodes = nodes.unwrap_or_else(|| names().cloned().collect());
        self.nodes = Some(Arc::clone(&nodes));
        nodes
    }

    fn retain_bound_pod(&mut self, pod: NamespacedName) {
        self.bound.push_back(pod);
        if self.bound.len() <= BOUND_MAX {
            return;
        }
        let Some(oldest) = self.bound.pop_front() else { return };
        // A new pod with the same name may be pending.
        let is_bound = |log: &Arc<PodLog>| {
            let last = log.attempts.back();
            log.moves.is_empty()
                && last.is_some_and(|last| {
                    matches!(last.outcome, CycleOutcome::Bound { .. } | CycleOutcome::ResizeFits { .. })
                })
        };
        if self.logs.get(&oldest).is_some_and(is_bound) {
            self.forget(&oldest);
        }
    }

    fn drop_old_verdicts(&mut self) {
        // Prune the entries for deleted pods and dropped attempts.
        if self.verdicts.len() > 2 * ATTEMPTS_MAX * self.logs.len() {
            let logs = &self.logs;
            let is_stored = |pod: &NamespacedName, number: u64| {
                logs.get(pod).is_some_and(|log| log.attempts.iter().any(|attempt| attempt.number == number))
            };
            self.verdicts.retain(|verdicts| is_stored(&verdicts.pod, verdicts.cycle));
            self.n_verdict_bytes = self.verdicts.iter().map(|verdicts| verdicts.n_bytes).sum();
        }

        while self.n_verdict_bytes > VERDICT_BYTES_MAX {
            let Some(StoredVerdicts { pod, cycle, n_bytes }) = self.verdicts.pop_front() else { return };
            self.n_verdict_bytes -= n_bytes;
            if !self.logs.contains_key(&pod) {
                continue;
            }
            let log = self.log_mut(&pod);
            if let Some(attempt) = log.attempts.iter_mut().find(|attempt| attempt.number == cycle) {
                Arc::make_mut(attempt).verdicts = None;
            }
        }
    }
}

/// Returns whether two entries are evaluations of the same event type with the same hints that did not move
/// the pod.
fn is_same_hint_evaluation(a: &QueueMove, b: &QueueMove) -> bool {
    match (a, b) {
        (
            QueueMove::HintsEvaluated {
                event: a,
                in_flight: a_in_flight,
                answers: a_hints,
                strategy: a_strategy,
                ..
            },
            QueueMove::HintsEvaluated {
                event: b,
                in_flight: b_in_flight,
                answers: b_hints,
                strategy: b_strategy,
                ..
            },
        ) => {
            *a_strategy == QueueingStrategy::Skip
                && a_strategy == b_strategy
                && a == b
                && a_in_flight == b_in_flight
                && a_hints == b_hints
        }
        _ => false,
    }
}

/// Finds the event that requeued the pod.
fn find_trigger(moves: &VecDeque<PodMove>) -> Option<AttemptTrigger> {
    let entered = moves.iter().enumerate().rev().find_map(|(index, moved)| match &moved.entry {
        QueueMove::Entered { queue: QueueName::Active | QueueName::Backoff, event, .. }
            if *event != ClusterEvent::BACKOFF_COMPLETE =>
        {
            Some((index, moved.at, *event))
        }
        _ => None,
    });
    let (index, at, event) = entered?;

    // A requeue after a failed attempt may be due to an in-flight event.
    let is_after_failure = event == ClusterEvent::SCHEDULE_ATTEMPT_FAILURE;
    let evaluated = moves.iter().take(index).rev().find_map(|moved| match &moved.entry {
        QueueMove::HintsEvaluated { event: evaluated, strategy, object, answers, .. }
            if *strategy != QueueingStrategy::Skip && (is_after_failure || *evaluated == event) =>
        {
            Some((*evaluated, object.clone(), answers.clone()))
        }
        _ => None,
    });

    let (event, object, answers) = evaluated.unwrap_or((event, None, Vec::new()));
    Some(AttemptTrigger { at, event, object, answers })
}

#[cfg(test)]
mod tests {

    use super::*;

    fn filter(verdicts: Vec<NodeVerdict>) -> FilterTrace {
        FilterTrace { verdicts, n_to_find: 1, ..FilterTrace::default() }
    }

    fn names(n: usize) -> Arc<[Str]> {
        (0..n).map(|n| Str::from(format!("n-{n}"))).collect()
    }

    fn rejected(reason: &str) -> NodeVerdict {
        NodeVerdict::Rejected(Status::unschedulable(reason).with_plugin("NodeResourcesFit"))
    }

    #[test]
    fn verdicts_are_grouped_and_counted() {
        let verdicts =
            vec![NodeVerdict::Feasible, rejected("Insufficient cpu"), rejected("Insufficient cpu")];
        let stored = NodeVerdicts::new(names(3), &filter(verdicts));
        assert_eq!(stored.classes.len(), 2);
        let counts: Vec<usize> = stored.counts().iter().map(|(_, count)| *count).collect();
        assert_eq!(counts, [2, 1]);
    }

    #[test]
    fn node_rejected_by_an_extender_is_not_feasible() {
        let mut filter = filter(vec![NodeVerdict::Feasible, NodeVerdict::Feasible]);
        let status = Status::unschedulable("no licence").with_plugin("Extender");
        filter.by_extenders.insert("n-1".into(), status);
        let stored = NodeVerdicts::new(names(2), &filter);
        let classes: Vec<&VerdictClass> = stored.iter().map(|(_, class)| class).collect();
        assert_eq!(*classes[0], VerdictClass::Feasible);
        assert!(matches!(classes[1], VerdictClass::Rejected { plugin, .. } if **plugin == *"Extender"));
    }

    #[test]
    fn distinct_verdicts_beyond_the_limit_are_merged() {
        let verdicts = (0..1_000).map(|n| rejected(&format!("reason {n}"))).collect();
        let stored = NodeVerdicts::new(names(1_000), &filter(verdicts));
        assert_eq!(stored.iter().count(), 1_000);
        let others = stored.iter().filter(|(_, class)| **class == VerdictClass::Other).count();
        assert_eq!(others, 1_000 - CLASSES_MAX);
    }

    #[test]
    #[ignore = "slow"]
    fn total_verdict_size_stays_within_the_limit_on_5000_nodes() {
        let nodes = names(5_000);
        let mut logs = PodLogs::default();
        let pod = |n: u64| NamespacedName::new("default", format!("p-{n}"));
        let outcome = || CycleOutcome::Abandoned;
        // Each attempt of a pod differs from the one before it.
        for number in 0..6_000 {
            let verdicts = vec![rejected(&format!("reason {number}")); 5_000];
            let attempt = Attempt {
                number,
                started: Time::ZERO,
                attempt: 1,
                popped_from: PoppedFrom::ActiveQ,
                triggered_by: None,
                outcome: outcome(),
                verdicts: Some(NodeVerdicts::new(Arc::clone(&nodes), &filter(verdicts))),
            };
            logs.store_attempt(&pod(number % 2_000), attempt);
        }
        let stored = logs.logs.values().flat_map(|log| &log.attempts);
        let stored: Vec<_> =
            stored.filter_map(|attempt| Some((attempt.number, attempt.verdicts.as_ref()?))).collect();
        let n_bytes: usize = stored.iter().map(|(_, verdicts)| verdicts.class_by_node.len()).sum();
        assert!(n_bytes <= VERDICT_BYTES_MAX, "{n_bytes}");
        assert_eq!(stored.len(), VERDICT_BYTES_MAX / 5_000);
        // The newest verdicts are kept.
        let oldest = stored.iter().map(|(number, _)| *number).min();
        assert_eq!(oldest, Some(6_000 - u64::try_from(stored.len()).unwrap_or_default()));
    }
}
