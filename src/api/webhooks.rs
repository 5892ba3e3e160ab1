//! The admission webhooks that decide whether a pod is created, bound or evicted.
//!
//! See <https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/>.

use std::sync::Arc;

use serde::de::{Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize};

use crate::objects::{LabelSelector, Labels, Pod, nullable};
use crate::{NamespacedName, ObjectStore, Selector, Str, Time};

/// The API version of [`CONFIGURATIONS`].
pub const API_VERSION: &str = "admissionregistration.k8s.io/v1";
/// The kinds and resources that configure webhooks.
pub const CONFIGURATIONS: [(&str, &str); 2] = [
    ("MutatingWebhookConfiguration", "mutatingwebhookconfigurations"),
    ("ValidatingWebhookConfiguration", "validatingwebhookconfigurations"),
];
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// A request about a pod for which the API server calls webhooks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PodRequest {
    /// `CREATE` of `pods`.
    #[default]
    Creation,
    /// `CREATE` of `pods/eviction`.
    Eviction,
    /// `CREATE` of `pods/binding`.
    Binding,
}

impl PodRequest {
    /// Returns the entries of a rule's `resources` that match the request. A single `*` matches no subresource.
    const fn resources(self) -> [&'static str; 4] {
        match self {
            Self::Creation => ["pods", "*", "pods/*", "*/*"],
            Self::Eviction => ["pods/eviction", "*/eviction", "pods/*", "*/*"],
            Self::Binding => ["pods/binding", "*/binding", "pods/*", "*/*"],
        }
    }
}

/// A webhook that is called for one kind of request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodWebhook {
    /// The kind and name of its configuration.
    #[serde(deserialize_with = "known_configuration")]
    pub configuration: (&'static str, Str),
    /// Its name in that configuration.
    pub name: Str,
    /// What it is called for.
    #[serde(default)]
    pub request: PodRequest,
    /// Whether it has `failurePolicy: Ignore`, so that the request succeeds if it does not answer.
    #[serde(default)]
    pub fails_open: bool,
    /// Its Service, or `None` if it is called by URL.
    pub service: Option<NamespacedName>,
    /// Whether `matchConditions` may exempt a pod that the selectors match.
    pub has_match_conditions: bool,
    /// Whether it is called for resources of any kind, as that of a policy engine is.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_for_all_resources: bool,
    /// When its configuration was created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<Time>,
    #[serde(flatten)]
    selectors: Selectors,
}

/// The labels that a request's namespace and object need for a webhook or a policy to apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Selectors {
    namespace_selector: LabelSelector,
    object_selector: LabelSelector,
}

impl Selectors {
    pub(crate) fn new(namespace: Option<LabelSelector>, object: Option<LabelSelector>) -> Self {
        Self {
            namespace_selector: namespace.unwrap_or_default(),
            object_selector: object.unwrap_or_default(),
        }
    }

    pub(crate) fn select(&self, request: PodRequest, pod: &Pod, objects: &ObjectStore) -> bool {
        let namespace = &pod.metadata.namespace;
        let object = objects.namespaces.get(&NamespacedName::cluster(namespace.clone()));
        let mut labels = object.map(|it| it.metadata.labels.clone()).unwrap_or_default();
        labels.insert(NAME_LABEL.into(), namespace.clone());

        // kubectl gives an Eviction no labels, and kube-scheduler gives none to a Binding.
        let object_labels = match request {
            PodRequest::Creation => &pod.metadata.labels,
            PodRequest::Eviction | PodRequest::Binding => &Labels::default(),
        };

        let matches = |selector, labels: &Labels| {
            Selector::from_label_selector(Some(selector)).is_ok_and(|selector| selector.matches(labels))
        };
        matches(&self.namespace_selector, &labels) && matches(&self.object_selector, object_labels)
    }
}

impl PodWebhook {
    /// Whether it is called for a request about a pod. `matchConditions` are not evaluated.
    pub fn intercepts(&self, request: PodRequest, pod: &Pod, objects: &ObjectStore) -> bool {
        request == self.request && self.selectors.select(request, pod, objects)
    }

    /// Whether it changes objects, as one that injects a sidecar does. Otherwise it only allows or denies them.
    pub fn is_mutating(&self) -> bool {
        self.configuration.0 == CONFIGURATIONS[0].0
    }
}

fn known_configuration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(&'static str, Str), D::Error> {
    let (kind, name) = <(String, Str)>::deserialize(deserializer)?;
    match CONFIGURATIONS.into_iter().find(|(known, _)| *known == kind) {
        Some((kind, _)) => Ok((kind, name)),
        None => Err(D::Error::custom(format_args!("{kind:?} does not configure webhooks"))),
    }
}

/// Returns the name of the webhook that did not answer, according to an error of the API server.
pub fn unreachable_webhook(message: &str) -> Option<&str> {
    let (_, rest) = message.split_once("failed calling webhook \"")?;
    Some(rest.split_once('"')?.0)
}

/// An object of one of the [`CONFIGURATIONS`].
#[derive(Deserialize)]
pub(crate) struct Configuration {
    webhooks: Option<Vec<Webhook>>,
}

impl Configuration {
    pub(crate) fn for_pods(
        self,
        kind: &'static str,
        name: &str,
        created: Option<Time>,
    ) -> Vec<Arc<PodWebhook>> {
        let mut found = Vec::new();
        for webhook in self.webhooks.iter().flatten() {
            for request in [PodRequest::Creation, PodRequest::Eviction, PodRequest::Binding] {
                found.extend(webhook.for_request(request, (kind, name.into()), created).map(Arc::new));
            }
        }
        found
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Webhook {
    name: Str,
    client_config: ClientConfig,
    #[serde(deserialize_with = "nullable")]
    rules: Vec<Rule>,
    failure_policy: Option<String>,
    namespace_selector: Option<LabelSelector>,
    object_selector: Option<LabelSelector>,
    #[serde(deserialize_with = "nullable")]
    match_conditions: Vec<IgnoredAny>,
}

#[derive(Default, Deserialize)]
struct ClientConfig {
    service: Option<ServiceReference>,
}

#[derive(Deserialize)]
struct ServiceReference {
    namespace: Str,
    name: Str,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Rule {
    api_groups: Vec<String>,
    api_versions: Vec<String>,
    operations: Vec<String>,
    resources: Vec<String>,
    scope: Option<String>,
}

impl Rule {
    pub(crate) fn matches(&self, request: PodRequest) -> bool {
        let has = |list: &[String], values: &[&str]| list.iter().any(|it| values.contains(&it.as_str()));

        has(&self.api_groups, &["", "*"])
            && has(&self.api_versions, &["v1", "*"])
            && has(&self.operations, &["CREATE", "*"])
            && has(&self.resources, &request.resources())
            && self.scope.as_deref() != Some("Cluster")
    }
}

impl Webhook {
    fn for_request(
        &self,
        request: PodRequest,
        configuration: (&'static str, Str),
        created: Option<Time>,
    ) -> Option<PodWebhook> {
        if !self.rules.iter().any(|rule| rule.matches(request)) {
            return None;
        }

        let mut resources = self.rules.iter().flat_map(|rule| &rule.resources);
        let service = self.client_config.service.as_ref();
        Some(PodWebhook {
            configuration,
            name: self.name.clone(),
            request,
            fails_open: self.failure_policy.as_deref() == Some("Ignore"),
            service: service.map(|it| NamespacedName::new(it.namespace.clone(), it.name.clone())),
            has_match_conditions: !self.match_conditions.is_empty(),
            is_for_all_resources: resources.any(|it| it == "*" || it == "*/*"),
            created,
            selectors: Selectors::new(self.namespace_selector.clone(), self.object_selector.clone()),
        })
    }
}
