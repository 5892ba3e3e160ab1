//! The panel that shows the queue's heaps side by side, with the backoff of each pod and the in-flight events.

use std::collections::BTreeSet;

use ratatui::text::{Line, Span};

use schedscope_analysis::traces;
use schedscope_analysis::wording::{counted, listed};
use schedscope_api::time::{go_duration, human_duration};
use schedscope_api::{Duration, Str, Time};
use schedscope_scheduler::internals::{
    Backoff, Heap, HeapName, InFlightEntry, Internals, QueueEntry, QueueInternals,
};

use super::panel::{Body, Panel, PanelRow, labeled, span, table};
use crate::panes::{Cx, Subject, names};
use crate::theme::Role;
use crate::widgets::grid::{Cell, GridColumn, cell, spans};
use crate::widgets::short_names::ShortNames;
use crate::widgets::{bar, text};

const COLUMNS: [GridColumn; 6] = [
    GridColumn::name("POD"),
    GridColumn::right("PRIO").optional(2),
    GridColumn::right("ATTEMPTS"),
    GridColumn::right("INITIAL"),
    GridColumn::right("TIMESTAMP"),
    GridColumn::left("BACKOFF"),
];
/// Maximum number of pods below the name of a heap.
const N_STACKED: usize = 3;
/// The width of a large screen, which has room for twice as many.
const LARGE_FROM: usize = 160;
/// The width of the bar of a backoff.
const BAR: u16 = 4;
/// The width from which the column of a heap has room for bars and labels.
const WIDE_FROM: usize = 21;

const NAME: &str = "Queue";

pub(super) struct QueuePanel;

impl Panel for QueuePanel {
    fn body(&self, width: usize, is_expanded: bool, cx: &Cx<'_>) -> Body {
        let Some(internals) = &cx.view.internals else { return Body::waiting(NAME) };
        let queue = &internals.queue;
        let entries: Vec<&QueueEntry> = queue.heaps.iter().flat_map(|heap| &heap.first).collect();

        let mut body = Body { name: NAME, summary: summary(queue), ..Body::default() };
        body.heading = heaps(queue, width, is_expanded, cx);
        body.notes = in_flight(internals, width, is_expanded, cx);

        if is_expanded && !entries.is_empty() {
            let (heading, lines) = table(&COLUMNS, entries.iter().map(|entry| cells(entry, cx)), width, cx);
            let row = |(line, entry): (PanelRow, &&QueueEntry)| {
                line.of(Subject::Pod(entry.info.pod().key())).changed(has_moved(entry, cx))
            };
            body.heading.push(heading);
            body.rows = lines.into_iter().zip(&entries).map(row).collect();

            let is_backoff = |heap: &Heap| matches!(heap.name, HeapName::Backoff | HeapName::ErrorBackoff);
            if queue.heaps.iter().any(|heap| is_backoff(heap) && heap.len > 0) {
                let text = "A pod leaves its backoff heap at the first whole second after its backoff.";
                body.notes.push(PanelRow::new(span(text, Role::Muted, cx)));
            }
            let n_pods: usize = queue.heaps.iter().map(|heap| heap.len).sum();
            if entries.len() < n_pods {
                let text = format!("The first {} of {}", entries.len(), counted(n_pods, "pod"));
                body.notes.push(PanelRow::new(span(text, Role::Muted, cx)));
            }
        }

        body
    }

    fn details(&self, subject: &Subject, cx: &Cx<'_>) -> Vec<Line<'static>> {
        let heaps = cx.view.internals.iter().flat_map(|internals| &internals.queue.heaps);
        let mut entries = heaps.flat_map(|heap| &heap.first);
        let Some(entry) = entries.find(|it| subject.pod() == Some(&it.info.pod().key())) else {
            return Vec::new();
        };

        let info = &entry.info;
        let statuses = [
            ("Unschedulable", &info.unschedulable_plugins, "a Queue hint leads to backoff"),
            ("Pending", &info.pending_plugins, "a Queue hint skips backoff"),
        ];
        if statuses.iter().all(|(_, plugins, _)| plugins.is_empty()) {
            let n_errors = info.consecutive_errors_count;
            if n_errors == 0 {
                return Vec::new();
            }
            let errors = format!("{n_errors} in a row: backs off without waiting for an event");
            return vec![labeled("  Error", errors, cx)];
        }

        let line = |(status, plugins, effect): (&str, &BTreeSet<Str>, &str)| {
            let plugins: Vec<&Str> = plugins.iter().collect();
            labeled(&format!("  {status:<13}"), format!("{}: {effect}", listed(&plugins, 3)), cx)
        };
        statuses.into_iter().filter(|(_, plugins, _)| !plugins.is_empty()).map(line).collect()
    }
}

/// Returns whether the last step moved the pod. Before the first, every pod has only been added.
fn has_moved(entry: &QueueEntry, cx: &Cx<'_>) -> bool {
    entry.has_moved && cx.view.scheduler.cycle.is_some()
}

fn summary(queue: &QueueInternals) -> String {
    match queue.next_pop() {
        Some((HeapName::Active, entry)) => format!("next pop: {}", entry.info.pod().key()),
        Some((heap, entry)) => format!("next pop: {} from {heap} (activeQ is empty)", entry.info.pod().key()),
        None if queue.heaps.iter().all(|heap| heap.len == 0) => "empty".to_owned(),
        None => "no pod can be popped".to_owned(),
    }
}

/// Draws each heap as a column with its first pods.
fn heaps(queue: &QueueInternals, width: usize, is_expanded: bool, cx: &Cx<'_>) -> Vec<PanelRow> {
    let column = (width + 1) / queue.heaps.len().max(1);
    let across = |cell: &dyn Fn(&Heap) -> Line<'static>| {
        let last = queue.heaps.len().saturating_sub(1);
        let fitted = queue.heaps.iter().enumerate().flat_map(|(index, heap)| {
            let gap = (index < last).then(|| Span::raw(" "));
            text::fit_line(&cell(heap), column.saturating_sub(1), cx.glyphs).into_iter().chain(gap)
        });
        PanelRow::new(fitted.collect::<Vec<_>>())
    };

    let mut lines = vec![across(&|heap| {
        let role = match heap.name {
            HeapName::Active => Role::QueueActive,
            HeapName::Backoff | HeapName::ErrorBackoff => Role::QueueBackoff,
            HeapName::Unschedulable => Role::QueueUnschedulable,
        };
        span(heap.name.as_str(), role, cx).into()
    })];

    let max_depth = if width >= LARGE_FROM { 2 * N_STACKED } else { N_STACKED };
    let depth = queue.heaps.iter().map(|heap| heap.len).max().unwrap_or(0).clamp(1, max_depth);
    for rank in 0..depth {
        let is_changed =
            queue.heaps.iter().filter_map(|heap| heap.first.get(rank)).any(|it| has_moved(it, cx));
        let line = across(&|heap| match heap.first.get(rank) {
            Some(_) if rank + 1 == depth && heap.len > depth => {
                span(format!("{} {} more", cx.glyphs.ellipsis, heap.len - rank), Role::Muted, cx).into()
            }
            Some(entry) => {
                let is_next = rank == 0 && queue.next_pop().is_some_and(|(name, _)| name == heap.name);
                stacked(heap, entry, is_next, column.saturating_sub(2), cx)
            }
            None if rank == 0 => span("(empty)", Role::Muted, cx).into(),
            None => Line::default(),
        });
        lines.push(line.changed(is_changed));
    }

    let rule = |heap: &Heap| match heap.name {
        HeapName::Active => "by QueueSort",
        HeapName::Backoff if queue.pops_from_backoff => "popped when idle",
        HeapName::Backoff | HeapName::ErrorBackoff => "never popped early",
        HeapName::Unschedulable => "waits for events",
    };
    if is_expanded || depth < N_STACKED {
        lines.push(across(&|heap| span(rule(heap), Role::Muted, cx).into()));
    }
    lines
}

/// Draws a pod in its heap, with the time until it leaves by itself.
fn stacked(heap: &Heap, entry: &QueueEntry, is_next: bool, width: usize, cx: &Cx<'_>) -> Line<'static> {
    let left = |end: Time| end.saturating_since(cx.view.scheduler.now);
    let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    let is_wide = width >= WIDE_FROM;

    let mut after = Vec::new();
    match (heap.name, entry.flush_at) {
        (HeapName::Backoff | HeapName::ErrorBackoff, _) => {
            let end = traces::backoff_end(entry.info.backoff_expiration);
            if is_wide {
                let whole = millis(end.saturating_since(entry.info.timestamp));
                after.push(Span::raw(" "));
                after.extend(bar::spans(BAR, millis(left(end)), whole, Role::BarUsed, cx));
            }
            after.push(span(format!(" {}", human_duration(left(end))), Role::Number, cx));
        }
        (HeapName::Unschedulable, _) if entry.info.is_gated() => {
            after.push(span(" gated", Role::QueueGated, cx))
        }
        (_, Some(flush)) => {
            let label = if is_wide { " flush" } else { "" };
            after.push(span(format!("{label} {}", human_duration(left(flush))), Role::Muted, cx));
        }
        (_, None) => {}
    }

    let marker = span(if is_next { cx.glyphs.next } else { "" }, Role::Accent, cx);
    let available = width.saturating_sub(marker.width() + after.iter().map(Span::width).sum::<usize>());
    let name_of = |entry: &QueueEntry| text::clean(&entry.info.pod().metadata.name).into_owned();
    let names = ShortNames::new(heap.first.iter().map(name_of), available.max(width / 2));
    let name = span(names.text(&name_of(entry), cx.glyphs), Role::Name, cx);
    Line::from([vec![marker, name], after].concat())
}

fn cells(entry: &QueueEntry, cx: &Cx<'_>) -> Vec<Cell> {
    let info = &entry.info;
    let number = |text: String| cell(text, cx.theme.style(Role::Number));
    let ago = |at: Time| format!("{} ago", human_duration(cx.view.scheduler.now.saturating_since(at)));
    vec![
        spans(names::pod(&info.pod().key(), cx)),
        number(names::priority(info.pod().priority())),
        number(info.attempts.to_string()),
        number(info.initial_attempt_timestamp.map_or("-".to_owned(), ago)),
        number(ago(info.timestamp)),
        cell(calculation(entry.backoff, cx), cx.theme.style(Role::Text)),
    ]
}

fn calculation(backoff: Backoff, cx: &Cx<'_>) -> String {
    let Some(doublings) = backoff.failures.checked_sub(1) else { return "none".to_owned() };
    let [initial, max, delay] = [backoff.initial, backoff.max, backoff.delay()].map(go_duration);
    format!("min({initial} {} 2^{doublings}, {max}) = {delay}", cx.glyphs.times)
}

/// Draws the pops and events in their order. If they do not fit, the oldest are counted instead.
fn in_flight(internals: &Internals, width: usize, is_expanded: bool, cx: &Cx<'_>) -> Vec<PanelRow> {
    let queue = &internals.queue;
    if queue.in_flight.is_empty() {
        return vec![PanelRow::new(labeled("in flight", "no pod, so no event is kept", cx))];
    }

    let describe = |entry: &InFlightEntry| match entry {
        InFlightEntry::Pod(pod) => format!("{} popped", pod.name),
        InFlightEntry::Event(event, Some(object)) => format!("{} {}", event.label(), object.name),
        InFlightEntry::Event(event, None) => event.label(),
    };
    let entries: Vec<String> = queue.in_flight.iter().map(describe).collect();
    let line = |start: usize| {
        let n_older = queue.n_in_flight - (entries.len() - start);
        let older = (n_older > 0).then(|| format!("{n_older} older"));
        let parts: Vec<&str> =
            older.iter().chain(&entries[start..]).map(String::as_str).chain(["now"]).collect();
        labeled("in flight", parts.join(&format!(" {} ", cx.glyphs.arrow)), cx)
    };

    // The line shows as many of the newest entries as fit, and at least one.
    let last = entries.len() - 1;
    let start = (0..last).rev().take_while(|start| text::line_width(&line(*start)) <= width).last();

    let has_events = queue.in_flight.iter().any(|entry| matches!(entry, InFlightEntry::Event(..)));
    let mut recent =
        internals.watch_events.iter().filter(|it| it.number > internals.step_start.n_watch_events);
    let is_changed = recent.any(|it| it.queue_after.in_flight_events > it.queue_before.in_flight_events);

    let mut lines = vec![PanelRow::new(line(start.unwrap_or(last))).changed(is_changed)];
    if has_events || is_expanded {
        let rule = "If an attempt fails, the events after its pop are replayed.";
        lines.push(PanelRow::new(span(format!("{:11}{rule}", ""), Role::Muted, cx)));
    }
    lines
}
