//! Runs a real scheduling cycle in the core and records its outcome, host, message and preemption results.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::Uid;
use schedscope_api::objects::Pod;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::preemption::Candidate;
use schedscope_scheduler::framework::{
    Code, Handle, Plugin, PodInfo, QueueSortPlugin, QueuedPodInfo, runtime,
};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plugins::default_preemption::{
    DefaultPreemption, best_candidates, default_start_time, may_add_victims, select_victims_on_node,
};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, SelectionReason};

use super::decision::{Decision, DryRun, ExtenderCallRecord, PluginStatus};
use super::extenders::CaseExtenders;
use super::plugin_results::ProbeResult;
use super::{CaseError, WALL_CLOCK};

/// A QueueSort plugin that puts one pod first. The order of the others is irrelevant, because they are never
/// scheduled.
#[derive(Debug)]
pub(super) struct ChosenFirst {
    /// The pod.
    pub uid: Uid,
}

impl Plugin for ChosenFirst {
    fn name(&self) -> &'static str {
        "ChosenFirst"
    }
    fn as_queue_sort(&self) -> Option<&dyn QueueSortPlugin> {
        Some(self)
    }
}

impl QueueSortPlugin for ChosenFirst {
    fn less(&self, a: &QueuedPodInfo, b: &QueuedPodInfo) -> bool {
        *a.uid() == self.uid && *b.uid() != self.uid
    }
}

/// The inputs of a scheduling cycle.
pub(super) struct Attempt<'a> {
    /// The pod.
    pub pod: &'a PodInfo,
    /// DefaultPreemption, if the profile has it at PostFilter.
    pub preemption: Option<&'a DefaultPreemption>,
    /// The extenders, if any.
    pub extenders: Option<&'a CaseExtenders>,
}

impl Attempt<'_> {
    /// Runs the cycle and records its outcome in `decision`.
    pub(super) fn run(
        &self,
        decision: &mut Decision,
        mut scheduler: Scheduler,
        mut probed: ProbeResult,
    ) -> Result<(), CaseError> {
        let pod = self.pod;
        bring_to_front(&mut scheduler, &pod.pod)?;
        let mut before = scheduler.clone();
        let mut run = Run {
            scheduler,
            extenders: self.extenders.cloned(),
            effects: VecDeque::new(),
            evicted: Vec::new(),
        };
        let trace = run.run_until_selection(decision, pod.uid())?;
        if trace.nodes().is_empty()
            && let CycleOutcome::Unschedulable { message, .. } = &trace.outcome
        {
            end_with_error(decision, message);
            return Ok(());
        }
        match &trace.outcome {
            CycleOutcome::Unschedulable { message, nominated_node } => {
                "unschedulable".clone_into(&mut decision.outcome);
                decision.message.clone_from(message);
                decision.nominated_node = nominated_node.as_deref().unwrap_or_default().to_owned();
                record_rejecting_plugins(decision, &run.scheduler, pod.uid());
                run.evict();
                run.evicted.sort();
                decision.evicted = run.evicted;
                apply_extender_statuses(&mut probed, &trace);
                if let Some(preemption) = self.preemption {
                    before.query_plugins(&pod.pod.spec.scheduler_name, |handle, _| {
                        self.dry_run(decision, handle, preemption, &probed);
                    });
                }
            }
            CycleOutcome::Error { message, .. } | CycleOutcome::Skipped { reason: message } => {
                end_with_error(decision, message);
            }
            CycleOutcome::InProgress
            | CycleOutcome::Abandoned
            | CycleOutcome::Tried { .. }
            | CycleOutcome::Waiting { .. }
            | CycleOutcome::Binding { .. }
            | CycleOutcome::ResizeFits { .. }
            | CycleOutcome::Bound { .. } => record_selection(decision, &trace),
        }
        Ok(())
    }

    /// Records DefaultPreemption's victims on every potential node, and the candidates left after the
    /// extenders.
    fn dry_run(
        &self,
        decision: &mut Decision,
        handle: &Handle<'_>,
        plugin: &DefaultPreemption,
        probed: &ProbeResult,
    ) {
        let (pod, statuses) = (self.pod, &probed.node_to_status);
        let nominated = statuses.get(&pod.pod.status.nominated_node_name);
        if plugin.check_eligibility(handle, &pod.pod, nominated).is_err() {
            return;
        }
        let budgets = plugin.budgets(handle.objects);
        let mut candidates = Vec::new();
        let simulator = runtime::DryRun::new(handle, &probed.state, pod);
        let nodes = statuses.nodes_for_status_code(handle.snapshot, Code::Unschedulable);
        for node in nodes.iter().filter_map(|position| handle.snapshot.list().get(position)) {
            let found = select_victims_on_node(&simulator, node, &budgets);
            let dry_run = match &found {
                Ok(victims) => DryRun::new(victims),
                Err(status) => {
                    let PluginStatus { code, reasons, .. } = PluginStatus::new(status);
                    DryRun { code, reasons, ..DryRun::default() }
                }
            };
            decision.preemption_by_node.insert(node.name().to_string(), dry_run);
            if let Ok(victims) = found
                && (!victims.pods.is_empty() || may_add_victims(handle, &pod.pod))
            {
                candidates.push(Candidate { node_name: node.name().clone(), victims });
            }
        }
        if let Some(mut extenders) = self.extenders.cloned().filter(|_| !candidates.is_empty()) {
            let Ok((remaining, was_called)) = extenders.preempt(handle, pod, &candidates) else { return };
            if was_called {
                decision.preemption_after_extenders = remaining
                    .iter()
                    .map(|candidate| (candidate.node_name.to_string(), DryRun::new(&candidate.victims)))
                    .collect();
            }
            candidates = remaining;
        }
        let (best, _) = best_candidates(&candidates, default_start_time(&handle.framework.gates, handle.now));
        let best = best.into_iter().filter_map(|index| candidates.get(index));
        decision.nominated_tie = best.map(|candidate| candidate.node_name.to_string()).collect();
        decision.nominated_tie.sort();
    }
}

/// Overrides the plugins' node statuses with those from extenders.
fn apply_extender_statuses(probed: &mut ProbeResult, trace: &CycleTrace) {
    for (node, status) in trace.filter.iter().flat_map(|filter| &filter.by_extenders) {
        probed.node_to_status.set(node.clone(), status.clone());
    }
}

fn end_with_error(decision: &mut Decision, message: &str) {
    "error".clone_into(&mut decision.outcome);
    message.clone_into(&mut decision.message);
    message.clone_into(&mut decision.error);
}

fn record_selection(decision: &mut Decision, trace: &CycleTrace) {
    "fits".clone_into(&mut decision.outcome);
    let Some(selection) = &trace.selection else { return };
    decision.feasible_nodes = match (&trace.score, selection.reason) {
        // Extenders may return nodes that are not in the snapshot, or duplicates.
        (Some(score), _) => score.nodes.len(),
        (
            None,
            SelectionReason::Nominated | SelectionReason::OnlyFeasible | SelectionReason::FirstFeasible,
        ) => 1,
        (None, _) => trace.filter.as_ref().map_or(0, |filter| filter.n_feasible()),
    };
    let all_were_found = decision.feasible_nodes == decision.totals.len();
    if decision.feasible_nodes == 1 || all_were_found && decision.best.len() == 1 {
        decision.host = selection.host.to_string();
    }
}

/// Moves the pod to the head of activeQ, from whichever queue it is in.
fn bring_to_front(scheduler: &mut Scheduler, pod: &Arc<Pod>) -> Result<(), CaseError> {
    let is_first = |scheduler: &Scheduler| {
        scheduler.view().active_q.first().is_some_and(|row| row.pod.uid() == pod.uid())
    };
    if !is_first(scheduler) {
        scheduler.handle(WALL_CLOCK, Input::Command(Command::Activate(vec![Arc::clone(pod)])));
        if !is_first(scheduler) {
            return Err(CaseError::NotInQueue(pod.key()));
        }
    }
    Ok(())
}

/// Runs the pod's cycle until a node is selected or the cycle ends, and returns its trace.
pub(super) fn trace(
    mut scheduler: Scheduler,
    pod: &Arc<Pod>,
    extenders: Option<CaseExtenders>,
) -> Result<Arc<CycleTrace>, CaseError> {
    bring_to_front(&mut scheduler, pod)?;
    let mut run = Run { scheduler, extenders, effects: VecDeque::new(), evicted: Vec::new() };
    run.run_until_selection(&mut Decision::default(), pod.uid())
}

/// A scheduling cycle in progress.
struct Run {
    scheduler: Scheduler,
    extenders: Option<CaseExtenders>,
    /// Outstanding effects other than extender calls.
    effects: VecDeque<Effect>,
    /// The pods deleted during the cycle.
    evicted: Vec<String>,
}

impl Run {
    /// Runs phase by phase until a node is selected or the cycle ends.
    fn run_until_selection(
        &mut self,
        decision: &mut Decision,
        uid: &Uid,
    ) -> Result<Arc<CycleTrace>, CaseError> {
        loop {
            self.scheduler.handle(WALL_CLOCK, Input::Command(Command::NextPhase));
            self.call_extenders(decision)?;
            if self.scheduler.is_in_cycle() && !self.scheduler.can_schedule() {
                // The cycle blocks until the victims are evicted (SchedulerAsyncPreemption is off).
                self.evict();
            }
            let trace = self.scheduler.view().cycle.filter(|trace| trace.uid() == uid);
            let trace = trace.ok_or(CaseError::NoAttempt)?;
            if trace.selection.is_some() || trace.outcome.is_final() {
                return Ok(trace);
            }
        }
    }

    /// Executes the extender calls and writes that the core is waiting for, including any that their results
    /// trigger.
    fn call_extenders(&mut self, decision: &mut Decision) -> Result<(), CaseError> {
        while let Some(Effect { id, kind }) = self.scheduler.poll_effect() {
            match (kind, &mut self.extenders) {
                (EffectKind::CallExtender(call), Some(extenders)) => {
                    let response = extenders.call(&call)?;
                    let answer = response.answer.clone();
                    decision.extender_calls.push(ExtenderCallRecord::new(response));
                    self.scheduler.handle(WALL_CLOCK, Input::ExtenderResponded { id, answer });
                }
                (EffectKind::Write(write), _) => {
                    self.scheduler.handle(WALL_CLOCK, Input::Written { id, result: Ok(write.object) });
                }
                (kind, _) => self.effects.push_back(Effect { id, kind }),
            }
        }
        Ok(())
    }

    /// Completes all outstanding effects successfully and records the deleted pods.
    fn evict(&mut self) {
        while let Some(Effect { id, kind }) =
            self.effects.pop_front().or_else(|| self.scheduler.poll_effect())
        {
            if let EffectKind::Event(_) = kind {
                continue;
            }
            let input = match kind {
                EffectKind::Write(write) => Input::Written { id, result: Ok(write.object) },
                EffectKind::DeletePod { pod, .. } => {
                    self.evicted.push(pod.to_string());
                    Input::EffectDone { id, result: Ok(()) }
                }
                _ => Input::EffectDone { id, result: Ok(()) },
            };
            self.scheduler.handle(WALL_CLOCK, input);
        }
    }
}

fn record_rejecting_plugins(decision: &mut Decision, scheduler: &Scheduler, uid: &Uid) {
    let view = scheduler.view();
    let mut rows = view.unschedulable_pods.iter().chain(&view.backoff_q).chain(&view.active_q);
    if let Some(row) = rows.find(|row| row.pod.uid() == uid) {
        decision.unschedulable_plugins = row.unschedulable_plugins.iter().map(ToString::to_string).collect();
        decision.pending_plugins = row.pending_plugins.iter().map(ToString::to_string).collect();
    }
}
