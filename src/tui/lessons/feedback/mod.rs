//! Explains why an answer is correct or incorrect, from the scheduler's traces and state.
//!
//! Every function of the expression language declares its kind of `Evidence`, so every question has an
//! explanation. An incorrect answer gets the facts that contradict that particular answer. If there are none
//! besides the result itself, it gets the explanation of the correct answer, in which that answer is hidden.

mod allocation;
mod internals;
mod nodes;
mod preemption;
mod queue;

use schedscope_api::NamespacedName;
use schedscope_scheduler::trace::CycleTrace;

use super::answer::Answer;
use super::expression::{Call, Expression, LessonState};
use super::functions::Evidence;
use super::script::object_name;

const LINES_MAX: usize = 6;

/// Returns the reason why `answer` is incorrect.
pub fn explain_incorrect(expression: &Expression, state: &LessonState, answer: &str) -> Vec<String> {
    // The answer to a comparison is yes or no, not a value of the function.
    let lines =
        if expression.is_comparison() { None } else { contradiction(expression.call(), state, answer) };
    lines.filter(|lines| !lines.is_empty()).map_or_else(|| explain_correct(expression, state), limited)
}

/// Replaces the correct answer wherever a line has it as a word, because the question is still open.
pub(super) fn conceal(line: &str, correct: &Answer) -> String {
    let word = correct.to_string().to_ascii_lowercase();
    let lower = line.to_ascii_lowercase();
    // Evidence uses these words only in other senses.
    if ["yes", "no", "none"].contains(&word.as_str()) {
        return line.to_owned();
    }

    let is_in_word = |character: char| character.is_alphanumeric() || character == '-';
    let mut concealed = String::new();
    let mut start = 0;
    for (at, _) in lower.match_indices(&word) {
        let end = at + word.len();
        if !line[..at].ends_with(is_in_word) && !line[end..].starts_with(is_in_word) {
            concealed = concealed + &line[start..at] + "[?]";
            start = end;
        }
    }
    concealed + &line[start..]
}

/// Returns the explanation of the correct answer.
pub fn explain_correct(expression: &Expression, state: &LessonState) -> Vec<String> {
    limited(expression.calls().filter_map(|call| evidence(call, state)).flatten().collect())
}

/// Returns the facts that rule out `answer` as the value of a call.
fn contradiction(call: &Call, state: &LessonState, answer: &str) -> Option<Vec<String>> {
    let trace = || last_attempt(call, state);
    match call.function.evidence {
        Evidence::Selection => nodes::not_selected(trace()?, answer),
        Evidence::Placement => nodes::not_placed(state, &pod(call)?, answer),
        Evidence::RejectingPlugin => nodes::not_rejected_by(trace()?, call.argument("NODE")?, answer),
        Evidence::RejectingPlugins => nodes::not_the_rejecting_plugins(trace()?, answer),
        Evidence::FeasibleNodes => nodes::not_the_feasible_count(trace()?, answer),
        Evidence::Victims => preemption::not_the_victims(state, &pod(call)?, answer),
        Evidence::QueueOrder => queue::not_popped(state, cycle(call, state)?, answer),
        Evidence::Trigger => queue::not_the_trigger(state, &pod(call)?, answer),
        Evidence::Devices => allocation::devices(state, &object_name(call.argument("CLAIM")?), Some(answer)),
        Evidence::Domain
        | Evidence::StatusCode
        | Evidence::Filter
        | Evidence::Sampling
        | Evidence::PluginScore
        | Evidence::Totals
        | Evidence::Permit
        | Evidence::Preemption
        | Evidence::PodState
        | Evidence::Attempts
        | Evidence::NodePods
        | Evidence::Volume
        | Evidence::Objects
        | Evidence::Calls
        | Evidence::NodeOrder
        | Evidence::Signature
        | Evidence::Requests
        | Evidence::Reprieves
        | Evidence::Keys
        | Evidence::Entry
        | Evidence::Snapshot
        | Evidence::WatchEvent
        | Evidence::Heaps
        | Evidence::CallOrder => None,
    }
}

/// Returns the facts from which the value of a call follows.
fn evidence(call: &Call, state: &LessonState) -> Option<Vec<String>> {
    let trace = || last_attempt(call, state);
    let node = || call.argument("NODE");
    let log = || state.call_log().ok();

    match call.function.evidence {
        Evidence::Selection => Some(nodes::selection(trace()?)),
        Evidence::Placement | Evidence::Domain => Some(nodes::placement(state, &pod(call)?)),
        Evidence::RejectingPlugin => nodes::filter_calculation(trace()?, node()?),
        Evidence::StatusCode => nodes::status_code(trace()?, node()?),
        Evidence::RejectingPlugins | Evidence::FeasibleNodes | Evidence::Filter => match trace() {
            Some(trace) => Some(nodes::filter_results(trace)),
            None => Some(queue::state(state, &pod(call)?)),
        },
        Evidence::Sampling => nodes::sampling(trace()?),
        Evidence::PluginScore => Some(nodes::plugin_score(trace()?, call.argument("PLUGIN")?, node()?)),
        Evidence::Totals => Some(nodes::totals(trace()?, node())),
        Evidence::Permit => Some(nodes::permit(trace()?)),
        Evidence::Victims | Evidence::Preemption => Some(preemption::outcome(state, &pod(call)?)),
        Evidence::QueueOrder => Some(vec![queue::popped(cycle(call, state)?)]),
        Evidence::PodState => Some(queue::state(state, &pod(call)?)),
        Evidence::Attempts | Evidence::Trigger => Some(queue::attempts(state, &pod(call)?)),
        Evidence::NodePods => nodes::pods(state, node()?),
        Evidence::Volume => allocation::volume(state, &object_name(call.argument("NAME")?)),
        Evidence::Devices => allocation::devices(state, &object_name(call.argument("CLAIM")?), None),
        Evidence::Calls => Some(internals::calls(log()?, call.argument("PLUGIN")?)),
        Evidence::NodeOrder => Some(internals::order(log()?, &state.internals)),
        Evidence::Signature => Some(vec![internals::signature(log()?)]),
        Evidence::Requests => Some(internals::requests(log()?)),
        Evidence::Reprieves => Some(internals::reprieves(log()?)),
        Evidence::Keys => Some(internals::keys(log()?)),
        Evidence::Entry => internals::entry(log()?, call.argument("KEY")?, call.argument("FIELD")),
        Evidence::Snapshot => Some(internals::snapshot(&state.internals)),
        Evidence::WatchEvent => internals::watch_event(&state.internals),
        Evidence::Heaps => Some(internals::heaps(state)),
        Evidence::CallOrder => internals::call_order(&state.view, call.argument("PLUGIN")?),
        Evidence::Objects => {
            let kind = call.argument("KIND")?;
            let count = call.evaluate(state).ok()?;
            Some(vec![format!("Objects of kind {kind} in the cluster: {count}.")])
        }
    }
}

fn pod(call: &Call) -> Option<NamespacedName> {
    call.argument("POD").map(object_name)
}

fn last_attempt<'a>(call: &Call, state: &'a LessonState) -> Option<&'a CycleTrace> {
    state.last_attempt(&pod(call)?).map(AsRef::as_ref)
}

fn cycle<'a>(call: &Call, state: &'a LessonState) -> Option<&'a CycleTrace> {
    let number: u64 = call.argument("N")?.parse().ok()?;
    state.attempts.iter().find(|trace| trace.number == number).map(AsRef::as_ref)
}

fn limited(mut lines: Vec<String>) -> Vec<String> {
    if lines.len() > LINES_MAX {
        let n_more = lines.split_off(LINES_MAX - 1).len();
        lines.push(format!("{n_more} more results are in the panes."));
    }
    lines
}
