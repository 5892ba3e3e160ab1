//! Selects the configuration with which a cluster is analyzed, so that it is as close as possible to the
//! cluster's own scheduler.
//!
//! Flags take precedence over a configuration in the input, which takes precedence over the presets that
//! scheduler names identify. A scheduler that writes to a cluster uses none of this.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use anyhow::{Context as _, anyhow, bail};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use schedscope_analysis::provenance::ConfigurationSource;
use schedscope_api::control_plane::{OPENSHIFT_NAMESPACE, OWN_NAME};
use schedscope_api::inventory::{Approximation, IgnoredInput, InputPart, Inventory};
use schedscope_api::manifest::{FoundConfiguration, Loaded, Source};
use schedscope_api::omissions::{Reach, UnreadConfiguration};
use schedscope_api::workloads::ControllerObject;
use schedscope_api::{Object, SelectedVersion, Str};
use schedscope_recording::{BranchReader, Open, ReplayError};
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::config::{
    ConfigReadOptions, Diagnostics, FeatureGates, ImportError, ImportedConfig, PluginCatalog, Preset,
    SchedulerConfig, UnknownPlugins,
};

use crate::cli::output::{print_input_warnings, print_notice};
use crate::cli::program::Program;

/// Maximum number of configurations in an input that are read.
const MAX_FOUND: usize = 32;

/// The notice for extenders that are omitted in spite of the flag.
pub(crate) const ALLOW_EXTENDERS_UNUSED: &str =
    "--allow-extenders has no effect on a recording, or on a configuration that is found in the cluster";

/// Flags that adapt a configuration to the cluster's own scheduler.
#[derive(Clone, Debug, Default, Args)]
pub struct ProfileArgs {
    /// Use the scheduling profile of a Kubernetes distribution for default-scheduler; those of GKE, EKS and AKS
    /// are approximate
    #[arg(long, value_name = "NAME", conflicts_with = "config",
          value_parser = PossibleValuesParser::new(Preset::ALL.map(Preset::as_str)).try_map(|name| name.parse::<Preset>()))]
    pub preset: Option<Preset>,
    /// Evaluate the pods of another scheduler with a profile or a preset, such as volcano=default-scheduler; can
    /// be repeated
    #[arg(long = "scheduler-profile", value_name = "SCHEDULER=PROFILE", value_parser = scheduler_and_profile)]
    pub substitutes: Vec<(String, String)>,
    /// Omit the configuration's out-of-tree plugins instead of failing; a pass that they can overturn is
    /// inconclusive
    #[arg(long)]
    pub ignore_unknown_plugins: bool,
    /// Send pods and nodes to the configuration's extenders instead of omitting them; they may modify the cluster,
    /// but are not called to bind
    #[arg(long, overrides_with = "allow_extenders")]
    pub allow_extenders: bool,
    /// The scheduler names of all configurations in a comparison. One with a single profile uses it for each of them.
    #[arg(skip)]
    pub compared_names: BTreeSet<Str>,
}

impl ProfileArgs {
    /// Whether a flag changes the configuration.
    pub const fn is_set(&self) -> bool {
        self.preset.is_some() || !self.substitutes.is_empty() || self.ignore_unknown_plugins
    }
}

fn scheduler_and_profile(text: &str) -> anyhow::Result<(String, String)> {
    match text.split_once('=') {
        Some((scheduler, profile)) if !scheduler.is_empty() && !profile.is_empty() => {
            Ok((scheduler.to_owned(), profile.to_owned()))
        }
        _ => bail!("expected SCHEDULER=PROFILE, such as volcano=default-scheduler"),
    }
}

/// What an input reveals about its cluster's schedulers.
#[derive(Debug, Default)]
pub(crate) struct ClusterSchedulers {
    /// The scheduler names of its pods and pod templates.
    names: BTreeSet<Str>,
    configurations: Vec<FoundConfiguration>,
    openshift_profile: Option<String>,
    /// Set if kube-scheduler runs with `--config`.
    configuration_flag: Option<UnreadConfiguration>,
    /// The versions and the nodes' label keys, which tenants cannot set. Empty unless the input has the API server's
    /// version and a node.
    distribution: BTreeSet<String>,
    /// Whether it is a saved sandbox, whose scheduler can have rules.
    is_sandbox: bool,
}

impl ClusterSchedulers {
    /// Collects the scheduler names and configurations of manifests.
    pub fn of(loaded: &Loaded) -> Self {
        let templates = loaded.controller_objects.iter().filter_map(|object| match object {
            ControllerObject::Workload(workload) => Some(&workload.template().spec),
            ControllerObject::NodeGroup(_) => None,
        });
        let mut names = Self::of_objects(&loaded.objects).names;
        names.extend(templates.map(|spec| spec.scheduler_name.clone()));
        Self {
            names,
            configurations: loaded.scheduler_configurations.clone(),
            openshift_profile: loaded.openshift_profile.clone(),
            configuration_flag: loaded.schedulers.iter().filter(|it| it.is_kube_scheduler()).find_map(|it| {
                Some(UnreadConfiguration { pod: it.pod.clone(), path: it.flags.get("config")?.clone() })
            }),
            distribution: distribution(loaded),
            is_sandbox: loaded.dumps.iter().any(|dump| dump.sandbox.is_some()),
        }
    }

    /// Returns whether the cluster may run the scheduler that `preset` describes. A pod's `schedulerName` alone does
    /// not show that, because any tenant can set it.
    fn may_run(&self, preset: Preset) -> bool {
        let has_mark = |text: &String| preset.distribution_marks().iter().any(|mark| text.contains(mark));
        self.distribution.is_empty() || self.distribution.iter().any(has_mark)
    }

    /// Collects the scheduler names of the pods among `objects`.
    pub fn of_objects(objects: &[Object]) -> Self {
        Self::named(objects.iter().filter_map(|object| match object {
            Object::Pod(pod) => Some(pod.spec.scheduler_name.clone()),
            _ => None,
        }))
    }

    /// Collects the scheduler names for which a recorded session had profiles.
    pub fn recorded<R: BufRead>(open: Open<'_, R>) -> Result<Self, ReplayError> {
        let config = BranchReader::open(open)?.header().configuration(&|_| true)?;
        Ok(Self::named(config.profiles.into_iter().map(|profile| profile.scheduler_name)))
    }

    /// Iterates over the scheduler names.
    pub fn names(&self) -> impl Iterator<Item = &Str> {
        self.names.iter()
    }

    /// Adds scheduler names that are in use.
    pub fn with_names(mut self, names: impl IntoIterator<Item = Str>) -> Self {
        self.names.extend(names);
        self
    }

    /// Describes a cluster of which only the scheduler names are known.
    pub fn named(names: impl IntoIterator<Item = Str>) -> Self {
        Self { names: names.into_iter().collect(), ..Self::default() }
    }
}

fn distribution(loaded: &Loaded) -> BTreeSet<String> {
    let Inventory { server_version: Some(version), kubelet_versions, .. } = &loaded.inventory else {
        return BTreeSet::new();
    };
    let nodes = loaded.objects.iter().filter(|object| matches!(object, Object::Node(_)));
    let keys: BTreeSet<&str> =
        nodes.flat_map(|node| node.metadata().labels.keys()).map(|key| &**key).collect();
    if keys.is_empty() {
        return BTreeSet::new();
    }
    keys.into_iter().map(str::to_owned).chain(kubelet_versions.iter().chain([version]).cloned()).collect()
}

/// A configuration that the command line selects, before it is adapted to a cluster.
#[derive(Debug)]
pub(crate) struct ConfigSelection {
    /// The configuration.
    pub config: SchedulerConfig,
    /// The version that the configuration is validated for.
    pub version: SelectedVersion,
    /// Where the configuration comes from.
    pub origin: ConfigurationSource,
    /// The file that the configuration was imported from.
    source: Option<Source>,
    /// Whether nothing was selected, so that the cluster's own configuration may be used.
    pub is_default: bool,
    /// Whether kube-scheduler would run the source as it is.
    is_verbatim: bool,
    flags: ProfileArgs,
    notes: Vec<String>,
    omitted_plugins: Vec<String>,
    omitted_extenders: Vec<String>,
    reach: BTreeMap<String, Reach>,
}

/// The configuration with which a cluster is analyzed.
#[derive(Debug)]
pub(crate) struct ResolvedConfig {
    /// The configuration.
    pub config: SchedulerConfig,
    /// The version that it is validated for.
    pub version: SelectedVersion,
    /// Where it comes from.
    pub origin: ConfigurationSource,
    /// The file or ConfigMap that it was imported from.
    pub source: Option<Source>,
    /// Notices about where it comes from and about its settings.
    pub notes: Vec<String>,
    /// Whether it is exactly what the user configured, so that it may schedule a cluster's pods.
    pub is_verbatim: bool,
}

impl ResolvedConfig {
    /// Prints the notes, and what `inventory` records as approximated or omitted.
    pub fn print(&self, inventory: &Inventory) {
        self.notes.iter().map(String::as_str).for_each(print_notice);
        print_input_warnings(inventory);
    }
}

impl ConfigSelection {
    /// Selects a configuration that has been parsed.
    pub fn new(config: SchedulerConfig, version: SelectedVersion, flags: &ProfileArgs) -> Self {
        Self {
            reach: reach_of_extenders(&config).collect(),
            config,
            version,
            origin: ConfigurationSource::Default,
            source: None,
            is_default: false,
            is_verbatim: !flags.is_set(),
            flags: flags.clone(),
            notes: Vec::new(),
            omitted_plugins: Vec::new(),
            omitted_extenders: Vec::new(),
        }
    }

    /// Selects the configuration that was imported from `source`.
    pub fn imported(
        imported: ImportedConfig,
        source: &Source,
        version: SelectedVersion,
        flags: &ProfileArgs,
    ) -> Self {
        Self {
            origin: ConfigurationSource::File(source.name.clone()),
            source: Some(source.clone()),
            is_verbatim: !flags.is_set() && !imported.is_embedded && imported.notes.is_empty(),
            notes: imported.notes.iter().map(|note| format!("{}: {note}", source.name)).collect(),
            omitted_plugins: imported.omitted_plugins,
            reach: reach_of_extenders(&imported.config).chain(imported.reach).collect(),
            ..Self::new(imported.config, version, flags)
        }
    }

    /// Removes the extenders even with `--allow-extenders`. This is for a configuration that the user has not named,
    /// and for a recording, because an extender would respond based on the cluster's current state.
    pub fn without_extenders(mut self) -> Self {
        self.omitted_extenders = self.config.omit_extenders();
        if self.flags.allow_extenders && !self.omitted_extenders.is_empty() {
            self.notes.push(ALLOW_EXTENDERS_UNUSED.to_owned());
        }
        self
    }

    /// Returns the feature gates.
    pub const fn gates(&self) -> &FeatureGates {
        &self.config.gates
    }

    /// Adapts the configuration to a cluster, and records in `inventory` what is approximated or omitted.
    pub fn resolve(
        mut self,
        cluster: &ClusterSchedulers,
        inventory: &mut Inventory,
        program: &Program,
    ) -> anyhow::Result<ResolvedConfig> {
        inventory.version = Some(self.version);
        let catalog = program.registry.catalog(self.gates());
        if self.is_default {
            self.use_cluster_configuration(cluster, inventory.is_snapshot, &catalog, program)?;
            if self.origin == ConfigurationSource::Default {
                inventory.omissions.unread_configuration.clone_from(&cluster.configuration_flag);
            }
        }

        if let Some(preset) = self.flags.preset {
            self.origin = ConfigurationSource::Preset(preset.as_str());
            self.substitute(DEFAULT_SCHEDULER_NAME, preset.as_str(), &catalog, inventory)
                .with_context(|| format!("--preset {preset}"))?;
        }
        self.share_only_profile(&catalog)?;
        for (scheduler, profile) in self.flags.substitutes.clone() {
            self.substitute(&scheduler, &profile, &catalog, inventory)
                .with_context(|| format!("--scheduler-profile {scheduler}={profile}"))?;
        }

        for (scheduler, preset) in Preset::SCHEDULER_NAMES {
            if !cluster.names.contains(scheduler) || self.config.profile(scheduler).is_some() {
                continue;
            }
            if !cluster.may_run(preset) {
                self.notes.push(format!(
                    "the preset {preset} is not used for the scheduler name {scheduler}, because the cluster is of \
                     another distribution"
                ));
            } else if let Err(error) = self.substitute(scheduler, preset.as_str(), &catalog, inventory) {
                self.notes.push(format!("the preset {preset} is not used: {error}"));
            }
        }

        let Self {
            mut config,
            version,
            origin,
            source,
            mut notes,
            is_verbatim,
            flags,
            omitted_plugins,
            omitted_extenders,
            reach,
            ..
        } = self;
        inventory.omissions.reach.extend(reach);
        for (all, new) in [
            (&mut inventory.omitted_plugins, omitted_plugins),
            (&mut inventory.omitted_extenders, omitted_extenders),
        ] {
            all.extend(new);
            all.sort();
            all.dedup();
        }

        config.drop_unavailable_plugins(&|name| program.registry.contains(name));
        inventory.ignored.extend(ignored_settings(&config.warnings));
        notes.extend(configuration_notes(&config, &flags));
        Ok(ResolvedConfig { config, version, origin, source, notes, is_verbatim })
    }

    /// Uses the only profile for the compared scheduler names too, apart from those that identify a preset.
    fn share_only_profile(&mut self, catalog: &PluginCatalog) -> anyhow::Result<()> {
        let [only] = &self.config.profiles[..] else { return Ok(()) };
        let own = only.scheduler_name.clone();
        let Some(profile) = self.config.resolve_profile(&own) else { return Ok(()) };

        for name in &self.flags.compared_names {
            if *name != own && Preset::for_scheduler_name(name).is_none() {
                self.config.set_profile(name, profile.clone(), catalog)?;
            }
        }
        Ok(())
    }

    /// Evaluates the pods of `scheduler` with the profile or preset named `profile`.
    fn substitute(
        &mut self,
        scheduler: &str,
        profile: &str,
        catalog: &PluginCatalog,
        inventory: &mut Inventory,
    ) -> anyhow::Result<()> {
        // In a comparison, the default profile would pass for that of the file.
        let is_foreign = !self.flags.compared_names.is_empty()
            && profile == DEFAULT_SCHEDULER_NAME
            && self.config.profile(profile).is_none();
        if is_foreign {
            let names: Vec<&str> =
                self.config.profiles.iter().map(|profile| &*profile.scheduler_name).collect();
            bail!("a compared file has no profile {profile}; use one of its own: {}", names.join(", "));
        }

        let found = self.config.resolve_profile(profile).ok_or_else(|| {
            let profiles = self.config.profiles.iter().map(|profile| &*profile.scheduler_name);
            let names: Vec<&str> = profiles.chain(Preset::ALL.map(Preset::as_str)).collect();
            anyhow!("{profile:?} is neither a profile nor a preset; use one of: {}", names.join(", "))
        })?;

        // A profile of the configuration takes precedence over a preset of the same name.
        let is_profile = self.config.profile(profile).is_some();
        let preset = if is_profile { None } else { profile.parse::<Preset>().ok() };
        self.config.set_profile(scheduler, found, catalog)?;
        self.is_verbatim = false;

        // A preset describes a distribution's own scheduler. Under any other name it is only a stand-in.
        let is_own = |preset| {
            scheduler == DEFAULT_SCHEDULER_NAME || Preset::for_scheduler_name(scheduler) == Some(preset)
        };
        let approximation = match preset {
            Some(preset) if is_own(preset) => {
                preset.is_approximate().then(|| Approximation::Preset(profile.into()))
            }
            _ => (scheduler != profile).then(|| Approximation::Substitute(profile.into())),
        };
        if let Some(approximation) = approximation {
            inventory.approximations.insert(Str::from(scheduler), approximation);
        }
        Ok(())
    }

    /// Uses the configurations in the input that are evidently the cluster's.
    fn use_cluster_configuration(
        &mut self,
        cluster: &ClusterSchedulers,
        is_snapshot: bool,
        catalog: &PluginCatalog,
        program: &Program,
    ) -> anyhow::Result<()> {
        let candidates = self.read_candidates(cluster, is_snapshot, program);
        if let Some((source, imported)) = self.only_candidate(&candidates, DEFAULT_SCHEDULER_NAME) {
            let mut own =
                Self::imported(imported.clone(), source, self.version, &self.flags).without_extenders();
            own.notes.insert(0, format!("using the cluster's scheduler configuration from {}", source.name));
            own.notes.append(&mut self.notes);
            own.origin = ConfigurationSource::Cluster(source.name.clone());
            own.is_verbatim = false;
            *self = own;
        } else if let Some(profile) = &cluster.openshift_profile {
            if let Some(preset) = Preset::for_openshift_profile(profile) {
                self.config.set_profile(DEFAULT_SCHEDULER_NAME, preset.profile(), catalog)?;
                self.is_verbatim = false;
                self.origin = ConfigurationSource::Preset(preset.as_str());
                self.notes.push(format!("using the preset {preset}, as in the cluster's Scheduler object"));
            } else {
                self.notes
                    .push(format!("OpenShift's profile {profile:?} is unknown; using the default profile"));
            }
        }

        for name in &cluster.names {
            if self.config.profile(name).is_some() {
                continue;
            }
            let Some((source, imported)) = self.only_candidate(&candidates, name) else { continue };
            let source = &source.name;
            let Some(mut profile) = imported.config.profile(name).cloned() else { continue };

            // Plugins and extenders are usually the very reason for a second scheduler.
            if !imported.omitted_plugins.is_empty() || !imported.config.extenders.is_empty() {
                self.notes.push(format!(
                    "{source}: not used for the scheduler {name:?}, because it has out-of-tree plugins or extenders"
                ));
                continue;
            }

            profile.percentage_of_nodes_to_score.get_or_insert(imported.config.percentage_of_nodes_to_score);
            // An armed session must not take over the pods of that scheduler.
            self.is_verbatim = false;
            self.notes.push(match self.config.set_profile(name, profile, catalog) {
                Ok(()) => format!("using the profile {name:?} from {source}"),
                Err(error) => format!("{source}: not used: {error}"),
            });
        }

        Ok(())
    }

    /// Reads the configurations that are stored in the cluster, each with its source.
    fn read_candidates<'a>(
        &mut self,
        cluster: &'a ClusterSchedulers,
        is_snapshot: bool,
        program: &Program,
    ) -> Vec<(&'a Source, ImportedConfig)> {
        // OpenShift stores the configuration as `config`, and earlier revisions as `config-N`.
        let is_revision = |found: &&FoundConfiguration| {
            let key = found.config_map.as_ref();
            key.is_some_and(|key| &*key.namespace == OPENSHIFT_NAMESPACE && key.name.starts_with("config-"))
        };

        let current: Vec<_> = cluster.configurations.iter().filter(|found| !is_revision(found)).collect();
        if current.len() > MAX_FOUND {
            let n = current.len();
            self.notes.push(format!("the input has {n} scheduler configurations; select one with --config"));
            return Vec::new();
        }

        let mut candidates = Vec::new();
        for FoundConfiguration { source, config_map } in current {
            let name = source.name.as_str();
            // A file next to a dump, or a manifest that may never have been applied, proves nothing.
            if config_map.is_none() || !is_snapshot {
                self.notes.push(format!(
                    "{name}: this scheduler configuration is not used; select it with --config"
                ));
                continue;
            }

            let unknown =
                if cluster.is_sandbox { UnknownPlugins::Omit } else { UnknownPlugins::OmitWithRules };
            match import(source, self.gates(), unknown, program) {
                Ok(imported)
                    if config_map.as_ref().is_some_and(|it| &*it.namespace == OWN_NAME)
                        && !imported
                            .config
                            .profiles
                            .iter()
                            .all(|it| it.scheduler_name.starts_with(OWN_NAME)) =>
                {
                    self.notes.push(format!(
"{name}: not used, because not all of its scheduler names start with {OWN_NAME}; select it with --config"
));
                }
                Ok(imported) => candidates.push((source, imported)),
                Err(error) => {
                    self.notes.push(format!("an invalid scheduler configuration is not used: {error}"))
                }
            }
        }

        candidates
    }

    /// Returns the candidate that has a profile for `scheduler`, unless different ones do.
    fn only_candidate<'a>(
        &mut self,
        candidates: &'a [(&'a Source, ImportedConfig)],
        scheduler: &str,
    ) -> Option<&'a (&'a Source, ImportedConfig)> {
        let mut matching =
            candidates.iter().filter(|(_, imported)| imported.config.profile(scheduler).is_some());
        let first = matching.next()?;

        let differs = |(_, other): &&(&Source, ImportedConfig)| {
            other.config.document != first.1.config.document
                || other.omitted_plugins != first.1.omitted_plugins
        };
        let Some(second) = matching.find(differs) else { return Some(first) };

        self.notes.push(format!(
            "both {} and {} configure the scheduler {scheduler:?}, so neither is used; select one with --config",
            first.0.name, second.0.name
        ));
        None
    }
}

/// Reads a configuration, or a manifest that contains one.
pub(crate) fn import(
    source: &Source,
    gates: &FeatureGates,
    unknown: UnknownPlugins,
    program: &Program,
) -> Result<ImportedConfig, ImportError> {
    let catalog = program.registry.catalog(gates);
    let options = ConfigReadOptions { source: &source.name, gates, catalog: &catalog };
    ImportedConfig::read(&source.text, options, unknown)
}

/// Returns the pods that each extender of a configuration can reject, by its URL.
fn reach_of_extenders(config: &SchedulerConfig) -> impl Iterator<Item = (String, Reach)> {
    let urls = config.extender_urls();
    let reaches = config.extenders.iter().map(|extender| Reach {
        only_ranks: [&extender.filter_verb, &extender.preempt_verb, &extender.bind_verb]
            .iter()
            .all(|it| it.is_empty()),
        resources: extender.managed_resources.iter().map(|it| Str::from(it.name.as_str())).collect(),
        ..Reach::default()
    });

    // Extenders that share a URL get no entry, so they can reject any pod.
    urls.clone()
        .into_iter()
        .zip(reaches)
        .filter(move |(url, _)| urls.iter().filter(|it| *it == url).count() == 1)
}

/// Returns the warnings of a configuration, without the lines that they quote.
fn ignored_settings(warnings: &Diagnostics) -> impl Iterator<Item = IgnoredInput> {
    warnings.list.iter().map(|warning| {
        let source = warnings.source.clone();
        let text = Diagnostics { source: source.clone(), are_warnings: false, list: vec![warning.clone()] }
            .to_string();
        let message = text.lines().next().unwrap_or_default().to_owned();
        IgnoredInput { part: InputPart::Setting, source, message }
    })
}

/// Returns the notices about the settings of a configuration.
fn configuration_notes(configuration: &SchedulerConfig, flags: &ProfileArgs) -> Vec<String> {
    let mut notes = Vec::new();
    if !configuration.left_out.is_empty() {
        let plugins = configuration.left_out.join(", ");
        notes.push(format!("omitted from all profiles because they are not implemented yet: {plugins}"));
    }
    if !configuration.extenders.is_empty() {
        let urls = configuration.extender_urls().join(", ");
        notes.push(if flags.allow_extenders {
            format!("--allow-extenders: pods and nodes can be sent to {urls}")
        } else {
            format!("only an armed scheduler calls {urls}, unless you pass --allow-extenders")
        });
    }
    notes
}
