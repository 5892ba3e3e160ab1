//! What a live console needs beyond the scheduler's watches, and what has been read of it.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use schedscope_api::{NamespacedName, Str, Time};
use schedscope_cluster::list::{EventRows, PodReport, PodRows};
use schedscope_sandbox::Supplement;

/// The result of reading from a cluster.
pub(crate) type ReadResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// Something that a pane shows and the scheduler does not watch.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// The workloads and Events that explain Pending pods.
    Supplement,
    /// The rows of the pods of a namespace, or of all.
    Pods(Option<Str>),
    /// The Events of a namespace, or of all.
    Events(Option<Str>),
    /// The containers and Events of a pod.
    Pod(NamespacedName),
}

/// A finished read.
#[derive(Debug)]
pub struct Fetched<T> {
    /// When it was last known to be current, or `None` if a watch shows that it still is.
    pub as_of: Option<Time>,
    /// What it returned, or why it failed.
    pub result: Result<Arc<T>, Arc<dyn Error + Send + Sync>>,
}

impl<T> Fetched<T> {
    pub(crate) fn new(result: ReadResult<T>, as_of: Option<Time>) -> Self {
        Self { as_of, result: result.map(Arc::new).map_err(Arc::from) }
    }
}

impl<T> Clone for Fetched<T> {
    fn clone(&self) -> Self {
        Self { as_of: self.as_of, result: self.result.clone() }
    }
}

/// The latest result for each [`Need`]. One is absent until its first read has finished.
#[derive(Clone, Debug, Default)]
pub struct Reads {
    /// It stays when it is no longer needed, because every diagnosis uses it.
    pub supplement: Option<Fetched<Supplement>>,
    /// The rows of pods, by namespace.
    pub pods: BTreeMap<Option<Str>, Fetched<PodRows>>,
    /// The Events, by namespace.
    pub events: BTreeMap<Option<Str>, Fetched<EventRows>>,
    /// The reports on single pods.
    pub pod_reports: BTreeMap<NamespacedName, Fetched<PodReport>>,
}

impl Reads {
    /// Returns whether the first read for a need has finished.
    pub fn has(&self, need: &Need) -> bool {
        match need {
            Need::Supplement => self.supplement.is_some(),
            Need::Pods(namespace) => self.pods.contains_key(namespace),
            Need::Events(namespace) => self.events.contains_key(namespace),
            Need::Pod(pod) => self.pod_reports.contains_key(pod),
        }
    }

    pub(crate) fn forget(&mut self, need: &Need) {
        match need {
            Need::Supplement => {}
            Need::Pods(namespace) => _ = self.pods.remove(namespace),
            Need::Events(namespace) => _ = self.events.remove(namespace),
            Need::Pod(pod) => _ = self.pod_reports.remove(pod),
        }
    }
}
