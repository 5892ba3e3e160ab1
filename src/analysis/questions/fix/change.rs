//! The changes that a fix consists of.

use schedscope_api::objects::{LabelSelector, Labels, NodeSelectorRequirement, Taint, Toleration};
use schedscope_api::{NamespacedName, Quantity, Str};
use schedscope_scheduler::framework::PodTerm;

use super::pool_edit::PoolEdit;
use super::profile_edit::ProfileEdit;
use crate::causes::WorkloadName;

/// One change to the cluster. It states the intent; the commands depend on the pod's owner.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Change {
    /// Edits the pod template of the pod's top controller, or the pod if it has none.
    Template(TemplateEdit),
    /// Changes how the pod's workload replaces its pods.
    Strategy(UpdateStrategy),
    /// Uncordons a node.
    Uncordon(Str),
    /// Adds a label that the node does not have. An existing value is never overwritten.
    LabelNode {
        /// The node.
        node: Str,
        /// The label's key.
        key: Str,
        /// The label's value.
        value: Str,
    },
    /// Removes a taint that an administrator set.
    RemoveTaint {
        /// The node.
        node: Str,
        /// The taint.
        taint: Taint,
    },
    /// Creates a PriorityClass that preempts.
    CreatePriorityClass {
        /// The name of the class.
        name: Str,
        /// Its priority.
        value: i32,
    },
    /// Sets the StorageClass of a claim that is not bound.
    #[strum(serialize = "set-storage-class")]
    ClaimClass {
        /// The claim.
        claim: NamespacedName,
        /// The StorageClass.
        class: Str,
    },
    /// Removes the node that a scheduler has selected for a claim that is not bound.
    ClearSelectedNode(NamespacedName),
    /// Deletes a claim that no pod has used, and its Pending pod. Their controllers create both again.
    RecreateClaim(NamespacedName),
    /// Adds nodes, which receive their DaemonSet pods. This has no kubectl command.
    AddNodes {
        /// The node to copy.
        like: Str,
        /// The number of nodes.
        count: usize,
        /// The labels in which the new nodes differ from `like`, such as the zone.
        labels: Vec<(Str, Str)>,
    },
    /// Changes an autoscaled pool, so that it can add nodes.
    Pool(PoolEdit),
    /// Lowers the replicas of a Deployment, StatefulSet or ReplicaSet.
    ScaleDown {
        /// The workload.
        workload: WorkloadName,
        /// The new number of replicas.
        replicas: usize,
    },
    /// Evicts a pod through the Eviction API, which respects PodDisruptionBudgets.
    Evict(NamespacedName),
    /// Returns the pod's Deployment to the template of an earlier revision.
    RollBack {
        /// The number of the revision.
        revision: i64,
        /// The name of its ReplicaSet.
        replica_set: Str,
    },
    /// Replaces the Pending pods of an old revision, which their controller does not replace by itself.
    ReplacePendingPods,
    /// Replaces the running pods with a rolling restart, so that they are scheduled again.
    Restart,
    /// Changes the pod's profile in the scheduler's configuration.
    Profile(ProfileEdit),
}

impl Change {
    /// Returns the kind of the change, as in JSON output.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Template(edit) => edit.code(),
            Self::Strategy(UpdateStrategy::NoSurge { .. }) => "no-surge",
            Self::Strategy(UpdateStrategy::Recreate) => "recreate-strategy",
            Self::Pool(edit) => edit.code(),
            Self::Profile(edit) => edit.into(),
            _ => self.into(),
        }
    }

    /// Returns the risk of the change itself, apart from its effects on running pods.
    pub const fn risk(&self) -> Risk {
        match self {
            Self::Template(edit) => edit.risk(),
            Self::Strategy(UpdateStrategy::NoSurge { .. })
            | Self::CreatePriorityClass { .. }
            | Self::ClaimClass { .. }
            | Self::ClearSelectedNode(_)
            | Self::RecreateClaim(_)
            | Self::AddNodes { .. }
            | Self::Pool(_)
            | Self::Uncordon(_)
            | Self::LabelNode { .. }
            | Self::RemoveTaint { .. }
            | Self::RollBack { .. }
            | Self::Restart
            | Self::ReplacePendingPods => Risk::Low,
            Self::Strategy(UpdateStrategy::Recreate)
            | Self::ScaleDown { .. }
            | Self::Evict(_)
            | Self::Profile(_) => Risk::Medium,
        }
    }
}

/// An edit of a pod template. Entries are identified by their content, because admission changes their indexes.
#[derive(Clone, Debug, PartialEq)]
pub enum TemplateEdit {
    /// Adds a toleration.
    AddToleration(Toleration),
    /// Replaces an entry of `nodeSelector`.
    CorrectNodeSelector {
        /// The current key and value.
        from: (Str, Str),
        /// The new key and value.
        to: (Str, Str),
    },
    /// Removes the entry of `nodeSelector` with this key.
    RemoveNodeSelector(Str),
    /// Replaces an expression in every term of the required node affinity.
    CorrectNodeAffinity {
        /// The current expression.
        from: NodeSelectorRequirement,
        /// The new expression.
        to: NodeSelectorRequirement,
    },
    /// Turns an expression of the required node affinity into a preference.
    PreferNodeAffinity(NodeSelectorRequirement),
    /// Adds an expression to every term of the required node affinity, to keep the pods off some nodes.
    RestrictNodes(NodeSelectorRequirement),
    /// Sets a request. The limit follows if the API requires both to be equal, or if it was equal before.
    SetRequest {
        /// The container or init container, or `None` for pod-level resources.
        container: Option<Str>,
        /// The resource.
        resource: Str,
        /// The current request.
        from: Quantity,
        /// The new request.
        to: Quantity,
    },
    /// Renames a resource in all requests and limits.
    RenameResource {
        /// The current name.
        from: Str,
        /// The new name.
        to: Str,
    },
    /// Removes an extended resource from all requests and limits.
    RemoveResource(Str),
    /// Sets `priorityClassName`.
    SetPriorityClass(Str),
    /// Turns the required anti-affinity terms with this topology key into preferences.
    PreferAntiAffinity(Str),
    /// Turns the required affinity terms with this topology key into preferences.
    PreferAffinity(Str),
    /// Adds a required pod affinity to the node of another pod in the same namespace.
    JoinPod {
        /// The other pod's name.
        pod: Str,
        /// The labels that select it.
        labels: Labels,
    },
    /// Makes the required affinity terms with this topology key cover a namespace.
    AffinityNamespace {
        /// The topology key.
        topology_key: Str,
        /// The namespace.
        namespace: Str,
    },
    /// Replaces a topology key in all spread constraints, affinity terms and anti-affinity terms.
    CorrectTopologyKey {
        /// The current key.
        from: Str,
        /// The new key.
        to: Str,
    },
    /// Edits the spread constraint with this topology key. Of two, it is the `DoNotSchedule` one.
    Spread {
        /// The topology key.
        topology_key: Str,
        /// The edit.
        edit: SpreadEdit,
    },
    /// Removes the `ScheduleAnyway` constraint with this topology key.
    RemoveSpread(Str),
    /// Makes the spread constraint with this topology key count the pods of one revision of the workload, or adds one.
    SpreadReplicas {
        /// The topology key.
        topology_key: Str,
        /// What is changed or added.
        edit: ReplicaSpreadEdit,
        /// The selector of the workload.
        selector: LabelSelector,
    },
    /// Turns the preferred pod affinity or anti-affinity term at this position into a requirement.
    RequireTerm(PodTerm),
    /// Makes the volumes that use one PersistentVolumeClaim use another.
    CorrectClaimName {
        /// The current claim.
        from: Str,
        /// The new claim.
        to: Str,
    },
    /// Sets `schedulerName`.
    SetSchedulerName(Str),
    /// Removes a scheduling gate.
    RemoveGate(Str),
}

impl TemplateEdit {
    const fn code(&self) -> &'static str {
        self.code_and_risk().0
    }

    const fn risk(&self) -> Risk {
        self.code_and_risk().1
    }

    const fn code_and_risk(&self) -> (&'static str, Risk) {
        match self {
            Self::AddToleration(_) => ("add-toleration", Risk::Low),
            Self::CorrectNodeSelector { .. } => ("correct-node-selector", Risk::Low),
            Self::RemoveNodeSelector(_) => ("remove-node-selector", Risk::Medium),
            Self::CorrectNodeAffinity { .. } => ("correct-node-affinity", Risk::Low),
            Self::PreferNodeAffinity(_) => ("prefer-node-affinity", Risk::Medium),
            Self::RestrictNodes(_) => ("restrict-nodes", Risk::Low),
            Self::SetRequest { .. } => ("set-request", Risk::Low),
            Self::RenameResource { .. } => ("rename-resource", Risk::Low),
            Self::RemoveResource(_) => ("remove-resource", Risk::High),
            Self::SetPriorityClass(_) => ("set-priority-class", Risk::Low),
            Self::PreferAntiAffinity(_) => ("prefer-anti-affinity", Risk::Medium),
            Self::PreferAffinity(_) => ("prefer-affinity", Risk::Medium),
            Self::JoinPod { .. } => ("join-pod", Risk::Low),
            Self::AffinityNamespace { .. } => ("affinity-namespace", Risk::Low),
            Self::RemoveSpread(_) => ("remove-spread-constraint", Risk::Low),
            Self::CorrectTopologyKey { .. } => ("correct-topology-key", Risk::Low),
            Self::Spread { edit, .. } => match edit {
                SpreadEdit::HonorTaints => ("honor-taints", Risk::Low),
                SpreadEdit::HonorAffinity => ("honor-affinity", Risk::Low),
                SpreadEdit::PerRevision => ("spread-per-revision", Risk::Low),
                SpreadEdit::MinDomains(_) => ("set-min-domains", Risk::Medium),
                SpreadEdit::ScheduleAnyway => ("schedule-anyway", Risk::Medium),
            },
            Self::SpreadReplicas { edit, .. } => match edit {
                ReplicaSpreadEdit::Select => ("set-spread-selector", Risk::Low),
                ReplicaSpreadEdit::Prefer => ("prefer-spread", Risk::Low),
                ReplicaSpreadEdit::Require => ("require-spread", Risk::Medium),
            },
            Self::RequireTerm(_) => ("require-affinity", Risk::Medium),
            Self::CorrectClaimName { .. } => ("correct-claim-name", Risk::Medium),
            Self::SetSchedulerName(_) => ("set-scheduler-name", Risk::Low),
            Self::RemoveGate(_) => ("remove-gate", Risk::Medium),
        }
    }
}

/// An edit of a topology spread constraint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpreadEdit {
    /// Sets `nodeTaintsPolicy: Honor`.
    HonorTaints,
    /// Sets `nodeAffinityPolicy: Honor`.
    HonorAffinity,
    /// Adds `matchLabelKeys: [pod-template-hash]`.
    PerRevision,
    /// Sets `minDomains`.
    MinDomains(i32),
    /// Sets `whenUnsatisfiable: ScheduleAnyway`, and removes `minDomains`, which is invalid with it.
    ScheduleAnyway,
}

/// An edit that makes the replicas of a workload spread more evenly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaSpreadEdit {
    /// Sets the `labelSelector` of the constraint.
    Select,
    /// Adds a `ScheduleAnyway` constraint with `maxSkew: 1`, which weighs more than the default ones.
    Prefer,
    /// Makes the constraint `DoNotSchedule`, or adds such a one with `maxSkew: 1`.
    Require,
}

/// A strategy that removes an old pod before it creates the replacement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdateStrategy {
    /// `maxSurge: 0`, for a Deployment or a DaemonSet.
    NoSurge {
        /// The new `maxUnavailable`: 1, plus the replicas that are unavailable already.
        max_unavailable: usize,
    },
    /// `type: Recreate`, for a Deployment.
    Recreate,
}

/// How likely a fix is to cause harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Risk {
    /// Restores what was intended or adds capacity. Running pods are at most replaced by a rolling update.
    Low,
    /// Weakens a guarantee, or disrupts pods that are then rescheduled.
    Medium,
    /// Causes downtime, loses data or leaves another workload with fewer pods.
    High,
}
