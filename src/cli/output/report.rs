//! Prints the report of an analysis together with its warnings and its provenance.

use std::io::{stderr, stdout};

use schedscope_analysis::document::{Detail, Document, Paragraph, Rank, Tone};
use schedscope_analysis::json::JsonReport;
use schedscope_analysis::provenance::{ClusterSource, ConfigurationSource, Provenance};
use schedscope_analysis::warnings::{self, Warnings};
use schedscope_api::SelectedVersion;
use schedscope_api::inventory::Inventory;
use serde::Serialize;
use serde_json::Value;

use crate::cli::flags::{OutputFormat, TextFormat};
use crate::cli::output::{
    columns_of, data_text, n_rows_after_report, print, print_after_report, print_input_warnings,
};

/// The rows of a screen that are left for the load summary and the shell's next prompt.
const ROWS_AROUND_REPORT: usize = 2;

/// Prints a report, followed by the cluster's verdicts, its provenance, the next commands and its caveats.
///
/// As plain text, the caveats go to standard error. A Markdown document is read elsewhere, so it contains them.
pub(crate) struct Printer<'a> {
    warnings: Warnings,
    provenance: &'a Provenance,
    format: TextFormat,
    detail: Detail,
    has_verdict: bool,
    next_commands: Vec<String>,
}

/// A report with its suggested next commands and its caveats.
struct Page {
    report: Document,
    next: Document,
    caveats: Document,
}

impl<'a> Printer<'a> {
    pub fn new(
        warnings: &Warnings,
        provenance: &'a Provenance,
        format: TextFormat,
        is_verbose: bool,
    ) -> Self {
        Self {
            warnings: for_source(warnings, provenance),
            provenance,
            format,
            detail: Detail::from_verbose(is_verbose),
            has_verdict: false,
            next_commands: Vec::new(),
        }
    }

    /// Declares that the first word of the report states if it is inconclusive. Otherwise a line before it does.
    pub fn with_verdict(self) -> Self {
        Self { has_verdict: true, ..self }
    }

    /// Adds a command to run next, if there is one.
    pub fn with_next(mut self, command: Option<String>) -> Self {
        self.next_commands.extend(command);
        self
    }

    /// Prints the report that `write` adds to a document.
    pub fn print(&self, write: impl FnOnce(&mut Document)) -> anyhow::Result<()> {
        print(&self.render(write))
    }

    /// Like [`Self::print`], but without the least important parts if the default takes more than a small screen.
    pub fn print_on_one_screen(&self, write: impl FnOnce(&mut Document)) -> anyhow::Result<()> {
        let mut page = self.page(write);
        if self.format == TextFormat::Text {
            page.shorten();
        }

        print(&self.finish(page))
    }

    /// Returns the text for standard output. That for standard error waits for the end of the report.
    pub fn render(&self, write: impl FnOnce(&mut Document)) -> String {
        self.finish(self.page(write))
    }

    fn page(&self, write: impl FnOnce(&mut Document)) -> Page {
        let detail = self.detail;
        let mut report = Document::new(detail);
        if self.has_verdict {
            write(&mut report);
            warnings::write_verdicts(&mut report, &self.warnings);
        } else {
            warnings::write_qualified(&mut report, Document::build(detail, write), &self.warnings);
        }

        write_source(&mut report, self.provenance);

        let mut next = Document::new(detail);
        for command in &self.next_commands {
            next.command_line("Next", 0, command.clone());
        }

        Page {
            report,
            next,
            caveats: Document::build(detail, |out| warnings::write_caveats(out, &self.warnings)),
        }
    }

    fn finish(&self, Page { mut report, next, caveats }: Page) -> String {
        report.append(next);
        match self.format {
            TextFormat::Text => {
                print_after_report(&caveats.to_text(columns_of(stderr())));
                report.to_text(columns_of(stdout()))
            }
            TextFormat::Markdown => {
                report.append(caveats);
                report.to_markdown()
            }
        }
    }
}

impl Page {
    fn shorten(&mut self) {
        let n_fixed = self.next.n_screen_rows() + n_rows_after_report() + ROWS_AROUND_REPORT;
        let n_rows = Document::SCREEN_ROWS.saturating_sub(n_fixed);

        // All that the caveats can lose is routine, so they go first.
        self.caveats.shorten(n_rows.saturating_sub(self.report.n_screen_rows()));
        self.report.shorten(n_rows.saturating_sub(self.caveats.n_screen_rows()));
    }
}

/// Prints the warnings and the provenance to standard error, for output that other programs read line by line.
pub(crate) fn print_context(warnings: &Warnings, provenance: &Provenance, is_verbose: bool) {
    let warnings = &for_source(warnings, provenance);

    let mut context = Document::new(Detail::from_verbose(is_verbose));
    warnings::write_caveats(&mut context, warnings);
    warnings::write_inconclusive(&mut context, warnings);
    write_source(&mut context, provenance);
    print_after_report(&context.to_text(columns_of(stderr())));
}

/// Returns the warnings with the remedies that apply to the source of the cluster.
fn for_source(warnings: &Warnings, provenance: &Provenance) -> Warnings {
    warnings.clone().with_observed_input(matches!(provenance.source, ClusterSource::ObservedRecording(_)))
}

/// Adds the paragraph that names the provenance of a report.
fn write_source(out: &mut Document, provenance: &Provenance) {
    let add = |out: &mut Document, text: String| out.add(Paragraph::new(text).with_tone(Tone::Muted));

    // The command names its files, but not the context that is current, or a configuration that the input holds.
    let write_short = |out: &mut Document| match (&provenance.scheduler_configuration, &provenance.source) {
        (ConfigurationSource::Default, ClusterSource::Files(_)) => {}
        (ConfigurationSource::Default, _) => add(out, provenance.of_cluster()),
        _ => add(out, provenance.to_string()),
    };
    out.with_short_form(Rank::Routine, |out| add(out, provenance.to_string()), write_short);
}

/// Prints the warning about an unsupported version, for a command whose output has no warnings.
pub(crate) fn print_version_warning(version: SelectedVersion) {
    print_input_warnings(&Inventory { version: Some(version), ..Inventory::default() });
}

/// Prints a report as JSON or YAML, with the keys of its warnings and its provenance.
pub(crate) fn print_data(
    format: OutputFormat,
    report: &impl Serialize,
    warnings: &Warnings,
    provenance: &Provenance,
) -> anyhow::Result<()> {
    print(&data_text(format, &json_document(report, warnings, provenance)?)?)
}

/// Returns a report with the keys of its warnings and its provenance.
pub(crate) fn json_document(
    report: &impl Serialize,
    warnings: &Warnings,
    provenance: &Provenance,
) -> anyhow::Result<Value> {
    let warnings = &for_source(warnings, provenance);
    let report = serde_json::to_value(report)?;
    Ok(serde_json::to_value(JsonReport { report, provenance, warnings: warnings.into() })?)
}
