//! Runs a sandbox headless until it is idle. Implements `schedscope run`.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, PodTable, Str, Time, Uid};

use crate::controllers::ControllerEventLog;
use crate::missed_requeue::{FlushObserver, MissedRequeue};
use crate::preemption_loop::PreemptionCounter;
pub use crate::preemption_loop::PreemptionLoop;
use crate::sandbox::{Sandbox, TICK};
use crate::scenario::Scenario;
use crate::store::CreateRejection;
use crate::workloads::Owner;

/// Maximum simulated time of a run with CronJobs and without a scenario. Jobs that overlap never leave it idle.
const CRON_JOB_HORIZON: Duration = Duration::from_secs(3600);

/// The final state of one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodResult {
    /// Namespace and name of the pod.
    pub pod: NamespacedName,
    /// The node that the pod is bound to.
    pub node: Option<Str>,
    /// The pod's scheduling state.
    pub state: PodState,
    /// The FailedScheduling message; empty if the pod is bound.
    pub message: String,
    /// The pod's nominated node.
    pub nominated_node: Option<Str>,
    /// The pod's priority.
    pub priority: i32,
    /// The pod's top controller, as `kind/namespace/name`.
    pub owner: Option<Str>,
}

/// The scheduling state of a pod at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum PodState {
    /// Bound to a node.
    Bound,
    /// Unschedulable, or scheduling failed with an error.
    Pending,
    /// Gated by a PreEnqueue plugin.
    Gated,
    /// Deleted during the run.
    Gone,
    /// No profile matches the pod's `schedulerName`.
    #[strum(serialize = "not evaluated")]
    NotEvaluated,
}

impl PodState {
    /// Returns the lowercase name of the state.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Whether the scheduler found no node for the pod, or has not tried it because it is gated.
    pub const fn is_pending(self) -> bool {
        matches!(self, Self::Pending | Self::Gated)
    }
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct RunSummary {
    /// Pods that were pending at the start, and pods that were created later and still exist, sorted by name.
    pub pods: Vec<PodResult>,
    /// The pods that the run had to schedule and that are gone, in the order of their ends, each with the node that it was bound to.
    pub ended: Vec<(NamespacedName, Option<Str>)>,
    /// Preempted pods, sorted by name.
    pub evicted: Vec<NamespacedName>,
    /// The pods and claims that admission rejected, and that are still missing.
    pub rejected: Vec<CreateRejection>,
    /// Number of scheduling cycles.
    pub cycles: u64,
    /// Simulated time, in milliseconds.
    pub simulated_ms: u64,
    /// The pods that only the periodic flush got scheduled.
    pub missed_requeue: Option<MissedRequeue>,
    /// Why the run was abandoned before it became idle, if it was.
    pub preemption_loop: Option<PreemptionLoop>,
}

/// One step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunStep {
    /// A scheduling cycle.
    Cycle,
    /// An advance of time to the next timer.
    Timeout,
    /// An advance of time to this instant.
    TimeTo(Time),
}

/// Runs scheduling cycles and advances time until the sandbox is idle: no pod is being bound or terminating,
/// and every schedulable pod has had two more attempts since the last binding or deletion.
pub fn run_until_idle(sandbox: &mut Sandbox) -> RunSummary {
    run_with_cycle_time(sandbox, Duration::ZERO, &mut |_, _| true)
}

/// Like `run_until_idle`, but each cycle takes `cycle_time` of simulated time. Calls `observer` after each step.
pub fn run_with_cycle_time(
    sandbox: &mut Sandbox,
    cycle_time: Duration,
    observer: &mut dyn FnMut(&Sandbox, RunStep) -> bool,
) -> RunSummary {
    let before = sandbox.api().objects().pods.clone();
    let mut flushes = FlushObserver::new(sandbox.scheduler());
    let mut evicted = BTreeSet::new();
    let mut ended = Vec::new();
    let result = run_with_observer(sandbox, cycle_time, &mut |sandbox, step| {
        evicted.extend(sandbox.last_events().iter().filter_map(preempted_pod));
        ended.extend(sandbox.last_events().iter().filter_map(|event| ended_pod(event, &before)));
        flushes.observe(sandbox.scheduler(), sandbox.last_events());
        observer(sandbox, step)
    });
    RunSummary {
        ended,
        evicted: evicted.into_iter().collect(),
        missed_requeue: flushes.missed_requeue(),
        preemption_loop: result.err(),
        ..summary(sandbox, &before)
    }
}

/// Returns the pod that an event marks as a victim. Its deletion does not show that, because controllers delete pods too.
fn preempted_pod(event: &WatchEvent) -> Option<NamespacedName> {
    let WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(new) } = event else { return None };
    (new.is_preempted() && !old.is_preempted()).then(|| new.key())
}

/// Returns the pod that an event deletes, with its node, unless it was already bound `before` the run.
fn ended_pod(event: &WatchEvent, before: &PodTable) -> Option<(NamespacedName, Option<Str>)> {
    let WatchEvent::Deleted(Object::Pod(pod)) = event else { return None };
    let was_bound = before.get(&pod.key()).is_some_and(|old| old.uid() == pod.uid() && old.is_assigned());
    (!was_bound).then(|| (pod.key(), pod.is_assigned().then(|| pod.spec.node_name.clone())))
}

/// Runs scheduling cycles and advances time until the sandbox is idle. Calls `observer` after each step and
/// stops early if it returns false or the sandbox exceeds its object limit. Returns whether the run
/// completed.
///
/// # Errors
/// Returns an error if a pod keeps preempting without being scheduled, unless a scenario is still running.
pub fn run_with_observer(
    sandbox: &mut Sandbox,
    cycle_time: Duration,
    observer: &mut dyn FnMut(&Sandbox, RunStep) -> bool,
) -> Result<bool, PreemptionLoop> {
    let mut preemptions = PreemptionCounter::new(sandbox.scheduler());
    let mut result = Ok(());
    let is_complete = run_steps(sandbox, cycle_time, &mut |sandbox, step| {
        if !sandbox.scenario().is_some_and(Scenario::has_pending_work) {
            result = preemptions.observe(sandbox.scheduler());
        }
        observer(sandbox, step) && result.is_ok()
    });
    result.map(|()| is_complete)
}

fn run_steps(
    sandbox: &mut Sandbox,
    cycle_time: Duration,
    observer: &mut dyn FnMut(&Sandbox, RunStep) -> bool,
) -> bool {
    let mut last = ProgressCounters::new(sandbox);
    let mut n_idle = 0;
    let mut has_waited_for_faults = false;
    let horizon = sandbox.now() + CRON_JOB_HORIZON;

    let mut should_continue = true;
    let mut apply = |sandbox: &mut Sandbox, step: RunStep| {
        let has_moved = sandbox.capture_events(|sandbox| match step {
            RunStep::Cycle => sandbox.step_cycle(),
            RunStep::Timeout => sandbox.advance_to_next_timeout(),
            RunStep::TimeTo(to) => {
                sandbox.advance_time_to(to);
                true
            }
        });
        should_continue = should_continue && observer(sandbox, step) && sandbox.api().quota.check().is_ok();
        should_continue && has_moved
    };

    loop {
        let can_step = sandbox.can_step();
        let has_stepped = can_step && apply(sandbox, RunStep::Cycle);
        if can_step && !has_stepped {
            return false;
        }

        let has_scenario_work = sandbox.scenario().is_some_and(Scenario::has_pending_work);
        let progress = ProgressCounters::new(sandbox);
        if progress != last || has_scenario_work {
            last = progress;
            has_waited_for_faults = false;
            n_idle = 0;
        } else if has_stepped {
            n_idle += 1;
        }

        if n_idle > 2 * sandbox.scheduler().n_pending() + 2 {
            // Further attempts are pointless until a pod is evicted, ready or gone, however long that takes.
            // Delayed calls and events are awaited only once, because every further attempt may add some.
            let delayed = if has_waited_for_faults { None } else { sandbox.faults.last_timeout() };
            has_waited_for_faults |= delayed.is_some();
            let changes = [sandbox.api().next_timeout(), sandbox.controllers.next_awaited_change()];
            let Some(at) = delayed.or_else(|| changes.into_iter().flatten().min()) else { return true };

            let to = at.max(sandbox.now() + TICK);
            if !apply(sandbox, RunStep::TimeTo(to)) {
                return false;
            }
            n_idle = 0;
            continue;
        }

        let to = if has_stepped {
            if cycle_time.is_zero() && !has_scenario_work {
                continue;
            }
            sandbox.now() + cycle_time
        } else {
            let is_endless =
                sandbox.now() >= horizon && !has_scenario_work && sandbox.controllers.has_schedules();
            if sandbox.is_settled() || is_endless {
                return true;
            }
            let Some(at) = sandbox.next_timeout() else { return true };
            at
        };

        while sandbox.next_timeout().is_some_and(|at| at <= to) {
            if !apply(sandbox, RunStep::Timeout) {
                return false;
            }
        }
        if to > sandbox.now() && !apply(sandbox, RunStep::TimeTo(to)) {
            return false;
        }
    }
}

fn summary(sandbox: &Sandbox, before: &PodTable) -> RunSummary {
    let mut pending: BTreeMap<&NamespacedName, &Uid> = before
        .unassigned()
        .iter()
        .filter(|(_, pod)| !pod.is_terminal())
        .map(|(key, pod)| (key, pod.uid()))
        .collect();
    let created = sandbox.api().objects().pods.changes_since(before).filter(|change| change.old.is_none());
    pending.extend(created.filter_map(|change| Some((change.key, change.new?.uid()))));
    let results = pending.iter().map(|(key, uid)| pod_result(sandbox, key, uid)).collect();

    RunSummary {
        pods: results,
        rejected: sandbox.api().rejections().iter().cloned().collect(),
        cycles: sandbox.scheduler().counts().cycles,
        simulated_ms: u64::try_from(sandbox.elapsed().as_millis()).unwrap_or(u64::MAX),
        ..RunSummary::default()
    }
}

/// Returns the current state of a pod.
pub fn pod_result(sandbox: &Sandbox, key: &NamespacedName, uid: &Uid) -> PodResult {
    let scheduler = sandbox.scheduler();
    let pod = sandbox.api().objects().pods.get(key).filter(|pod| pod.uid() == uid);
    let Some(pod) = pod else {
        return PodResult {
            pod: key.clone(),
            node: None,
            state: PodState::Gone,
            message: "deleted".to_owned(),
            nominated_node: None,
            priority: 0,
            owner: None,
        };
    };

    let node = Some(&pod.spec.node_name).filter(|name| !name.is_empty()).cloned();
    let gate = scheduler.gating_plugin(uid);
    let (state, message) = if node.is_some() {
        (PodState::Bound, String::new())
    } else if !scheduler.has_profile(&pod.spec.scheduler_name) {
        (PodState::NotEvaluated, scheduler.not_evaluated(&pod.spec.scheduler_name).to_string())
    } else if let Some(plugin) = gate {
        let message = scheduler.last_message(uid).map(|message| format!(" {message}")).unwrap_or_default();
        (PodState::Gated, format!("gated by {plugin}.{message}"))
    } else {
        (PodState::Pending, scheduler.last_message(uid).map(ToString::to_string).unwrap_or_default())
    };

    let nominated_node = Some(&pod.status.nominated_node_name).filter(|name| !name.is_empty()).cloned();
    let owner = sandbox.workloads().owners(pod).pop().map(|owner| {
        let (kind, name) = match owner {
            Owner::Workload(top) => (top.workload.kind_name(), &*top.workload.metadata.name),
            Owner::Unknown(reference) => (reference.kind.as_str(), reference.name.as_str()),
        };
        Str::from(format!("{kind}/{}/{name}", key.namespace))
    });
    PodResult { pod: key.clone(), node, state, message, nominated_node, priority: pod.priority(), owner }
}

/// Counters whose change indicates progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ProgressCounters {
    bound: u64,
    preempted: u64,
    n_pods: usize,
    /// Number of controller events that made progress.
    n_progress: u64,
    /// Number of calls that faults still affect.
    n_faults: u64,
}

impl ProgressCounters {
    fn new(sandbox: &Sandbox) -> Self {
        let counts = sandbox.scheduler().counts();
        Self {
            bound: counts.bound,
            preempted: counts.preempted,
            n_pods: sandbox.api().objects().pods.len(),
            n_progress: sandbox.controllers().map_or(0, ControllerEventLog::n_progress),
            n_faults: sandbox.faults.n_remaining(),
        }
    }
}
