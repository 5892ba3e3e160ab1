//! The detailed reasons for which a Filter plugin rejects a node. Reports and the console only render them, and
//! evaluate no rule themselves.

use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::node_selector::NodeRequirement;
use schedscope_api::objects::{Pod, Taint};

use super::node_info::HostPort;

/// Everything for which a plugin rejects a node, by its own rule, arguments and feature gates. Filter itself may stop
/// at the first. All lists are empty if the plugin accepts the node.
#[derive(Clone, Debug, Default)]
pub struct FilterEvidence<'a> {
    /// The requests that exceed what is free, in the order of kube-scheduler's reasons.
    pub shortages: Vec<Demand>,
    /// The `NoSchedule` and `NoExecute` taints that the pod does not tolerate, in the node's order.
    pub taints: Vec<&'a Taint>,
    /// The pod's requirements that the node does not meet. Those of node affinity terms count only if no term matches.
    pub requirements: Vec<Arc<NodeRequirement>>,
    /// Each requested host port that is in use, once for each pod that uses it.
    pub ports: Vec<(HostPort, &'a Pod)>,
}

/// A pod's request for one resource on a node. Amounts are in millicores, bytes or units.
#[derive(Clone, Debug)]
pub struct Demand {
    /// The name of the resource. A pod requests 1 of `pods`.
    pub resource: Str,
    /// The pod's request.
    pub requested: i64,
    /// The sum of the requests of the node's pods.
    pub used: i64,
    /// The node's allocatable amount.
    pub allocatable: i64,
}

impl Demand {
    /// Returns the amount that is not requested, which is negative on an overcommitted node.
    pub const fn free(&self) -> i64 {
        self.allocatable.saturating_sub(self.used)
    }

    /// Returns the request minus the free amount.
    pub const fn shortfall(&self) -> i64 {
        self.requested.saturating_sub(self.free())
    }
}
