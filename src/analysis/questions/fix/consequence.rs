//! What a fix does besides scheduling the pod, and why a change is not a fix.

use schedscope_api::autoscaling::GroupId;
use schedscope_api::{Duration, NamespacedName, Str};

use super::change::Risk;
use crate::causes::{Cause, WorkloadName};

/// Something to know before a fix is applied. `Display` gives full sentences, which are not sanitized.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Consequence {
    /// This many running pods of the workload are replaced by a rolling update.
    Restarts(usize),
    /// A workload, which need not be that of the Pending pod, has no ready pod for a while.
    Downtime {
        /// The workload.
        workload: WorkloadName,
        /// The number of its ready pods before the fix.
        n_pods: usize,
        /// The time without a ready pod, not counting the start of containers, unless that is brief.
        length: Option<Duration>,
        /// Whether its pods have a system priority class, as those of the cluster's DNS do.
        is_critical: bool,
    },
    /// The rest of the release is given up together with the setting that blocks its pods.
    RevertsRelease,
    /// The pods run without this extended resource.
    LacksDevice(Str),
    /// The pod gets an empty volume in place of this PersistentVolume, which is retained.
    AbandonsVolume(Str),
    /// The claim with this name, which belongs to a Pending pod, is deleted with that pod.
    DeletesEphemeralClaim(Str),
    /// The input has this evidence against what the simulation of the fix assumes.
    Inconclusive(String),
    /// This many running pods of the workload stop and are not replaced.
    Stops(usize),
    /// The pods may run on nodes that their selector excluded. In the simulation, they run on these.
    RunsElsewhere(Vec<Str>),
    /// Pods that a rule kept apart may share a value of this topology key.
    SharesDomain(Str),
    /// The pods may have another value of this topology key than those that a rule kept them with.
    RunsApart(Str),
    /// The workload is scaled down to this many replicas.
    FewerReplicas(usize),
    /// Rollouts may make this many replicas unavailable, which is more than one.
    MoreUnavailable(usize),
    /// The running pods keep the old template until they are deleted.
    KeepsOldPods,
    /// This pod of the workload has a node but is not ready, before and after the fix.
    NotReady(NamespacedName),
    /// These pods of other workloads are evicted or preempted, and their replacements run.
    Displaces(Vec<NamespacedName>),
    /// Another workload ends up with fewer running pods.
    Degrades {
        /// The workload.
        workload: WorkloadName,
        /// The number of pods that it loses.
        n_pods: usize,
    },
    /// These evicted or preempted pods have `emptyDir` volumes.
    LosesData(Vec<NamespacedName>),
    /// An immutable object is deleted and created again.
    Recreates(WorkloadName),
    /// A recreated Job has pods that run or have finished.
    LosesProgress,
    /// This many other Jobs of the CronJob, which have only Pending pods, are deleted.
    SkipsRuns(usize),
    /// A pod runs only once an autoscaler has added a node.
    NeedsNode {
        /// The pool of the node.
        pool: GroupId,
        /// Whether the simulation has assumed a node of which the cluster has no example.
        is_made_up: bool,
    },
    /// The change does not requeue a pod, which waits up to this long for the periodic flush of unschedulable pods.
    AwaitsRetry(Duration),
    /// A paused Deployment is resumed.
    Resumes,
    /// The partition of a StatefulSet is lowered to this ordinal.
    LowersPartition(i32),
    /// The workload is not in the input, and its template is derived from its pods.
    InferredTemplate(WorkloadName),
    /// The patch overwrites the required node affinity of a DaemonSet that is not in the input.
    OverwritesAffinity(WorkloadName),
    /// The change is simulated on the pods or the workload that this object controls, because its schema or its
    /// controller is unknown.
    UnknownOwner(WorkloadName),
    /// The workload is deployed by a tool that reverts changes in the cluster.
    Managed(Manager),
    /// With some orders and timings, a pod stays Pending or the rollout stalls.
    DependsOnChance {
        /// The number of runs in which the fix works.
        n_working: usize,
        /// The number of runs.
        total: usize,
    },
}

impl Consequence {
    /// Returns the kind of the consequence, as in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }

    /// Returns the lowest risk of a fix with this consequence.
    pub const fn risk(&self) -> Risk {
        match self {
            Self::Restarts(_)
            | Self::NeedsNode { .. }
            | Self::AwaitsRetry(_)
            | Self::RevertsRelease
            | Self::KeepsOldPods
            | Self::NotReady(_)
            | Self::Recreates(_)
            | Self::DeletesEphemeralClaim(_)
            | Self::InferredTemplate(_)
            | Self::UnknownOwner(_)
            | Self::Managed(_) => Risk::Low,
            // A workload with one replica is unavailable whenever its pod moves.
            Self::Downtime { n_pods: ..=1, length: None, is_critical: false, .. }
            | Self::AbandonsVolume(_)
            | Self::Inconclusive(_)
            | Self::Stops(_)
            | Self::RunsElsewhere(_)
            | Self::SharesDomain(_)
            | Self::RunsApart(_)
            | Self::FewerReplicas(_)
            | Self::MoreUnavailable(_)
            | Self::Displaces(_)
            | Self::SkipsRuns(_)
            | Self::Resumes
            | Self::LowersPartition(_)
            | Self::DependsOnChance { .. }
            | Self::OverwritesAffinity(_) => Risk::Medium,
            Self::Downtime { .. }
            | Self::LacksDevice(_)
            | Self::Degrades { .. }
            | Self::LosesData(_)
            | Self::LosesProgress => Risk::High,
        }
    }
}

/// A tool that deploys a workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Manager {
    /// Helm.
    Helm,
    /// Argo CD.
    ArgoCd,
    /// Flux.
    Flux,
    /// The tool or operator with this name.
    Other(Str),
}

/// Why a set of changes is not a fix. `Display` gives a clause, which is not sanitized.
#[derive(Clone, Debug, PartialEq)]
pub enum FixFailure {
    /// The template does not have what the change refers to, such as an injected container.
    NotInTemplate,
    /// Two elements of this list have the same merge key, so that no patch can address them.
    AmbiguousList(String),
    /// The change does not apply to this object, or the object is not in the cluster.
    Unsupported(WorkloadName),
    /// The node has a value for this label.
    LabelExists(Str),
    /// The pod would not be replaced on another node.
    NotReplaced(NamespacedName),
    /// The simulated API server rejects a step with this message.
    Invalid(String),
    /// A pod of the workload is still Pending.
    StillPending(Box<Cause>),
    /// The rollout does not finish, although no pod is Pending. Has the reason if a pod is not admitted.
    Stalls(Option<String>),
    /// More pods are disrupted than this PodDisruptionBudget allows.
    Budget(NamespacedName),
    /// This workload ends up with fewer running pods.
    Degrades(WorkloadName),
    /// All pods run, but miss a placement rule in the way that this clause states.
    Misplaced(String),
    /// The failure applies only with some orders and timings.
    InSomeRuns(Box<Self>),
}
