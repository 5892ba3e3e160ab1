//! Finds the version in which an API server serves a kind.
//!
//! A list request cannot replace discovery: a user without permission gets 403 even for a resource that does not exist.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{APIGroupList, APIResourceList};
use kube::Client;

use schedscope_api::Kind;
use schedscope_api::conversion::{api_group, supported_versions};
use schedscope_api::dump::ResourceType;

use super::requests::{self, RequestError};

/// A resource that can be listed.
pub(super) struct ServedResource {
    pub resource: ResourceType,
    pub is_namespaced: bool,
}

/// The discovery documents of a server, requested on demand.
pub(super) struct Discovery {
    client: Client,
    /// The API groups apart from the core group, or `None` if discovery failed.
    groups: Option<APIGroupList>,
    versions: BTreeMap<String, Result<APIResourceList, RequestError>>,
}

impl Discovery {
    pub(super) async fn new(client: &Client) -> Self {
        let groups = requests::get(client, "/apis").await.ok();
        Self { client: client.clone(), groups, versions: BTreeMap::new() }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.groups.is_none() || self.versions.values().any(Result::is_err)
    }

    /// Returns a built-in resource in the newest supported version that the server serves, or else in any version.
    /// If discovery fails, returns the current version, so that the list request determines the outcome.
    pub(super) async fn find_built_in(&mut self, current: &ResourceType) -> Option<ServedResource> {
        let group = api_group(&current.api_version);
        if !group.is_empty() && self.groups.is_some() {
            let served = self.find(group, &current.kind, &supported_versions(&current.kind)).await;
            let mut documents = self.versions.iter().filter(|(version, _)| api_group(version) == group);
            if served.is_some() || documents.all(|(_, document)| document.is_ok()) {
                return served;
            }
        }
        let kind = Kind::ALL.iter().find(|kind| kind.as_str() == current.kind);
        Some(ServedResource {
            resource: current.clone(),
            is_namespaced: kind.is_none_or(|it| it.is_namespaced()),
        })
    }

    /// Returns a kind in the first version that serves it: those in `preferred`, then the others in the server's order.
    pub(super) async fn find(
        &mut self,
        group: &str,
        kind: &str,
        preferred: &[&str],
    ) -> Option<ServedResource> {
        let group = self.groups.as_ref()?.groups.iter().find(|it| it.name == group)?;
        let mut versions: Vec<String> = group.versions.iter().map(|it| it.group_version.clone()).collect();
        versions.sort_by_key(|version| preferred.iter().position(|it| it == version).unwrap_or(usize::MAX));

        for version in versions {
            if !self.versions.contains_key(&version) {
                let document = requests::get(&self.client, &requests::version_path(&version)).await;
                self.versions.insert(version.clone(), document);
            }

            let Some(Ok(document)) = self.versions.get(&version) else { continue };
            let mut listable =
                document.resources.iter().filter(|it| it.verbs.iter().any(|verb| verb == "list"));
            if let Some(found) = listable.find(|it| it.kind == kind) {
                let resource = ResourceType::new(&version, kind, &found.name);
                return Some(ServedResource { resource, is_namespaced: found.namespaced });
            }
        }
        None
    }
}

/// Returns the newest supported version in which the server serves a kind. Returns `None` if there is none, or if
/// discovery fails.
pub(crate) async fn served_version(client: &Client, kind: Kind) -> Option<&'static str> {
    let supported = supported_versions(kind.as_str());
    let mut discovery = Discovery::new(client).await;
    let served = discovery.find(api_group(kind.api_version()), kind.as_str(), &supported).await?;
    supported.into_iter().find(|version| *version == served.resource.api_version)
}
