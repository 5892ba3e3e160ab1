//! The contents of a cluster dump: lists of objects, and one `ClusterDump` object that describes how they were read.
//!
//! `schedscope dump` writes a [`ClusterDump`] to a file, and `--live` loads one from memory. The objects are ordinary
//! manifests, reduced by [`retain_allowed_fields`].

mod allow_list;
mod creatable;
mod recorded;
pub mod removed_facts;
mod scheduler_flags;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::conversion::api_group;
use crate::fact::Outage;
use crate::inventory::{Coverage, Inventory};
use crate::{Str, Time, control_plane};
pub(crate) use allow_list::retain_allowed_template;
pub use allow_list::{Additions, retain_allowed_configuration, retain_allowed_fields};
pub(crate) use creatable::PLACEHOLDER_ANNOTATION;
pub use creatable::make_creatable;
pub use recorded::dump_of_state;
pub use scheduler_flags::scheduler_flags;

/// The `apiVersion` of the object that describes a dump.
pub const DUMP_API_VERSION: &str = "schedscope.dev/v1";
/// The `kind` of the object that describes a dump.
pub const DUMP_KIND: &str = "ClusterDump";
/// The field in which a `List` has that object. kubectl ignores it there, but fails on an item of an unknown kind.
pub const DUMP_FIELD: &str = "clusterDump";
/// The field of the empty `List` with which a YAML dump ends.
pub const DUMP_END_FIELD: &str = "clusterDumpEnd";

/// The objects of a cluster at one point in time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterDump {
    /// How the objects were read.
    pub metadata: DumpMetadata,
    /// The objects of each resource that could be read.
    pub lists: Vec<ObjectList>,
}

/// A resource of an API server, in one version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResourceType {
    /// The API group and version, such as `apps/v1`.
    pub api_version: String,
    /// The kind, such as `Deployment`.
    pub kind: String,
    /// The plural name in URLs and RBAC rules, such as `deployments`.
    pub resource: String,
}

impl ResourceType {
    /// Creates a resource type.
    pub fn new(api_version: &str, kind: &str, resource: &str) -> Self {
        Self { api_version: api_version.to_owned(), kind: kind.to_owned(), resource: resource.to_owned() }
    }

    /// Returns the name that kubectl accepts, such as `pods` or `deployments.apps`.
    pub fn qualified_name(&self) -> String {
        match api_group(&self.api_version) {
            "" => self.resource.clone(),
            group => format!("{}.{group}", self.resource),
        }
    }
}

/// The objects of one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectList {
    /// The type of the objects.
    pub resource: ResourceType,
    /// Each object as JSON text, which requires a fraction of the memory of a parsed value.
    pub items: Vec<String>,
}

impl ObjectList {
    /// Returns the objects as a typed list in JSON, one object per line.
    pub fn to_json(&self) -> String {
        let version = serde_json::Value::from(self.resource.api_version.as_str());
        let kind = serde_json::Value::from(format!("{}List", self.resource.kind));
        format!("{{\"apiVersion\":{version},\"kind\":{kind},\"items\":[\n{}\n]}}\n", self.items.join(",\n"))
    }
}

/// The `ClusterDump` object: the facts about a dump that its objects do not contain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DumpMetadata {
    /// Whether the dump is incomplete without a [`DUMP_END_FIELD`]. In YAML, keys are sorted, so no truncation loses this
    /// and keeps `kind`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_end_marker: bool,
    /// The kinds that have a file in the archive of the dump. A copy of its directory may lack some.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub kinds_with_files: BTreeSet<String>,
    /// The API server's `gitVersion`, unless the user may not read it.
    pub server_version: Option<String>,
    /// The older version that the API server emulates, such as `1.34`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub emulated_version: Option<String>,
    /// Set if the objects are those of a sandbox.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sandbox: Option<SavedSandbox>,
    /// When the first list was requested.
    pub captured_at: Option<Time>,
    /// Whether names are replaced by pseudonyms.
    pub redacted: bool,
    /// Whether the objects are from a recording of a scheduler's watches, so that all other kinds are unknown.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_watches: bool,
    /// Set if the objects are from before a gap of that recording.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
    /// The outcome for each resource. Built-in kinds precede custom kinds.
    pub resources: Vec<ResourceOutcome>,
    /// The kube-scheduler instances that run as pods, without replicas that have the same settings.
    pub schedulers: Vec<SchedulerPod>,
}

/// The settings of a sandbox that a console has saved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SavedSandbox {
    /// Its feature gates, as for `--feature-gates`.
    pub feature_gates: String,
}

/// The outcome of listing one resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceOutcome {
    /// The resource, in the version that was requested.
    #[serde(flatten)]
    pub resource: ResourceType,
    /// The outcome.
    #[serde(flatten)]
    pub outcome: ListOutcome,
}

/// The outcome of a list request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome")]
pub enum ListOutcome {
    /// All objects were listed.
    Listed,
    /// The user may list the resource in one namespace only.
    ListedInNamespace {
        /// That namespace.
        namespace: String,
    },
    /// The API server does not serve the resource, so the cluster has no such objects.
    NotServed,
    /// The user may not list the resource.
    Forbidden,
    /// The request failed for another reason.
    Failed {
        /// The error message.
        message: String,
    },
}

/// A pod that runs kube-scheduler.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SchedulerPod {
    /// The pod, as `NAMESPACE/NAME`.
    pub pod: String,
    /// The flags that affect decisions, by name without dashes: `config`, `feature-gates` and `emulated-version`.
    /// Empty unless the pod [`is_trusted`](Self::is_trusted).
    pub flags: BTreeMap<String, String>,
    /// The ConfigMap of the dump that holds the file of `--config`, as `NAMESPACE/NAME`. `None` if there is no such
    /// flag or the file could not be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config_map: Option<String>,
}

impl SchedulerPod {
    /// Whether it is the control plane's own scheduler. That of OpenShift has another name, and its operator permits no
    /// configuration that rejects other pods than the default does.
    pub fn is_kube_scheduler(&self) -> bool {
        self.pod.starts_with("kube-system/kube-scheduler")
    }

    /// Returns whether the pod is in a namespace of the control plane, so that its settings may be used.
    pub fn is_trusted(&self) -> bool {
        self.pod.split_once('/').is_some_and(|(namespace, _)| control_plane::is_trusted(namespace))
    }
}

impl DumpMetadata {
    /// Returns the object as a manifest.
    pub fn to_manifest(&self) -> serde_json::Value {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Manifest<'a> {
            api_version: &'a str,
            kind: &'a str,
            #[serde(flatten)]
            fields: &'a DumpMetadata,
        }
        serde_json::json!(Manifest { api_version: DUMP_API_VERSION, kind: DUMP_KIND, fields: self })
    }

    /// Records the facts in the inventory of an input that contains this dump.
    pub fn apply_to(&self, inventory: &mut Inventory) {
        inventory.is_snapshot = true;
        if self.only_watches {
            inventory.has_only_watches = true;
            inventory.pending_pods.values_mut().for_each(|pod| pod.has_kubelet_status = false);
        }
        inventory.outage = self.outage.or(inventory.outage);
        inventory.set_captured_at(self.captured_at.or(inventory.captured_at));
        if let Some(version) = &self.server_version {
            inventory.set_server_version(version.clone(), self.emulated_version.clone());
        }

        // An inventory has no API groups, and a custom kind may have the name of a built-in kind.
        let mut seen = BTreeSet::new();
        for ResourceOutcome { resource, outcome } in &self.resources {
            if !seen.insert(&resource.kind) {
                continue;
            }

            let found = inventory.coverage(&resource.kind);
            let is_listed_elsewhere = *found == Coverage::Listed;
            let has_list = matches!(found, Coverage::Listed | Coverage::Namespaces(_));
            let has_lost_file = self.kinds_with_files.contains(&resource.kind) && !has_list;
            let coverage = match outcome {
                ListOutcome::Listed | ListOutcome::ListedInNamespace { .. } if has_lost_file => {
                    Coverage::Unavailable
                }
                ListOutcome::Listed | ListOutcome::NotServed => Coverage::Listed,
                ListOutcome::ListedInNamespace { namespace } => {
                    Coverage::Namespaces(BTreeSet::from([Str::from(namespace.as_str())]))
                }
                // The dump has no list of such a kind, so the user supplied one in another file.
                ListOutcome::Forbidden | ListOutcome::Failed { .. } if is_listed_elsewhere => {
                    Coverage::Listed
                }
                ListOutcome::Forbidden => Coverage::Forbidden,
                ListOutcome::Failed { .. } => Coverage::Unavailable,
            };
            inventory.kinds.insert(Str::from(resource.kind.as_str()), coverage);
        }
    }
}
