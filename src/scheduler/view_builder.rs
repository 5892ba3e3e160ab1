//! Builds the read model and provides read-only queries on the scheduler.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::framework::runtime::waiting_pods::WaitingPods;
use crate::framework::{NodeInfo, QueuedPodInfo};
use crate::queue::QueueName;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str, Time, Uid};

use super::Scheduler;
use super::cycle::BindingStage;
use super::internals::Profiles;
use super::plugin_view;
use super::pod_group_trace::GroupTrace;
use super::trace::{CycleTrace, Phase};
use super::view::{BindingRow, Counts, CycleSummary, Pods, QueueMoveRecord, QueueRow, View, WaitingRow};

impl Scheduler {
    /// Builds a view of the current state. Takes time linear in the number of pending pods and nodes, so a
    /// driver should call it on demand, not for each input.
    pub fn view(&self) -> View {
        let now = self.shared.now;
        let pending = self.queue.pending_pods(now);

        let active_q: Vec<QueueRow> = pending.active.iter().map(|info| self.queue_row(info)).collect();
        let backoff_q: Vec<QueueRow> = pending
            .backoff
            .iter()
            .map(|pod| QueueRow {
                backoff_expiration: Some(pod.info.backoff_expiration),
                backoff_duration: Some(pod.duration),
                is_error_backoff: pod.is_error,
                ..self.queue_row(&pod.info)
            })
            .collect();
        let unschedulable_pods: Vec<QueueRow> = pending
            .unschedulable
            .iter()
            .map(|pod| QueueRow { flush_at: pod.flush_at, ..self.queue_row(&pod.info) })
            .collect();

        let waiting: Vec<WaitingRow> = self
            .shared
            .waiting_pods
            .iter()
            .filter(|waiting| waiting.signal.is_none())
            .map(|waiting| WaitingRow {
                pod: Arc::clone(&waiting.pod_info.pod),
                node: waiting.node_name.clone(),
                since: waiting.since,
                plugins: waiting
                    .pending_plugins
                    .iter()
                    .map(|(plugin, timeout)| (plugin.clone(), waiting.since + *timeout))
                    .collect(),
            })
            .collect();

        let binding = self.binding_rows();
        let nodes: Vec<Arc<NodeInfo>> =
            self.cache.nodes().filter(|node| node.node().is_some()).cloned().collect();

        let cycle = self.current_trace();
        let is_other =
            |trace: &&Arc<CycleTrace>| cycle.as_ref().is_none_or(|cycle| !Arc::ptr_eq(cycle, trace));
        let other_cycles = self.later_traces().filter(is_other).cloned().collect();

        let queued = active_q.iter().chain(&backoff_q).chain(&unschedulable_pods);
        let counts = Counts {
            active: active_q.len(),
            backoff: backoff_q.len(),
            unschedulable: unschedulable_pods.len(),
            gated: unschedulable_pods.iter().filter(|row| row.gated_by.is_some()).count(),
            resizing: queued.filter(|row| row.pod.is_assigned()).count(),
            waiting: waiting.len(),
            binding: binding.len(),
            nodes: nodes.len(),
            assigned: nodes.iter().map(|node| node.pods().len()).sum(),
            ..self.counts
        };

        View {
            now,
            gates: *self.gates(),
            counts,
            n_unscheduled: self.n_unscheduled(),
            splits_groups: !self.options.is_grouping
                && self.options.gates.is_enabled(crate::config::Gate::GenericWorkload),
            observed_periods: self.observed_periods.clone(),
            pods: Pods::clone(&self.shared.objects.pods),
            pod_names: self.log.pod_names.clone(),
            active_q,
            backoff_q,
            unschedulable_pods,
            waiting,
            binding,
            in_flight: pending.in_flight.iter().map(|in_flight| Arc::clone(&in_flight.pod)).collect(),
            nodes,
            cycle,
            other_cycles,
            can_select_node: self
                .cycle
                .as_ref()
                .is_some_and(|cycle| cycle.feasible.len() > 0 || cycle.next == Phase::PostFilter),
            has_just_restarted: self.log.n_cycles_at_restart == Some(self.counts.cycles),
            group: self.group_trace(),
            foreign_pods: self.log.foreign_pods.clone(),
            history: Arc::clone(&self.log.history),
            n_summaries: self.log.n_summaries,
            events: Arc::clone(&self.log.events),
            n_events: self.log.n_events,
            errors: Arc::clone(&self.log.errors),
            pod_logs: self.log.pods.logs.clone(),
            listeners: Arc::clone(&self.shared.listeners),
            out_of_tree_plugins: Arc::clone(&self.shared.out_of_tree_plugins),
            assumptions: self.assumptions(),
            device_claims: self.device_claims(),
            pdbs: self.shared.objects.pod_disruption_budgets.clone(),
            pod_groups: self.shared.objects.pod_groups.values().map(Arc::clone).collect(),
            moves: Arc::clone(&self.log.moves),
            profiles: Profiles::new(&self.shared.profiles, &self.options),
            n_dropped: self.log.n_dropped,
        }
    }

    /// Returns the last finished cycle in the history, if more than `n_outcomes` cycles have finished.
    pub fn last_attempt_after(&self, n_outcomes: u64) -> Option<CycleSummary> {
        (self.n_outcomes > n_outcomes).then(|| self.log.history.back().cloned()).flatten()
    }

    /// Estimates the bytes that a clone retains exclusively after the original has diverged. Counts the
    /// clone's own tables and copy-on-write data, but not the shared objects.
    pub fn estimated_bytes(&self) -> usize {
        /// Bytes per table entry: the key, the reference and the table's overhead.
        const ENTRY: usize = 100;
        /// Bytes per pending pod.
        const QUEUED: usize = 300;
        /// Bytes per node, in the cache and the snapshot together.
        const NODE: usize = 600;
        let n_nodes = self.cache.node_count();
        self.log.estimated_bytes() + self.objects().len() * ENTRY + self.n_pending() * QUEUED + n_nodes * NODE
    }

    /// Returns the traces of the running binding cycles, which [`Self::estimated_bytes`] omits. Clones share them.
    pub fn binding_traces(&self) -> impl Iterator<Item = &Arc<CycleTrace>> {
        self.binding_cycles.iter().filter_map(|binding| binding.cycle.trace.as_ref())
    }

    /// Returns the pods in flight, in the order in which they were popped.
    pub fn in_flight_pods(&self) -> Vec<Arc<Pod>> {
        let pending = self.queue.pending_pods(self.shared.now);
        pending.in_flight.into_iter().map(|in_flight| in_flight.pod).collect()
    }

    /// Returns the number of in-flight events, which is zero if no pod is in flight.
    pub fn n_in_flight_events(&self) -> usize {
        self.queue.n_in_flight_events()
    }

    /// Returns a pod with the node on which it is assumed, or `None` if it is not assumed.
    pub fn assumed_pod(&self, pod: &Pod) -> Option<&Arc<Pod>> {
        self.cache.assumed_pods().map(|info| &info.pod).find(|assumed| assumed.uid() == pod.uid())
    }

    /// Returns whether a pod is in a queue after at least one attempt.
    pub fn has_attempted(&self, uid: &Uid) -> bool {
        self.queue.get(uid).is_some_and(|(info, _)| info.attempts > 0)
    }

    /// Returns the assumed pods, by node. This visits every pod.
    pub fn assumed_pods(&self) -> impl Iterator<Item = &Arc<Pod>> {
        let pods = self.cache.nodes().flat_map(|node| node.pods()).map(|info| &info.pod);
        pods.filter(|pod| self.cache.is_assumed_pod(pod))
    }

    /// Returns the nominations as pairs of node and pod.
    pub fn nominations(&self) -> impl Iterator<Item = (&Str, &Arc<Pod>)> {
        self.shared.nominator.iter().map(|(node, info)| (node, &info.pod))
    }

    /// Returns whether the cache has the named node or any pods on it.
    pub fn is_node_cached(&self, name: &Str) -> bool {
        self.cache.has_entry(name)
    }

    /// Returns the pods that wait at Permit.
    pub fn waiting_pods(&self) -> &WaitingPods {
        &self.shared.waiting_pods
    }

    /// Returns the next phase of the current cycle.
    pub fn next_cycle_phase(&self) -> Option<Phase> {
        self.cycle.as_ref().map(|cycle| cycle.next)
    }

    /// Returns whether any pod group member is in its binding cycle.
    pub fn is_any_member_binding(&self) -> bool {
        self.binding_cycles.iter().any(|binding| binding.cycle.queued.pod().pod_group_name().is_some())
    }

    /// Returns whether the pod is a pod group member whose binding cycle has not started running.
    pub fn is_member_binding_unstarted(&self, uid: &Uid) -> bool {
        self.binding_cycles.get(uid).is_some_and(|binding| {
            binding.stage == BindingStage::Begin && binding.cycle.queued.pod().pod_group_name().is_some()
        })
    }

    /// Returns the total number of moves logged.
    pub fn n_moves(&self) -> u64 {
        self.log.n_moves
    }

    /// Returns the moves after the first `n`, except those that were dropped from the log.
    pub fn moves_after(&self, n: u64) -> impl Iterator<Item = &QueueMoveRecord> {
        let n_new = usize::try_from(self.log.n_moves.saturating_sub(n)).unwrap_or(usize::MAX);
        self.log.moves.iter().skip(self.log.moves.len().saturating_sub(n_new))
    }

    /// Returns the number of pods of the profiles that have no node according to the watch events.
    pub fn n_unscheduled(&self) -> usize {
        self.shared.objects.pods.unassigned().len().saturating_sub(self.log.foreign_pods.len())
    }

    /// Returns the cumulative counters, such as cycles, bindings and evictions. The other counts are set only
    /// in a view.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns the number of finished cycles, successful or not.
    pub fn n_outcomes(&self) -> u64 {
        self.n_outcomes
    }

    /// Returns the number of preemptions that have started, each with one or more victims.
    pub const fn n_preemptions(&self) -> u64 {
        self.n_preemption_runs
    }

    /// Returns the pod that started the most recent preemption, or the first member of its group.
    pub const fn last_preemptor(&self) -> Option<&NamespacedName> {
        self.log.last_preemptor.as_ref()
    }

    /// Returns when the pod's binding cycle started, or `None` if it has none.
    pub fn binding_cycle_start(&self, uid: &Uid) -> Option<Time> {
        self.binding_cycles.get(uid).map(|binding| binding.since)
    }

    /// Returns the number of pending pods, including those in a scheduling or binding cycle.
    pub fn n_pending(&self) -> usize {
        let queued = QueueName::ALL.map(|queue| self.queue.len(queue));
        let in_cycle = self.group.as_ref().map_or(usize::from(self.is_in_cycle()), |group| group.n_pending());
        queued.iter().sum::<usize>() + self.binding_cycles.len() + in_cycle
    }

    /// Returns whether there is unfinished work: a cycle, a binding, a backoff, a wait at Permit or a
    /// preemption.
    pub fn has_pending_work(&self) -> bool {
        self.is_in_cycle() || self.has_background_work() || self.queue.len(QueueName::Backoff) > 0
    }

    /// Returns whether there is background work: a binding, a wait at Permit or a preemption.
    pub fn has_background_work(&self) -> bool {
        !self.binding_cycles.is_empty()
            || !self.preemption_runs.is_empty()
            || !self.pending_effects.is_empty()
    }

    /// Returns whether a profile has this `schedulerName`.
    pub fn has_profile(&self, scheduler_name: &str) -> bool {
        self.shared.profile(scheduler_name).is_some()
    }

    /// Returns the message for the pods of a scheduler for which there is no profile.
    pub fn not_evaluated(&self, scheduler_name: &Str) -> crate::config::NotEvaluated {
        crate::config::NotEvaluated::new(scheduler_name, self.profiles().map(|profile| &profile.profile_name))
    }

    /// Returns whether a pod is in activeQ, backoffQ or unschedulablePods.
    pub fn is_queued(&self, uid: &Uid) -> bool {
        self.queue.get(uid).is_some()
    }

    /// Returns a pod's entry in the scheduling queue, and the part of the queue that has it.
    pub fn queue_entry(&self, uid: &Uid) -> Option<(&crate::framework::QueuedPodInfo, QueueName)> {
        self.queue.get(uid)
    }

    /// Returns the plugins that rejected a pod in its last attempt, if it is in unschedulablePods.
    pub fn unschedulable_plugins(&self, uid: &Uid) -> Option<impl ExactSizeIterator<Item = &Str>> {
        let (info, _) = self.queue.get(uid).filter(|(_, queue)| *queue == QueueName::Unschedulable)?;
        Some(info.unschedulable_plugins.iter())
    }

    /// Returns the PreEnqueue plugin that gates a pod, if any.
    pub fn gating_plugin(&self, uid: &Uid) -> Option<Str> {
        let (info, _) = self.queue.get(uid)?;
        Some(info.gating_plugin.clone()).filter(|plugin| !plugin.is_empty())
    }

    /// Returns the message from the last failed attempt of a pending pod.
    pub fn last_message(&self, uid: &Uid) -> Option<&Str> {
        self.last_messages.get(uid)
    }

    /// Returns the trace of the current pod group cycle, or else of the last one.
    pub fn group_trace(&self) -> Option<Arc<GroupTrace>> {
        let in_progress = self.group.as_ref().and_then(|group| group.trace());
        in_progress.map(|trace| Arc::new(trace.clone())).or_else(|| self.log.last_group.clone())
    }

    /// Returns the bounded history of finished cycles, oldest first. Recorded only with tracing or in lean
    /// mode.
    pub fn history(&self) -> &VecDeque<CycleSummary> {
        &self.log.history
    }

    /// Returns the trace of the current scheduling cycle.
    fn scheduling_trace(&self) -> Option<&Arc<CycleTrace>> {
        self.cycle.as_ref().or_else(|| Some(&self.suspended.as_ref()?.cycle))?.trace.as_ref()
    }

    /// Returns the traces of the attempts that have ended since the newest cycle began, and of the binding cycles.
    fn later_traces(&self) -> impl DoubleEndedIterator<Item = &Arc<CycleTrace>> {
        let bindings = self.binding_cycles.iter().filter_map(|binding| binding.cycle.trace.as_ref());
        self.log.attempts.traces().iter().chain(bindings)
    }

    /// Returns the last of those traces that belongs to the newest cycle. A lean run leaves none.
    fn last_trace(&self) -> Option<&Arc<CycleTrace>> {
        self.later_traces().rfind(|trace| trace.number == self.counts.cycles)
    }

    /// Returns the trace of the newest cycle, which may have ended.
    pub fn newest_trace(&self) -> Option<&CycleTrace> {
        self.scheduling_trace().or_else(|| self.last_trace()).map(Arc::as_ref)
    }

    /// Returns the trace of a pod's attempt if it is in progress, or has ended since the newest cycle began.
    pub fn trace_of(&self, pod: &NamespacedName) -> Option<&CycleTrace> {
        let mut traces = self.scheduling_trace().into_iter().chain(self.later_traces().rev());
        traces.find(|trace| trace.pod_key() == *pod).map(Arc::as_ref)
    }

    /// Returns the trace to display: that of the newest cycle.
    fn current_trace(&self) -> Option<Arc<CycleTrace>> {
        if let Some(trace) = self.scheduling_trace() {
            return Some(Arc::clone(trace));
        }

        if let Some(group) = self.group.as_ref().filter(|group| group.n_submitted == 0) {
            // Between two members, use the last evaluated member, or else the first member.
            let run = group.trace().and_then(|trace| trace.runs.first());
            let member =
                run.and_then(|run| run.placements.last()).and_then(|placement| placement.members.last());
            if let Some(trace) = member.and_then(|member| member.trace.as_ref()) {
                return Some(Arc::clone(trace));
            }

            let first = group.members.first().zip(group.trace());
            if let Some((info, trace)) = first {
                let mut cycle = self.new_cycle(info.clone(), self.counts.cycles);
                self.add_trace(&mut cycle, trace.popped_from);
                return cycle.trace;
            }
        }

        self.last_trace().cloned()
    }

    fn queue_row(&self, info: &QueuedPodInfo) -> QueueRow {
        QueueRow {
            pod: Arc::clone(info.pod()),
            attempts: info.attempts,
            since: info.timestamp,
            backoff_expiration: None,
            backoff_duration: None,
            is_error_backoff: false,
            consecutive_errors: info.consecutive_errors_count,
            gated_by: Some(&info.gating_plugin).filter(|plugin| !plugin.is_empty()).cloned(),
            unschedulable_plugins: info.unschedulable_plugins.iter().cloned().collect(),
            pending_plugins: info.pending_plugins.iter().cloned().collect(),
            nominated_node: self.shared.nominator.nominated_node_of(info.uid()).cloned(),
            // Most pods in a long queue have no attempts, and the lookup costs more than the rest of the row.
            message: (info.attempts > 0 || info.is_held())
                .then(|| self.last_messages.get(info.uid()).cloned())
                .flatten(),
            flush_at: None,
        }
    }

    fn binding_rows(&self) -> Vec<BindingRow> {
        self.binding_cycles
            .iter()
            .filter(|binding| {
                self.shared
                    .waiting_pods
                    .get(binding.cycle.queued.uid())
                    .is_none_or(|waiting| waiting.signal.is_some())
            })
            .map(|binding| BindingRow {
                pod: Arc::clone(binding.cycle.queued.pod()),
                node: binding.host.clone(),
                since: binding.since,
                phase: binding.stage.phase(),
                waits: match binding.stage {
                    BindingStage::PreBind => plugin_view::pending_pre_bind_operations(&binding.cycle.state),
                    _ => Vec::new(),
                },
            })
            .collect()
    }

    /// Returns the time and a description of the next timer, for users who advance the clock manually.
    pub fn next_timeout_reason(&self) -> Option<(Time, Str)> {
        let at = self.poll_timeout()?;
        let reason = if self.shared.waiting_pods.next_deadline() == Some(at) {
            "a Permit wait times out"
        } else if self.binding_cycles.next_wake_up() == Some(at) {
            "a PreBind plugin is polled"
        } else if self.queue.len(QueueName::Backoff) > 0 {
            "a backoff ends"
        } else {
            "the flush of unschedulable pods"
        };
        Some((at, Str::from(reason)))
    }
}
