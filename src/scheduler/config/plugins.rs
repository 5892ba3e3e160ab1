//! Plugin sets: the enabled and disabled plugins at each extension point of a profile.
//!
//! Follows `Plugins`, `PluginSet` and `Plugin` of `pkg/scheduler/apis/config/types.go`.

use serde_json::{Map, Value, json};

use super::decode::{Decode, DecodeErrors, Encode, Fields, Path, object};
use super::gates::FeatureGates;
use super::release::Behavior;
use crate::named_enum::named_enum;
use schedscope_api::manifest::value::Node;

/// An enabled plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginRef {
    /// The plugin name.
    pub name: String,
    /// The score weight; 0 means unset.
    pub weight: i32,
}

impl PluginRef {
    /// Creates a reference with an unset weight.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), weight: 0 }
    }
}

/// The plugins of one extension point.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct PluginSet {
    /// The enabled plugins, in order.
    pub enabled: Vec<PluginRef>,
    /// The names of default plugins that are disabled; `*` disables all of them.
    pub disabled: Vec<String>,
}

named_enum! {
    /// The extension points at which plugins are configured, in execution order, with those for pod groups last.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
    #[strum(serialize_all = "camelCase")]
    #[expect(missing_docs, reason = "the names are those of the Scheduling Framework")]
    pub enum ExtensionPoint {
        PreEnqueue,
        QueueSort,
        PreFilter,
        Filter,
        PostFilter,
        PreScore,
        Score,
        Reserve,
        Permit,
        PreBind,
        Bind,
        PostBind,
        PlacementGenerate,
        PlacementScore,
        PlacementFeasible,
        PodGroupPostFilter,
    }
}

impl ExtensionPoint {
    /// Returns the extension point's field name in a configuration.
    pub fn field_name(self) -> &'static str {
        self.into()
    }

    /// Returns whether the release of `gates` has the extension point.
    pub const fn exists(self, gates: &FeatureGates) -> bool {
        match self {
            Self::PlacementGenerate | Self::PlacementScore => gates.has(Behavior::PlacementExtensionPoints),
            Self::PlacementFeasible => gates.has(Behavior::PlacementFeasible),
            Self::PodGroupPostFilter => gates.has(Behavior::PodGroupPostFilter),
            _ => true,
        }
    }
}

/// The plugins of a profile.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Plugins {
    /// Plugins that are enabled at every extension point that they implement.
    pub multi_point: PluginSet,
    /// The plugins of each extension point, in the order of [`ExtensionPoint::ALL`].
    by_point: [PluginSet; ExtensionPoint::ALL.len()],
    /// The extension points that are encoded even if they are empty: after defaulting, those of the release.
    encoded: Vec<ExtensionPoint>,
}

impl Plugins {
    /// Returns empty plugin sets for the extension points of a release.
    pub(super) fn for_release(gates: &FeatureGates) -> Self {
        let encoded = ExtensionPoint::ALL.into_iter().filter(|point| point.exists(gates)).collect();
        Self { encoded, ..Self::default() }
    }

    /// Returns the plugin set of an extension point.
    pub fn at(&self, point: ExtensionPoint) -> &PluginSet {
        &self.by_point[point as usize]
    }

    /// Returns the plugin set of an extension point mutably.
    pub(crate) fn at_mut(&mut self, point: ExtensionPoint) -> &mut PluginSet {
        &mut self.by_point[point as usize]
    }

    /// Returns the distinct names of all enabled plugins, MultiPoint first.
    pub fn enabled_names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = Vec::new();
        let sets = std::iter::once(&self.multi_point).chain(&self.by_point);
        for plugin in sets.flat_map(|set| &set.enabled) {
            if !names.contains(&plugin.name.as_str()) {
                names.push(&plugin.name);
            }
        }
        names
    }
}

object! {
    /// A plugin set entry in its serialized form.
    pub struct Plugin {
        /// The plugin name.
        pub name: String = "name" always,
        /// The score weight.
        pub weight: Option<i32> = "weight" empty,
    }
}

impl Decode for PluginSet {
    fn decode(node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) -> Self {
        let mut fields = Fields::new(node, path, errors);
        let enabled: Vec<Plugin> = fields.take("enabled", errors);
        let disabled: Vec<Plugin> = fields.take("disabled", errors);
        fields.finish(errors);
        Self {
            enabled: enabled
                .into_iter()
                .map(|plugin| PluginRef { name: plugin.name, weight: plugin.weight.unwrap_or(0) })
                .collect(),
            disabled: disabled.into_iter().map(|plugin| plugin.name).collect(),
        }
    }
}

impl Encode for PluginSet {
    fn encode(&self) -> Value {
        let mut set = Map::new();
        let entry = |name: &str, weight: i32| json!({"name": name, "weight": weight});
        if !self.enabled.is_empty() {
            let enabled = self.enabled.iter().map(|plugin| entry(&plugin.name, plugin.weight));
            set.insert("enabled".to_owned(), enabled.collect());
        }
        if !self.disabled.is_empty() {
            let disabled = self.disabled.iter().map(|name| entry(name, 0));
            set.insert("disabled".to_owned(), disabled.collect());
        }
        set.into()
    }
}

impl Decode for Plugins {
    fn decode(node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) -> Self {
        let mut fields = Fields::new(node, path, errors);
        let mut plugins = Self { multi_point: fields.take("multiPoint", errors), ..Self::default() };
        for point in ExtensionPoint::ALL {
            *plugins.at_mut(point) = fields.take_if(point.exists(&errors.gates), point.field_name(), errors);
        }
        fields.finish(errors);
        plugins
    }
}

impl Encode for Plugins {
    fn encode(&self) -> Value {
        let mut plugins = Map::new();
        plugins.insert("multiPoint".to_owned(), self.multi_point.encode());
        for point in ExtensionPoint::ALL {
            if self.encoded.contains(&point) || *self.at(point) != PluginSet::default() {
                plugins.insert(point.field_name().to_owned(), self.at(point).encode());
            }
        }
        plugins.into()
    }
}
