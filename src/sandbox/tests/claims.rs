//! Tests the lifecycle of volume and device claims with the simulated controllers.

use schedscope_api::objects::{PersistentVolume, PersistentVolumeClaim, ResourceClaim};
use schedscope_api::{Kind, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::controllers::device_drivers::DeviceDrivers;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::run::{PodState, run_until_idle};
use schedscope_sandbox::testkit::sandboxes::{apply, events, node_of, pod_of, sandbox};

use crate::controllers::fixture::{SECOND, controller_events, key, run_for};

fn with_controllers(manifest: &str) -> Sandbox {
    sandbox(manifest).with_controllers(Controllers::new(1))
}

fn claim(sandbox: &Sandbox, name: &str) -> Option<PersistentVolumeClaim> {
    sandbox.api().objects().persistent_volume_claims.get(&key(name)).map(|claim| (**claim).clone())
}

fn phase(sandbox: &Sandbox, name: &str) -> String {
    claim(sandbox, name).map(|claim| claim.status.phase).unwrap_or_default()
}

/// Returns the volume that the claim is bound to.
fn volume_of(sandbox: &Sandbox, name: &str) -> Option<PersistentVolume> {
    let volume = claim(sandbox, name)?.spec.volume_name;
    let volumes = &sandbox.api().objects().persistent_volumes;
    volumes.get(&NamespacedName::cluster(volume)).map(|volume| (**volume).clone())
}

fn delete(sandbox: &mut Sandbox, kind: Kind, name: &str) -> String {
    let edit = match kind {
        Kind::Pod => Edit::DeletePod(key(name)),
        _ => Edit::Delete { kind, key: key(name) },
    };
    sandbox.edit(&edit).unwrap().to_string()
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

const WAIT_FOR_CONSUMER: &str = "WaitForFirstConsumer";

/// Returns a sandbox in which the pod `web` needs a new volume from a class with these annotations.
fn provisioning(annotations: &str) -> Sandbox {
    let storage = class(WAIT_FOR_CONSUMER, annotations) + &claim_text("data", "fast", "1Gi");
    with_controllers(&(node("a", "") + &storage + &pod_with_claim("web", "data")))
}

#[test]
fn volume_is_provisioned_on_the_selected_node() {
    let manifest = [
        node("a", ""),
        csi_node("a", "kubernetes.io/hostname"),
        class(WAIT_FOR_CONSUMER, ""),
        claim_text("data", "fast", "1Gi"),
        pod_with_claim("web", "data"),
    ];
    let mut sandbox = with_controllers(&manifest.concat());
    run_for(&mut sandbox, SECOND);
    assert_eq!(node_of(&sandbox, "web"), "", "PreBind waits");
    assert_eq!(controller_events(&sandbox), ["Provisioning data"]);
    assert_eq!(
        sandbox.next_timeout_reason().map(|(_, reason)| reason.to_string()),
        sandbox.scheduler().next_timeout_reason().map(|(_, reason)| reason.to_string()),
        "the scheduler polls once a second"
    );
    run_for(&mut sandbox, 6 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "a");
    assert_eq!(
        controller_events(&sandbox),
        ["Provisioning data", "ProvisioningSucceeded data", "Bound data"]
    );
    let volume = volume_of(&sandbox, "data").unwrap();
    assert_eq!((volume.status.phase.as_str(), phase(&sandbox, "data").as_str()), ("Bound", "Bound"));
    let affinity = volume.spec.node_affinity.unwrap().required.unwrap();
    let term = &affinity.node_selector_terms[0].match_expressions[0];
    assert_eq!(term.key, "kubernetes.io/hostname");
    assert_eq!(term.values, ["a"]);
    assert_eq!(volume.spec.csi.unwrap().driver.as_ref(), "csi.example.com");
}

#[test]
fn pod_is_rescheduled_when_provisioning_runs_out_of_capacity() {
    let mut sandbox = provisioning(", sandbox.schedscope.dev/provisioning-failures: '1'");
    run_for(&mut sandbox, 7 * SECOND);
    assert_eq!(
        events(&sandbox),
        [
            "FailedScheduling default/web: running PreBind plugin \"VolumeBinding\": binding volumes: provisioning failed for PVC \"data\""
        ]
    );
    assert_eq!(controller_events(&sandbox)[..2], ["Provisioning data", "ProvisioningFailed data"]);
    run_for(&mut sandbox, 10 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "a");
    assert_eq!(
        controller_events(&sandbox)[2..],
        ["Provisioning data", "ProvisioningSucceeded data", "Bound data"]
    );
}

#[test]
fn driver_retries_other_provisioning_errors() {
    let mut sandbox = provisioning(
        ", sandbox.schedscope.dev/provisioning-failures: '2', sandbox.schedscope.dev/provisioning-error: Internal",
    );
    // 5 s, a pause of 1 s, 5 s, a pause of 2 s, 5 s.
    run_for(&mut sandbox, 17 * SECOND);
    assert_eq!((node_of(&sandbox, "web").as_str(), phase(&sandbox, "data").as_str()), ("", "Pending"));
    run_for(&mut sandbox, 3 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "a");
    assert_eq!(events(&sandbox).len(), 1, "the pod has never failed: {:?}", events(&sandbox));
}

#[test]
fn run_terminates_when_provisioning_always_fails() {
    for error in ["ResourceExhausted", "Internal"] {
        let annotations = format!(
            ", sandbox.schedscope.dev/provisioning-failures: always, sandbox.schedscope.dev/provisioning-error: {error}"
        );
        let summary = run_until_idle(&mut provisioning(&annotations));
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
    let mut sandbox = with_controllers(&manifest.concat());
    assert_eq!(volume_of(&sandbox, "small").unwrap().metadata.name.as_ref(), "medium");
    let volumes = &sandbox.api().objects().persistent_volumes;
    assert_eq!(volumes[&NamespacedName::cluster("tiny")].status.phase, "Available");
    run_for(&mut sandbox, SECOND);
    assert_eq!(
        events(&sandbox),
        [
            "FailedScheduling default/web: 0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found"
        ]
    );
    run_for(&mut sandbox, 10 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "a");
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
    let mut sandbox = with_controllers(&manifest.concat());
    assert_eq!(volume_of(&sandbox, "early").unwrap().metadata.name.as_ref(), "free");
    apply(&mut sandbox, &claim_text("late", "", "1Gi"));
    assert_eq!(volume_of(&sandbox, "late").unwrap().metadata.name.as_ref(), "mine");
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
    let mut sandbox = with_controllers(&manifest.concat());
    assert_eq!(phase(&sandbox, "data"), "Pending", "it is not bound before the pod has a node");
    run_for(&mut sandbox, 2 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "b");
    assert_eq!(volume_of(&sandbox, "data").unwrap().metadata.name.as_ref(), "disk");
    assert_eq!(controller_events(&sandbox), ["Bound data"]);
    // The volume is retained after its claim is deleted.
    delete(&mut sandbox, Kind::Pod, "web");
    run_for(&mut sandbox, 11 * SECOND);
    assert_eq!(
        delete(&mut sandbox, Kind::PersistentVolumeClaim, "data"),
        "persistentvolumeclaim \"data\" deleted"
    );
    let volumes = &sandbox.api().objects().persistent_volumes;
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
        class(WAIT_FOR_CONSUMER, ""),
        driver.to_owned(),
        capacity.to_owned(),
        claim_text("one", "fast", "2Gi"),
        claim_text("two", "fast", "2Gi"),
        pod_with_claim("first", "one"),
    ];
    let mut sandbox = with_controllers(&manifest.concat());
    let remaining = |sandbox: &Sandbox| {
        let capacities = &sandbox.api().objects().csi_storage_capacities;
        capacities[&key("here")].capacity.unwrap().to_string()
    };
    run_for(&mut sandbox, 7 * SECOND);
    assert_eq!((node_of(&sandbox, "first").as_str(), remaining(&sandbox).as_str()), ("a", "1Gi"));
    apply(&mut sandbox, &pod_with_claim("second", "two"));
    run_for(&mut sandbox, SECOND);
    assert_eq!(
        events(&sandbox)[1..],
        [
            "FailedScheduling default/second: 0/1 nodes are available: 1 node(s) did not have enough free storage. no new claims to deallocate, preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling."
        ]
    );
    delete(&mut sandbox, Kind::Pod, "first");
    assert_eq!(
        delete(&mut sandbox, Kind::PersistentVolumeClaim, "one"),
        "persistentvolumeclaim \"one\" is being deleted"
    );
    run_for(&mut sandbox, 30 * SECOND);
    assert_eq!(claim(&sandbox, "one"), None);
    assert_eq!((node_of(&sandbox, "second").as_str(), remaining(&sandbox).as_str()), ("a", "1Gi"));
}

#[test]
fn an_ephemeral_volume_lives_as_long_as_its_pod() {
    let template = "{metadata: {labels: {app: web}}, spec: {storageClassName: fast, accessModes: [ReadWriteOnce], \
                    resources: {requests: {storage: 1Gi}}}}";
    let volume = format!("volumes: [{{name: scratch, ephemeral: {{volumeClaimTemplate: {template}}}}}]");
    let mut sandbox =
        with_controllers(&[node("a", ""), class(WAIT_FOR_CONSUMER, ""), pod("web", &volume)].concat());
    run_for(&mut sandbox, 7 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "a");
    let created = claim(&sandbox, "web-scratch").unwrap();
    assert_eq!(created.metadata.controller().unwrap().uid, "pod/default/web");
    assert_eq!(created.metadata.labels.len(), 1);
    delete(&mut sandbox, Kind::Pod, "web");
    run_for(&mut sandbox, 9 * SECOND);
    assert!(claim(&sandbox, "web-scratch").is_some(), "the pod still exists");
    run_for(&mut sandbox, 2 * SECOND);
    assert_eq!(claim(&sandbox, "web-scratch"), None);
    assert!(sandbox.api().objects().persistent_volumes.is_empty(), "the volume is deleted with its claim");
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
    let mut sandbox = with_controllers(&manifest.concat());
    run_for(&mut sandbox, SECOND);
    assert_eq!((node_of(&sandbox, "one"), node_of(&sandbox, "two")), ("a".to_owned(), "a".to_owned()));
    assert_eq!(
        delete(&mut sandbox, Kind::PersistentVolumeClaim, "data"),
        "persistentvolumeclaim \"data\" is being deleted"
    );
    apply(&mut sandbox, &pod_with_claim("late", "data"));
    delete(&mut sandbox, Kind::Pod, "one");
    run_for(&mut sandbox, 15 * SECOND);
    assert!(claim(&sandbox, "data").unwrap().metadata.deletion_timestamp.is_some());
    assert!(
        events(&sandbox).last().unwrap().starts_with(
            "FailedScheduling default/late: 0/1 nodes are available: persistentvolumeclaim \"data\" is being deleted."
        ),
        "{:?}",
        events(&sandbox)
    );
    delete(&mut sandbox, Kind::Pod, "two");
    run_for(&mut sandbox, 15 * SECOND);
    assert_eq!(claim(&sandbox, "data"), None, "a pod without a node does not count");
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

fn resource_claims(sandbox: &Sandbox) -> Vec<ResourceClaim> {
    sandbox.api().objects().resource_claims.values().map(|claim| (**claim).clone()).collect()
}

fn device_pod(name: &str) -> String {
    pod(name, "resourceClaims: [{name: g, resourceClaimTemplateName: one-gpu}]")
}

#[test]
fn devices_of_a_template_claim_are_released_for_the_next_pod() {
    let manifest = [node("a", ", gpu: 'yes'"), node("b", ""), DEVICES.to_owned(), device_pod("first")];
    let mut sandbox = with_devices(&manifest.concat());
    run_for(&mut sandbox, 2 * SECOND);
    assert_eq!(node_of(&sandbox, "first"), "a");
    let claims = resource_claims(&sandbox);
    assert!(claims[0].metadata.name.starts_with("first-g-"), "{}", claims[0].metadata.name);
    assert_eq!(claims[0].status.allocation.as_ref().unwrap().devices.results.len(), 2);
    assert_eq!(claims[0].status.reserved_for[0].name.as_ref(), "first");
    let status = &pod_of(&sandbox, "first").unwrap().status.resource_claim_statuses[0];
    assert_eq!(status.resource_claim_name.as_deref(), Some(claims[0].metadata.name.as_ref()));
    apply(&mut sandbox, &device_pod("second"));
    run_for(&mut sandbox, 5 * SECOND);
    assert_eq!(node_of(&sandbox, "second"), "", "both devices are taken");
    delete(&mut sandbox, Kind::Pod, "first");
    run_for(&mut sandbox, 20 * SECOND);
    assert_eq!(node_of(&sandbox, "second"), "a");
    assert_eq!(resource_claims(&sandbox).len(), 1, "the first pod's claim is deleted with it");
}

#[test]
fn standalone_claim_is_deallocated_with_its_last_pod() {
    let shared = "{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: shared, namespace: default}, \
                  spec: {devices: {requests: [{name: g, exactly: {deviceClassName: gpu}}]}}}\n---\n";
    let user = |name: &str| pod(name, "resourceClaims: [{name: g, resourceClaimName: shared}]");
    let manifest =
        [node("a", ", gpu: 'yes'"), DEVICES.to_owned(), shared.to_owned(), user("one"), user("two")];
    let mut sandbox = with_devices(&manifest.concat());
    run_for(&mut sandbox, 2 * SECOND);
    let state = |sandbox: &Sandbox| {
        let claim = &resource_claims(sandbox)[0];
        (claim.status.allocation.is_some(), claim.status.reserved_for.len(), claim.metadata.finalizers.len())
    };
    assert_eq!(state(&sandbox), (true, 2, 1));
    delete(&mut sandbox, Kind::Pod, "one");
    run_for(&mut sandbox, 11 * SECOND);
    assert_eq!(state(&sandbox), (true, 1, 1));
    delete(&mut sandbox, Kind::Pod, "two");
    run_for(&mut sandbox, 11 * SECOND);
    assert_eq!(state(&sandbox), (false, 0, 0));
}

#[test]
fn a_pod_waits_for_its_template() {
    let (class, template) = DEVICES.split_once("---\n").unwrap();
    let manifest = [node("a", ", gpu: 'yes'"), format!("{class}---\n"), device_pod("web")];
    let mut sandbox = with_devices(&manifest.concat());
    run_for(&mut sandbox, 2 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "");
    assert!(controller_events(&sandbox).contains(&"FailedResourceClaimCreation web".to_owned()));
    apply(&mut sandbox, template);
    run_for(&mut sandbox, 5 * SECOND);
    assert_eq!(node_of(&sandbox, "web"), "a");
}

#[test]
fn slices_follow_the_labels_of_their_nodes() {
    let mut sandbox = with_devices(&[node("a", ", gpu: 'yes'"), node("b", "")].concat());
    let slices = |sandbox: &Sandbox| {
        let slices = sandbox.api().objects().resource_slices.values();
        slices.map(|slice| (slice.metadata.name.to_string(), slice.spec.devices.len())).collect::<Vec<_>>()
    };
    let select = |node: &str| (format!("{node}-gpu.example.com-0"), 2);
    assert_eq!(slices(&sandbox), [select("a")]);
    let label = |node: &str, label: &str| Edit::Label { node: node.into(), label: label.to_owned() };
    sandbox.edit(&label("b", "gpu=yes")).unwrap();
    sandbox.edit(&label("a", "gpu-")).unwrap();
    assert_eq!(slices(&sandbox), [select("b")]);
    sandbox.edit(&Edit::DeleteNode("b".into())).unwrap();
    assert_eq!(slices(&sandbox), []);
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
        class(WAIT_FOR_CONSUMER, "").replace("sandbox.schedscope.dev/provisioning-time: 5s", ""),
        claim_text("one", "fast", "1Gi"),
        claim_text("two", "fast", "1Gi"),
        pod_with_claim("web", "one"),
        pod_with_claim("api", "two"),
    ];
    let history = |seed: u64| {
        let mut sandbox = sandbox(&manifest.concat()).with_controllers(Controllers::new(seed));
        run_for(&mut sandbox, 10 * SECOND);
        let log = sandbox.controllers().unwrap().events();
        log.iter().map(|event| (event.at, event.to_string())).collect::<Vec<_>>()
    };
    assert_eq!(history(1), history(1));
    assert_ne!(history(1), history(2), "provisioning times depend on the seed");
    assert_eq!(history(1).len(), 6);
}
