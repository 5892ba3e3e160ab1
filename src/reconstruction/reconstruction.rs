//! Searches the states that a scheduler can have had for one that yields its decision.

use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Object, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, EvaluatedState, Phase, PriorBinding};

use crate::pod_event::{Decision, PodEvent};
use crate::preemption::{Evictions, n_spared_equals};
use crate::sample::SampleExtent;
use crate::states::{Deviations, State, Window};
use crate::verdict::DecisionVerdict;

/// The number of a reconstructed cycle. A scheduler numbers its own cycles from 1.
pub const RECONSTRUCTED_CYCLE: u64 = 0;

/// Budget of node evaluations for one decision.
const NODE_BUDGET: usize = 200_000;
/// Minimum and maximum number of dry runs, regardless of that budget.
const RUN_COUNT_RANGE: (usize, usize) = (32, 1_500);
/// Number of further states that are searched for the exact message of a rejection that is already reproduced.
const MAX_REFINEMENTS: usize = 32;

/// How sure it is that a reconstruction shows the reasons for the decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Certainty {
    /// The decision is the only result on a state that the scheduler can have had.
    Reproduced,
    /// The node is one of this many equally good ones on such a state.
    Tied(usize),
    /// The node can be the best of a sample of this many nodes. The sample is not observable.
    Sampled(usize),
    /// No such state yields the decision.
    NotReproduced,
}

impl fmt::Display for Certainty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Reproduced => f.write_str("reproduced"),
            Self::Tied(n) => write!(f, "one of {n} tied nodes"),
            Self::Sampled(1) => f.write_str("possible as the first feasible node"),
            Self::Sampled(size) => write!(f, "possible in a sample of {size} nodes"),
            Self::NotReproduced => f.write_str("not reproduced"),
        }
    }
}

/// What a log lacks to reconstruct a decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingInput {
    /// The state at the time of the decision, which is in a gap.
    State,
    /// The profile of the pod's scheduler.
    Profile,
    /// The pod as it was pending before the decision.
    PendingPod,
}

/// What a scheduling cycle is observed to have done.
pub(crate) enum Observed {
    Decision(Decision),
    Preemption(Evictions),
}

/// A decision of the cluster's scheduler, with the first state that yields it, or else the most likely state.
#[derive(Clone, Debug)]
pub struct Reconstruction {
    /// See [`PodEvent::at`], for the event that revealed the decision.
    pub at: Time,
    /// See [`PodEvent::gap_start`].
    pub gap_start: Option<Time>,
    /// See [`PodEvent::received`].
    pub received: Time,
    /// The scheduler's state just before the decision.
    pub before: Scheduler,
    /// A dry run on that state, with the real outcome. It has a selection only if the real node is among the best, and
    /// a selected candidate for preemption only if that is reproduced.
    pub trace: CycleTrace,
    /// How the dry run compares with the decision.
    pub verdict: DecisionVerdict,
    /// How the state differs from the one in which the decision was observed.
    pub deviations: Deviations,
    /// The observed evictions that belong to the decision.
    pub victims: Vec<PodEvent>,
    /// The evictions that belong either to the decision or to that for another pod. The trace may select the wrong ones.
    pub possible_victims: Vec<PodEvent>,
    /// Whether a rejection's message counts the nodes differently than the dry run.
    pub has_other_counts: bool,
}

/// A dry run on one state.
struct Trial {
    state: State,
    scheduler: Scheduler,
    trace: CycleTrace,
    verdict: DecisionVerdict,
    /// For a rejection, how closely the dry run's message matches the real one. `usize::MAX` is the best possible
    /// match.
    closeness: usize,
    n_runs: usize,
}

impl Trial {
    fn new(state: State, mut scheduler: Scheduler, pod: &Arc<Pod>, observed: &Observed) -> Option<Self> {
        let (trace, verdict, n_runs) = match observed {
            Observed::Preemption(evictions) => evictions.evaluate(&mut scheduler, pod)?,
            Observed::Decision(decision) => {
                let profile = scheduler.profiles().find(|it| it.profile_name == pod.spec.scheduler_name)?;
                let trace = match decision {
                    Decision::Node(_) => scheduler.evaluate(pod)?,
                    Decision::Unschedulable(_) => scheduler.evaluate_with_post_filter(pod)?,
                };
                let verdict = DecisionVerdict::of_trace(&scheduler, profile, Some(&trace), decision);
                (trace, verdict, 1)
            }
        };

        let closeness = closeness_of(observed, &trace, &verdict);
        Some(Self { state, scheduler, trace, verdict, closeness, n_runs })
    }
}

/// Returns [`Trial::closeness`] for the result of a dry run.
fn closeness_of(observed: &Observed, trace: &CycleTrace, verdict: &DecisionVerdict) -> usize {
    match (observed, &trace.outcome) {
        (Observed::Decision(Decision::Unschedulable(real)), CycleOutcome::Unschedulable { message, .. })
            if **real != **message =>
        {
            real.bytes().zip(message.bytes()).take_while(|(a, b)| a == b).count()
        }
        (Observed::Preemption(evictions), _)
            if verdict.is_possible() && !evictions.are_explained_by(trace) =>
        {
            0
        }
        // Another state may have a run of nodes that leads to the decision.
        _ if matches!(verdict, DecisionVerdict::Sampled(sample) if sample.extent == SampleExtent::Unknown) => {
            0
        }
        _ if verdict.is_possible() => usize::MAX,
        // A state in which the pod fits nowhere shows at least why it preempted.
        (Observed::Preemption(_), CycleOutcome::Unschedulable { .. }) => 1,
        _ => 0,
    }
}

impl Reconstruction {
    /// Returns the pod as the scheduler evaluated it.
    pub fn pod(&self) -> &Arc<Pod> {
        &self.trace.pod_info.pod
    }

    pub(crate) fn has_victim(&self, uid: &str) -> bool {
        self.victims.iter().any(|victim| **victim.pod.uid() == *uid)
    }

    /// Returns how sure the reconstruction is.
    pub fn certainty(&self) -> Certainty {
        match &self.verdict {
            DecisionVerdict::Best(nodes) if nodes.len() > 1 => Certainty::Tied(nodes.len()),
            DecisionVerdict::Best(_) | DecisionVerdict::Unschedulable => Certainty::Reproduced,
            DecisionVerdict::Sampled(sample) => Certainty::Sampled(sample.size),
            DecisionVerdict::FirstFeasible => Certainty::Sampled(1),
            DecisionVerdict::SampledCandidates(size) => Certainty::Sampled(*size),
            DecisionVerdict::Impossible(_) => Certainty::NotReproduced,
        }
    }

    /// Returns the number of pods that stayed on the node although a victim had the same priority and start time.
    pub fn n_spared_equals(&self) -> usize {
        self.trace.preemption().and_then(|it| it.selected_candidate()).map_or(0, n_spared_equals)
    }

    /// Searches the states of `window`. `latest` has every event before the one that revealed the decision.
    pub(crate) fn search(
        window: &Window<'_>,
        latest: &Scheduler,
        pod: &Arc<Pod>,
        observed: &Observed,
        at: Time,
    ) -> Option<Self> {
        let n_nodes = latest.objects().nodes.len().max(1);
        let mut n_left = (NODE_BUDGET / n_nodes).clamp(RUN_COUNT_RANGE.0, RUN_COUNT_RANGE.1);

        let mut best: Option<Trial> = None;
        for state in window.states(n_left) {
            let trial = Trial::new(state, window.scheduler_in(state, latest, at), pod, observed)?;
            n_left = match (trial.closeness, trial.verdict.is_possible()) {
                (usize::MAX, _) => 0,
                (_, true) => n_left.min(MAX_REFINEMENTS).saturating_sub(trial.n_runs),
                (_, false) => n_left.saturating_sub(trial.n_runs),
            };

            let rank = |trial: &Trial| (trial.verdict.is_possible(), trial.closeness);
            if best.as_ref().is_none_or(|best| rank(&trial) > rank(best)) {
                best = Some(trial);
            }
            if n_left == 0 {
                break;
            }
        }

        let best = best?;
        let deviations = window.describe(best.state);
        Some(Self::with_real_outcome(best, deviations, observed, at))
    }

    fn with_real_outcome(trial: Trial, deviations: Deviations, observed: &Observed, at: Time) -> Self {
        let Trial { scheduler: mut before, mut trace, verdict, closeness, .. } = trial;
        if let DecisionVerdict::Sampled(sample) = &verdict {
            trace.clone_from(&sample.trace);
        }
        trace.number = RECONSTRUCTED_CYCLE;
        trace.started = at;
        let selection = trace.selection.take();

        let mut victims = Vec::new();
        let mut possible_victims = Vec::new();
        let mut has_other_counts = false;

        match observed {
            Observed::Decision(Decision::Node(node)) => {
                if let Some(mut selection) = selection
                    && selection.ties.contains(node)
                {
                    selection.host = node.clone();
                    trace.selection = Some(selection);
                } else {
                    trace.phases.truncate(Phase::Select);
                }
                trace.outcome = CycleOutcome::Bound { node: node.clone() };
                let uid = trace.uid().clone();
                trace.prior_binding.get_or_insert(PriorBinding {
                    uid,
                    node: node.clone(),
                    state: EvaluatedState::Reconstructed,
                    sample: Vec::new(),
                });
            }
            Observed::Decision(Decision::Unschedulable(message)) => {
                // The counts of Filter are in the first sentence.
                has_other_counts =
                    verdict.is_possible() && closeness < message.find(". ").unwrap_or(message.len());
                if trace.preemption().is_some_and(|evidence| evidence.selected.is_some()) {
                    trace.post_filter = None;
                    trace.phases.truncate(Phase::PostFilter);
                }
                trace.outcome =
                    CycleOutcome::Unschedulable { message: message.to_string(), nominated_node: None };
            }
            Observed::Preemption(evictions) => {
                victims = evictions.apply(&mut trace, &verdict, before.now());
                possible_victims = evictions.ambiguous_evictions();
                let message = evictions.message.to_string();
                trace.outcome =
                    CycleOutcome::Unschedulable { message, nominated_node: Some(evictions.node.clone()) };
            }
        }

        // Later evaluations look the pod up, and must not find the nomination of its binding cycle.
        let pod = &trace.pod_info.pod;
        if let Some(stored) = before.objects().pods.get(&pod.key()).filter(|it| *it != pod).cloned() {
            before.handle(at, Input::Deleted(Object::Pod(stored)));
            before.handle(at, Input::Added(Object::Pod(Arc::clone(pod))));
        }

        Self {
            at,
            gap_start: None,
            received: at,
            before,
            trace,
            verdict,
            deviations,
            victims,
            possible_victims,
            has_other_counts,
        }
    }
}
