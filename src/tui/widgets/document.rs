//! Draws the blocks of a document as the console's lines.

use ratatui::text::{Line, Span};

use schedscope_analysis::document::{BAR, Block, Count, Document, Tone, display_rows};

use super::sentence_names::SentenceNames;
use super::{bar, plot, text};
use crate::panes::Cx;
use crate::theme::Role;

/// The width of the bar of a count.
const BAR_WIDTH: u16 = 10;
/// Minimum width of a description next to a bar. With less space, there is no bar.
const DESCRIPTION_MIN: usize = 14;
/// What precedes a command. Like [`WARNING_MARK`], it identifies the line without colors too.
const PROMPT: &str = "$ ";
const WARNING_MARK: &str = "! ";

/// Returns the lines of a document, none of which is wider than `width`.
pub(crate) fn lines(
    document: &Document,
    width: usize,
    names: &SentenceNames<'_>,
    cx: &Cx<'_>,
) -> Vec<Line<'static>> {
    let mut lines = Vec::new();
    for block in document.blocks() {
        let block = &block.clone().rewritten(|text| names.shorten(text).into_owned());
        let (mark, role) = match block {
            Block::Counts(counts) => {
                lines.extend(counts_lines(counts, width, cx));
                continue;
            }
            Block::Plot(it) => {
                lines.extend(plot::lines(it, width, cx));
                continue;
            }
            Block::Distribution(_) => {
                let rows =
                    display_rows(block, width).into_iter().map(|row| row.replace(BAR, cx.glyphs.bar_used));
                lines.extend(rows.map(|row| Span::styled(row, cx.theme.style(Role::Number)).into()));
                continue;
            }
            Block::Paragraph(it) if it.tone() == Tone::Warning => (WARNING_MARK, Role::Warning),
            Block::Paragraph(paragraph) | Block::Aside { paragraph, .. } => ("", role(paragraph.tone())),
            Block::Heading { .. } => ("", Role::Heading),
            Block::Command { label: "", .. } => (PROMPT, Role::Accent),
            Block::Command { .. } => ("", Role::Accent),
            Block::Code { .. } => ("", Role::Muted),
            Block::Table(_) | Block::Gap => ("", Role::Text),
        };

        let rows = display_rows(block, width.saturating_sub(mark.len()));
        lines.extend(marked(rows, mark).map(|row| Span::styled(row, cx.theme.style(role)).into()));
    }

    if document.blocks().last() == Some(&Block::Gap) {
        lines.pop();
    }
    lines
}

/// Returns the role in which a tone is drawn.
pub(crate) const fn role(tone: Tone) -> Role {
    match tone {
        Tone::Plain => Role::Text,
        Tone::Muted => Role::Muted,
        Tone::Strong => Role::Strong,
        Tone::Success => Role::StatusSuccess,
        Tone::Doubtful | Tone::Warning => Role::Warning,
        Tone::Pending => Role::StatusUnschedulable,
        Tone::Failure => Role::StatusError,
    }
}

/// Puts `mark` at the start of the text in the first row, and indents the other rows by as much.
fn marked(rows: Vec<String>, mark: &'static str) -> impl Iterator<Item = String> {
    rows.into_iter().enumerate().map(move |(position, mut row)| {
        if position == 0 {
            row.insert_str(row.len() - row.trim_start().len(), mark);
        } else {
            row.insert_str(0, &" ".repeat(mark.len()));
        }
        row
    })
}

fn counts_lines(counts: &[Count], width: usize, cx: &Cx<'_>) -> Vec<Line<'static>> {
    let total = counts.iter().map(|count| count.n_nodes).sum();

    let lines = counts.iter().flat_map(|count| {
        let role = if count.is_set_aside { Role::Muted } else { Role::Text };
        share_lines((count.n_nodes, total), &count.description(), role, width, cx)
    });
    lines.collect()
}

/// Returns a bar for `n` out of `total`, with the number and a description.
pub(crate) fn share_lines(
    (n, total): (usize, usize),
    description: &str,
    role: Role,
    width: usize,
    cx: &Cx<'_>,
) -> Vec<Line<'static>> {
    let number = format!(" {n:>digits$} ", digits = total.to_string().len());
    let mut margin = number.len();

    let mut start = Vec::new();
    if width >= margin + usize::from(BAR_WIDTH) + DESCRIPTION_MIN {
        let amount = |n: usize| i64::try_from(n).unwrap_or(i64::MAX);
        start.extend(bar::spans(BAR_WIDTH, amount(n), amount(total), Role::BarUsed, cx));
        margin += usize::from(BAR_WIDTH);
    }
    start.push(Span::styled(number, cx.theme.style(Role::Number)));

    let mut lines = Vec::new();
    for part in text::wrap(&text::clean(description), width.saturating_sub(margin)) {
        let mut spans = std::mem::replace(&mut start, vec![Span::raw(" ".repeat(margin))]);
        spans.push(Span::styled(part, cx.theme.style(role)));
        lines.push(Line::from(spans));
    }
    lines
}
