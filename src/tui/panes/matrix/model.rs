//! The row model of the matrix: filtering, sorting and folding of equivalent nodes.
//!
//! The model is built once per cycle and cached until the cycle or the view settings change, so rendering
//! costs only the visible rows, regardless of the node count.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

use schedscope_analysis::traces;
use schedscope_api::Str;
use schedscope_api::label::ZONE;
use schedscope_api::objects::Taint;
use schedscope_scheduler::framework::{Code, NodeInfo, Reason};
use schedscope_scheduler::plugins::names::TAINT_TOLERATION;
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, NodeVerdict};

use super::classes::{Classes, FOLD_THRESHOLD, rank};
use super::query::{Filter, Query, RowData, label, points};
use super::stats::CycleStats;
use crate::panes::{CellKind, names};

/// The order of the rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// The order in which the scheduler visited the nodes.
    Visit,
    /// Like `Visit`, with the rejected nodes first.
    Rejected,
    /// By name.
    Name,
    /// By zone, then by name.
    Zone,
    /// Best first: by total score, or feasible nodes before rejected ones.
    Best,
    /// By one plugin's result: highest score first, or passed nodes first.
    Column(Str),
}

impl Order {
    pub(super) const fn next(&self) -> Self {
        match self {
            Self::Visit => Self::Name,
            Self::Name => Self::Zone,
            Self::Zone => Self::Best,
            Self::Rejected | Self::Best | Self::Column(_) => Self::Visit,
        }
    }

    pub(super) fn text(&self, is_reversed: bool) -> String {
        let label = match self {
            Self::Visit if is_reversed => return String::from("last checked first"),
            Self::Best if is_reversed => return String::from("worst first"),
            Self::Visit => "evaluation order",
            Self::Rejected => "rejections first",
            Self::Name => "by name",
            Self::Zone => "by zone",
            Self::Best => "best first",
            Self::Column(plugin) => &format!("by {}", names::short(plugin)),
        };
        if is_reversed { format!("{label}, reversed") } else { label.to_owned() }
    }
}

/// The view settings of the matrix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ViewOptions {
    pub(super) kind: CellKind,
    pub(super) order: Order,
    pub(super) is_reversed: bool,
    pub(super) folds: bool,
    /// Classes whose fold state is the opposite of `folds`.
    pub(super) toggled: BTreeSet<String>,
    pub(super) query: Query,
}

/// The identity of a row, used to track the selection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RowKey {
    /// A node.
    Node(Str),
    /// The row that summarizes the other nodes of a class.
    Class(String),
}

/// A row.
#[derive(Clone, Debug)]
pub(super) enum MatrixRow {
    /// A node by index: into the snapshot for verdicts, or into the scored nodes for scores.
    Node(usize),
    /// `n` more nodes with the same result as the node at `index`. Their rows follow if `is_open` is set.
    Class { index: usize, n: usize, is_open: bool },
}

/// The rows of the matrix.
#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    pub(super) rows: Vec<MatrixRow>,
    /// The number of nodes that pass the filter, including folded ones. `n_nodes` is the total.
    pub(super) n_matching: usize,
    pub(super) n_nodes: usize,
}

impl Model {
    pub(super) fn new(trace: &CycleTrace, options: &ViewOptions, stats: &CycleStats) -> Self {
        match options.kind {
            CellKind::Filter => Self::of_verdicts(trace, options, stats),
            CellKind::Score => Self::of_scores(trace, options, stats),
        }
    }

    /// Keeps only the rows of a Filter matrix whose nodes were rejected or excluded.
    pub(super) fn only_rejected(mut self, trace: &CycleTrace) -> Self {
        self.rows.retain(|row| {
            let (MatrixRow::Node(index) | MatrixRow::Class { index, .. }) = row;
            let verdict = trace.filter.as_ref().and_then(|filter| filter.verdicts.get(*index));
            matches!(verdict, Some(NodeVerdict::Rejected(_) | NodeVerdict::Failed(_) | NodeVerdict::Excluded))
        });
        self
    }

    fn of_verdicts(trace: &CycleTrace, options: &ViewOptions, stats: &CycleStats) -> Self {
        let nodes = trace.nodes();
        let Some(filter) = &trace.filter else { return Self::default() };
        let verdicts = &filter.verdicts;
        let n_nodes = nodes.len().min(verdicts.len());

        let row_filter = Filter::new(&options.query, trace);
        let mut indexes: Vec<usize> = (0..n_nodes)
            .map(|i| (i + filter.start_index) % n_nodes)
            .filter(|index| {
                let node = &nodes[*index];
                let scored =
                    if options.query.is_on() { stats.scored(trace).get(node.name()).copied() } else { None };
                let verdict = Some(&verdicts[*index]);
                row_filter.matches(RowData { name: node.name(), node: Some(node), verdict, scored })
            })
            .collect();

        match &options.order {
            Order::Visit if options.is_reversed => indexes.reverse(),
            Order::Visit => {}
            Order::Rejected => sort(&mut indexes, options, |at| verdicts[*at].status().is_none()),
            Order::Name => sort(&mut indexes, options, |at| &**nodes[*at].name()),
            Order::Zone => sort_by_zone(&mut indexes, options.is_reversed, |at| {
                (zone(Some(&nodes[*at])), &**nodes[*at].name())
            }),
            Order::Best => sort(&mut indexes, options, |at| rank(&verdicts[*at])),
            Order::Column(plugin) => {
                let column = filter.plugins.iter().position(|other| **other == **plugin);
                let key = |index: &usize| result_sort_key(filter, &verdicts[*index], column);
                sort(&mut indexes, options, key);
            }
        }

        let n_matching = indexes.len();
        Self { rows: rows(indexes, trace, options, stats), n_matching, n_nodes }
    }

    fn of_scores(trace: &CycleTrace, options: &ViewOptions, stats: &CycleStats) -> Self {
        let Some(score) = &trace.score else { return Self::default() };
        let row_filter = Filter::new(&options.query, trace);
        let n_nodes = score.nodes.len();

        let needs_nodes = options.query.is_on() || options.order == Order::Zone;
        let positions: Vec<Option<usize>> = if needs_nodes {
            score.nodes.iter().map(|name| trace.snapshot.position(name)).collect()
        } else {
            Vec::new()
        };
        let node = |index: usize| {
            let position = positions.get(index).copied().flatten()?;
            trace.nodes().get(position).map(AsRef::as_ref)
        };
        let verdict = |index: usize| {
            let position = positions.get(index).copied().flatten()?;
            trace.filter.as_ref()?.verdicts.get(position)
        };

        let mut indexes: Vec<usize> = (0..n_nodes)
            .filter(|index| {
                let name = &score.nodes[*index];
                let node = node(*index);
                let verdict = verdict(*index);
                row_filter.matches(RowData { name, node, verdict, scored: Some(*index) })
            })
            .collect();

        let total = |index: &usize| score.scores.totals.get(*index).copied().unwrap_or_default();
        match &options.order {
            Order::Visit if options.is_reversed => indexes.reverse(),
            Order::Visit | Order::Rejected => {}
            Order::Name => sort(&mut indexes, options, |at| &*score.nodes[*at]),
            Order::Zone => {
                sort_by_zone(&mut indexes, options.is_reversed, |at| (zone(node(*at)), &*score.nodes[*at]))
            }
            Order::Best => {
                // The selected node precedes its ties, so that it is visible in a short pane.
                let selected = trace.selected_node().and_then(|host| score.position(host));
                sort(&mut indexes, options, |at| Reverse((total(at), Some(*at) == selected)));
            }
            Order::Column(plugin) => {
                let column = score.scores.plugins.iter().position(|scores| *scores.plugin == **plugin);
                let key = |index: &usize| column.and_then(|column| points(score, column, *index));
                // Break ties by the higher total.
                sort(&mut indexes, options, |at| Reverse((key(at), total(at))));
            }
        }

        let n_matching = indexes.len();
        Self { rows: rows(indexes, trace, options, stats), n_matching, n_nodes }
    }

    pub(super) fn key(&self, index: usize, trace: &CycleTrace, kind: CellKind, stats: &CycleStats) -> RowKey {
        match self.rows.get(index) {
            Some(MatrixRow::Node(node)) => RowKey::Node(node_name(trace, kind, *node)),
            Some(MatrixRow::Class { index, .. }) => {
                RowKey::Class(stats.classes(trace, kind).name_of(*index, trace, kind))
            }
            None => RowKey::Node(Str::from("")),
        }
    }
}

/// Sorts stably by `key`, reversed if the view options require it.
fn sort<K: Ord>(indexes: &mut [usize], options: &ViewOptions, key: impl Fn(&usize) -> K) {
    if options.is_reversed {
        indexes.sort_by_cached_key(|at| Reverse(key(at)));
    } else {
        indexes.sort_by_cached_key(key);
    }
}

/// Sorts by zone, then name. Nodes are visited round-robin across zones, so names are nearly sorted only
/// within a zone.
fn sort_by_zone<'t>(
    indexes: &mut Vec<usize>,
    is_reversed: bool,
    key: impl Fn(&usize) -> (Option<&'t str>, &'t str),
) {
    // Collect all keys first, so that cache misses on the scattered nodes overlap.
    let keys: Vec<_> = indexes.iter().map(key).collect();
    let mut zones: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for ((zone, name), at) in keys.into_iter().zip(indexes.drain(..)) {
        zones.entry(zone).or_default().push((name, at));
    }

    for mut nodes in zones.into_values() {
        nodes.sort();
        indexes.extend(nodes.into_iter().map(|(_, at)| at));
    }
    if is_reversed {
        indexes.reverse();
    }
}

fn zone(node: Option<&NodeInfo>) -> Option<&str> {
    node.and_then(|node| label(node, ZONE))
}

/// Returns a sort key for a plugin's result on a node: passed, then rejected, then not evaluated.
fn result_sort_key<'t>(
    filter: &FilterTrace,
    verdict: &'t NodeVerdict,
    column: Option<usize>,
) -> (u8, Reverse<u8>, &'t [Reason]) {
    const PASSED: u8 = 0;
    const REJECTED: u8 = 1;
    const NOT_EVALUATED: u8 = 2;

    let Some(column) = column else { return (NOT_EVALUATED, Reverse(0), &[]) };
    match verdict {
        NodeVerdict::Feasible => (PASSED, Reverse(0), &[]),
        NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => {
            let last = filter.plugins.iter().position(|plugin| *plugin == status.plugin());
            match last.map(|last| column.cmp(&last)) {
                Some(Ordering::Equal) => {
                    let is_unresolvable = status.code() == Code::UnschedulableAndUnresolvable;
                    (REJECTED, Reverse(u8::from(!is_unresolvable)), status.reasons())
                }
                Some(Ordering::Greater) => (NOT_EVALUATED, Reverse(0), &[]),
                Some(Ordering::Less) | None => (PASSED, Reverse(0), &[]),
            }
        }
        NodeVerdict::Excluded | NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated => {
            (NOT_EVALUATED, Reverse(0), &[])
        }
    }
}

pub(super) fn node_name(trace: &CycleTrace, kind: CellKind, index: usize) -> Str {
    let name = match kind {
        CellKind::Filter => trace.nodes().get(index).map(|node| node.name()),
        CellKind::Score => trace.score.as_ref().and_then(|score| score.nodes.get(index)),
    };
    name.cloned().unwrap_or_else(|| Str::from(""))
}

fn rows(
    mut indexes: Vec<usize>,
    trace: &CycleTrace,
    options: &ViewOptions,
    stats: &CycleStats,
) -> Vec<MatrixRow> {
    if !options.folds && options.toggled.is_empty() {
        return indexes.into_iter().map(MatrixRow::Node).collect();
    }

    // Where not all nodes fit, the real one comes first, so that it is neither folded nor out of sight.
    let position_of =
        |node: &Str| indexes.iter().position(|index| node_name(trace, options.kind, *index) == *node);
    let real =
        trace.real_node().and_then(position_of).map(|position| MatrixRow::Node(indexes.remove(position)));
    real.into_iter().chain(folded(&indexes, trace, stats.classes(trace, options.kind), options)).collect()
}

/// Returns the rows with classes folded, each at the position of its first node.
fn folded(indexes: &[usize], trace: &CycleTrace, classes: &Classes, options: &ViewOptions) -> Vec<MatrixRow> {
    // Count first: a vector per class would mean one per node when all nodes differ.
    let mut n_matching = vec![0_usize; classes.len()];
    for index in indexes {
        if let Some(n) = n_matching.get_mut(classes.class_of(*index)) {
            *n += 1;
        }
    }

    let is_toggled = |(class, n): (usize, &usize)| {
        *n >= FOLD_THRESHOLD && options.toggled.contains(&classes.name(class, trace, options.kind))
    };
    let is_toggled: Vec<bool> = if options.toggled.is_empty() {
        Vec::new()
    } else {
        n_matching.iter().enumerate().map(is_toggled).collect()
    };

    let mut has_started = vec![false; classes.len()];
    let mut rows = Vec::new();
    for index in indexes {
        let class = classes.class_of(*index);
        let n = n_matching.get(class).copied().unwrap_or_default();
        let is_toggled = is_toggled.get(class) == Some(&true);
        let folds = options.folds && !classes.stays_unfolded(class, n);

        if n < FOLD_THRESHOLD || !folds && !is_toggled {
            rows.push(MatrixRow::Node(*index));
        } else if let Some(has_started) = has_started.get_mut(class).filter(|has_started| !**has_started) {
            *has_started = true;
            let is_open = folds && is_toggled;
            rows.push(MatrixRow::Node(*index));
            rows.push(MatrixRow::Class { index: *index, n: n - 1, is_open });
            if is_open {
                let others = indexes.iter().filter(|other| classes.class_of(**other) == class).skip(1);
                rows.extend(others.map(|index| MatrixRow::Node(*index)));
            }
        }
    }
    rows
}

/// Returns the taint for which a node was rejected. The scheduler's message does not name it.
pub(super) fn rejecting_taint(trace: &CycleTrace, index: usize) -> Option<&Taint> {
    let NodeVerdict::Rejected(status) = trace.filter.as_ref()?.verdicts.get(index)? else { return None };
    if status.plugin() != TAINT_TOLERATION {
        return None;
    }
    trace.evidence(TAINT_TOLERATION, trace.nodes().get(index)?).taints.first().copied()
}

/// Returns a short description of a node's verdict.
pub(super) fn node_verdict_text(trace: &CycleTrace, index: usize, verdict: &NodeVerdict) -> String {
    rejecting_taint(trace, index).map_or_else(|| verdict_text(verdict), names::untolerated)
}

/// Returns a short description of a verdict.
pub(super) fn verdict_text(verdict: &NodeVerdict) -> String {
    match verdict {
        NodeVerdict::Feasible => String::from("fits"),
        NodeVerdict::Rejected(status) => names::rejection(status.plugin(), status),
        NodeVerdict::Excluded => String::from("excluded by PreFilter"),
        NodeVerdict::Failed(status) => traces::status_text(status),
        NodeVerdict::OutsidePlacement => String::from("outside the placement"),
        NodeVerdict::NotEvaluated => String::from("not evaluated"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sort_by_zone_puts_nodes_without_a_zone_first() {
        let nodes = [(Some("west"), "a"), (Some("east"), "d"), (None, "z"), (Some("east"), "c")];
        for (is_reversed, expected) in [(false, [2, 3, 1, 0]), (true, [0, 1, 3, 2])] {
            let mut indexes = vec![0, 1, 2, 3];
            sort_by_zone(&mut indexes, is_reversed, |at| nodes[*at]);
            assert_eq!(indexes, expected);
        }
    }
}
