//! Calls to extenders during Filter, Score and Bind.
//!
//! Mirrors `findNodesThatPassExtenders`, the extender part of `prioritizeNodes` and `extendersBinding` of
//! `pkg/scheduler/schedule_one.go`. `external_calls.rs` describes how a phase waits for the responses.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::framework::extender::{EXTENDER_NAME, Extender};
use crate::framework::runtime::PluginScores;
use crate::framework::{Framework, NodeInfo, PodInfo, Status, static_name};
use schedscope_api::Str;

use super::Scheduler;
use super::cycle::{BindingCycle, BindingStage, Cycle, FeasibleNodes};
use super::effect::EffectKind;
use super::pending_effect::PendingEffect;
use super::trace::{ExtenderTrace, FilterTrace, NodeVerdict, Phase, PhaseResult, WaitsFor};

/// The factor from the extender score range, up to 10 (`MaxExtenderPriority`), to the plugin range, up to
/// 100.
const SCORE_SCALE: i64 = 10;

impl Scheduler {
    /// Returns whether any extender filters nodes for the cycle's pod.
    pub(super) fn has_filter_extender(&self, cycle: &Cycle) -> bool {
        self.shared.extenders.iter().any(|it| it.is_filter() && it.is_interested(cycle.queued.pod()))
            && !cycle.is_resize()
    }

    /// Calls the filter extenders in sequence and returns the nodes that pass. Rejected nodes are recorded in
    /// the diagnosis; nodes that are dropped without a reason are not.
    pub(super) fn run_extender_filters(
        &self,
        cycle: &mut Cycle,
        framework: &Framework,
        positions: Vec<usize>,
        trace: &mut FilterTrace,
    ) -> Result<FeasibleNodes, Status> {
        let passed = FeasibleNodes::InSnapshot(positions);
        if !self.has_filter_extender(cycle) {
            return Ok(passed);
        }

        let mut feasible: Vec<Arc<NodeInfo>> = passed.list(&self.shared.snapshot).iter().cloned().collect();
        let before = if trace.verdicts.is_empty() { Vec::new() } else { feasible.clone() };
        let pod = Arc::clone(cycle.queued.pod());
        let handle = self.shared.handle(framework);
        let mut statuses: BTreeMap<Str, Status> = BTreeMap::new();

        for (index, extender) in self.shared.extenders.iter().enumerate() {
            if feasible.is_empty() {
                break;
            }
            if !extender.is_interested(&pod) || !extender.is_filter() {
                continue;
            }

            // Without a response the phase is abandoned, so the return value is ignored.
            let Some(response) = handle.call_extender(extender.filter_call(index, &pod, &feasible)) else {
                return Ok(FeasibleNodes::FromExtender(Vec::new()));
            };
            let result = extender.filter_response(&response, &feasible);

            if cycle.trace.is_some() {
                let mut call = traced_call(EXTENDER_NAME, extender, feasible.iter());
                match &result {
                    Ok(result) => call.rejected = &call.nodes - &names(result.nodes.iter()),
                    Err(error) => call.error = Some(error.clone()),
                }
                trace.extenders.push(call);
            }

            match result {
                Ok(result) => {
                    let unresolvable = &result.failed_and_unresolvable;
                    for (node, reason) in unresolvable {
                        statuses.insert(node.clone(), Status::unresolvable(reason));
                    }
                    for (node, reason) in
                        result.failed.iter().filter(|(node, _)| !unresolvable.contains_key(*node))
                    {
                        statuses.insert(node.clone(), Status::unschedulable(reason));
                    }
                    feasible = result.nodes;
                }
                Err(error) if extender.is_skipped_after(&error) => {}
                Err(error) => {
                    record_statuses(cycle, trace, statuses);
                    return Err(Status::error(error));
                }
            }
        }

        // The trace shows the nodes that the extenders have removed as rejected.
        for node in before {
            let position = self.shared.snapshot.position(node.name());
            let is_feasible = feasible.iter().any(|feasible_node| feasible_node.name() == node.name());
            let Some(verdict) = position.and_then(|position| trace.verdicts.get_mut(position)) else {
                continue;
            };
            if !is_feasible {
                // Preemption skips a node that has no status.
                let without_reason = || Status::unresolvable("rejected by an extender without a reason");
                let status = statuses.get(node.name()).cloned().unwrap_or_else(without_reason);
                *verdict = NodeVerdict::Rejected(status.with_plugin(EXTENDER_NAME));
            }
        }

        record_statuses(cycle, trace, statuses);
        Ok(FeasibleNodes::FromExtender(feasible))
    }

    /// Adds the extenders' weighted scores to the totals. An extender that fails adds nothing. For a traced cycle,
    /// returns the calls and their scores.
    pub(super) fn prioritize_with_extenders(
        &self,
        cycle: &Cycle,
        framework: &Framework,
        totals: &mut [i64],
    ) -> (Vec<ExtenderTrace>, Vec<PluginScores>) {
        let handle = self.shared.handle(framework);
        let pod = cycle.queued.pod();
        let feasible = cycle.feasible.list(&self.shared.snapshot);

        let mut responses = Vec::new();
        for (index, extender) in self.shared.extenders.iter().enumerate() {
            if extender.is_interested(pod) && extender.is_prioritizer() {
                let nodes: Vec<Arc<NodeInfo>> = feasible.iter().cloned().collect();
                responses.push((index, handle.call_extender(extender.prioritize_call(index, pod, &nodes))));
            }
        }

        let mut calls = Vec::new();
        let mut columns = Vec::new();
        for (index, response) in responses {
            let Some(extender) = self.shared.extenders.get(index) else { continue };
            let Some(response) = response else { continue };

            let scores = extender.prioritize_response(&response);
            let mut by_node: BTreeMap<&str, i64> = BTreeMap::new();
            for (host, score) in scores.iter().flatten() {
                let sum = by_node.entry(host).or_default();
                *sum = sum.wrapping_add(*score);
            }

            let raw: Vec<i64> =
                feasible.iter().map(|node| by_node.get(node.name().as_ref()).copied().unwrap_or(0)).collect();
            let normalized: Vec<i64> = raw.iter().map(|score| score.wrapping_mul(SCORE_SCALE)).collect();
            for (total, score) in totals.iter_mut().zip(&normalized) {
                *total = total.wrapping_add(score.wrapping_mul(extender.weight));
            }

            if cycle.trace.is_some() {
                let plugin = if self.shared.extenders.len() == 1 { EXTENDER_NAME } else { numbered(index) };
                let error = scores.as_ref().err().cloned();
                calls.push(ExtenderTrace { error, ..traced_call(plugin, extender, feasible.iter()) });
                columns.push(PluginScores { plugin, weight: extender.weight, raw, normalized });
            }
        }
        (calls, columns)
    }

    /// Calls the next binder extender that is interested in the pod. Returns `false` if there is none left.
    pub(super) fn call_binder(&mut self, binding: &mut BindingCycle, assumed: &PodInfo) -> bool {
        let extenders = Arc::clone(&self.shared.extenders);
        let binder = extenders
            .iter()
            .enumerate()
            .skip(binding.next_binder)
            .find(|(_, extender)| extender.is_binder() && extender.is_interested(&assumed.pod));
        let Some((index, extender)) = binder else { return false };
        let call = extender.bind_call(index, &assumed.pod, &binding.host);
        let id = self.emit(EffectKind::CallExtender(call));
        let uid = assumed.uid().clone();
        self.pending_effects.insert(id, PendingEffect::ExtenderBind { uid, extender: index });
        binding.next_binder = index + 1;
        binding.stage = BindingStage::BindCalled;
        binding.cycle.set_result(Phase::Bind, || PhaseResult::Running(WaitsFor::Binding(EXTENDER_NAME)));
        true
    }
}

fn names<'a>(nodes: impl Iterator<Item = &'a Arc<NodeInfo>>) -> BTreeSet<Str> {
    nodes.map(|node| node.name().clone()).collect()
}

fn traced_call<'a>(
    column: &'static str,
    extender: &Extender,
    nodes: impl Iterator<Item = &'a Arc<NodeInfo>>,
) -> ExtenderTrace {
    let url = Str::from(extender.name());
    ExtenderTrace { column, url, nodes: names(nodes), rejected: BTreeSet::new(), error: None }
}

/// Returns `Extender1` for the first extender of a configuration, and so on.
fn numbered(index: usize) -> &'static str {
    static_name(&format!("{EXTENDER_NAME}{}", index + 1)).unwrap_or(EXTENDER_NAME)
}

fn record_statuses(cycle: &mut Cycle, trace: &mut FilterTrace, statuses: BTreeMap<Str, Status>) {
    for (node, status) in statuses {
        if cycle.trace.is_some() {
            trace.by_extenders.insert(node.clone(), status.clone());
        }
        cycle.diagnosis.node_to_status.set(node, status);
    }
}
