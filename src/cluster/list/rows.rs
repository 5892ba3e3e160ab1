//! Reads the rows of `kubectl get pods` and `kubectl get events`.

use std::collections::BTreeMap;
use std::sync::Arc;

use kube::Client;
use serde::Deserialize as _;
use serde_json::Value;

use schedscope_api::inventory::PodColumns;
use schedscope_api::objects::{ObjectMeta, Pod};
use schedscope_api::reported::{ObjectId, normalize_message};
use schedscope_api::{NamespacedName, Time};

use super::replica::POLL_INTERVAL;
use super::requests::{self, Form, RequestError};
use crate::watch::{Collection, Event, Start, Watch};

/// Maximum number of Events that are read. Any tenant can create more.
const MAX_EVENTS: usize = 20_000;

/// What a scheduler's watch lacks of a list of pods.
#[derive(Debug, Default)]
pub struct PodRows {
    /// The columns of every pod, as the API server prints them.
    pub columns: BTreeMap<NamespacedName, PodColumns>,
    /// The pods that have succeeded or failed, with only their metadata, node and phase.
    pub finished: Vec<Arc<Pod>>,
}

/// An Event.
#[derive(Clone, Debug)]
pub struct EventRow {
    /// The object that it is about.
    pub object: ObjectId,
    /// When it last occurred.
    pub at: Option<Time>,
    /// Whether its type is `Warning`.
    pub is_warning: bool,
    /// How often it has occurred.
    pub count: u64,
    /// Its reason, such as `FailedCreate`.
    pub reason: String,
    /// Its message, without the credentials in URLs.
    pub message: String,
}

/// A list of Events.
#[derive(Debug, Default)]
pub struct EventRows {
    /// The Events, in the order of the API server.
    pub rows: Vec<EventRow>,
    /// Whether the cluster has more than were read.
    pub is_truncated: bool,
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Lists the pods of a namespace, or of all, as a Table.
///
/// # Errors
/// Returns an error if a request fails or its response is not a Table of pods.
pub async fn read_pod_rows(client: &Client, namespace: Option<&str>) -> Result<PodRows, RequestError> {
    let path = requests::path("v1", namespace, "pods", None);
    let mut pods = PodRows::default();
    let mut token = String::new();

    loop {
        let page = requests::page(client, &path, Form::Table, &token).await?;
        for row in &page.items {
            add_pod_row(&mut pods, &page.columns, row)?;
        }

        token = page.metadata.continue_.unwrap_or_default();
        if token.is_empty() {
            return Ok(pods);
        }
    }
}

fn add_pod_row(pods: &mut PodRows, headings: &[Value], row: &Value) -> Result<(), RequestError> {
    let cell = |name: &str| match headings.iter().position(|column| column["name"] == name) {
        Some(index) => Ok(text(&row["cells"][index])),
        None => Err(RequestError::Other(format!("the list has no column {name}"))),
    };
    let metadata = ObjectMeta::deserialize(&row["object"]["metadata"])
        .map_err(|error| RequestError::Other(error.to_string()))?;

    let columns = PodColumns {
        uid: metadata.uid.clone(),
        ready: cell("Ready")?.into(),
        status: cell("Status")?.into(),
        // The time of the last restart follows the number.
        restarts: cell("Restarts")?.split(' ').next().and_then(|it| it.parse().ok()).unwrap_or(0),
        unstarted_container: None,
        failing_container: None,
    };
    pods.columns.insert(metadata.key(), columns);

    if row["conditions"][0]["type"] == "Completed" {
        let mut pod = Pod { metadata, ..Pod::default() };
        pod.spec.node_name = cell("Node")?.into();
        pod.status.phase = text(&row["conditions"][0]["reason"]).to_owned();
        pods.finished.push(Arc::new(pod));
    }
    Ok(())
}

/// Lists the Events of a namespace, or of all.
///
/// # Errors
/// Returns an error if a request fails.
pub async fn read_event_rows(client: &Client, namespace: Option<&str>) -> Result<EventRows, RequestError> {
    let path = requests::path("v1", namespace, "events", None);
    let mut rows = Vec::new();
    let mut token = String::new();
    loop {
        let page = requests::page(client, &path, Form::Objects, &token).await?;
        rows.extend(page.items.iter().map(event_row));
        token = page.metadata.continue_.unwrap_or_default();
        if token.is_empty() || rows.len() >= MAX_EVENTS {
            return Ok(EventRows { rows, is_truncated: !token.is_empty() });
        }
    }
}

pub(super) fn event_row(event: &Value) -> EventRow {
    let object = &event["involvedObject"];
    let metadata = &event["metadata"];
    let times = [
        &event["series"]["lastObservedTime"],
        &event["lastTimestamp"],
        &event["eventTime"],
        &metadata["creationTimestamp"],
    ];
    EventRow {
        object: ObjectId::new(text(&object["kind"]), text(&metadata["namespace"]), text(&object["name"])),
        at: times.into_iter().find_map(|time| Time::parse_rfc3339(text(time))),
        is_warning: event["type"] == "Warning",
        count: event["series"]["count"].as_u64().or(event["count"].as_u64()).unwrap_or(1),
        reason: text(&event["reason"]).to_owned(),
        message: normalize_message(text(&event["message"])),
    }
}

/// Tells when the rows of a resource have to be read again. Rows are printed by the server, or too many to keep.
pub struct Changes {
    watch: Watch,
    is_failing: bool,
}

impl std::fmt::Debug for Changes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Changes")
    }
}

impl Changes {
    /// Starts to watch a resource of the core group, in a namespace or in all.
    pub async fn start(client: &Client, resource: &str, namespace: Option<&str>) -> Self {
        let watch = Watch::new(client.clone(), Collection::new("v1", namespace, resource, ""), Start::Now);
        let mut changes = Self { watch, is_failing: false };
        changes.next().await;
        changes
    }

    /// Waits for a change. A watch that fails can hide one, so it is replaced by polling.
    pub async fn next(&mut self) {
        tokio::select! {
            event = self.watch.next() => self.is_failing = matches!(event, Event::Failed(_)),
            () = tokio::time::sleep(POLL_INTERVAL), if self.is_failing => {}
        }
    }
}
