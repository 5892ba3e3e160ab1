//! Explains which criterion selected the preemption candidate, with its values, and the order in which pods
//! were considered for reprieve.
//!
//! The criteria are those of `pickOneNodeForPreemption`. Each in turn keeps the best of the remaining
//! candidates.

use schedscope_api::{BudgetTable, Time};
use schedscope_scheduler::framework::preemption::{Candidate, Criterion, PreemptionEvidence, Reprieve};

use super::preemption_victims::{CandidateNumbers, candidate_numbers, matching_budgets};
use crate::wording::text::counted;

/// The result of applying one criterion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CriterionResult {
    /// The criterion.
    pub criterion: Criterion,
    /// Whether this criterion decided. Earlier ones left several candidates, and later ones were not
    /// evaluated.
    pub role: CriterionRole,
    /// A sentence with the values, or empty if the criterion was not evaluated.
    pub text: String,
}

/// The role of a criterion in the selection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CriterionRole {
    /// Several candidates remained.
    Inconclusive,
    /// One candidate remained.
    Decided,
    /// The criterion was not evaluated.
    NotEvaluated,
}

/// The criteria in order of precedence.
const CRITERIA: [Criterion; 5] = [
    Criterion::MinPdbViolations,
    Criterion::MinHighestPriority,
    Criterion::MinSumPriorities,
    Criterion::MinNumVictims,
    Criterion::LatestStartTime,
];

/// Returns the values that each criterion compared, and which one decided.
pub fn criterion_results(evidence: &PreemptionEvidence) -> Vec<CriterionResult> {
    let Some(decided) = evidence.criterion else { return Vec::new() };
    let numbered =
        |candidate: &Candidate| Some((candidate.node_name.to_string(), candidate_numbers(candidate)?));
    let mut remaining: Vec<(String, CandidateNumbers)> =
        evidence.candidates.iter().filter_map(numbered).collect();

    let mut results = Vec::new();
    let mut is_decided = matches!(decided, Criterion::OnlyCandidate | Criterion::Operator);
    for criterion in CRITERIA {
        if is_decided {
            let role = CriterionRole::NotEvaluated;
            results.push(CriterionResult { criterion, role, text: String::new() });
            continue;
        }

        let value = |numbers: &CandidateNumbers| value(criterion, numbers);
        let Some(best) = remaining.iter().map(|(_, numbers)| value(numbers)).max() else { break };
        let n_before = remaining.len();
        let next = remaining
            .iter()
            .filter(|(_, numbers)| value(numbers) < best)
            .max_by_key(|(_, numbers)| value(numbers))
            .cloned();
        remaining.retain(|(_, numbers)| value(numbers) == best);
        is_decided = criterion == decided;

        let best_value =
            remaining.first().map(|(_, numbers)| format_value(criterion, numbers)).unwrap_or_default();
        let text = match (&next, is_decided) {
            (None, _) => format!("{best_value} on all {n_before} remaining"),
            (Some((node, numbers)), true) => format!(
                "{best_value} on {}; the next is {node} with {}",
                remaining.first().map(|(node, _)| node.as_str()).unwrap_or_default(),
                format_value(criterion, numbers)
            ),
            (Some(_), false) => {
                format!("{best_value} on {} of {n_before}; the others are eliminated", remaining.len())
            }
        };

        let role = if is_decided { CriterionRole::Decided } else { CriterionRole::Inconclusive };
        results.push(CriterionResult { criterion, role, text });
    }
    results
}

/// Returns a candidate's value for a criterion. Higher is better. Priorities are offset to be non-negative,
/// so that few victims are preferred to many with negative priority.
fn value(criterion: Criterion, numbers: &CandidateNumbers) -> i128 {
    match criterion {
        Criterion::MinPdbViolations => -i128::from(numbers.n_pdb_violations),
        Criterion::MinHighestPriority => -i128::from(numbers.highest_priority),
        Criterion::MinSumPriorities => {
            -(i128::from(numbers.sum_priorities) + ((numbers.n_victims as i128) << 31))
        }
        Criterion::MinNumVictims => -(numbers.n_victims as i128),
        // A pod without a start time counts as starting now, which is the latest.
        Criterion::LatestStartTime => numbers.started.map_or(i128::MAX, |at| i128::from(at.as_nanos())),
        Criterion::OnlyCandidate | Criterion::Random | Criterion::Operator => 0,
    }
}

fn format_value(criterion: Criterion, numbers: &CandidateNumbers) -> String {
    match criterion {
        Criterion::MinPdbViolations => numbers.n_pdb_violations.to_string(),
        Criterion::MinHighestPriority => numbers.highest_priority.to_string(),
        Criterion::MinSumPriorities => {
            format!("{} ({})", numbers.sum_priorities, counted(numbers.n_victims, "victim"))
        }
        Criterion::MinNumVictims => numbers.n_victims.to_string(),
        Criterion::LatestStartTime => {
            numbers.started.map_or_else(|| "not started".to_owned(), Time::to_rfc3339)
        }
        Criterion::OnlyCandidate | Criterion::Random | Criterion::Operator => String::new(),
    }
}

/// A potential victim that was considered for reprieve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReprieveLine {
    /// Whether the pod was reprieved.
    pub is_reprieved: bool,
    /// The pod, its priority, its budgets and the result.
    pub text: String,
}

/// Describes a candidate's lower-priority pods in the order in which they were considered for reprieve.
pub fn reprieves(candidate: &Candidate, pdbs: &BudgetTable) -> Vec<ReprieveLine> {
    let line = |(at, reprieve): (usize, &Reprieve)| {
        let pod = &reprieve.pod.pod;
        let budgets: Vec<String> = matching_budgets(pdbs, pod)
            .iter()
            .map(|(name, allowed)| {
                format!("budget {}/{name} allows {allowed} more now", pod.metadata.namespace)
            })
            .collect();

        let mut text = format!("{}. {} prio {}", at + 1, pod.key(), pod.priority());
        if !budgets.is_empty() {
            text.push_str(&format!(", {}", budgets.join(", ")));
        }
        if reprieve.violates_budget {
            text.push_str(", eviction would violate the budget");
        }
        match &reprieve.rejection {
            None => text.push_str(": reprieved, the pod still fits"),
            Some(rejection) => text.push_str(&format!(": victim, otherwise {}", rejection.message())),
        }

        ReprieveLine { is_reprieved: reprieve.rejection.is_none(), text }
    };

    candidate.victims.tried.iter().enumerate().map(line).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use schedscope_api::Str;
    use schedscope_api::objects::{ObjectMeta, Pod};
    use schedscope_scheduler::framework::PodInfo;
    use schedscope_scheduler::framework::preemption::Victims;

    fn candidate(node: &str, violations: i64, priorities: &[i32]) -> Candidate {
        let victim = |priority: &i32| {
            let metadata = ObjectMeta { name: Str::from(format!("p{priority}")), ..ObjectMeta::default() };
            let mut pod = Pod { metadata, ..Pod::default() };
            pod.spec.priority = Some(*priority);
            Arc::new(PodInfo::new(Arc::new(pod)))
        };
        let pods = priorities.iter().map(victim).collect();
        let victims = Victims { pods, num_pdb_violations: violations, tried: Vec::new() };
        Candidate { node_name: Str::from(node), victims }
    }

    #[test]
    fn criteria_report_remaining_candidates_until_one_decides() {
        let candidates = vec![candidate("a", 0, &[100]), candidate("b", 0, &[200]), candidate("c", 1, &[5])];
        let evidence = PreemptionEvidence {
            candidates,
            selected: Some(Str::from("a")),
            criterion: Some(Criterion::MinHighestPriority),
            ..PreemptionEvidence::default()
        };
        let results = criterion_results(&evidence);
        let reported: Vec<(CriterionRole, &str)> =
            results.iter().map(|result| (result.role, result.text.as_str())).collect();
        assert_eq!(
            reported,
            [
                (CriterionRole::Inconclusive, "0 on 2 of 3; the others are eliminated"),
                (CriterionRole::Decided, "100 on a; the next is b with 200"),
                (CriterionRole::NotEvaluated, ""),
                (CriterionRole::NotEvaluated, ""),
                (CriterionRole::NotEvaluated, ""),
            ]
        );
    }
}
