//! Words the placement of a workload.

use std::sync::Arc;

use schedscope_api::distribution::{Distribution, Topology};
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{NamespacedName, Str};
use schedscope_reconstruction::{PodEvent, PodEventKind};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::plugins::{has_unlisted_image, names};
use serde::Serialize;

use super::cause::{MAX_REPLICAS, PlacementCause};
use super::experiment::Factor;
use super::goal::{Aim, Defect, Goal};
use super::query::Placement;
use super::search::{Attribution, Repetition};
use super::step::{Step, StepKind};
use crate::analysis::AnalysisError;
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;
use crate::document::{Block, Document, Rank, Tone};
use crate::past::Past;
use crate::traces::OriginReport;
use crate::wording::selectors::describe_term;
use crate::wording::{counted, listed};

/// Maximum number of nodes, factors or rules in a sentence.
const MAX_NAMED: usize = 3;

/// Where the pods of a workload run, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PlacementReport {
    /// The controller of which the pods are replicas. An operator's resource may own several of those.
    #[serde(skip)]
    pub workload: WorkloadName,
    /// The answer in one sentence.
    pub headline: String,
    /// The pods, over the topology of the rule that the answer is about.
    #[cfg_attr(test, schemars(with = "crate::json::tests::Distribution"))]
    pub distribution: Distribution,
    /// The code of the reason why a rule is not met. Absent if all are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<&'static str>,
    /// The cause as a sentence, if there is one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Whether the input shows the cause, and does not only agree with it.
    #[serde(rename = "isCertain", skip_serializing_if = "std::ops::Not::not")]
    pub is_certain: bool,
    /// The binding or the deletion since which the rule is unmet, if a history has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<StepReport>,
    /// What the experiments lack, as sentences. No report omits them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
    /// The results of the experiments and the other unmet rules, as sentences.
    pub evidence: Vec<String>,
}

/// A binding or a deletion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StepReport {
    /// What happened to the pod.
    pub kind: StepEvent,
    /// The namespace and name of the pod.
    pub pod: String,
    /// Its node.
    pub node: String,
    /// When it happened, in RFC 3339 format.
    pub time: String,
    /// The step and its result, as sentences.
    pub message: String,
    /// The pod whose scheduling cycle shows the most about it: the same one, or the last one that was bound before.
    #[serde(skip)]
    pub cycle_of: Option<NamespacedName>,
}

/// What happened to the pod of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum StepEvent {
    /// It was bound to the node.
    Bound,
    /// It was preempted.
    Preempted,
    /// It was deleted.
    Deleted,
}

impl StepReport {
    fn new(step: &Step, goal: &Goal) -> Self {
        let PodEvent { pod, at, .. } = &step.event;
        let (kind, verb) = match (&step.kind, &step.event.kind) {
            (StepKind::Binding { .. }, _) => (StepEvent::Bound, "was bound to"),
            (_, PodEventKind::Preempted) => (StepEvent::Preempted, "was preempted on"),
            _ => (StepEvent::Deleted, "left"),
        };

        let name = &pod.metadata.name;
        let node = &pod.spec.node_name;
        let result = goal.distribution(&step.nodes);
        let mut message =
            format!("The step: {name} {verb} {node} at {}, which gave {result}.", at.to_rfc3339());
        if let StepKind::Binding { replaced: Some(gone), .. } = &step.kind {
            message.push_str(&format!(
                " It replaced {} from {}.",
                gone.pod.metadata.name, gone.pod.spec.node_name
            ));
        }

        Self {
            kind,
            pod: pod.key().to_string(),
            node: node.to_string(),
            time: at.to_rfc3339_nanos(),
            message,
            cycle_of: step.binding().map(|binding| binding.pod.key()),
        }
    }
}

impl PlacementReport {
    /// Examines the workload of a bound pod. Returns `None` if some of its pods have no node, if no profile chooses their
    /// nodes, or if it has one pod, which meets its rules.
    ///
    /// # Errors
    /// Returns an error if the job is canceled, or the history cannot be read.
    pub fn of(
        cluster: ClusterState<'_>,
        pod: &Pod,
        past: &Past<'_>,
        job: &JobHandle,
    ) -> Result<Option<Self>, AnalysisError> {
        Ok(Placement::of(cluster, pod, past, job)?.as_ref().and_then(Self::new))
    }

    pub(crate) fn new(placement: &Placement<'_>) -> Option<Self> {
        let Placement { replicas, nodes, goals, attribution, .. } = placement;
        let distribution = match goals.first() {
            Some(goal) => goal.distribution(nodes),
            None => Distribution::new(Topology::Node, nodes.iter().map(Arc::as_ref)),
        };

        let Some((goal, attribution)) = placement.unmet().zip(attribution.as_ref()) else {
            let rules = if goals.iter().any(Goal::is_own) { ", and meet their placement rules" } else { "" };
            return (nodes.len() > 1).then(|| Self {
                workload: replicas.workload.clone(),
                headline: format!("{}{rules}.", subject(placement)),
                distribution,
                cause: None,
                reason: String::new(),
                is_certain: false,
                step: None,
                caveats: Vec::new(),
                evidence: other_rules(placement),
            });
        };

        Some(Self {
            workload: replicas.workload.clone(),
            headline: format!("{}, but {}.", subject(placement), violation(goal, nodes)),
            distribution,
            cause: Some((&attribution.cause).into()),
            reason: reason(goal, attribution),
            is_certain: attribution.is_certain,
            step: attribution.step.as_ref().map(|step| StepReport::new(step, goal)),
            caveats: caveats(placement.cluster, attribution),
            evidence: evidence(placement, attribution),
        })
    }

    /// Adds the report as a section that follows another answer.
    pub(crate) fn write_section(&self, out: &mut Document) {
        out.gap();
        out.answer(&self.headline, if self.cause.is_some() { Tone::Doubtful } else { Tone::Plain });
        self.write(out);
    }

    /// Adds what follows the headline.
    pub(crate) fn write(&self, out: &mut Document) {
        out.push(Block::Distribution(self.distribution.clone()));
        if self.cause.is_some() {
            out.paragraph(&self.reason);
        }

        if let Some(step) = &self.step {
            out.item(1, &step.message);
        }
        for caveat in &self.caveats {
            out.item(1, caveat);
        }
        out.optional(Rank::Detail, |out| out.items(1, self.evidence.iter().cloned()));
    }
}

fn subject(placement: &Placement<'_>) -> String {
    let replicas = &placement.replicas;
    let are_running = replicas.pods.iter().all(|pod| pod.status.phase == "Running");

    match &replicas.pods[..] {
        [only] => format!("Pod {} is on {}", only.key(), only.spec.node_name),
        all => {
            let state = if are_running { "run" } else { "are scheduled" };
            format!("All {} pods {} {state}", all.len(), replicas.description())
        }
    }
}

/// Returns how a placement misses a goal, as a clause.
pub(crate) fn violation(goal: &Goal, nodes: &[Arc<Node>]) -> String {
    let domain = goal.topology.noun();
    let some_are = match goal.n_misplaced(nodes) {
        1 if nodes.len() == 1 => "it is".to_owned(),
        1 => "1 pod is".to_owned(),
        n => format!("{n} pods are"),
    };

    match &goal.aim {
        _ if goal.lacks_domains() => {
            format!("they are not spread over {domain}s")
        }
        Aim::Spread { max_skew } => {
            let others = match goal.others.values().sum() {
                0 => String::new(),
                n => format!(" with {}", counted(n, "other matching pod")),
            };
            format!("the skew over {domain}s is {}{others}, and maxSkew is {max_skew}", goal.skew(nodes))
        }
        Aim::DefaultSpread { .. } => format!("they are spread unevenly over {domain}s"),
        Aim::Apart => format!("pods share a {domain} despite their anti-affinity"),
        Aim::Avoid(selector) => {
            format!("{some_are} in one {domain} with a pod that has {selector}, despite an anti-affinity")
        }
        Aim::Join(selector) => format!(
            "{some_are} not in one {domain} with the other pods that have {selector}, despite an affinity"
        ),
        Aim::Nodes(..) if goal.is_required => {
            format!("{some_are} on a node that the node selector or affinity excludes")
        }
        Aim::Nodes(_, terms) => {
            let terms: Vec<String> = terms.iter().map(describe_term).collect();
            format!("{some_are} not on a preferred node ({})", listed(&terms, MAX_NAMED))
        }
        Aim::Pack(enough) => {
            format!("they are not packed: {} would be enough", counted(enough.len(), "node"))
        }
        Aim::Balance(_) => "they are on nodes that are much fuller than others".to_owned(),
    }
}

/// Returns the rule of a goal as a noun phrase.
pub(crate) fn rule_name(goal: &Goal) -> String {
    let domain = goal.topology.noun();

    match &goal.aim {
        Aim::Spread { .. } => format!("the spread constraint over {domain}s"),
        Aim::DefaultSpread { .. } => format!("the default spreading over {domain}s"),
        Aim::Apart => format!("the anti-affinity over {domain}s"),
        Aim::Avoid(selector) => format!("the anti-affinity to {selector}"),
        Aim::Join(selector) => format!("the affinity to {selector}"),
        Aim::Nodes(..) if goal.is_required => "the required node affinity".to_owned(),
        Aim::Nodes(..) => "the preferred node affinity".to_owned(),
        Aim::Pack(_) | Aim::Balance(_) => "the scoring strategy".to_owned(),
    }
}

/// Returns why a rule has no effect, as a clause.
pub(super) fn defect_text(goal: &Goal, defect: &Defect) -> String {
    let rule = if matches!(goal.aim, Aim::Spread { .. }) { "constraint" } else { "term" };
    match (defect, &goal.topology) {
        (Defect::NoSelector, _) => format!("the {rule} has no labelSelector, so it counts no pod"),
        (Defect::SelectsNoPod(selector), _) => {
            format!("the {rule}'s selector {selector} matches no pod in its namespaces")
        }
        (Defect::SelectsNoReplica(selector), _) => {
            format!("the {rule}'s selector {selector} does not match these pods")
        }
        (Defect::OneDomain(domain), topology) => {
            format!(
                "{domain} is the only {} that the pods' node selector, affinity and tolerations allow",
                topology.noun()
            )
        }
        (Defect::OneValue(value), Topology::Label(key)) => {
            format!(
                "every node has {key}={value}, so that topologyKey tells no nodes apart, unlike {HOSTNAME}"
            )
        }
        (Defect::OtherKeyMissing(key), _) => format!(
            "no node has the label {key} of another ScheduleAnyway constraint, and such a node gets no score from any of them"
        ),
        (Defect::NoDomain, Topology::Label(key)) => {
            format!("no node that the pods can use has the label {key}")
        }
        (Defect::NoNode | Defect::NoDomain | Defect::OneValue(_), _) => {
            "no node that the pods can use matches".to_owned()
        }
    }
}

fn reason(goal: &Goal, attribution: &Attribution) -> String {
    let label = if attribution.is_certain { "Cause" } else { "Probable cause" };

    match &attribution.cause {
        PlacementCause::NotReproduced => {
            "The cause is not known: on the state before the binding, the simulated scheduler selects another node.".to_owned()
        }
        cause @ PlacementCause::OtherScheduler(_) => format!("The cause is not known: {}.", cause_clause(goal, cause, false)),
        PlacementCause::Unknown => "The cause is not known: new pods would do better now.".to_owned(),
        PlacementCause::Unavoidable => "No cause was found: leaving out other scores gives no better placement.".to_owned(),
        PlacementCause::TooManyReplicas => format!("The cause is not searched for more than {MAX_REPLICAS} pods."),
        cause => format!("{label}: {}.", cause_clause(goal, cause, attribution.step.is_some())),
    }
}

/// `is_past` is whether the cause is that of a step, and not of the present state.
fn cause_clause(goal: &Goal, cause: &PlacementCause, is_past: bool) -> String {
    let nodes = |names: &[Str]| listed(names, MAX_NAMED);
    let state = |names: &[Str], state: &str| {
        let verb = match (is_past, names.len()) {
            (true, 1) => "was",
            (true, _) => "were",
            (false, 1) => "is",
            (false, _) => "are",
        };
        let leniency = if goal.is_required { "" } else { ", and the rule is only a preference" };
        format!("{} {verb} {state}{leniency}", nodes(names))
    };

    match cause {
        PlacementCause::IneffectiveRule(defect) => {
            let is_spread = matches!(goal.aim, Aim::Spread { .. })
                && !matches!(defect, Defect::OneDomain(_) | Defect::OtherKeyMissing(_));
            let default = if is_spread { ". Any constraint turns off the default spreading" } else { "" };
            format!("{}{default}", defect_text(goal, defect))
        }
        PlacementCause::Conflict(other) => {
            format!("{} conflicts with {}: no placement meets both", rule_name(goal), rule_name(other))
        }
        PlacementCause::OtherScheduler(name) => format!("its scheduler is {name}, which is not simulated"),
        PlacementCause::Filtered(rejection, names) => {
            let verb = if is_past { "rejected" } else { "rejects" };
            format!("{} {verb} {}: {}", rejection.plugin, nodes(names), rejection.status.message())
        }
        PlacementCause::NodeDown(names) => state(names, "not ready"),
        PlacementCause::Cordoned(names) => state(names, "cordoned"),
        PlacementCause::Drain(node) => {
            format!("{node} was drained, so the replacement of its pod could not return")
        }
        PlacementCause::Preemption(victim, node) => {
            format!("{} was preempted on {node}, and no replica took its place there", victim.name)
        }
        PlacementCause::Preemptor(node) => {
            format!(
                "no node had room, so the pod preempted on {node}, and preemption ignores every preference"
            )
        }
        PlacementCause::Outweighed(results) => {
            outweighed_clause(goal, results.first().map(|(factor, _)| factor))
        }
        PlacementCause::OutweighedTogether(factors, _) => {
            format!("{} is outweighed by each of {}", goal.plugin(), factors_text(factors))
        }
        PlacementCause::NodesJoinedLater(names) => {
            format!("{} joined after the pods were bound, and nothing moves a running pod", nodes(names))
        }
        PlacementCause::Rollout => "during a rollout, the pods of the old revision still counted".to_owned(),
        PlacementCause::Terminating => {
            "a replacement was scheduled while the deleted pod still counted".to_owned()
        }
        PlacementCause::ScaleDown => "a scale-down deleted pods without regard to the rule".to_owned(),
        PlacementCause::Deletion => "pods have ended, and nothing moves the others".to_owned(),
        PlacementCause::OtherPodsMoved => {
            "the binding met the rule, but the other pods that it selects have changed since".to_owned()
        }
        PlacementCause::Relabeled => "the labels of the node have changed since the binding".to_owned(),
        PlacementCause::Ties => "several nodes tie, and the scheduler can select any of them".to_owned(),
        PlacementCause::NotReproduced
        | PlacementCause::Unknown
        | PlacementCause::Unavoidable
        | PlacementCause::TooManyReplicas => "not known".to_owned(),
    }
}

fn outweighed_clause(goal: &Goal, factor: Option<&Factor>) -> String {
    match factor {
        Some(Factor::Extenders) => {
            "an extender is not nodeCacheCapable, so every node is scored as if it had no pods".to_owned()
        }
        Some(Factor::Sampling) => {
            "only a sample of the nodes is scored (percentageOfNodesToScore)".to_owned()
        }
        Some(Factor::Score(plugin, _)) if *plugin == goal.plugin() => {
            format!("the rule is outweighed by {}", factors_text(factor))
        }
        _ => format!("{} is outweighed by {}", goal.plugin(), factors_text(factor)),
    }
}

fn factors_text<'f>(factors: impl IntoIterator<Item = &'f Factor>) -> String {
    let text = |factor: &Factor| match factor {
        Factor::Score(plugin, term) => format!("{} ({plugin})", OriginReport::from(term).description),
        Factor::Extenders => "the extenders".to_owned(),
        Factor::Sampling => "the sampling of nodes".to_owned(),
    };
    listed(&factors.into_iter().map(text).collect::<Vec<_>>(), MAX_NAMED)
}

fn caveats(cluster: ClusterState<'_>, attribution: &Attribution) -> Vec<String> {
    let mut lines = Vec::new();
    if attribution.repeated.is_none() {
        return lines;
    }

    if attribution.step.is_none() {
        lines.push(
            "The input does not show the step since which the rule is unmet. Events expire after an hour by default.".to_owned(),
        );
    } else if !attribution.is_reproduced && !matches!(attribution.cause, PlacementCause::NotReproduced) {
        lines.push("That binding is not reproduced on the state before it.".to_owned());
    }

    if cluster.scheduler.has_extenders() {
        let suspicion = if attribution.is_reproduced { "" } else { ", so one of them has probably decided" };
        lines.push(format!("These results assume that the extenders accept every node{suspicion}."));
    }
    if let omitted @ [_, ..] = &cluster.inventory.omitted_plugins[..] {
        lines.push(format!(
            "These results lack {}, which can be the cause instead.",
            listed(omitted, MAX_NAMED)
        ));
    }
    lines
}

fn evidence(placement: &Placement<'_>, attribution: &Attribution) -> Vec<String> {
    let mut lines = Vec::new();

    if let Some(Repetition { distribution, n_pending, .. }) = &attribution.repeated {
        let pending = if *n_pending > 0 { format!(", and {n_pending} Pending") } else { String::new() };
        let again = format!("Scheduled again now: {distribution}{pending}.");
        match &attribution.cause {
            PlacementCause::Outweighed(results) => {
                for (position, (factor, result)) in results.iter().enumerate().take(MAX_NAMED) {
                    lines.push(match position {
                        0 => format!("{again} Without that: {result}."),
                        _ => format!("Without {} instead: {result}.", factors_text([factor])),
                    });
                    lines.extend(unlisted_images(placement, factor));
                }
            }
            PlacementCause::OutweighedTogether(_, result) => {
                lines.push(format!("{again} Without them: {result}."))
            }
            _ => lines.push(again),
        }
    }

    lines.extend(other_rules(placement));
    lines
}

/// Returns a sentence for each further rule of the pods that is unmet or can have no effect.
fn other_rules(placement: &Placement<'_>) -> Vec<String> {
    let nodes = &placement.nodes;
    let describe = |goal: &Goal| match &goal.defect {
        Some(defect) => {
            Some(format!("Also: {} has no effect: {}.", rule_name(goal), defect_text(goal, defect)))
        }
        None if goal.n_misplaced(nodes) > 0 => {
            Some(format!("Also: {} ({}).", violation(goal, nodes), goal.distribution(nodes)))
        }
        None => other_namespace(placement, goal),
    };

    let others = placement.goals.iter().skip(usize::from(placement.unmet().is_some()));
    others.filter(|goal| goal.is_own()).filter_map(describe).collect()
}

/// Returns a sentence about a pod that an anti-affinity would avoid, if it covered the pod's namespace.
fn other_namespace(placement: &Placement<'_>, goal: &Goal) -> Option<String> {
    if !matches!(goal.aim, Aim::Apart) || !goal.others.is_empty() {
        return None;
    }

    let namespace = &placement.replicas.workload.key.namespace;
    let mut neighbors =
        placement.nodes.iter().flat_map(|node| placement.cluster.objects().pods.on_node(node.name()));
    let other = neighbors.find(|pod| pod.metadata.namespace != *namespace && goal.counts(pod))?;
    Some(format!(
        "{} on {} has the labels that {} selects, but the term does not cover that namespace.",
        other.key(),
        other.spec.node_name,
        rule_name(goal)
    ))
}

/// Returns a sentence about the nodes that ImageLocality misjudges, if it is the factor.
fn unlisted_images(placement: &Placement<'_>, factor: &Factor) -> Option<String> {
    let Factor::Score(names::IMAGE_LOCALITY, _) = factor else { return None };
    let pod = &placement.replicas.newest;
    let nodes =
        placement.cluster.scheduler.snapshot().list().iter().filter(|node| has_unlisted_image(pod, node));
    let names: Vec<&Str> = nodes.map(|node| node.name()).collect();

    (!names.is_empty()).then(|| {
        format!(
            "The image also runs on {}, but a kubelet lists only its largest images (nodeStatusMaxImages).",
            listed(&names, MAX_NAMED)
        )
    })
}
