//! Watches the Events in which schedulers name the preemptors of their victims.
//!
//! The API server does not cache Events, so a list with a field selector reads all of them from etcd, and a watch gets no
//! bookmarks. A reflector would repeat that list after every compaction. This watch lists only one Event, to get a recent
//! resource version.

use std::time::Duration;

use futures::TryStreamExt as _;
use kube::api::{ApiResource, GroupVersionKind, ListParams, WatchEvent, WatchParams};
use kube::{Api, Client, ResourceExt as _};
use tokio::sync::mpsc::Sender;
use tokio::time::sleep;

use schedscope_api::fact::PreemptedEvent;
use schedscope_api::manifest::read_preempted_event;

use crate::connect::describe_error;
use crate::watched_object::WatchedObject;

/// Server-side timeout of a watch, in seconds. Two of them are shorter than the five minutes that etcd retains by default.
const WATCH_TIMEOUT_SECS: u32 = 120;
/// The pause between two watches.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The pause after a request that the server has denied.
const DENIED_INTERVAL: Duration = Duration::from_secs(60);

/// The session may not watch Events in all namespaces.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot watch resource \"events\", so the history may lack preemptors: bind the ClusterRole schedscope-events"
)]
pub struct EventsForbidden;

/// An item of the watch.
pub type EventReport = Result<PreemptedEvent, EventsForbidden>;

/// Reports the new `Preempted` Events of all namespaces until the receiver is dropped. A denial is reported once.
pub async fn watch_preempted_events(client: Client, reports: Sender<EventReport>) {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "Event"));
    let mut watch = EventWatch { api: Api::all_with(client, &resource), version: None, reports };
    let mut was_forbidden = false;

    while !watch.reports.is_closed() {
        match watch.run().await {
            Ok(()) => {}
            Err(kube::Error::Api(status)) if status.code == 410 => watch.version = None,
            Err(kube::Error::Api(status)) if status.code == 403 => {
                if !was_forbidden && watch.reports.send(Err(EventsForbidden)).await.is_err() {
                    return;
                }
                was_forbidden = true;
                sleep(DENIED_INTERVAL).await;
            }
            // The reflectors report an unreachable server.
            Err(error) => tracing::debug!(target: "live", "events: {}", describe_error(&error)),
        }
        sleep(RETRY_INTERVAL).await;
    }
}

struct EventWatch {
    api: Api<WatchedObject>,
    /// The resource version up to which all Events have been reported.
    version: Option<String>,
    reports: Sender<EventReport>,
}

impl EventWatch {
    /// Runs one watch request to its end.
    async fn run(&mut self) -> kube::Result<()> {
        let list = self.api.list(&ListParams::default().limit(1)).await?;
        let current = list.metadata.resource_version.unwrap_or_default();
        let start = self.version.get_or_insert_with(|| current.clone()).clone();

        let parameters = WatchParams::default().fields("reason=Preempted").timeout(WATCH_TIMEOUT_SECS);
        let mut stream = std::pin::pin!(self.api.watch(&parameters, &start).await?);
        while let Some(event) = stream.try_next().await? {
            let object = match event {
                WatchEvent::Added(object) => object,
                WatchEvent::Error(status) => return Err(kube::Error::Api(status)),
                _ => continue,
            };

            self.version = object.resource_version();
            if let Some(event) = read_preempted_event(object.fields.into())
                && self.reports.send(Ok(event)).await.is_err()
            {
                break;
            }
        }

        if self.version == Some(start) {
            self.version = Some(current);
        }
        Ok(())
    }
}
