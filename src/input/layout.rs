//! Derives information from file paths in the layouts of known support bundle collectors: the kind of the objects that
//! have no `kind` field, which lists are complete, and which could not be collected.
//!
//! Velero backups need no entry: their objects have a `kind`, and their paths do not show whether a list is complete.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::manifest::{self, FileOptions, Loaded, TypeMeta};
use schedscope_api::transcript::RequestError;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Object, Str, Time};
use serde_json::Value;

use super::collectors::CollectorRoots;
use super::content::{file_name, has_manifest_extension, is_timestamp_file};
use super::log_likeness::LogLikeness;
use super::report::SkippedFile;
use super::sonobuoy::{self, Queries};
use super::walk::TextFile;

/// The names that collectors use instead of resource names, without hyphens.
const ALIASES: [(&str, &str); 7] = [
    ("node", "nodes"),
    ("pod", "pods"),
    ("pdbs", "poddisruptionbudgets"),
    ("pvs", "persistentvolumes"),
    ("pvcs", "persistentvolumeclaims"),
    ("resourcequota", "resourcequotas"),
    ("storage", "storageclasses"),
];

/// A kind that matters for scheduling.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Resource {
    api_version: &'static str,
    kind: &'static str,
}

impl Resource {
    /// Looks up a resource name, or a collector's name for it such as `pod-disruption-budgets`.
    fn find(name: &str) -> Option<Self> {
        let name = name.replace('-', "");
        let name = ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name.as_str(), |(_, name)| *name);
        if let Some(kind) = Kind::ALL.iter().find(|kind| kind.resource() == name) {
            return Some(Self { api_version: kind.api_version(), kind: kind.as_str() });
        }
        let singular = name.strip_suffix('s')?;
        match WorkloadKind::ALL.iter().find(|kind| kind.as_str().eq_ignore_ascii_case(singular)) {
            Some(kind) => Some(Self { api_version: kind.api_version(), kind: kind.as_str() }),
            None => (singular == "event").then_some(Self { api_version: "v1", kind: "Event" }),
        }
    }

    /// Looks up a resource in the API server's notation: `pods` or `deployments.apps`.
    fn find_qualified(name: &str) -> Option<Self> {
        let (name, group) = name.split_once('.').unwrap_or((name, ""));
        Self::find(name)
            .filter(|found| found.api_version.rsplit_once('/').map_or("", |(group, _)| group) == group)
    }

    /// Returns the resource of a list in a Sonobuoy archive. Other API groups have resources of the same names.
    fn of_sonobuoy_list(path: &str) -> Option<Self> {
        let name = sonobuoy::resource_in(path)?;
        if name.contains('.') { Self::find_qualified(&name) } else { Self::find(&name) }
    }

    /// Returns the resource that a file is named for: `pods.json.gz`, or `cluster-resources/pods/shop.json`.
    fn of_file(path: &str) -> Option<Self> {
        let mut parts = path.rsplit('/');
        match (parts.next()?, parts.next(), parts.next()) {
            (_, Some(resource), Some("cluster-resources")) => Self::find(resource),
            // A singular name is that of one object, or of something else.
            (name, ..) => Self::find(name.split('.').next().filter(|name| name.ends_with('s'))?),
        }
    }

    /// Returns whether `text` is a typed list of this kind. kubectl prints `kind` first in JSON and almost last
    /// in YAML.
    fn is_typed_list(self, text: &str) -> bool {
        const WINDOW: usize = 512;
        let head = text.get(..text.floor_char_boundary(WINDOW));
        let tail = text.get(text.floor_char_boundary(text.len().saturating_sub(WINDOW))..);
        [head, tail].iter().flatten().any(|part| part.contains(&format!("{}List", self.kind)))
    }
}

/// Returns the kind that a JSON or YAML file, which may be compressed, is named for.
pub(super) fn kind_of_manifest(path: &str) -> Option<&'static str> {
    let is_manifest = has_manifest_extension(path) || has_manifest_extension(stem(file_name(path)));
    if !is_manifest {
        return None;
    }
    Resource::of_file(path).map(|resource| resource.kind)
}

fn has_node(file: &TextFile) -> bool {
    file.source.text.contains("Node")
        && manifest::unstructured(std::slice::from_ref(&file.source)).any(|object| object["kind"] == "Node")
}

/// Returns the lowest [`LogLikeness`] among the files that were found in a directory or an archive and that have Nodes.
/// Returns `None` if no file has a higher one, so that no file is parsed if all paths rank alike.
fn likeness_of_nodes(files: &[TextFile]) -> Option<LogLikeness> {
    let is_found = |file: &&TextFile| !file.is_named && !is_timestamp_file(&file.path);
    let mut found: Vec<&TextFile> = files.iter().filter(is_found).collect();
    found.sort_by_key(|file| (file.log_likeness, file.source.text.len()));
    let highest = found.last()?.log_likeness;
    found.into_iter().find(|file| file.log_likeness < highest && has_node(file)).map(|file| file.log_likeness)
}

/// The role of a file in a known layout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// The complete list of a resource, in one namespace or in the cluster.
    List { resource: Resource, namespace: Option<Str> },
    /// One object of an OpenShift Insights archive.
    InsightsObject(Resource),
    /// The errors that a troubleshoot.sh collector received for a resource.
    Errors(Resource),
    /// The start and end time of an OpenShift must-gather.
    Timestamps,
    /// The configuration or the query log of Sonobuoy.
    RunRecord,
}

impl Role {
    /// Returns what the decoder needs to know about a file with this role.
    pub(crate) fn file_options(&self) -> FileOptions {
        let (resource, namespace) = match self {
            Self::List { resource, namespace } => (resource, namespace.clone()),
            Self::InsightsObject(resource) => (resource, None),
            Self::Errors(_) | Self::Timestamps | Self::RunRecord => return FileOptions::default(),
        };
        let default_type = Some(TypeMeta::new(resource.api_version, resource.kind));
        FileOptions { default_type, namespace, ..FileOptions::default() }
    }

    /// Returns the role of a file that is recognized by its path alone, whatever it starts with.
    fn of_metadata(path: &str) -> Option<Self> {
        let mut parts = path.rsplit('/');
        match (parts.next()?, parts.next()?) {
            _ if is_timestamp_file(path) => Some(Self::Timestamps),
            _ if sonobuoy::is_metadata(path) => Some(Self::RunRecord),
            (file, "cluster-resources") => {
                let name = file.strip_suffix("-errors.json").or_else(|| file.strip_suffix("-info.json"))?;
                Resource::find(name).map(Self::Errors)
            }
            _ => None,
        }
    }
}

/// The layouts of the files of one input, and what they show about its cluster.
#[derive(Debug, Default)]
pub(super) struct Layout {
    collector_roots: CollectorRoots,
    likeness_of_nodes: Option<LogLikeness>,
    /// The directories that have the node list of `kubectl cluster-info dump`.
    cluster_info_roots: BTreeSet<String>,
    /// What Sonobuoy has listed, by resource.
    queries: BTreeMap<String, Queries>,
    /// The kinds that could not be listed.
    failed: BTreeMap<&'static str, Coverage>,
    captured_at: Option<Time>,
    /// Whether a collector wrote the files.
    is_snapshot: bool,
    /// Whether the collector may have been restricted to namespaces that its lists do not reveal.
    may_omit_namespaces: bool,
    has_insights_archive: bool,
    has_must_gather: bool,
}

impl Layout {
    pub fn new(files: &[TextFile]) -> Self {
        let nodes = Resource { api_version: "v1", kind: Kind::Node.as_str() };
        let roots = files.iter().filter_map(|file| {
            let (directory, name) = file.path.rsplit_once('/')?;
            (stem(name) == "nodes" && nodes.is_typed_list(&file.source.text)).then(|| directory.to_owned())
        });
        let paths: Vec<&str> = files.iter().map(|file| file.path.as_str()).collect();
        let collector_roots = CollectorRoots::find(&paths);
        Self {
            collector_roots,
            likeness_of_nodes: likeness_of_nodes(files),
            cluster_info_roots: roots.collect(),
            queries: sonobuoy::queries(files).unwrap_or_default(),
            ..Self::default()
        }
    }

    /// Returns whether a file was found in a place where its collector stores no objects.
    pub fn excludes(&self, file: &TextFile) -> bool {
        !file.is_named && self.collector_roots.excludes(&file.path)
    }

    /// Returns whether a file looks more like a log than the file with the nodes does. A name such as `pods.txt`
    /// outweighs that, unless the file has a node.
    pub fn may_be_log(&self, file: &TextFile) -> bool {
        self.likeness_of_nodes.is_some_and(|nodes| nodes < file.log_likeness)
            && (Resource::of_file(&file.path).is_none() || has_node(file))
    }

    /// Returns the role of a file, if its path belongs to a known layout.
    pub fn role(&self, file: &TextFile) -> Option<Role> {
        if !file.is_named
            && let Some(role) = Role::of_metadata(&file.path)
        {
            return Some(role);
        }

        let text = &file.source.text;
        let name = stem(file_name(&file.path));
        let directories: Vec<&str> = file.path.split('/').collect();
        let (_, directories) = directories.split_last()?;

        let list = |resource: &str, namespace: Option<&str>| {
            Some(Role::List { resource: Resource::find(resource)?, namespace: namespace.map(Str::from) })
        };
        let typed_list = |namespace| {
            let role = list(name, namespace)?;
            is_typed_list_of(name, text).then_some(role)
        };
        let is_root = |directories: &[&str]| self.cluster_info_roots.contains(&directories.join("/"));

        match *directories {
            // troubleshoot.sh.
            [.., "cluster-resources"] => list(name, None),
            [.., "cluster-resources", resource] => list(resource, Some(name)),
            // OpenShift Insights.
            [.., "config", resource @ ("node" | "persistentvolumes")]
            | [.., "config", resource @ ("pod" | "pdbs"), _]
            | [.., "config", resource @ "pdbs"]
            | [.., "config", "storage", resource @ "storageclasses"]
            | [.., "conditional", "namespaces", _, resource @ "pods", _]
                if text.starts_with('{') && text.contains("\"metadata\"") =>
            {
                Resource::find(resource).map(Role::InsightsObject)
            }
            // OpenShift must-gather.
            [.., "cluster-scoped-resources", _] => typed_list(None),
            [.., "namespaces", namespace, _] => typed_list(Some(namespace)),
            // kubectl cluster-info dump --output-directory.
            _ if name == "nodes" && is_root(directories) => typed_list(None),
            [ref root @ .., namespace] if is_root(root) => typed_list(Some(namespace)),
            _ => None,
        }
    }

    /// Records what a file shows. `has_objects` is whether it was decoded as objects or as an empty list.
    pub fn observe(&mut self, file: &TextFile, role: Option<&Role>, has_objects: bool) {
        self.is_snapshot |= has_objects && (role.is_some() || file.findings.has_logs);
        // `kubectl cluster-info dump` lists two namespaces by default.
        self.may_omit_namespaces |= has_objects && file.findings.has_logs;
        self.failed.extend(file.findings.errors.iter().filter_map(|error| failed_list(error, &file.path)));
        self.has_must_gather |= matches!(role, Some(Role::List { namespace: Some(_), .. }))
            && file.path.rsplit('/').nth(3) == Some("namespaces");

        let text = &file.source.text;
        match role {
            Some(Role::Errors(resource)) => {
                if let Some(coverage) = failure(text) {
                    self.failed.insert(resource.kind, coverage);
                }
            }
            Some(Role::Timestamps) => self.captured_at = self.captured_at.max(last_timestamp(text)),
            _ if !has_objects => {}
            Some(Role::InsightsObject(_)) => self.has_insights_archive = true,
            // troubleshoot.sh writes the namespaces that it was restricted to as an array.
            Some(Role::List { resource, .. }) if resource.kind == Kind::Namespace.as_str() => {
                self.may_omit_namespaces |= !resource.is_typed_list(text);
            }
            Some(Role::List { .. } | Role::RunRecord) | None => {}
        }
    }

    /// Returns whether the input has an OpenShift Insights archive, which has only a selection of the pods.
    pub(crate) const fn has_insights_archive(&self) -> bool {
        self.has_insights_archive
    }

    /// Adds what the layouts show to the inventory of `loaded`. Nothing was loaded from the `skipped` files.
    pub fn apply_to(self, loaded: &mut Loaded, skipped: &[SkippedFile]) {
        let Loaded { objects, inventory, .. } = loaded;
        inventory.is_snapshot |= self.is_snapshot;
        inventory.has_chosen_namespaces = self.has_must_gather;
        inventory.captured_at = self.captured_at.or(inventory.captured_at);
        add_queries(self.queries, objects, skipped, inventory);

        if self.may_omit_namespaces {
            let namespaces = objects.iter().map(|object| match object.kind() {
                Kind::Namespace => &object.metadata().name,
                _ => &object.metadata().namespace,
            });
            let namespaces: BTreeSet<Str> = namespaces.filter(|name| !name.is_empty()).cloned().collect();
            for (kind, coverage) in inventory.kinds.iter_mut().filter(|(_, it)| **it == Coverage::Listed) {
                match Kind::ALL.iter().find(|known| known.as_str() == &**kind) {
                    Some(Kind::Namespace) => *coverage = Coverage::Present,
                    Some(known) if !known.is_namespaced() => {}
                    _ => *coverage = Coverage::Namespaces(namespaces.clone()),
                }
            }
        }
        for (kind, coverage) in self.failed {
            match inventory.coverage(kind) {
                Coverage::Listed => {}
                // Most kinds matter only in their own namespace, but pods compete with those of all others.
                Coverage::Namespaces(_) if kind != Kind::Pod.as_str() => {}
                _ => _ = inventory.kinds.insert(kind.into(), coverage),
            }
        }
        let pods = Kind::Pod.as_str();
        if self.has_insights_archive
            && matches!(inventory.coverage(pods), Coverage::Absent | Coverage::Present)
        {
            inventory.kinds.insert(pods.into(), Coverage::Unavailable);
        }
    }
}

/// Sets the coverage of the kinds that Sonobuoy has queried.
fn add_queries(
    by_resource: BTreeMap<String, Queries>,
    objects: &[Object],
    skipped: &[SkippedFile],
    inventory: &mut Inventory,
) {
    if by_resource.is_empty() {
        return;
    }

    // Sonobuoy writes a list only if it has objects, so a list that cannot be read stands for some.
    let damaged = inventory.skipped_objects.iter().filter(|it| it.kind.is_empty()).map(|it| &it.file);
    let unread = damaged.clone().chain(skipped.iter().map(|file| &file.name));
    let lost: BTreeSet<&str> =
        unread.filter_map(|path| Resource::of_sonobuoy_list(path)).map(|it| it.kind).collect();

    // A file that is missing stands for an empty list, unless the archive itself may be damaged.
    let may_lack_files = damaged.clone().any(|path| sonobuoy::resource_in(path).is_none());

    // Sonobuoy lists the namespaces of its last tests, and finds them gone when it queries them.
    let namespaces = objects.iter().filter(|object| object.kind() == Kind::Namespace);
    let namespaces = namespaces.filter(|object| object.metadata().deletion_timestamp.is_none());
    let namespaces: BTreeSet<Str> = namespaces.map(|object| object.metadata().name.clone()).collect();
    for (name, queries) in by_resource {
        let Some(Resource { kind, .. }) = Resource::find(&name) else { continue };

        let is_settled =
            inventory.truncated_kinds.contains_key(kind) || *inventory.coverage(kind) == Coverage::Listed;
        if lost.contains(kind) {
            inventory.kinds.insert(kind.into(), Coverage::Unavailable);
        } else if !may_lack_files && !is_settled {
            inventory.kinds.insert(kind.into(), queries.coverage(&namespaces));
        }
    }
}

fn is_typed_list_of(resource: &str, text: &str) -> bool {
    Resource::find(resource).is_some_and(|resource| resource.is_typed_list(text))
}

fn stem(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

/// Returns the kind that could not be listed according to an error in the file at `path`, and its coverage.
fn failed_list(error: &RequestError, path: &str) -> Option<(&'static str, Coverage)> {
    let (resource, coverage) = match error {
        RequestError::NotFound => return None,
        RequestError::Forbidden { resource: Some(name) } => {
            (Resource::find_qualified(name), Coverage::Forbidden)
        }
        RequestError::Forbidden { resource: None } => (Resource::of_file(path), Coverage::Forbidden),
        _ => (Resource::of_file(path), Coverage::Unavailable),
    };
    Some((resource?.kind, coverage))
}

/// Returns the coverage that an error file of troubleshoot.sh implies: a JSON list of messages, or a map of them
/// by namespace.
fn failure(text: &str) -> Option<Coverage> {
    let messages: Vec<Value> = match serde_json::from_str(text).ok()? {
        Value::Array(messages) => messages,
        Value::Object(messages) => messages.into_iter().map(|(_, message)| message).collect(),
        _ => return None,
    };
    let messages: Vec<&str> = messages.iter().filter_map(Value::as_str).collect();
    if messages.iter().any(|message| message.contains("forbidden")) {
        Some(Coverage::Forbidden)
    } else {
        (!messages.is_empty()).then_some(Coverage::Unavailable)
    }
}

/// Parses the last line of must-gather's `timestamp` file: `2026-01-02 15:04:05.123 +0100 CET m=+9.5`.
fn last_timestamp(text: &str) -> Option<Time> {
    let mut words = text.trim_end().lines().last()?.split(' ');
    let date = words.next()?;
    let time = words.next()?;
    let (hours, minutes) = words.next()?.split_at_checked(3)?;
    Time::parse_rfc3339(&format!("{date}T{time}{hours}:{minutes}"))
}
