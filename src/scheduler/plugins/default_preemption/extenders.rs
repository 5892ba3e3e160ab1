//! Filters the preemption candidates through the extenders.
//!
//! Follows `callExtenders` of `pkg/scheduler/framework/preemption/preemption.go`. Upstream keeps candidates
//! in a map; here they are sorted by node name.

use std::collections::BTreeMap;

use crate::framework::preemption::{Candidate, Victims};
use crate::framework::{Handle, Status};
use schedscope_api::Str;
use schedscope_api::go_quoted;
use schedscope_api::objects::Pod;

/// Calls each extender that supports preemption and is interested in the pod, passing it the result of the
/// previous one. Responses are used as is: they may contain different nodes or victims, in any order.
///
/// Returns `None` if a response is not yet available. The plugin runs again when it arrives.
///
/// # Errors
/// Returns an error if a non-ignorable extender fails or returns a node without victims.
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
            Err(_) if extender.ignorable => continue,
            Err(error) => return Some(Err(Status::error(error))),
        };

        if extender.ignorable {
            returned.retain(|_, victims| !victims.pods.is_empty());
        } else if let Some((node, _)) = returned.iter().find(|(_, victims)| victims.pods.is_empty()) {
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

    Some(Ok(remaining.into_iter().map(|(node_name, victims)| Candidate { node_name, victims }).collect()))
}
