//! The edit language: every change that a user or a scenario makes to a sandbox.
//!
//! [`kubectl`] implements the edits of single objects, [`cluster`] those of several objects, and [`scheduler`]
//! those of the scheduler itself. [`parse`] reads the textual form.

pub(crate) mod apply;
mod apply_patch;
pub mod cluster;
pub mod command;
pub mod diff;
pub(crate) mod editable;
pub mod fields;
mod flags;
mod identity;
pub mod kubectl;
pub(crate) mod manifest;
pub mod merge_patch;
pub(crate) mod new_node;
mod node_selection;
mod outcome;
pub mod parse;
pub mod patch;
mod recreate;
mod replace;
mod restart;
pub mod rewrite;
mod rule;
mod rule_change;
pub mod scheduler;
mod target;

use std::fmt;

use schedscope_api::objects::Node;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_scheduler::config::Preset;

use crate::controllers::manager::ControllerKind;
use crate::faults::FaultChange;
pub use editable::{EditNote, EditableManifest};
pub use node_selection::NodeSelection;
pub use outcome::{ApplySummary, EditError, EditOutcome};
pub use rule_change::{RuleChange, command_words};
pub use target::EditTarget;

/// A change to a sandbox. `Display` formats it in the imperative, such as `drain node-1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Edit {
    /// Applies the objects of a manifest (pods, nodes, ...).
    Apply {
        /// Origin of the text, such as a file name.
        source: String,
        /// YAML or JSON.
        text: String,
    },
    /// Replaces an object or the configuration with an edited [`EditableManifest`], like `kubectl edit`.
    Replace {
        /// What was edited.
        target: EditTarget,
        /// The edited YAML.
        text: String,
    },
    /// Deletes a pod.
    DeletePod(NamespacedName),
    /// Deletes an object of another kind, such as a claim.
    Delete {
        /// The object's kind.
        kind: Kind,
        /// The object's namespace and name.
        key: NamespacedName,
    },
    /// Deletes a node and its pods.
    DeleteNode(Str),
    /// `kubectl cordon`.
    Cordon(Str),
    /// `kubectl uncordon`.
    Uncordon(Str),
    /// `kubectl taint`: `key=value:Effect` or `key:Effect`, with a trailing `-` to remove the taint.
    Taint {
        /// The node.
        node: Str,
        /// The taint.
        taint: String,
    },
    /// `kubectl drain --ignore-daemonsets --delete-emptydir-data`. Evictions respect PodDisruptionBudgets.
    Drain {
        /// The nodes. All are cordoned before a pod is evicted.
        nodes: NodeSelection,
        /// The treatment of pods without a controller.
        mode: DrainMode,
    },
    /// Deletes nodes and their pods. Pods with a controller are recreated.
    RemoveNode(NodeSelection),
    /// Upgrades nodes in turn. Each is first drained with `--force`.
    Upgrade {
        /// The nodes, in the order of their turns.
        nodes: NodeSelection,
        /// What happens to a drained node.
        strategy: UpgradeStrategy,
    },
    /// Adds healthy copies of an existing node, with their static and DaemonSet pods.
    AddNodes {
        /// The node to copy.
        like: Str,
        /// Number of nodes to add.
        count: usize,
    },
    /// Stops the kubelets of nodes. Without simulated controllers, the nodes are tainted as unreachable at once.
    NodeDown(NodeSelection),
    /// Restarts a node's kubelet.
    NodeUp(Str),
    /// `kubectl scale`.
    Scale {
        /// The workload to scale.
        workload: WorkloadSelector,
        /// Desired number of pods.
        replicas: usize,
    },
    /// `kubectl rollout restart`.
    RestartWorkload(WorkloadSelector),
    /// Deletes a workload with its pods.
    DeleteWorkload {
        /// The workload's kind.
        kind: WorkloadKind,
        /// The workload's namespace and name.
        key: NamespacedName,
    },
    /// Enables exactly the listed controllers: `all`, `none` or comma-separated names.
    SetControllers(String),
    /// Enables or disables one controller.
    SwitchController {
        /// The controller.
        controller: ControllerKind,
        /// Whether to enable it.
        is_enabled: bool,
    },
    /// Sets the weight of a Score plugin.
    Weight {
        /// Name of the plugin.
        plugin: Str,
        /// The new weight, at least 1.
        weight: i64,
    },
    /// Restarts the scheduler with a rule added, replaced or deleted.
    Rule(RuleChange),
    /// Restarts the scheduler with a new configuration.
    Configure {
        /// Origin of the text, such as a file name.
        source: String,
        /// A `KubeSchedulerConfiguration`, or a manifest that contains one.
        text: String,
    },
    /// Restarts the scheduler with a preset as the profile of `default-scheduler`.
    Preset(Preset),
    /// `kubectl label`: `key=value`, or `key-` to remove the label.
    Label {
        /// The node.
        node: Str,
        /// The label.
        label: String,
    },
    /// Allows a pod that is waiting at Permit, on behalf of every pending plugin.
    Allow(NamespacedName),
    /// Rejects a pod that is waiting at Permit, on behalf of the first pending plugin.
    Reject(NamespacedName),
    /// Selects a feasible node for the pod whose cycle is paused between Filter and Permit.
    SelectNode(NamespacedName, Str),
    /// Moves a pending pod to activeQ from wherever it is in the queue.
    Activate(NamespacedName),
    /// `kubectl rollout undo`.
    UndoRollout {
        /// The Deployment.
        deployment: NamespacedName,
        /// The name of the ReplicaSet of the revision to return to.
        replica_set: Str,
    },
    /// `kubectl patch`.
    Patch(Box<patch::Patch>),
    /// Evicts a pod if its PodDisruptionBudget allows it. The pod's controller replaces it.
    Evict(NamespacedName),
    /// Adds an empty copy of an existing node with other values for some labels.
    AddNode {
        /// The node to copy.
        like: Str,
        /// The labels to set.
        labels: Vec<(Str, Str)>,
    },
    /// Adds a node like this one, which need not exist, with its DaemonSet pods.
    Join(Box<Node>),
    /// Injects a fault into the scheduler's connection to the API, or clears the faults.
    Fault(FaultChange),
    /// Applies several edits in order, atomically.
    Batch {
        /// Description of the batch.
        description: String,
        /// The edits.
        edits: Vec<Self>,
    },
}

/// How a drain treats pods without a controller. A pod with a controller is always replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrainMode {
    /// Fails if a pod has no controller.
    Default,
    /// Also evicts pods without a controller (`--force`).
    Force,
}

/// How an upgrade renews a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpgradeStrategy {
    /// A copy replaces it, as in a managed pool. This many copies are added before their originals are drained.
    Surge(usize),
    /// It reboots and is uncordoned, as with kubeadm, kured and OpenShift.
    InPlace,
}

/// Identifies the workload to scale or restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkloadSelector {
    /// A workload of the simulated controllers.
    Simulated(WorkloadKind, NamespacedName),
    /// The pods of a controller that may not be in the sandbox. A Deployment is matched through its ReplicaSets.
    Owner {
        /// The controller's namespace. `None` matches any namespace, if the controller is unambiguous.
        namespace: Option<Str>,
        /// The controller's kind, such as `ReplicaSet`. Case-insensitive.
        kind: Str,
        /// The controller's name.
        name: Str,
    },
    /// The pods that match a label selector.
    Labels {
        /// The pods' namespace. `None` matches any namespace.
        namespace: Option<Str>,
        /// Required labels, such as `app=web`.
        pairs: Vec<(Str, Str)>,
    },
}

impl Edit {
    /// Describes the edit in the past tense, such as `drained node-1`.
    pub fn past_tense(&self) -> String {
        let (verb, arguments) = match self {
            Self::Weight { plugin, weight } => return format!("set {plugin} weight to {weight}"),
            Self::Rule(RuleChange::Set(rule)) => {
                return format!("set rule {} to {}", rule.name, rule.expression);
            }
            Self::Rule(RuleChange::Delete(name)) => return format!("deleted rule {name}"),
            Self::Taint { node, taint } if let Some(taint) = taint.strip_suffix('-') => {
                return format!("untainted {node} {taint}");
            }
            Self::Label { node, label } if let Some(label) = label.strip_suffix('-') => {
                return format!("unlabeled {node} {label}");
            }
            Self::NodeDown(node) => return format!("took {node} down"),
            Self::NodeUp(node) => return format!("brought {node} back"),
            Self::Fault(FaultChange::Inject(fault)) => return format!("injected the fault {fault}"),
            Self::Fault(FaultChange::Clear) => return "cleared the faults".to_owned(),
            Self::Batch { description, .. } => return description.clone(),
            _ => self.verb_and_arguments(),
        };

        match verb {
            "apply" => format!("applied {arguments}"),
            "roll back" => format!("rolled back {arguments}"),
            "preset" => format!("applied preset {arguments}"),
            "config" => format!("applied configuration {arguments}"),
            _ => format!("{}ed {arguments}", verb.trim_end_matches('e')),
        }
    }

    /// Like [`Self::past_tense`], for a recording that others will read: it has no directories.
    pub fn recorded_text(&self, outcome: &EditOutcome) -> String {
        let file_name = |path: &str| path.rsplit(['/', '\\']).next().unwrap_or_default().to_owned();

        match (self, outcome) {
            (Self::Apply { .. }, EditOutcome::Applied(summary)) => summary.without_notes().to_string(),
            (Self::Apply { source, .. }, _) => format!("applied {}", file_name(source)),
            (Self::Configure { source, .. }, _) => format!("applied configuration {}", file_name(source)),
            _ => self.past_tense(),
        }
    }

    fn verb_and_arguments(&self) -> (&'static str, String) {
        let object = |kind: &str, key: &NamespacedName| format!("{} {key}", kind.to_lowercase());
        match self {
            Self::Apply { source, .. } => ("apply", source.clone()),
            Self::Replace { target, .. } => ("edit", target.to_string()),
            Self::DeletePod(pod) => ("delete", format!("pod {pod}")),
            Self::Delete { kind, key } => ("delete", object(kind.as_str(), key)),
            Self::DeleteNode(node) => ("delete", format!("node {node}")),
            Self::Cordon(node) => ("cordon", node.to_string()),
            Self::Uncordon(node) => ("uncordon", node.to_string()),
            Self::Taint { node, taint } => ("taint", format!("{node} {taint}")),
            Self::Label { node, label } => ("label", format!("{node} {label}")),
            Self::Drain { nodes, .. } => ("drain", nodes.to_string()),
            Self::RemoveNode(node) => ("remove", node.to_string()),
            Self::Upgrade { nodes, strategy: UpgradeStrategy::Surge(surge) } => {
                ("upgrade", format!("{nodes} --surge {surge}"))
            }
            Self::Upgrade { nodes, strategy: UpgradeStrategy::InPlace } => {
                ("upgrade", format!("{nodes} --in-place"))
            }
            Self::AddNodes { like, count } => ("add", format!("{count} like {like}")),
            Self::NodeDown(node) => ("node", format!("{node} down")),
            Self::NodeUp(node) => ("node", format!("{node} up")),
            Self::Scale { workload, replicas } => ("scale", format!("{workload} to {replicas}")),
            Self::RestartWorkload(workload) => ("restart", workload.to_string()),
            Self::DeleteWorkload { kind, key } => ("delete", object(kind.as_str(), key)),
            Self::SetControllers(list) if list == "none" => ("switch", "the controllers off".to_owned()),
            Self::SetControllers(_) => ("start", "the controllers".to_owned()),
            Self::SwitchController { controller, is_enabled } => {
                ("switch", format!("{controller} {}", on_or_off(*is_enabled)))
            }
            Self::Weight { plugin, weight } => ("weight", format!("{plugin}={weight}")),
            Self::Rule(change) => ("rule", change.to_string()),
            Self::Configure { source, .. } => ("config", source.clone()),
            Self::Preset(preset) => ("preset", preset.to_string()),
            Self::Allow(pod) => ("allow", pod.to_string()),
            Self::SelectNode(pod, node) => ("pick", format!("{node} for {pod}")),
            Self::Reject(pod) => ("reject", pod.to_string()),
            Self::Activate(pod) => ("activate", pod.to_string()),
            Self::UndoRollout { deployment, .. } => ("roll back", object("Deployment", deployment)),
            Self::Patch(patch) => ("patch", object(patch.target.as_str(), &patch.key)),
            Self::Evict(pod) => ("evict", format!("pod {pod}")),
            Self::Join(like) => ("add", format!("1 like {}", like.name())),
            Self::AddNode { like, .. } => ("add", format!("1 like {like}")),
            Self::Fault(change) => ("fault", change.to_string()),
            Self::Batch { description, .. } => ("", description.clone()),
        }
    }
}

impl fmt::Display for Edit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.verb_and_arguments() {
            ("", description) => f.write_str(&description),
            (verb, arguments) => write!(f, "{verb} {arguments}"),
        }
    }
}

impl fmt::Display for WorkloadSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (text, namespace) = match self {
            Self::Simulated(kind, key) => return write!(f, "{} {key}", kind.as_str().to_lowercase()),
            Self::Owner { namespace, kind, name } => (format!("{}/{name}", kind.to_lowercase()), namespace),
            Self::Labels { namespace, pairs } => {
                let pairs: Vec<String> = pairs.iter().map(|(key, value)| format!("{key}={value}")).collect();
                (pairs.join(","), namespace)
            }
        };
        match namespace {
            Some(namespace) => write!(f, "{text} in {namespace}"),
            None => f.write_str(&text),
        }
    }
}

const fn on_or_off(is_enabled: bool) -> &'static str {
    if is_enabled { "on" } else { "off" }
}
