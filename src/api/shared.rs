//! Tables whose copies share what neither has changed.
//!
//! Checkpoints, forks and views are copies of a scheduler, or of parts of it, and are made many times a second. What has
//! an entry for each pod is kept in one of these: a copy is O(1), and a change after it copies one path of a tree.

use imbl::shared_ptr::DefaultSharedPtr;
use rustc_hash::FxBuildHasher;

/// In the order of its keys; used as a `BTreeMap` is.
pub type SharedMap<K, V> = imbl::OrdMap<K, V>;

/// In order; used as a `BTreeSet` is.
pub type SharedSet<T> = imbl::OrdSet<T>;

/// For looking up alone: its order means nothing, and no decision may depend on it.
pub type SharedHashMap<K, V> = imbl::GenericHashMap<K, V, FxBuildHasher, DefaultSharedPtr>;
