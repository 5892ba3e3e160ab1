//! Rejects new pods, bindings and evictions while a webhook that has to admit them has no serving pod. No webhook is called.

use std::sync::Arc;

use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::Pod;
use schedscope_api::webhooks::{PodRequest, PodWebhook};
use schedscope_api::{NamespacedName, ObjectStore};

use crate::store::denial::Denial;
use crate::store::node_state::is_serving;

/// The admission webhooks that a simulation takes into account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::store) struct Webhooks {
    /// Those with `failurePolicy: Fail` whose backing pods can be identified in the input.
    required: Vec<Arc<PodWebhook>>,
    mutating: Vec<Arc<PodWebhook>>,
}

impl Webhooks {
    pub fn new(inventory: &Inventory) -> Self {
        let is_visible = |service: &NamespacedName| {
            let coverages = ["Service", "Pod"].map(|kind| inventory.coverage(kind));
            coverages.iter().all(|it| **it == Coverage::Present || it.is_complete_in(&service.namespace))
        };
        let all = || inventory.pod_webhooks.values().flatten();
        let required = all().filter(|it| !it.fails_open && it.service.as_ref().is_some_and(is_visible));
        let mutating = all().filter(|it| it.is_mutating() && it.request == PodRequest::Creation);
        Self { required: required.cloned().collect(), mutating: mutating.cloned().collect() }
    }

    /// Whether a webhook may add containers to a pod. An input without any mutating webhook does not show which pods
    /// get them.
    pub fn may_inject_into(&self, objects: &ObjectStore, pod: &Pod) -> bool {
        self.mutating.is_empty()
            || self.mutating.iter().any(|it| it.intercepts(PodRequest::Creation, pod, objects))
    }

    pub fn check(&self, request: PodRequest, objects: &ObjectStore, pod: &Pod) -> Result<(), Denial> {
        for webhook in self.required.iter().filter(|webhook| webhook.intercepts(request, pod, objects)) {
            let Some(key) = &webhook.service else { continue };
            let service = objects.services.get(key);

            // The endpoints of a Service without a selector are not pods.
            let answers = service.is_some_and(|service| {
                service.spec.selector.is_empty()
                    || objects
                        .pods_in(&key.namespace)
                        .any(|pod| service.selects(pod) && is_serving(objects, pod))
            });
            if !answers {
                return Err(Denial::WebhookUnavailable {
                    webhook: Arc::clone(webhook),
                    service: key.clone(),
                });
            }
        }

        Ok(())
    }
}
