//! Feature gates and `--feature-gates`.
//!
//! Follows `k8s.io/component-base/featuregate`, without emulated versions.

mod names;

use std::collections::BTreeMap;
use std::fmt;

pub use names::Gate;
use schedscope_api::go_text::quoted;

use super::{Behavior, Behaviors, Release};

/// The maturity stage of a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "UPPERCASE")]
pub enum Stage {
    /// May change or be removed.
    Alpha,
    /// Feature-complete, but details may change.
    Beta,
    /// Generally available.
    Ga,
    /// Will be removed.
    Deprecated,
}

impl Stage {
    /// Returns the stage as written in kube-scheduler's help, except for `GA`, which has no marker there.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The definition of a feature gate in one release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GateSpec {
    /// The maturity of the feature.
    pub stage: Stage,
    /// Whether the gate is enabled by default.
    pub default: bool,
    /// Whether the gate is locked to its default.
    pub is_locked: bool,
    /// The gates that must be enabled if this one is, sorted by name.
    pub dependencies: &'static [Gate],
}

/// One difference between two [`FeatureGates`], with the value that it has in the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum GateDifference {
    /// A gate is enabled or disabled.
    Gate(Gate, bool),
    /// A behavior is present or absent.
    Behavior(Behavior, bool),
}

/// An error in a list of feature gates. The messages match kube-scheduler's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GateError {
    /// The gate does not exist in the release.
    #[error("unrecognized feature gate: {0}")]
    Unknown(String),
    /// The gate is locked to its default.
    #[error("cannot set feature gate {name} to {value}, feature is locked to {}", !value)]
    Locked {
        /// The gate name.
        name: &'static str,
        /// The requested value.
        value: bool,
    },
    /// A gate is listed without a value.
    #[error("missing bool value for {0}")]
    MissingValue(String),
    /// The value is neither true nor false.
    #[error(
        "invalid value of {name}={value}, err: strconv.ParseBool: parsing {}: invalid syntax",
        quoted(value)
    )]
    InvalidValue {
        /// The gate name.
        name: String,
        /// The invalid value.
        value: String,
    },
    /// An enabled gate depends on disabled gates.
    #[error("{gate} is enabled, but depends on features that are disabled: [{}]", needs.join(" "))]
    Dependency {
        /// The enabled gate.
        gate: &'static str,
        /// Its disabled dependencies.
        needs: Vec<&'static str>,
    },
}

/// All errors in a list of feature gates. Multiple errors are displayed as `[one, two]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GateErrors(pub Vec<GateError>);

impl std::error::Error for GateErrors {}

impl From<GateError> for GateErrors {
    fn from(error: GateError) -> Self {
        Self(vec![error])
    }
}

impl fmt::Display for GateErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.as_slice() {
            [one] => one.fmt(f),
            several => {
                let texts: Vec<String> = several.iter().map(ToString::to_string).collect();
                write!(f, "[{}]", texts.join(", "))
            }
        }
    }
}

type GateSpecs = BTreeMap<Gate, GateSpec>;

/// Gate values that kube-scheduler accepts, but that cannot be reproduced for the release.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnsupportedGates {
    /// The release.
    pub release: Release,
    /// The gates and their unsupported values, sorted by name.
    pub gates: Vec<(Gate, bool)>,
}

impl std::error::Error for UnsupportedGates {}

impl UnsupportedGates {
    /// Returns the unsupported values in the syntax of `--feature-gates`.
    pub fn requested(&self) -> String {
        self.list(false)
    }

    /// Returns the supported values of the same gates.
    pub fn supported(&self) -> String {
        self.list(true)
    }

    fn list(&self, is_inverted: bool) -> String {
        let settings = self.gates.iter().map(|(gate, on)| format!("{gate}={}", *on != is_inverted));
        settings.collect::<Vec<_>>().join(",")
    }
}

impl fmt::Display for UnsupportedGates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} is not supported for Kubernetes {}. To evaluate pods with the default behavior, use \
             --feature-gates {}",
            self.requested(),
            self.release,
            self.supported()
        )
    }
}

/// A set of gates, with one bit for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct GateSet([u64; Gate::ALL.len().div_ceil(64)]);

impl GateSet {
    const fn contains(&self, gate: Gate) -> bool {
        self.0[gate as usize / 64] & (1 << (gate as usize % 64)) != 0
    }

    const fn set(&mut self, gate: Gate, is_present: bool) {
        let bit = 1 << (gate as usize % 64);
        let word = &mut self.0[gate as usize / 64];
        *word = if is_present { *word | bit } else { *word & !bit };
    }
}

/// The enabled feature gates of a release, and its behaviors that no gate controls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureGates {
    enabled: GateSet,
    /// The gates that are enabled by default.
    defaults: GateSet,
    release: Release,
    behaviors: Behaviors,
}

impl Default for FeatureGates {
    fn default() -> Self {
        Self::for_release(Release::default())
    }
}

/// Special names that set all gates of a stage.
const ALL_ALPHA: &str = "AllAlpha";
const ALL_BETA: &str = "AllBeta";

impl FeatureGates {
    /// Returns the defaults of a release.
    pub fn for_release(release: Release) -> Self {
        let mut defaults = GateSet::default();
        for (gate, value) in release.gate_defaults() {
            defaults.set(gate, value);
        }
        Self { enabled: defaults, defaults, release, behaviors: release.behaviors() }
    }

    /// Returns the release.
    pub const fn release(&self) -> Release {
        self.release
    }

    /// Returns whether the release has the behavior.
    pub const fn has(&self, behavior: Behavior) -> bool {
        self.behaviors.contains(behavior)
    }

    /// Returns whether the gate is enabled. A gate of a later release is disabled, and a gate that was removed
    /// keeps its last default.
    pub const fn is_enabled(&self, gate: Gate) -> bool {
        self.enabled.contains(gate)
    }

    /// Returns whether the feature of the gate exists, enabled or not: the release or an earlier one has the gate.
    pub fn has_feature(&self, gate: Gate) -> bool {
        self.is_enabled(gate) || self.release.gate_defaults().any(|(known, _)| known == gate)
    }

    /// Checks that a scheduler with these gates can be reproduced.
    ///
    /// # Errors
    /// Returns the gates that are supported only with their default value in the release, and have another.
    pub fn check_supported(&self) -> Result<(), UnsupportedGates> {
        let unsupported = self.release.unsupported_gates();
        let gates: Vec<_> = self.changed().filter(|(gate, _)| unsupported.contains(gate)).collect();
        if gates.is_empty() { Ok(()) } else { Err(UnsupportedGates { release: self.release, gates }) }
    }

    /// Returns a copy with `gate` set to `value`.
    ///
    /// # Errors
    /// Returns an error if the gate is locked or not in the release, or if an enabled gate would have a disabled
    /// dependency.
    pub fn with(mut self, gate: Gate, value: bool) -> Result<Self, GateErrors> {
        let specs = self.release.gates();
        self.set(&specs, gate.as_str(), value)?;
        self.check_dependencies(&specs)?;
        Ok(self)
    }

    /// Iterates over the changes that lead from these gates and behaviors to those of `other`: gates first.
    pub fn differences(&self, other: &Self) -> impl Iterator<Item = GateDifference> + use<> {
        let from = *self;
        let to = *other;
        let gates = Gate::ALL.iter().copied().filter(move |it| from.is_enabled(*it) != to.is_enabled(*it));
        let behaviors = Behavior::ALL.iter().copied().filter(move |it| from.has(*it) != to.has(*it));
        gates
            .map(move |gate| GateDifference::Gate(gate, to.is_enabled(gate)))
            .chain(behaviors.map(move |behavior| GateDifference::Behavior(behavior, to.has(behavior))))
    }

    /// Returns a copy with one difference applied, to find out which difference changes a decision. The value of
    /// a gate also becomes its default. Locks and dependencies are not checked, so the result may match no real
    /// kube-scheduler.
    #[must_use]
    pub const fn with_difference(mut self, difference: GateDifference) -> Self {
        match difference {
            GateDifference::Gate(gate, value) => {
                self.enabled.set(gate, value);
                self.defaults.set(gate, value);
            }
            GateDifference::Behavior(behavior, is_present) => self.behaviors.set(behavior, is_present),
        }
        self
    }

    /// Like [`Self::parse_for`], for the default release.
    ///
    /// # Errors
    /// See [`Self::parse_for`].
    pub fn parse(text: &str) -> Result<Self, GateErrors> {
        Self::parse_for(Release::default(), text)
    }

    /// Parses a `--feature-gates` list such as `A=true,B=false` and applies it to the defaults of `release`. If a
    /// gate is repeated, the last value wins. `AllAlpha` and `AllBeta` set all gates of a stage that the list does
    /// not name.
    ///
    /// # Errors
    /// Returns an error if a gate is unknown or locked, a value is missing or not a boolean, or an enabled
    /// gate has a disabled dependency.
    pub fn parse_for(release: Release, text: &str) -> Result<Self, GateErrors> {
        let mut values: Vec<(&str, bool)> = Vec::new();
        for part in text.split(',').filter(|part| !part.is_empty()) {
            let (name, value) = match part.split_once('=') {
                Some((name, value)) => (name.trim(), value.trim()),
                None => return Err(GateError::MissingValue(part.trim().to_owned()).into()),
            };
            let on = match value {
                "true" | "True" | "TRUE" | "t" | "T" | "1" => true,
                "false" | "False" | "FALSE" | "f" | "F" | "0" => false,
                _ => {
                    let name = name.to_owned();
                    let value = value.to_owned();
                    return Err(GateError::InvalidValue { name, value }.into());
                }
            };

            values.retain(|(earlier, _)| *earlier != name);
            values.push((name, on));
        }

        // `AllAlpha` and `AllBeta` apply first, so that a gate that is named overrides them.
        let mut gates = Self::for_release(release);
        let specs = release.gates();
        for (stage, name) in [(Stage::Alpha, ALL_ALPHA), (Stage::Beta, ALL_BETA)] {
            let Some((_, on)) = values.iter().find(|(listed, _)| *listed == name) else { continue };
            for (gate, _) in specs.iter().filter(|(_, spec)| spec.stage == stage) {
                gates.enabled.set(*gate, *on);
            }
        }

        let named = values.into_iter().filter(|(name, _)| *name != ALL_ALPHA && *name != ALL_BETA);
        // DIVERGES: kube-scheduler checks feature gates in random order and stops at the first unknown one.
        // Here all errors are reported.
        let errors: Vec<_> = named.filter_map(|(name, on)| gates.set(&specs, name, on).err()).collect();
        if !errors.is_empty() {
            return Err(GateErrors(errors));
        }

        gates.check_dependencies(&specs)?;
        Ok(gates)
    }

    /// Iterates over the gates that differ from their defaults, sorted by name, with their values.
    pub fn changed(&self) -> impl Iterator<Item = (Gate, bool)> + '_ {
        let gates = Gate::ALL.iter().map(|gate| (*gate, self.is_enabled(*gate)));
        gates.filter(|(gate, on)| *on != self.defaults.contains(*gate))
    }

    /// Returns the `--feature-gates` list that sets the [changed](Self::changed) gates.
    pub fn to_list(&self) -> String {
        self.changed().map(|(gate, on)| format!("{gate}={on}")).collect::<Vec<_>>().join(",")
    }

    /// Sets a gate, unless it is locked to the other value or not in `specs`.
    fn set(&mut self, specs: &GateSpecs, name: &str, value: bool) -> Result<(), GateError> {
        let found = Gate::from_name(name).and_then(|gate| specs.get_key_value(&gate));
        let (gate, spec) = found.ok_or_else(|| GateError::Unknown(name.to_owned()))?;
        if spec.is_locked && value != spec.default {
            return Err(GateError::Locked { name: gate.as_str(), value });
        }
        self.enabled.set(*gate, value);
        Ok(())
    }

    fn check_dependencies(&self, specs: &GateSpecs) -> Result<(), GateErrors> {
        let mut errors = Vec::new();
        for (gate, spec) in specs.iter().filter(|(gate, _)| self.is_enabled(**gate)) {
            let is_off = |needs: &&Gate| !self.is_enabled(**needs);
            let needs: Vec<_> = spec.dependencies.iter().filter(is_off).map(|gate| gate.as_str()).collect();
            if !needs.is_empty() {
                errors.push(GateError::Dependency { gate: gate.as_str(), needs });
            }
        }
        if errors.is_empty() { Ok(()) } else { Err(GateErrors(errors)) }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn gates_are_sorted_by_name() {
        assert!(Gate::ALL.is_sorted_by_key(|gate| gate.as_str()));
        assert_eq!(Gate::from_name("PodLevelResources"), Some(Gate::PodLevelResources));
        assert_eq!(Gate::from_name("AllAlpha"), None);
    }

    #[test]
    fn defaults_match_v1_36() {
        let gates = FeatureGates::default();
        assert!(gates.is_enabled(Gate::PodLevelResources));
        assert!(gates.is_enabled(Gate::InPlacePodLevelResourcesVerticalScaling));
        assert!(gates.is_enabled(Gate::SchedulerAsyncPreemption));
        assert!(!gates.is_enabled(Gate::TaintTolerationComparisonOperators));
        assert!(!gates.is_enabled(Gate::GangScheduling));
        assert_eq!(FeatureGates::parse(""), Ok(gates));
        assert_eq!(gates.release().gates()[&Gate::GangScheduling].stage, Stage::Alpha);
        assert_eq!(gates.changed().count(), 0);
    }

    #[test]
    fn list_overrides_defaults_and_last_value_wins() {
        let gates =
            FeatureGates::parse("TaintTolerationComparisonOperators=true, SchedulerAsyncPreemption=0,,").ok();
        let changed: Vec<_> = gates.iter().flat_map(FeatureGates::changed).collect();
        let expected =
            [(Gate::SchedulerAsyncPreemption, false), (Gate::TaintTolerationComparisonOperators, true)];
        assert_eq!(changed, expected);
        let gates = FeatureGates::parse("GenericWorkload=true,GenericWorkload=false");
        assert_eq!(gates, Ok(FeatureGates::default()));
    }

    #[test]
    fn all_alpha_and_all_beta_do_not_override_named_gates() {
        let gates = FeatureGates::parse("StorageCapacityScoring=false,AllAlpha=true");
        assert!(gates.is_ok_and(|gates| {
            gates.is_enabled(Gate::GangScheduling) && !gates.is_enabled(Gate::StorageCapacityScoring)
        }));
        let gates = FeatureGates::parse("AllBeta=false");
        assert!(gates.is_ok_and(|gates| {
            !gates.is_enabled(Gate::NodeDeclaredFeatures) && gates.is_enabled(Gate::SidecarContainers)
        }));
    }

    fn of(version: &str, list: &str) -> FeatureGates {
        FeatureGates::parse_for(Release::nearest(version.parse().unwrap()), list).unwrap()
    }

    #[test]
    fn a_later_gate_is_disabled_and_a_removed_gate_keeps_its_last_default() {
        assert!(!of("1.34", "AllAlpha=true,AllBeta=true").is_enabled(Gate::NodeDeclaredFeatures));
        assert!(of("1.37", "AllBeta=false").is_enabled(Gate::SchedulerQueueingHints));
        assert!(!of("1.37", "GenericWorkload=true").is_enabled(Gate::GangScheduling));
    }

    #[test]
    fn unsupported_values_are_reported_with_their_release() {
        let gates = of("1.33", "DynamicResourceAllocation=true,SchedulerQueueingHints=false");
        assert_eq!(
            gates.check_supported().unwrap_err().to_string(),
            "DynamicResourceAllocation=true,SchedulerQueueingHints=false is not supported for Kubernetes \
             v1.33.13. To evaluate pods with the default behavior, use --feature-gates \
             DynamicResourceAllocation=false,SchedulerQueueingHints=true"
        );
        assert!(of("1.35", "GenericWorkload=true").check_supported().is_err());
        assert_eq!(of("1.36", "GenericWorkload=true").check_supported(), Ok(()));
    }

    #[test]
    fn applying_all_differences_leaves_none_and_every_step_is_supported() {
        let mut gates = of("1.33", "");
        let target = of("1.37", "");
        let differences: Vec<_> = gates.differences(&target).collect();
        assert!(differences.contains(&GateDifference::Gate(Gate::DynamicResourceAllocation, true)));
        assert!(differences.contains(&GateDifference::Behavior(Behavior::BalancedAllocationDelta, true)));
        for (applied, difference) in differences.iter().enumerate() {
            assert_eq!(gates.differences(&target).count(), differences.len() - applied);
            gates = gates.with_difference(*difference);
            assert_eq!(gates.check_supported(), Ok(()));
        }
        assert_eq!(gates.differences(&target).next(), None);
    }

    #[test]
    fn invalid_lists_are_rejected_with_upstream_messages() {
        let error = |text| FeatureGates::parse(text).err().map(|error| error.to_string());
        assert_eq!(error("Nope=true").as_deref(), Some("unrecognized feature gate: Nope"));
        assert_eq!(
            error("SidecarContainers=false").as_deref(),
            Some("cannot set feature gate SidecarContainers to false, feature is locked to true")
        );
        assert_eq!(error("SidecarContainers=true"), None);
        assert_eq!(error("PodLevelResources").as_deref(), Some("missing bool value for PodLevelResources"));
        assert_eq!(
            error("PodLevelResources=maybe").as_deref(),
            Some(
                "invalid value of PodLevelResources=maybe, err: strconv.ParseBool: parsing \"maybe\": invalid syntax"
            )
        );
        assert_eq!(
            error("PodLevelResources=false").as_deref(),
            Some(
                "InPlacePodLevelResourcesVerticalScaling is enabled, but depends on features that are disabled: \
                 [PodLevelResources]"
            )
        );
        assert_eq!(
            error("SidecarContainers=false,Nope=1").as_deref(),
            Some(
                "[cannot set feature gate SidecarContainers to false, feature is locked to true, unrecognized \
                 feature gate: Nope]"
            )
        );
    }
}
