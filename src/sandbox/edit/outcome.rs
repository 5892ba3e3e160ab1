//! The results of edits. Where kubectl has the same operation, `Display` prints kubectl's message.

use std::collections::BTreeMap;
use std::fmt;

use schedscope_api::manifest::ManifestErrors;
use schedscope_api::summary::counted;
use schedscope_api::time::go_duration;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_scheduler::ReconfigureError;
use schedscope_scheduler::config::{AddProfileError, ImportError, RuleError};
use schedscope_scheduler::node_choice::NodeRefusal;

use super::target::EditTarget;
use super::{UpgradeStrategy, WorkloadSelector, on_or_off};
use crate::controllers::manager::{ControllerKind, ControllerSettings, UnknownController};
use crate::faults::Fault;
use crate::store::{ApiError, Applied};

/// Maximum plugin weight, chosen so that total scores cannot overflow.
pub(super) const MAX_WEIGHT: i64 = 1_000_000;
const MAX_LISTED_OBJECTS: usize = 4;

/// The result of a successful edit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EditOutcome {
    /// A manifest was applied.
    Applied(ApplySummary),
    /// An object was updated: its kind, its name, and the operation that kubectl prints, such as `cordoned`.
    Updated(&'static str, Str, &'static str),
    /// A workload such as `deployment/web` was updated, with the operation that kubectl prints.
    WorkloadUpdated(String, &'static str),
    /// An edited text describes the object as it is.
    Unchanged,
    /// The pod was deleted or is terminating.
    PodDeleted(NamespacedName),
    /// The mirror of a static pod was deleted, which does not stop the pod.
    MirrorRecreated(NamespacedName),
    /// The object with this kind and name was deleted.
    Deleted(&'static str, Str),
    /// The object with this kind and name is waiting for its finalizers.
    Terminating(&'static str, Str),
    /// A node was deleted.
    NodeDeleted {
        /// The node.
        node: Str,
        /// Number of pods that it had.
        pods: usize,
        /// Delay until pod garbage collection deletes them. `None` if they were deleted with the node.
        collected_in: Option<Duration>,
    },
    /// This many copies of the node were added.
    NodesAdded(usize, Str),
    /// The node's kubelet stopped. The node becomes unreachable after the duration, or never if it is `None`.
    NodeDown(Str, Option<Duration>),
    /// The node's kubelet restarted.
    NodeUp(Str),
    /// The pods of a workload that is not simulated were scaled from the first count to the second.
    PodsScaled(WorkloadSelector, usize, usize),
    /// The node was cordoned, and this many pods are being evicted.
    DrainStarted(Str, usize),
    /// The upgrade of this many nodes has started, with this time between drains.
    UpgradeStarted(usize, UpgradeStrategy, Duration),
    /// A node was drained as far as its budgets allow, in a sandbox without simulated controllers.
    Drained {
        /// The node.
        node: Str,
        /// Number of evicted pods that are recreated.
        recreated: usize,
        /// Number of evicted pods without a controller.
        lost: usize,
        /// Number of pods that a PodDisruptionBudget blocks.
        blocked: usize,
    },
    /// The simulated controllers run with these settings.
    ControllersSet(ControllerSettings),
    /// The controller was enabled (`true`) or disabled.
    ControllerSwitched(ControllerKind, bool),
    /// The controller was already enabled (`true`) or disabled.
    ControllerUnchanged(ControllerKind, bool),
    /// The plugin's weight changed from the first value to the second.
    WeightChanged(Str, i64, i64),
    /// The plugin already had this weight.
    WeightUnchanged(Str, i64),
    /// The scheduler restarted after this operation, such as `added`, on the rule with this name.
    RuleChanged(String, &'static str),
    /// The scheduler restarted with a new configuration.
    Configured {
        /// Origin of the configuration, such as a file name.
        source: String,
        /// The configuration's warnings, and how it was converted.
        warnings: Option<String>,
    },
    /// The waiting pod was allowed on behalf of these plugins.
    Allowed(NamespacedName, Vec<String>),
    /// The waiting pod was rejected on behalf of this plugin.
    Rejected(NamespacedName, String),
    /// The cycle of the pod continues with this node.
    NodeSelected(NamespacedName, Str),
    /// The pod was moved to activeQ.
    Activated(NamespacedName),
    /// A fault was injected.
    FaultInjected {
        /// The fault.
        fault: Fault,
        /// Whether the fault is for a pod that does not exist yet.
        is_pod_missing: bool,
    },
    /// All faults were removed.
    FaultsCleared {
        /// Whether there were any.
        was_active: bool,
    },
    /// All edits of the batch with this description were applied.
    Batch(String),
}

impl fmt::Display for EditOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Applied(summary) => summary.fmt(f),
            Self::Updated(kind, name, operation) => write!(f, "{}/{name} {operation}", kind.to_lowercase()),
            Self::WorkloadUpdated(workload, operation) => write!(f, "{workload} {operation}"),
            Self::Unchanged => f.write_str("no changes made"),
            Self::PodDeleted(key) => write!(f, "pod {:?} deleted from {} namespace", key.name, key.namespace),
            Self::MirrorRecreated(key) => write!(f, "mirror pod {key} deleted and recreated"),
            Self::Deleted(kind, name) => write!(f, "{} {name:?} deleted", kind.to_lowercase()),
            Self::Terminating(kind, name) => write!(f, "{} {name:?} is being deleted", kind.to_lowercase()),
            Self::NodeDeleted { node, pods: 0, .. } => write!(f, "node {node:?} deleted"),
            Self::NodeDeleted { node, pods, collected_in } => {
                let pods = if *pods == 1 { "its pod".to_owned() } else { format!("its {pods} pods") };
                write!(f, "node {node:?} deleted")?;
                match collected_in {
                    Some(delay) => {
                        write!(f, "; pod garbage collection deletes {pods} in {}s", delay.as_secs())
                    }
                    None => write!(f, ", with {pods}"),
                }
            }
            Self::NodesAdded(1, like) => write!(f, "1 node like {like} added"),
            Self::NodesAdded(count, like) => write!(f, "{count} nodes like {like} added"),
            Self::NodeDown(node, Some(grace)) => {
                write!(f, "node {node} is down; the cluster will notice in {}", go_duration(*grace))
            }
            Self::NodeDown(node, None) => {
                write!(f, "node {node} is down; this has no effect, because the nodes controller is disabled")
            }
            Self::NodeUp(node) => write!(f, "node {node} is back"),
            Self::PodsScaled(workload, from, to) => write!(f, "{workload} scaled from {from} to {to} pods"),
            Self::UpgradeStarted(nodes, UpgradeStrategy::InPlace, interval) => {
                write!(
                    f,
                    "rebooting {} in turn, with {}s between drains",
                    counted(*nodes, "node"),
                    interval.as_secs()
                )
            }
            Self::UpgradeStarted(nodes, UpgradeStrategy::Surge(surge), interval) => {
                write!(
                    f,
                    "replacing {} in turn, with a surge of {surge} and {}s between drains",
                    counted(*nodes, "node"),
                    interval.as_secs()
                )
            }
            Self::DrainStarted(node, 0) => {
                write!(f, "node/{node} cordoned and drained: it has no pods to evict")
            }
            Self::DrainStarted(node, pods) => {
                write!(f, "node/{node} cordoned; evicting {} as budgets allow", counted(*pods, "pod"))
            }
            Self::Drained { node, recreated, lost, blocked } => {
                match *blocked {
                    0 => write!(f, "node/{node} drained: ")?,
                    n => write!(
                        f,
                        "node/{node} is being drained: budgets hold back {} for now, ",
                        counted(n, "eviction")
                    )?,
                }
                write!(f, "{} recreated", counted(*recreated, "pod"))?;
                if *lost > 0 { write!(f, ", {lost} without a controller lost") } else { Ok(()) }
            }
            Self::ControllersSet(settings) => {
                let state =
                    |kind: &ControllerKind| format!("{kind} {}", on_or_off(settings.is_enabled(*kind)));
                let states: Vec<String> = ControllerKind::ALL.iter().map(state).collect();
                write!(f, "controllers started: {}", states.join(", "))
            }
            Self::ControllerSwitched(kind, is_on) => write!(f, "{kind} is {}", on_or_off(*is_on)),
            Self::ControllerUnchanged(kind, is_on) => write!(f, "{kind} is already {}", on_or_off(*is_on)),
            Self::WeightChanged(plugin, from, 0) => {
                write!(f, "the score of {plugin} is disabled (its weight was {from})")
            }
            Self::WeightChanged(plugin, from, to) => write!(f, "{plugin} now has weight {to} (was {from})"),
            Self::WeightUnchanged(plugin, weight) => write!(f, "{plugin} already has weight {weight}"),
            Self::RuleChanged(name, operation) => write!(f, "rule {name} {operation}, scheduler restarted"),
            Self::Configured { source, warnings } => {
                write!(f, "scheduler restarted with {source}")?;
                warnings.iter().try_for_each(|warnings| write!(f, "; {warnings}"))
            }
            Self::Allowed(pod, plugins) => {
                write!(f, "pod {pod} was allowed on behalf of {}", plugins.join(", "))
            }
            Self::Rejected(pod, plugin) => write!(f, "pod {pod} was rejected on behalf of {plugin}"),
            Self::NodeSelected(pod, node) => write!(f, "the cycle of {pod} continues with node {node}"),
            Self::Activated(pod) => write!(f, "pod {pod} activated"),
            Self::FaultInjected { fault, is_pod_missing } => {
                let note = if *is_pod_missing { " (that pod does not exist yet)" } else { "" };
                write!(f, "fault injected: {}{note}", fault.description())
            }
            Self::FaultsCleared { was_active: true } => f.write_str("faults cleared"),
            Self::FaultsCleared { was_active: false } => f.write_str("no faults are active"),
            Self::Batch(description) => f.write_str(description),
        }
    }
}

/// The results of applying a manifest: the first few by name, and the number of each result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplySummary {
    first: Vec<String>,
    counts: BTreeMap<&'static str, usize>,
    not_simulated: BTreeMap<String, usize>,
    notes: Vec<String>,
}

impl ApplySummary {
    pub(crate) fn with_omissions(self, not_simulated: BTreeMap<String, usize>, notes: Vec<String>) -> Self {
        Self { not_simulated, notes, ..self }
    }

    /// Returns the summary without the lines that may quote the manifest or its path.
    pub(crate) fn without_notes(&self) -> Self {
        Self { notes: Vec::new(), ..self.clone() }
    }

    /// Returns the number of objects that may create pods and were not applied, by `apiVersion/kind`.
    pub const fn not_simulated(&self) -> &BTreeMap<String, usize> {
        &self.not_simulated
    }

    /// Returns one line for each kind of thing in the manifest that had no effect.
    pub fn omissions(&self) -> Vec<String> {
        let kinds: Vec<String> = self.not_simulated.iter().map(|(kind, n)| format!("{kind} ({n})")).collect();
        let line = format!("not simulated, so their pods are missing: {}", kinds.join(", "));
        (!kinds.is_empty()).then_some(line).into_iter().chain(self.notes.iter().cloned()).collect()
    }

    pub(crate) fn add(&mut self, object: &str, result: Applied) {
        self.count(result.as_str(), format!("{object} {}", result.as_str()));
    }

    pub(crate) fn add_forbidden(&mut self, error: &ApiError) {
        self.count("forbidden", error.to_string());
    }

    fn count(&mut self, result: &'static str, text: String) {
        *self.counts.entry(result).or_default() += 1;
        if self.first.len() < MAX_LISTED_OBJECTS {
            self.first.push(text);
        }
    }
}

impl fmt::Display for ApplySummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&if self.first.is_empty() {
            "nothing applied".to_owned()
        } else {
            self.first.join(", ")
        })?;
        let n_more = self.counts.values().sum::<usize>() - self.first.len();
        if n_more > 0 {
            let counts: Vec<String> = self.counts.iter().map(|(result, n)| format!("{n} {result}")).collect();
            write!(f, " and {n_more} more; in total {}", counts.join(", "))?;
        }
        self.omissions().iter().try_for_each(|line| write!(f, "; {line}"))
    }
}

/// The reason why an edit failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The API rejected the write.
    #[error(transparent)]
    Api(#[from] ApiError),
    /// The manifest is invalid.
    #[error(transparent)]
    Manifest(#[from] ManifestErrors),
    /// A patch does not apply to its object, for this reason.
    #[error("invalid patch: {0}")]
    InvalidPatch(String),
    /// An edited text does not contain exactly the object that was opened.
    #[error(
        "the file must contain only {0}: its kind, name and namespace cannot change (:apply FILE adds objects)"
    )]
    IdentityChanged(EditTarget),
    /// The scheduler cannot restart with its own configuration.
    #[error(
        "the configuration cannot be edited while its extenders are called: start a session without --allow-extenders"
    )]
    ConfigurationHasExtenders,
    /// An object cannot be written as YAML, for this reason.
    #[error("cannot write the object as YAML: {0}")]
    NotSerializable(String),
    /// An eviction was rejected.
    #[error(transparent)]
    Eviction(#[from] crate::store::eviction::EvictionError),
    /// The manifest from this source has no object of a supported kind.
    #[error("no supported objects in {0}")]
    NoObjects(String),
    /// The text is not a valid label or taint key.
    #[error("{0:?} is not a key such as tier or example.com/tier")]
    InvalidKey(String),
    /// The text is not a valid label or taint value.
    #[error("{0:?} is not a value: up to 63 letters, digits, -, _ and .")]
    InvalidValue(String),
    /// The text neither sets nor removes a label.
    #[error("{0:?} is neither key=value nor key-")]
    InvalidLabel(String),
    /// The text is not a taint effect.
    #[error("invalid taint effect: {0:?} is not one of NoSchedule, PreferNoSchedule, NoExecute")]
    InvalidTaintEffect(String),
    /// The taint to add has no effect.
    #[error("invalid taint spec: {0}, the effect is missing")]
    MissingTaintEffect(String),
    /// The node does not have the taint to remove.
    #[error("taint {0:?} not found")]
    TaintNotFound(String),
    /// The number of nodes to add is zero.
    #[error("the number of nodes to add must be at least 1")]
    NoNodesToAdd,
    /// A drain or an upgrade cannot start.
    #[error("an upgrade cannot run at the same time as a drain or another upgrade")]
    ConcurrentUpgrade,
    /// This node was uncordoned while an upgrade drained it.
    #[error("node {0} was uncordoned before it was drained")]
    DrainInterrupted(Str),
    /// The node's kubelet is already stopped.
    #[error("node {0} is already down; `:fault up {0}` brings it back")]
    NodeAlreadyDown(Str),
    /// The node's kubelet is running.
    #[error("node {0} is not down")]
    NodeNotDown(Str),
    /// The label selector of a drain matches no node.
    #[error("no node matches the selector; list the labels with: kubectl get nodes --show-labels")]
    NoNodeSelected,
    /// The drain of the node is not forced, and these pods have no controller.
    #[error("cannot drain {0}: these pods have no controller: {pods}; `:drain {0} --force` deletes them", pods = first_three(.1))]
    UnmanagedPods(Str, Vec<NamespacedName>),
    /// The selector matches no pod.
    #[error("{0} has no pod to use as a template")]
    NoTemplatePod(WorkloadSelector),
    /// The selector matches pods in several namespaces.
    #[error("{0} exists in several namespaces: specify one")]
    AmbiguousWorkload(WorkloadSelector),
    /// No workload has this kind and name.
    #[error("{0} not found")]
    UnknownWorkload(WorkloadSelector),
    /// The kind has no replica count.
    #[error("a {0} cannot be scaled")]
    NotScalable(WorkloadKind),
    /// The kind has no rollouts.
    #[error("a {0} does not support rollouts")]
    NoRollouts(WorkloadKind),
    /// The sandbox was created without controllers.
    #[error("this sandbox has no controllers")]
    NoControllers,
    /// The edit requires the optional controllers, which have not been started.
    #[error("controllers are not running in this sandbox; start them with `:controllers on`")]
    ControllersNotRunning,
    /// The list of controllers is invalid.
    #[error(transparent)]
    UnknownController(#[from] UnknownController),
    /// The plugin weight is out of range.
    #[error("invalid weight {0}: expected a number from 0 to {max}", max = MAX_WEIGHT)]
    InvalidWeight(i64),
    /// The plugin is not one of these Score plugins.
    #[error("{0:?} is not a Score plugin; Score plugins are {names}", names = .1.join(", "))]
    NotScorePlugin(Str, Vec<&'static str>),
    /// The rule with this name is invalid.
    #[error("rule {0}: {1}")]
    InvalidRule(String, RuleError),
    /// No rule has this name.
    #[error("there is no rule {0:?}; `:rule` lists the rules")]
    RuleNotFound(String),
    /// The scheduler rejected the configuration.
    #[error(transparent)]
    Configuration(#[from] ReconfigureError),
    /// The configuration cannot be read.
    #[error(transparent)]
    Import(#[from] ImportError),
    /// The configuration cannot run together with a preset.
    #[error(transparent)]
    Profile(#[from] AddProfileError),
    /// The configuration's recorded form would parse to a different one.
    #[error("the configuration cannot be serialized without loss")]
    LossyConfiguration,
    /// The pod is not waiting at Permit.
    #[error("pod {0} is not waiting at Permit: there is nothing to allow or reject")]
    NotWaiting(NamespacedName),
    /// The node cannot be selected in the current cycle.
    #[error(transparent)]
    NodeRefused(#[from] NodeRefusal),
    /// The pod is not pending.
    #[error("pod {0} is not in the queue")]
    NotQueued(NamespacedName),
}

fn first_three(pods: &[NamespacedName]) -> String {
    let names: Vec<String> = pods.iter().take(3).map(ToString::to_string).collect();
    match pods.len() - names.len() {
        0 => names.join(", "),
        n_more => format!("{} and {n_more} more", names.join(", ")),
    }
}
