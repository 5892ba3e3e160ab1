//! Writes a generated cluster as YAML.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use schedscope_api::Time;

use super::nodes::{GPUS, Node, Pool, zone_letter};
use super::workloads::{Cluster, Pod, Workload};
use super::{ManifestFile, WorkloadType};

/// Start of simulated time (2026-01-01), in Unix seconds. Pod start times are earlier than this.
const NOW_SECS: u64 = 1_767_225_600;
const DRIVER: &str = "disk.csi.example.com";
const DEVICE_DRIVER: &str = "npu.example.com";
const GPU: &str = "example.com/gpu";

/// Like `write!`, but ignores the result, because writing to a `String` cannot fail.
macro_rules! put {
    ($out:expr, $($arg:tt)*) => { let _ = write!($out, $($arg)*); };
}

/// Returns the manifests, grouped by file.
pub(super) fn files(nodes: &[Node], cluster: &Cluster) -> Vec<ManifestFile> {
    let has = |kind: WorkloadType| cluster.workloads.iter().any(|workload| workload.kind == kind);
    let mut files = vec![
        ManifestFile { file: "cluster.yaml", text: classes(cluster) },
        ManifestFile { file: "nodes.yaml", text: nodes_text(nodes, has(WorkloadType::Devices)) },
        ManifestFile { file: "workloads.yaml", text: workloads(cluster) },
    ];
    if has(WorkloadType::Db) {
        files.push(ManifestFile { file: "storage.yaml", text: storage(nodes, cluster) });
    }
    if has(WorkloadType::Devices) {
        files.push(ManifestFile { file: "devices.yaml", text: devices(nodes, cluster) });
    }
    files.push(ManifestFile { file: "pods.yaml", text: pods(nodes, cluster) });
    files
}

fn classes(cluster: &Cluster) -> String {
    let mut out = String::new();
    let namespaces: BTreeSet<&str> = cluster.workloads.iter().map(|workload| workload.namespace).collect();
    for namespace in namespaces {
        put!(
            out,
            "---\napiVersion: v1\nkind: Namespace\nmetadata: {{name: {namespace}, labels: {{kubernetes.io/metadata.name: \
             {namespace}}}}}\n"
        );
    }

    for (name, value, policy) in [
        ("data", 100_000, "PreemptLowerPriority"),
        ("serving", 10_000, "PreemptLowerPriority"),
        ("training", 1_000, "Never"),
        ("batch", 100, "Never"),
    ] {
        put!(
            out,
            "---\napiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {{name: {name}}}\nvalue: {value}\n\
             preemptionPolicy: {policy}\n"
        );
    }
    put!(
        out,
        "---\napiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {{name: system-node-critical}}\nvalue: \
         2000001000\n"
    );
    out
}

fn nodes_text(nodes: &[Node], has_devices: bool) -> String {
    let mut out = String::with_capacity(nodes.len() * 700);
    for node in nodes {
        let Node { name, machine, cpu, memory, max_pods, .. } = node;
        let zone = zone_letter(node.zone);
        let pool = node.pool.as_str();
        put!(
            out,
            "---\napiVersion: v1\nkind: Node\nmetadata:\n  name: {name}\n  labels: {{kubernetes.io/hostname: {name}, \
             kubernetes.io/os: linux, kubernetes.io/arch: amd64, node.kubernetes.io/instance-type: {machine}, pool: {pool}, \
             topology.kubernetes.io/region: region-1, topology.kubernetes.io/zone: zone-{zone}}}\n"
        );

        let mut taints = Vec::new();
        if node.pool == Pool::Gpu {
            taints.push(format!("{{key: {GPU}, value: present, effect: NoSchedule}}"));
        }
        if node.has_maintenance_taint {
            taints.push("{key: example.com/maintenance, value: soon, effect: PreferNoSchedule}".to_owned());
        }
        if node.is_cordoned {
            taints.push("{key: node.kubernetes.io/unschedulable, effect: NoSchedule}".to_owned());
        }
        let cordon = if node.is_cordoned { "unschedulable: true, " } else { "" };
        let taints =
            if taints.is_empty() { String::new() } else { format!("taints: [{}]", taints.join(", ")) };
        put!(out, "spec: {{{cordon}{taints}}}\n");

        let gpus = if node.pool == Pool::Gpu { format!(", {GPU}: '{GPUS}'") } else { String::new() };
        let capacity = format!(
            "{{cpu: {cpu}m, memory: {memory}Mi, ephemeral-storage: 200Gi, pods: '{max_pods}'{gpus}}}"
        );
        put!(
            out,
            "status:\n  capacity: {capacity}\n  allocatable: {capacity}\n  conditions: [{{type: Ready, status: 'True'}}]\n"
        );

        put!(
            out,
            "---\napiVersion: storage.k8s.io/v1\nkind: CSINode\nmetadata: {{name: {name}}}\nspec: {{drivers: [{{name: \
             {DRIVER}, nodeID: {name}, topologyKeys: [topology.kubernetes.io/zone], allocatable: {{count: 32}}}}]}}\n"
        );
        if has_devices && node.pool == Pool::Gpu {
            put!(
                out,
                "---\napiVersion: resource.k8s.io/v1\nkind: ResourceSlice\nmetadata: {{name: {name}-npu}}\nspec:\n  driver: \
                 {DEVICE_DRIVER}\n  nodeName: {name}\n  pool: {{name: {name}, generation: 1, resourceSliceCount: 1}}\n  \
                 devices:\n"
            );
            for device in 0..GPUS {
                put!(out, "  - {{name: npu-{device}, attributes: {{model: {{string: n100}}}}}}\n");
            }
        }
    }
    out
}

fn uid(workload: &Workload) -> String {
    format!("{}/{}/{}", workload.owner.0.to_lowercase(), workload.namespace, workload.owner.1)
}

fn pod_uid(workload: &Workload, pod: &Pod) -> String {
    format!("pod/{}/{}", workload.namespace, pod.name)
}

fn workloads(cluster: &Cluster) -> String {
    let mut out = String::new();
    let mut running = vec![0_u64; cluster.workloads.len()];
    for pod in cluster.pods.iter().filter(|pod| pod.node.is_some()) {
        if let Some(n) = running.get_mut(pod.workload) {
            *n += 1;
        }
    }

    for (workload, running) in cluster.workloads.iter().zip(running) {
        let (owner_kind, owner) = &workload.owner;
        let Workload { namespace, name, replicas, .. } = workload;
        if matches!(*owner_kind, "ReplicaSet" | "StatefulSet") {
            let service =
                if *owner_kind == "StatefulSet" { format!("\n  serviceName: {name}") } else { String::new() };
            put!(
                out,
                "---\napiVersion: apps/v1\nkind: {owner_kind}\nmetadata: {{name: {owner}, namespace: {namespace}, uid: {}}}\nspec:\n  \
                 replicas: {replicas}{service}\n  selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: \
                 {{labels: {}}}\n    spec:\n{}",
                uid(workload),
                labels(workload),
                spec(workload, 6),
            );
        }

        if let WorkloadType::Web | WorkloadType::Api | WorkloadType::Db | WorkloadType::Cache = workload.kind
        {
            put!(
                out,
                "---\napiVersion: v1\nkind: Service\nmetadata: {{name: {name}, namespace: {namespace}}}\nspec: {{selector: \
                 {{app: {name}}}}}\n"
            );
        }

        if let Some(max_unavailable) = workload.budget {
            let expected = *replicas as u64;
            let desired = expected.saturating_sub(max_unavailable);
            put!(
                out,
                "---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {{name: {name}, namespace: \
                 {namespace}}}\nspec: {{maxUnavailable: {max_unavailable}, selector: {{matchLabels: {{app: {name}}}}}}}\nstatus: \
                 {{disruptionsAllowed: {}, currentHealthy: {running}, desiredHealthy: {desired}, expectedPods: {expected}}}\n",
                running.saturating_sub(desired),
            );
        }
    }
    out
}

fn labels(workload: &Workload) -> String {
    format!("{{app: {}, tier: {}}}", workload.name, workload.kind.as_str())
}

/// Returns the fields of a pod spec, indented by `indent` spaces.
fn spec(workload: &Workload, indent: usize) -> String {
    let pad = " ".repeat(indent);
    let mut out = String::new();
    let Workload { name, cpu, memory, .. } = workload;

    let gpus = if workload.gpus > 0 { format!(", {GPU}: '{}'", workload.gpus) } else { String::new() };
    let requests = format!("{{cpu: {cpu}m, memory: {memory}Mi{gpus}}}");
    let limits =
        if workload.gpus > 0 { format!(", limits: {{{GPU}: '{}'}}", workload.gpus) } else { String::new() };
    let claims = if workload.kind == WorkloadType::Devices { ", claims: [{name: npu}]" } else { "" };
    put!(
        out,
        "{pad}priorityClassName: {}\n{pad}containers: [{{name: main, image: registry.example.com/{}:v1, resources: \
         {{requests: {requests}{limits}{claims}}}}}]\n",
        workload.priority_class,
        name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '-'),
    );

    match workload.pool {
        Pool::Gpu => {
            put!(
                out,
                "{pad}nodeSelector: {{pool: gpu}}\n{pad}tolerations: [{{key: {GPU}, operator: Exists, effect: \
                 NoSchedule}}]\n"
            );
        }
        _ if workload.kind == WorkloadType::System => {
            put!(out, "{pad}tolerations: [{{operator: Exists}}]\n");
        }
        Pool::General | Pool::Memory => {}
    }
    if let Some((skew, is_required)) = workload.spread {
        let action = if is_required { "DoNotSchedule" } else { "ScheduleAnyway" };
        put!(
            out,
            "{pad}topologySpreadConstraints: [{{maxSkew: {skew}, topologyKey: topology.kubernetes.io/zone, \
             whenUnsatisfiable: {action}, labelSelector: {{matchLabels: {{app: {name}}}}}}}]\n"
        );
    }

    let mut affinity = Vec::new();
    if workload.pool == Pool::Memory {
        affinity.push(
            "nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 50, preference: \
             {matchExpressions: [{key: pool, operator: In, values: [memory]}]}}]}"
                .to_owned(),
        );
    }
    let term =
        format!("{{topologyKey: kubernetes.io/hostname, labelSelector: {{matchLabels: {{app: {name}}}}}}}");
    if workload.has_anti_affinity {
        affinity
            .push(format!("podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{term}]}}"));
    } else if workload.kind == WorkloadType::Api {
        affinity.push(format!(
            "podAntiAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: [{{weight: 100, podAffinityTerm: {term}}}]}}"
        ));
    }
    if !affinity.is_empty() {
        put!(out, "{pad}affinity: {{{}}}\n", affinity.join(", "));
    }
    out
}

fn storage(nodes: &[Node], cluster: &Cluster) -> String {
    let mut out = String::new();
    put!(
        out,
        "---\napiVersion: storage.k8s.io/v1\nkind: CSIDriver\nmetadata: {{name: {DRIVER}}}\nspec: {{attachRequired: \
         true}}\n---\napiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {{name: fast-disks}}\nprovisioner: \
         {DRIVER}\nvolumeBindingMode: WaitForFirstConsumer\n"
    );

    for (workload, pod) in pods_of(cluster, WorkloadType::Db) {
        let namespace = workload.namespace;
        let claim = format!("data-{}", pod.name);
        let node = pod.node.and_then(|index| nodes.get(index));
        let volume = format!("pv-{namespace}-{}", pod.name);
        let (bound, annotations, phase) = match node {
            Some(_) => (
                format!(", volumeName: {volume}"),
                ", annotations: {pv.kubernetes.io/bind-completed: 'yes'}",
                "status: {phase: Bound, capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce]}",
            ),
            None => (String::new(), "", "status: {phase: Pending}"),
        };
        put!(
            out,
            "---\napiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {{name: {claim}, namespace: {namespace}{annotations}}}\n\
             spec: {{storageClassName: fast-disks, accessModes: [ReadWriteOnce], resources: {{requests: {{storage: \
             100Gi}}}}{bound}}}\n{phase}\n"
        );

        let Some(node) = node else { continue };
        let zone = zone_letter(node.zone);
        put!(
            out,
            "---\napiVersion: v1\nkind: PersistentVolume\nmetadata: {{name: {volume}}}\nspec:\n  storageClassName: \
             fast-disks\n  accessModes: [ReadWriteOnce]\n  capacity: {{storage: 100Gi}}\n  persistentVolumeReclaimPolicy: \
             Retain\n  csi: {{driver: {DRIVER}, volumeHandle: {volume}}}\n  claimRef: {{kind: PersistentVolumeClaim, namespace: \
             {namespace}, name: {claim}}}\n  nodeAffinity: {{required: {{nodeSelectorTerms: [{{matchExpressions: [{{key: \
             topology.kubernetes.io/zone, operator: In, values: [zone-{zone}]}}]}}]}}}}\nstatus: {{phase: Bound}}\n"
        );
    }
    out
}

fn pods_of(cluster: &Cluster, kind: WorkloadType) -> impl Iterator<Item = (&Workload, &Pod)> {
    cluster.pods.iter().filter_map(move |pod| {
        let workload = cluster.workloads.get(pod.workload).filter(|workload| workload.kind == kind)?;
        Some((workload, pod))
    })
}

fn devices(nodes: &[Node], cluster: &Cluster) -> String {
    let mut out = format!(
        "---\napiVersion: resource.k8s.io/v1\nkind: DeviceClass\nmetadata: {{name: npu}}\nspec: {{selectors: [{{cel: \
         {{expression: 'device.driver == \"{DEVICE_DRIVER}\"'}}}}]}}\n"
    );

    for (workload, pod) in pods_of(cluster, WorkloadType::Devices) {
        let namespace = workload.namespace;
        put!(
            out,
            "---\napiVersion: resource.k8s.io/v1\nkind: ResourceClaim\nmetadata: {{name: npu-{}, namespace: \
             {namespace}}}\nspec: {{devices: {{requests: [{{name: npu, exactly: {{deviceClassName: npu}}}}]}}}}\n",
            pod.name
        );

        if let Some(node) = pod.node.and_then(|index| nodes.get(index))
            && let Some(device) = pod.device
        {
            let node = &node.name;
            put!(
                out,
                "status:\n  allocation:\n    devices: {{results: [{{request: npu, driver: {DEVICE_DRIVER}, pool: {node}, \
                 device: npu-{device}}}]}}\n    nodeSelector: {{nodeSelectorTerms: [{{matchFields: [{{key: metadata.name, \
                 operator: In, values: [{node}]}}]}}]}}\n  reservedFor: [{{resource: pods, name: {}, uid: {}}}]\n",
                pod.name,
                pod_uid(workload, pod),
            );
        }
    }
    out
}

fn pods(nodes: &[Node], cluster: &Cluster) -> String {
    let mut out = String::with_capacity(cluster.pods.len() * 700);
    let bodies: Vec<String> = cluster.workloads.iter().map(|workload| spec(workload, 2)).collect();
    let metadata_texts: Vec<String> = cluster
        .workloads
        .iter()
        .map(|workload| {
            let (owner_kind, owner) = &workload.owner;
            let version = if *owner_kind == "Job" { "batch/v1" } else { "apps/v1" };
            format!(
                "  namespace: {}\n  labels: {}\n  ownerReferences: [{{apiVersion: {version}, kind: {owner_kind}, name: {owner}, uid: \
                 {}, controller: true}}]\n",
                workload.namespace,
                labels(workload),
                uid(workload),
            )
        })
        .collect();

    for pod in &cluster.pods {
        let Some(workload) = cluster.workloads.get(pod.workload) else { continue };
        let Some(metadata) = metadata_texts.get(pod.workload) else { continue };
        let Some(body) = bodies.get(pod.workload) else { continue };

        let node = pod.node.and_then(|index| nodes.get(index));
        let name = &pod.name;
        let uid = pod_uid(workload, pod);
        put!(
            out,
            "---\napiVersion: v1\nkind: Pod\nmetadata:\n  name: {name}\n  uid: {uid}\n{metadata}spec:\n"
        );
        if let Some(node) = node {
            put!(out, "  nodeName: {}\n", node.name);
        }
        out.push_str(body);

        match workload.kind {
            WorkloadType::Db => {
                put!(out, "  volumes: [{{name: data, persistentVolumeClaim: {{claimName: data-{name}}}}}]\n");
            }
            WorkloadType::Devices => {
                put!(out, "  resourceClaims: [{{name: npu, resourceClaimName: npu-{}}}]\n", pod.name);
            }
            _ => {}
        }
        match node {
            Some(_) => {
                let started = Time::from_secs(NOW_SECS - (pod.age as u64 + 1) * 3_600).to_rfc3339();
                put!(out, "status: {{phase: Running, startTime: '{started}'}}\n");
            }
            None => out.push_str("status: {phase: Pending}\n"),
        }
    }
    out
}
