//! Explains a pod, a workload or a node, with what the history of a session has about it.

use std::sync::Arc;

use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::explain::{
    CycleSource, ExplainQuery, ExplainReport, ExplainedCycle, FoundPod, HistoryError, HistoryQuery,
    HistoryReport, RecordedCycle, explain_cycle, explain_from_events, explain_node, explain_workload,
};
use schedscope_analysis::placement::PlacementReport;
use schedscope_analysis::subject::{Question, Resolution, Subject, SubjectName, SubjectNotice};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_debugger::decision::{RecordedDecision, find_decision, find_simulated_decision};
use schedscope_debugger::watch_log::HistoryLog;
use schedscope_debugger::{Debugger, Position};
use schedscope_reconstruction::{ClusterHistory, ProfileMatch, RECONSTRUCTED_CYCLE, WatchLog};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::workload_kind;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, Phase};

use crate::error::CommandError;

/// What to explain. It need not exist at the current position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistorySubject {
    /// A pod or a workload, and a node to compare with the one that was selected.
    Named(SubjectName, Option<Str>),
    /// A node and its pods.
    Node(Str),
}

/// The answer about a [`HistorySubject`].
#[derive(Debug)]
pub struct Explained {
    /// The subject of the query.
    pub subject: HistorySubject,
    /// The time at which the query ran.
    pub at: Time,
    /// The position at which it ran.
    pub position: Position,
    /// The report of `schedscope explain`.
    pub result: Result<ExplainReport, CommandError>,
    /// What happened to the pods of a workload, if the report is about its present.
    pub events: Option<HistoryReport>,
    /// The choices that were made in resolving the given name to the report's pod.
    pub notices: Vec<SubjectNotice>,
    /// The pod that stands for the subject.
    pub pod: Option<NamespacedName>,
    /// The cycle of the report, or else a dry run if the subject is a bound pod.
    pub cycle: Option<ExplainedCycle>,
}

impl Explained {
    pub(super) fn new(debugger: &Debugger, subject: HistorySubject, job: &JobHandle) -> Self {
        let log = HistoryLog::new(debugger.history());
        let mut search = Search::new(debugger, &log, job);

        let result = match &subject {
            HistorySubject::Named(name, against) => search.named(name, against.as_ref()),
            HistorySubject::Node(name) => search.node(name),
        };

        let Search { events, notices, mut pod, .. } = search;
        let cycle = match &result {
            Ok(ExplainReport::Past(report)) if report.cycle.is_some() => report.cycle.clone(),
            Ok(report) if let Some((key, cycle)) = cycle_of_step(debugger, report) => {
                pod = Some(key);
                Some(cycle)
            }
            _ => pod.as_ref().and_then(|key| dry_run(debugger, key)),
        };
        let at = debugger.target().now();
        Self { subject, at, position: debugger.position(), result, events, notices, pod, cycle }
    }
}

/// The cycle that best explains the node of a bound or deleted pod.
pub(super) struct Decision {
    pub cycle: Option<ExplainedCycle>,
    /// The profile that has replaced the session's in that cycle.
    pub profile: Option<ProfileMatch>,
}

impl Decision {
    /// Finds the cycle of an explanation, without the experiments for the rest of it.
    pub fn of(debugger: &Debugger, pod: &NamespacedName) -> Result<Self, HistoryError> {
        let log = HistoryLog::new(debugger.history());
        let job = JobHandle::default();
        let mut search = Search::new(debugger, &log, &job);

        let mut report = search.decision(&pod.clone().into(), Some(&Subject::Pod(pod.clone())), None)?;
        if report.is_none() && debugger.target().inventory().is_snapshot {
            let query = search.query(Some(&pod.namespace), &pod.name, None);
            report = explain_from_events(&debugger.target().clone().into_reported(), &query)?.ok();
        }

        let HistoryReport { cycle, profile, .. } = report.unwrap_or_default();
        Ok(Self { cycle, profile })
    }
}

/// The search for an explanation. It tries the session's history first, and then the current state and its Events.
struct Search<'a> {
    debugger: &'a Debugger,
    log: &'a dyn WatchLog,
    history: ClusterHistory<'a>,
    job: &'a JobHandle,
    events: Option<HistoryReport>,
    notices: Vec<SubjectNotice>,
    pod: Option<NamespacedName>,
}

impl<'a> Search<'a> {
    fn new(debugger: &'a Debugger, log: &'a HistoryLog<'_>, job: &'a JobHandle) -> Self {
        Self {
            debugger,
            log,
            history: ClusterHistory::new(log),
            job,
            events: None,
            notices: Vec::new(),
            pod: None,
        }
    }

    fn query(&self, namespace: Option<&str>, name: &str, against: Option<&Str>) -> HistoryQuery {
        HistoryQuery {
            namespace: namespace.map(str::to_owned),
            name: name.to_owned(),
            at: Some(self.debugger.target().now()),
            against: against.cloned(),
            ..HistoryQuery::default()
        }
    }

    fn node(&mut self, name: &str) -> Result<ExplainReport, CommandError> {
        let report = explain_node(&self.query(None, name, None), &mut self.history)?;
        Ok(ExplainReport::Past(Box::new(report)))
    }

    fn named(&mut self, name: &SubjectName, against: Option<&Str>) -> Result<ExplainReport, CommandError> {
        let mut cluster = self.debugger.target().clone().into_reported();
        cluster.scheduler_mut().disable_metrics();
        let resolution = name.resolve(Question::Explain, &mut cluster);
        let subject = resolution.as_ref().ok().map(|it| &it.subject);
        self.pod = subject.and_then(Subject::pod).cloned();

        // `A/B` can be a pod with its namespace, or a workload of a custom kind.
        let workload = name.as_workload().filter(|_| !matches!(subject, Some(Subject::Pod(_))));
        let is_known_kind = workload.is_some_and(|(_, kind, _)| workload_kind(kind).is_some());
        if !is_known_kind && let Some(report) = self.decision(name, subject, against)? {
            return self.with_placement(report, &cluster);
        }

        if let Some((namespace, kind, name)) = workload
            && !self.debugger.target().scheduler().observed_periods().is_empty()
        {
            let kind = workload_kind(kind).map_or(kind, |known| known.as_str());
            self.events = explain_workload(kind, &self.query(namespace, name, None), &mut self.history)?;
        }

        let Resolution { subject, notices } = match resolution {
            Ok(resolution) => resolution,
            Err(error) => {
                let events = self.events.take().ok_or(error)?;
                return Ok(ExplainReport::Past(Box::new(events.without_present(cluster.inventory()))));
            }
        };
        self.notices = notices;
        let query = ExplainQuery { against: against.cloned(), ..ExplainQuery::new(subject) };
        let cluster = ClusterState::of(&cluster);
        Ok(query.run(cluster, &Past::of(cluster).with_log(self.log), self.job)?)
    }

    /// Reports what the session has seen of the pod with this name, or else of the only one whose name starts with it.
    /// `subject` is what the name refers to at present.
    fn decision(
        &mut self,
        name: &SubjectName,
        subject: Option<&Subject>,
        against: Option<&Str>,
    ) -> Result<Option<HistoryReport>, HistoryError> {
        let debugger = self.debugger;
        let (query, bound) = match (subject, name.as_pod()) {
            (Some(Subject::Pod(key)), _) => {
                (self.query(Some(&key.namespace), &key.name, against), bound_pod(debugger, key))
            }
            (_, Some((namespace, name))) => (self.query(namespace, name, against), None),
            (_, None) => return Ok(None),
        };

        if let Some(pod) = bound
            && let Some(decision) = find_simulated_decision(debugger, pod)
        {
            return with_cycle(&decision, |cycle| explain_cycle(pod, cycle, None, against)).map(Some);
        }

        let mut found = FoundPod::find(&query, &self.history)?;
        if found.is_none()
            && subject.is_none()
            && let Some(whole) = query.complete_pod_name(&self.history)?
        {
            found = FoundPod::find(&self.query(Some(&whole.namespace), &whole.name, against), &self.history)?;
        }
        let Some(pod) = found else { return Ok(None) };

        // A fork can have placed the pod differently.
        if bound.is_some_and(|bound| bound.spec.node_name != pod.history.pod.spec.node_name) {
            return Ok(None);
        }
        self.pod = Some(pod.history.pod.key());

        let periods = debugger.target().scheduler().observed_periods();
        let decision = pod.history.decision_at(debugger.target().now());
        if periods.has_only_observed() || decision.is_some_and(|it| periods.contains_time(it.at)) {
            return pod.explain(&mut self.history, None);
        }
        explain_in_replay(&pod, debugger, &mut self.history)
    }

    /// Adds why the workload of a pod that is still bound misses a rule.
    fn with_placement(
        &self,
        mut report: HistoryReport,
        cluster: &Sandbox,
    ) -> Result<ExplainReport, CommandError> {
        let cluster = ClusterState::of(cluster);
        if let Some(pod) = report.bound.as_ref().and_then(|pod| cluster.objects().pods.get(&pod.key())) {
            let placement =
                PlacementReport::of(cluster, pod, &Past::of(cluster).with_log(self.log), self.job)?;
            report.explanation.diagnosis.placement = placement.filter(|placement| placement.cause.is_some());
        }
        Ok(ExplainReport::Past(Box::new(report)))
    }
}

/// Returns the pod and the scheduling cycle that best explain why the workload of a report violates a placement rule.
fn cycle_of_step(debugger: &Debugger, report: &ExplainReport) -> Option<(NamespacedName, ExplainedCycle)> {
    let key = report.explanation().diagnosis.placement.as_ref()?.step.as_ref()?.cycle_of.clone()?;

    // The report has just read the same history, and has its errors.
    let cycle = Decision::of(debugger, &key).ok()?.cycle?;
    Some((key, cycle))
}

/// Returns a pod if it has a node at the current position.
pub(super) fn bound_pod<'d>(debugger: &'d Debugger, key: &NamespacedName) -> Option<&'d Arc<Pod>> {
    debugger.target().scheduler().objects().pods.get(key).filter(|pod| pod.is_assigned())
}

fn dry_run(debugger: &Debugger, key: &NamespacedName) -> Option<ExplainedCycle> {
    let pod = bound_pod(debugger, key).filter(|pod| !pod.is_static())?;
    let evaluation = debugger.target().as_reported().scheduler().evaluate_fully(pod, None)?;

    let trace = CycleTrace { number: RECONSTRUCTED_CYCLE, ..evaluation.trace };
    Some(ExplainedCycle { trace: Arc::new(trace), source: CycleSource::DryRun })
}

/// Reports a pod's decision with its last cycle before the position of `replay`. If there is none other than
/// predictions, the decision is reconstructed from `history`. Returns `None` if nothing has happened to the pod.
///
/// # Errors
/// See [`FoundPod::explain`].
pub fn explain_in_replay(
    pod: &FoundPod,
    replay: &Debugger,
    history: &mut ClusterHistory<'_>,
) -> Result<Option<HistoryReport>, HistoryError> {
    let is_applied = |trace: &CycleTrace| {
        let is_unanswered =
            trace.phases.last() == Phase::Bind && matches!(trace.outcome, CycleOutcome::Binding { .. });
        pod.history.pod.is_assigned() || !is_unanswered
    };
    let Some(decision) = find_decision(replay, &pod.history.pod).filter(|it| is_applied(&it.trace)) else {
        return pod.explain(history, None);
    };
    with_cycle(&decision, |cycle| pod.explain(history, Some(cycle)))
}

fn with_cycle<T>(decision: &RecordedDecision, explain: impl FnOnce(&RecordedCycle<'_>) -> T) -> T {
    // A replay has no workloads, but its fork infers them.
    let sandbox = decision.before.to_sandbox_without_controllers();
    let cycle = RecordedCycle {
        scheduler: decision.before.scheduler(),
        sandbox: &sandbox,
        trace: &decision.trace,
        preemption: decision.preemption.as_ref(),
    };
    explain(&cycle)
}
