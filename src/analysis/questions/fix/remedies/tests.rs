//! Tests of the proposals for each cause, before verification.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

use proptest::prelude::*;
use proptest::sample::select;

use schedscope_api::objects::{NodeSelectorRequirement, Toleration};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::testkit::sandboxes::sandbox;

use super::{Advice, Remedies, Situation, propose};
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;
use crate::diagnosis::diagnose;
use crate::fix::change::{Change, Risk, SpreadEdit, TemplateEdit, UpdateStrategy};

const CONTROL_PLANE: &str = "node-role.kubernetes.io/control-plane";
const ZONE: &str = "topology.kubernetes.io/zone";

/// Returns a node with 4 CPUs. `labels` and `spec` are YAML flow entries.
fn node(name: &str, labels: &str, spec: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}, {labels}}}}}\n\
         spec: {{{spec}}}\nstatus: {{allocatable: {{cpu: '4', memory: 16Gi, pods: '110'}}}}\n---\n"
    )
}

fn taint(key: &str) -> String {
    format!("taints: [{{key: {key}, effect: NoSchedule}}]")
}

/// Returns a pod whose controller is `kind`, with the part of `name` before the dash as its name.
fn pod(name: &str, kind: &str, cpu: &str, spec: &str) -> String {
    let app = name.split('-').next().unwrap();
    let owner = match kind {
        "" => String::new(),
        _ => format!("{{apiVersion: apps/v1, kind: {kind}, name: {app}, uid: uid-{app}, controller: true}}"),
    };
    format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, labels: {{app: {app}}}, ownerReferences: [{owner}]}}\n\
         spec: {{containers: [{{name: main, image: app, resources: {{requests: {{cpu: '{cpu}'}}}}}}], {spec}}}\n---\n"
    )
}

fn web(cpu: &str, spec: &str) -> String {
    pod("web-0", "ReplicaSet", cpu, spec)
}

/// Returns the remedies for the first pod without a node.
fn remedies(objects: &[String]) -> Remedies {
    let sandbox = sandbox(&objects.concat());
    let cluster = ClusterState::of(&sandbox);
    let pending: Vec<_> = cluster.objects().pods.values().filter(|pod| !pod.is_assigned()).collect();
    let pod = pending[0];
    let diagnosis = diagnose(cluster, pod);
    propose(&Situation { cluster, pod, diagnosis: &diagnosis, template: None, n_pending: pending.len() })
}

fn changes(remedies: &Remedies) -> Vec<(Risk, Vec<Change>)> {
    remedies.proposals.iter().map(|it| (it.min_risk, it.changes.clone())).collect()
}

fn codes(remedies: &Remedies) -> Vec<&'static str> {
    remedies.advice.iter().map(Advice::code).collect()
}

fn edit(risk: Risk, edit: TemplateEdit) -> (Risk, Vec<Change>) {
    (risk, vec![Change::Template(edit)])
}

fn add_nodes(like: &str, count: usize) -> (Risk, Vec<Change>) {
    (Risk::Low, vec![Change::AddNodes { like: like.into(), count, labels: Vec::new() }])
}

fn tolerate(risk: Risk, key: &str) -> (Risk, Vec<Change>) {
    let (operator, effect) = ("Exists".to_owned(), "NoSchedule".to_owned());
    edit(
        risk,
        TemplateEdit::AddToleration(Toleration {
            key: key.into(),
            operator,
            effect,
            ..Toleration::default()
        }),
    )
}

fn set_cpu(risk: Risk, from: &str, to: &str) -> (Risk, Vec<Change>) {
    let (container, resource) = (Some("main".into()), "cpu".into());
    edit(
        risk,
        TemplateEdit::SetRequest {
            container,
            resource,
            from: from.parse().unwrap(),
            to: to.parse().unwrap(),
        },
    )
}

fn label(key: &str, value: &str) -> (Str, Str) {
    (key.into(), value.into())
}

#[test]
fn a_misspelled_selector_is_only_corrected() {
    let found = remedies(&[
        node("n1", "", ""),
        node("n2", "pool: memory", ""),
        web("1", "nodeSelector: {pool: memroy}"),
    ]);
    let correction =
        TemplateEdit::CorrectNodeSelector { from: label("pool", "memroy"), to: label("pool", "memory") };
    assert_eq!(changes(&found), [edit(Risk::Low, correction)]);
}

#[test]
fn a_missing_label_is_added_to_a_node_that_can_run_the_pod() {
    let found = remedies(&[
        node("n1", "", &taint("db")),
        node("n2", "", ""),
        web("1", "nodeSelector: {disktype: ssd}"),
    ]);
    let label = Change::LabelNode { node: "n2".into(), key: "disktype".into(), value: "ssd".into() };
    let removal = TemplateEdit::RemoveNodeSelector("disktype".into());
    assert_eq!(changes(&found), [(Risk::Medium, vec![label]), edit(Risk::Medium, removal)]);
}

#[test]
fn a_new_label_names_the_other_workloads_that_select_it() {
    let selector = "nodeSelector: {disktype: ssd}";
    let found =
        remedies(&[node("n1", "", ""), pod("api-0", "ReplicaSet", "1", selector), web("1", selector)]);
    let web = WorkloadName { kind: "ReplicaSet".into(), key: NamespacedName::new("default", "web") };
    assert_eq!(
        found.proposals[0].notes,
        [Advice::ConfirmLabel("n1".into()), Advice::LabelAttracts(vec![web])]
    );
}

#[test]
fn another_architecture_is_not_a_typo() {
    let found = remedies(&[
        node("n1", "kubernetes.io/arch: amd64", ""),
        web("1", "nodeSelector: {kubernetes.io/arch: arm64}"),
    ]);
    assert_eq!(changes(&found), []);
    assert_eq!(
        found.advice,
        [Advice::NodeWithLabel { label: "kubernetes.io/arch=arm64".into(), is_fact: true }]
    );
}

#[test]
fn a_similar_region_is_not_a_typo() {
    let key = "topology.kubernetes.io/region";
    let selecting = |region: &str| {
        let selector = format!("nodeSelector: {{{key}: {region}}}");
        changes(&remedies(&[node("n1", &format!("{key}: ap-northeast-1"), ""), web("1", &selector)]))
    };
    assert_eq!(selecting("ap-southeast-1"), []);
    let (from, to) = (label(key, "ap-northeats-1"), label(key, "ap-northeast-1"));
    assert_eq!(
        selecting("ap-northeats-1"),
        [edit(Risk::Low, TemplateEdit::CorrectNodeSelector { from, to })]
    );
}

#[test]
fn only_a_gate_without_an_owner_is_removed() {
    let gated = |gate: &str| {
        remedies(&[node("n1", "", ""), web("1", &format!("schedulingGates: [{{name: {gate}}}]"))])
    };
    for gate in ["kueue.x-k8s.io/admission", "example.com/quota"] {
        let found = gated(gate);
        assert_eq!(changes(&found), []);
        assert!(
            found.next_steps[0]
                .action
                .as_ref()
                .unwrap()
                .text
                .starts_with(&format!("Do not remove the scheduling gate {gate}"))
        );
    }
    assert_eq!(changes(&gated("hold")), [edit(Risk::High, TemplateEdit::RemoveGate("hold".into()))]);
}

#[test]
fn a_selector_for_hardware_or_a_host_is_neither_dropped_nor_changed() {
    for selector in
        ["cloud.google.com/gke-tpu-topology: 2x2", "gpu-type: tesla", "kubernetes.io/hostname: pool-xkdc"]
    {
        let found =
            remedies(&[node("pool-xkcd", "", ""), web("1", &format!("nodeSelector: {{{selector}}}"))]);
        assert_eq!(changes(&found), [], "{selector}");
    }
}

#[test]
fn a_pod_with_data_on_its_node_is_not_moved() {
    let evicts = |volumes: &str| {
        let found = remedies(&[
            node("n1", "", ""),
            node("n2", "", ""),
            pod("cache-0", "ReplicaSet", "2", &format!("nodeName: n1, volumes: [{volumes}]")),
            pod("bare-0", "", "2", "nodeName: n2"),
            web("3", ""),
        ]);
        found.proposals.iter().flat_map(|it| &it.changes).any(|it| matches!(it, Change::Evict(_)))
    };
    assert!(evicts("{name: v, hostPath: {path: /var/log}}"));
    assert!(!evicts("{name: v, hostPath: {path: /mnt/data}}"));
}

#[test]
fn lowering_a_memory_request_states_the_risk_of_oom_kills() {
    for (limit, expected) in
        [("20Gi", vec![Advice::LowerMemoryLimit]), ("30Gi", vec![Advice::LowerMemoryRequest])]
    {
        let resources = format!("{{memory: 20Gi}}, limits: {{memory: {limit}}}");
        let found = remedies(&[node("n1", "", ""), web("1", "").replace("{cpu: '1'}", &resources)]);
        assert_eq!(found.proposals[0].notes, expected);
    }
}

#[test]
fn a_selected_zone_gets_a_new_node() {
    let found = remedies(&[
        node("n1", &format!("{ZONE}: east-1a"), ""),
        web("1", &format!("nodeSelector: {{{ZONE}: east-1c}}")),
    ]);
    let new = Change::AddNodes { like: "n1".into(), count: 1, labels: vec![label(ZONE, "east-1c")] };
    assert_eq!(changes(&found), [(Risk::Low, vec![new])]);
}

#[test]
fn a_toleration_is_low_risk_only_for_the_pool_that_the_pod_selects() {
    let reserved = node("n1", "pool: db", &taint("dedicated"));
    let selecting = remedies(&[reserved.clone(), web("1", "nodeSelector: {pool: db}")]);
    assert_eq!(changes(&selecting), [tolerate(Risk::Low, "dedicated")]);
    assert_eq!(changes(&remedies(&[reserved, web("1", "")])), [tolerate(Risk::High, "dedicated")]);
}

#[test]
fn the_control_plane_taint_is_removed_only_without_workers() {
    let control_plane = node("cp", &format!("{CONTROL_PLANE}: ''"), &taint(CONTROL_PLANE));
    let alone = remedies(&[control_plane.clone(), web("1", "")]);
    assert!(
        matches!(&changes(&alone)[..], [(Risk::Low, it)] if matches!(it[..], [Change::RemoveTaint { .. }]))
    );
    let busy = pod("batch-0", "", "4", "nodeName: n1");
    let with_worker = remedies(&[control_plane, node("n1", "", ""), busy, web("1", "")]);
    assert_eq!(changes(&with_worker), [add_nodes("n1", 1)]);
}

#[test]
fn a_node_is_uncordoned_unless_it_is_being_removed() {
    let cordoned = remedies(&[node("n1", "", "unschedulable: true"), web("1", "")]);
    assert_eq!(changes(&cordoned), [(Risk::Low, vec![Change::Uncordon("n1".into())]), add_nodes("n1", 1)]);
    let spec = format!("unschedulable: true, {}", taint("ToBeDeletedByClusterAutoscaler"));
    let removed = remedies(&[node("n1", "", &spec), web("1", "")]);
    assert_eq!((changes(&removed), codes(&removed)), (vec![add_nodes("n1", 1)], vec!["taint"]));
}

#[test]
fn uncordoning_a_control_plane_node_is_a_high_risk_if_there_are_workers() {
    let control_plane = node("cp", &format!("{CONTROL_PLANE}: ''"), "unschedulable: true");
    let uncordon = |risk: Risk, name: &str| (risk, vec![Change::Uncordon(name.into())]);
    let alone = remedies(&[control_plane.clone(), web("1", "")]);
    assert_eq!(changes(&alone)[0], uncordon(Risk::Low, "cp"));
    let found = remedies(&[control_plane, node("n1", "", "unschedulable: true"), web("1", "")]);
    assert_eq!(changes(&found), [uncordon(Risk::Low, "n1"), add_nodes("n1", 1), uncordon(Risk::High, "cp")]);
    assert!(found.proposals[2].notes.contains(&Advice::OpensControlPlane));
}

#[test]
fn a_node_that_is_not_ready_is_not_copied() {
    let found = remedies(&[node("n1", "", &taint("node.kubernetes.io/not-ready")), web("1", "")]);
    assert_eq!((changes(&found), codes(&found)), (vec![], vec!["taint"]));
}

#[test]
fn a_missing_unit_is_corrected() {
    assert_eq!(
        changes(&remedies(&[node("n1", "", ""), web("500", "")])),
        [set_cpu(Risk::Low, "500", "500m")]
    );
}

#[test]
fn a_request_is_lowered_to_a_round_quantity_and_never_to_a_fraction() {
    let objects =
        |cpu| [node("n1", "", ""), pod("agent-1", "DaemonSet", "330m", "nodeName: n1"), web(cpu, "")];
    let found = remedies(&objects("4"));
    assert_eq!(changes(&found), [set_cpu(Risk::Medium, "4", "3500m")]);
    assert_eq!(
        found.advice,
        [Advice::LargerNode { resource: "cpu".into(), requested: 4000, daemon_overhead: 330 }]
    );
    assert_eq!(changes(&remedies(&objects("40"))), []);
}

#[test]
fn new_nodes_are_counted_with_their_daemon_set_pods() {
    let mut objects = vec![
        node("n1", "", ""),
        pod("agent-1", "DaemonSet", "1", "nodeName: n1"),
        pod("batch-0", "", "3", "nodeName: n1"),
    ];
    objects.extend((0..4).map(|n| pod(&format!("web-{n}"), "ReplicaSet", "1", "")));
    assert_eq!(changes(&remedies(&objects)), [add_nodes("n1", 2)]);
}

#[test]
fn a_pod_is_moved_only_if_it_has_a_controller_and_its_budget_allows_it() {
    let evicted = |kind: &str, budget: &str| -> Vec<Change> {
        let found = remedies(&[
            node("n1", "", ""),
            node("n2", "", ""),
            pod("api-0", kind, "2", "nodeName: n1"),
            pod("batch-0", "", "2", "nodeName: n2"),
            web("4", ""),
            budget.to_owned(),
        ]);
        found
            .proposals
            .into_iter()
            .flat_map(|it| it.changes)
            .filter(|it| matches!(it, Change::Evict(_)))
            .collect()
    };
    let budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: api}\n\
                  spec: {selector: {matchLabels: {app: api}}, minAvailable: 1}\nstatus: {disruptionsAllowed: 0}\n";
    assert_eq!(evicted("ReplicaSet", ""), [Change::Evict(NamespacedName::new("default", "api-0"))]);
    assert_eq!(evicted("ReplicaSet", budget), []);
    assert_eq!(evicted("", ""), []);
}

#[test]
fn capacity_comes_before_weaker_anti_affinity_and_fewer_replicas() {
    let rule = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                [{labelSelector: {matchLabels: {app: web}}, topologyKey: kubernetes.io/hostname}]}}";
    let running = pod("web-1", "ReplicaSet", "1", &format!("{rule}, nodeName: n1"));
    let workload = WorkloadName { kind: "ReplicaSet".into(), key: NamespacedName::new("default", "web") };
    assert_eq!(
        changes(&remedies(&[node("n1", "", ""), running, web("1", rule)])),
        [
            add_nodes("n1", 1),
            edit(Risk::Medium, TemplateEdit::PreferAntiAffinity("kubernetes.io/hostname".into())),
            (Risk::Medium, vec![Change::ScaleDown { workload, replicas: 1 }]),
        ]
    );
}

#[test]
fn a_spread_constraint_is_made_to_ignore_tainted_nodes() {
    let rule = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, \
                whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]";
    let running = pod("web-1", "ReplicaSet", "1", &format!("{rule}, nodeName: n1"));
    let found =
        remedies(&[node("cp", "", &taint(CONTROL_PLANE)), node("n1", "", ""), running, web("1", rule)]);
    let spread = |edit| TemplateEdit::Spread { topology_key: "kubernetes.io/hostname".into(), edit };
    assert_eq!(
        changes(&found),
        [
            edit(Risk::Low, spread(SpreadEdit::HonorTaints)),
            edit(Risk::Medium, spread(SpreadEdit::ScheduleAnyway))
        ]
    );
}

macro_rules! reported {
    ($path:literal) => {
        remedies(&[include_str!(concat!("../../../../../tests/data/advice/", $path)).to_owned()])
    };
}

#[test]
fn a_daemon_set_is_kept_off_fargate() {
    let (key, operator) = ("eks.amazonaws.com/compute-type".to_owned(), "NotIn".to_owned());
    let expression = NodeSelectorRequirement { key, operator, values: vec!["fargate".to_owned()] };
    let found = reported!("fargate-daemonset/cluster.yaml");
    assert_eq!(changes(&found), [edit(Risk::Low, TemplateEdit::RestrictNodes(expression))]);
}

#[test]
fn a_daemon_set_on_a_full_node_gets_a_priority_class() {
    let name = Str::from("daemonset-priority");
    let create = Change::CreatePriorityClass { name: name.clone(), value: 1 };
    let found = reported!("fix-daemonset-drop-affinity/cluster.yaml");
    assert_eq!(
        changes(&found)[0],
        (Risk::Low, vec![create, Change::Template(TemplateEdit::SetPriorityClass(name))])
    );
}

#[test]
fn an_injected_sidecar_is_changed_through_its_annotation() {
    let found = reported!("fix-injected-sidecar-wrong-container/cluster.yaml");
    let (container, resource) = ("mesh-proxy".into(), "cpu".into());
    assert_eq!(changes(&found), []);
    assert_eq!(
        found.advice[0],
        Advice::Injected { container, resource, annotation: Some("sidecar.istio.io/proxyCPU") }
    );
}

#[test]
fn a_rollout_that_its_old_revision_blocks_loses_its_surge() {
    let expected = [
        (Risk::Low, vec![Change::Strategy(UpdateStrategy::NoSurge { max_unavailable: 1 })]),
        add_nodes("n1", 1),
    ];
    assert_eq!(changes(&reported!("rollout-deadlock-not-seen/cluster.yaml")), expected);
    assert_eq!(changes(&reported!("rollout-deadlock-not-seen/hostport.yaml")), expected);
}

#[test]
fn a_zonal_volume_gets_a_node_in_its_zone() {
    let new = Change::AddNodes { like: "n1".into(), count: 1, labels: vec![label(ZONE, "zone-c")] };
    assert_eq!(changes(&reported!("volume-zone-never-named/cluster.yaml")), [(Risk::Low, vec![new])]);
}

/// Labels that state facts, each with two true values that differ by little.
const FACTS: &[(&str, &str, &str)] = &[
    ("kubernetes.io/arch", "amd64", "arm64"),
    ("kubernetes.io/os", "linux", "windows"),
    (ZONE, "us-east-1a", "us-east-1b"),
    ("topology.kubernetes.io/region", "ap-northeast-1", "ap-southeast-1"),
    ("node.kubernetes.io/instance-type", "m6a.large", "m6g.large"),
    ("karpenter.sh/capacity-type", "spot", "on-demand"),
    ("nvidia.com/gpu.product", "A10", "A100"),
];

const PROTECTED_TAINTS: &[&str] = &[
    "node.kubernetes.io/not-ready",
    "node.kubernetes.io/unreachable",
    "node.kubernetes.io/disk-pressure",
    "node.cloudprovider.kubernetes.io/uninitialized",
    "node.cilium.io/agent-not-ready",
    "ToBeDeletedByClusterAutoscaler",
    "karpenter.sh/disrupted",
    CONTROL_PLANE,
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn harmful_changes_are_never_proposed(
        (key, actual, other) in select(FACTS),
        selection in 0..3_u8,
        nodes in prop::collection::vec(
            (any::<bool>(), prop::option::of(select(PROTECTED_TAINTS)), select(&["", "DaemonSet", "sibling", "ReplicaSet"][..])),
            1..4,
        ),
    ) {
        let mut objects = vec![node("worker", "", ""), pod("filler-0", "", "2", "nodeName: worker")];
        let mut movable = Vec::new();
        for (n, (has_label, tainted, occupant)) in nodes.into_iter().enumerate() {
            let labels = if has_label { format!("{key}: {actual}") } else { String::new() };
            objects.push(node(&format!("n{n}"), &labels, &tainted.map(taint).unwrap_or_default()));
            let (name, kind) = match occupant {
                "sibling" => (format!("web-{}", n + 1), "ReplicaSet"),
                kind => (format!("other{n}-0"), kind),
            };
            objects.push(pod(&name, kind, "2", &format!("nodeName: n{n}")));
            movable.extend((occupant == "ReplicaSet").then_some(name));
        }
        let selector = match selection {
            0 => String::new(),
            1 => format!("nodeSelector: {{{key}: {other}}}"),
            _ => format!(
                "affinity: {{nodeAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: \
                 [{{matchExpressions: [{{key: {key}, operator: In, values: [{other}]}}]}}]}}}}}}"
            ),
        };
        objects.push(web("3", &selector));
        for change in remedies(&objects).proposals.into_iter().flat_map(|it| it.changes) {
            let is_harmless = match &change {
                Change::AddNodes { .. } => true,
                Change::Evict(pod) => movable.iter().any(|name| **name == *pod.name),
                Change::Template(TemplateEdit::SetRequest { to, .. }) => to.milli_value() >= 750,
                _ => false,
            };
            prop_assert!(is_harmless, "{change:?}");
        }
    }
}
