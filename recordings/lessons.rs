//! The files of the built-in lessons, in course order.

macro_rules! files {
    ($($id:literal)+) => {
        &[$(($id, include_str!(concat!("lessons/", $id, ".toml"))),)+]
    };
}

/// The files of the course on placement and the queue, as pairs of ID and TOML text.
pub const BASICS: &[(&str, &str)] = files! {
    "overview"
    "queues"
    "backoff"
    "gates"
    "filter"
    "score"
    "normalization"
    "node-affinity"
    "taints"
    "ports"
    "pod-affinity"
    "spread"
    "images"
    "preemption"
    "budgets"
    "volumes"
    "volume-limits"
    "binding"
    "devices"
    "gangs"
    "profiles"
    "hints"
    "sampling"
    "reading"
    "placement"
    "startup"
};

/// The files of the course on how the framework runs plugins.
pub const INTERNALS: &[(&str, &str)] = files! {
    "skip"
    "cycle-state"
    "domain-counts"
    "normalize-score"
    "snapshot"
    "in-flight"
    "heaps"
    "timers"
    "dry-run"
    "two-passes"
    "volume-phases"
    "shared-state"
    "batching"
    "multipoint"
    "rules"
    "reserve"
    "permit"
};
