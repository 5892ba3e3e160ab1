//! The devices that a search has chosen so far.
//!
//! This list is the only state that depends on the choices. Availability, counters, capacity and constraints are all
//! derived from it, so backtracking only shortens the list.

use std::iter;

use super::candidates::CandidateDevice;
use super::counters::{Account, Balance};
use super::request::Request;
use crate::plugins::helper::devices::ConsumedCapacity;

/// Identifies a request. The order is that of the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RequestId {
    /// The index of the claim.
    pub(super) claim: usize,
    /// The index of the request in the claim.
    pub(super) request: usize,
}

/// One device, chosen for one request.
pub(super) struct Pick<'a> {
    pub(super) owner: RequestId,
    /// The alternative of the request that the device is for.
    pub(super) request: &'a Request<'a>,
    pub(super) position: usize,
    pub(super) candidate: &'a CandidateDevice<'a>,
    /// The capacity consumed of a shareable device; `None` if the pick is exclusive or consumes nothing.
    pub(super) share: Option<ConsumedCapacity>,
    /// The counters of the pool after this pick, if it was charged.
    pub(super) balance: Option<Balance<'a>>,
    /// The state to resume from when this pick is replaced; see [`super::constraints::check`].
    pub(super) n_relaxed: usize,
}

/// A stack of picks, ordered by request and indexed by device.
pub(super) struct Picks<'a> {
    stack: Vec<Pick<'a>>,
    /// By position: the index of the latest pick of the device.
    latest: Vec<Option<usize>>,
    /// By pick: the index of the previous pick of the same device.
    previous: Vec<Option<usize>>,
}

impl<'a> Picks<'a> {
    pub(super) fn new(n_candidates: usize) -> Self {
        Self { stack: Vec::new(), latest: vec![None; n_candidates], previous: Vec::new() }
    }

    pub(super) fn push(&mut self, pick: Pick<'a>) {
        self.previous.push(self.latest[pick.position].replace(self.stack.len()));
        self.stack.push(pick);
    }

    /// Removes the last pick if it belongs to this request.
    pub(super) fn pop(&mut self, owner: RequestId) -> Option<Pick<'a>> {
        let pick = self.stack.pop_if(|pick| pick.owner == owner)?;
        self.latest[pick.position] = self.previous.pop().flatten();
        Some(pick)
    }

    pub(super) fn of_claim(&self, claim: usize) -> &[Pick<'a>] {
        let rest = &self.stack[self.stack.partition_point(|pick| pick.owner.claim < claim)..];
        &rest[..rest.partition_point(|pick| pick.owner.claim == claim)]
    }

    /// Returns the picks of the device at this position, latest first.
    pub(super) fn of_device(&self, position: usize) -> impl Iterator<Item = &Pick<'a>> {
        iter::successors(self.latest[position], |&index| self.previous[index]).map(|index| &self.stack[index])
    }

    /// Returns the counters after the latest pick that was charged to an account.
    pub(super) fn balance(&self, account: Account<'_>) -> Option<&Balance<'a>> {
        let mut pool_picks = self.stack.iter().rev().filter(|pick| account.covers(&pick.candidate.pool.id));
        pool_picks.find_map(|pick| pick.balance.as_ref())
    }
}
