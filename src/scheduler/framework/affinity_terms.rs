//! Pod affinity and anti-affinity terms, parsed once when the pod is added.
//!
//! Follows `AffinityTerm` in `staging/src/k8s.io/kube-scheduler/framework/types.go` and `PodInfo.Update` in
//! `pkg/scheduler/framework/types.go`. `matchLabelKeys` is ignored because the API server merges it into the
//! selector when the pod is created.

use std::collections::BTreeSet;

use schedscope_api::objects::{Labels, Pod, PodAffinity, PodAffinityTerm, WeightedPodAffinityTerm};
use schedscope_api::selector::SelectorError;
use schedscope_api::{ObjectStore, Selector, Str};

/// A parsed affinity term: the pods that it selects and its topology key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AffinityTerm {
    namespaces: BTreeSet<Str>,
    namespace_selector: Selector,
    selector: Selector,
    topology_key: Str,
}

impl AffinityTerm {
    /// Parses a term of a pod in `namespace`, which is the default if the term selects no namespaces.
    ///
    /// # Errors
    /// Returns an error if the label selector or the namespace selector is invalid.
    pub fn new(namespace: &Str, term: &PodAffinityTerm) -> Result<Self, SelectorError> {
        let selector = Selector::from_label_selector(term.label_selector.as_ref())?;
        let namespaces = if term.namespaces.is_empty() && term.namespace_selector.is_none() {
            BTreeSet::from([namespace.clone()])
        } else {
            term.namespaces.iter().map(|name| Str::from(name.as_str())).collect()
        };
        let namespace_selector = Selector::from_label_selector(term.namespace_selector.as_ref())?;
        Ok(Self { namespaces, namespace_selector, selector, topology_key: Str::from(&*term.topology_key) })
    }

    /// Returns the node label whose value identifies the topology domain.
    pub const fn topology_key(&self) -> &Str {
        &self.topology_key
    }

    /// Returns the label selector.
    pub const fn selector(&self) -> &Selector {
        &self.selector
    }

    /// Returns the namespaces to which the term is restricted, or `None` if it has a namespace selector.
    pub fn only_namespaces(&self) -> Option<&BTreeSet<Str>> {
        self.namespace_selector.is_nothing().then_some(&self.namespaces)
    }

    /// Returns whether the term matches a pod with `labels` in `namespace`, whose own labels are
    /// `namespace_labels`.
    pub fn matches(&self, namespace: &str, labels: &Labels, namespace_labels: &Labels) -> bool {
        (self.namespaces.contains(namespace) || self.namespace_selector.matches(namespace_labels))
            && self.selector.matches(labels)
    }

    /// Returns whether only the labels of its namespace can tell whether the term matches a pod.
    pub(crate) fn depends_on_namespace_labels(&self, pod: &Pod) -> bool {
        !self.namespace_selector.is_empty()
            && !self.namespace_selector.is_nothing()
            && !self.namespaces.contains(&pod.metadata.namespace)
            && self.selector.matches(&pod.metadata.labels)
    }

    /// Adds the namespaces that the namespace selector matches (`mergeAffinityTermNamespacesIfNotEmpty`).
    ///
    /// Unless `drops_selector` is set, the selector is kept. kube-scheduler later evaluates it against empty labels,
    /// so a selector that requires a label to be missing then matches every namespace.
    #[must_use]
    pub fn with_selected_namespaces(mut self, objects: &ObjectStore, drops_selector: bool) -> Self {
        if !self.namespace_selector.is_empty() && !self.namespace_selector.is_nothing() {
            let selected = objects
                .namespaces
                .values()
                .filter(|namespace| self.namespace_selector.matches(&namespace.metadata.labels));
            self.namespaces.extend(selected.map(|namespace| namespace.metadata.name.clone()));
            if drops_selector {
                self.namespace_selector = Selector::nothing();
            }
        }
        self
    }
}

/// A preferred term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WeightedAffinityTerm {
    /// The term.
    pub term: AffinityTerm,
    /// The weight, from 1 to 100.
    pub weight: i32,
}

/// All affinity terms of a pod. A list is empty if any of its terms fails to parse.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct PodAffinityTerms {
    /// The pods that must be in the same domain.
    pub required_affinity: Vec<AffinityTerm>,
    /// The pods that must not be in the same domain.
    pub required_anti_affinity: Vec<AffinityTerm>,
    /// The pods that should be in the same domain.
    pub preferred_affinity: Vec<WeightedAffinityTerm>,
    /// The pods that should not be in the same domain.
    pub preferred_anti_affinity: Vec<WeightedAffinityTerm>,
    /// All parse errors in one message.
    pub error: Option<String>,
}

impl PodAffinityTerms {
    /// Parses the terms of a pod. Returns `None` if it has neither pod affinity nor pod anti-affinity.
    pub fn of(pod: &Pod) -> Option<Self> {
        let affinity = pod.spec.affinity.as_ref()?;
        if affinity.pod_affinity.is_none() && affinity.pod_anti_affinity.is_none() {
            return None;
        }

        let namespace = &pod.metadata.namespace;
        let mut errors = Vec::new();
        let none = PodAffinity::default();
        let anti_affinity = affinity.pod_anti_affinity.as_ref().unwrap_or(&none);
        let affinity = affinity.pod_affinity.as_ref().unwrap_or(&none);

        // Errors are reported for the required lists first, then for the preferred ones.
        let mut terms = Self::default();
        let parsed = required(namespace, &affinity.required);
        terms.required_affinity = or_record_error(parsed, "requiredAffinityTerms", &mut errors);
        let parsed = required(namespace, &anti_affinity.required);
        terms.required_anti_affinity = or_record_error(parsed, "requiredAntiAffinityTerms", &mut errors);
        let parsed = preferred(namespace, &affinity.preferred);
        terms.preferred_affinity = or_record_error(parsed, "preferredAffinityTerms", &mut errors);
        let parsed = preferred(namespace, &anti_affinity.preferred);
        terms.preferred_anti_affinity = or_record_error(parsed, "preferredAntiAffinityTerms", &mut errors);

        terms.error = match errors.as_slice() {
            [] => None,
            [only] => Some(only.clone()),
            several => Some(format!("[{}]", several.join(", "))),
        };
        Some(terms)
    }

    /// Iterates over the terms of all four lists.
    pub fn iter(&self) -> impl Iterator<Item = &AffinityTerm> {
        let preferred = self.preferred_affinity.iter().chain(&self.preferred_anti_affinity);
        let required = self.required_affinity.iter().chain(&self.required_anti_affinity);
        required.chain(preferred.map(|weighted| &weighted.term))
    }

    /// Parses only the required affinity and anti-affinity terms of a pod (`GetAffinityTerms`).
    ///
    /// # Errors
    /// Returns an error if a term cannot be parsed.
    pub fn required_of(pod: &Pod) -> Result<(Vec<AffinityTerm>, Vec<AffinityTerm>), SelectorError> {
        let parsed = |affinity: Option<&PodAffinity>| {
            affinity.map_or(Ok(Vec::new()), |affinity| required(&pod.metadata.namespace, &affinity.required))
        };
        let affinity = pod.spec.affinity.as_ref();
        Ok((
            parsed(affinity.and_then(|affinity| affinity.pod_affinity.as_ref()))?,
            parsed(affinity.and_then(|affinity| affinity.pod_anti_affinity.as_ref()))?,
        ))
    }
}

fn required(namespace: &Str, terms: &[PodAffinityTerm]) -> Result<Vec<AffinityTerm>, SelectorError> {
    terms.iter().map(|term| AffinityTerm::new(namespace, term)).collect()
}

fn preferred(
    namespace: &Str,
    terms: &[WeightedPodAffinityTerm],
) -> Result<Vec<WeightedAffinityTerm>, SelectorError> {
    let parse = |weighted: &WeightedPodAffinityTerm| {
        let term = AffinityTerm::new(namespace, &weighted.pod_affinity_term)?;
        Ok(WeightedAffinityTerm { term, weight: weighted.weight })
    };
    terms.iter().map(parse).collect()
}

fn or_record_error<T>(parsed: Result<Vec<T>, SelectorError>, list: &str, errors: &mut Vec<String>) -> Vec<T> {
    parsed.unwrap_or_else(|error| {
        errors.push(format!("{list}: {error}"));
        Vec::new()
    })
}

#[cfg(test)]
mod tests {

    use super::*;
    use schedscope_api::objects::Namespace;

    fn labels(pairs: &[(&str, &str)]) -> Labels {
        pairs.iter().map(|(key, value)| (Str::from(*key), Str::from(*value))).collect()
    }

    fn term(yaml: &str) -> AffinityTerm {
        AffinityTerm::new(&Str::from("ns"), &serde_saphyr::from_str(yaml).unwrap()).unwrap()
    }

    #[test]
    fn term_without_namespaces_matches_the_pods_own_namespace() {
        let term = term("{topologyKey: zone, labelSelector: {matchLabels: {app: web}}}");
        let web = labels(&[("app", "web")]);
        assert!(term.matches("ns", &web, &Labels::new()));
        assert!(!term.matches("other", &web, &Labels::new()));
        assert!(!term.matches("ns", &labels(&[("app", "db")]), &Labels::new()));
    }

    #[test]
    fn missing_label_selector_matches_no_pod_and_empty_one_matches_all() {
        assert!(!term("{topologyKey: zone}").matches("ns", &Labels::new(), &Labels::new()));
        assert!(term("{topologyKey: zone, labelSelector: {}}").matches("ns", &Labels::new(), &Labels::new()));
    }

    #[test]
    fn namespaces_are_named_or_selected() {
        let term = term(
            "{topologyKey: zone, labelSelector: {}, namespaces: [a], namespaceSelector: {matchLabels: {team: x}}}",
        );
        let none = Labels::new();
        assert!(term.matches("a", &none, &none));
        assert!(term.matches("b", &none, &labels(&[("team", "x")])));
        assert!(!term.matches("ns", &none, &none), "the pod's own namespace is only the default");
        let mut objects = ObjectStore::default();
        let mut selected = Namespace::default();
        selected.metadata.name = Str::from("b");
        selected.metadata.labels = labels(&[("team", "x")]);
        objects.insert(selected.into());
        assert!(term.with_selected_namespaces(&objects, false).matches("b", &none, &none));
    }

    #[test]
    fn a_list_with_a_term_that_cannot_be_parsed_is_empty() {
        let pod: Pod = serde_saphyr::from_str(
            "{spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
               {topologyKey: a, labelSelector: {}},
               {topologyKey: b, labelSelector: {matchExpressions: [{key: k, operator: Near}]}}]},
             podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
               {topologyKey: c, labelSelector: {matchExpressions: [{key: k, operator: Far}]}}]}}}}",
        )
        .unwrap();
        let terms = PodAffinityTerms::of(&pod).unwrap();
        assert!(terms.required_affinity.is_empty());
        assert_eq!(
            terms.error.as_deref(),
            Some(
                "[requiredAffinityTerms: \"Near\" is not a valid label selector operator, \
                 requiredAntiAffinityTerms: \"Far\" is not a valid label selector operator]"
            )
        );
        assert_eq!(PodAffinityTerms::of(&Pod::default()), None);
    }
}
