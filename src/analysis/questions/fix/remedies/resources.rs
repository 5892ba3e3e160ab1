//! Remedies for resources that nodes lack or have too little of.

use schedscope_api::{Quantity, Str};
use schedscope_scheduler::framework::resource::names::HUGEPAGES_PREFIX;

use super::advice::Advice;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use super::{capacity, daemon_sets, evictions, requests};
use crate::causes::{self, Oversize, Shortage};
use crate::evidence::has_sign_of_device;
use crate::fix::change::{Risk, TemplateEdit};

/// Requests `similar` in place of a resource that no node has. `zero_on` are the nodes that list it with 0.
pub(super) fn rename(cx: &Context<'_>, resource: &Str, similar: &Str, zero_on: &[Str], out: &mut Remedies) {
    // A node that lists both has had its devices renamed. One that lists only the 0 has lost them.
    let mut former = zero_on.iter().filter_map(|name| cx.node(name));
    let is_renamed = former.any(|node| node.status.allocatable.get(similar).is_some_and(|it| !it.is_zero()));
    if resource.starts_with(HUGEPAGES_PREFIX) || !(zero_on.is_empty() || is_renamed) {
        return;
    }
    let edit = TemplateEdit::RenameResource { from: resource.clone(), to: similar.clone() };
    out.add(match causes::nearest(resource, [&**similar]) {
        Some(_) => Proposal::edit(Risk::Low, edit),
        None => Proposal::edit(Risk::Medium, edit).with_notes([Advice::SimilarName(similar.clone())]),
    });
}

/// Drops the request for a device of which the cluster shows no sign, such as one from the defaults of a chart.
pub(super) fn remove(cx: &Context<'_>, resource: &Str, out: &mut Remedies) {
    if resource.contains('/') && !has_sign_of_device(cx.cluster, resource) {
        out.add(Proposal::edit(Risk::High, TemplateEdit::RemoveResource(resource.clone())));
    }
}

pub(super) fn too_large(cx: &Context<'_>, oversize: &Oversize, out: &mut Remedies) {
    let Oversize { resource, requester, .. } = oversize;
    requests::lower(cx, resource, requester, &oversize.nodes.names, out);
    if let Some(meant) = oversize.probably_meant.as_ref().and_then(|text| text.parse::<Quantity>().ok()) {
        requests::correct_unit(cx, resource, requester, meant, out);
    } else if cx.is_daemon() {
        daemon_sets::avoid_instance_type(cx, out);
    } else {
        out.advise(Advice::LargerNode {
            resource: resource.clone(),
            requested: oversize.requested,
            daemon_overhead: oversize.daemon_overhead,
        });
    }
}

pub(super) fn shortage(cx: &Context<'_>, shortage: &Shortage, out: &mut Remedies) {
    free_capacity(cx, &shortage.nodes.names, out);
    requests::lower(cx, &shortage.resource, &shortage.requester, &shortage.nodes.names, out);
}

pub(super) fn free_capacity(cx: &Context<'_>, nodes: &[Str], out: &mut Remedies) {
    if cx.is_daemon() {
        daemon_sets::raise_priority(cx, out);
    } else {
        capacity::add_nodes(cx, nodes, out);
    }
    evictions::defragment(cx, nodes, out);
}
