//! What the input shows about the subject of a cause.

use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;

use crate::cluster::ClusterState;
use crate::diagnosis::Diagnosis;
use crate::evidence::{ClusterReport, Evidence};

/// The pod or workload that a cause is about, with what the input shows about it.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub cluster: ClusterState<'a>,
    /// The pod, or the workload whose pods are not created.
    pub key: &'a NamespacedName,
    /// `None` for a workload.
    pub pod: Option<&'a Pod>,
    pub evidence: &'a [Evidence],
    pub reports: &'a [ClusterReport],
    /// Whether an autoscaler is responsible for adding a node.
    pub has_pools: bool,
}

impl<'a> Context<'a> {
    /// Returns the context of the diagnosed pod with this key.
    pub fn of_pod(
        cluster: ClusterState<'a>,
        key: &'a NamespacedName,
        pod: &'a Pod,
        diagnosis: &'a Diagnosis,
    ) -> Self {
        Self {
            cluster,
            key,
            pod: Some(pod),
            evidence: &diagnosis.evidence,
            reports: &diagnosis.reports,
            has_pools: !diagnosis.pools.is_empty(),
        }
    }

    /// Returns the context of another object, to which this one's evidence does not apply.
    pub(super) fn of_other(self, key: &'a NamespacedName) -> Self {
        let pod = self.cluster.objects().pods.get(key).map(AsRef::as_ref);
        Self { cluster: self.cluster, key, pod, evidence: &[], reports: &[], has_pools: false }
    }
}
