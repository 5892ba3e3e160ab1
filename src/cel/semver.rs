//! Semantic versions (semver.org 2.0.0) for version attributes and the Kubernetes CEL semver library.

use std::cmp::Ordering;
use std::fmt;

use schedscope_api::go_quoted;

/// A semantic version. Comparison is by precedence, so it ignores build metadata.
#[derive(Clone, Debug)]
pub(super) struct Version(::semver::Version);

/// Why a string is not a semantic version.
// DIVERGES: In device selectors, the error message for an invalid semantic version can differ from kube-scheduler's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum VersionError {
    #[error("No Major.Minor.Patch elements found")]
    Incomplete,
    #[error("pre-release number {} is out of range", go_quoted(.0))]
    PreReleaseRange(String),
    /// The message of the `semver` crate, whose error cannot be cloned.
    #[error("{0}")]
    Syntax(String),
}

impl Version {
    /// Parses a complete version such as `1.2.3-rc.1+build`.
    pub(super) fn parse(text: &str) -> Result<Self, VersionError> {
        if text.matches('.').count() < 2 {
            return Err(VersionError::Incomplete);
        }
        let version =
            ::semver::Version::parse(text).map_err(|error| VersionError::Syntax(error.to_string()))?;
        // The specification does not limit numeric identifiers, but Kubernetes does.
        let too_large = |identifier: &&str| {
            identifier.bytes().all(|byte| byte.is_ascii_digit()) && identifier.parse::<u64>().is_err()
        };
        if let Some(number) = version.pre.split_terminator('.').find(too_large) {
            return Err(VersionError::PreReleaseRange(number.to_owned()));
        }
        Ok(Self(version))
    }

    /// Parses like `semver(text, true)`: removes a `v` prefix and leading zeros, and adds a missing minor or patch
    /// version as 0.
    pub(super) fn parse_normalized(text: &str) -> Result<Self, VersionError> {
        let mut parts = text.strip_prefix('v').unwrap_or(text).splitn(3, '.');
        let normalized = [(); 3].map(|()| {
            let part = parts.next().unwrap_or("0");
            match part.trim_start_matches('0') {
                rest if part.is_empty() || rest.starts_with(|c: char| c.is_ascii_digit()) => rest.to_owned(),
                rest => format!("0{rest}"),
            }
        });
        Self::parse(&normalized.join("."))
    }

    pub(super) fn major(&self) -> u64 {
        self.0.major
    }

    pub(super) fn minor(&self) -> u64 {
        self.0.minor
    }

    pub(super) fn patch(&self) -> u64 {
        self.0.patch
    }
}

impl Ord for Version {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.cmp_precedence(&other.0)
    }
}

impl PartialOrd for Version {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Version {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Version {}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
