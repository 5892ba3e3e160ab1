//! What the panes show and the keys act on, as one function of the user's choice.

use schedscope_analysis::traces::locate_pod;
use schedscope_api::NamespacedName;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};
use schedscope_session::SessionView;

use super::choice::{Choice, Memory, Situation};
use crate::panes::map::Topic;
use crate::panes::{PaneId, Subject};
use crate::selection::StepTarget;

/// Computed after each input, view and frame, and never changed in between.
#[derive(Debug, Default)]
pub(super) struct Shown {
    /// The selection, which may be left over from another pane.
    pub selected: Option<Subject>,
    /// What a key or a command without a name applies to: the selection, if the focused pane shows it. A cursor on a
    /// heading selects nothing, and neither does a filter that hides every row.
    pub target: Option<Subject>,
    /// The pod that the focused pane is about. Every key and page that needs a pod uses this one.
    pub pod: Option<NamespacedName>,
    pub details: Option<Subject>,
    pub map: Option<Subject>,
    pub step: StepTarget,
    /// Whether the selection is the stepped pod, and not the row under the cursor of the queues.
    pub hides_cursor: bool,
}

impl Shown {
    pub fn new(choice: &Choice, at: &Situation<'_>) -> Self {
        let focus = at.arrangement.focus;
        let pointed = choice.pointed(at);
        let follows_cycle = choice.follows_cycle() && !at.arrangement.is_overview();
        let followed = if follows_cycle { cycle(choice, at) } else { None };

        let selected = match (&pointed, focus, followed) {
            _ if choice.is_named() => choice.memory().subject.clone(),
            (Some(subject), ..) => Some(subject.clone()),
            // A command must not apply to an earlier selection, which these screens do not show.
            (None, PaneId::Pending | PaneId::Resources, _) => None,
            (None, PaneId::Details, Some(trace)) => Some(Subject::Pod(trace.pod_key())),
            (None, ..) => choice.memory().subject.clone(),
        };
        let is_on_screen = choice.is_named() || focus == PaneId::Details || pointed.is_some();
        let target = if is_on_screen { selected.clone() } else { None };

        let map = map_subject(choice, at, selected.as_ref());
        let pod = pod_of_focused_pane(choice, at, target.as_ref(), map.as_ref());
        Self {
            details: followed.map(|trace| Subject::Attempt(trace.number)).or_else(|| selected.clone()),
            step: step_target(choice, at, pod.as_ref()),
            hides_cursor: choice.stepped_pod(at).is_some(),
            selected,
            target,
            pod,
            map,
        }
    }

    /// Returns the subject that a pane shows as selected.
    pub const fn subject_of(&self, pane: PaneId) -> Option<&Subject> {
        match pane {
            PaneId::Nodes | PaneId::Matrix => self.map.as_ref(),
            PaneId::Details => self.details.as_ref(),
            _ => self.selected.as_ref(),
        }
    }

    pub fn to_memory(&self) -> Memory {
        Memory { subject: self.selected.clone(), map: self.map.clone(), pod: self.pod.clone() }
    }
}

/// Returns the cycle that the cycle pane, the matrix and the details have.
fn cycle<'a>(choice: &'a Choice, at: &'a Situation<'_>) -> Option<&'a CycleTrace> {
    choice.view_for(PaneId::Cycle, at.view).scheduler.cycle.as_deref()
}

fn map_subject(choice: &Choice, at: &Situation<'_>, selected: Option<&Subject>) -> Option<Subject> {
    let focus = at.arrangement.focus;
    let attempt = |trace: &CycleTrace| Subject::Attempt(trace.number);
    // The overview is about the present, and the last cycle may be hours old.
    let cycle = cycle(choice, at).filter(|trace| !at.arrangement.is_overview() || !trace.outcome.is_final());
    let is_rejected_in = |trace: &CycleTrace| {
        matches!(trace.outcome, CycleOutcome::Unschedulable { .. })
            && selected.and_then(Subject::pod) == Some(&trace.pod_key())
    };

    match selected {
        _ if choice.is_map_closed() => None,
        _ if choice.is_after_step() && cycle.is_some() => cycle.map(attempt),
        Some(Subject::Node(_)) => choice.memory().map.clone(),
        // The table of nodes has rows that are not nodes.
        _ if focus == PaneId::Nodes => choice.memory().map.clone(),
        // Once cycles run, the cursor of the queues moves without the user's choice.
        _ if focus == PaneId::Queues && !choice.is_by_user() && cycle.is_some() => None,
        Some(Subject::Pod(pod)) if at.has_lesson || focus == PaneId::Cycle => {
            cycle.filter(|trace| trace.pod_key() == *pod).map(attempt)
        }
        // A diagnosis counts the rejections differently from the cycle beside the map.
        _ if cycle.is_some_and(is_rejected_in) => cycle.map(attempt),
        _ => selected.cloned(),
    }
}

fn pod_of_focused_pane(
    choice: &Choice,
    at: &Situation<'_>,
    target: Option<&Subject>,
    map: Option<&Subject>,
) -> Option<NamespacedName> {
    let focus = at.arrangement.focus;
    let view = choice.view_for(focus, at.view);
    let of_target = target.and_then(|subject| subject.pod_in(view));

    match (focus, target) {
        // The page of a node answers for the pod from which it was opened.
        (PaneId::Details, Some(Subject::Node(_))) => choice.memory().pod.clone(),
        (PaneId::Nodes, _) | (PaneId::Matrix, Some(Subject::Node(_))) if !choice.is_named() => {
            Topic::of(map, view).pod(view)
        }
        (PaneId::Cycle | PaneId::Matrix | PaneId::Inspector, _) => {
            of_target.or_else(|| Topic::Cycle.pod(view))
        }
        _ => of_target,
    }
}

fn step_target(choice: &Choice, at: &Situation<'_>, pod: Option<&NamespacedName>) -> StepTarget {
    let focus = at.arrangement.focus;
    let has_rows_of_its_own = matches!(focus, PaneId::Pending | PaneId::Resources);
    if at.view.cycle_source.is_some()
        && !has_rows_of_its_own
        && let Some(explained) = &at.view.scheduler.cycle
    {
        return StepTarget::Explained(explained.pod_key());
    }

    match pod {
        Some(pod) if at.arrangement.is_in_table => StepTarget::Pod(pod.clone()),
        None if at.arrangement.is_in_table => StepTarget::Nothing,
        // A real binding cannot be undone, so it must be that of the shaded pod. A simulation keeps its order.
        Some(pod) if focus == PaneId::Queues && choice.is_by_user() && can_bind_now(pod, at.view) => {
            StepTarget::Pod(pod.clone())
        }
        _ => StepTarget::NextPod,
    }
}

/// Returns whether the armed scheduler is paused between two cycles, and can pop this pod.
fn can_bind_now(pod: &NamespacedName, view: &SessionView) -> bool {
    let Some(live) = &view.live else { return false };
    if view.fork_view.is_some() || !live.control.is_armed() || !live.control.is_paused {
        return false;
    }

    let is_in_cycle =
        view.scheduler.cycle.as_ref().is_some_and(|trace| trace.outcome == CycleOutcome::InProgress);
    let row = locate_pod(&view.scheduler, pod).and_then(|location| location.queue_row());
    !is_in_cycle && row.is_some_and(|row| row.gated_by.is_none())
}
