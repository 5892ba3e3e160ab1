//! The text of a rehearsal's report.

use std::collections::BTreeMap;

use schedscope_api::VersionSource;
use schedscope_scheduler::config::GateDifference;

use super::decision::{DecisionChange, ReleaseDecision};
use super::report::{PodRole, VersionFinding, VersionReport, VersionVerdict};
use crate::document::{Detail, Document, Tone};
use crate::wording::{counted, listed};

/// Maximum number of nodes or victims that are named for a pod.
const MAX_NAMES: usize = 3;

/// Returns the verdict with its reason.
pub(super) fn summary(report: &VersionReport) -> String {
    let count = |is_counted: fn(DecisionChange) -> bool| {
        report.findings.iter().filter(|it| is_counted(it.change)).count()
    };

    let release = report.target.release;
    let total = counted(report.n_compared, "pod");
    let n_pending = count(|change| change == DecisionChange::BecomesPending);
    let n_preempting = count(DecisionChange::is_harmful) - n_pending;
    let verb = |n: usize, singular: &str, plural: &str| {
        format!("{} {}", counted(n, "pod"), if n == 1 { singular } else { plural })
    };

    let mut harm = Vec::new();
    if n_pending > 0 {
        harm.push(verb(n_pending, "becomes Pending", "become Pending"));
    }
    if n_preempting > 0 {
        harm.push(verb(n_preempting, "preempts other pods", "preempt other pods"));
    }
    let harm = if harm.is_empty() { "no pod becomes Pending".to_owned() } else { harm.join(" and ") };

    let n_moved = count(|change| !change.is_harmful() && change <= DecisionChange::Moves);
    let pods = format!("{harm} with {release}. {n_moved} of {total} placed differently.");

    match report.verdict() {
        VersionVerdict::Rejected => {
            let settings = counted(report.rejected.len(), "setting");
            let pods =
                if report.n_compared == 0 { String::new() } else { format!(" Apart from that, {pods}") };
            format!("REJECTED: kube-scheduler {release} does not start because of {settings}.{pods}")
        }
        VersionVerdict::Unsafe => format!("UNSAFE: {pods}"),
        VersionVerdict::Unknown => format!("UNKNOWN: {pods}"),
        VersionVerdict::Safe => format!("SAFE: {pods}"),
    }
}

/// Adds the report to a document.
pub fn write(out: &mut Document, report: &VersionReport) {
    out.answer(summary(report), Tone::Strong);
    out.paragraph(format!("Compared Kubernetes {} with {}.", report.current, report.target));
    out.list("Rejected settings:", report.rejected.iter().map(|it| format!("{}: {}", it.source, it.message)));

    for findings in report.findings.chunk_by(|a, b| a.change == b.change) {
        write_findings(out, findings[0].change, findings);
    }

    let causes = causes(report).into_keys();
    out.list("Causes:", causes.map(|cause| format!("{}: {}", name(cause), description(cause))));
    out.list("Notes:", notes(report));
}

/// Adds the pods with one change, by cause. Those that may not move are only counted, unless the document is full.
fn write_findings(out: &mut Document, change: DecisionChange, findings: &[VersionFinding]) {
    let mut by_causes: BTreeMap<&[GateDifference], Vec<&VersionFinding>> = BTreeMap::new();
    for finding in findings {
        by_causes.entry(&finding.causes).or_default().push(finding);
    }

    out.heading(format!("{} ({}):", heading(change), findings.len()));
    for (causes, findings) in by_causes {
        if change > DecisionChange::Moves && !out.includes(Detail::Full) {
            out.item(
                1,
                format!("{}: {} (-v lists them)", cause_text(causes), counted(findings.len(), "pod")),
            );
        } else {
            out.item(1, format!("{}:", cause_text(causes)));
            out.items(2, findings.into_iter().map(pod_line));
        }
    }
}

fn notes(report: &VersionReport) -> Vec<String> {
    let mut notes = Vec::new();
    if report.current.cluster.source == VersionSource::Default {
        notes.push(
            "The input has no Kubernetes version. Set the current one with --kubernetes-version.".to_owned(),
        );
    }
    if report.n_compared == 0 && !report.rejected.is_empty() {
        notes.push("No pods were compared. Correct the rejected settings first.".to_owned());
    }
    if report.n_skipped_replicas > 0 {
        let replicas = counted(report.n_skipped_replicas, "running pod");
        notes.push(format!("Not compared: {replicas} of workloads for which another replica is compared."));
    }
    notes
}

const fn heading(change: DecisionChange) -> &'static str {
    match change {
        DecisionChange::BecomesPending => "Become Pending",
        DecisionChange::NeedsPreemption => "Need preemption",
        DecisionChange::OtherVictims => "Preempt different pods",
        DecisionChange::BecomesSchedulable => "Become schedulable",
        DecisionChange::AvoidsPreemption => "No longer need preemption",
        DecisionChange::Moves => "Placed on a different node",
        DecisionChange::MayMove => "May be placed on a different node",
        DecisionChange::Message => "Same outcome with a different message",
    }
}

fn cause_text(causes: &[GateDifference]) -> String {
    let names: Vec<String> = causes.iter().copied().map(name).collect();
    match names.as_slice() {
        [] => "Cause not found".to_owned(),
        [name] => format!("Because of {name}"),
        _ => format!("Only with the combination of {}", listed(&names, usize::MAX)),
    }
}

/// Returns each cause with its number of pods.
pub(super) fn causes(report: &VersionReport) -> BTreeMap<GateDifference, usize> {
    let mut counts = BTreeMap::new();
    for cause in report.findings.iter().flat_map(|finding| &finding.causes) {
        *counts.entry(*cause).or_default() += 1;
    }
    counts
}

pub(super) fn name(difference: GateDifference) -> String {
    match difference {
        GateDifference::Gate(gate, is_enabled) => format!("{gate}={is_enabled}"),
        GateDifference::Behavior(behavior, true) => behavior.to_string(),
        GateDifference::Behavior(behavior, false) => format!("{behavior}=false"),
    }
}

pub(super) fn description(difference: GateDifference) -> String {
    match difference {
        GateDifference::Gate(_, true) => "The target release enables this feature gate.".to_owned(),
        GateDifference::Gate(_, false) => {
            "The target release disables this feature gate, or does not have it.".to_owned()
        }
        GateDifference::Behavior(behavior, true) => behavior.description().to_owned(),
        GateDifference::Behavior(behavior, false) => {
            format!("Only in the current release: {}", behavior.description())
        }
    }
}

fn pod_line(finding: &VersionFinding) -> String {
    let role = match finding.role {
        PodRole::Pending => "",
        PodRole::Recreated => ", when recreated",
        PodRole::Resized => ", for its resize",
        PodRole::Indirect => ", after other pods are placed differently",
    };

    let pod = finding.pod.key();
    match (&finding.before, &finding.after, finding.change) {
        (
            _,
            ReleaseDecision::Pending(message) | ReleaseDecision::Preempts { message, .. },
            DecisionChange::Message,
        ) => {
            format!("{pod}{role}: {message}")
        }
        (before, ReleaseDecision::Pending(message), _) => {
            format!("{pod}{role}: {} -> Pending: {message}", decision_text(before))
        }
        (before, after, _) => format!("{pod}{role}: {} -> {}", decision_text(before), decision_text(after)),
    }
}

fn decision_text(decision: &ReleaseDecision) -> String {
    fn first(names: &[impl ToString], separator: &str) -> String {
        let named: Vec<String> = names.iter().take(MAX_NAMES).map(ToString::to_string).collect();
        let more = (names.len() > MAX_NAMES).then(|| format!("{} more", names.len() - MAX_NAMES));
        named.into_iter().chain(more).collect::<Vec<_>>().join(separator)
    }
    match decision {
        ReleaseDecision::Fits(nodes) => first(nodes, " or "),
        ReleaseDecision::Preempts { node, victims, .. } => {
            format!("{node}, preempting {}", first(victims, " and "))
        }
        ReleaseDecision::Pending(_) => "Pending".to_owned(),
        ReleaseDecision::Deferred(_) => "deferred".to_owned(),
    }
}
