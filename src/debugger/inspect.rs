//! On-demand queries beyond the regular view: the full evaluation of a pod or a pod and node,
//! related objects, and the plugin calls of a cycle.
//!
//! These cost more than a view, so they are computed only on request. While the session is paused, the result
//! is recomputed after each change; while it runs, the last result is kept with its timestamp.

use std::sync::Arc;

use schedscope_api::store::{Kind, ObjectStore};
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::full_evaluation::PodEvaluation;

use crate::calls::{CallLog, CallsError, call_log};
use crate::cursor::Position;
use crate::debugger::Debugger;
use crate::related::related;

/// An inspection query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Inspect {
    /// Every plugin's result for a pod on every node.
    Pod(NamespacedName),
    /// Every plugin's result for a pod on one node.
    Pair(NamespacedName, Str),
    /// An object and its related objects.
    Object(Kind, NamespacedName),
    /// The plugin calls of the displayed cycle, which require a history, and the scheduler's internal structures.
    Calls,
}

/// A completed inspection.
#[derive(Clone, Debug)]
pub struct Inspected {
    /// The query.
    pub query: Inspect,
    /// The scheduler's time when the query ran.
    pub at: Time,
    /// The result.
    pub result: InspectResult,
}

/// The result of an inspection query.
#[derive(Clone, Debug)]
pub enum InspectResult {
    /// The plugins' results.
    Evaluation(Box<PodEvaluation>),
    /// The object, the objects that it references, and those that reference it.
    Object(Box<ObjectStore>),
    /// The plugin calls of the displayed cycle.
    Calls(Box<CallLog>),
    /// No result, with the reason.
    Unavailable(String),
}

/// Runs an inspection query against the scheduler.
pub fn inspect(scheduler: &Scheduler, query: &Inspect) -> Inspected {
    run_query(scheduler, None, query, &JobHandle::default())
}

fn run_query(
    scheduler: &Scheduler,
    debugger: Option<&Debugger>,
    query: &Inspect,
    job: &JobHandle,
) -> Inspected {
    let label = match query {
        Inspect::Pod(pod) => format!("running every plugin for {pod}"),
        Inspect::Pair(pod, node) => format!("running every plugin for {pod} and {node}"),
        Inspect::Object(kind, key) => format!("finding {kind} {key}"),
        Inspect::Calls => "running the cycle again".to_owned(),
    };
    let guard = job.begin(label);

    let evaluate = |pod: &NamespacedName, node: Option<&Str>| {
        let is_observing = scheduler.observed_periods().is_observing();
        let reported = match debugger {
            Some(debugger) if is_observing => Some(debugger.target().as_reported()),
            _ => None,
        };
        let scheduler = reported.as_ref().map_or(scheduler, |target| target.scheduler());

        let Some(object) = scheduler.objects().pods.get(pod) else {
            return InspectResult::Unavailable(format!("Pod {pod} not found."));
        };
        if let Some(node) = node
            && !scheduler.is_node_cached(node)
        {
            return InspectResult::Unavailable(format!("Node {node} not found."));
        }

        match scheduler
            .evaluate_fully_cancelable(object, node, &mut |done, total| job.report(done, total).is_ok())
        {
            Some(evaluation) => InspectResult::Evaluation(Box::new(evaluation)),
            None if guard.is_canceled() => InspectResult::Unavailable(format!(
                "Canceled before every node was evaluated. Run :explain {pod} to retry."
            )),
            None => InspectResult::Unavailable(format!(
                "Pod {pod} is not evaluated: {}.",
                scheduler.not_evaluated(&object.spec.scheduler_name)
            )),
        }
    };

    let result = match query {
        Inspect::Pod(pod) => evaluate(pod, None),
        Inspect::Pair(pod, node) => evaluate(pod, Some(node)),
        Inspect::Object(kind, key) => match related(scheduler.objects(), *kind, key) {
            Some(store) => InspectResult::Object(Box::new(store)),
            None => InspectResult::Unavailable(format!("{kind} {key} not found.")),
        },
        Inspect::Calls => match debugger.ok_or(CallsError::Live).and_then(call_log) {
            Ok(log) => InspectResult::Calls(Box::new(log)),
            Err(error) => InspectResult::Unavailable(error.to_string()),
        },
    };

    Inspected { query: query.clone(), at: scheduler.now(), result }
}

/// A session's current inspection query and its latest result.
#[derive(Debug, Default)]
pub struct Inspector {
    query: Option<Inspect>,
    inspected: Option<Arc<Inspected>>,
    /// The history position of the result, if the session has positions.
    position: Option<Position>,
}

impl Inspector {
    /// Sets the query. The next [`Inspector::view`] returns its result.
    pub fn set_query(&mut self, query: Inspect) {
        self.query = Some(query);
        self.inspected = None;
    }

    /// Discards the result, because the same position now has another state.
    pub fn invalidate(&mut self) {
        self.inspected = None;
    }

    /// Returns whether the query asks for [`Scheduler::internals`]. Unlike a result, they also follow a running session.
    pub fn needs_internals(&self) -> bool {
        self.query == Some(Inspect::Calls)
    }

    /// Removes the query, so that no later step repeats it.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Returns the result, recomputing it if there is none or if it belongs to a position other than
    /// `position`.
    pub fn view(
        &mut self,
        scheduler: &Scheduler,
        debugger: Option<&Debugger>,
        position: Option<Position>,
        job: &JobHandle,
    ) -> Option<Arc<Inspected>> {
        let query = self.query.as_ref()?;
        if self.inspected.is_none() || (position.is_some() && position != self.position) {
            self.inspected = Some(Arc::new(run_query(scheduler, debugger, query, job)));
            self.position = position;
        }
        self.inspected.clone()
    }
}
