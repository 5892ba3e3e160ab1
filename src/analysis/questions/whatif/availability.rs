//! The ready replicas of a workload over simulated time, and what they mean for its users.

use schedscope_api::Duration;
use schedscope_sandbox::variation::Variation;

use crate::causes::WorkloadName;

/// The longest downtime that counts as a restart: twice the default termination grace period.
pub(super) const MAX_BRIEF_DOWNTIME: Duration = Duration::from_secs(60);
/// What timestamps in whole seconds and the reactions of the control plane can add. The end of a range allows for it.
const ESTIMATE_ERROR: Duration = Duration::from_secs(5);
/// The smallest number of members with which a quorum survives the loss of one.
const MIN_QUORUM_MEMBERS: usize = 3;

/// What a change does to a workload. The variants are ordered by severity, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Impact {
    /// It has no ready pod until someone acts.
    Down,
    /// It has no ready pod for more than a minute or until a new node is ready, and then recovers.
    Downtime,
    /// It has fewer ready pods until someone acts.
    Degraded,
    /// Its recovery is up to a controller or a scheduler that is not simulated.
    Unknown,
    /// It has no ready pod while its pods restart.
    BriefDowntime,
    /// It has no ready pod even without the change.
    AlreadyDown,
    /// It keeps a ready pod, and regains the others.
    Serving,
}

impl Impact {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// A number of ready pods over time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReadyCount {
    /// The number before the change.
    pub before: usize,
    /// Each later number, with the time since the change in whole seconds. Several may have the same time.
    pub steps: Vec<(Duration, usize)>,
    /// The lowest number while a pod waits for a new node. The steps do not include the time that the node takes.
    pub until_new_node: Option<usize>,
}

impl ReadyCount {
    /// Returns the number once nothing changes any more.
    pub fn after(&self) -> usize {
        self.steps.last().map_or(self.before, |(_, count)| *count)
    }

    /// Returns the lowest number at any time.
    pub fn lowest(&self) -> usize {
        self.steps.iter().map(|(_, count)| *count).fold(self.before, usize::min)
    }

    /// Whether there are ready pods at first, and none at some time.
    pub fn drops_to_zero(&self) -> bool {
        self.before > 0 && self.lowest() == 0
    }

    /// Whether the lowest number ends with a new node, at a time that is not known.
    pub fn is_lowest_until_new_node(&self) -> bool {
        self.until_new_node == Some(self.lowest()) && self.after() > self.lowest()
    }

    /// Returns the total time at the lowest number after the first step, or `None` if that number lasts or awaits a node.
    pub fn time_at_lowest(&self) -> Option<Duration> {
        let lowest = self.lowest();
        let periods = self.steps.iter().zip(self.steps.iter().skip(1));
        let lengths =
            periods.filter(|(from, _)| from.1 == lowest).map(|(from, to)| to.0.saturating_sub(from.0));
        (self.after() > lowest && !self.is_lowest_until_new_node()).then(|| lengths.sum())
    }

    /// Returns the lowest number in a period, including its ends.
    pub fn lowest_between(&self, from: Duration, to: Duration) -> usize {
        let (earlier, later) = self.steps.split_at(self.steps.partition_point(|(at, _)| *at < from));
        let initial = earlier.last().map_or(self.before, |(_, count)| *count);
        later.iter().take_while(|(at, _)| *at <= to).map(|(_, count)| *count).fold(initial, usize::min)
    }
}

/// The availability of a workload that loses a pod because of a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Availability {
    /// The controller that owns the replicas, a pod without one, or the Service or budget of the `members`.
    pub workload: WorkloadName,
    /// The workloads that stand in for each other and count together. Empty for a single one.
    pub members: Vec<WorkloadName>,
    /// Its pods that are ready, are not terminating, and whose node is not down.
    pub ready: ReadyCount,
    /// The number of ready pods at which it has recovered: as many as are ready or starting, unless it is meant to shrink.
    pub required: usize,
    /// Whether a replacement is up to a controller or a scheduler that is not simulated.
    pub has_unknown_recovery: bool,
    /// The worst impact in the runs that end with another number, or differ in whether it drops to zero.
    pub in_other_runs: Option<Impact>,
    /// The shortest and the longest [`ReadyCount::time_at_lowest`] of the runs that reach the same lowest number. They
    /// are equal if the runs differ by no more than a few seconds.
    pub time_range: Option<(Duration, Duration)>,
    /// Whether the times include an estimate for the start of a pod. Otherwise they have only its probes' delays.
    pub has_start_estimate: bool,
}

impl Availability {
    /// Classifies the ready pods over time.
    pub fn impact(&self) -> Impact {
        let ready = &self.ready;
        let after = ready.after();

        if self.has_unknown_recovery {
            Impact::Unknown
        } else if after == 0 {
            if self.required == 0 { Impact::AlreadyDown } else { Impact::Down }
        } else if ready.drops_to_zero() && ready.time_at_lowest().is_none_or(|time| time > MAX_BRIEF_DOWNTIME)
        {
            Impact::Downtime
        } else if after < self.required {
            Impact::Degraded
        } else if ready.before == 0 {
            Impact::AlreadyDown
        } else if ready.drops_to_zero() {
            Impact::BriefDowntime
        } else {
            Impact::Serving
        }
    }

    /// Whether a StatefulSet, or a group under one budget, keeps some of its ready pods, but not the majority.
    pub fn loses_majority(&self) -> bool {
        matches!(&*self.workload.kind, "StatefulSet" | "PodDisruptionBudget")
            && self.required >= MIN_QUORUM_MEMBERS
            && (1..=self.required / 2).contains(&self.ready.lowest())
    }

    /// Returns the availability of the same workload in a run that does not touch it.
    fn unaffected(&self) -> Self {
        let ready = ReadyCount { before: self.ready.before, ..ReadyCount::default() };
        Self { ready, has_unknown_recovery: false, in_other_runs: None, time_range: None, ..self.clone() }
    }
}

/// Records in the workloads of the `reported` run how all `runs` differ from it, and sorts them by impact and name.
/// Each run must be sorted by name.
pub(super) fn compare_runs(reported: &mut Vec<Availability>, runs: &[(Variation, Vec<Availability>)]) {
    let position =
        |run: &[Availability], of: &Availability| run.binary_search_by(|it| it.workload.cmp(&of.workload));
    for other in runs.iter().flat_map(|(_, run)| run).filter(|it| it.impact() < Impact::AlreadyDown) {
        if let Err(at) = position(reported, other) {
            reported.insert(at, other.unaffected());
        }
    }
    let outcome = |it: &Availability| (it.ready.after(), it.ready.drops_to_zero());
    for workload in reported.iter_mut() {
        let unaffected = workload.unaffected();
        let all: Vec<(Variation, &Availability)> = runs
            .iter()
            .map(|(variation, run)| (*variation, position(run, workload).map_or(&unaffected, |at| &run[at])))
            .collect();

        let others = all.iter().map(|(_, it)| *it);
        let worst = others.filter(|it| outcome(it) != outcome(workload)).map(Availability::impact).min();
        workload.in_other_runs = worst;
        workload.time_range = time_range(workload, &all);
    }
    reported.sort_by_cached_key(Availability::impact);
}

fn time_range(workload: &Availability, runs: &[(Variation, &Availability)]) -> Option<(Duration, Duration)> {
    let reported = &workload.ready;
    let mut shortest = reported.time_at_lowest()?;
    let mut longest = shortest;
    for (variation, Availability { ready, .. }) in runs {
        if ready.lowest() == reported.lowest()
            && let Some(time) = ready.time_at_lowest()
        {
            shortest = shortest.min(time);
            // The extra time of a slow start only tests the verdict. Nothing in the input suggests it.
            if !variation.starts_slowly() {
                longest = longest.max(time);
            }
        }
    }

    if longest - shortest < ESTIMATE_ERROR {
        return Some((longest, longest));
    }
    Some((shortest, if workload.has_start_estimate { longest + ESTIMATE_ERROR } else { longest }))
}
