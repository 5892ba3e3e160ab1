//! A preemptor whose room other pods keep taking, as the Events of its victims show.

use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::inventory::Inventory;
use schedscope_api::lifecycle::LifecycleStep;
use schedscope_api::objects::Pod;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, NamespacedName, Str};

use super::cause::PERIODIC_RETRY;
use crate::wording::counted;

/// How often other pods must have taken the capacity that a pod freed by preemption for that to count as a loop. A
/// single occurrence can be a race.
const MIN_LOSSES: usize = 2;

/// The repeated preemptions of one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreemptionLoop {
    n_victims: usize,
    /// The time from the first victim to the last.
    span: Duration,
    /// The last pod that took the room, with its node.
    taker: (NamespacedName, Str),
    /// The scheduler that bound it, unless that is the preemptor's.
    pub(crate) other_scheduler: Option<Str>,
}

impl PreemptionLoop {
    pub(super) fn find(inventory: &Inventory, pod: &Pod) -> Option<Self> {
        let mut times = Vec::new();
        let mut vacated = BTreeSet::new();
        let mut taker = None;
        // A binding has cost the pod its room only if another preemption follows.
        let mut losses = Vec::new();

        for event in inventory.lifecycle.iter() {
            match &event.step {
                LifecycleStep::Preempted(preemption) if preemption.preemptor_uid == *pod.uid() => {
                    times.push(event.at);
                    vacated.insert(&preemption.node);
                    losses.extend(taker.take());
                }
                LifecycleStep::Bound { node, scheduler, .. } if vacated.remove(node) => {
                    taker = Some((&event.pod, node, scheduler));
                }
                _ => {}
            }
        }

        let last = *times.last()?;
        let (taker, node, scheduler) = *losses.last()?;
        let is_current = inventory.captured_at?.saturating_since(last) <= PERIODIC_RETRY;
        (is_current && losses.len() >= MIN_LOSSES).then(|| Self {
            n_victims: times.len(),
            span: last.saturating_since(times[0]),
            taker: (taker.clone(), node.clone()),
            other_scheduler: Some(scheduler.clone())
                .filter(|name| !name.is_empty() && *name != pod.spec.scheduler_name),
        })
    }
}

impl fmt::Display for PreemptionLoop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "The pod has preempted {} in {}, but ",
            counted(self.n_victims, "pod"),
            format_age(self.span)
        )?;
        match &self.other_scheduler {
            Some(name) => write!(f, "the scheduler {name:?} keeps giving the room to other pods")?,
            None => f.write_str("other pods keep taking the room")?,
        }

        let (taker, node) = &self.taker;
        write!(f, ", such as {taker} on {node}")
    }
}
