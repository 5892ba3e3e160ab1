//! What `kubectl drain` requires and causes besides rescheduling: its flags, what blocks it, and its side effects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::backup::Backup;
use schedscope_api::inventory::Coverage;
use schedscope_api::objects::{Labels, Pod, PodDisruptionBudgetStatus};
use schedscope_api::shell::ShellCommand;
use schedscope_api::{Duration, Kind, NamespacedName, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome, is_controlled_by};
use schedscope_sandbox::edit::NodeSelection;
use schedscope_sandbox::store::eviction::budgets_of;
use schedscope_sandbox::store::eviction::counts_as_ready;
use schedscope_sandbox::store::grace_period;
use schedscope_sandbox::store::node_state::is_out_of_service;

use super::budgets::{Blocker, refusal};
use super::effect::{PodEffect, PodOutcome};
use super::problem_cause::ProblemCause;
use super::readiness::whole_seconds;
use crate::autoscaling::ScaleDownBlocker;
use crate::cluster::ClusterState;
use crate::cluster::control_plane::{ComponentState, Outage};

/// The annotations, with their values, that keep an autoscaler from evicting a pod or removing a node.
const AUTOSCALER_ANNOTATIONS: [(&str, &str); 5] = [
    ("cluster-autoscaler.kubernetes.io/safe-to-evict", "false"),
    ("cluster-autoscaler.kubernetes.io/scale-down-disabled", "true"),
    ("karpenter.sh/do-not-consolidate", "true"),
    ("karpenter.sh/do-not-disrupt", "true"),
    ("karpenter.sh/do-not-evict", "true"),
];
/// The Job controller removes this finalizer as soon as the pod has stopped.
const JOB_FINALIZER: &str = "batch.kubernetes.io/job-tracking";
/// The directories of a node that belong to its system. A pod finds their equivalent on any node.
const SYSTEM_PATHS: [&str; 16] = [
    "/boot",
    "/dev",
    "/etc",
    "/lib",
    "/opt/cni",
    "/proc",
    "/run",
    "/sys",
    "/usr",
    "/var/lib/containerd",
    "/var/lib/containers",
    "/var/lib/docker",
    "/var/lib/kubelet",
    "/var/lock",
    "/var/log",
    "/var/run",
];
/// The longest drain that needs no note.
const MAX_USUAL_DURATION: Duration = Duration::from_secs(300);

/// A flag without which `kubectl drain` evicts nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DrainFlag {
    /// A node has DaemonSet pods.
    IgnoreDaemonSets,
    /// A pod has an emptyDir volume.
    DeleteEmptyDirData,
    /// A pod has no controller.
    Force,
}

impl DrainFlag {
    /// Returns the flag as kubectl spells it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::IgnoreDaemonSets => "--ignore-daemonsets",
            Self::DeleteEmptyDirData => "--delete-emptydir-data",
            Self::Force => "--force",
        }
    }
}

/// A side effect or an assumption of a drain. It does not change the verdict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum DrainNote {
    /// The pods are on nodes that come after the one where the drain is blocked.
    NotReached,
    /// The control plane is down while an upgrade reboots this node.
    ControlPlaneReboots(Str),
    /// The pods lose the data in their emptyDir volumes.
    #[strum(serialize = "emptydir")]
    EmptyDir,
    /// The pods move to other nodes, and the data in their hostPath volumes does not.
    #[strum(serialize = "hostpath")]
    HostPath,
    /// The pods belong to Jobs, so their work is interrupted.
    JobInterrupted,
    /// The pods are not ready. Their replacements are assumed to become ready.
    NotReady,
    /// The whole drain can take this long. The pods have the longest grace period.
    GracePeriod(Duration),
    /// The pods are already terminating.
    Terminating,
    /// The pods have finalizers, which a controller must remove before the drain finishes.
    Finalizers,
    /// The pods' budget has no status, so one was computed.
    BudgetWithoutStatus(NamespacedName),
    /// An annotation of the pods, as `KEY=VALUE`, keeps an autoscaler from evicting them.
    #[strum(serialize = "autoscaler-pod-annotation")]
    PodAnnotation(String),
    /// An annotation of a node, as `KEY=VALUE`, keeps an autoscaler from removing it.
    #[strum(serialize = "autoscaler-node-annotation")]
    NodeAnnotation(Str, String),
    /// Something else keeps an autoscaler from removing this node.
    Kept(Str, ScaleDownBlocker),
    /// The pods belong to DaemonSets and stay.
    #[strum(serialize = "daemonset")]
    DaemonSet,
    /// The pods are mirror pods and stay.
    Mirror,
}

impl DrainNote {
    /// Whether the note describes the normal behavior of a drain, such as that DaemonSet pods stay.
    pub const fn is_routine(&self) -> bool {
        matches!(
            self,
            Self::BudgetWithoutStatus(_)
                | Self::DaemonSet
                | Self::Mirror
                | Self::Kept(_, ScaleDownBlocker::Utilization)
        )
    }

    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Kept(_, blocker) => blocker.code(),
            _ => self.into(),
        }
    }
}

/// The pods that a drain cannot remove for one reason.
#[derive(Clone, Debug, PartialEq)]
pub struct BlockedPods {
    /// The reason.
    pub blocker: Blocker,
    /// The pods, sorted by name.
    pub pods: Vec<NamespacedName>,
}

/// The part of a what-if report that is specific to drains.
#[derive(Clone, Debug, PartialEq)]
pub struct DrainReport {
    /// The drained nodes, in the order of the drain.
    pub nodes: Vec<Str>,
    /// The label selector, if one selected all of the nodes.
    pub selector: Option<String>,
    /// The flags that kubectl requires.
    pub flags: BTreeSet<DrainFlag>,
    /// The pods without a controller that `--force` deletes.
    pub(super) bare_pods: Vec<NamespacedName>,
    /// The pods that kubectl evicts, as they were before.
    pub(super) evicted: Vec<Arc<Pod>>,
    /// Number of pods that the drain has to remove.
    pub n_evictions: usize,
    /// The pods that it cannot remove.
    pub blocked: Vec<BlockedPods>,
    /// How long kubectl takes if all pods use their whole grace periods. `None` if the drain is blocked.
    pub max_duration: Option<Duration>,
    /// The notes, each with the pods that it is about.
    pub notes: BTreeMap<DrainNote, Vec<NamespacedName>>,
    /// Whether the input has no PodDisruptionBudget at all, and does not show that the cluster has none.
    pub may_lack_budgets: bool,
    /// Set if the drains are those of an upgrade. `nodes` are then those that it reaches.
    pub upgrade: Option<UpgradeProgress>,
}

/// How far an upgrade gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpgradeProgress {
    /// All old nodes, in the order of their turns.
    pub nodes: Vec<Str>,
    /// How many of them are replaced or rebooted.
    pub n_replaced: usize,
    /// Whether they are rebooted.
    pub is_in_place: bool,
}

impl UpgradeProgress {
    /// Returns the first node that is not replaced.
    pub fn stops_at(&self) -> Option<&Str> {
        self.nodes.get(self.n_replaced)
    }
}

/// Like [`DrainPlan::report`], for an upgrade of `nodes`.
pub(super) fn upgrade_report(
    nodes: &[Str],
    is_in_place: bool,
    start: &Sandbox,
    end: &Sandbox,
    effects: &mut Vec<PodEffect>,
) -> Option<DrainReport> {
    let before = start.api().objects();
    let after = end.api().objects();

    // The simulation does not wait for finalizers.
    let is_stuck = |pod: &&Arc<Pod>| {
        eviction_outcome(pod) != EvictionOutcome::NodeBound && stuck_terminating(start, end, pod).is_some()
    };
    let is_done = |node: &Str| {
        if is_in_place { end.upgrading_node() != Some(node) } else { after.node(node).is_none() }
    };
    let is_replaced = |node: &&Str| is_done(node) && !before.pods.on_node(node).iter().any(is_stuck);
    let progress = UpgradeProgress {
        nodes: nodes.to_vec(),
        n_replaced: nodes.iter().take_while(is_replaced).count(),
        is_in_place,
    };

    let mut plan = DrainPlan::default();
    plan.add(start, None, nodes.iter().take(progress.n_replaced + 1).cloned().collect());
    // The pod that blocks may have come from an earlier node.
    let remaining = progress.stops_at().into_iter().flat_map(|node| after.pods.on_node(node));
    plan.pods.extend(remaining.filter(|pod| !pod.is_terminating()).map(|pod| (pod.key(), Arc::clone(pod))));

    // Each new node has the DaemonSet pods and the static pods of the old one.
    effects.retain(|effect| {
        let pod = before.pods.get(&effect.pod).or_else(|| after.pods.get(&effect.pod));
        effect.is_harmful() || pod.is_none_or(|pod| eviction_outcome(pod) != EvictionOutcome::NodeBound)
    });

    let mut report = plan.report(start, end, effects)?;
    report.notes.retain(|note, _| !matches!(note, DrainNote::DaemonSet | DrainNote::Mirror));
    if is_in_place && let Some(node) = nodes.iter().find(|node| is_needed_by_control_plane(node, start)) {
        report.notes.insert(DrainNote::ControlPlaneReboots(node.clone()), Vec::new());
    }
    Some(DrainReport { upgrade: Some(progress), ..report })
}

fn is_needed_by_control_plane(node: &Str, cluster: &Sandbox) -> bool {
    let states = ComponentState::affected(
        cluster.api().objects(),
        cluster.inventory(),
        &[(node.clone(), false)].into(),
    );
    states.iter().any(|it| it.outage == Some(Outage::LosesInstances))
}

impl DrainReport {
    /// Returns the command that performs the drain, after it has saved the pods that no controller recreates. No
    /// kubectl command performs an upgrade.
    pub fn command(&self) -> Option<ShellCommand> {
        if self.upgrade.is_some() {
            return None;
        }
        let command = ShellCommand::kubectl("drain");
        let command = match &self.selector {
            Some(selector) => command.flag("-l", selector),
            None => self.nodes.iter().fold(command, |command, node| command.name(node)),
        };
        let drain = self.flags.iter().fold(command, |command, flag| command.switch(flag.as_str()));
        // When an interrupted drain is repeated, some of the pods are gone.
        let save = |pod: &NamespacedName| Backup::new("Pod", pod).save().switch("--ignore-not-found");
        Some(self.bare_pods.iter().rev().fold(drain, |rest, pod| save(pod).and_then(rest)))
    }
}

/// The nodes of all drains in a list of changes, with the pods that are on them when they are drained.
#[derive(Default)]
pub(super) struct DrainPlan {
    pub nodes: Vec<Str>,
    selector: Option<String>,
    pods: BTreeMap<NamespacedName, Arc<Pod>>,
}

impl DrainPlan {
    /// Adds a drain that is about to be applied to `sandbox`. `nodes` is the resolved selection.
    pub fn add(&mut self, sandbox: &Sandbox, selection: Option<&NodeSelection>, nodes: Vec<Str>) {
        self.selector = match selection {
            Some(NodeSelection::Labels { text, .. }) if self.nodes.is_empty() => Some(text.clone()),
            _ => None,
        };
        for pod in nodes.iter().flat_map(|node| sandbox.api().objects().pods.on_node(node)) {
            self.pods.entry(pod.key()).or_insert_with(|| Arc::clone(pod));
        }
        let earlier: BTreeSet<Str> = self.nodes.iter().cloned().collect();
        self.nodes.extend(nodes.into_iter().filter(|node| !earlier.contains(node)));
    }

    /// Completes the report after the run, and records the blocked pods in `effects`. Returns `None` without a drain.
    pub fn report(
        &self,
        start: &Sandbox,
        end: &Sandbox,
        effects: &mut Vec<PodEffect>,
    ) -> Option<DrainReport> {
        if self.nodes.is_empty() {
            return None;
        }

        let blocked = self.blocked(start, end, effects);
        let keys: BTreeSet<&NamespacedName> = blocked.iter().flat_map(|group| &group.pods).collect();
        effects.retain(|effect| !keys.contains(&effect.pod));
        effects.extend(keys.iter().filter_map(|key| self.pods.get(*key)).map(|pod| PodEffect {
            from: Some(pod.spec.node_name.clone()),
            to: Some(pod.spec.node_name.clone()),
            ..PodEffect::new(pod.key(), ClusterState::of(start).replica_owner(pod), PodOutcome::Blocked)
        }));
        let n_evictions =
            self.to_remove().filter(|pod| !pod.is_terminating() || keys.contains(&pod.key())).count();

        let mut notes = self.notes(start);

        let moved =
            effects.iter().filter(|effect| effect.outcome == PodOutcome::Moved && effect.from != effect.to);
        let moved = moved.filter_map(|effect| self.pods.get(&effect.pod));
        let host_paths =
            moved.clone().filter(|pod| has_host_data(pod)).map(|pod| (DrainNote::HostPath, pod.key()));
        let not_ready = moved
            .filter(|pod| !counts_as_ready(start.api(), pod))
            .map(|pod| (DrainNote::NotReady, pod.key()));

        let remains = |pod: &&Arc<Pod>| {
            end.api()
                .objects()
                .pods
                .get(&pod.key())
                .is_some_and(|it| it.uid() == pod.uid() && !it.is_terminating())
        };
        let waiting = self.to_remove().filter(remains).map(|pod| pod.key());
        let not_reached = waiting.filter(|key| !keys.contains(key)).map(|key| (DrainNote::NotReached, key));
        for (note, pod) in not_reached.chain(host_paths).chain(not_ready) {
            notes.entry(note).or_default().push(pod);
        }

        let bare: Vec<&Arc<Pod>> =
            self.to_remove().filter(|pod| pod.metadata.controller().is_none()).collect();
        let needs_force = !bare.is_empty();
        let bare_pods = bare.iter().filter(|pod| !pod.is_terminating()).map(|pod| pod.key()).collect();
        let flags = [
            notes.contains_key(&DrainNote::DaemonSet).then_some(DrainFlag::IgnoreDaemonSets),
            notes.contains_key(&DrainNote::EmptyDir).then_some(DrainFlag::DeleteEmptyDirData),
            needs_force.then_some(DrainFlag::Force),
        ];

        let has_budgets = [start, end].iter().any(|it| !it.api().objects().pod_disruption_budgets.is_empty());
        let coverage = start.inventory().coverage(Kind::PodDisruptionBudget.as_str());
        Some(DrainReport {
            flags: flags.into_iter().flatten().collect(),
            bare_pods,
            evicted: self.to_remove().cloned().collect(),
            n_evictions,
            blocked,
            max_duration: None,
            upgrade: None,
            notes,
            may_lack_budgets: !has_budgets && *coverage != Coverage::Listed,
            nodes: self.nodes.clone(),
            selector: self.selector.clone(),
        })
    }

    /// Returns how long the drain takes, to the second, given the terminations of a run that began at `start`.
    pub fn max_duration(&self, start: Time, terminations: &[(Time, Arc<Pod>)]) -> Duration {
        let evicted = terminations.iter().filter(|(_, pod)| self.pods.contains_key(&pod.key()));
        let end = evicted.map(|(began, pod)| pod.metadata.deletion_timestamp.unwrap_or(*began)).max();
        whole_seconds(end.unwrap_or(start).saturating_since(start))
    }

    /// Records how long the drain can take, with a note if that is long.
    pub(crate) fn add_duration(&self, report: &mut DrainReport, duration: Duration) {
        report.max_duration = Some(duration);
        if duration > MAX_USUAL_DURATION {
            let evicted = || self.to_remove().filter(|pod| !pod.is_terminating());
            let longest = evicted().map(|pod| grace_period(pod)).max();
            let slowest = evicted().filter(|pod| Some(grace_period(pod)) == longest);
            report.notes.insert(DrainNote::GracePeriod(duration), slowest.map(|pod| pod.key()).collect());
        }
    }

    /// Returns the pods that kubectl evicts and waits for.
    fn to_remove(&self) -> impl Iterator<Item = &Arc<Pod>> {
        self.pods.values().filter(|pod| eviction_outcome(pod) != EvictionOutcome::NodeBound)
    }

    fn blocked(&self, start: &Sandbox, end: &Sandbox, effects: &[PodEffect]) -> Vec<BlockedPods> {
        let unavailable = effects.iter().filter(|effect| {
            effect.to.is_none()
                || matches!(
                    effect.other_cause,
                    Some(ProblemCause::VolumeAttached | ProblemCause::CannotStart(_))
                )
        });
        let unavailable: Vec<&Arc<Pod>> =
            unavailable.filter_map(|effect| start.api().objects().pods.get(&effect.pod)).collect();

        let mut groups: Vec<BlockedPods> = Vec::new();
        for pod in self.to_remove() {
            let key = pod.key();
            let remaining = end.api().objects().pods.get(&key).filter(|it| it.uid() == pod.uid());
            let refused = remaining.and_then(|pod| refusal(end, pod, &unavailable));
            let Some(blocker) = refused.or_else(|| stuck_terminating(start, end, pod)) else { continue };

            match groups.iter_mut().find(|group| group.blocker == blocker) {
                Some(group) => group.pods.push(key),
                None => groups.push(BlockedPods { blocker, pods: vec![key] }),
            }
        }
        groups
    }

    fn notes(&self, start: &Sandbox) -> BTreeMap<DrainNote, Vec<NamespacedName>> {
        let mut notes: BTreeMap<DrainNote, Vec<NamespacedName>> = BTreeMap::new();
        for pod in self.pods.values() {
            for note in pod_notes(start, pod) {
                notes.entry(note).or_default().push(pod.key());
            }
        }
        for node in self.nodes.iter().filter_map(|name| start.api().objects().node(name)) {
            for annotation in autoscaler_annotations(&node.metadata.annotations) {
                notes.insert(DrainNote::NodeAnnotation(node.name().clone(), annotation), Vec::new());
            }
        }
        notes
    }
}

/// Returns whether a pod has a hostPath volume that may hold its own data. Mounts are not loaded, so a read-only one counts.
pub(crate) fn has_host_data(pod: &Pod) -> bool {
    pod.spec.volumes.iter().filter_map(|volume| volume.get("hostPath")).any(|source| {
        let path = source["path"].as_str().unwrap_or_default().trim_end_matches('/');
        let is_under = |root: &&str| {
            path.strip_prefix(*root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let is_special = matches!(source["type"].as_str(), Some("Socket" | "CharDevice" | "BlockDevice"));
        !(path.is_empty() || is_special || SYSTEM_PATHS.iter().any(is_under))
    })
}

/// Returns why a pod stays Terminating after its eviction, if it does.
fn stuck_terminating(start: &Sandbox, end: &Sandbox, pod: &Pod) -> Option<Blocker> {
    let node = start.api().objects().node(&pod.spec.node_name)?;
    let is_unreachable =
        node.status.conditions.iter().any(|it| it.type_ == "Ready" && it.status == "Unknown");
    if is_unreachable && !end.api().objects().node(node.name()).is_some_and(|it| is_out_of_service(it)) {
        let is_stateful = is_controlled_by(pod, "StatefulSet");
        return Some(Blocker::NodeUnreachable { node: node.name().clone(), is_stateful });
    }
    let finalizers = finalizers(pod);
    (pod.is_terminating() && !finalizers.is_empty()).then_some(Blocker::Finalizers(finalizers))
}

fn finalizers(pod: &Pod) -> Vec<Str> {
    pod.metadata.finalizers.iter().filter(|name| &***name != JOB_FINALIZER).cloned().collect()
}

fn pod_notes(start: &Sandbox, pod: &Pod) -> Vec<DrainNote> {
    let mut notes: Vec<DrainNote> =
        autoscaler_annotations(&pod.metadata.annotations).map(DrainNote::PodAnnotation).collect();
    if eviction_outcome(pod) == EvictionOutcome::NodeBound {
        notes.push(if is_controlled_by(pod, "DaemonSet") { DrainNote::DaemonSet } else { DrainNote::Mirror });
        return notes;
    }

    let has_empty_dir =
        pod.spec.volumes.iter().filter_map(|volume| volume.get("emptyDir")).any(|it| !it.is_null());
    if has_empty_dir {
        notes.push(DrainNote::EmptyDir);
    }
    if pod.is_terminating() {
        notes.push(DrainNote::Terminating);
        return notes;
    }

    if is_controlled_by(pod, "Job") {
        notes.push(DrainNote::JobInterrupted);
    }
    if !finalizers(pod).is_empty() {
        notes.push(DrainNote::Finalizers);
    }

    let budgets = budgets_of(start.api(), pod).into_iter();
    let without_status = budgets.filter(|budget| budget.status == PodDisruptionBudgetStatus::default());
    notes.extend(without_status.map(|budget| DrainNote::BudgetWithoutStatus(budget.metadata.key())));
    notes
}

/// Returns those annotations that keep an autoscaler from removing a node, as `KEY=VALUE`.
pub(crate) fn autoscaler_annotations(annotations: &Labels) -> impl Iterator<Item = String> {
    AUTOSCALER_ANNOTATIONS
        .into_iter()
        .filter(move |(key, value)| annotations.get(*key).is_some_and(|found| **found == **value))
        .map(|(key, value)| format!("{key}={value}"))
}
