//! The matrix pane: nodes by Filter plugins, or nodes by Score plugins.
//!
//! A Filter row ends at the first plugin that rejected the node, and nodes with the same result are folded
//! into one row. In the Score view, the columns are scores and the rows are sorted by total; the nodes that Filter
//! rejected follow in a second matrix if there is room. The columns of plugins that treat all nodes alike are folded.

mod classes;
mod draw;
mod load;
mod model;
mod query;
mod stats;
mod switch;

use std::collections::BTreeSet;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};
use rustc_hash::FxHashMap;
use schedscope_analysis::wording;

use schedscope_analysis::traces;
use schedscope_analysis::traces::DecisionMode;
use schedscope_api::Str;
use schedscope_scheduler::framework::runtime::PluginScores;
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict};

use super::cycle::step_hint;
use super::{CellKind, Content, Cx, Outcome, Pane, PaneId, Subject, names, predicted};
use crate::action::{Action, Context};
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::{frame, text};
use draw::{Drawer, Geometry, RowSelection};
use model::{MatrixRow, Model, Order, RowKey, ViewOptions, node_name};
use query::Query;
use stats::CycleStats;

pub(crate) use switch::MatrixOrMap;

/// The plugin whose cell is selected when no plugin was decisive.
const FIT: &str = "NodeResourcesFit";

/// The lines above the rows of a matrix: its summary and its headings.
const N_HEAD: u16 = 2;
/// Minimum height of a matrix that shares the pane: the head and two rows.
const SHARED_HEIGHT_MIN: u16 = N_HEAD + 2;

/// Which form of a score is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
enum Points {
    /// The normalized score times the plugin's weight. These add up to the total.
    #[default]
    Weighted,
    /// The normalized score, from 0 to 100.
    Normalized,
    /// The score as returned by the plugin.
    Raw,
}

impl Points {
    /// Returns this form of the score for the node at `index`.
    fn of(self, scores: &PluginScores, index: usize) -> Option<i64> {
        match self {
            Self::Weighted => scores.weighted(index),
            Self::Normalized => scores.normalized.get(index).copied(),
            Self::Raw => scores.raw.get(index).copied(),
        }
    }

    fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The user's settings for the rows.
#[derive(Clone, Debug, Default, PartialEq)]
struct Settings {
    query: Query,
    /// The cycle number and the view that the user chose for it. Otherwise the view follows the cycle's
    /// progress.
    chosen: Option<(u64, CellKind)>,
    verdict_order: Option<Order>,
    score_order: Option<Order>,
    is_reversed: bool,
    /// Whether classes are folded. If `None`, they fold when the nodes do not fit in `height` rows.
    folds: Option<bool>,
    height: u16,
    toggled: BTreeSet<String>,
}

/// The matrix pane.
#[derive(Debug, Default)]
pub struct MatrixPane {
    settings: Settings,
    points: Points,
    cursor: Cursor<RowKey>,
    /// The column that the user selected, or `None` for the deciding plugin.
    column: Option<Str>,
    /// The number of columns scrolled off to the left.
    first_column: usize,
    area: Rect,
    drawn: Option<Geometry>,
    /// Where the rows of the rejected nodes were drawn below the scores.
    rejected_area: Rect,
    rejected_drawn: Option<Geometry>,
    /// The cycle and the cursor, while the selection is among those rows.
    rejected_cursor: Option<(u64, Cursor<usize>)>,
    cache: Prepared<Settings, Cache>,
    pending_selection: Option<PendingSelection>,
    /// Whether the cycle is a prediction.
    is_predicted: bool,
}

/// A node to select once the rows are available.
#[derive(Debug)]
struct PendingSelection {
    node: Str,
    /// The class that was unfolded to reveal the node.
    unfolded: Option<String>,
}

/// The model of a cycle with its inputs, cached so that a redraw costs only the visible rows.
#[derive(Debug)]
struct Cache {
    trace: Arc<CycleTrace>,
    options: ViewOptions,
    stats: Arc<CycleStats>,
    model: Model,
    /// The row index of each node that has its own row.
    rows_of_nodes: FxHashMap<Str, usize>,
    /// In the Score view, the Filter matrix of the nodes that were not scored.
    rejected: Option<(ViewOptions, Model)>,
}

impl Cache {
    fn new(trace: Arc<CycleTrace>, options: ViewOptions, height: u16, before: Option<&Self>) -> Self {
        let stats = match before {
            Some(before) if Arc::ptr_eq(&before.trace, &trace) => Arc::clone(&before.stats),
            _ => Arc::new(CycleStats::new(&trace, before.map(|cache| (&*cache.trace, &*cache.stats)))),
        };
        stats.precompute(&trace, options.kind);

        let model = Model::new(&trace, &options, &stats);
        let rows = model.rows.iter().enumerate().filter_map(|(at, row)| match row {
            MatrixRow::Node(node) => Some((node_name(&trace, options.kind, *node), at)),
            MatrixRow::Class { .. } => None,
        });

        let rejected = if options.kind == CellKind::Score && trace.score.is_some() {
            stats.precompute(&trace, CellKind::Filter);
            let options = ViewOptions {
                kind: CellKind::Filter,
                order: Order::Visit,
                is_reversed: false,
                folds: trace.nodes().len() > usize::from(height),
                toggled: BTreeSet::new(),
                query: options.query.clone(),
            };
            let model = Model::new(&trace, &options, &stats).only_rejected(&trace);
            Some((options, model))
        } else {
            None
        };

        Self { rows_of_nodes: rows.collect(), trace, options, stats, model, rejected }
    }

    fn n_rejected_rows(&self) -> usize {
        self.rejected.as_ref().map_or(0, |(_, model)| model.rows.len())
    }

    /// Returns the node of a row below the scores, and the column of the plugin that rejected it.
    fn rejection(&self, row: usize) -> Option<(Str, Option<usize>)> {
        let (MatrixRow::Node(index) | MatrixRow::Class { index, .. }) =
            *self.rejected.as_ref()?.1.rows.get(row)?;
        let filter = self.trace.filter.as_ref()?;

        let status = filter.verdicts.get(index)?.status();
        let column =
            status.and_then(|status| filter.plugins.iter().position(|plugin| *plugin == status.plugin()));
        Some((node_name(&self.trace, CellKind::Filter, index), column))
    }

    fn row_of(&self, key: &RowKey) -> Option<usize> {
        match key {
            RowKey::Node(name) => self.rows_of_nodes.get(name).copied(),
            RowKey::Class(_) => {
                let mut rows = self.model.rows.iter().enumerate();
                rows.position(|(at, row)| matches!(row, MatrixRow::Class { .. }) && self.key(at) == *key)
            }
        }
    }

    /// Returns the class that a node can be folded into, if any.
    fn class_of(&self, node: &Str) -> Option<String> {
        let trace = &self.trace;
        let kind = self.options.kind;
        let at = match kind {
            CellKind::Filter => trace.snapshot.position(node)?,
            CellKind::Score => trace.score.as_ref()?.nodes.iter().position(|name| name == node)?,
        };
        let classes = self.stats.classes(trace, kind);
        classes.can_fold(at).then(|| classes.name_of(at, trace, kind))
    }

    /// Returns the plugin name of each column.
    fn plugins(&self, kind: CellKind) -> Vec<&'static str> {
        match kind {
            CellKind::Filter => self.trace.filter.iter().flat_map(|filter| filter.plugins.clone()).collect(),
            CellKind::Score => self
                .trace
                .score
                .iter()
                .flat_map(|score| &score.scores.plugins)
                .map(|scores| scores.plugin)
                .collect(),
        }
    }

    /// Returns the cells of the rows that were drawn in an area. The rest of a rejected node's row stands for its rejection.
    fn cells(
        &self,
        kind: CellKind,
        rows: &[MatrixRow],
        area: Rect,
        geometry: &Geometry,
    ) -> Vec<(Rect, Subject)> {
        let plugins = self.plugins(kind);

        let mut cells = Vec::new();
        for (row, line) in rows.iter().zip(area.rows()) {
            let (MatrixRow::Node(index) | MatrixRow::Class { index, .. }) = *row;
            let cell = |plugin: &str| Subject::Cell {
                node: node_name(&self.trace, kind, index),
                plugin: plugin.into(),
                kind,
            };

            for &(column, x, width) in &geometry.columns {
                cells.extend(plugins.get(column).map(|plugin| (Rect { x, width, ..line }, cell(plugin))));
            }
            let verdict = self.trace.filter.as_ref().and_then(|filter| filter.verdicts.get(index));
            if let (CellKind::Filter, Some(status)) = (kind, verdict.and_then(NodeVerdict::status)) {
                cells.push((line, cell(status.plugin())));
            }
        }
        cells
    }

    fn key(&self, index: usize) -> RowKey {
        self.model.key(index, &self.trace, self.options.kind, &self.stats)
    }
}

impl MatrixPane {
    /// Creates a pane that follows the current cycle, with no selection.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns whether verdicts or scores are shown.
    fn kind(&self, trace: &CycleTrace) -> CellKind {
        match self.settings.chosen {
            Some((number, kind)) if number == trace.number => kind,
            _ if trace.score.is_some() => CellKind::Score,
            _ => CellKind::Filter,
        }
    }

    fn options(&self, trace: &CycleTrace) -> ViewOptions {
        let kind = self.kind(trace);
        let n_nodes = match (kind, &trace.score) {
            (CellKind::Score, Some(score)) => score.nodes.len(),
            _ => trace.nodes().len(),
        };
        let fits = n_nodes <= usize::from(self.settings.height);

        let order = match kind {
            CellKind::Filter => {
                // A node that was selected without scores comes first.
                let is_only_feasible = trace.selection.is_some() && trace.score.is_none();
                let default = if is_only_feasible {
                    Order::Best
                } else if fits || self.settings.height == 0 {
                    Order::Visit
                } else {
                    Order::Rejected
                };
                self.settings.verdict_order.clone().unwrap_or(default)
            }
            CellKind::Score => self.settings.score_order.clone().unwrap_or(Order::Best),
        };

        ViewOptions {
            kind,
            order,
            is_reversed: self.settings.is_reversed,
            folds: self.settings.folds.unwrap_or(!fits),
            toggled: self.settings.toggled.clone(),
            query: self.settings.query.clone(),
        }
    }

    /// Updates the rows and the selection. Returns the trace that the rows were built from, if any.
    fn sync(&mut self, freshness: Freshness, cx: &Cx<'_>) -> Option<Arc<CycleTrace>> {
        let Some(trace) = &cx.view.scheduler.cycle else {
            self.cache = Prepared::default();
            return None;
        };

        self.is_predicted = predicted::cycle_decision(trace.number, cx) == DecisionMode::Predicted;
        let options = self.options(trace);
        // The cache key is `settings`, not `options`: a newer cycle can change the view options without any user input.
        let cache = self.cache.update(&self.settings, cx.job_request(freshness), |before| {
            let trace = Arc::clone(trace);
            let height = self.settings.height;
            move || Cache::new(trace, options, height, before.as_deref())
        })?;

        // A cursor on the first row stays there, whichever node is first now, unless it is on a chosen cell.
        let is_chosen =
            self.column.is_some() && self.settings.chosen.is_some_and(|(cycle, _)| cycle == trace.number);
        let is_on_top = self.cursor.index() == Some(0) && !is_chosen;
        if is_on_top && cache.model.rows.is_empty() {
            self.cursor = Cursor::default();
        }
        let find = |key: &RowKey| if is_on_top { None } else { cache.row_of(key) };
        self.cursor.sync_by(cache.model.rows.len(), |index| cache.key(index), find);

        let n_rejected = cache.n_rejected_rows();
        self.rejected_cursor.take_if(|(cycle, _)| *cycle != cache.trace.number || n_rejected == 0);
        if let Some((_, cursor)) = &mut self.rejected_cursor {
            cursor.sync(n_rejected, |row| row);
        }

        if self.cache.query() == Some(&self.settings) && self.seek(&cache) {
            return self.sync(freshness, cx);
        }
        Some(Arc::clone(&cache.trace))
    }

    /// Selects the sought node or unfolds its class. Returns whether the rows must be rebuilt.
    fn seek(&mut self, cache: &Cache) -> bool {
        let Some(PendingSelection { node, unfolded }) = self.pending_selection.take() else { return false };
        if self.select_key(&RowKey::Node(node.clone())) {
            return false;
        }
        if let Some(class) = unfolded {
            // The filter hides the node.
            return self.settings.toggled.remove(&class);
        }
        let Some(class) = cache.class_of(&node) else { return false };
        let is_toggled = self.settings.toggled.insert(class.clone());
        self.pending_selection = is_toggled.then_some(PendingSelection { node, unfolded: Some(class) });
        is_toggled
    }

    fn plugins(&self) -> Vec<&'static str> {
        self.cache.get().map(|cache| cache.plugins(cache.options.kind)).unwrap_or_default()
    }

    /// Returns the index of the selected node, or of the selected class's representative.
    fn selected_index(&self) -> Option<usize> {
        let cache = self.cache.get()?;
        match cache.model.rows.get(self.cursor.index()?)? {
            MatrixRow::Node(index) | MatrixRow::Class { index, .. } => Some(*index),
        }
    }

    /// Returns the column that the user selected, or else the decisive one, or else one that is not folded.
    fn selected_column(&self, trace: &CycleTrace) -> Option<usize> {
        let plugins = self.plugins();
        let position = |name: &str| plugins.iter().position(|plugin| *plugin == name);
        if let Some(column) = self.column.as_ref().and_then(|column| position(column)) {
            return Some(column);
        }

        let decided = match self.cache.get()?.options.kind {
            CellKind::Filter => {
                let verdict = trace.filter.as_ref()?.verdicts.get(self.selected_index()?)?;
                verdict.status().and_then(|status| position(status.plugin()))
            }
            CellKind::Score => {
                let stats = &self.cache.get()?.stats;
                stats.margins.first().and_then(|(plugin, _)| position(plugin))
            }
        };
        if let Some(column) = decided {
            return Some(column);
        }

        // Users usually check resource fit first.
        let Cache { stats, options, .. } = &**self.cache.get()?;
        let is_shown = |column: &usize| stats.folded(trace, options.kind).get(*column) == Some(&false);
        let shown = position(FIT).into_iter().chain(0..plugins.len()).find(is_shown);
        shown.or((!plugins.is_empty()).then_some(0))
    }

    fn move_column(&mut self, trace: &CycleTrace, forward: bool) {
        let plugins = self.plugins();
        let Some(selected) = self.selected_column(trace) else { return };

        // Move to the adjacent column in display order. The folded columns follow, and appear when they are selected.
        let Some(Cache { stats, options, .. }) = self.cache.get().map(Arc::as_ref) else { return };
        let mut order: Vec<usize> = match &self.drawn {
            Some(drawn) if drawn.n_columns() == plugins.len() => drawn.order.clone(),
            _ => (0..plugins.len()).collect(),
        };
        if !self.has_all_columns() {
            let is_folded = |column: &usize| stats.folded(trace, options.kind).get(*column) == Some(&true);
            order.retain(|column| !is_folded(column));
            order.extend((0..plugins.len()).filter(is_folded));
        }

        let position = order.iter().position(|column| *column == selected).unwrap_or_default();
        let target = if forward { position + 1 } else { position.saturating_sub(1) };
        if let Some(plugin) = order.get(target).and_then(|column| plugins.get(*column)) {
            self.column = Some(Str::from(*plugin));
        }
    }

    /// Returns whether the user has unfolded everything.
    fn has_all_columns(&self) -> bool {
        self.settings.folds == Some(false)
    }

    fn set_order(&mut self, trace: &CycleTrace, order: Order) {
        match self.kind(trace) {
            CellKind::Filter => self.settings.verdict_order = Some(order),
            CellKind::Score => self.settings.score_order = Some(order),
        }
        self.settings.is_reversed = false;
    }

    /// Cycles through weighted scores, verdicts, and normalized and raw scores.
    fn next_mode(&mut self, trace: &CycleTrace) {
        const MODES: [(CellKind, Points); 4] = [
            (CellKind::Score, Points::Weighted),
            (CellKind::Filter, Points::Weighted),
            (CellKind::Score, Points::Normalized),
            (CellKind::Score, Points::Raw),
        ];
        let kind = self.kind(trace);
        let at = MODES
            .iter()
            .position(|(k, points)| *k == kind && (kind == CellKind::Filter || *points == self.points))
            .unwrap_or_default();
        let to = (at + 1) % MODES.len();
        let (kind, points) = MODES[to];
        self.settings.chosen = Some((trace.number, kind));
        self.points = points;
    }

    /// Folds or unfolds the class of the selected row.
    fn toggle_class(&mut self) {
        let Some(index) = self.selected_index() else { return };
        let Some(cache) = self.cache.get() else { return };
        let classes = cache.stats.classes(&cache.trace, cache.options.kind);
        if !classes.can_fold(index) {
            return;
        }
        let class = classes.name_of(index, &cache.trace, cache.options.kind);
        if !self.settings.toggled.remove(&class) {
            self.settings.toggled.insert(class.clone());
        }
        if let Some(RowKey::Node(_)) = self.cursor.key() {
            // The node's row may be folded away, but the class row always exists.
            self.select_key(&RowKey::Class(class));
        }
    }

    fn select_key(&mut self, key: &RowKey) -> bool {
        let Some(cache) = self.cache.get() else { return false };
        cache.row_of(key).map(|row| self.cursor.select(row, |index| cache.key(index))).is_some()
    }

    fn is_open_class(&self) -> Option<bool> {
        let cache = self.cache.get()?;
        match cache.model.rows.get(self.cursor.index()?)? {
            MatrixRow::Class { is_open, .. } => Some(*is_open),
            MatrixRow::Node(_) => None,
        }
    }

    /// Draws the Filter matrix of the rejected nodes below the scores, or only its summary if they leave no room. Returns
    /// the area that remains for the scores.
    fn render_rejected(&mut self, area: Rect, n_head: u16, buf: &mut Buffer, cx: &Cx<'_>) -> Rect {
        let Some(Cache { trace, stats, model: scores, rejected: Some((options, model)), .. }) =
            self.cache.get().map(Arc::as_ref)
        else {
            return area;
        };

        let needed = |model: &Model, n_head: u16| text::length(model.rows.len()).saturating_add(n_head);
        let scores_height = needed(scores, n_head);
        let spare = area.height.saturating_sub(scores_height);
        let height = match spare {
            _ if self.rejected_cursor.is_some() => {
                needed(model, N_HEAD).min(spare.max(area.height / 2).max(N_HEAD + 1)).min(area.height)
            }
            _ if area.height <= SHARED_HEIGHT_MIN || model.rows.is_empty() && spare == 0 => return area,
            _ if spare <= N_HEAD || model.rows.is_empty() => 1,
            _ => needed(model, N_HEAD).min(spare),
        };
        let for_scores = (area.height - height).min(scores_height.saturating_add(1));
        let section = Rect { y: area.y + for_scores, height, ..area };

        let key = cx.keymap.key_for(Action::NextMode, &[Context::Matrix]).filter(|_| cx.focused);
        let hint = key.map(|key| format!("{key} shows all nodes"));
        let hint = hint.as_deref();
        let points = self.points;
        let has_all_columns = self.has_all_columns();
        let drawer = Drawer { trace, options, stats, model, points, has_all_columns, hint, cx };
        let geometry = drawer.geometry(section, N_HEAD, None, 0);
        let mut rows = RowSelection::default();
        if let Some((_, cursor)) = &mut self.rejected_cursor {
            cursor.set_height(usize::from(height.saturating_sub(N_HEAD)));
            let column =
                self.cache.get().zip(cursor.index()).and_then(|(cache, row)| cache.rejection(row)?.1);
            rows = RowSelection { offset: cursor.offset(), row: cursor.index(), column };
        }
        drawer.render(section, buf, &geometry, rows);

        self.rejected_drawn = Some(geometry);
        self.rejected_area = Rect { y: section.y + N_HEAD, height: height.saturating_sub(N_HEAD), ..section };
        Rect { height: for_scores, ..area }
    }

    fn rejected_row(&self) -> Option<usize> {
        self.rejected_cursor.as_ref()?.1.index()
    }

    fn rejected_offset(&self) -> usize {
        self.rejected_cursor.as_ref().map_or(0, |(_, cursor)| cursor.offset())
    }

    /// Selects a row below the scores, or the last one if there are fewer.
    fn select_rejected(&mut self, row: usize, cache: &Cache) {
        let (_, cursor) = self.rejected_cursor.get_or_insert_with(|| (cache.trace.number, Cursor::default()));
        cursor.sync(cache.n_rejected_rows(), |row| row);
        cursor.select(row, |row| row);
    }

    /// Moves through the scored nodes and the rejected ones below them as through one list. Returns false for an action
    /// that is not a move.
    fn move_row(&mut self, action: Action, cache: &Cache) -> bool {
        let has_rejected = cache.n_rejected_rows() > 0;
        let is_last_score = self.cursor.index().is_none_or(|row| row + 1 == self.cursor.n_rows());

        match (action, &mut self.rejected_cursor) {
            (Action::SelectFirst, _) => self.rejected_cursor = None,
            (Action::SelectPrevious | Action::PageUp, Some((_, cursor))) if cursor.index() == Some(0) => {
                self.rejected_cursor = None;
                return self.cursor.handle(Action::SelectLast, |index| cache.key(index));
            }
            (_, Some((_, cursor))) => return cursor.handle(action, |row| row),
            (Action::SelectLast, None) if has_rejected => self.select_rejected(usize::MAX, cache),
            (Action::SelectNext | Action::PageDown, None) if has_rejected && is_last_score => {
                self.select_rejected(0, cache);
            }
            _ => {}
        }
        self.cursor.handle(action, |index| cache.key(index))
    }

    /// Shows the selected rejected node in the Filter view, which has all its columns and can unfold its class.
    fn show_rejected_in_filter_view(&mut self, cx: &Cx<'_>) {
        let Some(cache) = self.cache.get() else { return };
        let Some((node, _)) = self.rejected_row().and_then(|row| cache.rejection(row)) else { return };

        self.settings.chosen = Some((cache.trace.number, CellKind::Filter));
        self.pending_selection = Some(PendingSelection { node, unfolded: None });
        self.sync(Freshness::SameQuery, cx);
    }

    fn is_on_rejected_class(&self) -> bool {
        let rows = self.cache.get().and_then(|cache| cache.rejected.as_ref()).map(|(_, model)| &model.rows);
        matches!(
            rows.zip(self.rejected_row()).and_then(|(rows, row)| rows.get(row)),
            Some(MatrixRow::Class { .. })
        )
    }

    /// Returns whether the rows have a summary line above them. It would repeat the verdict of the cycle pane.
    fn has_summary(&self, cx: &Cx<'_>) -> bool {
        self.settings.query.is_on() || !cx.shown.contains(&PaneId::Cycle)
    }

    fn subject(&self) -> Option<Subject> {
        let cache = self.cache.get()?;
        if let Some((node, column)) = self.rejected_row().and_then(|row| cache.rejection(row)) {
            return Some(
                match column.and_then(|column| cache.plugins(CellKind::Filter).get(column).copied()) {
                    Some(plugin) => Subject::Cell { node, plugin: plugin.into(), kind: CellKind::Filter },
                    None => Subject::Node(node),
                },
            );
        }

        let Cache { trace, options, .. } = &**cache;
        let node = node_name(trace, options.kind, self.selected_index()?);
        let plugin = self.plugins().get(self.selected_column(trace)?).map(|plugin| Str::from(*plugin))?;
        Some(Subject::Cell { node, plugin, kind: options.kind })
    }
}

impl Pane for MatrixPane {
    fn id(&self) -> PaneId {
        PaneId::Matrix
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let muted = cx.theme.style(Role::Muted);
        let dot = cx.glyphs.dot;

        let mut spans = vec![Span::raw("matrix")];
        if let Some(Cache { trace, options, .. }) = self.cache.get().map(Arc::as_ref) {
            if self.is_predicted || cx.view.cycle_source.is_some() || trace.prior_binding.is_some() {
                spans.push(Span::raw(format!(" {dot} {}", predicted::cycle_name(cx.view, trace.number))));
            }
            if trace.prior_binding.is_some() {
                spans.push(Span::styled(
                    format!(" {dot} {} real node", cx.glyphs.real),
                    cx.theme.style(Role::Accent),
                ));
            }
            // The pod name is redundant when the cycle pane is visible.
            if !cx.shown.contains(&PaneId::Cycle) {
                spans.push(text::span(format!(" of {}", trace.pod_key()), cx.theme.style(Role::Name)));
            }

            let mut parts = match options.kind {
                CellKind::Filter => {
                    let nodes = wording::counted(trace.nodes().len(), "node");
                    format!(" {dot} filter {dot} {nodes}")
                }
                CellKind::Score => {
                    let n_scored = trace.score.as_ref().map_or(0, |score| score.nodes.len());
                    let nodes = wording::counted(n_scored, "node");
                    format!(" {dot} score {dot} {} {dot} {nodes}", self.points.as_str())
                }
            };
            parts.push_str(&format!(" {dot} {}", options.order.text(options.is_reversed)));
            if let Some(ago) = names::ago(trace.started, cx.view.scheduler.now) {
                parts.push_str(&format!(" {dot} {ago}"));
            }
            spans.push(Span::styled(parts, muted));
        }

        Line::from(spans)
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        let Some(trace) = cx.view.scheduler.cycle.as_ref().filter(|trace| trace.filter.is_some()) else {
            return Content::Empty("no node evaluated yet");
        };
        if self.settings.query.is_on() {
            return Content::Fill;
        }
        match &trace.score {
            // The rejected nodes follow the scores, below a summary and their own headings.
            Some(score) if self.kind(trace) == CellKind::Score => {
                let n_rejected = trace.nodes().len().saturating_sub(score.nodes.len());
                let small = text::length(score.nodes.len() + 2);
                let lines = small.saturating_add(text::length(n_rejected + usize::from(n_rejected > 0)));
                Content::Shrinking { lines, from: lines, small }
            }
            _ => Content::lines(trace.nodes().len() + 1),
        }
    }

    fn n_hidden(&self) -> usize {
        self.cache.get().map_or(0, |cache| cache.model.rows.len().saturating_sub(self.area.height.into()))
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Matrix, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let Some(trace) = self.sync(Freshness::SameQuery, cx) else { return Outcome::Ignored };
        let is_sideways = matches!(action, Action::ScrollLeft | Action::ScrollRight);
        let needs_filter_view = is_sideways
            || action == Action::NextMode
            || action == Action::Open && self.is_on_rejected_class();

        match action {
            _ if needs_filter_view && self.rejected_cursor.is_some() => self.show_rejected_in_filter_view(cx),
            Action::ScrollLeft => self.move_column(&trace, false),
            Action::ScrollRight => self.move_column(&trace, true),
            Action::NextMode => {
                self.next_mode(&trace);
                // Without scores, only one mode has rows, so the old rows cannot show whether a cell is selected.
                if trace.score.is_none() {
                    self.sync(Freshness::SameQuery, cx);
                }
            }
            Action::NextSort => {
                let next = self.options(&trace).order.next();
                self.set_order(&trace, next);
            }
            Action::SortByColumn => {
                let plugins = self.plugins();
                let Some(plugin) = self.selected_column(&trace).and_then(|at| plugins.get(at)) else {
                    return Outcome::Ignored;
                };
                let order = Order::Column(Str::from(*plugin));
                if self.options(&trace).order == order {
                    self.settings.is_reversed = !self.settings.is_reversed;
                } else {
                    self.set_order(&trace, order);
                }
            }
            Action::FoldAll | Action::UnfoldAll => {
                self.settings.folds = Some(action == Action::FoldAll);
                self.settings.toggled.clear();
            }
            Action::Open if self.rejected_cursor.is_none() && self.is_open_class().is_some() => {
                self.toggle_class()
            }
            Action::Open => return Outcome::open(self.subject()),
            _ => {
                let Some(cache) = self.cache.get().cloned() else { return Outcome::Ignored };
                if !self.move_row(action, &cache) {
                    return Outcome::Ignored;
                }
            }
        }

        self.sync(Freshness::Any, cx);
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let mut area = area.intersection(buf.area);
        self.drawn = None;
        self.rejected_area = Rect::ZERO;
        if area.is_empty() {
            return;
        }

        if let Some(error) = &self.settings.query.error {
            let lines = text::wrap(error, usize::from(area.width.saturating_sub(2)));
            for line in lines.iter().take(usize::from(area.height / 2)) {
                cx.put(buf, area.x + 1, area.y, area.width - 1, line, Role::Error);
                area = frame::below(area, 1);
            }
        }

        let n_head = if area.height >= SHARED_HEIGHT_MIN && self.has_summary(cx) { N_HEAD } else { 1 };
        self.area = frame::below(area, n_head.into());
        self.settings.height = self.area.height;
        let Some(trace) = self.sync(Freshness::Any, cx) else {
            if cx.view.scheduler.cycle.is_none() {
                frame::empty(area, buf, &step_hint(cx), cx);
            }
            return;
        };

        let area = self.render_rejected(area, n_head, buf, cx);
        self.area.height = area.height.saturating_sub(n_head);

        let selected_column = self.selected_column(&trace).filter(|_| self.rejected_cursor.is_none());
        // Scroll only to a user-selected column. Following each row's deciding column would make the matrix
        // jump.
        let scroll_target = if self.column.is_some() { selected_column } else { None };

        let Some(Cache { options, stats, model, .. }) = self.cache.get().map(Arc::as_ref) else { return };
        if let Some(why) = empty_message(&trace, options, model, cx) {
            frame::empty(area, buf, &why, cx);
            return;
        }

        self.cursor.set_height(usize::from(self.area.height));
        let points = self.points;
        let has_all_columns = self.has_all_columns();
        let drawer = Drawer { trace: &trace, options, stats, model, points, has_all_columns, hint: None, cx };
        let geometry = drawer.geometry(area, n_head, scroll_target, self.first_column);
        self.first_column = geometry.first;
        let row = self.cursor.index().filter(|_| self.rejected_cursor.is_none());
        let rows = RowSelection { offset: self.cursor.offset(), row, column: selected_column };
        drawer.render(area, buf, &geometry, rows);
        self.drawn = Some(geometry);
    }

    fn accessible_text(&self) -> Option<Vec<String>> {
        let cache = self.cache.get().filter(|cache| !cache.model.rows.is_empty())?;
        let Cache { trace, options, stats, model, rejected, .. } = &**cache;

        let label = |kind: CellKind, index: usize| match kind {
            CellKind::Filter => Some(match trace.filter.as_ref()?.verdicts.get(index)? {
                NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => {
                    format!("{} by {}: {}", status.code(), status.plugin(), status.message())
                }
                verdict => model::verdict_text(verdict),
            }),
            CellKind::Score => {
                let scores = &trace.score.as_ref()?.scores;
                let points = scores.plugins.iter().filter_map(|plugin| {
                    Some(format!(", {} {}", plugin.plugin, self.points.of(plugin, index)?))
                });
                Some(format!("total {}{}", scores.totals.get(index)?, points.collect::<String>()))
            }
        };

        let sections =
            [(options, model)].into_iter().chain(rejected.iter().map(|(options, model)| (options, model)));
        let rows =
            sections.flat_map(|(options, model)| model.rows.iter().map(move |row| (options.kind, row)));
        let rows = rows.map(|(kind, row)| match *row {
            MatrixRow::Node(index) => {
                format!("{}: {}", node_name(trace, kind, index), label(kind, index).unwrap_or_default())
            }
            MatrixRow::Class { index, n, .. } => format!("{n} more like {}", node_name(trace, kind, index)),
        });

        let head = if options.kind == CellKind::Score {
            stats.choice.clone()
        } else {
            let decision = if self.is_predicted { DecisionMode::Predicted } else { DecisionMode::Applied };
            traces::cycle_status_line(trace, decision)
        };
        Some(self.settings.query.error.clone().into_iter().chain([head]).chain(rows).collect())
    }

    fn cells(&self) -> Vec<(Rect, Subject)> {
        let (Some(cache), Some(geometry)) = (self.cache.get(), &self.drawn) else { return Vec::new() };

        let rows = cache.model.rows.get(self.cursor.offset()..).unwrap_or_default();
        let mut cells = cache.cells(cache.options.kind, rows, self.area, geometry);
        if let (Some((_, model)), Some(geometry)) = (&cache.rejected, &self.rejected_drawn) {
            let rows = model.rows.get(self.rejected_offset()..).unwrap_or_default();
            cells.extend(cache.cells(CellKind::Filter, rows, self.rejected_area, geometry));
        }
        cells
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        let Some(cache) = self.cache.get().cloned() else { return Outcome::Ignored };
        if self.rejected_area.contains(position) {
            self.select_rejected(
                self.rejected_offset() + usize::from(position.y - self.rejected_area.y),
                &cache,
            );
            return Outcome::Changed;
        }
        let Some(geometry) = &self.drawn else { return Outcome::Ignored };

        let plugin = geometry.column_at(position.x).and_then(|column| self.plugins().get(column).copied());
        let row = usize::from(position.y.saturating_sub(self.area.y)) + self.cursor.offset();
        if !self.area.contains(position) || row >= cache.model.rows.len() {
            return Outcome::Ignored;
        }

        self.pending_selection = None;
        let was_selected = self.rejected_cursor.take().is_none() && self.cursor.index() == Some(row);
        self.cursor.select(row, |index| cache.key(index));
        if let Some(plugin) = plugin {
            self.column = Some(Str::from(plugin));
        }
        if was_selected && self.is_open_class().is_some() {
            self.toggle_class();
        }
        Outcome::Changed
    }

    fn on_hide(&mut self) {
        self.cache = Prepared::default();
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.settings.query = Query::parse(filter.unwrap_or_default());
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let Some(node) = subject.node() else { return false };
        let Some(trace) = cx.view.scheduler.cycle.clone() else { return false };

        if let Subject::Cell { plugin, kind, .. } = subject {
            let has_run = match kind {
                CellKind::Filter => trace.filter.is_some(),
                CellKind::Score => trace.score.is_some(),
            };
            if has_run {
                self.settings.chosen = Some((trace.number, *kind));
                self.column = Some(plugin.clone());
            }
        }

        self.rejected_cursor = None;
        self.pending_selection = Some(PendingSelection { node: node.clone(), unfolded: None });
        // Navigating to a node shows its details page, which must not wait for the matrix.
        let freshness =
            if matches!(subject, Subject::Cell { .. }) { Freshness::Newest } else { Freshness::Any };
        self.sync(freshness, cx);
        self.cursor.key() == Some(&RowKey::Node(node.clone()))
    }

    fn has_no_row(&self) -> bool {
        self.subject().is_none()
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.subject()
    }
}

/// Returns the explanation for an empty matrix, or `None` if it has rows.
fn empty_message(trace: &CycleTrace, options: &ViewOptions, model: &Model, cx: &Cx<'_>) -> Option<String> {
    if !model.rows.is_empty() {
        return None;
    }
    let why = match options.kind {
        CellKind::Score if options.query.is_on() => return Some(String::from("No scored node matches.")),
        _ if options.query.is_on() => return Some(String::from("No node matches: esc clears the filter.")),
        CellKind::Filter if trace.filter.is_none() => traces::no_filter(trace),
        CellKind::Score if trace.score.is_none() => traces::no_scores(trace),
        CellKind::Filter | CellKind::Score => return Some(String::from("There are no nodes.")),
    };
    Some(match trace.phases.next() {
        Some(next) => format!("{why} Press {} for {next}.", cx.key(Action::StepPhase)),
        None => why,
    })
}
