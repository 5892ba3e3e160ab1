//! Why a pod fares differently in two runs, in words.

use schedscope_recording::comparison::{NodeResult, PodDifference, Preempted, ScoreShift};
use schedscope_scheduler::trace::SelectionReason;

/// Maximum number of Score plugins in an explanation.
const MAX_SHIFTS: usize = 3;

/// Returns a few words on why a pod differs.
pub fn cause(difference: &PodDifference, names: &[String; 2]) -> String {
    match (&difference.preempted, &difference.ends) {
        (Some(preempted), _) => format!("preempted in {}", names[preempted.side]),
        (None, [Some(_), None]) => format!("only in {}", names[0]),
        (None, [None, _]) => format!("only in {}", names[1]),
        (None, [Some(_), Some(_)]) => {
            let causes: Vec<String> = difference.causes().iter().map(ToString::to_string).collect();
            causes.join(", ")
        }
    }
}

/// Returns one sentence for each plugin result that differs, the most significant first.
pub fn explanation(difference: &PodDifference, names: &[String; 2]) -> Vec<String> {
    if let Some(Preempted { side, by, cycle }) = &difference.preempted {
        return vec![
            format!("{}: {by} preempts the pod in cycle {cycle}", names[*side]),
            format!("{}: the pod is not preempted", names[1 - side]),
        ];
    }

    let mut lines = Vec::new();
    for (side, name) in names.iter().enumerate() {
        let Some(other) = difference.node(1 - side) else { continue };
        let obstacle = difference.result_for_other_node(side).and_then(|result| obstacle(result, other));
        lines.extend(obstacle.map(|clause| format!("{name}: {clause}")));
    }

    lines.extend(score_lines(difference, names));
    lines.extend([0, 1].into_iter().filter_map(|side| outcome_line(difference, side, &names[side])));

    if lines.is_empty() {
        lines.push("the plugin results are identical; a random tie-break or another pod decided".to_owned());
    }
    lines
}

/// Returns why a cycle could not select a node, unless that is feasible.
pub(super) fn obstacle(result: &NodeResult, node: &str) -> Option<String> {
    Some(match result {
        NodeResult::Rejected { plugin, reason } => format!("{plugin} rejects {node}: {reason}"),
        NodeResult::NodeAbsent => format!("{node} does not exist"),
        NodeResult::Excluded => format!("PreFilter excludes {node}"),
        NodeResult::NotEvaluated => format!("{node} was not evaluated, enough feasible nodes were found"),
        NodeResult::Feasible(_) => return None,
    })
}

fn score_lines(difference: &PodDifference, names: &[String; 2]) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(scores) = difference.scores()
        && let Some(first) = difference.node(0)
        && let Some(second) = difference.node(1)
    {
        let [a, b] = names;
        for ScoreShift { plugin, margins: [in_a, in_b] } in
            difference.score_shifts().into_iter().take(MAX_SHIFTS)
        {
            lines.push(format!("{plugin}: {first} against {second} is {in_a:+} in {a}, {in_b:+} in {b}"));
        }

        let totals = scores.map(|[first, second]| Some(format!("{} and {}", first.total?, second.total?)));
        if let [Some(in_a), Some(in_b)] = totals {
            lines.push(format!("totals of {first} and {second}: {in_a} in {a}, {in_b} in {b}"));
        }
    }
    lines
}

/// Describes a side whose cycle is a preemption, or that has no cycle.
fn outcome_line(difference: &PodDifference, side: usize, name: &str) -> Option<String> {
    if let Some(decision) = &difference.decisions[side] {
        let preemption = decision.preemption.as_ref()?;
        let victims: Vec<String> = preemption.victims.iter().map(ToString::to_string).collect();
        return Some(format!("{name}: preempts {} on {}", victims.join(", "), preemption.node));
    }

    Some(match difference.ends[side].as_ref().map(|end| &end.node) {
        Some(Some(node)) => format!("{name}: the pod is on {node} without a further attempt"),
        Some(None) => format!("{name}: the pod is not retried"),
        None => format!("{name}: the pod does not exist"),
    })
}

/// Returns why a pod was placed differently, if both runs have a scheduling cycle for it.
pub(super) fn causes(moved: &PodDifference) -> Option<Vec<String>> {
    let has_cycles = moved.decisions.iter().all(Option::is_some);
    has_cycles.then(|| moved.causes().iter().map(ToString::to_string).collect())
}

/// Returns why a cycle has selected its node.
pub(super) const fn selection_text(selection: SelectionReason) -> &'static str {
    match selection {
        SelectionReason::OnlyFeasible => "the only feasible node",
        SelectionReason::FirstFeasible => "the first feasible node",
        SelectionReason::Nominated => "the nominated node",
        SelectionReason::BatchHint => "reused the ranking of the previous cycle",
        SelectionReason::HighestTotal => "the highest total score",
        SelectionReason::Operator => "picked by the operator",
        SelectionReason::Tie => "one of several tied nodes",
    }
}
