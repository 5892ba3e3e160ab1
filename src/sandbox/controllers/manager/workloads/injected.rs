//! What mutating admission adds to the pods of a workload, as the running pods show it. No webhook is called.
//!
//! A pod is compared with its template once, when the input is loaded. What the simulated admission plugins add is left
//! out, because they add it again from the present objects.

use schedscope_api::namespace_selector::NamespaceSelector;
use schedscope_api::objects::{Container, Labels, Pod, PodSpec, ResourceList, Toleration};
use schedscope_api::{NamespacedName, ObjectStore};

use crate::store::admission::{extended_resource_tolerations, is_default_toleration, unmerge_label_keys};

/// The API server copies the labels with this prefix from a node to the pods that are bound to it.
const TOPOLOGY_PREFIX: &str = "topology.kubernetes.io/";

/// The difference between a template and its pods.
#[derive(Clone, Debug, Default)]
pub(crate) struct Injected {
    /// The entries of lists that only the pods have. Its other fields are not used.
    added: PodSpec,
    /// The template and a pod. A value of the pod replaces the one that a new template still declares.
    replaced: Option<Box<[PodSpec; 2]>>,
    /// The labels that only the pods have.
    labels: Labels,
}

impl Injected {
    /// Compares a pod with the template that it was created from.
    pub(super) fn between(template: &PodSpec, pod: &Pod, objects: &ObjectStore) -> Self {
        let spec = without_simulated_admission(template, pod, objects);

        let mut added = Self::containers(template, &spec).added;
        let labels = spec.node_selector.iter().filter(|(key, _)| !template.node_selector.contains_key(*key));
        added.node_selector = labels.map(|(key, value)| (key.clone(), value.clone())).collect();
        for toleration in spec.tolerations.iter().filter(|it| !template.tolerations.contains(it)) {
            added.tolerations.push(toleration.clone());
        }
        for constraint in &spec.topology_spread_constraints {
            if template
                .topology_spread_constraints
                .iter()
                .all(|it| it.topology_key != constraint.topology_key)
            {
                added.topology_spread_constraints.push(constraint.clone());
            }
        }
        for claim in spec.resource_claims.iter().filter(|it| !template.resource_claims.contains(it)) {
            added.resource_claims.push(claim.clone());
        }

        // Every pod gets a volume for its token, which has no effect on scheduling.
        for volume in spec
            .volumes
            .iter()
            .filter(|it| it.contains_key("persistentVolumeClaim") || it.contains_key("ephemeral"))
        {
            if template.volumes.iter().all(|it| it.get("name") != volume.get("name")) {
                added.volumes.push(volume.clone());
            }
        }
        Self { added, replaced: Some(Box::new([template.clone(), spec])), ..Self::default() }
    }

    /// Compares a pod with another version of its template. Any other difference than a container may be that of the
    /// versions.
    pub(super) fn containers(template: &PodSpec, pod: &PodSpec) -> Self {
        let mut added = PodSpec::default();
        for container in not_in(&pod.containers, &template.containers) {
            added.containers.push(container.clone());
        }
        for container in not_in(&pod.init_containers, &template.init_containers) {
            added.init_containers.push(container.clone());
        }
        Self { added, ..Self::default() }
    }

    /// Adds those of the labels of all pods that the template does not declare.
    pub(super) fn add_labels(&mut self, mut shared: Labels, declared: &Labels) {
        shared.retain(|name, _| !declared.contains_key(name) && !name.starts_with(TOPOLOGY_PREFIX));
        self.labels = shared;
    }

    /// Returns the containers that are added, of both kinds.
    pub(super) fn added_containers(&self) -> impl Iterator<Item = &Container> {
        self.added.containers.iter().chain(&self.added.init_containers)
    }

    /// Returns what this and `other` add alike, and so does not depend on the workload.
    pub(super) fn shared_with(&self, other: &Self) -> Self {
        let mut added = PodSpec::default();
        let others = &other.added;
        let has = |list: &[Container], container: &Container| list.iter().any(|it| it.name == container.name);

        added.containers =
            Vec::from_iter(self.added.containers.iter().filter(|it| has(&others.containers, it)).cloned())
                .into();
        added.init_containers = Vec::from_iter(
            self.added.init_containers.iter().filter(|it| has(&others.init_containers, it)).cloned(),
        )
        .into();
        added.tolerations = Vec::from_iter(
            self.added.tolerations.iter().filter(|it| others.tolerations.contains(it)).cloned(),
        )
        .into();

        let labels = self
            .added
            .node_selector
            .iter()
            .filter(|(key, value)| others.node_selector.get(*key) == Some(*value));
        added.node_selector = labels.map(|(key, value)| (key.clone(), value.clone())).collect();
        Self { added, ..Self::default() }
    }

    /// Adds the containers of `other` that this lacks.
    pub(super) fn add_containers_of(&mut self, other: &Self) {
        add_containers(&other.added, &mut self.added);
    }

    pub(super) fn without_containers(&self) -> Self {
        let added = PodSpec {
            containers: Default::default(),
            init_containers: Default::default(),
            ..self.added.clone()
        };
        Self { added, ..Self::default() }
    }

    /// Changes a new pod as admission would.
    pub(super) fn apply(&self, pod: &mut Pod) {
        for (name, value) in &self.labels {
            pod.metadata.labels.entry(name.clone()).or_insert_with(|| value.clone());
        }

        let spec = &mut pod.spec;
        if let Some([declared, admitted]) = self.replaced.as_deref() {
            replace_values(spec, declared, admitted);
        }

        let added = &self.added;
        add_containers(added, spec);
        for (key, value) in &added.node_selector {
            spec.node_selector.entry(key.clone()).or_insert_with(|| value.clone());
        }

        let is_same =
            |a: &Toleration, b: &Toleration| (&a.key, &a.value, &a.effect) == (&b.key, &b.value, &b.effect);
        for toleration in &added.tolerations {
            if !spec.tolerations.iter().any(|it| is_same(it, toleration)) {
                spec.tolerations.push(toleration.clone());
            }
        }
        for constraint in &added.topology_spread_constraints {
            if spec.topology_spread_constraints.iter().all(|it| it.topology_key != constraint.topology_key) {
                spec.topology_spread_constraints.push(constraint.clone());
            }
        }
        for claim in &added.resource_claims {
            if spec.resource_claims.iter().all(|it| it.name != claim.name) {
                spec.resource_claims.push(claim.clone());
            }
        }
        for volume in &added.volumes {
            if spec.volumes.iter().all(|it| it.get("name") != volume.get("name")) {
                spec.volumes.push(volume.clone());
            }
        }
    }
}

/// Returns the `containers` whose names are not in `others`.
pub(super) fn not_in<'a>(
    containers: &'a [Container],
    others: &'a [Container],
) -> impl Iterator<Item = &'a Container> {
    containers.iter().filter(|it| others.iter().all(|other| other.name != it.name))
}

/// Whether a pod has a toleration that its template lacks, and that ExtendedResourceToleration would add.
pub(super) fn shows_extended_resource_toleration(template: &PodSpec, pod: &PodSpec) -> bool {
    extended_resource_tolerations(pod)
        .iter()
        .any(|it| pod.tolerations.contains(it) && !template.tolerations.contains(it))
}

fn add_containers(from: &PodSpec, to: &mut PodSpec) {
    // A template may take over an injected container in either list.
    let is_new = |to: &PodSpec, new: &Container| {
        to.containers.iter().chain(&to.init_containers).all(|it| it.name != new.name)
    };
    for container in &from.containers {
        if is_new(to, container) {
            to.containers.push(container.clone());
        }
    }
    for container in &from.init_containers {
        if is_new(to, container) {
            to.init_containers.push(container.clone());
        }
    }
}

/// Returns the spec of a pod without what its controller and the simulated admission plugins have put there.
fn without_simulated_admission(template: &PodSpec, pod: &Pod, objects: &ObjectStore) -> PodSpec {
    let mut spec = pod.spec.clone();
    if spec.affinity.is_some() || !spec.topology_spread_constraints.is_empty() {
        unmerge_label_keys(&mut spec);
    }

    let is_daemon = pod.is_tied_to_node();
    if is_daemon {
        spec.affinity.clone_from(&template.affinity);
    }

    let mut labels =
        NamespaceSelector::of(objects, &pod.metadata.namespace).map(|it| it.labels).unwrap_or_default();
    let mut tolerations = extended_resource_tolerations(&spec);
    let class = spec
        .runtime_class_name
        .as_ref()
        .and_then(|name| objects.runtime_classes.get(&NamespacedName::cluster(name.clone())));
    if let Some(class) = class {
        spec.overhead.clone_from(&template.overhead);
        for scheduling in class.scheduling.iter() {
            labels.extend(scheduling.node_selector.iter().map(|(key, value)| (key.clone(), value.clone())));
            tolerations.extend(scheduling.tolerations.iter().cloned());
        }
    }
    for key in labels.keys() {
        spec.node_selector.remove(key);
    }
    spec.tolerations.retain(|it| !tolerations.contains(it) && !is_default_toleration(it, is_daemon));

    let class = objects.priority_classes.get(&NamespacedName::cluster(spec.priority_class_name.as_str()));
    if class.is_some_and(|it| it.global_default) {
        spec.priority_class_name.clone_from(&template.priority_class_name);
    }

    // A change to a pod's spec, such as a resize, increments its generation. Its replacement does not repeat that.
    let is_resized = pod.metadata.generation > 1;
    if is_resized || objects.limit_ranges.in_namespace(&pod.metadata.namespace).next().is_some() {
        for container in spec.containers.iter_mut().chain(spec.init_containers.iter_mut()) {
            let Some(declared) = find(template, container).map(|it| &it.resources) else { continue };
            if is_resized {
                container.resources.clone_from(declared);
            }

            let keep_declared = |list: &mut ResourceList, declared: &ResourceList| {
                list.retain(|name, _| declared.contains_key(name) || name.contains('/'));
            };
            keep_declared(&mut container.resources.requests, &declared.requests);
            keep_declared(&mut container.resources.limits, &declared.limits);
        }
    }
    spec
}

fn find<'a>(spec: &'a PodSpec, container: &Container) -> Option<&'a Container> {
    spec.containers.iter().chain(&spec.init_containers).find(|it| it.name == container.name)
}

fn replace_values(spec: &mut PodSpec, declared: &PodSpec, admitted: &PodSpec) {
    fn replace<T: Clone + PartialEq>(value: &mut T, declared: &T, admitted: &T) {
        if value == declared {
            value.clone_from(admitted);
        }
    }

    if spec.runtime_class_name == declared.runtime_class_name {
        replace(&mut spec.overhead, &declared.overhead, &admitted.overhead);
    }
    replace(&mut spec.runtime_class_name, &declared.runtime_class_name, &admitted.runtime_class_name);
    replace(&mut spec.priority_class_name, &declared.priority_class_name, &admitted.priority_class_name);
    replace(&mut spec.scheduler_name, &declared.scheduler_name, &admitted.scheduler_name);
    replace(&mut spec.security_context, &declared.security_context, &admitted.security_context);
    replace(&mut spec.affinity, &declared.affinity, &admitted.affinity);
    replace(
        &mut spec.termination_grace_period_seconds,
        &declared.termination_grace_period_seconds,
        &admitted.termination_grace_period_seconds,
    );

    for container in spec.containers.iter_mut().chain(spec.init_containers.iter_mut()) {
        let Some((declared, admitted)) = find(declared, container).zip(find(admitted, container)) else {
            continue;
        };
        replace(&mut container.security_context, &declared.security_context, &admitted.security_context);
        replace(&mut container.resources, &declared.resources, &admitted.resources);
    }
}
