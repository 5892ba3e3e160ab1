//! Lists the smallest changes of weight with which a pod's cycle selects another node, and tries them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::traces;
use schedscope_api::NamespacedName;
use schedscope_debugger::weight_changes::{WeightChange, favorite};
use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::trace::CycleTrace;
use schedscope_session::{AnalysisCommand, SessionView};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, dialog, put_hints, put_table, put_wrapped};
use crate::action::{Action, Context};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell};
use crate::widgets::table::{Item, Table};
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
const WIDTH: u16 = 100;
/// One for each digit.
const MAX_LISTED: usize = 9;
const COLUMNS: [GridColumn; 5] = [
    GridColumn::left("KEY"),
    GridColumn::left("PLUGIN"),
    GridColumn::left("WEIGHT"),
    GridColumn::name("SELECTS"),
    GridColumn::left(""),
];

/// The list of weights.
pub struct WeightsOverlay {
    pod: NamespacedName,
    table: Table<usize>,
}

/// A change with its index in the list.
impl Item for (usize, WeightChange) {
    type Key = usize;

    fn key(&self) -> usize {
        self.0
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let (index, WeightChange { plugin, from, to, nodes }) = self;
        let styled = |text: &str, role| cell(text, cx.theme.style(role));

        Row::new(vec![
            styled(&(index + 1).to_string(), Role::Key),
            styled(plugin, Role::Text),
            styled(&format!("{from} to {to}"), Role::Number),
            styled(nodes.first().map_or("", |node| node), Role::Name),
            styled(&cx.sentence_names().shorten(&equal_nodes(&self.1)), Role::Muted),
        ])
    }
}

fn equal_nodes(change: &WeightChange) -> String {
    match change.nodes.as_slice() {
        [] | [_] => String::new(),
        [_, other] => format!("or {other}, at random"),
        [_, others @ ..] => format!("or one of {} more, at random", others.len()),
    }
}

/// Describes a change as the command that makes it, and its result.
pub(crate) fn sentence(change: &WeightChange) -> String {
    let WeightChange { plugin, from, to, nodes } = change;
    let node = nodes.first().map_or("", |node| node);
    format!(":weight {plugin} {to} (now {from}) selects {node} {}", equal_nodes(change)).trim_end().to_owned()
}

impl WeightsOverlay {
    /// Creates the list for a pod. It is empty until a view has the pod's cycle.
    pub fn new(pod: NamespacedName) -> Self {
        Self { pod, table: Table::default() }
    }

    fn cycle<'v>(&self, view: &'v SessionView) -> Option<&'v CycleTrace> {
        view.scheduler.cycle.as_deref().filter(|trace| trace.pod_key() == self.pod)
    }

    fn changes(&self, view: &SessionView) -> Vec<(usize, WeightChange)> {
        let changes = self.cycle(view).map(WeightChange::all_of).unwrap_or_default();
        changes.into_iter().take(MAX_LISTED).enumerate().collect()
    }

    fn title(&self) -> String {
        format!("weights that move {}", self.pod)
    }

    fn headline(&self, has_changes: bool, view: &SessionView) -> String {
        let Some(trace) = self.cycle(view) else {
            return "The pod has no scheduling cycle to show.".to_owned();
        };
        let Some(node) = trace.score.as_ref().and(favorite(trace)) else {
            return format!("No weight matters: {}", traces::no_scores(trace));
        };

        let verb = if trace.selected_node().is_some() { "selects" } else { "is led by" };
        let changes = if has_changes {
            "Each of these selects another node:"
        } else {
            "No single weight from 0 to 100 gives another node a higher total."
        };
        format!("The cycle {verb} {node}. {changes}")
    }

    fn try_change(&self, index: usize, view: &SessionView) -> OverlayOutcome {
        let Some((_, change)) = self.changes(view).into_iter().nth(index) else {
            return OverlayOutcome::Ignored;
        };
        let edit = Edit::Weight { plugin: change.plugin.into(), weight: change.to };
        OverlayOutcome::RunCycle(AnalysisCommand::TryOnCycle(self.pod.clone(), edit).into())
    }
}

impl Overlay for WeightsOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let changes = self.changes(cx.view);
        let rows = cx.with_pane_cx(|cx| self.table.arrange(changes, cx));

        match (action, self.table.selected(&rows)) {
            (Action::Accept, Some((index, _))) => self.try_change(*index, cx.view),
            (Action::Accept | Action::Close, _) => OverlayOutcome::Close,
            _ if self.table.handle(action, &rows) => OverlayOutcome::Changed,
            _ => OverlayOutcome::Ignored,
        }
    }

    fn insert(&mut self, text: &str, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let index = text.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
        index.map_or(OverlayOutcome::Ignored, |index| self.try_change(index, cx.view))
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let changes = self.changes(cx.view);
        Contents::new(self.title(), |out| {
            out.paragraph(self.headline(!changes.is_empty(), cx.view));
            out.items(1, changes.iter().map(|(_, change)| sentence(change)));
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let changes = self.changes(cx.view);
        let rows = cx.with_pane_cx(|cx| self.table.arrange(changes, cx));
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let headline = cx.shorten_names(&self.headline(!rows.is_empty(), cx.view));
        let n_headline = text::length(text::wrap(&text::clean(&headline), usize::from(width)).len());
        let n_rows = if rows.is_empty() { 0 } else { text::length(rows.len() + 2) };

        let title = Line::from(text::clean(&self.title()).into_owned());
        let inner = dialog(screen, (width + 2, n_headline + n_rows + 2), 30, &title, buf, cx);
        let Some(available) = inner.height.checked_sub(n_headline + 2) else { return };
        put_wrapped(Rect { height: n_headline, ..inner }, buf, &headline, 0, Role::Text, cx);

        let list = Rect { y: inner.y + n_headline + 1, height: available.saturating_sub(1), ..inner };
        put_table(list, buf, &mut self.table, (&COLUMNS, &rows), "", cx);

        let hints = [(Action::Accept, "or its key: run the cycle again with it"), (Action::Close, "close")];
        let last_line = Rect { y: inner.bottom() - 1, height: 1, ..inner };
        put_hints(last_line, buf, &hints[usize::from(rows.is_empty())..], CONTEXTS, cx);
    }
}
