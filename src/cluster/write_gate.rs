//! Decides whether a write may be sent to the cluster at this moment.
//!
//! The transport sends no write without a [`WritePass`], and checks it when a connection is ready, after every wait,
//! before every retry, and again at the socket. The check reads only clocks and shared state, so it holds even if the
//! session's thread and the election have not run since the process was suspended.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::Method;
use http::request::Parts;

use crate::clock::Stopwatch;
use crate::heartbeat::Heartbeat;

/// The API groups that need no pass. The election has to write its Lease before the gate can open, and the reviews of
/// tokens and permissions store nothing.
const UNGATED_PATHS: [&str; 3] =
    ["/apis/coordination.k8s.io/", "/apis/authentication.k8s.io/", "/apis/authorization.k8s.io/"];

/// Why a write is not sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WriteDenied {
    /// The session is not armed, or its thread has stalled.
    #[error("the session is disarmed")]
    Disarmed,
    /// The Lease is lost, or its last renewal is older than `leaderElection.renewDeadline`.
    #[error("the lease was not renewed in time")]
    LeaseNotRenewed,
    /// The gate has been closed since the write was decided, so another scheduler may have acted meanwhile.
    #[error("writes were disabled after this decision was made")]
    Interrupted,
}

/// The one gate of a session. Clones share it.
#[derive(Clone, Debug)]
pub struct WriteGate {
    state: Arc<Mutex<GateState>>,
    /// `None` without leader election.
    renew_deadline: Option<Duration>,
    heartbeat: Heartbeat,
}

#[derive(Debug, Default)]
struct GateState {
    is_armed: bool,
    /// Started before the request that last renewed the Lease, because other candidates count from some time after that.
    renewal: Option<Stopwatch>,
    /// Identifies the period in which the gate is open without interruption.
    term: u64,
}

impl WriteGate {
    /// Creates a closed gate. `renew_deadline` is `None` without leader election. The gate closes for good when the
    /// thread of `heartbeat` stalls.
    pub fn new(renew_deadline: Option<Duration>, heartbeat: Heartbeat) -> Self {
        Self { state: Arc::default(), renew_deadline, heartbeat }
    }

    /// Arms or disarms. Disarming also fails the writes that are queued.
    pub fn set_armed(&self, is_armed: bool) {
        self.update(|state| state.is_armed = is_armed);
    }

    /// Fails the writes that are queued, and leaves the gate as it is for later ones.
    pub fn revoke_passes(&self) {
        self.state().term += 1;
    }

    /// Sets when the last successful renewal of the Lease started, or `None` once the Lease is lost.
    pub(crate) fn set_renewal(&self, renewal: Option<Stopwatch>) {
        self.update(|state| state.renewal = renewal);
    }

    /// Checks that a write could be sent now.
    ///
    /// # Errors
    /// Returns the reason for which the gate is closed.
    pub fn check(&self) -> Result<(), WriteDenied> {
        self.check_state(&self.state())
    }

    /// Returns the pass for a write that is decided now. If the gate is closed, the pass is never valid.
    pub fn pass(&self) -> WritePass {
        WritePass { gate: self.clone(), term: self.state().term }
    }

    fn update(&self, change: impl FnOnce(&mut GateState)) {
        let mut state = self.state();
        if self.check_state(&state).is_err() {
            state.term += 1;
        }
        change(&mut state);
    }

    fn check_state(&self, state: &GateState) -> Result<(), WriteDenied> {
        if !state.is_armed || self.heartbeat.has_stalled() {
            return Err(WriteDenied::Disarmed);
        }

        // DIVERGES: kube-scheduler writes until its election reports the loss of the Lease; here no write is sent while
        // the last renewal is older than `renewDeadline`, and a Lease that another instance has held since then is lost.
        match (self.renew_deadline, state.renewal) {
            (None, _) => Ok(()),
            (Some(deadline), Some(renewal)) if renewal.elapsed() < deadline => Ok(()),
            (Some(_), _) => Err(WriteDenied::LeaseNotRenewed),
        }
    }

    fn state(&self) -> MutexGuard<'_, GateState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Allows the requests of one write, until its gate next closes. A request carries it as an extension.
#[derive(Clone, Debug)]
pub struct WritePass {
    gate: WriteGate,
    term: u64,
}

impl WritePass {
    /// Checks that the gate has been open ever since the pass was issued.
    ///
    /// # Errors
    /// Returns the reason for which the write must not be sent.
    pub fn check(&self) -> Result<(), WriteDenied> {
        let state = self.gate.state();
        self.gate.check_state(&state)?;

        if state.term == self.term { Ok(()) } else { Err(WriteDenied::Interrupted) }
    }
}

/// A write whose pass was valid when a connection accepted it.
#[derive(Debug)]
pub(crate) struct AdmittedWrite {
    pass: WritePass,
    /// The last renewal at that time.
    renewal: Option<Stopwatch>,
}

impl AdmittedWrite {
    /// Checks that the write may still leave the process. Until the renewal that admitted it is too old, it may do so even
    /// if the gate has closed, so that disarming does not lose the responses to the writes in flight.
    pub fn check(&self) -> Result<(), WriteDenied> {
        match self.renewal.zip(self.pass.gate.renew_deadline) {
            Some((renewal, deadline)) if renewal.elapsed() >= deadline => self.pass.check(),
            _ => Ok(()),
        }
    }
}

/// Checks that a request to the API server has a valid pass. Returns `None` if it needs none.
pub(crate) fn admit(request: &Parts) -> Result<Option<AdmittedWrite>, WriteDenied> {
    if let Some(pass) = request.extensions.get::<WritePass>() {
        let renewal = pass.gate.state().renewal;
        pass.check()?;
        return Ok(Some(AdmittedWrite { pass: pass.clone(), renewal }));
    }

    // The URL of a server behind a proxy can have a path of its own.
    let is_ungated = UNGATED_PATHS.iter().any(|path| request.uri.path().contains(path));
    if request.method == Method::GET || is_ungated { Ok(None) } else { Err(WriteDenied::Disarmed) }
}

#[cfg(test)]
impl WriteGate {
    /// Returns an armed gate without leader election.
    pub(crate) fn open() -> Self {
        let gate = Self::new(None, Heartbeat::default());
        gate.set_armed(true);
        gate
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RENEW_DEADLINE: Duration = Duration::from_secs(3_600);

    fn leading() -> WriteGate {
        let gate = WriteGate::new(Some(RENEW_DEADLINE), Heartbeat::default());
        gate.set_renewal(Some(Stopwatch::start()));
        gate.set_armed(true);
        gate
    }

    #[test]
    fn a_pass_outlasts_timely_renewals() {
        let gate = leading();
        let pass = gate.pass();

        gate.set_renewal(Some(Stopwatch::start()));
        assert_eq!(pass.check(), Ok(()));
    }

    #[test]
    fn the_time_that_the_machine_sleeps_counts_toward_the_renew_deadline() {
        let gate = leading();

        gate.set_renewal(Some(Stopwatch::before_sleep_of(RENEW_DEADLINE / 2)));
        assert_eq!(gate.pass().check(), Ok(()));

        gate.set_renewal(Some(Stopwatch::before_sleep_of(RENEW_DEADLINE)));
        assert_eq!(gate.pass().check(), Err(WriteDenied::LeaseNotRenewed));
    }

    #[test]
    fn only_new_passes_are_valid_when_the_gate_opens_again() {
        let closings: [fn(&WriteGate); 3] = [
            |gate| gate.set_armed(false),
            |gate| gate.set_renewal(None),
            |gate| gate.set_renewal(Some(Stopwatch::before_sleep_of(RENEW_DEADLINE))),
        ];
        for close in closings {
            let gate = leading();
            let before = gate.pass();
            close(&gate);
            let meanwhile = gate.pass();

            gate.set_renewal(Some(Stopwatch::start()));
            gate.set_armed(true);

            assert_eq!(before.check(), Err(WriteDenied::Interrupted));
            assert_eq!(meanwhile.check(), Err(WriteDenied::Interrupted));
            assert_eq!(gate.pass().check(), Ok(()));
        }
    }
}
