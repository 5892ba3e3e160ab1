//! The description of DynamicResources, and the explanations of its results.

use std::any::Any;

use super::state::{ClaimState, PodClaim, StateData};
use super::{DynamicResources, explain_points};
use crate::framework::wording::text::summary;
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PodTerm, ScoreOrigin,
    ScoreTerm, StateContext, StateDescription,
};
use crate::plugins::names;
use schedscope_api::objects::AllocationResult;

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::UPDATE_NODE_DECLARED_FEATURE,
        queue: "the node now declares DRAOptionalNodeOperations",
        skip: "the node has not gained the feature DRAOptionalNodeOperations",
    },
    HintMeaning {
        resource: EventResource::ResourceClaim,
        actions: ActionType::ALL,
        queue: "a claim was deallocated, or the pod's own claim changed",
        skip: "the claim is unrelated or unchanged, or another claim of the pod is missing",
    },
    HintMeaning {
        resource: EventResource::Pod,
        actions: ActionType::ALL,
        queue: "the pod's claims now exist",
        skip: "it is another pod, or one of its claims is still missing",
    },
];

impl ExplainPlugin for DynamicResources {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes whose devices cannot satisfy the pod's ResourceClaims, and computes an \
                   allocation for the others. PreBind writes the allocation and the pod's reservation to \
                   the claims.",
            see: "Scheduling, Preemption and Eviction / Dynamic Resource Allocation; KEP-4381",
            abbreviation: Some("DRA"),
            skips_filter_if: Some("the pod has no resource claims"),
            requeued_by: Some("a deallocated claim, its own claim, a new ResourceSlice or DeviceClass"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
        let StateData { claims, nodes, .. } = data.downcast_ref()?;
        let short = summary(claims.iter().map(|it| &it.claim.metadata.name), "no claims");
        let mut description = StateDescription::new(names::DYNAMIC_RESOURCES, short);
        description
            .list("claims", "", claims, |rows, it| rows.field(&it.claim.metadata.name, allocation(it)));
        // All copies of the state share `nodes`, so it may hold results that Filter stored later.
        let allocations =
            context.passed_nodes().filter_map(|node| Some((node.name(), nodes.get(node.name())?)));
        description.list("nodeAllocations", "", allocations, |rows, (node, it)| {
            rows.field(node, devices(&it.results))
        });
        Some(description)
    }

    fn score_terms(&self, context: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        let has_claims = !context.pod.pod.spec.resource_claims.is_empty();
        let origin =
            if has_claims { ScoreOrigin::Pod(PodTerm::ResourceClaims) } else { ScoreOrigin::Default };
        vec![ScoreTerm::new(origin, "preference for the first of alternative devices")]
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        alternatives(context, raw)
    }
}

/// Lists the subrequest selected on the node for each device request, with its score. Empty if the scores do
/// not add up to `raw`.
fn alternatives(context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
    let Some(chosen) = explain_points(context.state, context.node.name()) else { return Vec::new() };
    if chosen.iter().map(|subrequest| subrequest.points).sum::<i64>() != raw {
        return Vec::new();
    }
    if chosen.is_empty() {
        return vec!["No request of the pod's claims has alternatives: 0 points on every node.".to_owned()];
    }

    let mut lines: Vec<String> = chosen
        .iter()
        .map(|subrequest| {
            let rank = subrequest.place + 1;
            format!(
                "claim {}: {} is alternative {rank}, 8 - {} = {}",
                subrequest.claim, subrequest.request, subrequest.place, subrequest.points
            )
        })
        .collect();
    if chosen.len() > 1 {
        lines.push(format!("total {raw}"));
    }
    lines
}

fn allocation(entry: &PodClaim) -> String {
    match (&entry.reserved, &entry.state) {
        (Some(reserved), _) => format!("reserved: {}", devices([reserved])),
        (None, ClaimState::Allocated(_)) => format!("allocated: {}", devices(&entry.claim.status.allocation)),
        (None, ClaimState::Shared(shared)) => format!("shared with the pod group: {}", devices([shared])),
        (None, ClaimState::Pending) => String::from("not allocated"),
    }
}

fn devices<'a>(allocations: impl IntoIterator<Item = &'a AllocationResult>) -> String {
    let results = allocations.into_iter().flat_map(|allocation| &allocation.devices.results);
    summary(results.map(|it| format!("{}/{}", it.pool, it.device)), "no devices")
}
