//! Tests for the root cause of a Pending pod.

use schedscope_analysis::causes::{Cause, DiagnosisOutcome, NoPreemption, nearest, tiny_memory_request};
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::diagnosis::{Diagnosis, diagnose};
use schedscope_api::manifest::{Source, load};
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{build, pod, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::FeatureGates;
use serde_json::Value;

use crate::support::key;

const CONTROL_PLANE: &str = "taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]";
const ZONE: &str = "topology.kubernetes.io/zone";

/// Returns a node with 4 CPUs. `labels` and `allocatable` start with a comma.
fn node_with(name: &str, labels: &str, spec: &str, allocatable: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}{labels}}}}}, \
         spec: {{{spec}}}, status: {{allocatable: {{cpu: '4', memory: 16Gi, pods: '110'{allocatable}}}}}}}\n---\n"
    )
}

fn node(name: &str) -> String {
    node_with(name, "", "", "")
}

fn zonal(name: &str, zone: &str, spec: &str) -> String {
    node_with(name, &format!(", {ZONE}: {zone}"), spec, "")
}

fn owned_by(kind: &str, name: &str) -> String {
    format!(
        ", ownerReferences: [{{apiVersion: apps/v1, kind: {kind}, name: {name}, uid: {name}, controller: true}}]"
    )
}

/// Returns a pod of the Deployment `web`.
fn replica(name: &str, revision: &str, cpu: &str, spec: &str) -> String {
    let owner = owned_by("ReplicaSet", &format!("web-{revision}"));
    pod(name, cpu, &format!(", labels: {{app: web, pod-template-hash: {revision}}}{owner}"), spec)
}

fn on(node: &str) -> String {
    format!(", nodeName: {node}")
}

fn object(version: &str, kind: &str, name: &str, rest: &str) -> String {
    format!("{{apiVersion: {version}, kind: {kind}, metadata: {{name: {name}}}, {rest}}}\n---\n")
}

/// Diagnoses the pod `p`, and checks that the funnel adds up.
fn diagnosis(objects: &[String]) -> Diagnosis {
    let text = objects.concat();
    let loaded = load(&[Source { name: "test".to_owned(), text: text.clone() }]).unwrap();
    let workloads = ClusterInput::new(&loaded.objects, loaded.controller_objects, true);
    let sandbox = sandbox(&text).with_controllers(Controllers::new(1).with_input(workloads));
    let found = diagnose(ClusterState::of(&sandbox), &sandbox.scheduler().objects().pods[&key("p")]);
    let n_ruled_out: usize = found.causes.funnel.rows.iter().map(|row| row.nodes.len()).sum();
    assert_eq!(n_ruled_out + found.causes.funnel.n_feasible, found.causes.funnel.n_nodes);
    found
}

/// Checks the root cause, followed by the other causes.
#[track_caller]
fn assert_causes(objects: &[String], expected: &[&str]) {
    let found: Vec<String> =
        diagnosis(objects).causes.all().map(|it| format!("{}: {it}", it.code())).collect();
    assert_eq!(found, expected);
}

#[test]
fn schema_and_documentation_list_exactly_the_codes() {
    let schema: Value = serde_json::from_str(include_str!("../../../docs/explain.schema.json")).unwrap();
    assert_eq!(schema["$defs"]["CauseCode"]["enum"], serde_json::json!(Cause::codes()));
    let page = include_str!("../../../docs/reference/explain.md");
    let section = page.split("\n## ").find(|section| section.starts_with("Causes")).unwrap();
    let documented = section.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    assert_eq!(documented.collect::<Vec<_>>(), Cause::codes());
}

#[test]
fn cluster_without_nodes_is_a_cause() {
    assert_causes(&[pod("p", "1", "", "")], &["no-nodes: The cluster has no nodes"]);
}

#[test]
fn control_plane_is_set_aside_unless_it_is_the_only_node() {
    let (control_plane, p) = (node_with("cp", "", CONTROL_PLANE, ""), pod("p", "2", "", ""));
    let found = diagnosis(&[control_plane.clone(), node("a"), pod("x", "3", "", &on("a")), p.clone()]);
    assert_eq!(
        found.causes.outcome.to_string(),
        "Insufficient cpu: requests 2, node a has 1 free; in use by pod/x in default (3)"
    );
    assert_eq!(found.causes.intended_nodes, ["a".into()]);
    assert_eq!(found.causes.preemption, Some(NoPreemption::NoLowerPriority { priority: 0 }));
    let rows: Vec<_> = found
        .causes
        .funnel
        .rows
        .iter()
        .map(|row| (row.plugin, row.is_set_aside, row.n_fit_otherwise))
        .collect();
    assert_eq!(rows, [("TaintToleration", true, 1), ("NodeResourcesFit", false, 1)]);
    assert_causes(
        &[control_plane, p],
        &[
            "taint: Node cp has the untolerated taint node-role.kubernetes.io/control-plane:NoSchedule: the node is \
           reserved for the control plane",
        ],
    );
}

#[test]
fn shortage_accounts_for_the_nodes_that_are_too_small() {
    let daemon = pod("agent", "2", &owned_by("DaemonSet", "agent"), &on("b"));
    assert_causes(
        &[node("a"), node("b"), daemon, pod("x", "3", "", &on("a")), pod("p", "3", "", "")],
        &[
            "full: Insufficient cpu on node a: requests 3, node a has 1 free; in use by pod/x in default (3); \
           1 other node is too small even if drained",
        ],
    );
}

#[test]
fn lifecycle_taints_and_cordons_do_not_set_a_node_aside() {
    let with = |spec: &str| {
        [node_with("cp", "", CONTROL_PLANE, ""), node_with("a", "", spec, ""), pod("p", "1", "", "")]
    };
    assert_causes(&with("unschedulable: true"), &["cordoned: Node a is cordoned"]);
    assert_causes(
        &with(
            "taints: [{key: node.cloudprovider.kubernetes.io/uninitialized, value: 'true', effect: NoSchedule}]",
        ),
        &[
            "taint: Node a has the taint node.cloudprovider.kubernetes.io/uninitialized: the cloud-controller-manager \
           has not initialized the node; the cloud-controller-manager removes the taint, so check that it is running",
        ],
    );
}

#[test]
fn unusable_node_is_a_cause_only_if_the_pod_would_fit_there() {
    for (state, code) in [
        ("unschedulable: true", "cordoned"),
        ("taints: [{key: node.kubernetes.io/not-ready, effect: NoSchedule}]", "node-condition"),
    ] {
        let codes = |others: &[String]| {
            let objects = [&[node_with("b", "", state, ""), pod("p", "3", "", "")], others].concat();
            diagnosis(&objects).causes.all().map(Cause::code).collect::<Vec<_>>()
        };
        let (small, filler) = (node("a").replace("'4'", "'2'"), pod("x", "2", "", &on("b")));
        assert_eq!(codes(std::slice::from_ref(&small)), [code]);
        assert_eq!(codes(&[small, filler.clone()]), ["too-large"]);
        assert_eq!(codes(&[filler]), ["full", code]);
    }
}

#[test]
fn capacity_of_a_cordoned_node_is_not_free() {
    let used = ["a", "b", "c"].map(|node| pod(&format!("x{node}"), "2", "", &on(node))).concat();
    let cordoned = node_with("c", "", "unschedulable: true", "");
    assert_causes(
        &[node("a"), node("b"), cordoned, used, pod("p", "2500m", "", "")],
        &["fragmented: Insufficient cpu: requests 2.5, at most 2 is free on one node and 4 across 2 nodes"],
    );
}

#[test]
fn misspelled_toleration_points_at_the_tainted_pool() {
    let pool = node_with("b", "", "taints: [{key: pool, value: batch, effect: NoSchedule}]", "");
    let p = pod("p", "2", "", ", tolerations: [{key: pool, value: bacth, effect: NoSchedule}]");
    assert_causes(
        &[node("a"), pool, pod("x", "3", "", &on("a")), p],
        &[
            "taint: Node b has the untolerated taint pool=batch:NoSchedule (the pod tolerates pool=bacth:NoSchedule)",
            "full: Insufficient cpu on node a: requests 2, node a has 1 free; in use by pod/x in default (3)",
        ],
    );
}

#[test]
fn only_misspellings_are_suggested() {
    for (wanted, existing) in [
        ("memroy", "memory"),
        ("SSD", "ssd"),
        ("high_mem", "high-mem"),
        ("nvidia.com/gpus", "nvidia.com/gpu"),
    ] {
        assert_eq!(nearest(wanted, [existing]), Some(existing));
    }
    for (wanted, existing) in [
        ("zone-c", "zone-a"),
        ("us-east-1c", "us-east-1a"),
        ("arm64", "amd64"),
        ("gpu", "cpu"),
        ("a100", "v100"),
        ("m5.large", "m5.xlarge"),
        ("worker-3", "worker-2"),
        ("internal", "external"),
        ("untrusted", "trusted"),
        ("async", "sync"),
        ("ip-10-0-1-11", "ip-10-0-11-1"),
    ] {
        assert_eq!(nearest(wanted, [existing]), None, "{wanted}");
    }
}

#[test]
fn selector_names_the_requirement_and_what_blocks_the_pod_next() {
    let with = |selector: &str| {
        let labels = ", node-role.kubernetes.io/control-plane: '', disk: hdd";
        let p = pod("p", "1", "", &format!(", nodeSelector: {{{selector}}}"));
        [node_with("cp", labels, CONTROL_PLANE, ""), node_with("a", ", disk: ssd, pool: web", "", ""), p]
    };
    let found = diagnosis(&with("node-role.kubernetes.io/master: ''"));
    assert_eq!(
        found.causes.outcome.to_string(),
        "nodeSelector node-role.kubernetes.io/master= matches no node (the label is deprecated; nodes have \
         node-role.kubernetes.io/control-plane)"
    );
    assert_eq!(found.causes.further.iter().map(Cause::code).collect::<Vec<_>>(), ["taint"]);
    assert_causes(
        &with("disk: nvme"),
        &["node-selector: nodeSelector disk=nvme matches no node (found: \"hdd\", \"ssd\")"],
    );
    assert_causes(
        &with("disk: hdd, pool: web"),
        &["node-selector: nodeSelector pool=web matches no node with disk=hdd (none has this label)"],
    );
}

#[test]
fn too_large_fragmented_and_full_are_distinguished() {
    let with = |cpu: &str, used: &str, metadata: &str| {
        let others = ["a", "b"].map(|node| pod(&format!("x{node}"), used, metadata, &on(node))).concat();
        [node("a"), node("b"), others, pod("p", cpu, "", "")]
    };
    assert_causes(
        &with("500", "1", ""),
        &["too-large: Insufficient cpu: requests 500, the largest node has 4 (did you mean 500m?)"],
    );
    assert_causes(
        &with("3500m", "1", &owned_by("DaemonSet", "agent")),
        &[
            "too-large: Insufficient cpu: requests 3.5, the largest node has 3 after its DaemonSet and static pods",
        ],
    );
    assert_causes(
        &with("3", "2", ""),
        &["fragmented: Insufficient cpu: requests 3, at most 2 is free on one node and 4 across 2 nodes"],
    );
    assert_causes(
        &with("3", "3", ""),
        &["full: Insufficient cpu: requests 3, at most 1 is free on any of 2 nodes"],
    );
    assert_causes(
        &[node("a").replace("'110'", "'1'"), pod("x", "1", "", &on("a")), pod("p", "1", "", "")],
        &["pod-limit: Node a has reached the limit of 1 pod"],
    );
}

#[test]
fn container_with_the_largest_request_is_named() {
    let with = |name: &str| {
        let init =
            format!(", initContainers: [{{name: {name}, image: i, resources: {{requests: {{cpu: '6'}}}}}}]");
        [node("a"), pod("p", "1", "", &init)]
    };
    assert_causes(
        &with("migrate"),
        &["too-large: Insufficient cpu: requests 6 (6 for init container migrate), node a has 4"],
    );
    assert_causes(
        &with("istio-init"),
        &["too-large: Insufficient cpu: requests 6 (6 for injected sidecar istio-init), node a has 4"],
    );
}

#[test]
fn memory_in_millibytes_is_noticed() {
    let sandbox = sandbox(&pod("p", "1", "", "").replace("cpu: '1'", "memory: 512m"));
    let found = tiny_memory_request(&sandbox.scheduler().objects().pods[&key("p")]).unwrap();
    assert_eq!(found.quantity.to_string(), "512m");
}

#[test]
fn gpu_pod_is_diagnosed_on_the_gpu_nodes() {
    let gpu_pod = |name: &str, spec: &str| {
        pod(name, "1", "", spec).replace("requests: {cpu: '1'}", "limits: {example.com/gpu: '1'}")
    };
    let gpu_node = |n: &str, spec: &str| node_with("g", "", spec, &format!(", example.com/gpu: '{n}'"));
    assert_causes(
        &[node("a"), gpu_node("1", "taints: [{key: gpu, effect: NoSchedule}]"), gpu_pod("p", "")],
        &["taint: Node g has the untolerated taint gpu:NoSchedule"],
    );
    assert_causes(
        &[node("a"), gpu_node("1", ""), gpu_pod("x", &on("g")), gpu_pod("p", "")],
        &[
            "full: Insufficient example.com/gpu: requests 1, node g has none free; in use by pod/x in default (1)",
        ],
    );
    assert_causes(
        &[node("a"), gpu_node("0", ""), gpu_pod("p", "")],
        &[
            "resource-not-advertised: No node advertises example.com/gpu: it is 0 on g, so check the device plugin there",
        ],
    );
}

fn pod_affinity(kind: &str, app: &str) -> String {
    format!(
        ", affinity: {{{kind}: {{requiredDuringSchedulingIgnoredDuringExecution: \
         [{{labelSelector: {{matchLabels: {{app: {app}}}}}, topologyKey: kubernetes.io/hostname}}]}}}}"
    )
}

#[test]
fn anti_affinity_is_the_cause_only_if_no_node_is_left_for_the_replica() {
    let anti = pod_affinity("podAntiAffinity", "web");
    let with = |revision: &str, more: String| {
        let running =
            ["a", "b"].map(|it| replica(&format!("w{it}"), "r1", "1", &(anti.clone() + &on(it)))).concat();
        [node("a"), node("b"), more, running, replica("p", revision, "1", &anti)]
    };
    let replicas = "anti-affinity: Pod anti-affinity allows one replica per node: there are 3 replicas, and 2 nodes already have one";
    assert_causes(&with("r1", String::new()), &[replicas]);
    assert_causes(
        &with("r1", node_with("c", "", "unschedulable: true", "")),
        &["cordoned: Node c is cordoned", replicas],
    );
    assert_causes(
        &with("r2", String::new()),
        &[
            "old-revision: The rollout of deploy/web is blocked by its old revision: anti-affinity keeps the new pod off \
           every node with an old one",
        ],
    );
}

#[test]
fn host_port_names_its_holder() {
    let port =
        |pod: String| pod.replace("image: i,", "image: i, ports: [{containerPort: 80, hostPort: 80}],");
    assert_causes(
        &[
            node("a"),
            port(pod("x", "1", &owned_by("DaemonSet", "edge"), &on("a"))),
            port(pod("p", "1", "", "")),
        ],
        &["host-port: Host port 80/TCP is in use on node a by ds/edge in default"],
    );
    assert_causes(
        &[node("a"), port(replica("x", "r1", "1", &on("a"))), port(replica("p", "r2", "1", ""))],
        &[
            "old-revision: The rollout of deploy/web is blocked by its old revision: host port 80 is in use by 1 old pod",
        ],
    );
}

#[test]
fn affinity_reports_where_the_selected_pods_are() {
    let p = pod("p", "2", "", &pod_affinity("podAffinity", "db"));
    assert_causes(
        &[node("a"), p.clone()],
        &["pod-affinity: Pod affinity requires a pod with app=db, and there is none"],
    );
    assert_causes(
        &[
            node_with("a", "", "unschedulable: true", ""),
            node("b"),
            pod("db", "1", ", labels: {app: db}", &on("a")),
            p,
        ],
        &[
            "pod-affinity: Pod affinity requires a pod with app=db, which restricts the pod to node a, which is cordoned",
        ],
    );
    assert_causes(
        &[
            node("a"),
            pod("db", "1", "", &(pod_affinity("podAntiAffinity", "web") + &on("a"))),
            replica("p", "r1", "1", ""),
        ],
        &[
            "existing-anti-affinity: The anti-affinity of pod/db in default excludes the pod from every node with such a pod",
        ],
    );
}

#[test]
fn spread_reports_why_the_emptier_domain_is_not_used() {
    let spread = |more: &str| {
        let constraint = format!(
            ", topologySpreadConstraints: [{{maxSkew: 1, topologyKey: {ZONE}, whenUnsatisfiable: DoNotSchedule, \
             labelSelector: {{matchLabels: {{app: web}}}}{more}}}]"
        );
        replica("x", "r1", "1", &on("a")) + &replica("p", "r1", "1", &constraint)
    };
    assert_causes(
        &[zonal("a", "z1", ""), zonal("b", "z2", "taints: [{key: infra, effect: NoSchedule}]"), spread("")],
        &[
            "spread: Topology spread (maxSkew 1; pods in z2: 0, z1: 1) allows only zone z2, which counts unless \
           nodeTaintsPolicy is Honor, where node b has the untolerated taint infra:NoSchedule",
        ],
    );
    assert_causes(
        &[zonal("a", "z1", ""), spread(", minDomains: 3")],
        &[
            "spread: Topology spread (maxSkew 1; pods in z1: 1) requires minDomains 3, but the pod can use only 1 zone",
        ],
    );
    assert_causes(
        &[node("a"), spread("")],
        &[
            "topology-label-missing: Node a has no label topology.kubernetes.io/zone, which the pod uses as a topology key",
        ],
    );
}

fn claim(name: &str, spec: &str) -> String {
    let spec =
        format!("spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 10Gi}}}}{spec}}}");
    object("v1", "PersistentVolumeClaim", name, &spec)
}

fn bound_claim(name: &str, zone: &str) -> String {
    let volume = format!(
        "spec: {{capacity: {{storage: 10Gi}}, accessModes: [ReadWriteOnce], csi: {{driver: d, volumeHandle: {name}}}, \
         claimRef: {{namespace: default, name: {name}}}, nodeAffinity: {{required: {{nodeSelectorTerms: \
         [{{matchExpressions: [{{key: {ZONE}, operator: In, values: [{zone}]}}]}}]}}}}}}, status: {{phase: Bound}}"
    );
    let metadata = format!("{name}, annotations: {{pv.kubernetes.io/bind-completed: 'yes'}}");
    object("v1", "PersistentVolume", &format!("pv-{name}"), &volume)
        + &claim(&metadata, &format!(", volumeName: pv-{name}"))
}

fn mounting(claims: &[&str]) -> String {
    let volumes =
        claims.iter().map(|it| format!("{{name: {it}, persistentVolumeClaim: {{claimName: {it}}}}}"));
    pod("p", "2", "", &format!(", volumes: [{}]", volumes.collect::<Vec<_>>().join(", ")))
}

#[test]
fn volume_zone_is_followed_to_the_nodes_there() {
    let nodes = zonal("a", "z1", "") + &zonal("b", "z2", "");
    assert_causes(
        &[nodes.clone(), bound_claim("data", "z1"), pod("x", "3", "", &on("a")), mounting(&["data"])],
        &[
            "volume-topology: The volume of claim data (pv-data) is in zone z1, where there is insufficient cpu: requests 2, \
           node a has 1 free; in use by pod/x in default (3)",
        ],
    );
    assert_causes(
        &[nodes, bound_claim("data", "z1"), bound_claim("logs", "z2"), mounting(&["data", "logs"])],
        &[
            "volume-conflict: No node has access to all volumes: claim data is in zone z1 and logs is in zone z2",
        ],
    );
}

#[test]
fn unbound_claim_is_followed_to_its_class() {
    let class = |name: &str, provisioner: &str, mode: &str| {
        object(
            "storage.k8s.io/v1",
            "StorageClass",
            name,
            &format!("provisioner: {provisioner}, volumeBindingMode: {mode}"),
        )
    };
    let small = "spec: {capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], storageClassName: local, \
                 hostPath: {path: /d}}, status: {phase: Available}";
    let storage = class("fast", "disk.example.com", "Immediate")
        + &class("local", "kubernetes.io/no-provisioner", "WaitForFirstConsumer")
        + &object("v1", "PersistentVolume", "small", small);
    for (claims, code, detail) in [
        (claim("dtaa", ""), "claim-missing", "does not exist (did you mean \"dtaa\"?)"),
        (
            claim("data", ""),
            "no-storage-class",
            "has no storageClassName, and no default StorageClass was applied (found: fast, local)",
        ),
        (
            claim("data", ", storageClassName: gp3"),
            "storage-class-missing",
            "uses StorageClass gp3, which does not exist (found: fast, local)",
        ),
        (
            claim("data", ", storageClassName: fast"),
            "claim-not-provisioned",
            "is not bound: provisioner disk.example.com of StorageClass fast has not created a volume",
        ),
        (
            claim("data", ", storageClassName: local"),
            "no-matching-volume",
            "needs an existing PersistentVolume of class local, and small has 5Gi of the 10Gi requested",
        ),
    ] {
        // An object from a cluster has a resource version, and no simulated controller binds it.
        let claims = claims.replace("metadata: {", "metadata: {resourceVersion: '1', ");
        assert_causes(
            &[node("a"), storage.clone(), claims, mounting(&["data"])],
            &[&format!("{code}: PersistentVolumeClaim data {detail}")],
        );
    }
}

#[test]
fn resource_claim_is_followed_to_its_class_and_devices() {
    let dra = |kind: &str, name: &str, spec: &str| {
        object("resource.k8s.io/v1", kind, name, &format!("spec: {{{spec}}}"))
    };
    let mut objects =
        vec![node("a"), pod("p", "1", "", ", resourceClaims: [{name: gpu, resourceClaimName: gpu}]")];
    assert_causes(&objects, &["resource-claim-missing: ResourceClaim gpu does not exist"]);
    objects.push(dra(
        "ResourceClaim",
        "gpu",
        "devices: {requests: [{name: r, exactly: {deviceClassName: big, count: 2}}]}",
    ));
    assert_causes(
        &objects,
        &["device-class-missing: ResourceClaim gpu uses DeviceClass big, which does not exist"],
    );
    objects.push(dra("DeviceClass", "big", ""));
    assert_eq!(diagnosis(&objects).cause().map(Cause::code), Some("no-matching-device"));
    let slice = "driver: d.example.com, nodeName: a, pool: {name: a, generation: 1, resourceSliceCount: 1}, \
                 devices: [{name: d0}]";
    objects.push(dra("ResourceSlice", "a", slice));
    assert_causes(
        &objects,
        &["devices-exhausted: ResourceClaim gpu requests 2 of class big, and no node has more than 1 free"],
    );

    objects.push(dra("ResourceSlice", "b", &slice.replace("name: a,", "name: b,")));
    let rule = "deviceSelector: {pool: b}, taint: {key: broken, value: fan, effect: NoSchedule}";
    objects.push(dra("DeviceTaintRule", "repair", rule));
    let gates = FeatureGates::parse("DRADeviceTaintRules=true").unwrap();
    let options = SchedulerOptions { gates, ..SchedulerOptions::default() };
    let sandbox = build(&objects.concat(), None, &Calls::default(), options);
    let found = diagnose(ClusterState::of(&sandbox), &sandbox.scheduler().objects().pods[&key("p")]);
    let cause = found.cause().map(|it| format!("{}: {it}", it.code()));
    let expected = "devices-tainted: ResourceClaim gpu needs devices that have the untolerated taint \
                    broken=fan:NoSchedule (DeviceTaintRule repair)";
    assert_eq!(cause.as_deref(), Some(expected));
    // Without the feature gate, the rule has no effect.
    assert_causes(&objects, &[]);
}

#[test]
fn preemption_is_predicted_or_under_way() {
    let p = pod("p", "2", "", ", priority: 10");
    let found = diagnosis(&[node("a"), pod("x", "3", "", &on("a")), p.clone()]);
    assert_eq!(
        found.causes.outcome,
        DiagnosisOutcome::Preempts { node: "a".into(), victims: vec![key("x")] }
    );
    let terminating = ", deletionTimestamp: '2026-01-01T00:00:30Z'";
    assert_causes(
        &[
            node("a"),
            pod("x", "3", terminating, &on("a")),
            p.replace("---", "status: {nominatedNodeName: a}\n---"),
        ],
        &["preempting: Preemption is under way on a: waiting for default/x to terminate"],
    );
}

#[test]
fn gang_must_be_complete_and_fit_as_a_whole() {
    let causes = |n_members: usize| {
        let group = "spec: {schedulingPolicy: {gang: {minCount: 3}}}";
        let members =
            ["p", "q", "r"].map(|name| pod(name, "2", "", ", schedulingGroup: {podGroupName: train}"));
        let manifest = node("a") + &object("scheduling.k8s.io/v1alpha2", "PodGroup", "train", group);
        let gates = FeatureGates::parse("GenericWorkload=true,GangScheduling=true").unwrap();
        let options = SchedulerOptions { gates, ..SchedulerOptions::default() };
        let sandbox = build(&(manifest + &members[..n_members].concat()), None, &Calls::default(), options);
        let scheduler = sandbox.scheduler();
        let found = diagnose(ClusterState::of(&sandbox), &scheduler.objects().pods[&key("p")]);
        (found.causes.outcome.to_string(), found.causes.further.iter().map(Cause::code).collect::<Vec<_>>())
    };
    assert_eq!(
        causes(2),
        ("PodGroup train has 2 of the 3 pods that its minCount requires".to_owned(), vec![])
    );
    assert_eq!(
        causes(3),
        ("PodGroup train needs 3 pods scheduled together, and fewer fit".to_owned(), vec!["full"])
    );
}

#[test]
fn volume_topology_label_that_the_nodes_lack_is_named() {
    let volume = bound_claim("data", "z1").replace(ZONE, "topology.disk.example.com/zone");
    assert_causes(
        &[zonal("a", "z1", ""), volume, mounting(&["data"])],
        &["volume-topology: The volume of claim data (pv-data) is in zone z1, but the node label \
           topology.disk.example.com/zone that it requires is missing on a"],
    );
}

#[test]
fn attach_limit_and_exclusive_claim_name_the_driver_and_the_user() {
    let user = |claim: &str| {
        mounting(&[claim]).replace("name: p}", "name: x}").replace(", volumes", ", nodeName: a, volumes")
    };
    let driver = "spec: {drivers: [{name: d, nodeID: a, allocatable: {count: 1}}]}";
    let volumes = zonal("a", "z1", "") + &bound_claim("data", "z1") + &bound_claim("logs", "z1");
    assert_causes(
        &[
            volumes.clone(),
            object("storage.k8s.io/v1", "CSINode", "a", driver),
            user("logs"),
            mounting(&["data"]),
        ],
        &["attach-limit: Node a has reached the attach limit of d (1)"],
    );
    assert_causes(
        &[volumes.replace("ReadWriteOnce", "ReadWriteOncePod"), user("data"), mounting(&["data"])],
        &["claim-in-use: PersistentVolumeClaim data is ReadWriteOncePod and in use by pod x"],
    );
}

#[test]
fn old_revision_holding_resources_is_the_root_cause_only_if_it_is_never_removed() {
    let codes = |max_unavailable: u8| {
        let deployment = format!(
            "spec: {{replicas: 1, strategy: {{rollingUpdate: {{maxUnavailable: {max_unavailable}}}}}, selector: \
             {{matchLabels: {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: \
             [{{name: c, image: i}}]}}}}}}"
        );
        let deployment = object("apps/v1", "Deployment", "web, uid: web, generation: 2", &deployment);
        let found = diagnosis(&[
            node("a"),
            deployment,
            replica("x", "r1", "3", &on("a")),
            replica("p", "r2", "3", ""),
        ]);
        let is_deadlock = matches!(found.cause(), Some(Cause::OldRevision { is_deadlock: true, .. }));
        (found.causes.all().map(Cause::code).collect::<Vec<_>>(), is_deadlock)
    };
    assert_eq!(codes(0), (vec!["old-revision"], true));
    assert_eq!(codes(1), (vec!["full", "old-revision"], false));
}
