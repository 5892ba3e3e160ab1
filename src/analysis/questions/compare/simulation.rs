//! Runs a sandbox for a comparison.

use schedscope_api::Duration;
use schedscope_recording::comparison::{RunLog, RunResult};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::run::run_with_observer;
use schedscope_sandbox::scenario::Scenario;

use crate::analysis::AnalysisError;

/// Runs a sandbox until it is idle or its scenario ends. Each cycle takes `cycle_time` of simulated time.
///
/// # Errors
/// Returns an error if the sandbox exceeds its object limit, or a pod keeps preempting without being scheduled.
pub fn simulate(sandbox: &mut Sandbox, cycle_time: Duration) -> Result<RunResult, AnalysisError> {
    let mut log = RunLog::new(sandbox.scheduler(), sandbox.now());
    run_with_observer(sandbox, cycle_time, &mut |sandbox, _| {
        log.on_events(sandbox.now(), sandbox.last_events());
        !sandbox.scenario().is_some_and(Scenario::is_over)
    })?;

    sandbox.api().quota.check()?;
    Ok(log.finish(sandbox.scheduler(), sandbox.now()))
}
