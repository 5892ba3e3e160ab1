//! Reads a cluster's configuration as its operator has it, for analysis.
//!
//! Unlike [`SchedulerConfig::read`], this finds the configuration inside a manifest, converts older API versions
//! and can omit plugins that are not registered. The changes are made to the parsed tree, so errors keep their
//! locations. The conversions follow "Scheduler configuration migrations" on kubernetes.io.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::default_plugins::{default_plugins, merge_plugins};
use super::diagnostic::{Diagnostic, Diagnostics, LoadStage};
use super::plugin_names as names;
use super::plugins::{ExtensionPoint, PluginRef, PluginSet};
use super::rule::RULE_KIND;
use super::scheduler_config::{ConfigReadOptions, SchedulerConfig};
use super::v1::{
    API_VERSION, DEFAULT_SCHEDULER_NAME, KIND, KubeSchedulerConfiguration, KubeSchedulerProfile,
};
use super::validation::REMOVED_PLUGINS;
use schedscope_api::Str;
use schedscope_api::go_text::quoted;
use schedscope_api::manifest::Place;
use schedscope_api::manifest::value::{Document, Node, Value};
use schedscope_api::omissions::Reach;

const V1BETA2: &str = "kubescheduler.config.k8s.io/v1beta2";
const V1BETA3: &str = "kubescheduler.config.k8s.io/v1beta3";
/// Maximum number of configurations or plugins that an error lists.
const MAX_LISTED: usize = 20;

/// What to do with an enabled plugin that is not registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnknownPlugins {
    /// Return [`ImportError::UnknownPlugins`].
    Reject,
    /// Remove it from every extension point and from `pluginConfig`.
    Omit,
    /// Like `Omit`, and treat rules as plugins that are not registered. This is for a configuration that was found
    /// in a cluster, where kube-scheduler cannot be running rules.
    OmitWithRules,
}

/// A difference between a source and the configuration that was read from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportNote {
    /// The configuration was inside this object, such as `ConfigMap kube-system/scheduler, key config.yaml`.
    Unwrapped(String),
    /// The configuration was converted from this `apiVersion`.
    Converted(&'static str),
    /// These in-tree volume limit plugins no longer exist.
    RemovedPlugins(Vec<String>),
}

impl fmt::Display for ImportNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unwrapped(object) => write!(f, "using the scheduler configuration in {object}"),
            Self::Converted(version) => write!(f, "converted from {version} to v1"),
            Self::RemovedPlugins(plugins) => {
                write!(f, "NodeVolumeLimits replaces {}", plugins.join(", "))
            }
        }
    }
}

/// An error importing a configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    /// The configuration is invalid.
    #[error(transparent)]
    Invalid(#[from] Diagnostics),
    /// The configuration enables plugins that are not registered.
    #[error("{0}\nTo evaluate pods without unknown plugins, use --ignore-unknown-plugins")]
    UnknownPlugins(Diagnostics),
    /// The manifest with this name contains no configuration.
    #[error("{0}: no document and no ConfigMap contains a KubeSchedulerConfiguration")]
    NotFound(String),
    /// The manifest contains different configurations.
    #[error("{name}: found several scheduler configurations ({}); copy one to its own file", .locations.join("; "))]
    Ambiguous {
        /// The name of the manifest.
        name: String,
        /// Where the configurations are.
        locations: Vec<String>,
    },
}

/// A configuration, and how it differs from its source.
#[derive(Clone, Debug)]
pub struct ImportedConfig {
    /// The configuration.
    pub config: SchedulerConfig,
    /// The differences that do not affect which nodes are feasible.
    pub notes: Vec<ImportNote>,
    /// The sorted names of the plugins that were omitted because they are not registered.
    pub omitted_plugins: Vec<String>,
    /// The pods that each of them can reject.
    pub reach: BTreeMap<String, Reach>,
    /// Whether the source is a manifest that contains the configuration, rather than the configuration itself.
    pub is_embedded: bool,
}

impl ImportedConfig {
    /// Reads a configuration of version v1, v1beta3 or v1beta2, or a manifest that contains exactly one.
    ///
    /// # Errors
    /// Returns an error if there is not exactly one configuration, or it is invalid.
    pub fn read(
        text: &str,
        options: ConfigReadOptions<'_>,
        unknown: UnknownPlugins,
    ) -> Result<Self, ImportError> {
        let syntax = |error| Diagnostics::of_syntax(options.source, text, error);
        let first = match Document::read(text) {
            Ok(first) if kind(&first.root) == KIND => return convert(text, first, options, unknown),
            other => other.map_err(syntax),
        };

        let mut found = Vec::new();
        Document::for_each(text, |document| collect(text, &document.root, &document, &mut found))
            .map_err(syntax)?;

        let imported = match (found.pop(), found.is_empty()) {
            (Some(Found { content: Content::Document(document), .. }), true) => {
                convert(text, document, options, unknown)?
            }
            (Some(Found { location, content: Content::Text(text) }), true) => {
                let source = format!("{}: {location}", options.source);
                let document =
                    Document::read(&text).map_err(|error| Diagnostics::of_syntax(&source, &text, error))?;
                let mut imported =
                    convert(&text, document, ConfigReadOptions { source: &source, ..options }, unknown)?;
                imported.notes.insert(0, ImportNote::Unwrapped(location));
                imported
            }
            (Some(last), false) => {
                let locations = found.into_iter().chain([last]).map(|found| found.location).collect();
                return Err(ImportError::Ambiguous { name: options.source.to_owned(), locations });
            }
            (None, _) => {
                let first = first?;
                if first.second.is_none() && !is_container(kind(&first.root)) {
                    // Report what is wrong with the document's type.
                    return convert(text, first, options, unknown);
                }
                return Err(ImportError::NotFound(options.source.to_owned()));
            }
        };

        Ok(Self { is_embedded: true, ..imported })
    }
}

/// A configuration in a manifest.
struct Found {
    location: String,
    content: Content,
}

enum Content {
    Document(Document),
    Text(String),
}

fn field<'a>(node: &'a Node, key: &str) -> Option<&'a Node> {
    node.get(key).map(|entry| &entry.value)
}

fn text_of(node: Option<&Node>) -> &str {
    match node.map(|node| &node.value) {
        Some(Value::Text(text)) => text,
        _ => "",
    }
}

fn kind(node: &Node) -> &str {
    text_of(field(node, "kind"))
}

fn is_container(kind: &str) -> bool {
    kind == "ConfigMap" || kind.ends_with("List")
}

/// Adds the distinct configurations in `node`, which is an object of `document` or its root.
fn collect(source: &str, node: &Node, document: &Document, found: &mut Vec<Found>) {
    if found.len() >= MAX_LISTED {
        return;
    }

    if kind(node) == KIND {
        let location = format!("line {}", Place::find(source, node.offset).line);
        let problems = document.problems.clone();
        let document = Document { root: node.clone(), is_json: document.is_json, problems, second: None };
        found.push(Found { location, content: Content::Document(document) });
        return;
    }

    if let Some(Value::List(items)) = field(node, "items").map(|items| &items.value) {
        for item in items {
            collect(source, item, document, found);
        }
    }

    let (kind, parent) = match kind(node) {
        // The API server omits the kind of the items of a list.
        "ConfigMap" | "" => ("ConfigMap", "data"),
        // The custom resource of AKS.
        "SchedulerConfiguration" => ("SchedulerConfiguration", "spec"),
        _ => return,
    };
    let Some(Value::Map(entries)) = field(node, parent).map(|parent| &parent.value) else { return };

    let metadata = |key| text_of(field(node, "metadata").and_then(|metadata| field(metadata, key)));
    let name = match metadata("namespace") {
        "" => metadata("name").to_owned(),
        namespace => format!("{namespace}/{}", metadata("name")),
    };

    for entry in entries {
        let text = text_of(Some(&entry.value));
        let is_known = |other: &Found| matches!(&other.content, Content::Text(other) if other == text);
        if found.len() < MAX_LISTED && is_configuration(text) && !found.iter().any(is_known) {
            let location = format!("{kind} {name}, key {}", entry.key);
            found.push(Found { location, content: Content::Text(text.to_owned()) });
        }
    }
}

/// Whether a value is a configuration, possibly with a syntax error, and not a script or a text that mentions one.
fn is_configuration(text: &str) -> bool {
    text.contains(KIND)
        && match Document::read(text) {
            Ok(document) => kind(&document.root) == KIND,
            Err(_) => ["{", "apiVersion:"].iter().any(|start| text.trim_start().starts_with(start)),
        }
}

/// Converts a parsed configuration and removes the plugins that cannot run.
fn convert(
    text: &str,
    mut document: Document,
    options: ConfigReadOptions<'_>,
    unknown: UnknownPlugins,
) -> Result<ImportedConfig, ImportError> {
    let root = &mut document.root;
    let version = text_of(field(root, "apiVersion"));
    let old_version = [V1BETA2, V1BETA3].into_iter().find(|old| *old == version);
    // Any other type is an error, which takes precedence over unknown plugins.
    let is_supported = kind(root) == KIND && (old_version.is_some() || version == API_VERSION);

    let mut notes = Vec::new();
    if let Some(version) = old_version {
        upgrade(root, version);
        notes.push(ImportNote::Converted(version));
    }

    let rules = if unknown == UnknownPlugins::OmitWithRules { Vec::new() } else { rule_names(root) };
    let is_known =
        |name: &str| options.catalog.contains(name, options.gates) || rules.iter().any(|rule| rule == name);
    let rejecting = rejecting_plugins(root);
    let dropped = remove_plugins(root, &|name| !name.is_empty() && !is_known(name));
    let (removed, omitted): (Vec<_>, Vec<_>) =
        dropped.into_iter().partition(|(name, _)| REMOVED_PLUGINS.contains(&name.as_str()));

    if is_supported && unknown == UnknownPlugins::Reject && !omitted.is_empty() {
        let list = omitted.iter().take(MAX_LISTED).map(|(name, offset)| Diagnostic {
            step: LoadStage::Build,
            text: format!("unknown plugin {}: the simulated kube-scheduler does not have it", quoted(name)),
            places: vec![Place::find(text, *offset)],
        });
        let source = options.source.to_owned();
        return Err(ImportError::UnknownPlugins(Diagnostics {
            source,
            are_warnings: false,
            list: list.collect(),
        }));
    }
    if !removed.is_empty() {
        notes.push(ImportNote::RemovedPlugins(removed.into_iter().map(|(name, _)| name).collect()));
    }

    let config = SchedulerConfig::read_adjusted(text, &document, options, &|config| {
        if old_version == Some(V1BETA2) {
            keep_v1beta2_weights(config);
        }
        if !omitted.is_empty() {
            restore_required_plugins(config, options);
        }
    })?;

    let omitted_plugins: Vec<String> = omitted.into_iter().map(|(name, _)| name).collect();
    let reach = omitted_plugins.iter().map(|name| (name.clone(), reach_of(name, &rejecting))).collect();
    Ok(ImportedConfig { config, notes, omitted_plugins, reach, is_embedded: false })
}

/// Returns the plugins that each profile enables at an extension point where they can keep a pod from being bound.
fn rejecting_plugins(root: &mut Node) -> BTreeMap<Str, Vec<String>> {
    let can_reject = |point: &str| !["queueSort", "preScore", "score", "postBind"].contains(&point);

    let mut by_scheduler = BTreeMap::new();
    for profile in list_mut(root, "profiles").into_iter().flatten() {
        let scheduler = Some(text_of(field(profile, "schedulerName"))).filter(|name| !name.is_empty());
        let names: &mut Vec<String> =
            by_scheduler.entry(scheduler.unwrap_or(DEFAULT_SCHEDULER_NAME).into()).or_default();

        let sets = field_mut(profile, "plugins").map(|plugins| values_mut(plugins, can_reject));
        for list in sets.into_iter().flatten().filter_map(|set| list_mut(set, "enabled")) {
            names.extend(list.iter().map(|plugin| text_of(field(plugin, "name")).to_owned()));
        }
    }
    by_scheduler
}

fn reach_of(plugin: &String, rejecting: &BTreeMap<Str, Vec<String>>) -> Reach {
    let exempt = rejecting.iter().filter(|(_, plugins)| !plugins.contains(plugin));
    let exempt_schedulers: BTreeSet<Str> = exempt.map(|(scheduler, _)| scheduler.clone()).collect();
    Reach { only_ranks: exempt_schedulers.len() == rejecting.len(), exempt_schedulers, ..Reach::default() }
}

/// Returns the names of the rules that the profiles define.
fn rule_names(root: &mut Node) -> Vec<String> {
    let profiles = list_mut(root, "profiles").into_iter().flatten();
    let configs = profiles.filter_map(|profile| list_mut(profile, "pluginConfig")).flatten();
    let rules = configs.filter(|config| field(config, "args").is_some_and(|args| kind(args) == RULE_KIND));
    rules.map(|config| text_of(field(config, "name")).to_owned()).collect()
}

/// Returns the values of a mapping whose keys satisfy `is_selected`.
fn values_mut(node: &mut Node, is_selected: impl Fn(&str) -> bool) -> Vec<&mut Node> {
    let Value::Map(entries) = &mut node.value else { return Vec::new() };
    entries.iter_mut().filter(|entry| is_selected(&entry.key)).map(|entry| &mut entry.value).collect()
}

fn field_mut<'a>(node: &'a mut Node, key: &str) -> Option<&'a mut Node> {
    values_mut(node, |other| other == key).pop()
}

fn list_mut<'a>(node: &'a mut Node, key: &str) -> Option<&'a mut Vec<Node>> {
    match &mut field_mut(node, key)?.value {
        Value::List(items) => Some(items),
        _ => None,
    }
}

fn remove_fields(node: &mut Node, keys: &[&str]) {
    if let Value::Map(entries) = &mut node.value {
        entries.retain(|entry| !keys.contains(&entry.key.as_str()));
    }
}

/// Rewrites a configuration of `version` as v1.
fn upgrade(root: &mut Node, version: &str) {
    let set_version = |node: &mut Node| {
        if let Some(field) = field_mut(node, "apiVersion").filter(|field| text_of(Some(field)) == version) {
            field.value = Value::Text(API_VERSION.to_owned());
        }
    };

    set_version(root);
    if version == V1BETA2 {
        remove_fields(root, &["healthzBindAddress", "metricsBindAddress"]);
    }

    // The older versions allowed other locks than Leases.
    if let Some(election) = field_mut(root, "leaderElection") {
        remove_fields(election, &["resourceLock"]);
    }

    for profile in list_mut(root, "profiles").into_iter().flatten() {
        let configs = list_mut(profile, "pluginConfig").into_iter().flatten();
        configs.filter_map(|config| field_mut(config, "args")).for_each(set_version);
    }
}

/// Removes the selected plugins from the `enabled` lists, along with their args. Returns each with the offset of
/// the first entry that enables it.
fn remove_plugins(root: &mut Node, is_selected: &dyn Fn(&str) -> bool) -> BTreeMap<String, usize> {
    let mut enabled = BTreeMap::new();
    for profile in list_mut(root, "profiles").into_iter().flatten() {
        let sets = field_mut(profile, "plugins").map(|plugins| values_mut(plugins, |_| true));
        for list in sets.into_iter().flatten().filter_map(|set| list_mut(set, "enabled")) {
            for plugin in list.extract_if(.., |plugin| is_selected(text_of(field(plugin, "name")))) {
                let name = field(&plugin, "name");
                enabled.entry(text_of(name).to_owned()).or_insert(name.map_or(0, |name| name.offset));
            }
        }
    }

    // Args without an enabled plugin are left for the warning about them, since the name may be misspelled.
    let is_gone = |name: &str| enabled.contains_key(name) || REMOVED_PLUGINS.contains(&name);
    for profile in list_mut(root, "profiles").into_iter().flatten() {
        if let Some(configs) = list_mut(profile, "pluginConfig") {
            configs.retain(|config| !is_gone(text_of(field(config, "name"))));
        }
    }
    enabled
}

/// Sets the default weights that v1beta3 increased back to 1.
fn keep_v1beta2_weights(config: &mut KubeSchedulerConfiguration) {
    if config.profiles.is_empty() {
        config.profiles.push(KubeSchedulerProfile::default());
    }
    for profile in &mut config.profiles {
        let set = &mut profile.plugins.get_or_insert_default().multi_point;
        for name in [names::TAINT_TOLERATION, names::NODE_AFFINITY, names::INTER_POD_AFFINITY] {
            let is_disabled = set.disabled.iter().any(|disabled| disabled == name || disabled == "*");
            if !is_disabled && set.enabled.iter().all(|plugin| plugin.name != name) {
                set.enabled.push(PluginRef { name: name.to_owned(), weight: 1 });
            }
        }
    }
}

/// Enables the default QueueSort and Bind plugins where an omitted plugin had replaced them.
fn restore_required_plugins(config: &mut KubeSchedulerConfiguration, options: ConfigReadOptions<'_>) {
    let lacks = |profile: &KubeSchedulerProfile, point: ExtensionPoint| {
        let plugins =
            merge_plugins(default_plugins(options.gates), &profile.plugins.clone().unwrap_or_default());
        let set = plugins.at(point);
        let is_inherited = |plugin: &PluginRef| {
            options.catalog.extends(&plugin.name, point, options.gates) == Some(true)
                && set.disabled.iter().all(|disabled| *disabled != plugin.name && disabled != "*")
        };
        set.enabled.is_empty() && !plugins.multi_point.enabled.iter().any(is_inherited)
    };

    // All profiles must have the same `queueSort` field.
    let lacks_queue_sort = config.profiles.iter().any(|profile| lacks(profile, ExtensionPoint::QueueSort));
    for profile in &mut config.profiles {
        let lacks_bind = lacks(profile, ExtensionPoint::Bind);
        let plugins = profile.plugins.get_or_insert_default();

        let only =
            |name: &str| PluginSet { enabled: vec![PluginRef::new(name)], disabled: vec!["*".to_owned()] };
        if lacks_queue_sort {
            *plugins.at_mut(ExtensionPoint::QueueSort) = only(names::PRIORITY_SORT);
        }
        if lacks_bind {
            *plugins.at_mut(ExtensionPoint::Bind) = only(names::DEFAULT_BINDER);
        }
    }
}
