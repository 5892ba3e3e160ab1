//! Explains the state of a pod's gang: its `minCount`, and which members are placed, waiting or blocking.

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::config::Gate;
use schedscope_scheduler::view::{QueueRow, View};

use crate::wording::text::listed;

/// The scheduling state of a gang member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GangMemberState {
    /// Bound to a node.
    Bound(Str),
    /// Being bound to a node.
    Binding(Str),
    /// Reserved on a node and waiting at Permit.
    Waiting(Str),
    /// In a scheduling cycle.
    InCycle,
    /// In a queue, with the reason.
    Pending(String),
}

impl GangMemberState {
    /// Returns whether the member counts toward the quorum.
    pub(crate) const fn counts_toward_quorum(&self) -> bool {
        matches!(self, Self::Bound(_) | Self::Binding(_) | Self::Waiting(_))
    }
}

/// A member of a gang.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GangMember {
    /// The pod.
    pub pod: NamespacedName,
    /// The pod's scheduling state.
    pub state: GangMemberState,
}

/// A pod's group with all its known members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gang {
    /// The name of the PodGroup.
    pub name: NamespacedName,
    /// Whether the scheduler has the feature gate without which it ignores groups.
    pub is_enabled: bool,
    /// Whether the PodGroup object exists.
    pub exists: bool,
    /// Number of members that must be reserved before any is bound, or `None` if the group is not a gang.
    pub min_count: Option<i32>,
    /// The members, those with a node first.
    pub members: Vec<GangMember>,
}

impl Gang {
    /// Returns the number of members that are reserved or bound.
    pub fn n_placed(&self) -> usize {
        self.members.iter().filter(|member| member.state.counts_toward_quorum()).count()
    }
}

/// Returns a pod's group, or `None` if it has none.
pub fn gang(view: &View, pod: &Pod) -> Option<Gang> {
    let group = &pod.spec.scheduling_group.as_ref()?.pod_group_name;
    let namespace = &pod.metadata.namespace;
    let is_member = |other: &Pod| {
        other.metadata.namespace == *namespace
            && other.spec.scheduling_group.as_ref().is_some_and(|other| other.pod_group_name == *group)
    };

    let mut members: Vec<GangMember> = Vec::new();
    let mut add = |pod: &Pod, state: GangMemberState| {
        let pod = pod.key();
        if members.iter().all(|member| member.pod != pod) {
            members.push(GangMember { pod, state });
        }
    };

    for row in view.waiting.iter().filter(|row| is_member(&row.pod)) {
        add(&row.pod, GangMemberState::Waiting(row.node.clone()));
    }
    for row in view.binding.iter().filter(|row| is_member(&row.pod)) {
        add(&row.pod, GangMemberState::Binding(row.node.clone()));
    }
    for node in &view.nodes {
        for info in node.pods().iter().filter(|info| is_member(&info.pod)) {
            add(&info.pod, GangMemberState::Bound(node.name().clone()));
        }
    }

    let queues = [("activeQ", &view.active_q), ("backoffQ", &view.backoff_q)];
    for (queue, rows) in queues {
        for row in rows.iter().filter(|row| is_member(&row.pod)) {
            add(&row.pod, GangMemberState::Pending(format!("in {queue}")));
        }
    }
    for row in view.unschedulable_pods.iter().filter(|row| is_member(&row.pod)) {
        add(&row.pod, GangMemberState::Pending(pending_reason(row)));
    }
    for pod in view.in_flight.iter().filter(|pod| is_member(pod)) {
        add(pod, GangMemberState::InCycle);
    }
    members.sort_by(|a, b| (&a.state, &a.pod).cmp(&(&b.state, &b.pod)));

    let object = view
        .pod_groups
        .iter()
        .find(|object| object.metadata.name == *group && object.metadata.namespace == *namespace);
    Some(Gang {
        name: NamespacedName::new(namespace.clone(), group.clone()),
        is_enabled: view.gates.is_enabled(Gate::GenericWorkload),
        exists: object.is_some(),
        min_count: object.and_then(|object| object.gang_min_count()),
        members,
    })
}

fn pending_reason(row: &QueueRow) -> String {
    if let Some(gate) = &row.gated_by {
        return format!("gated by {gate}");
    }
    let plugins: Vec<&str> =
        row.unschedulable_plugins.iter().chain(&row.pending_plugins).map(AsRef::as_ref).collect();
    if plugins.is_empty() {
        return String::from("unschedulable");
    }
    format!("unschedulable: {}", listed(&plugins, 3))
}

/// Summarizes a gang in one sentence: its quorum and the members that block it.
pub fn gang_headline(gang: &Gang) -> String {
    let n_placed = gang.n_placed();
    let name = &gang.name;
    if !gang.is_enabled {
        return format!("Group {name} is ignored: the feature gate GenericWorkload is disabled.");
    }
    if !gang.exists {
        return format!("PodGroup {name} does not exist: its pods wait for it.");
    }
    let Some(min) = gang.min_count else {
        return format!("Group {name} is not a gang: its pods are bound individually.");
    };

    let needed = usize::try_from(min).unwrap_or_default();
    let n_members = gang.members.len();
    if n_placed >= needed {
        return format!("Gang {name} has its quorum: {n_placed} reserved, minCount {min}.");
    }

    let has = format!("Gang {name}: {n_placed} of {min} pods reserved");
    if n_members < needed {
        return format!("{has}; only {n_members} of its pods exist, {} more needed.", needed - n_members);
    }

    let blocking = gang.members.iter().filter(|member| !member.state.counts_toward_quorum());
    let blocking: Vec<&str> = blocking.map(|member| &*member.pod.name).collect();
    format!("{has}; waiting for {} more: {}.", needed - n_placed, listed(&blocking, 4))
}
