//! The PreBind phase of a binding cycle, including parallel plugins, waiting, failure and cancellation.
//!
//! Mirrors `RunPreBindPlugins` and `getPreBindPluginGroups` of
//! `pkg/scheduler/framework/runtime/framework.go`. Upstream's plugins block; here a pending plugin is polled
//! again after an event that it may depend on.

use std::sync::Arc;

use crate::config::Behavior;
use crate::framework::call_observer::{Call, Method, Returned};
use crate::framework::runtime::PluginVerdict;
use crate::framework::{Code, Framework, Handle, PreBindProgress, Status};

use super::Scheduler;
use super::binding_cycle::Progress;
use super::cycle::{BindingCycle, BindingStage, Failure, framework_of};
use super::trace::{Phase, PhaseResult, WaitsFor};

/// The cancellation reason for plugins that run in parallel with one that failed.
const ANOTHER_FAILED: &str = "some other PreBind operation failed";

impl Scheduler {
    /// Runs the PreBind plugins group by group: in parallel if they allow it, otherwise one at a time.
    pub(super) fn pre_bind(&mut self, binding: &mut BindingCycle, framework: &Framework) -> Progress {
        let outcome = binding.pre_bind_outcome.take().or_else(|| self.poll_pre_bind(binding, framework));
        if let Some(outcome) = &outcome {
            let code =
                if outcome.is_ok() && binding.cancelled.is_none() { Code::Success } else { Code::Error };
            let since = binding.stage_stamp.take();
            framework.metering.point(&framework.profile_name, "PreBind", code, since);
        }

        match (outcome, &binding.cancelled) {
            (None, _) => Progress::Blocked,
            (Some(Err(status)), _) => Progress::Failed(Phase::PreBind, Failure::Status(status)),
            // The pod was preempted after all plugins succeeded.
            (Some(Ok(())), Some(reason)) => {
                Progress::Failed(Phase::PreBind, Failure::Status(Status::error(reason)))
            }
            (Some(Ok(())), None) => {
                binding.cycle.set_result(Phase::PreBind, || PhaseResult::Ended(Status::SUCCESS));
                binding.stage = BindingStage::Bind;
                Progress::Advanced
            }
        }
    }

    /// Polls the unfinished plugins. Returns `None` while any is pending.
    fn poll_pre_bind(
        &mut self,
        binding: &mut BindingCycle,
        framework: &Framework,
    ) -> Option<Result<(), Status>> {
        binding.wake_at = None;
        binding.watched.clear();
        binding.cycle.update_trace(|trace| _ = trace.pre_bind.get_or_insert_with(Vec::new));
        if !binding.has_pre_bind_work {
            return Some(Ok(()));
        }

        let had_failed = binding.pre_bind_failure.is_some();
        let mut is_pending = self.poll_pre_bind_group(binding, framework);
        if is_pending && !had_failed && binding.pre_bind_failure.is_some() {
            is_pending = self.poll_pre_bind_group(binding, framework);
        }

        self.execute_requests();
        if is_pending {
            let finished = &binding.cycle.state.skip_pre_bind_plugins;
            let pending = binding.pre_bind_started.iter().filter(|plugin| !finished.contains(*plugin));
            let waits_for = WaitsFor::Plugins(pending.copied().collect());
            binding.cycle.set_result(Phase::PreBind, || PhaseResult::Running(waits_for));
            return None;
        }
        Some(binding.pre_bind_failure.take().map_or(Ok(()), Err))
    }

    /// Polls plugins in order until the next one cannot run in parallel with a pending one, or the
    /// parallelism limit is reached. Returns whether any plugin is pending.
    fn poll_pre_bind_group(&mut self, binding: &mut BindingCycle, framework: &Framework) -> bool {
        let assumed = binding.cycle.assumed_pod();
        binding.wake_at = None;
        binding.watched.clear();

        let mut n_pending = 0;
        let mut previous_is_parallel = true;
        for plugin in &framework.plugins.pre_bind {
            let name = plugin.name();
            let Some(pre_bind) = plugin.as_pre_bind() else { continue };

            let is_parallel = self.options.gates.has(Behavior::ParallelPreBind)
                && binding.cycle.state.parallel_pre_bind_plugins.contains(name);
            let can_overlap = is_parallel && previous_is_parallel;
            previous_is_parallel = is_parallel;
            if binding.cycle.state.skip_pre_bind_plugins.contains(name) {
                continue;
            }
            if n_pending > 0 && !can_overlap || n_pending >= self.options.parallelism.max(1) {
                break;
            }

            let has_failed = binding.pre_bind_failure.is_some();
            if has_failed && !binding.pre_bind_started.contains(&name) {
                // Start no new plugins after a failure.
                continue;
            }
            if !binding.pre_bind_started.contains(&name) {
                binding.pre_bind_started.push(name);
            }

            let cancelled = binding.cancelled.as_deref().or(has_failed.then_some(ANOTHER_FAILED));
            let handle = Handle { now: self.wait_clock_now(), ..self.shared.handle(framework) };
            let since = framework.metering.stamp_if(binding.cycle.state.is_sample);

            binding.cycle.state.begin_call();
            let progress =
                pre_bind.pre_bind(&handle, &mut binding.cycle.state, &assumed, &binding.host, cancelled);
            let returned = match &progress {
                PreBindProgress::Pending { .. } => Returned::Blocked,
                PreBindProgress::Done(status) => Returned::Status(status),
            };
            binding.cycle.state.end_call(|| Call::new(Method::PreBind, name, returned));

            match progress {
                PreBindProgress::Pending { wake_at } => {
                    n_pending += 1;
                    binding.waited_in = Some(name);
                    // Use the earliest deadline of all pending plugins.
                    binding.wake_at = wake_at.into_iter().chain(binding.wake_at).min();
                    binding.watched.extend(pre_bind.watched_kinds());
                }
                PreBindProgress::Done(status) => {
                    framework.metering.plugin(name, "PreBind", status.code(), since);
                    binding.cycle.state.skip_pre_bind_plugins.insert(name);
                    let verdict = PluginVerdict::new(name, &status);
                    binding
                        .cycle
                        .update_trace(|trace| trace.pre_bind.get_or_insert_with(Vec::new).push(verdict));
                    // Only the first failure is reported.
                    if !status.is_success() && !has_failed {
                        binding.pre_bind_failure = Some(status.into_failure("PreBind", name));
                    }
                }
            }
        }
        n_pending > 0
    }

    /// Polls the pending PreBind plugins of all cycles that had a relevant event. Stores each result until
    /// its cycle is resumed.
    pub(super) fn poll_pre_bind_plugins(&mut self) {
        self.mark_signalled_ready();
        let now = self.wait_clock_now();
        self.binding_cycles.wake_expired(now);

        let profiles = Arc::clone(&self.shared.profiles);
        for uid in self.binding_cycles.take_ready() {
            let is_polled = self.binding_cycles.get(&uid).is_some_and(|binding| {
                binding.stage == BindingStage::PreBind
                    && binding.has_waited
                    && binding.pre_bind_outcome.is_none()
            });
            if !is_polled {
                continue;
            }

            let Some((number, mut binding)) = self.binding_cycles.take(&uid) else { continue };
            if let Some(framework) = framework_of(&profiles, binding.cycle.queued.pod()) {
                let due = binding.wake_at.unwrap_or(now);
                binding.pre_bind_outcome = self.poll_pre_bind(&mut binding, framework);
                if binding.pre_bind_outcome.is_some() {
                    binding.ready_since = Some(due.min(now));
                }
            }
            self.binding_cycles.put_back(number, binding);
        }
    }
}
