//! The runtime configuration, and how it is loaded from a `KubeSchedulerConfiguration`
//! (`kubescheduler.config.k8s.io/v1`): parsing, decoding, defaulting, validation and plugin expansion.
//!
//! Follows `cmd/kube-scheduler/app/options/configfile.go` and the code that it calls. Decoding errors are
//! clearer than Go's; all other messages match kube-scheduler's.

use super::decode::{Decode, DecodeError, DecodeErrors, Path};
use super::diagnostic::{Diagnostic, Diagnostics, LoadStage};
use super::effective::{BuildProblem, Subject, effective_plugins};
use super::expansion::EffectivePlugins;
use super::extenders;
use super::gates::FeatureGates;
use super::locate::{locate, resolve};
use super::plugin_names::{self, PluginCatalog};
use super::plugins::{ExtensionPoint, PluginSet, Plugins};
use super::presets::Preset;
use super::rule::Rule;
use super::v1::defaults::SetDefaults;
use super::v1::{
    API_VERSION, DEFAULT_SCHEDULER_NAME, Extender, KIND, KubeSchedulerConfiguration, KubeSchedulerProfile,
    PluginArgs, without_type,
};
use super::validation::validate;
use super::warnings::warnings;
use schedscope_api::field::{child, index};
use schedscope_api::go_text::quoted;
use schedscope_api::manifest::Place;
use schedscope_api::manifest::value::{Document, Node, Value};
use schedscope_api::{Duration, Str};

/// The runtime configuration of a scheduler.
#[derive(Clone, Debug, PartialEq)]
pub struct SchedulerConfig {
    /// Number of nodes evaluated in parallel. It has no effect on any decision.
    pub parallelism: i32,
    /// The percentage of all nodes that, once found feasible, ends the search. 0 adapts to the cluster size.
    pub percentage_of_nodes_to_score: i32,
    /// The backoff after the first failed attempt.
    pub pod_initial_backoff: Duration,
    /// The maximum backoff.
    pub pod_max_backoff: Duration,
    /// The profiles, each with a unique scheduler name.
    pub profiles: Vec<Profile>,
    /// The HTTP extenders, in file order. Ignorable extenders are called last.
    pub extenders: Vec<Extender>,
    /// The feature gates that the configuration was loaded with.
    pub gates: FeatureGates,
    /// The effective plugins of each profile, in the order of `profiles`.
    pub effective_plugins: Vec<EffectivePlugins>,
    /// The configuration in its API form, with all defaults applied.
    pub document: KubeSchedulerConfiguration,
    /// Whether `leaderElection.resourceName` was set before the defaults were applied.
    pub has_lease_name: bool,
    /// Warnings about settings that are valid but probably unintended.
    pub warnings: Diagnostics,
    /// The sorted names of the in-tree plugins that [`SchedulerConfig::drop_unavailable_plugins`] dropped from all
    /// profiles.
    pub left_out: Vec<String>,
}

/// A scheduling profile: the settings for pods with one `schedulerName`.
#[derive(Clone, Debug, PartialEq)]
pub struct Profile {
    /// The `schedulerName` of the pods.
    pub scheduler_name: Str,
    /// The profile's override of [`SchedulerConfig::percentage_of_nodes_to_score`].
    pub percentage_of_nodes_to_score: Option<i32>,
    /// The plugins; the default ones are merged in, MultiPoint is not expanded.
    pub plugins: Plugins,
    /// The args of the plugins that have any, with all defaults applied.
    pub plugin_config: Vec<RawPluginConfig>,
}

impl Profile {
    /// Iterates over the names of the enabled plugins that are rules.
    pub fn rule_names(&self) -> impl Iterator<Item = &str> {
        let enabled = self.plugins.enabled_names();
        let rules = self.plugin_config.iter().filter(|config| Rule::is_defined_by(&config.args));
        rules.map(|config| config.name.as_str()).filter(move |name| enabled.contains(name))
    }
}

/// An error adding a profile to a configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot add a profile for the schedulerName {scheduler_name:?}: {}", .reasons.join("; "))]
pub struct AddProfileError {
    /// The `spec.schedulerName` of the pods that the profile schedules.
    pub scheduler_name: String,
    /// kube-scheduler's error messages.
    pub reasons: Vec<String>,
}

/// The args of a plugin, as JSON.
#[derive(Clone, Debug, PartialEq)]
pub struct RawPluginConfig {
    /// The plugin name.
    pub name: String,
    /// The plugin args.
    pub args: serde_json::Value,
}

/// Options for reading a configuration against a plugin catalog.
#[derive(Clone, Copy, Debug)]
pub struct ConfigReadOptions<'a> {
    /// The source name used in errors, such as the file name.
    pub source: &'a str,
    /// The feature gates: they add default plugins and allow fields.
    pub gates: &'a FeatureGates,
    /// The plugins that may be enabled.
    pub catalog: &'a PluginCatalog,
}

/// The plugin information available while a configuration is read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PluginContext {
    /// The extension points of each plugin.
    Points,
    /// At most the plugin names.
    Names,
}

/// Options for loading a configuration for the available plugins.
#[derive(Clone, Copy)]
pub struct ConfigLoadOptions<'a> {
    /// The feature gates: they add default plugins and allow fields.
    pub gates: &'a FeatureGates,
    /// A function that returns whether a plugin is available. Unavailable in-tree plugins are dropped from
    /// all profiles.
    pub has_plugin: &'a dyn Fn(&str) -> bool,
}

impl SchedulerConfig {
    /// Returns the default configuration: one profile with the default plugins that are available.
    pub fn with_defaults(options: ConfigLoadOptions<'_>) -> Self {
        let mut config = Self::default_for_gates(options.gates);
        config.drop_unavailable_plugins(options.has_plugin);
        config
    }

    /// Returns the default configuration for the feature gates, with all default plugins.
    pub fn default_for_gates(gates: &FeatureGates) -> Self {
        let mut document = KubeSchedulerConfiguration::default();
        document.set_defaults(gates);
        let effective = effective_plugins(&document, gates, &PluginCatalog::default()).unwrap_or_default();
        assemble(document, gates, effective, Diagnostics::default())
    }

    /// Loads a YAML or JSON configuration for the available plugins. Checking that each plugin exists and
    /// implements its extension points is deferred until the frameworks are built. If that check would fail,
    /// [`SchedulerConfig::effective_plugins`] is empty.
    ///
    /// # Errors
    /// Returns the same errors as [`SchedulerConfig::read`], except for profiles that cannot be built.
    pub fn load(text: &str, options: ConfigLoadOptions<'_>) -> Result<Self, Diagnostics> {
        let ConfigLoadOptions { gates, has_plugin } = options;
        let catalog = PluginCatalog::default();
        let options = ConfigReadOptions { source: "configuration", gates, catalog: &catalog };
        let mut config = Self::read_as(text, options, PluginContext::Names)?;
        config.drop_unavailable_plugins(has_plugin);
        Ok(config)
    }

    /// Reads a YAML or JSON configuration.
    ///
    /// # Errors
    /// Returns all errors of the first stage that fails: the input is not a configuration, fields are
    /// unknown, duplicated or of the wrong type, values are invalid, or no scheduler can be built from it.
    pub fn read(text: &str, options: ConfigReadOptions<'_>) -> Result<Self, Diagnostics> {
        Self::read_as(text, options, PluginContext::Points)
    }

    fn read_as(
        text: &str,
        options: ConfigReadOptions<'_>,
        context: PluginContext,
    ) -> Result<Self, Diagnostics> {
        let document =
            Document::read(text).map_err(|error| Diagnostics::of_syntax(options.source, text, error))?;
        Self::from_document(text, &document, options, context, &|_| {})
    }

    /// Like `read`, for a `document` that was parsed from `text`. Calls `adjust` before defaults are applied.
    pub(super) fn read_adjusted(
        text: &str,
        document: &Document,
        options: ConfigReadOptions<'_>,
        adjust: &dyn Fn(&mut KubeSchedulerConfiguration),
    ) -> Result<Self, Diagnostics> {
        Self::from_document(text, document, options, PluginContext::Points, adjust)
    }

    fn from_document(
        text: &str,
        document: &Document,
        options: ConfigReadOptions<'_>,
        context: PluginContext,
        adjust: &dyn Fn(&mut KubeSchedulerConfiguration),
    ) -> Result<Self, Diagnostics> {
        let reader = Reader { text, options, root: &document.root, is_json: document.is_json };
        reader.check_size()?;
        if !document.problems.is_empty() {
            let problems = document.problems.iter();
            let list =
                problems.map(|problem| reader.at(LoadStage::Read, problem.reason.clone(), problem.offset));
            return Err(reader.diagnostics(list.collect()));
        }
        reader.check_type()?;

        let mut config = reader.decode()?;
        adjust(&mut config);
        let mut config = reader.finish(config, context)?;

        if let Some(offset) = document.second {
            let text = "only the first document is read".to_owned();
            config.warnings.list.push(reader.at(LoadStage::Read, text, offset));
        }
        Ok(config)
    }

    /// Returns the profile with this scheduler name, in its API form.
    pub fn profile(&self, scheduler_name: &str) -> Option<&KubeSchedulerProfile> {
        self.document
            .profiles
            .iter()
            .find(|profile| profile.scheduler_name.as_deref() == Some(scheduler_name))
    }

    /// Returns the profile that `name` selects: a profile of this configuration, a [`Preset`], or
    /// kube-scheduler's default profile for `default-scheduler`.
    pub fn resolve_profile(&self, name: &str) -> Option<KubeSchedulerProfile> {
        self.profile(name)
            .cloned()
            .or_else(|| name.parse().ok().map(Preset::profile))
            .or_else(|| (name == DEFAULT_SCHEDULER_NAME).then(KubeSchedulerProfile::default))
    }

    /// Uses `profile` for pods with `scheduler_name`, instead of any existing profile. Call
    /// [`SchedulerConfig::drop_unavailable_plugins`] afterward.
    ///
    /// # Errors
    /// Returns an error, and changes nothing, if one scheduler cannot run all profiles.
    pub fn set_profile(
        &mut self,
        scheduler_name: &str,
        mut profile: KubeSchedulerProfile,
        catalog: &PluginCatalog,
    ) -> Result<(), AddProfileError> {
        let mut document = self.document.clone();
        profile.scheduler_name = Some(scheduler_name.to_owned());
        // The profiles share one queue.
        if let Some(plugins) = document.profiles.first().and_then(|first| first.plugins.as_ref()) {
            let point = ExtensionPoint::QueueSort;
            profile.plugins.get_or_insert_default().at_mut(point).clone_from(plugins.at(point));
        }
        profile.set_defaults(&self.gates);

        match document.profiles.iter_mut().find(|other| other.scheduler_name == profile.scheduler_name) {
            Some(existing) => *existing = profile,
            None => document.profiles.push(profile),
        }

        let error = |reasons| AddProfileError { scheduler_name: scheduler_name.to_owned(), reasons };
        let invalid = validate(&document, &self.gates);
        if !invalid.is_empty() {
            return Err(error(invalid.iter().map(ToString::to_string).collect()));
        }
        let effective = effective_plugins(&document, &self.gates, catalog)
            .map_err(|problems| error(problems.into_iter().map(|problem| problem.text).collect()))?;

        *self = Self {
            has_lease_name: self.has_lease_name,
            ..assemble(document, &self.gates, effective, self.warnings.clone())
        };
        Ok(())
    }

    /// Returns the URLs of the extenders, without credentials.
    pub fn extender_urls(&self) -> Vec<String> {
        self.extenders.iter().map(|extender| extender.url_prefix.redacted().to_owned()).collect()
    }

    /// Removes the extenders and returns their URLs, without credentials. NodeResourcesFit still ignores the
    /// resources that they manage, because nodes need not report those.
    pub fn omit_extenders(&mut self) -> Vec<String> {
        let omitted = std::mem::take(&mut self.document.extenders);
        // The extenders were checked when the configuration was read.
        let _ = extenders::check(&omitted, &mut self.document.profiles);

        let urls = self.extender_urls();
        self.extenders.clear();
        urls
    }

    /// Drops unavailable in-tree plugins from all profiles and records them in `left_out`. Everything else is
    /// unchanged, including the document and [`SchedulerConfig::effective_plugins`].
    pub fn drop_unavailable_plugins(&mut self, has_plugin: &dyn Fn(&str) -> bool) {
        let is_left_out = |name: &str| plugin_names::is_in_tree(name) && !has_plugin(name);
        for profile in &mut self.profiles {
            let names = profile.plugins.enabled_names().into_iter();
            self.left_out.extend(names.filter(|name| is_left_out(name)).map(str::to_owned));
            let prune = |set: &mut PluginSet| set.enabled.retain(|plugin| !is_left_out(&plugin.name));
            prune(&mut profile.plugins.multi_point);
            for point in ExtensionPoint::ALL {
                prune(profile.plugins.at_mut(point));
            }
            profile.plugin_config.retain(|config| !is_left_out(&config.name));
        }
        self.left_out.sort();
        self.left_out.dedup();
    }
}

/// Converts a validated document to the runtime configuration.
fn assemble(
    document: KubeSchedulerConfiguration,
    gates: &FeatureGates,
    effective_plugins: Vec<EffectivePlugins>,
    warnings: Diagnostics,
) -> SchedulerConfig {
    // Extenders modify only the runtime profiles; the document stays unchanged.
    let mut profiles = document.profiles.clone();
    let _ = extenders::check(&document.extenders, &mut profiles);

    let seconds = |seconds: Option<i64>| {
        Duration::from_secs(seconds.and_then(|seconds| u64::try_from(seconds).ok()).unwrap_or(0))
    };
    SchedulerConfig {
        parallelism: document.parallelism.unwrap_or(0),
        percentage_of_nodes_to_score: document.percentage_of_nodes_to_score.unwrap_or(0),
        pod_initial_backoff: seconds(document.pod_initial_backoff_seconds),
        pod_max_backoff: seconds(document.pod_max_backoff_seconds),
        profiles: profiles.into_iter().map(runtime_profile).collect(),
        extenders: document.extenders.clone(),
        gates: *gates,
        effective_plugins,
        document,
        has_lease_name: false,
        warnings,
        left_out: Vec::new(),
    }
}

struct Reader<'a> {
    text: &'a str,
    options: ConfigReadOptions<'a>,
    root: &'a Node,
    is_json: bool,
}

impl Reader<'_> {
    fn diagnostics(&self, list: Vec<Diagnostic>) -> Diagnostics {
        Diagnostics { source: self.options.source.to_owned(), are_warnings: false, list }
    }

    fn at(&self, step: LoadStage, text: String, offset: usize) -> Diagnostic {
        Diagnostic { step, text, places: vec![Place::find(self.text, offset)] }
    }

    /// Creates an error located at the field `path`.
    fn at_field(&self, step: LoadStage, text: String, path: &str) -> Diagnostic {
        self.at(step, text, locate(self.root, path))
    }

    /// Rejects a document that is far larger than any configuration.
    fn check_size(&self) -> Result<(), Diagnostics> {
        /// Each value may become a profile with all default plugins.
        const MAX_VALUES: usize = 50_000;
        if self.root.weight() > MAX_VALUES {
            let text = format!(
                "the configuration has more than {MAX_VALUES} values; remove the profiles that are not used"
            );
            return Err(self.diagnostics(vec![self.at(LoadStage::Read, text, self.root.offset)]));
        }
        Ok(())
    }

    /// Checks the document's `apiVersion` and `kind`.
    fn check_type(&self) -> Result<(), Diagnostics> {
        if !matches!(self.root.value, Value::Map(_) | Value::Null) {
            let text = format!("a mapping is expected, not {}", self.root.describe());
            return Err(self.diagnostics(vec![self.at(LoadStage::Read, text, self.root.offset)]));
        }

        let mut errors = DecodeErrors::default();
        let mut read = |name| {
            // As in Go, these names match case-insensitively here. Strict decoding later reports a wrong case
            // as an unknown field.
            let node = self.root.get(name).or_else(|| self.root.get_in_any_case(name));
            let node = node.map(|entry| &entry.value);
            node.map(|node| String::decode(node, &Path::Text(name), &mut errors)).unwrap_or_default()
        };
        let api_version = read("apiVersion");
        let kind = read("kind");

        let mut list: Vec<Diagnostic> =
            errors.list.into_iter().map(|error| self.at(LoadStage::Read, error.text, error.offset)).collect();
        if list.is_empty() {
            for (name, value, word) in [("kind", &kind, "Kind"), ("apiVersion", &api_version, "apiVersion")] {
                if value.is_empty() {
                    list.push(self.at_field(LoadStage::Read, format!("Object '{word}' is missing"), name));
                }
            }
        }

        if list.is_empty() && (api_version != API_VERSION || kind != KIND) {
            let is_args = kind
                .strip_suffix("Args")
                .is_some_and(|plugin| PluginArgs::empty(plugin, self.options.gates).is_some());
            let (text, field) = if api_version.matches('/').count() > 1 {
                (format!("unexpected GroupVersion string: {api_version}"), "apiVersion")
            } else if api_version == API_VERSION && is_args {
                (format!("couldn't decode as {KIND}, got {API_VERSION}, Kind={kind}"), "kind")
            } else {
                let text = format!(
                    "no kind {} is registered for version {}; kind {KIND} of version {API_VERSION} is expected",
                    quoted(&kind),
                    quoted(&api_version)
                );
                (text, if api_version == API_VERSION { "kind" } else { "apiVersion" })
            };
            list.push(self.at_field(LoadStage::Read, text, field));
        }

        if list.is_empty() { Ok(()) } else { Err(self.diagnostics(list)) }
    }

    /// Decodes the fields. If there are only strict decoding errors, the values are also validated, so that
    /// all errors are reported at once.
    fn decode(&self) -> Result<KubeSchedulerConfiguration, Diagnostics> {
        let mut errors = DecodeErrors { list: Vec::new(), is_json: self.is_json, gates: *self.options.gates };
        let untyped = without_type(self.root);
        let config = KubeSchedulerConfiguration::decode(&untyped, &Path::Text(""), &mut errors);
        errors.list.extend(self.repeated_type_fields());
        if errors.list.is_empty() {
            return Ok(config);
        }

        let is_decoded = errors.list.iter().all(|error| error.is_strict);
        let mut list: Vec<Diagnostic> = errors
            .list
            .into_iter()
            .map(|error| self.at(LoadStage::Decode, error.text, error.offset))
            .collect();

        // Unknown and repeated fields do not prevent validation, so its errors are reported with them.
        if is_decoded {
            let mut config = config;
            config.set_defaults(self.options.gates);
            list.extend(self.validate(&config));
        }
        Err(self.diagnostics(list))
    }

    /// Returns errors for duplicate `apiVersion` and `kind` fields.
    fn repeated_type_fields(&self) -> Vec<DecodeError> {
        let Value::Map(entries) = &self.root.value else { return Vec::new() };
        let repeated = entries.iter().enumerate().filter(|(i, entry)| {
            matches!(entry.key.as_str(), "apiVersion" | "kind")
                && entries[..*i].iter().any(|earlier| earlier.key == entry.key)
        });
        repeated.map(|(_, entry)| DecodeError::duplicate(&entry.key, entry.offset)).collect()
    }

    fn validate(&self, config: &KubeSchedulerConfiguration) -> Vec<Diagnostic> {
        let mut list: Vec<Diagnostic> = Vec::new();
        for error in validate(config, self.options.gates) {
            let diagnostic = self.at_field(LoadStage::Validate, error.to_string(), &error.path);
            if !list.contains(&diagnostic) {
                list.push(diagnostic);
            }
        }
        list
    }

    /// Applies defaults, validates, checks the extenders and computes each profile's plugins.
    fn finish(
        &self,
        mut config: KubeSchedulerConfiguration,
        context: PluginContext,
    ) -> Result<SchedulerConfig, Diagnostics> {
        let ConfigReadOptions { gates, catalog, .. } = self.options;
        let has_lease_name = !config.leader_election.resource_name.is_empty();
        config.set_defaults(gates);

        let list = self.validate(&config);
        if !list.is_empty() {
            return Err(self.diagnostics(list));
        }

        let effective = match (effective_plugins(&config, gates, catalog), context) {
            (Ok(effective), _) => effective,
            (Err(problems), PluginContext::Names) if problems.iter().all(BuildProblem::is_profile_error) => {
                Vec::new()
            }
            (Err(problems), _) => {
                let problems = problems.into_iter();
                let list = problems.map(|problem| self.build_diagnostic(problem.text, &problem.subject));
                return Err(self.diagnostics(list.collect()));
            }
        };

        let mut list = Vec::new();
        if context == PluginContext::Points {
            for (path, text) in warnings(&config, catalog, gates) {
                list.push(self.at_field(LoadStage::Build, format!("{path}: {text}"), &path));
            }
        }

        let warnings = Diagnostics { are_warnings: true, ..self.diagnostics(list) };
        Ok(SchedulerConfig { has_lease_name, ..assemble(config, gates, effective, warnings) })
    }

    fn build_diagnostic(&self, text: String, subject: &Subject) -> Diagnostic {
        let paths = match subject {
            Subject::Fields(paths) => paths.clone(),
            Subject::Args { profile, plugin, fields } => {
                let args =
                    child(&self.entry_path(&index("profiles", *profile), "pluginConfig", plugin), "args");
                let fields = fields.iter().map(|field| child(&args, field));
                let fields: Vec<String> = fields.collect();
                if fields.is_empty() { vec![args] } else { fields }
            }
            Subject::Plugin { profile, point, plugin } => {
                let plugins = child(&index("profiles", *profile), "plugins");
                vec![self.entry_path(&child(&plugins, point), "enabled", plugin)]
            }
            Subject::Point { profile, point } => {
                vec![child(&child(&index("profiles", *profile), "plugins"), point)]
            }
        };

        let mut places: Vec<Place> = Vec::new();
        for path in paths {
            let place = Place::find(self.text, locate(self.root, &path));
            if !places.contains(&place) {
                places.push(place);
            }
        }
        Diagnostic { step: LoadStage::Build, text, places }
    }

    /// Returns the path of the last list entry whose name is `name`, or the path of the list if there is
    /// none.
    fn entry_path(&self, parent: &str, list: &str, name: &str) -> String {
        let path = child(parent, list);
        let node = resolve(self.root, &path);
        let position = match node.map(|node| &node.value) {
            Some(Value::List(items)) => items.iter().rposition(|item| {
                item.get("name").is_some_and(|entry| entry.value.value == Value::Text(name.to_owned()))
            }),
            _ => None,
        };
        match position {
            Some(position) => index(&path, position),
            None => path,
        }
    }
}

fn runtime_profile(profile: KubeSchedulerProfile) -> Profile {
    // Since v1.38, each defaulting appends DefaultPreemption again, which must not make the profile a different one.
    let mut plugins = profile.plugins.unwrap_or_default();
    plugins.at_mut(ExtensionPoint::Reserve).disabled.dedup();

    Profile {
        scheduler_name: Str::from(profile.scheduler_name.unwrap_or_default()),
        percentage_of_nodes_to_score: profile.percentage_of_nodes_to_score,
        plugins,
        plugin_config: profile
            .plugin_config
            .into_iter()
            .map(|config| RawPluginConfig { name: config.name, args: config.args.encode() })
            .collect(),
    }
}
