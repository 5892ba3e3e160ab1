//! A diagnostic view of the scheduler's internal state: the cache compared with the snapshot and the watched
//! objects; assumed, nominated and in-flight pods; and the enabled plugins. The scheduler never reads this
//! view.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::framework::meter::{Meter, Metering};
use crate::framework::runtime::WeightedPlugin;
use crate::framework::{ClusterEvent, Framework, NodeInfo, Plugin, Snapshot};
use schedscope_api::{NamespacedName, Object, Str, Time};

use super::Scheduler;

/// Maximum number of entries listed for each kind of difference and for in-flight events.
const LISTED_MAX: usize = 20;

/// The scheduler's internal state at one point in time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Internals {
    /// Number of nodes and of assigned pods in the cache.
    pub cache: (usize, usize),
    /// Number of nodes and of assigned pods in the snapshot of the last cycle.
    pub snapshot: (usize, usize),
    /// Number of nodes and of assigned pods according to the watches.
    pub reported: (usize, usize),
    /// Differences between the snapshot and the cache.
    pub snapshot_diff: Differences,
    /// Differences between the cache and the watched objects.
    pub watch_diff: Differences,
    /// Assumed pods, whose binding is not confirmed yet, with their nodes.
    pub assumed: Vec<(NamespacedName, Str)>,
    /// Nominated pods with their nodes.
    pub nominated: Vec<(NamespacedName, Str)>,
    /// Pods in flight.
    pub in_flight: Vec<NamespacedName>,
    /// Number of in-flight events.
    pub n_in_flight_events: usize,
    /// The most recent in-flight events with the names of their objects, newest first.
    pub in_flight_events: Vec<(ClusterEvent, Option<NamespacedName>)>,
    /// The profiles with their plugins.
    pub profiles: Vec<ProfileView>,
    /// Number of effects whose result is pending.
    pub n_pending_effects: usize,
}

/// A count of differences, with details for the first few.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Differences {
    /// The total number of differences.
    pub n: usize,
    /// The first differences, as object name and description.
    pub first: Vec<(Str, String)>,
}

impl Differences {
    fn add(&mut self, name: impl Into<Str>, description: impl Into<String>) {
        self.n += 1;
        if self.first.len() < LISTED_MAX {
            self.first.push((name.into(), description.into()));
        }
    }
}

/// Plugins in the order in which they run; Score plugins with their weights.
pub type PluginNames = Vec<(&'static str, Option<i64>)>;

/// A profile with its plugins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProfileView {
    /// The profile's name.
    pub name: Str,
    /// The extension points in order, each with its plugins; Score plugins with their weights.
    pub points: Vec<(&'static str, PluginNames)>,
}

impl Scheduler {
    /// Enables metrics for every profile.
    pub fn measure(&mut self, meter: &Arc<dyn Meter>) {
        for profile in Arc::make_mut(&mut self.shared.profiles).values_mut() {
            profile.framework = profile.framework.clone().with_meter(Arc::clone(meter));
        }
    }

    /// Enables metrics with the meter of `other`, if it has one.
    pub(super) fn inherit_meter(&mut self, other: &Self) {
        if let Some(meter) = other.shared.metering().meter() {
            self.measure(&meter);
        }
    }

    /// Disables metrics, so that dry runs on a clone are not counted as work of the scheduler.
    pub fn disable_metrics(&mut self) {
        if self.has_metrics() {
            for profile in Arc::make_mut(&mut self.shared.profiles).values_mut() {
                profile.framework.metering = Metering::default();
            }
        }
    }

    /// Returns whether metrics are enabled.
    pub fn has_metrics(&self) -> bool {
        self.shared.metering().is_enabled()
    }

    /// Returns the time of the last input.
    pub fn now(&self) -> Time {
        self.shared.now
    }

    /// Returns the scheduler's internal state. Takes time linear in the number of pods and nodes.
    pub fn internals(&self) -> Internals {
        let cached: BTreeMap<&Str, &NodeInfo> = self
            .cache
            .nodes()
            .filter(|node| node.node().is_some())
            .map(|node| (node.name(), node.as_ref()))
            .collect();
        let objects = &self.shared.objects;
        let mut n_pods_by_node: BTreeMap<&Str, usize> = BTreeMap::new();
        for pod in objects.pods.values().filter(|pod| !pod.spec.node_name.is_empty() && !pod.is_terminal()) {
            *n_pods_by_node.entry(&pod.spec.node_name).or_default() += 1;
        }
        // No cycle has used a snapshot that is only prepared, and a replay of the same inputs has none.
        let empty = Snapshot::default();
        let snapshot = if self.cache.is_snapshot_only_prepared() { &empty } else { &self.shared.snapshot };
        let list = snapshot.list();
        Internals {
            cache: (cached.len(), cached.values().map(|node| node.pods().len()).sum()),
            snapshot: (list.len(), list.iter().map(|node| node.pods().len()).sum()),
            reported: (objects.nodes.len(), n_pods_by_node.values().sum()),
            snapshot_diff: Self::snapshot_diff(snapshot, &cached),
            watch_diff: self.watch_diff(&cached, &n_pods_by_node),
            assumed: self.assumed_pods().map(|pod| (pod.key(), pod.spec.node_name.clone())).collect(),
            nominated: self.nominations().map(|(node, pod)| (pod.key(), node.clone())).collect(),
            in_flight: self.in_flight_pods().iter().map(|pod| pod.key()).collect(),
            n_in_flight_events: self.n_in_flight_events(),
            in_flight_events: self
                .queue
                .in_flight_events()
                .rev()
                .take(LISTED_MAX)
                .map(|(event, object)| (event, object.map(Object::key)))
                .collect(),
            profiles: self.profiles().map(profile_view).collect(),
            n_pending_effects: self.pending_effects.len(),
        }
    }

    fn snapshot_diff(snapshot: &Snapshot, cached: &BTreeMap<&Str, &NodeInfo>) -> Differences {
        let mut differences = Differences::default();
        for (name, node) in cached {
            match snapshot.get(name) {
                None => differences.add((*name).clone(), "only in the cache"),
                Some(snapshot_node) if snapshot_node.pods().len() != node.pods().len() => {
                    let (in_cache, in_snapshot) = (node.pods().len(), snapshot_node.pods().len());
                    differences
                        .add((*name).clone(), format!("pods: cache {in_cache}, snapshot {in_snapshot}"));
                }
                Some(snapshot_node) if snapshot_node.requested() != node.requested() => {
                    differences.add((*name).clone(), "requested resources differ");
                }
                Some(snapshot_node) if snapshot_node.node() != node.node() => {
                    differences.add((*name).clone(), "the Node object differs");
                }
                Some(_) => {}
            }
        }
        for node in snapshot.list().iter().filter(|node| !cached.contains_key(node.name())) {
            differences.add(node.name().clone(), "only in the snapshot");
        }
        differences
    }

    fn watch_diff(
        &self,
        cached: &BTreeMap<&Str, &NodeInfo>,
        n_pods_by_node: &BTreeMap<&Str, usize>,
    ) -> Differences {
        let mut differences = Differences::default();
        for (name, node) in cached {
            let n_reported = n_pods_by_node.get(name).copied().unwrap_or_default();
            let n_cached = node.pods().len();
            if n_cached != n_reported {
                let n_assumed =
                    node.pods().iter().filter(|info| self.cache.is_assumed_pod(&info.pod)).count();
                differences.add(
                    (*name).clone(),
                    format!("pods: cache {n_cached} ({n_assumed} of them assumed), reported {n_reported}"),
                );
            }
        }
        for (key, node) in &self.shared.objects.nodes {
            if !cached.contains_key(node.name()) {
                differences.add(key.name.clone(), "missing from the cache");
            }
        }
        for (name, n) in n_pods_by_node {
            if !cached.contains_key(*name) {
                differences.add((*name).clone(), format!("node not found; assigned pods: {n}"));
            }
        }
        differences
    }
}

fn profile_view(framework: &Framework) -> ProfileView {
    type Plugins = Vec<Arc<dyn Plugin>>;
    let names = |plugins: &Plugins| plugins.iter().map(|plugin| (plugin.name(), None)).collect();
    let weighted = |plugins: &Vec<WeightedPlugin>| {
        plugins.iter().map(|scored| (scored.plugin.name(), Some(scored.weight))).collect()
    };
    let by_point = &framework.plugins;
    let points = vec![
        ("PreEnqueue", names(&by_point.pre_enqueue)),
        ("QueueSort", names(&by_point.queue_sort)),
        ("PreFilter", names(&by_point.pre_filter)),
        ("Filter", names(&by_point.filter)),
        ("PostFilter", names(&by_point.post_filter)),
        ("PreScore", names(&by_point.pre_score)),
        ("Score", weighted(&by_point.score)),
        ("Reserve", names(&by_point.reserve)),
        ("Permit", names(&by_point.permit)),
        ("PreBind", names(&by_point.pre_bind)),
        ("Bind", names(&by_point.bind)),
        ("PostBind", names(&by_point.post_bind)),
        ("PlacementGenerate", names(&by_point.placement_generate)),
        ("PlacementScore", weighted(&by_point.placement_score)),
    ];
    ProfileView { name: framework.profile_name.clone(), points }
}
