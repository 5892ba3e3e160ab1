//! Expands MultiPoint plugins into the plugin list of each extension point.
//!
//! Follows `NewFramework`, `expandMultiPointPlugins` and `getValidScoreWeights` of
//! `pkg/scheduler/framework/runtime/framework.go`. The caller supplies the available plugins: configuration
//! loading uses a catalog, and a framework uses its plugin instances.

use serde_json::{Map, Value, json};

use super::gates::FeatureGates;
use super::plugins::{ExtensionPoint, PluginRef, Plugins};
use super::release::Behavior;
use schedscope_api::go_text::quoted;

/// The order in which kube-scheduler fills the extension points, which determines the first error.
const BUILD_ORDER: [ExtensionPoint; ExtensionPoint::ALL.len()] = [
    ExtensionPoint::PreFilter,
    ExtensionPoint::Filter,
    ExtensionPoint::PostFilter,
    ExtensionPoint::Reserve,
    ExtensionPoint::PreScore,
    ExtensionPoint::Score,
    ExtensionPoint::PreBind,
    ExtensionPoint::Bind,
    ExtensionPoint::PostBind,
    ExtensionPoint::Permit,
    ExtensionPoint::PreEnqueue,
    ExtensionPoint::QueueSort,
    ExtensionPoint::PlacementGenerate,
    ExtensionPoint::PlacementScore,
    ExtensionPoint::PlacementFeasible,
    ExtensionPoint::PodGroupPostFilter,
];

/// Maximum score of a plugin before weighting.
const SCORE_MAX: i64 = 100;

/// A function that returns whether a plugin implements an extension point, or `None` if the plugin does not
/// exist.
pub type ExtendsFn<'a> = &'a dyn Fn(&str, ExtensionPoint) -> Option<bool>;

/// The plugins of a profile by extension point, in execution order.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct EffectivePlugins {
    /// In the order of [`ExtensionPoint::ALL`].
    by_point: [Vec<PluginRef>; ExtensionPoint::ALL.len()],
}

/// An error assigning plugins to extension points. The messages match kube-scheduler's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExpansionError {
    /// An enabled plugin does not exist.
    #[error("{}Plugin {} does not exist", place.point.as_str(), quoted(&place.plugin))]
    Unknown {
        /// Where the plugin is enabled.
        place: PluginSite,
    },
    /// A plugin is enabled at an extension point that it does not implement.
    #[error("plugin {} does not extend {}Plugin plugin", quoted(&place.plugin), place.point.as_str())]
    NotExtended {
        /// Where the plugin is enabled.
        place: PluginSite,
    },
    /// A plugin is enabled twice.
    #[error("plugin {} already registered as \"{}Plugin\"", quoted(&place.plugin), place.point.as_str())]
    Repeated {
        /// Where the plugin is enabled.
        place: PluginSite,
    },
    /// The profile does not have exactly one QueueSort plugin.
    #[error(
        "only one queue sort plugin required for profile with scheduler name {}, but got {count}",
        quoted(profile)
    )]
    QueueSort {
        /// The profile's scheduler name.
        profile: String,
        /// The number of QueueSort plugins.
        count: usize,
    },
    /// The profile has no Bind plugin.
    #[error("at least one bind plugin is needed for profile with scheduler name {}", quoted(profile))]
    NoBind {
        /// The profile's scheduler name.
        profile: String,
    },
    /// The profile has more than one PlacementGenerate plugin.
    #[error(
        "at most one placement generate plugin is allowed for profile with scheduler name {}",
        quoted(profile)
    )]
    PlacementGenerate {
        /// The profile's scheduler name.
        profile: String,
    },
    /// The total score could overflow, or an earlier plugin has a negative weight.
    #[error("{}total score of Score plugins could overflow", if *names_point { prefix(*point) } else { "" })]
    ScoreOverflow {
        /// The extension point.
        point: ExtensionPoint,
        /// The plugin with a negative weight, if any.
        negative: Option<String>,
        /// Whether the message names the extension point, as in releases that have two with scores.
        names_point: bool,
    },
}

/// Where a plugin is enabled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginSite {
    /// The extension point that was being filled.
    pub point: ExtensionPoint,
    /// Whether the plugin is enabled at `multiPoint` rather than at the extension point itself.
    pub is_multi_point: bool,
    /// The plugin name.
    pub plugin: String,
}

impl PluginSite {
    fn at_point(point: ExtensionPoint, plugin: &str) -> Self {
        Self { point, is_multi_point: false, plugin: plugin.to_owned() }
    }

    fn at_multi_point(point: ExtensionPoint, plugin: &str) -> Self {
        Self { point, is_multi_point: true, plugin: plugin.to_owned() }
    }

    /// Returns the name of the configuration field that enables the plugin.
    pub fn field_name(&self) -> &'static str {
        if self.is_multi_point { "multiPoint" } else { self.point.field_name() }
    }
}

const fn prefix(point: ExtensionPoint) -> &'static str {
    match point {
        ExtensionPoint::PlacementScore => "placement score plugins: ",
        _ => "score plugins: ",
    }
}

impl EffectivePlugins {
    /// Computes the effective plugins of a profile.
    ///
    /// # Errors
    /// Returns the first error that kube-scheduler would report.
    pub fn expand(
        plugins: &Plugins,
        profile_name: &str,
        gates: &FeatureGates,
        extends: ExtendsFn<'_>,
    ) -> Result<Self, ExpansionError> {
        let points = BUILD_ORDER.into_iter().filter(|point| point.exists(gates));

        // Every extension point is validated before MultiPoint is expanded at any of them.
        for point in points.clone() {
            check_point(plugins, point, extends)?;
        }

        let mut effective = Self::default();
        for point in points {
            effective.by_point[point as usize] = expanded_at(plugins, point, extends)?;
        }

        let count = |point| effective.at(point).len();
        let profile = profile_name.to_owned();
        match count(ExtensionPoint::QueueSort) {
            1 => {}
            count => return Err(ExpansionError::QueueSort { profile, count }),
        }
        if count(ExtensionPoint::Bind) == 0 {
            return Err(ExpansionError::NoBind { profile });
        }
        if count(ExtensionPoint::PlacementGenerate) > 1 && !gates.has(Behavior::PlacementFeasible) {
            return Err(ExpansionError::PlacementGenerate { profile });
        }

        let has_placements = ExtensionPoint::PlacementScore.exists(gates);
        effective.set_weights(plugins, ExtensionPoint::Score, extends, has_placements)?;
        if has_placements {
            effective.set_weights(plugins, ExtensionPoint::PlacementScore, extends, has_placements)?;
        }
        Ok(effective)
    }

    /// Returns the plugins of an extension point. Weights are the effective ones at Score and PlacementScore,
    /// and 0 elsewhere.
    pub fn at(&self, point: ExtensionPoint) -> &[PluginRef] {
        &self.by_point[point as usize]
    }

    /// Sets each plugin's weight from the extension point, or else from MultiPoint. A weight of 0 means 1.
    ///
    /// The overflow check sums over every listed plugin that implements the extension point, even if it is
    /// disabled there. It matches kube-scheduler's check, which rejects any plugin that follows a negative
    /// total.
    fn set_weights(
        &mut self,
        plugins: &Plugins,
        point: ExtensionPoint,
        extends: ExtendsFn<'_>,
        names_point: bool,
    ) -> Result<(), ExpansionError> {
        let mut weights: Vec<(&str, i32)> = Vec::new();
        let mut total: i64 = 0;
        for plugin in plugins.at(point).enabled.iter().chain(&plugins.multi_point.enabled) {
            let is_counted = weights.iter().any(|(name, _)| *name == plugin.name);
            if is_counted || extends(&plugin.name, point) != Some(true) {
                continue;
            }

            let weight = if plugin.weight == 0 { 1 } else { plugin.weight };
            let highest = i64::from(weight) * SCORE_MAX;
            if highest > i64::MAX.wrapping_sub(total) {
                let negative = weights.iter().find(|(_, weight)| *weight < 0);
                let negative = negative.map(|(name, _)| (*name).to_owned());
                return Err(ExpansionError::ScoreOverflow { point, negative, names_point });
            }

            total = total.wrapping_add(highest);
            weights.push((&plugin.name, weight));
        }

        for plugin in &mut self.by_point[point as usize] {
            plugin.weight =
                weights.iter().find(|(name, _)| *name == plugin.name).map_or(1, |(_, weight)| *weight);
        }
        Ok(())
    }

    /// Returns this profile's part of the `effectivePlugins` document.
    pub fn to_document(&self) -> Value {
        let mut points = Map::new();
        for point in ExtensionPoint::ALL {
            let entry = |plugin: &PluginRef| match plugin.weight {
                0 => json!({"name": plugin.name}),
                weight => json!({"name": plugin.name, "weight": weight}),
            };
            let plugins: Vec<Value> = self.at(point).iter().map(entry).collect();
            if !plugins.is_empty() {
                points.insert(point.field_name().to_owned(), plugins.into());
            }
        }
        points.into()
    }
}

/// Checks that the plugins enabled directly at an extension point exist, implement it and are not repeated.
fn check_point(
    plugins: &Plugins,
    point: ExtensionPoint,
    extends: ExtendsFn<'_>,
) -> Result<(), ExpansionError> {
    let enabled = &plugins.at(point).enabled;
    for (i, PluginRef { name, .. }) in enabled.iter().enumerate() {
        let place = PluginSite::at_point(point, name);
        match extends(name, point) {
            None => return Err(ExpansionError::Unknown { place }),
            Some(false) => return Err(ExpansionError::NotExtended { place }),
            Some(true) if enabled[..i].iter().any(|earlier| earlier.name == *name) => {
                return Err(ExpansionError::Repeated { place });
            }
            Some(true) => {}
        }
    }
    Ok(())
}

/// Returns the plugins of an extension point after MultiPoint expansion: first those enabled in both places,
/// in the extension point's order, then those only in MultiPoint, then the rest.
fn expanded_at(
    plugins: &Plugins,
    point: ExtensionPoint,
    extends: ExtendsFn<'_>,
) -> Result<Vec<PluginRef>, ExpansionError> {
    let set = plugins.at(point);
    let explicit: Vec<&str> = set.enabled.iter().map(|plugin| plugin.name.as_str()).collect();
    let refs = |names: Vec<&str>| names.into_iter().map(PluginRef::new).collect();
    if set.disabled.iter().any(|name| name == "*") {
        return Ok(refs(explicit));
    }

    let mut in_both: Vec<&str> = Vec::new();
    let mut added: Vec<&str> = Vec::new();
    for PluginRef { name, .. } in &plugins.multi_point.enabled {
        let place = PluginSite::at_multi_point(point, name);
        let Some(has_point) = extends(name, point) else {
            return Err(ExpansionError::Unknown { place });
        };

        if !has_point || set.disabled.contains(name) {
            continue;
        }
        if explicit.contains(&name.as_str()) {
            in_both.push(name);
        } else if added.contains(&name.as_str()) {
            return Err(ExpansionError::Repeated { place });
        } else {
            added.push(name);
        }
    }

    let (first, last): (Vec<&str>, Vec<&str>) = explicit.into_iter().partition(|name| in_both.contains(name));
    Ok(refs(first.into_iter().chain(added).chain(last).collect()))
}
