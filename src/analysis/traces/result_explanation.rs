//! The explanation of one plugin's result for one node.

use schedscope_scheduler::framework::Code;

/// Why a plugin returns Skip, unless it describes that itself.
pub(super) const NOT_APPLICABLE: &str = "it does not apply to this pod";

/// The explanation of a plugin's Filter result or score.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResultExplanation {
    /// The plugin's status code, or `None` if the plugin did not run.
    pub code: Option<Code>,
    /// The result in one or two sentences.
    pub sentence: String,
    /// The calculation behind the result, line by line. Empty if it cannot be reconstructed reliably.
    pub arithmetic: Vec<String>,
    /// What would change the result.
    pub hint: Option<String>,
    /// Whether the sentence only repeats the status, so that the reason is in the calculation.
    pub(super) repeats_status: bool,
}

impl ResultExplanation {
    pub(super) fn new(code: Code, sentence: impl Into<String>) -> Self {
        Self {
            code: Some(code),
            sentence: sentence.into(),
            arithmetic: Vec::new(),
            hint: None,
            repeats_status: false,
        }
    }

    pub(super) fn not_called(sentence: impl Into<String>) -> Self {
        Self {
            code: None,
            sentence: sentence.into(),
            arithmetic: Vec::new(),
            hint: None,
            repeats_status: false,
        }
    }

    pub(super) fn skipped(sentence: String) -> Self {
        Self::new(Code::Skip, sentence)
    }

    pub(super) fn with_arithmetic(self, arithmetic: Vec<String>) -> Self {
        Self { arithmetic, ..self }
    }

    /// Returns the reason for the result with its values, in as few words as there are.
    pub fn reason(&self) -> String {
        if self.repeats_status && !self.arithmetic.is_empty() {
            format!("{}.", self.arithmetic.join("; "))
        } else {
            self.sentence.clone()
        }
    }

    /// Returns the sentence followed by the hint.
    pub fn text(&self) -> String {
        match &self.hint {
            Some(hint) => format!("{} {hint}", self.sentence),
            None => self.sentence.clone(),
        }
    }
}
