//! Which pods the ValidatingAdmissionPolicies of a cluster can deny. Their expressions are neither read nor evaluated.
//!
//! See <https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/>.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::objects::{LabelSelector, Pod, nullable};
use crate::webhooks::{CONFIGURATIONS, PodRequest, Rule, Selectors};
use crate::{ObjectStore, Str, Time};

/// The kind and the resource of a policy.
pub(crate) const POLICY: (&str, &str) = ("ValidatingAdmissionPolicy", "validatingadmissionpolicies");
/// The kind and the resource of a binding, without which a policy has no effect.
pub(crate) const BINDING: (&str, &str) =
    ("ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings");
/// The kinds and resources that add rules to admission: those of webhooks, and those of policies.
pub const ADMISSION_KINDS: [(&str, &str); 4] = [CONFIGURATIONS[0], CONFIGURATIONS[1], POLICY, BINDING];

/// The policies for new pods, and the bindings that deny requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AdmissionPolicies {
    policies: BTreeMap<Str, Scope>,
    /// Each with the name of its policy.
    bindings: Vec<(Str, Scope)>,
}

/// The pods that a policy or a binding applies to, and since when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Scope {
    selectors: Selectors,
    created: Option<Time>,
}

impl AdmissionPolicies {
    /// Whether there is neither a policy nor a binding.
    pub fn is_empty(&self) -> bool {
        self.policies.is_empty() && self.bindings.is_empty()
    }

    /// Returns the policies that can deny the creation of a pod, once for each binding. The time is that from which both
    /// exist, or `None` if one is handwritten. `matchConditions` are not evaluated.
    pub fn for_pod<'a>(
        &'a self,
        pod: &'a Pod,
        objects: &'a ObjectStore,
    ) -> impl Iterator<Item = (&'a Str, Option<Time>)> {
        self.bindings.iter().filter_map(|(name, binding)| {
            let policy = self.policies.get(name)?;
            let selects = |scope: &Scope| scope.selectors.select(PodRequest::Creation, pod, objects);
            let since = policy.created.zip(binding.created).map(|(a, b)| a.max(b));

            (selects(policy) && selects(binding)).then_some((name, since))
        })
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.policies.extend(other.policies);
        self.bindings.extend(other.bindings);
    }
}

/// A policy or a binding.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct PolicyObject {
    spec: Spec,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spec {
    #[serde(alias = "matchResources")]
    match_constraints: Option<MatchResources>,
    policy_name: Option<Str>,
    #[serde(deserialize_with = "nullable")]
    validation_actions: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct MatchResources {
    namespace_selector: Option<LabelSelector>,
    object_selector: Option<LabelSelector>,
    #[serde(deserialize_with = "nullable")]
    resource_rules: Vec<Rule>,
    #[serde(deserialize_with = "nullable")]
    exclude_resource_rules: Vec<Rule>,
}

impl PolicyObject {
    /// Converts a policy or a binding to `AdmissionPolicies` with that one entry. The result is empty if the object
    /// cannot deny the creation of a pod.
    pub(crate) fn for_pods(self, name: &str, created: Option<Time>) -> AdmissionPolicies {
        let Spec { match_constraints, policy_name, validation_actions } = self.spec;
        let matching = match_constraints.unwrap_or_default();
        let has_pods = |rules: &[Rule]| rules.iter().any(|rule| rule.matches(PodRequest::Creation));

        // A binding without rules leaves the choice of resources to its policy.
        let is_unrestricted = policy_name.is_some() && matching.resource_rules.is_empty();
        let is_for_pods = is_unrestricted || has_pods(&matching.resource_rules);
        let mut found = AdmissionPolicies::default();
        if !is_for_pods || has_pods(&matching.exclude_resource_rules) {
            return found;
        }

        let selectors = Selectors::new(matching.namespace_selector, matching.object_selector);
        let scope = Scope { selectors, created };
        match policy_name {
            None => _ = found.policies.insert(name.into(), scope),
            Some(policy) if validation_actions.iter().any(|it| it == "Deny") => {
                found.bindings.push((policy, scope));
            }
            Some(_) => {}
        }
        found
    }
}
