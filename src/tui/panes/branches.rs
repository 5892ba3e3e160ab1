//! The branches pane: the tree of branches, each with its fork point, its change and its totals. The
//! changes of the current branch are listed below it.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use schedscope_api::time::human_duration;
use schedscope_debugger::branches::BranchView;
use schedscope_debugger::changes::{ChangeState, ChangeView};
use schedscope_session::{AnalysisCommand, NavigateCommand, NoticeLevel};

use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject};
use crate::action::{Action, Context};
use crate::change_report;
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
/// Maximum number of changes that are listed. A client of the served API can make thousands.
const CHANGES_MAX: usize = 200;
const IF_EMPTY: &str =
    "There is only one branch. To create another, go back and change a node, a pod or a weight.";

#[derive(Debug, Default)]
pub(super) struct BranchesPane {
    table: Table<RowKey>,
    /// The branch that the session was last seen on. The cursor moves along when that changes.
    current: Option<usize>,
}

struct BranchRow<'v> {
    branch: &'v BranchView,
    depth: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RowKey {
    Branch(usize),
    Change(usize),
}

enum ListedRow<'v> {
    Branch(BranchRow<'v>),
    /// A change, with the depth of its branch.
    Change(&'v ChangeView, usize),
}

impl Item for ListedRow<'_> {
    type Key = RowKey;

    fn key(&self) -> RowKey {
        match self {
            Self::Branch(row) => RowKey::Branch(row.branch.number),
            Self::Change(change, _) => RowKey::Change(change.number),
        }
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let (change, depth) = match self {
            Self::Branch(row) => return row.row(cx),
            Self::Change(change, depth) => (change, depth),
        };

        let (role, remark) = match &change.state {
            ChangeState::On => (Role::Text, change_report::first_field(change)),
            ChangeState::Off => (Role::Muted, None),
            ChangeState::Failed(error) => (Role::Warning, Some(error.clone())),
        };
        let indent = "  ".repeat((*depth).min(DEPTH_MAX) + 1);
        let remark = remark.map(|text| format!(" ({text})")).unwrap_or_default();

        let text = format!("{indent}change {}{remark}", change_report::title(change));
        let mut cells = vec![cell(text, cx.theme.style(role)).ranked(cx.view.position.branch)];
        cells.resize_with(COLUMNS.len(), Default::default);
        Row::new(cells)
    }
}

impl BranchRow<'_> {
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

fn listed_changes<'v>(cx: &Cx<'v>) -> &'v [ChangeView] {
    &cx.view.changes[cx.view.changes.len().saturating_sub(CHANGES_MAX)..]
}

impl BranchesPane {
    fn rows<'v>(&mut self, cx: &Cx<'v>) -> Rows<ListedRow<'v>> {
        let current = cx.view.position.branch;
        let branches = tree(&cx.view.branches);
        let here = branches.iter().position(|row| row.branch.number == current);
        let (at, depth) = here.map_or((0, 0), |at| (at + 1, branches[at].depth));

        let mut items: Vec<ListedRow<'v>> = branches.into_iter().map(ListedRow::Branch).collect();
        items.splice(at..at, listed_changes(cx).iter().map(|change| ListedRow::Change(change, depth)));
        let rows = self.table.arrange(items, cx);

        // A change that was switched stays selected on its new branch.
        let is_on_change = matches!(self.table.cursor.key(), Some(RowKey::Change(_)));
        if self.current != Some(current)
            && (is_on_change || self.table.reveal(&RowKey::Branch(current), &rows))
        {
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
        let branches = format!("branches {}", cx.view.branches.len().max(1));
        Line::from(match cx.view.changes.len() {
            0 => branches,
            n_changes => format!("{branches} {} changes {n_changes}", cx.glyphs.dot),
        })
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        match cx.view.branches.len() + listed_changes(cx).len() {
            0 => Content::Empty("a change in the past starts another"),
            n_rows => Content::lines(1 + n_rows),
        }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Branches, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        let current = cx.view.position.branch;

        let request = match (action, self.table.cursor.key().copied()) {
            (Action::Open, Some(RowKey::Change(number))) => Request::OpenDetails(Subject::Change(number)),
            (Action::Open, Some(RowKey::Branch(branch))) => {
                Request::Session(NavigateCommand::ToBranch(branch).into())
            }
            (Action::CompareBranch, Some(RowKey::Change(_))) => Request::Command("compare".to_owned()),
            (Action::CompareBranch, Some(RowKey::Branch(branch))) if branch != current => {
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

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        match self.table.cursor.key()? {
            RowKey::Change(number) => Some(Subject::Change(*number)),
            RowKey::Branch(_) => None,
        }
    }
}
