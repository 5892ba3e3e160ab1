//! Finds nodes that can be removed together without making any check worse.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Str;
use schedscope_api::autoscaling::labels::karpenter_pool_of;
use schedscope_api::label::ZONE;
use schedscope_api::shell::ShellCommand;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{DrainMode, Edit, NodeSelection};
use schedscope_sandbox::job::Canceled;

use super::check::{Check, problems_of};
use super::disruption::DisruptionKind;
use super::pin::{Pin, inherent_pin, local_volumes, minimum_pin};
use super::regression::{KnownProblems, Regression};
use super::runner::{Runner, prepared};
use crate::autoscaling::{Estimator, Pool, ScaleDownBlocker};
use crate::cluster::ClusterState;
use crate::traces::resource_uses;
use crate::whatif::{Harm, PodOutcome, Problem, ProblemCause, Sampling, Verdict, WhatIfReport};

/// Up to this many simulations, every check is repeated for every candidate.
const MAX_THOROUGH_CHECKS: usize = 1500;

/// The nodes that can be removed from the cluster. The search is greedy, so a larger set may exist.
#[derive(Clone, Debug, PartialEq)]
pub struct RemovalPlan {
    /// The nodes that one `kubectl drain` can drain in this order, and that can then be deleted.
    pub order: Vec<Str>,
    /// The verdict on that drain, which is positive.
    pub verdict: Verdict,
    /// All other nodes.
    pub pins: BTreeMap<Str, Pin>,
    /// Why an autoscaler does not remove nodes of `order` by itself.
    pub kept: Vec<(Str, ScaleDownBlocker)>,
}

impl RemovalPlan {
    /// Returns the `schedscope whatif` command that verifies the order, unless that is empty.
    pub fn command(&self) -> Option<ShellCommand> {
        let drain = ShellCommand::new("schedscope").arg("whatif").arg("drain");
        (!self.order.is_empty()).then(|| self.order.iter().fold(drain, |command, node| command.name(node)))
    }

    /// Tries up to `max_candidates` nodes of a cluster with these `checks`.
    pub(super) fn search(
        cluster: &Sandbox,
        checks: &[Check],
        max_candidates: usize,
        runner: &Runner,
    ) -> Result<Self, Canceled> {
        let estimator = Estimator::new(ClusterState::of(cluster));
        let (mut candidates, mut pins) = candidates(cluster, checks, estimator.pools());
        let untried = candidates.split_off(max_candidates.min(candidates.len()));
        pins.extend(untried.into_iter().map(|node| (node, Pin::NotTried)));

        let search = Search {
            cluster,
            checks,
            known: KnownProblems::new(checks),
            pools: estimator.pools(),
            is_thorough: candidates.len() * checks.len() <= MAX_THOROUGH_CHECKS,
            runner,
        };
        let (selected, mut rejected) = search.select(&candidates)?;
        let (order, verdict) = search.verify(selected.clone())?;

        // A reason holds only if the nodes that were selected before it do go.
        let mut is_outdated = false;
        for node in candidates.into_iter().filter(|node| !order.contains(node)) {
            is_outdated |= selected.contains(&node);
            let pin = if is_outdated { None } else { rejected.remove(&node) };
            pins.insert(node, pin.unwrap_or(Pin::NotVerified));
        }

        let blockers =
            |node: &Str| std::iter::repeat(node.clone()).zip(ScaleDownBlocker::of(&estimator, node));
        Ok(Self { kept: order.iter().flat_map(blockers).collect(), order, verdict, pins })
    }
}

/// Returns the nodes that can be drained alone, and what pins the others. Autoscaled nodes come first, because they
/// return when they are needed, and then the emptiest.
fn candidates(cluster: &Sandbox, checks: &[Check], pools: &[Pool]) -> (Vec<Str>, BTreeMap<Str, Pin>) {
    let drains = checks.iter().filter(|check| check.disruption.kind == DisruptionKind::Drain);
    let problems: BTreeMap<&Str, &Problem> =
        drains.filter_map(|check| Some((&check.disruption.target, check.problems.first()?))).collect();
    let volumes = local_volumes(cluster.api().objects());
    let autoscaled: BTreeSet<&Str> =
        pools.iter().flat_map(|pool| &pool.members).map(|node| node.name()).collect();

    let mut candidates = Vec::new();
    let mut pins = BTreeMap::new();
    for info in &cluster.scheduler().view().nodes {
        let name = info.name().clone();
        let pin = info.node().and_then(|node| inherent_pin(cluster, node, &volumes));
        if let Some(pin) = pin.or_else(|| problems.get(&name).map(|problem| Pin::Drain((*problem).clone()))) {
            pins.insert(name, pin);
            continue;
        }

        let load = resource_uses(info).iter().filter_map(|it| it.percent()).max();
        candidates.push((!autoscaled.contains(&name), load, name));
    }

    candidates.sort();
    (candidates.into_iter().map(|(.., name)| name).collect(), pins)
}

struct Search<'a> {
    cluster: &'a Sandbox,
    checks: &'a [Check],
    known: KnownProblems<'a>,
    pools: &'a [Pool],
    /// Whether all checks are repeated for each candidate. Otherwise only the failures of the nodes that get its pods
    /// are, and in the end the checks that had passed.
    is_thorough: bool,
    runner: &'a Runner,
}

impl Search<'_> {
    /// Removes each candidate that can go after those before it. Returns these, and what pins the others.
    fn select(&self, candidates: &[Str]) -> Result<(Vec<Str>, BTreeMap<Str, Pin>), Canceled> {
        let mut selected = Vec::new();
        let mut pins = BTreeMap::new();
        let mut rest = self.cluster.clone();

        for node in candidates {
            self.runner.advance(self.checks.len() / candidates.len())?;
            if let Some(pin) = minimum_pin(self.pools, &selected, node) {
                pins.insert(node.clone(), pin);
                continue;
            }

            let removal = Removal::simulate(&rest, std::slice::from_ref(node), Sampling::Once, self.runner)?;
            if let Some(pin) = self.find_pin(node, &removal)? {
                pins.insert(node.clone(), pin);
            } else {
                selected.push(node.clone());
                rest = removal.rest;
            }
        }
        Ok((selected, pins))
    }

    fn find_pin(&self, name: &Str, removal: &Removal) -> Result<Option<Pin>, Canceled> {
        if let Some(problem) = removal.problems.first() {
            return Ok(Some(Pin::Needed(problem.clone())));
        }

        let objects = self.cluster.api().objects();
        let zone = objects.node(name).and_then(|node| node.label(ZONE));
        if !removal.rest.api().objects().nodes.values().any(|node| node.label(ZONE) == zone) {
            return Ok(Some(Pin::LastInZone));
        }

        let receivers = removal.receivers();
        let is_of_karpenter =
            |name: &Str| objects.node(name).is_some_and(|node| karpenter_pool_of(node).is_some());
        if !is_of_karpenter(name) && receivers.iter().any(|node| is_of_karpenter(node)) {
            return Ok(Some(Pin::FixedCapacity));
        }

        let regression = self.first_regression(removal, |Check { disruption, .. }| {
            disruption.kind == DisruptionKind::NodeFailure && receivers.contains(&disruption.target)
        })?;
        Ok(regression.map(|mut it| Pin::CheckFails(it.disruption, it.problems.swap_remove(0))))
    }

    /// Shortens an order until all runs of one drain confirm it, and no check is worse afterwards. Returns it with the
    /// verdict on that drain.
    fn verify(&self, mut order: Vec<Str>) -> Result<(Vec<Str>, Verdict), Canceled> {
        let mut n_given_up = 1;
        while !order.is_empty() {
            let removal = Removal::simulate(self.cluster, &order, Sampling::All, self.runner)?;
            let suspects = if removal.problems.is_empty() {
                match self.first_regression(&removal, |check| check.problems.is_empty())? {
                    Some(regression) => removal.origins_of(&regression.problems),
                    None => return Ok((order, removal.drain.verdict())),
                }
            } else {
                removal.origins_of(&removal.problems)
            };

            for _ in 0..n_given_up.min(order.len()) {
                order.remove(
                    order.iter().rposition(|node| suspects.contains(node)).unwrap_or(order.len() - 1),
                );
            }
            // In a large cluster, each round is slow.
            if !self.is_thorough {
                n_given_up *= 2;
            }
        }
        Ok((order, Verdict::Safe))
    }

    fn first_regression(
        &self,
        removal: &Removal,
        is_required: impl Fn(&Check) -> bool,
    ) -> Result<Option<Regression>, Canceled> {
        let exists = |check: &&Check| {
            check.disruption.kind == DisruptionKind::ZoneOutage
                || removal.rest.api().objects().node(&check.disruption.target).is_some()
        };
        let repeated = self.checks.iter().filter(|check| self.is_thorough || is_required(check));
        let mut repeated: Vec<&Check> = repeated.filter(exists).collect();

        // The nodes that got pods are the most likely to fail.
        let receivers = removal.receivers();
        repeated.sort_by_cached_key(|check| !receivers.contains(&check.disruption.target));

        self.known.first_regression(&repeated, &removal.rest, self.runner)
    }
}

/// The drain of some nodes, and then their deletion with the pods that remain.
struct Removal {
    drain: WhatIfReport,
    /// Why the nodes are needed, worst first.
    problems: Vec<Problem>,
    /// The cluster without the nodes, if there is no problem.
    rest: Sandbox,
}

impl Removal {
    fn simulate(
        cluster: &Sandbox,
        nodes: &[Str],
        sampling: Sampling,
        runner: &Runner,
    ) -> Result<Self, Canceled> {
        let nodes = NodeSelection::Names(nodes.to_vec());

        let edit = Edit::Drain { nodes: nodes.clone(), mode: DrainMode::Force };
        let (drain, drained) = runner.what_if(cluster, edit, sampling)?;
        let problems = needs(&drain);
        if !problems.is_empty() {
            return Ok(Self { drain, problems, rest: drained });
        }

        let (deletion, rest) = runner.what_if(&drained, Edit::RemoveNode(nodes), Sampling::Once)?;
        Ok(Self { drain, problems: needs(&deletion), rest: prepared(&rest) })
    }

    /// Returns the nodes to which pods have moved.
    fn receivers(&self) -> BTreeSet<&Str> {
        self.drain.pods.iter().filter_map(|effect| effect.to.as_ref()).collect()
    }

    /// Returns the nodes that the pods of the workloads with these problems have left.
    fn origins_of(&self, problems: &[Problem]) -> BTreeSet<&Str> {
        let workloads: BTreeSet<_> = problems.iter().filter_map(|it| it.workload.as_ref()).collect();
        let pods = self.drain.pods.iter().filter(|effect| workloads.contains(&effect.workload));
        pods.filter_map(|effect| effect.from.as_ref()).collect()
    }
}

/// Returns why the drained nodes of a report cannot be removed permanently: its problems, plus the effects that are
/// acceptable for a temporary drain only, such as a pod that needs a new node.
fn needs(report: &WhatIfReport) -> Vec<Problem> {
    let mut problems = problems_of(report);
    let mut add = |workload, cause| problems.push(Problem::new(Harm::Disrupted, Some(workload), cause));

    // A node is not spare if another has to replace it.
    for (workload, pool) in &report.growth.waiting {
        add(workload, ProblemCause::NewNode(pool.clone()));
    }

    // Placeholders stand for room that their owner wants to keep.
    for effect in
        report.pods.iter().filter(|it| matches!(it.outcome, PodOutcome::Displaced | PodOutcome::Yields))
    {
        if effect.to.is_none() {
            add(&effect.workload, ProblemCause::Unschedulable(effect.cause.clone().map(Box::new)));
        }
    }
    problems
}
