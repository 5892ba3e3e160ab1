//! The result of a [`PendingQuery`](super::PendingQuery).

use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Time};

use crate::autoscaling::{PoolAnswer, leading_answer};
use crate::causes::{Cause, Funnel, OutsideCause, WorkloadName};
use crate::warnings::Warnings;
use crate::wording::{as_clause, counted};

/// The Pending pods of a cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PendingReport {
    /// One group per workload and kind of reason, worst first.
    pub groups: Vec<PendingGroup>,
    /// The time to which ages refer, if the input has one.
    pub time: Option<Time>,
    /// Why the report may not hold in the cluster.
    pub warnings: Warnings,
}

impl PendingReport {
    /// Returns whether every pod of the report gets a node without any change.
    pub fn is_resolving(&self) -> bool {
        self.groups.iter().all(|group| group.reason.is_schedulable())
    }

    /// Returns a pod with its group, if it is listed.
    pub fn find(&self, pod: &NamespacedName) -> Option<(&PendingGroup, &PendingPod)> {
        self.groups.iter().find_map(|group| Some((group, group.pods.iter().find(|it| it.key == *pod)?)))
    }
}

/// The pods of one workload whose reasons have the same code.
#[derive(Clone, Debug, PartialEq)]
pub struct PendingGroup {
    /// The top controller, or the pod if it has none.
    pub workload: WorkloadName,
    /// The reason for the oldest pod.
    pub reason: Arc<PendingReason>,
    /// The pods, oldest first. Empty if they are not created.
    pub pods: Vec<PendingPod>,
    /// The number of pods, including those that are not created.
    pub count: usize,
    /// The number of pods of the workload, including those that run or are not created.
    pub total: usize,
    /// The age of the oldest pod, or the time since the first failure to create one. `None` if the input lacks it.
    pub age: Option<Duration>,
    /// Whether each autoscaled pool adds a node for the oldest pod, best first. Only the first 100 such groups have it.
    pub pools: Vec<PoolAnswer>,
}

impl PendingGroup {
    /// Returns the text of the CAUSE column, which is not sanitized.
    pub fn sentence(&self) -> String {
        self.with_similar(&self.reason.to_string())
    }

    /// Like [`Self::sentence`], without the asides of the cause, and with whether an autoscaler adds a node.
    pub fn clause(&self) -> String {
        if let Some(answer) = self.leading_answer() {
            return answer.to_string();
        }

        let cause = self.with_similar(&match &*self.reason {
            PendingReason::Blocked(cause) => cause.brief(),
            PendingReason::Displaced(it) => displaced(&it.cause.brief()),
            other => other.to_string(),
        });
        match self.pools.first() {
            Some(answer) => format!("{cause}. {answer}"),
            None => cause,
        }
    }

    /// Returns the answer of a pool if that is why the pods are Pending.
    pub(super) fn leading_answer(&self) -> Option<&PoolAnswer> {
        leading_answer(self.reason.cause()?, &self.pools)
    }

    fn with_similar(&self, reason: &str) -> String {
        match self.n_similar() {
            0 => reason.to_owned(),
            n => format!("{reason} (similar for {})", counted(n, "other pod")),
        }
    }

    /// Returns the number of pods whose reason differs from [`Self::reason`] in a detail, such as a node.
    pub fn n_similar(&self) -> usize {
        let text = self.reason.to_string();
        let differs =
            |pod: &&PendingPod| !Arc::ptr_eq(&pod.reason, &self.reason) && pod.reason.to_string() != text;
        self.pods.iter().filter(differs).count()
    }
}

/// A Pending pod.
#[derive(Clone, Debug, PartialEq)]
pub struct PendingPod {
    /// The namespace and name.
    pub key: NamespacedName,
    /// The node that the pod is bound to.
    pub node: Option<Str>,
    /// Whether it is past its start, and is listed because it is stuck terminating or holds up a StatefulSet.
    pub has_started: bool,
    /// The pod's age at the time of the input, if the input has its creation time.
    pub age: Option<Duration>,
    /// Why the pod is Pending. Identical pods share the value.
    pub reason: Arc<PendingReason>,
}

/// Why a pod is listed. `Display` gives one sentence without a final period, which is not sanitized.
#[derive(Clone, Debug, PartialEq)]
pub enum PendingReason {
    /// The pod stays Pending.
    Blocked(Cause),
    /// The pod would get a node alone, but not once the Pending pods ahead of it in the queue are scheduled.
    Displaced(Box<Displacement>),
    /// The pod fits, together with the other pods that do.
    Fits {
        /// Whether the cluster's scheduler has rejected the pod.
        is_rejected: bool,
    },
    /// The pod fits alone. Too many pods do to simulate all of them together.
    FitsAlone,
    /// The pod fits, and the scheduler has assumed it on this node.
    Assumed(Str),
    /// The pod fits after preempting this number of pods.
    Preempts(usize),
    /// The input has no nodes to evaluate. This is the message of the cluster's scheduler, if there is one.
    WithoutNodes(Option<String>),
    /// The workload has more distinct Pending pods than are evaluated.
    NotEvaluated,
}

/// Why a pod does not fit once the Pending pods ahead of it are scheduled.
#[derive(Clone, Debug, PartialEq)]
pub struct Displacement {
    /// The root cause in that state.
    pub cause: Cause,
    /// Why each node is ruled out in that state.
    pub funnel: Funnel,
    /// How that state differs from the present one.
    pub turnover: Arc<Turnover>,
    /// The pods that were placed on the nodes that the cause is about.
    pub rivals: Vec<NamespacedName>,
}

/// The pods that arrive on and leave the nodes while the Pending pods are scheduled.
#[derive(Clone, Debug, PartialEq)]
pub struct Turnover {
    /// The Pending pods that have got a node, which is in their spec.
    pub placed: Vec<Arc<Pod>>,
    /// The pods that no longer exist, because they were terminating or have been preempted.
    pub gone: Vec<NamespacedName>,
}

impl PendingReason {
    /// The values of [`Self::code`] that are not the code of a [`Cause`].
    pub const CODES: &[&str] = &["fits", "fits-alone", "fits-by-preemption", "not-evaluated"];

    /// Returns the stable code.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Blocked(cause) => cause.code(),
            Self::Displaced(it) => it.cause.code(),
            Self::Fits { .. } | Self::Assumed(_) => "fits",
            Self::FitsAlone => "fits-alone",
            Self::Preempts(_) => "fits-by-preemption",
            Self::WithoutNodes(_) => Cause::NodesUnknown { blamed: Vec::new() }.code(),
            Self::NotEvaluated => "not-evaluated",
        }
    }

    /// Returns the root cause, if the pod stays Pending.
    pub(super) const fn cause(&self) -> Option<&Cause> {
        match self {
            Self::Blocked(cause) => Some(cause),
            Self::Displaced(it) => Some(&it.cause),
            _ => None,
        }
    }

    /// Returns whether the simulation finds a node for the pod.
    pub const fn is_schedulable(&self) -> bool {
        matches!(self, Self::Fits { .. } | Self::Assumed(_) | Self::Preempts(_))
    }

    /// Returns whether the pod gets a node once other pods have terminated.
    pub(crate) fn awaits_termination(&self) -> bool {
        match self {
            Self::Blocked(cause) => cause.ends_with_termination(),
            Self::Displaced(it) => it.cause.ends_with_termination(),
            _ => false,
        }
    }

    /// Returns whether the pod gets a node without any change, now or later.
    pub(super) fn expects_node(&self) -> bool {
        self.is_schedulable() || self.awaits_termination()
    }

    /// Returns whether the pod only waits for its turn, so that a list may sum it up with others.
    pub const fn simply_fits(&self) -> bool {
        matches!(self, Self::Fits { is_rejected: false } | Self::FitsAlone)
    }

    /// Returns 0 for a fault, 1 for a wait that may end by itself or is not evaluated, and 2 for a pod that fits.
    pub(super) fn rank(&self) -> u8 {
        match self {
            _ if self.awaits_termination() => 1,
            Self::Blocked(
                Cause::Preempting { .. }
                | Cause::Outside(
                    OutsideCause::Gated { .. }
                    | OutsideCause::Starting { .. }
                    | OutsideCause::NotStarted { .. },
                ),
            )
            | Self::NotEvaluated => 1,
            Self::Blocked(_)
            | Self::Displaced(_)
            | Self::WithoutNodes(_)
            | Self::Fits { is_rejected: true } => 0,
            Self::Fits { is_rejected: false } | Self::FitsAlone | Self::Assumed(_) | Self::Preempts(_) => 2,
        }
    }
}

fn displaced(cause: &str) -> String {
    format!("Once the Pending pods ahead of it are scheduled: {}", as_clause(cause))
}

impl fmt::Display for PendingReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Blocked(cause) => cause.fmt(f),
            Self::Displaced(it) => f.write_str(&displaced(&it.cause.to_string())),
            Self::Fits { is_rejected: false } => f.write_str("Fits, and is not scheduled yet"),
            Self::Fits { is_rejected: true } => {
                f.write_str("Fits in the simulation, but the cluster's scheduler has rejected it")
            }
            Self::FitsAlone => {
                f.write_str("Fits alone, and is not simulated together with the other pods that fit")
            }
            Self::Assumed(node) => write!(f, "Assumed on {node}, and not bound yet"),
            Self::Preempts(n) => write!(f, "Fits after preempting {}", counted(*n, "pod")),
            Self::WithoutNodes(Some(message)) => {
                write!(f, "The cluster's scheduler reports: {}", message.trim_end_matches('.'))
            }
            Self::WithoutNodes(None) => f.write_str("Not evaluated, because the input has no nodes"),
            Self::NotEvaluated => {
                f.write_str("Not evaluated, because the workload has too many different Pending pods")
            }
        }
    }
}
