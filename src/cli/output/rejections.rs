//! Formats the pods and claims that admission rejected.

use schedscope_analysis::explain::counted;
use schedscope_api::Kind;
use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::store::{Rejection, Rejections};
use serde_json::{Value, json};

/// Maximum number of rejections that are listed after loading.
const MAX_NOTES: usize = 10;

/// Returns the notices about the objects of the input that admission rejected.
pub(crate) fn notes(rejections: &Rejections) -> Vec<String> {
    let note = |rejection| format!("rejected by admission: {}", line(rejection));
    let mut notes: Vec<String> = rejections.iter().take(MAX_NOTES).map(note).collect();
    if let n @ 1.. = rejections.iter().skip(MAX_NOTES).count() {
        notes.push(format!("rejected by admission: {n} more"));
    }
    notes
}

/// Formats a rejection as one line, such as `Deployment shop/web: 2 pods not created: exceeded quota: ...`.
pub(crate) fn line(rejection: &Rejection) -> String {
    format!("{}: {}", rejection.workload, message(rejection))
}

/// Formats what is missing and why.
pub(crate) fn message(rejection: &Rejection) -> String {
    let Rejection { object, workload, count, error } = rejection;
    let kind = rejection.missing_kind();
    if *workload.kind == *kind.as_str() && object == workload {
        return error.to_string();
    }
    let noun = if kind == Kind::Pod { "pod" } else { "claim" };
    format!("{} not created: {}", counted(*count, noun), error.cause())
}

/// Returns the rejections as JSON.
pub(crate) fn documents(rejections: &[Rejection]) -> Vec<Value> {
    let document = |rejection: &Rejection| {
        json!({
            "kind": &*rejection.workload.kind,
            "name": rejection.workload.key.to_string(),
            "count": rejection.count,
            "message": rejection.error.cause(),
            "policy": rejection.error.denial().map(policy_document),
        })
    };
    rejections.iter().map(document).collect()
}

/// Returns the kind and name of the object whose policy is violated as JSON.
pub(crate) fn policy_document(denial: &Denial) -> Value {
    let (kind, key) = denial.policy();
    json!({"kind": kind, "name": key.to_string()})
}
