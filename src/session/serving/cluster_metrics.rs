//! The metrics about the watched cluster that kube-scheduler does not have: Pending pods by cause, and agreement.

#![expect(clippy::cast_precision_loss, reason = "a sample is a float")]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{Mutex, watch};

use schedscope_analysis::pending::PendingReason;
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_cluster::agreement::Agreement;
use schedscope_cluster::clock::now;
use schedscope_cluster::control::Leadership;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::informers::InformerState;
use schedscope_cluster::metrics::exposition::render;
use schedscope_cluster::metrics::family::{Family, Kind, Stability};
use schedscope_cluster::metrics::filter::MetricFilter;
use schedscope_sandbox::ClusterSnapshot;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;

use crate::causes::Diagnoser;

/// Maximum number of namespaces that have series of their own.
const MAX_NAMESPACES: usize = 100;
/// The label value of the other namespaces. It is not a valid name of one.
const OTHER_NAMESPACES: &str = "_other";
/// Maximum time that a scrape waits for the diagnosis that it has started.
const SCRAPE_WAIT: Duration = Duration::from_secs(2);
const DIAGNOSIS_TIME_LIMIT: Duration = Duration::from_secs(20);
/// The pause after a diagnosis: its minimum, and its ratio to the time that the diagnosis took.
const MIN_PAUSE: Duration = Duration::from_secs(1);
const PAUSE_RATIO: u32 = 4;

const fn gauge(name: &'static str, labels: &'static [&'static str], help: &'static str) -> Family {
    Family { name, kind: Kind::Gauge, stability: Stability::Alpha, labels, help }
}

const PENDING: Family = gauge(
    "schedscope_pending_pods",
    &["cause", "namespace"],
    "Number of pods without a node, or that have one and have not started.",
);
const OLDEST: Family = gauge(
    "schedscope_pending_pod_oldest_age_seconds",
    &["cause", "namespace"],
    "Time since the creation of the oldest Pending pod.",
);
const DIAGNOSIS_AGE: Family = gauge(
    "schedscope_pending_diagnosis_age_seconds",
    &[],
    "Age of the cluster state that the metrics of Pending pods describe.",
);
const PARTIAL: Family =
    gauge("schedscope_view_partial", &[], "1 while a kind is forbidden or has not been listed yet.");
const STALE: Family = gauge("schedscope_view_stale", &[], "1 while the watch of a kind is failing.");
const STANDING_DOWN: Family = gauge(
    "schedscope_standing_down",
    &[],
    "1 while the scheduler writes nothing, because another one has bound pods of its profiles.",
);
const DECISIONS: Family = Family {
    name: "schedscope_decisions_total",
    kind: Kind::Counter,
    stability: Stability::Alpha,
    labels: &["agreement"],
    help: "Number of decisions of the cluster's scheduler, by agreement with the prediction.",
};

/// What a scrape copies on the scheduler's thread.
#[derive(Debug)]
pub(super) struct ClusterSample {
    at: Time,
    is_partial: bool,
    is_stale: bool,
    is_standing_down: bool,
    decisions: [(Agreement, u64); Agreement::ALL.len()],
    /// The cluster without predictions. `None` if this instance does not report Pending pods.
    cluster: Option<(Scheduler, Inventory)>,
}

impl ClusterSample {
    pub fn new(engine: &Engine, is_observer: bool) -> Self {
        let informers = engine.informers();
        let is_standing_down = matches!(engine.control().leadership, Leadership::StandingDown(_));

        // Of several schedulers, only the leader reports pods, so that they are not counted twice.
        let is_leader = engine.control().is_armed() || is_standing_down;
        let reports_pods = informers.has_started() && (is_observer || is_leader);
        Self {
            at: now(),
            is_partial: informers.iter().any(|(_, it)| it.coverage() != Coverage::Listed),
            is_stale: informers.iter().any(|(_, it)| matches!(it.state, InformerState::Lagging { .. })),
            is_standing_down,
            decisions: Agreement::ALL.map(|agreement| (agreement, engine.agreement().count(agreement))),
            cluster: reports_pods.then(|| (engine.verifier().clone(), informers.inventory())),
        }
    }
}

/// Renders the metrics, and caches the diagnosis of the Pending pods between scrapes.
#[derive(Debug)]
pub struct ClusterMetrics {
    pub(super) is_observer: bool,
    filter: MetricFilter,
    /// When the next diagnosis may start. Locked while one runs.
    not_before: Arc<Mutex<Instant>>,
    /// The series of the last diagnosis, with the time of its sample.
    pending: watch::Sender<Option<(Time, String)>>,
}

impl ClusterMetrics {
    /// Creates the metrics of an observer or of a scheduler.
    pub fn new(is_observer: bool, filter: MetricFilter) -> Self {
        let not_before = Arc::new(Mutex::new(Instant::now()));
        Self { is_observer, filter, not_before, pending: watch::Sender::new(None) }
    }

    /// Returns the metrics in the Prometheus text format.
    pub(super) async fn text(&self, sample: ClusterSample) -> String {
        let mut text = String::new();
        let filter = &self.filter;
        if self.is_observer {
            let counts = sample.decisions.map(|(agreement, n)| (vec![agreement.as_str()], n as f64));
            write(&mut text, filter, &DECISIONS, counts, sum);
        }
        write(&mut text, filter, &PARTIAL, [(vec![], f64::from(sample.is_partial))], sum);
        write(&mut text, filter, &STALE, [(vec![], f64::from(sample.is_stale))], sum);
        write(&mut text, filter, &STANDING_DOWN, [(vec![], f64::from(sample.is_standing_down))], sum);

        if filter.is_disabled(&PENDING) && filter.is_disabled(&OLDEST) {
            return text;
        }
        let Some((scheduler, inventory)) = sample.cluster else { return text };

        let mut pending = self.pending.subscribe();
        if self.start_diagnosis(scheduler, inventory, sample.at) {
            // After the timeout, the previous diagnosis is served with its age.
            let _ = tokio::time::timeout(SCRAPE_WAIT, pending.changed()).await;
        }
        if let Some((at, series)) = &*pending.borrow() {
            let age = now().saturating_since(*at).as_secs_f64();
            write(&mut text, filter, &DIAGNOSIS_AGE, [(vec![], age)], sum);
            text.push_str(series);
        }

        text
    }

    /// Starts a diagnosis on a thread, unless one is running or has just run. Returns whether it did.
    fn start_diagnosis(&self, scheduler: Scheduler, inventory: Inventory, at: Time) -> bool {
        let idle = Arc::clone(&self.not_before).try_lock_owned().ok();
        let Some(mut not_before) = idle.filter(|it| **it <= Instant::now()) else { return false };
        let filter = self.filter.clone();
        let pending = self.pending.clone();
        let spawned = std::thread::Builder::new().name("diagnosis".to_owned()).spawn(move || {
            let start = Instant::now();
            pending.send_replace(Some((at, diagnose(&scheduler, inventory, at, &filter))));
            *not_before = Instant::now() + MIN_PAUSE.max(start.elapsed() * PAUSE_RATIO);
        });
        spawned.inspect_err(|error| tracing::warn!(err = %error, "Unable to start a diagnosis")).is_ok()
    }
}

/// Returns the series of the Pending pods.
fn diagnose(scheduler: &Scheduler, inventory: Inventory, at: Time, filter: &MetricFilter) -> String {
    let is_pending = |pod: &&Arc<Pod>| {
        (!pod.is_assigned() || pod.status.phase == "Pending") && !pod.is_terminal() && !pod.is_terminating()
    };
    let mut pods: Vec<&Arc<Pod>> = scheduler.objects().pods.values().filter(is_pending).collect();
    if pods.is_empty() {
        return String::new();
    }

    let job = JobHandle::with_time_limit(Some(DIAGNOSIS_TIME_LIMIT));
    let diagnoser = Diagnoser::new(ClusterSnapshot::new(scheduler, inventory, at));
    let report = diagnoser.pending_in(&job).unwrap_or_else(|error| {
        tracing::warn!(pods = pods.len(), err = %error, "Unable to diagnose the Pending pods in time");
        Arc::default()
    });
    let diagnosed = report.groups.iter().flat_map(|group| &group.pods);
    let causes: BTreeMap<&NamespacedName, &str> =
        diagnosed.map(|pod| (&pod.key, pod.reason.code())).collect();

    // The report omits a bound pod if nothing shows that it is held up.
    pods.retain(|pod| !pod.is_assigned() || causes.contains_key(&pod.key()));

    let named = largest_namespaces(&pods);
    let mut counts = Vec::new();
    let mut ages = Vec::new();
    for pod in &pods {
        let cause = causes.get(&pod.key()).copied().unwrap_or(PendingReason::NotEvaluated.code());
        let namespace = named.get(&*pod.metadata.namespace).copied().unwrap_or(OTHER_NAMESPACES);
        let age = at.saturating_since(pod.metadata.creation_timestamp.unwrap_or(at));
        counts.push((vec![cause, namespace], 1.0));
        ages.push((vec![cause, namespace], age.as_secs_f64()));
    }

    let mut text = String::new();
    write(&mut text, filter, &OLDEST, ages, f64::max);
    write(&mut text, filter, &PENDING, counts, sum);
    text
}

/// Returns the [`MAX_NAMESPACES`] namespaces with the most of these pods.
fn largest_namespaces<'a>(pods: &[&'a Arc<Pod>]) -> BTreeSet<&'a str> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for &pod in pods {
        *counts.entry(&*pod.metadata.namespace).or_default() += 1;
    }
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, n)| Reverse(*n));
    counts.into_iter().take(MAX_NAMESPACES).map(|(namespace, _)| namespace).collect()
}

fn sum(a: f64, b: f64) -> f64 {
    a + b
}

/// Appends a metric unless it is disabled. Samples with the same label values are merged with `merge`.
fn write<'a>(
    text: &mut String,
    filter: &MetricFilter,
    family: &Family,
    samples: impl IntoIterator<Item = (Vec<&'a str>, f64)>,
    merge: fn(f64, f64) -> f64,
) {
    if filter.is_disabled(family) {
        return;
    }
    let mut series = BTreeMap::new();
    for (values, number) in samples {
        let values = filter.restrict(family, &values).unwrap_or(values);
        series.entry(values).and_modify(|it| *it = merge(*it, number)).or_insert(number);
    }
    text.push_str(&render(family, series));
}
