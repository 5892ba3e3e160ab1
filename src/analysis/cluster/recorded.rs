//! The verdict that the cluster's own scheduler recorded for a pending pod, and its comparison with ours.

use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, NamespacedName, Time};
use schedscope_scheduler::full_evaluation::{PodEvaluation, Rejection};
use schedscope_scheduler::hold;
use schedscope_scheduler::trace::CycleOutcome;

/// The meaning of the reason for nodes that a PreFilter plugin excludes. Older versions omit these nodes from
/// the message or count them as a node affinity mismatch.
const EXCLUDED: &str = "excluded";
/// The meaning of a reason, and the phrases by which kube-scheduler's versions express it. The first match wins.
const MEANINGS: [(&str, &[&str]); 22] = [
    (EXCLUDED, &["didn't satisfy plugin(s)", "filtered out by the prefilter result"]),
    ("taint", &["taint", "were not ready"]),
    ("cordon", &["were unschedulable"]),
    ("pod limit", &["Too many pods", "Insufficient pods"]),
    ("host port", &["free ports"]),
    (
        "volume topology",
        &["volume node affinity", "PersistentVolume's node affinity", "available volume zone"],
    ),
    ("node affinity", &["node affinity", "node selector", "affinity terms conflict", "requested node name"]),
    ("pod affinity", &["pod affinity", "anti-affinity"]),
    ("spread", &["topology spread"]),
    ("unbound claim", &["unbound immediate", "unbound PersistentVolumeClaims"]),
    ("no volume", &["persistent volumes to bind"]),
    ("storage capacity", &["enough free storage"]),
    ("volume limit", &["max volume count", "CSI driver is not installed"]),
    ("volume in use", &["ReadWriteOncePod", "no available disk"]),
    ("missing volume", &["non-existent p", "persistentvolume \""]),
    ("claim", &["persistentvolumeclaim"]),
    ("storage class", &["storageclass"]),
    ("devices", &["cannot allocate all claims"]),
    ("device class", &["device class"]),
    ("resource claim", &["resourceclaim", "resource claim"]),
    ("features", &["required features", "declared features check"]),
    ("no nodes", &["no nodes available"]),
];
/// The meanings of the reasons, apart from insufficient resources, that other pods cause.
const CAUSED_BY_PODS: [&str; 7] =
    ["pod limit", "host port", "pod affinity", "spread", "volume limit", "volume in use", "devices"];
const INSUFFICIENT: &str = "Insufficient ";

/// The reason for which the cluster's scheduler last rejected a pod.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordedVerdict {
    /// The message of the PodScheduled condition, or else of the FailedScheduling Event.
    pub message: String,
    /// When the Event last occurred, or else when the condition became false.
    pub at: Option<Time>,
    /// Whether `at` is the time of an Event. The message of a condition may be newer than its time.
    pub is_from_event: bool,
    /// The time from `at` until the snapshot was taken.
    pub age: Option<Duration>,
    /// Whether the condition has the reason `SchedulerError`: the attempt failed, and no plugin rejected the pod.
    is_error: bool,
}

/// Whether the simulation reaches the cluster's verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VerdictAgreement {
    /// Both reject the pod for the same reasons.
    Agrees,
    /// The simulation cannot evaluate what the cluster's scheduler evaluated.
    NotCompared,
    /// The results differ.
    Disagrees(VerdictDifference),
}

/// How the simulation differs from the cluster's verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VerdictDifference {
    /// The pod fits in the simulation.
    Fits,
    /// Preemption helps in the simulation only.
    Preempts,
    /// Both reject the pod, for different reasons.
    Reasons,
    /// Both reject the pod for the same reasons, on a different number of nodes.
    NodeCount,
}

/// The result of comparing the cluster's verdict with an evaluation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerdictComparison {
    /// Whether the two agree.
    pub agreement: VerdictAgreement,
    /// Whether the evaluation rejects every node for one of the cluster's reasons.
    pub is_confirmed: bool,
    /// The cluster's reasons that the evaluation finds on no node.
    pub unmatched: Vec<String>,
}

/// A pod's recorded verdict, and whether the simulation agrees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComparedVerdict {
    /// The pod.
    pub pod: NamespacedName,
    /// The cluster's verdict.
    pub recorded: RecordedVerdict,
    /// Whether the simulation agrees.
    pub agreement: VerdictAgreement,
}

impl RecordedVerdict {
    /// Whether the message has the name of an object, as it does for one that does not exist.
    pub(crate) fn names(&self, name: &str) -> bool {
        self.message.split([' ', '"']).any(|word| word == name)
    }

    /// Returns the verdict for a pod as it was loaded, or `None` if no scheduler has rejected the pod.
    pub fn of(pod: &Pod, inventory: &Inventory) -> Option<Self> {
        if pod.is_assigned() || pod.is_terminal() || !pod.spec.scheduling_gates.is_empty() {
            return None;
        }
        let condition = pod.condition("PodScheduled");
        if condition.is_none() && inventory.scheduling_events.is_empty() {
            return None;
        }
        if condition.is_some_and(|it| matches!(it.reason.as_str(), hold::HELD | hold::RELEASED)) {
            return None;
        }

        let condition = condition.filter(|it| it.status == "False" && it.reason != "SchedulingGated");
        // An Event outlives its pod, so it may be about an earlier pod of the same name.
        let event = inventory.scheduling_events.get(&pod.key()).filter(|event| {
            if event.pod_uid.is_empty() {
                event.last_seen.is_none() || event.last_seen >= pod.metadata.creation_timestamp
            } else {
                event.pod_uid == *pod.uid()
            }
        });
        let (message, last_seen) = match (condition, event) {
            (Some(condition), Some(event)) if condition.message.is_empty() => {
                (&event.message, event.last_seen)
            }
            (Some(condition), event) => {
                // A recording has no messages of Events.
                let same = event.filter(|event| {
                    event.message.is_empty()
                        || filter_result(&event.message) == filter_result(&condition.message)
                });
                (&condition.message, same.and_then(|event| event.last_seen))
            }
            (None, Some(event)) => (&event.message, event.last_seen),
            (None, None) => return None,
        };
        let at = last_seen.or_else(|| condition?.last_transition_time);
        let age = at.zip(inventory.captured_at).map(|(at, now)| now.saturating_since(at));
        let is_error = condition.is_some_and(|it| it.reason == "SchedulerError");
        Some(Self { message: message.clone(), at, is_from_event: last_seen.is_some(), age, is_error })
    }

    /// Returns the number of nodes that the message counts.
    pub fn n_nodes(&self) -> Option<usize> {
        self.message.strip_prefix("0/")?.split_once(" nodes are ")?.0.parse().ok()
    }

    /// Returns whether the attempt ended with an error, so that the message is not a result of the filters.
    pub(crate) fn is_binding_failure(&self) -> bool {
        // An Event has the same reason for errors and rejections, so only its message tells them apart.
        let starts = ["running PreBind plugin", "running Bind plugin"];
        self.is_error || starts.iter().any(|start| self.message.starts_with(start))
    }

    /// Whether the message reports that preemption does not help.
    pub(crate) fn denies_preemption(&self) -> bool {
        self.message.contains("preemption: 0/")
    }

    /// Compares the verdict with a full evaluation of the pod, by meaning.
    ///
    /// A message has only the first rejection of each node, and the order and wording of plugins differ
    /// between versions. So the two agree if the evaluation finds each of the cluster's reasons on some node,
    /// and one of them on every node.
    pub fn compare(&self, evaluation: &PodEvaluation) -> VerdictComparison {
        let reasons = self.reasons();
        let theirs: BTreeSet<&str> = reasons.iter().map(|reason| meaning(reason)).collect();

        let mut ours: BTreeSet<&str> = BTreeSet::from([EXCLUDED]);
        let mut is_confirmed = !evaluation.nodes.is_empty();
        let restrictions =
            Vec::from_iter(evaluation.pre_filter.iter().filter_map(|it| it.node_names.as_ref()));
        let mut seen = BTreeSet::new();
        for node in &evaluation.nodes {
            let is_excluded = restrictions.iter().any(|names| !names.contains(&node.node));
            if !seen.insert((node.likeness(), is_excluded)) {
                continue;
            }

            let mut found: Vec<&str> = node.rejections.iter().flat_map(meanings).collect();
            found.extend(is_excluded.then_some(EXCLUDED));
            is_confirmed &=
                found.iter().any(|it| *it == EXCLUDED || theirs.is_empty() || theirs.contains(it));
            ours.extend(found);
        }

        let unmatched: Vec<String> = reasons
            .iter()
            .filter(|reason| !ours.contains(meaning(reason)))
            .map(|it| (*it).to_owned())
            .collect();

        let agreement = match &evaluation.trace.outcome {
            _ if evaluation.nodes.is_empty() => VerdictAgreement::NotCompared,
            CycleOutcome::Tried { .. } if self.is_binding_failure() => VerdictAgreement::NotCompared,
            CycleOutcome::Tried { .. } => VerdictAgreement::Disagrees(VerdictDifference::Fits),
            _ if !is_confirmed || !unmatched.is_empty() => {
                VerdictAgreement::Disagrees(VerdictDifference::Reasons)
            }
            CycleOutcome::Unschedulable { nominated_node: Some(_), .. } if self.denies_preemption() => {
                VerdictAgreement::Disagrees(VerdictDifference::Preempts)
            }
            _ if self.n_nodes().is_some_and(|n| n != evaluation.nodes.len()) => {
                VerdictAgreement::Disagrees(VerdictDifference::NodeCount)
            }
            _ => VerdictAgreement::Agrees,
        };
        VerdictComparison { agreement, is_confirmed, unmatched }
    }

    /// Returns whether the message says that nodes do not match the pod's node selector or node affinity.
    pub(crate) fn blames_node_selection(&self) -> bool {
        self.reasons().into_iter().any(|reason| meaning(reason) == "node affinity")
    }

    /// Returns the resources of which the message says that nodes have too little.
    pub(crate) fn insufficient_resources(&self) -> Vec<&str> {
        self.reasons().into_iter().filter_map(|reason| reason.strip_prefix(INSUFFICIENT)).collect()
    }

    /// Returns the reasons of the message without their node counts.
    fn reasons(&self) -> Vec<&str> {
        let mut rest = filter_result(&self.message);
        let mut reasons = Vec::new();
        while !rest.is_empty() {
            // A reason may contain a comma, but the next one starts with its count.
            let next = rest.match_indices(", ").find(|(at, _)| without_count(&rest[at + 2..]).is_some());
            let (reason, after) = next.map_or((rest, ""), |(at, _)| (&rest[..at], &rest[at + 2..]));
            reasons.push(without_count(reason).unwrap_or(reason));
            rest = after;
        }
        reasons
    }
}

impl VerdictAgreement {
    /// Returns the word that is shown beside the cluster's message.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Agrees => "agrees",
            Self::NotCompared => "not compared",
            Self::Disagrees(_) => "disagrees",
        }
    }
}

impl ComparedVerdict {
    /// Formats how old the verdict is, such as `2h05m ago`, if the input shows that.
    pub(crate) fn age(&self) -> Option<String> {
        let age = self.recorded.age?;
        let age = if age.as_secs() == 0 { "0s".to_owned() } else { human_duration(age) };
        Some(if self.recorded.is_from_event {
            format!("{age} ago")
        } else {
            format!("unschedulable for {age}")
        })
    }

    /// Formats the age, the agreement and the message, such as `(2h05m ago, agrees): 0/2 nodes are ...`.
    pub(crate) fn details(&self) -> String {
        let age = self.age().map(|age| age + ", ").unwrap_or_default();
        let message = &self.recorded.message;
        let message = if message.is_empty() { "unschedulable" } else { message.as_str() };
        format!("({age}{}): {message}", self.agreement.as_str())
    }
}

impl fmt::Display for ComparedVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cluster's message {}", self.details())
    }
}

/// Returns the part of a message between the node count and the results of PostFilter plugins.
fn filter_result(message: &str) -> &str {
    let body = message.strip_prefix("0/").and_then(|rest| rest.split_once("available: "));
    let body = body.map_or(message, |(_, body)| body);
    body.split(". ").next().unwrap_or_default().trim().trim_end_matches('.')
}

/// Returns the text after a leading count, such as `2 `.
fn without_count(text: &str) -> Option<&str> {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
    if rest.len() == text.len() {
        return None;
    }
    rest.strip_prefix(' ')
}

fn known_meaning(reason: &str) -> Option<&str> {
    if reason.starts_with(INSUFFICIENT) && reason != "Insufficient pods" {
        return Some(reason);
    }
    MEANINGS.iter().find(|(_, phrases)| phrases.iter().any(|phrase| reason.contains(phrase))).map(|it| it.0)
}

/// Returns a text that is equal for all wordings of a reason.
fn meaning(reason: &str) -> &str {
    known_meaning(reason).unwrap_or(reason)
}

fn meanings(rejection: &Rejection) -> impl Iterator<Item = &str> {
    rejection.status.reasons().iter().map(|reason| meaning(reason.as_str()))
}

/// Whether an in-tree plugin reports this reason.
pub(crate) fn is_known_reason(reason: &str) -> bool {
    known_meaning(reason).is_some()
}

/// Whether other pods can cause this reason.
pub(crate) fn is_caused_by_pods(reason: &str) -> bool {
    reason.starts_with(INSUFFICIENT) || CAUSED_BY_PODS.contains(&meaning(reason))
}
