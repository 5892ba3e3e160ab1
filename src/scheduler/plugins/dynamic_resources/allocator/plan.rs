//! Validates claims and turns them into a plan: per request, the alternatives that the search may choose from.
//!
//! Error messages, and which of several errors is reported, match kube-scheduler.

use std::cell::Cell;

use super::Allocator;
use super::candidates::CandidateDevice;
use super::constraints::Constraint;
use super::error::{AllocateError, CelError, MAX_DEVICES, RequestError};
use super::features::Features;
use super::pools::Pool;
use super::request::{ALL, EXACT_COUNT, Request};
use crate::config::Behavior;
use crate::plugins::helper::devices::device_matches;
use schedscope_api::NamespacedName;
use schedscope_api::objects::{DeviceClass, DeviceRequest, DeviceSelector, Node, ResourceClaim};
use schedscope_cel::CompileError;

/// A valid claim.
pub(super) struct ClaimPlan<'a> {
    pub(super) claim: &'a ResourceClaim,
    /// For each request its alternatives, in order of preference. An `exactly` request has one.
    pub(super) requests: Vec<Vec<Alternative<'a>>>,
    pub(super) constraints: Vec<Constraint<'a>>,
}

/// A valid `exactly` request or `firstAvailable` entry.
pub(super) struct Alternative<'a> {
    pub(super) request: Request<'a>,
    pub(super) class: &'a DeviceClass,
    pub(super) demand: Demand,
    pub(super) filter: DeviceFilter<'a>,
}

/// The devices that an alternative requires.
pub(super) enum Demand {
    /// This number of matching devices.
    Count(usize),
    /// The devices at these positions, in ascending order. Cannot be satisfied if there are none.
    All(Vec<usize>),
}

impl Demand {
    /// Returns the number of devices.
    pub(super) const fn size(&self) -> usize {
        match self {
            Self::Count(count) => *count,
            Self::All(positions) => positions.len(),
        }
    }
}

/// The inputs of an allocation on one node.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) allocator: &'a Allocator,
    pub(super) node: &'a Node,
    pub(super) pools: &'a [Pool<'a>],
    pub(super) candidates: &'a [CandidateDevice<'a>],
}

impl<'a> ClaimPlan<'a> {
    /// Validates a claim: its requests, then their total size, then its constraints.
    pub(super) fn new(cx: Context<'a>, claim: &'a ResourceClaim) -> Result<Self, AllocateError> {
        let spec = &claim.spec.devices;
        let mut requests = Vec::with_capacity(spec.requests.len());
        let mut total: usize = 0;
        for request in &spec.requests {
            let alternatives = alternatives(cx, claim, request)?;
            let added = alternatives.iter().map(|entry| entry.demand.size()).min().unwrap_or_default();
            let previous = total;
            total = total.saturating_add(added);
            if total > MAX_DEVICES && cx.allocator.features.has(Behavior::ClaimLimitPerRequest) {
                let claim = claim.metadata.key();
                let request = request.name.clone();
                return Err(AllocateError::RequestExceedsLimit { claim, request, added, previous });
            }
            requests.push(alternatives);
        }
        if total > MAX_DEVICES {
            return Err(AllocateError::TooManyDevices { claim: claim.metadata.key(), total });
        }

        let constraints = spec.constraints.iter().enumerate().map(|(index, constraint)| {
            Constraint::new(constraint, cx.allocator.features)
                .ok_or_else(|| AllocateError::EmptyConstraint { claim: claim.metadata.key(), index })
        });
        Ok(Self { claim, requests, constraints: constraints.collect::<Result<_, _>>()? })
    }
}

/// Validates a request and returns its alternatives, at least one.
fn alternatives<'a>(
    cx: Context<'a>,
    claim: &'a ResourceClaim,
    request: &'a DeviceRequest,
) -> Result<Vec<Alternative<'a>>, AllocateError> {
    let features = cx.allocator.features;
    if request.exactly.is_none() && request.first_available.is_empty() {
        return Err(RequestError::UnknownType.at(claim, &request.name));
    }
    if !features.prioritized_list && !request.first_available.is_empty() {
        return Err(RequestError::PrioritizedListDisabled.at(claim, &request.name));
    }
    if features.is_incubating()
        && !features.consumable_capacity
        && let Some(first) = Request::alternatives(request).find(|entry| entry.capacity.is_some())
    {
        let kind = if first.parent.is_some() { "subrequest" } else { "request" };
        return Err(AllocateError::CapacityDisabled {
            claim: claim.metadata.key(),
            kind,
            name: first.name.clone(),
        });
    }

    let mut alternatives = Vec::new();
    for entry in Request::alternatives(request) {
        // Before the fix, the second subrequest reuses the matches that mode `All` has cached for the first.
        let cached = match alternatives.as_slice() {
            [Alternative { demand: Demand::All(_), filter, .. }]
                if entry.is_for_all() && !features.has(Behavior::AllDevicesSubrequestFix) =>
            {
                Some(filter)
            }
            _ => None,
        };
        alternatives.push(Alternative::new(cx, claim, entry, cached)?);
    }
    Ok(alternatives)
}

impl<'a> Alternative<'a> {
    /// Validates a request. If `cached` is set, it selects the devices for mode `All` instead of the request.
    fn new(
        cx: Context<'a>,
        claim: &'a ResourceClaim,
        request: Request<'a>,
        cached: Option<&DeviceFilter<'a>>,
    ) -> Result<Self, AllocateError> {
        let invalid = |error: RequestError| error.at(claim, request.name);
        if let Some(index) = request.selectors.iter().position(|selector| selector.cel.is_none()) {
            return Err(AllocateError::EmptySelector {
                claim: claim.metadata.key(),
                request: request.name.clone(),
                index,
            });
        }
        if request.admin_access.is_some() && !cx.allocator.features.admin_access {
            return Err(invalid(RequestError::AdminAccessDisabled));
        }
        if request.class.is_empty() {
            return Err(invalid(RequestError::NoClassName));
        }

        let class: &DeviceClass = cx
            .allocator
            .classes
            .get(request.class)
            .ok_or_else(|| invalid(RequestError::ClassNotFound(request.class.clone())))?;
        let filter = DeviceFilter::new(cx, claim, class, &request);
        let demand = match request.mode {
            EXACT_COUNT => Demand::Count(usize::try_from(request.count.max(0)).unwrap_or(usize::MAX)),
            ALL => Demand::All(all_devices(cx, claim, &request, cached.unwrap_or(&filter))?),
            mode => return Err(invalid(RequestError::UnsupportedMode(mode.into()))),
        };
        Ok(Self { request, class, demand, filter })
    }
}

/// Resolves allocation mode `All` to device positions. The set is only defined if every pool of the node is usable.
fn all_devices(
    cx: Context<'_>,
    claim: &ResourceClaim,
    request: &Request<'_>,
    filter: &DeviceFilter<'_>,
) -> Result<Vec<usize>, AllocateError> {
    let n_usable = cx.pools.iter().take_while(|pool| pool.is_usable() && !pool.is_incomplete).count();
    let features = cx.allocator.features;
    let mut positions = Vec::new();

    // A selector error in an earlier pool takes precedence over the error for an unusable pool.
    for (position, candidate) in
        cx.candidates.iter().take_while(|device| device.pool_index < n_usable).enumerate()
    {
        if !filter.accepts(position)? {
            continue;
        }

        let counts_consumed = !features.has(Behavior::ConsumableCapacityFixes);
        let consumed = if counts_consumed { candidate.allocated_capacity() } else { [None; 2] };
        let invalid = |source| {
            let device = candidate.device.name.to_string();
            RequestError::Capacity { device, source: Box::new(source) }.at(claim, request.name)
        };
        if candidate.share_for(request, &consumed, features).map_err(invalid)?.is_some() {
            positions.push(position);
        }
    }

    let Some(pool) = cx.pools.get(n_usable) else { return Ok(positions) };
    let error = if pool.is_incomplete { RequestError::IncompletePool } else { RequestError::InvalidPool };
    Err(error(pool.id.clone()).at(claim, request.name))
}

/// The object that a selector belongs to.
#[derive(Clone, Copy)]
enum Owner<'a> {
    Class(&'a DeviceClass),
    Claim(&'a ResourceClaim),
}

/// A CEL selector. A compile error is only reported once a device reaches the selector.
struct Selector<'a> {
    owner: Owner<'a>,
    index: usize,
    compiled: Result<schedscope_cel::DeviceSelector, CompileError>,
}

impl Selector<'_> {
    fn accepts(&self, candidate: &CandidateDevice<'_>, features: Features) -> Result<bool, AllocateError> {
        let source = match &self.compiled {
            Ok(compiled) => match candidate.slice.matches(candidate.index_in_slice, compiled) {
                Ok(is_match) => return Ok(is_match),
                Err(error) => CelError::Runtime(error),
            },
            Err(error) => CelError::Compile(error.clone()),
        };

        let (kind, owner) = match self.owner {
            Owner::Class(class) => ("class", NamespacedName::cluster(class.metadata.name.clone())),
            Owner::Claim(claim) => ("claim", claim.metadata.key()),
        };
        let index = self.index;
        Err(match source {
            CelError::Runtime(source) if features.has(Behavior::DeviceSelectorErrorDetails) => {
                AllocateError::SelectorOnDevice {
                    kind,
                    owner,
                    index,
                    device: Box::new(candidate.id()),
                    source,
                }
            }
            source => AllocateError::Selector { kind, owner, index, source },
        })
    }
}

/// Decides which devices match an alternative, regardless of what is allocated.
///
/// Devices are evaluated on demand, because an error for a device that the search never reaches must not surface.
pub(super) struct DeviceFilter<'a> {
    cx: Context<'a>,
    /// The selectors of the class, then those of the request.
    selectors: Vec<Selector<'a>>,
    /// The results so far, by position.
    verdicts: Vec<Cell<Option<bool>>>,
}

impl<'a> DeviceFilter<'a> {
    fn new(cx: Context<'a>, claim: &'a ResourceClaim, class: &'a DeviceClass, request: &Request<'a>) -> Self {
        let compile = |owner, list: &'a [DeviceSelector]| {
            list.iter().enumerate().filter_map(move |(index, selector)| {
                let compiled = cx.allocator.selectors.get_or_compile(&selector.cel.as_ref()?.expression);
                Some(Selector { owner, index, compiled })
            })
        };
        let class_selectors = compile(Owner::Class(class), &class.spec.selectors);
        let selectors = class_selectors.chain(compile(Owner::Claim(claim), request.selectors)).collect();
        Self { cx, selectors, verdicts: vec![Cell::new(None); cx.candidates.len()] }
    }

    /// Whether the device at this position matches.
    pub(super) fn accepts(&self, position: usize) -> Result<bool, AllocateError> {
        let verdict = &self.verdicts[position];
        let accepted = match verdict.get() {
            Some(accepted) => accepted,
            None => self.evaluate(&self.cx.candidates[position])?,
        };
        verdict.set(Some(accepted));
        Ok(accepted)
    }

    fn evaluate(&self, candidate: &CandidateDevice<'_>) -> Result<bool, AllocateError> {
        let device = candidate.device;
        if !device.binding_conditions.is_empty() && !self.cx.allocator.features.device_binding_and_status {
            return Ok(false);
        }
        for selector in &self.selectors {
            if !selector.accepts(candidate, self.cx.allocator.features)? {
                return Ok(false);
            }
        }
        Ok(!candidate.has_own_node_selection() || device_matches(self.cx.node, device)?)
    }
}
