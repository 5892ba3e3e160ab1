//! Recovers what a user has declared from a pod spec that admission has changed.

use schedscope_api::objects::PodSpec;
use schedscope_api::workloads::WorkloadKind;

use crate::store::admission::is_default_toleration;
pub use crate::store::admission::unmerge_label_keys;
use crate::workloads::{WorkloadOrigin, WorkloadRef};

/// Returns the pod spec that a workload's manifest declares. For an inferred workload, this is an estimate: its
/// template without what admission and the DaemonSet controller are known to add to a pod.
pub fn declared_spec(workload: WorkloadRef<'_>) -> PodSpec {
    let mut spec = workload.workload.template().spec.clone();
    if workload.origin == WorkloadOrigin::Inferred {
        let is_daemon_set = workload.workload.kind() == WorkloadKind::DaemonSet;
        spec.tolerations.retain(|toleration| !is_default_toleration(toleration, is_daemon_set));
        unmerge_label_keys(&mut spec);
    }
    spec
}
