//! What each attempt did, according to its plugin calls, its effects and the responses to them.

use std::any::TypeId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use schedscope_api::{NamespacedName, Str, Uid};
use schedscope_scheduler::cycle_observer::CycleObserver;
use schedscope_scheduler::effect::{ApiFailureReason, Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::call_observer::{
    Access, Call, CallObserver, Method, Returned, StateScope,
};
use schedscope_scheduler::framework::extender::{ExtenderResponse, ExtenderVerb};
use schedscope_scheduler::framework::{Code, CycleState, HandleRequest};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::ObjectEvent;

/// The number of a cycle and its pod.
pub type AttemptId = (u64, Uid);

#[derive(Clone, Debug)]
pub struct CallFact {
    pub method: Method,
    pub plugin: &'static str,
    pub node: Option<Str>,
    /// `None` while the call is blocked.
    pub code: Option<Code>,
}

#[derive(Clone, Debug, Default)]
pub struct Attempt {
    pub pod: Option<NamespacedName>,
    /// The calls, without those of a preemption's dry runs. For a member of a pod group, those of all its trials.
    pub calls: Vec<CallFact>,
    /// The Scheduled or FailedScheduling Event.
    pub event: Option<ObjectEvent>,
    /// The Permit plugins that have allowed the pod.
    pub allowed_by: BTreeSet<String>,
    pub nominated_to: BTreeSet<Str>,
    pub victims: BTreeSet<Uid>,
    pub has_failed_eviction: bool,
    /// The verbs of the extender calls that got no answer with status 200.
    pub failed_verbs: Vec<ExtenderVerb>,
}

impl Attempt {
    pub fn has_failed(&self) -> bool {
        self.event.as_ref().is_some_and(|event| event.reason == "FailedScheduling")
    }

    pub fn is_scheduled(&self) -> bool {
        self.event.as_ref().is_some_and(|event| event.reason == "Scheduled")
    }

    pub fn calls_of(&self, method: Method) -> impl DoubleEndedIterator<Item = &CallFact> {
        self.calls.iter().filter(move |call| call.method == method)
    }

    /// Returns whether a plugin was called in the last Filter pass over any node.
    pub fn is_in_a_last_pass(&self, plugin: &str) -> bool {
        let calls: Vec<&CallFact> = self.calls_of(Method::Filter).collect();
        let begins_pass = |call: &CallFact, node| call.plugin == calls[0].plugin && call.node == node;
        calls.iter().enumerate().any(|(at, call)| {
            call.plugin == plugin
                && !calls[at + 1..].iter().any(|later| begins_pass(later, call.node.clone()))
        })
    }

    /// Returns the code of each plugin's last call of a method, for each node.
    pub fn last_codes(&self, method: Method) -> Vec<Option<Code>> {
        let mut last = BTreeMap::new();
        for call in self.calls_of(method) {
            last.insert((call.plugin, &call.node), call.code);
        }
        last.into_values().collect()
    }

    /// Returns the last call of a plugin's method, on a node if one is given.
    pub fn last_call(&self, method: Method, plugin: &str, node: Option<&str>) -> Option<&CallFact> {
        self.calls_of(method)
            .rfind(|call| call.plugin == plugin && (node.is_none() || call.node.as_deref() == node))
    }
}

#[derive(Debug, Default)]
pub struct Facts {
    pub attempts: BTreeMap<AttemptId, Attempt>,
    /// The name of each pod that a watch has reported.
    names: BTreeMap<Uid, NamespacedName>,
    /// The attempt that made the latest call.
    active: Option<AttemptId>,
    /// The attempt that began last.
    newest: Option<AttemptId>,
    /// The effects that have no response yet, each with the attempt that began last before it.
    in_flight: BTreeMap<EffectId, (EffectKind, Option<AttemptId>)>,
}

impl Facts {
    /// Notes an input, before the scheduler handles it.
    pub fn add_input(&mut self, input: &Input) {
        self.active = None;
        match input {
            Input::Added(object) | Input::Updated { new: object, .. } => {
                self.names.insert(object.metadata().uid.clone(), object.key());
            }
            Input::Command(Command::AllowWaitingPod { uid, plugin }) => self.allow(uid, plugin),
            Input::ExtenderResponded { id, answer } => {
                if let Some((EffectKind::CallExtender(call), Some(attempt))) = self.in_flight.remove(id)
                    && !matches!(answer, ExtenderResponse::Http { status: 200, .. })
                {
                    self.attempts.entry(attempt).or_default().failed_verbs.push(call.verb);
                }
            }
            Input::EffectDone { id, result } => {
                let victim = match self.in_flight.remove(id) {
                    Some((EffectKind::DeletePod { uid, .. }, _)) => uid,
                    Some((EffectKind::PatchPodStatus { uid, condition: Some(condition), .. }, _))
                        if condition.type_ == "DisruptionTarget" =>
                    {
                        uid
                    }
                    _ => return,
                };

                // With several preemptors of one victim, the response could be for any of them.
                let has_failed = result.as_ref().is_err_and(|it| it.reason != ApiFailureReason::NotFound);
                let mut preemptors = self.attempts.values_mut().filter(|it| it.victims.contains(&victim));
                if let (true, Some(only), None) = (has_failed, preemptors.next(), preemptors.next()) {
                    only.has_failed_eviction = true;
                }
            }
            _ => {}
        }
    }

    pub fn add_sent(&mut self, effect: Effect) {
        if !matches!(effect.kind, EffectKind::Event(_)) {
            self.in_flight.insert(effect.id, (effect.kind, self.newest.clone()));
        }
    }

    fn allow(&mut self, pod: &Uid, plugin: &str) {
        for (_, attempt) in self.attempts.iter_mut().filter(|((_, uid), it)| uid == pod && it.event.is_none())
        {
            attempt.allowed_by.insert(plugin.to_owned());
        }
    }

    /// Returns the attempt that an Event ends. An Event has no UID, and two attempts for one name can overlap.
    fn ended_by(&mut self, event: &ObjectEvent) -> Option<&mut Attempt> {
        let is_open =
            |attempt: &Attempt| attempt.event.is_none() && attempt.pod.as_ref() == Some(&event.regarding);
        let can_bind = |attempt: &Attempt| attempt.calls_of(Method::Reserve).next().is_some();

        let active = self.active.take().filter(|id| is_open(&self.attempts[id]));
        let mut open = self.attempts.iter().rev().filter(|(_, attempt)| is_open(attempt));
        let other = open.find(|(_, attempt)| event.reason != "Scheduled" || can_bind(attempt));
        let id = active.or(other.map(|(id, _)| id.clone()))?;
        self.attempts.get_mut(&id)
    }
}

/// Collects the facts from a scheduler.
#[derive(Debug, Default)]
pub struct Witness(Mutex<Facts>);

impl Witness {
    pub fn facts(&self) -> MutexGuard<'_, Facts> {
        self.0.lock().unwrap()
    }
}

impl CycleObserver for Witness {
    fn begin_cycle(self: Arc<Self>, number: u64, pod: &Uid) -> Option<Arc<dyn CallObserver>> {
        let id = (number, pod.clone());
        let mut facts = self.facts();
        let name = facts.names.get(pod).cloned();
        facts.attempts.entry(id.clone()).or_default().pod = name;
        facts.newest = Some(id.clone());
        facts.active = Some(id.clone());

        drop(facts);
        Some(Arc::new(AttemptWitness { witness: self, id }))
    }

    fn begin_phase(&self, _: Phase) {}

    fn request(&self, request: &HandleRequest) {
        let mut facts = self.facts();
        match request {
            HandleRequest::AllowWaitingPod { uid, plugin } => facts.allow(uid, plugin),
            HandleRequest::Preempt { preemptor, candidate, .. } => {
                let attempt = facts.attempts.iter_mut().rfind(|((_, uid), _)| uid == preemptor.uid());
                attempt.unwrap().1.victims.extend(candidate.victims.pods.iter().map(|pod| pod.uid().clone()));
            }
            _ => {}
        }
    }

    fn effect(&self, effect: &EffectKind) {
        let mut facts = self.facts();
        match effect {
            EffectKind::Event(event) if matches!(event.reason, "Scheduled" | "FailedScheduling") => {
                facts.ended_by(event).expect("an attempt for each Event").event = Some(event.clone());
            }
            EffectKind::PatchPodStatus { uid, nominated_node_name: Some(node), .. } => {
                if let Some((_, attempt)) = facts.attempts.iter_mut().rfind(|((_, pod), _)| pod == uid) {
                    attempt.nominated_to.insert(node.clone());
                }
            }
            _ => {}
        }
    }
}

#[derive(Debug)]
struct AttemptWitness {
    witness: Arc<Witness>,
    id: AttemptId,
}

impl CallObserver for AttemptWitness {
    fn begin_call(&self) {}

    fn access(&self, _: TypeId, _: Access) {}

    fn end_call(&self, call: Call<'_>, _: &CycleState, scope: StateScope) {
        let Some(plugin) = call.plugin.filter(|_| !scope.is_dry_run) else { return };
        let code = match call.returned {
            Returned::Status(status) | Returned::PreFilter(status, _) | Returned::PreFlight(status, _) => {
                Some(status.code())
            }
            Returned::Blocked => None,
            _ => Some(Code::Success),
        };

        let mut facts = self.witness.facts();
        let call =
            CallFact { method: call.method, plugin, node: call.node.map(|node| node.name().clone()), code };
        facts.attempts.get_mut(&self.id).unwrap().calls.push(call);
        facts.active = Some(self.id.clone());
    }
}
