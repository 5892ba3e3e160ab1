//! Opportunistic batching: reuses the node ranking of one cycle for subsequent equivalent pods (KEP-5598).
//!
//! The pods of a large job are alike, so filtering and scoring all nodes for each repeats the same work. A
//! *signature* holds the fields of a pod that the plugins read. After a cycle, the nodes that were scored but not
//! selected are stored with that signature. If the next pod has the same one, the best stored node is its *hint*.
//! Only that node is filtered, and if it passes, it is selected without scoring.
//!
//! One node has changed in between: the one that the previous pod got. If it is full now, the ranking of the others
//! still holds. If it also fits the next pod, its score is stale. The ranking is then unusable, unless the release
//! has [`Behavior::BatchRescoring`], which scores that node again and inserts it.
//!
//! # Example
//!
//! Each pod of a job needs a whole node. The first cycle ranks `a`, `b` and `c`, and selects `a`. The second pod
//! does not fit on `a`, so it gets the hint `b`, and the third gets `c`. The fourth runs a complete cycle.
//!
//! # Invariants
//!
//! - A ranking is used only in the cycle that directly follows a successful one, and only for half a second. Other
//!   changes of the cluster do not invalidate it.
//! - A hint can therefore differ from the node that a complete cycle would select. Unlike the batch methods of
//!   plugins, this changes decisions, and must match kube-scheduler.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::config::Behavior;
use crate::framework::meter::Measurement;
use crate::framework::runtime::{PluginScores, ScoreOutcome};
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, saved_struct};
use crate::framework::{Framework, NodeList, TieBreak};
use schedscope_api::objects::Pod;
use schedscope_api::{Digest, Digestible, Duration, Str, Time};

use super::cycle::Cycle;
use super::options::SchedulerOptions;
use super::shared_state::SharedState;

/// The age up to which a ranking is usable. Neither use nor rescoring renews a ranking.
const MAX_RANKING_AGE: Duration = Duration::from_millis(500);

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
    /// The node's name, which breaks a tie between equal randomizers.
    pub name: Str,
    /// The node's index in the scores of each plugin.
    pub index: usize,
}

impl RankedNode {
    /// Returns a key that is greatest for the best node.
    fn merit(&self) -> (i64, Reverse<u64>, Reverse<&str>) {
        (self.total, Reverse(self.randomizer), Reverse(&*self.name))
    }
}

/// Returns the tie-breaker for a [`RankedNode`].
pub(super) fn randomizer(shared: &SharedState, tie_break: TieBreak) -> u64 {
    match tie_break {
        TieBreak::Random => shared.rng.borrow_mut().next_u64(),
        TieBreak::ByName => 0,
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

    /// Removes the best node and returns its name.
    fn pop_best(&mut self) -> Option<Str> {
        if !self.is_sorted {
            self.nodes.sort_by(|a, b| a.merit().cmp(&b.merit()));
            self.is_sorted = true;
        }
        self.nodes.pop().map(|node| node.name)
    }

    /// Returns the stored raw score that a plugin gave to the node at an index of `nodes`.
    fn raw_score(&self, plugin: &str, index: usize) -> Option<i64> {
        let scores = self.scores.iter().find(|scores| scores.plugin == plugin)?;
        scores.raw.get(self.nodes.get(index)?.index).copied()
    }

    /// Adds a node and replaces all scores. `outcome` covers the ranked nodes in their order, and then the new one.
    fn insert(&mut self, name: Str, randomizer: u64, outcome: ScoreOutcome) {
        self.nodes.push(RankedNode { total: 0, randomizer, name, index: 0 });
        for (index, (node, total)) in self.nodes.iter_mut().zip(outcome.totals).enumerate() {
            node.total = total;
            node.index = index;
        }
        self.scores = outcome.plugins;
        self.is_sorted = false;
    }
}

/// Why a stored ranking cannot provide a hint.
#[derive(Clone, Copy, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
enum FlushReason {
    PodSkipped,
    PodNominated,
    PodIncompatible,
    Expired,
    NodeMissing,
    NodeNotFull,
    FilterError,
    #[strum(serialize = "prescore_error")]
    PreScoreError,
    RescoreError,
}

impl FlushReason {
    /// Returns the value of the `reason` label in the metric of flushed batches.
    fn label(self) -> &'static str {
        self.into()
    }
}

/// A cycle's attempt to reuse a stored ranking.
struct Reuse<'a> {
    shared: &'a SharedState,
    framework: &'a Framework,
    options: &'a SchedulerOptions,
    cycle: &'a Cycle,
}

impl Reuse<'_> {
    /// Makes a ranking valid for this cycle. Leaves it unchanged on an error.
    fn update(&self, ranking: &mut Ranking, last: Option<&LastCycle>) -> Result<(), FlushReason> {
        let is_previous = |last: &&LastCycle| last.number.checked_add(1) == Some(self.cycle.number);
        let previous_node = &last.filter(is_previous).ok_or(FlushReason::PodSkipped)?.selected;
        self.check_applies(ranking)?;
        if !self.competes_again(previous_node)? {
            return Ok(());
        }

        // Drawn even if scoring fails: replays depend on the sequence of random numbers.
        let randomizer = randomizer(self.shared, self.options.tie_break);
        let since = self.framework.metering.stamp();
        let outcome = self.score_with(ranking, previous_node);
        if let Some(since) = since {
            let profile = &*self.cycle.profile_name;
            self.framework.metering.take(Measurement::BatchRescored { profile, since });
        }

        ranking.insert(previous_node.clone(), randomizer, outcome?);
        Ok(())
    }

    fn can_rescore(&self) -> bool {
        self.options.gates.has(Behavior::BatchRescoring)
    }

    /// Checks the conditions that require no plugin.
    fn check_applies(&self, ranking: &Ranking) -> Result<(), FlushReason> {
        let is_nominated = !self.cycle.pod_info().pod.status.nominated_node_name.is_empty();
        if is_nominated && self.can_rescore() {
            Err(FlushReason::PodNominated)
        } else if self.cycle.signature.as_ref() != Some(&ranking.signature) {
            Err(FlushReason::PodIncompatible)
        } else if self.shared.now.saturating_since(ranking.created) > MAX_RANKING_AGE {
            Err(FlushReason::Expired)
        } else {
            Ok(())
        }
    }

    /// Returns whether the node that was selected for the previous pod also passes Filter for this one, and so must be
    /// ranked again. Fails if the stored ranking cannot be reused.
    fn competes_again(&self, name: &str) -> Result<bool, FlushReason> {
        let node = self.shared.snapshot.get(name).ok_or(FlushReason::NodeMissing)?;
        let handle = self.shared.handle(self.framework);
        let status =
            self.framework.run_filter_plugins(&handle, &self.cycle.state, self.cycle.pod_info(), node);
        if status.is_rejected() {
            Ok(false)
        } else if !self.can_rescore() {
            Err(FlushReason::NodeNotFull)
        } else if status.is_success() {
            Ok(true)
        } else {
            Err(FlushReason::FilterError)
        }
    }

    /// Scores the ranked nodes followed by the previously selected node. Only that node has received a pod since
    /// the last cycle, so the others keep their raw scores.
    fn score_with(&self, ranking: &Ranking, previous_node: &Str) -> Result<ScoreOutcome, FlushReason> {
        let snapshot = &self.shared.snapshot;
        let names = ranking.nodes.iter().map(|node| &node.name).chain([previous_node]);
        let positions: Option<Vec<usize>> = names.map(|name| snapshot.position(name)).collect();
        let positions = positions.ok_or(FlushReason::NodeMissing)?;
        let candidates = NodeList::at(snapshot.list(), &positions);

        let mut state = self.cycle.state.clone();
        // The next rescoring requires the raw scores, even if the cycle is not traced.
        state.skip_evidence = false;
        let handle = self.shared.handle(self.framework);
        let pod = self.cycle.pod_info();
        let (status, _) = self.framework.run_pre_score_plugins(&handle, &mut state, pod, candidates);
        if !status.is_success() {
            return Err(FlushReason::PreScoreError);
        }
        let stored = |plugin: &str, index: usize| ranking.raw_score(plugin, index).unwrap_or(0);
        let outcome = self.framework.rescore_last_node(&handle, &state, pod, candidates, stored);
        // The cycle continues without a hint and scores all nodes, which reports a lasting failure.
        outcome.map_err(|_| FlushReason::RescoreError)
    }
}

#[derive(Clone, Debug, PartialEq)]
struct LastCycle {
    number: u64,
    selected: Str,
}

impl Batch {
    /// Computes the signature of a restored ranking. It is not saved, because it contains labels and images.
    pub(crate) fn sign_again(&mut self, framework: &Framework) {
        let sign =
            |ranking: Ranking| Some(Ranking { signature: framework.signature_of(&ranking.pod)?, ..ranking });
        self.ranking = self.ranking.take().and_then(sign);
    }

    /// Removes the best node from the stored ranking and returns it as the hint for a cycle.
    ///
    /// # Errors
    /// Returns `None` if no ranked node is left, or else the reason why the ranking is unusable.
    pub fn node_hint(
        &mut self,
        shared: &SharedState,
        framework: &Framework,
        options: &SchedulerOptions,
        cycle: &Cycle,
    ) -> Result<Str, Option<&'static str>> {
        let Some(ranking) = self.ranking.as_mut().filter(|ranking| !ranking.nodes.is_empty()) else {
            return Err(None);
        };
        let reuse = Reuse { shared, framework, options, cycle };
        reuse.update(ranking, self.last.as_ref()).map_err(|reason| Some(reason.label()))?;
        ranking.pop_best().ok_or(None)
    }

    /// Stores the result of a cycle. The ranking is kept if the hinted node was selected.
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
