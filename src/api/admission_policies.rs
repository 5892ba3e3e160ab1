//! Which pods the ValidatingAdmissionPolicies of a cluster can deny. Their expressions are not evaluated, and only the
//! names of the fields in them are kept.
//!
//! See <https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/>.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::dump::removed_facts::POLICY_FIELDS;
use crate::manifest::is_pod_field;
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
    /// The names of the fields that a policy's expressions mention. `None` if the input does not show them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fields: Option<BTreeSet<String>>,
}

/// A policy that a binding lets deny a pod.
#[derive(Clone, Copy, Debug)]
pub struct BoundPolicy<'a> {
    /// The policy's name.
    pub name: &'a Str,
    /// The time from which both exist, or `None` if one is handwritten.
    pub since: Option<Time>,
    fields: Option<&'a BTreeSet<String>>,
}

impl BoundPolicy<'_> {
    /// Whether its decision can depend on a field with this name.
    pub fn may_read(&self, field: &str) -> bool {
        self.fields.is_none_or(|fields| fields.contains(field))
    }
}

/// Returns the names of the fields of pods that the expressions of a policy mention, or `None` if that is unknown.
pub(crate) fn mentioned_fields(policy: &Value) -> Option<BTreeSet<String>> {
    let spec = &policy["spec"];
    if !spec["validations"].is_array() {
        // A redacted dump has a pseudonym instead of the names.
        let names = policy["metadata"]["annotations"][POLICY_FIELDS].as_str()?.split_terminator(',');
        return names.map(|name| is_pod_field(name).then(|| name.to_owned())).collect();
    }

    let entries =
        ["matchConditions", "validations", "variables"].into_iter().filter_map(|key| spec[key].as_array());
    let expressions = entries.flatten().filter_map(|entry| entry["expression"].as_str());
    let words = expressions.flat_map(|text| text.split(|c: char| !c.is_ascii_alphanumeric()));
    Some(words.filter(|word| is_pod_field(word)).map(str::to_owned).collect())
}

impl AdmissionPolicies {
    /// Whether there is neither a policy nor a binding.
    pub fn is_empty(&self) -> bool {
        self.policies.is_empty() && self.bindings.is_empty()
    }

    /// Returns the policies that can deny the creation of a pod, once for each binding. `matchConditions` are not
    /// evaluated.
    pub fn for_pod<'a>(
        &'a self,
        pod: &'a Pod,
        objects: &'a ObjectStore,
    ) -> impl Iterator<Item = BoundPolicy<'a>> {
        self.bindings.iter().filter_map(|(name, binding)| {
            let policy = self.policies.get(name)?;
            let selects = |scope: &Scope| scope.selectors.select(PodRequest::Creation, pod, objects);
            let since = policy.created.zip(binding.created).map(|(a, b)| a.max(b));

            (selects(policy) && selects(binding)).then_some(BoundPolicy {
                name,
                since,
                fields: policy.fields.as_ref(),
            })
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
    pub(crate) fn for_pods(
        self,
        name: &str,
        created: Option<Time>,
        fields: Option<BTreeSet<String>>,
    ) -> AdmissionPolicies {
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
        let scope = Scope { selectors, created, fields };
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
