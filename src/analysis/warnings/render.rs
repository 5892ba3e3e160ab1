//! Words warnings and the cluster's verdicts for a document.

use super::assumption::Assumption;
use super::list::Warnings;
use super::warning::{Severity, Warning};
use crate::cluster::recorded::{ComparedVerdict, VerdictAgreement};
use crate::document::{Block, Detail, Document, Paragraph, Rank, Tone};
use crate::wording::{counted, listed};

/// Maximum number of distinct messages of the cluster that are shown as text.
const MAX_MESSAGES: usize = 10;

/// Adds the warnings that can change the answer, with their remedies. A full document also gets the minor notes, and
/// one line for each kind of assumption.
pub fn write_caveats(out: &mut Document, warnings: &Warnings) {
    for warning in warnings.relevant() {
        write_warning(out, warning);
    }
    if !out.includes(Detail::Full) {
        return;
    }

    for warning in warnings.iter().filter(|it| it.severity == Severity::Detail) {
        write_warning(out, warning);
    }

    let assumptions: Vec<&Assumption> = warnings.assumptions().collect();
    for alike in assumptions.chunk_by(|a, b| a.code() == b.code()) {
        let objects: Vec<String> = alike.iter().filter_map(|it| it.object()).collect();
        let objects = if objects.is_empty() { String::new() } else { format!(": {}", listed(&objects, 3)) };

        let paragraph = Paragraph::new(format!("{}{objects}", alike[0].clause())).with_tone(Tone::Muted);
        out.push(Block::Aside { label: "Assumed", paragraph });
    }
}

fn write_warning(out: &mut Document, warning: &Warning) {
    let is_note = warning.severity >= Severity::Note;
    let (label, tone) = if is_note { ("Note", Tone::Muted) } else { ("Warning", Tone::Warning) };
    out.push(Block::Aside { label, paragraph: Paragraph::new(warning.message()).with_tone(tone) });

    let Some(remedy) = warning.remedy() else { return };
    let remedy = Paragraph::new(remedy).indented(2).with_tone(Tone::Muted);
    if is_note {
        out.optional(Rank::Routine, |out| out.add(remedy));
    } else {
        out.add(remedy);
    }
}

/// Adds a report that cannot mark itself as inconclusive. If the result is inconclusive, a notice precedes the report,
/// with the cluster's messages that the simulation does not reproduce. Otherwise the cluster's verdicts follow it.
pub fn write_qualified(out: &mut Document, report: Document, warnings: &Warnings) {
    let warnings = &warnings.without_quoted(&report.to_text(None));
    if !warnings.is_inconclusive() {
        out.append(report);
        return write_verdicts(out, warnings);
    }

    write_inconclusive(out, warnings);
    out.gap();
    out.append(report);
    out.gap();
    write_agreement(out, warnings);
}

/// Adds that a result is inconclusive, if it is, with the cluster's messages that the simulation does not reproduce.
pub fn write_inconclusive(out: &mut Document, warnings: &Warnings) {
    if let Some(headline) = warnings.headline()
        && warnings.is_inconclusive()
    {
        let text = format!("INCONCLUSIVE: {headline}. The result below may not hold in the cluster.");
        out.answer(text, Tone::Doubtful);
        write_messages(out, warnings, |agreement| agreement != VerdictAgreement::Agrees);
    }
}

/// Begins the section that follows a report, with what the cluster's scheduler says about its pods.
pub fn write_verdicts(out: &mut Document, warnings: &Warnings) {
    out.gap();
    write_messages(out, warnings, |agreement| agreement != VerdictAgreement::Agrees);
    write_agreement(out, warnings);
}

/// A message that agrees adds nothing to the report, so only a full document quotes it.
fn write_agreement(out: &mut Document, warnings: &Warnings) {
    if out.includes(Detail::Full) {
        return write_messages(out, warnings, |agreement| agreement == VerdictAgreement::Agrees);
    }

    let verdicts = warnings.verdicts();
    let agreeing: Vec<&ComparedVerdict> =
        verdicts.iter().filter(|it| it.agreement == VerdictAgreement::Agrees).collect();
    let scope = match agreeing[..] {
        [] => return,
        _ if agreeing.len() < verdicts.len() => format!(" for {}", counted(agreeing.len(), "other pod")),
        [only] => only.age().map(|age| format!(" ({age})")).unwrap_or_default(),
        _ => String::new(),
    };
    let paragraph = Paragraph::new(format!("The cluster's scheduler agrees{scope}.")).with_tone(Tone::Muted);
    out.optional(Rank::Routine, |out| out.add(paragraph));
}

/// Adds one paragraph per distinct message, with the age of its first pod.
fn write_messages(out: &mut Document, warnings: &Warnings, is_shown: fn(VerdictAgreement) -> bool) {
    let mut groups: Vec<(&ComparedVerdict, Vec<String>)> = Vec::new();
    let mut n_more = 0;
    for verdict in warnings.verdicts().iter().filter(|verdict| is_shown(verdict.agreement)) {
        let same = groups.iter().position(|(first, _)| {
            first.recorded.message == verdict.recorded.message && first.agreement == verdict.agreement
        });
        match same {
            Some(at) => groups[at].1.push(verdict.pod.to_string()),
            None if groups.len() < MAX_MESSAGES => groups.push((verdict, vec![verdict.pod.to_string()])),
            None => n_more += 1,
        }
    }

    for (first, pods) in groups {
        out.paragraph(format!("Cluster's message for {} {}", listed(&pods, 1), first.details()));
    }
    if n_more > 0 {
        out.paragraph(format!("The JSON output has the messages for {}.", counted(n_more, "more pod")));
    }
}
