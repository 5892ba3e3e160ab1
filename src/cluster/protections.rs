//! The commands that start, continue and end the [protections](schedscope_scheduler::protection) of a live scheduler.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Object, Str, Time, Uid};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::{Scheduler, protection};

use crate::holds::RETRY_INTERVAL;

/// A pod that this scheduler protects, or whose condition reports a protection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProtectedPod {
    /// The pod.
    pub pod: NamespacedName,
    /// Who has refused what.
    pub message: Str,
    /// Whether this scheduler protects it, or did so when it was last armed.
    pub is_own: bool,
    /// Whether its condition reports that, so that the next leader continues it.
    pub is_reported: bool,
}

/// Keeps the scheduler's protections and the pods' conditions consistent. The methods return the commands to execute.
#[derive(Debug, Default)]
pub(crate) struct Protections {
    /// The pods whose condition reports a protection, with its message.
    reported: BTreeMap<Uid, (NamespacedName, Str)>,
    /// The pods that the operator has released, until the watch shows that.
    released: BTreeSet<Uid>,
    /// When the conditions are next checked.
    next_check: Time,
}

impl Protections {
    /// Returns all protected pods, sorted by name.
    pub fn list(&self, scheduler: &Scheduler) -> Vec<ProtectedPod> {
        let own = protection::protected_pods(scheduler).map(|(pod, message)| ProtectedPod {
            pod: pod.key(),
            message: message.clone(),
            is_own: true,
            is_reported: self.reported.contains_key(pod.uid()),
        });
        let others = self.reported.iter().filter(|(uid, _)| self.is_unknown(scheduler, uid));
        let others = others.map(|(_, (pod, message))| ProtectedPod {
            pod: pod.clone(),
            message: message.clone(),
            is_own: false,
            is_reported: true,
        });

        let mut pods: Vec<ProtectedPod> = own.chain(others).collect();
        pods.sort_by(|a, b| a.pod.cmp(&b.pod));
        pods
    }

    /// Notes a command with which this session changes a protection.
    pub fn record(&mut self, command: &Command, now: Time) {
        match command {
            Command::Unprotect(uid) => _ = self.released.insert(uid.clone()),
            Command::Protect { .. } => {}
            _ => return,
        }
        self.next_check = now + RETRY_INTERVAL;
    }

    /// Continues the protections of earlier leaders and of this scheduler, which forgets its own when it is armed.
    pub fn take_over(&mut self, scheduler: &Scheduler) -> Vec<Command> {
        self.released.clear();

        let reported = self.reported.iter().map(|(uid, (_, message))| command(uid, message));
        reported.chain(self.unreported(scheduler)).collect()
    }

    /// Writes the conditions again that the watch does not show, if that is due.
    pub fn retry(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        if now < self.next_check {
            return Vec::new();
        }

        self.next_check = now + RETRY_INTERVAL;
        self.released
            .retain(|uid| self.reported.contains_key(uid) && !protection::is_protected(scheduler, uid));
        self.unreported(scheduler)
    }

    /// Repeats the protections and the releases that the pods' conditions do not report.
    pub fn unreported(&self, scheduler: &Scheduler) -> Vec<Command> {
        let missing =
            protection::protected_pods(scheduler).filter(|(pod, _)| !self.reported.contains_key(pod.uid()));
        let outdated = self.released.iter().filter(|uid| !protection::is_protected(scheduler, uid));

        let protections = missing.map(|(pod, message)| command(pod.uid(), message));
        protections.chain(outdated.cloned().map(Command::Unprotect)).collect()
    }

    /// Follows a condition that was written outside this session. The scheduler must receive `event` before the command.
    pub fn follow(&mut self, scheduler: &Scheduler, event: &Input) -> Option<Command> {
        match event {
            Input::Added(Object::Pod(new)) => self.follow_pod(scheduler, new),
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } => {
                if old.uid() != new.uid() {
                    self.forget(old.uid());
                }
                self.follow_pod(scheduler, new)
            }
            Input::Deleted(Object::Pod(old)) => {
                self.forget(old.uid());
                None
            }
            _ => None,
        }
    }

    fn follow_pod(&mut self, scheduler: &Scheduler, pod: &Pod) -> Option<Command> {
        let uid = pod.uid();
        if pod.is_terminal() {
            self.forget(uid);
            return None;
        }
        let Some(message) = protection::reported(pod) else { return self.follow_release(scheduler, uid) };

        self.reported.insert(uid.clone(), (pod.key(), message.into()));

        // kube-scheduler ignores the condition, so predictions do too.
        let is_operating = !scheduler.observed_periods().is_observing();
        (is_operating && self.is_unknown(scheduler, uid)).then(|| command(uid, message))
    }

    /// Handles a pod whose condition reports no protection.
    fn follow_release(&mut self, scheduler: &Scheduler, uid: &Uid) -> Option<Command> {
        self.reported.remove(uid)?;

        // The event of an own release can arrive after the pod was protected again.
        let is_own_release = self.released.remove(uid);
        if is_own_release || !protection::is_protected(scheduler, uid) {
            return None;
        }
        Some(Command::Unprotect(uid.clone()))
    }

    fn is_unknown(&self, scheduler: &Scheduler, uid: &Uid) -> bool {
        !protection::is_protected(scheduler, uid) && !self.released.contains(uid)
    }

    fn forget(&mut self, uid: &Uid) {
        self.reported.remove(uid);
        self.released.remove(uid);
    }
}

pub(crate) fn command(uid: &Uid, message: &str) -> Command {
    Command::Protect { uid: uid.clone(), message: message.to_owned() }
}
