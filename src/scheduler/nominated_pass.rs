//! The inputs of the first Filter pass on nodes with nominated pods, kept to explain its results.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::Str;

use crate::framework::{CycleState, Handle, NodeInfo, PodInfo};

/// The owner of the state that plugins read.
pub(crate) trait HandleSource: Send + 'static {
    /// Returns the handle for the plugins of the pod's profile, if there is one.
    fn handle_for(&self, pod: &PodInfo) -> Option<Handle<'_>>;
}

/// What the first Filter pass added to one node.
#[derive(Clone)]
pub struct NominatedPass {
    /// The pods of equal or higher priority that are nominated to the node.
    pub pods: Vec<Arc<PodInfo>>,
    inputs: Arc<Inputs>,
}

/// What AddPod read. It is called again only for an explanation, so that tracing adds no calls to a cycle.
struct Inputs {
    shared: Mutex<Box<dyn HandleSource>>,
    state: CycleState,
    pod: Arc<PodInfo>,
}

impl fmt::Debug for NominatedPass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NominatedPass").field("pods", &self.pods).finish_non_exhaustive()
    }
}

impl NominatedPass {
    /// Returns the first pass of every node that has one. `state` is the cycle state after PreFilter.
    pub(crate) fn by_node(
        shared: &(impl HandleSource + Clone),
        state: &CycleState,
        pod: &Arc<PodInfo>,
    ) -> BTreeMap<Str, Self> {
        let Some(handle) = shared.handle_for(pod) else { return BTreeMap::new() };
        let inputs = LazyCell::new(|| {
            // The calls are not part of the cycle, so its observer must not receive them.
            let mut unobserved = state.entries_only();
            unobserved.skip_filter_plugins.clone_from(&state.skip_filter_plugins);
            Arc::new(Inputs {
                shared: Mutex::new(Box::new(shared.clone())),
                state: unobserved,
                pod: Arc::clone(pod),
            })
        });

        let mut passes = BTreeMap::<Str, Self>::new();
        for (node, other) in handle.nominator.nominated_pods().filter(|(_, it)| it.takes_precedence_over(pod))
        {
            let empty = || Self { pods: Vec::new(), inputs: Arc::clone(&*inputs) };
            passes.entry(node.clone()).or_insert_with(empty).pods.push(Arc::clone(other));
        }
        passes
    }

    /// Returns the cycle state after AddPod for each of the pods, or `None` if AddPod fails.
    pub fn state_on(&self, node: &NodeInfo) -> Option<CycleState> {
        let Inputs { shared, state, pod } = &*self.inputs;
        let shared = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let handle = shared.handle_for(pod)?;
        let framework = handle.framework;
        let (mut state, node) = framework.add_nominated_pods(&handle, state, pod, node)?.ok()?;
        framework.keep_filter_evidence(&handle, &mut state, pod, &[Arc::new(node)]);
        Some(state)
    }

    /// Returns a copy of the node with the nominated pods added.
    pub fn added_to(&self, node: &NodeInfo) -> NodeInfo {
        let mut node = node.clone();
        for pod in &self.pods {
            node.add_pod(Arc::clone(pod));
        }
        node
    }
}
