//! Evidence about the volumes and devices that are allocated to claims.

use std::collections::BTreeSet;

use schedscope_analysis::explain;
use schedscope_analysis::explain::ResultPhase;
use schedscope_api::NamespacedName;
use schedscope_scheduler::plugins::names;

use super::nodes;
use crate::lessons::answer::{display_name, names_in, normalize};
use crate::lessons::expression::LessonState;

/// Explains a PersistentVolumeClaim's volume from the first cycle that selected a node for one of its pods.
pub(super) fn volume(state: &LessonState, claim: &NamespacedName) -> Option<Vec<String>> {
    let name = display_name(claim);
    let volume = &state.objects.persistent_volume_claims.get(claim)?.spec.volume_name;
    let traces = state.attempts.iter().filter(|trace| trace.pod_info.claims.contains(claim));
    let Some(trace) = traces.min_by_key(|trace| trace.selection.is_none()) else {
        let status = if volume.is_empty() { "unbound".to_owned() } else { format!("bound to {volume}") };
        return Some(vec![format!("Claim {name} is {status}, and no pod that uses it has been attempted.")]);
    };
    let Some(selection) = &trace.selection else { return Some(nodes::filter_results(trace)) };
    let result = explain::plugin_result(trace, ResultPhase::Filter, &selection.host, names::VOLUME_BINDING);
    let selected = format!("{} is selected for {}.", selection.host, display_name(&trace.pod_key()));
    let matches = result.arithmetic.iter().map(|line| line.trim().to_owned());
    Some(nodes::rejections(trace).chain([selected]).chain(matches).collect())
}

/// Describes the devices that were evaluated for a ResourceClaim: those in `answer` that are unusable, or
/// all of them.
pub(super) fn devices(
    state: &LessonState,
    claim: &NamespacedName,
    answer: Option<&str>,
) -> Option<Vec<String>> {
    let traces = state.attempts.iter().filter(|trace| {
        let pod = &trace.pod_info.pod;
        let named = pod.spec.resource_claims.iter().filter_map(|claim| claim.resource_claim_name.as_deref());
        let generated = pod
            .status
            .resource_claim_statuses
            .iter()
            .filter_map(|claim| claim.resource_claim_name.as_deref());
        pod.metadata.namespace == claim.namespace && named.chain(generated).any(|name| name == &*claim.name)
    });
    let Some(trace) = traces.min_by_key(|trace| trace.selection.is_none()) else {
        return Some(vec![format!("No pod that uses claim {} has been attempted.", display_name(claim))]);
    };

    let claims = trace.nodes().iter().filter_map(|node| explain::devices(&state.view, trace, node));
    let requests = claims.flat_map(|(_, claims)| claims).flat_map(|claim| claim.requests);
    let mut lines = Vec::new();
    let mut selectors = BTreeSet::new();
    for request in requests {
        for device in &request.devices {
            let short_name = device.device.rsplit('/').next().unwrap_or_default();
            let is_named = |answer| names_in(answer).any(|name| normalize(name) == normalize(short_name));
            if answer.is_some_and(|answer| device.is_usable || !is_named(answer)) {
                continue;
            }

            selectors
                .extend(request.selectors.iter().map(|(letter, text)| format!("Selector {letter}: {text}")));
            lines.push(if device.is_usable {
                format!("{} matches the request and is free.", device.device)
            } else {
                format!("{} is unusable: {}.", device.device, device.why_not.join("; "))
            });
        }
    }

    lines.extend(selectors);
    Some(if lines.is_empty() && answer.is_none() { nodes::filter_results(trace) } else { lines })
}
