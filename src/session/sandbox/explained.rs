//! Explains what happened to a pod, a workload or a node in the history of a session.

use std::sync::Arc;

use schedscope_analysis::explain::report::{
    CycleSource, ExplainedCycle, FoundPod, HistoryError, HistoryQuery, HistoryReport, NotRebuilt,
    RecordedCycle, explain_cycle, explain_from_events, explain_node, explain_workload,
};
use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_debugger::Debugger;
use schedscope_debugger::decision::{RecordedDecision, find_decision, find_simulated_decision};
use schedscope_debugger::watch_log::HistoryLog;
use schedscope_reconstruction::{ClusterHistory, RECONSTRUCTED_CYCLE};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, Phase};

/// What to explain from the history. It need not exist at the current position, so its namespace may be unknown, and is
/// then empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistorySubject {
    /// A pod, and a node to compare with the one that it was bound to.
    Pod(NamespacedName, Option<Str>),
    /// The pods of a workload.
    Workload(WorkloadKind, NamespacedName),
    /// A node and its pods.
    Node(Str),
}

impl HistorySubject {
    fn query(&self, at: Time) -> HistoryQuery {
        let (key, against) = match self {
            Self::Pod(key, node) => (key, node.clone()),
            Self::Workload(_, key) => (key, None),
            Self::Node(name) => (&NamespacedName::cluster(name.clone()), None),
        };

        HistoryQuery {
            namespace: (!key.namespace.is_empty()).then(|| key.namespace.to_string()),
            name: key.name.to_string(),
            at: Some(at),
            against,
            ..HistoryQuery::default()
        }
    }
}

/// What the cluster did with a [`HistorySubject`].
#[derive(Debug)]
pub struct Explained {
    /// The subject of the query.
    pub subject: HistorySubject,
    /// The time of the position at which the query ran.
    pub at: Time,
    /// The report, or `None` if the history has nothing about the subject.
    pub result: Result<Option<HistoryReport>, HistoryError>,
    /// The cycle of the report, or else a dry run if the subject is a bound pod.
    pub cycle: Option<ExplainedCycle>,
    /// Why the Events of a dump or a live cluster are no substitute for the history.
    pub not_rebuilt: Option<NotRebuilt>,
}

impl Explained {
    pub(super) fn new(debugger: &Debugger, subject: HistorySubject) -> Self {
        let at = debugger.target().now();
        let log = HistoryLog::new(debugger.history());
        let mut result = report(&subject, debugger, &mut ClusterHistory::new(&log));

        let mut not_rebuilt = None;
        if matches!((&result, &subject), (Ok(None), HistorySubject::Pod(..)))
            && debugger.target().inventory().is_snapshot
        {
            match explain_from_events(&debugger.target().clone().into_reported(), &subject.query(at)) {
                Ok(Ok(report)) => result = Ok(Some(report)),
                Ok(Err(reason)) => not_rebuilt = Some(reason),
                Err(error) => result = Err(error),
            }
        }

        let cycle = match (&result, &subject) {
            (Ok(Some(HistoryReport { cycle: Some(cycle), .. })), _) => Some(cycle.clone()),
            (_, HistorySubject::Pod(key, _)) => dry_run(debugger, key),
            (_, HistorySubject::Workload(..) | HistorySubject::Node(_)) => None,
        };
        Self { subject, at, result, cycle, not_rebuilt }
    }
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

fn report(
    subject: &HistorySubject,
    debugger: &Debugger,
    history: &mut ClusterHistory<'_>,
) -> Result<Option<HistoryReport>, HistoryError> {
    let at = debugger.target().now();
    let periods = debugger.target().scheduler().observed_periods();
    let query = subject.query(at);

    match subject {
        HistorySubject::Node(_) => explain_node(&query, history).map(Some),
        HistorySubject::Workload(kind, _) => explain_workload(kind.as_str(), &query, history),
        HistorySubject::Pod(key, node) => {
            let bound = bound_pod(debugger, key);
            if let Some(pod) = bound
                && let Some(decision) = find_simulated_decision(debugger, pod)
            {
                return with_cycle(&decision, |cycle| explain_cycle(pod, cycle, None, node.as_ref()))
                    .map(Some);
            }

            let mut found = FoundPod::find(&query, history)?;
            if found.is_none()
                && !debugger.target().scheduler().objects().pods.contains_key(key)
                && let Some(whole) = query.complete_pod_name(history)?
            {
                found = FoundPod::find(&HistorySubject::Pod(whole, node.clone()).query(at), history)?;
            }
            let Some(pod) = found else { return Ok(None) };
            // A fork can have placed the pod differently.
            if bound.is_some_and(|bound| bound.spec.node_name != pod.history.pod.spec.node_name) {
                return Ok(None);
            }

            let decision = pod.history.decision_at(at);
            if periods.has_only_observed() || decision.is_some_and(|it| periods.contains_time(it.at)) {
                return pod.explain(history, None);
            }
            explain_in_replay(&pod, debugger, history)
        }
    }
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
            trace.phase == Phase::Bind && matches!(trace.outcome, CycleOutcome::Binding { .. });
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
