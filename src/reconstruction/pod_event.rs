//! What one watch event reveals about a pod.

use std::fmt;
use std::sync::Arc;

use schedscope_api::fact::LastStatus;
use schedscope_api::objects::{Pod, PodStatus};
use schedscope_api::{Duration, Object, Str, Time};
use schedscope_scheduler::input::Input;

/// The age from which a new pod is taken to come from a list. It allows for the delay of a watch and for clock skew.
const MAX_AGE_AT_CREATION: Duration = Duration::from_secs(10);

/// A scheduler's decision for a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The pod is scheduled on this node.
    Node(Str),
    /// The pod is unschedulable, with this message.
    Unschedulable(Str),
}

impl Decision {
    /// Returns the decision that an update of a pod reveals, if any.
    pub fn between(old: &Pod, new: &Pod) -> Option<Self> {
        if old.is_assigned() || old.uid() != new.uid() {
            return None;
        }
        if new.is_assigned() {
            return Some(Self::Node(new.spec.node_name.clone()));
        }
        let message = unschedulable_message(new)?;
        // A binding cycle that has to wait also nominates a node, and leaves the last failure in place.
        let preempts_again = new_nomination(old, new).is_some() && !can_wait_for_binding(new);
        (unschedulable_message(old) != Some(message) || preempts_again)
            .then(|| Self::Unschedulable(message.into()))
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => f.write_str(node),
            Self::Unschedulable(_) => f.write_str("unschedulable"),
        }
    }
}

/// Something that happened to a pod.
#[derive(Clone, Debug)]
pub struct PodEvent {
    /// When it happened, or the latest time at which it can have. Outside outages, that is when it was received.
    pub at: Time,
    /// The earliest time at which it can have happened, if it was in an outage and has no timestamp.
    pub gap_start: Option<Time>,
    /// When the watch event was received, or the end of the gap.
    pub received: Time,
    /// The second of the event according to the pod, if a field has it.
    pub timestamp: Option<Time>,
    /// Whether it is derived from the versions of the pod before and after a gap, so that the state at its time is unknown.
    pub is_derived: bool,
    /// The pod after the event, or its last version.
    pub pod: Arc<Pod>,
    /// What happened.
    pub kind: PodEventKind,
}

/// The kinds of [`PodEvent`]. The node is that of the event's pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PodEventKind {
    /// The pod was created. If it has a node, no scheduler selected it.
    Created,
    /// The pod was seen for the first time, but is older.
    Listed,
    /// The pod was bound.
    Bound,
    /// The scheduler found no node.
    Rejected {
        /// The message of the `PodScheduled` condition.
        message: Str,
        /// The node on which the same cycle started a preemption.
        nominated: Option<Str>,
    },
    /// An attempt ended with this error, such as a binding that admission denied.
    SchedulerError(Str),
    /// The pod's kubelet deferred its resize. Since v1.38, the pod may then preempt on its node.
    ResizeDeferred,
    /// The scheduler selected the pod as a victim.
    Preempted,
    /// Another component disrupts the pod, with this reason in the `DisruptionTarget` condition.
    Disrupted(Str),
    /// The pod's graceful deletion started.
    Terminating,
    /// The pod has reached the phase `Succeeded` or `Failed`, and not because it was deleted.
    Finished(Box<LastStatus>),
    /// The pod was deleted. In a log without last statuses, it may have finished instead.
    Deleted,
}

impl PodEvent {
    fn new(received: Time, pod: &Arc<Pod>, kind: PodEventKind) -> Self {
        let is_first = matches!(kind, PodEventKind::Created | PodEventKind::Listed);
        let timestamp = if is_first { pod.metadata.creation_timestamp } else { None };
        Self {
            at: received,
            gap_start: None,
            received,
            timestamp,
            is_derived: false,
            pod: Arc::clone(pod),
            kind,
        }
    }

    fn of_update(received: Time, old: &Pod, new: &Arc<Pod>) -> Vec<Self> {
        let event =
            |kind| Self { timestamp: transition_time(&kind, old, new), ..Self::new(received, new, kind) };
        changes(old, new).into_iter().map(event).collect()
    }

    /// Returns the events that an input reveals, in order.
    pub fn of_input(at: Time, input: &Input) -> Vec<Self> {
        let event = |pod: &Arc<Pod>, kind| Self::new(at, pod, kind);
        let added = |pod: &Arc<Pod>| event(pod, first_kind(pod, at));
        match input {
            Input::Added(Object::Pod(pod)) => vec![added(pod)],
            Input::Deleted(Object::Pod(pod)) => vec![event(pod, PodEventKind::Deleted)],
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } if old.uid() != new.uid() => {
                vec![event(old, PodEventKind::Deleted), added(new)]
            }
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } => Self::of_update(at, old, new),
            _ => Vec::new(),
        }
    }

    /// Returns the events that turned the version of a pod before a gap into the one after it.
    pub(crate) fn of_gap(end: Time, old: Option<&Arc<Pod>>, new: Option<&Arc<Pod>>) -> Vec<Self> {
        let events = match (old, new) {
            (Some(old), Some(new)) => Self::of_update(end, old, new),
            (Some(old), None) => vec![Self::new(end, old, PodEventKind::Deleted)],
            (None, Some(new)) => {
                let first = Arc::new(as_created(new));
                [vec![Self::new(end, &first, PodEventKind::Created)], Self::of_update(end, &first, new)]
                    .concat()
            }
            (None, None) => Vec::new(),
        };
        events.into_iter().map(|event| Self { is_derived: true, ..event }).collect()
    }

    /// Turns a deletion into the end that a status states.
    pub(crate) fn set_last_status(&mut self, status: LastStatus) {
        // The containers of a deleted pod exit too, which does not explain its end.
        if status.end.is_by_kubelet() || !self.pod.is_terminating() {
            self.timestamp = status.at;
            self.kind = PodEventKind::Finished(Box::new(status));
        }
    }

    /// Returns whether the event was received late, so that its time is not that of its receipt.
    pub fn is_delayed(&self) -> bool {
        self.at != self.received || self.gap_start.is_some()
    }

    /// Returns the least time that can have passed between two events.
    pub(crate) fn distance_to(&self, other: &Self) -> Duration {
        let after = |later: &Self, earlier: &Self| {
            let truncated = Duration::from_secs(earlier.is_delayed().into());
            later.gap_start.unwrap_or(later.at).saturating_since(earlier.at).saturating_sub(truncated)
        };
        after(self, other).max(after(other, self))
    }

    /// Returns the scheduler's decision, if the event is one.
    pub fn decision(&self) -> Option<Decision> {
        match &self.kind {
            PodEventKind::Bound => Some(Decision::Node(self.pod.spec.node_name.clone())),
            PodEventKind::Rejected { message, .. } => Some(Decision::Unschedulable(message.clone())),
            _ => None,
        }
    }

    /// Returns whether no scheduler sees the pod after the event.
    pub const fn is_end(&self) -> bool {
        matches!(self.kind, PodEventKind::Finished(_) | PodEventKind::Deleted)
    }
}

/// Returns the first version of a pod. Every binding sets `PodScheduled`, so a pod without it has kept its node name.
fn as_created(pod: &Pod) -> Pod {
    let mut created = Pod { status: PodStatus::default().into(), ..pod.clone() };
    created.metadata.deletion_timestamp = None;
    if pod.condition("PodScheduled").is_some() {
        created.spec.node_name = Str::default();
    }
    created
}

fn first_kind(pod: &Pod, at: Time) -> PodEventKind {
    let created = pod.metadata.creation_timestamp;
    let is_old = created.is_some_and(|created| at.saturating_since(created) > MAX_AGE_AT_CREATION);
    // The API server sets this condition at the creation only for a pod with scheduling gates.
    let was_attempted = pod.condition("PodScheduled").is_some() && pod.spec.scheduling_gates.is_empty();
    if is_old || was_attempted { PodEventKind::Listed } else { PodEventKind::Created }
}

fn changes(old: &Pod, new: &Pod) -> Vec<PodEventKind> {
    let mut kinds = Vec::new();
    match Decision::between(old, new) {
        Some(Decision::Node(_)) => kinds.push(PodEventKind::Bound),
        Some(Decision::Unschedulable(message)) => {
            kinds.push(PodEventKind::Rejected { message, nominated: new_nomination(old, new).cloned() });
        }
        None => {}
    }

    let [old_error, error] = [old, new].map(|pod| failure_message(pod, "SchedulerError"));
    if let Some(message) = error
        && error != old_error
    {
        kinds.push(PodEventKind::SchedulerError(message.into()));
    }

    if new.has_deferred_resize() && !old.has_deferred_resize() {
        kinds.push(PodEventKind::ResizeDeferred);
    }

    match disruption(new).filter(|reason| disruption(old) != Some(*reason)) {
        Some(_) if new.is_preempted() => kinds.push(PodEventKind::Preempted),
        Some(reason) => kinds.push(PodEventKind::Disrupted(reason.into())),
        None => {}
    }

    if new.is_terminating() && !old.is_terminating() {
        kinds.push(PodEventKind::Terminating);
    }
    if new.is_terminal() && !old.is_terminal() {
        kinds.push(PodEventKind::Deleted);
    }
    kinds
}

/// Returns the time of the condition that shows a change. It stays the same unless the condition's status changes.
fn transition_time(kind: &PodEventKind, old: &Pod, new: &Pod) -> Option<Time> {
    let type_ = match kind {
        PodEventKind::Bound | PodEventKind::Rejected { .. } | PodEventKind::SchedulerError(_) => {
            "PodScheduled"
        }
        PodEventKind::Preempted | PodEventKind::Disrupted(_) => "DisruptionTarget",
        _ => return None,
    };

    let condition = new.condition(type_)?;
    let has_changed = old.condition(type_).is_none_or(|old| old.status != condition.status);
    if has_changed { condition.last_transition_time } else { None }
}

fn disruption(pod: &Pod) -> Option<&str> {
    let condition = pod.condition("DisruptionTarget").filter(|condition| condition.status == "True")?;
    Some(&condition.reason)
}

fn unschedulable_message(pod: &Pod) -> Option<&str> {
    failure_message(pod, "Unschedulable")
}

fn failure_message<'a>(pod: &'a Pod, reason: &str) -> Option<&'a str> {
    pod.condition("PodScheduled")
        .filter(|condition| condition.status == "False" && condition.reason == reason)
        .map(|condition| condition.message.as_str())
}

fn new_nomination<'a>(old: &Pod, new: &'a Pod) -> Option<&'a Str> {
    let node = &new.status.nominated_node_name;
    (!node.is_empty() && *node != old.status.nominated_node_name).then_some(node)
}

/// Returns whether an in-tree Permit or PreBind plugin can have work for the pod.
fn can_wait_for_binding(pod: &Pod) -> bool {
    pod.claim_names().next().is_some()
        || pod.spec.volumes.iter().any(|volume| volume.get("ephemeral").is_some())
        || !pod.spec.resource_claims.is_empty()
        || pod.pod_group_name().is_some()
}
