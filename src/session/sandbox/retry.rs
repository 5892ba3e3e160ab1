//! Applies an edited text on a new branch and retries the pod that it affects.

use std::collections::BTreeSet;

use schedscope_api::{NamespacedName, Uid};
use schedscope_debugger::{CannotStep, Debugger, Operation, OperationResult, StepOutcome, StepSize};
use schedscope_sandbox::edit::{Edit, EditOutcome, EditTarget};
use schedscope_scheduler::Scheduler;

use super::playback::Playback;
use super::rerun::{self, Reruns};
use super::verdict::Disruption;
use crate::editor::EditorCommand;
use crate::error::CommandError;
use crate::reply::{Reply, RetryResult};

/// Executes a command and responds to it. Returns the notice of a successful edit.
pub(super) fn execute(
    debugger: &mut Debugger,
    playback: &mut Playback,
    reruns: &Reruns,
    command: EditorCommand,
) -> Reply {
    match command {
        EditorCommand::Open(target, responder) => {
            responder.respond(debugger.target().to_sandbox().editable_manifest(&target).map_err(Into::into));
            Reply::Done
        }
        EditorCommand::Apply { target, text, selected, responder } => {
            let edit = Edit::Replace { target: target.clone(), text };
            let pods = &debugger.target().scheduler().objects().pods;
            let is_pending =
                selected.as_ref().and_then(|key| pods.get(key)).is_some_and(|pod| !pod.is_assigned());

            // A Pending pod is retried in the present, which keeps the cycles since its last one.
            let result = match reruns.pod_for(&edit, debugger) {
                Some(pod) if !is_pending => {
                    rerun::run(debugger, playback, pod.clone(), edit).map(|reply| (reply, Some(pod)))
                }
                _ => apply(debugger, &target, edit, selected),
            };
            let (reply, response) = match result {
                Ok((reply, pod)) => (reply, Ok(pod)),
                Err(error) => (Reply::Done, Err(error)),
            };
            responder.respond(response);
            reply
        }
    }
}

fn apply(
    debugger: &mut Debugger,
    target: &EditTarget,
    edit: Edit,
    selected: Option<NamespacedName>,
) -> Result<(Reply, Option<NamespacedName>), CommandError> {
    let mut dry_run = debugger.target().to_sandbox();
    let candidates = Candidates::new(dry_run.scheduler(), target, selected);
    let mut outcome = dry_run.edit(&edit)?;
    if outcome == EditOutcome::Unchanged {
        return Ok((Reply::Edited { outcome, new_branch: None }, None));
    }

    let disruption = Disruption::of(&edit, debugger);
    debugger.clear_stop();
    debugger.begin_branch();
    if let OperationResult::Edited(result) = debugger.change(&Operation::Edit(edit)) {
        outcome = result?;
    }

    let pod = candidates.affected_pod(debugger.target().scheduler());
    let retried = pod.clone().map(|pod| {
        let result = retry(debugger, &pod);
        (pod, result)
    });
    debugger.extend_change(None);

    let mut reply = Reply::EditedOnBranch { outcome, branch: debugger.position().branch, retried };
    if let Some(disruption) = disruption {
        reply = disruption.judge(debugger, reply);
    }
    Ok((reply, pod))
}

fn retry(debugger: &mut Debugger, key: &NamespacedName) -> RetryResult {
    // A cycle in progress uses the pod and the nodes as they were before the edit.
    if debugger.target().scheduler().is_in_cycle() {
        debugger.apply(Operation::StepCycle);
    }

    let n_overtaken = n_queued_before(debugger.target().scheduler(), key);
    match debugger.step_pod(key, StepSize::Cycle) {
        Ok(StepOutcome::Stopped) => return RetryResult::AtBreakpoint,
        Ok(StepOutcome::Idle | StepOutcome::Moved) | Err(CannotStep::Scheduled { .. }) => {}
        Err(error) => return RetryResult::NotAttempted(error),
    }

    let scheduler = debugger.target().scheduler();
    let Some(pod) = scheduler.objects().pods.get(key) else {
        return RetryResult::NotAttempted(CannotStep::NotFound(key.clone()));
    };
    if pod.is_assigned() {
        RetryResult::Bound { node: pod.spec.node_name.clone(), n_overtaken }
    } else if let Some(assumed) = scheduler.assumed_pod(pod) {
        RetryResult::Assumed { node: assumed.spec.node_name.clone(), n_overtaken }
    } else if pod.status.nominated_node_name.is_empty() {
        RetryResult::Pending
    } else {
        RetryResult::Nominated(pod.status.nominated_node_name.clone())
    }
}

/// Returns the number of pods in activeQ that precede a queued pod: all of them if it is in another queue.
fn n_queued_before(scheduler: &Scheduler, key: &NamespacedName) -> usize {
    if !scheduler.objects().pods.get(key).is_some_and(|pod| scheduler.is_queued(pod.uid())) {
        return 0;
    }
    scheduler.view().active_q.iter().take_while(|row| row.pod.key() != *key).count()
}

/// The state before an edit from which the affected pod is determined.
struct Candidates {
    edited: Option<NamespacedName>,
    /// The selected pod and the pod of the latest cycle.
    preferred: Vec<NamespacedName>,
    pending: BTreeSet<Uid>,
    unschedulable: BTreeSet<NamespacedName>,
}

impl Candidates {
    fn new(scheduler: &Scheduler, target: &EditTarget, selected: Option<NamespacedName>) -> Self {
        let pending = scheduler.objects().pods.values().filter(|pod| !pod.is_assigned());
        Self {
            edited: if let EditTarget::Pod(key) = target { Some(key.clone()) } else { None },
            preferred: selected.into_iter().chain(scheduler.newest_trace().map(|it| it.pod_key())).collect(),
            pending: pending.map(|pod| pod.uid().clone()).collect(),
            unschedulable: unschedulable_pods(scheduler),
        }
    }

    /// Returns the first of these that is Pending after the edit: the edited pod, a new pod, a requeued pod, and a
    /// preferred pod.
    fn affected_pod(&self, scheduler: &Scheduler) -> Option<NamespacedName> {
        let pods = &scheduler.objects().pods;
        let created = pods.iter().filter(|(_, pod)| !self.pending.contains(pod.uid())).map(|(key, _)| key);
        let unschedulable = unschedulable_pods(scheduler);
        let requeued: BTreeSet<&NamespacedName> = self.unschedulable.difference(&unschedulable).collect();
        let preferred_requeued = self.preferred.iter().filter(|key| requeued.contains(key));
        let mut candidates = self
            .edited
            .iter()
            .chain(created)
            .chain(preferred_requeued)
            .chain(requeued.iter().copied())
            .chain(&self.preferred);
        candidates.find(|key| pods.get(*key).is_some_and(|pod| !pod.is_assigned())).cloned()
    }
}

fn unschedulable_pods(scheduler: &Scheduler) -> BTreeSet<NamespacedName> {
    scheduler.view().unschedulable_pods.iter().map(|row| row.pod.key()).collect()
}
