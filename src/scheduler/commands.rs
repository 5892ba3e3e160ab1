//! Executes the commands of the user or the driver.

use super::Scheduler;
use super::abort::abort;
use super::hold;
use super::input::Command;
use super::node_choice;
use super::protection;
use super::reconfigure;

impl Scheduler {
    pub(super) fn command(&mut self, command: Command) {
        if command.is_step() {
            self.mark_step_start();
        }

        // A group cycle starts by popping all members, and may wait for the API calls of each. A prior binding is saved
        // only as part of its command.
        let has_groups = self.options.is_grouping && !self.shared.pod_groups.is_empty();
        let needs_origin = has_groups || matches!(command, Command::Reevaluate(_));
        if command.is_step() && needs_origin && !self.is_in_cycle() {
            self.keep_cycle_origin(command.clone());
        }

        match command {
            // A cycle that is blocked on an external result resumes when the result arrives.
            Command::ScheduleOne | Command::NextPhase
                if !self.external_calls.is_empty() || self.suspended.is_some() =>
            {
                self.runs_automatically &= command == Command::ScheduleOne;
            }
            // So does a group cycle that is blocked on the API calls for a member.
            Command::ScheduleOne | Command::NextPhase if self.is_group_blocked() => {
                self.runs_automatically |= command == Command::ScheduleOne;
            }
            Command::ScheduleOne => self.schedule_one(),
            Command::NextPhase => {
                // A blocked binding cycle must not prevent the user from stepping.
                if self.is_in_cycle() || !self.step_binding_cycle() {
                    self.binding_cycles.release_stepped();
                    self.next_phase(true);
                }
            }
            Command::Pop(uid) => self.begin_cycle_of(&uid),
            Command::Reevaluate(_) if self.is_in_cycle() => {}
            Command::Reevaluate(binding) => {
                // A hint from the last ranking would skip the other nodes.
                self.batches.clear();
                self.prior_binding = Some(binding.clone());
                self.begin_cycle_of(&binding.uid);
            }
            Command::SelectNode { uid, node } => {
                if let Err(refusal) = node_choice::select(self, &uid, &node) {
                    self.record_internal_error(&refusal.to_string());
                }
            }
            Command::Abort { message } => abort(self, &message),
            Command::Hold { uid, message } => hold::hold(self, &uid, &message),
            Command::Release(uid) => hold::release(self, &uid),
            Command::Protect { uid, message } => protection::protect(self, &uid, &message),
            Command::Unprotect(uid) => protection::unprotect(self, &uid),
            Command::ResumeTask(task) => self.resume_task(&task),
            Command::Activate(pods) => self.queue.activate(&self.shared.queue_env(), &pods),
            Command::SetWeight { plugin, weight } => self.set_weight(&plugin, weight),
            Command::Configure { configuration } => self.configure(&configuration),
            Command::Observe => self.observed_periods.set_observing(true, self.shared.now, self.counts),
            Command::Operate => reconfigure::operate(self),
            Command::AllowWaitingPod { uid, plugin } => self.allow_waiting_pod(&uid, &plugin),
            Command::RejectWaitingPod { uid, plugin, message } => {
                self.shared.waiting_pods.reject(&uid, &plugin, &message);
            }
        }
    }

    /// Finishes the current cycle, including a binding cycle that is being stepped, or runs a new one.
    fn schedule_one(&mut self) {
        let had_stepped = self.has_stepped_binding_cycle();
        self.binding_cycles.release_stepped();
        if !self.is_in_cycle() && (had_stepped || !self.next_phase(false)) {
            return;
        }
        if let Some(cycle) = &mut self.cycle {
            cycle.is_stepped = false;
        }
        if let Some(group) = &mut self.group {
            group.is_stepped = false;
        }
        self.drive();
    }
}
