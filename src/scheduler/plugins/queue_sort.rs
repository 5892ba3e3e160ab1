//! PrioritySort: orders pods by descending priority, then by the time at which they were added to the queue.
//!
//! Follows `plugins/queuesort/priority_sort.go`.

use super::names;
use crate::framework::{About, ExplainPlugin, Plugin, QueueSortPlugin, QueuedPodInfo};

#[derive(Clone, Copy, Debug, Default)]
pub struct PrioritySort;

impl Plugin for PrioritySort {
    fn name(&self) -> &'static str {
        names::PRIORITY_SORT
    }
    implements! { as_queue_sort: QueueSortPlugin, as_explain: ExplainPlugin }
}

impl QueueSortPlugin for PrioritySort {
    fn less(&self, a: &QueuedPodInfo, b: &QueuedPodInfo) -> bool {
        let first = a.pod().priority();
        let second = b.pod().priority();
        first > second || first == second && a.timestamp < b.timestamp
    }
}

impl ExplainPlugin for PrioritySort {
    fn about(&self) -> About {
        About {
            text: "Orders activeQ by priority, then by the time at which pods were queued. All profiles \
                   must use the same QueueSort plugin.",
            see: "Scheduling, Preemption and Eviction / Scheduling Framework (QueueSort)",
            ..About::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::framework::PodInfo;
    use crate::plugins::fixtures::pod;
    use schedscope_api::Time;

    fn queued(spec: &str, secs: u64) -> QueuedPodInfo {
        QueuedPodInfo::new(Arc::new(PodInfo::new(pod(spec))), Time::from_secs(secs))
    }

    #[test]
    fn pods_are_sorted_by_priority_then_by_timestamp() {
        let less = |a: &QueuedPodInfo, b: &QueuedPodInfo| PrioritySort.less(a, b);
        let low = queued("{spec: {priority: 10}}", 1);
        let high = queued("{spec: {priority: 100}}", 2);
        assert!(less(&high, &low) && !less(&low, &high));
        let early = queued("{spec: {priority: 10}}", 1);
        let late = queued("{spec: {priority: 10}}", 2);
        assert!(less(&early, &late) && !less(&late, &early));
        // An unset priority is 0, and a pod does not sort before itself.
        let none = queued("{}", 5);
        let negative = queued("{spec: {priority: -1}}", 1);
        assert!(less(&none, &negative) && !less(&none, &none));
    }
}
