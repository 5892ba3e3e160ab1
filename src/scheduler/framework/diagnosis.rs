//! The diagnosis of why a pod is unschedulable.
//!
//! Mirrors `framework.Diagnosis`, `NodeToStatus` and `FitError` of `pkg/scheduler/framework/types.go`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use rustc_hash::FxHashMap;

use schedscope_api::Str;

use super::node_info::NodeInfo;
use super::status::{Code, Status};

/// The status of each evaluated node. Nodes without an entry have the `absent` status.
#[derive(Clone, Debug, Default)]
pub struct NodeToStatus {
    /// The entries in insertion order, which is the order in which the nodes were evaluated.
    statuses: Vec<(Str, Status)>,
    /// An index into `statuses`, built on first use because most cycles never look up a node.
    positions: OnceLock<FxHashMap<Str, usize>>,
    absent: Status,
}

impl PartialEq for NodeToStatus {
    fn eq(&self, other: &Self) -> bool {
        self.statuses == other.statuses && self.absent == other.absent
    }
}

impl NodeToStatus {
    /// Creates an empty map. Nodes without an entry are UnschedulableAndUnresolvable, as upstream's default.
    pub fn new() -> Self {
        Self { absent: Status::bare(Code::UnschedulableAndUnresolvable), ..Self::default() }
    }

    fn position(&self, node_name: &str) -> Option<usize> {
        // Callers look up the pod's nominated node, which is empty for most pods.
        if node_name.is_empty() || self.statuses.is_empty() {
            return None;
        }
        let positions = self.positions.get_or_init(|| {
            self.statuses.iter().enumerate().map(|(i, (name, _))| (name.clone(), i)).collect()
        });
        positions.get(node_name).copied()
    }

    /// Sets the status of a node.
    pub fn set(&mut self, node_name: Str, status: Status) {
        let position = self.position(&node_name);
        match position.and_then(|position| self.statuses.get_mut(position)) {
            Some((_, old)) => *old = status,
            None => {
                if let Some(positions) = self.positions.get_mut() {
                    positions.insert(node_name.clone(), self.statuses.len());
                }
                self.statuses.push((node_name, status));
            }
        }
    }

    /// Sets the statuses of distinct nodes. Faster than repeated `set` calls if the map is empty.
    pub fn set_each(&mut self, statuses: impl Iterator<Item = (Str, Status)>) {
        if self.statuses.is_empty() {
            self.positions = OnceLock::new();
            self.statuses.extend(statuses);
        } else {
            statuses.for_each(|(node_name, status)| self.set(node_name, status));
        }
    }

    /// Returns the status of a node.
    pub fn get(&self, node_name: &str) -> &Status {
        let entry = self.position(node_name).and_then(|position| self.statuses.get(position));
        entry.map_or(&self.absent, |(_, status)| status)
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
        self.statuses.len()
    }

    /// Returns whether no node has an entry.
    pub fn is_empty(&self) -> bool {
        self.statuses.is_empty()
    }

    /// Iterates over the entries in insertion order.
    pub fn iter(&self) -> impl Iterator<Item = (&Str, &Status)> {
        self.statuses.iter().map(|(node_name, status)| (node_name, status))
    }

    /// Iterates over runs of consecutive nodes with the same status, yielding the status and the run length.
    pub fn runs(&self) -> impl Iterator<Item = (&Status, usize)> {
        let runs = self.statuses.chunk_by(|(_, a), (_, b)| a.is_same_as(b));
        runs.filter_map(|run| run.first().map(|(_, status)| (status, run.len())))
    }

    /// Returns those of `nodes` whose status has this code, in their original order (`NodesForStatusCode`).
    pub fn nodes_for_status_code(&self, nodes: &[Arc<NodeInfo>], code: Code) -> Vec<Arc<NodeInfo>> {
        if self.absent.code() != code && self.runs().all(|(status, _)| status.code() != code) {
            return Vec::new();
        }
        nodes.iter().filter(|node| self.get(node.name()).code() == code).cloned().collect()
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
        // This runs for every rejected node, and the plugin is nearly always in the set already.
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
        let mut text = format!("0/{} nodes are available:", self.num_all_nodes);
        if diagnosis.pre_filter_msg.is_empty() {
            let histogram = self.sorted_reasons();
            if !histogram.is_empty() {
                text.push_str(&format!(" {}.", histogram.join(", ")));
            }
        } else {
            text.push_str(&format!(" {}.", diagnosis.pre_filter_msg));
        }
        if !diagnosis.post_filter_msg.is_empty() {
            text.push_str(&format!(" {}", diagnosis.post_filter_msg));
        }
        text
    }

    /// Returns `count reason` for each distinct reason, sorted as strings.
    fn sorted_reasons(&self) -> Vec<String> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for (status, n_nodes) in self.diagnosis.node_to_status.runs() {
            for reason in status.reasons() {
                *counts.entry(reason).or_default() += n_nodes;
            }
        }
        let statuses = &self.diagnosis.node_to_status;
        if let Some(n_absent) = self.num_all_nodes.checked_sub(statuses.len()).filter(|n| *n > 0) {
            for reason in statuses.absent().reasons() {
                *counts.entry(reason).or_default() += n_absent;
            }
        }
        let mut lines: Vec<String> =
            counts.into_iter().map(|(reason, count)| format!("{count} {reason}")).collect();
        lines.sort_unstable();
        lines
    }
}
