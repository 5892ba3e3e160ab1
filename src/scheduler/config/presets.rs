//! Profiles of managed Kubernetes services, and the profile for a scheduler name that a configuration lacks.
//!
//! The sources are the vendors' documentation: "About GKE cluster autoscaling", "Advanced Kubernetes control
//! plane configuration" (EKS), "Bin pack nodes with scheduler profiles" (AKS) and "Scheduling pods using a
//! scheduler profile" (OpenShift). Presets differ from the default profile only in scoring.

use std::fmt;

use super::plugin_names::{NODE_RESOURCES_BALANCED_ALLOCATION, NODE_RESOURCES_FIT};
use super::plugins::{ExtensionPoint, PluginRef, Plugins};
use super::v1::{
    DEFAULT_SCHEDULER_NAME, KubeSchedulerProfile, NodeResourcesFitArgs, PluginArgs, PluginConfig,
    ResourceSpec, ScoringStrategy,
};
use schedscope_api::{Str, shell};

/// A built-in scheduling profile of a Kubernetes distribution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preset {
    /// GKE's `gke.io/default-scheduler`.
    GkeDefault,
    /// GKE's `optimize-utilization` autoscaling profile, which Autopilot always uses.
    GkeOptimizeUtilization,
    /// EKS with the `MostAllocated` scoring strategy.
    EksMostAllocated,
    /// The scheduler of AKS add-ons.
    AksSystem,
    /// AKS with the `MostAllocated` scoring strategy.
    AksMostAllocated,
    /// OpenShift's default profile, `LowNodeUtilization`.
    OpenShiftLowNodeUtilization,
    /// OpenShift's `HighNodeUtilization` profile.
    OpenShiftHighNodeUtilization,
    /// OpenShift's `NoScoring` profile.
    OpenShiftNoScoring,
}

/// A name that is not that of a preset.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown preset {0:?}; presets are: {names}", names = Preset::ALL.map(Preset::as_str).join(", "))]
pub struct UnknownPreset(pub String);

impl Preset {
    /// All presets.
    pub const ALL: [Self; 8] = [
        Self::GkeDefault,
        Self::GkeOptimizeUtilization,
        Self::EksMostAllocated,
        Self::AksSystem,
        Self::AksMostAllocated,
        Self::OpenShiftLowNodeUtilization,
        Self::OpenShiftHighNodeUtilization,
        Self::OpenShiftNoScoring,
    ];

    /// The scheduler names that identify a preset.
    pub const SCHEDULER_NAMES: [(&'static str, Self); 3] = [
        ("gke.io/default-scheduler", Self::GkeDefault),
        ("gke.io/optimize-utilization-scheduler", Self::GkeOptimizeUtilization),
        ("aks-system", Self::AksSystem),
    ];

    /// Returns the name that selects the preset.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::GkeDefault => "gke-default",
            Self::GkeOptimizeUtilization => "gke-optimize-utilization",
            Self::EksMostAllocated => "eks-most-allocated",
            Self::AksSystem => "aks-system",
            Self::AksMostAllocated => "aks-most-allocated",
            Self::OpenShiftLowNodeUtilization => "openshift-low-node-utilization",
            Self::OpenShiftHighNodeUtilization => "openshift-high-node-utilization",
            Self::OpenShiftNoScoring => "openshift-no-scoring",
        }
    }

    /// Returns the preset that a pod's `schedulerName` identifies.
    pub fn for_scheduler_name(name: &str) -> Option<Self> {
        Self::SCHEDULER_NAMES.into_iter().find(|(known, _)| *known == name).map(|(_, preset)| preset)
    }

    /// Returns substrings that identify the distribution: every such cluster has one of them in its version or in a
    /// node label key. Empty if no scheduler name selects the preset.
    pub const fn distribution_marks(self) -> &'static [&'static str] {
        match self {
            Self::GkeDefault | Self::GkeOptimizeUtilization => &["-gke", "cloud.google.com/"],
            Self::AksSystem => &["kubernetes.azure.com/"],
            _ => &[],
        }
    }

    /// Returns the preset for `spec.profile` of OpenShift's `Scheduler` object. An empty profile is the default.
    pub fn for_openshift_profile(profile: &str) -> Option<Self> {
        match profile {
            "" | "LowNodeUtilization" => Some(Self::OpenShiftLowNodeUtilization),
            "HighNodeUtilization" => Some(Self::OpenShiftHighNodeUtilization),
            "NoScoring" => Some(Self::OpenShiftNoScoring),
            _ => None,
        }
    }

    /// Whether the real scores may differ, because the vendor does not publish the weights or each cluster sets
    /// its own.
    pub const fn is_approximate(self) -> bool {
        !matches!(
            self,
            Self::OpenShiftLowNodeUtilization | Self::OpenShiftHighNodeUtilization | Self::OpenShiftNoScoring
        )
    }

    /// Returns the scoring strategy of NodeResourcesFit, unless it is the default.
    pub fn scoring_strategy(self) -> Option<String> {
        self.profile().plugin_config.into_iter().find_map(|config| match config.args {
            PluginArgs::NodeResourcesFit(args) => Some(args.scoring_strategy?.strategy),
            _ => None,
        })
    }

    /// Returns the profile, without a name and without defaults.
    pub fn profile(self) -> KubeSchedulerProfile {
        let mut plugins = Plugins::default();
        let packed: &[(&str, i64)] = match self {
            Self::GkeDefault | Self::AksSystem | Self::OpenShiftLowNodeUtilization => &[],
            Self::GkeOptimizeUtilization => &[("cpu", 1), ("memory", 1), ("nvidia.com/gpu", 1)],
            Self::EksMostAllocated => &[("cpu", 1), ("memory", 1)],
            Self::AksMostAllocated => &[("cpu", 8), ("memory", 1)],
            Self::OpenShiftHighNodeUtilization => {
                let score = plugins.at_mut(ExtensionPoint::Score);
                score.enabled.push(PluginRef { name: NODE_RESOURCES_FIT.to_owned(), weight: 5 });
                score.disabled.push(NODE_RESOURCES_BALANCED_ALLOCATION.to_owned());
                &[("cpu", 1), ("memory", 1)]
            }
            Self::OpenShiftNoScoring => {
                for point in [ExtensionPoint::PreScore, ExtensionPoint::Score] {
                    plugins.at_mut(point).disabled.push("*".to_owned());
                }
                &[]
            }
        };

        let plugin_config = if packed.is_empty() { Vec::new() } else { vec![most_allocated(packed)] };
        KubeSchedulerProfile { plugins: Some(plugins), plugin_config, ..KubeSchedulerProfile::default() }
    }
}

/// Returns the args of NodeResourcesFit that pack pods by these weighted resources.
fn most_allocated(resources: &[(&str, i64)]) -> PluginConfig {
    let resources = resources.iter().map(|&(name, weight)| ResourceSpec { name: name.to_owned(), weight });
    let strategy = ScoringStrategy {
        strategy: "MostAllocated".to_owned(),
        resources: resources.collect(),
        ..ScoringStrategy::default()
    };
    let args = NodeResourcesFitArgs { scoring_strategy: Some(strategy), ..NodeResourcesFitArgs::default() };
    PluginConfig { name: NODE_RESOURCES_FIT.to_owned(), args: PluginArgs::NodeResourcesFit(args) }
}

impl std::str::FromStr for Preset {
    type Err = UnknownPreset;

    fn from_str(name: &str) -> Result<Self, UnknownPreset> {
        Self::ALL.into_iter().find(|it| it.as_str() == name).ok_or_else(|| UnknownPreset(name.to_owned()))
    }
}

impl fmt::Display for Preset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The suffix of a profile's name that disables it, because no pod has such a `schedulerName`.
pub const DISABLED_SUFFIX: &str = "/off";

/// The message for a pod whose `schedulerName` no profile has.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NotEvaluated {
    /// The pod's `schedulerName`.
    pub scheduler_name: Str,
    /// The preset or the profile to suggest instead. `None` if all profiles are disabled.
    substitute: Option<Str>,
}

impl NotEvaluated {
    /// Creates the message for a scheduler that has `profiles`.
    pub fn new<'a>(scheduler_name: &Str, profiles: impl Iterator<Item = &'a Str>) -> Self {
        let enabled = profiles.filter(|name| !name.ends_with(DISABLED_SUFFIX));
        let profile = enabled.min_by_key(|name| ***name != *DEFAULT_SCHEDULER_NAME);
        let preset = Preset::for_scheduler_name(scheduler_name).map(|preset| Str::from(preset.as_str()));

        let substitute = profile.map(|profile| preset.unwrap_or_else(|| profile.clone()));
        Self { scheduler_name: scheduler_name.clone(), substitute }
    }
}

impl fmt::Display for NotEvaluated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &*self.scheduler_name;
        let Some(profile) = &self.substitute else {
            return write!(
                f,
                "the built-in scheduler is disabled, so a client has to bind the pods of {name:?}"
            );
        };

        let value = shell::quote(&format!("{name}={profile}")).unwrap_or_else(|_| "NAME=PROFILE".to_owned());
        write!(
            f,
            "no profile has the schedulerName {name:?}; evaluate the pod with --scheduler-profile {value}"
        )
    }
}
