//! The args of InterPodAffinity and PodTopologySpread.

use serde_json::Value;

use super::{ArgsError, read};
use crate::config::gates::FeatureGates;
use crate::config::v1;
use schedscope_api::objects::TopologySpreadConstraint;

/// The arguments of InterPodAffinity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InterPodAffinityArgs {
    /// The score weight of an existing pod's required affinity term, 0 to 100.
    pub hard_pod_affinity_weight: i32,
    /// Whether the preferred terms of existing pods are ignored unless the incoming pod has preferred terms
    /// too.
    pub ignore_preferred_terms_of_existing_pods: bool,
}

impl Default for InterPodAffinityArgs {
    fn default() -> Self {
        Self { hard_pod_affinity_weight: 1, ignore_preferred_terms_of_existing_pods: false }
    }
}

impl InterPodAffinityArgs {
    /// Decodes, defaults and validates the args. `path` is their field path in errors.
    ///
    /// # Errors
    /// Returns an error if the args cannot be decoded or the weight is out of range.
    pub fn from_value(args: Option<&Value>, path: &str) -> Result<Self, ArgsError> {
        let args: v1::InterPodAffinityArgs = read(args, path, &FeatureGates::default())?;
        let default = Self::default().hard_pod_affinity_weight;
        Ok(Self {
            hard_pod_affinity_weight: args.hard_pod_affinity_weight.unwrap_or(default),
            ignore_preferred_terms_of_existing_pods: args.ignore_preferred_terms_of_existing_pods,
        })
    }
}

/// The arguments of PodTopologySpread.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub enum PodTopologySpreadArgs {
    /// Pods without constraints use kube-scheduler's built-in default constraints.
    #[default]
    System,
    /// Pods without constraints use these, with a selector that is derived for each pod.
    List(Vec<TopologySpreadConstraint>),
}

impl PodTopologySpreadArgs {
    /// Decodes, defaults and validates the args. `path` is their field path in errors.
    ///
    /// # Errors
    /// Returns an error if the args cannot be decoded or a value is invalid.
    pub fn from_value(args: Option<&Value>, path: &str) -> Result<Self, ArgsError> {
        let args: v1::PodTopologySpreadArgs = read(args, path, &FeatureGates::default())?;
        if args.defaulting_type == "System" {
            return Ok(Self::System);
        }

        let constraints = args.default_constraints.into_iter().map(|constraint| TopologySpreadConstraint {
            max_skew: constraint.max_skew,
            topology_key: constraint.topology_key,
            when_unsatisfiable: constraint.when_unsatisfiable,
            // Validation rejects any selector.
            label_selector: None,
            min_domains: constraint.min_domains,
            node_affinity_policy: constraint.node_affinity_policy,
            node_taints_policy: constraint.node_taints_policy,
            match_label_keys: constraint.match_label_keys,
        });
        Ok(Self::List(constraints.collect()))
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use serde_json::json;

    #[test]
    fn defaults_match_v1() {
        let args = InterPodAffinityArgs::from_value(None, "").unwrap();
        assert_eq!((args.hard_pod_affinity_weight, args.ignore_preferred_terms_of_existing_pods), (1, false));
        assert_eq!(PodTopologySpreadArgs::from_value(None, "").unwrap(), PodTopologySpreadArgs::System);
        let none = PodTopologySpreadArgs::from_value(Some(&json!({"defaultingType": "List"})), "").unwrap();
        assert_eq!(none, PodTopologySpreadArgs::List(Vec::new()));
    }

    #[test]
    fn invalid_args_are_rejected_with_upstream_messages() {
        let error = |args: Value| PodTopologySpreadArgs::from_value(Some(&args), "").unwrap_err().to_string();
        assert_eq!(
            error(json!({"defaultConstraints": [
                {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"}]})),
            "defaultingType: Invalid value: \"System\": when .defaultConstraints are not empty"
        );
        assert_eq!(
            error(json!({"defaultingType": "Best"})),
            "defaultingType: Unsupported value: \"Best\": supported values: \"System\", \"List\""
        );
        assert_eq!(
            error(json!({"defaultingType": "List", "defaultConstraints": [
                {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"},
                {"maxSkew": 2, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {}},
                {"topologyKey": "", "whenUnsatisfiable": "Perhaps"}]})),
            "[defaultConstraints[1].labelSelector: Forbidden: constraint must not define a selector, as they \
             deduced for each pod, defaultConstraints[1]: Duplicate value: \"{zone, ScheduleAnyway}\", \
             defaultConstraints[2].maxSkew: Invalid value: 0: not in valid range (0, inf), \
             defaultConstraints[2].topologyKey: Required value: can not be empty, \
             defaultConstraints[2].whenUnsatisfiable: Unsupported value: \"Perhaps\": supported values: \
             \"DoNotSchedule\", \"ScheduleAnyway\"]"
        );
        let weight = InterPodAffinityArgs::from_value(Some(&json!({"hardPodAffinityWeight": 101})), "");
        assert_eq!(
            weight.unwrap_err().to_string(),
            "hardPodAffinityWeight: Invalid value: 101: not in valid range [0, 100]"
        );
    }

    #[test]
    fn an_unknown_field_is_an_error() {
        let args = json!({"defaultConstraints": [{"maxSkew": 1, "topology": "zone"}]});
        let error = PodTopologySpreadArgs::from_value(Some(&args), "").unwrap_err().to_string();
        assert!(error.contains("unknown field \"defaultConstraints[0].topology\""), "{error}");
    }
}
