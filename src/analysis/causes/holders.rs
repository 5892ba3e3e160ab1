//! Finds the workloads whose pods hold what a Pending pod needs.

use std::collections::BTreeMap;

use schedscope_api::objects::Pod;
use schedscope_api::workload_name::controller_of;

use super::cause::{Holder, WorkloadName};
use crate::cluster::ClusterState;

/// Groups pods, each with the amount that it holds, by workload. The largest holder comes first.
pub(super) fn holders<'p>(
    cluster: ClusterState<'_>,
    own: &Pod,
    pods: impl Iterator<Item = (&'p Pod, i64)>,
) -> Vec<Holder> {
    // Finding the workload is the expensive part, so it is done once per direct controller.
    let mut groups: BTreeMap<_, Vec<(&Pod, i64)>> = BTreeMap::new();
    for (pod, amount) in pods {
        groups.entry((&pod.metadata.namespace, controller_of(pod))).or_default().push((pod, amount));
    }

    // The runs of a CronJob belong together.
    let owner = |pod: &Pod| {
        if controller_of(pod).0 == "Job" { cluster.workload_of(pod) } else { cluster.replica_owner(pod) }
    };
    let own = owner(own);

    let mut holders: BTreeMap<WorkloadName, Holder> = BTreeMap::new();
    for group in groups.into_values() {
        let Some((first, _)) = group.first() else { continue };
        let holder = holders.entry(owner(first)).or_insert_with_key(|workload| Holder {
            workload: workload.clone(),
            pods: Vec::new(),
            amount: 0,
            is_own: *workload == own,
        });
        for (pod, amount) in group {
            holder.pods.push(pod.key());
            holder.amount = holder.amount.saturating_add(amount);
        }
    }

    let mut holders: Vec<Holder> = holders.into_values().collect();
    for holder in &mut holders {
        holder.pods.sort();
    }
    holders.sort_by_key(|holder| std::cmp::Reverse(holder.amount));
    holders
}
