//! Explains the calls to extenders, whose results appear in columns like those of plugins.

use schedscope_scheduler::framework::{Code, Status};
use schedscope_scheduler::trace::{CycleTrace, ExtenderTrace, FilterTrace, Phase};

use super::result_explanation::ResultExplanation;
use crate::wording::text::counted;

/// Returns the combined Filter result of the extenders for the nodes that they did not reject.
pub fn extenders_code(filter: &FilterTrace) -> Code {
    if filter.extenders.iter().any(|call| call.failure().is_some()) {
        Code::Error
    } else if filter.extenders.iter().all(ExtenderTrace::is_omitted) {
        Code::Skip
    } else {
        Code::Success
    }
}

/// Describes a call in one line: `http://x/ext: 3 nodes sent, 1 rejected`.
pub fn describe_extender_call(call: &ExtenderTrace) -> String {
    if call.is_omitted() {
        return format!("{}: not called", call.url);
    }

    let result = match (&call.error, call.rejected.len()) {
        (Some(error), _) => format!("failed: {error}"),
        (None, 0) => String::from("none rejected"),
        (None, n) => format!("{n} rejected"),
    };
    format!("{}: {} sent, {result}", call.url, counted(call.nodes.len(), "node"))
}

/// Explains the extenders' verdict on a node that passed the Filter plugins.
pub(super) fn filter_result(
    trace: &CycleTrace,
    filter: &FilterTrace,
    node: &str,
    rejection: Option<&Status>,
) -> ResultExplanation {
    let calls = || filter.extenders.iter().filter(|call| call.nodes.contains(node));
    let code = rejection.map_or_else(|| extenders_code(filter), Status::code);
    let sentence = match (rejection, code) {
        (Some(status), _) => {
            let rejecter = calls().find(|call| call.rejected.contains(node));
            let name = rejecter.map_or("An extender", |call| &*call.url);
            format!("{name} rejected the node after it passed the plugins: {}.", status.message())
        }
        (None, Code::Success) => String::from("No extender rejected the node."),
        (None, Code::Error) if trace.phases.failed() == Some(Phase::Filter) && filter.n_feasible() > 0 => {
            String::from("The call to an extender that is not ignorable failed.")
        }
        (None, Code::Error) => {
            String::from("The call to an ignorable extender failed, so the node stays feasible.")
        }
        (None, _) => String::from("No extender was called, so the node stays feasible."),
    };
    ResultExplanation::new(code, sentence).with_arithmetic(calls().map(describe_extender_call).collect())
}

/// Returns the lines that lead from an extender's response to its score on the scale of the plugins.
pub(super) fn score_lines(call: &ExtenderTrace, raw: i64, normalized: i64) -> Vec<String> {
    match &call.error {
        Some(_) => vec![describe_extender_call(call), String::from("without a response, it adds nothing")],
        None => vec![
            match raw {
                0 => format!("{} returned 0 of 10, or no score for this node", call.url),
                _ => format!("{} returned {raw} of 10", call.url),
            },
            format!("normalized: {raw} x 100 / 10 (MaxExtenderPriority) = {normalized}"),
        ],
    }
}
