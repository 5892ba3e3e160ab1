//! The phases of an attempt, and how each of them went.
//!
//! Only the code that leaves a phase, or that blocks in one, writes its result. Nothing else infers it.

use crate::framework::Status;
use crate::named_enum::named_enum;

named_enum! {
    /// The phases of a cycle, in order. If no node is feasible, PostFilter replaces all later phases.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Phase {
        /// Pops the pod and updates the snapshot.
        Pop,
        /// Runs the PreFilter plugins on the pod.
        PreFilter,
        /// Runs the Filter plugins on each node.
        Filter,
        /// Runs the PostFilter plugins, such as preemption, because no node is feasible.
        PostFilter,
        /// Runs the PreScore plugins on the feasible nodes.
        PreScore,
        /// Runs the Score plugins to rank the feasible nodes.
        Score,
        /// Selects one of the highest-scoring nodes.
        Select,
        /// Assumes the pod on its node in the cache.
        Assume,
        /// Runs the Reserve plugins, which reserve resources for the pod.
        Reserve,
        /// Runs the Permit plugins, which allow, delay or reject the pod.
        Permit,
        /// Waits for the Permit plugins that delay the pod.
        WaitOnPermit,
        /// Runs the PreBind plugins.
        PreBind,
        /// Writes the Binding to the API server.
        Bind,
        /// Runs the PostBind plugins.
        PostBind,
    }
}

/// How a phase went.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum PhaseResult {
    /// The attempt has not come this far.
    #[default]
    NotReached,
    /// The attempt went past the phase, or ended at it, without running it.
    Bypassed(Bypass),
    /// The phase has begun, and is blocked.
    Running(WaitsFor),
    /// The phase has ended with this status.
    Ended(Status),
}

/// Why a phase did not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bypass {
    /// It is not on this attempt's path: PostFilter if a node fits, WaitOnPermit without a Wait, or most phases of a
    /// resize.
    NotApplicable,
    /// PreFilter has rejected the pod for all nodes.
    RejectedAtPreFilter,
    /// The node is determined without scores.
    NoChoice,
    /// The operator has picked the node.
    Picked,
    /// PreBindPreFlight has failed, which runs before the wait at Permit.
    PreFlightFailed,
    /// The attempt was ended from outside, before this phase.
    Interrupted(Interruption),
}

/// What ends an attempt that has not failed by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interruption {
    /// The operator has declined it, or the scheduler has stopped writing.
    Aborted,
    /// The pod's group was not scheduled.
    GroupFailed,
    /// Another pod with the same UID was assumed.
    Superseded,
}

/// What a running phase waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitsFor {
    /// The response of an extender.
    Extender,
    /// The response to a write of a PostFilter plugin.
    Write,
    /// The evictions of a synchronous preemption.
    Evictions,
    /// The response to the patch of `nominatedNodeName`.
    Nomination,
    /// These Permit or PreBind plugins.
    Plugins(Vec<&'static str>),
    /// The response to the API call of this Bind plugin.
    Binding(&'static str),
}

impl PhaseResult {
    /// Returns whether the phase has ended with a rejection or an error, or the attempt was interrupted at it.
    pub fn is_failure(&self) -> bool {
        match self {
            Self::Ended(status) => status.is_rejected() || status.is_error(),
            Self::Bypassed(why) => matches!(why, Bypass::Interrupted(_)),
            Self::NotReached | Self::Running(_) => false,
        }
    }

    /// Returns whether the phase has made its decision. It may still wait for the API server to execute that.
    pub const fn has_run(&self) -> bool {
        match self {
            Self::Ended(_) | Self::Running(WaitsFor::Evictions | WaitsFor::Binding(_)) => true,
            Self::Running(
                WaitsFor::Extender | WaitsFor::Write | WaitsFor::Nomination | WaitsFor::Plugins(_),
            )
            | Self::NotReached
            | Self::Bypassed(_) => false,
        }
    }
}

/// The result of each phase of one attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PhaseResults {
    results: [PhaseResult; Phase::ALL.len()],
    is_over: bool,
}

impl PhaseResults {
    /// Creates the results of an attempt whose pod has been popped.
    pub fn popped() -> Self {
        let mut phases = Self { results: Default::default(), is_over: false };
        phases.set(Phase::Pop, PhaseResult::Ended(Status::SUCCESS));
        phases
    }

    /// Returns the result of a phase.
    pub const fn get(&self, phase: Phase) -> &PhaseResult {
        &self.results[phase as usize]
    }

    /// Returns whether no further phase runs.
    pub const fn is_over(&self) -> bool {
        self.is_over
    }

    /// Returns the last phase that [has run](PhaseResult::has_run).
    pub fn last(&self) -> Phase {
        Phase::ALL.into_iter().rfind(|phase| self.get(*phase).has_run()).unwrap_or(Phase::Pop)
    }

    /// Returns the phase that is blocked, and what it waits for.
    pub fn running(&self) -> Option<(Phase, &WaitsFor)> {
        Phase::ALL.into_iter().find_map(|phase| match self.get(phase) {
            PhaseResult::Running(waits_for) => Some((phase, waits_for)),
            PhaseResult::NotReached | PhaseResult::Bypassed(_) | PhaseResult::Ended(_) => None,
        })
    }

    /// Returns the phase that the next step runs. There is none while one is running.
    pub fn next(&self) -> Option<Phase> {
        if self.is_over || self.running().is_some() {
            return None;
        }
        Phase::ALL.into_iter().find(|phase| *self.get(*phase) == PhaseResult::NotReached)
    }

    /// Returns the phase at which the attempt has failed. PostFilter only follows a failure.
    pub fn failed(&self) -> Option<Phase> {
        Phase::ALL.into_iter().find(|phase| self.get(*phase).is_failure())
    }

    /// Stores the result of a phase.
    pub fn set(&mut self, phase: Phase, result: PhaseResult) {
        self.results[phase as usize] = result;
    }

    /// Marks the phases before `phase` that have not ended as bypassed.
    pub fn bypass_until(&mut self, phase: Phase, why: Bypass) {
        for result in &mut self.results[..phase as usize] {
            if matches!(result, PhaseResult::NotReached | PhaseResult::Running(_)) {
                *result = PhaseResult::Bypassed(why);
            }
        }
    }

    /// Discards the results from `phase` on.
    pub fn truncate(&mut self, phase: Phase) {
        self.results[phase as usize..].fill(PhaseResult::NotReached);
    }

    /// Makes `phase` the next one, although it may have run.
    pub(crate) fn repeat_from(&mut self, phase: Phase) {
        self.truncate(phase);
        self.is_over = false;
    }

    /// Ends the running phase with `status`, or else marks the next one as interrupted.
    pub(crate) fn interrupt(&mut self, why: Interruption, status: &Status) {
        self.is_over = false;
        if let Some((phase, _)) = self.running() {
            self.set(phase, PhaseResult::Ended(status.clone()));
        } else if let Some(phase) = self.next() {
            self.set(phase, PhaseResult::Bypassed(Bypass::Interrupted(why)));
        }
        self.finish();
    }

    /// Notes that no further phase runs.
    pub const fn finish(&mut self) {
        self.is_over = true;
    }
}
