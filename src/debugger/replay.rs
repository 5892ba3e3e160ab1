//! A scheduler that receives recorded inputs instead of those of a simulated cluster.
//!
//! Effects are not executed, because their results are in the recording, and the scheduler is continuously
//! verified against the recording. To fork, a sandbox is built from the scheduler's objects and the pending
//! effects are executed against it.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_recording::segment::{Segment, changed_object};
use schedscope_recording::{Divergence, Header, Record, Replayer};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::store::object_limit::ObjectLimit;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::input::Input;

/// The effects whose results have not arrived yet.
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
            inventory: Arc::new(Inventory { version: header.version(), ..Inventory::default() }),
            seed: header.seed,
        }
    }

    /// Replays a segment up to the first divergence. Returns the objects that it changed.
    pub(crate) fn play(&mut self, segment: &Segment) -> Vec<(Kind, NamespacedName)> {
        let mut changed = Vec::new();
        self.replayer.skip_to(segment.number);
        for record in &segment.records {
            if self.divergence.is_some() {
                break;
            }
            self.divergence = self.replayer.apply(record.clone()).err().map(Arc::new);
            if let Record::Input { at, input, .. } = record {
                self.now = self.now.max(*at);
                self.pending.update(input, self.replayer.effects());
                changed.extend(changed_object(input));
            }
        }
        changed
    }

    /// Returns a sandbox that continues from this state. Calls `prepare` before anything runs in it.
    pub(crate) fn fork(&self, with_controllers: bool, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        let captured_at = self.inventory.is_snapshot.then_some(self.now);
        let effects = self.pending.0.values().cloned();
        let mut sandbox = Sandbox::resume(self.replayer.scheduler().clone(), self.start, self.now, effects)
            .with_inventory(Inventory { captured_at, ..Inventory::clone(&self.inventory) });
        sandbox.set_object_limit(self.object_limit);
        prepare(&mut sandbox);
        if with_controllers {
            let input = ClusterInput::resumed(sandbox.api().objects());
            return sandbox.with_controllers(Controllers::new(self.seed).with_input(input));
        }
        sandbox.settle();
        sandbox
    }
}
