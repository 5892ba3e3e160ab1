//! The pods that do not run only because the simulation has not advanced.
//!
//! A cluster schedules a pod within milliseconds, so a pod that its input shows as Pending is part of its state. A
//! sandbox stands still until someone steps it. Its own pods are then Pending although they stand for pods that run:
//! three replicas of a handwritten Deployment are on no node, and losing every node would appear to be safe for them.
//!
//! [`UnstartedPods`] tells the two apart, and follows a run until those pods have started or fit nowhere. The run ends
//! there instead of when the sandbox is idle, so that Jobs do not finish and a scenario does not reach its end.

use std::collections::BTreeSet;

use schedscope_api::inventory::Coverage;
use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::{Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Object, is_generated_uid};

use crate::Sandbox;
use crate::store::ObjectRef;
use crate::store::eviction::counts_as_ready;

/// The handwritten pods, and those of simulated controllers, that wait for a scheduling cycle or for their start.
#[derive(Clone, Debug)]
pub struct UnstartedPods {
    pods: BTreeSet<NamespacedName>,
    /// The UIDs of their controllers, and of the StatefulSets that are between two pods. A StatefulSet creates its next
    /// pod only once the previous one is available.
    controllers: BTreeSet<String>,
}

impl UnstartedPods {
    /// Finds the pods. Returns `None` if there are none.
    pub fn of(sandbox: &Sandbox) -> Option<Self> {
        let all = &sandbox.api().objects().pods;
        // Without kubelets, a pod runs as soon as it is bound.
        let bound = sandbox.api().has_kubelets().then(|| all.values().filter(|pod| pod.is_assigned()));
        let starting = bound.into_iter().flatten().filter(|pod| pod.status.phase != "Running");

        let pods = all.unassigned().values().chain(starting);
        let pods: Vec<_> =
            pods.filter(|pod| is_simulated(sandbox, pod) && is_under_way(sandbox, pod)).collect();

        let owners = pods.iter().filter_map(|pod| Some(pod.metadata.controller()?.uid.clone()));
        let controllers: BTreeSet<_> = owners
            .chain(sets_awaiting_next_ordinal(sandbox).map(|set| set.metadata.uid.to_string()))
            .collect();
        (!pods.is_empty() || !controllers.is_empty())
            .then(|| Self { pods: pods.iter().map(|pod| pod.key()).collect(), controllers })
    }

    /// Whether a workload is the direct controller of one of the pods, which it may not have created yet.
    pub fn has_controller(&self, workload: &Workload) -> bool {
        self.controllers.contains(&*workload.metadata.uid)
    }

    /// Returns those of the pods that exist in `sandbox`, sorted by name.
    pub fn pods<'a>(&'a self, sandbox: &'a Sandbox) -> impl Iterator<Item = &'a Pod> {
        self.pods.iter().filter_map(|key| sandbox.api().objects().pods.get(key)).map(|pod| &**pod)
    }

    /// Processes a step of a run. Returns whether the run has to continue.
    pub fn follow(&mut self, sandbox: &Sandbox) -> bool {
        for event in sandbox.last_events() {
            if let WatchEvent::Added(Object::Pod(pod)) = event
                && pod.metadata.controller().is_some_and(|it| self.controllers.contains(&it.uid))
            {
                self.pods.insert(pod.key());
            }
        }

        sandbox.can_step()
            || self.pods(sandbox).any(|pod| is_under_way(sandbox, pod))
            || sets_awaiting_next_ordinal(sandbox).any(|set| self.has_controller(set))
    }
}

/// Whether a recorded sandbox was about to create a pod of a StatefulSet, and this one has not.
///
/// A fork continues the StatefulSet if it can. It cannot if the last pod is not ready, because it has no kubelets, or
/// if redaction has replaced the ordinals in the names of the pods.
pub fn lacks_recorded_replicas(sandbox: &Sandbox) -> bool {
    if *sandbox.inventory().coverage(WorkloadKind::Deployment.as_str()) != Coverage::NotRead {
        return false;
    }

    let api = sandbox.api();
    api.objects().stateful_sets.values().any(|set| {
        let key = set.metadata.key();
        let following = api.objects().pods.range(key.clone()..);
        let pods: Vec<_> = following
            .take_while(|(it, _)| it.namespace == key.namespace && it.name.starts_with(&*key.name))
            .map(|(_, pod)| pod)
            .filter(|pod| pod.metadata.controller().is_some_and(|it| *it.uid == *set.metadata.uid))
            .collect();
        let desired = set.spec.replicas.and_then(|n| usize::try_from(n).ok()).unwrap_or(0);

        pods.len() < desired
            && pods.iter().all(|pod| pod.is_assigned())
            && pods.iter().any(|pod| is_simulated(sandbox, pod))
            && api.rejections().of_workload(&ObjectRef::new("StatefulSet", key)).is_none()
    })
}

/// Whether a pod is handwritten or was created by a sandbox, as opposed to one that the input shows in a cluster.
fn is_simulated(sandbox: &Sandbox, pod: &Pod) -> bool {
    let inventory = sandbox.inventory();
    // A recording lists all of its Pending pods, so only the UID shows where one is from.
    is_generated_uid(pod.uid()) && (inventory.has_only_watches || inventory.pending_pod(pod).is_none())
}

/// Whether a pod is not ready yet, and has not been left in unschedulablePods with nothing to wait for.
fn is_under_way(sandbox: &Sandbox, pod: &Pod) -> bool {
    let api = sandbox.api();
    let scheduler = sandbox.scheduler();
    if pod.is_terminating() {
        return false;
    }
    if pod.is_assigned() {
        return api.has_kubelets() && !counts_as_ready(api, pod);
    }

    // A terminating pod may free the room that this one lacks, also if it is the victim of another.
    let may_get_room = api.has_terminating_pods() || !pod.status.nominated_node_name.is_empty();
    scheduler.has_profile(&pod.spec.scheduler_name)
        && (may_get_room || scheduler.unschedulable_plugins(pod.uid()).is_none())
}

/// Returns the StatefulSets that have placed all of their pods, and create another once the last is available.
fn sets_awaiting_next_ordinal(sandbox: &Sandbox) -> impl Iterator<Item = &Workload> {
    let workloads = sandbox.workloads();
    let is_waiting = move |set: &&Workload| {
        workloads.progress(set).is_some_and(|it| {
            it.pods.len() < it.desired
                && it.rejection.is_none()
                && it.pods.iter().all(|it| it.pod.is_assigned())
                && it.pods.iter().any(|it| is_simulated(sandbox, &it.pod))
        })
    };

    let simulated = workloads.iter().filter(|it| it.is_simulated).map(|it| it.workload);
    simulated.filter(|it| it.kind() == WorkloadKind::StatefulSet).filter(is_waiting)
}
