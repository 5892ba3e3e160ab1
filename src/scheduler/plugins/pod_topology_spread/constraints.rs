//! Parsed topology spread constraints and their node inclusion policies.
//!
//! Follows `podtopologyspread/common.go`.

use std::borrow::Cow;
use std::sync::Arc;

use crate::framework::topology::{DomainId, Domains};
use crate::framework::{NodeInfo, PodClass, Snapshot};
use crate::plugins::helper::{spread, taints};
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Labels, Node, Pod, Toleration, TopologySpreadConstraint};
use schedscope_api::selector::SelectorError;
use schedscope_api::{ObjectStore, Selector, Str};

/// The `whenUnsatisfiable` value of hard constraints, which Filter enforces.
pub(super) const DO_NOT_SCHEDULE: &str = "DoNotSchedule";
/// The `whenUnsatisfiable` value of soft constraints, which only affect the score.
pub(super) const SCHEDULE_ANYWAY: &str = "ScheduleAnyway";

const HONOR: &str = "Honor";

/// A parsed topology spread constraint.
#[derive(Clone, Debug)]
pub(super) struct Constraint {
    pub(super) max_skew: i32,
    pub(super) topology_key: Str,
    pub(super) selector: Selector,
    pub(super) min_domains: i32,
    /// Whether only nodes that match the pod's node affinity are included.
    pub(super) honors_affinity: bool,
    /// Whether only nodes whose taints the pod tolerates are included.
    pub(super) honors_taints: bool,
}

impl Constraint {
    /// Whether the pods of `class` count toward the constraint of a pod in `namespace`. An empty selector
    /// counts no existing pods.
    pub(super) fn counts(&self, class: &PodClass, namespace: &Str) -> bool {
        class.namespace() == namespace
            && !class.is_terminating()
            && !self.selector.is_empty()
            && self.selector.matches(class.labels())
    }

    /// Counts the pods that match the constraint of `pod` in each of `n_domains` domains. `counted` holds the domain
    /// of each included node, by snapshot position.
    pub(super) fn pods_by_domain(
        &self,
        snapshot: &Snapshot,
        pod: &Pod,
        counted: &[Option<DomainId>],
        n_domains: usize,
    ) -> Vec<i64> {
        let mut counts = vec![0; n_domains];
        for class in snapshot.pods().classes().filter(|class| self.counts(class, &pod.metadata.namespace)) {
            for (position, n_pods) in class.nodes() {
                if let Some(domain) = counted.get(position).copied().flatten()
                    && let Some(count) = counts.get_mut(domain as usize)
                {
                    *count += n_pods;
                }
            }
        }
        counts
    }
}

/// Whether a node with these labels has the topology keys of all constraints.
pub(super) fn has_all_keys(labels: &Labels, constraints: &[Constraint]) -> bool {
    constraints.iter().all(|constraint| labels.contains_key(&constraint.topology_key))
}

/// A constraint's label selector cannot be parsed. The first field is `hard` or `soft`.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConstraintError {
    #[error("obtaining pod's {0} topology spread constraints: {1}")]
    Pod(&'static str, SelectorError),
    #[error("setting default {0} topology spread constraints: {1}")]
    Default(&'static str, SelectorError),
}

/// Determines the constraints that apply to a pod.
#[derive(Clone, Debug)]
pub(super) struct ConstraintParser {
    /// The constraints for pods that have none.
    pub(super) defaults: Vec<TopologySpreadConstraint>,
    /// Whether MatchLabelKeysInPodTopologySpread is enabled.
    pub(super) match_label_keys: bool,
}

impl ConstraintParser {
    /// Returns the pod's constraints with this `whenUnsatisfiable` action, or the default ones if the pod has
    /// no constraints at all.
    pub(super) fn constraints(
        &self,
        pod: &Pod,
        objects: &ObjectStore,
        action: &str,
    ) -> Result<Vec<Constraint>, ConstraintError> {
        let (explicit, labels) = (&pod.spec.topology_spread_constraints, &pod.metadata.labels);
        let kind = if action == DO_NOT_SCHEDULE { "hard" } else { "soft" };
        if !explicit.is_empty() {
            return self.parsed(explicit, labels, action).map_err(|error| ConstraintError::Pod(kind, error));
        }
        let mut constraints = self
            .parsed(&self.defaults, labels, action)
            .map_err(|error| ConstraintError::Default(kind, error))?;
        if constraints.is_empty() {
            return Ok(constraints);
        }
        let selector = spread::default_selector(pod, objects);
        if selector.is_empty() {
            return Ok(Vec::new());
        }
        for constraint in &mut constraints {
            constraint.selector = selector.clone();
        }
        Ok(constraints)
    }

    fn parsed(
        &self,
        constraints: &[TopologySpreadConstraint],
        labels: &Labels,
        action: &str,
    ) -> Result<Vec<Constraint>, SelectorError> {
        let parse = |constraint: &TopologySpreadConstraint| {
            let mut selector = Selector::from_label_selector(constraint.label_selector.as_ref())?;
            if self.match_label_keys && !selector.is_nothing() {
                let pod_labels = constraint
                    .match_label_keys
                    .iter()
                    .filter_map(|key| labels.get_key_value(key.as_str()))
                    .map(|(key, value)| (key.clone(), value.clone()));
                let pod_labels: Labels = pod_labels.collect();
                if !pod_labels.is_empty() {
                    selector = spread::merged(&Selector::from_labels(&pod_labels), &selector);
                }
            }
            Ok(Constraint {
                max_skew: constraint.max_skew,
                topology_key: Str::from(constraint.topology_key.as_str()),
                selector,
                min_domains: constraint.min_domains.unwrap_or(1),
                honors_affinity: constraint.node_affinity_policy.as_deref().unwrap_or(HONOR) == HONOR,
                honors_taints: constraint.node_taints_policy.as_deref() == Some(HONOR),
            })
        };
        constraints.iter().filter(|constraint| constraint.when_unsatisfiable == action).map(parse).collect()
    }
}

/// Evaluates the node inclusion policies of a pod's constraints.
#[derive(Clone, Debug)]
pub(super) struct Inclusion {
    /// The pod's node selector and required node affinity, if any.
    required: Option<RequiredNodeAffinity>,
    tolerations: Vec<Toleration>,
    comparison_operators: bool,
}

impl Inclusion {
    pub(super) fn new(pod: &Pod, comparison_operators: bool) -> Self {
        let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
        let is_restricted = !pod.spec.node_selector.is_empty()
            || affinity.is_some_and(|affinity| affinity.required.is_some());
        Self {
            required: is_restricted.then(|| RequiredNodeAffinity::of(pod)),
            tolerations: pod.spec.tolerations.clone(),
            comparison_operators,
        }
    }

    /// Whether the constraint includes every node.
    const fn includes_all(&self, constraint: &Constraint) -> bool {
        !(constraint.honors_taints || constraint.honors_affinity && self.required.is_some())
    }

    /// Whether the constraint includes the node.
    pub(super) fn includes(&self, constraint: &Constraint, node: &Node) -> bool {
        let is_admitted = !constraint.honors_affinity
            || self.required.as_ref().is_none_or(|required| required.matches(node));
        is_admitted
            && (!constraint.honors_taints
                || taints::first_untolerated(&node.spec.taints, &self.tolerations, self.comparison_operators)
                    .is_none())
    }
}

/// Returns, for each constraint, the domain of each included node by snapshot position. Unless
/// `requires_all_keys` is set, nodes without the key belong to the domain of the empty value, if it exists.
pub(super) fn counted_domains<'a>(
    snapshot: &Snapshot,
    constraints: &[Constraint],
    domains: &'a [Arc<Domains>],
    inclusion: &Inclusion,
    requires_all_keys: bool,
) -> Vec<Cow<'a, [Option<DomainId>]>> {
    let counted = constraints.iter().zip(domains).map(|(constraint, key_domains)| {
        let blank = if requires_all_keys { None } else { key_domains.find("") };
        // With one constraint a node that lacks its key has no domain anyway.
        let checks_all_keys = requires_all_keys && domains.len() > 1;
        let includes_all = inclusion.includes_all(constraint);
        if includes_all && !checks_all_keys && blank.is_none() {
            return Cow::Borrowed(key_domains.ids_by_position());
        }
        let domain_of = |(position, node): (usize, &Arc<NodeInfo>)| {
            let domain = key_domains.at(position).or(blank)?;
            let has_all = !checks_all_keys || domains.iter().all(|domains| domains.at(position).is_some());
            let is_included = includes_all || inclusion.includes(constraint, node.node()?);
            (has_all && is_included).then_some(domain)
        };
        Cow::Owned(snapshot.list().iter().enumerate().map(domain_of).collect())
    });
    counted.collect()
}
