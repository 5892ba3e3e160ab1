//! When a node joined, and when it was cordoned or not ready.

use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::lifecycle::NodeOutage;
use schedscope_api::objects::Node;
use schedscope_api::workload_name::controller_of;
use schedscope_api::{Duration, Object, Time};

use super::life::{PodLife, Versions, just_before};
use crate::cluster::node_outage::{has_outage, ready_condition, set_outage};

/// How late a kubelet reports a change: the default of `nodeStatusUpdateFrequency`.
const REPORT_DELAY: Duration = Duration::from_secs(10);

/// What the lives of pods show about one node.
pub(super) struct NodeUse {
    /// When a scheduler selected it, oldest first. The pods of a DaemonSet ignore outages, and do not count.
    bindings: Vec<Time>,
    /// When its pods began to terminate, oldest first.
    departures: Vec<Time>,
}

impl NodeUse {
    pub fn new(lives: &[&PodLife]) -> Self {
        let is_daemon =
            |life: &&&PodLife| life.pod.as_ref().is_some_and(|pod| controller_of(pod).0 == "DaemonSet");
        let scheduled = lives.iter().filter(|life| !is_daemon(life));

        let mut bindings: Vec<Time> = scheduled.clone().filter_map(|life| life.bound).collect();
        let mut departures: Vec<Time> = scheduled.filter_map(|life| life.deleted).collect();
        bindings.sort();
        departures.sort();
        Self { bindings, departures }
    }

    /// Returns the versions of a node, or none if it has not changed since `start`.
    pub fn versions(&self, node: &Arc<Node>, inventory: &Inventory, start: Time) -> Versions {
        let is_new = node.metadata.creation_timestamp > Some(start);
        let joined = if is_new { self.joined(node, inventory) } else { None };
        let mut first = Node::clone(node);
        let mut changes = Vec::new();

        for outage in [NodeOutage::Cordon, NodeOutage::NotReady] {
            let mut transitions = self.transitions(node, outage, inventory, start);
            // Every node starts out not ready, which is part of joining.
            if joined.is_some()
                && outage == NodeOutage::NotReady
                && matches!(transitions[..], [(_, false), ..])
            {
                transitions.remove(0);
            }

            if let Some((_, is_out)) = transitions.first() {
                set_outage(&mut first, outage, !is_out);
            }
            changes.extend(transitions.into_iter().map(|(at, is_out)| (at, outage, is_out)));
        }
        if joined.is_none() && changes.is_empty() {
            return Versions::new();
        }

        let mut versions = Versions::from_iter(joined.map(|_| (Time::ZERO, None)));
        versions.push((joined.unwrap_or_default(), Some(Object::Node(Arc::new(first.clone())))));

        changes.sort();
        let mut version = first;
        for (at, outage, is_out) in changes {
            set_outage(&mut version, outage, is_out);
            versions.push((at, Some(Object::Node(Arc::new(version.clone())))));
        }
        versions
    }

    /// Returns when a new node first became ready. If the node has had an outage, or had pods before the last
    /// transition of its Ready condition, that transition is not the first, and the creation time is used instead.
    fn joined(&self, node: &Node, inventory: &Inventory) -> Option<Time> {
        let ready =
            ready_condition(node).filter(|it| it.status == "True").and_then(|it| it.last_transition_time);
        let was_used = self.bindings.first().is_some_and(|first| Some(*first) < ready);
        let mut transitions = inventory.node_transitions.iter().filter(|it| it.node == *node.name());
        let was_down = transitions.any(|it| it.outage == NodeOutage::NotReady && it.is_start);

        let created = node.metadata.creation_timestamp;
        if was_used || was_down { created } else { ready.max(created) }
    }

    /// Returns when an outage began and ended, oldest first. The last is the state of `node`.
    fn transitions(
        &self,
        node: &Node,
        outage: NodeOutage,
        inventory: &Inventory,
        start: Time,
    ) -> Vec<(Time, bool)> {
        let events =
            inventory.node_transitions.iter().filter(|it| it.node == *node.name() && it.outage == outage);
        let mut reported: Vec<(Time, bool)> = events.map(|event| (event.at, event.is_start)).collect();
        reported.dedup_by_key(|(_, is_out)| *is_out);

        let is_out = has_outage(node, outage);
        if reported.last().map_or(is_out, |(_, last)| *last != is_out) {
            let previous = reported.last().map(|(at, _)| *at);
            reported.extend(
                self.unreported(node, outage, previous).filter(|at| *at > start).map(|at| (at, is_out)),
            );
        }

        let mut previous = Time::ZERO;
        for (at, is_out) in &mut reported {
            *at = self.corrected(*at, *is_out, previous).max(previous);
            previous = *at;
        }
        reported
    }

    /// Estimates when a node's outage began or ended, for a transition that no Event reports. `previous` is the time of
    /// the last reported transition.
    fn unreported(&self, node: &Node, outage: NodeOutage, previous: Option<Time>) -> Option<Time> {
        let last_binding = self.bindings.last().copied();

        // A timestamp has no fraction. Until its second is over, no binding is blamed on the outage.
        let dated = match outage {
            NodeOutage::NotReady => ready_condition(node).and_then(|it| it.last_transition_time),
            NodeOutage::Cordon => None,
        };
        let dated = dated.map(|second| second.saturating_add(Duration::from_secs(1)));

        if has_outage(node, outage) {
            // A drain cordons the node just before it evicts.
            let evicted =
                self.departures.iter().find(|at| Some(**at) > last_binding).map(|at| just_before(*at));
            let used = last_binding.map(|at| at.saturating_add(Duration::from_nanos(1)));
            dated.or(evicted).max(used).max(previous)
        } else {
            let used = self.bindings.iter().find(|at| Some(**at) > previous).map(|at| just_before(*at));
            dated.or(used)
        }
    }

    /// Moves a reported transition to before its first effect: an eviction from the node, or a binding to it.
    fn corrected(&self, reported: Time, is_out: bool, previous: Time) -> Time {
        let last_binding = self.bindings.iter().copied().rfind(|at| *at < reported);
        let (effects, after) = if is_out {
            (&self.departures, last_binding.unwrap_or_default())
        } else {
            (&self.bindings, previous)
        };

        let is_effect = |at: &&Time| **at > after && **at < reported && reported - **at <= REPORT_DELAY;
        effects.iter().find(is_effect).map_or(reported, |at| just_before(*at))
    }
}
