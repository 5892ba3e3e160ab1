//! Watches the Events in which schedulers name the preemptors of their victims.
//!
//! The API server does not cache Events, so a list with a field selector would read all of them from etcd. This watch
//! starts at the present instead.

use kube::Client;
use tokio::sync::mpsc::Sender;

use schedscope_api::fact::PreemptedEvent;
use schedscope_api::manifest::read_preempted_event;

use crate::list::RequestError;
use crate::watch::{Collection, Event, Start, Watch};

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
    let mut watch = Watch::new(client, Collection::new("v1", None, "events", "reason=Preempted"), Start::Now);
    let mut was_forbidden = false;

    while !reports.is_closed() {
        let report = match watch.next().await {
            Event::Applied(object) => read_preempted_event(object.fields.into()).map(Ok),
            Event::Failed(RequestError::Forbidden { .. }) if !was_forbidden => {
                was_forbidden = true;
                Some(Err(EventsForbidden))
            }
            // The reflectors report an unreachable server.
            _ => None,
        };

        if let Some(report) = report {
            // The loop ends if the receiver has been dropped.
            let _ = reports.send(report).await;
        }
    }
}
