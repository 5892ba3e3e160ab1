//! The description of VolumeRestrictions, and the explanations of its results.

use std::any::Any;

use schedscope_api::NamespacedName;

use super::{DiskConflict, ExclusiveClaims, VolumeRestrictions, disk_conflicts, exclusive_claims};
use crate::framework::wording::text::summary;
use crate::framework::{
    About, ActionType, Code, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation,
    StateContext, StateDescription, Status,
};
use crate::plugins::helper::calculation::{agrees_with_plugin, truncated};

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::Pod,
        actions: ActionType::ALL,
        queue: "the deleted pod used a required volume",
        skip: "the deleted pod used no required volume",
    },
    HintMeaning {
        resource: EventResource::PersistentVolumeClaim,
        actions: ActionType::ALL,
        queue: "the pod uses the claim",
        skip: "the pod does not use the claim",
    },
];

impl ExplainPlugin for VolumeRestrictions {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes where another pod uses a disk that cannot be shared, such as a GCE or AWS \
                   disk. Rejects all nodes while another pod uses a ReadWriteOncePod claim; preemption can \
                   resolve this.",
            see: "Storage / Persistent Volumes (Access Modes); KEP-2485 (ReadWriteOncePod)",
            abbreviation: None,
            skips_filter_if: Some("the pod has no relevant volumes"),
            requeued_by: Some("a pod that releases its volume, its own claim, a new node"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        let ExclusiveClaims { names, n_uses } = data.downcast_ref()?;
        let short = summary(names.iter(), "no ReadWriteOncePod claim");
        let mut description = StateDescription::new("PreFilterVolumeRestrictions", short);
        description.list("readWriteOncePodPVCs", "", names.iter(), |rows, claim| rows.field(claim, ""));
        description.field("conflictingPVCRefCount", n_uses);
        Some(description)
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        restrictions(context, rejection.map_or(Code::Success, Status::code))
            .map(PluginExplanation::from_arithmetic)
    }
}

/// Lists the pods that use the same disks or ReadWriteOncePod claims.
fn restrictions(context: &ExplainContext<'_>, code: Code) -> Option<Vec<String>> {
    let pod = &context.pod.pod;
    let disks = disk_conflicts(pod, context.node);
    let exclusive = exclusive_claims(context.state);
    let namespace = &pod.metadata.namespace;
    let users = exclusive
        .iter()
        .flat_map(|name| users(context, &NamespacedName::new(namespace.clone(), name.as_str())));
    let users: Vec<String> = users.collect();
    let passes = disks.is_empty() && users.is_empty();
    let mut lines = truncated(disks.iter().map(disk), "disk");
    lines.extend(truncated(users.into_iter(), "pod"));
    agrees_with_plugin(passes, Code::Unschedulable, code).then_some(lines)
}

fn disk(conflict: &DiskConflict) -> String {
    let DiskConflict { volume, disk, holder, both_read_only } = conflict;
    let access = if *both_read_only {
        "although both mounts are read-only"
    } else {
        "and at least one mount is read-write"
    };
    format!("Volume {volume}, {disk}: pod {holder} on this node uses it, {access}.")
}

/// Describes the pods that use a ReadWriteOncePod claim.
fn users(context: &ExplainContext<'_>, claim: &NamespacedName) -> Vec<String> {
    let nodes = context.snapshot.list().iter().filter(|node| node.claims().any(|used| used == claim));
    let users = nodes.flat_map(|node| node.pods().iter().map(move |pod| (node, pod)));
    let users = users.filter(|(_, pod)| pod.claims.contains(claim));
    users
        .map(|(node, pod)| {
            format!("Claim {claim} is ReadWriteOncePod: pod {} on {} uses it.", pod.pod.key(), node.name())
        })
        .collect()
}
