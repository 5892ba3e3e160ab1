//! Finds and resumes the [background tasks](super::tasks) that are ready.

use schedscope_api::{Time, Uid};

use super::Scheduler;
use super::cycle::BindingStage;
use super::tasks::{BackgroundTask, ReadyTask, TaskMode};

impl Scheduler {
    /// Returns the current time of the clock for Permit and PreBind waits.
    pub(super) fn wait_clock_now(&self) -> Time {
        match self.options.task_mode {
            TaskMode::AtOnce => self.shared.now,
            TaskMode::OnCommand => self.wait_clock,
        }
    }

    /// Returns the next Permit timeout or PreBind poll time.
    pub fn next_wait_deadline(&self) -> Option<Time> {
        // Binding cycles are paused during a pod group cycle. Those that become due resume after it.
        let pre_bind = if self.group.is_none() { self.binding_cycles.next_wake_up() } else { None };
        self.shared.waiting_pods.next_deadline().into_iter().chain(pre_bind).min()
    }

    /// Returns the tasks that are ready to resume: the binding cycle whose nomination patch just completed, then
    /// preemptions, then other binding cycles. Each group is ordered by ready time, then by cycle.
    ///
    /// The list is empty during a pod group cycle. It omits the flushes, whose times are fixed.
    pub fn ready_tasks(&self) -> Vec<ReadyTask> {
        if self.is_in_group_cycle() {
            return Vec::new();
        }

        let mut preemptions = Vec::new();
        for run in &self.preemption_runs {
            let Some(since) = run.ready_since else { continue };
            let task = BackgroundTask::Preemption(run.preemptor.uid.clone());
            preemptions.push(ReadyTask { task, since, has_waited: false, waited_in: None });
        }
        preemptions.sort_by_key(|task| task.since);

        let mut bindings = Vec::new();
        for binding in self.binding_cycles.iter() {
            let Some(since) = binding.ready_since else { continue };
            let task = BackgroundTask::Binding(binding.cycle.queued.uid().clone());
            let has_waited = binding.has_waited && !binding.has_priority;
            bindings.push(ReadyTask { task, since, has_waited, waited_in: binding.waited_in });
        }
        bindings.sort_by_key(|task| task.since);

        // The binding cycle with priority comes first, then the preemptions, then the other binding cycles.
        let prioritized = self.binding_cycles.iter().find(|binding| binding.has_priority);
        let prioritized =
            prioritized.map(|binding| BackgroundTask::Binding(binding.cycle.queued.uid().clone()));
        let (mut tasks, others): (Vec<ReadyTask>, Vec<ReadyTask>) =
            bindings.into_iter().partition(|ready| Some(&ready.task) == prioritized.as_ref());
        tasks.append(&mut preemptions);
        tasks.extend(others);
        tasks
    }

    pub(super) fn resume_task(&mut self, task: &BackgroundTask) {
        match task {
            BackgroundTask::Preemption(preemptor) => self.evict_next_victim(preemptor),
            BackgroundTask::Binding(uid) => {
                if let Some(binding) = self.binding_cycles.get_mut(uid) {
                    binding.ready_since = None;
                    binding.has_priority = false;
                    self.resume_binding_cycle(uid);
                }
            }
            BackgroundTask::BackoffFlush => {
                let tick = match self.options.task_mode {
                    // Every input catches up with the ticker, which fires at whole seconds.
                    TaskMode::AtOnce => self.shared.now.truncate_to_second(),
                    TaskMode::OnCommand => self.shared.now,
                };
                self.queue.flush_backoff_q_completed(&self.shared.queue_env(), tick);
            }
            BackgroundTask::LeftoverFlush => {
                self.queue.flush_unschedulable_pods_leftover(&self.shared.queue_env());
            }
        }
    }

    /// Records the ready time of binding cycles that can resume.
    pub(super) fn record_ready_times(&mut self) {
        self.poll_pre_bind_plugins();
        let now = self.wait_clock_now();
        let waiting_pods = &self.shared.waiting_pods;
        let is_ready = |uid: &Uid| waiting_pods.get(uid).is_none_or(|waiting| waiting.signal.is_some());
        for binding in self.binding_cycles.iter_mut() {
            if binding.stage == BindingStage::WaitOnPermit
                && binding.ready_since.is_none()
                && is_ready(binding.cycle.queued.uid())
            {
                binding.ready_since = Some(now);
            }
        }
    }
}
