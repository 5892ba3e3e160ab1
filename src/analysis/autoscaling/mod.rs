//! Whether Karpenter or cluster-autoscaler adds a node for a pod.
//!
//! Each pool gives a [`PoolAnswer`]. That no node can come follows from the pool's rules and status, whatever instance
//! types exist. That one can come requires a node of the cluster whose copy the pool allows and the scheduler accepts.
//! What the autoscaler has reported takes precedence over both. No instance type, price or time is predicted.

mod answer;
mod estimator;
mod launch_options;
mod pools;
mod reported;
mod requirements;
mod scale_down;
mod scale_up;

pub use answer::{Arrival, LabelConflict, PoolAnswer, PoolReason, PoolReport};
pub(crate) use estimator::Estimator;
pub(crate) use pools::{Pool, autoscaler_pods};
pub(crate) use reported::{answers, doubted, is_about_nodes, leading_answer};
pub use scale_down::ScaleDownBlocker;
pub(crate) use scale_up::{MAX_PODS, NewNode, Review, ScaleUp, shortage, unschedulable_pods};
