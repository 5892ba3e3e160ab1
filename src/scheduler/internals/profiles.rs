//! How the defaults, `multiPoint` and the settings of each extension point give a profile's call order.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::config::default_plugins::default_plugins;
use crate::config::v1::KubeSchedulerConfiguration;
use crate::config::{ExtensionPoint, FeatureGates, PluginSet};
use crate::framework::runtime::{WeightedPlugin, extends};
use crate::framework::{Framework, Plugin};
use crate::options::SchedulerOptions;
use crate::queue::QueueProfile;
use schedscope_api::Str;

/// The profiles of a scheduler.
#[derive(Clone, Default)]
pub struct Profiles {
    by_name: Arc<BTreeMap<Str, QueueProfile>>,
    configuration: Option<Arc<KubeSchedulerConfiguration>>,
    gates: FeatureGates,
}

impl fmt::Debug for Profiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}

/// Plugins in the order in which they run; Score plugins with their weights.
pub type PluginNames = Vec<(&'static str, Option<i64>)>;

/// A profile with its plugins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProfileView {
    /// The profile's name.
    pub name: Str,
    /// The extension points in order, each with its plugins.
    pub points: Vec<(ExtensionPoint, PluginNames)>,
    /// Each plugin once, in the order of the configuration.
    pub instances: Vec<PluginInstance>,
    /// The default plugins that the profile does not have.
    pub disabled_defaults: Vec<String>,
    /// Number of factories in the registry.
    pub n_registered: usize,
}

/// The one instance of a plugin in a profile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginInstance {
    /// The plugin's name.
    pub name: &'static str,
    /// The broadest setting that enables the plugin.
    pub enabled_by: EnabledBy,
    /// The extension points that the plugin implements, whether or not it is enabled there.
    pub implemented: Vec<ExtensionPoint>,
    /// The extension points whose own setting enables the plugin.
    pub listed_at: Vec<ExtensionPoint>,
}

/// The part of a configuration that enables a plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnabledBy {
    /// The default plugins, which are all at `multiPoint`.
    Default,
    /// An entry at `multiPoint` that differs from the defaults.
    MultiPoint,
    /// Only the settings of single extension points.
    Points,
}

impl ProfileView {
    /// Returns the plugins of an extension point.
    pub fn at(&self, point: ExtensionPoint) -> &[(&'static str, Option<i64>)] {
        self.points.iter().find(|(other, _)| *other == point).map_or(&[], |(_, plugins)| plugins)
    }
}

impl Profiles {
    pub(crate) fn new(by_name: &Arc<BTreeMap<Str, QueueProfile>>, options: &SchedulerOptions) -> Self {
        Self {
            by_name: Arc::clone(by_name),
            configuration: options.configuration.clone(),
            gates: options.gates,
        }
    }

    /// Returns the `schedulerName` of each profile, sorted.
    pub fn names(&self) -> impl Iterator<Item = &Str> {
        self.by_name.keys()
    }

    /// Returns the profile with this `schedulerName`.
    pub fn get(&self, name: &str) -> Option<ProfileView> {
        let framework = &self.by_name.get(name)?.framework;
        let defaults = default_plugins(&self.gates);
        let mut profiles = self.configuration.iter().flat_map(|configuration| configuration.profiles.iter());
        let profile = profiles.find(|profile| profile.scheduler_name.as_deref() == Some(name));
        let configured = profile.and_then(|profile| profile.plugins.as_ref()).unwrap_or(&defaults);

        let instance = |plugin: &Arc<dyn Plugin>| {
            let name = plugin.name();
            let weight = |set: &PluginSet| set.enabled.iter().find(|it| it.name == name).map(|it| it.weight);
            let points = || ExtensionPoint::ALL.into_iter();
            PluginInstance {
                name,
                enabled_by: match weight(&configured.multi_point) {
                    None => EnabledBy::Points,
                    same if same == weight(&defaults.multi_point) => EnabledBy::Default,
                    Some(_) => EnabledBy::MultiPoint,
                },
                implemented: points().filter(|point| extends(plugin.as_ref(), *point)).collect(),
                listed_at: points().filter(|point| weight(configured.at(*point)).is_some()).collect(),
            }
        };

        let default_names = defaults.multi_point.enabled.iter().map(|plugin| plugin.name.clone());
        let is_absent = |name: &String| framework.all.iter().all(|plugin| plugin.name() != name);
        Some(ProfileView {
            name: framework.profile_name.clone(),
            points: call_order(framework),
            instances: framework.all.iter().map(instance).collect(),
            disabled_defaults: default_names.filter(is_absent).collect(),
            n_registered: framework.registry.names().count(),
        })
    }
}

fn call_order(framework: &Framework) -> Vec<(ExtensionPoint, PluginNames)> {
    let names = |plugins: &Vec<Arc<dyn Plugin>>| plugins.iter().map(|plugin| (plugin.name(), None)).collect();
    let weighted = |plugins: &Vec<WeightedPlugin>| {
        plugins.iter().map(|scored| (scored.plugin.name(), Some(scored.weight))).collect()
    };
    let by_point = &framework.plugins;

    vec![
        (ExtensionPoint::PreEnqueue, names(&by_point.pre_enqueue)),
        (ExtensionPoint::QueueSort, names(&by_point.queue_sort)),
        (ExtensionPoint::PreFilter, names(&by_point.pre_filter)),
        (ExtensionPoint::Filter, names(&by_point.filter)),
        (ExtensionPoint::PostFilter, names(&by_point.post_filter)),
        (ExtensionPoint::PreScore, names(&by_point.pre_score)),
        (ExtensionPoint::Score, weighted(&by_point.score)),
        (ExtensionPoint::Reserve, names(&by_point.reserve)),
        (ExtensionPoint::Permit, names(&by_point.permit)),
        (ExtensionPoint::PreBind, names(&by_point.pre_bind)),
        (ExtensionPoint::Bind, names(&by_point.bind)),
        (ExtensionPoint::PostBind, names(&by_point.post_bind)),
        (ExtensionPoint::PlacementGenerate, names(&by_point.placement_generate)),
        (ExtensionPoint::PlacementScore, weighted(&by_point.placement_score)),
    ]
}
