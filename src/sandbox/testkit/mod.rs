//! A test kit for plugins: builders for pods and nodes, result tables for each extension point, and a
//! complete scheduler.
//!
//! A plugin can be tested at two levels. Unit tests call its extension points directly through a [`TestCluster`]:
//!
//! ```
//! use schedscope_scheduler::framework::{CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, Status};
//! use schedscope_sandbox::testkit::{TestCluster, node, pod};
//!
//! #[derive(Debug)]
//! struct EvenNames;
//!
//! impl Plugin for EvenNames {
//!     fn name(&self) -> &'static str {
//!         "EvenNames"
//!     }
//!     fn as_filter(&self) -> Option<&dyn FilterPlugin> {
//!         Some(self)
//!     }
//! }
//!
//! impl FilterPlugin for EvenNames {
//!     fn filter(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
//!         if node.name().len() % 2 == 0 { Status::SUCCESS } else { Status::unresolvable("node name is odd") }
//!     }
//! }
//!
//! let cluster = TestCluster::new().node(node("ab"), &[]).node(node("abc"), &[]);
//! assert_eq!(cluster.filter(&EvenNames, &pod("web")), [("ab", ""), ("abc", "UnschedulableAndUnresolvable: node name is odd")]);
//! ```
//!
//! Integration tests use a [`Rig`], which runs the plugin in a complete scheduler alongside the in-tree
//! plugins.
//!
//! All functions panic with a descriptive message on failure. The kit reads no clock; the test controls time.

#![expect(clippy::panic, reason = "a test kit reports failures by panicking")]

mod objects;
pub mod plugins;
mod rig;
pub mod sandboxes;

use std::fmt::Display;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Object, Str, Time};
use schedscope_scheduler::framework::testing::HandleFixture;
use schedscope_scheduler::framework::{
    ClusterEvent, CycleState, NodeInfo, NodeList, Plugin, PodInfo, PreFilterResult, QueueingHint, Snapshot,
    Status,
};

pub use objects::{NodeBuilder, PodBuilder, node, pod};
pub use rig::Rig;

/// Unwraps a result, or panics with `context` and the error.
#[track_caller]
fn expect_ok<T, E: Display>(result: Result<T, E>, context: &str) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{context}: {error}"),
    }
}

/// Returns an extension point, or panics if the plugin does not implement it.
#[track_caller]
fn point<'a, T: ?Sized>(point: Option<&'a T>, plugin: &dyn Plugin, name: &str) -> &'a T {
    match point {
        Some(point) => point,
        None => panic!("{} does not implement {name}: does it override the accessor?", plugin.name()),
    }
}

/// Formats `Success` as an empty string and any other status as `Code: reasons`.
fn description(status: &Status) -> String {
    match (status.is_success(), status.message()) {
        (true, _) => String::new(),
        (false, message) if message.is_empty() => status.code().as_str().to_owned(),
        (false, message) => format!("{}: {message}", status.code().as_str()),
    }
}

/// A result for each node, in node order. Comparable with an array of pairs.
#[derive(Clone, PartialEq, Eq)]
pub struct Table<T>(pub Vec<(String, T)>);

impl<T: std::fmt::Debug> std::fmt::Debug for Table<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(&self.0).finish()
    }
}

impl<const N: usize> PartialEq<[(&str, &str); N]> for Table<String> {
    fn eq(&self, other: &[(&str, &str); N]) -> bool {
        self.0.iter().map(|(node, status)| (node.as_str(), status.as_str())).eq(other.iter().copied())
    }
}

impl<const N: usize> PartialEq<[(&str, i64); N]> for Table<i64> {
    fn eq(&self, other: &[(&str, i64); N]) -> bool {
        self.0.iter().map(|(node, score)| (node.as_str(), *score)).eq(other.iter().copied())
    }
}

/// A test cluster of nodes, pods and other objects for calling a plugin's extension points directly.
#[derive(Default)]
pub struct TestCluster {
    fixture: HandleFixture,
    nodes: Vec<Arc<NodeInfo>>,
}

impl TestCluster {
    /// Creates an empty cluster with its clock at the start of 2026.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the current time, such as `2026-05-01T12:00:00Z`.
    #[must_use]
    pub fn at(mut self, time: &str) -> Self {
        self.fixture.now = expect_ok(Time::parse_rfc3339(time).ok_or("not an RFC 3339 time"), time);
        self
    }

    /// Adds a node with its pods.
    #[must_use]
    #[expect(clippy::needless_pass_by_value, reason = "builders are passed inline")]
    pub fn node(mut self, node: NodeBuilder, pods: &[PodBuilder]) -> Self {
        let node = node.build();
        self.fixture.put(Object::Node(Arc::clone(&node)));
        let mut info = NodeInfo::with_node(Arc::clone(&node));
        for pod in pods {
            let pod = pod.clone().on(&node.metadata.name).build();
            self.fixture.put(Object::Pod(Arc::clone(&pod)));
            info.add_pod(Arc::new(PodInfo::new(pod)));
        }
        self.nodes.push(Arc::new(info));
        self.fixture.snapshot = Snapshot::new(self.nodes.clone());
        self
    }

    /// Adds an object, as if a watch had reported it.
    #[must_use]
    pub fn object(mut self, object: impl Into<Object>) -> Self {
        self.fixture.put(object);
        self
    }

    /// Adds the state that the plugin keeps across cycles.
    #[must_use]
    pub fn states_of(mut self, plugin: &dyn Plugin) -> Self {
        plugin.add_states(&mut self.fixture.states);
        self
    }

    /// Returns the underlying fixture, for cases that this kit does not cover.
    pub fn fixture(&self) -> &HandleFixture {
        &self.fixture
    }

    /// Runs PreEnqueue and returns its status, which is empty on success.
    #[track_caller]
    pub fn pre_enqueue(&self, plugin: &dyn Plugin, pod: &PodBuilder) -> String {
        let extension = point(plugin.as_pre_enqueue(), plugin, "PreEnqueue");
        description(&extension.pre_enqueue(&self.fixture.handle(), &pod.build()))
    }

    /// Runs PreFilter and returns its result, its status and the cycle state.
    #[track_caller]
    pub fn pre_filter(
        &self,
        plugin: &dyn Plugin,
        pod: &PodBuilder,
    ) -> (Option<PreFilterResult>, Status, CycleState) {
        let mut state = CycleState::new();
        let extension = point(plugin.as_pre_filter(), plugin, "PreFilter");
        let info = PodInfo::new(pod.build());
        let (result, status) = extension.pre_filter(&self.fixture.handle(), &mut state, &info, &self.nodes);
        (result, status, state)
    }

    /// Runs PreFilter, if implemented, and Filter. Returns the status for each node, which is empty on
    /// success.
    #[track_caller]
    pub fn filter(&self, plugin: &dyn Plugin, pod: &PodBuilder) -> Table<String> {
        let extension = point(plugin.as_filter(), plugin, "Filter");
        let handle = self.fixture.handle();
        let info = PodInfo::new(pod.build());

        let state = match plugin.as_pre_filter() {
            None => CycleState::new(),
            Some(_) => {
                let (_, status, state) = self.pre_filter(plugin, pod);
                if !status.is_success() {
                    let row = |node: &Arc<NodeInfo>| (node.name().to_string(), description(&status));
                    return Table(self.nodes.iter().map(row).collect());
                }
                state
            }
        };

        let row = |node: &Arc<NodeInfo>| {
            (node.name().to_string(), description(&extension.filter(&handle, &state, &info, node)))
        };
        Table(self.nodes.iter().map(row).collect())
    }

    /// Returns the raw score of each node, after running PreFilter and PreScore if implemented.
    #[track_caller]
    pub fn raw_scores(&self, plugin: &dyn Plugin, pod: &PodBuilder) -> Table<i64> {
        let (scores, ..) = self.scored(plugin, pod);
        self.by_node(scores)
    }

    /// Returns the normalized score of each node.
    #[track_caller]
    pub fn scores(&self, plugin: &dyn Plugin, pod: &PodBuilder) -> Table<i64> {
        let (mut scores, state, info) = self.scored(plugin, pod);
        let extension = point(plugin.as_score(), plugin, "Score");
        if let Some(extensions) = extension.score_extensions() {
            let status = extensions.normalize_score(
                &self.fixture.handle(),
                &state,
                &info,
                NodeList::of(&self.nodes),
                &mut scores,
            );
            if !status.is_success() {
                panic!("{}: NormalizeScore: {}", plugin.name(), description(&status));
            }
        }

        let scores = self.by_node(scores);
        if let Some((name, score)) = scores.0.iter().find(|(_, score)| !(0..=100).contains(score)) {
            panic!("{}: node {name} has the score {score}, which is not from 0 to 100", plugin.name());
        }
        scores
    }

    fn by_node(&self, scores: Vec<i64>) -> Table<i64> {
        Table(self.nodes.iter().map(|node| node.name().to_string()).zip(scores).collect())
    }

    #[track_caller]
    fn scored(&self, plugin: &dyn Plugin, pod: &PodBuilder) -> (Vec<i64>, CycleState, PodInfo) {
        let extension = point(plugin.as_score(), plugin, "Score");
        let handle = self.fixture.handle();
        let info = PodInfo::new(pod.build());

        let mut state = match plugin.as_pre_filter() {
            None => CycleState::new(),
            Some(_) => self.pre_filter(plugin, pod).2,
        };
        if let Some(pre_score) = plugin.as_pre_score() {
            let status = pre_score.pre_score(&handle, &mut state, &info, NodeList::of(&self.nodes));
            if !status.is_success() && !status.is_skip() {
                panic!("{}: PreScore: {}", plugin.name(), description(&status));
            }
        }

        let score = |node: &Arc<NodeInfo>| match extension.score(&handle, &state, &info, node) {
            Ok(score) => score,
            Err(status) => panic!("{}: Score of {}: {}", plugin.name(), node.name(), description(&status)),
        };
        (self.nodes.iter().map(score).collect(), state, info)
    }

    /// Runs Reserve and returns its status, which is empty on success.
    #[track_caller]
    pub fn reserve(&self, plugin: &dyn Plugin, pod: &PodBuilder, node: &str) -> String {
        let extension = point(plugin.as_reserve(), plugin, "Reserve");
        let info = PodInfo::new(pod.build());
        description(&extension.reserve(
            &self.fixture.handle(),
            &mut CycleState::new(),
            &info,
            &Str::from(node),
        ))
    }

    /// Runs Permit and returns its status and timeout.
    #[track_caller]
    pub fn permit(&self, plugin: &dyn Plugin, pod: &PodBuilder, node: &str) -> (String, Duration) {
        let extension = point(plugin.as_permit(), plugin, "Permit");
        let info = PodInfo::new(pod.build());
        let (status, timeout) =
            extension.permit(&self.fixture.handle(), &mut CycleState::new(), &info, &Str::from(node));
        (description(&status), timeout)
    }

    /// Returns the plugin's queueing hint for an event and a pod that it rejected, or `None` if it did not
    /// register the event.
    #[track_caller]
    pub fn hint(
        &self,
        plugin: &dyn Plugin,
        event: ClusterEvent,
        pod: &Arc<Pod>,
        old: Option<&Object>,
        new: Option<&Object>,
    ) -> Option<QueueingHint> {
        let extension = point(plugin.as_enqueue_extensions(), plugin, "EnqueueExtensions");
        let registered =
            extension.events_to_register().into_iter().find(|registered| registered.event.matches(&event))?;
        let Some(hint) = &registered.queueing_hint_fn else { return Some(QueueingHint::Queue) };
        Some(expect_ok(
            hint(&self.fixture.handle(), pod, old, new),
            &format!("the hint of {}", plugin.name()),
        ))
    }
}
