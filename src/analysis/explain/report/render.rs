//! Renders the explanation report as plain text, or as Markdown for an issue or a chat.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schedscope_api::Time;
use schedscope_api::hidden::one_line;

use super::model::{
    ChoiceReport, EventReport, Explanation, NodeComparisonReport, PluginScorePair, Points, PreemptionReport,
    QueueReport, RejectorReport,
};
use super::summary::{FunnelReport, Summary, sentence};
use crate::autoscaling::{POOLS_HEADING, PoolReport};
use crate::causes::as_clause;
use crate::explain::{counted, listed};
use crate::observed::{ClusterReport, REPORTS_HEADING};

/// The output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextFormat {
    /// Plain text.
    Text,
    /// Markdown.
    Markdown,
}

/// Maximum number of nodes listed as one change away.
const N_CHANGES: usize = 20;
/// Number of those nodes that get a detailed explanation.
const MAX_DETAILED_NODES: usize = 5;
/// Maximum number of nodes in the ranking.
const N_RANKED: usize = 5;
const N_CANDIDATES: usize = 5;
const N_FUNNEL_ROWS: usize = 10;
pub(super) const N_EVENTS: usize = 30;

/// Renders the root cause, the funnel and kube-scheduler's message, or one line for a pod that is not blocked.
/// Names from the cluster are not sanitized, so the caller must do that before printing.
pub fn render_summary(summary: &Summary, format: TextFormat) -> String {
    let mut page = Page { format, text: String::new() };
    page.title(&summary.headline);
    for (label, causes) in [("Then", &summary.further), ("Also", &summary.elsewhere)] {
        for cause in causes {
            page.line(&sentence(format!("{label}: {}", as_clause(&cause.message))));
        }
    }
    for remark in &summary.remarks {
        page.line(remark);
    }
    if summary.is_placed {
        return page.text;
    }
    render_pools(&mut page, &summary.pools);
    render_reports(&mut page, &summary.reports);
    let message = summary.message.as_ref().map(|message| format!("Scheduler's message: {message}"));
    if summary.feasible == 0 && !summary.funnel.is_empty() {
        render_funnel(&mut page, &summary.funnel);
        if let Some(note) = summary.funnel_note {
            page.line(note);
        }
    }
    if let Some(message) = message {
        page.end_list();
        page.push(&message, ("", "\n"), "\n");
    }
    page.text
}

fn render_pools(page: &mut Page, pools: &[PoolReport]) {
    if !pools.is_empty() {
        page.heading(POOLS_HEADING);
    }
    for pool in pools {
        page.item(&if page.is_markdown() { pool.message.clone() } else { pool.to_string() });
    }
}

fn render_reports(page: &mut Page, reports: &[ClusterReport]) {
    if !reports.is_empty() {
        page.heading(REPORTS_HEADING);
    }
    for report in reports {
        // Markdown is written to be shared.
        let text = if page.is_markdown() { report.shareable().to_string() } else { report.to_string() };
        page.item(&text);
    }
}

fn render_funnel(page: &mut Page, funnel: &[FunnelReport]) {
    // The root cause is in the last row, so a long funnel is shortened at the start.
    let (folded, shown) =
        funnel.split_at(if funnel.len() > N_FUNNEL_ROWS { funnel.len() + 1 - N_FUNNEL_ROWS } else { 0 });
    let total = |rows: &[FunnelReport]| rows.iter().map(|row| row.nodes).sum::<usize>();
    let others = (!folded.is_empty()).then(|| {
        [total(folded).to_string(), counted(folded.len(), "other reason"), String::new(), String::new()]
    });
    let rows = shown.iter().map(|row| {
        let names = if row.nodes <= 2 { format!(" ({})", row.examples.join(", ")) } else { String::new() };
        let note = match row.fit_otherwise {
            n if n == 0 || !row.is_negotiable => String::new(),
            n if n == row.nodes => "would fit otherwise".to_owned(),
            n => format!("{n} of them would fit otherwise"),
        };
        [row.nodes.to_string(), format!("{}{names}", row.reason), row.plugin.to_owned(), note]
    });
    let rows: Vec<[String; 4]> = others.into_iter().chain(rows).collect();
    page.heading(&counted(total(funnel), "node"));
    if page.is_markdown() {
        return page.table(["NODES>", "REASON", "PLUGIN", "NOTE"], rows.into_iter());
    }
    let [n_width, reason_width, plugin_width] = [0, 1, 2]
        .map(|column| rows.iter().map(|row| row[column].chars().count().min(100)).max().unwrap_or(0));
    for (i, [n, reason, plugin, note]) in rows.iter().enumerate() {
        let branch = if i + 1 == rows.len() { "└─" } else { "├─" };
        let line = format!("{branch} {n:>n_width$}  {reason:reason_width$}  {plugin:plugin_width$}  {note}");
        page.push(line.trim_end(), ("", ""), " ");
    }
}

/// Renders what happened to a pod or a workload in a recording. The text is not sanitized.
pub fn render_history(explanation: &Explanation, format: TextFormat, is_verbose: bool) -> String {
    let mut page = Page { format, text: String::new() };
    if is_verbose && explanation.decision.is_some() {
        page.text = render(explanation, format);
    } else {
        page.text = render_summary(&explanation.diagnosis, format);
        explanation.choice.iter().for_each(|choice| render_selection(&mut page, choice, explanation));
        explanation.against.iter().for_each(|against| add_comparison(&mut page, against));
    }
    render_events(&mut page, explanation, if is_verbose { usize::MAX } else { N_EVENTS });
    page.text
}

fn render_events(page: &mut Page, explanation: &Explanation, limit: usize) {
    let events = &explanation.events;
    if events.is_empty() {
        return;
    }
    // A long list keeps the evictions, then the decisions and deletions, and of each the latest.
    let importance = |event: &EventReport| match event.kind {
        "preempted" | "disrupted" => 2,
        "created" | "listed" | "terminating" => 0,
        _ => 1,
    };
    let mut shown: Vec<(usize, &EventReport)> = events.iter().enumerate().collect();
    shown.sort_by_key(|(position, event)| Reverse((importance(event), *position)));
    let mut omitted: BTreeMap<&str, usize> = BTreeMap::new();
    for (_, event) in shown.drain(limit.min(events.len())..) {
        *omitted.entry(event.kind).or_default() += 1;
    }
    shown.sort_by_key(|(position, _)| *position);
    let rows = shown.iter().map(|(_, event)| {
        let time = Time::parse_rfc3339(&event.time).map_or_else(|| event.time.clone(), Time::to_rfc3339);
        [time, event.pod.rsplit('/').next().unwrap_or_default().to_owned(), event.message.clone()]
    });
    page.heading("Events");
    if events.iter().all(|event| event.pod == explanation.pod) {
        page.table(["TIME", "EVENT"], rows.map(|[time, _, message]| [time, message]));
    } else {
        page.table(["TIME", "POD", "EVENT"], rows);
    }
    if events.len() > limit {
        let counts: Vec<String> = omitted.iter().map(|(kind, n)| format!("{n} {kind}")).collect();
        page.line(&format!("Omitted, the earliest of each kind: {} (-v lists them).", counts.join(", ")));
    }
}

/// Renders the comparison with one node. The text is not sanitized.
pub fn render_comparison(against: &NodeComparisonReport, format: TextFormat) -> String {
    let mut page = Page { format, text: String::new() };
    add_comparison(&mut page, against);
    page.text
}

/// Renders the summary and all details. The text is not sanitized.
pub fn render(explanation: &Explanation, format: TextFormat) -> String {
    let mut page = Page { format, text: render_summary(&explanation.diagnosis, format) };
    page.heading("Details");
    // For a Pending pod, the headline is the scheduler's message.
    if explanation.diagnosis.message.is_none() && explanation.decision.is_none() {
        page.line(&explanation.headline);
    }
    if !explanation.requests.is_empty() {
        page.line(&format!(
            "Requests: {}; priority {}, profile {}.",
            explanation.requests.join(", "),
            explanation.priority,
            explanation.profile
        ));
    }
    for note in &explanation.notes {
        page.line(note);
    }
    if let Some(queue) = &explanation.queue {
        page.heading("Queue");
        page.line(&queue_text(queue));
        if !explanation.next.is_empty() {
            page.line(&explanation.next);
        }
    }
    if let Some(gang) = &explanation.gang {
        page.heading("Gang");
        page.line(gang);
    }
    render_rejections(&mut page, explanation);
    if let Some(choice) = &explanation.choice {
        render_selection(&mut page, choice, explanation);
    }
    if let Some(against) = &explanation.against {
        add_comparison(&mut page, against);
    }
    if let Some(preemption) = &explanation.preemption {
        render_preemption(&mut page, preemption);
    }
    page.text
}

struct Page {
    format: TextFormat,
    text: String,
}

impl Page {
    const fn is_markdown(&self) -> bool {
        matches!(self.format, TextFormat::Markdown)
    }

    /// Appends a line: between the two `markdown` delimiters in Markdown, and after `indent` in plain text.
    fn push(&mut self, text: &str, markdown: (&str, &str), indent: &str) {
        self.text.push_str(&match self.format {
            TextFormat::Markdown => format!("{}{}{}\n", markdown.0, escape_markdown(text), markdown.1),
            TextFormat::Text => format!("{indent}{}\n", one_line(text)),
        });
    }

    fn title(&mut self, text: &str) {
        self.push(text, ("## ", "\n"), "");
    }

    fn heading(&mut self, text: &str) {
        self.push(text, ("\n### ", "\n"), "\n");
    }

    /// Appends a paragraph.
    fn line(&mut self, text: &str) {
        self.end_list();
        self.push(text, ("", "\n"), "  ");
    }

    /// Ends a Markdown list or table with a blank line.
    fn end_list(&mut self) {
        if self.is_markdown() && !self.text.is_empty() && !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
    }

    fn item(&mut self, text: &str) {
        self.push(text, ("- ", ""), "  ");
    }

    fn subitem(&mut self, text: &str) {
        self.push(text, ("  - ", ""), "    ");
    }

    /// Appends a table. Columns whose name ends in `>` are right-aligned.
    fn table<const N: usize>(&mut self, header: [&str; N], rows: impl Iterator<Item = [String; N]>) {
        self.end_list();
        let rows: Vec<[String; N]> = rows.collect();
        let names = header.map(|name| name.trim_end_matches('>').to_owned());
        if self.is_markdown() {
            self.text.push_str(&format!("| {} |\n", names.join(" | ")));
            let rules = header.map(|name| if name.ends_with('>') { "---:" } else { "---" });
            self.text.push_str(&format!("| {} |\n", rules.join(" | ")));
            for row in rows {
                let cells: Vec<String> = row.iter().map(|cell| escape_markdown(cell)).collect();
                self.text.push_str(&format!("| {} |\n", cells.join(" | ")));
            }
            return;
        }
        let width = |column: usize| {
            let cells = rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count());
            let name = header.get(column).map_or(0, |name| name.trim_end_matches('>').len());
            cells.chain([name]).max().unwrap_or(0)
        };
        for row in std::iter::once(&names).chain(&rows) {
            let mut line = String::from(" ");
            for (column, cell) in row.iter().enumerate() {
                let pad = " ".repeat(width(column).saturating_sub(cell.chars().count()));
                let is_right = header.get(column).is_some_and(|name| name.ends_with('>'));
                line.push_str(&if is_right { format!(" {pad}{cell} ") } else { format!(" {cell}{pad} ") });
            }
            self.text.push_str(&one_line(line.trim_end()));
            self.text.push('\n');
        }
    }
}

/// Escapes the characters that Markdown would interpret, and joins the lines.
pub fn escape_markdown(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if matches!(c, '|' | '*' | '_' | '<' | '>' | '`' | '[' | ']' | '#' | '\\') {
            out.push('\\');
        }
        out.push(if c == '\n' { ' ' } else { c });
    }
    out
}

fn queue_text(queue: &QueueReport) -> String {
    let mut text = format!("{}, {}", queue.place, counted(queue.attempts as usize, "attempt"));
    if let Some(gate) = &queue.gated_by {
        text.push_str(&format!(", gated by {gate}"));
    }
    if let Some(left) = queue.backoff_seconds_left {
        text.push_str(&format!(", in backoff for another {left:.1} s"));
    }
    if !queue.rejected_by.is_empty() {
        text.push_str(&format!(", rejected by {}", listed(&queue.rejected_by, 6)));
    }
    if !queue.pending_plugins.is_empty() {
        text.push_str(&format!(", held by {}", listed(&queue.pending_plugins, 4)));
    }
    if let Some(node) = &queue.nominated_node {
        text.push_str(&format!(", nominated to {node}"));
    }
    text.push('.');
    text
}

fn render_rejections(page: &mut Page, explanation: &Explanation) {
    if !explanation.reasons.is_empty() {
        let n_nodes = explanation.attempt.as_ref().map_or(0, |attempt| attempt.nodes);
        let n_fit = explanation.attempt.as_ref().map_or(0, |attempt| attempt.feasible);
        page.heading(&format!("Filter results: {n_fit} of {} fit", counted(n_nodes, "node")));
        let rows = explanation.reasons.iter().map(|count| {
            let more = count.nodes.saturating_sub(count.examples.len().min(3));
            let mut examples = count.examples.iter().take(3).cloned().collect::<Vec<_>>().join(", ");
            if more > 0 {
                examples.push_str(&format!(" and {more} more"));
            }
            [count.nodes.to_string(), count.plugin.clone(), count.reason.clone(), count.code.into(), examples]
        });
        page.table(["NODES>", "PLUGIN", "REASON", "CODE", "WHERE"], rows);
    }
    for result in explanation.pre_filter.iter().filter(|result| !result.message.is_empty()) {
        page.line(&format!(
            "{} rejects the pod before any node is evaluated: {}",
            result.plugin, result.message
        ));
    }
    if explanation.refusers.iter().any(|rejector| rejector.alone < rejector.nodes) {
        page.heading("Each plugin evaluated independently");
        let rows = explanation.refusers.iter().map(|RejectorReport { plugin, nodes, alone, reason }| {
            [nodes.to_string(), alone.to_string(), (*plugin).to_owned(), reason.clone()]
        });
        page.table(["REJECTS>", "ALONE>", "PLUGIN", "REASON"], rows);
    }
    if !explanation.one_change_away.is_empty() {
        page.heading(&format!("One change away: {}", counted(explanation.one_change_away.len(), "node")));
        for (i, change) in explanation.one_change_away.iter().take(N_CHANGES).enumerate() {
            page.item(&format!("{}: {}: {}", change.node, change.plugin, change.what));
            if i < MAX_DETAILED_NODES && !change.why.is_empty() {
                page.subitem(&change.why);
            }
        }
        let rest = explanation.one_change_away.len().saturating_sub(N_CHANGES);
        if rest > 0 {
            page.item(&format!("{rest} more"));
        }
    }
}

fn render_selection(page: &mut Page, choice: &ChoiceReport, explanation: &Explanation) {
    let earlier = if explanation.eviction.is_some() { "it had been bound to " } else { "" };
    page.heading(&format!("Why {earlier}{}", choice.node));
    let decisive = choice.decisive.map(|plugin| format!(" {plugin} decides.")).unwrap_or_default();
    page.line(&format!("{}{decisive}", choice.sentence));
    if choice.ties.len() > 1 {
        page.line(&format!("Tied nodes: {}.", listed(&choice.ties, 8)));
    }
    let ranked: Vec<String> = choice
        .ranking
        .iter()
        .take(N_RANKED)
        .map(|ranked| format!("{} {}", ranked.node, ranked.total))
        .collect();
    if ranked.len() > 1 {
        page.line(&format!("Total scores: {}.", ranked.join(", ")));
    }
    let other = choice.runner_up.as_ref().or_else(|| choice.ties.iter().find(|node| **node != choice.node));
    if let Some(other) = other {
        score_table(page, &choice.node, other, &choice.points);
    }
}

fn add_comparison(page: &mut Page, against: &NodeComparisonReport) {
    page.heading(&format!("Comparison with {}", against.node));
    page.line(&against.headline);
    for line in &against.lines {
        page.line(line);
    }
    for rejection in &against.refusals {
        page.item(&format!("{}: {}", rejection.plugin, rejection.reasons.join(", ")));
        page.subitem(&rejection.why);
        for line in &rejection.arithmetic {
            page.subitem(line);
        }
    }
    if let (Some(other), [_, ..]) = (&against.compared_with, against.points.as_slice()) {
        if let Some([first, second]) = against.totals {
            page.line(&format!("Totals: {other} {first}, {} {second}.", against.node));
        }
        score_table(page, other, &against.node, &against.points);
    }
}

fn score_table(page: &mut Page, first: &str, second: &str, points: &[PluginScorePair]) {
    if points.is_empty() {
        return;
    }
    let (different, equal): (Vec<&PluginScorePair>, Vec<&PluginScorePair>) =
        points.iter().partition(|pair| pair.difference != 0 || pair.first != pair.second);
    if different.is_empty() {
        page.line(&format!("All {} plugins give {first} and {second} the same score.", points.len()));
        return;
    }
    let format_points = |points: Points| format!("{} ({} raw)", points.normalized, points.raw);
    let rows = different.iter().map(|pair| {
        let difference = format!("{:+}", pair.difference);
        [
            pair.plugin.clone(),
            pair.weight.to_string(),
            format_points(pair.first),
            format_points(pair.second),
            difference,
        ]
    });
    page.table(["PLUGIN", "WEIGHT>", &format!("{first}>"), &format!("{second}>"), "POINTS>"], rows);
    if !equal.is_empty() {
        let names: Vec<&str> = equal.iter().map(|pair| pair.plugin.as_str()).collect();
        page.line(&format!("Equal scores from {}.", listed(&names, 9)));
    }
}

fn render_preemption(page: &mut Page, preemption: &PreemptionReport) {
    page.heading("Preemption");
    page.line(&preemption.sentence);
    let others =
        preemption.candidates.iter().filter(|candidate| Some(&candidate.node) != preemption.node.as_ref());
    let others: Vec<String> = others
        .map(|candidate| format!("{} ({})", candidate.node, counted(candidate.victims, "pod")))
        .collect();
    if !others.is_empty() {
        page.line(&format!("Other candidates: {}.", listed(&others, N_CANDIDATES)));
    }
    for no_help in &preemption.no_help {
        page.item(&format!("{}: {}", counted(no_help.nodes, "node"), no_help.reason));
    }
}
