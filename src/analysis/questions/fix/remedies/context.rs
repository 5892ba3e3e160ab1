//! The input of the remedies, and the queries that several of them share.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::node_selector::required_terms;
use schedscope_api::objects::{Node, NodeSelectorRequirement, Pod, PodSpec};
use schedscope_api::{NamespacedName, ObjectStore, Str};
use schedscope_scheduler::framework::{FilterEvidence, NodeInfo, PodInfo, RequestOptions};
use schedscope_scheduler::full_evaluation::{PodEvaluation, Rejection};

use crate::autoscaling::Pool;
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;
use crate::diagnosis::Diagnosis;

/// A Pending pod with its diagnosis.
pub(crate) struct Situation<'a> {
    pub cluster: ClusterState<'a>,
    /// The pod as admitted.
    pub pod: &'a Arc<Pod>,
    pub diagnosis: &'a Diagnosis,
    /// The owner's template, or the spec of a pod without one. `None` if the template is not in the input.
    pub template: Option<&'a PodSpec>,
    /// The number of Pending pods of the workload.
    pub n_pending: usize,
}

/// A [`Situation`] with the state of each node.
pub(super) struct Context<'a> {
    pub cluster: ClusterState<'a>,
    pub pod: &'a Arc<Pod>,
    pub diagnosis: &'a Diagnosis,
    pub template: Option<&'a PodSpec>,
    /// At least 1.
    pub n_pending: usize,
    pub workload: WorkloadName,
    pub pod_info: PodInfo,
    pub pools: Vec<Pool>,
    /// `None` if the pod is bound or no profile is responsible for it.
    evaluation: Option<PodEvaluation>,
    /// The rejections of each node.
    rejections: BTreeMap<Str, Arc<[Rejection]>>,
}

impl<'a> Context<'a> {
    pub fn new(situation: &Situation<'a>) -> Self {
        let Situation { cluster, pod, diagnosis, template, n_pending } = *situation;
        let evaluation = if pod.is_assigned() { None } else { cluster.scheduler.evaluate_fully(pod, None) };
        let rejections = (evaluation.iter().flat_map(|evaluation| &evaluation.nodes))
            .map(|node| (node.node.clone(), node.rejections.clone()))
            .collect();

        Self {
            cluster,
            pod,
            diagnosis,
            template,
            n_pending: n_pending.max(1),
            workload: cluster.workload_of(pod),
            pod_info: PodInfo::with_options(
                Arc::clone(pod),
                RequestOptions::from_gates(cluster.scheduler.gates()),
            ),
            pools: Pool::all(cluster),
            evaluation,
            rejections,
        }
    }

    pub fn objects(&self) -> &'a ObjectStore {
        self.cluster.objects()
    }

    pub fn node(&self, name: &str) -> Option<&'a Node> {
        self.objects().nodes.get(&NamespacedName::cluster(name)).map(|node| &**node)
    }

    pub fn nodes(&self) -> impl Iterator<Item = &'a Node> + use<'a> {
        self.objects().nodes.values().map(|node| &**node)
    }

    /// Returns all nodes with their pods.
    pub(crate) fn node_infos(&self) -> &[Arc<NodeInfo>] {
        self.evaluation.as_ref().map(|evaluation| evaluation.trace.snapshot.list()).unwrap_or_default()
    }

    pub fn node_info(&self, name: &str) -> Option<&NodeInfo> {
        self.evaluation.as_ref()?.trace.snapshot.get(name).map(|info| &**info)
    }

    /// Counts the plugins that reject the node, other than `ignored`.
    pub(crate) fn n_rejections(&self, node: &str, ignored: &[&str]) -> usize {
        let rejections = self.rejections.get(node).into_iter().flat_map(|it| it.iter());
        rejections.filter(|it| !ignored.contains(&it.plugin)).count()
    }

    /// Returns a plugin's detailed reasons for rejecting `node`, which may be a modified copy.
    pub(crate) fn evidence<'n>(&'n self, plugin: &str, node: &'n NodeInfo) -> FilterEvidence<'n> {
        self.evaluation.as_ref().map(|it| it.trace.evidence(plugin, node)).unwrap_or_default()
    }

    pub(crate) fn is_daemon(&self) -> bool {
        is_owned_by(self.pod, &["DaemonSet"])
    }

    /// Returns whether `other` belongs to the workload of the Pending pod.
    pub(crate) fn is_sibling(&self, other: &Pod) -> bool {
        other.metadata.namespace == self.pod.metadata.namespace
            && self.cluster.workload_of(other) == self.workload
    }

    /// Returns the label keys that the pod requires a node to have.
    pub(crate) fn selected_keys(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let spec: &'a PodSpec = &self.pod.spec;
        let positive = required_expressions(self.pod).filter(|it| matches!(&*it.operator, "In" | "Exists"));
        spec.node_selector.keys().map(|key| &**key).chain(positive.map(|it| it.key.as_str()))
    }
}

pub(super) fn required_expressions(pod: &Pod) -> impl Iterator<Item = &NodeSelectorRequirement> {
    required_terms(pod).iter().flat_map(|term| &term.match_expressions)
}

/// Returns whether the pod's direct controller has one of these kinds.
pub(super) fn is_owned_by(pod: &Pod, kinds: &[&str]) -> bool {
    pod.metadata.controller().is_some_and(|owner| kinds.contains(&owner.kind.as_str()))
}

/// Returns whether the pod exists because its node does: a DaemonSet pod or a static pod.
pub(super) fn is_per_node(pod: &Pod) -> bool {
    is_owned_by(pod, &["DaemonSet", "Node"])
        || pod.metadata.annotations.contains_key("kubernetes.io/config.mirror")
}
