//! Shows the cycle of a selected pod that waits or is being bound, although newer cycles have begun.

use std::sync::Arc;

use schedscope_analysis::explain::CycleSource;
use schedscope_api::NamespacedName;
use schedscope_session::SessionView;

use crate::panes::PaneId;

/// A pod's attempt that goes on beside the latest cycle, or has ended since that began.
pub(super) struct OwnCycle {
    pod: NamespacedName,
    /// The session's view, from which `view` was made.
    source: Arc<SessionView>,
    view: SessionView,
}

impl OwnCycle {
    /// Returns `None` if the pod has no such attempt.
    pub(super) fn of(pod: &NamespacedName, source: &Arc<SessionView>) -> Option<Self> {
        let scheduler = &source.scheduler;
        let trace = scheduler.other_cycles.iter().rfind(|trace| trace.pod_key() == *pod)?;
        let has_newer = scheduler.cycle.as_ref().is_some_and(|latest| latest.pod_key() == *pod);
        if source.cycle_source.is_some() || has_newer && trace.outcome.is_final() {
            return None;
        }

        let view = SessionView::clone(source).with_cycle(Arc::clone(trace), CycleSource::History);
        Some(Self { pod: pod.clone(), source: Arc::clone(source), view })
    }

    pub(super) const fn pod(&self) -> &NamespacedName {
        &self.pod
    }

    /// Returns the pod's attempt in the session's current view.
    pub(super) fn in_view(self, source: &Arc<SessionView>) -> Option<Self> {
        if Arc::ptr_eq(&self.source, source) { Some(self) } else { Self::of(&self.pod, source) }
    }

    /// Returns the view that a pane draws. The inspector and the lists stay with the scheduler's present.
    pub(super) fn view_for<'a>(
        own: Option<&'a Self>,
        pane: PaneId,
        source: &'a Arc<SessionView>,
    ) -> &'a SessionView {
        let shows_cycle = matches!(pane, PaneId::Cycle | PaneId::Matrix | PaneId::Nodes | PaneId::Details);
        own.filter(|own| shows_cycle && Arc::ptr_eq(&own.source, source)).map_or(source, |own| &own.view)
    }
}
