//! Disagreement analysis: explains differing decisions that the observed cluster state does not account for.
//!
//! A scheduler's cache is ahead of the API server, because it includes its own in-flight bindings. Bindings
//! also arrive in a different order than they were decided. A disagreement therefore waits briefly for
//! subsequent bindings and is then re-evaluated on the states that the other scheduler may have seen: with
//! bindings that arrived just after the decision, and without some that arrived just before it.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Object, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;

use crate::observer::{Agreement, Case, explain};

/// Number of bindings before a decision that are considered. With its default `clientConnection`,
/// kube-scheduler has at most this many requests in flight that can be reordered.
const BINDINGS_BEFORE: usize = 16;
/// Number of bindings after a decision that are considered.
const BINDINGS_AFTER: usize = 12;
/// Maximum time to wait for those later bindings.
const WAIT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Budget of node evaluations per disagreement.
const NODE_BUDGET: usize = 20_000;
/// Minimum and maximum number of states evaluated, regardless of that budget.
const STATE_COUNT_RANGE: (usize, usize) = (8, 120);

/// A binding observed in the cluster.
#[derive(Clone, Debug)]
struct Binding {
    old: Arc<Pod>,
    new: Arc<Pod>,
}

/// A disagreement that awaits re-evaluation.
#[derive(Clone, Debug)]
struct PendingAnalysis {
    case: Case,
    /// The pod before the decision.
    pod: Arc<Pod>,
    /// A clone of the verifier from when the decision arrived.
    verifier: Scheduler,
    /// The bindings that arrived before the decision, oldest first.
    before: Vec<Arc<Pod>>,
    /// The bindings that arrived after the decision.
    after: Vec<Binding>,
    /// The explanation from the first evaluation.
    first_explanation: String,
}

/// A disagreement with its classification and explanation.
#[derive(Clone, Debug)]
pub(crate) struct Explained {
    pub(crate) case: Case,
    pub(crate) agreement: Agreement,
    pub(crate) explanation: String,
}

/// The waiting disagreements and the most recent bindings.
#[derive(Clone, Debug, Default)]
pub(crate) struct DisagreementAnalyses {
    waiting: VecDeque<PendingAnalysis>,
    recent: VecDeque<Arc<Pod>>,
}

impl DisagreementAnalyses {
    /// Evaluates a disagreement immediately. If that does not explain it, queues it and returns `None`.
    /// `verifier` and `pod` must be in their state before the decision.
    pub(crate) fn analyze(&mut self, case: Case, pod: &Arc<Pod>, verifier: &Scheduler) -> Option<Explained> {
        let (agreement, explanation) =
            explain(case.ours.as_ref(), &case.theirs, verifier.evaluate(pod).as_ref());
        if agreement != Agreement::Different {
            return Some(Explained { case, agreement, explanation });
        }
        self.waiting.push_back(PendingAnalysis {
            case,
            pod: Arc::clone(pod),
            verifier: verifier.clone(),
            before: self.recent.iter().cloned().collect(),
            after: Vec::new(),
            first_explanation: explanation,
        });
        None
    }

    /// Records a binding observed in the cluster.
    pub(crate) fn record_binding(&mut self, old: &Arc<Pod>, new: &Arc<Pod>) {
        for waiting in self.waiting.iter_mut().filter(|waiting| waiting.pod.uid() != new.uid()) {
            waiting.after.push(Binding { old: Arc::clone(old), new: Arc::clone(new) });
        }
        if self.recent.len() == BINDINGS_BEFORE {
            self.recent.pop_front();
        }
        self.recent.push_back(Arc::clone(new));
    }

    /// Returns when the wait of the oldest disagreement ends.
    pub(crate) fn next_due(&self) -> Option<Time> {
        self.waiting.front().map(|waiting| waiting.case.at + WAIT_TIMEOUT)
    }

    /// Analyzes and returns the oldest disagreement, if its wait has ended.
    pub(crate) fn pop_due(&mut self, now: Time) -> Option<Explained> {
        let oldest = self.waiting.front()?;
        if oldest.after.len() < BINDINGS_AFTER && oldest.case.at + WAIT_TIMEOUT > now {
            return None;
        }
        self.waiting.pop_front().map(PendingAnalysis::explain)
    }
}

impl PendingAnalysis {
    fn explain(self) -> Explained {
        let n_nodes = self.verifier.objects().nodes.len().max(1);
        let n_states = (NODE_BUDGET / n_nodes).clamp(STATE_COUNT_RANGE.0, STATE_COUNT_RANGE.1);
        for state in self.states().into_iter().take(n_states) {
            let trace = self.scheduler_in(&state).evaluate(&self.pod);
            let (agreement, _) = explain(self.case.ours.as_ref(), &self.case.theirs, trace.as_ref());
            if agreement != Agreement::Different {
                let explanation = format!(
                    "{}, this scheduler makes the same choice; otherwise {}",
                    self.describe(&state),
                    self.first_explanation
                );
                return Explained { case: self.case, agreement: Agreement::Timing, explanation };
            }
        }
        Explained { case: self.case, agreement: Agreement::Different, explanation: self.first_explanation }
    }

    /// Returns the states that the other scheduler may have seen, most likely first.
    fn states(&self) -> Vec<StateVariant> {
        let (n_after, n_before) = (self.after.len().min(BINDINGS_AFTER), self.before.len());
        let newest = |n: usize| (n_before - n..n_before).collect::<Vec<_>>();
        let mut states = Vec::new();
        let mut add = |with: Vec<usize>, without: Vec<usize>| states.push(StateVariant { with, without });
        (1..=n_after).for_each(|n| add((0..n).collect(), Vec::new()));
        (1..=n_before).for_each(|n| add(Vec::new(), newest(n)));
        (1..n_after).for_each(|i| add(vec![i], Vec::new()));
        (0..n_before.saturating_sub(1)).rev().for_each(|i| add(Vec::new(), vec![i]));
        for n in 1..=n_after.min(4) {
            (0..n_before).rev().for_each(|i| add((0..n).collect(), vec![i]));
        }
        for n in 1..=n_before.min(4) {
            (1..n_after).for_each(|i| add(vec![i], newest(n)));
        }
        states
    }

    fn scheduler_in(&self, state: &StateVariant) -> Scheduler {
        let mut scheduler = self.verifier.clone();
        let after = state.with.iter().filter_map(|i| self.after.get(*i)).map(|binding| Input::Updated {
            old: Object::Pod(Arc::clone(&binding.old)),
            new: Object::Pod(Arc::clone(&binding.new)),
        });
        let before = state.without.iter().filter_map(|i| self.before.get(*i));
        for input in after.chain(before.map(|pod| Input::Deleted(Object::Pod(Arc::clone(pod))))) {
            scheduler.handle(self.case.at, input);
        }
        scheduler
    }

    fn describe(&self, state: &StateVariant) -> String {
        let with = state.with.iter().filter_map(|i| self.after.get(*i));
        let with = with.map(|Binding { new, .. }| format!("{} on {}", new.key(), new.spec.node_name));
        let with = with.collect::<Vec<_>>().join(", ");
        let without = state.without.iter().filter_map(|i| self.before.get(*i));
        let without = without.map(|pod| pod.key().to_string()).collect::<Vec<_>>().join(", ");
        match (with.is_empty(), without.is_empty()) {
            (false, true) => format!("with in-flight bindings ({with})"),
            (true, _) => format!("before {without} was bound"),
            (false, false) => format!("with in-flight bindings ({with}) and before {without} was bound"),
        }
    }
}

/// A variant of the observed state, with some later bindings added and some earlier ones removed.
#[derive(Clone, Debug)]
struct StateVariant {
    with: Vec<usize>,
    without: Vec<usize>,
}
