//! The sentences of an audit, for the command line and the console. They are not sanitized.

use std::collections::BTreeSet;

use super::disruption::DisruptionKind;
use super::removal::{Pin, RemovalPlan};
use super::report::{AuditFinding, AuditReport, Exposure};
use crate::explain::{counted, listed};
use crate::whatif::text::{blocker_advice, blocker_message, component_message, setback_message};
use crate::whatif::{Certainty, Harm, Problem, Verdict, Weakness};

/// Maximum number of nodes or zones in a sentence.
const MAX_TARGETS: usize = 3;

/// Returns the name of one disruption of a kind.
pub const fn noun(kind: DisruptionKind) -> &'static str {
    match kind {
        DisruptionKind::NodeFailure => "node failure",
        DisruptionKind::Drain => "drain",
        DisruptionKind::ZoneOutage => "zone outage",
    }
}

/// Returns the first line of a report: the worst verdict, and how many checks of each kind fail.
pub fn summary(report: &AuditReport) -> String {
    let shares = |matches: fn(Verdict) -> bool| {
        let share = |kind| {
            let n = report.checks_of(kind).filter(|check| matches(check.verdict)).count();
            (n > 0).then(|| format!("{n} of {}", counted(report.checks_of(kind).count(), noun(kind))))
        };
        let shares: Vec<String> = DisruptionKind::ALL.into_iter().filter_map(share).collect();
        (!shares.is_empty()).then(|| listed(&shares, usize::MAX))
    };

    let clauses = [
        shares(|it| it == Verdict::Blocked).map(|it| format!("{it} cannot finish")),
        shares(|it| Verdict::Blocked < it && it < Verdict::Unknown)
            .map(|it| format!("workloads are harmed in {it}")),
        shares(|it| it == Verdict::Unknown).map(|it| format!("the result of {it} is unknown")),
    ];

    let reason = match report.verdict() {
        _ if report.checks.is_empty() => Some("the input has no nodes".to_owned()),
        Verdict::Safe => shares(|_| true).map(|it| format!("all workloads keep serving and recover in {it}")),
        Verdict::BriefDowntime => shares(|it| it == Verdict::BriefDowntime)
            .map(|it| format!("a workload has no ready pod while it restarts in {it}")),
        _ => None,
    };
    let reason = reason.unwrap_or_else(|| Vec::from_iter(clauses.into_iter().flatten()).join("; "));
    format!("{}: {reason}.{}", report.verdict().label(), waiting_sentence(report).unwrap_or_default())
}

fn waiting_sentence(report: &AuditReport) -> Option<String> {
    let n_checks = report.checks.iter().filter(|check| !check.waiting.is_empty()).count();
    let workloads: BTreeSet<_> = report.checks.iter().flat_map(|check| &check.waiting).collect();
    let names: Vec<String> = workloads.iter().map(|it| format!("{it} in {}", it.key.namespace)).collect();
    let checks = counted(n_checks, "check");
    let names = listed(&names, MAX_TARGETS);
    (n_checks > 0).then(|| {
        format!(
            " In {checks}, pods of {names} wait for a new node, which can come if the cloud has capacity."
        )
    })
}

/// Returns what the audit has left out or done in addition.
pub fn notes(report: &AuditReport) -> Vec<String> {
    let webhooks: BTreeSet<_> = report.checks.iter().flat_map(|check| &check.webhooks).collect();
    let names = listed(&Vec::from_iter(&webhooks), MAX_TARGETS);
    let of_webhooks = format!("Webhooks can refuse evictions, and are assumed to allow them: {names}.");

    let notes = [
        (!webhooks.is_empty(), &*of_webhooks),
        (
            report.checks.iter().any(|check| check.runs.total == 1 && check.problems.is_empty()),
            "A check that passes its first run is not repeated in other orders. audit --exhaustive repeats all.",
        ),
        (report.has_run_first, "The Pending pods that fit were scheduled before the checks, as with --run."),
        (
            report.checks_of(DisruptionKind::ZoneOutage).next().is_none(),
            "No zone outage was simulated, because the nodes are labeled with fewer than two zones.",
        ),
    ];
    notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note.to_owned()).collect()
}

/// Returns the title of a finding, such as `Blocks a drain (budget-allows-none, 2 workloads)`.
pub fn title(finding: &AuditFinding) -> String {
    let problem = &finding.example().problem;
    let harm = match problem.harm {
        Harm::Blocked => "Blocks a drain",
        Harm::Down => "Down until someone acts",
        Harm::Disrupted => "A pod is disrupted",
        Harm::Downtime if matches!(problem.weakness, Weakness::NewNode(_)) => {
            "Down until a new node is ready"
        }
        Harm::Downtime => "Down for more than a minute",
        Harm::Degraded => "Fewer replicas until someone acts",
        Harm::Unknown => "Unknown result",
    };

    match problem.workload {
        Some(_) => {
            format!("{harm} ({}, {})", problem.weakness.code(), counted(finding.exposures.len(), "workload"))
        }
        None => format!("{harm} ({})", problem.weakness.code()),
    }
}

/// Returns the workload of a problem, such as `deploy/web in shop`.
pub fn subject(problem: &Problem) -> String {
    problem
        .workload
        .as_ref()
        .map_or_else(|| "cluster".to_owned(), |it| format!("{it} in {}", it.key.namespace))
}

/// Returns when a workload is harmed, such as `failure of a or b; outage of zone east`.
pub fn occasions(exposure: &Exposure) -> String {
    let mut parts: Vec<(&str, Vec<&str>)> = Vec::new();
    for group in exposure.disruptions.chunk_by(|a, b| a.kind == b.kind) {
        let targets = group.iter().map(|it| &*it.target).collect();
        match (group[0].kind, parts.last_mut()) {
            (DisruptionKind::NodeFailure, _) => parts.push(("failure of", targets)),
            (DisruptionKind::Drain, Some(last)) if last.1 == targets => last.0 = "failure or drain of",
            (DisruptionKind::Drain, _) => parts.push(("drain of", targets)),
            (DisruptionKind::ZoneOutage, _) => parts.push(("outage of zone", targets)),
        }
    }
    let parts = parts
        .iter()
        .map(|(event, targets)| format!("{event} {}", listed(targets, MAX_TARGETS).replace(" and ", " or ")));
    let occasions = Vec::from_iter(parts).join("; ");

    match &exposure.problem.certainty {
        _ if exposure.problem.harm == Harm::Unknown => occasions,
        Certainty::Certain => occasions,
        Certainty::InSomeRuns => format!("{occasions} (not certain)"),
        Certainty::Doubted(warning) => format!("{occasions} (not certain: {})", warning.summary()),
    }
}

/// Returns why a problem occurs.
pub fn explanation(problem: &Problem) -> String {
    let sentence = match &problem.weakness {
        Weakness::Blocker(blocker) => blocker_message(blocker),
        Weakness::ControlPlane(state) => component_message(state),
        Weakness::SingleReplica => "The workload has one ready pod.".to_owned(),
        Weakness::Colocated { n_pods, .. } => format!("All {n_pods} ready pods are there."),
        Weakness::NotReplaced => "No controller creates a replacement on another node.".to_owned(),
        Weakness::Unschedulable(Some(cause)) => format!("A pod stays Pending: {}.", cause.brief()),
        Weakness::Unschedulable(None) => {
            "A pod stays Pending. whatif -v shows the scheduler's message.".to_owned()
        }
        Weakness::NewNode(pool) => format!("A pod waits for a new node from {pool}."),
        Weakness::Setback(setback) => setback_message(setback),
        Weakness::Rejected(error) => format!("Admission rejects a replacement: {error}."),
        Weakness::Preempted => "A pod of higher priority preempts one of its pods.".to_owned(),
        Weakness::Returns => {
            "A replacement tolerates the cordon or names the node, and returns to it.".to_owned()
        }
        Weakness::RolloutStalls => "The rollout does not finish.".to_owned(),
        Weakness::NotSimulated => "The pod's controller or scheduler is not simulated.".to_owned(),
        Weakness::Inconclusive(reason) => format!("Inconclusive: {}.", reason.trim_end_matches('.')),
    };
    sentence + if problem.loses_majority { " The StatefulSet may lose its quorum." } else { "" }
}

/// Returns what prevents a problem, if that does not depend on more than the weakness.
pub fn advice(problem: &Problem) -> Option<String> {
    let is_bare_pod = problem.workload.as_ref().is_some_and(|it| &*it.kind == "Pod");
    let advice = match &problem.weakness {
        Weakness::Blocker(blocker) if blocker.is_independent_of_scheduling() => {
            return Some(blocker_advice(blocker));
        }
        Weakness::SingleReplica => {
            "If the application supports it, run at least two replicas in different places."
        }
        Weakness::NewNode(_) => {
            "Run replicas on different nodes, or keep room with placeholder pods of low priority."
        }
        Weakness::Colocated { has_unmet_rule: true, .. } => {
            "The pods have a placement rule that is not met. Run fix for the workload."
        }
        Weakness::Colocated { .. } => "Spread the pods with topologySpreadConstraints.",
        Weakness::NotReplaced if is_bare_pod => {
            "If the pod is needed, run it from a Deployment, a StatefulSet or a Job."
        }
        _ => return None,
    };
    Some(advice.to_owned())
}

/// Returns how many nodes can be removed, without a final period.
pub fn removable(plan: &RemovalPlan) -> String {
    let total = counted(plan.order.len() + plan.pins.len(), "node");
    let cost = if plan.verdict == Verdict::BriefDowntime { ", with brief downtime" } else { "" };
    let is_cut_short = plan.pins.values().any(|pin| *pin == Pin::NotTried);
    format!(
        "{}{} of {total} can be removed{cost}",
        if is_cut_short { "At least " } else { "" },
        plan.order.len()
    )
}

/// Returns why a node is not removed.
pub fn pin_message(pin: &Pin) -> String {
    match pin {
        Pin::ControlPlane => "The node runs the control plane.".to_owned(),
        Pin::LocalVolume(volume) => format!("The node has the data of PersistentVolume {volume}."),
        Pin::HostData(pod) => format!("Pod {pod} may have data in a hostPath volume."),
        Pin::Annotation(annotation) => {
            format!("The node or one of its pods has the annotation {annotation}.")
        }
        Pin::Drain(problem) | Pin::Needed(problem) if problem.harm == Harm::Unknown => {
            format!("The result of the drain is unknown. {}", explanation(problem))
        }
        Pin::Drain(problem @ Problem { weakness: Weakness::NewNode(_), .. }) => {
            format!("Needed by {}. {}", subject(problem), explanation(problem))
        }
        Pin::Drain(problem) => {
            format!("The simulated drain fails for {}. {}", subject(problem), explanation(problem))
        }
        Pin::Needed(problem) => format!(
            "Needed by {} once the removable nodes are gone. {}",
            subject(problem),
            explanation(problem)
        ),
        Pin::NotVerified => "The node may be removable in a second round.".to_owned(),
        Pin::NotTried => {
            "The node can be drained alone. To try it with the others, raise --max-candidates.".to_owned()
        }
    }
}
