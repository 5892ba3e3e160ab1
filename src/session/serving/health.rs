//! `/healthz`, `/livez` and `/readyz`, with the checks and messages of `k8s.io/apiserver/pkg/server/healthz`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use schedscope_cluster::clock::local_now;
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_cluster::lease::Watchdog;
use schedscope_cluster::metrics::families::Metric;
use schedscope_cluster::metrics::registry::Registry;

/// The process state that the health checks read.
#[derive(Debug, Default)]
pub struct ProcessState {
    /// Whether the initial list of every kind has completed.
    pub has_synced: AtomicBool,
    /// Whether the process is shutting down.
    pub is_shutting_down: AtomicBool,
    /// Whether the lease was lost.
    pub has_lost_lease: AtomicBool,
    /// Detects a leader that fails to renew its lease.
    pub watchdog: Arc<Watchdog>,
    /// Detects a scheduler's thread that makes no progress.
    pub heartbeat: Heartbeat,
}

#[derive(Debug, thiserror::Error)]
enum CheckError {
    #[error("failed election to renew leadership on lease kube-scheduler")]
    LeaseNotRenewed,
    #[error("process is shutting down")]
    ShuttingDown,
    #[error("handlers are not fully synchronized")]
    NotSynced,
    #[error("the scheduler's thread is making no progress")]
    NoProgress,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Check {
    Ping,
    LeaderElection,
    Shutdown,
    HandlerSync,
    // DIVERGES: `/livez` and `/healthz` have the additional check `sched-progress`.
    Progress,
}

impl Check {
    const fn name(self) -> &'static str {
        match self {
            Self::Ping => "ping",
            Self::LeaderElection => "leaderElection",
            Self::Shutdown => "shutdown",
            Self::HandlerSync => "sched-handler-sync",
            Self::Progress => "sched-progress",
        }
    }

    fn run(self, state: &ProcessState) -> Result<(), CheckError> {
        let is_set = |flag: &AtomicBool| flag.load(Ordering::Relaxed);
        match self {
            Self::LeaderElection
                if is_set(&state.has_lost_lease) || !state.watchdog.is_healthy(local_now()) =>
            {
                Err(CheckError::LeaseNotRenewed)
            }
            Self::Shutdown if is_set(&state.is_shutting_down) => Err(CheckError::ShuttingDown),
            Self::HandlerSync if !is_set(&state.has_synced) => Err(CheckError::NotSynced),
            Self::Progress if !state.heartbeat.is_healthy() => Err(CheckError::NoProgress),
            _ => Ok(()),
        }
    }
}

/// The three health endpoints.
#[derive(Clone, Debug)]
pub struct Health {
    state: Arc<ProcessState>,
    registry: Arc<Registry>,
    has_election: bool,
}

/// An HTTP status code and response body.
pub type HealthResponse = (u16, String);

impl Health {
    /// Creates the endpoints. `has_election` is whether leader election is enabled.
    pub fn new(state: Arc<ProcessState>, registry: Arc<Registry>, has_election: bool) -> Self {
        Self { state, registry, has_election }
    }

    fn checks(&self, endpoint: &str) -> Vec<Check> {
        let election = self.has_election.then_some(Check::LeaderElection);
        match endpoint {
            "livez" => vec![Check::Ping, Check::Progress],
            "readyz" => election.into_iter().chain([Check::Shutdown, Check::HandlerSync]).collect(),
            // Without leader election, kube-scheduler falls back to `ping`.
            _ => vec![election.unwrap_or(Check::Ping), Check::Progress],
        }
    }

    fn run(&self, endpoint: &str, check: Check) -> Result<(), CheckError> {
        let result = check.run(&self.state);
        let (status, gauge) = if result.is_ok() { ("success", 1.0) } else { ("error", 0.0) };
        self.registry.set(Metric::KubernetesHealthcheck, &[check.name(), endpoint], gauge);
        self.registry.add(Metric::KubernetesHealthchecksTotal, &[check.name(), status, endpoint], 1.0);
        result
    }

    /// Returns the response for a path, or `None` if it is not a health endpoint.
    pub fn respond(&self, path: &str, query: &str) -> Option<HealthResponse> {
        let path = path.strip_prefix('/')?;
        let (endpoint, check) = match path.split_once('/') {
            Some((endpoint, check)) => (endpoint, Some(check)),
            None => (path, None),
        };
        if !["healthz", "livez", "readyz"].contains(&endpoint) {
            return None;
        }

        let checks = self.checks(endpoint);
        let Some(name) = check.filter(|name| !name.is_empty()) else {
            return Some(self.run_all(endpoint, &checks, query));
        };

        let check = checks.into_iter().find(|check| check.name() == name)?;
        Some(match self.run(endpoint, check) {
            Ok(()) => (200, "ok".to_owned()),
            Err(error) => (500, format!("internal server error: {error}\n")),
        })
    }

    fn run_all(&self, endpoint: &str, checks: &[Check], query: &str) -> HealthResponse {
        let parameters = || query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        let is_verbose = parameters().any(|(name, _)| name == "verbose");
        let mut excluded: Vec<&str> =
            parameters().filter(|(name, _)| *name == "exclude").map(|(_, value)| value).collect();

        let mut text = String::new();
        let mut failed = Vec::new();
        for check in checks {
            let name = check.name();
            if excluded.contains(&name) {
                excluded.retain(|excluded| *excluded != name);
                text.push_str(&format!("[+]{name} excluded: ok\n"));
                continue;
            }
            match self.run(endpoint, *check) {
                Ok(()) => text.push_str(&format!("[+]{name} ok\n")),
                Err(_) => {
                    failed.push(name);
                    // The failure reason is withheld from clients.
                    text.push_str(&format!("[-]{name} failed: reason withheld\n"));
                }
            }
        }

        if !excluded.is_empty() {
            let names: Vec<String> = excluded.iter().map(|name| format!("{name:?}")).collect();
            let names = names.join(",");
            text.push_str(&format!("warn: some health checks cannot be excluded: no matches for {names}\n"));
        }

        if !failed.is_empty() {
            tracing::info!(v = 2, checks = failed.join(","), "{endpoint} check failed");
            return (500, format!("{text}{endpoint} check failed\n"));
        }
        if is_verbose { (200, format!("{text}{endpoint} check passed\n")) } else { (200, "ok".to_owned()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_cluster::lease::{Election, ElectionOptions, LeaseRecord};
    use std::time::Duration;

    fn health(has_election: bool) -> (Arc<ProcessState>, Health) {
        let state = Arc::new(ProcessState::default());
        let health = Health::new(Arc::clone(&state), Arc::new(Registry::default()), has_election);
        (state, health)
    }

    fn ok(text: &str) -> Option<HealthResponse> {
        Some((200, text.to_owned()))
    }

    // The expected responses were recorded from kube-scheduler v1.36.3, except for the line of `sched-progress`.
    #[test]
    fn every_endpoint_has_its_checks() {
        let (state, health) = health(true);
        state.has_synced.store(true, Ordering::Relaxed);
        for endpoint in ["/healthz", "/livez", "/readyz"] {
            assert_eq!(health.respond(endpoint, ""), ok("ok"));
        }
        let verbose = |endpoint: &str| health.respond(endpoint, "verbose");
        assert_eq!(
            verbose("/healthz"),
            ok("[+]leaderElection ok\n[+]sched-progress ok\nhealthz check passed\n")
        );
        assert_eq!(verbose("/livez"), ok("[+]ping ok\n[+]sched-progress ok\nlivez check passed\n"));
        let ready = "[+]leaderElection ok\n[+]shutdown ok\n[+]sched-handler-sync ok\nreadyz check passed\n";
        assert_eq!(verbose("/readyz"), ok(ready));
        assert_eq!(health.respond("/livez/ping", ""), ok("ok"));
        assert_eq!(health.respond("/readyz/sched-handler-sync", ""), ok("ok"));
        assert_eq!(health.respond("/readyz/ping", ""), None);
        assert_eq!(health.respond("/nothing", ""), None);
        let excluded = "[+]leaderElection ok\n[+]shutdown excluded: ok\n[+]sched-handler-sync ok\n\
                        warn: some health checks cannot be excluded: no matches for \"foo\"\n\
                        readyz check passed\n";
        assert_eq!(health.respond("/readyz", "verbose&exclude=shutdown&exclude=foo"), ok(excluded));
    }

    #[test]
    fn failed_check_is_listed_with_reason_withheld() {
        let (state, health) = health(false);
        let text = "[+]shutdown ok\n[-]sched-handler-sync failed: reason withheld\nreadyz check failed\n";
        assert_eq!(health.respond("/readyz", ""), Some((500, text.to_owned())));
        let text = "internal server error: handlers are not fully synchronized\n";
        assert_eq!(health.respond("/readyz/sched-handler-sync", ""), Some((500, text.to_owned())));
        assert_eq!(health.respond("/livez", ""), ok("ok"));
        state.is_shutting_down.store(true, Ordering::Relaxed);
        assert_eq!(health.respond("/readyz/shutdown", "").map(|(status, _)| status), Some(500));
    }

    #[tokio::test]
    async fn a_stalled_thread_fails_livez_and_healthz() {
        let heartbeat = Heartbeat::new(Duration::from_millis(30));
        let state = ProcessState { heartbeat: heartbeat.clone(), ..ProcessState::default() };
        let health = Health::new(Arc::new(state), Arc::new(Registry::default()), false);
        assert!(tokio::time::timeout(Duration::from_secs(60), heartbeat.monitor()).await.is_ok());
        for endpoint in ["livez", "healthz"] {
            let text =
                format!("[+]ping ok\n[-]sched-progress failed: reason withheld\n{endpoint} check failed\n");
            assert_eq!(health.respond(&format!("/{endpoint}"), ""), Some((500, text)));
        }
    }

    #[test]
    fn a_leader_that_does_not_renew_its_lease_fails() {
        let (state, health) = health(true);
        let options = ElectionOptions {
            identity: "a".to_owned(),
            lease_duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry_period: Duration::from_secs(2),
        };
        let mut election = Election::new(options);
        let record = |holder: &str| LeaseRecord { holder: holder.to_owned(), ..LeaseRecord::default() };
        let long_ago = schedscope_api::Time::from_nanos(local_now().as_nanos() - 36_000_000_000);
        election.written(record("a"), long_ago);
        state.watchdog.record_election(&election);
        let text = "internal server error: failed election to renew leadership on lease kube-scheduler\n";
        assert_eq!(health.respond("/healthz/leaderElection", ""), Some((500, text.to_owned())));
        let withheld =
            "[-]leaderElection failed: reason withheld\n[+]sched-progress ok\nhealthz check failed\n";
        assert_eq!(health.respond("/healthz", ""), Some((500, withheld.to_owned())));
        assert_eq!(health.respond("/livez", ""), ok("ok"));
        election.written(record("a"), local_now());
        state.watchdog.record_election(&election);
        assert_eq!(health.respond("/healthz", ""), ok("ok"));
        election.written(record("b"), long_ago);
        state.watchdog.record_election(&election);
        assert_eq!(health.respond("/healthz", ""), ok("ok"));
    }
}
