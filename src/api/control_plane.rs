//! The components of a control plane, and the places from which a cluster's data may configure the program.
//!
//! Any tenant can create a pod that resembles a scheduler, or a ConfigMap with a scheduler configuration, in their own
//! namespace. Such objects count only in a namespace that requires an administrator's rights.

/// The namespace in which OpenShift runs kube-scheduler.
pub const OPENSHIFT_NAMESPACE: &str = "openshift-kube-scheduler";

/// The namespaces in which a control plane runs its scheduler.
pub const NAMESPACES: [&str; 2] = ["kube-system", OPENSHIFT_NAMESPACE];

/// Returns whether the scheduler pods and configurations in `namespace` may be used as the cluster's.
pub fn is_trusted(namespace: &str) -> bool {
    NAMESPACES.contains(&namespace)
}

/// The namespace and the scheduler name of the manifests in `deploy`.
///
/// A tenant may be able to create this namespace, so a configuration in it counts only for the scheduler names that start
/// with the same word. No pod has such a name by default.
pub const OWN_NAME: &str = "schedscope";

/// The namespace of the Leases with which the components elect their leaders.
pub const LEASE_NAMESPACE: &str = "kube-system";

/// The start of the `holderIdentity` of a schedscope leader. The user, the host and a random number follow.
pub const OWN_HOLDER_PREFIX: &str = "schedscope_";

/// A component without which no pod is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Component {
    /// kube-apiserver.
    ApiServer,
    /// etcd.
    Etcd,
    /// kube-controller-manager.
    ControllerManager,
    /// kube-scheduler.
    Scheduler,
}

/// How to find a component, and what depends on it.
#[derive(Debug)]
pub struct ComponentInfo {
    /// The name of the program, and of its Lease if it has one.
    pub name: &'static str,
    /// The namespaces and names of its static pods in kubeadm, OpenShift and kOps. The kubelet appends the node's name.
    pub static_pods: &'static [(&'static str, &'static str)],
    /// The labels of the nodes that run it in distributions without static pods, such as K3s and RKE.
    pub node_labels: &'static [&'static str],
    /// Whether it works only with a majority of its instances.
    pub needs_majority: bool,
    /// Whether its leader renews a Lease in [`LEASE_NAMESPACE`].
    pub has_lease: bool,
    /// What stops without it.
    pub halts: Halted,
}

/// The work of a control plane that is not done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Halted {
    /// No pod is scheduled.
    pub scheduling: bool,
    /// No controller creates or evicts a pod.
    pub controllers: bool,
}

const CONTROL_PLANE_LABELS: &[&str] = &[
    "node-role.kubernetes.io/control-plane",
    "node-role.kubernetes.io/controlplane",
    "node-role.kubernetes.io/master",
];

impl Component {
    /// All components.
    pub const ALL: [Self; 4] = [Self::ApiServer, Self::Etcd, Self::ControllerManager, Self::Scheduler];

    /// Returns how to find the component, and what depends on it.
    pub const fn info(self) -> &'static ComponentInfo {
        match self {
            Self::ApiServer => &ComponentInfo {
                name: "kube-apiserver",
                static_pods: &[
                    ("kube-system", "kube-apiserver"),
                    ("openshift-kube-apiserver", "kube-apiserver"),
                ],
                node_labels: CONTROL_PLANE_LABELS,
                needs_majority: false,
                has_lease: false,
                halts: Halted { scheduling: true, controllers: true },
            },
            Self::Etcd => &ComponentInfo {
                name: "etcd",
                static_pods: &[
                    ("kube-system", "etcd"),
                    ("openshift-etcd", "etcd"),
                    ("kube-system", "etcd-manager-main"),
                ],
                node_labels: &["node-role.kubernetes.io/etcd"],
                needs_majority: true,
                has_lease: false,
                halts: Halted { scheduling: true, controllers: true },
            },
            Self::ControllerManager => &ComponentInfo {
                name: "kube-controller-manager",
                static_pods: &[
                    ("kube-system", "kube-controller-manager"),
                    ("openshift-kube-controller-manager", "kube-controller-manager"),
                ],
                node_labels: CONTROL_PLANE_LABELS,
                needs_majority: false,
                has_lease: true,
                halts: Halted { scheduling: false, controllers: true },
            },
            Self::Scheduler => &ComponentInfo {
                name: "kube-scheduler",
                static_pods: &[
                    ("kube-system", "kube-scheduler"),
                    (OPENSHIFT_NAMESPACE, "openshift-kube-scheduler"),
                ],
                node_labels: CONTROL_PLANE_LABELS,
                needs_majority: false,
                has_lease: true,
                halts: Halted { scheduling: true, controllers: false },
            },
        }
    }

    /// Returns the components that have a Lease.
    pub fn elected() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().filter(|component| component.info().has_lease)
    }
}
