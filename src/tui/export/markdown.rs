//! Exports the scheduling cycles of a recording as a Markdown report (CommonMark with tables): rejections by
//! node and plugin, scores, outcomes and messages.

mod attempts;

use std::collections::BTreeMap;
use std::io::{self, Write};

use schedscope_analysis::document::{Block, Column, Detail, Document, Paragraph, Table};
use schedscope_analysis::traces;
use schedscope_analysis::wording;
use schedscope_api::time::human_duration;
use schedscope_api::{NamespacedName, Str, Time, Uid};
use schedscope_recording::{Mark, MarkKind};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::framework::runtime::PluginVerdict;
use schedscope_scheduler::framework::{Code, Status};
use schedscope_scheduler::trace::{
    CycleOutcome, CycleTrace, FilterTrace, NodeVerdict, Phase, PostFilterTrace, ScoreTrace,
};

use super::playback::{Playback, Player, Stops};
use super::{ExportError, Range, outcome_text};
use crate::panes::cycle::rows::{CycleRows, PhaseRow, RowResult};
use attempts::{Asides, Attempt, Attempts};

/// The default of [`MarkdownOptions::nodes_max`].
pub const DEFAULT_NODES: usize = 20;

const OBSERVING: &str =
    "The scheduler only observes from here on: every cycle is a prediction, and nothing was written.";
const OPERATING: &str = "The scheduler applies its decisions from here on.";

/// Options for the Markdown export.
#[derive(Clone, Debug)]
pub struct MarkdownOptions {
    /// Maximum number of nodes with their own row in a table. With more nodes, those with the same verdict
    /// share a row.
    pub nodes_max: usize,
}

/// Writes a report of a recording.
pub(super) fn markdown(
    playback: &Playback<'_>,
    options: &MarkdownOptions,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    let mut report = Report {
        options,
        out,
        start: playback.header().start,
        was_predicted: false,
        shows_dates: true,
        attempts: Attempts::default(),
        summary: Vec::new(),
        real_bindings: RealBindings::default(),
    };
    report.header(playback)?;

    playback.play(Stops::Traces, |player| Ok(report.stop(player)?))?;

    Ok(report.finish()?)
}

struct Report<'a> {
    options: &'a MarkdownOptions,
    out: &'a mut dyn Write,
    start: Time,
    /// Whether the last cycle in the report was a prediction.
    was_predicted: bool,
    /// Whether the clock of the recording agrees with the times in its objects.
    shows_dates: bool,
    attempts: Attempts,
    /// The number of each cycle, with its time, its pod and its outcome.
    summary: Vec<(u64, [String; 3])>,
    real_bindings: RealBindings,
}

/// Finds the nodes to which the cluster's scheduler has bound the pods of predicted cycles.
#[derive(Default)]
struct RealBindings {
    /// The pods that have no node yet, each with the number of its last predicted cycle.
    open: BTreeMap<NamespacedName, (Uid, u64)>,
    /// The nodes, by the numbers of these cycles.
    nodes: BTreeMap<u64, Str>,
    /// The number of pods without a node at the last search. A binding changes it.
    n_unassigned: usize,
}

impl RealBindings {
    fn follow(&mut self, attempt: &Attempt) {
        let summary = &attempt.summary;
        if attempt.is_predicted {
            self.open.insert(summary.pod.clone(), (summary.uid.clone(), summary.number));
        } else {
            self.open.remove(&summary.pod);
        }
    }

    /// Returns the pods that were bound since the last call, with their nodes.
    fn search(&mut self, scheduler: &Scheduler) -> Vec<(NamespacedName, Str)> {
        let pods = &scheduler.objects().pods;
        let n_unassigned = pods.unassigned().len();
        if std::mem::replace(&mut self.n_unassigned, n_unassigned) == n_unassigned {
            return Vec::new();
        }

        let mut bound = Vec::new();
        self.open.retain(|key, (uid, cycle)| {
            let Some(pod) = pods.get(key).filter(|pod| pod.uid() == uid) else { return false };
            if pod.is_assigned() {
                self.nodes.insert(*cycle, pod.spec.node_name.clone());
                bound.push((key.clone(), pod.spec.node_name.clone()));
            }
            !pod.is_assigned()
        });
        bound
    }
}

impl Report<'_> {
    /// Writes one part of the report.
    fn write(&mut self, part: &Document) -> io::Result<()> {
        if part.blocks().is_empty() {
            return Ok(());
        }
        writeln!(self.out, "{}", part.to_markdown())
    }

    fn header(&mut self, playback: &Playback<'_>) -> io::Result<()> {
        let header = playback.header();
        let Range { from, to, .. } = playback.range();

        let mut out = Document::new(Detail::Full);
        out.heading_at(1, header.source.to_string());
        out.paragraph(format!(
            "Recorded by schedscope {}, based on the scheduler of Kubernetes {} with the recorded configuration. \
             Started at {}, seed {}. From {from} to {to}.",
            header.app,
            header.kubernetes,
            header.start.to_rfc3339(),
            header.seed,
        ));
        for caveat in playback.caveats() {
            out.paragraph(caveat);
        }
        for change in playback.earlier_changes() {
            out.push(Block::Aside { label: "Earlier change", paragraph: Paragraph::new(change) });
        }
        out.append(playback.change_sections());
        self.write(&out)
    }

    fn stop(&mut self, player: &Player<'_>) -> io::Result<()> {
        let scheduler = player.scheduler();
        self.shows_dates = !player.debugger().target().inventory().has_unrelated_clock();

        // Building a view is expensive, so do it only if there is something new.
        if self.attempts.is_behind(scheduler) {
            self.attempts.follow(&scheduler.view()).for_each(|attempt| self.real_bindings.follow(attempt));
        }
        for attempt in self.attempts.take_finished() {
            self.write_section(attempt)?;
        }

        let mut asides = Asides::new();
        for (pod, node) in self.real_bindings.search(scheduler) {
            let text =
                format!("{pod} was bound to {node} at {}", human_duration(scheduler.now() - self.start));
            asides
                .push_back((None, Block::Aside { label: "In the cluster", paragraph: Paragraph::new(text) }));
        }

        let trace = scheduler.newest_trace().filter(|trace| !trace.phases.is_over());
        let phase = trace.map(|trace| trace.phases.last());
        asides.extend(player.marks().iter().map(|placed| (phase, aside(&placed.mark, self.start, phase))));
        if let Some(attempt) = self.attempts.newest() {
            attempt.asides.append(&mut asides);
        }

        let mut out = Document::new(Detail::Full);
        write_asides(&mut out, &mut asides, None);
        self.write(&out)
    }

    fn write_section(&mut self, attempt: Attempt) -> io::Result<()> {
        let Attempt { summary, is_predicted, trace, events, mut asides, .. } = attempt;
        let pod = summary.pod.to_string();
        let result = outcome_text(&summary.outcome, is_predicted);
        let at = human_duration(summary.started - self.start);

        let mut out = Document::new(Detail::Full);
        match (std::mem::replace(&mut self.was_predicted, is_predicted), is_predicted) {
            (false, true) => {
                out.paragraph(OBSERVING);
                out.command_line(
                    "To see what the cluster did",
                    0,
                    "schedscope explain POD --rec FILE".to_owned(),
                );
            }
            (true, false) => out.paragraph(OPERATING),
            _ => {}
        }
        out.heading_at(2, format!("Cycle {}: {pod}, {result}", summary.number));
        if let Some(trace) = &trace {
            let date = self.shows_dates.then(|| format!(" ({})", trace.started.to_rfc3339_nanos()));
            write_attempt(&mut out, trace, &format!("{at}{}", date.unwrap_or_default()));
        }
        write_outcome(&mut out, &summary.outcome, trace.as_deref());
        if let Some(trace) = &trace {
            write_phases(&mut out, trace, &mut asides, self.options.nodes_max);
        }

        // The Events of a prediction were never written.
        if !is_predicted {
            for event in &events {
                let at = human_duration(event.at - self.start);
                out.item(1, format!("Event {} {} at {at}: {}", event.type_, event.reason, event.note));
            }
        }
        write_asides(&mut out, &mut asides, None);

        self.summary.push((summary.number, [at, pod, result]));
        self.write(&out)
    }

    fn finish(mut self) -> io::Result<()> {
        for attempt in self.attempts.take_all() {
            self.write_section(attempt)?;
        }

        let mut out = Document::new(Detail::Full);
        out.heading_at(2, format!("Summary: {}", wording::counted(self.summary.len(), "cycle")));
        if !self.summary.is_empty() {
            let rows = self.summary.into_iter().map(|(number, [at, pod, mut outcome])| {
                outcome.extend(
                    self.real_bindings
                        .nodes
                        .get(&number)
                        .map(|node| format!("; the cluster bound it to {node}")),
                );
                [number.to_string(), at, pod, outcome]
            });
            out.table(Table::new(
                ["Cycle", "At", "Pod", "Outcome"].map(Column::word),
                rows.collect::<Vec<_>>(),
            ));
        }
        self.out.write_all(out.to_markdown().as_bytes())
    }
}

fn write_attempt(out: &mut Document, trace: &CycleTrace, at: &str) {
    out.paragraph(format!(
        "At {at}, attempt {}, priority {}, profile {}; popped {}.",
        trace.attempt,
        trace.pod_info.pod.priority(),
        trace.profile,
        traces::popped(trace),
    ));
}

fn write_outcome(out: &mut Document, outcome: &CycleOutcome, trace: Option<&CycleTrace>) {
    match outcome {
        CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message, .. } => {
            out.paragraph(message)
        }
        CycleOutcome::Skipped { reason } => out.paragraph(reason.to_string()),
        CycleOutcome::Abandoned => out.paragraph("The scheduler restarted during this attempt."),
        CycleOutcome::InProgress
        | CycleOutcome::Tried { .. }
        | CycleOutcome::Waiting { .. }
        | CycleOutcome::Binding { .. }
        | CycleOutcome::Bound { .. }
        | CycleOutcome::ResizeFits { .. } => {
            if let Some(text) = trace.and_then(traces::selection) {
                out.paragraph(format!("{}.", capitalized(&text)));
            }
        }
    }
}

fn aside(mark: &Mark, start: Time, phase: Option<Phase>) -> Block {
    let (label, mut text) = match mark.kind {
        MarkKind::Marker => ("Marker", format!("{} at {}", mark.text, human_duration(mark.at - start))),
        MarkKind::Note => ("Note", mark.text.to_string()),
        MarkKind::Change => ("Change", mark.text.to_string()),
        MarkKind::Branch => ("Branch", mark.text.to_string()),
    };
    text.extend(phase.map(|phase| format!(" (after {phase})")));
    Block::Aside { label, paragraph: Paragraph::new(text) }
}

/// Writes the marks that were made before a phase, or all.
fn write_asides(out: &mut Document, asides: &mut Asides, before: Option<Phase>) {
    let is_due = |made: Option<Phase>| before.is_none() || made.is_some() && made < before;
    while let Some((_, aside)) = asides.pop_front_if(|(made, _)| is_due(*made)) {
        out.push(aside);
    }
}

fn write_phases(out: &mut Document, trace: &CycleTrace, asides: &mut Asides, nodes_max: usize) {
    let rows = CycleRows::new(trace, traces::DecisionMode::Applied).phases;
    let (first, last) = rows.split_at(rows.partition_point(|row| row.phase < Phase::Assume));

    for row in first {
        write_asides(out, asides, Some(row.phase));
        match (row.phase, &trace.filter, &trace.post_filter, &trace.score) {
            (Phase::Filter, Some(filter), ..) => write_filter(out, trace, filter, row, nodes_max),
            (Phase::PostFilter, _, Some(post_filter), _) => write_post_filter(out, post_filter, nodes_max),
            (Phase::Score, .., Some(score)) => write_score(out, score, trace.selected_node(), nodes_max),
            _ if is_unusual(row) => {
                out.heading(row.phase.as_str());
                write_result(out, row);
            }
            _ => {}
        }
    }

    write_asides(out, asides, Some(Phase::Reserve));
    if last.iter().any(is_unusual) {
        out.heading("Assume to Bind");
        last.iter()
            .filter(|row| is_unusual(row) || row.phase == Phase::WaitOnPermit)
            .for_each(|row| write_result(out, row));
    }
    if let Some(plugins) = trace.unreserve.as_ref().filter(|plugins| !plugins.is_empty()) {
        out.item(1, format!("Unreserve: {}", plugins.join(", ")));
    }
}

/// Returns whether a phase has failed, has made the pod wait, or was still running at the end.
fn is_unusual(row: &PhaseRow) -> bool {
    match row.result {
        RowResult::NotReached | RowResult::Next | RowResult::Bypassed => false,
        RowResult::Interrupted | RowResult::Running => true,
        RowResult::Ended(code) => {
            code != Code::Success || row.plugins.iter().any(|it| it.code == Some(Code::Error))
        }
    }
}

/// Adds the result of a phase, and below it those of its plugins that are neither Success nor Skip.
fn write_result(out: &mut Document, row: &PhaseRow) {
    if !row.text.is_empty() {
        out.item(1, format!("{}: {}", row.phase, row.text));
    }
    for plugin in &row.plugins {
        if let Some(code) = plugin.code.filter(|code| !matches!(code, Code::Success | Code::Skip)) {
            out.item(2, format!("{} returned {code}: {}", plugin.plugin, plugin.note));
        }
    }
}

fn write_filter(
    out: &mut Document,
    trace: &CycleTrace,
    filter: &FilterTrace,
    row: &PhaseRow,
    nodes_max: usize,
) {
    out.heading(match row.result {
        RowResult::Ended(Code::Error) => "Filter: Error".to_owned(),
        _ => {
            format!("Filter: {} of {}", filter.n_feasible(), wording::counted(filter.verdicts.len(), "node"))
        }
    });
    let (skipped, plugins): (Vec<&str>, Vec<&str>) =
        filter.plugins.iter().partition(|plugin| filter.skipped.contains(*plugin));
    write_skipped(out, &skipped);
    for call in &filter.extenders {
        out.paragraph(format!("Extender {}.", traces::describe_extender_call(call)));
    }

    let rows = filter_rows(trace, filter, nodes_max);
    let selected = rows.iter().position(|row| trace.selected_node().is_some_and(|node| row.nodes == [node]));
    let extenders_code = traces::extenders_code(filter);
    let cells = |FilterRow { nodes, verdict, by_extender }: &FilterRow<'_>| {
        let stopped_at =
            rejecting_plugin(verdict).and_then(|plugin| plugins.iter().position(|it| *it == plugin));
        let sign = |position: usize| match verdict.status() {
            _ if !verdict.is_evaluated() || stopped_at.is_some_and(|last| position > last) => "",
            Some(status) if stopped_at == Some(position) => sign_of(status.code()),
            _ if plugins[position] == EXTENDER_NAME => sign_of(extenders_code),
            _ => sign_of(Code::Success),
        };
        let extender = by_extender.map(|status| format!("; extender: {}", status.message()));

        let mut cells = vec![wording::first_and_more(nodes.iter(), 3)];
        cells.extend((0..plugins.len()).map(|position| sign(position).to_owned()));
        cells.push(verdict_text(verdict) + &extender.unwrap_or_default());
        cells
    };

    let titles = ["Node"].iter().chain(&plugins).chain(&["Verdict"]);
    out.table(Table::new(titles.map(|it| Column::word(*it)), rows.iter().map(cells)).with_selected(selected));
}

const fn sign_of(code: Code) -> &'static str {
    match code {
        Code::Success => "✓",
        Code::Unschedulable | Code::UnschedulableAndUnresolvable | Code::Pending => "✗",
        Code::Error | Code::Wait => "!",
        Code::Skip => "",
    }
}

fn write_post_filter(out: &mut Document, trace: &PostFilterTrace, nodes_max: usize) {
    out.heading("PostFilter");
    for PluginVerdict { plugin, status, .. } in trace.verdicts.iter().filter(|it| !it.status.is_success()) {
        out.item(1, format!("PostFilter: {plugin} returned {}", traces::status_text(status)));
    }
    if let Some(error) = &trace.eviction_error {
        out.item(1, format!("An eviction failed: {error}"));
    }

    let Some(evidence) = &trace.evidence else { return };
    out.paragraph(format!("{}.", capitalized(&traces::preemption(evidence))));
    if evidence.candidates.is_empty() {
        return;
    }

    let (shown, others) = evidence.candidates.split_at(nodes_max.min(evidence.candidates.len()));
    let mut rows: Vec<_> = shown.iter().map(|it| [it.node_name.to_string(), traces::victims(it)]).collect();
    if !others.is_empty() {
        rows.push([format!("{} more", others.len()), String::new()]);
    }

    let selected = shown.iter().position(|candidate| evidence.is_selected(candidate));
    out.table(Table::new(["Candidate", "Victims"].map(Column::word), rows).with_selected(selected));
}

fn write_score(out: &mut Document, score: &ScoreTrace, host: Option<&Str>, nodes_max: usize) {
    let plugins = &score.scores.plugins;
    let total = |at: usize| score.scores.totals.get(at).copied().unwrap_or_default();
    let is_selected = |at: usize| Some(&score.nodes[at]) == host;

    let mut order: Vec<usize> = (0..score.nodes.len()).collect();
    order.sort_by_key(|at| (!is_selected(*at), std::cmp::Reverse(total(*at)), *at));
    let (shown, others) = order.split_at(nodes_max.min(order.len()));

    let mut rows = Vec::new();
    for &at in shown {
        let mut cells = vec![score.nodes[at].to_string()];
        cells.extend(plugins.iter().map(|plugin| plugin.weighted(at).unwrap_or_default().to_string()));
        cells.push(total(at).to_string());
        rows.push(cells);
    }
    if let Some(best) = others.iter().map(|at| total(*at)).max() {
        let mut cells = vec![format!("{} more", others.len())];
        cells.resize(plugins.len() + 1, String::new());
        cells.push(format!("at most {best}"));
        rows.push(cells);
    }

    let mut columns = vec![Column::name("Node")];
    columns.extend(plugins.iter().map(|it| Column::word(format!("{} ×{}", it.plugin, it.weight))));
    columns.push(Column::word("Total"));
    out.heading(format!("Score: {}", wording::counted(score.nodes.len(), "node")));
    out.table(Table::new(columns, rows).with_selected(shown.iter().position(|at| is_selected(*at))));

    for call in score.extenders.iter().filter(|call| call.failure().is_some()) {
        out.paragraph(format!("Extender {}. It adds nothing.", traces::describe_extender_call(call)));
    }
    write_skipped(out, &score.skipped.iter().copied().collect::<Vec<_>>());
}

fn write_skipped(out: &mut Document, plugins: &[&str]) {
    if !plugins.is_empty() {
        out.paragraph(format!("Skipped: {}.", wording::listed(plugins, usize::MAX)));
    }
}

/// The nodes that share a row of the Filter table.
struct FilterRow<'a> {
    nodes: Vec<&'a Str>,
    verdict: &'a NodeVerdict,
    by_extender: Option<&'a Status>,
}

/// Returns one row per node. With more than `max` nodes, all but the selected one share a row per verdict.
fn filter_rows<'a>(trace: &'a CycleTrace, filter: &'a FilterTrace, max: usize) -> Vec<FilterRow<'a>> {
    let mut rows: Vec<FilterRow<'a>> = Vec::new();
    let mut indexes = BTreeMap::new();

    for (node, verdict) in trace.nodes().iter().map(|node| node.name()).zip(&filter.verdicts) {
        let by_extender = filter.by_extenders.get(&**node);
        let has_own_row = filter.verdicts.len() <= max || trace.selected_node() == Some(node);

        let key = (rejecting_plugin(verdict), verdict_text(verdict), by_extender.map(Status::message));
        let index = if has_own_row { rows.len() } else { *indexes.entry(key).or_insert(rows.len()) };
        match rows.get_mut(index) {
            Some(row) => row.nodes.push(node),
            None => rows.push(FilterRow { nodes: vec![node], verdict, by_extender }),
        }
    }
    rows
}

fn verdict_text(verdict: &NodeVerdict) -> String {
    match verdict {
        NodeVerdict::Feasible => "fits".to_owned(),
        NodeVerdict::Rejected(status) => status.message(),
        NodeVerdict::Excluded => "excluded by PreFilter".to_owned(),
        NodeVerdict::Failed(status) => traces::status_text(status),
        NodeVerdict::OutsidePlacement => "outside the placement".to_owned(),
        NodeVerdict::NotEvaluated => "not evaluated".to_owned(),
    }
}

/// Capitalizes a sentence, unless it starts with a name.
fn capitalized(text: &str) -> String {
    let is_word = ["only ", "preemption "].iter().any(|word| text.starts_with(word));
    let mut chars = text.chars();
    match chars.next() {
        Some(first) if is_word => first.to_uppercase().chain(chars).collect(),
        _ => text.to_owned(),
    }
}

fn rejecting_plugin(verdict: &NodeVerdict) -> Option<&str> {
    verdict.status().map(Status::plugin)
}
