//! The table that every list uses: its selection, filter and sort order, and what a click hits.
//!
//! A pane describes its `Item`s. A `Query` filters and sorts them into `Rows`, in a job if they are many. Only the
//! visible rows are built and measured, so the cost of a frame is independent of their number.

use std::cmp::Reverse;
use std::ops::Deref;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;

use schedscope_api::objects::Labels;

use super::cursor::Cursor;
use super::grid::{Grid, GridColumn, Row};
use super::{frame, text};
use crate::action::Action;
use crate::panes::Cx;
use crate::panes::find::Find;
use crate::theme::Role;

/// What a row shows.
pub(crate) trait Item {
    /// Identifies the item, so that the selection follows it.
    type Key: Clone + PartialEq;

    fn key(&self) -> Self::Key;

    fn row(&self, cx: &Cx<'_>) -> Row;

    /// Returns the labels for a filter with `-l`.
    fn labels<'a>(&'a self, _cx: &Cx<'a>) -> Option<&'a Labels> {
        None
    }

    /// Returns whether the filter's pattern occurs in the item, by default in a cell.
    fn has_match(&self, find: &Find, cx: &Cx<'_>) -> bool {
        self.row(cx).cells.iter().any(|cell| find.is_in(&cell.line.to_string()))
    }
}

/// A sort order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sort {
    /// The index of the column.
    pub(crate) column: usize,
    is_descending: bool,
}

impl Sort {
    /// Sorts items by a key. Equal ones keep their order.
    pub(crate) fn apply<T, K: Ord>(self, items: &mut [T], key: impl Fn(&T) -> K) {
        if self.is_descending {
            items.sort_by_cached_key(|item| Reverse(key(item)));
        } else {
            items.sort_by_cached_key(key);
        }
    }
}

/// The filter and the sort order of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Query {
    pub(crate) find: Find,
    /// `None` keeps the order of the items.
    pub(crate) sort: Option<Sort>,
}

impl Query {
    pub(crate) fn rows<T: Item>(&self, items: impl IntoIterator<Item = T>, cx: &Cx<'_>) -> Rows<T> {
        let mut items: Vec<T> = items.into_iter().collect();
        let n_all = items.len();
        items.retain(|item| self.find.matches_object(|| item.labels(cx), || item.has_match(&self.find, cx)));
        if let Some(sort) = self.sort {
            sort.apply(&mut items, |item| {
                let cell = item.row(cx).cells.into_iter().nth(sort.column).unwrap_or_default();
                let text = cell.line.to_string();
                (cell.rank.or_else(|| text.parse().ok()), text)
            });
        }
        Rows { items, n_all, sort: self.sort }
    }
}

/// The items that pass a filter, in their order on the screen.
#[derive(Debug)]
pub(crate) struct Rows<T> {
    items: Vec<T>,
    n_all: usize,
    sort: Option<Sort>,
}

impl<T> Rows<T> {
    /// Returns the number of items before filtering.
    pub(crate) const fn n_all(&self) -> usize {
        self.n_all
    }

    /// Formats the number of rows, as `3 of 40` if the filter hides some.
    pub(crate) fn count(&self) -> String {
        if self.len() < self.n_all {
            format!("{} of {}", self.len(), self.n_all)
        } else {
            self.n_all.to_string()
        }
    }
}

impl<T> Deref for Rows<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

/// The state of a table whose items have keys of the type `K`.
#[derive(Debug)]
pub(crate) struct Table<K> {
    pub(crate) query: Query,
    pub(crate) cursor: Cursor<K>,
    /// The sort order of the rows when the cursor was last updated.
    cursor_sort: Option<Sort>,
    /// The index, column and area of each heading that was last drawn.
    headings: Vec<(usize, GridColumn, Rect)>,
    /// The index and area of each row that was last drawn.
    drawn: Vec<(usize, Rect)>,
}

impl<K> Default for Table<K> {
    fn default() -> Self {
        let (query, cursor) = Default::default();
        Self { query, cursor, cursor_sort: None, headings: Vec::new(), drawn: Vec::new() }
    }
}

impl<K: Clone + PartialEq> Table<K> {
    /// Filters and sorts a few items, and locates the selection among them.
    pub(crate) fn arrange<T: Item<Key = K>>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        cx: &Cx<'_>,
    ) -> Rows<T> {
        let rows = self.query.rows(items, cx);
        self.sync(&rows);
        rows
    }

    /// Locates the selection in rows that may have changed. The other methods expect the rows of the last call.
    pub(crate) fn sync<T: Item<Key = K>>(&mut self, rows: &Rows<T>) {
        self.follow_sort(rows.sort);
        self.cursor.sync(rows.len(), |at| rows[at].key());
    }

    /// Returns to the first row once rows in a new order arrive, because the purpose of sorting is to see that row.
    pub(crate) fn follow_sort(&mut self, sort: Option<Sort>) {
        if std::mem::replace(&mut self.cursor_sort, sort) != sort {
            self.cursor = Cursor::default();
        }
    }

    pub(crate) fn selected<'r, T>(&self, rows: &'r Rows<T>) -> Option<&'r T> {
        rows.get(self.cursor.index()?)
    }

    /// Selects the row with this key, and returns whether there is one.
    pub(crate) fn reveal<T: Item<Key = K>>(&mut self, key: &K, rows: &Rows<T>) -> bool {
        self.cursor.select_key(key, |at| rows[at].key())
    }

    /// Selects the first matching row, unless the selected one matches. Returns whether there is one.
    pub(crate) fn reveal_matching<T: Item<Key = K>>(
        &mut self,
        rows: &Rows<T>,
        matches: impl Fn(&T) -> bool,
    ) -> bool {
        let found = self.selected(rows).into_iter().chain(rows.iter()).find(|row| matches(row));
        found.is_some_and(|row| self.reveal(&row.key(), rows))
    }

    /// Moves the selection or changes the order. Returns false for any other action.
    pub(crate) fn handle<T: Item<Key = K>>(&mut self, action: Action, rows: &Rows<T>) -> bool {
        self.handle_by(action, |at| rows[at].key())
    }

    /// Like `handle`, for a pane that arranges its rows itself.
    pub(crate) fn handle_by(&mut self, action: Action, key_at: impl Fn(usize) -> K) -> bool {
        if action == Action::NextSort {
            return self.sort_among(self.headings.iter().map(|(index, ..)| *index).collect());
        }
        self.cursor.handle(action, key_at)
    }

    /// Sorts by a column whose heading starts with an upper-case letter. As in k9s, `N` is the name in any case.
    pub(crate) fn sort_by_initial(&mut self, initial: char) -> bool {
        let name = self.headings.iter().find(|(_, column, _)| initial == 'N' && column.has_names());
        let name = name.map(|(index, ..)| *index);
        let others = self.headings.iter().filter(|(_, column, _)| column.heading().starts_with(initial));
        let others = others.map(|(index, ..)| *index).filter(|index| Some(*index) != name);
        self.sort_among(name.into_iter().chain(others).collect())
    }

    /// Moves to the next order: both directions of each of these columns, and then none. Numbers start with the
    /// highest, and names with the lowest.
    fn sort_among(&mut self, columns: Vec<usize>) -> bool {
        let has_columns = !columns.is_empty();
        let is_numeric =
            |at: usize| self.headings.iter().any(|(index, it, _)| *index == at && it.is_numeric());
        let directions = |column| [is_numeric(column), !is_numeric(column)].map(|it| (column, it));
        let orders = columns.into_iter().flat_map(directions);
        let orders: Vec<Sort> =
            orders.map(|(column, is_descending)| Sort { column, is_descending }).collect();
        let next = orders.iter().position(|sort| Some(*sort) == self.query.sort).map_or(0, |at| at + 1);
        if has_columns {
            self.query.sort = orders.get(next).copied();
        }
        has_columns
    }

    /// Selects the row, or sorts by the heading, at a position. Returns whether there is either.
    pub(crate) fn hit<T: Item<Key = K>>(&mut self, position: Position, rows: &Rows<T>) -> bool {
        self.hit_by(position, |at| rows[at].key())
    }

    /// Like `hit`, for a pane that arranges its rows itself.
    pub(crate) fn hit_by(&mut self, position: Position, key_at: impl Fn(usize) -> K) -> bool {
        if let Some((index, _)) = self.drawn.iter().find(|(_, area)| area.contains(position)) {
            self.cursor.select(*index, key_at);
            return true;
        }
        let headings = self.headings.iter().filter(|(.., area)| area.contains(position));
        self.sort_among(headings.map(|(index, ..)| *index).collect())
    }

    /// Forgets what was drawn. A pane calls this if it draws something else in place of the table.
    pub(crate) fn clear(&mut self) {
        self.headings.clear();
        self.drawn.clear();
    }

    /// Draws the headings and the visible rows, or else why there are none: the filter, or `if_empty`.
    pub(crate) fn render<T: Item<Key = K>>(
        &mut self,
        area: Rect,
        buf: &mut Buffer,
        (columns, rows): (&[GridColumn], &Rows<T>),
        if_empty: &str,
        cx: &Cx<'_>,
    ) {
        let area = area.intersection(buf.area);
        self.clear();
        let selected = match self.cursor.index() {
            Some(selected) if !area.is_empty() => selected,
            _ => {
                let why = if rows.n_all > 0 { no_match(cx) } else { if_empty.to_owned() };
                return frame::empty(area, buf, &why, cx);
            }
        };

        let body = body(area);
        let height = usize::from(body.height);
        let previous_top = self.cursor.offset();
        // No row is lower than one line, so this window contains all rows that can be visible.
        self.cursor.set_height(height);
        let window = self.cursor.visible();

        let build = |index: usize| {
            let mut row = rows[index].row(cx);
            for cell in &mut row.cells {
                self.query.find.highlight(&mut cell.line, cx);
            }

            if index == selected && cx.focused {
                row.n_extra_lines = row.n_extra_lines.max((height - 1) / 2);
            }
            row
        };
        let built: Vec<Row> = window.clone().map(build).collect();
        let grid = self.with_sort_sign(Grid::fit(columns, &built.iter().collect::<Vec<_>>(), area));

        if body != area {
            self.draw_headings(&grid, area.y, buf, cx);
        }

        let heights: Vec<usize> = built.iter().map(|row| grid.height(row)).collect();
        // Returns the first row of the fullest page that ends with the row `last`.
        let page_start = |last: usize| {
            let fits = |first: &usize| {
                heights[first - window.start..=last - window.start].iter().sum::<usize>() <= height
            };
            (window.start..last).find(fits).unwrap_or(last)
        };
        let top = previous_top.min(page_start(window.end - 1)).clamp(page_start(selected), selected);

        let mut rest = body;
        let mut end = top;
        for ((index, row), needed) in
            window.zip(&built).zip(heights).skip_while(|((index, _), _)| *index < top)
        {
            let lines = Rect { height: text::length(needed).min(rest.height), ..rest };
            if lines.is_empty() {
                break;
            }
            grid.draw_row(row, lines.y, lines.height, buf, cx);
            self.mark(index, row, lines, buf, cx);
            end += usize::from(usize::from(lines.height) == needed);
            rest = Rect { y: lines.bottom(), height: rest.height - lines.height, ..rest };
        }

        self.cursor.show(top..if top == 0 { end + usize::from(rest.height) } else { end });
        frame::scrollbar(body, buf, top, height + rows.len() - (end - top), cx);
    }

    /// Returns a grid with room for the sign of the sorted column.
    pub(crate) fn with_sort_sign(&self, mut grid: Grid) -> Grid {
        if let Some(sort) = self.cursor_sort {
            grid.make_room_for_sign(sort.column);
        }
        grid
    }

    /// Draws the headings of a grid on line `y`.
    pub(crate) fn draw_headings(&mut self, grid: &Grid, y: u16, buf: &mut Buffer, cx: &Cx<'_>) {
        let sign = |sort: Sort| if sort.is_descending { cx.glyphs.descending } else { cx.glyphs.ascending };
        grid.draw_headings(y, self.cursor_sort.map(|sort| (sort.column, sign(sort))), buf, cx);
        self.headings = grid.headings(y).filter(|(_, column, _)| !column.heading().is_empty()).collect();
    }

    /// Applies the highlight and the selection to the lines on which a row was drawn, and makes them clickable.
    pub(crate) fn mark(&mut self, index: usize, row: &Row, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        if row.is_highlighted {
            buf.set_style(area, cx.theme.style(Role::Lit));
        }
        if self.cursor.index() == Some(index) {
            buf.set_style(area, selection(cx));
        }
        self.drawn.push((index, area));
    }
}

/// Returns the number of lines that show these items completely, with their headings.
pub(crate) fn height<T: Item>(columns: &[GridColumn], items: &[T], width: u16, cx: &Cx<'_>) -> usize {
    /// No screen has room for more rows, so the others are not measured.
    const MAX_ROWS: usize = 60;
    /// A list of this length scrolls however its rows wrap, so none is measured.
    const ALWAYS_SCROLLS_FROM: usize = 200;

    if items.len() >= ALWAYS_SCROLLS_FROM {
        return 1 + items.len();
    }

    let built: Vec<Row> = items.iter().take(MAX_ROWS).map(|item| item.row(cx)).collect();
    let grid = Grid::fit(columns, &built.iter().collect::<Vec<_>>(), Rect::new(0, 0, width, 1));
    usize::from(!items.is_empty()) + built.iter().map(|row| grid.height(row)).sum::<usize>()
}

/// Returns the message for a list whose rows are all hidden by the filter.
pub(crate) fn no_match(cx: &Cx<'_>) -> String {
    format!("No row matches: {} clears the filter.", cx.key(Action::Back))
}

/// Returns the area below the headings. A table of one line has no headings.
pub const fn body(area: Rect) -> Rect {
    if area.height > 1 { Rect { y: area.y + 1, height: area.height - 1, ..area } } else { area }
}

/// Returns the style of the selected row. Only the row that keys act on is shaded.
pub fn selection(cx: &Cx<'_>) -> Style {
    if cx.focused { cx.theme.style(Role::Selection) } else { Style::new() }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell as Counter;
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::changes::Changes;
    use crate::keymap::load::built_in;
    use crate::log_lines::LogLines;
    use crate::theme::Theme;
    use crate::widgets::glyphs::UNICODE;
    use crate::widgets::grid::cell;
    use schedscope_api::Str;
    use schedscope_scheduler::view::View;
    use schedscope_session::SessionView;

    const COLUMNS: [GridColumn; 4] = [
        GridColumn::name("POD"),
        GridColumn::right("CPU").optional(2),
        GridColumn::right("AGE").optional(1),
        GridColumn::text("REASON"),
    ];

    fn with_cx<T>(test: impl FnOnce(&Cx<'_>) -> T) -> T {
        test(&Cx {
            view: &SessionView::new(Str::from(""), Arc::new(View::default())),
            theme: &Theme::mono(),
            glyphs: &UNICODE,
            focused: true,
            changed: &Changes::default(),
            now: Duration::ZERO,
            selected: None,
            pod: None,
            log: &LogLines::default(),
            jobs: None,
            is_text: false,
            shown: &[],
            keymap: &built_in(),
        })
    }

    /// An item that counts how often its row is built.
    impl Item for (usize, &Counter<usize>) {
        type Key = usize;

        fn key(&self) -> usize {
            self.0
        }

        fn row(&self, _cx: &Cx<'_>) -> Row {
            self.1.set(self.1.get() + 1);
            let cells = ["shop/checkout-h2j4l", "1500m", "4m", "Insufficient cpu on 3 nodes"];
            Row::new(cells.map(|text| cell(text, Style::new())).into())
        }
    }

    /// Draws a table, and returns the number of rows that were built.
    fn render(n_rows: usize, area: Rect, buf: &mut Buffer) -> usize {
        let mut table = Table::default();
        let n_built = Counter::new(0);
        with_cx(|cx| {
            let rows = table.arrange((0..n_rows).map(|at| (at, &n_built)), cx);
            table.render(area, buf, (&COLUMNS, &rows), "", cx);
        });
        n_built.get()
    }

    fn lines(width: u16) -> Vec<String> {
        let mut buf = Buffer::empty(Rect::new(0, 0, width, 2));
        render(1, buf.area, &mut buf);
        let rows = buf.content().chunks(usize::from(width));
        rows.map(|row| row.iter().map(|cell| cell.symbol()).collect::<String>().trim().to_owned()).collect()
    }

    #[test]
    fn only_visible_rows_are_built() {
        let mut buf = Buffer::empty(Rect::new(0, 0, 20, 5));
        assert_eq!(render(100_000, buf.area, &mut buf), 4);
    }

    #[test]
    fn columns_are_as_wide_as_their_contents() {
        let expected = [
            "POD                    CPU  AGE  REASON",
            "shop/checkout-h2j4l  1500m   4m  Insufficient cpu on 3 nodes",
        ];
        assert_eq!(lines(200), expected);
    }

    #[test]
    fn optional_columns_go_first_then_text_and_names_last() {
        assert_eq!(lines(53)[1], "shop/checkout-h2j4l  4m Insufficient cpu on 3 nodes");
        assert_eq!(lines(49)[1], "shop/checkout-h2j4l Insufficient cpu on 3 nodes");
        assert_eq!(lines(39)[1], "shop/checkout-h2j4l Insufficient cpu…");
        assert_eq!(lines(35)[1], "…/checkout-h2j4l Insufficient cp…");
        assert_eq!(lines(30)[1], "check…h2j4l Insufficient cp…");
    }

    #[test]
    fn rendering_in_a_tiny_area_does_not_panic() {
        for (width, height) in [(0, 0), (1, 1), (0, 9), (9, 0), (3, 2)] {
            let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
            render(3, Rect::new(0, 0, 50, 50), &mut buf);
        }
    }
}
