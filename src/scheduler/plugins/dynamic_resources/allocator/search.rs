//! The search for the first assignment of devices that satisfies all claims.
//!
//! The requests of a pod are not independent. They compete for the same devices and counters, and a constraint can
//! require their devices to share an attribute. A device that suits one request can therefore make a later one
//! impossible.
//!
//! The search is a backtracking one with a state per request. Each state enumerates the assignments of its request,
//! given those before it: alternative by alternative, and for each the combinations of devices in lexicographic
//! order. An *alternative* is an entry of `firstAvailable`, or the request itself. When a request has no more
//! assignments, the previous one advances. Nothing recurses, so a claim's size does not affect the stack.
//!
//! # Example
//!
//! A claim requests a GPU and a NIC with the same `numa` attribute. The node has `gpu-0` on NUMA node 0, and
//! `gpu-1` and `nic-0` on NUMA node 1.
//!
//! 1. The first request picks `gpu-0`.
//! 2. The second finds no NIC that satisfies the constraint, so its state is reset.
//! 3. The first advances to `gpu-1`.
//! 4. The second picks `nic-0`, which completes the assignment.
//!
//! # Invariants
//!
//! - The picks form a stack in the order of the requests. What a pick consumes is stored in it, so removing it
//!   undoes everything.
//! - The order of the enumeration decides which devices a pod gets, and the order of the checks in `next_pick`
//!   decides which error it gets. Both must match kube-scheduler.
//! - The search can take exponential time, so every loop over alternatives or available devices counts its steps
//!   against a limit.

use std::collections::BTreeMap;

use super::candidates::has_untolerated_taint;
use super::constraints::{self, Proposal};
use super::counters::{Account, Balance};
use super::error::{AllocateError, MAX_DEVICES, RequestError};
use super::picks::{Pick, Picks, RequestId};
use super::plan::{Alternative, ClaimPlan, Context, Demand};
use super::request::Request;
use crate::config::Behavior;
use crate::plugins::helper::devices::{ConsumedCapacity, add_capacity};
use schedscope_api::Str;
use schedscope_api::objects::ResourceClaim;

/// A complete assignment.
pub(super) struct Solution<'a> {
    /// The chosen alternative of every request, in order.
    pub(super) alternatives: Vec<&'a Alternative<'a>>,
    pub(super) picks: Picks<'a>,
}

/// The state of the enumeration for one request.
struct RequestState<'a> {
    id: RequestId,
    claim: &'a ClaimPlan<'a>,
    /// The current alternative and those after it.
    remaining: &'a [Alternative<'a>],
    /// Whether the picks hold a combination for the current alternative.
    is_set: bool,
    /// Whether all alternatives before the current one were abandoned because of [`MAX_DEVICES`].
    only_hit_limit: bool,
}

impl<'a> RequestState<'a> {
    fn new(id: RequestId, claim: &'a ClaimPlan<'a>) -> Self {
        Self { id, claim, remaining: &claim.requests[id.request], is_set: false, only_hit_limit: true }
    }

    fn next_alternative(&mut self) {
        self.remaining = self.remaining.get(1..).unwrap_or_default();
        self.is_set = false;
    }
}

/// Where the scan for the next device of a combination starts.
#[derive(Clone, Copy)]
struct Cursor {
    position: usize,
    /// See [`constraints::check`].
    n_relaxed: usize,
}

/// Returns the first assignment in the order of claims, requests, alternatives and device positions, if there is one.
///
/// # Errors
/// Returns an error if a selector fails, a constraint conflicts with mode `All`, or the step limit is
/// exceeded.
pub(super) fn solve<'a>(
    cx: Context<'a>,
    claims: &'a [ClaimPlan<'a>],
) -> Result<Option<Solution<'a>>, AllocateError> {
    let mut states: Vec<RequestState<'a>> = Vec::new();
    for (claim, plan) in claims.iter().enumerate() {
        states.extend(
            (0..plan.requests.len()).map(|request| RequestState::new(RequestId { claim, request }, plan)),
        );
    }

    let picks = Picks::new(cx.candidates.len());
    let barrier = Barrier::find(cx);
    let mut search = Search { cx, picks, opening_balances: BTreeMap::new(), barrier, n_steps: 0 };

    // A depth-first search over the requests. The first `n_set` of them have their devices.
    let mut n_set: usize = 0;
    while let Some(state) = states.get_mut(n_set) {
        if search.advance(state)? {
            n_set += 1;
            continue;
        }

        // This request has no combination left, so the previous one must change.
        let only_hit_limit = state.only_hit_limit;
        *state = RequestState::new(state.id, state.claim);
        let Some(previous) = n_set.checked_sub(1) else {
            // The first request can only hit the limit if a subrequest continues with a larger one.
            let is_error = only_hit_limit && !cx.allocator.features.has(Behavior::AllDevicesSubrequestFix);
            return if is_error { Err(AllocateError::MaxSizeExceeded) } else { Ok(None) };
        };
        n_set = previous;
        if only_hit_limit {
            // Other devices for the previous request would not make the claim smaller; only another alternative can.
            // That request is in the same claim, because the smallest alternatives of a valid claim fit together.
            let state = &mut states[previous];
            while search.picks.pop(state.id).is_some() {}
            state.next_alternative();
        }
    }

    let alternatives = states.iter().filter_map(|state| state.remaining.first()).collect();
    Ok(Some(Solution { alternatives, picks: search.picks }))
}

/// An invalid pool that ends the search with an error.
#[derive(Clone, Copy)]
struct Barrier<'a> {
    /// The number of candidates before the pool.
    position: usize,
    pool: &'a Str,
    reason: &'a str,
}

impl<'a> Barrier<'a> {
    fn find(cx: Context<'a>) -> Option<Self> {
        if cx.allocator.features.has(Behavior::UnusablePoolsSkipped) {
            return None;
        }
        cx.pools.iter().enumerate().find_map(|(index, pool)| {
            let reason = pool.invalid.as_deref()?;
            let position = cx.candidates.partition_point(|candidate| candidate.pool_index < index);
            Some(Self { position, pool: &pool.id.pool, reason })
        })
    }
}

struct Search<'a> {
    cx: Context<'a>,
    picks: Picks<'a>,
    /// The counters before any pick.
    opening_balances: BTreeMap<Account<'a>, Balance<'a>>,
    /// The first invalid pool, in the releases in which a scan that reaches it fails.
    barrier: Option<Barrier<'a>>,
    n_steps: u64,
}

impl<'a> Search<'a> {
    fn count_step(&mut self) -> Result<(), AllocateError> {
        self.n_steps += 1;
        // DIVERGES: kube-scheduler stops a search for devices after a time; here it ends after a number of steps.
        if self.n_steps > self.cx.allocator.max_steps { Err(AllocateError::TimedOut) } else { Ok(()) }
    }

    /// Moves a request to its next assignment. Returns false, with no picks for it left, at the end.
    fn advance(&mut self, state: &mut RequestState<'a>) -> Result<bool, AllocateError> {
        while let Some(alternative) = state.remaining.first() {
            self.count_step()?;

            let remaining = MAX_DEVICES - self.picks.of_claim(state.id.claim).len();
            let rest = self.continuation(state, alternative);
            if state.is_set || alternative.demand.size().max(rest.demand.size()) <= remaining {
                if self.next_combination(state, alternative, rest)? {
                    state.is_set = true;
                    return Ok(true);
                }
                state.only_hit_limit = false;
            } else if alternative.demand.size() <= remaining {
                // The continuation is too large, which only shows after the first device.
                let start = Cursor { position: 0, n_relaxed: 0 };
                let has_first_device = self.next_pick(state, alternative, 0, start)?.is_some();
                state.only_hit_limit &= has_first_device;
            }

            state.next_alternative();
        }
        Ok(false)
    }

    /// Returns the alternative that determines how many devices a request gets, and that supplies every device after
    /// the first.
    ///
    /// That is `alternative` itself, except before [`Behavior::AllDevicesSubrequestFix`]: there, a subrequest with mode
    /// `All` contributes one device, and the first subrequest supplies the others.
    fn continuation(
        &self,
        state: &RequestState<'a>,
        alternative: &'a Alternative<'a>,
    ) -> &'a Alternative<'a> {
        let is_affected = matches!(&alternative.demand, Demand::All(all) if !all.is_empty())
            && !self.cx.allocator.features.has(Behavior::AllDevicesSubrequestFix);
        if !is_affected {
            return alternative;
        }
        state.claim.requests[state.id.request].first().unwrap_or(alternative)
    }

    /// Picks the first combination of devices for an alternative, or replaces the current one with its successor.
    /// `rest` is the alternative's [continuation](Self::continuation).
    fn next_combination(
        &mut self,
        state: &RequestState<'a>,
        alternative: &'a Alternative<'a>,
        rest: &'a Alternative<'a>,
    ) -> Result<bool, AllocateError> {
        let size = rest.demand.size();
        if size == 0 {
            return Ok(!state.is_set && matches!(alternative.demand, Demand::Count(_)));
        }

        let mut n_picked = if state.is_set { size } else { 0 };
        // Without a cursor, the last pick has to be replaced.
        let mut cursor = (!state.is_set).then_some(Cursor { position: 0, n_relaxed: 0 });
        loop {
            let Some(start) = cursor.take() else {
                let Some(last) = self.picks.pop(state.id) else { return Ok(false) };
                n_picked -= 1;
                cursor = Some(Cursor { position: last.position + 1, n_relaxed: last.n_relaxed });
                continue;
            };

            let current = if n_picked == 0 { alternative } else { rest };
            if let Some(pick) = self.next_pick(state, current, n_picked, start)? {
                let position = if std::ptr::eq(current, rest) { pick.position + 1 } else { 0 };
                cursor = Some(Cursor { position, n_relaxed: 0 });
                self.picks.push(pick);
                n_picked += 1;
                if n_picked == size {
                    return Ok(true);
                }
            }
        }
    }

    /// Finds the first device from `start` on that can follow the `n_picked` devices that the alternative has.
    fn next_pick(
        &mut self,
        state: &RequestState<'a>,
        alternative: &'a Alternative<'a>,
        n_picked: usize,
        start: Cursor,
    ) -> Result<Option<Pick<'a>>, AllocateError> {
        let owner = state.id;
        let request = &alternative.request;
        let features = self.cx.allocator.features;
        let positions = match &alternative.demand {
            Demand::Count(_) => {
                start.position..self.barrier.map_or(self.cx.candidates.len(), |it| it.position)
            }
            Demand::All(all) => start.position.max(all[n_picked])..all[n_picked] + 1,
        };

        let mut n_relaxed = start.n_relaxed;
        for position in positions {
            let candidate = &self.cx.candidates[position];
            let device = candidate.device;
            let proposal = Proposal { owner, request, candidate };
            if !self.is_available(position, proposal) {
                continue;
            }
            self.count_step()?;

            if !alternative.filter.accepts(position)? {
                continue;
            }

            // In mode All, a violated constraint is an error even if the device lacks capacity.
            let share = self.share(position, proposal, state.claim.claim)?;
            if share.is_none() && !request.is_for_all() {
                continue;
            }

            let is_blocked = !request.is_admin() && candidate.has_leftover_share(features);
            if is_blocked || !candidate.is_supported_on(self.cx.node, features) {
                continue;
            }

            let balance = match self.charge(position, request) {
                Charge::Free => None,
                Charge::Paid(balance) => Some(balance),
                Charge::Rejected => continue,
            };

            if features.device_taints && has_untolerated_taint(&device.taints, request.tolerations) {
                continue;
            }

            let is_allowed =
                constraints::check(&state.claim.constraints, &self.picks, proposal, &mut n_relaxed);
            if !is_allowed && request.is_for_all() {
                return Err(
                    RequestError::ConstraintViolated(candidate.id()).at(state.claim.claim, request.name)
                );
            }
            if is_allowed && share.is_some() {
                let share = share.filter(|_| candidate.is_shareable(features) && request.consumes(features));
                return Ok(Some(Pick { owner, request, position, candidate, share, balance, n_relaxed }));
            }
        }

        match self.barrier {
            Some(Barrier { pool, reason, .. }) if !request.is_for_all() => {
                Err(AllocateError::InvalidPool { pool: pool.clone(), reason: reason.to_owned() })
            }
            _ => Ok(None),
        }
    }

    /// Whether no exclusive use of the device conflicts with the proposal. Admin access only conflicts with
    /// the same claim.
    fn is_available(&self, position: usize, proposal: Proposal<'_>) -> bool {
        let is_shareable = proposal.candidate.is_shareable(self.cx.allocator.features);
        let mut exclusive = self.picks.of_device(position).filter(|_| !is_shareable);
        if proposal.request.is_admin() {
            // Picks of the same claim would be the latest ones.
            exclusive.next().is_none_or(|pick| pick.owner.claim != proposal.owner.claim)
        } else {
            let shares_admin_access = self.cx.allocator.features.has(Behavior::SharedAdminAccess);
            exclusive.all(|pick| {
                shares_admin_access && pick.request.is_admin() && pick.owner.claim != proposal.owner.claim
            }) && !proposal.candidate.is_allocated_exclusively()
        }
    }

    /// Returns the capacity that the request would consume, or `None` if other claims and earlier picks leave too little.
    fn share(
        &self,
        position: usize,
        proposal: Proposal<'_>,
        claim: &ResourceClaim,
    ) -> Result<Option<ConsumedCapacity>, AllocateError> {
        let Proposal { request, candidate, .. } = proposal;
        let features = self.cx.allocator.features;

        let mut picked = ConsumedCapacity::new();
        for share in self.picks.of_device(position).filter_map(|pick| pick.share.as_ref()) {
            add_capacity(&mut picked, share);
        }

        let [allocated, in_flight] = candidate.allocated_capacity();
        let consumed = [allocated, in_flight, Some(&picked)];
        candidate.share_for(request, &consumed, features).map_err(|source| {
            let device = candidate.id().to_string();
            RequestError::Capacity { device, source: Box::new(source) }.at(claim, request.name)
        })
    }

    /// Charges a device to the counters of its pool.
    fn charge(&mut self, position: usize, request: &Request<'_>) -> Charge<'a> {
        let candidate = &self.cx.candidates[position];
        let pool = candidate.pool;
        let device = candidate.device;
        let features = self.cx.allocator.features;

        if device.consumes_counters.is_empty() || !request.consumes(features) {
            return Charge::Free;
        }
        if !features.partitionable_devices {
            return Charge::Rejected;
        }
        // A shareable device consumes its counters once, however many shares it has.
        if candidate.is_shareable(features)
            && (candidate.allocated_capacity().iter().any(Option::is_some)
                || features.has(Behavior::ConsumableCapacityFixes) && candidate.has_shares()
                || self.picks.of_device(position).any(|pick| pick.share.is_some()))
        {
            return Charge::Free;
        }

        let account = Account::of(&pool.id, features);
        let balance = self.picks.balance(account).unwrap_or_else(|| {
            let opening = self.opening_balances.entry(account);
            opening.or_insert_with(|| Balance::opening(pool, &self.cx.allocator.allocated))
        });
        balance.after(device).map_or(Charge::Rejected, Charge::Paid)
    }
}

/// The effect of a pick on the counters of its pool.
enum Charge<'a> {
    /// The pick consumes no further counters.
    Free,
    /// The pick leaves this balance.
    Paid(Balance<'a>),
    /// The counters do not allow the pick.
    Rejected,
}
