//! NodeVolumeLimits: enforces the maximum number of volumes of each CSI driver that can be attached to a
//! node.
//!
//! Follows `plugins/nodevolumelimits/csi.go`. The limits come from the node's `CSINode`. The count includes
//! the volumes used by pods on the node, the attached volumes, and those of the incoming pod. An unbound
//! claim counts toward the provisioner of its class, and an in-tree volume toward the CSI driver it was
//! migrated to. Inline CSI volumes are not counted.

mod about;
mod attachments;
mod cache;
mod explain;
mod hints;
mod limits;
mod usage;

use std::sync::Arc;

pub use explain::{DriverUse, NewVolume, explain_limits};

use attachments::Attachments;
use cache::{NodeUsage, UsageCache};
use explain::EvaluatedNodes;
use usage::{CountedVolume, Lookup, Migration, VolumeError, Volumes};

use super::helper::signers;
use super::names;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::index::NodeColumn;
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterBatch, FilterPlugin, Handle, NodeInfo, NodeSet, Plugin, PluginStates, PodDependence, PodInfo,
    PreFilterPlugin, PreFilterResult, Reason, ReasonCode, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::{after_used_claim_change, always, hinted};
use schedscope_api::objects::{CSINode, Pod};
use schedscope_api::{NamespacedName, ObjectStore, Str};

const REASON: Reason = Reason::fixed(ReasonCode::TooManyVolumes, "node(s) exceed max volume count");

/// Rejects nodes on which a pod would exceed the attach limit of a CSI driver.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeVolumeLimits {
    /// Whether VolumeLimitScaling is enabled: a node without a required driver is rejected.
    needs_driver: bool,
    /// Whether every `CSIDriver` is required, instead of those that set `preventPodSchedulingIfMissing`.
    requires_every_driver: bool,
    /// Whether in-tree Portworx volumes count only on nodes whose `CSINode` lists them as migrated.
    portworx_is_opt_in: bool,
}

impl NodeVolumeLimits {
    /// Creates the plugin with the given feature gates.
    pub const fn new(gates: &FeatureGates) -> Self {
        Self {
            needs_driver: gates.is_enabled(Gate::VolumeLimitScaling),
            requires_every_driver: !gates.has(Behavior::CsiDriverOptIn),
            portworx_is_opt_in: !gates.has(Behavior::PortworxAlwaysMigrated),
        }
    }
}

/// The incoming pod's volumes, resolved for each [`Migration`].
#[derive(Clone, Debug)]
struct IncomingVolumes {
    with_csi_node: Result<Arc<Volumes>, VolumeError>,
    /// The volumes for nodes that have migrated every plugin except Portworx. `None` in releases in which the Portworx
    /// migration is not opt-in.
    without_portworx: Option<Result<Arc<Volumes>, VolumeError>>,
    without: Result<Arc<Volumes>, VolumeError>,
}

impl IncomingVolumes {
    fn of(pod: &Pod, objects: &ObjectStore, portworx_is_opt_in: bool) -> Self {
        let volumes = |migration| {
            let mut volumes = Volumes::new();
            Lookup { objects, migration }.add_new(pod, &mut volumes)?;
            Ok(Arc::new(volumes))
        };
        Self {
            with_csi_node: volumes(Migration::All),
            without_portworx: portworx_is_opt_in.then(|| volumes(Migration::WithoutPortworx)),
            without: volumes(Migration::None),
        }
    }

    const fn on(&self, migration: Migration) -> &Result<Arc<Volumes>, VolumeError> {
        match (migration, &self.without_portworx) {
            (Migration::None, _) => &self.without,
            (Migration::WithoutPortworx, Some(volumes)) => volumes,
            (Migration::WithoutPortworx | Migration::All, _) => &self.with_csi_node,
        }
    }
}

fn has_counted_volume(pod: &Pod) -> bool {
    pod.spec.volumes.iter().any(|volume| CountedVolume::of(volume).is_some())
}

/// Returns the node's volume usage without the incoming pod, computing and caching it if needed.
fn node_usage(handle: &Handle<'_>, node: &NodeInfo, portworx_is_opt_in: bool) -> Arc<NodeUsage> {
    if let Some(cached) = handle.state(|cache: &UsageCache| cache.get(node).cloned()).flatten() {
        return cached;
    }
    let compute =
        |attachments: &Attachments| NodeUsage::of(node, handle.objects, attachments, portworx_is_opt_in);
    let found = handle.state(|cache: &UsageCache| compute(&cache.attachments));
    let found = Arc::new(found.unwrap_or_else(|| compute(&Attachments::default())));
    handle.change_state(|cache: &mut UsageCache| cache.insert(node.name(), Arc::clone(&found)));
    found
}

impl Plugin for NodeVolumeLimits {
    fn name(&self) -> &'static str {
        names::NODE_VOLUME_LIMITS
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(UsageCache::default());
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for NodeVolumeLimits {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        if !has_counted_volume(&pod.pod) {
            return (None, Status::skip());
        }
        state.write(self.name(), IncomingVolumes::of(&pod.pod, handle.objects, self.portworx_is_opt_in));
        (None, Status::SUCCESS)
    }
}

impl FilterPlugin for NodeVolumeLimits {
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        if pod.pod.spec.volumes.is_empty() {
            return Status::SUCCESS;
        }
        let usage = node_usage(handle, node, self.portworx_is_opt_in);

        // A profile may enable the plugin at Filter but not at PreFilter.
        let resolved;
        let incoming = match state.read::<IncomingVolumes>() {
            Some(incoming) => incoming,
            None => {
                resolved = IncomingVolumes::of(&pod.pod, handle.objects, self.portworx_is_opt_in);
                &resolved
            }
        };

        self.status(&pod.pod, incoming, &usage, handle.objects)
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let filter = |node: &NodeInfo| self.filter(handle, state, pod, node);
        let incoming = state.read::<IncomingVolumes>();
        match incoming.and_then(|incoming| self.nodes_near_limit(handle, incoming, batch.remaining())) {
            Some(nodes) => batch.filter_each_of(&nodes, filter),
            None => batch.filter_each(filter),
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::Matching(Box::new(|_, other| has_counted_volume(&other.pod)))
    }

    fn keep_evidence(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        _: &PodInfo,
        nodes: &[Arc<NodeInfo>],
    ) {
        if state.read::<IncomingVolumes>().is_none() {
            return;
        }

        for node in nodes {
            node_usage(handle, node, self.portworx_is_opt_in);
        }
        let usage = handle.state(|cache: &UsageCache| cache.by_node.clone()).unwrap_or_default();
        state.write(self.name(), EvaluatedNodes { usage, n_nodes: nodes.len() });
    }
}

impl NodeVolumeLimits {
    /// Returns those of `nodes` that the plugin may reject, or `None` if that could be any of them.
    ///
    /// A node has at most the volumes of its pods and its attachments. If neither takes more than half of what the
    /// incoming pod leaves of the cluster's lowest limit, the node passes.
    fn nodes_near_limit(
        &self,
        handle: &Handle<'_>,
        incoming: &IncomingVolumes,
        nodes: &NodeSet,
    ) -> Option<NodeSet> {
        let Handle { snapshot, objects, .. } = handle;
        let mut drivers = Vec::new();
        let mut n_new = 0;
        for migration in [Migration::All, Migration::WithoutPortworx, Migration::None] {
            let volumes = incoming.on(migration).as_ref().ok()?;
            drivers.extend(volumes.values());
            n_new = volumes.len().max(n_new);
        }
        if self.needs_driver && drivers.iter().any(|driver| !self.is_driver_available(driver, None, objects))
        {
            return None;
        }

        let find = |cache: &UsageCache| {
            // Without a limit, a node still fails if the volumes of its pods cannot be resolved.
            let lowest = drivers.iter().filter_map(|driver| cache.limits.lowest(driver)).min();
            let room = usize::try_from(lowest.unwrap_or(i32::MAX.into())).ok()?.checked_sub(n_new)?;
            let half = i64::try_from(room / 2).ok()?;

            let mut near = nodes.clone();
            near.subtract(&snapshot.columns().below(NodeColumn::MaxVolumes, half + 1, nodes));
            for position in cache.attachments.nodes_above(room / 2).filter_map(|name| snapshot.position(name))
            {
                near.insert(position);
            }
            Some(near)
        };
        handle.state(find).flatten()
    }

    /// Whether the driver is installed on the node or not required to be. A driver without a `CSIDriver` object
    /// is not required.
    fn is_driver_available(&self, driver: &Str, csi_node: Option<&CSINode>, objects: &ObjectStore) -> bool {
        let found = objects.csi_drivers.get(&NamespacedName::cluster(driver.clone()));
        let is_required = found.is_some_and(|found| {
            self.requires_every_driver || found.spec.prevent_pod_scheduling_if_missing == Some(true)
        });
        !is_required
            || csi_node
                .is_some_and(|node| node.spec.drivers.iter().any(|installed| installed.name == *driver))
    }

    fn status(
        &self,
        pod: &Pod,
        incoming: &IncomingVolumes,
        usage: &NodeUsage,
        objects: &ObjectStore,
    ) -> Status {
        match incoming.on(usage.migration) {
            Ok(incoming) => self.check(pod, incoming, usage, objects),
            Err(error @ VolumeError::ClaimNotFound { .. }) => Status::unresolvable(error.to_string()),
            Err(error) => Status::error(error),
        }
    }

    /// Checks whether the volumes in `incoming` can be added to the node.
    fn check(&self, pod: &Pod, incoming: &Volumes, usage: &NodeUsage, objects: &ObjectStore) -> Status {
        let csi_node = usage.csi_node.as_deref();
        let is_missing = |driver: &Str| !self.is_driver_available(driver, csi_node, objects);
        if self.needs_driver
            && let Some(missing) = incoming.values().find(|driver| is_missing(driver))
        {
            // Of several missing drivers, kube-scheduler names one at random, most often that of the first volume.
            let lookup = Lookup { objects, migration: usage.migration };
            let driver = match lookup.first_driver(pod, is_missing) {
                Ok(first) => first.unwrap_or_else(|| missing.clone()),
                Err(error) => return Status::error(error),
            };
            return Status::unschedulable(format!("{driver} CSI driver is not installed on the node"));
        }

        if incoming.is_empty() || usage.limits.is_empty() {
            return Status::SUCCESS;
        }
        let used = match &usage.used {
            Ok(used) => used,
            Err(error) => return Status::error(error),
        };

        let is_exceeded = usage.limits.iter().any(|(driver, limit)| {
            let new = incoming.iter().filter(|(name, of)| *of == driver && !used.contains_key(*name));
            let n_new: i64 = new.map(|_| 1).sum();
            n_new > 0 && usage.present.get(driver).copied().unwrap_or_default() + n_new > *limit
        });
        if is_exceeded { Status::unschedulable(REASON) } else { Status::SUCCESS }
    }
}

impl EnqueueExtensions for NodeVolumeLimits {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        vec![
            always(EventResource::CsiNode, ActionType::ADD),
            hinted(EventResource::CsiNode, ActionType::UPDATE, hints::after_csi_node_updated),
            hinted(EventResource::Pod, ActionType::DELETE, hints::after_pod_deleted).for_assigned_pods(),
            hinted(EventResource::PersistentVolumeClaim, ActionType::ADD, after_used_claim_change),
            hinted(EventResource::VolumeAttachment, ActionType::DELETE, hints::after_attachment_deleted),
        ]
    }
}

impl SignPlugin for NodeVolumeLimits {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::volumes(pod)?])
    }
}

#[cfg(test)]
mod tests;
