//! Why the pods of a workload are on their nodes.
//!
//! The rules of the replicas, or else the profile, define their goals. Whether a goal is met follows from the nodes
//! alone. If it is not, the cause is found by experiment: the replicas are scheduled again, without one factor at a time.
//! kube-scheduler has no equivalent, because it checks a rule only when it places a pod.

mod cause;
mod experiment;
mod goal;
mod load;
mod query;
mod replicas;
mod report;
mod rules;
mod unmet;

pub(crate) use cause::PlacementCause;
pub(crate) use experiment::Factor;
pub(crate) use goal::{Aim, Defect, Goal};
pub(crate) use query::Placement;
pub(crate) use replicas::nodes_of;
pub use report::PlacementReport;
pub(crate) use report::violation;
pub use unmet::UnmetRule;
