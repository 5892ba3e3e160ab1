//! Edits of the scheduler itself: its plugin weights and the pods that it holds.
//!
//! Each function validates an edit and returns the core inputs that implement it, which are recorded and
//! replayed like any other input.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::{NamespacedName, Str, Uid};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::{Scheduler, node_choice};

use super::outcome::{EditError, EditOutcome, MAX_WEIGHT};

/// The inputs that implement an edit, and its outcome once the scheduler has handled them.
pub type PlannedEdit = Result<(Vec<Input>, EditOutcome), EditError>;

/// Allows a pod that is waiting at Permit, on behalf of every pending plugin (`waitingPod.Allow`).
///
/// # Errors
/// Returns an error if the pod is not waiting.
pub fn allow(scheduler: &Scheduler, pod: &NamespacedName) -> PlannedEdit {
    let (uid, plugins) = waiting_pod(scheduler, pod)?;
    let allow = |plugin| Input::Command(Command::AllowWaitingPod { uid: uid.clone(), plugin });
    Ok((plugins.iter().cloned().map(allow).collect(), EditOutcome::Allowed(pod.clone(), plugins)))
}

/// Rejects a pod that is waiting at Permit, on behalf of the first pending plugin (`waitingPod.Reject`).
///
/// # Errors
/// Returns an error if the pod is not waiting.
pub fn reject(scheduler: &Scheduler, pod: &NamespacedName) -> PlannedEdit {
    let (uid, plugins) = waiting_pod(scheduler, pod)?;
    let plugin = plugins.into_iter().next().unwrap_or_default();
    let outcome = EditOutcome::Rejected(pod.clone(), plugin.clone());
    let message = "rejected by hand".to_owned();
    Ok((vec![Input::Command(Command::RejectWaitingPod { uid, plugin, message })], outcome))
}

/// Selects the node of a pod whose cycle is paused.
///
/// # Errors
/// Returns an error if the cycle is not between Filter and Permit, or the node is not feasible.
pub fn select_node(scheduler: &Scheduler, pod: &NamespacedName, node: &Str) -> PlannedEdit {
    let command = node_choice::command(scheduler, pod, node)?;
    Ok((vec![Input::Command(command)], EditOutcome::NodeSelected(pod.clone(), node.clone())))
}

/// Returns the UID of a waiting pod and the plugins that have not allowed it yet.
fn waiting_pod(scheduler: &Scheduler, key: &NamespacedName) -> Result<(Uid, Vec<String>), EditError> {
    let mut pods = scheduler.waiting_pods().iter();
    let waiting = pods.find(|waiting| waiting.signal.is_none() && waiting.pod_info.pod.key() == *key);
    let waiting = waiting.ok_or_else(|| EditError::NotWaiting(key.clone()))?;
    Ok((waiting.pod_info.uid().clone(), waiting.pending_plugins.keys().map(ToString::to_string).collect()))
}

/// Moves a pending pod to activeQ, like a plugin's `Activate`.
pub(super) fn activate(scheduler: &Scheduler, key: &NamespacedName) -> PlannedEdit {
    let pod = scheduler.objects().pods.get(key).filter(|pod| !pod.is_assigned());
    let pod = pod.ok_or_else(|| EditError::NotQueued(key.clone()))?;
    Ok((vec![Input::Command(Command::Activate(vec![Arc::clone(pod)]))], EditOutcome::Activated(key.clone())))
}

/// Sets the weight of a Score plugin in every profile that enables it.
pub(super) fn set_weight(scheduler: &Scheduler, plugin: &Str, weight: i64) -> PlannedEdit {
    if !(0..=MAX_WEIGHT).contains(&weight) {
        return Err(EditError::InvalidWeight(weight));
    }
    let old = scheduler.weights().filter(|score| *score.plugin == **plugin);
    let old: Vec<i64> = old.map(|score| score.weight).collect();
    let Some(first) = old.first() else {
        let names: BTreeSet<&'static str> = scheduler.weights().map(|score| score.plugin).collect();
        return Err(EditError::NotScorePlugin(plugin.clone(), names.into_iter().collect()));
    };
    if old.iter().all(|old| *old == weight) {
        return Ok((Vec::new(), EditOutcome::WeightUnchanged(plugin.clone(), weight)));
    }
    Ok((vec![weight_input(plugin, weight)], EditOutcome::WeightChanged(plugin.clone(), *first, weight)))
}

fn weight_input(plugin: &str, weight: i64) -> Input {
    Input::Command(Command::SetWeight { plugin: plugin.to_owned(), weight })
}
