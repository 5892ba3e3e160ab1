//! Builds the explanation report from the scheduler's state.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::{Code, NodeInfo, PodInfo, RequestOptions};
use schedscope_scheduler::full_evaluation::{NodeEvaluation, PodEvaluation, Rejection};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict};
use schedscope_scheduler::view::View;

use super::codes::{AttemptOutcome, FilterVerdict, PodStatus, PreemptionOutcome, QueuePlace};
use super::comparison::{choice, compare_with_node};
use super::model::{
    AttemptReport, CandidateReport, Explanation, NodeReport, OneChangeReport, PreFilterReport,
    PreemptionReasonCount, PreemptionReport, QueueReport, ReasonCount, RejectionReport, RejectorReport,
    SCHEMA, Shortfall, VictimReport,
};
use super::summary::Summary;
use crate::analysis::AnalysisError;
use crate::causes::Cause;
use crate::cluster::ClusterState;
use crate::diagnosis::diagnose_evaluated;
use crate::evidence::Evidence;
use crate::traces::filter_summary::{FilterSummary, pre_filter_rejection};
use crate::traces::plugin_result::explain_evaluated;
use crate::traces::preemption_victims::reprieve_order;
use crate::traces::{
    DecisionMode, PodLocation, backoff_left, cycle_status_line, describe_pod, gang, gang_headline,
    ignored_budget, locate_pod, one_change_away, preemption, rejection_counts, requests,
};
use crate::wording::listed;

/// The caveat for a dry run in a cluster whose scheduling cycles call extenders. Omitted ones have a warning instead.
pub(super) const EXTENDERS_NOTE: &str =
    "The results for each node are those of the plugins. The extenders may reject nodes or change scores.";

const N_EXAMPLES: usize = 5;
/// Number of nodes that are one change away for which a detailed explanation is built.
const MAX_DETAILED_NODES: usize = 12;

/// Explains a pod. If `node` is given, also evaluates the pod against that node.
///
/// Does not modify the scheduler or call extenders.
///
/// # Errors
/// Returns an error if the pod or the node does not exist.
pub fn explain(
    cluster: ClusterState<'_>,
    pod: &NamespacedName,
    node: Option<&Str>,
) -> Result<Explanation, AnalysisError> {
    explain_with_trace(cluster, pod, node, None)
}

/// Like [`explain`]. If `recorded` is given, reports the results of that cycle instead of those of a dry run, which
/// evaluates every node and calls no extender.
pub(super) fn explain_with_trace(
    cluster: ClusterState<'_>,
    pod: &NamespacedName,
    node: Option<&Str>,
    recorded: Option<&CycleTrace>,
) -> Result<Explanation, AnalysisError> {
    let scheduler = cluster.scheduler;
    let object = scheduler.objects().pods.get(pod).ok_or_else(|| AnalysisError::PodNotFound(pod.clone()))?;
    if let Some(node) = node.filter(|node| !scheduler.is_node_cached(node)) {
        return Err(AnalysisError::NodeNotFound(node.clone()));
    }

    let view = scheduler.view();
    let evaluation = scheduler.evaluate_fully_with_post_filter(object);
    let mut diagnosis = diagnose_evaluated(cluster, object, evaluation.as_ref());
    if recorded.is_some() {
        // No pod is ahead of one whose cycle has run.
        diagnosis.evidence.retain(|evidence| !matches!(evidence, Evidence::RoomTaken(_)));
    }

    let is_unknown = diagnosis.cause().is_some_and(Cause::is_unknown);
    let diagnosis = Summary::new(object, &diagnosis);
    let Some(mut evaluation) = evaluation else {
        return Ok(Explanation {
            diagnosis,
            headline: other_scheduler(object, scheduler),
            requests: requests(&PodInfo::with_options(
                Arc::clone(object),
                RequestOptions::from_gates(scheduler.gates()),
            )),
            ..empty_report(object)
        });
    };

    // The plugins would only report that what the input lacks does not exist.
    if is_unknown && recorded.is_none() && node.is_none() {
        let headline = diagnosis.headline.clone();
        let requests = requests(&evaluation.trace.pod_info);
        return Ok(Explanation {
            status: PodStatus::Pending,
            headline,
            requests,
            diagnosis,
            ..empty_report(object)
        });
    }

    if let Some(recorded) = recorded {
        // The full evaluation has the state of every plugin, including those that the cycle did not reach.
        let CycleTrace { filter_state, cycle_state, .. } = evaluation.trace;
        evaluation.trace = CycleTrace { filter_state, cycle_state, ..recorded.clone() };
    }

    let on_node = node.and_then(|node| scheduler.evaluate_fully(object, Some(node)));
    let location = locate_pod(&view, pod);
    let status = status(location.as_ref(), &evaluation);
    let description =
        if evaluation.assigned_to.is_none() { describe_pod(&view, pod, DecisionMode::Applied) } else { None };

    let mut notes = Vec::new();
    if let Some(on) = &evaluation.assigned_to {
        notes.push(format!(
            "The pod is on {on}. This report evaluates it as if it were pending \
             now; the original decision may have had different reasons."
        ));
    }
    let victims = evaluation.trace.preemption().and_then(|evidence| evidence.selected_candidate());
    notes.extend(victims.and_then(|candidate| ignored_budget(&view, candidate)));
    if cluster.calls_extenders() && recorded.is_none() {
        notes.push(EXTENDERS_NOTE.to_owned());
    }

    Ok(Explanation {
        requests: requests(&evaluation.trace.pod_info),
        status,
        diagnosis,
        headline: headline(object, status, &evaluation),
        next: description.map(|description| description.next).unwrap_or_default(),
        assigned_to: evaluation.assigned_to.as_ref().map(ToString::to_string),
        queue: location.as_ref().and_then(|location| queue(&view, location)),
        attempt: Some(attempt(&evaluation)),
        reasons: reasons(&evaluation.trace),
        pre_filter: pre_filter(&evaluation),
        refusers: rejection_counts(&evaluation)
            .into_iter()
            .map(|count| RejectorReport {
                plugin: count.plugin,
                nodes: count.n,
                alone: count.n_alone,
                reason: count.message,
            })
            .collect(),
        one_change_away: changes(&evaluation),
        choice: choice(&evaluation.trace),
        against: on_node.as_ref().and_then(|on_node| compare_with_node(&evaluation, on_node)),
        preemption: preemption_report(&evaluation.trace, scheduler),
        gang: gang(&view, object).map(|gang| gang_headline(&gang)),
        nodes: nodes(&evaluation),
        notes,
        ..empty_report(object)
    })
}

fn other_scheduler(pod: &Pod, scheduler: &Scheduler) -> String {
    let profiles: Vec<String> =
        scheduler.profiles().map(|profile| profile.profile_name.to_string()).collect();
    let key = pod.key();
    let reason = scheduler.not_evaluated(&pod.spec.scheduler_name);
    let profiles = listed(&profiles, 6);
    format!(
        "Pod {key} is for another scheduler and is not evaluated: {reason} (configured profiles: {profiles})."
    )
}

/// Builds the report for a pod that no profile has evaluated.
pub(super) fn empty_report(pod: &Pod) -> Explanation {
    Explanation {
        schema: SCHEMA,
        pod: pod.key().to_string(),
        profile: pod.spec.scheduler_name.to_string(),
        priority: pod.priority(),
        assigned_to: pod.is_assigned().then(|| pod.spec.node_name.to_string()),
        ..Explanation::default()
    }
}

fn status(location: Option<&PodLocation<'_>>, evaluation: &PodEvaluation) -> PodStatus {
    match location {
        Some(PodLocation::Waiting(_)) => PodStatus::WaitingAtPermit,
        Some(PodLocation::Assigned(..) | PodLocation::Binding(_)) => PodStatus::Placed,
        _ if evaluation.assigned_to.is_some() => PodStatus::Placed,
        Some(PodLocation::Unschedulable(row)) if row.gated_by.is_some() => PodStatus::Gated,
        _ => match &evaluation.trace.outcome {
            CycleOutcome::Tried { .. } => PodStatus::WouldBePlaced,
            CycleOutcome::Error { .. } => PodStatus::Error,
            _ => PodStatus::Pending,
        },
    }
}

fn headline(pod: &Pod, status: PodStatus, evaluation: &PodEvaluation) -> String {
    let key = pod.key();
    let outcome = match &evaluation.trace.outcome {
        CycleOutcome::Tried { node } => match &evaluation.assigned_to {
            Some(current) if current == node => format!("it would be placed on {node} again now"),
            _ => format!("it would be placed on {node} now"),
        },
        CycleOutcome::Error { message, .. } | CycleOutcome::Unschedulable { message, .. } => message.clone(),
        _ => cycle_status_line(&evaluation.trace, DecisionMode::Applied),
    };

    let outcome = format!("{outcome}{}", final_period(&outcome));
    match status {
        PodStatus::Placed => match evaluation.assigned_to.as_deref().unwrap_or_default() {
            "" => format!("Pod {key} is scheduled; {outcome}"),
            node => format!("Pod {key} is on {node}; {outcome}"),
        },
        PodStatus::WaitingAtPermit => format!("Pod {key} has a reserved node and is waiting at Permit."),
        PodStatus::Gated => {
            let gates: Vec<&str> = pod.spec.scheduling_gates.iter().map(|gate| gate.name.as_str()).collect();
            let by = if gates.is_empty() { String::new() } else { format!(" by {}", listed(&gates, 4)) };
            format!("Pod {key} is gated{by}. If it were not, {outcome}")
        }
        PodStatus::WouldBePlaced => match &evaluation.trace.outcome {
            CycleOutcome::Tried { node } => format!("Pod {key} would be placed on {node}."),
            _ => format!("Pod {key} would be placed."),
        },
        PodStatus::Pending => format!("Pod {key} is pending: {outcome}"),
        PodStatus::Error => format!("Scheduling pod {key} fails with an error: {outcome}"),
        PodStatus::Ignored => format!("Pod {key} is for another scheduler."),
        PodStatus::Evicted | PodStatus::Deleted => format!("Pod {key} was {}.", status.as_str()),
    }
}

fn final_period(sentence: &str) -> &'static str {
    if sentence.ends_with(['.', ':']) { "" } else { "." }
}

fn queue(view: &View, location: &PodLocation<'_>) -> Option<QueueReport> {
    let name = match location {
        PodLocation::Active(..) => QueuePlace::ActiveQ,
        PodLocation::Backoff(_) => QueuePlace::BackoffQ,
        PodLocation::Unschedulable(_) => QueuePlace::UnschedulablePods,
        PodLocation::InCycle(_) | PodLocation::InGroup(_) => QueuePlace::InFlight,
        PodLocation::Waiting(_) => QueuePlace::WaitingAtPermit,
        PodLocation::Binding(_) => QueuePlace::Binding,
        PodLocation::Assigned(..) => return None,
    };

    let seconds = |since| view.now.saturating_since(since).as_secs_f64();
    let empty = QueueReport { place: name, ..QueueReport::default() };
    let texts = |plugins: &[Str]| {
        let named = plugins.iter().filter(|plugin| !plugin.is_empty());
        named.map(ToString::to_string).collect()
    };

    Some(match (location.queue_row(), location) {
        (Some(row), _) => QueueReport {
            attempts: row.attempts,
            seconds: seconds(row.since),
            backoff_seconds_left: backoff_left(row, view.now).map(|left| left.as_secs_f64()),
            gated_by: row.gated_by.as_ref().map(ToString::to_string),
            rejected_by: texts(&row.unschedulable_plugins),
            pending_plugins: texts(&row.pending_plugins),
            nominated_node: row.nominated_node.as_ref().map(ToString::to_string),
            last_message: row.message.as_ref().map(ToString::to_string),
            ..empty
        },
        (None, PodLocation::Waiting(row)) => QueueReport {
            seconds: seconds(row.since),
            pending_plugins: row.plugins.iter().map(|(plugin, _)| plugin.to_string()).collect(),
            ..empty
        },
        (None, PodLocation::Binding(row)) => QueueReport { seconds: seconds(row.since), ..empty },
        (None, _) => empty,
    })
}

fn attempt(evaluation: &PodEvaluation) -> AttemptReport {
    let (outcome, message) = match &evaluation.trace.outcome {
        CycleOutcome::Unschedulable { message, .. } => (AttemptOutcome::Unschedulable, message.clone()),
        CycleOutcome::Error { message, .. } => (AttemptOutcome::Error, message.clone()),
        CycleOutcome::Skipped { reason } => (AttemptOutcome::Error, reason.clone()),
        _ => (AttemptOutcome::Fits, String::new()),
    };
    let feasible = evaluation.trace.filter.as_ref().map_or(0, |filter| filter.n_feasible());
    AttemptReport { outcome, message, nodes: evaluation.trace.nodes().len(), feasible }
}

/// Counts rejections by plugin and reason as `FitError.Error` does, most frequent first.
fn reasons(trace: &CycleTrace) -> Vec<ReasonCount> {
    let name = |position: &usize| Some(trace.nodes().get(*position)?.name().to_string());
    let counts =
        FilterSummary::of_cycle_with_pre_filter(trace).by_reason().into_iter().map(|it| ReasonCount {
            code: it.reason.code(it.plugin).as_str(),
            plugin: it.plugin.to_owned(),
            reason: it.reason.to_string(),
            nodes: it.positions.len(),
            preemption_may_help: it.code == Code::Unschedulable,
            examples: it.positions.iter().take(N_EXAMPLES).filter_map(name).collect(),
        });
    counts.collect()
}

fn pre_filter(evaluation: &PodEvaluation) -> Vec<PreFilterReport> {
    let reported = evaluation.pre_filter.iter().filter(|verdict| {
        (!verdict.status.is_success() && !verdict.status.is_skip()) || verdict.node_names.is_some()
    });
    reported
        .map(|verdict| {
            let message = verdict.status.message();
            PreFilterReport {
                plugin: verdict.plugin,
                code: verdict.status.code().as_str(),
                reason_code: (!verdict.status.is_success())
                    .then(|| verdict.status.reason_code(verdict.plugin).as_str()),
                message,
                nodes: verdict.node_names.iter().flatten().map(ToString::to_string).collect(),
            }
        })
        .collect()
}

fn changes(evaluation: &PodEvaluation) -> Vec<OneChangeReport> {
    let by_node: BTreeMap<&Str, &NodeEvaluation> =
        evaluation.nodes.iter().map(|node| (&node.node, node)).collect();
    let away = one_change_away(evaluation).into_iter().enumerate();

    away.map(|(i, change)| {
        let info = evaluation.trace.snapshot.get(&change.node);
        let only = by_node.get(&change.node).and_then(|node| node.rejections.first());
        let why = match (info, only) {
            (Some(info), Some(only)) if i < MAX_DETAILED_NODES => {
                explain_evaluated(&evaluation.trace, info, only).text()
            }
            _ => String::new(),
        };

        let status = only.map(|only| only.status.clone()).unwrap_or_default();
        OneChangeReport {
            node: change.node.to_string(),
            plugin: change.plugin,
            code: status.reason_code(change.plugin).as_str(),
            what: change.reason,
            why,
            shortfalls: info.map(|it| shortfalls(&evaluation.trace, change.plugin, it)).unwrap_or_default(),
        }
    })
    .collect()
}

/// Returns the resources that are insufficient on a node.
fn shortfalls(trace: &CycleTrace, plugin: &str, node: &NodeInfo) -> Vec<Shortfall> {
    let shortfalls = trace.evidence(plugin, node).shortages.into_iter().map(|demand| Shortfall {
        requested: demand.requested,
        free: demand.free(),
        allocatable: demand.allocatable,
        short: demand.shortfall(),
        resource: demand.resource.to_string(),
    });
    shortfalls.collect()
}

fn nodes(evaluation: &PodEvaluation) -> Vec<NodeReport> {
    let trace = &evaluation.trace;
    let totals: BTreeMap<&Str, i64> = trace
        .score
        .iter()
        .flat_map(|score| score.nodes.iter().zip(score.scores.totals.iter().copied()))
        .collect();

    let by_pre_filter =
        pre_filter_rejection(trace).map(|(plugin, status)| RejectionReport::new(plugin, &status, false));
    let report = |by: &Rejection| RejectionReport::new(by.plugin, &by.status, by.is_for_nominated);

    let reports = evaluation.nodes.iter().enumerate().map(|(i, node)| {
        let verdict = trace.filter.as_ref().and_then(|filter| filter.verdicts.get(i));
        let (verdict, refused_by) = match verdict {
            Some(NodeVerdict::Feasible) => (FilterVerdict::Feasible, None),
            Some(NodeVerdict::Rejected(status) | NodeVerdict::Failed(status)) => {
                let first = node.rejections.iter().find(|rejection| rejection.plugin == status.plugin());
                let is_for_nominated = first.is_some_and(|first| first.is_for_nominated);
                (
                    FilterVerdict::Rejected,
                    Some(RejectionReport::new(status.plugin(), status, is_for_nominated)),
                )
            }
            Some(NodeVerdict::Excluded) => (FilterVerdict::Excluded, by_pre_filter.clone()),
            None if trace.filter.is_none() && by_pre_filter.is_some() => {
                (FilterVerdict::Rejected, by_pre_filter.clone())
            }
            Some(NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated) | None => {
                (FilterVerdict::NotEvaluated, None)
            }
        };
        NodeReport {
            node: node.node.to_string(),
            verdict,
            total: totals.get(&node.node).copied(),
            refused_by,
            all_refusals: node.rejections.iter().map(report).collect(),
        }
    });
    reports.collect()
}

fn preemption_report(trace: &CycleTrace, scheduler: &Scheduler) -> Option<PreemptionReport> {
    if !matches!(trace.outcome, CycleOutcome::Unschedulable { .. }) {
        return None;
    }

    let empty =
        |outcome, sentence, message| PreemptionReport { outcome, sentence, message, ..Default::default() };
    let is_in_profile = scheduler
        .profiles()
        .filter(|profile| profile.profile_name == trace.profile)
        .flat_map(|profile| &profile.plugins.post_filter)
        .any(|plugin| plugin.name() == names::DEFAULT_PREEMPTION);
    if !is_in_profile {
        let sentence =
            "Preemption is disabled in this profile (DefaultPreemption is not a PostFilter plugin)."
                .to_owned();
        return Some(empty(PreemptionOutcome::NotInProfile, sentence, String::new()));
    }

    let post_filter = trace.post_filter.as_ref();
    let verdict = post_filter.and_then(|post_filter| {
        post_filter.verdicts.iter().find(|verdict| verdict.plugin == names::DEFAULT_PREEMPTION)
    });
    let Some(verdict) = verdict else {
        let sentence = "Preemption did not run: an earlier PostFilter plugin ended the cycle.".to_owned();
        let message =
            post_filter.iter().flat_map(|post_filter| &post_filter.verdicts).map(|v| v.status.message());
        return Some(empty(PreemptionOutcome::NotEligible, sentence, message.collect::<Vec<_>>().join(" ")));
    };

    let message = verdict.status.message();
    let Some(evidence) = post_filter.and_then(|post_filter| post_filter.evidence.as_ref()) else {
        let outcome = if verdict.status.is_error() {
            PreemptionOutcome::Failed
        } else {
            PreemptionOutcome::NotEligible
        };
        return Some(empty(outcome, format!("Preemption does not help: {message}"), message));
    };

    let selected = evidence.selected_candidate();
    let mut no_help: Vec<PreemptionReasonCount> = Vec::new();
    let mut count =
        |reason: &str, n: usize| match no_help.iter_mut().find(|existing| existing.reason == reason) {
            Some(existing) => existing.nodes += n,
            None => no_help.push(PreemptionReasonCount { reason: reason.to_owned(), nodes: n }),
        };
    for (_, reason) in &evidence.rejected {
        count(reason, 1);
    }
    let n_tried = evidence.rejected.len() + evidence.candidates.len();
    if evidence.selected.is_none() && trace.nodes().len() > n_tried {
        count("Preemption is not helpful for scheduling", trace.nodes().len() - n_tried);
    }
    no_help.sort_by(|a, b| b.nodes.cmp(&a.nodes).then_with(|| a.reason.cmp(&b.reason)));

    Some(PreemptionReport {
        outcome: if evidence.selected.is_some() {
            PreemptionOutcome::WouldPreempt
        } else {
            PreemptionOutcome::NoCandidates
        },
        sentence: sentence_case(&preemption(evidence)),
        message,
        node: evidence.selected.as_ref().map(ToString::to_string),
        victims: selected
            .iter()
            .flat_map(|candidate| &candidate.victims.pods)
            .map(|info| VictimReport { pod: info.pod.key().to_string(), priority: info.pod.priority() })
            .collect(),
        reprieve_order: selected.and_then(reprieve_order),
        budget_violations: selected.map_or(0, |candidate| candidate.victims.num_pdb_violations),
        criterion: evidence.criterion.map(|criterion| criterion.as_str()),
        candidates: evidence
            .candidates
            .iter()
            .map(|candidate| CandidateReport {
                node: candidate.node_name.to_string(),
                victims: candidate.victims.pods.len(),
                budget_violations: candidate.victims.num_pdb_violations,
            })
            .collect(),
        no_help,
    })
}

fn sentence_case(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().map(|first| first.to_uppercase().to_string()).unwrap_or_default();
    format!("{first}{}{}", chars.as_str(), final_period(text))
}
