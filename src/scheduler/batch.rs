//! Opportunistic batching: reuses the node ranking of one cycle for subsequent equivalent pods.
//!
//! Mirrors `pkg/scheduler/framework/runtime/batch.go` (KEP-5598). Applies only to consecutive pods that have
//! equal signatures. If the last selected node also fits the next pod, its score is stale. The ranking is then
//! unusable, unless the release has [`Behavior::BatchRescoring`].

use std::sync::Arc;

use crate::config::Behavior;
use crate::framework::meter::Measurement;
use crate::framework::runtime::PluginScores;
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, saved_struct};
use crate::framework::{Framework, NodeList, TieBreak};
use schedscope_api::objects::Pod;
use schedscope_api::{Digest, Digestible, Duration, Str, Time};

use super::SchedulerOptions;
use super::cycle::Cycle;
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
pub(super) struct Ranking {
    signature: Str,
    /// The pod that has the signature.
    pod: Arc<Pod>,
    /// The scores of each plugin, if they are needed for rescoring.
    scores: Vec<PluginScores>,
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
    /// The node's index in the scores of each plugin.
    pub index: usize,
}

/// Returns the tie-breaker for a [`RankedNode`].
pub(super) fn randomizer(shared: &SharedState, tie_break: TieBreak) -> u64 {
    match tie_break {
        TieBreak::Random => shared.rng.borrow_mut().next_u64(),
        TieBreak::ByName => 0,
    }
}

/// Why a ranking cannot be rescored.
#[derive(Clone, Copy, Debug)]
enum RescoreError {
    NodeMissing,
    PreScore,
    Score,
}

impl RescoreError {
    /// Returns the label of the metric for flushed batches.
    const fn flush_reason(self) -> &'static str {
        match self {
            Self::NodeMissing => "node_missing",
            Self::PreScore => "prescore_error",
            Self::Score => "rescore_error",
        }
    }
}

impl Ranking {
    /// Creates a ranking of the nodes that were scored but not selected, in any order. Returns `None` if there are none.
    pub fn new(
        (signature, pod): (Str, Arc<Pod>),
        nodes: Vec<RankedNode>,
        scores: Vec<PluginScores>,
        now: Time,
    ) -> Option<Self> {
        (!nodes.is_empty()).then_some(Self { signature, pod, scores, nodes, is_sorted: false, created: now })
    }

    /// Scores `node` for the cycle's pod, adds it, and recomputes all totals, because normalization is relative to
    /// the other nodes. On error, returns upstream's reason and leaves the ranking unchanged.
    fn reinsert(
        &mut self,
        node: RankedNode,
        shared: &SharedState,
        framework: &Framework,
        cycle: &Cycle,
    ) -> Result<(), RescoreError> {
        let positions = self.nodes.iter().chain([&node]).map(|node| shared.snapshot.position(&node.name));
        let positions: Vec<usize> = positions.collect::<Option<_>>().ok_or(RescoreError::NodeMissing)?;
        let nodes = NodeList::at(shared.snapshot.list(), &positions);
        let (handle, pod) = (shared.handle(framework), cycle.pod_info());
        let mut state = cycle.state.clone();
        state.skip_evidence = false;
        if !framework.run_pre_score_plugins(&handle, &mut state, pod, nodes).0.is_success() {
            return Err(RescoreError::PreScore);
        }
        let cached = |plugin: &str, at: usize| {
            let scores = self.scores.iter().find(|scores| scores.plugin == plugin);
            scores.and_then(|scores| scores.raw.get(self.nodes.get(at)?.index)).copied().unwrap_or(0)
        };
        let outcome =
            framework.rescore_last_node(&handle, &state, pod, nodes, cached).or(Err(RescoreError::Score))?;
        self.nodes.push(node);
        for (index, (node, total)) in self.nodes.iter_mut().zip(outcome.totals).enumerate() {
            (node.index, node.total) = (index, total);
        }
        self.scores = outcome.plugins;
        self.is_sorted = false;
        Ok(())
    }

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
        options: &SchedulerOptions,
        cycle: &Cycle,
    ) -> Result<Str, Option<&'static str>> {
        let (pod, can_rescore) = (cycle.pod_info(), options.gates.has(Behavior::BatchRescoring));
        let ranking = self.ranking.as_mut().filter(|ranking| !ranking.nodes.is_empty()).ok_or(None)?;
        let last =
            self.last.as_ref().filter(|last| last.number + 1 == cycle.number).ok_or(Some("pod_skipped"))?;
        if can_rescore && !pod.pod.status.nominated_node_name.is_empty() {
            return Err(Some("pod_nominated"));
        }
        if cycle.signature.as_ref() != Some(&ranking.signature) {
            return Err(Some("pod_incompatible"));
        }
        if shared.now > ranking.created + BATCH_AGE_MAX {
            return Err(Some("expired"));
        }
        let last_node = shared.snapshot.get(&last.selected).ok_or(Some("node_missing"))?;
        let status = framework.run_filter_plugins(&shared.handle(framework), &cycle.state, pod, last_node);
        if status.is_success() && can_rescore {
            let since = framework.metering.stamp();
            let randomizer = randomizer(shared, options.tie_break);
            let node = RankedNode { total: 0, randomizer, name: last.selected.clone(), index: 0 };
            let result = ranking.reinsert(node, shared, framework, cycle);
            if let Some(since) = since {
                framework.metering.take(Measurement::BatchRescored { profile: &cycle.profile_name, since });
            }
            result.map_err(RescoreError::flush_reason)?;
        } else if !status.is_rejected() {
            return Err(Some(if can_rescore { "filter_error" } else { "node_not_full" }));
        }
        ranking.take_best().ok_or(None)
    }

    /// Computes the signature of a restored ranking. It is not saved, because it contains labels and images.
    pub fn sign_again(&mut self, framework: &Framework) {
        let sign =
            |ranking: Ranking| Some(Ranking { signature: framework.signature_of(&ranking.pod)?, ..ranking });
        self.ranking = self.ranking.take().and_then(sign);
    }

    /// Stores the result of a cycle (`StoreScheduleResults`). The ranking is kept if the hinted node was selected.
    pub fn store(&mut self, cycle: &Cycle, selected: &Str, ranking: Option<Ranking>) {
        self.last = Some(LastCycle { number: cycle.number, selected: selected.clone() });
        if cycle.node_hint.as_ref() != Some(selected) {
            self.ranking = ranking;
        }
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

saved_struct!(Batch { ranking, last });
saved_struct!(Ranking { pod, scores, nodes, is_sorted, created; signature: Str::default() });
saved_struct!(LastCycle { number, selected });

impl Saved for RankedNode {
    fn save(&self, writer: &mut StateWriter) -> Value {
        ((self.total, self.randomizer.cast_signed()), self.name.clone(), self.index).save(writer)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let ((total, randomizer), name, index): ((i64, i64), Str, usize) = Saved::restore(saved, reader)?;
        Ok(Self { total, randomizer: randomizer.cast_unsigned(), name, index })
    }
}
