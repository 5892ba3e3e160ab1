//! Groups nodes into equivalence classes by equal verdicts, or by equal scores from every plugin.

use std::collections::BTreeMap;
use std::hash::Hasher as _;

use rustc_hash::{FxHashMap, FxHasher};

use schedscope_scheduler::framework::{Code, Reason};
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict, ScoreTrace};

use super::model::rejecting_taint;
use crate::panes::CellKind;

const N_FEASIBLE_UNFOLDED: usize = 8;
/// Minimum class size at which one node represents the others.
pub(super) const FOLD_THRESHOLD: usize = 3;

const FEASIBLE: u8 = 0;

/// The key shared by the nodes of a class: rank, plugin and reasons.
type Verdict<'t> = (u8, &'t str, &'t [Reason]);

/// The equivalence classes of a cycle's nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct Classes {
    /// The class index of each node.
    class_of: Vec<usize>,
    all: Vec<Class>,
    /// The index of the selected node among the scored nodes.
    chosen: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
struct Class {
    /// The index of the first member. The class name is derived from it on demand, because it is rarely
    /// needed.
    first: usize,
    n_nodes: usize,
    /// Maximum number of members at which the class is never folded.
    n_unfolded: usize,
}

impl Classes {
    pub(super) fn of_verdicts(trace: &CycleTrace) -> Self {
        let mut seen: BTreeMap<_, usize> = BTreeMap::new();
        let mut classes = Self::default();
        let mut last = None;

        for (at, verdict) in verdicts(trace).iter().map(class).enumerate() {
            let key = (verdict, taint_of(trace, at));
            // Adjacent nodes often have the same verdict.
            let class = match last {
                Some((seen, class)) if seen == key => class,
                _ => {
                    let n_unfolded = if verdict.0 == FEASIBLE { N_FEASIBLE_UNFOLDED } else { 0 };
                    *seen.entry(key).or_insert_with(|| classes.begin(at, n_unfolded))
                }
            };
            last = Some((key, class));
            classes.add(class);
        }
        classes
    }

    /// Groups nodes by scores. The selected node gets its own class so that it is always visible.
    pub(super) fn of_scores(trace: &CycleTrace) -> Self {
        let Some(score) = &trace.score else { return Self::default() };
        let chosen = chosen(trace, score);

        // There can be as many classes as nodes, so compare scores by hash instead of copying them.
        let mut seen: FxHashMap<u64, Vec<usize>> = FxHashMap::default();
        let mut classes = Self { chosen, ..Self::default() };
        for at in 0..score.nodes.len() {
            if chosen == Some(at) {
                let class = classes.begin(at, 0);
                classes.add(class);
                continue;
            }

            let mut hasher = FxHasher::default();
            scores(score, at).for_each(|points| hasher.write_i64(points));
            let alike = seen.entry(hasher.finish()).or_default();

            let is_same = |class: &&usize| {
                classes.all.get(**class).is_some_and(|class| scores(score, class.first).eq(scores(score, at)))
            };
            let class = match alike.iter().find(is_same) {
                Some(class) => *class,
                None => {
                    let class = classes.begin(at, 0);
                    alike.push(class);
                    class
                }
            };
            classes.add(class);
        }

        classes
    }

    fn begin(&mut self, first: usize, n_unfolded: usize) -> usize {
        self.all.push(Class { first, n_nodes: 0, n_unfolded });
        self.all.len() - 1
    }

    fn add(&mut self, class: usize) {
        if let Some(class) = self.all.get_mut(class) {
            class.n_nodes += 1;
        }
        self.class_of.push(class);
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn class_of(&self, index: usize) -> usize {
        self.class_of.get(index).copied().unwrap_or_default()
    }

    /// Returns a key for the class of the node at `index` that is stable across cycles.
    pub(super) fn name_of(&self, index: usize, trace: &CycleTrace, kind: CellKind) -> String {
        self.name(self.class_of(index), trace, kind)
    }

    /// Returns a key for a class that is stable across cycles.
    pub(super) fn name(&self, class: usize, trace: &CycleTrace, kind: CellKind) -> String {
        let Some(first) = self.all.get(class).map(|class| class.first) else { return String::new() };
        match (kind, &trace.score) {
            (CellKind::Filter, _) => {
                let (rank, plugin, reasons) =
                    verdicts(trace).get(first).map_or((0, "", &[][..]), self::class);
                format!("{rank} {plugin} {} {:?}", reasons.join(", "), taint_of(trace, first))
            }
            (CellKind::Score, Some(score)) => {
                let is_chosen = self.chosen == Some(first);
                format!("{is_chosen} {:?}", scores(score, first).collect::<Vec<_>>())
            }
            (CellKind::Score, None) => String::new(),
        }
    }

    /// Returns whether the class of the node at `index` is large enough to fold.
    pub(super) fn can_fold(&self, index: usize) -> bool {
        self.all.get(self.class_of(index)).is_some_and(|class| class.n_nodes >= FOLD_THRESHOLD)
    }

    /// Returns whether a class with `n_members` members stays unfolded while others fold.
    pub(super) fn stays_unfolded(&self, class: usize, n_members: usize) -> bool {
        self.all.get(class).is_none_or(|class| n_members <= class.n_unfolded)
    }
}

fn taint_of(trace: &CycleTrace, index: usize) -> Option<(&str, &str)> {
    rejecting_taint(trace, index).map(|taint| (&*taint.key, &*taint.value))
}

fn verdicts(trace: &CycleTrace) -> &[NodeVerdict] {
    trace.filter.as_ref().map_or(&[], |filter| &filter.verdicts)
}

/// Returns the index of the selected node among the scored nodes.
fn chosen(trace: &CycleTrace, score: &ScoreTrace) -> Option<usize> {
    score.position(trace.selected_node()?)
}

/// Returns a node's raw and normalized score from every plugin (both can be displayed), followed by its
/// total.
fn scores(score: &ScoreTrace, at: usize) -> impl Iterator<Item = i64> {
    let value_in = move |values: &[i64]| values.get(at).copied().unwrap_or_default();
    let plugins = score.scores.plugins.iter();
    plugins
        .flat_map(move |scores| [value_in(&scores.raw), value_in(&scores.normalized)])
        .chain([value_in(&score.scores.totals)])
}

/// Returns a verdict's sort rank; lower is better.
pub(super) fn rank(verdict: &NodeVerdict) -> u8 {
    class(verdict).0
}

fn class(verdict: &NodeVerdict) -> Verdict<'_> {
    match verdict {
        NodeVerdict::Feasible => (FEASIBLE, "", &[]),
        NodeVerdict::Rejected(status) => {
            let is_unresolvable = status.code() == Code::UnschedulableAndUnresolvable;
            (if is_unresolvable { 2 } else { 1 }, status.plugin(), status.reasons())
        }
        NodeVerdict::Failed(status) => (3, status.plugin(), status.reasons()),
        NodeVerdict::Excluded => (4, "", &[]),
        NodeVerdict::NotEvaluated => (5, "", &[]),
        NodeVerdict::OutsidePlacement => (6, "", &[]),
    }
}
