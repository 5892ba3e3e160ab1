//! The leader election state of a scheduler instance.

/// This instance's progress toward becoming the active scheduler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leadership {
    /// Not a candidate.
    None,
    /// Waiting for the Lease.
    Waiting {
        /// The current holder. Empty if unknown.
        holder: String,
    },
    /// Holding the Lease.
    Leading,
    /// Writing without leader election; the user guarantees that no other instance writes.
    Unguarded,
    /// Arming was refused, because another scheduler serves the same pods.
    Refused {
        /// A message that names the other scheduler.
        reason: String,
    },
}
