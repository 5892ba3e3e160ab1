//! The first part of the explanation report: the root cause, the funnel and kube-scheduler's message.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use serde::Serialize;

use crate::autoscaling::{PoolAnswer, PoolReport, leading_answer};
use crate::causes::{Cause, DiagnosisOutcome, FunnelRow, MissingPods, NoPreemption, Obstacle, WorkloadName};
use crate::cluster::ClusterState;
use crate::diagnosis::{Diagnosis, diagnose};
use crate::evidence::{ClusterReport, workload_evidence, workload_reports};
use crate::pending::{PendingReason, PendingReport};
use crate::placement::PlacementReport;
use crate::warnings;
use crate::wording::{as_clause, counted, first_and_more};

const REGROUPED: &str =
    "Each node counts for its main obstacle here. The scheduler counts the first plugin that rejects it.";
const N_EXAMPLES: usize = 5;
/// Maximum number of a workload's other Pending pods that are diagnosed.
const MAX_OTHER_PODS: usize = 5;
/// Maximum number of pods that are named for taking a pod's room.
const MAX_RIVALS: usize = 3;

/// The root cause and the funnel of a pod, as text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// The answer in one sentence.
    pub headline: String,
    /// The root cause, if the pod stays Pending.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<CauseReport>,
    /// What blocks the pod next, once the root cause is removed.
    pub further: Vec<CauseReport>,
    /// What blocks the pod on the other nodes that it is meant for.
    pub elsewhere: Vec<CauseReport>,
    /// Remarks on preemption, suspicious requests and the workload's other pods, as sentences.
    pub remarks: Vec<String>,
    /// Whether each autoscaled pool adds a node, best first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pools: Vec<PoolReport>,
    /// Whether the headline has the first of `pools` instead of `cause`.
    #[serde(skip)]
    pub is_led_by_pool: bool,
    /// What the cluster's own components report about a stuck pod or workload.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reports: Vec<ClusterReport>,
    /// Where the pods of the workload run, and why, if all have a node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placement: Option<PlacementReport>,
    /// What decided the node of a bound pod, unless an unmet rule is the answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deciding: Option<DecidingReport>,
    /// The number of nodes on which the pod fits.
    pub feasible: usize,
    /// The other nodes, by the reason that rules them out.
    pub funnel: Vec<FunnelReport>,
    /// Why the funnel's numbers differ from the scheduler's, if they do.
    #[serde(skip)]
    pub funnel_note: Option<&'static str>,
    /// kube-scheduler's message for the pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Whether the pod has a node, or gets one in the next scheduling cycle, and nothing else blocks it.
    #[serde(skip)]
    pub is_placed: bool,
    /// Whether the pod gets a node in its next scheduling cycles by preempting others, and nothing else blocks it.
    #[serde(skip)]
    pub preempts: bool,
    /// Whether the pod gets a node if no other Pending pod takes its room. See [`Causes::expects_node`](crate::causes::Causes::expects_node).
    #[serde(skip)]
    pub expects_node: bool,
}

/// What decided the node of a bound pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DecidingReport {
    /// Whether it is the real decision, and not a dry run on the present state.
    pub is_real: bool,
    /// The filter, the score or the tie, as sentences.
    pub message: String,
    /// What would change the decision, as sentences. It is not verified.
    pub change: String,
}

/// A cause with its code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CauseReport {
    /// The code of the cause.
    #[cfg_attr(test, schemars(with = "crate::json::tests::CauseCode"))]
    pub code: &'static str,
    /// The cause in one sentence.
    pub message: String,
    /// What blocks the pod on the nodes to which this cause restricts it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocker: Option<Box<Self>>,
    /// Whether the details are in the Events of a bound pod, and no fix can be simulated.
    #[serde(skip)]
    pub(super) is_in_events: bool,
}

impl From<&Cause> for CauseReport {
    fn from(cause: &Cause) -> Self {
        let blocker = cause.blocker().map(|blocker| Box::new(Self::from(blocker)));
        let is_in_events = matches!(cause, Cause::Outside(cause) if cause.is_in_events());
        Self { code: cause.code(), message: cause.to_string(), blocker, is_in_events }
    }
}

/// The nodes that are ruled out for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct FunnelReport {
    /// The reason.
    pub reason: String,
    /// The plugin that rejects the nodes.
    pub plugin: &'static str,
    /// The number of nodes.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub nodes: usize,
    /// The first few of them.
    pub examples: Vec<String>,
    /// Whether the pod is not meant for these nodes.
    pub set_aside: bool,
    /// The number of them that have no other obstacle.
    pub fit_otherwise: usize,
    /// Whether the pod's spec or the node's taints can remove the reason, so that `fit_otherwise` is of interest.
    #[serde(skip)]
    pub(super) is_negotiable: bool,
}

impl From<&FunnelRow> for FunnelReport {
    fn from(row: &FunnelRow) -> Self {
        Self {
            reason: row.reason.to_string(),
            plugin: row.plugin,
            nodes: row.nodes.len(),
            examples: row.nodes.iter().take(N_EXAMPLES).map(ToString::to_string).collect(),
            set_aside: row.is_set_aside,
            fit_otherwise: row.n_fit_otherwise,
            is_negotiable: !row.reason.is_resource() && row.reason != Obstacle::OtherNode,
        }
    }
}

impl Summary {
    /// Words the headline for a pod that does not exist in the cluster.
    pub(super) fn make_hypothetical(&mut self, pod: &Pod) {
        if let Some(reason) = self.reason() {
            self.headline = sentence(format!("Pod {} would be Pending: {reason}", pod.key()));
        }
    }

    /// Returns whether no node fits, and the funnel shows why.
    pub const fn has_funnel(&self) -> bool {
        !self.is_placed && self.feasible == 0 && !self.funnel.is_empty()
    }

    /// Returns what the summary claims about its pod, which decides the warnings that apply.
    pub(super) fn outcome_of(&self, pod: &Pod) -> warnings::StatedOutcome {
        if pod.is_assigned() {
            warnings::StatedOutcome::Unchanged
        } else if self.is_placed {
            warnings::StatedOutcome::Scheduled
        } else {
            warnings::StatedOutcome::Unschedulable
        }
    }

    /// Returns the clause with which the headline explains a Pending pod.
    fn reason(&self) -> Option<String> {
        match self.pools.first() {
            Some(pool) if self.is_led_by_pool => Some(pool.message.clone()),
            _ => self.cause.as_ref().map(|cause| as_clause(&cause.message)),
        }
    }

    /// Words the diagnosis of a pod.
    pub fn new(pod: &Pod, diagnosis: &Diagnosis) -> Self {
        let key = pod.key();
        let clause = as_clause(&diagnosis.causes.outcome.to_string());
        let leading = diagnosis.cause().and_then(|cause| leading_answer(cause, &diagnosis.pools));

        let headline = match &diagnosis.causes.outcome {
            DiagnosisOutcome::Blocked(cause) => {
                format!("Pod {key} is {}: {}", cause.pod_state(), leading.map_or(clause, ToString::to_string))
            }
            DiagnosisOutcome::Fits { node, n_feasible } => {
                let nodes = counted(diagnosis.causes.funnel.n_nodes, "node");
                format!("Pod {key} would be placed on {node} (it fits on {n_feasible} of {nodes})")
            }
            DiagnosisOutcome::Preempts { .. } => format!("Pod {key} fits on no node now, but {clause}"),
            DiagnosisOutcome::Bound { node } if pod.is_terminating() => {
                format!("Pod {key} is terminating on {node}")
            }
            DiagnosisOutcome::Bound { node } if pod.status.phase == "Running" => {
                format!("Pod {key} is running on {node}")
            }
            DiagnosisOutcome::Bound { .. } => format!("Pod {key} is {clause}"),
            DiagnosisOutcome::Finished if pod.status.phase == "Succeeded" && pod.is_assigned() => {
                format!("Pod {key} has succeeded on {}", pod.spec.node_name)
            }
            DiagnosisOutcome::Finished => format!("Pod {key} has finished"),
        };

        // A pod without a raised priority is not expected to preempt others.
        let is_expected = |it: &&NoPreemption| matches!(it, NoPreemption::NoLowerPriority { priority: ..=0 });
        let preemption =
            diagnosis.causes.preemption.iter().filter(|it| !is_expected(it)).map(|it| format!("{it}."));

        Self {
            headline: sentence(headline),
            cause: diagnosis.cause().map(CauseReport::from),
            further: diagnosis.causes.further.iter().map(CauseReport::from).collect(),
            elsewhere: diagnosis.causes.elsewhere.iter().map(CauseReport::from).collect(),
            remarks: preemption.chain(diagnosis.evidence.iter().map(|it| format!("{it}."))).collect(),
            pools: diagnosis.pools.iter().map(PoolReport::from).collect(),
            is_led_by_pool: leading.is_some(),
            reports: diagnosis.reports.clone(),
            placement: None,
            deciding: None,
            feasible: diagnosis.causes.funnel.n_feasible,
            funnel: diagnosis.causes.funnel.rows.iter().map(FunnelReport::from).collect(),
            funnel_note: diagnosis.causes.funnel.is_regrouped.then_some(REGROUPED),
            message: diagnosis.causes.message.clone(),
            is_placed: !matches!(
                diagnosis.causes.outcome,
                DiagnosisOutcome::Blocked(_) | DiagnosisOutcome::Preempts { .. }
            ),
            preempts: matches!(diagnosis.causes.outcome, DiagnosisOutcome::Preempts { .. }),
            expects_node: diagnosis.causes.expects_node(),
        }
    }

    /// Like [`Self::new`], for a diagnosis that holds only once the other Pending pods are scheduled.
    pub(crate) fn after_other_pods(pod: &Pod, diagnosis: &Diagnosis) -> Self {
        let mut summary = Self::new(pod, diagnosis);
        if let Some(cause) = diagnosis.cause() {
            summary.headline =
                headline_after_others(&format!("Pod {} stays Pending", pod.key()), cause, &diagnosis.pools);
        }
        summary
    }

    /// Corrects the summary of a pod with what `report` has found by scheduling the Pending pods together.
    pub(super) fn add_competition(&mut self, pod: &Pod, report: &PendingReport) {
        if let Some((group, listed)) = report.find(&pod.key()) {
            self.add_joint_reason(&format!("Pod {}", listed.key), 1, &listed.reason, &group.pools);
        }
    }

    /// Like [`Self::add_competition`], for all pods of a workload.
    pub(super) fn add_competition_of_workload(&mut self, workload: &WorkloadName, report: &PendingReport) {
        let mut groups = report.groups.iter().filter(|group| group.workload == *workload);
        let worst = groups
            .find(|group| matches!(*group.reason, PendingReason::Displaced(_) | PendingReason::FitsAlone));
        let Some(group) = worst else { return };

        let subject = format!("{} of {} of {workload}", group.count, counted(group.total, "pod"));
        self.add_joint_reason(&subject, group.count, &group.reason, &group.pools);
    }

    /// Words the reason of `n_pods` pods, which `subject` names, if it depends on the other Pending pods.
    fn add_joint_reason(
        &mut self,
        subject: &str,
        n_pods: usize,
        reason: &PendingReason,
        pools: &[PoolAnswer],
    ) {
        if *reason == PendingReason::FitsAlone {
            self.remarks.push(format!("{subject}: {}.", as_clause(&reason.to_string())));
        }
        let PendingReason::Displaced(displacement) = reason else { return };

        let predicate = match (reason.awaits_termination(), n_pods) {
            (true, 1) => "is delayed",
            (true, _) => "are delayed",
            (false, 1) => "stays Pending",
            (false, _) => "stay Pending",
        };
        let cause = CauseReport::from(&displacement.cause);
        let leading = leading_answer(&displacement.cause, pools);
        let headline = headline_after_others(&format!("{subject} {predicate}"), &displacement.cause, pools);

        let mut remarks = std::mem::take(&mut self.remarks);
        if !displacement.rivals.is_empty() {
            let rivals = first_and_more(displacement.rivals.iter(), MAX_RIVALS);
            remarks.insert(0, format!("Other Pending pods take the room first: {rivals}."));
        }

        *self = Self {
            headline,
            cause: Some(CauseReport { message: reason.to_string(), ..cause }),
            remarks,
            pools: pools.iter().map(PoolReport::from).collect(),
            is_led_by_pool: leading.is_some(),
            funnel: displacement.funnel.rows.iter().map(FunnelReport::from).collect(),
            ..Self::default()
        };
    }

    /// Rewords the summary of `pod` as that of its workload, and adds the pods that have another cause.
    pub(super) fn extend_to_workload(&mut self, cluster: ClusterState<'_>, pod: &Pod) {
        let workload = cluster.workload_of(pod);
        let pods = cluster.pods_of(&workload);
        let is_pending =
            |it: &&Arc<Pod>| !it.is_assigned() || pod.is_assigned() && it.status.phase == "Pending";
        let pending: Vec<&Arc<Pod>> = pods.iter().filter(|it| !it.is_terminal()).filter(is_pending).collect();
        if &*workload.kind == "Pod" || pending.is_empty() || pod.is_terminating() {
            return;
        }

        let others =
            pending.iter().filter(|other| other.uid() != pod.uid() && !has_same_constraints(other, pod));
        let mut has_other_cause = false;
        for other in others.take(MAX_OTHER_PODS) {
            let DiagnosisOutcome::Blocked(cause) = diagnose(cluster, other).causes.outcome else { continue };
            let message = cause.to_string();
            if self.cause.as_ref().is_none_or(|own| own.message != message) {
                self.remarks.push(sentence(format!(
                    "Pod {} is Pending: {}",
                    other.key(),
                    as_clause(&message)
                )));
                has_other_cause = true;
                self.is_placed = false;
                self.preempts = false;
            }
        }

        let Some(clause) = self.reason() else { return };
        let verb = if pending.len() == 1 { "is" } else { "are" };
        let which = if has_other_cause { format!(". Pod {}", pod.metadata.name) } else { String::new() };
        let share = format!("{} of {}", pending.len(), counted(pods.len(), "pod"));
        self.headline = sentence(format!("{share} of {workload} {verb} Pending{which}: {clause}"));
    }

    /// Adds the placement of a bound pod's workload. It is the answer for the workload, and follows that for one pod
    /// only if a rule is unmet.
    pub(crate) fn add_placement(&mut self, placement: Option<PlacementReport>, is_about_workload: bool) {
        self.placement = placement.filter(|placement| is_about_workload || placement.cause.is_some());

        if let Some(placement) = &self.placement
            && (is_about_workload || placement.distribution.pods.values().sum::<usize>() == 1)
        {
            self.headline.clone_from(&placement.headline);
        }
    }

    /// Adds the pods of the workload that are not created. They become the answer if the existing pod is placed.
    pub(super) fn add_missing_pods(&mut self, cluster: ClusterState<'_>, missing: MissingPods) {
        let summary = Self::of_missing_pods(cluster, missing);
        if self.is_placed {
            *self = summary;
        } else {
            self.remarks.push(summary.headline);
            self.preempts = false;
        }
    }

    /// Words why a workload lacks pods.
    pub fn of_missing_pods(cluster: ClusterState<'_>, missing: MissingPods) -> Self {
        let MissingPods { workload, count, cause, .. } = missing;
        let cause = Cause::Outside(cause);
        let reports = workload_reports(cluster, &workload, &cause);
        let remarks =
            workload_evidence(cluster, &workload, &cause).iter().map(|it| format!("{it}.")).collect();

        let cause = CauseReport::from(&cause);
        let headline = sentence(format!("{workload} lacks {}. {}", counted(count, "pod"), cause.message));
        Self { headline, cause: Some(cause), remarks, reports, ..Self::default() }
    }
}

/// Returns whether two replicas have the same labels, affinity and claims, and so are scheduled alike. Their specs
/// cannot be compared as a whole, because the names of their service account token volumes differ.
fn has_same_constraints(a: &Pod, b: &Pod) -> bool {
    a.metadata.labels == b.metadata.labels
        && a.spec.affinity == b.spec.affinity
        && a.claim_names().eq(b.claim_names())
}

/// Adds a final period unless a quoted message has supplied one.
pub(crate) fn sentence(text: String) -> String {
    if text.ends_with('.') { text } else { text + "." }
}

/// Returns `statement` with the cause that applies once the other Pending pods are scheduled.
fn headline_after_others(statement: &str, cause: &Cause, pools: &[PoolAnswer]) -> String {
    let clause =
        leading_answer(cause, pools).map_or_else(|| as_clause(&cause.to_string()), ToString::to_string);
    sentence(format!("{statement} once the other Pending pods are scheduled: {clause}"))
}
