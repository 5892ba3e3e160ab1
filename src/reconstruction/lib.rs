//! Derives what a cluster's scheduler did, and why, from watch events.
//!
//! A scheduler's cache is not visible, but its decisions are. In this example, an update of a pod reveals one:
//!
//! ```
//! use schedscope_api::{Kind, Object, Time};
//! use schedscope_reconstruction::{Decision, PodEvent};
//! use schedscope_scheduler::input::Input;
//! use serde_json::json;
//!
//! let pod_on = |node| {
//!     let pod = json!({"metadata": {"name": "web", "uid": "1"}, "spec": {"nodeName": node}});
//!     Object::from_json(Kind::Pod, &pod)
//! };
//! let update = Input::Updated { old: pod_on("")?, new: pod_on("node-1")? };
//!
//! let events = PodEvent::of_input(Time::ZERO, &update);
//! assert_eq!(events[0].decision(), Some(Decision::Node("node-1".into())));
//! # Ok::<(), serde_json::Error>(())
//! ```
//!
//! To find out why the scheduler selected `node-1`:
//!
//! 1. An [`EventTimeline`] orders the events around the binding.
//! 2. A [`Window`] lists the states on which the decision can have been made. There are several, because an update of a
//!    node that arrives just before the binding may have reached the scheduler after it.
//! 3. A dry run on one of these states gives a [`DecisionVerdict`]: whether it leads to `node-1`.
//!
//! A live session takes these steps as events arrive. [`ClusterHistory`] takes them on a [`WatchLog`], such as a
//! recording, and returns a [`Reconstruction`]: the state, a trace with the real outcome, and a [`Certainty`].

mod attribution;
mod delays;
mod history;
mod node_event;
mod outages;
mod period;
mod pod_event;
mod preemption;
mod profile_match;
mod profiles;
mod reconstruction;
mod sample;
mod states;
mod timeline;
mod verdict;

pub use attribution::Preemptor;
pub use delays::DelayDetector;
pub use history::{ClusterHistory, LogError, PodHistory, Segment, WatchLog};
pub use node_event::{NodeEvent, NodeEventKind};
pub use pod_event::{Decision, PodEvent, PodEventKind};
pub use profile_match::ProfileMatch;
pub use profiles::{Alternative, ProfileChoice, ProfileTrial, Tally};
pub use reconstruction::{Certainty, MissingInput, RECONSTRUCTED_CYCLE, Reconstruction};
pub use sample::{Sample, SampleExtent};
pub use states::{Deviations, State, Window};
pub use timeline::{Attempt, Delivery, EventTimeline, Order};
pub use verdict::{Contradiction, DecisionVerdict, Margin};
