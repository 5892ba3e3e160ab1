//! Reads what a scheduler's watches lack, again and again, from watches of its own.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use kube::Client;
use tokio::time::Instant;

use schedscope_api::Kind;
use schedscope_api::dump::{ClusterDump, ResourceType};

use super::discovery::Discovery;
use super::reducer::{may_keep, strip};
use super::replica::Replica;
use super::{ClusterReadError, ReadOptions, RequestError, read};
use crate::watch::Collection;

/// The kinds that a scheduler watches without the templates, conditions or container states that explain a pod.
const PARTLY_WATCHED: [Kind; 5] =
    [Kind::Pod, Kind::Node, Kind::ReplicaSet, Kind::StatefulSet, Kind::PersistentVolumeClaim];
const PENDING_OR_FAILED: &str = "status.phase!=Running,status.phase!=Succeeded";
/// How long it can take until a new kind of custom resource is read.
const DISCOVERY_LIFETIME: Duration = Duration::from_secs(300);

/// Returns successive dumps of what a scheduler does not watch, which has only the Pending and the failed pods. Only the
/// first read of a kind lists it. Dropping the mirror ends its watches.
pub struct Mirror {
    client: Client,
    options: ReadOptions,
    discovery: Option<(Instant, Discovery)>,
    replicas: Replicas,
}

impl std::fmt::Debug for Mirror {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Mirror").field("options", &self.options).finish_non_exhaustive()
    }
}

impl Mirror {
    /// Creates a mirror, which sends no request before the first read.
    pub fn new(client: Client, options: ReadOptions) -> Self {
        Self { client, options, discovery: None, replicas: Replicas::default() }
    }

    /// Returns the present objects.
    ///
    /// # Errors
    /// Returns the errors of [`read_cluster`](super::read_cluster), also while a watch of pods or nodes fails.
    pub async fn read(&mut self) -> Result<ClusterDump, ClusterReadError> {
        self.discovery.take_if(|(at, discovery)| at.elapsed() > DISCOVERY_LIFETIME || discovery.has_failed());
        let (_, discovery) = match &mut self.discovery {
            Some(known) => known,
            unknown => unknown.insert((Instant::now(), Discovery::new(&self.client).await)),
        };
        read(&self.client, &self.options, discovery, Some(&self.replicas)).await
    }
}

/// The collections that have been read.
#[derive(Default)]
pub(super) struct Replicas(Mutex<Vec<(Collection, Replica<String>)>>);

impl Replicas {
    pub fn includes(resource: &ResourceType) -> bool {
        let kind = Kind::ALL.iter().find(|kind| kind.as_str() == resource.kind);
        kind.is_none_or(|kind| !kind.is_watched() || PARTLY_WATCHED.contains(kind))
    }

    /// Returns the stripped objects of a resource, and starts to watch it if it is new.
    pub async fn objects(
        &self,
        client: &Client,
        options: &ReadOptions,
        resource: &ResourceType,
        namespace: Option<&str>,
    ) -> Result<Vec<String>, RequestError> {
        let is_pod = resource.api_version == "v1" && resource.kind == "Pod";
        let selector = if is_pod { PENDING_OR_FAILED } else { "" };
        let collection = Collection::new(&resource.api_version, namespace, &resource.resource, selector);

        let all = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = all().extract_if(.., |(known, _)| *known == collection).next();
        let (collection, mut replica) = known.unwrap_or_else(|| {
            let (options, resource) = (options.clone(), resource.clone());
            let reduce =
                move |object| may_keep(&resource, &object).then(|| strip(&options, &resource, object));
            (collection.clone(), Replica::start(client, collection, reduce))
        });

        let objects = replica.objects().await;
        all().push((collection, replica));
        objects
    }
}
