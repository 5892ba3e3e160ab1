//! Runs a read-only replica of a live scheduler, so that a recording can start in the middle of a session.
//!
//! It receives the same watch events and scheduling commands, and makes no calls and no writes: a Bind is held
//! until the watch shows where the pod was bound, and other writes are assumed to succeed.

use std::collections::{BTreeMap, VecDeque};

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Object, Time, Uid};
use schedscope_recording::recorder::{InputLog, RecorderStatus};
use schedscope_recording::segment::Segment;
use schedscope_recording::{InputSink, MarkKind, handle_input};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason, Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::{Command, Input};

/// The note added to a recording of a shadow scheduler.
const SHADOW_NOTE: &str = "This live session exceeded the history limit. A new scheduler was started beside the live one, on \
     the current cluster state and with the same inputs: its decisions are independent. Backoffs, attempt counts, the \
     random number generator and plugin state were reset. Writes of the live scheduler appear as watch events.";

/// A shadow scheduler and its recording.
#[derive(Debug)]
pub(crate) struct ShadowScheduler {
    scheduler: Scheduler,
    log: InputLog,
    now: Time,
    /// Binds that have no result yet, by pod UID.
    held_binds: BTreeMap<Uid, EffectId>,
    effects: VecDeque<Effect>,
    /// Outstanding extender calls, which receive the live scheduler's responses in order.
    calls: VecDeque<EffectId>,
}

impl ShadowScheduler {
    /// Starts recording a fresh `scheduler`, loading it with the objects that `live` has at `now`.
    pub fn start(scheduler: Scheduler, live: &Scheduler, now: Time, log: InputLog) -> Self {
        let (held_binds, effects, calls) = (BTreeMap::new(), VecDeque::new(), VecDeque::new());
        let mut shadow = Self { scheduler, log, now, held_binds, effects, calls };
        let view = live.view();
        let rows = view.unschedulable_pods.iter().chain(&view.backoff_q).chain(&view.active_q);
        let queued: Vec<NamespacedName> = rows.map(|row| row.pod.key()).collect();
        let is_pending =
            |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned() && !pod.is_terminal());
        let (mut pending, settled): (Vec<Object>, Vec<Object>) = live.objects().iter().partition(is_pending);
        // Pods that are in flight or waiting at Permit start over and come last.
        pending
            .sort_by_key(|object| queued.iter().position(|key| *key == object.key()).unwrap_or(usize::MAX));
        for object in settled.into_iter().chain(pending) {
            shadow.handle(now, Input::Added(object));
        }
        shadow.settle();
        shadow.log.mark(now, MarkKind::Marker, "restarted", &shadow.scheduler);
        shadow.log.mark(now, MarkKind::Note, SHADOW_NOTE, &shadow.scheduler);
        shadow
    }

    /// Feeds a segment of the live scheduler's inputs to the shadow.
    pub fn play(&mut self, segment: &Segment) {
        for (at, input, _) in segment.timed_inputs() {
            self.advance_time_to(at);
            match input {
                Input::Command(command @ (Command::ScheduleOne | Command::NextPhase)) => {
                    self.fail_pending_calls();
                    if self.scheduler.can_schedule() || self.scheduler.has_stepped_binding_cycle() {
                        self.handle(at, Input::Command(command.clone()));
                    }
                }
                // These inputs apply only to the live scheduler.
                Input::EffectDone { .. } | Input::Written { .. } | Input::Timeout => {}
                Input::ExtenderResponded { answer, .. } => {
                    if let Some(id) = self.calls.pop_front() {
                        self.handle(at, Input::ExtenderResponded { id, answer: answer.clone() });
                    }
                }
                input => {
                    self.handle(at, input.clone());
                    self.release_held_bind(input);
                }
            }
            self.settle();
        }
    }

    /// Returns the state of the recording.
    pub fn status(&self) -> Option<RecorderStatus> {
        self.log.status()
    }

    /// Ends the recording. Returns the number of completed scheduling cycles.
    pub fn finish(mut self, reason: &str) -> u64 {
        self.log.finish(&self.scheduler, reason);
        self.scheduler.n_outcomes()
    }

    /// Fails the outstanding extender calls, which the live scheduler did not make.
    fn fail_pending_calls(&mut self) {
        while let Some(id) = self.calls.pop_front() {
            let answer = ExtenderResponse::Failed("the live scheduler did not make this call".to_owned());
            self.handle(self.now, Input::ExtenderResponded { id, answer });
            self.settle();
        }
    }

    /// Fires the shadow's own timeouts up to `to`.
    fn advance_time_to(&mut self, to: Time) {
        while let Some(at) = self.scheduler.poll_timeout().filter(|at| *at <= to) {
            let before = self.now;
            self.handle(at.max(self.now), Input::Timeout);
            self.settle();
            if (self.now, self.scheduler.poll_timeout()) == (before, Some(at)) {
                return;
            }
        }
    }

    fn handle(&mut self, at: Time, input: Input) {
        self.now = self.now.max(at);
        self.effects.extend(handle_input(&mut self.scheduler, self.now, input, &mut [&mut self.log]));
    }

    /// Completes a held bind if the input shows that the pod was bound or deleted.
    fn release_held_bind(&mut self, input: &Input) {
        let not_found =
            ApiFailure { reason: ApiFailureReason::NotFound, message: "the pod is gone".to_owned() };
        let (pod, result): (&Pod, _) = match input {
            Input::Added(Object::Pod(pod)) | Input::Updated { new: Object::Pod(pod), .. }
                if pod.is_assigned() =>
            {
                (pod, Ok(()))
            }
            Input::Deleted(Object::Pod(pod)) => (pod, Err(not_found)),
            _ => return,
        };
        if let Some(id) = self.held_binds.remove(pod.uid()) {
            self.handle(self.now, Input::EffectDone { id, result });
        }
    }

    fn settle(&mut self) {
        while let Some(Effect { id, kind }) = self.effects.pop_front() {
            let result = match kind {
                EffectKind::Bind { uid, .. } => {
                    self.held_binds.insert(uid, id);
                    continue;
                }
                EffectKind::Event(_) => continue,
                EffectKind::CallExtender(_) => {
                    self.calls.push_back(id);
                    continue;
                }
                EffectKind::Write(write) => Input::Written { id, result: Ok(write.object) },
                EffectKind::PatchPodStatus { .. }
                | EffectKind::PatchPodGroupStatus { .. }
                | EffectKind::DeletePod { .. } => Input::EffectDone { id, result: Ok(()) },
            };
            self.handle(self.now, result);
        }
    }
}
