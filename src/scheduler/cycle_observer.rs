//! Observes one cycle from Pop to PostBind. Does not affect any decision.

use std::fmt::Debug;
use std::sync::Arc;

use schedscope_api::Uid;

use crate::effect::EffectKind;
use crate::framework::HandleRequest;
use crate::framework::call_observer::CallObserver;
use crate::trace::Phase;

/// A receiver of the phases of the cycles that it selects.
pub trait CycleObserver: Debug + Send + Sync {
    /// A cycle begins. Returns the receiver of its calls, if it is to be observed. The members of a pod group share
    /// one number.
    fn begin_cycle(self: Arc<Self>, number: u64, pod: &Uid) -> Option<Arc<dyn CallObserver>>;

    /// An observed cycle begins or resumes a phase. A phase before Select starts over after an external call.
    fn begin_phase(&self, phase: Phase);

    /// The scheduler executes the request of a plugin, from any cycle.
    fn request(&self, request: &HandleRequest);

    /// The scheduler emits an effect, from any cycle.
    fn effect(&self, effect: &EffectKind);
}
