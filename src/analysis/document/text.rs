//! Writes blocks as lines for a terminal.

use schedscope_api::distribution::Distribution;
use schedscope_api::hidden::is_hidden;
use schedscope_api::text::{clean, width, wrap};

use super::block::{Block, Count, Paragraph};

/// How much further than its first line the other lines of a list's entry are indented.
const HANGING: usize = 2;
/// The starts of the commands that sentences quote. Such a sentence is not wrapped, so that the command can be copied.
const QUOTED_COMMANDS: [&str; 3] = ["kubectl get ", "kubectl auth ", "schedscope dump -o"];
/// One column of a bar in a chart.
pub const BAR: &str = "█";
const MAX_BAR: usize = 12;
const BAR_GAP: &str = "    ";
/// What precedes each line of code, so that no such line can look like a command.
const CODE_PREFIX: &str = "| ";

/// Returns the sanitized lines of a block. Only those with a command or code are ever wider than `columns`, which
/// the terminal then continues in the next row, so that they can be copied.
pub(super) fn lines(block: &Block, columns: Option<usize>) -> Vec<String> {
    match block {
        Block::Heading { text, .. } => wrapped("", "", text, columns),
        Block::Paragraph(paragraph) if QUOTED_COMMANDS.iter().any(|it| paragraph.text.contains(it)) => {
            paragraph_lines(paragraph, None)
        }
        Block::Paragraph(paragraph) => paragraph_lines(paragraph, columns),
        Block::Aside { label, paragraph } => {
            let text = format!("{}: {}", label.to_lowercase(), paragraph.text);
            wrapped("", &" ".repeat(HANGING), &text, columns)
        }
        Block::Table(table) => table.lines(columns),
        Block::Counts(counts) => tree(counts, columns),
        Block::Distribution(distribution) => chart(distribution, columns),
        Block::Plot(plot) => plot.lines(columns),
        Block::Command { label, indent, lines } => command_lines(label, *indent, lines),
        Block::Code { indent, lines } => {
            lines.iter().map(|line| format!("{:indent$}{CODE_PREFIX}{}", "", clean(line))).collect()
        }
        Block::Gap => vec![String::new()],
    }
}

/// Returns the number of rows that a block takes in a terminal.
pub(super) fn n_rows(block: &Block, columns: usize) -> usize {
    lines(block, Some(columns)).iter().map(|line| width(line).div_ceil(columns).max(1)).sum()
}

/// Returns the sanitized rows of a block for a display that does not continue a line in the next row. A command or
/// a line of code that is too wide is therefore wrapped, at its own indentation.
pub fn display_rows(block: &Block, columns: usize) -> Vec<String> {
    let rows = |line: String| {
        if width(&line) <= columns {
            return vec![line];
        }

        let text = line.trim_start();
        let indent = " ".repeat((line.len() - text.len()).min(columns / 2));
        wrapped(&indent, &format!("{indent}{:HANGING$}", ""), text, Some(columns))
    };
    lines(block, Some(columns)).into_iter().flat_map(rows).collect()
}

fn paragraph_lines(paragraph: &Paragraph, columns: Option<usize>) -> Vec<String> {
    let Paragraph { text, indent, .. } = paragraph;
    let hanging = if *indent > 0 { HANGING } else { 0 };

    wrapped(&" ".repeat(*indent), &" ".repeat(indent + hanging), text, columns)
}

fn command_lines(label: &str, indent: usize, lines: &[String]) -> Vec<String> {
    let mut start = if label.is_empty() { String::new() } else { format!("{label}: ") };

    let indented = |line: &String| {
        // Escaping would change the arguments, and a quoted command has nothing that requires it.
        let line = if line.contains(is_hidden) { clean(line) } else { line.into() };
        format!("{:indent$}{}{line}", "", std::mem::take(&mut start))
    };
    lines.iter().map(indented).collect()
}

/// Returns one bar after the other, on as few lines as fit.
pub(super) fn chart(distribution: &Distribution, columns: Option<usize>) -> Vec<String> {
    let bars = distribution.bars();
    let scale = bars.iter().map(|(_, n_pods)| n_pods.div_ceil(MAX_BAR)).fold(1, usize::max);

    let mut lines: Vec<String> = Vec::new();
    for (label, n_pods) in bars {
        let bar = format!("{} {}", clean(&label), BAR.repeat(n_pods.div_ceil(scale)));
        let entry = format!("{} {n_pods}", bar.trim_end());

        let has_room =
            |line: &str| columns.is_none_or(|columns| width(line) + BAR_GAP.len() + width(&entry) <= columns);
        match lines.last_mut() {
            Some(line) if has_room(line) => line.extend([BAR_GAP, &entry]),
            _ => lines.extend(wrapped("  ", "    ", &entry, columns)),
        }
    }
    lines
}

/// Returns one branch for each count, in columns if those fit.
fn tree(counts: &[Count], columns: Option<usize>) -> Vec<String> {
    let widest = |cell: fn(&Count) -> usize| counts.iter().map(cell).max().unwrap_or(0);
    let number_width = widest(|count| count.n_nodes.to_string().len());
    let reason_width = widest(|count| width(&clean(&count.reason)));
    let plugin_width = widest(|count| count.plugin.len());

    let mut aligned = Vec::new();
    let mut compact = Vec::new();
    for (position, count) in counts.iter().enumerate() {
        let (branch, stem) = if position + 1 == counts.len() { ("└─", "  ") } else { ("├─", "│ ") };
        let first = format!(" {branch} {:>number_width$}  ", count.n_nodes);
        let other = format!(" {stem} {:number_width$}  ", "");
        compact.extend(wrapped(&first, &other, &count.description(), columns));

        let reason = clean(&count.reason);
        let padding = " ".repeat(reason_width - width(&reason));
        let line =
            format!("{first}{reason}{padding}  {:plugin_width$}  {}", count.plugin, clean(&count.note));
        aligned.push(line.trim_end().to_owned());
    }

    let fits = columns.is_none_or(|columns| aligned.iter().all(|line| width(line) <= columns));
    if fits { aligned } else { compact }
}

/// Sanitizes and wraps a text. `first` precedes its first line, and `other` each of the others.
fn wrapped(first: &str, other: &str, text: &str, columns: Option<usize>) -> Vec<String> {
    let text = clean(text);
    let Some(columns) = columns.filter(|columns| width(first) + width(&text) > *columns) else {
        return vec![format!("{first}{text}")];
    };

    let lines = wrap(&text, columns.saturating_sub(width(first)));
    let Some(head) = lines.first() else { return Vec::new() };
    let rest = text.get(head.len()..).unwrap_or_default().trim_start();

    let mut all = vec![format!("{first}{head}")];
    if !rest.is_empty() {
        all.extend(
            wrap(rest, columns.saturating_sub(width(other))).iter().map(|line| format!("{other}{line}")),
        );
    }
    all
}
