//! Replay mode of the simulator: the scheduler receives recorded inputs instead of those of a simulated
//! cluster.
//!
//! Effects are not executed, because their results are in the recording, and the scheduler is continuously
//! verified against the recording. To fork, an API is built from the scheduler's objects and the outstanding
//! effects are executed against it. From then on the simulator is an ordinary sandbox.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use schedscope_api::Time;
use schedscope_recording::recorder::segment::{Segment, changed_by};
use schedscope_recording::{Divergence, Header, Record, ReplayVerifier};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::extender::ExtenderAnswer;
use schedscope_scheduler::input::Input;

use crate::controllers::Controllers;
use crate::simulator::{OperationCapture, Simulator};
use crate::store::SandboxApi;

/// The state of a replay.
#[derive(Clone, Debug)]
pub(super) struct ReplayState {
    judge: ReplayVerifier,
    /// Effects whose results have not arrived yet.
    open: BTreeMap<EffectId, Effect>,
    divergence: Option<Arc<Divergence>>,
    seed: u64,
}

impl Simulator {
    /// Creates a replaying simulator positioned before the first input of a recording that begins at `start`.
    pub fn following(scheduler: Scheduler, judge: ReplayVerifier, start: Time, seed: u64) -> Self {
        let following = ReplayState { judge, open: BTreeMap::new(), divergence: None, seed };
        Self::without_cluster(scheduler, start, following)
    }

    /// Creates a replaying simulator in the middle of the recording that `header` describes, with the effects
    /// in `open` outstanding.
    pub fn replaying_from(
        scheduler: Scheduler,
        header: &Header,
        now: Time,
        open: BTreeMap<EffectId, Effect>,
    ) -> Self {
        let following =
            ReplayState { judge: ReplayVerifier::new(header), open, divergence: None, seed: header.seed };
        let mut simulator = Self::without_cluster(scheduler, header.start, following);
        simulator.now = now;
        simulator
    }

    /// Whether the simulator is replaying a recording.
    pub fn is_replaying(&self) -> bool {
        self.following.is_some()
    }

    /// Returns the first divergence from the recording, if any.
    pub fn divergence(&self) -> Option<&Arc<Divergence>> {
        self.following.as_ref()?.divergence.as_ref()
    }

    /// Feeds a segment to the scheduler, stopping at the first divergence. Does nothing if not replaying.
    pub(super) fn follow(&mut self, chunk: &Segment) {
        let Some(mut following) = self.following.take() else { return };
        if following.divergence.is_none() {
            let outcome = self.give(chunk, &mut following);
            following.divergence = outcome.err().map(Arc::new);
        }
        self.following = Some(following);
    }

    fn give(&mut self, chunk: &Segment, following: &mut ReplayState) -> Result<(), Divergence> {
        let judge = &mut following.judge;
        if judge.inputs() + 1 != chunk.number {
            judge.go_to(judge.inputs(), chunk.number - 1);
        }
        for record in &chunk.records {
            match record {
                Record::Input { at, input, decided } => {
                    match &**input {
                        Input::EffectDone { id, .. }
                        | Input::ExtenderAnswered { id, .. }
                        | Input::Written { id, .. } => _ = following.open.remove(id),
                        _ => {}
                    }
                    if let (Some(notes), Some(changed)) = (&mut self.notes, changed_by(input)) {
                        notes.changed.push(changed);
                    }
                    self.now = self.now.max(*at);
                    self.scheduler.handle(*at, (**input).clone());
                    let effects: Vec<Effect> = std::iter::from_fn(|| self.scheduler.poll_effect()).collect();
                    let outcome = judge.took(*at, &effects, *decided);
                    let cluster_effects =
                        effects.into_iter().filter(|effect| !matches!(effect.kind, EffectKind::Event(_)));
                    following.open.extend(cluster_effects.map(|effect| (effect.id, effect)));
                    outcome?;
                }
                Record::Digest { inputs, parts } => judge.compare(*inputs, parts, &self.scheduler)?,
                Record::Marker { .. } | Record::Note { .. } | Record::Rewind { .. } | Record::End { .. } => {}
            }
        }
        Ok(())
    }

    /// Forks the replay into a writable sandbox.
    pub fn fork_recording(&mut self) {
        let Some(seed) = self.following.as_ref().map(|following| following.seed) else { return };
        self.detach_recording(Some(Controllers::new(seed)));
    }

    /// Queues the responses for the next extender calls.
    pub fn queue_extender_responses(&mut self, answers: impl Iterator<Item = ExtenderAnswer>) {
        self.notes =
            Some(OperationCapture { queued_responses: answers.collect(), ..OperationCapture::default() });
    }

    /// Like `fork_recording`, but without controllers, for stepping through a single cycle.
    pub fn fork_replay_without_controllers(&mut self) {
        self.detach_recording(None);
    }

    fn detach_recording(&mut self, controllers: Option<Controllers>) {
        let Some(following) = self.following.take() else { return };
        self.api = SandboxApi::resumed(self.scheduler.objects().clone(), self.api.quota.clone(), self.now);
        self.effects = VecDeque::from_iter(following.open.into_values());
        if let Some(mut controllers) = controllers {
            controllers.start(&mut self.api, self.now);
            self.controllers = controllers;
        }
        self.settle();
    }
}
