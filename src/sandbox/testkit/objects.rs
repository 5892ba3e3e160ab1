//! Builders for test pods and nodes. `with` sets any other field by its manifest path.

use std::sync::Arc;

use serde::Deserialize as _;
use serde_json::{Value, json};

use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Node, Pod};

use super::expect_ok;

/// Returns the entry `key` of a map. A value that is not a map becomes an empty one first.
fn entry<'a>(map: &'a mut Value, key: &str) -> &'a mut Value {
    if !map.is_object() {
        *map = json!({});
    }
    &mut map[key]
}

/// Returns the field at a path such as `spec.nodeName`, creating intermediate objects.
fn field<'a>(object: &'a mut Value, path: &str) -> &'a mut Value {
    path.split('.').fold(object, entry)
}

macro_rules! common {
    () => {
        /// Adds a label.
        #[must_use]
        pub fn label(mut self, key: &str, value: &str) -> Self {
            *entry(field(&mut self.value, "metadata.labels"), key) = value.into();
            self
        }

        /// Adds an annotation.
        #[must_use]
        pub fn annotation(mut self, key: &str, value: &str) -> Self {
            *entry(field(&mut self.value, "metadata.annotations"), key) = value.into();
            self
        }

        /// Sets any field by its path, such as `spec.hostNetwork`.
        #[must_use]
        pub fn with(mut self, path: &str, value: Value) -> Self {
            *field(&mut self.value, path) = value;
            self
        }

        /// Returns the object as a JSON manifest.
        pub fn manifest(&self) -> String {
            self.value.to_string()
        }
    };
}

/// A builder for a test pod.
#[derive(Clone, Debug)]
pub struct PodBuilder {
    value: Value,
}

/// Starts building a pod in the namespace `default`, with one container and no resource requests. Its UID is
/// its name.
pub fn pod(name: &str) -> PodBuilder {
    PodBuilder {
        value: json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "namespace": "default", "uid": name},
            "spec": {"schedulerName": "default-scheduler", "containers": [{"name": "main", "image": "app"}]},
        }),
    }
}

impl PodBuilder {
    common!();

    /// Sets the namespace.
    #[must_use]
    pub fn namespace(self, namespace: &str) -> Self {
        self.with("metadata.namespace", namespace.into())
    }

    /// Sets the container's CPU and memory requests, such as `("500m", "1Gi")`.
    #[must_use]
    pub fn requests(self, cpu: &str, memory: &str) -> Self {
        let container = json!([{"name": "main", "image": "app", "resources": {"requests": {"cpu": cpu, "memory": memory}}}]);
        self.with("spec.containers", container)
    }

    /// Sets the priority.
    #[must_use]
    pub fn priority(self, priority: i32) -> Self {
        self.with("spec.priority", priority.into())
    }

    /// Assigns the pod to a node.
    #[must_use]
    pub fn on(self, node: &str) -> Self {
        self.with("spec.nodeName", node.into())
    }

    /// Sets `schedulerName`.
    #[must_use]
    pub fn scheduler(self, name: &str) -> Self {
        self.with("spec.schedulerName", name.into())
    }

    /// Builds the pod.
    ///
    /// # Panics
    /// Panics if the manifest is not a valid Pod.
    #[track_caller]
    pub fn build(&self) -> Arc<Pod> {
        Arc::new(expect_ok(Pod::deserialize(&self.value), "a pod"))
    }
}

/// A builder for a test node.
#[derive(Clone, Debug)]
pub struct NodeBuilder {
    value: Value,
}

/// Starts building a node with 4 CPUs, 16Gi of memory and a capacity of 110 pods.
pub fn node(name: &str) -> NodeBuilder {
    NodeBuilder {
        value: json!({
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": name, "labels": {HOSTNAME: name}},
            "spec": {},
            "status": {"allocatable": {"cpu": "4", "memory": "16Gi", "pods": "110"}},
        }),
    }
}

impl NodeBuilder {
    common!();

    /// Sets the allocatable CPU and memory, such as `("8", "32Gi")`.
    #[must_use]
    pub fn allocatable(self, cpu: &str, memory: &str) -> Self {
        self.with("status.allocatable", json!({"cpu": cpu, "memory": memory, "pods": "110"}))
    }

    /// Adds a taint.
    #[must_use]
    pub fn taint(mut self, key: &str, value: &str, effect: &str) -> Self {
        let taints = field(&mut self.value, "spec.taints");
        let existing = taints.as_array().into_iter().flatten().cloned();
        *taints = existing.chain([json!({"key": key, "value": value, "effect": effect})]).collect();
        self
    }

    /// Marks the node as unschedulable.
    #[must_use]
    pub fn cordoned(self) -> Self {
        self.with("spec.unschedulable", true.into())
    }

    /// Builds the node.
    ///
    /// # Panics
    /// Panics if the manifest is not a valid Node.
    #[track_caller]
    pub fn build(&self) -> Arc<Node> {
        Arc::new(expect_ok(Node::deserialize(&self.value), "a node"))
    }
}
