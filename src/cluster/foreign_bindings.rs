//! Notices when another component binds a pod that this scheduler serves.
//!
//! A watch event does not show who has bound a pod, and two schedulers often select the same node. A binding is therefore
//! this scheduler's own only if one of its requests for that node can have taken effect.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::Value;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Time, Uid};
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::extender::ExtenderVerb;

/// The time for which a foreign binding counts. Occasional bindings by hand do not add up.
const EVIDENCE_PERIOD: Duration = Duration::from_mins(15);
/// Maximum number of foreign bindings that are kept.
const MAX_RECENT: usize = 8;

/// A binding that this scheduler did not make, of a pod whose `schedulerName` is one of its profiles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForeignBinding {
    /// The pod.
    pub pod: NamespacedName,
    /// Its node.
    pub node: Str,
    /// When the binding was observed.
    pub at: Time,
}

impl fmt::Display for ForeignBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "another scheduler bound {} to {}", self.pod, self.node)
    }
}

/// Counts the requests of one write that were sent and not rejected. The writer updates it, and clones share it.
#[derive(Clone, Debug, Default)]
pub struct RequestTally(Arc<AtomicU32>);

impl RequestTally {
    /// Counts a request, before it is sent.
    pub(crate) fn record_sent(&self) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }

    /// Discounts a request that has certainly changed nothing.
    pub(crate) fn record_rejected(&self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }

    fn may_have_effect(&self) -> bool {
        self.0.load(Ordering::SeqCst) > 0
    }
}

/// One attempt of this scheduler to bind a pod.
#[derive(Debug)]
struct Attempt {
    node: Str,
    tally: RequestTally,
    /// `None` once the effect has its result.
    running: Option<EffectId>,
}

/// Tells the scheduler's own bindings from those of others.
#[derive(Debug, Default)]
pub(crate) struct ForeignBindings {
    /// The attempts for each pod, until it is known who has bound it. One that has failed may still take effect.
    attempts: BTreeMap<Uid, Vec<Attempt>>,
    /// The pods of the attempts that have no result yet.
    running: BTreeMap<EffectId, Uid>,
    /// The observed bindings whose author depends on the result of an attempt.
    undecided: BTreeMap<Uid, ForeignBinding>,
    /// The foreign bindings within [`EVIDENCE_PERIOD`] of the latest one, oldest first.
    recent: VecDeque<ForeignBinding>,
}

impl ForeignBindings {
    pub fn recent(&self) -> &VecDeque<ForeignBinding> {
        &self.recent
    }

    /// Forgets what has happened before the scheduler became the active one.
    pub fn take_over(&mut self) {
        self.recent.clear();
        self.undecided.clear();
    }

    /// Registers an effect that is about to be executed, if it binds a pod.
    pub fn record_effect(&mut self, effect: &Effect) {
        let tally = RequestTally::default();
        let (uid, node, running) = match &effect.kind {
            EffectKind::Bind { uid, node, .. } => {
                self.running.insert(effect.id, uid.clone());
                (uid.clone(), node.clone(), Some(effect.id))
            }
            EffectKind::CallExtender(call) if call.verb == ExtenderVerb::Bind => {
                // An extender can bind the pod whatever it responds.
                tally.record_sent();
                let args: Value = serde_json::from_str(&call.body).unwrap_or_default();
                let arg = |name: &str| Str::from(args[name].as_str().unwrap_or_default());
                (arg("PodUID"), arg("Node"), None)
            }
            _ => return,
        };

        self.attempts.entry(uid).or_default().push(Attempt { node, tally, running });
    }

    /// Returns the tally in which the writer counts the requests of a Binding.
    pub fn tally(&self, id: EffectId) -> Option<RequestTally> {
        let attempts = self.attempts.get(self.running.get(&id)?)?;
        attempts.iter().find(|it| it.running == Some(id)).map(|it| it.tally.clone())
    }

    /// Handles the result of any effect.
    pub fn record_result(&mut self, id: EffectId, is_success: bool) {
        let Some(uid) = self.running.remove(&id) else { return };
        let mut attempts = self.attempts.get_mut(&uid).into_iter().flatten();
        let Some(attempt) = attempts.find(|it| it.running == Some(id)) else { return };

        attempt.running = None;
        if is_success {
            attempt.tally.record_sent();
        }

        if let Some(binding) = self.undecided.remove(&uid) {
            self.decide(&uid, binding);
        }
    }

    pub fn forget(&mut self, uid: &Uid) {
        self.attempts.remove(uid);
        self.undecided.remove(uid);
    }

    /// Handles a watch event that shows the node of a pod for the first time.
    pub fn observe(&mut self, pod: &Pod, now: Time) {
        self.decide(pod.uid(), ForeignBinding { pod: pod.key(), node: pod.spec.node_name.clone(), at: now });
    }

    fn decide(&mut self, uid: &Uid, binding: ForeignBinding) {
        let mut attempts = self.attempts.remove(uid).unwrap_or_default();
        attempts.retain(|it| it.node == binding.node && it.tally.may_have_effect());

        if attempts.is_empty() {
            self.recent.retain(|earlier| binding.at < earlier.at + EVIDENCE_PERIOD);
            if self.recent.len() == MAX_RECENT {
                self.recent.pop_front();
            }
            self.recent.push_back(binding);
        } else if attempts.iter().all(|it| it.running.is_some()) {
            self.attempts.insert(uid.clone(), attempts);
            self.undecided.insert(uid.clone(), binding);
        }
    }
}
