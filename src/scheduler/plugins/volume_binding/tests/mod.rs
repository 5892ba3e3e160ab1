//! Tests of VolumeBinding. The expected values are kube-scheduler's results for the same clusters.

mod explanations;
mod filter;
mod hints;
mod pre_bind;
mod properties;
mod scoring;

use std::sync::Arc;

use super::*;
use crate::framework::ApiWrite;
use crate::framework::api_write::{ApiFailure, ApiFailureReason};
use crate::framework::testing::HandleFixture;
use crate::plugins::fixtures::{fixture_from, object, pod_info, pod_with};
use schedscope_api::objects::{PersistentVolume, PersistentVolumeClaim};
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

/// The driver of the class `fast`, which publishes storage capacity.
const CSI_DRIVER: &str = "---\n{kind: CSIDriver, apiVersion: storage.k8s.io/v1, metadata: {name: csi.example.com}, spec: {storageCapacity: true}}\n";

/// The plugin with a small test cluster.
struct Cluster {
    fixture: HandleFixture,
    plugin: VolumeBinding,
    version: u64,
}

/// The Filter message for each node, or the PreFilter status if PreFilter fails.
type FilterResults = Result<Vec<(String, String)>, Status>;

impl Cluster {
    /// Creates the default cluster with these additional objects.
    fn new(objects: &str) -> Self {
        Self::with_gates(objects, "")
    }

    fn with_manifests(manifests: &[String]) -> Self {
        Self::new(&manifests.concat())
    }

    fn with_gates(objects: &str, gates: &str) -> Self {
        let gates = FeatureGates::parse(gates).unwrap();
        let args = VolumeBindingArgs::from_value(None, "", &gates).unwrap();
        let plugin = VolumeBinding::new(&args, &gates);
        let mut fixture = fixture_from(&format!("{CLUSTER}---\n{objects}"));
        fixture.framework.profile_name = Str::from("default-scheduler");
        fixture.framework.plugins.filter.push(Arc::new(plugin.clone()));
        plugin.add_states(&mut fixture.states);
        let mut cluster = Self { fixture, plugin, version: 0 };
        for object in cluster.fixture.objects.clone().iter() {
            cluster.put(object);
        }
        cluster
    }

    /// Simulates a watch event that adds or updates an object.
    fn put(&mut self, mut object: Object) {
        self.version += 1;
        object.metadata_mut().resource_version = self.version.to_string();
        self.fixture.put(object);
    }

    fn volume(&self, name: &str) -> PersistentVolume {
        let key = NamespacedName::cluster(name);
        PersistentVolume::clone(&self.fixture.objects.persistent_volumes[&key])
    }

    fn claim(&self, name: &str) -> PersistentVolumeClaim {
        let key = NamespacedName::new("default", name);
        PersistentVolumeClaim::clone(&self.fixture.objects.persistent_volume_claims[&key])
    }

    /// Applies a write as the API server would, and returns the stored object.
    fn apply(&mut self, write: &ApiWrite) -> Object {
        self.put(write.object.clone());
        self.fixture.objects.get(write.object.kind(), &write.object.key()).unwrap()
    }

    /// Runs PreFilter for the pod and returns the cycle state.
    fn pre_filter(&self, pod: &PodInfo) -> Result<CycleState, Status> {
        let mut state = CycleState::new();
        let (_, status) = self.plugin.pre_filter(&self.fixture.handle(), &mut state, pod, &[]);
        if status.is_success() || status.is_skip() { Ok(state) } else { Err(status) }
    }

    /// Runs PreFilter, then Filter on each node, and checks that a batch agrees.
    fn filter(&self, pod: &PodInfo) -> FilterResults {
        let state = self.pre_filter(pod)?;
        let statuses = crate::plugins::fixtures::filter_nodes(&self.plugin, &self.fixture, &state, pod);
        let names = self.fixture.snapshot.list().iter().map(|node| node.name().to_string());
        Ok(names.zip(statuses.iter().map(Status::message)).collect())
    }

    /// Runs PreFilter and Reserve, which must succeed, and returns the cycle state.
    fn reserve(&self, pod: &PodInfo, node: &str) -> CycleState {
        let mut state = self.pre_filter(pod).unwrap();
        let status = self.plugin.reserve(&self.fixture.handle(), &mut state, pod, &node.into());
        assert!(status.is_success(), "{}", status.message());
        state
    }

    fn unreserve(&self, state: &mut CycleState, pod: &PodInfo, node: &str) {
        self.plugin.unreserve(&self.fixture.handle(), state, pod, &node.into());
    }

    /// Calls PreBind once and returns its progress and the writes that it requested.
    fn pre_bind(
        &self,
        state: &mut CycleState,
        pod: &PodInfo,
        node: &str,
    ) -> (PreBindProgress, Vec<ApiWrite>) {
        let progress = self.plugin.pre_bind(&self.fixture.handle(), state, pod, &node.into(), None);
        let writes = self.fixture.requests.take().into_iter().filter_map(|request| match request {
            HandleRequest::Write { write, .. } => Some(write),
            _ => None,
        });
        (progress, writes.collect())
    }

    /// Returns the digest of the plugin's state.
    fn digest(&self) -> u64 {
        let mut digest = Digest::new();
        self.fixture.states.digest(&mut digest);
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
        self.fixture.states.read(names).unwrap()
    }
}

/// Returns the manifest of a volume of the class `local`.
fn volume(name: &str, size: &str, zone: &str, extra: &str) -> String {
    format!(
        "---\n{{kind: PersistentVolume, apiVersion: v1, metadata: {{name: {name}}}, spec: {{capacity: {{storage: {size}}}, accessModes: [ReadWriteOnce], storageClassName: local, nodeAffinity: {{required: {{nodeSelectorTerms: [{{matchExpressions: [{{key: zone, operator: In, values: [{zone}]}}]}}]}}}}{extra}}}, status: {{phase: Available}}}}\n"
    )
}

/// Returns the manifest of an unbound claim.
fn claim(name: &str, class: &str, size: &str, extra: &str) -> String {
    format!(
        "---\n{{kind: PersistentVolumeClaim, apiVersion: v1, metadata: {{name: {name}, uid: uid-{name}}}, spec: {{accessModes: [ReadWriteOnce], storageClassName: {class}, resources: {{requests: {{storage: {size}}}}}{extra}}}, status: {{phase: Pending}}}}\n"
    )
}

/// Returns the manifest of a claim that is bound to a volume.
fn bound(name: &str, volume: &str) -> String {
    format!(
        "---\n{{kind: PersistentVolumeClaim, apiVersion: v1, metadata: {{name: {name}, uid: uid-{name}, annotations: {{pv.kubernetes.io/bind-completed: 'yes'}}}}, spec: {{storageClassName: local, volumeName: {volume}}}, status: {{phase: Bound}}}}\n"
    )
}

/// Returns the manifest of a CSIStorageCapacity of the class `fast`.
fn capacity(name: &str, fields: &str) -> String {
    let header = "kind: CSIStorageCapacity, apiVersion: storage.k8s.io/v1, storageClassName: fast";
    format!("---\n{{{header}, metadata: {{name: {name}}}, {fields}}}\n")
}

fn zone_capacity(name: &str, zone: &str, size: &str) -> String {
    capacity(name, &format!("nodeTopology: {{matchLabels: {{zone: {zone}}}}}, capacity: {size}"))
}

/// Returns a pod that uses these claims.
fn pod(claims: &[&str]) -> PodInfo {
    named_pod("p", claims)
}

fn named_pod(name: &str, claims: &[&str]) -> PodInfo {
    let volume = |(i, claim)| format!("{{name: v{i}, persistentVolumeClaim: {{claimName: {claim}}}}}");
    let volumes: Vec<String> = claims.iter().enumerate().map(volume).collect();
    pod_info(&pod_with(name, "", &format!("volumes: [{}]", volumes.join(", "))))
}

/// Returns the expected Filter messages for the nodes `a` and `b`.
fn by_node(a: &str, b: &str) -> FilterResults {
    Ok(vec![("a".to_owned(), a.to_owned()), ("b".to_owned(), b.to_owned())])
}

fn failure(reason: ApiFailureReason, message: &str) -> ApiFailure {
    ApiFailure { reason, message: message.to_owned() }
}
