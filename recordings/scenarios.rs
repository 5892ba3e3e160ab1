//! Scenarios embedded in the binary.

/// A bundled scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BundledScenario {
    /// Name of the scenario.
    pub name: &'static str,
    /// One-line description.
    pub description: &'static str,
    /// Contents of the TOML file.
    pub text: &'static str,
}

macro_rules! bundled {
    ($name:literal, $description:literal) => {
        BundledScenario {
            name: $name,
            description: $description,
            text: include_str!(concat!("scenarios/", $name, ".toml")),
        }
    };
}

/// All bundled scenarios.
pub const ALL: &[BundledScenario] = &[
    bundled!("rush-hour", "a day of web traffic: replicas scale by the hour and peak in the evening"),
    bundled!("zone-outage", "one of three zones fails, and its pods are rescheduled in the others"),
    bundled!("node-upgrade", "nodes are drained one at a time, then uncordoned"),
    bundled!("noisy-batch", "bursts of batch work fill the cluster next to a higher-priority web service"),
    bundled!("gang-training", "training jobs arrive at random, and each needs all of its workers at once"),
];

/// Returns the bundled scenario called `name`.
pub fn find(name: &str) -> Option<&'static BundledScenario> {
    ALL.iter().find(|bundled| bundled.name == name)
}
