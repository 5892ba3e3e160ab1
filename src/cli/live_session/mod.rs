//! Connects to a cluster and assembles the session on it, for `live` and `serve` alike.

pub(super) mod config;
pub(super) mod headless;

use std::sync::Arc;

use anyhow::Context as _;
use kube::Client;
use schedscope_api::inventory::Inventory;
use schedscope_cluster::alternatives::Alternative;
use schedscope_cluster::clock::now;
use schedscope_cluster::connect::{self, Connection, ConnectionInfo};
use schedscope_cluster::engine::Engine;
use schedscope_cluster::extender::HttpTransport;
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_cluster::login::Login;
use schedscope_cluster::metrics::meter::SchedulerMeter;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_cluster::read_only::{ReadOnly, ReadOnlyClient};
use schedscope_cluster::version::read_versions;
use schedscope_recording::Header;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::SchedulerConfig;
use schedscope_scheduler::framework::extender::Extender;
use schedscope_session::live::{LiveSetup, WriteAccess};
use tokio::runtime::{Builder, Runtime};

use crate::cli::flags::{HistoryArgs, RecordArgs};
use crate::cli::history;
use crate::cli::output::print_notice;
use crate::cli::program::Program;
use crate::cli::sources::{connection, setup};

/// Starts a runtime whose threads have this name.
pub(super) fn runtime(name: &str) -> anyhow::Result<Runtime> {
    let built = Builder::new_multi_thread().worker_threads(2).thread_name(name).enable_all().build();
    built.with_context(|| format!("starting the threads of {name}"))
}

/// A connection to a cluster whose API server has responded.
pub(super) struct Cluster {
    pub client: ReadOnlyClient,
    pub target: ConnectionInfo,
    pub login: Login,
    /// The versions that the cluster reports.
    pub versions: Inventory,
}

impl Cluster {
    /// Connects to a cluster. Also returns the unrestricted client, which only a [`WriteAccess`] keeps.
    pub async fn connect(connection: &Connection, login: &Login) -> anyhow::Result<(Self, Client)> {
        let (unrestricted, target) = connection::open(connection, login).await?;
        let client = ReadOnlyClient::new(unrestricted.clone());
        let versions = read_versions(client.as_client()).await;
        Ok((Self { client, target, login: login.clone(), versions }, unrestricted))
    }
}

/// What differs between the sessions of `live` and `serve`.
pub(super) struct SessionPlan<'a> {
    pub config: &'a SchedulerConfig,
    /// The version, and what the configuration approximates or omits.
    pub inventory: Inventory,
    /// The settings that systematic differences are tested against.
    pub alternatives: Vec<Alternative>,
    pub options: SchedulerOptions,
    pub writes: Result<WriteAccess, ReadOnly>,
    pub operator: OperatorSettings,
    /// Whether extenders are called while the session is not armed.
    pub allows_extenders: bool,
    pub fallback_namespace: Option<&'a str>,
    pub is_running: bool,
    pub heartbeat: Heartbeat,
    pub history: &'a HistoryArgs,
    pub record: &'a RecordArgs,
}

impl SessionPlan<'_> {
    /// Builds the scheduler and starts its flight recorder.
    pub fn build(self, cluster: Cluster, program: &Program) -> anyhow::Result<LiveSetup> {
        let Self { config, inventory, options, mut writes, allows_extenders, .. } = self;
        let transport = Arc::new(extender_transport(&options.extenders, allows_extenders, &mut writes)?);
        let kinds = connection::watched_kinds(config);
        let header = Header::new(config, &options, now(), &cluster.target.context)
            .map(|header| header.with_version(inventory.version).as_observed());

        let mut profiles = setup::profiles(config, program)?;
        if let Ok(WriteAccess { registry: Some(registry), .. }) = &writes {
            let meter = Arc::new(SchedulerMeter::new(Arc::clone(registry)));
            profiles.iter().for_each(|profile| meter.init_profile_metrics(profile));
            let metered = profiles.into_iter().map(|it| it.with_meter(Arc::<SchedulerMeter>::clone(&meter)));
            profiles = metered.collect();
        }

        let engine = Engine::new(profiles, setup::profiles(config, program)?, options, &kinds)
            .context("building the scheduler")?
            .with_alternatives(self.alternatives)
            .with_extenders_allowed(allows_extenders)
            .with_heartbeat(self.heartbeat)
            .with_inventory(inventory);

        let limits = &config.document.client_connection;
        Ok(LiveSetup {
            flight: history::start(self.history, self.record, header, &engine, program)?,
            engine,
            client: cluster.client,
            writes,
            kinds,
            fallback_namespace: self.fallback_namespace.map(Into::into),
            target: cluster.target,
            login: cluster.login,
            qps: f64::from(limits.qps),
            burst: u32::try_from(limits.burst).unwrap_or(100),
            host: connect::host_name(),
            transport,
            is_running: self.is_running,
            operator: self.operator,
            headless: None,
        })
    }
}

/// Creates the clients of the extenders, if the session can ever call them. A session that would call them only after
/// it is armed loses `writes` instead of failing, so that a cluster's configuration can be observed from outside.
fn extender_transport(
    extenders: &[Extender],
    is_allowed: bool,
    writes: &mut Result<WriteAccess, ReadOnly>,
) -> anyhow::Result<HttpTransport> {
    if is_allowed || writes.as_ref().is_ok_and(|access| access.is_armed) {
        return Ok(HttpTransport::new(extenders)?);
    }

    if writes.is_ok() {
        match HttpTransport::new(extenders) {
            Ok(transport) => return Ok(transport),
            Err(error) => print_notice(&format!("this session cannot be armed: {error}")),
        }
        *writes = Err(ReadOnly::ExtenderTls);
    }
    Ok(HttpTransport::default())
}
