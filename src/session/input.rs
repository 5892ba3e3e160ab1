//! What is known about the input of a session apart from its objects.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_analysis::cluster::recorded::{ComparedVerdict, RecordedVerdict, VerdictAgreement};
use schedscope_analysis::warnings::{Answer, Aspect, StatedOutcome, Warnings, cluster_warnings};
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::Pod;
use schedscope_api::summary::{LoadSummary, counted};
use schedscope_api::{Kind, NamespacedName, ObjectStore, Uid};
use schedscope_debugger::Target;
use schedscope_sandbox::Sandbox;

/// Maximum number of pod and node pairs that are evaluated to compare the cluster's verdicts.
const MAX_EVALUATIONS: usize = 100_000;

/// What was loaded at the start of a session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadMessages {
    /// The numbers of objects and files.
    pub summary: LoadSummary,
    /// The messages about skipped or changed objects.
    pub notes: Vec<String>,
}

impl LoadMessages {
    /// Returns the summary, and where to find the notes if there are any.
    pub fn headline(&self) -> String {
        match self.notes.len() {
            0 => self.summary.to_string(),
            n => format!("{}; :show input has {}", self.summary, counted(n, "notice")),
        }
    }
}

/// The coverage of the displayed cluster, and its consequences.
#[derive(Clone, Debug, Default)]
pub struct InputView {
    /// Which kinds the input covers.
    pub inventory: Arc<Inventory>,
    /// The warnings about the cluster as a whole.
    pub warnings: Warnings,
    /// The warnings about the pods that are pending in the input.
    pub pod_warnings: Warnings,
    /// Whether a scenario changes the cluster over time.
    pub has_scenario: bool,
    verdicts: BTreeMap<NamespacedName, (Uid, ComparedVerdict)>,
}

impl InputView {
    /// Reviews a cluster as a whole, without evaluating any pod.
    pub(crate) fn of_objects(objects: &ObjectStore, inventory: Arc<Inventory>) -> Self {
        Self { warnings: cluster_warnings(objects, &inventory), inventory, ..Self::default() }
    }

    /// Reviews a sandbox as it was loaded, and compares the cluster's verdicts for its pending pods. In a
    /// large cluster, only the first verdicts are compared.
    pub(crate) fn of_sandbox(sandbox: &Sandbox) -> Self {
        let inventory = Arc::clone(sandbox.inventory());
        let Some(snapshot) = sandbox.as_loaded() else {
            return Self::of_objects(sandbox.api().objects(), inventory);
        };

        let objects = snapshot.scheduler.objects();
        let n_compared = MAX_EVALUATIONS / objects.nodes.len().max(1);
        let mut pods = Vec::new();
        let mut verdicts = BTreeMap::new();
        for pod in objects.pods.values().filter(|pod| !pod.is_assigned() && !pod.is_terminal()) {
            let mut outcome = StatedOutcome::Counted;
            if let Some(recorded) = RecordedVerdict::of(pod, &inventory) {
                let verdict =
                    ComparedVerdict { pod: pod.key(), recorded, agreement: VerdictAgreement::NotCompared };
                verdicts.insert(pod.key(), (pod.uid().clone(), verdict));
                if verdicts.len() > n_compared {
                    outcome = StatedOutcome::Unchanged;
                }
            }
            pods.push((Arc::clone(pod), outcome));
        }

        let pod_warnings = Answer { sandbox, pods, aspects: vec![Aspect::RecordedVerdicts] }.warnings();
        for compared in pod_warnings.verdicts() {
            if let Some((_, verdict)) = verdicts.get_mut(&compared.pod) {
                verdict.agreement = compared.agreement;
            }
        }

        Self { pod_warnings, verdicts, ..Self::of_objects(objects, inventory) }
    }

    /// Reviews a sandbox or a position in the history of a live session.
    pub(crate) fn of_target(target: &Target) -> Self {
        let of_replay = || Self::of_objects(target.scheduler().objects(), Arc::clone(target.inventory()));
        let has_scenario = target.sandbox().is_some_and(|sandbox| sandbox.scenario().is_some());
        Self { has_scenario, ..target.sandbox().map_or_else(of_replay, Self::of_sandbox) }
    }

    /// Returns whether the objects of a kind are unknown, so that a count of zero would be wrong.
    pub fn is_unknown(&self, kind: Kind) -> bool {
        matches!(self.inventory.coverage(kind.as_str()), Coverage::Forbidden | Coverage::Unavailable)
    }

    /// Returns the verdict of the cluster's scheduler for a pod, if it was pending in the input.
    pub fn verdict(&self, pod: &Pod) -> Option<&ComparedVerdict> {
        self.verdicts.get(&pod.key()).filter(|(uid, _)| uid == pod.uid()).map(|(_, verdict)| verdict)
    }

    /// Returns the number of pending pods for which the simulation disagrees with the cluster's scheduler.
    pub fn n_disagreements(&self) -> usize {
        let verdicts = self.pod_warnings.verdicts().iter();
        verdicts.filter(|verdict| matches!(verdict.agreement, VerdictAgreement::Disagrees(_))).count()
    }
}
