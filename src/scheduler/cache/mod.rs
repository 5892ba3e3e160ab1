//! The scheduler cache: all nodes with their bound and assumed pods.
//!
//! Mirrors `pkg/scheduler/backend/cache`. The cache reflects watch events plus the pods that the scheduler
//! *assumes*: a pod counts against a node as soon as that node is selected. Assumed pods do not expire. A
//! scheduling cycle reads a [`Snapshot`](crate::framework::Snapshot), which the cache updates between cycles.
//!
//! Pod groups are not tracked here.

mod image_states;
mod node_tree;
mod scheduler_cache;
#[cfg(test)]
mod tests;

pub use node_tree::search_order;
pub use scheduler_cache::{Cache, CacheError, SnapshotUpdate};
