//! The optional controllers, which stand in for the kubelets, kube-controller-manager and a cluster autoscaler.
//!
//! - `kubelets`, `images`: pod lifecycle, image pulls and node failure
//! - `node_lifecycle`: taints from conditions, unreachable nodes and taint-based eviction
//! - `podgc`: garbage collection of pods on deleted nodes
//! - `workloads`: Deployment, ReplicaSet, StatefulSet, DaemonSet, Job, CronJob. These also run without the
//!   others, for the workloads that are new or edited
//! - [`disruption`]: PodDisruptionBudget status
//! - `autoscaler`: scaling of node groups
//!
//! A disabled controller still observes watch events, so that its caches are current when it is enabled.

mod autoscaler;
pub(crate) mod budget_estimator;
pub mod disruption;
pub(super) mod images;
pub(super) mod kubelets;
pub(super) mod node_lifecycle;
mod podgc;
mod pods;
mod settings;
pub(crate) mod workloads;

use schedscope_api::autoscaling::NodeGroup;

use super::context::{Controller, ControllerContext, Item, SharedState};
use super::event_log::ControllerEvent;
use crate::edit::EditOutcome;
use crate::store::{Applied, SandboxApi};
use autoscaler::Autoscaler;
pub use autoscaler::{NodeGroupRow, is_half_requested};
use disruption::DisruptionController;
use kubelets::Kubelets;
use node_lifecycle::NodeLifecycleController;
use podgc::PodGcController;
pub use settings::{ControllerKind, ControllerSettings, UnknownController};
pub use workloads::status::WorkloadRow;

/// Maximum number of events in a view.
const MAX_VIEW_EVENTS: u64 = 200;

/// A read-only view of the controllers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllersView {
    /// Each controller and whether it is enabled.
    pub controllers: Vec<(ControllerKind, bool)>,
    /// The node groups.
    pub groups: Vec<NodeGroupRow>,
    /// The most recent events, oldest first.
    pub events: Vec<ControllerEvent>,
}

impl ControllersView {
    pub(super) fn new(manager: Option<&ControllerManager>, state: &SharedState, api: &SandboxApi) -> Self {
        let log = &state.event_log;
        let with_state =
            |kind: &ControllerKind| (*kind, manager.is_some() && state.settings.is_enabled(*kind));
        Self {
            controllers: ControllerKind::ALL.iter().map(with_state).collect(),
            groups: manager.map(|manager| manager.autoscaler.rows(api)).unwrap_or_default(),
            events: log.since(log.n_events().saturating_sub(MAX_VIEW_EVENTS)).cloned().collect(),
        }
    }
}

/// The optional controllers of a sandbox.
#[derive(Clone, Debug, Default)]
pub(crate) struct ControllerManager {
    pub kubelets: Kubelets,
    pod_gc: PodGcController,
    node_lifecycle: NodeLifecycleController,
    disruption: DisruptionController,
    pub(super) autoscaler: Autoscaler,
}

impl ControllerManager {
    pub(super) fn controllers(&mut self) -> [&mut dyn Controller; 5] {
        let Self { kubelets, pod_gc, node_lifecycle, disruption, autoscaler } = self;
        [kubelets, pod_gc, node_lifecycle, disruption, autoscaler]
    }

    /// Takes over from the API, and adopts the node groups that were loaded with the cluster.
    pub(super) fn start(&mut self, cx: &mut ControllerContext<'_>, groups: Vec<NodeGroup>) {
        configure_api(cx);
        groups.into_iter().for_each(|group| _ = self.autoscaler.apply(cx, group));
    }

    /// Creates or updates a node group.
    pub(super) fn apply(&mut self, cx: &mut ControllerContext<'_>, group: NodeGroup) -> Applied {
        self.autoscaler.apply(cx, group)
    }

    /// Enables or disables a controller.
    pub(crate) fn switch(
        &mut self,
        cx: &mut ControllerContext<'_>,
        kind: ControllerKind,
        is_enabled: bool,
    ) -> EditOutcome {
        if kind == ControllerKind::Workloads && is_enabled {
            workloads::simulate_all(cx);
        }
        if cx.settings.is_enabled(kind) == is_enabled {
            return EditOutcome::ControllerUnchanged(kind, is_enabled);
        }

        cx.settings.set_enabled(kind, is_enabled);
        configure_api(cx);
        if cx.api.is_served() {
            // Pod readiness depends on whether kubelets are enabled.
            cx.workloads.touch_all();
        }

        if is_enabled {
            // Resync everything that may have changed while the controller was disabled.
            let objects = cx.api.objects();
            cx.queue.extend(objects.nodes.keys().map(|key| Item::Node(key.name.clone())));
            cx.queue.extend(objects.pods.keys().cloned().map(Item::Pod));
            cx.queue.extend(objects.pods.keys().cloned().map(Item::Eviction));
            cx.queue.extend(cx.workloads.iter().map(|managed| Item::Workload(managed.key())));
            cx.queue.extend(objects.pod_disruption_budgets.keys().cloned().map(Item::Budget));
            self.autoscaler.schedule_scan(cx);
            self.kubelets.resume(cx);
        }

        EditOutcome::ControllerSwitched(kind, is_enabled)
    }

    pub(super) fn has_pending_work(&self, settings: &ControllerSettings) -> bool {
        (settings.is_enabled(ControllerKind::Kubelets) && self.kubelets.has_pending_work())
            || self.autoscaler.has_pending_work()
    }
}

/// Hands pod termination and garbage collection from the API to the controllers that are enabled.
fn configure_api(cx: &mut ControllerContext<'_>) {
    let is_enabled = |kind| cx.settings.is_enabled(kind);
    cx.api.set_has_kubelets(is_enabled(ControllerKind::Kubelets));
    cx.api.set_has_node_controllers(is_enabled(ControllerKind::Nodes));
}
