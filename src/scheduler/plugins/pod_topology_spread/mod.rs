//! PodTopologySpread: spreads matching pods across topology domains.
//!
//! Follows `plugins/podtopologyspread` and the KEPs 895 (spreading), 1258 (default constraints), 3022 (`minDomains`),
//! 3094 (node inclusion policies) and 3243 (`matchLabelKeys`, resolved here).
//!
//! - A `DoNotSchedule` constraint rejects a node if its domain would exceed the global minimum by more than
//!   `maxSkew` matching pods. The minimum is 0 if there are fewer than `minDomains` domains.
//! - A `ScheduleAnyway` constraint scores nodes higher if their domain has fewer matching pods.
//! - The inclusion policies determine which nodes and their pods are counted: by default those that match the
//!   pod's node affinity, regardless of taints. A node that lacks the key of any constraint is excluded.
//! - A pod without constraints uses the default ones if it belongs to a Service or a controller.

mod about;
mod constraints;
mod explain;
mod filtering;
mod hints;
mod scoring;
#[cfg(test)]
mod tests;

pub use explain::{SpreadOnNode, SpreadScore};
pub use filtering::explain_spread;
pub use scoring::explain_spread_score;

use self::constraints::ConstraintParser;
use super::helper::hints::PlacedPods;
use super::names;
use crate::config::plugin_args::PodTopologySpreadArgs;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::{
    Code, EnqueueExtensions, ExplainPlugin, FilterPlugin, Handle, Plugin, PreFilterPlugin, PreScorePlugin,
    Reason, ReasonCode, ScorePlugin, SignFragment, SignPlugin, Status,
};
use schedscope_api::label::{HOSTNAME, ZONE};
use schedscope_api::objects::{Pod, TopologySpreadConstraint};

const REASON_SKEW: Reason =
    Reason::fixed(ReasonCode::SpreadSkew, "node(s) didn't match pod topology spread constraints");
const REASON_MISSING_LABEL: Reason = Reason::fixed(
    ReasonCode::SpreadLabelMissing,
    "node(s) didn't match pod topology spread constraints (missing required label)",
);

/// Filters and scores nodes by the skew that a pod would cause among topology domains.
#[derive(Clone, Debug)]
pub struct PodTopologySpread {
    parser: ConstraintParser,
    /// Whether the default constraints are the system defaults, for which scoring does not require all
    /// topology keys.
    is_system_defaulted: bool,

    /// Whether TaintTolerationComparisonOperators is enabled.
    comparison_operators: bool,
    placed_pods: PlacedPods,
    // Created once, because Filter returns one of these for most nodes.
    skew: Status,
    missing_label: Status,
}

impl PodTopologySpread {
    /// Creates the plugin with the given arguments.
    pub fn new(args: PodTopologySpreadArgs, gates: &FeatureGates) -> Self {
        let named = |code, reason| Status::new(code, reason).with_plugin(names::POD_TOPOLOGY_SPREAD);
        let is_system_defaulted = args == PodTopologySpreadArgs::System;
        let defaults = match args {
            PodTopologySpreadArgs::System => system_default_constraints(),
            PodTopologySpreadArgs::List(constraints) => constraints,
        };
        let match_label_keys = gates.is_enabled(Gate::MatchLabelKeysInPodTopologySpread);
        Self {
            parser: ConstraintParser {
                defaults,
                match_label_keys,
                counts_with_empty_selector: gates.has(Behavior::EmptySpreadSelector),
            },
            is_system_defaulted,
            comparison_operators: gates.is_enabled(Gate::TaintTolerationComparisonOperators),
            placed_pods: PlacedPods::of(gates),
            skew: named(Code::Unschedulable, REASON_SKEW),
            missing_label: named(Code::UnschedulableAndUnresolvable, REASON_MISSING_LABEL),
        }
    }
}

fn system_default_constraints() -> Vec<TopologySpreadConstraint> {
    let constraint = |key: &str, max_skew| TopologySpreadConstraint {
        topology_key: key.to_owned(),
        when_unsatisfiable: constraints::SCHEDULE_ANYWAY.to_owned(),
        max_skew,
        ..TopologySpreadConstraint::default()
    };
    vec![constraint(HOSTNAME, 3), constraint(ZONE, 5)]
}

impl Plugin for PodTopologySpread {
    fn name(&self) -> &'static str {
        names::POD_TOPOLOGY_SPREAD
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_pre_score: PreScorePlugin,
        as_score: ScorePlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl SignPlugin for PodTopologySpread {
    fn is_signable(&self, _: &Handle<'_>, pod: &Pod) -> bool {
        pod.spec.topology_spread_constraints.is_empty() && self.parser.defaults.is_empty()
    }

    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        if !pod.spec.topology_spread_constraints.is_empty() {
            return Err(Status::unschedulable("pods with topology constraints are not signable"));
        }
        if !self.parser.defaults.is_empty() {
            return Err(Status::unschedulable("pods with default topology constraints are not signable"));
        }
        Ok(Vec::new())
    }
}
