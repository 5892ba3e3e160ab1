//! The side effects of a fix on other pods, found by comparing runs with and without it.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, SharedMap, Str};
use schedscope_sandbox::Sandbox;

use crate::explain::first_and_more;

/// Maximum number of pods named per line.
const N_NAMED: usize = 5;

/// The effects on other pods that occur only with the changes.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct SideEffects {
    /// Pods that are evicted, explicitly or by preemption.
    pub evicted: Vec<NamespacedName>,
    /// Pods that would have been scheduled but now stay pending.
    pub stuck: Vec<NamespacedName>,
    /// Pods that are scheduled on a different node, often due to random tie-breaking: pod, old node, new
    /// node.
    pub moved: Vec<(NamespacedName, Str, Str)>,
    /// Additional pods that are scheduled.
    pub also_placed: Vec<(NamespacedName, Str)>,
}

impl SideEffects {
    /// Returns whether no other pod is affected.
    pub const fn is_empty(&self) -> bool {
        self.evicted.is_empty()
            && self.stuck.is_empty()
            && self.moved.is_empty()
            && self.also_placed.is_empty()
    }

    /// Formats the effects as human-readable lines.
    pub fn lines(&self) -> Vec<String> {
        if self.is_empty() {
            return vec!["no other pods are affected".to_owned()];
        }
        let moved = self.moved.iter().map(|(pod, from, to)| format!("{pod} ({from} -> {to})"));
        let placed = self.also_placed.iter().map(|(pod, node)| format!("{pod} (on {node})"));
        let lists = [
            ("evicted", first_and_more(self.evicted.iter(), N_NAMED)),
            ("no longer schedulable", first_and_more(self.stuck.iter(), N_NAMED)),
            ("on another node", first_and_more(moved, N_NAMED)),
            ("also scheduled", first_and_more(placed, N_NAMED)),
        ];
        let lists = lists.into_iter().filter(|(_, pods)| !pods.is_empty());
        lists.map(|(label, pods)| format!("{label}: {pods}")).collect()
    }

    /// Returns the cost of the effects: 4 per eviction beyond the `n_explicit` explicit ones, and 10 per pod
    /// that stays pending. A pod on a different node costs nothing, because the choice may be random.
    pub(super) fn cost(&self, n_explicit: usize) -> u32 {
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        let n_extra = count(self.evicted.len().saturating_sub(n_explicit));
        n_extra.saturating_mul(4).saturating_add(count(self.stuck.len()).saturating_mul(10))
    }
}

/// Compares the final placement of all pods except `subject`.
pub(super) fn side_effects(
    start: &Sandbox,
    without: &Sandbox,
    with: &Sandbox,
    subject: &NamespacedName,
) -> SideEffects {
    let [before, base, now] = [start, without, with].map(|sandbox| &sandbox.api().objects().pods);
    let node_of = |pods: &SharedMap<NamespacedName, Arc<Pod>>, key: &NamespacedName| {
        let pod = pods.get(key).filter(|pod| pod.is_assigned() && !pod.is_terminating());
        pod.map(|pod| pod.spec.node_name.clone())
    };
    let mut effects = SideEffects::default();
    for (key, pod) in base.iter().filter(|(key, _)| *key != subject) {
        // Fast path: most pods are unchanged.
        if now.get(key).is_some_and(|now| Arc::ptr_eq(now, pod)) {
            continue;
        }
        match (node_of(base, key), node_of(now, key)) {
            (Some(from), Some(to)) if from != to => effects.moved.push((key.clone(), from, to)),
            (Some(_), None) if node_of(before, key).is_some() => effects.evicted.push(key.clone()),
            (Some(_), None) => effects.stuck.push(key.clone()),
            (None, Some(to)) => effects.also_placed.push((key.clone(), to)),
            _ => {}
        }
    }
    for key in now.keys().filter(|key| *key != subject && !base.contains_key(*key)) {
        if let Some(to) = node_of(now, key) {
            effects.also_placed.push((key.clone(), to));
        }
    }
    effects
}
