//! Finds the effects of what-if changes by comparing a run that has the changes with a baseline run. What happens in
//! both runs is not an effect.
//!
//! The two runs break ties differently as soon as they diverge. Pods that were not running are therefore compared by
//! their numbers per workload, not by name or node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str, Uid};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{
    EvictionOutcome, controller_reference, eviction_outcome, is_controlled_by,
};
use schedscope_sandbox::controllers::prediction::{crashes, waits_for_volume};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::pod_purpose::{is_node_agent, is_placeholder};
use schedscope_sandbox::pod_timing::StartTime;
use schedscope_sandbox::run::pod_result;
use schedscope_sandbox::store::node_state::has_lost_node;

use super::availability::{Availability, Impact};
use super::changes::Changes;
use super::effect::{PodEffect, PodOutcome};
use super::lineage::{Departure, Lineage};
use super::peers::services_of;
use super::problem_cause::ProblemCause;
use super::readiness::ServingPods;
use super::simulation::Run;
use crate::causes::{OutsideCause, WorkloadName, outside};
use crate::cluster::ClusterState;
use crate::rollout::Rollout;

/// What happens to a pod, with the pod as it was.
type Loss<'a> = (&'a PodEffect, &'a Arc<Pod>);

/// Two runs from the same start.
pub(super) struct Comparison<'a> {
    pub start: &'a Sandbox,
    pub unchanged: &'a Run,
    pub changed: &'a Run,
    pub changes: &'a Changes,
    pub rollouts: &'a [Rollout],
}

impl Comparison<'_> {
    /// Returns the affected pods, without their causes.
    pub fn effects(&self) -> Vec<PodEffect> {
        let baseline = Lineage::new(self.start, &self.unchanged.sandbox);
        let lineage = Lineage::new(self.start, &self.changed.sandbox);
        let victims: BTreeSet<&Uid> = self.changed.observed.victims.iter().map(|pod| pod.uid()).collect();
        let preemptors: BTreeSet<&NamespacedName> =
            self.unchanged.observed.nominations.values().flatten().collect();

        let mut effects = Vec::new();
        for (uid, departure) in &lineage.departures {
            let is_victim = victims.contains(uid);
            // A pod that preempts in both runs may select other victims only because of a tie.
            let nominated = self.changed.observed.nominations.get(&departure.pod.spec.node_name);
            let is_preempted_anyway =
                is_victim && nominated.is_some_and(|pods| pods.iter().all(|pod| preemptors.contains(pod)));
            let is_gone_anyway = is_preempted_anyway || baseline.departures.contains_key(uid);
            if !is_gone_anyway || !is_victim && self.evicts_from(&departure.pod.spec.node_name) {
                effects.push(self.departure(departure, is_victim));
            }
        }

        for (workload, pods) in &lineage.arrivals {
            let others = baseline.arrivals.get(workload).map(Vec::as_slice).unwrap_or_default();
            effects.extend(self.arrivals(workload, pods, others));
        }

        effects.extend(self.changed.observed.victims.iter().filter_map(|pod| self.interim_victim(pod)));
        let anyway: BTreeSet<_> = self.new_victims(self.unchanged).map(|effect| effect.workload).collect();
        effects.extend(self.new_victims(self.changed).filter(|effect| !anyway.contains(&effect.workload)));
        effects.extend(self.rebooted());

        // To the lineage, such a pod looks as if it had finished, or as if the pod of the next index had replaced it.
        let abandoned = self.abandoned_by_jobs(&victims);
        effects.retain(|effect| !abandoned.contains_key(&effect.pod));
        effects.extend(abandoned.into_values());
        effects
    }

    /// Returns the effects on the pods whose work is left undone because their Job fails.
    fn abandoned_by_jobs(&self, victims: &BTreeSet<&Uid>) -> BTreeMap<NamespacedName, PodEffect> {
        let mut effects = BTreeMap::new();
        for (job, failure) in self.changed.sandbox.failed_jobs() {
            let workload = WorkloadName { kind: "Job".into(), key: job.clone() };
            let in_baseline = self.unchanged.sandbox.failed_jobs().get(job);
            let is_abandoned =
                |pod: &Arc<Pod>| failure.abandons(pod) && !in_baseline.is_some_and(|it| it.abandons(pod));

            for pod in ClusterState::of(self.start).pods_of(&workload).into_iter().filter(is_abandoned) {
                let outcome =
                    if victims.contains(pod.uid()) { PodOutcome::Preempted } else { PodOutcome::Lost };
                let effect = PodEffect {
                    from: node_of(&pod),
                    other_cause: Some(ProblemCause::JobFails(failure.clone())),
                    ..PodEffect::new(pod.key(), workload.clone(), outcome)
                };
                effects.insert(pod.key(), effect);
            }
        }
        effects
    }

    /// Returns the effects of an in-place upgrade on DaemonSet pods that are behind a Service. They are not evicted,
    /// but are unavailable while their node reboots.
    fn rebooted(&self) -> Vec<PodEffect> {
        if !self.changes.is_in_place {
            return Vec::new();
        }

        let stops_at = self.changed.sandbox.upgrading_node();
        let nodes = self.changes.upgraded.iter().take_while(|node| Some(*node) != stops_at);

        let mut effects = Vec::new();
        for pod in nodes.flat_map(|node| self.start.api().objects().pods.on_node(node)) {
            let workload = ClusterState::of(self.start).replica_owner(pod);
            if self.serves_other_nodes(pod, &workload) {
                effects.push(PodEffect::new(pod.key(), workload, PodOutcome::Replaced));
            }
        }
        effects
    }

    /// Returns the effects on the pods that a run both creates and preempts.
    fn new_victims(&self, run: &Run) -> impl Iterator<Item = PodEffect> {
        let old_pods = &self.start.api().objects().pods;
        let is_new = |pod: &&Arc<Pod>| old_pods.get(&pod.key()).is_none_or(|old| old.uid() != pod.uid());
        let is_needed = |pod: &&Arc<Pod>| !is_placeholder(pod, self.start.api().objects());
        run.observed.victims.iter().filter(is_new).filter(is_needed).map(|pod| {
            let workload = ClusterState::of(&run.sandbox).replica_owner(pod);
            PodEffect {
                other_cause: Some(ProblemCause::ScheduledFirst),
                has_generated_name: generates_names(&workload),
                ..PodEffect::new(pod.key(), workload, PodOutcome::Preempted)
            }
        })
    }

    /// Returns the effect on a pod that stays Pending without the changes, and with them starts and is preempted.
    fn interim_victim(&self, pod: &Pod) -> Option<PodEffect> {
        let key = pod.key();
        self.start.api().objects().pods.unassigned().get(&key)?;
        let baseline = self.unchanged.sandbox.api().objects().pods.unassigned().get(&key)?;
        if baseline.uid() != pod.uid() {
            return None;
        }

        let end = &self.changed.sandbox;
        let copy = end.replacements().iter().find(|(_, old)| **old == key).map(|(new, _)| new);
        let replacement = end.api().objects().pods.get(copy.unwrap_or(&key));
        Some(PodEffect {
            replacement: replacement.map(|new| new.key()),
            to: replacement.and_then(|new| node_of(new)),
            ..PodEffect::new(key, ClusterState::of(self.start).replica_owner(pod), PodOutcome::Preempted)
        })
    }

    /// Gives placeholders and node agents their own outcomes, which are not harmful.
    pub fn mark_expendable(&self, effects: &mut [PodEffect]) {
        let before = self.start.api().objects();
        let after = self.changed.sandbox.api().objects();

        for effect in effects.iter_mut().filter(|it| !it.is_in_rollout && it.outcome != PodOutcome::Removed) {
            let Some(pod) = before.pods.get(&effect.pod).or_else(|| after.pods.get(&effect.pod)) else {
                continue;
            };
            let loses_room = effect.is_harmful() || effect.outcome == PodOutcome::Displaced;

            if loses_room && is_placeholder(pod, before) {
                effect.outcome = PodOutcome::Yields;
            } else if self.evicts_from(&pod.spec.node_name) && is_node_agent(pod, before) {
                let stops = PodEffect::new(pod.key(), effect.workload.clone(), PodOutcome::StopsWithNode);
                *effect = PodEffect { from: node_of(pod), ..stops };
            }
        }
    }

    /// Measures the workloads that lose a pod according to `effects`, sorted by name.
    pub fn availability(&self, effects: &[PodEffect], serving: &ServingPods) -> Vec<Availability> {
        let losses = self.losses(effects);

        let mut measured = BTreeMap::new();
        let mut groups = BTreeMap::new();
        for (&workload, own) in &losses {
            let (_, pod) = own[0];
            let Some(alone) = self.measure(workload, &[], &serving.of(self.start, workload, pod), own) else {
                continue;
            };

            // The search for peers reads a whole namespace, and changes nothing for a workload that keeps serving.
            if alone.impact() < Impact::AlreadyDown
                && !self.changes.vacated.is_empty()
                && let Some(group) = serving.peers(self.start, workload, pod)
                && !group.members.keys().any(|member| self.has_rollout(member))
            {
                groups.insert(group.name.clone(), group);
            }
            measured.insert(workload.clone(), alone);
        }

        for (name, group) in groups {
            let mut all_serving = BTreeSet::new();
            let mut all_losses = Vec::new();
            for (member, pod) in &group.members {
                all_serving.extend(serving.of(self.start, member, pod).iter().cloned());
                all_losses.extend(losses.get(member).into_iter().flatten());
            }

            let members: Vec<_> = group.members.keys().cloned().collect();
            let Some(together) = self.measure(&name, &members, &all_serving, &all_losses) else { continue };

            // A minority may not stand in for the others, so it does not make their downtime harmless.
            if together.impact() == Impact::Serving && together.loses_majority() {
                continue;
            }
            measured.retain(|workload, _| !group.members.contains_key(workload));
            measured.insert(name, together);
        }
        measured.into_values().collect()
    }

    /// Groups by workload the affected pods whose loss can reduce availability: those that were bound and not
    /// terminating before the change. Pods of Jobs, placeholders and node agents are left out, because they handle no
    /// client requests.
    fn losses<'e>(&'e self, effects: &'e [PodEffect]) -> BTreeMap<&'e WorkloadName, Vec<Loss<'e>>> {
        let objects = self.start.api().objects();

        let mut losses: BTreeMap<_, Vec<Loss<'_>>> = BTreeMap::new();
        for effect in effects {
            let Some(pod) = objects.pods.get(&effect.pod) else { continue };
            let has_users = &*effect.workload.kind != "Job"
                && effect.outcome != PodOutcome::StopsWithNode
                && !is_placeholder(pod, objects);
            if has_users && pod.is_assigned() && !pod.is_terminating() {
                losses.entry(&effect.workload).or_default().push((effect, pod));
            }
        }

        // A DaemonSet has as many pods as the cluster has nodes, so it is not counted without need.
        losses.retain(|workload, losses| {
            self.has_rollout(workload)
                || losses.iter().any(|(effect, pod)| {
                    effect.outcome != PodOutcome::Removed || self.serves_other_nodes(pod, workload)
                })
        });
        losses
    }

    /// Computes a workload's availability from its ready pods over time. Returns `None` if it only loses pods that are
    /// removed on purpose.
    fn measure(
        &self,
        workload: &WorkloadName,
        members: &[WorkloadName],
        serving: &BTreeSet<Uid>,
        losses: &[Loss<'_>],
    ) -> Option<Availability> {
        let owners = if members.is_empty() { std::slice::from_ref(workload) } else { members };
        let [unchanged, ready] = [self.unchanged, self.changed]
            .map(|run| run.observed.readiness.count(owners, serving, self.start.now()));

        let removed =
            || losses.iter().filter(|(effect, _)| effect.outcome == PodOutcome::Removed).map(|(_, pod)| pod);
        let starting = self
            .changed
            .sandbox
            .starting_pods()
            .filter(|pod| pod.metadata.namespace == workload.key.namespace);
        let starting: BTreeSet<&Uid> = starting
            .filter(|pod| owners.contains(&ClusterState::of(self.start).replica_owner(pod)))
            .map(|pod| pod.uid())
            .collect();
        let is_expected = |pod: &Uid| serving.contains(pod) || starting.contains(pod);
        let expected = ready.before + starting.len();

        let intended = match self.rollouts.iter().find(|rollout| rollout.workload == *workload) {
            Some(rollout) => rollout.replicas.desired,
            None if ready.after() == 0 && removed().any(|pod| self.serves_other_nodes(pod, workload)) => 1,
            None => expected - removed().filter(|pod| is_expected(pod.uid())).count(),
        };
        let required = intended.min(expected).min(unchanged.after());

        let has_unknown_recovery = losses.iter().any(|(effect, _)| match effect.outcome {
            PodOutcome::ReplacementUnknown => ready.after() >= required,
            outcome => outcome == PodOutcome::NotEvaluated,
        });
        let is_affected = removed().count() < losses.len() || ready.lowest() < required.min(ready.before);
        let workload = workload.clone();
        let has_start_estimate = losses
            .iter()
            .any(|(_, pod)| matches!(self.changed.sandbox.start_time(pod), Some(StartTime::Estimated(_))));
        is_affected.then_some(Availability {
            time_range: ready.time_at_lowest().map(|time| (time, time)),
            has_start_estimate,
            workload,
            members: members.to_vec(),
            ready,
            required,
            has_unknown_recovery,
            in_other_runs: None,
        })
    }

    /// Whether a DaemonSet's pod that goes away with its node is behind a Service, as an ingress controller is.
    fn serves_other_nodes(&self, pod: &Pod, workload: &WorkloadName) -> bool {
        is_controlled_by(pod, "DaemonSet")
            && !self.is_deleted(pod, workload)
            && services_of(pod, self.start).next().is_some()
    }

    fn departure(&self, departure: &Departure, is_victim: bool) -> PodEffect {
        let Departure { pod, workload, replacement } = departure;
        let is_evicted = self.evicts_from(&pod.spec.node_name);
        let to = replacement.as_deref().and_then(node_of);

        let outcome = match replacement {
            _ if is_victim => PodOutcome::Preempted,
            Some(new) => self.outcome_of_replaced(departure, new, to.as_ref()),
            None => self.outcome_of_unreplaced(departure),
        };

        let message = match replacement {
            Some(new) if to.is_none() => self.message(new),
            _ => None,
        };
        let other_cause = match replacement {
            Some(new) => failure_to_start(&self.changed.sandbox, new),
            None if outcome == PodOutcome::Lost => self.failure_to_replace(pod),
            None => None,
        };

        PodEffect {
            replacement: replacement.as_ref().map(|new| new.key()),
            from: node_of(pod),
            message,
            other_cause,
            to,
            is_in_rollout: !is_victim && !is_evicted && self.has_rollout(workload),
            ..PodEffect::new(pod.key(), workload.clone(), outcome)
        }
    }

    fn outcome_of_replaced(
        &self,
        Departure { pod, workload, .. }: &Departure,
        new: &Pod,
        to: Option<&Str>,
    ) -> PodOutcome {
        let is_evicted = self.evicts_from(&pod.spec.node_name);
        let is_copy = is_evicted
            || eviction_outcome(pod) == EvictionOutcome::Recreated && self.is_deleted(pod, workload);
        match to {
            None if self.is_foreign(new) => PodOutcome::NotEvaluated,
            Some(node) if self.evicts_from(node) && self.changes.drain.nodes.contains(node) => {
                PodOutcome::Returns
            }
            _ if is_copy && !has_known_controller(pod) => PodOutcome::ReplacementUnknown,
            None => PodOutcome::Pending,
            Some(_) if failure_to_start(&self.changed.sandbox, new).is_some() => PodOutcome::NotReady,
            Some(_) if is_evicted => PodOutcome::Moved,
            Some(_) => PodOutcome::Replaced,
        }
    }

    fn outcome_of_unreplaced(&self, Departure { pod, workload, .. }: &Departure) -> PodOutcome {
        let is_recreated = eviction_outcome(pod) == EvictionOutcome::Recreated;
        let end = self.changed.sandbox.api();
        if is_recreated && end.rejections().get(&controller_reference(pod)).is_some() {
            return PodOutcome::Rejected;
        }
        let is_missed = self.evicts_from(&pod.spec.node_name) && !self.is_deleted(pod, workload)
            || is_recreated && self.changes.edits.contains(&Edit::DeletePod(pod.key()));
        // A Job may have completed in the meantime, and a rollout that was under way ends without its surge.
        let may_be_surplus = self.has_rollout(workload)
            || (is_controlled_by(pod, "Job") || is_controlled_by(pod, "ReplicaSet"))
                && !end.objects().pods.contains_key(&pod.key())
                && !self.changed.sandbox.halted().controllers
            || eviction_outcome(pod) == EvictionOutcome::NodeBound;
        if is_missed && !may_be_surplus { PodOutcome::Lost } else { PodOutcome::Removed }
    }

    fn failure_to_replace(&self, pod: &Pod) -> Option<ProblemCause> {
        pod.metadata.controller()?;
        match self.changed.sandbox.api().objects().pods.get(&pod.key()) {
            _ if self.changed.sandbox.halted().controllers => Some(ProblemCause::NoControllers),
            Some(remaining) if remaining.is_terminating() => Some(ProblemCause::DeletionUnconfirmed),
            Some(_) => Some(ProblemCause::NotEvicted),
            None => is_controlled_by(pod, "StatefulSet").then_some(ProblemCause::LowerOrdinals),
        }
    }

    /// Compares the pods of a workload that were not running. `others` are those of the run without the changes.
    fn arrivals(&self, workload: &WorkloadName, pods: &[Arc<Pod>], others: &[Arc<Pod>]) -> Vec<PodEffect> {
        let n_bound = |pods: &[Arc<Pod>]| pods.iter().filter(|pod| pod.is_assigned()).count();
        let mut more_bound = n_bound(pods).saturating_sub(n_bound(others));
        let mut more_pending = (pods.len() - n_bound(pods)).saturating_sub(others.len() - n_bound(others));

        let baseline: BTreeMap<NamespacedName, Option<Str>> =
            others.iter().map(|pod| (pod.key(), node_of(pod))).collect();
        let is_restricted =
            self.changes.edits.iter().all(|edit| matches!(edit, Edit::Drain { .. } | Edit::Cordon(_)));
        let offers_nodes = self.offers_nodes();

        let mut effects = Vec::new();
        for pod in pods {
            let from = baseline.get(&pod.key());
            let to = node_of(pod);
            let outcome = match (from, &to) {
                (Some(None), Some(_)) if !is_restricted && take_one(&mut more_bound) => PodOutcome::Scheduled,
                (None, Some(_)) if !is_restricted && take_one(&mut more_bound) => PodOutcome::Added,
                // It stands in for a Pending pod that gets a node without the change, and the rollout depends on it.
                (None, Some(_)) if self.has_rollout(workload) => PodOutcome::Added,
                (Some(Some(_)) | None, None) if take_one(&mut more_pending) => match from {
                    _ if self.is_foreign(pod) => PodOutcome::NotEvaluated,
                    Some(_) if self.gets_no_volume(&pod.key()) => continue,
                    Some(_) => PodOutcome::Displaced,
                    None => PodOutcome::Pending,
                },
                (_, None) if offers_nodes && !self.is_foreign(pod) => PodOutcome::StillPending,
                _ => continue,
            };

            let other_cause =
                self.changed.sandbox.start_failure(&pod.key()).cloned().map(ProblemCause::CannotStart);
            let outcome = if other_cause.is_some() { PodOutcome::NotReady } else { outcome };
            effects.push(PodEffect {
                other_cause,
                from: from.cloned().flatten(),
                to,
                message: self.message(pod),
                has_generated_name: generates_names(workload)
                    && !self.start.api().objects().pods.contains_key(&pod.key()),
                is_in_rollout: self.has_rollout(workload),
                ..PodEffect::new(pod.key(), workload.clone(), outcome)
            });
        }
        effects
    }

    /// Whether the changes force pods off a node.
    fn evicts_from(&self, name: &Str) -> bool {
        self.changes.vacated.contains(name)
    }

    /// Whether the changes delete a pod or its workload explicitly.
    fn is_deleted(&self, pod: &Pod, workload: &WorkloadName) -> bool {
        self.changes.edits.iter().any(|edit| match edit {
            Edit::DeletePod(key) => *key == pod.key(),
            Edit::DeleteWorkload { key, .. } => *key == workload.key,
            _ => false,
        })
    }

    /// Whether the changes make nodes available, which is done to get Pending pods scheduled.
    fn offers_nodes(&self) -> bool {
        let n_nodes = |sandbox: &Sandbox| sandbox.api().objects().nodes.len();
        self.changes.edits.iter().any(|edit| match edit {
            Edit::AddNodes { .. } | Edit::Uncordon(_) | Edit::NodeUp(_) => true,
            Edit::Taint { taint, .. } => taint.ends_with('-'),
            Edit::Label { label, .. } => !label.ends_with('-'),
            Edit::Apply { .. } => n_nodes(&self.changed.sandbox) > n_nodes(&self.unchanged.sandbox),
            _ => false,
        })
    }

    fn has_rollout(&self, workload: &WorkloadName) -> bool {
        self.rollouts.iter().any(|rollout| rollout.workload == *workload)
    }

    fn is_foreign(&self, pod: &Pod) -> bool {
        !pod.is_assigned() && !self.changed.sandbox.scheduler().has_profile(&pod.spec.scheduler_name)
    }

    /// Whether a pod waits for a driver that is not installed. It then runs only in a simulation, even without the change.
    fn gets_no_volume(&self, pod: &NamespacedName) -> bool {
        let cluster = ClusterState::of(self.start);
        let cause = cluster.objects().pods.get(pod).and_then(|pod| outside::find(cluster, pod));
        matches!(cause, Some(OutsideCause::Provisioning { is_driver_missing: true, .. }))
    }

    fn message(&self, pod: &Pod) -> Option<String> {
        Some(pod_result(&self.changed.sandbox, &pod.key(), pod.uid()).message).filter(|text| !text.is_empty())
    }
}

fn generates_names(workload: &WorkloadName) -> bool {
    !matches!(&*workload.kind, "Pod" | "StatefulSet")
}

fn failure_to_start(end: &Sandbox, pod: &Pod) -> Option<ProblemCause> {
    if let Some(failure) = end.start_failure(&pod.key()) {
        Some(ProblemCause::CannotStart(failure.clone()))
    } else if waits_for_volume(pod) {
        Some(ProblemCause::VolumeAttached)
    } else if crashes(pod) {
        Some(ProblemCause::Crashes)
    } else {
        has_lost_node(pod).then_some(ProblemCause::NodeUnreachable)
    }
}

/// Decrements a count and returns true, unless it is 0.
const fn take_one(count: &mut usize) -> bool {
    let is_available = *count > 0;
    *count = count.saturating_sub(1);
    is_available
}

fn node_of(pod: &Pod) -> Option<Str> {
    pod.is_assigned().then(|| pod.spec.node_name.clone())
}

/// Whether a built-in controller recreates the pod. An operator may create a different pod, or none.
fn has_known_controller(pod: &Pod) -> bool {
    pod.metadata.controller().is_some_and(|owner| {
        let group = owner.api_version.split_once('/').map_or("", |(group, _)| group);
        matches!(group, "" | "apps" | "batch" | "extensions")
            && matches!(owner.kind.as_str(), "ReplicaSet" | "StatefulSet" | "Job" | "ReplicationController")
    })
}
