//! Stands in for the kubelet of a node that a client of the served API has written.

use schedscope_api::Str;
use schedscope_api::node_registration::{CompletedNodes, follow_capacity};
use schedscope_api::objects::Node;

use super::context::ControllerContext;
use super::event_log::EventMessage;

/// Updates the node with this name after a write. `old` is the node before it, or `None` if the write has created it.
pub(crate) fn report(cx: &mut ControllerContext<'_>, name: &Str, old: Option<&Node>) {
    let Some(written) = cx.api.objects().node(name).cloned() else { return };

    let mut node = Node::clone(&written);
    if let Some(old) = old {
        follow_capacity(&mut node, old);
    } else {
        let completed = CompletedNodes::complete_created(&mut node);
        if !completed.is_empty() {
            cx.log_node_event("kubelet", name, EventMessage::normal("Registered", completed.to_string()));
        }
    }

    if node != *written {
        cx.api.write(node.into());
    }
}
