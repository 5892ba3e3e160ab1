//! Draws the queues as stacked bars, the tracks below them, and the axis with its marks.
//!
//! ratatui's charts cannot stack values, and distinguish them only by color.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use schedscope_api::Duration;
use schedscope_debugger::timeline::{Bin, Point, TimelineMark};
use schedscope_session::SessionView;

use super::scale::{Axis, Column, Scale, short_duration};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// A glyph in Unicode and in ASCII, with its role.
#[derive(Clone, Copy)]
pub(super) struct Ink(pub &'static str, pub &'static str, pub Role);

impl Ink {
    pub const fn glyph(self, cx: &Cx<'_>) -> &'static str {
        if cx.glyphs.is_ascii { self.1 } else { self.0 }
    }

    pub fn put(self, buf: &mut Buffer, x: u16, y: u16, cx: &Cx<'_>) {
        cx.put(buf, x, y, 1, self.glyph(cx), self.2);
    }

    /// Returns the style of a whole cell. In color it is solid, so the glyph shows only where color is missing.
    fn fill(self, cx: &Cx<'_>) -> Style {
        let color = cx.theme.style(self.2).fg;
        let bg = if cx.glyphs.is_ascii { None } else { color };
        Style { fg: color, bg, ..Style::new() }
    }
}

/// The queues, in the order of their depths.
pub(super) const QUEUES: [(&str, Ink); 3] = [
    ("active", Ink("░", ":", Role::QueueActive)),
    ("backoff", Ink("▒", "+", Role::QueueBackoff)),
    ("unschedulable", Ink("█", "#", Role::QueueUnschedulable)),
];
pub(super) const MARKER: Ink = Ink("◆", "*", Role::Accent);
const EDIT: Ink = Ink("▲", "^", Role::Tie);
const CURSOR: Ink = Ink("┃", "|", Role::Strong);
const RULE: Ink = Ink("│", "|", Role::Border);
const EIGHTHS: [&str; 7] = ["▁", "▂", "▃", "▄", "▅", "▆", "▇"];
const ASCII_EIGHTHS: [&str; 7] = ["_", "_", ".", ".", "-", "=", "="];

/// A small chart below the queues.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Track {
    ObservedBound,
    ObservedEvicted,
    Bound,
    Failed,
    Preempted,
    WouldBind,
    WouldFail,
    WouldPreempt,
    /// A percentile of the waits.
    Wait(u64),
}

impl Track {
    /// Returns the tracks that have something to show, the most important first.
    pub fn of(total: &Bin) -> Vec<Self> {
        let all = [
            Self::ObservedBound,
            Self::ObservedEvicted,
            Self::Bound,
            Self::Wait(99),
            Self::Failed,
            Self::Preempted,
            Self::WouldBind,
            Self::WouldFail,
            Self::WouldPreempt,
            Self::Wait(50),
        ];

        let is_shown = |track: &Self| match track {
            Self::Wait(_) => Self::Wait(100).value(total) > 0,
            _ => track.value(total) > 0,
        };
        all.into_iter().filter(is_shown).collect()
    }

    /// Returns a count, or a wait in milliseconds.
    fn value(self, bin: &Bin) -> u64 {
        match self {
            Self::ObservedBound => bin.observed.bound,
            Self::ObservedEvicted => bin.observed.evicted,
            Self::Bound => bin.bound,
            Self::Failed => bin.failed,
            Self::Preempted => bin.preempted,
            Self::WouldBind => bin.predicted.bound,
            Self::WouldFail => bin.predicted.failed,
            Self::WouldPreempt => bin.predicted.preempted,
            Self::Wait(percent) => bin
                .waits
                .percentile(percent)
                .map_or(0, |wait| u64::try_from(wait.as_millis()).unwrap_or(u64::MAX)),
        }
    }

    pub fn name(self) -> String {
        match self {
            Self::WouldBind => "would bind".to_owned(),
            Self::WouldFail => "would fail".to_owned(),
            Self::WouldPreempt => "would preempt".to_owned(),
            Self::ObservedBound | Self::Bound => "bound".to_owned(),
            Self::ObservedEvicted => "evicted".to_owned(),
            Self::Failed => "failed".to_owned(),
            Self::Preempted => "preempted".to_owned(),
            Self::Wait(percent) => format!("wait p{percent}"),
        }
    }

    /// Describes the track over the whole timeline.
    pub fn summary(self, view: &SessionView) -> String {
        let total = &view.timeline.total;
        match self {
            Self::Wait(_) => format!("{} overall", short_duration(Duration::from_millis(self.value(total)))),
            Self::ObservedBound | Self::ObservedEvicted => format!("{} observed", self.value(total)),
            _ if self.is_predicted() => format!("{} predicted", self.value(total)),
            _ => format!("{} in total", self.value(total)),
        }
    }

    pub const fn is_predicted(self) -> bool {
        matches!(self, Self::WouldBind | Self::WouldFail | Self::WouldPreempt)
    }

    const fn role(self) -> Role {
        match self {
            Self::WouldBind | Self::WouldFail | Self::WouldPreempt => Role::Muted,
            Self::ObservedBound | Self::Bound => Role::Accent,
            Self::Failed => Role::StatusUnschedulable,
            Self::ObservedEvicted | Self::Preempted => Role::StatusUnresolvable,
            Self::Wait(_) => Role::QueueGated,
        }
    }
}

/// Rounds up to the top of a vertical axis, whose half is a round number too.
fn ceiling(n: u64) -> u64 {
    n.next_multiple_of((10_u64.pow(n.max(1).ilog10()) / 5).max(2))
}

/// Draws rows that share an axis. Each has a label, a plot and a remark, from left to right.
pub(super) struct Chart<'a> {
    pub scale: Scale<'a>,
    pub columns: Vec<Column>,
    /// The whole area.
    pub area: Rect,
    /// The first column of the plots.
    pub x: u16,
    pub current: Point,
    pub cx: &'a Cx<'a>,
}

impl Chart<'_> {
    pub const fn label_width(&self) -> u16 {
        (self.x - self.area.x).saturating_sub(1)
    }

    fn label(&self, buf: &mut Buffer, y: u16, label: &str) {
        let label = text::right(label, usize::from(self.label_width()), self.cx.glyphs);
        self.cx.put(buf, self.area.x, y, self.label_width(), &label, Role::Label);
    }

    /// Writes a remark, `indent` columns after its usual start.
    pub fn remark(&self, buf: &mut Buffer, y: u16, indent: u16, remark: &str, role: Role) {
        let x = self.x + self.scale.width + 1 + indent;
        self.cx.put(buf, x, y, self.area.right().saturating_sub(x), remark, role);
    }

    /// Draws the depths of the queues, and their depths at the current position as the legend.
    pub fn queues(&self, buf: &mut Buffer, y: u16, height: u16) {
        let max = ceiling(self.scale.timeline.total.n_queued().max(1));
        for (x, column) in (self.x..).zip(&self.columns) {
            // unschedulablePods changes least, so it is at the bottom.
            let layers = [2, 1, 0].map(|queue| (u64::from(column.bin.peak[queue]), QUEUES[queue].1));
            self.bar(buf, Rect::new(x, y, 1, height), &layers, max);
            if !column.is_scanned && height > 0 {
                self.cx.put(buf, x, y + height - 1, 1, self.cx.glyphs.pending, Role::Muted);
            }
        }

        for row in 0..height {
            let value = match row {
                0 => Some(max),
                _ if row + 1 == height => Some(0),
                _ => (height >= 7 && row == height / 2).then_some(max / 2),
            };
            if let Some(value) = value {
                self.label(buf, y + row, &value.to_string());
            }
            if self.x > self.area.x {
                value.map_or(RULE, |_| Ink("┤", "+", Role::Border)).put(buf, self.x - 1, y + row, self.cx);
            }
        }

        let counts = &self.cx.view.scheduler.counts;
        let depths = [counts.active, counts.backoff, counts.unschedulable];
        let x = self.x + self.scale.width + 1;
        // A legend that is higher than the bars continues beside the axis.
        for (y, ((name, ink), n)) in (y..self.area.bottom()).zip(QUEUES.into_iter().zip(depths)) {
            if x < self.area.right() {
                text::put(buf, x, y, 1, ink.glyph(self.cx), ink.fill(self.cx), self.cx.glyphs);
                self.remark(buf, y, 2, &format!("{name} {n}"), ink.2);
            }
        }
    }

    pub fn track(&self, buf: &mut Buffer, y: u16, height: u16, track: Track) {
        let value = |column: &Column| match (track, track.value(&column.bin)) {
            (Track::Wait(_), millis) => millis,
            // Counts become rates, or columns with one more bin would stand out.
            (_, n) => n.saturating_mul(1 << 20).div_ceil(column.n_bins),
        };

        let values: Vec<u64> = self.columns.iter().map(value).collect();
        let max = values.iter().copied().max().unwrap_or(0).max(1);
        // An eighth of a row stays free, so that the tracks do not touch.
        let top = max.saturating_add(max.div_ceil((u64::from(height) * 8).max(2) - 1));
        let role = track.role();
        for (x, value) in (self.x..).zip(values) {
            self.bar(buf, Rect::new(x, y, 1, height), &[(value, Ink("█", "#", role))], top);
        }

        let bottom = y + height.saturating_sub(1);
        if height > 1 {
            let peak = self.columns.iter().map(|column| track.value(&column.bin)).max().unwrap_or(0);
            if let Track::Wait(_) = track {
                self.label(buf, y, &short_duration(Duration::from_millis(peak)));
            } else {
                self.label(buf, y, &peak.to_string());
            }
        }
        self.label(buf, bottom, &track.name());
        self.remark(buf, bottom, 0, &track.summary(self.cx.view), role);
    }

    /// Draws values on top of each other. Each that is not zero is at least an eighth of a row high.
    fn bar(&self, buf: &mut Buffer, area: Rect, layers: &[(u64, Ink)], max: u64) {
        // Only its color shows which layer a partial cell belongs to, so without colors a stack has whole cells.
        let step = if layers.len() > 1 && !self.cx.theme.has_colors() { 8 } else { 1 };
        let n_steps = usize::from(area.height) * 8 / step;
        let shown = || layers.iter().filter(|(value, _)| *value > 0);

        let mut sum = 0_u128;
        let mut top = 0;
        let mut tops = Vec::new();
        for ((value, ink), n_above) in shown().zip((0..shown().count()).rev()) {
            sum += u128::from(*value);
            let scaled = (sum * n_steps as u128 + u128::from(max / 2)) / u128::from(max);
            let highest = n_steps.saturating_sub(n_above);
            top = usize::try_from(scaled).unwrap_or(usize::MAX).min(highest).max(top + 1);
            tops.push((top * step, *ink));
        }

        let eighths = if self.cx.glyphs.is_ascii { ASCII_EIGHTHS } else { EIGHTHS };
        for (y, floor) in (area.y..area.bottom()).rev().zip((0..top * step).step_by(8)) {
            let mut above = tops.iter().filter(|(top, _)| *top > floor);
            let Some((end, ink)) = above.next() else { break };
            let (glyph, style) = match eighths.get(end - floor - 1) {
                None => (ink.glyph(self.cx), ink.fill(self.cx)),
                // A cell has two colors. The second is that of the layer that reaches its middle, if any does.
                Some(part) => {
                    let behind = above.find(|(top, _)| top - end > (floor + 8 - end) / 2);
                    let bg = behind.and_then(|(_, ink)| ink.fill(self.cx).bg);
                    (*part, Style { bg, ..ink.fill(self.cx) })
                }
            };
            text::put(buf, area.x, y, 1, glyph, style, self.cx.glyphs);
        }
    }

    /// Returns the column of the current position, unless that is the end.
    fn cursor(&self) -> Option<u16> {
        if !self.cx.view.position.is_past() {
            return None;
        }

        self.scale.columns_of(self.current).last().map(|column| self.x + column)
    }

    /// Draws a line through the current position. It comes first, so that it hides no values.
    pub fn cursor_line(&self, buf: &mut Buffer, height: u16) {
        if let Some(x) = self.cursor() {
            (self.area.y..self.area.y + height).for_each(|y| CURSOR.put(buf, x, y, self.cx));
        }
    }

    pub fn axis(&self, buf: &mut Buffer, y: u16) {
        let cx = self.cx;
        let width = self.scale.width;
        let cursor = self.cursor();
        cx.put(buf, self.x, y, width, &cx.glyphs.border.horizontal_top.repeat(width.into()), Role::Border);

        let is_now = self.scale.axis == Axis::Time && cx.view.live.is_some() && cx.view.fork_view.is_none();
        let mut end = self.x + width;
        if is_now && width > 4 {
            end -= 4;
            cx.put(buf, end, y, 4, " now", Role::Label);
        }

        for (column, label) in self.scale.ticks() {
            let x = self.x + column;
            let label = format!("{label} ");
            let limit = cursor.filter(|cursor| *cursor > x).map_or(end, |cursor| cursor.min(end));
            if usize::from(x) + 1 + label.len() <= usize::from(limit) {
                Ink("┴", "+", Role::Muted).put(buf, x, y, cx);
                cx.put(buf, x + 1, y, end - x - 1, &label, Role::Label);
            }
        }

        if let Some(x) = cursor {
            CURSOR.put(buf, x, y, cx);
        }
    }

    /// Draws the edits and the markers, with as much of their texts as fits if `has_texts` is set.
    pub fn marks(&self, buf: &mut Buffer, y: u16, has_texts: bool) {
        let timeline = self.scale.timeline;
        let (notes, markers): (Vec<_>, Vec<_>) = timeline.marks.iter().partition(|mark| mark.is_note);
        let notes = notes.into_iter().map(|note| (note, MARKER));
        let edits = timeline.edits.iter().map(|edit| (edit, EDIT));
        let markers = markers.into_iter().map(|marker| (marker, MARKER));

        // Of the marks in one column, the one at the current position is shown, or else the last.
        let mut by_column: Vec<Option<(&TimelineMark, Ink)>> = vec![None; self.columns.len()];
        let is_current = |mark: &TimelineMark| mark.at.position == self.current.position;
        for (mark, ink) in notes.chain(edits).chain(markers) {
            if let Some(column) = by_column.get_mut(usize::from(self.scale.columns_of(mark.at).start))
                && (is_current(mark) || column.is_none_or(|(other, _)| !is_current(other)))
            {
                *column = Some((mark, ink));
            }
        }

        let mut end = self.area.right();
        for (x, shown) in (self.x..self.x + self.scale.width).zip(by_column).rev() {
            let Some((mark, ink)) = shown else { continue };
            ink.put(buf, x, y, self.cx);
            if has_texts && end > x + 6 {
                self.cx.put(buf, x + 2, y, end - x - 2, &mark.text, ink.2);
            }
            end = x.saturating_sub(1);
        }
    }
}
