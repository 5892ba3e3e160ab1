//! The binding of a pod that is evaluated again. kube-scheduler has no counterpart: it never looks at a bound pod.

use schedscope_api::{Str, Uid};

use crate::framework::Snapshot;

/// Where a pod was bound before it was evaluated again.
///
/// Such a cycle evaluates every node or those of `sample`, and resolves a tie in favor of `node`. A new random sample or
/// tie-break would suggest a difference from the original cycle where there is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriorBinding {
    /// The pod's UID.
    pub uid: Uid,
    /// The node to which the pod was really bound.
    pub node: Str,
    /// The state of the cluster that the new cycle reads.
    pub state: EvaluatedState,
    /// The nodes that the original cycle is taken to have evaluated, in its order. Empty for all nodes.
    pub sample: Vec<Str>,
}

impl PriorBinding {
    /// Returns the positions of the sample, unless that has all nodes. `eligible` has those that PreFilter allows.
    pub(crate) fn sample_positions(
        &self,
        snapshot: &Snapshot,
        eligible: Option<&[usize]>,
    ) -> Option<Vec<usize>> {
        if self.sample.is_empty() {
            return None;
        }

        let positions = self.sample.iter().filter_map(|node| snapshot.position(node));
        Some(
            positions
                .filter(|position| eligible.is_none_or(|eligible| eligible.contains(position)))
                .collect(),
        )
    }
}

/// The state of a cluster on which a bound pod is evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EvaluatedState {
    /// The cluster as it is, without the pod. The original decision may have had other reasons.
    Present,
    /// The cluster as it was just before the binding, as far as its history shows.
    Reconstructed,
}
