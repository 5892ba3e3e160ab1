//! The reflector: lists and watches one kind, and restarts as needed.
//!
//! The kube crate's watcher provides streaming lists, bookmarks and relisting after 410. This module adds
//! three fallbacks: from a streaming list that does not complete to a paginated list, from a forbidden cluster-wide
//! watch to one namespace, and from an API version that is not served to one that is. Objects are reduced on arrival to the fields that the scheduler reads.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::StreamExt as _;
use kube::api::{ApiResource, GroupVersionKind, ListParams};
use kube::runtime::utils::Backoff as _;
use kube::runtime::watcher::{self, DefaultBackoff, Event};
use kube::{Api, Client};
use serde_json::Value;
use tokio::sync::mpsc::Sender;
use tokio::time::{sleep, timeout};

use schedscope_api::conversion::Conversion;
use schedscope_api::manifest::read_last_status;
use schedscope_api::url::mask_urls;
use schedscope_api::{Kind, NamespacedName, Object, Str};
use schedscope_scheduler::hold;

use crate::connect::describe_error;
use crate::informers::Report;
use crate::interner::Interner;
use crate::list::served_version;
use crate::takeover::Backlog;
use crate::transform::{strip_unused_fields, strip_unused_pod_fields};
use crate::watched_object::WatchedObject;

/// The field selector for the pods that the scheduler watches.
const NON_TERMINAL_PODS: &str = "status.phase!=Succeeded,status.phase!=Failed";
/// Server-side timeout of a watch, in seconds. The next watch resumes where it ended.
const WATCH_TIMEOUT_SECS: u32 = 290;
/// How long a stream must be silent before a streaming list counts as stalled, or a retried watch as resumed.
const SILENCE: Duration = Duration::from_secs(10);

/// Which objects the reflectors request.
#[derive(Clone, Debug)]
pub struct WatchScope {
    /// The namespace in which a namespaced kind is watched if its first cluster-wide request is forbidden.
    pub fallback_namespace: Option<Str>,
    /// Whether to request the pods that have succeeded or failed. kube-scheduler does not, and receives a deletion
    /// without the last status instead.
    pub includes_finished_pods: bool,
}

/// Reports all changes to a kind until the receiver is dropped.
pub async fn reflect(client: Client, kind: Kind, scope: WatchScope, reports: Sender<(Kind, Report)>) {
    let mut reflector = Reflector {
        client,
        kind,
        version: kind.api_version(),
        reports,
        interner: Interner::default(),
        namespace: None,
        fallback_namespace: if kind.is_namespaced() { scope.fallback_namespace } else { None },
        includes_finished_pods: scope.includes_finished_pods,
        is_streaming: true,
    };

    loop {
        match reflector.watch().await {
            WatchEnd::ReceiverClosed => return,
            WatchEnd::StreamingFailed(reason) => {
                let resource = kind.resource();
                tracing::debug!(target: "live", "{resource}: falling back from a streaming list to LIST: {reason}");
                reflector.is_streaming = false;
            }
            WatchEnd::ServedAs(version) => reflector.version = version,
            WatchEnd::Restricted(namespace) => {
                reflector.namespace = Some(namespace.clone());
                if !reflector.send(Report::Restricted { namespace }).await {
                    return;
                }
            }
        }
    }
}

enum WatchEnd {
    ReceiverClosed,
    StreamingFailed(StreamingFailure),
    /// The kind is forbidden cluster-wide and must be watched in this namespace.
    Restricted(Str),
    /// The kind must be watched in this API version.
    ServedAs(&'static str),
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum StreamingFailure {
    #[error("{0}")]
    Error(String),
    #[error("the stream closed before the end of the list")]
    Closed,
    #[error("the stream stalled before the end of the list")]
    Stalled,
    #[error("the server sends changes without marking the end of the list")]
    Unmarked,
}

/// The progress of a streaming list, which ends with a bookmark.
#[derive(Default)]
struct StreamingList {
    /// The objects received so far. `None` until the server has accepted the request.
    keys: Option<BTreeSet<NamespacedName>>,
    is_complete: bool,
}

impl StreamingList {
    /// Tracks an event of the watcher.
    ///
    /// # Errors
    /// Returns an error if the event shows that the list will not complete.
    fn observe(&mut self, event: &watcher::Result<Event<WatchedObject>>) -> Result<(), StreamingFailure> {
        match event {
            // The watcher starts again without an error when the stream ends.
            Ok(Event::Init) if self.keys.is_some() => return Err(StreamingFailure::Closed),
            Ok(Event::Init) => *self = Self { keys: Some(BTreeSet::new()), is_complete: false },
            Ok(Event::InitApply(object)) => {
                // A server that ignores `sendInitialEvents` is never silent if its objects keep changing.
                if !self.keys.get_or_insert_default().insert(object.key()) {
                    return Err(StreamingFailure::Unmarked);
                }
            }
            Ok(Event::InitDone) => *self = Self { keys: None, is_complete: true },
            Ok(Event::Apply(_) | Event::Delete(_)) => {}
            // After 410, the watcher lists again.
            Err(watcher::Error::WatchError(status)) if self.is_complete && status.code == 410 => {
                self.is_complete = false;
            }
            Err(_) if self.is_complete => {}
            // These responses are about the kind, not about streaming.
            Err(watcher::Error::WatchStartFailed(kube::Error::Api(status)))
                if matches!(status.code, 401 | 403 | 404) => {}
            Err(error) => return Err(StreamingFailure::Error(message_of(error))),
        }
        Ok(())
    }
}

/// The state of a reflector that outlasts its watchers.
struct Reflector {
    client: Client,
    kind: Kind,
    /// The watched API version.
    version: &'static str,
    reports: Sender<(Kind, Report)>,
    interner: Interner,
    /// The watched namespace, or `None` for the whole cluster.
    namespace: Option<Str>,
    /// Cleared once the server has allowed a cluster-wide request, so that an armed scheduler never continues
    /// with a part of the cluster.
    fallback_namespace: Option<Str>,
    includes_finished_pods: bool,
    /// Whether the initial objects are requested with the watch (`sendInitialEvents`) instead of by LIST.
    is_streaming: bool,
}

impl Reflector {
    /// Runs a watcher until it must be replaced by one with other parameters.
    async fn watch(&mut self) -> WatchEnd {
        let mut stream = std::pin::pin!(watcher::watcher(self.api(), self.config()));
        let mut streaming = self.is_streaming.then(StreamingList::default);
        let mut backoff = DefaultBackoff::default();
        let mut is_retrying = false;

        loop {
            let report = match timeout(SILENCE, stream.next()).await {
                Ok(Some(event)) => {
                    if let Some(list) = &mut streaming
                        && let Err(failure) = list.observe(&event)
                    {
                        return WatchEnd::StreamingFailed(failure);
                    }
                    if let Some(namespace) = self.take_fallback(&event) {
                        return WatchEnd::Restricted(namespace);
                    }
                    if let Some(version) = self.other_version(&event).await {
                        return WatchEnd::ServedAs(version);
                    }

                    // A paginated list emits `Init` before its first request, so that is no sign of success.
                    if !matches!(event, Err(_) | Ok(Event::Init)) {
                        backoff.reset();
                    }
                    if is_retrying
                        && matches!(event, Ok(Event::Apply(_)))
                        && !self.send(Report::Resumed).await
                    {
                        return WatchEnd::ReceiverClosed;
                    }
                    is_retrying = event.is_err();
                    self.report_of(event)
                }
                Ok(None) => return WatchEnd::ReceiverClosed,
                Err(_) if streaming.as_ref().is_some_and(|list| !list.is_complete) => {
                    return WatchEnd::StreamingFailed(StreamingFailure::Stalled);
                }
                // The watcher emits nothing when it resumes a watch, and most kinds rarely change.
                Err(_) if is_retrying && is_reachable(&self.client).await => {
                    is_retrying = false;
                    Report::Resumed
                }
                Err(_) => continue,
            };

            if !self.send(report).await {
                return WatchEnd::ReceiverClosed;
            }
            if is_retrying {
                sleep(backoff.next().unwrap_or(SILENCE)).await;
            }
        }
    }

    /// Returns false if the receiver was dropped.
    async fn send(&self, report: Report) -> bool {
        self.reports.send((self.kind, report)).await.is_ok()
    }

    fn api(&self) -> Api<WatchedObject> {
        let client = self.client.clone();
        let resource = api_resource_in(self.kind, self.version);
        match &self.namespace {
            Some(namespace) => Api::namespaced_with(client, namespace, &resource),
            None => Api::all_with(client, &resource),
        }
    }

    fn config(&self) -> watcher::Config {
        let mut config = watcher::Config::default().timeout(WATCH_TIMEOUT_SECS);
        if self.kind == Kind::Pod && !self.includes_finished_pods {
            config = config.fields(NON_TERMINAL_PODS);
        }
        if self.is_streaming { config.streaming_lists() } else { config }
    }

    /// Returns the namespace to continue in, if the event denies the first cluster-wide request.
    fn take_fallback(&mut self, event: &watcher::Result<Event<WatchedObject>>) -> Option<Str> {
        match event.as_ref().map_err(|error| status_of(error).map(|status| status.code)) {
            Err(Some(403)) => return self.fallback_namespace.take(),
            Ok(Event::InitDone) | Err(Some(404)) => self.fallback_namespace = None,
            _ => {}
        }
        None
    }

    /// Returns the API version to continue in, if the event shows that the server does not serve the watched one.
    async fn other_version(&self, event: &watcher::Result<Event<WatchedObject>>) -> Option<&'static str> {
        status_of(event.as_ref().err()?).filter(|status| status.code == 404)?;
        let served = timeout(SILENCE, served_version(&self.client, self.kind)).await.ok()?;
        served.filter(|version| *version != self.version)
    }

    fn report_object(&mut self, object: WatchedObject, report: fn(Object) -> Report) -> Report {
        let phase = object.fields.get("status").and_then(|status| status["phase"].as_str());
        // Decoding strips the statuses of the containers.
        let finished =
            matches!(phase, Some("Succeeded" | "Failed")).then(|| Value::Object(object.fields.clone()));

        match (decode(self.kind, self.version, object), finished) {
            (Ok(Object::Pod(pod)), Some(whole)) => Report::Finished(read_last_status(pod, whole)),
            (Ok(mut object), _) => {
                self.interner.intern(&mut object);
                report(object)
            }
            (Err((key, error)), _) => Report::Unreadable { key, error },
        }
    }

    fn report_of(&mut self, event: watcher::Result<Event<WatchedObject>>) -> Report {
        match event {
            Ok(Event::Init) => Report::Listing,
            Ok(Event::InitApply(object)) => self.report_object(object, Report::Listed),
            Ok(Event::InitDone) => Report::ListDone,
            Ok(Event::Apply(object)) => self.report_object(object, Report::Applied),
            Ok(Event::Delete(object)) => Report::Deleted(object.key()),
            Err(error) => match status_of(&error).map(|status| status.code) {
                Some(401 | 403) => Report::Forbidden { message: message_of(&error) },
                Some(404) => Report::Absent,
                _ => Report::Failing { error: message_of(&error) },
            },
        }
    }
}

/// Returns whether the API server responds. A watch request to an unreachable server is silent too.
async fn is_reachable(client: &Client) -> bool {
    match timeout(SILENCE, client.apiserver_version()).await {
        Ok(Err(kube::Error::Api(status))) => status.code == 403,
        Ok(result) => result.is_ok(),
        Err(_) => false,
    }
}

/// Lists the Pending pods. Unlike a watch, the list has every write that has completed.
pub(crate) async fn list_backlog(client: &Client) -> Result<Backlog, kube::Error> {
    let api = Api::<WatchedObject>::all_with(client.clone(), &api_resource(Kind::Pod));
    let mut params = ListParams::default().fields(&format!("spec.nodeName=,{NON_TERMINAL_PODS}")).limit(500);
    let mut backlog = Backlog::default();

    loop {
        let page = api.list(&params).await?;
        backlog.version = page.metadata.resource_version.and_then(|version| version.parse().ok());
        for object in page.items {
            // The informer reports a pod that cannot be decoded.
            let Ok(Object::Pod(pod)) = decode(Kind::Pod, Kind::Pod.api_version(), object) else { continue };
            backlog.pending.insert(pod.uid().clone());
            if hold::reported(&pod).is_some() {
                backlog.held.push(pod);
            }
        }

        match page.metadata.continue_ {
            Some(token) if !token.is_empty() => params = params.continue_token(&token),
            _ => return Ok(backlog),
        }
    }
}

pub(crate) fn api_resource(kind: Kind) -> ApiResource {
    api_resource_in(kind, kind.api_version())
}

fn api_resource_in(kind: Kind, api_version: &str) -> ApiResource {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let gvk = GroupVersionKind::gvk(group, version, kind.as_str());
    ApiResource::from_gvk_with_plural(&gvk, kind.resource())
}

/// Decodes the fields that the scheduler reads from an object in the given API version.
fn decode(kind: Kind, version: &str, object: WatchedObject) -> Result<Object, (NamespacedName, String)> {
    let key = object.key();
    let mut value = Value::Object(object.fields);
    Conversion::find(version, kind.as_str())
        .and_then(|conversion| conversion.map_or(Ok(()), |it| it.apply(&mut value)))
        .map_err(|error| (key.clone(), error.to_string()))?;
    match (value.as_object_mut(), kind) {
        (Some(fields), Kind::Pod) => strip_unused_pod_fields(fields),
        (Some(fields), _) => strip_unused_fields(fields),
        (None, _) => {}
    }
    Object::from_json(kind, &value).map_err(|error| (key, error.to_string()))
}

fn status_of(error: &watcher::Error) -> Option<&kube::core::Status> {
    match error {
        watcher::Error::WatchError(status) => Some(status),
        watcher::Error::InitialListFailed(kube::Error::Api(status))
        | watcher::Error::WatchStartFailed(kube::Error::Api(status))
        | watcher::Error::WatchFailed(kube::Error::Api(status)) => Some(status),
        _ => None,
    }
}

fn message_of(error: &watcher::Error) -> String {
    status_of(error).map_or_else(|| describe_error(error), |status| mask_urls(&status.message).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    type Item = watcher::Result<Event<WatchedObject>>;

    fn listed(name: &str) -> Event<WatchedObject> {
        Event::InitApply(serde_json::from_value(serde_json::json!({"metadata": {"name": name}})).unwrap())
    }

    fn status(code: u16) -> Box<kube::core::Status> {
        Box::new(kube::core::Status { code, message: format!("code {code}"), ..Default::default() })
    }

    fn in_stream(code: u16) -> watcher::Error {
        watcher::Error::WatchError(status(code))
    }

    fn response(code: u16) -> watcher::Error {
        watcher::Error::WatchStartFailed(kube::Error::Api(status(code)))
    }

    fn outcome(events: &[Item]) -> Result<(), StreamingFailure> {
        let mut list = StreamingList::default();
        events.iter().try_for_each(|event| list.observe(event))
    }

    #[test]
    fn streaming_list_fails_if_it_cannot_reach_its_bookmark() {
        let error = |code| Err(StreamingFailure::Error(format!("code {code}")));
        assert_eq!(outcome(&[Err(response(422))]), error(422));
        assert_eq!(outcome(&[Ok(Event::Init), Err(in_stream(500))]), error(500));
        assert_eq!(outcome(&[Ok(Event::Init), Err(in_stream(410))]), error(410));
        let closed = [Ok(Event::Init), Ok(listed("a")), Ok(Event::Init)];
        assert_eq!(outcome(&closed), Err(StreamingFailure::Closed));
        let changing = [Ok(Event::Init), Ok(listed("a")), Ok(listed("b")), Ok(listed("a"))];
        assert_eq!(outcome(&changing), Err(StreamingFailure::Unmarked));
        let relist = [Ok(Event::Init), Ok(Event::InitDone), Err(in_stream(410)), Err(response(400))];
        assert_eq!(outcome(&relist), error(400));
    }

    #[test]
    fn denied_requests_and_errors_of_the_later_watch_do_not_end_streaming() {
        let list = || [Ok(Event::Init), Ok(listed("a")), Ok(Event::InitDone)];
        let denied = [Err(response(403)), Err(response(404))];
        let watch = [Err(response(503)), Err(in_stream(500)), Err(in_stream(410))];
        let events: Vec<Item> = denied.into_iter().chain(list()).chain(watch).chain(list()).collect();
        assert_eq!(outcome(&events), Ok(()));
    }

    #[test]
    fn decodes_scheduler_fields_and_names_the_invalid_object() {
        let object = |cpu: Value| {
            let text = serde_json::json!({
                "apiVersion": "v1", "kind": "Node",
                "metadata": {"name": "n1", "managedFields": [{"manager": "kubelet"}]},
                "status": {"allocatable": {"cpu": cpu}, "nodeInfo": {"machineID": "x"}},
            });
            decode(Kind::Node, "v1", serde_json::from_value(text).unwrap())
        };
        assert_eq!(object(Value::from("4")).unwrap().key().to_string(), "n1");
        assert_eq!(object(Value::from("four")).unwrap_err().0.to_string(), "n1");
    }
}
