//! The indexes of a [`Snapshot`](super::Snapshot), which let a cycle read only the nodes and pods that concern
//! its pod.
//!
//! An index identifies a node by its position in the snapshot. It is derived data: after any sequence of updates it
//! answers as one built from the same nodes, and it is part of no digest or recording. Clones share everything that
//! neither has changed.

mod columns;
mod groups;
mod images;
mod labels;
mod names;
mod pod_class;
mod pods;

pub use columns::{Columns, NodeColumn, ScalarColumn};
pub use groups::{GroupId, NodeGroups};
pub use images::ImageIndex;
pub(super) use labels::LabelIndex;
pub use labels::NodeLabels;
pub(super) use names::NodeNames;
pub use pod_class::PodClass;
pub use pods::PodIndex;
