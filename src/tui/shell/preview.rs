//! Decides which selection the map previews.

use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

use super::following::Following;
use crate::layout::Arrangement;
use crate::panes::{PaneId, Subject};

/// The subject of the map. It outlasts the selection of a node, so that the map stays while its cells are browsed.
#[derive(Debug, Default)]
pub(super) struct Preview {
    pub(super) subject: Option<Subject>,
    /// Whether a lesson is open, whose answer the evaluation of a pod would reveal.
    pub(super) is_in_lesson: bool,
    /// Whether the overview shows the load until the user selects something again.
    pub(super) is_closed: bool,
}

impl Preview {
    pub(super) fn update(
        &mut self,
        selected: Option<&Subject>,
        following: &Following,
        arrangement: &Arrangement,
        cycle: Option<&CycleTrace>,
    ) {
        let attempt = |trace: &CycleTrace| Subject::Attempt(trace.number);
        let focus = arrangement.focus;
        let is_overview = arrangement.is_overview();
        // The overview is about the present, and the last cycle may be hours old.
        let cycle = cycle.filter(|trace| !is_overview || !trace.outcome.is_final());
        let is_rejected_in = |trace: &CycleTrace| {
            matches!(trace.outcome, CycleOutcome::Unschedulable { .. })
                && selected.and_then(Subject::pod) == Some(&trace.pod_key())
        };

        self.is_closed &= is_overview;
        self.subject = match (following, selected) {
            _ if self.is_closed => None,
            (Following::Cycle | Following::ChoiceBeforeStep(_), _) if cycle.is_some() => cycle.map(attempt),
            (_, Some(Subject::Node(_))) => return,
            // The table of nodes has rows that are not nodes.
            _ if focus == PaneId::Nodes => return,
            // Once cycles run, the cursor of the queues moves without the user's choice.
            (Following::Focus, _) if focus == PaneId::Queues && cycle.is_some() => None,
            (_, Some(Subject::Pod(pod))) if self.is_in_lesson || focus == PaneId::Cycle => {
                cycle.filter(|trace| trace.pod_key() == *pod).map(attempt)
            }
            // A diagnosis counts the rejections differently from the cycle beside the map.
            _ if cycle.is_some_and(is_rejected_in) => cycle.map(attempt),
            _ => selected.cloned(),
        };
    }
}
