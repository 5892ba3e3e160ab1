//! A rule at PreBindPreFlight or PreBind. Only at PreBind can a call take time.

use std::collections::BTreeMap;

use schedscope_api::{Str, Time};

use super::RulePlugin;
use crate::config::RulePoint;
use crate::framework::cycle_state::CycleState;
use crate::framework::handle::Handle;
use crate::framework::plugin::{PreBindPlugin, PreBindPreFlightResult, PreBindProgress, SavePlugin};
use crate::framework::pod_info::PodInfo;
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, saved_struct};
use crate::framework::status::Status;

/// A call of PreBind that has not returned.
#[derive(Clone, Debug)]
struct SlowCall {
    returns_at: Time,
    status: Status,
}

saved_struct!(SlowCall { returns_at, status });

/// The slow calls of a binding cycle, by rule. The cycle state has one entry for each type, which all rules share.
#[derive(Clone, Debug, Default)]
struct SlowCalls(BTreeMap<&'static str, SlowCall>);

impl SlowCalls {
    fn read(state: &CycleState, rule: &str) -> Option<SlowCall> {
        state.read::<Self>()?.0.get(rule).cloned()
    }

    fn write(state: &mut CycleState, rule: &'static str, call: SlowCall) {
        let mut calls = state.read::<Self>().cloned().unwrap_or_default();
        calls.0.insert(rule, call);
        state.write(rule, calls);
    }
}

impl PreBindPlugin for RulePlugin {
    fn pre_bind_pre_flight(
        &self,
        handle: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> (PreBindPreFlightResult, Status) {
        let status = match self.point {
            RulePoint::PreBindPreFlight => self.call_in_binding_cycle(handle, pod, node_name).status,
            _ => Status::SUCCESS,
        };
        (PreBindPreFlightResult::default(), status)
    }

    fn pre_bind(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
        cancelled: Option<&str>,
    ) -> PreBindProgress {
        if self.point != RulePoint::PreBind {
            return PreBindProgress::Done(Status::SUCCESS);
        }
        if let Some(reason) = cancelled {
            return PreBindProgress::Done(Status::error(reason));
        }

        let call = SlowCalls::read(state, self.name).unwrap_or_else(|| {
            let response = self.call_in_binding_cycle(handle, pod, node_name);
            let returns_at = handle.now.saturating_add(response.duration.unwrap_or_default());
            SlowCall { returns_at, status: response.status }
        });
        if call.returns_at <= handle.now {
            return PreBindProgress::Done(call.status);
        }

        let wake_at = Some(call.returns_at);
        SlowCalls::write(state, self.name, call);
        PreBindProgress::Pending { wake_at }
    }
}

impl SavePlugin for RulePlugin {
    fn save(
        &self,
        _: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        _: &Str,
        writer: &mut StateWriter,
    ) -> Value {
        SlowCalls::read(state, self.name).map_or(Value::Null, |call| call.save(writer))
    }

    fn restore(
        &self,
        state: &mut CycleState,
        _: &Str,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        SlowCalls::write(state, self.name, SlowCall::restore(saved, reader)?);
        Ok(())
    }
}
