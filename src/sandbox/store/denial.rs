//! The reasons for which admission denies an object. The messages match those of kube-apiserver v1.36.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::ResourceList;
use schedscope_api::webhooks::PodWebhook;
use schedscope_api::{Kind, NamespacedName, Quantity, Str};

/// Why an admission plugin denies a pod, a claim or a workload.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Denial {
    /// The object would raise the usage of a ResourceQuota above its limit. The lists contain only the exceeded
    /// resources.
    #[error(
        "exceeded quota: {}, requested: {}, used: {}, limited: {}",
        .quota.name, amounts(.requested), amounts(.used), amounts(.limited)
    )]
    ExceededQuota {
        /// The ResourceQuota.
        quota: NamespacedName,
        /// What the object adds to the usage.
        requested: ResourceList,
        /// The usage without the object.
        used: ResourceList,
        /// The quota's limits.
        limited: ResourceList,
    },
    /// A ResourceQuota limits CPU or memory, and a container does not specify it.
    #[error("failed quota: {}: must specify {}", .quota.name, unspecified(.missing))]
    UnspecifiedResources {
        /// The ResourceQuota.
        quota: NamespacedName,
        /// The names of the containers that lack each resource, such as `limits.cpu`.
        missing: BTreeMap<Str, BTreeSet<Str>>,
    },
    /// The object is outside the bounds of a LimitRange.
    #[error("{}", error_list(.violations))]
    OutOfRange {
        /// The LimitRange.
        range: NamespacedName,
        /// The distinct violations; at least one.
        violations: Vec<RangeViolation>,
    },
    /// The pod's RuntimeClass, which has this name, does not exist.
    #[error("pod rejected: RuntimeClass {0:?} not found")]
    RuntimeClassNotFound(Str),
    /// The pod's overhead differs from that of the RuntimeClass with this name.
    #[error("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")]
    OverheadMismatch(Str),
    /// The pod has an overhead, and the RuntimeClass with this name has none.
    #[error("pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")]
    UndefinedOverhead(Str),
    /// The node selectors of the pod and its RuntimeClass require different values for a label.
    #[error(
        "conflict: runtimeClass.scheduling.nodeSelector[{key}] = {class_value}; pod.spec.nodeSelector[{key}] = {pod_value}"
    )]
    NodeSelectorConflict {
        /// The name of the RuntimeClass.
        class: Str,
        /// The label's key.
        key: Str,
        /// The value that the class requires.
        class_value: Str,
        /// The value that the pod requires.
        pod_value: Str,
    },
    /// The node selectors of the pod and of this namespace require different values for a label.
    #[error("pod node label selector conflicts with its namespace node label selector")]
    NamespaceSelectorConflict(Str),
    /// The pod violates a Pod Security Standard. kube-apiserver's message also names the offending containers.
    #[error("violates PodSecurity {policy:?}: {}", .violations.join(", "))]
    PodSecurity {
        /// The namespace that enforces it.
        namespace: Str,
        /// The level and the version, such as `baseline:latest`.
        policy: String,
        /// The violated controls; at least one.
        violations: Vec<&'static str>,
    },
    /// A webhook that has to admit the pod cannot answer. kube-apiserver's message also has the URL and the network error.
    #[error("failed calling webhook {:?}: no endpoints available for service {:?}", .webhook.name, .service.name)]
    WebhookUnavailable {
        /// The webhook.
        webhook: Arc<PodWebhook>,
        /// Its Service, which does not exist or has no serving pod.
        service: NamespacedName,
    },
}

impl Denial {
    /// Returns the kind and key of the object whose policy is violated.
    pub fn policy(&self) -> (&'static str, NamespacedName) {
        match self {
            Self::WebhookUnavailable { webhook, .. } => {
                (webhook.configuration.0, NamespacedName::cluster(webhook.configuration.1.clone()))
            }
            Self::ExceededQuota { quota, .. } | Self::UnspecifiedResources { quota, .. } => {
                (Kind::ResourceQuota.as_str(), quota.clone())
            }
            Self::PodSecurity { namespace, .. } | Self::NamespaceSelectorConflict(namespace) => {
                (Kind::Namespace.as_str(), NamespacedName::cluster(namespace.clone()))
            }
            Self::OutOfRange { range, .. } => (Kind::LimitRange.as_str(), range.clone()),
            Self::RuntimeClassNotFound(class)
            | Self::OverheadMismatch(class)
            | Self::UndefinedOverhead(class)
            | Self::NodeSelectorConflict { class, .. } => {
                (Kind::RuntimeClass.as_str(), NamespacedName::cluster(class.clone()))
            }
        }
    }
}

/// A violated bound of a LimitRange.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeViolation {
    /// The type of the LimitRange's item: `Container`, `Pod` or `PersistentVolumeClaim`.
    pub type_: String,
    /// The resource, such as `cpu`.
    pub resource: Str,
    /// Which bound is violated.
    pub bound: Bound,
    /// The value of the bound.
    pub allowed: Quantity,
    /// What the object specifies.
    pub found: Observed,
}

/// A kind of bound in a LimitRange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// `min`.
    Min,
    /// `max`.
    Max,
    /// `maxLimitRequestRatio`.
    Ratio,
}

/// The value that violates a bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Observed {
    /// The request is missing, or zero in a ratio.
    NoRequest,
    /// The limit is missing, or zero in a ratio.
    NoLimit,
    /// The request.
    Request(Quantity),
    /// The limit.
    Limit(Quantity),
    /// The ratio of a limit to a request.
    Ratio {
        /// The numerator.
        limit: Quantity,
        /// The denominator, which is not zero.
        request: Quantity,
    },
}

/// Divides a limit by a request in floating point, like the API server.
pub(super) fn ratio(limit: Quantity, request: Quantity) -> f64 {
    let scale = if limit.max(request).milli_value() == i64::MAX { 0 } else { -3 };
    let float = |amount: Quantity| Quantity::from_value(amount.scaled_value(scale)).as_approximate_f64();
    float(limit) / float(request)
}

impl fmt::Display for RangeViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { type_, resource, bound, allowed, found } = self;
        match bound {
            Bound::Min => write!(f, "minimum {resource} usage per {type_} is {allowed}")?,
            Bound::Max => write!(f, "maximum {resource} usage per {type_} is {allowed}")?,
            Bound::Ratio => write!(f, "{resource} max limit to request ratio per {type_} is {allowed}")?,
        }

        match (*found, bound) {
            (Observed::NoRequest, Bound::Ratio) => {
                f.write_str(", but no request is specified or request is 0")
            }
            (Observed::NoLimit, Bound::Ratio) => f.write_str(", but no limit is specified or limit is 0"),
            (Observed::NoRequest, _) => f.write_str(".  No request is specified"),
            (Observed::NoLimit, _) => f.write_str(".  No limit is specified"),
            (Observed::Request(request), _) => write!(f, ", but request is {request}"),
            (Observed::Limit(limit), _) => write!(f, ", but limit is {limit}"),
            (Observed::Ratio { limit, request }, _) => {
                write!(f, ", but provided ratio is {:.6}", ratio(limit, request))
            }
        }
    }
}

/// Formats errors like the API server: one by itself, several as `[a, b]`.
pub(super) fn error_list(errors: &[impl ToString]) -> String {
    let texts: Vec<String> = errors.iter().map(ToString::to_string).collect();
    if texts.len() == 1 { texts.concat() } else { format!("[{}]", texts.join(", ")) }
}

fn amounts(list: &ResourceList) -> String {
    list.iter().map(|(name, amount)| format!("{name}={amount}")).collect::<Vec<_>>().join(",")
}

fn unspecified(missing: &BTreeMap<Str, BTreeSet<Str>>) -> String {
    let one = |(resource, containers): (&Str, &BTreeSet<Str>)| {
        let names: Vec<&str> = containers.iter().map(|name| &**name).collect();
        format!("{resource} for: {}", names.join(","))
    };
    missing.iter().map(one).collect::<Vec<_>>().join("; ")
}
