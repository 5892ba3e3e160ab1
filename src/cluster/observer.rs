//! Compares the embedded scheduler's predictions with the decisions of the cluster's own scheduler.
//!
//! Each prediction is kept until the cluster decides on the pod. If the two differ, the pod is re-evaluated
//! on all nodes against the cluster state just before that decision. This distinguishes random tie-breaking
//! (equal totals), timing (the same logic on a different state), sampling (`percentageOfNodesToScore`) and a
//! real difference, for which it reports the plugins and scores.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Time, Uid};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict};

/// Maximum number of retained comparisons.
const MAX_COMPARISONS: usize = 1_000;
/// Maximum number of plugins named in an explanation.
const MAX_PLUGINS: usize = 3;

/// A scheduler's decision for a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The pod is scheduled on this node.
    Node(Str),
    /// The pod is unschedulable, with this message.
    Unschedulable(Str),
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => f.write_str(node),
            Self::Unschedulable(_) => f.write_str("unschedulable"),
        }
    }
}

/// The classification of a prediction against the cluster's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Agreement {
    /// The decisions are equal.
    Same,
    /// Both nodes have the highest total, so the tie is broken at random.
    Tie,
    /// This scheduler makes the same decision on the state that the cluster's scheduler saw.
    Timing,
    /// The cluster's scheduler may not have evaluated the better node (`percentageOfNodesToScore`).
    Sampling,
    /// This scheduler had not attempted the pod yet, but makes the same decision on that state.
    Untried,
    /// The decisions differ, and none of the above explains it.
    Different,
}

impl Agreement {
    /// All variants.
    pub const ALL: [Self; 6] =
        [Self::Same, Self::Tie, Self::Timing, Self::Sampling, Self::Untried, Self::Different];

    /// Returns the classification as one word.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::Tie => "tie",
            Self::Timing => "timing",
            Self::Sampling => "sampling",
            Self::Untried => "untried",
            Self::Different => "different",
        }
    }
}

/// A comparison of the two decisions for one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The sequence number, starting at 1.
    pub number: u64,
    /// When the cluster's decision was observed.
    pub at: Time,
    /// The pod.
    pub pod: NamespacedName,
    /// This scheduler's prediction. `None` if it had not attempted the pod.
    pub ours: Option<Decision>,
    /// The decision of the cluster's scheduler.
    pub theirs: Decision,
    /// The classification.
    pub agreement: Agreement,
    /// A one-sentence explanation.
    pub explanation: Str,
}

/// This scheduler's predicted decision for a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Prediction {
    pod: NamespacedName,
    decision: Decision,
    at: Time,
}

/// A disagreement that has not been analyzed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// The pod.
    pub pod: NamespacedName,
    /// This scheduler's prediction. `None` if it had not attempted the pod.
    pub ours: Option<Decision>,
    /// The decision of the cluster's scheduler.
    pub theirs: Decision,
    /// When the cluster's decision was observed.
    pub at: Time,
}

/// The open predictions and completed comparisons.
#[derive(Clone, Debug, Default)]
pub struct Observer {
    predictions: BTreeMap<Uid, Prediction>,
    /// The cluster's last decision for each unschedulable pod, so that each message is compared only once.
    last_failures: BTreeMap<Uid, Decision>,
    comparisons: VecDeque<Comparison>,
    counts: BTreeMap<Agreement, u64>,
}

impl Observer {
    /// Stores this scheduler's prediction for a pod.
    pub fn predict(&mut self, pod: &Pod, decision: Decision, at: Time) {
        let prediction = Prediction { pod: pod.key(), decision, at };
        self.predictions.insert(pod.uid().clone(), prediction);
    }

    /// Removes the state of a deleted pod.
    pub fn forget(&mut self, uid: &Uid) {
        self.predictions.remove(uid);
        self.last_failures.remove(uid);
    }

    /// Returns the predictions that await the cluster's decision, with their pods and ages.
    pub fn open(&self, now: Time) -> impl Iterator<Item = (&NamespacedName, &Decision, Duration)> {
        self.predictions.values().map(move |Prediction { pod, decision, at }| (pod, decision, now - *at))
    }

    /// Handles a decision of the cluster's scheduler. Returns the disagreement to analyze, or `None` if the
    /// decisions agree or this one was already compared.
    pub fn observe(&mut self, pod: &Pod, theirs: Decision, at: Time) -> Option<Case> {
        let uid = pod.uid();
        if self.last_failures.get(uid) == Some(&theirs) {
            return None;
        }
        let ours = match &theirs {
            Decision::Node(_) => {
                self.last_failures.remove(uid);
                self.predictions.remove(uid).map(|prediction| prediction.decision)
            }
            Decision::Unschedulable(_) => {
                self.last_failures.insert(uid.clone(), theirs.clone());
                self.predictions.get(uid).map(|prediction| prediction.decision.clone())
            }
        };
        let is_same = match (&ours, &theirs) {
            (Some(Decision::Node(ours)), Decision::Node(theirs)) => ours == theirs,
            (Some(Decision::Unschedulable(_)), Decision::Unschedulable(_)) => true,
            _ => false,
        };
        let case = Case { pod: pod.key(), ours, theirs, at };
        if is_same {
            self.record(case, Agreement::Same, String::new());
            return None;
        }
        Some(case)
    }

    /// Stores a classified comparison.
    pub fn record(&mut self, case: Case, agreement: Agreement, explanation: String) {
        *self.counts.entry(agreement).or_default() += 1;
        if self.comparisons.len() == MAX_COMPARISONS {
            self.comparisons.pop_front();
        }
        let Case { pod, ours, theirs, at } = case;
        let (number, explanation) = (self.counts.values().sum(), explanation.into());
        self.comparisons.push_back(Comparison { number, at, pod, ours, theirs, agreement, explanation });
    }

    /// Returns the retained comparisons, oldest first.
    pub fn comparisons(&self) -> impl DoubleEndedIterator<Item = &Comparison> {
        self.comparisons.iter()
    }

    /// Returns the number of comparisons with the given classification.
    pub fn count(&self, agreement: Agreement) -> u64 {
        self.counts.get(&agreement).copied().unwrap_or_default()
    }

    /// Returns the percentage of comparisons that agree or are explained by a tie, timing or sampling. `None`
    /// before the first comparison.
    pub fn rate(&self) -> Option<f64> {
        let n: u64 = self.counts.values().sum();
        let different = self.count(Agreement::Different);
        #[expect(clippy::cast_precision_loss, reason = "the percentage is only displayed")]
        (n > 0).then(|| (n - different) as f64 * 100.0 / n as f64)
    }
}

/// Classifies and explains a disagreement, using a trace of the pod on the state that the cluster's scheduler
/// saw.
pub(crate) fn explain(
    ours: Option<&Decision>,
    theirs: &Decision,
    trace: Option<&CycleTrace>,
) -> (Agreement, String) {
    let Some(trace) = trace else {
        return (Agreement::Different, "the pod could not be re-evaluated".to_owned());
    };
    let was_attempted = ours.is_some();
    let agreement = if was_attempted { Agreement::Timing } else { Agreement::Untried };
    let same_decision = |action: &str| {
        let explanation = if was_attempted {
            format!("on the cluster's state at that time this scheduler {action} as well")
        } else {
            format!("this scheduler had not attempted the pod yet; it {action} as well")
        };
        (agreement, explanation)
    };
    match (&trace.outcome, theirs) {
        (CycleOutcome::Unschedulable { .. }, Decision::Unschedulable(_)) => same_decision("finds no node"),
        (CycleOutcome::Unschedulable { message, .. }, Decision::Node(node)) => {
            let explanation = rejection(trace, node).unwrap_or_else(|| message.clone());
            (Agreement::Different, format!("{node} is rejected: {explanation}"))
        }
        (_, Decision::Unschedulable(message)) => {
            let host =
                trace.selection.as_ref().map_or_else(|| "some node".into(), |choice| choice.host.clone());
            (Agreement::Different, format!("{host} is feasible; the cluster's scheduler reports: {message}"))
        }
        (_, Decision::Node(node)) => explain_node(ours, node, trace, same_decision),
    }
}

fn explain_node(
    ours: Option<&Decision>,
    theirs: &Str,
    trace: &CycleTrace,
    same_decision: impl Fn(&str) -> (Agreement, String),
) -> (Agreement, String) {
    let Some(selection) = &trace.selection else {
        return (Agreement::Different, "no node was chosen on re-evaluation".to_owned());
    };
    if selection.host == *theirs && selection.ties.len() <= 1 {
        return same_decision(&format!("chooses {theirs}"));
    }
    if selection.ties.contains(theirs) {
        let n = selection.ties.len();
        let is_ours_among = matches!(ours, Some(Decision::Node(ours)) if selection.ties.contains(ours));
        return match ours {
            Some(_) if !is_ours_among => same_decision(&format!("has {theirs} among the best {n}")),
            _ => (Agreement::Tie, format!("{n} nodes share the highest score, {theirs} among them")),
        };
    }
    if let Some(explanation) = rejection(trace, theirs) {
        return (Agreement::Different, format!("{theirs} is rejected: {explanation}"));
    }
    let Some(margin) = Margin::between(trace, &selection.host, theirs) else {
        return (Agreement::Different, format!("{theirs} was not scored"));
    };
    let is_sampled = trace.filter.as_ref().is_some_and(|filter| filter.n_feasible() > MIN_FEASIBLE_NODES);
    if is_sampled {
        return (Agreement::Sampling, format!("{margin}, but not every node may have been evaluated"));
    }
    (Agreement::Different, margin.to_string())
}

/// Number of feasible nodes below which a scheduler always finds all of them.
const MIN_FEASIBLE_NODES: usize = 100;

fn rejection(trace: &CycleTrace, node: &Str) -> Option<String> {
    let position = trace.snapshot.position(node)?;
    match trace.filter.as_ref()?.verdicts.get(position)? {
        NodeVerdict::Rejected(status) => Some(format!("{}: {}", status.plugin(), status.message())),
        NodeVerdict::Excluded => Some("excluded by PreFilter".to_owned()),
        NodeVerdict::Feasible | NodeVerdict::NotEvaluated => None,
    }
}

/// The score margin of one node over another.
struct Margin {
    leader: Str,
    other: Str,
    total: i64,
    /// Each plugin's contribution to the margin, largest magnitude first.
    by_plugin: Vec<(&'static str, i64)>,
}

impl Margin {
    fn between(trace: &CycleTrace, leader: &Str, other: &Str) -> Option<Self> {
        let score = trace.score.as_ref()?;
        let position = |name: &Str| score.nodes.iter().position(|node| node == name);
        let (a, b) = (position(leader)?, position(other)?);
        let at = |scores: &[i64], position: usize| scores.get(position).copied();
        let total = at(&score.scores.totals, a)? - at(&score.scores.totals, b)?;
        let differences = score.scores.plugins.iter().filter_map(|plugin| {
            Some((plugin.plugin, plugin.weight * (at(&plugin.normalized, a)? - at(&plugin.normalized, b)?)))
        });
        let mut by_plugin: Vec<_> = differences.filter(|(_, difference)| *difference != 0).collect();
        by_plugin.sort_by_key(|(plugin, difference)| (-difference.abs(), *plugin));
        Some(Self { leader: leader.clone(), other: other.clone(), total, by_plugin })
    }
}

impl fmt::Display for Margin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} leads {} by {}", self.leader, self.other, self.total)?;
        for (i, (plugin, difference)) in self.by_plugin.iter().take(MAX_PLUGINS).enumerate() {
            write!(f, "{} {plugin} {difference:+}", if i == 0 { ":" } else { "," })?;
        }
        Ok(())
    }
}
