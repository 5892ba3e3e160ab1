//! Holds back and fails the scheduler's calls and watch events, according to the active faults.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU32;

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Time};
use schedscope_scheduler::effect::{ApiFailure, Effect, EffectId, EffectKind, RETRY_DELAYS};

use super::spec::{Behavior, CallFault, CallKind, Fault, InjectedError};
use crate::store::resource_name;

const MAX_LISTED_CALLS: usize = 20;
/// The completion time of a call that hangs.
const NEVER: Time = Time::MAX;

/// The active faults, and the calls and watch events that they hold back.
#[derive(Clone, Debug, Default)]
pub struct Injector {
    /// In the order of injection. The first matching delay and the first matching failure apply to a call.
    call_faults: Vec<CallFault>,
    watch_delay: Option<Duration>,
    /// The held calls, by completion time.
    calls: BTreeMap<(Time, EffectId), Effect>,
    /// The last held call of each object. Later calls wait for it, as in the client for a live cluster.
    last_calls: BTreeMap<(Kind, NamespacedName), (Time, EffectId)>,
    /// Number of retries so far, for each held call that has failed.
    retries: BTreeMap<EffectId, usize>,
    /// The delayed watch events in their original order, with their delivery times.
    events: VecDeque<(Time, WatchEvent)>,
}

/// A snapshot of the faults of a sandbox.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultsView {
    /// The faults that affect future calls and events.
    pub faults: Vec<Fault>,
    /// The first held calls, in order of completion.
    pub calls: Vec<HeldCall>,
    /// Number of held calls.
    pub n_calls: usize,
    /// Number of watch events that the scheduler has not received yet.
    pub n_events: usize,
}

/// A call that is slow, hangs or is to be retried, or that waits for such a call to the same object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldCall {
    /// The operation, such as `bind` or `patch`.
    pub verb: &'static str,
    /// The kind of the written object.
    pub kind: Kind,
    /// The namespace and name of the written object.
    pub object: NamespacedName,
    /// Time until the call completes. `None` if it hangs.
    pub remaining: Option<Duration>,
}

impl FaultsView {
    /// Whether no fault is active and nothing is held back.
    pub const fn is_empty(&self) -> bool {
        self.faults.is_empty() && self.n_calls == 0 && self.n_events == 0
    }
}

/// The outcome of a call that is made to fail.
pub(crate) enum FailedCall {
    /// The call is held back until its next retry.
    Retried,
    /// The scheduler receives this error.
    Final(ApiFailure),
}

struct Call {
    class: CallKind,
    verb: &'static str,
    object: (Kind, NamespacedName),
}

impl Call {
    /// Returns `None` for Events and extender calls, which faults do not affect.
    fn of(effect: &Effect) -> Option<Self> {
        let (class, verb, kind, key) = match &effect.kind {
            EffectKind::Bind { pod, .. } => (CallKind::Bind, "bind", Kind::Pod, pod.clone()),
            EffectKind::DeletePod { pod, .. } => (CallKind::Evict, "evict", Kind::Pod, pod.clone()),
            EffectKind::PatchPodStatus { pod, .. } => (CallKind::Any, "patch", Kind::Pod, pod.clone()),
            EffectKind::PatchPodGroupStatus { pod_group, .. } => {
                (CallKind::Any, "patch", Kind::PodGroup, pod_group.clone())
            }
            EffectKind::Write(write) => {
                (CallKind::Any, write.verb.as_str(), write.object.kind(), write.object.key())
            }
            EffectKind::Event(_) | EffectKind::CallExtender(_) => return None,
        };
        Some(Self { class, verb, object: (kind, key) })
    }

    fn matches(&self, fault: &CallFault) -> bool {
        let (kind, key) = &self.object;
        (fault.kind == CallKind::Any || fault.kind == self.class)
            && fault.pod.as_ref().is_none_or(|pod| *kind == Kind::Pod && pod == key)
    }
}

impl Injector {
    /// Returns the active faults and what they hold back at the time `now`.
    pub fn view(&self, now: Time) -> FaultsView {
        let faults = self.call_faults.iter().cloned().map(Fault::Call);
        let calls = self.calls.iter().take(MAX_LISTED_CALLS).filter_map(|((at, _), effect)| {
            let Call { verb, object: (kind, object), .. } = Call::of(effect)?;
            Some(HeldCall { verb, kind, object, remaining: (*at != NEVER).then(|| at.saturating_since(now)) })
        });
        FaultsView {
            faults: faults.chain(self.watch_delay.map(Fault::WatchDelay)).collect(),
            calls: calls.collect(),
            n_calls: self.calls.len(),
            n_events: self.events.len(),
        }
    }

    /// Adds a fault. A watch delay replaces the previous one.
    pub(crate) fn inject(&mut self, fault: Fault) {
        match fault {
            Fault::Call(fault) => self.call_faults.push(fault),
            Fault::WatchDelay(delay) => self.watch_delay = Some(delay),
        }
    }

    /// Removes all faults, and makes everything that is held back due at once.
    pub(crate) fn clear(&mut self) {
        self.call_faults.clear();
        self.watch_delay = None;
        let calls = std::mem::take(&mut self.calls).into_values();
        self.calls = calls.map(|effect| ((Time::ZERO, effect.id), effect)).collect();
        self.last_calls.values_mut().for_each(|(at, _)| *at = Time::ZERO);
        self.events.iter_mut().for_each(|(at, _)| *at = Time::ZERO);
    }

    /// Drops the held calls, because the scheduler that made them has stopped.
    pub(crate) fn cancel_calls(&mut self) {
        self.calls.clear();
        self.last_calls.clear();
        self.retries.clear();
    }

    /// Returns the effect if it is to be executed now, and otherwise holds it back.
    pub(crate) fn pass_call(&mut self, effect: Effect, now: Time) -> Option<Effect> {
        if self.call_faults.is_empty() && self.calls.is_empty() {
            return Some(effect);
        }
        let Some(call) = Call::of(&effect) else { return Some(effect) };
        let delayed = self.consume(&call, |behavior| match behavior {
            Behavior::Hang => Some(NEVER),
            Behavior::Slow(delay) => Some(now.saturating_add(delay)),
            Behavior::Fail(_) => None,
        });
        let Some(at) = delayed.max(self.last_calls.get(&call.object).map(|(at, _)| *at)) else {
            return Some(effect);
        };
        self.last_calls.insert(call.object, (at, effect.id));
        self.calls.insert((at, effect.id), effect);
        None
    }

    pub(crate) fn pop_call(&mut self, now: Time) -> Option<Effect> {
        let first = self.calls.first_entry().filter(|first| first.key().0 <= now)?;
        let (key, effect) = first.remove_entry();
        if let Some(call) = Call::of(&effect)
            && self.last_calls.get(&call.object) == Some(&key)
        {
            self.last_calls.remove(&call.object);
        }
        Some(effect)
    }

    /// Returns the failure that replaces the execution of the effect, if any. If `retries_binds` is set, a Binding is
    /// retried after an internal error.
    pub(crate) fn fail_call(
        &mut self,
        effect: &Effect,
        now: Time,
        retries_binds: bool,
    ) -> Option<FailedCall> {
        let n_retries = self.retries.remove(&effect.id).unwrap_or(0);
        if self.call_faults.is_empty() {
            return None;
        }

        let call = Call::of(effect)?;
        let error = self.consume(&call, |behavior| match behavior {
            Behavior::Fail(error) => Some(error),
            Behavior::Hang | Behavior::Slow(_) => None,
        })?;

        let is_retriable = retries_binds && call.class == CallKind::Bind && error == InjectedError::Internal;
        if is_retriable && let Some(delay) = RETRY_DELAYS.get(n_retries) {
            let retry = (now.saturating_add(*delay), effect.id);
            self.retries.insert(effect.id, n_retries + 1);
            self.calls.insert(retry, effect.clone());
            let last = self.last_calls.entry(call.object).or_insert(retry);
            *last = retry.max(*last);
            return Some(FailedCall::Retried);
        }

        let (kind, key) = &call.object;
        Some(FailedCall::Final(error.response(&resource_name(*kind), &key.name)))
    }

    /// Applies the first fault that matches the call and whose behavior `select` accepts.
    fn consume<T>(&mut self, call: &Call, select: impl Fn(Behavior) -> Option<T>) -> Option<T> {
        let mut matching = self.call_faults.iter_mut().enumerate().filter(|(_, fault)| call.matches(fault));
        let (index, selected, fault) =
            matching.find_map(|(index, fault)| Some((index, select(fault.behavior)?, fault)))?;
        if let Some(count) = fault.count {
            fault.count = NonZeroU32::new(count.get() - 1);
            if fault.count.is_none() {
                self.call_faults.remove(index);
            }
        }
        Some(selected)
    }

    /// Returns the event if the scheduler is to receive it now, and otherwise holds it back.
    pub(crate) fn pass_event(&mut self, event: WatchEvent, now: Time) -> Option<WatchEvent> {
        let delayed = self.watch_delay.map(|delay| now.saturating_add(delay));
        let Some(at) = delayed.max(self.events.back().map(|(at, _)| *at)) else { return Some(event) };
        self.events.push_back((at, event));
        None
    }

    pub(crate) fn pop_event(&mut self, now: Time) -> Option<WatchEvent> {
        self.events.pop_front_if(|(at, _)| *at <= now).map(|(_, event)| event)
    }

    /// Returns the time and description of the next completion or delivery.
    pub(crate) fn next_timeout(&self) -> Option<(Time, &'static str)> {
        let call = self.completion_times().next().map(|at| (at, "a slow API call completes"));
        let event = self.events.front().map(|(at, _)| (*at, "a delayed watch event arrives"));
        call.into_iter().chain(event).min_by_key(|(at, _)| *at)
    }

    /// Returns the time by which everything that is held back and does not hang is released.
    pub(crate) fn last_timeout(&self) -> Option<Time> {
        self.completion_times().next_back().max(self.events.back().map(|(at, _)| *at))
    }

    fn completion_times(&self) -> impl DoubleEndedIterator<Item = Time> {
        self.calls.range(..(NEVER, EffectId(0))).map(|((at, _), _)| *at)
    }

    pub(crate) fn has_hung_call(&self) -> bool {
        self.calls.last_key_value().is_some_and(|((at, _), _)| *at == NEVER)
    }

    /// Returns the number of calls that the faults with a count still affect.
    pub(crate) fn n_remaining(&self) -> u64 {
        self.call_faults.iter().filter_map(|fault| fault.count).map(|count| u64::from(count.get())).sum()
    }
}
