//! The progress of a pod's volume binding in PreBind, for display.

use super::StateData;
use super::pre_bind::PreBindStage;
use crate::framework::CycleState;
use schedscope_api::{NamespacedName, Str, Time};

/// The volume bindings and provisioning that a pod is waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeWait {
    /// Static bindings, as pairs of claim and existing volume.
    pub bound: Vec<(NamespacedName, Str)>,
    /// Claims whose volumes are dynamically provisioned.
    pub provisioned: Vec<NamespacedName>,
    /// Number of completed writes. There is one write per claim.
    pub n_written: usize,
    /// The binding deadline, or `None` while writes are still in progress.
    pub until: Option<Time>,
    /// Time of the next binding check.
    pub next_poll: Option<Time>,
}

/// Returns what the pod is waiting for, or `None` if Reserve has not run or found nothing to bind.
pub fn volume_wait(state: &CycleState) -> Option<VolumeWait> {
    let data = state.read::<StateData>()?;
    let (_, volumes) = data.reserved.as_ref()?;
    let times = data.progress.as_ref().and_then(PreBindStage::poll_times);
    let bound = volumes.bindings.iter().map(|binding| (binding.claim.key(), binding.volume.name().clone()));
    Some(VolumeWait {
        bound: bound.collect(),
        provisioned: volumes.provisions.iter().map(|provision| provision.claim.key()).collect(),
        n_written: data.progress.as_ref().map_or(0, |progress| progress.n_written),
        until: times.map(|(until, _)| until),
        next_poll: times.map(|(_, next)| next),
    })
}
