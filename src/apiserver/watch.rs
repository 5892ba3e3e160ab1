//! The WATCH handler: streams the changes after a resourceVersion.
//!
//! Behaves like the watch cache of kube-apiserver. Without a resourceVersion, the existing objects are sent
//! first; with `sendInitialEvents`, a bookmark marks their end. An object that stops matching the selector is
//! sent as DELETED, and one that starts matching as ADDED. A client that falls behind the retained history
//! receives 410 Expired and must relist.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use http::StatusCode;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Bytes, Frame};
use serde_json::json;
use tokio::time::Instant;

use schedscope_api::Time;
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;

use crate::body::{ApiResult, raw_json};
use crate::filter::Filter;
use crate::read::{Representation, requested_version};
use crate::route::Query;
use crate::status::{StatusDetails, failure};
use crate::watch_cache::{CachedObject, Change, WatchCache};

/// Duration of a watch if the client sets no `timeoutSeconds`.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(45 * 60);
/// Interval between bookmarks, for clients that allow them.
const BOOKMARK_INTERVAL: Duration = Duration::from_secs(30);

struct Watch {
    cache: Arc<WatchCache>,
    id: ResourceId,
    namespace: Option<String>,
    filter: Filter,
    representation: Representation,
    version: u64,
    /// Encoded events waiting to be sent.
    pending: VecDeque<Bytes>,
    version_updates: tokio::sync::watch::Receiver<u64>,
    has_bookmarks: bool,
    next_bookmark: Instant,
    end: Instant,
    has_ended: bool,
}

/// Starts a watch.
///
/// # Errors
/// Returns an error if the query parameters are invalid.
pub(super) fn watch(
    cache: &Arc<WatchCache>,
    id: ResourceId,
    namespace: Option<&str>,
    filter: Filter,
    query: &Query,
    representation: Representation,
) -> ApiResult {
    cache.on_watch(id);

    let sends_initial_events = query.is_set("sendInitialEvents");
    let version = requested_version(query)?;
    if sends_initial_events && query.get("resourceVersionMatch") != "NotOlderThan" {
        return Err(StatusError::new(
            422,
            "Invalid",
            "ListOptions.meta.k8s.io \"\" is invalid: resourceVersionMatch: Forbidden: sendInitialEvents requires \
             setting resourceVersionMatch to NotOlderThan",
        ));
    }

    let timeout = match query.get("timeoutSeconds").parse::<u64>() {
        Ok(seconds) if seconds > 0 => Duration::from_secs(seconds),
        _ => DEFAULT_TIMEOUT,
    };
    let has_bookmarks = query.is_set("allowWatchBookmarks");
    let now = Instant::now();
    let mut watch = Watch {
        cache: Arc::clone(cache),
        id,
        namespace: namespace.map(str::to_owned),
        filter,
        representation,
        version: version.unwrap_or_default(),
        pending: VecDeque::new(),
        version_updates: cache.version_updates(),
        has_bookmarks,
        next_bookmark: now + BOOKMARK_INTERVAL,
        end: now + timeout.min(Duration::from_secs(24 * 3600)),
        has_ended: false,
    };

    if sends_initial_events || (version.is_none() && query.get("sendInitialEvents") != "false") {
        watch.queue_initial_events(sends_initial_events && has_bookmarks);
    } else if version.is_none() {
        watch.version = watch.cache.version();
    }

    let frames = futures::stream::unfold(watch, |mut watch| async move {
        let bytes = watch.next().await?;
        Some((Ok::<_, Infallible>(Frame::data(bytes)), watch))
    });
    let mut response = raw_json(StatusCode::OK, Bytes::new());
    *response.body_mut() = StreamBody::new(frames).boxed_unsync();
    Ok(response)
}

impl Watch {
    fn queue_initial_events(&mut self, sends_end_bookmark: bool) {
        let listed = self.cache.list(self.id, self.namespace.as_deref());
        self.version = listed.version;
        for object in listed.objects.iter().filter(|object| self.filter.matches(object)) {
            self.pending.push_back(self.event_line("ADDED", object, listed.now));
        }
        if sends_end_bookmark {
            self.pending.push_back(self.bookmark(true));
        }
    }

    fn event_line(&self, type_: &str, object: &CachedObject, now: Time) -> Bytes {
        let object = self.representation.encode(self.id, object, now);
        let mut event_line = Vec::with_capacity(object.len() + 40);
        event_line.extend_from_slice(format!("{{\"type\":\"{type_}\",\"object\":").as_bytes());
        event_line.extend_from_slice(&object);
        event_line.extend_from_slice(b"}\n");
        Bytes::from(event_line)
    }

    fn bookmark(&self, is_end_of_initial: bool) -> Bytes {
        let mut metadata = json!({"resourceVersion": self.version.to_string(), "creationTimestamp": null});
        if is_end_of_initial {
            metadata["annotations"] = json!({"k8s.io/initial-events-end": "true"});
        }

        let object = match self.representation {
            Representation::Full => json!({
                "kind": self.id.get().kind, "apiVersion": self.id.get().api_version(), "metadata": metadata,
            }),
            Representation::Metadata => json!({
                "kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": metadata,
            }),
            Representation::Table(_) => json!({
                "kind": "Table", "apiVersion": "meta.k8s.io/v1",
                "metadata": {"resourceVersion": self.version.to_string()}, "columnDefinitions": null,
                "rows": [{"cells": [], "object": {
                    "kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": metadata,
                }}],
            }),
        };

        Bytes::from(format!("{}\n", json!({"type": "BOOKMARK", "object": object})))
    }

    /// Returns the next chunk of the stream, or `None` when the watch ends.
    async fn next(&mut self) -> Option<Bytes> {
        loop {
            if !self.pending.is_empty() {
                return Some(self.take_pending());
            }
            if self.has_ended {
                return None;
            }

            // Mark the current version as seen, so that any later change ends the wait below.
            self.version_updates.borrow_and_update();
            self.queue_changes();
            if !self.pending.is_empty() || self.has_ended {
                continue;
            }

            let until = if self.has_bookmarks { self.next_bookmark.min(self.end) } else { self.end };
            tokio::select! {
                changed = self.version_updates.changed() => if changed.is_err() {
                    return None;
                },
                () = tokio::time::sleep_until(until) => {
                    self.has_ended = until >= self.end;
                    self.next_bookmark = until + BOOKMARK_INTERVAL;
                    if self.has_bookmarks {
                        self.pending.push_back(self.bookmark(false));
                    }
                }
            }
        }
    }

    fn take_pending(&mut self) -> Bytes {
        if self.pending.len() == 1 {
            return self.pending.pop_front().unwrap_or_default();
        }
        let mut chunk = Vec::new();
        while chunk.len() < 1 << 16
            && let Some(event) = self.pending.pop_front()
        {
            chunk.extend_from_slice(&event);
        }
        Bytes::from(chunk)
    }

    fn queue_changes(&mut self) {
        match self.cache.changes_since(self.id, self.version) {
            Ok((changes, version)) => {
                let now = self.cache.now();
                for change in &changes {
                    if let Some((type_, object)) = self.event_for(change) {
                        let event_line = self.event_line(type_, object, now);
                        self.pending.push_back(event_line);
                    }
                }
                self.version = self.version.max(version);
            }
            Err(too_old) => {
                let message =
                    format!("too old resource version: {} ({})", self.version, too_old.oldest_version);
                let status = failure(&StatusError::new(410, "Expired", message), &StatusDetails::default());
                let event_line = format!("{}\n", json!({"type": "ERROR", "object": status}));
                self.pending.push_back(Bytes::from(event_line));
                self.has_ended = true;
            }
        }
    }

    /// Returns the watch event for a change after applying the selectors, if any.
    fn event_for<'a>(&self, change: &'a Change) -> Option<(&'static str, &'a CachedObject)> {
        let matched = change.old.as_ref().is_some_and(|old| self.filter.matches(old));
        let matches = !change.is_deleted && self.filter.matches(&change.new);
        let type_ = match (matched, matches) {
            (false, false) => return None,
            (false, true) => "ADDED",
            (true, true) => "MODIFIED",
            (true, false) => "DELETED",
        };
        Some((type_, &change.new))
    }
}
