//! Says what the run shows about the nodes and pods of an incorrect answer.
//!
//! A lesson's author explains the correct answer. These sentences come from the scheduler's evidence, so they exist
//! for every answer that a learner can give.

use schedscope_analysis::traces::{self, DecisionMode, NodeOutcome, ResultPhase};
use schedscope_api::NamespacedName;
use schedscope_scheduler::framework::preemption::PreemptionEvidence;
use schedscope_scheduler::trace::CycleTrace;

use super::answer::{Answer, names_in, normalize, short};
use super::expression::{Call, LessonState};
use super::internals;
use super::script::object_name;

/// The limit keeps the evidence in the panes on a small screen.
const N_NAMES_MAX: usize = 2;

/// Returns a sentence about each node or pod that `guess` names and `answer` does not.
pub(super) fn facts(guess: &str, answer: &Answer, call: &Call, state: &LessonState) -> Vec<String> {
    let answer = answer.to_string();
    let guess = guess.to_lowercase();
    let is_wrong = |name: &&str| !names_in(&answer).any(|right| normalize(right) == normalize(name));

    let trace = match call.argument("POD") {
        Some(pod) => state.last_attempt(&object_name(pod)),
        None => state.attempts.last(),
    };
    let fact = |name: &str| match state.objects.node(&name.into()) {
        Some(_) => about_node(name, call, trace?, state),
        None => about_pod(&object_name(name), call, state),
    };
    names_in(&guess).filter(is_wrong).filter_map(fact).take(N_NAMES_MAX).collect()
}

fn about_node(node: &str, call: &Call, trace: &CycleTrace, state: &LessonState) -> Option<String> {
    if call.function.name == "visited" {
        let position = internals::visited(state.call_log().ok()?).iter().position(|it| &**it == node)?;
        return Some(format!("{node} is number {} in the order of Filter.", position + 1));
    }
    if call.function.name == "copied-nodes" {
        return Some(format!("{node} has not changed since the Pop before, so it is not copied."));
    }

    let key = trace.pod_key().to_string();
    let pod = short(&key);
    Some(match traces::node_outcome(trace, node)? {
        NodeOutcome::Chosen => format!("{node} is selected, but {pod} is not bound to it."),
        NodeOutcome::Tie { .. } => format!("{node} ties for the highest score, and another node was drawn."),
        NodeOutcome::Rejected { plugin, reasons, sentence, .. } if sentence.is_empty() => {
            format!("{plugin} rejects {node}: {}.", reasons.join(", "))
        }
        NodeOutcome::Rejected { plugin, .. } => {
            let reason = traces::plugin_result(trace, ResultPhase::Filter, node, &plugin).reason();
            format!("{plugin} rejects {node}: {reason}")
        }
        NodeOutcome::NotConsidered(reason) => format!("{node}: {reason}"),
        NodeOutcome::Behind(behind) => {
            let (best, own) = behind.totals;
            let gap = behind.gaps.first().map(|gap| format!(", and loses most in {}", gap.plugin));
            format!("{node} fits, but scores {own} against {best}{}.", gap.unwrap_or_default())
        }
    })
}

fn about_pod(key: &NamespacedName, call: &Call, state: &LessonState) -> Option<String> {
    let name = key.to_string();
    let name = short(&name);

    let preemptor = call.argument("POD").map(object_name);
    let of_question = |trace: &&CycleTrace| preemptor.as_ref().is_none_or(|pod| trace.pod_key() == *pod);
    let mut attempts = state.attempts.iter().rev().map(AsRef::as_ref).filter(of_question);
    if matches!(call.function.name, "victims" | "reprieved")
        && let Some((trace, evidence)) = attempts.find_map(|trace| Some((trace, trace.preemption()?)))
    {
        let priority = state.objects.pods.get(key).map(|pod| pod.priority());
        let own = trace.pod_info.pod.priority();
        return match priority.filter(|priority| *priority >= own) {
            Some(priority) => Some(format!("{name} has priority {priority}, which is not below {own}.")),
            None => Some(format!("{name} {}.", role_in_preemption(key, evidence))),
        };
    }

    let priority = state.objects.pods.get(key)?.priority();
    let description = traces::describe_pod(&state.view, key, DecisionMode::Applied)?;
    Some(format!("{name} has priority {priority}. {}", description.headline))
}

fn role_in_preemption(pod: &NamespacedName, evidence: &PreemptionEvidence) -> String {
    let tried = evidence.candidates.iter().find_map(|candidate| {
        Some((candidate, candidate.victims.tried.iter().find(|it| it.pod.pod.key() == *pod)?))
    });
    let Some((candidate, reprieve)) = tried else {
        return String::from("is on no node where preemption would help");
    };

    let node = &candidate.node_name;
    match (&reprieve.rejection, evidence.criterion) {
        (None, _) => format!("is reprieved on {node}: the preemptor fits beside it"),
        (Some(_), Some(criterion)) if !evidence.is_selected(candidate) => {
            format!("would be a victim on {node}, but another node wins by: {}", criterion.as_str())
        }
        (Some(rejection), _) => format!("is a victim on {node}: with it, {}", rejection.message()),
    }
}
