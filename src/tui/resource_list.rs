//! Names the lists of the resources pane.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str};
use schedscope_session::SessionView;

/// A kind of resource that can be listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "the kinds are those of the Kubernetes API reference")]
pub enum ResourceKind {
    #[default]
    Pods,
    Deployments,
    StatefulSets,
    /// The workloads of all kinds.
    Workloads,
    PodDisruptionBudgets,
    Events,
    Namespaces,
}

impl ResourceKind {
    const ALL: [Self; 7] = [
        Self::Pods,
        Self::Deployments,
        Self::StatefulSets,
        Self::Workloads,
        Self::PodDisruptionBudgets,
        Self::Events,
        Self::Namespaces,
    ];

    /// Returns the command, the plural and another short name, as in kubectl and k9s.
    const fn names(self) -> [&'static str; 3] {
        match self {
            Self::Pods => ["pods", "pods", "po"],
            Self::Deployments => ["deploy", "deployments", "dp"],
            Self::StatefulSets => ["sts", "statefulsets", "sts"],
            Self::Workloads => ["workloads", "workloads", "wk"],
            Self::PodDisruptionBudgets => ["pdb", "poddisruptionbudgets", "pdbs"],
            Self::Events => ["events", "events", "ev"],
            Self::Namespaces => ["ns", "namespaces", "ns"],
        }
    }

    pub(crate) const fn command(self) -> &'static str {
        self.names()[0]
    }

    pub(crate) const fn plural(self) -> &'static str {
        self.names()[1]
    }

    /// Parses any of the names, or the singular. Other kinds of workloads are listed with all workloads.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let is_named =
            |kind: &Self| kind.names().contains(&name) || kind.plural().strip_suffix('s') == Some(name);
        Self::ALL.into_iter().find(is_named).or(WorkloadKind::from_name(name).map(|_| Self::Workloads))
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

/// Returns the pods of a workload, or `None` if the workload is not known.
pub(crate) fn pods_of(kind: WorkloadKind, key: &NamespacedName, view: &SessionView) -> Option<Vec<Arc<Pod>>> {
    let cluster = view.diagnoser.as_ref()?.cluster();
    let all = cluster.workloads();
    let owner = all.iter().find(|it| it.workload.kind() == kind && it.workload.key() == *key);
    owner.map(|owner| all.pods(owner.workload))
}
