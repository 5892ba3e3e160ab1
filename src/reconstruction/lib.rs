//! Derives what a cluster's scheduler did, and why, from watch events.
//!
//! A scheduler's cache is not visible. A [`EventTimeline`] orders the events, a [`Window`] lists the states on which a
//! decision can have been made, and a [`DecisionVerdict`] compares the decision with a dry run on one of them. A live session
//! uses these as events arrive. [`ClusterHistory`] uses them on a [`WatchLog`], such as a recording.

mod history;
mod period;
mod pod_event;
mod preemption;
mod reconstruction;
mod states;
mod timeline;
mod verdict;

pub use history::{ClusterHistory, LogError, PodHistory, Segment, WatchLog};
pub use period::Preemptor;
pub use pod_event::{Decision, PodEvent, PodEventKind};
pub use reconstruction::{Certainty, MissingInput, RECONSTRUCTED_CYCLE, Reconstruction};
pub use states::{Deviations, State, Window};
pub use timeline::{Attempt, Delivery, EventTimeline, Order};
pub use verdict::{Contradiction, DecisionVerdict, Margin};
