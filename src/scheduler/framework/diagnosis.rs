//! The diagnosis of why a pod is unschedulable.
//!
//! Mirrors `framework.Diagnosis`, `NodeToStatus` and `FitError` of `pkg/scheduler/framework/types.go`.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use schedscope_api::Str;

use super::index::NodeNames;
use super::node_set::NodeSet;
use super::rejections::Rejections;
use super::snapshot::Snapshot;
use super::status::{Code, Status};

/// The status of each evaluated node. Nodes without an entry have the `absent` status.
#[derive(Clone, Debug, Default)]
pub struct NodeToStatus {
    /// The statuses of the nodes of a snapshot, with their names.
    by_position: Option<Box<(Arc<NodeNames>, Rejections)>>,
    /// The statuses of the nodes that are not in that snapshot.
    by_name: BTreeMap<Str, Status>,
    absent: Status,
}

impl PartialEq for NodeToStatus {
    fn eq(&self, other: &Self) -> bool {
        let entries = |statuses| Self::iter(statuses).collect::<BTreeMap<_, _>>();
        entries(self) == entries(other) && self.absent == other.absent
    }
}

impl NodeToStatus {
    /// Creates an empty map. Nodes without an entry are UnschedulableAndUnresolvable, as upstream's default.
    pub fn new() -> Self {
        static UNRESOLVABLE: LazyLock<Status> =
            LazyLock::new(|| Status::bare(Code::UnschedulableAndUnresolvable));
        Self { absent: UNRESOLVABLE.clone(), ..Self::default() }
    }

    fn position(&self, node_name: &str) -> Option<usize> {
        self.by_position.as_deref()?.0.position(node_name)
    }

    /// Sets the status of a node.
    pub fn set(&mut self, node_name: Str, status: Status) {
        let Some((position, (names, rejections))) =
            self.position(&node_name).zip(self.by_position.as_deref_mut())
        else {
            self.by_name.insert(node_name, status);
            return;
        };
        let mut one = Rejections::default();
        one.add(position, status);
        rejections.merge(one, names.len());
    }

    /// Sets the statuses of nodes of the snapshot, which must have the same list of nodes in every call.
    pub fn set_all(&mut self, snapshot: &Snapshot, rejections: Rejections) {
        if rejections.is_empty() {
            return;
        }
        let (_, known) = &mut **self
            .by_position
            .get_or_insert_with(|| Box::new((Arc::clone(snapshot.names()), Rejections::default())));
        self.by_name.retain(|name, status| {
            let position = snapshot.position(name);
            position.inspect(|position| known.add(*position, status.clone())).is_none()
        });
        known.merge(rejections, snapshot.num_nodes());
    }

    /// Returns the status of a node.
    pub fn get(&self, node_name: &str) -> &Status {
        let status = match self.position(node_name).zip(self.by_position.as_deref()) {
            Some((position, (_, rejections))) => rejections.get(position),
            None => self.by_name.get(node_name),
        };
        status.unwrap_or(&self.absent)
    }

    /// Returns the status of all nodes without an entry.
    pub const fn absent(&self) -> &Status {
        &self.absent
    }

    /// Sets the status of all nodes without an entry.
    pub fn set_absent(&mut self, status: Status) {
        self.absent = status;
    }

    /// Returns the number of nodes with an entry.
    pub fn len(&self) -> usize {
        self.by_position.as_deref().map_or(0, |(_, rejections)| rejections.len()) + self.by_name.len()
    }

    /// Returns whether no node has an entry.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Iterates over the entries in unspecified order.
    pub fn iter(&self) -> impl Iterator<Item = (&Str, &Status)> {
        let by_position = self.by_position.as_deref().into_iter().flat_map(|(names, rejections)| {
            rejections.iter().filter_map(|(position, status)| Some((names.name(position)?, status)))
        });
        by_position.chain(&self.by_name)
    }

    /// Iterates over the statuses with their number of nodes. Equal statuses can appear more than once.
    pub fn counts(&self) -> impl Iterator<Item = (&Status, usize)> {
        let by_position =
            self.by_position.as_deref().into_iter().flat_map(|(_, rejections)| rejections.counts());
        by_position.chain(self.by_name.values().map(|status| (status, 1)))
    }

    /// Returns the nodes of the snapshot whose status has this code (`NodesForStatusCode`).
    pub fn nodes_for_status_code(&self, snapshot: &Snapshot, code: Code) -> NodeSet {
        let mut all = NodeSet::all(snapshot.num_nodes());
        let same_nodes =
            self.by_position.as_deref().filter(|(names, _)| Arc::ptr_eq(names, snapshot.names()));

        match same_nodes {
            Some((names, rejections)) if self.absent.code() == code => {
                all.subtract(&rejections.nodes_where(names.len(), |status| status.code() != code));
                all
            }
            Some((names, rejections)) => rejections.nodes_where(names.len(), |status| status.code() == code),
            None if self.is_empty() => {
                if self.absent.code() == code {
                    all
                } else {
                    NodeSet::empty(snapshot.num_nodes())
                }
            }
            None => all.select(|position| self.get(snapshot.list()[position].name()).code() == code),
        }
    }
}

/// The details of why a pod is unschedulable.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Diagnosis {
    /// The status of each node.
    pub node_to_status: NodeToStatus,
    /// Plugins that rejected the pod, including those that returned Pending.
    pub unschedulable_plugins: BTreeSet<Str>,
    /// Plugins that returned Pending.
    pub pending_plugins: BTreeSet<Str>,
    /// The PreFilter message, if PreFilter ended the cycle.
    pub pre_filter_msg: String,
    /// The PostFilter message.
    pub post_filter_msg: String,
}

impl Diagnosis {
    /// Records the plugin that returned `status`, if it is a rejection (`AddPluginStatus`).
    pub fn add_plugin_status(&mut self, status: &Status) {
        if status.plugin().is_empty() || !status.is_rejected() {
            return;
        }
        if !self.unschedulable_plugins.contains(status.plugin()) {
            self.unschedulable_plugins.insert(Str::from(status.plugin()));
        }
        if status.code() == Code::Pending && !self.pending_plugins.contains(status.plugin()) {
            self.pending_plugins.insert(Str::from(status.plugin()));
        }
    }
}

/// A pod that fits on none of the nodes, with its diagnosis.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct FitError {
    /// Total number of nodes.
    pub num_all_nodes: usize,
    /// Why no node is feasible.
    pub diagnosis: Diagnosis,
}

impl FitError {
    /// Returns the message of the FailedScheduling event and of the pod condition (`FitError.Error`).
    pub fn message(&self) -> String {
        let diagnosis = &self.diagnosis;
        let causes = if diagnosis.pre_filter_msg.is_empty() {
            Cow::Owned(self.sorted_reasons().join(", "))
        } else {
            Cow::Borrowed(&diagnosis.pre_filter_msg)
        };
        let [before_causes, after_causes] = if causes.is_empty() { ["", ""] } else { [" ", "."] };
        let separator = if diagnosis.post_filter_msg.is_empty() { "" } else { " " };

        // Each failed attempt builds two of these, and `concat` allocates once.
        let n_nodes = self.num_all_nodes.to_string();
        let post_filter = &diagnosis.post_filter_msg;
        [
            "0/",
            &n_nodes,
            " nodes are available:",
            before_causes,
            &causes,
            after_causes,
            separator,
            post_filter,
        ]
        .concat()
    }

    /// Returns `count reason` for each distinct reason, sorted as strings.
    fn sorted_reasons(&self) -> Vec<String> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for (status, n_nodes) in self.diagnosis.node_to_status.counts() {
            for reason in status.reasons() {
                *counts.entry(reason.as_str()).or_default() += n_nodes;
            }
        }

        let statuses = &self.diagnosis.node_to_status;
        if let Some(n_absent) = self.num_all_nodes.checked_sub(statuses.len()).filter(|n| *n > 0) {
            for reason in statuses.absent().reasons() {
                *counts.entry(reason.as_str()).or_default() += n_absent;
            }
        }

        let mut lines: Vec<String> =
            counts.into_iter().map(|(reason, count)| [&count.to_string(), " ", reason].concat()).collect();
        lines.sort_unstable();
        lines
    }
}
