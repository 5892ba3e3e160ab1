//! A configurable plugin for unit tests.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str};

use super::{
    BindAction, BindPlugin, ClusterEventWithHint, CycleState, EnqueueExtensions, FilterPlugin, Handle,
    NodeInfo, PermitPlugin, Plugin, PodInfo, PreEnqueuePlugin, QueueSortPlugin, QueuedPodInfo, ReservePlugin,
    ScorePlugin, Status,
};
use crate::config::ExtensionPoint;

/// A plugin that implements the given extension points. By default it accepts every pod.
#[derive(Debug)]
pub(crate) struct FakePlugin {
    pub name: &'static str,
    pub points: &'static [ExtensionPoint],
    /// The registered events, or `None` if the plugin does not implement `EnqueueExtensions`.
    pub events: Option<Vec<ClusterEventWithHint>>,
    /// Whether PreEnqueue gates a pod.
    pub is_gated: fn(&Handle<'_>, &Pod) -> bool,
    /// The QueueSort order.
    pub less: fn(&QueuedPodInfo, &QueuedPodInfo) -> bool,
}

impl FakePlugin {
    pub fn new(name: &'static str, points: &'static [ExtensionPoint]) -> Self {
        Self { name, points, events: None, is_gated: |_, _| false, less: |_, _| false }
    }

    pub fn with_events(self, events: impl IntoIterator<Item = ClusterEventWithHint>) -> Self {
        Self { events: Some(events.into_iter().collect()), ..self }
    }
}

impl Plugin for FakePlugin {
    fn name(&self) -> &'static str {
        self.name
    }
    fn as_enqueue_extensions(&self) -> Option<&dyn EnqueueExtensions> {
        self.events.is_some().then_some(self)
    }
    fn as_pre_enqueue(&self) -> Option<&dyn PreEnqueuePlugin> {
        self.points.contains(&ExtensionPoint::PreEnqueue).then_some(self)
    }
    fn as_queue_sort(&self) -> Option<&dyn QueueSortPlugin> {
        self.points.contains(&ExtensionPoint::QueueSort).then_some(self)
    }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        self.points.contains(&ExtensionPoint::Filter).then_some(self)
    }
    fn as_score(&self) -> Option<&dyn ScorePlugin> {
        self.points.contains(&ExtensionPoint::Score).then_some(self)
    }
    fn as_reserve(&self) -> Option<&dyn ReservePlugin> {
        self.points.contains(&ExtensionPoint::Reserve).then_some(self)
    }
    fn as_permit(&self) -> Option<&dyn PermitPlugin> {
        self.points.contains(&ExtensionPoint::Permit).then_some(self)
    }
    fn as_bind(&self) -> Option<&dyn BindPlugin> {
        self.points.contains(&ExtensionPoint::Bind).then_some(self)
    }
}

impl EnqueueExtensions for FakePlugin {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        self.events.clone().unwrap_or_default()
    }
}

impl PreEnqueuePlugin for FakePlugin {
    fn pre_enqueue(&self, handle: &Handle<'_>, pod: &Arc<Pod>) -> Status {
        if (self.is_gated)(handle, pod) { Status::unresolvable("gated") } else { Status::SUCCESS }
    }
}

impl QueueSortPlugin for FakePlugin {
    fn less(&self, a: &QueuedPodInfo, b: &QueuedPodInfo) -> bool {
        (self.less)(a, b)
    }
}

impl FilterPlugin for FakePlugin {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, _: &NodeInfo) -> Status {
        Status::SUCCESS
    }
}

impl ScorePlugin for FakePlugin {
    fn score(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, _: &NodeInfo) -> Result<i64, Status> {
        Ok(0)
    }
}

impl ReservePlugin for FakePlugin {
    fn reserve(&self, _: &Handle<'_>, _: &mut CycleState, _: &PodInfo, _: &Str) -> Status {
        Status::SUCCESS
    }
    fn unreserve(&self, _: &Handle<'_>, _: &mut CycleState, _: &PodInfo, _: &Str) {}
}

impl PermitPlugin for FakePlugin {
    fn permit(&self, _: &Handle<'_>, _: &mut CycleState, _: &PodInfo, _: &Str) -> (Status, Duration) {
        (Status::SUCCESS, Duration::ZERO)
    }
}

impl BindPlugin for FakePlugin {
    fn bind(&self, _: &Handle<'_>, _: &mut CycleState, _: &PodInfo, _: &Str) -> BindAction {
        BindAction::Skip
    }
}
