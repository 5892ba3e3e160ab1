//! Redacts a cluster dump with the rules and pseudonyms of recordings.
//!
//! A dump also has objects for admission and the simulated controllers, and the messages of the cluster's scheduler.
//! The parts of those that schedscope interprets are preserved.

use serde_json::Value;

use schedscope_api::autoscaling::labels::{CAPACITY_TYPE, POOL_LABELS};
use schedscope_api::autoscaling::{self, STATUS_CONFIG_MAP, Status};
use schedscope_api::control_plane::Component;
use schedscope_api::dump::removed_facts;
use schedscope_api::dump::{ClusterDump, DumpMetadata, ListOutcome, ResourceType};
use schedscope_api::lifecycle::{LifecycleMessage, time_in_event_name};
use schedscope_api::{Kind, Time};

use super::fields::{self, items};
use super::known;
use super::names::Names;

/// The information that remains in a redacted dump, in addition to [`super::REDACTION_NOTICE`].
pub const DUMP_REDACTION_NOTICE: &[&str] = &[
    "Kubernetes versions, and the keys of the annotations that custom plugins read",
    "the names of the control plane's components and namespaces, the keys of the labels that name node pools, the ordinals of StatefulSet pods, CronJob schedules and time zones, and the scheduler's messages apart from names",
];

/// The keys and names that have a meaning in a dump and do not identify a cluster. The annotations among them keep a
/// value that is a number.
const PUBLIC_NAMES: &[&str] = &[
    "batch.kubernetes.io/job-completion-index",
    "batch.kubernetes.io/job-index-failure-count",
    STATUS_CONFIG_MAP,
    "controller-revision-hash",
    "controller-uid",
    "controller.kubernetes.io/pod-deletion-cost",
    "deployment.kubernetes.io/desired-replicas",
    "deployment.kubernetes.io/max-replicas",
    "deployment.kubernetes.io/revision",
    "gke.io/default-scheduler",
    "gke.io/optimize-utilization-scheduler",
    "job-name",
    CAPACITY_TYPE,
    "karpenter.sh/initialized",
    "nodes",
    "kube-system",
    "pod-template-generation",
    "pod-template-hash",
    "rollout.argoproj.io/revision",
    "rollouts-pod-template-hash",
    "sandbox.schedscope.dev/provisioning-failures",
    removed_facts::APPLIED_REPLICAS,
    removed_facts::NO_READINESS_PROBE,
    "system-cluster-critical",
    "system-node-critical",
];

/// The words in the messages of kube-scheduler's plugins, in lower case. Any other word is treated as a name.
const MESSAGE_WORDS: &str = "a access affinity affinity/selector all allocate already an and annotation another anti \
    anti-affinity are available be being bind bound by cannot check claim claims class conflict constraints \
    controller could count create created csi deallocate declared deleted device devices did didn't disk do does \
    driver due eligible enough ephemeral exceed exist existing failed features for found free from gated gates group \
    had has have helpful immediate in in-use incoming installed insufficient is label many match max missing mode \
    more name no node node's nodeaffinity nodes nominated non-empty non-existent not of on one or persistent \
    persistentvolume persistentvolume's persistentvolumeclaim persistentvolumeclaims placement plugin pod pod's pods \
    ports potential preempting preemption preemptionpolicy=never pv pvc readwriteoncepod requested required \
    requirements resource resourceclaim resourceclaims rules s same satisfy schedule scheduling selector spread \
    still storage taint terminating that the to tolerate too topology unavailable unbound unsatisfied unschedulable \
    untolerated use using victims volume volumes waiting was were with yet zone";

/// Replaces every name, namespace, label, image and UID in a dump with a pseudonym. `annotations` are the keys that custom
/// plugins read, which are preserved.
///
/// # Errors
/// Returns an error if an object of the dump is not valid JSON.
pub fn redact_dump(dump: &ClusterDump, annotations: &[&str]) -> serde_json::Result<ClusterDump> {
    let mut names = Names::default();
    for name in PUBLIC_NAMES.iter().chain(&POOL_LABELS).chain(&autoscaling::NAMESPACES).chain(annotations) {
        names.preserve(name);
    }
    for (namespace, name) in static_pods() {
        names.preserve(namespace);
        names.preserve(name);
    }

    for item in dump.lists.iter().flat_map(|list| &list.items) {
        let object: Value = serde_json::from_str(item)?;
        collect_stateful_sets(&mut names, &object);
        if object["apiVersion"].as_str().is_some_and(|version| version.starts_with("resource.k8s.io/")) {
            names.attributes.add(&object);
        }
    }

    // Pseudonyms that are assigned as the words appear would exceed the length limit of label values.
    redact_with(&mut names, dump)?;
    names.shorten();
    redact_with(&mut names, dump)
}

/// Returns the namespaces and names by which the components of the control plane are recognized.
fn static_pods() -> impl Iterator<Item = (&'static str, &'static str)> {
    Component::ALL.into_iter().flat_map(|component| component.info().static_pods).copied()
}

/// Finds the StatefulSets, as objects or as owners.
fn collect_stateful_sets(names: &mut Names, value: &Value) {
    match value {
        Value::Object(fields) => {
            let name = fields.get("name").or_else(|| value.pointer("/metadata/name")).and_then(Value::as_str);
            if value["kind"] == "StatefulSet"
                && let Some(name) = name
            {
                names.preserve_ordinals(name);
            }
            for field in fields.values() {
                collect_stateful_sets(names, field);
            }
        }
        Value::Array(items) => {
            for item in items {
                collect_stateful_sets(names, item);
            }
        }
        _ => {}
    }
}

fn redact_with(names: &mut Names, dump: &ClusterDump) -> serde_json::Result<ClusterDump> {
    let mut redacted = dump.clone();
    metadata(names, &mut redacted.metadata);
    redacted.lists.iter_mut().for_each(|list| resource_type(names, &mut list.resource));
    for item in redacted.lists.iter_mut().flat_map(|list| &mut list.items) {
        let mut value = serde_json::from_str(item)?;
        object(names, &mut value)?;
        *item = value.to_string();
    }
    Ok(redacted)
}

fn resource_type(names: &mut Names, resource: &mut ResourceType) {
    if !known::is_kind(&resource.kind) {
        resource.resource = names.name(&resource.resource);
    }
    resource.kind = names.kind(&resource.kind);
    resource.api_version = names.api_version(&resource.api_version);
}

fn metadata(names: &mut Names, metadata: &mut DumpMetadata) {
    metadata.redacted = true;
    if let Some(version) = &mut metadata.server_version {
        *version = fields::version(names, version);
    }

    for resource in &mut metadata.resources {
        resource_type(names, &mut resource.resource);
        match &mut resource.outcome {
            ListOutcome::ListedInNamespace { namespace } => *namespace = names.name(namespace),
            ListOutcome::Failed { message } => *message = names.message(message),
            ListOutcome::Listed | ListOutcome::NotServed | ListOutcome::Forbidden => {}
        }
    }

    for scheduler in &mut metadata.schedulers {
        // The namespace decides whether the scheduler's settings are used.
        for key in std::iter::once(&mut scheduler.pod).chain(&mut scheduler.config_map) {
            *key = key.split('/').map(|part| names.name(part)).collect::<Vec<_>>().join("/");
        }
        if let Some(path) = scheduler.flags.get_mut("config") {
            *path = names.name(path);
        }
    }
}

fn object(names: &mut Names, object: &mut Value) -> serde_json::Result<()> {
    let kind = Kind::ALL.iter().copied().find(|kind| object["kind"] == kind.as_str());
    let verdict = scheduler_message(object).map(|text| redact_message(names, text));
    let lifecycle = lifecycle_message(names, object);
    let event_time = event_time_suffix(object);
    let data = object.get_mut("data").map(Value::take);
    let static_pod = static_pods().find(|(namespace, name)| {
        let node = object["spec"]["nodeName"].as_str().unwrap_or_default();
        object["metadata"]["namespace"] == *namespace
            && object["metadata"]["name"] == format!("{name}-{node}")
    });

    // The Events of cluster-scoped objects are found only in this namespace.
    let is_cluster_event = object["metadata"]["namespace"] == "default"
        && object.get("involvedObject").is_some_and(|it| it.get("namespace").is_none());

    fields::fields(names, object, kind);

    // These parts have a meaning that the general rules do not preserve.
    if is_cluster_event {
        object["metadata"]["namespace"] = "default".into();
    }
    if let Some((_, name)) = static_pod
        && let Some(node) = object["spec"]["nodeName"].as_str()
    {
        object["metadata"]["name"] = format!("{name}-{node}").into();
    }
    if let Some(text) = scheduler_message(object)
        && let Some(verdict) = verdict
    {
        *text = verdict;
    }
    if let Some(message) = lifecycle {
        object["message"] = message.into();
    }
    if let Some(suffix) = event_time
        && let Some(Value::String(name)) = object.pointer_mut("/metadata/name")
    {
        name.push_str(&suffix);
    }

    redact_data(names, object, data)
}

/// Returns the redacted message of an Event that is a step in the life of a pod.
fn lifecycle_message(names: &mut Names, event: &Value) -> Option<String> {
    let message = LifecycleMessage::parse(event["reason"].as_str()?, event["message"].as_str()?)?;
    Some(message.with_names(|name, is_uid| if is_uid { names.uid(name) } else { names.name(name) }))
}

/// Returns the end of the name of an Event if it is the time of the Event, which no other field has as precisely.
fn event_time_suffix(event: &Value) -> Option<String> {
    let second = Time::parse_rfc3339(event["lastTimestamp"].as_str()?)?;
    let precise = time_in_event_name(event["metadata"]["name"].as_str()?, second)?;
    Some(format!(".{:x}", precise.as_nanos()))
}

/// Redacts the `data` that was taken from `object` and puts it back.
///
/// A ConfigMap of a dump holds the status of cluster-autoscaler or a scheduler configuration, as JSON.
fn redact_data(names: &mut Names, object: &mut Value, data: Option<Value>) -> serde_json::Result<()> {
    if object["metadata"]["name"] == STATUS_CONFIG_MAP
        && let Some(text) = data.as_ref().and_then(|data| data["status"].as_str())
    {
        let mut status: Status = serde_json::from_str(text)?;
        status.remove_messages();
        for name in status.names_mut() {
            *name = names.name(name);
        }
        object["data"]["status"] = serde_json::to_string(&status)?.into();
    } else if let Some(Value::Object(files)) = data {
        for (name, text) in files {
            let mut configuration = serde_json::from_str(text.as_str().unwrap_or_default())?;
            fields::configuration(names, &mut configuration);
            object["data"][names.name(&name)] = configuration.to_string().into();
        }
    }
    Ok(())
}

/// Returns the message of a `FailedScheduling` Event or of a pod's `PodScheduled` condition.
fn scheduler_message(object: &mut Value) -> Option<&mut String> {
    let holder = if object["reason"] == "FailedScheduling" {
        object
    } else {
        items(object.get_mut("status")?, "conditions")
            .find(|condition| condition["type"] == "PodScheduled")?
    };
    match holder.get_mut("message")? {
        Value::String(text) => Some(text),
        _ => None,
    }
}

/// Redacts the names in a message of the scheduler, so that it still compares equal to the simulated one.
fn redact_message(names: &mut Names, message: &str) -> String {
    let is_delimiter = |c: char| c.is_whitespace() || ",:()[]{}\"".contains(c);
    let mut redacted = String::new();
    let mut is_quoted = false;
    let mut is_taint = false;
    let mut previous = "";

    for piece in message.split_inclusive(is_delimiter) {
        let word = piece.trim_end_matches(is_delimiter).trim_end_matches('.');
        let is_count = word.split('/').all(|number| number.parse::<u16>().is_ok());
        let is_keyword = MESSAGE_WORDS.split_ascii_whitespace().any(|it| it.eq_ignore_ascii_case(word));

        redacted += &match word {
            "" => String::new(),
            _ if is_taint && piece.ends_with(':') => names.label_key(word),
            _ if is_taint => names.label_value(previous, word),
            _ if is_quoted => names.name(word),
            _ if previous == "Insufficient" => names.resource(word),
            _ if is_count || is_keyword => word.to_owned(),
            _ => names.name(word),
        };
        redacted += piece.get(word.len()..).unwrap_or_default();

        is_quoted ^= piece.ends_with('"');
        is_taint = piece.ends_with('{') || is_taint && !piece.ends_with('}');
        if !word.is_empty() {
            previous = word;
        }
    }
    redacted
}

#[cfg(test)]
mod tests {
    use schedscope_api::dump::ObjectList;
    use serde_json::json;

    use super::*;

    fn redacted<const N: usize>(objects: [Value; N]) -> [Value; N] {
        let items = objects.map(|object| object.to_string()).into();
        let lists = vec![ObjectList { resource: ResourceType::new("v1", "", ""), items }];
        let dump = redact_dump(&ClusterDump { lists, ..ClusterDump::default() }, &[]).unwrap();
        std::array::from_fn(|index| serde_json::from_str(&dump.lists[0].items[index]).unwrap())
    }

    #[test]
    fn scheduler_message_keeps_its_words_and_gets_the_pseudonyms_of_the_objects() {
        let message = |resource: &str, key: &str, value: &str, claim: &str| {
            format!(
                "0/12 nodes are available: 1 Insufficient cpu, 2 Insufficient {resource}, 4 node(s) had untolerated \
                 taint {{{key}: {value}}}, 5 node(s) didn't match Pod's node affinity/selector, \
                 persistentvolumeclaim \"{claim}\" not found. preemption: 0/12 nodes are available: 12 No preemption \
                 victims found for incoming pod."
            )
        };
        let original = message("acme.io/gpu", "acme.io/team", "storage", "volume");
        let [node, claim, event, pod] = redacted([
            json!({"kind": "Node", "spec": {"taints": [{"key": "acme.io/team", "value": "storage"}]},
                   "status": {"allocatable": {"acme.io/gpu": "1"}}}),
            json!({"kind": "PersistentVolumeClaim", "metadata": {"name": "volume"}}),
            json!({"kind": "Event", "reason": "FailedScheduling", "message": original}),
            json!({"kind": "Pod", "status": {"conditions": [{"type": "PodScheduled", "message": original}]}}),
        ]);
        let resource = node["status"]["allocatable"].as_object().unwrap().keys().next().unwrap();
        let taint = &node["spec"]["taints"][0];
        let [key, value, claim] =
            [&taint["key"], &taint["value"], &claim["metadata"]["name"]].map(|it| it.as_str().unwrap());
        let expected = message(resource, key, value, claim);
        assert!(!expected.contains("acme") && value != "storage" && claim != "volume", "{expected}");
        assert_eq!(event["message"], expected);
        assert_eq!(pod["status"]["conditions"][0]["message"], expected);
    }

    #[test]
    fn stateful_set_pods_and_claims_keep_their_ordinals_but_other_numbers_are_replaced() {
        let [set, pod, claim, node] = redacted([
            json!({"kind": "StatefulSet", "metadata": {"name": "shop-db"}}),
            json!({"kind": "Pod", "metadata": {"name": "shop-db-12"}}),
            json!({"kind": "PersistentVolumeClaim", "metadata": {"name": "data-shop-db-12"}}),
            json!({"kind": "Node", "metadata": {"name": "ip-10-12"}}),
        ])
        .map(|object| object["metadata"]["name"].as_str().unwrap().to_owned());
        assert_eq!(pod, format!("{set}-12"));
        assert!(claim.ends_with(&format!("-{pod}")), "{claim}");
        assert!(!node.contains(|c: char| c.is_ascii_digit()), "{node}");
    }

    #[test]
    fn quotas_limits_and_overheads_refer_to_the_pseudonyms_of_resources_and_classes() {
        let [class, limits, runtime, quota] = redacted([
            json!({"kind": "StorageClass", "metadata": {
                "name": "gold", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"},
            }}),
            json!({"kind": "LimitRange", "spec": {"limits": [{"type": "Pod", "max": {"acme.io/gpu": "2"}}]}}),
            json!({"kind": "RuntimeClass", "overhead": {"podFixed": {"acme.io/gpu": "2"}}}),
            json!({"kind": "ResourceQuota", "spec": {"hard": {
                "requests.acme.io/gpu": "4", "limits.cpu": "8", "count/pods": "9",
                "gold.storageclass.storage.k8s.io/requests.storage": "1Gi",
            }}}),
        ]);
        assert_eq!(
            class["metadata"]["annotations"],
            json!({"storageclass.kubernetes.io/is-default-class": "true"})
        );
        let max = &limits["spec"]["limits"][0]["max"];
        let gpu = max.as_object().unwrap().keys().next().unwrap();
        assert!(!gpu.contains("acme") && max[gpu] == "2", "{max}");
        assert_eq!(&runtime["overhead"]["podFixed"], max);
        let storage = format!(
            "{}.storageclass.storage.k8s.io/requests.storage",
            class["metadata"]["name"].as_str().unwrap()
        );
        let expected =
            json!({(format!("requests.{gpu}")): "4", "limits.cpu": "8", "count/pods": "9", (storage): "1Gi"});
        assert_eq!(quota["spec"]["hard"], expected);
    }

    #[test]
    fn versions_keep_only_their_numbers_and_the_mark_of_a_distribution() {
        for (version, expected) in [
            ("v1.35.1-zorg.4", "v1.35.1"),
            ("v1.34.1+zorg", "v1.34.1"),
            ("v1.35.2-gke.1200-zorg", "v1.35.2-gke"),
        ] {
            let [node] =
                redacted([json!({"kind": "Node", "status": {"nodeInfo": {"kubeletVersion": version}}})]);
            assert_eq!(node["status"]["nodeInfo"]["kubeletVersion"], expected);
            let mut dump = ClusterDump::default();
            dump.metadata.server_version = Some(version.to_owned());
            assert_eq!(redact_dump(&dump, &[]).unwrap().metadata.server_version.as_deref(), Some(expected));
        }
    }
}
