//! Formats the rollouts of a what-if report as JSON.

use serde_json::{Value, json};

use crate::document::Detail;
use crate::json::rejections;
use crate::rollout::text::{reason, reasons, state};
use crate::rollout::{PendingPods, Replicas, Rollout};

/// Returns the rollouts as a JSON array.
pub(super) fn document(rollouts: &[Rollout]) -> Value {
    let pending = |PendingPods { pods, is_updated, causes }: &PendingPods| {
        json!({
            "pods": pods.iter().map(ToString::to_string).collect::<Vec<_>>(),
            "updated": is_updated,
            "cause": causes.cause().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
            "schedulerMessage": causes.message,
        })
    };

    let document = |rollout: &Rollout| {
        let Replicas { desired, updated, available, updated_available, old } = rollout.replicas;
        json!({
            "namespace": &*rollout.workload.key.namespace,
            "workload": rollout.workload.to_string(),
            "state": state(rollout),
            "reason": reason(rollout).0,
            "messages": reasons(rollout, Detail::Full),
            "replicas": {
                "desired": desired, "updated": updated, "available": available,
                "updatedAvailable": updated_available, "old": old, "deleted": rollout.n_replaced,
            },
            "pending": rollout.pending.iter().map(pending).collect::<Vec<_>>(),
            "rejected": rejections::documents(rollout.rejection.as_slice()).pop(),
            "exceededDeadlineSeconds": rollout.exceeded_deadline.map(|deadline| deadline.as_secs()),
        })
    };

    rollouts.iter().map(document).collect()
}
