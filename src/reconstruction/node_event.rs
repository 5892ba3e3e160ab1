//! The changes of a node.

use schedscope_api::Time;
use schedscope_api::objects::{Node, NodeCondition, Taint};

/// A change of a node that affects which pods it gets or keeps.
#[derive(Clone, Debug)]
pub struct NodeEvent {
    /// When it happened, or the latest time at which it can have.
    pub at: Time,
    /// The earliest time at which it can have happened, if it was in an outage and has no timestamp.
    pub gap_start: Option<Time>,
    /// What happened.
    pub kind: NodeEventKind,
    /// The second of the event according to the node, if a field has it.
    pub(crate) timestamp: Option<Time>,
}

/// The kinds of [`NodeEvent`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeEventKind {
    /// The node was registered.
    Created,
    /// The Node object was deleted.
    Deleted,
    /// `spec.unschedulable` changed to this value.
    Unschedulable(bool),
    /// The node got this taint.
    Tainted(Taint),
    /// The node lost this taint.
    Untainted(Taint),
    /// The status of this condition changed.
    Condition(NodeCondition),
}

impl NodeEvent {
    /// Returns the events that turn one version of a node into another. `None` is its absence.
    pub(crate) fn between(at: Time, old: Option<&Node>, new: Option<&Node>) -> Vec<Self> {
        let event = |kind, timestamp| Self { at, gap_start: None, kind, timestamp };
        let (old, new) = match (old, new) {
            (Some(old), Some(new)) => (old, new),
            (None, Some(new)) => return vec![event(NodeEventKind::Created, new.metadata.creation_timestamp)],
            (Some(_), None) => return vec![event(NodeEventKind::Deleted, None)],
            (None, None) => return Vec::new(),
        };

        let mut events = Vec::new();
        for condition in &new.status.conditions {
            if old
                .status
                .conditions
                .iter()
                .any(|it| it.type_ == condition.type_ && it.status != condition.status)
            {
                events
                    .push(event(NodeEventKind::Condition(condition.clone()), condition.last_transition_time));
            }
        }
        if old.spec.unschedulable != new.spec.unschedulable {
            events.push(event(NodeEventKind::Unschedulable(new.spec.unschedulable), None));
        }

        events.extend(taints_only_on(new, old).map(|taint| event(NodeEventKind::Tainted(taint), None)));
        events.extend(taints_only_on(old, new).map(|taint| event(NodeEventKind::Untainted(taint), None)));
        events
    }
}

fn taints_only_on(node: &Node, other: &Node) -> impl Iterator<Item = Taint> {
    node.spec.taints.iter().filter(|taint| !other.spec.taints.contains(taint)).cloned()
}
