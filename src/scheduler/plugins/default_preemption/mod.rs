//! DefaultPreemption: evicts lower-priority pods for an unschedulable pod, on the node where that is least
//! disruptive. The preemptor is gated while its victims are being evicted (KEP-4832).
//!
//! Follows `plugins/defaultpreemption/default_preemption.go` and `pkg/scheduler/framework/preemption`. The
//! evictions themselves are performed by the core ([`HandleRequest::Preempt`]).

mod about;
mod budgets;
mod candidates;
#[cfg(test)]
mod extender_tests;
mod extenders;
#[cfg(test)]
mod tests;
mod victims;

use std::sync::Arc;

pub use budgets::DisruptionBudgets;
pub use candidates::{best_candidates, pick_candidate};
pub use extenders::{call_extenders, may_add_victims};
pub use victims::{default_start_time, select_victims_on_node};

use crate::config::plugin_args::DefaultPreemptionArgs;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::preemption::{Candidate, Criterion, PreemptionEvidence};
use crate::framework::{
    ActionType, ClusterEventWithHint, Code, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FitError, Handle, HandleRequest, LabelBits, NodeToStatus, NominatingInfo, Plugin, PodInfo,
    PostFilterPlugin, PostFilterResult, PreEnqueuePlugin, QueueingHint, Rejections, SchedulingOperation,
    Status,
};
use crate::plugins::helper::hints::hinted;
use crate::plugins::helper::listers::pod_group;
use crate::plugins::names;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, ObjectStore};

/// The reason why a pod may not preempt others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Ineligible {
    /// The pod's `preemptionPolicy` is `Never`.
    #[error("not eligible due to preemptionPolicy=Never.")]
    PolicyNever,
    /// A preempted pod is still terminating on the pod's nominated node.
    #[error("not eligible due to a terminating pod on the nominated node.")]
    VictimTerminating,
    /// A preempted pod is still terminating on the node on which the pod is to be resized.
    #[error("not eligible due to a terminating pod on the assigned node.")]
    VictimTerminatingOnOwnNode,
}

/// Evicts pods of lower priority when no node is feasible.
#[derive(Clone, Copy, Debug)]
pub struct DefaultPreemption {
    args: DefaultPreemptionArgs,
    /// Whether SchedulerAsyncPreemption is enabled: the preemptor is gated until its victims are evicted.
    is_async: bool,
    /// Whether WorkloadAwarePreemption is enabled: preemption for pod group members is done for the whole
    /// group.
    is_workload_aware: bool,
    /// Whether TopologyAwareWorkloadScheduling is enabled: a group is evaluated in several placements, and
    /// none of them may preempt other pods.
    is_topology_aware: bool,
    /// Whether the plugin registers the event that ungates a preemptor.
    registers_events: bool,
    /// Whether the plugin itself clears the nomination of a pod that preemption cannot help on any node.
    clears_nomination: bool,
    /// Whether a successful preemption has a message.
    reports_success: bool,
    gates: FeatureGates,
}

impl DefaultPreemption {
    /// Creates the plugin with the given arguments.
    pub const fn new(args: DefaultPreemptionArgs, gates: &FeatureGates) -> Self {
        Self {
            args,
            is_async: gates.is_enabled(Gate::SchedulerAsyncPreemption),
            is_workload_aware: gates.is_enabled(Gate::WorkloadAwarePreemption),
            is_topology_aware: gates.is_enabled(Gate::TopologyAwareWorkloadScheduling),
            registers_events: gates.has(Behavior::GatingPluginEvents),
            clears_nomination: !gates.has(Behavior::SingleNominationPatch),
            reports_success: gates.has(Behavior::PreemptionSuccessMessage),
            gates: *gates,
        }
    }

    /// Returns the PodDisruptionBudgets for [`select_victims_on_node`].
    pub const fn budgets<'a>(&self, objects: &'a ObjectStore) -> DisruptionBudgets<'a> {
        DisruptionBudgets::new(objects, &self.gates)
    }

    /// Checks whether the pod is eligible to preempt (`PodEligibleToPreemptOthers`). `nominated_node_status`
    /// is the Filter result for the pod's nominated node.
    ///
    /// # Errors
    /// Returns the reason if the pod is not eligible.
    pub fn check_eligibility(
        &self,
        handle: &Handle<'_>,
        pod: &Pod,
        nominated_node_status: &Status,
    ) -> Result<(), Ineligible> {
        if pod.spec.preemption_policy.as_deref() == Some("Never") {
            return Err(Ineligible::PolicyNever);
        }

        if handle.framework.operation.is_resize() {
            let is_waiting = has_terminating_victim(handle, pod, &pod.spec.node_name);
            return if is_waiting { Err(Ineligible::VictimTerminatingOnOwnNode) } else { Ok(()) };
        }

        // Do not wait for a nominated node that has become unresolvable.
        if nominated_node_status.code() != Code::UnschedulableAndUnresolvable
            && has_terminating_victim(handle, pod, &pod.status.nominated_node_name)
        {
            return Err(Ineligible::VictimTerminating);
        }
        Ok(())
    }

    /// Returns the reason why a pod group member may not preempt individually, if there is one.
    fn group_restriction(&self, handle: &Handle<'_>, pod: &Pod) -> Option<&'static str> {
        pod.pod_group_name()?;
        if self.is_topology_aware {
            let Some(group) = pod_group(handle.objects, pod) else {
                return Some("preemption: pod group for pod not found");
            };
            if group.spec.scheduling_constraints.is_some() {
                return Some(
                    "preemption: not eligible due to placement-based pod group scheduling limitation",
                );
            }
        }
        self.is_workload_aware.then_some("preemption: not eligible due to workload aware preemption enabled")
    }

    fn preempt(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node_to_status: &NodeToStatus,
    ) -> (Option<PostFilterResult>, Status) {
        // The informer cache may have a newer version of the pod than this cycle.
        let Some(latest) = handle.objects.pods.get(&pod.pod.key()) else {
            return (None, Status::error(format!("pod {:?} not found", pod.pod.metadata.name)));
        };
        let operation = handle.framework.operation;
        if operation.is_resize() && !(latest.uid() == pod.uid() && operation.is_needed_by(latest)) {
            let node = &latest.spec.node_name;
            let message = format!("pod resize on node {node} is no longer deferred or already evaluated");
            return (None, Status::unschedulable(message));
        }

        let nominated_node_status = node_to_status.get(&latest.status.nominated_node_name);
        if let Err(reason) = self.check_eligibility(handle, latest, nominated_node_status) {
            return (None, Status::unschedulable(reason.to_string()));
        }

        let preemptor = PodInfo {
            pod: Arc::clone(latest),
            label_bits: LabelBits::of(&latest.metadata.labels),
            priority: latest.priority(),
            ..pod.clone()
        };
        let dry_runs = match candidates::find_candidates(self, handle, state, &preemptor, node_to_status) {
            Ok(dry_runs) => dry_runs,
            Err(status) => return (None, status),
        };
        let mut evidence = PreemptionEvidence {
            rejected: if state.skip_evidence { Vec::new() } else { dry_runs.rejected(handle.snapshot) },
            candidates: dry_runs.candidates,
            ..PreemptionEvidence::default()
        };

        if evidence.candidates.is_empty() {
            if self.clears_nomination && dry_runs.rejections.is_empty() {
                handle.request(HandleRequest::ClearNomination(Arc::clone(&preemptor.pod)));
            }

            evidence.protected =
                candidates::protected_victims(self, handle, state, &preemptor, node_to_status);
            let protected: Vec<String> = evidence.protected.iter().map(ToString::to_string).collect();
            let message = if protected.is_empty() {
                no_candidate_message(handle, dry_runs.rejections)
            } else {
                format!("held, because the operator has protected {}", protected.join(", "))
            };

            let result = PostFilterResult {
                nominating_info: NominatingInfo::clear(),
                evidence: Some(Arc::new(evidence)),
            };
            return (Some(result), Status::unschedulable(message));
        }

        evidence.candidates = match call_extenders(handle, latest, evidence.candidates) {
            Some(Ok(remaining)) => remaining,
            Some(Err(status)) => return (None, status),
            None => return (None, Status::error("an extender has not answered yet")),
        };
        // An extender can add victims.
        evidence.candidates.retain(|candidate| handle.preemption.allows(candidate));

        let default_start = default_start_time(&self.gates, handle.now);
        let is_picked = |it: &Candidate| state.picked_candidate.as_ref() == Some(&it.node_name);
        let picked = match evidence.candidates.iter().position(is_picked) {
            Some(index) => Some((index, Criterion::Operator)),
            None => pick_candidate(&evidence.candidates, default_start, handle.tie_break, handle.rng),
        };
        let Some((index, criterion)) = picked else {
            return (None, Status::unschedulable("no candidate node for preemption"));
        };
        let candidate = evidence.candidates[index].clone();
        evidence.selected = Some(candidate.node_name.clone());
        evidence.criterion = Some(criterion);

        let (nominating_info, found) = match operation {
            SchedulingOperation::InitialPlacement => {
                (NominatingInfo::Override(candidate.node_name.clone()), "a potential placement for pod")
            }
            SchedulingOperation::PodResize => (NominatingInfo::Noop, "potential victims for pod resize"),
        };
        let status = if self.reports_success {
            let node = &candidate.node_name;
            let n = candidate.victims.pods.len();
            let message = format!("found {found} on node {node}, preempting {n} victims");
            Status::new(Code::Success, message)
        } else {
            Status::SUCCESS
        };

        handle.request(HandleRequest::Preempt {
            preemptor: preemptor.pod,
            candidate,
            plugin: names::DEFAULT_PREEMPTION.into(),
            is_async: self.is_async,
        });
        (Some(PostFilterResult { nominating_info, evidence: Some(Arc::new(evidence)) }), status)
    }
}

fn has_terminating_victim(handle: &Handle<'_>, pod: &Pod, node: &str) -> bool {
    let pods = handle.snapshot.get(node).map_or(&[][..], |node| node.pods());
    pods.iter().any(|other| {
        other.pod.priority() < pod.priority() && other.pod.is_terminating() && other.pod.is_preempted()
    })
}

/// Counts the nodes by the reason for which they are no candidates.
fn no_candidate_message(handle: &Handle<'_>, rejections: Rejections) -> String {
    let (num_all_nodes, not_tried) = match handle.framework.operation {
        SchedulingOperation::InitialPlacement => {
            (handle.snapshot.num_nodes(), "Preemption is not helpful for scheduling")
        }
        SchedulingOperation::PodResize => (1, "Preemption is not helpful for pod resize"),
    };

    let mut fit_error = FitError { num_all_nodes, ..FitError::default() };
    fit_error.diagnosis.node_to_status.set_all(handle.snapshot, rejections);
    fit_error.diagnosis.node_to_status.set_absent(Status::unresolvable(not_tried));
    fit_error.message()
}

impl Plugin for DefaultPreemption {
    fn name(&self) -> &'static str {
        names::DEFAULT_PREEMPTION
    }
    fn handles_resizes(&self) -> bool {
        true
    }
    implements! {
        as_pre_enqueue: PreEnqueuePlugin,
        as_post_filter: PostFilterPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_explain: ExplainPlugin,
    }
}

impl PostFilterPlugin for DefaultPreemption {
    fn post_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_to_status: &NodeToStatus,
    ) -> (Option<PostFilterResult>, Status) {
        if let Some(reason) = self.group_restriction(handle, &pod.pod) {
            return (None, Status::unschedulable(reason));
        }
        let (result, status) = self.preempt(handle, state, pod, node_to_status);
        let message = status.message();
        if message.is_empty() {
            return (result, status);
        }
        (result, Status::new(status.code(), ["preemption: ", &message].concat()))
    }
}

impl PreEnqueuePlugin for DefaultPreemption {
    fn pre_enqueue(&self, handle: &Handle<'_>, pod: &Arc<Pod>) -> Status {
        if !self.is_async {
            return Status::SUCCESS;
        }

        let preempts_as_group = self.is_workload_aware && pod.pod_group_name().is_some();
        let (uid, text) = if preempts_as_group {
            // Other plugins gate pods whose group does not exist.
            let Some(group) = pod_group(handle.objects, pod) else { return Status::SUCCESS };
            (&group.metadata.uid, "waiting for the preemption for this pod group to be finished")
        } else {
            (pod.uid(), "waiting for the preemption for this pod to be finished")
        };
        if !handle.preemption.preempting.contains(uid) {
            return Status::SUCCESS;
        }

        // Preemption is complete once the last victim is deleted or terminating.
        let last = handle.preemption.last_victims_pending_preemption.get(uid);
        let is_done = last.is_some_and(|victim| {
            let key = NamespacedName { namespace: victim.namespace.clone(), name: victim.name.clone() };
            handle.objects.pods.get(&key).is_none_or(|pod| pod.is_terminating())
        });
        if is_done {
            return Status::SUCCESS;
        }

        Status::unresolvable(text)
    }
}

impl EnqueueExtensions for DefaultPreemption {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        if !self.is_async || !self.registers_events {
            return Vec::new();
        }
        // The event ungates the pod. The other plugins that rejected it decide whether it is requeued.
        vec![
            hinted(EventResource::Pod, ActionType::DELETE, |_, _| Ok(QueueingHint::QueueSkip))
                .for_assigned_pods(),
        ]
    }
}
