//! The causes that concern Dynamic Resource Allocation.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::objects::{Pod, PodResourceClaim};
use schedscope_api::{NamespacedName, ObjectStore, Str};
use schedscope_scheduler::plugins::dynamic_resources::evidence::{self, TaintEvidence};
use schedscope_scheduler::plugins::helper::devices::DeviceId;

use super::assessment::{Assessment, Nodes};
use super::cause::{Cause, DeviceCause};

/// What the nodes offer for one request of a claim.
#[derive(Default)]
struct Supply {
    class: Str,
    requested: i64,
    has_match: bool,
    /// Whether the node of a matching device declares the features that the device needs.
    is_supported: bool,
    /// Of the devices of the class, the fewest selectors that one fails, and the first of those.
    closest: Option<(usize, Str)>,
    most_free: usize,
    holders: BTreeSet<NamespacedName>,
    /// A taint without which a node would have enough devices.
    taint: Option<TaintEvidence>,
}

/// Describes the claim that cannot be allocated on any of `nodes`. Returns `None` if each request could be satisfied
/// on its own, so that a constraint between them is the cause.
pub(super) fn unallocatable(assessment: &Assessment<'_>, nodes: &Nodes<'_>) -> Option<Cause> {
    let objects = assessment.cluster.objects();
    let pod = assessment.pod;
    if let Some(cause) = pod.spec.resource_claims.iter().find_map(|claim| missing_object(objects, pod, claim))
    {
        return Some(cause);
    }

    let mut holders: BTreeMap<DeviceId, Vec<NamespacedName>> = BTreeMap::new();
    for claim in objects.resource_claims.values() {
        for result in claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results) {
            holders.entry(DeviceId::of(result)).or_default().push(claim.metadata.key());
        }
    }
    let holders_of = |id: &DeviceId| holders.get(id).cloned().unwrap_or_default();

    let state = &assessment.evaluation.trace.filter_state;
    let mut supplies: BTreeMap<(NamespacedName, Str), Supply> = BTreeMap::new();
    for node in nodes {
        for claim in evidence::explain(state, pod, node.info, holders_of)?.ok()?.claims {
            for request in claim.requests {
                // The alternatives of `firstAvailable` are named `request/alternative`, and any one suffices.
                let name = request.name.split('/').next().unwrap_or_default();
                let supply = supplies.entry((claim.claim.clone(), name.into())).or_default();

                if supply.requested == 0 || request.count < supply.requested {
                    supply.class = request.class;
                    supply.requested = request.count.max(1);
                }

                let n_free = request.devices.iter().filter(|it| it.is_usable).count();
                supply.most_free = supply.most_free.max(n_free);
                let taints = request.devices.iter().filter_map(|it| it.taint.as_ref());
                let mut taints = taints.filter(|it| it.is_only_obstacle);
                if usize::try_from(request.count).is_ok_and(|count| n_free + taints.clone().count() >= count)
                {
                    supply.taint = supply.taint.take().or_else(|| taints.next().cloned());
                }

                for device in request.devices.into_iter().filter(|it| it.is_on_node) {
                    let failed: Vec<_> =
                        device.selectors.iter().filter(|it| !matches!(it.verdict, Ok(true))).collect();
                    match failed.first() {
                        None => {
                            supply.has_match = true;
                            supply.is_supported |= device.is_supported;
                            supply.holders.extend(device.holders);
                        }
                        Some(first) if failed.iter().all(|it| !it.is_from_class) => {
                            let own = (failed.len(), first.expression.clone());
                            supply.closest = supply.closest.take().into_iter().chain([own]).min();
                        }
                        Some(_) => {}
                    }
                }
            }
        }
    }

    for ((claim, _), supply) in supplies {
        let Supply { class, requested, has_match, is_supported, closest, most_free, holders, taint } = supply;
        if !has_match {
            let detail = DeviceCause::NoMatch { class, selector: closest.map(|(_, expression)| expression) };
            return Some(Cause::Devices { claim, detail });
        }

        if usize::try_from(requested).is_ok_and(|requested| most_free < requested) {
            let detail = match taint {
                Some(taint) => DeviceCause::Tainted(Box::new(taint)),
                None if !is_supported => DeviceCause::NodeFeatureMissing,
                None => DeviceCause::Exhausted {
                    class,
                    requested,
                    most_free,
                    holders: holders.into_iter().collect(),
                },
            };
            return Some(Cause::Devices { claim, detail });
        }
    }
    None
}

/// Describes the claim, template or class that an entry of `spec.resourceClaims` needs and that does not exist.
fn missing_object(objects: &ObjectStore, pod: &Pod, entry: &PodResourceClaim) -> Option<Cause> {
    let key = |name: &str| NamespacedName::new(pod.metadata.namespace.clone(), name);
    let status = pod.status.resource_claim_statuses.iter().find(|status| status.name == entry.name);
    let generated = status.and_then(|status| status.resource_claim_name.as_deref());

    let Some(claim) = entry.resource_claim_name.as_deref().or(generated).map(key) else {
        let template = entry.resource_claim_template_name.as_deref()?;
        let is_missing = !objects.resource_claim_templates.contains_key(&key(template));
        let detail = DeviceCause::TemplateMissing(template.into());
        return is_missing.then(|| Cause::Devices { claim: key(&entry.name), detail });
    };

    let Some(object) = objects.resource_claims.get(&claim) else {
        return Some(Cause::Devices { claim, detail: DeviceCause::ClaimMissing });
    };

    let mut classes = object.spec.devices.requests.iter().flat_map(|request| {
        let alternatives = request.first_available.iter().map(|it| &it.device_class_name);
        request.exactly.iter().map(|it| &it.device_class_name).chain(alternatives)
    });
    let class =
        classes.find(|it| !objects.device_classes.contains_key(&NamespacedName::cluster(Str::clone(it))))?;
    Some(Cause::Devices { claim, detail: DeviceCause::ClassMissing(class.clone()) })
}
