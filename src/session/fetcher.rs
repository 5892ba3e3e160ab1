//! Fetches the objects that a live console shows and the scheduler does not watch, for as long as a pane requests them.
//!
//! A call returns the latest result immediately, and starts a read on the runtime if one is due.

use std::error::Error;
use std::sync::mpsc::RecvTimeoutError;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use kube::Client;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::AbortHandle;

use schedscope_api::{Str, Time};
use schedscope_cluster::clock::now;
use schedscope_cluster::list::{
    EventRows, PodRows, ReadOptions, ReadScope, read_cluster, read_event_rows, read_pod_rows,
};
use schedscope_cluster::read_only::ReadOnlyClient;
use schedscope_sandbox::Supplement;
use schedscope_sandbox::job::JobHandle;

use crate::causes::lock;

/// Minimum pause between two reads of one list.
const LIST_PAUSE: Duration = Duration::from_secs(3);
/// Minimum pause between two reads of the supplement, which has a dozen lists.
const SUPPLEMENT_PAUSE: Duration = Duration::from_secs(10);
/// A pause is at least this multiple of the read's duration, which bounds the load on the API server.
const PAUSE_FACTOR: u32 = 10;
/// Maximum duration of a read.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(300);
/// The interval at which a blocking read checks whether its job is canceled.
const CANCEL_INTERVAL: Duration = Duration::from_millis(50);

type ReadResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// A finished read.
#[derive(Debug)]
pub struct Fetched<T> {
    /// When it started.
    pub at: Time,
    /// What it returned, or why it failed.
    pub result: ReadResult<Arc<T>>,
}

#[derive(Debug)]
struct Slot<T> {
    namespace: Option<Str>,
    latest: Option<Arc<Fetched<T>>>,
    reading: Option<AbortHandle>,
    not_before: Option<Instant>,
}

impl<T> Default for Slot<T> {
    fn default() -> Self {
        Self { namespace: None, latest: None, reading: None, not_before: None }
    }
}

/// The reads of one live session. Each public method returns `None` until its first read has finished.
#[derive(Debug)]
pub struct Fetcher {
    client: ReadOnlyClient,
    runtime: Handle,
    fallback_namespace: Option<Str>,
    supplement: Arc<Mutex<Slot<Supplement>>>,
    pods: Arc<Mutex<Slot<PodRows>>>,
    events: Arc<Mutex<Slot<EventRows>>>,
    /// Notified when a read has finished.
    pub(crate) finished: Arc<Notify>,
}

impl Fetcher {
    pub(crate) fn new(client: ReadOnlyClient, runtime: Handle, fallback_namespace: Option<Str>) -> Self {
        let (supplement, pods, events, finished) = Default::default();
        Self { client, runtime, fallback_namespace, supplement, pods, events, finished }
    }

    /// Returns the supplement, which the session also passes to its next [`Diagnoser`](crate::Diagnoser).
    pub fn supplement(&self) -> Option<Arc<Fetched<Supplement>>> {
        self.fetch(
            &self.supplement,
            self.fallback_namespace.as_ref(),
            SUPPLEMENT_PAUSE,
            |client, namespace| read_supplement(client, namespace, ReadScope::Unwatched),
        )
    }

    /// Reads now what the command line reads. Blocks for at most `limit`, or until `job` is canceled.
    pub(crate) fn fresh_supplement(&self, limit: Duration, job: &JobHandle) -> ReadResult<Supplement> {
        let read = read_supplement(
            self.client.as_client().clone(),
            self.fallback_namespace.clone(),
            ReadScope::Whole,
        );
        let (sender, receiver) = std::sync::mpsc::channel();
        let task = self.runtime.spawn(async move {
            // The receiver is gone if the job was canceled.
            let _ = sender.send(tokio::time::timeout(limit, read).await);
        });

        loop {
            match receiver.recv_timeout(CANCEL_INTERVAL) {
                Ok(result) => return result.map_err(|_| format!("it takes more than {limit:?}"))?,
                Err(RecvTimeoutError::Timeout) => job.check().inspect_err(|_| task.abort())?,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Returns the last supplement without starting a read.
    pub(crate) fn last_supplement(&self) -> Option<Arc<Supplement>> {
        lock(&self.supplement).latest.as_ref()?.result.as_ref().ok().cloned()
    }

    /// Returns the pods of a namespace, or of all.
    pub fn pods(&self, namespace: Option<&Str>) -> Option<Arc<Fetched<PodRows>>> {
        self.fetch(&self.pods, namespace, LIST_PAUSE, |client, namespace| async move {
            Ok(read_pod_rows(&client, namespace.as_deref()).await?)
        })
    }

    /// Returns the Events of a namespace, or of all.
    pub fn events(&self, namespace: Option<&Str>) -> Option<Arc<Fetched<EventRows>>> {
        self.fetch(&self.events, namespace, LIST_PAUSE, |client, namespace| async move {
            Ok(read_event_rows(&client, namespace.as_deref()).await?)
        })
    }

    fn fetch<T: Send + Sync + 'static, F: Future<Output = ReadResult<T>> + Send + 'static>(
        &self,
        shared: &Arc<Mutex<Slot<T>>>,
        namespace: Option<&Str>,
        pause: Duration,
        read: impl FnOnce(Client, Option<Str>) -> F,
    ) -> Option<Arc<Fetched<T>>> {
        let mut slot = lock(shared);
        if slot.namespace.as_ref() != namespace {
            slot.reading.iter().for_each(AbortHandle::abort);
            *slot = Slot { namespace: namespace.cloned(), ..Slot::default() };
        }

        if slot.reading.is_none() && slot.not_before <= Some(Instant::now()) {
            let namespace = namespace.cloned();
            let read = read(self.client.as_client().clone(), namespace.clone());
            let shared = Arc::clone(shared);
            let finished = Arc::clone(&self.finished);
            let task = self.runtime.spawn(async move {
                let start = Instant::now();
                let at = now();
                let result =
                    tokio::time::timeout(TIMEOUT, read).await.unwrap_or_else(|error| Err(error.into()));
                let pause = pause.max(start.elapsed() * PAUSE_FACTOR);

                let mut slot = lock(&shared);
                if slot.namespace != namespace {
                    return;
                }
                slot.latest = Some(Arc::new(Fetched { at, result: result.map(Arc::new) }));
                slot.reading = None;
                slot.not_before = Some(Instant::now() + pause);
                finished.notify_one();
            });
            slot.reading = Some(task.abort_handle());
        }

        slot.latest.clone()
    }
}

async fn read_supplement(
    client: Client,
    fallback_namespace: Option<Str>,
    scope: ReadScope,
) -> ReadResult<Supplement> {
    let is_whole = scope == ReadScope::Whole;
    let options = ReadOptions {
        scope,
        namespace: fallback_namespace.as_deref().unwrap_or(client.default_namespace()).to_owned(),
        annotations: Vec::new(),
        has_template_digests: is_whole,
        has_all_messages: true,
    };
    let dump = read_cluster(&client, &options).await?;
    Ok(tokio::task::spawn_blocking(move || Supplement::decode(dump, is_whole)).await??)
}
