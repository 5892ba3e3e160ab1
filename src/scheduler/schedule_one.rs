//! The scheduling cycle of one pod, phase by phase.
//!
//! Mirrors `pkg/scheduler/schedule_one.go` up to Permit. Each phase runs separately, so that the user can
//! pause between phases. Phases before Assume change only the cycle's own state.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::abort::supersede_binding;
use crate::config::{Behavior, Gate};
use crate::framework::extender::{EXTENDER_NAME, Extender};
use crate::framework::runtime::{NodeSearch, PermitOutcome, PostFilterOutcome, SearchOutcome};
use crate::framework::{
    Code, CycleState, Diagnosis, Evaluation, FitError, Framework, NodeList, NodeToStatus, NominatingInfo,
    PodInfo, QueuedPodInfo, Reason, Rejections, Snapshot, Status, TieBreak,
};
use crate::queue::Popped;
use schedscope_api::objects::Pod;
use schedscope_api::{Str, Uid};

use crate::plugins::dynamic_resources::node_allocatable_claim_statuses;

use super::batch::{self, RankedNode, Ranking};
use super::cycle::{Cycle, Exit, Failure, FeasibleNodes, Next, Suspended, framework_of};
use super::effect::ApiFailure;
use super::input::Command;
use super::sampling::{NodeSampling, SamplingRule};
use super::trace::{
    Bypass, CycleOutcome, CycleTrace, FilterTrace, NodeVerdict, NominatedPass, Phase, PhaseResult,
    PhaseResults, PoppedFrom, PostFilterTrace, PriorBinding, ScoreTrace, SearchExtent, SelectionReason,
    SelectionTrace, Shortcut, WaitsFor,
};
use super::view::ObjectEvent;
use super::{Scheduler, deferred_resize};

impl Scheduler {
    /// Runs one phase of the current cycle, or starts a new cycle. Returns `false` if there is no cycle and
    /// no pod to pop.
    pub(super) fn next_phase(&mut self, is_stepped: bool) -> bool {
        let is_first = |cycle: &&Cycle| cycle.next == Phase::PreFilter && self.cycle_origin.is_none();
        if self.cycle.as_ref().filter(is_first).is_some_and(|cycle| is_stepped || self.may_block(cycle)) {
            self.keep_cycle_origin(if is_stepped { Command::NextPhase } else { Command::ScheduleOne });
        }

        // Without a cycle in progress, the next step is to pop a pod, or to go on with the pod group.
        let Some(mut cycle) = self.cycle.take() else {
            if self.group.is_none() {
                return self.begin_cycle(is_stepped);
            }
            self.group_step(is_stepped);
            return true;
        };
        cycle.is_stepped |= is_stepped;

        let profiles = Arc::clone(&self.shared.profiles);
        let Some(framework) = framework_of(&profiles, cycle.queued.pod()) else {
            self.queue.done(cycle.queued.uid());
            return true;
        };

        let phase = cycle.next;
        self.report_phase(&cycle, phase);
        let before = self.checkpoint_phase(&cycle, framework);
        let next = self.run_phase(&mut cycle, framework);
        // A phase that needs the result of an external call is undone, and runs again when the result has arrived.
        if let Some(before) = before
            && self.emit_external_calls(before)
        {
            return true;
        }

        if phase == Phase::Filter && cycle.trace.is_some() {
            let mut state = cycle.state.clone();
            let handle = self.shared.handle(framework);
            framework.keep_filter_evidence(&handle, &mut state, cycle.pod_info(), handle.snapshot.list());
            cycle.update_trace(|trace| {
                trace.filter_state = state.clone();
                trace.cycle_state = state;
            });
        }

        match next {
            Next::Phase(_) => self.cycle = Some(cycle),
            Next::Suspended(nominating_info) => {
                self.suspended = Some(Suspended { cycle, nominating_info });
                self.start_preemptions();
            }
            next if cycle.state.pod_group_cycle.is_some() => self.handle_member_result(cycle, next),
            Next::Failed(failure, mut nominating_info) => {
                if phase != Phase::PostFilter && nominating_info == NominatingInfo::clear() {
                    nominating_info = self.nomination_after_failure();
                }
                self.handle_scheduling_failure(cycle, failure, &nominating_info);
                self.start_preemptions();
            }
            Next::Bind | Next::Tried(_) => self.begin_binding_cycle(cycle),
        }
        true
    }

    /// Runs the next phase of a scheduling cycle, and writes its result to the trace.
    pub(super) fn run_phase(&mut self, cycle: &mut Cycle, framework: &Framework) -> Next {
        let phase = cycle.next;
        let Exit { result, next } = match phase {
            Phase::PreFilter => self.pre_filter(cycle, framework),
            Phase::Filter => self.filter(cycle, framework),
            Phase::PostFilter => self.post_filter(cycle, framework),
            Phase::PreScore => self.pre_score(cycle, framework),
            Phase::Score => self.score(cycle, framework),
            Phase::Select => self.select_host(cycle),
            Phase::Assume => self.assume(cycle),
            Phase::Reserve => self.reserve(cycle, framework),
            Phase::Permit => self.permit(cycle, framework),
            Phase::Pop | Phase::WaitOnPermit | Phase::PreBind | Phase::Bind | Phase::PostBind => {
                return Next::Bind;
            }
        };
        if let Next::Phase(following) = next {
            cycle.next = following;
        }
        if cycle.trace.is_none() {
            return next;
        }

        let state = cycle.state.clone();
        cycle.update_trace(|trace| {
            trace.phases.set(phase, result);
            if phase == Phase::Filter {
                trace.filter_state = state.clone();
            }
            trace.cycle_state = state;
        });
        record_bypassed_phases(cycle, phase);
        next
    }

    /// Pops a pod and updates the snapshot (`ScheduleOne` up to `schedulingCycle`).
    fn begin_cycle(&mut self, is_stepped: bool) -> bool {
        let Some(popped) = self.queue.pop(self.shared.now) else { return false };
        self.begin_popped_cycle(popped, is_stepped);
        true
    }

    /// Activates a pod and pops it ahead of all others, unless a cycle is in progress.
    pub(super) fn begin_cycle_of(&mut self, uid: &Uid) {
        if self.is_in_cycle() {
            return;
        }
        let Some((queued, _)) = self.queue.get(uid) else { return };
        let pod = Arc::clone(queued.pod());
        let Some(info) = self.queue.pop_specific_pod(&self.shared.queue_env(), &pod) else { return };

        // The activation is the trigger of this attempt.
        self.collect_moves();
        self.binding_cycles.release_stepped();
        self.begin_popped_cycle(Popped { info, from: PoppedFrom::ActiveQ }, true);
    }

    fn begin_popped_cycle(&mut self, popped: Popped, is_stepped: bool) {
        self.begin_attempts();
        if self.is_scheduled_with_group(popped.info.pod()) {
            return self.begin_group_cycle(popped, is_stepped);
        }
        self.shared.metering().record_pop(popped.from == PoppedFrom::BackoffQ);
        self.counts.cycles += 1;
        self.record_attempt_start(&popped.info.pod().key());
        let mut cycle = self.new_cycle(popped.info, self.counts.cycles);
        cycle.is_stepped = is_stepped;
        self.cache.update_snapshot(&mut self.shared.snapshot);
        self.add_trace(&mut cycle, popped.from);
        match self.reason_to_skip(cycle.queued.pod()) {
            Some(reason) => self.skip_attempt(cycle, reason),
            None => self.cycle = Some(cycle),
        }
    }

    /// Creates a cycle that has not run any phase.
    pub(super) fn new_cycle(&self, queued: QueuedPodInfo, number: u64) -> Cycle {
        let metering = self.shared.metering();
        let mut state = match self.observer.clone().and_then(|it| it.begin_cycle(number, queued.uid())) {
            Some(observer) => CycleState::observed(observer),
            None => CycleState::sampled(metering.is_sample()),
        };
        state.skip_evidence = !self.options.is_tracing;
        let started = Some(self.shared.now);
        let cycle = Cycle { stamp: metering.stamp(), started, ..Cycle::new(queued, number, state) };
        if cycle.state.is_observed() && self.options.gates.has(Behavior::SignatureOnEnqueue) {
            self.report_phase(&cycle, Phase::Pop);
            self.report_signing(&cycle);
        }
        cycle
    }

    fn prior_binding_of(&self, cycle: &Cycle) -> Option<&PriorBinding> {
        self.prior_binding.as_ref().filter(|binding| binding.uid == *cycle.queued.uid())
    }

    /// Starts the trace of a cycle, if tracing is enabled.
    pub(super) fn add_trace(&self, cycle: &mut Cycle, popped_from: PoppedFrom) {
        cycle.popped_from = popped_from;
        if !self.options.is_tracing {
            return;
        }

        cycle.trace = Some(Arc::new(CycleTrace {
            number: cycle.number,
            started: self.shared.now,
            pod_info: Arc::clone(cycle.pod_info()),
            attempt: cycle.queued.attempts,
            queued_for: self.shared.now - cycle.queued.timestamp,
            popped_from,
            prior_binding: self.prior_binding_of(cycle).cloned(),
            profile: cycle.profile_name.clone(),
            gates: self.options.gates,
            explainers: self.shared.explainers_of(&cycle.profile_name),
            snapshot: self.shared.snapshot.clone(),
            phases: PhaseResults::popped(),
            is_trial: cycle.state.pod_group_cycle.is_some(),
            pre_filter: None,
            filter: None,
            post_filter: None,
            pre_score: None,
            score: None,
            selection: None,
            reserve: None,
            permit: None,
            pre_bind_pre_flight: None,
            pre_bind: None,
            bind: None,
            post_bind: None,
            unreserve: None,
            cycle_state: CycleState::new(),
            filter_state: CycleState::new(),
            nominated: BTreeMap::new(),
            outcome: CycleOutcome::InProgress,
        }));
    }

    /// Returns the reason to skip a popped pod, if there is one (`skipPodSchedule`).
    pub(super) fn reason_to_skip(&mut self, pod: &Arc<Pod>) -> Option<String> {
        let profile_name = &pod.spec.scheduler_name;
        if self.shared.profile(profile_name).is_none() {
            return Some(format!("profile not found for scheduler name {profile_name:?}"));
        }
        if pod.is_terminating() {
            let note = format!("skip schedule deleting pod: {}", pod.key());
            self.record_event(ObjectEvent::failed_scheduling(self.shared.now, pod.key(), note.clone()));
            return Some(note);
        }
        self.cache.is_assumed_pod(pod).then(|| "the pod is already assumed".to_owned())
    }

    pub(super) fn skip_attempt(&mut self, mut cycle: Cycle, reason: String) {
        self.queue.done(cycle.queued.uid());
        cycle.update_trace(|trace| {
            if trace.phases.failed().is_none() {
                trace.phases.set(Phase::Pop, PhaseResult::Ended(Status::new(Code::Skip, reason.clone())));
            }
        });
        self.finish_attempt(cycle, CycleOutcome::Skipped { reason });
    }

    pub(super) fn pre_filter(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        if framework.operation.is_resize()
            && let Some(error) = deferred_resize::missing_node(&self.shared.snapshot, cycle.queued.pod())
        {
            return Exit::failed(error);
        }
        if self.num_nodes(cycle) == 0 {
            let status = Status::unschedulable(Failure::NoNodes.message());
            return Exit::ended(status, Next::Failed(Failure::NoNodes, NominatingInfo::clear()));
        }

        let pod_info = Arc::clone(cycle.pod_info());
        let outcome =
            framework.run_pre_filter_plugins(&self.shared.handle(framework), &mut cycle.state, &pod_info);
        self.execute_requests();

        cycle.diagnosis.unschedulable_plugins = outcome.plugins_with_nodes;
        cycle.pre_filter_result = outcome.result;
        let verdicts = outcome.verdicts;
        cycle.update_trace(|trace| trace.pre_filter = Some(verdicts));

        let status = outcome.status;
        if status.is_success() {
            return Exit::to(Phase::Filter);
        }
        if !status.is_rejected() {
            return Exit::failed(Status::error(status.message()));
        }

        cycle.diagnosis.pre_filter_msg = status.message();
        cycle.diagnosis.add_plugin_status(&status);
        cycle.diagnosis.node_to_status.set_absent(status.clone());
        Exit::ended(status, self.handle_no_feasible_nodes(cycle, framework))
    }

    /// Continues with PostFilter if the profile has PostFilter plugins, and fails the cycle otherwise.
    fn handle_no_feasible_nodes(&self, cycle: &mut Cycle, framework: &Framework) -> Next {
        if framework.has_post_filter_plugins() {
            return Next::Phase(Phase::PostFilter);
        }
        let clears = self.options.gates.has(Behavior::StaleFailureStateFix);
        let nominating_info = if clears { NominatingInfo::clear() } else { NominatingInfo::Noop };
        Next::Failed(Failure::Fit(self.fit_error(cycle)), nominating_info)
    }

    /// Returns the number of candidate nodes.
    fn num_nodes(&self, cycle: &Cycle) -> usize {
        cycle.placement.as_ref().map_or(self.shared.snapshot.num_nodes(), |positions| positions.len())
    }

    pub(super) fn fit_error(&self, cycle: &mut Cycle) -> FitError {
        let num_all_nodes = if cycle.is_resize() { 1 } else { self.num_nodes(cycle) };
        FitError { num_all_nodes, diagnosis: std::mem::take(&mut cycle.diagnosis) }
    }

    /// Runs the part of `findNodesThatFitPod` after PreFilter. Uses only the nominated node if it passes.
    /// Otherwise filters the nodes that PreFilter allowed, starting where the last cycle stopped, until
    /// enough are feasible.
    fn filter(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        let nominated = cycle.queued.pod().status.nominated_node_name.clone();
        self.take_node_hint(cycle, framework);
        let nominated = match &cycle.node_hint {
            Some(hint) if nominated.is_empty() => hint.clone(),
            Some(_) | None => nominated,
        };
        let n_nodes = self.num_nodes(cycle);
        let placement = cycle.placement.clone();
        let is_in_placement =
            |position: &usize| placement.as_ref().is_none_or(|positions| positions.contains(position));
        let mut evidence = FilterTrace {
            start_index: self.next_start_node_index,
            node_hint: cycle.node_hint.clone(),
            ..FilterTrace::default()
        };
        if cycle.trace.is_some() {
            evidence.plugins = framework.plugins.filter.iter().map(|plugin| plugin.name()).collect();
            evidence.plugins.extend(self.has_filter_extender(cycle).then_some(EXTENDER_NAME));
            let passes = NominatedPass::by_node(&self.shared, &cycle.state, cycle.pod_info());
            cycle.update_trace(|trace| trace.nominated = passes);
            evidence.skipped = cycle.state.skip_filter_plugins.clone();
            evidence.verdicts = (0..self.shared.snapshot.num_nodes())
                .map(|position| match is_in_placement(&position) {
                    true => NodeVerdict::NotEvaluated,
                    false => NodeVerdict::OutsidePlacement,
                })
                .collect();
        }

        if !nominated.is_empty()
            && let Some(position) = self.shared.snapshot.position(&nominated).filter(is_in_placement)
        {
            // An error for the nominated node is ignored, because the full search follows.
            let (_, passed) = self.search(cycle, framework, Some(&[position]), 1, &mut evidence);
            let passed =
                passed.and_then(|nodes| self.run_extender_filters(cycle, framework, nodes, &mut evidence));
            if self.shared.call_results.borrow().has_missing() {
                // The phase reruns when the response arrives. Make no other calls until then.
                return Exit::to(Phase::Filter);
            }
            if let Ok(feasible) = passed
                && feasible.len() > 0
            {
                cycle.feasible = feasible;
                cycle.is_nominated_node = true;
                evidence.shortcut = Some(match cycle.queued.pod().status.nominated_node_name.is_empty() {
                    true => Shortcut::Hint(nominated),
                    false => Shortcut::Nominated(nominated),
                });
                evidence.n_to_find = 1;
                self.counts.evaluated += 1;
                cycle.update_trace(|trace| trace.filter = Some(evidence));
                return self.after_filter(cycle, framework);
            }
        }

        let positions: Option<Vec<usize>> = match &cycle.pre_filter_result {
            None => placement.as_ref().map(|positions| positions.to_vec()),
            Some(result) => {
                let plugins: Vec<&str> =
                    cycle.diagnosis.unschedulable_plugins.iter().map(AsRef::as_ref).collect();
                let excluded = Status::unresolvable(Reason::excluded_by(&plugins));
                cycle.diagnosis.node_to_status.set_absent(excluded);
                for (verdict, node) in evidence.verdicts.iter_mut().zip(self.shared.snapshot.list()) {
                    if verdict.is_candidate() && !result.node_names.contains(node.name()) {
                        *verdict = NodeVerdict::Excluded;
                    }
                }
                let position = |name: &Str| self.shared.snapshot.position(name);
                Some(result.node_names.iter().filter_map(position).filter(is_in_placement).collect())
            }
        };
        let sample = self
            .prior_binding_of(cycle)
            .and_then(|binding| binding.sample_positions(&self.shared.snapshot, positions.as_deref()));
        let positions = sample.as_deref().or(positions.as_deref());
        let sampling = self.node_sampling(framework, positions.map_or(n_nodes, <[usize]>::len));
        let n_to_find = sampling.n_to_find();
        evidence.n_to_find = n_to_find;
        let since = framework.metering.stamp();
        let (n_feasible, passed) = self.search(cycle, framework, positions, n_to_find, &mut evidence);
        framework.report_filter(&cycle.state, passed.as_ref().err(), since);
        // Upstream counts the processed nodes even if a plugin failed, so that the start index keeps
        // rotating.
        let n_processed = n_feasible + cycle.diagnosis.node_to_status.len();
        if let Some([first, ..]) = sample.as_deref() {
            evidence.start_index = *first;
            evidence.n_to_find = n_feasible;
        }
        evidence.search = Some(SearchExtent { sampling, n_feasible, n_processed });
        self.counts.evaluated += u64::try_from(n_processed).unwrap_or(u64::MAX);
        if sampling.n_nodes > 0 || !self.options.gates.has(Behavior::SearchEndsAtLastNode) {
            self.next_start_node_index = (self.next_start_node_index + n_processed) % n_nodes.max(1);
        }
        let passed =
            passed.and_then(|nodes| self.run_extender_filters(cycle, framework, nodes, &mut evidence));
        cycle.update_trace(|trace| trace.filter = Some(evidence));
        match passed {
            Ok(feasible) => {
                if feasible.len() != n_feasible {
                    let extender = Str::from(EXTENDER_NAME);
                    cycle.diagnosis.unschedulable_plugins.insert(extender);
                }
                cycle.feasible = feasible;
                self.after_filter(cycle, framework)
            }
            Err(status) => Exit::failed(status),
        }
    }

    /// Gets a node hint from the profile's batch, if pods can be signed.
    fn take_node_hint(&mut self, cycle: &mut Cycle, framework: &Framework) {
        if cycle.state.is_observed() && !self.options.gates.has(Behavior::SignatureOnEnqueue) {
            self.report_signing(cycle);
        }
        if !self.signs_pods() || !framework.can_sign_pods() {
            return;
        }
        let since = framework.metering.stamp();
        cycle.signature = framework.sign_pod(&self.shared.handle(framework), self.signed_pod(cycle));
        let batch = self.batches.entry(cycle.profile_name.clone()).or_default();
        let hint = batch.node_hint(&self.shared, framework, &self.options, cycle);
        framework.metering.record_node_hint(&cycle.profile_name, &hint, since);
        cycle.node_hint = hint.ok();
    }

    fn signs_pods(&self) -> bool {
        self.options.is_batching && self.shared.extenders.is_empty()
    }

    fn report_signing(&self, cycle: &Cycle) {
        if self.signs_pods()
            && let Some(profile) = self.shared.profile(&cycle.profile_name)
        {
            let framework = profile.framework_for(cycle.queued.pod());
            let handle = self.shared.handle(framework);
            framework.report_signing(&handle, &cycle.state, self.signed_pod(cycle));
        }
    }

    /// Returns the version of the cycle's pod that is signed.
    fn signed_pod<'a>(&self, cycle: &'a Cycle) -> &'a Arc<Pod> {
        let is_signed_in_queue = self.options.gates.has(Behavior::SignatureOnEnqueue);
        if is_signed_in_queue { &cycle.queued.signed_pod } else { cycle.queued.pod() }
    }

    /// Returns whether a later cycle may normalize this cycle's raw scores again.
    fn may_rescore(&self, cycle: &Cycle) -> bool {
        cycle.signature.is_some() && self.options.gates.has(Behavior::BatchRescoring)
    }

    /// Stores the ranking of this cycle for subsequent pods.
    fn store_batch(&mut self, cycle: &Cycle, host: &Str, totals: &[i64]) {
        if !self.options.is_batching {
            return;
        }

        // A pod that went to the hinted node leaves the stored ranking in place.
        let signature = if cycle.node_hint.as_ref() == Some(host) { None } else { cycle.signature.clone() };
        let ranking = signature.and_then(|signature| {
            let nodes = cycle.feasible.list(&self.shared.snapshot).iter().zip(totals).enumerate();
            let mut others = Vec::with_capacity(cycle.feasible.len());
            for (index, (node, total)) in nodes.filter(|(_, (node, _))| node.name() != host) {
                let randomizer = batch::randomizer(&self.shared, self.options.tie_break);
                others.push(RankedNode { total: *total, randomizer, name: node.name().clone(), index });
            }
            let scores = match &cycle.scores {
                Some(scores) if self.may_rescore(cycle) => scores.plugins.clone(),
                _ => Vec::new(),
            };
            Ranking::new((signature, Arc::clone(self.signed_pod(cycle))), others, scores, self.shared.now)
        });

        let since = self.shared.metering().stamp();
        let n_others = cycle.feasible.len().saturating_sub(1);
        self.batches.entry(cycle.profile_name.clone()).or_default().store(cycle, host, ranking);
        let is_used = cycle.node_hint.as_ref().map(|hint| hint == host);
        let is_signed = cycle.signature.is_some();
        self.shared.metering().record_ranking_stored(
            &cycle.profile_name,
            is_used,
            is_signed,
            n_others,
            since,
        );
    }

    fn after_filter(&self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        match cycle.feasible.len() {
            0 => Exit::ended(
                Status::bare(Code::Unschedulable),
                self.handle_no_feasible_nodes(cycle, framework),
            ),
            1 => Exit::to(Phase::Select),
            _ if framework.has_score_plugins() || !self.shared.extenders.is_empty() => {
                Exit::to(Phase::PreScore)
            }
            _ => Exit::to(Phase::Select),
        }
    }

    /// Searches the nodes at `positions`, or all nodes, from where the last cycle stopped. Records the rejections
    /// and returns the feasible nodes.
    /// Also returns the number of feasible nodes that were found before the search ended or failed.
    fn search(
        &self,
        cycle: &mut Cycle,
        framework: &Framework,
        positions: Option<&[usize]>,
        n_to_find: usize,
        evidence: &mut FilterTrace,
    ) -> (usize, Result<Vec<usize>, Status>) {
        let handle = self.shared.handle(framework);
        let search = NodeSearch { handle: &handle, state: &cycle.state, pod: cycle.pod_info(), n_to_find };
        let SearchOutcome { feasible, rejections, error } = search.run(positions, self.next_start_node_index);

        if cycle.trace.is_some() {
            record_verdicts(&mut evidence.verdicts, &feasible, &rejections, error.as_ref());
        }

        for (status, _) in rejections.counts() {
            cycle.diagnosis.add_plugin_status(status);
        }
        cycle.diagnosis.node_to_status.set_all(&self.shared.snapshot, rejections);
        (feasible.len(), error.map_or(Ok(feasible), |(_, status)| Err(status)))
    }

    /// Returns the size of a profile's search among `n_nodes` nodes.
    pub fn node_sampling(&self, framework: &Framework, n_nodes: usize) -> NodeSampling {
        let extenders = &self.shared.extenders;
        let has_scoring = framework.has_score_plugins() || extenders.iter().any(Extender::is_prioritizer);
        let configured =
            framework.percentage_of_nodes_to_score.unwrap_or(self.options.percentage_of_nodes_to_score);

        let rule = if !has_scoring && !extenders.iter().any(Extender::is_filter) {
            SamplingRule::FirstFeasible
        } else if n_nodes < NodeSampling::MIN_NODES
            || self.evaluates_all_nodes
            || self.prior_binding.is_some()
        {
            SamplingRule::All
        } else if let Ok(percentage @ 1..) = usize::try_from(configured) {
            SamplingRule::Configured(percentage)
        } else {
            let percentage =
                NodeSampling::BASE_PERCENTAGE.saturating_sub(n_nodes / NodeSampling::NODES_PER_PERCENT);
            SamplingRule::Adaptive(percentage.max(NodeSampling::MIN_PERCENTAGE))
        };

        NodeSampling { n_nodes, rule }
    }

    pub(super) fn post_filter(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        let pod_info = Arc::clone(cycle.pod_info());
        let handle = self.shared.handle(framework);
        let PostFilterOutcome { result, status, verdicts } = framework.run_post_filter_plugins(
            &handle,
            &mut cycle.state,
            &pod_info,
            &cycle.diagnosis.node_to_status,
        );
        self.execute_requests();

        cycle.diagnosis.post_filter_msg = status.message();
        let (nominating_info, evidence) = match result {
            Some(result) => (result.nominating_info, result.evidence),
            None => (NominatingInfo::Noop, None),
        };

        let nominated_node = nominating_info.nominated_node().cloned();
        cycle.update_trace(|trace| {
            trace.post_filter =
                Some(PostFilterTrace { verdicts, nominated_node, eviction_error: None, evidence });
        });

        if self.preemption_runs.iter().any(|run| !run.is_async) {
            let result = PhaseResult::Running(WaitsFor::Evictions);
            return Exit { result, next: Next::Suspended(nominating_info) };
        }
        Exit::ended(status, Next::Failed(Failure::Fit(self.fit_error(cycle)), nominating_info))
    }

    /// Finishes a suspended cycle after its evictions have succeeded or failed.
    pub(super) fn resume_after_preemption(&mut self, evicted: Result<(), ApiFailure>) {
        let Some(Suspended { mut cycle, mut nominating_info }) = self.suspended.take() else {
            return self.handle_group_preemption_result(evicted);
        };
        let mut status = Status::SUCCESS;
        if let Err(reason) = evicted {
            // This matches DefaultPreemption's result for a failed eviction.
            status = Status::error(format!("preemption: {reason}"));
            cycle.diagnosis.post_filter_msg = status.message();
            nominating_info = NominatingInfo::Noop;
            cycle.update_trace(|trace| record_failed_preemption(trace, &status, &reason));
        }
        cycle.set_result(Phase::PostFilter, || PhaseResult::Ended(status));

        let failure = Failure::Fit(self.fit_error(&mut cycle));
        if cycle.state.pod_group_cycle.is_some() {
            return self.handle_member_result(cycle, Next::Failed(failure, nominating_info));
        }
        self.handle_scheduling_failure(cycle, failure, &nominating_info);
        self.runs_automatically = false;
    }

    fn pre_score(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        let pod_info = Arc::clone(cycle.pod_info());
        let handle = self.shared.handle(framework);
        let nodes = cycle.feasible.list(handle.snapshot);
        let (status, verdicts) = framework.run_pre_score_plugins(&handle, &mut cycle.state, &pod_info, nodes);
        cycle.update_trace(|trace| trace.pre_score = Some(verdicts));
        if status.is_success() { Exit::to(Phase::Score) } else { Exit::failed(status) }
    }

    fn score(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        // The raw scores are part of the evidence.
        cycle.state.skip_evidence &= !self.may_rescore(cycle);

        let handle = self.shared.handle(framework);
        let nodes = cycle.feasible.list(handle.snapshot);
        let mut scores = match framework.run_score_plugins(&handle, &cycle.state, cycle.pod_info(), nodes) {
            Ok(scores) => scores,
            Err(status) => return Exit::failed(status),
        };
        let (extenders, columns) = self.prioritize_with_extenders(cycle, framework, &mut scores.totals);

        if cycle.trace.is_some() {
            let mut evidence = ScoreTrace {
                nodes: nodes.iter().map(|node| node.name().clone()).collect(),
                skipped: cycle.state.skip_score_plugins.clone(),
                scores: scores.clone(),
                from_extenders: match &cycle.feasible {
                    FeasibleNodes::FromExtender(nodes) => nodes.clone(),
                    FeasibleNodes::InSnapshot(_) => Vec::new(),
                },
                extenders,
            };
            evidence.scores.plugins.extend(columns);
            cycle.update_trace(|trace| trace.score = Some(evidence));
        }

        cycle.scores = Some(scores);
        Exit::to(Phase::Select)
    }

    /// Selects the highest-scoring node. Random tie-breaking uses the core's seeded generator.
    fn select_host(&mut self, cycle: &mut Cycle) -> Exit {
        let totals = match &cycle.scores {
            Some(scores) => Cow::Borrowed(&scores.totals),
            None => Cow::Owned(vec![1; cycle.feasible.len()]),
        };

        let snapshot = &self.shared.snapshot;
        let nodes = cycle.feasible.list(snapshot);
        let no_node = || Exit::failed(Status::error("no node to choose from"));
        let Some(best) = totals.iter().max().copied() else { return no_node() };
        let ties = || totals.iter().enumerate().filter(|(_, total)| **total == best).map(|(index, _)| index);
        let n_ties = ties().count();

        // DIVERGES: Since v1.35, kube-scheduler breaks a tie by the order in which its Filter workers finished; here
        // every tied node is equally likely in all releases.
        let choice = match (n_ties, self.options.tie_break) {
            (0 | 1, _) | (_, TieBreak::ByName) => 0,
            (n, TieBreak::Random) => self.shared.rng.borrow_mut().below(n),
        };
        // Index the ties in name order, so that the result does not depend on where the search started.
        let Some(drawn) = nth_by_name(snapshot, nodes, ties(), choice) else { return no_node() };
        let is_tied =
            |name: &Str| ties().filter_map(|index| nodes.get(index)).any(|node| node.name() == name);
        let host = match self.prior_binding_of(cycle) {
            Some(binding) if is_tied(&binding.node) => binding.node.clone(),
            _ => drawn.clone(),
        };

        let evidence = cycle.trace.is_some().then(|| {
            let names = || nodes.iter().map(|node| node.name()).zip(totals.iter());
            let mut ties: Vec<Str> =
                ties().filter_map(|index| Some(nodes.get(index)?.name().clone())).collect();
            ties.sort_unstable();
            let runner_up = names()
                .filter(|(_, total)| **total < best)
                .max_by(|(a_name, a), (b_name, b)| a.cmp(b).then(b_name.cmp(a_name)))
                .map(|(name, total)| (name.clone(), *total));
            (ties, runner_up)
        });

        self.store_batch(cycle, &host, &totals);
        let reason = if cycle.is_nominated_node && cycle.node_hint.as_ref() == Some(&host) {
            SelectionReason::BatchHint
        } else if cycle.is_nominated_node {
            SelectionReason::Nominated
        } else if cycle.trace.as_deref().is_some_and(has_stopped_at_first_node) {
            SelectionReason::FirstFeasible
        } else if cycle.feasible.len() == 1 {
            SelectionReason::OnlyFeasible
        } else if n_ties > 1 {
            SelectionReason::Tie
        } else {
            SelectionReason::HighestTotal
        };

        let total = cycle.scores.as_ref().map(|_| best);
        if let Some((ties, runner_up)) = evidence {
            let evidence = SelectionTrace { host: host.clone(), reason, total, ties, runner_up };
            cycle.update_trace(|trace| trace.selection = Some(evidence));
        }

        cycle.host = Some(host);
        if cycle.is_resize() {
            return deferred_resize::after_selection(self, cycle);
        }

        self.shared.metering().record_algorithm(cycle.stamp);
        Exit::to(Phase::Assume)
    }

    /// Assumes the pod on its node in the cache, so that the next cycle can start before the binding
    /// completes.
    pub(super) fn assume(&mut self, cycle: &mut Cycle) -> Exit {
        let host = cycle.host.clone().unwrap_or_default();
        let mut assumed = PodInfo::clone(cycle.pod_info());
        Arc::make_mut(&mut assumed.pod).spec.node_name = host.clone();
        if self.options.gates.is_enabled(Gate::DRANodeAllocatableResources) {
            let statuses = node_allocatable_claim_statuses(&cycle.state, &host);
            Arc::make_mut(&mut assumed.pod).status.node_allocatable_resource_claim_statuses = statuses;
            assumed = PodInfo::with_options(assumed.pod, self.shared.request_options);
        }

        let assumed = Arc::new(assumed);
        cycle.assumed = Some(Arc::clone(&assumed));

        if cycle.state.pod_group_cycle.is_some() {
            self.assume_in_snapshot(cycle, &host);
            return Exit::to(Phase::Reserve);
        }

        supersede_binding(self, assumed.uid());
        if let Err(error) = self.cache.assume_pod(Arc::clone(&assumed)) {
            return Exit::failed(Status::error(error));
        }
        if self.options.gates.is_enabled(Gate::GenericWorkload) {
            self.shared.pod_groups.assume(&assumed.pod);
        }
        self.shared.nominator.delete_nominated_pod_if_exists(&assumed.pod);
        Exit::to(Phase::Reserve)
    }

    pub(super) fn reserve(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        let (assumed, host) = assumed_and_host(cycle);
        let handle = self.shared.handle(framework);
        let (status, verdicts) =
            framework.run_reserve_plugins_reserve(&handle, &mut cycle.state, &assumed, &host);
        cycle.update_trace(|trace| trace.reserve = Some(verdicts));
        self.execute_requests();
        if status.is_success() {
            return Exit::to(Phase::Permit);
        }
        self.unreserve_and_forget(cycle, framework);
        failure_on_host(&host, status)
    }

    fn permit(&mut self, cycle: &mut Cycle, framework: &Framework) -> Exit {
        let (assumed, host) = assumed_and_host(cycle);
        let PermitOutcome { waits, status, verdicts } =
            framework.run_permit_plugins(&self.shared.handle(framework), &mut cycle.state, &assumed, &host);
        cycle.update_trace(|trace| trace.permit = Some(verdicts));

        if cycle.state.pod_group_cycle.is_some() && (status.is_success() || status.is_wait()) {
            self.execute_requests();
            return Exit::ended(status.clone(), Next::Tried(status));
        }

        if status.is_wait() {
            self.add_waiting_pod(assumed, host.clone(), waits);
        }
        self.execute_requests();
        if status.is_success() || status.is_wait() {
            self.activate_after_cycle();
            return Exit::ended(status, Next::Bind);
        }

        self.pods_to_activate.clear();
        self.unreserve_and_forget(cycle, framework);
        failure_on_host(&host, status)
    }

    /// Runs Unreserve and removes the assumed pod from the cache. Returns whether the pod was removed.
    pub(super) fn unreserve_and_forget(&mut self, cycle: &mut Cycle, framework: &Framework) -> bool {
        let (assumed, host) = assumed_and_host(cycle);
        let handle = self.shared.handle(framework);
        framework.run_reserve_plugins_unreserve(&handle, &mut cycle.state, &assumed, &host);
        self.execute_requests();

        if cycle.state.pod_group_cycle.is_some() {
            self.forget_in_snapshot(cycle);
            return true;
        }

        cycle.update_trace(|trace| {
            let plugins = framework.plugins.reserve.iter().rev();
            trace.unreserve = Some(plugins.map(|plugin| plugin.name()).collect());
        });

        let forgotten = self.cache.forget_pod(&assumed.pod);
        let is_forgotten = forgotten.is_ok();
        self.record_cache_error(forgotten);
        self.forget_pod_group_member(&assumed.pod);
        is_forgotten
    }
}

/// Notes in the trace why the phases between one that has ended and the next do not run.
fn record_bypassed_phases(cycle: &mut Cycle, ended: Phase) {
    let next = cycle.next;
    if ended == Phase::PreFilter {
        return cycle.bypass_until(next, Bypass::RejectedAtPreFilter);
    }

    cycle.bypass_until(next.min(Phase::PreScore), Bypass::NotApplicable);
    cycle.bypass_until(next, if cycle.is_resize() { Bypass::NotApplicable } else { Bypass::NoChoice });
}

/// In kube-scheduler, the plugin itself waits for a synchronous eviction, and returns its error.
fn record_failed_preemption(trace: &mut CycleTrace, status: &Status, reason: &ApiFailure) {
    let Some(post_filter) = &mut trace.post_filter else { return };
    post_filter.nominated_node = None;
    post_filter.eviction_error = Some(reason.to_string());
    if let Some(verdict) = post_filter.verdicts.last_mut() {
        verdict.status = status.clone();
    }
}

fn has_stopped_at_first_node(trace: &CycleTrace) -> bool {
    trace
        .filter
        .as_ref()
        .is_some_and(|it| it.n_to_find == 1 && it.verdicts.contains(&NodeVerdict::NotEvaluated))
}

fn record_verdicts(
    verdicts: &mut [NodeVerdict],
    feasible: &[usize],
    rejections: &Rejections,
    error: Option<&(usize, Status)>,
) {
    let rejected =
        rejections.iter().map(|(position, status)| (position, NodeVerdict::Rejected(status.clone())));
    let failed =
        rejected.chain(error.map(|(position, status)| (*position, NodeVerdict::Failed(status.clone()))));
    for (position, verdict) in
        feasible.iter().map(|position| (*position, NodeVerdict::Feasible)).chain(failed)
    {
        if let Some(slot) = verdicts.get_mut(position) {
            *slot = verdict;
        }
    }
}

/// Returns the `n`th name, in sorted order, of the nodes at `indexes` in the list.
fn nth_by_name<'a>(
    snapshot: &'a Snapshot,
    nodes: NodeList<'a>,
    indexes: impl Iterator<Item = usize>,
    n: usize,
) -> Option<&'a Str> {
    match nodes
        .positions()
        .filter(|positions| positions.len() > 1 && snapshot.evaluation() == Evaluation::Batch)
    {
        Some(positions) => snapshot.nth_name(indexes.map(|index| positions[index]), n),
        None => {
            let mut names: Vec<&Str> = indexes.filter_map(|index| Some(nodes.get(index)?.name())).collect();
            (n < names.len()).then(|| *names.select_nth_unstable(n).1)
        }
    }
}

fn assumed_and_host(cycle: &Cycle) -> (Arc<PodInfo>, Str) {
    (cycle.assumed_pod(), cycle.host.clone().unwrap_or_default())
}

/// Fails at Reserve or Permit. A rejection is reported as a fit error for a single node.
fn failure_on_host(host: &Str, status: Status) -> Exit {
    if !status.is_rejected() {
        return Exit::failed(status);
    }
    let mut diagnosis = Diagnosis { node_to_status: NodeToStatus::new(), ..Diagnosis::default() };
    diagnosis.add_plugin_status(&status);
    Exit::ended(
        status.clone(),
        Next::Failed(fit_error_on_host(host, status, diagnosis), NominatingInfo::clear()),
    )
}

/// Converts the rejection of a pod that waited at Permit to a fit error. The plugin name may be empty.
pub(super) fn rejection_while_waiting(host: &Str, status: Status) -> Failure {
    let unschedulable_plugins = BTreeSet::from([Str::from(status.plugin())]);
    let diagnosis =
        Diagnosis { node_to_status: NodeToStatus::new(), unschedulable_plugins, ..Diagnosis::default() };
    fit_error_on_host(host, status, diagnosis)
}

fn fit_error_on_host(host: &Str, status: Status, mut diagnosis: Diagnosis) -> Failure {
    diagnosis.node_to_status.set(host.clone(), status);
    Failure::Fit(FitError { num_all_nodes: 1, diagnosis })
}
