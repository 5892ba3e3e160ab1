//! What a dump has and a scheduler does not watch, such as workloads, quotas, webhooks, Events and container states.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::dump::{ClusterDump, DumpMetadata, ListOutcome};
use schedscope_api::inventory::{Coverage, Inventory, Unprocessed, UnprocessedWorkload, is_watched_kind};
use schedscope_api::manifest::{FileOptions, LoadOptions, Loader, ManifestErrors, Source};
use schedscope_api::workloads::{ControllerObject, Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Object, ObjectStore, Str, Time, webhooks};

/// The result of one read of the unwatched parts of a cluster.
#[derive(Debug, PartialEq)]
pub struct Supplement {
    inventory: Inventory,
    metadata: DumpMetadata,
    /// The objects that only admission and controllers read.
    pub(crate) objects: Vec<Object>,
    workloads: Vec<ControllerObject>,
    has_all_pods: bool,
}

impl Supplement {
    /// Decodes the objects listed from a live cluster. If `has_all_pods` is false, the only pods in `dump` are the
    /// Pending and the failed ones.
    ///
    /// # Errors
    /// Returns an error if the dump is not valid JSON. An invalid object is only recorded as skipped.
    pub fn decode(dump: ClusterDump, has_all_pods: bool) -> Result<Self, ManifestErrors> {
        let mut loader = Loader::new(LoadOptions::default());
        for list in dump.lists {
            let source = Source { name: list.resource.qualified_name(), text: list.to_json() };
            loader.add(&source, &FileOptions { is_discovered: true, ..FileOptions::default() });
        }

        let mut loaded = loader.finish()?;
        dump.metadata.apply_to(&mut loaded.inventory);
        Ok(Self {
            inventory: loaded.inventory,
            metadata: dump.metadata,
            objects: loaded.objects.into_iter().filter(|object| !object.kind().is_watched()).collect(),
            workloads: loaded.controller_objects,
            has_all_pods,
        })
    }

    /// Returns the resources that explain Pending pods and could not be listed in all namespaces, such as `events`.
    pub fn unread(&self) -> impl Iterator<Item = &str> {
        let all = self.metadata.resources.iter();
        // Only a what-if depends on webhooks, and says so itself.
        all.filter(|it| it.resource.api_version != webhooks::API_VERSION)
            .filter(|it| !matches!(it.outcome, ListOutcome::Listed | ListOutcome::NotServed))
            .map(|it| &*it.resource.resource)
    }

    /// Returns the workloads that are still up to date. Leaves out the ReplicaSets and StatefulSets that the watches
    /// show to have changed since they were read, and their owners.
    pub(crate) fn current_workloads(
        &self,
        objects: &ObjectStore,
        inventory: &Inventory,
    ) -> Vec<ControllerObject> {
        let is_outdated = |it: &Workload| {
            let watched = match it.kind() {
                kind if *inventory.coverage(kind.as_str()) != Coverage::Listed => return false,
                WorkloadKind::ReplicaSet => objects.replica_sets.get(&it.key()).map(|set| &set.metadata),
                WorkloadKind::StatefulSet => objects.stateful_sets.get(&it.key()).map(|set| &set.metadata),
                _ => return false,
            };
            watched.is_none_or(|now| now.uid != it.metadata.uid || now.generation > it.metadata.generation)
        };

        let mut outdated: BTreeSet<&str> = BTreeSet::new();
        for object in &self.workloads {
            if let ControllerObject::Workload(workload) = object
                && is_outdated(workload)
            {
                outdated.insert(&workload.metadata.uid);
                outdated.extend(workload.metadata.controller().map(|owner| &*owner.uid));
            }
        }

        self.workloads.iter().filter(|it| !outdated.contains(&*it.metadata().uid)).cloned().collect()
    }

    /// Merges the inventory of this read with that of the watches. `watched` takes precedence for the watched kinds and
    /// for the scheduler's configuration.
    pub(crate) fn complete(&self, mut watched: Inventory, objects: &ObjectStore) -> Inventory {
        let mut read = self.inventory.clone();
        read.kinds.retain(|kind, _| !is_watched_kind(kind));
        read.kinds.append(&mut watched.kinds);
        read.skipped_objects.retain(|object| !is_watched_kind(&object.kind));
        read.skipped_objects.append(&mut watched.skipped_objects);

        for (key, pod) in std::mem::take(&mut read.pending_pods) {
            let is_current = objects.pods.get(&key).is_some_and(|now| {
                *now.uid() == pod.uid && now.spec.node_name == pod.node && now.status.phase == "Pending"
            });
            if is_current {
                watched.pending_pods.insert(key, pod);
            }
        }

        // The time of a quiet history is that of its last watch event.
        let captured_at = watched.captured_at.max(read.captured_at);
        Inventory {
            captured_at,
            has_session_clock: true,
            pending_pods: watched.pending_pods,
            terminating_pods: watched.terminating_pods,
            omits_namespaces: false,
            workload_without_pods: None,
            unprocessed_workloads: self.unprocessed_workloads(objects, captured_at.unwrap_or_default()),
            outage: watched.outage,
            version: watched.version,
            omitted_plugins: watched.omitted_plugins,
            omitted_extenders: watched.omitted_extenders,
            omissions: watched.omissions,
            approximations: watched.approximations,
            unused_settings: watched.unused_settings,
            untrusted_schedulers: watched.untrusted_schedulers,
            ..read
        }
    }

    fn unprocessed_workloads(
        &self,
        objects: &ObjectStore,
        now: Time,
    ) -> BTreeMap<(Str, NamespacedName), UnprocessedWorkload> {
        let mut workloads = self.inventory.unprocessed_workloads.clone();
        if !self.has_all_pods {
            workloads.retain(|_, it| it.change != Unprocessed::PodDeletion);
        }
        if workloads.is_empty() {
            return workloads;
        }

        let controlled = objects.pods.values().filter(|pod| pod.metadata.controller().is_some());
        let last_created =
            controlled.filter_map(|pod| pod.metadata.creation_timestamp).max().unwrap_or_default();
        let age = now.saturating_since(self.inventory.captured_at.unwrap_or(now));
        for workload in workloads.values_mut() {
            // The read proves no silence after it.
            workload.silent_since += age;
            if workload.change != Unprocessed::Creation {
                workload.silent_since = workload.silent_since.max(last_created);
            }
        }
        workloads
    }
}
