//! Ranks the files of a bundle in an unknown layout by how much their paths suggest the output of a container.
//!
//! A tenant chooses that output, and it can imitate any object. The file that has the cluster's nodes shows how the
//! collector names its manifests, so the files that look more like logs than that one are not read.

use super::content::{has_log_name, has_manifest_extension};

/// How much a path suggests a log. The default is that of a manifest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogLikeness {
    n_log_directories: usize,
    has_other_name: bool,
}

impl LogLikeness {
    /// Ranks a file that is `depth` components below the path that the user named.
    pub fn of(path: &str, depth: usize) -> Self {
        let directories = path.rsplit('/').take(depth).skip(1);
        let is_for_logs = |(name, parent): &(&str, &str)| {
            let name = name.to_ascii_lowercase();
            // A name such as `log-shipper` is that of an application.
            let words = || name.split(['-', '_', '.']);
            *parent != "namespaces"
                && (words().any(|word| matches!(word, "logs" | "podlogs"))
                    || words().next_back() == Some("log"))
        };
        // Collectors sort logs into directories, while people save objects under any name.
        let may_be_log = depth > 1 || depth == 1 && has_log_name(path);
        Self {
            n_log_directories: directories.zip(path.rsplit('/').skip(2)).filter(is_for_logs).count(),
            has_other_name: may_be_log && !has_manifest_extension(path),
        }
    }
}
