//! Decides which gaps of the input matter for an answer, and whether its verdict depends on them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::{Pod, PodReadiness, ResourceRequirements};
use schedscope_api::{Kind, NamespacedName, ObjectStore, SelectedVersion, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::run::PodResult;
use schedscope_sandbox::store::eviction::covered_pods;
use schedscope_sandbox::workloads::{Owner, WorkloadOrigin};
use schedscope_scheduler::config::Behavior;
use schedscope_scheduler::framework::{Code, ReasonCode, Status};
use schedscope_scheduler::full_evaluation::PodEvaluation;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::{Scheduler, hold};

use super::assumption::{Action, Assumption, PodSource};
use super::doubted_assumption::{DoubtedAssumption, doubts};
use super::features::Feature;
use super::list::{Warnings, WarningsBuilder};
use super::premises::PremiseCheck;
use super::unknown_value::UnknownValue;
use super::unread::Unwatched;
use super::warning::{GapEffect, LikelyReason, Severity, WarningSubject};
use super::{extenders, invalid_objects};
use crate::causes::outside::SkippedRequeue;
use crate::cluster::ClusterState;
use crate::cluster::dependencies::{Admission, Dependencies, Dependency, Lift, Need, claim_keys};
use crate::cluster::gaps::{GapEvidence, Gaps};
use crate::cluster::recorded::{
    ComparedVerdict, RecordedVerdict, VerdictAgreement, VerdictComparison, VerdictDifference,
    is_caused_by_pods, is_known_reason,
};
use crate::limits::{Limit, input};

/// Maximum number of pending pods that are evaluated to confirm that pods are missing.
const MAX_SAMPLES: usize = 8;
/// The owners whose selectors the scheduler uses for default topology spreading.
const SPREADING_OWNERS: [Kind; 3] = [Kind::ReplicaSet, Kind::StatefulSet, Kind::ReplicationController];

/// What an answer states about a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatedOutcome {
    /// The pod fits on a node.
    Scheduled,
    /// The pod gets no node, which makes the verdict negative.
    Unschedulable,
    /// The verdict changes with the pod's outcome in either direction.
    Counted,
    /// The answer mentions the pod, but its verdict does not depend on scheduling it.
    Unchanged,
}

/// What an answer covers apart from the outcomes of its pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aspect {
    /// The answer is about all pods, so it changes with pods that are missing or not created.
    AllPods,
    /// The answer is whether the pods fit, and does not depend on how the nodes are ranked.
    Feasibility,
    /// Pods are evicted.
    Evictions,
    /// Pods are added to existing workloads.
    Replicas,
    /// The answer depends on the specs of workloads: on how many pods they should have, or on how they roll out.
    Workloads,
    /// The answer predicts what the scheduler and the controllers do, if they run.
    ControlPlane,
    /// The cluster's verdicts belong beside the answer, also where they agree.
    RecordedVerdicts,
    /// The verdict is certain for a reason other than scheduling, such as a blocked eviction.
    Certain,
    /// The verdict is whether the expectations of a scenario are met. Its files are the whole cluster, so only a feature
    /// that is not simulated puts that in doubt.
    Expectations,
    /// The answer compares the cluster's version with this one, so it depends on both being supported.
    Version(SelectedVersion),
    /// The verdict depends on this version lacking a fix, although its patch release is unknown.
    MissingFix(SelectedVersion, Behavior),
}

/// The result of an analysis, as far as warnings depend on it.
#[derive(Debug)]
pub struct Answer<'a> {
    /// The state in which the outcomes hold.
    pub sandbox: &'a Sandbox,
    /// The pods that the answer is about.
    pub pods: Vec<(Arc<Pod>, StatedOutcome)>,
    /// What else the answer covers.
    pub aspects: Vec<Aspect>,
}

impl<'a> Answer<'a> {
    /// Creates an answer about one pod.
    pub fn for_pod(sandbox: &'a Sandbox, pod: Arc<Pod>, outcome: StatedOutcome) -> Self {
        Self { sandbox, pods: vec![(pod, outcome)], aspects: vec![Aspect::RecordedVerdicts] }
    }

    /// Creates the answer to whether one pod fits on any node.
    pub(crate) fn for_feasibility(sandbox: &'a Sandbox, pod: Arc<Pod>, outcome: StatedOutcome) -> Self {
        Self {
            sandbox,
            pods: vec![(pod, outcome)],
            aspects: vec![Aspect::RecordedVerdicts, Aspect::Feasibility],
        }
    }

    /// Creates the answer to whether all pending pods are scheduled, from the sandbox after a run.
    pub fn for_run(sandbox: &'a Sandbox, results: &[PodResult]) -> Self {
        let pods = results.iter().filter_map(|result| {
            let outcome =
                if result.node.is_some() { StatedOutcome::Scheduled } else { StatedOutcome::Unschedulable };
            Some((Arc::clone(sandbox.api().objects().pods.get(&result.pod)?), outcome))
        });
        Self { sandbox, pods: pods.collect(), aspects: vec![Aspect::AllPods, Aspect::RecordedVerdicts] }
    }

    /// Returns the warnings for the answer.
    ///
    /// Evaluates the pods of the answer that have a recorded verdict, or that are
    /// unschedulable and depend on a missing kind.
    pub fn warnings(&self) -> Warnings {
        self.warnings_after(&[])
    }

    /// Returns the warnings for an answer whose verdict depends on these actions of the simulation.
    pub(crate) fn warnings_after(&self, actions: &[Action<'_>]) -> Warnings {
        let PremiseCheck { mut warnings, unschedulable, .. } = self.evidence(actions);
        warnings.add_limits(self.limits(), self.sandbox.inventory());

        if self.has(Aspect::Expectations) {
            warnings.set_conclusive_except(|subject| {
                matches!(subject, WarningSubject::UnsimulatedFeature(_) | WarningSubject::UnknownValue(_))
            });
        } else if self.has(Aspect::Certain) || !unschedulable.is_empty() {
            // The question is whether all pods get a node, so one that certainly does not decides it.
            warnings.set_conclusive();
        }
        warnings
    }

    /// Returns the limits that follow from what the input and the configuration leave out.
    fn limits(&self) -> BTreeSet<Limit> {
        let inventory = self.sandbox.inventory();
        let placed = self
            .pods
            .iter()
            .filter(|(_, it)| matches!(it, StatedOutcome::Scheduled | StatedOutcome::Counted));
        let placed: Vec<&Pod> = placed.map(|(pod, _)| &**pod).collect();

        let mut limits = input::of_placing(inventory, placed.iter().copied());
        if self.has(Aspect::AllPods) || self.has(Aspect::Workloads) || !placed.is_empty() {
            limits.extend(input::of_objects(inventory));
        }
        limits
    }

    /// Returns what the input shows against the outcomes of the pods, and against these actions of the simulation.
    pub(crate) fn evidence(&self, actions: &[Action<'_>]) -> PremiseCheck<'a> {
        let inventory = self.sandbox.inventory();
        let snapshot = self.sandbox.as_loaded();
        let scheduler = snapshot.as_ref().map(|snapshot| &snapshot.scheduler);
        let objects = self.sandbox.api().objects();
        let loaded = scheduler.map_or(objects, Scheduler::objects);
        let mut review = Review {
            answer: self,
            scheduler,
            loaded,
            gaps: Gaps::find_again(
                loaded,
                inventory,
                &self.pods.iter().map(|(pod, _)| &pod.metadata.namespace).collect(),
                &snapshot.as_ref().map(|it| Arc::clone(&it.signs_of_gaps)).unwrap_or_default(),
            ),
            dependencies: Dependencies::new(objects).with_gates(self.sandbox.scheduler().gates()),
            owners: self.owners_with_pods_in(loaded),
            comparisons: BTreeMap::new(),
            last_evaluation: None,
            is_contradicted: false,
            builder: WarningsBuilder::default(),
        };
        review.confirm_missing_pods();

        let explicit = actions.iter().flat_map(|it| it.assumptions(objects, inventory));
        let assumptions: BTreeSet<Assumption> = explicit.chain(self.implied_assumptions(loaded)).collect();
        let unwatched = review.unwatched_needs(&assumptions);
        let mut doubted = BTreeMap::new();
        // Handwritten manifests define the whole cluster, so there is no evidence against them.
        if let Some(snapshot) = &snapshot {
            doubted = doubts(&assumptions, snapshot, self.sandbox);
            review.builder.assumptions = assumptions;
        }

        let mut unschedulable = BTreeSet::new();
        for (pod, outcome) in &self.pods {
            if review.check_pod(pod, *outcome) {
                unschedulable.insert(pod.key());
            }
        }
        review.add_doubts(doubted.values().cloned().collect());
        review.check_owners();
        review.check_aspects();
        review.check_eviction_policies();

        let mut builder = review.builder;
        builder.add_unread(&unwatched, inventory);
        if self.has(Aspect::Certain)
            || self.has(Aspect::Expectations)
            || !has_cluster_state(loaded, inventory)
        {
            builder.remove_suspicions();
        }
        builder.add_omissions(inventory);
        invalid_objects::add(&mut builder, inventory, Some(self));
        for aspect in &self.aspects {
            if let Aspect::Version(target) = aspect {
                builder.add_unsupported(Severity::Inconclusive, inventory.version);
                builder.add_unsupported(Severity::Inconclusive, Some(*target));
            }
            if let Aspect::MissingFix(target, fix) = *aspect {
                builder.add_general(Severity::Inconclusive, WarningSubject::UnknownPatch(target, fix));
            }
        }
        if self.has(Aspect::AllPods) {
            builder.add_unapplied(Severity::Inconclusive, inventory);
            // The pods of the objects in a snapshot are in the snapshot too.
            let known = snapshot.as_ref().map(|snapshot| &snapshot.inventory.not_simulated);
            let types = inventory.not_simulated.iter();
            let added = types.filter(|(name, n)| known.and_then(|known| known.get(*name)) != Some(*n));
            let added: Vec<String> = added.map(|(name, _)| name.clone()).collect();
            if !added.is_empty() {
                builder.add_general(Severity::Inconclusive, WarningSubject::NotSimulated(added));
            }
        }

        PremiseCheck { sandbox: self.sandbox, warnings: builder.finish(), doubted, unschedulable }
    }

    /// Returns the assumptions that follow from stating that an unbound pod can be scheduled, in addition to those of
    /// the simulation's actions.
    fn implied_assumptions(&self, loaded: &ObjectStore) -> impl Iterator<Item = Assumption> {
        let objects = self.sandbox.api().objects();
        let fitting = self
            .pods
            .iter()
            .filter(|(pod, outcome)| *outcome == StatedOutcome::Scheduled && !pod.is_assigned());

        // A sandbox binds a pod that an operator holds in the cluster.
        let was_held = |pod: &Pod| loaded.pods.get(&pod.key()).is_some_and(|it| hold::reported(it).is_some());
        let released = self.pods.iter().filter(move |(pod, _)| pod.is_assigned() && was_held(pod));

        // The diagnosis of a pod without a node covers its binding.
        fitting
            .flat_map(move |(pod, _)| Action::Binds(pod).assumptions(objects, self.sandbox.inventory()))
            .filter(|it| !matches!(it, Assumption::BindingSucceeds(_)))
            .chain(released.map(|(pod, _)| Assumption::BindingSucceeds(PodSource::of(pod))))
    }

    /// Returns the controllers of the answer's new pods that already have an equivalent pod in `loaded`, which shows
    /// that admission accepts such pods.
    fn owners_with_pods_in(&self, loaded: &ObjectStore) -> BTreeSet<OwnerKey<'_>> {
        let new = self.pods.iter().filter(|(pod, _)| !loaded.pods.contains_key(&pod.key()));
        let mut owners: BTreeMap<OwnerKey<'_>, &Pod> =
            new.filter_map(|(pod, _)| Some((owner_key(pod)?, &**pod))).collect();
        owners.retain(|&owner, new| {
            // The names of pods usually start with that of their controller, so the search starts there.
            let first = NamespacedName::new(owner.0, owner.2);
            let later =
                loaded.pods.range(first.clone()..).take_while(|(key, _)| key.namespace == first.namespace);
            let earlier = loaded.pods_in(&first.namespace).take_while(|pod| pod.metadata.name < first.name);
            later
                .map(|(_, pod)| pod)
                .chain(earlier)
                .any(|pod| owner_key(pod) == Some(owner) || is_equivalent_revision(pod, new))
        });
        owners.into_keys().collect()
    }

    pub(super) fn has(&self, aspect: Aspect) -> bool {
        self.aspects.contains(&aspect)
    }
}

/// A pod's namespace, and the kind and name of its controller.
type OwnerKey<'a> = (&'a str, &'a str, &'a str);

/// A dependency of a pod on a kind that is missing.
struct Gap {
    dependency: Dependency,
    evidence: GapEvidence,
}

impl Gap {
    /// Whether there is evidence that objects are missing which decide the pod's outcome.
    const fn is_decisive(&self) -> bool {
        match self.dependency.need {
            Need::Object(_) | Need::Required => true,
            Need::Optional => self.evidence.is_strong(),
            Need::Minor | Need::Ranking => false,
        }
    }

    fn lifts(&self, plugin: &str, reason: ReasonCode) -> bool {
        self.dependency.lifts.iter().any(|lift| match *lift {
            Lift::Plugin(name) => name == plugin,
            Lift::Reason(code) => code == reason,
        })
    }
}

/// The state of computing the warnings of one answer.
struct Review<'a> {
    answer: &'a Answer<'a>,
    /// The scheduler before it ran, if the input is a snapshot.
    scheduler: Option<&'a Scheduler>,
    /// The objects as they were loaded.
    loaded: &'a ObjectStore,
    gaps: Gaps<'a>,
    dependencies: Dependencies<'a>,
    /// The controllers that have both a loaded pod and a new one.
    owners: BTreeSet<OwnerKey<'a>>,
    /// The comparison for identical replicas, by controller and message.
    comparisons: BTreeMap<(OwnerKey<'a>, String), VerdictComparison>,
    /// The latest evaluation in the answer's state, for the next pod if that is an identical replica.
    last_evaluation: Option<(OwnerKey<'a>, Rc<PodEvaluation>)>,
    /// Whether the cluster's verdict for a pod of the answer has made it inconclusive.
    is_contradicted: bool,
    builder: WarningsBuilder,
}

impl<'a> Review<'a> {
    /// Checks a suspicion that the input lacks pods. It is confirmed if a Pending pod fits in the simulation although
    /// the cluster's scheduler rejected it because of other pods.
    fn confirm_missing_pods(&mut self) {
        let answer = self.answer;
        let needs_capacity = |(pod, outcome): &(Arc<Pod>, StatedOutcome)| {
            matches!(outcome, StatedOutcome::Scheduled | StatedOutcome::Counted)
                && self.recorded(pod).is_none()
        };
        if !answer.pods.iter().any(needs_capacity)
            || self.gaps.of_kind(Kind::Pod, None).is_none_or(GapEvidence::is_strong)
        {
            return;
        }

        let loaded = self.loaded;
        let inventory = answer.sandbox.inventory();
        let rejected = loaded
            .pods
            .unassigned()
            .values()
            .filter_map(|pod| Some((pod, RecordedVerdict::of(pod, inventory)?)));

        let mut seen = BTreeSet::new();
        for (pod, verdict) in
            rejected.filter(|(_, verdict)| seen.insert(verdict.message.clone())).take(MAX_SAMPLES)
        {
            let comparison = self.compare(pod, &verdict);
            if comparison.agreement == VerdictAgreement::Disagrees(VerdictDifference::Fits)
                && comparison.unmatched.iter().any(|reason| is_caused_by_pods(reason))
                && self.newer_node(&verdict).is_none()
            {
                return self.gaps.replace(Kind::Pod, GapEvidence::Rejected(pod.key()));
            }
        }
    }

    /// Returns what the verdict depends on, beyond the objects that a scheduler watches.
    fn unwatched_needs(&self, assumptions: &BTreeSet<Assumption>) -> BTreeSet<Unwatched> {
        let mut needs: BTreeSet<Unwatched> =
            assumptions.iter().flat_map(Unwatched::behind).copied().collect();
        if self.answer.has(Aspect::Workloads) {
            needs.insert(Unwatched::Workloads);
        }
        if self.answer.has(Aspect::ControlPlane)
            && assumptions.iter().any(|it| matches!(it, Assumption::SchedulerRuns(_)))
        {
            needs.insert(Unwatched::Leases);
        }

        for (pod, outcome) in &self.answer.pods {
            if *outcome != StatedOutcome::Unchanged && self.is_from_unknown_template(pod) {
                needs.insert(Unwatched::Workloads);
            }
            if matches!(outcome, StatedOutcome::Scheduled | StatedOutcome::Counted) {
                if assumptions.contains(&Assumption::AdmittedUnchanged(PodSource::of(pod))) {
                    needs.extend(Unwatched::classes_of(pod));
                }
                match self.admission(pod) {
                    Admission::Done => {}
                    Admission::Replica => needs.extend([Unwatched::Quotas]),
                    Admission::New => needs.extend([Unwatched::Quotas, Unwatched::LimitRanges]),
                }
            }
        }
        needs
    }

    /// Whether a new pod copies a running one, although its workload is changing, or could not be read and so may be.
    fn is_from_unknown_template(&self, pod: &Pod) -> bool {
        let Some(owner) = pod.metadata.controller() else { return false };
        if self.loaded.pods.get(&pod.key()).is_some_and(|old| old.uid() == pod.uid()) {
            return false;
        }

        let sandbox = self.answer.sandbox;
        let id =
            (owner.kind.as_str().into(), NamespacedName::new(&*pod.metadata.namespace, owner.name.as_str()));
        let is_unread = |owner: Owner<'_>| {
            let Owner::Workload(it) = owner else { return false };
            let kind = it.workload.kind_name();
            let has_failed =
                matches!(sandbox.inventory().coverage(kind), Coverage::Forbidden | Coverage::Unavailable);
            it.origin == WorkloadOrigin::Inferred && (has_failed || sandbox.inventory().has_lost(kind))
        };
        sandbox.inventory().changing_controllers.contains(&id)
            || sandbox.workloads().owners(pod).pop().is_some_and(is_unread)
    }

    /// Adds the doubts, except for those that another warning reports or explains.
    fn add_doubts(&mut self, doubts: BTreeSet<DoubtedAssumption>) {
        let lacks_pods = self.gaps.of_kind(Kind::Pod, None).is_some_and(GapEvidence::is_strong);
        let is_explained = self.is_contradicted || lacks_pods;
        let is_reported = |doubt: &DoubtedAssumption| {
            (is_explained && doubt.is_disagreement()) || (lacks_pods && doubt.is_about_missing_pods())
        };
        for doubt in doubts.into_iter().filter(|doubt| !is_reported(doubt)) {
            self.builder.add_general(Severity::Inconclusive, WarningSubject::Assumption(doubt));
        }
    }

    /// Adds the warnings for a pod. Returns whether it is unschedulable whatever the input lacks.
    fn check_pod(&mut self, pod: &'a Arc<Pod>, outcome: StatedOutcome) -> bool {
        let sandbox = self.answer.sandbox;

        let scheduler_name = &pod.spec.scheduler_name;
        let gaps = self.gaps_of(pod);
        let is_confirmed = outcome != StatedOutcome::Unchanged && self.check_verdict(pod, outcome, &gaps);
        if !sandbox.scheduler().has_profile(scheduler_name) {
            if outcome != StatedOutcome::Unchanged {
                let subject = WarningSubject::NotEvaluated(sandbox.scheduler().not_evaluated(scheduler_name));
                self.builder.add(Severity::Inconclusive, subject, GapEffect::MayDiffer, Some(pod.key()));
            }
            return false;
        }

        let is_open = outcome != StatedOutcome::Unchanged && !is_confirmed;
        let unsimulated = if is_open { self.unsimulated(pod) } else { None };
        let is_simulated = unsimulated.is_none();
        if let Some(subject) = unsimulated {
            self.builder.add(Severity::Inconclusive, subject, GapEffect::MayDiffer, Some(pod.key()));
        }

        if outcome == StatedOutcome::Scheduled
            && let Some(message) = extenders::rejection(sandbox, pod)
        {
            let subject = WarningSubject::ExtenderRejects(message);
            self.builder.add(Severity::Inconclusive, subject, GapEffect::MayNotFit, Some(pod.key()));
        }

        if let Some(how) = sandbox.inventory().approximations.get(scheduler_name) {
            self.builder.add_approximation(scheduler_name, how, Some(pod.key()));
        }

        for gap in &gaps {
            if let Need::Object(key) = &gap.dependency.need
                && !(is_confirmed && self.recorded(pod).is_some_and(|(_, verdict)| verdict.names(&key.name)))
            {
                self.add(pod, gap, Severity::Warning, GapEffect::MayDiffer);
            }
        }

        match outcome {
            StatedOutcome::Unchanged => {}
            StatedOutcome::Unschedulable => {
                return is_confirmed
                    || !pod.spec.scheduling_gates.is_empty()
                    || (!self.check_unschedulable(pod, &gaps) && is_simulated);
            }
            StatedOutcome::Scheduled | StatedOutcome::Counted => {
                for gap in &gaps {
                    match (gap.is_decisive(), outcome) {
                        (true, StatedOutcome::Counted) => {
                            self.add(pod, gap, Severity::Inconclusive, GapEffect::MayDiffer)
                        }
                        (true, _) if gap.dependency.may_reject => {
                            self.add(pod, gap, Severity::Inconclusive, GapEffect::MayNotFit);
                        }
                        _ if matches!(gap.dependency.need, Need::Ranking)
                            && self.answer.has(Aspect::Feasibility) => {}
                        _ if self.can_change_answer(gap, outcome) => {
                            self.add(pod, gap, Severity::Note, GapEffect::MayDiffer)
                        }
                        _ => self.add(pod, gap, Severity::Detail, GapEffect::MayDiffer),
                    }
                }
            }
        }
        false
    }

    /// Returns something that decides about a pod, and that the simulation does not reproduce.
    fn unsimulated(&self, pod: &Pod) -> Option<WarningSubject> {
        let sandbox = self.answer.sandbox;
        if let Some(feature) = Feature::unsimulated(pod, sandbox) {
            return Some(WarningSubject::UnsimulatedFeature(feature));
        }
        UnknownValue::in_pod(pod)
            .or_else(|| self.unknown_value_in_owners(pod))
            .map(WarningSubject::UnknownValue)
    }

    fn unknown_value_in_owners(&self, pod: &Pod) -> Option<UnknownValue> {
        // No simulated controller has created a pod of a snapshot.
        let loaded = self.scheduler.and_then(|it| it.objects().pods.get(&pod.key()));
        if loaded.is_some_and(|it| it.uid() == pod.uid()) {
            return None;
        }

        let sandbox = self.answer.sandbox;
        sandbox.workloads().owners(pod).into_iter().find_map(|owner| {
            let Owner::Workload(owner) = owner else { return None };
            let strategy = UnknownValue::in_strategy(owner.workload, sandbox);
            strategy
                .filter(|_| self.answer.has(Aspect::Workloads))
                .or_else(|| UnknownValue::in_policies(owner.workload))
        })
    }

    /// Adds the budgets that cover a pod which is not ready, and whose policy for such pods is unknown.
    fn check_eviction_policies(&mut self) {
        if !self.answer.has(Aspect::Evictions) {
            return;
        }

        for budget in self.loaded.pod_disruption_budgets.values() {
            let Some(value) = UnknownValue::in_budget(budget) else { continue };
            if covered_pods(self.loaded, budget).iter().any(|pod| pod.readiness() == PodReadiness::NotReady) {
                self.builder.add_general(Severity::Inconclusive, WarningSubject::UnknownValue(value));
            }
        }
    }

    fn add(&mut self, pod: &Pod, gap: &Gap, severity: Severity, effect: GapEffect) {
        let subject = WarningSubject::Missing(gap.dependency.kind, gap.evidence.clone());
        self.builder.add(severity, subject, effect, Some(pod.key()));
    }

    /// Returns the dependencies of a pod on kinds that are missing.
    fn gaps_of(&self, pod: &Pod) -> Vec<Gap> {
        let mut dependencies = self.dependencies.of(pod, self.admission(pod));

        // A StatefulSet creates the claims that the input lacks, although the cluster may have them, and their volumes.
        let claims = &self.answer.sandbox.api().objects().persistent_volume_claims;
        let is_created =
            |key| claims.contains_key(&key) && !self.loaded.persistent_volume_claims.contains_key(&key);
        if claim_keys(pod).any(is_created) {
            let kind = Kind::PersistentVolumeClaim;
            dependencies.push(Dependency {
                kind,
                need: Need::Optional,
                may_reject: true,
                lifts: &[],
                is_local: true,
            });
        }

        let gaps = dependencies.into_iter().filter_map(|dependency| {
            let evidence = match &dependency.need {
                // The simulation deleted the object.
                Need::Object(key) if self.loaded.get(dependency.kind, key).is_some() => None,
                Need::Object(key) => self.gaps.of_object(dependency.kind, key),
                _ => {
                    self.gaps.of_kind(dependency.kind, dependency.is_local.then_some(&pod.metadata.namespace))
                }
            };
            Some(Gap { evidence: evidence?.clone(), dependency })
        });
        gaps.collect()
    }

    fn admission(&self, pod: &Pod) -> Admission {
        let is_admitted = match self.loaded.pods.get(&pod.key()) {
            Some(pod) => {
                let inventory = self.answer.sandbox.inventory();
                let is_stored = inventory.has_only_watches
                    || inventory.pending_pod(pod).is_some_and(|it| it.created.is_some());
                is_stored
                    || pod.is_assigned()
                    || pod.metadata.controller().is_some()
                    || !pod.status.conditions.is_empty()
            }
            None => owner_key(pod).is_some_and(|owner| self.owners.contains(&owner)),
        };

        match (is_admitted, self.answer.has(Aspect::Replicas)) {
            (false, _) => Admission::New,
            (true, true) => Admission::Replica,
            (true, false) => Admission::Done,
        }
    }

    /// Adds the gaps that could make an unschedulable pod fit. Returns whether there is evidence for one.
    fn check_unschedulable(&mut self, pod: &'a Arc<Pod>, gaps: &[Gap]) -> bool {
        let may_help = |gap: &&Gap| match gap.dependency.kind {
            Kind::Node => true,
            Kind::Pod => {
                pod.spec.affinity.as_ref().is_some_and(|affinity| affinity.pod_affinity.is_some())
                    || !pod.spec.topology_spread_constraints.is_empty()
                    || pod.pod_group_name().is_some()
                    || claim_keys(pod).next().is_some()
            }
            _ => !gap.dependency.lifts.is_empty(),
        };

        let candidates: Vec<&Gap> = gaps.iter().filter(may_help).collect();
        if candidates.is_empty() {
            return false;
        }

        let Some(evaluation) = self.evaluate(pod) else { return false };
        for gap in helpful_gaps(pod, &evaluation, &candidates) {
            self.add(pod, gap, Severity::Note, GapEffect::MayFit);
        }

        let decisive: Vec<&Gap> = candidates.into_iter().filter(|gap| gap.is_decisive()).collect();
        let helpful = helpful_gaps(pod, &evaluation, &decisive);
        for gap in &helpful {
            self.add(pod, gap, Severity::Inconclusive, GapEffect::MayFit);
        }
        !helpful.is_empty()
    }

    /// Evaluates a pod in the answer's state.
    fn evaluate(&mut self, pod: &'a Arc<Pod>) -> Option<Rc<PodEvaluation>> {
        let replicas = replica_key(pod);
        if let Some((_, evaluation)) = self.last_evaluation.as_ref().filter(|(key, _)| Some(*key) == replicas)
        {
            return Some(Rc::clone(evaluation));
        }
        let evaluation = Rc::new(self.answer.sandbox.scheduler().evaluate_fully(pod, None)?);
        self.last_evaluation = replicas.map(|key| (key, Rc::clone(&evaluation)));
        Some(evaluation)
    }

    /// Returns a pod as it was loaded, with its recorded verdict.
    fn recorded(&self, pod: &Pod) -> Option<(&'a Arc<Pod>, RecordedVerdict)> {
        let loaded =
            self.scheduler?.objects().pods.get(&pod.key()).filter(|loaded| loaded.uid() == pod.uid())?;
        Some((loaded, RecordedVerdict::of(loaded, self.answer.sandbox.inventory())?))
    }

    /// Whether what may be missing could change the answer about a pod that fits.
    fn can_change_answer(&self, gap: &Gap, outcome: StatedOutcome) -> bool {
        match gap.dependency.need {
            Need::Minor => false,
            // Scores matter if the answer is the node of one pod.
            Need::Ranking => !self.answer.has(Aspect::AllPods) && !self.answer.has(Aspect::Replicas),
            _ => gap.dependency.may_reject || matches!(outcome, StatedOutcome::Counted),
        }
    }

    /// Compares the simulation with a pod's recorded verdict. Returns whether that confirms its rejection.
    fn check_verdict(&mut self, pod: &Pod, outcome: StatedOutcome, gaps: &[Gap]) -> bool {
        let Some((pod, recorded)) = self.recorded(pod) else { return false };
        let mut comparison = self.compare(pod, &recorded);

        // A member of a group may fit alone although its group does not.
        if pod.pod_group_name().is_some()
            && outcome == StatedOutcome::Unschedulable
            && !comparison.is_confirmed
        {
            comparison.agreement = VerdictAgreement::NotCompared;
        }

        // The message is about an earlier state, in which the simulation rejects the pod too.
        if comparison.agreement == VerdictAgreement::Disagrees(VerdictDifference::Fits)
            && let Some(loaded) = self.scheduler
            && SkippedRequeue::in_cluster(loaded, self.answer.sandbox.inventory(), &pod.key()).is_some()
        {
            comparison.agreement = VerdictAgreement::NotCompared;
        }

        if let VerdictAgreement::Disagrees(difference) = comparison.agreement {
            let is_contradicted = matches!(difference, VerdictDifference::Fits | VerdictDifference::Preempts)
                || !comparison.unmatched.is_empty();
            let is_decisive = is_contradicted && outcome != StatedOutcome::Unschedulable;
            self.is_contradicted |= is_decisive;
            let severity = if is_decisive { Severity::Inconclusive } else { Severity::Warning };
            let reasons = self.likely_reasons(&recorded, &comparison, gaps);
            self.builder.add(
                severity,
                WarningSubject::Disagreement(difference, reasons),
                GapEffect::MayDiffer,
                Some(pod.key()),
            );
        }

        if self.answer.has(Aspect::RecordedVerdicts) || comparison.agreement != VerdictAgreement::Agrees {
            self.builder.verdicts.push(ComparedVerdict {
                pod: pod.key(),
                recorded,
                agreement: comparison.agreement,
            });
        }
        comparison.is_confirmed
    }

    /// Compares the verdict of a loaded pod with its evaluation in the loaded state.
    fn compare(&mut self, pod: &'a Arc<Pod>, verdict: &RecordedVerdict) -> VerdictComparison {
        let key = replica_key(pod).map(|key| (key, verdict.message.clone()));
        if let Some(comparison) = key.as_ref().and_then(|key| self.comparisons.get(key)) {
            return comparison.clone();
        }

        let is_nominated = !pod.status.nominated_node_name.is_empty();
        let evaluation = self.scheduler.and_then(|scheduler| {
            if verdict.denies_preemption() && !is_nominated {
                scheduler.evaluate_fully_with_post_filter(pod)
            } else {
                scheduler.evaluate_fully(pod, None)
            }
        });

        let not_compared = VerdictComparison {
            agreement: VerdictAgreement::NotCompared,
            is_confirmed: false,
            unmatched: Vec::new(),
        };
        let Some(mut evaluation) = evaluation else { return not_compared };

        // A pod is not attempted again for a new node that rejects it too.
        if evaluation.n_feasible == 0 {
            let joined = self.nodes_joined_after(verdict);
            evaluation.nodes.retain(|node| !joined.contains(&node.node));
        }
        let comparison = verdict.compare(&evaluation);

        // The message of a nominated pod predates its preemption, and an evaluation calls no extenders.
        let is_from_extender = ClusterState::of(self.answer.sandbox).calls_extenders()
            && comparison.unmatched.iter().any(|reason| !is_known_reason(reason));
        if comparison.agreement != VerdictAgreement::Agrees && is_nominated || is_from_extender {
            return not_compared;
        }

        if let Some(key) = key {
            self.comparisons.insert(key, comparison.clone());
        }
        comparison
    }

    /// Returns the newest nodes that a verdict does not count, if they were created after it.
    fn nodes_joined_after(&self, verdict: &RecordedVerdict) -> BTreeSet<Str> {
        let n_uncounted = verdict.n_nodes().map_or(0, |n| self.loaded.nodes.len().saturating_sub(n));
        if n_uncounted == 0 || verdict.at.is_none() {
            return BTreeSet::new();
        }
        let mut newer: Vec<_> =
            self.loaded.nodes.values().filter(|node| node.metadata.creation_timestamp > verdict.at).collect();
        newer.sort_by_key(|node| node.metadata.creation_timestamp);
        newer.into_iter().rev().take(n_uncounted).map(|node| node.name().clone()).collect()
    }

    fn likely_reasons(
        &self,
        verdict: &RecordedVerdict,
        comparison: &VerdictComparison,
        gaps: &[Gap],
    ) -> Vec<LikelyReason> {
        let mut reasons = Vec::new();
        let loaded = self.loaded.nodes.len();
        if let Some(recorded) = verdict.n_nodes().filter(|recorded| *recorded != loaded) {
            reasons.push(LikelyReason::NodeCount { recorded, loaded });
        }
        if comparison.agreement == VerdictAgreement::Disagrees(VerdictDifference::NodeCount) {
            return reasons;
        }

        reasons.extend(self.newer_node(verdict));
        let unmatched = |phrases: &[&str]| {
            comparison.unmatched.iter().any(|reason| phrases.iter().any(|phrase| reason.contains(phrase)))
        };

        for gap in gaps {
            let kind = gap.dependency.kind;
            let is_likely = match (&gap.dependency.need, kind) {
                (_, Kind::Node) => false,
                (_, Kind::Pod) => {
                    !comparison.is_confirmed && comparison.unmatched.is_empty()
                        || comparison.unmatched.iter().any(|reason| is_caused_by_pods(reason))
                        || comparison.agreement == VerdictAgreement::Disagrees(VerdictDifference::Preempts)
                }
                (Need::Object(_) | Need::Required, _) => true,
                (_, Kind::CSINode | Kind::VolumeAttachment) => unmatched(&["max volume count"]),
                (_, Kind::CSIDriver) => unmatched(&["enough free storage", "CSI driver"]),
                (_, Kind::ResourceClaim) => unmatched(&["cannot allocate"]),
                (_, Kind::Service) => unmatched(&["topology spread"]),
                _ => false,
            };
            let reason = LikelyReason::Missing(kind, gap.evidence.clone());
            if is_likely && !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }

        let unknown = comparison.unmatched.iter().find(|reason| !is_known_reason(reason));
        let inventory = self.answer.sandbox.inventory();
        if inventory.omitted_plugins.is_empty() && !inventory.omitted_extenders.is_empty() {
            reasons.extend(unknown.cloned().map(LikelyReason::OmittedExtender));
        } else {
            reasons.extend(unknown.cloned().map(LikelyReason::UnknownReason));
        }

        if reasons.is_empty() {
            reasons.push(LikelyReason::ChangeOrConfiguration);
        }
        reasons
    }

    /// Returns a node that was created or became ready after a verdict.
    fn newer_node(&self, verdict: &RecordedVerdict) -> Option<LikelyReason> {
        let at = verdict.at?;
        let is_newer = |time: Option<Time>| time > Some(at);
        let node = self.loaded.nodes.values().find(|node| {
            let mut ready =
                node.status.conditions.iter().filter(|it| it.type_ == "Ready" && it.status == "True");
            is_newer(node.metadata.creation_timestamp)
                || ready.any(|ready| is_newer(ready.last_transition_time))
        })?;
        // The time of a condition is that of the first rejection, and proves nothing about a later message.
        let is_older =
            verdict.is_from_event || verdict.n_nodes().is_some_and(|n| n < self.loaded.nodes.len());
        is_older.then(|| LikelyReason::NewerNode(node.name().clone()))
    }

    /// Adds a note about the missing owners of pods that the simulation places.
    fn check_owners(&mut self) {
        let sandbox = self.answer.sandbox;
        let inventory = sandbox.inventory();
        if !inventory.is_snapshot {
            return;
        }

        let mut kinds = BTreeSet::new();
        let mut pods = BTreeSet::new();
        let placed = self.answer.pods.iter().filter(|(_, outcome)| *outcome == StatedOutcome::Scheduled);
        for (pod, _) in placed {
            let missing = sandbox.workloads().owners(pod).into_iter().filter_map(|owner| match owner {
                Owner::Workload(owner) => {
                    (owner.origin == WorkloadOrigin::Inferred).then(|| owner.workload.kind_name().to_owned())
                }
                // Without controllers, as in a live session, no workload is inferred in advance.
                Owner::Unknown(reference) => {
                    let kind = SPREADING_OWNERS.into_iter().find(|kind| kind.as_str() == reference.kind)?;
                    let key = NamespacedName::new(pod.metadata.namespace.clone(), reference.name.as_str());
                    sandbox.api().objects().get(kind, &key).is_none().then(|| reference.kind.clone())
                }
            });
            for kind in missing.filter(|kind| *inventory.coverage(kind) != Coverage::Listed) {
                kinds.insert(kind);
                pods.insert(pod.key());
            }
        }

        let subject = WarningSubject::InferredOwners(kinds.into_iter().collect());
        for pod in pods {
            self.builder.add(Severity::Detail, subject.clone(), GapEffect::MayDiffer, Some(pod));
        }
    }

    /// Returns the loaded pods that the simulation has deleted or replaced.
    fn removed_pods(&self) -> impl Iterator<Item = &'a Arc<Pod>> {
        let current = &self.answer.sandbox.api().objects().pods;
        let remains = |pod: &Pod| {
            current.get(&pod.key()).is_some_and(|it| it.uid() == pod.uid() && !it.is_terminating())
        };
        self.loaded.pods.values().filter(move |pod| !pod.is_terminating() && !remains(pod))
    }

    /// Adds the gaps that affect the answer as a whole.
    fn check_aspects(&mut self) {
        for (aspect, kind) in [(Aspect::AllPods, Kind::Pod), (Aspect::Evictions, Kind::PodDisruptionBudget)] {
            if !self.answer.has(aspect) {
                continue;
            }
            let Some(evidence) = self.gaps.of_kind(kind, None) else { continue };

            // The verdict of a drain already states that the input has no budgets.
            if aspect == Aspect::Evictions && *evidence == GapEvidence::Absent {
                continue;
            }

            // A budget protects only the pods of its own namespace.
            if aspect == Aspect::Evictions
                && let GapEvidence::Namespaces { listed, .. } = evidence
                && self.removed_pods().all(|pod| listed.contains(&pod.metadata.namespace))
            {
                continue;
            }

            // An answer about all pods of a snapshot without any is no answer.
            let is_vacuous = kind == Kind::Pod && self.loaded.pods.is_empty() && self.answer.pods.is_empty();
            let severity =
                if evidence.is_strong() || is_vacuous { Severity::Inconclusive } else { Severity::Note };
            self.builder.add_general(severity, WarningSubject::Missing(kind, evidence.clone()));
        }
    }
}

/// Whether an input has anything that only a running cluster produces. Without that, it may be written by hand
/// although its pods have owners.
fn has_cluster_state(objects: &ObjectStore, inventory: &Inventory) -> bool {
    inventory.captured_at.is_some()
        || !inventory.kubelet_versions.is_empty()
        || inventory
            .kinds
            .values()
            .any(|coverage| !matches!(coverage, Coverage::Absent | Coverage::Present | Coverage::NotRead))
        || objects.pods.has_ready_conditions()
        || objects.pods.unassigned().values().any(|pod| RecordedVerdict::of(pod, inventory).is_some())
}

fn owner_key(pod: &Pod) -> Option<OwnerKey<'_>> {
    let owner = pod.metadata.controller()?;
    Some((&*pod.metadata.namespace, owner.kind.as_str(), owner.name.as_str()))
}

/// Whether two pods belong to one Deployment, and are equal in what LimitRanges and classes apply to.
fn is_equivalent_revision(a: &Pod, b: &Pod) -> bool {
    fn deployment(pod: &Pod) -> Option<&str> {
        let (_, _, name) = owner_key(pod).filter(|(_, kind, _)| *kind == "ReplicaSet")?;
        Some(name.rsplit_once('-')?.0)
    }
    fn resources(pod: &Pod) -> impl Iterator<Item = &ResourceRequirements> {
        pod.spec.init_containers.iter().chain(pod.spec.containers.iter()).map(|it| &*it.resources)
    }
    deployment(a).is_some_and(|name| deployment(b) == Some(name))
        && resources(a).eq(resources(b))
        && a.spec.runtime_class_name == b.spec.runtime_class_name
        && a.spec.priority_class_name == b.spec.priority_class_name
}

/// Returns a key that is equal for pods with the same evaluation, or `None` if the pod is unique.
fn replica_key(pod: &Pod) -> Option<OwnerKey<'_>> {
    let is_unique = claim_keys(pod).next().is_some()
        || !pod.spec.resource_claims.is_empty()
        || !pod.status.nominated_node_name.is_empty();
    owner_key(pod)
        .filter(|(_, kind, _)| !is_unique && matches!(*kind, "ReplicaSet" | "ReplicationController" | "Job"))
}

/// Returns the gaps that together could remove all rejections of some node, or provide another node.
fn helpful_gaps<'g>(pod: &Pod, evaluation: &PodEvaluation, gaps: &[&'g Gap]) -> Vec<&'g Gap> {
    let lifting = |plugin: &str, status: &Status| -> Option<BTreeSet<usize>> {
        let mut found = BTreeSet::new();
        let without_reason = status.reasons().is_empty().then(|| status.reason_code(plugin));
        for reason in status.reasons().iter().map(|reason| reason.code(plugin)).chain(without_reason) {
            let lifting: Vec<usize> = (0..gaps.len()).filter(|i| gaps[*i].lifts(plugin, reason)).collect();
            if lifting.is_empty() {
                return None;
            }
            found.extend(lifting);
        }
        Some(found)
    };

    let mut helpful = BTreeSet::new();
    let may_preempt = pod.spec.preemption_policy.as_deref() != Some("Never");
    // If no filter holds the pod back, it waits for its group or for a claim.
    let is_awaited = |gap: &Gap| match gap.dependency.need {
        Need::Object(_) => true,
        _ => {
            pod.pod_group_name().is_some()
                && gap.dependency.lifts.contains(&Lift::Plugin(names::GANG_SCHEDULING))
        }
    };
    let awaited: BTreeSet<usize> = (0..gaps.len()).filter(|i| is_awaited(gaps[*i])).collect();

    for node in &evaluation.nodes {
        let mut needed = awaited.clone();
        let mut needs_victims = false;
        let may_be_open =
            node.rejections.iter().all(|rejection| match lifting(rejection.plugin, &rejection.status) {
                Some(found) => {
                    needed.extend(found);
                    true
                }
                None => {
                    needs_victims = true;
                    may_preempt && rejection.status.code() == Code::Unschedulable
                }
            });

        let has_victims = || {
            let mut pods = evaluation.trace.snapshot.get(&node.node).into_iter().flat_map(|info| info.pods());
            pods.any(|other| other.pod.priority() < pod.priority())
        };
        if may_be_open && !needed.is_subset(&helpful) && (!needs_victims || has_victims()) {
            helpful.extend(needed);
        }
    }

    let is_known = |name: &str| evaluation.trace.snapshot.get(name).is_some();
    let may_fit_elsewhere = evaluation.nodes.is_empty()
        || evaluation.pre_filter.iter().all(|verdict| {
            let is_pinned =
                verdict.node_names.as_ref().is_some_and(|names| names.iter().all(|it| is_known(it)));
            !is_pinned
                && (!verdict.status.is_rejected() || lifting(verdict.plugin, &verdict.status).is_some())
        });
    if may_fit_elsewhere {
        helpful.extend((0..gaps.len()).filter(|i| gaps[*i].dependency.kind == Kind::Node));
    }
    helpful.into_iter().map(|i| gaps[i]).collect()
}
