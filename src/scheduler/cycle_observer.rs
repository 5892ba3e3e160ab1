//! Observes one cycle from Pop to PostBind. Does not affect any decision.

use schedscope_api::Uid;

use crate::effect::EffectKind;
use crate::framework::HandleRequest;
use crate::framework::call_observer::CallObserver;
use crate::trace::Phase;

/// A receiver of the phases and the calls of the cycles that it selects.
pub trait CycleObserver: CallObserver {
    /// A cycle begins. Returns whether to observe it. The members of a pod group share one number.
    fn begin_cycle(&self, number: u64, pod: &Uid) -> bool;

    /// An observed cycle begins or resumes a phase. A phase before Select starts over after an external call.
    fn begin_phase(&self, phase: Phase);

    /// The scheduler executes the request of a plugin, from any cycle.
    fn request(&self, request: &HandleRequest);

    /// The scheduler emits an effect, from any cycle.
    fn effect(&self, effect: &EffectKind);
}
