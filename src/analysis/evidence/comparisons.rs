//! Compares a pod with the other object in its story: the holder of its volume, or its node.

use std::fmt::{self, Display, Formatter};

use schedscope_api::node_selector::NodeRequirement;
use schedscope_api::objects::{Node, Pod, Taint};
use schedscope_api::startup::StartupError;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::plugins::helper::taints::untolerated;

use crate::causes::{Cause, HolderRole, OutsideCause, VolumeInUse};
use crate::cluster::ClusterState;

const OS: &str = "kubernetes.io/os";
const ARCHITECTURE: &str = "kubernetes.io/arch";

/// A pod of another workload that has the ReadWriteOnce volume of a pod, and what that pod lacks to join it.
/// `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeHolder {
    /// The holder.
    pub pod: NamespacedName,
    /// The entries of its `nodeSelector` that the waiting pod does not have.
    pub node_selector: Vec<(Str, Str)>,
    /// The taints of its node that the waiting pod does not tolerate.
    pub taints: Vec<Taint>,
}

impl VolumeHolder {
    pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod, cause: &Cause) -> Option<Self> {
        let Cause::Outside(OutsideCause::VolumeInUse(VolumeInUse {
            holder: Some(key),
            holder_is: HolderRole::Other,
            is_node_lost: false,
            node,
            ..
        })) = cause
        else {
            return None;
        };
        let holder = cluster.objects().pods.get(key)?;
        let node = cluster.objects().node(node)?;

        let lacking =
            holder.spec.node_selector.iter().filter(|(key, _)| !pod.spec.node_selector.contains_key(*key));
        Some(Self {
            pod: key.clone(),
            node_selector: lacking.map(|(key, value)| (key.clone(), value.clone())).collect(),
            taints: untolerated(&node.spec.taints, &pod.spec.tolerations, true).cloned().collect(),
        })
    }
}

impl Display for VolumeHolder {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("Both pods can use the volume only on the same node")?;

        let selectors =
            self.node_selector.iter().map(|(key, value)| format!("the nodeSelector {key}={value}"));
        let tolerations = self.taints.iter().map(|taint| format!("a toleration for {taint}"));
        let lacking: Vec<String> = selectors.chain(tolerations).collect();
        if lacking.is_empty() {
            return Ok(());
        }
        write!(f, ". Compared with {}, this pod lacks {}", self.pod.name, lacking.join(" and "))
    }
}

/// The platform of a node on which an image cannot be pulled, if the pod does not ask for that platform.
/// `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodePlatform {
    /// The pod's node.
    pub node: Str,
    /// Its operating system and architecture, such as `windows/amd64`.
    pub platform: String,
    /// The label, as `key=value`, of other nodes whose platform differs.
    pub alternative: Option<String>,
}

impl NodePlatform {
    pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod, cause: &Cause) -> Option<Self> {
        let Cause::Outside(OutsideCause::Image { container, .. }) = cause else { return None };
        let node = cluster.objects().node(&pod.spec.node_name)?;
        let os = node.label(OS)?;

        // Few images have a variant for another operating system, so that explains an unrecognized error too.
        let key = match container.error {
            Some(StartupError::PlatformMismatch) if os == "linux" => ARCHITECTURE,
            Some(StartupError::PlatformMismatch) | None if os != "linux" => OS,
            _ => return None,
        };
        let is_selected = NodeRequirement::of_pod(pod).any(|it| it.declared.key == key);
        if is_selected && container.error.is_none() {
            return None;
        }

        let differs = |other: &Node| other.label(key) != node.label(key) && other.label(OS) == Some("linux");
        let other = cluster.objects().nodes.values().find(|other| differs(other));
        Some(Self {
            node: node.name().clone(),
            platform: node.label(ARCHITECTURE).map_or_else(|| os.to_owned(), |it| format!("{os}/{it}")),
            alternative: other.and_then(|it| it.label(key)).map(|value| format!("{key}={value}")),
        })
    }
}

impl Display for NodePlatform {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Its node {} is {}", self.node, self.platform)?;
        self.alternative.iter().try_for_each(|label| write!(f, ", and other nodes have {label}"))
    }
}
