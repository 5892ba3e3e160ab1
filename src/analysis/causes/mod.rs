//! The root cause of a Pending pod.
//!
//! The search runs every Filter plugin on every node, reduces each rejection to an [`Obstacle`], sets aside the
//! nodes that the pod is not meant for, and selects the obstacle that blocks it on the others. Only that obstacle is
//! then looked up in the cluster's objects, so the cost beyond the evaluation does not depend on the number of
//! rejections. The result is the pod's [`Causes`].

mod assessment;
mod cause;
mod describe;
mod devices;
mod funnel;
mod gang;
mod holders;
mod labels;
mod obstacle;
pub(crate) mod outside;
mod placement;
mod resources;
mod revision;
mod root_cause;
mod sentence;
mod setting;
mod shared_obstacles;
mod terminating;
mod unknown;
mod volumes;

use schedscope_sandbox::taints;

pub use cause::*;
pub use funnel::{Funnel, FunnelRow};
pub use labels::nearest;
pub(crate) use obstacle::daemon_node;
pub use obstacle::{Obstacle, UNTOLERATED_TAINT, reason_name};
pub use outside::*;
pub use resources::{TinyRequest, tiny_memory_request};
pub use root_cause::{Causes, DiagnosisOutcome, NoPreemption};
pub(crate) use root_cause::{causes_from, evaluate, find_causes, find_outcome};
pub use setting::Setting;
pub use taints::{KnownTaint, TaintClass, is_virtual_node, known_taint};
pub(crate) use terminating::leaving_pods;
pub use unknown::unknown_cause;
