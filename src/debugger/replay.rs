//! A scheduler that receives recorded inputs instead of those of a simulated cluster.
//!
//! Effects are not executed, because their results are in the recording, and the scheduler is continuously
//! verified against the recording. To fork, a sandbox is built from the scheduler's objects and the pending
//! effects are executed against it. Those of a scheduler that only observes were never sent, and are discarded.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Time;
use schedscope_api::inventory::Inventory;
use schedscope_recording::input_group::{InputGroup, InputGroupKind};
use schedscope_recording::lazy::LazyRecord;
use schedscope_recording::{Divergence, Header, Record, Replayer};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::store::object_limit::ObjectLimit;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::input::{Command, Input};

use crate::operation::ExternalInput;

const UNKNOWN_CALL: &str =
    "the call was made before the last snapshot of the recording, and is not repeated in a fork";

#[derive(Clone, Debug, Default)]
pub(crate) struct PendingEffects(BTreeMap<EffectId, Effect>);

impl PendingEffects {
    /// Removes the effect that `input` completes and adds the effects that it caused.
    pub fn update(&mut self, input: &Input, effects: &[Effect]) {
        if let Input::EffectDone { id, .. }
        | Input::ExtenderResponded { id, .. }
        | Input::Written { id, .. } = input
        {
            self.0.remove(id);
        }
        let with_results = effects.iter().filter(|effect| !matches!(effect.kind, EffectKind::Event(_)));
        self.0.extend(with_results.map(|effect| (effect.id, effect.clone())));
    }
}

/// The state of a replay of a recording or of a live session.
#[derive(Clone, Debug)]
pub struct Replay {
    pub(crate) replayer: Replayer,
    pub(crate) start: Time,
    pub(crate) now: Time,
    pub(crate) pending: PendingEffects,
    /// The first divergence from the recording, after which no input is replayed.
    pub(crate) divergence: Option<Arc<Divergence>>,
    /// The object limit of forks.
    pub(crate) object_limit: ObjectLimit,
    /// The coverage of the objects, which forks inherit.
    pub(crate) inventory: Arc<Inventory>,
    seed: u64,
}

impl Replay {
    /// Creates a replay of the session that `header` describes, positioned before the first input.
    pub(crate) fn new(scheduler: Scheduler, header: &Header) -> Self {
        Self {
            replayer: Replayer::with_scheduler(scheduler, header),
            start: header.start,
            now: header.start,
            pending: PendingEffects::default(),
            divergence: None,
            object_limit: ObjectLimit::default(),
            inventory: Arc::new(header.inventory()),
            seed: header.seed,
        }
    }

    /// See [`Target::as_reported`](crate::Target::as_reported).
    pub(crate) fn as_reported(&self) -> Self {
        let mut reported = self.clone();
        let awaits_binding = self.pending.0.values().any(|it| matches!(it.kind, EffectKind::Bind { .. }));
        if self.is_observing() || awaits_binding {
            reported.replayer.input(self.now, Input::Command(Command::Operate));
            reported.pending = PendingEffects::default();
            // A header need not state it, but only a real cluster leaves a Binding unanswered, unless a fault is injected.
            Arc::make_mut(&mut reported.inventory).is_snapshot = true;
        }
        reported
    }

    fn is_observing(&self) -> bool {
        self.replayer.scheduler().observed_periods().is_observing()
    }

    /// Adopts the coverage of the informers during an operation of a live session.
    pub(crate) fn use_inventory(&mut self, external: &ExternalInput) {
        if let Some(inventory) = &external.inventory {
            self.inventory = Arc::clone(inventory);
        }
    }

    /// Replays an input group up to the first divergence, and calls `observe` after each record.
    pub(crate) fn play(&mut self, group: &InputGroup, observe: impl FnMut(&Record, &Replayer)) {
        self.replayer.skip_to(group.number + u64::from(group.kind == InputGroupKind::Restore));
        self.play_records(&group.records, observe);
    }

    /// Moves to the state after an input group by restoring its snapshot, whatever the current state is. Returns false
    /// if that fails.
    pub(crate) fn restore(&mut self, group: &InputGroup) -> bool {
        let Some((snapshot, rest)) = group.split_at_snapshot() else { return false };
        if self.divergence.is_some() || self.replayer.restore(snapshot).is_err() {
            return false;
        }
        (self.now, self.pending) = (snapshot.at, PendingEffects::default());
        self.play_records(rest, |_, _| {});
        true
    }

    fn play_records(&mut self, records: &[LazyRecord], mut observe: impl FnMut(&Record, &Replayer)) {
        for record in records {
            if self.divergence.is_some() {
                break;
            }
            let record = match record.get() {
                Ok(record) => record,
                Err(error) => {
                    self.divergence =
                        Some(Arc::new(Divergence::Invalid { input: self.replayer.inputs() + 1, error }));
                    break;
                }
            };
            self.divergence = self.replayer.apply(record.clone()).err().map(Arc::new);
            match record {
                Record::Input { at, input, .. } => {
                    self.now = self.now.max(*at);
                    self.pending.update(input, self.replayer.effects());
                }
                // A snapshot has no effects, and a fork must not depend on whether a seek has restored it.
                Record::Snapshot(snapshot) => {
                    (self.now, self.pending) = (snapshot.at, PendingEffects::default())
                }
                _ => {}
            }
            observe(record, &self.replayer);
        }
    }

    /// Returns a sandbox that continues from this state without its predictions. Calls `prepare` before anything runs in it.
    pub(crate) fn fork(&self, with_controllers: bool, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        let mut sandbox = without_predictions(self.resume(prepare));
        if with_controllers {
            let input = ClusterInput::resumed(sandbox.api().objects());
            return sandbox.with_controllers(Controllers::new(self.seed).with_input(input));
        }
        sandbox.settle();
        sandbox
    }

    /// Returns a sandbox with the same scheduler, which has not settled. One that only observes writes nothing there either.
    pub(crate) fn resume(&self, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        let scheduler = self.replayer.scheduler();
        let mut inventory = Inventory::clone(&self.inventory);
        if inventory.is_snapshot {
            inventory.capture(scheduler.objects(), self.now);
        }
        let effects = self.pending.0.values().filter(|_| !self.is_observing()).cloned();
        let mut sandbox =
            Sandbox::resume(scheduler.clone(), self.start, self.now, effects).with_inventory(inventory);
        sandbox.set_object_limit(self.object_limit);
        prepare(&mut sandbox);
        for (id, failure) in scheduler.pending_effect_failures(UNKNOWN_CALL) {
            if !self.is_observing() && !self.pending.0.contains_key(&id) {
                sandbox.input(failure);
            }
        }
        sandbox
    }
}

/// Makes a scheduler that only observes operate the sandbox, starting from the objects. An unfinished cycle is repeated
/// up to the same phase, so that the user can change the cycle on screen.
pub(crate) fn without_predictions(mut sandbox: Sandbox) -> Sandbox {
    if !sandbox.scheduler().observed_periods().is_observing() {
        return sandbox;
    }
    let progress = |scheduler: &Scheduler| {
        scheduler.newest_trace().filter(|_| scheduler.is_in_cycle()).map(|it| (it.uid().clone(), it.phase))
    };
    let unfinished = progress(sandbox.scheduler());
    sandbox.input(Input::Command(Command::Operate));
    // This replaces the state that analyses treat as their input.
    let inventory = Inventory::clone(sandbox.inventory());
    let mut sandbox = sandbox.with_inventory(inventory);
    if let Some((uid, phase)) = unfinished {
        sandbox.input(Input::Command(Command::Pop(uid)));
        while progress(sandbox.scheduler()).is_some_and(|(_, reached)| reached < phase)
            && sandbox.step_phase()
        {}
    }
    sandbox
}
