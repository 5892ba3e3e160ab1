//! The sentences of a what-if report, for the command line and the console. They are not sanitized.

use std::fmt::Display;

use schedscope_api::NamespacedName;
use schedscope_api::inventory::Coverage;
use schedscope_api::objects::{IntOrString, PodDisruptionBudget};
use schedscope_api::time::format_age;

use super::budgets::{Blocker, BudgetRefusal, BudgetShortage, BudgetViolation};
use super::comparison::WAITS_FOR_VOLUME;
use super::drain::{DrainNote, DrainReport};
use super::effect::{PodEffect, PodOutcome};
use super::report::{Verdict, WhatIfReport};
use super::runs::{Chance, Runs};
use crate::causes::Cause;
use crate::explain::{counted, first_and_more, listed};

/// Maximum number of names in a sentence.
const MAX_NAMES: usize = 3;

/// Returns the first line of a report: the verdict in capitals and the reason for it.
pub fn summary(report: &WhatIfReport) -> String {
    let verdict = report.verdict();
    let mut sentences = match (report.simulated_verdict(), &report.drain) {
        (Verdict::Blocked, Some(drain)) => blocked_sentences(report, drain),
        (simulated, _) => vec![effect_sentence(report, simulated)],
    };
    if let Some(first) = sentences.first_mut().filter(|_| report.checked_verdict().is_none()) {
        first.insert_str(0, "the simulation is incomplete. In it, ");
    }
    if let Some(drain) = &report.drain {
        let side_effects = [
            (DrainNote::EmptyDir, "loses its emptyDir data", "lose their emptyDir data"),
            (DrainNote::HostPath, "leaves its hostPath data behind", "leave their hostPath data behind"),
            (
                DrainNote::Downtime,
                "has no other replica to serve meanwhile",
                "have no other replica to serve meanwhile",
            ),
            (
                DrainNote::Quorum,
                "is evicted, so its StatefulSet may lose its quorum",
                "are evicted at once, so a StatefulSet may lose its quorum",
            ),
        ];
        for (note, one, several) in side_effects {
            let pods = drain.notes.get(&note).filter(|_| verdict == Verdict::Safe);
            sentences.extend(pods.map(|pods| pods_that(pods.len(), one, several)));
        }
        sentences.extend(drain.absent_budgets.as_ref().map(|coverage| match coverage {
            Coverage::Listed => "The cluster has no PodDisruptionBudgets".to_owned(),
            _ => "The input has no PodDisruptionBudgets, so none was checked".to_owned(),
        }));
    }
    verdict_line(report, verdict, &sentences.join(". "))
}

/// Returns `VERDICT: reason.`, and states how many runs have the verdict unless all do.
pub fn verdict_line(report: &WhatIfReport, verdict: Verdict, reason: &str) -> String {
    let word = match verdict {
        Verdict::Blocked => "BLOCKED",
        Verdict::Unsafe => "UNSAFE",
        Verdict::Stalls => "STALLS",
        Verdict::Unknown => "UNKNOWN",
        Verdict::NoEffect => "NO EFFECT",
        Verdict::RollsOut => "ROLLS OUT",
        Verdict::Safe => "SAFE",
    };
    let Runs { total, n_worst, depends_on, .. } = report.runs;
    let depends_on = depends_on.filter(|_| report.verdict() == report.simulated_verdict());
    let Some(chance) = depends_on else { return format!("{word}: {reason}.") };
    let factor = match chance {
        Chance::Order => "the order in which pods are evicted and scheduled, or on ties between nodes",
        Chance::StopTime => "how fast pods stop",
        Chance::ControllerDelay => "whether a waiting pod is scheduled before a deleted one is recreated",
    };
    format!("{word} in {n_worst} of {total} runs: it depends on {factor}. In such a run, {reason}.")
}

fn blocked_sentences(report: &WhatIfReport, drain: &DrainReport) -> Vec<String> {
    let (n_blocked, total) = (report.count(PodOutcome::Blocked), drain.n_evictions);
    let by_budgets = drain.blocked.iter().filter(|group| !group.blocker.budgets().is_empty());
    let n_refused: usize = by_budgets.map(|group| group.pods.len()).sum();
    let part = |n: usize, one: &str, several: &str| {
        (n > 0)
            .then(|| format!("{n} of {} {}", counted(total, "eviction"), if n == 1 { one } else { several }))
    };
    let parts = [
        part(n_refused, "is refused by a PodDisruptionBudget", "are refused by a PodDisruptionBudget"),
        part(n_blocked.saturating_sub(n_refused), "never finishes", "never finish"),
    ];
    let mut sentences = vec![listed(&parts.into_iter().flatten().collect::<Vec<_>>(), MAX_NAMES)];
    let others = clauses(report);
    match report.count(PodOutcome::Moved) {
        1 if n_blocked + 1 == total && others.len() == 1 => {
            sentences.push("The other pod is rescheduled".to_owned())
        }
        n @ 2.. if n_blocked + n == total && others.len() == 1 => {
            sentences.push(format!("The other {n} pods are rescheduled"));
        }
        _ if others.is_empty() => {}
        _ => sentences.push(listed(&others, usize::MAX)),
    }
    sentences
}

fn effect_sentence(report: &WhatIfReport, verdict: Verdict) -> String {
    let mut clauses = clauses(report);
    let stalled: Vec<String> =
        report.rollouts.iter().filter(|it| it.fails()).map(|it| it.workload.to_string()).collect();
    if !stalled.is_empty() {
        let clause = format!("the rollout of {} does not finish", listed(&stalled, MAX_NAMES));
        clauses.insert(if verdict == Verdict::Stalls { 0 } else { clauses.len() }, clause);
    } else if !report.rollouts.is_empty() {
        let verb = if report.rollouts.len() == 1 { "is" } else { "are" };
        clauses.push(format!("{} {verb} updated", counted(report.rollouts.len(), "workload")));
    }
    match &report.drain {
        _ if !clauses.is_empty() => listed(&clauses, usize::MAX),
        Some(drain) if drain.n_evictions == 0 => "no pod has to be evicted".to_owned(),
        _ => "no pod is affected".to_owned(),
    }
}

/// Returns one clause per outcome that occurs, worst first. The blocked pods are not included.
fn clauses(report: &WhatIfReport) -> Vec<String> {
    let mut outcomes: Vec<PodOutcome> = report.pods.iter().map(|effect| effect.outcome).collect();
    outcomes.dedup();
    outcomes.retain(|outcome| !matches!(outcome, PodOutcome::Blocked | PodOutcome::Rejected));
    let n_rejected: usize = report.other_rejections().map(|rejection| rejection.count).sum();
    let counts = outcomes.into_iter().map(|outcome| (outcome, report.count(outcome)));
    let counts = std::iter::once((PodOutcome::Rejected, n_rejected)).chain(counts);
    counts.filter(|(_, n)| *n > 0).map(|(outcome, n)| heading(outcome, n)).collect()
}

/// Returns the clause for `n` pods with an outcome, such as `2 pods are rescheduled`.
pub fn heading(outcome: PodOutcome, n: usize) -> String {
    let (one, several) = match outcome {
        PodOutcome::Blocked => ("blocks the drain", "block the drain"),
        PodOutcome::Pending => ("cannot be scheduled", "cannot be scheduled"),
        PodOutcome::Rejected => ("is rejected by admission", "are rejected by admission"),
        PodOutcome::Lost => ("is lost", "are lost"),
        PodOutcome::Preempted => ("is preempted", "are preempted"),
        PodOutcome::Returns => ("returns to a drained node", "return to a drained node"),
        PodOutcome::ReplacementUnknown => ("has an unknown controller", "have an unknown controller"),
        PodOutcome::NotEvaluated => ("is not evaluated", "are not evaluated"),
        PodOutcome::Displaced => ("that is Pending now no longer fits", "that are Pending now no longer fit"),
        PodOutcome::StillPending => ("is still pending", "are still pending"),
        PodOutcome::Moved => ("is rescheduled", "are rescheduled"),
        PodOutcome::Replaced => ("is replaced", "are replaced"),
        PodOutcome::Scheduled => ("becomes schedulable", "become schedulable"),
        PodOutcome::Added => ("is added", "are added"),
        PodOutcome::Removed => ("is removed", "are removed"),
    };
    pods_that(n, one, several)
}

fn pods_that(n: usize, one: &str, several: &str) -> String {
    format!("{} {}", counted(n, "pod"), if n == 1 { one } else { several })
}

/// Returns the sentences that explain the effect on a pod, apart from its nodes and what blocks its eviction.
pub fn details(effect: &PodEffect) -> Vec<String> {
    let workload = &effect.workload;
    let explanation = match effect.outcome {
        PodOutcome::Lost if &*workload.kind == "Pod" => Some("No controller recreates it.".to_owned()),
        PodOutcome::Lost => {
            Some(format!("{workload} does not replace a pod until its deletion is confirmed by a kubelet."))
        }
        PodOutcome::Preempted if effect.replacement.is_none() => Some("It is not recreated.".to_owned()),
        PodOutcome::Returns => Some(
            "The pod template tolerates node.kubernetes.io/unschedulable or sets nodeName, so cordoning does not \
             keep the replacement off the node."
                .to_owned(),
        ),
        PodOutcome::ReplacementUnknown => Some(format!(
            "Replacement unknown: the controller of {workload} is not simulated. An identical pod {}.",
            effect.to.as_ref().map_or_else(|| "fits on no node".to_owned(), |node| format!("fits on {node}"))
        )),
        _ => None,
    };
    let is_own_message =
        effect.outcome == PodOutcome::NotEvaluated || effect.message.as_deref() == Some(WAITS_FOR_VOLUME);
    let source = if is_own_message { "Reason" } else { "Scheduler's message" };
    let cause = effect.cause.as_ref().map(|cause| match cause {
        Cause::Cordoned { .. } if effect.from.is_some() => {
            format!("Cause: {cause}, and the pod's node selector or affinity matches no other node.")
        }
        cause => format!("Cause: {cause}."),
    });
    let message = effect.message.as_ref().map(|message| format!("{source}: {message}"));
    [explanation, cause, local_volume_advice(effect), message].into_iter().flatten().collect()
}

/// Returns what to do about an evicted pod that a local volume ties to its cordoned node.
fn local_volume_advice(effect: &PodEffect) -> Option<String> {
    let node = effect.from.as_ref()?;
    let Cause::VolumeTopology { volume, nodes, blocker } = effect.cause.as_ref()? else { return None };
    let is_local = &*volume.key == "kubernetes.io/hostname" || volume.values.contains(node);
    let is_cordoned = matches!(blocker.as_deref(), Some(Cause::Cordoned { .. }));
    (is_local && is_cordoned && nodes.contains(node)).then(|| {
        format!(
            "What to do: The pod runs again when you uncordon {node}. To remove the node for good, first move the \
             data, or delete claim {} and the pod, which loses the data.",
            volume.claim
        )
    })
}

/// Returns why pods block a drain.
pub fn blocker_message(blocker: &Blocker) -> String {
    match blocker {
        Blocker::Budget(refusal) => refusal_message(refusal),
        Blocker::MultipleBudgets(budgets) => format!(
            "More than one PodDisruptionBudget selects the pod ({}). The Eviction API refuses such a pod, whatever \
             the budgets allow.",
            names(budgets)
        ),
        Blocker::NodeUnreachable { node, is_stateful } => format!(
            "Node {node} is unreachable. No kubelet confirms the deletion, so the pod stays Terminating{}.",
            if *is_stateful { ", and a StatefulSet does not replace it" } else { "" }
        ),
        Blocker::Finalizers(finalizers) => {
            format!("The pod is Terminating, and finalizers prevent its deletion: {}.", names(finalizers))
        }
    }
}

fn refusal_message(BudgetRefusal { budget, shortage }: &BudgetRefusal) -> String {
    let status = &budget.status;
    let subject = format!("PodDisruptionBudget {} ({})", budget.metadata.key(), rule(budget));
    let numbers = format!(
        "healthy {}, required {}, expected {}",
        status.current_healthy, status.desired_healthy, status.expected_pods
    );
    let reason = match shortage {
        BudgetShortage::AllowsNone => "allows no disruption even when all pods are healthy",
        BudgetShortage::ReplacementUnavailable => {
            "allows no further disruption, because a pod that was evicted first is not running again"
        }
        BudgetShortage::OtherPodsUnhealthy => "allows no disruption, because other pods are not ready",
        BudgetShortage::PodUnhealthy => {
            "refuses to evict a pod that is not ready while too few pods are healthy"
        }
        BudgetShortage::NotComputed => {
            return format!(
                "{subject} allows no disruption, because the disruption controller cannot compute its status. \
                 maxUnavailable and percentages require pods whose controller has a scale subresource."
            );
        }
    };
    format!("{subject} {reason}: {numbers}.")
}

fn rule(budget: &PodDisruptionBudget) -> String {
    let (field, value) = match (&budget.spec.max_unavailable, &budget.spec.min_available) {
        (Some(value), _) => ("maxUnavailable", value),
        (None, Some(value)) => ("minAvailable", value),
        (None, None) => return "neither minAvailable nor maxUnavailable".to_owned(),
    };
    match value {
        IntOrString::Int(number) => format!("{field}: {number}"),
        IntOrString::String(percentage) => format!("{field}: {percentage}"),
    }
}

/// Returns how to unblock a drain without bypassing a budget.
pub fn blocker_advice(blocker: &Blocker) -> String {
    let advice = match blocker {
        _ if blocker.may_yield_to_cordon() => {
            "An operator manages the budget, and may switch over once the node is cordoned. If it does not, use its \
             switchover or maintenance procedure."
        }
        Blocker::Budget(BudgetRefusal { budget, shortage }) => match shortage {
            BudgetShortage::AllowsNone => match &budget.spec.min_available {
                Some(IntOrString::Int(minimum)) => {
                    return format!(
                        "Scale the workload to at least {} replicas, or agree with its owner on a budget that \
                         allows a disruption, such as maxUnavailable: 1. If an operator manages the budget, use its \
                         switchover or maintenance procedure.",
                        minimum.saturating_add(1)
                    );
                }
                _ => {
                    "Agree with the workload's owner on a budget that allows a disruption, such as maxUnavailable: 1. \
                     If an operator manages the budget, use its switchover or maintenance procedure."
                }
            },
            BudgetShortage::ReplacementUnavailable => {
                "Resolve the cause below before the drain, for example by adding a node. The budget then allows the \
                 evictions in turn."
            }
            BudgetShortage::OtherPodsUnhealthy => {
                "Get the workload's other pods running and ready, then drain."
            }
            BudgetShortage::PodUnhealthy => {
                "Repair the workload, or set unhealthyPodEvictionPolicy: AlwaysAllow in the budget."
            }
            BudgetShortage::NotComputed => {
                "Check the budget's events. Use an integer minAvailable, or restrict its selector to the pods of a \
                 Deployment or StatefulSet."
            }
        },
        Blocker::MultipleBudgets(_) => {
            "Delete the redundant budget, or narrow the selectors so that they do not overlap."
        }
        Blocker::NodeUnreachable { .. } => {
            "Restore the node. If it is certainly shut down, delete it or taint it with \
             node.kubernetes.io/out-of-service=nodeshutdown:NoExecute. With --skip-wait-for-delete-timeout, kubectl \
             stops waiting, but the pods remain."
        }
        Blocker::Finalizers(_) => {
            "Check the controller that owns the finalizer. The drain continues once that has finished its cleanup."
        }
    };
    advice.to_owned()
}

/// Returns a note about a drain, with the first of its pods.
pub fn note_message(note: &DrainNote, pods: &[NamespacedName]) -> String {
    let names = names(pods);
    match note {
        DrainNote::NotReached => format!(
            "While the drain is blocked, the later nodes stay cordoned and these pods are not evicted: {names}."
        ),
        DrainNote::EmptyDir => {
            format!(
                "The emptyDir data of {names} is deleted. kubectl requires --delete-emptydir-data for that."
            )
        }
        DrainNote::Downtime => {
            format!(
                "Downtime until the replacement is ready, because no other replica keeps running: {names}."
            )
        }
        DrainNote::HostPath => format!(
            "Data in hostPath volumes stays on the drained node, and the replacement starts without it: {names}."
        ),
        DrainNote::Quorum => format!(
            "Most of a StatefulSet's ready pods are evicted at once: {names}. If the application needs a quorum, first \
             add a PodDisruptionBudget with maxUnavailable: 1."
        ),
        DrainNote::JobInterrupted => format!(
            "Job pods are interrupted, and count toward backoffLimit unless a podFailurePolicy ignores evictions: \
             {names}."
        ),
        DrainNote::NotReady => {
            format!("Not ready now, but the replacement is assumed to become ready: {names}.")
        }
        DrainNote::GracePeriod(duration) => format!(
            "The drain can take {}, plus the time for replacements to start, if pods use their whole termination \
             grace periods. The longest is that of {names}. A managed node upgrade may time out sooner.",
            format_age(*duration)
        ),
        DrainNote::Terminating => {
            format!("Already terminating, and kubectl waits for the deletion: {names}.")
        }
        DrainNote::Finalizers => {
            format!("kubectl waits until a controller removes the finalizers of {names}.")
        }
        DrainNote::BudgetWithoutStatus(budget) => {
            format!(
                "PodDisruptionBudget {budget} has an empty status. It was computed from the spec and the pods."
            )
        }
        DrainNote::PodAnnotation(annotation) => {
            format!(
                "{annotation} on {names} keeps the autoscaler from removing the node. kubectl drain ignores it."
            )
        }
        DrainNote::NodeAnnotation(node, annotation) => {
            format!(
                "{annotation} on node {node} keeps the autoscaler from removing it, even when it is empty."
            )
        }
        DrainNote::DaemonSet => format!("DaemonSet pods stay: {names}."),
        DrainNote::Mirror => format!("Static pods stay: {names}."),
    }
}

/// Returns the sentence for a budget that preemption violates.
pub fn violation_message(violation: &BudgetViolation) -> String {
    format!(
        "Preemption violates PodDisruptionBudget {}, which allows {}: it evicts {}.",
        violation.budget,
        counted(usize::try_from(violation.allowed).unwrap_or(0), "disruption"),
        names(&violation.evicted)
    )
}

fn names(items: &[impl Display]) -> String {
    first_and_more(items.iter(), MAX_NAMES)
}
