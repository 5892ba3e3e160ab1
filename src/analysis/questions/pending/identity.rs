//! Recognizes the Pending pods that have the same diagnosis.

use std::collections::BTreeMap;

use schedscope_api::ObjectStore;
use schedscope_api::objects::Pod;

/// The labels and annotations that controllers set to a different value for each pod.
const PER_POD_KEYS: [&str; 3] = [
    "apps.kubernetes.io/pod-index",
    "batch.kubernetes.io/job-completion-index",
    "statefulset.kubernetes.io/pod-name",
];
/// The volume sources that no plugin reads. The name of the service account's volume differs for each pod.
const IGNORED_VOLUMES: [&str; 5] = ["configMap", "downwardAPI", "emptyDir", "projected", "secret"];

/// Assigns the same number to pods that every plugin treats alike.
pub(super) struct Identities {
    /// The keys of [`PER_POD_KEYS`] that Pending pods have and no pod selects by.
    ignored_keys: Vec<&'static str>,
    numbers: BTreeMap<String, usize>,
}

impl Identities {
    pub(super) fn new(objects: &ObjectStore) -> Self {
        let mut ignored_keys = PER_POD_KEYS.to_vec();
        let has_key = |pod: &Pod, key: &str| {
            pod.metadata.labels.contains_key(key) || pod.metadata.annotations.contains_key(key)
        };
        ignored_keys.retain(|key| objects.pods.unassigned().values().any(|pod| has_key(pod, key)));

        for pod in objects.pods.values() {
            if ignored_keys.is_empty() {
                break;
            }

            let affinity =
                pod.spec.affinity.iter().flat_map(|it| it.pod_affinity.iter().chain(&it.pod_anti_affinity));
            let terms =
                affinity.flat_map(|it| &it.required).map(|it| (&it.label_selector, &it.match_label_keys));
            let constraints = pod.spec.topology_spread_constraints.iter();
            for (selector, keys) in
                terms.chain(constraints.map(|it| (&it.label_selector, &it.match_label_keys)))
            {
                ignored_keys.retain(|key| {
                    !keys.iter().any(|it| it == key)
                        && selector.as_ref().is_none_or(|selector| {
                            !selector.match_labels.contains_key(*key)
                                && !selector.match_expressions.iter().any(|it| it.key == *key)
                        })
                });
            }
        }

        Self { ignored_keys, numbers: BTreeMap::new() }
    }

    /// Returns the number of an unbound pod.
    pub(super) fn of(&mut self, pod: &Pod) -> usize {
        let mut essence = Pod { spec: pod.spec.clone(), ..Pod::default() };
        essence
            .spec
            .volumes
            .retain(|volume| !IGNORED_VOLUMES.iter().any(|source| volume.contains_key(source)));

        let from = &pod.metadata;
        let to = &mut essence.metadata;
        to.namespace = from.namespace.clone();
        to.owner_references.clone_from(&from.owner_references);
        to.labels.clone_from(&from.labels);
        to.annotations.clone_from(&from.annotations);
        for key in &self.ignored_keys {
            to.labels.remove(*key);
            to.annotations.remove(*key);
        }

        // Generated claims and a nomination belong to one pod.
        let is_unique = pod.spec.volumes.iter().any(|volume| volume.contains_key("ephemeral"))
            || pod.spec.resource_claims.iter().any(|claim| claim.resource_claim_name.is_none())
            || !pod.status.nominated_node_name.is_empty();
        if is_unique {
            to.name = from.name.clone();
        }

        let is_attempted = pod.condition("PodScheduled").is_some();
        let next = self.numbers.len();
        *self.numbers.entry(format!("{is_attempted} {essence:?}")).or_insert(next)
    }
}
