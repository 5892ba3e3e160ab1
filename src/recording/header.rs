//! The header of a recording: the settings needed to rebuild a scheduler that makes the same decisions.

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use schedscope_api::inventory::Inventory;
use schedscope_api::{
    ClusterVersion, Duration, KubernetesVersion, Object, ObjectStore, SelectedVersion, Time, VersionSource,
};
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, Release, SchedulerConfig};
use schedscope_scheduler::framework::extender::Extender;
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::tasks::TaskMode;
use schedscope_scheduler::{QueueOptions, Scheduler, SchedulerOptions, TieBreak};

use crate::inventory::RecordedInventory;

/// The version of the format that is written and read.
pub const FORMAT_VERSION: u64 = 7;
/// The oldest format version that can be read.
pub(crate) const OLDEST_FORMAT_VERSION: u64 = 1;
/// The version of the component digests. Digests of a different version are not compared.
pub const DIGEST_VERSION: u64 = 1;
/// The prefix of the first line of every recording.
pub const MAGIC: &str = r#"{"schedscope":"recording","format":"#;

/// An error from building a scheduler from a header, or a header from a scheduler's configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeaderError {
    /// This build cannot reproduce the recorded release.
    #[error(
        "it was recorded for Kubernetes {0:?}, which this binary does not support: use the binary that recorded it"
    )]
    Release(String),
    /// A feature gate is unknown to this build or cannot have the recorded value.
    #[error("feature gates: {0}")]
    Gates(String),
    /// This build cannot read the configuration.
    #[error("configuration: {0}")]
    Configuration(String),
    /// The recording uses custom plugins that this build does not include.
    #[error("it was recorded with {}, which this binary does not include: use the binary that recorded it", plugins_text(.0))]
    MissingPlugins(Vec<String>),
    /// The profiles cannot be built.
    #[error("profiles: {0}")]
    Profiles(String),
    /// The configuration changes in a serialization round trip.
    #[error("the configuration cannot be serialized without loss")]
    RoundTripMismatch,
}

/// The first line of a recording.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Header {
    /// The format version of the file that was read. A header is always written with [`FORMAT_VERSION`].
    #[serde(skip_serializing)]
    pub format: u64,
    /// The version of the program that wrote the recording.
    pub app: String,
    /// The Kubernetes release that the scheduler follows, such as `v1.35.12`. See [`Header::release`].
    pub kubernetes: String,
    /// The version of the cluster, if it is not supported and `kubernetes` is only the nearest release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_version: Option<String>,
    /// The version of the component digests.
    pub digest_version: u64,
    /// The start time of the recording. No input is earlier.
    #[serde(with = "time_text")]
    pub start: Time,
    /// The source of the session, such as the name of the first file.
    pub source: String,
    /// Whether names are pseudonyms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub redacted: bool,
    /// Whether the scheduler starts in an [observed period](schedscope_scheduler::observed_periods), as that of every
    /// session on a real cluster does. Inputs and snapshots have the later periods.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub observed: bool,
    /// What the objects cover, unless they are the whole cluster. See [`Header::inventory`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coverage: Option<RecordedInventory>,
    /// The seed of the random number generator.
    pub seed: u64,
    /// How ties between the highest-scoring nodes are broken: `random` or `byName`.
    pub tie_break: String,
    /// When background tasks, such as binding cycles, advance: `atOnce` or `onCommand`. See [`TaskMode`].
    pub turns: String,
    /// Maximum number of preemption victims that are evicted concurrently.
    pub parallelism: usize,
    /// Whether the node ranking of one cycle may be reused for the next pod.
    pub batching: bool,
    /// Whether the pods of a group are scheduled together, if the feature gate is enabled.
    pub grouping: bool,
    /// See [`SchedulerOptions::percentage_of_nodes_to_score`].
    pub percentage_of_nodes_to_score: i32,
    /// The queue settings.
    pub queue: QueueHeader,
    /// The feature gates that differ from the defaults of the Kubernetes release.
    pub gates: IndexMap<String, bool>,
    /// The kube-scheduler plugins that were configured but missing from the recording program.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// The `KubeSchedulerConfiguration`, all defaults filled in, without certificates and keys.
    pub configuration: Value,
}

/// The queue settings, with durations in nanoseconds. See [`QueueOptions`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "the fields are those of `QueueOptions`")]
pub struct QueueHeader {
    pub pod_initial_backoff: u64,
    pub pod_max_backoff: u64,
    pub pod_max_in_unschedulable_pods_duration: u64,
    pub pop_from_backoff_q: bool,
}

impl Header {
    /// Creates the header for a scheduler with this configuration and these options.
    ///
    /// # Errors
    /// Returns an error if the configuration does not survive a serialization round trip.
    pub fn new(
        config: &SchedulerConfig,
        options: &SchedulerOptions,
        start: Time,
        source: &str,
    ) -> Result<Self, HeaderError> {
        let queue = &options.queue;
        let nanos = |duration: Duration| u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX);
        let header = Self {
            format: FORMAT_VERSION,
            app: env!("CARGO_PKG_VERSION").to_owned(),
            kubernetes: config.gates.release().to_string(),
            cluster_version: None,
            digest_version: DIGEST_VERSION,
            start,
            source: source.to_owned(),
            redacted: false,
            observed: false,
            coverage: None,
            seed: options.seed,
            tie_break: tie_break_text(options.tie_break).to_owned(),
            turns: task_mode_text(options.task_mode).to_owned(),
            parallelism: options.parallelism,
            batching: options.is_batching,
            grouping: options.is_grouping,
            percentage_of_nodes_to_score: options.percentage_of_nodes_to_score,
            queue: QueueHeader {
                pod_initial_backoff: nanos(queue.pod_initial_backoff),
                pod_max_backoff: nanos(queue.pod_max_backoff),
                pod_max_in_unschedulable_pods_duration: nanos(queue.pod_max_in_unschedulable_pods_duration),
                pop_from_backoff_q: queue.pop_from_backoff_q,
            },
            gates: config.gates.changed().map(|(gate, on)| (gate.to_string(), on)).collect(),
            left_out: config.left_out.clone(),
            configuration: without_connection_settings(config.document.to_document()),
        };

        let reloaded = header.configuration(&|_| true)?;
        if reloaded.profiles == config.profiles && reloaded.gates == config.gates {
            Ok(header)
        } else {
            Err(HeaderError::RoundTripMismatch)
        }
    }

    /// Stores the version of the cluster if it is not supported.
    #[must_use]
    pub fn with_version(self, selected: Option<SelectedVersion>) -> Self {
        let unsupported = selected.filter(|selected| !selected.is_supported());
        Self { cluster_version: unsupported.map(|selected| selected.cluster.version.to_string()), ..self }
    }

    /// Marks the recording as that of a session that starts by observing.
    #[must_use]
    pub fn as_observed(self) -> Self {
        Self { observed: true, ..self }
    }

    /// Stores the inventory of the input, such as which kinds it covers.
    #[must_use]
    pub fn with_coverage(self, inventory: &Inventory) -> Self {
        Self { coverage: RecordedInventory::of(inventory), ..self }
    }

    /// Returns the inventory of the recorded input, such as which kinds it covers.
    pub fn inventory(&self) -> Inventory {
        let inventory = match &self.coverage {
            Some(stored) => stored.to_inventory(self.observed),
            None if self.observed => Inventory::default().into_watched(),
            None => Inventory::default(),
        };
        Inventory { version: self.version(), ..inventory }
    }

    /// Returns the release.
    ///
    /// # Errors
    /// Returns an error if this build cannot reproduce exactly that release.
    pub fn release(&self) -> Result<Release, HeaderError> {
        let exact = |version: KubernetesVersion| {
            Some(Release::nearest(version)).filter(|release| release.version() == version)
        };
        self.kubernetes
            .parse()
            .ok()
            .and_then(exact)
            .ok_or_else(|| HeaderError::Release(self.kubernetes.clone()))
    }

    /// Returns the version of the recorded cluster, or `None` if this build lacks the recorded release.
    pub fn version(&self) -> Option<SelectedVersion> {
        let release = self.release().ok()?;
        let stored = self.cluster_version.as_ref().and_then(|version| version.parse().ok());
        let version =
            stored.filter(|version| Release::nearest(*version) == release).unwrap_or(release.version());
        Some(Release::select(Some(ClusterVersion { version, source: VersionSource::Recording })))
    }

    /// Parses the feature gates.
    ///
    /// # Errors
    /// Returns an error if the release or a gate is unknown to this build, or a gate cannot have the recorded value.
    pub fn feature_gates(&self) -> Result<FeatureGates, HeaderError> {
        let list: Vec<String> = self.gates.iter().map(|(gate, on)| format!("{gate}={on}")).collect();
        FeatureGates::parse_for(self.release()?, &list.join(","))
            .map_err(|error| HeaderError::Gates(error.to_string()))
    }

    /// Loads the configuration for the plugins that are available both now and at the time of recording.
    ///
    /// # Errors
    /// Returns an error if this build cannot read the gates or the configuration.
    pub fn configuration(&self, has_plugin: &dyn Fn(&str) -> bool) -> Result<SchedulerConfig, HeaderError> {
        let gates = self.feature_gates()?;
        let has_plugin = |name: &str| has_plugin(name) && self.left_out.iter().all(|omitted| omitted != name);
        let text = self.configuration.to_string();
        SchedulerConfig::load(&text, ConfigLoadOptions { gates: &gates, has_plugin: &has_plugin })
            .map_err(|diagnostics| HeaderError::Configuration(diagnostics.to_string()))
    }

    /// Returns the scheduler options.
    ///
    /// # Errors
    /// Returns an error if this build cannot read the gates or the configuration.
    pub fn options(&self) -> Result<SchedulerOptions, HeaderError> {
        let config = self.configuration(&|_| true)?;
        Ok(SchedulerOptions {
            seed: self.seed,
            percentage_of_nodes_to_score: self.percentage_of_nodes_to_score,
            queue: QueueOptions {
                pod_initial_backoff: Duration::from_nanos(self.queue.pod_initial_backoff),
                pod_max_backoff: Duration::from_nanos(self.queue.pod_max_backoff),
                pod_max_in_unschedulable_pods_duration: Duration::from_nanos(
                    self.queue.pod_max_in_unschedulable_pods_duration,
                ),
                pop_from_backoff_q: self.queue.pop_from_backoff_q,
                ..QueueOptions::default()
            },
            is_grouping: self.grouping,
            extenders: Extender::all_from_config(&config.extenders),
            is_batching: self.batching,
            gates: config.gates,
            tie_break: if self.tie_break == tie_break_text(TieBreak::ByName) {
                TieBreak::ByName
            } else {
                TieBreak::Random
            },
            parallelism: self.parallelism,
            task_mode: if self.turns == task_mode_text(TaskMode::OnCommand) {
                TaskMode::OnCommand
            } else {
                TaskMode::AtOnce
            },
            configuration: Some(config.document.into()),
            ..SchedulerOptions::default()
        })
    }

    /// Builds the scheduler in its state before the first input.
    ///
    /// # Errors
    /// Returns an error if a gate, a configuration field or a plugin is unknown to this build.
    pub fn scheduler(&self, registry: &Registry, is_tracing: bool) -> Result<Scheduler, HeaderError> {
        let profiles = |error: &dyn std::fmt::Display| HeaderError::Profiles(error.to_string());
        let config = self.configuration(&|name| registry.contains(name))?;

        let mut missing: Vec<String> = Vec::new();
        for profile in &config.profiles {
            let is_available =
                |name: &str| registry.contains(name) || profile.rule_names().any(|it| it == name);
            for name in profile.plugins.enabled_names() {
                if !is_available(name) && missing.iter().all(|other| other != name) {
                    missing.push(name.to_owned());
                }
            }
        }
        if !missing.is_empty() {
            return Err(HeaderError::MissingPlugins(missing));
        }

        let frameworks =
            build_profiles(&config.profiles, registry, &config.gates).map_err(|error| profiles(&error))?;
        let options = SchedulerOptions { is_tracing, ..self.options()? };
        let mut scheduler =
            Scheduler::new(frameworks.into_values().collect(), options).map_err(|error| profiles(&error))?;

        if self.observed {
            scheduler.handle(Time::ZERO, Input::Command(Command::Observe));
        }
        Ok(scheduler)
    }

    /// Builds a scheduler that has listed `objects` at the time `now`, and has run no cycle.
    ///
    /// # Errors
    /// See [`Self::scheduler`].
    pub fn scheduler_with(
        &self,
        registry: &Registry,
        objects: &ObjectStore,
        now: Time,
    ) -> Result<Scheduler, HeaderError> {
        let mut scheduler = self.scheduler(registry, false)?;
        let is_pending = |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned());
        let (mut pending, settled): (Vec<_>, Vec<_>) = objects.iter().partition(is_pending);
        pending.sort_by_key(|object| object.metadata().creation_timestamp);
        for object in settled.into_iter().chain(pending) {
            scheduler.handle(now, Input::Added(object));
        }
        while scheduler.poll_effect().is_some() {}
        Ok(scheduler)
    }

    /// Encodes the header line without its closing brace.
    pub(super) fn line(&self) -> Vec<u8> {
        let fields = serde_json::to_vec(self).unwrap_or_default();
        let mut line = format!("{MAGIC}{FORMAT_VERSION},").into_bytes();
        line.extend(fields.strip_prefix(b"{").and_then(|rest| rest.strip_suffix(b"}")).unwrap_or_default());
        line
    }
}

fn plugins_text(names: &[String]) -> String {
    match names {
        [name] => format!("the plugin {name}"),
        [first @ .., last] => format!("the plugins {} and {last}", first.join(", ")),
        [] => String::from("no plugin"),
    }
}

const fn tie_break_text(tie_break: TieBreak) -> &'static str {
    match tie_break {
        TieBreak::Random => "random",
        TieBreak::ByName => "byName",
    }
}

const fn task_mode_text(mode: TaskMode) -> &'static str {
    match mode {
        TaskMode::AtOnce => "atOnce",
        TaskMode::OnCommand => "onCommand",
    }
}

/// Removes the API server connection, leader election and extender TLS settings from a configuration. A
/// replay makes no network calls.
pub fn without_connection_settings(mut document: Value) -> Value {
    if let Value::Object(fields) = &mut document {
        fields.shift_remove("clientConnection");
        fields.shift_remove("leaderElection");
        let extenders = fields.get_mut("extenders").and_then(Value::as_array_mut);
        for extender in extenders.into_iter().flatten().filter_map(Value::as_object_mut) {
            extender.shift_remove("tlsConfig");
        }
    }
    document
}

/// Encodes times as strings of seconds with nine decimal places, because JSON tools may truncate large
/// numbers.
pub(super) mod time_text {
    use serde::{Deserialize, Deserializer, Serializer};

    use schedscope_api::Time;

    pub(crate) fn text(time: Time) -> String {
        format!("{time:?}")
    }

    /// Parses a time. Returns `None` if the text is malformed or out of range.
    pub(crate) fn parse(text: &str) -> Option<Time> {
        let (secs, nanos) = text.split_once('.')?;
        let is_number = |digits: &str| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number(secs) || !is_number(nanos) || nanos.len() != 9 {
            return None;
        }
        let secs: u64 = secs.parse().ok()?;
        secs.checked_mul(1_000_000_000)?.checked_add(nanos.parse().ok()?).map(Time::from_nanos)
    }

    pub(crate) fn serialize<S: Serializer>(time: &Time, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&text(*time))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        let found = String::deserialize(deserializer)?;
        parse(&found).ok_or_else(|| {
            serde::de::Error::custom(format_args!("{found:?} is not a time like 1767225600.000000000"))
        })
    }
}
