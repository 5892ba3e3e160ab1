//! Everything about the map that takes time to compute: a layer, grouped and filtered, with a note for each row.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use schedscope_analysis::traces;
use schedscope_analysis::traces::ResourceUse;
use schedscope_analysis::wording::counted;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::resource::names as resources;
use schedscope_session::SessionView;

use super::constraints::relevant_labels;
use super::grouping::{Grouping, Groups, Placed};
use super::layer::{Layer, STATES};
use super::topic::Topic;
use crate::panes::find::Find;
use crate::panes::sign::Sign;
use crate::panes::{Cx, names};
use crate::theme::Role;
use crate::widgets::{bar, text};

/// The columns between two phrases.
const GAP: usize = 2;
/// The fewest columns of an entry of the legend.
const MIN_ENTRY_WIDTH: usize = 5;

/// The most lines of a legend with full labels.
const MAX_FULL_LINES: usize = 2;

/// Words that are not sanitized, with their role.
pub(super) type Phrase = (String, Role);

/// Where a node is drawn. In a large cluster, a cell stands for several nodes, and is that of the first.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spot {
    pub(super) area: Rect,
    pub(super) node: usize,
}

/// The inputs of a picture, other than the view.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Query {
    pub(super) topic: Topic,
    /// Whether the pod fits only alone, which the pending table finds out without a new view.
    pub(super) is_displaced: bool,
    pub(super) grouping: Grouping,
    pub(super) find: Find,
    /// The maximum numbers of rows and columns.
    pub(super) limits: (usize, usize),
}

#[derive(Debug)]
pub(super) struct Picture {
    pub(super) layer: Layer,
    /// The groups, with their nodes in the order of the names.
    pub(super) groups: Groups,
    /// The groups, with the most notable nodes first, so that the nodes that share a cell are alike.
    pub(super) ranked: Groups,
    /// All nodes in that order.
    pub(super) most_notable: Vec<Placed>,
    /// The phrases about each row, most important first.
    pub(super) notes: Vec<Vec<Phrase>>,
    /// Whether each node passes the filter.
    pub(super) is_match: Vec<bool>,
}

impl Picture {
    pub(super) fn new(query: &Query, view: &SessionView) -> Self {
        let layer = Layer::new(&query.topic, view);
        let groups = Groups::new(&layer.nodes, &query.grouping, query.limits, |node| {
            (layer.class_of(node).map_or(u8::MAX, |class| class.sign.rank()), layer.marks[node].class)
        });
        let is_match: Vec<bool> = (0..layer.nodes.len()).map(|node| is_match(&layer, node, query)).collect();

        let rank = |at: &usize| (!is_match[*at], layer.marks[*at].class, Reverse(layer.marks[*at].level));
        let mut ranked = groups.clone();
        for block in ranked.blocks.iter_mut().flatten() {
            block.sort_by_key(rank);
        }
        let mut most_notable: Vec<_> = groups.nodes().collect();
        most_notable.sort_by_key(|(node, _)| rank(node));

        let note = |nodes: &[usize]| {
            let arrival =
                if query.grouping == Grouping::PoolAndZone { layer.pools.of_nodes(nodes) } else { None };
            arrival.into_iter().chain(row_note(&layer, nodes)).collect()
        };
        let notes = groups.blocks.iter().map(|row| note(&row.concat())).collect();

        Self { layer, groups, ranked, most_notable, notes, is_match }
    }

    /// Returns the glyph of a node and its style.
    pub(super) fn cell(&self, node: usize, cx: &Cx<'_>) -> (&'static str, Style) {
        let sign = self.layer.class_of(node).map_or(Sign::NotEvaluated, |class| class.sign);
        let (glyph, style) = sign.draw(self.layer.marks[node].level, cx);
        if self.is_match[node] { (glyph, style) } else { (cx.glyphs.skip, cx.theme.style(Role::BarFree)) }
    }

    /// Returns the phrases about a node, most important first, without labels whose values are among `groups`.
    /// `bar` is the resource of the bar beside them, if any.
    pub(super) fn node_note(&self, node: usize, groups: &[&str], bar: Option<&str>) -> Vec<Phrase> {
        let info = self.layer.loaded(node);
        let role = self.layer.class_of(node).map_or(Role::Text, |class| class.sign.role());
        let words = self.layer.describe(node);

        let states = STATES
            .into_iter()
            .filter(|(_, name, test)| words != Some(*name) && info.node().is_some_and(|node| test(node)));
        let mut phrases: Vec<Phrase> = states.map(|(sign, name, _)| (name.to_owned(), sign.role())).collect();
        if let Some(words) = words {
            phrases.push((words.to_owned(), role));
        }
        phrases.extend(self.layer.pools.of_nodes(&[node]));
        if words.is_none()
            && let Some(node) = info.node()
        {
            phrases.extend(node.spec.taints.iter().map(|taint| (names::taint(taint), Role::StatusPending)));
        }

        let labels = self
            .layer
            .pod
            .iter()
            .zip(info.node())
            .flat_map(|(pod, node)| relevant_labels(&pod.pod, node, groups));
        phrases.extend(labels.map(|label| (label, Role::Text)));

        // The bar's number comes first, unless a reason for a rejection does.
        let mut numbers = load([info], bar);
        if bar.is_some() && words.is_none() && !numbers.is_empty() {
            phrases.insert(0, numbers.remove(0));
        }
        phrases.extend(numbers);
        phrases
    }

    /// Returns the legend in at most `max_lines` lines. `remarks` precede the classes.
    pub(super) fn legend(
        &self,
        remarks: &[String],
        width: u16,
        max_lines: u16,
        cx: &Cx<'_>,
    ) -> Vec<Line<'static>> {
        let style = |role| cx.theme.style(role);

        // An extender can have a reason of its own for every node.
        let more_than_fit = usize::from(max_lines) * usize::from(width) / MIN_ENTRY_WIDTH + 1;
        let mut classes: Vec<_> = self.layer.classes.iter().take(more_than_fit).collect();
        // A scale comes first, and an annotation without a count last.
        classes.sort_by_key(|it| (it.sign != Sign::Load, it.count.is_none() && !it.is_result));

        let lines = |is_brief: bool| {
            let remarks = remarks.iter().map(|remark| vec![text::span(remark, style(Role::Strong))]);
            let classes = classes.iter().filter(|class| class.is_drawn || !is_brief).map(|class| {
                let words = match class.count {
                    Some(n) if is_brief && !class.is_result => format!("{n} {}", class.brief),
                    _ => class.legend(),
                };
                if !class.is_drawn {
                    return vec![text::span(format!("({words})"), style(Role::Muted))];
                }
                let key = class.sign.key(cx).into_iter().map(|(glyph, style)| Span::styled(glyph, style));
                key.chain([text::span(format!(" {words}"), style(Role::Text))]).collect()
            });
            flow(remarks.chain(classes), width, max_lines)
        };

        let full = lines(false);
        let fits = full.len() <= MAX_FULL_LINES && full.iter().all(|line| line.width() <= usize::from(width));
        if fits { full } else { lines(true) }
    }

    /// Returns the legend, the rows and at most `max_nodes` nodes as sentences.
    pub(super) fn sentences(&self, max_nodes: usize) -> Vec<String> {
        let words = |note: &[Phrase]| note.iter().map(|it| it.0.as_str()).collect::<Vec<_>>().join(", ");
        let classes = self.layer.classes.iter().filter(|class| class.sign != Sign::Load);
        let rows =
            self.groups.rows.iter().zip(&self.groups.blocks).zip(&self.notes).map(|((name, row), note)| {
                let name = if name.is_empty() { "cluster" } else { name.as_str() };
                format!("{name}: {}, {}", counted(row.iter().map(Vec::len).sum(), "node"), words(note))
            });
        let matching = (0..self.is_match.len()).filter(|node| self.is_match[*node]).take(max_nodes);
        let nodes = matching
            .map(|at| format!("{}: {}", self.layer.nodes[at].name(), words(&self.node_note(at, &[], None))));
        classes.map(|class| class.legend()).chain(rows).chain(nodes).collect()
    }
}

/// Returns the first phrase, and as many of the following ones as fit. Those start after `first_width` columns.
pub(super) fn phrase_line(phrases: &[Phrase], first_width: usize, width: u16, cx: &Cx<'_>) -> Line<'static> {
    let mut line = Line::default();
    for (words, role) in phrases {
        let span = text::span(words, cx.theme.style(*role));
        if !line.spans.is_empty() {
            let gap = first_width.saturating_sub(line.width()) + GAP;
            if line.width() + gap + span.width() > usize::from(width) {
                break;
            }
            line.push_span(" ".repeat(gap));
        }
        line.push_span(span);
    }
    line
}

/// Puts entries on lines without splitting any. The last line has all that remain.
fn flow(entries: impl Iterator<Item = Vec<Span<'static>>>, width: u16, max_lines: u16) -> Vec<Line<'static>> {
    const SEPARATOR: &str = "   ";

    if max_lines == 0 {
        return Vec::new();
    }

    let mut lines: Vec<Line<'static>> = Vec::new();
    for entry in entries {
        let needed = SEPARATOR.len() + entry.iter().map(Span::width).sum::<usize>();
        let is_last = lines.len() == usize::from(max_lines);
        match lines.last_mut() {
            Some(line) if is_last || line.width() + needed <= usize::from(width) => {
                line.push_span(SEPARATOR);
                line.spans.extend(entry);
            }
            _ => lines.push(Line::from(entry)),
        }
    }
    lines
}

fn is_match(layer: &Layer, node: usize, query: &Query) -> bool {
    if !query.find.is_on() {
        return true;
    }
    let info = &layer.nodes[node];
    let (row, column) = query.grouping.place(info);
    let taints = info.node().into_iter().flat_map(|node| &node.spec.taints).map(|taint| &*taint.key);
    let texts = [Some(&**info.name()), row, column, layer.describe(node)];
    let has_match = || texts.into_iter().flatten().chain(taints).any(|text| query.find.is_in(text));
    query.find.matches_object(|| Some(&info.node()?.metadata.labels), has_match)
}

/// Returns the result on the nodes of a row, or else their two most frequent classes, followed by their load.
fn row_note(layer: &Layer, nodes: &[usize]) -> Vec<Phrase> {
    let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
    for class in nodes.iter().filter_map(|node| layer.marks[*node].counted) {
        *counts.entry(class).or_default() += 1;
    }

    let mut classes: Vec<_> = counts.iter().map(|(class, n)| (&layer.classes[*class], *n)).collect();
    classes
        .sort_by_key(|(class, n)| (!class.is_result, if class.is_result { None } else { Some(Reverse(*n)) }));

    let n_shown = match classes.first() {
        Some((class, _)) if class.sign == Sign::Load => 0,
        Some((class, _)) if class.is_result => 1,
        _ => 2,
    };
    let phrases =
        classes.iter().take(n_shown).filter(|(class, _)| class.sign != Sign::Load).map(|(class, n)| {
            // Without a number, the words are about all nodes of the row.
            let is_counted = class.count.is_some() && (class.is_result || classes.len() > 1);
            (if is_counted { format!("{n} {}", class.brief) } else { class.brief.clone() }, class.sign.role())
        });
    phrases.chain(load(nodes.iter().map(|node| layer.loaded(*node)), None)).collect()
}

/// Returns the total requests of CPU and memory, after those of another resource if it is the fullest. The resource
/// `first` precedes all.
fn load(nodes: impl IntoIterator<Item = Arc<NodeInfo>>, first: Option<&str>) -> Vec<Phrase> {
    let mut sums: Vec<ResourceUse> = Vec::new();
    for used in nodes.into_iter().flat_map(|node| traces::resource_uses(&node)) {
        match sums.iter_mut().find(|sum| sum.resource == used.resource) {
            Some(sum) => {
                sum.requested = sum.requested.saturating_add(used.requested);
                sum.allocatable = sum.allocatable.saturating_add(used.allocatable);
            }
            None => sums.push(used),
        }
    }

    let is_main = |used: &&ResourceUse| matches!(&*used.resource, resources::CPU | resources::MEMORY);
    let fullest = sums.iter().min_by_key(|used| Reverse(used.percent())).filter(|used| !is_main(used));
    let is_first = |used: &&ResourceUse| first == Some(&*used.resource);
    let others = fullest.into_iter().chain(sums.iter().filter(is_main)).filter(|used| !is_first(used));

    let phrases = sums.iter().filter(is_first).chain(others).filter_map(|used| {
        let name = match &*used.resource {
            resources::MEMORY => "mem",
            resource => resource.rsplit('/').next().unwrap_or(resource),
        };
        let role = match bar::level(used.requested, used.allocatable) {
            Role::BarFull => Role::StatusUnresolvable,
            Role::BarHigh => Role::Warning,
            _ => Role::Muted,
        };
        Some((format!("{name} {:>2}%", used.percent()?), role))
    });
    phrases.collect()
}
