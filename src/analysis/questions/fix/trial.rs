//! Runs the steps of a fix as a what-if, and derives its consequences from the effects on pods and availability.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::Duration;
use schedscope_api::distribution::Distribution;
use schedscope_api::objects::Pod;
use schedscope_api::startup::StartupError;
use schedscope_api::workloads::WorkloadKind;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::prediction::waits_for_volume;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::store::eviction::budgets_of;
use schedscope_sandbox::variation::Variation;

use super::change::{Change, Risk, SpreadEdit, TemplateEdit, UpdateStrategy};
use super::consequence::{Consequence, FixFailure};
use super::ownership::{Access, Ownership};
use super::remedies::may_be_injected;
use super::report::{FixResult, RuleResult};
use super::step::FixStep;
use crate::analysis::AnalysisError;
use crate::autoscaling::{Arrival, Estimator, NewNode, PoolAnswer, PoolReason};
use crate::causes::{Cause, OutsideCause, WorkloadName};
use crate::cluster::ClusterState;
use crate::diagnosis::{Diagnosis, diagnose};
use crate::limits::Limit;
use crate::placement::{Placement, nodes_of, rule_name, violation};
use crate::rollout::{Hold, Rollout, RolloutState, Stall};
use crate::warnings::Warnings;
use crate::whatif::{
    Availability, Growth, GrowthScope, Impact, ProblemCause, Run, WhatIfReport, effects_since,
    warnings_on_success,
};

/// The outcome of a trial.
pub(super) enum Verdict {
    /// All pods of the workload run, and nothing forbids the effects on other pods.
    Holds(Box<Success>),
    /// A pod of the workload is still Pending, so a further change may complete the fix.
    Incomplete(Box<Blocked>),
    /// The changes are not a fix.
    Fails(FixFailure),
}

/// A run in which all pods of the workload start.
pub(super) struct Success {
    pub consequences: Vec<Consequence>,
    pub new_nodes: Vec<Edit>,
    distributions: Vec<Distribution>,
    other_rules: Vec<RuleResult>,
    report: WhatIfReport,
    end: Sandbox,
}

/// A cluster in which a pod of the workload is Pending.
pub(super) struct Blocked {
    pub cluster: Sandbox,
    pub pod: Arc<Pod>,
    pub diagnosis: Diagnosis,
    pub n_pending: usize,
}

/// The cluster without changes, against which fixes are judged.
pub(super) struct Baseline<'a> {
    /// A working copy that has run until it was idle.
    pub cluster: &'a Sandbox,
    pub owner: &'a Ownership<'a>,
    /// The answers of the pools for the pod.
    pub pools: &'a [PoolAnswer],
    /// Set if the pods run already, so that a fix must also bring them to the right nodes.
    pub placement: Option<&'a Placement<'a>>,
}

impl Baseline<'_> {
    /// Simulates `steps`, and removes those that the controllers make unnecessary. Only steps that hold in the first
    /// run are repeated with the other variations.
    pub(crate) fn try_steps(
        &self,
        changes: &[Change],
        steps: &mut Vec<FixStep>,
        job: &JobHandle,
    ) -> Result<Verdict, AnalysisError> {
        let progress = job.done();
        let first = self.sample(Variation::default(), changes, steps, job)?;
        let Verdict::Holds(mut success) = first else { return Ok(first) };

        let consequences = &mut success.consequences;
        let n_cycles = u64::try_from(job.done().saturating_sub(progress)).unwrap_or(u64::MAX);
        let mut n_working = 1;
        let mut total = 1;
        for variation in Variation::repeats(n_cycles) {
            total += 1;
            match self.sample(variation, changes, &mut steps.clone(), job)? {
                Verdict::Holds(other) => {
                    n_working += 1;
                    success.distributions.extend(other.distributions);
                    add_harm(consequences, other.consequences);
                }
                Verdict::Fails(harm @ (FixFailure::Budget(_) | FixFailure::Degrades(_))) => {
                    return Ok(Verdict::Fails(FixFailure::InSomeRuns(Box::new(harm))));
                }
                Verdict::Fails(_) | Verdict::Incomplete(_) => {}
            }
        }

        if n_working < total {
            consequences.push(Consequence::DependsOnChance { n_working, total });
        }
        Ok(Verdict::Holds(success))
    }

    /// Returns whether the workload runs without any change once its controller is simulated. The model then lacks the
    /// cause, and any change would appear to be a fix.
    pub fn runs_unchanged(&self, job: &JobHandle) -> Result<bool, AnalysisError> {
        // `Stuck` covers a bound pod. A controller would take it for ready if the input omits its conditions.
        if self.owner.pod.is_assigned() && self.owner.pod.status.phase == "Pending" {
            return Ok(false);
        }
        Ok(matches!(self.sample(Variation::default(), &[], &mut Vec::new(), job)?, Verdict::Holds(_)))
    }

    /// Checks what a run has taken for granted against the input.
    pub fn warnings(&self, changes: &[Change], success: &Success) -> Warnings {
        let mut warnings = warnings_on_success(&success.report, self.cluster, &success.end);

        let containers = changes.iter().filter_map(|change| match change {
            Change::Template(TemplateEdit::SetRequest { container, .. }) => container.as_ref(),
            _ => None,
        });
        let doubted = containers.filter(|name| may_be_injected(self.cluster, self.owner, name));
        let limits = doubted.map(|name| Limit::InferredContainer(self.owner.top.clone(), name.clone()));
        warnings.add_limits(limits, self.cluster.inventory());
        warnings
    }

    fn sample(
        &self,
        variation: Variation,
        changes: &[Change],
        steps: &mut Vec<FixStep>,
        job: &JobHandle,
    ) -> Result<Verdict, AnalysisError> {
        let mut run = Run::new(self.cluster.clone().with_prediction(variation));
        // Otherwise a deleted Pending pod would be replaced with a copy, and not from the workload's template.
        if let Some(it) = self.owner.workload {
            run.change(|copy| copy.start_controller_of(it.workload));
        }

        for step in std::mem::take(steps) {
            if matches!(&step, FixStep::DeletePod(pod, _) if !run.sandbox.api().objects().pods.contains_key(pod))
            {
                continue;
            }
            if let Err(error) =
                step.edits().iter().try_for_each(|edit| run.change(|copy| copy.edit(edit).map(drop)))
            {
                run.sandbox.api().quota.check()?;
                return Ok(Verdict::Fails(FixFailure::Invalid(error.to_string())));
            }
            if let FixStep::EditPool(edit) = &step {
                edit.apply(run.sandbox.inventory_mut());
            }
            steps.push(step);
        }

        run.settle(Duration::ZERO, job)?;
        let nodes = if changes.is_empty() { Vec::new() } else { self.grow_pools(&mut run, job)? };

        // The strategy of an inferred Deployment is a guess, so it must not be what schedules the Pending pods.
        if let Some(it) = self.owner.workload
            && self.owner.pending_pods(&run.sandbox).is_empty()
            && self.rollout(&run.sandbox).is_some_and(|it| {
                matches!(it.state, RolloutState::Stalled(Stall::Other | Stall::UnreadyNodes(_)))
            })
        {
            run.change(|copy| copy.continue_rollout_of(it.workload));
            run.settle(Duration::ZERO, job)?;
        }

        if let Some((pod, diagnosis)) = self.blocked_pod(&run.sandbox) {
            let n_pending = self.owner.pending_pods(&run.sandbox).len();
            return Ok(Verdict::Incomplete(Box::new(Blocked {
                cluster: run.sandbox,
                pod,
                diagnosis,
                n_pending,
            })));
        }

        let mut distributions = Vec::new();
        let mut other_rules = Vec::new();
        if let Some(placement) = self.placement {
            let nodes = nodes_of(&self.owner.pods(&run.sandbox), run.sandbox.api().objects());
            if let Some(goal) = placement.missed_by(&nodes) {
                let missed = format!("{} ({})", violation(goal, &nodes), goal.distribution(&nodes));
                return Ok(Verdict::Fails(FixFailure::Misplaced(missed)));
            }

            distributions.extend(placement.target().map(|goal| goal.distribution(&nodes)));
            other_rules.extend(placement.other_rules().map(|goal| RuleResult {
                rule: rule_name(goal),
                distribution: goal.distribution(&nodes),
                is_met: goal.n_misplaced(&nodes) == 0,
            }));
        }

        let report = effects_since(self.cluster, &run, steps.iter().flat_map(FixStep::edits).collect());
        Ok(match self.consequences(changes, &report, &run.sandbox) {
            Ok(mut consequences) => {
                consequences.extend(run.missed_requeue().map(|it| Consequence::AwaitsRetry(it.delay)));
                consequences.extend(nodes.iter().map(|it| Consequence::NeedsNode {
                    pool: it.answer.pool.clone(),
                    is_made_up: it.answer.reason == PoolReason::NoExample,
                }));
                let new_nodes = nodes.iter().map(NewNode::edit).collect();
                Verdict::Holds(Box::new(Success {
                    consequences,
                    new_nodes,
                    distributions,
                    other_rules,
                    report,
                    end: run.sandbox,
                }))
            }
            Err(failure) => Verdict::Fails(failure),
        })
    }

    /// Lets a pool add nodes for the workload, but only if the changes have improved that pool's answer. Otherwise a
    /// pool that does not grow for a reason that is not simulated would make any change appear to be a fix.
    fn grow_pools(&self, run: &mut Run, job: &JobHandle) -> Result<Vec<NewNode>, AnalysisError> {
        if self.pools.is_empty() {
            return Ok(Vec::new());
        }

        let estimator = Estimator::new(ClusterState::of(self.cluster));
        let before: Vec<PoolAnswer> =
            estimator.pools().iter().map(|pool| estimator.offer(pool, self.owner.pod).0).collect();
        let limited = self.pools.iter().filter(|it| it.reason.is_limit());
        let review = |_: &Pod, answer: PoolAnswer| {
            let has_improved = before
                .iter()
                .chain(limited.clone())
                .any(|it| it.pool == answer.pool && answer.arrival < it.arrival);
            let grows = has_improved && matches!(answer.reason, PoolReason::Fits | PoolReason::NoExample);
            PoolAnswer { arrival: if grows { Arrival::CanCome } else { Arrival::Unknown }, ..answer }
        };

        let owners = run.sandbox.clone();
        let is_served = |pod: &Pod| ClusterState::of(&owners).workload_of(pod) == self.owner.top;
        let scope = GrowthScope { is_served: &is_served, review: &review, failed_zones: &BTreeSet::new() };
        Ok(Growth::simulate(run, &scope, job)?.nodes)
    }

    /// Returns a pod of the workload that has no node, or does not start on it.
    fn blocked_pod(&self, copy: &Sandbox) -> Option<(Arc<Pod>, Diagnosis)> {
        let diagnosed = |pod: &Arc<Pod>| (Arc::clone(pod), diagnose(ClusterState::of(copy), pod));
        // The clock does not advance in a trial, so the timestamps do not identify the pods that it created.
        let is_new = |pod: &Pod| !self.cluster.api().objects().pods.contains_key(&pod.key());

        let pods = self.owner.pods(copy);
        let waiting = pods.iter().filter(|pod| {
            !pod.is_assigned() || waits_for_volume(pod) || copy.start_failure(&pod.key()).is_some()
        });
        if let Some(newest) = waiting.max_by_key(|pod| (is_new(pod), pod.metadata.creation_timestamp)) {
            return Some(diagnosed(newest));
        }

        if !self.owner.pod.is_assigned() {
            return None;
        }
        let (subject, diagnosis) = diagnosed(copy.api().objects().pods.get(&self.owner.pod.key())?);
        let is_blocked = diagnosis.cause().is_some_and(|cause| !self.is_volume_released(cause));
        is_blocked.then_some((subject, diagnosis))
    }

    /// Returns whether the bound pod waited for another pod's volume, and `remaining` only reflects that wait.
    /// No kubelet or attach/detach controller is simulated, so statuses, Events and attachments stay as loaded.
    fn is_volume_released(&self, remaining: &Cause) -> bool {
        let is_stale = match remaining {
            Cause::Outside(OutsideCause::VolumeInUse(volume)) => volume.awaits_detachment(),
            Cause::Outside(
                OutsideCause::Starting { .. }
                | OutsideCause::VolumeAttach { error: None | Some(StartupError::MultiAttach), .. }
                | OutsideCause::VolumeMount { error: None, .. },
            ) => true,
            _ => false,
        };
        is_stale
            && matches!(
                diagnose(ClusterState::of(self.cluster), self.owner.pod).cause(),
                Some(Cause::Outside(OutsideCause::VolumeInUse(volume))) if volume.has_holder()
            )
    }

    /// Returns the state of the workload's rollout, if it is simulated.
    pub fn rollout(&self, cluster: &Sandbox) -> Option<Rollout> {
        Rollout::of(cluster, self.owner.workload?.workload)
    }

    pub fn result(&self, success: &Success) -> FixResult {
        let pods = self.owner.pods(&success.end);
        let subject = pods.iter().find(|pod| pod.metadata.name == self.owner.pod.metadata.name);
        let workload = match (self.owner.access, self.owner.workload) {
            (Access::CronJob(_), Some(job)) => WorkloadName { kind: "Job".into(), key: job.workload.key() },
            (Access::Manifest, _) => WorkloadName { kind: "Pod".into(), key: self.owner.pod.key() },
            (Access::Unknown, Some(_)) => ClusterState::of(self.cluster).replica_owner(self.owner.pod),
            _ => self.owner.top.clone(),
        };

        let placement = match subject {
            Some(pod) if success.new_nodes.is_empty() => Some((pod.key(), pod.spec.node_name.clone())),
            _ => None,
        };
        FixResult {
            workload,
            n_pods: pods.len(),
            placement,
            distributions: success.distributions.clone(),
            other_rules: success.other_rules.clone(),
        }
    }

    fn consequences(
        &self,
        changes: &[Change],
        report: &WhatIfReport,
        copy: &Sandbox,
    ) -> Result<Vec<Consequence>, FixFailure> {
        let mut consequences = Vec::new();
        if let Some(rollout) = self.rollout(copy) {
            match &rollout.state {
                RolloutState::Held(Hold::OnDelete | Hold::Partition(_)) => {
                    consequences.push(Consequence::KeepsOldPods)
                }
                RolloutState::Finished | RolloutState::Held(_) => {}
                // No kubelet is simulated that would start a bound pod once nothing blocks it.
                RolloutState::Stalled(Stall::NotReady(pod)) if *pod == self.owner.pod.key() => {}
                RolloutState::Stalled(Stall::NotReady(pod))
                    if rollout.replicas.old == 0 && rollout.replicas.updated >= rollout.replicas.desired =>
                {
                    consequences.push(Consequence::NotReady(pod.clone()));
                }
                RolloutState::Stalled(_) | RolloutState::Unknown => {
                    return Err(FixFailure::Stalls(rollout.rejection.map(|it| it.error.to_string())));
                }
            }
        }

        let mut turnover = turnover(self.cluster, report);
        let interrupted = || report.workloads.iter().filter(|it| it.ready.drops_to_zero() && it.required > 0);
        consequences.extend(interrupted().filter_map(|it| Some(downtime(it, turnover.get(&it.workload)?))));

        let own_name = ClusterState::of(self.cluster).replica_owner(self.owner.pod);
        let mut own = turnover.remove(&own_name).unwrap_or_default();
        // A blocked pod may have a node, but does not run. If it stays, it starts in place of a stopped pod.
        let is_blocked = self.placement.is_none();
        let n_stopped = own.stopped.len();
        own.stopped.retain(|pod| !is_blocked || pod.uid() != self.owner.pod.uid());
        let is_started = is_blocked && self.owner.pod.is_assigned() && own.stopped.len() == n_stopped;
        let n_restarted = own.stopped.len().min(own.n_started + usize::from(is_started));
        if n_restarted > 0 && interrupted().all(|it| it.workload != own_name) {
            consequences.push(Consequence::Restarts(n_restarted));
        }
        if own.stopped.len() > n_restarted {
            consequences.push(Consequence::Stops(own.stopped.len() - n_restarted));
        }

        consequences.extend(changes.iter().filter_map(|change| self.weakened_guarantee(change, copy)));

        let disrupted: Vec<&Arc<Pod>> = turnover.values().flat_map(|it| &it.stopped).collect();
        let mut budgets =
            Vec::from_iter(disrupted.iter().flat_map(|pod| budgets_of(self.cluster.api(), pod)));
        budgets.sort_by_cached_key(|budget| budget.metadata.key());
        for same in budgets.chunk_by(|a, b| Arc::ptr_eq(a, b)) {
            let (budget, n_disrupted) = (same[0], same.len());
            if n_disrupted > usize::try_from(budget.status.disruptions_allowed).unwrap_or(0) {
                return Err(FixFailure::Budget(budget.metadata.key()));
            }
        }

        // A DaemonSet pod has only one node, so its priority class preempts by design.
        let may_preempt = self.owner.workload.is_some_and(|it| it.workload.kind() == WorkloadKind::DaemonSet)
            && changes.iter().any(|it| matches!(it, Change::Template(TemplateEdit::SetPriorityClass(_))));
        let mut displaced = Vec::new();
        for (workload, Turnover { stopped, n_started }) in &turnover {
            let is_scaled =
                |it: &Change| matches!(it, Change::ScaleDown { workload: it, .. } if it == workload);
            let survives = || {
                &*workload.kind != "StatefulSet"
                    && ClusterState::of(copy).pods_of(workload).iter().any(|pod| pod.is_assigned())
            };
            match stopped.len().saturating_sub(*n_started) {
                0 => displaced.extend(stopped.iter().map(|pod| pod.key())),
                n_pods if (may_preempt && survives()) || changes.iter().any(is_scaled) => {
                    consequences.push(Consequence::Degrades { workload: workload.clone(), n_pods });
                }
                _ => return Err(FixFailure::Degrades(workload.clone())),
            }
        }

        if !displaced.is_empty() {
            consequences.push(Consequence::Displaces(displaced));
        }

        let has_data = |pod: &&&Arc<Pod>| pod.spec.volumes.iter().any(|it| it.contains_key("emptyDir"));
        let with_data: Vec<_> = disrupted.iter().filter(has_data).map(|pod| pod.key()).collect();
        if !with_data.is_empty() {
            consequences.push(Consequence::LosesData(with_data));
        }
        Ok(consequences)
    }

    /// Returns what the workload gives up with a change.
    fn weakened_guarantee(&self, change: &Change, copy: &Sandbox) -> Option<Consequence> {
        Some(match change {
            Change::Template(TemplateEdit::RemoveNodeSelector(_) | TemplateEdit::PreferNodeAffinity(_)) => {
                let pods = self.owner.pods(copy);
                let nodes: BTreeSet<_> = pods
                    .iter()
                    .filter(|pod| pod.is_assigned())
                    .map(|pod| pod.spec.node_name.clone())
                    .collect();
                Consequence::RunsElsewhere(nodes.into_iter().collect())
            }
            Change::Template(
                TemplateEdit::PreferAntiAffinity(key)
                | TemplateEdit::Spread {
                    topology_key: key,
                    edit: SpreadEdit::ScheduleAnyway | SpreadEdit::MinDomains(_),
                },
            ) => Consequence::SharesDomain(key.clone()),
            Change::Template(TemplateEdit::PreferAffinity(key)) => Consequence::RunsApart(key.clone()),
            Change::Template(TemplateEdit::RemoveResource(resource)) => {
                Consequence::LacksDevice(resource.clone())
            }
            Change::ScaleDown { replicas: replicas @ 1.., .. } => Consequence::FewerReplicas(*replicas),
            Change::Strategy(UpdateStrategy::NoSurge { max_unavailable }) if *max_unavailable > 1 => {
                Consequence::MoreUnavailable(*max_unavailable)
            }
            _ => return None,
        })
    }
}

/// Adds the harm of another run, unless the same kind is stated with at least that risk.
fn add_harm(stated: &mut Vec<Consequence>, others: Vec<Consequence>) {
    for new in others {
        let is_harm = new.risk() == Risk::High || matches!(new, Consequence::Downtime { .. });
        if is_harm && !stated.iter().any(|old| old.code() == new.code() && old.risk() >= new.risk()) {
            stated.push(new);
        }
    }
}

fn downtime(availability: &Availability, turnover: &Turnover) -> Consequence {
    let Availability { workload, ready, .. } = availability;
    Consequence::Downtime {
        workload: workload.clone(),
        n_pods: ready.before,
        length: if availability.impact() == Impact::Downtime { ready.time_at_lowest() } else { None },
        is_critical: turnover.stopped.iter().any(|pod| pod.has_critical_priority()),
    }
}

/// How the running pods of one workload have changed.
#[derive(Default)]
struct Turnover {
    stopped: Vec<Arc<Pod>>,
    n_started: usize,
}

fn turnover(start: &Sandbox, report: &WhatIfReport) -> BTreeMap<WorkloadName, Turnover> {
    let mut all: BTreeMap<WorkloadName, Turnover> = BTreeMap::new();
    for effect in &report.pods {
        let turnover = all.entry(effect.workload.clone()).or_default();
        if effect.from.is_some()
            && let Some(old) = start.api().objects().pods.get(&effect.pod)
        {
            turnover.stopped.push(Arc::clone(old));
        }

        // A pod that crashed before is no worse off.
        let starts = effect.to.is_some() && matches!(effect.other_cause, None | Some(ProblemCause::Crashes));
        turnover.n_started += usize::from(starts);
    }
    all
}
