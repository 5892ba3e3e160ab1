//! Finds the webhook that did not answer when the API server rejected a pod.

use schedscope_api::inventory::Coverage;
use schedscope_api::objects::ObjectMeta;
use schedscope_api::webhooks::{CONFIGURATIONS, unreachable_webhook};
use schedscope_api::{NamespacedName, Str};

use crate::cluster::ClusterState;

/// An admission webhook that does not answer, with as much about it as the input has.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SilentWebhook {
    /// The webhook's name.
    pub name: Str,
    /// The kind and name of its configuration.
    pub configuration: Option<(&'static str, Str)>,
    /// False if the input has all webhook configurations, and pods no longer need this webhook's answer.
    pub is_required: bool,
    /// Its Service.
    pub service: NamespacedName,
    /// The labels that the Service selects, or `None` if the input lacks it.
    selector: Option<Vec<(Str, Str)>>,
}

impl SilentWebhook {
    /// Returns the webhook that a rejection names, if pods of the cluster serve it.
    pub(super) fn of_rejection(cluster: ClusterState<'_>, message: &str) -> Option<Self> {
        let name = unreachable_webhook(message)?;
        let configured = cluster.inventory.pod_webhooks.values().flatten().find(|it| *it.name == *name);
        let service = configured.and_then(|it| it.service.clone()).or_else(|| service_in(message))?;

        let selector = cluster.objects().services.get(&service).map(|it| &it.spec.selector);
        // The endpoints of a Service without a selector are not pods.
        if selector.is_some_and(|it| it.is_empty()) {
            return None;
        }

        let has_all =
            CONFIGURATIONS.iter().all(|(kind, _)| *cluster.inventory.coverage(kind) == Coverage::Listed);
        Some(Self {
            is_required: configured.map_or(!has_all, |it| !it.fails_open),
            name: name.into(),
            configuration: configured.map(|it| it.configuration.clone()),
            service,
            selector: selector.map(|it| it.iter().map(|(key, value)| (key.clone(), value.clone())).collect()),
        })
    }

    /// Returns whether a pod with this metadata serves the webhook. Without the Service, its name has to show that.
    pub(super) fn is_served_by(&self, pod: &ObjectMeta) -> bool {
        let is_selected = match &self.selector {
            Some(selector) => selector.iter().all(|(key, value)| pod.labels.get(key) == Some(value)),
            None => pod.name.starts_with(&*self.service.name),
        };

        is_selected && pod.namespace == self.service.namespace
    }

    /// Returns whether the input has the Service, and so shows which pods it selects.
    pub(super) const fn has_service(&self) -> bool {
        self.selector.is_some()
    }
}

/// Returns the Service in a URL such as `https://injector.mesh.svc:443/`.
fn service_in(message: &str) -> Option<NamespacedName> {
    let (_, url) = message.split_once("https://")?;
    let (name, namespace) = url.split_once(".svc")?.0.split_once('.')?;
    let is_label = |text: &str| text.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-');

    (is_label(name) && is_label(namespace)).then(|| NamespacedName::new(namespace, name))
}
