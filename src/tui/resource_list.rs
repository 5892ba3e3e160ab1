//! Names the lists of the resources pane.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workload_name::apparent_owner;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str};
use schedscope_session::SessionView;

/// A kind of resource that can be listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "the kinds are those of the Kubernetes API reference")]
pub enum ResourceKind {
    #[default]
    Pods,
    /// The workloads of one kind, or of all.
    Workloads(Option<WorkloadKind>),
    PersistentVolumeClaims,
    PodDisruptionBudgets,
    Events,
    Namespaces,
}

/// Each kind with its plural and its short names, as in kubectl and k9s.
const NAMES: [(ResourceKind, &str, &[&str]); 12] = [
    (ResourceKind::Pods, "pods", &["po"]),
    (ResourceKind::Workloads(Some(WorkloadKind::Deployment)), "deployments", &["deploy", "dp"]),
    (ResourceKind::Workloads(Some(WorkloadKind::StatefulSet)), "statefulsets", &["sts"]),
    (ResourceKind::Workloads(Some(WorkloadKind::DaemonSet)), "daemonsets", &["ds"]),
    (ResourceKind::Workloads(Some(WorkloadKind::ReplicaSet)), "replicasets", &["rs"]),
    (ResourceKind::Workloads(Some(WorkloadKind::Job)), "jobs", &[]),
    (ResourceKind::Workloads(Some(WorkloadKind::CronJob)), "cronjobs", &["cj"]),
    (ResourceKind::Workloads(None), "workloads", &["wk"]),
    (ResourceKind::PersistentVolumeClaims, "persistentvolumeclaims", &["pvc", "pvcs"]),
    (ResourceKind::PodDisruptionBudgets, "poddisruptionbudgets", &["pdb", "pdbs"]),
    (ResourceKind::Events, "events", &["ev"]),
    (ResourceKind::Namespaces, "namespaces", &["ns"]),
];

impl ResourceKind {
    pub(crate) fn plural(self) -> &'static str {
        NAMES.iter().find(|(kind, ..)| *kind == self).map_or("workloads", |(_, plural, _)| plural)
    }

    /// Returns the plural of each kind.
    pub(crate) fn names<'a>() -> impl Iterator<Item = &'a str> {
        NAMES.iter().map(|(_, plural, _)| *plural)
    }

    /// Parses any of the names, or the singular.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let found = NAMES.iter().find(|(_, plural, short)| {
            *plural == name || plural.strip_suffix('s') == Some(name) || short.contains(&name)
        });
        found.map(|(kind, ..)| *kind)
    }
}

/// The objects of one kind in a scope.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourceList {
    /// The kind.
    pub kind: ResourceKind,
    /// The namespace, or `None` for all.
    pub namespace: Option<Str>,
    /// The kind and name of the workload whose pods are listed.
    pub owner: Option<(WorkloadKind, Str)>,
}

impl ResourceList {
    /// Names the list, as in `pods/shop/Deployment/web`.
    pub(crate) fn path(&self) -> String {
        let mut parts = vec![self.kind.plural()];
        parts.extend(self.namespace.as_deref());
        parts.extend(self.owner.iter().flat_map(|(kind, name)| [kind.as_str(), name]));
        parts.join("/")
    }

    pub(crate) fn from_path(path: &str) -> Option<Self> {
        let mut parts = path.split('/');
        let kind = ResourceKind::parse(parts.next()?)?;
        let namespace = parts.next().map(Str::from);
        let owner = parts.next().map(workload_kind).zip(parts.next().map(Str::from));
        Some(Self { kind, namespace, owner })
    }
}

/// The inverse of [`WorkloadKind::as_str`].
pub(crate) fn workload_kind(name: &str) -> WorkloadKind {
    WorkloadKind::ALL.iter().copied().find(|kind| kind.as_str() == name).unwrap_or(WorkloadKind::Custom)
}

/// Returns the number of replicas of a bound pod's workload on each node, including that pod. A DaemonSet has none: its pods
/// do not stand in for each other.
pub(crate) fn replicas_by_node<'v>(pod: &Pod, view: &'v SessionView) -> BTreeMap<&'v Str, usize> {
    let workload = apparent_owner(pod);
    let mut counts = BTreeMap::new();
    if matches!(&*workload.kind, "Pod" | "DaemonSet") {
        return counts;
    }

    // The names of replicas start with that of their workload, and so are adjacent.
    let later = view.scheduler.pods.range(workload.key.clone()..);
    let named = later.take_while(|(key, _)| {
        key.namespace == workload.key.namespace && key.name.starts_with(&*workload.key.name)
    });
    for (_, other) in
        named.filter(|(_, it)| it.is_assigned() && !it.is_terminating() && apparent_owner(it) == workload)
    {
        *counts.entry(&other.spec.node_name).or_default() += 1;
    }
    counts
}

/// Returns the pods of a workload, or `None` if the workload is not known.
pub(crate) fn pods_of(kind: WorkloadKind, key: &NamespacedName, view: &SessionView) -> Option<Vec<Arc<Pod>>> {
    let cluster = view.diagnoser.as_ref()?.cluster();
    let all = cluster.workloads();
    all.get(kind, key).map(|owner| all.pods(owner.workload))
}
