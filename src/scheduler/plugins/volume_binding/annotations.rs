//! The annotations through which the scheduler, the PV controller and provisioners coordinate.

/// The claim annotation that names the node for which the volume is provisioned.
pub const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
/// The claim annotation whose presence marks the binding as complete.
pub const BIND_COMPLETED: &str = "pv.kubernetes.io/bind-completed";
/// The volume or claim annotation whose presence marks the binding as automatic rather than manual.
pub const BOUND_BY_CONTROLLER: &str = "pv.kubernetes.io/bound-by-controller";
