//! Searches for the best sets of changes with which a workload runs.
//!
//! One change is often not enough, because a diagnosis shows the next cause only when the first is gone. Trying
//! every combination is too slow, since each needs the simulation of a whole rollout.
//!
//! The search is best-first. It takes the candidate with the best [`Rank`], mainly the lowest risk, and simulates
//! it:
//!
//! - If the workload runs, the candidate is a fix. It is queued again without each of its parts, because a later
//!   change can make an earlier one unnecessary.
//! - If pods stay Pending for another cause, or fewer of them do, the candidate is extended with the proposals for
//!   the new state.
//! - Otherwise it is rejected, and the report lists it with the reason.
//!
//! # Example
//!
//! A pod selects `pool=memroy`, and the nodes of the pool `memory` are cordoned. Correcting the selector leaves the
//! pod Pending, but now because of the cordon. That candidate is extended with an uncordon, which works. The
//! uncordon is then tried alone and fails, so the fix has both changes.
//!
//! # Invariants
//!
//! - Simulating or extending a candidate never improves its rank. The search can therefore stop as soon as it has
//!   enough fixes that rank above the best candidate in the queue.
//! - A fix is reported only if it was simulated, and only if the workload does not run without it.
//! - No set of changes is tried twice.

use std::cmp::Reverse;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::extender_policy::ExtenderPolicy;

use super::change::{Change, Risk, SpreadEdit, TemplateEdit};
use super::consequence::{Consequence, FixFailure};
use super::ownership::Ownership;
use super::plan::{Plan, plan};
use super::remedies::{self, Advice, Proposal, Remedies, Situation};
use super::report::{Fix, FixQuery, FixReport, RejectedFix};
use super::trial::{Baseline, Blocked, Success, Verdict};
use crate::analysis::{Analysis, AnalysisError, StopReason};
use crate::autoscaling::{PoolAnswer, shortage};
use crate::causes;
use crate::causes::{Cause, OutsideCause, find_causes, missing_pods};
use crate::cluster::ClusterState;
use crate::diagnosis::{Diagnosis, Stuck, diagnose};
use crate::evidence::{Evidence, workload_evidence, workload_reports};
use crate::explain::{Summary, add_decision};
use crate::past::Past;
use crate::placement::{Placement, PlacementReport};
use crate::rollout::{roll_out, working_copy};
use crate::warnings::{Action, Answer, Aspect, StatedOutcome};

/// Maximum number of proposals that one fix combines.
const MAX_DEPTH: usize = 3;
/// Maximum number of proposals with which an incomplete fix is extended.
const MAX_EXTENSIONS: usize = 3;
/// Maximum number of simulations.
const MAX_TRIALS: usize = 32;

impl Analysis for FixQuery {
    type Report = FixReport;

    fn run(self, base: &Sandbox, job: &JobHandle) -> Result<FixReport, AnalysisError> {
        find_fixes(&self, base, &Past::of(ClusterState::of(base)), job)
    }
}

/// Runs a fix query with an explicit history, `past`, which can include the log of a recording or a session in addition
/// to the cluster's Events.
///
/// # Errors
/// See [`Analysis::run`].
pub(super) fn find_fixes(
    query: &FixQuery,
    base: &Sandbox,
    past: &Past<'_>,
    job: &JobHandle,
) -> Result<FixReport, AnalysisError> {
    let find = |cluster: &Sandbox| {
        let pod = cluster.api().objects().pods.get(&query.pod).cloned();
        pod.ok_or_else(|| AnalysisError::PodNotFound(query.pod.clone()))
    };
    if let Some(pod) = ClusterState::of(base).finished_pod(&query.pod) {
        let diagnosis = diagnose(ClusterState::of(base), pod);
        return Ok(advice_only(base, Stuck { pod: Arc::clone(pod), diagnosis }));
    }

    let loaded = find(base)?;
    let is_bound = loaded.is_assigned();

    // The other Pending pods are scheduled first, so that a fix does not count on capacity that they take.
    let mut cluster = working_copy(base);
    if is_bound {
        cluster = cluster.with_extenders(ExtenderPolicy::AcceptAll);
    }
    roll_out(base, &mut cluster, job)?;
    if let Some(stuck) = Stuck::find(base, &loaded).filter(|it| !it.is_reproduced_in(&cluster)) {
        return Ok(advice_only(base, stuck));
    }

    let siblings = Ownership::of(base, &loaded, query.is_hypothetical).pending_pods(&cluster);
    let pod = match (find(&cluster), siblings.first()) {
        (Ok(pod), _) if !pod.is_assigned() || loaded.is_assigned() => pod,
        (_, Some(sibling)) => Arc::clone(sibling),
        (Ok(pod), None) => pod,
        // The simulation has removed the pod, so only the observed state shows what blocks it.
        (Err(_), None) => {
            let diagnosis = diagnose(ClusterState::of(base), &loaded);
            return Ok(advice_only(base, Stuck { pod: loaded, diagnosis }));
        }
    };

    let owner = Ownership::of(&cluster, &pod, query.is_hypothetical);
    let mut diagnosis = diagnose(ClusterState::of(&cluster), &pod);
    if pod.is_assigned() && !is_bound {
        diagnosis.evidence.extend(resize_reservation(base, &loaded, &pod.spec.node_name));
    }

    let mut lacks_pods = false;
    // The pods that exist may all run while the API server or a kubelet rejects the others.
    if diagnosis.cause().is_none() && !query.is_hypothetical {
        let mut missing = missing_pods(base, Some(&query.pod.namespace)).into_iter();
        if let Some(missing) = missing.find(|it| it.workload == owner.top) {
            let cause = Cause::Outside(missing.cause);
            diagnosis.reports = workload_reports(ClusterState::of(base), &missing.workload, &cause);
            diagnosis.evidence = workload_evidence(ClusterState::of(base), &missing.workload, &cause);
            diagnosis.causes.outcome = causes::DiagnosisOutcome::Blocked(cause);
            lacks_pods = true;
        }
    }

    if diagnosis.pools.first().is_some_and(PoolAnswer::is_promising)
        && let Some(answer) = shortage(ClusterState::of(&cluster), &siblings, job)?
    {
        diagnosis.pools.retain(|it| it.pool != answer.pool);
        diagnosis.pools.insert(0, answer);
    }

    let is_running = is_bound && diagnosis.cause().is_none();
    let placement =
        if is_running { Placement::of(ClusterState::of(base), &loaded, past, job)? } else { None };

    let mut summary = if !query.is_hypothetical && depends_on_other_pods(base, &cluster, &pod, &diagnosis) {
        Summary::after_other_pods(&pod, &diagnosis)
    } else {
        Summary::new(&pod, &diagnosis)
    };
    summary.add_placement(placement.as_ref().and_then(PlacementReport::new), true);
    if is_running {
        add_decision(&mut summary, ClusterState::of(base), &loaded, past)?;
    }

    let mut search = Search {
        loaded: base,
        baseline: Baseline {
            cluster: &cluster,
            owner: &owner,
            pools: &diagnosis.pools,
            placement: placement.as_ref(),
        },
        max_fixes: query.max_fixes,
        is_rollout_blocked: matches!(diagnosis.cause(), Some(Cause::OldRevision { .. })),
        queue: Vec::new(),
        tried: Vec::new(),
        fixes: Vec::new(),
        rejected: Vec::new(),
    };

    let remedies = match &placement {
        Some(placement) => search.start_from_placement(placement, job)?,
        None => search.start(&diagnosis, siblings.len()),
    };
    let stopped_early = match search.run(job) {
        Err(AnalysisError::Canceled(_)) => Some(StopReason::Canceled),
        Err(AnalysisError::TooManyObjects(_)) => Some(StopReason::ObjectLimit),
        Err(AnalysisError::PreemptionLoop(_)) => Some(StopReason::PreemptionLoop),
        result => result?,
    };
    let Search { mut fixes, rejected, .. } = search;
    fixes.truncate(query.max_fixes);

    let next_steps = remedies.steps_to_report(!fixes.is_empty());
    let mut advice = remedies.advice;
    advice.extend(rejected.iter().find_map(harmful_preemption));

    let mut warnings = if diagnosis.cause().is_none() || loaded.is_assigned() {
        let outcome = if loaded.is_assigned() { StatedOutcome::Unchanged } else { StatedOutcome::Scheduled };
        let mut answer = Answer::for_feasibility(base, loaded, outcome);
        // That no fix is needed also says that the workload lacks no pod.
        if diagnosis.cause().is_none()
            && outcome == StatedOutcome::Unchanged
            && pod.metadata.controller().is_some()
        {
            answer.aspects.push(Aspect::Workloads);
        }
        answer.warnings()
    } else {
        let outcome = if fixes.is_empty() { StatedOutcome::Unschedulable } else { StatedOutcome::Scheduled };
        let mut subject = Arc::clone(&pod);
        // The fixes for a misspelled name depend on the scheduler that was meant.
        if let Some(Cause::Outside(OutsideCause::SchedulerMissing { nearest: Some(name), .. })) =
            diagnosis.cause()
        {
            Arc::make_mut(&mut subject).spec.scheduler_name = name.clone();
        }
        let binding = (!fixes.is_empty()).then_some(Action::Binds(&pod));
        Answer::for_feasibility(&cluster, subject, outcome).warnings_after(binding.as_slice())
    };

    let fixes: Vec<Fix> = fixes.into_iter().map(|(_, fix)| fix).collect();
    if let Some(best) = fixes.first().filter(|it| it.warnings.is_inconclusive()) {
        warnings.merge(best.warnings.clone());
    }

    Ok(FixReport {
        queried: query.pod.clone(),
        is_bound,
        lacks_pods,
        pod: pod.key(),
        workload: owner.top,
        summary,
        diagnosis,
        fixes,
        next_steps,
        advice,
        rejected,
        stopped_early,
        warnings,
    })
}

/// Returns whether the cause of `pod` changes once the other Pending pods of `base` are scheduled, as they are in
/// `settled`. Pods of the same workload are ignored, because a fix is for the whole workload.
fn depends_on_other_pods(base: &Sandbox, settled: &Sandbox, pod: &Pod, diagnosis: &Diagnosis) -> bool {
    let pending = base.api().objects().pods.unassigned();
    let Some(original) = pending.get(&pod.key()) else { return false };

    let cluster = ClusterState::of(settled);
    let workload = cluster.workload_of(pod);
    let mut others = pending.keys().filter_map(|key| cluster.objects().pods.get(key));
    if pod.is_assigned() || !others.any(|it| it.is_assigned() && cluster.workload_of(it) != workload) {
        return false;
    }

    let before = find_causes(ClusterState::of(base), original);
    before.cause().map(Cause::brief) != diagnosis.cause().map(Cause::brief)
}

/// Returns the resize that keeps a pod from a node now. The pod gets that node only after the resize has preempted.
fn resize_reservation(base: &Sandbox, pod: &Arc<Pod>, node: &Str) -> Option<Evidence> {
    let cluster = ClusterState::of(base);
    if !cluster.objects().pods.on_node(node).into_iter().any(|other| other.has_deferred_resize()) {
        return None;
    }
    diagnose(cluster, pod)
        .evidence
        .into_iter()
        .find(|evidence| matches!(evidence, Evidence::ResizeReservation(_)))
}

/// Returns the report for a pod that is stuck only in the cluster, so that no simulation can verify a fix.
fn advice_only(base: &Sandbox, Stuck { pod, diagnosis }: Stuck) -> FixReport {
    let owner = Ownership::of(base, &pod, false);
    let template = owner.template();
    let remedies = remedies::propose(&Situation {
        cluster: ClusterState::of(base),
        pod: &pod,
        diagnosis: &diagnosis,
        template: template.as_ref(),
        n_pending: owner.pending_pods(base).len(),
    });
    let outcome = if pod.is_assigned() { StatedOutcome::Unchanged } else { StatedOutcome::Unschedulable };
    FixReport {
        queried: pod.key(),
        is_bound: pod.is_assigned(),
        lacks_pods: false,
        pod: pod.key(),
        workload: owner.top,
        summary: Summary::new(&pod, &diagnosis),
        diagnosis,
        fixes: Vec::new(),
        next_steps: remedies.steps_to_report(false),
        advice: remedies.advice,
        rejected: Vec::new(),
        stopped_early: None,
        warnings: Answer::for_feasibility(base, Arc::clone(&pod), outcome).warnings(),
    }
}

/// The order of fixes. A candidate's rank can only get worse when it is simulated or extended.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_inconclusive: bool,
    /// Whether the problem is likely to recur after the fix: a rollout that its old revision blocks is blocked again
    /// next time unless its strategy changes, and pods that reach the right nodes only in some runs may need another
    /// restart.
    is_workaround: bool,
    /// No risk to the workload itself justifies the downtime of another.
    stops_other_workload: bool,
    risk: Risk,
    /// Fewer replicas give up the Pending pods instead of running them.
    scales_down: bool,
    /// New nodes cost money and time.
    adds_nodes: bool,
    depth: usize,
    /// The position of each combined proposal in the list that it came from.
    order: Vec<usize>,
}

struct Candidate {
    rank: Rank,
    changes: Vec<Change>,
    /// The proposals that `changes` combines, each with its position in the list that it came from.
    parts: Vec<(usize, Proposal)>,
    /// What the last proposal was meant to resolve. `None` if the candidate was derived from a working fix by leaving
    /// out one proposal. Such a candidate is not extended.
    target: Option<Target>,
}

/// A cause, the number of Pending pods, and the answers of the pools.
type Target = (Cause, usize, Vec<PoolAnswer>);

struct Search<'a> {
    /// The cluster as it was loaded, against which the user runs the commands.
    loaded: &'a Sandbox,
    baseline: Baseline<'a>,
    max_fixes: usize,
    /// Whether the cause is the workload's old revision.
    is_rollout_blocked: bool,
    /// The candidates, best last.
    queue: Vec<Candidate>,
    tried: Vec<Vec<Change>>,
    /// The fixes, best first.
    fixes: Vec<(Rank, Fix)>,
    rejected: Vec<RejectedFix>,
}

impl Search<'_> {
    /// Queues the proposals for the pod's cause, and returns the other remedies for it.
    fn start(&mut self, diagnosis: &Diagnosis, n_pending: usize) -> Remedies {
        let Baseline { cluster, owner, .. } = self.baseline;
        let Some(cause) = diagnosis.cause() else { return Remedies::default() };

        let mut remedies = self.propose(cluster, owner.pod, diagnosis, n_pending);
        let mut proposals = std::mem::take(&mut remedies.proposals);
        // The template may have been corrected already.
        if self.baseline.rollout(cluster).is_some_and(|it| it.pending.iter().any(|pods| !pods.is_updated)) {
            let changes = vec![Change::ReplacePendingPods];
            proposals.insert(0, Proposal { changes, min_risk: Risk::Low, notes: Vec::new() });
        }

        self.extend(&[], proposals, &(cause.clone(), n_pending, diagnosis.pools.clone()));
        remedies
    }

    /// Like [`Self::start`], for pods that run. No proposal is extended.
    fn start_from_placement(
        &mut self,
        placement: &Placement<'_>,
        job: &JobHandle,
    ) -> Result<Remedies, AnalysisError> {
        let workload = self.baseline.owner.workload.map(|it| it.workload);
        let mut remedies = remedies::for_placement(placement, workload, job)?;

        for part in std::mem::take(&mut remedies.proposals).into_iter().enumerate() {
            self.enqueue(vec![part], None);
        }
        Ok(remedies)
    }

    fn propose(
        &self,
        cluster: &Sandbox,
        pod: &Arc<Pod>,
        diagnosis: &Diagnosis,
        n_pending: usize,
    ) -> Remedies {
        // After a patch, the template is that of the changed cluster.
        let is_known = self.baseline.owner.template().is_some();
        let template = Ownership::of(cluster, pod, false).template();
        let template = is_known.then(|| template.as_ref().unwrap_or(&pod.spec));

        remedies::propose(&Situation {
            cluster: ClusterState::of(cluster),
            pod,
            diagnosis,
            template,
            n_pending,
        })
    }

    /// Queues the combination of `parts` with each proposal.
    fn extend(&mut self, parts: &[(usize, Proposal)], proposals: Vec<Proposal>, target: &Target) {
        for part in proposals.into_iter().enumerate() {
            self.enqueue([parts, &[part]].concat(), Some(target.clone()));
        }
    }

    fn enqueue(&mut self, parts: Vec<(usize, Proposal)>, target: Option<Target>) {
        let mut changes = Vec::new();
        for change in parts.iter().flat_map(|(_, part)| &part.changes) {
            self.combine(&mut changes, change.clone());
        }

        // A rollback replaces the whole template, and with it what the other changes are for.
        let is_combined_rollback =
            changes.len() > 1 && changes.iter().any(|it| matches!(it, Change::RollBack { .. }));
        if changes.is_empty() || is_combined_rollback || self.tried.contains(&changes) {
            return;
        }
        self.tried.push(changes.clone());
        let risks = parts.iter().map(|(_, part)| part.min_risk).chain(changes.iter().map(Change::risk));
        let rank = Rank {
            is_inconclusive: false,
            is_workaround: self.is_rollout_blocked && !changes.iter().all(affects_only_rollout),
            stops_other_workload: false,
            risk: risks.fold(Risk::Low, Risk::max),
            scales_down: changes.iter().any(|change| matches!(change, Change::ScaleDown { .. })),
            adds_nodes: changes
                .iter()
                .any(|change| matches!(change, Change::AddNodes { .. } | Change::Pool(_))),
            depth: parts.len(),
            order: parts.iter().map(|(position, _)| *position).collect(),
        };
        self.queue.push(Candidate { rank, changes, parts, target });
        self.queue.sort_by(|a, b| b.rank.cmp(&a.rank));
    }

    /// Adds a change, or merges it into an earlier one that it continues.
    fn combine(&self, changes: &mut Vec<Change>, mut new: Change) {
        use TemplateEdit::SetRequest;
        let is_added_node = |node| self.baseline.cluster.api().objects().node(node).is_none();

        for old in changes.iter_mut().rev() {
            match (old, &new) {
                (
                    Change::AddNodes { like, count, labels },
                    Change::AddNodes { like: other, count: more, labels: others },
                ) if (like == other && labels == others) || (is_added_node(other) && others.is_empty()) => {
                    *count += more;
                    return;
                }
                (
                    Change::Template(SetRequest { container, resource, to, .. }),
                    Change::Template(SetRequest { container: name, resource: other, to: lower, .. }),
                ) if container == name && resource == other => {
                    *to = *lower;
                    return;
                }
                (
                    Change::ScaleDown { workload, replicas },
                    Change::ScaleDown { workload: other, replicas: fewer },
                ) if workload == other => {
                    *replicas = *fewer;
                    return;
                }
                (old, new) if *old == *new => return,
                _ => {}
            }
        }

        // A second reduction starts from the first, which a smaller combination omits.
        if let Change::Template(SetRequest { container, resource, from, .. }) = &mut new {
            let original = self.tried.iter().flatten().find_map(|earlier| match earlier {
                Change::Template(SetRequest { container: name, resource: other, from, .. }) => {
                    (name == container && other == resource).then_some(*from)
                }
                _ => None,
            });
            *from = original.unwrap_or(*from);
        }
        changes.push(new);
    }

    /// Tries candidates until none of the others can be among the best fixes.
    fn run(&mut self, job: &JobHandle) -> Result<Option<StopReason>, AnalysisError> {
        if self.queue.is_empty() || self.baseline.runs_unchanged(job)? {
            return Ok(None);
        }

        let mut n_trials = 0;
        while let Some(candidate) = self.queue.pop() {
            let better = || self.fixes.iter().filter(|(rank, _)| *rank < candidate.rank);
            if better().count() >= self.max_fixes {
                break;
            }
            if better().any(|(_, fix)| is_variant(&candidate.changes, &fix.changes)) {
                continue;
            }

            if n_trials >= MAX_TRIALS && candidate.target.is_some() {
                return Ok(Some(StopReason::SimulationLimit));
            }

            job.report(n_trials, n_trials + 1 + self.queue.len())?;
            n_trials += 1;
            self.verify(candidate, job)?;
        }
        Ok(None)
    }

    fn verify(&mut self, candidate: Candidate, job: &JobHandle) -> Result<(), AnalysisError> {
        let failure = match plan(self.loaded, self.baseline.cluster, self.baseline.owner, &candidate.changes)
        {
            Err(failure) => failure,
            Ok(plan) if plan.steps.is_empty() => FixFailure::Unsupported(self.baseline.owner.top.clone()),
            Ok(mut plan) => match self.baseline.try_steps(&candidate.changes, &mut plan.steps, job)? {
                Verdict::Fails(failure) => failure,
                Verdict::Incomplete(blocked) => self.continue_from(&candidate, &blocked),
                Verdict::Holds(success) => {
                    self.add_fix(candidate, plan, *success);
                    return Ok(());
                }
            },
        };
        self.rejected.push(RejectedFix { changes: candidate.changes, failure });
        Ok(())
    }

    /// Records a candidate that works as a fix, and queues each variant of it that leaves out one proposal. If such a
    /// simpler variant works too, it replaces the fix.
    fn add_fix(&mut self, candidate: Candidate, plan: Plan, success: Success) {
        let Candidate { rank, changes, parts, .. } = candidate;

        // The fix may also work without one of its parts, so each smaller combination is tried too.
        for omitted in 0..parts.len() {
            self.enqueue([&parts[..omitted], &parts[omitted + 1..]].concat(), None);
        }

        let result = self.baseline.result(&success);
        let warnings = self.baseline.warnings(&changes, &success);
        let is_inconclusive = warnings.has_contrary_evidence();
        let doubt = if is_inconclusive { warnings.headline().map(Consequence::Inconclusive) } else { None };

        let mut consequences =
            distinct(success.consequences.into_iter().chain(plan.consequences).chain(doubt));
        consequences.sort_by_key(|consequence| Reverse(consequence.risk()));
        let risk = consequences.iter().map(Consequence::risk).fold(rank.risk, Risk::max);

        let own = ClusterState::of(self.baseline.cluster).replica_owner(self.baseline.owner.pod);
        let stops_other_workload = consequences
            .iter()
            .any(|it| matches!(it, Consequence::Downtime { workload, .. } if *workload != own));

        let notes = distinct(parts.into_iter().flat_map(|(_, part)| part.notes));
        let fix = Fix {
            changes,
            risk,
            result,
            consequences,
            notes,
            steps: plan.steps,
            snippets: plan.snippets,
            warnings,
            new_nodes: success.new_nodes,
        };

        let is_gamble = self.baseline.placement.is_some()
            && fix.consequences.iter().any(|it| matches!(it, Consequence::DependsOnChance { .. }));
        let is_workaround = rank.is_workaround || is_gamble || self.is_rollout_blocked && risk == Risk::High;
        self.accept(Rank { is_inconclusive, is_workaround, stops_other_workload, risk, ..rank }, fix);
    }

    /// Extends a candidate that has made progress. Returns why it is not a fix by itself.
    fn continue_from(&mut self, candidate: &Candidate, blocked: &Blocked) -> FixFailure {
        let Blocked { cluster, pod, diagnosis, n_pending } = blocked;
        let Some(cause) = diagnosis.cause() else { return FixFailure::Stalls(None) };
        let target = (cause.clone(), *n_pending, diagnosis.pools.clone());
        if candidate.target.as_ref().is_some_and(|it| *it != target) && candidate.rank.depth < MAX_DEPTH {
            let mut proposals = self.propose(cluster, pod, diagnosis, *n_pending).proposals;
            proposals.truncate(MAX_EXTENSIONS);
            self.extend(&candidate.parts, proposals, &target);
        }
        FixFailure::StillPending(Box::new(cause.clone()))
    }

    /// Adds a fix. Of two fixes that are variants of each other, only the better one is kept.
    fn accept(&mut self, rank: Rank, fix: Fix) {
        // A change can imply the steps of another, as a patch of a StatefulSet implies the deletion of its Pending pods.
        let extends = |it: &Fix| {
            is_variant(&fix.changes, &it.changes) || it.steps.iter().all(|step| fix.steps.contains(step))
        };
        if self.fixes.iter().any(|(other, it)| *other < rank && extends(it)) {
            return;
        }
        self.fixes.retain(|(other, it)| *other < rank || !is_variant(&it.changes, &fix.changes));
        let position = self.fixes.partition_point(|(other, _)| *other < rank);
        self.fixes.insert(position, (rank, fix));
    }
}

fn distinct<T: PartialEq>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut found = Vec::new();
    for item in items {
        if !found.contains(&item) {
            found.push(item);
        }
    }
    found
}

const fn affects_only_rollout(change: &Change) -> bool {
    matches!(
        change,
        Change::Strategy(_)
            | Change::ReplacePendingPods
            | Change::Template(TemplateEdit::Spread { edit: SpreadEdit::PerRevision, .. })
    )
}

/// Returns the advice for a priority class that was rejected because of its victim.
fn harmful_preemption(rejected: &RejectedFix) -> Option<Advice> {
    let FixFailure::Degrades(victim) = &rejected.failure else { return None };
    let preempts =
        rejected.changes.iter().any(|it| matches!(it, Change::Template(TemplateEdit::SetPriorityClass(_))));
    preempts.then(|| Advice::PreemptionVictim(victim.clone()))
}

/// Whether `changes` has every kind of change that `simpler` has, and so offers nothing new.
fn is_variant(changes: &[Change], simpler: &[Change]) -> bool {
    let mut essential = simpler.iter().filter(|change| !matches!(change, Change::CreatePriorityClass { .. }));
    essential.all(|change| changes.iter().any(|other| other.code() == change.code()))
}
