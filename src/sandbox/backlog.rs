//! Keeps Pending pods from being attempted again in every simulation that takes some nodes out of service.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, Object, PodMap, Str};
use schedscope_scheduler::input::Input;

use crate::Sandbox;
use crate::edit::kubectl::UNSCHEDULABLE_TAINT;
use crate::job::{Canceled, JobHandle};
use crate::missed_requeue::LOCAL_FILTERS;
use crate::store::admission::UNREACHABLE_TAINT;

/// Returns a copy of `start` in which each Pending pod that is not `is_related` has been attempted, or `None` if one of
/// them preempts. `closed` are the nodes that the caller is going to cordon, stop or remove.
///
/// A pod that would be bound to a closed node stays in the queue. A pod that fits on no node is withheld from the
/// scheduler until a change can make it fit.
///
/// # Errors
/// Returns an error if the job is canceled.
pub fn schedule_ahead(
    start: &Sandbox,
    closed: &BTreeSet<Str>,
    is_related: impl Fn(&Pod) -> bool,
    job: &JobHandle,
) -> Result<Option<Sandbox>, Canceled> {
    let pending = start.api().objects().pods.unassigned().iter();
    let mut pods: Vec<_> = pending.filter(|(_, pod)| is_self_contained(pod) && !is_related(pod)).collect();
    pods.sort_by_key(|(_, pod)| Reverse(pod.priority()));

    let mut sandbox = start.clone();
    for (key, pod) in &pods {
        if sandbox.scheduler().unschedulable_plugins(pod.uid()).is_none() && sandbox.pop(key) {
            sandbox.step_cycle();
            job.report(job.done() + 1, 0)?;
        }
        if sandbox.scheduler().n_preemptions() > start.scheduler().n_preemptions() {
            return Ok(None);
        }
    }

    let mut dormant = std::mem::take(&mut sandbox.dormant_pods.pods);
    for (key, _) in &pods {
        let Some(pod) = sandbox.api().objects().pods.get(*key).cloned() else { continue };
        let plugins = sandbox.scheduler().unschedulable_plugins(pod.uid()).filter(|it| it.len() > 0);
        if plugins.is_some_and(|mut it| it.all(|name| LOCAL_FILTERS.contains(&&**name))) {
            sandbox.input(Input::Deleted(Arc::clone(&pod).into()));
            dormant.insert(pod.key(), pod);
        }
    }

    for (key, original) in pods {
        if sandbox.api().objects().pods.get(key).is_some_and(|pod| closed.contains(&pod.spec.node_name)) {
            sandbox.change(|api, _| {
                api.remove(Kind::Pod, key);
                api.write(Arc::clone(original).into());
            });
        }
    }

    sandbox.scheduler_mut().clear_event_logs();
    sandbox.dormant_pods = DormantPods { pods: dormant, closed: Arc::new(closed.clone()) };
    Ok(Some(sandbox))
}

/// Whether scheduling a pod changes no other object, and a closed node rejects it.
fn is_self_contained(pod: &Pod) -> bool {
    let tolerates_closed = pod.spec.tolerations.iter().any(|it| {
        it.effect != "NoExecute" && ["", UNSCHEDULABLE_TAINT, UNREACHABLE_TAINT].contains(&&*it.key)
    });
    let has_claims = pod
        .spec
        .volumes
        .iter()
        .any(|it| it.contains_key("persistentVolumeClaim") || it.contains_key("ephemeral"))
        || !pod.spec.resource_claims.is_empty();
    !tolerates_closed
        && !has_claims
        && pod.pod_group_name().is_none()
        && pod.status.nominated_node_name.is_empty()
}

/// Pending pods that are in the API but not in the scheduler, because only [`LOCAL_FILTERS`] have rejected them.
#[derive(Clone, Debug, Default)]
pub(crate) struct DormantPods {
    pods: PodMap,
    /// The nodes that the simulated change takes out of service. Capacity that is freed there cannot help these pods.
    closed: Arc<BTreeSet<Str>>,
}

impl DormantPods {
    /// Removes and returns all dormant pods if the event changes one of them or may make one schedulable. The caller
    /// must add them to the scheduler before it delivers the event.
    pub fn wake(&mut self, event: &WatchEvent) -> Option<PodMap> {
        let is_relevant = match event.object() {
            _ if self.pods.is_empty() => false,
            Object::Node(node) => !self.closed.contains(node.name()),
            Object::Pod(pod) if pod.is_assigned() => {
                matches!(event, WatchEvent::Deleted(_)) && !self.closed.contains(&pod.spec.node_name)
            }
            Object::Pod(pod) => self.pods.contains_key(&pod.key()),
            _ => false,
        };
        is_relevant.then(|| std::mem::take(&mut self.pods))
    }
}
