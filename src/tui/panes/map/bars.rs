//! The map of a few nodes: a bar for each, with its pods as blocks, all on one scale.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use schedscope_analysis::wording::{amount, counted};
use schedscope_scheduler::framework::resource::names as resources;
use schedscope_scheduler::framework::{NodeInfo, PodInfo};
use schedscope_scheduler::plugins::helper::demands::amount_of;

use super::constraints::name_with_holdings;
use super::grouping::Placed;
use super::picture::{Picture, Spot, phrase_line};
use crate::panes::sign::Sign;
use crate::panes::{Cx, names};
use crate::theme::Role;
use crate::widgets::short_names::{ShortNames, shorten};
use crate::widgets::text::{self, length};

pub(super) const MAX_NODES: usize = 16;
/// The width from which twice as many nodes are bars, because their cells would leave the screen empty.
const WIDE_FROM: u16 = 160;
/// The number of nodes up to which the blocks have names even without space between the bars.
const FEW_NODES: usize = 4;
/// The width from which more than a few bars are long enough for the names of their pods.
const NAMED_FROM: u16 = 100;
const MIN_WIDTH: u16 = 40;
/// The width beside the notes from which each bar has the names of its groups, such as its pool and its zone.
const GROUPS_FROM: u16 = 40;
/// What the axis is named in place of a resource if the bars are scores.
const SCORE: &str = "score";
const PENDING: &str = "Pending";
/// The colors of pods. They only separate neighbors.
const POD_ROLES: [Role; 2] = [Role::BarUsed, Role::StatusWait];
const REJECTED_POD_ROLES: [Role; 2] = [Role::Scrollbar, Role::BarFree];
/// The narrowest block that has a name.
const MIN_NAMED: u16 = 5;
/// The columns of the sign of a pod that arrives or leaves.
const SIGN_WIDTH: u16 = 2;
/// The fewest columns from one label of the axis to the next.
const TICK_DISTANCE: u16 = 8;

/// The geometry of the bars.
pub(super) struct Bars<'a> {
    picture: &'a Picture,
    /// The nodes that have a bar.
    nodes: Vec<Placed>,
    resource: &'a str,
    /// The amount that the full width stands for.
    scale: i64,
    /// The lines of a bar, including the space below it.
    pitch: u16,
    has_axis: bool,
    has_priorities: bool,
    name_width: u16,
    /// The widths of the names of the row and of the column, each with the space after it.
    group_widths: [u16; 2],
    bar_width: u16,
}

impl<'a> Bars<'a> {
    /// Returns the lines for the bars of the nodes, of a Pending pod and of the axis, if there are few enough.
    pub(super) fn preferred_height(n_nodes: usize, width: u16) -> Option<u16> {
        let pitch = if n_nodes <= FEW_NODES { 2 } else { 1 };
        let max_nodes = if width >= WIDE_FROM { 2 * MAX_NODES } else { MAX_NODES };
        (n_nodes <= max_nodes && width >= MIN_WIDTH).then(|| length((n_nodes + 1) * pitch + 1))
    }

    /// Returns the bars for an area, or `None` if they do not fit.
    pub(super) fn fit(picture: &'a Picture, width: u16, height: u16) -> Option<Self> {
        if !Self::can_show(picture.layer.nodes.len(), width, height) {
            return None;
        }

        let mut bars = Self::new(picture, picture.groups.nodes().collect(), width, height);
        // An order by groups that are not shown would look arbitrary.
        if bars.group_widths == [0, 0] {
            bars.nodes.sort_unstable();
        }
        Some(bars)
    }

    /// Puts the highest score or the highest share of the resource first, among the nodes of each kind.
    pub(super) fn sort(&mut self) {
        let Picture { layer, is_match, .. } = self.picture;
        let resource = self.resource;
        let number = |node: usize| {
            let info = layer.loaded(node);
            let share = amount::percent(
                amount_of(info.requested(), resource),
                amount_of(info.allocatable(), resource),
            );
            (layer.scores.get(&node).copied(), share)
        };
        let is_load = layer.classes.iter().all(|class| class.sign == Sign::Load);

        self.nodes.sort_by_cached_key(|(node, _)| {
            (!is_match[*node], (!is_load).then_some(layer.marks[*node].class), Reverse(number(*node)))
        });
    }

    pub(super) fn can_show(n_nodes: usize, width: u16, height: u16) -> bool {
        Self::preferred_height(n_nodes, width).is_some() && length(n_nodes) <= height
    }

    /// Returns the bars of as many of the most notable nodes as fit an area, if more than a few do.
    pub(super) fn of_most_notable(picture: &'a Picture, width: u16, height: u16) -> Option<Self> {
        // The axis and the Pending pod have a line each.
        let n_bars = usize::from(height.saturating_sub(2));
        (n_bars > FEW_NODES && width >= MIN_WIDTH).then(|| {
            let mut bars = Self::new(
                picture,
                picture.most_notable.iter().copied().take(n_bars).collect(),
                width,
                height,
            );
            bars.sort();
            bars
        })
    }

    fn new(picture: &'a Picture, nodes: Vec<Placed>, width: u16, height: u16) -> Self {
        let layer = &picture.layer;
        let n_nodes = length(nodes.len());
        let infos = || nodes.iter().map(|(node, _)| &*layer.nodes[*node]);

        let resource = layer.resource.as_deref().unwrap_or_else(|| fuller_resource(&infos()));
        let sizes = infos().map(|node| amount_of(node.allocatable(), resource));
        let request = layer.pod.iter().map(|pod| amount_of(&pod.resources.requests, resource));
        let pods = infos().flat_map(|node| node.pods()).chain(&layer.pod);

        let notes = nodes.iter().filter_map(|(node, _)| layer.describe(*node));
        let note_width = (width / 3).clamp(14, 48).max(longest(notes).min(width / 2));

        let name_width = longest(infos().map(|node| &**node.name()).chain([PENDING])).min(width / 4);
        let group_widths = [&picture.groups.rows, &picture.groups.columns].map(|names| {
            match longest(names.iter().map(String::as_str)) {
                longest if longest > 0 && width - note_width >= GROUPS_FROM => {
                    longest.max(4).min(width / 8) + 1
                }
                _ => 0,
            }
        });

        let (resource, scale) = match layer.scores.values().max() {
            Some(highest) => (SCORE, *highest),
            None => (resource, sizes.chain(request).max().unwrap_or(0)),
        };

        Self {
            picture,
            resource,
            scale: scale.max(1),
            pitch: if height >= 2 * (n_nodes + 1) && (nodes.len() <= FEW_NODES || width >= NAMED_FROM) {
                2
            } else {
                1
            },
            has_axis: height >= n_nodes + 2,
            has_priorities: pods.map(|pod| pod.priority).collect::<BTreeSet<_>>().len() > 1,
            name_width,
            group_widths,
            bar_width: width.saturating_sub(name_width + group_widths.iter().sum::<u16>() + note_width + 5),
            nodes,
        }
    }

    pub(super) const fn n_nodes(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn height(&self) -> u16 {
        u16::from(self.has_axis)
            + length(self.nodes.len()) * self.pitch
            + u16::from(self.pending_pod().is_some())
    }

    fn has_scores(&self) -> bool {
        !self.picture.layer.scores.is_empty()
    }

    fn pending_pod(&self) -> Option<&PodInfo> {
        // A pod that waits for its resize is in the bar of its node.
        self.picture.layer.pod.as_deref().filter(|info| !self.has_scores() && !info.pod.has_deferred_resize())
    }

    /// Returns whether the pods are low blocks without names. Adjacent bars of full height would merge.
    fn is_slim(&self) -> bool {
        self.pitch == 1 && self.picture.layer.nodes.len() > FEW_NODES
    }

    /// Returns what the blocks stand for.
    pub(super) fn caption(&self) -> String {
        if self.has_scores() {
            return String::from("total scores");
        }
        let numbers = if self.has_priorities && !self.is_slim() { " and priorities" } else { "" };
        format!("{} requests{numbers}", self.resource)
    }

    /// Draws the bars, and returns those that can be selected.
    pub(super) fn draw(&self, area: Rect, buf: &mut Buffer, cursor: Option<usize>, cx: &Cx<'_>) -> Vec<Spot> {
        let Picture { layer, groups, is_match, .. } = self.picture;
        let left = area.x + self.name_width + self.group_widths.iter().sum::<u16>() + 3;
        let bar_at = |y| Rect::new(left, y, self.bar_width, 1);
        let notes = bar_at(area.y).right() + 2;

        if self.has_axis {
            let [rows, columns] = groups.headings.each_ref().map(String::as_str);
            let widths = [self.name_width + 1, self.group_widths[0], self.group_widths[1]];
            let mut x = area.x + 2;
            for (heading, width) in ["NODE", rows, columns].into_iter().zip(widths) {
                cx.put(buf, x, area.y, width.saturating_sub(1), heading, Role::Heading);
                x += width;
            }

            self.draw_axis(bar_at(area.y), buf, cx);
            if !cx.theme.has_colors() && !self.has_scores() {
                let x = bar_at(area.y).right() + TICK_DISTANCE;
                cx.put(buf, x, area.y, area.right().saturating_sub(x), &self.legend(cx), Role::Label);
            }
        }

        let node_names = self.nodes.iter().map(|(node, _)| text::clean(layer.nodes[*node].name()));
        let node_names = ShortNames::new(node_names, self.name_width.into());
        let short_groups = [(&groups.rows, self.group_widths[0]), (&groups.columns, self.group_widths[1])]
            .map(|(names, width)| ShortNames::new(names, width.saturating_sub(1).into()));

        let mut lines = (area.y + u16::from(self.has_axis)..area.bottom()).step_by(usize::from(self.pitch));
        let mut spots = Vec::new();
        for (&(node, [row, column]), y) in self.nodes.iter().zip(&mut lines) {
            let info = &layer.nodes[node];
            let (glyph, style) = self.picture.cell(node, cx);
            text::put(buf, area.x, y, 1, glyph, style, cx.glyphs);

            let name = node_names.text(&text::clean(info.name()), cx.glyphs);
            let role = match (is_match[node], cursor == Some(node) && cx.focused) {
                (_, true) => Role::Selection,
                (true, false) => Role::Name,
                (false, false) => Role::Muted,
            };
            cx.put(buf, area.x + 2, y, self.name_width, &name, role);

            let mut x = area.x + self.name_width + 3;
            let group_names = [groups.rows[row].as_str(), groups.columns[column].as_str()];
            for ((group, short), width) in group_names.into_iter().zip(&short_groups).zip(self.group_widths) {
                cx.put(buf, x, y, width, &short.text(group, cx.glyphs), Role::Muted);
                x += width;
            }

            if is_match[node] {
                if !self.has_scores() {
                    self.draw_node(bar_at(y), buf, node, cx);
                } else if let Some(score) = layer.scores.get(&node) {
                    let bar = if cx.glyphs.is_ascii { "=" } else { "▆" }.repeat(self.columns(*score).into());
                    text::put(buf, left, y, self.bar_width, &bar, style, cx.glyphs);
                }

                let width = area.right().saturating_sub(notes);
                let shown: &[&str] = if self.group_widths == [0, 0] { &[] } else { &group_names };
                let note = phrase_line(
                    &self.picture.node_note(node, shown, (!self.has_scores()).then_some(self.resource)),
                    0,
                    width,
                    cx,
                );
                let n_lines = usize::from(self.pitch.min(area.bottom() - y));
                for (line, y) in text::wrap_line(&note, usize::from(width), n_lines).iter().zip(y..) {
                    text::put_line(buf, notes, y, width, line, cx.glyphs);
                }
                spots.push(Spot { area: Rect { y, height: 1, ..area }, node });
            }
        }

        if let Some((pod, y)) = self.pending_pod().zip(lines.next()) {
            cx.put(buf, area.x + 2, y, self.name_width, PENDING, Role::Warning);
            let request = amount_of(&pod.resources.requests, self.resource);
            let block = Rect { width: self.columns(request).max(1), ..bar_at(y) };
            let label = self.label(pod, block.width);
            draw_block(block, buf, None, &label, cx.theme.style(Role::StatusUnschedulable), cx);

            let mut words = format!("requests {} {}", self.resource, amount::short(self.resource, request));
            if text::width(&label) >= usize::from(block.width) {
                words = format!("{} {words}", name_with_holdings(&pod.pod));
            }
            let x = block.right() + 1;
            cx.put(buf, x, y, area.right().saturating_sub(x), &words, Role::Muted);
        }

        spots
    }

    /// Returns the glyph of free capacity.
    fn track(&self, cx: &Cx<'_>) -> &'static str {
        match (cx.glyphs.is_ascii, self.is_slim()) {
            (true, _) => ".",
            (false, true) => "▁",
            (false, false) => "░",
        }
    }

    /// Names the glyphs of a bar. Blocks of full height have the names of their pods.
    fn legend(&self, cx: &Cx<'_>) -> String {
        let free = format!("{} free", self.track(cx));
        if self.is_slim() { format!("{} pod  {free}", slim_block(2, cx)) } else { free }
    }

    /// Returns the width of an amount.
    fn columns(&self, amount: i64) -> u16 {
        let amount = i128::from(amount.clamp(0, self.scale));
        let scale = i128::from(self.scale);
        u16::try_from((amount * i128::from(self.bar_width) + scale / 2) / scale).unwrap_or(self.bar_width)
    }

    /// Labels the multiples of a round step.
    fn draw_axis(&self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let unit: i64 = match (self.resource, self.scale) {
            (resources::CPU, 2_000..) => 1_000,
            (resources::CPU, _) | (SCORE, 200..) => 100,
            _ => 1,
        };
        let mut steps = std::iter::successors(Some(unit), |step| step.checked_mul(2));
        let step = steps.find(|step| self.columns(*step) >= TICK_DISTANCE).unwrap_or(i64::MAX);
        let name = self.resource.rsplit('/').next().unwrap_or_default();

        // On a short axis, the label of 0 would overwrite this one.
        if self.scale < step && area.width >= 2 * TICK_DISTANCE {
            let largest =
                text::right(&amount::short(self.resource, self.scale), area.width.into(), cx.glyphs);
            cx.put(buf, area.x, area.y, area.width, &largest, Role::Muted);
        }
        for tick in (0..=self.scale / step).map(|n| n * step) {
            let number = if tick == 0 { String::from("0") } else { amount::short(self.resource, tick) };
            let named = format!("{number} {name}");
            let width = self.columns(step).max(TICK_DISTANCE) - 1;
            let label = if tick == 0 || named.len() < usize::from(TICK_DISTANCE) { named } else { number };
            cx.put(buf, area.x + self.columns(tick), area.y, width, &label, Role::Muted);
        }
    }

    fn draw_node(&self, area: Rect, buf: &mut Buffer, node: usize, cx: &Cx<'_>) {
        let layer = &self.picture.layer;
        let info = &layer.nodes[node];
        let size = self.columns(amount_of(info.allocatable(), self.resource));
        let is_main = matches!(self.resource, resources::CPU | resources::MEMORY);
        if size == 0 && !is_main {
            return;
        }

        let track = self.track(cx);
        let class = layer.class_of(node);
        let is_rejected =
            class.is_some_and(|it| !it.is_result && !matches!(it.sign, Sign::Load | Sign::NotEvaluated));
        let styles = match class.map(|it| it.sign) {
            Some(Sign::Load) => {
                let style = cx.theme.load(layer.marks[node].level);
                [style, style.add_modifier(Modifier::DIM)]
            }
            _ if is_rejected && self.is_slim() => REJECTED_POD_ROLES.map(|role| cx.theme.style(role)),
            _ => POD_ROLES.map(|role| cx.theme.style(role)),
        };

        // The victims on a candidate that was not chosen are removed only in the dry run.
        let is_dry_run = class.is_some_and(|it| it.sign == Sign::Candidate);
        let removal = ("-", if is_dry_run { Role::StatusPending } else { Role::StatusUnresolvable });
        cx.put(buf, area.x, area.y, size, &track.repeat(usize::from(size)), Role::BarFree);

        // Pods that leave are next to the free part, which they add to.
        let (leaving, staying): (Vec<_>, Vec<_>) =
            info.pods().iter().partition(|pod| layer.leaving.contains(&pod.pod.key()));
        let arriving = layer.arriving.get(&node).into_iter().flatten();
        let blocks = (staying.into_iter().map(|pod| (pod, None)))
            .chain(arriving.map(|pod| (pod, Some(("+", Role::StatusSuccess)))))
            .chain(leaving.into_iter().map(|pod| (pod, Some(removal))));

        let mut sum = 0_i64;
        let mut start = 0;
        let mut n_drawn = 0;
        let mut too_small = Vec::new();
        for (pod, change) in blocks {
            sum = sum.saturating_add(amount_of(&pod.resources.requests, self.resource));
            // A change is visible however small the pod is.
            let end = self.columns(sum).max(start + u16::from(change.is_some())).min(area.width);
            if end > start {
                let block = Rect { x: area.x + start, width: end - start, ..area };
                let style = styles[n_drawn % styles.len()];
                match change {
                    Some((sign, role)) => {
                        let label = self.label(pod, block.width.saturating_sub(SIGN_WIDTH));
                        draw_block(block, buf, Some(sign), &label, cx.theme.style(role), cx);
                    }
                    None if self.is_slim() => {
                        let glyphs = slim_block(block.width, cx);
                        text::put(buf, block.x, block.y, block.width, &glyphs, style, cx.glyphs);
                    }
                    None => draw_block(block, buf, None, &self.label(pod, block.width), style, cx),
                }
                start = end;
                n_drawn += 1;
            } else if is_main {
                too_small.push(name_with_holdings(&pod.pod));
            }
        }

        // A node with such pods must not look empty.
        if !too_small.is_empty() && (start == 0 || layer.nodes.len() <= FEW_NODES) {
            let names = format!("{} ", too_small.join(", "));
            let width = area.width - start;
            let fits = text::width(&names) <= usize::from(width);
            let words = if fits { names } else { format!("{} ", counted(too_small.len(), "small pod")) };
            cx.put(buf, area.x + start, area.y, width, &words, Role::Text);
        }
    }

    /// Returns the label for a block. It has the priority only if that is not cut, which would make it another number.
    fn label(&self, pod: &PodInfo, width: u16) -> String {
        let name = &pod.pod.metadata.name;
        let full = format!("{name} prio {}", names::priority(pod.priority));
        if self.has_priorities && text::width(&full) < usize::from(width) { full } else { name.to_string() }
    }
}

fn longest<'n>(names: impl Iterator<Item = &'n str>) -> u16 {
    length(names.map(text::width).max().unwrap_or(0))
}

/// Returns a pod as a low block. Without colors, an edge separates it from the one before.
fn slim_block(width: u16, cx: &Cx<'_>) -> String {
    let (edge, fill) = if cx.glyphs.is_ascii { ("|", "=") } else { ("▐", "▆") };
    let first = if cx.theme.has_colors() { fill } else { edge };
    format!("{first}{}", fill.repeat(usize::from(width.saturating_sub(1))))
}

/// Draws a pod. Reversed text is a block also without color, and the edge separates it from the one before.
fn draw_block(area: Rect, buf: &mut Buffer, sign: Option<&str>, label: &str, style: Style, cx: &Cx<'_>) {
    let edge = if cx.glyphs.is_ascii { "|" } else { "▏" };
    let room = area.width.saturating_sub(if sign.is_some() { SIGN_WIDTH } else { 0 });
    let label = shorten(&text::clean(label), usize::from(room.saturating_sub(1)), cx.glyphs);
    let words = match (sign, room >= MIN_NAMED) {
        (Some(sign), true) => format!("{edge}{sign} {label}"),
        (None, true) => format!("{edge}{label}"),
        (_, false) => sign.unwrap_or(edge).to_owned(),
    };
    let words = text::left(&words, usize::from(area.width), cx.glyphs);
    let style = style.add_modifier(Modifier::REVERSED);
    text::put(buf, area.x, area.y, area.width, &words, style, cx.glyphs);
}

/// Returns CPU or memory, whichever the fullest node has less of.
pub(crate) fn fuller_resource<'n>(nodes: &(impl Iterator<Item = &'n NodeInfo> + Clone)) -> &'static str {
    let fullest = |resource| {
        let percent = |node: &NodeInfo| {
            amount::percent(amount_of(node.requested(), resource), amount_of(node.allocatable(), resource))
        };
        nodes.clone().filter_map(percent).max()
    };
    if fullest(resources::MEMORY) > fullest(resources::CPU) { resources::MEMORY } else { resources::CPU }
}
