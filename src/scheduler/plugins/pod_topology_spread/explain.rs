//! The counts behind a Filter result or a score. For display only; they do not affect scheduling.

use schedscope_api::Str;

/// The Filter evaluation of one constraint for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpreadOnNode {
    /// The topology key.
    pub key: Str,
    /// `maxSkew`.
    pub max_skew: i32,
    /// `minDomains`; at least 1.
    pub min_domains: i32,
    /// The node's domain, or `None` if the node does not have the label.
    pub domain: Option<Str>,
    /// The number of matching pods in that domain.
    pub n_pods: i64,
    /// 1 if the pod matches its own selector, otherwise 0.
    pub own: i64,
    /// The global minimum of matching pods per domain, or 0 if there are fewer than `minDomains` domains.
    pub fewest: i64,
    /// The domain with the global minimum, or `None` if there are fewer than `minDomains` domains.
    pub min_domain: Option<Str>,
    /// The number of eligible domains.
    pub n_domains: usize,
    /// Every domain that has matching pods, with its count.
    pub domains: Vec<(Str, i64)>,
}

impl SpreadOnNode {
    /// Returns the skew of the node's domain if the pod were scheduled there.
    pub const fn skew(&self) -> i64 {
        self.n_pods.saturating_add(self.own).saturating_sub(self.fewest)
    }

    /// Whether the node satisfies the constraint.
    pub fn is_kept(&self) -> bool {
        self.domain.is_some() && self.skew() <= i64::from(self.max_skew)
    }
}

/// The contribution of one constraint to a node's score.
#[derive(Clone, Debug, PartialEq)]
pub struct SpreadScore {
    /// The topology key.
    pub key: Str,
    /// The node's domain, or `None` if the node does not have the label, in which case the constraint adds
    /// nothing.
    pub domain: Option<Str>,
    /// The number of matching pods in that domain.
    pub n_pods: i64,
    /// The weight of each matching pod: ln(number of domains + 2).
    pub weight: f64,
    /// `maxSkew`.
    pub max_skew: i32,
    /// The contribution to the raw score.
    pub points: f64,
}
