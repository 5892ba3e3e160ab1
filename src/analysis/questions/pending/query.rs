//! Finds, diagnoses and groups the Pending pods.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Selector, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::identity::Identities;
use super::report::{Displacement, PendingGroup, PendingPod, PendingReason, PendingReport};
use super::together::JointRun;
use crate::analysis::{Analysis, AnalysisError};
use crate::autoscaling::{self, Estimator};
use crate::causes::{
    Cause, DiagnosisOutcome, MissingPods, OutsideCause, WorkloadName, find_outcome, missing_pods, outside,
};
use crate::cluster::ClusterState;
use crate::cluster::control_plane::last_attempts;
use crate::cluster::recorded::RecordedVerdict;
use crate::diagnosis::is_stuck_terminating;
use crate::evidence::{Need, blocks_stateful_set};
use crate::warnings;
use crate::warnings::{Answer, Aspect, Warnings};

/// Maximum number of pod and node pairs that are evaluated for one workload. The pods of a DaemonSet all differ.
const MAX_PAIRS_PER_WORKLOAD: usize = 50_000;
/// Maximum number of pod and node pairs for which the pods that fit are scheduled together.
const MAX_PAIRS_TOGETHER: usize = 1_000_000;
/// Maximum number of groups for which the pools are asked. Each takes a few evaluations per pool.
const MAX_POOL_QUERIES: usize = 100;

/// Selects the pods to report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingQuery {
    /// The namespace, or `None` for all of them.
    pub namespace: Option<Str>,
    /// The labels of the pods, or of the template if the pods are not created.
    pub selector: Selector,
    /// The current time of a recording or a session. If `None`, ages refer to the time of the dump.
    pub now: Option<Time>,
}

impl Default for PendingQuery {
    fn default() -> Self {
        Self { namespace: None, selector: Selector::everything(), now: None }
    }
}

/// A Pending pod with its reason.
struct DiagnosedPod<'a> {
    pod: &'a Arc<Pod>,
    workload: WorkloadName,
    /// Equal for identical pods. `None` for a bound pod.
    identity: Option<usize>,
    reason: Arc<PendingReason>,
}

impl Analysis for PendingQuery {
    type Report = PendingReport;

    fn run(self, base: &Sandbox, job: &JobHandle) -> Result<PendingReport, AnalysisError> {
        let _guard = job.begin("diagnosing the Pending pods");

        let mut identities = Identities::new(base.scheduler().objects());
        let mut entries = self.diagnose(base, |pod| self.selects(pod), &mut identities, job)?;
        if entries.iter().any(|entry| entry.reason.expects_node()) {
            // The pods that are not listed compete for the same nodes.
            let is_rival = |pod: &Pod| !self.selects(pod) && !pod.is_assigned();
            let mut others = self.diagnose(base, is_rival, &mut identities, job)?;
            fit_together(base, entries.iter_mut().chain(&mut others).collect(), job)?;
        }
        mark_assumed(base, &mut entries);

        let mut missing = missing_pods(base, self.namespace.as_deref());
        missing.retain(|it| self.selector.matches(&it.labels));

        let warnings = self.warnings(base, &entries, !missing.is_empty());
        let mut groups = group(base, entries, missing, self.now);
        ask_pools(base, &mut groups, job)?;
        Ok(PendingReport { groups, time: self.now.or(base.inventory().captured_at), warnings })
    }
}

impl PendingQuery {
    /// Makes ages refer to the clock of a session, unless its pods are from a dump, which has its own.
    #[must_use]
    pub fn at_time_of(self, session: &Sandbox) -> Self {
        let inventory = session.inventory();
        let is_from_dump = !inventory.has_session_clock && !inventory.pending_pods.is_empty();
        Self { now: (!is_from_dump).then(|| session.now()), ..self }
    }

    /// Returns a quick part of the report, to show until the whole is done: the groups of the `n_workloads` workloads
    /// that have waited longest for a node, as far as other Pending pods cannot change their causes.
    ///
    /// # Errors
    /// Returns an error if the job is canceled.
    pub fn first_groups(
        &self,
        base: &Sandbox,
        n_workloads: usize,
        job: &JobHandle,
    ) -> Result<Vec<PendingGroup>, Canceled> {
        let cluster = ClusterState::of(base);
        let mut waiting =
            Vec::from_iter(cluster.objects().pods.unassigned().values().filter(|pod| self.selects(pod)));
        waiting.sort_by_cached_key(|pod| Reverse(age(base, pod, self.now)));

        let mut first = BTreeSet::new();
        for pod in waiting {
            if first.len() < n_workloads {
                first.insert(cluster.workload_of(pod));
            }
        }

        let is_first =
            |pod: &Pod| !pod.is_assigned() && self.selects(pod) && first.contains(&cluster.workload_of(pod));
        let mut entries = self.diagnose(base, is_first, &mut Identities::new(cluster.objects()), job)?;
        entries.retain(|entry| !entry.reason.expects_node());
        Ok(group(base, entries, Vec::new(), self.now))
    }

    fn selects(&self, pod: &Pod) -> bool {
        self.namespace.as_ref().is_none_or(|it| *it == pod.metadata.namespace)
            && self.selector.matches(&pod.metadata.labels)
    }

    /// Diagnoses each Pending pod that `is_included` on its own. The result is sorted by age, oldest first.
    fn diagnose<'a>(
        &self,
        base: &'a Sandbox,
        is_included: impl Fn(&Pod) -> bool,
        identities: &mut Identities,
        job: &JobHandle,
    ) -> Result<Vec<DiagnosedPod<'a>>, Canceled> {
        let last_attempts = last_attempts(base.scheduler().objects(), base.inventory());
        let cluster = ClusterState { last_attempts: Some(&last_attempts), ..ClusterState::of(base) };

        let is_selected = |pod: &&Arc<Pod>| {
            let is_pending = (!pod.is_assigned() || pod.status.phase == "Pending") && !pod.is_terminating();
            is_included(pod)
                && (is_pending || is_stuck_terminating(cluster, pod) || blocks_stateful_set(cluster, pod))
        };
        let mut pods: Vec<&Arc<Pod>> = base.scheduler().objects().pods.values().filter(is_selected).collect();
        pods.sort_by_cached_key(|pod| Reverse(age(base, pod, self.now)));

        let max_evaluations = (MAX_PAIRS_PER_WORKLOAD / cluster.objects().nodes.len().max(1)).max(1);
        let pods: Vec<(&Arc<Pod>, Option<usize>)> =
            pods.into_iter().map(|pod| (pod, (!pod.is_assigned()).then(|| identities.of(pod)))).collect();
        let mut known = find_fitting(base, cluster, &pods, job)?;

        let mut n_evaluations: BTreeMap<WorkloadName, usize> = BTreeMap::new();
        let mut entries = Vec::new();
        for (index, &(pod, identity)) in pods.iter().enumerate() {
            job.report(index, pods.len())?;
            let workload = cluster.workload_of(pod);
            let reason = match identity {
                None => reason_for(base, cluster, pod).map(Arc::new),
                Some(identity) if known.contains_key(&identity) => known.get(&identity).cloned(),
                Some(identity) => {
                    let n = n_evaluations.entry(workload.clone()).or_default();
                    *n += 1;
                    let reason = if *n > max_evaluations {
                        Some(PendingReason::NotEvaluated)
                    } else {
                        reason_for(base, cluster, pod)
                    };
                    reason.map(|reason| Arc::clone(known.entry(identity).or_insert(Arc::new(reason))))
                }
            };

            entries.extend(reason.map(|reason| DiagnosedPod { pod, workload, identity, reason }));
        }
        Ok(entries)
    }

    fn warnings(&self, base: &Sandbox, entries: &[DiagnosedPod<'_>], has_missing_pods: bool) -> Warnings {
        let mut is_certain = has_missing_pods;
        let mut seen = BTreeSet::new();
        let mut pods = Vec::new();
        for DiagnosedPod { pod, identity, reason, .. } in entries {
            let outcome = match &**reason {
                PendingReason::Blocked(Cause::Outside(OutsideCause::OtherScheduler { .. })) => {
                    warnings::StatedOutcome::Counted
                }
                PendingReason::Blocked(Cause::Outside(_)) => {
                    is_certain = true;
                    continue;
                }
                PendingReason::NotEvaluated => continue,
                PendingReason::Blocked(_) | PendingReason::Displaced(_) | PendingReason::WithoutNodes(_) => {
                    warnings::StatedOutcome::Unschedulable
                }
                PendingReason::Fits { .. }
                | PendingReason::FitsAlone
                | PendingReason::Assumed(_)
                | PendingReason::Preempts(_) => warnings::StatedOutcome::Scheduled,
            };

            // Reviewing a pod may evaluate it again, so one stands for all that are identical.
            if seen.insert((*identity, reason.code())) {
                pods.push((Arc::clone(pod), outcome));
            }
        }

        let has_all = |namespace: &Str| base.api().objects().pods_in(namespace).next().is_some();
        let is_about_all = !self.namespace.as_ref().is_some_and(has_all);
        let mut aspects = vec![Aspect::Feasibility, Aspect::Workloads];
        if is_about_all {
            aspects.push(Aspect::AllPods);
        }
        if is_certain {
            aspects.push(Aspect::Certain);
        }
        Answer { sandbox: base, pods, aspects }.warnings()
    }
}

/// Returns the reasons for the identities of which one pod is bound in a single scheduling cycle. Most pods that no
/// scheduler has rejected fit, and a cycle costs much less than a full evaluation.
fn find_fitting(
    base: &Sandbox,
    cluster: ClusterState<'_>,
    pods: &[(&Arc<Pod>, Option<usize>)],
    job: &JobHandle,
) -> Result<BTreeMap<usize, Arc<PendingReason>>, Canceled> {
    let mut seen = BTreeSet::new();
    let (identities, candidates): (Vec<usize>, Vec<&Arc<Pod>>) = pods
        .iter()
        .filter_map(|&(pod, identity)| Some((identity?, pod)))
        .filter(|(identity, pod)| {
            seen.insert(*identity)
                && RecordedVerdict::of(pod, base.inventory()).is_none()
                && outside::find(cluster, pod).is_none()
                && outside::find_delay(cluster, pod, true).is_none()
        })
        .unzip();
    if candidates.is_empty() {
        return Ok(BTreeMap::new());
    }

    let run = JointRun::new(base, &candidates, job)?;
    // A pod may have taken the place of a victim.
    if run.n_preempted() > base.scheduler().counts().preempted {
        return Ok(BTreeMap::new());
    }

    let fits = Arc::new(PendingReason::Fits { is_rejected: false });
    let bound = identities.into_iter().zip(candidates).filter(|(_, pod)| run.node_of(pod).is_some());
    Ok(bound.map(|(identity, _)| (identity, Arc::clone(&fits))).collect())
}

/// Returns the reason for one pod, or `None` if the simulation has bound it.
fn reason_for(base: &Sandbox, cluster: ClusterState<'_>, pod: &Arc<Pod>) -> Option<PendingReason> {
    let verdict = RecordedVerdict::of(pod, base.inventory());
    Some(match find_outcome(cluster, pod) {
        DiagnosisOutcome::Blocked(Cause::NodesUnknown { .. }) => {
            PendingReason::WithoutNodes(verdict.map(|it| it.message).filter(|it| !it.is_empty()))
        }
        DiagnosisOutcome::Blocked(cause) => PendingReason::Blocked(cause),
        DiagnosisOutcome::Fits { .. } => {
            PendingReason::Fits { is_rejected: verdict.is_some() && base.inventory().is_snapshot }
        }
        DiagnosisOutcome::Preempts { victims, .. } => PendingReason::Preempts(victims.len()),
        DiagnosisOutcome::Bound { .. } | DiagnosisOutcome::Finished => return None,
    })
}

/// Corrects the reasons of the pods that would get a node alone, but not together.
fn fit_together(
    base: &Sandbox,
    mut entries: Vec<&mut DiagnosedPod<'_>>,
    job: &JobHandle,
) -> Result<(), Canceled> {
    entries.retain(|entry| entry.reason.expects_node());
    if entries.len() < 2 {
        return Ok(());
    }

    entries.sort_by_cached_key(|entry| {
        let queued = base.scheduler().queue_entry(entry.pod.uid());
        (Reverse(entry.pod.priority()), queued.map(|(info, _)| info.timestamp))
    });
    let max = MAX_PAIRS_TOGETHER / base.api().objects().nodes.len().max(1);
    let alone = Arc::new(PendingReason::FitsAlone);
    for entry in entries.split_off(max.min(entries.len())) {
        if entry.reason.is_schedulable() {
            entry.reason = Arc::clone(&alone);
        }
    }

    let pods: Vec<&Arc<Pod>> = entries.iter().map(|entry| entry.pod).collect();
    let mut run = JointRun::new(base, &pods, job)?;
    mark_displaced(&run, &mut entries, PendingReason::is_schedulable);
    if entries.iter().all(|entry| run.left_over(entry.pod).is_none()) {
        return Ok(());
    }

    let gone = run.finish_terminations(job)?;
    if !gone.is_empty() {
        mark_delayed(&run, &gone, &mut entries);
        mark_displaced(&run, &mut entries, |_| true);
    }
    Ok(())
}

/// Marks as displaced each pod that is still unschedulable at the end of `run`, with the cause that blocks it there.
/// Only pods whose current reason satisfies `is_due` are checked.
fn mark_displaced(run: &JointRun, entries: &mut [&mut DiagnosedPod<'_>], is_due: fn(&PendingReason) -> bool) {
    let turnover = LazyCell::new(|| Arc::new(run.turnover()));
    let mut by_identity: BTreeMap<Option<usize>, Option<Arc<PendingReason>>> = BTreeMap::new();

    for entry in entries.iter_mut().filter(|entry| is_due(&entry.reason)) {
        let Some(pod) = run.left_over(entry.pod) else { continue };

        let reason = by_identity.entry(entry.identity).or_insert_with(|| {
            run.displacement(pod, &turnover).map(|it| Arc::new(PendingReason::Displaced(Box::new(it))))
        });
        if let Some(reason) = reason {
            entry.reason = Arc::clone(reason);
        }
    }
}

/// Corrects the causes of the displaced pods that have got a node after all, once the pods `gone` had terminated.
fn mark_delayed(run: &JointRun, gone: &[Arc<Pod>], entries: &mut [&mut DiagnosedPod<'_>]) {
    for entry in entries {
        let PendingReason::Displaced(displacement) = &*entry.reason else { continue };
        let Some(node) = run.node_of(entry.pod) else { continue };

        // Without a pod that leaves its own node, it has waited because of a rule that spans nodes.
        let is_local = gone.iter().any(|pod| pod.spec.node_name == *node);
        let awaited = gone.iter().filter(|pod| !is_local || pod.spec.node_name == *node);
        let cause = Cause::AwaitsTermination { pods: awaited.map(|pod| pod.key()).collect(), stuck: None };

        entry.reason =
            Arc::new(PendingReason::Displaced(Box::new(Displacement { cause, ..*displacement.clone() })));
    }
}

/// Corrects the reasons of the fitting pods for which the scheduler has already selected a node.
fn mark_assumed(base: &Sandbox, entries: &mut [DiagnosedPod<'_>]) {
    let assumed = base.scheduler().assumed_pods().map(|pod| (pod.uid(), &pod.spec.node_name));
    let nodes: BTreeMap<_, _> = assumed.chain(base.inventory().own_bindings.iter().flatten()).collect();
    for entry in entries.iter_mut().filter(|it| it.reason.is_schedulable() || it.reason.simply_fits()) {
        if let Some(&node) = nodes.get(entry.pod.uid()) {
            entry.reason = Arc::new(PendingReason::Assumed(node.clone()));
        }
    }
}

/// Returns the age of a pod at `now`, or else at the time of the dump.
fn age(base: &Sandbox, pod: &Pod, now: Option<Time>) -> Option<Duration> {
    if let Some(now) = now {
        // A dump in a sandbox has times that are later than the simulated one.
        return pod.metadata.creation_timestamp.filter(|it| *it <= now).map(|it| now.saturating_since(it));
    }
    age_in_snapshot(base.inventory(), pod)
}

/// Returns the age that a Pending pod had when the input was captured, if the input has both times.
pub fn age_in_snapshot(inventory: &Inventory, pod: &Pod) -> Option<Duration> {
    let first_rejection = || RecordedVerdict::of(pod, inventory).filter(|it| !it.is_from_event)?.at;
    let created = inventory.pending_pod(pod)?.created.or_else(first_rejection)?;
    Some(inventory.captured_at?.saturating_since(created))
}

/// What the pods of a [`PendingGroup`] have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey {
    workload: WorkloadName,
    code: &'static str,
    rank: u8,
    /// Separates the displaced and the assumed pods from others whose reason has the same code.
    has_shared_code: bool,
}

impl GroupKey {
    fn new(workload: &WorkloadName, reason: &PendingReason) -> Self {
        Self {
            workload: workload.clone(),
            code: reason.code(),
            rank: reason.rank(),
            has_shared_code: matches!(reason, PendingReason::Displaced(_) | PendingReason::Assumed(_)),
        }
    }
}

/// Groups pods, which are sorted by age, and sorts the groups.
fn group(
    base: &Sandbox,
    entries: Vec<DiagnosedPod<'_>>,
    missing: Vec<MissingPods>,
    now: Option<Time>,
) -> Vec<PendingGroup> {
    let mut groups: BTreeMap<GroupKey, PendingGroup> = BTreeMap::new();
    for DiagnosedPod { pod, workload, reason, .. } in entries {
        let age = age(base, pod, now);
        let node = pod.is_assigned().then(|| pod.spec.node_name.clone());
        let key = GroupKey::new(&workload, &reason);

        let new = || PendingGroup {
            workload,
            reason: Arc::clone(&reason),
            pods: Vec::new(),
            count: 0,
            total: 0,
            age,
            pools: Vec::new(),
        };
        let group = groups.entry(key).or_insert_with(new);
        let has_started = pod.is_assigned() && pod.status.phase != "Pending";
        group.pods.push(PendingPod { key: pod.key(), node, has_started, age, reason });
        group.count += 1;
    }

    let mut groups: Vec<PendingGroup> = groups.into_values().collect();
    let mut totals: BTreeMap<WorkloadName, usize> =
        groups.iter().map(|it| (it.workload.clone(), 0)).collect();
    for MissingPods { workload, count, cause, since, .. } in missing {
        let age = base.inventory().captured_at.zip(since).map(|(now, since)| now.saturating_since(since));
        let reason = Arc::new(PendingReason::Blocked(Cause::Outside(cause)));
        totals.insert(workload.clone(), count);
        groups.push(PendingGroup {
            workload,
            reason,
            pods: Vec::new(),
            count,
            total: 0,
            age,
            pools: Vec::new(),
        });
    }

    add_pods(base, &mut totals);
    for group in &mut groups {
        group.total = totals.get(&group.workload).copied().unwrap_or_default().max(group.count);
    }

    let symptoms = symptoms(ClusterState::of(base), &groups);
    groups.sort_by_cached_key(|it| {
        let share = it.count.saturating_mul(1_000_000) / it.total.max(1);
        let is_symptom = symptoms.contains(&it.workload);
        (it.reason.rank(), is_symptom, Reverse((share, it.count, it.age)), it.workload.key.clone())
    });
    groups
}

fn ask_pools(base: &Sandbox, groups: &mut [PendingGroup], job: &JobHandle) -> Result<(), Canceled> {
    let estimator = LazyCell::new(|| Estimator::new(ClusterState::of(base)));
    let unschedulable = groups.iter_mut().filter_map(|group| {
        let pod = base.scheduler().objects().pods.get(&group.pods.first()?.key)?;
        autoscaling::is_about_nodes(pod, group.reason.cause()?).then_some((group, pod))
    });
    for (group, pod) in unschedulable.take(MAX_POOL_QUERIES) {
        job.check()?;
        group.pools = autoscaling::answers(&estimator, pod);
    }
    Ok(())
}

/// Returns the workloads that probably wait for another workload, or for a provider in another group.
fn symptoms(cluster: ClusterState<'_>, groups: &[PendingGroup]) -> BTreeSet<WorkloadName> {
    let first_pod =
        |group: &PendingGroup| cluster.objects().pods.get(&group.pods.first()?.key).map(AsRef::as_ref);
    let meets = |group: &PendingGroup, need: &Need| match first_pod(group) {
        Some(pod) => need.is_met_by(&pod.metadata, &pod.spec),
        None => {
            let WorkloadName { kind, key } = &group.workload;
            let namesakes = cluster.workloads.named(kind, &key.name);
            namesakes.iter().any(|it| it.workload.key() == *key && need.is_met_by_workload(it.workload))
        }
    };

    let mut providers: BTreeMap<Need, Vec<&WorkloadName>> = BTreeMap::new();
    let mut symptoms = BTreeSet::new();
    for group in groups {
        let PendingReason::Blocked(cause) = &*group.reason else { continue };
        let is_symptom = match Need::of(cluster, first_pod(group), cause) {
            Some(Need::Neighbor(_)) => true,
            Some(need) => {
                let listed = providers.entry(need).or_insert_with_key(|need| {
                    groups
                        .iter()
                        .filter(|it| meets(it, need) && leaves_unmet(it, need))
                        .map(|it| &it.workload)
                        .collect()
                });
                !listed.is_empty()
            }
            None => matches!(
                cause,
                Cause::AwaitsTermination { .. }
                    | Cause::Outside(OutsideCause::InitContainer(_) | OutsideCause::NotReady { .. })
            ),
        };
        symptoms.extend(is_symptom.then(|| group.workload.clone()));
    }

    // A provider is never the symptom of what waits for it.
    symptoms.retain(|workload| !providers.values().any(|listed| listed.contains(&workload)));
    symptoms
}

/// Returns whether `need` is unmet because the pods of `group`, which provide it, are Pending. That holds for a
/// DaemonSet. For another workload, all replicas must be Pending, and the need must not require a pod on each node.
fn leaves_unmet(group: &PendingGroup, need: &Need) -> bool {
    &*group.workload.kind == "DaemonSet" || !need.is_per_node() && group.count == group.total
}

/// Adds the number of existing pods to the total of each workload.
fn add_pods(base: &Sandbox, totals: &mut BTreeMap<WorkloadName, usize>) {
    let cluster = ClusterState::of(base);
    let namespaces: BTreeSet<Str> = totals.keys().map(|it| it.key.namespace.clone()).collect();
    for namespace in &namespaces {
        let mut by_controller: BTreeMap<(&str, &str), (&Pod, usize)> = BTreeMap::new();
        let pods = cluster.objects().pods_in(namespace);
        for pod in pods.filter(|pod| !pod.is_terminating() || is_stuck_terminating(cluster, pod)) {
            if let Some(owner) = pod.metadata.controller().filter(|owner| owner.kind != "Node") {
                by_controller.entry((owner.kind.as_str(), owner.name.as_str())).or_insert((pod, 0)).1 += 1;
            }
        }

        for (pod, count) in by_controller.into_values() {
            if let Some(total) = totals.get_mut(&cluster.workload_of(pod)) {
                *total += count;
            }
        }
    }
}
