//! What a report is based on: the source of the cluster, the Kubernetes version and the scheduler configuration.

use std::fmt;

use schedscope_api::SelectedVersion;
use schedscope_reconstruction::ProfileChoice;
use serde::{Serialize, Serializer};

/// The three facts that every report names. In JSON, they are keys of the report.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Provenance {
    /// Where the cluster was read from.
    pub source: ClusterSource,
    /// The Kubernetes version for which the result holds.
    #[serde(serialize_with = "serialize_version")]
    #[cfg_attr(test, schemars(with = "VersionDocument"))]
    pub kubernetes: SelectedVersion,
    /// Where the scheduler configuration comes from.
    pub scheduler_configuration: ConfigurationSource,
}

/// Where a cluster was read from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "kind", content = "name", rename_all = "kebab-case")]
pub enum ClusterSource {
    /// The API server of this kubeconfig context.
    Context(String),
    /// Files, named after the first.
    Files(String),
    /// This recording.
    Recording(String),
    /// A recording of a session that only observed the cluster's own scheduler.
    ObservedRecording(String),
    /// The built-in sample cluster.
    Sample(&'static str),
    /// This scenario.
    Scenario(String),
}

/// Where a scheduler configuration comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "kind", content = "name", rename_all = "kebab-case")]
pub enum ConfigurationSource {
    /// kube-scheduler's default.
    Default,
    /// The one that a program with custom plugins has built in.
    Program,
    /// This preset.
    Preset(&'static str),
    /// This file.
    File(String),
    /// This ConfigMap of the control plane.
    Cluster(String),
    /// The header of a recording.
    Recording,
    /// The report compares these configurations.
    Compared(Vec<String>),
}

/// The JSON form of a Kubernetes version and the release that is simulated for it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct VersionDocument {
    /// The cluster's version.
    version: String,
    /// Where the version comes from.
    #[cfg_attr(test, schemars(with = "crate::json::tests::VersionSource"))]
    source: &'static str,
    /// The release of kube-scheduler that is simulated.
    release: String,
}

impl Provenance {
    /// Formats the source and the version, without the scheduler's configuration.
    pub fn of_cluster(&self) -> String {
        format!("Source: {}; Kubernetes {}", self.source, self.kubernetes)
    }

    /// Describes a recording that is replayed with its own configuration.
    pub const fn recorded(name: String, has_only_observed: bool, kubernetes: SelectedVersion) -> Self {
        Self {
            source: if has_only_observed {
                ClusterSource::ObservedRecording(name)
            } else {
                ClusterSource::Recording(name)
            },
            kubernetes,
            scheduler_configuration: ConfigurationSource::Recording,
        }
    }
}

impl ClusterSource {
    /// Returns the name for the load summary and the console.
    pub fn short_name(&self) -> String {
        match self {
            Self::Context(_) => self.to_string(),
            Self::Files(name)
            | Self::Recording(name)
            | Self::ObservedRecording(name)
            | Self::Scenario(name) => name.clone(),
            Self::Sample(name) => (*name).to_owned(),
        }
    }
}

impl fmt::Display for Provenance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.of_cluster(), self.scheduler_configuration)
    }
}

impl fmt::Display for ClusterSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Context(name) => write!(f, "context {name}"),
            Self::Files(name) => f.write_str(name),
            Self::Recording(name) => write!(f, "recording {name}"),
            Self::ObservedRecording(name) => {
                write!(f, "observed recording {name} (its cycles are predictions)")
            }
            Self::Sample(name) => write!(f, "built-in {name}"),
            Self::Scenario(name) => write!(f, "scenario {name}"),
        }
    }
}

impl fmt::Display for ConfigurationSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default scheduler configuration"),
            Self::Program => f.write_str("this program's scheduler configuration"),
            Self::Preset(name) => write!(f, "scheduler configuration of the preset {name}"),
            Self::File(name) => write!(f, "scheduler configuration {name}"),
            Self::Cluster(name) => write!(f, "the cluster's scheduler configuration ({name})"),
            Self::Recording => f.write_str("recorded scheduler configuration"),
            Self::Compared(names) => write!(f, "scheduler configurations {}", names.join(", ")),
        }
    }
}

impl From<ProfileChoice> for ConfigurationSource {
    fn from(choice: ProfileChoice) -> Self {
        match choice {
            ProfileChoice::Default => Self::Default,
            ProfileChoice::Preset(preset) => Self::Preset(preset.as_str()),
        }
    }
}

impl From<SelectedVersion> for VersionDocument {
    fn from(SelectedVersion { cluster, release }: SelectedVersion) -> Self {
        Self {
            version: cluster.version.to_string(),
            source: cluster.source.code(),
            release: release.to_string(),
        }
    }
}

fn serialize_version<S: Serializer>(version: &SelectedVersion, serializer: S) -> Result<S::Ok, S::Error> {
    VersionDocument::from(*version).serialize(serializer)
}
