//! Rebuilds the watch events of the last hour from the Events of a dump or a live cluster.
//!
//! Only changes to pods and the creation of nodes are undone. All other objects and fields stay as they are in the input.

mod life;
mod lives;
mod log;

pub(crate) use life::{PodLife, StopTime};
pub(crate) use lives::lives;
pub(crate) use log::EventLog;
