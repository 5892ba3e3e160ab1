//! What `schedscope pending` reads and a scheduler does not watch: workloads, Events, container states, Leases and
//! webhooks.

use std::collections::BTreeSet;

use schedscope_api::dump::{ClusterDump, DumpMetadata, Outcome};
use schedscope_api::inventory::{Coverage, Inventory, Unprocessed};
use schedscope_api::manifest::{FileOptions, LoadOptions, Loader, ManifestErrors, Source};
use schedscope_api::workloads::{ControllerObject, Workload, WorkloadKind};
use schedscope_api::{Kind, ObjectStore, Time, webhooks};

/// The result of one read of the unwatched parts of a cluster.
#[derive(Debug)]
pub struct Supplement {
    inventory: Inventory,
    metadata: DumpMetadata,
    workloads: Vec<ControllerObject>,
}

impl Supplement {
    pub(crate) fn decode(dump: ClusterDump) -> Result<Self, ManifestErrors> {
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
            workloads: loaded.controller_objects,
        })
    }

    /// Returns the resources that could not be listed in all namespaces, such as `events`.
    pub fn unread(&self) -> impl Iterator<Item = &str> {
        // Most users may not list webhook configurations, and webhooks are then assumed to work.
        let all =
            self.metadata.resources.iter().filter(|it| it.resource.api_version != webhooks::API_VERSION);
        all.filter(|it| !matches!(it.outcome, Outcome::Listed | Outcome::NotServed))
            .map(|it| &*it.resource.resource)
    }

    /// Returns the workloads, except the sets that the watches show to have changed since, and their owners.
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

    /// Adds what shows whether the components that replace pods and add nodes work.
    pub(crate) fn add_components_to(&self, inventory: &mut Inventory) {
        inventory.autoscaling.clone_from(&self.inventory.autoscaling);
        inventory.leases.clone_from(&self.inventory.leases);
        inventory.pod_webhooks.clone_from(&self.inventory.pod_webhooks);
        inventory.failure_events.clone_from(&self.inventory.failure_events);
    }

    /// Adds what was read to the inventory of the watched objects, which are as of `now`.
    pub(crate) fn add_to(&self, inventory: &mut Inventory, objects: &ObjectStore, now: Time) {
        let read = self.inventory.clone();
        let is_unwatched = |name: &str| Kind::ALL.iter().all(|kind| kind.as_str() != name);
        inventory.kinds.extend(read.kinds.into_iter().filter(|(kind, _)| is_unwatched(kind)));
        inventory
            .skipped_objects
            .extend(read.skipped_objects.into_iter().filter(|it| is_unwatched(&it.kind)));
        inventory.scheduling_events = read.scheduling_events;
        inventory.reported = read.reported;
        inventory.pod_autoscalers = read.pod_autoscalers;
        self.add_components_to(inventory);
        for (key, pod) in read.pending_pods {
            if objects.pods.get(&key).is_some_and(|it| it.status.phase == "Pending") {
                inventory.pending_pods.entry(key).or_insert(pod);
            }
        }
        inventory.unprocessed_workloads = read.unprocessed_workloads;
        // The read has only the Pending pods, so it cannot show that one is missing.
        inventory.unprocessed_workloads.retain(|_, it| it.change != Unprocessed::PodDeletion);
        if inventory.unprocessed_workloads.is_empty() {
            return;
        }
        let controlled = objects.pods.values().filter(|pod| pod.metadata.controller().is_some());
        let last_created = controlled.filter_map(|pod| pod.metadata.creation_timestamp).max();
        let age = now.saturating_since(read.captured_at.unwrap_or(now));
        for workload in inventory.unprocessed_workloads.values_mut() {
            // The read had only the Pending pods, and proves no silence after it.
            let last_sign =
                last_created.filter(|_| workload.change != Unprocessed::Creation).unwrap_or(Time::ZERO);
            workload.silent_since = last_sign.max(workload.silent_since + age);
        }
    }
}
