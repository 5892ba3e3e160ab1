//! A plot of a quantity over time, and its form as text.

use schedscope_api::text::{clean, prefix, width};

/// The height of a curve in rows of text.
const N_ROWS: usize = 3;
/// The characters that fill a cell from the bottom, in eighths.
const EIGHTHS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// One quantity in several runs, on common scales that start at 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plot {
    /// The label of the highest value on the scale.
    pub top: String,
    /// The label of the end of the time axis.
    pub duration: String,
    /// The runs.
    pub curves: Vec<Curve>,
}

/// One run in a [`Plot`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Curve {
    /// The name of the run.
    pub name: String,
    /// The values at equal intervals, up to [`Plot::FULL_HEIGHT`]. A shorter run has fewer than [`Plot::N_POINTS`].
    pub points: Vec<u16>,
}

impl Plot {
    /// The number of intervals on the time axis.
    pub const N_POINTS: usize = 60;
    /// The value of a point at the top of the scale.
    pub const FULL_HEIGHT: u16 = 1_000;

    /// Returns the sanitized lines, with one curve below the other.
    pub(super) fn lines(&self, columns: Option<usize>) -> Vec<String> {
        let margin = width(&self.top) + 2;
        let available = columns.map_or(usize::MAX, |columns| columns.saturating_sub(margin + 2));
        let points_per_cell = Self::N_POINTS.div_ceil(available.max(1));
        let n_cells = Self::N_POINTS.div_ceil(points_per_cell);

        let mut lines = Vec::new();
        for Curve { name, points } in &self.curves {
            let heights: Vec<usize> = points.chunks(points_per_cell).map(height_in_eighths).collect();
            for row in (0..N_ROWS).rev() {
                let label = match row {
                    0 => "0",
                    _ if row + 1 == N_ROWS => &self.top,
                    _ => "",
                };
                let cells: String =
                    heights.iter().map(|height| EIGHTHS[height.saturating_sub(row * 8).min(8)]).collect();
                lines.push(format!("{label:>margin$} │{}", cells.trim_end()));
            }

            let room = n_cells.saturating_sub(width(&self.duration) + 3);
            let name = clean(name);
            let name = prefix(&name, room);
            lines.push(format!(
                "{:margin$} └ {name} {} {}",
                "",
                "─".repeat(room - width(name)),
                self.duration
            ));
        }
        lines
    }
}

/// Returns the height of a cell's highest point. Only a value of 0 leaves the cell empty.
fn height_in_eighths(points: &[u16]) -> usize {
    let highest = usize::from(points.iter().copied().max().unwrap_or(0));
    let full = usize::from(Plot::FULL_HEIGHT);
    ((highest * N_ROWS * 8 + full / 2) / full).max(highest.min(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn narrow_plot_keeps_its_peaks_and_its_width() {
        let mut points = vec![0; Plot::N_POINTS];
        points[1] = 1_000;
        points[30] = 500;
        points[59] = 1;
        let curves = vec![Curve { name: "a-long-name\u{1b}[2J.yaml".to_owned(), points }];
        let plot = Plot { top: "12".to_owned(), duration: "1h".to_owned(), curves };

        let expected = ["  12 │█", "     │█     ▄", "   0 │█     █    ▁", "     └ a-long-  1h"];
        assert_eq!(plot.lines(Some(18)), expected);
    }
}
