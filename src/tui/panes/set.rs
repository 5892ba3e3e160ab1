//! Constructs the console's panes.

use super::agreement::AgreementPane;
use super::cycle::CyclePane;
use super::details::DetailsPane;
use super::informers::InformersPane;
use super::inspector::InspectorPane;
use super::log::LogPane;
use super::map::MapOrTable;
use super::matrix::MatrixPane;
use super::pending::PendingPane;
use super::queues::QueuesPane;
use super::resources::ResourcesPane;
use super::timeline::TimelinePane;
use super::waiting::WaitingPane;
use super::{Pane, PaneId};

/// Returns one instance of each pane, in the order of [`PaneId::ALL`].
pub fn all() -> [Box<dyn Pane>; PaneId::COUNT] {
    [
        Box::new(PendingPane::default()),
        Box::new(QueuesPane::new()),
        Box::new(CyclePane::new()),
        Box::new(MatrixPane::new()),
        Box::new(WaitingPane::new()),
        Box::new(MapOrTable::default()),
        Box::new(DetailsPane::new()),
        Box::new(LogPane::new()),
        Box::new(TimelinePane::new()),
        Box::new(InspectorPane::default()),
        Box::new(ResourcesPane::default()),
        Box::new(AgreementPane::default()),
        Box::new(InformersPane::default()),
    ]
}
