//! Formats a what-if report as plain text, Markdown or JSON.

use std::collections::BTreeSet;

use schedscope_analysis::explain::report::TextFormat;
use schedscope_analysis::whatif::{Availability, DrainReport, PodEffect, PodOutcome, WhatIfReport, text};
use schedscope_api::NamespacedName;
use schedscope_api::shell::ConnectionFlags;
use schedscope_tui::widgets::text::clean;
use serde_json::{Value, json};

use crate::cli::commands::whatif::rollout_report;
use crate::cli::output::rejections;
use crate::cli::output::tables::{markdown, table};
use crate::cli::output::totals::{before_and_after, totals_document};

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/whatif/v3";
/// Maximum number of entries per list without `-v`.
const MAX_LISTED: usize = 20;

/// Formats the report. With `is_verbose`, it has all affected pods and the totals.
pub(super) fn render(
    report: &WhatIfReport,
    format: TextFormat,
    is_verbose: bool,
    kubectl: &ConnectionFlags,
) -> String {
    let mut out = Writer::new(format, is_verbose);
    out.strong(&text::summary(report));
    if let Some(drain) = &report.drain {
        out.blocked(drain, report.count(PodOutcome::Blocked));
    }
    out.list("Control plane", &report.components.iter().map(text::component_message).collect::<Vec<_>>());
    out.workloads(&report.workloads);
    if !report.rollouts.is_empty() {
        out.text.push('\n');
        out.text.push_str(rollout_report::render(&report.rollouts, format).trim_start_matches('\n'));
    }
    let rejected: Vec<String> = report.other_rejections().map(rejections::line).collect();
    out.list("Rejected by admission", &rejected);
    let shown: Vec<&PodEffect> =
        report.pods.iter().filter(|effect| is_verbose || !effect.is_in_rollout).collect();
    let mut messages = BTreeSet::new();
    shown.chunk_by(|a, b| a.outcome == b.outcome).for_each(|effects| out.effects(effects, &mut messages));
    let mut notes: Vec<String> = report.violated_budgets.iter().map(text::violation_message).collect();
    let drain_notes = report
        .drain
        .iter()
        .flat_map(|drain| &drain.notes)
        .filter(|(note, _)| is_verbose || !note.is_routine());
    notes.extend(drain_notes.map(|(note, pods)| text::note_message(note, pods)));
    out.list("Notes", &notes);
    // A message can contain the warnings of a manifest, so none is left out.
    if !report.messages.is_empty() {
        out.heading("Simulated changes");
        report.messages.iter().for_each(|message| out.item(1, message));
    }
    if let Some(drain) = &report.drain {
        out.heading("Simulated command");
        match drain.command().lines(kubectl) {
            Ok(lines) => lines.iter().for_each(|line| out.command(line)),
            Err(error) => out.item(1, &format!("Not shown: {error}")),
        }
    }
    if is_verbose {
        out.text.push('\n');
        out.text.push_str(&before_and_after(&report.totals, format));
    }
    out.text
}

/// Writes the headings and lists of a report, sanitized.
pub(super) struct Writer {
    format: TextFormat,
    max_listed: usize,
    text: String,
}

impl Writer {
    /// Creates a writer that shortens long lists, unless it `is_verbose`.
    pub fn new(format: TextFormat, is_verbose: bool) -> Self {
        Self { format, max_listed: if is_verbose { usize::MAX } else { MAX_LISTED }, text: String::new() }
    }

    pub fn finish(self) -> String {
        self.text
    }

    pub fn paragraph(&mut self, text: &str) {
        match self.format {
            TextFormat::Text => self.line(text),
            TextFormat::Markdown => {
                self.line("");
                self.line(&markdown(text));
            }
        }
    }

    fn line(&mut self, line: &str) {
        self.text.push_str(&clean(line));
        self.text.push('\n');
    }

    pub fn strong(&mut self, text: &str) {
        match self.format {
            TextFormat::Text => self.line(text),
            TextFormat::Markdown => self.line(&format!("**{}**", markdown(text))),
        }
    }

    pub fn heading(&mut self, heading: &str) {
        self.line("");
        self.strong(&format!("{heading}:"));
        if self.format == TextFormat::Markdown {
            self.line("");
        }
    }

    /// Writes an entry of a list. `depth` starts at 1.
    pub fn item(&mut self, depth: usize, item: &str) {
        match self.format {
            TextFormat::Text => self.line(&format!("{}{item}", "  ".repeat(depth))),
            TextFormat::Markdown => self.line(&format!("{}- {}", "  ".repeat(depth - 1), markdown(item))),
        }
    }

    fn command(&mut self, line: &str) {
        // A code block is not escaped, so it gets no line that a lenient renderer could read as markup.
        if self.format == TextFormat::Markdown && !line.contains(['<', '[', '`']) {
            self.line(&format!("    {line}"));
        } else {
            self.item(1, line);
        }
    }

    fn items(&mut self, items: &[String]) {
        self.items_at(1, items);
    }

    pub fn items_at(&mut self, depth: usize, items: &[String]) {
        items.iter().take(self.max_listed).for_each(|item| self.item(depth, item));
        self.more(depth, items.len().saturating_sub(self.max_listed));
    }

    fn more(&mut self, depth: usize, n: usize) {
        if n > 0 {
            self.item(depth, &format!("and {n} more (-v lists all)"));
        }
    }

    pub fn list(&mut self, heading: &str, items: &[String]) {
        if !items.is_empty() {
            self.heading(heading);
            self.items(items);
        }
    }

    fn workloads(&mut self, workloads: &[Availability]) {
        if workloads.is_empty() {
            return;
        }
        let row = |it: &Availability| {
            let names = [it.workload.key.namespace.to_string(), it.workload.to_string()];
            names.into_iter().chain(text::availability_cells(it)).collect()
        };
        let rows: Vec<Vec<String>> = workloads.iter().take(self.max_listed).map(row).collect();
        let header = [["NAMESPACE", "WORKLOAD"].as_slice(), &text::AVAILABILITY_COLUMNS].concat();
        self.line("");
        self.text.push_str(&table(self.format, &header, &rows, 3));
        self.more(1, workloads.len() - rows.len());
    }

    fn blocked(&mut self, drain: &DrainReport, n_pods: usize) {
        if n_pods == 0 {
            return;
        }
        self.heading(&text::heading(PodOutcome::Blocked, n_pods));
        for group in &drain.blocked {
            self.items(&names(&group.pods));
            self.item(2, &text::blocker_message(&group.blocker));
            self.item(2, &format!("What to do: {}", text::blocker_advice(&group.blocker)));
        }
    }

    /// Writes the pods that have one outcome. Consecutive pods with the same details share them. `messages` are those
    /// of the scheduler that are already written.
    fn effects(&mut self, effects: &[&PodEffect], messages: &mut BTreeSet<String>) {
        let Some(first) = effects.first().filter(|first| first.outcome != PodOutcome::Blocked) else {
            return;
        };
        self.heading(&text::heading(first.outcome, effects.len()));
        let mut groups =
            effects.chunk_by(|a, b| a.message == b.message && text::details(a) == text::details(b));
        for group in groups.by_ref().take(self.max_listed) {
            let lines: Vec<String> = group.iter().map(|effect| pod_line(effect)).collect();
            let merged = lines.chunk_by(|a, b| a == b).map(|same| match same {
                [line] => line.clone(),
                _ => format!("{} ({} pods)", same[0], same.len()),
            });
            self.items(&merged.collect::<Vec<_>>());
            let message = text::scheduler_message(group[0]).filter(|it| messages.insert(it.clone()));
            text::details(group[0]).iter().chain(&message).for_each(|line| self.item(2, line));
        }
        self.more(1, groups.map(<[_]>::len).sum());
    }
}

fn pod_line(effect: &PodEffect) -> String {
    let pod = effect.known_name();
    match (&effect.from, &effect.to) {
        (Some(from), _) if effect.outcome == PodOutcome::Displaced => {
            format!("{pod}, which fits on {from} without the change")
        }
        (Some(from), Some(to)) if effect.outcome != PodOutcome::ReplacementUnknown => {
            format!("{pod}: {from} -> {to}")
        }
        (Some(from), _) => format!("{pod}, now on {from}"),
        (None, Some(to)) => format!("{pod}: {to}"),
        (None, None) => pod.to_string(),
    }
}

fn names(keys: &[NamespacedName]) -> Vec<String> {
    keys.iter().map(ToString::to_string).collect()
}

/// Returns the report as JSON.
pub(super) fn document(report: &WhatIfReport, kubectl: &ConnectionFlags) -> Value {
    let violated = report.violated_budgets.iter().map(|violation| {
        json!({"budget": violation.budget.to_string(), "allowed": violation.allowed, "evicted": names(&violation.evicted)})
    });
    let components = report.components.iter().map(|it| {
        json!({
            "name": it.component.info().name, "before": it.before, "after": it.after, "needed": it.needed,
            "down": it.outage.is_some(), "message": text::component_message(it),
        })
    });
    let [before, after] = &report.totals;
    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": text::summary(report),
        "certain": report.is_certain(),
        "runs": {
            "total": report.runs.total,
            "unsafe": report.runs.n_negative,
            "dependsOn": report.runs.depends_on.map(|chance| chance.code()),
        },
        "changes": report.edits.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "messages": report.messages,
        "drain": report.drain.as_ref().map(|drain| drain_document(drain, kubectl)),
        "components": components.collect::<Vec<_>>(),
        "workloads": report.workloads.iter().map(|it| availability_document(it, report)).collect::<Vec<_>>(),
        "pods": report.pods.iter().map(effect_document).collect::<Vec<_>>(),
        "rollouts": rollout_report::document(&report.rollouts),
        "rejected": rejections::documents(&report.rejected),
        "violatedBudgets": violated.collect::<Vec<_>>(),
        "before": totals_document(before),
        "after": totals_document(after),
    })
}

fn drain_document(drain: &DrainReport, kubectl: &ConnectionFlags) -> Value {
    let blocked = drain.blocked.iter().map(|group| {
        json!({
            "pods": names(&group.pods),
            "budgets": names(&group.blocker.budgets()),
            "code": group.blocker.code(),
            "message": text::blocker_message(&group.blocker),
            "advice": text::blocker_advice(&group.blocker),
        })
    });
    let notes = drain.notes.iter().map(
        |(note, pods)| json!({"code": note.code(), "message": text::note_message(note, pods), "pods": names(pods)}),
    );
    json!({
        "nodes": drain.nodes.iter().map(|node| &**node).collect::<Vec<_>>(),
        "command": drain.command().line(kubectl).ok(),
        "flags": drain.flags.iter().map(|flag| flag.as_str()).collect::<Vec<_>>(),
        "evictions": drain.n_evictions,
        "maxSeconds": drain.max_duration.map(|duration| duration.as_secs()),
        "blocked": blocked.collect::<Vec<_>>(),
        "notes": notes.collect::<Vec<_>>(),
    })
}

fn availability_document(workload: &Availability, report: &WhatIfReport) -> Value {
    let ready = &workload.ready;
    let steps = ready.steps.iter().map(|(at, count)| json!({"seconds": at.as_secs(), "ready": count}));
    json!({
        "namespace": &*workload.workload.key.namespace,
        "workload": workload.workload.to_string(),
        "impact": workload.impact().code(),
        "before": ready.before,
        "lowest": ready.lowest(),
        "secondsAtLowest": ready.time_at_lowest().map(|time| time.as_secs()),
        "after": ready.after(),
        "losesMajority": workload.loses_majority(),
        "certain": report.is_certain_about(workload),
        "impactInOtherRuns": workload.in_other_runs.map(|impact| impact.code()),
        "steps": steps.collect::<Vec<_>>(),
    })
}

fn effect_document(effect: &PodEffect) -> Value {
    json!({
        "pod": effect.pod.to_string(),
        "replacement": effect.replacement.as_ref().map(ToString::to_string),
        "workload": effect.workload.to_string(),
        "outcome": effect.outcome.code(),
        "from": effect.from.as_deref(),
        "to": effect.to.as_deref(),
        "cause": effect.cause.as_ref().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
        "schedulerMessage": effect.message,
        "reason": effect.setback.map(text::setback_message),
        "inRollout": effect.is_in_rollout,
    })
}
