//! The timeline pane: the queues, bindings, failures and waits over time, and the stages of individual pods.
//!
//! The axis is time, or operation order when time is uninformative: cycles that the user stepped through are
//! microseconds apart. The cursor is the session's position, so moving it seeks.

mod chart;
mod lanes;
mod scale;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::time::human_duration;
use schedscope_api::{Duration, NamespacedName, Time};
use schedscope_debugger::recorded::Ending;
use schedscope_debugger::search::SeekTo;
use schedscope_debugger::timeline::{LANES_MAX, Point};
use schedscope_recording::SavedPane;
use schedscope_session::{NavigateCommand, SessionCommand, SessionView};

use super::find::Find;
use super::predicted::is_all_predicted;
use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::short_names::ShortNames;
use crate::widgets::{frame, text};
use chart::{Chart, MARKER, QUEUES, Track};
use lanes::Workload;
use scale::{Axis, Scale, moment};

/// Minimum span of time for defaulting to the time axis.
const TIME_MIN: Duration = Duration::from_secs(1);
/// Minimum height at which the lanes of the selected pod's workload are shown below the queues.
const LANES_FROM: u16 = 18;
/// The rows of queues that do not change, which their legend needs.
const FLAT_ROWS: u16 = 3;
/// Minimum height at which notes are shown below the axis.
const NOTES_FROM: u16 = 14;
/// Maximum number of edits, and of markers, that are read aloud.
const SPOKEN_MAX: usize = 20;
/// Widths of the labels to the left of the plots and of the remarks to their right.
const LABELS: u16 = 10;
const REMARKS: u16 = 21;
/// Width of the labels if they mark predictions, which must be clear without the remarks.
const PREDICTED_LABELS: u16 = 14;

/// The timeline pane.
#[derive(Debug, Default)]
pub struct TimelinePane {
    /// Whether the user chose the axis that is not the default.
    is_axis_switched: bool,
    /// Whether the lanes take the place of the queues.
    shows_lanes: bool,
    cursor: Cursor<NamespacedName>,
    /// The selection to which `cursor` was last moved.
    followed: Option<NamespacedName>,
    find: Find,
    plot: Rect,
    /// The position at the end of each column of `plot`.
    positions: Vec<usize>,
    /// The subject and the visible range of the lanes, if they were drawn.
    lanes_title: Option<String>,
    sentences: Vec<String>,
}

/// The number of rows of each part, from top to bottom. The axis follows the lanes.
struct Rows {
    queues: u16,
    tracks: Vec<Track>,
    per_track: u16,
    /// Including their legend.
    lanes: u16,
    marks: u16,
    notes: u16,
}

impl TimelinePane {
    /// Creates the pane, which shows the queues.
    pub fn new() -> Self {
        Self::default()
    }

    fn axis(&self, view: &SessionView) -> Axis {
        let has_time =
            view.live.is_some() || end(view).elapsed.saturating_sub(view.timeline.begin) >= TIME_MIN;
        if has_time == self.is_axis_switched { Axis::Order } else { Axis::Time }
    }

    fn is_flat(&self, view: &SessionView) -> bool {
        match self.axis(view) {
            // The series ends with the last operation, and the axis of an idle cluster goes on.
            Axis::Time => view.timeline.by_time.is_flat() || view.timeline.end.elapsed < view.elapsed / 10,
            Axis::Order => view.timeline.by_order.is_flat(),
        }
    }

    /// Returns whether there is no need for room for lanes or notes.
    fn has_only_charts(&self, cx: &Cx<'_>) -> bool {
        let has_more = self.find.is_on() || cx.view.timeline.marks.iter().any(|mark| mark.is_note);
        !(self.shows_lanes || cx.focused && has_more)
    }

    fn rows(&self, height: u16, n_lanes: usize, view: &SessionView) -> Rows {
        let timeline = &view.timeline;
        let marks = u16::from(height >= 6 && !(timeline.marks.is_empty() && timeline.edits.is_empty()));
        let has_notes =
            height >= NOTES_FROM && !self.shows_lanes && timeline.marks.iter().any(|mark| mark.is_note);
        let notes = if has_notes { (height / 3).min(10) } else { 0 };
        let mut rest = height.saturating_sub(1 + marks + notes);

        let lanes = match text::length(n_lanes) {
            0 if !self.shows_lanes => 0,
            n if self.shows_lanes && rest.saturating_sub(n) > 8 => n.max(1) + 1,
            _ if self.shows_lanes => rest,
            n => n.saturating_add(1).min(rest / 3),
        };
        rest -= lanes;

        let mut tracks = Track::of(&timeline.total);
        tracks.truncate(usize::from(rest.saturating_sub(2) / 2));
        tracks.sort_unstable();
        let n_tracks = u16::try_from(tracks.len()).unwrap_or(0);
        let per_track = (rest / (2 * n_tracks + 3)).clamp(1, 5);
        let queues = (rest - n_tracks * per_track).min(if self.is_flat(view) { FLAT_ROWS } else { u16::MAX });

        Rows { queues, tracks, per_track, lanes, marks, notes }
    }

    /// Draws the lanes that fit into `height` rows, below their legend.
    fn draw_lanes(
        &mut self,
        chart: &Chart<'_>,
        buf: &mut Buffer,
        y: u16,
        height: u16,
        workload: &Workload<'_>,
    ) {
        let cx = chart.cx;
        let all = &workload.lanes;

        let key_at = |index: usize| all.get(index).map(|(key, _)| (*key).clone()).unwrap_or_default();
        self.cursor.sync(all.len(), key_at);
        let selected = cx.selected.and_then(Subject::pod);
        if self.followed.as_ref() != selected {
            self.followed = selected.cloned();
            if let Some(pod) = selected {
                self.cursor.select_key(pod, key_at);
            }
        }

        let first = y + u16::from(height > 1);
        self.cursor.set_height(usize::from(y + height - first));
        let visible = self.cursor.visible();

        let subject = match workload.name {
            Some(name) => text::clean(name).into_owned(),
            None if cx.view.timeline.lanes.len() == LANES_MAX => format!("{LANES_MAX} recent pods"),
            None => "all pods".to_owned(),
        };
        self.lanes_title = Some(match visible.len() {
            n if n == all.len() => subject,
            _ => format!("{subject}, {} to {} of {}", visible.start + 1, visible.end, all.len()),
        });
        if first > y {
            lanes::draw_legend(chart, buf, y, if all.is_empty() { "no pods" } else { "POD" });
        }

        let names =
            ShortNames::new(all.iter().map(|(key, _)| text::clean(&key.name)), chart.label_width().into());
        for (y, (key, lane)) in (first..y + height).zip(all.iter().skip(visible.start)) {
            let role = match self.cursor.key() == Some(*key) {
                true if self.shows_lanes && cx.focused => Role::Selection,
                true => Role::Strong,
                false => Role::Text,
            };
            lanes::draw(chart, buf, y, &names.text(&text::clean(&key.name), cx.glyphs), lane, role);
            self.sentences.push(
                text::clean(&format!("{key}: {}.", lanes::status(lane, chart.current, cx).0)).into_owned(),
            );
        }
    }

    fn handle_in_lanes(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let all = Workload::selected(&self.find, cx).lanes;
        let key_at = |index: usize| all.get(index).map(|(key, _)| (*key).clone()).unwrap_or_default();
        self.cursor.sync(all.len(), key_at);
        match action {
            Action::Open => Outcome::open(self.cursor.key().cloned().map(Subject::Pod)),
            _ => Outcome::changed_if(self.cursor.handle(action, key_at)),
        }
    }
}

fn current(view: &SessionView) -> Point {
    Point { position: view.position.index, elapsed: view.elapsed }
}

/// Returns the end of the axis. The clock of a live session runs on after its last operation.
fn end(view: &SessionView) -> Point {
    Point { elapsed: view.timeline.end.elapsed.max(view.elapsed), ..view.timeline.end }
}

/// Returns the start of a session that follows a real cluster.
fn origin(view: &SessionView) -> Option<Time> {
    let since_epoch = view.now.saturating_since(Time::ZERO).saturating_sub(view.elapsed);
    (!view.scheduler.observed_periods.is_empty()).then(|| Time::ZERO + since_epoch)
}

/// Describes when the queues were longest.
fn peak(axis: Axis, view: &SessionView) -> String {
    let at = view.timeline.peak_at;
    match (view.timeline.total.n_queued(), axis) {
        (0, _) => "no pod was queued".to_owned(),
        (1, Axis::Time) if view.timeline.by_time.is_flat() && view.timeline.total.last == [0; 3] => {
            "no pod had to wait".to_owned()
        }
        (n, Axis::Time) => format!("peak of {n} queued at {}", moment(origin(view), at.elapsed)),
        (n, Axis::Order) => format!("peak of {n} queued at step {}", at.position),
    }
}

/// Describes the charts for a screen reader.
fn sentences(axis: Axis, view: &SessionView) -> Vec<String> {
    let timeline = &view.timeline;
    let counts = &view.scheduler.counts;
    let depths = QUEUES.iter().zip([counts.active, counts.backoff, counts.unschedulable]);
    let depths: Vec<String> = depths.map(|((name, _), n)| format!("{n} {name}")).collect();
    let subject = if is_all_predicted(view) { "Predicted queues" } else { "Queues" };
    let queues = format!("{subject}: {}; {}.", depths.join(", "), peak(axis, view));

    let tracks = Track::of(&timeline.total).into_iter();
    let tracks = tracks.map(|track| format!("{}: {}.", track.name(), track.summary(view)));

    let edits = timeline.edits.iter().rev().take(SPOKEN_MAX).rev();
    let markers = timeline.marks.iter().rev().take(SPOKEN_MAX).rev();
    let marks = edits
        .chain(markers)
        .map(|mark| format!("At {}: {}", moment(origin(view), mark.at.elapsed), text::clean(&mark.text)));

    std::iter::once(queues).chain(tracks).chain(marks).collect()
}

/// Draws the markers with their notes, from the last one that the current position has reached.
fn draw_notes(area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
    let marks = &cx.view.timeline.marks;
    let positions = marks.iter().map(|mark| mark.at.position);
    let reached = positions.filter(|position| *position <= cx.view.position.index).max();
    let marks = marks.iter().skip_while(|mark| Some(mark.at.position) < reached);

    let mut paragraphs: Vec<(usize, Line<'static>)> = Vec::new();
    for mark in marks.take(usize::from(area.height) * 2) {
        let role = match (Some(mark.at.position) == reached, mark.is_note) {
            (true, false) => Role::Strong,
            (true, true) => Role::Text,
            (false, _) => Role::Muted,
        };
        let span = text::span(&mark.text, cx.theme.style(role));
        match paragraphs.last_mut() {
            Some((position, line)) if mark.is_note && *position == mark.at.position => {
                line.spans.extend([Span::styled(format!(" {} ", cx.glyphs.dot), span.style), span])
            }
            _ => {
                let time = format!("{} {} ", MARKER.glyph(cx), moment(origin(cx.view), mark.at.elapsed));
                let time = Span::styled(time, cx.theme.style(Role::Label));
                paragraphs.push((mark.at.position, Line::from(vec![time, span])));
            }
        }
    }

    let mut y = area.y;
    for (_, paragraph) in &paragraphs {
        if y >= area.bottom() {
            break;
        }
        for line in text::wrap_line(paragraph, area.width.into(), (area.bottom() - y).into()) {
            text::put_line(buf, area.x, y, area.width, &line, cx.glyphs);
            y += 1;
        }
    }
}

impl Pane for TimelinePane {
    fn id(&self) -> PaneId {
        PaneId::Timeline
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let view = cx.view;
        let dot = cx.glyphs.dot;
        let mut spans = vec![Span::raw("timeline")];
        if view.timeline.end.position == 0 {
            return Line::from(spans);
        }

        let axis = self.axis(view);
        let [at, end] = [current(view), end(view)].map(|point| match axis {
            Axis::Time => human_duration(point.elapsed),
            Axis::Order => point.position.to_string(),
        });
        let unit = if axis == Axis::Order { "step " } else { "" };
        spans.push(Span::styled(format!(" {unit}{at}"), cx.theme.style(Role::Strong)));
        if view.position.is_past() {
            spans.push(Span::raw(format!(" of {end}")));
        }
        if is_all_predicted(view) {
            spans.push(Span::raw(format!(" {dot} predicted queues")));
        }

        if let Some(replay) = &view.replay {
            if replay.divergence.is_some() {
                spans.push(Span::styled(format!(" {dot} replay diverges here"), cx.theme.style(Role::Error)));
            }
            let defect = match &replay.ending {
                Ending::Complete(_) => None,
                Ending::Truncated(_) => Some("truncated"),
                Ending::Corrupt(_) => Some("damaged at the end"),
            };
            if let Some(defect) = defect {
                spans.push(Span::styled(format!(" {dot} {defect}"), cx.theme.style(Role::Warning)));
            }
            if replay.percent_scanned < 100 {
                spans.push(Span::raw(format!(" {dot} indexed to {} %", replay.percent_scanned)));
            }
        }

        // Below the axis, the next marker can cut the name.
        let mut marks = view.timeline.marks.iter();
        if let Some(marker) = marks.rfind(|mark| !mark.is_note && mark.at.position == view.position.index) {
            spans.push(text::span(format!(" {dot} {}", marker.text), cx.theme.style(Role::Strong)));
        }

        if !self.shows_lanes {
            spans.push(Span::raw(format!(" {dot} {}", peak(axis, view))));
        }
        if let Some(lanes) = &self.lanes_title {
            spans.push(Span::raw(format!(" {dot} {lanes}")));
        }

        Line::from(spans)
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        if cx.view.timeline.end.position == 0 {
            Content::Empty("nothing has happened yet")
        } else if cx.view.timeline.total.attempts == 0 && cx.view.live.is_none() && !cx.focused {
            // The charts would be flat.
            Content::Empty("no scheduling cycle yet")
        } else if self.is_flat(cx.view) && self.has_only_charts(cx) {
            let n_tracks = Track::of(&cx.view.timeline.total).len();
            Content::lines(usize::from(FLAT_ROWS) + 2 * n_tracks + 1)
        } else {
            Content::Fill
        }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Timeline, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let timeline = &cx.view.timeline;
        let index = cx.view.position.index;
        let marks = timeline.marks.iter().chain(&timeline.edits).map(|mark| mark.at.position);
        let columns = self.positions.iter().copied();

        let to = match action {
            Action::NextMode => {
                self.is_axis_switched ^= self.shows_lanes;
                self.shows_lanes ^= true;
                return Outcome::Changed;
            }
            Action::ScrollLeft => columns.chain([0]).filter(|to| *to < index).max(),
            Action::ScrollRight => columns.filter(|to| *to > index).min(),
            _ if self.shows_lanes => return self.handle_in_lanes(action, cx),
            Action::SelectPrevious => marks.filter(|to| *to < index).max(),
            Action::SelectNext => marks.filter(|to| *to > index).min(),
            Action::SelectFirst => Some(0),
            Action::SelectLast => Some(usize::MAX),
            _ => None,
        };
        to.map_or(Outcome::Ignored, seek)
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let view = cx.view;
        let area = area.intersection(buf.area);
        self.plot = Rect::default();
        self.lanes_title = None;
        self.sentences.clear();
        if area.width <= 2 || area.height == 0 {
            return;
        }

        if view.timeline.end.position == 0 {
            let step = cx.key(Action::StepCycle);
            let why = match view.scheduler.counts.active {
                0 => "Nothing has happened yet, and no pod is queued.".to_owned(),
                _ => format!("Nothing has happened yet: press {step} to run the first cycle."),
            };
            return frame::empty(area, buf, &why, cx);
        }

        let area = Rect { x: area.x + 1, width: area.width - 2, ..area };
        let may_have_lanes = self.shows_lanes || area.height >= LANES_FROM;
        let workload = may_have_lanes.then(|| Workload::selected(&self.find, cx));
        let workload = workload.filter(|it| self.shows_lanes || it.name.is_some() || self.find.is_on());
        let rows = self.rows(area.height, workload.as_ref().map_or(0, |it| it.lanes.len()), view);

        let has_predictions = Track::of(&view.timeline.total).into_iter().any(Track::is_predicted);
        let least = if has_predictions { PREDICTED_LABELS } else { LABELS };
        let labels =
            if rows.lanes > 0 { (area.width / 6).clamp(least, 32) } else { least }.min(area.width / 3);
        let remarks = if area.width >= 3 * REMARKS { REMARKS } else { 0 };

        let axis = self.axis(view);
        let width = area.width - labels - remarks;
        let scale = Scale { timeline: &view.timeline, axis, end: end(view), width, origin: origin(view) };

        let chart =
            Chart { scale, columns: scale.columns(), area, x: area.x + labels, current: current(view), cx };
        self.positions = chart.columns.iter().map(|column| column.bin.position).collect();
        self.sentences = sentences(axis, view);

        chart.cursor_line(buf, rows.queues + text::length(rows.tracks.len()) * rows.per_track + rows.lanes);
        if rows.queues > 0 {
            chart.queues(buf, area.y, rows.queues);
        }
        let mut y = area.y + rows.queues;
        for track in rows.tracks {
            chart.track(buf, y, rows.per_track, track);
            y += rows.per_track;
        }
        if rows.lanes > 0
            && let Some(workload) = workload
        {
            self.draw_lanes(&chart, buf, y, rows.lanes, &workload);
        }
        y += rows.lanes;

        chart.axis(buf, y);
        y += rows.marks;
        chart.marks(buf, y, rows.marks > 0);
        self.plot = Rect::new(chart.x, area.y, width, y + 1 - area.y);
        draw_notes(Rect { y: y + 1, height: rows.notes, ..area }, buf, cx);
    }

    fn accessible_text(&self) -> Option<Vec<String>> {
        (!self.sentences.is_empty()).then(|| self.sentences.clone())
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        let column = self.plot.contains(position).then(|| usize::from(position.x - self.plot.x));
        column.and_then(|column| self.positions.get(column).copied()).map_or(Outcome::Ignored, seek)
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        let chosen = [("lanes", self.shows_lanes), ("other-axis", self.is_axis_switched)];
        let words: Vec<&str> = chosen.iter().filter(|(_, is_on)| *is_on).map(|(word, _)| *word).collect();
        SavedPane::in_mode(&words.join(" "))
    }

    fn restore(&mut self, saved: &SavedPane, _cx: &Cx<'_>) {
        self.shows_lanes = saved.mode.contains("lanes");
        self.is_axis_switched = saved.mode.contains("other-axis");
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.find.set(filter);
    }
}

fn seek(position: usize) -> Outcome {
    Outcome::Request(Request::Session(SessionCommand::Navigate(NavigateCommand::Seek(SeekTo::Position(
        position,
    )))))
}
