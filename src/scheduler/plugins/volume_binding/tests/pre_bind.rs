//! Tests of Reserve, PreBind and Unreserve in VolumeBinding.

use super::*;
use crate::framework::WriteVerb;
use schedscope_api::Kind;

const PENDING: PreBindProgress = PreBindProgress::Pending { wake_at: None };

fn done(text: &str) -> PreBindProgress {
    PreBindProgress::Done(if text.is_empty() { Status::SUCCESS } else { Status::error(text) })
}

/// Creates a cluster with a static volume for the claim `data` and dynamic provisioning for the claim `provisioned`.
fn cluster() -> Cluster {
    Cluster::new(&format!(
        "---\n{{kind: Pod, apiVersion: v1, metadata: {{name: p}}}}\n{}{}{}",
        volume("v", "5Gi", "east", ""),
        claim("data", "local", "5Gi", ""),
        claim("provisioned", "fast", "5Gi", "")
    ))
}

/// Completes all writes for a pod that is reserved on node `a`. The first binding check is due one second
/// later.
fn write_all(cluster: &mut Cluster, state: &mut CycleState, pod: &PodInfo) -> Vec<Object> {
    let mut written = Vec::new();
    loop {
        let (progress, writes) = cluster.pre_bind(state, pod, "a");
        let [write] = writes.as_slice() else {
            let first_poll = cluster.fixture.now + Duration::from_secs(1);
            assert_eq!(progress, PreBindProgress::Pending { wake_at: Some(first_poll) });
            return written;
        };
        assert_eq!((progress, write.verb), (PENDING, WriteVerb::Update));
        // No further write is requested while one is in flight.
        assert_eq!(cluster.pre_bind(state, pod, "a"), (PENDING, Vec::new()));
        let result = cluster.apply(write);
        written.push(result.clone());
        state.put_write_result(names::VOLUME_BINDING, write.clone(), Ok(result));
    }
}

/// Advances the clock by one second and calls PreBind.
fn poll(cluster: &mut Cluster, state: &mut CycleState, pod: &PodInfo) -> PreBindProgress {
    cluster.fixture.now += Duration::from_secs(1);
    cluster.pre_bind(state, pod, "a").0
}

fn pending_for_a_second(cluster: &Cluster) -> PreBindProgress {
    PreBindProgress::Pending { wake_at: Some(cluster.fixture.now + Duration::from_secs(1)) }
}

/// Binds a claim, as the PV controller does for `data` and the provisioner for `provisioned`.
fn bind(cluster: &mut Cluster, name: &str, volume: &str) {
    let mut claim = cluster.claim(name);
    claim.spec.volume_name = volume.into();
    claim.metadata.annotations.insert(BIND_COMPLETED.into(), "yes".into());
    claim.status.phase = "Bound".into();
    cluster.put(claim.into());
}

#[test]
fn reserve_assumes_volumes_and_unreserve_reverts_them() {
    let cluster = cluster();
    let before = cluster.digest();
    let pod = pod(&["data", "provisioned"]);
    let mut state = cluster.reserve(&pod, "a");
    assert_eq!(cluster.assumed(), (vec!["v".to_owned()], vec!["provisioned".to_owned()]));
    assert_ne!(cluster.digest(), before);
    let (result, status) =
        cluster.plugin.pre_bind_pre_flight(&cluster.fixture.handle(), &mut state, &pod, &"a".into());
    assert!(result.allow_parallel && status.is_success());
    cluster.unreserve(&mut state, &pod, "a");
    assert_eq!((cluster.assumed(), cluster.digest()), ((Vec::new(), Vec::new()), before));
}

#[test]
fn assumed_volume_is_unavailable_to_other_claims() {
    let cluster = Cluster::with_manifests(&[
        volume("v", "5Gi", "east", ""),
        claim("data", "local", "5Gi", ""),
        claim("more", "local", "5Gi", ""),
    ]);
    cluster.reserve(&pod(&["data"]), "a");
    let conflict = super::super::binder::BIND_CONFLICT;
    assert_eq!(
        cluster.filter(&named_pod("q", &["more"])),
        by_node(conflict, conflict),
        "the only volume is taken"
    );
    assert_eq!(cluster.filter(&named_pod("q", &["data"])), by_node("", conflict));
}

#[test]
fn volumes_are_written_before_claims_and_bindings_are_polled_every_second() {
    let mut cluster = cluster();
    let pod = pod(&["provisioned", "data"]);
    let mut state = cluster.reserve(&pod, "a");
    let written = write_all(&mut cluster, &mut state, &pod);
    let [Object::PersistentVolume(volume), Object::PersistentVolumeClaim(claim)] = written.as_slice() else {
        unreachable!("two writes, the volume first: {written:?}")
    };
    let reference = volume.spec.claim_ref.clone().unwrap();
    assert_eq!((reference.key().to_string().as_str(), &*reference.uid), ("default/data", "uid-data"));
    assert_eq!((reference.kind.as_str(), reference.api_version.as_str()), ("PersistentVolumeClaim", "v1"));
    assert_eq!(volume.metadata.annotations.get(BOUND_BY_CONTROLLER).map(|value| &**value), Some("yes"));
    assert_eq!(claim.metadata.annotations.get(SELECTED_NODE).map(|node| &**node), Some("a"));
    assert_eq!(cluster.assumed(), (Vec::new(), Vec::new()), "the watch has reported it");
    let progress = poll(&mut cluster, &mut state, &pod);
    assert_eq!(progress, pending_for_a_second(&cluster));
    bind(&mut cluster, "data", "v");
    // The bindings are not checked again until the poll interval has elapsed.
    let progress = cluster.pre_bind(&mut state, &pod, "a").0;
    assert_eq!(progress, pending_for_a_second(&cluster));
    let progress = poll(&mut cluster, &mut state, &pod);
    assert_eq!(progress, pending_for_a_second(&cluster), "the other claim is not bound");
    bind(&mut cluster, "provisioned", "new");
    let progress = poll(&mut cluster, &mut state, &pod);
    assert_eq!(progress, pending_for_a_second(&cluster), "its volume has not been reported yet");
    let mut provisioned = cluster.volume("v");
    provisioned.metadata.name = "new".into();
    cluster.put(provisioned.into());
    assert_eq!(poll(&mut cluster, &mut state, &pod), done(""));
}

#[test]
fn failed_write_fails_pre_bind_and_reverts_remaining_assumptions() {
    let mut cluster = cluster();
    let pod = pod(&["data", "provisioned"]);
    let mut state = cluster.reserve(&pod, "a");
    let (_, writes) = cluster.pre_bind(&mut state, &pod, "a");
    let rejected = failure(ApiFailureReason::Conflict, "the object has been modified");
    state.put_write_result(names::VOLUME_BINDING, writes[0].clone(), Err(rejected));
    assert_eq!(cluster.pre_bind(&mut state, &pod, "a").0, done("the object has been modified"));
    assert_eq!(cluster.assumed(), (Vec::new(), Vec::new()));
    let mut state = cluster.reserve(&pod, "a");
    let (_, writes) = cluster.pre_bind(&mut state, &pod, "a");
    let written = cluster.apply(&writes[0]);
    state.put_write_result(names::VOLUME_BINDING, writes[0].clone(), Ok(written));
    let (_, writes) = cluster.pre_bind(&mut state, &pod, "a");
    let rejected = failure(ApiFailureReason::Other, "no");
    state.put_write_result(names::VOLUME_BINDING, writes[0].clone(), Err(rejected));
    assert_eq!(cluster.pre_bind(&mut state, &pod, "a").0, done("no"));
    assert_eq!(cluster.assumed(), (Vec::new(), Vec::new()));
    assert!(cluster.volume("v").spec.claim_ref.is_some(), "completed writes are not reverted");
}

#[test]
fn a_volume_that_has_changed_since_filter_cannot_be_assumed() {
    let mut cluster = cluster();
    let pod = pod(&["data"]);
    let mut state = cluster.pre_filter(&pod).unwrap();
    let seen = cluster.volume("v");
    cluster.put(seen.clone().into());
    let status = cluster.plugin.reserve(&cluster.fixture.handle(), &mut state, &pod, &"a".into());
    let (stored, seen) = (cluster.version, seen.metadata.resource_version);
    assert_eq!(status.message(), format!("\"v\" is out of sync (stored: {stored}, assume: {seen})"));
    cluster.fixture.remove(Kind::PersistentVolume, &NamespacedName::cluster("v"));
    let status = cluster.plugin.reserve(&cluster.fixture.handle(), &mut state, &pod, &"a".into());
    assert_eq!(status.message(), "persistentvolumes \"v\" not found");
    assert_eq!(cluster.assumed(), (Vec::new(), Vec::new()));
}

/// Completes the writes for `claim`, applies `change`, and asserts that the next binding check fails with `reason`.
#[track_caller]
fn assert_fails_after(claim: &str, change: impl Fn(&mut Cluster), reason: &str) {
    let (mut cluster, pod) = (cluster(), pod(&[claim]));
    let mut state = cluster.reserve(&pod, "a");
    write_all(&mut cluster, &mut state, &pod);
    change(&mut cluster);
    assert_eq!(poll(&mut cluster, &mut state, &pod), done(&format!("binding volumes: {reason}")));
}

#[test]
fn binding_check_reports_deleted_objects() {
    let key = |name: &str| NamespacedName::new("default", name);
    let delete = |kind, key: NamespacedName| move |cluster: &mut Cluster| cluster.fixture.remove(kind, &key);
    assert_fails_after(
        "data",
        delete(Kind::Pod, key("p")),
        "pod does not exist any more: pod \"p\" not found",
    );
    let reason = "failed to get node \"a\": node \"a\" not found";
    assert_fails_after("data", delete(Kind::Node, NamespacedName::cluster("a")), reason);
    let reason = "failed to check binding: persistentvolumes \"v\" not found";
    assert_fails_after("data", delete(Kind::PersistentVolume, NamespacedName::cluster("v")), reason);
    let reason = "failed to check binding: persistentvolumeclaims \"default/data\" not found";
    assert_fails_after("data", delete(Kind::PersistentVolumeClaim, key("data")), reason);
    let reason = "failed to check provisioning pvc: persistentvolumeclaims \"default/provisioned\" not found";
    assert_fails_after("provisioned", delete(Kind::PersistentVolumeClaim, key("provisioned")), reason);
}

#[test]
fn binding_check_reports_updates_that_invalidate_the_binding() {
    let reset_volume = |cluster: &mut Cluster| {
        let mut volume = cluster.volume("v");
        volume.spec.claim_ref = None;
        cluster.put(volume.into());
    };
    assert_fails_after("data", reset_volume, "ClaimRef got reset for pv \"v\"");
    let unlabeled = object("{kind: Node, apiVersion: v1, metadata: {name: a}}");
    let reason = "pv \"v\" node affinity doesn't match node \"a\": no matching NodeSelectorTerms";
    assert_fails_after("data", |cluster| cluster.put(unlabeled.clone()), reason);
    let select_node = |cluster: &mut Cluster, node: Option<&str>| {
        let mut claim = cluster.claim("provisioned");
        claim.metadata.annotations = node.iter().map(|node| (SELECTED_NODE.into(), (*node).into())).collect();
        cluster.put(claim.into());
    };
    let reason = "selectedNode annotation reset for PVC \"provisioned\"";
    assert_fails_after("provisioned", |cluster| select_node(cluster, None), reason);
    let reason = "provisioning failed for PVC \"provisioned\"";
    assert_fails_after("provisioned", |cluster| select_node(cluster, Some("b")), reason);
}

#[test]
fn pre_bind_waits_for_the_watch_event_of_its_own_write() {
    let mut cluster = cluster();
    let pod = pod(&["data"]);
    let mut state = cluster.reserve(&pod, "a");
    let (_, writes) = cluster.pre_bind(&mut state, &pod, "a");
    let mut result = writes[0].object.clone();
    result.metadata_mut().resource_version = "1000".to_owned();
    state.put_write_result(names::VOLUME_BINDING, writes[0].clone(), Ok(result));
    cluster.pre_bind(&mut state, &pod, "a");
    assert_eq!(cluster.assumed().0, ["v"], "it is assumed until then");
    let progress = poll(&mut cluster, &mut state, &pod);
    assert_eq!(progress, pending_for_a_second(&cluster));
}

/// Returns the cycle state of a pod whose claim is still unbound one second before the ten-minute timeout.
fn wait_until_last_poll(cluster: &mut Cluster, pod: &PodInfo) -> CycleState {
    let mut state = cluster.reserve(pod, "a");
    write_all(cluster, &mut state, pod);
    for _ in 1..600 {
        let progress = poll(cluster, &mut state, pod);
        assert_eq!(progress, pending_for_a_second(cluster));
    }
    state
}

#[test]
fn binding_times_out_after_ten_minutes() {
    let mut cluster = cluster();
    let pod = pod(&["data"]);
    let mut state = wait_until_last_poll(&mut cluster, &pod);
    assert_eq!(poll(&mut cluster, &mut state, &pod), done("binding volumes: context deadline exceeded"));
}

#[test]
fn binding_that_completes_exactly_at_the_deadline_succeeds() {
    let mut cluster = cluster();
    let pod = pod(&["data"]);
    let mut state = wait_until_last_poll(&mut cluster, &pod);
    bind(&mut cluster, "data", "v");
    assert_eq!(poll(&mut cluster, &mut state, &pod), done(""));
}

#[test]
fn preemption_cancels_pre_bind_with_its_reason() {
    let cluster = cluster();
    let pod = pod(&["data"]);
    let mut state = cluster.reserve(&pod, "a");
    let (handle, node) = (cluster.fixture.handle(), "a".into());
    let progress = cluster.plugin.pre_bind(&handle, &mut state, &pod, &node, Some("preempted"));
    assert_eq!(progress, done("preempted"));
    assert_eq!(cluster.assumed(), (Vec::new(), Vec::new()));
}

#[test]
fn each_profile_has_its_own_assume_cache() {
    let mut cluster = cluster();
    cluster.reserve(&pod(&["data"]), "a");
    cluster.fixture.framework.profile_name = "other".into();
    assert_eq!(cluster.filter(&named_pod("q", &["data"])).unwrap()[0].1, "");
    let state = cluster.reserve(&named_pod("q", &["data"]), "a");
    assert_eq!(state.entries().count(), 1);
    let assumed = |profile: &str| {
        cluster.fixture.states.read(|state: &VolumeState| state.assumed(profile).volumes().count()).unwrap()
    };
    assert_eq!((assumed("default-scheduler"), assumed("other")), (1, 1));
}
