//! Keeps the [`Reads`] of a live console current, with one task for each [`Need`] that its panes declare.
//!
//! Each task waits on a watch, so a cluster in which nothing changes gets no list.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use schedscope_api::{NamespacedName, Str};
use schedscope_cluster::clock::now;
use schedscope_cluster::list::{
    Changes, Mirror, PodFollower, ReadOptions, RequestError, read_event_rows, read_pod_rows,
};
use schedscope_cluster::read_only::ReadOnlyClient;
use schedscope_sandbox::Supplement;

use crate::reads::{Fetched, Need, ReadResult, Reads};

/// Minimum pause between two reads of one list.
const LIST_PAUSE: Duration = Duration::from_secs(3);
/// Minimum pause between two supplements. They are rebuilt without a change too, because silence is evidence.
const SUPPLEMENT_PAUSE: Duration = Duration::from_secs(10);
/// How long the watches of the supplement outlast its need, so that switching between panes lists nothing again.
const SUPPLEMENT_LINGER: Duration = Duration::from_secs(600);
/// The pause before each report on a pod. A pod that the cursor only passes causes no request.
const POD_PAUSE: Duration = Duration::from_millis(200);
/// A pause is at least this multiple of the read's duration, which bounds the load on the API server.
const PAUSE_FACTOR: u32 = 10;

/// Stores the result of a task.
type Update = Box<dyn FnOnce(&mut Reads) + Send>;

/// Where the task of a need sends its results.
struct Publisher(Need, mpsc::UnboundedSender<(Need, Update)>);

impl Publisher {
    fn publish(&self, update: impl FnOnce(&mut Reads) + Send + 'static) {
        // The receiver owns the task.
        let _ = self.1.send((self.0.clone(), Box::new(update)));
    }
}

/// The cluster of a session, for reads beyond its watches.
#[derive(Clone, Debug)]
pub struct ClusterAccess {
    pub client: ReadOnlyClient,
    pub runtime: Handle,
    pub fallback_namespace: Option<Str>,
}

impl ClusterAccess {
    pub fn options(&self, has_template_digests: bool) -> ReadOptions {
        let namespace =
            self.fallback_namespace.as_deref().unwrap_or(self.client.as_client().default_namespace());
        ReadOptions {
            namespace: namespace.to_owned(),
            annotations: Vec::new(),
            has_template_digests,
            has_all_messages: true,
        }
    }
}

/// The reads of one live console.
pub(crate) struct Fetcher {
    pub cluster: ClusterAccess,
    /// The console sets these.
    pub needs: watch::Sender<BTreeSet<Need>>,
    declared: watch::Receiver<BTreeSet<Need>>,
    tasks: BTreeMap<Need, JoinSet<()>>,
    supplement_needed_at: Instant,
    sender: mpsc::UnboundedSender<(Need, Update)>,
    updates: mpsc::UnboundedReceiver<(Need, Update)>,
    reads: Arc<Reads>,
}

impl Fetcher {
    pub fn new(cluster: ClusterAccess) -> Self {
        let (needs, declared) = watch::channel(BTreeSet::new());
        let (sender, updates) = mpsc::unbounded_channel();
        let (tasks, reads) = Default::default();
        Self { cluster, needs, declared, tasks, supplement_needed_at: Instant::now(), sender, updates, reads }
    }

    pub const fn reads(&self) -> &Arc<Reads> {
        &self.reads
    }

    /// Waits for the next result, and returns whose it is. Canceling it loses nothing.
    pub async fn next(&mut self) -> Need {
        loop {
            self.follow_needs();
            tokio::select! {
                _ = self.declared.changed() => {}
                Some((need, update)) = self.updates.recv() => if self.tasks.contains_key(&need) {
                    update(Arc::make_mut(&mut self.reads));
                    return need;
                },
            }
        }
    }

    fn follow_needs(&mut self) {
        let needs = self.declared.borrow_and_update();
        if needs.contains(&Need::Supplement) {
            self.supplement_needed_at = Instant::now();
        }

        let lingers = |need: &Need| {
            *need == Need::Supplement && self.supplement_needed_at.elapsed() < SUPPLEMENT_LINGER
        };
        for (need, _) in self.tasks.extract_if(.., |need, _| !needs.contains(need) && !lingers(need)) {
            Arc::make_mut(&mut self.reads).forget(&need);
        }

        for need in needs.iter() {
            if !self.tasks.contains_key(need) {
                let task = follow(self.cluster.clone(), Publisher(need.clone(), self.sender.clone()));
                self.tasks.entry(need.clone()).or_default().spawn_on(task, &self.cluster.runtime);
            }
        }
    }
}

async fn follow(cluster: ClusterAccess, publisher: Publisher) {
    let client = cluster.client.as_client();
    match &publisher.0 {
        Need::Supplement => {
            follow_supplement(Mirror::new(client.clone(), cluster.options(false)), &publisher).await
        }
        Need::Pod(pod) => follow_pod(client, pod, &publisher).await,
        Need::Pods(namespace) => {
            let changes = Changes::start(client, "pods", namespace.as_deref()).await;
            let read = || read_pod_rows(client, namespace.as_deref());
            follow_rows(changes, read, namespace, |reads| &mut reads.pods, &publisher).await;
        }
        Need::Events(namespace) => {
            let changes = Changes::start(client, "events", namespace.as_deref()).await;
            let read = || read_event_rows(client, namespace.as_deref());
            follow_rows(changes, read, namespace, |reads| &mut reads.events, &publisher).await;
        }
    }
}

async fn follow_supplement(mut mirror: Mirror, publisher: &Publisher) {
    loop {
        let as_of = Some(now());
        let dump = mirror.read().await;

        // The first read mostly waits for the server, so only the decoding counts.
        let start = Instant::now();
        let decode = move || ReadResult::Ok(Supplement::decode(dump?, false)?);
        let result = tokio::task::spawn_blocking(decode).await.unwrap_or_else(|error| Err(error.into()));
        publisher.publish(move |reads| reads.supplement = Some(Fetched::new(result, as_of)));
        sleep(SUPPLEMENT_PAUSE.max(start.elapsed() * PAUSE_FACTOR)).await;
    }
}

async fn follow_pod(client: &Client, pod: &NamespacedName, publisher: &Publisher) {
    sleep(POD_PAUSE).await;
    let mut follower = PodFollower::start(client, pod);
    loop {
        let report = Fetched::new(follower.report().await.map_err(Into::into), None);
        let pod = pod.clone();
        publisher.publish(move |reads| _ = reads.pod_reports.insert(pod, report));

        follower.changed().await;
        sleep(POD_PAUSE).await;
    }
}

/// Reads a list, and again after each change.
async fn follow_rows<T: Send + Sync + 'static, F: Future<Output = Result<T, RequestError>>>(
    mut changes: Changes,
    read: impl Fn() -> F,
    namespace: &Option<Str>,
    slot: fn(&mut Reads) -> &mut BTreeMap<Option<Str>, Fetched<T>>,
    publisher: &Publisher,
) {
    let publish = |rows: Fetched<T>| {
        let namespace = namespace.clone();
        publisher.publish(move |reads| _ = slot(reads).insert(namespace, rows));
    };

    loop {
        let start = Instant::now();
        let rows = Fetched::new(read().await.map_err(Into::into), None);
        let not_before = Instant::now() + LIST_PAUSE.max(start.elapsed() * PAUSE_FACTOR);
        publish(rows.clone());

        if rows.result.is_ok() {
            changes.next().await;
            publish(Fetched { as_of: Some(now()), ..rows });
        }
        // The next read has the changes up to then.
        while Instant::now() < not_before && timeout_at(not_before, changes.next()).await.is_ok() {}
    }
}
