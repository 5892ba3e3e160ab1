//! Why an input cannot be read, and why a file is skipped.

use std::io;
use std::path::PathBuf;

use schedscope_api::transcript::RequestError;
use schedscope_files::text::NotText;
use schedscope_recording::ReadError;

/// What to do about text that only describes objects.
const SAVE_OBJECTS: &str = "Save the objects with: kubectl get -o yaml";
const DUMP: &str = ". Save the whole cluster with: schedscope dump -o cluster.tar.gz";

/// An error reading the input.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// The path does not exist.
    #[error("{}: no such file or directory", .0.display())]
    NotFound(PathBuf),
    /// An I/O error occurred, or a limit was exceeded.
    #[error("{name}: {error}")]
    Unreadable {
        /// The name of the input.
        name: String,
        /// The underlying error.
        error: io::Error,
    },
    /// A file that was named by itself, or any damaged file with `--strict`, cannot be loaded.
    #[error("{name}: {reason}{}", if reason.is_about_cluster() { DUMP } else { "" })]
    Unusable {
        /// The name of the file.
        name: String,
        /// What the file is.
        reason: SkipReason,
    },
    /// The input is not valid text.
    #[error("{name}: {error}")]
    NotText {
        /// The name of the input.
        name: String,
        /// Where it is invalid.
        error: NotText,
    },
    /// A directory was given where a file is required.
    #[error("{}: is a directory, but a file is required", .0.display())]
    IsDirectory(PathBuf),
    /// A recording cannot be read.
    #[error("{name}: {error}")]
    Recording {
        /// The name of the recording.
        name: String,
        /// The underlying error.
        error: ReadError,
    },
    /// `-` was given more than once.
    #[error("-: standard input is specified twice")]
    StdinTwice,
}

impl InputError {
    pub(super) fn from_io(name: &str, error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound => Self::NotFound(name.into()),
            _ => Self::Unreadable { name: name.to_owned(), error },
        }
    }
}

/// Why nothing is loaded from a file. The text says what the file is and, where possible, what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SkipReason {
    #[error("not a manifest")]
    NotManifest,
    #[error(
        "a container's log in it ends twice, so the container may have printed some of the objects. Create the dump \
         with `schedscope dump` or `kubectl cluster-info dump --output-directory`"
    )]
    ForgedLogMarker,
    #[error(
        "its scheduler settings and objects are not used, because it may be the output of a container. Name it with -f to load it"
    )]
    MayBeLog,
    #[error("a kubeconfig, not a manifest. To read its cluster, use: --live --kubeconfig FILE")]
    Kubeconfig,
    #[error(
        "a recording, not a manifest. Analyze it with --rec FILE, or open it with: schedscope replay FILE"
    )]
    Recording,
    #[error("a scheduler configuration, not a manifest. Pass it with --config")]
    SchedulerConfiguration,
    #[error("the output of kubectl describe, not a manifest. {SAVE_OBJECTS}")]
    Description,
    #[error("a table, not a manifest. {SAVE_OBJECTS}")]
    Table,
    #[error("a log, not a manifest. {SAVE_OBJECTS}")]
    Log,
    #[error(
        "a scheduler's message, not a manifest. The cause depends on the pod and the nodes. {SAVE_OBJECTS}"
    )]
    SchedulerMessage,
    #[error(
        "the values of a Helm chart, not a manifest. Render the chart with: helm template CHART -f VALUES"
    )]
    HelmValues,
    #[error("an unrendered Helm template. Render the chart with: helm template CHART")]
    HelmTemplate,
    #[error("a kustomization, which is not applied. Render it with: kubectl kustomize DIRECTORY")]
    Kustomization,
    #[error("not a manifest, but an error of kubectl: {0}")]
    KubectlError(RequestError),
    #[error(
        "the internal format of kubectl cluster-info dump 1.13 and older, which is not supported. Save the objects with: kubectl get -o yaml"
    )]
    InternalFormat,
    #[error("compressed with {0}, which is not supported. Unpack it first")]
    UnsupportedCompression(&'static str),
    #[error("a link, which is not followed")]
    Link,
    #[error("a link out of the directory, which is not followed. Name it with -f to load it")]
    OutsideLink,
    #[error("not a regular file")]
    Special,
    #[error("version control data")]
    VersionControl,
    #[error("nested in too many archives. Unpack the outer archives first")]
    TooDeep,
    #[error("cannot be read: {0}")]
    Damaged(String),
}

impl SkipReason {
    /// Returns whether the file is text about a cluster, which a dump of that cluster would replace.
    const fn is_about_cluster(&self) -> bool {
        matches!(self, Self::Description | Self::Table | Self::Log | Self::SchedulerMessage)
    }

    /// Returns whether objects may have been lost.
    pub(super) const fn is_damage(&self) -> bool {
        matches!(self, Self::TooDeep | Self::Damaged(_) | Self::MayBeLog)
    }

    /// Returns whether the user probably expects the file to be loaded, so that it is reported without `-v`.
    pub(super) const fn is_surprising(&self) -> bool {
        self.is_damage()
            || matches!(
                self,
                Self::HelmTemplate
                    | Self::Kustomization
                    | Self::InternalFormat
                    | Self::OutsideLink
                    | Self::UnsupportedCompression(_)
            )
    }

    /// Returns whether the reason may explain why an input has no nodes.
    pub(super) const fn is_hint(&self) -> bool {
        !matches!(self, Self::NotManifest | Self::Link | Self::Special | Self::VersionControl)
    }
}
