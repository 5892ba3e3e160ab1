//! The JSON form of the pods and claims that admission rejected.

use schedscope_sandbox::store::CreateRejection;
use schedscope_sandbox::store::denial::Denial;
use serde_json::{Value, json};

/// Returns the rejections as JSON.
pub fn documents(rejections: &[CreateRejection]) -> Vec<Value> {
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
