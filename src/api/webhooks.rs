//! The admission webhooks without which no pod is created.
//!
//! See <https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/>.

use std::sync::Arc;

use serde::de::{Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize};

use crate::objects::{LabelSelector, Labels, Pod, nullable};
use crate::{NamespacedName, ObjectStore, Selector, Str};

/// The API version of [`CONFIGURATIONS`].
pub const API_VERSION: &str = "admissionregistration.k8s.io/v1";
/// The kinds and resources that configure webhooks.
pub const CONFIGURATIONS: [(&str, &str); 2] = [
    ("MutatingWebhookConfiguration", "mutatingwebhookconfigurations"),
    ("ValidatingWebhookConfiguration", "validatingwebhookconfigurations"),
];
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// A webhook that is called for new pods, and whose `failurePolicy` rejects them if it does not answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodWebhook {
    /// The kind and name of its configuration.
    #[serde(deserialize_with = "known_configuration")]
    pub configuration: (&'static str, Str),
    /// Its name in that configuration.
    pub name: Str,
    /// Its Service, or `None` if it is called by URL.
    pub service: Option<NamespacedName>,
    /// Whether `matchConditions` may exempt a pod that the selectors match.
    pub has_match_conditions: bool,
    namespace_selector: LabelSelector,
    object_selector: LabelSelector,
}

impl PodWebhook {
    /// Whether the selectors match a pod. `matchConditions` are not evaluated.
    pub fn selects(&self, pod: &Pod, objects: &ObjectStore) -> bool {
        let namespace = &pod.metadata.namespace;
        let object = objects.namespaces.get(&NamespacedName::cluster(namespace.clone()));
        let mut labels = object.map(|it| it.metadata.labels.clone()).unwrap_or_default();
        labels.insert(NAME_LABEL.into(), namespace.clone());
        let matches = |selector, labels: &Labels| {
            Selector::from_label_selector(Some(selector)).is_ok_and(|selector| selector.matches(labels))
        };
        matches(&self.namespace_selector, &labels) && matches(&self.object_selector, &pod.metadata.labels)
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
    pub(crate) fn for_pods(self, kind: &'static str, name: &str) -> Vec<Arc<PodWebhook>> {
        let webhooks = self.webhooks.into_iter().flatten();
        webhooks.filter_map(|webhook| webhook.for_pods((kind, name.into()))).map(Arc::new).collect()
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
struct Rule {
    api_groups: Vec<String>,
    api_versions: Vec<String>,
    operations: Vec<String>,
    resources: Vec<String>,
    scope: Option<String>,
}

impl Rule {
    fn matches_new_pods(&self) -> bool {
        let has = |list: &[String], values: &[&str]| {
            list.iter().any(|it| it == "*" || values.contains(&it.as_str()))
        };
        has(&self.api_groups, &[""])
            && has(&self.api_versions, &["v1"])
            && has(&self.operations, &["CREATE"])
            && has(&self.resources, &["pods", "pods/*", "*/*"])
            && self.scope.as_deref() != Some("Cluster")
    }
}

impl Webhook {
    /// Returns `None` if pods are created without the webhook.
    fn for_pods(self, configuration: (&'static str, Str)) -> Option<PodWebhook> {
        let is_required =
            self.failure_policy.as_deref() != Some("Ignore") && self.rules.iter().any(Rule::matches_new_pods);
        is_required.then(|| PodWebhook {
            configuration,
            name: self.name,
            service: self.client_config.service.map(|it| NamespacedName::new(it.namespace, it.name)),
            has_match_conditions: !self.match_conditions.is_empty(),
            namespace_selector: self.namespace_selector.unwrap_or_default(),
            object_selector: self.object_selector.unwrap_or_default(),
        })
    }
}
