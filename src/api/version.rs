//! Kubernetes version numbers.

use std::fmt;
use std::str::FromStr;

/// A Kubernetes version, such as v1.35 or v1.35.12.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KubernetesVersion {
    /// The 1 of v1.36.
    pub major: u32,
    /// The 36 of v1.36.
    pub minor: u32,
    /// The patch version, if it is known.
    pub patch: Option<u32>,
}

/// Text that is not a Kubernetes version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a Kubernetes version, such as 1.35 or 1.35.12")]
pub struct InvalidVersion;

impl KubernetesVersion {
    /// Returns the minor release that this version belongs to.
    #[must_use]
    pub const fn without_patch(self) -> Self {
        Self { patch: None, ..self }
    }
}

impl FromStr for KubernetesVersion {
    type Err = InvalidVersion;

    /// Parses `1.35`, `v1.35.12`, or a `gitVersion` with a suffix such as `v1.35.2-gke.1200` or `v1.34.1+k3s1`.
    fn from_str(text: &str) -> Result<Self, InvalidVersion> {
        let text = text.strip_prefix('v').unwrap_or(text);
        let numbers = text.split(['-', '+']).next().unwrap_or_default().split('.');
        let numbers: Vec<u32> = numbers.map(str::parse).collect::<Result<_, _>>().or(Err(InvalidVersion))?;
        match numbers[..] {
            [major, minor] => Ok(Self { major, minor, patch: None }),
            [major, minor, patch] => Ok(Self { major, minor, patch: Some(patch) }),
            _ => Err(InvalidVersion),
        }
    }
}

impl fmt::Display for KubernetesVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}.{}", self.major, self.minor)?;
        self.patch.map_or(Ok(()), |patch| write!(f, ".{patch}"))
    }
}

/// Where the version of a cluster comes from, in descending order of trust.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum VersionSource {
    /// The user specified it.
    Flag,
    /// The API server reported it, directly or in a dump.
    Server,
    /// The header of a recording has it.
    Recording,
    /// It is that of the newest kubelet, which is never newer than the control plane.
    Kubelets,
    /// The input has no version.
    Default,
}

impl VersionSource {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// The version of a cluster's control plane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterVersion {
    /// The version.
    pub version: KubernetesVersion,
    /// Where the version comes from.
    pub source: VersionSource,
}

/// The version of a cluster, and the release of kube-scheduler that is simulated for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SelectedVersion {
    /// The cluster's version.
    pub cluster: ClusterVersion,
    /// The simulated release, with its patch number.
    pub release: KubernetesVersion,
}

impl SelectedVersion {
    /// Returns whether the simulated release has the cluster's minor version.
    pub fn is_supported(self) -> bool {
        self.cluster.version.without_patch() == self.release.without_patch()
    }
}

impl fmt::Display for SelectedVersion {
    /// Writes the version with any reason to doubt it, such as `v1.31.2 (inferred from kubelets, simulated as
    /// v1.33.13)`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ClusterVersion { version, source } = self.cluster;
        let version = if version == self.release.without_patch() { self.release } else { version };
        let origin = match source {
            VersionSource::Kubelets => Some("inferred from kubelets".to_owned()),
            VersionSource::Default => Some("assumed".to_owned()),
            VersionSource::Flag | VersionSource::Server | VersionSource::Recording => None,
        };
        let substitute = (version != self.release).then(|| format!("simulated as {}", self.release));
        let remarks: Vec<String> = origin.into_iter().chain(substitute).collect();
        if remarks.is_empty() { version.fmt(f) } else { write!(f, "{version} ({})", remarks.join(", ")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> Option<String> {
        text.parse::<KubernetesVersion>().ok().map(|version| version.to_string())
    }

    #[test]
    fn prefix_patch_and_vendor_suffix_are_optional() {
        assert_eq!(parsed("1.35").as_deref(), Some("v1.35"));
        assert_eq!(parsed("v1.35.12").as_deref(), Some("v1.35.12"));
        assert_eq!(parsed("v1.35.2-gke.1200").as_deref(), Some("v1.35.2"));
        assert_eq!(parsed("v1.34.1+k3s1").as_deref(), Some("v1.34.1"));
    }

    #[test]
    fn other_text_is_rejected() {
        for text in ["", "1", "1.", "1.x", "1.35.1.2", "latest", "1.99999999999"] {
            assert_eq!(parsed(text), None, "{text}");
        }
    }
}
