//! Tests for the sandbox API's responses and watch events.

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::{AllocationResult, PersistentVolumeClaim, Pod, PodCondition, ResourceClaim};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Uid};
use schedscope_scheduler::config::Release;
use schedscope_scheduler::framework::{ApiWrite, WriteVerb};

use super::resources::ResourceId;
use super::*;
use crate::testkit::sandboxes::START;

fn sources(text: &str) -> Vec<Source> {
    vec![Source { name: "test.yaml".to_owned(), text: text.to_owned() }]
}

pub(super) fn objects(text: &str) -> Vec<Object> {
    load(&sources(text)).unwrap().objects
}

pub(super) fn api_with(text: &str) -> SandboxApi {
    SandboxApi::new(objects(text), START).unwrap()
}

pub(super) fn id(group: &str, plural: &str) -> ResourceId {
    ResourceId::of(group, plural).unwrap()
}

/// Returns an API with a pod for each name and spec.
fn api_with_pods(pods: &[(&str, &str)]) -> SandboxApi {
    api_with(&pods.iter().map(|(name, spec)| pod_text(name, spec)).collect::<String>())
}

pub(super) fn pod_text(name: &str, spec: &str) -> String {
    format!("kind: Pod\napiVersion: v1\nmetadata: {{name: {name}}}\nspec: {spec}\n---\n")
}

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

fn uid(name: &str) -> Uid {
    Uid::from(format!("pod/default/{name}"))
}

fn pod(api: &SandboxApi, name: &str) -> Pod {
    Pod::clone(api.objects().pods.get(&key(name)).unwrap())
}

fn condition(status: &str) -> PodCondition {
    pod_condition("PodScheduled", status, "Unschedulable", "")
}

/// Drains the watch events, formatted as `+ default/a`, `~ default/a` or `- default/a`.
fn drain_events(api: &mut SandboxApi) -> Vec<String> {
    let text = |event: WatchEvent| match event {
        WatchEvent::Added(object) => format!("+ {}", object.key()),
        WatchEvent::Modified { new, .. } => format!("~ {}", new.key()),
        WatchEvent::Deleted(object) => format!("- {}", object.key()),
    };
    api.take_events().into_iter().map(text).collect()
}

#[test]
fn a_bind_sets_the_node_and_clears_the_nomination() {
    let mut api =
        api_with("kind: Pod\napiVersion: v1\nmetadata: {name: a}\nstatus: {nominatedNodeName: n2}\n");
    let before = pod(&api, "a");
    assert_eq!((&*before.metadata.uid, before.metadata.resource_version.as_str()), ("pod/default/a", "1"));
    assert_eq!(before.metadata.creation_timestamp, Some(START));
    let now = START + Duration::from_secs(5);
    api.bind(&key("a"), &uid("a"), &"n1".into(), now).unwrap();
    let bound = pod(&api, "a");
    assert_eq!((&*bound.spec.node_name, &*bound.status.nominated_node_name), ("n1", ""));
    assert_eq!((bound.status.start_time, bound.metadata.resource_version.as_str()), (Some(now), "2"));
    let scheduled = bound.condition("PodScheduled").unwrap();
    assert_eq!((scheduled.status.as_str(), scheduled.last_transition_time), ("True", Some(now)));
    let events = api.take_events();
    assert_eq!(events, [WatchEvent::Modified { old: before.into(), new: bound.into() }]);
}

#[test]
fn bind_errors_match_api_server_messages() {
    let mut api = api_with_pods(&[
        ("bound", "{nodeName: n1}"),
        ("gated", "{schedulingGates: [{name: g}]}"),
        ("other", "{}"),
        ("terminating", "{nodeName: n1}"),
    ]);
    api.delete_pod(&key("terminating"), START).unwrap();
    api.take_events();
    let mut error = |name: &str, uid_name: &str| {
        api.bind(&key(name), &uid(uid_name), &"n1".into(), START).unwrap_err().to_string()
    };
    assert_eq!(error("missing", "missing"), "pods \"missing\" not found");
    for (name, reason) in [
        ("bound", "is already assigned to node \"n1\""),
        ("gated", "has non-empty .spec.schedulingGates"),
        ("terminating", "is being deleted, cannot be assigned to a host"),
    ] {
        let expected = format!("Operation cannot be fulfilled on pods/binding {name:?}: pod {name} {reason}");
        assert_eq!(error(name, name), expected);
    }
    assert_eq!(
        error("other", "old"),
        "Operation cannot be fulfilled on pods \"other\": StorageError: invalid object, Code: 4, Key: \
         /registry/pods/default/other, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: UID in \
         precondition: pod/default/old, UID in object meta: pod/default/other"
    );
    assert!(drain_events(&mut api).is_empty());
}

#[test]
fn status_patch_changes_only_given_fields() {
    let mut api = api_with(&pod_text("a", "{}"));
    let (key, uid) = (key("a"), uid("a"));
    let later = |seconds| START + Duration::from_secs(seconds);
    api.patch_pod_status(&key, &uid, Some(condition("False")), None, later(1)).unwrap();
    api.patch_pod_status(&key, &uid, None, Some("n1".into()), later(2)).unwrap();
    let patched = pod(&api, "a").status;
    assert_eq!(&*patched.nominated_node_name, "n1");
    assert_eq!(patched.conditions.first().unwrap().last_transition_time, Some(later(1)));
    assert_eq!(drain_events(&mut api), ["~ default/a", "~ default/a"]);
    // A no-op patch emits no event. The transition time changes only with the status.
    api.patch_pod_status(&key, &uid, Some(condition("False")), Some("n1".into()), later(3)).unwrap();
    assert!(drain_events(&mut api).is_empty());
    api.patch_pod_status(&key, &uid, Some(condition("True")), Some("".into()), later(4)).unwrap();
    let patched = pod(&api, "a").status;
    assert_eq!((&*patched.nominated_node_name, patched.conditions.len()), ("", 1));
    assert_eq!(patched.conditions.first().unwrap().last_transition_time, Some(later(4)));
    assert!(matches!(
        api.patch_pod_status(&key, &"x".into(), None, None, START),
        Err(ApiError::Conflict { .. })
    ));
}

#[test]
fn running_pod_is_removed_when_grace_period_expires() {
    let mut api = api_with_pods(&[
        ("slow", "{nodeName: n1}"),
        ("quick", "{nodeName: n1, terminationGracePeriodSeconds: 5}"),
        ("hard", "{nodeName: n1, terminationGracePeriodSeconds: 0}"),
        ("pending", "{}"),
    ]);
    for name in ["slow", "quick", "hard", "pending"] {
        api.evict_pod(&key(name), &uid(name), START).unwrap();
    }
    assert_eq!(
        drain_events(&mut api),
        ["~ default/slow", "~ default/quick", "- default/hard", "- default/pending"]
    );
    assert_eq!(pod(&api, "quick").metadata.deletion_timestamp, Some(START + Duration::from_secs(5)));
    assert_eq!(api.next_timeout(), Some(START + Duration::from_secs(5)));
    api.delete_pod(&key("quick"), START + Duration::from_secs(4)).unwrap();
    api.advance(START + Duration::from_millis(4_999));
    assert!(drain_events(&mut api).is_empty());
    api.advance(START + Duration::from_secs(40));
    assert_eq!(drain_events(&mut api), ["- default/quick", "- default/slow"]);
    assert_eq!((api.next_timeout(), api.objects().count(Kind::Pod)), (None, 0));
}

#[test]
fn eviction_has_uid_precondition() {
    let mut api = api_with(&pod_text("a", "{}"));
    let error = api.evict_pod(&key("a"), &"old".into(), START).unwrap_err();
    assert_eq!(
        error.to_string(),
        "Operation cannot be fulfilled on Pod \"a\": the UID in the precondition (old) does not match the UID in \
         record (pod/default/a). The object might have been deleted and then recreated"
    );
    assert_eq!(
        api.evict_pod(&key("b"), &"old".into(), START).unwrap_err().to_string(),
        "pods \"b\" not found"
    );
}

#[test]
fn recreated_object_gets_new_uid() {
    let mut api = api_with(&pod_text("a", "{}"));
    api.delete_pod(&key("a"), START).unwrap();
    let object = objects(&pod_text("a", "{}")).pop().unwrap();
    assert_eq!(api.create(object.clone(), START), Ok(Applied::Created));
    assert_eq!(&*pod(&api, "a").metadata.uid, "pod/default/a#2");
    assert_eq!(api.create(object, START).unwrap_err().to_string(), "pods \"a\" already exists");
    api.delete_pod(&key("a"), START).unwrap();
    let events = api.take_events();
    let versions: Vec<_> = events.iter().map(|it| it.object().metadata().resource_version.as_str()).collect();
    assert_eq!(versions, ["1", "3", "3"]);
    let class = NamespacedName::cluster("gold");
    assert_eq!(
        api.delete(Kind::PriorityClass, &class, START).unwrap_err().to_string(),
        "priorityclasses.scheduling.k8s.io \"gold\" not found"
    );
}

#[test]
fn replaced_pod_keeps_server_managed_fields() {
    let mut api = api_with(&pod_text("a", "{}"));
    api.patch_pod_status(&key("a"), &uid("a"), Some(condition("False")), None, START).unwrap();
    api.bind(&key("a"), &uid("a"), &"n1".into(), START).unwrap();
    api.delete_pod(&key("a"), START).unwrap();
    api.take_events();
    let before = pod(&api, "a");
    let text = "kind: Pod\napiVersion: v1\nmetadata: {name: a, labels: {new: x}}\n";
    let object = objects(text).pop().unwrap();
    assert_eq!(api.apply(object.clone(), START + Duration::from_secs(9)), Ok(Applied::Configured));
    let after = pod(&api, "a");
    assert_eq!((after.metadata.labels.len(), &after.spec, &after.status), (1, &before.spec, &before.status));
    assert_eq!(after.metadata.uid, before.metadata.uid);
    assert_eq!(after.metadata.deletion_timestamp, before.metadata.deletion_timestamp);
    assert_eq!(api.apply(object, START), Ok(Applied::Unchanged));
    assert_eq!(drain_events(&mut api), ["~ default/a"]);
}

#[test]
fn terminal_pods_are_not_stored() {
    let done = "kind: Pod\napiVersion: v1\nmetadata: {name: a}\nstatus: {phase: Succeeded}\n";
    assert_eq!(api_with(done).objects().count(Kind::Pod), 0);
    let mut api = api_with(&pod_text("a", "{nodeName: n1}"));
    let object = objects(done).pop().unwrap();
    assert_eq!(api.apply(object, START), Ok(Applied::Ended));
    assert_eq!(drain_events(&mut api), ["- default/a"]);
}

#[test]
fn terminating_pod_from_dump_is_removed_after_grace_period() {
    let text = |name: &str, at: &str| {
        format!(
            "kind: Pod\napiVersion: v1\nmetadata: {{name: {name}, deletionTimestamp: \"{at}\"}}\nspec: {{nodeName: n1}}\n---\n"
        )
    };
    let manifest = [
        text("past", "2025-12-31T00:00:00Z"),
        text("soon", "2026-01-01T00:00:10Z"),
        text("later", "2026-11-30T00:00:00Z"),
    ];
    let api = api_with(&manifest.concat());
    let due: Vec<(u64, String)> =
        api.terminating.by_time().map(|(at, key)| ((*at - START).as_secs(), key.name.to_string())).collect();
    assert_eq!(due, [(10, "soon".to_owned()), (30, "later".to_owned()), (30, "past".to_owned())]);
}

#[test]
fn admission_error_includes_source_location() {
    let text = "kind: Pod\napiVersion: v1\nmetadata: {name: a, namespace: shop}\nspec:\n  priorityClassName: gold\n---\nkind: Pod\napiVersion: v1\nmetadata: {name: b}\nspec: {priorityClassName: late}\n---\nkind: PriorityClass\napiVersion: scheduling.k8s.io/v1\nmetadata: {name: late}\nvalue: 7\n";
    let loaded = load(&sources(text)).unwrap();
    let errors = SandboxApi::from_manifests(loaded.clone(), &sources(text), START).unwrap_err();
    assert_eq!(
        errors.to_string(),
        "test.yaml:5:22: document 1: Pod shop/a: spec.priorityClassName: no PriorityClass with name gold was found\n  \
         |\n5 |   priorityClassName: gold\n  |                      ^"
    );
    let error = SandboxApi::new(loaded.objects, START).unwrap_err();
    assert_eq!(error.errors.iter().map(|error| error.index).collect::<Vec<_>>(), [0]);
}

fn with_claims() -> SandboxApi {
    api_with(
        "kind: PersistentVolumeClaim\napiVersion: v1\nmetadata: {name: data}\nspec: {storageClassName: fast}\n---\n\
         kind: ResourceClaim\napiVersion: resource.k8s.io/v1\nmetadata: {name: gpu}\nspec: {}\n---\n",
    )
}

fn resource_claim(api: &SandboxApi) -> ResourceClaim {
    ResourceClaim::clone(api.objects().resource_claims.get(&key("gpu")).unwrap())
}

fn write(api: &mut SandboxApi, verb: WriteVerb, object: impl Into<Object>) -> Result<Object, ApiError> {
    writes::execute(api, &ApiWrite { verb, object: object.into() }, START)
}

#[test]
fn finalizers_block_deletion_only_if_controllers_run() {
    let data = key("data");
    let mut api = with_claims();
    api.delete(Kind::PersistentVolumeClaim, &data, START).unwrap();
    assert!(api.objects().persistent_volume_claims.is_empty(), "no controller would remove the finalizer");
    let mut api = with_claims();
    api.set_has_controllers();
    api.take_events();
    api.delete(Kind::PersistentVolumeClaim, &data, START).unwrap();
    api.delete(Kind::PersistentVolumeClaim, &data, START).unwrap();
    let claim = api.objects().persistent_volume_claims.get(&data).cloned().unwrap();
    assert_eq!(claim.metadata.deletion_timestamp, Some(START));
    assert_eq!(api.take_events().len(), 1, "a second deletion changes nothing");
    let mut finalized = PersistentVolumeClaim::clone(&claim);
    finalized.metadata.finalizers.clear();
    write(&mut api, WriteVerb::Update, finalized).unwrap();
    assert!(api.objects().persistent_volume_claims.is_empty());
    assert!(matches!(api.take_events().as_slice(), [WatchEvent::Deleted(_)]));
}

#[test]
fn status_update_and_object_update_are_independent() {
    let mut api = with_claims();
    let stale = resource_claim(&api);
    let mut with_finalizer = stale.clone();
    with_finalizer.metadata.finalizers.push(Str::from("x"));
    with_finalizer.status.allocation = Some(AllocationResult::default());
    write(&mut api, WriteVerb::Update, with_finalizer).unwrap();
    assert_eq!(resource_claim(&api).status.allocation, None, "the status is not written");
    let mut allocated = stale;
    allocated.status.allocation = Some(AllocationResult::default());
    let error = write(&mut api, WriteVerb::UpdateStatus, allocated.clone()).unwrap_err();
    assert_eq!(
        error.to_string(),
        "Operation cannot be fulfilled on resourceclaims.resource.k8s.io \"gpu\": the object has been modified; please apply your changes to the latest version and try again"
    );
    allocated.metadata.resource_version.clear();
    write(&mut api, WriteVerb::UpdateStatus, allocated).unwrap();
    let claim = resource_claim(&api);
    assert!(claim.status.allocation.is_some());
    assert_eq!(claim.metadata.finalizers.len(), 1, "the rest is not written");
}

#[test]
fn reapplying_manifest_keeps_fields_set_by_controllers() {
    let mut api = with_claims();
    let claims =
        |api: &SandboxApi| api.objects().persistent_volume_claims.get(&key("data")).cloned().unwrap();
    let mut bound = PersistentVolumeClaim::clone(&claims(&api));
    bound.spec.volume_name = Str::from("disk");
    bound.metadata.annotations.insert(Str::from("pv.kubernetes.io/bind-completed"), Str::from("yes"));
    bound.status.phase = "Bound".to_owned();
    api.store(bound.into());
    let stored = claims(&api);
    let again = "kind: PersistentVolumeClaim\napiVersion: v1\nmetadata: {name: data}\nspec: {storageClassName: fast}\n";
    assert_eq!(api.apply(objects(again).pop().unwrap(), START), Ok(Applied::Unchanged));
    assert_eq!(claims(&api), stored);
}

/// With the LimitRange's request written into the container, these are the requests that kube-scheduler v1.36.3 and
/// v1.37.3 count.
#[test]
fn pod_level_requests_are_completed_after_the_limit_range_from_v1_37() {
    let range = "{apiVersion: v1, kind: LimitRange, metadata: {name: defaults}, \
                 spec: {limits: [{type: Container, defaultRequest: {cpu: 300m}}]}}";
    let requests = |version: &str, metadata: &str, resources: &str| {
        let mut api = api_with(range);
        api.set_release(Release::nearest(version.parse().unwrap()));
        let spec = format!("{{resources: {resources}, containers: [{{name: c, image: i}}]}}");
        api.create(objects(&pod_text(&format!("web{metadata}"), &spec)).remove(0), START).unwrap();
        let resources = Option::clone(&pod(&api, "web").spec.resources).unwrap();
        resources.requests.iter().map(|(name, amount)| format!("{name}={amount}")).collect::<Vec<_>>()
    };
    let only_memory = "{requests: {memory: 1Gi}}";
    assert_eq!(requests("1.36", "", only_memory), ["memory=1Gi"]);
    assert_eq!(requests("1.37", "", only_memory), ["cpu=300m", "memory=1Gi"]);
    assert_eq!(requests("1.37", "", "{limits: {cpu: 2}}"), ["cpu=300m"]);
    // A pod that a cluster has stored is not admitted again.
    assert_eq!(requests("1.37", ", uid: a", only_memory), ["memory=1Gi"]);
}
