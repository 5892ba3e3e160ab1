//! Reads a cluster again when its Pending pods may have changed.
//!
//! A complete read is expensive for the API server. Between reads, a few filtered watches wait for a reason to read.

use std::time::Duration;

use kube::Client;
use tokio::time::{Instant, sleep_until, timeout_at};

use schedscope_api::dump::ClusterDump;

use super::{ClusterReadError, ReadOptions, read_cluster};
use crate::watch::{Collection, Event, Start, Watch};

/// The resources and field selectors whose changes start a read.
const TRIGGERS: [(&str, &str); 2] = [("pods", "status.phase=Pending"), ("events", "reason=FailedCreate")];
/// Minimum time between the end of a read and the start of the next.
const MIN_PAUSE: Duration = Duration::from_secs(2);
/// The pause after a read is at least this multiple of the read's duration, which bounds the load on the server.
const PAUSE_FACTOR: u32 = 10;
/// The time after the pause at which the cluster is read without a trigger, since other kinds can change a cause.
const RESYNC: Duration = Duration::from_secs(60);

/// Returns successive states of a cluster.
pub struct ClusterPoller {
    client: Client,
    options: ReadOptions,
    /// The namespace to watch, or `None` for all.
    namespace: Option<String>,
    /// The earliest start of the next read.
    not_before: Option<Instant>,
    /// The watches that report changes since the last read began.
    watches: Vec<Watch>,
}

impl ClusterPoller {
    /// Creates a poller that reads the whole cluster and watches the pods of `namespace`, or of all namespaces.
    pub const fn new(client: Client, options: ReadOptions, namespace: Option<String>) -> Self {
        Self { client, options, namespace, not_before: None, watches: Vec::new() }
    }

    /// Reads the cluster: the first time at once, and then after a change or a timeout.
    ///
    /// # Errors
    /// Returns the error of [`read_cluster`]. The next call tries again.
    pub async fn next(&mut self) -> Result<ClusterDump, ClusterReadError> {
        if let Some(not_before) = self.not_before {
            sleep_until(not_before).await;
            let changes: Vec<_> =
                self.watches.iter_mut().map(|watch| Box::pin(wait_for_change(watch))).collect();
            if changes.is_empty() {
                sleep_until(not_before + RESYNC / 4).await;
            } else {
                // A timeout is a reason to read too.
                let _ = timeout_at(not_before + RESYNC, futures::future::select_all(changes)).await;
            }
        }

        let start = Instant::now();
        let mut watches = Vec::new();
        for (resource, selector) in TRIGGERS {
            watches.extend(self.watch(resource, selector).await);
        }

        let result = read_cluster(&self.client, &self.options).await;
        self.watches = if result.is_ok() { watches } else { Vec::new() };
        self.not_before = Some(Instant::now() + MIN_PAUSE.max(start.elapsed() * PAUSE_FACTOR));
        result
    }

    /// Returns a watch that starts at the current state, or `None` if the resource cannot be listed.
    async fn watch(&mut self, resource: &str, selector: &str) -> Option<Watch> {
        for namespace in [self.namespace.as_deref(), Some(&*self.options.namespace)] {
            let collection = Collection::new("v1", namespace, resource, selector);
            let mut watch = Watch::new(self.client.clone(), collection, Start::Now);
            if let Event::ListDone = watch.next().await {
                return Some(watch);
            }
        }
        None
    }
}

impl std::fmt::Debug for ClusterPoller {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClusterPoller").field("namespace", &self.namespace).finish_non_exhaustive()
    }
}

/// Waits for the first change. If the watch fails, as it does without permission, waits forever.
async fn wait_for_change(watch: &mut Watch) {
    while let Event::Failed(_) | Event::Resumed = watch.next().await {}
}
