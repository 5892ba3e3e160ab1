//! Tests for unstructured objects in a sandbox.

use serde_json::json;

use schedscope_api::watch::WatchEvent;

use super::*;
use crate::store::tests::{api_with, id};

const NOW: Time = Time::from_secs(1_000_000);

fn web() -> Value {
    json!({
        "metadata": {"name": "web", "labels": {"app": "web"}},
        "spec": {"hostname": "h", "containers": [{
            "name": "c", "image": "i", "env": [{"name": "E", "value": "1"}],
            "resources": {"limits": {"cpu": "1"}},
        }]},
    })
}

#[test]
fn pod_keeps_unread_fields_and_gets_server_defaults() {
    let mut api = SandboxApi::default();
    let created = create(&mut api, ResourceId::PODS, web(), NOW).unwrap();
    assert_eq!(created["spec"]["hostname"], "h");
    assert_eq!(created["spec"]["containers"][0]["env"][0]["value"], "1");
    assert_eq!(created["spec"]["containers"][0]["resources"]["requests"]["cpu"], "1", "limits are requests");
    assert_eq!(created["status"]["phase"], "Pending");
    assert_eq!(created["metadata"]["uid"], "pod/default/web");
    assert_eq!(created["metadata"]["generation"], 1);
    let again = create(&mut api, ResourceId::PODS, web(), NOW).unwrap_err();
    assert_eq!(again.to_string(), "pods \"web\" already exists");
    let key = NamespacedName::new("default", "web");
    api.bind(&key, &"pod/default/web".into(), &"n".into(), NOW).unwrap();
    let bound = get(&api, ResourceId::PODS, &key).unwrap();
    assert_eq!(bound["spec"]["nodeName"], "n");
    assert_eq!(bound["status"]["conditions"][0]["type"], "PodScheduled");
    assert_eq!(bound["spec"]["containers"][0]["env"][0]["value"], "1");
    assert_ne!(bound["metadata"]["resourceVersion"], created["metadata"]["resourceVersion"]);
}

#[test]
fn stale_write_is_rejected_and_status_update_changes_only_status() {
    let mut api = SandboxApi::default();
    let created = create(&mut api, ResourceId::PODS, web(), NOW).unwrap();
    let mut labeled = Value::clone(&created);
    labeled["metadata"]["labels"]["tier"] = "x".into();
    labeled["status"]["phase"] = "Running".into();
    let changed = update(&mut api, ResourceId::PODS, labeled, UpdateScope::Main, NOW).unwrap();
    assert_eq!(changed["metadata"]["labels"]["tier"], "x");
    assert_eq!(changed["status"]["phase"], "Pending");
    let error =
        update(&mut api, ResourceId::PODS, Value::clone(&created), UpdateScope::Main, NOW).unwrap_err();
    assert_eq!(
        error.to_string(),
        "Operation cannot be fulfilled on pods \"web\": the object has been modified; please apply your changes to \
         the latest version and try again"
    );
    let status = json!({
        "metadata": {"name": "web", "labels": {}},
        "spec": {},
        "status": {"phase": "Running", "podIP": "10.0.0.1"},
    });
    let changed = update(&mut api, ResourceId::PODS, status, UpdateScope::Status, NOW).unwrap();
    assert_eq!(changed["status"]["podIP"], "10.0.0.1");
    assert_eq!(changed["status"]["phase"], "Running");
    assert_eq!(changed["metadata"]["labels"]["tier"], "x");
    assert_eq!(api.objects().pods.values().next().unwrap().status.phase, "Running");
}

#[test]
fn kind_without_projection_is_stored_and_its_changes_are_reported() {
    let mut api = SandboxApi::default();
    let deployments = id("apps", "deployments");
    let deployment = json!({"metadata": {"name": "d", "namespace": "shop"}, "spec": {"replicas": 2}});
    let created = create(&mut api, deployments, deployment, NOW).unwrap();
    assert_eq!(created["metadata"]["generation"], 1);
    assert_eq!(created["apiVersion"], "apps/v1");
    let mut scaled = Value::clone(&created);
    scaled["spec"]["replicas"] = 3.into();
    let changed = update(&mut api, deployments, scaled.clone(), UpdateScope::Main, NOW).unwrap();
    assert_eq!(changed["metadata"]["generation"], 2);
    assert!(update(&mut api, deployments, scaled, UpdateScope::Main, NOW).is_err(), "its version is stale");
    let mut status = json!({"metadata": {"name": "d", "namespace": "shop"}});
    status["status"] = json!({"replicas": 3});
    let changed = update(&mut api, deployments, status, UpdateScope::Status, NOW).unwrap();
    assert_eq!((&changed["metadata"]["generation"], &changed["spec"]["replicas"]), (&2.into(), &3.into()));
    let key = NamespacedName::new("shop", "d");
    delete(&mut api, deployments, &key, None, NOW).unwrap();
    assert!(get(&api, deployments, &key).is_none());
    let changes = api.take_unstructured_changes();
    let reported: Vec<_> = changes.iter().map(|it| (it.old.is_some(), it.new.is_some())).collect();
    assert_eq!(reported, [(false, true), (true, true), (true, true), (true, false)]);
    assert!(api.take_events().is_empty());
}

#[test]
fn object_is_removed_with_its_last_finalizer() {
    let mut api = SandboxApi::default();
    let maps = id("", "configmaps");
    let map = json!({"metadata": {"name": "m", "finalizers": ["a/b"]}});
    create(&mut api, maps, map, NOW).unwrap();
    let key = NamespacedName::new("default", "m");
    delete(&mut api, maps, &key, None, NOW).unwrap();
    let mut map = Value::clone(&get(&api, maps, &key).unwrap());
    assert!(map["metadata"]["deletionTimestamp"].is_string());
    map["metadata"]["finalizers"] = json!([]);
    update(&mut api, maps, map, UpdateScope::Main, NOW).unwrap();
    assert!(get(&api, maps, &key).is_none());
}

#[test]
fn object_without_unstructured_form_is_served_from_projection() {
    let mut api = api_with("{apiVersion: v1, kind: Node, metadata: {name: n1}}");
    let nodes = id("", "nodes");
    let node = get(&api, nodes, &NamespacedName::cluster("n1")).unwrap();
    assert_eq!((&node["kind"], &node["metadata"]["name"]), (&"Node".into(), &"n1".into()));
    let mut tainted = Value::clone(&node);
    tainted["spec"] = json!({"podCIDR": "10.0.0.0/24", "taints": [{"key": "a", "effect": "NoSchedule"}]});
    update(&mut api, nodes, tainted, UpdateScope::Main, NOW).unwrap();
    let mut untainted = Arc::clone(api.objects().node(&"n1".into()).unwrap());
    Arc::make_mut(&mut untainted).spec.taints.clear();
    api.write(Object::Node(untainted));
    let node = get(&api, nodes, &NamespacedName::cluster("n1")).unwrap();
    assert_eq!(node["spec"], json!({"podCIDR": "10.0.0.0/24"}));
}

#[test]
fn deletion_with_zero_grace_period_is_immediate() {
    let mut api = SandboxApi::default();
    let mut bound = web();
    bound["spec"]["nodeName"] = "n".into();
    create(&mut api, ResourceId::PODS, bound, NOW).unwrap();
    let key = NamespacedName::new("default", "web");
    delete(&mut api, ResourceId::PODS, &key, None, NOW).unwrap();
    assert!(get(&api, ResourceId::PODS, &key).unwrap()["metadata"]["deletionTimestamp"].is_string());
    api.take_events();
    delete(&mut api, ResourceId::PODS, &key, Some(0), NOW).unwrap();
    assert!(matches!(api.take_events().as_slice(), [WatchEvent::Deleted(_)]));
    assert!(get(&api, ResourceId::PODS, &key).is_none());
    assert_eq!(api.next_timeout(), None);
}

#[test]
fn invalid_objects_are_rejected() {
    let mut api = SandboxApi::default();
    let mut error =
        |id: ResourceId, value: Value| create(&mut api, id, value, NOW).map(drop).unwrap_err().to_string();
    assert!(error(ResourceId::PODS, json!([])).contains("must be a JSON object"));
    assert!(error(ResourceId::PODS, json!({"metadata": 1})).contains("metadata must be an object"));
    assert!(error(ResourceId::PODS, json!({"metadata": {"name": "A"}})).contains("RFC 1123"));
    assert!(
        error(ResourceId::PODS, json!({"metadata": {"name": "a"}, "spec": {"nodeName": 7}}))
            .contains("cannot be handled")
    );
    assert!(error(id("", "configmaps"), json!({})).contains("name or generateName is required"));
}
