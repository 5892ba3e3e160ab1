//! The plugin calls of a cycle, obtained by running it again on an observed copy.
//!
//! The copy re-executes the history, so it receives the stored responses of extenders and never calls one.

mod log;
mod recorder;

use crate::debugger::Debugger;
use crate::history::Machine as _;
use crate::phases::stepping_copy;
pub use log::{
    ApiRequest, CallCounts, CallLog, CallResult, CalledNode, FilterPass, PhaseCalls, PluginCall, WrittenPart,
};
pub use recorder::CallRecorder;

/// Why the calls of a cycle are unavailable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallsError {
    /// There is no trace of a cycle.
    #[error("No scheduling cycle has run yet.")]
    NoCycle,
    /// The history does not contain the start of the cycle.
    #[error("The cycle began before the history does. The calls of the next cycle are available.")]
    NotInHistory,
    /// The user canceled the job.
    #[error("Canceled. Take a step to retry.")]
    Canceled,
    /// The scheduler is connected to a cluster.
    #[error("A live cycle cannot run again. Use :back cycle to see its calls in the history.")]
    Live,
}

/// Returns the calls of the displayed cycle, up to the debugger's position.
///
/// # Errors
/// Returns an error if there is no cycle, the history does not contain its start, or the job is canceled.
pub fn call_log(debugger: &Debugger) -> Result<CallLog, CallsError> {
    let trace = debugger.target().scheduler().view().cycle.ok_or(CallsError::NoCycle)?;
    let history = debugger.history();
    let branch = history.branch();
    let end = history.position();
    let before = history.find_back(end, |entry| entry.summary.cycles < trace.number);
    let start = before.map_or(history.start(), |position| position + 1);
    let (from, mut copy) = history.copy_before(branch, start).ok_or(CallsError::NotInHistory)?;

    let recorder = CallRecorder::new(trace);
    copy.scheduler_mut().disable_metrics();
    copy.set_lean(true);

    for position in from..=end {
        if position == start {
            copy.set_lean(false);
            recorder.attach(copy.scheduler_mut());
        }
        if position < end {
            history.job().report(position - from, end - from).map_err(|_| CallsError::Canceled)?;
            history.reexecute(&mut copy, branch, position).ok_or(CallsError::NotInHistory)?;
        }
    }

    let n_phases = debugger.position().phases_inside;
    if n_phases > 0
        && let Some(entry) = history.next_entry()
        && let Some(mut sandbox) = stepping_copy(&copy, entry)
    {
        for _ in 0..n_phases {
            sandbox.step_phase();
        }
    }

    recorder.finish().ok_or(CallsError::NotInHistory)
}
