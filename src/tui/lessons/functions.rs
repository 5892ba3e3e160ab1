//! The functions available in lesson expressions. They query the scheduler's traces and state.

use std::any::TypeId;
use std::collections::BTreeSet;

use schedscope_analysis::traces::{PodLocation, locate_pod};
use schedscope_analysis::wording::amount;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_debugger::calls::{CallResult, CallsError};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::framework::runtime::PluginVerdict;
use schedscope_scheduler::framework::{NodeInfo, StateDescription, Status};
use schedscope_scheduler::internals::{HeapName, QueueEntry};
use schedscope_scheduler::pod_log::Attempt;
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, NodeVerdict};

use super::answer::{Answer, short};
use super::expression::LessonState;
use super::internals;
use super::script::object_name;

/// An error evaluating an expression against a run.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EvalError {
    /// A function was called with too few arguments.
    #[error("an argument is missing")]
    MissingArgument,
    /// The argument is not an integer.
    #[error("{0:?} is not a whole number")]
    NotAnInteger(String),
    /// A count does not fit in an `i64`.
    #[error("count is out of range")]
    CountOutOfRange,
    /// The pod was never attempted.
    #[error("pod {0} has no scheduling attempt")]
    NoAttempt(String),
    /// No attempt has this number.
    #[error("there was no cycle {0}")]
    UnknownAttempt(u64),
    /// The attempt ended before Filter.
    #[error("Filter did not run for pod {0}")]
    FilterDidNotRun(NamespacedName),
    /// The attempt ended before Score.
    #[error("Score did not run in that attempt")]
    ScoreDidNotRun,
    /// The attempt selected no node.
    #[error("no node was chosen in that attempt")]
    NoSelection,
    /// No attempt of the pod ran preemption.
    #[error("preemption was not attempted for that pod")]
    NoPreemption,
    /// The plugin did not score.
    #[error("{0} returned no scores in that attempt")]
    NoPluginScores(String),
    /// The node was not scored.
    #[error("node {0} was not scored")]
    NodeNotScored(String),
    /// PreFilter excluded the node.
    #[error("PreFilter excluded node {0}")]
    NodeExcluded(String),
    /// Filter did not reach the node.
    #[error("node {0} was not evaluated")]
    NodeNotEvaluated(String),
    /// The node does not exist.
    #[error("node {0} not found")]
    NodeNotFound(String),
    /// The PersistentVolumeClaim does not exist.
    #[error("claim {0} not found")]
    ClaimNotFound(String),
    /// The ResourceClaim does not exist.
    #[error("resource claim {0} not found")]
    ResourceClaimNotFound(String),
    /// The object kind is unknown.
    #[error("unknown kind {0:?}")]
    UnknownKind(String),
    /// The calls of the last cycle are unavailable.
    #[error(transparent)]
    Calls(#[from] CallsError),
    /// Nothing of the kind in the first field has the name in the second.
    #[error("there is no {0} {1:?}")]
    NotFound(&'static str, String),
    /// The right operand does not have the type of the left one, which is described by the second field.
    #[error("{0:?} is not {1}")]
    TypeMismatch(String, &'static str),
    /// The expression orders values that have no order.
    #[error("{0}: only numbers and durations can be ordered")]
    Unordered(String),
}

type Evaluated = Result<Answer, EvalError>;

/// A function in a lesson expression.
#[derive(Debug)]
pub struct Function {
    /// The function name.
    pub name: &'static str,
    /// The parameter names.
    pub arguments: &'static [&'static str],
    /// A description of the return value.
    pub about: &'static str,
    pub(super) evaluate: fn(&LessonState, &[String]) -> Evaluated,
}

impl PartialEq for Function {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Function {}

impl Function {
    /// Returns the signature, such as `chosen(POD)`.
    pub fn usage(&self) -> String {
        format!("{}({})", self.name, self.arguments.join(", "))
    }
}

macro_rules! functions {
    ($($name:literal ($($argument:literal),*) $about:literal => $evaluate:expr;)+) => {
        /// All functions.
        pub const FUNCTIONS: &[Function] = &[$(
            Function {
                name: $name,
                arguments: &[$($argument),*],
                about: $about,
                evaluate: $evaluate,
            },
        )+];
    };
}

functions! {
    "chosen" ("POD") "the node selected in the pod's last attempt, or none" => |state, args| {
        let trace = last_attempt(state, args)?;
        Ok(Answer::name_or_none(trace.selected_node()))
    };
    "node" ("POD") "the node that the pod is on, or none" => |state, args| {
        Ok(Answer::name_or_none(node_of(state, argument(args, 0)?)))
    };
    "domain" ("POD", "LABEL") "the value of that label on the node that the pod is on, or none" => |state, args| {
        let node = node_of(state, argument(args, 0)?).and_then(|node| info(state, &node));
        let value = node.and_then(|info| info.node()).and_then(|node| node.metadata.labels.get(argument(args, 1).ok()?));
        Ok(Answer::name_or_none(value))
    };
    "plugin" ("POD", "NODE") "the plugin that rejected the node in the pod's last attempt, or none" => |state, args| {
        Ok(Answer::name_or_none(rejection(state, args)?.map(|status| status.plugin().to_owned())))
    };
    "code" ("POD", "NODE") "the status code of that plugin, or Success" => |state, args| {
        let rejected = rejection(state, args)?;
        Ok(Answer::Name(rejected.map_or("Success", |status| status.code().as_str()).to_owned()))
    };
    "plugins" ("POD") "the plugins that rejected the pod in its last attempt" => |state, args| {
        let trace = last_attempt(state, args)?;
        let in_filter = trace.filter.iter().flat_map(|filter| &filter.verdicts).filter_map(|verdict| match verdict {
            NodeVerdict::Rejected(status) => Some(status.plugin().to_owned()),
            _ => None,
        });
        let steps = [&trace.pre_filter, &trace.reserve, &trace.permit];
        let in_steps = steps.into_iter().flatten().flatten();
        let in_steps = in_steps.filter(|verdict| verdict.status.is_rejected()).map(|verdict| verdict.plugin.to_owned());
        Ok(Answer::Names(in_filter.chain(in_steps).collect()))
    };
    "permit" ("POD") "the Permit result of the pod's last attempt: Success, Wait or a rejection code; none if Permit did not run" => |state, args| {
        let verdict = last_attempt(state, args)?.permit.as_ref().map(|verdicts| permit_code(verdicts));
        Ok(Answer::name_or_none(verdict))
    };
    "gate" ("POD") "the plugin that keeps the pod out of activeQ, or none" => |state, args| {
        let key = object_name(argument(args, 0)?);
        let row = locate_pod(&state.view, &key).and_then(|location| location.queue_row());
        Ok(Answer::name_or_none(row.and_then(|row| row.gated_by.clone())))
    };
    "feasible" ("POD") "the number of feasible nodes in the pod's last attempt" => |state, args| {
        count(filter(last_attempt(state, args)?)?.n_feasible())
    };
    "evaluated" ("POD") "the number of nodes that Filter evaluated in the pod's last attempt" => |state, args| {
        let verdicts = &filter(last_attempt(state, args)?)?.verdicts;
        count(verdicts.iter().filter(|v| v.is_evaluated()).count())
    };
    "rejected" ("POD", "PLUGIN") "the number of nodes that the plugin rejected in the pod's last attempt" => |state, args| {
        let plugin = argument(args, 1)?;
        let verdicts = &filter(last_attempt(state, args)?)?.verdicts;
        count(verdicts.iter().filter(|v| matches!(v, NodeVerdict::Rejected(status) if status.plugin() == plugin)).count())
    };
    "raw" ("POD", "PLUGIN", "NODE") "the plugin's score for the node before normalization" => |state, args| {
        points(state, args, |raw, _, _| raw)
    };
    "score" ("POD", "PLUGIN", "NODE") "the normalized score, from 0 to 100" => |state, args| {
        points(state, args, |_, normalized, _| normalized)
    };
    "weighted" ("POD", "PLUGIN", "NODE") "the normalized score multiplied by the plugin's weight" => |state, args| {
        points(state, args, |_, normalized, weight| normalized.saturating_mul(weight))
    };
    "total" ("POD", "NODE") "the node's total score in the pod's last attempt" => |state, args| {
        let trace = last_attempt(state, args)?;
        let node = argument(args, 1)?;
        let score = trace.score.as_ref().ok_or(EvalError::ScoreDidNotRun)?;
        let at = score.position(node);
        let total = at.and_then(|at| score.scores.totals.get(at).copied());
        total.map(Answer::Number).ok_or_else(|| EvalError::NodeNotScored(node.to_owned()))
    };
    "ties" ("POD") "the number of nodes tied for the highest total score in the pod's last attempt" => |state, args| {
        let selection = last_attempt(state, args)?.selection.as_ref();
        count(selection.ok_or(EvalError::NoSelection)?.ties.len())
    };
    "queue" ("POD") "the pod's state: active, backoff, unschedulable, gated, waiting, binding, bound, gone" => |state, args| {
        Ok(Answer::Name(queue(state, &object_name(argument(args, 0)?)).to_owned()))
    };
    "place" ("POD") "the pod's position in activeQ, starting at 1; 0 if it is not in activeQ" => |state, args| {
        match locate_pod(&state.view, &object_name(argument(args, 0)?)) {
            Some(PodLocation::Active(location, _)) => count(location),
            _ => count(0),
        }
    };
    "attempts" ("POD") "the number of scheduling attempts for the pod" => |state, args| {
        let key = object_name(argument(args, 0)?);
        count(state.attempts.iter().filter(|trace| trace.pod_key() == key).count())
    };
    "tried" ("N") "the pod of the attempt with that number" => |state, args| {
        let number = number(argument(args, 0)?)?;
        let trace = state.attempts.iter().find(|trace| trace.number == number);
        trace.map(|trace| Answer::pod(trace.pod_key())).ok_or(EvalError::UnknownAttempt(number))
    };
    "tried-at" ("POD") "the start time of the pod's last attempt, relative to the start of the lesson" => |state, args| {
        Ok(Answer::Time(last_attempt(state, args)?.started.saturating_since(state.start)))
    };
    "backoff" ("POD") "the total duration of the pod's current backoff; 0 if it is not in backoff" => |state, args| {
        match locate_pod(&state.view, &object_name(argument(args, 0)?)) {
            Some(PodLocation::Backoff(row)) => Ok(Answer::Time(row.backoff_duration.unwrap_or_default())),
            _ => Ok(Answer::Time(schedscope_api::Duration::ZERO)),
        }
    };
    "woken-by" ("POD") "the kube-scheduler name of the event that triggered the pod's last attempt" => |state, args| {
        let trace = last_attempt(state, args)?;
        let log = state.view.pod_logs.get(&trace.pod_key());
        let attempt: Option<&Attempt> =
            log.and_then(|log| log.attempts.iter().find(|attempt| attempt.number == trace.number)).map(|a| &**a);
        Ok(Answer::name_or_none(attempt.and_then(|attempt| attempt.triggered_by.as_ref()).map(|trigger| trigger.event.label())))
    };
    "message" ("POD") "the text of the pod's last FailedScheduling event, or none" => |state, args| {
        let key = object_name(argument(args, 0)?);
        let failed = |event: &&schedscope_scheduler::view::ObjectEvent| event.reason == "FailedScheduling" && event.regarding == key;
        Ok(Answer::name_or_none(state.view.events.iter().rev().find(failed).map(|event| &event.note)))
    };
    "victims" ("POD") "the pods that the pod preempted" => |state, args| {
        let key = object_name(argument(args, 0)?);
        let evicted = state.view.events.iter().filter(|event| event.reason == "Preempted");
        let victims = evicted.filter(|event| event.related.as_ref() == Some(&key));
        Ok(names(victims.map(|event| event.regarding.to_string())))
    };
    "nominated" ("POD") "the node that the pod is nominated to, or none" => |state, args| {
        let pod = state.objects.pods.get(&object_name(argument(args, 0)?));
        let node = pod.map(|pod| &pod.status.nominated_node_name).filter(|node| !node.is_empty());
        Ok(Answer::name_or_none(node))
    };
    "candidates" ("POD") "the preemption candidate nodes in the pod's last attempt that ran PostFilter" => |state, args| {
        let key = object_name(argument(args, 0)?);
        let traces = state.attempts.iter().rev().filter(|trace| trace.pod_key() == key);
        let evidence = traces.filter_map(|trace| trace.preemption()).next();
        let evidence = evidence.ok_or(EvalError::NoPreemption)?;
        Ok(names(evidence.candidates.iter().map(|candidate| candidate.node_name.to_string())))
    };
    "pods" ("NODE") "the number of pods on the node" => |state, args| {
        let node = argument(args, 0)?;
        count(info(state, node).ok_or_else(|| EvalError::NodeNotFound(node.to_owned()))?.pods().len())
    };
    "claim" ("NAME") "the volume that the claim is bound to, or none" => |state, args| {
        let name = argument(args, 0)?;
        let claim = state.objects.persistent_volume_claims.get(&object_name(name));
        let claim = claim.ok_or_else(|| EvalError::ClaimNotFound(name.to_owned()))?;
        Ok(Answer::name_or_none(Some(&claim.spec.volume_name).filter(|volume| !volume.is_empty())))
    };
    "devices" ("CLAIM") "the devices that are allocated to the resource claim" => |state, args| {
        let name = argument(args, 0)?;
        let claim = state.objects.resource_claims.get(&object_name(name));
        let claim = claim.ok_or_else(|| EvalError::ResourceClaimNotFound(name.to_owned()))?;
        let results = claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results);
        Ok(names(results.map(|result| result.device.to_string())))
    };
    "objects" ("KIND") "the number of objects of that kind" => |state, args| {
        let kind = argument(args, 0)?;
        let existing = Kind::ALL.iter().find(|existing| existing.as_str().eq_ignore_ascii_case(kind));
        count(state.objects.count(*existing.ok_or_else(|| EvalError::UnknownKind(kind.to_owned()))?))
    };
    "calls" ("METHOD", "PLUGIN") "the number of calls of the plugin's method in the last cycle" => |state, args| {
        let name = argument(args, 0)?;
        let plugin = argument(args, 1)?;
        let method = Method::ALL.into_iter().find(|method| method.as_str() == name);
        let method = method.ok_or_else(|| EvalError::NotFound("method", name.to_owned()))?;
        let counts = state.call_log()?.counts();
        points_of(state, plugin)?;
        count(counts.n_calls(method, Some(plugin)))
    };
    "visited" ("N") "the node that Filter evaluated at that position in the last cycle, from 1 to 20" => |state, args| {
        let position = number(argument(args, 0)?)?;
        let node = (1..).zip(internals::visited(state.call_log()?)).find(|(at, _)| *at == position);
        Ok(Answer::name_or_none(node.map(|(_, node)| node)))
    };
    "unsigned" () "the plugin that could not sign the pod of the last cycle, or none" => |state, _| {
        Ok(Answer::name_or_none(internals::unsigned(state.call_log()?)))
    };
    "written-at" ("KIND") "the first phase of the last cycle that wrote an object of that kind, or none" => |state, args| {
        let kind = argument(args, 0)?;
        let first = internals::requests(state.call_log()?).find(|(_, request)| request.kind.as_str() == kind);
        Ok(Answer::name_or_none(first.map(|(phase, _)| phase)))
    };
    "reprieved" () "the pods that the dry runs of the last cycle removed and then kept" => |state, _| {
        let kept = internals::reprieves(state.call_log()?).filter(|(_, call)| call.result == CallResult::Nothing);
        Ok(names(kept.map(|(pod, _)| pod.to_string())))
    };
    "keys" () "the number of keys in the CycleState of the last cycle" => |state, _| {
        count(internals::keys(state.call_log()?).count())
    };
    "copied-keys" () "the keys whose entries were copied by a Clone of that CycleState" => |state, _| {
        Ok(names(internals::copied_keys(state.call_log()?)))
    };
    "field" ("KEY", "FIELD") "the value of a row of that entry; FIELD is the labels that lead to it, separated by spaces" => |state, args| {
        let (_, entry) = entry(state, args)?;
        let field = argument(args, 1)?;
        let row = internals::fields(&entry).find(|(path, _)| path == field);
        let (_, value) = row.ok_or_else(|| EvalError::NotFound("field", field.to_owned()))?;
        // A note in parentheses is not part of the value.
        Ok(Answer::Name(value.split(" (").next().unwrap_or_default().to_owned()))
    };
    "reads" ("KEY") "the number of calls that read that entry" => |state, args| {
        count(state.call_log()?.counts().readers(entry(state, args)?.0).map(|(_, n)| n).sum())
    };
    "writers" ("KEY") "the methods that stored or changed that entry" => |state, args| {
        Ok(names(state.call_log()?.counts().writers(entry(state, args)?.0).map(|method| method.to_string())))
    };
    "copied-nodes" () "the nodes that the last Pop copied to the snapshot, among the 50 that changed last" => |state, _| {
        Ok(names(internals::copied_nodes(&state.internals).map(ToString::to_string)))
    };
    "requested" ("NODE") "the requested CPU in the node's NodeInfo" => |state, args| {
        let node = argument(args, 0)?;
        let info = info(state, node).ok_or_else(|| EvalError::NodeNotFound(node.to_owned()))?;
        Ok(Answer::Name(amount::cpu(info.requested().milli_cpu)))
    };
    "updated" () "which of cache and queue the last watch event updated" => |state, _| {
        let event = state.internals.watch_events.last();
        let is_in_cache = event.is_some_and(|it| it.generation.is_some());
        let is_in_queue = event.is_some_and(|it| it.is_queued_pod || it.queue_before != it.queue_after);
        let updated = [("cache", is_in_cache), ("queue", is_in_queue)].into_iter().filter(|(_, is_updated)| *is_updated);
        Ok(names(updated.map(|(name, _)| name.to_owned())))
    };
    "heap" ("POD") "the structure that holds the queued pod: activeQ, podBackoffQ, podErrorBackoffQ, unschedulablePods" => |state, args| {
        Ok(Answer::Name(queued(state, args)?.0.to_string()))
    };
    "timestamp" ("POD") "the Timestamp of the queued pod, relative to the start of the lesson" => |state, args| {
        Ok(Answer::Time(queued(state, args)?.1.info.timestamp.saturating_since(state.start)))
    };
    "next-pop" () "the pod that the next Pop takes without waiting, or none" => |state, _| {
        let next = state.internals.queue.next_pop();
        Ok(Answer::name_or_none(next.map(|(_, entry)| Answer::pod(entry.info.pod().key()))))
    };
    "points" ("PLUGIN") "the extension points at which the profile of the last cycle calls the plugin" => |state, args| {
        Ok(names(points_of(state, argument(args, 0)?)?.into_iter()))
    };
}

/// Returns the CycleState entry whose key is the first argument.
fn entry(state: &LessonState, args: &[String]) -> Result<(TypeId, StateDescription), EvalError> {
    let key = argument(args, 0)?;
    let entry = internals::entries(state.call_log()?).find(|(_, entry)| entry.key == key);
    entry.ok_or_else(|| EvalError::NotFound("CycleState key", key.to_owned()))
}

fn queued<'a>(state: &'a LessonState, args: &[String]) -> Result<(HeapName, &'a QueueEntry), EvalError> {
    let key = object_name(argument(args, 0)?);
    let entry = internals::queued(&state.internals).find(|(_, entry)| entry.info.pod().key() == key);
    entry.ok_or_else(|| EvalError::NotFound("queued pod", key.to_string()))
}

/// Returns the extension points of a plugin. An unknown plugin is an error, so that a typo does not count as no calls.
fn points_of(state: &LessonState, plugin: &str) -> Result<Vec<String>, EvalError> {
    let profile = internals::profile(&state.view).ok_or(CallsError::NoCycle)?;
    let points = profile.points.iter().filter(|(_, plugins)| plugins.iter().any(|(name, _)| *name == plugin));
    let points: Vec<String> = points.map(|(point, _)| point.to_string()).collect();
    if points.is_empty() { Err(EvalError::NotFound("enabled plugin", plugin.to_owned())) } else { Ok(points) }
}

fn argument(args: &[String], at: usize) -> Result<&str, EvalError> {
    args.get(at).map(String::as_str).ok_or(EvalError::MissingArgument)
}

fn number(word: &str) -> Result<u64, EvalError> {
    word.parse().map_err(|_| EvalError::NotAnInteger(word.to_owned()))
}

fn count(n: usize) -> Evaluated {
    i64::try_from(n).map(Answer::Number).map_err(|_| EvalError::CountOutOfRange)
}

fn names(all: impl Iterator<Item = String>) -> Answer {
    Answer::Names(all.map(|name| short(&name).to_owned()).collect::<BTreeSet<_>>())
}

fn last_attempt<'a>(state: &'a LessonState, args: &[String]) -> Result<&'a CycleTrace, EvalError> {
    let pod = argument(args, 0)?;
    let trace = state.last_attempt(&object_name(pod));
    trace.map(|trace| &**trace).ok_or_else(|| EvalError::NoAttempt(pod.to_owned()))
}

fn filter(trace: &CycleTrace) -> Result<&FilterTrace, EvalError> {
    trace.filter.as_ref().ok_or_else(|| EvalError::FilterDidNotRun(trace.pod_key()))
}

fn info<'a>(state: &'a LessonState, node: &str) -> Option<&'a NodeInfo> {
    state.view.nodes.iter().find(|info| info.name().as_ref() == node).map(|info| &**info)
}

fn node_of(state: &LessonState, pod: &str) -> Option<Str> {
    let pod = state.objects.pods.get(&object_name(pod))?;
    Some(pod.spec.node_name.clone()).filter(|node| !node.is_empty())
}

/// Returns the status that rejected the node, or `None` if the node is feasible.
fn rejection<'a>(state: &'a LessonState, args: &[String]) -> Result<Option<&'a Status>, EvalError> {
    let trace = last_attempt(state, args)?;
    let node = argument(args, 1)?;
    let position = trace.snapshot.position(node).ok_or_else(|| EvalError::NodeNotFound(node.to_owned()))?;
    match filter(trace)?.verdicts.get(position) {
        Some(NodeVerdict::Rejected(status) | NodeVerdict::Failed(status)) => Ok(Some(status)),
        Some(NodeVerdict::Feasible) => Ok(None),
        Some(NodeVerdict::Excluded) => Err(EvalError::NodeExcluded(node.to_owned())),
        Some(NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated) | None => {
            Err(EvalError::NodeNotEvaluated(node.to_owned()))
        }
    }
}

/// Returns the combined code of the Permit plugins: a rejection takes precedence over Wait, and Wait over
/// Success.
fn permit_code(verdicts: &[PluginVerdict]) -> &'static str {
    let find = |predicate: fn(&Status) -> bool| verdicts.iter().find(|verdict| predicate(&verdict.status));
    let verdict = find(|status| !status.is_success() && !status.is_wait()).or_else(|| find(Status::is_wait));
    verdict.map_or("Success", |verdict| verdict.status.code().as_str())
}

fn points(state: &LessonState, args: &[String], take: fn(i64, i64, i64) -> i64) -> Evaluated {
    let trace = last_attempt(state, args)?;
    let plugin = argument(args, 1)?;
    let node = argument(args, 2)?;
    let score = trace.score.as_ref().ok_or(EvalError::ScoreDidNotRun)?;
    let of_plugin = score.of_plugin(plugin);
    let of_plugin = of_plugin.ok_or_else(|| EvalError::NoPluginScores(plugin.to_owned()))?;
    let at = score.position(node);
    let found = at.and_then(|at| Some((of_plugin.raw.get(at)?, of_plugin.normalized.get(at)?)));
    let (raw, normalized) = found.ok_or_else(|| EvalError::NodeNotScored(node.to_owned()))?;
    Ok(Answer::Number(take(*raw, *normalized, of_plugin.weight)))
}

fn queue(state: &LessonState, key: &NamespacedName) -> &'static str {
    match locate_pod(&state.view, key) {
        Some(PodLocation::Active(..)) => "active",
        Some(PodLocation::Backoff(_)) => "backoff",
        Some(PodLocation::Unschedulable(row)) if row.gated_by.is_some() => "gated",
        Some(PodLocation::Unschedulable(_)) => "unschedulable",
        Some(PodLocation::InCycle(_) | PodLocation::InGroup(_)) => "active",
        Some(PodLocation::Waiting(_)) => "waiting",
        Some(PodLocation::Binding(_)) => "binding",
        Some(PodLocation::Assigned(..)) => "bound",
        None => "gone",
    }
}
