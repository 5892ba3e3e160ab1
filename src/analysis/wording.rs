//! The phrases that every report shares: counts, lists, amounts and selectors.

use schedscope_api::Quantity;
use schedscope_scheduler::framework::resource::names;
pub use schedscope_scheduler::framework::wording::amount;
pub(crate) use schedscope_scheduler::framework::wording::amount::Scale;
pub use schedscope_scheduler::framework::wording::text::{counted, first_and_more, listed};
pub(crate) use schedscope_scheduler::framework::wording::{selectors, text};
pub(crate) use schedscope_scheduler::plugins::helper::demands::amount_of;

/// Returns a sentence as it is written after a colon. Names of kinds and plugins keep their case, and so does
/// kube-scheduler's "Insufficient", which users search for.
pub fn as_clause(sentence: &str) -> String {
    let word = sentence.split([' ', ',']).next().unwrap_or_default();
    if matches!(word, "Insufficient" | "Karpenter") || word.chars().skip(1).any(|c| !c.is_ascii_lowercase()) {
        return sentence.to_owned();
    }
    let mut chars = sentence.chars();
    chars.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(chars).collect()
}

/// Formats a request exactly, and CPU in cores, as the causes do.
pub(crate) fn request_text(resource: &str, request: Quantity) -> String {
    if resource == names::CPU { amount::cores(request.milli_value()) } else { request.to_string() }
}
