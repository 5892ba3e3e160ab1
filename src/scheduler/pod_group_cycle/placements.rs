//! Evaluates a pod group's placements in sequence and selects the best feasible one
//! (`podGroupSchedulingPlacementAlgorithm`).

use std::sync::Arc;

use crate::config::Gate;
use crate::framework::pod_group::{Placement, PodGroupAssignments};
use crate::framework::{Framework, Reason, Status};
use crate::pod_group_trace::{GroupStep, PlacementTrace, RunPurpose, RunTrace};
use crate::{Scheduler, TieBreak};
use schedscope_api::Str;

use super::state::{GroupCycle, GroupResult, MemberOutcome, Trial};

impl Scheduler {
    pub(super) fn generate_placements(&mut self, group: &mut GroupCycle, framework: &Framework) {
        let is_topology_aware = self.options.gates.is_enabled(Gate::TopologyAwareWorkloadScheduling);
        let nodes = self.shared.snapshot.list();
        let generated = if is_topology_aware {
            framework.run_placement_generate_plugins(&self.shared.handle(framework), &group.info, nodes)
        } else {
            Ok(vec![Placement { nodes: nodes.to_vec(), ..Placement::default() }])
        };

        let purpose = group.run.purpose.clone();
        group.update_trace(|trace| {
            let names = generated.iter().flatten().map(|placement| placement.name.clone()).collect();
            trace.runs.push(RunTrace {
                purpose,
                placement_names: names,
                placements: Vec::new(),
                scores: None,
                chosen: None,
                status: None,
            });
        });

        match generated {
            Ok(placements) => {
                group.run.placements = placements;
                group.step = GroupStep::Place;
            }
            Err(status) => self.handle_run_result(group, GroupResult::from_status(status)),
        }
    }

    pub(super) fn begin_placement(&mut self, group: &mut GroupCycle) {
        let n_nodes = self.shared.snapshot.num_nodes();
        let placement = group.run.placements.get(group.run.index);
        let positions: Option<Arc<[usize]>> =
            placement.filter(|placement| placement.nodes.len() != n_nodes).map(|placement| {
                let position = |node: &Arc<_>| self.shared.snapshot.position_of(node);
                placement.nodes.iter().filter_map(position).collect()
            });
        let (name, n_nodes) = placement.map_or_else(Default::default, |p| (p.name.clone(), p.nodes.len()));

        group.run.trial = Trial::new(positions);
        group.step = GroupStep::Members;

        let placement = PlacementTrace {
            name,
            n_nodes,
            members: Vec::new(),
            status: None,
            is_waiting_on_preemption: false,
        };
        group.update_run_trace(|run| run.placements.push(placement));
    }

    pub(super) fn end_placement(&mut self, group: &mut GroupCycle, framework: &Framework) {
        let mut result = std::mem::replace(&mut group.run.trial, Trial::new(None)).finish();
        self.revert_trial(&mut result, framework);

        let status = result.status.clone();
        let is_waiting = result.is_waiting_on_preemption;
        group.update_run_trace(|run| {
            if let Some(placement) = run.placements.last_mut() {
                placement.status = Some(status);
                placement.is_waiting_on_preemption = is_waiting;
            }
        });

        let is_topology_aware = self.options.gates.is_enabled(Gate::TopologyAwareWorkloadScheduling);
        if !is_topology_aware || result.status.is_error() {
            return self.handle_run_result(group, result);
        }

        if result.status.is_success() || is_waiting {
            group.run.feasible.push((group.run.index, result));
        } else if group.run.first.is_none() && group.run.index == 0 {
            group.run.first = Some(result);
        }

        group.run.index += 1;
        let is_finished = group.run.index >= group.run.placements.len();
        group.step = if is_finished { GroupStep::Choose } else { GroupStep::Place };
    }

    pub(super) fn choose_placement(&mut self, group: &mut GroupCycle, framework: &Framework) {
        let n_placements = group.run.placements.len();
        let mut feasible = std::mem::take(&mut group.run.feasible);
        if feasible.is_empty() {
            let first = group.run.first.take();
            let mut result = first.unwrap_or_else(|| GroupResult::from_status(Status::SUCCESS));
            let reasons = result.status.reasons();
            let text = reasons.first().map(Reason::as_str).unwrap_or_default();
            result.status = Status::unschedulable(format!(
                "0/{n_placements} placements are available, first placement status: {text}"
            ));
            return self.handle_run_result(group, result);
        }

        let index = if feasible.len() == 1 {
            0
        } else {
            match self.best_placement(group, framework, &feasible) {
                Ok(index) => index,
                Err(status) => return self.handle_run_result(group, GroupResult::from_status(status)),
            }
        };

        let (placement, result) = feasible.swap_remove(index);
        let name = group.run.placements.get(placement).map(|placement| placement.name.clone());
        group.update_run_trace(|run| run.chosen = name);
        self.handle_run_result(group, result);
    }

    /// Scores the feasible placements and returns the index of the best one (`findBestPlacement`).
    fn best_placement(
        &mut self,
        group: &mut GroupCycle,
        framework: &Framework,
        feasible: &[(usize, GroupResult)],
    ) -> Result<usize, Status> {
        let mut assignments = Vec::new();
        for (placement, result) in feasible {
            let placed = result
                .members
                .iter()
                .filter(|member| !matches!(member.outcome, MemberOutcome::Failed { .. }));
            let proposed = placed.filter_map(|member| {
                Some((Arc::clone(member.cycle.queued.pod()), member.cycle.host.clone()?))
            });
            assignments.push(PodGroupAssignments {
                placement: group.run.placements.get(*placement).cloned().unwrap_or_default(),
                proposed: proposed.collect(),
            });
        }

        let handle = self.shared.handle(framework);
        let outcome = framework.run_placement_score_plugins(&handle, &group.info, &assignments)?;

        let best = outcome.totals.iter().max().copied();
        let mut ties: Vec<(&Str, usize)> = assignments
            .iter()
            .zip(&outcome.totals)
            .enumerate()
            .filter(|(_, (_, total))| Some(**total) == best)
            .map(|(index, (assignment, _))| (&assignment.placement.name, index))
            .collect();
        ties.sort_unstable();
        let choice = match self.options.tie_break {
            TieBreak::Random if ties.len() > 1 => self.shared.rng.borrow_mut().below(ties.len()),
            TieBreak::Random | TieBreak::ByName => 0,
        };
        let chosen = ties.get(choice).map_or(0, |(_, index)| *index);

        let names = assignments.iter().map(|assignment| assignment.placement.name.clone()).collect();
        group.update_run_trace(|run| run.scores = Some((names, outcome)));
        Ok(chosen)
    }

    /// Handles the result of a pass over the placements.
    fn handle_run_result(&mut self, group: &mut GroupCycle, result: GroupResult) {
        let status = result.status.clone();
        group.update_run_trace(|run| run.status = Some(status));
        if group.run.purpose == RunPurpose::Schedule {
            group.step = self.step_after_schedule(&result.status);
            group.result = Some(result);
        } else {
            self.handle_victim_run_result(group, &result.status);
        }
    }
}
