//! The pods and workloads that runs place differently.

use std::collections::BTreeSet;
use std::iter::once;

use schedscope_api::NamespacedName;
use schedscope_api::summary::counted;
use schedscope_recording::comparison::{RunOutcome, WorkloadDifference};

use crate::document::{Column, Detail, Document, Table};

/// Maximum number of pods that are listed without `-v`.
const MAX_LISTED_PODS: usize = 10;

/// The placements of the pods that all runs have to schedule.
#[derive(Debug)]
pub struct Placements<'a> {
    names: Vec<&'a str>,
    n_pods: usize,
    /// The pods on which the runs disagree, with the node in each run.
    pub pods: Vec<(&'a NamespacedName, Vec<Option<&'a str>>)>,
    /// The workloads that are spread differently.
    pub workloads: Vec<WorkloadDifference>,
}

impl<'a> Placements<'a> {
    pub(super) fn new(names: Vec<&'a str>, runs: &[&'a RunOutcome]) -> Self {
        let all: BTreeSet<&NamespacedName> = runs.iter().flat_map(|run| run.pods()).collect();
        let common: Vec<_> = all.into_iter().filter(|pod| runs.iter().all(|run| run.contains(pod))).collect();

        let nodes = |pod| runs.iter().map(|run| run.node(pod).map(|node| &**node)).collect::<Vec<_>>();
        let mut pods: Vec<_> = common.iter().map(|&pod| (pod, nodes(pod))).collect();
        pods.retain(|(_, nodes)| nodes.windows(2).any(|pair| pair[0] != pair[1]));
        // Pods that only some configurations schedule matter most.
        pods.sort_by_key(|(_, nodes)| !nodes.contains(&None));

        Self { names, n_pods: common.len(), pods, workloads: WorkloadDifference::all(runs) }
    }

    /// Adds the workloads that are spread differently, if there are any.
    pub fn write_workloads(&self, out: &mut Document) {
        if self.workloads.is_empty() {
            return;
        }

        let n_listed = out.max_listed();
        let columns = [Column::word("NAMESPACE"), Column::name("WORKLOAD")].into_iter().chain(self.columns());
        let rows =
            self.workloads.iter().take(n_listed).map(|WorkloadDifference { workload, distributions }| {
                let names = [workload.key.namespace.to_string(), workload.to_string()];
                names.into_iter().chain(distributions.iter().map(ToString::to_string))
            });

        out.heading("Placed pods by node, for the workloads that are spread differently:");
        out.table(Table::new(columns, rows));
        out.more(0, self.workloads.len().saturating_sub(n_listed));
    }

    /// Adds the number of pods that are placed differently, and their nodes.
    pub fn write_pods(&self, out: &mut Document) {
        let share = format!("{} of {}", self.pods.len(), counted(self.n_pods, "pod"));

        out.gap();
        if self.pods.is_empty() {
            return out.paragraph(format!("{share} placed differently."));
        }
        out.paragraph(format!("{share} placed differently. Ties between nodes can contribute to this."));

        let n_listed = if out.includes(Detail::Full) { self.pods.len() } else { MAX_LISTED_PODS };
        let rows = self.pods.iter().take(n_listed).map(|(pod, nodes)| {
            once(pod.to_string()).chain(nodes.iter().map(|node| node.unwrap_or("<none>").to_owned()))
        });
        out.gap();
        out.table(Table::new(once(Column::name("POD")).chain(self.columns()), rows));

        if self.pods.len() > n_listed {
            out.gap();
            out.paragraph(format!("{} more not shown (-v lists them).", self.pods.len() - n_listed));
        }
    }

    fn columns(&self) -> impl Iterator<Item = Column> {
        self.names.iter().map(|name| Column::word(*name))
    }
}
