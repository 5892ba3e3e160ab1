//! Validation of a defaulted configuration.
//!
//! Follows `pkg/scheduler/apis/config/validation/validation.go` and `component-base/config/validation`. The
//! checks are independent, and all errors are reported.

mod args;
mod wording;

use std::collections::BTreeMap;

use super::gates::{FeatureGates, Gate};
use super::plugins::{ExtensionPoint, PluginSet};
use super::release::Behavior;
use super::v1::{
    API_VERSION, Extender, ExtenderManagedResource, KubeSchedulerConfiguration, KubeSchedulerProfile,
    LeaderElectionConfiguration, PluginArgs,
};
pub(super) use args::Validate;
use schedscope_api::field::{FieldError, child, index};
use schedscope_api::go_text::quoted;
use schedscope_api::label;
use wording::Wording;

/// Plugins of earlier versions that are invalid in v1.
pub(super) const REMOVED_PLUGINS: [&str; 4] = ["AzureDiskLimits", "CinderLimits", "EBSLimits", "GCEPDLimits"];

/// Creates an "Invalid value" error for a string, quoted as in Go.
fn invalid_text(path: impl Into<String>, text: &str, detail: impl Into<String>) -> FieldError {
    FieldError::invalid(path, quoted(text), detail)
}

/// Creates a "Duplicate value" error for a string, quoted as in Go.
fn duplicate(path: impl Into<String>, text: &str) -> FieldError {
    FieldError { value: Some(quoted(text)), ..FieldError::duplicate(path, "") }
}

/// Returns all validation errors of a configuration.
pub(super) fn validate(config: &KubeSchedulerConfiguration, gates: &FeatureGates) -> Vec<FieldError> {
    let wording = Wording::of(gates);
    let mut errors = Vec::new();

    let burst = config.client_connection.burst;
    if burst < 0 {
        errors.push(FieldError::invalid("clientConnection.burst", burst, "must be non-negative"));
    }
    validate_leader_election(&config.leader_election, wording, &mut errors);

    let parallelism = config.parallelism.unwrap_or(0);
    if parallelism <= 0 {
        let detail = "should be an integer value greater than zero";
        errors.push(FieldError::invalid("parallelism", parallelism, detail));
    }

    let mut names: BTreeMap<&str, usize> = BTreeMap::new();
    for (i, profile) in config.profiles.iter().enumerate() {
        let path = index("profiles", i);
        validate_profile(profile, &path, gates, &mut errors);

        let name = profile.scheduler_name.as_deref().unwrap_or("");
        if names.insert(name, i).is_some() {
            let mut error = FieldError::duplicate(child(&path, "schedulerName"), "");
            error.value = Some(wording.scheduler_name_path().to_owned());
            errors.push(error);
        }
    }
    validate_queue_sort(&config.profiles, wording, &mut errors);

    validate_percentage("percentageOfNodesToScore", config.percentage_of_nodes_to_score, &mut errors);
    validate_placement_percentage("", config.percentage_of_placements_to_score, gates, &mut errors);

    let initial = config.pod_initial_backoff_seconds.unwrap_or(0);
    if initial <= 0 {
        errors.push(FieldError::invalid("podInitialBackoffSeconds", initial, "must be greater than 0"));
    }
    let max = config.pod_max_backoff_seconds.unwrap_or(0);
    if max < initial {
        let detail = "must be greater than or equal to PodInitialBackoffSeconds";
        errors.push(FieldError::invalid("podMaxBackoffSeconds", max, detail));
    }

    validate_extenders(&config.extenders, wording, &mut errors);
    errors
}

fn validate_leader_election(
    config: &LeaderElectionConfiguration,
    wording: Wording,
    errors: &mut Vec<FieldError>,
) {
    if config.leader_elect != Some(true) {
        return;
    }

    let path = |name| child("leaderElection", name);
    for (name, duration) in [
        ("leaseDuration", config.lease_duration),
        ("renewDeadline", config.renew_deadline),
        ("retryPeriod", config.retry_period),
    ] {
        if duration.0 <= 0 {
            errors.push(FieldError::invalid(
                path(name),
                wording.duration(duration),
                "must be greater than zero",
            ));
        }
    }

    if config.lease_duration <= config.renew_deadline {
        // The error shows the value of `renewDeadline`, not that of `leaseDuration`.
        let value = wording.duration(config.renew_deadline);
        let detail = wording.detail(
            "must be greater than `RenewDeadline`",
            "LeaseDuration must be greater than RenewDeadline",
        );
        errors.push(FieldError::invalid(path("leaseDuration"), value, detail));
    }

    for (name, value) in [
        ("resourceLock", &config.resource_lock),
        ("resourceNamespace", &config.resource_namespace),
        ("resourceName", &config.resource_name),
    ] {
        if value.is_empty() {
            errors.push(FieldError::required(path(name), ""));
        }
    }
    if config.resource_lock != "leases" {
        let detail = "resourceLock value must be \"leases\"";
        errors.push(invalid_text(path("resourceLock"), &config.resource_lock, detail));
    }
}

fn validate_percentage(path: &str, percentage: Option<i32>, errors: &mut Vec<FieldError>) {
    if let Some(percentage) = percentage.filter(|percentage| !(0..=100).contains(percentage)) {
        errors.push(FieldError::invalid(path, percentage, "not in valid range [0-100]"));
    }
}

fn validate_placement_percentage(
    parent: &str,
    percentage: Option<i32>,
    gates: &FeatureGates,
    errors: &mut Vec<FieldError>,
) {
    const FIELD: &str = "percentageOfPlacementsToScore";
    const GATE: Gate = Gate::TopologyAwareWorkloadScheduling;

    let path = child(parent, FIELD);
    if gates.is_enabled(GATE) {
        validate_percentage(&path, percentage, errors);
    } else if percentage.is_some() {
        errors
            .push(FieldError::forbidden(path, format!("{FIELD} requires {GATE} feature gate to be enabled")));
    }
}

fn validate_profile(
    profile: &KubeSchedulerProfile,
    path: &str,
    gates: &FeatureGates,
    errors: &mut Vec<FieldError>,
) {
    if profile.scheduler_name.as_deref().unwrap_or("").is_empty() {
        errors.push(FieldError::required(child(path, "schedulerName"), ""));
    }
    let percentage_path = child(path, "percentageOfNodesToScore");
    validate_percentage(&percentage_path, profile.percentage_of_nodes_to_score, errors);
    validate_placement_percentage(path, profile.percentage_of_placements_to_score, gates, errors);

    if let Some(plugins) = &profile.plugins {
        let plugins_path = child(path, "plugins");
        // MultiPoint is not checked, nor were the placement extension points at first.
        let points = ExtensionPoint::ALL.into_iter().filter(|point| {
            gates.has(Behavior::PlacementFeasible)
                || !matches!(point, ExtensionPoint::PlacementGenerate | ExtensionPoint::PlacementScore)
        });
        for point in points {
            let enabled_path = child(&child(&plugins_path, point.field_name()), "enabled");
            for (i, plugin) in plugins.at(point).enabled.iter().enumerate() {
                reject_removed_plugin(&plugin.name, index(&enabled_path, i), errors);
            }
        }
    }

    for (i, config) in profile.plugin_config.iter().enumerate() {
        let config_path = index(&child(path, "pluginConfig"), i);
        if profile.plugin_config[..i].iter().any(|earlier| earlier.name == config.name) {
            errors.push(duplicate(config_path.as_str(), &config.name));
        }
        reject_removed_plugin(&config.name, config_path.clone(), errors);

        // NodeResourcesFit args are validated when the plugin is built.
        if !matches!(config.args, PluginArgs::NodeResourcesFit(_)) {
            errors.extend(config.args.validate(&child(&config_path, "args"), gates));
        }
    }
}

fn reject_removed_plugin(name: &str, path: String, errors: &mut Vec<FieldError>) {
    if REMOVED_PLUGINS.contains(&name) {
        let detail =
            format!("was invalid in version \"v1\" (KubeSchedulerConfiguration is version {API_VERSION:?})");
        errors.push(invalid_text(path, name, detail));
    }
}

/// Checks that all profiles have the same QueueSort plugin and args.
fn validate_queue_sort(profiles: &[KubeSchedulerProfile], wording: Wording, errors: &mut Vec<FieldError>) {
    let empty = PluginSet::default();
    let set = |profile: &KubeSchedulerProfile| {
        let plugins = profile.plugins.as_ref();
        plugins.map_or(&empty, |plugins| plugins.at(ExtensionPoint::QueueSort)).clone()
    };

    let Some((first, others)) = profiles.split_first() else {
        errors.push(FieldError::required("profiles", ""));
        return;
    };

    let first_set = set(first);
    if first_set.enabled.len() > 1 {
        let path = "profiles[0].plugins.queueSort.Enabled";
        let detail = "only one queue sort plugin can be enabled";
        errors.push(FieldError::invalid(path, first_set.enabled.len(), detail));
    }

    let queue_sort = first_set.enabled.first().map_or("", |plugin| plugin.name.as_str());
    let is_queue_sort = |name: &str| !queue_sort.is_empty() && name == queue_sort;
    let first_args = first.plugin_config.iter().rfind(|config| is_queue_sort(&config.name));
    let first_args = first_args.map(|config| &config.args);

    for (i, profile) in others.iter().enumerate() {
        let path = index("profiles", i + 1);
        let profile_set = set(profile);
        if profile_set != first_set {
            let path = child(&child(&path, "plugins"), "queueSort");
            errors.push(FieldError::invalid(
                path,
                wording.plugin_set(&profile_set),
                wording.detail(
                    "must be the same for all profiles",
                    "queueSort must be the same for all profiles",
                ),
            ));
        }

        for config in profile.plugin_config.iter().filter(|config| config.name == queue_sort) {
            let is_same = match first_args {
                Some(args) => *args == config.args,
                None => config.args == PluginArgs::default(),
            };
            if !is_same {
                let path = child(&child(&path, "pluginConfig"), "args");
                let detail = "queueSort must be the same for all profiles";
                errors.push(FieldError::invalid(path, wording.args(&config.args), detail));
            }
        }
    }
}

fn validate_extenders(extenders: &[Extender], wording: Wording, errors: &mut Vec<FieldError>) {
    let mut seen: Vec<&str> = Vec::new();
    for (i, extender) in extenders.iter().enumerate() {
        let path = index("extenders", i);
        if !extender.prioritize_verb.is_empty() && extender.weight <= 0 {
            let detail = "must have a positive weight applied to it";
            errors.push(FieldError::invalid(child(&path, "weight"), extender.weight, detail));
        }

        for (j, ExtenderManagedResource { name, .. }) in extender.managed_resources.iter().enumerate() {
            let path = child(&index(&child(&path, "managedResources"), j), "name");
            errors.extend(extended_resource_errors(name, &path, wording));
            if seen.contains(&name.as_str()) {
                errors.push(invalid_text(path, name, "duplicate extender managed resource name"));
            }
            seen.push(name);
        }
    }

    let binders = extenders.iter().filter(|extender| !extender.bind_verb.is_empty()).count();
    if binders > 1 {
        let value = format!("found {binders} extenders implementing bind");
        errors.push(invalid_text("extenders", &value, "only one extender can implement bind"));
    }
}

/// Returns the validation errors of an extended resource name.
fn extended_resource_errors(name: &str, path: &str, wording: Wording) -> Vec<FieldError> {
    const QUOTA_PREFIX: &str = "requests.";

    let key_error = |detail| {
        let mut error = FieldError::invalid(path, "", detail);
        wording.adapt(&mut error);
        FieldError { value: Some(wording.resource_name(name)), ..error }
    };
    let errors: Vec<FieldError> = label::key_errors(name).into_iter().map(key_error).collect();
    if !errors.is_empty() {
        return errors;
    }

    let is_native = !name.contains('/') || name.contains("kubernetes.io/");
    let is_extended = !is_native
        && !name.starts_with(QUOTA_PREFIX)
        && label::key_errors(&format!("{QUOTA_PREFIX}{name}")).is_empty();
    if is_extended {
        Vec::new()
    } else {
        vec![invalid_text(path, name, "is an invalid extended resource name")]
    }
}
