//! The result of a capacity analysis, and its text.

use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::store::denial::Denial;
use schedscope_scheduler::framework::Reason;

use crate::analysis::StopReason;
use crate::document::{Column, Document, Table, Tone};
use crate::warnings::{Checked, Warnings};
use crate::wording::{counted, first_and_more};

/// Maximum number of nodes listed in the text report.
const N_NODES: usize = 20;

/// A reason why no more copies fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapacityReason {
    /// The plugin.
    pub plugin: String,
    /// The plugin's reason.
    pub reason: Reason,
    /// Number of nodes rejected for this reason.
    pub n_nodes: usize,
    /// Number of nodes rejected for this reason only.
    pub n_alone: usize,
}

/// The result for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapacityNode {
    /// The node.
    pub node: Str,
    /// Number of copies scheduled on the node.
    pub n: usize,
    /// The plugin and reason of each rejection of the next copy.
    pub stopped_by: Vec<(String, Reason)>,
}

/// The result of a capacity analysis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapacityReport {
    /// The pod.
    pub pod: NamespacedName,
    /// Whether a profile matches the pod's `schedulerName`. Otherwise no copy was tried.
    pub is_evaluated: bool,
    /// Number of copies scheduled.
    pub n: usize,
    /// Whether copies were allowed to preempt.
    pub may_preempt: bool,
    /// Why the analysis stopped early, in which case more copies may fit. `None` if it ran to completion.
    pub stopped_early: Option<StopReason>,
    /// The scheduler's message for the first unschedulable copy.
    pub message: String,
    /// Why admission denies the next copy, if it does. That copy is not scheduled.
    pub denial: Option<Denial>,
    /// The rejection reasons, most frequent first. The first is the limiting constraint.
    pub reasons: Vec<CapacityReason>,
    /// All nodes, sorted by number of copies, descending.
    pub nodes: Vec<CapacityNode>,
    /// Pods preempted by the copies.
    pub evicted: Vec<NamespacedName>,
    /// Number of existing pods that were still pending before the first copy was added.
    pub n_pending_before: usize,
    /// Why the result may not hold in the cluster.
    pub warnings: Warnings,
}

impl CapacityReport {
    /// Creates a report in which no copy fits.
    pub(super) fn new(pod: NamespacedName, may_preempt: bool) -> Self {
        Self {
            pod,
            is_evaluated: true,
            n: 0,
            may_preempt,
            stopped_early: None,
            message: String::new(),
            denial: None,
            reasons: Vec::new(),
            nodes: Vec::new(),
            evicted: Vec::new(),
            n_pending_before: 0,
            warnings: Warnings::default(),
        }
    }

    /// Returns whether a copy fits, or `None` if that is inconclusive.
    pub fn passes(&self) -> Option<bool> {
        Checked::new(self.n > 0, &self.warnings).verdict()
    }

    /// Returns the answer in one sentence, which is not sanitized.
    pub fn headline(&self) -> String {
        let n = self.n;
        let fit = if n == 1 { "1 more pod fits".to_owned() } else { format!("{n} more pods fit") };

        match self.stopped_early {
            _ if !self.is_evaluated => format!("Pod {} is not evaluated.", self.pod),
            Some(reason) => format!("{fit} like {} at least: {reason}.", self.pod),
            None if self.may_preempt => format!("{fit} like {}, with preemption.", self.pod),
            None => format!("{fit} like {}.", self.pod),
        }
    }

    /// Adds the report to a document.
    pub fn write(&self, out: &mut Document) {
        out.answer(self.headline(), if self.is_evaluated { Tone::Strong } else { Tone::Doubtful });
        if self.n_pending_before > 0 {
            let n = self.n_pending_before;
            out.paragraph(format!("Pods that were already pending and are still unschedulable: {n}."));
        }
        if !self.evicted.is_empty() {
            out.paragraph(format!("Evicted by preemption: {}.", first_and_more(self.evicted.iter(), 10)));
        }
        if !self.message.is_empty() {
            out.paragraph(format!("The next replica is rejected: {}", self.message));
        }

        if let Some(denial) = &self.denial {
            let (kind, key) = denial.policy();
            out.paragraph(format!("The next replica is forbidden: {denial}"));
            out.heading(format!("Limiting factor: {kind} {key}"));
        }
        self.write_reasons(out);
        self.write_nodes(out);
    }

    fn write_reasons(&self, out: &mut Document) {
        let Some(CapacityReason { plugin, reason, n_nodes, .. }) = self.reasons.first() else { return };
        let share = format!("{n_nodes} of {} nodes", self.nodes.len());
        out.heading(format!("Limiting factor: {} ({plugin}), on {share}", reason.as_str()));

        let columns = [
            Column::number("NODES"),
            Column::number("ALONE"),
            Column::word("PLUGIN"),
            Column::sentences("REASON"),
        ];
        let rows = self.reasons.iter().map(|CapacityReason { plugin, reason, n_nodes, n_alone }| {
            [n_nodes.to_string(), n_alone.to_string(), plugin.to_string(), reason.as_str().to_owned()]
        });
        out.table(Table::new(columns, rows).indented());
    }

    fn write_nodes(&self, out: &mut Document) {
        if self.nodes.is_empty() {
            return;
        }

        let columns = [Column::number("FITS"), Column::word("NODE"), Column::sentences("STOPPED BY")];
        let rows = self.nodes.iter().take(N_NODES).map(|CapacityNode { node, n, stopped_by }| {
            let reasons: Vec<&str> = stopped_by.iter().map(|(_, reason)| reason.as_str()).collect();
            [n.to_string(), node.to_string(), reasons.join(", ")]
        });
        out.heading("By node");
        out.table(Table::new(columns, rows).indented());

        if self.nodes.len() > N_NODES {
            out.item(1, counted(self.nodes.len() - N_NODES, "more node"));
        }
    }
}
