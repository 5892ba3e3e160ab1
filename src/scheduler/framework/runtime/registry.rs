//! The plugin registry: plugin factories by name.
//!
//! Mirrors `pkg/scheduler/framework/runtime/registry.go`. A registry is cheap to clone. Frameworks and
//! schedulers keep the registry they were built from, so that a scheduler can be rebuilt with the same
//! plugins from a recording or another configuration. The program that assembles the scheduler decides which
//! plugins are registered.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::config::plugin_names::is_in_tree;
use crate::config::{ExtensionPoint, FeatureGates, PluginCatalog, Rule, RuleError};
use crate::framework::plugin::Plugin;
use crate::framework::plugin_error::PluginError;
use crate::framework::rule::RulePlugin;

/// The context passed to a plugin factory along with the plugin's arguments.
#[derive(Clone, Copy, Debug)]
pub struct FactoryContext<'a> {
    /// The gates of the scheduler, which also identify its Kubernetes release.
    pub gates: &'a FeatureGates,
    /// `schedulerName` of the profile.
    pub profile_name: &'a str,
}

/// A function that creates a plugin from its `args`, which are `None` if the configuration has none.
pub type PluginFactory = Arc<
    dyn Fn(Option<&serde_json::Value>, &FactoryContext<'_>) -> Result<Arc<dyn Plugin>, PluginError>
        + Send
        + Sync,
>;

/// An out-of-tree plugin: its name, its factory, and the metadata needed before it is instantiated.
#[derive(Clone)]
pub struct PluginDefinition {
    name: String,
    factory: PluginFactory,
    points: Vec<ExtensionPoint>,
    annotations: Vec<String>,
}

impl PluginDefinition {
    /// Creates a definition from a name and a factory.
    pub fn new<P: Plugin + 'static>(
        name: impl Into<String>,
        factory: impl Fn(Option<&serde_json::Value>, &FactoryContext<'_>) -> Result<P, PluginError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        let factory: PluginFactory = Arc::new(move |args, context| Ok(Arc::new(factory(args, context)?)));
        Self { name: name.into(), factory, points: Vec::new(), annotations: Vec::new() }
    }

    /// Declares the plugin's extension points. Only required if the factory fails without arguments;
    /// otherwise they are detected from an instance.
    #[must_use]
    pub fn at(mut self, points: impl IntoIterator<Item = ExtensionPoint>) -> Self {
        self.points.extend(points);
        self
    }

    /// Declares that the plugin reads an object annotation. Recordings keep the values of declared
    /// annotations only.
    #[must_use]
    pub fn reads_annotation(mut self, key: impl Into<String>) -> Self {
        self.annotations.push(key.into());
        self
    }

    /// Returns the plugin name.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl fmt::Debug for PluginDefinition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PluginDefinition").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Plugin definitions by name.
#[derive(Clone, Default)]
pub struct Registry {
    entries: Arc<BTreeMap<String, PluginDefinition>>,
}

/// An error registering or instantiating a plugin.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// A plugin with this name is already registered.
    #[error("a plugin named {0} already exists")]
    Duplicate(String),
    /// The configuration refers to a plugin that is not registered.
    #[error("{0:?} does not exist")]
    Unknown(String),
    /// The plugin factory returned an error.
    #[error("initializing plugin {name:?}: {reason}")]
    Factory {
        /// The plugin name.
        name: String,
        /// The factory's error.
        reason: PluginError,
    },
}

impl Registry {
    /// Registers a plugin factory.
    ///
    /// # Errors
    /// Returns an error if the name is already registered.
    pub fn register(
        &mut self,
        name: &str,
        factory: impl Fn(Option<&serde_json::Value>, &FactoryContext<'_>) -> Result<Arc<dyn Plugin>, PluginError>
        + Send
        + Sync
        + 'static,
    ) -> Result<(), RegistryError> {
        self.add(PluginDefinition {
            name: name.to_owned(),
            factory: Arc::new(factory),
            points: Vec::new(),
            annotations: Vec::new(),
        })
    }

    /// Registers a plugin definition, including its metadata.
    ///
    /// # Errors
    /// Returns an error if the name is already registered.
    pub fn add(&mut self, plugin: PluginDefinition) -> Result<(), RegistryError> {
        if self.contains(&plugin.name) {
            return Err(RegistryError::Duplicate(plugin.name));
        }
        Arc::make_mut(&mut self.entries).insert(plugin.name.clone(), plugin);
        Ok(())
    }

    /// Returns whether a plugin with this name is registered.
    pub fn contains(&self, name: &str) -> bool {
        self.entries.contains_key(name)
    }

    /// Returns the plugin names, sorted.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().map(String::as_str)
    }

    /// Returns the annotation keys declared by the plugins, sorted.
    pub fn annotations(&self) -> impl Iterator<Item = &str> {
        let mut all: Vec<&str> =
            self.entries.values().flat_map(|plugin| &plugin.annotations).map(String::as_str).collect();
        all.sort_unstable();
        all.dedup();
        all.into_iter()
    }

    /// Returns the plugins that a configuration may enable, in-tree and out-of-tree, with their extension
    /// points.
    pub fn catalog(&self, gates: &FeatureGates) -> PluginCatalog {
        let others = self.entries.values().filter(|plugin| !is_in_tree(&plugin.name));
        others.fold(PluginCatalog::default(), |catalog, plugin| {
            let context = FactoryContext { gates, profile_name: "" };
            let instance =
                if plugin.points.is_empty() { (plugin.factory)(None, &context).ok() } else { None };
            let points: Vec<ExtensionPoint> = match instance {
                Some(instance) => ExtensionPoint::ALL
                    .into_iter()
                    .filter(|point| extends(instance.as_ref(), *point))
                    .collect(),
                None => plugin.points.clone(),
            };
            catalog.with(plugin.name.clone(), points)
        })
    }

    /// Instantiates the named plugin, or the rule that `args` define.
    ///
    /// # Errors
    /// Returns an error if the plugin is not registered or its factory rejects the arguments.
    pub fn build(
        &self,
        name: &str,
        args: Option<&serde_json::Value>,
        context: &FactoryContext<'_>,
    ) -> Result<Arc<dyn Plugin>, RegistryError> {
        if let Some(args) = args.filter(|args| Rule::is_defined_by(args)) {
            let rule =
                if self.contains(name) { Err(RuleError::NameTaken) } else { Rule::from_args(name, args) };
            return match rule.and_then(|rule| RulePlugin::new(&rule)) {
                Ok(plugin) => Ok(Arc::new(plugin)),
                Err(error) => Err(RegistryError::Factory { name: name.to_owned(), reason: error.into() }),
            };
        }

        let plugin = self.entries.get(name).ok_or_else(|| RegistryError::Unknown(name.to_owned()))?;
        (plugin.factory)(args, context)
            .map_err(|reason| RegistryError::Factory { name: name.to_owned(), reason })
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.entries.keys()).finish()
    }
}

/// Returns whether the plugin implements the extension point.
pub(crate) fn extends(plugin: &dyn Plugin, point: ExtensionPoint) -> bool {
    match point {
        ExtensionPoint::PreEnqueue => plugin.as_pre_enqueue().is_some(),
        ExtensionPoint::QueueSort => plugin.as_queue_sort().is_some(),
        ExtensionPoint::PreFilter => plugin.as_pre_filter().is_some(),
        ExtensionPoint::Filter => plugin.as_filter().is_some(),
        ExtensionPoint::PostFilter => plugin.as_post_filter().is_some(),
        ExtensionPoint::PreScore => plugin.as_pre_score().is_some(),
        ExtensionPoint::Score => plugin.as_score().is_some(),
        ExtensionPoint::Reserve => plugin.as_reserve().is_some(),
        ExtensionPoint::Permit => plugin.as_permit().is_some(),
        ExtensionPoint::PreBind => plugin.as_pre_bind().is_some(),
        ExtensionPoint::Bind => plugin.as_bind().is_some(),
        ExtensionPoint::PostBind => plugin.as_post_bind().is_some(),
        ExtensionPoint::PlacementGenerate => plugin.as_placement_generate().is_some(),
        ExtensionPoint::PlacementScore => plugin.as_placement_score().is_some(),
        // They exist only in releases whose pod groups are not supported.
        ExtensionPoint::PlacementFeasible | ExtensionPoint::PodGroupPostFilter => false,
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::framework::fake_plugin::FakePlugin;

    fn odd() -> FakePlugin {
        FakePlugin::new("Odd", &[ExtensionPoint::Filter])
    }

    #[test]
    fn cloned_registry_is_independent_of_the_original() {
        let mut registry = Registry::default();
        let copy = registry.clone();
        registry.add(PluginDefinition::new("Odd", |_, _| Ok(odd())).reads_annotation("a/b")).unwrap();
        assert!(registry.contains("Odd") && !copy.contains("Odd"));
        assert_eq!(registry.annotations().collect::<Vec<_>>(), ["a/b"]);
        let duplicate = registry.add(PluginDefinition::new("Odd", |_, _| Ok(odd())));
        assert_eq!(duplicate.unwrap_err().to_string(), "a plugin named Odd already exists");
    }

    #[test]
    fn extension_points_are_detected_or_declared() {
        let gates = FeatureGates::default();
        let mut registry = Registry::default();
        registry.add(PluginDefinition::new("Odd", |_, _| Ok(odd()))).unwrap();
        let needs_args = |args: Option<&serde_json::Value>, _: &FactoryContext<'_>| {
            args.map(|_| odd()).ok_or_else(|| PluginError::from("args are needed"))
        };
        registry.add(PluginDefinition::new("Strict", needs_args).at([ExtensionPoint::Filter])).unwrap();
        let catalog = registry.catalog(&gates);
        for name in ["Odd", "Strict"] {
            let extends = |point: &ExtensionPoint| catalog.extends(name, *point, &gates).unwrap();
            let points: Vec<_> = ExtensionPoint::ALL.into_iter().filter(extends).collect();
            assert_eq!(points, [ExtensionPoint::Filter], "{name}");
        }
        assert!(!catalog.contains("Even", &gates));
    }
}
