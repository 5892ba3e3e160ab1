//! The description of NodeVolumeLimits, and the explanations of its results.

use std::any::Any;

use super::{DriverUse, EvaluatedNodes, IncomingVolumes, NodeVolumeLimits, explain_limits};
use crate::framework::wording::text::counted;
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
        resource: EventResource::Pod,
        actions: ActionType::ALL,
        queue: "a scheduled pod with volumes was deleted",
        skip: "the deleted pod was not scheduled, or had no attachable volumes",
    },
    HintMeaning {
        resource: EventResource::VolumeAttachment,
        actions: ActionType::ALL,
        queue: "a volume was detached, and the pod has attachable volumes",
        skip: "the detached volume has a driver that the pod does not use",
    },
    HintMeaning {
        resource: EventResource::CsiNode,
        actions: ActionType::ALL,
        queue: "the limit of a driver is higher, or the CSINode is new",
        skip: "no driver's limit is higher than before",
    },
];

impl ExplainPlugin for NodeVolumeLimits {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes that would exceed the CSINode limit on attached volumes of a CSI driver. \
                   A volume that is already attached counts once.",
            see: "Storage / Node-specific Volume Limits",
            abbreviation: Some("VolumeLimits"),
            skips_filter_if: Some("the pod has no relevant volumes"),
            requeued_by: Some("a deleted pod with volumes, a detached volume, a higher limit"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        if let Some(nodes) = data.downcast_ref::<EvaluatedNodes>() {
            let short = format!("attached volumes of {}", counted(nodes.n_nodes, "node"));
            return Some(StateDescription::without_upstream_key("VolumeUsage", short));
        }
        let IncomingVolumes { with_csi_node, .. } = data.downcast_ref()?;
        let short = match with_csi_node {
            Ok(volumes) => counted(volumes.len(), "CSI volume"),
            Err(error) => error.to_string(),
        };
        let mut description = StateDescription::without_upstream_key("NewVolumes", short);
        let volumes = with_csi_node.iter().flat_map(|volumes| volumes.iter());
        description.list("volumes", "", volumes, |rows, (volume, driver)| rows.field(volume, driver));
        Some(description)
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        limits(context, rejection.map_or(Code::Success, Status::code)).map(PluginExplanation::from_arithmetic)
    }
}

/// Lists each driver's volume count and limit.
fn limits(context: &ExplainContext<'_>, code: Code) -> Option<Vec<String>> {
    let drivers = explain_limits(context.state, context.node.name())?;
    let passes = !drivers.iter().any(DriverUse::is_exceeded);
    let lines = drivers.iter().flat_map(|driver| driver_lines(driver, context.node.name()));
    agrees_with_plugin(passes, Code::Unschedulable, code).then(|| lines.collect())
}

/// Formats a driver's volume count against the limit in the node's CSINode, and lists the new volumes.
fn driver_lines(usage: &DriverUse, node: &str) -> Vec<String> {
    let driver = &usage.driver;
    let new = usage.new.len();
    let Some(limit) = usage.limit else {
        return vec![format!(
            "{driver}: CSINode {node} sets no limit, and the pod adds {}",
            counted(new, "volume")
        )];
    };

    let relation = match (usage.is_exceeded(), new) {
        (true, _) => format!("> {limit}, the limit of CSINode {node}"),
        (false, 0) => {
            format!("of {limit} allowed by CSINode {node}; not checked, because the pod adds no volume")
        }
        (false, _) => format!("<= {limit}, the limit of CSINode {node}"),
    };
    let mut lines = vec![format!(
        "{driver}: {} in use + {} other attached + {new} new = {} {relation}",
        usage.used,
        usage.attached,
        usage.total()
    )];

    if usage.shared > 0 {
        lines.push(format!("  {} of the pod already in use on the node", counted(usage.shared, "volume")));
    }
    let new_volumes = usage.new.iter().map(|volume| format!("  new: {volume}"));
    lines.extend(truncated(new_volumes, "volume"));
    lines
}
