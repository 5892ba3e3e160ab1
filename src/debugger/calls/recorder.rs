//! Builds a [`CallLog`] from the reports of an observed scheduler.

use std::any::TypeId;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use schedscope_api::{Kind, NamespacedName, Str, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::cycle_observer::CycleObserver;
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::call_observer::{
    Access, Call, CallObserver, Method, Returned, StateScope,
};
use schedscope_scheduler::framework::{CycleState, HandleRequest};
use schedscope_scheduler::trace::{CycleTrace, Phase};

use super::log::{
    ApiRequest, CallLog, CallResult, CalledNode, FilterPass, PhaseCalls, PluginCall, WrittenPart,
};

/// The calls on further nodes of a phase are only counted once this many nodes or calls are listed. Each listed
/// call of a dry run may retain a copy of an entry.
const MAX_NODES: usize = 20;
const MAX_CALLS: usize = 1000;

/// The entries that a call in progress has accessed.
#[derive(Debug, Default)]
struct Accesses {
    read: BTreeSet<TypeId>,
    written: BTreeSet<TypeId>,
}

#[derive(Debug, Default)]
struct Progress {
    has_begun: bool,
    phase: Option<Phase>,
    phases: BTreeMap<Phase, PhaseCalls>,
    /// The member of a pod group is tried once for each placement. This is an earlier trial that reached its node.
    trial_on_node: Option<BTreeMap<Phase, PhaseCalls>>,
    /// The calls in progress, innermost last.
    stack: Vec<Accesses>,
    /// Whether the last call was a Filter call on a node with nominated pods, and if so on which.
    node_in_passes: Option<Str>,
    /// The entries of the original state.
    state: CycleState,
    victims: BTreeSet<Uid>,
}

/// Records the cycle of a trace when it runs again.
#[derive(Debug)]
pub struct CallRecorder {
    trace: Arc<CycleTrace>,
    progress: Mutex<Progress>,
}

impl CallRecorder {
    /// Creates a recorder for the cycle that produced `trace`.
    pub fn new(trace: Arc<CycleTrace>) -> Arc<Self> {
        Arc::new(Self { trace, progress: Mutex::default() })
    }

    /// Observes a copy of the scheduler from before the cycle.
    pub fn attach(self: &Arc<Self>, scheduler: &mut Scheduler) {
        scheduler.observe(Arc::<Self>::clone(self));
    }

    /// Returns the log, or `None` if the cycle did not begin while it was observed.
    pub fn finish(&self) -> Option<CallLog> {
        let Progress { has_begun, mut phases, trial_on_node, .. } = mem::take(&mut *self.progress());
        if let Some(mut trial) = trial_on_node
            && !self.has_reached_node(&phases)
        {
            trial.append(&mut phases.split_off(&Phase::WaitOnPermit));
            phases = trial;
        }

        // A phase that waits for an external call has been rolled back.
        phases.retain(|phase, _| *phase <= self.trace.phases.last() || *phase >= Phase::Select);
        if let Some(PhaseCalls { calls, listed_nodes, .. }) = phases.get_mut(&Phase::Score) {
            // kube-scheduler runs all plugins on each node, and NormalizeScore after the last node.
            let rank = |name: &Str| listed_nodes.iter().position(|listed| listed == name);
            calls.sort_by_key(|call| call.node_name().and_then(rank).unwrap_or(usize::MAX));
        }

        has_begun.then(|| CallLog { trace: Arc::clone(&self.trace), phases })
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the node that was selected or nominated.
    fn chosen_node(&self) -> Option<&Str> {
        self.trace.selected_node().or_else(|| self.trace.post_filter.as_ref()?.nominated_node.as_ref())
    }

    fn has_reached_node(&self, phases: &BTreeMap<Phase, PhaseCalls>) -> bool {
        let filter = phases.get(&Phase::Filter).zip(self.chosen_node());
        filter.is_some_and(|(filter, node)| filter.listed_nodes.contains(node))
    }

    fn add(&self, progress: &mut Progress, call: PluginCall) {
        let Some(phase) = progress.phase else { return };
        let PhaseCalls { calls, listed_nodes, omitted_nodes, counts } =
            progress.phases.entry(phase).or_default();
        counts.add(&call);

        let is_blocked = |call: &PluginCall| call.result == CallResult::Blocked;
        let mut still_blocked = calls.iter().rev().take_while(|earlier| is_blocked(earlier));
        // A blocked plugin is polled after every event that it may depend on.
        if is_blocked(&call) && still_blocked.any(|earlier| earlier.plugin == call.plugin) {
            return;
        }

        if let Some(name) = call.node_name()
            && !listed_nodes.contains(name)
        {
            let is_full = listed_nodes.len() >= MAX_NODES || calls.len() >= MAX_CALLS;
            if is_full && self.chosen_node() != Some(name) {
                omitted_nodes.insert(name.clone());
                return;
            }
            listed_nodes.push(name.clone());
        }

        calls.push(call);
    }

    fn add_request(&self, plugin: Option<&'static str>, request: ApiRequest) {
        let mut progress = self.progress();
        let call = PluginCall {
            method: Method::ApiWrite,
            plugin,
            node: None,
            other_pod: None,
            pass: None,
            result: CallResult::Sent(request),
            read: BTreeSet::new(),
            written: BTreeSet::new(),
            state: progress.state.clone(),
            scope: StateScope::default(),
        };
        self.add(&mut progress, call);
    }
}

impl Progress {
    fn pass_of(&mut self, call: &Call<'_>, scope: StateScope) -> Option<FilterPass> {
        let previous = self.node_in_passes.take();
        if call.method != Method::Filter {
            return None;
        }
        let node = call.node?.name();

        let pass = match scope.has_nominated_pods {
            true => FilterPass::WithNominatedPods,
            false if previous.as_ref() == Some(node) => FilterPass::WithoutNominatedPods,
            false => return None,
        };
        self.node_in_passes = Some(node.clone());
        Some(pass)
    }

    fn result_of(&self, returned: Returned<'_>) -> CallResult {
        match returned {
            Returned::Nothing => CallResult::Nothing,
            Returned::PreFilter(status, Some(result)) if status.is_success() => {
                CallResult::Restricted(result.node_names.clone())
            }
            Returned::PreFlight(status, true) if status.is_success() => CallResult::Parallel,
            Returned::Status(status) | Returned::PreFilter(status, _) | Returned::PreFlight(status, _) => {
                CallResult::Status(status.clone())
            }
            Returned::Score(score) => CallResult::Score(score),
            Returned::Normalized(raw, normalized) => {
                // The first listed nodes are the first feasible ones. A later one may be the selected node.
                let nodes = self.phases.get(&Phase::Score).into_iter().flat_map(|score| &score.listed_nodes);
                let scores = nodes.take(MAX_NODES).zip(raw).zip(normalized);
                CallResult::Normalized(scores.map(|((node, raw), new)| (node.clone(), *raw, *new)).collect())
            }
            Returned::Signature(fragments) => CallResult::Signature(fragments.map(<[_]>::to_vec)),
            Returned::Copied(plugins) => CallResult::Copied(plugins.to_vec()),
            Returned::Blocked => CallResult::Blocked,
        }
    }
}

impl CallObserver for CallRecorder {
    fn begin_call(&self) {
        self.progress().stack.push(Accesses::default());
    }

    fn access(&self, entry: TypeId, access: Access) {
        if let Some(Accesses { read, written }) = self.progress().stack.last_mut() {
            read.extend((access != Access::Write).then_some(entry));
            written.extend((access != Access::Read).then_some(entry));
        }
    }

    fn end_call(&self, call: Call<'_>, state: &CycleState, scope: StateScope) {
        let mut progress = self.progress();
        let Accesses { read, written } = progress.stack.pop().unwrap_or_default();

        let call = PluginCall {
            method: call.method,
            plugin: call.plugin,
            node: call.node.map(|node| CalledNode {
                name: node.name().clone(),
                n_pods: node.pods().len(),
                milli_cpu: node.requested().milli_cpu,
                allocatable_milli_cpu: node.allocatable().milli_cpu,
            }),
            other_pod: call.other_pod.map(|other| Arc::clone(&other.pod)),
            pass: progress.pass_of(&call, scope),
            result: progress.result_of(call.returned),
            read,
            written,
            state: state.entries_only(),
            scope,
        };

        if !call.is_on_copy() {
            progress.state = call.state.clone();
        }
        self.add(&mut progress, call);
    }
}

impl CycleObserver for CallRecorder {
    fn begin_cycle(self: Arc<Self>, number: u64, pod: &Uid) -> Option<Arc<dyn CallObserver>> {
        let is_observed = number == self.trace.number && pod == self.trace.uid();
        self.progress().has_begun |= is_observed;
        is_observed.then_some(self)
    }

    fn begin_phase(&self, phase: Phase) {
        let mut progress = self.progress();
        progress.phase = Some(phase);
        progress.node_in_passes = None;
        if phase < Phase::Select {
            let discarded = progress.phases.split_off(&phase);
            if phase == Phase::PreFilter && self.has_reached_node(&discarded) {
                progress.trial_on_node = Some(discarded);
            }
        }
    }

    fn request(&self, request: &HandleRequest) {
        match request {
            HandleRequest::Write { pod, plugin, write } if pod == self.trace.uid() => {
                let verb = write.verb.as_str();
                let kind = write.object.kind();
                let key = write.object.key();
                self.add_request(Some(*plugin), ApiRequest { verb, kind, key, part: None });
            }
            HandleRequest::Preempt { preemptor, candidate, .. } if preemptor.uid() == self.trace.uid() => {
                self.progress().victims.extend(candidate.victims.pods.iter().map(|pod| pod.uid().clone()));
            }
            _ => {}
        }
    }

    fn effect(&self, effect: &EffectKind) {
        let add = |verb: &'static str, pod: &NamespacedName, uid: &Uid, part: Option<WrittenPart>| {
            let is_victim = self.progress().victims.contains(uid);
            if is_victim || uid == self.trace.uid() {
                self.add_request(None, ApiRequest { verb, kind: Kind::Pod, key: pod.clone(), part });
            }
        };

        match effect {
            EffectKind::Bind { pod, uid, node } => {
                add("create", pod, uid, Some(WrittenPart::Binding(node.clone())))
            }
            EffectKind::PatchPodStatus { pod, uid, condition, nominated_node_name, .. } => {
                let condition =
                    condition.as_ref().map(|it| WrittenPart::Condition(Str::from(it.type_.as_str())));
                let nomination = nominated_node_name.clone().map(WrittenPart::Nomination);
                add("patch", pod, uid, nomination.or(condition));
            }
            EffectKind::DeletePod { pod, uid } => add("delete", pod, uid, None),
            _ => {}
        }
    }
}
