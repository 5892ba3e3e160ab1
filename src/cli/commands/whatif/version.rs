//! `schedscope whatif version`: compares the decisions of the cluster's release with those of another.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context as _;
use schedscope_analysis::document::{Detail, Document, Tone};
use schedscope_analysis::provenance::{Provenance, VersionDocument};
use schedscope_analysis::whatif::version::{
    DecisionChange, PodRole, ReleaseDecision, VersionFinding, VersionQuery, VersionReport, VersionVerdict,
};
use schedscope_analysis::wording::listed;
use schedscope_api::summary::counted;
use schedscope_api::{ClusterVersion, KubernetesVersion, SelectedVersion, VersionSource};
use schedscope_scheduler::config::{GateDifference, Release};
use serde_json::{Value, json};

use crate::cli::configuration::recorded_release;
use crate::cli::exit_code;
use crate::cli::flags::OutputFormat;
use crate::cli::output::report::{Printer, print_data};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recording_source::RecordingSource;

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/whatif-version/v1";
/// Maximum number of nodes or victims that are named for a pod.
const MAX_NAMES: usize = 3;

/// Runs the rehearsal, prints the report and returns the exit code.
pub(super) fn run(
    version: KubernetesVersion,
    args: &AnalysisArgs,
    output: OutputFormat,
    program: &Program,
) -> anyhow::Result<u8> {
    let target = Release::select(Some(ClusterVersion { version, source: VersionSource::Flag }));
    let (report, provenance) = match args.whole_recording() {
        Some(file) if !args.run => for_recording(file, target, args, program)?,
        _ => for_cluster(target, args, program)?,
    };

    match output.text() {
        Some(format) => Printer::new(&report.warnings, &provenance, format, args.input.verbose)
            .print_on_one_screen(|out| write(out, &report))?,
        None => print_data(output, &document(&report), &report.warnings, &provenance)?,
    }
    Ok(exit_code::from_answer(report.verdict() == VersionVerdict::Safe, &report.warnings))
}

fn for_cluster(
    target: SelectedVersion,
    args: &AnalysisArgs,
    program: &Program,
) -> anyhow::Result<(VersionReport, Provenance)> {
    let loaded = AnalysisTarget::load(args, program)?;
    let base = loaded.cluster.fork();

    // The gates that only the sample requires are not the user's settings.
    let is_recorded = args.rec.is_some() && args.input.gates.list.is_empty();
    let feature_gates =
        if is_recorded { base.scheduler().gates().to_list() } else { args.input.gates.list.clone() };
    let query = VersionQuery {
        current: Release::select(base.inventory().version.map(|version| version.cluster)),
        target,
        feature_gates,
        configuration: loaded.configuration_source.take(),
        schedulers: std::mem::take(&mut loaded.schedulers),
    };

    Ok((query.for_cluster(base)?, loaded.provenance.clone()))
}

fn for_recording(
    file: &Path,
    target: SelectedVersion,
    args: &AnalysisArgs,
    program: &Program,
) -> anyhow::Result<(VersionReport, Provenance)> {
    args.check_recording_flags()?;
    let recorded = RecordingSource::find(file)?;
    let header = recorded.header()?;

    let flags = &args.input.gates;
    let current = flags.select(header.version().map(|version| version.cluster));
    let gates =
        recorded_release::gates(&header.feature_gates().with_context(|| recorded.name())?, current, flags)?;
    let feature_gates = if flags.list.is_empty() { gates.to_list() } else { flags.list.clone() };

    let query = VersionQuery { current, target, feature_gates, configuration: None, schedulers: Vec::new() };
    let report =
        query.for_recording(&|| recorded.open(), &program.registry).with_context(|| recorded.name())?;
    Ok((report, Provenance::recorded(recorded.name(), recorded.has_only_observed()?, current)))
}

/// Returns the verdict with its reason.
fn summary(report: &VersionReport) -> String {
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
fn write(out: &mut Document, report: &VersionReport) {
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
fn causes(report: &VersionReport) -> BTreeMap<GateDifference, usize> {
    let mut counts = BTreeMap::new();
    for cause in report.findings.iter().flat_map(|finding| &finding.causes) {
        *counts.entry(*cause).or_default() += 1;
    }
    counts
}

fn name(difference: GateDifference) -> String {
    match difference {
        GateDifference::Gate(gate, is_enabled) => format!("{gate}={is_enabled}"),
        GateDifference::Behavior(behavior, true) => behavior.to_string(),
        GateDifference::Behavior(behavior, false) => format!("{behavior}=false"),
    }
}

fn description(difference: GateDifference) -> String {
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

fn document(report: &VersionReport) -> Value {
    let decision = |decision: &ReleaseDecision| match decision {
        ReleaseDecision::Fits(nodes) => {
            json!({"outcome": "fits", "nodes": nodes.iter().map(|it| &**it).collect::<Vec<_>>()})
        }
        ReleaseDecision::Preempts { node, victims, message, .. } => {
            let victims: Vec<String> = victims.iter().map(ToString::to_string).collect();
            json!({"outcome": "preempts", "nodes": [&**node], "victims": victims, "message": message})
        }
        ReleaseDecision::Deferred(node) => json!({"outcome": "deferred", "nodes": [&**node]}),
        ReleaseDecision::Pending(message) => json!({"outcome": "pending", "nodes": [], "message": message}),
    };

    let pods = report.findings.iter().map(|finding| {
        json!({
            "pod": finding.pod.key().to_string(),
            "role": finding.role.code(),
            "change": finding.change.code(),
            "before": decision(&finding.before),
            "after": decision(&finding.after),
            "causes": finding.causes.iter().copied().map(name).collect::<Vec<_>>(),
        })
    });

    let causes = causes(report).into_iter().map(|(cause, n_pods)| {
        let kind = if matches!(cause, GateDifference::Gate(..)) { "feature-gate" } else { "behavior" };
        json!({"name": name(cause), "kind": kind, "description": description(cause), "pods": n_pods})
    });
    let rejected = report.rejected.iter().map(|it| json!({"source": it.source, "message": it.message}));

    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": summary(report),
        "target": VersionDocument::from(report.target),
        "rejected": rejected.collect::<Vec<_>>(),
        "comparedPods": report.n_compared,
        "skippedReplicas": report.n_skipped_replicas,
        "pods": pods.collect::<Vec<_>>(),
        "causes": causes.collect::<Vec<_>>(),
    })
}
