//! VolumeZone: rejects nodes outside the zones and regions of a pod's volumes.
//!
//! Follows `plugins/volumezone/volume_zone.go`. Checks only bound claims, and only the labels of their
//! volumes. VolumeBinding checks a volume's node affinity.

mod about;

use std::collections::BTreeSet;
use std::sync::Arc;

use super::helper::{listers, signers};
use super::names;
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterPlugin, Handle, NodeInfo, Plugin, PodDependence, PodInfo, PreFilterPlugin, PreFilterResult, Reason,
    ReasonCode, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::{Event, Hint, after_own_claim_change, always, hinted, queue_if};
use schedscope_api::label::ZONE;
use schedscope_api::objects::{Node, PersistentVolume, PersistentVolumeClaim, Pod, StorageClass};
use schedscope_api::{NamespacedName, ObjectStore, Str};

const REASON: Reason = Reason::fixed(ReasonCode::VolumeZoneConflict, "node(s) had no available volume zone");

const WAIT_FOR_FIRST_CONSUMER: &str = "WaitForFirstConsumer";

const REGION: &str = "topology.kubernetes.io/region";
const BETA_ZONE: &str = "failure-domain.beta.kubernetes.io/zone";
const BETA_REGION: &str = "failure-domain.beta.kubernetes.io/region";

/// The zone and region labels of volumes and nodes.
const LABELS: [&str; 4] = [BETA_ZONE, BETA_REGION, ZONE, REGION];

/// Rejects nodes outside of the zones and regions in the labels of a pod's bound volumes.
#[derive(Clone, Copy, Debug, Default)]
pub struct VolumeZone;

/// A label that the node must have with one of these values.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Topology {
    key: &'static str,
    values: BTreeSet<String>,
}

impl Topology {
    /// Returns the node's label and value for this key. A beta key falls back to the corresponding GA label.
    fn label_on<'a>(&self, node: &'a Node) -> Option<(&'static str, &'a str)> {
        let new_key = match self.key {
            BETA_ZONE => ZONE,
            BETA_REGION => REGION,
            key => key,
        };
        [self.key, new_key].into_iter().find_map(|key| Some((key, node.label(key)?)))
    }

    fn admits(&self, node: &Node) -> bool {
        self.label_on(node).is_some_and(|(_, value)| self.values.contains(value))
    }
}

/// A topology label of a volume, with the claim that is bound to the volume.
#[derive(Clone, Debug)]
struct VolumeLabel {
    claim: NamespacedName,
    volume: Str,
    topology: Topology,
}

#[derive(Clone, Debug)]
struct PreFilterState {
    labels: Arc<[VolumeLabel]>,
}

/// The result of matching one topology label of a volume against a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneMatch {
    /// The claim of the pod.
    pub claim: NamespacedName,
    /// The volume that the claim is bound to.
    pub volume: Str,
    /// The volume's label.
    pub key: &'static str,
    /// The allowed values.
    pub wanted: Vec<String>,
    /// The node's corresponding label and value, if any.
    pub found: Option<(&'static str, String)>,
    /// Whether the node's value is allowed.
    pub is_admitted: bool,
}

/// Matches each topology label of the pod's volumes against a node, in volume order.
///
/// Returns `None` if PreFilter wrote no state. The list is empty if the node has no topology labels, because
/// such a node accepts any volume.
pub fn explain_zones(state: &CycleState, node: &Node) -> Option<Vec<ZoneMatch>> {
    let labels = &state.read::<PreFilterState>()?.labels;
    if !has_topology_label(node) {
        return Some(Vec::new());
    }
    let explain = |label: &VolumeLabel| ZoneMatch {
        claim: label.claim.clone(),
        volume: label.volume.clone(),
        key: label.topology.key,
        wanted: label.topology.values.iter().cloned().collect(),
        found: label.topology.label_on(node).map(|(key, value)| (key, value.to_owned())),
        is_admitted: label.topology.admits(node),
    };
    Some(labels.iter().map(explain).collect())
}

/// Returns whether the node has a zone or region label. A single-zone cluster may have none.
fn has_topology_label(node: &Node) -> bool {
    LABELS.iter().any(|label| node.label(label).is_some())
}

/// Parses the topology labels of a volume, ignoring any label whose list contains an empty zone.
fn topologies_of(volume: &PersistentVolume) -> Vec<Topology> {
    let topology = |key: &'static str| {
        let zones = volume.metadata.labels.get(&Str::from(key))?;
        let values: BTreeSet<String> = zones.split("__").map(|zone| zone.trim().to_owned()).collect();
        (!values.contains("")).then_some(Topology { key, values })
    };
    LABELS.into_iter().filter_map(topology).collect()
}

/// Returns the topology labels of the pod's bound volumes.
fn volume_topologies(pod: &Pod, objects: &ObjectStore) -> Result<Vec<VolumeLabel>, Status> {
    let mut labels = Vec::new();
    for name in pod.claim_names() {
        if name.is_empty() {
            return Err(Status::unresolvable("PersistentVolumeClaim had no name"));
        }

        let claim = listers::claim(objects, &pod.metadata.namespace, name)
            .map_err(|error| Status::unresolvable(error.to_string()))?;
        if claim.spec.volume_name.is_empty() {
            check_unbound(claim, objects)?;
            continue;
        }

        let volume = listers::volume(objects, &claim.spec.volume_name)
            .map_err(|error| Status::unresolvable(error.to_string()))?;
        labels.extend(topologies_of(volume).into_iter().map(|topology| VolumeLabel {
            claim: claim.metadata.key(),
            volume: volume.name().clone(),
            topology,
        }));
    }
    Ok(labels)
}

/// Checks that an unbound claim has a WaitForFirstConsumer class. No other claim may be unbound.
fn check_unbound(claim: &PersistentVolumeClaim, objects: &ObjectStore) -> Result<(), Status> {
    let name = claim.class();
    if name.is_empty() {
        return Err(Status::unresolvable("PersistentVolumeClaim had no pv name and storageClass name"));
    }
    let class = listers::class(objects, name).map_err(|error| Status::unresolvable(error.to_string()))?;
    match class.volume_binding_mode.as_deref() {
        None => Err(Status::unresolvable(format!("VolumeBindingMode not set for StorageClass {name:?}"))),
        Some(WAIT_FOR_FIRST_CONSUMER) => Ok(()),
        Some(_) => Err(Status::unresolvable("PersistentVolume had no name")),
    }
}

fn after_class_added(_: &Pod, event: Event<'_>) -> Hint {
    let (_, class) = event.changed::<StorageClass>()?;
    queue_if(class.volume_binding_mode.as_deref() == Some(WAIT_FOR_FIRST_CONSUMER))
}

fn after_volume_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<PersistentVolume>()?;
    queue_if(old.is_none_or(|old| topologies_of(old) != topologies_of(new)))
}

impl Plugin for VolumeZone {
    fn name(&self) -> &'static str {
        names::VOLUME_ZONE
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for VolumeZone {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        match volume_topologies(&pod.pod, handle.objects) {
            Err(status) => (None, status),
            Ok(labels) if labels.is_empty() => (None, Status::skip()),
            Ok(labels) => {
                state.write(self.name(), PreFilterState { labels: labels.into() });
                (None, Status::SUCCESS)
            }
        }
    }
}

impl FilterPlugin for VolumeZone {
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        if pod.pod.spec.volumes.is_empty() {
            return Status::SUCCESS;
        }

        let labels = match state.read::<PreFilterState>() {
            Some(found) => Arc::clone(&found.labels),
            // A profile may enable the plugin at Filter but not at PreFilter.
            None => match volume_topologies(&pod.pod, handle.objects) {
                Ok(labels) => labels.into(),
                Err(status) => return status,
            },
        };

        let Some(node) = node.node() else { return Status::SUCCESS };
        if !has_topology_label(node) || labels.iter().all(|label| label.topology.admits(node)) {
            Status::SUCCESS
        } else {
            Status::unresolvable(REASON)
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

impl EnqueueExtensions for VolumeZone {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let changed = ActionType::ADD | ActionType::UPDATE;
        vec![
            hinted(EventResource::StorageClass, ActionType::ADD, after_class_added),
            always(EventResource::Node, ActionType::ADD | ActionType::UPDATE_NODE_LABEL),
            hinted(EventResource::PersistentVolumeClaim, changed, after_own_claim_change),
            hinted(EventResource::PersistentVolume, changed, after_volume_change),
        ]
    }
}

impl SignPlugin for VolumeZone {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::volumes(pod)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::Code;
    use crate::framework::QueueingHint;
    use crate::plugins::fixtures::{filter_in, hint, manifest, object, pod};
    use schedscope_api::Kind;

    const POD: &str = "{metadata: {name: p, namespace: shop}, spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}";

    fn volume(labels: &str) -> String {
        format!("{{kind: PersistentVolume, apiVersion: v1, metadata: {{name: pv, labels: {{{labels}}}}}}}")
    }

    fn claim(spec: &str) -> String {
        manifest(Kind::PersistentVolumeClaim, "name: data, namespace: shop", &format!("spec: {{{spec}}}"))
    }

    fn class(mode: &str) -> String {
        manifest(Kind::StorageClass, "name: fast", &format!("provisioner: p{mode}"))
    }

    fn filter_results(objects: &[String]) -> Result<Vec<Status>, Status> {
        filter_in(&VolumeZone, &objects.join("\n---\n"), POD)
    }

    /// Filters a node with the labels `node` for a pod whose bound volume has the labels `volume_labels`.
    fn on_node(node: &str, volume_labels: &str) -> Result<Vec<Status>, Status> {
        let node = format!("{{kind: Node, apiVersion: v1, metadata: {{name: n1, labels: {{{node}}}}}}}");
        filter_results(&[node, volume(volume_labels), claim("volumeName: pv")])
    }

    #[test]
    fn node_must_match_the_topology_labels_of_the_volume() {
        let fits = Ok(vec![Status::SUCCESS]);
        let rejected = Ok(vec![Status::unresolvable("node(s) had no available volume zone")]);
        let zone = |zone: &str| format!("topology.kubernetes.io/zone: '{zone}'");
        let old = |zone: &str| format!("failure-domain.beta.kubernetes.io/zone: '{zone}'");
        assert_eq!(on_node(&zone("a"), &zone("a")), fits);
        assert_eq!(on_node(&zone("b"), &zone("a")), rejected);
        assert_eq!(on_node(&zone("b"), &zone("a__ b ")), fits, "a list of zones");
        assert_eq!(on_node(&zone("a"), &old("a")), fits, "the volume has a deprecated label");
        assert_eq!(on_node(&old("a"), &zone("a")), rejected, "only the node has a deprecated label");
        assert_eq!(on_node("", &zone("a")), fits, "a node without any such label");
        assert_eq!(on_node("topology.kubernetes.io/region: r", &zone("a")), rejected);
        let both = format!("{}, {}", zone("a"), old("b"));
        assert_eq!(on_node(&both, &both), fits);
        assert_eq!(on_node(&zone("b"), &both), rejected);
    }

    #[test]
    fn volumes_without_a_zone_skip_the_plugin() {
        let skip = Err(Status::skip());
        assert_eq!(on_node("topology.kubernetes.io/zone: a", "disk: ssd"), skip);
        assert_eq!(on_node("topology.kubernetes.io/zone: a", "topology.kubernetes.io/zone: a____b"), skip);
        let delayed = class(", volumeBindingMode: WaitForFirstConsumer");
        assert_eq!(filter_results(&[claim("storageClassName: fast"), delayed]), skip);
        let pod = POD.replace("persistentVolumeClaim: {claimName: data}", "ephemeral: {}");
        let status = filter_in(&VolumeZone, &claim(""), &pod).err().unwrap_or_default();
        assert_eq!(status.code(), Code::Skip, "ephemeral claims are not checked");
    }

    #[test]
    fn unbound_claim_is_rejected_unless_wait_for_first_consumer() {
        let rejected = |objects: &[String]| match filter_results(objects) {
            Err(status) if status.code() == Code::UnschedulableAndUnresolvable => status.message(),
            other => format!("{other:?}"),
        };
        assert_eq!(rejected(&[class("")]), "persistentvolumeclaim \"data\" not found");
        assert_eq!(rejected(&[claim("volumeName: pv")]), "persistentvolume \"pv\" not found");
        assert_eq!(rejected(&[claim("")]), "PersistentVolumeClaim had no pv name and storageClass name");
        let waiting = claim("storageClassName: fast");
        assert_eq!(
            rejected(std::slice::from_ref(&waiting)),
            "storageclass.storage.k8s.io \"fast\" not found"
        );
        assert_eq!(
            rejected(&[waiting.clone(), class("")]),
            "VolumeBindingMode not set for StorageClass \"fast\""
        );
        let immediate = class(", volumeBindingMode: Immediate");
        assert_eq!(rejected(&[waiting, immediate]), "PersistentVolume had no name");
        let unnamed = POD.replace("claimName: data", "");
        let status = filter_in(&VolumeZone, &claim(""), &unnamed).err().unwrap_or_default();
        assert_eq!(status.message(), "PersistentVolumeClaim had no name");
    }

    #[test]
    fn zone_changes_own_claims_and_wait_for_first_consumer_classes_requeue() {
        let waiting = pod(POD);
        let hint = |index, old: Option<&str>, new: &str| {
            let old = old.map(object);
            let new = object(new);
            hint(&VolumeZone, index, &waiting, old.as_ref(), Some(&new))
        };
        let queue = Ok(QueueingHint::Queue);
        let skip = Ok(QueueingHint::QueueSkip);
        assert_eq!(hint(0, None, &class(", volumeBindingMode: WaitForFirstConsumer")), queue);
        assert_eq!(hint(0, None, &class("")), skip);
        assert_eq!(hint(2, None, &claim("")), queue);
        assert_eq!(hint(2, None, &claim("").replace("namespace: shop", "namespace: other")), skip);
        assert_eq!(hint(2, None, &claim("").replace("name: data", "name: logs")), skip);
        let a = volume("topology.kubernetes.io/zone: a");
        let b = volume("topology.kubernetes.io/zone: b");
        assert_eq!(hint(3, None, &a), queue, "any new volume");
        assert_eq!(hint(3, Some(&a), &b), queue);
        assert_eq!(hint(3, Some(&a), &a.replace("labels: {", "labels: {disk: ssd, ")), skip);
    }
}
