//! What a Sonobuoy archive has listed. It has no file for an empty list, but logs every query.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Str;
use schedscope_api::inventory::Coverage;
use serde_json::Value;

use super::walk::TextFile;

const QUERY_LOG: &str = "/meta/query-time.json";
const CONFIGURATION: &str = "/meta/config.json";

/// Returns whether a file has the path of Sonobuoy's record of its run.
pub(super) fn is_metadata(path: &str) -> bool {
    path.ends_with(QUERY_LOG) || path.ends_with(CONFIGURATION)
}

/// Returns the resource of a file that is named like one of Sonobuoy's lists, as `pods` or `deployments.apps`.
///
/// The names in early versions have no API group.
pub(super) fn resource_in(path: &str) -> Option<String> {
    let (_, list) = path.split_once("resources/")?;
    let name = list.strip_suffix(".json")?.rsplit('/').next()?.to_lowercase();

    match name.split('_').collect::<Vec<_>>()[..] {
        [resource] | ["core", _, resource] => Some(resource.to_owned()),
        [group, _, resource] => Some(format!("{resource}.{group}")),
        _ => None,
    }
}

/// The queries for one resource.
#[derive(Debug, Default)]
pub(super) struct Queries {
    /// The namespaces in which it was listed. An empty name stands for the whole cluster.
    listed: BTreeSet<Str>,
    has_failed: bool,
}

impl Queries {
    /// `namespaces` are all those of the cluster, or none if that is unknown.
    pub fn coverage(self, namespaces: &BTreeSet<Str>) -> Coverage {
        if self.has_failed {
            Coverage::Unavailable
        } else if self.listed.contains("") || !namespaces.is_empty() && self.listed.is_superset(namespaces) {
            Coverage::Listed
        } else {
            Coverage::Namespaces(self.listed)
        }
    }
}

/// Returns the queries of an archive by the lowercase name of their resource, or `None` if the files prove no list complete.
pub(super) fn queries(files: &[TextFile]) -> Option<BTreeMap<String, Queries>> {
    // The results of a plugin, which are further down, can imitate any file.
    let root =
        files.iter().filter_map(|file| file.path.strip_suffix(QUERY_LOG)).min_by_key(|root| root.len())?;
    let in_root = || files.iter().filter_map(|file| Some((file.path.strip_prefix(root)?, file)));
    in_root().find(|(path, _)| path.starts_with("/resources/cluster/"))?;
    in_root().find(|(path, _)| path.starts_with("/resources/ns/"))?;

    let read = |name: &str| -> Option<Value> {
        let (_, file) = in_root().find(|(path, _)| *path == name)?;
        serde_json::from_str(&file.source.text).ok()
    };
    if read(CONFIGURATION)?["Filters"]["LabelSelector"].as_str().is_some_and(|selector| !selector.is_empty())
    {
        return None;
    }

    let paths: BTreeSet<&str> = in_root().map(|(path, _)| path).collect();
    let mut by_resource: BTreeMap<String, Queries> = BTreeMap::new();
    for query in read(QUERY_LOG)?.as_array()? {
        let resource = query["queryobj"].as_str()?.to_lowercase();
        let namespace = query["namespace"].as_str().unwrap_or_default();
        // The log has no API groups, and the metrics API, which often fails, has the resources `pods` and `nodes` too.
        let is_listed = query["error"].is_null() || paths.contains(core_list(&resource, namespace).as_str());

        let queries = by_resource.entry(resource).or_default();
        if is_listed {
            queries.listed.insert(namespace.into());
        } else {
            queries.has_failed = true;
        }
    }
    Some(by_resource)
}

/// Returns the path of a list in the core API group.
fn core_list(resource: &str, namespace: &str) -> String {
    match namespace {
        "" => format!("/resources/cluster/core_v1_{resource}.json"),
        _ => format!("/resources/ns/{namespace}/core_v1_{resource}.json"),
    }
}
