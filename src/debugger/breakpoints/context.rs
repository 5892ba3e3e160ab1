//! The evaluation context of breakpoint conditions.
//!
//! A context has its own fields, such as the cycle's pod, and rows, each of which is one plugin's result for
//! one node. A condition is true if it is true for the context combined with a single row, so `plugin ==
//! TaintToleration && node == a-1` refers to one result.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Object, ObjectStore};
use schedscope_scheduler::framework::{ActionType, ClusterEvent, Reason, Status};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict, Phase, PhaseResult, WaitsFor};
use schedscope_scheduler::view::{Counts, CycleSummary, QueueMoveRecord};
use schedscope_scheduler::{HintResult, QueueMove, Scheduler};

use super::expr::{Field, ScoreKind};

/// Scheduler state shared by all evaluation contexts at one position.
#[derive(Clone, Copy)]
pub struct SharedContext<'a> {
    counts: Counts,
    history: &'a VecDeque<CycleSummary>,
    objects: &'a ObjectStore,
}

impl<'a> SharedContext<'a> {
    /// Borrows the scheduler's current state.
    pub fn new(scheduler: &'a Scheduler) -> Self {
        Self { counts: scheduler.counts(), history: scheduler.history(), objects: scheduler.objects() }
    }
}

/// The evaluation context for one phase, cycle outcome, queue move or cluster event.
#[derive(Clone, Copy)]
pub struct EvalContext<'a> {
    subject: Subject<'a>,
    shared: SharedContext<'a>,
}

#[derive(Clone, Copy)]
enum Subject<'a> {
    Phase(&'a CycleTrace, Phase),
    Outcome(&'a CycleSummary, Option<&'a CycleTrace>),
    Move(&'a QueueMoveRecord),
    Change(&'a WatchEvent),
}

/// One plugin's result for one node, or a similar group of related fields.
#[derive(Clone, Copy, Default)]
pub struct Row<'a> {
    plugin: Option<&'a str>,
    node: Option<&'a str>,
    status: Option<&'a Status>,
    score: Option<i64>,
    /// The node's index among the scored nodes.
    scored: Option<usize>,
    victim: Option<&'a Pod>,
    hint: Option<&'static str>,
}

/// The value of a field.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    /// A string.
    Text(&'a str),
    /// The reasons of a status.
    Reasons(&'a [Reason]),
    /// An object's namespace and name.
    Name(&'a str, &'a str),
    /// A cluster event.
    Event(EventValue),
    /// A number.
    Number(i64),
    /// A duration, in milliseconds.
    Millis(i64),
    /// A boolean.
    Flag(bool),
}

/// A cluster event: a resource and a verb.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventValue {
    resource: String,
    verb: String,
    is_update: bool,
    /// The event's custom label, if any.
    label: Option<&'static str>,
}

impl EventValue {
    fn from_cluster_event(event: &ClusterEvent) -> Self {
        let resource = match event.resource {
            resource if resource.is_pod() => "Pod",
            other => other.as_str().rsplit('/').next().unwrap_or_default(),
        };
        Self {
            resource: resource.to_owned(),
            verb: event.action_type.to_string(),
            is_update: event.custom_label.is_none() && ActionType::UPDATE.contains(event.action_type),
            label: event.custom_label,
        }
    }

    fn from_watch_event(event: &WatchEvent) -> Self {
        let (verb, is_update) = match event {
            WatchEvent::Added(_) => ("Add", false),
            WatchEvent::Modified { .. } => ("Update", true),
            WatchEvent::Deleted(_) => ("Delete", false),
        };
        let resource = event.object().kind().as_str().to_owned();
        Self { resource, verb: verb.to_owned(), is_update, label: None }
    }

    /// Returns whether the event matches a pattern such as `Node/Update`, `Node/*`, `Node`, `NodeUpdate` or
    /// `BackoffComplete`.
    pub(crate) fn matches_pattern(&self, text: &str) -> bool {
        if let Some(label) = self.label {
            return label.eq_ignore_ascii_case(text);
        }
        let is_resource = |text: &str| text == "*" || self.resource.eq_ignore_ascii_case(text);
        let is_verb = |text: &str| {
            text == "*"
                || self.verb.eq_ignore_ascii_case(text)
                || self.is_update && text.eq_ignore_ascii_case("update")
        };
        match text.split_once('/') {
            Some((resource, verb)) => is_resource(resource) && is_verb(verb),
            None => is_resource(text) || format!("{}{}", self.resource, self.verb).eq_ignore_ascii_case(text),
        }
    }

    /// Formats the event for display.
    pub fn text(&self) -> String {
        self.label.map_or_else(|| format!("{}/{}", self.resource, self.verb), str::to_owned)
    }
}

impl<'a> EvalContext<'a> {
    /// Creates the context for a completed phase of a cycle.
    pub const fn phase(trace: &'a CycleTrace, phase: Phase, shared: SharedContext<'a>) -> Self {
        Self { subject: Subject::Phase(trace, phase), shared }
    }

    /// Creates the context for the end of a cycle. `trace` is used only if it belongs to that cycle.
    pub fn outcome(
        record: &'a CycleSummary,
        trace: Option<&'a CycleTrace>,
        shared: SharedContext<'a>,
    ) -> Self {
        let trace = trace.filter(|trace| trace.number == record.number);
        Self { subject: Subject::Outcome(record, trace), shared }
    }

    /// Creates the context for a queue move or a queueing hint evaluation.
    pub const fn queue_move(record: &'a QueueMoveRecord, shared: SharedContext<'a>) -> Self {
        Self { subject: Subject::Move(record), shared }
    }

    /// Creates the context for a watch event.
    pub const fn change(event: &'a WatchEvent, shared: SharedContext<'a>) -> Self {
        Self { subject: Subject::Change(event), shared }
    }

    /// Describes the location, for example `Filter of shop/web (cycle 3)`.
    pub fn location(&self) -> String {
        match self.subject {
            Subject::Phase(trace, phase) => {
                format!("{phase} of {} (cycle {})", trace.pod_key(), trace.number)
            }
            Subject::Outcome(record, _) => format!("the end of cycle {} ({})", record.number, record.pod),
            Subject::Move(record) => format!("a move of {} in the queue", record.pod),
            Subject::Change(event) => {
                let object = event.object();
                format!("a change of {} {}", object.kind().as_str().to_lowercase(), object.key())
            }
        }
    }

    fn pod(&self) -> Option<&'a Arc<Pod>> {
        match self.subject {
            Subject::Phase(trace, _) | Subject::Outcome(_, Some(trace)) => Some(&trace.pod_info.pod),
            Subject::Outcome(record, None) => self.shared.objects.pods.get(&record.pod),
            Subject::Move(record) => self.shared.objects.pods.get(&record.pod),
            Subject::Change(event) => match event.object() {
                Object::Pod(pod) => Some(pod),
                _ => None,
            },
        }
    }

    /// Returns the pod's namespace and name, even if the pod has been deleted.
    fn pod_name(&self) -> Option<(&'a str, &'a str)> {
        match self.subject {
            Subject::Outcome(record, _) => Some((&record.pod.namespace, &record.pod.name)),
            Subject::Move(record) => Some((&record.pod.namespace, &record.pod.name)),
            Subject::Phase(..) | Subject::Change(_) => {
                self.pod().map(|pod| (&*pod.metadata.namespace, &*pod.metadata.name))
            }
        }
    }

    fn trace(&self) -> Option<&'a CycleTrace> {
        match self.subject {
            Subject::Phase(trace, _) => Some(trace),
            Subject::Outcome(_, trace) => trace,
            Subject::Move(_) | Subject::Change(_) => None,
        }
    }

    fn has_reached(&self, phase: Phase) -> bool {
        match self.subject {
            Subject::Phase(_, done) => done >= phase,
            Subject::Outcome(..) => true,
            Subject::Move(_) | Subject::Change(_) => false,
        }
    }

    /// Returns the value of a pod label.
    pub fn label(&self, key: &str) -> Option<Value<'a>> {
        self.pod()?.metadata.labels.get(key).map(|value| Value::Text(value))
    }

    /// Returns the value of a field, reading per-row fields from `row`.
    pub fn field(&self, field: Field, row: Option<&Row<'a>>) -> Option<Value<'a>> {
        let number = |number: u64| Value::Number(i64::try_from(number).unwrap_or(i64::MAX));
        let count = |n: usize| number(n as u64);
        let counts = &self.shared.counts;
        let trace = self.trace();

        Some(match field {
            Field::Pod => {
                let (namespace, name) = self.pod_name()?;
                Value::Name(namespace, name)
            }
            Field::Namespace => Value::Text(self.pod_name()?.0),
            Field::Priority => Value::Number(self.pod()?.priority().into()),
            Field::Attempts => Value::Number(trace?.attempt.into()),
            Field::Waited => Value::Millis(i64::try_from(trace?.queued_for.as_millis()).unwrap_or(i64::MAX)),
            Field::Profile => Value::Text(&self.pod()?.spec.scheduler_name),
            Field::Cycle => match self.subject {
                Subject::Phase(trace, _) => number(trace.number),
                Subject::Outcome(record, _) => number(record.number),
                Subject::Move(_) | Subject::Change(_) => number(counts.cycles),
            },
            Field::Point => match self.subject {
                Subject::Phase(_, phase) => Value::Text(phase.as_str()),
                _ => return None,
            },
            Field::Plugin => Value::Text(row?.plugin?),
            Field::Node => Value::Text(row.and_then(|row| row.node).or_else(|| self.node())?),
            Field::Code => Value::Text(row?.status?.code().as_str()),
            Field::Reason => Value::Reasons(row?.status?.reasons()),
            Field::Points => Value::Number(row?.score?),
            Field::Total => {
                let totals = &trace?.score.as_ref()?.scores.totals;
                Value::Number(*totals.get(row?.scored?)?)
            }
            Field::Feasible if self.has_reached(Phase::Filter) => count(trace?.filter.as_ref()?.n_feasible()),
            Field::Chosen => Value::Text(self.chosen()?),
            Field::Last => Value::Text(self.previous_node()?),
            Field::Margin if self.has_reached(Phase::Select) => {
                let selection = trace?.selection.as_ref()?;
                Value::Number(selection.total? - selection.runner_up.as_ref()?.1)
            }
            Field::Preemption => match self.subject {
                Subject::Phase(trace, Phase::PostFilter) => {
                    let nominated = trace.post_filter.as_ref()?.nominated_node.as_deref();
                    Value::Flag(nominated.is_some_and(|node| !node.is_empty()))
                }
                Subject::Phase(..) => Value::Flag(false),
                _ => return None,
            },
            Field::Victim => {
                let metadata = &row?.victim?.metadata;
                Value::Name(&metadata.namespace, &metadata.name)
            }
            Field::Nominated => Value::Text(self.nominated()?),
            Field::Outcome => match self.subject {
                Subject::Outcome(record, _) => Value::Text(outcome_name(&record.outcome)),
                _ => return None,
            },
            Field::Message => match self.subject {
                Subject::Outcome(record, _) => Value::Text(message(&record.outcome)),
                _ => return None,
            },
            Field::Event => match self.subject {
                Subject::Move(record) => match &record.entry {
                    QueueMove::Entered { event, .. } | QueueMove::HintsEvaluated { event, .. } => {
                        Value::Event(EventValue::from_cluster_event(event))
                    }
                },
                Subject::Change(event) => Value::Event(EventValue::from_watch_event(event)),
                _ => return None,
            },
            Field::Queue => match self.subject {
                Subject::Move(QueueMoveRecord { entry: QueueMove::Entered { queue, .. }, .. }) => {
                    Value::Text(queue.as_str())
                }
                _ => return None,
            },
            Field::Hint => Value::Text(row?.hint?),
            Field::Bound => {
                let is_ahead = matches!(self.later_outcome(), Some(CycleOutcome::Bound { .. }));
                number(counts.bound.saturating_sub(is_ahead.into()))
            }
            Field::Failed => {
                let is_ahead = matches!(
                    self.later_outcome(),
                    Some(CycleOutcome::Unschedulable { .. } | CycleOutcome::Error { .. })
                );
                number(counts.failed.saturating_sub(is_ahead.into()))
            }
            Field::Evicted => number(counts.preempted),
            Field::Feasible | Field::Margin => return None,
        })
    }

    /// Returns the cycle's outcome if the cycle has already run past the phase that is being evaluated. The scheduler's
    /// counters then include that outcome too early, and must be corrected.
    fn later_outcome(&self) -> Option<&'a CycleOutcome> {
        match self.subject {
            Subject::Phase(trace, phase) if phase < trace.phases.last().min(Phase::Bind) => {
                Some(&trace.outcome)
            }
            _ => None,
        }
    }

    fn node(&self) -> Option<&'a str> {
        match self.subject {
            Subject::Phase(..) => self.chosen(),
            Subject::Outcome(record, _) => match &record.outcome {
                CycleOutcome::Bound { node } => Some(node),
                _ => None,
            },
            Subject::Change(event) => match event.object() {
                Object::Node(node) => Some(&node.metadata.name),
                Object::Pod(pod) if pod.is_assigned() => Some(&pod.spec.node_name),
                _ => None,
            },
            Subject::Move(_) => None,
        }
    }

    fn chosen(&self) -> Option<&'a str> {
        let selection = self.trace()?.selection.as_ref()?;
        self.has_reached(Phase::Select).then_some(&*selection.host)
    }

    /// Returns the pod's nominated node, or else the node selected for it in an earlier cycle.
    fn previous_node(&self) -> Option<&'a str> {
        let trace = self.trace()?;
        let nominated = &trace.pod_info.pod.status.nominated_node_name;
        if !nominated.is_empty() {
            return Some(nominated);
        }
        let key = trace.pod_key();
        let before = self.shared.history.iter().rev();
        let mut before = before.filter(|record| record.number < trace.number && record.pod == key);
        before.find_map(|record| record.host.as_deref())
    }

    fn nominated(&self) -> Option<&'a str> {
        let by_post_filter = || self.trace()?.post_filter.as_ref()?.nominated_node.as_deref();
        let nominated = self.has_reached(Phase::PostFilter).then(by_post_filter).flatten();
        let nominated = nominated.filter(|node| !node.is_empty());
        nominated.or_else(|| {
            let node = &self.pod()?.status.nominated_node_name;
            (!node.is_empty()).then_some(&**node)
        })
    }

    /// Returns a Score plugin's score for the row's node.
    pub fn score(&self, kind: ScoreKind, plugin: &str, row: Option<&Row<'a>>) -> Option<Value<'a>> {
        let score = self.trace()?.score.as_ref()?;
        let scored = row?.scored?;
        let plugin_scores =
            score.scores.plugins.iter().find(|scores| scores.plugin.eq_ignore_ascii_case(plugin))?;
        Some(Value::Number(match kind {
            ScoreKind::Normalized => plugin_scores.normalized.get(scored).copied()?,
            ScoreKind::Raw => plugin_scores.raw.get(scored).copied()?,
            ScoreKind::Weighted => plugin_scores.weighted(scored)?,
        }))
    }

    /// Calls `visit` with each row until it returns `true`. Returns whether it did.
    pub fn rows(&self, visit: &mut dyn FnMut(&Row<'a>) -> bool) -> bool {
        match self.subject {
            Subject::Phase(trace, phase) => phase_rows(trace, phase, visit),
            Subject::Move(record) => match &record.entry {
                QueueMove::HintsEvaluated { answers, .. } => answers.iter().any(|outcome| {
                    let hint = match outcome.result {
                        HintResult::Skip => "Skip",
                        HintResult::Queue | HintResult::Error(_) => "Queue",
                    };
                    visit(&Row { plugin: Some(outcome.plugin), hint: Some(hint), ..Row::default() })
                }),
                QueueMove::Entered { .. } => false,
            },
            Subject::Outcome(..) | Subject::Change(_) => false,
        }
    }
}

fn phase_rows<'a>(trace: &'a CycleTrace, phase: Phase, visit: &mut dyn FnMut(&Row<'a>) -> bool) -> bool {
    let host = trace.selection.as_ref().map(|selection| &*selection.host);
    let mut verdicts = |node: Option<&'a str>| {
        trace.verdicts(phase).iter().any(|verdict| {
            let plugin = Some(verdict.plugin);
            let status = Some(&verdict.status);
            visit(&Row { plugin, status, node, ..Row::default() })
        })
    };

    match phase {
        Phase::Pop | Phase::Assume | Phase::WaitOnPermit => false,
        Phase::PreFilter | Phase::PreScore => verdicts(None),
        Phase::Reserve | Phase::Permit | Phase::PreBind => verdicts(host),
        Phase::Bind => {
            // A plugin whose API call is in flight has no status yet.
            verdicts(host)
                || matches!(trace.phases.get(phase), PhaseResult::Running(WaitsFor::Binding(plugin))
                    if visit(&Row { plugin: Some(plugin), node: host, ..Row::default() }))
        }
        Phase::PostBind => trace
            .post_bind
            .iter()
            .flatten()
            .any(|plugin| visit(&Row { plugin: Some(plugin), node: host, ..Row::default() })),
        Phase::Filter => filter_rows(trace, visit),
        Phase::PostFilter => verdicts(None) || victim_rows(trace, visit),
        Phase::Score => score_rows(trace, visit),
        Phase::Select => {
            let score = trace.score.as_ref();
            let scored = score.and_then(|score| score.position(host?));
            visit(&Row { node: host, scored, ..Row::default() })
        }
    }
}

fn filter_rows<'a>(trace: &'a CycleTrace, visit: &mut dyn FnMut(&Row<'a>) -> bool) -> bool {
    static SUCCESS: Status = Status::SUCCESS;
    let Some(filter) = &trace.filter else { return false };
    let enabled = || filter.plugins.iter().filter(|plugin| !filter.skipped.contains(*plugin));

    for (verdict, node) in filter.verdicts.iter().zip(trace.nodes()) {
        let node = Some(&**node.name());
        let rejection = match verdict {
            NodeVerdict::Feasible => None,
            NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => Some(status),
            NodeVerdict::Excluded | NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated => continue,
        };

        // The plugins before the one that rejected the node have passed it.
        let mut passed =
            enabled().take_while(|plugin| rejection.is_none_or(|status| status.plugin() != **plugin));
        if passed.any(|plugin| visit(&row_of(plugin, &SUCCESS, node))) {
            return true;
        }
        if rejection.is_some_and(|status| visit(&row_of(status.plugin(), status, node))) {
            return true;
        }
    }

    filter.by_extenders.iter().any(|(node, status)| visit(&row_of(status.plugin(), status, Some(node))))
}

fn row_of<'a>(plugin: &'a str, status: &'a Status, node: Option<&'a str>) -> Row<'a> {
    Row { plugin: Some(plugin), status: Some(status), node, ..Row::default() }
}

fn victim_rows<'a>(trace: &'a CycleTrace, visit: &mut dyn FnMut(&Row<'a>) -> bool) -> bool {
    let Some(evidence) = trace.preemption() else {
        return false;
    };
    evidence.selected_candidate().is_some_and(|candidate| {
        candidate.victims.pods.iter().any(|victim| {
            let node = Some(&*candidate.node_name);
            visit(&Row { victim: Some(&victim.pod), node, ..Row::default() })
        })
    })
}

fn score_rows<'a>(trace: &'a CycleTrace, visit: &mut dyn FnMut(&Row<'a>) -> bool) -> bool {
    let Some(score) = &trace.score else { return false };
    score.nodes.iter().enumerate().any(|(index, node)| {
        score.scores.plugins.iter().any(|scores| {
            let normalized = scores.normalized.get(index).copied();
            visit(&Row {
                plugin: Some(scores.plugin),
                node: Some(node),
                score: normalized,
                scored: Some(index),
                ..Row::default()
            })
        })
    })
}

/// Returns the phases that a trace has data for, in order.
pub(crate) fn phases_done(trace: &CycleTrace) -> impl Iterator<Item = Phase> + '_ {
    Phase::ALL.into_iter().filter(|phase| trace.phases.get(*phase).has_run())
}

const fn outcome_name(outcome: &CycleOutcome) -> &'static str {
    match outcome {
        CycleOutcome::InProgress => "InProgress",
        CycleOutcome::Tried { .. } => "Tried",
        CycleOutcome::Waiting { .. } => "Waiting",
        CycleOutcome::Binding { .. } => "Binding",
        CycleOutcome::Bound { .. } => "Bound",
        CycleOutcome::ResizeFits { .. } => "ResizeFits",
        CycleOutcome::Unschedulable { .. } => "Unschedulable",
        CycleOutcome::Error { .. } => "Error",
        CycleOutcome::Abandoned => "Abandoned",
        CycleOutcome::Skipped { .. } => "Skipped",
    }
}

fn message(outcome: &CycleOutcome) -> &str {
    match outcome {
        CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message, .. } => message,
        CycleOutcome::Skipped { reason } => reason,
        _ => "",
    }
}
