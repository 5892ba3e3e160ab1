//! External calls that block a scheduling cycle: extender calls and API writes.
//!
//! Each call is emitted as an effect. The phase that needs the response is abandoned, and runs again from its
//! start when the response arrives.

use crate::framework::extender::ExtenderResponse;
use crate::framework::{CallResult, ExternalCall, Framework, PluginStates, WriteResult};
use schedscope_api::Rng;

use super::Scheduler;
use super::cycle::Cycle;
use super::effect::{EffectId, EffectKind};
use super::pending_effect::PendingEffect;
use super::trace::{Phase, PhaseResult, WaitsFor};

/// A checkpoint from the start of a phase that may make external calls.
pub(super) struct PhaseCheckpoint {
    cycle: Cycle,
    rng: Rng,
    states: PluginStates,
    next_start_node_index: usize,
}

impl Scheduler {
    /// Saves the state that a phase may change. Returns `None` if the phase cannot make external calls.
    pub(super) fn checkpoint_phase(&self, cycle: &Cycle, framework: &Framework) -> Option<PhaseCheckpoint> {
        let may_write = || {
            let mut plugins =
                framework.plugins.post_filter.iter().filter_map(|plugin| plugin.as_post_filter());
            plugins.any(|plugin| plugin.may_write(&cycle.state))
        };
        if self.shared.extenders.is_empty() && !(cycle.next == Phase::PostFilter && may_write()) {
            return None;
        }
        self.shared.call_results.borrow_mut().rewind();
        Some(PhaseCheckpoint {
            cycle: cycle.clone(),
            rng: self.shared.rng.borrow().clone(),
            states: self.shared.states.clone(),
            next_start_node_index: self.next_start_node_index,
        })
    }

    /// Rolls the phase back and emits its external calls, if any lack a response. Returns `false` if none do,
    /// which means that the phase is complete.
    pub(super) fn emit_external_calls(&mut self, checkpoint: PhaseCheckpoint) -> bool {
        if !self.shared.call_results.borrow().has_missing() {
            self.shared.call_results.borrow_mut().clear();
            return false;
        }

        let external_calls = self.shared.call_results.borrow_mut().take_missing();

        // The phase runs again once the results have arrived, so everything that it did is undone.
        self.shared.take_requests();
        self.shared.rng.replace(checkpoint.rng);
        self.shared.states = checkpoint.states;
        self.next_start_node_index = checkpoint.next_start_node_index;

        let mut cycle = checkpoint.cycle;
        let is_write = external_calls.iter().any(|call| matches!(call, ExternalCall::Write(_)));
        cycle.set_result(cycle.next, || {
            PhaseResult::Running(if is_write { WaitsFor::Write } else { WaitsFor::Extender })
        });
        self.cycle = Some(cycle);

        for call in external_calls {
            let id = self.emit(match call.clone() {
                ExternalCall::Extender(call) => EffectKind::CallExtender(call),
                ExternalCall::Write(write) => EffectKind::Write(write),
            });
            self.external_calls.insert(id, (call, None));
            self.pending_effects.insert(id, PendingEffect::ExternalCall);
        }
        true
    }

    pub(super) fn handle_extender_response(&mut self, id: EffectId, response: ExtenderResponse) {
        match self.pending_effects.remove(&id) {
            Some(PendingEffect::ExternalCall) => {
                self.handle_call_response(id, CallResult::Extender(response));
            }
            Some(PendingEffect::ExtenderBind { uid, extender }) => {
                self.handle_extender_bind_result(&uid, extender, &response);
            }
            Some(_) | None => {}
        }
    }

    /// Handles the result of a write that a plugin requested.
    pub(super) fn handle_write_result(&mut self, id: EffectId, result: WriteResult) {
        match self.pending_effects.remove(&id) {
            Some(PendingEffect::ExternalCall) => {
                self.handle_call_response(id, CallResult::Write(result));
            }
            Some(PendingEffect::Write { uid, plugin, write }) => {
                match (self.binding_cycles.get_mut(&uid), result) {
                    (Some(binding), result) => {
                        binding.cycle.state.put_write_result(plugin, write, result);
                        self.binding_cycles.wake(&uid);
                    }
                    (None, Ok(_)) => {}
                    (None, Err(failure)) => {
                        let kind = write.object.kind();
                        let key = write.object.key();
                        self.record_internal_error(&format!(
                            "{plugin}: {} {kind} {key}: {failure}",
                            write.verb.as_str()
                        ));
                    }
                }
            }
            Some(_) | None => {}
        }
    }

    /// Stores a response and reruns the phase once all responses have arrived.
    fn handle_call_response(&mut self, id: EffectId, result: CallResult) {
        let Some((_, response)) = self.external_calls.get_mut(&id) else { return };
        *response = Some(result);
        if self.external_calls.values().any(|(_, response)| response.is_none()) {
            return;
        }
        let calls = std::mem::take(&mut self.external_calls);
        let results = calls.into_values().filter_map(|(call, response)| Some((call, response?)));
        self.shared.call_results.borrow_mut().add(results);
        let is_stepped = self.cycle.as_ref().is_some_and(|cycle| cycle.is_stepped);
        self.next_phase(is_stepped);
        if self.runs_automatically {
            self.drive();
        }
    }
}
