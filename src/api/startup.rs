//! The errors that keep a bound pod from starting, as far as they can be shown safely.
//!
//! The messages of the kubelet, the container runtime and their plugins can quote mount options, registry tokens and
//! network configurations. A dump and the sentence of a cause therefore have only their classification.

use std::fmt;

use crate::Str;
use crate::label::name_errors;

/// The reasons of the Events that report why a bound pod does not start.
pub const STARTUP_EVENT_REASONS: &[&str] = &[
    "Failed",
    "FailedAttachVolume",
    "FailedCreatePodSandBox",
    "FailedMapVolume",
    "FailedMount",
    "NetworkNotReady",
];

/// The phrases of each error, in lower case. The first match wins, and the first phrase is the error's text.
const PHRASES: &[(StartupError, &[&str])] = &[
    (StartupError::MultiAttach, &["multi-attach error"]),
    (
        StartupError::DriverMissing,
        &["the csi driver is not registered on the node", "list of registered csi drivers"],
    ),
    (StartupError::NoSpace, &["no space left on device"]),
    (
        StartupError::NoProgram,
        &["a required program is not installed", "executable file not found", "helper program"],
    ),
    (StartupError::HostPath, &["hostpath type check failed"]),
    (
        StartupError::RunsAsRoot,
        &["runasnonroot is set and the image has no numeric non-root user", "runasnonroot"],
    ),
    (StartupError::NoRuntime, &["the runtime handler is not configured", "no runtime for"]),
    (
        StartupError::NoAddress,
        &[
            "no ip address is available",
            "no ip addresses available",
            "failed to assign an ip address",
            "range is full",
        ],
    ),
    (
        StartupError::NoNetworkPlugin,
        &[
            "the network plugin is not ready",
            "cni plugin not initialized",
            "networkpluginnotready",
            "no cni config",
        ],
    ),
    (
        StartupError::RateLimited,
        &["the rate limit is exceeded", "toomanyrequests", "too many requests", "pull qps exceeded"],
    ),
    (
        StartupError::PlatformMismatch,
        &["no variant for the node's platform", "no match for platform", "no matching manifest for"],
    ),
    (
        StartupError::Denied,
        &["access is denied", "access denied", "unauthorized", "403 forbidden", "no basic auth credentials"],
    ),
    (StartupError::Untrusted, &["the certificate is not trusted", "x509:"]),
    (
        StartupError::Unreachable,
        &[
            "the server is unreachable",
            "no such host",
            "i/o timeout",
            "connection refused",
            "no route to host",
        ],
    ),
    (StartupError::NotFound, &["it does not exist", "manifest unknown", "code = notfound", ": not found"]),
];

/// A recognized error. `Display` gives a clause that [`StartupError::parse`] recognizes again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartupError {
    /// A ConfigMap or Secret in the pod's namespace does not exist.
    ObjectMissing {
        /// `ConfigMap` or `Secret`.
        kind: &'static str,
        /// The object's name.
        name: Str,
    },
    /// A ConfigMap or Secret lacks a key that the pod refers to.
    KeyMissing {
        /// `ConfigMap` or `Secret`.
        kind: &'static str,
        /// The object's name.
        name: Str,
        /// The key.
        key: Str,
    },
    /// A network plugin fails.
    NetworkPlugin {
        /// The plugin's `type` in the node's CNI configuration.
        name: Str,
        /// Its error, if that is recognized.
        error: Option<Box<Self>>,
    },
    /// A volume is attached to another node.
    MultiAttach,
    /// The volume's CSI driver does not run on the node.
    DriverMissing,
    /// A file system of the node is full.
    NoSpace,
    /// The node lacks a tool to format or mount a volume, or the image lacks its command.
    NoProgram,
    /// A `hostPath` does not exist or has another type.
    HostPath,
    /// The image's user violates `runAsNonRoot`.
    RunsAsRoot,
    /// The container runtime lacks the handler of the pod's RuntimeClass.
    NoRuntime,
    /// The network plugin has no free address.
    NoAddress,
    /// The node has no working network plugin.
    NoNetworkPlugin,
    /// A registry or another server throttles the node.
    RateLimited,
    /// The image is built for another operating system or architecture.
    PlatformMismatch,
    /// Credentials are missing or insufficient.
    Denied,
    /// The node does not trust the server's certificate.
    Untrusted,
    /// The node cannot connect to the server.
    Unreachable,
    /// The image or volume does not exist.
    NotFound,
}

impl serde::Serialize for StartupError {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for StartupError {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text)
            .ok_or_else(|| serde::de::Error::custom(format_args!("{text:?} is not a known error")))
    }
}

impl StartupError {
    /// Classifies the message of a waiting container or of an Event. Returns `None` if it is not recognized.
    pub fn parse(message: &str) -> Option<Self> {
        let lower = message.to_ascii_lowercase();
        let reference = ["ConfigMap", "Secret"]
            .into_iter()
            .find_map(|kind| Self::missing_object(kind, &lower).or_else(|| Self::missing_key(kind, message)));
        let mut known = PHRASES.iter().filter(|(_, phrases)| phrases.iter().any(|it| lower.contains(it)));
        let error = reference.or_else(|| known.next().map(|(error, _)| error.clone()));
        // A plugin that calls another is named first.
        let plugin = lower.rsplit_once("plugin type=\"").and_then(|(_, rest)| rest.split('"').next());
        match plugin.filter(|name| name_errors(name).is_empty()) {
            Some(name) if !matches!(error, Some(Self::NoAddress | Self::NoSpace)) => {
                Some(Self::NetworkPlugin { name: name.into(), error: error.map(Box::new) })
            }
            _ => error,
        }
    }

    /// Recognizes `configmap "settings" not found`.
    fn missing_object(kind: &'static str, lower: &str) -> Option<Self> {
        let (before, name) = lower.split_once("\" not found")?.0.rsplit_once(" \"")?;
        let is_kind = before.trim_end_matches('s').ends_with(&kind.to_ascii_lowercase());
        (is_kind && name_errors(name).is_empty()).then(|| Self::ObjectMissing { kind, name: name.into() })
    }

    /// Recognizes `couldn't find key url in ConfigMap shop/settings`.
    fn missing_key(kind: &'static str, message: &str) -> Option<Self> {
        let (key, rest) = message.split_once("couldn't find key ")?.1.split_once(&format!(" in {kind} "))?;
        let name = rest.split_whitespace().next()?.rsplit('/').next()?;
        let is_key = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        (is_key && name_errors(name).is_empty()).then(|| Self::KeyMissing {
            kind,
            name: name.into(),
            key: key.into(),
        })
    }
}

impl fmt::Display for StartupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ObjectMissing { kind, name } => write!(f, "{kind} \"{name}\" not found"),
            Self::KeyMissing { kind, name, key } => write!(f, "couldn't find key {key} in {kind} {name}"),
            Self::NetworkPlugin { name, error } => {
                write!(f, "the network plugin type=\"{name}\" failed")?;
                if let Some(error) = error {
                    write!(f, ": {error}")?;
                }
                Ok(())
            }
            _ => {
                let phrases = PHRASES.iter().find(|(error, _)| error == self).map(|(_, phrases)| *phrases);
                let mut text = phrases.and_then(|it| it.first().copied()).unwrap_or_default().to_owned();
                for term in ["CSI ", "IP ", "hostPath", "runAsNonRoot", "Multi-Attach"] {
                    text = text.replace(&term.to_ascii_lowercase(), term);
                }
                f.write_str(&text)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_recognized_part_of_a_message_remains() {
        for (message, expected) in [
            (
                r#"MountVolume.SetUp failed for volume "tls" : secret "web-tls" not found"#,
                Some(r#"Secret "web-tls" not found"#),
            ),
            (r#"configmaps "settings" not found"#, Some(r#"ConfigMap "settings" not found"#)),
            ("couldn't find key DB_URL in Secret shop/db", Some("couldn't find key DB_URL in Secret db")),
            ("GET https://example.test/token?key=SECRET: 401 Unauthorized", Some("access is denied")),
            ("no match for platform in manifest: not found", Some("no variant for the node's platform")),
            ("add cmd: failed to assign an IP address to container", Some("no IP address is available")),
            ("mount failed: -o password=SECRET", None),
            (r#"secret "a b SECRET" not found"#, None),
        ] {
            assert_eq!(StartupError::parse(message).map(|it| it.to_string()).as_deref(), expected);
        }
    }

    #[test]
    fn text_of_an_error_is_recognized_as_that_error() {
        let references = [
            StartupError::ObjectMissing { kind: "ConfigMap", name: "a".into() },
            StartupError::KeyMissing { kind: "Secret", name: "a".into(), key: "B".into() },
        ];
        for error in PHRASES.iter().map(|(error, _)| error).chain(&references) {
            assert_eq!(StartupError::parse(&error.to_string()).as_ref(), Some(error));
        }
    }
}
