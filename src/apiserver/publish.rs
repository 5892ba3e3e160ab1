//! Publishes the session's changes to the watch cache and forwards client writes to the session.
//!
//! A write reaches the session as a [`Ticket`] on its command channel and is applied like any other
//! operation. Its result is in the watch cache before the response is sent. Writes are rejected while the
//! user views a past position of the sandbox, because a background client would otherwise create a branch
//! there.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use hyper::body::Bytes;
use serde_json::Value;
use tokio::sync::oneshot;

use schedscope_api::Kind;
use schedscope_api::watch::WatchEvent;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::change_feed::FeedEntry;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::store::requests::{ClientRequest, RequestResult, StatusError};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::{self, UnstructuredChange};

use crate::body::to_bytes;
use crate::events::EventWriter;
use crate::events_and_leases;
use crate::watch_cache::{Changes, WatchCache};

/// The result of a successful write.
#[derive(Clone, Debug)]
pub struct Written {
    /// The object's current or last state. `None` if the write affected several objects.
    pub object: Option<Bytes>,
    /// Whether the object still exists.
    pub exists: bool,
}

/// The response to a write request.
pub type Reply = Result<Written, StatusError>;

#[derive(Debug)]
struct PendingWrite {
    request: Arc<ClientRequest>,
    is_dry_run: bool,
    reply: Mutex<Option<oneshot::Sender<Reply>>>,
}

/// A write request sent to the session, with its reply channel.
#[derive(Clone, Debug)]
pub struct Ticket(Arc<PendingWrite>);

impl PartialEq for Ticket {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Ticket {}

impl Ticket {
    /// Returns the write request.
    pub fn request(&self) -> &Arc<ClientRequest> {
        &self.0.request
    }

    /// Returns whether the write must not be persisted.
    pub fn is_dry_run(&self) -> bool {
        self.0.is_dry_run
    }

    /// Sends the result of a dry run to the client.
    pub fn respond_dry_run(&self, result: RequestResult) {
        self.respond(result.map(|object| Written { object: object.as_deref().map(to_bytes), exists: true }));
    }

    /// Sends the reply to the client. Only the first reply is delivered.
    pub fn respond(&self, reply: Reply) {
        let sender = self.0.reply.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(sender) = sender {
            // The client may have disconnected.
            let _ = sender.send(reply);
        }
    }

    /// Rejects the write with 503 Service Unavailable.
    pub fn reject(&self, message: &str) {
        self.respond(Err(StatusError::new(503, "ServiceUnavailable", message)));
    }
}

/// A handle that sends client writes to a session.
#[derive(Clone)]
pub struct SessionWriter(Arc<dyn Fn(Ticket) -> bool + Send + Sync>);

impl fmt::Debug for SessionWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Writer")
    }
}

impl SessionWriter {
    /// Creates a writer that passes tickets to `submit`, which returns `false` if the session has ended.
    pub fn new(submit: impl Fn(Ticket) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(submit))
    }

    /// Submits a write, optionally as a dry run, and waits for the result.
    ///
    /// # Errors
    /// Returns an error if the write is rejected or the session has ended.
    pub async fn write(&self, request: ClientRequest, is_dry_run: bool) -> Reply {
        let (sender, receiver) = oneshot::channel();
        let reply = Mutex::new(Some(sender));
        let ticket = Ticket(Arc::new(PendingWrite { request: Arc::new(request), is_dry_run, reply }));
        let ended = || StatusError::new(503, "ServiceUnavailable", "the sandbox has ended");
        if !(self.0)(ticket) {
            return Err(ended());
        }
        receiver.await.map_err(|_| ended())?
    }
}

/// The state that a session needs to update the watch cache.
#[derive(Debug)]
pub struct Publisher {
    cache: Arc<WatchCache>,
    events: EventWriter,
    /// The history's restore count at the last update of the watch cache.
    n_restores: u64,
}

impl Publisher {
    /// Fills `cache` from the sandbox. `n_restores` is the number of seeks in the session's history so far.
    pub fn new(cache: Arc<WatchCache>, api: &SandboxApi, n_restores: u64) -> Self {
        cache.change(|changes| fill(changes, api));
        Self { cache, events: EventWriter::default(), n_restores }
    }

    /// Brings the watch cache up to date: applies `feed`, or reloads the sandbox if `n_restores` has changed.
    pub fn publish(&mut self, sandbox: &Sandbox, feed: Vec<FeedEntry>, n_restores: u64) {
        let api = sandbox.api();
        let now = sandbox.now();
        if n_restores == self.n_restores && feed.is_empty() && self.cache.now() == now {
            return;
        }

        let was_restored = std::mem::replace(&mut self.n_restores, n_restores) != n_restores;
        let Self { cache, events, .. } = self;
        cache.change(|changes| {
            changes.set_now(now);
            if was_restored {
                // The filled cache already reflects the re-executed changes in the feed.
                fill(changes, api);
                events.remove_after(now, changes);
            } else {
                for entry in feed {
                    apply(entry, api, events, changes);
                }
            }
            events.refresh(now, changes);
        });
    }

    /// Builds the reply to `request` from the sandbox's `result`. Call it after [`Self::publish`], so that the
    /// reply has the object as the watch cache serves it.
    ///
    /// # Errors
    /// Returns the error in `result`.
    pub fn reply(&self, request: &ClientRequest, result: RequestResult) -> Reply {
        let object = result?;
        let cached = self.cache.get(request.resource, &request.key);
        let exists = cached.is_some();
        let cached = cached.map(|cached| cached.json.clone());
        Ok(Written { object: cached.or_else(|| object.as_deref().map(to_bytes)), exists })
    }
}

fn apply(entry: FeedEntry, api: &SandboxApi, events: &mut EventWriter, changes: &mut Changes<'_>) {
    match entry {
        FeedEntry::Event(event) => events.record(&event, api, changes),
        FeedEntry::Object(event) => {
            let Some(id) = ResourceId::from_projection_kind(event.object().kind()) else { return };
            match event {
                WatchEvent::Added(object) | WatchEvent::Modified { new: object, .. } => {
                    changes.put(id, unstructured::from_projection(api, &object));
                }
                // A terminal pod is published as an unstructured object instead.
                WatchEvent::Deleted(object) if unstructured::is_terminal_pod(api, &object) => {}
                WatchEvent::Deleted(object) => {
                    changes.remove(id, &object.key());
                    if object.kind() == Kind::Namespace {
                        events_and_leases::remove_all_in(changes, &object.key().name);
                    }
                }
            }
        }
        FeedEntry::Document(UnstructuredChange { resource: id, key, new, .. }) => {
            // A terminal pod may since have been replaced by another pod.
            let new = if id == ResourceId::PODS { unstructured::get(api, id, &key) } else { new };
            match new {
                Some(value) => _ = changes.put(id, Value::clone(&value)),
                None => _ = changes.remove(id, &key),
            }
        }
    }
}

/// Replaces the cached objects of every resource that differs from the sandbox.
fn fill(changes: &mut Changes<'_>, api: &SandboxApi) {
    for id in ResourceId::all().filter(|id| !events_and_leases::is_ephemeral(*id)) {
        let objects = unstructured::list(api, id);
        if !changes.matches(id, &objects) {
            changes.replace(id, &objects);
        }
    }
}
