//! Scenarios embedded in the binary.

/// A bundled scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bundled {
    /// Name of the scenario.
    pub name: &'static str,
    /// One-line description.
    pub about: &'static str,
    /// Contents of the TOML file.
    pub text: &'static str,
}

macro_rules! bundled {
    ($name:literal, $about:literal) => {
        Bundled {
            name: $name,
            about: $about,
            text: include_str!(concat!("../../../recordings/scenarios/", $name, ".toml")),
        }
    };
}

/// All bundled scenarios.
pub const BUNDLED: [Bundled; 5] = [
    bundled!("rush-hour", "a day of web traffic: replicas scale by the hour and peak in the evening"),
    bundled!("zone-outage", "one of three zones fails, and its pods are rescheduled in the others"),
    bundled!("node-upgrade", "nodes are drained one at a time, then uncordoned"),
    bundled!("noisy-batch", "bursts of batch work fill the cluster next to a higher-priority web service"),
    bundled!("gang-training", "training jobs arrive at random, and each needs all of its workers at once"),
];

/// Returns the bundled scenario called `name`.
pub fn find(name: &str) -> Option<&'static Bundled> {
    BUNDLED.iter().find(|bundled| bundled.name == name)
}
