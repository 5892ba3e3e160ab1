//! Aggregates of a scheduling cycle, computed once per cycle rather than per frame.

use std::sync::{Arc, OnceLock};

use rustc_hash::FxHashMap;

use schedscope_analysis::traces;
use schedscope_api::Str;
use schedscope_scheduler::config::plugin_names::is_in_tree;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict, ScoreTrace};

use super::classes::Classes;
use super::load::LoadBars;
use super::query::points;
use crate::panes::CellKind;
use crate::widgets::text;

/// Aggregates over all nodes of a cycle.
#[derive(Clone, Debug, Default)]
pub(super) struct CycleStats {
    pub(super) n_feasible: usize,
    /// The number of nodes that were not evaluated.
    pub(super) n_unevaluated: usize,
    /// The selected node and the reason, or the leading node.
    pub(super) choice: String,
    /// Plugins that rejected nodes, with node counts in descending order.
    pub(super) rejections: Vec<(&'static str, usize)>,
    /// The reasons of the rejections, with node counts in descending order.
    pub(super) reasons: Vec<(String, usize)>,
    pub(super) load: LoadBars,
    /// The highest total.
    pub(super) best: Option<i64>,
    /// The per-plugin score margins of the winner over the runner-up.
    pub(super) margins: Vec<(&'static str, i64)>,
    /// Lazily computed data for the Filter and Score views.
    by_kind: [KindStats; 2],
    scored: OnceLock<FxHashMap<Str, usize>>,
}

#[derive(Clone, Debug, Default)]
struct KindStats {
    /// The width of the longest node name.
    width: OnceLock<usize>,
    /// The column order with the deciding plugins first.
    deciding: OnceLock<Vec<usize>>,
    /// Whether each column is folded.
    folded: OnceLock<Vec<bool>>,
    /// The node equivalence classes.
    classes: OnceLock<Classes>,
}

impl CycleStats {
    /// Computes the aggregates, reusing unchanged values from the previous cycle.
    pub(super) fn new(trace: &CycleTrace, before: Option<(&CycleTrace, &Self)>) -> Self {
        let summary = traces::FilterSummary::of_cycle(trace);
        let by_plugin = summary.by_plugin();

        let mut rejections: Vec<(&'static str, usize)> =
            by_plugin.iter().map(|it| (it.plugin, it.n)).collect();
        rejections.sort_by_key(|(_, n)| std::cmp::Reverse(*n));

        Self {
            n_feasible: trace.filter.as_ref().map_or(0, |filter| filter.n_feasible()),
            best: trace.score.as_ref().and_then(|score| score.scores.totals.iter().copied().max()),
            rejections,
            reasons: summary.by_name(),
            load: LoadBars::new(trace, &summary),
            n_unevaluated: trace
                .filter
                .iter()
                .flat_map(|filter| &filter.verdicts)
                .filter(|verdict| **verdict == NodeVerdict::NotEvaluated)
                .count(),
            choice: traces::selection(trace).unwrap_or_else(|| traces::leader(trace)),
            // The cursor and the columns follow the margins, which they should not do before Select.
            margins: if trace.selection.is_some() { traces::margins(trace) } else { Vec::new() },
            by_kind: [CellKind::Filter, CellKind::Score].map(|kind| KindStats {
                width: before
                    .and_then(|before| previous_width(trace, before, kind))
                    .map_or_else(OnceLock::new, OnceLock::from),
                ..KindStats::default()
            }),
            ..Self::default()
        }
    }

    /// Precomputes the lazy values that rendering needs.
    pub(super) fn precompute(&self, trace: &CycleTrace, kind: CellKind) {
        self.name_width(trace, kind);
        self.deciding(trace, kind);
        self.folded(trace, kind);
    }

    pub(super) fn name_width(&self, trace: &CycleTrace, kind: CellKind) -> usize {
        *self.by_kind[kind as usize].width.get_or_init(|| match kind {
            CellKind::Filter => widest(trace.nodes().iter().map(|node| node.name())),
            CellKind::Score => widest(trace.score.iter().flat_map(|score| &score.nodes)),
        })
    }

    pub(super) fn classes(&self, trace: &CycleTrace, kind: CellKind) -> &Classes {
        self.by_kind[kind as usize].classes.get_or_init(|| match kind {
            CellKind::Filter => Classes::of_verdicts(trace),
            CellKind::Score => Classes::of_scores(trace),
        })
    }

    pub(super) fn deciding(&self, trace: &CycleTrace, kind: CellKind) -> &[usize] {
        self.by_kind[kind as usize].deciding.get_or_init(|| match (kind, &trace.score) {
            (CellKind::Filter, _) => deciding_filters(trace, &self.rejections),
            (CellKind::Score, Some(score)) => deciding_scores(score, &self.margins),
            (CellKind::Score, None) => Vec::new(),
        })
    }

    /// Returns for each column whether it is folded because it does not distinguish between nodes. If none does,
    /// only those of skipped plugins are folded.
    pub(super) fn folded(&self, trace: &CycleTrace, kind: CellKind) -> &[bool] {
        // The author of a rule or of another plugin looks for its column, even if it changes nothing.
        let is_custom = |plugin: &str| !is_in_tree(plugin) && trace.explainers.get(plugin).is_some();

        self.by_kind[kind as usize].folded.get_or_init(|| match (kind, &trace.filter, &trace.score) {
            (CellKind::Filter, Some(filter), _) => {
                let rejects = |plugin: &str| self.rejections.iter().any(|(other, _)| *other == plugin);
                let has_rejections = filter.plugins.iter().any(|plugin| rejects(plugin));
                let is_folded = |plugin: &&'static str| {
                    if has_rejections {
                        !rejects(plugin) && !is_custom(plugin)
                    } else {
                        filter.skipped.contains(plugin)
                    }
                };
                filter.plugins.iter().map(is_folded).collect()
            }
            (CellKind::Score, _, Some(score)) => {
                let is_constant = |values: &[i64]| values.iter().all(|value| Some(value) == values.first());
                let plugins = score.scores.plugins.iter();
                let equal: Vec<bool> = plugins
                    .map(|it| !is_custom(it.plugin) && is_constant(&it.raw) && is_constant(&it.normalized))
                    .collect();
                if equal.contains(&false) { equal } else { vec![false; equal.len()] }
            }
            _ => Vec::new(),
        })
    }

    /// Returns the index of each scored node by name.
    pub(super) fn scored(&self, trace: &CycleTrace) -> &FxHashMap<Str, usize> {
        self.scored.get_or_init(|| {
            let nodes = trace.score.iter().flat_map(|score| score.nodes.iter().enumerate());
            nodes.map(|(index, name)| (name.clone(), index)).collect()
        })
    }
}

/// Returns the previous cycle's name width if the node names are unchanged.
fn previous_width(
    trace: &CycleTrace,
    (before, stats): (&CycleTrace, &CycleStats),
    kind: CellKind,
) -> Option<usize> {
    let width = stats.by_kind[kind as usize].width.get().copied()?;

    let is_same = match kind {
        CellKind::Filter => {
            let new = trace.nodes();
            let old = before.nodes();
            let same = |(a, b): (&Arc<NodeInfo>, &Arc<NodeInfo>)| Arc::ptr_eq(a, b) || a.name() == b.name();
            new.len() == old.len() && new.iter().zip(old).all(same)
        }
        CellKind::Score => {
            let new = &trace.score.as_ref()?.nodes;
            let old = &before.score.as_ref()?.nodes;
            new.len() == old.len() && new.iter().zip(old).all(|(a, b)| Str::ptr_eq(a, b) || a == b)
        }
    };
    is_same.then_some(width)
}

fn widest<'n>(names: impl Iterator<Item = &'n Str>) -> usize {
    names.map(|name| text::width(&text::clean(name))).max().unwrap_or_default()
}

/// Orders Filter columns by rejected nodes, descending, with skipped plugins last. Ties keep the profile's
/// order.
fn deciding_filters(trace: &CycleTrace, rejections: &[(&'static str, usize)]) -> Vec<usize> {
    let Some(filter) = &trace.filter else { return Vec::new() };
    let mut columns: Vec<usize> = (0..filter.plugins.len()).collect();
    columns.sort_by_key(|column| {
        let plugin = filter.plugins[*column];
        let n = rejections.iter().find(|(other, _)| *other == plugin).map_or(0, |(_, n)| *n);
        (filter.skipped.contains(plugin), std::cmp::Reverse(n))
    });
    columns
}

/// Orders Score columns by the winner's margin, then by the score range across nodes, both descending.
fn deciding_scores(score: &ScoreTrace, margins: &[(&'static str, i64)]) -> Vec<usize> {
    let plugins = &score.scores.plugins;
    let spread = |column: usize| {
        let all = || (0..score.nodes.len()).filter_map(|at| points(score, column, at));
        all().max().unwrap_or_default().saturating_sub(all().min().unwrap_or_default())
    };
    let spreads: Vec<i64> = (0..plugins.len()).map(spread).collect();
    let mut columns: Vec<usize> = (0..plugins.len()).collect();
    columns.sort_by_key(|column| {
        let plugin = plugins[*column].plugin;
        let margin = margins.iter().find(|(other, _)| *other == plugin).map_or(0, |(_, margin)| margin.abs());
        std::cmp::Reverse((margin, spreads[*column]))
    });
    columns
}
