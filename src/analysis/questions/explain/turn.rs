//! The state in which the scheduler attempts a Pending pod, after the pods that are ahead of it in the queue.

use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::JobHandle;

use crate::analysis::scratch_copy;

/// The cluster just before the cycle that finds a node for a pod.
pub(super) struct Turn {
    pub sandbox: Sandbox,
    /// The number of cycles before it.
    pub n_ahead: usize,
}

impl Turn {
    /// Runs the cycles as `run` does. Returns `None` if the pod gets no node without waiting, or the job is canceled.
    pub fn of(base: &Sandbox, pod: &Pod, job: &JobHandle) -> Option<Self> {
        let has_node = |sandbox: &Sandbox| {
            let is_bound = sandbox.api().objects().pods.get(&pod.key()).is_some_and(|it| it.is_assigned());
            is_bound || sandbox.scheduler().assumed_pods().any(|it| it.uid() == pod.uid())
        };

        // With an injected fault, a pod that fits might not be bound.
        let mut sandbox = scratch_copy(base).without_faults();
        if sandbox.scheduler().is_in_cycle() || has_node(&sandbox) {
            return None;
        }

        for n_ahead in 0..sandbox.scheduler().n_pending() {
            job.check().ok()?;
            let before = sandbox.clone();
            if !sandbox.step_cycle() {
                return None;
            }
            if has_node(&sandbox) {
                return Some(Self { sandbox: before, n_ahead });
            }
        }
        None
    }
}
