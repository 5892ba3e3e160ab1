//! Schedules the pods that fit alone, to find out whether they also fit together.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::{Canceled, JobHandle};

use crate::analysis::scratch_copy;

/// Returns a copy of the cluster in which the scheduler has attempted these pods once, and no others.
///
/// # Errors
/// Returns an error if the job is canceled.
pub(super) fn schedule(base: &Sandbox, pods: &[&Arc<Pod>], job: &JobHandle) -> Result<Sandbox, Canceled> {
    let selected: BTreeSet<NamespacedName> = pods.iter().map(|pod| pod.key()).collect();
    // A nominated pod keeps its reservation, and the members of a group count toward its minimum.
    let is_needed = |pod: &Pod| {
        !pod.status.nominated_node_name.is_empty()
            || pod.pod_group_name().is_some()
            || selected.contains(&pod.key())
    };
    let others: Vec<&Arc<Pod>> =
        base.api().objects().pods.unassigned().values().filter(|pod| !is_needed(pod)).collect();
    // With an injected fault, a pod that fits might not be bound.
    let mut copy = scratch_copy(base).without_faults();
    others.iter().for_each(|pod| copy.suspend_owners(pod));
    copy.apply_external_change(|api, _| {
        for pod in &others {
            api.remove(Kind::Pod, &pod.key());
        }
    });
    let n_cycles = copy.scheduler().n_pending();
    for cycle in 0..n_cycles {
        job.report(cycle, n_cycles)?;
        if !copy.step_cycle() {
            break;
        }
    }
    Ok(copy)
}
