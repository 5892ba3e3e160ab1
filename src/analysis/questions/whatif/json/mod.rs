//! Formats a what-if report as JSON.

mod rollouts;
mod totals;

use schedscope_api::NamespacedName;
use schedscope_api::autoscaling::GroupId;
use schedscope_api::shell::ConnectionFlags;
use serde_json::{Value, json};
pub(crate) use totals::totals_document;

use super::{
    Availability, Certainty, DrainReport, Growth, Harm, PodEffect, Problem, ProblemCause, WhatIfReport, text,
};
use crate::autoscaling::{Arrival, PoolAnswer, PoolReason, PoolReport};
use crate::json::rejections;
use crate::placement::UnmetRule;

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/whatif/v3";

fn names(keys: &[NamespacedName]) -> Vec<String> {
    keys.iter().map(ToString::to_string).collect()
}

/// Returns the report as JSON.
pub fn document(report: &WhatIfReport, kubectl: &ConnectionFlags) -> Value {
    let violated = report.violated_budgets.iter().map(|violation| {
        json!({"budget": violation.budget.to_string(), "allowed": violation.allowed, "evicted": names(&violation.evicted)})
    });
    let components = report.components.iter().map(|it| {
        json!({
            "name": it.component.info().name, "before": it.before, "after": it.after, "needed": it.needed,
            "down": it.outage.is_some(), "message": text::component_message(it),
        })
    });
    let unmet_rules = report.unmet_rules.iter().map(|(rule, n_runs)| {
        let mut document = unmet_rule_document(rule);
        document["runs"] = (*n_runs).into();
        document
    });
    let limits = report.limits.iter().map(|it| json!({"code": it.code(), "message": it.to_string()}));
    let other_cases = report.other_cases.iter().map(|it| {
        json!({"code": it.condition.code(), "message": it.condition.to_string(), "verdict": it.verdict.code()})
    });
    let missed_requeue = report.missed_requeue.as_ref().map(|it| {
        json!({"pod": it.pod.to_string(), "seconds": it.delay.as_secs(), "plugins": it.plugins, "message": it.to_string()})
    });

    let [before, after] = &report.totals;
    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": text::summary(report),
        "certain": report.is_certain(),
        "possibleVerdict": report.possible_verdict().map(|it| it.code()),
        "problems": report.problems.iter().map(problem_document).collect::<Vec<_>>(),
        "runs": {
            "total": report.runs.total,
            "unsafe": report.runs.n_negative,
            "dependsOn": report.runs.depends_on.map(|chance| chance.code()),
        },
        "changes": report.edits.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "messages": report.messages,
        "startedFirst": names(&report.startup.pods),
        "drain": report.drain.as_ref().map(|drain| drain_document(drain, kubectl)),
        "upgrade": report.upgrade().map(|it| json!({"nodes": it.nodes, "inPlace": it.is_in_place, "replaced": it.n_replaced, "stopsAt": it.stops_at()})),
        "ifReplaced": report.repair.as_ref().map(|it| json!({"groups": it.groups, "verdict": it.verdict.code()})),
        "otherCases": other_cases.collect::<Vec<_>>(),
        "evenIf": report.assumed.as_ref().map(|it| json!({"code": it.code(), "message": it.to_string()})),
        "components": components.collect::<Vec<_>>(),
        "workloads": report.workloads.iter().map(|it| availability_document(it, report)).collect::<Vec<_>>(),
        "pods": report.pods.iter().map(effect_document).collect::<Vec<_>>(),
        "newNodes": growth_document(&report.growth),
        "rollouts": rollouts::document(&report.rollouts),
        "unmetRules": unmet_rules.collect::<Vec<_>>(),
        "rejected": rejections::documents(&report.rejected),
        "violatedBudgets": violated.collect::<Vec<_>>(),
        "limits": limits.collect::<Vec<_>>(),
        "staticPods": names(&report.static_pods),
        "missedRequeue": missed_requeue,
        "before": totals_document(before),
        "after": totals_document(after),
    })
}

fn growth_document(growth: &Growth) -> Value {
    let fits = |pool: &GroupId| PoolAnswer {
        pool: pool.clone(),
        arrival: Arrival::CanCome,
        reason: PoolReason::Fits,
    };
    let waiting = growth.waiting.iter().map(|(workload, pool)| (workload, PoolReport::from(&fits(pool))));
    let all = waiting.chain(growth.refused.iter().map(|(workload, answer)| (workload, answer.into())));
    all.map(|(it, pool)| json!({"namespace": it.key.namespace, "workload": it.to_string(), "pool": pool}))
        .collect()
}

fn drain_document(drain: &DrainReport, kubectl: &ConnectionFlags) -> Value {
    let blocked = drain.blocked.iter().map(|group| {
        json!({
            "pods": names(&group.pods),
            "budgets": names(&group.blocker.budgets()),
            "code": group.blocker.code(),
            "message": text::blocker_message(&group.blocker),
            "advice": text::blocker_advice(&group.blocker),
        })
    });
    let notes = drain.notes.iter().map(
        |(note, pods)| json!({"code": note.code(), "message": text::note_message(note, pods), "pods": names(pods)}),
    );

    json!({
        "nodes": drain.nodes.iter().map(|node| &**node).collect::<Vec<_>>(),
        "command": drain.command().and_then(|command| command.line(kubectl).ok()),
        "flags": drain.flags.iter().map(|flag| flag.as_str()).collect::<Vec<_>>(),
        "evictions": drain.n_evictions,
        "maxSeconds": drain.max_duration.map(|duration| duration.as_secs()),
        "blocked": blocked.collect::<Vec<_>>(),
        "notes": notes.collect::<Vec<_>>(),
    })
}

fn availability_document(workload: &Availability, report: &WhatIfReport) -> Value {
    let ready = &workload.ready;
    let steps = ready.steps.iter().map(|(at, count)| json!({"seconds": at.as_secs(), "ready": count}));
    json!({
        "namespace": &*workload.workload.key.namespace,
        "workload": workload.workload.to_string(),
        "members": workload.members.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "impact": workload.impact().code(),
        "before": ready.before,
        "lowest": ready.lowest(),
        "secondsAtLowest": ready.time_at_lowest().map(|time| time.as_secs()),
        "rangeAtLowest": workload.time_range.map(|(shortest, longest)| [shortest.as_secs(), longest.as_secs()]),
        "includesStart": workload.has_start_estimate,
        "after": ready.after(),
        "losesMajority": workload.loses_majority(),
        "certain": report.is_certain_about(workload),
        "impactInOtherRuns": workload.in_other_runs.map(|impact| impact.code()),
        "steps": steps.collect::<Vec<_>>(),
    })
}

fn effect_document(effect: &PodEffect) -> Value {
    json!({
        "pod": effect.pod.to_string(),
        "replacement": effect.replacement.as_ref().map(ToString::to_string),
        "workload": effect.workload.to_string(),
        "outcome": effect.outcome.code(),
        "from": effect.from.as_deref(),
        "to": effect.to.as_deref(),
        "cause": effect.cause.as_ref().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
        "schedulerMessage": effect.message,
        "reason": effect.other_cause.as_ref().map(text::cause_message),
        "inRollout": effect.is_in_rollout,
    })
}

/// Returns a problem of a what-if or an audit as JSON.
pub(crate) fn problem_document(problem: &Problem) -> Value {
    let budgets =
        if let ProblemCause::Blocker(blocker) = &problem.cause { blocker.budgets() } else { Vec::new() };
    json!({
        "namespace": problem.workload.as_ref().map(|it| &it.key.namespace),
        "workload": problem.workload.as_ref().map(ToString::to_string),
        "harm": problem.harm.code(),
        "cause": problem.cause.code(),
        "certain": problem.certainty == Certainty::Certain && problem.harm != Harm::Unknown,
        "doubt": problem.warning().map(|warning| warning.message()),
        "losesMajority": problem.loses_majority,
        "endsIfReplaced": problem.ends_with_repair,
        "budgets": budgets.iter().map(ToString::to_string).collect::<Value>(),
        "message": super::problem_text::explanation(problem),
    })
}

/// Returns the JSON form of an unmet placement rule.
pub(crate) fn unmet_rule_document(rule: &UnmetRule) -> Value {
    json!({
        "namespace": rule.workload.key.namespace,
        "workload": rule.workload.to_string(),
        "required": rule.is_required,
        "distribution": rule.distribution,
        "message": rule.to_string(),
    })
}
