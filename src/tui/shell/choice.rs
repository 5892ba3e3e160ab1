//! What the user has chosen. Everything that the panes show and the keys act on follows from it, in `shown`.

use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_session::SessionView;

use super::own_cycle::OwnCycle;
use crate::layout::Arrangement;
use crate::panes::{PaneId, Subject};

/// How the subject came to be selected, which decides whether it outlasts a step.
#[derive(Debug, Default)]
enum Origin {
    /// The user has stepped, and the details show the cycle.
    Step,
    /// The cursor of the focused pane happens to be on it.
    #[default]
    Focus,
    /// The user has moved the cursor to it, or has named it.
    User,
    /// The user has chosen this subject before a step. The step may remove its row, which moves the cursor to a row
    /// that the user did not choose.
    UserBeforeStep(Subject),
}

/// What the user does to the selection.
pub(super) enum Act {
    /// Moves the cursor of the focused pane to a row, filters its rows, or opens one.
    Point,
    /// Names a subject. It outranks the row of the focused pane until that is looked at again.
    Name(Subject),
    /// Keeps a subject selected for that long, without choosing it.
    Keep(Subject),
    /// Takes a step to another phase or cycle.
    Step,
    /// Gives the focus to another pane.
    Focus,
    /// Leaves the selection to the cursor of the focused pane, until the next step.
    FollowCursor,
    /// Returns from the selection to the cycle.
    FollowCycle,
    /// Takes the subject off the map, which then shows the load or the cycle.
    ClearMap,
    /// Closes the subject of the overview's map until something is selected again.
    CloseMap,
    /// Asks for the cycle of a pod that waits or is being bound.
    ShowOwnCycle(NamespacedName),
}

/// The parts of the console that a selection depends on, other than the user's choice.
pub(super) struct Situation<'a> {
    pub arrangement: &'a Arrangement,
    /// The subject under the cursor of the focused pane.
    pub row: Option<Subject>,
    pub view: &'a Arc<SessionView>,
    /// Whether a lesson is open, whose answer the evaluation of a pod would reveal.
    pub has_lesson: bool,
}

/// What was last shown, as far as it cannot be derived again.
#[derive(Clone, Debug, Default)]
pub(super) struct Memory {
    /// The selection, which stays while the focused pane has none.
    pub subject: Option<Subject>,
    /// The subject of the map, which stays while its nodes are browsed.
    pub map: Option<Subject>,
    /// The pod for which the page of a node answers.
    pub pod: Option<NamespacedName>,
}

#[derive(Default)]
pub(super) struct Choice {
    origin: Origin,
    memory: Memory,
    /// Whether the subject was named, and the focused pane has not been looked at since.
    is_named: bool,
    is_map_closed: bool,
    /// Set from the selection of a pod until the next step or the selection of another pod.
    own_cycle: Option<OwnCycle>,
}

impl Choice {
    pub const fn memory(&self) -> &Memory {
        &self.memory
    }

    pub fn remember(&mut self, memory: Memory) {
        self.memory = memory;
    }

    pub const fn follows_cycle(&self) -> bool {
        matches!(self.origin, Origin::Step)
    }

    /// Returns whether the user has chosen the subject, before or after the last step.
    pub const fn is_by_user(&self) -> bool {
        matches!(self.origin, Origin::User | Origin::UserBeforeStep(_))
    }

    /// Returns whether a step is the last thing that has changed the screen.
    pub const fn is_after_step(&self) -> bool {
        matches!(self.origin, Origin::Step | Origin::UserBeforeStep(_))
    }

    pub const fn is_named(&self) -> bool {
        self.is_named
    }

    pub const fn is_map_closed(&self) -> bool {
        self.is_map_closed
    }

    /// Returns the view that a pane draws, which has the selected pod's own cycle if there is one.
    pub fn view_for<'a>(&'a self, pane: PaneId, view: &'a Arc<SessionView>) -> &'a SessionView {
        OwnCycle::view_for(self.own_cycle.as_ref(), pane, view)
    }

    /// Returns the pod of the last step while the queues have the focus and their cursor is on another pod. It is
    /// the selection until the user moves the cursor, because the other panes show it.
    pub fn stepped_pod(&self, at: &Situation<'_>) -> Option<Subject> {
        if at.arrangement.focus != PaneId::Queues || !self.follows_cycle() {
            return None;
        }

        let pod = Subject::Pod(at.view.scheduler.cycle.as_ref()?.pod_key());
        (at.row.as_ref() != Some(&pod)).then_some(pod)
    }

    /// Returns what the focused pane points at.
    pub fn pointed(&self, at: &Situation<'_>) -> Option<Subject> {
        self.stepped_pod(at).or_else(|| at.row.clone())
    }

    pub fn apply(&mut self, act: Act, at: &Situation<'_>) {
        match act {
            Act::Name(subject) => {
                self.origin = Origin::User;
                self.follow_pod(&subject, at.view);
                return self.apply(Act::Keep(subject), at);
            }
            Act::Keep(subject) => {
                self.memory.subject = Some(subject);
                self.is_named = true;
                return;
            }
            Act::Point => {
                self.origin = Origin::User;
                self.is_map_closed = false;
            }
            Act::Step => {
                self.origin = match &self.memory.subject {
                    Some(subject) if self.is_by_user() => Origin::UserBeforeStep(subject.clone()),
                    _ => Origin::Step,
                };
                self.own_cycle = None;
            }
            Act::Focus => match (at.arrangement.focus, &at.row) {
                (PaneId::Cycle, Some(Subject::Pod(_))) => self.origin = Origin::Step,
                (PaneId::Details, _) => {}
                (PaneId::Timeline | PaneId::Branches, _) if self.follows_cycle() => {}
                _ => self.origin = Origin::Focus,
            },
            Act::FollowCursor => self.origin = Origin::Focus,
            Act::FollowCycle => self.origin = Origin::Step,
            Act::ClearMap => self.memory.map = None,
            Act::CloseMap => self.is_map_closed = true,
            Act::ShowOwnCycle(pod) => self.own_cycle = OwnCycle::of(&pod, at.view),
        }
        self.look(at);
    }

    /// Brings the own cycle up to date with a new view, so that the focused pane can report its row in it.
    pub fn on_view(&mut self, view: &Arc<SessionView>) {
        self.own_cycle = self.own_cycle.take().and_then(|own| own.in_view(view));
    }

    /// Adopts what the focused pane points at.
    pub fn look(&mut self, at: &Situation<'_>) {
        self.is_named = false;
        self.is_map_closed &= at.arrangement.is_overview();
        if let (Origin::UserBeforeStep(chosen), Some(row)) = (&self.origin, &at.row)
            && chosen != row
        {
            self.origin = Origin::Step;
        }

        // The rows of these panes are parts of the cycle that is shown.
        if !matches!(at.arrangement.focus, PaneId::Cycle | PaneId::Matrix)
            && let Some(subject) = self.pointed(at)
        {
            self.follow_pod(&subject, at.view);
        }
    }

    /// Shows the cycle of a pod that the user has selected, if it has one beside the latest.
    fn follow_pod(&mut self, subject: &Subject, view: &Arc<SessionView>) {
        let Subject::Pod(pod) = subject else { return };
        self.own_cycle.take_if(|own| own.pod() != pod);
        if self.own_cycle.is_none() && matches!(self.origin, Origin::User) {
            self.own_cycle = OwnCycle::of(pod, view);
        }
    }
}
