//! Runs the admission plugins on a new pod or claim, in the order of kube-apiserver.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::{Pod, RuntimeClass};
use schedscope_api::{Kind, NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::framework::RequestOptions;

use super::storage::{default_class_for, is_default_class};
use super::{PodLevelDefaulting, PriorityClasses, admit, default_pod_with, default_tolerations};
use super::{label_keys, limit_range, placement, pod_security, quota, runtime_class, validation};
use crate::store::denial::Denial;
use crate::store::error::ApiError;

/// Whether an object is a pod or claim that no API server has stored: it has no UID and no creation timestamp.
pub(in crate::store) fn is_new(object: &Object) -> bool {
    let metadata = object.metadata();
    let is_admissible = match object {
        Object::Pod(pod) => !pod.is_terminal(),
        Object::PersistentVolumeClaim(_) => true,
        _ => false,
    };
    is_admissible && metadata.uid.is_empty() && metadata.creation_timestamp.is_none()
}

/// Whether an object in a manifest is new and has nothing that a controller or a scheduler sets.
pub(in crate::store) fn is_handwritten(object: &Object) -> bool {
    let is_unused = match object {
        Object::Pod(pod) => !pod.is_assigned() && pod.status.conditions.is_empty(),
        Object::PersistentVolumeClaim(claim) => {
            claim.spec.volume_name.is_empty() && claim.status.phase.is_empty()
        }
        _ => false,
    };
    is_unused && is_new(object) && object.metadata().owner_references.is_empty()
}

/// Returns the objects with their indexes, in an order in which each follows the objects that its admission reads.
/// The order of the input is otherwise preserved.
pub(crate) fn in_creation_order(objects: Vec<Object>) -> Vec<(usize, Object)> {
    let quotas = objects.iter().filter(|object| object.kind() == Kind::ResourceQuota);
    let limited: BTreeSet<Str> = quotas.map(|quota| quota.metadata().namespace.clone()).collect();
    let has_default_class =
        objects.iter().any(|it| matches!(it, Object::StorageClass(it) if is_default_class(it)));

    let mut objects: Vec<(usize, Object)> = objects.into_iter().enumerate().collect();
    objects.sort_by_cached_key(|(_, object)| match object {
        Object::PriorityClass(_) | Object::RuntimeClass(_) | Object::LimitRange(_) => 0_u8,
        // A quota follows the objects that its status has counted already.
        Object::ResourceQuota(_) => 2,
        _ if !is_handwritten(object) => 1,
        // The pods of all namespaces wait, so that they keep their order.
        Object::Pod(_) if !limited.is_empty() => 3,
        _ if limited.contains(&object.metadata().namespace) => 3,
        Object::PersistentVolumeClaim(claim)
            if has_default_class && claim.spec.storage_class_name.is_none() =>
        {
            3
        }
        _ => 1,
    });
    objects
}

/// Admission, with what is known about the classes that the store may lack.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::store) struct AdmissionChain {
    /// Whether pods are evicted from lost nodes. If so, new pods get the cluster's default tolerations.
    pub has_node_controllers: bool,
    /// Whether the pods of the input show that the plugin ExtendedResourceToleration is enabled.
    pub tolerates_extended_resources: bool,
    /// The API server's feature gates.
    pub gates: FeatureGates,
    /// The kinds of classes of which the store has every object.
    complete_kinds: BTreeSet<Kind>,
    /// The priority and preemption policy of the loaded pods, by the name of their PriorityClass.
    observed_priorities: BTreeMap<String, (i32, Option<String>)>,
}

impl AdmissionChain {
    /// Sets the kinds of which the input has every object.
    pub fn set_inventory(&mut self, inventory: &Inventory) {
        let is_complete =
            |kind: &Kind| !inventory.is_snapshot || *inventory.coverage(kind.as_str()) == Coverage::Listed;
        self.complete_kinds =
            [Kind::PriorityClass, Kind::RuntimeClass].into_iter().filter(is_complete).collect();
    }

    /// Returns what counts as a pod's request in a ResourceQuota.
    pub const fn request_options(&self) -> RequestOptions {
        RequestOptions::from_gates(&self.gates)
    }

    /// Records the priority of a loaded pod, for new pods whose PriorityClass the input lacks.
    pub fn observe(&mut self, object: &Object) {
        if let Object::Pod(pod) = object
            && let Some(priority) = pod.spec.priority
            && !pod.spec.priority_class_name.is_empty()
            && !self.observed_priorities.contains_key(&pod.spec.priority_class_name)
        {
            let observed = (priority, Option::clone(&pod.spec.preemption_policy));
            self.observed_priorities.insert(pod.spec.priority_class_name.clone(), observed);
        }
    }

    /// Applies only defaults, to an object that is not subject to admission. A pod whose PriorityClass is missing
    /// is accepted, because the class existed when the pod was created.
    pub fn restore(&self, objects: &ObjectStore, mut object: Object, now: Time) -> Result<Object, ApiError> {
        if let Object::Pod(pod) = &mut object
            && lacks_priority_class(objects, pod)
        {
            let observed = self.observed_priorities.get(&pod.spec.priority_class_name);
            Arc::make_mut(pod).spec.priority = Some(observed.map_or(0, |(priority, _)| *priority));
        }
        // A pod that an earlier release stored keeps its `spec.resources`.
        let pod_level =
            if is_new(&object) { PodLevelDefaulting::of(&self.gates) } else { PodLevelDefaulting::OnDecode };
        self.defaulted(objects, object, pod_level, now)
    }

    /// Applies the defaults, the priority and the default tolerations.
    pub fn with_defaults(
        &self,
        objects: &ObjectStore,
        object: Object,
        now: Time,
    ) -> Result<Object, ApiError> {
        self.defaulted(objects, object, PodLevelDefaulting::of(&self.gates), now)
    }

    fn defaulted(
        &self,
        objects: &ObjectStore,
        object: Object,
        pod_level: PodLevelDefaulting,
        now: Time,
    ) -> Result<Object, ApiError> {
        let mut object = admit(object, &PriorityClasses::new(&objects.priority_classes), pod_level, now)?;
        if let Object::Pod(pod) = &mut object
            && self.has_node_controllers
            && !pod.is_terminal()
        {
            default_tolerations(Arc::make_mut(pod));
        }
        Ok(object)
    }

    /// Admits a pod or claim, which replaces `old`, and returns it as the API server would store it.
    pub fn admit(
        &self,
        objects: &ObjectStore,
        old: Option<&Object>,
        mut object: Object,
        now: Time,
    ) -> Result<Object, ApiError> {
        let kind = object.kind();
        let key = object.key();
        let forbidden = |denial| ApiError::forbidden(kind, &key.name, denial);
        let ranges = || objects.limit_ranges.in_namespace(&key.namespace);

        // Only admission sets the priority, so a pod that has one is a copy of an admitted pod.
        let is_copy = matches!(&object, Object::Pod(pod) if pod.spec.priority.is_some());
        if let Object::Pod(pod) = &mut object {
            let pod = Arc::make_mut(pod);

            // The class of the original may have been deleted since, and the copy is then rejected.
            if is_copy && old.is_none() && self.is_priority_class_gone(objects, pod) {
                pod.spec.priority = None;
            }
            self.infer_priority(objects, pod);
        }

        let pod_level = PodLevelDefaulting::of(&self.gates);
        let declared = match &object {
            Object::Pod(pod) if pod_level == PodLevelDefaulting::OnCreate => Some(pod.spec.resources.clone()),
            _ => None,
        };
        let mut object = self.with_defaults(objects, object, now)?;

        let mut class = None;
        match &mut object {
            Object::Pod(pod) => {
                let pod = Arc::make_mut(pod);
                ranges().for_each(|range| limit_range::apply_defaults(range, &mut pod.spec));
                if old.is_none() && !pod.is_static() {
                    placement::add_namespace_selector(objects, pod).map_err(forbidden)?;
                }
                if self.tolerates_extended_resources {
                    placement::tolerate_extended_resources(&mut pod.spec);
                }

                class = self.runtime_class(objects, pod, is_copy).map_err(forbidden)?;
                if let Some(class) = class {
                    if is_copy {
                        pod.spec.overhead.clear();
                    }
                    runtime_class::apply(class, &mut pod.spec).map_err(forbidden)?;
                }

                label_keys::merge(pod);
                if let Some(declared) = declared {
                    // The defaults include what a LimitRange has added to the containers.
                    pod.spec.resources = declared;
                    default_pod_with(pod, pod_level);
                }
                ApiError::check_fields(
                    "Pod",
                    &key.name,
                    validation::resource_errors(&pod.spec, &self.gates),
                )?;
            }
            Object::PersistentVolumeClaim(claim) if old.is_none() => {
                if let Some(class) = default_class_for(objects, claim) {
                    Arc::make_mut(claim).spec.storage_class_name = Some(class);
                }
            }
            _ => {}
        }

        ranges().try_for_each(|range| limit_range::check(range, &object)).map_err(forbidden)?;
        if let Object::Pod(pod) = &object
            && old.is_none()
        {
            pod_security::check(objects, pod, self.gates.release().version().minor).map_err(forbidden)?;
        }
        if let Object::Pod(pod) = &object
            && let Some(class) = class
        {
            runtime_class::check(class, &pod.spec).map_err(forbidden)?;
        }
        quota::check(objects, old, &object, self.request_options()).map_err(forbidden)?;

        if let Object::Pod(pod) = &mut object
            && pod.spec.resources.is_some()
        {
            // The API server applies defaults again when it reads a pod, so pod-level requests include those from
            // a LimitRange.
            default_pod_with(Arc::make_mut(pod), pod_level);
        }
        Ok(object)
    }

    fn is_priority_class_gone(&self, objects: &ObjectStore, pod: &Pod) -> bool {
        names_missing_class(objects, pod) && self.has_all_priority_classes(objects)
    }

    /// An API server creates the system classes itself, so an input that has them has the whole list.
    fn has_all_priority_classes(&self, objects: &ObjectStore) -> bool {
        let is_stored = |name| objects.priority_classes.contains_key(&NamespacedName::cluster(name));
        self.complete_kinds.contains(&Kind::PriorityClass)
            || ["system-cluster-critical", "system-node-critical"].into_iter().all(is_stored)
    }

    /// Sets the priority of a pod from the loaded pods of its class, if the input lacks the class.
    fn infer_priority(&self, objects: &ObjectStore, pod: &mut Pod) {
        if lacks_priority_class(objects, pod)
            && !self.has_all_priority_classes(objects)
            && let Some((priority, policy)) = self.observed_priorities.get(&pod.spec.priority_class_name)
        {
            pod.spec.priority = Some(*priority);
            if pod.spec.preemption_policy.is_none() {
                pod.spec.preemption_policy = policy.clone().into();
            }
        }
    }

    /// Returns the pod's RuntimeClass, or `None` if it has none or the class may exist outside of the input.
    fn runtime_class<'a>(
        &self,
        objects: &'a ObjectStore,
        pod: &Pod,
        is_copy: bool,
    ) -> Result<Option<&'a RuntimeClass>, Denial> {
        let Some(name) = pod.spec.runtime_class_name.as_ref().filter(|name| !name.is_empty()) else {
            return Ok(None);
        };
        let may_exist = !self.complete_kinds.contains(&Kind::RuntimeClass)
            && (objects.runtime_classes.is_empty() || is_copy);
        match objects.runtime_classes.get(&NamespacedName::cluster(name.clone())) {
            Some(class) => Ok(Some(&**class)),
            None if may_exist => Ok(None),
            None => Err(Denial::RuntimeClassNotFound(name.clone())),
        }
    }
}

/// Whether a pod has no priority and names a PriorityClass that is not in the store.
fn lacks_priority_class(objects: &ObjectStore, pod: &Pod) -> bool {
    pod.spec.priority.is_none() && names_missing_class(objects, pod)
}

fn names_missing_class(objects: &ObjectStore, pod: &Pod) -> bool {
    let name = &pod.spec.priority_class_name;
    !name.is_empty() && PriorityClasses::new(&objects.priority_classes).find(name).is_none()
}
