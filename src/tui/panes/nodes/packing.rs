//! The packing view: a block per node, filled by its scarcest resource, and a summary of free capacity.

use std::fmt::Display;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use schedscope_analysis::explain;
use schedscope_analysis::explain::{Packing, ResourceUse, amount};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::resource::names as resources;

use super::{Model, NodeRow};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::{bar, text};

/// Width of a block: the fill level, the letter of the scarcest resource and a space.
const BLOCK: u16 = 3;
/// Minimum height for showing free capacity by pod size.
const CAPACITY_MIN_HEIGHT: u16 = 14;

const LEVELS: [&str; 9] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];

/// The ASCII fill levels, in tenths.
const TENTHS: [&str; 11] = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "#"];

/// The positions of the blocks: for each line, its first model row and its row count.
#[derive(Clone, Debug, Default)]
pub(super) struct BlockMap {
    /// The part of the pane that contains the blocks.
    area: Rect,
    lines: Vec<BlockMapLine>,
    first_line: usize,
}

#[derive(Clone, Copy, Debug)]
enum BlockMapLine {
    /// A zone header, by model row.
    Zone(usize),
    /// A line of blocks: the first model row and the count.
    Blocks(usize, usize),
}

impl BlockMap {
    /// Returns the model row drawn at a position.
    pub(super) fn row_at(&self, position: Position) -> Option<usize> {
        if !self.area.contains(position) {
            return None;
        }
        let line = self.lines.get(self.first_line + usize::from(position.y - self.area.y))?;
        match *line {
            BlockMapLine::Zone(row) => Some(row),
            BlockMapLine::Blocks(first, n) => {
                let at = usize::from((position.x - self.area.x) / BLOCK);
                (at < n).then_some(first + at)
            }
        }
    }

    /// Returns the number of blocks per line, which is the step size for moving up or down.
    pub(super) fn per_line(&self) -> usize {
        usize::from(self.area.width / BLOCK).max(1)
    }
}

/// Draws the totals at the top and the blocks below. `selected` is a model row.
pub(super) fn render(
    area: Rect,
    buf: &mut Buffer,
    (model, packing): (&Model, &Packing),
    selected: Option<usize>,
    cx: &Cx<'_>,
) -> BlockMap {
    let inside = Rect { x: area.x + area.width.min(1), width: area.width.saturating_sub(2), ..area };
    let mut lines = head(packing, inside, cx);
    lines.truncate(usize::from(area.height * 2 / 3));
    for (line, y) in lines.iter().zip(inside.y..inside.bottom()) {
        text::put_line(buf, inside.x, y, inside.width, line, cx.glyphs);
    }
    let n_head = u16::try_from(lines.len()).unwrap_or(u16::MAX).min(inside.height);
    let blocks = Rect { y: inside.y + n_head, height: inside.height - n_head, ..inside };
    let mut block_map = BlockMap { area: blocks, lines: lines_of(model, blocks.width), first_line: 0 };
    let is_in = |line: &BlockMapLine, row: usize| match *line {
        BlockMapLine::Zone(zone) => zone == row,
        BlockMapLine::Blocks(first, n) => (first..first + n).contains(&row),
    };
    let at = selected.and_then(|row| block_map.lines.iter().position(|line| is_in(line, row)));
    let height = usize::from(blocks.height);
    let last_first = block_map.lines.len().saturating_sub(height);
    block_map.first_line = at.unwrap_or_default().saturating_sub(height / 2).min(last_first);
    for (line, y) in block_map.lines.iter().skip(block_map.first_line).zip(blocks.y..blocks.bottom()) {
        match *line {
            BlockMapLine::Zone(row) => {
                let line = zone_line(model, row, selected == Some(row), cx);
                text::put_line(buf, blocks.x, y, blocks.width, &line, cx.glyphs);
            }
            BlockMapLine::Blocks(first, n) => {
                let mut columns = blocks.x..blocks.right();
                for row in first..first + n {
                    let Some(NodeRow::Node(node)) = model.rows.get(row) else { continue };
                    let Some((_, block)) = model.nodes.get(*node) else { continue };
                    for ((sign, style), x) in
                        block.cells(selected == Some(row), cx).into_iter().zip(&mut columns)
                    {
                        buf[(x, y)].set_symbol(sign).set_style(style);
                    }
                }
            }
        }
    }
    block_map
}

fn lines_of(model: &Model, width: u16) -> Vec<BlockMapLine> {
    let per_line = usize::from(width / BLOCK).max(1);
    let mut lines: Vec<BlockMapLine> = Vec::new();
    for (index, row) in model.rows.iter().enumerate() {
        match (row, lines.last_mut()) {
            (NodeRow::Zone(_), _) => lines.push(BlockMapLine::Zone(index)),
            (NodeRow::Node(_), Some(BlockMapLine::Blocks(_, n))) if *n < per_line => *n += 1,
            (NodeRow::Node(_), _) => lines.push(BlockMapLine::Blocks(index, 1)),
        }
    }
    lines
}

fn head(packing: &Packing, area: Rect, cx: &Cx<'_>) -> Vec<Line<'static>> {
    let style = |role| cx.theme.style(role);
    let mut lines = Vec::new();
    let label_width = if area.width >= 60 { 18 } else { 8 };
    for used in packing.usage.iter().filter(|used| used.allocatable > 0) {
        let label = text::left(&text::clean(&used.resource), label_width, cx.glyphs);
        let level = bar::level(used.requested, used.allocatable);
        let short = |value| amount::short(&used.resource, value);
        let percent = used.percent().unwrap_or_default();
        let mut spans = vec![Span::styled(format!("{label} "), style(Role::Label))];
        spans.extend(bar::spans(
            if area.width >= 68 { 20 } else { 8 },
            used.requested,
            used.allocatable,
            level,
            cx,
        ));
        let amounts = format!(" {percent:>3}%  {} of {}", short(used.requested), short(used.allocatable));
        spans.push(Span::styled(amounts, style(Role::Number)));
        lines.push(Line::from(spans));
    }
    if let Some((cpu, memory)) = packing.largest {
        let message = format!(
            "largest free: cpu {} with memory {}\nstranded: cpu {}, memory {}",
            amount::cpu_short(cpu),
            amount::bytes_short(memory),
            amount::cpu_short(packing.stranded.0),
            amount::bytes_short(packing.stranded.1)
        );
        lines.extend(wrapped(&message, area.width, style(Role::Text)));
    }
    if area.height >= CAPACITY_MIN_HEIGHT {
        let row = |size: &str, n: &dyn Display, nodes: &dyn Display, lost: &dyn Display| {
            format!("{size:<18}{n:>7}{nodes:>10}{lost:>14}")
        };
        lines.push(Line::styled(
            row("by requests only", &"fit", &"on nodes", &"fragmented"),
            style(Role::Heading),
        ));
        for capacity in packing.capacity.iter().take(usize::from(area.height / 5)) {
            let suffix = if capacity.is_queried { "  this pod" } else { "" };
            let numbers = row(
                &capacity.size,
                &capacity.n,
                &capacity.n_nodes,
                &capacity.n_if_consolidated.saturating_sub(capacity.n),
            );
            lines.push(Line::from(vec![
                Span::styled(numbers, style(Role::Number)),
                Span::styled(suffix, style(Role::Muted)),
            ]));
        }
    }
    let legend = "most requested resource: c cpu, m memory, p pods, x other";
    lines.extend(wrapped(legend, area.width, style(Role::Muted)));
    lines
}

fn wrapped(message: &str, width: u16, style: Style) -> Vec<Line<'static>> {
    text::wrap(message, usize::from(width))
        .into_iter()
        .map(|line| Line::from(Span::styled(line, style)))
        .collect()
}

fn zone_line(model: &Model, row: usize, is_selected: bool, cx: &Cx<'_>) -> Line<'static> {
    let Some(NodeRow::Zone(zone)) = model.rows.get(row) else { return Line::default() };
    let name = if zone.name.is_empty() { "no zone" } else { &zone.name };
    let [cpu, memory, _] = &zone.sums;
    let percent = |used: &ResourceUse| used.percent().map_or_else(|| String::from("-"), |n| format!("{n}%"));
    let heading = if is_selected { Role::Selection } else { Role::Heading };
    Line::from(vec![
        Span::styled(text::clean(name).into_owned(), cx.theme.style(heading)),
        Span::styled(
            format!("  {} nodes, cpu {}, memory {}", zone.n_nodes, percent(cpu), percent(memory)),
            cx.theme.style(Role::Muted),
        ),
    ])
}

/// Returns the letter, role and utilization percentage of a node's scarcest resource.
fn scarcest(node: &NodeInfo) -> (&'static str, Role, i64) {
    let uses = explain::resource_uses(node);
    let scarcest = uses
        .iter()
        .enumerate()
        .filter_map(|(index, used)| Some((used.percent()?, std::cmp::Reverse(index), used)))
        .max_by_key(|(percent, index, _)| (*percent, *index));
    let Some((percent, _, used)) = scarcest else { return ("?", Role::Muted, 0) };
    match used.resource.as_ref() {
        resources::CPU => ("c", Role::Accent, percent),
        resources::MEMORY => ("m", Role::Heading, percent),
        resources::PODS => ("p", Role::StatusWait, percent),
        _ => ("x", Role::StatusUnschedulable, percent),
    }
}

/// A node in the packing view.
#[derive(Clone, Copy, Debug)]
pub(super) struct Block {
    letter: &'static str,
    role: Role,
    /// The requested percentage of the scarcest resource.
    pub(super) percent: i64,
    is_cordoned: bool,
}

impl Block {
    pub(super) fn of(node: &NodeInfo) -> Self {
        let (letter, role, percent) = scarcest(node);
        Self { letter, role, percent, is_cordoned: node.node().is_some_and(|node| node.spec.unschedulable) }
    }

    fn cells(self, is_selected: bool, cx: &Cx<'_>) -> [(&'static str, Style); BLOCK as usize] {
        let percent = usize::try_from(self.percent).unwrap_or_default().min(100);
        let level =
            if cx.glyphs.is_ascii { TENTHS[percent / 10] } else { LEVELS[(percent * 8).div_ceil(100)] };
        let style = cx.theme.style(self.role);
        let style = if is_selected { style.patch(cx.theme.style(Role::Selection)) } else { style };
        let after = if self.is_cordoned { cx.glyphs.unresolvable } else { " " };
        [(level, style), (self.letter, style), (after, cx.theme.style(Role::StatusUnresolvable))]
    }
}
