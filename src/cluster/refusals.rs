//! What remains of the plans that an operator has refused: [holds](crate::holds) on their pods, and
//! [protections](crate::protections) of their victims.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plan::Plan;
use schedscope_scheduler::{Scheduler, protection};

use crate::confirmation::Refusal;
use crate::holds::{self, Holds};
use crate::protections::{self, ProtectedPod, Protections};

/// The holds and the protections of a session. The methods return the commands that the scheduler must execute.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    holds: Holds,
    protections: Protections,
}

impl Refusals {
    pub fn protected_pods(&self, scheduler: &Scheduler) -> Vec<ProtectedPod> {
        self.protections.list(scheduler)
    }

    /// Refuses a plan. `who` says who has done so, such as `ann declined`.
    pub fn start(
        &mut self,
        scheduler: &Scheduler,
        plan: &Plan,
        refusal: &Refusal,
        who: &str,
        now: Time,
    ) -> Vec<Command> {
        let mut victims: Vec<_> = plan.victims().collect();
        if let Refusal::Spare(spared) = refusal {
            victims.retain(|(pod, _)| *pod == spared);
        }

        let message = holds::message(who, victims.iter().map(|(pod, _)| *pod));
        self.holds.record_refusal(scheduler, plan, &message);

        let mut commands: Vec<Command> =
            victims.iter().map(|(_, uid)| protections::command(uid, &message)).collect();
        if refusal.holds_pods_of(plan) {
            commands.extend(self.holds.start(scheduler, plan, &message, now));
        }
        self.record(commands, now)
    }

    /// Ends the hold or the protection of a pod, and the protections that keep it from preempting.
    pub fn release(&mut self, scheduler: &Scheduler, key: &NamespacedName, now: Time) -> Vec<Command> {
        let queued = scheduler.objects().pods.get(key).filter(|pod| scheduler.is_queued(pod.uid()));
        let mut victims =
            queued.map(|pod| protection::victims_in_the_way(scheduler, pod)).unwrap_or_default();
        victims.push(key.clone());

        let commands = self.holds.release(scheduler, key, &victims);
        self.record(commands, now)
    }

    /// Sets the pods that the API server reports as held, which the watch may not have delivered.
    pub fn inherit(&mut self, held: Vec<Arc<Pod>>) {
        self.holds.inherit(held);
    }

    /// Continues the refusals of earlier leaders and of this scheduler, which forgets its own when it is armed.
    pub fn take_over(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        let mut commands = self.protections.take_over(scheduler);
        commands.extend(self.holds.take_over(scheduler, now));
        self.record(commands, now)
    }

    /// Follows conditions that were written outside this session. The scheduler must receive `event` before the commands.
    pub fn follow(&mut self, scheduler: &Scheduler, event: &Input, now: Time) -> Vec<Command> {
        let protection = self.protections.follow(scheduler, event);
        let holds = self.holds.follow(scheduler, event, now);

        let mut commands = self.record(holds, now);
        commands.extend(protection);
        commands
    }

    /// Repeats what the pods' conditions do not report.
    pub fn unreported(&self, scheduler: &Scheduler) -> Vec<Command> {
        let mut commands = self.protections.unreported(scheduler);
        commands.extend(holds::unreported(scheduler));
        commands
    }

    /// Like [`Self::unreported`], if that is due.
    pub fn retry(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        let mut commands = self.protections.retry(scheduler, now);
        commands.extend(self.holds.retry(scheduler, now));
        commands
    }

    fn record(&mut self, commands: Vec<Command>, now: Time) -> Vec<Command> {
        commands.iter().for_each(|command| self.protections.record(command, now));
        commands
    }
}
