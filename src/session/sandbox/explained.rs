//! Explains what the cluster did in an observed history, whose own cycles are only predictions.

use std::sync::Arc;

use schedscope_analysis::explain::report::{
    FoundPod, HistoryError, HistoryQuery, HistoryReport, explain_workload,
};
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_debugger::Debugger;
use schedscope_debugger::watch_log::HistoryLog;
use schedscope_observation::{Certainty, ClusterHistory};
use schedscope_scheduler::trace::CycleTrace;

/// What to explain from the history. It need not exist at the current position, so its namespace may be unknown, and is
/// then empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistorySubject {
    /// A pod, and a node to compare with the one that it was bound to.
    Pod(NamespacedName, Option<Str>),
    /// The pods of a workload.
    Workload(WorkloadKind, NamespacedName),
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
}

impl Explained {
    pub(super) fn new(debugger: &Debugger, subject: HistorySubject) -> Self {
        let (at, log) = (debugger.target().now(), HistoryLog::new(debugger.history()));
        let result = report(&subject, at, &mut ClusterHistory::new(&log));
        Self { subject, at, result }
    }

    /// Returns the reconstructed cycle that the report is about, if there is one.
    pub(super) fn cycle(&self) -> Option<(Arc<CycleTrace>, Certainty)> {
        let (trace, certainty) = self.result.as_ref().ok()?.as_ref()?.reconstruction.as_ref()?;
        Some((Arc::new(trace.clone()), *certainty))
    }
}

fn report(
    subject: &HistorySubject,
    at: Time,
    history: &mut ClusterHistory<'_>,
) -> Result<Option<HistoryReport>, HistoryError> {
    let (HistorySubject::Pod(key, _) | HistorySubject::Workload(_, key)) = subject;
    let query = HistoryQuery {
        namespace: (!key.namespace.is_empty()).then(|| key.namespace.to_string()),
        name: key.name.to_string(),
        at: Some(at),
        ..HistoryQuery::default()
    };
    match subject {
        HistorySubject::Workload(kind, _) => explain_workload(kind.as_str(), &query, history),
        HistorySubject::Pod(_, node) => {
            let found = FoundPod::find(&HistoryQuery { against: node.clone(), ..query }, history)?;
            found.map_or(Ok(None), |pod| pod.explain(history, None))
        }
    }
}
