//! Finds nodes that can be removed together, and what pins each of the others.

use std::collections::BTreeMap;

use schedscope_api::label::HOSTNAME;
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::Node;
use schedscope_api::shell::ShellCommand;
use schedscope_api::{NamespacedName, ObjectStore, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome};
use schedscope_sandbox::edit::{DrainMode, Edit, NodeSelection};
use schedscope_sandbox::job::Canceled;

use super::check::{Check, problems_of};
use super::disruption::DisruptionKind;
use super::query::{AuditQuery, Progress, what_if};
use super::workers;
use crate::autoscaling::{Estimator, ScaleDownBlocker};
use crate::causes::ClusterState;
use crate::explain::resource_uses;
use crate::findings::ComponentState;
use crate::whatif::{
    Harm, PodOutcome, Problem, Sampling, Verdict, Weakness, autoscaler_annotations, has_host_data,
};

/// Why a node is not among those that can be removed.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Pin {
    /// It runs a component of the control plane.
    ControlPlane,
    /// It holds the data of this PersistentVolume.
    LocalVolume(Str),
    /// This pod may have data in a hostPath volume.
    #[strum(serialize = "hostpath")]
    HostData(NamespacedName),
    /// The node or one of its pods has this annotation against scale-down, as `KEY=VALUE`.
    Annotation(String),
    /// Its drain alone has this problem.
    Drain(Problem),
    /// Its removal has this problem once the removable nodes are gone.
    Needed(Problem),
    /// No order that includes it was verified, although it can be drained once the removable nodes are gone.
    NotVerified,
    /// It can be drained alone, but is not among the emptiest [`AuditQuery::max_candidates`].
    NotTried,
}

impl Pin {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }
}

/// The nodes that can go. The search is greedy, so a larger set may exist.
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

    pub(super) fn search(
        query: &AuditQuery,
        cluster: &Sandbox,
        checks: &[Check],
        progress: &Progress,
    ) -> Result<Self, Canceled> {
        let (mut candidates, mut pins) = candidates(cluster, checks);
        let untried = candidates.split_off(query.max_candidates.min(candidates.len()));
        pins.extend(untried.into_iter().map(|node| (node, Pin::NotTried)));

        let mut order = Vec::new();
        let mut drained = cluster.clone();
        for node in &candidates {
            if let Ok((_, end)) =
                attempt(&drained, drain(std::slice::from_ref(node)), Sampling::Screening, progress)?
            {
                order.push(node.clone());
                drained = end;
            }
            progress.advance(1)?;
        }
        let (verdict, smaller) = verify(cluster, &mut order, progress)?;

        candidates.retain(|node| !order.contains(node));
        let reasons = workers::map(query.workers, &smaller, &candidates, |cluster, node| {
            Ok(match remove(cluster, std::slice::from_ref(node), progress)? {
                Ok(_) => Pin::NotVerified,
                Err(failure) => Pin::Needed(failure.problem),
            })
        })?;
        pins.extend(candidates.into_iter().zip(reasons));
        let estimator = Estimator::new(ClusterState::of(cluster));
        let blockers =
            |node: &Str| std::iter::repeat(node.clone()).zip(ScaleDownBlocker::of(&estimator, node));
        Ok(Self { kept: order.iter().flat_map(blockers).collect(), order, verdict, pins })
    }
}

/// Returns the nodes that can be removed alone, emptiest first, and what pins the others.
fn candidates(cluster: &Sandbox, checks: &[Check]) -> (Vec<Str>, BTreeMap<Str, Pin>) {
    let drains = checks.iter().filter(|check| check.disruption.kind == DisruptionKind::Drain);
    let problems: BTreeMap<&Str, &Problem> =
        drains.filter_map(|check| Some((&check.disruption.target, check.problems.first()?))).collect();
    let volumes = local_volumes(cluster.api().objects());

    let mut candidates = Vec::new();
    let mut pins = BTreeMap::new();
    for info in &cluster.scheduler().view().nodes {
        let name = info.name().clone();
        let pin = info.node().and_then(|node| inherent_pin(cluster, node, &volumes));
        match pin.or_else(|| problems.get(&name).map(|problem| Pin::Drain((*problem).clone()))) {
            Some(pin) => _ = pins.insert(name, pin),
            None => candidates.push((resource_uses(info).iter().filter_map(|it| it.percent()).max(), name)),
        }
    }

    candidates.sort();
    (candidates.into_iter().map(|(_, name)| name).collect(), pins)
}

/// Returns the volumes that have had a claim and require one value of a node label, by that value.
fn local_volumes(objects: &ObjectStore) -> BTreeMap<Str, Str> {
    let used = objects.persistent_volumes.values().filter(|volume| volume.spec.claim_ref.is_some());
    let local = used.filter_map(|volume| {
        let selector =
            ParsedNodeSelector::lenient(volume.spec.node_affinity.as_ref()?.required.as_ref()?, "");
        let (_, [value]) = selector.required_label()? else { return None };
        Some((value.clone(), volume.metadata.name.clone()))
    });
    local.collect()
}

/// Returns what a drain does not show: the node's role, its data, and the wishes of its owners.
fn inherent_pin(cluster: &Sandbox, node: &Node, local_volumes: &BTreeMap<Str, Str>) -> Option<Pin> {
    let objects = cluster.api().objects();
    let name = node.name();
    let components = ComponentState::affected(objects, cluster.inventory(), &[(name.clone(), false)].into());
    if components.iter().any(|it| it.after < it.before)
        || objects.nodes.control_plane().any(|it| it.name() == name)
    {
        return Some(Pin::ControlPlane);
    }

    if let Some(volume) = local_volumes.get(name).or_else(|| local_volumes.get(node.label(HOSTNAME)?)) {
        return Some(Pin::LocalVolume(volume.clone()));
    }

    let mut pods = objects.pods.on_node(name);
    pods.retain(|pod| eviction_outcome(pod) != EvictionOutcome::NodeBound);
    let mut annotated = [&node.metadata].into_iter().chain(pods.iter().map(|pod| &pod.metadata));
    let annotation = annotated.find_map(|it| autoscaler_annotations(&it.annotations).next());
    annotation
        .map(Pin::Annotation)
        .or_else(|| Some(Pin::HostData(pods.iter().find(|pod| has_host_data(pod))?.key())))
}

/// Shortens an order until all runs confirm it. Returns the verdict on its drain, and the cluster without the nodes.
fn verify(
    cluster: &Sandbox,
    order: &mut Vec<Str>,
    progress: &Progress,
) -> Result<(Verdict, Sandbox), Canceled> {
    let mut n_failures = 0_usize;
    while !order.is_empty() {
        let failure = match remove(cluster, order, progress)? {
            Ok(verified) => return Ok(verified),
            Err(failure) => failure,
        };

        // Each round is slow, so it gives up one node more than the one before.
        n_failures += 1;
        for _ in 0..n_failures.min(order.len()) {
            order.remove(
                order.iter().rposition(|node| failure.nodes.contains(node)).unwrap_or(order.len() - 1),
            );
        }
    }
    Ok((Verdict::Safe, cluster.clone()))
}

/// The worst problem of a change, and the nodes that the pods of its workload leave.
struct Failure {
    problem: Problem,
    nodes: Vec<Str>,
}

/// The positive verdict on a change with the resulting cluster, or else why it fails.
type Attempt = Result<(Verdict, Sandbox), Failure>;

fn drain(nodes: &[Str]) -> Edit {
    Edit::Drain { nodes: NodeSelection::Names(nodes.to_vec()), mode: DrainMode::Force }
}

/// Drains nodes in all variations, and then deletes them with the pods that remain.
fn remove(cluster: &Sandbox, nodes: &[Str], progress: &Progress) -> Result<Attempt, Canceled> {
    let drained = attempt(cluster, drain(nodes), Sampling::All, progress)?;
    let Ok((verdict, drained)) = drained else { return Ok(drained) };
    let deletion = Edit::RemoveNode(NodeSelection::Names(nodes.to_vec()));
    Ok(attempt(&drained, deletion, Sampling::Screening, progress)?.map(|(_, end)| (verdict, end)))
}

fn attempt(
    cluster: &Sandbox,
    edit: Edit,
    sampling: Sampling,
    progress: &Progress,
) -> Result<Attempt, Canceled> {
    let (report, end) = match what_if(cluster, edit, sampling, progress)? {
        Ok(result) => result,
        Err(problem) => return Ok(Err(Failure { problem, nodes: Vec::new() })),
    };

    // The verdict on a drain is only about running pods, because the node usually returns.
    let displaced = report.with_outcome(PodOutcome::Displaced).next();
    let displaced =
        displaced.and_then(|it| Some(Problem::new(Harm::Disrupted, Some(&it.workload), Weakness::of(it)?)));

    // A node is not spare if another has to replace it.
    let waiting = report.growth.waiting.first_key_value();
    let waiting =
        waiting.map(|(it, pool)| Problem::new(Harm::Disrupted, Some(it), Weakness::NewNode(pool.clone())));

    let Some(problem) = problems_of(&report).into_iter().next().or(displaced).or(waiting) else {
        return Ok(Ok((report.verdict(), end)));
    };
    let pods = report.pods.iter().filter(|effect| problem.workload.as_ref() == Some(&effect.workload));
    Ok(Err(Failure { nodes: pods.filter_map(|effect| effect.from.clone()).collect(), problem }))
}
