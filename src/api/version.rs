//! Kubernetes version numbers.

use std::fmt;
use std::str::FromStr;

/// A Kubernetes version, such as v1.35 or v1.35.12.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KubernetesVersion {
    /// The major version.
    pub major: u32,
    /// The minor version.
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
