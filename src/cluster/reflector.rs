//! The reflector: lists and watches one kind, and restarts as needed.
//!
//! The kube crate's watcher provides watch-list if the server supports it, bookmarks, relisting after 410,
//! and exponential backoff after failures. Objects are reduced on arrival to the fields that the scheduler
//! reads.

use futures::StreamExt as _;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind};
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client};
use serde_json::Value;
use tokio::sync::mpsc::Sender;

use schedscope_api::{Kind, NamespacedName, Object};

use crate::connect::describe_error;
use crate::informers::Report;
use crate::interner::Interner;
use crate::transform::{strip_unused_fields, strip_unused_pod_fields};

/// The field selector for the pods that the scheduler watches.
pub(crate) const NON_TERMINAL_PODS: &str = "status.phase!=Succeeded,status.phase!=Failed";
/// Server-side timeout of a watch, in seconds. The next watch resumes where it ended.
const WATCH_TIMEOUT_SECS: u32 = 290;

/// How the initial objects are fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Listing {
    /// At the start of the watch (`sendInitialEvents`).
    Streamed,
    /// By a paginated list before the watch.
    Paged,
}

/// Reports all changes to a kind until the receiver is dropped.
pub async fn reflect(client: Client, kind: Kind, reports: Sender<(Kind, Report)>) {
    let mut interner = Interner::default();
    if let WatchEnd::NoStreamedLists = watch(&client, kind, Listing::Streamed, &reports, &mut interner).await
    {
        watch(&client, kind, Listing::Paged, &reports, &mut interner).await;
    }
}

/// Why a watch ended.
enum WatchEnd {
    ReceiverClosed,
    /// The server does not support watch-list.
    NoStreamedLists,
}

async fn watch(
    client: &Client,
    kind: Kind,
    listing: Listing,
    reports: &Sender<(Kind, Report)>,
    interner: &mut Interner,
) -> WatchEnd {
    let resource = api_resource(kind);
    let api: Api<DynamicObject> = Api::all_with(client.clone(), &resource);
    let mut config = watcher::Config::default().timeout(WATCH_TIMEOUT_SECS);
    if kind == Kind::Pod {
        config = config.fields(NON_TERMINAL_PODS);
    }
    if listing == Listing::Streamed {
        config = config.streaming_lists();
    }
    let mut report_object = |object, report: fn(Object) -> Report| match decode(kind, object) {
        Ok(mut object) => {
            interner.intern(&mut object);
            report(object)
        }
        Err((key, error)) => Report::Unreadable { key, error },
    };
    let mut stream = std::pin::pin!(watcher::watcher(api, config).default_backoff());
    while let Some(event) = stream.next().await {
        let report = match event {
            Ok(Event::Init) => Report::Listing,
            Ok(Event::InitApply(object)) => report_object(object, Report::Listed),
            Ok(Event::InitDone) => Report::ListDone,
            Ok(Event::Apply(object)) => report_object(object, Report::Applied),
            Ok(Event::Delete(object)) => Report::Deleted(key_of(&object)),
            Err(error) if listing == Listing::Streamed && is_watch_list_unsupported(&error) => {
                return WatchEnd::NoStreamedLists;
            }
            Err(error) => failure(&error),
        };
        if reports.send((kind, report)).await.is_err() {
            return WatchEnd::ReceiverClosed;
        }
    }
    WatchEnd::ReceiverClosed
}

pub(crate) fn api_resource(kind: Kind) -> ApiResource {
    let (group, version) = kind.api_version().split_once('/').unwrap_or(("", kind.api_version()));
    let gvk = GroupVersionKind::gvk(group, version, kind.as_str());
    ApiResource::from_gvk_with_plural(&gvk, kind.resource())
}

fn key_of(object: &DynamicObject) -> NamespacedName {
    let name = object.metadata.name.clone().unwrap_or_default();
    match &object.metadata.namespace {
        Some(namespace) => NamespacedName::new(namespace.as_str(), name),
        None => NamespacedName::cluster(name),
    }
}

/// Decodes the fields that the scheduler reads.
pub(crate) fn decode(kind: Kind, object: DynamicObject) -> Result<Object, (NamespacedName, String)> {
    let key = key_of(&object);
    let mut metadata = object.metadata;
    metadata.managed_fields = None;
    let result = serde_json::to_value(metadata).and_then(|metadata| {
        let mut fields = match object.data {
            Value::Object(fields) => fields,
            _ => serde_json::Map::new(),
        };
        fields.insert("metadata".to_owned(), metadata);
        match kind {
            Kind::Pod => strip_unused_pod_fields(&mut fields),
            _ => strip_unused_fields(&mut fields),
        }
        Object::deserialize_kind(kind, Value::Object(fields))
    });
    result.map_err(|error| (key, error.to_string()))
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

fn is_watch_list_unsupported(error: &watcher::Error) -> bool {
    status_of(error).is_some_and(|status| {
        matches!(status.code, 400 | 422) || status.message.contains("sendInitialEvents")
    })
}

fn failure(error: &watcher::Error) -> Report {
    match status_of(error) {
        Some(status) if matches!(status.code, 401 | 403) => {
            Report::Forbidden { message: status.message.clone() }
        }
        Some(status) if status.code == 404 => Report::Absent,
        Some(status) => Report::Failing { error: status.message.clone() },
        None => Report::Failing { error: describe_error(error) },
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod tests {
    use super::*;

    #[test]
    fn decodes_scheduler_fields_and_names_the_invalid_object() {
        let object = |cpu: Value| {
            let text = serde_json::json!({
                "apiVersion": "v1", "kind": "Node",
                "metadata": {"name": "n1", "managedFields": [{"manager": "kubelet"}]},
                "status": {"allocatable": {"cpu": cpu}, "nodeInfo": {"machineID": "x"}},
            });
            decode(Kind::Node, serde_json::from_value(text).unwrap())
        };
        assert_eq!(object(Value::from("4")).unwrap().key().to_string(), "n1");
        assert_eq!(object(Value::from("four")).unwrap_err().0.to_string(), "n1");
    }
}
