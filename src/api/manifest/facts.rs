//! Reads facts about a cluster from value trees that are not decoded: Events, container states, timestamps,
//! versions and scheduler configurations.
//!
//! A field of an unexpected type counts as missing, because none of this affects scheduling.

use serde::Deserialize as _;

use super::decode::{DecodeError, Decoder};
use super::event::Events as _;
use super::item::{Autoscaler, Item, Timestamps};
use super::parts::split;
use super::tree::{Anchors, Builder, Node, entries, get, get_path, items, text, text_at};
use super::yaml::Yaml;
use super::{lifecycle, observations};
use crate::Str;
use crate::admission_policies::{BINDING, POLICY, PolicyObject, mentioned_fields};
use crate::conversion::api_group;
use crate::dump::{SchedulerPod, scheduler_flags};
use crate::finished_pod::is_start_error;
use crate::finished_pod::leading_name;
use crate::inventory::{FailureEvent, Lease, PodAutoscaler, SchedulingEvent, UnreadyContainer};
use crate::objects::Pod;
use crate::startup::{STARTUP_EVENT_REASONS, StartupError};
use crate::url::mask_urls;
use crate::{Duration, NamespacedName, Time, control_plane, webhooks};

const CONFIGURATION_KIND: &str = "KubeSchedulerConfiguration";

/// The fields of core/v1 and events.k8s.io/v1 Events that hold a time of occurrence.
const EVENT_TIMES: [&[&str]; 5] = [
    &["series", "lastObservedTime"],
    &["lastTimestamp"],
    &["deprecatedLastTimestamp"],
    &["eventTime"],
    &["firstTimestamp"],
];

/// The API version and kind of the objects that have `metadata.name` and all of the listed fields.
const SHAPES: [(&str, &str, &[&str]); 8] = [
    ("v1", "Node", &["status.nodeInfo.kubeletVersion", "status.capacity"]),
    ("v1", "Node", &["status.allocatable.pods"]),
    ("v1", "Pod", &["spec.containers", "status.phase"]),
    ("v1", "PersistentVolume", &["spec.persistentVolumeReclaimPolicy", "spec.capacity"]),
    ("v1", "PersistentVolumeClaim", &["spec.accessModes", "spec.resources.requests.storage", "status.phase"]),
    ("v1", "Event", &["involvedObject", "reason"]),
    ("storage.k8s.io/v1", "StorageClass", &["provisioner", "volumeBindingMode"]),
    ("policy/v1", "PodDisruptionBudget", &["status.disruptionsAllowed", "status.desiredHealthy"]),
];

/// Returns the API version and kind of an object that has none, if its fields belong to only one kind.
pub(super) fn infer_type(nodes: &[Node<'_>], root: usize) -> Option<(&'static str, &'static str)> {
    text_at(nodes, root, &["metadata", "name"])?;
    let has = |path: &&str| path.split('.').try_fold(root, |map, key| get(nodes, map, key)).is_some();
    SHAPES.iter().find(|(.., fields)| fields.iter().all(has)).map(|(version, kind, _)| (*version, *kind))
}

/// Returns whether an object has metadata that the API server sets when it stores the object.
pub(super) fn is_stored(nodes: &[Node<'_>], root: usize) -> bool {
    let fields = ["uid", "resourceVersion", "creationTimestamp"];
    fields.into_iter().any(|field| text_at(nodes, root, &["metadata", field]).is_some())
}

/// Returns whether a value is a single object and not a list. `kind` and `items` cannot decide that, because a tenant
/// chooses them for a custom resource. A name or a UID does, except with the API version `v1`: no custom resource has
/// that version, and a handwritten list may have a name.
pub(super) fn is_single_object(nodes: &[Node<'_>], root: usize) -> bool {
    let has_identity =
        ["name", "uid"].into_iter().any(|field| text_at(nodes, root, &["metadata", field]).is_some());
    has_identity && text_at(nodes, root, &["apiVersion"]) != Some("v1")
}

/// Like [`is_single_object`] for the start of a value, whose `metadata` may follow in the part that is lost.
pub(super) fn may_be_single_object(nodes: &[Node<'_>], root: usize) -> bool {
    let group = api_group(text_at(nodes, root, &["apiVersion"]).unwrap_or_default());
    let is_custom = group.contains('.') && !group.ends_with(".k8s.io");
    is_custom || is_single_object(nodes, root)
}

/// Returns whether an object is a kubeconfig, in which `kind` is optional.
pub(super) fn is_kubeconfig(nodes: &[Node<'_>], root: usize, kind: &str) -> bool {
    matches!(kind, "" | "Config")
        && get(nodes, root, "clusters").is_some()
        && (get(nodes, root, "contexts").is_some() || get(nodes, root, "users").is_some())
}

/// Returns the API server's version from the output of `kubectl version`, from the response of `/version`, or
/// from the cluster_version.json of a support bundle.
pub(super) fn server_version(nodes: &[Node<'_>], root: usize) -> Option<Item> {
    let info = get(nodes, root, "serverVersion").or_else(|| {
        // Other programs report their versions in the same format.
        let info = get(nodes, root, "info").unwrap_or(root);
        (text_at(nodes, info, &["major"]) == Some("1") && get(nodes, info, "minor").is_some()).then_some(info)
    })?;
    let field = |name| text_at(nodes, info, &[name]);
    let emulated =
        crate::inventory::emulated_version(field("minor").unwrap_or_default(), field("emulationMinor"));
    Some(Item::ServerVersion(Box::new((field("gitVersion")?.to_owned(), emulated))))
}

/// Returns the feature gates and the emulated version of a running control plane pod of kube-scheduler, if it has any.
/// A scheduler in another namespace is returned without them.
pub(super) fn scheduler_pod(nodes: &[Node<'_>], root: usize, pod: &Pod) -> Option<SchedulerPod> {
    if pod.status.phase != "Running" {
        return None;
    }
    let flags = items(nodes, get_path(nodes, root, &["spec", "containers"])?).find_map(|container| {
        let lists = ["command", "args"].into_iter().filter_map(|key| get(nodes, container, key));
        let arguments = lists.flat_map(|list| items(nodes, list)).filter_map(|item| text(nodes, item));
        scheduler_flags(text_at(nodes, container, &["image"]).unwrap_or_default(), arguments)
    })?;
    if &*pod.metadata.namespace == control_plane::OWN_NAME {
        return None;
    }
    if !control_plane::is_trusted(&pod.metadata.namespace) {
        return Some(SchedulerPod { pod: pod.key().to_string(), ..SchedulerPod::default() });
    }

    let mut scheduler = SchedulerPod { pod: pod.key().to_string(), flags, config_map: None };
    // Only `schedscope dump` records whether the file of another scheduler is among the objects.
    if !scheduler.is_kube_scheduler() {
        scheduler.flags.remove("config");
    }
    (!scheduler.flags.is_empty()).then_some(scheduler)
}

/// Returns the newest time in an object's `status.conditions`.
pub(super) fn newest_condition_time(nodes: &[Node<'_>], root: usize) -> Option<Time> {
    let conditions = items(nodes, get_path(nodes, root, &["status", "conditions"])?);
    let times = conditions.flat_map(|condition| entries(nodes, condition)).filter_map(|(key, value)| {
        matches!(text(nodes, key)?, "lastHeartbeatTime" | "lastTransitionTime" | "lastUpdateTime")
            .then(|| text(nodes, value))?
    });
    // The API server writes these in UTC with whole seconds, so they sort as text and only one must be parsed.
    Time::parse_rfc3339(times.max()?)
}

/// Adds the facts in an object of a kind that is not decoded.
pub(super) fn collect(
    nodes: &[Node<'_>],
    root: usize,
    version: &str,
    kind: &str,
    default_namespace: &str,
    into: &mut Vec<Item>,
) {
    let time = |path: &[&str]| Time::parse_rfc3339(text_at(nodes, root, path)?);
    let timestamps = |written: Option<Time>| {
        let namespace = text_at(nodes, root, &["metadata", "namespace"]).unwrap_or_default().into();
        let created = time(&["metadata", "creationTimestamp"]);
        Item::Timestamps(Box::new(Timestamps { namespace, created, written }))
    };

    match (api_group(version), kind) {
        ("" | "events.k8s.io", "Event") => {
            let last_seen = EVENT_TIMES.into_iter().filter_map(time).max();
            let last_seen = last_seen.or_else(|| time(&["metadata", "creationTimestamp"]));
            into.push(timestamps(last_seen));
            into.extend(event(nodes, root, last_seen));
            into.extend(lifecycle::of_event(nodes, root, last_seen).map(Box::new).map(Item::LifecycleEvent));
            let transitions = lifecycle::of_node_event(nodes, root, last_seen);
            into.extend(transitions.map(Box::new).map(Item::NodeTransitions));
            into.extend(observations::of_event(nodes, root, last_seen));
        }
        ("coordination.k8s.io", "Lease") => {
            let renewed = time(&["spec", "renewTime"]);
            into.push(timestamps(renewed));
            if let Some(renewed) = renewed {
                into.extend(lease(nodes, root, renewed));
            }
        }
        ("autoscaling", "HorizontalPodAutoscaler") => {
            into.extend(autoscaler(nodes, root, format!("{version}/{kind}"), default_namespace));
        }
        (_, "PodGroup") => into.extend(min_member(nodes, root, default_namespace)),
        ("", "ConfigMap") => into.extend(embedded_configurations(nodes, root)),
        ("kubescheduler.config.k8s.io", CONFIGURATION_KIND) => {
            if let Ok(value) = serde_json::Value::deserialize(Decoder::new(nodes, root)) {
                into.push(Item::Configuration { location: None, text: format!("{value:#}") });
            }
        }
        ("config.openshift.io", "Scheduler") => {
            if let Some(profile) = text_at(nodes, root, &["spec", "profile"]) {
                into.push(Item::OpenShiftProfile(profile.to_owned()));
            }
            if let Some(selector) = text_at(nodes, root, &["spec", "defaultNodeSelector"]) {
                into.push(Item::DefaultNodeSelector(selector.to_owned()));
            }
        }
        _ => {}
    }
}

fn lease(nodes: &[Node<'_>], root: usize, renewed: Time) -> Option<Item> {
    let metadata = |field| text_at(nodes, root, &["metadata", field]);
    metadata("namespace").filter(|namespace| *namespace == control_plane::LEASE_NAMESPACE)?;

    let holder = text_at(nodes, root, &["spec", "holderIdentity"]).unwrap_or_default().into();
    let seconds = get_path(nodes, root, &["spec", "leaseDurationSeconds"]);
    let seconds = seconds.and_then(|at| u32::deserialize(Decoder::new(nodes, at)).ok()).unwrap_or_default();
    let lease = Lease { holder, renewed, duration: Duration::from_secs(seconds.into()), age: Duration::ZERO };
    Some(Item::Lease(Box::new((metadata("name")?.into(), lease))))
}

/// Returns what applies to pods, if the object is a webhook configuration, an admission policy or a binding of one.
pub(super) fn admission(
    nodes: &[Node<'_>],
    root: usize,
    version: &str,
    kind: &str,
) -> Option<Result<Item, DecodeError>> {
    if version != webhooks::API_VERSION {
        return None;
    }
    let name = text_at(nodes, root, &["metadata", "name"])?;
    let created = text_at(nodes, root, &["metadata", "creationTimestamp"]).and_then(Time::parse_rfc3339);
    let object = Decoder::new(nodes, root);

    if kind == POLICY.0 || kind == BINDING.0 {
        let policy = PolicyObject::deserialize(object);
        let fields = serde_json::Value::deserialize(Decoder::new(nodes, root))
            .ok()
            .as_ref()
            .and_then(mentioned_fields);
        return Some(policy.map(|it| Item::AdmissionPolicies(Box::new(it.for_pods(name, created, fields)))));
    }

    let (kind, _) = webhooks::CONFIGURATIONS.into_iter().find(|it| it.0 == kind)?;
    let configuration = webhooks::Configuration::deserialize(object);
    Some(configuration.map(|it| Item::Webhooks(it.for_pods(kind, name, created))))
}

fn autoscaler(nodes: &[Node<'_>], root: usize, type_name: String, default_namespace: &str) -> Option<Item> {
    let target = get_path(nodes, root, &["spec", "scaleTargetRef"])?;
    let namespace = text_at(nodes, root, &["metadata", "namespace"]).unwrap_or(default_namespace);

    let number = |field| i32::deserialize(Decoder::new(nodes, get_path(nodes, root, &["spec", field])?)).ok();
    let min_replicas = number("minReplicas").unwrap_or(1);
    let name = text_at(nodes, root, &["metadata", "name"]).unwrap_or_default().into();

    Some(Item::Autoscaler(Box::new(Autoscaler {
        type_name,
        target_kind: text_at(nodes, target, &["kind"])?.to_owned(),
        target: NamespacedName::new(namespace, text_at(nodes, target, &["name"])?),
        limits: PodAutoscaler {
            name,
            min_replicas,
            max_replicas: number("maxReplicas").unwrap_or(min_replicas),
        },
        is_initial: !is_stored(nodes, root),
    })))
}

fn min_member(nodes: &[Node<'_>], root: usize, default_namespace: &str) -> Option<Item> {
    let namespace = text_at(nodes, root, &["metadata", "namespace"]).unwrap_or(default_namespace);
    let key = NamespacedName::new(namespace, text_at(nodes, root, &["metadata", "name"])?);
    let number =
        i32::deserialize(Decoder::new(nodes, get_path(nodes, root, &["spec", "minMember"])?)).ok()?;
    Some(Item::MinMember(Box::new((key, usize::try_from(number).ok()?))))
}

/// Returns an Event that reports why a pod is not created, is not scheduled or does not start.
fn event(nodes: &[Node<'_>], root: usize, last_seen: Option<Time>) -> Option<Item> {
    let object = get(nodes, root, "involvedObject").or_else(|| get(nodes, root, "regarding"))?;
    let reason = text_at(nodes, root, &["reason"])?;
    let kind = text_at(nodes, object, &["kind"])?;
    let namespace =
        text_at(nodes, object, &["namespace"]).or_else(|| text_at(nodes, root, &["metadata", "namespace"]));
    let key = NamespacedName::new(namespace.unwrap_or("default"), text_at(nodes, object, &["name"])?);

    let message = text_at(nodes, root, &["message"]).or_else(|| text_at(nodes, root, &["note"]));
    let masked = || message.map(|text| mask_urls(text).into_owned());
    let uid = text_at(nodes, object, &["uid"]).unwrap_or_default().into();

    let (error, message) = match (reason, kind) {
        // Karpenter uses the same reason as the scheduler.
        ("FailedScheduling", "Pod") if !observations::is_from_autoscaler(nodes, root) => {
            let event = SchedulingEvent { pod_uid: uid, message: masked()?, last_seen };
            return Some(Item::SchedulingEvent(Box::new((key, event))));
        }
        ("FailedCreate", _) => (None, masked()?),
        // An Event with the details is followed by one that only repeats the container's state.
        ("Failed", "Pod") => (Some(StartupError::parse(message?)?), String::new()),
        (_, "Pod") if STARTUP_EVENT_REASONS.contains(&reason) => {
            (message.and_then(StartupError::parse), String::new())
        }
        _ => return None,
    };

    let event = FailureEvent { uid, reason: reason.into(), error, message, last_seen };
    Some(Item::FailureEvent(Box::new(((kind.into(), key), event))))
}

/// Returns the container that holds up a Pending pod: the first that has failed, or else the first that is unready.
pub(super) fn unready_container(nodes: &[Node<'_>], root: usize) -> Option<UnreadyContainer> {
    let mut unready = Vec::new();
    for (field, is_init) in [("initContainerStatuses", true), ("containerStatuses", false)] {
        let Some(statuses) = get_path(nodes, root, &["status", field]) else { continue };
        unready.extend(
            items(nodes, statuses).filter_map(|status| read_unready_status(nodes, root, status, is_init)),
        );
    }

    unready.into_iter().min_by_key(|it| matches!(&*it.reason, "" | "ContainerCreating" | "PodInitializing"))
}

/// Reads a container status of the pod at `root`. Returns `None` if the container does not hold up the pod.
fn read_unready_status(
    nodes: &[Node<'_>],
    root: usize,
    status: usize,
    is_init: bool,
) -> Option<UnreadyContainer> {
    let is_set = |field: &str| {
        get(nodes, status, field)
            .is_some_and(|at| bool::deserialize(Decoder::new(nodes, at)).is_ok_and(|it| it))
    };

    let reason = text_at(nodes, status, &["state", "waiting", "reason"]);
    // A sidecar holds up the next container only until it has started.
    let is_done = termination(nodes, status, "state").is_some_and(|(_, code)| code == 0)
        || is_set("ready")
        || is_set("started") && is_sidecar(nodes, root, status);
    if reason.is_none() && (!is_init || is_done) {
        return None;
    }

    let reason = start_error(nodes, status)
        .or(reason)
        .or_else(|| text_at(nodes, status, &["state", "terminated", "reason"]));
    let (exit_reason, exit_code) = last_termination(nodes, status).filter(|(_, code)| *code != 0).unzip();
    Some(UnreadyContainer {
        name: text_at(nodes, status, &["name"])?.into(),
        is_init,
        is_sidecar: is_sidecar(nodes, root, status),
        reason: reason.unwrap_or_default().into(),
        error: text_at(nodes, status, &["state", "waiting", "message"]).and_then(StartupError::parse),
        exit_code,
        exit_reason: exit_reason.unwrap_or_default(),
    })
}

/// Returns the reason and the exit code of the latest run of a container that has ended.
pub(super) fn last_termination(nodes: &[Node<'_>], status: usize) -> Option<(Str, i32)> {
    termination(nodes, status, "state").or_else(|| termination(nodes, status, "lastState"))
}

fn termination(nodes: &[Node<'_>], status: usize, state: &str) -> Option<(Str, i32)> {
    let terminated = get_path(nodes, status, &[state, "terminated"])?;
    let code = i32::deserialize(Decoder::new(nodes, get(nodes, terminated, "exitCode")?)).ok()?;

    Some((leading_name(text_at(nodes, terminated, &["reason"]).unwrap_or_default()), code))
}

/// Returns the reason in a container's status if the last attempt to start its process has failed.
pub(super) fn start_error<'t>(nodes: &'t [Node<'_>], status: usize) -> Option<&'t str> {
    let reason = match text_at(nodes, status, &["state", "waiting", "reason"]) {
        Some("CrashLoopBackOff") => text_at(nodes, status, &["lastState", "terminated", "reason"]),
        None => text_at(nodes, status, &["state", "terminated", "reason"]),
        waiting => waiting,
    };
    reason.filter(|reason| is_start_error(reason))
}

/// Returns whether a container status belongs to an init container with the restart policy `Always`.
pub(super) fn is_sidecar(nodes: &[Node<'_>], root: usize, status: usize) -> bool {
    let list = get_path(nodes, root, &["spec", "initContainers"]);
    list.into_iter().flat_map(|list| items(nodes, list)).any(|container| {
        text_at(nodes, container, &["name"]) == text_at(nodes, status, &["name"])
            && text_at(nodes, container, &["restartPolicy"]) == Some("Always")
    })
}

/// Returns the scheduler configurations in the `data` of a ConfigMap.
fn embedded_configurations(nodes: &[Node<'_>], root: usize) -> Vec<Item> {
    let data = get(nodes, root, "data").into_iter().flat_map(|data| entries(nodes, data));
    let configurations = data.filter_map(|(key, value)| {
        let key = text(nodes, key)?;
        let value = text(nodes, value).filter(|value| is_configuration(value))?;
        let namespace = text_at(nodes, root, &["metadata", "namespace"]).unwrap_or("default");
        let name = text_at(nodes, root, &["metadata", "name"]).unwrap_or_default();
        let location = Some(Box::new((NamespacedName::new(namespace, name), key.to_owned())));
        Some(Item::Configuration { location, text: value.to_owned() })
    });
    configurations.collect()
}

/// Returns whether a text is a scheduler configuration, valid or not, and does not just mention one.
fn is_configuration(text: &str) -> bool {
    text.contains(CONFIGURATION_KIND)
        && split(text).first().is_some_and(|(_, part)| {
            let mut events = Yaml::new(part, 0);
            let mut builder = Builder::default();
            let mut anchors = Anchors::default();
            while let Ok(Some(token)) = events.next()
                && builder.feed(token, &mut anchors) == Ok(false)
            {}
            text_at(builder.partial(), 0, &["kind"]) == Some(CONFIGURATION_KIND)
        })
}
