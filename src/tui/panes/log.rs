//! The log pane: Kubernetes Events, queue moves and the program's own log lines in chronological order.
//!
//! The lines about the cluster come from the view, so they are those of its branch up to its position. Timestamps are
//! in session time. A program log line gets the session time at which the console received it.
//! Warning Events and the selected entry are wrapped; the others are truncated to one line.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_analysis::traces::DecisionMode;
use schedscope_api::objects::Labels;
use schedscope_api::{NamespacedName, Time};
use schedscope_recording::SavedPane;
use schedscope_sandbox::controllers::ControllerEvent;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::{CycleSummary, ObjectEvent, QueueMoveRecord};

use super::find::Find;
use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject, names, predicted};
use crate::action::{Action, Context};
use crate::log_lines::{LogLevel, LogLine};
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell, spans};
use crate::widgets::table::{Item, Rows, Table};
use crate::widgets::text;

/// Maximum number of further lines of a warning that is not selected.
const WARNING_LINES: usize = 3;
const COLUMNS: [GridColumn; 3] = [
    GridColumn::left("TIME"),
    GridColumn::left("TYPE").with_min_width(7).optional(1),
    GridColumn::message("MESSAGE", 81),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Attempt,
    Move,
    Event,
    SchedulerError,
    Controller,
    Program,
}

/// Which lines are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
enum Mode {
    /// Events, moves and the program's lines.
    #[default]
    All,
    Events,
    Moves,
    Attempts,
    Program,
}

impl Mode {
    const ALL: [Self; 5] = [Self::All, Self::Events, Self::Moves, Self::Attempts, Self::Program];

    fn as_str(self) -> &'static str {
        self.into()
    }

    const fn shows(self, kind: Kind) -> bool {
        match self {
            Self::All => !matches!(kind, Kind::Attempt),
            Self::Events => matches!(kind, Kind::Event),
            Self::Moves => matches!(kind, Kind::Move),
            Self::Attempts => matches!(kind, Kind::Attempt),
            Self::Program => matches!(kind, Kind::SchedulerError | Kind::Controller | Kind::Program),
        }
    }

    fn next(self) -> Self {
        let at = Self::ALL.iter().position(|mode| *mode == self).unwrap_or_default();
        Self::ALL[(at + 1) % Self::ALL.len()]
    }
}

/// What a line reports.
#[derive(Clone, Copy)]
enum Source<'v> {
    Attempt(&'v CycleSummary),
    Move(&'v QueueMoveRecord),
    Event(&'v ObjectEvent),
    SchedulerError(&'v str),
    Controller(&'v ControllerEvent),
    Program(&'v LogLine),
}

impl<'v> Source<'v> {
    const fn pod(self) -> Option<&'v NamespacedName> {
        match self {
            Self::Attempt(line) => Some(&line.pod),
            Self::Move(line) => Some(&line.pod),
            Self::Event(event) => Some(&event.regarding),
            Self::SchedulerError(_) | Self::Controller(_) | Self::Program(_) => None,
        }
    }

    fn subject(self) -> Option<Subject> {
        match self {
            Self::Attempt(line) => Some(Subject::Attempt(line.number)),
            Self::Move(line) => Some(Subject::Pod(line.pod.clone())),
            Self::Event(event) => Some(Subject::Event(Box::new(event.clone()))),
            Self::SchedulerError(_) | Self::Controller(_) | Self::Program(_) => None,
        }
    }

    fn parts(self, cx: &Cx<'_>) -> Parts {
        let name = |pod: &NamespacedName| (pod.to_string(), Role::Name);
        match self {
            Self::Attempt(line) => {
                let outcome = outcome_text(&line.outcome, predicted::cycle_decision(line.number, cx));
                let number = (format!("#{}", line.number), Role::Muted);
                (
                    ("attempt", Role::QueueActive),
                    vec![number, name(&line.pod), (outcome, outcome_role(&line.outcome))],
                )
            }
            Self::Move(line) => {
                (("move", Role::QueueBackoff), vec![name(&line.pod), (line.text.to_string(), Role::Text)])
            }
            Self::Event(event) => {
                let role = if event.type_ == "Warning" { Role::Warning } else { Role::StatusSuccess };
                let note = (predicted::note(event, cx), Role::Text);
                (("event", role), vec![(event.reason.to_owned(), role), name(&event.regarding), note])
            }
            Self::SchedulerError(error) => log_line_parts(LogLevel::Warn, error.to_owned(), "scheduler"),
            Self::Controller(event) => {
                let level = if event.is_warning { LogLevel::Warn } else { LogLevel::Info };
                log_line_parts(level, event.to_string(), "sandbox")
            }
            Self::Program(line) => log_line_parts(line.level, line.text.clone(), &line.target),
        }
    }
}

/// The cell of the TYPE column, and the words of the message.
type Parts = ((&'static str, Role), Vec<(String, Role)>);

fn log_line_parts(level: LogLevel, text: String, target: &str) -> Parts {
    let (level, role) = match level {
        LogLevel::Trace => ("trace", Role::LogTrace),
        LogLevel::Debug => ("debug", Role::LogDebug),
        LogLevel::Info => ("info", Role::LogInfo),
        LogLevel::Warn => ("warn", Role::LogWarn),
        LogLevel::Error => ("error", Role::LogError),
    };
    ((level, role), vec![(text, role), (format!(" {target}"), Role::Muted)])
}

/// The time and kind of a line, and its ordinal among those with the same.
type Key = (Time, Kind, usize);

struct Entry<'v> {
    key: Key,
    source: Source<'v>,
}

impl Item for Entry<'_> {
    type Key = Key;

    fn key(&self) -> Key {
        self.key
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let style = |role| cx.theme.style(role);
        let secs = cx.view.elapsed.saturating_sub(cx.view.now.saturating_since(self.key.0)).as_secs();
        let time = format!("{:02}:{:02}:{:02}", secs / 3600, secs / 60 % 60, secs % 60);
        let ((kind, role), parts) = self.source.parts(cx);
        let parts =
            parts.into_iter().flat_map(|(part, role)| [Span::raw(" "), text::span(part, style(role))]);
        let message = spans(parts.skip(1).collect::<Vec<_>>());
        let is_warning = matches!(self.source, Source::Event(event) if event.type_ == "Warning");
        Row::new(vec![cell(time, style(Role::Muted)).ranked(secs), cell(kind, style(role)), message])
            .wrapped(if is_warning { WARNING_LINES } else { 0 })
    }

    fn labels<'a>(&'a self, cx: &Cx<'a>) -> Option<&'a Labels> {
        names::pod_labels(self.source.pod()?, cx)
    }

    fn has_match(&self, find: &Find, _cx: &Cx<'_>) -> bool {
        self.source.pod().is_some_and(|pod| find.is_in(&pod.to_string()))
            || match self.source {
                Source::Attempt(line) => find.is_in(&outcome_text(&line.outcome, DecisionMode::Applied)),
                Source::Move(line) => find.is_in(&line.text),
                Source::Event(event) => find.is_in(event.reason) || find.is_in(&event.note),
                Source::SchedulerError(error) => find.is_in(error) || find.is_in("scheduler"),
                Source::Controller(event) => find.is_in(&event.to_string()) || find.is_in("sandbox"),
                Source::Program(line) => find.is_in(&line.text) || find.is_in(&line.target),
            }
    }
}

/// The log pane.
#[derive(Debug)]
pub struct LogPane {
    table: Table<Key>,
    mode: Mode,
    /// Whether the newest line stays selected, unless the lines are sorted.
    is_following: bool,
}

impl Default for LogPane {
    fn default() -> Self {
        Self { table: Table::default(), mode: Mode::All, is_following: true }
    }
}

impl LogPane {
    /// Creates a pane in the default mode that follows the newest line.
    pub fn new() -> Self {
        Self::default()
    }

    fn entries<'v>(&self, cx: &Cx<'v>) -> Vec<Entry<'v>> {
        let view = &cx.view.scheduler;
        let mut entries = Vec::new();
        let mut add = |kind: Kind, lines: &mut dyn Iterator<Item = (Time, Source<'v>)>| {
            if !self.mode.shows(kind) {
                return;
            }

            // The last part of a key distinguishes the entries of one kind that have the same time.
            let mut key = (Time::ZERO, kind, 0);
            for (at, source) in lines {
                key = (at, kind, if at == key.0 { key.2 + 1 } else { 0 });
                entries.push(Entry { key, source });
            }
        };

        add(Kind::Attempt, &mut view.history.iter().map(|line| (line.started, Source::Attempt(line))));
        add(Kind::Move, &mut view.moves.iter().map(|line| (line.at, Source::Move(line))));
        add(Kind::Event, &mut view.events.iter().map(|event| (event.at, Source::Event(event))));
        add(
            Kind::SchedulerError,
            &mut view.errors.iter().map(|(at, error)| (*at, Source::SchedulerError(error))),
        );
        let of_controllers = cx.view.controller_log.events().iter();
        add(Kind::Controller, &mut of_controllers.map(|event| (event.at, Source::Controller(event))));
        let of_program = cx.log.lines.iter().filter(|line| line.seen <= view.now);
        add(Kind::Program, &mut of_program.map(|line| (line.seen, Source::Program(line))));

        // Each list is already sorted, so this is a merge. At equal times, causes sort before their effects.
        entries.sort_by_key(|entry| (entry.key.0, entry.key.1));
        entries
    }

    const fn follows(&self) -> bool {
        self.is_following && self.table.query.sort.is_none()
    }

    fn rows<'v>(&mut self, cx: &Cx<'v>) -> Rows<Entry<'v>> {
        let rows = self.table.arrange(self.entries(cx), cx);
        if self.follows() {
            self.table.handle(Action::SelectLast, &rows);
        }
        rows
    }

    fn is_at_end(&self) -> bool {
        self.table.cursor.index().is_some_and(|index| index + 1 == self.table.cursor.n_rows())
    }
}

impl Pane for LogPane {
    fn id(&self) -> PaneId {
        PaneId::Log
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let muted = cx.theme.style(Role::Muted);
        let dot = cx.glyphs.dot;
        let mut parts = format!(" {dot} {}", self.mode.as_str());
        if self.follows() {
            parts.push_str(&format!(" {dot} following"));
        }
        let mut spans = vec![Span::raw("log"), Span::styled(parts, muted)];
        spans.extend(predicted::history_mark(cx));
        let n_dropped = cx.view.scheduler.n_dropped.saturating_add(cx.log.n_dropped);
        if n_dropped > 0 {
            let dropped = format!(" {dot} {n_dropped} old lines dropped");
            spans.push(Span::styled(dropped, cx.theme.style(Role::Warning)));
        }
        Line::from(spans)
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        let view = &cx.view.scheduler;
        let is_empty = view.history.is_empty() && view.moves.is_empty() && view.events.is_empty();
        let has_log_lines = !(view.errors.is_empty()
            && cx.view.controller_log.events().is_empty()
            && cx.log.lines.is_empty());
        if is_empty && !has_log_lines { Content::Empty("empty") } else { Content::Fill }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Log, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        match action {
            Action::ToggleFollow => self.is_following = !self.is_following,
            Action::NextMode => self.mode = self.mode.next(),
            Action::Open => {
                let open = |subject| Outcome::Request(Request::OpenDetails(subject));
                return self.selected(cx).map_or(Outcome::Changed, open);
            }
            _ if self.table.handle(action, &rows) => {
                self.is_following = self.is_at_end()
                    && matches!(action, Action::SelectNext | Action::SelectLast | Action::PageDown);
            }
            _ => return Outcome::Ignored,
        }
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let rows = self.rows(cx);
        let mut if_empty = empty_message(self.mode).to_owned();
        if self.mode == Mode::All && rows.is_empty() {
            if_empty.push_str(&format!(" Press {} for a whole cycle.", cx.key(Action::StepCycle)));
        }
        self.table.render(area, buf, (&COLUMNS, &rows), &if_empty, cx);
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        let is_hit = self.table.hit(position, &rows);
        if is_hit {
            self.is_following = self.is_at_end();
        }
        Outcome::changed_if(is_hit)
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        SavedPane::in_mode(self.mode.as_str())
    }

    fn restore(&mut self, saved: &SavedPane, _cx: &Cx<'_>) {
        self.mode = saved.mode.parse().unwrap_or_default();
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn selected(&self, cx: &Cx<'_>) -> Option<Subject> {
        let key = self.table.cursor.key()?;
        let mut entries = self.entries(cx).into_iter().filter(|entry| entry.key == *key);
        let find = &self.table.query.find;
        let is_shown =
            |entry: &Entry<'_>| find.matches_object(|| entry.labels(cx), || entry.has_match(find, cx));
        entries.find(is_shown)?.source.subject()
    }
}

const fn empty_message(mode: Mode) -> &'static str {
    match mode {
        Mode::All => "Nothing has happened yet.",
        Mode::Events => "No Event has been written yet.",
        Mode::Moves => "No pod has moved between queues yet.",
        Mode::Attempts => "No scheduling attempts yet.",
        Mode::Program => "No log messages yet.",
    }
}

pub(crate) fn outcome_text(outcome: &CycleOutcome, decision: DecisionMode) -> String {
    let is_predicted = decision == DecisionMode::Predicted;
    match outcome {
        CycleOutcome::InProgress => String::from("in progress"),
        CycleOutcome::Tried { node } => format!("fits on {node}"),
        CycleOutcome::Waiting { node } => format!("waiting at Permit for {node}"),
        CycleOutcome::Binding { node } if is_predicted => format!("would be bound to {node}"),
        CycleOutcome::Bound { node } if is_predicted => format!("would bind to {node}"),
        CycleOutcome::Binding { node } => format!("being bound to {node}"),
        CycleOutcome::Bound { node } => format!("bound to {node}"),
        CycleOutcome::ResizeFits { node } => format!("resize fits on {node}"),
        CycleOutcome::Unschedulable { .. } if is_predicted => {
            format!("would be {}", outcome_text(outcome, DecisionMode::Applied))
        }
        CycleOutcome::Unschedulable { message, nominated_node: Some(node) } => {
            format!("nominated to {node}: {message}")
        }
        CycleOutcome::Unschedulable { message, nominated_node: None } => format!("unschedulable: {message}"),
        CycleOutcome::Error { message, .. } if is_predicted => format!("would fail: {message}"),
        CycleOutcome::Error { message, .. } => format!("error: {message}"),
        CycleOutcome::Abandoned => String::from("abandoned: the scheduler restarted"),
        CycleOutcome::Skipped { reason } => format!("skipped: {reason}"),
    }
}

pub(super) const fn outcome_role(outcome: &CycleOutcome) -> Role {
    match outcome {
        CycleOutcome::Bound { .. } | CycleOutcome::ResizeFits { .. } => Role::StatusSuccess,
        CycleOutcome::Unschedulable { .. } => Role::StatusUnschedulable,
        CycleOutcome::Error { .. } => Role::StatusError,
        CycleOutcome::Waiting { .. } => Role::StatusWait,
        CycleOutcome::Abandoned => Role::Warning,
        CycleOutcome::InProgress
        | CycleOutcome::Tried { .. }
        | CycleOutcome::Binding { .. }
        | CycleOutcome::Skipped { .. } => Role::Text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prediction_is_never_described_as_bound() {
        let text = |outcome| outcome_text(&outcome, DecisionMode::Predicted);
        assert_eq!(text(CycleOutcome::Bound { node: "a-1".into() }), "would bind to a-1");
        assert_eq!(text(CycleOutcome::Binding { node: "a-1".into() }), "would be bound to a-1");
    }
}
