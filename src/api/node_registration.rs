//! What a kubelet sets when it registers its node, for the nodes that were written by hand.
//!
//! A manifest of a Node is rare outside a simulation, so its author cannot know that a node without a pod capacity
//! rejects every pod, or that anti-affinity ignores a node without a hostname label.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::label::HOSTNAME;
use crate::objects::{Node, ResourceList};
use crate::summary::counted;
use crate::{Object, ObjectStore, Quantity, Str};

/// The CPU of a node that states no resources.
pub const DEFAULT_CPU: &str = "4";
/// The memory of a node that states no resources.
pub const DEFAULT_MEMORY: &str = "16Gi";
/// The default of the kubelet's `maxPods`.
pub const DEFAULT_PODS: &str = "110";

/// A part of a node that its kubelet sets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Field {
    Size,
    PodCapacity,
    Hostname,
}

/// The nodes that were completed. `Display` gives one line about them, which is not sanitized.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CompletedNodes(BTreeMap<Field, Vec<Str>>);

impl CompletedNodes {
    /// Completes the nodes among `objects` that no API server has stored. A node that replaces one of `existing` keeps
    /// the resources of that one, unless it states its own.
    pub fn complete(objects: &mut [Object], existing: &ObjectStore) -> Self {
        let mut completed = Self::default();
        for object in objects {
            let Object::Node(node) = object else { continue };
            if node.metadata.is_stored() {
                continue;
            }

            let node = Arc::make_mut(node);
            if let Some(old) = existing.node(node.name()) {
                inherit(node, old);
            }
            for field in register(node) {
                completed.0.entry(field).or_default().push(node.name().clone());
            }
        }
        completed
    }

    /// Completes a node that a client has just created.
    pub fn complete_created(node: &mut Node) -> Self {
        Self(register(node).into_iter().map(|field| (field, vec![node.name().clone()])).collect())
    }

    /// Returns whether no node lacked anything.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Makes the extended resources allocatable whose capacity a client has changed since `old`, as the next status update of a
/// kubelet does ("Advertise Extended Resources for a Node"). An amount that the client has set in both lists stays.
pub fn follow_capacity(node: &mut Node, old: &Node) {
    let names = node.status.capacity.keys().chain(old.status.capacity.keys());
    let extended: Vec<Str> = names.filter(|name| name.contains('/')).cloned().collect();

    for name in extended {
        let capacity = node.status.capacity.get(&name).copied();
        let is_unchanged = node.status.allocatable.get(&name) == old.status.allocatable.get(&name);
        if !is_unchanged || capacity.as_ref() == old.status.capacity.get(&name) {
            continue;
        }
        match capacity {
            Some(amount) => node.status.allocatable.insert(name, amount),
            None => node.status.allocatable.remove(&name),
        };
    }
}

fn inherit(node: &mut Node, old: &Node) {
    if node.status.capacity.is_empty() && node.status.allocatable.is_empty() {
        node.status.capacity = old.status.capacity.clone();
        node.status.allocatable = old.status.allocatable.clone();
    }
    if let Some(hostname) = old.label(HOSTNAME) {
        node.metadata.labels.entry(HOSTNAME.into()).or_insert_with(|| hostname.into());
    }
}

/// Sets the fields that a node lacks, and returns them.
fn register(node: &mut Node) -> Vec<Field> {
    let mut missing = Vec::new();
    let status = &mut node.status;

    // Without a reservation for the system, all that the node has is allocatable.
    let mut resources = ResourceList::clone(&status.capacity);
    resources.extend(ResourceList::clone(&status.allocatable));

    // A node with only one of the two is complete, because an invented amount would take part in its scores.
    if !resources.contains_key("cpu") && !resources.contains_key("memory") {
        resources.extend([default_amount("cpu", DEFAULT_CPU), default_amount("memory", DEFAULT_MEMORY)]);
        missing.push(Field::Size);
    }
    if !resources.contains_key("pods") {
        resources.extend([default_amount("pods", DEFAULT_PODS)]);
        missing.push(Field::PodCapacity);
    }

    if !status.capacity.is_empty() && !missing.is_empty() {
        for (name, amount) in &resources {
            status.capacity.entry(name.clone()).or_insert(*amount);
        }
    }
    if resources != *status.allocatable {
        status.allocatable = resources.into();
    }

    if node.label(HOSTNAME).is_none() {
        let name = node.name().clone();
        node.metadata.labels.insert(HOSTNAME.into(), name);
        missing.push(Field::Hostname);
    }
    missing
}

fn default_amount(resource: &str, amount: &str) -> (Str, Quantity) {
    (resource.into(), amount.parse().unwrap_or_default())
}

impl fmt::Display for CompletedNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("filled in what a kubelet sets:")?;
        for (position, (field, nodes)) in self.0.iter().enumerate() {
            let value = match field {
                Field::Size => format!("cpu {DEFAULT_CPU} and memory {DEFAULT_MEMORY} in status.allocatable"),
                Field::PodCapacity => format!("pods {DEFAULT_PODS} in status.allocatable"),
                Field::Hostname => format!("the label {HOSTNAME}"),
            };
            let nodes = match nodes.as_slice() {
                [only] => format!("node {only}"),
                _ => counted(nodes.len(), "node"),
            };
            write!(f, "{} {value} of {nodes}", if position == 0 { "" } else { ";" })?;
        }
        Ok(())
    }
}
