//! What a cluster reported beyond the scheduler's objects, reduced to names, codes, numbers and times.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use schedscope_api::admission_policies::AdmissionPolicies;
use schedscope_api::finished_pod::FinishedPod;
use schedscope_api::inventory::{
    InvalidObject, Inventory, Lease, PendingPod, PodAutoscaler, PodColumns, SkippedObject,
    UnprocessedWorkload, UnusedSetting, WorkloadWithoutPods,
};
use schedscope_api::objects::Pod;
use schedscope_api::webhooks::{PodRequest, PodWebhook};
use schedscope_api::{NamespacedName, Str, Time};

use super::events::{RecordedEvents, has_private_name};
use super::node_groups::RecordedAutoscaling;

/// Stands for the path of a file, which belongs to the machine that recorded.
const FILE: &str = "the recorded input";

/// The kind and key of a workload.
type WorkloadId = (Str, NamespacedName);

/// The fields have the meaning of those of [`Inventory`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct RecordedStatus {
    captured_at: Option<Time>,
    has_session_clock: bool,
    kubelet_versions: BTreeSet<String>,

    pending_pods: BTreeMap<NamespacedName, PendingPod>,
    pod_columns: BTreeMap<NamespacedName, PodColumns>,
    terminating_pods: BTreeMap<NamespacedName, Time>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    finished_pods: Vec<FinishedPod>,
    unprocessed_workloads: Vec<(WorkloadId, UnprocessedWorkload)>,
    changing_controllers: BTreeSet<WorkloadId>,
    pod_autoscalers: Vec<(WorkloadId, PodAutoscaler)>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    min_members: BTreeMap<NamespacedName, usize>,
    leases: BTreeMap<Str, Lease>,
    webhooks: Vec<Arc<PodWebhook>>,
    /// They have a key of their own, which a reader that does not know their `request` ignores.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    binding_webhooks: Vec<Arc<PodWebhook>>,
    #[serde(skip_serializing_if = "AdmissionPolicies::is_empty")]
    admission_policies: AdmissionPolicies,
    events: RecordedEvents,
    autoscaling: RecordedAutoscaling,

    skipped_objects: Vec<(Str, Option<NamespacedName>)>,
    /// The invalid objects whose correction can change where pods run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    invalid_objects: Vec<(Str, NamespacedName)>,
    truncated_kinds: BTreeSet<Str>,
    has_unapplied_files: bool,
    has_chosen_namespaces: bool,
    omits_namespaces: bool,
    workload_without_pods: Option<WorkloadWithoutPods>,
    volumes_in_use: BTreeMap<Str, usize>,
    not_simulated: BTreeMap<String, usize>,
    unused_settings: BTreeSet<UnusedSetting>,
    untrusted_schedulers: BTreeSet<String>,
}

impl RecordedStatus {
    pub fn of(inventory: &Inventory) -> Self {
        // There is no `..`, so that a new field does not compile until it is recorded or declared lost.
        let Inventory {
            captured_at,
            has_session_clock,
            kubelet_versions,
            mut pending_pods,
            pod_columns,
            terminating_pods,
            unprocessed_workloads,
            changing_controllers,
            pod_autoscalers,
            min_members,
            leases,
            pod_webhooks,
            admission_policies,
            autoscaling,
            skipped_objects,
            invalid_objects,
            truncated_kinds,
            unapplied_files,
            has_chosen_namespaces,
            omits_namespaces,
            workload_without_pods,
            volumes_in_use,
            not_simulated,
            unused_settings,
            untrusted_schedulers,
            failure_events,
            finished_pods,
            // The inputs have it.
            outage: _,
            // These are elsewhere in the header.
            scheduling_events: _,
            reported: _,
            is_snapshot: _,
            kinds: _,
            has_only_watches: _,
            server_version: _,
            version: _,
            omitted_plugins: _,
            omitted_extenders: _,
            omissions: _,
            approximations: _,
            // This is lost. Only lists of objects show it.
            workloads_created: _,
            // Without the workloads, the pods of these Events could not be restored.
            lifecycle: _,
            node_transitions: _,
            // This is set only on a copy for a diagnosis.
            own_bindings: _,
            // This quotes the files, and a replay has none.
            ignored: _,
        } = inventory.clone();

        let (binding_webhooks, webhooks) =
            pod_webhooks.into_values().flatten().partition(|it| it.request == PodRequest::Binding);
        for (key, pod) in &mut pending_pods {
            if let Some(container) = &mut pod.container {
                container.error.take_if(|error| has_private_name(error));
            }
            let events = failure_events.get(&("Pod".into(), key.clone())).into_iter().flatten();
            if events.flat_map(|event| &event.error).any(has_private_name) {
                pod.has_kubelet_status = false;
            }
        }

        Self {
            captured_at,
            has_session_clock,
            kubelet_versions,
            pending_pods,
            pod_columns,
            terminating_pods,
            finished_pods: finished_pods.values().map(reduced).collect(),
            unprocessed_workloads: unprocessed_workloads.into_iter().collect(),
            changing_controllers,
            pod_autoscalers: pod_autoscalers.into_iter().collect(),
            min_members,
            leases,
            webhooks,
            binding_webhooks,
            admission_policies,
            events: RecordedEvents::of(inventory),
            autoscaling: RecordedAutoscaling::of(&autoscaling),
            skipped_objects: skipped_objects.into_iter().map(|it| (it.kind, it.key)).collect(),
            invalid_objects: invalid_objects
                .iter()
                .filter(|(_, it)| it.is_decisive)
                .map(|(id, _)| id.clone())
                .collect(),
            truncated_kinds: truncated_kinds.into_keys().collect(),
            has_unapplied_files: !unapplied_files.is_empty(),
            has_chosen_namespaces,
            omits_namespaces,
            workload_without_pods,
            volumes_in_use,
            not_simulated,
            unused_settings,
            untrusted_schedulers: untrusted_schedulers.into_iter().map(without_config_map_name).collect(),
        }
    }

    /// Returns the kinds of which the source is known to lack valid objects.
    pub fn incomplete_kinds(self) -> BTreeSet<Str> {
        let mut kinds = self.truncated_kinds;
        kinds.extend(self.skipped_objects.into_iter().map(|(kind, _)| kind));
        kinds.extend(self.invalid_objects.into_iter().map(|(kind, _)| kind));

        let lacks_pods = self.omits_namespaces || self.workload_without_pods.is_some();
        // A file that could not be read has no kind.
        if kinds.remove("") || lacks_pods {
            kinds.insert("Pod".into());
        }
        kinds
    }

    pub fn into_inventory(self) -> Inventory {
        let mut pod_webhooks: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for webhook in self.webhooks.into_iter().chain(self.binding_webhooks) {
            pod_webhooks.entry(webhook.configuration.clone()).or_default().push(webhook);
        }

        let invalid = |id| (id, InvalidObject { errors: Vec::new(), is_decisive: true });
        let skipped = |(kind, key)| SkippedObject { kind, key, file: FILE.to_owned() };
        Inventory {
            captured_at: self.captured_at,
            has_session_clock: self.has_session_clock,
            kubelet_versions: self.kubelet_versions,
            pending_pods: self.pending_pods,
            pod_columns: self.pod_columns,
            terminating_pods: self.terminating_pods,
            finished_pods: Arc::new(self.finished_pods.into_iter().map(|it| (it.pod.key(), it)).collect()),
            unprocessed_workloads: self.unprocessed_workloads.into_iter().collect(),
            changing_controllers: self.changing_controllers,
            pod_autoscalers: self.pod_autoscalers.into_iter().collect(),
            min_members: self.min_members,
            leases: self.leases,
            pod_webhooks,
            admission_policies: self.admission_policies,
            autoscaling: Arc::new(self.autoscaling.into_autoscaling()),
            skipped_objects: self.skipped_objects.into_iter().map(skipped).collect(),
            invalid_objects: Arc::new(self.invalid_objects.into_iter().map(invalid).collect()),
            truncated_kinds: self.truncated_kinds.into_iter().map(|kind| (kind, FILE.to_owned())).collect(),
            unapplied_files: self
                .has_unapplied_files
                .then(|| format!("a part of {FILE}"))
                .into_iter()
                .collect(),
            has_chosen_namespaces: self.has_chosen_namespaces,
            omits_namespaces: self.omits_namespaces,
            workload_without_pods: self.workload_without_pods,
            volumes_in_use: self.volumes_in_use,
            not_simulated: self.not_simulated,
            unused_settings: self.unused_settings,
            untrusted_schedulers: self.untrusted_schedulers,
            ..self.events.into_inventory()
        }
    }
}

/// Keeps what identifies a finished pod and its workload.
fn reduced(finished: &FinishedPod) -> FinishedPod {
    let mut pod = Pod { metadata: finished.pod.metadata.clone(), ..Pod::default() };
    pod.metadata.annotations.clear();
    pod.spec.node_name = finished.pod.spec.node_name.clone();
    pod.spec.scheduler_name = finished.pod.spec.scheduler_name.clone();
    pod.status.phase.clone_from(&finished.pod.status.phase);
    FinishedPod { pod: Arc::new(pod), ..finished.clone() }
}

fn without_config_map_name(object: String) -> String {
    if object.starts_with("ConfigMap ") { "a ConfigMap".to_owned() } else { object }
}
