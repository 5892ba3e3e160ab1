//! The binding of a pod that is evaluated again. kube-scheduler has no counterpart: it never looks at a bound pod.

use schedscope_api::{Str, Uid};

/// Where a pod was bound before it was evaluated again.
///
/// Such a cycle evaluates every node, and resolves a tie in favor of `node`. The original sample of nodes and the
/// original tie-break are unknown, and new random ones would suggest a difference where there is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriorBinding {
    /// The pod's UID.
    pub uid: Uid,
    /// The node to which the pod was really bound.
    pub node: Str,
    /// The state of the cluster that the new cycle reads.
    pub state: EvaluatedState,
}

/// The state of a cluster on which a bound pod is evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EvaluatedState {
    /// The cluster as it is, without the pod. The original decision may have had other reasons.
    Present,
    /// The cluster as it was just before the binding, as far as its history shows.
    Reconstructed,
}
