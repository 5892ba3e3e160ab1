//! Restarts a scheduler in order to record a session whose first inputs are no longer retained.
//!
//! A scheduler's state can only be serialized as the inputs that produced it, but a cluster's state can be
//! serialized. A new scheduler is therefore started on the cluster as it is now, or as it was some minutes ago, and
//! that scheduler is recorded. A sandbox continues with the new scheduler. A live scheduler is never replaced: the
//! new one runs beside it.

use std::fmt;
use std::sync::Arc;

use schedscope_api::time::human_duration;
use schedscope_api::{Duration, NamespacedName};
use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_recording::{Header, HeaderError, MarkKind};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::Canceled;
use schedscope_scheduler::Scheduler;

use crate::debugger::Debugger;
use crate::extender_cache::{ExtenderCache, MatchCounts};
use crate::history::History;
use crate::live::{LIVE, segments_from};
use crate::operation::{NewScheduler, Operation};
use crate::shadow_scheduler::ShadowScheduler;
use crate::target::Target;

/// Maximum span of the last minutes, in the session's time.
const SPAN_MAX: Duration = Duration::from_secs(10 * 60);
/// Maximum number of a sandbox's operations to re-execute.
const OPERATIONS_MAX: usize = 10_000;
/// Maximum number of a sandbox's scheduling cycles to re-execute.
const CYCLES_MAX: u64 = 1_000;
/// Maximum number of a live session's segments to re-execute.
const SEGMENTS_MAX: usize = 20_000;

/// The suffix of the source of a restarted session.
const RESTARTED: &str = " (restarted)";
/// The reason in the end record of the last minutes.
const SAVED: &str = "saved from the session";
/// The note added to the recording of a sandbox that continues with a restarted scheduler.
const RESTART_NOTE: &str = "The earlier part of the session exceeded the history limit. The scheduler \
     was restarted on the current cluster state, and the session continued. Backoffs, \
     attempt counts, the random number generator and plugin state were reset.";

/// The position at which the new scheduler starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartPoint {
    /// The current position. The recording continues with the session.
    Now,
    /// Up to ten minutes ago. The operations since then are repeated, and the recording ends at the current position.
    LastMinutes,
}

/// An error in restarting a scheduler.
#[derive(Debug, thiserror::Error)]
pub enum RestartError {
    /// The restart point is no longer retained.
    #[error("no recent history is available")]
    NoHistory,
    /// No scheduler can be built from the session's header.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// The job was canceled. The recording is incomplete.
    #[error("canceled")]
    Canceled,
}

/// The result of a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RestartOutcome {
    /// The new scheduler is being recorded.
    Recording,
    /// The last minutes were recorded, and the recording has ended.
    Saved(SavedRun),
}

/// A recorded run of the last minutes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedRun {
    /// The time that the recording covers.
    pub span: Duration,
    /// Number of completed scheduling cycles.
    pub n_cycles: u64,
    /// How the decisions compare with those of the session. `None` for a live session.
    pub comparison: Option<RunComparison>,
}

/// A cycle-by-cycle comparison of a repeated run with the original one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunComparison {
    n_original: usize,
    n_repeated: usize,
    /// Number of leading cycles with the same pod and node.
    n_same: usize,
    /// The pod of the first original cycle that differs.
    first_difference: Option<NamespacedName>,
    extender_calls: MatchCounts,
}

impl fmt::Display for RunComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { n_original, n_same, .. } = self;
        match (&self.first_difference, self.n_repeated - n_same) {
            (Some(pod), _) => {
                write!(
                    f,
                    "{n_same} of {n_original} attempts match the original run, until an attempt of {pod}"
                )?;
            }
            (None, 0) => write!(f, "all {n_same} attempts match the original run")?,
            (None, more) => {
                write!(f, "all {n_same} attempts match the original run, and {more} more were made")?
            }
        }
        let MatchCounts { exact, same_pod, unmatched } = self.extender_calls;
        if exact + same_pod + unmatched > 0 {
            write!(
                f,
                "; extenders were not called again: {exact} requests got the recorded response, {same_pod} the last \
                 response for the same pod, {unmatched} none"
            )?;
        }
        Ok(())
    }
}

/// A prepared restart. Create a recorder with its [header](Self::header), then [run](Self::run) it.
#[derive(Debug)]
pub struct Restart {
    point: RestartPoint,
    /// The position of the restart point and the state there: a replay for a live session, else a sandbox.
    position: usize,
    base: Target,
    header: Header,
    scheduler: Scheduler,
}

impl Restart {
    /// Prepares a restart of the current sandbox. `header` is the header of the session.
    ///
    /// # Errors
    /// Returns an error if the restart point is not retained or no scheduler can be built from the header.
    pub fn of_sandbox(
        debugger: &Debugger,
        point: RestartPoint,
        header: &Header,
    ) -> Result<Self, RestartError> {
        let history = debugger.history();
        if point == RestartPoint::LastMinutes {
            let (position, sandbox) = last_minutes_start(history).ok_or(RestartError::NoHistory)?;
            return Self::new(point, position, sandbox.into(), header.clone(), false);
        }
        let sandbox = debugger.target().sandbox().ok_or(RestartError::NoHistory)?;
        let mut header =
            sandbox.input_log().and_then(|log| log.header().cloned()).unwrap_or_else(|| header.clone());
        if !header.source.ends_with(RESTARTED) {
            header.source.push_str(RESTARTED);
        }
        Self::new(point, history.position(), sandbox.clone().into(), header, true)
    }

    /// Prepares a restart on the live branch, whichever branch is current. `header` is the header of the session.
    ///
    /// # Errors
    /// Returns an error if the restart point is not retained or no scheduler can be built from the header.
    pub fn of_live(debugger: &Debugger, point: RestartPoint, header: &Header) -> Result<Self, RestartError> {
        let history = debugger.history();
        let end = history.end_of(LIVE);
        let first = match point {
            RestartPoint::Now => end,
            RestartPoint::LastMinutes => history.first_of(LIVE).max(end.saturating_sub(SEGMENTS_MAX)),
        };
        let time = |position: usize| history.entry_of(LIVE, position).map(|entry| entry.summary.at);
        let is_recent = |position: &usize| {
            time(end - 1).zip(time(*position)).is_some_and(|(now, at)| now.saturating_since(at) <= SPAN_MAX)
        };
        let position = (first..end).rev().take_while(is_recent).last().unwrap_or(end);
        let base =
            history.copy_at(LIVE, position).filter(|_| debugger.is_live()).ok_or(RestartError::NoHistory)?;
        let header = Header { source: format!("{}{RESTARTED}", header.source), ..header.clone() };
        Self::new(point, position, base, header, false)
    }

    fn new(
        point: RestartPoint,
        position: usize,
        base: Target,
        header: Header,
        is_tracing: bool,
    ) -> Result<Self, RestartError> {
        let header = Header { start: base.now(), ..header };
        let scheduler = header.scheduler(base.scheduler().registry(), is_tracing)?;
        Ok(Self { point, position, base, header, scheduler })
    }

    /// Returns the header of the new recording.
    pub const fn header(&self) -> &Header {
        &self.header
    }

    /// Starts the new scheduler and records it to `log`.
    ///
    /// # Errors
    /// Returns an error if the job is canceled.
    pub fn run(self, debugger: &mut Debugger, log: InputLog) -> Result<RestartOutcome, RestartError> {
        let Self { point, position, base, header, scheduler } = self;
        match (base, point) {
            (Target::Sandbox(_), RestartPoint::Now) => {
                let log = log.with_memory().with_header(header);
                debugger.apply(Operation::Restart(NewScheduler::new(scheduler, log)));
                debugger.mark(MarkKind::Marker, "restarted");
                debugger.mark(MarkKind::Note, RESTART_NOTE);
                Ok(RestartOutcome::Recording)
            }
            (Target::Sandbox(sandbox), RestartPoint::LastMinutes) => {
                let saved = repeat_in_sandbox(debugger.history(), position, sandbox, scheduler, log);
                saved.map(RestartOutcome::Saved).map_err(|Canceled| RestartError::Canceled)
            }
            (Target::Replay(replay), point) => {
                let mut shadow =
                    ShadowScheduler::start(scheduler, replay.replayer.scheduler(), replay.now, log);
                if let (Some(live), RestartPoint::Now) = (&mut debugger.live, point) {
                    live.shadow = Some(shadow);
                    return Ok(RestartOutcome::Recording);
                }
                let mut span = Duration::ZERO;
                for segment in segments_from(debugger.history(), position) {
                    shadow.play(segment);
                    span = segment.at.saturating_since(replay.now);
                }
                Ok(RestartOutcome::Saved(SavedRun { span, n_cycles: shadow.finish(SAVED), comparison: None }))
            }
        }
    }
}

/// Returns the position at which a sandbox's last minutes start, with a copy of the sandbox there. Prefers the
/// first position within the limits at which nothing is in flight.
fn last_minutes_start(history: &History<Target>) -> Option<(usize, Sandbox)> {
    let (end, branch) = (history.position(), history.branch());
    let (now, cycles) = (history.machine().now(), history.machine().scheduler().counts().cycles);
    let is_recent = |position: &usize| {
        history.entry(*position).is_some_and(|entry| {
            now.saturating_since(entry.summary.at) <= SPAN_MAX
                && cycles.saturating_sub(entry.summary.cycles) < CYCLES_MAX
        })
    };
    let oldest = history.start().max(end.saturating_sub(OPERATIONS_MAX));
    let first = (oldest..end).rev().take_while(is_recent).last().unwrap_or(end);
    let mut copy = history.copy_at(branch, first)?;
    let fallback = (first, copy.to_sandbox_without_controllers());
    for position in first..end {
        if let Some(sandbox) = copy.sandbox().filter(|sandbox| sandbox.is_quiescent()) {
            return Some((position, sandbox.clone()));
        }
        history.reexecute(&mut copy, branch, position)?;
    }
    Some(fallback)
}

/// Restarts `sandbox`, the state at position `from`, with `scheduler`, and repeats the operations since then.
fn repeat_in_sandbox(
    history: &History<Target>,
    from: usize,
    sandbox: Sandbox,
    scheduler: Scheduler,
    log: InputLog,
) -> Result<SavedRun, Canceled> {
    // Extenders are not called; their stored responses are reused.
    let cache = Arc::new(ExtenderCache::default());
    for entry in (history.start()..from).filter_map(|position| history.entry(position)) {
        cache.load_responses(&entry.external.responses);
    }
    cache.load_responses(&[]);
    let span = history.machine().now() - sandbox.now();
    let in_flight = if sandbox.is_quiescent() {
        "nothing was in flight"
    } else {
        "in-flight work (an attempt, bindings, evictions, pods at Permit) was restarted"
    };
    let mut sandbox = sandbox.with_transport(Arc::<ExtenderCache>::clone(&cache));
    sandbox.restart_scheduler(scheduler, SharedInputLog::new(log));
    sandbox.mark("the last minutes");
    sandbox.note(&format!(
        "The last {} of a session that exceeded the history limit. The scheduler was \
         restarted on the cluster state at that time, when {in_flight}, and the operations were \
         repeated. Backoffs, attempt counts, the random number generator and plugin state were reset.",
        human_duration(span)
    ));
    let (mut original, mut repeated) = (Vec::new(), Vec::new());
    for (done, entry) in (from..history.position()).filter_map(|position| history.entry(position)).enumerate()
    {
        history.job().report(done, history.position() - from)?;
        cache.load_responses(&entry.external.responses);
        let n_outcomes = sandbox.scheduler().n_outcomes();
        match &entry.op {
            Operation::NextTimeout | Operation::TimeTo(_) => sandbox.advance_to(entry.summary.at, |_| true),
            Operation::Restart(_) => {}
            // A failure is ignored: either the operation also failed originally, or the comparison shows it.
            op => _ = op.execute(&mut sandbox, true),
        }
        original.extend(entry.summary.attempt.as_ref().map(|cycle| (cycle.pod.clone(), cycle.host.clone())));
        repeated
            .extend(sandbox.scheduler().last_attempt_after(n_outcomes).map(|cycle| (cycle.pod, cycle.host)));
    }
    let n_same = original.iter().zip(&repeated).take_while(|(a, b)| a == b).count();
    let comparison = RunComparison {
        n_original: original.len(),
        n_repeated: repeated.len(),
        n_same,
        first_difference: original.get(n_same).map(|(pod, _)| pod.clone()),
        extender_calls: cache.counts(),
    };
    sandbox.note(&comparison.to_string());
    sandbox.finish_recording(SAVED);
    Ok(SavedRun { span, n_cycles: sandbox.scheduler().n_outcomes(), comparison: Some(comparison) })
}
