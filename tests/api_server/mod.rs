//! The sandbox as a Kubernetes API: with the kube crate, with kubectl, and with a real kube-scheduler as client.
//!
//! The tests with kubectl and kube-scheduler are ignored by default; `tests/cluster` builds both programs with Go.

mod apply;
mod harness;
#[cfg(unix)]
mod k9s;
mod kubectl;
mod own_clients;
mod rewind;
mod scheduler;
mod verbs;
mod watches;
mod workloads;
