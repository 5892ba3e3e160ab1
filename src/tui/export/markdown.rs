//! Exports the scheduling cycles of a recording as a Markdown report (CommonMark with tables): rejections by
//! node and plugin, scores, outcomes and messages.
//!
//! The report is streamed cycle by cycle, so a long recording needs no more memory than a short one.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Write};
use std::sync::Arc;

use schedscope_analysis::explain;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Str, Time};
use schedscope_scheduler::framework::Status;
use schedscope_scheduler::framework::runtime::{PluginVerdict, Registry};
use schedscope_scheduler::trace::{
    CycleOutcome, CycleTrace, FilterTrace, NodeVerdict, Phase, PostFilterTrace, ScoreTrace,
};
use schedscope_scheduler::view::{ObjectEvent, View};
use schedscope_session::{RunState, Speed};

use super::{ExportError, Range, outcome_text, play_range};
use crate::export::playback::{Mark, Outline, PlaybackPoint};
use crate::widgets::text::clean;

const OBSERVING: &str = "The scheduler only observes from here on: every cycle is a prediction, and nothing was written. \
                         `schedscope explain POD --rec FILE` shows what the cluster did.";
const OPERATING: &str = "The scheduler applies its decisions from here on.";

/// Options for the Markdown export.
#[derive(Clone, Debug)]
pub struct MarkdownOptions {
    /// The part of the recording to export.
    pub range: Range,
    /// Maximum number of nodes with their own row in a table. With more nodes, those with the same verdict
    /// share a row.
    pub nodes_max: usize,
}

/// Writes a report of a recording.
///
/// # Errors
/// Returns an error if the recording cannot be replayed, the range does not exist or writing fails.
pub fn markdown(
    outline: &Outline,
    reader: impl BufRead,
    registry: &Registry,
    options: &MarkdownOptions,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    let mut report = Report {
        options,
        out,
        start: outline.header.start,
        was_predicted: false,
        in_progress: None,
        seen: 0,
        summary: Vec::new(),
    };
    report.header(outline)?;
    let mut cycles = None;
    play_range(outline, reader, registry, &options.range, &mut |point| {
        let now = point.scheduler().counts().cycles;
        // Building a view is expensive, so do it only if there is something new.
        let is_new = cycles != Some(now) || !point.marks.is_empty() || report.in_progress.is_some();
        if is_new {
            let is_first = cycles.is_none();
            report.playback_point(point, is_first)?;
        }
        cycles = Some(now);
        Ok(())
    })?;
    Ok(report.finish()?)
}

struct InProgressCycle {
    is_predicted: bool,
    trace: Arc<CycleTrace>,
    outcome: CycleOutcome,
    events: Vec<ObjectEvent>,
}

struct Report<'a> {
    options: &'a MarkdownOptions,
    out: &'a mut dyn Write,
    start: Time,
    /// Whether the last cycle in the report was a prediction.
    was_predicted: bool,
    in_progress: Option<InProgressCycle>,
    /// The number of the last cycle seen, before or within the range.
    seen: u64,
    summary: Vec<(u64, Time, String, String)>,
}

impl Report<'_> {
    fn header(&mut self, outline: &Outline) -> io::Result<()> {
        let header = &outline.header;
        let range = &self.options.range;
        writeln!(self.out, "# {}\n", escape(&header.source))?;
        writeln!(
            self.out,
            "Recorded by schedscope {}, based on the scheduler of Kubernetes {} with the recorded configuration. \
             Started at {}, seed {}. \
             From {} to {}.\n",
            escape(&header.app),
            escape(&header.kubernetes),
            header.start.to_rfc3339(),
            header.seed,
            escape(&range.from.to_string()),
            escape(&range.to.to_string()),
        )?;
        if header.redacted {
            writeln!(self.out, "Names are pseudonyms.\n")?;
        }
        if let Some(cut) = &outline.cut {
            writeln!(self.out, "The recording is incomplete: {}.\n", escape(cut))?;
        }
        Ok(())
    }

    fn playback_point(&mut self, point: &PlaybackPoint<'_>, is_first: bool) -> io::Result<()> {
        let view = point.view(RunState::Paused, Speed::Times(1), None);
        let view = &*view.scheduler;
        if let Some(trace) = &view.cycle {
            let number = trace.number;
            if self.in_progress.as_ref().is_some_and(|in_progress| in_progress.trace.number != number) {
                self.end_attempt()?;
            }
            // Skip cycles that finished before the range, except the one that the range starts with.
            let begins_before = is_first && view.counts.cycles > number;
            if number > self.seen && !begins_before {
                self.in_progress = Some(in_progress(trace, view));
            }
            let is_over = self.in_progress.as_ref().is_some_and(|in_progress| in_progress.outcome.is_final());
            if is_over {
                self.end_attempt()?;
            }
        }
        for mark in &point.marks {
            let at = human_duration(point.elapsed());
            match mark {
                Mark::Marker(name) => writeln!(self.out, "> **Marker {}** at {at}\n", escape(name))?,
                Mark::Note(text) => writeln!(self.out, "> {}\n", escape(text))?,
            }
        }
        Ok(())
    }

    fn end_attempt(&mut self) -> io::Result<()> {
        let Some(InProgressCycle { trace, outcome, events, is_predicted }) = self.in_progress.take() else {
            return Ok(());
        };
        if std::mem::replace(&mut self.was_predicted, is_predicted) != is_predicted {
            writeln!(self.out, "{}\n", if is_predicted { OBSERVING } else { OPERATING })?;
        }
        self.seen = trace.number;
        let pod = trace.pod_key().to_string();
        let outcome_text = outcome_text(&outcome, is_predicted);
        self.summary.push((trace.number, trace.started, pod.clone(), outcome_text.clone()));
        writeln!(self.out, "## Cycle {}: {}, {}\n", trace.number, escape(&pod), escape(&outcome_text))?;
        self.attempt(&trace, &outcome)?;
        if let Some(filter) = &trace.filter {
            self.filter(&trace, filter)?;
        }
        if let Some(post_filter) = &trace.post_filter {
            self.post_filter(post_filter)?;
        }
        if let Some(score) = &trace.score {
            let host = trace.selected_node();
            self.score(score, host)?;
        }
        for phase in
            [Phase::PreFilter, Phase::PreScore, Phase::Reserve, Phase::Permit, Phase::PreBind, Phase::Bind]
        {
            self.verdicts(phase, trace.verdicts(phase))?;
        }
        // The Events of a prediction were never written.
        for event in events.iter().filter(|_| !is_predicted) {
            writeln!(
                self.out,
                "- Event {} {} at {}: {}",
                event.type_,
                event.reason,
                human_duration(event.at - self.start),
                escape(&event.note)
            )?;
        }
        writeln!(self.out)
    }

    fn attempt(&mut self, trace: &CycleTrace, outcome: &CycleOutcome) -> io::Result<()> {
        writeln!(
            self.out,
            "At {} ({}), attempt {}, priority {}, profile {}; popped from {} after {}.\n",
            human_duration(trace.started - self.start),
            trace.started.to_rfc3339_nanos(),
            trace.attempt,
            trace.pod_info.pod.priority(),
            escape(&trace.profile),
            trace.popped_from.as_str(),
            human_duration(trace.queued_for),
        )?;
        match outcome {
            CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message } => {
                writeln!(self.out, "{}\n", escape(message))?;
            }
            CycleOutcome::Skipped { reason } => writeln!(self.out, "{}\n", escape(reason))?,
            _ => {
                if let Some(text) = explain::selection(trace) {
                    writeln!(self.out, "{}.\n", escape(&capitalized(&text)))?;
                }
            }
        }
        Ok(())
    }

    fn filter(&mut self, trace: &CycleTrace, filter: &FilterTrace) -> io::Result<()> {
        writeln!(
            self.out,
            "### Filter: {} of {}\n",
            filter.n_feasible(),
            explain::counted(filter.verdicts.len(), "node")
        )?;
        let plugins: Vec<&str> =
            filter.plugins.iter().copied().filter(|plugin| !filter.skipped.contains(plugin)).collect();
        if !filter.skipped.is_empty() {
            let skipped: Vec<&str> =
                filter.plugins.iter().copied().filter(|plugin| filter.skipped.contains(plugin)).collect();
            writeln!(self.out, "Skipped: {}.\n", explain::listed(&skipped, usize::MAX))?;
        }
        let mut header = vec!["Node".to_owned()];
        header.extend(plugins.iter().map(|plugin| escape(plugin)));
        header.push("Verdict".to_owned());
        self.table_header(&header)?;
        for (names, verdict, by_extender) in rows(trace, filter, self.options.nodes_max) {
            let at = rejecting_plugin(verdict)
                .and_then(|plugin| plugins.iter().position(|other| *other == plugin));
            let mut cells = vec![names];
            cells.extend((0..plugins.len()).map(|position| {
                let cell = match (verdict, at) {
                    (NodeVerdict::Excluded | NodeVerdict::NotEvaluated, _) => "",
                    (_, Some(at)) if position > at => "",
                    (_, Some(at)) if position == at => "✗",
                    _ => "✓",
                };
                cell.to_owned()
            }));
            let mut text = verdict_text(verdict);
            if let Some(status) = by_extender {
                text.push_str(&format!("; extender: {}", status.message()));
            }
            cells.push(escape(&text));
            self.row(&cells)?;
        }
        writeln!(self.out)
    }

    fn post_filter(&mut self, trace: &PostFilterTrace) -> io::Result<()> {
        writeln!(self.out, "### PostFilter\n")?;
        self.verdicts(Phase::PostFilter, &trace.verdicts)?;
        let Some(evidence) = &trace.evidence else { return writeln!(self.out) };
        writeln!(self.out, "\n{}.\n", escape(&capitalized(&explain::preemption(evidence))))?;
        if evidence.candidates.is_empty() {
            return Ok(());
        }
        self.table_header(&["Candidate".to_owned(), "Victims".to_owned()])?;
        let max = self.options.nodes_max;
        for candidate in evidence.candidates.iter().take(max) {
            let is_chosen = evidence.is_selected(candidate);
            self.row(&[name(&candidate.node_name, is_chosen), escape(&explain::victims(candidate))])?;
        }
        if let Some(rest) = evidence.candidates.len().checked_sub(max).filter(|rest| *rest > 0) {
            self.row(&[format!("{rest} more"), String::new()])?;
        }
        writeln!(self.out)
    }

    fn score(&mut self, score: &ScoreTrace, host: Option<&Str>) -> io::Result<()> {
        writeln!(self.out, "### Score: {}\n", explain::counted(score.nodes.len(), "node"))?;
        let mut header = vec!["Node".to_owned()];
        header.extend(
            score.scores.plugins.iter().map(|plugin| format!("{} ×{}", escape(plugin.plugin), plugin.weight)),
        );
        header.push("Total".to_owned());
        self.table_header(&header)?;
        let total = |at: usize| score.scores.totals.get(at).copied().unwrap_or_default();
        let mut order: Vec<usize> = (0..score.nodes.len()).collect();
        let is_chosen = |at: usize| host.is_some() && score.nodes.get(at) == host;
        order.sort_by_key(|at| (!is_chosen(*at), std::cmp::Reverse(total(*at)), *at));
        for at in order.iter().copied().take(self.options.nodes_max) {
            let mut cells =
                vec![score.nodes.get(at).map(|node| name(node, is_chosen(at))).unwrap_or_default()];
            cells.extend(
                score.scores.plugins.iter().map(|plugin| plugin.weighted(at).unwrap_or_default().to_string()),
            );
            cells.push(total(at).to_string());
            self.row(&cells)?;
        }
        let rest = order.get(self.options.nodes_max..).unwrap_or_default();
        if let Some(best) = rest.iter().map(|at| total(*at)).max() {
            let mut cells = vec![format!("{} more", rest.len())];
            cells.resize(header.len() - 1, String::new());
            cells.push(format!("at most {best}"));
            self.row(&cells)?;
        }
        writeln!(self.out)?;
        if !score.skipped.is_empty() {
            let skipped: Vec<&str> = score.skipped.iter().copied().collect();
            writeln!(self.out, "Skipped: {}.\n", explain::listed(&skipped, usize::MAX))?;
        }
        Ok(())
    }

    /// Writes the results at an extension point that are neither Success nor Skip.
    fn verdicts(&mut self, phase: Phase, verdicts: &[PluginVerdict]) -> io::Result<()> {
        let failures =
            verdicts.iter().filter(|verdict| !verdict.status.is_success() && !verdict.status.is_skip());
        for PluginVerdict { plugin, status, .. } in failures {
            writeln!(
                self.out,
                "- {phase}: {plugin} returned {}: {}",
                status.code().as_str(),
                escape(&status.message())
            )?;
        }
        Ok(())
    }

    fn finish(mut self) -> io::Result<()> {
        self.end_attempt()?;
        writeln!(self.out, "## Summary: {}\n", explain::counted(self.summary.len(), "cycle"))?;
        if self.summary.is_empty() {
            return Ok(());
        }
        self.table_header(&["Cycle", "At", "Pod", "Outcome"].map(str::to_owned))?;
        for (number, at, pod, outcome) in std::mem::take(&mut self.summary) {
            let at: Duration = at - self.start;
            self.row(&[number.to_string(), human_duration(at), escape(&pod), escape(&outcome)])?;
        }
        Ok(())
    }

    fn table_header(&mut self, cells: &[String]) -> io::Result<()> {
        self.row(cells)?;
        self.row(&vec!["---".to_owned(); cells.len()])
    }

    fn row(&mut self, cells: &[String]) -> io::Result<()> {
        writeln!(self.out, "| {} |", cells.join(" | "))
    }
}

fn in_progress(trace: &Arc<CycleTrace>, view: &View) -> InProgressCycle {
    let line = view.history.iter().rev().find(|line| line.number == trace.number);
    let outcome = line.map_or_else(|| trace.outcome.clone(), |line| line.outcome.clone());
    let pod = trace.pod_key();
    let events = view.events.iter().filter(|event| event.regarding == pod && event.at >= trace.started);
    let is_predicted = view.observed_periods.contains_cycle(trace.number);
    InProgressCycle { is_predicted, trace: Arc::clone(trace), outcome, events: events.cloned().collect() }
}

/// Returns the rows of the Filter table: one per node, or one per verdict if there are more than `max` nodes.
fn rows<'a>(
    trace: &'a CycleTrace,
    filter: &'a FilterTrace,
    max: usize,
) -> Vec<(String, &'a NodeVerdict, Option<&'a Status>)> {
    let nodes = trace.nodes().iter().map(|node| node.name());
    let all =
        nodes.zip(&filter.verdicts).map(|(node, verdict)| (node, verdict, filter.by_extenders.get(&**node)));
    let host = trace.selected_node();
    if filter.verdicts.len() <= max {
        return all
            .map(|(node, verdict, status)| (name(node, host == Some(node)), verdict, status))
            .collect();
    }
    let mut groups: Vec<(Vec<&Str>, &NodeVerdict, Option<&Status>)> = Vec::new();
    let mut indexes: BTreeMap<(String, Option<String>), usize> = BTreeMap::new();
    for (node, verdict, status) in all {
        let plugin = rejecting_plugin(verdict).unwrap_or_default();
        let key = (format!("{plugin} {}", verdict_text(verdict)), status.map(Status::message));
        let index = *indexes.entry(key).or_insert(groups.len());
        match groups.get_mut(index) {
            Some((nodes, _, _)) => nodes.push(node),
            None => groups.push((vec![node], verdict, status)),
        }
    }
    groups
        .into_iter()
        .map(|(nodes, verdict, status)| {
            let mut names: Vec<String> = Vec::new();
            let chosen = nodes.iter().find(|node| host == Some(**node));
            names.extend(chosen.map(|node| name(node, true)));
            let others = nodes.iter().filter(|node| host != Some(**node));
            names.extend(others.take(3 - names.len()).map(|node| name(node, false)));
            let rest = nodes.len() - names.len();
            let names = names.join(", ");
            let names = if rest > 0 { format!("{names} and {rest} more") } else { names };
            (names, verdict, status)
        })
        .collect()
}

/// Formats a node name, in bold if the node was selected.
fn name(node: &str, is_chosen: bool) -> String {
    if is_chosen { format!("**{}**", escape(node)) } else { escape(node) }
}

fn verdict_text(verdict: &NodeVerdict) -> String {
    match verdict {
        NodeVerdict::Feasible => "fits".to_owned(),
        NodeVerdict::Rejected(status) => status.message(),
        NodeVerdict::Excluded => "excluded by PreFilter".to_owned(),
        NodeVerdict::NotEvaluated => "not evaluated".to_owned(),
    }
}

/// Capitalizes a sentence, unless it starts with a name.
fn capitalized(text: &str) -> String {
    let is_word = ["only ", "preemption "].iter().any(|word| text.starts_with(word));
    let mut chars = text.chars();
    match chars.next().filter(|_| is_word) {
        Some(first) => first.to_uppercase().chain(chars).collect(),
        None => text.to_owned(),
    }
}

/// Escapes text so that Markdown renders it literally, including in tables.
fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in clean(text).chars() {
        if matches!(c, '\\' | '`' | '*' | '_' | '<' | '>' | '[' | ']' | '|' | '~' | '&' | '#' | '$') {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

fn rejecting_plugin(verdict: &NodeVerdict) -> Option<&str> {
    if let NodeVerdict::Rejected(status) = verdict { Some(status.plugin()) } else { None }
}
