//! Reads what an Event or the status of an object of any kind reports.
//!
//! A field of an unexpected type counts as missing, because none of this affects scheduling.

use super::item::Item;
use super::tree::{Node, get, get_path, items, text_at};
use crate::Time;
use crate::autoscaling::Autoscaler;
use crate::reported::conventions::{explains_kept_node, is_bad_condition, is_custom, is_restatement};
use crate::reported::{Channel, ObjectId, Observation, ReportedObject, is_relevant_event, normalize_message};

/// Maximum number of owners, conditions or containers that are kept for one object.
const MAX_ENTRIES: usize = 8;

/// The fields of core/v1 and events.k8s.io/v1 Events that name the component that emitted them.
const REPORTER_FIELDS: [&[&str]; 4] = [
    &["source", "component"],
    &["deprecatedSource", "component"],
    &["reportingComponent"],
    &["reportingController"],
];

/// Returns what an Event reports, unless it is routine and not about a pod.
pub(super) fn of_event(nodes: &[Node<'_>], root: usize, at: Option<Time>) -> Option<Item> {
    let object = get(nodes, root, "involvedObject").or_else(|| get(nodes, root, "regarding"))?;
    let reason = text_at(nodes, root, &["reason"])?;
    let kind = text_at(nodes, object, &["kind"])?;
    let version = text_at(nodes, object, &["apiVersion"]).unwrap_or_default();
    let is_normal = text_at(nodes, root, &["type"]) == Some("Normal");
    let message =
        text_at(nodes, root, &["message"]).or_else(|| text_at(nodes, root, &["note"])).unwrap_or_default();

    if is_restatement(reason, message) {
        return None;
    }
    let channel = match is_relevant_event(version, kind, reason, is_normal) {
        true if is_normal => Channel::Normal,
        true => Channel::Warning,
        false if kind == "Pod" || explains_kept_node(kind, reason) => Channel::Routine,
        false => return None,
    };

    let namespace =
        text_at(nodes, object, &["namespace"]).or_else(|| text_at(nodes, root, &["metadata", "namespace"]));
    let id = ObjectId::new(kind, namespace.unwrap_or_default(), text_at(nodes, object, &["name"])?);
    let reporter = reporter(nodes, root);
    let observations = vec![Observation {
        uid: text_at(nodes, object, &["uid"]).unwrap_or_default().into(),
        channel,
        reporter: reporter.unwrap_or("Event").into(),
        reason: reason.into(),
        message: normalize_message(message),
        at,
    }];
    let object = ReportedObject { is_custom: is_custom(version), owners: Vec::new(), observations };
    Some(Item::Reported(Box::new((id, object))))
}

pub(super) fn reporter<'t>(nodes: &'t [Node<'_>], event: usize) -> Option<&'t str> {
    REPORTER_FIELDS.into_iter().find_map(|path| text_at(nodes, event, path))
}

pub(super) fn is_from_autoscaler(nodes: &[Node<'_>], event: usize) -> bool {
    reporter(nodes, event).and_then(Autoscaler::of_reporter).is_some()
}

/// Returns the owners of an object and the problems in its status, if it has either.
pub(super) fn of_object(nodes: &[Node<'_>], root: usize, version: &str, kind: &str) -> Option<Item> {
    let is_pod = (version, kind) == ("v1", "Pod");
    if is_pod && !matches!(text_at(nodes, root, &["status", "phase"]), Some("Pending" | "Running")) {
        return None;
    }

    let metadata = get(nodes, root, "metadata")?;
    let namespace = text_at(nodes, metadata, &["namespace"]).unwrap_or_default();
    let uid = text_at(nodes, metadata, &["uid"]).unwrap_or_default();
    let list = |path: &[&str]| get_path(nodes, root, path).into_iter().flat_map(move |at| items(nodes, at));
    let owner = |at: usize| {
        Some(ObjectId::new(text_at(nodes, at, &["kind"])?, namespace, text_at(nodes, at, &["name"])?))
    };

    let mut object = ReportedObject { is_custom: is_custom(version), ..ReportedObject::default() };
    if is_pod {
        let statuses =
            list(&["status", "initContainerStatuses"]).chain(list(&["status", "containerStatuses"]));
        object.observations.extend(statuses.filter_map(|at| of_container(nodes, at, uid)).take(MAX_ENTRIES));
    } else {
        let conditions = list(&["status", "conditions"]).filter_map(|at| of_condition(nodes, at, uid));
        object.observations.extend(conditions.take(MAX_ENTRIES));
        object.owners.extend(list(&["metadata", "ownerReferences"]).filter_map(owner).take(MAX_ENTRIES));
    }

    if object.owners.is_empty() && object.observations.is_empty() {
        return None;
    }
    let id = ObjectId::new(kind, namespace, text_at(nodes, metadata, &["name"])?);
    Some(Item::Reported(Box::new((id, object))))
}

fn of_condition(nodes: &[Node<'_>], condition: usize, uid: &str) -> Option<Observation> {
    let type_ = text_at(nodes, condition, &["type"])?;
    let status = text_at(nodes, condition, &["status"])?;
    let reason = text_at(nodes, condition, &["reason"]).unwrap_or_default();
    is_bad_condition(type_, status, reason).then(|| Observation {
        uid: uid.into(),
        channel: Channel::Status,
        reporter: format!("condition {type_}={status}").into(),
        reason: reason.into(),
        message: normalize_message(text_at(nodes, condition, &["message"]).unwrap_or_default()),
        at: text_at(nodes, condition, &["lastTransitionTime"]).and_then(Time::parse_rfc3339),
    })
}

fn of_container(nodes: &[Node<'_>], status: usize, uid: &str) -> Option<Observation> {
    let waiting = get_path(nodes, status, &["state", "waiting"])?;
    let reason = text_at(nodes, waiting, &["reason"])?;
    let message = text_at(nodes, waiting, &["message"])?;
    Some(Observation {
        uid: uid.into(),
        channel: Channel::Status,
        reporter: format!("container {}", text_at(nodes, status, &["name"])?).into(),
        reason: reason.into(),
        message: normalize_message(message),
        at: None,
    })
}
