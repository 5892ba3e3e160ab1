//! The order in which the pods of a manifest reach the scheduler.
//!
//! `kubectl apply` creates one object after another, so of two pods with the same priority, the one that is written first
//! is scheduled first. The sandbox creates them all at one instant, and its controllers work in the order of names.

use std::collections::BTreeMap;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::Workload;
use schedscope_api::{Object, Uid};

use crate::controllers::manager::workloads::ownership::WorkloadKey;
use crate::workloads::{Owner, Workloads};

/// The position of each workload in its manifest.
#[derive(Debug)]
pub(crate) struct FileOrder(BTreeMap<WorkloadKey, usize>);

/// When a new pod arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    /// By itself, as the event with this index.
    Single(usize),
    /// With the other pods of the workload at this position. Those of an unlisted workload come first.
    Replica(Option<usize>),
}

impl FileOrder {
    pub fn new<'a>(workloads: impl Iterator<Item = &'a Workload>) -> Self {
        Self(workloads.map(|it| (it.kind(), it.key())).zip(0..).collect())
    }

    /// Splits simultaneous events into groups that follow each other. A group has the events of one new pod, or of the new
    /// pods of one workload. All other events precede them in the first group.
    pub fn arrivals(&self, events: Vec<WatchEvent>, workloads: Workloads<'_>) -> Vec<Vec<WatchEvent>> {
        let mut turns: BTreeMap<Uid, Turn> = BTreeMap::new();
        let mut groups: BTreeMap<Turn, Vec<WatchEvent>> = BTreeMap::new();
        let mut others = Vec::new();

        for (index, event) in events.into_iter().enumerate() {
            if let WatchEvent::Added(Object::Pod(pod)) = &event
                && !pod.is_assigned()
            {
                turns.insert(pod.uid().clone(), self.turn(pod, index, workloads));
            }
            match turns.get(&event.object().metadata().uid) {
                Some(turn) => groups.entry(*turn).or_default().push(event),
                None => others.push(event),
            }
        }

        let mut groups = groups.into_values();
        others.extend(groups.next().into_iter().flatten());
        std::iter::once(others).chain(groups).collect()
    }

    fn turn(&self, pod: &Pod, index: usize, workloads: Workloads<'_>) -> Turn {
        match workloads.owners(pod).pop() {
            Some(Owner::Workload(top)) if top.is_simulated => {
                Turn::Replica(self.0.get(&(top.workload.kind(), top.workload.key())).copied())
            }
            _ => Turn::Single(index),
        }
    }
}
