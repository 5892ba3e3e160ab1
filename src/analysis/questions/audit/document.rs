//! Words an audit as a document: the verdict, the findings by rank, and the nodes that can be removed.

use std::collections::BTreeMap;

use schedscope_api::shell::ShellCommand;

use super::disruption::DisruptionKind;
use super::finding::{AuditFinding, Exposure};
use super::removal::RemovalPlan;
use super::report::AuditReport;
use super::text;
use crate::document::{Column, Detail, Document, Table};
use crate::placement::UnmetRule;
use crate::whatif::Harm;
use crate::whatif::document::tone;
use crate::wording::listed;

/// Maximum number of workloads per finding, unless the document is full.
const MAX_WORKLOADS: usize = 5;
/// The number of findings that are explained, unless the document is full. Each of the others takes one line.
const MAX_EXPLAINED: usize = 5;

/// Returns the line that runs a schedscope command for the audited cluster, or `None` if there is none.
pub type CommandLine<'a> = &'a dyn Fn(ShellCommand) -> Option<String>;

/// Adds the report.
pub fn write(out: &mut Document, report: &AuditReport, line: CommandLine<'_>) {
    write_findings(out, report, line);
    write_rest(out, report, line);
}

/// Adds the first part of the report, which does not depend on the search for removable nodes.
pub fn write_findings(out: &mut Document, report: &AuditReport, line: CommandLine<'_>) {
    out.answer(text::summary(report), tone(report.verdict()));

    let n_explained = if out.includes(Detail::Full) { usize::MAX } else { MAX_EXPLAINED };
    let mut ranked = report.findings.iter().zip(1..);
    for (finding, rank) in ranked.by_ref().take(n_explained) {
        write_finding(out, finding, rank, line);
    }
    out.list("Other findings (-v explains them):", ranked.map(|(finding, rank)| one_line(finding, rank)));

    if !report.findings.is_empty() {
        write_counts(out, report);
    }

    let unmatched = report.acceptance.unmatched.iter().map(ToString::to_string);
    out.list("Accepted findings that no longer match (correct or remove them):", unmatched);
    if out.includes(Detail::Full) {
        out.list("Accepted findings:", report.acceptance.matched.iter().map(ToString::to_string));
    }

    out.list("Unmet placement rules:", report.unmet_rules.iter().map(UnmetRule::line));
}

/// Adds the removable nodes and the notes.
pub fn write_rest(out: &mut Document, report: &AuditReport, line: CommandLine<'_>) {
    if let Some(plan) = &report.removal {
        write_removal(out, plan, line);
    }
    out.list("Notes:", text::notes(report));
}

fn write_finding(out: &mut Document, finding: &AuditFinding, rank: usize, line: CommandLine<'_>) {
    out.heading(format!("{rank}. {}:", text::title(finding)));

    let limit = if out.includes(Detail::Full) { usize::MAX } else { MAX_WORKLOADS };
    let (shown, others) = finding.exposures.split_at(finding.exposures.len().min(limit));
    write_exposures(out, shown);
    out.more(1, others.len());

    if let Some(line) = line(finding.example().disruptions[0].command()) {
        out.command_line("Details", 2, line);
    }
}

fn one_line(finding: &AuditFinding, rank: usize) -> String {
    let subjects: Vec<String> = finding.exposures.iter().map(|it| text::subject(&it.problem)).collect();
    format!("{rank}. {}: {}", text::title(finding), listed(&subjects, 1))
}

/// Adds how many checks of each kind have each worst result.
fn write_counts(out: &mut Document, report: &AuditReport) {
    let occurs = |harm: &Harm| report.checks.iter().any(|check| check.harm() == Some(*harm));
    let results: Vec<Option<Harm>> = Harm::ALL.into_iter().filter(occurs).map(Some).chain([None]).collect();

    let kinds = DisruptionKind::ALL.into_iter().filter(|kind| report.checks_of(*kind).next().is_some());
    let row = |kind| {
        let count = move |harm: &Option<Harm>| report.checks_of(kind).filter(|it| it.harm() == *harm).count();
        [text::noun(kind).to_owned()]
            .into_iter()
            .chain(results.iter().map(move |harm| count(harm).to_string()))
    };

    let counts = results.iter().map(|harm| Column::number(harm.map_or("passed", Harm::code).to_uppercase()));
    out.gap();
    out.table(Table::new([Column::name("CHECK")].into_iter().chain(counts), kinds.map(row)));
}

/// Consecutive workloads share an explanation or advice that is the same for them.
fn write_exposures(out: &mut Document, exposures: &[Exposure]) {
    for alike in exposures.chunk_by(|a, b| text::advice(&a.problem) == text::advice(&b.problem)) {
        for same in alike.chunk_by(|a, b| text::evidence(a) == text::evidence(b)) {
            for it in same {
                let importance = text::importance(it).map(|words| format!(" ({words})")).unwrap_or_default();
                out.item(1, format!("{}{importance}: {}", text::subject(&it.problem), text::occasions(it)));
            }
            out.item(2, text::evidence(&same[0]));
        }

        if let Some(advice) = text::advice(&alike[0].problem) {
            out.item(2, format!("What to do: {advice}"));
        }
    }
}

fn write_removal(out: &mut Document, plan: &RemovalPlan, line: CommandLine<'_>) {
    let limit = out.max_listed();
    out.heading(text::removable(plan) + ":");

    if let Some(command) = plan.command() {
        out.item(1, format!("Drain, in this order, and then delete: {}", listed(&plan.order, limit)));
        out.item(
            1,
            "The checks that pass now still pass in the simulation. Pods may land elsewhere, so audit again afterwards.",
        );
        out.items(1, plan.kept.iter().map(|(node, blocker)| format!("{node}: {blocker}")));
        if let Some(line) = line(command) {
            out.command_line("Details", 2, line);
        }
    }

    if !plan.order.is_empty() && !plan.pins.is_empty() {
        out.heading("The other nodes:");
    }
    let mut groups: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for (node, pin) in &plan.pins {
        groups.entry((pin.code(), text::pin_message(pin))).or_default().push(node);
    }
    out.items(1, groups.iter().map(|((_, message), nodes)| format!("{}: {message}", listed(nodes, limit))));
}
