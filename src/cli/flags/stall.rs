//! The flags that limit the time for which a scheduler makes no progress, shared by `live` and `serve`.

use std::sync::LazyLock;
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use schedscope_cluster::absence::{AbsencePolicy, GiveWay};
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_tui::commands::parse_duration;

static DEFAULT_TIMEOUT: LazyLock<String> =
    LazyLock::new(|| format!("{}s", Heartbeat::DEFAULT_TIMEOUT.as_secs()));
static DEFAULT_OPERATOR_TIMEOUT: LazyLock<String> =
    LazyLock::new(|| format!("{}s", AbsencePolicy::default().timeout.as_secs()));

/// Flags for the detection of a stalled scheduler and of an absent operator.
#[derive(Clone, Debug, Args)]
pub struct StallArgs {
    /// Stop writing, release the lease and exit if the scheduler's thread makes no progress for this long
    #[arg(long, value_name = "DURATION", default_value = DEFAULT_TIMEOUT.as_str(), value_parser = parse_duration)]
    pub stall_timeout: Duration,
    /// Disarm (live) or resume (serve) if pods wait for a console in which no key is pressed for this long
    #[arg(long, value_name = "DURATION", default_value = DEFAULT_OPERATOR_TIMEOUT.as_str(), value_parser = parse_duration)]
    pub operator_timeout: Duration,
}

impl StallArgs {
    pub(crate) fn absence_policy(&self, give_way: GiveWay) -> anyhow::Result<AbsencePolicy> {
        ensure!(self.operator_timeout >= Duration::from_secs(1), "--operator-timeout must be at least 1s");
        Ok(AbsencePolicy { timeout: self.operator_timeout, give_way })
    }

    pub(crate) fn heartbeat(&self) -> anyhow::Result<Heartbeat> {
        ensure!(self.stall_timeout >= Duration::from_secs(1), "--stall-timeout must be at least 1s");
        Ok(Heartbeat::new(self.stall_timeout))
    }
}
