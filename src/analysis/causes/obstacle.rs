//! Reduces the plugins' rejections of a node to obstacles, which are equal for nodes that fail in the same way.

use std::fmt;

use schedscope_api::Str;
use schedscope_api::node_selector::required_terms;
use schedscope_api::objects::{Pod, Taint};
use schedscope_api::workload_name::controller_of;
use schedscope_scheduler::framework::resource::names::PODS;
use schedscope_scheduler::framework::{Demand, NodeInfo, Reason, ReasonCode};
use schedscope_scheduler::full_evaluation::Rejection;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::CycleTrace;

use super::taints::{TaintClass, known_taint};
use crate::wording::amount_of;

/// The name of a rejection by `TaintToleration`. Where the taint is known, it follows these words.
pub const UNTOLERATED_TAINT: &str = "untolerated taint";

/// One reason why a node cannot run a pod. Of a node's obstacles, the first in this order is the most fundamental.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// A PersistentVolumeClaim is missing or is not bound, which rules out every node.
    Claim,
    /// The pod belongs to a DaemonSet and is meant for another node.
    OtherNode,
    /// The node does not match the node selector or the required node affinity.
    Selector,
    /// The node does not advertise this extended resource.
    Lacks(Str),
    /// A bound volume is not accessible from the node.
    VolumeTopology,
    /// No volume can be bound or provisioned on the node.
    NoVolume,
    /// A ResourceClaim cannot be allocated on the node.
    Devices,
    /// The node has the taint with this key, which reports its state.
    Lifecycle(TaintClass, Str),
    /// The node is cordoned.
    Cordoned,
    /// The node has this taint, given as `key=value:effect`, which dedicates it to other pods.
    Dedicated(Option<TaintClass>, Str),
    /// The node has less of this resource than the pod requests, after its DaemonSet and static pods.
    TooSmall(Str),
    /// Another pod uses a ReadWriteOncePod claim.
    ClaimInUse,
    /// The node lacks the topology label of a spread constraint.
    TopologyLabel,
    /// A host port is in use.
    HostPort,
    /// The pod's anti-affinity excludes the node.
    AntiAffinity,
    /// The anti-affinity of another pod excludes the node.
    ExistingAntiAffinity,
    /// The pod's affinity excludes the node.
    Affinity,
    /// The node runs its maximum number of pods.
    PodLimit,
    /// The node has too little of this resource free.
    Insufficient(Str),
    /// The node has reached its limit of attached volumes.
    AttachLimit,
    /// The pod would exceed `maxSkew` on the node.
    Skew,
    /// Any other rejection, with the plugin and its message.
    Plugin(&'static str, String),
}

impl Obstacle {
    /// Returns the plugin that rejects the node.
    pub const fn plugin(&self) -> &'static str {
        match self {
            Self::Claim | Self::VolumeTopology | Self::NoVolume => names::VOLUME_BINDING,
            Self::OtherNode | Self::Selector => names::NODE_AFFINITY,
            Self::Lacks(_) | Self::TooSmall(_) | Self::PodLimit | Self::Insufficient(_) => {
                names::NODE_RESOURCES_FIT
            }
            Self::Devices => names::DYNAMIC_RESOURCES,
            Self::Lifecycle(..) | Self::Dedicated(..) => names::TAINT_TOLERATION,
            Self::Cordoned => names::NODE_UNSCHEDULABLE,
            Self::ClaimInUse => names::VOLUME_RESTRICTIONS,
            Self::TopologyLabel | Self::Skew => names::POD_TOPOLOGY_SPREAD,
            Self::HostPort => names::NODE_PORTS,
            Self::AntiAffinity | Self::ExistingAntiAffinity | Self::Affinity => names::INTER_POD_AFFINITY,
            Self::AttachLimit => names::NODE_VOLUME_LIMITS,
            Self::Plugin(plugin, _) => plugin,
        }
    }

    /// Returns whether the obstacle is a taint or a cordon.
    pub const fn is_taint(&self) -> bool {
        matches!(self, Self::Lifecycle(..) | Self::Cordoned | Self::Dedicated(..))
    }

    /// Returns whether the obstacle makes the node unusable for now, as a cordon or a bad condition does.
    pub(super) const fn is_node_state(&self) -> bool {
        matches!(self, Self::Lifecycle(..) | Self::Cordoned)
    }

    /// Returns whether the obstacle is a lack of resources.
    pub const fn is_resource(&self) -> bool {
        matches!(self, Self::Lacks(_) | Self::TooSmall(_) | Self::PodLimit | Self::Insufficient(_))
    }

    /// Returns the obstacle for a reason code, or `None` if the code alone does not determine it.
    const fn of_code(code: ReasonCode) -> Option<Self> {
        Some(match code {
            ReasonCode::NodeCordoned => Self::Cordoned,
            ReasonCode::HostPortTaken => Self::HostPort,
            ReasonCode::NodeAffinityMismatch => Self::Selector,
            ReasonCode::SpreadLabelMissing => Self::TopologyLabel,
            ReasonCode::SpreadSkew => Self::Skew,
            ReasonCode::ExistingPodsAntiAffinity => Self::ExistingAntiAffinity,
            ReasonCode::PodAntiAffinity => Self::AntiAffinity,
            ReasonCode::PodAffinity => Self::Affinity,
            ReasonCode::VolumeNodeConflict | ReasonCode::VolumeZoneConflict => Self::VolumeTopology,
            ReasonCode::NoVolumeToBind | ReasonCode::NotEnoughStorage => Self::NoVolume,
            ReasonCode::ReadWriteOncePodInUse => Self::ClaimInUse,
            ReasonCode::TooManyVolumes => Self::AttachLimit,
            ReasonCode::DevicesUnavailable => Self::Devices,
            _ => return None,
        })
    }

    /// Classifies an untolerated taint as a cordon, a node lifecycle state, or a dedication to other pods.
    pub(super) fn of_taint(taint: &Taint) -> Self {
        match known_taint(taint).map(|known| known.class) {
            Some(TaintClass::Cordon) => Self::Cordoned,
            // The values of these taints are timestamps, and each comes with several effects.
            Some(class) if class.is_lifecycle() => Self::Lifecycle(class, taint.key.clone()),
            class => Self::Dedicated(class, taint.to_string().into()),
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Claim => f.write_str("PersistentVolumeClaim not usable"),
            Self::OtherNode => f.write_str("not the node of this DaemonSet pod"),
            Self::Selector => f.write_str("affinity/selector mismatch"),
            Self::Lacks(resource) => write!(f, "no {resource}"),
            Self::VolumeTopology => f.write_str("no access to the volume"),
            Self::NoVolume => f.write_str("no volume to bind or provision"),
            Self::Devices => f.write_str("no devices for the ResourceClaim"),
            Self::Lifecycle(_, taint) | Self::Dedicated(_, taint) => write!(f, "{UNTOLERATED_TAINT} {taint}"),
            Self::Cordoned => f.write_str("cordoned"),
            Self::TooSmall(resource) => write!(f, "too small for the {resource} request"),
            Self::ClaimInUse => f.write_str("ReadWriteOncePod claim in use"),
            Self::TopologyLabel => f.write_str("topology label missing"),
            Self::HostPort => f.write_str("host port in use"),
            Self::AntiAffinity => f.write_str("excluded by the pod's anti-affinity"),
            Self::ExistingAntiAffinity => f.write_str("excluded by another pod's anti-affinity"),
            Self::Affinity => f.write_str("pod affinity not satisfied"),
            Self::PodLimit => f.write_str("Too many pods"),
            Self::Insufficient(resource) => write!(f, "Insufficient {resource}"),
            Self::AttachLimit => f.write_str("volume attach limit reached"),
            Self::Skew => f.write_str("maxSkew exceeded"),
            Self::Plugin(_, message) => f.write_str(message),
        }
    }
}

/// Returns the name of a reason in tables, counts and legends, which is that of its [`Obstacle`]. The plugin's own
/// message differs between releases, and is too long for a column.
pub fn reason_name(plugin: &str, reason: &Reason) -> String {
    match reason.code(plugin) {
        _ if reason.as_str().is_empty() => format!("rejected by {plugin}"),
        ReasonCode::UntoleratedTaint => UNTOLERATED_TAINT.to_owned(),
        code => Obstacle::of_code(code).map_or_else(|| reason.abbreviated().to_owned(), |it| it.to_string()),
    }
}

/// Finds the obstacles for one pod.
pub(super) struct Classifier<'a> {
    pub trace: &'a CycleTrace,
    /// The existing node that a DaemonSet pod is meant for.
    pub own_node: Option<&'a str>,
    /// Whether a claim is missing or unbound. Four plugins then reject the pod, each with its own message.
    pub has_unusable_claim: bool,
    /// Whether NodeResourcesFit has passed PreFilter, so that it rejects a node only for its shortages.
    pub has_compared_requests: bool,
}

impl Classifier<'_> {
    /// Returns the distinct obstacles of a node, most fundamental first. Empty if and only if it has no rejection.
    pub(super) fn obstacles(&self, node: &NodeInfo, rejections: &[Rejection]) -> Vec<Obstacle> {
        let mut obstacles = Vec::new();
        for rejection in rejections {
            let n_before = obstacles.len();
            let plugin = rejection.plugin;
            let status = &rejection.status;

            if rejection.is_for_nominated {
                let message =
                    format!("{}, counting the pods that are nominated to the node", status.message());
                obstacles.push(Obstacle::Plugin(plugin, message));
            } else if matches!(plugin, names::TAINT_TOLERATION | names::NODE_RESOURCES_FIT) {
                let evidence = self.trace.evidence(plugin, node);
                obstacles.extend(evidence.taints.into_iter().map(Obstacle::of_taint));
                obstacles.extend(evidence.shortages.into_iter().map(|it| self.shortage(node, it)));
            } else {
                obstacles
                    .extend(status.reasons().iter().filter_map(|reason| self.obstacle(node, plugin, reason)));
            }

            if obstacles.len() == n_before {
                let message = Some(status.message()).filter(|message| !message.is_empty());
                obstacles
                    .push(Obstacle::Plugin(plugin, message.unwrap_or_else(|| status.code().to_string())));
            }
        }

        obstacles.sort();
        obstacles.dedup();
        obstacles
    }

    /// Returns whether two nodes with the same `rejections` have the same obstacles. It compares all that
    /// [`Self::obstacles`] reads of a node.
    pub(super) fn treats_alike(&self, a: &NodeInfo, b: &NodeInfo, rejections: &[Rejection]) -> bool {
        let is_alike_for = |rejection: &Rejection| match rejection.plugin {
            names::TAINT_TOLERATION => {
                a.node().map(|it| &it.spec.taints) == b.node().map(|it| &it.spec.taints)
            }
            // Only a list of shortages shows which resources are short.
            names::NODE_RESOURCES_FIT => {
                self.has_compared_requests
                    && a.allocatable() == b.allocatable()
                    && a.daemon_requests() == b.daemon_requests()
            }
            _ => true,
        };
        self.is_other_node(a) == self.is_other_node(b) && rejections.iter().all(is_alike_for)
    }

    fn is_other_node(&self, node: &NodeInfo) -> bool {
        self.own_node.is_some_and(|own| own != &**node.name())
    }

    fn obstacle(&self, node: &NodeInfo, plugin: &str, reason: &Reason) -> Option<Obstacle> {
        const VOLUME_PLUGINS: [&str; 4] = [
            names::VOLUME_BINDING,
            names::VOLUME_RESTRICTIONS,
            names::VOLUME_ZONE,
            names::NODE_VOLUME_LIMITS,
        ];

        match Obstacle::of_code(reason.code(plugin)) {
            Some(Obstacle::Selector) if self.is_other_node(node) => Some(Obstacle::OtherNode),
            None if plugin == names::DYNAMIC_RESOURCES => Some(Obstacle::Devices),
            None if self.has_unusable_claim && VOLUME_PLUGINS.contains(&plugin) => Some(Obstacle::Claim),
            obstacle => obstacle,
        }
    }

    fn shortage(&self, node: &NodeInfo, demand: Demand) -> Obstacle {
        let Demand { resource, requested, allocatable, .. } = demand;
        let pod = &self.trace.pod_info;
        if *resource == *PODS {
            Obstacle::PodLimit
        } else if allocatable == 0 && pod.resources.requests.scalar_resources.contains_key(&resource) {
            Obstacle::Lacks(resource)
        } else if requested > allocatable.saturating_sub(daemon_overhead(&pod.pod, node, &resource)) {
            Obstacle::TooSmall(resource)
        } else {
            Obstacle::Insufficient(resource)
        }
    }
}

/// Returns what the DaemonSet and static pods of a node request, which any node like it also runs. This is 0 for a
/// pod that is itself in a DaemonSet, because it competes with them on equal terms.
pub(super) fn daemon_overhead(pod: &Pod, node: &NodeInfo, resource: &str) -> i64 {
    if controller_of(pod).0 == "DaemonSet" {
        return 0;
    }
    amount_of(node.daemon_requests(), resource).max(0)
}

/// Returns the node that the DaemonSet controller has created a pod for.
pub(crate) fn daemon_node(pod: &Pod) -> Option<&str> {
    let field = required_terms(pod).first()?.match_fields.first()?;
    if controller_of(pod).0 != "DaemonSet" {
        return None;
    }
    field.values.first().map(String::as_str)
}
