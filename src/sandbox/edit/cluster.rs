//! Edits that stand in for a controller or a cloud provider: marking nodes as unreachable, and
//! scaling the pods of a workload that is not simulated.

use std::sync::Arc;

use schedscope_api::objects::{OwnerReference, Pod, Taint, TaintEffect};
use schedscope_api::{NamespacedName, Str, Time};

use super::kubectl::{delete_node, get_node, write_node};
use super::{EditError, EditOutcome, WorkloadSelector};
use crate::controllers::context::ControllerContext;
use crate::controllers::pod_replacement::{
    controller_reference, free_name, is_stateful, recreated_pod, rejected_copies,
};
use crate::store::admission::UNREACHABLE_TAINT;
use crate::store::{ApiError, SandboxApi};

/// Returns the pods bound to a node, sorted by name.
pub fn pods_on(api: &SandboxApi, node: &Str) -> Vec<Arc<Pod>> {
    api.objects().pods.on_node(node).into_iter().cloned().collect()
}

/// Deletes a node with its pods. Their controllers replace them.
pub(crate) fn remove_node(cx: &mut ControllerContext<'_>, node: &Str) -> Result<EditOutcome, EditError> {
    for pod in pods_on(cx.api, node) {
        cx.replace_on_deletion(&pod);
    }
    delete_node(cx.api, node)
}

/// Taints a node as the node lifecycle controller does when its heartbeats stop.
pub(super) fn add_unreachable_taints(api: &mut SandboxApi, name: &Str) -> Result<EditOutcome, EditError> {
    let mut node = get_node(api, name)?;
    for effect in [TaintEffect::NoSchedule, TaintEffect::NoExecute] {
        if !node.spec.taints.iter().any(|taint| &*taint.key == UNREACHABLE_TAINT && taint.effect == effect) {
            node.spec.taints.push(Taint { key: UNREACHABLE_TAINT.into(), value: "".into(), effect });
        }
    }
    Ok(write_node(api, node, "is unreachable"))
}

pub(super) fn remove_unreachable_taints(api: &mut SandboxApi, name: &Str) -> Result<EditOutcome, EditError> {
    let mut node = get_node(api, name)?;
    node.spec.taints.retain(|taint| &*taint.key != UNREACHABLE_TAINT);
    Ok(write_node(api, node, "is ready"))
}

fn selects(selector: &WorkloadSelector, pod: &Pod) -> bool {
    let is_in = |namespace: Option<&Str>| namespace.is_none_or(|it| pod.metadata.namespace == *it);
    let has_owner =
        |kind: &str, name: &str| pod.metadata.controller().is_some_and(|owner| owns(owner, kind, name));
    match selector {
        WorkloadSelector::Simulated(kind, key) => {
            is_in(Some(&key.namespace)) && has_owner(kind.as_str(), &key.name)
        }
        WorkloadSelector::Owner { namespace, kind, name } => {
            is_in(namespace.as_ref()) && has_owner(kind, name)
        }
        WorkloadSelector::Labels { namespace, pairs } => {
            is_in(namespace.as_ref())
                && pairs.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
        }
    }
}

fn owns(owner: &OwnerReference, kind: &str, name: &str) -> bool {
    if owner.kind.eq_ignore_ascii_case(kind) {
        return owner.name == name;
    }
    // A Deployment's ReplicaSets are named after it, with a hash suffix.
    kind.eq_ignore_ascii_case("Deployment")
        && owner.kind == "ReplicaSet"
        && owner.name.rsplit_once('-').is_some_and(|(base, _)| base == name)
}

/// Deletes or copies the selected pods until there are `count`.
pub(super) fn scale_pods(
    api: &mut SandboxApi,
    selector: &WorkloadSelector,
    count: usize,
    now: Time,
) -> Result<EditOutcome, EditError> {
    let pods = api.objects().pods.values().filter(|pod| !pod.is_terminating() && selects(selector, pod));
    let mut pods: Vec<Arc<Pod>> = pods.cloned().collect();

    api.quota.record(api.quota.limit.check(count, || "replicas".to_owned())).map_err(ApiError::from)?;
    let template = pods.first().cloned().ok_or_else(|| EditError::NoTemplatePod(selector.clone()))?;
    if pods.iter().any(|pod| pod.metadata.namespace != template.metadata.namespace) {
        return Err(EditError::AmbiguousWorkload(selector.clone()));
    }

    let before = pods.len();
    if count < before {
        // Like the ReplicaSet controller, delete unbound pods first, then the newest.
        pods.sort_by(|a, b| {
            let rank = |pod: &Pod| (pod.is_assigned(), std::cmp::Reverse(pod.metadata.creation_timestamp));
            rank(a).cmp(&rank(b)).then_with(|| b.key().cmp(&a.key()))
        });
        for pod in pods.iter().take(before - count) {
            api.delete_pod(&pod.key(), now)?;
        }
    }

    let mut last = Pod::clone(&template);
    api.rejections.remove(&controller_reference(&template));
    for n_created in before..count {
        let name = if is_stateful(&template) { next_ordinal(api, &template) } else { free_name(api, &last) };
        last = recreated_pod(&template, name);
        match api.create(last.clone().into(), now) {
            Ok(_) => {}
            Err(error) if error.is_rejection() => {
                api.rejections.insert(rejected_copies(&template, count - n_created, error));
                break;
            }
            Err(error) => return Err(error.into()),
        }
    }

    Ok(EditOutcome::PodsScaled(selector.clone(), before, count))
}

/// Returns the pod name with the lowest unused StatefulSet ordinal.
fn next_ordinal(api: &SandboxApi, template: &Pod) -> Str {
    let key = template.key();
    let base = key.name.rsplit_once('-').map_or(&*key.name, |(base, _)| base).to_owned();
    let is_free = |name: &Str| {
        !api.objects().pods.contains_key(&NamespacedName::new(key.namespace.clone(), name.clone()))
    };
    (0_u32..).map(|number| Str::from(format!("{base}-{number}"))).find(is_free).unwrap_or_default()
}
