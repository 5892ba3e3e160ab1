//! Why the pods of a workload are on their nodes.
//!
//! The rules of the replicas, or else the profile, define their goals. Whether a goal is met follows from the nodes
//! alone. If it is not, the history shows the binding or the deletion since which it is unmet. Why a binding avoided the
//! better nodes is found by experiment: the pod is scheduled again on that state, without one factor at a time.
//! kube-scheduler has no equivalent, because it checks a rule only when it places a pod.

mod cause;
mod conflict;
mod experiment;
mod goal;
mod load;
mod query;
mod replicas;
mod report;
mod rules;
mod search;
mod step;
mod trials;
mod unmet;

pub(crate) use cause::PlacementCause;
pub(crate) use experiment::Factor;
pub(crate) use goal::{Aim, Defect, Goal};
pub(crate) use query::Placement;
pub(crate) use replicas::nodes_of;
pub use report::{PlacementReport, StepEvent, StepReport};
pub(crate) use report::{rule_name, violation};
pub(crate) use search::Attribution;
pub use unmet::UnmetRule;
