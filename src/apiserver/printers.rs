//! The columns of `kubectl get` for each kind.
//!
//! Titles, order and cell values follow `pkg/printers/internalversion/printers.go` of Kubernetes v1.36. Other
//! kinds show only their name and creation time.

use serde_json::Value;

use schedscope_api::Time;
use schedscope_api::time::format_age;
use schedscope_sandbox::store::resources::ResourceId;

use crate::table::age;

/// A value with the definition of its column.
#[derive(Clone, Debug)]
pub(super) struct Cell {
    pub(super) title: &'static str,
    /// The column's OpenAPI type.
    pub(super) type_: &'static str,
    /// Whether the column appears only with `-o wide`.
    pub(super) is_wide: bool,
    pub(super) value: Value,
}

fn text(title: &'static str, value: impl Into<Value>) -> Cell {
    Cell { title, type_: "string", is_wide: false, value: value.into() }
}

fn number(title: &'static str, value: impl Into<Value>) -> Cell {
    Cell { type_: "integer", ..text(title, value) }
}

fn boolean(title: &'static str, value: bool) -> Cell {
    Cell { type_: "boolean", ..text(title, value) }
}

fn wide(title: &'static str, value: impl Into<Value>) -> Cell {
    Cell { is_wide: true, ..text(title, value) }
}

/// Reads fields of a JSON value by JSON pointer.
struct Fields<'a>(&'a Value);

impl Fields<'_> {
    fn get(&self, pointer: &str) -> Option<&Value> {
        self.0.pointer(pointer).filter(|value| !value.is_null())
    }

    /// Returns a scalar field as a string, or an empty string if it is missing.
    fn text(&self, pointer: &str) -> String {
        scalar(self.get(pointer)).unwrap_or_default()
    }

    /// Returns a scalar field as a string, or the given default if it is missing or empty.
    fn or(&self, pointer: &str, default: &str) -> String {
        scalar(self.get(pointer)).filter(|text| !text.is_empty()).unwrap_or_else(|| default.to_owned())
    }

    fn number(&self, pointer: &str) -> i64 {
        self.get(pointer).and_then(Value::as_i64).unwrap_or_default()
    }

    fn flag(&self, pointer: &str) -> bool {
        self.get(pointer).and_then(Value::as_bool).unwrap_or_default()
    }

    fn list(&self, pointer: &str) -> &[Value] {
        self.get(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    fn is_terminating(&self) -> bool {
        self.get("/metadata/deletionTimestamp").is_some()
    }

    fn has_condition(&self, type_: &str, field: &str, value: &str) -> bool {
        self.list("/status/conditions")
            .iter()
            .any(|condition| condition["type"] == type_ && condition[field] == value)
    }

    fn n_fields(&self, pointer: &str) -> usize {
        self.get(pointer).and_then(Value::as_object).map_or(0, serde_json::Map::len)
    }
}

fn scalar(value: Option<&Value>) -> Option<String> {
    match value? {
        Value::String(text) => Some(text.clone()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
        value => Some(value.to_string()),
    }
}

pub(super) fn cells(id: ResourceId, object: &Value, now: Time) -> Vec<Cell> {
    let fields = &Fields(object);
    let name = text("Name", fields.text("/metadata/name"));
    let created = text("Age", age(fields.get("/metadata/creationTimestamp"), now));

    let count = |title, pointer| number(title, fields.number(pointer));
    let n_ready = || fields.number("/status/readyReplicas");
    let ready = || text("Ready", format!("{}/{}", n_ready(), fields.number("/spec/replicas")));
    let with_template = |cells: Vec<Cell>, spec: &str| {
        let mut cells = [cells, template(fields, spec)].concat();
        cells.push(wide("Selector", selector(fields, &format!("{spec}/selector"))));
        cells
    };

    match id.get().kind {
        "Pod" => pod(fields, name, created),
        "Node" => node(fields, name, created),
        "Namespace" => vec![name, text("Status", fields.or("/status/phase", "Active")), created],
        "Deployment" => {
            let updated = count("Up-to-date", "/status/updatedReplicas");
            let available = count("Available", "/status/availableReplicas");
            with_template(vec![name, ready(), updated, available, created], "/spec")
        }
        "ReplicaSet" | "ReplicationController" => {
            let desired = count("Desired", "/spec/replicas");
            let current = count("Current", "/status/replicas");
            with_template(vec![name, desired, current, number("Ready", n_ready()), created], "/spec")
        }
        "StatefulSet" => [vec![name, ready(), created], template(fields, "/spec")].concat(),
        "DaemonSet" => {
            let cells = vec![
                name,
                count("Desired", "/status/desiredNumberScheduled"),
                count("Current", "/status/currentNumberScheduled"),
                count("Ready", "/status/numberReady"),
                count("Up-to-date", "/status/updatedNumberScheduled"),
                count("Available", "/status/numberAvailable"),
                text("Node Selector", pairs(fields.get("/spec/template/spec/nodeSelector"))),
                created,
            ];
            with_template(cells, "/spec")
        }
        "Job" => with_template(job(fields, name, created, now), "/spec"),
        "CronJob" => {
            let last = fields.get("/status/lastScheduleTime");
            let cells = vec![
                name,
                text("Schedule", fields.text("/spec/schedule")),
                text("Timezone", fields.or("/spec/timeZone", "<none>")),
                boolean("Suspend", fields.flag("/spec/suspend")),
                number("Active", fields.list("/status/active").len()),
                text("Last Schedule", if last.is_none() { "<none>".to_owned() } else { age(last, now) }),
                created,
            ];
            with_template(cells, "/spec/jobTemplate/spec")
        }
        "PodDisruptionBudget" => vec![
            name,
            text("Min Available", fields.or("/spec/minAvailable", "N/A")),
            text("Max Unavailable", fields.or("/spec/maxUnavailable", "N/A")),
            count("Allowed Disruptions", "/status/disruptionsAllowed"),
            created,
        ],
        "PersistentVolume" => volume(fields, name, created),
        "PersistentVolumeClaim" => volume_claim(fields, name, created),
        "StorageClass" => storage_class(fields, created),
        "Service" => service(fields, name, created),
        "Event" => event(fields, name, now),
        "ConfigMap" => {
            vec![name, number("Data", fields.n_fields("/data") + fields.n_fields("/binaryData")), created]
        }
        "Secret" => vec![
            name,
            text("Type", fields.or("/type", "Opaque")),
            number("Data", fields.n_fields("/data")),
            created,
        ],
        "ServiceAccount" => vec![name, number("Secrets", fields.list("/secrets").len()), created],
        "Lease" => vec![name, text("Holder", fields.text("/spec/holderIdentity")), created],
        "PriorityClass" => vec![
            name,
            count("Value", "/value"),
            boolean("Global-Default", fields.flag("/globalDefault")),
            created,
            text("PreemptionPolicy", fields.or("/preemptionPolicy", "PreemptLowerPriority")),
        ],
        "RuntimeClass" => vec![name, text("Handler", fields.text("/handler")), created],
        "ResourceQuota" => vec![
            name,
            text("Request", quota_usage(fields, false)),
            text("Limit", quota_usage(fields, true)),
            created,
        ],
        "CSINode" => vec![name, number("Drivers", fields.list("/spec/drivers").len()), created],
        "ResourceClaim" => vec![name, text("State", claim_state(fields)), created],
        "ResourceSlice" => vec![
            name,
            text("Node", fields.or("/spec/nodeName", "<unset>")),
            text("Driver", fields.text("/spec/driver")),
            text("Pool", fields.text("/spec/pool/name")),
            created,
        ],
        "DeviceTaintRule" => vec![
            name,
            text("Key", fields.text("/spec/taint/key")),
            text("Value", fields.text("/spec/taint/value")),
            text("Effect", fields.text("/spec/taint/effect")),
            text("TimeAdded", fields.text("/spec/taint/timeAdded")),
            created,
        ],
        "ResourceClaimTemplate" | "DeviceClass" => vec![name, created],
        _ => vec![name, text("Created At", fields.text("/metadata/creationTimestamp"))],
    }
}

fn volume(fields: &Fields<'_>, name: Cell, created: Cell) -> Vec<Cell> {
    let claim = [fields.text("/spec/claimRef/namespace"), fields.text("/spec/claimRef/name")];
    vec![
        name,
        text("Capacity", fields.text("/spec/capacity/storage")),
        text("Access Modes", access_modes(fields.list("/spec/accessModes"))),
        text("Reclaim Policy", fields.or("/spec/persistentVolumeReclaimPolicy", "Retain")),
        text("Status", phase(fields, "Available")),
        text("Claim", if claim[1].is_empty() { String::new() } else { claim.join("/") }),
        text("StorageClass", fields.text("/spec/storageClassName")),
        text("VolumeAttributesClass", fields.or("/spec/volumeAttributesClassName", "<unset>")),
        text("Reason", fields.text("/status/reason")),
        created,
        wide("VolumeMode", fields.or("/spec/volumeMode", "Filesystem")),
    ]
}

fn volume_claim(fields: &Fields<'_>, name: Cell, created: Cell) -> Vec<Cell> {
    vec![
        name,
        text("Status", phase(fields, "Pending")),
        text("Volume", fields.text("/spec/volumeName")),
        text("Capacity", fields.text("/status/capacity/storage")),
        text("Access Modes", access_modes(fields.list("/status/accessModes"))),
        text("StorageClass", fields.text("/spec/storageClassName")),
        text("VolumeAttributesClass", fields.or("/spec/volumeAttributesClassName", "<unset>")),
        created,
        wide("VolumeMode", fields.or("/spec/volumeMode", "Filesystem")),
    ]
}

fn storage_class(fields: &Fields<'_>, created: Cell) -> Vec<Cell> {
    let is_default =
        fields.0["metadata"]["annotations"]["storageclass.kubernetes.io/is-default-class"] == "true";
    vec![
        text("Name", fields.text("/metadata/name") + if is_default { " (default)" } else { "" }),
        text("Provisioner", fields.text("/provisioner")),
        text("ReclaimPolicy", fields.or("/reclaimPolicy", "Delete")),
        text("VolumeBindingMode", fields.or("/volumeBindingMode", "Immediate")),
        boolean("AllowVolumeExpansion", fields.flag("/allowVolumeExpansion")),
        created,
    ]
}

fn pod(fields: &Fields<'_>, name: Cell, created: Cell) -> Vec<Cell> {
    let statuses = fields.list("/status/containerStatuses");
    let n_ready = if fields.has_condition("Ready", "status", "True") {
        // The simulated kubelet reports readiness only for the whole pod.
        fields.list("/spec/containers").len()
    } else {
        statuses.iter().filter(|status| status["ready"] == true).count()
    };
    let restarts: i64 = statuses.iter().filter_map(|status| status["restartCount"].as_i64()).sum();
    let n_gates = fields.list("/spec/readinessGates").len();

    vec![
        name,
        text("Ready", format!("{n_ready}/{}", fields.list("/spec/containers").len())),
        text("Status", pod_status(fields)),
        text("Restarts", restarts.to_string()),
        created,
        wide("IP", fields.or("/status/podIP", "<none>")),
        wide("Node", fields.or("/spec/nodeName", "<none>")),
        wide("Nominated Node", fields.or("/status/nominatedNodeName", "<none>")),
        wide("Readiness Gates", if n_gates == 0 { "<none>".to_owned() } else { format!("0/{n_gates}") }),
    ]
}

/// Returns the value of a pod's STATUS column.
fn pod_status(fields: &Fields<'_>) -> String {
    if fields.is_terminating() {
        return "Terminating".to_owned();
    }
    if fields.has_condition("PodScheduled", "reason", "SchedulingGated") {
        return "SchedulingGated".to_owned();
    }
    let container_reason = fields.list("/status/containerStatuses").iter().find_map(|status| {
        let reasons =
            ["/state/waiting/reason", "/state/terminated/reason"].map(|pointer| Fields(status).text(pointer));
        reasons.into_iter().find(|reason| !reason.is_empty())
    });
    container_reason.unwrap_or_else(|| fields.or("/status/reason", &fields.or("/status/phase", "Pending")))
}

fn node(fields: &Fields<'_>, name: Cell, created: Cell) -> Vec<Cell> {
    let ready = fields.list("/status/conditions").iter().find(|condition| condition["type"] == "Ready");
    // As elsewhere in the sandbox, a node without a Ready condition counts as ready.
    let is_ready = ready.is_none_or(|condition| condition["status"] == "True");
    let mut status = if is_ready { "Ready" } else { "NotReady" }.to_owned();
    if fields.flag("/spec/unschedulable") {
        status.push_str(",SchedulingDisabled");
    }

    let labels = fields.get("/metadata/labels").and_then(Value::as_object).into_iter().flatten();
    let roles = labels.filter_map(|(label, value)| match label.as_str() {
        "kubernetes.io/role" => value.as_str(),
        label => label.strip_prefix("node-role.kubernetes.io/"),
    });
    let mut roles: Vec<String> = roles.filter(|role| !role.is_empty()).map(str::to_owned).collect();
    roles.sort_unstable();

    let address = |type_: &str| {
        let addresses = fields.list("/status/addresses").iter();
        let found =
            addresses.filter(|address| address["type"] == type_).find_map(|it| it["address"].as_str());
        found.unwrap_or("<none>").to_owned()
    };
    let info = |field: &str| fields.or(&format!("/status/nodeInfo/{field}"), "<unknown>");

    vec![
        name,
        text("Status", status),
        text("Roles", join_or_none(&roles)),
        created,
        text("Version", fields.text("/status/nodeInfo/kubeletVersion")),
        wide("Internal-IP", address("InternalIP")),
        wide("External-IP", address("ExternalIP")),
        wide("OS-Image", info("osImage")),
        wide("Kernel-Version", info("kernelVersion")),
        wide("Container-Runtime", info("containerRuntimeVersion")),
    ]
}

fn job(fields: &Fields<'_>, name: Cell, created: Cell, now: Time) -> Vec<Cell> {
    let first_true = |types: &[&'static str]| {
        types.iter().copied().find(|type_| fields.has_condition(type_, "status", "True"))
    };
    let status = first_true(&["Complete", "Failed"])
        .or_else(|| fields.is_terminating().then_some("Terminating"))
        .or_else(|| first_true(&["Suspended", "FailureTarget", "SuccessCriteriaMet"]))
        .unwrap_or("Running");

    let succeeded = fields.number("/status/succeeded");
    let completions = match (fields.get("/spec/completions"), fields.number("/spec/parallelism")) {
        (Some(completions), _) => format!("{succeeded}/{completions}"),
        (None, parallelism) if parallelism > 1 => format!("{succeeded}/1 of {parallelism}"),
        (None, _) => format!("{succeeded}/1"),
    };

    let time = |pointer: &str| fields.get(pointer).and_then(Value::as_str).and_then(Time::parse_rfc3339);
    let duration = time("/status/startTime").map_or_else(String::new, |start| {
        let end = time("/status/completionTime").unwrap_or(now);
        format_age(end.max(start) - start)
    });

    vec![name, text("Status", status), text("Completions", completions), text("Duration", duration), created]
}

fn service(fields: &Fields<'_>, name: Cell, created: Cell) -> Vec<Cell> {
    let port_text = |port: &Value| {
        let port = Fields(port);
        let node_port = scalar(port.get("/nodePort")).map(|port| format!(":{port}")).unwrap_or_default();
        format!("{}{node_port}/{}", port.text("/port"), port.or("/protocol", "TCP"))
    };
    let ports: Vec<String> = fields.list("/spec/ports").iter().map(port_text).collect();

    let type_ = fields.or("/spec/type", "ClusterIP");
    let external = match type_.as_str() {
        "LoadBalancer" => "<pending>".to_owned(),
        "ExternalName" => fields.or("/spec/externalName", "<none>"),
        _ => "<none>".to_owned(),
    };

    vec![
        name,
        text("Type", type_),
        text("Cluster-IP", fields.or("/spec/clusterIP", "<none>")),
        text("External-IP", external),
        text("Port(s)", join_or_none(&ports)),
        created,
        wide("Selector", pairs(fields.get("/spec/selector"))),
    ]
}

fn event(fields: &Fields<'_>, name: Cell, now: Time) -> Vec<Cell> {
    // Handles both core/v1 and events.k8s.io Events.
    let either = |core: &str, other: &str| fields.get(core).or_else(|| fields.get(other));
    let string = |core: &str, other: &str| scalar(either(core, other)).unwrap_or_default();

    let first = fields
        .get("/eventTime")
        .or_else(|| either("/firstTimestamp", "/deprecatedFirstTimestamp"))
        .or_else(|| fields.get("/metadata/creationTimestamp"));

    let count = fields.get("/series/count").or_else(|| either("/count", "/deprecatedCount"));
    let count = count.and_then(Value::as_i64).filter(|count| *count > 0).unwrap_or(1);
    let last = fields
        .get("/series/lastObservedTime")
        .or_else(|| either("/lastTimestamp", "/deprecatedLastTimestamp"))
        .or(first);
    let last = if count > 1 {
        format!("{} (x{count} over {})", age(last, now), age(first, now))
    } else {
        age(last, now)
    };

    let kind = string("/involvedObject/kind", "/regarding/kind").to_lowercase();
    let object = format!("{kind}/{}", string("/involvedObject/name", "/regarding/name"));

    let source = string("/reportingComponent", "/reportingController");
    let source =
        if source.is_empty() { string("/source/component", "/deprecatedSource/component") } else { source };

    vec![
        text("Last Seen", last),
        text("Type", fields.text("/type")),
        text("Reason", fields.text("/reason")),
        text("Object", object),
        wide("Subobject", string("/involvedObject/fieldPath", "/regarding/fieldPath")),
        wide("Source", source),
        text("Message", string("/message", "/note").trim()),
        wide("First Seen", age(first, now)),
        Cell { is_wide: true, ..number("Count", count) },
        Cell { is_wide: true, ..name },
    ]
}

/// Formats the usage of a quota's `limits.*` resources, or of all others, as in `pods: 1/10, requests.cpu: 1/4`.
fn quota_usage(fields: &Fields<'_>, is_limit: bool) -> String {
    let hard = fields.get("/status/hard").and_then(Value::as_object).into_iter().flatten();
    let entries = hard.filter(|(name, _)| name.starts_with("limits.") == is_limit).map(|(name, hard)| {
        let used = scalar(fields.get("/status/used").and_then(|used| used.get(name)));
        (name, format!("{name}: {}/{}", used.unwrap_or_default(), scalar(Some(hard)).unwrap_or_default()))
    });
    let mut entries: Vec<_> = entries.collect();
    entries.sort();
    entries.into_iter().map(|(_, entry)| entry).collect::<Vec<_>>().join(", ")
}

fn claim_state(fields: &Fields<'_>) -> String {
    let is_deleted = fields.is_terminating();
    let is_allocated = fields.get("/status/allocation").is_some();
    let states = [
        ("deleted", is_deleted),
        ("pending", !is_deleted && !is_allocated),
        ("allocated", is_allocated),
        ("reserved", is_allocated && !fields.list("/status/reservedFor").is_empty()),
    ];
    states.iter().filter_map(|(state, applies)| applies.then_some(*state)).collect::<Vec<_>>().join(",")
}

/// Returns the container names and images of the pod template in a workload's `spec`.
fn template(fields: &Fields<'_>, spec: &str) -> Vec<Cell> {
    let containers = fields.list(&format!("{spec}/template/spec/containers"));
    let joined = |field: &str| {
        let texts: Vec<&str> = containers.iter().filter_map(|container| container[field].as_str()).collect();
        texts.join(",")
    };
    vec![wide("Containers", joined("name")), wide("Images", joined("image"))]
}

fn selector(fields: &Fields<'_>, pointer: &str) -> String {
    let Some(selector) = fields.get(pointer) else { return "<none>".to_owned() };
    let has_parts = selector.get("matchLabels").is_some() || selector.get("matchExpressions").is_some();
    if !has_parts {
        return pairs(Some(selector));
    }

    let mut terms = Vec::new();
    if let Some(labels) = selector.get("matchLabels") {
        terms.push(pairs(Some(labels)));
    }
    for expression in selector["matchExpressions"].as_array().into_iter().flatten() {
        let texts = |field: &str| {
            let values = expression[field].as_array().into_iter().flatten().filter_map(Value::as_str);
            values.collect::<Vec<_>>().join(",")
        };
        let key = expression["key"].as_str().unwrap_or_default();
        terms.push(match expression["operator"].as_str().unwrap_or_default() {
            "In" => format!("{key} in ({})", texts("values")),
            "NotIn" => format!("{key} notin ({})", texts("values")),
            "DoesNotExist" => format!("!{key}"),
            _ => key.to_owned(),
        });
    }
    join_or_none(&terms)
}

/// Formats a map as `a=b,c=d`, sorted by key.
fn pairs(map: Option<&Value>) -> String {
    let entries = map.and_then(Value::as_object).into_iter().flatten();
    let mut pairs: Vec<String> =
        entries.map(|(key, value)| format!("{key}={}", value.as_str().unwrap_or_default())).collect();
    pairs.sort_unstable();
    join_or_none(&pairs)
}

fn access_modes(modes: &[Value]) -> String {
    let short = |mode: &Value| match mode.as_str().unwrap_or_default() {
        "ReadWriteOnce" => "RWO".to_owned(),
        "ReadOnlyMany" => "ROX".to_owned(),
        "ReadWriteMany" => "RWX".to_owned(),
        "ReadWriteOncePod" => "RWOP".to_owned(),
        other => other.to_owned(),
    };
    modes.iter().map(short).collect::<Vec<_>>().join(",")
}

fn phase(fields: &Fields<'_>, default: &str) -> String {
    if fields.is_terminating() { "Terminating".to_owned() } else { fields.or("/status/phase", default) }
}

fn join_or_none(items: &[String]) -> String {
    if items.is_empty() { "<none>".to_owned() } else { items.join(",") }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn row(group: &str, plural: &str, object: &Value) -> Vec<Value> {
        let now = Time::parse_rfc3339("2026-01-01T00:10:00Z").unwrap();
        let id = ResourceId::of(group, plural).unwrap();
        let row = cells(id, object, now);
        assert_eq!(row.len(), cells(id, &Value::Null, now).len(), "{plural}");
        row.into_iter().map(|cell| cell.value).collect()
    }

    #[test]
    fn every_row_has_as_many_cells_as_there_are_columns() {
        for id in ResourceId::all() {
            row(id.get().group, id.get().plural, &json!({"metadata": {"name": "x"}}));
        }
    }

    #[test]
    fn rows_match_kubectl() {
        let metadata = json!({"name": "x", "creationTimestamp": "2026-01-01T00:00:00Z"});
        let pod = json!({
            "metadata": metadata, "spec": {"nodeName": "n1", "containers": [{}, {}]},
            "status": {"phase": "Running", "containerStatuses": [{"ready": true, "restartCount": 2}]},
        });
        assert_eq!(
            row("", "pods", &pod),
            ["x", "1/2", "Running", "2", "10m", "<none>", "n1", "<none>", "<none>"].map(Value::from)
        );
        let node = json!({
            "metadata": {"name": "n1", "labels": {"node-role.kubernetes.io/worker": ""}},
            "spec": {"unschedulable": true},
            "status": {"conditions": [{"type": "Ready", "status": "True"}]},
        });
        assert_eq!(row("", "nodes", &node)[1..3], ["Ready,SchedulingDisabled", "worker"].map(Value::from));
        let event = json!({
            "metadata": {"name": "e"}, "eventTime": "2026-01-01T00:00:00.000000Z", "type": "Warning",
            "reason": "FailedScheduling", "involvedObject": {"kind": "Pod", "name": "x"}, "message": "0/1",
            "series": {"count": 3, "lastObservedTime": "2026-01-01T00:09:00.000000Z"},
        });
        let cells = row("", "events", &event);
        assert_eq!(cells[0], "60s (x3 over 10m)");
        assert_eq!(cells[3], "pod/x");
        let gated = json!({
            "metadata": metadata,
            "status": {"conditions": [{"type": "PodScheduled", "status": "False", "reason": "SchedulingGated"}]},
        });
        assert_eq!(row("", "pods", &gated)[2], "SchedulingGated");
    }
}
