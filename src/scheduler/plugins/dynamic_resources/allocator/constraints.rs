//! The `matchAttribute` and `distinctAttribute` constraints of a claim (KEP-4381, KEP-5075).
//!
//! A constraint has no state: it is a predicate over a new device and the devices already picked for the claim.

use super::candidates::CandidateDevice;
use super::features::Features;
use super::picks::{Pick, Picks, RequestId};
use super::request::Request;
use crate::config::Behavior;
use schedscope_api::Str;
use schedscope_api::objects::{DeviceAttribute, DeviceConstraint};

#[derive(Clone, Copy)]
enum Kind {
    Match,
    Distinct,
    /// `distinctAttribute` before [`Behavior::DistinctAttributeFix`]; see [`check`].
    PartlyDistinct,
}

/// A constraint of a supported kind.
pub(super) struct Constraint<'a> {
    kind: Kind,
    /// Whether a value can be a list, and versions are compared without their build part.
    compares_sets: bool,
    /// The fully qualified name of the attribute.
    attribute: &'a str,
    /// The requests and subrequests that it covers; empty for all.
    requests: &'a [Str],
}

/// A device that is considered for a request.
#[derive(Clone, Copy)]
pub(super) struct Proposal<'a> {
    pub(super) owner: RequestId,
    pub(super) request: &'a Request<'a>,
    pub(super) candidate: &'a CandidateDevice<'a>,
}

/// Whether a device satisfies all constraints of a claim, given the picks so far.
///
/// kube-scheduler v1.36 enforces `distinctAttribute` only in part, and decisions must be the same. A device is compared
/// with the last device of each earlier request, and with its immediate predecessor in its own request. The latter
/// comparison is dropped once another device has passed the constraint for the same slot. `n_relaxed` tracks this:
/// it is the longest prefix of `constraints` that a device proposed for this slot has passed.
pub(super) fn check(
    constraints: &[Constraint<'_>],
    picks: &Picks<'_>,
    proposal: Proposal<'_>,
    n_relaxed: &mut usize,
) -> bool {
    let passed = constraints.iter().enumerate();
    let n_passed =
        passed.take_while(|(index, entry)| entry.allows(picks, proposal, *index < *n_relaxed)).count();
    *n_relaxed = n_passed.max(*n_relaxed);
    n_passed == constraints.len()
}

impl<'a> Constraint<'a> {
    /// Returns `None` if no supported kind is set.
    pub(super) fn new(spec: &'a DeviceConstraint, features: Features) -> Option<Self> {
        let (kind, attribute) = match (&spec.match_attribute, &spec.distinct_attribute) {
            (Some(attribute), _) => (Kind::Match, attribute),
            (None, Some(attribute)) if features.is_incubating() => {
                let is_fixed = features.has(Behavior::DistinctAttributeFix);
                (if is_fixed { Kind::Distinct } else { Kind::PartlyDistinct }, attribute)
            }
            _ => return None,
        };
        Some(Self {
            kind,
            compares_sets: features.has(Behavior::AttributeSets),
            attribute,
            requests: &spec.requests,
        })
    }

    fn allows(&self, picks: &Picks<'_>, proposal: Proposal<'_>, is_relaxed: bool) -> bool {
        if !self.covers(proposal.request) {
            return true;
        }
        let Some(value) = self.value_of(proposal.candidate) else { return false };

        let picks = picks.of_claim(proposal.owner.claim);
        if self.compares_sets {
            let covered = picks.iter().filter(|pick| self.covers(pick.request));
            return self.allows_set(value, &covered.filter_map(|pick| self.value_of(pick.candidate)));
        }

        let compare = |pick: &Pick<'_>| equals(value, self.value_of(pick.candidate)?);
        match self.kind {
            Kind::Match => {
                let first = picks.iter().find(|pick| self.covers(pick.request));
                first.is_none_or(|pick| compare(pick) == Some(true))
            }
            Kind::Distinct => {
                picks.iter().filter(|pick| self.covers(pick.request)).all(|pick| compare(pick) == Some(false))
            }
            Kind::PartlyDistinct => picks
                .chunk_by(|a, b| a.owner == b.owner)
                .filter_map(<[_]>::last)
                .filter(|pick| self.covers(pick.request) && !(is_relaxed && pick.owner == proposal.owner))
                .all(|pick| compare(pick) == Some(false)),
        }
    }

    /// Whether a device's list attribute satisfies the constraint, given those of the `earlier` devices (KEP-5491). For
    /// `matchAttribute`, all lists must share an element. For `distinctAttribute`, no two lists may share one.
    // DIVERGES: Since v1.38, kube-scheduler fails the cycle for device objects that an API server rejects, such as an
    // attribute without a value in a constraint, or a negative consumed capacity; here they are not checked.
    fn allows_set<'d>(
        &self,
        new: &DeviceAttribute,
        earlier: &(impl Iterator<Item = &'d DeviceAttribute> + Clone),
    ) -> bool {
        let contains = |set, element: Element<'_>| elements(set).any(|other| other == element);
        match self.kind {
            Kind::Match => elements(new).any(|element| earlier.clone().all(|set| contains(set, element))),
            Kind::Distinct | Kind::PartlyDistinct => {
                !elements(new).any(|element| earlier.clone().any(|set| contains(set, element)))
            }
        }
    }

    fn covers(&self, request: &Request<'_>) -> bool {
        self.requests.is_empty() || request.is_named_in(self.requests)
    }

    /// Returns the device's value of the attribute. A driver may omit its own domain from attribute names.
    fn value_of<'d>(&self, candidate: &CandidateDevice<'d>) -> Option<&'d DeviceAttribute> {
        let attributes = &candidate.device.attributes;
        if let Some(value) = attributes.get(self.attribute) {
            return Some(value);
        }

        // An attribute in the driver's own domain can be published without it.
        let (domain, name) = self.attribute.split_once('/')?;
        if *candidate.pool.id.driver != *domain {
            return None;
        }
        attributes.get(name)
    }
}

/// A scalar attribute, or an item of a list.
#[derive(Clone, Copy, PartialEq)]
enum Element<'a> {
    Int(i64),
    Bool(bool),
    String(&'a str),
    /// A semantic version without its build part.
    Version(&'a str),
}

fn elements(value: &DeviceAttribute) -> impl Iterator<Item = Element<'_>> {
    let ints = value.int.iter().chain(&value.ints).map(|it| Element::Int(*it));
    let bools = value.bool.iter().chain(&value.bools).map(|it| Element::Bool(*it));
    let strings = value.string.iter().chain(&value.strings).map(|it| Element::String(it));
    let versions = value.version.iter().chain(&value.versions).filter_map(|it| it.split('+').next());
    ints.chain(bools).chain(strings).chain(versions.map(Element::Version))
}

/// Whether two values have the same type and content; `None` if `new` has no scalar value. Versions compare as text.
fn equals(new: &DeviceAttribute, old: &DeviceAttribute) -> Option<bool> {
    fn field<T: PartialEq>(new: Option<&T>, old: Option<&T>) -> Option<bool> {
        new.is_some().then(|| new == old)
    }
    field(new.string.as_ref(), old.string.as_ref())
        .or_else(|| field(new.int.as_ref(), old.int.as_ref()))
        .or_else(|| field(new.bool.as_ref(), old.bool.as_ref()))
        .or_else(|| field(new.version.as_ref(), old.version.as_ref()))
}
