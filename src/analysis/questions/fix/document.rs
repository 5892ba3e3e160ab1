//! Formats a fix report as a document.
//!
//! By default it has the cause, the best fix with its commands, and one line for each other fix.

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::workloads::WorkloadKind;

use super::change::{Change, Risk};
use super::consequence::{Consequence, FixFailure};
use super::report::{Fix, FixAction, FixReport, Snippet};
use super::step::FixStep;
use super::text::instruction;
use crate::causes::DiagnosisOutcome;
use crate::document::{Block, Detail, Document, Paragraph, Rank, Tone};
use crate::evidence::Evidence;
use crate::explain::{MissingPodsReport, write_cluster_reports, write_headline, write_pools};
use crate::instruction::NextStep;

/// The indentation of a fix below its number.
const INDENT: usize = 3;
/// Maximum number of rejected changes in a full document.
const MAX_REJECTED: usize = 5;

/// How the commands that recreate an object behave, and how to continue if they stop.
const RECREATION: &str = "The commands stop before the deletion if the server refuses the new object. If only a \
                          ResourceQuota refuses it, because the old one still counts, continue from kubectl \
                          replace. If the creation fails after the deletion, run kubectl create -f on the .new.yaml \
                          file.";

/// Adds the report, with commands for the cluster that `connection` selects.
pub fn write(out: &mut Document, report: &FixReport, connection: &ConnectionFlags) {
    let tone = if report.cause().is_some() { Tone::Pending } else { Tone::Strong };
    out.answer(headline(report), tone);
    write_evidence(out, report);

    let is_step_best =
        has_instruction(&report.next_steps) && report.fixes.iter().all(|fix| is_last_resort(fix, report));
    if is_step_best {
        write_next_steps(out, &report.next_steps, connection);
    }

    write_fixes(out, &report.fixes, is_step_best, connection);

    if !is_step_best {
        write_next_steps(out, &report.next_steps, connection);
    }
    write_background(out, report);
    write_last_command(out, &report.next_steps, connection);
}

/// Adds the report for a workload whose pods are not created.
pub fn write_missing_pods(out: &mut Document, report: &MissingPodsReport, connection: &ConnectionFlags) {
    let summary = &report.summary;
    let steps = std::slice::from_ref(&report.next_step);

    write_headline(out, summary);
    for remark in &summary.remarks {
        out.item(1, remark);
    }

    write_next_steps(out, steps, connection);
    write_cluster_reports(out, &summary.reports, &[]);
    write_last_command(out, steps, connection);
}

/// Adds one fix without its title, followed by everything but the headline that is about no particular fix.
pub fn write_selected(out: &mut Document, fix: &Fix, report: &FixReport, connection: &ConnectionFlags) {
    write_fix(out, fix, 0, connection);

    out.gap();
    write_evidence(out, report);
    write_next_steps(out, &report.next_steps, connection);
    write_background(out, report);
}

/// Returns the cause, or that no fix is needed. The text is not sanitized.
pub fn headline(report: &FixReport) -> String {
    let pod = &report.pod;
    let state = match &report.diagnosis.causes.outcome {
        DiagnosisOutcome::Blocked(cause) if report.lacks_pods => {
            return format!("{} lacks pods. {cause}.", report.workload);
        }
        DiagnosisOutcome::Blocked(_) => return report.summary.headline.clone(),
        _ if report.is_misplaced() => return report.summary.headline.clone(),
        DiagnosisOutcome::Bound { node } if report.summary.placement.is_some() => {
            format!("pod {pod} is already on {node}. {}", report.summary.headline.trim_end_matches('.'))
        }
        DiagnosisOutcome::Bound { node } if report.is_bound => format!("pod {pod} is already on {node}"),
        DiagnosisOutcome::Fits { node, .. }
        | DiagnosisOutcome::Bound { node }
        | DiagnosisOutcome::Preempts { node, .. } => {
            format!("pod {pod} can be scheduled on {node} without changes")
        }
        DiagnosisOutcome::Finished => format!("pod {pod} has finished"),
    };

    if report.needs_fix().is_none() {
        format!("No fix can be verified: in the simulation, {state}.")
    } else if report.summary.deciding.is_some() {
        format!("No placement rule is unmet: {state}.")
    } else {
        format!("No fix is needed: {state}.")
    }
}

fn write_evidence(out: &mut Document, report: &FixReport) {
    if report.cause().is_some() && report.queried != report.pod {
        let FixReport { workload, queried, .. } = report;
        out.item(
            1,
            format!("In the simulation, this pod of {workload} stays Pending, and {queried} does not."),
        );
    }
    write_pools(out, &report.summary);
    if let Some(placement) = &report.summary.placement {
        placement.write(out);
    }
    if let Some(deciding) = &report.summary.deciding {
        out.paragraph(&deciding.message);
        out.list("What would change it (not verified):", [deciding.change.clone()]);
    }

    // Each fix names the object to change.
    let is_news = |it: &&Evidence| report.fixes.is_empty() || !matches!(it, Evidence::Generated(..));
    for evidence in report.diagnosis.evidence.iter().filter(is_news) {
        out.item(1, format!("{evidence}."));
    }
}

/// Whether a fix is high-risk, or is only a workaround: the root cause is that a pool cannot add a node, and the fix
/// avoids the need for one.
fn is_last_resort(fix: &Fix, report: &FixReport) -> bool {
    let needs_node = fix.consequences.iter().any(|it| matches!(it, Consequence::NeedsNode { .. }));
    fix.risk == Risk::High || report.summary.is_led_by_pool && !needs_node
}

/// Adds the numbered fixes. By default, only the first has more than its title. As a last resort, it can lose the rest.
fn write_fixes(out: &mut Document, fixes: &[Fix], is_last_resort: bool, connection: &ConnectionFlags) {
    let n_detailed = if out.includes(Detail::Full) { usize::MAX } else { 1 };

    for (position, fix) in fixes.iter().enumerate() {
        if position <= n_detailed {
            out.gap();
        }
        out.answer(format!("{}. {}    risk: {}", position + 1, fix.title(), fix.risk), Tone::Strong);

        let write = |out: &mut Document| write_fix(out, fix, INDENT, connection);
        if position < n_detailed && is_last_resort {
            out.optional(Rank::Detail, write);
        } else if position < n_detailed {
            write(out);
        }
    }

    if fixes.len() > n_detailed {
        out.hint("-v shows each fix in full, with its commands and side effects.");
    }
}

/// Adds the result, the consequences and the steps of a fix. What a command costs precedes it at every level of detail.
fn write_fix(out: &mut Document, fix: &Fix, indent: usize, connection: &ConnectionFlags) {
    let line = |text: String| Paragraph::new(text).indented(indent);

    out.add(line(format!("Result: {}", fix.result)));
    for consequence in &fix.consequences {
        let paragraph = line(consequence.to_string()).with_tone(Tone::Warning);
        // The manual step names the owner too.
        if matches!(consequence, Consequence::UnknownOwner(_)) {
            out.optional(Rank::Background, |out| out.add(paragraph));
        } else {
            out.add(paragraph);
        }
    }
    for note in &fix.notes {
        out.add(line(note.to_string()));
    }
    // The title of such a fix has the reason.
    let recreates_claim = fix.changes.iter().any(|it| matches!(it, Change::RecreateClaim(_)));
    if let Some(reason) = deletion_reason(&fix.steps).filter(|_| !recreates_claim) {
        out.add(line(reason.to_owned()));
    }

    // A partial fix is not a fix, so one argument that cannot be printed withholds all commands.
    let commands = fix.commands(connection);
    match &commands {
        Ok(_) => write_actions(out, fix, indent, connection),
        Err(error) => out.add(line(format!("No command: {error}"))),
    }

    let is_manual = commands.is_err()
        || fix.steps.iter().any(|it| matches!(it, FixStep::EditManually { .. } | FixStep::Reconfigure(_)));
    for snippet in &fix.snippets {
        if is_manual || snippet.may_be_unapplied || out.includes(Detail::Full) {
            write_snippet(out, snippet, indent);
        }
    }
}

fn write_actions(out: &mut Document, fix: &Fix, indent: usize, connection: &ConnectionFlags) {
    if fix.steps.iter().any(FixStep::recreates) {
        out.optional(Rank::Background, |out| out.add(Paragraph::new(RECREATION).indented(indent)));
    }

    for action in fix.actions() {
        match action {
            FixAction::Run(command) => out.command("", indent + 2, &command, connection),
            FixAction::Manual(step) => {
                if let Some(text) = instruction(step) {
                    out.add(Paragraph::new(format!("Manual step: {text}")).indented(indent));
                }
            }
        }
    }
}

fn write_snippet(out: &mut Document, snippet: &Snippet, indent: usize) {
    let place = if snippet.is_pod_spec { "the pod spec" } else { "the manifest" };
    out.add(
        Paragraph::new(format!("In {place} of {} (changed fields only):", snippet.object)).indented(indent),
    );

    out.push(Block::Code { indent, lines: snippet.to_string().lines().map(str::to_owned).collect() });
}

/// Returns why the steps delete Pending pods, if they do.
fn deletion_reason(steps: &[FixStep]) -> Option<&'static str> {
    steps.iter().find_map(|step| match step {
        FixStep::DeletePod(_, WorkloadKind::StatefulSet) => {
            Some("Deletes the Pending pods, because a StatefulSet does not replace them.")
        }
        FixStep::DeletePod(..) => {
            Some("Deletes the Pending pods, because their controller does not update them.")
        }
        _ => None,
    })
}

fn has_instruction(steps: &[NextStep]) -> bool {
    steps.iter().any(|step| step.action.is_some())
}

fn write_next_steps(out: &mut Document, steps: &[NextStep], connection: &ConnectionFlags) {
    if has_instruction(steps) {
        out.heading("What to do (not verified):");
    }

    for (position, step) in steps.iter().enumerate() {
        if let Some(instruction) = &step.action {
            out.item(1, instruction.to_string());
            if let Some(command) = &instruction.command {
                out.command("Run", 4, command, connection);
            }
            let write_details = |out: &mut Document| out.command("Details", 4, &step.command, connection);
            if position == 0 { write_details(out) } else { out.optional(Rank::Detail, write_details) }
        }
    }
}

/// Adds the command that shows more, if that is all that follows from the input.
fn write_last_command(out: &mut Document, steps: &[NextStep], connection: &ConnectionFlags) {
    if let [NextStep { action: None, command, .. }] = steps {
        out.gap();
        out.paragraph("The input shows no fix that can be verified.");
        out.command("Details", 0, command, connection);
    }
}

/// Adds the cluster's reports, the advice, and what was tried if nothing holds.
fn write_background(out: &mut Document, report: &FixReport) {
    write_cluster_reports(out, &report.summary.reports, &report.summary.pools);

    if !report.advice.is_empty() {
        out.heading("Advice (not verified):");
    }
    for advice in &report.advice {
        out.item(1, advice.to_string());
    }

    if report.fixes.is_empty() {
        out.optional(Rank::Background, |out| write_rejected(out, report));
    }

    if let Some(reason) = report.stopped_early {
        out.gap();
        out.paragraph(format!("The search ended early: {reason}."));
    }
}

fn write_rejected(out: &mut Document, report: &FixReport) {
    let cause = report.diagnosis.causes.outcome.to_string();
    let lines = report.rejected.iter().take(MAX_REJECTED).map(|rejected| match &rejected.failure {
        FixFailure::StillPending(it) if it.to_string() == cause => {
            format!("{}: the cause remains.", rejected.title())
        }
        failure => format!("{}: {failure}.", rejected.title()),
    });

    out.list("Tried without success:", lines);
}
