//! What a Score plugin ranks nodes by, and who asked for it.

use std::fmt;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::Pod;

use super::wording::text::{listed, short_key};

/// One of the rules from which a plugin computes its scores in a cycle.
#[derive(Clone, Debug, PartialEq)]
pub struct ScoreTerm {
    /// Where the rule is written.
    pub origin: ScoreOrigin,
    /// What it prefers.
    pub rule: ScoreRule,
}

impl ScoreTerm {
    /// Creates a term whose rule is a noun phrase without an article, such as `preference for cheap nodes`.
    pub fn new(origin: ScoreOrigin, description: impl Into<String>) -> Self {
        Self { origin, rule: ScoreRule::Other(description.into()) }
    }
}

/// Where a [`ScoreTerm`] is written, and therefore who can change it.
#[derive(Clone, Debug, PartialEq)]
pub enum ScoreOrigin {
    /// In the spec of the pod that is scheduled.
    Pod(PodTerm),
    /// In the spec of this running pod, or of one like it. The pod affinity terms of existing pods also affect the
    /// scores of the incoming pod.
    OtherPod(Arc<Pod>),
    /// Nowhere: kube-scheduler applies it unless it is configured otherwise.
    Default,
    /// In the scheduler's configuration.
    Profile,
}

/// An entry of a pod's spec that affects scores. Numbers are positions in the entry's list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodTerm {
    /// A preferred term of the node affinity.
    NodeAffinity(usize),
    /// A preferred term of the pod affinity.
    PodAffinity(usize),
    /// A preferred term of the pod anti-affinity.
    PodAntiAffinity(usize),
    /// A topology spread constraint.
    Spread(usize),
    /// The prioritized lists of its resource claims.
    ResourceClaims,
}

/// What a [`ScoreTerm`] prefers. `Display` gives a noun phrase without an article.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScoreRule {
    /// Domains with few matching pods, for each topology key with its `maxSkew`.
    Spread(Vec<(Str, i32)>),
    /// Full or empty nodes.
    Allocation {
        /// The `type` of NodeResourcesFit's scoring strategy.
        strategy: &'static str,
        /// Whether a fuller node scores higher.
        packs: bool,
        /// The resources that count, with their weights.
        resources: Vec<(Str, i64)>,
    },
    /// Anything else, in words.
    Other(String),
}

impl fmt::Display for ScoreRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Spread(constraints) => {
                let keys: Vec<&str> = constraints.iter().map(|(key, _)| short_key(key)).collect();
                write!(f, "spreading by {}", listed(&keys, keys.len()))
            }
            Self::Allocation { strategy, .. } => write!(f, "{strategy} strategy"),
            Self::Other(description) => f.write_str(description),
        }
    }
}
