//! What a rerun cannot take from its recording.

use std::collections::BTreeMap;

use schedscope_api::NamespacedName;
use schedscope_api::inventory::{IgnoredInput, InputPart};
use schedscope_api::summary::counted;

use crate::explain::first_and_more;

/// Maximum number of pods that a warning names.
const MAX_NAMED_PODS: usize = 3;

/// A kind of recorded input that a rerun does not repeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub enum Omission {
    /// What changed in a gap is applied at its end.
    #[strum(to_string = "gaps in the recording")]
    Gap,
    /// The rerun keeps its own configuration.
    #[strum(to_string = "configuration changes")]
    Configuration,
    /// A selected node, an aborted cycle or a held pod.
    #[strum(to_string = "decisions of the operator")]
    Operator,
    /// A rerun calls no extender.
    #[strum(to_string = "extender responses")]
    Extender,
    /// An object that is not valid in the state of the rerun.
    #[strum(to_string = "objects that the sandbox rejects")]
    Rejected,
    /// A pod that a controller created when another completed, which it never does in the rerun.
    #[strum(to_string = "pods that follow a pod that has not completed")]
    Successor,
}

/// The respects in which a rerun may differ from what would have happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RerunLimits {
    /// The number of omitted inputs of each kind.
    pub omitted: BTreeMap<Omission, usize>,
    /// Number of nodes that were added or deleted during the recording. An autoscaler might have decided otherwise.
    pub n_node_changes: usize,
    /// The pods that may complete, and that run for longer than the recording shows. They never complete in the rerun.
    pub unknown_run_times: Vec<NamespacedName>,
    /// Whether a pod that the recording has bound is Pending at the end of the rerun.
    pub leaves_pods_pending: bool,
}

impl RerunLimits {
    pub(super) fn omit(&mut self, omission: Omission) {
        *self.omitted.entry(omission).or_default() += 1;
    }

    /// Returns one line for each kind of input that is not repeated as it would have happened.
    pub fn notes(&self) -> Vec<String> {
        let mut notes: Vec<String> =
            self.omitted.iter().map(|(kind, n)| format!("left out: {kind} ({n})")).collect();
        if self.n_node_changes > 0 {
            notes.push(format!(
                "{} added or deleted at the recorded times: a rerun has no autoscaler",
                counted(self.n_node_changes, "node")
            ));
        }
        notes
    }

    /// Returns the warning about unknown run times, if there are any. `name` is that of the configuration.
    pub fn warning(&self, name: &str) -> Option<IgnoredInput> {
        if self.unknown_run_times.is_empty() {
            return None;
        }

        let message = format!(
            "With {name}, {} longer than the recording shows, and may have completed earlier: {}.",
            match self.unknown_run_times.len() {
                1 => "1 pod runs".to_owned(),
                n => format!("{n} pods run"),
            },
            first_and_more(self.unknown_run_times.iter(), MAX_NAMED_PODS)
        );
        let part = InputPart::RunTimes { is_decisive: self.leaves_pods_pending };
        Some(IgnoredInput { part, source: name.to_owned(), message })
    }
}
