//! Generates clusters with the long names of GKE, EKS, AKS and Helm, some pods of which stay Pending.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{apply, sandbox};

pub const ZONES: [&str; 3] = ["europe-west1-b", "europe-west1-c", "europe-west1-d"];
pub const POOLS: [&str; 2] = ["prod-general-purpose-20261102", "prod-memory-optimized-20261102"];

/// The kind, the namespace, the name and further fields of the pods' spec.
type Workload = (&'static str, &'static str, &'static str, &'static str);

const WORKLOADS: [Workload; 6] = [
    ("Deployment", "payments", "checkout-api-gateway", "priorityClassName: system-cluster-critical"),
    ("Deployment", "payments-staging", "checkout-api-gateway", ""),
    ("Deployment", "monitoring", "kube-prometheus-stack-operator", "nodeSelector: {disk: fast}"),
    ("StatefulSet", "monitoring", "prometheus-kube-prometheus-stack", ""),
    ("StatefulSet", "data-platform", "strimzi-kafka-cluster-broker", ""),
    (
        "Deployment",
        "data-platform",
        "my-release-postgresql-exporter",
        "volumes: [{name: data, persistentVolumeClaim: {claimName: exporter-data}}]",
    ),
];

#[derive(Clone, Debug)]
pub struct ManagedCluster {
    pool_label: &'static str,
    pub nodes: Vec<String>,
    workloads: Vec<Workload>,
}

impl ManagedCluster {
    /// Returns a cluster with six nodes and all workloads.
    pub fn of_gke() -> Self {
        let node = |(index, suffix): (usize, &str)| {
            format!("gke-prod-europe-west1-{}-pool-3f9a1c2e-{suffix}", ["default", "highmem"][index % 2])
        };
        let nodes =
            ["t4hn", "x7kq", "v8rv", "m2zp", "w9wd", "j5ls"].into_iter().enumerate().map(node).collect();
        Self { pool_label: "cloud.google.com/gke-nodepool", nodes, workloads: WORKLOADS.into() }
    }

    pub const fn zone_of(index: usize) -> &'static str {
        ZONES[index % ZONES.len()]
    }

    pub const fn pool_of(index: usize) -> &'static str {
        POOLS[index % POOLS.len()]
    }

    /// Returns the cluster with running controllers, before its first cycle.
    pub fn sandbox(&self) -> Sandbox {
        let node = |(index, name)| {
            format!(
                "{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}, \
                 topology.kubernetes.io/zone: {}, {}: {}}}}}, status: {{allocatable: {{cpu: '{}', memory: 16Gi, pods: '30'}}}}}}\n---\n",
                Self::zone_of(index),
                self.pool_label,
                Self::pool_of(index),
                3 + index,
            )
        };
        let workload = |(kind, namespace, name, spec): &Workload| {
            format!(
                "{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: {name}, namespace: {namespace}}}, spec: {{replicas: 2, \
                 selector: {{matchLabels: {{app: {name}}}}}, template: {{metadata: {{labels: {{app: {name}}}}}, \
                 spec: {{containers: [{{name: app, image: app, resources: {{requests: {{cpu: 500m}}}}}}], {spec}}}}}}}}}\n---\n"
            )
        };

        let nodes: String = self.nodes.iter().enumerate().map(node).collect();
        let mut cluster =
            sandbox(&nodes).with_controllers(Controllers::new(1).with_input(ClusterInput::default()));
        cluster.edit(&Edit::SetControllers("all".to_owned())).unwrap();
        apply(&mut cluster, &self.workloads.iter().map(workload).collect::<String>());
        cluster
    }
}

pub fn managed_cluster() -> impl Strategy<Value = ManagedCluster> {
    let providers = vec![
        (
            "cloud.google.com/gke-nodepool",
            "gke-prod-europe-west1-(default|highmem)-pool-3f9a1c2e-[b-d][24x][hk]z",
        ),
        ("eks.amazonaws.com/nodegroup", "ip-10-0-[12]-13[0-3]?\\.eu-west-1\\.compute\\.internal"),
        ("kubernetes.azure.com/agentpool", "aks-(general|memory)-(12345678|87654321)-vmss00000[0-9a-f]"),
    ];
    select(providers).prop_flat_map(|(pool_label, pattern)| {
        (proptest::collection::btree_set(pattern, 4..8), subsequence(&WORKLOADS[..], 3..=6)).prop_map(
            move |(nodes, workloads)| ManagedCluster {
                pool_label,
                nodes: nodes.into_iter().collect(),
                workloads,
            },
        )
    })
}
