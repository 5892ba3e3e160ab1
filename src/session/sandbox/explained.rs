//! Explains a pod, a workload or a node, with what the history of a session has about it.

use std::sync::Arc;

use schedscope_analysis::explain::{
    CycleSource, ExplainAnswer, ExplainOptions, ExplainReport, ExplainedCycle, HistoryReport, decision_of,
    explain_name,
};
use schedscope_analysis::subject::{SubjectName, SubjectNotice};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_debugger::watch_log::HistoryLog;
use schedscope_debugger::{Debugger, Position};
use schedscope_reconstruction::{ClusterHistory, RECONSTRUCTED_CYCLE};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::trace::CycleTrace;

use super::explain_source::SessionSource;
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
        let (name, against) = match subject.clone() {
            HistorySubject::Named(name, against) => (name, against),
            HistorySubject::Node(node) => {
                (SubjectName { text: format!("node/{node}"), namespace: None }, None)
            }
        };
        let options = ExplainOptions { against, ..ExplainOptions::default() };

        let log = HistoryLog::new(debugger.history());
        let answer =
            explain_name(&SessionSource(debugger), Some(ClusterHistory::new(&log)), &name, &options, job);
        let (result, events, notices, mut pod) = match answer {
            Ok(ExplainAnswer { report, events, notices, pod, .. }) => (Ok(report), events, notices, pod),
            Err(error) => (Err(error.into()), None, Vec::new(), None),
        };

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

/// Returns the report whose cycle best explains the node of a bound or deleted pod. It is empty if there is none.
pub(super) fn decision(debugger: &Debugger, pod: &NamespacedName) -> Result<HistoryReport, CommandError> {
    let log = HistoryLog::new(debugger.history());
    Ok(decision_of(&SessionSource(debugger), ClusterHistory::new(&log), pod)?.unwrap_or_default())
}

/// Returns the pod and the scheduling cycle that best explain why the workload of a report violates a placement rule.
fn cycle_of_step(debugger: &Debugger, report: &ExplainReport) -> Option<(NamespacedName, ExplainedCycle)> {
    let key = report.explanation().diagnosis.placement.as_ref()?.step.as_ref()?.cycle_of.clone()?;

    // The report has just read the same history, and has its errors.
    let cycle = decision(debugger, &key).ok()?.cycle?;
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
