//! Decodes pods, ReplicaSets and nodes so that they share their equal parts.
//!
//! The pods of one template differ in little more than their names. A field whose source was decoded before gets
//! the earlier result, which saves both the time to decode it and its memory. The source is compared instead of
//! the result, because equal quantities can have different formats.

use std::hash::Hash;
use std::sync::{Arc, LazyLock};

use rustc_hash::{FxHashMap, FxHashSet};
use serde::de::{DeserializeOwned, Error as _, Visitor, value};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};

use super::decode::{DecodeError, Decoder};
use super::tree::{Node, Value, entries, get, get_all, get_path, items, text};
use crate::objects::{
    Affinity, Container, ContainerStatus, LabelSelector, Labels, ObjectMeta, OwnerReference, Pod, PodStatus,
    ResourceList, SecurityContext, Toleration, TopologySpreadConstraint, Volume,
};
use crate::workloads::PodTemplate;
use crate::{Kind, Object, Shared, Str};

/// The total size of the keys at which a [`Memo`] is emptied, in bytes. The pods of a template are adjacent in a
/// dump, so little sharing is lost.
const MAX_KEY_BYTES: usize = 1 << 20;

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
    security_contexts: Memo<Shared<SecurityContext>>,
    volume_fields: Memo<Arc<serde_json::Value>>,
    statuses: Memo<Shared<PodStatus>>,
    container_statuses: Memo<Shared<Vec<ContainerStatus>>>,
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

    /// Makes a template that was decoded from the value at `root` share its fields with its pods.
    pub(super) fn share_template(&mut self, nodes: &[Node<'_>], root: usize, template: &mut PodTemplate) {
        if let Some(Pod { metadata, spec, .. }) =
            self.pod(nodes, root).filter(|pod| pod.spec == template.spec)
            && metadata == template.metadata
        {
            *template = PodTemplate { metadata, spec };
        }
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
        spec.containers = self.containers.decode(nodes, containers, &CONTAINER_FIELDS)?;
        spec.init_containers = self.containers.decode(nodes, init, &CONTAINER_FIELDS)?;
        spec.preemption_policy = self.preemption_policies.decode(nodes, policy, &[])?;
        spec.security_context = self.security_contexts.decode(nodes, security, &[])?;

        if let Some(volumes) = volumes {
            spec.volumes = self.volumes(nodes, volumes)?.into();
        }
        pod.status = self.status(nodes, status)?;
        Some(pod)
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

/// Decoded values of one type, by an encoding of their source.
#[derive(Default)]
struct Memo<T> {
    values: FxHashMap<Box<[u8]>, T>,
    key_bytes: usize,
    /// The buffer for the current key.
    key: Vec<u8>,
}

impl<T: Clone + Default + DeserializeOwned> Memo<T> {
    /// Returns the value at `index`, the default if there is none, or `None` if it is invalid. Unless
    /// `item_fields` is empty, the value is a list, and only these fields of its items affect the result.
    fn decode(&mut self, nodes: &[Node<'_>], index: Option<usize>, item_fields: &[&str]) -> Option<T> {
        self.decode_with(nodes, index, item_fields, |value| value)
    }

    /// Like [`Self::decode`], but a new value passes through `finish`.
    fn decode_with(
        &mut self,
        nodes: &[Node<'_>],
        index: Option<usize>,
        item_fields: &[&str],
        finish: impl FnOnce(T) -> T,
    ) -> Option<T> {
        let Some(index) = index else { return Some(T::default()) };

        self.key.clear();
        encode(nodes, index, item_fields, &mut self.key);
        if let Some(value) = self.values.get(self.key.as_slice()) {
            return Some(value.clone());
        }

        let value = finish(T::deserialize(Decoder::new(nodes, index)).ok()?);
        self.key_bytes += self.key.len();
        if self.key_bytes > MAX_KEY_BYTES {
            self.values.clear();
            self.key_bytes = self.key.len();
        }
        self.values.insert(self.key.as_slice().into(), value.clone());
        Some(value)
    }
}

/// The marks that structure an encoded value. None of these bytes occurs in UTF-8.
const PLAIN: u8 = 0xf8;
const TEXT: u8 = 0xf9;
const MAP: u8 = 0xfa;
const LIST: u8 = 0xfb;
const END: u8 = 0xfc;

/// Appends an unambiguous encoding of the value at `index`. Unless `fields` is empty, the outermost mappings are
/// reduced to these fields.
fn encode(nodes: &[Node<'_>], index: usize, fields: &[&str], into: &mut Vec<u8>) {
    let Some(node) = nodes.get(index) else { return };
    match &node.value {
        Value::Plain(text) => {
            into.push(PLAIN);
            into.extend_from_slice(text.as_bytes());
        }
        Value::Text(text) => {
            into.push(TEXT);
            into.extend_from_slice(text.as_bytes());
        }
        Value::Seq => {
            into.push(LIST);
            items(nodes, index).for_each(|item| encode(nodes, item, fields, into));
            into.push(END);
        }
        Value::Map => {
            into.push(MAP);
            for (key, value) in entries(nodes, index) {
                if fields.is_empty() || text(nodes, key).is_none_or(|name| fields.contains(&name)) {
                    encode(nodes, key, &[], into);
                    encode(nodes, value, &[], into);
                }
            }
            into.push(END);
        }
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
