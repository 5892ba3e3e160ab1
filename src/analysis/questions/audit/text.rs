//! The sentences of an audit, for the command line and the console. They are not sanitized.

use std::collections::BTreeSet;

use schedscope_sandbox::workloads::JobFailure;

use super::disruption::{Disruption, DisruptionKind};
use super::finding::{AuditFinding, Exposure};
use super::importance::Signal;
use super::pin::Pin;
use super::removal::RemovalPlan;
use super::report::AuditReport;
use crate::causes::Cause;
use crate::cluster::control_plane::Outage;
use crate::whatif::problem_text::explanation;
use crate::whatif::text::{blocker_advice, startup_message};
use crate::whatif::{Blocker, Certainty, Harm, Problem, ProblemCause, Verdict};
use crate::wording::{counted, listed};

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

/// Returns the first line of a report: the worst verdict, and the finding to act on first.
pub fn summary(report: &AuditReport) -> String {
    let reason = match &report.findings[..] {
        [] => without_findings(report),
        [only] => headline(only),
        all @ [first, ..] => format!("{} findings. Most urgent: {}", all.len(), headline(first)),
    };

    let mut sentences = vec![format!("{}: {reason}.", report.verdict().label())];
    if report.findings.is_empty() {
        sentences.extend(waiting_sentence(report));
    }
    if !report.namespaces.is_empty() {
        sentences.push(format!("Only workloads in {} count.", listed(&report.namespaces, MAX_TARGETS)));
    }
    match report.acceptance.unmatched.len() {
        0 => {}
        1 => sentences.push("1 accepted finding no longer matches.".to_owned()),
        n => sentences.push(format!("{n} accepted findings no longer match.")),
    }
    sentences.join(" ")
}

fn without_findings(report: &AuditReport) -> String {
    let verdict = report.verdict();
    let share = |kind| {
        let n = report.checks_of(kind).filter(|check| check.verdict_in_scope() == verdict).count();
        (n > 0).then(|| format!("{n} of {}", counted(report.checks_of(kind).count(), noun(kind))))
    };
    let shares = listed(&Vec::from_iter(DisruptionKind::ALL.into_iter().filter_map(share)), usize::MAX);

    let reason = match verdict {
        Verdict::Safe => format!("all workloads keep serving and recover in {shares}"),
        Verdict::BriefDowntime => format!("a workload has no ready pod while it restarts in {shares}"),
        _ => "the input has no nodes".to_owned(),
    };
    match report.acceptance.matched.len() {
        0 => reason,
        n => format!("{} and no other. Otherwise, {reason}", counted(n, "accepted finding")),
    }
}

/// Returns a clause about the first workload of a finding, in its first disruption.
fn headline(finding: &AuditFinding) -> String {
    let Exposure { problem, disruptions, .. } = finding.example();
    let subject = subject(problem);
    let condition = condition(&disruptions[0]);
    let node = &disruptions[0].target;

    let clause = match problem.harm {
        Harm::Blocked if let ProblemCause::Blocker(Blocker::EvictionWebhook(webhook)) = &problem.cause => {
            format!("webhook {} blocks the drain of {node}", webhook.name)
        }
        Harm::Blocked => format!("{subject} blocks the drain of {node}"),
        Harm::Down if problem.workload.is_none() => format!("the control plane is down if {condition}"),
        Harm::Down | Harm::Downtime => {
            format!("{subject} is {} if {condition}", harm_title(problem).to_lowercase())
        }
        Harm::Disrupted => format!("a pod of {subject} is disrupted if {condition}"),
        Harm::Degraded if problem.loses_majority => format!("{subject} may lose its quorum if {condition}"),
        Harm::Degraded => format!("{subject} has fewer replicas if {condition}"),
        Harm::Unknown if let ProblemCause::Inconclusive(reason) = &problem.cause => {
            format!("the result is unknown if {condition} ({})", reason.trim_end_matches('.'))
        }
        Harm::Unknown if let ProblemCause::Limit(limit) = &problem.cause => {
            format!("{} if {condition}", limit.row().summary)
        }
        Harm::Unknown => format!("the result for {subject} is unknown if {condition}"),
    };
    clause + &certainty_suffix(problem)
}

fn condition(Disruption { kind, target }: &Disruption) -> String {
    match kind {
        DisruptionKind::NodeFailure => format!("{target} fails"),
        DisruptionKind::Drain => format!("{target} is drained"),
        DisruptionKind::ZoneOutage => format!("zone {target} fails"),
    }
}

fn waiting_sentence(report: &AuditReport) -> Option<String> {
    let n_checks = report.checks.iter().filter(|check| !check.waiting.is_empty()).count();
    let workloads: BTreeSet<_> = report.checks.iter().flat_map(|check| &check.waiting).collect();
    let names: Vec<String> = workloads.iter().map(|it| format!("{it} in {}", it.key.namespace)).collect();
    let checks = counted(n_checks, "check");
    let names = listed(&names, MAX_TARGETS);
    (n_checks > 0).then(|| {
        format!("In {checks}, pods of {names} wait for a new node, which can come if the cloud has capacity.")
    })
}

/// Returns what the audit has left out or done in addition.
pub fn notes(report: &AuditReport) -> Vec<String> {
    let limits: BTreeSet<_> =
        report.checks.iter().flat_map(|it| &it.limits).map(|it| it.row().summary).collect();
    let of_limits =
        format!("Not certain in some checks: {}.", Vec::from_iter(limits.iter().copied()).join(", "));
    let waiting = waiting_sentence(report).unwrap_or_default();
    let startup = startup_message(&report.startup).unwrap_or_default();

    let notes = [
        (!waiting.is_empty() && !report.findings.is_empty(), &*waiting),
        (!limits.is_empty(), &*of_limits),
        (
            report
                .checks
                .iter()
                .any(|check| check.verdict == Verdict::Blocked && check.harm() != Some(Harm::Blocked)),
            "A drain that does not finish is left out, because of --namespace or --accept.",
        ),
        (report.has_run_first, "The Pending pods that fit were scheduled before the checks, as with --run."),
        (!startup.is_empty(), &*startup),
        (report.checks.is_empty(), "To include the nodes, add the output of: kubectl get nodes -o yaml"),
        (
            !report.checks.is_empty() && report.checks_of(DisruptionKind::ZoneOutage).next().is_none(),
            "No zone outage was simulated, because the nodes are labeled with fewer than two zones.",
        ),
    ];
    notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note.to_owned()).collect()
}

const fn harm_title(problem: &Problem) -> &'static str {
    match problem.harm {
        Harm::Blocked => "Blocks a drain",
        Harm::Down if problem.ends_with_repair => {
            "Down until the node group replaces the node or someone acts"
        }
        Harm::Down => "Down until someone acts",
        Harm::Disrupted => "A pod is disrupted",
        Harm::Downtime if matches!(problem.cause, ProblemCause::NewNode(_)) => {
            "Down until a new node is ready"
        }
        Harm::Downtime => "Down for more than a minute",
        Harm::Degraded if problem.ends_with_repair => {
            "Fewer replicas until the node group replaces the node or someone acts"
        }
        Harm::Degraded => "Fewer replicas until someone acts",
        Harm::Unknown => "Unknown result",
    }
}

/// Returns the title of a finding, such as `Blocks a drain (budget-allows-none, 2 workloads)`.
pub fn title(finding: &AuditFinding) -> String {
    let problem = &finding.example().problem;
    let harm = harm_title(problem);

    match problem.workload {
        Some(_) => {
            format!("{harm} ({}, {})", problem.cause.code(), counted(finding.exposures.len(), "workload"))
        }
        None => format!("{harm} ({})", problem.cause.code()),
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
    let mut disruptions: Vec<_> = exposure.disruptions.iter().collect();
    disruptions.sort();

    let mut parts: Vec<(&str, Vec<&str>)> = Vec::new();
    for group in disruptions.chunk_by(|a, b| a.kind == b.kind) {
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
    Vec::from_iter(parts).join("; ") + &certainty_suffix(&exposure.problem)
}

fn certainty_suffix(problem: &Problem) -> String {
    match &problem.certainty {
        _ if problem.harm == Harm::Unknown => String::new(),
        Certainty::Certain => String::new(),
        Certainty::InSomeRuns => " (not certain)".to_owned(),
        Certainty::Doubted(warning) => format!(" (not certain: {})", warning.summary()),
    }
}

/// Returns the strongest sign that a workload matters, if there is one.
pub fn importance(exposure: &Exposure) -> Option<&'static str> {
    Some(match exposure.importance.signals.first()? {
        Signal::Dns => "cluster DNS",
        Signal::Webhook => "webhook for pods",
        Signal::SystemPriority => "system-critical",
        Signal::Priority => "high priority",
        Signal::Budget => "has a budget",
        Signal::Service => "behind a Service",
    })
}

/// Returns why a workload is harmed, and in which disruption if the reason differs in another.
pub fn evidence(exposure: &Exposure) -> String {
    let explanation = explanation(&exposure.problem);
    if exposure.details_vary {
        return format!("If {}: {explanation}", condition(&exposure.disruptions[0]));
    }
    explanation
}

/// Returns what prevents a problem, if that does not depend on more than the cause.
pub fn advice(problem: &Problem) -> Option<String> {
    let is_bare_pod = problem.workload.as_ref().is_some_and(|it| &*it.kind == "Pod");
    let advice = match &problem.cause {
        ProblemCause::Blocker(blocker) if blocker.is_independent_of_scheduling() => {
            return Some(blocker_advice(blocker));
        }
        ProblemCause::Blocker(_) => "Let a replacement run on another node. The what-if shows why none does.",
        ProblemCause::ControlPlane(state) if state.outage == Some(Outage::LosesInstances) => {
            "Run three control plane nodes in different places, or keep a backup of etcd outside the cluster."
        }
        ProblemCause::Unschedulable(Some(cause)) => match **cause {
            Cause::Full { .. } | Cause::Fragmented { .. } => {
                "Add a node, or lower requests that exceed the usage."
            }
            Cause::VolumeTopology { .. } if problem.harm == Harm::Down => {
                "Keep a second node that can reach the volume, or replicate the data."
            }
            _ => return None,
        },
        ProblemCause::SingleReplica => {
            "If the application supports it, run at least two replicas in different places."
        }
        ProblemCause::NewNode(_) => {
            "Run replicas on different nodes, or keep room with placeholder pods of low priority."
        }
        ProblemCause::Colocated { has_unmet_rule: true, .. } => {
            "The pods have a placement rule that is not met. Run fix for the workload."
        }
        ProblemCause::Colocated { .. } => "Spread the pods with topologySpreadConstraints.",
        ProblemCause::JobFails(failure) if *failure != JobFailure::DeadlineExceeded => {
            "Let the Job finish before maintenance. If it is safe to repeat, give future Jobs a podFailurePolicy whose \
             first rule ignores the condition DisruptionTarget."
        }
        ProblemCause::NotReplaced if is_bare_pod => {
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
        Pin::Drain(problem) if problem.warning().is_some() => {
            format!("The drain may fail for {}{}.", subject(problem), certainty_suffix(problem))
        }
        Pin::Drain(problem) => {
            format!("The simulated drain fails for {} ({}).", subject(problem), problem.cause.code())
        }
        Pin::Needed(problem) => format!(
            "Needed by {} once the removable nodes are gone. {}",
            subject(problem),
            explanation(problem)
        ),
        Pin::CheckFails(disruption, problem) => {
            format!("Needed by {} if {}.", subject(problem), condition(disruption))
        }
        Pin::MinSize(pool) => format!("Kept for the minimum size of {pool}."),
        Pin::LastInZone => "The last node of its zone.".to_owned(),
        Pin::FixedCapacity => "Its pods would move from fixed capacity to Karpenter's nodes.".to_owned(),
        Pin::NotVerified => "The node may be removable in a second round.".to_owned(),
        Pin::NotTried => {
            "The node can be drained alone. To try it with the others, raise --max-candidates.".to_owned()
        }
    }
}
