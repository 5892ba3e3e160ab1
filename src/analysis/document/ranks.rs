//! Shortens a report by omitting its least important parts.
//!
//! The code that builds a report marks each optional part with a [`Rank`] and possibly a shorter form. Unmarked parts,
//! such as the main result or the title of a fix, are never omitted.
//!
//! Parts are omitted from the lowest rank up, and within a rank from the end, until the report fits. The last omission
//! can free more rows than were needed, so the other parts are then restored, most important first, while they fit.

use std::cmp::Reverse;
use std::ops::Range;

use super::block::Block;

/// How much a part of a report matters, least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// Text that most reports contain, such as the name of the input. Omitting it does not add a hint to use `-v`.
    Routine,
    /// What is true of the subject but decides nothing, such as a `Normal` Event.
    Background,
    /// More of what the report already shows, such as the end of a list.
    Detail,
}

/// Consecutive blocks that a short report can omit. Parts can nest, but do not overlap otherwise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Part {
    pub rank: Rank,
    pub range: Range<usize>,
    /// What takes their place.
    pub short_form: Vec<Block>,
}

/// Returns the parts that must be omitted for `fits` to return true, preferring the least important. Returns all parts
/// if no selection is enough.
pub(super) fn omissions(parts: &[Part], fits: impl Fn(&[&Part]) -> bool) -> Vec<&Part> {
    let mut omitted: Vec<&Part> = parts.iter().collect();
    omitted.sort_by_key(|part| (part.rank, Reverse(part.range.start)));

    let Some(n_needed) = (0..=omitted.len()).find(|n| fits(&omitted[..*n])) else { return omitted };
    omitted.truncate(n_needed);

    for position in (0..n_needed).rev() {
        let part = omitted.remove(position);
        if !fits(&omitted) {
            omitted.insert(position, part);
        }
    }
    omitted
}

/// Returns the blocks with the short forms of the omitted parts, and without the sections that become empty.
pub(super) fn without(blocks: &[Block], omitted: &[&Part]) -> Vec<Block> {
    let mut kept: Vec<Block> = Vec::new();
    let mut position = 0;
    while let Some(block) = blocks.get(position) {
        let starting = omitted.iter().filter(|part| part.range.start == position);
        if let Some(outermost) = starting.max_by_key(|part| part.range.end) {
            kept.extend(outermost.short_form.iter().cloned());
            position = outermost.range.end;
        } else {
            kept.push(block.clone());
            position += 1;
        }
    }

    let mut tidy: Vec<Block> = Vec::new();
    for block in kept.into_iter().chain([Block::Gap]) {
        if block == Block::Gap {
            tidy.pop_if(|last| matches!(last, Block::Heading { .. }));
        }
        if block != Block::Gap || tidy.last().is_some_and(|last| *last != Block::Gap) {
            tidy.push(block);
        }
    }
    tidy.pop();
    tidy
}
