//! The components and settings that a live session is started with.

use std::sync::Arc;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::watch;

use schedscope_api::{Kind, Str};
use schedscope_cluster::connect::Target;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::leader_election::LeaseName;
use schedscope_cluster::leadership::Leadership;
use schedscope_cluster::lease::{ElectionOptions, Watchdog};
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_scheduler::transport::ExtenderTransport;

use crate::flight::FlightRecorder;

/// A callback that inspects the engine between two steps.
pub type Inspection = Box<dyn FnOnce(&Engine) + Send>;

/// The hooks through which a headless session is monitored.
#[derive(Debug)]
pub struct HeadlessHooks {
    /// The metrics registry in which API requests are counted.
    pub registry: Arc<Registry>,
    /// Incoming inspection requests.
    pub inspections: UnboundedReceiver<Inspection>,
    /// Receives every change of leadership.
    pub leadership: watch::Sender<Leadership>,
    /// The health check, which is updated at every step of the election.
    pub watchdog: Arc<Watchdog>,
}

/// The components and settings of a live session.
#[derive(Debug)]
pub struct LiveSetup {
    /// The scheduler.
    pub engine: Engine,
    /// The kinds that are watched.
    pub kinds: Vec<Kind>,
    /// The namespace in which the kinds that are forbidden cluster-wide are watched.
    pub fallback_namespace: Option<Str>,
    /// The description of the cluster, for display.
    pub target: Target,
    /// The API rate limit, in requests per second.
    pub qps: f64,
    /// The burst size of the rate limit.
    pub burst: u32,
    /// The host name, for Events.
    pub host: String,
    /// The transport for extender calls.
    pub transport: Arc<dyn ExtenderTransport>,
    /// Whether the session starts running rather than paused.
    pub is_running: bool,
    /// The leader election settings. `None` if the user guarantees that no other instance writes.
    pub election: Option<(LeaseName, ElectionOptions)>,
    /// The flight recorder, which was created for `engine`. `None` if no history is kept.
    pub flight: Option<FlightRecorder>,
    /// Whether a console shows the session from its start.
    pub has_console: bool,
    /// Whether to arm the session at startup.
    pub is_armed: bool,
    /// The settings for arming and auditing.
    pub operator: OperatorSettings,
    /// Set for a headless session, which publishes views only while a client is attached.
    pub headless: Option<HeadlessHooks>,
}
