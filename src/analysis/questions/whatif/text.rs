//! The sentences of a what-if report, for the command line and the console. They are not sanitized.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{IntOrString, PodDisruptionBudget};
use schedscope_api::time::format_age;
use schedscope_api::{Duration, NamespacedName};
use schedscope_sandbox::workloads::JobFailure;

use super::availability::{Availability, Impact};
use super::budgets::{Blocker, BudgetRefusal, BudgetShortage, BudgetViolation};
use super::drain::DrainNote;
use super::effect::{PodEffect, PodOutcome};
use super::growth::Growth;
use super::problem_cause::ProblemCause;
use super::start::Startup;
pub use super::summary::summary;
use crate::causes::Cause;
use crate::cluster::control_plane::{ComponentState, Outage};
use crate::document::Detail;
use crate::limits::Limit;
use crate::wording::{counted, first_and_more};

/// Maximum number of names in a sentence.
pub(super) const MAX_NAMES: usize = 3;

/// The headings for [`availability_cells`].
pub const AVAILABILITY_COLUMNS: [&str; 5] = ["IMPACT", "READY", "LOWEST", "FOR", "AFTER"];

/// Returns a workload's impact, and its ready pods: before, at the lowest, for how long, and after.
pub fn availability_cells(workload: &Availability) -> [String; 5] {
    let ready = &workload.ready;
    let impact = workload.impact();

    let word = |impact| match impact {
        Impact::BriefDowntime => "brief downtime",
        Impact::AlreadyDown => "already down",
        Impact::Serving => "keeps serving",
        Impact::Down | Impact::Downtime | Impact::Degraded | Impact::Unknown => impact.code(),
    };
    let label = match workload.in_other_runs.filter(|other| *other != impact) {
        Some(other) => format!("{}, or {}", word(impact), word(other)),
        None => word(impact).to_owned(),
    };

    let time = match workload.time_range {
        _ if ready.lowest() == ready.before => "-".to_owned(),
        _ if impact == Impact::Unknown => "?".to_owned(),
        None if ready.is_lowest_until_new_node() => "new node".to_owned(),
        None => "lasting".to_owned(),
        Some((_, longest)) if longest.is_zero() => "startup".to_owned(),
        Some(range) => time_range(range, "-"),
    };

    let after = if impact == Impact::Unknown { "?".to_owned() } else { ready.after().to_string() };
    [label, ready.before.to_string(), ready.lowest().to_string(), time, after]
}

/// Returns which workloads count together, if several do.
pub(super) fn members_message(Availability { workload, members, .. }: &Availability) -> Option<String> {
    (!members.is_empty()).then(|| format!("{workload} counts the pods of {} together.", names(members)))
}

/// Returns both ends of a range with a `separator`, or one if they are equal.
pub(super) fn time_range((shortest, longest): (Duration, Duration), separator: &str) -> String {
    let [from, to] = [shortest, longest].map(format_age);
    if from == to { to } else { format!("{from}{separator}{to}") }
}

/// Returns the note on the pods that were started first, unless there are none.
pub(crate) fn startup_message(Startup { pods, n_victims, .. }: &Startup) -> Option<String> {
    let started = pods_that(
        pods.len(),
        "had not run yet, and was started first",
        "had not run yet, and were started first",
    );
    match (pods.len(), n_victims) {
        (0, _) => None,
        (_, 0) => Some(format!("{started}.")),
        (_, n) => Some(format!("{started}, which preempted {}.", counted(*n, "pod"))),
    }
}

/// Returns the clause for `n` pods with an outcome, such as `2 pods are rescheduled`.
pub fn heading(outcome: PodOutcome, n: usize) -> String {
    let (one, several) = match outcome {
        PodOutcome::Blocked => ("blocks the drain", "block the drain"),
        PodOutcome::Pending => ("cannot be scheduled", "cannot be scheduled"),
        PodOutcome::Rejected => ("is rejected by admission", "are rejected by admission"),
        PodOutcome::Lost => ("is lost", "are lost"),
        PodOutcome::NotReady => {
            ("gets a node but does not become ready", "get a node but do not become ready")
        }
        PodOutcome::Preempted => ("is preempted", "are preempted"),
        PodOutcome::Returns => ("returns to a drained node", "return to a drained node"),
        PodOutcome::ReplacementUnknown => ("has an unknown controller", "have an unknown controller"),
        PodOutcome::NotEvaluated => ("is not evaluated", "are not evaluated"),
        PodOutcome::Displaced => ("that is Pending now no longer fits", "that are Pending now no longer fit"),
        PodOutcome::StillPending => ("is still pending", "are still pending"),
        PodOutcome::Yields => {
            ("is a placeholder that gives up its room", "are placeholders that give up their room")
        }
        PodOutcome::StopsWithNode => {
            ("stops with the node that it is for", "stop with the nodes that they are for")
        }
        PodOutcome::Moved => ("is rescheduled", "are rescheduled"),
        PodOutcome::Replaced => ("is replaced", "are replaced"),
        PodOutcome::Scheduled => ("becomes schedulable", "become schedulable"),
        PodOutcome::Added => ("is added", "are added"),
        PodOutcome::Removed => ("is removed", "are removed"),
    };
    pods_that(n, one, several)
}

pub(super) fn pods_that(n: usize, one: &str, several: &str) -> String {
    format!("{} {}", counted(n, "pod"), if n == 1 { one } else { several })
}

/// Returns the sentences that explain the effect on a pod, apart from its nodes and what blocks its eviction.
pub fn details(effect: &PodEffect) -> Vec<String> {
    let workload = &effect.workload;
    let explanation = match effect.outcome {
        PodOutcome::Lost if &*workload.kind == "Pod" => Some("No controller recreates it.".to_owned()),
        PodOutcome::Preempted if effect.replacement.is_none() && effect.other_cause.is_none() => Some("It is not recreated.".to_owned()),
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

    let other_cause = effect.other_cause.as_ref().map(cause_message);
    let cause = if other_cause.is_none() {
        effect.cause.as_ref().map(|cause| format!("Cause: {cause}."))
    } else {
        None
    };
    [explanation, other_cause, cause, local_volume_advice(effect)].into_iter().flatten().collect()
}

/// Returns the scheduler's message for a pod, with its source.
pub fn scheduler_message(effect: &PodEffect) -> Option<String> {
    let source = if effect.outcome == PodOutcome::NotEvaluated { "Reason" } else { "Scheduler's message" };
    effect.message.as_ref().map(|message| format!("{source}: {message}"))
}

/// Returns why a change does harm, as sentences.
pub fn cause_message(cause: &ProblemCause) -> String {
    match cause {
        ProblemCause::Blocker(blocker) => blocker_message(blocker),
        ProblemCause::ControlPlane(state) => component_message(state),
        ProblemCause::SingleReplica => "The workload has one ready pod.".to_owned(),
        ProblemCause::Colocated { n_pods, .. } => format!("All {n_pods} ready pods are there."),
        ProblemCause::NotReplaced => "No controller creates a replacement on another node.".to_owned(),
        ProblemCause::Unschedulable(Some(cause)) => format!("A pod stays Pending: {}.", cause.brief()),
        ProblemCause::Unschedulable(None) => {
            "A pod stays Pending. whatif -v shows the scheduler's message.".to_owned()
        }
        ProblemCause::NewNode(pool) => format!("A pod waits for a new node from {pool}."),
        ProblemCause::Rejected(error) => format!("Admission rejects a replacement: {error}."),
        ProblemCause::Preempted => "A pod of higher priority preempts one of its pods.".to_owned(),
        ProblemCause::Returns => {
            "A replacement tolerates the cordon or names the node, and returns to it.".to_owned()
        }
        ProblemCause::RolloutStalls => "The rollout does not finish.".to_owned(),
        ProblemCause::NotSimulated => "The pod's controller or scheduler is not simulated.".to_owned(),
        ProblemCause::Limit(limit) => limit.to_string(),
        ProblemCause::Inconclusive(reason) => format!("Inconclusive: {}.", reason.trim_end_matches('.')),
        ProblemCause::CannotStart(failure) => format!("The new pod cannot start: {failure}."),
        ProblemCause::ClaimDeleted(claim) => {
            format!(
                "Claim {claim} is being deleted, and goes with the pod. So does its data, unless the volume's reclaim \
                 policy is Retain. Set that policy, or back up the data, first."
            )
        }
        ProblemCause::NoSelectedNode => {
            "The pod's node selector or affinity matches only nodes that the change makes unavailable.".to_owned()
        }
        ProblemCause::NoNodeWithResource => {
            "The pod requests a device or another resource that no remaining node has.".to_owned()
        }
        ProblemCause::NoNode => "The change leaves no node available.".to_owned(),
        ProblemCause::NoControllers => "It is replaced only when the control plane works again.".to_owned(),
        ProblemCause::NoScheduler => "It gets a node only when the control plane works again.".to_owned(),
        ProblemCause::BindingWebhook(webhook) => {
            format!("It cannot be bound, because the webhook {} for bindings has no ready pod.", webhook.name)
        }
        ProblemCause::ScheduledFirst => {
            "This new pod is scheduled before a pod of higher priority needs its room.".to_owned()
        }
        ProblemCause::NotEvicted => {
            "The pod tolerates the unreachable node, so it is neither evicted nor replaced.".to_owned()
        }
        ProblemCause::DeletionUnconfirmed => {
            "Its controller does not replace the pod until a kubelet confirms the deletion. Restore the node or, once \
             it is powered off, give it the taint node.kubernetes.io/out-of-service.".to_owned()
        }
        ProblemCause::LowerOrdinals => {
            "The StatefulSet recreates the pod only when those with lower ordinals are ready.".to_owned()
        }
        ProblemCause::JobFails(failure) => job_failure_message(failure),
        ProblemCause::VolumeAttached => {
            "The replacement cannot start, because its ReadWriteOnce volume is attached to another node.".to_owned()
        }
        ProblemCause::Crashes => "The pod fails now, so an identical replacement is expected to fail too.".to_owned(),
        ProblemCause::NodeUnreachable => "The replacement tolerates an unreachable node, and is scheduled there.".to_owned(),
    }
}

fn job_failure_message(failure: &JobFailure) -> String {
    let reason = match failure {
        JobFailure::BackoffLimitExceeded(limit) => {
            format!("interrupted pods count as failures, and exceed its backoffLimit of {limit}")
        }
        JobFailure::DeadlineExceeded => "it exceeds its activeDeadlineSeconds".to_owned(),
        JobFailure::PodFailurePolicy => {
            "a FailJob rule of its podFailurePolicy matches a pod's conditions or its assumed exit code"
                .to_owned()
        }
        JobFailure::MaxFailedIndexesExceeded(max) => {
            format!("interrupted pods fail their indexes, and exceed its maxFailedIndexes of {max}")
        }
        JobFailure::FailedIndexes(_) => {
            return "The pod's index fails by the Job's backoffLimitPerIndex or podFailurePolicy, and is not retried."
                .to_owned();
        }
    };
    format!("The Job fails, and deletes all of its pods: {reason}.")
}

/// Returns what to do about an evicted pod that a local volume ties to its cordoned node.
fn local_volume_advice(effect: &PodEffect) -> Option<String> {
    let node = effect.from.as_ref()?;
    let Cause::VolumeTopology { volume, nodes, blocker } = effect.cause.as_ref()? else { return None };
    let is_local = &*volume.key == HOSTNAME || volume.values.contains(node);
    let is_cordoned = matches!(blocker.as_deref(), Some(Cause::Cordoned { .. }));
    (volume.is_bound && is_local && is_cordoned && nodes.contains(node)).then(|| {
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
        Blocker::EvictionWebhook(webhook) => format!(
            "Webhook {} has to allow each eviction (failurePolicy: Fail), and has no ready pod.",
            webhook.name
        ),
        Blocker::Finalizers(finalizers) => {
            format!("The pod is Terminating, and finalizers prevent its deletion: {}.", names(finalizers))
        }
    }
}

fn refusal_message(BudgetRefusal { budget, shortage, .. }: &BudgetRefusal) -> String {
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
        Blocker::Budget(BudgetRefusal { is_only_instance: true, .. }) if blocker.may_yield_to_cordon() => {
            "An operator manages the budget or the pod, but has no other instance to switch over to. Add one first, or \
             use its maintenance procedure."
        }
        _ if blocker.may_yield_to_cordon() => {
            "An operator manages the budget or the pod, and may release it once the node is cordoned. If it does not, \
             use its switchover or maintenance procedure."
        }
        Blocker::Budget(BudgetRefusal { budget, shortage, .. }) => match shortage {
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
        Blocker::EvictionWebhook(webhook) => {
            let (kind, name) = &webhook.configuration;
            return format!(
                "Keep a pod of Service {} ready on another node. If its application was uninstalled, delete {kind} {name}.",
                names(webhook.service.as_slice())
            );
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
        DrainNote::ControlPlaneReboots(node) => format!(
            "The control plane is down while {node} reboots. Running pods continue, and new ones wait for it."
        ),
        DrainNote::EmptyDir => {
            format!(
                "The emptyDir data of {names} is deleted. kubectl requires --delete-emptydir-data for that."
            )
        }
        DrainNote::HostPath => format!(
            "Data in hostPath volumes stays on the drained node, and the replacement starts without it: {names}."
        ),
        DrainNote::JobInterrupted => format!(
            "Job pods are interrupted, and count toward backoffLimit unless a podFailurePolicy ignores evictions: \
             {names}."
        ),
        DrainNote::NotReady => {
            format!("Not ready now, but the replacement is assumed to become ready: {names}.")
        }
        DrainNote::GracePeriod(duration) => format!(
            "The drain can take {} if pods use their whole termination \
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
        DrainNote::Kept(node, blocker) => format!("{node}: {blocker}"),
        DrainNote::DaemonSet => format!("DaemonSet pods stay: {names}."),
        DrainNote::Mirror => format!("Static pods stay: {names}."),
    }
}

/// Returns the sentences for the limits. Except in a full report, the first of each kind stands for the others.
pub(super) fn limit_messages(limits: &BTreeSet<Limit>, detail: Detail) -> Vec<String> {
    let limits = Vec::from_iter(limits);
    let groups = limits.chunk_by(|a, b| detail != Detail::Full && a.code() == b.code());

    let message = |group: &[&Limit]| match group.len() - 1 {
        0 => group[0].to_string(),
        n_others => format!("{} ({n_others} more like this)", group[0]),
    };
    groups.map(message).collect()
}

/// Returns the best answer of any pool for the workloads that need a node and get none, in at most `limit` sentences.
pub(super) fn refusals(growth: &Growth, limit: usize) -> Vec<String> {
    let mut workloads: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (workload, answer) in &growth.refused {
        workloads
            .entry(answer.to_string())
            .or_default()
            .push(format!("{workload} in {}", workload.key.namespace));
    }

    let sentence =
        |(answer, workloads): (String, Vec<String>)| format!("For {}, {answer}.", names(&workloads));
    workloads.into_iter().take(limit).map(sentence).collect()
}

/// Returns the state of a component of the control plane.
pub fn component_message(state: &ComponentState) -> String {
    let ComponentState { component, before, after, needed, outage } = state;
    let name = component.info().name;
    let counts = format!(
        "{} before and {after} after the change, and needs {needed}",
        counted(*before, "ready instance")
    );
    match outage {
        None => format!("{name} keeps working: it has {counts}."),
        Some(Outage::LosesInstances) => format!("{name} goes down: it has {counts}."),
        Some(outage) => format!("{name} is down: {outage}. Restore it before the change."),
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

/// Formats thousandths as a percentage: `12.5%`.
pub fn percent(thousandths: u64) -> String {
    format!("{}.{}%", thousandths / 10, thousandths % 10)
}
