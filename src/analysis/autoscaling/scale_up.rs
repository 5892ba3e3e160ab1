//! Plans the nodes that the pools add for a set of unschedulable pods.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::{Autoscaler, GroupId};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::controllers::pod_replacement::is_controlled_by;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_scheduler::Scheduler;

use super::answer::{Arrival, PoolAnswer};
use super::estimator::Estimator;
use super::pools::PREDICTED;
use crate::cluster::ClusterState;

/// Maximum number of pods for which one simulation looks for a node. Each takes a scheduling cycle on all nodes.
pub(crate) const MAX_PODS: usize = 1000;

/// A callback that can override a pool's answer for a pod. The pool adds a node only if the result is `CanCome`.
pub(crate) type Review<'a> = &'a dyn Fn(&Pod, PoolAnswer) -> PoolAnswer;

/// A node that a pool adds in a simulation. Its size is one that would do, not a prediction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewNode {
    /// The answer that it is from.
    pub answer: PoolAnswer,
    like: Node,
}

impl NewNode {
    pub fn edit(&self) -> Edit {
        Edit::Join(Box::new(self.like.clone()))
    }
}

/// The result of one round of the autoscalers.
#[derive(Default)]
pub(crate) struct ScaleUp {
    pub nodes: Vec<NewNode>,
    /// The pods that fit on those nodes, each with the pool.
    pub served: Vec<(Arc<Pod>, GroupId)>,
    /// The pods for which no node comes, each with the best answer.
    pub refused: Vec<(Arc<Pod>, PoolAnswer)>,
}

/// Returns the pods that an autoscaler considers, in the order in which they get nodes.
pub(crate) fn unschedulable_pods(scheduler: &Scheduler) -> Vec<Arc<Pod>> {
    let pods = scheduler.objects().pods.unassigned().values().filter(|pod| {
        pod.condition("PodScheduled").is_some_and(|it| it.reason == "Unschedulable")
            && scheduler.has_profile(&pod.spec.scheduler_name)
            && !(pod.is_terminating() || pod.is_terminal() || is_controlled_by(pod, "DaemonSet"))
    });
    let mut pods: Vec<Arc<Pod>> = pods.cloned().collect();
    pods.sort_by_key(|pod| std::cmp::Reverse(pod.priority()));
    pods
}

impl ScaleUp {
    /// Adds one node at a time to the estimator, whenever a pod fits on none of the earlier ones.
    pub fn plan(
        estimator: &mut Estimator<'_>,
        pods: &[Arc<Pod>],
        review: Review<'_>,
        job: &JobHandle,
    ) -> Result<Self, Canceled> {
        let mut plan = Self::default();
        let mut added = BTreeMap::<Str, GroupId>::new();
        let mut refused_sets = BTreeSet::new();
        estimator.trial.activate_all();

        for pod in pods {
            job.check()?;

            // The pods of a ReplicaSet are alike, so one refusal stands for all of them.
            let set = pod.metadata.controller().filter(|owner| owner.kind == "ReplicaSet");
            let set =
                set.map(|owner| NamespacedName::new(pod.metadata.namespace.clone(), owner.name.as_str()));
            if set.as_ref().is_some_and(|it| refused_sets.contains(it)) {
                continue;
            }

            if let Some(node) = estimator.trial.schedule(pod) {
                plan.served.extend(added.get(&node).map(|pool| (Arc::clone(pod), pool.clone())));
                continue;
            }

            match best_offer(estimator, pod, review) {
                Some((answer, Some(mut like))) if answer.arrival == Arrival::CanCome => {
                    like.metadata.annotations.insert(PREDICTED.into(), "true".into());
                    added.insert(estimator.add(&answer.pool, &like), answer.pool.clone());
                    estimator.trial.schedule(pod);
                    plan.served.push((Arc::clone(pod), answer.pool.clone()));
                    plan.nodes.push(NewNode { answer, like });
                }
                Some((answer, _)) => {
                    refused_sets.extend(set);
                    plan.refused.push((Arc::clone(pod), answer));
                }
                None => break,
            }
        }
        Ok(plan)
    }
}

/// Returns the answer of a pool that reaches its limit after nodes have been added for some of `pods`, but not for all.
pub(crate) fn shortage(
    cluster: ClusterState<'_>,
    pods: &[Arc<Pod>],
    job: &JobHandle,
) -> Result<Option<PoolAnswer>, Canceled> {
    let mut estimator = Estimator::new(cluster).without_requested_nodes();
    let plan = ScaleUp::plan(&mut estimator, &pods[..pods.len().min(MAX_PODS)], &|_, answer| answer, job)?;
    let mut answers =
        plan.refused.into_iter().map(|(_, answer)| PoolAnswer { arrival: Arrival::Unknown, ..answer });
    Ok(answers.find(|it| !plan.served.is_empty() && it.reason.is_limit()))
}

fn best_offer(
    estimator: &Estimator<'_>,
    pod: &Arc<Pod>,
    review: Review<'_>,
) -> Option<(PoolAnswer, Option<Node>)> {
    let mut refusals = Vec::new();
    for pool in &estimator.pools {
        let (mut answer, node) = estimator.offer(pool, pod);
        // Karpenter may use the room with nodes of other sizes.
        if answer.reason.is_limit() && pool.has_grown && pool.group.autoscaler == Autoscaler::Karpenter {
            answer.arrival = Arrival::Unknown;
        }

        match review(pod, answer) {
            answer if answer.arrival == Arrival::CanCome && node.is_some() => return Some((answer, node)),
            answer => refusals.push(answer),
        }
    }
    Some((refusals.into_iter().min_by_key(PoolAnswer::rank)?, None))
}
