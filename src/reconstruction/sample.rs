//! Finds the nodes that a scheduler can have scored in a large cluster.
//!
//! Its search starts where the last one ended, and stops once it has enough feasible nodes
//! (<https://kubernetes.io/docs/concepts/scheduling-eviction/scheduler-perf-tuning/>). The start is not observable, so every
//! run of consecutive nodes is possible. Within a zone, the nodes that existed at the scheduler's start are sorted by name,
//! and later ones follow as they arrive. That time is not observable either.

use std::cmp::Reverse;
use std::fmt;

use schedscope_api::Str;
use schedscope_api::objects::Node;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::cache::search_order;
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::trace::{CycleTrace, EvaluatedState, PriorBinding};

/// Number of pauses between the creations of nodes that are tried as the scheduler's start, longest first.
const N_STARTS: usize = 4;
/// If no range of consecutive nodes explains a decision, the minimum probability that a random sample contains none of
/// the better nodes, for sampling to still count as the explanation.
const MIN_PROBABILITY: f64 = 0.001;

/// A part of the feasible nodes, of which the cluster's node is the best.
#[derive(Clone, Debug)]
pub struct Sample {
    /// Number of feasible nodes that the scheduler scores.
    pub size: usize,
    /// What is known about those nodes.
    pub extent: SampleExtent,
    /// Number of feasible nodes in the cluster.
    pub n_feasible: usize,
    /// How many of them have a higher score than the cluster's node.
    pub n_better: usize,
    /// A dry run that has scored only these nodes.
    pub(crate) trace: CycleTrace,
}

/// Which nodes a [`Sample`] has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SampleExtent {
    /// The sample is a range of consecutive nodes in the search order. Neighboring ranges may lead to the same node.
    Run {
        /// The node at which the search starts.
        first: Str,
        /// The node at which it ends.
        last: Str,
        /// Whether the order of nodes is the same whenever the scheduler started.
        is_order_known: bool,
    },
    /// No range of consecutive nodes explains the decision, but so few nodes are better that the search may have missed
    /// them: it runs in parallel, so its end is not exact. The dry run evaluates all nodes except the better ones.
    Unknown,
}

impl Sample {
    /// Searches for a sample of `size` feasible nodes. `full` is a dry run with all nodes, in which `node` is not the best.
    pub(crate) fn find(
        scheduler: &Scheduler,
        profile: &Framework,
        full: &CycleTrace,
        node: &Str,
        size: usize,
    ) -> Option<Self> {
        let standings = Standings::new(full, node)?;
        let n_feasible = standings.totals.iter().flatten().count();
        let n_better = (0..standings.totals.len()).filter(|position| standings.is_better(*position)).count();
        if size == 0 || n_feasible <= size {
            return None;
        }

        let name = |position: &usize| full.snapshot.list()[*position].name().clone();
        let confirm = |positions: &[usize], extent| {
            let binding = PriorBinding {
                uid: full.uid().clone(),
                node: node.clone(),
                state: EvaluatedState::Reconstructed,
                sample: positions.iter().map(name).collect(),
            };
            let trace = scheduler.evaluate_binding(profile, &full.pod_info.pod, binding)?;
            trace.selection.as_ref()?.ties.contains(node).then_some(Self {
                size,
                extent,
                n_feasible,
                n_better,
                trace,
            })
        };

        // Scores are normalized within the sample, so even a run with a better node can lead to this one.
        let orders = possible_orders(scheduler, full);
        let runs = orders.iter().filter_map(|order| standings.weakest_run(order, size));
        let run =
            runs.min_by_key(|run| run.iter().filter(|position| standings.is_better(**position)).count())?;
        let extent = SampleExtent::Run {
            first: name(run.first()?),
            last: name(run.last()?),
            is_order_known: orders.len() == 1,
        };
        if let Some(sample) = confirm(&run, extent) {
            return Some(sample);
        }

        if probability_of_missing(n_better, size, n_feasible) < MIN_PROBABILITY {
            return None;
        }
        let others: Vec<usize> =
            (0..standings.totals.len()).filter(|position| !standings.is_better(*position)).collect();
        confirm(&others, SampleExtent::Unknown)
    }
}

impl fmt::Display for Sample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { size, n_feasible, n_better, .. } = self;
        write!(f, "only {size} of {n_feasible} feasible nodes are scored, and ")?;

        match &self.extent {
            SampleExtent::Run { first, last, .. } => {
                write!(f, "this is the best of the run from {first} to {last} (rank {} of all)", n_better + 1)
            }
            SampleExtent::Unknown => write!(f, "this one has rank {} of all", n_better + 1),
        }
    }
}

/// The scores of a dry run with all nodes. Every `usize` is a position in its snapshot.
struct Standings {
    /// `None` for a node that is not feasible.
    totals: Vec<Option<i64>>,
    selected: usize,
}

impl Standings {
    fn new(full: &CycleTrace, selected: &Str) -> Option<Self> {
        let score = full.score.as_ref()?;
        let mut totals = vec![None; full.snapshot.num_nodes()];
        for (node, total) in score.nodes.iter().zip(&score.scores.totals) {
            totals[full.snapshot.position(node)?] = Some(*total);
        }
        Some(Self { totals, selected: full.snapshot.position(selected)? })
    }

    fn is_better(&self, position: usize) -> bool {
        self.totals[position] > self.totals[self.selected]
    }

    /// Returns the run around the selected node that has `size` feasible nodes, and the fewest better ones.
    fn weakest_run(&self, order: &[usize], size: usize) -> Option<Vec<usize>> {
        let mut feasible: Vec<usize> =
            order.iter().copied().filter(|position| self.totals[*position].is_some()).collect();
        let own = feasible.iter().position(|position| *position == self.selected)?;
        feasible.rotate_left(own);
        feasible.rotate_right(size - 1);

        // Every window of this list contains the selected node. Of equal ones, the central one is nearest to all others.
        let around: Vec<usize> = feasible.into_iter().cycle().take(2 * size - 1).collect();
        let better: Vec<usize> = (0..around.len()).filter(|index| self.is_better(around[*index])).collect();
        let n_before = |end: usize| better.partition_point(|index| *index < end);
        let start = (0..size)
            .min_by_key(|start| (n_before(start + size) - n_before(*start), start.abs_diff(size / 2)))?;

        let last = around[start + size - 1];
        let from_first = order.iter().copied().cycle().skip_while(|position| *position != around[start]);
        Some(from_first.take_while(|position| *position != last).chain([last]).collect())
    }
}

/// Returns the distinct orders in which the scheduler may search, as positions in the snapshot of `full`.
fn possible_orders(scheduler: &Scheduler, full: &CycleTrace) -> Vec<Vec<usize>> {
    let created = |node: &Node| node.metadata.creation_timestamp.unwrap_or_default();
    let mut by_age: Vec<&Node> = scheduler.objects().nodes.values().map(|node| &**node).collect();
    // Within a second, node-9 has probably arrived before node-10.
    by_age.sort_by_key(|node| (created(node), node.name().len(), node.name()));

    let mut starts: Vec<usize> = (1..by_age.len()).collect();
    starts.sort_by_key(|start| Reverse(created(by_age[*start]).saturating_since(created(by_age[start - 1]))));
    starts.truncate(N_STARTS);

    let mut arrivals: Vec<Vec<&Node>> = Vec::new();
    for n_listed in [by_age.len(), 0].into_iter().chain(starts) {
        let mut nodes = by_age.clone();
        nodes[..n_listed].sort_by_key(|node| node.name());
        arrivals.push(nodes);
    }
    arrivals.dedup_by(|a, b| a.iter().map(|node| node.name()).eq(b.iter().map(|node| node.name())));

    // The snapshot has the order in which the history has received the nodes.
    let mut orders = vec![(0..full.snapshot.num_nodes()).collect()];
    for nodes in arrivals {
        let order: Vec<usize> =
            search_order(nodes).iter().filter_map(|name| full.snapshot.position(name)).collect();
        if !orders.contains(&order) {
            orders.push(order);
        }
    }
    orders
}

/// Returns the probability that `size` random nodes of `n_feasible` include none of `n_better` given ones.
#[expect(clippy::cast_precision_loss, reason = "numbers of nodes are small")]
fn probability_of_missing(n_better: usize, size: usize, n_feasible: usize) -> f64 {
    let is_outside =
        |earlier: usize| (n_feasible - size).saturating_sub(earlier) as f64 / (n_feasible - earlier) as f64;
    (0..n_better).map(is_outside).product()
}
