//! Per-driver volume counts and limits of a node, as evaluated in a scheduling cycle.
//!
//! For display only; Filter does not use them.

use std::fmt;
use std::sync::Arc;

use super::IncomingVolumes;
use super::cache::NodeUsage;
use super::usage::placeholder_claim;
use crate::framework::CycleState;
use schedscope_api::{SharedHashMap, Str};

/// The volume usage of the nodes at the time of Filter.
#[derive(Clone, Debug)]
pub(super) struct EvaluatedNodes {
    /// It shares its memory with the cache, so it can also have nodes that are deleted.
    pub(super) usage: SharedHashMap<Str, Arc<NodeUsage>>,
    pub(super) n_nodes: usize,
}

/// The volume usage of one CSI driver on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DriverUse {
    /// The driver name.
    pub driver: Str,
    /// The number of volumes used by pods on the node.
    pub used: usize,
    /// The number of attached volumes that no pod on the node uses.
    pub attached: usize,
    /// The incoming pod's volumes that no pod on the node uses yet.
    pub new: Vec<NewVolume>,
    /// The number of the incoming pod's volumes that are already in use on the node.
    pub shared: usize,
    /// The limit in the node's `CSINode`, or `None` if there is none.
    pub limit: Option<i64>,
}

/// A volume that the incoming pod would add to the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NewVolume {
    /// An existing volume, identified by its CSI volume handle.
    Handle(String),
    /// A volume that will be provisioned for this claim.
    ForClaim(String),
}

impl fmt::Display for NewVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Handle(handle) => f.write_str(handle),
            Self::ForClaim(claim) => write!(f, "a new volume for claim {claim}"),
        }
    }
}

impl DriverUse {
    /// Returns the number of volumes including those of the incoming pod.
    pub fn total(&self) -> usize {
        self.used + self.attached + self.new.len()
    }

    /// Whether the total exceeds the limit. Always false if the pod adds no volume.
    pub(crate) fn is_exceeded(&self) -> bool {
        let total = i64::try_from(self.total()).unwrap_or(i64::MAX);
        !self.new.is_empty() && self.limit.is_some_and(|limit| total > limit)
    }
}

/// Returns the node's usage for each driver of the pod's volumes, sorted by driver name. Returns `None` if
/// Filter did not evaluate the node or the volumes cannot be determined.
pub fn explain_limits(state: &CycleState, node: &Str) -> Option<Vec<DriverUse>> {
    let usage = state.read::<EvaluatedNodes>()?.usage.get(node)?;
    let incoming = state.read::<IncomingVolumes>()?.on(usage.migration).as_ref().ok()?;
    let used = usage.used.as_ref().ok()?;

    let mut drivers: Vec<&Str> = incoming.values().collect();
    drivers.sort();
    drivers.dedup();

    let explain = |driver: &Str| {
        let incoming = incoming.iter().filter(|(_, other)| *other == driver).map(|(name, _)| name);
        let (shared, new): (Vec<&String>, Vec<&String>) = incoming.partition(|name| used.contains_key(*name));
        let new = new.into_iter().map(|name| {
            let handle = name.strip_prefix(&**driver).and_then(|rest| rest.strip_prefix('/')).unwrap_or(name);
            match placeholder_claim(handle) {
                Some(claim) => NewVolume::ForClaim(claim.to_owned()),
                None => NewVolume::Handle(handle.to_owned()),
            }
        });
        DriverUse {
            driver: driver.clone(),
            used: used.values().filter(|other| *other == driver).count(),
            attached: usage.attached.values().filter(|other| *other == driver).count(),
            new: new.collect(),
            shared: shared.len(),
            limit: usage.limits.get(driver).copied(),
        }
    };

    Some(drivers.into_iter().map(explain).collect())
}
