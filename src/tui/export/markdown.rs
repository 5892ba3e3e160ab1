//! Exports the scheduling cycles of a recording as a Markdown report (CommonMark with tables): rejections by
//! node and plugin, scores, outcomes and messages.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};
use std::sync::Arc;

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
use schedscope_scheduler::view::{ObjectEvent, View};

use super::playback::{Playback, Player, Stops};
use super::{ExportError, Range, outcome_text};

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
        in_progress: None,
        asides: Asides::new(),
        cycles: None,
        seen: 0,
        summary: Vec::new(),
        real_bindings: RealBindings::default(),
    };
    report.header(playback)?;

    playback.play(Stops::Traces, |player| Ok(report.stop(player)?))?;

    Ok(report.finish()?)
}

struct InProgressCycle {
    is_predicted: bool,
    trace: Arc<CycleTrace>,
    outcome: CycleOutcome,
    events: Vec<ObjectEvent>,
}

/// The marks that wait for the section of their cycle, each with the phase after which it was made.
type Asides = VecDeque<(Option<Phase>, Block)>;

struct Report<'a> {
    options: &'a MarkdownOptions,
    out: &'a mut dyn Write,
    start: Time,
    /// Whether the last cycle in the report was a prediction.
    was_predicted: bool,
    in_progress: Option<InProgressCycle>,
    asides: Asides,
    /// The number of cycles at the previous stop.
    cycles: Option<u64>,
    /// The number of the last cycle seen, before or within the range.
    seen: u64,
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
    fn follow(&mut self, cycle: &InProgressCycle) {
        let trace = &cycle.trace;
        if cycle.is_predicted {
            self.open.insert(trace.pod_key(), (trace.pod_info.uid().clone(), trace.number));
        } else {
            self.open.remove(&trace.pod_key());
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
        self.write(&out)
    }

    fn stop(&mut self, player: &Player<'_>) -> io::Result<()> {
        let scheduler = player.scheduler();
        let cycles = scheduler.counts().cycles;
        let previous = self.cycles.replace(cycles);
        // Building a view is expensive, so do it only if there is something new.
        if previous != Some(cycles) || self.in_progress.is_some() {
            self.follow_cycle(&scheduler.view(), previous.is_none(), player.debugger().is_mid_cycle())?;
        }

        for (pod, node) in self.real_bindings.search(scheduler) {
            let text =
                format!("{pod} was bound to {node} at {}", human_duration(scheduler.now() - self.start));
            self.asides
                .push_back((None, Block::Aside { label: "In the cluster", paragraph: Paragraph::new(text) }));
        }

        let trace = self.in_progress.as_ref().map(|cycle| &cycle.trace);
        let phase = trace.filter(|trace| trace.next.is_some()).map(|trace| trace.phase);
        for placed in player.marks() {
            self.asides.push_back((phase, aside(&placed.mark, self.start, phase)));
        }
        if self.in_progress.is_some() {
            return Ok(());
        }

        let mut out = Document::new(Detail::Full);
        write_asides(&mut out, &mut self.asides, None);
        self.write(&out)
    }

    fn follow_cycle(&mut self, view: &View, is_first: bool, is_mid_cycle: bool) -> io::Result<()> {
        let Some(trace) = &view.cycle else { return Ok(()) };
        let number = trace.number;
        if self.in_progress.as_ref().is_some_and(|in_progress| in_progress.trace.number != number) {
            self.end_attempt()?;
        }

        // Skip cycles that finished before the range, except the one that the range starts with.
        let begins_before = is_first && view.counts.cycles > number;
        if number > self.seen && !begins_before {
            let cycle = in_progress(trace, view);
            if self.in_progress.is_none() {
                self.real_bindings.follow(&cycle);
            }
            self.in_progress = Some(cycle);
        }

        let is_final = self.in_progress.as_ref().is_some_and(|in_progress| in_progress.outcome.is_final());
        if is_final && !is_mid_cycle { self.end_attempt() } else { Ok(()) }
    }

    fn end_attempt(&mut self) -> io::Result<()> {
        let Some(InProgressCycle { trace, outcome, events, is_predicted }) = self.in_progress.take() else {
            return Ok(());
        };
        let pod = trace.pod_key().to_string();
        let result = outcome_text(&outcome, is_predicted);
        let at = human_duration(trace.started - self.start);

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
        out.heading_at(2, format!("Cycle {}: {pod}, {result}", trace.number));
        write_attempt(&mut out, &trace, &at, &outcome);
        write_phases(&mut out, &trace, &mut self.asides, self.options.nodes_max);

        // The Events of a prediction were never written.
        if !is_predicted {
            for event in &events {
                let at = human_duration(event.at - self.start);
                out.item(1, format!("Event {} {} at {at}: {}", event.type_, event.reason, event.note));
            }
        }
        write_asides(&mut out, &mut self.asides, None);

        self.seen = trace.number;
        self.summary.push((trace.number, [at, pod, result]));
        self.write(&out)
    }

    fn finish(mut self) -> io::Result<()> {
        self.end_attempt()?;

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

fn write_attempt(out: &mut Document, trace: &CycleTrace, at: &str, outcome: &CycleOutcome) {
    out.paragraph(format!(
        "At {at} ({}), attempt {}, priority {}, profile {}; popped from {} after {}.",
        trace.started.to_rfc3339_nanos(),
        trace.attempt,
        trace.pod_info.pod.priority(),
        trace.profile,
        trace.popped_from.as_str(),
        human_duration(trace.queued_for),
    ));

    match outcome {
        CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message } => {
            out.paragraph(message)
        }
        CycleOutcome::Skipped { reason } => out.paragraph(reason.to_string()),
        _ => {
            if let Some(text) = traces::selection(trace) {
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
    if let Some(filter) = &trace.filter {
        write_asides(out, asides, Some(Phase::Filter));
        write_filter(out, trace, filter, nodes_max);
    }
    if let Some(post_filter) = &trace.post_filter {
        write_asides(out, asides, Some(Phase::PostFilter));
        write_post_filter(out, post_filter, nodes_max);
    }
    if let Some(score) = &trace.score {
        write_asides(out, asides, Some(Phase::Score));
        write_score(out, score, trace.selected_node(), nodes_max);
    }
    write_asides(out, asides, Some(Phase::Reserve));

    for phase in
        [Phase::PreFilter, Phase::PreScore, Phase::Reserve, Phase::Permit, Phase::PreBind, Phase::Bind]
    {
        write_verdicts(out, phase, trace.verdicts(phase));
    }
}

fn write_filter(out: &mut Document, trace: &CycleTrace, filter: &FilterTrace, nodes_max: usize) {
    out.heading(format!(
        "Filter: {} of {}",
        filter.n_feasible(),
        wording::counted(filter.verdicts.len(), "node")
    ));
    let (skipped, plugins): (Vec<&str>, Vec<&str>) =
        filter.plugins.iter().partition(|plugin| filter.skipped.contains(*plugin));
    write_skipped(out, &skipped);
    for call in &filter.extenders {
        out.paragraph(format!("Extender {}.", traces::describe_extender_call(call)));
    }

    let rows = filter_rows(trace, filter, nodes_max);
    let selected = rows.iter().position(|row| trace.selected_node().is_some_and(|node| row.nodes == [node]));
    let is_skipped = traces::extenders_code(trace, filter) == Code::Skip;
    let skipped_extenders = plugins.iter().position(|plugin| is_skipped && *plugin == EXTENDER_NAME);
    let cells = |FilterRow { nodes, verdict, by_extender }: &FilterRow<'_>| {
        let rejecting =
            rejecting_plugin(verdict).and_then(|plugin| plugins.iter().position(|it| *it == plugin));
        let sign = |position| match (verdict, rejecting) {
            (NodeVerdict::Excluded | NodeVerdict::NotEvaluated, _) => "",
            (_, Some(rejecting)) if position > rejecting => "",
            (_, Some(rejecting)) if position == rejecting => "✗",
            _ if Some(position) == skipped_extenders => "",
            _ => "✓",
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

fn write_post_filter(out: &mut Document, trace: &PostFilterTrace, nodes_max: usize) {
    out.heading("PostFilter");
    write_verdicts(out, Phase::PostFilter, &trace.verdicts);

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

    write_skipped(out, &score.skipped.iter().copied().collect::<Vec<_>>());
}

fn write_skipped(out: &mut Document, plugins: &[&str]) {
    if !plugins.is_empty() {
        out.paragraph(format!("Skipped: {}.", wording::listed(plugins, usize::MAX)));
    }
}

/// Adds the results at an extension point that are neither Success nor Skip.
fn write_verdicts(out: &mut Document, phase: Phase, verdicts: &[PluginVerdict]) {
    let failures =
        verdicts.iter().filter(|verdict| !verdict.status.is_success() && !verdict.status.is_skip());
    for PluginVerdict { plugin, status, .. } in failures {
        out.item(1, format!("{phase}: {plugin} returned {}: {}", status.code().as_str(), status.message()));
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
    if let NodeVerdict::Rejected(status) = verdict { Some(status.plugin()) } else { None }
}
