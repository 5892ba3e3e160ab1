//! The cluster map: every node on one screen, marked by what the console's selection makes relevant.
//!
//! A layer states what the cells mean, a grouping where they are, and the size of the area how they are drawn: as
//! bars, as a grid, or with several nodes in a cell.

mod bars;
mod constraints;
mod grid;
mod grouping;
mod layer;
mod picture;
mod pools;
mod switch;
mod topic;

use std::cell::RefCell;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::{Kind, Str};

use super::find::Find;
use super::sign::Sign;
use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject};
use crate::action::{Action, Context};
use crate::input;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::{frame, text};
use bars::Bars;
use grid::Grid;
use grouping::Groups;
use picture::{Picture, Query, Spot, phrase_line};

pub(super) use bars::fuller_resource;
pub use grouping::Grouping;
pub use switch::MapOrTable;
pub(crate) use topic::{Topic, finished_audit};

/// The number of nodes from which the map fills any screen.
const FILLS_FROM: usize = 1_000;
/// The lines below the nodes: the legend, whose last line makes way for the selected node.
const FOOT: u16 = 2;
/// Maximum number of nodes that are described for a screen reader.
const MAX_SENTENCES: usize = 1_000;

/// The map.
#[derive(Debug, Default)]
pub struct NodeMap {
    grouping: Grouping,
    find: Find,
    /// Whether the most notable nodes of a group come first, even if each has a cell.
    is_ranked: bool,
    cursor: Option<Str>,
    picture: Prepared<Query, Picture>,
    /// The maximum numbers of rows and columns in the last area.
    limits: (usize, usize),
    /// The selectable nodes of the last frame in reading order, with the picture that they refer to.
    drawn: Option<(Arc<Picture>, Vec<Spot>)>,
    /// What the last frame showed, if the title must state it.
    caption: Option<String>,
    /// The groups for the height, by the number of nodes, so that the pane keeps its size while the nodes change.
    measured: RefCell<(usize, Groups)>,
}

impl NodeMap {
    fn sync(&mut self, freshness: Freshness, cx: &Cx<'_>) -> Option<Arc<Picture>> {
        let grouping = self.grouping.clone();
        let find = self.find.clone();
        let topic = match (Topic::of(cx.selected, cx.view), self.picture.query().map(|query| &query.topic)) {
            // The keys answer for the selected pod, so the title must name it.
            (topic, _) if cx.focused => topic,
            (Topic::Pod(_), Some(last @ Topic::Pod(_))) if cx.defers_diagnoses() => last.clone(),
            (Topic::Pod(_), _) if cx.defers_diagnoses() => Topic::Load,
            (topic, _) => topic,
        };
        let is_displaced = matches!((&topic, &cx.view.diagnoser), (Topic::Pod(pod), Some(it)) if it.displacement(pod).is_some());
        let query = Query { topic, is_displaced, grouping, find, limits: self.limits };

        let picture = self.picture.update(&query, cx.job_request(freshness), |_| {
            let query = query.clone();
            let view = cx.view.clone();
            move || Picture::new(&query, &view)
        })?;

        if self.cursor_in(&picture).is_none() {
            let first = picture.groups.nodes().map(|(node, _)| node).find(|node| picture.is_match[*node]);
            self.cursor = first.map(|node| picture.layer.nodes[node].name().clone());
        }
        Some(picture)
    }

    /// Returns whether the map is about an earlier selection, and there is no filter to clear first.
    fn is_preview(&self, cx: &Cx<'_>) -> bool {
        !self.find.is_on() && matches!(Topic::of(cx.selected, cx.view), Topic::Pod(_) | Topic::Cycle)
    }

    fn cursor_in(&self, picture: &Picture) -> Option<usize> {
        picture.layer.index_of(self.cursor.as_ref()?).filter(|node| picture.is_match[*node])
    }

    /// Selects the spot that `choose` finds among those of the last frame. It also receives the selected one.
    fn select(&mut self, choose: impl FnOnce(&[Spot], usize) -> Option<&Spot>) -> Outcome {
        let Some((picture, spots)) = &self.drawn else { return Outcome::Ignored };
        let cursor = self.cursor_in(picture);
        let at = spots.iter().position(|spot| Some(spot.node) == cursor).unwrap_or(0);
        let Some(spot) = choose(spots, at) else { return Outcome::Ignored };
        self.cursor = Some(picture.layer.nodes[spot.node].name().clone());
        Outcome::Changed
    }

    /// Draws the legend, and the selected node on the last line. Returns the area below them.
    fn render_foot(
        &self,
        area: Rect,
        buf: &mut Buffer,
        picture: &Picture,
        remarks: &[String],
        cx: &Cx<'_>,
    ) -> Rect {
        let shows_selection = cx.focused && area.height > 1 && self.caption.is_none();
        let selected = if shows_selection { self.cursor_in(picture) } else { None };
        let mut lines = picture.legend(remarks, area.width, area.height - u16::from(selected.is_some()), cx);
        if let Some(node) = selected {
            let mut phrases = vec![(picture.layer.nodes[node].name().to_string(), Role::Accent)];
            phrases.extend(picture.node_note(node, &[], None));
            lines.push(phrase_line(&phrases, 0, area.width, cx));
        }

        let top = area.y + u16::from(text::length(lines.len()) < area.height);
        for (line, y) in lines.iter().zip(top..area.bottom()) {
            text::put_line(buf, area.x, y, area.width, line, cx.glyphs);
        }
        frame::below(area, usize::from(top - area.y) + lines.len())
    }
}

/// Draws the most notable nodes as bars, in the lines that the grid leaves free.
fn render_most_notable(area: Rect, buf: &mut Buffer, picture: &Picture, cursor: Option<usize>, cx: &Cx<'_>) {
    let body = frame::below(area, 1);
    let Some(bars) = Bars::of_most_notable(picture, body.width, body.height) else { return };
    let order =
        if picture.layer.classes.iter().all(|it| it.sign == Sign::Load) { "fullest" } else { "most notable" };
    let heading = format!(
        "{} of {} nodes, {order} first: {}",
        bars.n_nodes(),
        picture.layer.nodes.len(),
        bars.caption()
    );
    cx.put(buf, area.x, area.y, area.width, &heading, Role::Label);
    bars.draw(body, buf, cursor, cx);
}

/// Returns the spot that is nearest to the one at `at` on the line that is `n_lines` away, or on the last before it.
fn vertical(spots: &[Spot], at: usize, n_lines: isize) -> Option<&Spot> {
    let from = spots.get(at)?.area;
    let mut lines: Vec<u16> = spots.iter().map(|spot| spot.area.y).collect();
    lines.dedup();
    let line = lines.binary_search(&from.y).ok()?.saturating_add_signed(n_lines).min(lines.len() - 1);
    spots.iter().filter(|spot| spot.area.y == lines[line]).min_by_key(|spot| spot.area.x.abs_diff(from.x))
}

impl Pane for NodeMap {
    fn id(&self) -> PaneId {
        PaneId::Nodes
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some(picture) = self.picture.get() else { return Line::from("nodes") };
        let n_nodes = picture.is_match.len();
        let n_matching = picture.is_match.iter().filter(|it| **it).count();
        let count = if n_matching < n_nodes {
            format!(" {n_matching} of {n_nodes}")
        } else {
            format!(" {}", input::count(cx.view, Kind::Node, n_nodes))
        };

        let is_load = self.picture.query().is_some_and(|query| query.topic == Topic::Load);
        let subject = match &self.caption {
            Some(caption) if is_load => caption,
            _ => &picture.layer.title,
        };
        let mut parts = vec![subject.clone()];
        if self.is_ranked {
            parts.push(String::from("sorted"));
        }
        let has_key = cx.focused || cx.shown.contains(&PaneId::Pending) && cx.view.fork_view.is_none();
        if has_key && !cx.shown.contains(&PaneId::Matrix) && self.is_preview(cx) {
            parts.push(format!("{} shows the load", cx.key(Action::Back)));
        }

        let style = cx.theme.style(Role::Muted).not_bold();
        let parts = parts.into_iter().map(|part| text::span(format!(" {} {part}", cx.glyphs.dot), style));
        [Span::raw("nodes"), Span::styled(count, cx.theme.style(Role::Strong))]
            .into_iter()
            .chain(parts)
            .collect()
    }

    fn content(&self, width: u16, cx: &Cx<'_>) -> Content {
        let nodes = &cx.view.scheduler.nodes;
        let width = width.saturating_sub(2);
        if nodes.len() >= FILLS_FROM {
            return Content::Fill;
        }

        let grid = {
            let mut measured = self.measured.borrow_mut();
            if measured.0 != nodes.len() {
                *measured =
                    (nodes.len(), Groups::new(nodes, &self.grouping, Grid::limits(width, u16::MAX), |_| ()));
            }
            Grid::preferred(&measured.1, width).height(&measured.1).saturating_add(FOOT)
        };

        Bars::preferred_height(nodes.len(), width).map_or(Content::Lines(grid), |bars| Content::Shrinking {
            lines: bars + FOOT,
            from: text::length(nodes.len()),
            small: grid,
        })
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Nodes, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        const PAGE: isize = 5;
        // A key applies to the cells on the screen, unless a filter has been typed since.
        if self.picture.query().is_none_or(|query| query.find != self.find) {
            self.sync(Freshness::SameQuery, cx);
        }

        match action {
            Action::Open => Outcome::open(self.selected(cx)),
            Action::Back if self.is_preview(cx) => Outcome::Request(Request::ClosePreview),
            Action::NextSort => {
                self.is_ranked = !self.is_ranked;
                Outcome::Changed
            }
            Action::ScrollLeft => self.select(|spots, at| spots.get(at.saturating_sub(1))),
            Action::ScrollRight => self.select(|spots, at| spots.get(at + 1).or(spots.last())),
            Action::SelectFirst => self.select(|spots, _| spots.first()),
            Action::SelectLast => self.select(|spots, _| spots.last()),
            Action::SelectPrevious => self.select(|spots, at| vertical(spots, at, -1)),
            Action::SelectNext => self.select(|spots, at| vertical(spots, at, 1)),
            Action::PageUp => self.select(|spots, at| vertical(spots, at, -PAGE)),
            Action::PageDown => self.select(|spots, at| vertical(spots, at, PAGE)),
            _ => Outcome::Ignored,
        }
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let whole = area.intersection(buf.area);
        let area = Rect { x: whole.x + whole.width.min(1), width: whole.width.saturating_sub(2), ..whole };
        let mut body = Rect { height: area.height - FOOT.min(area.height / 3), ..area };
        if !area.is_empty() {
            let has_bars = Bars::can_show(cx.view.scheduler.nodes.len(), area.width, area.height);
            self.limits =
                if has_bars { (usize::MAX, usize::MAX) } else { Grid::limits(body.width, body.height) };
        }

        self.drawn = None;
        self.caption = None;
        let Some(picture) = self.sync(Freshness::Any, cx) else { return };
        if area.is_empty() {
            return;
        }
        if picture.layer.nodes.is_empty() {
            return frame::empty(whole, buf, &super::nodes::empty_message(cx), cx);
        }

        let cursor = self.cursor_in(&picture);
        let mut remarks = Vec::new();
        if cursor.is_none() {
            remarks.push(String::from("No node matches"));
        }

        // Bars have their notes, so they can do without the legend.
        let (spots, height) = if let Some(mut bars) = Bars::fit(&picture, area.width, area.height) {
            if self.is_ranked {
                bars.sort();
            }
            self.caption = Some(bars.caption());
            remarks.extend(picture.layer.pools.remarks(false));
            (bars.draw(area, buf, cursor, cx), bars.height())
        } else {
            let scale =
                |grid: &Grid| (grid.per_cell > 1).then(|| format!("1 cell = {} nodes", grid.per_cell));
            let mut grid = Grid::fit(&picture.groups, body.width, body.height);

            // The cells make room for a long legend, as long as each row keeps a line.
            remarks.extend(picture.layer.pools.remarks(self.grouping == Grouping::PoolAndZone));
            let legend = picture.legend(
                &[remarks.as_slice(), scale(&grid).as_slice()].concat(),
                area.width,
                area.height / 3,
                cx,
            );
            let above = area.height.saturating_sub(text::length(legend.len()) + u16::from(cx.focused));
            let height = above.max(text::length(picture.groups.rows.len() + 1));
            if height < body.height {
                body.height = height;
                grid = Grid::fit(&picture.groups, body.width, height);
            }

            remarks.extend(scale(&grid));
            let groups = if grid.per_cell > 1 || self.is_ranked { &picture.ranked } else { &picture.groups };
            (grid.draw(body, buf, &picture, groups, cursor, cx), grid.height(groups).min(body.height))
        };

        let rest = self.render_foot(frame::below(area, height.into()), buf, &picture, &remarks, cx);
        if self.caption.is_none() {
            render_most_notable(frame::below(rest, 1), buf, &picture, cursor, cx);
        }
        self.drawn = Some((picture, spots));
    }

    fn on_hide(&mut self) {
        self.drawn = None;
        self.picture = Prepared::default();
    }

    fn accessible_text(&self) -> Option<Vec<String>> {
        self.drawn.as_ref().map(|(picture, _)| picture.sentences(MAX_SENTENCES))
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        self.select(|spots, _| spots.iter().find(|spot| spot.area.contains(position)))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.find.set(filter);
    }

    fn set_grouping(&mut self, grouping: Grouping) {
        self.grouping = grouping;
        self.measured = RefCell::default();
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let exists =
            |name: &&Str| cx.view.scheduler.nodes.binary_search_by(|node| node.name().cmp(name)).is_ok();
        let Some(name) = subject.node().filter(exists) else { return false };
        self.cursor = Some(name.clone());
        true
    }

    fn has_no_row(&self) -> bool {
        self.cursor.is_none()
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.cursor.clone().map(Subject::Node)
    }
}
