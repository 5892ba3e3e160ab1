//! The causes that concern resource requests: not advertised, too large, fragmented or full.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::objects::{Container, Pod, ResourceList};
use schedscope_api::{Quantity, Str};
use schedscope_scheduler::framework::Demand;
use schedscope_scheduler::framework::resource::names::{CPU, MEMORY};

use super::assessment::{Assessment, Candidate, Nodes};
use super::cause::{Cause, NodeSet, Oversize, Requester, RequesterKind, Shortage};
use super::holders::holders;
use super::labels::nearest;
use super::obstacle::daemon_overhead;
use crate::wording::amount_of;

/// Containers that admission webhooks inject. They identify a sidecar if the input lacks the pod's template.
const INJECTED: [&str; 8] = [
    "istio-proxy",
    "istio-init",
    "linkerd-proxy",
    "linkerd-init",
    "vault-agent",
    "vault-agent-init",
    "daprd",
    "kuma-sidecar",
];

/// Describes an extended resource that none of `nodes` advertises.
pub(super) fn not_advertised(assessment: &Assessment<'_>, resource: &Str, nodes: &Nodes<'_>) -> Cause {
    let advertised = assessment.nodes.iter().flat_map(|node| &node.info.allocatable().scalar_resources);
    let advertised: BTreeSet<&str> = advertised.filter(|(_, n)| **n > 0).map(|(name, _)| &**name).collect();
    let is_elsewhere = advertised.contains(&**resource);
    let is_listed = |node: &&&Candidate<'_>| {
        node.node.status.allocatable.contains_key(resource)
            || node.node.status.capacity.contains_key(resource)
    };

    // A device plugin renames its resource when devices are shared or partitioned, as in `nvidia.com/gpu.shared`.
    let of_vendor = || {
        let own = device_family(resource)?;
        advertised.iter().copied().find(|name| device_family(name) == Some(own))
    };
    let similar =
        if is_elsewhere { None } else { nearest(resource, advertised.iter().copied()).or_else(of_vendor) };

    Cause::ResourceNotAdvertised {
        resource: resource.clone(),
        nearest: similar.map(Str::from),
        zero_on: nodes.iter().filter(is_listed).map(|node| node.info.name().clone()).collect(),
        is_elsewhere,
    }
}

/// Returns the vendor and the kind of a device. A vendor's other kinds, such as `tun` beside `kvm`, cannot replace it.
fn device_family(resource: &str) -> Option<(&str, &str)> {
    let (vendor, name) = resource.split_once('/')?;
    let is_gpu = resource.contains("gpu") || name.starts_with("mig-");
    Some((vendor, if is_gpu { "gpu" } else { name.split(['.', '-', '_']).next()? }))
}

/// Describes a request that exceeds what each of `nodes` can offer.
pub(super) fn too_large(
    assessment: &Assessment<'_>,
    resource: &Str,
    nodes: &Nodes<'_>,
    set: NodeSet,
) -> Option<Cause> {
    let sizes = nodes.iter().filter_map(|node| {
        Some((node, node.shortage(resource)?, daemon_overhead(assessment.pod, node.info, resource)))
    });
    let (node, Demand { requested, allocatable, .. }, daemon_overhead) =
        sizes.min_by_key(|(_, demand, overhead)| Reverse(demand.allocatable.saturating_sub(*overhead)))?;

    let requester = requester(assessment, resource);
    Some(Cause::TooLarge(Oversize {
        nodes: set,
        resource: resource.clone(),
        requested,
        node: node.info.name().clone(),
        allocatable,
        daemon_overhead,
        probably_meant: probably_meant(resource, requester.amount, allocatable),
        requester,
    }))
}

/// Returns the quantity with the unit that was probably intended, if the amount is far beyond any node.
fn probably_meant(resource: &str, amount: i64, allocatable: i64) -> Option<String> {
    const MI: i64 = 1 << 20;
    let in_units = |unit: i64| (amount % unit == 0).then_some(amount / unit);
    if amount / 4 < allocatable {
        return None;
    }

    match resource {
        CPU => {
            let millicores = [1000 * MI, 1_000_000_000, 1000].into_iter().find_map(in_units)?;
            ((100..=allocatable).contains(&millicores) && millicores % 50 == 0)
                .then(|| format!("{millicores}m"))
        }
        MEMORY => {
            in_units(1024 * MI).filter(|n| (100..=allocatable / MI).contains(n)).map(|n| format!("{n}Mi"))
        }
        _ => None,
    }
}

/// Describes a request that exceeds what is free on each of `nodes`.
pub(super) fn shortage(
    assessment: &Assessment<'_>,
    resource: &Str,
    nodes: &Nodes<'_>,
    set: NodeSet,
) -> Option<Cause> {
    let free = |demand: &Demand| demand.free().max(0);
    let mut by_free: Vec<_> =
        nodes.iter().filter_map(|node| Some((node, node.shortage(resource)?))).collect();

    // Nearly every pod requests cpu and memory, so their holders on many nodes would say nothing.
    let names_holders = resource.contains('/') || set.names.len() == 1;
    if names_holders {
        by_free.sort_by_key(|(_, demand)| Reverse(free(demand)));
    }
    let pods = by_free.iter().filter(|_| names_holders).flat_map(|(node, _)| node.info.pods());
    let held = pods.map(|it| (&*it.pod, amount_of(&it.resources.requests, resource))).filter(|(_, n)| *n > 0);

    let (best, demand) = by_free.iter().min_by_key(|(_, demand)| Reverse(free(demand)))?;
    let shortage = Shortage {
        nodes: set,
        resource: resource.clone(),
        requested: demand.requested,
        node: best.info.name().clone(),
        most_free: free(demand),
        total_free: by_free.iter().fold(0_i64, |sum, (_, demand)| sum.saturating_add(free(demand))),
        requester: requester(assessment, resource),
        holders: holders(assessment.cluster, assessment.pod, held),
        n_too_small: 0,
    };

    Some(if shortage.total_free >= shortage.requested {
        Cause::Fragmented(shortage)
    } else {
        Cause::Full(shortage)
    })
}

/// Returns the part of the pod that requests the most of a resource.
fn requester(assessment: &Assessment<'_>, resource: &str) -> Requester {
    let spec = &assessment.pod.spec;
    let amount = |list: &ResourceList| {
        list.get(resource).map_or(0, |it| if resource == CPU { it.milli_value() } else { it.value() })
    };
    let part =
        |kind, amount| Requester { kind, name: "".into(), amount, is_alone: false, is_from_limit: false };

    let template = assessment.cluster.declared_workload(assessment.pod, false).map(|it| &it.template().spec);
    let of_container = |container: &Container, kind| {
        let declared = template
            .map(|it| it.containers.iter().chain(&it.init_containers).find(|it| it.name == container.name));
        let is_injected = match declared {
            Some(declared) => declared.is_none(),
            None => {
                spec.containers.len() + spec.init_containers.len() > 1 && INJECTED.contains(&&*container.name)
            }
        };

        let is_from_limit = declared.flatten().is_some_and(|it| {
            !it.resources.requests.contains_key(resource) && it.resources.limits.contains_key(resource)
        });
        let kind = if is_injected { RequesterKind::Injected } else { kind };
        Requester {
            name: container.name.clone(),
            is_from_limit,
            ..part(kind, amount(&container.resources.requests))
        }
    };

    let mut parts = match spec.resources.as_ref().map(|it| amount(&it.requests)).filter(|n| *n > 0) {
        Some(amount) => vec![part(RequesterKind::Pod, amount)],
        None => {
            let containers = spec.containers.iter().map(|it| of_container(it, RequesterKind::Container));
            containers
                .chain(spec.init_containers.iter().map(|it| of_container(it, RequesterKind::InitContainer)))
                .collect()
        }
    };
    parts.push(part(RequesterKind::Overhead, amount(&spec.overhead)));

    let is_alone = parts.iter().filter(|part| part.amount > 0).count() <= 1;
    let largest = parts.into_iter().min_by_key(|part| Reverse(part.amount));
    Requester { is_alone, ..largest.unwrap_or_else(|| part(RequesterKind::Pod, 0)) }
}

/// A memory request that is too small to be intended, such as `512m`. It fits anywhere, so it is never a cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TinyRequest {
    /// The container.
    pub container: Str,
    /// Its request.
    pub quantity: Quantity,
}

impl TinyRequest {
    /// Returns the quantity with `Mi` in place of the suffix `m`, or of a missing one.
    pub(crate) fn meant(&self) -> Option<String> {
        let written = self.quantity.to_string();
        let number: u32 = written.trim_end_matches('m').parse().ok()?;
        Some(format!("{number}Mi"))
    }
}

impl fmt::Display for TinyRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { container, quantity } = self;
        write!(f, "Container {container} requests memory {quantity}, which is less than 10Ki")?;
        f.write_str(" (the suffix m means thousandths of a byte; mebibytes are Mi)")
    }
}

/// Returns the first memory request of a pod that is probably in the wrong unit.
pub fn tiny_memory_request(pod: &Pod) -> Option<TinyRequest> {
    pod.spec.containers.iter().chain(&pod.spec.init_containers).find_map(|container| {
        let quantity = *container.resources.requests.get(MEMORY)?;
        (1..10 * 1024)
            .contains(&quantity.value())
            .then(|| TinyRequest { container: container.name.clone(), quantity })
    })
}
