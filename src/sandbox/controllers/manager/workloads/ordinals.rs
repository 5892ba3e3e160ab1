//! The pods of a StatefulSet by ordinal, with the indexes that spare a sync from reading the healthy ones.

use std::ops::Range;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{SharedMap, SharedSet, Str, Time};

use super::ownership::{REVISION_HASH, ordinal};
use super::pod_summaries::PodSummary;
use crate::controllers::manager::pods::ready_since;
use crate::store::SandboxApi;
use crate::store::eviction::counts_as_ready;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ordinals {
    /// The pods that have not finished, including terminating ones.
    pub pods: SharedMap<i32, Arc<Pod>>,
    /// The ordinals that have no pod, but whose predecessor has one.
    gaps: SharedSet<i32>,
    /// The pods that are terminating or not ready.
    unready: SharedSet<i32>,
    by_ready_time: SharedSet<(Time, i32)>,
    by_revision: SharedMap<Option<Str>, SharedSet<i32>>,
}

impl Ordinals {
    /// Iterates over the ordinals in a range that have no pod, lowest first.
    pub fn missing(&self, range: Range<i32>) -> impl Iterator<Item = i32> {
        let first_from = |number: i32| {
            if self.pods.contains_key(&number) { self.gaps.get_next(&number).copied() } else { Some(number) }
        };
        std::iter::successors(first_from(range.start), move |number| first_from(number.checked_add(1)?))
            .take_while(move |number| *number < range.end)
    }

    /// Returns the ordinals of the pods that are terminating, are not ready, or became ready at a `recent` time.
    pub fn unsettled(&self, recent: Range<Time>) -> SharedSet<i32> {
        let recent = self.by_ready_time.range((recent.start, i32::MIN)..(recent.end, i32::MIN));
        let mut numbers = self.unready.clone();
        numbers.extend(recent.map(|(_, number)| *number));
        numbers
    }

    /// Returns the highest ordinal whose pod is not updated. `is_updated` must depend only on the revision.
    pub fn highest_outdated(&self, is_updated: impl Fn(&Pod) -> bool) -> Option<i32> {
        let highest_of_each_revision = self.by_revision.values().filter_map(SharedSet::get_max).copied();
        highest_of_each_revision
            .filter(|number| self.pods.get(number).is_some_and(|pod| !is_updated(pod)))
            .max()
    }

    fn update_gaps_around(&mut self, number: i32) {
        for number in [number, number.saturating_add(1)] {
            if !self.pods.contains_key(&number) && self.pods.contains_key(&number.saturating_sub(1)) {
                self.gaps.insert(number);
            } else {
                self.gaps.remove(&number);
            }
        }
    }
}

impl PodSummary for Ordinals {
    fn add(&mut self, api: &SandboxApi, pod: &Arc<Pod>) {
        let Some(number) = ordinal_of(pod) else { return };

        // Handwritten names can have the same ordinal. That which the controller gives, `db-1` and not `db-01`, sorts last.
        if let Some(other) = self.pods.get(&number).cloned() {
            if other.metadata.name > pod.metadata.name {
                return;
            }
            self.remove(api, &other);
        }

        self.pods.insert(number, Arc::clone(pod));
        self.update_gaps_around(number);
        self.by_revision.entry(revision_of(pod)).or_default().insert(number);
        if pod.is_terminating() || !counts_as_ready(api, pod) {
            self.unready.insert(number);
        }
        self.by_ready_time.extend(ready_since(pod).map(|since| (since, number)));
    }

    fn remove(&mut self, _: &SandboxApi, pod: &Arc<Pod>) {
        let is_stored =
            |number: &i32| self.pods.get(number).is_some_and(|it| it.metadata.name == pod.metadata.name);
        let Some(number) = ordinal_of(pod).filter(is_stored) else { return };

        self.pods.remove(&number);
        self.update_gaps_around(number);
        self.unready.remove(&number);
        if let Some(since) = ready_since(pod) {
            self.by_ready_time.remove(&(since, number));
        }

        let revision = revision_of(pod);
        if let Some(numbers) = self.by_revision.get_mut(&revision) {
            numbers.remove(&number);
            if numbers.is_empty() {
                self.by_revision.remove(&revision);
            }
        }
    }
}

/// Returns the ordinal that a pod occupies. One that has finished occupies none.
fn ordinal_of(pod: &Pod) -> Option<i32> {
    if pod.is_terminal() {
        return None;
    }
    ordinal(&pod.metadata.controller()?.name, &pod.metadata.name)
}

fn revision_of(pod: &Pod) -> Option<Str> {
    pod.metadata.labels.get(REVISION_HASH).cloned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use schedscope_api::Rng;
    use serde_json::json;

    use super::*;
    use crate::testkit::pod;
    use crate::testkit::sandboxes::{api_of, node};

    fn random_pod(number: i32, rng: &mut Rng) -> Arc<Pod> {
        let owner = json!([{"kind": "StatefulSet", "name": "db", "controller": true}]);
        let ready = json!([{
            "type": "Ready",
            "status": if rng.below(4) == 0 { "False" } else { "True" },
            "lastTransitionTime": Time::from_secs(rng.below(10) as u64),
        }]);
        pod(&format!("db-{number}"))
            .on("a")
            .label(REVISION_HASH, ["first", "second", "current"][rng.below(3)])
            .with("metadata.ownerReferences", owner)
            .with("metadata.deletionTimestamp", json!((rng.below(8) == 0).then_some(Time::from_secs(20))))
            .with("status.phase", json!(if rng.below(8) == 0 { "Failed" } else { "Running" }))
            .with("status.conditions", ready)
            .build()
    }

    #[test]
    fn the_indexes_give_the_same_answers_as_a_scan_of_the_pods() {
        let api = api_of(&node("a", "1"));
        let is_updated = |pod: &Pod| revision_of(pod).as_deref() == Some("current");
        let mut rng = Rng::new(1);
        let mut ordinals = Ordinals::default();
        let mut pods: BTreeMap<i32, Arc<Pod>> = BTreeMap::new();

        for _ in 0..2000 {
            let number = rng.below(12) as i32;
            pods.remove(&number).inspect(|old| ordinals.remove(&api, old));
            if rng.below(4) > 0 {
                ordinals.add(&api, pods.entry(number).or_insert(random_pod(number, &mut rng)));
            }

            let matching = |condition: &dyn Fn(&Pod) -> bool| {
                let pods = pods.iter().filter(|(_, pod)| !pod.is_terminal() && condition(pod));
                SharedSet::<i32>::from_iter(pods.map(|(number, _)| *number))
            };

            let desired = rng.below(8) as i32..rng.below(16) as i32;
            let missing = desired.clone().filter(|number| !matching(&|_| true).contains(number));
            assert_eq!(Vec::from_iter(ordinals.missing(desired)), Vec::from_iter(missing));

            let recent = Time::from_secs(5)..Time::from_secs(5 + rng.below(4) as u64);
            let is_recent = |pod: &Pod| ready_since(pod).is_some_and(|since| recent.contains(&since));
            let unsettled =
                matching(&|pod| pod.is_terminating() || !counts_as_ready(&api, pod) || is_recent(pod));
            assert_eq!(ordinals.unsettled(recent), unsettled);

            let outdated = matching(&|pod| !is_updated(pod));
            assert_eq!(ordinals.highest_outdated(is_updated).as_ref(), outdated.get_max());
        }
    }
}
