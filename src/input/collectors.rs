//! The paths at which known support bundle collectors store API objects.
//!
//! Their other directories hold text that tenants control: logs, the output of commands, copied files and the values of
//! ConfigMaps. Such text can imitate any manifest, so only its path distinguishes it from a real object.

use std::collections::BTreeSet;

/// The layout of a collector, as paths below its root. `*` matches any part of one component.
#[derive(Debug)]
struct Collector {
    /// All of these identify the root. They must not be names that a tenant can produce in another layout, which
    /// would hide the objects of other namespaces.
    markers: &'static [&'static str],
    /// The files with API objects and versions, apart from those directly in the root.
    objects: &'static [&'static str],
}

const COLLECTORS: [Collector; 3] = [
    // troubleshoot.sh.
    Collector {
        markers: &["cluster-resources/nodes*.json", "cluster-resources/pods/*.json"],
        objects: &[
            "cluster-info/*",
            "cluster-resources/*",
            "cluster-resources/*/*",
            "cluster-resources/custom-resources/*/*",
        ],
    },
    // OpenShift must-gather.
    Collector {
        markers: &["cluster-scoped-resources/core/nodes/*.yaml"],
        objects: &[
            "cluster-scoped-resources/*/*",
            "cluster-scoped-resources/*/*/*",
            "namespaces/*/*",
            "namespaces/*/*/*",
            "namespaces/*/*/*/*",
        ],
    },
    // OpenShift Insights.
    Collector {
        markers: &["config/node/*.json", "config/version.json"],
        objects: &[
            "conditional/namespaces/*/pods/*/*",
            "config/*",
            "config/node/*",
            "config/pdbs/*",
            "config/pdbs/*/*",
            "config/persistentvolumes/*",
            "config/pod/*/*",
            "config/schedulers/*",
            "config/storage/storageclasses/*",
        ],
    },
];

/// Files that are not objects even in a part of a bundle: API discovery, and the values of ConfigMaps.
const NEVER_OBJECTS: [&str; 3] =
    ["cluster-resources/groups.json", "cluster-resources/resources.json", "config/configmaps/*/*/*"];

/// The directories of an input that each of [`COLLECTORS`] wrote.
#[derive(Debug, Default)]
pub(super) struct CollectorRoots([BTreeSet<String>; COLLECTORS.len()]);

impl CollectorRoots {
    pub fn find(paths: &[&str]) -> Self {
        Self(COLLECTORS.map(|collector| {
            let roots_by_marker = collector.markers.iter().map(|marker| {
                let roots = paths.iter().filter_map(|path| strip_pattern(path, marker));
                roots.map(str::to_owned).collect::<BTreeSet<String>>()
            });
            roots_by_marker.reduce(|first, second| &first & &second).unwrap_or_default()
        }))
    }

    /// Returns whether a file is in a place where its collector stores no objects. Every root above the file
    /// counts, so a root that a tenant imitates inside another one gains nothing.
    pub fn excludes(&self, path: &str) -> bool {
        if NEVER_OBJECTS.iter().any(|pattern| strip_pattern(path, pattern).is_some()) {
            return true;
        }
        let ancestors = path.rmatch_indices('/').skip(1).filter_map(|(end, _)| path.get(..end));
        COLLECTORS.iter().zip(&self.0).any(|(collector, roots)| {
            let has_objects = |root: &str| {
                collector.objects.iter().any(|pattern| strip_pattern(path, pattern) == Some(root))
            };
            ancestors.clone().any(|root| roots.contains(root) && !has_objects(root))
        })
    }
}

/// Returns the directory below which the rest of `path` matches `pattern`.
fn strip_pattern<'a>(path: &'a str, pattern: &str) -> Option<&'a str> {
    pattern.rsplit('/').try_fold(path, |path, expected| {
        let (directory, name) = path.rsplit_once('/')?;
        let is_match = match expected.split_once('*') {
            Some((prefix, suffix)) => name.strip_prefix(prefix).is_some_and(|rest| rest.ends_with(suffix)),
            None => name == expected,
        };
        is_match.then_some(directory)
    })
}
