//! The panel of the CycleState: its entries, the methods that wrote and read them, and the copy of a dry run.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use ratatui::text::{Line, Span};

use schedscope_analysis::wording::counted;
use schedscope_debugger::calls::{CallCounts, CallResult};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::framework::{StateDescription, StateEntry, StateRow};
use schedscope_scheduler::trace::{CycleTrace, Phase};

use super::panel::{Body, Panel, PanelRow, span, table};
use super::stepper::{CurrentCall, call_log};
use crate::panes::{Cx, Subject, names};
use crate::theme::Role;
use crate::widgets::grid::{Cell, GridColumn, cell};
use crate::widgets::{bar, text};

const COLUMNS: [GridColumn; 4] = [
    GridColumn::left("KEY"),
    GridColumn::text("VALUE"),
    GridColumn::text("WRITTEN"),
    GridColumn::text("READ"),
];
const COLUMNS_OF_COPY: [GridColumn; 4] = [
    GridColumn::left("KEY"),
    GridColumn::text("ORIGINAL"),
    GridColumn::text("COPY"),
    GridColumn::text("READ").optional(1),
];
const BAR_WIDTH: u16 = 8;
/// The width up to which the labels of an entry's rows are aligned.
const LABEL_WIDTH_MAX: usize = 30;

/// An entry of the original state.
struct Entry {
    id: TypeId,
    plugin: &'static str,
    original: StateDescription,
    /// The entry in the current call's copy of the state, unless the copy shares it.
    copy: Option<StateDescription>,
}

/// The entries at one position. Describing them may take time in proportion to the cluster.
#[derive(Default)]
struct Described {
    trace: Weak<CycleTrace>,
    call: Option<(Phase, usize)>,
    entries: Vec<Entry>,
}

impl Described {
    fn update(&mut self, trace: &Arc<CycleTrace>, current: Option<CurrentCall<'_>>) {
        let call = current.map(|it| (it.phase, it.index));
        if self.trace.as_ptr() == Arc::as_ptr(trace) && self.call == call {
            return;
        }

        let last_on_original = current.and_then(|it| it.so_far().rfind(|call| !call.is_on_copy()));
        let original = last_on_original.map_or(&trace.cycle_state, |call| &call.state);
        let calls = || current.into_iter().flat_map(CurrentCall::so_far);
        let on_copy = current.map(|it| it.call).filter(|call| call.is_on_copy());
        let last_clone = calls().rfind(|call| call.method == Method::Clone).map(|call| &call.result);

        let describe = |entry: StateEntry<'_>| {
            let id = entry.id();
            let plugin = entry.plugin();
            let is_copied = matches!(last_clone, Some(CallResult::Copied(all)) if all.contains(&plugin));
            let mut copies = on_copy.iter().flat_map(|call| call.state.entries());
            let copy = copies.find(|copy| is_copied && copy.id() == id).map(|copy| trace.describe(&copy));

            let has_stored = |position: usize| {
                let node = trace.nodes().get(position).map(|node| node.name());
                calls().any(|call| call.node_name() == node && call.written.contains(&id))
            };
            let original = match current {
                Some(current) if current.phase <= Phase::Filter => trace.describe_with(&entry, &has_stored),
                _ => trace.describe(&entry),
            };
            Entry { id, plugin, original, copy }
        };

        // Where only a few rows fit, they are the newest, and not those of plugins that have nothing to do.
        let mut entries: Vec<Entry> = original.entries().map(describe).collect();
        entries.retain(|entry| !entry.original.is_schedscope_only());
        entries.reverse();
        entries.sort_by_key(|entry| trace.cycle_state.skip_filter_plugins.contains(entry.plugin));

        *self = Self { trace: Arc::downgrade(trace), call, entries };
    }
}

#[derive(Default)]
pub(super) struct CycleStatePanel {
    n_before: Option<usize>,
    described: RefCell<Described>,
}

impl Panel for CycleStatePanel {
    fn body(&self, width: usize, is_expanded: bool, cx: &Cx<'_>) -> Body {
        let body = Body { name: "CycleState", ..Body::default() };
        let Some(trace) = &cx.view.scheduler.cycle else {
            return Body { summary: "each cycle starts with a new one".to_owned(), ..body };
        };
        let current = self.n_before.and_then(|n_before| CurrentCall::at(n_before, cx));
        if current.is_some_and(|it| it.phase == Phase::Pop) {
            return Body { summary: "none while the pod is in the queue".to_owned(), ..body };
        }

        let mut described = self.described.borrow_mut();
        described.update(trace, current);
        let entries = &described.entries;

        let log = call_log(cx);
        let counts =
            log.map(|log| current.map_or_else(|| log.counts(), |it| log.counts_until(it.phase, it.index)));

        let has_copy = current.is_some_and(|it| it.call.is_on_copy());
        let columns = match (has_copy, &counts) {
            (true, _) => &COLUMNS_OF_COPY[..],
            (false, Some(_)) => &COLUMNS[..],
            (false, None) => &COLUMNS[..2],
        };
        let counts = counts.unwrap_or_default();
        let of_plugins = entries.iter().map(|it| cells(it, &counts, has_copy, cx));
        let (heading, mut lines) = table(columns, of_plugins.chain([initial_cells(has_copy, cx)]), width, cx);
        let initial = lines.pop().map(|line| line.changed(trace.phases.last() == Phase::Pop));

        let last_phase = log.and_then(|log| log.phases.get(&trace.phases.last()));
        let mut rows = Vec::new();
        for (entry, line) in entries.iter().zip(lines) {
            let (is_written, is_read) = match current {
                Some(it) => (it.call.written.contains(&entry.id), it.call.read.contains(&entry.id)),
                None => (last_phase.is_some_and(|it| it.counts.writers(entry.id).next().is_some()), false),
            };
            let is_for_score = counts.writers(entry.id).next() == Some(Method::PreScore);
            let phase = if is_for_score { Phase::PreScore } else { Phase::PreFilter };
            let subject = Subject::Plugin { plugin: entry.plugin.into(), phase };
            rows.push(line.of(subject.clone()).changed(is_written));

            if is_expanded || current.is_some() && (is_written || is_read || entry.copy.is_some()) {
                let contents = contents(entry, current.is_some() && !is_expanded, cx);
                rows.extend(contents.into_iter().map(|row| row.of(subject.clone())));
            }
        }
        rows.extend(initial);

        let notes = skips(trace, current, width, cx);
        Body { summary: summary(trace, entries, current), heading: vec![heading], rows, notes, ..body }
    }

    fn follow_call(&mut self, n_before: Option<usize>) {
        self.n_before = n_before;
    }
}

fn summary(trace: &CycleTrace, entries: &[Entry], current: Option<CurrentCall<'_>>) -> String {
    // One key is the scheduler's own.
    let n_keys = entries.len() + 1;
    let keys = counted(n_keys, "key");
    match current.map(|it| it.call) {
        Some(call) if call.is_on_copy() => {
            let n_copied = entries.iter().filter(|entry| entry.copy.is_some()).count();
            let node = call.node_name().map_or("", |name| &**name);
            format!("a copy for {node}: {n_copied} copied, {} shared", n_keys - n_copied)
        }
        Some(call) => format!("{keys} after this {}", call.method),
        None if trace.phases.is_over() => format!("discarded when the cycle ended, with {keys}"),
        None => format!("{keys} after {}", trace.phases.last()),
    }
}

fn cells(entry: &Entry, counts: &CallCounts, has_copy: bool, cx: &Cx<'_>) -> Vec<Cell> {
    let text = |text: &str, role| cell(text, cx.theme.style(role));
    let writers: Vec<&str> = counts.writers(entry.id).map(Method::as_str).collect();
    let readers = counts.readers(entry.id).map(|(method, n)| format!("{method} {}{n}", cx.glyphs.times));
    vec![
        text(&entry.original.key, Role::Name),
        text(&entry.original.summary, Role::Text),
        match &entry.copy {
            Some(copy) => text(&format!("copied: {}", copy.summary), Role::Accent),
            None if has_copy => text("shared", Role::Muted),
            None => text(&writers.join(","), Role::Muted),
        },
        text(&readers.collect::<Vec<_>>().join(", "), Role::Number),
    ]
}

/// Returns the cells of the entry that every CycleState starts with.
fn initial_cells(has_copy: bool, cx: &Cx<'_>) -> Vec<Cell> {
    let StateDescription { key, summary, .. } = StateDescription::pods_to_activate();
    let origin = if has_copy { "shared" } else { Phase::Pop.as_str() };
    let texts = [(&*key, Role::Name), (&summary, Role::Text), (origin, Role::Muted), ("", Role::Number)];
    texts.map(|(text, role)| cell(text, cx.theme.style(role))).into()
}

fn value_of(row: &StateRow) -> String {
    row.count
        .map_or_else(|| row.value.clone(), |count| format!("{count} {}", row.value).trim_end().to_owned())
}

/// Returns the lines of an entry. Where a copy differs, they have both values. If `is_brief`, the other lines of a
/// copy are omitted. An entry whose fields are all empty has none.
fn contents(entry: &Entry, is_brief: bool, cx: &Cx<'_>) -> Vec<PanelRow> {
    let shown = entry.copy.as_ref().unwrap_or(&entry.original);
    let rows = &shown.rows;
    let mut originals: BTreeMap<Vec<&str>, &StateRow> =
        if entry.copy.is_some() { entry.original.paths().collect() } else { BTreeMap::new() };

    let label_of = |row: &StateRow| format!("{}{}", "  ".repeat(row.depth + 1), text::clean(&row.label));
    let label_width =
        rows.iter().map(|row| text::width(&label_of(row))).max().unwrap_or(0).min(LABEL_WIDTH_MAX);
    let highest = rows.iter().filter_map(|row| row.count).max().unwrap_or(0);

    let mut changes = Vec::new();
    let mut lines = Vec::new();
    let mut add_change = |path: &[&str], before: Option<&StateRow>, after: Option<&StateRow>| {
        let [before, after] = [before, after].map(|row| row.map_or_else(|| "none".to_owned(), value_of));
        let label = span(format!("  {}  ", path.join(" ")), Role::Label, cx);
        let values = span(format!("{before} {} {after}", cx.glyphs.arrow), Role::Accent, cx);
        changes.push(PanelRow::new(vec![label, values]));
    };

    for (path, row) in shown.paths() {
        let original = originals.remove(&path);
        if entry.copy.is_some() && original != Some(row) {
            add_change(&path, original, Some(row));
        }

        let label = label_of(row);
        let padding = " ".repeat(label_width.saturating_sub(text::width(&label)) + 2);
        let mut spans = vec![span(label + &padding, Role::Label, cx)];
        if let Some(count) = row.count {
            spans.extend(bar::spans(BAR_WIDTH, count, highest.max(1), Role::BarUsed, cx));
            spans.push(Span::raw(" "));
        }
        spans.push(span(value_of(row), Role::Text, cx));
        lines.push(PanelRow::new(Line::from(spans)));
    }
    for (path, row) in &originals {
        add_change(path, Some(*row), None);
    }

    let is_empty = rows.iter().all(|row| row.value == "none");
    if !is_empty && (!is_brief || entry.copy.is_none()) {
        changes.append(&mut lines);
    }
    changes
}

/// Returns the lines of the plugins that have returned Skip, which the CycleState stores beside its entries.
fn skips(trace: &CycleTrace, current: Option<CurrentCall<'_>>, width: usize, cx: &Cx<'_>) -> Vec<PanelRow> {
    let sets = [
        ("SkipFilterPlugins  ", Phase::PreFilter, Method::PreFilter),
        ("SkipScorePlugins   ", Phase::PreScore, Method::PreScore),
    ];

    let line = |(label, phase, method): (&str, Phase, Method)| {
        let is_skip = |result: &CallResult| matches!(result, CallResult::Status(status) if status.is_skip());
        let plugins: Vec<&str> = match current {
            Some(current) => {
                let calls = current.so_far().filter(|call| call.method == method && is_skip(&call.result));
                calls.filter_map(|call| call.plugin).collect()
            }
            None => {
                trace.verdicts(phase).iter().filter(|it| it.status.is_skip()).map(|it| it.plugin).collect()
            }
        };
        if plugins.is_empty() {
            return None;
        }

        let is_changed = current
            .map_or(trace.phases.last() == phase, |it| it.call.method == method && is_skip(&it.call.result));
        let names = names::plugins(&plugins, width.saturating_sub(label.len()));
        let spans = vec![span(label, Role::Label, cx), span(names, Role::Muted, cx)];
        Some(PanelRow::new(spans).changed(is_changed))
    };

    sets.into_iter().filter_map(line).collect()
}
