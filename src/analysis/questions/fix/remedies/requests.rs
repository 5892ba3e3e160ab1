//! Proposes a lower request for the container that requests the most.

use schedscope_api::objects::{Container, Pod, PodReadiness};
use schedscope_api::quantity::Format;
use schedscope_api::{Quantity, Str};
use schedscope_scheduler::framework::resource::names::{CPU, EPHEMERAL_STORAGE, MEMORY};

use super::advice::Advice;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use super::{capacity, sidecars};
use crate::causes::{Requester, RequesterKind};
use crate::fix::change::{Risk, TemplateEdit};
use crate::wording::amount_of;

const MI: i64 = 1 << 20;

/// Proposes the request that was meant, such as `500m` for `500`. That is a guess, so one that has worked comes first.
pub(super) fn correct_unit(
    cx: &Context<'_>,
    resource: &Str,
    requester: &Requester,
    meant: Quantity,
    out: &mut Remedies,
) {
    let working = working_request(cx, resource, &requester.name);
    out.add(Proposal::edit(Risk::Low, set_request(cx, resource, requester, working.unwrap_or(meant))));
}

/// Returns what a container requests in a ready pod of the same workload, if that is less than in the Pending pod.
pub(super) fn working_request(cx: &Context<'_>, resource: &Str, container: &Str) -> Option<Quantity> {
    let request = |pod: &Pod| {
        let mut containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        containers.find(|it| it.name == *container)?.resources.requests.get(resource).copied()
    };

    let siblings = cx.cluster.pods_of(&cx.cluster.replica_owner(cx.pod));
    let ready = siblings.iter().filter(|it| it.readiness() == PodReadiness::Ready);
    ready.filter_map(|it| request(it)).filter(|amount| Some(*amount) < request(cx.pod)).max()
}

/// Proposes the highest round requests with which the pods fit on `nodes`.
pub(super) fn lower(
    cx: &Context<'_>,
    resource: &Str,
    requester: &Requester,
    nodes: &[Str],
    out: &mut Remedies,
) {
    if requester.kind == RequesterKind::Overhead {
        return out.advise(Advice::Overhead(resource.clone()));
    }

    let is_container = requester.kind != RequesterKind::Pod;
    if requester.kind == RequesterKind::Injected || is_container && sidecars::is_injected(cx, &requester.name)
    {
        return out.advise(Advice::Injected {
            container: requester.name.clone(),
            resource: resource.clone(),
            annotation: sidecars::annotation(cx, &requester.name, resource),
        });
    }

    let rest = amount_of(&cx.pod_info.resources.requests, resource).saturating_sub(requester.amount).max(0);
    let working = working_request(cx, resource, &requester.name);
    for total in fitting_totals(cx, resource, nodes) {
        let amount = round_down(resource, total.saturating_sub(rest));
        if amount <= 0 || amount >= requester.amount {
            continue;
        }

        let is_device = !matches!(&**resource, CPU | MEMORY | EPHEMERAL_STORAGE);
        let is_untried = working.is_some_and(|it| quantity(resource, amount) < it);
        let risk =
            if is_device || is_untried || amount < requester.amount / 2 { Risk::High } else { Risk::Medium };
        let edit = set_request(cx, resource, requester, quantity(resource, amount));

        let from_limit = requester.is_from_limit.then(|| Advice::RequestFromLimit(resource.clone()));
        let memory_note = if limit_equals_request(cx, requester, resource) {
            Advice::LowerMemoryLimit
        } else {
            Advice::LowerMemoryRequest
        };
        let notes = from_limit.into_iter().chain((**resource == *MEMORY).then_some(memory_note));
        out.add(Proposal::edit(risk, edit).with_notes(notes));
    }
}

/// Returns pod requests to try, highest first. Which one works depends on the order in which pods are replaced.
fn fitting_totals(cx: &Context<'_>, resource: &str, nodes: &[Str]) -> [i64; 3] {
    let mut free_now = Vec::new();
    let mut free_after = Vec::new();
    let mut n_running = 0;
    for node in nodes.iter().filter_map(|name| cx.node_info(name)) {
        let free = capacity::free(node, resource);
        let mut released = 0_i64;
        for sibling in node.pods().iter().filter(|info| cx.is_sibling(&info.pod)) {
            released = released.saturating_add(amount_of(&sibling.resources.requests, resource));
            n_running += 1;
        }
        free_now.push(free);
        free_after.push(free.saturating_add(released));
    }

    // The other Pending pods of a DaemonSet are for other nodes.
    let n_pending = if cx.is_daemon() { 1 } else { cx.n_pending };
    let after_rollout = largest_share(&free_after, n_running + n_pending);
    let first_fits_now = after_rollout.min(largest_share(&free_now, 1));
    [after_rollout, first_fits_now, largest_share(&free_now, n_pending)]
}

/// Returns the largest amount that fits `count` times into the free amounts of some nodes.
fn largest_share(free: &[i64], count: usize) -> i64 {
    let count = i64::try_from(count).unwrap_or(i64::MAX);
    let mut low = 0;
    let mut high = free.iter().copied().max().unwrap_or(0);
    while low < high {
        let middle = high - (high - low) / 2;
        if free.iter().fold(0_i64, |n, free| n.saturating_add(free / middle)) >= count {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    low
}

/// Rounds down to a quantity that is usual in manifests.
fn round_down(resource: &str, amount: i64) -> i64 {
    let steps: &[(i64, i64)] = match resource {
        CPU => &[(4000, 1000), (1000, 500), (100, 50), (0, 10)],
        MEMORY | EPHEMERAL_STORAGE => {
            &[(4096 * MI, 1024 * MI), (1024 * MI, 512 * MI), (256 * MI, 128 * MI), (0, 32 * MI)]
        }
        _ => &[],
    };
    let step = steps.iter().find(|(from, _)| amount >= *from).map_or(1, |(_, step)| *step);
    amount - amount % step
}

fn quantity(resource: &str, amount: i64) -> Quantity {
    match resource {
        CPU => Quantity::from_milli(amount),
        MEMORY | EPHEMERAL_STORAGE => Quantity::from_value(amount).with_format(Format::BinarySi),
        _ => Quantity::from_value(amount),
    }
}

fn container<'a>(cx: &'a Context<'_>, requester: &Requester) -> Option<&'a Container> {
    cx.pod.spec.containers.iter().chain(&cx.pod.spec.init_containers).find(|it| it.name == requester.name)
}

fn limit_equals_request(cx: &Context<'_>, requester: &Requester, resource: &Str) -> bool {
    let resources = container(cx, requester).map(|it| &*it.resources).or(cx.pod.spec.resources.as_ref());
    resources.is_some_and(|it| {
        it.limits.get(resource).is_some_and(|limit| it.requests.get(resource) == Some(limit))
    })
}

fn set_request(cx: &Context<'_>, resource: &Str, requester: &Requester, to: Quantity) -> TemplateEdit {
    let as_written = container(cx, requester).and_then(|it| it.resources.requests.get(resource)).copied();
    TemplateEdit::SetRequest {
        container: (requester.kind != RequesterKind::Pod).then(|| requester.name.clone()),
        resource: resource.clone(),
        from: as_written.unwrap_or_else(|| quantity(resource, requester.amount)),
        to,
    }
}
