//! VolumeRestrictions: rejects nodes on which a pod's volumes conflict with those of other pods.
//!
//! Follows `plugins/volumerestrictions/volume_restrictions.go`. GCE, AWS, iSCSI and RBD disks conflict within
//! a node; ReadWriteOncePod claims conflict across the cluster (KEP-2485).

mod about;

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::helper::volumes::{self, Volume};
use super::helper::{listers, signers};
use super::names;
use crate::config::{Behavior, FeatureGates};
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, PreFilterExtensions, PreFilterPlugin, PreFilterResult,
    Reason, ReasonCode, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::{Event, Hint, after_own_claim_change, always, hinted, queue_if};
use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;

const DISK_REASON: Reason = Reason::fixed(ReasonCode::DiskConflict, "node(s) had no available disk");
const CLAIM_REASON: &str = "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already \
                            in-use by another pod";
const EARLIER_CLAIM_REASON: &str =
    "node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode";
const READ_WRITE_ONCE_POD: &str = "ReadWriteOncePod";

/// The volume source types that can conflict.
const DISKS: [&str; 4] = ["gcePersistentDisk", "awsElasticBlockStore", "iscsi", "rbd"];

/// Rejects nodes on which a pod's volumes conflict with those of other pods.
#[derive(Clone, Copy, Debug)]
pub struct VolumeRestrictions {
    /// The message for a ReadWriteOncePod claim that is in use.
    claim_reason: &'static str,
}

impl VolumeRestrictions {
    /// Creates the plugin.
    pub const fn new(gates: &FeatureGates) -> Self {
        let is_reworded = gates.has(Behavior::ReadWriteOncePodMessage);
        Self { claim_reason: if is_reworded { CLAIM_REASON } else { EARLIER_CLAIM_REASON } }
    }
}

#[derive(Clone, Debug)]
struct ExclusiveClaims {
    /// Names of the pod's ReadWriteOncePod claims.
    names: Arc<BTreeSet<String>>,
    /// Number of uses of these claims by assigned pods, adjusted by AddPod and RemovePod.
    n_uses: i64,
}

impl ExclusiveClaims {
    /// Collects the pod's ReadWriteOncePod claims, counting one use for each claim that an assigned pod uses.
    fn of(pod: &Pod, handle: &Handle<'_>) -> Result<Self, listers::NotFound> {
        let mut names = BTreeSet::new();
        let mut n_uses = 0;
        for name in pod.claim_names() {
            let claim = listers::claim(handle.objects, &pod.metadata.namespace, name)?;
            let is_exclusive = claim.spec.access_modes.iter().any(|mode| mode == READ_WRITE_ONCE_POD);
            if is_exclusive && names.insert(name.to_owned()) {
                n_uses += i64::from(handle.snapshot.is_claim_used(&claim.key()));
            }
        }
        Ok(Self { names: Arc::new(names), n_uses })
    }

    /// Returns how many volumes of another pod refer to these claims. Upstream compares only names, so a
    /// claim with the same name in another namespace also counts.
    fn uses_of(&self, pod: &PodInfo) -> i64 {
        let uses = pod.claims.iter().filter(|claim| self.names.contains(&*claim.name));
        i64::try_from(uses.count()).unwrap_or(i64::MAX)
    }
}

fn has_disk(volume: &Volume) -> bool {
    DISKS.iter().any(|disk| volumes::has(volume, disk))
}

/// A disk that the pod cannot share with another pod on the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskConflict {
    /// Name of the pod's volume.
    pub volume: String,
    /// The disk's type and identifier, such as `rbd rbd/image`.
    pub disk: String,
    /// The pod that already uses the disk.
    pub holder: NamespacedName,
    /// Whether both pods use the disk read-only.
    pub both_read_only: bool,
}

/// Returns the disk conflicts between the pod and the pods on the node, in the order of the pod's volumes.
pub(crate) fn disk_conflicts(pod: &Pod, node: &NodeInfo) -> Vec<DiskConflict> {
    let mut found = Vec::new();
    for volume in &pod.spec.volumes {
        for other in node.pods() {
            let mut in_use = other.pod.spec.volumes.iter();
            let conflict = in_use.find_map(|existing| Some((conflict(volume, existing)?, existing)));
            let Some((kind, existing)) = conflict else { continue };

            let disk = volumes::source(volume, kind);
            found.push(DiskConflict {
                volume: volumes::name(volume).to_owned(),
                disk: disk.map_or_else(String::new, |disk| describe_disk(kind, disk)),
                holder: other.pod.key(),
                both_read_only: [volume, existing]
                    .into_iter()
                    .all(|volume| volumes::source(volume, kind).is_some_and(is_read_only)),
            });
        }
    }
    found
}

fn describe_disk(kind: &str, disk: &Value) -> String {
    let id = match kind {
        "gcePersistentDisk" => volumes::text(disk, "pdName").to_owned(),
        "awsElasticBlockStore" => volumes::text(disk, "volumeID").to_owned(),
        "iscsi" => volumes::text(disk, "iqn").to_owned(),
        _ => {
            let pool = Some(volumes::text(disk, "pool")).filter(|pool| !pool.is_empty());
            format!("{}/{}", pool.unwrap_or("rbd"), volumes::text(disk, "image"))
        }
    };
    format!("{kind} {id}")
}

/// Returns the sorted names of the pod's ReadWriteOncePod claims. Empty unless the cycle found one of them in
/// use.
pub fn exclusive_claims(state: &CycleState) -> Vec<String> {
    let found = state.read::<ExclusiveClaims>().filter(|claims| claims.n_uses > 0);
    found.map_or_else(Vec::new, |claims| claims.names.iter().cloned().collect())
}

fn is_read_only(disk: &Value) -> bool {
    disk.get("readOnly").and_then(Value::as_bool).unwrap_or(false)
}

/// Returns the disk type if two volumes refer to the same disk and cannot share it.
fn conflict(volume: &Volume, other: &Volume) -> Option<&'static str> {
    DISKS.into_iter().find(|kind| {
        let Some(disk) = volumes::source(volume, kind) else { return false };
        let Some(existing) = volumes::source(other, kind) else { return false };

        let same = |field: &str, default: &str| {
            let value = |disk| Some(volumes::text(disk, field)).filter(|text| !text.is_empty());
            value(disk).unwrap_or(default) == value(existing).unwrap_or(default)
        };
        let both_read_only = is_read_only(disk) && is_read_only(existing);

        match *kind {
            "gcePersistentDisk" => same("pdName", "") && !both_read_only,
            // An EBS volume cannot be shared by two pods on a node, even read-only.
            "awsElasticBlockStore" => same("volumeID", ""),
            "iscsi" => same("iqn", "") && !both_read_only,
            _ => {
                // The pool defaults to `rbd`.
                have_common(disk, existing, "monitors")
                    && same("pool", "rbd")
                    && same("image", "")
                    && !both_read_only
            }
        }
    })
}

fn have_common(first: &Value, other: &Value, field: &str) -> bool {
    let list = |disk: &Value| disk.get(field).and_then(Value::as_array).cloned().unwrap_or_default();
    let others = list(other);
    list(first).iter().any(|value| others.contains(value))
}

fn has_volume_conflict<'a>(pod: &Pod, mut others: impl Iterator<Item = &'a Pod>) -> bool {
    let disks: Vec<&Volume> = pod.spec.volumes.iter().filter(|volume| has_disk(volume)).collect();
    let is_in_use = |existing: &Volume| disks.iter().any(|disk| conflict(disk, existing).is_some());
    !disks.is_empty() && others.any(|other| other.spec.volumes.iter().any(is_in_use))
}

fn after_pod_deleted(pod: &Pod, event: Event<'_>) -> Hint {
    let deleted = event.old::<Pod>()?;
    let had_disk = has_volume_conflict(pod, std::iter::once(deleted.as_ref()));
    let had_claim = deleted.claim_names().any(|claim| pod.claim_names().any(|name| name == claim));
    queue_if(pod.metadata.namespace == deleted.metadata.namespace && (had_disk || had_claim))
}

impl Plugin for VolumeRestrictions {
    fn name(&self) -> &'static str {
        names::VOLUME_RESTRICTIONS
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for VolumeRestrictions {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let claims = match ExclusiveClaims::of(&pod.pod, handle) {
            Ok(claims) => claims,
            Err(error) => {
                let reason = Reason::new(ReasonCode::VolumeClaimMissing, error.to_string());
                return (None, Status::unresolvable(reason));
            }
        };

        if claims.n_uses == 0 && !pod.pod.spec.volumes.iter().any(has_disk) {
            return (None, Status::skip());
        }
        state.write(self.name(), claims);
        (None, Status::SUCCESS)
    }

    fn pre_filter_extensions(&self) -> Option<&dyn PreFilterExtensions> {
        Some(self)
    }
}

impl PreFilterExtensions for VolumeRestrictions {
    fn add_pod(
        &self,
        _: &Handle<'_>,
        state: &mut CycleState,
        _: &PodInfo,
        pod_to_add: &PodInfo,
        _: &NodeInfo,
    ) -> Status {
        let Some(claims) = state.read_mut::<ExclusiveClaims>() else { return not_found() };
        claims.n_uses += claims.uses_of(pod_to_add);
        Status::SUCCESS
    }

    fn remove_pod(
        &self,
        _: &Handle<'_>,
        state: &mut CycleState,
        _: &PodInfo,
        pod_to_remove: &PodInfo,
        _: &NodeInfo,
    ) -> Status {
        let Some(claims) = state.read_mut::<ExclusiveClaims>() else { return not_found() };
        claims.n_uses -= claims.uses_of(pod_to_remove);
        Status::SUCCESS
    }
}

/// Returns the error status for a cycle in which PreFilter did not run.
fn not_found() -> Status {
    Status::error("cannot read \"PreFilterVolumeRestrictions\" from cycleState")
}

impl FilterPlugin for VolumeRestrictions {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        if has_volume_conflict(&pod.pod, node.pods().iter().map(|other| other.pod.as_ref())) {
            return Status::unschedulable(DISK_REASON);
        }
        match state.read::<ExclusiveClaims>() {
            None => not_found(),
            Some(claims) if claims.n_uses > 0 => {
                Status::unschedulable(Reason::fixed(ReasonCode::ReadWriteOncePodInUse, self.claim_reason))
            }
            Some(_) => Status::SUCCESS,
        }
    }
}

impl EnqueueExtensions for VolumeRestrictions {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        vec![
            hinted(EventResource::Pod, ActionType::DELETE, after_pod_deleted).for_assigned_pods(),
            always(EventResource::Node, ActionType::ADD),
            hinted(EventResource::PersistentVolumeClaim, ActionType::ADD, after_own_claim_change),
        ]
    }
}

impl SignPlugin for VolumeRestrictions {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::volumes(pod)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::QueueingHint;
    use crate::plugins::fixtures::{
        filter, filter_in, fixture_from, hint, object, pod, pod_info, pod_object, pod_with,
    };

    const NODE: &str = "{metadata: {name: n}}";

    fn with_volume(name: &str, volume: &str) -> String {
        pod_with(name, "", &format!("nodeName: n, volumes: [{{name: v, {volume}}}]"))
    }

    /// Filters a pod with `volume` against a node that runs a pod with `existing`.
    fn filter_next_to(volume: &str, existing: &str) -> Result<Vec<Status>, Status> {
        filter(&plugin(), &with_volume("new", volume), &[NODE], &[&with_volume("old", existing)])
    }

    fn plugin() -> VolumeRestrictions {
        VolumeRestrictions::new(&FeatureGates::default())
    }

    #[test]
    fn same_disk_on_a_node_conflicts_unless_shareable_read_only() {
        let free = Ok(vec![Status::SUCCESS]);
        let is_in_use = Ok(vec![Status::unschedulable("node(s) had no available disk")]);
        let rbd = |extra: &str| format!("rbd: {{monitors: [m1, m2], image: img{extra}}}");
        let read_only = rbd(", readOnly: true");
        assert_eq!(filter_next_to(&read_only, &read_only), free);
        assert_eq!(filter_next_to(&rbd(""), &read_only), is_in_use);
        assert_eq!(filter_next_to(&rbd(", pool: rbd"), &rbd("")), is_in_use, "the pool defaults to rbd");
        assert_eq!(filter_next_to(&rbd(", pool: other"), &rbd("")), free);
        assert_eq!(filter_next_to(&rbd(""), "rbd: {monitors: [m3], image: img}"), free, "another cluster");
        assert_eq!(
            filter_next_to(&rbd(""), "rbd: {monitors: [m3, m2], image: img}"),
            is_in_use,
            "a monitor in common"
        );
        let iscsi = |iqn: &str, extra: &str| format!("iscsi: {{targetPortal: t, iqn: {iqn}, lun: 0{extra}}}");
        assert_eq!(filter_next_to(&iscsi("x", ", readOnly: true"), &iscsi("x", "")), is_in_use);
        assert_eq!(filter_next_to(&iscsi("x", ", readOnly: true"), &iscsi("x", ", readOnly: true")), free);
        assert_eq!(filter_next_to(&iscsi("x", ""), &iscsi("y", "")), free);
        let gce = |extra: &str| format!("gcePersistentDisk: {{pdName: d{extra}}}");
        assert_eq!(filter_next_to(&gce(", readOnly: true"), &gce(", readOnly: true")), free);
        assert_eq!(filter_next_to(&gce(""), &gce(", readOnly: true")), is_in_use);
        let aws = "awsElasticBlockStore: {volumeID: v, readOnly: true}";
        assert_eq!(filter_next_to(aws, aws), is_in_use, "EBS volumes conflict even if read-only");
    }

    #[test]
    fn other_volume_types_skip_the_plugin() {
        for volume in
            ["emptyDir: {}", "configMap: {name: c}", "csi: {driver: d}", "nfs: {server: s}", "rbd: null"]
        {
            assert_eq!(filter_next_to(volume, volume), Err(Status::skip()), "{volume}");
        }
    }

    #[test]
    fn deleting_a_pod_with_the_same_disk_or_claim_requeues() {
        let disk = "gcePersistentDisk: {pdName: d}";
        let claim = "persistentVolumeClaim: {claimName: data}";
        let result = |volume: &str, deleted: &str| {
            let deleted = pod_object(&with_volume("old", deleted));
            hint(&plugin(), 0, &pod(&with_volume("new", volume)), Some(&deleted), None)
        };
        assert_eq!(result(disk, disk), Ok(QueueingHint::Queue));
        assert_eq!(result(claim, claim), Ok(QueueingHint::Queue));
        assert_eq!(result(claim, "persistentVolumeClaim: {claimName: logs}"), Ok(QueueingHint::QueueSkip));
        assert_eq!(result(disk, "emptyDir: {}"), Ok(QueueingHint::QueueSkip));
        let elsewhere = with_volume("old", disk).replace("namespace: default", "namespace: other");
        let elsewhere = pod_object(&elsewhere);
        let new = pod(&with_volume("new", disk));
        assert_eq!(hint(&plugin(), 0, &new, Some(&elsewhere), None), Ok(QueueingHint::QueueSkip));
    }

    const CLAIM_IN_USE: &str = "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod";

    fn with_claim(name: &str, namespace: &str) -> String {
        let mode = "accessModes: [ReadWriteOnce, ReadWriteOncePod]";
        format!(
            "{{kind: PersistentVolumeClaim, apiVersion: v1, metadata: {{name: {name}, namespace: {namespace}}}, spec: {{{mode}}}}}"
        )
    }

    fn user(name: &str, namespace: &str, claim: &str) -> String {
        let volume = format!("{{name: v, persistentVolumeClaim: {{claimName: {claim}}}}}");
        format!(
            "{{kind: Pod, apiVersion: v1, metadata: {{name: {name}, namespace: {namespace}, uid: {name}}}, spec: {{nodeName: a, volumes: [{volume}]}}}}"
        )
    }

    fn claims(objects: &[String]) -> Result<Vec<Status>, Status> {
        let nodes =
            ["a", "b"].map(|name| format!("{{kind: Node, apiVersion: v1, metadata: {{name: {name}}}}}"));
        let all = [&nodes, objects].concat().join("\n---\n");
        let new = user("new", "default", "data").replace("nodeName: a, ", "");
        filter_in(&plugin(), &all, &new)
    }

    #[test]
    fn read_write_once_pod_claim_in_use_rejects_all_nodes() {
        let exclusive = with_claim("data", "default");
        let skip = Err(Status::skip());
        assert_eq!(
            claims(&[exclusive.clone(), user("old", "default", "data")]),
            Ok(vec![Status::unschedulable(CLAIM_IN_USE); 2])
        );
        assert_eq!(claims(std::slice::from_ref(&exclusive)), skip);
        assert_eq!(
            claims(&[exclusive.clone(), user("old", "other", "data")]),
            skip,
            "a claim of another namespace"
        );
        let shared = exclusive.replace(", ReadWriteOncePod", "");
        assert_eq!(claims(&[shared, user("old", "default", "data")]), skip);
        assert_eq!(
            claims(&[with_claim("data", "other")]),
            Err(Status::unresolvable("persistentvolumeclaim \"data\" not found"))
        );
    }

    #[test]
    fn add_pod_and_remove_pod_match_claims_by_name_only() {
        let manifest = [with_claim("data", "default"), user("old", "default", "data")].join("\n---\n");
        let node = "{kind: Node, apiVersion: v1, metadata: {name: a}}";
        let fixture = fixture_from(&format!("{node}\n---\n{manifest}"));
        let handle = fixture.handle();
        let mut state = CycleState::new();
        let pod = pod_info(&user("new", "default", "data"));
        let (_, status) = plugin().pre_filter(&handle, &mut state, &pod, fixture.snapshot.list());
        assert!(status.is_success());
        let node = &fixture.snapshot.list()[0];
        let mut empty = NodeInfo::clone(node);
        empty.remove_pod(&node.pods()[0].pod);
        let verdict = |state: &CycleState| plugin().filter(&handle, state, &pod, &empty).message();
        assert_eq!(verdict(&state), CLAIM_IN_USE);
        let old = pod_info(&user("old", "default", "data"));
        let namesake = pod_info(&user("namesake", "other", "data"));
        let plugin = plugin();
        let extensions = plugin.pre_filter_extensions();
        let Some(extensions) = extensions else { unreachable!("the plugin has PreFilter extensions") };
        extensions.remove_pod(&handle, &mut state, &pod, &old, &empty);
        assert_eq!(verdict(&state), "");
        extensions.add_pod(&handle, &mut state, &pod, &namesake, &empty);
        assert_eq!(verdict(&state), CLAIM_IN_USE);
        let without_state = extensions.remove_pod(&handle, &mut CycleState::new(), &pod, &old, &empty);
        assert_eq!(without_state.message(), "cannot read \"PreFilterVolumeRestrictions\" from cycleState");
    }

    #[test]
    fn adding_a_claim_of_the_pod_requeues() {
        let new = pod(&user("new", "default", "data"));
        let result = |claim: &str| hint(&plugin(), 2, &new, None, Some(&object(claim)));
        assert_eq!(result(&with_claim("data", "default")), Ok(QueueingHint::Queue));
        assert_eq!(result(&with_claim("data", "other")), Ok(QueueingHint::QueueSkip));
        assert_eq!(result(&with_claim("logs", "default")), Ok(QueueingHint::QueueSkip));
    }
}
