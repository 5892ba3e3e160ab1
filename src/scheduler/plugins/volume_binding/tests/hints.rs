//! Tests of the registered events and queueing hints of VolumeBinding.

use super::super::super::fixtures;
use super::*;
use crate::framework::QueueingHint;
use crate::plugins::fixtures::manifest;
use schedscope_api::Kind;

/// Returns whether the queueing hint for `event` requeues a pod with these volumes.
fn requeues(event: &str, volumes: &str, old: &str, new: &str) -> Result<bool, String> {
    let cluster = Cluster::new("");
    let pod = fixtures::pod(&format!(
        "{{metadata: {{name: p, namespace: default}}, spec: {{volumes: {volumes}}}}}"
    ));
    let events = cluster.plugin.events_to_register();
    let position = events.iter().position(|registered| registered.event.resource.as_str() == event).unwrap();
    let (old, new) = ((!old.is_empty()).then(|| object(old)), object(new));
    let hint = fixtures::hint(&cluster.plugin, position, &pod, old.as_ref(), Some(&new))?;
    Ok(hint == QueueingHint::Queue)
}

const CLAIM: &str = "[{name: v, persistentVolumeClaim: {claimName: data}}]";

#[test]
fn registers_events_for_seven_resources() {
    use crate::framework::{ActionType, EventResource};
    let (add, update) = (ActionType::ADD, ActionType::UPDATE);
    let events = Cluster::new("").plugin.events_to_register();
    let events: Vec<_> = events
        .iter()
        .map(|registered| {
            (registered.event.resource, registered.event.action_type, registered.queueing_hint_fn.is_some())
        })
        .collect();
    assert_eq!(
        events,
        [
            (EventResource::StorageClass, add | update, true),
            (EventResource::PersistentVolumeClaim, add | update, true),
            (EventResource::PersistentVolume, add | update, false),
            (EventResource::Node, add | ActionType::UPDATE_NODE_LABEL, false),
            (EventResource::CsiNode, add | update, true),
            (EventResource::CsiDriver, update, true),
            (EventResource::CsiStorageCapacity, add | update, true),
        ]
    );
}

#[test]
fn claim_event_requeues_pods_that_use_the_claim() {
    let claim = |namespace: &str, name: &str| {
        manifest(Kind::PersistentVolumeClaim, &format!("name: {name}, namespace: {namespace}"), "")
    };
    let requeues = |volumes: &str, new: &str| requeues("PersistentVolumeClaim", volumes, "", new);
    assert_eq!(requeues(CLAIM, &claim("default", "data")), Ok(true));
    assert_eq!(requeues(CLAIM, &claim("default", "other")), Ok(false));
    assert_eq!(requeues(CLAIM, &claim("elsewhere", "data")), Ok(false));
    assert_eq!(requeues("[{name: v, ephemeral: {}}]", &claim("default", "p-v")), Ok(true));
    assert!(requeues(CLAIM, "{kind: Node, apiVersion: v1, metadata: {name: n1}}").is_err());
}

#[test]
fn storage_class_event_requeues_if_added_or_allowed_topologies_change() {
    let class = |extra: &str| manifest(Kind::StorageClass, "name: s", &format!("provisioner: p{extra}"));
    let requeues = |old: &str, new: &str| requeues("storage.k8s.io/StorageClass", CLAIM, old, new);
    assert_eq!(requeues("", &class("")), Ok(true));
    assert_eq!(requeues(&class(""), &class(", reclaimPolicy: Retain")), Ok(false));
    assert_eq!(requeues(&class(""), &class(", allowedTopologies: []")), Ok(false));
    let topologies = ", allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [a]}]}]";
    assert_eq!(requeues(&class(""), &class(topologies)), Ok(true));
}

#[test]
fn storage_capacity_event_requeues_if_added_or_increased() {
    let capacity =
        |extra: &str| manifest(Kind::CSIStorageCapacity, "name: c", &format!("storageClassName: s{extra}"));
    let requeues = |old: &str, new: &str| {
        let old = if old == "-" { String::new() } else { capacity(old) };
        requeues("storage.k8s.io/CSIStorageCapacity", CLAIM, &old, &capacity(new))
    };
    assert_eq!(requeues("-", ""), Ok(true));
    assert_eq!(requeues("", ""), Ok(false));
    assert_eq!(requeues("", ", capacity: 1Gi"), Ok(true));
    assert_eq!(requeues(", capacity: 1Gi", ", capacity: 2Gi"), Ok(true));
    assert_eq!(requeues(", capacity: 1Gi", ", capacity: 1024Mi"), Ok(false));
    assert_eq!(requeues(", capacity: 2Gi", ", capacity: 9Gi, maximumVolumeSize: 1Gi"), Ok(false));
    assert_eq!(requeues(", capacity: 2Gi", ""), Ok(false));
}

#[test]
fn csi_node_event_requeues_if_added_or_migrated_plugins_change() {
    let node = |plugins: &str| {
        format!(
            "{{kind: CSINode, apiVersion: storage.k8s.io/v1, metadata: {{name: n1, annotations: {{storage.alpha.kubernetes.io/migrated-plugins: '{plugins}'}}}}}}"
        )
    };
    let requeues = |old: &str, new: &str| requeues("storage.k8s.io/CSINode", CLAIM, old, new);
    assert_eq!(requeues("", &node("")), Ok(true));
    assert_eq!(requeues(&node("x"), &node("x")), Ok(false));
    assert_eq!(requeues(&node("x"), &node("x,y")), Ok(true));
    let bare = "{kind: CSINode, apiVersion: storage.k8s.io/v1, metadata: {name: n1}}";
    assert_eq!(requeues(bare, &node("")), Ok(false));
}

#[test]
fn csi_driver_disabling_storage_capacity_requeues_pods_with_its_inline_volumes() {
    let driver =
        |value: &str| manifest(Kind::CSIDriver, "name: d", &format!("spec: {{storageCapacity: {value}}}"));
    let requeues = |volumes: &str, old: &str, new: &str| {
        requeues("storage.k8s.io/CSIDriver", volumes, &driver(old), &driver(new))
    };
    let inline = "[{name: v, csi: {driver: d}}]";
    assert_eq!(requeues(inline, "true", "false"), Ok(true));
    assert_eq!(requeues(inline, "true", "null"), Ok(true));
    assert_eq!(requeues(inline, "false", "true"), Ok(false));
    assert_eq!(requeues("[{name: v, csi: {driver: e}}]", "true", "false"), Ok(false));
    assert_eq!(requeues(CLAIM, "true", "false"), Ok(false), "claims are not checked");
}
