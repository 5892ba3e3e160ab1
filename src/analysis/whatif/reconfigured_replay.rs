//! Replays a recording under a different scheduler configuration.
//!
//! A recording contains all inputs of a scheduler, including those caused by its own effects: a binding comes
//! back as a pod update. Another configuration produces other effects, so those updates cannot be reused. The
//! recording is therefore played twice in lockstep: by the recorded scheduler, which identifies its own
//! effects, and by a sandbox with the other configuration, which receives all other inputs and handles its
//! own effects.
//!
//! Carried over, at their original times: objects that other clients created, updated or deleted; the same
//! number of scheduling cycles; pods that were manually activated, allowed or rejected. Omitted: the recorded
//! scheduler's bindings, nominations, conditions, evictions and writes, with the changes that they caused;
//! changes to claims and volumes after the first cycle (the sandbox's controllers make their own); extender
//! responses. Whenever the recorded scheduler is idle, the other one runs until it is idle too. A snapshot at the
//! start or after a gap is carried over as the changes to its objects. The result is another recording.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, Write};
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Kind, NamespacedName, Object, SelectedVersion, Time, Uid};
use schedscope_recording::recorder::{InputLog, Recorder, RecorderError, RecorderOptions};
use schedscope_recording::{
    BranchReader, Compression, Divergence, Header, HeaderError, Open, ReadError, Record, RecordedSnapshot,
    Replayer,
};
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::{Sandbox, TICK};
use schedscope_scheduler::config::SchedulerConfig;
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::runtime::{ProfileError, Registry, build_profiles};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::tasks::TaskMode;
use schedscope_scheduler::{SchedulerError, SchedulerOptions};

/// The pod condition that a scheduler sets.
const POD_SCHEDULED: &str = "PodScheduled";

/// An error from replaying a recording under another configuration.
#[derive(Debug, thiserror::Error)]
pub enum ReconfigureError {
    /// The recording cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A snapshot of the recording cannot be restored.
    #[error(transparent)]
    Snapshot(#[from] Divergence),
    /// The recording's header does not describe a scheduler of this build.
    #[error("cannot create the scheduler: {0}")]
    Header(HeaderError),
    /// The profiles of the other configuration cannot be built.
    #[error("cannot create the scheduler: {0}")]
    Profiles(ProfileError),
    /// The other scheduler cannot be created.
    #[error("cannot create the scheduler: {0}")]
    Scheduler(SchedulerError),
    /// The resulting recording cannot be written.
    #[error(transparent)]
    Recorder(#[from] RecorderError),
}

impl From<HeaderError> for ReconfigureError {
    fn from(error: HeaderError) -> Self {
        Self::Header(error)
    }
}

/// The result of replaying under another configuration.
#[derive(Debug)]
pub struct ReconfiguredReplay {
    /// The recording of the resulting session.
    pub recording: Vec<u8>,
    /// Notes for the user on which inputs were omitted, and how many.
    pub notes: Vec<String>,
}

/// Replays a recording under another configuration. If it contains rewinds, the last branch is used. `version`
/// is that for which the release of `config` was selected.
///
/// # Errors
/// Returns an error if the recording cannot be read, or if no scheduler can be created from its header or
/// from `config`.
pub fn replay_with_config<R: BufRead>(
    open: Open<'_, R>,
    config: &SchedulerConfig,
    version: Option<SelectedVersion>,
    registry: &Registry,
    compression: Compression,
) -> Result<ReconfiguredReplay, ReconfigureError> {
    let branch = BranchReader::open(open)?;
    let header = branch.header();
    let options = rerun_options(header, config)?;
    let source = format!("what if: {}", header.source);
    let omissions = Inventory { omitted_extenders: config.extender_urls(), ..Inventory::default() };
    let new_header =
        Header::new(config, &options, header.start, &source)?.with_version(version).with_coverage(&omissions);

    let buffer = SharedBuffer::default();
    let recorder_options = RecorderOptions { compression, ..RecorderOptions::default() };
    let (recorder, input_log) = Recorder::start(Box::new(buffer.clone()), &new_header, recorder_options)?;

    let Lockstep { mut sandbox, omitted, .. } =
        Lockstep::play(branch, config, options, registry, Some(input_log))?;
    sandbox.finish_recording("the recorded session ended here");
    recorder.finish()?;

    let notes = omitted.into_iter().map(|(category, n)| format!("left out: {category} ({n})")).collect();
    Ok(ReconfiguredReplay { recording: buffer.take(), notes })
}

/// Returns the options with which a recording is rerun under `config`.
pub(super) fn rerun_options(
    header: &Header,
    config: &SchedulerConfig,
) -> Result<SchedulerOptions, HeaderError> {
    Ok(SchedulerOptions { task_mode: TaskMode::AtOnce, is_tracing: false, ..header.options()? }
        .configured(config))
}

/// Like [`replay_with_config`], but returns only the final state.
pub(super) fn rerun<R: BufRead>(
    branch: BranchReader<R>,
    config: &SchedulerConfig,
    options: SchedulerOptions,
    registry: &Registry,
) -> Result<Sandbox, ReconfigureError> {
    Ok(Lockstep::play(branch, config, options, registry, None)?.sandbox)
}

/// The effects of the recorded scheduler.
#[derive(Default)]
struct SchedulerWrites {
    bound: BTreeSet<Uid>,
    evicted: BTreeSet<Uid>,
    written: BTreeSet<(Kind, NamespacedName)>,
    /// The condition types that the scheduler has set, by pod.
    conditions: BTreeSet<(Uid, String)>,
}

impl SchedulerWrites {
    fn record(&mut self, effects: &[Effect]) {
        for effect in effects {
            match &effect.kind {
                EffectKind::Bind { uid, .. } => _ = self.bound.insert(uid.clone()),
                EffectKind::DeletePod { uid, .. } => _ = self.evicted.insert(uid.clone()),
                EffectKind::Write(write) => {
                    self.written.insert((write.object.kind(), write.object.key()));
                }
                EffectKind::PatchPodGroupStatus { pod_group, .. } => {
                    self.written.insert((Kind::PodGroup, pod_group.clone()));
                }
                EffectKind::PatchPodStatus { uid, condition: Some(condition), .. } => {
                    self.conditions.insert((uid.clone(), condition.type_.clone()));
                }
                EffectKind::PatchPodStatus { .. } | EffectKind::CallExtender(_) | EffectKind::Event(_) => {}
            }
        }
    }

    /// Returns whether a pod condition is owned by the scheduler.
    fn owns_condition(&self, uid: &Uid, condition: &PodCondition) -> bool {
        condition.type_ == POD_SCHEDULED || self.conditions.contains(&(uid.clone(), condition.type_.clone()))
    }

    /// Returns the pod without the fields that result from the scheduler's effects.
    fn strip(&self, pod: &Pod) -> Pod {
        let uid = &pod.metadata.uid;
        let mut stripped = pod.clone();
        stripped.metadata.resource_version.clear();
        if self.bound.contains(uid) {
            stripped.spec.node_name = "".into();
            stripped.status.start_time = None;
        }
        stripped.status.nominated_node_name = "".into();
        stripped.status.conditions.retain(|condition| !self.owns_condition(uid, condition));
        stripped
    }
}

/// The recorded scheduler and the sandbox, run in lockstep.
struct Lockstep {
    recorded: Replayer,
    writes: SchedulerWrites,
    sandbox: Sandbox,
    has_started: bool,
    /// Number of omitted inputs, by category.
    omitted: BTreeMap<&'static str, u64>,
}

impl Lockstep {
    fn play<R: BufRead>(
        mut branch: BranchReader<R>,
        config: &SchedulerConfig,
        options: SchedulerOptions,
        registry: &Registry,
        input_log: Option<InputLog>,
    ) -> Result<Self, ReconfigureError> {
        let header = branch.header();
        let recorded = Replayer::new(header, registry, false)?;

        let profiles = build_profiles(&config.profiles, registry, &config.gates);
        let profiles = profiles.map_err(ReconfigureError::Profiles)?.into_values().collect();
        let api = SandboxApi::default();
        let sandbox = Sandbox::recorded(profiles, options, api, header.start, input_log);
        let sandbox =
            sandbox.map_err(ReconfigureError::Scheduler)?.with_controllers(Controllers::new(header.seed));

        let writes = SchedulerWrites::default();
        let mut lockstep = Self { recorded, writes, sandbox, has_started: false, omitted: BTreeMap::new() };
        while let Some(record) = branch.next_record()? {
            match record {
                Record::Input { at, input, .. } => lockstep.input(at, *input),
                Record::Snapshot(snapshot) if !snapshot.is_continuous() => lockstep.restore(&snapshot)?,
                _ => {}
            }
        }
        Ok(lockstep)
    }

    fn restore(&mut self, snapshot: &RecordedSnapshot) -> Result<(), Divergence> {
        let changes = self.recorded.restore_with_changes(snapshot)?;
        if snapshot.gap.is_some() {
            self.record_omitted("gaps in the recording");
        }

        self.sandbox.advance_clock_to(snapshot.at);
        for change in changes {
            match change {
                Input::Added(object) => self.apply(object),
                Input::Updated { old, new } => {
                    // The other scheduler's own placement of a pod stands.
                    if let Object::Pod(pod) = &old
                        && self
                            .sandbox
                            .api()
                            .objects()
                            .pods
                            .get(&pod.key())
                            .is_some_and(|it| it.is_assigned())
                        && !pod.is_assigned()
                    {
                        self.writes.bound.insert(pod.uid().clone());
                    }
                    self.updated(&old, new);
                }
                Input::Deleted(object) => self.deleted(&object),
                _ => {}
            }
        }

        // These bindings were requested before the snapshot.
        self.writes.bound.extend(self.recorded.scheduler().assumed_pods().map(|pod| pod.uid().clone()));
        Ok(())
    }

    fn input(&mut self, at: Time, input: Input) {
        let n_cycles = self.recorded.scheduler().counts().cycles;
        let is_step = matches!(&input, Input::Command(command) if command.is_step());
        self.recorded.input(at, input.clone());
        let effects = self.recorded.effects();
        self.writes.record(effects);

        // A step advances the clock by one tick itself.
        let tick = if is_step { u64::try_from(TICK.as_nanos()).unwrap_or_default() } else { 0 };
        self.sandbox.advance_clock_to(Time::from_nanos(at.as_nanos().saturating_sub(tick)));

        let started_cycle = self.recorded.scheduler().counts().cycles > n_cycles;
        match input {
            Input::Added(object) => self.added(object),
            Input::Updated { old, new } => self.updated(&old, new),
            Input::Deleted(object) => self.deleted(&object),
            Input::Command(Command::ScheduleOne) => {
                self.has_started = true;
                self.sandbox.step_cycle();
            }
            Input::Command(Command::NextPhase) => self.phase(started_cycle),
            Input::Command(Command::Pop(uid)) => self.pop(&uid),
            Input::Command(Command::Reevaluate(binding)) => self.pop(&binding.uid),
            Input::Timeout => self.sandbox.fire_timers(),
            Input::Command(Command::ResumeTask(_) | Command::Observe) => {}
            Input::Command(Command::SetWeight { .. } | Command::Configure { .. }) => {
                self.record_omitted("configuration changes");
            }
            Input::Command(
                Command::SelectNode { .. }
                | Command::Abort { .. }
                | Command::Hold { .. }
                | Command::Release(_),
            ) => {
                self.record_omitted("decisions of the operator");
            }
            Input::Command(manual) => self.sandbox.input(Input::Command(manual)),
            Input::ExtenderResponded { .. } => self.record_omitted("extender responses"),
            Input::EffectDone { .. } | Input::Written { .. } | Input::Fact(_) => {}
        }

        let recorded = self.recorded.scheduler();
        // While effects are pending, their results may give the scheduler more pods to try.
        let is_busy = recorded.can_schedule()
            || recorded.is_in_cycle()
            || recorded.has_stepped_binding_cycle()
            || recorded.has_pending_effects();
        if self.has_started && !is_busy {
            self.run_remaining_cycles();
        }
    }

    /// Runs one phase in the sandbox, after the recorded scheduler has run one.
    fn phase(&mut self, started_cycle: bool) {
        self.has_started = true;
        let scheduler = self.sandbox.scheduler();
        let is_in_cycle = scheduler.is_in_cycle() || scheduler.has_stepped_binding_cycle();
        if started_cycle && is_in_cycle {
            // The sandbox's cycle has more phases, so finish it first.
            self.sandbox.step_cycle();
        }
        if started_cycle || is_in_cycle {
            self.sandbox.step_phase();
        }
    }

    /// Starts the cycle of the pod that the recorded scheduler has popped ahead of its queue.
    fn pop(&mut self, uid: &str) {
        self.has_started = true;
        if self.sandbox.scheduler().is_in_cycle() {
            self.sandbox.step_cycle();
        }
        if let Some(pod) = self.recorded.scheduler().in_flight_pods().iter().find(|pod| **pod.uid() == *uid) {
            self.sandbox.pop(&pod.key());
        }
    }

    /// Runs the sandbox's remaining cycles once the recorded scheduler is idle.
    fn run_remaining_cycles(&mut self) {
        // Bound the loop, because a pod may be retried indefinitely.
        let max_cycles = self.sandbox.scheduler().n_pending();
        for _ in 0..max_cycles {
            if !self.sandbox.step_cycle() {
                return;
            }
        }
    }

    fn record_omitted(&mut self, category: &'static str) {
        *self.omitted.entry(category).or_default() += 1;
    }

    fn added(&mut self, object: Object) {
        if self.has_started && object.kind() == Kind::PersistentVolume {
            return self.record_omitted("changes to claims and volumes");
        }
        if self.writes.written.contains(&(object.kind(), object.key())) {
            return self.record_omitted("objects that the recorded scheduler wrote");
        }
        self.apply(object);
    }

    fn apply(&mut self, object: Object) {
        if self.sandbox.apply_external_change(|api, now| api.apply(object, now)).is_err() {
            self.record_omitted("objects that the sandbox rejects");
        }
    }

    fn updated(&mut self, old: &Object, new: Object) {
        if let Object::Pod(old) = old
            && let Object::Pod(new) = &new
        {
            return self.pod_updated(old, new);
        }
        let is_storage =
            matches!(new.kind(), Kind::PersistentVolume | Kind::PersistentVolumeClaim | Kind::ResourceClaim);
        if is_storage && self.has_started {
            return self.record_omitted("changes to claims and volumes");
        }
        if !self.writes.written.contains(&(new.kind(), new.key())) {
            self.apply(new);
        }
    }

    fn pod_updated(&mut self, old: &Pod, new: &Pod) {
        let key = new.key();
        let uid = &new.metadata.uid;
        let Some(current) = self.sandbox.api().objects().pods.get(&key).cloned() else {
            return self.record_omitted("changes to pods that no longer exist in the simulation");
        };

        if new.is_terminating() && !old.is_terminating() {
            if !self.writes.evicted.contains(uid) {
                // The pod's existence was checked above.
                let _ = self.sandbox.apply_external_change(|api, now| api.delete_pod(&key, now));
            }
            return;
        }

        let before = self.writes.strip(old);
        let mut pod = self.writes.strip(new);
        if before == pod {
            return;
        }

        let scheduler_conditions =
            current.status.conditions.iter().filter(|condition| self.writes.owns_condition(uid, condition));
        pod.status.conditions.extend(scheduler_conditions.cloned());
        self.apply(pod.into());
    }

    fn deleted(&mut self, object: &Object) {
        let is_eviction =
            matches!(object, Object::Pod(pod) if self.writes.evicted.contains(&pod.metadata.uid));
        if is_eviction {
            return;
        }
        self.sandbox.apply_external_change(|api, _| api.remove(object.kind(), &object.key()));
    }
}

/// An in-memory writer whose contents can be retrieved afterward.
#[derive(Clone, Debug, Default)]
pub struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

impl SharedBuffer {
    /// Removes and returns the bytes written so far.
    pub fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Write for SharedBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
