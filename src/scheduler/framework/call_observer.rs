//! Observes the plugin calls of one cycle and their accesses to the [`CycleState`], for a debugger.
//!
//! An observed cycle calls every plugin once for each node, as kube-scheduler does, and makes the same decision.

use std::any::TypeId;
use std::fmt;

use super::cycle_state::CycleState;
use super::node_info::NodeInfo;
use super::plugin::{PreFilterResult, SignFragment};
use super::pod_info::PodInfo;
use super::status::Status;
use crate::named_enum::named_enum;

named_enum! {
    /// A method of a plugin, or a step of the framework between such calls.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[expect(missing_docs, reason = "the variants are the names of the methods")]
    pub enum Method {
        PreFilter,
        SignPod,
        Filter,
        PostFilter,
        /// The cycle state is copied.
        Clone,
        /// Without a plugin: the pod is removed from the copy of the node.
        RemovePod,
        /// Without a plugin: the pod is added to the copy of the node.
        AddPod,
        /// Preemption decides whether a pod that it added again can stay.
        Reprieve,
        PreScore,
        Score,
        NormalizeScore,
        Reserve,
        Unreserve,
        Permit,
        PreBindPreFlight,
        PreBind,
        Bind,
        PostBind,
        /// A request is sent to the API server.
        ApiWrite => "API write",
    }
}

/// What a cycle state is a copy for. The original is neither.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StateScope {
    /// Whether it belongs to the dry run of a preemption.
    pub is_dry_run: bool,
    /// Whether it belongs to the first Filter pass, which adds the nominated pods.
    pub has_nominated_pods: bool,
}

/// What a call returned.
#[derive(Clone, Copy, Debug)]
pub enum Returned<'a> {
    /// The method has no result.
    Nothing,
    /// The status alone.
    Status(&'a Status),
    /// The status of PreFilter, and the nodes to which it restricts the search.
    PreFilter(&'a Status, Option<&'a PreFilterResult>),
    /// The status of PreBindPreFlight, and whether PreBind may run in parallel with others.
    PreFlight(&'a Status, bool),
    /// The raw score of a node.
    Score(i64),
    /// The scores of the feasible nodes, before and after NormalizeScore.
    Normalized(&'a [i64], &'a [i64]),
    /// The plugin's part of the signature, or `None` if it cannot sign the pod.
    Signature(Option<&'a [SignFragment]>),
    /// The plugins whose entries Clone copies in kube-scheduler. The other entries return themselves.
    Copied(&'a [&'static str]),
    /// The plugin waits for the API server, and is reported again with its result.
    Blocked,
}

/// A call that has returned.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// The method.
    pub method: Method,
    /// The plugin, or `None` for a step of the framework.
    pub plugin: Option<&'static str>,
    /// The node as it was passed, if the method takes one.
    pub node: Option<&'a NodeInfo>,
    /// The pod that is added, removed or reprieved.
    pub other_pod: Option<&'a PodInfo>,
    /// The result.
    pub returned: Returned<'a>,
}

impl<'a> Call<'a> {
    /// Creates the call of a plugin's method.
    pub(crate) const fn new(method: Method, plugin: &'static str, returned: Returned<'a>) -> Self {
        Self { method, plugin: Some(plugin), node: None, other_pod: None, returned }
    }

    /// Creates a step of the framework on a node.
    pub(crate) const fn step(method: Method, node: &'a NodeInfo, other_pod: Option<&'a PodInfo>) -> Self {
        Self { method, plugin: None, node: Some(node), other_pod, returned: Returned::Nothing }
    }

    pub(crate) const fn on(self, node: &'a NodeInfo) -> Self {
        Self { node: Some(node), ..self }
    }
}

/// How a plugin accessed an entry of the cycle state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// It read the entry.
    Read,
    /// It read the entry in order to change it.
    Modify,
    /// It stored the entry.
    Write,
}

/// A receiver of the calls of one cycle. Calls nest: PostFilter contains the calls of its dry runs.
pub trait CallObserver: fmt::Debug + Send + Sync {
    /// A call begins.
    fn begin_call(&self);

    /// An entry is accessed by the innermost call, or by the scheduler if no call has begun.
    fn access(&self, entry: TypeId, access: Access);

    /// The innermost call has returned, and left `state`.
    fn end_call(&self, call: Call<'_>, state: &CycleState, scope: StateScope);
}
