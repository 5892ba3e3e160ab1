//! Queueing hints of NodeVolumeLimits.

use super::usage::{CountedVolume, translate_inline};
use crate::plugins::helper::hints::{Event, Hint, has_node, queue_if};
use schedscope_api::objects::{CSINode, CSINodeDriver, Pod, VolumeAttachment};

/// Returns Queue if the deleted pod was assigned or nominated and had a volume that may count toward a limit.
pub(super) fn after_pod_deleted(_: &Pod, event: Event<'_>) -> Hint {
    let deleted = event.old::<Pod>()?;
    queue_if(
        has_node(deleted) && deleted.spec.volumes.iter().any(|volume| CountedVolume::of(volume).is_some()),
    )
}

/// Returns Queue if the pod references a PVC, or has an inline volume whose driver is the deleted
/// attachment's attacher.
pub(super) fn after_attachment_deleted(pod: &Pod, event: Event<'_>) -> Hint {
    let deleted = event.old::<VolumeAttachment>()?;
    for volume in &pod.spec.volumes {
        match CountedVolume::of(volume) {
            None | Some(CountedVolume::Ephemeral) => {}
            Some(CountedVolume::Claim(_)) => return queue_if(true),
            Some(CountedVolume::Inline(_)) => {
                if *deleted.spec.attacher == *translate_inline(pod, volume)?.driver {
                    return queue_if(true);
                }
            }
        }
    }
    queue_if(false)
}

/// Returns Queue if the limit of any driver increased. A missing limit counts as 0.
pub(super) fn after_csi_node_updated(_: &Pod, event: Event<'_>) -> Hint {
    let old = event.old::<CSINode>()?;
    let (_, new) = event.changed::<CSINode>()?;
    let limit = |driver: &CSINodeDriver| {
        driver.allocatable.and_then(|allocatable| allocatable.count).unwrap_or_default()
    };
    // If several entries have the same name, the last one wins.
    let old_limit = |driver: &CSINodeDriver| {
        old.spec.drivers.iter().rfind(|other| other.name == driver.name).map_or(0, limit)
    };
    queue_if(new.spec.drivers.iter().any(|driver| limit(driver) > old_limit(driver)))
}
