//! Kubernetes API objects and the basic value types used throughout the program.
//!
//! Objects are projections that keep only the fields a scheduler reads. Quantities and times are parsed once
//! during decoding, and decoded objects are immutable behind an `Arc`. This crate does no I/O.

pub mod autoscaling;
pub mod backup;
pub mod control_plane;
pub mod conversion;
pub mod custom_workloads;
pub mod digest;
pub mod dump;
pub mod field;
pub mod go_text;
pub mod hidden;
pub mod inventory;
pub mod key;
pub mod label;
pub mod manifest;
pub mod names;
pub mod node_selector;
pub mod node_table;
pub mod objects;
pub mod pod_table;
pub mod quantity;
pub mod reported;
pub mod rng;
pub mod selector;
pub mod shared;
pub mod shell;
pub mod startup;
pub mod store;
pub mod summary;
pub mod template_digest;
pub mod text;
pub mod time;
pub mod transcript;
pub mod url;
pub mod version;
pub mod watch;
pub mod webhooks;
pub mod wildcard;
pub mod workloads;

pub use digest::{Digest, Digestible};
pub use go_text::{GoDuration, quoted as go_quoted};
pub use key::{NamespacedName, Str, Uid};
pub use pod_table::{PodChange, PodMap, PodTable};
pub use quantity::Quantity;
pub use rng::{Permutation, Rng};
pub use selector::Selector;
pub use shared::{Shared, SharedHashMap, SharedMap, SharedSet};
pub use store::{Kind, Object, ObjectStore, TypedObject};
pub use time::{Duration, Time};
pub use url::Url;
pub use version::{ClusterVersion, KubernetesVersion, SelectedVersion, VersionSource};
