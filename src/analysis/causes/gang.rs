//! Checks whether the gang of a pod exists, is complete and fits as a whole.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Object};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::CycleOutcome;

use super::cause::Cause;
use crate::cluster::ClusterState;

/// A [`Cause::Gang`], with the member that does not fit once those before it are placed.
pub(super) struct GangBlock {
    pub cause: Cause,
    pub unplaced: Option<(Scheduler, Arc<Pod>)>,
}

/// Returns why the pod's gang is not scheduled. If `fits` is false, the pod itself has no node, and only the
/// existence and the size of the group are checked.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod, fits: bool) -> Option<GangBlock> {
    let name = pod.pod_group_name()?;
    let profile = cluster.scheduler.profiles().find(|it| it.profile_name == pod.spec.scheduler_name)?;
    profile.plugins.permit.iter().find(|plugin| plugin.name() == names::GANG_SCHEDULING)?;

    let group = NamespacedName::new(pod.metadata.namespace.clone(), name.clone());
    let pods = cluster.objects().pods_in(&pod.metadata.namespace);
    let members: Vec<&Arc<Pod>> = pods.filter(|other| other.pod_group_name() == Some(name)).collect();
    let min_count = match cluster.objects().pod_groups.get(&group) {
        Some(object) => Some(usize::try_from(object.gang_min_count()?).ok()?),
        None => None,
    };

    let cause = Cause::Gang { group, min_count, n_members: members.len() };
    let Some(min_count) = min_count.filter(|min_count| *min_count <= members.len()) else {
        return Some(GangBlock { cause, unplaced: None });
    };
    if !fits {
        return None;
    }

    let is_placed =
        |member: &Pod| member.is_assigned() || cluster.scheduler.waiting_pods().get(member.uid()).is_some();
    let mut n_placed = members.iter().filter(|member| is_placed(member)).count();
    let mut scheduler = cluster.scheduler.clone();
    let mut unplaced = None;

    for member in members.into_iter().filter(|member| !is_placed(member)) {
        if n_placed >= min_count {
            break;
        }
        if let CycleOutcome::Tried { node } = scheduler.evaluate(member)?.outcome {
            let mut bound = Pod::clone(member);
            bound.spec.node_name = node;
            let update = Input::Updated { old: Object::Pod(Arc::clone(member)), new: bound.into() };
            scheduler.handle(cluster.scheduler.now(), update);
            n_placed += 1;
        } else {
            unplaced.get_or_insert_with(|| Arc::clone(member));
        }
    }

    (n_placed < min_count).then(|| GangBlock { cause, unplaced: unplaced.map(|member| (scheduler, member)) })
}
