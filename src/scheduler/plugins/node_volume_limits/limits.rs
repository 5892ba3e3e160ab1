//! The lowest volume limit of each driver in the cluster.

use std::collections::BTreeMap;

use schedscope_api::objects::CSINode;
use schedscope_api::{Object, Str};

/// Returns the node's volume limit for each driver.
pub(super) fn limits(csi_node: &CSINode) -> BTreeMap<Str, i64> {
    let drivers = csi_node.spec.drivers.iter();
    drivers.filter_map(|driver| Some((driver.name.clone(), driver.allocatable?.count?.into()))).collect()
}

/// The number of CSINodes that have each limit for each driver.
#[derive(Clone, Debug, Default)]
pub(super) struct LimitCounts(BTreeMap<(Str, i64), usize>);

impl LimitCounts {
    /// Returns the lowest limit of a driver, or `None` if no node limits it.
    pub(super) fn lowest(&self, driver: &Str) -> Option<i64> {
        let ((found, limit), _) = self.0.range((driver.clone(), i64::MIN)..).next()?;
        (found == driver).then_some(*limit)
    }

    /// Applies a CSINode add, update or delete. Other kinds are ignored.
    pub(super) fn changed(&mut self, old: Option<&Object>, new: Option<&Object>) {
        if let Some(Object::CSINode(node)) = old {
            for key in limits(node) {
                match self.0.get_mut(&key) {
                    Some(n_nodes) if *n_nodes > 1 => *n_nodes -= 1,
                    Some(_) | None => drop(self.0.remove(&key)),
                }
            }
        }

        if let Some(Object::CSINode(node)) = new {
            for key in limits(node) {
                *self.0.entry(key).or_default() += 1;
            }
        }
    }
}
