//! Reads the configuration that the command line names, and validates it once the cluster's version is known.

use std::path::Path;

use anyhow::anyhow;
use schedscope_analysis::provenance::ConfigurationSource;
use schedscope_api::dump::DumpMetadata;
use schedscope_api::inventory::{Inventory, UnusedSetting};
use schedscope_api::manifest::Source;
use schedscope_api::{ClusterVersion, SelectedVersion, VersionSource};
use schedscope_files::BaseDirectory;
use schedscope_input::InputError;
use schedscope_sandbox::sample;
use schedscope_scheduler::config::{FeatureGates, PortedGates, Release, UnknownPlugins};

use crate::cli::configuration::config_file::{self, ConfigError};
use crate::cli::configuration::embedded_config::confine_tls_files;
use crate::cli::configuration::profiles::{ConfigSelection, ProfileArgs, import};
use crate::cli::flags::GateArgs;
use crate::cli::program::Program;

/// The text of a configuration, and how it is to be read.
#[derive(Clone, Debug)]
pub(crate) enum ConfigText {
    /// The program's default configuration.
    Default,
    /// A configuration, or a manifest that contains one, in this directory.
    File(Source, BaseDirectory),
    /// A configuration that is read exactly as kube-scheduler does.
    Strict(Source),
    /// A configuration that is embedded in a scenario in this directory.
    Embedded(Source, BaseDirectory),
}

impl ConfigText {
    /// Reads the file of `--config`, if there is one.
    pub fn read(file: Option<&Path>) -> Result<Self, InputError> {
        let Some(file) = file else { return Ok(Self::Default) };
        Ok(Self::File(schedscope_input::read_file(file)?, BaseDirectory::containing(file)))
    }
}

/// A configuration and feature gates that are not yet validated, because that depends on the release.
#[derive(Clone, Debug)]
pub(crate) struct ConfigRequest {
    pub text: ConfigText,
    pub gates: GateArgs,
    /// Whether to add the gates that the sample cluster requires.
    pub has_sample: bool,
    pub profiles: ProfileArgs,
}

impl ConfigRequest {
    /// Creates the request for a cluster other than the sample.
    pub fn new(text: ConfigText, gates: &GateArgs, profiles: &ProfileArgs) -> Self {
        Self { text, gates: gates.clone(), has_sample: false, profiles: profiles.clone() }
    }

    /// Reads the configuration of a scheduler that writes to a cluster. Nothing is adapted to the cluster.
    pub fn strict(file: Option<&Path>, gates: &GateArgs) -> Result<Self, InputError> {
        let text = file
            .map(schedscope_input::read_file)
            .transpose()?
            .map_or(ConfigText::Default, ConfigText::Strict);
        Ok(Self::new(text, gates, &ProfileArgs::default()))
    }

    /// Adds the feature gates of a saved sandbox. The flags take precedence, and another version may lack those gates.
    pub fn with_gates_of(&self, dumps: &[DumpMetadata]) -> Self {
        let mut request = self.clone();
        if self.gates.kubernetes_version.is_none() {
            let lists = dumps
                .iter()
                .flat_map(|dump| &dump.sandbox)
                .map(|it| it.feature_gates.as_str())
                .chain([self.gates.list.as_str()]);
            request.gates.list = lists.filter(|list| !list.is_empty()).collect::<Vec<_>>().join(",");
        }
        request
    }

    /// Validates the request for the release of `--kubernetes-version`, or else for the one that was detected.
    pub fn select(
        &self,
        detected: Option<ClusterVersion>,
        program: &Program,
    ) -> anyhow::Result<ConfigSelection> {
        let version = self.gates.select(detected);
        self.parse(version, program).map_err(|error| {
            let is_detected = !matches!(version.cluster.source, VersionSource::Flag | VersionSource::Default);
            if !is_detected || self.select_any(program).is_err() {
                return error;
            }
            anyhow!("{error:#}\nThe cluster has Kubernetes {version}. To select another version, use --kubernetes-version")
        })
    }

    /// Like [`Self::select`], for a simulation. It runs without the gates that cannot be reproduced, which the
    /// inventory records.
    pub fn select_supported(
        &self,
        inventory: &mut Inventory,
        program: &Program,
    ) -> anyhow::Result<ConfigSelection> {
        let selection = self.select(inventory.detected_version(), program)?;
        let Err(unsupported) = selection.gates().check_supported() else { return Ok(selection) };
        inventory.unused_settings.insert(UnusedSetting::UnsupportedGates(unsupported.requested()));
        let list = format!("{},{}", self.gates.list, unsupported.supported());
        let gates =
            GateArgs { list: PortedGates::new(unsupported.release, &list).gates.to_list(), ..self.gates };
        Self { gates, ..self.clone() }.select(inventory.detected_version(), program)
    }

    /// Validates the request before the cluster's version is known. Fails only if no release accepts it.
    pub fn select_any(&self, program: &Program) -> anyhow::Result<ConfigSelection> {
        self.parse(self.gates.select(None), program).or_else(|error| {
            let assume = |release: Release| ClusterVersion {
                version: release.version(),
                source: VersionSource::Default,
            };
            let mut others = Release::all().rev().map(|release| self.gates.select(Some(assume(release))));
            others.find_map(|version| self.parse(version, program).ok()).ok_or(error)
        })
    }

    fn parse(&self, version: SelectedVersion, program: &Program) -> anyhow::Result<ConfigSelection> {
        let release = version.into();
        let list = &self.gates.list;
        let list = if self.has_sample { sample::feature_gates(list, release) } else { list.clone() };
        let gates = FeatureGates::parse_for(release, &list).map_err(ConfigError::Gates)?;

        let flags = &self.profiles;
        let select = |config| ConfigSelection::new(config, version, flags);
        let select_file = |config, source: &Source| {
            let mut selection = select(config);
            selection.origin = ConfigurationSource::File(source.name.clone());
            selection
        };

        Ok(match &self.text {
            ConfigText::Default => {
                let mut selection = select(config_file::default(&gates, program)?);
                if program.configuration.is_some() {
                    selection.origin = ConfigurationSource::Program;
                }
                selection.is_default = program.configuration.is_none() && flags.preset.is_none();
                selection
            }
            ConfigText::File(source, directory) => {
                let omits = flags.ignore_unknown_plugins;
                let unknown = if omits { UnknownPlugins::Omit } else { UnknownPlugins::Reject };
                let imported = import(source, &gates, unknown, program)?;
                config_file::check_profiles(&imported.config, &source.name, program)?;

                let is_embedded = imported.is_embedded;
                let mut selection = ConfigSelection::imported(imported, source, version, flags);
                if is_embedded && flags.allow_extenders {
                    // The user named a manifest, and may not have seen the extenders in it.
                    confine_tls_files(&mut selection.config, &source.name, directory)?;
                }
                selection
            }
            ConfigText::Strict(source) => select_file(config_file::parse(source, &gates, program)?, source),
            ConfigText::Embedded(source, directory) => {
                let config = config_file::parse(source, &gates, program)
                    .map_err(|errors| anyhow!("{errors}\n(use --config to specify another configuration)"))?;
                let mut selection = select_file(config, source);
                if flags.allow_extenders {
                    confine_tls_files(&mut selection.config, &source.name, directory)?;
                }
                selection
            }
        })
    }
}
