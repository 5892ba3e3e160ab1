//! Stores screens of the console compactly: each distinct style, row and details page once.

use std::collections::BTreeMap;

use indexmap::IndexSet;
use ratatui::buffer::Buffer;
use ratatui::style::Modifier;
use serde::Serialize;

use schedscope_api::NamespacedName;
use schedscope_scheduler::trace::{CycleTrace, Phase};

use crate::export::offscreen::OffscreenConsole;
use crate::export::runs::{Rgb, hex, runs};
use crate::panes::details::draw_page;
use crate::panes::{Cx, Subject};
use crate::widgets::text::clean;

/// The columns of a details page, which `page.css` has room for.
const DETAILS_WIDTH: u16 = 41;

/// The phases that add to the page of a cell. Its page is drawn again only after one of them.
const STAGES: [Phase; 5] = [Phase::Filter, Phase::PostFilter, Phase::Score, Phase::Select, Phase::Reserve];

/// One frame in one size.
#[derive(Debug, Serialize)]
pub(super) struct Screen {
    columns: u16,
    /// Indexes into [`Screens::rows`].
    rows: Vec<usize>,
    /// The column, the row, the width and the index of the details of each cell of the matrix.
    cells: Vec<(u16, u16, u16, usize)>,
}

#[derive(Debug, PartialEq, Eq, Hash, Serialize)]
struct Details {
    title: String,
    rows: Vec<usize>,
}

/// What the screens of a page refer to.
#[derive(Debug, Default, Serialize)]
pub(super) struct Screens {
    /// The runs of each row: the index of the style, the number of columns and the text.
    rows: IndexSet<Vec<(usize, u32, String)>>,
    details: IndexSet<Details>,
    /// The foreground, the background and the attributes.
    #[serde(skip)]
    styles: IndexSet<(Rgb, Rgb, Modifier)>,
    #[serde(skip)]
    default_colors: (Rgb, Rgb),
    /// The cycle, its pod and the number of its stages for which `cached_details` are valid.
    #[serde(skip)]
    stage: Option<(u64, NamespacedName, usize)>,
    /// The indexes of details by their titles.
    #[serde(skip)]
    cached_details: BTreeMap<String, usize>,
}

impl Screens {
    pub(super) fn new(default_colors: (Rgb, Rgb)) -> Self {
        Self { default_colors, ..Self::default() }
    }

    /// Announces the cycle that the next screens show.
    pub(super) fn set_cycle(&mut self, trace: Option<&CycleTrace>) {
        let n_stages =
            |trace: &CycleTrace| STAGES.iter().filter(|phase| **phase <= trace.phases.last()).count();
        let stage = trace.map(|trace| (trace.number, trace.pod_key(), n_stages(trace)));
        if self.stage != stage {
            self.stage = stage;
            self.cached_details.clear();
        }
    }

    /// Draws a console and the details of its visible cells.
    pub(super) fn capture(&mut self, console: &mut OffscreenConsole) -> Screen {
        let buffer = console.draw();
        let columns = buffer.area.width;
        let rows = self.add_rows(buffer);

        let cells = console.read_matrix(|matrix, cx| {
            let cells = matrix.cells().into_iter();
            cells.map(|(area, cell)| (area.x, area.y, area.width, self.add_details(&cell, cx))).collect()
        });
        Screen { columns, rows, cells: cells.unwrap_or_default() }
    }

    fn add_details(&mut self, cell: &Subject, cx: &Cx<'_>) -> usize {
        let title = cell.title(cx.glyphs);
        if let Some(index) = self.cached_details.get(&title) {
            return *index;
        }

        let rows = self.add_rows(&draw_page(cell, DETAILS_WIDTH, cx));
        let (index, _) = self.details.insert_full(Details { title: clean(&title).into_owned(), rows });
        self.cached_details.insert(title, index);
        index
    }

    fn add_rows(&mut self, buffer: &Buffer) -> Vec<usize> {
        let (foreground, background) = self.default_colors;

        let mut indexes = Vec::new();
        for y in 0..buffer.area.height {
            let styled = runs(buffer, y).into_iter().map(|run| {
                let (foreground, background) = run.colors(foreground, background);
                let (style, _) = self.styles.insert_full((foreground, background, run.modifier));
                (style, run.columns, run.text)
            });
            indexes.push(self.rows.insert_full(styled.collect()).0);
        }
        indexes
    }

    /// Returns a CSS class for each style.
    pub(super) fn styles(&self) -> String {
        const PROPERTIES: [(Modifier, &str); 5] = [
            (Modifier::BOLD, "font-weight:bold;"),
            (Modifier::DIM, "opacity:0.6;"),
            (Modifier::ITALIC, "font-style:italic;"),
            (Modifier::UNDERLINED, "text-decoration:underline;"),
            (Modifier::CROSSED_OUT, "text-decoration:line-through;"),
        ];

        let mut css = String::new();
        for (index, (foreground, background, modifier)) in self.styles.iter().enumerate() {
            css.push_str(&format!(".s{index}{{color:{};", hex(*foreground)));
            if *background != self.default_colors.1 {
                css.push_str(&format!("background:{};", hex(*background)));
            }
            css.extend(PROPERTIES.iter().filter(|(flag, _)| modifier.contains(*flag)).map(|(_, text)| *text));
            css.push_str("}\n");
        }
        css
    }
}
