//! The manifests of an application that the nodes have an image for.

use serde_json::{Value, json};

/// A server on port 80 that exits at once on SIGTERM, which a shell as the first process would ignore.
pub const SERVER: &str = "trap 'exit 0' TERM; httpd -f & wait";

/// A pod template with the label `app`, and one container named `app`.
#[derive(Clone)]
pub struct App {
    name: String,
    spec: Value,
}

impl App {
    pub fn new(name: &str) -> Self {
        let spec = json!({"containers": [{"name": "app", "image": "busybox:1"}]});
        Self { name: name.to_owned(), spec }.running(SERVER)
    }

    /// Sets the container's shell command.
    pub fn running(mut self, line: &str) -> Self {
        self.spec["containers"][0]["command"] = json!(["sh", "-c", line]);
        self
    }

    /// Sets fields of the pod's spec, which are given as the content of a YAML flow mapping.
    pub fn spec(mut self, fields: &str) -> Self {
        set_fields(&mut self.spec, fields);
        self
    }

    /// Like [`Self::spec`], for the container.
    pub fn container(mut self, fields: &str) -> Self {
        set_fields(&mut self.spec["containers"][0], fields);
        self
    }

    pub fn cpu(self, millicores: u32) -> Self {
        self.container(&format!("resources: {{requests: {{cpu: {millicores}m}}}}"))
    }

    pub fn pod(&self) -> String {
        let metadata = json!({"name": self.name, "labels": {"app": self.name}});
        format!(
            "---\n{}\n",
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": self.spec})
        )
    }

    /// Returns a workload of this kind, with further `fields` in its spec.
    pub fn workload(&self, kind: &str, fields: &str) -> String {
        let labels = json!({"app": self.name});
        let mut spec = json!({"template": {"metadata": {"labels": labels}, "spec": self.spec}});
        if kind != "Job" {
            spec["selector"] = json!({"matchLabels": labels});
        }
        set_fields(&mut spec, fields);

        let version = if kind == "Job" { "batch/v1" } else { "apps/v1" };
        let metadata = json!({"name": self.name, "labels": labels});
        format!("---\n{}\n", json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}))
    }

    /// Returns a PodDisruptionBudget that keeps one pod available.
    pub fn budget(&self) -> String {
        let spec = json!({"minAvailable": 1, "selector": {"matchLabels": {"app": self.name}}});
        let metadata = json!({"name": self.name});
        format!(
            "---\n{}\n",
            json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec})
        )
    }

    pub fn deployment(&self, replicas: usize) -> String {
        self.workload("Deployment", &format!("replicas: {replicas}"))
    }
}

fn set_fields(object: &mut Value, fields: &str) {
    let fields: serde_json::Map<String, Value> = serde_saphyr::from_str(&format!("{{{fields}}}")).unwrap();
    object.as_object_mut().unwrap().extend(fields);
}
