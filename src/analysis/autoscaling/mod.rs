//! Whether Karpenter or cluster-autoscaler adds a node for a pod.
//!
//! Each pool gives a [`PoolAnswer`]. That no node can come follows from the pool's rules and status, whatever instance
//! types exist. That one can come requires a node of the cluster whose copy the pool allows and the scheduler accepts.
//! What the autoscaler has reported takes precedence over both. No instance type, price or time is predicted.
//!
//! For example, a pod selects the zone `b`, and a Karpenter NodePool allows `a` and `b`. `requirements` turns the selector
//! into terms, and `launch_options` finds the labels that satisfy both. The `Estimator` then copies a node of the pool
//! into `b`, adds its DaemonSet pods and runs the scheduler's filters. If the pod passes them, the answer is
//! [`Arrival::CanCome`]. If no existing node is large enough, it is [`Arrival::Unknown`], because a larger instance type
//! may exist. If the NodePool allowed only `a`, it would be [`Arrival::CannotCome`], with a [`LabelConflict`].

mod answer;
mod estimator;
mod launch_options;
mod pools;
mod reported;
mod requirements;
mod scale_down;
mod scale_up;

use schedscope_api::Duration;

pub use answer::{Arrival, LabelConflict, PoolAnswer, PoolReason, PoolReport};
pub(crate) use estimator::Estimator;
pub(crate) use pools::{Pool, autoscaler_pods};
pub(crate) use reported::{NO_CAPACITY, answers, doubted, is_about_nodes, leading_answer};
pub use scale_down::ScaleDownBlocker;
pub(crate) use scale_up::{MAX_PODS, NewNode, Review, ScaleUp, shortage, unschedulable_pods};

/// Most nodes are ready well within this time. Bare metal and Windows nodes may not be.
pub(crate) const NODE_START: Duration = Duration::from_secs(5 * 60);
/// Karpenter's resource for kubectl. Other projects have a NodePool too.
pub(crate) const NODE_POOLS: &str = "nodepools.karpenter.sh";
