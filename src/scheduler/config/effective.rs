//! Computes each profile's effective plugins: their order and weights at every extension point.
//!
//! Follows `pkg/scheduler/profile` and `buildExtenders` of `pkg/scheduler/scheduler.go`. Nothing is
//! instantiated here, but construction errors are reported with upstream's messages.

use super::expansion::{EffectivePlugins, ExpansionError};
use super::extenders;
use super::gates::FeatureGates;
use super::plugin_names::PluginCatalog;
use super::plugins::{ExtensionPoint, Plugins};
use super::rule::{catalog_of, rules_of};
use super::v1::{KubeSchedulerConfiguration, KubeSchedulerProfile, PluginArgs};
use super::validation::Validate as _;
use schedscope_api::field::FieldErrors;
use schedscope_api::go_text::quoted;

/// An error building a scheduler from a valid configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BuildProblem {
    /// kube-scheduler's error message.
    pub text: String,
    /// The part of the configuration that caused the error.
    pub subject: Subject,
}

impl BuildProblem {
    /// Returns whether the error is in a profile rather than an extender.
    pub(super) const fn is_profile_error(&self) -> bool {
        !matches!(self.subject, Subject::Fields(_))
    }
}

/// The part of the configuration that a build error refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// Fields, by path.
    Fields(Vec<String>),
    /// Fields of a plugin's args in a profile.
    Args { profile: usize, plugin: String, fields: Vec<String> },
    /// A plugin of a profile, at an extension point or at `multiPoint`.
    Plugin { profile: usize, point: &'static str, plugin: String },
    /// All plugins at an extension point of a profile.
    Point { profile: usize, point: &'static str },
}

/// Computes the effective plugins of every profile.
///
/// # Errors
/// Returns the errors that would prevent building the scheduler.
pub(super) fn effective_plugins(
    config: &KubeSchedulerConfiguration,
    gates: &FeatureGates,
    catalog: &PluginCatalog,
) -> Result<Vec<EffectivePlugins>, Vec<BuildProblem>> {
    let mut profiles = config.profiles.clone();
    let problems = extenders::check(&config.extenders, &mut profiles);
    if !problems.is_empty() {
        return Err(problems);
    }

    let mut effective = Vec::new();
    let mut problems = Vec::new();
    let mut first = None;
    for (i, profile) in profiles.iter().enumerate() {
        match Builder::new(profile, i, catalog).build(gates) {
            Ok(plugins) => {
                problems.extend(check_queue_sort(profile, i, &plugins, &mut first));
                effective.push(plugins);
            }
            Err(found) => problems.extend(found.into_iter().map(|problem| {
                let name = profile.scheduler_name.as_deref().unwrap_or("");
                let text = format!("creating profile for scheduler name {name}: {}", problem.text);
                BuildProblem { text, ..problem }
            })),
        }
    }

    if problems.is_empty() {
        return Ok(effective);
    }
    for problem in &mut problems {
        problem.text.insert_str(0, "initializing profiles: ");
    }
    Err(problems)
}

/// Checks that a profile has the same QueueSort plugin and args as the first one, because all profiles share
/// one queue.
fn check_queue_sort<'a>(
    profile: &'a KubeSchedulerProfile,
    index: usize,
    plugins: &EffectivePlugins,
    first: &mut Option<(String, Option<&'a PluginArgs>)>,
) -> Option<BuildProblem> {
    let queue_sort = plugins.at(ExtensionPoint::QueueSort).first().map(|plugin| plugin.name.clone());
    let queue_sort = queue_sort.unwrap_or_default();

    let config = profile.plugin_config.iter().find(|config| config.name == queue_sort);
    // Null args are equivalent to no args.
    let args = config.map(|config| &config.args).filter(|args| **args != PluginArgs::default());

    let name = quoted(profile.scheduler_name.as_deref().unwrap_or(""));
    match first {
        None => {
            *first = Some((queue_sort, args));
            None
        }
        Some((other, _)) if *other != queue_sort => {
            let plugin = quoted(&queue_sort);
            let other = quoted(other);
            let text = format!("different queue sort plugins for profile {name}: {plugin}, first: {other}");
            let subject = Subject::Point { profile: index, point: "queueSort" };
            Some(BuildProblem { text, subject })
        }
        Some((_, other)) if *other != args => {
            let text = format!("different queue sort plugin args for profile {name}");
            let subject = Subject::Args { profile: index, plugin: queue_sort, fields: Vec::new() };
            Some(BuildProblem { text, subject })
        }
        Some(_) => None,
    }
}

/// Computes the effective plugins of one profile.
struct Builder<'a> {
    profile: &'a KubeSchedulerProfile,
    index: usize,
    plugins: Plugins,
    catalog: PluginCatalog,
}

impl<'a> Builder<'a> {
    fn new(profile: &'a KubeSchedulerProfile, index: usize, catalog: &PluginCatalog) -> Self {
        let plugins = profile.plugins.clone().unwrap_or_default();
        Self { profile, index, plugins, catalog: catalog_of(profile, catalog) }
    }

    /// Returns the effective plugins. On failure, returns all invalid plugin args, or else the first other
    /// error.
    fn build(&self, gates: &FeatureGates) -> Result<EffectivePlugins, Vec<BuildProblem>> {
        let problems = self.invalid_args_errors(gates);
        if !problems.is_empty() {
            return Err(problems);
        }
        self.expand(gates).map_err(|problem| vec![problem])
    }

    /// Returns an error for each enabled plugin whose args are invalid or missing.
    fn invalid_args_errors(&self, gates: &FeatureGates) -> Vec<BuildProblem> {
        let enabled = self.plugins.enabled_names();
        let is_built = |name: &str| enabled.contains(&name) && self.catalog.contains(name, gates);
        let configs = self.profile.plugin_config.iter().filter(|config| is_built(&config.name));

        let problems = configs.filter_map(|config| {
            let errors = FieldErrors(config.args.validate("", gates));
            let fields: Vec<String> = errors.0.iter().map(|error| error.path.clone()).collect();
            let text = format!("initializing plugin {}: {errors}", quoted(&config.name));
            let subject =
                Subject::Args { profile: self.index, plugin: config.name.clone(), fields: fields.clone() };
            (!fields.is_empty()).then_some(BuildProblem { text, subject })
        });

        // Defaulting skips a plugin that is enabled only at PodGroupPostFilter.
        let lacks_args = |name: &&&str| {
            PluginArgs::empty(name, gates).is_some()
                && self.profile.plugin_config.iter().all(|config| config.name != **name)
        };
        let missing = enabled.iter().filter(lacks_args).map(|name| {
            let point = ExtensionPoint::PodGroupPostFilter.field_name();
            let plugin = (*name).to_owned();
            BuildProblem {
                text: format!(
                    "initializing plugin {}: got args of type <nil>, want *{name}Args",
                    quoted(name)
                ),
                subject: Subject::Plugin { profile: self.index, point, plugin },
            }
        });

        let rules = rules_of(self.profile).filter_map(|(name, rule)| {
            let text = format!("initializing plugin {}: {}", quoted(name), rule.err()?);
            let subject = Subject::Args { profile: self.index, plugin: name.to_owned(), fields: Vec::new() };
            Some(BuildProblem { text, subject })
        });

        problems.chain(missing).chain(rules).collect()
    }

    fn expand(&self, gates: &FeatureGates) -> Result<EffectivePlugins, BuildProblem> {
        let name = self.profile.scheduler_name.as_deref().unwrap_or("");
        let extends = |name: &str, point| self.catalog.extends(name, point, gates);
        EffectivePlugins::expand(&self.plugins, name, gates, &extends)
            .map_err(|error| BuildProblem { text: error.to_string(), subject: self.subject(error) })
    }

    fn subject(&self, error: ExpansionError) -> Subject {
        let profile = self.index;
        match error {
            ExpansionError::Unknown { place }
            | ExpansionError::NotExtended { place }
            | ExpansionError::Repeated { place } => {
                Subject::Plugin { profile, point: place.field_name(), plugin: place.plugin }
            }
            ExpansionError::QueueSort { .. } => Subject::Point { profile, point: "queueSort" },
            ExpansionError::NoBind { .. } => Subject::Point { profile, point: "bind" },
            ExpansionError::PlacementGenerate { .. } => {
                Subject::Point { profile, point: "placementGenerate" }
            }
            ExpansionError::ScoreOverflow { point, negative: Some(plugin), .. } => {
                Subject::Plugin { profile, point: point.field_name(), plugin }
            }
            ExpansionError::ScoreOverflow { point, negative: None, .. } => {
                Subject::Point { profile, point: point.field_name() }
            }
        }
    }
}
