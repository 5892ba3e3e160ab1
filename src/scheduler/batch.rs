//! Opportunistic batching: reuses the node ranking of one cycle for subsequent equivalent pods.
//!
//! Mirrors `pkg/scheduler/framework/runtime/batch.go` (KEP-5598). Applies only to consecutive pods that have
//! equal signatures and fill their nodes: the last selected node must not fit the next pod, because otherwise
//! that node would need to be rescored.

use crate::framework::{CycleState, Framework, PodInfo};
use schedscope_api::{Digest, Digestible, Duration, Str, Time};

use super::shared_state::SharedState;

/// Maximum age of a ranking (`maxBatchAge`).
const BATCH_AGE_MAX: Duration = Duration::from_millis(500);

/// A profile's batching state from its last cycle.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Batch {
    ranking: Option<Ranking>,
    last: Option<LastCycle>,
}

#[derive(Clone, Debug, PartialEq)]
struct Ranking {
    signature: Str,
    /// The nodes that were not selected. Sorted on first use, with the best node last.
    nodes: Vec<RankedNode>,
    is_sorted: bool,
    created: Time,
}

/// A node that was scored but not selected.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct RankedNode {
    /// The total weighted score.
    pub total: i64,
    /// The tie-breaker. The lower value wins.
    pub randomizer: u64,
    /// The node.
    pub name: Str,
}

impl Ranking {
    /// Removes and returns the best node. Sorts lazily, because most rankings are never used.
    fn take_best(&mut self) -> Option<Str> {
        if !self.is_sorted {
            self.is_sorted = true;
            self.nodes.sort_unstable_by(|a, b| {
                a.total.cmp(&b.total).then_with(|| (b.randomizer, &b.name).cmp(&(a.randomizer, &a.name)))
            });
        }
        self.nodes.pop().map(|node| node.name)
    }
}

#[derive(Clone, Debug, PartialEq)]
struct LastCycle {
    number: u64,
    selected: Str,
}

impl Batch {
    /// Removes and returns the next node of the ranking as a hint for this pod (`GetNodeHint`). If a ranking
    /// exists but cannot be used, the error contains upstream's reason.
    pub fn node_hint(
        &mut self,
        shared: &SharedState,
        framework: &Framework,
        state: &CycleState,
        pod: &PodInfo,
        signature: Option<&Str>,
        cycle_number: u64,
    ) -> Result<Str, Option<&'static str>> {
        let ranking = self.ranking.as_mut().filter(|ranking| !ranking.nodes.is_empty()).ok_or(None)?;
        let last =
            self.last.as_ref().filter(|last| last.number + 1 == cycle_number).ok_or(Some("pod_skipped"))?;
        if signature != Some(&ranking.signature) {
            return Err(Some("pod_incompatible"));
        }
        if shared.now > ranking.created + BATCH_AGE_MAX {
            return Err(Some("expired"));
        }
        let last_node = shared.snapshot.get(&last.selected).ok_or(Some("node_missing"))?;
        let status = framework.run_filter_plugins(&shared.handle(framework), state, pod, last_node);
        if status.is_rejected() { ranking.take_best().ok_or(None) } else { Err(Some("node_not_full")) }
    }

    /// Stores the result of a cycle (`StoreScheduleResults`). `others` are the nodes that were scored but not
    /// selected, in any order.
    pub fn store(
        &mut self,
        now: Time,
        signature: Option<&Str>,
        hint: Option<&Str>,
        selected: &Str,
        others: Vec<RankedNode>,
        cycle_number: u64,
    ) {
        self.last = Some(LastCycle { number: cycle_number, selected: selected.clone() });
        if hint == Some(selected) {
            return;
        }
        self.ranking = match signature {
            Some(signature) if !others.is_empty() => {
                Some(Ranking { signature: signature.clone(), nodes: others, is_sorted: false, created: now })
            }
            Some(_) | None => None,
        };
    }
}

impl Digestible for Batch {
    fn digest(&self, digest: &mut Digest) {
        digest.bool(self.ranking.is_some());
        if let Some(ranking) = &self.ranking {
            digest.str(&ranking.signature).u64(ranking.created.as_nanos()).len(ranking.nodes.len());
        }
        if let Some(last) = &self.last {
            digest.u64(last.number).str(&last.selected);
        }
    }
}
