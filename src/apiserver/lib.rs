//! Serves the sandbox as a Kubernetes API on the loopback interface (`--serve-api`).
//!
//! This example publishes a sandbox, and lists its pods as the handler of `GET /api/v1/pods` does:
//!
//! ```
//! use schedscope_apiserver::publish::Publisher;
//! use schedscope_apiserver::watch_cache::WatchCache;
//! use schedscope_sandbox::store::resources::ResourceId;
//! use schedscope_sandbox::testkit::sandboxes::{pod, sandbox};
//!
//! let sandbox = sandbox(&pod("web", "1", "", ""));
//! let cache = WatchCache::new(1, sandbox.scheduler().now());
//! Publisher::new(cache.clone(), sandbox.api(), 0);
//!
//! let pods = cache.list(ResourceId::PODS, None).objects;
//! assert_eq!(pods[0].to_value()["metadata"]["name"], "web");
//! ```
//!
//! The session updates the [`watch_cache`] after every change, and the [`server`] answers reads from it. Writes become
//! session operations, so that they can be undone. Events and Leases are stored only in the watch cache, because they do
//! not affect the sandbox.
//!
//! Paths, responses, watches and tables follow kube-apiserver v1.36 for the resources of
//! [`schedscope_sandbox::store::resources`]. Admission webhooks, API aggregation and custom resources are not supported.

mod body;
mod container_statuses;
mod credentials;
mod discovery;
mod events;
mod events_and_leases;
mod field_manager;
mod field_validation;
mod filter;
mod handler;
mod printers;
mod protobuf;
pub mod publish;
mod read;
mod route;
pub mod server;
mod status;
mod table;
mod watch;
pub mod watch_cache;
mod write;

pub use protobuf::quantities_to_strings;
