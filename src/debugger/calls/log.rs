//! The plugin calls of one cycle, by phase.

use std::any::TypeId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_scheduler::framework::call_observer::{Method, StateScope};
use schedscope_scheduler::framework::{CycleState, SignFragment, Status};
use schedscope_scheduler::trace::{CycleTrace, Phase};

/// One of the two Filter passes over a node that has nominated pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FilterPass {
    /// The first pass, with the nominated pods added.
    WithNominatedPods,
    /// The second pass, which runs only if the first succeeded.
    WithoutNominatedPods,
}

/// A request to the API server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiRequest {
    /// The verb, as in audit logs.
    pub verb: &'static str,
    /// The kind of the object.
    pub kind: Kind,
    /// The object.
    pub key: NamespacedName,
    /// What is written, if it is not the whole object.
    pub part: Option<WrittenPart>,
}

/// The part of a pod that a request writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WrittenPart {
    /// The binding to this node.
    Binding(Str),
    /// `status.nominatedNodeName`, which is empty if it is cleared.
    Nomination(Str),
    /// The status condition of this type.
    Condition(Str),
}

/// The result of a call.
#[derive(Clone, Debug, PartialEq)]
pub enum CallResult {
    /// The method has no result. For a reprieve, the pod stays.
    Nothing,
    /// The status alone. For a reprieve, the rejection that makes the pod a victim.
    Status(Status),
    /// PreFilter succeeded and restricts the search to these nodes.
    Restricted(BTreeSet<Str>),
    /// PreBindPreFlight succeeded and allows PreBind to run in parallel with others.
    Parallel,
    /// The raw score of the node.
    Score(i64),
    /// The first nodes, each with its raw and its normalized score.
    Normalized(Vec<(Str, i64, i64)>),
    /// The plugin's part of the signature, or `None` if it cannot sign the pod.
    Signature(Option<Vec<SignFragment>>),
    /// The plugins whose entries Clone copies in kube-scheduler. The other entries return themselves.
    Copied(Vec<&'static str>),
    /// The plugin waits for the API server. A later call has its result.
    Blocked,
    /// The request was sent.
    Sent(ApiRequest),
}

/// A node as it was passed to a call. In a dry run it differs from the snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CalledNode {
    /// The name.
    pub name: Str,
    /// The number of pods.
    pub n_pods: usize,
    /// The requested CPU.
    pub milli_cpu: i64,
    /// The allocatable CPU.
    pub allocatable_milli_cpu: i64,
}

/// One call of a plugin, or one step of the framework between calls.
#[derive(Clone, Debug)]
pub struct PluginCall {
    /// The method.
    pub method: Method,
    /// The plugin, or `None` for a step of the framework.
    pub plugin: Option<&'static str>,
    /// The node, if the method takes one.
    pub node: Option<CalledNode>,
    /// The pod that is added, removed or reprieved.
    pub other_pod: Option<Arc<Pod>>,
    /// The pass of a Filter call on a node with nominated pods.
    pub pass: Option<FilterPass>,
    /// The result.
    pub result: CallResult,
    /// The entries that the call read.
    pub read: BTreeSet<TypeId>,
    /// The entries that the call stored or changed.
    pub written: BTreeSet<TypeId>,
    /// The entries after the call, of the state that it was passed.
    pub state: CycleState,
    /// Whether `state` is a copy for a preemption dry run or for the Filter pass with nominated pods.
    pub scope: StateScope,
}

impl PluginCall {
    /// Returns whether the call was passed a copy of the cycle state.
    pub const fn is_on_copy(&self) -> bool {
        self.scope.is_dry_run || self.scope.has_nominated_pods
    }

    /// Returns the name of the node, if the method takes one.
    pub fn node_name(&self) -> Option<&Str> {
        self.node.as_ref().map(|node| &node.name)
    }
}

/// The numbers of calls and of accesses to the cycle state.
#[derive(Clone, Debug, Default)]
pub struct CallCounts {
    calls: BTreeMap<(Method, Option<&'static str>), usize>,
    reads: BTreeMap<(TypeId, Method), usize>,
    writes: BTreeSet<(TypeId, Method)>,
}

impl CallCounts {
    pub(super) fn add(&mut self, call: &PluginCall) {
        if !call.is_on_copy() {
            self.writes.extend(call.written.iter().map(|entry| (*entry, call.method)));
        }
        // A blocked call counts once, when it returns.
        if call.result == CallResult::Blocked {
            return;
        }
        *self.calls.entry((call.method, call.plugin)).or_default() += 1;
        for entry in &call.read {
            *self.reads.entry((*entry, call.method)).or_default() += 1;
        }
    }

    fn merge(&mut self, other: &Self) {
        other.calls.iter().for_each(|(key, n)| *self.calls.entry(*key).or_default() += n);
        other.reads.iter().for_each(|(key, n)| *self.reads.entry(*key).or_default() += n);
        self.writes.extend(&other.writes);
    }

    /// Returns the number of calls of a plugin's method. Without a plugin, counts the steps of the framework.
    pub fn n_calls(&self, method: Method, plugin: Option<&str>) -> usize {
        self.calls.iter().filter(|((m, p), _)| *m == method && *p == plugin).map(|(_, n)| n).sum()
    }

    /// Returns the number of calls of a method in all plugins.
    pub fn n_plugin_calls(&self, method: Method) -> usize {
        self.calls.iter().filter(|((m, plugin), _)| *m == method && plugin.is_some()).map(|(_, n)| n).sum()
    }

    /// Returns the methods that read an entry, each with the number of its calls that did.
    pub fn readers(&self, entry: TypeId) -> impl Iterator<Item = (Method, usize)> {
        self.reads.iter().filter(move |((id, _), _)| *id == entry).map(|((_, method), n)| (*method, *n))
    }

    /// Returns the methods that stored or changed an entry of the original state.
    pub fn writers(&self, entry: TypeId) -> impl Iterator<Item = Method> {
        self.writes.iter().filter(move |(id, _)| *id == entry).map(|(_, method)| *method)
    }
}

/// The calls of one phase.
#[derive(Clone, Debug, Default)]
pub struct PhaseCalls {
    /// The listed calls, in the order in which they returned: those without a node, and those on the first nodes and
    /// on the node that was selected or nominated.
    pub calls: Vec<PluginCall>,
    /// The nodes whose calls are listed.
    pub listed_nodes: Vec<Str>,
    /// The nodes whose calls are only counted.
    pub omitted_nodes: BTreeSet<Str>,
    /// The counts of all calls, listed or not.
    pub counts: CallCounts,
}

/// The calls of one cycle so far.
#[derive(Clone, Debug)]
pub struct CallLog {
    /// The trace of the cycle at the same position.
    pub trace: Arc<CycleTrace>,
    /// The calls of each phase that has any. Those of Pop were made earlier, when the queue added or updated the pod.
    pub phases: BTreeMap<Phase, PhaseCalls>,
}

impl CallLog {
    /// Returns the listed calls of a phase.
    pub fn calls(&self, phase: Phase) -> &[PluginCall] {
        self.phases.get(&phase).map_or(&[], |phase| &phase.calls)
    }

    /// Returns the counts of the whole cycle.
    pub fn counts(&self) -> CallCounts {
        let mut counts = CallCounts::default();
        self.phases.values().for_each(|phase| counts.merge(&phase.counts));
        counts
    }

    /// Returns the counts of the phases before `phase`, and of its listed calls up to the one at `index`.
    pub fn counts_until(&self, phase: Phase, index: usize) -> CallCounts {
        let mut counts = CallCounts::default();
        self.phases.range(..phase).for_each(|(_, phase)| counts.merge(&phase.counts));
        self.calls(phase).iter().take(index + 1).for_each(|call| counts.add(call));
        counts
    }

    /// Returns the listed calls of the cycle up to the one at `index` of a phase.
    pub fn calls_until(&self, phase: Phase, index: usize) -> impl DoubleEndedIterator<Item = &PluginCall> {
        let earlier = self.phases.range(..phase).flat_map(|(_, phase)| &phase.calls);
        earlier.chain(self.calls(phase).iter().take(index + 1))
    }
}
