//! A string interner for watched objects.
//!
//! The pods of a large cluster repeat the same strings thousands of times: label keys and values, namespaces,
//! images and resource names. Only one copy of each string is stored per kind.

use std::sync::Arc;

use rustc_hash::FxHashSet;

use schedscope_api::objects::{Container, Labels, Node, Pod, ResourceList};
use schedscope_api::{Object, Str};

/// Minimum number of strings at which unreferenced ones are swept. After a sweep, the threshold is twice the
/// remaining number.
const MIN_SWEEP_THRESHOLD: usize = 16_384;

/// A set of interned strings.
#[derive(Debug)]
pub struct Interner {
    strings: FxHashSet<Str>,
    sweep_at: usize,
}

impl Default for Interner {
    fn default() -> Self {
        Self { strings: FxHashSet::default(), sweep_at: MIN_SWEEP_THRESHOLD }
    }
}

impl Interner {
    /// Replaces the strings of a freshly decoded object with their interned copies.
    pub fn intern(&mut self, object: &mut Object) {
        match object {
            Object::Pod(pod) => Arc::get_mut(pod).into_iter().for_each(|pod| self.pod(pod)),
            Object::Node(node) => Arc::get_mut(node).into_iter().for_each(|node| self.node(node)),
            _ => {}
        }
        self.sweep();
    }

    fn pod(&mut self, pod: &mut Pod) {
        // The name and UID are unique to the pod, so they are not interned.
        self.text(&mut pod.metadata.namespace);
        self.labels(&mut pod.metadata.labels);
        self.labels(&mut pod.metadata.annotations);

        let spec = &mut pod.spec;
        self.text(&mut spec.node_name);
        self.text(&mut spec.scheduler_name);
        self.labels(&mut spec.node_selector);
        for toleration in &mut spec.tolerations {
            self.text(&mut toleration.key);
            self.text(&mut toleration.value);
        }
        for container in spec.containers.iter_mut().chain(&mut spec.init_containers) {
            self.container(container);
        }

        self.text(&mut pod.status.nominated_node_name);
    }

    fn node(&mut self, node: &mut Node) {
        self.labels(&mut node.metadata.labels);
        self.labels(&mut node.metadata.annotations);
        self.resources(&mut node.status.allocatable);
        self.resources(&mut node.status.capacity);
        for image in &mut node.status.images {
            image.names.iter_mut().for_each(|name| self.text(name));
        }
    }

    fn container(&mut self, container: &mut Container) {
        self.text(&mut container.name);
        self.text(&mut container.image);
        self.resources(&mut container.resources.requests);
        self.resources(&mut container.resources.limits);
    }

    fn text(&mut self, text: &mut Str) {
        match self.strings.get(text) {
            Some(interned) => *text = Arc::clone(interned),
            None => drop(self.strings.insert(Arc::clone(text))),
        }
    }

    fn interned(&mut self, mut text: Str) -> Str {
        self.text(&mut text);
        text
    }

    fn labels(&mut self, labels: &mut Labels) {
        *labels = std::mem::take(labels)
            .into_iter()
            .map(|(key, value)| (self.interned(key), self.interned(value)))
            .collect();
    }

    fn resources(&mut self, list: &mut ResourceList) {
        *list = std::mem::take(list)
            .into_iter()
            .map(|(name, quantity)| (self.interned(name), quantity))
            .collect();
    }

    fn sweep(&mut self) {
        if self.strings.len() >= self.sweep_at {
            self.strings.retain(|text| Arc::strong_count(text) > 1);
            self.sweep_at = MIN_SWEEP_THRESHOLD.max(self.strings.len() * 2);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::Kind;
    use serde_json::json;

    fn pod(name: &str) -> Object {
        let pod = json!({
            "metadata": {"name": name, "namespace": "ns", "labels": {"app": "web", "of": name}},
            "spec": {
                "nodeName": "n1", "schedulerName": "default-scheduler",
                "tolerations": [{"key": "k", "operator": "Exists"}],
                "containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}],
            },
        });
        Object::from_json(Kind::Pod, &pod).unwrap()
    }

    fn as_pod(object: &Object) -> &Pod {
        let Object::Pod(pod) = object else { unreachable!() };
        pod
    }

    #[test]
    fn interning_shares_strings_without_changing_the_pods() {
        let mut interner = Interner::default();
        let mut one = pod("a");
        let mut two = pod("b");
        interner.intern(&mut one);
        interner.intern(&mut two);
        assert_eq!((&one, &two), (&pod("a"), &pod("b")));
        let one = as_pod(&one);
        let two = as_pod(&two);
        let is_shared = |a: &Str, b: &Str| Arc::ptr_eq(a, b);
        assert!(is_shared(&one.metadata.namespace, &two.metadata.namespace));
        assert!(is_shared(one.metadata.labels.get("app").unwrap(), two.metadata.labels.get("app").unwrap()));
        assert!(is_shared(&one.spec.containers[0].image, &two.spec.containers[0].image));
        let cpu = |pod: &Pod| pod.spec.containers[0].resources.requests.keys().next().unwrap().clone();
        assert!(is_shared(&cpu(one), &cpu(two)));
    }

    #[test]
    #[ignore = "slow"]
    fn unreferenced_strings_are_swept() {
        let mut interner = Interner::default();
        for i in 0..40_000 {
            interner.intern(&mut pod(&format!("pod-{i}")));
        }
        assert!(interner.strings.len() <= MIN_SWEEP_THRESHOLD, "{}", interner.strings.len());
    }
}
