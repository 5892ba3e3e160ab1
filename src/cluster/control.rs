//! Whether a live scheduler is armed, is paused and requires confirmation. The engine owns this state, and every view
//! reads its copy.

use std::fmt;

use crate::foreign_bindings::ForeignBinding;

/// What a live scheduler does without further input from its operator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Control {
    /// This instance's progress toward becoming the active scheduler.
    pub leadership: Leadership,
    /// Whether a scheduling cycle advances only when the operator steps it.
    pub is_paused: bool,
    /// Whether decisions require confirmation.
    pub is_confirming: bool,
}

impl Control {
    /// Returns whether the scheduler's decisions are written to the cluster. Otherwise they are predictions.
    pub const fn is_armed(&self) -> bool {
        self.leadership.allows_writes()
    }

    /// Returns whether a cycle stops for the operator's confirmation before its first irreversible write.
    pub const fn asks(&self) -> bool {
        self.is_armed() && self.is_confirming
    }

    /// Returns whether the session is armed, or can become so without another command.
    pub const fn may_write(&self) -> bool {
        self.is_armed()
            || matches!(
                self.leadership,
                Leadership::Checking
                    | Leadership::Waiting { .. }
                    | Leadership::Vacant
                    | Leadership::StandingDown(_)
            )
    }
}

/// An instance's progress toward becoming the active scheduler.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Leadership {
    /// Not a candidate.
    #[default]
    None,
    /// No longer a candidate, because the session was disarmed.
    Disarmed(DisarmReason),
    /// Waiting for the pre-flight check.
    Checking,
    /// Waiting for the Lease.
    Waiting {
        /// The current holder. Empty if unknown.
        holder: String,
    },
    /// On standby, and leaving the free Lease to other candidates because scheduling is paused.
    Vacant,
    /// Holding the Lease.
    Leading,
    /// Writing without leader election; the user guarantees that no other instance writes.
    Unguarded,
    /// Still the leader, but [not writing](crate::stand_down) since this binding by another scheduler.
    StandingDown(ForeignBinding),
    /// No longer a candidate, because the Lease could not be renewed.
    Lost,
    /// Arming was refused, because another scheduler serves the same pods.
    Refused {
        /// A message that names the other scheduler.
        reason: String,
    },
}

impl Leadership {
    /// Returns whether an instance in this state is the active scheduler.
    pub const fn allows_writes(&self) -> bool {
        matches!(self, Self::Leading | Self::Unguarded)
    }
}

/// Why a session was disarmed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DisarmReason {
    /// The operator entered `:disarm`.
    Command,
    /// The process was about to be suspended, and could then neither schedule nor renew its Lease.
    Suspended,
    /// Pods waited for an operator who pressed no key.
    Absence,
    /// Two schedulers would overcommit nodes, and evict twice for one pod.
    OtherScheduler(ForeignBinding),
}

impl fmt::Display for DisarmReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Command => "disarmed by the operator",
            Self::Suspended => "the console was suspended",
            Self::Absence => "pods waited and no key was pressed",
            Self::OtherScheduler(binding) => return binding.fmt(f),
        })
    }
}
