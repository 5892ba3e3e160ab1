//! The pools of a cluster in its current state: which nodes they have, and how much of their limits is in use.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::labels::{MACHINE_ANNOTATIONS, karpenter_pool_of, managed_pool_of, pool_of};
use schedscope_api::autoscaling::{Autoscaler, Fault, GroupId, NAMESPACES, NodeGroup, short_name};
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::{Node, Pod, ResourceList};
use schedscope_api::reported::ObjectId;
use schedscope_api::{Duration, ObjectStore, Quantity, Str, Time};
use schedscope_sandbox::store::node_state::{is_down, is_serving};

use crate::cluster::ClusterState;

/// The default time after which Karpenter and cluster-autoscaler give up on a node. While an Event still applies, they
/// emit it again within this time.
pub(super) const PROVISION_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// The annotation of a node that a pool adds in a simulation.
pub(super) const PREDICTED: &str = "sandbox.schedscope.dev/predicted";

/// A node group with its nodes.
#[derive(Clone, Debug)]
pub(crate) struct Pool {
    /// Its size and usage include what a simulation has added and removed.
    pub group: NodeGroup,
    /// Its nodes, including those that a simulation has removed, but not those that it has predicted.
    pub members: Vec<Arc<Node>>,
    /// Whether its autoscaler has pods, of which none is ready.
    pub is_autoscaler_down: bool,
    /// Whether its usage includes predicted nodes.
    pub(super) has_grown: bool,
}

impl Pool {
    /// Returns the pools that the input defines, and those whose existence follows from its nodes, pods or Events. The
    /// preferred pools come first.
    pub fn all(cluster: ClusterState<'_>) -> Vec<Self> {
        let inventory = cluster.inventory;
        let loaded = cluster.sandbox.as_loaded();
        let now = cluster.objects();
        let before = loaded.as_ref().map_or(now, |it| it.scheduler.objects());
        let is_added = |node: &Node| before.node(node.name()).is_none();
        let added = now.nodes.values().filter(|node| !std::ptr::eq(before, now) && is_added(node));
        let nodes: Vec<&Arc<Node>> = before.nodes.values().chain(added).collect();

        let mut groups = inventory.autoscaling.groups.clone();
        let mut members = members(&groups, nodes.iter().copied());
        members.extend(only_group(&groups, &members, &nodes, before));

        let has_ready_pod = BTreeMap::from(Autoscaler::ALL.map(|it| (it, has_ready_pod(now, it))));
        let is_hidden = |autoscaler: &Autoscaler| match (autoscaler, inventory.coverage("NodePool")) {
            _ if groups.keys().chain(members.keys()).any(|id| id.autoscaler == *autoscaler) => false,
            (Autoscaler::Karpenter, Coverage::Forbidden | Coverage::Unavailable) => true,
            (Autoscaler::Karpenter, Coverage::Listed) => false,
            _ => has_ready_pod[autoscaler].is_some() || has_events(inventory, *autoscaler),
        };
        let hidden = Autoscaler::ALL.into_iter().filter(is_hidden);
        let unnamed: Vec<GroupId> =
            hidden.map(|autoscaler| GroupId { autoscaler, name: "".into() }).collect();
        for id in members.keys().chain(&unnamed) {
            groups.entry(id.clone()).or_insert_with(|| NodeGroup::faulty(id.clone(), Fault::NotInInput));
        }

        // For the loaded state, the status has the verdict of the real flags.
        let has_outage =
            LazyCell::new(|| are_unhealthy(now.nodes.values()) && !are_unhealthy(before.nodes.values()));
        let mut pools = Vec::new();
        for (id, group) in groups {
            let members = members.remove(&id).unwrap_or_default();
            let mut pool = Self {
                group,
                members,
                has_grown: false,
                is_autoscaler_down: has_ready_pod[&id.autoscaler] == Some(false),
            };
            pool.recount(|node| is_added(node) || is_predicted(node), |node| now.node(node.name()).is_none());
            pool.members.retain(|node| !is_predicted(node));
            let present = pool.members.iter().filter_map(|node| now.node(node.name()));
            if id.autoscaler == Autoscaler::ClusterAutoscaler
                && (*has_outage || are_unhealthy(present) && !are_unhealthy(pool.members.iter()))
            {
                pool.group.status.fault.get_or_insert(Fault::Unhealthy);
            }
            if id.autoscaler == Autoscaler::Karpenter && lacks_instance_types(inventory, &pool.group) {
                pool.group.status.fault.get_or_insert(Fault::NoInstanceTypes);
            }
            pools.push(pool);
        }
        pools.sort_by_key(|pool| std::cmp::Reverse(pool.group.spec.rules.weight));
        pools
    }

    /// Updates the pool's size and usage for the nodes that a simulation has added or removed. What the status reports
    /// beyond the nodes of the input is kept, because it stands for requested nodes that have not joined yet.
    fn recount(&mut self, is_added: impl Fn(&Node) -> bool, is_removed: impl Fn(&Node) -> bool) {
        let status = &mut self.group.status;
        for node in self.members.iter().filter(|node| !is_added(node)) {
            status.target_size = status.target_size.saturating_sub(1);
            for (resource, used) in &mut status.usage {
                *used -= amount(capacity(node), resource).min(*used);
            }
        }
        for node in self.members.clone().iter().filter(|node| !is_removed(node)) {
            self.count(node);
        }
    }

    pub fn has_member(&self, name: &str) -> bool {
        self.members.iter().any(|node| **node.name() == *name)
    }

    /// Whether the group has nodes, and any node that is in no other pool may be one of them.
    pub fn has_unknown_members(&self) -> bool {
        let has_nodes = self.group.status.n_registered > 0 || self.group.name().is_empty();
        self.group.autoscaler == Autoscaler::ClusterAutoscaler && has_nodes && self.members.is_empty()
    }

    /// Counts one more node against the limits.
    pub(super) fn count(&mut self, node: &Node) {
        self.has_grown |= is_predicted(node);
        let status = &mut self.group.status;
        status.target_size = status.target_size.saturating_add(1);
        for (resource, amount) in capacity(node) {
            *status.usage.entry(resource.clone()).or_default() += *amount;
        }
    }
}

fn is_predicted(node: &Node) -> bool {
    node.metadata.annotations.contains_key(PREDICTED)
}

pub(super) fn amount(list: &ResourceList, resource: &str) -> Quantity {
    list.get(resource).copied().unwrap_or_default()
}

/// Returns how many resources a node offers. It lacks some while a device plugin does not run.
pub(super) fn n_resources(node: &Node) -> usize {
    node.status.allocatable.values().filter(|amount| !amount.is_zero()).count()
}

/// Whether cluster-autoscaler stops for these nodes, by the defaults of `--ok-total-unready-count` and
/// `--max-total-unready-percentage`.
fn are_unhealthy<'a>(nodes: impl Iterator<Item = &'a Arc<Node>>) -> bool {
    let (total, n_down) =
        nodes.fold((0, 0), |(total, n_down), node| (total + 1, n_down + usize::from(is_down(node))));
    n_down > 3 && n_down * 100 > total * 45
}

/// Returns what a node counts against the limits of its pool.
pub(super) fn capacity(node: &Node) -> &ResourceList {
    if node.status.capacity.is_empty() { &node.status.allocatable } else { &node.status.capacity }
}

pub(super) fn age(inventory: &Inventory, at: Option<Time>) -> Duration {
    inventory.captured_at.zip(at).map_or(Duration::ZERO, |(now, at)| now.saturating_since(at))
}

/// Karpenter never withdraws this Event, but a later NodeClaim shows that the pool was corrected.
fn lacks_instance_types(inventory: &Inventory, group: &NodeGroup) -> bool {
    if group.status.is_superseded {
        return false;
    }

    let has_later_claim = |at: Option<Time>| {
        let mut claims = inventory.autoscaling.claims.values();
        claims.any(|it| it.pool() == Some(group.name()) && it.metadata.creation_timestamp > at)
    };

    let mut events = inventory
        .reported
        .get(&ObjectId::new("NodePool", "", group.name()))
        .into_iter()
        .flat_map(|it| &it.observations);
    events.any(|it| {
        *it.reason == *"NoCompatibleInstanceTypes"
            && age(inventory, it.at) <= PROVISION_TIMEOUT
            && !has_later_claim(it.at)
    })
}

fn has_events(inventory: &Inventory, autoscaler: Autoscaler) -> bool {
    if inventory.reported.is_empty() {
        return false;
    }

    let pods = inventory.pending_pods.keys();
    let reported =
        pods.filter_map(|key| inventory.reported.get(&ObjectId::new("Pod", &key.namespace, &key.name)));
    reported
        .flat_map(|it| &it.observations)
        .any(|it| Autoscaler::of_reporter(&it.reporter) == Some(autoscaler))
}

/// Returns `None` if the autoscaler has no pod, as when the cloud provider runs it.
fn has_ready_pod(objects: &ObjectStore, autoscaler: Autoscaler) -> Option<bool> {
    autoscaler_pods(objects, autoscaler).iter().map(|pod| is_serving(objects, pod)).max()
}

/// Returns the pods that run an autoscaler.
pub(crate) fn autoscaler_pods(objects: &ObjectStore, autoscaler: Autoscaler) -> Vec<Arc<Pod>> {
    let namespaces = NAMESPACES.map(Str::from);
    let pods = namespaces.iter().flat_map(|namespace| objects.pods_in(namespace));
    // Only the suffixes of a Deployment's pod may follow, or it is something like an operator or an exporter.
    let own = pods.filter(|pod| pod.metadata.name.contains(autoscaler.code())).filter(|pod| {
        let Some((_, rest)) = pod.metadata.name.rsplit_once(autoscaler.code()) else { return false };
        let suffixes = rest.split('-').filter(|word| !["", "controller", "default"].contains(word));
        match Vec::from_iter(suffixes)[..] {
            [] | [_] => true,
            [hash, _] => hash.contains(char::is_numeric) || !hash.contains(['a', 'e', 'i', 'o', 'u']),
            _ => false,
        }
    });
    own.cloned().collect()
}

/// Assigns nodes to groups. Karpenter labels its nodes. cluster-autoscaler does not, so the names have to show it.
fn members<'a>(
    groups: &BTreeMap<GroupId, NodeGroup>,
    nodes: impl Iterator<Item = &'a Arc<Node>>,
) -> BTreeMap<GroupId, Vec<Arc<Node>>> {
    let mut unlabeled: Vec<&NodeGroup> = groups.values().filter(|it| it.status.n_registered > 0).collect();
    let mut members: BTreeMap<GroupId, Vec<Arc<Node>>> = BTreeMap::new();
    let mut by_label: BTreeMap<&str, Vec<Arc<Node>>> = BTreeMap::new();

    for node in nodes {
        let namesakes = unlabeled.iter().filter(|group| is_named_after(node, group.name()));
        let id = match karpenter_pool_of(node) {
            Some(name) => Some(GroupId { autoscaler: Autoscaler::Karpenter, name: name.into() }),
            None if unlabeled.is_empty() => continue,
            None => namesakes.max_by_key(|group| group.name().len()).map(|group| group.id()),
        };
        match (id, pool_of(node)) {
            (Some(id), _) => members.entry(id).or_default().push(Arc::clone(node)),
            (None, Some(label)) => by_label.entry(label).or_default().push(Arc::clone(node)),
            (None, None) => {}
        }
    }

    unlabeled.retain(|group| !members.contains_key(&group.id()));
    let mut claims: BTreeMap<&str, BTreeSet<GroupId>> = BTreeMap::new();
    for group in unlabeled {
        // The name of a group also has that of its cluster, which another pool may share.
        let mentioned = by_label.iter().filter(|(label, _)| has_words(group.name(), label));
        let best = mentioned
            .max_by_key(|(label, nodes)| (nodes.len() == group.status.n_registered as usize, label.len()));
        if let Some((label, _)) = best {
            claims.entry(label).or_default().insert(group.id());
        }
    }

    for (label, ids) in claims.into_iter().filter(|(_, ids)| ids.len() == 1) {
        members.extend(ids.into_iter().zip(by_label.remove(label)));
    }
    members
}

/// Finds the nodes of a group by elimination. If only one group has no known `members`, it gets the unassigned nodes,
/// or the workers among them, provided that their number matches its status.
fn only_group(
    groups: &BTreeMap<GroupId, NodeGroup>,
    members: &BTreeMap<GroupId, Vec<Arc<Node>>>,
    nodes: &[&Arc<Node>],
    loaded: &ObjectStore,
) -> Option<(GroupId, Vec<Arc<Node>>)> {
    let unknown = groups.iter().filter(|(id, group)| {
        id.autoscaler == Autoscaler::ClusterAutoscaler
            && group.status.n_registered > 0
            && !members.contains_key(id)
    });
    let [(id, group)] = unknown.collect::<Vec<_>>()[..] else { return None };

    let assigned: BTreeSet<&Str> = members.values().flatten().map(|node| node.name()).collect();
    let is_left = |node: &&Arc<Node>| !assigned.contains(node.name()) && managed_pool_of(node).is_none();
    let others: Vec<Arc<Node>> = nodes.iter().copied().filter(is_left).cloned().collect();
    let workers = others
        .iter()
        .filter(|node| loaded.nodes.control_plane().all(|it| it.name() != node.name()))
        .cloned()
        .collect();

    let is_added = |node: &Node| loaded.node(node.name()).is_none() || is_predicted(node);
    let has_its_size = |nodes: &Vec<Arc<Node>>| {
        nodes.iter().filter(|node| !is_added(node)).count() == group.status.n_registered as usize
    };
    Some((id.clone(), [others, workers].into_iter().find(has_its_size)?))
}

/// GKE names a node after its group without `-grp`, AKS appends to `-vmss`, and the others append a dash and a suffix.
fn is_named_after(node: &Node, group: &str) -> bool {
    let machine = MACHINE_ANNOTATIONS.iter().find_map(|key| node.metadata.annotations.get(*key));
    let rest =
        short_name(machine.unwrap_or(node.name())).strip_prefix(group.strip_suffix("-grp").unwrap_or(group));
    rest.is_some_and(|rest| rest.starts_with('-') || group.ends_with("-vmss"))
}

fn has_words(name: &str, words: &str) -> bool {
    format!("-{}-", name.replace('.', "-")).contains(&format!("-{}-", words.replace('.', "-")))
}
