//! What is known about an input apart from its objects: which kinds it covers, and what the cluster reported.
//!
//! An object store cannot distinguish "this object does not exist" from "this kind was not collected". Every
//! reader of files or of a live cluster therefore fills an [`Inventory`], and the analyses derive their
//! warnings from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::admission_policies::AdmissionPolicies;
use crate::autoscaling::Autoscaling;
use crate::control_plane::Component;
use crate::fact::Outage;
use crate::finished_pod::{FinishedPod, is_start_error};
use crate::lifecycle::{LifecycleEvent, NodeTransition};
use crate::manifest::ManifestError;
use crate::objects::{ObjectMeta, Pod, PodReadiness};
use crate::omissions::Omissions;
use crate::reported::Reported;
use crate::startup::StartupError;
use crate::webhooks::PodWebhook;
use crate::workloads::WorkloadKind;
use crate::{
    ClusterVersion, Duration, Kind, KubernetesVersion, NamespacedName, ObjectStore, SelectedVersion, Str,
    Time, Uid, VersionSource,
};

/// How much of a kind an input contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Coverage {
    /// The input has neither an object nor a list of the kind.
    Absent,
    /// The input has objects of the kind, but no evidence that it has all of them.
    Present,
    /// The kind was listed completely. The list may be empty, or the API server may not serve the kind.
    Listed,
    /// The kind was listed completely in these namespaces only.
    Namespaces(BTreeSet<Str>),
    /// The API server denied the request to list the kind.
    Forbidden,
    /// Listing the kind failed for another reason, or has not finished.
    Unavailable,
    /// The source never reads or stores the kind, so it is no evidence that the cluster has none.
    NotRead,
}

impl Coverage {
    /// Whether the input has all objects of the kind in a namespace.
    pub fn is_complete_in(&self, namespace: &str) -> bool {
        match self {
            Self::Namespaces(listed) => listed.contains(namespace),
            other => *other == Self::Listed,
        }
    }
}

/// The limits that a HorizontalPodAutoscaler sets for its target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodAutoscaler {
    /// The autoscaler's name. It is in the namespace of its target.
    pub name: Str,
    /// `spec.minReplicas`.
    pub min_replicas: i32,
    /// `spec.maxReplicas`.
    pub max_replicas: i32,
}

/// The Lease of the leader of a component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Lease {
    /// `spec.holderIdentity`. Empty if the Lease was released.
    pub holder: Str,
    /// `spec.renewTime`.
    pub renewed: Time,
    /// `spec.leaseDurationSeconds`.
    pub duration: Duration,
    /// The time from the renewal until the input was captured.
    pub age: Duration,
}

/// The latest `FailedScheduling` Event of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchedulingEvent {
    /// The UID of the pod, or an empty string if the Event has none.
    pub pod_uid: Str,
    /// The scheduler's message, such as `0/2 nodes are available: 2 Insufficient cpu.`
    pub message: String,
    /// When the Event last occurred.
    pub last_seen: Option<Time>,
}

/// The latest Event with one reason that reports why a pod does not start or is not created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureEvent {
    /// The UID of the pod or controller, or an empty string if the Event has none.
    pub uid: Str,
    /// `FailedCreate`, or one of [`STARTUP_EVENT_REASONS`](crate::startup::STARTUP_EVENT_REASONS).
    pub reason: Str,
    /// The recognized error in the message.
    pub error: Option<StartupError>,
    /// The message of a `FailedCreate` Event, without the credentials in URLs. Empty for other reasons.
    pub message: String,
    /// When the Event last occurred.
    pub last_seen: Option<Time>,
}

/// What the input states about a pod in the phase `Pending`, apart from what the scheduler reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PendingPod {
    /// The pod's UID, or an empty string if the input has none.
    pub uid: Str,
    /// The pod's node in the input, or an empty string.
    pub node: Str,
    /// The pod's creation time in the input. A sandbox assigns its own time to a pod that has none.
    pub created: Option<Time>,
    /// Whether the input has what the kubelet reports about the pod. A scheduler's watches do not.
    pub has_kubelet_status: bool,
    /// The container that holds up the pod.
    pub container: Option<UnreadyContainer>,
}

/// A container that has not started, or an init container that has not completed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UnreadyContainer {
    /// The container's name.
    pub name: Str,
    /// Whether it is an init container.
    pub is_init: bool,
    /// Whether it is an init container that keeps running, and holds up the pod only until it has started (KEP-753).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_sidecar: bool,
    /// The reason of its waiting or terminated state, such as `ImagePullBackOff`. Empty while it runs.
    pub reason: Str,
    /// The recognized error in the message of its waiting state.
    pub error: Option<StartupError>,
    /// The exit code of its last run, if that failed.
    pub exit_code: Option<i32>,
    /// The reason for the end of that run, such as `OOMKilled`, or an empty string.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub exit_reason: Str,
}

impl UnreadyContainer {
    /// Returns false if the container runtime has failed to start the container, which then has no log.
    pub fn has_log(&self) -> bool {
        !is_start_error(&self.reason)
    }
}

/// What `kubectl get pods` derives from the states of a pod's containers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodColumns {
    /// The pod's UID, or an empty string if the input has none.
    pub uid: Str,
    /// READY, such as `1/2`.
    pub ready: Str,
    /// STATUS, such as `CrashLoopBackOff` or `Init:0/1`.
    pub status: Str,
    /// RESTARTS.
    pub restarts: u32,
    /// A container whose process the runtime cannot start. STATUS shows that only until the back-off begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unstarted_container: Option<Str>,
    /// The container that keeps a pod in the phase Running from being ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_container: Option<FailingContainer>,
}

/// A container of a running pod that is not ready, as `kubectl describe pod` shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailingContainer {
    /// The container's name.
    pub name: Str,
    /// How far its current run has come.
    pub progress: ContainerProgress,
    /// The reason and the exit code of its last termination, if it has had one.
    pub last_termination: Option<(Str, i32)>,
}

/// The step on the way to readiness that a container has not completed, earliest first.
///
/// See <https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#types-of-probe>.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ContainerProgress {
    /// It is waiting or terminated.
    NotRunning,
    /// It runs, and its status has `started: false`.
    StartupProbe,
    /// It has started, and its status has `ready: false`.
    ReadinessProbe,
}

/// An object of the input that was not loaded because it is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SkippedObject {
    /// The object's kind, or an empty string if a syntax error hides it.
    pub kind: Str,
    /// The object's namespace and name, if they could be read.
    pub key: Option<NamespacedName>,
    /// The file that contains the object.
    pub file: String,
}

/// An object of the input that an API server would refuse. It is simulated as it is written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InvalidObject {
    /// One error for each field. Empty in a recording, which stores no text of the input.
    pub errors: Vec<ManifestError>,
    /// Whether correcting the object can change where pods run.
    pub is_decisive: bool,
}

/// Something that the user passed and that has no effect, or not the intended one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IgnoredInput {
    /// What is ignored.
    pub part: InputPart,
    /// The name of the file or the scenario.
    pub source: String,
    /// One line that starts with the location and gives the reason. It is not sanitized for a terminal.
    pub message: String,
}

/// The kinds of [`IgnoredInput`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InputPart {
    /// The rest of a recording that may end within its first list of objects, so that its state may never have existed.
    InitialList,
    /// The rest of a recording that is truncated or damaged later.
    RecordingEnd,
    /// A step or an arrival of a scenario.
    Step,
    /// A part of the scheduler's configuration.
    Setting,
    /// A definition or a field in a manifest.
    Manifest,
    /// The ends of pods that a rerun runs for longer than its recording shows.
    RunTimes {
        /// Whether these pods may be why others stay Pending.
        is_decisive: bool,
    },
}

/// A workload whose status counts more ready pods than the input has.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadWithoutPods {
    /// The workload's kind, such as `Deployment`.
    pub kind: Str,
    /// The workload's namespace and name.
    pub key: NamespacedName,
    /// The number of ready or available pods in its status.
    pub ready: usize,
    /// The number of its pods in the input.
    pub found: usize,
}

/// What the controller of a workload has not processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Unprocessed {
    /// The workload has neither a status nor pods.
    Creation,
    /// Its status is older than its spec.
    Update,
    /// Its status counts a pod that no longer exists.
    PodDeletion,
}

/// A workload whose status lags behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UnprocessedWorkload {
    /// What the status does not reflect.
    pub change: Unprocessed,
    /// The workload's creation time. An object does not record when it was changed, so with a status, this is when
    /// any controller last created a pod, if that is later.
    pub silent_since: Time,
}

/// How a scheduler profile that the user did not configure was chosen.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Approximation {
    /// The preset with this name approximates a configuration that its vendor does not publish.
    Preset(Str),
    /// The profile with this name stands in for a scheduler whose behavior is unknown.
    Substitute(Str),
}

/// A setting of the cluster's control plane that the simulation does not use.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum UnusedSetting {
    /// A scheduler has feature gates that differ from those in use.
    FeatureGates {
        /// The scheduler's pod, as `NAMESPACE/NAME`.
        pod: String,
        /// The entries that differ, in the form of `--feature-gates`.
        gates: String,
    },
    /// These entries of `--feature-gates` cannot be reproduced for the release.
    UnsupportedGates(String),
    /// A component emulates an older version (KEP-4330).
    EmulatedVersion {
        /// The scheduler's pod, or `None` for the API server.
        pod: Option<String>,
        /// The emulated version, such as `1.34`.
        version: String,
    },
    /// The input has this second version of the API server.
    ServerVersion(String),
}

/// The coverage of an input, and the facts that it reports about its cluster.
///
/// The default describes a cluster that is complete by definition, such as a built-in sample.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// Whether the objects were read from a cluster, directly or through a dump. Handwritten manifests define
    /// the whole cluster, so nothing can be missing from them.
    pub is_snapshot: bool,
    /// The coverage of each kind, by kind name such as `PersistentVolumeClaim` or `Deployment`. Read it with
    /// [`Self::coverage`].
    pub kinds: BTreeMap<Str, Coverage>,
    /// Whether the input has only what a scheduler watches. All other kinds are then [`Coverage::NotRead`].
    pub has_only_watches: bool,
    /// Set if the objects may be out of date, because the cluster was not being watched at the time that they
    /// represent.
    pub outage: Option<Outage>,
    /// The API server's `gitVersion`, such as `v1.35.2-gke.1200`, if the input contains it.
    pub server_version: Option<String>,
    /// The distinct values of `status.nodeInfo.kubeletVersion` of the nodes.
    pub kubelet_versions: BTreeSet<String>,
    /// The version for which the cluster is simulated, once a release has been selected.
    pub version: Option<SelectedVersion>,
    /// When the snapshot was taken: the time that the dump records, or else its newest plausible timestamp. Ages
    /// are relative to it.
    pub captured_at: Option<Time>,
    /// Whether `captured_at` is a time of the session's clock. The simulated clock is unrelated to that of a dump.
    pub has_session_clock: bool,
    /// The latest `FailedScheduling` Event of each pod.
    pub scheduling_events: BTreeMap<NamespacedName, SchedulingEvent>,
    /// The latest Event of each reason for which a pod does not start or is not created, by the kind and key of the
    /// pod or controller.
    pub failure_events: BTreeMap<(Str, NamespacedName), Vec<FailureEvent>>,
    /// What Events show of the recent past of pods, oldest first.
    pub lifecycle: Arc<BTreeSet<LifecycleEvent>>,
    /// What Events show of the recent past of nodes, oldest first.
    pub node_transitions: Arc<BTreeSet<NodeTransition>>,
    /// What the cluster's components report about objects of any kind.
    pub reported: Reported,
    /// The pods from a cluster that are `Pending` in the input, bound or not.
    pub pending_pods: BTreeMap<NamespacedName, PendingPod>,
    /// The pods with container states, except those that are ready and have never restarted.
    pub pod_columns: BTreeMap<NamespacedName, PodColumns>,
    /// The pods that have succeeded or failed. No scheduler sees them.
    pub finished_pods: Arc<BTreeMap<NamespacedName, FinishedPod>>,
    /// The creation times of the workloads in the input. A sandbox moves them to its own clock.
    pub workloads_created: BTreeMap<(WorkloadKind, NamespacedName), Time>,
    /// The pods that are terminating in the input, each with the end of its grace period.
    pub terminating_pods: BTreeMap<NamespacedName, Time>,
    /// The workloads whose current generation their controller has not processed, by kind and key.
    pub unprocessed_workloads: BTreeMap<(Str, NamespacedName), UnprocessedWorkload>,
    /// The ReplicaSets and StatefulSets that are in a rollout or being scaled. Their pods do not show what replaces them.
    pub changing_controllers: BTreeSet<(Str, NamespacedName)>,
    /// The HorizontalPodAutoscalers, by the kind and key of their targets.
    pub pod_autoscalers: BTreeMap<(Str, NamespacedName), PodAutoscaler>,
    /// The `spec.minMember` of each PodGroup that is a custom resource.
    pub min_members: BTreeMap<NamespacedName, usize>,
    /// The node groups of Karpenter and cluster-autoscaler.
    pub autoscaling: Arc<Autoscaling>,
    /// The Leases in `kube-system` that the input has, by name.
    pub leases: BTreeMap<Str, Lease>,
    /// The node of each pod whose binding is in flight. Set only if this process is the cluster's active scheduler.
    pub own_bindings: Option<BTreeMap<Uid, Str>>,
    /// The webhooks for new pods, bindings and evictions, by the kind and name of their configuration.
    pub pod_webhooks: BTreeMap<(&'static str, Str), Vec<Arc<PodWebhook>>>,
    /// The policies that can deny new pods.
    pub admission_policies: AdmissionPolicies,
    /// The invalid objects that were not loaded.
    pub skipped_objects: Vec<SkippedObject>,
    /// The invalid objects that were loaded, by kind and key.
    pub invalid_objects: Arc<BTreeMap<(Str, NamespacedName), InvalidObject>>,
    /// The parts of the user's files that have no effect. A recording does not store them.
    pub ignored: BTreeSet<IgnoredInput>,
    /// The kinds of which a list is truncated, damaged or only one page, each with such a file.
    pub truncated_kinds: BTreeMap<Str, String>,
    /// Whether the collector gathers only chosen namespaces, as OpenShift must-gather does. The Namespace
    /// objects of the input then do not show which namespaces the cluster has.
    pub has_chosen_namespaces: bool,
    /// Whether the lists of pods are too few for all namespaces, as in `kubectl cluster-info dump` without `-A`.
    pub omits_namespaces: bool,
    /// The first workload that shows that running pods are missing.
    pub workload_without_pods: Option<WorkloadWithoutPods>,
    /// The length of `status.volumesInUse` of each node that has any.
    pub volumes_in_use: BTreeMap<Str, usize>,
    /// The handwritten files whose workloads are not loaded as intended: invalid ones, unrendered Helm templates
    /// and kustomizations.
    pub unapplied_files: BTreeSet<String>,
    /// The number of objects that may create pods but are not simulated, by `apiVersion/kind`.
    pub not_simulated: BTreeMap<String, usize>,
    /// The plugins of the configuration that are not registered and were omitted.
    pub omitted_plugins: Vec<String>,
    /// The URLs, without credentials, of the configuration's extenders that were omitted.
    pub omitted_extenders: Vec<String>,
    /// Which pods those can reject, and whether the whole configuration is missing.
    pub omissions: Omissions,
    /// The profiles that only approximate the cluster's scheduler, by scheduler name.
    pub approximations: BTreeMap<Str, Approximation>,
    /// The settings of the control plane that the simulation does not use.
    pub unused_settings: BTreeSet<UnusedSetting>,
    /// The scheduler pods and ConfigMaps that are not used because they are outside the control plane's namespaces,
    /// such as `ConfigMap shop/notes`.
    pub untrusted_schedulers: BTreeSet<String>,
}

/// Returns the version that an API server emulates, given the fields `minor` and `emulationMinor` of `/version`.
pub fn emulated_version(minor: &str, emulation_minor: Option<&str>) -> Option<String> {
    // Distributions append a plus sign to the minor version.
    let number = |text: &str| text.trim_end_matches('+').parse::<u32>().ok();
    let emulated = number(emulation_minor?)?;
    (Some(emulated) != number(minor)).then(|| format!("1.{emulated}"))
}

impl Inventory {
    /// Returns whether the objects are from a dump, whose times have nothing to do with the simulated clock.
    pub const fn has_unrelated_clock(&self) -> bool {
        self.is_snapshot && !self.has_session_clock
    }

    /// Declares that the objects are those that a scheduler watches in a real cluster.
    #[must_use]
    pub fn into_watched(self) -> Self {
        Self { is_snapshot: true, has_only_watches: true, ..self }
    }

    /// Records whether the extenders with these URLs are omitted.
    pub fn set_extenders_omitted(&mut self, urls: Vec<String>, are_omitted: bool) {
        self.omitted_extenders.retain(|url| !urls.contains(url));
        if are_omitted {
            self.omitted_extenders.extend(urls);
            self.omitted_extenders.sort();
            self.omitted_extenders.dedup();
        }
    }

    /// Stores the API server's `gitVersion` and the version that it emulates. It replaces an earlier version.
    pub fn set_server_version(&mut self, version: String, emulated: Option<String>) {
        let number = |text: &str| text.parse::<KubernetesVersion>().ok();
        let replaced = self.server_version.take().filter(|earlier| number(earlier) != number(&version));
        self.unused_settings.extend(replaced.map(UnusedSetting::ServerVersion));
        self.unused_settings.remove(&UnusedSetting::ServerVersion(version.clone()));
        self.unused_settings
            .extend(emulated.map(|version| UnusedSetting::EmulatedVersion { pod: None, version }));
        self.server_version = Some(version);
    }

    /// Returns the Lease of a component's leader, if the input has it.
    pub fn lease_of(&self, component: Component) -> Option<&Lease> {
        let info = component.info();
        if info.has_lease { self.leases.get(info.name) } else { None }
    }

    /// Sets when the input was captured, and with that the ages of its Leases.
    pub(crate) fn set_captured_at(&mut self, time: Option<Time>) {
        self.captured_at = time;
        for lease in self.leases.values_mut() {
            lease.age = time.unwrap_or(lease.renewed).saturating_since(lease.renewed);
        }
    }

    /// Returns the version of the API server, or else that of the newest kubelet.
    pub fn detected_version(&self) -> Option<ClusterVersion> {
        // Virtual nodes may report the version of their own software.
        let parse =
            |text: &String| text.parse::<KubernetesVersion>().ok().filter(|version| version.major == 1);
        let (version, source) = match self.server_version.as_ref().and_then(parse) {
            Some(version) => (version, VersionSource::Server),
            None => (self.kubelet_versions.iter().filter_map(parse).max()?, VersionSource::Kubelets),
        };
        Some(ClusterVersion { version, source })
    }

    /// Adds what a dump that was taken at the time `now` would state about the pods of a watched cluster.
    pub fn capture(&mut self, objects: &ObjectStore, now: Time) {
        let as_listed = |pod: &Pod| PendingPod {
            uid: pod.uid().clone(),
            node: pod.spec.node_name.clone(),
            created: pod.metadata.creation_timestamp,
            has_kubelet_status: false,
            container: None,
        };

        self.pending_pods.clear();
        self.terminating_pods.clear();
        for pod in objects.pods.values() {
            if self.is_pending(pod) {
                self.pending_pods.insert(pod.key(), as_listed(pod));
            }
            if let Some(grace_end) = pod.metadata.deletion_timestamp {
                self.terminating_pods.insert(pod.key(), grace_end);
            }
        }

        self.captured_at = Some(now);
        self.has_session_clock = true;
    }

    /// Returns what the input states about a pod, unless the pod has been replaced or bound since it was loaded.
    pub fn pending_pod(&self, pod: &Pod) -> Option<&PendingPod> {
        let loaded = self.pending_pods.get(&pod.key())?;
        ((loaded.uid.is_empty() || loaded.uid == *pod.uid()) && loaded.node == pod.spec.node_name)
            .then_some(loaded)
    }

    /// Returns whether a pod has no node, or has one and is in the phase `Pending` in its cluster.
    pub fn is_pending(&self, pod: &Pod) -> bool {
        let is_reported = || {
            if self.has_only_watches { !is_bound_by_sandbox(pod) } else { self.pending_pod(pod).is_some() }
        };
        !pod.is_assigned() || pod.status.phase == "Pending" && is_reported()
    }

    /// Returns the finished pods of a namespace, sorted by name.
    pub fn finished_pods_in<'a>(&'a self, namespace: &'a Str) -> impl Iterator<Item = &'a FinishedPod> {
        let following = self.finished_pods.range(NamespacedName::new(namespace.clone(), "")..);
        following.take_while(move |(key, _)| key.namespace == *namespace).map(|(_, finished)| finished)
    }

    /// Returns the failure Events of an object, without those of an earlier object with the same name.
    pub fn failure_events_of<'a>(
        &'a self,
        kind: &str,
        object: &'a ObjectMeta,
    ) -> impl Iterator<Item = &'a FailureEvent> + use<'a> {
        let events = self.failure_events.get(&(Str::from(kind), object.key())).into_iter().flatten();
        events.filter(|event| event.uid.is_empty() || event.uid == object.uid)
    }

    /// Returns whether objects of the kind with this name were skipped or cut off when the input was loaded.
    pub fn has_lost(&self, kind: &str) -> bool {
        let is_truncated =
            self.truncated_kinds.contains_key(kind) && *self.coverage(kind) != Coverage::Listed;
        is_truncated || self.skipped_objects.iter().any(|skipped| *skipped.kind == *kind)
    }

    /// Returns the coverage of the kind with this name.
    pub fn coverage(&self, kind: &str) -> &Coverage {
        match self.kinds.get(kind) {
            Some(coverage) => coverage,
            None if self.has_only_watches && !is_watched_kind(kind) => &Coverage::NotRead,
            None => &Coverage::Absent,
        }
    }
}

/// Returns whether a scheduler watches the kind with this name. See [`Kind::is_watched`].
pub fn is_watched_kind(name: &str) -> bool {
    Kind::ALL.iter().any(|kind| kind.as_str() == name && kind.is_watched())
}

/// Returns whether a sandbox without kubelets has bound a pod, which then stays in the phase `Pending`.
///
/// Such a pod has a start time, which a kubelet never sets without the condition `Ready`.
pub fn is_bound_by_sandbox(pod: &Pod) -> bool {
    pod.status.phase == "Pending"
        && pod.status.start_time.is_some()
        && pod.readiness() == PodReadiness::Unreported
}
