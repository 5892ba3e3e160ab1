//! Finds the objects that an object references or is referenced by, for display next to it.

use std::sync::Arc;

use schedscope_api::objects::{Pod, ResourceClaim, ResourceSlice};
use schedscope_api::selector::Selector;
use schedscope_api::store::{Kind, Object, ObjectStore};
use schedscope_api::{NamespacedName, Str};

const RELATED_MAX: usize = 200;

/// Returns a store with the object and its related objects, or `None` if the object does not exist.
pub fn related(store: &ObjectStore, kind: Kind, key: &NamespacedName) -> Option<ObjectStore> {
    let object = store.get(kind, key)?;
    let mut found = ObjectStore::default();
    let in_namespace = |pod: &Pod| pod.metadata.namespace == key.namespace;
    let mut add = |kind: Kind, key: NamespacedName| {
        if let Some(object) = store.get(kind, &key) {
            found.insert(object);
        }
    };

    match &object {
        Object::PersistentVolumeClaim(claim) => {
            add(Kind::PersistentVolume, NamespacedName::cluster(claim.spec.volume_name.clone()));
            add(Kind::StorageClass, NamespacedName::cluster(Str::from(claim.class())));
            add_all(&mut found, &store.pods, |pod| {
                in_namespace(pod) && pod.claim_names().any(|name| *name == *key.name)
            });
        }
        Object::PersistentVolume(volume) => {
            add(Kind::StorageClass, NamespacedName::cluster(volume.class().clone()));
            if let Some(claim) = &volume.spec.claim_ref {
                add(Kind::PersistentVolumeClaim, claim.key());
            }
        }
        Object::StorageClass(class) => {
            add(Kind::CSIDriver, NamespacedName::cluster(class.provisioner.clone()));
            add_all(&mut found, &store.persistent_volume_claims, |claim| *claim.class() == *key.name);
            add_all(&mut found, &store.persistent_volumes, |volume| *volume.class() == key.name);
            add_all(&mut found, &store.csi_storage_capacities, |capacity| {
                capacity.storage_class_name == key.name
            });
        }
        Object::CSIDriver(_) => {
            add_all(&mut found, &store.storage_classes, |class| class.provisioner == key.name)
        }
        Object::ResourceClaim(claim) => {
            for class in device_classes(claim) {
                add(Kind::DeviceClass, NamespacedName::cluster(class.clone()));
            }
            for device in claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results) {
                let mut slices = store.resource_slices.values();
                if let Some(slice) =
                    slices.find(|slice| has_device(slice, &device.driver, &device.pool, &device.device))
                {
                    found.insert(Arc::clone(slice).into());
                }
            }
            add_all(&mut found, &store.pods, |pod| in_namespace(pod) && references_claim(pod, &key.name));
        }
        Object::ResourceSlice(slice) => add_all(&mut found, &store.resource_claims, |claim| {
            let mut devices =
                claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results);
            devices.any(|device| has_device(slice, &device.driver, &device.pool, &device.device))
        }),
        Object::DeviceClass(_) => {
            add_all(&mut found, &store.resource_claims, |claim| {
                device_classes(claim).any(|class| *class == key.name)
            });
        }
        Object::PodDisruptionBudget(budget) => {
            if let Ok(selector) = Selector::from_label_selector(budget.spec.selector.as_ref()) {
                add_all(&mut found, &store.pods, |pod| {
                    in_namespace(pod) && selector.matches(&pod.metadata.labels)
                });
            }
        }
        Object::PodGroup(_) => {
            add_all(&mut found, &store.pods, |pod| {
                in_namespace(pod) && pod.pod_group_name() == Some(&key.name)
            });
        }
        Object::PriorityClass(_) => {
            add_all(&mut found, &store.pods, |pod| *pod.spec.priority_class_name == *key.name)
        }
        _ => {}
    }

    found.insert(object);
    Some(found)
}

/// Adds the first `RELATED_MAX` objects of a table that satisfy `predicate`.
fn add_all<'a, T: 'a>(
    found: &mut ObjectStore,
    table: impl IntoIterator<Item = (&'a NamespacedName, &'a Arc<T>)>,
    predicate: impl Fn(&T) -> bool,
) where
    Arc<T>: Into<Object>,
{
    for object in
        table.into_iter().map(|(_, object)| object).filter(|object| predicate(object)).take(RELATED_MAX)
    {
        found.insert(Arc::clone(object).into());
    }
}

fn device_classes(claim: &ResourceClaim) -> impl Iterator<Item = &Str> {
    claim.spec.devices.requests.iter().flat_map(|request| {
        let exact = request.exactly.iter().map(|exactly| &exactly.device_class_name);
        exact.chain(request.first_available.iter().map(|subrequest| &subrequest.device_class_name))
    })
}

fn has_device(slice: &ResourceSlice, driver: &Str, pool: &Str, name: &Str) -> bool {
    let spec = &slice.spec;
    spec.driver == *driver
        && spec.pool.name == *pool
        && spec.devices.iter().any(|device| device.name == *name)
}

/// Whether a pod uses the ResourceClaim `name` in its namespace, including claims generated for the pod.
fn references_claim(pod: &Pod, name: &str) -> bool {
    let named = pod.spec.resource_claims.iter().filter_map(|claim| claim.resource_claim_name.as_deref());
    let generated =
        pod.status.resource_claim_statuses.iter().filter_map(|status| status.resource_claim_name.as_deref());
    let extended =
        pod.status.extended_resource_claim_status.iter().map(|status| &*status.resource_claim_name);
    named.chain(generated).chain(extended).any(|claim| claim == name)
}
