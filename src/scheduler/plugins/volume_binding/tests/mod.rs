//! Tests of VolumeBinding. The expected values are kube-scheduler's results for the same clusters.

#![expect(clippy::unwrap_used, reason = "tests")]

mod explanations;
mod filter;
mod hints;
mod pre_bind;
mod properties;
mod scoring;

use std::sync::Arc;

use super::super::fixtures::{pod_info, world_of};
use super::*;
use crate::framework::ApiWrite;
use crate::framework::api_write::{ApiFailure, ApiFailureReason};
use crate::framework::testing::HandleFixture;
use schedscope_api::{Digest, Digestible, NamespacedName, Object};

/// Two nodes in two zones, a StorageClass for static volumes and two for dynamic provisioning.
const CLUSTER: &str = "\
{kind: Node, apiVersion: v1, metadata: {name: a, labels: {zone: east}}}
---
{kind: Node, apiVersion: v1, metadata: {name: b, labels: {zone: west}}}
---
{kind: StorageClass, apiVersion: storage.k8s.io/v1, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}
---
{kind: StorageClass, apiVersion: storage.k8s.io/v1, metadata: {name: fast}, provisioner: csi.example.com, volumeBindingMode: WaitForFirstConsumer}
---
{kind: StorageClass, apiVersion: storage.k8s.io/v1, metadata: {name: now}, provisioner: csi.example.com, volumeBindingMode: Immediate}
";

/// The plugin with a small test cluster.
struct Bench {
    world: HandleFixture,
    plugin: VolumeBinding,
    version: u64,
}

/// The Filter message for each node, or the PreFilter status if PreFilter fails.
type Answers = Result<Vec<(String, String)>, Status>;

impl Bench {
    /// Creates the default cluster with these additional objects.
    fn new(objects: &str) -> Self {
        Self::with_gates(objects, "")
    }

    fn with_gates(objects: &str, gates: &str) -> Self {
        let gates = FeatureGates::parse(gates).unwrap();
        let args = VolumeBindingArgs::from_value(None, "", &gates).unwrap();
        let plugin = VolumeBinding::new(&args, &gates);
        let mut world = world_of(&format!("{CLUSTER}---\n{objects}"));
        world.framework.profile_name = Str::from("default-scheduler");
        world.framework.plugins.filter.push(Arc::new(plugin.clone()));
        plugin.add_states(&mut world.states);
        let mut bench = Self { world, plugin, version: 0 };
        for object in bench.world.objects.clone().iter() {
            bench.put(object);
        }
        bench
    }

    /// Simulates a watch event that adds or updates an object.
    fn put(&mut self, mut object: Object) {
        self.version += 1;
        object.metadata_mut().resource_version = self.version.to_string();
        let old = self.world.objects.insert(object.clone());
        self.world.states.object_changed(&self.world.objects, old.as_ref(), Some(&object));
    }

    /// Simulates a watch event that deletes an object.
    fn delete(&mut self, kind: schedscope_api::Kind, key: &NamespacedName) {
        if let Some(old) = self.world.objects.remove(kind, key) {
            self.world.states.object_changed(&self.world.objects, Some(&old), None);
        }
    }

    fn volume(&self, name: &str) -> schedscope_api::objects::PersistentVolume {
        let key = NamespacedName::cluster(name);
        schedscope_api::objects::PersistentVolume::clone(&self.world.objects.persistent_volumes[&key])
    }

    fn claim(&self, name: &str) -> schedscope_api::objects::PersistentVolumeClaim {
        let key = NamespacedName::new("default", name);
        schedscope_api::objects::PersistentVolumeClaim::clone(
            &self.world.objects.persistent_volume_claims[&key],
        )
    }

    /// Applies a write as the API server would, and returns the stored object.
    fn carry_out(&mut self, write: &ApiWrite) -> Object {
        self.put(write.object.clone());
        self.world.objects.get(write.object.kind(), &write.object.key()).unwrap()
    }

    /// Runs PreFilter for the pod and returns the cycle state.
    fn begin(&self, pod: &PodInfo) -> Result<CycleState, Status> {
        let mut state = CycleState::new();
        let (_, status) = self.plugin.pre_filter(&self.world.handle(), &mut state, pod, &[]);
        if status.is_success() || status.is_skip() { Ok(state) } else { Err(status) }
    }

    /// Runs PreFilter, then Filter on each node.
    fn filter(&self, pod: &PodInfo) -> Answers {
        let state = self.begin(pod)?;
        let answer = |node: &Arc<NodeInfo>| {
            let status = self.plugin.filter(&self.world.handle(), &state, pod, node);
            (node.name().to_string(), status.message())
        };
        Ok(self.world.snapshot.list().iter().map(answer).collect())
    }

    /// Runs PreFilter and Reserve, which must succeed, and returns the cycle state.
    fn reserve(&self, pod: &PodInfo, node: &str) -> CycleState {
        let mut state = self.begin(pod).unwrap();
        let status = self.plugin.reserve(&self.world.handle(), &mut state, pod, &node.into());
        assert!(status.is_success(), "{}", status.message());
        state
    }

    fn unreserve(&self, state: &mut CycleState, pod: &PodInfo, node: &str) {
        self.plugin.unreserve(&self.world.handle(), state, pod, &node.into());
    }

    /// Calls PreBind once and returns its progress and the writes that it requested.
    fn pre_bind(
        &self,
        state: &mut CycleState,
        pod: &PodInfo,
        node: &str,
    ) -> (PreBindProgress, Vec<ApiWrite>) {
        let progress = self.plugin.pre_bind(&self.world.handle(), state, pod, &node.into(), None);
        let requests = std::mem::take(&mut *self.world.requests.borrow_mut());
        let writes = requests.into_iter().filter_map(|request| match request {
            HandleRequest::Write { write, .. } => Some(write),
            _ => None,
        });
        (progress, writes.collect())
    }

    /// Returns the digest of the plugin's state.
    fn digest(&self) -> u64 {
        let mut digest = Digest::new();
        self.world.states.digest(&mut digest);
        digest.finish()
    }

    /// Returns the names of the assumed volumes and claims.
    fn assumed(&self) -> (Vec<String>, Vec<String>) {
        let names = |state: &VolumeState| {
            let assumed = state.assumed("default-scheduler");
            let volumes = assumed.volumes().map(|volume| volume.name().to_string());
            let claims = assumed.claims().map(|claim| claim.metadata.name.to_string());
            (volumes.collect(), claims.collect())
        };
        self.world.states.read(names).unwrap()
    }
}

/// Returns the manifest of a volume of the class `local`.
fn volume(name: &str, size: &str, zone: &str, more: &str) -> String {
    format!(
        "---\n{{kind: PersistentVolume, apiVersion: v1, metadata: {{name: {name}}}, spec: {{capacity: {{storage: {size}}}, accessModes: [ReadWriteOnce], storageClassName: local, nodeAffinity: {{required: {{nodeSelectorTerms: [{{matchExpressions: [{{key: zone, operator: In, values: [{zone}]}}]}}]}}}}{more}}}, status: {{phase: Available}}}}\n"
    )
}

/// Returns the manifest of an unbound claim.
fn claim(name: &str, class: &str, size: &str, more: &str) -> String {
    format!(
        "---\n{{kind: PersistentVolumeClaim, apiVersion: v1, metadata: {{name: {name}, uid: uid-{name}}}, spec: {{accessModes: [ReadWriteOnce], storageClassName: {class}, resources: {{requests: {{storage: {size}}}}}{more}}}, status: {{phase: Pending}}}}\n"
    )
}

/// Returns the manifest of a claim that is bound to a volume.
fn bound(name: &str, volume: &str) -> String {
    format!(
        "---\n{{kind: PersistentVolumeClaim, apiVersion: v1, metadata: {{name: {name}, uid: uid-{name}, annotations: {{pv.kubernetes.io/bind-completed: 'yes'}}}}, spec: {{storageClassName: local, volumeName: {volume}}}, status: {{phase: Bound}}}}\n"
    )
}

/// Returns a pod that uses these claims.
fn pod(claims: &[&str]) -> PodInfo {
    named_pod("p", claims)
}

fn named_pod(name: &str, claims: &[&str]) -> PodInfo {
    let volumes = claims.iter().enumerate();
    let volumes: Vec<String> = volumes
        .map(|(i, claim)| format!("{{name: v{i}, persistentVolumeClaim: {{claimName: {claim}}}}}"))
        .collect();
    pod_info(&format!(
        "{{metadata: {{name: {name}, namespace: default}}, spec: {{volumes: [{}]}}}}",
        volumes.join(", ")
    ))
}

fn by_node(answers: &[(&str, &str)]) -> Answers {
    Ok(answers.iter().map(|(node, reason)| ((*node).to_owned(), (*reason).to_owned())).collect())
}

fn failure(reason: ApiFailureReason, message: &str) -> ApiFailure {
    ApiFailure { reason, message: message.to_owned() }
}
