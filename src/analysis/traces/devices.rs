//! Explains device allocation: how each request of a pod's claims matches a node's devices, and why a device
//! is unusable.

use std::collections::BTreeMap;

use schedscope_api::NamespacedName;
use schedscope_api::objects::ResourceClaim;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::plugins::dynamic_resources::evidence;
use schedscope_scheduler::plugins::dynamic_resources::evidence::{
    AllocationEvidence, ClaimEvidence, DeviceEvidence, DevicesEvidence, RequestEvidence,
};
use schedscope_scheduler::plugins::helper::devices::DeviceId;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::view::View;

use crate::wording::text::{counted, listed};

const DEVICES_LISTED: usize = 40;
/// Maximum number of claims listed as holders of a device.
const N_HOLDERS: usize = 3;

/// Returns whether a plugin allocates devices, in which case [`devices`] explains its result.
pub fn allocates_devices(plugin: &str) -> bool {
    plugin == names::DYNAMIC_RESOURCES
}

/// The evaluation of a ResourceClaim on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimEvaluation {
    /// The claim's allocation status.
    pub headline: String,
    /// The claim's requests. Empty if the claim is already allocated.
    pub requests: Vec<RequestEvaluation>,
}

/// The evaluation of a device request against the devices of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestEvaluation {
    /// What is requested, and how many devices are usable.
    pub headline: String,
    /// The selectors, those of the DeviceClass first, each with the letter by which the devices refer to it.
    pub selectors: Vec<(char, String)>,
    /// The devices, usable ones first.
    pub devices: Vec<DeviceEvaluation>,
    /// Number of devices omitted from the list.
    pub n_more: usize,
}

/// The evaluation of a device for a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeviceEvaluation {
    /// Driver, pool and name.
    pub device: String,
    /// Whether the device could be allocated to the request, ignoring any other devices required.
    pub is_usable: bool,
    /// The result of each selector, such as `a true, b false`. Empty without selectors.
    pub verdicts: String,
    /// Reasons why the device is unusable. Empty if it is usable.
    pub why_not: Vec<String>,
}

/// Evaluates the pod's claims on a node and returns the pool problems and the result per claim. Returns
/// `None` if the pod has no claims or if PreFilter ended the cycle because of them.
///
/// Devices and their remaining capacity are as of the scheduling cycle. Their holders are the current ones.
pub fn devices(
    view: &View,
    trace: &CycleTrace,
    node: &NodeInfo,
) -> Option<(Vec<String>, Vec<ClaimEvaluation>)> {
    let holders = holders(view);
    let device_holders = |id: &DeviceId| holders.get(id).cloned().unwrap_or_default();
    let state = if trace.filter.is_some() { &trace.filter_state } else { &trace.cycle_state };
    let evidence = evidence::explain(state, &trace.pod_info.pod, node, device_holders)?;
    Some(match evidence {
        Ok(evidence) => (pools(&evidence), evidence.claims.iter().map(claim).collect()),
        Err(error) => (vec![error.to_string()], Vec::new()),
    })
}

/// Returns the claims that currently hold each device. Admin access does not count.
fn holders(view: &View) -> BTreeMap<DeviceId, Vec<NamespacedName>> {
    let mut holders: BTreeMap<DeviceId, Vec<NamespacedName>> = BTreeMap::new();
    for claim in &view.device_claims {
        for id in devices_of(claim) {
            let device_holders = holders.entry(id).or_default();
            if !device_holders.contains(&claim.metadata.key()) {
                device_holders.push(claim.metadata.key());
            }
        }
    }
    holders
}

fn devices_of(claim: &ResourceClaim) -> impl Iterator<Item = DeviceId> + '_ {
    let results = claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results);
    results.filter(|result| result.admin_access != Some(true)).map(DeviceId::of)
}

fn pools(evidence: &DevicesEvidence) -> Vec<String> {
    let needs = evidence.claims.iter().any(|claim| claim.allocation == AllocationEvidence::Needed);
    if evidence.pools.is_empty() && needs {
        return vec!["No pool has devices for this node.".to_owned()];
    }
    let problems = evidence.pools.iter().filter_map(|pool| {
        let problem = pool.problem.as_ref()?;
        Some(format!("Pool {} is not used: {problem}.", pool.id))
    });
    problems.collect()
}

fn claim(evidence: &ClaimEvidence) -> ClaimEvaluation {
    let name = &evidence.claim;
    let headline = match &evidence.allocation {
        AllocationEvidence::Allocated { devices, is_available } => {
            let devices: Vec<String> = devices.iter().map(ToString::to_string).collect();
            let status = if devices.is_empty() {
                "is allocated".to_owned()
            } else {
                format!("has {}", listed(&devices, 4))
            };
            let access = if *is_available { "which this node can use" } else { "which this node cannot use" };
            format!("Claim {name} {status}, {access}.")
        }
        AllocationEvidence::Needed => format!("Claim {name} needs devices."),
    };
    ClaimEvaluation { headline, requests: evidence.requests.iter().map(request).collect() }
}

fn request(evidence: &RequestEvidence) -> RequestEvaluation {
    let n_usable = evidence.devices.iter().filter(|device| device.is_usable).count();
    let requested = match evidence.mode.as_ref() {
        "All" => "all devices".to_owned(),
        _ => counted(usize::try_from(evidence.count).unwrap_or_default(), "device"),
    };
    let headline = format!(
        "Request {}: {requested} of class {}; {n_usable} of {} eligible.",
        evidence.name,
        evidence.class,
        counted(evidence.devices.len(), "device"),
    );

    let first = evidence.devices.first();
    let selectors = first.map_or(&[][..], |device| device.selectors.as_slice()).iter().zip('a'..='z');
    let selectors = selectors.map(|(selector, letter)| {
        let source = if selector.is_from_class { "class" } else { "request" };
        (letter, format!("{} ({source})", selector.expression))
    });

    let mut devices: Vec<&DeviceEvidence> = evidence.devices.iter().collect();
    devices.sort_by_key(|device| !device.is_usable);
    let n_more = devices.len().saturating_sub(DEVICES_LISTED);
    RequestEvaluation {
        headline,
        selectors: selectors.collect(),
        devices: devices.into_iter().take(DEVICES_LISTED).map(device).collect(),
        n_more,
    }
}

fn device(evidence: &DeviceEvidence) -> DeviceEvaluation {
    let mut why_not = Vec::new();
    let mut verdicts = Vec::new();
    for (selector, letter) in evidence.selectors.iter().zip('a'..='z') {
        let (verdict, reason) = match &selector.verdict {
            Ok(true) => ("true", None),
            Ok(false) => ("false", Some(format!("selector {letter} does not match"))),
            Err(error) => ("error", Some(format!("selector {letter} fails: {error}"))),
        };
        verdicts.push(format!("{letter} {verdict}"));
        why_not.extend(reason);
    }

    let holders: Vec<String> = evidence.holders.iter().map(|claim| format!("claim {claim}")).collect();
    if !evidence.is_on_node {
        why_not.push("it is not on this node".to_owned());
    }
    if !evidence.is_supported {
        why_not.push("the node does not declare DRAOptionalNodeOperations".to_owned());
    }
    if evidence.is_taken {
        why_not.push(match holders.as_slice() {
            [] => "it was already allocated during the attempt".to_owned(),
            holders => format!("allocated to {}", listed(holders, N_HOLDERS)),
        });
    }

    if let Some(taint) = &evidence.taint {
        why_not.push(format!("taint {taint} is not tolerated"));
    }
    for counter in &evidence.counters {
        if counter.left < counter.needed {
            why_not.push(format!(
                "counter {}/{}: {} needed, {} left",
                counter.set, counter.counter, counter.needed, counter.left
            ));
        }
    }
    if !evidence.has_capacity {
        why_not.push(match holders.as_slice() {
            [] => "insufficient capacity".to_owned(),
            holders => format!("insufficient capacity, shared with {}", listed(holders, N_HOLDERS)),
        });
    }

    DeviceEvaluation {
        device: evidence.id.to_string(),
        is_usable: evidence.is_usable,
        verdicts: verdicts.join(", "),
        why_not,
    }
}
