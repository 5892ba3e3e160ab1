//! Helpers for the explanations of plugins. A recomputed value is shown only if it agrees with the plugin's result.

use crate::framework::wording::text::counted;
use crate::framework::{Code, ExplainContext, MAX_NODE_SCORE};

/// Maximum number of volumes, claims or pods in a list.
pub(crate) const LISTED_MAX: usize = 12;

/// Returns the first lines, followed by a count of the omitted ones.
pub fn truncated(lines: impl ExactSizeIterator<Item = String>, noun: &str) -> Vec<String> {
    let count = lines.len();
    let mut first: Vec<String> = lines.take(LISTED_MAX).collect();
    if count > first.len() {
        first.push(format!("  and {} more", counted(count - first.len(), noun)));
    }
    first
}

/// Returns whether the recomputed result agrees with the plugin's: Success if `passes`, or else `otherwise`.
pub(crate) fn agrees_with_plugin(passes: bool, otherwise: Code, code: Code) -> bool {
    code == if passes { Code::Success } else { otherwise }
}

/// A scoring formula. Returns the raw score of the explained node and adds the lines of its calculation.
pub type Formula = fn(&ExplainContext<'_>, &mut Vec<String>) -> i64;

/// Returns the calculation of a formula, or no lines unless it gives `raw`: a profile can add terms that it lacks.
pub fn calculation(context: &ExplainContext<'_>, formula: Formula, raw: i64) -> Vec<String> {
    let mut lines = Vec::new();
    if formula(context, &mut lines) == raw { lines } else { Vec::new() }
}

/// Returns `part` of `whole` as a score.
pub fn scaled(part: i64, whole: i64) -> i64 {
    let value = i128::from(part) * i128::from(MAX_NODE_SCORE) / i128::from(whole.max(1));
    i64::try_from(value).unwrap_or(i64::MAX)
}
