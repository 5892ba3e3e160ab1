//! The console's glyph sets, in Unicode and ASCII.
//!
//! Every meaning has a glyph in both sets, so color is never required to read the screen.

use ratatui::buffer::Buffer;
use ratatui::symbols::border;

use schedscope_scheduler::framework::Code;

/// A glyph set. Each glyph is one column wide, except the ASCII arrow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Glyphs {
    /// Whether only ASCII is used.
    pub is_ascii: bool,
    /// Success, feasible or done.
    pub success: &'static str,
    /// Unschedulable: preemption may help.
    pub failure: &'static str,
    /// Unresolvable: preemption would not help.
    pub unresolvable: &'static str,
    /// An error.
    pub error: &'static str,
    /// Waiting to be allowed.
    pub wait: &'static str,
    /// Skipped.
    pub skip: &'static str,
    /// Pending on something external.
    pub pending: &'static str,
    /// A gated pod.
    pub gate: &'static str,
    /// The suffix of truncated text.
    pub ellipsis: &'static str,
    /// The separator between parts of a line.
    pub dot: &'static str,
    /// The separator in a pair, such as node and plugin.
    pub times: &'static str,
    /// A row that can be unfolded.
    pub folded: &'static str,
    /// A row that can be folded.
    pub unfolded: &'static str,
    /// The marker for the next item.
    pub next: &'static str,
    /// An arrow from source to target.
    pub arrow: &'static str,
    /// The selected node or candidate.
    pub winner: &'static str,
    /// A tie with the selected node.
    pub tie: &'static str,
    /// The node of a bound pod that is evaluated again.
    pub real: &'static str,
    /// The session is paused.
    pub paused: &'static str,
    /// The session is running.
    pub running: &'static str,
    /// A column that is sorted with the lowest value first.
    pub ascending: &'static str,
    /// A column that is sorted with the highest value first.
    pub descending: &'static str,
    /// More content to the left.
    pub more_left: &'static str,
    /// More content to the right.
    pub more_right: &'static str,
    /// The filled part of a bar.
    pub bar_used: &'static str,
    /// The last half column of the filled part.
    pub bar_half: &'static str,
    /// The free part of a bar.
    pub bar_free: &'static str,
    /// The thumb of a scrollbar.
    pub thumb: &'static str,
    /// The input prompt.
    pub prompt: &'static str,
    /// The frame borders.
    pub border: border::Set<'static>,
    /// Where a divider meets the left side of a frame.
    pub join_left: &'static str,
    /// Where a divider meets the right side of a frame.
    pub join_right: &'static str,
}

/// The Unicode glyph set.
pub const UNICODE: Glyphs = Glyphs {
    is_ascii: false,
    success: "✓",
    failure: "✗",
    unresolvable: "⊘",
    error: "!",
    wait: "◔",
    skip: "·",
    pending: "…",
    gate: "⊖",
    ellipsis: "…",
    dot: "·",
    times: "×",
    folded: "▸",
    unfolded: "▾",
    next: "▶",
    arrow: "→",
    winner: "★",
    tie: "≈",
    real: "●",
    paused: "‖",
    running: "▶",
    ascending: "↑",
    descending: "↓",
    more_left: "‹",
    more_right: "›",
    bar_used: "━",
    bar_half: "╸",
    bar_free: "─",
    thumb: "┃",
    prompt: "❯",
    border: border::ROUNDED,
    join_left: "├",
    join_right: "┤",
};

/// The ASCII glyph set.
pub const ASCII: Glyphs = Glyphs {
    is_ascii: true,
    success: "+",
    failure: "x",
    unresolvable: "X",
    error: "!",
    wait: "w",
    skip: ".",
    pending: "~",
    gate: "#",
    ellipsis: "~",
    dot: "-",
    times: "x",
    folded: ">",
    unfolded: "v",
    next: ">",
    arrow: "->",
    winner: "*",
    tie: "=",
    real: "@",
    paused: "|",
    running: ">",
    ascending: "^",
    descending: "v",
    more_left: "<",
    more_right: ">",
    bar_used: "=",
    bar_half: "-",
    bar_free: ".",
    thumb: "#",
    prompt: ">",
    border: border::Set {
        top_left: "+",
        top_right: "+",
        bottom_left: "+",
        bottom_right: "+",
        vertical_left: "|",
        vertical_right: "|",
        horizontal_top: "-",
        horizontal_bottom: "-",
    },
    join_left: "+",
    join_right: "+",
};

impl Glyphs {
    /// Returns the fill levels, lowest first. A full block would merge with the cell above it.
    pub(crate) const fn levels(&self) -> &'static [&'static str] {
        if self.is_ascii {
            &["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
        } else {
            &["▁", "▂", "▃", "▄", "▅", "▆", "▇"]
        }
    }

    /// Returns the ASCII or the Unicode set.
    pub const fn new(is_ascii: bool) -> Self {
        if is_ascii { ASCII } else { UNICODE }
    }

    /// Returns the glyph for a status code.
    pub const fn code(&self, code: Code) -> &'static str {
        match code {
            Code::Success => self.success,
            Code::Error => self.error,
            Code::Unschedulable => self.failure,
            Code::UnschedulableAndUnresolvable => self.unresolvable,
            Code::Wait => self.wait,
            Code::Skip => self.skip,
            Code::Pending => self.pending,
        }
    }
}

/// Replaces glyphs that text console fonts lack with ones from code page 437, which all of them have.
/// Otherwise the success, failure and unresolvable glyphs would render as the same empty box.
pub(crate) fn fit_to_small_font(buf: &mut Buffer) {
    for cell in buf.content.iter_mut().filter(|cell| cell.symbol().len() > 1) {
        if let Some(sign) = in_small_font(cell.symbol()) {
            cell.set_symbol(sign);
        }
    }
}

/// Like `fit_to_small_font`, for remotely rendered output that includes escape sequences.
#[cfg(unix)]
pub(crate) fn fitted_to_small_font(drawn: &str) -> String {
    drawn.split_inclusive(|_| true).map(|sign| in_small_font(sign).unwrap_or(sign)).collect()
}

fn in_small_font(sign: &str) -> Option<&'static str> {
    Some(match sign {
        "✓" => ASCII.success,
        "✗" | "×" => ASCII.failure,
        "⊘" => ASCII.unresolvable,
        "◔" => ASCII.wait,
        "⊖" => ASCII.gate,
        "…" => ASCII.ellipsis,
        "★" | "●" | "◆" => ASCII.winner,
        "▸" | "▶" | "❯" => "►",
        "▾" => "▼",
        "‹" => "«",
        "›" => "»",
        "‖" | "┃" => "║",
        "━" | "╸" => "■",
        "▏" => "│",
        "╭" => "┌",
        "╮" => "┐",
        "╰" => "└",
        "╯" => "┘",
        "▁" | "▂" => "░",
        "▃" | "▄" | "▅" => "▒",
        "▆" | "▇" => "▓",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const CODES: [Code; 7] = [
        Code::Success,
        Code::Error,
        Code::Unschedulable,
        Code::UnschedulableAndUnresolvable,
        Code::Wait,
        Code::Skip,
        Code::Pending,
    ];

    #[test]
    fn small_font_conversion_replaces_only_missing_glyphs() {
        assert_eq!(fitted_to_small_font("\x1b[1m╭─ 世 ▸"), "\x1b[1m┌─ 世 ►");
    }

    #[test]
    fn each_code_has_a_distinct_glyph_in_both_sets() {
        for glyphs in [UNICODE, ASCII] {
            let signs: BTreeSet<_> = CODES.iter().map(|code| glyphs.code(*code)).collect();
            assert_eq!(signs.len(), CODES.len());
            assert_eq!(glyphs.is_ascii, signs.iter().all(|sign| sign.is_ascii()));
        }
    }
}
