//! Remedies for DaemonSet pods, each of which can only run on its own node.

use std::collections::BTreeSet;

use schedscope_api::Str;
use schedscope_api::objects::{Node, NodeSelectorRequirement, PriorityClass};

use super::advice::Advice;
use super::context::{Context, is_per_node};
use super::labels;
use super::proposal::{Proposal, Remedies};
use crate::causes::{Cause, OutsideCause, is_virtual_node};
use crate::fix::change::{Change, Risk, TemplateEdit};

/// The labels that identify virtual nodes.
const VIRTUAL_NODE_LABELS: &[(&str, &str)] =
    &[("eks.amazonaws.com/compute-type", "fargate"), ("type", "virtual-kubelet")];

const CLASS_NAME: &str = "daemonset-priority";
/// The number of lowest priorities on a node that are tried, besides the highest.
const MAX_LOW_PRIORITIES: usize = 2;

/// Returns the node of a DaemonSet pod.
fn own_node<'a>(cx: &Context<'a>) -> Option<&'a Node> {
    if !cx.is_daemon() {
        return None;
    }

    let name = match cx.diagnosis.causes.intended_nodes.as_slice() {
        [name] if !cx.pod.is_assigned() => name,
        _ => &cx.pod.spec.node_name,
    };
    cx.node(name)
}

fn avoid(key: &str, value: &str) -> TemplateEdit {
    TemplateEdit::RestrictNodes(NodeSelectorRequirement {
        key: key.to_owned(),
        operator: String::from("NotIn"),
        values: vec![value.to_owned()],
    })
}

/// Keeps a DaemonSet off a kind of node that cannot run it. Returns whether no other remedy applies.
pub(super) fn avoid_unsuitable_node(cx: &Context<'_>, out: &mut Remedies) -> bool {
    let Some(node) = own_node(cx) else { return false };
    if is_virtual_node(node) {
        let label = VIRTUAL_NODE_LABELS.iter().find(|(key, value)| node.label(key) == Some(*value));
        if let Some((key, value)) = label {
            out.add(Proposal::edit(Risk::Low, avoid(key, value)));
        }
        out.advise(Advice::VirtualNode(node.name().clone()));
        return true;
    }

    let is_windows = |node: &Node| node.label(labels::OS) == Some("windows");
    let selects_os = cx.selected_keys().any(|key| key.ends_with("/os"));
    if is_windows(node) && !selects_os && !cx.nodes().all(is_windows) {
        // An image without a Windows variant cannot be pulled. Otherwise the input does not show what it supports.
        let is_evident = matches!(cx.diagnosis.cause(), Some(Cause::Outside(OutsideCause::Image { .. })));
        let risk = if is_evident { Risk::Low } else { Risk::Medium };
        out.add(Proposal::edit(risk, avoid(labels::OS, "windows")).with_notes([Advice::WindowsNodes]));
    }
    false
}

/// Keeps a DaemonSet off the instance type that is too small for it, if the cluster has others.
pub(super) fn avoid_instance_type(cx: &Context<'_>, out: &mut Remedies) {
    let Some(small) = own_node(cx).and_then(|node| node.label(labels::INSTANCE_TYPE)) else { return };
    if cx.nodes().any(|node| node.label(labels::INSTANCE_TYPE) != Some(small)) {
        let note = Advice::NodesWithoutDaemon(Some(Str::from(small)));
        out.add(Proposal::edit(Risk::High, avoid(labels::INSTANCE_TYPE, small)).with_notes([note]));
    }
}

/// Gives a DaemonSet a priority with which it preempts other pods of its node, the lowest priority first.
pub(super) fn raise_priority(cx: &Context<'_>, out: &mut Remedies) {
    let Some(node) = own_node(cx).and_then(|node| cx.node_info(node.name())) else { return };
    let others = node.pods().iter().filter(|info| !is_per_node(&info.pod));
    let priorities = others.map(|info| info.pod.priority().max(cx.pod.priority()));
    let priorities: BTreeSet<i32> =
        priorities.filter(|priority| *priority < PriorityClass::MAX_USER_DEFINED).collect();
    for priority in priorities.iter().take(MAX_LOW_PRIORITIES).chain(priorities.last()) {
        if let Some(proposal) = priority_above(cx, *priority) {
            out.add(proposal);
        }
    }
}

fn priority_above(cx: &Context<'_>, priority: i32) -> Option<Proposal> {
    let set = |name: &str| Change::Template(TemplateEdit::SetPriorityClass(name.into()));
    let classes = || cx.objects().priority_classes.values();
    let suitable = classes().filter(|class| {
        class.metadata.name.contains("daemon")
            && class.value > priority
            && class.preemption_policy.as_deref() != Some("Never")
    });

    let (changes, value) = match suitable.min_by_key(|class| class.value) {
        Some(class) => (vec![set(&class.metadata.name)], class.value),
        None if &*cx.pod.metadata.namespace == "kube-system" => {
            (vec![set("system-node-critical")], PriorityClass::NODE_CRITICAL)
        }
        None if classes().any(|class| &*class.metadata.name == CLASS_NAME) => return None,
        None => {
            let value = priority + 1;
            (vec![Change::CreatePriorityClass { name: CLASS_NAME.into(), value }, set(CLASS_NAME)], value)
        }
    };
    Some(Proposal::new(Risk::Low, changes).with_notes([Advice::Preempts(value)]))
}
