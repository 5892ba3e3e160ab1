//! A copy of a collection that a watch keeps current, so that reading it again needs no list.

use std::collections::BTreeMap;
use std::time::Duration;

use kube::Client;
use serde_json::Value;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use schedscope_api::NamespacedName;

use super::RequestError;
use crate::watch::{Collection, Event, Start, Watch};
use crate::watched_object::WatchedObject;

/// The pause between the lists of a user who may not watch.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(20);
/// The pause after a list that was forbidden or is not served.
const DENIED_INTERVAL: Duration = Duration::from_secs(300);

struct State<T> {
    objects: BTreeMap<NamespacedName, T>,
    /// `None` until the first list has ended.
    status: Option<Result<(), RequestError>>,
}

/// The reduced objects of a collection. Dropping it ends the watch.
pub(super) struct Replica<T> {
    state: watch::Receiver<State<T>>,
    _task: JoinSet<()>,
}

impl<T: Clone + Send + Sync + 'static> Replica<T> {
    /// Starts the watch. `reduce` returns what is stored of an object, if anything.
    pub fn start(
        client: &Client,
        collection: Collection,
        reduce: impl Fn(Value) -> Option<T> + Send + Sync + 'static,
    ) -> Self {
        let (sender, state) = watch::channel(State { objects: BTreeMap::new(), status: None });
        let mut task = JoinSet::new();
        task.spawn(follow(client.clone(), collection, reduce, sender));
        Self { state, _task: task }
    }

    /// Returns the objects in the order of their keys. Waits only for the first list.
    pub async fn objects(&mut self) -> Result<Vec<T>, RequestError> {
        let state = self.state.wait_for(|state| state.status.is_some()).await;
        let state = state.map_err(|error| RequestError::other(&error))?;
        state.status.clone().transpose()?;
        Ok(state.objects.values().cloned().collect())
    }

    /// Waits until [`Self::objects`] has another result.
    pub async fn changed(&mut self) {
        if self.state.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

async fn follow<T>(
    client: Client,
    collection: Collection,
    reduce: impl Fn(Value) -> Option<T>,
    state: watch::Sender<State<T>>,
) {
    let new_watch = || Watch::new(client.clone(), collection.clone(), Start::PaginatedList);
    let entry = |object: WatchedObject| Some((object.key(), reduce(object.fields.into())?));
    let set_status = |status| state.send_modify(|state| state.status = Some(status));

    let mut watch = new_watch();
    let mut listed = BTreeMap::new();
    let mut has_listed = false;
    loop {
        match watch.next().await {
            Event::Listing => listed.clear(),
            Event::Listed(object) => listed.extend(entry(object)),
            Event::ListDone => {
                has_listed = true;
                state.send_replace(State { objects: std::mem::take(&mut listed), status: Some(Ok(())) });
            }
            Event::Applied(object) => state.send_modify(|state| {
                state.objects.remove(&object.key());
                state.objects.extend(entry(object));
            }),
            Event::Deleted(object) => state.send_modify(|state| _ = state.objects.remove(&object.key())),
            Event::Resumed => set_status(Ok(())),
            // A list follows.
            Event::Failed(RequestError::Expired(_)) if has_listed => {}
            Event::Failed(error @ (RequestError::Forbidden { .. } | RequestError::NotFound)) => {
                if std::mem::take(&mut has_listed) {
                    sleep(POLL_INTERVAL).await;
                } else {
                    set_status(Err(error));
                    sleep(DENIED_INTERVAL).await;
                }
                watch = new_watch();
            }
            Event::Failed(error) => set_status(Err(error)),
        }
    }
}
