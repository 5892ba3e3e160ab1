//! The ResourceQuota admission plugin, and the accounting of the quota controller, for pods and claims.
//!
//! See <https://kubernetes.io/docs/concepts/policy/resource-quotas/>. The usage is stored in `status.used`. It is
//! counted when a quota is written and adjusted when a pod or claim changes, so admitting a pod reads no other pod.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{
    PersistentVolumeClaim, Pod, PodSpec, ResourceList, ResourceQuota, ResourceRequirements,
    STORAGE_CLASS_QUOTA_INFIX,
};
use schedscope_api::{Object, ObjectStore, Quantity, Str};
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_requests};

use super::amounts::{is_huge_pages, is_pod_level, pod_total};
use crate::store::denial::Denial;

const ONE: Quantity = Quantity::from_value(1);
/// The resource that counts every pod object, whatever its state.
pub(in crate::store) const POD_COUNT: &str = "count/pods";
/// The resources whose requests and limits can both be limited.
const COMPUTE: [&str; 3] = ["cpu", "memory", "ephemeral-storage"];

/// Checks that the quotas of its namespace have room for `new`, which replaces `old`.
pub(super) fn check(
    objects: &ObjectStore,
    old: Option<&Object>,
    new: &Object,
    options: RequestOptions,
) -> Result<(), Denial> {
    let quotas = objects.resource_quotas.in_namespace(&new.metadata().namespace);
    let quotas: Vec<&Arc<ResourceQuota>> = quotas.filter(|quota| is_in_scope(quota, new)).collect();
    if let Object::Pod(pod) = new {
        quotas.iter().try_for_each(|quota| check_specified(quota, &pod.spec))?;
    }

    for quota in quotas {
        let [mut requested, mut used, mut limited] = <[ResourceList; 3]>::default();
        for (name, increase) in usage_change(quota, old, Some(new), options) {
            let [current, hard] = [&quota.status.used, &quota.spec.hard]
                .map(|list| list.get(&name).copied().unwrap_or_default());
            if increase.signum() > 0 && current + increase > hard {
                requested.insert(name.clone(), increase);
                used.insert(name.clone(), current);
                limited.insert(name, hard);
            }
        }

        if !requested.is_empty() {
            return Err(Denial::ExceededQuota { quota: quota.metadata.key(), requested, used, limited });
        }
    }
    Ok(())
}

/// Checks that every container specifies the CPU and memory that the quota limits, unless the pod has pod-level
/// resources.
fn check_specified(quota: &ResourceQuota, spec: &PodSpec) -> Result<(), Denial> {
    if pod_level_resources(spec).is_some() {
        return Ok(());
    }

    let mut missing: BTreeMap<Str, BTreeSet<Str>> = BTreeMap::new();
    for name in quota.spec.hard.keys() {
        let (field, resource) = name.split_once('.').unwrap_or(("requests", &**name));
        if !matches!((field, resource), ("requests" | "limits", "cpu" | "memory")) {
            continue;
        }

        for container in spec.containers.iter().chain(&spec.init_containers) {
            let resources = &container.resources;
            let list = if field == "limits" { &resources.limits } else { &resources.requests };
            if !list.contains_key(resource) {
                missing.entry(name.clone()).or_default().insert(container.name.clone());
            }
        }
    }

    if missing.is_empty() {
        Ok(())
    } else {
        Err(Denial::UnspecifiedResources { quota: quota.metadata.key(), missing })
    }
}

/// Sets the status of a quota from the pods and claims of its namespace. A larger usage in the status is kept,
/// because a dump may lack some of the objects that its cluster has counted.
pub(in crate::store) fn count(objects: &ObjectStore, quota: &mut ResourceQuota, options: RequestOptions) {
    let namespace = &quota.metadata.namespace;
    let pods = objects.pods_in(namespace).cloned().map(Object::Pod);
    let claims = objects.persistent_volume_claims.in_namespace(namespace).cloned().map(Object::from);
    let mut used: ResourceList = quota.spec.hard.keys().map(|name| (name.clone(), Quantity::ZERO)).collect();
    for object in pods.chain(claims) {
        for (name, amount) in usage_change(quota, None, Some(&object), options) {
            *used.entry(name).or_default() += amount;
        }
    }
    for (name, counted) in &mut used {
        if let Some(reported) = quota.status.used.get(name).filter(|reported| **reported >= *counted) {
            *counted = *reported;
        }
    }
    quota.status.used = used;
    quota.status.hard = quota.spec.hard.clone();
}

/// Returns the quotas whose usage of a selected resource changes when `new` replaces `old`, with their new usage.
pub(in crate::store) fn charged(
    objects: &ObjectStore,
    old: Option<&Object>,
    new: Option<&Object>,
    options: RequestOptions,
    is_selected: impl Fn(&str) -> bool,
) -> Vec<ResourceQuota> {
    let Some(object) = new.or(old) else { return Vec::new() };
    let mut changed = Vec::new();
    for quota in objects.resource_quotas.in_namespace(&object.metadata().namespace) {
        let mut change = usage_change(quota, old, new, options);
        change.retain(|resource, _| is_selected(resource));
        if change.is_empty() {
            continue;
        }
        let mut quota = ResourceQuota::clone(quota);
        for (name, amount) in change {
            let used = quota.status.used.entry(name).or_default();
            *used = (*used + amount).max(Quantity::ZERO);
        }
        changed.push(quota);
    }
    changed
}

/// Returns the nonzero changes to the resources that a quota limits when `new` replaces `old`.
fn usage_change(
    quota: &ResourceQuota,
    old: Option<&Object>,
    new: Option<&Object>,
    options: RequestOptions,
) -> ResourceList {
    let [released, mut change] = [old, new].map(|object| {
        object.filter(|it| is_in_scope(quota, it)).map(|it| usage(it, options)).unwrap_or_default()
    });
    for (name, amount) in released {
        *change.entry(name).or_default() -= amount;
    }
    change.retain(|name, amount| !amount.is_zero() && quota.spec.hard.contains_key(name));
    change
}

/// Returns what an object consumes, under every name by which a quota can limit it.
fn usage(object: &Object, options: RequestOptions) -> ResourceList {
    match object {
        Object::Pod(pod) => pod_usage(pod, options),
        Object::PersistentVolumeClaim(claim) => claim_usage(claim),
        _ => ResourceList::new(),
    }
}

fn pod_usage(pod: &Pod, options: RequestOptions) -> ResourceList {
    let mut usage = ResourceList::from([("pods".into(), ONE), (POD_COUNT.into(), ONE)]);
    for (name, amount) in pod_requests(pod, options, None) {
        usage.insert(format!("requests.{name}").into(), amount);
        if COMPUTE.contains(&&*name) || is_huge_pages(&name) {
            usage.insert(name, amount);
        }
    }
    for (name, limit) in pod_total(&pod.spec, |resources| &resources.limits) {
        if COMPUTE.contains(&&*name) {
            let overhead = pod.spec.overhead.get(&name).copied().unwrap_or_default();
            usage.insert(format!("limits.{name}").into(), limit + overhead);
        }
    }
    usage
}

fn claim_usage(claim: &PersistentVolumeClaim) -> ResourceList {
    let mut usage = ResourceList::from([("count/persistentvolumeclaims".into(), ONE)]);
    let bytes = claim.request().unwrap_or_default().round_up(0);
    for (name, amount) in [("persistentvolumeclaims", ONE), ("requests.storage", bytes)] {
        usage.insert(name.into(), amount);
        if !claim.class().is_empty() {
            usage.insert(format!("{}{STORAGE_CLASS_QUOTA_INFIX}{name}", claim.class()).into(), amount);
        }
    }
    usage
}

/// Whether an object matches all scopes of a quota.
fn is_in_scope(quota: &ResourceQuota, object: &Object) -> bool {
    let mut requirements = quota.spec.scope_selector.iter().flat_map(|selector| &selector.match_expressions);
    quota.spec.scopes.iter().all(|scope| matches_scope(object, scope, "Exists", &[]))
        && requirements.all(|it| matches_scope(object, &it.scope_name, &it.operator, &it.values))
}

fn matches_scope(object: &Object, scope: &str, operator: &str, values: &[String]) -> bool {
    let selects = |class: &str| {
        let is_listed = values.iter().any(|value| value == class) && !class.is_empty();
        match operator {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => !class.is_empty(),
            _ => class.is_empty(),
        }
    };

    match (object, scope) {
        (Object::Pod(pod), "Terminating") => pod.spec.active_deadline_seconds.is_some(),
        (Object::Pod(pod), "NotTerminating") => pod.spec.active_deadline_seconds.is_none(),
        (Object::Pod(pod), "BestEffort") => is_best_effort(&pod.spec),
        (Object::Pod(pod), "NotBestEffort") => !is_best_effort(&pod.spec),
        (Object::Pod(pod), "PriorityClass") => selects(&pod.spec.priority_class_name),
        (Object::Pod(pod), "CrossNamespacePodAffinity") => has_cross_namespace_affinity(&pod.spec),
        (Object::PersistentVolumeClaim(claim), "VolumeAttributesClass") => {
            selects(claim.spec.volume_attributes_class_name.as_deref().unwrap_or_default())
        }
        _ => false,
    }
}

/// Returns the pod-level resources, unless they are empty.
fn pod_level_resources(spec: &PodSpec) -> Option<&ResourceRequirements> {
    spec.resources
        .as_ref()
        .filter(|it| it.requests.keys().chain(it.limits.keys()).any(|name| is_pod_level(name)))
}

/// Whether the pod's QoS class is BestEffort: it has no request or limit for CPU or memory.
pub(crate) fn is_best_effort(spec: &PodSpec) -> bool {
    let is_unset = |resources: &ResourceRequirements| {
        let mut amounts = resources.requests.iter().chain(&resources.limits);
        !amounts.any(|(name, amount)| matches!(&**name, "cpu" | "memory") && amount.signum() > 0)
    };
    match pod_level_resources(spec) {
        Some(resources) => is_unset(resources),
        None => spec.containers.iter().chain(&spec.init_containers).all(|it| is_unset(&it.resources)),
    }
}

fn has_cross_namespace_affinity(spec: &PodSpec) -> bool {
    let affinities = spec.affinity.iter().flat_map(|it| it.pod_affinity.iter().chain(&it.pod_anti_affinity));
    affinities
        .flat_map(|it| it.required.iter().chain(it.preferred.iter().map(|term| &term.pod_affinity_term)))
        .any(|term| !term.namespaces.is_empty() || term.namespace_selector.is_some())
}
