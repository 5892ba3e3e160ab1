//! Tests the lifecycle of volume and device claims with the simulated controllers.

use schedscope_api::objects::{PersistentVolume, PersistentVolumeClaim, ResourceClaim};
use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::controllers::device_drivers::DeviceDrivers;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::run::{PodState, run_until_idle};
use schedscope_sandbox::testkit::sandboxes::{apply, drain, events, node_of, pod_of, sandbox};

const SECOND: Duration = Duration::from_secs(1);

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

fn with_controllers(manifest: &str) -> Sandbox {
    sandbox(manifest).with_controllers(Controllers::new(1))
}

/// Advances time by `time`, running all pending cycles before each timer.
fn run_for(cluster: &mut Sandbox, time: Duration) {
    let end = cluster.now() + time;
    drain(cluster);
    while cluster.next_timeout().is_some_and(|(at, _)| at <= end) {
        cluster.go_to_next_timeout();
        drain(cluster);
    }
    cluster.advance_time_to(end);
    drain(cluster);
}

fn claim(cluster: &Sandbox, name: &str) -> Option<PersistentVolumeClaim> {
    cluster.api().objects().persistent_volume_claims.get(&key(name)).map(|claim| (**claim).clone())
}

fn phase(cluster: &Sandbox, name: &str) -> String {
    claim(cluster, name).map(|claim| claim.status.phase).unwrap_or_default()
}

/// Returns the volume that the claim is bound to.
fn volume_of(cluster: &Sandbox, name: &str) -> Option<PersistentVolume> {
    let volume = claim(cluster, name)?.spec.volume_name;
    let volumes = &cluster.api().objects().persistent_volumes;
    volumes.get(&NamespacedName::cluster(volume)).map(|volume| (**volume).clone())
}

/// Returns the controllers' events, each as `reason object`.
fn controller_events(cluster: &Sandbox) -> Vec<String> {
    let log = cluster.controllers().unwrap();
    log.events().iter().map(|event| format!("{} {}", event.reason, event.object.name)).collect()
}

fn delete(cluster: &mut Sandbox, kind: Kind, name: &str) -> String {
    let edit = match kind {
        Kind::Pod => Edit::DeletePod(key(name)),
        _ => Edit::Delete { kind, key: key(name) },
    };
    cluster.edit(&edit).unwrap().to_string()
}

fn node(name: &str, more: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}{more}}}}}, \
         status: {{allocatable: {{cpu: '4', memory: 8Gi, pods: '10'}}}}}}\n---\n"
    )
}

fn csi_node(name: &str, keys: &str) -> String {
    format!(
        "{{apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {{name: {name}}}, spec: {{drivers: [{{name: \
         csi.example.com, nodeID: {name}, topologyKeys: [{keys}]}}]}}}}\n---\n"
    )
}

/// Returns a StorageClass whose provisioning takes five seconds.
fn class(mode: &str, annotations: &str) -> String {
    format!(
        "{{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {{name: fast, annotations: \
         {{sandbox.schedscope.dev/provisioning-time: 5s{annotations}}}}}, provisioner: csi.example.com, \
         volumeBindingMode: {mode}}}\n---\n"
    )
}

fn claim_text(name: &str, class: &str, size: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: {name}, namespace: default}}, spec: \
         {{storageClassName: '{class}', accessModes: [ReadWriteOnce], resources: {{requests: {{storage: \
         {size}}}}}}}}}\n---\n"
    )
}

fn volume_text(name: &str, class: &str, size: &str, more: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: {name}}}, spec: {{storageClassName: '{class}', \
         accessModes: [ReadWriteOnce], capacity: {{storage: {size}}}, hostPath: {{path: /x}}{more}}}}}\n---\n"
    )
}

fn pod(name: &str, spec: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, namespace: default}}, spec: \
         {{terminationGracePeriodSeconds: 10, containers: [{{name: c, image: i}}], {spec}}}}}\n---\n"
    )
}

fn pod_with_claim(name: &str, claim: &str) -> String {
    pod(name, &format!("volumes: [{{name: v, persistentVolumeClaim: {{claimName: {claim}}}}}]"))
}

const WAIT: &str = "WaitForFirstConsumer";

#[test]
fn volume_is_provisioned_on_the_selected_node() {
    let manifest = [
        node("a", ""),
        csi_node("a", "kubernetes.io/hostname"),
        class(WAIT, ""),
        claim_text("data", "fast", "1Gi"),
        pod_with_claim("web", "data"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    run_for(&mut cluster, SECOND);
    assert_eq!(node_of(&cluster, "web"), "", "PreBind waits");
    assert_eq!(controller_events(&cluster), ["Provisioning data"]);
    assert_eq!(
        cluster.next_timeout().map(|(_, what)| what.to_string()),
        cluster.scheduler().next_timeout_reason().map(|(_, what)| what.to_string()),
        "the scheduler looks once a second"
    );
    run_for(&mut cluster, 6 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "a");
    assert_eq!(
        controller_events(&cluster),
        ["Provisioning data", "ProvisioningSucceeded data", "Bound data"]
    );
    let volume = volume_of(&cluster, "data").unwrap();
    assert_eq!((volume.status.phase.as_str(), phase(&cluster, "data").as_str()), ("Bound", "Bound"));
    let affinity = volume.spec.node_affinity.unwrap().required.unwrap();
    let term = &affinity.node_selector_terms[0].match_expressions[0];
    assert_eq!(
        (term.key.as_str(), term.values.as_slice()),
        ("kubernetes.io/hostname", ["a".to_owned()].as_slice())
    );
    assert_eq!(volume.spec.csi.unwrap().driver.as_ref(), "csi.example.com");
}

#[test]
fn pod_is_rescheduled_when_provisioning_runs_out_of_capacity() {
    let manifest = [
        node("a", ""),
        class(WAIT, ", sandbox.schedscope.dev/provisioning-failures: '1'"),
        claim_text("data", "fast", "1Gi"),
        pod_with_claim("web", "data"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    run_for(&mut cluster, 7 * SECOND);
    assert_eq!(
        events(&cluster),
        [
            "FailedScheduling default/web: running PreBind plugin \"VolumeBinding\": binding volumes: provisioning failed for PVC \"data\""
        ]
    );
    assert_eq!(controller_events(&cluster)[..2], ["Provisioning data", "ProvisioningFailed data"]);
    run_for(&mut cluster, 10 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "a");
    assert_eq!(
        controller_events(&cluster)[2..],
        ["Provisioning data", "ProvisioningSucceeded data", "Bound data"]
    );
}

#[test]
fn driver_retries_other_provisioning_errors() {
    let manifest = [
        node("a", ""),
        class(
            WAIT,
            ", sandbox.schedscope.dev/provisioning-failures: '2', sandbox.schedscope.dev/provisioning-error: Internal",
        ),
        claim_text("data", "fast", "1Gi"),
        pod_with_claim("web", "data"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    // 5 s, a pause of 1 s, 5 s, a pause of 2 s, 5 s.
    run_for(&mut cluster, 17 * SECOND);
    assert_eq!((node_of(&cluster, "web").as_str(), phase(&cluster, "data").as_str()), ("", "Pending"));
    run_for(&mut cluster, 3 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "a");
    assert_eq!(events(&cluster).len(), 1, "the pod has never failed: {:?}", events(&cluster));
}

#[test]
fn run_terminates_when_provisioning_always_fails() {
    for error in ["ResourceExhausted", "Internal"] {
        let annotations = format!(
            ", sandbox.schedscope.dev/provisioning-failures: always, sandbox.schedscope.dev/provisioning-error: {error}"
        );
        let manifest = [
            node("a", ""),
            class(WAIT, &annotations),
            claim_text("data", "fast", "1Gi"),
            pod_with_claim("web", "data"),
        ];
        let summary = run_until_idle(&mut with_controllers(&manifest.concat()));
        assert_eq!(summary.pods[0].state, PodState::Pending, "{error}");
    }
}

#[test]
fn immediate_claims_get_the_smallest_matching_volume_or_a_new_one() {
    let manifest = [
        node("a", ""),
        class("Immediate", ""),
        claim_text("small", "", "1Gi"),
        claim_text("new", "fast", "1Gi"),
        volume_text("large", "", "10Gi", ""),
        volume_text("medium", "", "2Gi", ""),
        volume_text("tiny", "", "1Mi", ""),
        pod_with_claim("web", "new"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    assert_eq!(volume_of(&cluster, "small").unwrap().metadata.name.as_ref(), "medium");
    let volumes = &cluster.api().objects().persistent_volumes;
    assert_eq!(volumes[&NamespacedName::cluster("tiny")].status.phase, "Available");
    run_for(&mut cluster, SECOND);
    assert_eq!(
        events(&cluster),
        [
            "FailedScheduling default/web: 0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found"
        ]
    );
    run_for(&mut cluster, 10 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "a");
}

#[test]
fn a_volume_that_is_reserved_for_a_claim_waits_for_it() {
    let reserved = ", claimRef: {kind: PersistentVolumeClaim, namespace: default, name: late}";
    let manifest = [
        node("a", ""),
        volume_text("mine", "", "10Gi", reserved),
        volume_text("free", "", "1Gi", ""),
        claim_text("early", "", "1Gi"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    assert_eq!(volume_of(&cluster, "early").unwrap().metadata.name.as_ref(), "free");
    apply(&mut cluster, &claim_text("late", "", "1Gi"));
    assert_eq!(volume_of(&cluster, "late").unwrap().metadata.name.as_ref(), "mine");
}

#[test]
fn controller_completes_the_volume_binding_started_by_the_scheduler() {
    let node_affinity = ", nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, \
                 operator: In, values: [b]}]}]}}";
    let class = "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: \
                 kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}\n---\n";
    let manifest = [
        node("a", ""),
        node("b", ""),
        class.to_owned(),
        volume_text("disk", "local", "1Gi", node_affinity),
        claim_text("data", "local", "1Gi"),
        pod_with_claim("web", "data"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    assert_eq!(phase(&cluster, "data"), "Pending", "it is not bound before the pod has a node");
    run_for(&mut cluster, 2 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "b");
    assert_eq!(volume_of(&cluster, "data").unwrap().metadata.name.as_ref(), "disk");
    assert_eq!(controller_events(&cluster), ["Bound data"]);
    // The volume is retained after its claim is deleted.
    delete(&mut cluster, Kind::Pod, "web");
    run_for(&mut cluster, 11 * SECOND);
    assert_eq!(
        delete(&mut cluster, Kind::PersistentVolumeClaim, "data"),
        "persistentvolumeclaim \"data\" deleted"
    );
    let volumes = &cluster.api().objects().persistent_volumes;
    assert_eq!(volumes[&NamespacedName::cluster("disk")].status.phase, "Released");
}

#[test]
fn storage_capacity_is_consumed_and_released_by_volumes() {
    let driver = "{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: csi.example.com}, spec: \
                  {storageCapacity: true}}\n---\n";
    let capacity = "{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: here, namespace: \
                    default}, storageClassName: fast, nodeTopology: {}, capacity: 3Gi}\n---\n";
    let manifest = [
        node("a", ""),
        class(WAIT, ""),
        driver.to_owned(),
        capacity.to_owned(),
        claim_text("one", "fast", "2Gi"),
        claim_text("two", "fast", "2Gi"),
        pod_with_claim("first", "one"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    let remaining = |cluster: &Sandbox| {
        let capacities = &cluster.api().objects().csi_storage_capacities;
        capacities[&key("here")].capacity.unwrap().to_string()
    };
    run_for(&mut cluster, 7 * SECOND);
    assert_eq!((node_of(&cluster, "first").as_str(), remaining(&cluster).as_str()), ("a", "1Gi"));
    apply(&mut cluster, &pod_with_claim("second", "two"));
    run_for(&mut cluster, SECOND);
    assert_eq!(
        events(&cluster)[1..],
        [
            "FailedScheduling default/second: 0/1 nodes are available: 1 node(s) did not have enough free storage. no new claims to deallocate, preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling."
        ]
    );
    delete(&mut cluster, Kind::Pod, "first");
    assert_eq!(
        delete(&mut cluster, Kind::PersistentVolumeClaim, "one"),
        "persistentvolumeclaim \"one\" is being deleted"
    );
    run_for(&mut cluster, 30 * SECOND);
    assert_eq!(claim(&cluster, "one"), None);
    assert_eq!((node_of(&cluster, "second").as_str(), remaining(&cluster).as_str()), ("a", "1Gi"));
}

#[test]
fn an_ephemeral_volume_lives_as_long_as_its_pod() {
    let template = "{metadata: {labels: {app: web}}, spec: {storageClassName: fast, accessModes: [ReadWriteOnce], \
                    resources: {requests: {storage: 1Gi}}}}";
    let volume = format!("volumes: [{{name: scratch, ephemeral: {{volumeClaimTemplate: {template}}}}}]");
    let mut cluster = with_controllers(&[node("a", ""), class(WAIT, ""), pod("web", &volume)].concat());
    run_for(&mut cluster, 7 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "a");
    let created = claim(&cluster, "web-scratch").unwrap();
    assert_eq!(created.metadata.controller().unwrap().uid, "pod/default/web");
    assert_eq!(created.metadata.labels.len(), 1);
    delete(&mut cluster, Kind::Pod, "web");
    run_for(&mut cluster, 9 * SECOND);
    assert!(claim(&cluster, "web-scratch").is_some(), "the pod is still there");
    run_for(&mut cluster, 2 * SECOND);
    assert_eq!(claim(&cluster, "web-scratch"), None);
    assert!(cluster.api().objects().persistent_volumes.is_empty(), "it was made for the claim");
}

#[test]
fn claim_in_use_is_kept_until_its_last_pod_is_deleted() {
    let manifest = [
        node("a", ""),
        volume_text("disk", "", "1Gi", ""),
        claim_text("data", "", "1Gi"),
        pod_with_claim("one", "data"),
        pod_with_claim("two", "data"),
    ];
    let mut cluster = with_controllers(&manifest.concat());
    run_for(&mut cluster, SECOND);
    assert_eq!((node_of(&cluster, "one"), node_of(&cluster, "two")), ("a".to_owned(), "a".to_owned()));
    assert_eq!(
        delete(&mut cluster, Kind::PersistentVolumeClaim, "data"),
        "persistentvolumeclaim \"data\" is being deleted"
    );
    apply(&mut cluster, &pod_with_claim("late", "data"));
    delete(&mut cluster, Kind::Pod, "one");
    run_for(&mut cluster, 15 * SECOND);
    assert!(claim(&cluster, "data").unwrap().metadata.deletion_timestamp.is_some());
    assert!(
        events(&cluster).last().unwrap().starts_with(
            "FailedScheduling default/late: 0/1 nodes are available: persistentvolumeclaim \"data\" is being deleted."
        ),
        "{:?}",
        events(&cluster)
    );
    delete(&mut cluster, Kind::Pod, "two");
    run_for(&mut cluster, 15 * SECOND);
    assert_eq!(claim(&cluster, "data"), None, "a pod without a node does not count");
}

const DRIVERS: &str = "
- driver: gpu.example.com
  nodeSelector: {matchLabels: {gpu: 'yes'}}
  devices:
  - {name: gpu, count: 2, attributes: {model: {string: a100}}, capacity: {memory: {value: 40Gi}}}
";

const DEVICES: &str = "{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu}, spec: {selectors: \
                       [{cel: {expression: 'device.driver == \"gpu.example.com\"'}}]}}\n---\n\
                       {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: one-gpu, \
                       namespace: default}, spec: {spec: {devices: {requests: [{name: g, exactly: {deviceClassName: \
                       gpu, allocationMode: ExactCount, count: 2}}]}}}}\n---\n";

fn with_devices(manifest: &str) -> Sandbox {
    let controllers =
        Controllers::new(1).with_drivers(DeviceDrivers::parse(DRIVERS, Default::default()).unwrap());
    sandbox(manifest).with_controllers(controllers)
}

fn resource_claims(cluster: &Sandbox) -> Vec<ResourceClaim> {
    cluster.api().objects().resource_claims.values().map(|claim| (**claim).clone()).collect()
}

fn device_pod(name: &str) -> String {
    pod(name, "resourceClaims: [{name: g, resourceClaimTemplateName: one-gpu}]")
}

#[test]
fn devices_of_a_template_claim_are_released_for_the_next_pod() {
    let manifest = [node("a", ", gpu: 'yes'"), node("b", ""), DEVICES.to_owned(), device_pod("first")];
    let mut cluster = with_devices(&manifest.concat());
    run_for(&mut cluster, 2 * SECOND);
    assert_eq!(node_of(&cluster, "first"), "a");
    let claims = resource_claims(&cluster);
    assert!(claims[0].metadata.name.starts_with("first-g-"), "{}", claims[0].metadata.name);
    assert_eq!(claims[0].status.allocation.as_ref().unwrap().devices.results.len(), 2);
    assert_eq!(claims[0].status.reserved_for[0].name.as_ref(), "first");
    let status = &pod_of(&cluster, "first").unwrap().status.resource_claim_statuses[0];
    assert_eq!(status.resource_claim_name.as_deref(), Some(claims[0].metadata.name.as_ref()));
    apply(&mut cluster, &device_pod("second"));
    run_for(&mut cluster, 5 * SECOND);
    assert_eq!(node_of(&cluster, "second"), "", "both devices are taken");
    delete(&mut cluster, Kind::Pod, "first");
    run_for(&mut cluster, 20 * SECOND);
    assert_eq!(node_of(&cluster, "second"), "a");
    assert_eq!(resource_claims(&cluster).len(), 1, "the claim of the first pod went with it");
}

#[test]
fn standalone_claim_is_deallocated_with_its_last_pod() {
    let shared = "{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: shared, namespace: default}, \
                  spec: {devices: {requests: [{name: g, exactly: {deviceClassName: gpu}}]}}}\n---\n";
    let user = |name: &str| pod(name, "resourceClaims: [{name: g, resourceClaimName: shared}]");
    let manifest =
        [node("a", ", gpu: 'yes'"), DEVICES.to_owned(), shared.to_owned(), user("one"), user("two")];
    let mut cluster = with_devices(&manifest.concat());
    run_for(&mut cluster, 2 * SECOND);
    let state = |cluster: &Sandbox| {
        let claim = &resource_claims(cluster)[0];
        (claim.status.allocation.is_some(), claim.status.reserved_for.len(), claim.metadata.finalizers.len())
    };
    assert_eq!(state(&cluster), (true, 2, 1));
    delete(&mut cluster, Kind::Pod, "one");
    run_for(&mut cluster, 11 * SECOND);
    assert_eq!(state(&cluster), (true, 1, 1));
    delete(&mut cluster, Kind::Pod, "two");
    run_for(&mut cluster, 11 * SECOND);
    assert_eq!(state(&cluster), (false, 0, 0));
}

#[test]
fn a_pod_waits_for_its_template() {
    let (class, template) = DEVICES.split_once("---\n").unwrap();
    let manifest = [node("a", ", gpu: 'yes'"), format!("{class}---\n"), device_pod("web")];
    let mut cluster = with_devices(&manifest.concat());
    run_for(&mut cluster, 2 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "");
    assert!(controller_events(&cluster).contains(&"FailedResourceClaimCreation web".to_owned()));
    apply(&mut cluster, template);
    run_for(&mut cluster, 5 * SECOND);
    assert_eq!(node_of(&cluster, "web"), "a");
}

#[test]
fn slices_follow_the_labels_of_their_nodes() {
    let mut cluster = with_devices(&[node("a", ", gpu: 'yes'"), node("b", "")].concat());
    let slices = |cluster: &Sandbox| {
        let slices = cluster.api().objects().resource_slices.values();
        slices.map(|slice| (slice.metadata.name.to_string(), slice.spec.devices.len())).collect::<Vec<_>>()
    };
    let select = |node: &str| (format!("{node}-gpu.example.com-0"), 2);
    assert_eq!(slices(&cluster), [select("a")]);
    let label = |node: &str, label: &str| Edit::Label { node: node.into(), label: label.to_owned() };
    cluster.edit(&label("b", "gpu=yes")).unwrap();
    cluster.edit(&label("a", "gpu-")).unwrap();
    assert_eq!(slices(&cluster), [select("b")]);
    cluster.edit(&Edit::DeleteNode("b".into())).unwrap();
    assert_eq!(slices(&cluster), []);
}

#[test]
fn driver_files_are_parsed_strictly() {
    let invalid = |text: &str| DeviceDrivers::parse(text, Default::default()).unwrap_err().to_string();
    assert!(invalid("- driver: d\n").contains("devices"));
    assert!(invalid("- {driver: d, devices: [], nodes: all}").contains("nodes"));
    assert_eq!(invalid("- {driver: d, devices: [{name: x}, {name: x}]}"), "[0] d: duplicate device x");
    assert_eq!(invalid("- {driver: d, devices: [{count: 2}, {}]}"), "[0] d: a device has no name");
    assert!(DeviceDrivers::parse("[]", Default::default()).is_ok());
}

#[test]
fn same_seed_gives_the_same_events() {
    let manifest = [
        node("a", ""),
        class(WAIT, "").replace("sandbox.schedscope.dev/provisioning-time: 5s", ""),
        claim_text("one", "fast", "1Gi"),
        claim_text("two", "fast", "1Gi"),
        pod_with_claim("web", "one"),
        pod_with_claim("api", "two"),
    ];
    let history = |seed: u64| {
        let mut cluster = sandbox(&manifest.concat()).with_controllers(Controllers::new(seed));
        run_for(&mut cluster, 10 * SECOND);
        let log = cluster.controllers().unwrap().events();
        log.iter().map(|event| (event.at, event.to_string())).collect::<Vec<_>>()
    };
    assert_eq!(history(1), history(1));
    assert_ne!(history(1), history(2), "volumes take other times");
    assert_eq!(history(1).len(), 6);
}
