//! Whether the components of the control plane work, now and after nodes fail or return.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use schedscope_api::control_plane::{Component, Halted};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::{Node, Pod, PodReadiness};
use schedscope_api::time::format_age;
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str, Time};
use schedscope_sandbox::store::node_state::is_down;

/// How long a component may not act before it is suspected. It covers a change of leader.
pub(crate) const MAX_SILENCE: Duration = Duration::from_secs(120);

/// Why a component does not work. `Display` gives a clause about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outage {
    /// The change leaves too few of its instances.
    LosesInstances,
    /// None of its instances is ready.
    NotReady,
    /// Its Lease was last renewed this long before it was read.
    LeaseExpired(Duration),
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LosesInstances => f.write_str("the change leaves too few instances"),
            Self::NotReady => f.write_str("no instance is ready"),
            Self::LeaseExpired(age) => write!(f, "its Lease was last renewed {} ago", format_age(*age)),
        }
    }
}

/// The ready instances of a component. They are tied to their nodes, so none is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ComponentState {
    /// The component.
    pub component: Component,
    /// The ready instances before the change. A managed control plane shows none.
    pub before: usize,
    /// The ready instances after the change.
    pub after: usize,
    /// The fewest with which it works.
    pub needed: usize,
    /// Set if it does not work after the change.
    pub outage: Option<Outage>,
}

impl ComponentState {
    /// Examines a component. `changes` are the nodes that fail (false) or return (true).
    pub(crate) fn of(
        component: Component,
        objects: &ObjectStore,
        inventory: &Inventory,
        changes: &BTreeMap<Str, bool>,
    ) -> Self {
        let instances = instances(component, objects);
        let before = instances.values().filter(|is_ready| **is_ready).count();
        let after =
            instances.iter().filter(|(node, is_ready)| *changes.get(*node).unwrap_or(is_ready)).count();
        let needed = if component.info().needs_majority { instances.len() / 2 + 1 } else { 1 };

        let expiry = lease_expiry(component, objects, inventory);
        // That the input could be read shows that the API server and etcd worked, whatever their pods report.
        let is_known_to_work = !component.info().has_lease || inventory.lease_of(component).is_some();
        let outage = match expiry {
            _ if after > before => None,
            _ if after < before.min(needed) => Some(Outage::LosesInstances),
            Some(age) => Some(Outage::LeaseExpired(age)),
            None => (before == 0 && !instances.is_empty() && !is_known_to_work).then_some(Outage::NotReady),
        };
        Self { component, before, after, needed, outage }
    }

    /// Returns the control plane components that are down, or whose instances are affected by `changes`.
    ///
    /// If the Leases of the scheduler and the controller manager expired at about the same time, the clocks or the
    /// files of the input may only be inconsistent. That is not counted as an outage here, and is left to the report's
    /// warnings.
    pub(crate) fn affected(
        objects: &ObjectStore,
        inventory: &Inventory,
        changes: &BTreeMap<Str, bool>,
    ) -> Vec<Self> {
        let is_ambiguous = matches!(
            Vec::from_iter(Component::elected().filter_map(|it| inventory.lease_of(it))).as_slice(),
            [a, b] if a.age.abs_diff(b.age) <= a.duration
        );
        let mut states =
            Component::ALL.map(|component| Self::of(component, objects, inventory, changes)).to_vec();
        for state in &mut states {
            state.outage.take_if(|outage| is_ambiguous && matches!(outage, Outage::LeaseExpired(_)));
        }
        states.retain(|state| state.outage.is_some() || state.before != state.after);
        states
    }

    /// Returns the work that is not done while these components are in their states.
    pub(crate) fn halted(states: &[Self]) -> Halted {
        let down =
            || states.iter().filter(|state| state.outage.is_some()).map(|state| state.component.info().halts);
        Halted { scheduling: down().any(|it| it.scheduling), controllers: down().any(|it| it.controllers) }
    }
}

/// Returns the nodes that run a component, and whether it is ready there. Only static pods count: a Deployment with
/// such a name is an addition to the control plane.
pub(crate) fn instances(component: Component, objects: &ObjectStore) -> BTreeMap<Str, bool> {
    let mut instances = BTreeMap::new();
    for (namespace, name) in component.info().static_pods {
        // No character sorts between the hyphen and the period.
        let [first, end] = ['-', '.'].map(|it| NamespacedName::new(*namespace, format!("{name}{it}")));
        for (_, pod) in objects.pods.range(first..end).filter(|(_, pod)| pod.is_static()) {
            let node = &pod.spec.node_name;
            if *pod.metadata.name == format!("{name}-{node}") {
                let is_ready = pod.readiness() != PodReadiness::NotReady;
                instances.insert(node.clone(), is_ready && !objects.node(node).is_some_and(|it| is_down(it)));
            }
        }
    }

    if instances.is_empty() {
        let labels = component.info().node_labels;
        let has_role =
            |node: &&Arc<Node>| labels.iter().any(|label| node.metadata.labels.contains_key(*label));
        instances.extend(
            objects.nodes.control_plane().filter(has_role).map(|node| (node.name().clone(), !is_down(node))),
        );
    }
    instances
}

/// Returns the age of a component's Lease if that has long expired. A component that has acted since then runs
/// without leader election.
pub(crate) fn lease_expiry(
    component: Component,
    objects: &ObjectStore,
    inventory: &Inventory,
) -> Option<Duration> {
    let lease = inventory.lease_of(component).filter(|lease| lease.age >= lease.duration.max(MAX_SILENCE))?;
    let last_action = match component {
        Component::Scheduler => last_attempts(objects, inventory).remove("default-scheduler"),
        _ => last_created(objects),
    };
    (last_action <= Some(lease.renewed.saturating_add(lease.duration))).then_some(lease.age)
}

/// Returns when kube-controller-manager last created a pod.
pub(crate) fn last_created(objects: &ObjectStore) -> Option<Time> {
    let is_created = |pod: &&Arc<Pod>| {
        let kinds = ["DaemonSet", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"];
        pod.metadata.controller().is_some_and(|owner| kinds.contains(&owner.kind.as_str()))
    };
    objects.pods.values().filter(is_created).filter_map(|pod| pod.metadata.creation_timestamp).max()
}

/// Returns when each scheduler last attempted a pod.
pub(crate) fn last_attempts(objects: &ObjectStore, inventory: &Inventory) -> BTreeMap<Str, Time> {
    let pods = objects.pods.values().filter(|pod| !pod.is_static());
    let conditions = pods.filter_map(|pod| {
        let condition = pod.condition("PodScheduled").filter(|it| it.reason != "SchedulingGated")?;
        Some((pod, condition.last_transition_time?))
    });
    let events = inventory.scheduling_events.iter();
    let events = events.filter_map(|(key, event)| Some((objects.pods.get(key)?, event.last_seen?)));
    let mut newest: BTreeMap<Str, Time> = BTreeMap::new();
    for (pod, at) in conditions.chain(events) {
        let known = newest.entry(pod.spec.scheduler_name.clone()).or_insert(at);
        *known = at.max(*known);
    }
    newest
}
