//! The branches pane: the tree of branches, each with its fork point, its change and its totals.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use schedscope_api::time::human_duration;
use schedscope_debugger::branches::BranchView;
use schedscope_session::{AnalysisCommand, NavigateCommand, NoticeLevel};

use super::{Content, Cx, Outcome, Pane, PaneId, Request};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell};
use crate::widgets::table::{Item, Rows, Table};

const COLUMNS: [GridColumn; 5] = [
    GridColumn::text("BRANCH"),
    GridColumn::left("FORKED AT").optional(1),
    GridColumn::right("STEPS").optional(2),
    GridColumn::right("BOUND"),
    GridColumn::right("FAILED"),
];
const DEPTH_MAX: usize = 12;
const IF_EMPTY: &str =
    "There is only one branch. To create another, go back and change a node, a pod or a weight.";

#[derive(Debug, Default)]
pub(super) struct BranchesPane {
    table: Table<usize>,
    /// The branch that the session was last seen on. The cursor moves along when that changes.
    current: Option<usize>,
}

struct BranchRow<'v> {
    branch: &'v BranchView,
    depth: usize,
}

impl Item for BranchRow<'_> {
    type Key = usize;

    fn key(&self) -> usize {
        self.branch.number
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let BranchView { number, change, parent, from, from_elapsed, n_ops, totals: (bound, failed), .. } =
            self.branch;
        let connector = match self.depth.min(DEPTH_MAX) {
            0 => String::new(),
            depth => "  ".repeat(depth - 1) + if cx.glyphs.is_ascii { "`- " } else { "└─ " },
        };
        let (here, role) =
            if *number == cx.view.position.branch { (" (here)", Role::Accent) } else { ("", Role::Text) };
        let origin = parent.map(|_| format!("step {from}, {}", human_duration(*from_elapsed)));

        let numeric = cx.theme.style(Role::Number);
        Row::new(vec![
            cell(format!("{connector}{number}{here} {change}"), cx.theme.style(role)).ranked(*number),
            cell(origin.unwrap_or_default(), cx.theme.style(Role::Muted)).ranked(*from),
            cell(n_ops.to_string(), numeric).ranked(*n_ops),
            cell(bound.to_string(), numeric).ranked(*bound),
            cell(failed.to_string(), numeric).ranked(*failed),
        ])
    }
}

/// Returns the branches in tree order.
fn tree(branches: &[BranchView]) -> Vec<BranchRow<'_>> {
    let mut rows: Vec<BranchRow<'_>> = Vec::new();

    // A branch is created after its parent, so the parent's row already exists.
    for branch in branches {
        let Some(parent) = rows.iter().position(|row| Some(row.branch.number) == branch.parent) else {
            rows.push(BranchRow { branch, depth: 0 });
            continue;
        };

        let depth = rows[parent].depth + 1;
        let n_descendants = rows[parent + 1..].iter().take_while(|row| row.depth >= depth).count();
        rows.insert(parent + 1 + n_descendants, BranchRow { branch, depth });
    }
    rows
}

impl BranchesPane {
    fn rows<'v>(&mut self, cx: &Cx<'v>) -> Rows<BranchRow<'v>> {
        let rows = self.table.arrange(tree(&cx.view.branches), cx);

        let current = cx.view.position.branch;
        if self.current != Some(current) && self.table.reveal(&current, &rows) {
            self.current = Some(current);
        }
        rows
    }
}

impl Pane for BranchesPane {
    fn id(&self) -> PaneId {
        PaneId::Branches
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        Line::from(format!("branches {}", cx.view.branches.len().max(1)))
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        match cx.view.branches.len() {
            0 => Content::Empty("a change in the past starts another"),
            n_branches => Content::lines(1 + n_branches),
        }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Branches, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        let current = cx.view.position.branch;

        let request = match (action, self.table.cursor.key().copied()) {
            (Action::Open, Some(branch)) => Request::Session(NavigateCommand::ToBranch(branch).into()),
            (Action::CompareBranch, Some(branch)) if branch != current => {
                Request::Session(AnalysisCommand::Compare(current.min(branch), current.max(branch)).into())
            }
            (Action::CompareBranch, _) => {
                Request::Notice(NoticeLevel::Info, "Select another branch than the current one.".to_owned())
            }
            _ => return Outcome::changed_if(self.table.handle(action, &rows)),
        };
        Outcome::Request(request)
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let rows = self.rows(cx);
        self.table.render(area.intersection(buf.area), buf, (&COLUMNS, &rows), IF_EMPTY, cx);
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        Outcome::changed_if(self.table.hit(position, &rows))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }
}
