//! Answers `explain` for one state of a cluster, in every front end.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::job::JobHandle;

use super::build::{EXTENDERS_NOTE, explain};
use super::codes::PodStatus;
use super::deciding::add_decision;
use super::document::{write_explanation, write_history};
use super::history::{HistoryError, HistoryQuery, HistoryReport, NotRebuilt, explain_from_events};
use super::model::{Explanation, SCHEMA};
use super::summary::Summary;
use super::turn::Turn;
use crate::analysis::{Analysis as _, AnalysisError};
use crate::causes::{MissingPods, missing_pods};
use crate::cluster::ClusterState;
use crate::diagnosis::diagnose;
use crate::document::Document;
use crate::explain::MissingPodsReport;
use crate::instruction::NextStep;
use crate::limits::input;
use crate::past::Past;
use crate::pending::{PendingQuery, PendingReason, PendingReport};
use crate::placement::PlacementReport;
use crate::subject::Subject;
use crate::warnings::{Answer, Aspect, Checked, StatedOutcome, Warnings};
use crate::wording::counted;

const ALONE_NOTE: &str =
    "The results for single nodes are for the pod alone. --run schedules the other Pending pods first.";
const PREDICTION_NOTE: &str = "This is a prediction, not a decision of the cluster's scheduler.";
const CHOICE_NOTE: &str = "Other Pending pods can change the choice of node.";

/// Why a pod is Pending, or why it is on its node.
#[derive(Clone, Debug)]
pub struct ExplainQuery {
    /// What to explain.
    pub subject: Subject,
    /// A node to compare with the selected one.
    pub against: Option<Str>,
    /// Whether the report has the results of every plugin for every node, which take longer than the diagnosis.
    pub is_detailed: bool,
    /// The report of `pending` for the same state, if the caller has it. Otherwise it is made if it matters.
    pub competition: Option<Arc<PendingReport>>,
}

/// The answer to an [`ExplainQuery`], or to a [`HistoryQuery`].
#[derive(Clone, Debug)]
pub enum ExplainReport {
    /// The state of a pod or a workload now.
    Present(Box<PresentReport>),
    /// What happened to it.
    Past(Box<HistoryReport>),
}

/// The state of a pod or a workload now.
#[derive(Clone, Debug)]
pub struct PresentReport {
    /// The report.
    pub explanation: Explanation,
    /// Why it may not hold in the cluster.
    pub warnings: Warnings,
    /// The pod that was evaluated, or `None` if the pods are not created.
    pub pod: Option<Arc<Pod>>,
    /// What follows from the cause of pods that are not created.
    pub next_step: Option<NextStep>,
    /// Why the Events of a snapshot do not show the real decision for a bound pod.
    pub not_rebuilt: Option<NotRebuilt>,
}

impl PresentReport {
    /// Returns whether the pod has or gets a node, or `None` if that is inconclusive.
    pub fn passes(&self) -> Option<bool> {
        let summary = &self.explanation.diagnosis;
        Checked::new(summary.is_placed || summary.preempts, &self.warnings).verdict()
    }

    /// States that the result for a Pending pod is not that of the cluster's scheduler, which the source has only observed.
    /// Returns whether the pod is Pending.
    pub fn mark_prediction(&mut self) -> bool {
        let is_pending = self.pod.as_ref().is_some_and(|pod| !pod.is_assigned());
        self.explanation.diagnosis.remarks.extend(is_pending.then(|| PREDICTION_NOTE.to_owned()));
        is_pending
    }
}

impl ExplainReport {
    /// Returns whether the subject has or gets its node, or `None` if that is inconclusive.
    pub fn passes(&self) -> Option<bool> {
        match self {
            Self::Present(report) => report.passes(),
            Self::Past(report) => report.passes(),
        }
    }

    /// Returns the report in the form that has a JSON schema.
    pub fn explanation(&self) -> &Explanation {
        match self {
            Self::Present(report) => &report.explanation,
            Self::Past(report) => &report.explanation,
        }
    }

    /// Returns why the report may not hold in the cluster.
    pub fn warnings(&self) -> &Warnings {
        match self {
            Self::Present(report) => &report.warnings,
            Self::Past(report) => &report.warnings,
        }
    }

    /// Returns the events of a workload with this answer about its present: the cause of its Pending pods, or else why its pods
    /// are on their nodes.
    pub(super) fn with_events(self, mut events: HistoryReport) -> HistoryReport {
        let Self::Present(present) = self else { return events };
        let Summary { headline, cause, placement, deciding, .. } = present.explanation.diagnosis;

        let summary = &mut events.explanation.diagnosis;
        if cause.is_some() {
            summary.remarks.push(headline);
            summary.is_placed = false;
        }
        summary.cause = cause;
        summary.placement = placement.filter(|placement| placement.cause.is_some());
        summary.deciding = deciding;

        events.warnings.merge(present.warnings);
        events
    }

    /// Adds the report, without its warnings. Only a full document has more than `max_events`.
    pub fn write(&self, out: &mut Document, max_events: usize) {
        match self {
            Self::Present(report) => write_explanation(out, &report.explanation),
            Self::Past(report) => write_history(out, &report.explanation, max_events),
        }
    }
}

impl ExplainQuery {
    /// Creates a query for the summary alone.
    pub const fn new(subject: Subject) -> Self {
        Self { subject, against: None, is_detailed: false, competition: None }
    }

    /// Runs the query on the cluster in which its subject was resolved. `past` must be the history of that same
    /// cluster.
    ///
    /// # Errors
    /// Returns an error if the pod or the node to compare with does not exist, or the job is canceled.
    pub fn run(
        &self,
        cluster: ClusterState<'_>,
        past: &Past<'_>,
        job: &JobHandle,
    ) -> Result<ExplainReport, HistoryError> {
        let key = match &self.subject {
            Subject::Missing(missing) => return Ok(of_missing_pods(cluster, MissingPods::clone(missing))),
            Subject::Ended(key) => {
                let report = explain_from_events(cluster.sandbox, &self.history_query(key))?;
                let report = report.map_err(|_| AnalysisError::PodNotFound(key.clone()))?;
                return Ok(ExplainReport::Past(Box::new(report)));
            }
            Subject::Pod(key) | Subject::Replica(key) | Subject::Hypothetical(key) => key,
        };
        let pod = cluster.objects().pods.get(key).ok_or_else(|| AnalysisError::PodNotFound(key.clone()))?;

        let mut report = self.evaluate(cluster, pod, job)?;
        let summary = &mut report.explanation.diagnosis;
        if matches!(self.subject, Subject::Replica(_)) {
            let workload = cluster.workload_of(pod);
            let mut missing = missing_pods(cluster.sandbox, Some(&key.namespace)).into_iter();
            if let Some(missing) = missing.find(|it| it.workload == workload) {
                summary.add_missing_pods(cluster, missing);
            }
        }

        if pod.is_assigned() && summary.is_placed && self.against.is_none() {
            let placement = PlacementReport::of(cluster, pod, past, job)?;
            summary.add_placement(placement, matches!(self.subject, Subject::Replica(_)));
            add_decision(summary, cluster, pod, past)?;
        }

        let is_decided = matches!(self.subject, Subject::Pod(_)) && pod.is_assigned() && !pod.is_static();
        if is_decided && summary.cause.is_none() && cluster.inventory.is_snapshot {
            return self.with_real_decision(cluster, key, report);
        }
        Ok(ExplainReport::Present(Box::new(report)))
    }

    /// Diagnoses the pod alone, and then among the other Pending pods, which can take its room.
    fn evaluate(
        &self,
        cluster: ClusterState<'_>,
        pod: &Arc<Pod>,
        job: &JobHandle,
    ) -> Result<PresentReport, AnalysisError> {
        let key = pod.key();
        let mut explanation = self.diagnose(cluster, pod)?;

        let competition = match &self.competition {
            _ if !explanation.diagnosis.expects_node => Arc::default(),
            Some(known) => Arc::clone(known),
            None => Arc::new(PendingQuery::default().run(cluster.sandbox, job)?),
        };
        let is_displaced =
            competition.find(&key).is_some_and(|(_, it)| matches!(*it.reason, PendingReason::Displaced(_)));
        let warnings = self.warnings(cluster, pod, &explanation.diagnosis, is_displaced);

        let has_choice =
            !pod.is_assigned() && explanation.diagnosis.is_placed && explanation.diagnosis.feasible > 1;
        if is_displaced {
            explanation.status = PodStatus::Pending;
            explanation.notes.push(ALONE_NOTE.to_owned());
        } else if has_choice && cluster.scheduler.n_pending() > 1 {
            self.follow_queue(&mut explanation, cluster, pod, &competition, job)?;
        }
        self.word_for_subject(&mut explanation, cluster, pod, &competition);

        // The details have these among their notes.
        let remarks = &mut explanation.diagnosis.remarks;
        if !self.is_detailed && cluster.calls_extenders() && !pod.is_assigned() {
            remarks.push(EXTENDERS_NOTE.to_owned());
        }
        if !self.is_detailed && is_displaced && self.against.is_some() {
            remarks.push(ALONE_NOTE.to_owned());
        }

        let pod = Some(Arc::clone(pod));
        Ok(PresentReport { explanation, warnings, pod, next_step: None, not_rebuilt: None })
    }

    fn diagnose(&self, cluster: ClusterState<'_>, pod: &Arc<Pod>) -> Result<Explanation, AnalysisError> {
        if self.is_detailed || self.against.is_some() {
            return explain(cluster, &pod.key(), self.against.as_ref());
        }
        Ok(Explanation { diagnosis: Summary::new(pod, &diagnose(cluster, pod)), ..Explanation::default() })
    }

    /// Replaces the explanation for the pod alone with that of its turn, in which the scheduler may select another node.
    fn follow_queue(
        &self,
        explanation: &mut Explanation,
        cluster: ClusterState<'_>,
        pod: &Arc<Pod>,
        competition: &PendingReport,
        job: &JobHandle,
    ) -> Result<(), AnalysisError> {
        let mut listed = competition.groups.iter().flat_map(|group| &group.pods);
        let has_rivals = listed.any(|other| other.key != pod.key() && other.reason.is_schedulable());

        match Turn::of(cluster.sandbox, pod, job) {
            Some(Turn { n_ahead: 0, .. }) => {}
            Some(Turn { sandbox, n_ahead }) => {
                *explanation = self.diagnose(ClusterState::of(&sandbox), pod)?;
                let remark = format!("That is after {} ahead of it in the queue.", counted(n_ahead, "pod"));
                explanation.diagnosis.remarks.extend(has_rivals.then_some(remark));
            }
            None => explanation.diagnosis.remarks.extend(has_rivals.then(|| CHOICE_NOTE.to_owned())),
        }
        Ok(())
    }

    fn warnings(
        &self,
        cluster: ClusterState<'_>,
        pod: &Arc<Pod>,
        summary: &Summary,
        is_displaced: bool,
    ) -> Warnings {
        let outcome = if is_displaced { StatedOutcome::Unschedulable } else { summary.outcome_of(pod) };
        let mut answer = Answer::for_pod(cluster.sandbox, Arc::clone(pod), outcome);

        // That a workload is fine also says that it lacks no pod.
        if matches!(self.subject, Subject::Replica(_)) && summary.is_placed && !is_displaced {
            answer.aspects.push(Aspect::Workloads);
        }

        let mut warnings = answer.warnings();
        if summary.preempts && !is_displaced {
            let limits = input::of_placing(cluster.inventory, [&**pod])
                .into_iter()
                .chain(input::of_objects(cluster.inventory));
            warnings.add_limits(limits, cluster.inventory);
        }
        warnings
    }

    fn word_for_subject(
        &self,
        explanation: &mut Explanation,
        cluster: ClusterState<'_>,
        pod: &Pod,
        competition: &PendingReport,
    ) {
        let summary = &mut explanation.diagnosis;

        match self.subject {
            Subject::Hypothetical(_) => {
                summary.add_competition(pod, competition);
                summary.make_hypothetical(pod);
                explanation.is_hypothetical = true;
                let note = "The pod does not exist in the cluster: this is the predicted result.";
                explanation.notes.push(note.to_owned());
            }
            Subject::Replica(_) if pod.metadata.controller().is_some() => {
                summary.extend_to_workload(cluster, pod);
                summary.add_competition_of_workload(&cluster.workload_of(pod), competition);
            }
            _ => summary.add_competition(pod, competition),
        }
    }

    /// Replaces the dry run for a bound pod with its real decision if Events show that, or else notes why not.
    fn with_real_decision(
        &self,
        cluster: ClusterState<'_>,
        key: &NamespacedName,
        mut present: PresentReport,
    ) -> Result<ExplainReport, HistoryError> {
        let summary = &mut present.explanation.diagnosis;

        match explain_from_events(cluster.sandbox, &self.history_query(key))? {
            Ok(mut past) => {
                past.explanation.diagnosis.remarks.splice(0..0, summary.remarks.drain(..));
                past.explanation.diagnosis.placement = summary.placement.take();
                return Ok(ExplainReport::Past(Box::new(past)));
            }
            // The summary says so.
            Err(NotRebuilt::OtherScheduler) if summary.deciding.is_some() => {}
            Err(reason @ NotRebuilt::NotReproduced) => summary.remarks.push(reason.to_string()),
            Err(reason) => {
                present.explanation.notes.push(reason.to_string());
                present.not_rebuilt = Some(reason);
            }
        }
        Ok(ExplainReport::Present(Box::new(present)))
    }

    fn history_query(&self, pod: &NamespacedName) -> HistoryQuery {
        HistoryQuery {
            namespace: Some(pod.namespace.to_string()),
            name: pod.name.to_string(),
            against: self.against.clone(),
            ..HistoryQuery::default()
        }
    }
}

fn of_missing_pods(cluster: ClusterState<'_>, missing: MissingPods) -> ExplainReport {
    let MissingPodsReport { workload, summary, next_step, warnings } =
        MissingPodsReport::new(cluster.sandbox, missing);

    let explanation = Explanation {
        schema: SCHEMA,
        pod: workload.key.to_string(),
        status: PodStatus::Pending,
        headline: summary.headline.clone(),
        diagnosis: summary,
        is_hypothetical: true,
        notes: vec![
            "No pod exists, so the name is that of the workload and no node is evaluated.".to_owned(),
        ],
        ..Explanation::default()
    };
    let report =
        PresentReport { explanation, warnings, pod: None, next_step: Some(next_step), not_rebuilt: None };
    ExplainReport::Present(Box::new(report))
}
