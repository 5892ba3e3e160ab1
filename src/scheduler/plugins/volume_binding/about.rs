//! The description of VolumeBinding, and the explanations of its results.

use std::any::Any;

use super::{
    CapacityScore, ClaimExplanation, Mismatch, VolumeBinding, description, explain_capacity, explain_match,
    explain_unbound,
};
use crate::framework::wording::amount::{bytes, rounding};
use crate::framework::{
    About, ActionType, CycleState, EventResource, ExplainContext, ExplainPlugin, HintMeaning,
    PluginExplanation, ScoreOrigin, ScoreTerm, StateContext, StateDescription, Status,
};
use crate::plugins::helper::calculation::{LISTED_MAX, truncated};

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::PersistentVolumeClaim,
        actions: ActionType::ALL,
        queue: "the pod uses the claim",
        skip: "the pod does not use the claim",
    },
    HintMeaning {
        resource: EventResource::StorageClass,
        actions: ActionType::ALL,
        queue: "the class is new, or its allowedTopologies changed",
        skip: "the class's allowedTopologies are unchanged",
    },
    HintMeaning {
        resource: EventResource::CsiNode,
        actions: ActionType::ALL,
        queue: "the CSINode is new, or its migrated plugins changed",
        skip: "the CSINode's migrated plugins are unchanged",
    },
    HintMeaning {
        resource: EventResource::CsiStorageCapacity,
        actions: ActionType::ALL,
        queue: "storage capacity increased",
        skip: "storage capacity did not increase",
    },
    HintMeaning {
        resource: EventResource::CsiDriver,
        actions: ActionType::ALL,
        queue: "the pod's driver no longer tracks storage capacity",
        skip: "the driver still tracks storage capacity, or the pod does not use it",
    },
];

impl ExplainPlugin for VolumeBinding {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes where the pod's claims cannot use, find or provision a volume. Selects \
                   volumes in Reserve, and waits in PreBind until the claims are bound.",
            see: "Storage / Storage Classes (Volume Binding Mode), Storage / Storage Capacity; KEP-1472, \
                   KEP-4049 (scoring)",
            abbreviation: None,
            skips_filter_if: Some("the pod has no relevant volumes"),
            skips_score_if: Some("the pod has no volume that is scored by capacity"),
            requeued_by: Some("any PersistentVolume, its own claim, a new or relabeled node"),
            hints: HINTS,
        }
    }

    fn describe_state(&self, data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
        description::describe(data, context)
    }

    fn explain_pre_filter(&self, state: &CycleState) -> Vec<String> {
        explain_unbound(state).iter().take(LISTED_MAX).map(|claim| format!("Claim {claim}.")).collect()
    }

    fn explain_filter(&self, context: &ExplainContext<'_>, _: Option<&Status>) -> Option<PluginExplanation> {
        let claims = explain_match(context.state, context.node.node()?)?;
        Some(PluginExplanation::from_arithmetic(claims.iter().flat_map(claim_lines).collect()))
    }

    fn score_terms(&self, _: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        let origin = if self.has_default_shape { ScoreOrigin::Default } else { ScoreOrigin::Profile };
        vec![ScoreTerm::new(origin, "ranking by storage capacity")]
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        score(context, raw)
    }
}

/// Describes a claim, followed by its candidate volumes, closest match first.
fn claim_lines(claim: &ClaimExplanation) -> Vec<String> {
    let mut lines = vec![format!("{} {}.", claim.claim, claim.outcome)];
    let mut candidates: Vec<_> = claim.tried.iter().collect();
    candidates.sort_by_key(|candidate| suitability_rank(candidate.mismatch.as_ref()));
    let size =
        |size: Option<schedscope_api::Quantity>| size.map_or_else(String::new, |size| format!(" ({size})"));
    let volumes = candidates.iter().map(|candidate| match &candidate.mismatch {
        Some(mismatch) => format!("  {}{} {mismatch}", candidate.volume, size(candidate.size)),
        None => format!("  {}{} is selected", candidate.volume, size(candidate.size)),
    });
    lines.extend(truncated(volumes, "volume"));
    let capacities = claim.capacities.iter().map(|capacity| format!("  {capacity}"));
    lines.extend(truncated(capacities, "capacity object"));
    lines
}

/// Returns a sort key: suitable volumes first, then those unusable on this node, then those unusable on any
/// node.
const fn suitability_rank(mismatch: Option<&Mismatch>) -> u8 {
    match mismatch {
        None => 0,
        Some(Mismatch::NotSmallest | Mismatch::Taken | Mismatch::NotReserved) => 1,
        Some(Mismatch::NodeAffinity) => 2,
        Some(Mismatch::OtherClaim(_)) => 4,
        Some(_) => 3,
    }
}

/// Returns the calculation of VolumeBinding's score for a node, or no lines if it does not reproduce `raw`.
fn score(context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
    let found = context.node.node().and_then(|node| explain_capacity(context.state, node));
    let Some(CapacityScore { classes, shape }) = found else { return Vec::new() };
    if classes.is_empty() {
        let line = "No claim with a storage request is bound or provisioned on this node: 0 points.";
        return if raw == 0 { vec![line.to_owned()] } else { Vec::new() };
    }

    let n = i64::try_from(classes.len()).unwrap_or(i64::MAX);
    let sum: i64 = classes.iter().map(|class| class.score).sum();
    // Round half away from zero, as upstream does.
    if (sum * 2 + n).div_euclid(n * 2) != raw {
        return Vec::new();
    }

    let points: Vec<String> =
        shape.iter().map(|(utilization, score)| format!("{utilization} % gives {score}")).collect();
    let mut lines = vec![format!("shape: {}, linearly interpolated", points.join(", "))];
    lines.extend(classes.iter().map(|class| {
        let requested = bytes(class.requested);
        let capacity = bytes(class.capacity);
        let usage = if class.requested >= class.capacity {
            format!("{requested} requested >= {capacity}:")
        } else {
            format!("{requested} requested x 100 / {capacity} =")
        };
        format!("class {}: {usage} {} % used, {} points", class.class, class.utilization, class.score)
    }));

    if classes.len() > 1 {
        lines.push(format!("the mean of {n} classes: {sum} / {n} = {}", rounding(sum as f64 / n as f64)));
    }
    lines
}
