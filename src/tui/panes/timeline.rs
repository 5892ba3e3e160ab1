//! The timeline pane: scheduling cycles, failures and preemptions over time, with markers and the current
//! position.
//!
//! The axis is simulated time, or operation order when time is uninformative: cycles that the user stepped
//! through are microseconds apart.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::Duration;
use schedscope_api::time::human_duration;
use schedscope_debugger::recorded::Ending;
use schedscope_debugger::search::SeekTo;
use schedscope_debugger::timeline::{Bin, Timeline, TimelineMark};
use schedscope_session::{Command, NavigateCommand};

use super::{Content, Cx, Outcome, Pane, PaneId, Request};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::{frame, table, text};

/// Minimum span of simulated time for defaulting to the time axis.
const TIME_MIN: Duration = Duration::from_secs(1);
/// Height of the strip in rows.
const STRIP: u16 = 3;
/// With at most this many rows below the strip, only the nearest marker is shown.
const NEAREST: u16 = 4;

/// The horizontal axis of the strip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Axis {
    Time,
    Order,
}

/// The timeline pane.
#[derive(Debug, Default)]
pub struct TimelinePane {
    /// The axis that the user selected, or `None` to choose automatically.
    axis: Option<Axis>,
    cursor: Cursor<usize>,
    filter: Option<String>,
    strip: Rect,
    list: Rect,
    /// The mark index of each row of the list.
    rows: Vec<usize>,
}

impl TimelinePane {
    /// Creates the pane with no selection.
    pub fn new() -> Self {
        Self::default()
    }

    fn axis(&self, timeline: &Timeline) -> Axis {
        self.axis.unwrap_or(if timeline.end.saturating_sub(timeline.begin) < TIME_MIN {
            Axis::Order
        } else {
            Axis::Time
        })
    }

    fn marks<'t>(&self, timeline: &'t Timeline) -> Vec<&'t TimelineMark> {
        let is_match = |mark: &&TimelineMark| {
            self.filter.as_ref().is_none_or(|filter| mark.text.to_lowercase().contains(filter))
        };
        timeline.marks.iter().filter(is_match).collect()
    }

    /// Seeks by the given number of strip columns.
    fn seek_by(&self, columns: isize, cx: &Cx<'_>) -> Outcome {
        let position = &cx.view.position;
        let step = (position.end / usize::from(self.strip.width.max(1))).max(1);
        let step = isize::try_from(step).unwrap_or(1);
        let to = position.index.saturating_add_signed(columns.saturating_mul(step)).min(position.end);
        seek(to)
    }

    fn draw_strip(&self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let timeline = &cx.view.timeline;
        let columns = Columns { timeline, axis: self.axis(timeline), width: usize::from(area.width) };
        let bins = columns.bins();
        let max_attempts = bins.iter().map(|bin| bin.attempts).max().unwrap_or(0);
        let current = columns.current_column(cx);
        let scanned = columns.first_unscanned();
        for (i, bin) in bins.iter().enumerate() {
            let Ok(x) = u16::try_from(i).map(|i| area.x + i) else { break };
            let is_past = i <= current;
            let (level, role) = match (bin.attempts, i >= scanned) {
                (0, true) => (cx.glyphs.pending, Role::Muted),
                (0, false) => (cx.glyphs.skip, Role::Muted),
                (n, _) => (
                    level(n, max_attempts, cx.glyphs.is_ascii),
                    if is_past { Role::BarUsed } else { Role::Text },
                ),
            };
            let mut put = |row: u16, sign: &str, role: Role| {
                if row < area.height {
                    cx.put(buf, x, area.y + row, 1, sign, role);
                }
            };
            put(0, level, role);
            if bin.preempted > 0 {
                put(1, "P", Role::Danger);
            } else if bin.failed > 0 {
                put(1, cx.glyphs.failure, Role::StatusUnschedulable);
            }
            put(2, if cx.glyphs.is_ascii { "-" } else { "─" }, Role::Border);
        }
        if area.height < STRIP {
            return;
        }
        let mut put = |column: usize, sign: &str, role: Role| {
            let x = area.x + u16::try_from(column).unwrap_or(0).min(area.width.saturating_sub(1));
            cx.put(buf, x, area.y + 2, 1, sign, role);
        };
        // Draw markers last so that they cover their notes.
        let (notes, markers): (Vec<_>, Vec<_>) = timeline.marks.iter().partition(|mark| mark.is_note);
        for mark in notes.into_iter().chain(markers) {
            let sign = match (mark.is_note, cx.glyphs.is_ascii) {
                (true, _) => "'",
                (false, true) => "v",
                (false, false) => "▼",
            };
            put(columns.column_of(mark.position, mark.elapsed), sign, Role::Accent);
        }
        put(current, if cx.glyphs.is_ascii { "^" } else { "▲" }, Role::Winner);
    }

    /// Draws the list of markers and notes, with notes in full.
    fn draw_list(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let marks = self.marks(&cx.view.timeline);
        self.cursor.sync(marks.len(), |index| marks.get(index).map_or(0, |mark| mark.position));
        let current = cx.view.position.index;
        let mut lines: Vec<(usize, String)> = Vec::new();
        let width = usize::from(area.width).saturating_sub(2);
        for (i, mark) in marks.iter().enumerate() {
            let at = text::right(&human_duration(mark.elapsed), 9, cx.glyphs);
            let message = text::clean(&mark.text).into_owned();
            let indent = if mark.is_note { 12 } else { 10 };
            let sign = match (mark.position == current, cx.glyphs.is_ascii) {
                (true, false) => "▲",
                (true, true) => "^",
                (false, _) => " ",
            };
            for (n, part) in
                text::wrap(&message, width.saturating_sub(indent + 2).max(8)).into_iter().enumerate()
            {
                let head = match (n, mark.is_note) {
                    (0, false) => format!("{at} {sign} "),
                    (0, true) => format!("{:9} {sign}   ", ""),
                    (_, is_note) => " ".repeat(if is_note { 14 } else { 12 }),
                };
                lines.push((i, format!("{head}{part}")));
            }
        }
        let selected = self.cursor.index();
        let height = usize::from(area.height);
        let last_of_selected = lines.iter().rposition(|(i, _)| Some(*i) == selected).unwrap_or(0);
        let offset = (last_of_selected + 1).saturating_sub(height);
        self.rows = lines.iter().skip(offset).take(height).map(|(i, _)| *i).collect();
        for (row, (i, line)) in lines.iter().skip(offset).take(height).enumerate() {
            let is_note = marks.get(*i).is_some_and(|mark| mark.is_note);
            let role = match (Some(*i) == selected && cx.focused, is_note) {
                (true, _) => Role::Selection,
                (false, true) => Role::Text,
                (false, false) => Role::Strong,
            };
            let y = area.y + u16::try_from(row).unwrap_or(0);
            cx.put(buf, area.x + 1, y, area.width.saturating_sub(2), line, role);
        }
        if marks.is_empty() {
            frame::empty(area, buf, "No markers here; :mark NAME adds one.", cx);
        }
    }

    /// Draws the nearest marker at or before the current position, with its notes.
    fn draw_nearest(&self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let timeline = &cx.view.timeline;
        let current = cx.view.position.index;
        let index =
            timeline.marks.iter().filter(|mark| mark.position <= current).map(|mark| mark.position).max();
        let Some(index) = index else { return };
        let width = usize::from(area.width);
        let mut lines: Vec<(String, Role)> = Vec::new();
        for mark in timeline.marks.iter().filter(|mark| mark.position == index) {
            let role = if mark.is_note { Role::Text } else { Role::Strong };
            lines.extend(text::wrap(&mark.text, width).into_iter().map(|line| (line, role)));
        }
        // If space is short, do not put the name on a line of its own.
        if lines.len() > usize::from(area.height) {
            lines.clear();
            let mut message = String::new();
            for mark in timeline.marks.iter().filter(|mark| mark.position == index) {
                // A name starts a new line; a note continues after its name.
                if !mark.is_note && !message.is_empty() {
                    lines.extend(text::wrap(&message, width).into_iter().map(|line| (line, Role::Text)));
                    message.clear();
                }
                let gap = if message.is_empty() {
                    ""
                } else if message.ends_with('.') {
                    " "
                } else {
                    ": "
                };
                message.push_str(gap);
                message.push_str(&mark.text);
            }
            lines.extend(text::wrap(&message, width).into_iter().map(|line| (line, Role::Text)));
        }
        for (row, (line, role)) in (0..area.height).zip(lines) {
            cx.put(buf, area.x, area.y + row, area.width, &line, role);
        }
    }
}

/// Maps positions and times to strip columns.
struct Columns<'t> {
    timeline: &'t Timeline,
    axis: Axis,
    width: usize,
}

impl Columns<'_> {
    /// Returns the aggregated activity of each column.
    fn bins(&self) -> Vec<Bin> {
        let mut columns = vec![Bin::default(); self.width];
        let (bins, whole) = match self.axis {
            Axis::Order => (&self.timeline.by_order, self.timeline.n_operations as u128),
            Axis::Time => (&self.timeline.by_time, self.time()),
        };
        let per_bin = match self.axis {
            Axis::Order => self.timeline.per_bin as u128,
            Axis::Time => self.timeline.time_per_bin.as_nanos(),
        };
        for (i, bin) in bins.iter().enumerate() {
            let column = self.scaled(i as u128 * per_bin, whole);
            if let Some(at) = columns.get_mut(column) {
                *at = at.saturating_add(*bin);
            }
        }
        columns
    }

    /// Returns the time span of the strip in nanoseconds.
    fn time(&self) -> u128 {
        self.timeline.end.saturating_sub(self.timeline.begin).as_nanos() + 1
    }

    fn scaled(&self, at: u128, whole: u128) -> usize {
        let column = at * self.width as u128 / whole.max(1);
        usize::try_from(column).unwrap_or(usize::MAX).min(self.width.saturating_sub(1))
    }

    fn column_of(&self, position: usize, elapsed: Duration) -> usize {
        match self.axis {
            // A position is just after the operation that produced it.
            Axis::Order => {
                self.scaled(position.saturating_sub(1) as u128, self.timeline.n_operations as u128)
            }
            Axis::Time => {
                let begin = self.timeline.begin.min(elapsed);
                self.scaled((elapsed - begin).as_nanos(), self.time())
            }
        }
    }

    fn current_column(&self, cx: &Cx<'_>) -> usize {
        self.column_of(cx.view.position.index, cx.view.elapsed)
    }

    /// Returns the first column that has not been scanned yet.
    fn first_unscanned(&self) -> usize {
        match self.axis {
            _ if self.timeline.n_scanned >= self.timeline.n_operations => self.width,
            Axis::Order => self.scaled(self.timeline.n_scanned as u128, self.timeline.n_operations as u128),
            Axis::Time => {
                let scanned = self.timeline.time_per_bin.as_nanos() * self.timeline.by_time.len() as u128;
                self.scaled(scanned, self.time())
            }
        }
    }
}

/// Returns a block whose height shows `n` relative to `max_attempts`.
fn level(n: u32, max_attempts: u32, is_ascii: bool) -> &'static str {
    const BLOCKS: [&str; 8] = ["▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];
    const SIGNS: [&str; 8] = [".", ":", "-", "=", "+", "*", "%", "#"];
    let index = usize::try_from(u64::from(n) * 8 / (u64::from(max_attempts) + 1)).unwrap_or(0).min(7);
    if is_ascii { SIGNS[index] } else { BLOCKS[index] }
}

impl Pane for TimelinePane {
    fn id(&self) -> PaneId {
        PaneId::Timeline
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let timeline = &cx.view.timeline;
        let strong = cx.theme.style(Role::Strong);
        let mut spans = vec![Span::raw("timeline")];
        if timeline.n_operations == 0 {
            return Line::from(spans);
        }
        match self.axis(timeline) {
            Axis::Time => {
                spans.push(Span::styled(format!(" {}", human_duration(cx.view.elapsed)), strong));
                spans.push(Span::raw(format!(" of {}", human_duration(timeline.end))));
            }
            Axis::Order => {
                let position = &cx.view.position;
                spans.push(Span::styled(format!(" step {}", position.index), strong));
                spans.push(Span::raw(format!(" of {}", position.end)));
            }
        }
        if let Some(replay) = &cx.view.replay {
            let dot = cx.glyphs.dot;
            if replay.divergence.is_some() {
                spans.push(Span::styled(format!(" {dot} replay diverges here"), cx.theme.style(Role::Error)));
            }
            let defect = match &replay.ending {
                Ending::Complete(_) => None,
                Ending::Truncated(_) => Some("truncated"),
                Ending::Corrupt(_) => Some("damaged at the end"),
            };
            let warning = cx.theme.style(Role::Warning);
            spans.extend(defect.map(|defect| Span::styled(format!(" {dot} {defect}"), warning)));
            if replay.percent_scanned < 100 {
                spans.push(Span::raw(format!(" {dot} indexed to {} %", replay.percent_scanned)));
            }
        }
        spans.push(Span::raw(format!(" (bars: cycles, {}: failed, P: preemption)", cx.glyphs.failure)));
        Line::from(spans)
    }

    fn content(&self, cx: &Cx<'_>) -> Content {
        match &*cx.view.timeline {
            Timeline { n_operations: 0, .. } => Content::Empty("nothing has happened yet"),
            Timeline { marks, .. } if marks.is_empty() => Content::Lines(STRIP),
            _ => Content::Lines(2 * STRIP),
        }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Timeline, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let marks = self.marks(&cx.view.timeline);
        let key_at = |index: usize| marks.get(index).map_or(0, |mark| mark.position);
        self.cursor.sync(marks.len(), key_at);
        match action {
            Action::ScrollLeft => return self.seek_by(-1, cx),
            Action::ScrollRight => return self.seek_by(1, cx),
            Action::Open => {
                let mark = self.cursor.index().and_then(|index| marks.get(index));
                return mark.map_or(Outcome::Ignored, |mark| seek(mark.position));
            }
            Action::NextMode => {
                self.axis = Some(match self.axis(&cx.view.timeline) {
                    Axis::Time => Axis::Order,
                    Axis::Order => Axis::Time,
                });
                return Outcome::Changed;
            }
            _ => {}
        }
        Outcome::changed_if(self.cursor.handle(action, key_at))
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let area = area.intersection(buf.area);
        let inside = Rect { x: area.x + 1.min(area.width), width: area.width.saturating_sub(2), ..area };
        self.strip = Rect { height: inside.height.min(STRIP), ..inside };
        self.list = Rect { y: area.y + self.strip.height, height: area.height - self.strip.height, ..area };
        if inside.width == 0 {
            return;
        }
        if cx.view.timeline.n_operations == 0 {
            let step = cx.key(Action::StepCycle);
            let why = format!("Nothing has happened yet: press {step} to run the first cycle.");
            frame::empty(area, buf, &why, cx);
            return;
        }
        self.draw_strip(self.strip, buf, cx);
        match self.list.height {
            0 => {}
            1..=NEAREST => {
                self.draw_nearest(Rect { y: self.list.y, height: self.list.height, ..inside }, buf, cx);
            }
            _ if cx.view.timeline.marks.is_empty() => self.draw_list(self.list, buf, cx),
            _ => {
                cx.put(buf, inside.x, self.list.y, inside.width, "     TIME   MARKER", Role::Heading);
                self.list = table::body(self.list);
                self.draw_list(self.list, buf, cx);
            }
        }
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        if self.strip.contains(position) && self.axis(&cx.view.timeline) == Axis::Order {
            let column = usize::from(position.x - self.strip.x) + 1;
            let to = cx.view.position.end * column / usize::from(self.strip.width.max(1));
            return seek(to);
        }
        let row = usize::from(position.y.saturating_sub(self.list.y));
        let Some(index) = self.rows.get(row).copied().filter(|_| self.list.contains(position)) else {
            return Outcome::Ignored;
        };
        let marks = self.marks(&cx.view.timeline);
        self.cursor.select(index, |index| marks.get(index).map_or(0, |mark| mark.position));
        Outcome::Changed
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.filter = filter.map(str::to_lowercase);
    }
}

fn seek(position: usize) -> Outcome {
    Outcome::Request(Request::Session(Command::Navigate(NavigateCommand::Seek(SeekTo::Position(position)))))
}
