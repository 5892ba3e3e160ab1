//! Prints the report of an analysis together with its warnings and its provenance.

use std::sync::Arc;

use schedscope_analysis::assumed::{self, Answer, Aspect, Outcome, Warnings, WarningsDocument};
use schedscope_analysis::explain::report::{TextFormat, escape_markdown};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::{ObjectStore, SelectedVersion};
use schedscope_sandbox::Sandbox;
use serde::Serialize;
use serde_json::{Value, json};

use crate::cli::exit_code;
use crate::cli::output::provenance::{ClusterSource, Provenance};
use crate::cli::output::{json_text, print, print_after_report, print_warnings, visible, visible_lines};
use crate::cli::sources::analysis_target::TextOrJson;

/// Prints a report that is already sanitized. If it is inconclusive, a line that states so comes first.
///
/// As plain text, the caveats follow on standard error. A Markdown document is read elsewhere, so it contains them.
pub(crate) fn print_text(
    report: &str,
    warnings: &Warnings,
    provenance: &Provenance,
    format: TextFormat,
) -> anyhow::Result<()> {
    let warnings = &warnings.without_quoted(report);
    print_parts(&assumed::preamble(warnings, format), report, warnings, provenance, format)
}

/// Like [`print_text`], for a report whose first line states if it is inconclusive.
pub(crate) fn print_verdict(
    report: &str,
    warnings: &Warnings,
    provenance: &Provenance,
    format: TextFormat,
) -> anyhow::Result<()> {
    print_parts("", report, warnings, provenance, format)
}

fn print_parts(
    preamble: &str,
    report: &str,
    warnings: &Warnings,
    provenance: &Provenance,
    format: TextFormat,
) -> anyhow::Result<()> {
    let mut after =
        if preamble.is_empty() { assumed::disagreements(warnings, format) } else { String::new() };
    after.push_str(&assumed::epilogue(warnings, format));
    let caveats = assumed::caveats(&for_source(warnings, provenance), format);
    if format == TextFormat::Text {
        print_after_report(&caveats);
    } else if !caveats.is_empty() {
        after.push_str(&format!("\n{}\n", caveats.trim_end()));
    }
    print(
        &[&visible_lines(preamble), report, &visible_lines(&after), &source_line(provenance, format)]
            .concat(),
    )
}

/// Prints the warnings and the provenance to standard error, for output that other programs read line by line.
pub(crate) fn print_context(warnings: &Warnings, provenance: &Provenance) {
    let (warnings, format) = (&for_source(warnings, provenance), TextFormat::Text);
    let context = [
        assumed::caveats(warnings, format),
        assumed::preamble(warnings, format),
        visible(&provenance.to_string()) + "\n",
    ];
    print_after_report(&context.concat());
}

/// Returns the warnings with the remedies that apply to the source of the cluster.
fn for_source(warnings: &Warnings, provenance: &Provenance) -> Warnings {
    warnings.clone().with_observed_input(matches!(provenance.source, ClusterSource::ObservedRecording(_)))
}

/// Prints the minor notes and what a simulation took for granted to standard error, if `is_verbose`.
pub(crate) fn print_details(warnings: &Warnings, is_verbose: bool) {
    if is_verbose {
        print_after_report(&assumed::details(warnings));
    }
}

/// Returns the sanitized paragraph that ends a report and names its provenance.
pub(crate) fn source_line(provenance: &Provenance, format: TextFormat) -> String {
    let line = visible(&provenance.to_string());
    match format {
        TextFormat::Text => format!("\n{line}\n"),
        TextFormat::Markdown => format!("\n{}\n", escape_markdown(&line)),
    }
}

/// Prints the warning about an unsupported version, for a command whose output has no warnings.
pub(crate) fn print_version_warning(version: SelectedVersion) {
    let inventory = Inventory { version: Some(version), ..Inventory::default() };
    let warnings = assumed::cluster_warnings(&ObjectStore::default(), &inventory);
    print_warnings(&assumed::render(&warnings, TextFormat::Text));
}

/// Prints a report as JSON, with the keys of its warnings and its provenance.
pub(crate) fn print_json(
    report: &impl Serialize,
    warnings: &Warnings,
    provenance: &Provenance,
) -> anyhow::Result<()> {
    print(&json_text(&json_document(report, warnings, provenance)?)?)
}

/// Returns a report with the keys of its warnings and its provenance.
pub(crate) fn json_document(
    report: &impl Serialize,
    warnings: &Warnings,
    provenance: &Provenance,
) -> anyhow::Result<Value> {
    #[derive(Serialize)]
    struct Document<'a> {
        #[serde(flatten)]
        report: Value,
        #[serde(flatten)]
        provenance: &'a Provenance,
        #[serde(flatten)]
        warnings: WarningsDocument<'a>,
    }
    let warnings = &for_source(warnings, provenance);
    let report = serde_json::to_value(report)?;
    Ok(serde_json::to_value(Document { report, provenance, warnings: assumed::document(warnings) })?)
}

/// Returns the warnings of an answer that does not depend on scheduling, such as a rejection by admission.
pub(crate) fn warnings_without_pods(sandbox: &Sandbox) -> Warnings {
    Answer { sandbox, pods: Vec::new(), aspects: vec![Aspect::Certain] }.warnings()
}

/// Prints the answer for a pod whose scheduler has no profile, and returns the exit code.
pub(crate) fn print_not_evaluated(
    sandbox: &Sandbox,
    pod: Arc<Pod>,
    schema: &str,
    provenance: &Provenance,
    output: TextOrJson,
) -> anyhow::Result<u8> {
    let key = pod.key().to_string();
    let warnings = Answer::for_pod(sandbox, pod, Outcome::Counted).warnings();
    match output {
        TextOrJson::Text => {
            print_text(
                &visible_lines(&format!("Pod {key} is not evaluated.\n")),
                &warnings,
                provenance,
                TextFormat::Text,
            )?;
        }
        TextOrJson::Json => print_json(
            &json!({"schema": schema, "pod": key, "outcome": "notEvaluated"}),
            &warnings,
            provenance,
        )?,
    }
    Ok(exit_code::from_answer(false, &warnings))
}
