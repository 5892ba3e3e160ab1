//! Constructs the console's panes.

use super::agreement::AgreementPane;
use super::branches::BranchesPane;
use super::cycle::CyclePane;
use super::details::DetailsPane;
use super::informers::InformersPane;
use super::inspector::InspectorPane;
use super::log::LogPane;
use super::map::MapOrTable;
use super::matrix::MatrixOrMap;
use super::pending::PendingPane;
use super::queues::QueuesPane;
use super::resources::ResourcesPane;
use super::timeline::TimelinePane;
use super::{Pane, PaneId};

/// Returns one instance of each pane, in the order of [`PaneId::ALL`].
pub fn all() -> [Box<dyn Pane>; PaneId::COUNT] {
    [
        Box::new(PendingPane::default()),
        Box::new(QueuesPane::new()),
        Box::new(CyclePane::new()),
        Box::new(MatrixOrMap::default()),
        Box::new(MapOrTable::default()),
        Box::new(DetailsPane::new()),
        Box::new(LogPane::new()),
        Box::new(TimelinePane::new()),
        Box::new(BranchesPane::default()),
        Box::new(InspectorPane::default()),
        Box::new(ResourcesPane::default()),
        Box::new(AgreementPane::default()),
        Box::new(InformersPane::default()),
    ]
}
