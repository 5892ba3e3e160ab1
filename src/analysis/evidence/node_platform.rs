//! Compares the platform of a pod's node with what the pod selects, if its image cannot be pulled there.

use std::fmt::{self, Display, Formatter};

use schedscope_api::Str;
use schedscope_api::node_selector::NodeRequirement;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::startup::StartupError;

use crate::causes::{Cause, OutsideCause};
use crate::cluster::ClusterState;

const OS: &str = "kubernetes.io/os";
const ARCHITECTURE: &str = "kubernetes.io/arch";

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
