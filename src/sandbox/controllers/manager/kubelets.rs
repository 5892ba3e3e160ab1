//! Simulated kubelets, which start pods once their images are pulled, and run, restart and terminate them.
//!
//! This is a stand-in for `pkg/kubelet`, not a port: a state machine whose durations are set by pod
//! annotations (`docs/reference/controllers.md`). The visible state matches real kubelets: phase, conditions and the node's
//! images. A container that exits is restarted according to the pod's `restartPolicy`, with CrashLoopBackOff
//! delays (10 s, doubling up to 5 min, reset after 10 min of running). A terminal pod is removed from the
//! store because the scheduler's watch excludes it; its owner is notified and API clients still see it. A
//! node that is down does no work and reports no status.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::json;

use schedscope_api::finished_pod::KubeletRejection;
use schedscope_api::objects::{Container, Pod, PodReadiness};
use schedscope_api::time::parse_human_duration;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time, Uid};

use super::images::Images;
use super::pods::{annotation, changed_pod, set_condition};
use super::settings::{ControllerKind, ControllerSettings};
use crate::controllers::context::{Controller, ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::kubelet_admission::StartFailure;
use crate::controllers::pod_replacement::is_controlled_by;
use crate::controllers::timers::Timer;
use crate::edit::{EditError, EditOutcome, kubectl};
use crate::pod_timing::{min_start_time, min_stop_time};
use crate::store::eviction::is_ready;
use crate::store::grace_period;

const NAME: &str = "kubelet";

const BACKOFF_FIRST: Duration = Duration::from_secs(10);
const BACKOFF_MAX: Duration = Duration::from_secs(300);
/// Run time after which the restart backoff is reset.
const BACKOFF_RESET_AFTER: Duration = Duration::from_secs(600);

/// The lifecycle state of a pod on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RunState {
    /// Images are being pulled and containers created.
    Starting,
    Running,
    /// A container has exited and is waiting to be restarted.
    BackOff,
    Stopping,
}

/// The kubelet's state for one pod.
#[derive(Clone, Debug)]
struct PodRun {
    uid: Uid,
    node: Str,
    state: RunState,
    /// Time of the latest container start.
    started: Time,
    ready_at: Option<Time>,
    ends_at: Option<Time>,
    /// Restarts since the backoff was last reset.
    consecutive_restarts: u32,
}

/// The kubelets of all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Kubelets {
    runs: BTreeMap<NamespacedName, PodRun>,
    images: Images,
    /// The nodes that are down.
    down: BTreeSet<Str>,
}

impl Controller for Kubelets {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        match event.object() {
            Object::Node(node) => _ = cx.queue.insert(Item::Node(node.name().clone())),
            Object::Pod(pod) if pod.is_assigned() => {
                let is_deleted = matches!(event, WatchEvent::Deleted(_));
                cx.pods_by_node.update(&pod.spec.node_name, pod.key(), is_deleted);
            }
            _ => {}
        }
        cx.queue.extend(changed_pod(event).map(|pod| Item::Pod(pod.key())));
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        let is_enabled = cx.settings.is_enabled(ControllerKind::Kubelets);
        match item {
            Item::Node(name) => {
                let Some(node) = cx.api.objects().node(name) else { return self.forget_node(cx, name) };
                self.images.sync_node(node);
                // The node was recreated during its quarantine, which pod garbage collection cancels next.
                if is_enabled && cx.timers.is_set(&Timer::Orphans(name.clone())) {
                    self.resume(cx);
                }
            }
            Item::Pod(key) if is_enabled => self.sync_pod(cx, key),
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        match timer {
            _ if !cx.settings.is_enabled(ControllerKind::Kubelets) => {}
            Timer::Pod(key) => self.step_pod(cx, key),
            Timer::Report(node) if !self.down.contains(node) => self.images.report(cx, node),
            _ => {}
        }
    }
}

impl Kubelets {
    /// Whether any pod has a state transition ahead. Pods in a restart loop or on a node that is down do not
    /// count.
    pub(super) fn has_pending_work(&self) -> bool {
        self.runs.values().filter(|run| !self.down.contains(&run.node)).any(|run| match run.state {
            RunState::Starting | RunState::Stopping => true,
            RunState::Running => run.consecutive_restarts == 0 && run.next_transition().is_some(),
            RunState::BackOff => false,
        })
    }

    fn sync_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let pod = cx.pod(key).filter(|pod| pod.is_assigned());
        if self.runs.get(key).is_some_and(|run| pod.as_ref().is_none_or(|pod| *pod.uid() != run.uid)) {
            self.forget_pod(cx, key);
        }

        let Some(pod) = pod else { return };
        if self.down.contains(&pod.spec.node_name) {
            cx.timers.cancel(&Timer::Pod(key.clone()));
            return;
        }

        let state = self.runs.get(key).map(|run| run.state);
        let has_timer = cx.timers.is_set(&Timer::Pod(key.clone()));
        match state {
            Some(RunState::Stopping) if has_timer => {}
            _ if pod.is_terminating() => self.stop(cx, key, &pod),
            None if !admit(cx, &pod) => {}
            None if pod.status.phase == "Running" => self.adopt_existing(cx, key, &pod),
            None => self.start(cx, key, &pod),
            Some(_) => {}
        }
    }

    fn forget_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        self.runs.remove(key);
        cx.restarts.remove(key);
        cx.timers.cancel(&Timer::Pod(key.clone()));
    }

    /// Adopts a pod that is already running.
    fn adopt_existing(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName, pod: &Arc<Pod>) {
        let ends_at = run_time(cx, pod).map(|time| cx.now + time);
        let run = PodRun { ends_at, ..PodRun::new(pod, RunState::Running, cx.now) };
        run.set_timer(cx, key);
        self.runs.insert(key.clone(), run);
        if pod.readiness() == PodReadiness::Unreported {
            let mut ready = Pod::clone(pod);
            set_condition(&mut ready, "Ready", true, "", cx.now);
            cx.update_pod(pod, ready);
        }
    }

    fn start(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName, pod: &Arc<Pod>) {
        let pulled = self.images.pull_all(cx, pod);
        let base = duration(pod, "start-time").unwrap_or(cx.settings.start_time);
        let starts_at = pulled + base + cx.random_duration(base);
        if pulled > cx.now {
            let event =
                EventMessage::normal("Pulling", format!("pulls its images onto {}", pod.spec.node_name));
            cx.log_event(NAME, "Pod", key, event);
        }
        self.runs.insert(key.clone(), PodRun::new(pod, RunState::Starting, starts_at));
        cx.timers.set(Timer::Pod(key.clone()), starts_at);
    }

    fn stop(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName, pod: &Arc<Pod>) {
        let latest = pod.metadata.deletion_timestamp.unwrap_or(cx.now).max(cx.now);
        let time = stop_time(pod, cx.settings).min(grace_period(pod));
        let removed_at = latest.min(cx.now + time);
        let run =
            self.runs.entry(key.clone()).or_insert_with(|| PodRun::new(pod, RunState::Stopping, cx.now));
        run.state = RunState::Stopping;
        cx.timers.set(Timer::Pod(key.clone()), removed_at);
    }

    /// Advances a pod whose timer has fired.
    fn step_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let has_kubelet = |node: &Str| !self.down.contains(node) && cx.api.objects().node(node).is_some();
        let Some(pod) = cx.pod(key).filter(|pod| has_kubelet(&pod.spec.node_name)) else { return };
        let Some(run) = self.runs.get_mut(key) else { return };

        match run.state {
            RunState::Stopping => {
                self.forget_pod(cx, key);
                cx.api.remove(Kind::Pod, key);
            }
            RunState::Starting | RunState::BackOff => {
                let is_restart = run.state == RunState::BackOff;
                run.state = RunState::Running;
                run.started = cx.now;
                let wait = duration(&pod, "ready-time")
                    .or(Some(min_start_time(&pod)))
                    .filter(|wait| !wait.is_zero());
                run.ready_at = wait.map(|wait| cx.now + wait);
                run.ends_at = run_time(cx, &pod).map(|time| cx.now + time);
                let is_ready = run.ready_at.is_none();
                run.set_timer(cx, key);
                set_running_status(cx, &pod, is_ready);

                let (reason, note) = if is_restart {
                    ("Restarted", "its container is restarted".to_owned())
                } else {
                    ("Started", format!("runs on {}", pod.spec.node_name))
                };
                cx.log_event(NAME, "Pod", key, EventMessage::progress(reason, note));
            }
            RunState::Running if run.ready_at.is_some_and(|at| at <= cx.now) => {
                run.ready_at = None;
                run.set_timer(cx, key);
                set_running_status(cx, &pod, true);
            }
            RunState::Running if run.ends_at.is_some_and(|at| at <= cx.now) => self.on_exit(cx, key, &pod),
            RunState::Running => {}
        }
    }

    /// Handles the exit of a pod's containers: restarts them or ends the pod.
    fn on_exit(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName, pod: &Arc<Pod>) {
        let Some(run) = self.runs.get_mut(key) else { return };

        let has_succeeded = succeeds(cx, pod);
        let policy = pod.spec.restart_policy();
        let is_restarted = policy == "Always" || (policy == "OnFailure" && !has_succeeded);
        if !is_restarted {
            let containers = run.terminated_statuses(pod, has_succeeded, cx.restart_count(key), cx.now);
            self.forget_pod(cx, key);
            let (phase, reason, event) = if has_succeeded {
                ("Succeeded", "PodCompleted", EventMessage::progress("Completed", "has succeeded"))
            } else {
                ("Failed", "PodFailed", EventMessage::warning("Failed", "has failed").repeatable())
            };
            cx.log_event(NAME, "Pod", key, event);

            let mut terminal = Pod::clone(pod);
            phase.clone_into(&mut terminal.status.phase);
            set_readiness(&mut terminal, false, reason, cx.now);
            cx.api.end_pod(terminal.clone(), Some(containers));
            return cx.on_pod_finished(&terminal);
        }

        if cx.now.saturating_since(run.started) >= BACKOFF_RESET_AFTER {
            run.consecutive_restarts = 0;
        }
        let wait = match run.consecutive_restarts {
            0 => Duration::ZERO,
            n => BACKOFF_FIRST.saturating_mul(2_u32.saturating_pow(n - 1)).min(BACKOFF_MAX),
        };

        *cx.restarts.entry(key.clone()).or_default() += 1;
        run.consecutive_restarts += 1;
        run.state = RunState::BackOff;
        run.ends_at = None;
        let at = cx.now + wait + cx.settings.start_time;
        cx.timers.set(Timer::Pod(key.clone()), at);

        if !wait.is_zero() {
            let event =
                EventMessage::warning("BackOff", "back-off restarting its failed container").repeatable();
            cx.log_event(NAME, "Pod", key, event);
        }

        let mut waiting = Pod::clone(pod);
        set_readiness(&mut waiting, false, "ContainersNotReady", cx.now);
        cx.update_pod(pod, waiting);
        cx.queue.insert(Item::Owner(key.clone()));
    }

    /// Takes a node down: its pods no longer start, end or report status.
    pub(crate) fn node_down(
        &mut self,
        cx: &mut ControllerContext<'_>,
        node: &Str,
    ) -> Result<EditOutcome, EditError> {
        kubectl::get_node(cx.api, node)?;
        if !self.down.insert(node.clone()) {
            return Err(EditError::NodeAlreadyDown(node.clone()));
        }
        for pod in cx.pods_on(node) {
            cx.timers.cancel(&Timer::Pod(pod.key()));
        }
        let grace = cx.settings.node_monitor_grace;
        cx.timers.set(Timer::NodeMonitorGrace(node.clone()), cx.now + grace);
        let is_monitored = cx.settings.is_enabled(ControllerKind::Nodes);
        Ok(EditOutcome::NodeDown(node.clone(), is_monitored.then_some(grace)))
    }

    /// Brings a node back up and resumes its pods.
    pub(crate) fn node_up(
        &mut self,
        cx: &mut ControllerContext<'_>,
        node: &Str,
    ) -> Result<EditOutcome, EditError> {
        if !self.down.remove(node) {
            return Err(EditError::NodeNotDown(node.clone()));
        }

        cx.timers.cancel(&Timer::NodeMonitorGrace(node.clone()));
        super::node_lifecycle::mark_ready(cx, node);

        for pod in cx.pods_on(node) {
            let key = pod.key();
            let run = match self.runs.get(&key) {
                Some(run) if !pod.is_terminating() => run,
                _ => {
                    self.sync_pod(cx, &key);
                    continue;
                }
            };

            let was_ready = run.state == RunState::Running && run.ready_at.is_none();
            if let Some(at) = run.next_transition() {
                cx.timers.set(Timer::Pod(key.clone()), at.max(cx.now));
            }
            if was_ready && !is_ready(&pod) {
                set_running_status(cx, &pod, true);
            }
        }

        self.images.schedule_report(cx, node);
        Ok(EditOutcome::NodeUp(node.clone()))
    }

    /// Resumes the kubelets. Missed transitions become due immediately.
    pub(super) fn resume(&mut self, cx: &mut ControllerContext<'_>) {
        for (key, run) in &self.runs {
            let timer = Timer::Pod(key.clone());
            if let Some(at) = run.next_transition()
                && !cx.timers.is_set(&timer)
            {
                cx.timers.set(timer, at.max(cx.now));
            }
        }
    }

    /// Drops the state and timers of a deleted node.
    fn forget_node(&mut self, cx: &mut ControllerContext<'_>, node: &Str) {
        self.down.remove(node);
        self.images.forget_node(node);
        cx.timers.cancel(&Timer::NodeMonitorGrace(node.clone()));
        cx.timers.cancel(&Timer::Report(node.clone()));
    }
}

/// Returns whether a pod may start. If it may not, it is left Pending, with an Event.
fn admit(cx: &mut ControllerContext<'_>, pod: &Pod) -> bool {
    let key = pod.key();
    let previous = cx.admission.failure(&key).cloned();
    let Some(failure) = cx.admission.admit(cx.api.objects(), pod) else { return true };

    if let StartFailure::Rejected(rejection) = &failure
        && cx.api.prediction.is_none()
        && !is_replaced_in_vain(cx, pod, rejection)
    {
        cx.log_event(NAME, "Pod", &key, EventMessage::warning("Failed", format!("has failed: {failure}")));
        let mut failed = pod.clone();
        "Failed".clone_into(&mut failed.status.phase);
        cx.api.end_pod(failed.clone(), None);
        cx.on_pod_finished(&failed);
    } else if previous.as_ref() != Some(&failure) {
        cx.log_event(NAME, "Pod", &key, EventMessage::warning("Failed", format!("cannot start: {failure}")));
        let mut pending = pod.clone();
        "Pending".clone_into(&mut pending.status.phase);
        cx.update_pod(pod, pending);
    }
    false
}

/// Whether the replacements of a rejected pod would be rejected too, without end.
fn is_replaced_in_vain(cx: &ControllerContext<'_>, pod: &Pod, rejection: &KubeletRejection) -> bool {
    if pod.metadata.controller().is_none() || is_controlled_by(pod, "Job") {
        return false;
    }

    // The scheduler repeats all other checks of a kubelet, so a pod that it has bound has only lost a race.
    let owner = cx.workloads.controller_of(&pod.metadata).filter(|it| it.is_simulated);
    owner.is_none_or(|it| !it.workload.template().spec.node_name.is_empty())
        || matches!(rejection, KubeletRejection::Pressure(_) | KubeletRejection::Other(_))
}

/// Writes the status of a running pod.
fn set_running_status(cx: &mut ControllerContext<'_>, old: &Pod, is_ready: bool) {
    let mut pod = old.clone();
    "Running".clone_into(&mut pod.status.phase);
    pod.status.start_time.get_or_insert(cx.now);
    set_condition(&mut pod, "Initialized", true, "", cx.now);
    set_readiness(&mut pod, is_ready, if is_ready { "" } else { "ContainersNotReady" }, cx.now);
    cx.update_pod(old, pod);
    cx.queue.insert(Item::Owner(old.key()));
}

fn set_readiness(pod: &mut Pod, is_ready: bool, reason: &str, now: Time) {
    set_condition(pod, "ContainersReady", is_ready, reason, now);
    set_condition(pod, "Ready", is_ready, reason, now);
}

impl PodRun {
    fn new(pod: &Pod, state: RunState, started: Time) -> Self {
        let uid = pod.uid().clone();
        let node = pod.spec.node_name.clone();
        Self { uid, node, state, started, ready_at: None, ends_at: None, consecutive_restarts: 0 }
    }

    /// Sets the pod's timer to its next transition, if there is one.
    fn set_timer(&self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        if let Some(at) = self.next_transition() {
            cx.timers.set(Timer::Pod(key.clone()), at);
        }
    }

    /// Returns the earliest time of the pod's next transition.
    fn next_transition(&self) -> Option<Time> {
        match self.state {
            RunState::Running => [self.ready_at, self.ends_at].into_iter().flatten().min(),
            _ => Some(self.started),
        }
    }

    /// Builds `status.containerStatuses` for a pod whose containers have terminated permanently.
    fn terminated_statuses(
        &self,
        pod: &Pod,
        has_succeeded: bool,
        restarts: u32,
        now: Time,
    ) -> serde_json::Value {
        let status = |container: &Container| {
            json!({
                "name": &*container.name, "image": &*container.image, "imageID": "", "ready": false,
                "started": false, "restartCount": restarts,
                "state": {"terminated": {
                    "exitCode": i32::from(!has_succeeded),
                    "reason": if has_succeeded { "Completed" } else { "Error" },
                    "startedAt": self.started.truncate_to_second().to_rfc3339(),
                    "finishedAt": now.truncate_to_second().to_rfc3339(),
                }},
            })
        };

        pod.spec.containers.iter().map(status).collect()
    }
}

/// Parses a duration annotation. Returns `None` if it is missing or invalid.
fn duration(pod: &Pod, name: &str) -> Option<Duration> {
    annotation(pod, name).and_then(parse_human_duration)
}

fn stop_time(pod: &Pod, settings: &ControllerSettings) -> Duration {
    duration(pod, "stop-time").unwrap_or_else(|| settings.stop_time.max(min_stop_time(pod)))
}

/// Returns how long a simulated kubelet with the default settings takes to stop a pod, if its grace period allows that.
pub fn simulated_stop_time(pod: &Pod) -> Duration {
    stop_time(pod, &ControllerSettings::default())
}

/// Returns how long a simulated kubelet runs a pod's containers, unless that is for ever or chance decides it.
pub fn simulated_run_time(pod: &Pod) -> Option<Duration> {
    duration(pod, "run-time")
}

/// Returns how long the pod runs; `None` means forever. The `run-time` annotation is a duration such as `30s`
/// or a range such as `10s-2m`, sampled uniformly.
fn run_time(cx: &mut ControllerContext<'_>, pod: &Pod) -> Option<Duration> {
    if let Some(text) = annotation(pod, "run-time") {
        let (from, to) = text.split_once('-').unwrap_or((text, text));
        let from = parse_human_duration(from.trim())?;
        let to = parse_human_duration(to.trim())?;
        return Some(from + cx.random_duration(to.saturating_sub(from)));
    }
    let half = cx.settings.job_time / 2;
    is_controlled_by(pod, "Job").then(|| half + cx.random_duration(cx.settings.job_time))
}

/// Whether the pod succeeds, according to its `outcome` annotation: `Succeeded`, `Failed`, or a failure rate
/// such as `20%`.
fn succeeds(cx: &mut ControllerContext<'_>, pod: &Pod) -> bool {
    let Some(text) = annotation(pod, "outcome") else { return true };
    match text.strip_suffix('%').and_then(|percent| percent.trim().parse::<usize>().ok()) {
        Some(percent) => cx.rng.below(100) >= percent,
        None => !text.eq_ignore_ascii_case("failed"),
    }
}
