//! Builds the frameworks of all profiles and checks that they can share one queue.
//!
//! Follows `pkg/scheduler/profile`.

use indexmap::IndexMap;

use super::Framework;
use super::registry::{Registry, RegistryError};
use crate::config::{ExpansionError, FeatureGates, Profile, UnsupportedGates};
use schedscope_api::Str;

/// An error building a profile. The messages match kube-scheduler's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProfileError {
    /// A feature gate has a value that is not supported for the release.
    #[error(transparent)]
    Unsupported(#[from] UnsupportedGates),
    /// A plugin has more than one `pluginConfig` entry.
    #[error("repeated config for plugin {0}")]
    RepeatedConfig(String),
    /// A plugin factory returned an error.
    #[error(transparent)]
    Factory(RegistryError),
    /// The plugins could not be assigned to their extension points.
    #[error(transparent)]
    Expansion(#[from] ExpansionError),
    /// Building one of the profiles failed.
    #[error("creating profile for scheduler name {profile}: {error}")]
    InProfile {
        /// The profile name.
        profile: Str,
        /// The underlying error.
        error: Box<Self>,
    },
    /// The profile has no `schedulerName`.
    #[error("scheduler name is needed")]
    NoName,
    /// Two profiles have the same name.
    #[error("duplicate profile with scheduler name {0:?}")]
    Duplicate(Str),
    /// The profiles use different QueueSort plugins. They share one queue, so they must use the same one.
    #[error("different queue sort plugins for profile {profile:?}: {plugin:?}, first: {first:?}")]
    OtherQueueSort {
        /// The profile name.
        profile: Str,
        /// The QueueSort plugin of this profile.
        plugin: &'static str,
        /// The QueueSort plugin of the first profile.
        first: &'static str,
    },
    /// The profiles use the same QueueSort plugin with different arguments.
    #[error("different queue sort plugin args for profile {0:?}")]
    OtherQueueSortArgs(Str),
}

/// Builds the frameworks of all profiles, keyed by `schedulerName`, in configuration order
/// (`profile.NewMap`).
///
/// # Errors
/// Returns an error if a feature gate is not supported, a profile is invalid, two profiles have the same name, or
/// their QueueSort configurations differ.
pub fn build_profiles(
    profiles: &[Profile],
    registry: &Registry,
    gates: &FeatureGates,
) -> Result<IndexMap<Str, Framework>, ProfileError> {
    gates.check_supported()?;

    let mut built: IndexMap<Str, Framework> = IndexMap::new();
    let mut first_sort = None;
    for profile in profiles {
        let name = profile.scheduler_name.clone();
        let framework = Framework::new(profile, registry, gates)
            .map_err(|error| ProfileError::InProfile { profile: name.clone(), error: Box::new(error) })?;
        if name.is_empty() {
            return Err(ProfileError::NoName);
        }
        if built.contains_key(&name) {
            return Err(ProfileError::Duplicate(name));
        }

        // The profiles share one queue, so they must sort it in the same way.
        let plugin = framework.plugins.queue_sort.first().map_or("", |plugin| plugin.name());
        let args = profile.plugin_config.iter().find(|config| config.name == plugin).map(|c| &c.args);
        match first_sort {
            None => first_sort = Some((plugin, args)),
            Some((first, _)) if first != plugin => {
                return Err(ProfileError::OtherQueueSort { profile: name, plugin, first });
            }
            Some((_, first_args)) if first_args != args => {
                return Err(ProfileError::OtherQueueSortArgs(name));
            }
            Some(_) => {}
        }

        built.insert(name, framework);
    }
    Ok(built)
}

#[cfg(test)]
mod tests {

    use std::sync::Arc;

    use super::*;
    use crate::config::{ExtensionPoint, PluginRef, Plugins};
    use crate::framework::fake_plugin::FakePlugin;

    fn registry() -> Registry {
        use ExtensionPoint::{Bind, Filter, QueueSort, Score};
        let plugins: [(&str, &[ExtensionPoint]); 6] = [
            ("Sort", &[QueueSort]),
            ("Sort2", &[QueueSort]),
            ("FilterA", &[Filter, Score]),
            ("FilterB", &[Filter, Score]),
            ("FilterC", &[Filter, Score]),
            ("Bind", &[Bind]),
        ];
        let mut registry = Registry::default();
        for (name, points) in plugins {
            registry.register(name, move |_, _| Ok(Arc::new(FakePlugin::new(name, points)))).unwrap();
        }
        registry
    }

    fn refs(names: &[&str]) -> Vec<PluginRef> {
        names.iter().map(|name| PluginRef::new(*name)).collect()
    }

    fn profile(name: &str, multi_point: &[&str]) -> Profile {
        let mut plugins = Plugins::default();
        plugins.multi_point.enabled = refs(multi_point);
        Profile {
            scheduler_name: Str::from(name),
            percentage_of_nodes_to_score: None,
            plugins,
            plugin_config: Vec::new(),
        }
    }

    fn build(profile: &Profile) -> Result<Framework, ProfileError> {
        Framework::new(profile, &registry(), &FeatureGates::default())
    }

    fn filters(profile: &Profile) -> Vec<&'static str> {
        build(profile).unwrap().plugins.filter.iter().map(|plugin| plugin.name()).collect()
    }

    #[test]
    fn multi_point_enables_a_plugin_at_every_point_it_implements() {
        let framework = build(&profile("p", &["Sort", "FilterA", "Bind"])).unwrap();
        assert_eq!(framework.plugins.filter.len(), 1);
        assert_eq!(framework.plugins.score.len(), 1);
        assert_eq!(framework.plugins.bind.len(), 1);
        assert_eq!(framework.all.len(), 3);
    }

    #[test]
    fn extension_point_order_overrides_multi_point_order() {
        let mut profile = profile("p", &["Sort", "FilterA", "FilterB", "Bind"]);
        profile.plugins.at_mut(ExtensionPoint::Filter).enabled = refs(&["FilterC", "FilterB"]);
        assert_eq!(filters(&profile), ["FilterB", "FilterA", "FilterC"]);
        profile.plugins.at_mut(ExtensionPoint::Filter).disabled = vec!["FilterA".into()];
        assert_eq!(filters(&profile), ["FilterB", "FilterC"]);
        profile.plugins.at_mut(ExtensionPoint::Filter).disabled = vec!["*".into()];
        assert_eq!(filters(&profile), ["FilterC", "FilterB"]);
    }

    #[test]
    fn score_weight_overrides_multi_point_weight_and_defaults_to_1() {
        let mut profile = profile("p", &["Sort", "FilterA", "FilterB", "Bind"]);
        profile.plugins.multi_point.enabled[1].weight = 7;
        let weights = |profile: &Profile| -> Vec<i64> {
            build(profile).unwrap().plugins.score.iter().map(|weighted| weighted.weight).collect()
        };
        assert_eq!(weights(&profile), [7, 1]);
        // Enabled at Score without a weight, the plugin has weight 1 although MultiPoint gives it one.
        profile.plugins.at_mut(ExtensionPoint::Score).enabled = refs(&["FilterA"]);
        assert_eq!(weights(&profile), [1, 1]);
    }

    #[test]
    fn negative_weight_is_reported_as_overflow() {
        let mut profile = profile("p", &["Sort", "FilterA", "FilterB", "Bind"]);
        profile.plugins.multi_point.enabled[1].weight = -3;
        let error = build(&profile).unwrap_err().to_string();
        assert_eq!(error, "score plugins: total score of Score plugins could overflow");
    }

    #[test]
    fn invalid_profile_errors_match_upstream() {
        let error = |profile: &Profile| build(profile).unwrap_err().to_string();
        assert_eq!(
            error(&profile("p", &["FilterA", "Bind"])),
            "only one queue sort plugin required for profile with scheduler name \"p\", but got 0"
        );
        assert_eq!(
            error(&profile("p", &["Sort"])),
            "at least one bind plugin is needed for profile with scheduler name \"p\""
        );
        assert_eq!(error(&profile("p", &["Sort", "Bind", "X"])), "PreFilterPlugin \"X\" does not exist");
        assert_eq!(
            error(&profile("p", &["Sort", "Bind", "FilterA", "FilterA"])),
            "plugin \"FilterA\" already registered as \"FilterPlugin\""
        );
        let mut wrong_point = profile("p", &["Sort", "Bind"]);
        wrong_point.plugins.at_mut(ExtensionPoint::Filter).enabled = refs(&["Bind"]);
        assert_eq!(error(&wrong_point), "plugin \"Bind\" does not extend FilterPlugin plugin");
    }

    #[test]
    fn profiles_need_the_same_queue_sort_plugin_and_unique_names() {
        let gates = FeatureGates::default();
        let one = profile("one", &["Sort", "Bind"]);
        let two = profile("two", &["Sort2", "Bind"]);
        let error = build_profiles(&[one.clone(), two], &registry(), &gates).unwrap_err().to_string();
        assert_eq!(error, "different queue sort plugins for profile \"two\": \"Sort2\", first: \"Sort\"");
        let error = build_profiles(&[one.clone(), one], &registry(), &gates).unwrap_err().to_string();
        assert_eq!(error, "duplicate profile with scheduler name \"one\"");
    }
}
