//! Identifies what a user edits as text.

use std::fmt;

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str};

/// An object, or the scheduler's configuration, that can be edited as YAML.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EditTarget {
    /// A pod.
    Pod(NamespacedName),
    /// The workload whose template a pod comes from, or the pod if it has no workload that can be edited.
    WorkloadOf(NamespacedName),
    /// A workload of a built-in kind.
    Workload {
        /// The workload's kind.
        kind: WorkloadKind,
        /// The workload's namespace. `None` matches any namespace, if the name is unambiguous.
        namespace: Option<Str>,
        /// The workload's name.
        name: Str,
    },
    /// A node.
    Node(Str),
    /// The `KubeSchedulerConfiguration`.
    Configuration,
    /// The expression of a rule, which is CEL instead of YAML.
    Rule(Str),
}

impl EditTarget {
    /// Returns the target for a workload in a known namespace.
    pub fn workload(kind: WorkloadKind, key: NamespacedName) -> Self {
        Self::Workload { kind, namespace: Some(key.namespace), name: key.name }
    }
}

impl fmt::Display for EditTarget {
    /// Formats the target as the arguments of `:edit`, such as `deployment shop/web`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pod(key) | Self::WorkloadOf(key) => write!(f, "pod {key}"),
            Self::Workload { kind, namespace, name } => {
                write!(f, "{} ", kind.as_str().to_lowercase())?;
                namespace.iter().try_for_each(|namespace| write!(f, "{namespace}/"))?;
                f.write_str(name)
            }
            Self::Node(name) => write!(f, "node {name}"),
            Self::Configuration => f.write_str("config"),
            Self::Rule(name) => write!(f, "rule {name}"),
        }
    }
}
