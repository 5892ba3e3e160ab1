//! Kubernetes API objects and the basic value types used throughout the program.
//!
//! This example decodes a manifest and reads a request:
//!
//! ```
//! use schedscope_api::manifest::{Source, load};
//! use schedscope_api::{Object, Quantity};
//!
//! let text = "
//! apiVersion: v1
//! kind: Pod
//! metadata: {name: web}
//! spec:
//!   containers:
//!   - {name: web, image: nginx, resources: {requests: {cpu: 500m}}}
//! ";
//! let loaded = load(&[Source { name: "web.yaml".to_owned(), text: text.to_owned() }])?;
//!
//! let [Object::Pod(pod)] = loaded.objects.as_slice() else { panic!("the manifest has one pod") };
//! let requests = &pod.spec.containers[0].resources.requests;
//! assert_eq!(pod.key().to_string(), "default/web");
//! assert_eq!(requests.get("cpu"), Some(&"0.5".parse::<Quantity>()?));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The [`objects`] are projections that keep only the fields a scheduler reads. Quantities and times are parsed once,
//! during decoding, and decoded objects are immutable behind an `Arc`.
//!
//! # Large clusters
//!
//! An [`ObjectStore`] contains the objects of a cluster, and a clone of it takes constant time. Its [`PodTable`] indexes
//! the pods by node and by state, and lists the pods that differ between two clones. Use it instead of a scan of all pods.
//!
//! The pods of one template share their labels, containers, tolerations and affinity through [`Shared`]. Mutable access
//! copies a shared value, so code that runs for every pod first checks that it has something to change.
//!
//! # Incomplete input
//!
//! The [`inventory`] records which kinds an input lists, which were forbidden and which are absent. [`reported`] is the
//! part of it with the Events, failing conditions and owners of objects of any kind.

pub mod admission_policies;
pub mod autoscaling;
pub mod backup;
pub mod control_plane;
pub mod conversion;
pub mod cron;
pub mod custom_workloads;
pub mod digest;
pub mod distribution;
pub mod dump;
pub mod fact;
pub mod field;
pub mod finished_pod;
pub mod go_text;
pub mod hidden;
pub mod inventory;
pub mod key;
pub mod label;
mod label_index;
#[cfg(test)]
mod label_index_tests;
mod label_token;
pub mod lifecycle;
pub mod manifest;
pub mod names;
pub mod namespace_selector;
pub mod node_registration;
pub mod node_selector;
pub mod node_table;
pub mod objects;
pub mod omissions;
pub mod pod_table;
pub mod quantity;
pub mod reported;
pub mod rng;
pub mod selector;
pub mod selector_table;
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
pub mod workload_name;
pub mod workloads;

pub use digest::{Digest, Digestible};
pub use go_text::{GoDuration, quoted as go_quoted};
pub use key::{NamespacedName, Str, Uid, is_generated_uid};
pub use pod_table::{PodChange, PodMap, PodTable};
pub use quantity::Quantity;
pub use rng::{Permutation, Rng};
pub use selector::Selector;
pub use selector_table::{BudgetTable, SelectorTable, SelectsPods};
pub use shared::{Shared, SharedHashMap, SharedMap, SharedSet};
pub use store::{Kind, Object, ObjectStore, TypedObject};
pub use time::{Duration, Time};
pub use url::Url;
pub use version::{ClusterVersion, KubernetesVersion, SelectedVersion, VersionSource};
