//! Finds the revision of a Deployment from before the release that blocks one of its pods.

use schedscope_api::Str;
use schedscope_api::objects::{Container, Pod, PodSpec};
use schedscope_api::startup::StartupError;
use schedscope_api::workloads::{Workload, WorkloadKind};

use super::providers::is_ready;
use crate::causes::{Cause, OutsideCause};
use crate::cluster::ClusterState;

const REVISION: &str = "deployment.kubernetes.io/revision";

/// A revision whose template differs from the current one in what the cause of a pod is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EarlierRevision {
    /// The number that `kubectl rollout history` shows.
    pub number: i64,
    /// The name of its ReplicaSet.
    pub replica_set: Str,
    /// Whether it still has a ready pod, which shows that it works.
    pub is_ready: bool,
}

impl EarlierRevision {
    /// Returns the latest revision that has a ready pod, or else the previous one, for a pod of the current revision.
    ///
    /// The ready pods of a revision with the same setting are no evidence: they would be blocked too if they were new.
    pub fn find(cluster: ClusterState<'_>, pod: &Pod, cause: &Cause) -> Option<Self> {
        let deployment = cluster.declared_workload(pod, true)?;
        if deployment.kind() != WorkloadKind::Deployment || deployment.custom.is_some() {
            return None;
        }

        let own = cluster.declared_workload(pod, false)?;
        let has_ready_pod = |set: &Workload| {
            cluster.workloads.pods(set).iter().any(|pod| is_ready(pod) && !pod.is_terminating())
        };
        // What fails on one node and works on another is not the fault of the release.
        if pod.is_assigned() && has_ready_pod(own) {
            return None;
        }

        let number_of = |set: &Workload| set.metadata.annotations.get(REVISION)?.parse::<i64>().ok();
        let own_number = number_of(own)?;
        let others = cluster.workloads.iter().map(|it| it.workload).filter(|it| {
            it.kind() == WorkloadKind::ReplicaSet
                && it.key() != own.key()
                && it.metadata.namespace == own.metadata.namespace
                && it.metadata.controller() == own.metadata.controller()
        });
        let others: Vec<(bool, i64, &Workload)> =
            others.filter_map(|set| Some((has_ready_pod(set), number_of(set)?, set))).collect();
        if others.iter().any(|(_, number, _)| *number > own_number) {
            return None;
        }

        let (is_ready, number, set) =
            others.into_iter().max_by_key(|(is_ready, number, _)| (*is_ready, *number))?;
        has_introduced(cause, &set.template().spec, &own.template().spec).then(|| Self {
            number,
            replica_set: set.metadata.name.clone(),
            is_ready,
        })
    }
}

/// Returns whether `new` differs from `old` in the part of a template that a cause is about.
fn has_introduced(cause: &Cause, old: &PodSpec, new: &PodSpec) -> bool {
    fn containers(spec: &PodSpec) -> impl Iterator<Item = &Container> {
        spec.init_containers.iter().chain(&spec.containers)
    }
    let request = |spec: &PodSpec, resource: &Str| {
        let amounts = containers(spec).map(|it| &*it.resources).chain(spec.resources.as_ref());
        amounts
            .filter_map(|it| it.requests.get(resource).or(it.limits.get(resource)).copied())
            .collect::<Vec<_>>()
    };
    let mentions =
        |spec: &PodSpec, name: &str| serde_json::json!(spec).to_string().contains(&format!("\"{name}\""));

    match cause {
        Cause::TooLarge(it) => request(old, &it.resource) != request(new, &it.resource),
        Cause::Full(it) | Cause::Fragmented(it) => request(old, &it.resource) != request(new, &it.resource),
        Cause::ResourceNotAdvertised { resource, .. } => request(old, resource).is_empty(),
        Cause::NodeSelector(_) => old.node_selector != new.node_selector || old.affinity != new.affinity,
        Cause::Taint { .. } => old.tolerations != new.tolerations || old.node_selector != new.node_selector,
        Cause::HostPort { .. } => containers(old).map(|it| &it.ports).ne(containers(new).map(|it| &it.ports)),
        Cause::AntiAffinity { .. } | Cause::PodAffinity { .. } => old.affinity != new.affinity,
        Cause::Spread(_) | Cause::TopologyLabelMissing { .. } => {
            old.topology_spread_constraints != new.topology_spread_constraints || old.affinity != new.affinity
        }
        Cause::Claim { claim, .. } => !mentions(old, &claim.name),
        Cause::Outside(OutsideCause::SchedulerMissing { .. }) => old.scheduler_name != new.scheduler_name,
        Cause::Outside(OutsideCause::Image { image, .. }) => containers(old).all(|it| it.image != *image),
        Cause::Outside(OutsideCause::InitContainer(_)) => old.init_containers != new.init_containers,
        Cause::Outside(OutsideCause::Configuration {
            error: Some(StartupError::ObjectMissing { name, .. }),
            ..
        }) => mentions(new, name) && !mentions(old, name),
        _ => false,
    }
}
