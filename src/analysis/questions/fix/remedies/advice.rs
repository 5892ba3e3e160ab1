//! Remarks on a change, and alternatives to it, that no simulation can verify.

use std::fmt;

use schedscope_api::Str;
use schedscope_scheduler::framework::resource::names::{EPHEMERAL_STORAGE, MEMORY};

use crate::causes::{VolumeLocation, WorkloadName};
use crate::fix::profile_edit::ProfileEdit;
use crate::wording::{Scale, listed};

/// Maximum number of names in one sentence.
const MAX_NAMES: usize = 3;

/// A recommendation that is not verified by simulation. `Display` gives full sentences, which are not sanitized.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Advice {
    /// A well-known taint must stay until its owner removes it.
    Taint {
        /// The taint's key.
        key: Str,
        /// What the taint means and who removes it, as clauses, unless the report has them elsewhere.
        reasons: Vec<&'static str>,
    },
    /// A preference becomes a requirement.
    HardRule,
    /// The scheduler's configuration changes.
    ProfileChange,
    /// The default spreading is turned off.
    LessSpread,
    /// This change removes the cause of a placement, but no restart of the pods can be simulated.
    EditProfile(ProfileEdit),
    /// A term of this workload works against a placement.
    ForeignTerm(WorkloadName),
    /// An extender hides the pods of the nodes from the Score plugins.
    NodeCacheCapable,
    /// The sample of nodes lacks the right ones.
    ScoreAllNodes,
    /// The right nodes do not exist or reject the pods.
    ProvideNodes,
    /// A rule selects no pod or no node.
    CorrectRule,
    /// Two rules of the pods cannot both be met.
    ChooseRule,
    /// The pods would get better nodes now.
    Descheduler,
    /// The simulated scheduler does not place the pods as the real one did.
    NotReproduced,
    /// The cluster has only control plane nodes.
    NoWorkers,
    /// The nodes with this taint key are reserved for other workloads.
    ReservedNodes(Str),
    /// The pod would run on spot nodes.
    SpotNodes,
    /// The limit of a pool may be intended.
    LimitCapsCost,
    /// A change of a NodePool's template replaces its nodes.
    NodesDrift,
    /// A wider requirement applies to all pods of the pool.
    SharedPool,
    /// A cordon may be intentional.
    ConfirmUncordon,
    /// The change lets all workloads run on a control plane node.
    OpensControlPlane,
    /// The label may not be true of this node.
    ConfirmLabel(Str),
    /// This existing name is similar to the requested one, but may denote something else.
    SimilarName(Str),
    /// The pod needs a node with a label.
    NodeWithLabel {
        /// The label, as `key=value` or `key`.
        label: String,
        /// Whether the label states what or where a node is.
        is_fact: bool,
    },
    /// The pod needs a larger node. Amounts are in the scheduler's units.
    LargerNode {
        /// The resource.
        resource: Str,
        /// The pod's request.
        requested: i64,
        /// What DaemonSet and static pods request on each node.
        daemon_overhead: i64,
    },
    /// The largest request is that of an injected container.
    #[strum(serialize = "injected-container")]
    Injected {
        /// The container.
        container: Str,
        /// The resource.
        resource: Str,
        /// The pod annotation that sets the request, if the injector is well known.
        annotation: Option<&'static str>,
    },
    /// Most of the request for this resource is the overhead of a RuntimeClass.
    Overhead(Str),
    /// The request for this resource is a copy of the limit.
    RequestFromLimit(Str),
    /// The memory limit equals the request, and is lowered with it.
    LowerMemoryLimit,
    /// The memory request is lowered, and the container may still use more.
    LowerMemoryRequest,
    /// The pods get this priority.
    Preempts(i32),
    /// These other workloads also select the new label.
    LabelAttracts(Vec<WorkloadName>),
    /// This virtual node cannot run DaemonSet pods.
    VirtualNode(Str),
    /// A priority class would make the DaemonSet preempt a pod of this workload, which then stays Pending.
    PreemptionVictim(WorkloadName),
    /// The DaemonSet may support Windows.
    WindowsNodes,
    /// Some nodes would lack the DaemonSet's pod: those of this instance type, if one is given.
    NodesWithoutDaemon(Option<Str>),
    /// The pod needs a node with a new value of this topology key.
    NewDomain(Str),
    /// This workload may or may not be left over.
    Leftover(WorkloadName),
    /// A StatefulSet may need its replicas for a quorum.
    Quorum,
    /// A volume is only accessible in one zone.
    ZonalVolume {
        /// The PersistentVolume.
        volume: Str,
        /// The zone.
        zone: Str,
    },
    /// A volume is only accessible from nodes that are missing or unusable.
    LocalVolume(VolumeLocation),
    /// This StorageClass is not the one that the claim named.
    OtherClass(Str),
    /// The workload may depend on this scheduler.
    SchedulerFeatures(Str),
}

impl Advice {
    /// Returns the stable code that identifies the kind of advice in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::HardRule => {
                "A pod then stays Pending where it cannot follow the rule, for example during an outage."
            }
            Self::ProfileChange => {
                "This applies to every pod of the profile. A managed control plane needs a second scheduler for it."
            }
            Self::LessSpread => "Replicas without rules of their own may then share a node.",
            Self::EditProfile(edit) => {
                return write!(f, "In the scheduler's profile, {edit}. This affects only new pods.");
            }
            Self::ForeignTerm(workload) => {
                return write!(
                    f,
                    "Narrow the selector or lower the weight of the term in {workload}, if it is not meant for these pods."
                );
            }
            Self::NodeCacheCapable => {
                "Set nodeCacheCapable: true for the extender. It must then accept and return NodeNames."
            }
            Self::ScoreAllNodes => {
                "Raise percentageOfNodesToScore in the profile. Each scheduling cycle then takes longer."
            }
            Self::ProvideNodes => {
                "The pods can move only once a suitable node accepts them. Provide one, then replace the pods."
            }
            Self::CorrectRule => {
                "Correct the rule, or add the labels that it refers to. Then replace the pods."
            }
            Self::NotReproduced => {
                "No fix can be verified, because the simulation does not place the pods as the cluster did. Check the \
                 scheduler's extenders and its configuration, which --config passes. A restart may change nothing."
            }
            Self::ChooseRule => {
                "Decide which rule matters more, and remove the other, or add nodes that satisfy both. The weight of a \
                 term does not decide between kinds of rules, because each plugin normalizes its own scores."
            }
            Self::Descheduler => {
                "Only a new pod is scheduled. If this recurs, the descheduler can evict misplaced pods regularly."
            }
            Self::Taint { key, reasons } => {
                let colon = if reasons.is_empty() { "" } else { ": " };
                &format!("Tolerating or removing the taint {key} is not a fix{colon}{}.", reasons.join("; "))
            }
            Self::NoWorkers => {
                "The cluster has only control plane nodes. In production, add worker nodes and keep the taint."
            }
            Self::ReservedNodes(key) => &format!(
                "The taint {key} reserves these nodes for other workloads, and nothing in the pod selects them. \
                 Confirm with their owner, or add nodes without the taint."
            ),
            Self::LimitCapsCost => "The limit caps the pool's cost, so confirm the increase with its owner.",
            Self::NodesDrift => {
                "Karpenter then replaces all nodes of the pool as drifted. A separate NodePool with the label avoids that."
            }
            Self::SharedPool => "Other pods of the pool may then get such nodes too.",
            Self::SpotNodes => {
                "Spot nodes can be reclaimed at short notice. The workload must tolerate that."
            }
            Self::ConfirmUncordon => "Confirm first that the maintenance or drain of the node has finished.",
            Self::OpensControlPlane => {
                "This opens a control plane node to all workloads, which can then starve the API server and etcd. \
                 Prefer to add worker nodes."
            }
            Self::ConfirmLabel(node) => &format!(
                "Confirm that the label is true of {node}. Also set it on the node pool, or a replacement of \
                 the node will lack it."
            ),
            Self::SimilarName(name) => {
                &format!("{name} is only similar to the requested name. Confirm that it was meant.")
            }
            Self::NodeWithLabel { label, is_fact: true } => &format!(
                "The pod needs a node with {label}. The label describes the node, so relabeling another node is \
                 not a fix. Add such a node, or change the selector if the workload supports the existing ones."
            ),
            Self::NodeWithLabel { label, is_fact: false } => &format!(
                "If a node pool should provide {label}, create it or check why it does not scale up from zero."
            ),
            Self::LargerNode { resource, requested, daemon_overhead } => {
                let needed = round_up(resource, requested.saturating_add(*daemon_overhead));
                let scale = Scale::of(resource, &[needed]);
                let needed = scale.show_at_least(needed);
                let parts = match *daemon_overhead {
                    0 => String::new(),
                    overhead => format!(
                        " ({} for the pod, {} for DaemonSet and static pods)",
                        scale.show(*requested),
                        scale.show(overhead)
                    ),
                };
                &format!(
                    "To keep the request, add a larger node with at least {needed} allocatable {resource}{parts}. \
                     More nodes of the existing sizes do not help."
                )
            }
            Self::Injected { container, resource, annotation } => {
                let setting = match annotation {
                    Some(annotation) => format!("with the annotation {annotation} on the pod template"),
                    None => String::from("in the configuration of the webhook that adds it"),
                };
                &format!(
                    "The container {container} is an injected sidecar and is not in the template. Lower its \
                     {resource} request {setting}."
                )
            }
            Self::Overhead(resource) => {
                &format!("Most of the {resource} request is overhead, which the pod's RuntimeClass sets.")
            }
            Self::RequestFromLimit(resource) => &format!(
                "The template sets only a {resource} limit, which the API server copies to the request."
            ),
            Self::LowerMemoryLimit => {
                "The memory limit is lowered with the request. The container is OOM-killed if it uses more."
            }
            Self::LowerMemoryRequest => {
                "If the container uses more memory than it requests, its pod is among the first to be evicted or \
                 OOM-killed when the node runs short."
            }
            Self::Preempts(priority) => &format!(
                "From then on, these pods can preempt any pod with a priority below {priority}, on every node."
            ),
            Self::LabelAttracts(others) => &format!(
                "The pods of {} also select this label, and can then run there too.",
                workloads(others)
            ),
            Self::VirtualNode(node) => &format!(
                "{node} is a virtual node, which cannot run DaemonSet pods. Keep the DaemonSet off such nodes, \
                 and run the agent as a sidecar of the pods that need it."
            ),
            Self::PreemptionVictim(victim) => &format!(
                "A priority class would schedule the pod, but take down a pod of {victim} in {}, which no other \
                 node can run. Make room for that pod first.",
                victim.key.namespace
            ),
            Self::WindowsNodes => "This applies unless the DaemonSet's images also support Windows.",
            Self::NodesWithoutDaemon(Some(instance_type)) => {
                &format!("All {instance_type} nodes then run without this DaemonSet.")
            }
            Self::NodesWithoutDaemon(None) => "The other nodes then run without this DaemonSet.",
            Self::NewDomain(key) => &format!("To keep the rule, add a node with a new value of {key}."),
            Self::Leftover(workload) => &format!(
                "Do this only if {workload}, which runs the same images, is left over and serves nothing. Then also \
                 remove it from whatever created it."
            ),
            Self::Quorum => "Confirm that the application keeps its quorum and its data with fewer replicas.",
            Self::ZonalVolume { volume, zone } => &format!(
                "The volume {volume} cannot leave {zone}. If the pod cannot have a node there, restore a snapshot \
                 of the volume in another zone. Deleting the claim loses its data."
            ),
            Self::LocalVolume(volume) => &format!(
                "The volume {} is only accessible from nodes with {}={}. Restore such a node. If it is gone for \
                 good, delete the claim {} and the pod to start with an empty volume, which loses the data.",
                volume.volume,
                volume.key,
                volume.values.join(","),
                volume.claim.name
            ),
            Self::OtherClass(class) => &format!(
                "Confirm that the StorageClass {class} has the performance and access modes that the workload needs."
            ),
            Self::SchedulerFeatures(name) => {
                &format!("The workload loses what {name} provides, such as gang scheduling or queues.")
            }
        };

        f.write_str(text)
    }
}

/// Rounds memory and storage above 1Gi up to whole Gi, as node sizes are given.
fn round_up(resource: &str, amount: i64) -> i64 {
    const GI: i64 = 1 << 30;
    if [MEMORY, EPHEMERAL_STORAGE].contains(&resource) && amount > GI {
        amount.saturating_add(GI - 1) / GI * GI
    } else {
        amount
    }
}

fn workloads(names: &[WorkloadName]) -> String {
    listed(&names.iter().map(ToString::to_string).collect::<Vec<_>>(), MAX_NAMES)
}
