//! The live cluster backend: watches a cluster, predicts its scheduling decisions, and schedules pods when
//! armed.
//!
//! `connect` resolves the API server, `reflector` lists and watches each kind, `informers` converts the
//! reports to inputs, `engine` runs the scheduler, `agreement` compares its decisions with the cluster's, and
//! `writer` sends the writes that `write_gate` allows. The session loop, input capture, history and forks are in
//! `schedscope_session::live`.

pub mod absence;
pub mod agreement;
pub mod alternatives;
pub mod audit;
pub mod cache_dump;
pub mod clock;
pub mod confirmation;
pub mod connect;
pub mod control;
mod disagreement;
pub mod download;
pub mod engine;
pub mod exec_auth;
pub mod extender;
pub mod heartbeat;
pub mod holds;
pub mod informers;
mod interner;
pub mod leader_election;
pub mod lease;
pub mod line_queue;
pub mod list;
pub mod metrics;
pub mod mutation;
pub mod mutation_log;
pub mod pod_ordering;
pub mod preflight;
pub mod rbac;
pub mod read_only;
pub mod reflector;
pub mod reload;
pub mod requests;
mod rotating_client;
pub mod scheduler_names;
mod transform;
mod transport;
mod userinfo;
pub mod version;
pub mod view;
mod watched_object;
pub mod write_gate;
pub mod writer;

pub use transform::STRIPPED_FIELDS_NOTICE;
