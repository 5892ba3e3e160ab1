//! A model of an API server whose objects change at random. It produces the inputs of the schedulers.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::generator::{APPS, CLAIMS, Generator, NAMESPACES};
use crate::effect::{ApiFailure, ApiFailureReason, Effect, EffectKind};
use crate::input::Input;
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Object, Rng, Str};

/// Beyond this number, pending pods are deleted, so that the queue does not fill with unschedulable ones.
const N_PENDING_MAX: usize = 12;
const DRIVER: &str = "csi.example.com";

/// The objects of a cluster. Names are unique across kinds and namespaces, and double as UIDs.
#[derive(Clone)]
pub struct Cluster {
    pub random: Generator,
    objects: BTreeMap<Str, Object>,
    /// Pods from which replicas are created.
    templates: Vec<Value>,
    version: usize,
    /// The inputs that the schedulers have not received yet.
    pub inputs: Vec<Input>,
}

impl Cluster {
    pub fn new(seed: u64, n_nodes: usize) -> Self {
        let mut random = Generator { rng: Rng::new(seed), n_nodes };
        let templates = (0..8).map(|_| random.pod()).chain([Generator::common_pod()]).collect();
        let mut cluster =
            Self { random, objects: BTreeMap::new(), templates, version: 0, inputs: Vec::new() };
        NAMESPACES.iter().for_each(|name| cluster.put_namespace(name));
        CLAIMS.iter().for_each(|name| cluster.put_bound_claim(name));
        APPS.iter().for_each(|app| cluster.put_workload(app));
        for number in 0..n_nodes {
            let name = format!("node-{number}");
            cluster.put_node(&name);
            cluster.add_volume_limit(&name, if number % 4 == 3 { 2 } else { 1 });
            if !cluster.random.one_in(5) {
                cluster.add_running_pod(Generator::common_pod(), &name);
            }
            if cluster.random.one_in(2) {
                let mut pod = cluster.random.pick(&cluster.templates);
                // In every domain, these would leave no node and no claim for the pods that follow.
                pod["spec"]["affinity"] = json!({});
                pod["spec"]["volumes"] = json!([]);
                cluster.add_running_pod(pod, &name);
            }
        }
        cluster
    }

    /// Makes one random change.
    pub fn change(&mut self) {
        let node = self.random.node_name();
        match self.random.rng.below(40) {
            0 => self.put_node(&node),
            1 => self.delete(&node),
            2..=3 => self.set(&node, "metadata", "labels", |random| random.node_labels(&node)),
            4..=7 => {
                let spec = self.random.node_spec();
                self.edit(&node, |node| node["spec"] = spec);
            }
            8..=11 => self.set(&node, "status", "images", Generator::images),
            12..=14 => self.set(&node, "status", "allocatable", Generator::allocatable),
            15..=16 => {
                let name = self.random.pick(&NAMESPACES);
                if self.random.one_in(4) { self.delete(name) } else { self.put_namespace(name) }
            }
            17 => {
                let app = self.random.pick(&APPS);
                self.put_workload(app);
            }
            18..=19 => {
                let pod = self.new_pod();
                self.add_running_pod(pod, &node);
            }
            20..=22 => self.add_running_pod(Generator::common_pod(), &node),
            23..=26 => {
                let name = self.any_pod(|_| true);
                self.set(&name, "metadata", "labels", Generator::pod_labels);
            }
            27..=28 => {
                let name = self.any_pod(|_| true);
                self.terminate(&name);
            }
            choice => {
                let name = self.any_pod(|pod| match choice {
                    ..=32 => pod.is_terminating(),
                    33..=34 => pod.claim_names().next().is_some(),
                    _ => true,
                });
                self.delete(&name);
            }
        }
    }

    /// Adds a pending pod and returns its UID. A nominated one has `status.nominatedNodeName`.
    pub fn add_pending_pod(&mut self, is_nominated: bool) -> Str {
        let pending = self.pods(|pod| pod.spec.node_name.is_empty());
        if pending.len() >= N_PENDING_MAX {
            let name = self.random.pick(&pending);
            self.delete(&name);
        }
        let mut pod = self.new_pod();
        if is_nominated {
            pod["status"]["nominatedNodeName"] = json!(self.random.node_name());
        }
        self.add_pod(pod)
    }

    /// Executes an effect of the schedulers. Returns whether it was a binding that failed.
    pub fn execute(&mut self, Effect { id, kind }: Effect) -> bool {
        let mut result = Ok(());
        match kind {
            EffectKind::Bind { uid, .. } if !self.objects.contains_key(&uid) || self.random.one_in(8) => {
                result = Err(ApiFailure { reason: ApiFailureReason::Other, message: "unavailable".into() });
            }
            EffectKind::Bind { uid, node, .. } => self.edit(&uid, |pod| {
                pod["spec"]["nodeName"] = json!(&*node);
                pod["status"] = json!({});
            }),
            EffectKind::PatchPodStatus { uid, nominated_node_name: Some(node), .. } => {
                self.set(&uid, "status", "nominatedNodeName", |_| json!(&*node));
            }
            EffectKind::DeletePod { uid, .. } => self.terminate(&uid),
            _ => {}
        }
        let has_failed = result.is_err();
        self.inputs.push(Input::EffectDone { id, result });
        has_failed
    }

    /// Returns a replica of a workload, or a pod of its own kind.
    fn new_pod(&mut self) -> Value {
        if self.random.one_in(3) { self.random.pick(&self.templates) } else { self.random.pod() }
    }

    fn add_running_pod(&mut self, mut pod: Value, node: &str) {
        pod["spec"]["nodeName"] = json!(node);
        pod["status"]["startTime"] = json!(format!("1970-01-01T00:00:0{}Z", 1 + self.random.rng.below(3)));
        self.add_pod(pod);
    }

    fn add_pod(&mut self, pod: Value) -> Str {
        let name = format!("pod-{}", self.version);
        self.put(Kind::Pod, &name, pod);
        Str::from(name)
    }

    fn terminate(&mut self, name: &str) {
        self.set(name, "metadata", "deletionTimestamp", |_| json!("1970-01-01T00:01:00Z"));
    }

    fn pods(&self, predicate: impl Fn(&Pod) -> bool) -> Vec<Str> {
        let pods = self.objects.iter().filter(|(_, it)| matches!(it, Object::Pod(pod) if predicate(pod)));
        pods.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the name of a pod that satisfies the predicate, or an empty name if there is none.
    fn any_pod(&mut self, predicate: impl Fn(&Pod) -> bool) -> Str {
        let names = self.pods(predicate);
        if names.is_empty() { Str::default() } else { self.random.pick(&names) }
    }

    fn put_node(&mut self, name: &str) {
        let node = self.random.node(name);
        self.put(Kind::Node, name, node);
    }

    /// A CSINode has the name of its node, so it is not among `objects`, and never changes.
    fn add_volume_limit(&mut self, node: &str, count: usize) {
        let driver = json!({"name": DRIVER, "nodeID": node, "allocatable": {"count": count}});
        let object = json!({"metadata": {"name": node}, "spec": {"drivers": [driver]}});
        self.inputs.push(Input::Added(Object::deserialize_kind(Kind::CSINode, object).unwrap()));
    }

    fn put_namespace(&mut self, name: &str) {
        let labels = self.random.namespace_labels();
        self.put(Kind::Namespace, name, json!({"metadata": {"labels": labels}}));
    }

    fn put_bound_claim(&mut self, name: &str) {
        let mode = if name.starts_with("shared") { "ReadWriteMany" } else { "ReadWriteOncePod" };
        let (volume, modes) = (format!("volume-{name}"), json!([mode]));
        let term = json!({"matchExpressions": [{"key": "disk", "operator": "NotIn", "values": ["hdd"]}]});
        let spec = json!({
            "accessModes": modes,
            "csi": {"driver": DRIVER, "volumeHandle": volume},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
        });
        self.put(Kind::PersistentVolume, &volume, json!({"spec": spec}));
        let claim = json!({
            "metadata": {"namespace": NAMESPACES[0], "annotations": {"pv.kubernetes.io/bind-completed": "yes"}},
            "spec": {"accessModes": modes, "volumeName": volume},
            "status": {"phase": "Bound"},
        });
        self.put(Kind::PersistentVolumeClaim, name, claim);
    }

    /// Creates or changes the objects that give pods a default spread selector and a disruption budget.
    fn put_workload(&mut self, app: &str) {
        let metadata = json!({"namespace": NAMESPACES[0]});
        let spec = json!({"selector": self.random.pod_selector()});
        self.put(Kind::ReplicaSet, &format!("replicaset-{app}"), json!({"metadata": metadata, "spec": spec}));
        let status = json!({"disruptionsAllowed": self.random.rng.below(2)});
        let budget = json!({"metadata": metadata, "spec": spec, "status": status});
        self.put(Kind::PodDisruptionBudget, &format!("budget-{app}"), budget);
        let spec = json!({"selector": {"app": self.random.pick(&APPS)}});
        self.put(Kind::Service, &format!("service-{app}"), json!({"metadata": metadata, "spec": spec}));
    }

    fn put(&mut self, kind: Kind, name: &str, mut object: Value) {
        self.version += 1;
        for (field, value) in
            [("name", name), ("uid", name), ("resourceVersion", self.version.to_string().as_str())]
        {
            object["metadata"][field] = json!(value);
        }
        let new = Object::deserialize_kind(kind, object).unwrap();
        self.inputs.push(match self.objects.insert(Str::from(name), new.clone()) {
            Some(old) => Input::Updated { old, new },
            None => Input::Added(new),
        });
    }

    /// Changes an object if it exists.
    fn edit(&mut self, name: &str, edit: impl FnOnce(&mut Value)) {
        let Some(object) = self.objects.get(name) else { return };
        let (kind, mut value) = (object.kind(), object.to_json().unwrap());
        edit(&mut value);
        self.put(kind, name, value);
    }

    fn set(&mut self, name: &str, part: &str, field: &str, value: impl FnOnce(&mut Generator) -> Value) {
        let value = value(&mut self.random);
        self.edit(name, |object| object[part][field] = value);
    }

    fn delete(&mut self, name: &str) {
        self.inputs.extend(self.objects.remove(name).map(Input::Deleted));
    }
}
