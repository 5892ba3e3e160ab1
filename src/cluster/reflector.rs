//! The reflector: reports the objects of one kind and their changes.
//!
//! It adds two fallbacks to a watch: from a forbidden cluster-wide watch to one namespace, and from an API version that is
//! not served to one that is. Objects are reduced on arrival to the fields that the scheduler reads.

use kube::Client;
use kube::api::{ApiResource, GroupVersionKind};
use serde_json::Value;
use tokio::sync::mpsc::Sender;

use schedscope_api::conversion::Conversion;
use schedscope_api::manifest::read_last_status;
use schedscope_api::{Kind, NamespacedName, Object, Str};
use schedscope_scheduler::hold;

use crate::extender::WholeObjects;
use crate::informers::Report;
use crate::interner::Interner;
use crate::list::requests::{self, Form, Page};
use crate::list::{RequestError, served_version};
use crate::takeover::Backlog;
use crate::transform::{strip_unused_fields, strip_unused_pod_fields};
use crate::watch::{Collection, Event, Start, Watch};
use crate::watched_object::WatchedObject;

/// The field selector for the pods that the scheduler watches.
const NON_TERMINAL_PODS: &str = "status.phase!=Succeeded,status.phase!=Failed";

/// Which objects the reflectors request.
#[derive(Clone, Debug)]
pub struct WatchScope {
    /// The namespace in which a namespaced kind is watched if its first cluster-wide request is forbidden.
    pub fallback_namespace: Option<Str>,
    /// Whether to request the pods that have succeeded or failed. kube-scheduler does not, and receives a deletion
    /// without the last status instead.
    pub includes_finished_pods: bool,
    /// Receives the objects that extenders need.
    pub whole_objects: WholeObjects,
}

/// Reports all changes to a kind until the receiver is dropped.
pub async fn reflect(client: Client, kind: Kind, scope: WatchScope, reports: Sender<(Kind, Report)>) {
    let mut reflector = Reflector {
        client,
        kind,
        version: kind.api_version(),
        interner: Interner::default(),
        namespace: None,
        fallback_namespace: if kind.is_namespaced() { scope.fallback_namespace } else { None },
        includes_finished_pods: scope.includes_finished_pods,
    };

    let mut watch = reflector.watch();
    loop {
        let event = watch.next().await;
        scope.whole_objects.observe(kind, &event);

        let report = if let Some(namespace) = reflector.take_fallback(&event) {
            reflector.namespace = Some(namespace.clone());
            watch = reflector.watch();
            Report::Restricted { namespace }
        } else if let Some(version) = reflector.other_version(&event).await {
            reflector.version = version;
            watch = reflector.watch();
            continue;
        } else {
            reflector.report_of(event)
        };

        if reports.send((kind, report)).await.is_err() {
            return;
        }
    }
}

/// The state of a reflector that outlasts its watches.
struct Reflector {
    client: Client,
    kind: Kind,
    /// The watched API version.
    version: &'static str,
    interner: Interner,
    /// The watched namespace, or `None` for the whole cluster.
    namespace: Option<Str>,
    /// Cleared once the server has allowed a cluster-wide request, so that an armed scheduler never continues
    /// with a part of the cluster.
    fallback_namespace: Option<Str>,
    includes_finished_pods: bool,
}

impl Reflector {
    fn watch(&self) -> Watch {
        let selector =
            if self.kind == Kind::Pod && !self.includes_finished_pods { NON_TERMINAL_PODS } else { "" };
        let collection =
            Collection::new(self.version, self.namespace.as_deref(), self.kind.resource(), selector);
        Watch::new(self.client.clone(), collection, Start::StreamingList)
    }

    /// Returns the namespace to continue in, if the event denies the first cluster-wide request.
    fn take_fallback(&mut self, event: &Event) -> Option<Str> {
        match event {
            Event::Failed(RequestError::Forbidden { .. }) => return self.fallback_namespace.take(),
            Event::ListDone | Event::Failed(RequestError::NotFound) => self.fallback_namespace = None,
            _ => {}
        }
        None
    }

    /// Returns the API version to continue in, if the event shows that the server does not serve the watched one.
    async fn other_version(&self, event: &Event) -> Option<&'static str> {
        let Event::Failed(RequestError::NotFound) = event else { return None };
        served_version(&self.client, self.kind).await.filter(|version| *version != self.version)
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

    fn report_of(&mut self, event: Event) -> Report {
        match event {
            Event::Listing => Report::Listing,
            Event::Listed(object) => self.report_object(object, Report::Listed),
            Event::ListDone => Report::ListDone,
            Event::Applied(object) => self.report_object(object, Report::Applied),
            Event::Deleted(object) => Report::Deleted(object.key()),
            Event::Resumed => Report::Resumed,
            Event::Failed(RequestError::Forbidden { message } | RequestError::Unauthorized(message)) => {
                Report::Forbidden { message }
            }
            Event::Failed(RequestError::NotFound) => Report::Absent,
            Event::Failed(error) => Report::Failing { error: error.to_string() },
        }
    }
}

/// Lists the Pending pods. Unlike a watch, the list has every write that has completed.
pub(crate) async fn list_backlog(client: &Client) -> Result<Backlog, RequestError> {
    let selector = format!("spec.nodeName=,{NON_TERMINAL_PODS}");
    let mut backlog = Backlog::default();
    let mut token = String::new();

    loop {
        let page: Page<WatchedObject> =
            requests::page(client, "/api/v1/pods", Form::Matching(&selector), &token).await?;
        backlog.version = page.metadata.resource_version.and_then(|version| version.parse().ok());
        for object in page.items {
            // The informer reports a pod that cannot be decoded.
            let Ok(Object::Pod(pod)) = decode(Kind::Pod, Kind::Pod.api_version(), object) else { continue };
            backlog.pending.insert(pod.uid().clone());
            if hold::reported(&pod).is_some() {
                backlog.held.push(pod);
            }
        }

        token = page.metadata.continue_.unwrap_or_default();
        if token.is_empty() {
            return Ok(backlog);
        }
    }
}

pub(crate) fn api_resource(kind: Kind) -> ApiResource {
    let (group, version) = kind.api_version().split_once('/').unwrap_or(("", kind.api_version()));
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

#[cfg(test)]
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
            decode(Kind::Node, "v1", serde_json::from_value(text).unwrap())
        };
        assert_eq!(object(Value::from("4")).unwrap().key().to_string(), "n1");
        assert_eq!(object(Value::from("four")).unwrap_err().0.to_string(), "n1");
    }
}
