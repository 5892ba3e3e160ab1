//! Tests for client write requests.

use super::*;
use crate::store::tests::{api_with, id};
use crate::store::unstructured::key_of;

const NOW: Time = Time::from_secs(1_000_000);

fn api_with_namespace() -> SandboxApi {
    api_with("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
}

fn pod(name: &str) -> Value {
    json!({
        "metadata": {"name": name, "namespace": "shop", "labels": {"app": "web"}},
        "spec": {"containers": [{"name": "c", "image": "i:1"}]},
    })
}

fn send(api: &mut SandboxApi, resource: ResourceId, name: &str, verb: ClientVerb) -> RequestResult {
    let namespace = if resource.get().is_namespaced { "shop" } else { "" };
    let key = NamespacedName::new(namespace, name);
    execute(api, &ClientRequest { resource, key, verb, manager: FieldManager::default() }, NOW)
}

fn create(api: &mut SandboxApi, resource: ResourceId, value: Value) -> RequestResult {
    let (key, manager) = (key_of(&value), FieldManager::default());
    execute(api, &ClientRequest { resource, key, verb: ClientVerb::Create(Arc::new(value)), manager }, NOW)
}

fn patch(patch: Value, kind: PatchKind) -> ClientVerb {
    ClientVerb::Patch { kind, patch: Arc::new(patch), scope: UpdateScope::Main }
}

#[test]
fn create_requires_an_existing_namespace() {
    let mut api = api_with_namespace();
    let pods = id("", "pods");
    let mut stray = pod("a");
    stray["metadata"]["namespace"] = "nowhere".into();
    assert_eq!(create(&mut api, pods, stray).unwrap_err().message, "namespaces \"nowhere\" not found");
    let created = create(&mut api, pods, pod("a")).unwrap().unwrap();
    assert_eq!(created["spec"]["restartPolicy"], "Always");
    assert_eq!(created["spec"]["schedulerName"], "default-scheduler");
    assert_eq!(create(&mut api, pods, pod("a")).unwrap_err().reason, "AlreadyExists");
    let empty = json!({"metadata": {"name": "b", "namespace": "shop"}, "spec": {}});
    let error = create(&mut api, pods, empty).unwrap_err();
    assert_eq!(
        (error.code, error.message.as_str()),
        (422, "Pod \"b\" is invalid: spec.containers: Required value")
    );
}

#[test]
fn pod_update_may_change_only_mutable_fields() {
    let mut api = api_with_namespace();
    let pods = id("", "pods");
    create(&mut api, pods, pod("a")).unwrap();
    let image = json!({"spec": {"containers": [{"name": "c", "image": "i:2"}]}});
    let changed = send(&mut api, pods, "a", patch(image, PatchKind::Strategic)).unwrap().unwrap();
    assert_eq!(changed["spec"]["containers"][0]["image"], "i:2");
    for forbidden in [
        json!({"spec": {"nodeName": "n"}}),
        json!({"spec": {"priority": 7}}),
        json!({"spec": {"nodeSelector": {"a": "b"}}}),
        json!({"spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": "2"}}}]}}),
    ] {
        let error = send(&mut api, pods, "a", patch(forbidden.clone(), PatchKind::Strategic)).unwrap_err();
        assert_eq!(error.code, 422, "{forbidden}: {}", error.message);
    }
    let label = json!([{"op": "add", "path": "/metadata/labels/tier", "value": "x"}]);
    let changed = send(&mut api, pods, "a", patch(label, PatchKind::Json)).unwrap().unwrap();
    assert_eq!(changed["metadata"]["labels"], json!({"app": "web", "tier": "x"}));
}

#[test]
fn eviction_respects_disruption_budget() {
    let mut api = api_with_namespace();
    let (pods, budgets) = (id("", "pods"), id("policy", "poddisruptionbudgets"));
    for name in ["a", "b"] {
        create(&mut api, pods, pod(name)).unwrap();
        send(&mut api, pods, name, ClientVerb::Bind { node: "n".into(), uid: None }).unwrap();
    }
    let budget = json!({
        "metadata": {"name": "web", "namespace": "shop"},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}},
    });
    create(&mut api, budgets, budget).unwrap();
    let error = send(&mut api, pods, "a", ClientVerb::Evict(DeleteOptions::default())).unwrap_err();
    assert_eq!((error.code, error.reason), (429, "TooManyRequests"));
    assert_eq!(error.message, "Cannot evict pod as it would violate the pod's disruption budget.");
    let status = json!({"status": {"disruptionsAllowed": 1, "desiredHealthy": 1, "currentHealthy": 2}});
    let verb =
        ClientVerb::Patch { kind: PatchKind::Merge, patch: Arc::new(status), scope: UpdateScope::Status };
    send(&mut api, budgets, "web", verb).unwrap();
    send(&mut api, pods, "a", ClientVerb::Evict(DeleteOptions::default())).unwrap();
    let evicted = unstructured::get(&api, pods, &NamespacedName::new("shop", "a")).unwrap();
    assert!(evicted["metadata"]["deletionTimestamp"].is_string());
    let error = send(&mut api, pods, "b", ClientVerb::Evict(DeleteOptions::default())).unwrap_err();
    let cause = "The disruption budget web needs 1 healthy pods and has 2 currently";
    assert_eq!(error.causes[0]["message"], cause);
    let pod = unstructured::get(&api, pods, &NamespacedName::new("shop", "b")).unwrap();
    assert_eq!(pod["metadata"].get("deletionTimestamp"), None);
}

#[test]
fn namespace_is_removed_once_it_is_empty() {
    let mut api = api_with_namespace();
    let (pods, maps, namespaces) = (id("", "pods"), id("", "configmaps"), id("", "namespaces"));
    create(&mut api, pods, pod("a")).unwrap();
    create(&mut api, maps, json!({"metadata": {"name": "m", "namespace": "shop"}})).unwrap();
    send(&mut api, pods, "a", ClientVerb::Bind { node: "n".into(), uid: None }).unwrap();
    let deleted =
        send(&mut api, namespaces, "shop", ClientVerb::Delete(DeleteOptions::default())).unwrap().unwrap();
    assert_eq!(deleted["status"]["phase"], "Terminating");
    assert!(unstructured::list(&api, maps).is_empty());
    let error = create(&mut api, maps, json!({"metadata": {"name": "n", "namespace": "shop"}})).unwrap_err();
    assert_eq!(error.code, 403);
    api.advance(NOW + schedscope_api::Duration::from_secs(31));
    assert!(unstructured::list(&api, pods).is_empty());
    assert!(unstructured::list(&api, namespaces).is_empty());
    let verb = ClientVerb::Delete(DeleteOptions::default());
    assert_eq!(send(&mut api, namespaces, "default", verb).unwrap_err().code, 404);
}

#[test]
fn dependents_are_deleted_with_their_owner_or_orphaned() {
    let mut api = api_with_namespace();
    let (pods, sets) = (id("", "pods"), id("apps", "replicasets"));
    let template = json!({"metadata": {"labels": {"app": "s"}}, "spec": pod("s")["spec"]});
    let spec = json!({"selector": {"matchLabels": {"app": "s"}}, "template": template});
    let set = json!({"metadata": {"name": "s", "namespace": "shop"}, "spec": spec});
    for is_orphaning in [true, false] {
        let created = create(&mut api, sets, set.clone()).unwrap().unwrap();
        let mut owned = pod(if is_orphaning { "kept" } else { "gone" });
        owned["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "s", "uid": created["metadata"]["uid"]}]);
        create(&mut api, pods, owned).unwrap();
        let options = DeleteOptions { is_orphaning, ..DeleteOptions::default() };
        send(&mut api, sets, "s", ClientVerb::Delete(options)).unwrap();
    }
    let remaining = unstructured::list(&api, pods);
    assert_eq!(remaining.len(), 1);
    assert_eq!(remaining[0].1["metadata"]["name"], "kept");
    assert_eq!(remaining[0].1["metadata"].get("ownerReferences"), None);
}

#[test]
fn server_side_apply_creates_an_object_and_removes_omitted_fields() {
    let mut api = api_with_namespace();
    let maps = id("", "configmaps");
    let apply = |data: Value| ClientVerb::Apply {
        config: Arc::new(json!({"data": data})),
        scope: UpdateScope::Main,
        is_forced: false,
    };
    send(&mut api, maps, "m", apply(json!({"a": "1"}))).unwrap();
    let map = send(&mut api, maps, "m", apply(json!({"b": "2"}))).unwrap().unwrap();
    assert_eq!(map["data"], json!({"b": "2"}));
    let error = send(&mut api, maps, "missing", patch(json!({}), PatchKind::Merge)).unwrap_err();
    assert_eq!(error.message, "configmaps \"missing\" not found");
}

#[test]
fn failed_precondition_blocks_deletion() {
    let mut api = api_with_namespace();
    let pods = id("", "pods");
    create(&mut api, pods, pod("a")).unwrap();
    let options = DeleteOptions { uid: Some("other".to_owned()), ..DeleteOptions::default() };
    assert_eq!(send(&mut api, pods, "a", ClientVerb::Delete(options)).unwrap_err().code, 409);
    send(&mut api, pods, "a", ClientVerb::Delete(DeleteOptions::default())).unwrap();
    assert!(unstructured::list(&api, pods).is_empty());
}

#[test]
fn repeated_apply_keeps_default_tolerations_and_writes_nothing() {
    let mut api = api_with_namespace();
    api.set_has_kubelets(true);
    api.set_has_node_controllers(true);
    let mut config = pod("a");
    config["spec"]["tolerations"] = json!([{"key": "a", "operator": "Exists"}]);
    let verb = ClientVerb::Apply { config: Arc::new(config), scope: UpdateScope::Main, is_forced: false };
    let key = NamespacedName::new("shop", "a");
    let request = ClientRequest { resource: ResourceId::PODS, key, verb, manager: FieldManager::default() };
    let created = execute(&mut api, &request, NOW).unwrap().unwrap();
    assert_eq!(array_at(&created, "/spec/tolerations").len(), 3);
    let later = NOW + schedscope_api::Duration::from_secs(60);
    assert_eq!(execute(&mut api, &request, later).unwrap().unwrap(), created);
}

#[test]
fn apply_keeps_fields_without_an_owner() {
    let mut api = api_with_namespace();
    let (maps, key) = (id("", "configmaps"), NamespacedName::new("shop", "m"));
    let apply =
        |config| ClientVerb::Apply { config: Arc::new(config), scope: UpdateScope::Main, is_forced: false };
    send(&mut api, maps, "m", apply(json!({"data": {"applied": "1"}}))).unwrap();
    let mut map = Arc::unwrap_or_clone(require(&api, maps, &key).unwrap());
    map["data"]["controller"] = "2".into();
    unstructured::update(&mut api, maps, map, UpdateScope::Whole, NOW).unwrap();
    let map = send(&mut api, maps, "m", apply(json!({}))).unwrap().unwrap();
    assert_eq!(map["data"], json!({"controller": "2"}));
}

#[test]
fn object_whose_managed_fields_could_not_be_parsed_again_is_rejected() {
    let mut api = api_with_namespace();
    let nested = |levels| (0..levels).fold(json!(1), |inner, _| json!({"a": inner}));
    let mut create = |name, levels| {
        send(&mut api, id("", "configmaps"), name, ClientVerb::Create(Arc::new(nested(levels))))
    };
    let deepest = create("m", 100).unwrap().unwrap();
    assert_eq!(serde_json::from_str::<Value>(&deepest.to_string()).unwrap(), *deepest);
    assert_eq!(create("n", 101).unwrap_err().code, 400);
}
