//! The description of VolumeZone, and the explanations of its results.

use std::any::Any;

use super::{PreFilterState, Topology, VolumeZone, ZoneMatch, explain_zones};
use crate::framework::wording::text::{short_key, summary};
use crate::framework::{
    About, ActionType, Code, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation,
    StateContext, StateDescription, Status,
};
use crate::plugins::helper::calculation::{agrees_with_plugin, truncated};

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::PersistentVolumeClaim,
        actions: ActionType::ALL,
        queue: "the pod uses the claim",
        skip: "the pod does not use the claim",
    },
    HintMeaning {
        resource: EventResource::PersistentVolume,
        actions: ActionType::ALL,
        queue: "the volume is new, or its zone changed",
        skip: "the volume's zone is unchanged",
    },
    HintMeaning {
        resource: EventResource::StorageClass,
        actions: ActionType::ALL,
        queue: "the class waits for the first consumer",
        skip: "the class does not wait for the first consumer",
    },
];

impl ExplainPlugin for VolumeZone {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes outside the zone or region of the pod's volumes. Zones and regions come \
                   from the PersistentVolume's labels.",
            see: "Best practices / Running in multiple zones (Storage access)",
            abbreviation: None,
            skips_filter_if: Some("the pod has no relevant volumes"),
            requeued_by: Some("a PersistentVolume in another zone, its own claim, a new or relabeled node"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        let PreFilterState { labels } = data.downcast_ref()?;
        let rule = |key: &str, topology: &Topology| format!("{key} in [{}]", summary(&topology.values, ""));
        let short = labels.iter().map(|label| rule(short_key(label.topology.key), &label.topology));
        let mut description = StateDescription::new("PreFilterVolumeZone", summary(short, ""));
        description.list("podPVTopologies", "", labels.iter(), |rows, label| {
            rows.field(&label.volume, rule(label.topology.key, &label.topology));
        });
        Some(description)
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        zones(context, rejection.map_or(Code::Success, Status::code)).map(PluginExplanation::from_arithmetic)
    }
}

/// Compares the volumes' topology labels with the node's.
fn zones(context: &ExplainContext<'_>, code: Code) -> Option<Vec<String>> {
    let mut zones = explain_zones(context.state, context.node.node()?)?;
    let passes = zones.iter().all(|zone| zone.is_admitted);
    zones.sort_by_key(|zone| zone.is_admitted);
    let lines = if zones.is_empty() {
        vec!["The node has no zone or region label, so any volume matches.".to_owned()]
    } else {
        truncated(zones.iter().map(zone), "label")
    };
    agrees_with_plugin(passes, Code::UnschedulableAndUnresolvable, code).then_some(lines)
}

/// Formats one comparison: `Claim default/data, volume pv-1: topology.kubernetes.io/zone must be a; the node
/// has b.`
fn zone(comparison: &ZoneMatch) -> String {
    let ZoneMatch { claim, volume, key, wanted, .. } = comparison;
    let found = match &comparison.found {
        None => "the node does not have that label".to_owned(),
        Some((label, value)) if label == key => format!("the node has {value}"),
        Some((label, value)) => format!("the node has {label}={value}"),
    };
    let values: Vec<&str> = wanted.iter().map(String::as_str).collect();
    format!("Claim {claim}, volume {volume}: {key} must be {}; {found}.", values.join(" or "))
}
