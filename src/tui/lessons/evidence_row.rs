//! The row of a pane that shows the answer to a question.

/// Identifies a row by a part of its text. Any run of spaces counts as one, so the widths of columns do not matter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvidenceRow(String);

impl EvidenceRow {
    pub(crate) fn new(text: &str) -> Self {
        Self(text.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Returns the text that the row contains.
    pub fn text(&self) -> &str {
        &self.0
    }

    pub(crate) fn matches(&self, row: &str) -> bool {
        Self::new(row).0.contains(&self.0)
    }
}
