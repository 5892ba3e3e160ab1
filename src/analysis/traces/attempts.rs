//! Describes a pod's scheduling history: the events since its last attempt, what triggered each attempt, and
//! the differences between two attempts.

use std::collections::BTreeMap;

use schedscope_api::{Str, Time};
use schedscope_scheduler::framework::ClusterEvent;
use schedscope_scheduler::pod_log::{Attempt, AttemptTrigger, NodeVerdicts, PodLog, PodMove, VerdictClass};
use schedscope_scheduler::trace::{CycleOutcome, PoppedFrom};
use schedscope_scheduler::view::View;
use schedscope_scheduler::{HintResult, PluginHint, QueueMove, QueueName, QueueingStrategy};

use super::registered_events::hint_reason;
use crate::wording::text::{counted, first_and_more, listed};

const N_NODES_NAMED: usize = 6;
const N_VERDICTS: usize = 6;

/// The effect of a cluster event on a queued pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventLine {
    /// Time of the event, or of its last occurrence if it was repeated.
    pub at: Time,
    /// The event and its result.
    pub text: String,
    /// Whether the event moved the pod to another queue.
    pub has_moved: bool,
    /// The queueing hint of each plugin that had rejected the pod: plugin, hint, reason.
    pub hints: Vec<(Str, &'static str, String)>,
}

/// Describes the events since a pod's last attempt, oldest first.
pub fn since_last_attempt(view: &View, log: &PodLog) -> Vec<EventLine> {
    let mut lines = Vec::new();
    let mut moves = log.moves.iter().peekable();
    while let Some(moved) = moves.next() {
        let line = match &moved.entry {
            QueueMove::Entered { queue, event, .. } => EventLine {
                at: moved.at,
                text: entered(*queue, *event),
                has_moved: *event != ClusterEvent::SCHEDULE_ATTEMPT_FAILURE,
                hints: Vec::new(),
            },
            QueueMove::HintsEvaluated { event, object, in_flight, answers, strategy, .. } => {
                let has_moved = *strategy != QueueingStrategy::Skip;
                // The next entry holds the destination queue.
                let is_destination = |next: &&PodMove| match &next.entry {
                    QueueMove::Entered { event: by, queue, .. } => {
                        (by == event || *by == ClusterEvent::SCHEDULE_ATTEMPT_FAILURE)
                            && *queue != QueueName::Unschedulable
                    }
                    QueueMove::HintsEvaluated { .. } => false,
                };
                let to = if has_moved { moves.next_if(is_destination) } else { None };
                let to = match to.map(|to| &to.entry) {
                    Some(QueueMove::Entered { queue, .. }) => format!("moved to {}", queue.label()),
                    _ if has_moved => "requeued".to_owned(),
                    _ => "stayed".to_owned(),
                };

                let times =
                    if moved.times > 1 { format!(" {} times, last", moved.times) } else { String::new() };
                let object = object.as_ref().map(|object| format!(" {object}")).unwrap_or_default();
                let during = if *in_flight { " during the attempt" } else { "" };
                EventLine {
                    at: moved.at,
                    text: format!("{}{times}{object}{during}: {to}", event.label()),
                    has_moved,
                    hints: answers.iter().map(|hint| describe_hint(view, *event, hint)).collect(),
                }
            }
        };
        lines.push(line);
    }
    lines
}

fn describe_hint(view: &View, event: ClusterEvent, hint: &PluginHint) -> (Str, &'static str, String) {
    let result = match &hint.result {
        HintResult::Skip => "Skip",
        HintResult::Queue | HintResult::Error(_) => "Queue",
    };
    (hint.plugin.into(), result, hint_reason(view, hint.plugin, event, &hint.result))
}

fn entered(queue: QueueName, event: ClusterEvent) -> String {
    let queue = queue.label();
    let by = event.label();
    if event == ClusterEvent::SCHEDULE_ATTEMPT_FAILURE {
        format!("back to {queue} after the attempt")
    } else if event == ClusterEvent::BACKOFF_COMPLETE {
        format!("backoff expired: moved to {queue}")
    } else if event == ClusterEvent::UNSCHEDULABLE_TIMEOUT {
        format!("timed out ({by}): moved to {queue}")
    } else if event == ClusterEvent::FORCE_ACTIVATE {
        format!("activated ({by}): moved to {queue}")
    } else if event.is_unscheduled_pod_add() {
        format!("added to {queue}")
    } else {
        format!("{by}: moved to {queue}")
    }
}

/// Describes what triggered an attempt.
pub fn triggered_by(trigger: &AttemptTrigger) -> String {
    let event = trigger.event;
    if event.is_unscheduled_pod_add() && trigger.answers.is_empty() {
        return "pod creation".to_owned();
    }
    if event == ClusterEvent::SCHEDULE_ATTEMPT_FAILURE {
        return "backoff expiry only".to_owned();
    }
    if event == ClusterEvent::UNSCHEDULABLE_TIMEOUT {
        return "the unschedulablePods timeout".to_owned();
    }

    let object = trigger.object.as_ref().map(|object| format!(" {object}")).unwrap_or_default();
    let plugins: Vec<&str> = trigger
        .answers
        .iter()
        .filter(|hint| hint.result != HintResult::Skip)
        .map(|hint| hint.plugin)
        .collect();
    let suffix =
        if plugins.is_empty() { String::new() } else { format!(" (Queue by {})", listed(&plugins, 3)) };
    format!("{}{object}{suffix}", event.label())
}

/// A short summary of a pod's scheduling attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptDescription {
    /// What triggered the attempt.
    pub trigger: String,
    /// A one-line summary of the node verdicts, or empty if they are unknown.
    pub verdicts: String,
    /// Differences from the previous attempt. Empty if there is no previous attempt.
    pub differences: Vec<AttemptDifference>,
}

/// A difference between the node verdicts of two attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptDifference {
    /// A one-line description.
    pub text: String,
    /// Whether the nodes became feasible.
    pub is_now_feasible: bool,
}

/// Summarizes an attempt and its differences from the previous one.
pub fn describe_attempt(attempt: &Attempt, before: Option<&Attempt>) -> AttemptDescription {
    let trigger = match (&attempt.triggered_by, attempt.popped_from) {
        (Some(trigger), PoppedFrom::ActiveQ) => triggered_by(trigger),
        (Some(trigger), PoppedFrom::BackoffQ) => {
            format!("{}; popped from backoffQ, since activeQ was empty", triggered_by(trigger))
        }
        (None, from) => format!("popped from {}", from.as_str()),
    };
    let verdicts = attempt.verdicts.as_ref().map(verdict_counts).unwrap_or_default();
    AttemptDescription {
        trigger,
        verdicts,
        differences: before.map_or_else(Vec::new, |before| differences(before, attempt)),
    }
}

/// Formats the number of nodes per verdict on one line.
fn verdict_counts(verdicts: &NodeVerdicts) -> String {
    let counts = verdicts.counts();
    let mut parts: Vec<String> = counts
        .iter()
        .take(N_VERDICTS)
        .map(|(class, count)| match class {
            VerdictClass::Feasible => format!("{count} fit"),
            class => format!("{count} {}", verdict(class)),
        })
        .collect();
    let rest: usize = counts.iter().skip(N_VERDICTS).map(|(_, count)| count).sum();
    if rest > 0 {
        parts.push(format!("{rest} others"));
    }
    parts.join(", ")
}

/// Describes a verdict briefly.
pub fn verdict(class: &VerdictClass) -> String {
    match class {
        VerdictClass::Feasible => "fits".to_owned(),
        VerdictClass::Rejected { plugin, reason } if reason.is_empty() => format!("rejected by {plugin}"),
        VerdictClass::Rejected { plugin, reason } => format!("{reason} ({plugin})"),
        VerdictClass::Excluded => "excluded by PreFilter".to_owned(),
        VerdictClass::Failed(plugin) => format!("Error in {plugin}"),
        VerdictClass::OutsidePlacement => "outside the placement".to_owned(),
        VerdictClass::NotEvaluated => "not evaluated".to_owned(),
        VerdictClass::Other => "rejected for another reason".to_owned(),
    }
}

/// Describes the differences between two attempts of a pod, node by node.
fn differences(before: &Attempt, after: &Attempt) -> Vec<AttemptDifference> {
    let other = |text: String| AttemptDifference { text, is_now_feasible: false };
    let (Some(earlier), Some(later)) = (&before.verdicts, &after.verdicts) else {
        let missing = if before.verdicts.is_none() { before } else { after };
        return vec![other(match missing.outcome {
            CycleOutcome::Skipped { .. } => format!("cycle {} was skipped", missing.number),
            _ => format!("the verdicts of cycle {} are not available", missing.number),
        })];
    };

    let mut unmatched: BTreeMap<&Str, &VerdictClass> = earlier.iter().collect();
    let mut changed: BTreeMap<(&VerdictClass, &VerdictClass), Vec<&Str>> = BTreeMap::new();
    let mut added = Vec::new();
    for (node, to) in later.iter() {
        match unmatched.remove(node) {
            None => added.push((node, to)),
            Some(from) if from == to => {}
            Some(from) => changed.entry((from, to)).or_default().push(node),
        }
    }

    let mut changed: Vec<_> = changed.into_iter().collect();
    changed.sort_by_key(|((_, to), nodes)| (**to != VerdictClass::Feasible, std::cmp::Reverse(nodes.len())));
    let list = |nodes: &[&Str]| format!("{}: {}", counted(nodes.len(), "node"), listed(nodes, N_NODES_NAMED));
    let changed = changed.into_iter().map(|((from, to), nodes)| AttemptDifference {
        text: format!("{} {} -> {}", list(&nodes), verdict(from), verdict(to)),
        is_now_feasible: *to == VerdictClass::Feasible,
    });
    let mut lines: Vec<AttemptDifference> = changed.collect();

    if !added.is_empty() {
        // List new nodes with their verdicts, because those affect the outcome.
        let added = added.iter().map(|(node, class)| format!("{node} {}", verdict(class)));
        lines.push(other(format!("new: {}", first_and_more(added, N_NODES_NAMED))));
    }

    let removed: Vec<&Str> =
        earlier.iter().map(|(node, _)| node).filter(|node| unmatched.contains_key(node)).collect();
    if !removed.is_empty() {
        lines.push(other(format!("gone: {}", list(&removed))));
    }
    if lines.is_empty() {
        lines.push(other("no node's result changed".to_owned()));
    }
    lines
}

/// Returns the attempt with this number and the pod's previous attempt, if any.
pub fn attempt_and_previous(log: &PodLog, number: u64) -> Option<(&Attempt, Option<&Attempt>)> {
    let at = log.attempts.iter().position(|attempt| attempt.number == number)?;
    let before = at.checked_sub(1).and_then(|at| log.attempts.get(at));
    log.attempts.get(at).map(|attempt| (attempt.as_ref(), before.map(AsRef::as_ref)))
}
