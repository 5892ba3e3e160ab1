//! The differences between a configuration and the default.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Rows, escaped, extender_rows, settings, weighted};
use crate::config::expansion::EffectivePlugins;
use crate::config::gates::FeatureGates;
use crate::config::plugins::{ExtensionPoint, PluginRef};
use crate::config::scheduler_config::SchedulerConfig;
use crate::config::v1::defaults::SetDefaults as _;
use crate::config::v1::{KubeSchedulerProfile, PluginArgs};

/// Formats the differences from the default configuration under the same feature gates: changed settings with
/// both values, and each profile's added, removed, reordered or reweighted plugins and changed args. Returns
/// an empty string if there are none.
pub fn diff(config: &SchedulerConfig) -> String {
    let default = SchedulerConfig::default_for_gates(&config.gates);
    let mut text = String::new();

    let mut rows = Rows::default();
    changed(&mut rows, "", &general(&default), &general(config));
    for (gate, on) in config.gates.changed() {
        let label = |on: bool| if on { "on" } else { "off" };
        rows.add(gate.as_str(), &format!("{} -> {} (feature gate)", label(!on), label(on)));
    }
    rows.write(&mut text, 0);

    let Some(default_profile) = default.document.profiles.first() else { return text };
    let Some(default_plugins) = default.effective_plugins.first() else { return text };
    let is_default =
        |profile: &KubeSchedulerProfile| profile.scheduler_name == default_profile.scheduler_name;

    for (profile, plugins) in config.document.profiles.iter().zip(&config.effective_plugins) {
        let rows = profile_rows(profile, plugins, default_plugins, &config.gates);
        if !rows.rows.is_empty() || !is_default(profile) {
            let label = if is_default(profile) { "" } else { " (added)" };
            let name = escaped(profile.scheduler_name.as_deref().unwrap_or(""));
            text.push_str(&format!("profile {name}{label}\n"));
            rows.write(&mut text, 2);
        }
    }

    if !config.document.profiles.iter().any(is_default) {
        let name = escaped(default_profile.scheduler_name.as_deref().unwrap_or(""));
        text.push_str(&format!("profile {name} (removed)\n"));
    }

    for extender in &config.extenders {
        text.push_str(&format!("extender {} (added)\n", escaped(extender.url_prefix.redacted())));
        extender_rows(extender).write(&mut text, 2);
    }
    text
}

/// Returns the document without profiles and extenders, which are compared separately.
fn general(config: &SchedulerConfig) -> Value {
    let mut document = config.document.to_document();
    if let Value::Object(map) = &mut document {
        map.remove("profiles");
        map.remove("extenders");
    }
    document
}

/// Adds a row for each setting that differs: first those of `default` in order, then those only in `actual`.
fn changed(rows: &mut Rows, prefix: &str, default: &Value, actual: &Value) {
    let default = settings(default);
    let actual = settings(actual);
    let by_path: BTreeMap<&str, &str> =
        actual.iter().map(|(path, value)| (path.as_str(), value.as_str())).collect();
    let is_default = |path: &str| default.iter().any(|(other, _)| other == path);

    for (path, value) in &default {
        match by_path.get(path.as_str()) {
            Some(actual) if *actual == value => {}
            Some(actual) => rows.add(&format!("{prefix}{path}"), &format!("{value} -> {actual}")),
            None => rows.add(&format!("{prefix}{path}"), &format!("{value} -> none")),
        }
    }

    for (path, value) in actual.iter().filter(|(path, _)| !is_default(path)) {
        // A false boolean is omitted from the document.
        let default = if value == "true" { "false" } else { "none" };
        rows.add(&format!("{prefix}{path}"), &format!("{default} -> {value}"));
    }
}

fn profile_rows(
    profile: &KubeSchedulerProfile,
    plugins: &EffectivePlugins,
    default: &EffectivePlugins,
    gates: &FeatureGates,
) -> Rows {
    let mut rows = Rows::default();
    if let Some(percentage) = profile.percentage_of_nodes_to_score {
        rows.add("percentageOfNodesToScore", &format!("inherited -> {percentage}"));
    }

    for point in ExtensionPoint::ALL {
        point_rows(&mut rows, point, default.at(point), plugins.at(point));
    }

    for config in &profile.plugin_config {
        let default = PluginArgs::empty(&config.name, gates).map(|mut args| {
            args.set_defaults(gates);
            args.encode()
        });
        let prefix = format!("{} ", escaped(&config.name));
        changed(&mut rows, &prefix, &default.unwrap_or(Value::Null), &config.args.encode());
    }
    rows
}

fn point_rows(rows: &mut Rows, point: ExtensionPoint, default: &[PluginRef], actual: &[PluginRef]) {
    let find = |list: &[PluginRef], name: &str| list.iter().find(|plugin| plugin.name == name).cloned();
    let mut add = |text: String| rows.add(point.as_str(), &text);

    if actual.is_empty() && default.len() > 1 {
        add("- all plugins".to_owned());
        return;
    }

    for plugin in default {
        match find(actual, &plugin.name) {
            None => add(format!("- {}", escaped(&plugin.name))),
            Some(other) if other.weight != plugin.weight => {
                add(format!("{}: weight {} -> {}", escaped(&plugin.name), plugin.weight, other.weight));
            }
            Some(_) => {}
        }
    }
    for plugin in actual.iter().filter(|plugin| find(default, &plugin.name).is_none()) {
        add(format!("+ {}", weighted(plugin)));
    }

    let in_both = |list: &[PluginRef], other: &[PluginRef]| -> Vec<String> {
        let common = list.iter().filter(|plugin| find(other, &plugin.name).is_some());
        common.map(|plugin| plugin.name.clone()).collect()
    };
    if in_both(default, actual) != in_both(actual, default) {
        let names: Vec<String> = actual.iter().map(|plugin| escaped(&plugin.name)).collect();
        add(format!("in the order {}", names.join(", ")));
    }
}
