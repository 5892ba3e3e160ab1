//! Helpers shared by plugins: taints, score normalization, queueing hints, signatures, default
//! spreading and devices.
//!
//! Follows `pkg/scheduler/framework/plugins/helper` and parts of `pkg/scheduler/util`.

pub mod arithmetic;
pub(super) mod calculation;
pub mod csi_translation;
pub mod demands;
pub mod devices;
pub mod ephemeral;
pub(super) mod hints;
pub mod listers;
pub mod normalize_score;
pub mod shape_score;
pub(super) mod signers;
pub mod spread;
pub mod taints;
pub mod volumes;
