//! A scheduler that receives recorded inputs instead of those of a simulated cluster.
//!
//! Effects are not executed, because their results are in the recording, and the scheduler is continuously
//! verified against the recording. To fork, a sandbox is built from the scheduler's objects and the pending
//! effects are executed against it. Those of a scheduler that only observes were never sent, and are discarded.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Time;
use schedscope_api::fact::{Fact, Outage};
use schedscope_api::inventory::Inventory;
use schedscope_recording::input_group::{InputGroup, InputGroupKind};
use schedscope_recording::lazy::LazyRecord;
use schedscope_recording::{Divergence, Header, Record, Replayer};
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::store::object_limit::ObjectLimit;
use schedscope_sandbox::{ClusterSnapshot, Sandbox, Supplement};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::extender::ExtenderVerb;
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
    /// What was read beyond the watches at this position. The next input discards it.
    pub(crate) supplement: Option<Arc<Supplement>>,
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
            supplement: None,
            seed: header.seed,
        }
    }

    /// See [`Target::as_reported`](crate::Target::as_reported).
    pub(crate) fn as_reported(&self) -> Self {
        let mut reported = self.clone();
        let awaits_binding = self.pending.0.values().any(|it| match &it.kind {
            EffectKind::CallExtender(call) => call.verb == ExtenderVerb::Bind,
            kind => matches!(kind, EffectKind::Bind { .. }),
        });
        if self.is_observing() || awaits_binding {
            reported.replayer.input(self.now, Input::Command(Command::Operate));
            reported.pending = PendingEffects::default();
            // An old header does not state it, but only a real cluster leaves a Binding unanswered, unless a fault is injected.
            if !self.inventory.is_snapshot {
                reported.inventory = Arc::new(Inventory::clone(&self.inventory).into_watched());
            }
        }
        reported
    }

    fn is_observing(&self) -> bool {
        self.replayer.scheduler().observed_periods().is_observing()
    }

    /// Adopts what a live session knew about its cluster when it stored an operation.
    pub(crate) fn use_external(&mut self, external: &ExternalInput) {
        self.supplement.clone_from(&external.supplement);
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
        self.start_segment(snapshot.at);
        self.play_records(rest, |_, _| {});
        true
    }

    /// Resets the state that a snapshot does not contain, so that the result is the same whether a seek restores the
    /// snapshot or replays up to it.
    fn start_segment(&mut self, at: Time) {
        self.now = at;
        self.pending = PendingEffects::default();
        self.set_outage(None);
    }

    /// Advances the replay's clock without replaying an input, so that an analysis can run at a time between two
    /// inputs.
    pub fn advance_to(&mut self, at: Time) {
        self.now = self.now.max(at);
    }

    fn follow_outage(&mut self, reported: Outage) {
        if reported.end.is_none() {
            self.set_outage(Some(reported));
        } else if self.inventory.outage.is_some_and(|current| current.start == reported.start) {
            self.set_outage(None);
        }
    }

    /// Sets or clears the watch outage, during which the objects may be out of date.
    pub fn set_outage(&mut self, outage: Option<Outage>) {
        if self.inventory.outage != outage {
            Arc::make_mut(&mut self.inventory).outage = outage;
        }
    }

    fn play_records(&mut self, records: &[LazyRecord], mut observe: impl FnMut(&Record, &Replayer)) {
        for record in records {
            if self.divergence.is_some() {
                break;
            }

            let record = match record.get() {
                Ok(record) => record,
                Err(error) => {
                    let input = self.replayer.inputs() + 1;
                    self.divergence = Some(Arc::new(Divergence::Invalid { input, error }));
                    break;
                }
            };

            self.divergence = self.replayer.apply(record.clone()).err().map(Arc::new);
            match record {
                Record::Input { at, input, .. } => {
                    self.now = self.now.max(*at);
                    self.pending.update(input, self.replayer.effects());
                    if let Input::Fact(fact) = &**input
                        && let Fact::Outage(outage) = **fact
                    {
                        self.follow_outage(outage);
                    }
                }
                Record::Snapshot(snapshot) => self.start_segment(snapshot.at),
                _ => {}
            }

            observe(record, &self.replayer);
        }
    }

    /// Returns a sandbox that continues from this state without its predictions. Calls `prepare` before anything runs in it.
    pub(crate) fn fork(&self, with_controllers: bool, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        let controllers = if with_controllers { Controllers::new(self.seed) } else { Controllers::default() };
        self.snapshot_with_calls().fork(controllers, |sandbox| self.take_over(sandbox, prepare))
    }

    /// See [`ClusterSnapshot::resume`].
    pub(crate) fn resume(&self, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        self.snapshot_with_calls().resume(|sandbox| self.take_over(sandbox, prepare))
    }

    pub(crate) fn snapshot(&self) -> ClusterSnapshot {
        ClusterSnapshot::new(self.replayer.scheduler(), Arc::clone(&self.inventory), self.now)
            .with_supplement(self.supplement.clone())
    }

    fn snapshot_with_calls(&self) -> ClusterSnapshot {
        let effects =
            if self.is_observing() { Vec::new() } else { self.pending.0.values().cloned().collect() };
        self.snapshot().with_session(self.start, effects)
    }

    /// Prepares a new sandbox, and fails the calls that it cannot repeat.
    fn take_over(&self, sandbox: &mut Sandbox, prepare: impl FnOnce(&mut Sandbox)) {
        sandbox.set_object_limit(self.object_limit);
        prepare(sandbox);

        for (id, failure) in self.replayer.scheduler().pending_effect_failures(UNKNOWN_CALL) {
            if !self.is_observing() && !self.pending.0.contains_key(&id) {
                sandbox.input(failure);
            }
        }
    }
}
