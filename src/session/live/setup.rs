//! The components and settings that a live session is started with.

use std::sync::Arc;

use kube::Client;

use schedscope_api::{Kind, Str};
use schedscope_cluster::connect::ConnectionInfo;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::extender::HttpTransport;
use schedscope_cluster::leader_election::LeaseName;
use schedscope_cluster::lease::{ElectionOptions, Watchdog};
use schedscope_cluster::login::Login;
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_cluster::read_only::{ReadOnly, ReadOnlyClient};

use super::headless::Headless;
use crate::flight::FlightRecorder;

/// What a session requires to be armed.
pub struct WriteAccess {
    /// The client for writes, Leases and the pre-flight check.
    pub client: Client,
    /// The leader election settings. `None` if the user guarantees that no other instance writes.
    pub election: Option<(LeaseName, ElectionOptions)>,
    /// The health check, which is updated at every step of the election.
    pub watchdog: Arc<Watchdog>,
    /// The registry of kube-scheduler's metrics, if they are served.
    pub registry: Option<Arc<Registry>>,
    /// Whether to arm the session at startup.
    pub is_armed: bool,
}

impl std::fmt::Debug for WriteAccess {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WriteAccess").field("is_armed", &self.is_armed).finish_non_exhaustive()
    }
}

/// The components and settings of a live session.
#[derive(Debug)]
pub struct LiveSetup {
    /// The scheduler.
    pub engine: Engine,
    /// The client that lists and watches.
    pub client: ReadOnlyClient,
    /// The only means of writing to the cluster, or why the session has none.
    pub writes: Result<WriteAccess, ReadOnly>,
    /// The kinds that are watched.
    pub kinds: Vec<Kind>,
    /// The namespace in which the kinds that are forbidden cluster-wide are watched.
    pub fallback_namespace: Option<Str>,
    /// The description of the cluster, for display.
    pub target: ConnectionInfo,
    /// The state of the credential plugin.
    pub login: Login,
    /// The API rate limit, in requests per second.
    pub qps: f64,
    /// The burst size of the rate limit.
    pub burst: u32,
    /// The host name, for Events.
    pub host: String,
    /// The transport for extender calls.
    pub transport: Arc<HttpTransport>,
    /// Whether the session starts running rather than paused.
    pub is_running: bool,
    /// The flight recorder, which was created for `engine`. `None` if no history is kept.
    pub flight: Option<FlightRecorder>,
    /// The settings for arming and auditing.
    pub operator: OperatorSettings,
    /// Set unless a console shows the session from its start. Views are then published only while one is attached.
    pub headless: Option<Headless>,
}
