//! Scheduler options and how they are derived from a configuration.

use std::sync::Arc;

use super::tasks::TaskMode;
use crate::config::v1::KubeSchedulerConfiguration;
use crate::config::{FeatureGates, Gate, SchedulerConfig};
use crate::framework::extender::Extender;
use crate::framework::{Evaluation, TieBreak};
use crate::queue::QueueOptions;

/// The default `parallelism`.
const PARALLELISM: usize = 16;

/// The options for creating a scheduler.
#[derive(Clone, Debug)]
pub struct SchedulerOptions {
    /// The seed of the random number generator.
    pub seed: u64,
    /// `percentageOfNodesToScore` of profiles that set none; 0 means adaptive.
    pub percentage_of_nodes_to_score: i32,
    /// The queue settings.
    pub queue: QueueOptions,
    /// The extenders, ignorable ones last.
    pub extenders: Vec<Extender>,
    /// Whether the node ranking of one cycle may be reused for the next pod (`OpportunisticBatching`).
    pub is_batching: bool,
    /// Whether the pods of a group are scheduled together when the GenericWorkload gate is enabled. If
    /// `false`, each pod is scheduled individually, which shows the plugins' results for a single pod.
    pub is_grouping: bool,
    /// The feature gates for the core's own behavior. Plugins receive the gates when they are built.
    pub gates: FeatureGates,
    /// How ties are broken.
    pub tie_break: TieBreak,
    /// Maximum number of preemption victims that are evicted concurrently, and of a pod's PreBind plugins
    /// that run in parallel (`parallelism`).
    pub parallelism: usize,
    /// When background tasks, such as binding cycles, advance.
    pub task_mode: TaskMode,
    /// How Filter and Score are called. Does not affect any decision.
    pub evaluation: Evaluation,
    /// Whether cycles are traced. Does not affect any decision.
    pub is_tracing: bool,
    /// The configuration that the options and profiles come from, unless it is the default. Does not affect any
    /// decision.
    pub configuration: Option<Arc<KubeSchedulerConfiguration>>,
}

impl Default for SchedulerOptions {
    fn default() -> Self {
        Self {
            seed: 1,
            percentage_of_nodes_to_score: 0,
            queue: QueueOptions::default(),
            extenders: Vec::new(),
            is_batching: true,
            is_grouping: true,
            gates: FeatureGates::default(),
            tie_break: TieBreak::Random,
            parallelism: PARALLELISM,
            task_mode: TaskMode::AtOnce,
            evaluation: Evaluation::Batch,
            is_tracing: true,
            configuration: None,
        }
    }
}

impl SchedulerOptions {
    /// Applies all settings from `config` except its profiles.
    #[must_use]
    pub fn configured(self, config: &SchedulerConfig) -> Self {
        Self {
            percentage_of_nodes_to_score: config.percentage_of_nodes_to_score,
            queue: QueueOptions {
                pod_initial_backoff: config.pod_initial_backoff,
                pod_max_backoff: config.pod_max_backoff,
                pop_from_backoff_q: config.gates.is_enabled(Gate::SchedulerPopFromBackoffQ),
                ..self.queue
            },
            extenders: Extender::all_from_config(&config.extenders),
            parallelism: usize::try_from(config.parallelism).unwrap_or(1),
            is_batching: config.gates.is_enabled(Gate::OpportunisticBatching),
            gates: config.gates,
            configuration: Some(Arc::new(config.document.clone())),
            ..self
        }
    }
}
