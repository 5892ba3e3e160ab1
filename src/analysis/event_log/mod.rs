//! Rebuilds the watch events of the last hour from the Events of a dump or a live cluster.
//!
//! Only these changes are reconstructed: changes to pods, the creation and the outages of nodes, and the binding of
//! `WaitForFirstConsumer` claims. All other objects and fields stay as they are in the input.

mod claims;
mod life;
mod lives;
mod log;
mod nodes;

use schedscope_sandbox::{LoadedState, Sandbox};

pub(crate) use life::PodLife;
use life::StopTime;
use log::EventLog;

/// The lives of the pods of an input, from which logs are built.
pub(crate) struct EventHistory {
    /// The cluster before any simulation.
    pub input: LoadedState,
    /// Pods with one name are adjacent, oldest first.
    pub lives: Vec<PodLife>,
}

impl EventHistory {
    /// Returns `None` unless the input of the cluster is a snapshot.
    pub fn of(cluster: &Sandbox) -> Option<Self> {
        let input = cluster.as_loaded()?;
        let lives = lives::lives(&input.inventory, input.scheduler.objects(), cluster.workloads());
        Some(Self { input, lives })
    }

    /// Returns a log for each assumption about how long a deleted pod keeps its resources, the most likely one first.
    pub fn logs(&self) -> impl Iterator<Item = EventLog<'_>> {
        let LoadedState { scheduler, inventory, .. } = &self.input;
        let stop_times = StopTime::candidates(inventory).into_iter();
        stop_times.map(|stop_time| EventLog::new(scheduler, inventory, &self.lives, stop_time))
    }
}
