//! Metrics for comparing the outcomes of two runs: utilization balance, free capacity and pod wait times.
//!
//! All values are integers, so they are identical on every machine. Ratios are in thousandths.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, LazyLock};

use schedscope_api::{Duration, Str};
use schedscope_recording::comparison::{RunResult, Waits};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::resource::names;

use crate::traces::{ResourceUse, main_uses, resource_uses, stranded};

/// Summary statistics of a simulation or a recording.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Number of pods bound to a node.
    pub placed: usize,
    /// Number of pending pods.
    pub pending: usize,
    /// Number of pods without a node whose `schedulerName` matches no profile. They are not counted as pending.
    pub not_evaluated: usize,
    /// Number of preempted pods.
    pub preempted: usize,
    /// Total and failed scheduling cycles.
    pub attempts: (u64, u64),
    /// Time that pods waited to be scheduled.
    pub waits: Waits,
    /// Node metrics at the end of the run.
    pub measures: LazyMeasures,
    /// Elapsed simulated time.
    pub simulated: Duration,
}

impl Totals {
    /// Sums up a whole run. The placed pods are those that it has bound, whether they still exist or not.
    pub fn of_run(run: &RunResult) -> Self {
        let waits = run.outcome.waits();
        Self {
            placed: waits.n,
            pending: waits.n_pending.saturating_sub(run.n_not_evaluated),
            not_evaluated: run.n_not_evaluated,
            preempted: run.n_preempted,
            attempts: run.attempts,
            waits,
            measures: measure(&run.nodes).into(),
            simulated: run.duration(),
        }
    }
}

/// Utilization of one resource across the nodes that provide it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResourceMeasure {
    /// Resource name.
    pub resource: Str,
    /// Total requests on all nodes, in the base unit (millicores, bytes or a count).
    pub requested: u64,
    /// Total allocatable amount of all nodes.
    pub allocatable: u64,
    /// Mean node utilization, in thousandths.
    pub mean: u64,
    /// Standard deviation of node utilization, in thousandths; 0 if all nodes are equally utilized.
    pub deviation: u64,
    /// Highest node utilization, in thousandths.
    pub highest: u64,
}

/// Node utilization metrics at one point in time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measures {
    /// Number of nodes.
    pub nodes: usize,
    /// Number of nodes that run only DaemonSet and static pods, or no pods.
    pub empty_nodes: usize,
    /// Per-resource utilization: CPU and memory first, then the other resources by name.
    pub resources: Vec<ResourceMeasure>,
    /// Free CPU (millicores) and free memory (bytes) of the node with the most free CPU.
    pub largest_free: Option<(u64, u64)>,
    /// Total free CPU and memory.
    pub free: (u64, u64),
    /// Free CPU and memory that is unusable because another resource on the same node is exhausted.
    pub stranded: (u64, u64),
}

impl Measures {
    /// Returns the utilization of the resource `name`.
    pub fn resource(&self, name: &str) -> Option<&ResourceMeasure> {
        self.resources.iter().find(|measure| &*measure.resource == name)
    }
}

/// [`Measures`] that are computed when they are first read. That visits every node, and most reports do not show them.
#[derive(Clone, Debug)]
pub struct LazyMeasures(Arc<LazyLock<Measures, Box<dyn FnOnce() -> Measures + Send>>>);

impl LazyMeasures {
    /// Measures the nodes as they are now.
    pub(super) fn of(scheduler: &Scheduler) -> Self {
        let scheduler = scheduler.clone();
        Self(Arc::new(LazyLock::new(Box::new(move || measure(&scheduler.view().nodes)))))
    }
}

impl From<Measures> for LazyMeasures {
    fn from(measures: Measures) -> Self {
        Self(Arc::new(LazyLock::new(Box::new(move || measures))))
    }
}

impl Default for LazyMeasures {
    fn default() -> Self {
        Measures::default().into()
    }
}

impl Deref for LazyMeasures {
    type Target = Measures;

    fn deref(&self) -> &Measures {
        &self.0
    }
}

impl PartialEq for LazyMeasures {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for LazyMeasures {}

fn non_negative(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

/// Summarizes one resource, given its usage on each node that provides it.
fn measure_resource(resource: Str, uses: &[ResourceUse]) -> ResourceMeasure {
    let sum = |amount: fn(&ResourceUse) -> i64| {
        uses.iter().map(amount).map(non_negative).fold(0, u64::saturating_add)
    };
    let share = |used: &ResourceUse| {
        non_negative(used.requested).saturating_mul(1_000) / non_negative(used.allocatable).max(1)
    };

    let n = uses.len().max(1) as u64;
    let mean = uses.iter().map(share).sum::<u64>() / n;
    let squares: u64 = uses.iter().map(|used| share(used).abs_diff(mean).pow(2)).sum();
    ResourceMeasure {
        resource,
        requested: sum(|used| used.requested),
        allocatable: sum(|used| used.allocatable),
        mean,
        deviation: (squares / n).isqrt(),
        highest: uses.iter().map(share).max().unwrap_or(0),
    }
}

fn is_empty(node: &NodeInfo) -> bool {
    // DaemonSet pods start with their node, so the last pod usually decides.
    node.pods().iter().rev().all(|info| info.pod.is_tied_to_node())
}

/// Computes the metrics for `nodes`.
fn measure(nodes: &[Arc<NodeInfo>]) -> Measures {
    let mut measures = Measures { nodes: nodes.len(), ..Measures::default() };
    let mut by_resource: BTreeMap<Cow<'static, str>, Vec<ResourceUse>> = BTreeMap::new();

    for node in nodes {
        measures.empty_nodes += usize::from(is_empty(node));
        let [cpu, memory, pod_slots] = main_uses(node).map(|used| non_negative(used.free()));
        measures.free.0 += cpu;
        measures.free.1 += memory;
        if pod_slots > 0 && measures.largest_free.is_none_or(|largest| (cpu, memory) > largest) {
            measures.largest_free = Some((cpu, memory));
        }
        let (cpu, memory) = stranded(node);
        measures.stranded.0 += non_negative(cpu);
        measures.stranded.1 += non_negative(memory);

        for used in resource_uses(node) {
            if used.allocatable > 0 && !matches!(&*used.resource, names::PODS | names::EPHEMERAL_STORAGE) {
                by_resource.entry(used.resource.clone()).or_default().push(used);
            }
        }
    }

    measures.resources =
        by_resource.into_iter().map(|(name, uses)| measure_resource(name.into(), &uses)).collect();
    measures.resources.sort_by_key(|it| (&*it.resource != names::CPU, &*it.resource != names::MEMORY));
    measures
}
