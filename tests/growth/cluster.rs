//! Writes the dump of a cluster with one namespace.

use serde_json::{Value, json};

#[derive(Clone, Copy)]
pub struct Shape {
    pub nodes: usize,
    /// They are named `w0`, `w1` and so on, and their pods run on `n0`, `n1` and so on by turns.
    pub deployments: usize,
    /// They are named `s0`, `s1` and so on.
    pub stateful_sets: usize,
    pub replicas: usize,
    pub min_ready_seconds: u32,
    /// For each Deployment.
    pub old_replica_sets: usize,
    pub has_budgets: bool,
    /// The number of further Deployments, each with one pod of its own size that does not fit.
    pub stuck: usize,
}

impl Shape {
    pub const SMALL: Self = Self {
        nodes: 10,
        deployments: 1,
        stateful_sets: 0,
        replicas: 1,
        min_ready_seconds: 0,
        old_replica_sets: 0,
        has_budgets: false,
        stuck: 0,
    };

    pub fn to_json(self) -> String {
        let hosts = |index: usize| {
            let host = |replica| Some(format!("n{}", (index * self.replicas + replica) % self.nodes));
            Vec::from_iter((0..self.replicas).map(host))
        };

        let mut items = Vec::from_iter((0..self.nodes).map(node));
        for index in 0..self.deployments {
            self.add_deployment(&format!("w{index}"), 10, &hosts(index), &mut items);
        }
        for index in 0..self.stateful_sets {
            let name = format!("s{index}");
            let (spec, labels) = (pod_spec(&name, 10), json!({"app": name}));
            items.push(self.controller("StatefulSet", &name, &labels, None, self.replicas, &spec));
            items.extend(pods(("StatefulSet", &name), &labels, &spec, &hosts(index)));
        }
        for index in 0..self.stuck {
            self.add_deployment(&format!("stuck{index}"), 31_991 + index % 10, &[None], &mut items);
        }
        json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string()
    }

    fn add_deployment(self, name: &str, millicores: usize, hosts: &[Option<String>], items: &mut Vec<Value>) {
        let spec = pod_spec(name, millicores);
        let controller = |kind, name: &str, labels: &Value, owner, replicas| {
            self.controller(kind, name, labels, owner, replicas, &spec)
        };
        let labels_of = |revision: usize| json!({"app": name, "pod-template-hash": format!("h{revision}")});

        let selector = json!({"app": name});
        items.push(controller("Deployment", name, &selector, None, hosts.len()));
        for revision in 0..=self.old_replica_sets {
            let replicas = if revision == 0 { hosts.len() } else { 0 };
            let owner = Some(("Deployment", name));
            items.push(controller(
                "ReplicaSet",
                &format!("{name}-h{revision}"),
                &labels_of(revision),
                owner,
                replicas,
            ));
        }

        items.extend(pods(("ReplicaSet", &format!("{name}-h0")), &labels_of(0), &spec, hosts));

        if self.has_budgets {
            let n = hosts.len();
            let mut budget = object("policy/v1", "PodDisruptionBudget", name, &selector, None);
            budget["spec"] = json!({"maxUnavailable": 1, "selector": {"matchLabels": selector}});
            budget["status"] = json!({"disruptionsAllowed": 1, "currentHealthy": n, "desiredHealthy": n - 1, "expectedPods": n});
            items.push(budget);
        }
    }

    fn controller(
        self,
        kind: &str,
        name: &str,
        labels: &Value,
        owner: Option<(&str, &str)>,
        replicas: usize,
        spec: &Value,
    ) -> Value {
        let mut controller = object("apps/v1", kind, name, labels, owner);
        controller["spec"] = json!({
            "replicas": replicas, "minReadySeconds": self.min_ready_seconds, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": spec},
        });
        controller
    }
}

fn pod_spec(image: &str, millicores: usize) -> Value {
    let requests = json!({"cpu": format!("{millicores}m")});
    json!({"containers": [{"name": "main", "image": image, "resources": {"requests": requests}}]})
}

fn pods(owner: (&str, &str), labels: &Value, spec: &Value, hosts: &[Option<String>]) -> Vec<Value> {
    let pod = |(replica, host): (usize, &Option<String>)| {
        let mut pod = object("v1", "Pod", &format!("{}-{replica}", owner.1), labels, Some(owner));
        pod["spec"] = spec.clone();
        if let Some(host) = host {
            pod["spec"]["nodeName"] = host.as_str().into();
            pod["status"] = json!({"phase": "Running", "conditions": ready()});
        }
        pod
    };
    hosts.iter().enumerate().map(pod).collect()
}

fn node(index: usize) -> Value {
    let mut node = object("v1", "Node", &format!("n{index}"), &json!({}), None);
    node["metadata"]["namespace"].take();
    node["status"] =
        json!({"allocatable": {"cpu": "32", "memory": "128Gi", "pods": "250"}, "conditions": ready()});
    node
}

fn object(api_version: &str, kind: &str, name: &str, labels: &Value, owner: Option<(&str, &str)>) -> Value {
    let owners = Vec::from_iter(owner.map(|(kind, name)| {
        json!({"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": format!("{kind}-{name}"), "controller": true})
    }));
    let metadata = json!({
        "name": name, "namespace": "default", "uid": format!("{kind}-{name}"), "labels": labels,
        "creationTimestamp": "2026-01-01T00:00:00Z", "ownerReferences": owners,
    });
    json!({"apiVersion": api_version, "kind": kind, "metadata": metadata})
}

fn ready() -> Value {
    json!([{"type": "Ready", "status": "True"}])
}
