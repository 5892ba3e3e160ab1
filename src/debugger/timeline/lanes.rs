//! The way of each pod through the scheduler, for a bounded number of pods.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::{Duration, NamespacedName, SharedMap, Str};
use schedscope_scheduler::pod_stages::{PodStage, StageChange};

/// Maximum number of lanes. A new pod replaces one that has left the scheduler, or else gets no lane.
pub const LANES_MAX: usize = 2_000;
/// Maximum number of steps in a lane. The oldest are dropped first.
const STEPS_MAX: usize = 128;

/// A point on the timeline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Point {
    /// Number of operations before the point, counted from the oldest retained one.
    pub position: usize,
    /// Time since the start of the session.
    pub elapsed: Duration,
}

/// The stages of one pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lane {
    /// The name of the pod's controller or pod group.
    pub owner: Option<Str>,
    /// When the pod entered each stage, oldest first.
    pub steps: VecDeque<(Point, PodStage)>,
    /// When the pod arrived, if its oldest steps have been dropped.
    pub dropped_since: Option<Point>,
}

impl Lane {
    fn is_finished(&self) -> bool {
        self.steps.back().is_some_and(|(_, stage)| stage.is_final())
    }
}

/// Lanes by pod.
pub type Lanes = SharedMap<NamespacedName, Arc<Lane>>;

#[derive(Debug, Default)]
pub(super) struct LaneBuilder {
    pub lanes: Lanes,
    /// The pods that have left the scheduler, oldest first.
    finished: VecDeque<NamespacedName>,
}

impl LaneBuilder {
    pub fn add(&mut self, at: Point, change: &StageChange) {
        if !self.lanes.contains_key(&change.pod) && !self.make_room() {
            return;
        }

        let lane = Arc::make_mut(self.lanes.entry(change.pod.clone()).or_default());
        match (lane.is_finished(), change.stage.is_final()) {
            (false, true) => self.finished.push_back(change.pod.clone()),
            // A new pod has the name of an old one.
            (true, false) => self.finished.retain(|pod| *pod != change.pod),
            _ => {}
        }

        lane.owner = change.owner.clone().or(lane.owner.take());
        if lane.steps.len() == STEPS_MAX {
            let dropped = lane.steps.pop_front().map(|(at, _)| at);
            lane.dropped_since = lane.dropped_since.or(dropped);
        }
        lane.steps.push_back((at, change.stage));
    }

    fn make_room(&mut self) -> bool {
        self.lanes.len() < LANES_MAX
            || self.finished.pop_front().is_some_and(|pod| self.lanes.remove(&pod).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pods_that_have_left_the_scheduler_lose_their_lanes() {
        let mut builder = LaneBuilder::default();
        let key = |n: usize| NamespacedName::new("default", format!("p-{n}"));
        let mut add =
            |n, stage| builder.add(Point::default(), &StageChange { pod: key(n), owner: None, stage });
        (0..LANES_MAX).for_each(|n| add(n, PodStage::Permit));
        add(0, PodStage::Removed);
        add(1, PodStage::Removed);
        for n in [0, LANES_MAX, LANES_MAX + 1] {
            add(n, PodStage::Permit);
        }
        let has_lane = [0, 1, LANES_MAX, LANES_MAX + 1].map(|n| builder.lanes.contains_key(&key(n)));
        assert_eq!(has_lane, [true, false, true, false]);
    }
}
