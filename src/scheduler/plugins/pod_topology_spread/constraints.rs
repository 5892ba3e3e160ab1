//! Parsed topology spread constraints and their node inclusion policies.
//!
//! Follows `podtopologyspread/common.go`.

use std::fmt;
use std::sync::Arc;

use crate::framework::index::PodClass;
use crate::framework::topology::Domains;
use crate::framework::{Evaluation, NodeSet, Snapshot};
use crate::plugins::helper::{spread, taints};
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Labels, Node, Pod, TopologySpreadConstraint};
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
    /// Whether existing pods count. In older releases, none does if the selector is empty.
    pub(super) counts_pods: bool,
    pub(super) min_domains: i32,
    /// Whether only nodes that match the pod's node affinity are included.
    pub(super) honors_affinity: bool,
    /// Whether only nodes whose taints the pod tolerates are included.
    pub(super) honors_taints: bool,
}

impl Constraint {
    /// Formats the constraint with `key` for its topology key: `zone, maxSkew 1, app=web`.
    pub(super) fn describe(&self, key: &str) -> String {
        match self.selector.to_string() {
            _ if self.counts_pods && self.selector.is_empty() => {
                format!("{key}, maxSkew {}, all pods", self.max_skew)
            }
            selector if selector.is_empty() => format!("{key}, maxSkew {}, no selector", self.max_skew),
            selector => format!("{key}, maxSkew {}, {selector}", self.max_skew),
        }
    }

    /// Iterates over the classes whose pods count toward the constraint of `pod`.
    pub(super) fn counted_classes<'a>(
        &'a self,
        snapshot: &'a Snapshot,
        pod: &'a Pod,
    ) -> impl Iterator<Item = &'a PodClass> {
        let namespace = &pod.metadata.namespace;
        let candidates = self.counts_pods.then(|| snapshot.pods().candidates_in(namespace, &self.selector));
        candidates.into_iter().flatten().filter(move |class| {
            let key = class.key();
            key.namespace() == namespace && !key.is_terminating() && self.selector.matches(key.labels())
        })
    }

    /// Counts the pods that match the constraint of `pod` in each domain, on the `included` nodes or on all nodes.
    pub(super) fn pods_by_domain(
        &self,
        snapshot: &Snapshot,
        pod: &Pod,
        domains: &Arc<Domains>,
        included: Option<&NodeSet>,
    ) -> Vec<i64> {
        let mut counts = vec![0; domains.len()];
        for class in self.counted_classes(snapshot, pod) {
            class.add_to_domains(domains, included, 1, &mut counts);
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
    /// Whether an empty selector counts every pod of the namespace.
    pub(super) counts_with_empty_selector: bool,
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
        let explicit = &pod.spec.topology_spread_constraints;
        let labels = &pod.metadata.labels;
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
            constraint.counts_pods = true;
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
                counts_pods: self.counts_with_empty_selector || !selector.is_empty(),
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
#[derive(Clone)]
pub(super) struct Inclusion {
    /// The pod's node selector and required node affinity, if any.
    required: Option<RequiredNodeAffinity>,
    pod: Arc<Pod>,
    comparison_operators: bool,
}

impl Inclusion {
    pub(super) fn new(pod: &Arc<Pod>, comparison_operators: bool) -> Self {
        let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
        let is_restricted = !pod.spec.node_selector.is_empty()
            || affinity.is_some_and(|affinity| affinity.required.is_some());
        Self {
            required: is_restricted.then(|| RequiredNodeAffinity::of(pod)),
            pod: Arc::clone(pod),
            comparison_operators,
        }
    }

    /// Whether the constraint includes the node.
    pub(super) fn includes(&self, constraint: &Constraint, node: &Node) -> bool {
        let is_admitted = !constraint.honors_affinity
            || self.required.as_ref().is_none_or(|required| required.matches(node));
        is_admitted && (!constraint.honors_taints || self.tolerates(node))
    }

    fn tolerates(&self, node: &Node) -> bool {
        let tolerations = &self.pod.spec.tolerations;
        taints::first_untolerated(&node.spec.taints, tolerations, self.comparison_operators).is_none()
    }

    /// Returns the nodes that the constraint includes and that have all of the `keys`, or `None` if those are all
    /// nodes.
    pub(super) fn nodes(
        &self,
        snapshot: &Snapshot,
        constraint: &Constraint,
        keys: &[Arc<Domains>],
    ) -> Option<NodeSet> {
        let node = |position: usize| snapshot.list()[position].node();
        let all = NodeSet::all(snapshot.num_nodes());
        let mut nodes = all.clone();
        for domains in keys {
            nodes.intersect(domains.labeled());
        }

        if snapshot.evaluation() == Evaluation::PerNode {
            return Some(
                nodes.select(|position| node(position).is_some_and(|node| self.includes(constraint, node))),
            );
        }

        if constraint.honors_affinity
            && let Some(required) = &self.required
        {
            nodes.intersect(&snapshot.labels().matching_required(required));
        }
        if constraint.honors_taints {
            nodes.intersect(
                &snapshot
                    .taint_groups()
                    .select(|position| node(position).is_some_and(|it| self.tolerates(it))),
            );
        }
        (nodes != all).then_some(nodes)
    }
}

impl fmt::Debug for Inclusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inclusion")
            .field("required", &self.required)
            .field("tolerations", &self.pod.spec.tolerations)
            .field("comparison_operators", &self.comparison_operators)
            .finish()
    }
}
