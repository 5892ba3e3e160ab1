//! The closed list of causes for a Pending pod, with their data, stable codes and sentences.
//!
//! Resource amounts are in the scheduler's units: millicores for `cpu`, and otherwise bytes or a count.

use std::fmt;

pub use schedscope_api::node_selector::SelectorSource;
use schedscope_api::objects::{NodeCondition, NodeSelectorRequirement, Taint};
use schedscope_api::startup::StartupError;
pub use schedscope_api::workload_name::WorkloadName;
use schedscope_api::{Kind, NamespacedName, Quantity, Str};
use schedscope_scheduler::framework::resource::names::HUGEPAGES_PREFIX;
use schedscope_scheduler::plugins::dynamic_resources::evidence::TaintEvidence;

use super::outside::cause::OutsideCause;
use super::sentence::{
    MAX_NAMES, Wording, affinity, claim_detail, device_detail, did_you_mean, keys, old_revision, place,
    spread, there, unit, workloads,
};
use super::setting::Setting;
use super::taints::known_taint;
use crate::wording::{as_clause, counted, listed};

/// Why a pod is Pending. `Display` gives one sentence without a final period, which is not sanitized.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Cause {
    /// The cluster has no nodes.
    NoNodes,
    /// The input has no nodes, but the cluster may have some.
    NodesUnknown {
        /// The pod's settings for which the cluster's scheduler has rejected nodes.
        blamed: Vec<Setting>,
    },
    /// An object that the pod needs is not in the input, but the cluster may have it.
    NotInInput {
        /// The object's kind.
        kind: Kind,
        /// Its namespace and name.
        key: NamespacedName,
    },
    /// No node has the labels that the pod selects.
    NodeSelector(SelectorMismatch),
    /// The nodes are not ready, are unreachable or are under pressure.
    NodeCondition {
        /// The nodes.
        nodes: NodeSet,
        /// The taint that the control plane derives from the condition.
        taint: Taint,
        /// The condition of the first node, if it reports one.
        condition: Option<NodeCondition>,
    },
    /// The nodes are cordoned.
    Cordoned {
        /// The nodes.
        nodes: NodeSet,
    },
    /// The nodes have a taint that the pod does not tolerate. See [`known_taint`].
    Taint {
        /// The nodes.
        nodes: NodeSet,
        /// The taint of the first node. The others have the same key.
        taint: Taint,
        /// A toleration of the pod that was probably meant for this taint, as `key=value:effect`.
        near_toleration: Option<String>,
    },
    /// No node advertises an extended resource or huge page size that the pod requests.
    ResourceNotAdvertised {
        /// The resource.
        resource: Str,
        /// An advertised resource with a similar name.
        nearest: Option<Str>,
        /// The nodes that list the resource with an allocatable amount of 0.
        zero_on: Vec<Str>,
        /// Whether nodes that the pod does not select advertise the resource.
        is_elsewhere: bool,
    },
    /// The request exceeds what any eligible node can offer, even without other workloads.
    TooLarge(Oversize),
    /// The eligible nodes have enough free in total, but no single node has.
    Fragmented(Shortage),
    /// The eligible nodes do not have enough free, even in total.
    Full(Shortage),
    /// The nodes run their maximum number of pods.
    PodLimit {
        /// The nodes.
        nodes: NodeSet,
        /// The highest `allocatable.pods` among them.
        limit: i64,
    },
    /// Other pods use a host port of the pod.
    HostPort {
        /// The nodes.
        nodes: NodeSet,
        /// The port number.
        port: i32,
        /// `TCP`, `UDP` or `SCTP`.
        protocol: String,
        /// The workloads that use the port.
        holders: Vec<Holder>,
    },
    /// Every topology domain has a pod that the pod's required anti-affinity excludes.
    AntiAffinity {
        /// The index of the term in `requiredDuringSchedulingIgnoredDuringExecution`.
        term: usize,
        /// The term's topology key.
        topology_key: Str,
        /// The number of domains among the rejected nodes.
        n_domains: usize,
        /// The number of replicas, if the excluded pods are replicas of the pod's own workload.
        replicas: Option<usize>,
        /// The workloads of the excluded pods.
        holders: Vec<Holder>,
    },
    /// The required anti-affinity of running pods excludes the pod.
    ExistingAntiAffinity {
        /// The topology key of their term.
        topology_key: Str,
        /// The workloads of those pods.
        holders: Vec<Holder>,
    },
    /// The pod's required affinity is not satisfied.
    PodAffinity {
        /// The index of the term in `requiredDuringSchedulingIgnoredDuringExecution`.
        term: usize,
        /// The term's label selector.
        selector: String,
        /// The term's topology key.
        topology_key: Str,
        /// Where the selected pods are.
        targets: AffinityTargets,
    },
    /// The nodes lack the label that a spread constraint or an affinity term uses as its topology key.
    TopologyLabelMissing {
        /// The nodes.
        nodes: NodeSet,
        /// The topology key.
        topology_key: Str,
        /// An existing label key that was probably meant.
        nearest: Option<Str>,
    },
    /// The pod would exceed the `maxSkew` of a topology spread constraint.
    Spread(Skew),
    /// The pod would fit without the pods of its workload's previous revision, which the rollout keeps until the
    /// pod is available.
    OldRevision {
        /// The workload.
        workload: WorkloadName,
        /// What the old pods occupy.
        conflict: RevisionConflict,
        /// The old pods.
        old_pods: Vec<NamespacedName>,
        /// Whether `maxUnavailable` is known to be 0, so that no old pod is removed first.
        is_deadlock: bool,
    },
    /// The pod's volume is only accessible from nodes that cannot run the pod.
    VolumeTopology {
        /// The volume.
        volume: VolumeLocation,
        /// The nodes from which the volume is accessible. May be empty.
        nodes: Vec<Str>,
        /// What blocks the pod on those nodes.
        blocker: Option<Box<Self>>,
    },
    /// No node has access to all of the pod's volumes.
    VolumeConflict {
        /// The volumes.
        volumes: Vec<VolumeLocation>,
    },
    /// A PersistentVolumeClaim of the pod cannot be used.
    Claim {
        /// The claim.
        claim: NamespacedName,
        /// What is wrong with it.
        detail: ClaimCause,
    },
    /// The nodes have reached a CSI driver's limit of attached volumes.
    AttachLimit {
        /// The nodes.
        nodes: NodeSet,
        /// The CSI driver.
        driver: Str,
        /// The limit on the first node.
        limit: i64,
    },
    /// A ResourceClaim of the pod cannot be allocated.
    Devices {
        /// The claim.
        claim: NamespacedName,
        /// What is wrong with it.
        detail: DeviceCause,
    },
    /// The pod's group cannot be scheduled as a whole.
    Gang {
        /// The PodGroup.
        group: NamespacedName,
        /// The group's `minCount`, or `None` if the PodGroup does not exist.
        min_count: Option<usize>,
        /// The number of pods in the group.
        n_members: usize,
    },
    /// The pod waits for the termination of pods that were preempted for it.
    Preempting {
        /// The nominated node.
        node: Str,
        /// The terminating pods of lower priority.
        victims: Vec<NamespacedName>,
    },
    /// The pod fits once other pods, which are being deleted, are gone.
    AwaitsTermination {
        /// The terminating pods.
        pods: Vec<NamespacedName>,
        /// One of them that does not go away, and why.
        stuck: Option<(NamespacedName, OutsideCause)>,
    },
    /// A plugin rejects the pod for a reason that has no other cause in this list.
    Plugin {
        /// The plugin.
        plugin: Str,
        /// The plugin's message.
        message: String,
    },
    /// The scheduler's filters are not the cause.
    Outside(OutsideCause),
}

impl Cause {
    /// The codes of the causes that the plugins' evaluation shows.
    const CODES: &[&str] = &[
        "no-nodes",
        "nodes-unknown",
        "not-in-input",
        "node-selector",
        "node-condition",
        "cordoned",
        "taint",
        "resource-not-advertised",
        "too-large",
        "fragmented",
        "full",
        "pod-limit",
        "host-port",
        "anti-affinity",
        "existing-anti-affinity",
        "pod-affinity",
        "topology-label-missing",
        "spread",
        "old-revision",
        "volume-topology",
        "volume-conflict",
        "claim-missing",
        "claim-terminating",
        "volume-missing",
        "storage-class-missing",
        "no-storage-class",
        "claim-not-provisioned",
        "no-matching-volume",
        "claim-selected-node",
        "storage-class-topology",
        "storage-capacity",
        "claim-in-use",
        "attach-limit",
        "resource-claim-missing",
        "device-class-missing",
        "no-matching-device",
        "devices-exhausted",
        "devices-tainted",
        "gang",
        "preempting",
        "awaits-termination",
        "plugin",
    ];

    /// Returns all codes, in the order of the documentation.
    pub fn codes() -> Vec<&'static str> {
        Self::CODES.iter().chain(OutsideCause::CODES).copied().collect()
    }

    /// Returns the code, which never changes once it is published.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Claim { detail: ClaimCause::Missing { .. }, .. } => "claim-missing",
            Self::Claim { detail: ClaimCause::Terminating, .. } => "claim-terminating",
            Self::Claim { detail: ClaimCause::VolumeMissing(_), .. } => "volume-missing",
            Self::Claim { detail: ClaimCause::ClassMissing { .. }, .. } => "storage-class-missing",
            Self::Claim { detail: ClaimCause::NoClass { .. }, .. } => "no-storage-class",
            Self::Claim { detail: ClaimCause::NotProvisioned { .. }, .. } => "claim-not-provisioned",
            Self::Claim { detail: ClaimCause::NoVolume { .. }, .. } => "no-matching-volume",
            Self::Claim { detail: ClaimCause::SelectedNode(_), .. } => "claim-selected-node",
            Self::Claim { detail: ClaimCause::ClassTopology(_), .. } => "storage-class-topology",
            Self::Claim { detail: ClaimCause::Capacity { .. }, .. } => "storage-capacity",
            Self::Claim { detail: ClaimCause::InUse(_), .. } => "claim-in-use",
            Self::Devices { detail: DeviceCause::ClaimMissing | DeviceCause::TemplateMissing(_), .. } => {
                "resource-claim-missing"
            }
            Self::Devices { detail: DeviceCause::ClassMissing(_), .. } => "device-class-missing",
            Self::Devices { detail: DeviceCause::NoMatch { .. }, .. } => "no-matching-device",
            Self::Devices { detail: DeviceCause::Exhausted { .. }, .. } => "devices-exhausted",
            Self::Devices { detail: DeviceCause::Tainted(_), .. } => "devices-tainted",
            Self::Outside(cause) => cause.code(),
            _ => self.into(),
        }
    }

    /// Whether the cause ends by itself, when pods that are not stuck have terminated.
    pub(crate) const fn ends_with_termination(&self) -> bool {
        matches!(self, Self::AwaitsTermination { stuck: None, .. })
    }

    /// Whether the cause is that an object does not exist.
    pub(super) const fn is_absence(&self) -> bool {
        use ClaimCause::{ClassMissing, Missing, VolumeMissing};
        use DeviceCause::{ClaimMissing, TemplateMissing};
        matches!(
            self,
            Self::NoNodes
                | Self::Claim { detail: Missing { .. } | VolumeMissing(_) | ClassMissing { .. }, .. }
                | Self::Devices {
                    detail: ClaimMissing | TemplateMissing(_) | DeviceCause::ClassMissing(_),
                    ..
                }
                | Self::Gang { min_count: None, .. }
        )
    }

    /// Whether another pod template may remove the cause. It does not repair a node or a component.
    pub(crate) fn may_be_in_template(&self) -> bool {
        use OutsideCause::{Configuration, Image, InitContainer, NotReady, SchedulerMissing, VolumeMount};
        match self {
            Self::Outside(cause) => matches!(
                cause,
                Image { .. }
                    | Configuration { .. }
                    | InitContainer(_)
                    | SchedulerMissing { .. }
                    | VolumeMount { .. }
                    | NotReady { is_node_ready: true, .. }
            ),
            Self::Taint { taint, .. } => known_taint(taint).is_none_or(|it| !it.class.is_lifecycle()),
            Self::NoNodes
            | Self::NodeCondition { .. }
            | Self::Cordoned { .. }
            | Self::PodLimit { .. }
            | Self::VolumeTopology { blocker: None, .. }
            | Self::Preempting { .. }
            | Self::AwaitsTermination { .. } => false,
            other => !other.is_unknown(),
        }
    }

    /// Whether a memory limit of a few bytes can lead to this cause.
    pub(crate) const fn may_fail_for_memory(&self) -> bool {
        use OutsideCause::{Configuration, InitContainer, NotReady, PodSandbox, VolumeMount};
        matches!(
            self,
            Self::Outside(
                Configuration { error: None | Some(StartupError::NoSpace), .. }
                    | VolumeMount { error: None | Some(StartupError::NoSpace), .. }
                    | PodSandbox { error: None | Some(StartupError::NoSpace), .. }
                    | InitContainer(_)
                    | NotReady { is_node_ready: true, .. }
            )
        )
    }

    /// Whether the input lacks what would show the cause.
    pub(crate) const fn is_unknown(&self) -> bool {
        matches!(self, Self::NodesUnknown { .. } | Self::NotInInput { .. })
    }

    /// Returns what a pod with this cause is, such as `Pending`.
    pub(crate) const fn pod_state(&self) -> &'static str {
        match self {
            Self::Outside(OutsideCause::Terminating { .. }) => "stuck Terminating",
            Self::Outside(OutsideCause::NotReady { .. }) => "not ready",
            Self::Outside(OutsideCause::UpdateFailed { .. }) => "not updated",
            Self::Outside(OutsideCause::ResizePending(_)) => "not resized",
            Self::Outside(OutsideCause::KubeletRejected { .. }) => "not running",
            Self::Outside(OutsideCause::KubeletEvicted { .. } | OutsideCause::PodFailed(_)) => {
                "no longer running"
            }
            _ => "Pending",
        }
    }

    /// Returns the sentence without its asides, for a table.
    pub(crate) fn brief(&self) -> String {
        self.sentence(Wording { is_nested: false, is_brief: true })
    }

    pub(super) fn sentence(&self, wording: Wording) -> String {
        match self {
            Self::NoNodes => "The cluster has no nodes".to_owned(),
            Self::NodesUnknown { blamed } if blamed.is_empty() => {
                "The cause is unknown, because the input has no nodes".to_owned()
            }
            Self::NodesUnknown { blamed } => {
                let settings: Vec<String> = blamed.iter().map(ToString::to_string).collect();
                format!(
                    "The cluster's scheduler rejects nodes for {}; the input has no nodes to compare",
                    settings.join(" and ")
                )
            }
            Self::NotInInput { kind, key } => format!("{kind} {} is not in the input", key.name),
            Self::NodeSelector(mismatch) => wording.selector(mismatch),
            Self::NodeCondition { nodes, taint, condition } => {
                wording.condition(nodes, taint, condition.as_ref())
            }
            Self::Cordoned { nodes } => format!("{} cordoned", wording.subject(nodes, "is", "are")),
            Self::Taint { nodes, taint, near_toleration } => {
                wording.taint(nodes, taint, near_toleration.as_deref())
            }
            Self::ResourceNotAdvertised { resource, nearest, zero_on, is_elsewhere } => {
                let which = if *is_elsewhere { "eligible node" } else { "node" };
                let why = match (nearest, zero_on.as_slice()) {
                    _ if resource.starts_with(HUGEPAGES_PREFIX) => {
                        ": huge pages must be preallocated on a node".to_owned()
                    }
                    (Some(nearest), [_, ..]) => format!(
                        ": it is 0 on {}, but {nearest} is advertised{}",
                        listed(zero_on, MAX_NAMES),
                        wording.aside("a device plugin renames shared or partitioned devices")
                    ),
                    (None, [_, ..]) => format!(
                        ": it is 0 on {}, so check the device plugin there",
                        listed(zero_on, MAX_NAMES)
                    ),
                    (Some(nearest), _) => did_you_mean(Some(nearest)),
                    _ if *is_elsewhere && wording.is_nested => {
                        return format!("No node advertises {resource}");
                    }
                    _ if *is_elsewhere => ": the nodes that do are ruled out for the pod".to_owned(),
                    _ => ": no node has the device, or its device plugin is not running".to_owned(),
                };
                format!("No {which} advertises {resource}{why}")
            }
            Self::TooLarge(oversize) => wording.too_large(oversize),
            Self::Fragmented(shortage) => wording.shortage(shortage, true),
            Self::Full(shortage) => wording.shortage(shortage, false),
            Self::PodLimit { nodes, limit } => {
                let pods = counted(usize::try_from(*limit).unwrap_or_default(), "pod");
                let note = if nodes.is_virtual {
                    wording.aside("a virtual node cannot run additional pods")
                } else {
                    String::new()
                };
                format!("{} reached the limit of {pods}{note}", wording.subject(nodes, "has", "have"))
            }
            Self::HostPort { nodes, port, protocol, holders } => {
                format!(
                    "Host port {port}/{protocol} is in use on {} by {}",
                    wording.nodes(nodes),
                    workloads(holders)
                )
            }
            Self::AntiAffinity { topology_key, n_domains, replicas, holders, .. } => {
                let unit = unit(topology_key);
                let taken = counted(*n_domains, &unit);
                let verb = if *n_domains == 1 { "has" } else { "have" };
                match replicas {
                    Some(n) => format!(
                        "Pod anti-affinity allows one replica per {unit}: there are {n} replicas, and {taken} already {verb} one"
                    ),
                    None => format!("Pod anti-affinity excludes {taken} occupied by {}", workloads(holders)),
                }
            }
            Self::ExistingAntiAffinity { topology_key, holders } => format!(
                "The anti-affinity of {} excludes the pod from every {} with such a pod",
                workloads(holders),
                unit(topology_key)
            ),
            Self::PodAffinity { selector, topology_key, targets, .. } => {
                affinity(wording, selector, topology_key, targets)
            }
            Self::TopologyLabelMissing { nodes, topology_key, nearest } => format!(
                "{} no label {topology_key}, which the pod uses as a topology key{}",
                wording.subject(nodes, "has", "have"),
                did_you_mean(nearest.as_ref())
            ),
            Self::Spread(skew) => spread(wording, skew),
            Self::OldRevision { workload, conflict, old_pods, is_deadlock } => {
                old_revision(workload, conflict, old_pods.len(), *is_deadlock)
            }
            Self::VolumeTopology { volume, nodes, blocker } => {
                let role = if volume.is_bound { "of" } else { "that matches" };
                let start = format!(
                    "The volume {role} claim {} ({}) is {}",
                    volume.claim.name,
                    volume.volume,
                    place(volume)
                );
                match blocker {
                    _ if nodes.is_empty() && !volume.unlabeled_nodes.is_empty() => format!(
                        "{start}, but the node label {} that it requires is missing on {}",
                        volume.key,
                        listed(&volume.unlabeled_nodes, MAX_NAMES)
                    ),
                    _ if nodes.is_empty() && unit(&volume.key) == "node" => {
                        format!("{start}, which is not in the cluster")
                    }
                    _ if nodes.is_empty() => format!("{start}, which has no node"),
                    _ => there(wording, start, blocker.as_deref()),
                }
            }
            Self::VolumeConflict { volumes } => {
                let places = volumes.iter().map(|it| format!("{} is {}", it.claim.name, place(it)));
                format!("No node has access to all volumes: claim {}", listed(&places.collect::<Vec<_>>(), 4))
            }
            Self::Claim { claim, detail } => {
                format!("PersistentVolumeClaim {} {}", claim.name, claim_detail(detail))
            }
            Self::AttachLimit { nodes, driver, limit } => {
                format!(
                    "{} reached the attach limit of {driver} ({limit})",
                    wording.subject(nodes, "has", "have")
                )
            }
            Self::Devices { claim, detail } => {
                format!("ResourceClaim {} {}", claim.name, device_detail(wording, detail))
            }
            Self::Gang { group, min_count, n_members } => match min_count {
                None => format!("PodGroup {} does not exist", group.name),
                Some(min) if n_members < min => {
                    format!(
                        "PodGroup {} has {n_members} of the {min} pods that its minCount requires",
                        group.name
                    )
                }
                Some(min) => {
                    format!("PodGroup {} needs {min} pods scheduled together, and fewer fit", group.name)
                }
            },
            Self::Preempting { node, victims } => {
                format!("Preemption is under way on {node}: waiting for {} to terminate", keys(victims))
            }
            Self::AwaitsTermination { pods, stuck: None } => {
                format!("Waiting for {} to terminate, which makes room for the pod", keys(pods))
            }
            Self::AwaitsTermination { stuck: Some((pod, cause)), .. } => {
                format!("Waiting for {pod}, which is stuck Terminating: {}", as_clause(&cause.to_string()))
            }
            Self::Plugin { plugin, message } if plugin.is_empty() => {
                format!("The scheduling cycle fails: {message}")
            }
            Self::Plugin { plugin, message } => format!("Plugin {plugin} reports: {message}"),
            Self::Outside(cause) if wording.is_brief => format!("{cause:#}"),
            Self::Outside(cause) => cause.to_string(),
        }
    }

    /// Returns what blocks the pod on the nodes to which this cause restricts it.
    pub fn blocker(&self) -> Option<&Self> {
        match self {
            Self::VolumeTopology { blocker, .. }
            | Self::PodAffinity { targets: AffinityTargets::Blocked { blocker, .. }, .. }
            | Self::Spread(Skew { reason: SkewReason::BlockedDomains { blocker, .. }, .. }) => {
                blocker.as_deref()
            }
            Self::Spread(Skew { reason: SkewReason::TaintedDomains { blocker, .. }, .. }) => Some(blocker),
            _ => None,
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence(Wording { is_nested: false, is_brief: false }))
    }
}

/// The nodes that a cause applies to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSet {
    /// The names, sorted. Never empty.
    pub names: Vec<Str>,
    /// The number of nodes that the pod is meant for.
    pub n_eligible: usize,
    /// The number of nodes in the cluster.
    pub n_total: usize,
    /// Whether all of them are virtual nodes, such as those of AWS Fargate.
    pub is_virtual: bool,
}

/// The pods of one workload that occupy what the pod needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The workload.
    pub workload: WorkloadName,
    /// Its pods on the nodes in question.
    pub pods: Vec<NamespacedName>,
    /// The sum of their requests if a resource is held, and otherwise the number of pods.
    pub amount: i64,
    /// Whether this is the workload of the Pending pod.
    pub is_own: bool,
}

/// Node selection requirements that no node satisfies.
#[derive(Clone, Debug, PartialEq)]
pub struct SelectorMismatch {
    /// Where the requirement is declared.
    pub source: SelectorSource,
    /// Who put it there.
    pub author: SelectorAuthor,
    /// The requirement that excludes the last nodes. A `nodeSelector` entry has the operator `In` and one value.
    pub requirement: NodeSelectorRequirement,
    /// The other requirements that it conflicts with. Empty if it matches no node on its own.
    pub together_with: Vec<NodeSelectorRequirement>,
    /// The existing label that was probably meant.
    pub suggestion: Option<LabelSuggestion>,
    /// The values that the key has on the nodes that satisfy `together_with`, sorted.
    pub existing_values: Vec<Str>,
}

/// Who wrote a node selection requirement, and so who can change it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SelectorAuthor {
    /// The author of the pod or its template, as far as the input shows.
    User,
    /// The DaemonSet controller, which ties each pod to one node.
    DaemonSetController,
    /// Admission, from this annotation of the namespace.
    Namespace(&'static str),
    /// Admission, from a source that is not known.
    Admission,
}

/// An existing node label that is close to a requirement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelSuggestion {
    /// The label's key. It differs from the requirement's if the key is misspelled or deprecated.
    pub key: Str,
    /// The label's value.
    pub value: Str,
    /// Whether the requirement uses a deprecated label that `key` replaces. Otherwise it is probably a typo.
    pub is_replacement: bool,
}

/// A request that no eligible node can satisfy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Oversize {
    /// The nodes that are too small.
    pub nodes: NodeSet,
    /// The resource.
    pub resource: Str,
    /// The pod's effective request.
    pub requested: i64,
    /// The eligible node that offers the most after its DaemonSet and static pods.
    pub node: Str,
    /// That node's allocatable amount.
    pub allocatable: i64,
    /// What that node's DaemonSet and static pods request.
    pub daemon_overhead: i64,
    /// The part of the pod that requests the most.
    pub requester: Requester,
    /// The quantity that was probably meant, such as `500m` for a request of 500 CPUs.
    pub probably_meant: Option<String>,
}

/// The part of a pod that requests the most of a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Requester {
    /// The kind of part.
    pub kind: RequesterKind,
    /// The container's name. Empty for pod-level resources and overhead.
    pub name: Str,
    /// Its request.
    pub amount: i64,
    /// Whether nothing else in the pod requests the resource.
    pub is_alone: bool,
    /// Whether the workload's template sets only a limit, which the API server copies to the request.
    pub is_from_limit: bool,
}

/// The parts of a pod that can request resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequesterKind {
    /// An entry of `containers`.
    Container,
    /// An entry of `initContainers`.
    InitContainer,
    /// A container that is in the pod but not in its workload's template.
    Injected,
    /// `spec.resources`.
    Pod,
    /// `spec.overhead`, which comes from the RuntimeClass.
    Overhead,
}

/// A request that exceeds what is free on the eligible nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shortage {
    /// The nodes that are short of the resource.
    pub nodes: NodeSet,
    /// The resource.
    pub resource: Str,
    /// The pod's effective request.
    pub requested: i64,
    /// The node with the most free.
    pub node: Str,
    /// What is free on that node.
    pub most_free: i64,
    /// What is free on all of `nodes` together.
    pub total_free: i64,
    /// The part of the pod that requests the most.
    pub requester: Requester,
    /// The workloads that request the resource, largest first. Empty unless it is an extended resource, or there is only
    /// one node.
    pub holders: Vec<Holder>,
    /// The number of other eligible nodes that cannot hold the request even if they are drained.
    pub n_too_small: usize,
}

/// Where the pods are that an affinity term selects.
#[derive(Clone, Debug, PartialEq)]
pub enum AffinityTargets {
    /// No such pod exists.
    Missing,
    /// Such pods exist only in this namespace, which the term does not cover.
    OtherNamespace(Str),
    /// Such pods exist, but have no node either. This is the first of them.
    Pending(NamespacedName),
    /// Such pods run in these domains, where something else blocks the pod.
    Blocked {
        /// The domains.
        domains: Vec<Str>,
        /// What blocks the pod there.
        blocker: Option<Box<Cause>>,
    },
}

/// A violated topology spread constraint.
#[derive(Clone, Debug, PartialEq)]
pub struct Skew {
    /// The topology key, which identifies the `DoNotSchedule` constraint.
    pub topology_key: Str,
    /// The constraint's `maxSkew`.
    pub max_skew: i32,
    /// The number of matching pods in each domain that counts, fewest first.
    pub domains: Vec<(Str, i64)>,
    /// Why the pod cannot go to a domain with fewer pods.
    pub reason: SkewReason,
}

/// Why a pod cannot be placed in the domains that would satisfy `maxSkew`.
#[derive(Clone, Debug, PartialEq)]
pub enum SkewReason {
    /// There are fewer domains than this `minDomains`, so the global minimum counts as 0.
    MinDomains(i32),
    /// All nodes of these domains are tainted or cordoned, but count because `nodeTaintsPolicy` is `Ignore`.
    TaintedDomains {
        /// The domains.
        domains: Vec<Str>,
        /// The taint or cordon.
        blocker: Box<Cause>,
    },
    /// Something else blocks the pod in these domains.
    BlockedDomains {
        /// The domains.
        domains: Vec<Str>,
        /// What blocks the pod there.
        blocker: Option<Box<Cause>>,
    },
}

/// What the pods of a previous revision occupy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RevisionConflict {
    /// Every domain of this anti-affinity topology key.
    AntiAffinity(Str),
    /// This host port.
    HostPort(i32),
    /// This resource.
    Resource(Str),
    /// The skew of the spread constraint with this topology key.
    Spread(Str),
    /// This ReadWriteOncePod claim.
    Claim(NamespacedName),
}

/// The nodes to which a bound volume is restricted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeLocation {
    /// The claim.
    pub claim: NamespacedName,
    /// The PersistentVolume.
    pub volume: Str,
    /// Whether the claim is bound to it. Otherwise it only matches the claim, and another volume could take its place.
    pub is_bound: bool,
    /// The node label that the volume requires, such as `topology.kubernetes.io/zone`.
    pub key: Str,
    /// The accepted values of the label.
    pub values: Vec<Str>,
    /// The nodes that lack the label although they may be in the right place: another of their labels has an
    /// accepted value, or no node has the label.
    pub unlabeled_nodes: Vec<Str>,
}

/// Why a PersistentVolumeClaim cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClaimCause {
    /// The claim does not exist.
    Missing {
        /// A claim in the namespace with a similar name.
        nearest: Option<Str>,
    },
    /// The claim is being deleted.
    Terminating,
    /// The claim is bound to this PersistentVolume, which does not exist.
    VolumeMissing(Str),
    /// The claim's StorageClass does not exist.
    ClassMissing {
        /// The class that the claim names.
        class: Str,
        /// An existing class with a similar name.
        nearest: Option<Str>,
        /// All existing classes, the default first.
        existing: Vec<Str>,
    },
    /// The claim names no StorageClass, no default class was applied, and no PersistentVolume matches.
    NoClass {
        /// Whether `storageClassName` is the empty string, to which no default class applies.
        is_opted_out: bool,
        /// All existing classes, the default first.
        existing: Vec<Str>,
    },
    /// The claim binds immediately, and its provisioner has not created a volume.
    NotProvisioned {
        /// The StorageClass.
        class: Str,
        /// The class's provisioner.
        provisioner: Str,
        /// Whether the input has CSINodes and none of them lists the provisioner.
        is_driver_missing: bool,
    },
    /// The claim needs an existing PersistentVolume, and none matches.
    NoVolume {
        /// The StorageClass, or an empty string.
        class: Str,
        /// The closest PersistentVolume and why it does not match.
        closest: Option<(Str, VolumeMismatch)>,
    },
    /// The claim's `volume.kubernetes.io/selected-node` annotation names this node, which cannot run the pod or
    /// does not exist.
    SelectedNode(Str),
    /// The `allowedTopologies` of this StorageClass exclude the eligible nodes.
    ClassTopology(Str),
    /// No CSIStorageCapacity of the class is large enough.
    Capacity {
        /// The StorageClass.
        class: Str,
        /// The claim's request.
        requested: Option<Quantity>,
        /// The largest volume that the driver reports it can create.
        largest: Option<Quantity>,
        /// The class's driver, if the input has CSINodes and none of them lists it.
        unregistered_driver: Option<Str>,
    },
    /// The claim is ReadWriteOncePod and this pod uses it.
    InUse(NamespacedName),
}

/// Why a PersistentVolume does not match a claim.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VolumeMismatch {
    /// It is only accessible from nodes that cannot run the pod.
    NodeAffinity,
    /// It is `Released` and still refers to this deleted claim.
    Released(NamespacedName),
    /// Its capacity is smaller than the request. Both are formatted quantities.
    TooSmall {
        /// The volume's capacity.
        capacity: String,
        /// The claim's request.
        requested: String,
    },
    /// It lacks this access mode.
    AccessMode(String),
    /// It has this `volumeMode`, and the claim has the other.
    VolumeMode(String),
    /// Its labels do not match the claim's selector.
    Selector,
    /// It has this other StorageClass, which may be empty.
    Class(Str),
    /// It is bound to this other claim.
    Bound(NamespacedName),
}

/// Why a ResourceClaim cannot be allocated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceCause {
    /// The claim does not exist.
    ClaimMissing,
    /// The claim was not generated, because this ResourceClaimTemplate does not exist.
    TemplateMissing(Str),
    /// This DeviceClass does not exist.
    ClassMissing(Str),
    /// No device in a ResourceSlice matches the selectors of the request and of its class.
    NoMatch {
        /// The DeviceClass.
        class: Str,
        /// The request's selector that rules out the closest device of that class, if there is such a device.
        selector: Option<Str>,
    },
    /// A node has enough free devices, but some of them have this untolerated taint.
    Tainted(Box<TaintEvidence>),
    /// The matching devices have `skipNodeOperations`, which their nodes do not support.
    NodeFeatureMissing,
    /// Too few of the matching devices are free on any one node.
    Exhausted {
        /// The DeviceClass.
        class: Str,
        /// The number of devices requested.
        requested: i64,
        /// The highest number of usable devices on one node.
        most_free: usize,
        /// The claims that hold matching devices.
        holders: Vec<NamespacedName>,
    },
}
