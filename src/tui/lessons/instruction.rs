//! Parses the sentences of a lesson that tell the learner which keys to press (see docs/reference/lessons.md).

use super::EvidenceRow;
use crate::keymap::Key;

const START: &str = "Press ";

/// A sentence such as `Press b, then s twice to see "[PreFilter]".`
#[derive(Debug)]
pub(crate) struct Instruction<'a> {
    pub sentence: &'a str,
    pub inputs: Vec<Input<'a>>,
    /// The rows that the sentence quotes after its inputs.
    pub promised: Vec<EvidenceRow>,
}

/// A part of an instruction.
#[derive(Debug)]
pub(crate) enum Input<'a> {
    /// A key, and how often to press it.
    Repeat(Key, u8),
    /// A key to press repeatedly until this row appears in a pane.
    Until(Key, EvidenceRow),
    /// A command line without its colon.
    Command(&'a str),
}

/// A part of an instruction that has none of the forms of an [`Input`].
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot play `{0}`: write KEY, KEY twice, KEY N times, KEY until \"TEXT\" appears, or type \":COMMAND\", \
     and join these with \", then\""
)]
pub(crate) struct InvalidInput(String);

/// Returns the instructions in a paragraph.
pub(crate) fn instructions(text: &str) -> Result<Vec<Instruction<'_>>, InvalidInput> {
    text.match_indices(START).map(|(at, _)| Instruction::parse(before(&text[at..], &["."]))).collect()
}

impl<'a> Instruction<'a> {
    fn parse(sentence: &'a str) -> Result<Self, InvalidInput> {
        let body = &sentence[START.len()..];
        let keys = before(body, &[":", " to "]);
        let inputs = keys.split(", then ").map(|it| input(it).ok_or_else(|| InvalidInput(it.to_owned())));
        let promised = body[keys.len()..].split('"').skip(1).step_by(2).map(EvidenceRow::new).collect();
        Ok(Self { sentence, inputs: inputs.collect::<Result<_, _>>()?, promised })
    }
}

fn input(text: &str) -> Option<Input<'_>> {
    if let Some(line) = text.strip_prefix("type \":") {
        return line.strip_suffix('"').map(Input::Command);
    }
    let (key, rest) = text.split_once(' ').unwrap_or((text, ""));
    let key = Key::parse(key).ok()?;
    Some(match (rest, rest.strip_prefix("until \"")) {
        ("", _) => Input::Repeat(key, 1),
        ("twice", _) => Input::Repeat(key, 2),
        (_, Some(row)) => Input::Until(key, EvidenceRow::new(row.strip_suffix("\" appears")?)),
        (_, None) => Input::Repeat(key, rest.strip_suffix(" times")?.parse().ok()?),
    })
}

/// Returns the text up to the first of `ends` that is not in quotes.
fn before<'a>(text: &'a str, ends: &[&str]) -> &'a str {
    let mut is_quoted = false;
    for (at, character) in text.char_indices() {
        is_quoted ^= character == '"';
        if !is_quoted && ends.iter().any(|end| text[at..].starts_with(end)) {
            return &text[..at];
        }
    }
    text
}
