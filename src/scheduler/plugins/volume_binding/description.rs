//! Describes the CycleState entries of VolumeBinding.

use std::any::Any;

use super::binder::{PodVolumes, evaluate_node};
use super::claims::{DelayedClaim, PodVolumeClaims};
use super::scoring::Scoring;
use super::{StateData, UnboundImmediate};
use crate::framework::wording::text::{counted, summary};
use crate::framework::{StateContext, StateDescription};
use crate::plugins::names;

pub(super) fn describe(data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
    if data.is::<Scoring>() {
        return Some(StateDescription::without_upstream_key(
            "CapacityScorer",
            "the shape of the capacity score",
        ));
    }

    if let Some(UnboundImmediate(claims)) = data.downcast_ref() {
        let short = summary(claims.iter().map(|it| &it.claim.name), "");
        let mut description = StateDescription::without_upstream_key("UnboundClaims", short);
        description.list("unboundClaimsImmediate", "", claims, |rows, it| rows.field(&it.claim.name, it));
        return Some(description);
    }

    let StateData { claims, all_bound, reserved, progress, .. } = data.downcast_ref()?;
    let short = match (reserved, claims) {
        (Some((node, volumes)), _) => format!("{node}: {}", choice(volumes)),
        (None, Some(claims)) => {
            let n = claims.bound.len() + claims.delayed.len();
            format!("{}, {} unbound", counted(n, "claim"), claims.delayed.len())
        }
        (None, None) => String::from("no claims"),
    };
    let mut description = StateDescription::new(names::VOLUME_BINDING, short);

    if let Some(claims) = claims {
        describe_claims(&mut description, claims, context);
    }
    description.field("allBound", all_bound);
    if let Some((node, volumes)) = reserved {
        description.field(format!("reserved on {node}"), choice(volumes));
        if let Some(progress) = progress {
            let n_writes = volumes.bindings.len() + volumes.provisions.len();
            description.field("API writes", format!("{} of {n_writes} done", progress.n_written));
        }
    }
    Some(description)
}

fn describe_claims(description: &mut StateDescription, claims: &PodVolumeClaims, context: &StateContext<'_>) {
    description.list("boundClaims", "", &claims.bound, |rows, bound| {
        rows.field(&bound.claim.metadata.name, &bound.claim.spec.volume_name);
    });
    description.list("unboundClaimsDelayBinding", "", &claims.delayed, |rows, delayed| {
        rows.field(&delayed.claim.metadata.name, sources(delayed));
    });
    // Filter's result depends only on the claims and the node, so it is computed again instead of being stored.
    let nodes = context.passed_nodes().filter_map(|info| info.node());
    description.list("podVolumesByNode", "", nodes, |rows, node| match evaluate_node(claims, node) {
        Ok(evaluation) => rows.field(node.name(), choice(&evaluation.volumes)),
        Err(error) => rows.field(node.name(), error),
    });
}

fn sources(delayed: &DelayedClaim) -> String {
    match (&delayed.selected_node, &delayed.candidates) {
        (Some(node), _) => format!("being provisioned for {node}"),
        (None, Ok(candidates)) => counted(candidates.n_volumes(), "matching volume"),
        (None, Err(_)) => String::from("cannot be matched"),
    }
}

/// Formats `StaticBindings` and `DynamicProvisions`: `bind data to pv-1, provision logs`.
fn choice(volumes: &PodVolumes) -> String {
    let bindings =
        volumes.bindings.iter().map(|it| format!("bind {} to {}", it.claim.metadata.name, it.volume.name()));
    let provisions = volumes.provisions.iter().map(|it| format!("provision {}", it.claim.metadata.name));
    summary(bindings.chain(provisions), "nothing to bind")
}
