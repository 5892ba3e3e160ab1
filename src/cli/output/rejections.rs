//! Formats the pods and claims that admission rejected.

use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::store::{CreateRejection, CreateRejections};
use serde_json::{Value, json};

/// Maximum number of rejections that are listed after loading.
const MAX_NOTES: usize = 10;

/// Returns the notices about the objects of the input that admission rejected.
pub(crate) fn notes(rejections: &CreateRejections) -> Vec<String> {
    let note = |rejection| format!("rejected by admission: {rejection}");
    let mut notes: Vec<String> = rejections.iter().take(MAX_NOTES).map(note).collect();
    if let n @ 1.. = rejections.iter().skip(MAX_NOTES).count() {
        notes.push(format!("rejected by admission: {n} more"));
    }
    notes
}

/// Returns the rejections as JSON.
pub(crate) fn documents(rejections: &[CreateRejection]) -> Vec<Value> {
    let document = |rejection: &CreateRejection| {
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
