//! The four views of the console, and the panes that belong to each.

use schedscope_session::SessionView;

use crate::action::Action;
use crate::panes::PaneId;

/// A set of panes that share the screen and answer one kind of question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
pub enum ConsoleView {
    /// What is wrong in the cluster, and the map.
    Overview,
    /// The queues, the current cycle and its matrix.
    Step,
    /// The scheduler's internal structures.
    Inspect,
    /// What has happened so far.
    History,
}

impl ConsoleView {
    /// All views, in the order of their tabs.
    pub(crate) const ALL: [Self; 4] = [Self::Overview, Self::Step, Self::Inspect, Self::History];

    pub(crate) fn title(self) -> &'static str {
        self.into()
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|view| view.title().eq_ignore_ascii_case(name))
    }

    /// Returns the action that opens the view.
    pub(crate) const fn action(self) -> Action {
        match self {
            Self::Overview => Action::ShowOverview,
            Self::Step => Action::ShowStep,
            Self::Inspect => Action::ShowInspect,
            Self::History => Action::ShowHistory,
        }
    }

    /// Returns the view that a pane belongs to. The details open in every view.
    pub(crate) fn of(pane: PaneId) -> Option<Self> {
        match pane {
            PaneId::Details => None,
            PaneId::Resources => Some(Self::Overview),
            _ => Self::ALL.into_iter().find(|view| view.panes().contains(&pane)),
        }
    }

    /// Returns the panes in the order in which the focus moves through them.
    pub(crate) const fn panes(self) -> &'static [PaneId] {
        match self {
            Self::Overview => &[PaneId::Pending, PaneId::Nodes],
            Self::Step => &[PaneId::Queues, PaneId::Cycle, PaneId::Matrix, PaneId::Details],
            Self::Inspect => &[PaneId::Inspector, PaneId::Informers],
            Self::History => &[PaneId::Timeline, PaneId::Log, PaneId::Branches, PaneId::Agreement],
        }
    }

    /// Like `panes`, with only those that the session has.
    pub(crate) fn panes_in(self, session: &SessionView) -> Vec<PaneId> {
        let available = PaneId::of(session.live.is_some());
        self.panes().iter().copied().filter(|pane| available.contains(pane)).collect()
    }
}
