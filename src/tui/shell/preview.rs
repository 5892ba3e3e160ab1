//! Decides which selection the map previews.

use schedscope_scheduler::trace::CycleTrace;

use super::following::Following;
use crate::panes::{PaneId, Subject};

/// The subject of the map. It outlasts the selection of a node, so that the map stays while its cells are browsed.
#[derive(Debug, Default)]
pub(super) struct Preview {
    pub(super) subject: Option<Subject>,
    /// Whether a lesson is open, whose answer the evaluation of a pod would reveal.
    pub(super) is_in_lesson: bool,
}

impl Preview {
    pub(super) fn update(
        &mut self,
        selected: Option<&Subject>,
        following: &Following,
        focus: PaneId,
        cycle: Option<&CycleTrace>,
    ) {
        let attempt = |trace: &CycleTrace| Subject::Attempt(trace.number);
        self.subject = match (following, selected) {
            (Following::Cycle | Following::ChoiceBeforeStep(_), _) if cycle.is_some() => cycle.map(attempt),
            (_, Some(Subject::Node(_))) => return,
            // The table of nodes has rows that are not nodes.
            _ if focus == PaneId::Nodes => return,
            // Once cycles run, the cursor of the queues moves without the user's choice.
            (Following::Focus, _) if focus == PaneId::Queues && cycle.is_some() => None,
            (_, Some(Subject::Pod(pod))) if self.is_in_lesson || focus == PaneId::Cycle => {
                cycle.filter(|trace| trace.pod_key() == *pod).map(attempt)
            }
            _ => selected.cloned(),
        };
    }
}
