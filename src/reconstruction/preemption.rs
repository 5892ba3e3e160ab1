//! Checks whether a dry run of preemption selects the observed node and victims.
//!
//! Two inputs of preemption are not observable: the order of pods that have the same priority and start time, and
//! the node at which the search for candidates starts. Both are varied.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Object, Rng, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::preemption::{Candidate, Criterion, PreemptionEvidence};
use schedscope_scheduler::framework::{Code, PodInfo, Status};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::default_preemption::{best_candidates, default_start_time};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict, Phase};

use crate::pod_event::PodEvent;
use crate::verdict::{Contradiction, DecisionVerdict};

/// Maximum number of dry runs on one state.
const MAX_VARIATIONS: u64 = 24;

/// What was observed on the node that a pod was nominated to.
#[derive(Debug, Default)]
pub(crate) struct Evictions {
    pub node: Str,
    /// The message of the preemptor's `PodScheduled` condition.
    pub message: Str,
    /// The evictions that the preemption can have caused, oldest first.
    pub possible: Vec<PodEvent>,
    /// Those of their pods that this cycle must have selected.
    pub certain: BTreeSet<Uid>,
    /// Those of their pods that may be the victims of another pod instead.
    pub ambiguous: BTreeSet<Uid>,
    /// The pods that were deleted at that time. A victim that is already being deleted is not always marked.
    pub leaving: BTreeSet<Uid>,
}

impl Evictions {
    /// Returns the last dry run, its verdict, and the number of dry runs. `None` if the pod has no profile.
    pub fn evaluate(
        &self,
        scheduler: &mut Scheduler,
        pod: &Arc<Pod>,
    ) -> Option<(CycleTrace, DecisionVerdict, usize)> {
        // Among equals, the last pods of a node become victims. The earliest eviction belongs to the earliest cycle.
        let mut suspects = pods_on(scheduler, &self.node);
        let order = |pod: &Pod| self.possible.iter().rev().position(|event| event.pod.uid() == pod.uid());
        suspects.retain(|pod| self.can_be_victim(pod));
        suspects.sort_by_key(|pod| (self.certain.contains(pod.uid()), order(pod), pod.is_terminating()));
        move_to_end(scheduler, &suspects);

        let mut rng = Rng::new(0);
        let mut n_runs = 0;
        loop {
            n_runs += 1;
            scheduler.reseed(n_runs);
            let trace = scheduler.evaluate_with_post_filter(pod)?;
            let verdict = self.verdict(&trace, scheduler.now());

            let default_start = default_start_time(&trace.gates, scheduler.now());
            let rivals = trace.preemption().map(|evidence| self.tied_rivals(evidence, default_start));
            let rivals = rivals.unwrap_or_default();
            let can_vary = match &verdict {
                DecisionVerdict::Impossible(Contradiction::BetterCandidate(_)) => !rivals.is_empty(),
                DecisionVerdict::Impossible(Contradiction::NoCandidate(_)) => is_sampled(&trace),
                _ => false,
            };
            if !can_vary || n_runs == MAX_VARIATIONS {
                return Some((trace, verdict, usize::try_from(n_runs).ok()?));
            }

            for rival in rivals {
                let mut pods = pods_on(scheduler, &rival);
                pods.sort_by_cached_key(|_| rng.next_u64());
                move_to_end(scheduler, &pods);
            }
        }
    }

    /// Returns whether a dry run has a victim that was evicted, and not only some that were leaving anyway.
    pub fn are_explained_by(&self, trace: &CycleTrace) -> bool {
        let own = trace.preemption().and_then(|evidence| self.candidate(evidence));
        own.is_some_and(|own| own.victims.pods.iter().any(|victim| self.was_evicted(victim.uid())))
    }

    /// Returns the evictions that may belong to another pod.
    pub fn ambiguous_evictions(&self) -> Vec<PodEvent> {
        self.possible.iter().filter(|event| self.ambiguous.contains(event.pod.uid())).cloned().collect()
    }

    fn can_be_victim(&self, pod: &Pod) -> bool {
        pod.is_terminating() || self.leaving.contains(pod.uid()) || self.was_evicted(pod.uid())
    }

    fn was_evicted(&self, uid: &Uid) -> bool {
        self.possible.iter().any(|event| event.pod.uid() == uid)
    }

    fn candidate<'a>(&self, evidence: &'a PreemptionEvidence) -> Option<&'a Candidate> {
        evidence.candidates.iter().find(|candidate| candidate.node_name == self.node)
    }

    fn verdict(&self, trace: &CycleTrace, now: Time) -> DecisionVerdict {
        if let CycleOutcome::Tried { node } = &trace.outcome {
            return DecisionVerdict::Impossible(Contradiction::Feasible(node.clone()));
        }
        let Some((evidence, own)) = trace.preemption().and_then(|it| Some((it, self.candidate(it)?))) else {
            return DecisionVerdict::Impossible(Contradiction::NoCandidate(self.node.clone()));
        };

        let victims = &own.victims.pods;
        if !victims.iter().all(|victim| self.can_be_victim(&victim.pod))
            || !self.certain.iter().all(|uid| victims.iter().any(|victim| victim.uid() == uid))
        {
            return DecisionVerdict::Impossible(Contradiction::OtherVictims(self.node.clone()));
        }

        let default_start = default_start_time(&trace.gates, now);
        let (best, _) = best_candidates(&evidence.candidates, default_start);
        let best: Vec<Str> = best.into_iter().map(|it| evidence.candidates[it].node_name.clone()).collect();
        match best.first() {
            Some(_) if best.contains(&self.node) => DecisionVerdict::Best(best),
            Some(leader) if !is_sampled(trace) => {
                DecisionVerdict::Impossible(Contradiction::BetterCandidate(leader.clone()))
            }
            _ => DecisionVerdict::SampledCandidates(evidence.candidates.len()),
        }
    }

    /// Returns the nodes that are better candidates, and whose victims depend on the order of their pods.
    fn tied_rivals(&self, evidence: &PreemptionEvidence, default_start: Time) -> Vec<Str> {
        let Some(own) = self.candidate(evidence) else { return Vec::new() };
        let is_better =
            |other: &Candidate| best_candidates(&[own.clone(), other.clone()], default_start).0 == [1];
        let rivals =
            evidence.candidates.iter().filter(|other| n_spared_equals(other) > 0 && is_better(other));
        rivals.map(|rival| rival.node_name.clone()).collect()
    }

    /// Makes `trace` select the observed node and only victims that were evicted, and returns their evictions. If the
    /// preemption is not reproduced, removes the dry run's selection.
    pub fn apply(&self, trace: &mut CycleTrace, verdict: &DecisionVerdict, now: Time) -> Vec<PodEvent> {
        let mut victims = self.possible.clone();
        victims.retain(|event| !self.ambiguous.contains(event.pod.uid()));

        let mut evidence = if verdict.is_possible() { trace.preemption().cloned() } else { None };
        if let Some(evidence) = &mut evidence {
            evidence.selected = Some(self.node.clone());
            evidence.criterion = match verdict {
                DecisionVerdict::Best(nodes) if nodes.len() > 1 => Some(Criterion::Random),
                DecisionVerdict::Best(_) => {
                    Some(best_candidates(&evidence.candidates, default_start_time(&trace.gates, now)).1)
                }
                _ => None,
            };
            for own in evidence.candidates.iter_mut().filter(|candidate| candidate.node_name == self.node) {
                own.victims.pods.retain(|victim| self.was_evicted(victim.uid()));
                victims.retain(|event| own.victims.pods.iter().any(|victim| victim.uid() == event.pod.uid()));
            }
        } else {
            victims.retain(|event| self.certain.contains(event.pod.uid()));
        }

        if evidence.is_none() {
            trace.post_filter = None;
            trace.phases.truncate(Phase::PostFilter);
        }
        if let Some(post_filter) = &mut trace.post_filter {
            post_filter.nominated_node = Some(self.node.clone());
            post_filter.evidence = evidence.map(Arc::new);
            // The message of a successful plugin names the node of the dry run.
            for verdict in post_filter.verdicts.iter_mut().filter(|verdict| verdict.status.is_success()) {
                verdict.status = Status::SUCCESS;
            }
        }

        victims
    }
}

/// Returns the number of pods that stay on a candidate although a victim has the same priority and start time.
pub(crate) fn n_spared_equals(candidate: &Candidate) -> usize {
    let rank = |pod: &PodInfo| (pod.priority, pod.start_time);
    let spared = candidate.victims.tried.iter().filter(|tried| tried.rejection.is_none());
    spared
        .filter(|tried| candidate.victims.pods.iter().any(|victim| rank(victim) == rank(&tried.pod)))
        .count()
}

/// Returns whether the search for candidates ended before it had evaluated all nodes on which preemption may help.
fn is_sampled(trace: &CycleTrace) -> bool {
    let may_help = |verdict: &&NodeVerdict| matches!(verdict, NodeVerdict::Rejected(status) if status.code() == Code::Unschedulable);
    let n_nodes = trace.filter.iter().flat_map(|filter| &filter.verdicts).filter(may_help).count();
    trace.preemption().is_some_and(|evidence| evidence.candidates.len() + evidence.rejected.len() < n_nodes)
}

fn pods_on(scheduler: &Scheduler, node: &str) -> Vec<Arc<Pod>> {
    scheduler.objects().pods.on_node(node).into_iter().cloned().collect()
}

/// Moves pods to the end of their node's list, in this order.
fn move_to_end(scheduler: &mut Scheduler, pods: &[Arc<Pod>]) {
    let objects = || pods.iter().cloned().map(Object::Pod);
    for input in objects().map(Input::Deleted).chain(objects().map(Input::Added)) {
        scheduler.handle(scheduler.now(), input);
    }
    scheduler.update_snapshot();
}
