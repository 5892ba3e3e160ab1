//! Builds allocation results from a solution: the devices, their configuration and the nodes that can access them.

use std::collections::BTreeSet;

use super::candidates::CandidateDevice;
use super::error::AllocateError;
use super::picks::Pick;
use super::plan::{Alternative, ClaimPlan, Context};
use super::search::Solution;
use crate::config::Behavior;
use schedscope_api::node_selector::METADATA_NAME;
use schedscope_api::objects::{
    AllocationResult, DeviceAllocationConfiguration, DeviceAllocationResult, DeviceRequestAllocationResult,
    Node, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, ResourceClaim,
};
use schedscope_api::{Digest, Str, Uid};

/// Returns one result per claim, in order.
///
/// # Errors
/// Returns an error if the node selector of a picked device has more than one term.
pub(super) fn build(
    cx: Context<'_>,
    claims: &[ClaimPlan<'_>],
    solution: &Solution<'_>,
) -> Result<Vec<AllocationResult>, AllocateError> {
    let mut alternatives = solution.alternatives.iter().copied();
    let results = claims.iter().enumerate().map(|(claim_index, plan)| {
        let chosen: Vec<_> = alternatives.by_ref().take(plan.requests.len()).collect();
        let picks = solution.picks.of_claim(claim_index);
        let results =
            picks.iter().enumerate().map(|(index, pick)| device_result(cx, plan.claim, index, pick));

        let is_compact = cx.allocator.features.has(Behavior::CompactAllocationConfig);
        let config = class_config(&chosen).chain(claim_config(plan.claim, &chosen, is_compact));
        let config = config.map(|mut entry| {
            if is_compact && chosen.iter().all(|choice| choice.request.is_named_in(&entry.requests)) {
                entry.requests.clear();
            }
            entry
        });

        Ok(AllocationResult {
            devices: DeviceAllocationResult { results: results.collect(), config: config.collect() },
            node_selector: node_selector(cx, plan.claim, picks)?,
            allocation_timestamp: None,
        })
    });
    results.collect()
}

fn device_result(
    cx: Context<'_>,
    claim: &ResourceClaim,
    index: usize,
    pick: &Pick<'_>,
) -> DeviceRequestAllocationResult {
    let id = pick.candidate.id();
    let device = pick.candidate.device;
    let with_conditions = cx.allocator.features.device_binding_and_status;
    let conditions = |conditions: &[Str]| if with_conditions { conditions.to_vec() } else { Vec::new() };

    DeviceRequestAllocationResult {
        request: pick.request.full_name(),
        admin_access: pick.request.is_admin().then_some(true),
        tolerations: pick.request.tolerations.to_vec(),
        binding_conditions: conditions(&device.binding_conditions),
        binding_failure_conditions: conditions(&device.binding_failure_conditions),
        share_id: pick.share.is_some().then(|| share_id(claim, index, &id.to_string())),
        consumed_capacity: pick.share.clone().unwrap_or_default(),
        skip_node_operations: pick.candidate.slice_spec().skip_node_operations.clone(),
        driver: id.pool.driver,
        pool: id.pool.pool,
        device: id.device,
    }
}

/// Returns the ID of a share. kube-scheduler generates a random one; this one is derived from the claim and
/// the device, so that a search does not consume the core's random numbers.
fn share_id(claim: &ResourceClaim, index: usize, device: &str) -> Uid {
    let key = claim.metadata.key();
    let half = |which: &str| {
        let mut digest = Digest::new();
        digest.str(which).str(&key.namespace).str(&key.name).str(&claim.metadata.uid);
        digest.str(device).len(index).finish()
    };
    let high = half("high");
    let low = half("low");

    // The fields of a version 4 UUID (RFC 4122).
    const VARIANT: u64 = 0x8000;
    let time_low = high >> 32;
    let time_mid = (high >> 16) & 0xffff;
    let time_high = high & 0xfff;
    let clock_sequence = ((low >> 48) & 0x3fff) | VARIANT;
    let node = low & 0xffff_ffff_ffff;
    Uid::from(format!("{time_low:08x}-{time_mid:04x}-4{time_high:03x}-{clock_sequence:04x}-{node:012x}"))
}

/// Returns the configuration of each class in use, once, for all the requests that use the class.
fn class_config(chosen: &[&Alternative<'_>]) -> impl Iterator<Item = DeviceAllocationConfiguration> {
    let mut seen = BTreeSet::new();
    let first_uses = chosen
        .iter()
        .filter(move |choice| !choice.class.spec.config.is_empty() && seen.insert(choice.request.class));
    first_uses.flat_map(move |first| {
        let users = chosen.iter().filter(move |choice| choice.request.class == first.request.class);
        first.class.spec.config.iter().map(move |entry| DeviceAllocationConfiguration {
            source: Str::from("FromClass"),
            requests: users.clone().map(|choice| choice.request.full_name()).collect(),
            opaque: entry.opaque.clone(),
        })
    })
}

/// Returns the claim's own configuration. Unless `is_compact` is set, an entry that names requests appears once
/// for each of them that was chosen.
fn claim_config(
    claim: &ResourceClaim,
    chosen: &[&Alternative<'_>],
    is_compact: bool,
) -> impl Iterator<Item = DeviceAllocationConfiguration> {
    claim.spec.devices.config.iter().flat_map(move |entry| {
        let n_named = chosen.iter().filter(|choice| choice.request.is_named_in(&entry.requests)).count();
        let n_named = if is_compact { n_named.min(1) } else { n_named };
        let config = DeviceAllocationConfiguration {
            source: Str::from("FromClaim"),
            requests: entry.requests.clone(),
            opaque: entry.opaque.clone(),
        };
        std::iter::repeat_n(config, if entry.requests.is_empty() { 1 } else { n_named })
    })
}

/// The nodes on which a device can be used once it is allocated.
enum Accessibility<'a> {
    /// Only the node that it is allocated for.
    Local,
    /// The nodes that match these terms; all nodes if there are none.
    Terms(&'a [NodeSelectorTerm]),
}

fn accessibility<'a>(cx: Context<'_>, candidate: &CandidateDevice<'a>) -> Accessibility<'a> {
    let device = candidate.device;
    let slice = candidate.slice_spec();
    let (node_name, selector) = if candidate.has_own_node_selection() {
        (&device.node_name, &device.node_selector)
    } else {
        (&slice.node_name, &slice.node_selector)
    };
    if node_name.is_some() || (device.binds_to_node == Some(true) && cx.allocator.features.is_incubating()) {
        return Accessibility::Local;
    }
    Accessibility::Terms(selector.as_ref().map_or(&[], |selector| &selector.node_selector_terms))
}

/// Selects the nodes that can access all picked devices; `None` if every node can.
fn node_selector(
    cx: Context<'_>,
    claim: &ResourceClaim,
    picks: &[Pick<'_>],
) -> Result<Option<NodeSelector>, AllocateError> {
    let mut terms: Vec<&NodeSelectorTerm> = Vec::new();
    for pick in picks {
        match accessibility(cx, pick.candidate) {
            Accessibility::Local => return Ok(Some(node_name_selector(cx.node))),
            Accessibility::Terms(several @ [_, _, ..]) => {
                return Err(AllocateError::SeveralTerms {
                    claim: claim.metadata.name.clone(),
                    n_terms: several.len(),
                });
            }
            Accessibility::Terms(at_most_one) => terms.extend(at_most_one),
        }
    }

    let conjunction = NodeSelectorTerm {
        match_expressions: unique(terms.iter().flat_map(|term| &term.match_expressions)),
        match_fields: unique(terms.iter().flat_map(|term| &term.match_fields)),
    };
    Ok((conjunction != NodeSelectorTerm::default())
        .then(|| NodeSelector { node_selector_terms: vec![conjunction] }))
}

/// Keeps the first of requirements that differ only in the order or repetition of their values.
fn unique<'a>(
    requirements: impl Iterator<Item = &'a NodeSelectorRequirement>,
) -> Vec<NodeSelectorRequirement> {
    let mut seen = BTreeSet::new();
    requirements
        .filter(|&entry| {
            seen.insert((&entry.key, &entry.operator, entry.values.iter().collect::<BTreeSet<_>>()))
        })
        .cloned()
        .collect()
}

/// Selects one node by name.
fn node_name_selector(node: &Node) -> NodeSelector {
    let name = NodeSelectorRequirement {
        key: METADATA_NAME.to_owned(),
        operator: "In".to_owned(),
        values: vec![node.name().to_string()],
    };
    NodeSelector {
        node_selector_terms: vec![NodeSelectorTerm {
            match_fields: vec![name],
            match_expressions: Vec::new(),
        }],
    }
}
