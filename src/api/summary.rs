//! The one-line summary of a loaded cluster, which every command prints first.

use std::fmt;

use crate::inventory::Inventory;
use crate::{ObjectStore, SelectedVersion, Str};

/// What was loaded, and from where.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadSummary {
    /// The display name of the input. It is not sanitized for a terminal.
    pub source: Str,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of pods that have not terminated.
    pub pods: usize,
    /// The number of those pods that have no node, or have not started in their cluster.
    pub pending: usize,
    /// The Kubernetes version that is simulated.
    pub version: Option<SelectedVersion>,
    /// The number of files that were found, including the skipped ones. It is 0 if the input has no files.
    pub files: usize,
    /// The number of files from which nothing was loaded.
    pub skipped_files: usize,
    /// The number of invalid objects and damaged files that were left out.
    pub invalid_objects: usize,
}

impl LoadSummary {
    /// Summarizes a cluster. The file counts are 0.
    pub fn new(source: Str, objects: &ObjectStore, inventory: &Inventory) -> Self {
        let pods = || objects.pods.values().filter(|pod| !pod.is_terminal());

        // What follows the object in which a file breaks off is the same damage.
        let mut skipped = Vec::from_iter(&inventory.skipped_objects);
        skipped.dedup_by(|next, first| {
            next.file == first.file && next.kind.is_empty() && !first.kind.is_empty()
        });

        Self {
            source,
            nodes: objects.nodes.len(),
            pods: pods().count(),
            pending: pods().filter(|pod| inventory.is_pending(pod)).count(),
            version: inventory.version,
            files: 0,
            skipped_files: 0,
            invalid_objects: skipped.len(),
        }
    }
}

/// Formats a number with thousands separators, followed by a noun in the singular or with `s`: `9,993 pods`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{} {noun}{}", with_separators(count), if count == 1 { "" } else { "s" })
}

fn with_separators(count: usize) -> String {
    match count / 1000 {
        0 => count.to_string(),
        thousands => format!("{},{:03}", with_separators(thousands), count % 1000),
    }
}

impl fmt::Display for LoadSummary {
    /// Writes one line. It ends with the number of skipped files, if there are any.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = counted(self.nodes, "node");
        let pods = counted(self.pods, "pod");
        write!(f, "Loaded {nodes}, {pods} ({} pending) from {}", with_separators(self.pending), self.source)?;
        let details = [
            self.version.map(|version| format!("Kubernetes {version}")),
            (self.invalid_objects > 0).then(|| counted(self.invalid_objects, "invalid object")),
            (self.files > 1).then(|| counted(self.files, "file")),
            (self.skipped_files > 0).then(|| format!("{} skipped", with_separators(self.skipped_files))),
        ];
        for (position, detail) in details.iter().flatten().enumerate() {
            write!(f, "{} {detail}", if position == 0 { ':' } else { ',' })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClusterVersion, VersionSource};

    #[test]
    fn the_line_has_separators_plurals_and_only_the_known_details() {
        let small = LoadSummary { source: "a.yaml".into(), nodes: 1, files: 1, ..LoadSummary::default() };
        assert_eq!(small.to_string(), "Loaded 1 node, 0 pods (0 pending) from a.yaml");
        let large = LoadSummary {
            source: "bundle.tar.gz".into(),
            nodes: 500,
            pods: 1_009_003,
            pending: 13,
            version: Some(SelectedVersion {
                cluster: ClusterVersion { version: "1.35".parse().unwrap(), source: VersionSource::Flag },
                release: "1.35.12".parse().unwrap(),
            }),
            files: 41,
            skipped_files: 6,
            invalid_objects: 1,
        };
        assert_eq!(
            large.to_string(),
            "Loaded 500 nodes, 1,009,003 pods (13 pending) from bundle.tar.gz: Kubernetes v1.35.12, 1 invalid \
             object, 41 files, 6 skipped"
        );
    }

    #[test]
    fn kubelet_versions_stand_in_for_the_server_version() {
        let release = "1.34.4".parse().unwrap();
        let version = |server: Option<&str>, kubelets: &[&str]| {
            let inventory = Inventory {
                server_version: server.map(str::to_owned),
                kubelet_versions: kubelets.iter().map(|version| (*version).into()).collect(),
                ..Inventory::default()
            };
            let selected = inventory.detected_version().map(|cluster| SelectedVersion { cluster, release });
            selected.map(|version| version.to_string()).unwrap_or_default()
        };
        assert_eq!(version(Some("v1.34.4-gke.1200"), &["v1.33.0"]), "v1.34.4");
        assert_eq!(version(Some("v1.34.9"), &[]), "v1.34.9 (simulated as v1.34.4)");
        assert_eq!(version(None, &["v1.34.1+k3s1", "v1.34.4", "v2.1.0"]), "v1.34.4 (inferred from kubelets)");
        assert_eq!(
            version(None, &["v1.10.0", "v1.9.3", "fake"]),
            "v1.10.0 (inferred from kubelets, simulated as v1.34.4)"
        );
        assert_eq!(version(Some("unknown"), &[]), "");
    }
}
