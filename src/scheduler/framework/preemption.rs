//! Preemption types shared by the plugin that selects victims and the core that evicts them.
//!
//! Mirrors `pkg/scheduler/framework/preemption`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::framework::saved::saved_struct;
use schedscope_api::{NamespacedName, Str, Uid};

use super::pod_info::PodInfo;
use super::status::Status;

/// The pods that would be evicted from one node.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Victims {
    /// The victims, in decreasing order of importance.
    pub pods: Vec<Arc<PodInfo>>,
    /// Number of victims that violate a PodDisruptionBudget.
    pub num_pdb_violations: i64,
    /// Every lower-priority pod on the node, in the order in which it was considered for reprieve. Used only
    /// for explanations. Empty if an extender chose the victims or the cycle is not traced.
    pub tried: Vec<Reprieve>,
}

/// The result of adding a pod back to a node from which all lower-priority pods were removed.
#[derive(Clone, Debug, PartialEq)]
pub struct Reprieve {
    /// The pod.
    pub pod: Arc<PodInfo>,
    /// Whether evicting the pod would violate a PodDisruptionBudget. Such pods are considered first.
    pub violates_budget: bool,
    /// The preemptor's Filter status with this pod added back, or `None` if the preemptor still fits and the
    /// pod is reprieved.
    pub rejection: Option<Status>,
}

/// A node on which the pod would fit after evicting the victims.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Candidate {
    /// The node.
    pub node_name: Str,
    /// The pods that would be evicted.
    pub victims: Victims,
}

/// The criterion that selected one of the candidates, in order of precedence (`pickOneNodeForPreemption`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Criterion {
    /// There was one candidate.
    OnlyCandidate,
    /// Fewest violations of disruption budgets.
    MinPdbViolations,
    /// Lowest priority of the most important victim.
    MinHighestPriority,
    /// Smallest sum of the victims' priorities.
    MinSumPriorities,
    /// Fewest victims.
    MinNumVictims,
    /// Latest start time of the highest-priority victims.
    LatestStartTime,
    /// All criteria tied, and the tie was broken at random.
    Random,
    /// The operator picked the candidate, so no criterion was applied. kube-scheduler has no counterpart.
    Operator,
}

impl Criterion {
    /// Returns a short description of the criterion.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::OnlyCandidate => "the only candidate",
            Self::MinPdbViolations => "fewest PDB violations",
            Self::MinHighestPriority => "lowest priority of the top victim",
            Self::MinSumPriorities => "smallest sum of victim priorities",
            Self::MinNumVictims => "fewest victims",
            Self::LatestStartTime => "latest start of the most important victims",
            Self::Random => "tie broken at random",
            Self::Operator => "the operator's pick",
        }
    }
}

/// The details of a DefaultPreemption decision, for explanations.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PreemptionEvidence {
    /// The candidates, in the order in which they were found.
    pub candidates: Vec<Candidate>,
    /// The selected node.
    pub selected: Option<Str>,
    /// The deciding criterion.
    pub criterion: Option<Criterion>,
    /// Nodes that were evaluated and are not candidates, with the reason. Empty if the cycle is not traced.
    pub rejected: Vec<(Str, Str)>,
    /// If there is no candidate only because the operator has protected pods, those of them that would be evicted.
    pub protected: Vec<NamespacedName>,
}

impl PreemptionEvidence {
    /// Returns the candidate on the selected node.
    pub fn selected_candidate(&self) -> Option<&Candidate> {
        self.candidates.iter().find(|candidate| self.is_selected(candidate))
    }

    /// Returns whether a candidate is on the selected node.
    pub fn is_selected(&self, candidate: &Candidate) -> bool {
        self.selected.as_ref() == Some(&candidate.node_name)
    }
}

/// The preemptions in progress (`Executor.preempting` and `lastVictimsPendingPreemption`).
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PreemptionState {
    /// Preemptors whose victims are being evicted.
    pub preempting: BTreeSet<Uid>,
    /// The last victim that each preemptor waits for, keyed by the preemptor's UID.
    pub last_victims_pending_preemption: BTreeMap<Uid, PendingVictim>,
    /// The pods that must not become victims. kube-scheduler has no counterpart.
    pub protected: BTreeMap<Uid, Protection>,
}

impl PreemptionState {
    /// Returns whether the operator has protected a pod.
    pub fn is_protected(&self, uid: &Uid) -> bool {
        self.protected.contains_key(uid)
    }

    /// Returns whether a candidate has no protected victim.
    pub fn allows(&self, candidate: &Candidate) -> bool {
        !candidate.victims.pods.iter().any(|victim| self.is_protected(victim.uid()))
    }
}

/// The operator's refusal to have a pod evicted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Protection {
    /// The pod.
    pub pod: NamespacedName,
    /// Who has refused what.
    pub message: Str,
}

/// A victim that a preemptor waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingVictim {
    /// The victim's namespace.
    pub namespace: Str,
    /// The victim's name.
    pub name: Str,
    /// The victim's UID.
    pub uid: Uid,
}

saved_struct!(PreemptionState { preempting => Uid, last_victims_pending_preemption => Uid; protected: BTreeMap::new() });
saved_struct!(Protection { pod, message => Message });
saved_struct!(PendingVictim { namespace, name, uid => Uid });
