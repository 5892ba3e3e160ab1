//! Reads a live cluster without writes. `schedscope dump`, `--live` and the console's [`Mirror`] all use this reader.
//!
//! Each object is reduced to the fields that a dump may contain as soon as its page arrives.

mod discovery;
mod mirror;
mod owners;
mod pod_report;
mod poller;
mod reducer;
mod replica;
pub(crate) mod requests;
mod rows;
mod schedulers;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::{join, join_all};
use kube::Client;
use serde_json::Value;
use tokio::sync::{Mutex, Semaphore};

use schedscope_api::admission_policies::ADMISSION_KINDS;
use schedscope_api::control_plane::{Component, LEASE_NAMESPACE};
use schedscope_api::dump::{ClusterDump, ListOutcome, ObjectList, ResourceOutcome, ResourceType};
use schedscope_api::inventory::emulated_version;
use schedscope_api::reported::RELATED_KINDS;
use schedscope_api::{Kind, autoscaling, webhooks};

use crate::clock;
pub(crate) use discovery::served_version;
use discovery::{Discovery, ServedResource};
pub use mirror::Mirror;
use mirror::Replicas;
use owners::group_kind;
pub use pod_report::{ContainerReport, ContainerState, PodFollower, PodReport, Termination};
pub use poller::ClusterPoller;
use reducer::Reducer;
use requests::Form;
pub use requests::RequestError;
pub use rows::{Changes, EventRow, EventRows, PodRows, read_event_rows, read_pod_rows};
pub use schedulers::read_schedulers;
pub(crate) use schedulers::scheduler_without_election;

/// The workloads that are not a [`Kind`], and what scales them, as API version, kind and resource.
const WORKLOADS: &[(&str, &str, &str)] = &[
    ("apps/v1", "Deployment", "deployments"),
    ("apps/v1", "DaemonSet", "daemonsets"),
    ("batch/v1", "Job", "jobs"),
    ("batch/v1", "CronJob", "cronjobs"),
    ("autoscaling/v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers"),
];
/// Maximum number of custom kinds to list. Any user who can create a pod can name an owner of any kind.
const MAX_CUSTOM_KINDS: usize = 100;
/// Maximum number of kinds that are listed at a time. Lists are expensive for the API server.
const MAX_CONCURRENT_LISTS: usize = 4;

/// Options for reading a cluster.
#[derive(Clone, Debug)]
pub struct ReadOptions {
    /// The namespace to list if a kind is forbidden across all namespaces.
    pub namespace: String,
    /// Annotations to retain in addition to those that schedscope reads.
    pub annotations: Vec<String>,
    /// Whether each workload gets the [digest](schedscope_api::template_digest::TemplateDigest) of its pod template.
    /// Such a dump must stay in memory.
    pub has_template_digests: bool,
    /// Whether all messages of Events, conditions and waiting containers are retained. They can contain credentials.
    pub has_all_messages: bool,
}

/// An error that leaves nothing to analyze.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClusterReadError {
    /// The user may list pods neither in all namespaces nor in the fallback namespace.
    #[error(
        "listing pods is forbidden, both in all namespaces and in namespace {namespace:?}: use -n to select a \
         namespace that you can read"
    )]
    PodsForbidden {
        /// The fallback namespace.
        namespace: String,
    },
    /// Pods or nodes could not be listed for a reason other than permissions.
    #[error("listing {resource}: {message}")]
    Failed {
        /// The resource that could not be listed.
        resource: String,
        /// The error message.
        message: String,
    },
}

/// Returns the built-in resources that [`read_cluster`] lists, in their current versions.
pub fn built_in_resources() -> Vec<ResourceType> {
    let kinds = Kind::ALL.iter().rev().map(|kind| (kind.api_version(), kind.as_str(), kind.resource()));
    let admission = ADMISSION_KINDS.map(|(kind, resource)| (webhooks::API_VERSION, kind, resource));
    let all = kinds.chain(WORKLOADS.iter().copied()).chain(admission).chain([("v1", "Event", "events")]);
    all.map(|(version, kind, resource)| ResourceType::new(version, kind, resource)).collect()
}

/// Returns when a built-in kind is listed. The kinds of one stage are listed concurrently.
///
/// Objects precede those that they refer to, which are created earlier. An object that is created during the read
/// therefore does not appear to have a dangling reference.
fn stage(resource: &ResourceType) -> u8 {
    match resource.kind.as_str() {
        "Pod" => 0,
        "Node" | "PersistentVolumeClaim" | "ResourceClaim" | "VolumeAttachment" | "ReplicaSet" | "Job" => 1,
        "Namespace" | "StorageClass" | "CSIDriver" | "PriorityClass" | "DeviceClass" => 3,
        _ => 2,
    }
}

/// Lists the built-in kinds, the custom resources that own pods or report on them, and the configuration of the
/// schedulers. The outcome for each kind is in the dump's metadata.
///
/// # Errors
/// Returns an error if no pods can be listed, or if listing nodes fails for a reason other than permissions.
pub async fn read_cluster(client: &Client, options: &ReadOptions) -> Result<ClusterDump, ClusterReadError> {
    read(client, options, &mut Discovery::new(client).await, None).await
}

async fn read(
    client: &Client,
    options: &ReadOptions,
    discovery: &mut Discovery,
    replicas: Option<&Replicas>,
) -> Result<ClusterDump, ClusterReadError> {
    let reader = Reader {
        client,
        options,
        replicas,
        reducer: Arc::new(Mutex::new(Reducer::new(options.clone()))),
        lists: Semaphore::new(MAX_CONCURRENT_LISTS),
    };
    let mut dump = ClusterDump::default();
    // A user may be allowed to list objects but not to read the version.
    if let Ok(info) = client.apiserver_version().await {
        dump.metadata.emulated_version = emulated_version(&info.minor, info.emulation_minor.as_deref());
        dump.metadata.server_version = Some(info.git_version);
    }
    // Only a response shows the server's time.
    dump.metadata.captured_at = Some(clock::now().truncate_to_second());

    for listing in reader.read_built_in(discovery).await? {
        listing.add_to(&mut dump);
    }

    // Only a role that names them may read the Leases of other schedulers, and no verdict depends on those.
    let components: Vec<&str> = Component::elected().map(|it| it.info().name).collect();
    let mut lease_names = std::mem::take(&mut reader.reducer.lock().await.scheduler_names);
    lease_names.extend(components.iter().map(|name| (*name).to_owned()));
    let keys = lease_names.iter().map(|name| (LEASE_NAMESPACE, name.as_str())).collect();
    let leases = ResourceType::new("coordination.k8s.io/v1", "Lease", "leases");
    reader.read_named(leases, keys, &components, &mut dump).await;

    let keys = autoscaling::NAMESPACES.map(|namespace| (namespace, autoscaling::STATUS_CONFIG_MAP));
    let config_maps = ResourceType::new("v1", "ConfigMap", "configmaps");
    reader.read_named(config_maps, keys.into(), &[], &mut dump).await;

    for listing in reader.read_custom(discovery).await {
        listing.add_to(&mut dump);
    }
    if replicas.is_some() {
        return Ok(dump);
    }
    let schedulers = std::mem::take(&mut reader.reducer.lock().await.schedulers);
    let (schedulers, config_maps) = schedulers.read_configurations(client).await;
    dump.metadata.schedulers = schedulers;
    // A dump has one file for each resource.
    if let Some(list) = config_maps {
        match dump.lists.iter_mut().find(|it| it.resource == list.resource) {
            Some(statuses) => statuses.items.extend(list.items),
            None => dump.lists.push(list),
        }
    }
    Ok(dump)
}

fn check_required(result: &ResourceOutcome, options: &ReadOptions) -> Result<(), ClusterReadError> {
    let failed = |message: &str| ClusterReadError::Failed {
        resource: result.resource.resource.clone(),
        message: message.to_owned(),
    };
    match (result.resource.kind.as_str(), &result.outcome) {
        ("Pod", ListOutcome::Forbidden) => {
            Err(ClusterReadError::PodsForbidden { namespace: options.namespace.clone() })
        }
        ("Pod" | "Node", ListOutcome::Failed { message }) => Err(failed(message)),
        ("Pod" | "Node", ListOutcome::NotServed) => Err(failed("the server does not serve this resource")),
        _ => Ok(()),
    }
}

/// The result of reading one resource.
struct Listing {
    result: ResourceOutcome,
    /// The reduced objects, if the resource could be listed.
    items: Option<Vec<String>>,
}

impl Listing {
    fn add_to(self, dump: &mut ClusterDump) {
        dump.lists
            .extend(self.items.map(|items| ObjectList { resource: self.result.resource.clone(), items }));
        dump.metadata.resources.push(self.result);
    }
}

/// The state of one read.
struct Reader<'a> {
    client: &'a Client,
    options: &'a ReadOptions,
    /// The watches that replace the lists, for a [`Mirror`].
    replicas: Option<&'a Replicas>,
    reducer: Arc<Mutex<Reducer>>,
    lists: Semaphore,
}

impl Reader<'_> {
    /// Returns the listings in the order of [`built_in_resources`].
    async fn read_built_in(&self, discovery: &mut Discovery) -> Result<Vec<Listing>, ClusterReadError> {
        let resources = built_in_resources();
        let mut listings = Vec::new();
        for current in resources.iter().map(stage).collect::<BTreeSet<_>>() {
            let mut reads = Vec::new();
            for resource in &resources {
                if stage(resource) != current || self.replicas.is_some() && !Replicas::includes(resource) {
                    continue;
                }
                if let Some(served) = discovery.find_built_in(resource).await {
                    reads.push(self.read(served));
                } else {
                    let result =
                        ResourceOutcome { resource: resource.clone(), outcome: ListOutcome::NotServed };
                    listings.push(Listing { result, items: None });
                }
            }

            listings.extend(join_all(reads).await);
            for listing in &listings {
                check_required(&listing.result, self.options)?;
            }
        }

        listings
            .sort_by_key(|listing| resources.iter().position(|it| it.kind == listing.result.resource.kind));
        Ok(listings)
    }

    /// Lists the custom resources that own pods or report on them, and then their owners.
    async fn read_custom(&self, discovery: &mut Discovery) -> Vec<Listing> {
        let owned = |(group, kind): (&str, &str)| (group.to_owned(), kind.to_owned());
        let mut known: BTreeSet<_> = built_in_resources().iter().map(group_kind).collect();
        known.insert(owned(("coordination.k8s.io", "Lease")));

        let mut wanted: BTreeSet<_> = RELATED_KINDS.iter().copied().map(owned).collect();
        wanted.insert(owned(("config.openshift.io", "Scheduler")));
        let mut kept = &known | &wanted;

        // A listed object may have a controller of yet another kind, so this repeats until no kind is new.
        let mut listings: Vec<Listing> = Vec::new();
        loop {
            wanted.extend(self.reducer.lock().await.owners.of(&kept).map(|(kind, _)| kind.clone()));
            let mut reads = Vec::new();
            while let Some(kind) = wanted.pop_first() {
                if listings.len() + reads.len() < MAX_CUSTOM_KINDS
                    && known.insert(kind.clone())
                    && let Some(served) = discovery.find(&kind.0, &kind.1, &[]).await
                {
                    reads.push(self.read(served));
                }
            }

            let mut has_changed = !reads.is_empty();
            listings.extend(join_all(reads).await);

            let owners = &self.reducer.lock().await.owners;
            for Listing { result, items } in &listings {
                let kind = group_kind(&result.resource);
                let items = items.as_deref().unwrap_or_default();
                // A list that is empty or has failed reveals no object, and explains why an owner is missing.
                if !kept.contains(&kind) && (items.is_empty() || owners.confirm(&kind, items, &kept)) {
                    has_changed |= kept.insert(kind);
                }
            }

            if !has_changed {
                listings.retain(|listing| kept.contains(&group_kind(&listing.result.resource)));
                return listings;
            }
        }
    }

    /// Lists a resource in all namespaces, or else in the fallback namespace.
    async fn read(&self, served: ServedResource) -> Listing {
        let _permit = self.lists.acquire().await;
        let ServedResource { resource, is_namespaced } = served;
        let namespace = self.options.namespace.clone();

        let mut outcome = ListOutcome::Listed;
        let mut result = self.list(&resource, None).await;

        let is_namespace = resource.api_version == "v1" && resource.kind == "Namespace";
        if matches!(result, Err(RequestError::Forbidden { .. })) && (is_namespaced || is_namespace) {
            result = if is_namespace {
                let path = requests::path("v1", None, "namespaces", Some(&namespace));
                self.get(&resource, &path).await
            } else {
                self.list(&resource, Some(&namespace)).await
            };
            // The namespace may not exist.
            if result == Err(RequestError::NotFound) {
                result = Err(RequestError::Forbidden { message: String::new() });
            }
            outcome = ListOutcome::ListedInNamespace { namespace };
        }

        match &result {
            Ok(_) => {}
            Err(RequestError::Forbidden { .. }) => outcome = ListOutcome::Forbidden,
            Err(RequestError::NotFound) => outcome = ListOutcome::NotServed,
            Err(error) => outcome = ListOutcome::Failed { message: error.to_string() },
        }
        Listing { result: ResourceOutcome { resource, outcome }, items: result.ok() }
    }

    /// Adds single objects by namespace and name. Many clusters lack them, so that is not recorded as a gap. A forbidden
    /// one is a gap only if its name is `required`.
    async fn read_named(
        &self,
        resource: ResourceType,
        keys: Vec<(&str, &str)>,
        required: &[&str],
        dump: &mut ClusterDump,
    ) {
        let mut items = Vec::new();
        let mut gap = None;
        for (namespace, name) in keys {
            let path = requests::path(&resource.api_version, Some(namespace), &resource.resource, Some(name));
            match self.get(&resource, &path).await {
                Ok(object) => items.extend(object),
                Err(RequestError::Forbidden { .. }) if required.contains(&name) => {
                    gap = Some(ListOutcome::Forbidden)
                }
                Err(RequestError::Forbidden { .. } | RequestError::NotFound) => {}
                Err(error) => {
                    gap = Some(ListOutcome::Failed { message: error.to_string() });
                    break;
                }
            }
        }

        if let Some(outcome) = gap {
            dump.metadata.resources.push(ResourceOutcome { resource: resource.clone(), outcome });
        }
        if !items.is_empty() {
            dump.lists.push(ObjectList { resource, items });
        }
    }

    /// Lists a resource page by page. Starts again if the server no longer has the snapshot of the first page.
    async fn list(
        &self,
        resource: &ResourceType,
        namespace: Option<&str>,
    ) -> Result<Vec<String>, RequestError> {
        /// Maximum number of times that a list starts again.
        const MAX_RESTARTS: usize = 2;

        if let Some(replicas) = self.replicas {
            let mut items = replicas.objects(self.client, self.options, resource, namespace).await?;
            let is_kept = |reducer: &mut Reducer, resource: &ResourceType, item: &str| {
                serde_json::from_str(item).is_ok_and(|object| reducer.keeps(resource, &object))
            };
            let task = move |reducer: &mut Reducer, resource: &ResourceType| {
                items.retain(|item| is_kept(reducer, resource, item));
                items
            };
            return self.with_reducer(resource, task).await;
        }

        let path = requests::path(&resource.api_version, namespace, &resource.resource, None);
        let mut items = Vec::new();
        let mut token = String::new();
        let mut n_restarts = 0;
        let mut previous = Vec::new();
        loop {
            // The previous page is reduced while the next one is requested.
            let next = requests::page(self.client, &path, Form::Objects, &token);
            let (reduced, next) = join(self.reduce(resource, std::mem::take(&mut previous)), next).await;
            items.extend(reduced?);

            match next {
                Ok(page) => {
                    token = page.metadata.continue_.unwrap_or_default();
                    if token.is_empty() {
                        items.extend(self.reduce(resource, page.items).await?);
                        return Ok(items);
                    }
                    previous = page.items;
                }
                Err(RequestError::Expired(_)) if n_restarts < MAX_RESTARTS => {
                    n_restarts += 1;
                    items.clear();
                    token.clear();
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Reads the object at `path`, as a list.
    async fn get(&self, resource: &ResourceType, path: &str) -> Result<Vec<String>, RequestError> {
        self.reduce(resource, vec![requests::get(self.client, path).await?]).await
    }

    async fn reduce(
        &self,
        resource: &ResourceType,
        objects: Vec<Value>,
    ) -> Result<Vec<String>, RequestError> {
        let task = |reducer: &mut Reducer, resource: &ResourceType| {
            objects.into_iter().filter_map(|object| reducer.reduce(resource, object)).collect()
        };
        self.with_reducer(resource, task).await
    }

    /// Runs a task on another thread, so that this one can receive the next page.
    async fn with_reducer(
        &self,
        resource: &ResourceType,
        task: impl FnOnce(&mut Reducer, &ResourceType) -> Vec<String> + Send + 'static,
    ) -> Result<Vec<String>, RequestError> {
        let mut reducer = Arc::clone(&self.reducer).lock_owned().await;
        let resource = resource.clone();
        let running = tokio::task::spawn_blocking(move || task(&mut reducer, &resource));
        running.await.map_err(|error| RequestError::other(&error))
    }
}
