//! Filters the preemption candidates through the extenders.
//!
//! Follows `callExtenders` of `pkg/scheduler/framework/preemption/preemption.go`. Upstream keeps candidates
//! in a map; here they are sorted by node name.

use std::collections::BTreeMap;

use crate::config::Behavior;
use crate::framework::preemption::{Candidate, Victims};
use crate::framework::{Handle, Status};
use schedscope_api::Str;
use schedscope_api::go_quoted;
use schedscope_api::objects::Pod;

/// Returns whether a node on which the plugins need no victim is a candidate, because an extender may add some.
pub fn may_add_victims(handle: &Handle<'_>, pod: &Pod) -> bool {
    handle.framework.gates.has(Behavior::ExtendersAddVictims)
        && handle.extenders.iter().any(|it| it.supports_preemption() && it.is_interested(pod))
}

/// Calls each extender that supports preemption and is interested in the pod, passing it the result of the
/// previous one. Responses are used as is: they may contain different nodes or victims, in any order.
///
/// Returns `None` if a response is not yet available. The plugin runs again when it arrives.
///
/// # Errors
/// Returns an error if a non-ignorable extender fails or removes all victims of a node.
pub fn call_extenders(
    handle: &Handle<'_>,
    pod: &Pod,
    candidates: Vec<Candidate>,
) -> Option<Result<Vec<Candidate>, Status>> {
    if handle.extenders.is_empty() || candidates.is_empty() {
        return Some(Ok(candidates));
    }

    let by_node = candidates.into_iter().map(|candidate| (candidate.node_name, candidate.victims));
    let mut remaining: BTreeMap<Str, Victims> = by_node.collect();
    for (index, extender) in handle.extenders.iter().enumerate() {
        if !extender.supports_preemption() || !extender.is_interested(pod) {
            continue;
        }

        let response = handle.call_extender(extender.preempt_call(index, pod, &remaining))?;
        let mut returned = match extender.preempt_response(&response, handle.snapshot) {
            Ok(returned) => returned,
            Err(error) if extender.is_skipped_after(&error) => continue,
            Err(error) => return Some(Err(Status::error(error))),
        };

        let is_emptied = |node: &Str, victims: &Victims| {
            victims.pods.is_empty() && remaining.get(node).is_none_or(|sent| !sent.pods.is_empty())
        };
        if extender.ignorable {
            returned.retain(|node, victims| !is_emptied(node, victims));
        } else if let Some((node, _)) = returned.iter().find(|(node, victims)| is_emptied(node, victims)) {
            return Some(Err(Status::error(format!(
                "expected at least one victim pod on node {}",
                go_quoted(node)
            ))));
        }

        remaining = returned;
        if remaining.is_empty() {
            break;
        }
    }

    remaining.retain(|_, victims| !victims.pods.is_empty());
    Some(Ok(remaining.into_iter().map(|(node_name, victims)| Candidate { node_name, victims }).collect()))
}
