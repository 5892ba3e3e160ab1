//! The `status.containerStatuses` of a running pod, from which clients such as k9s count its ready containers.
//!
//! A simulated kubelet reports only on the whole pod, and the scheduler reads no more. So the statuses are derived when a
//! pod is published, and are not stored.

use serde_json::{Value, json};

use schedscope_sandbox::store::unstructured::{array_at, string_at};

/// Marks a derived status, so that it is derived again after a client has written it back.
const ID_PREFIX: &str = "sandbox://";

/// Adds the statuses to a pod that runs, unless a dump or a client has supplied them.
pub(super) fn add(pod: &mut Value) {
    let is_reported = |status: &Value| !string_at(status, "/containerID").starts_with(ID_PREFIX);
    let has_own = array_at(pod, "/status/containerStatuses").iter().any(is_reported);
    if has_own || string_at(pod, "/status/phase") != "Running" {
        return;
    }

    // As elsewhere in the sandbox, a running pod without the condition counts as ready.
    let condition = array_at(pod, "/status/conditions").iter().find(|it| it["type"] == "Ready");
    let is_ready = condition.is_none_or(|it| it["status"] == "True");
    let started = pod.pointer("/status/startTime").or_else(|| pod.pointer("/metadata/creationTimestamp"));

    let status = |container: &Value| {
        let name = string_at(container, "/name");
        json!({
            "name": name, "image": string_at(container, "/image"), "imageID": "",
            "containerID": format!("{ID_PREFIX}{name}"),
            "ready": is_ready, "started": true, "restartCount": 0,
            "state": {"running": {"startedAt": started}},
        })
    };
    pod["status"]["containerStatuses"] = array_at(pod, "/spec/containers").iter().map(status).collect();
}
