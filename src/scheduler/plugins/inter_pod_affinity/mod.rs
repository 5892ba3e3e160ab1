//! InterPodAffinity: filters and scores nodes by the pod affinity and anti-affinity of the incoming and
//! existing pods.
//!
//! Follows `plugins/interpodaffinity`. A term selects pods by label selector and namespaces, and defines a
//! topology by a node label key. Nodes with the same label value are in the same domain.
//!
//! - Required affinity: every term's domain must have a pod that matches *all* terms. If no pod in the
//!   cluster matches, a pod that matches its own terms is allowed as the first.
//! - Required anti-affinity: no term's domain may have a pod that matches that term. This is symmetric: the
//!   terms of existing pods also apply to the incoming pod.
//! - Preferred terms add to or subtract from a node's score, also symmetrically. The required affinity of
//!   existing pods counts as a preference with the weight `hardPodAffinityWeight`.
//!
//! `matchLabelKeys` is not evaluated here, because the API server has already merged it into the label
//! selector.

mod about;
mod counts;
mod explain;
mod filtering;
mod hints;
mod scoring;
#[cfg(test)]
mod tests;

pub use explain::{AffinityOnNode, PodsInDomain};
pub use filtering::explain_affinity;
pub use scoring::explain_affinity_score;

use super::helper::hints::PlacedPods;
use super::helper::signers;
use super::names;
use crate::config::plugin_args::InterPodAffinityArgs;
use crate::config::{Behavior, FeatureGates};
use crate::framework::{
    AffinityTerm, Code, EnqueueExtensions, ExplainPlugin, FilterPlugin, Plugin, PreFilterPlugin,
    PreScorePlugin, Reason, ReasonCode, ScorePlugin, SignFragment, SignPlugin, Status,
};
use schedscope_api::objects::{Labels, Pod};
use schedscope_api::{NamespacedName, ObjectStore, Str};

const REASON_EXISTING_ANTI_AFFINITY: Reason = Reason::fixed(
    ReasonCode::ExistingPodsAntiAffinity,
    "node(s) didn't satisfy existing pods anti-affinity rules",
);
const REASON_AFFINITY: Reason =
    Reason::fixed(ReasonCode::PodAffinity, "node(s) didn't match pod affinity rules");
const REASON_ANTI_AFFINITY: Reason =
    Reason::fixed(ReasonCode::PodAntiAffinity, "node(s) didn't match pod anti-affinity rules");

/// Filters and scores nodes by the pods in their topology domains.
#[derive(Clone, Debug)]
pub struct InterPodAffinity {
    args: InterPodAffinityArgs,
    /// Whether the incoming pod's namespace selectors are dropped once they are resolved to names.
    drops_namespace_selectors: bool,
    /// Whether one matching anti-affinity term is enough for the queueing hint.
    hints_on_any_term: bool,
    /// Whether the queueing hint reads the labels of namespaces.
    hints_with_namespaces: bool,
    placed_pods: PlacedPods,
    // Created once, because Filter returns one of these for most nodes.
    existing_anti_affinity: Status,
    affinity: Status,
    anti_affinity: Status,
}

impl InterPodAffinity {
    /// Creates the plugin with the given arguments.
    pub fn new(args: InterPodAffinityArgs, gates: &FeatureGates) -> Self {
        let named = |code, reason| Status::new(code, reason).with_plugin(names::INTER_POD_AFFINITY);
        Self {
            args,
            drops_namespace_selectors: gates.has(Behavior::NamespaceSelectorFix),
            hints_on_any_term: gates.has(Behavior::AnyAntiAffinityTermHint),
            hints_with_namespaces: gates.has(Behavior::NamespaceSelectorHints),
            placed_pods: PlacedPods::of(gates),
            existing_anti_affinity: named(Code::Unschedulable, REASON_EXISTING_ANTI_AFFINITY),
            affinity: named(Code::UnschedulableAndUnresolvable, REASON_AFFINITY),
            anti_affinity: named(Code::Unschedulable, REASON_ANTI_AFFINITY),
        }
    }

    /// Resolves the namespace selector of a term of the incoming pod.
    fn resolve(&self, term: &AffinityTerm, objects: &ObjectStore) -> AffinityTerm {
        term.clone().with_selected_namespaces(objects, self.drops_namespace_selectors)
    }
}

impl Plugin for InterPodAffinity {
    fn name(&self) -> &'static str {
        names::INTER_POD_AFFINITY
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

impl SignPlugin for InterPodAffinity {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        let affinity = pod.spec.affinity.as_ref();
        if affinity.is_some_and(|a| a.pod_affinity.is_some() || a.pod_anti_affinity.is_some()) {
            return Err(Status::unschedulable("pods with InterPodAffinity are not signable"));
        }
        // The terms of existing pods match against the pod's labels.
        if self.args.ignore_preferred_terms_of_existing_pods {
            return Ok(Vec::new());
        }
        Ok(vec![signers::fragment(signers::LABELS, &pod.metadata.labels)?])
    }
}

/// Returns the labels of a namespace. Empty if the namespace is unknown.
fn namespace_labels(objects: &ObjectStore, namespace: &Str) -> Labels {
    let namespace = objects.namespaces.get(&NamespacedName::cluster(namespace.clone()));
    namespace.map(|namespace| namespace.metadata.labels.clone()).unwrap_or_default()
}

/// Whether a pod with this namespace and these labels matches all terms. False if there are no terms.
/// Namespace selectors are evaluated against empty namespace labels.
fn matches_all_terms(terms: &[AffinityTerm], namespace: &str, labels: &Labels) -> bool {
    !terms.is_empty() && terms.iter().all(|term| term.matches(namespace, labels, &Labels::new()))
}
