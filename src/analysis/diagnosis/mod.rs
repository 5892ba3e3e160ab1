//! Everything that is known about why one pod does not run: its causes, the evidence for them, and the autoscalers' answers.

mod stuck;

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::autoscaling::GroupId;
use schedscope_api::objects::{Node, Pod};
use schedscope_scheduler::full_evaluation::PodEvaluation;

use crate::autoscaling::{self, Estimator, PoolAnswer};
use crate::causes::{Cause, Causes, causes_from, evaluate};
use crate::cluster::ClusterState;
use crate::evidence::{ClusterReport, Evidence, find_evidence, pod_reports};

pub(crate) use stuck::{Stuck, is_stuck_terminating};
pub use stuck::{delays_replacement, is_stuck_running};

/// Why a pod is Pending, or that it is not.
#[derive(Clone, Debug, PartialEq)]
pub struct Diagnosis {
    /// The root cause or the pod's node, and the other causes.
    pub causes: Causes,
    /// What other objects of the cluster show about the origin of the root cause.
    pub evidence: Vec<Evidence>,
    /// What the cluster's own components report, if the pod stays Pending.
    pub reports: Vec<ClusterReport>,
    /// Whether each autoscaled pool adds a node, best first. Empty if no node would help.
    pub pools: Vec<PoolAnswer>,
    /// The nodes of those pools.
    pub pool_nodes: BTreeMap<GroupId, Vec<Arc<Node>>>,
}

impl Diagnosis {
    /// Returns the root cause, if the pod stays Pending.
    pub const fn cause(&self) -> Option<&Cause> {
        self.causes.cause()
    }

    /// Returns why the pod is Pending, if it is: why no new node comes, or else the root cause. The sentence has no
    /// final period, and is not sanitized.
    pub fn reason(&self) -> Option<String> {
        let cause = self.cause()?;
        Some(
            autoscaling::leading_answer(cause, &self.pools)
                .map_or_else(|| cause.to_string(), ToString::to_string),
        )
    }
}

/// Finds out why a pod is Pending. The pod need not exist in the cluster.
///
/// Beyond the cost of its [`Causes`], this can visit all pods and evaluate several of them.
pub fn diagnose(cluster: ClusterState<'_>, pod: &Arc<Pod>) -> Diagnosis {
    diagnose_evaluated(cluster, pod, evaluate(cluster, pod).as_ref())
}

/// Like [`diagnose`], with the pod's evaluation on all nodes, or `None` if no profile is responsible for it.
pub fn diagnose_evaluated(
    cluster: ClusterState<'_>,
    pod: &Arc<Pod>,
    evaluation: Option<&PodEvaluation>,
) -> Diagnosis {
    let causes = causes_from(cluster, pod, evaluation);
    let reports =
        causes.cause().map(|cause| pod_reports(cluster, pod, cause, &causes.nodes)).unwrap_or_default();

    let mut pools = Vec::new();
    let mut pool_nodes = BTreeMap::new();
    if causes.cause().is_some_and(|cause| autoscaling::is_about_nodes(pod, cause)) {
        let estimator = Estimator::new(cluster);
        pools = autoscaling::answers(&estimator, pod);
        pool_nodes = estimator.pools().iter().map(|it| (it.group.id(), it.members.clone())).collect();
    }

    let evidence = find_evidence(cluster, pod, &causes, &reports);
    Diagnosis { causes, evidence, reports, pools, pool_nodes }
}
