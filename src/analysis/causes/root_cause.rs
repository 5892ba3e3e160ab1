//! Selects the root cause of a pod, its other causes and its funnel.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::full_evaluation::PodEvaluation;
use schedscope_scheduler::hold;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleOutcome, WaitsFor};

use super::assessment::{Assessment, Candidate, Intent, Nodes, having, names_of};
use super::cause::Cause;
use super::describe::Describer;
use super::funnel::Funnel;
use super::obstacle::Obstacle;
use super::outside::OutsideCause;
use super::sentence::keys;
use super::taints::is_virtual_node;
use super::unknown::unknown_cause;
use super::{gang, labels, outside, revision, terminating, volumes};
use crate::cluster::ClusterState;
use crate::wording::counted;

/// Maximum number of causes in each of [`Causes::further`] and [`Causes::elsewhere`].
const MAX_OTHER_CAUSES: usize = 3;
/// In a cluster of up to this many nodes, a debug build compares an outcome with that of all causes.
const MAX_REDIAGNOSED: usize = 8;

/// Which fields of [`Causes`] are needed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    Outcome,
    All,
}

/// Why a pod is Pending, or that it is not.
#[derive(Clone, Debug, PartialEq)]
pub struct Causes {
    /// The root cause, or the pod's node.
    pub outcome: DiagnosisOutcome,
    /// What blocks the pod next on `nodes`, once the root cause is removed.
    pub further: Vec<Cause>,
    /// What blocks the pod on the other intended nodes. Removing one of these may also let it run.
    pub elsewhere: Vec<Cause>,
    /// The nodes that the root cause is about, sorted.
    pub nodes: Vec<Str>,
    /// The nodes that the pod is meant for, sorted.
    pub intended_nodes: Vec<Str>,
    /// Why each node is ruled out. Empty if the pod is not evaluated.
    pub funnel: Funnel,
    /// Why preemption does not help, if other pods occupy what the pod needs.
    pub preemption: Option<NoPreemption>,
    /// The message of kube-scheduler's `FailedScheduling` Event for the pod.
    pub message: Option<String>,
}

/// The answer for a pod.
#[derive(Clone, Debug, PartialEq)]
#[allow(clippy::large_enum_variant, reason = "there is one per causes, and callers match on the cause")]
pub enum DiagnosisOutcome {
    /// The pod stays Pending.
    Blocked(Cause),
    /// The next scheduling cycle finds a node.
    Fits {
        /// The selected node.
        node: Str,
        /// The number of feasible nodes.
        n_feasible: usize,
    },
    /// The next scheduling cycle preempts other pods.
    Preempts {
        /// The node that the pod is nominated to.
        node: Str,
        /// The pods that are evicted.
        victims: Vec<NamespacedName>,
    },
    /// The pod has a node.
    Bound {
        /// The node.
        node: Str,
    },
    /// The pod has ended, and no failure is known.
    Finished,
}

/// Why preemption does not make room for a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoPreemption {
    /// The pod's `preemptionPolicy` is `Never`.
    PolicyNever,
    /// No pod on the nodes in question has a lower priority.
    NoLowerPriority {
        /// The pod's priority.
        priority: i32,
    },
    /// Evicting all pods of lower priority is not enough on any node.
    NotEnough,
    /// Like `NotEnough`, but these pods of equal or higher priority are nominated to the nodes in question.
    Nominated(Vec<NamespacedName>),
}

impl fmt::Display for DiagnosisOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Blocked(cause) => fmt::Display::fmt(cause, f),
            Self::Fits { node, n_feasible } => {
                write!(f, "Fits on {} and would be placed on {node}", counted(*n_feasible, "node"))
            }
            Self::Preempts { node, victims } => write!(f, "Would preempt {} on {node}", keys(victims)),
            Self::Bound { node } => write!(f, "Scheduled on {node}"),
            Self::Finished => f.write_str("Finished"),
        }
    }
}

impl fmt::Display for NoPreemption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Preemption does not help: ")?;
        match self {
            Self::PolicyNever => f.write_str("the pod has preemptionPolicy Never"),
            Self::NoLowerPriority { priority } => write!(f, "no pod there has a priority below {priority}"),
            Self::NotEnough => f.write_str("evicting all pods of lower priority is not enough on any node"),
            Self::Nominated(pods) => write!(
                f,
                "evicting all pods of lower priority is not enough beside {}, nominated there with equal or higher priority",
                keys(pods)
            ),
        }
    }
}

impl Causes {
    /// Returns the root cause, if the pod stays Pending.
    pub const fn cause(&self) -> Option<&Cause> {
        match &self.outcome {
            DiagnosisOutcome::Blocked(cause) => Some(cause),
            _ => None,
        }
    }

    /// Returns whether the pod would get a node without any change, now or once other pods have terminated.
    ///
    /// Other Pending pods may take that room first. Only a simulation of all of them shows that.
    pub const fn expects_node(&self) -> bool {
        match &self.outcome {
            DiagnosisOutcome::Fits { .. } | DiagnosisOutcome::Preempts { .. } => true,
            DiagnosisOutcome::Blocked(cause) => cause.ends_with_termination(),
            DiagnosisOutcome::Bound { .. } | DiagnosisOutcome::Finished => false,
        }
    }

    /// Returns the root cause, then the further causes, then those on other nodes.
    pub fn all(&self) -> impl Iterator<Item = &Cause> {
        self.cause().into_iter().chain(&self.further).chain(&self.elsewhere)
    }

    fn all_mut(&mut self) -> impl Iterator<Item = &mut Cause> {
        let root = match &mut self.outcome {
            DiagnosisOutcome::Blocked(cause) => Some(cause),
            _ => None,
        };
        root.into_iter().chain(&mut self.further).chain(&mut self.elsewhere)
    }

    fn of(outcome: DiagnosisOutcome) -> Self {
        Self {
            outcome,
            further: Vec::new(),
            elsewhere: Vec::new(),
            nodes: Vec::new(),
            intended_nodes: Vec::new(),
            funnel: Funnel::default(),
            preemption: None,
            message: None,
        }
    }

    /// Makes `cause` the root cause, and returns the previous one.
    fn replace_root(&mut self, cause: Cause) -> Option<Cause> {
        match std::mem::replace(&mut self.outcome, DiagnosisOutcome::Blocked(cause)) {
            DiagnosisOutcome::Blocked(previous) => Some(previous),
            _ => None,
        }
    }
}

/// Finds out why a pod is Pending. The pod need not exist in the cluster.
///
/// Costs one full evaluation. A rollout or terminating pods cost a few more scheduling cycles, and a gang one per member.
pub(crate) fn find_causes(cluster: ClusterState<'_>, pod: &Arc<Pod>) -> Causes {
    causes_from(cluster, pod, evaluate(cluster, pod).as_ref())
}

/// Returns the outcome of [`find_causes`], without the work for the rest.
pub(crate) fn find_outcome(cluster: ClusterState<'_>, pod: &Arc<Pod>) -> DiagnosisOutcome {
    if let Some(cause) = outside::find(cluster, pod) {
        return DiagnosisOutcome::Blocked(Cause::Outside(cause));
    }

    let outcome = causes_to(Depth::Outcome, cluster, pod, evaluate(cluster, pod).as_ref(), None).outcome;
    debug_assert!(
        cluster.objects().nodes.len() > MAX_REDIAGNOSED || outcome == find_causes(cluster, pod).outcome,
        "the outcome of {} depends on the depth",
        pod.key()
    );
    outcome
}

/// Evaluates a pod on all nodes. Returns `None` if it needs no node, or if no profile is responsible for it.
pub(crate) fn evaluate(cluster: ClusterState<'_>, pod: &Arc<Pod>) -> Option<PodEvaluation> {
    let needs_node = !pod.is_assigned() && !pod.is_terminal();
    needs_node.then(|| cluster.scheduler.evaluate_fully_with_post_filter(pod)).flatten()
}

/// Like [`find_causes`], with the result of [`evaluate`].
pub(crate) fn causes_from(
    cluster: ClusterState<'_>,
    pod: &Arc<Pod>,
    evaluation: Option<&PodEvaluation>,
) -> Causes {
    causes_to(Depth::All, cluster, pod, evaluation, outside::find(cluster, pod))
}

/// `outside_cause` is the result of [`outside::find`].
fn causes_to(
    depth: Depth,
    cluster: ClusterState<'_>,
    pod: &Pod,
    evaluation: Option<&PodEvaluation>,
    outside_cause: Option<OutsideCause>,
) -> Causes {
    if pod.is_terminal() {
        let cause = outside_cause.map(Cause::Outside);
        return Causes::of(cause.map_or(DiagnosisOutcome::Finished, DiagnosisOutcome::Blocked));
    }

    let mut causes = match evaluation {
        _ if pod.is_assigned() => Causes::of(DiagnosisOutcome::Bound { node: pod.spec.node_name.clone() }),
        Some(evaluation) => by_scheduler(depth, cluster, pod, evaluation),
        None => {
            let message = format!("no profile has the name {}", pod.spec.scheduler_name);
            Causes::of(DiagnosisOutcome::Blocked(Cause::Plugin { plugin: "".into(), message }))
        }
    };
    mark_unknown(cluster, pod, &mut causes);

    let fits = matches!(causes.outcome, DiagnosisOutcome::Fits { .. });
    let protected_victim = || outside::protected_victim(cluster, pod, &evaluation?.trace);
    if let Some(cause) = outside_cause.or_else(protected_victim) {
        let previous = causes.replace_root(Cause::Outside(cause));
        if evaluation.is_some() {
            causes.further.splice(..0, previous);
        }

        // The scheduler does not attempt the pod, so it emits no message.
        causes.message = None;
        causes.preemption = None;
    } else if let Some(cause) = outside::find_delay(cluster, pod, fits) {
        causes.replace_root(Cause::Outside(cause));
    }
    causes
}

/// Diagnoses a pod from its filter results, then accounts for what else can block it: its gang, a plugin that holds it,
/// or a preemption that is under way.
fn by_scheduler(depth: Depth, cluster: ClusterState<'_>, pod: &Pod, evaluation: &PodEvaluation) -> Causes {
    let mut causes = by_filters(depth, cluster, evaluation);
    let fits = matches!(causes.outcome, DiagnosisOutcome::Fits { .. });

    if let Some(block) = gang::find(cluster, pod, fits) {
        let next = block.unplaced.and_then(|(scheduler, member)| {
            let evaluation = scheduler.evaluate_fully(&member, None)?;
            let cluster = ClusterState { scheduler: &scheduler, ..cluster };
            by_filters(Depth::Outcome, cluster, &evaluation).cause().cloned()
        });
        let previous = causes.replace_root(block.cause);
        causes.further.splice(..0, previous.or(next));
        return causes;
    }

    // A pod in its binding cycle has its place, and its nomination only announces the node.
    let has_place = fits || cluster.scheduler.binding_cycle_start(pod.uid()).is_some();
    let wait = if has_place { held_by_plugin(cluster, pod) } else { preempting(cluster, pod, evaluation) };
    if let Some(cause) = wait {
        causes.outcome = DiagnosisOutcome::Blocked(cause);
        causes.further.clear();
        causes.elsewhere.clear();
        causes.preemption = None;
    }
    causes
}

fn held_by_plugin(cluster: ClusterState<'_>, pod: &Pod) -> Option<Cause> {
    let held = |plugin: Str, point: &str| Cause::Plugin {
        plugin,
        message: format!("the pod is waiting at {point}"),
    };
    if let Some(waiting) = cluster.scheduler.waiting_pods().get(pod.uid()) {
        return waiting.pending_plugins.keys().next().map(|plugin| held(plugin.clone(), "Permit"));
    }
    if let Some((phase, WaitsFor::Plugins(plugins))) =
        cluster.scheduler.trace_of(&pod.key()).and_then(|it| it.phases.running())
    {
        return plugins.first().map(|plugin| held((*plugin).into(), phase.as_str()));
    }
    let gating = cluster.scheduler.gating_plugin(pod.uid());
    gating
        .filter(|plugin| !matches!(&**plugin, names::SCHEDULING_GATES | hold::HELD))
        .map(|plugin| held(plugin, "PreEnqueue"))
}

/// Returns the preemption that is under way for a pod.
fn preempting(cluster: ClusterState<'_>, pod: &Pod, evaluation: &PodEvaluation) -> Option<Cause> {
    let nominated = cluster.scheduler.nominations().find(|(_, other)| other.uid() == pod.uid());
    let node = nominated.map_or(&pod.status.nominated_node_name, |(node, _)| node);
    let others = evaluation.trace.snapshot.get(node)?.pods().iter().map(|info| &info.pod);
    let victims = others.filter(|other| other.is_terminating() && other.priority() < pod.priority());
    let victims: Vec<NamespacedName> = victims.map(|victim| victim.key()).collect();
    (!victims.is_empty()).then(|| Cause::Preempting { node: node.clone(), victims })
}

/// Replaces each cause that an object does not exist, if the input does not show that.
fn mark_unknown(cluster: ClusterState<'_>, pod: &Pod, causes: &mut Causes) {
    let has_absence = causes.all().any(Cause::is_absence);
    let Some(unknown) = has_absence.then(|| unknown_cause(cluster, pod)).flatten() else { return };
    causes.message = None;
    causes.all_mut().filter(|cause| cause.is_absence()).for_each(|cause| *cause = unknown.clone());
}

fn by_filters(depth: Depth, cluster: ClusterState<'_>, evaluation: &PodEvaluation) -> Causes {
    let trace = &evaluation.trace;
    let assessment = Assessment::new(
        cluster,
        evaluation,
        volumes::unusable_claim(cluster.objects(), evaluation).is_some(),
    );
    let intent = intent_of(&assessment);
    let root = if evaluation.n_feasible == 0 { assessment.root(&intent.nodes) } else { None };

    let message = match &trace.outcome {
        CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message, .. } => {
            Some(message.clone())
        }
        _ => None,
    };

    let evidence = trace.post_filter.as_ref().and_then(|post_filter| post_filter.evidence.as_ref());
    let preempted = evidence.and_then(|it| it.selected_candidate());
    let mut causes = match (&trace.outcome, preempted, &root) {
        (CycleOutcome::Tried { node }, ..) => {
            Causes::of(DiagnosisOutcome::Fits { node: node.clone(), n_feasible: evaluation.n_feasible })
        }
        (_, Some(candidate), _) => {
            let victims = candidate.victims.pods.iter().map(|victim| victim.pod.key()).collect();
            Causes::of(DiagnosisOutcome::Preempts { node: candidate.node_name.clone(), victims })
        }
        (_, None, Some((obstacle, nodes))) => blocked(depth, &assessment, &intent, obstacle, nodes),
        _ if assessment.nodes.is_empty() => Causes::of(DiagnosisOutcome::Blocked(Cause::NoNodes)),
        _ => {
            let message = message.clone().unwrap_or_default();
            Causes::of(DiagnosisOutcome::Blocked(Cause::Plugin { plugin: "".into(), message }))
        }
    };

    if depth == Depth::All {
        causes.funnel = Funnel::new(&assessment, &intent, root.map(|(obstacle, _)| obstacle));
        causes.intended_nodes = names_of(&intent.nodes);
    }
    causes.message = message;
    causes
}

/// Returns the nodes that the pod is meant for. With a misspelled selector, they have the label that was meant.
fn intent_of<'s>(assessment: &'s Assessment<'s>) -> Intent<'s> {
    let mut nodes: Vec<&Candidate<'_>> = assessment.nodes.iter().collect();
    if nodes.iter().all(|node| node.has(&Obstacle::Selector))
        && let Some(meant) = labels::mismatch(assessment.pod, &nodes).and_then(|it| it.suggestion)
    {
        nodes.retain(|node| node.node.label(&meant.key) == Some(&*meant.value));
    }
    assessment.intent(nodes)
}

/// Diagnoses a pod that `root` keeps off `nodes`, and that fits on no other node either.
fn blocked<'s>(
    depth: Depth,
    assessment: &'s Assessment<'s>,
    intent: &Intent<'s>,
    root: &Obstacle,
    nodes: &Nodes<'s>,
) -> Causes {
    let describer = Describer { assessment, is_nested: false };
    let n_eligible = intent.nodes.len();
    let is_narrowed_by =
        |obstacle| intent.set_aside.iter().any(|(node, reason)| **reason == obstacle && !node.has(root));
    let by_volume = if is_narrowed_by(Obstacle::VolumeTopology) {
        describer.volume_topology()
    } else {
        is_narrowed_by(Obstacle::NoVolume).then(|| describer.matching_volume(&intent.nodes)).flatten()
    };
    let cause = by_volume.unwrap_or_else(|| describer.cause(root, nodes, n_eligible));

    let mut causes = Causes::of(DiagnosisOutcome::Blocked(cause));
    if depth == Depth::All {
        (causes.further, causes.elsewhere) = other_causes(describer, intent, root, nodes);
        causes.nodes = names_of(nodes);
        causes.preemption = no_preemption(assessment, root, nodes);
    }
    count_too_small(&mut causes, &intent.nodes);

    if let Some(cause) = terminating::find(assessment) {
        return Causes { nodes: causes.nodes, ..Causes::of(DiagnosisOutcome::Blocked(cause)) };
    }

    match revision::find(describer) {
        Some(block) if block.is_root => {
            let previous = causes.replace_root(block.cause);
            // What the old pods occupy needs no second mention.
            let is_separate = root.is_taint() || !causes.elsewhere.is_empty() && root.is_resource();
            causes.elsewhere.retain(|it| !matches!(it, Cause::AntiAffinity { .. } | Cause::HostPort { .. }));
            causes.elsewhere.splice(..0, previous.filter(|it| is_separate || it.blocker().is_some()));
            causes.further.clear();
            causes.preemption = None;
        }
        Some(block) => causes.elsewhere.push(block.cause),
        None => {}
    }
    causes
}

/// Returns [`Causes::further`] and [`Causes::elsewhere`].
fn other_causes<'s>(
    describer: Describer<'s>,
    intent: &Intent<'s>,
    root: &Obstacle,
    nodes: &Nodes<'s>,
) -> (Vec<Cause>, Vec<Cause>) {
    let n_eligible = intent.nodes.len();

    // Each further cause is about the nodes that the ones before it leave.
    let is_too_small = |it: &Obstacle| matches!(it, Obstacle::TooSmall(_));
    let closest =
        nodes.iter().min_by_key(|node| (node.obstacles.iter().any(is_too_small), node.obstacles.len()));
    let further =
        closest.into_iter().flat_map(|node| node.obstacles.iter()).filter(|obstacle| *obstacle != root);
    let mut left = nodes.to_vec();
    let further = further.take(MAX_OTHER_CAUSES).map(|it| {
        left = having(&left, it);
        describer.cause(it, &left, n_eligible)
    });

    let mut others: BTreeMap<&Obstacle, Vec<&Candidate<'_>>> = BTreeMap::new();
    // The cause of a skew or an affinity already includes what blocks the pod on the other nodes.
    let has_others = !matches!(root, Obstacle::Skew | Obstacle::Affinity);
    for node in intent.nodes.iter().copied().filter(|node| has_others && !node.has(root)) {
        let is_relevant = is_too_small(root) || !node.obstacles.iter().any(is_too_small);
        if is_relevant && let Some(first) = node.obstacles.first() {
            others.entry(first).or_default().push(node);
        }
    }
    let mut others: Vec<_> = others.into_iter().collect();
    others.sort_by_key(|(_, nodes)| Reverse(nodes.len()));
    let elsewhere =
        others.iter().take(MAX_OTHER_CAUSES).map(|(it, nodes)| describer.cause(it, nodes, n_eligible));

    (further.collect(), elsewhere.collect())
}

/// Adds to each shortage the eligible nodes that it omits, although the scheduler reports the same reason for them.
fn count_too_small(causes: &mut Causes, eligible: &Nodes<'_>) {
    for cause in causes.all_mut() {
        if let Cause::Full(shortage) | Cause::Fragmented(shortage) = cause {
            let too_small = Obstacle::TooSmall(shortage.resource.clone());
            shortage.n_too_small = eligible.iter().filter(|node| node.has(&too_small)).count();
        }
    }
}

fn no_preemption(assessment: &Assessment<'_>, root: &Obstacle, nodes: &Nodes<'_>) -> Option<NoPreemption> {
    let is_virtual = nodes.iter().all(|node| is_virtual_node(node.node));
    if is_virtual || !matches!(root, Obstacle::Insufficient(_) | Obstacle::PodLimit) {
        return None;
    }

    let priority = assessment.pod.priority();
    let mut others = nodes.iter().flat_map(|node| node.info.summarized_pods());
    if assessment.pod.spec.preemption_policy.as_deref() == Some("Never") {
        Some(NoPreemption::PolicyNever)
    } else if others.all(|(other, _)| other.priority >= priority) {
        Some(NoPreemption::NoLowerPriority { priority })
    } else {
        // Without evidence, preemption is disabled or was not evaluated.
        assessment.evaluation.trace.post_filter.as_ref()?.evidence.as_ref()?;
        let nominated = assessment.cluster.scheduler.nominations().filter(|(name, other)| {
            other.priority() >= priority
                && other.uid() != assessment.pod.uid()
                && nodes.iter().any(|node| node.node.metadata.name == **name)
        });
        let nominated: Vec<NamespacedName> = nominated.map(|(_, other)| other.key()).collect();
        Some(if nominated.is_empty() { NoPreemption::NotEnough } else { NoPreemption::Nominated(nominated) })
    }
}
