//! Disagreement analysis: checks whether this scheduler can make a decision of the cluster's scheduler.
//!
//! A scheduler's cache is not visible. It contains assumed pods whose bindings arrive later and in another order,
//! and it lacks changes that are still on their way. A decision therefore waits for the outcome of the pods that may
//! precede it, and is then evaluated on the states that are causally possible. If none of them yields the decision,
//! it counts as a difference.

#[cfg(test)]
#[path = "tests/disagreement/mod.rs"]
mod tests;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::summary::counted;
use schedscope_api::{Duration, Object, Time, Uid};
use schedscope_reconstruction::{Attempt, DecisionVerdict, Delivery, EventTimeline, Order, State, Window};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::input::Input;

use crate::agreement::{Agreement, AgreementTracker, Case, Decision};
use crate::alternatives::{Alternative, BestMatch, MatchFinder};

/// Maximum time to wait for the outcome of pods that were attempted earlier.
const EARLIER_PODS_TIMEOUT: Duration = Duration::from_secs(5);
/// Time to wait for the bindings of pods that may have been attempted earlier.
const CONCURRENT_PODS_WAIT: Duration = Duration::from_millis(1_500);
/// Budget of nodes in the snapshots of all waiting decisions.
const WAITING_NODE_BUDGET: usize = 250_000;
/// Lower and upper bound of the limit on waiting decisions, regardless of that budget.
const WAITING_RANGE: (usize, usize) = (32, 512);
/// Budget of node evaluations per decision and profile.
const NODE_BUDGET: usize = 20_000;
/// Number of node evaluations after which no further analysis starts in the same call.
const NODES_PER_CALL: usize = 1_000;
/// Minimum and maximum number of states evaluated, regardless of that budget.
const STATE_COUNT_RANGE: (usize, usize) = (8, 120);

#[derive(Debug)]
struct PendingAnalysis {
    case: Case,
    /// The pod as the cluster's scheduler evaluated it.
    pod: Arc<Pod>,
    attempt: Attempt,
    /// The number of the event that revealed the decision.
    observed: u64,
    /// The verifier just before that event.
    verifier: Scheduler,
    /// The pods that were attempted earlier, and whose outcome has not been observed.
    awaited: BTreeSet<Uid>,
    /// Whether other pending pods may have been attempted earlier.
    has_concurrent_pods: bool,
}

impl PendingAnalysis {
    fn due(&self) -> Time {
        match (self.awaited.is_empty(), self.has_concurrent_pods) {
            (false, _) => self.case.at + EARLIER_PODS_TIMEOUT,
            (true, true) => self.case.at + CONCURRENT_PODS_WAIT,
            (true, false) => self.case.at,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Analyzer {
    timeline: EventTimeline,
    waiting: VecDeque<PendingAnalysis>,
    matches: MatchFinder,
}

impl Analyzer {
    /// Sets the settings that systematic differences are tested against.
    pub(crate) fn set_alternatives(&mut self, alternatives: Vec<Alternative>) {
        self.matches = MatchFinder::new(alternatives);
    }

    /// Returns the settings that match the cluster's decisions clearly better than the current ones, if any.
    pub(crate) fn best_match(&self) -> Option<BestMatch> {
        self.matches.best()
    }

    /// Queues a decision. `pod` and `verifier` must be in their state before the input that revealed it, and
    /// [`Self::record`] must not have received that input.
    pub(crate) fn submit(&mut self, case: Case, pod: &Arc<Pod>, verifier: &mut Scheduler) {
        let Some(attempt) = self.timeline.pending().get(pod.uid()).cloned() else { return };

        let mut awaited = BTreeSet::new();
        let mut has_concurrent_pods = false;
        for (uid, other) in self.timeline.pending().iter().filter(|(uid, _)| *uid != pod.uid()) {
            match other.order(&attempt) {
                Order::Earlier => {
                    awaited.insert(uid.clone());
                }
                Order::Unknown => has_concurrent_pods = true,
                Order::Later => {}
            }
        }

        let pod = attempt.evaluated_pod(pod);
        verifier.update_snapshot();
        let observed = self.timeline.next_number();
        let verifier = verifier.clone();
        let analysis =
            PendingAnalysis { case, pod, attempt, observed, verifier, awaited, has_concurrent_pods };
        self.waiting.push_back(analysis);
    }

    pub(crate) fn record(&mut self, input: &Input, delivery: Delivery, verifier: &Scheduler, now: Time) {
        self.timeline.record(input, delivery, verifier, now);
        if let Input::Updated { old: Object::Pod(pod), .. } | Input::Deleted(Object::Pod(pod)) = input
            && self.timeline.pending().get(pod.uid()).is_none_or(|attempt| !attempt.is_first)
        {
            for analysis in &mut self.waiting {
                analysis.awaited.remove(pod.uid());
            }
        }
    }

    /// Returns when the wait of the oldest decision ends.
    pub(crate) fn next_due(&self) -> Option<Time> {
        self.waiting.front().map(PendingAnalysis::due)
    }

    /// Analyzes the decisions whose wait has ended, and stores the classification of disagreements in `observer`.
    /// Returns early after an expensive analysis, so that the caller can handle other work.
    pub(crate) fn analyze_due(&mut self, now: Time, tracker: &mut AgreementTracker) {
        let n_nodes = self.waiting.back().map_or(0, |analysis| analysis.verifier.objects().nodes.len());
        let max_waiting = (WAITING_NODE_BUDGET / n_nodes.max(1)).clamp(WAITING_RANGE.0, WAITING_RANGE.1);

        let mut cost = 0;
        while self.waiting.len() > max_waiting || self.next_due().is_some_and(|due| due <= now) {
            let Some(analysis) = self.waiting.pop_front() else { return };

            let is_binding = matches!(analysis.case.theirs, Decision::Node(_));
            let mut evaluation = Evaluation::new(&analysis, &self.timeline);
            let classified = if analysis.case.is_same() { None } else { evaluation.classify() };
            if is_binding {
                let is_different = matches!(classified, Some((Agreement::Different, _)));
                self.matches.observe(is_different, now, |alternatives| evaluation.test(alternatives));
            }

            cost += evaluation.cost;
            if let Some((agreement, explanation)) = classified {
                tracker.record(analysis.case, agreement, explanation);
            }
            if cost >= NODES_PER_CALL {
                return;
            }
        }
    }
}

/// The evaluation of one decision on the states that are possible for it.
struct Evaluation<'a> {
    analysis: &'a PendingAnalysis,
    timeline: &'a EventTimeline,
    /// Number of nodes evaluated so far.
    cost: usize,
}

impl<'a> Evaluation<'a> {
    const fn new(analysis: &'a PendingAnalysis, timeline: &'a EventTimeline) -> Self {
        Self { analysis, timeline, cost: 0 }
    }

    fn states(&self) -> (Window<'a>, Vec<State>) {
        let PendingAnalysis { case, pod, attempt, observed, verifier, .. } = self.analysis;
        let window = Window::new(self.timeline, pod, &case.theirs, attempt, *observed, verifier.objects());
        let limit = NODE_BUDGET / verifier.objects().nodes.len().max(1);
        let states = window.states(limit.clamp(STATE_COUNT_RANGE.0, STATE_COUNT_RANGE.1));
        (window, states)
    }

    fn current_profile(&self) -> Option<&'a Framework> {
        let PendingAnalysis { pod, verifier, .. } = self.analysis;
        verifier.profiles().find(|profile| profile.profile_name == pod.spec.scheduler_name)
    }

    fn verdict(&mut self, scheduler: &Scheduler, profile: &Framework) -> DecisionVerdict {
        self.cost += scheduler.objects().nodes.len();
        DecisionVerdict::new(scheduler, profile, &self.analysis.pod, &self.analysis.case.theirs)
    }

    /// Classifies a disagreement by the first state that yields the decision, or else by the most likely state.
    fn classify(&mut self) -> Option<(Agreement, String)> {
        let PendingAnalysis { case, verifier, awaited, .. } = self.analysis;
        let (window, states) = self.states();
        let profile = self.current_profile()?;

        // The first state in which the decision is possible is used, or else the first state.
        let mut verdicts = states
            .into_iter()
            .map(|state| (state, self.verdict(&window.scheduler_in(state, verifier, case.at), profile)));
        let first = verdicts.next()?;
        let (state, verdict) = if first.1.is_possible() {
            first
        } else {
            verdicts.find(|(_, it)| it.is_possible()).unwrap_or(first)
        };

        let agreement = match (&verdict, &case.ours) {
            (DecisionVerdict::Impossible(_), _) => Agreement::Different,
            (DecisionVerdict::Sampled(_) | DecisionVerdict::FirstFeasible, _) => Agreement::Sampling,
            (_, None) => Agreement::Untried,
            (DecisionVerdict::Best(nodes), Some(Decision::Node(ours))) if nodes.contains(ours) => {
                Agreement::Tie
            }
            (_, Some(_)) => Agreement::Timing,
        };

        let deviations = window.describe(state);
        let mut explanation = if deviations.is_empty() && agreement != Agreement::Timing {
            verdict.to_string()
        } else {
            format!("{verdict}; evaluated {deviations}")
        };
        if agreement == Agreement::Different && !awaited.is_empty() {
            explanation += &format!("; the node of {} is unknown", counted(awaited.len(), "earlier pod"));
        }
        Some((agreement, explanation))
    }

    /// Returns whether the current profile and each alternative, in this order, can make the decision, and the
    /// number of nodes evaluated. All are evaluated on the same states.
    fn test(&mut self, alternatives: &[&Alternative]) -> (Vec<bool>, usize) {
        let PendingAnalysis { case, pod, verifier, .. } = self.analysis;
        let others = alternatives.iter().map(|alternative| alternative.profile(&pod.spec.scheduler_name));
        let profiles: Vec<_> = [self.current_profile()].into_iter().chain(others).collect();
        let mut are_possible = vec![false; profiles.len()];
        let (window, states) = self.states();
        for state in states {
            if !are_possible.contains(&false) {
                break;
            }
            let scheduler = window.scheduler_in(state, verifier, case.at);
            for (profile, is_possible) in profiles.iter().zip(&mut are_possible).filter(|(_, it)| !**it) {
                *is_possible = profile.is_some_and(|profile| self.verdict(&scheduler, profile).is_possible());
            }
        }
        (are_possible, self.cost)
    }
}
