//! Selects preemption victims for a whole pod group across all nodes (`WorkloadAwarePreemption`, KEP-5710).
//!
//! Mirrors `pkg/scheduler/framework/preemption/podgrouppreemption.go`. Removes all lower-priority pods from
//! the snapshot, then reprieves as many as possible, most important first, reevaluating the group each time.
//! The pods of a group with the disruption mode PodGroup are evicted together or not at all.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::config::Gate;
use crate::framework::preemption::{Candidate, Victims};
use crate::framework::{Code, Framework, PodInfo, Status};
use crate::plugins::default_preemption::DisruptionBudgets;
use crate::plugins::names;
use schedscope_api::{NamespacedName, Str, Uid};

use crate::Scheduler;
use crate::effect::ApiFailure;
use crate::pod_group_trace::{GroupStep, RunPurpose};
use crate::preemptor::Preemptor;

use super::state::{EvictionUnit, GroupCycle, Run, VictimSearch};

impl Scheduler {
    /// Returns the phase that follows the pass that schedules the group.
    pub(super) fn step_after_schedule(&self, status: &Status) -> GroupStep {
        let is_workload_aware = self.options.gates.is_enabled(Gate::WorkloadAwarePreemption);
        if is_workload_aware && status.code() == Code::Unschedulable {
            GroupStep::Preempt
        } else {
            GroupStep::Submit
        }
    }

    /// Starts the victim search.
    pub(super) fn search_victims(&mut self, group: &mut GroupCycle, framework: &Framework) {
        let potential = match self.potential_victims(group, framework) {
            Ok(potential) => potential,
            Err(status) => return end_search(group, &status),
        };

        let backup = self.shared.snapshot.clone();
        for unit in &potential {
            self.remove_unit(unit);
        }

        group.search = Some(VictimSearch {
            backup,
            waiting: potential.into(),
            reprieve_candidate: None,
            victims: Vec::new(),
        });
        group.run = Run::new(RunPurpose::WithoutVictims);
        group.step = GroupStep::Generate;
    }

    fn potential_victims(
        &self,
        group: &GroupCycle,
        framework: &Framework,
    ) -> Result<Vec<EvictionUnit>, Status> {
        if !framework.all.iter().any(|plugin| plugin.name() == names::DEFAULT_PREEMPTION) {
            let text = "default preemption plugin is not registered, workload aware preemption is disabled";
            return Err(Status::unschedulable(text));
        }

        let key = group.key();
        let Some(object) = self.shared.objects.pod_groups.get(&key) else {
            return Err(Status::error(format!(
                "failed to get pod group object: podgroup.scheduling.k8s.io {:?} not found",
                group.info.name
            )));
        };
        if object.topology_key().is_some() {
            let text =
                "workload aware preemption is not supported for pod groups with scheduling constraints";
            return Err(Status::unschedulable(text));
        }

        let never_preempts = |info: &crate::framework::QueuedPodInfo| {
            info.pod().spec.preemption_policy.as_deref() == Some("Never")
        };
        if group.members.iter().any(never_preempts) {
            return Err(Status::unschedulable("not eligible due to preemptionPolicy=Never."));
        }

        let priority = object.priority();
        let is_protected = |info: &Arc<PodInfo>| self.shared.preemption.is_protected(info.uid());
        let mut units = self.units();
        units.retain(|unit| unit.priority < priority && !unit.pods.iter().any(is_protected));
        if units.is_empty() {
            return Err(Status::unresolvable("No preemption victims found for incoming preemptor"));
        }
        Ok(units)
    }

    /// Returns all assigned pods, grouped into units of eviction, in node order.
    fn units(&self) -> Vec<EvictionUnit> {
        let mut units: Vec<EvictionUnit> = Vec::new();
        let mut by_group: BTreeMap<Uid, usize> = BTreeMap::new();
        for info in self.shared.snapshot.list().iter().flat_map(|node| node.pods()) {
            let object = info.pod.pod_group_name().and_then(|name| {
                let key =
                    NamespacedName { namespace: info.pod.metadata.namespace.clone(), name: name.clone() };
                self.shared.objects.pod_groups.get(&key)
            });

            let started = info.pod.status.start_time.unwrap_or(self.shared.now);
            let mut unit =
                EvictionUnit { pods: vec![Arc::clone(info)], priority: info.pod.priority(), started };

            if let Some(object) = object.filter(|object| object.is_disrupted_together()) {
                let existing = by_group.get(&object.metadata.uid).and_then(|index| units.get_mut(*index));
                if let Some(existing) = existing {
                    existing.pods.push(Arc::clone(info));
                    continue;
                }
                by_group.insert(object.metadata.uid.clone(), units.len());
                unit.priority = object.priority();
            }
            units.push(unit);
        }
        units
    }

    /// Advances the victim search with the result of a pass over the placements.
    pub(super) fn handle_victim_run_result(&mut self, group: &mut GroupCycle, status: &Status) {
        let Some(mut search) = group.search.take() else { return };
        let fits = status.is_success();

        match search.reprieve_candidate.take() {
            Some(unit) if fits => drop(unit),
            Some(unit) => {
                self.remove_unit(&unit);
                search.victims.push(unit);
            }
            None if fits => {
                let units = std::mem::take(&mut search.waiting);
                search.waiting = self.sort_for_reprieve(units.into());
            }
            None => {
                self.shared.snapshot = search.backup;
                return end_search(group, status);
            }
        }

        match search.waiting.pop_front() {
            Some(unit) => {
                self.restore_unit(&unit);
                group.run = Run::new(RunPurpose::Reprieve(unit.keys()));
                group.step = GroupStep::Generate;
                search.reprieve_candidate = Some(unit);
                group.search = Some(search);
            }
            None => {
                self.shared.snapshot = search.backup;
                let mut victims = search.victims;
                victims.sort_by_key(EvictionUnit::rank);
                self.preempt_for_group(group, victims.into_iter().flat_map(|unit| unit.pods).collect());
            }
        }
    }

    /// Sorts units for reprieve: those whose eviction violates a PodDisruptionBudget first, then by
    /// importance.
    fn sort_for_reprieve(&self, mut units: Vec<EvictionUnit>) -> VecDeque<EvictionUnit> {
        units.sort_by_key(EvictionUnit::rank);
        let budgets = DisruptionBudgets::new(&self.shared.objects, self.gates());
        let mut spending = budgets.stopping_at_first_violation(true).spending();
        let (violating, others): (Vec<EvictionUnit>, Vec<EvictionUnit>) =
            units.into_iter().partition(|unit| unit.pods.iter().any(|info| spending.evict(&info.pod)));
        violating.into_iter().chain(others).collect()
    }

    fn remove_unit(&mut self, unit: &EvictionUnit) {
        for info in &unit.pods {
            self.change_node(info, |node| {
                node.remove_pod(&info.pod);
            });
        }
    }

    fn restore_unit(&mut self, unit: &EvictionUnit) {
        for info in &unit.pods {
            self.change_node(info, |node| node.add_pod(Arc::clone(info)));
        }
    }

    fn change_node(&mut self, info: &PodInfo, change: impl FnOnce(&mut crate::framework::NodeInfo)) {
        let Some(node) = self.shared.snapshot.get(&info.pod.spec.node_name) else { return };
        let mut node = node.as_ref().clone();
        change(&mut node);
        self.shared.snapshot.replace(Arc::new(node));
    }

    /// Starts the eviction of the selected victims.
    fn preempt_for_group(&mut self, group: &mut GroupCycle, victims: Vec<Arc<PodInfo>>) {
        group.update_trace(|trace| trace.victims = victims.iter().map(|info| info.pod.key()).collect());
        let key = group.key();
        let Some(object) = self.shared.objects.pod_groups.get(&key).cloned() else {
            // The group was deleted during the search, so there is no preemptor.
            return end_search(group, &Status::error(format!("pod group {key} is gone")));
        };

        let preemptor = Preemptor::pod_group(&object, group.info.unscheduled_pods.clone());
        let candidate = Candidate {
            node_name: Str::from("cluster"),
            victims: Victims { pods: victims, ..Victims::default() },
        };

        let is_async = self.options.gates.is_enabled(Gate::SchedulerAsyncPreemption);
        self.prepare_candidate(preemptor, candidate, Str::from(names::DEFAULT_PREEMPTION), is_async);
        if is_async {
            return end_search(group, &Status::SUCCESS);
        }

        group.is_evicting = true;
        group.step = GroupStep::Preempt;
    }

    /// Handles the result of evicting a group's victims when `SchedulerAsyncPreemption` is disabled.
    pub(crate) fn handle_group_preemption_result(&mut self, evicted: Result<(), ApiFailure>) {
        let Some(group) = self.group.as_mut().filter(|group| group.is_evicting) else { return };
        group.is_evicting = false;
        end_search(group, &evicted.map_or_else(Status::error, |()| Status::SUCCESS));
    }
}

/// Applies the result of the victim search to the group.
fn end_search(group: &mut GroupCycle, status: &Status) {
    group.step = GroupStep::Submit;
    let Some(result) = &mut group.result else { return };
    if status.is_success() {
        result.is_waiting_on_preemption = true;
    } else if status.is_error() {
        result.status = status.clone();
    } else {
        result.status.append_reason(status.message());
    }
}
