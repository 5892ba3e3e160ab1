//! The admission plugins that change where a pod can run: PodNodeSelector and ExtendedResourceToleration.
//!
//! See <https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/>.

use std::collections::BTreeSet;

use schedscope_api::ObjectStore;
use schedscope_api::namespace_selector::NamespaceSelector;
use schedscope_api::objects::{Pod, PodSpec, Toleration};

use crate::store::denial::Denial;

/// Adds the node selector of its namespace to a pod.
pub(super) fn add_namespace_selector(objects: &ObjectStore, pod: &mut Pod) -> Result<(), Denial> {
    let namespace = pod.metadata.namespace.clone();
    let Some(selector) = NamespaceSelector::of(objects, &namespace) else { return Ok(()) };

    for (key, value) in &selector.labels {
        if pod.spec.node_selector.insert(key.clone(), value.clone()).is_some_and(|own| own != *value) {
            return Err(Denial::NamespaceSelectorConflict(namespace));
        }
    }
    Ok(())
}

/// Returns the tolerations that ExtendedResourceToleration gives a pod: one for each extended resource that it requests.
pub(crate) fn extended_resource_tolerations(spec: &PodSpec) -> Vec<Toleration> {
    let requested =
        spec.containers.iter().chain(&spec.init_containers).flat_map(|it| it.resources.requests.keys());
    let extended: BTreeSet<_> =
        requested.filter(|name| name.contains('/') && !name.contains("kubernetes.io/")).collect();

    let toleration = |name: &_| Toleration {
        key: Clone::clone(name),
        operator: "Exists".to_owned(),
        effect: "NoSchedule".to_owned(),
        ..Toleration::default()
    };
    extended.into_iter().map(toleration).collect()
}

pub(super) fn tolerate_extended_resources(spec: &mut PodSpec) {
    for toleration in extended_resource_tolerations(spec) {
        if !spec.tolerations.contains(&toleration) {
            spec.tolerations.push(toleration);
        }
    }
}
