//! The inputs of the first Filter pass on nodes with nominated pods, kept to explain its results.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Str;

use crate::framework::{CycleState, Handle, NodeInfo, PodInfo};

/// Maximum number of nodes for which a trace keeps a copy of the cycle state.
const MAX_STATES: usize = 100;

/// What the first Filter pass added to one node.
#[derive(Clone, Debug)]
pub struct NominatedPass {
    /// The pods of equal or higher priority that are nominated to the node.
    pub pods: Vec<Arc<PodInfo>>,
    /// The cycle state after AddPod for each of them. `None` if AddPod failed, or if too many nodes have such pods.
    pub state: Option<CycleState>,
}

impl NominatedPass {
    /// Returns the first pass of every node that has one. `state` is the cycle state after PreFilter.
    pub(crate) fn by_node(handle: &Handle<'_>, state: &CycleState, pod: &PodInfo) -> BTreeMap<Str, Self> {
        let mut passes = BTreeMap::<Str, Self>::new();
        let nominated = handle.nominator.nominated_pods();
        for (node, other) in nominated.filter(|(_, other)| other.takes_precedence_over(pod)) {
            let pass = passes.entry(node.clone()).or_insert_with(|| Self { pods: Vec::new(), state: None });
            pass.pods.push(Arc::clone(other));
        }
        let state_on = |name: &str| {
            let node = handle.snapshot.get(name)?;
            // These calls are not part of the cycle, so its observer must not receive them.
            let mut unobserved = state.entries_only();
            unobserved.skip_filter_plugins.clone_from(&state.skip_filter_plugins);
            let (mut state, node) =
                handle.framework.add_nominated_pods(handle, &unobserved, pod, node)?.ok()?;
            handle.framework.keep_filter_evidence(handle, &mut state, pod, &[Arc::new(node)]);
            Some(state)
        };
        for (name, pass) in passes.iter_mut().take(MAX_STATES) {
            pass.state = state_on(name);
        }
        passes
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
