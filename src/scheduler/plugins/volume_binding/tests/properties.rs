//! Property tests: the invariants of VolumeBinding under random sequences of operations.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::super::claims::is_fully_bound;
use super::super::volumes::ParsedVolume;
use super::*;
use schedscope_api::Kind;

/// An operation on the model. The indices identify pods, claims and volumes.
#[derive(Clone, Debug)]
enum Operation {
    /// Filters the nodes and reserves the pod on the first feasible one.
    Schedule { pod: usize },
    /// Releases the pod's volumes.
    Unreserve { pod: usize },
    /// Calls PreBind and applies or rejects the writes that it requests.
    Write { pod: usize, is_rejected: bool },
    /// Binds a claim to the volume that is reserved for it, if any, as the PV controller does.
    Bind { claim: usize },
    /// Resets a volume to its initial state.
    Release { volume: usize },
    /// Updates only the resource version of a volume or a claim, as an unrelated write would.
    Touch { kind: Kind, index: usize },
    /// Deletes a volume.
    Delete { volume: usize },
}

const PODS: usize = 4;
/// Two claims per pod. Pods that share a claim can interfere with each other, as upstream: unreserving a
/// volume for one pod releases it for all of them.
const CLAIMS: usize = 2 * PODS;
const VOLUMES: usize = 4;

fn operation() -> impl Strategy<Value = Operation> {
    let (pod, volume) = (|| 0..PODS, || 0..VOLUMES);
    prop_oneof![
        4 => pod().prop_map(|pod| Operation::Schedule { pod }),
        2 => pod().prop_map(|pod| Operation::Unreserve { pod }),
        4 => (pod(), prop::bool::weighted(0.2)).prop_map(|(pod, is_rejected)| Operation::Write { pod, is_rejected }),
        2 => (0..CLAIMS).prop_map(|claim| Operation::Bind { claim }),
        1 => volume().prop_map(|volume| Operation::Release { volume }),
        1 => volume().prop_map(|index| Operation::Touch { kind: Kind::PersistentVolume, index }),
        1 => (0..CLAIMS).prop_map(|index| Operation::Touch { kind: Kind::PersistentVolumeClaim, index }),
        1 => volume().prop_map(|volume| Operation::Delete { volume }),
    ]
}

fn volume_yaml(i: usize) -> String {
    volume(&format!("v{i}"), &format!("{}Gi", i + 2), if i.is_multiple_of(2) { "east" } else { "west" }, "")
}

struct Model {
    cluster: Cluster,
    /// The reserved pods with their nodes.
    reserved: BTreeMap<usize, (PodInfo, String, CycleState)>,
    empty: u64,
}

impl Model {
    fn new() -> Self {
        let mut objects = String::new();
        for i in 0..VOLUMES {
            objects += &volume_yaml(i);
        }
        for i in 0..CLAIMS {
            let class = if i.is_multiple_of(4) { "fast" } else { "local" };
            objects += &claim(&format!("c{i}"), class, &format!("{}Gi", i % 3 + 1), "");
        }
        for i in 0..PODS {
            objects += &format!("---\n{{kind: Pod, apiVersion: v1, metadata: {{name: p{i}}}}}\n");
        }
        let cluster = Cluster::new(&objects);
        let empty = cluster.digest();
        Self { cluster, reserved: BTreeMap::new(), empty }
    }

    fn apply(&mut self, operation: &Operation) {
        match operation {
            Operation::Schedule { pod } if !self.reserved.contains_key(pod) => self.schedule(*pod),
            Operation::Schedule { .. } => {}
            Operation::Unreserve { pod } => self.unreserve(*pod),
            Operation::Write { pod, is_rejected } => self.write(*pod, *is_rejected),
            Operation::Bind { claim } => self.bind(&format!("c{claim}")),
            Operation::Release { volume } => self.cluster.put(object(&volume_yaml(*volume))),
            Operation::Touch { kind, index } => {
                let key = match kind {
                    Kind::PersistentVolume => NamespacedName::cluster(format!("v{index}")),
                    _ => NamespacedName::new("default", format!("c{index}")),
                };
                if let Some(object) = self.cluster.fixture.objects.get(*kind, &key) {
                    self.cluster.put(object);
                }
            }
            Operation::Delete { volume } => {
                let key = NamespacedName::cluster(format!("v{volume}"));
                self.cluster.fixture.remove(Kind::PersistentVolume, &key);
            }
        }
    }

    fn schedule(&mut self, index: usize) {
        let claims = [format!("c{}", index * 2), format!("c{}", index * 2 + 1)];
        let pod = named_pod(&format!("p{index}"), &[&claims[0], &claims[1]]);
        let Ok(results) = self.cluster.filter(&pod) else { return };
        let Some((node, _)) = results.into_iter().find(|(_, reasons)| reasons.is_empty()) else { return };
        let state = self.cluster.reserve(&pod, &node);
        self.reserved.insert(index, (pod, node, state));
    }

    fn unreserve(&mut self, index: usize) {
        if let Some((pod, node, mut state)) = self.reserved.remove(&index) {
            self.cluster.unreserve(&mut state, &pod, &node);
        }
    }

    fn write(&mut self, index: usize, is_rejected: bool) {
        let Some((pod, node, mut state)) = self.reserved.remove(&index) else { return };
        let (progress, writes) = self.cluster.pre_bind(&mut state, &pod, &node);
        for write in writes {
            // The API server rejects a write with a stale resource version.
            let current = self.cluster.fixture.objects.get(write.object.kind(), &write.object.key());
            let is_current = current.is_some_and(|current| {
                current.metadata().resource_version == write.object.metadata().resource_version
            });
            let result = if is_rejected || !is_current {
                Err(failure(ApiFailureReason::Conflict, "conflict"))
            } else {
                Ok(self.cluster.apply(&write))
            };
            state.put_write_result(names::VOLUME_BINDING, write, result);
        }
        match progress {
            PreBindProgress::Pending { .. } => {
                self.reserved.insert(index, (pod, node, state));
            }
            PreBindProgress::Done(status) if status.is_success() => {}
            PreBindProgress::Done(_) => self.cluster.unreserve(&mut state, &pod, &node),
        }
    }

    fn bind(&mut self, name: &str) {
        let mut claim = self.cluster.claim(name);
        if is_fully_bound(&claim) {
            return;
        }
        let mut volumes = self.cluster.fixture.objects.persistent_volumes.values();
        let reserved = volumes.find(|volume| super::super::matching::is_bound_to(volume, &claim));
        let Some(volume) = reserved.map(|volume| volume.name().clone()) else { return };
        claim.spec.volume_name = volume;
        claim.metadata.annotations.insert(BIND_COMPLETED.into(), "yes".into());
        self.cluster.put(claim.into());
    }

    /// Asserts that volumes and claims are matched one to one, across both assumed and written objects.
    fn check(&self) {
        let claims_of = |state: &VolumeState| {
            let assumed = state.assumed("default-scheduler");
            let mut volumes: BTreeMap<String, String> = BTreeMap::new();
            for parsed in state.index.of_class("local") {
                let latest = assumed.volume(&parsed.volume);
                if let Some(reference) = &latest.spec.claim_ref {
                    let before = volumes.insert(reference.name.to_string(), latest.name().to_string());
                    assert_eq!(before, None, "two volumes for {}", reference.name);
                }
            }
            let mut holders: BTreeMap<String, String> = BTreeMap::new();
            for (_, _, cycle) in self.reserved.values() {
                let Some(data) = cycle.read::<StateData>() else { continue };
                for binding in data.reserved.iter().flat_map(|(_, volumes)| &volumes.bindings) {
                    let (volume, claim) = (&binding.volume, binding.claim.metadata.name.to_string());
                    assert_eq!(*volume.spec.claim_ref.as_ref().unwrap().name, *claim);
                    // A volume that changed after Reserve is no longer held: its write would conflict.
                    let parsed = state.index.volume(volume.name());
                    let is_current = |parsed: &&Arc<ParsedVolume>| {
                        parsed.volume.metadata.resource_version == volume.metadata.resource_version
                    };
                    if parsed.filter(is_current).is_some() {
                        let before = holders.insert(volume.name().to_string(), claim.clone());
                        assert_eq!(before, None, "{} is held for {claim} too", volume.name());
                    }
                }
            }
        };
        self.cluster.fixture.states.read(claims_of);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    #[ignore = "slow"]
    fn no_volume_is_held_for_two_claims_and_nothing_stays_assumed(operations in prop::collection::vec(operation(), 1..60)) {
        let mut model = Model::new();
        for operation in &operations {
            model.apply(operation);
            model.check();
        }
        for pod in 0..PODS {
            model.unreserve(pod);
        }
        prop_assert_eq!(model.cluster.assumed(), (Vec::new(), Vec::new()));
        prop_assert_eq!(model.cluster.digest(), model.empty);
    }

    /// The index of volumes by class equals a scan of all volumes.
    #[test]
    #[ignore = "slow"]
    fn class_index_matches_the_object_store(operations in prop::collection::vec(operation(), 1..40)) {
        let mut model = Model::new();
        for operation in &operations {
            model.apply(operation);
        }
        let objects = &model.cluster.fixture.objects;
        model.cluster.fixture.states.read(|state: &VolumeState| {
            for class in ["local", "fast", ""] {
                let parsed: Vec<&str> = state.index.of_class(class).map(|parsed| &**parsed.volume.name()).collect();
                let all = objects.persistent_volumes.values().filter(|volume| &**volume.class() == class);
                assert_eq!(parsed, all.map(|volume| &**volume.name()).collect::<Vec<_>>());
            }
        });
    }
}
