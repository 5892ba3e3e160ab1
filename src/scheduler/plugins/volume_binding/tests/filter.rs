//! Tests for PreFilter and Filter of VolumeBinding.

use super::super::binder::{BIND_CONFLICT, NODE_CONFLICT, NOT_ENOUGH_SPACE, VOLUME_MISSING};
use super::*;
use crate::framework::Code;
use crate::framework::NodeList;

/// Returns the code and message with which PreFilter rejects the pod.
fn rejected(cluster: &Cluster, pod: &PodInfo) -> (Code, String) {
    let status = cluster.pre_filter(pod).unwrap_err();
    (status.code(), status.message())
}

#[test]
fn pod_without_claims_is_a_no_op_at_every_extension_point() {
    let cluster = Cluster::new("");
    let pod = pod_info(
        "{metadata: {name: p}, spec: {volumes: [{name: tmp, emptyDir: {}}, {name: c, csi: {driver: d}}]}}",
    );
    let (handle, plugin, mut state) = (cluster.fixture.handle(), &cluster.plugin, CycleState::new());
    let (_, status) = plugin.pre_filter(&handle, &mut state, &pod, &[]);
    assert_eq!((status.code(), status.message()), (Code::Skip, String::new()));
    assert_eq!(plugin.pre_score(&handle, &mut state, &pod, NodeList::of(&[])).code(), Code::Skip);
    let node = Str::from("a");
    assert!(plugin.reserve(&handle, &mut state, &pod, &node).is_success());
    let (result, status) = plugin.pre_bind_pre_flight(&handle, &mut state, &pod, &node);
    assert_eq!((result.allow_parallel, status.code()), (true, Code::Skip));
}

#[test]
fn later_extension_points_fail_if_pre_filter_did_not_run() {
    let cluster = Cluster::with_gates("", "StorageCapacityScoring=true");
    let (handle, plugin, mut state) = (cluster.fixture.handle(), &cluster.plugin, CycleState::new());
    let (pod, node) = (pod(&[]), Arc::clone(&cluster.fixture.snapshot.list()[0]));
    let not_found = Status::error("not found");
    assert_eq!(plugin.filter(&handle, &state, &pod, &node), not_found);
    assert_eq!(plugin.pre_score(&handle, &mut state, &pod, NodeList::of(&[])), not_found);
    assert_eq!(plugin.score(&handle, &state, &pod, &node).unwrap_err(), not_found);
    assert_eq!(plugin.reserve(&handle, &mut state, &pod, &"a".into()), not_found);
}

#[test]
fn unusable_claim_is_rejected_in_pre_filter() {
    let lost =
        claim("lost", "local", "1Gi", ", volumeName: missing").replace("phase: Pending", "phase: Lost");
    let deleting = claim("deleting", "local", "1Gi", "")
        .replace("uid: uid-deleting", "uid: u, deletionTimestamp: '2026-01-01T00:00:00Z'");
    let cluster = Cluster::new(&format!("{lost}{deleting}{}", claim("early", "now", "1Gi", "")));
    for (name, text) in [
        ("none", "persistentvolumeclaim \"none\" not found"),
        ("lost", "persistentvolumeclaim \"lost\" bound to non-existent persistentvolume \"missing\""),
        ("deleting", "persistentvolumeclaim \"deleting\" is being deleted"),
        ("early", "pod has unbound immediate PersistentVolumeClaims"),
    ] {
        assert_eq!(rejected(&cluster, &pod(&[name])), (Code::UnschedulableAndUnresolvable, text.to_owned()));
    }
}

#[test]
fn ephemeral_claim_must_be_owned_by_the_pod() {
    let owner = |uid: &str| {
        format!("uid: u, ownerReferences: [{{kind: Pod, name: p, uid: {uid}, controller: true}}]")
    };
    let owned = claim("p-own", "fast", "1Gi", "").replace("uid: uid-p-own", &owner("p"));
    let other = claim("p-other", "fast", "1Gi", "").replace("uid: uid-p-other", &owner("q"));
    let cluster = Cluster::new(&format!("{owned}{other}"));
    let pod = |volume: &str| {
        pod_info(&format!(
            "{{metadata: {{name: p, namespace: default}}, spec: {{volumes: [{{name: {volume}, ephemeral: {{}}}}]}}}}"
        ))
    };
    assert_eq!(cluster.filter(&pod("own")), by_node("", ""));
    let rejected = |volume: &str| rejected(&cluster, &pod(volume)).1;
    assert_eq!(rejected("other"), "PVC default/p-other was not created for pod default/p (pod is not owner)");
    assert_eq!(
        rejected("late"),
        "waiting for ephemeral volume controller to create the persistentvolumeclaim \"p-late\""
    );
}

#[test]
fn missing_class_or_set_volume_name_means_immediate_binding() {
    let named = claim("named", "local", "1Gi", ", volumeName: v");
    let cluster = Cluster::new(&format!("{named}{}", claim("unknown", "missing", "1Gi", "")));
    for name in ["named", "unknown"] {
        assert_eq!(rejected(&cluster, &pod(&[name])).1, "pod has unbound immediate PersistentVolumeClaims");
    }
}

#[test]
fn bound_volume_restricts_the_pod_by_node_affinity() {
    let cluster = Cluster::with_manifests(&[
        volume("v", "1Gi", "east", ""),
        bound("data", "v"),
        bound("missing", "no-such-volume"),
    ]);
    assert_eq!(cluster.filter(&pod(&["data"])), by_node("", NODE_CONFLICT));
    assert_eq!(cluster.filter(&pod(&["missing"])), by_node(VOLUME_MISSING, VOLUME_MISSING));
    // The check of the bound claims stops at the first conflict.
    assert_eq!(cluster.filter(&pod(&["data", "missing"])), by_node(VOLUME_MISSING, NODE_CONFLICT));
}

#[test]
fn reasons_are_in_upstream_order() {
    let cluster = Cluster::with_manifests(&[
        volume("v", "1Gi", "east", ""),
        bound("data", "v"),
        claim("new", "local", "5Gi", ""),
    ]);
    let both = format!("{NODE_CONFLICT}, {BIND_CONFLICT}");
    assert_eq!(cluster.filter(&pod(&["new", "data"])), by_node(BIND_CONFLICT, &both));
}

#[test]
fn volume_must_satisfy_all_requirements_of_the_claim() {
    let fits = |volumes: &str, extra: &str| {
        let cluster = Cluster::new(&format!("{volumes}{}", claim("data", "local", "5Gi", extra)));
        cluster.filter(&pod(&["data"])) == by_node("", BIND_CONFLICT)
    };
    let matching = |extra: &str| volume("v", "5Gi", "east", extra);
    assert!(fits(&matching(""), ""));
    assert!(!fits(&volume("v", "4Gi", "east", ""), ""), "size");
    assert!(!fits(&matching(", volumeMode: Block"), ""), "mode");
    assert!(fits(&matching(", volumeMode: Block"), ", volumeMode: Block"));
    assert!(!fits(&matching(", volumeAttributesClassName: gold"), ""), "attributes");
    assert!(fits(&matching(", volumeAttributesClassName: gold"), ", volumeAttributesClassName: gold"));
    assert!(!fits(&matching(""), ", selector: {matchLabels: {tier: x}}"), "selector");
    let labelled = matching("").replace("{name: v}", "{name: v, labels: {tier: x}}");
    assert!(fits(&labelled, ", selector: {matchLabels: {tier: x}}"));
    assert!(!fits(&matching("").replace("[ReadWriteOnce]", "[ReadOnlyMany]"), ""), "access modes");
    assert!(!fits(&matching("").replace("Available", "Released"), ""), "phase");
    let deleting = matching("").replace("{name: v}", "{name: v, deletionTimestamp: '2026-01-01T00:00:00Z'}");
    assert!(!fits(&deleting, ""), "deletion");
    assert!(!fits(&matching("").replace("local", "other"), ""), "class");
    let annotated = matching("").replace("local", "other");
    let annotation = "{name: v, annotations: {volume.beta.kubernetes.io/storage-class: local}}";
    assert!(fits(&annotated.replace("{name: v}", annotation), ""), "the annotation counts first");
    assert!(!fits(&matching(", claimRef: {namespace: default, name: other}"), ""), "another claim's");
    assert!(fits(&matching(", claimRef: {namespace: default, name: data}"), ""), "reserved");
    assert!(
        !fits(&matching(", claimRef: {namespace: default, name: data, uid: older}"), ""),
        "an earlier claim's"
    );
}

#[test]
fn a_selector_that_cannot_be_parsed_is_an_error() {
    let selector = ", selector: {matchExpressions: [{key: tier, operator: Near}]}";
    let cluster = Cluster::new(&claim("data", "local", "1Gi", selector));
    let text = "error creating internal label selector for claim: default/data: \"Near\" is not a valid label selector operator";
    assert_eq!(cluster.filter(&pod(&["data"])), by_node(text, text));
}

#[test]
fn reserved_volume_is_the_only_candidate() {
    let reserved = volume("big", "50Gi", "west", ", claimRef: {namespace: default, name: data}");
    let cluster = Cluster::new(&format!(
        "{reserved}{}{}",
        volume("small", "5Gi", "east", ""),
        claim("data", "local", "5Gi", "")
    ));
    assert_eq!(cluster.filter(&pod(&["data"])), by_node(BIND_CONFLICT, ""));
}

#[test]
fn claims_of_one_pod_do_not_share_a_volume_and_the_smallest_comes_first() {
    let cluster = Cluster::with_manifests(&[
        volume("v5", "5Gi", "east", ""),
        volume("v9", "9Gi", "east", ""),
        claim("large", "local", "8Gi", ""),
        claim("small", "local", "1Gi", ""),
        claim("third", "local", "1Gi", ""),
    ]);
    assert_eq!(cluster.filter(&pod(&["large", "small"])), by_node("", BIND_CONFLICT));
    let all = pod(&["large", "small", "third"]);
    assert_eq!(cluster.filter(&all), by_node(BIND_CONFLICT, BIND_CONFLICT));
    cluster.reserve(&pod(&["large", "small"]), "a");
    let claim_of = |name: &str| {
        cluster.fixture.states.read(|state: &VolumeState| {
            let assumed = state.assumed("default-scheduler");
            let volume = assumed.volume(&state.index.volume(name).unwrap().volume);
            volume.spec.claim_ref.as_ref().unwrap().name.to_string()
        })
    };
    assert_eq!((claim_of("v5"), claim_of("v9")), (Some("small".to_owned()), Some("large".to_owned())));
}

#[test]
fn provisioning_respects_allowed_topologies() {
    let class = |terms: &str| {
        format!(
            "---\n{{kind: StorageClass, apiVersion: storage.k8s.io/v1, metadata: {{name: zonal}}, provisioner: x, volumeBindingMode: WaitForFirstConsumer, allowedTopologies: {terms}}}\n{}",
            claim("data", "zonal", "1Gi", "")
        )
    };
    let filter = |terms: &str| Cluster::new(&class(terms)).filter(&pod(&["data"]));
    let east = "{matchLabelExpressions: [{key: zone, values: [east]}]}";
    assert_eq!(filter("[]"), by_node("", ""));
    assert_eq!(filter(&format!("[{east}]")), by_node("", BIND_CONFLICT));
    let neither = by_node(BIND_CONFLICT, BIND_CONFLICT);
    assert_eq!(filter("[{matchLabelExpressions: []}]"), neither, "an empty term matches nothing");
    assert_eq!(
        filter("[{matchLabelExpressions: [{key: zone, values: []}]}]"),
        neither,
        "an invalid term matches nothing"
    );
    assert_eq!(filter(&format!("[{{}}, {east}]")), by_node("", BIND_CONFLICT));
}

/// Builds a fixture with a driver that publishes storage capacity, and the given capacities.
fn with_capacities(capacities: &[&str]) -> Cluster {
    let capacities = capacities.iter().enumerate().map(|(i, fields)| capacity(&format!("c{i}"), fields));
    Cluster::new(&[CSI_DRIVER, &capacities.collect::<String>(), &claim("data", "fast", "5Gi", "")].concat())
}

#[test]
fn provisioning_needs_enough_capacity_if_the_driver_publishes_it() {
    let filter = |capacities: &[&str]| with_capacities(capacities).filter(&pod(&["data"]));
    let neither = by_node(NOT_ENOUGH_SPACE, NOT_ENOUGH_SPACE);
    let in_east = by_node("", NOT_ENOUGH_SPACE);
    assert_eq!(filter(&[]), neither);
    assert_eq!(filter(&["nodeTopology: {matchLabels: {zone: east}}, capacity: 5Gi"]), in_east);
    assert_eq!(filter(&["nodeTopology: {}, capacity: 5Gi"]), by_node("", ""));
    assert_eq!(filter(&["capacity: 50Gi"]), neither, "no topology means nowhere");
    assert_eq!(filter(&["nodeTopology: {}, capacity: 4Gi"]), neither);
    assert_eq!(filter(&["nodeTopology: {}"]), neither, "an unset capacity counts as zero");
    assert_eq!(filter(&["nodeTopology: {}, capacity: 50Gi, maximumVolumeSize: 4Gi"]), neither);
    assert_eq!(filter(&["nodeTopology: {}, capacity: 1Gi, maximumVolumeSize: 5Gi"]), by_node("", ""));
    let invalid = "nodeTopology: {matchExpressions: [{key: zone, operator: Near}]}, capacity: 50Gi";
    assert_eq!(filter(&[invalid]), neither);
}

#[test]
fn capacity_is_not_checked_without_a_driver_or_a_storage_request() {
    let cluster = Cluster::new(&claim("data", "fast", "5Gi", ""));
    assert_eq!(cluster.filter(&pod(&["data"])), by_node("", ""));
    let mut cluster = with_capacities(&[]);
    let mut claim = cluster.claim("data");
    claim.spec.resources.requests.clear();
    cluster.put(claim.into());
    assert_eq!(cluster.filter(&pod(&["data"])), by_node("", ""));
}

#[test]
fn claim_with_a_selected_node_fits_only_that_node() {
    let selected = claim("data", "fast", "5Gi", "")
        .replace("uid: uid-data", "uid: u, annotations: {volume.kubernetes.io/selected-node: b}");
    let cluster = Cluster::new(&selected);
    assert_eq!(cluster.filter(&pod(&["data"])), by_node(BIND_CONFLICT, ""));
}

#[test]
fn in_tree_volume_is_translated_on_migrated_nodes() {
    let disk = |id: &str| {
        format!(
            "---\n{{kind: PersistentVolume, apiVersion: v1, metadata: {{name: v, labels: {{topology.kubernetes.io/zone: z1}}}}, spec: {{awsElasticBlockStore: {{volumeID: '{id}'}}}}}}\n{}",
            bound("data", "v")
        )
    };
    let csi_node = "---\n{kind: CSINode, apiVersion: storage.k8s.io/v1, metadata: {name: b, annotations: {storage.alpha.kubernetes.io/migrated-plugins: 'kubernetes.io/gce-pd,kubernetes.io/aws-ebs'}}}\n";
    let cluster = Cluster::new(&format!("{}{csi_node}", disk("vol-1")));
    assert_eq!(cluster.filter(&pod(&["data"])), by_node("", NODE_CONFLICT));
    let cluster = Cluster::new(&format!("{}{csi_node}", disk("aws://z1/disk")));
    let error = "could not translate pv: failed to translate Kubernetes ID to EBS Volume ID Invalid format for AWS volume (aws://z1/disk)";
    assert_eq!(cluster.filter(&pod(&["data"])), by_node("", error));
}
