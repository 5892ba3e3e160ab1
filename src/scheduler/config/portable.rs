//! Carries a configuration and its feature gates over to another release.

use serde_json::Value;

use super::v1::KubeSchedulerConfiguration;
use super::{ConfigLoadOptions, Diagnostics, FeatureGates, GateError, Release, SchedulerConfig};

/// A configuration without the default plugins and plugin args of the release that it was loaded for, so that
/// another release fills in its own.
#[derive(Clone, Debug)]
pub struct PortableConfig(String);

impl PortableConfig {
    /// Removes the defaults of `gates` from a configuration that has them applied.
    pub fn new(document: &KubeSchedulerConfiguration, gates: &FeatureGates) -> Self {
        let defaults = SchedulerConfig::default_for_gates(gates).document.to_document();
        let mut document = document.to_document();
        let profiles = document.get_mut("profiles").and_then(Value::as_array_mut);
        for profile in profiles.into_iter().flatten() {
            remove_default_plugins(profile, items(&defaults, "/profiles/0/plugins/multiPoint/enabled"));
            remove_default_disabled(profile, items(&defaults, "/profiles/0/plugins/reserve/disabled"));
            remove_empty_extension_points(profile);
            remove_default_args(profile, items(&defaults, "/profiles/0/pluginConfig"));
        }
        Self(document.to_string())
    }

    /// Loads the configuration with the defaults of other gates.
    ///
    /// # Errors
    /// Returns the errors of [`SchedulerConfig::load`].
    pub fn load(&self, options: ConfigLoadOptions<'_>) -> Result<SchedulerConfig, Diagnostics> {
        SchedulerConfig::load(&self.0, options)
    }
}

fn items<'a>(value: &'a Value, pointer: &str) -> &'a [Value] {
    value.pointer(pointer).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default()
}

fn remove_default_plugins(profile: &mut Value, defaults: &[Value]) {
    let disabled = items(profile, "/plugins/multiPoint/disabled").to_vec();
    // A plugin that is both disabled and enabled was listed by the user.
    let is_disabled = |plugin: &Value| {
        disabled
            .iter()
            .filter_map(|it| it.get("name"))
            .any(|name| name == "*" || Some(name) == plugin.get("name"))
    };
    if let Some(Value::Array(enabled)) = profile.pointer_mut("/plugins/multiPoint/enabled") {
        enabled.retain(|plugin| !defaults.contains(plugin) || is_disabled(plugin));
    }
}

fn remove_default_disabled(profile: &mut Value, defaults: &[Value]) {
    if let Some(Value::Array(disabled)) = profile.pointer_mut("/plugins/reserve/disabled") {
        disabled.retain(|plugin| !defaults.contains(plugin));
    }
}

/// Removes the extension points that are not configured, because another release may not have them.
fn remove_empty_extension_points(profile: &mut Value) {
    if let Some(Value::Object(points)) = profile.get_mut("plugins") {
        points.retain(|_, set| !items(set, "/enabled").is_empty() || !items(set, "/disabled").is_empty());
    }
}

fn remove_default_args(profile: &mut Value, defaults: &[Value]) {
    let Some(Value::Array(configs)) = profile.get_mut("pluginConfig") else { return };
    configs.retain_mut(|config| {
        let default = defaults.iter().find(|default| default.get("name") == config.get("name"));
        let default = default.and_then(|default| default.get("args"));
        let Some(default) = default else { return true };
        let Some(Value::Object(args)) = config.get_mut("args") else { return true };
        args.retain(|field, value| default.get(field) != Some(&*value));
        !args.is_empty()
    });
}

/// The result of applying a `--feature-gates` list to a release for which it was not written.
#[derive(Clone, Debug)]
pub struct PortedGates {
    /// The defaults of the release, with the entries of the list that it accepts.
    pub gates: FeatureGates,
    /// The errors with which the release rejects the other entries.
    pub rejected: Vec<GateError>,
}

impl PortedGates {
    /// Applies as many entries of `list` as `release` accepts.
    pub fn new(release: Release, list: &str) -> Self {
        let rejected = match FeatureGates::parse_for(release, list) {
            Ok(gates) => return Self { gates, rejected: Vec::new() },
            Err(errors) => errors.0,
        };

        // An entry may depend on a later one, so only the errors that no other entry can resolve exclude it.
        let is_settable = |entry: &&str| match FeatureGates::parse_for(release, entry) {
            Ok(_) => true,
            Err(errors) => errors.0.iter().all(|error| matches!(error, GateError::Dependency { .. })),
        };
        let settable = list.split(',').filter(is_settable).collect::<Vec<_>>().join(",");

        match FeatureGates::parse_for(release, &settable) {
            Ok(gates) => Self { gates, rejected },
            Err(errors) => {
                let further: Vec<_> =
                    errors.0.into_iter().filter(|error| !rejected.contains(error)).collect();
                Self { gates: FeatureGates::for_release(release), rejected: [rejected, further].concat() }
            }
        }
    }
}
