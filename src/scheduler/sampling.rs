//! The number of feasible nodes after which the search ends (`numFeasibleNodesToFind`).

/// The calculation of a search's size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeSampling {
    /// Number of nodes that may be searched.
    pub n_nodes: usize,
    /// The rule that applies.
    pub rule: SamplingRule,
}

/// How many of the nodes must be feasible to end a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SamplingRule {
    /// One, because nothing ranks or filters the result.
    FirstFeasible,
    /// All, because there are few, or in a dry run.
    #[default]
    All,
    /// This percentage, from `percentageOfNodesToScore`.
    Configured(usize),
    /// This percentage, which falls as the cluster grows.
    Adaptive(usize),
}

impl NodeSampling {
    /// The cluster size below which all nodes are evaluated (`minFeasibleNodesToFind`).
    pub const MIN_NODES: usize = 100;
    /// The adaptive percentage never falls below this (`minFeasibleNodesPercentageToFind`).
    pub const MIN_PERCENTAGE: usize = 5;
    /// The adaptive percentage of the smallest cluster.
    pub const BASE_PERCENTAGE: usize = 50;
    /// The number of nodes that lowers the adaptive percentage by one.
    pub const NODES_PER_PERCENT: usize = 125;

    /// Returns the number of feasible nodes after which the search ends.
    pub fn n_to_find(self) -> usize {
        match self.rule {
            SamplingRule::FirstFeasible => 1,
            SamplingRule::All => self.n_nodes,
            SamplingRule::Configured(percentage) | SamplingRule::Adaptive(percentage) => {
                (self.n_nodes * percentage / 100).max(Self::MIN_NODES)
            }
        }
    }
}
