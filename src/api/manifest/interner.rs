//! Decodes pods, ReplicaSets and nodes so that they share their equal parts.
//!
//! The pods of one template differ in little more than their names. A field whose source was decoded before gets
//! the earlier result, which saves both the time to decode it and its memory. The source is compared instead of
//! the result, because equal quantities can have different formats.

use std::hash::Hash;
use std::sync::{Arc, LazyLock};

use rustc_hash::FxHashSet;
use serde::de::{DeserializeOwned, Error as _, Visitor, value};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};

use super::decode::{DecodeError, Decoder};
use super::memo::{Memo, encode};
use super::template_facts::TemplateFacts;
use super::tree::{Node, Value, entries, get, get_all, get_path, items, text};
use crate::objects::{
    Affinity, Container, ContainerStatus, LabelSelector, Labels, ObjectMeta, OwnerReference, Pod, PodStatus,
    ResourceList, ResourceRequirements, SecurityContext, Toleration, TopologySpreadConstraint, Volume,
};
use crate::workloads::PodTemplate;
use crate::{Kind, Object, Shared, Str};

/// The fields of containers and their statuses that are decoded. The others, such as volume mounts and container
/// IDs, differ between the pods of a template.
static CONTAINER_FIELDS: LazyLock<&[&str]> = LazyLock::new(field_names::<Container>);
static STATUS_FIELDS: LazyLock<&[&str]> = LazyLock::new(field_names::<ContainerStatus>);

/// The strings and field values that have been decoded.
#[derive(Default)]
pub(super) struct Interner {
    strings: Strings,
    image_names: FxHashSet<Shared<Vec<Str>>>,
    node_resources: Memo<Shared<ResourceList>>,
    preemption_policies: Memo<Shared<Option<String>>>,
    labels: Memo<Labels>,
    annotations: Memo<Labels>,
    owners: Memo<Shared<Vec<OwnerReference>>>,
    affinities: Memo<Shared<Option<Affinity>>>,
    tolerations: Memo<Shared<Vec<Toleration>>>,
    constraints: Memo<Shared<Vec<TopologySpreadConstraint>>>,
    containers: Memo<Shared<Vec<Container>>>,
    resources: Memo<Shared<ResourceRequirements>>,
    security_contexts: Memo<Shared<SecurityContext>>,
    volume_fields: Memo<Arc<serde_json::Value>>,
    statuses: Memo<Shared<PodStatus>>,
    container_statuses: Memo<Shared<Vec<ContainerStatus>>>,
    pub template_facts: Memo<TemplateFacts>,
}

impl Interner {
    /// Decodes the object at `root`, with the same result as [`Object::deserialize_kind`].
    pub(super) fn decode(
        &mut self,
        kind: Kind,
        nodes: &[Node<'_>],
        root: usize,
    ) -> Result<Object, DecodeError> {
        // An invalid pod is decoded again as a whole, which finds its first error and the path to it.
        if kind == Kind::Pod
            && let Some(pod) = self.pod(nodes, root)
        {
            return Ok(pod.into());
        }

        let mut object = Object::deserialize_kind(kind, Decoder::new(nodes, root))?;
        if let Object::ReplicaSet(set) = &mut object {
            let set = Arc::make_mut(set);
            self.share_replica_set(nodes, root, &mut set.metadata, set.spec.selector.as_mut());
        } else if let Object::Node(node) = &mut object {
            let node = Arc::make_mut(node);
            node.metadata.labels = self.strings.labels(&node.metadata.labels);
            node.metadata.name = self.strings.get(&node.metadata.name);

            let status = &mut node.status;
            for (field, list) in
                [("capacity", &mut status.capacity), ("allocatable", &mut status.allocatable)]
            {
                if let Some(at) = get_path(nodes, root, &["status", field])
                    && let Some(shared) = self.node_resources.decode(nodes, Some(at), &[])
                {
                    *list = shared;
                }
            }

            status.images.shrink_to_fit();
            for image in &mut status.images {
                image.names = intern(&mut self.image_names, &image.names);
            }
        }
        Ok(object)
    }

    /// Makes the ReplicaSet at `root` share its labels, owners and selector. Each is decoded twice, for the scheduler and for
    /// its controller, and a Deployment keeps ten old ones.
    pub(super) fn share_replica_set(
        &mut self,
        nodes: &[Node<'_>],
        root: usize,
        metadata: &mut ObjectMeta,
        selector: Option<&mut LabelSelector>,
    ) {
        let at = |path: &[&str]| get_path(nodes, root, path);
        metadata.namespace = self.strings.get(&metadata.namespace);
        if let Some(owners) = self.owners.decode(nodes, at(&["metadata", "ownerReferences"]), &[]) {
            Shared::share_if_equal(&mut metadata.owner_references, &owners);
        }

        let mut share = |labels: &mut Labels, path: &[&str]| {
            let mut finish = |labels: Labels| self.strings.labels(&labels);
            if let Some(shared) = self.labels.decode_with(nodes, at(path), &[], &mut finish) {
                Shared::share_if_equal(labels, &shared);
            }
        };
        share(&mut metadata.labels, &["metadata", "labels"]);
        share(&mut metadata.annotations, &["metadata", "annotations"]);
        if let Some(selector) = selector {
            share(&mut selector.match_labels, &["spec", "selector", "matchLabels"]);
        }
    }

    /// Decodes the template at `root` so that it shares its fields with its pods. Returns `None` if it is invalid or has
    /// an unusual form.
    pub(super) fn template(&mut self, nodes: &[Node<'_>], root: usize) -> Option<PodTemplate> {
        let Pod { metadata, spec, .. } = self.pod(nodes, root)?;
        Some(PodTemplate { metadata, spec })
    }

    /// Returns `None` if the pod is invalid or has an unusual form.
    fn pod(&mut self, nodes: &[Node<'_>], root: usize) -> Option<Pod> {
        let [metadata, spec, status] = get_all(nodes, root, ["metadata", "spec", "status"]);
        let [labels, annotations, owners] =
            get_all(nodes, metadata?, ["labels", "annotations", "ownerReferences"]);
        let [selector, affinity, tolerations, constraints, containers, init, volumes, policy, security] =
            get_all(
                nodes,
                spec?,
                [
                    "nodeSelector",
                    "affinity",
                    "tolerations",
                    "topologySpreadConstraints",
                    "containers",
                    "initContainers",
                    "volumes",
                    "preemptionPolicy",
                    "securityContext",
                ],
            );

        // These fields are skipped here and decoded through their caches below.
        let shared = [
            labels,
            annotations,
            owners,
            selector,
            affinity,
            tolerations,
            constraints,
            containers,
            init,
            volumes,
            policy,
            security,
            status,
        ];
        let mut pod = Pod::deserialize(Decoder::new(nodes, root).skipping(&shared)).ok()?;

        let Pod { metadata, spec, .. } = &mut pod;
        for name in [&mut metadata.namespace, &mut spec.node_name, &mut spec.scheduler_name] {
            *name = self.strings.get(name);
        }

        let mut finish = |labels: Labels| self.strings.labels(&labels);
        metadata.labels = self.labels.decode_with(nodes, labels, &[], &mut finish)?;
        metadata.annotations = self.annotations.decode_with(nodes, annotations, &[], &mut finish)?;
        metadata.owner_references = self.owners.decode(nodes, owners, &[])?;
        spec.node_selector = self.labels.decode_with(nodes, selector, &[], &mut finish)?;

        spec.affinity = self.affinities.decode(nodes, affinity, &[])?;
        spec.tolerations = self.tolerations.decode(nodes, tolerations, &[])?;
        spec.topology_spread_constraints = self.constraints.decode(nodes, constraints, &[])?;
        spec.containers = self.containers(nodes, containers)?;
        spec.init_containers = self.containers(nodes, init)?;
        spec.preemption_policy = self.preemption_policies.decode(nodes, policy, &[])?;
        spec.security_context = self.security_contexts.decode(nodes, security, &[])?;

        if let Some(volumes) = volumes {
            spec.volumes = self.volumes(nodes, volumes)?.into();
        }
        pod.status = self.status(nodes, status)?;
        Some(pod)
    }

    /// The revisions of a workload differ in their images, but mostly have the same resources.
    fn containers(&mut self, nodes: &[Node<'_>], list: Option<usize>) -> Option<Shared<Vec<Container>>> {
        let Some(list) = list else { return Some(Shared::new()) };
        if nodes.get(list)?.value != Value::Seq {
            return Shared::deserialize(Decoder::new(nodes, list)).ok();
        }

        let decode = || {
            let mut containers = Vec::with_capacity(items(nodes, list).count());
            for item in items(nodes, list) {
                let resources = get(nodes, item, "resources");
                let container =
                    Container::deserialize(Decoder::new(nodes, item).skipping(&[resources])).ok()?;
                containers.push(Container {
                    resources: self.resources.decode(nodes, resources, &[])?,
                    ..container
                });
            }
            Some(containers.into())
        };
        self.containers.get(|key| encode(nodes, list, &CONTAINER_FIELDS, &[], key), decode)
    }

    fn volumes(&mut self, nodes: &[Node<'_>], list: usize) -> Option<Vec<Volume>> {
        let is = |index: usize, value: Value<'_>| nodes.get(index).is_some_and(|node| node.value == value);
        if !is(list, Value::Seq) || !items(nodes, list).all(|volume| is(volume, Value::Map)) {
            return Vec::deserialize(Decoder::new(nodes, list)).ok();
        }
        let mut volumes = Vec::with_capacity(items(nodes, list).count());
        for volume in items(nodes, list) {
            let fields = entries(nodes, volume).map(|(key, value)| {
                Some((text(nodes, key)?.to_owned(), self.volume_fields.decode(nodes, Some(value), &[])?))
            });
            // A vector has an exact length, so the volume gets no spare capacity.
            volumes.push(fields.collect::<Option<Vec<_>>>()?.into_iter().collect());
        }
        Some(volumes)
    }

    fn status(&mut self, nodes: &[Node<'_>], status: Option<usize>) -> Option<Shared<PodStatus>> {
        // Conditions have the pod's own timestamps.
        let Some(root) = status.filter(|status| get(nodes, *status, "conditions").is_some()) else {
            return self.statuses.decode(nodes, status, &[]);
        };
        let shared @ [containers, init] =
            get_all(nodes, root, ["containerStatuses", "initContainerStatuses"]);
        let status = PodStatus {
            container_statuses: self.container_statuses.decode(nodes, containers, &STATUS_FIELDS)?,
            init_container_statuses: self.container_statuses.decode(nodes, init, &STATUS_FIELDS)?,
            ..PodStatus::deserialize(Decoder::new(nodes, root).skipping(&shared)).ok()?
        };
        Some(status.into())
    }
}

/// Returns the member of `set` that equals `value`, after adding `value` if there is none.
fn intern<T: Clone + Eq + Hash>(set: &mut FxHashSet<T>, value: &T) -> T {
    if let Some(interned) = set.get(value) {
        return interned.clone();
    }
    set.insert(value.clone());
    value.clone()
}

/// Interned strings.
#[derive(Default)]
struct Strings(FxHashSet<Str>);

impl Strings {
    fn get(&mut self, text: &Str) -> Str {
        intern(&mut self.0, text)
    }

    fn labels(&mut self, labels: &Labels) -> Labels {
        labels.iter().map(|(key, value)| (self.get(key), self.get(value))).collect()
    }
}

/// Returns the names of the fields that a struct decodes.
fn field_names<T: DeserializeOwned>() -> &'static [&'static str] {
    /// A deserializer that only stores the field names that it receives, and then fails.
    struct Probe<'p>(&'p mut &'static [&'static str]);

    impl<'de> Deserializer<'de> for Probe<'_> {
        type Error = value::Error;

        fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, value::Error> {
            Err(value::Error::custom("there is no data"))
        }

        fn deserialize_struct<V: Visitor<'de>>(
            self,
            _: &'static str,
            fields: &'static [&'static str],
            visitor: V,
        ) -> Result<V::Value, value::Error> {
            *self.0 = fields;
            self.deserialize_any(visitor)
        }

        forward_to_deserialize_any! {
            bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
            newtype_struct seq tuple tuple_struct map enum identifier ignored_any
        }
    }

    let mut names: &'static [&'static str] = &[];
    drop(T::deserialize(Probe(&mut names)));
    names
}
