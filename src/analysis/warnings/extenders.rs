//! Checks that a pod which passes the Filter plugins also passes the extenders, if they may be called.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::CycleOutcome;

use crate::analysis::scratch_copy;
use crate::cluster::ClusterState;

/// Runs the cycle of a Pending pod on a copy. Returns the scheduler's message if the extenders leave it no node.
pub(super) fn rejection(sandbox: &Sandbox, pod: &Arc<Pod>) -> Option<String> {
    if pod.is_assigned() || !ClusterState::of(sandbox).calls_extenders() {
        return None;
    }

    let mut copy = scratch_copy(sandbox);
    let finish_cycle = |copy: &mut Sandbox| while copy.scheduler().is_in_cycle() && copy.step_phase() {};
    finish_cycle(&mut copy);

    copy.scheduler_mut().set_tracing(true);
    copy.input(Input::Command(Command::Activate(vec![Arc::clone(pod)])));
    copy.input(Input::Command(Command::Pop(pod.uid().clone())));
    finish_cycle(&mut copy);

    // An extender is called only if a node has passed the plugins.
    let trace = copy.scheduler().newest_trace().filter(|trace| trace.uid() == pod.uid())?;
    if trace.filter.as_ref()?.extenders.is_empty() || trace.selection.is_some() {
        return None;
    }
    match &trace.outcome {
        CycleOutcome::Unschedulable { message, nominated_node: None }
        | CycleOutcome::Error { message, .. } => Some(message.clone()),
        _ => None,
    }
}
