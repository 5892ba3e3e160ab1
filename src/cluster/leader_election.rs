//! Leader election against the API server.
//!
//! Acquires and renews the Lease and reports the results. Each renewal extends the time for which the [`WriteGate`]
//! stays open.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt as _;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::{Api, Client};
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::{sleep, timeout};

use schedscope_api::Time;

use crate::clock::{Stopwatch, local_now, now};
use crate::connect::describe_error;
use crate::heartbeat::Heartbeat;
use crate::lease::{Election, ElectionOptions, LeaseRecord, LeaseStep, Watchdog};
use crate::list::RequestError;
use crate::reflector::list_backlog;
use crate::takeover::Backlog;
use crate::write_gate::WriteGate;

/// Maximum jitter added to the retry period (`JitterFactor`), in percent.
const JITTER_PERCENT: u32 = 120;
const NO_RESPONSE: &str = "the API server did not respond in time";

/// The Lease used for the election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseName {
    /// `resourceNamespace`.
    pub namespace: String,
    /// `resourceName`.
    pub name: String,
}

impl LeaseName {
    /// Returns the Lease that is named after a scheduler. Characters that an object's name cannot have become hyphens.
    pub fn of_scheduler(namespace: &str, scheduler_name: &str) -> Self {
        let name =
            scheduler_name.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric() && c != '.', "-");
        Self { namespace: namespace.to_owned(), name: name.trim_matches(['-', '.']).to_owned() }
    }

    /// Describes a failed request of the election in one line, with the RBAC rule if the request was forbidden.
    pub(crate) fn describe_error(&self, error: &kube::Error) -> String {
        match error {
            kube::Error::Api(status) if status.code == http::StatusCode::FORBIDDEN => {
                // Only the user and the verb: the rule has the rest.
                let refusal = status.message.rsplit("is forbidden: ").next().unwrap_or_default();
                let refusal = refusal.split(" in API group").next().unwrap_or_default();
                format!(
                    "{refusal}, so the lease {self} is forbidden; add to a Role in {}: \
                     {{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}}",
                    self.namespace
                )
            }
            _ => format!("the lease {self}: {}", describe_error(error)),
        }
    }
}

impl fmt::Display for LeaseName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// A leader election event.
#[derive(Clone, Debug, PartialEq)]
pub enum ElectionEvent {
    /// This instance became the leader.
    Leading(Backlog),
    /// This instance lost leadership and must stop writing.
    Lost {
        /// The reason.
        reason: String,
    },
    /// Another instance is the leader.
    Other {
        /// The leader's identity.
        holder: String,
    },
    /// The Lease is free, and this instance does not take over because it is paused.
    Vacant,
    /// The Lease cannot be read or written, or the Pending pods cannot be listed.
    Failing {
        /// The error message.
        error: String,
    },
}

/// The result of an attempt to acquire or renew the Lease.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    Leading,
    HeldByOther,
    LeftVacant,
}

/// One instance's part in an election.
pub struct Elector {
    api: Api<Lease>,
    lease: LeaseName,
    election: Election,
    watchdog: Arc<Watchdog>,
    gate: WriteGate,
    is_paused: Arc<AtomicBool>,
    /// Whether this instance has found another leader, and has not led since.
    is_standby: bool,
}

impl Elector {
    /// Creates a candidate that reports each renewal to `watchdog` and to `gate`. While `is_paused` is set, it
    /// acquires a Lease that is free from the start, but does not take over from another leader.
    pub fn new(
        client: Client,
        lease: LeaseName,
        options: ElectionOptions,
        watchdog: Arc<Watchdog>,
        gate: WriteGate,
        is_paused: Arc<AtomicBool>,
    ) -> Self {
        let api = Api::namespaced(client, &lease.namespace);
        Self { api, lease, election: Election::new(options), watchdog, gate, is_paused, is_standby: false }
    }

    /// Sets whether another leader is already known, although it may have stopped since.
    #[must_use]
    pub const fn with_standby(mut self, is_standby: bool) -> Self {
        self.is_standby = is_standby;
        self
    }

    /// Runs the election until the receiver is dropped, leadership is lost, or the thread of `heartbeat` has stalled.
    pub async fn run(mut self, events: UnboundedSender<ElectionEvent>, heartbeat: Heartbeat) {
        if !self.acquire(&events, &heartbeat).await {
            return;
        }

        let announcement = announce(self.api.clone().into_client(), self.election.options().clone(), &events);
        let reason = tokio::select! {
            reason = self.renew(&events, &heartbeat) => reason,
            never = announcement.then(|()| std::future::pending()) => never,
        };
        self.gate.set_renewal(None);
        // The receiver may have been dropped.
        let _ = events.send(ElectionEvent::Lost { reason });
    }

    /// Waits for the Lease. Returns `false` if the receiver is dropped or the thread stalls first.
    async fn acquire(&mut self, events: &UnboundedSender<ElectionEvent>, heartbeat: &Heartbeat) -> bool {
        let mut last_event = None;
        while !events.is_closed() && !heartbeat.has_stalled() {
            let event = match self.try_once().await {
                Ok(Attempt::Leading) => return true,
                Ok(Attempt::LeftVacant) => ElectionEvent::Vacant,
                Ok(Attempt::HeldByOther) => {
                    ElectionEvent::Other { holder: self.election.leader().to_owned() }
                }
                Err(error) => ElectionEvent::Failing { error: self.lease.describe_error(&error) },
            };
            if last_event.as_ref() != Some(&event) {
                last_event = Some(event.clone());
                // The loop ends if the receiver has been dropped.
                let _ = events.send(event);
            }

            tokio::select! {
                () = sleep(jittered(self.election.options().retry_period)) => {}
                () = events.closed() => {}
                () = heartbeat.stalled() => {}
            }
        }
        false
    }

    /// Renews the Lease until leadership is lost, the receiver is dropped or the thread has stalled. Returns the reason.
    async fn renew(&mut self, events: &UnboundedSender<ElectionEvent>, heartbeat: &Heartbeat) -> String {
        let period = self.election.options().retry_period;
        loop {
            tokio::select! {
                () = sleep(period) => {}
                () = events.closed() => {
                    self.release().await;
                    return "this instance has left the election".to_owned();
                }
                () = heartbeat.stalled() => {
                    self.release().await;
                    return "the scheduler's thread has stalled".to_owned();
                }
            }

            let deadline = self.election.options().renew_deadline;
            let mut last_error = NO_RESPONSE.to_owned();
            let renewed = timeout(deadline, async {
                loop {
                    // After a request that has timed out, there is no time to wait.
                    let pause = sleep(period);
                    match self.try_once().await {
                        Ok(attempt) => return attempt == Attempt::Leading,
                        Err(error) => last_error = self.lease.describe_error(&error),
                    }
                    pause.await;
                }
            });

            match renewed.await {
                Ok(true) => {}
                Ok(false) if self.election.leader().is_empty() => {
                    return "another instance has led meanwhile".to_owned();
                }
                Ok(false) => return format!("{} is now the leader", self.election.leader()),
                Err(_) => return last_error,
            }
        }
    }

    /// Tries once to acquire or renew the Lease.
    async fn try_once(&mut self) -> Result<Attempt, kube::Error> {
        let result = self.try_acquire_or_renew().await;
        self.watchdog.record_election(&self.election);
        result
    }

    async fn try_acquire_or_renew(&mut self) -> Result<Attempt, kube::Error> {
        let existing = self.in_time(self.api.get_opt(&self.lease.name)).await?;
        let record = existing.as_ref().map(record_of);

        let renewal = Stopwatch::start();
        let record = match self.election.step(record.as_ref(), local_now()) {
            LeaseStep::Held { .. } => {
                self.is_standby = true;
                return Ok(Attempt::HeldByOther);
            }
            // It would schedule nothing, and keep out a leader that is only restarting.
            _ if self.is_standby && self.is_paused.load(Ordering::Relaxed) => return Ok(Attempt::LeftVacant),
            LeaseStep::Create(record) => {
                let lease = self.updated_lease(Lease::default(), &record);
                self.in_time(self.api.create(&PostParams::default(), &lease)).await?;
                record
            }
            LeaseStep::Update(record) => {
                let lease = self.updated_lease(existing.unwrap_or_default(), &record);
                self.in_time(self.api.replace(&self.lease.name, &PostParams::default(), &lease)).await?;
                record
            }
        };

        self.election.written(record, local_now());
        self.gate.set_renewal(Some(renewal));
        self.is_standby = false;
        Ok(Attempt::Leading)
    }

    /// Gives up on a request early enough that another can still renew the Lease, as kube-scheduler does.
    async fn in_time<T>(&self, request: impl Future<Output = kube::Result<T>>) -> kube::Result<T> {
        let limit = (self.election.options().renew_deadline / 2).max(Duration::from_secs(1));
        timeout(limit, request).await.map_err(|_| kube::Error::Service(NO_RESPONSE.into()))?
    }

    /// Releases the Lease, so that other instances need not wait for it to expire.
    async fn release(&self) {
        self.watchdog.record_release();
        let released = timeout(self.election.options().renew_deadline, async {
            let existing = self.api.get(&self.lease.name).await?;
            if let Some(record) = self.election.release(&record_of(&existing), local_now()) {
                let lease = self.updated_lease(existing, &record);
                self.api.replace(&self.lease.name, &PostParams::default(), &lease).await?;
            }
            Ok::<_, kube::Error>(())
        });

        match released.await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(target: "live", "failed to release the lease: {}", describe_error(&error))
            }
            Err(_) => tracing::warn!(target: "live", "timed out releasing the lease"),
        }
    }

    fn updated_lease(&self, mut lease: Lease, record: &LeaseRecord) -> Lease {
        lease.metadata.namespace = Some(self.lease.namespace.clone());
        lease.metadata.name = Some(self.lease.name.clone());
        let spec = lease.spec.get_or_insert_with(LeaseSpec::default);
        spec.holder_identity = Some(record.holder.clone());
        spec.lease_duration_seconds = Some(record.duration_secs);
        spec.lease_transitions = Some(record.transitions);

        // The election measures on the local clock, but readers compare these times with the server's.
        let now = Some(now());
        let is_new = record.acquired == record.renewed;
        spec.acquire_time = if is_new { now } else { record.acquired }.and_then(micro_time);
        spec.renew_time = now.and_then(micro_time);
        lease
    }
}

/// Reports the leadership as soon as it is known what earlier leaders have left.
async fn announce(client: Client, options: ElectionOptions, events: &UnboundedSender<ElectionEvent>) {
    let mut patience = options.renew_deadline;

    let backlog = loop {
        let error = match timeout(patience, list_backlog(&client)).await {
            Ok(Ok(backlog)) => break backlog,
            // The informer reports this with the missing permission.
            Ok(Err(RequestError::Forbidden { .. })) => break Backlog::default(),
            Ok(Err(error)) => error.to_string(),
            Err(_) => {
                // The list of a large backlog may need that long.
                patience *= 2;
                NO_RESPONSE.to_owned()
            }
        };

        let error = format!("cannot take over without the list of Pending pods: {error}");
        let _ = events.send(ElectionEvent::Failing { error });
        sleep(options.retry_period).await;
    };

    // The renewal releases the Lease if the receiver has been dropped.
    let _ = events.send(ElectionEvent::Leading(backlog));
}

pub(crate) fn record_of(lease: &Lease) -> LeaseRecord {
    let spec = lease.spec.clone().unwrap_or_default();
    let time = |at: Option<MicroTime>| u64::try_from(at?.0.as_nanosecond()).ok().map(Time::from_nanos);
    LeaseRecord {
        holder: spec.holder_identity.unwrap_or_default(),
        duration_secs: spec.lease_duration_seconds.unwrap_or_default(),
        acquired: time(spec.acquire_time),
        renewed: time(spec.renew_time),
        transitions: spec.lease_transitions.unwrap_or_default(),
    }
}

fn micro_time(at: Time) -> Option<MicroTime> {
    let micros = i64::try_from(at.as_nanos() / 1_000).ok()?;
    Timestamp::from_microsecond(micros).ok().map(MicroTime)
}

/// Adds random jitter to a period, so that instances do not all retry at once.
fn jittered(period: Duration) -> Duration {
    let nanos = u32::try_from(local_now().as_nanos() % 1_000_000_000).unwrap_or_default();
    period + period * JITTER_PERCENT / 100 * (nanos / 1_000_000) / 1_000
}
