//! Strategies and policies whose values the simulation does not know, such as those of a later release.

use std::fmt;

use schedscope_api::objects::{Pod, PodDisruptionBudget};
use schedscope_api::workloads::{Workload, WorkloadSpec};
use schedscope_api::{NamespacedName, Str, VersionSource};
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::config::Gate;

/// A field of an object with a value that is not simulated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnknownValue {
    kind: Str,
    key: NamespacedName,
    pub(super) path: &'static str,
    value: String,
    /// The values that are simulated.
    pub(super) known: &'static [&'static str],
}

/// The path of a field, its value, and the values that are simulated. An empty value means the default.
type Field<'a> = (&'static str, &'a str, &'static [&'static str]);

const INCLUSION_POLICIES: &[&str] = &["Honor", "Ignore"];
const RETENTION_POLICIES: &[&str] = &["Retain", "Delete"];

impl UnknownValue {
    /// Checks the policies that the scheduler reads.
    pub(super) fn in_pod(pod: &Pod) -> Option<Self> {
        let preemption = pod.spec.preemption_policy.as_deref().unwrap_or_default();
        let mut fields: Vec<Field<'_>> =
            vec![("preemptionPolicy", preemption, &["PreemptLowerPriority", "Never"])];

        for it in pod.spec.topology_spread_constraints.iter() {
            fields.push(("whenUnsatisfiable", &it.when_unsatisfiable, &["DoNotSchedule", "ScheduleAnyway"]));
            fields.extend(
                it.node_affinity_policy.as_deref().map(|it| ("nodeAffinityPolicy", it, INCLUSION_POLICIES)),
            );
            fields.extend(
                it.node_taints_policy.as_deref().map(|it| ("nodeTaintsPolicy", it, INCLUSION_POLICIES)),
            );
        }
        Self::first("Pod", pod.key(), &fields)
    }

    /// Checks the policies by which a controller creates and deletes pods.
    pub(super) fn in_policies(workload: &Workload) -> Option<Self> {
        let fields: &[Field<'_>] = match &workload.spec {
            WorkloadSpec::StatefulSet(spec) => &[
                ("podManagementPolicy", &spec.pod_management_policy, &["OrderedReady", "Parallel"]),
                (
                    "whenScaled",
                    &spec.persistent_volume_claim_retention_policy.when_scaled,
                    RETENTION_POLICIES,
                ),
                (
                    "whenDeleted",
                    &spec.persistent_volume_claim_retention_policy.when_deleted,
                    RETENTION_POLICIES,
                ),
            ],
            WorkloadSpec::Job(spec) => {
                &[("completionMode", &spec.completion_mode, &["NonIndexed", "Indexed"])]
            }
            WorkloadSpec::CronJob(spec) => {
                &[("concurrencyPolicy", &spec.concurrency_policy, &["Allow", "Forbid", "Replace"])]
            }
            WorkloadSpec::Deployment(_) | WorkloadSpec::DaemonSet(_) | WorkloadSpec::ReplicaSet(_) => &[],
        };
        Self::first(workload.kind_name(), workload.key(), fields)
    }

    /// Checks the strategy by which a workload replaces its pods.
    pub(super) fn in_strategy(workload: &Workload, sandbox: &Sandbox) -> Option<Self> {
        const PATH: &str = "updateStrategy.type";

        let field: Field<'_> = match &workload.spec {
            WorkloadSpec::Deployment(spec) => {
                ("strategy.type", &spec.strategy.type_, &["RollingUpdate", "Recreate"])
            }
            WorkloadSpec::StatefulSet(spec) if may_recreate_stateful_sets(sandbox) => {
                (PATH, &spec.update_strategy.type_, &["RollingUpdate", "OnDelete", "Recreate"])
            }
            WorkloadSpec::StatefulSet(spec) => {
                (PATH, &spec.update_strategy.type_, &["RollingUpdate", "OnDelete"])
            }
            WorkloadSpec::DaemonSet(spec) => {
                (PATH, &spec.update_strategy.type_, &["RollingUpdate", "OnDelete"])
            }
            WorkloadSpec::CronJob(_) | WorkloadSpec::Job(_) | WorkloadSpec::ReplicaSet(_) => return None,
        };
        Self::first(workload.kind_name(), workload.key(), &[field])
    }

    /// Checks the policy for the eviction of pods that are not ready.
    pub(super) fn in_budget(budget: &PodDisruptionBudget) -> Option<Self> {
        let policy = budget.spec.unhealthy_pod_eviction_policy.as_deref()?;
        let field: Field<'_> = ("unhealthyPodEvictionPolicy", policy, &["IfHealthyBudget", "AlwaysAllow"]);
        Self::first("PodDisruptionBudget", budget.metadata.key(), &[field])
    }

    fn first(kind: &str, key: NamespacedName, fields: &[Field<'_>]) -> Option<Self> {
        let (path, value, known) =
            *fields.iter().find(|(_, value, known)| !value.is_empty() && !known.contains(value))?;
        Some(Self { kind: kind.into(), key, path, value: value.to_owned(), known })
    }
}

/// Whether the cluster may support the `Recreate` strategy for StatefulSets. The feature gates of
/// kube-controller-manager are unknown, so it suffices that the release has the gate, or is unknown.
fn may_recreate_stateful_sets(sandbox: &Sandbox) -> bool {
    let is_assumed = sandbox.inventory().version.is_none_or(|it| it.cluster.source == VersionSource::Default);
    is_assumed || sandbox.scheduler().gates().has_feature(Gate::StatefulSetRecreateStrategy)
}

impl fmt::Display for UnknownValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?} of {} {}", self.path, self.value, self.kind, self.key)
    }
}
