//! A pool's answer for a pod, and its wording. No text is sanitized.

use std::fmt::{self, Display, Formatter};

use schedscope_api::autoscaling::{Autoscaler, Fault, GroupId, STATUS_CONFIG_MAP};
use schedscope_api::objects::{Condition, NodeSelectorRequirement, Taint};
use schedscope_api::reported::normalize_message;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, Quantity, Str};
use serde::Serialize;

use crate::wording::{counted, selectors};

/// Whether a pool adds a node that can run a pod. The best comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Arrival {
    /// The autoscaler has requested the node.
    IsComing,
    /// Nothing in the cluster prevents it. The cloud's stock and quota are not known.
    CanCome,
    /// The input does not show it.
    Unknown,
    /// It adds none until something changes.
    CannotCome,
}

impl Arrival {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// A label for which no value satisfies both a pod and a pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelConflict {
    /// What the pod and its volumes require of the label.
    pub required: Vec<NodeSelectorRequirement>,
    /// The PersistentVolumeClaim that adds to `required`, if any.
    pub claim: Option<Str>,
    /// What the pool requires of it. If this is empty, its nodes lack the label.
    pub offered: Vec<NodeSelectorRequirement>,
}

/// The reason for an [`Arrival`].
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum PoolReason {
    /// The pod fits on a node that the pool may add.
    Fits,
    /// The pod fits on a node that the pool may add, but the autoscaler has not acted on the pod for this long.
    Overdue(Duration),
    /// The pool grows, with this NodeClaim if it is Karpenter's.
    Requested(Option<Str>),
    /// This NodeClaim has failed to reach a condition, or is late.
    #[strum(serialize = "nodeclaim-stuck")]
    Stuck(Str, Box<Condition>),
    /// The instances that cluster-autoscaler has requested are late, or do not join the cluster.
    NotRegistered {
        /// For how long no node has joined during the current scale-up, if that is longer than usual.
        waited: Option<Duration>,
        /// The number of instances that the autoscaler itself has given up on.
        n_lost: u32,
    },
    /// Karpenter expects the pod on this node, which the scheduler rejects with this message.
    NominationRejected(Str, String),
    /// The autoscaler has reported this in an Event, and nothing else explains it.
    Refused(Str),
    /// The autoscaler has pods, and none is ready.
    AutoscalerDown,
    /// The status of cluster-autoscaler is this old.
    #[strum(serialize = "stale-status")]
    Stale(Duration),
    /// The pool has a fault.
    Fault(Fault),
    /// The pool has this maximum number of nodes.
    MaxSize(u32),
    /// A limit of the pool leaves no room for the node.
    Limit {
        /// The limited resource.
        resource: Str,
        /// The limit.
        limit: Quantity,
        /// The capacity of the pool's nodes.
        used: Quantity,
    },
    /// The pool's nodes are too small.
    TooSmall {
        /// The resource.
        resource: Str,
        /// The requests of the pod, and of the node's DaemonSet and static pods.
        needed: Quantity,
        /// The most that a node has.
        available: Quantity,
    },
    /// The pod or the pool lists the instance types, and none meets the other requirements. This is one with its reason.
    TypeExcluded(Str, NodeSelectorRequirement),
    /// The pod and the pool together allow fewer instance types than the `minValues` of this label requires.
    MinValues(Str, usize),
    /// The scheduler rejects a new node with this message.
    Rejected(String),
    /// The pool's rules allow the pod, but no node shows that a suitable instance type and zone exist.
    NoExample,
    /// No node is known to belong to the group, so nothing shows what its nodes are like.
    NoTemplate,
    /// The pod's priority is below cluster-autoscaler's default cutoff.
    Expendable,
    /// The pod selects nodes by name. Karpenter refuses that, and no template of cluster-autoscaler matches it.
    SelectsByName,
    /// Karpenter takes a node without this label to suit the pod, and the scheduler does not.
    Misread(Str),
    /// The pod has ResourceClaims.
    Devices,
    /// The node would have to be in a zone that a simulation takes down.
    ZoneFailed,
    /// The pods or their requirements are too many, or earlier nodes did not help.
    NotSimulated,
    /// The pod does not tolerate this taint of the pool.
    Taint(Taint),
    /// The pool does not offer a label.
    Label(LabelConflict),
}

impl PoolReason {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Fault(Fault::NotInInput) => "not-in-input",
            Self::Fault(Fault::Invalid(_)) => "invalid",
            Self::Fault(Fault::NoStatus) => "no-status",
            Self::Fault(Fault::NodesFail(_)) => "nodes-fail",
            Self::Fault(Fault::NotReady(_)) => "not-ready",
            Self::Fault(Fault::NoInstanceTypes) => "no-instance-types",
            Self::Fault(Fault::Deleted) => "deleted",
            Self::Fault(Fault::Static) => "static",
            Self::Fault(Fault::Unhealthy) => "unhealthy",
            Self::Fault(Fault::Backoff { .. }) => "backoff",
            _ => self.into(),
        }
    }

    pub(crate) const fn is_limit(&self) -> bool {
        matches!(self, Self::Limit { .. } | Self::MaxSize(_))
    }

    /// Whether the pool is meant for other pods.
    pub const fn is_mismatch(&self) -> bool {
        matches!(self, Self::Taint(_) | Self::Label(_))
    }
}

/// Whether one pool adds a node for a pod. `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PoolAnswer {
    /// The pool.
    pub pool: GroupId,
    /// The answer.
    pub arrival: Arrival,
    /// Why.
    pub reason: PoolReason,
}

impl PoolAnswer {
    /// Sorts the best answer first, and then the pools that are closest to taking the pod.
    pub(super) fn rank(&self) -> (Arrival, u8) {
        let distance = match self.reason {
            PoolReason::NominationRejected(..)
            | PoolReason::Stuck(..)
            | PoolReason::NotRegistered { .. }
            | PoolReason::Overdue(_) => 0,
            PoolReason::TooSmall { .. } | PoolReason::Rejected(_) => 2,
            PoolReason::Refused(_) => 3,
            PoolReason::Taint(_) | PoolReason::ZoneFailed => 4,
            PoolReason::Label(_) | PoolReason::TypeExcluded(..) => 5,
            _ => 1,
        };
        (self.arrival, distance)
    }

    /// Whether the pod only has to wait.
    pub const fn is_promising(&self) -> bool {
        matches!(self.reason, PoolReason::Fits | PoolReason::Requested(_))
    }

    /// Returns whether the answer shows why a pod has no new node yet. Otherwise the input is insufficient.
    pub(crate) const fn is_informative(&self) -> bool {
        !matches!(
            self.reason,
            PoolReason::Fault(Fault::NotInInput | Fault::Invalid(_))
                | PoolReason::NoExample
                | PoolReason::NoTemplate
                | PoolReason::Devices
                | PoolReason::NotSimulated
        )
    }

    /// Returns the reason as a clause.
    fn clause(&self) -> String {
        let autoscaler = self.pool.autoscaler;
        let is_certain = self.arrival == Arrival::CannotCome;

        match &self.reason {
            PoolReason::Taint(_) | PoolReason::Label(_) | PoolReason::TooSmall { .. } if !is_certain => {
                let certain = Self { arrival: Arrival::CannotCome, ..self.clone() };
                format!("the pool's nodes differ, and for some of them {}", certain.clause())
            }
            PoolReason::Fits => "the pod fits on a node that the pool may add".to_owned(),
            PoolReason::Overdue(age) => {
                format!("it has not acted for {} on a pod that would fit", format_age(*age))
            }
            PoolReason::NotRegistered { waited, n_lost } => {
                let lost = (*n_lost > 0).then(|| format!("{} failed to register", counted(*n_lost as usize, "instance")));
                let late = waited.map(|it| format!("no node has joined in {} of scaling up", format_age(it)));
                lost.into_iter().chain(late).collect::<Vec<_>>().join(", and ")
            }
            PoolReason::Requested(_) => "it is scaling up".to_owned(),
            PoolReason::Stuck(claim, condition) => {
                let verb = if is_certain { "is" } else { "is late, and may be" };
                format!("NodeClaim {claim} {verb} stuck at {}", state(condition))
            }
            PoolReason::NominationRejected(node, message) => {
                format!(
                    "it has nominated {node} for the pod, but the scheduler rejects that node ({message})"
                )
            }
            PoolReason::Refused(reason) => format!("it reports {reason}"),
            PoolReason::AutoscalerDown => "it has no ready pod".to_owned(),
            PoolReason::Stale(age) => format!("it last wrote its status {} ago", format_age(*age)),
            PoolReason::Fault(fault) => fault_clause(fault, autoscaler),
            PoolReason::MaxSize(max) => {
                let bound = if autoscaler == Autoscaler::Karpenter { "limit" } else { "maximum size" };
                let verb = if is_certain { "is at" } else { "may reach" };
                let when = if is_certain { "" } else { " before all pods have a node" };
                format!("the pool {verb} its {bound} of {}{when}", counted(*max as usize, "node"))
            }
            PoolReason::Limit { resource, limit, used } if is_certain => {
                format!("the pool's {resource} limit of {limit} leaves no room, with {used} in use")
            }
            PoolReason::Limit { resource, limit, .. } => {
                format!(
                    "the pool's {resource} limit of {limit} may leave too little room, depending on the instance types"
                )
            }
            PoolReason::TooSmall { resource, available, .. } if available.is_zero() => {
                format!("the pool's nodes have no {resource}")
            }
            PoolReason::TooSmall { resource, needed, available } => format!(
                "the pod and the DaemonSets request {needed} of {resource}, and the pool's nodes have at most {available}"
            ),
            PoolReason::TypeExcluded(name, requirement) => {
                format!(
                    "no listed instance type is allowed: {name} does not meet {}",
                    selectors::describe(requirement)
                )
            }
            PoolReason::MinValues(key, n) => {
                format!("too few instance types are listed for minValues {n} of {key}")
            }
            PoolReason::Rejected(message) => format!("a new node fails the scheduler's filters: {message}"),
            PoolReason::NoExample => {
                "the pool allows the pod, but no node shows that it can launch one that suits it".to_owned()
            }
            PoolReason::NoTemplate => {
                "no node is known to belong to the pool, so its template is not known".to_owned()
            }
            PoolReason::Expendable => "by default, no node is added for a priority below -10".to_owned(),
            PoolReason::SelectsByName if autoscaler == Autoscaler::Karpenter => {
                "it ignores a pod that selects nodes by name".to_owned()
            }
            PoolReason::SelectsByName => {
                "the pod selects a node name or kubernetes.io/hostname, which no simulated node has".to_owned()
            }
            PoolReason::Misread(key) => {
                format!(
                    "it misreads the pod's combined requirements on {key}, and may add a node that is of no use"
                )
            }
            PoolReason::Devices => {
                "the pod has ResourceClaims, and a new node's devices are not known".to_owned()
            }
            PoolReason::ZoneFailed if is_certain => "the pool has no working zone that suits the pod".to_owned(),
            PoolReason::ZoneFailed => {
                "the cloud chooses among its zones, and may choose a failed one".to_owned()
            }
            PoolReason::NotSimulated => {
                "the simulation has stopped: the pods or their requirements are too many, or nodes did not help".to_owned()
            }
            PoolReason::Taint(taint) => format!("the pod does not tolerate the pool's taint {taint}"),
            PoolReason::Label(conflict) => conflict.to_string(),
        }
    }

    /// Returns the message of the controller or the cloud, which can contain credentials.
    fn quotation(&self) -> Option<String> {
        let message = match &self.reason {
            PoolReason::Stuck(_, it) | PoolReason::Fault(Fault::NotReady(it) | Fault::NodesFail(it)) => {
                &it.message
            }
            PoolReason::Fault(Fault::Backoff { message, .. }) => message,
            _ => return None,
        };
        Some(normalize_message(message)).filter(|it| !it.is_empty())
    }
}

fn fault_clause(fault: &Fault, autoscaler: Autoscaler) -> String {
    match fault {
        Fault::NotInInput if autoscaler == Autoscaler::Karpenter => {
            "the pool was not read (kubectl get nodepools,nodeclaims -o yaml)".to_owned()
        }
        Fault::NotInInput => {
            format!(
                "its status was not read (kubectl get configmap {STATUS_CONFIG_MAP} -n kube-system -o yaml)"
            )
        }
        Fault::Invalid(error) => format!("the pool cannot be parsed: {error}"),
        Fault::NoStatus => "it has reported no status for the pool".to_owned(),
        Fault::NodesFail(condition) => format!("the pool's recent nodes did not join: {}", state(condition)),
        Fault::NotReady(condition) => format!("the pool is not ready: {}", state(condition)),
        Fault::NoInstanceTypes => {
            "it reports that no available instance type meets the pool's requirements".to_owned()
        }
        Fault::Deleted => "the pool is being deleted".to_owned(),
        Fault::Static => "the pool has a fixed number of replicas".to_owned(),
        Fault::Unhealthy => {
            "too many nodes are not ready (by default, scale-up stops above 3 nodes and 45%)".to_owned()
        }
        Fault::Backoff { code, .. } => with_code("the pool is in backoff after a failed scale-up", code),
    }
}

fn state(Condition { type_, status, reason, .. }: &Condition) -> String {
    with_code(&format!("{type_}={status}"), reason)
}

fn with_code(text: &str, code: &str) -> String {
    if code.is_empty() { text.to_owned() } else { format!("{text} ({code})") }
}

impl Display for LabelConflict {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let [required, offered] = [&self.required, &self.offered]
            .map(|list| list.iter().map(selectors::describe).collect::<Vec<_>>().join(" and "));
        match &self.claim {
            _ if required.is_empty() => return write!(f, "no node can have {offered}"),
            Some(claim) => write!(f, "with the volume of claim {claim}, the pod requires {required}")?,
            None => write!(f, "the pod requires {required}")?,
        }
        if offered.is_empty() {
            f.write_str(", which the pool does not offer")
        } else {
            write!(f, ", and the pool offers {offered}")
        }
    }
}

impl Display for PoolAnswer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let autoscaler = self.pool.autoscaler;
        let to_pool = if self.pool.name.is_empty() { String::new() } else { format!(" to {}", self.pool) };

        match (self.arrival, &self.reason) {
            (Arrival::IsComing, PoolReason::Requested(Some(claim))) => {
                write!(f, "{autoscaler} is adding a node{to_pool} with NodeClaim {claim}")
            }
            (Arrival::IsComing, _) => write!(f, "{autoscaler} is adding a node{to_pool}"),
            (Arrival::CanCome, _) => {
                write!(f, "{autoscaler} can add a node{to_pool} if the cloud has capacity")
            }
            (Arrival::Unknown, PoolReason::Overdue(_)) => {
                write!(f, "{autoscaler} is not adding a node{to_pool}: {}", self.clause())
            }
            (Arrival::Unknown, _) => {
                write!(f, "{autoscaler} might not add a node{to_pool}, because {}", self.clause())
            }
            (Arrival::CannotCome, _) => {
                write!(f, "{autoscaler} cannot add a node{to_pool}, because {}", self.clause())
            }
        }
    }
}

/// Whether an autoscaled pool adds a node, as text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PoolReport {
    /// `karpenter` or `cluster-autoscaler`.
    autoscaler: &'static str,
    /// The pool. Empty for the pools that the input does not name.
    #[cfg_attr(test, schemars(with = "String"))]
    name: Str,
    /// `is-coming`, `can-come`, `unknown` or `cannot-come`.
    answer: &'static str,
    /// The code of the reason.
    reason: &'static str,
    /// The answer in one line, which may be shared.
    pub(crate) message: String,
    /// The message of the controller or the cloud, which can contain credentials.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quotation: Option<String>,
    /// Whether the answer is taken from an Event of the autoscaler, so that a report need not list that Event too.
    #[serde(skip)]
    pub(crate) repeats_event: bool,
    /// Whether the labels or taints of the pool exclude the pod.
    #[serde(skip)]
    pub(crate) is_for_other_pods: bool,
}

impl From<&PoolAnswer> for PoolReport {
    fn from(answer: &PoolAnswer) -> Self {
        Self {
            autoscaler: answer.pool.autoscaler.code(),
            name: answer.pool.name.clone(),
            answer: answer.arrival.code(),
            reason: answer.reason.code(),
            message: answer.to_string(),
            quotation: answer.quotation(),
            is_for_other_pods: answer.reason.is_mismatch(),
            repeats_event: match &answer.reason {
                PoolReason::Requested(_) => true,
                PoolReason::Refused(reason) => reason.starts_with("NotTriggerScaleUp: "),
                _ => false,
            },
        }
    }
}
