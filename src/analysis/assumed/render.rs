//! Renders warnings and the cluster's verdicts as plain text, Markdown or JSON.
//!
//! Line breaks in names and messages are escaped. The caller must sanitize other control characters.

use schedscope_api::Time;
use schedscope_api::hidden::one_line;
use serde::Serialize;

use super::assumption::Assumption;
use super::list::Warnings;
use super::recorded::{Agreement, ComparedVerdict};
use super::warning::{Severity, Warning};
use crate::explain::report::{TextFormat, escape_markdown};
use crate::explain::{counted, listed};

/// Maximum number of distinct messages of the cluster that are shown as text.
const MAX_MESSAGES: usize = 10;

/// Renders every warning with its remedy. The result is empty if there are none.
pub fn render(warnings: &Warnings, format: TextFormat) -> String {
    warnings.iter().map(|warning| render_one(warning, format)).collect()
}

/// Renders the warnings that can change the answer.
pub fn caveats(warnings: &Warnings, format: TextFormat) -> String {
    warnings.relevant().map(|warning| render_one(warning, format)).collect()
}

fn render_one(warning: &Warning, format: TextFormat) -> String {
    let (message, remedy) = (one_line(&warning.message()), warning.remedy());
    let is_note = warning.severity >= Severity::Note;
    match format {
        TextFormat::Text => {
            let remedy = remedy.map(|remedy| format!("  {remedy}\n")).unwrap_or_default();
            format!("{}: {message}\n{remedy}", if is_note { "note" } else { "warning" })
        }
        TextFormat::Markdown => {
            let remedy = remedy.map(|remedy| format!(" {}", escape_markdown(&remedy))).unwrap_or_default();
            format!(
                "> **{}:** {}{remedy}\n\n",
                if is_note { "Note" } else { "Warning" },
                escape_markdown(&message)
            )
        }
    }
}

/// Renders the notes that [`caveats`] omits, and one line for each kind of assumption.
pub fn details(warnings: &Warnings) -> String {
    let all: Vec<&Assumption> = warnings.assumptions().collect();
    let line = |group: &[&Assumption]| {
        let clause = group.first()?.clause();
        let objects: Vec<String> = group.iter().filter_map(|it| it.object()).collect();
        let objects = if objects.is_empty() { String::new() } else { format!(": {}", listed(&objects, 3)) };
        Some(format!("assumed: {clause}{}\n", one_line(&objects)))
    };
    let notes = warnings
        .iter()
        .filter(|it| it.severity == Severity::Detail)
        .map(|it| render_one(it, TextFormat::Text));
    notes.chain(all.chunk_by(|a, b| a.code() == b.code()).filter_map(line)).collect()
}

/// Renders the verdict of an inconclusive report that has no word for that, followed by the cluster's messages that
/// the simulation does not reproduce. The result is empty for any other report.
pub fn preamble(warnings: &Warnings, format: TextFormat) -> String {
    let Some(headline) = warnings.headline().filter(|_| warnings.is_inconclusive()) else {
        return String::new();
    };
    let mut lines = vec![format!("INCONCLUSIVE: {headline}. The result below may not hold in the cluster.")];
    lines.extend(message_lines(warnings, |agreement| agreement != Agreement::Agrees));
    paragraphs(&lines, format) + if format == TextFormat::Text { "\n" } else { "" }
}

/// Renders the cluster's messages that the simulation does not reproduce, to follow a report without a [`preamble`].
pub fn disagreements(warnings: &Warnings, format: TextFormat) -> String {
    appended(&message_lines(warnings, |agreement| agreement != Agreement::Agrees), format)
}

/// Renders what follows a report: the cluster's messages that agree with it.
pub fn epilogue(warnings: &Warnings, format: TextFormat) -> String {
    appended(&message_lines(warnings, |agreement| agreement == Agreement::Agrees), format)
}

fn appended(lines: &[String], format: TextFormat) -> String {
    if lines.is_empty() { String::new() } else { format!("\n{}", paragraphs(lines, format)) }
}

fn paragraphs(lines: &[String], format: TextFormat) -> String {
    let paragraph = |line: &String| match format {
        TextFormat::Text => format!("{}\n", one_line(line)),
        TextFormat::Markdown => format!("{}\n\n", escape_markdown(&one_line(line))),
    };
    lines.iter().map(paragraph).collect()
}

/// Returns one line per distinct message, with the age of its first pod.
fn message_lines(warnings: &Warnings, is_shown: fn(Agreement) -> bool) -> Vec<String> {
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
    let line = |(first, pods): &(&ComparedVerdict, Vec<String>)| {
        format!("Cluster's message for {} {}", listed(pods, 1), first.details())
    };
    let more = (n_more > 0)
        .then(|| format!("The JSON output has the messages for {}.", counted(n_more, "more pod")));
    groups.iter().map(line).chain(more).collect()
}

/// The keys that every JSON report has in addition to its own.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WarningsDocument<'a> {
    inconclusive: bool,
    warnings: Vec<WarningDocument<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    cluster_verdicts: Vec<VerdictDocument<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assumptions: Vec<AssumptionDocument>,
}

#[derive(Debug, Serialize)]
struct AssumptionDocument {
    code: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    object: Option<String>,
}

#[derive(Debug, Serialize)]
struct WarningDocument<'a> {
    code: &'static str,
    severity: &'static str,
    kinds: Vec<&'a str>,
    pods: Vec<String>,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    remedy: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct VerdictDocument<'a> {
    pod: String,
    message: &'a str,
    agreement: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    time: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    age_seconds: Option<u64>,
}

/// Returns the JSON form of warnings.
pub fn document(warnings: &Warnings) -> WarningsDocument<'_> {
    let verdicts = warnings.verdicts().iter().map(|verdict| VerdictDocument {
        pod: verdict.pod.to_string(),
        message: &verdict.recorded.message,
        agreement: match verdict.agreement {
            Agreement::Agrees => "agrees",
            Agreement::NotCompared => "notCompared",
            Agreement::Disagrees(_) => "disagrees",
        },
        time: verdict.recorded.at.map(Time::to_rfc3339),
        age_seconds: verdict.recorded.age.map(|age| age.as_secs()),
    });
    let documents = warnings.iter().map(|warning| WarningDocument {
        code: warning.code(),
        severity: match warning.severity {
            Severity::Inconclusive => "inconclusive",
            Severity::Warning => "warning",
            Severity::Note | Severity::Detail => "note",
        },
        kinds: warning.kinds(),
        pods: warning.pods.iter().map(ToString::to_string).collect(),
        message: warning.message(),
        remedy: warning.remedy(),
    });
    WarningsDocument {
        inconclusive: warnings.is_inconclusive(),
        warnings: documents.collect(),
        cluster_verdicts: verdicts.collect(),
        assumptions: warnings
            .assumptions()
            .map(|it| AssumptionDocument { code: it.code(), object: it.object() })
            .collect(),
    }
}
