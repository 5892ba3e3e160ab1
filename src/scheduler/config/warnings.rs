//! Warnings about settings that have no effect, which kube-scheduler accepts silently.

use super::gates::FeatureGates;
use super::plugin_names::{PluginCatalog, is_in_tree};
use super::plugins::ExtensionPoint;
use super::rule::catalog_of;
use super::v1::{KubeSchedulerConfiguration, KubeSchedulerProfile};
use schedscope_api::field::{child, index};

/// Returns the warnings as pairs of field path and message.
pub(super) fn warnings(
    config: &KubeSchedulerConfiguration,
    catalog: &PluginCatalog,
    gates: &FeatureGates,
) -> Vec<(String, String)> {
    let mut warnings = Vec::new();
    for (i, profile) in config.profiles.iter().enumerate() {
        add_profile_warnings(
            profile,
            &index("profiles", i),
            &catalog_of(profile, catalog),
            gates,
            &mut warnings,
        );
    }
    warnings
}

fn add_profile_warnings(
    profile: &KubeSchedulerProfile,
    path: &str,
    catalog: &PluginCatalog,
    gates: &FeatureGates,
    warnings: &mut Vec<(String, String)>,
) {
    let Some(plugins) = &profile.plugins else { return };
    let plugins_path = child(path, "plugins");
    let points =
        ExtensionPoint::ALL.into_iter().map(|point| (Some(point), plugins.at(point), point.field_name()));

    for (point, set, name) in std::iter::once((None, &plugins.multi_point, "multiPoint")).chain(points) {
        let disabled_path = child(&child(&plugins_path, name), "disabled");
        for (i, plugin) in set.disabled.iter().enumerate().filter(|(_, plugin)| *plugin != "*") {
            let text = match point {
                _ if !catalog.contains(plugin, gates) => format!("there is no plugin {plugin:?}"),
                Some(point) if catalog.extends(plugin, point, gates) == Some(false) => {
                    format!("plugin {plugin:?} has no {} to disable", point.as_str())
                }
                _ => continue,
            };
            warnings.push((index(&disabled_path, i), text));
        }
    }

    let enabled = plugins.enabled_names();
    for (i, config) in profile.plugin_config.iter().enumerate() {
        let path = index(&child(path, "pluginConfig"), i);
        if !enabled.contains(&config.name.as_str()) {
            warnings.push((
                path,
                format!("plugin {:?} is not enabled, so these arguments have no effect", config.name),
            ));
        } else if is_in_tree(&config.name) && config.args.is_untyped_and_set() {
            warnings.push((path, format!("plugin {:?} takes no arguments", config.name)));
        }
    }
}
