//! The object store: one map per kind, ordered by key.
//!
//! The scheduler uses one store as its informer cache, and the sandbox uses another as its API state. The maps
//! are copy-on-write, so a clone is O(1).

use std::collections::{BTreeMap, btree_map};
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use rustc_hash::FxHashSet;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::node_table::NodeTable;
use super::objects::{
    CSIDriver, CSINode, CSIStorageCapacity, DeviceClass, DeviceTaintRule, LimitRange, Namespace, Node,
    ObjectMeta, PersistentVolume, PersistentVolumeClaim, Pod, PodDisruptionBudget, PodGroup, PriorityClass,
    ReplicaSet, ReplicationController, ResourceClaim, ResourceClaimTemplate, ResourceQuota, ResourceSlice,
    RuntimeClass, Service, StatefulSet, StorageClass, VolumeAttachment,
};
use super::{NamespacedName, PodTable, SelectorTable, Str};

/// A type of object that an [`Object`] can hold.
pub trait TypedObject: Sized {
    /// The kind of this type.
    const KIND: Kind;

    /// Returns the inner object if it is of this type.
    fn of(object: &Object) -> Option<&Arc<Self>>;
}

impl Kind {
    /// Whether a scheduler can watch the kind. Admission and controllers resolve the others before it sees a pod.
    pub const fn is_watched(self) -> bool {
        !matches!(
            self,
            Self::PriorityClass
                | Self::RuntimeClass
                | Self::LimitRange
                | Self::ResourceQuota
                | Self::ResourceClaimTemplate
        )
    }
}

/// The objects of one kind. It dereferences to a map that clones share until one of them changes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Table<T>(Arc<BTreeMap<NamespacedName, Arc<T>>>);

impl<T> Table<T> {
    /// Returns the objects in a namespace, sorted by name.
    pub fn in_namespace<'a>(&'a self, namespace: &'a Str) -> impl Iterator<Item = &'a Arc<T>> {
        let first = NamespacedName::new(namespace.clone(), "");
        self.range(first..).take_while(move |(key, _)| key.namespace == *namespace).map(|(_, object)| object)
    }
}

impl<T> Deref for Table<T> {
    type Target = BTreeMap<NamespacedName, Arc<T>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> DerefMut for Table<T> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl<'a, T> IntoIterator for &'a Table<T> {
    type Item = (&'a NamespacedName, &'a Arc<T>);
    type IntoIter = btree_map::Iter<'a, NamespacedName, Arc<T>>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

/// The map type for a kind. Pods, nodes and budgets are numerous and change in every simulation, so they use persistent maps.
/// Services are looked up by label. Plugins iterate over the other kinds, which is faster with a `BTreeMap`.
macro_rules! table {
    (Pod) => { PodTable };
    (Node) => { NodeTable };
    (PodDisruptionBudget) => { SelectorTable<PodDisruptionBudget> };
    (Service) => { SelectorTable<Service> };
    ($kind:ident) => { Table<$kind> };
}

/// Declares the kinds of objects once: the [`Kind`] and [`Object`] enums, the store's maps and their accessors.
macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident { field: $field:ident, api_version: $version:literal, resource: $resource:literal, namespaced: $namespaced:literal }),+ $(,)?) => {
        /// A kind of object that the scheduler or admission reads.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Kind { $($(#[$doc])* $kind),+ }

        impl Kind {
            /// Every kind in load order: referenced kinds come before the kinds that refer to them.
            pub const ALL: &'static [Self] = &[$(Self::$kind),+];

            /// Returns the `kind` name used in manifests.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$kind => stringify!($kind)),+ }
            }

            /// Returns the API group and version of the kind.
            pub const fn api_version(self) -> &'static str {
                match self { $(Self::$kind => $version),+ }
            }

            /// Returns the resource name used in URLs and RBAC rules.
            pub const fn resource(self) -> &'static str {
                match self { $(Self::$kind => $resource),+ }
            }

            /// Returns whether the kind is namespaced.
            pub const fn is_namespaced(self) -> bool {
                match self { $(Self::$kind => $namespaced),+ }
            }
        }

        /// An object of any kind.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Object { $($(#[$doc])* $kind(Arc<$kind>)),+ }

        impl Object {
            /// Returns the object's kind.
            pub const fn kind(&self) -> Kind {
                match self { $(Self::$kind(_) => Kind::$kind),+ }
            }

            /// Returns the object's metadata.
            pub fn metadata(&self) -> &ObjectMeta {
                match self { $(Self::$kind(object) => &object.metadata),+ }
            }

            /// Returns the object's metadata mutably, cloning the object first if it is shared.
            pub fn metadata_mut(&mut self) -> &mut ObjectMeta {
                match self { $(Self::$kind(object) => &mut Arc::make_mut(object).metadata),+ }
            }

            /// Serializes the object's fields, without `apiVersion` and `kind`.
            ///
            /// # Errors
            /// Returns the serializer's error.
            pub fn serialize_fields<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match self { $(Self::$kind(object) => object.serialize(serializer)),+ }
            }

            /// Deserializes an object of the given kind. `kind` and `apiVersion` in the input are ignored.
            ///
            /// # Errors
            /// Returns the deserializer's error if a field is invalid.
            pub fn deserialize_kind<'de, D: Deserializer<'de>>(kind: Kind, deserializer: D) -> Result<Self, D::Error> {
                match kind { $(Kind::$kind => $kind::deserialize(deserializer).map(|object| Self::$kind(Arc::new(object)))),+ }
            }
        }

        $(impl From<Arc<$kind>> for Object {
            fn from(object: Arc<$kind>) -> Self { Self::$kind(object) }
        }

        impl From<$kind> for Object {
            fn from(object: $kind) -> Self { Self::$kind(Arc::new(object)) }
        }

        impl TypedObject for $kind {
            const KIND: Kind = Kind::$kind;

            fn of(object: &Object) -> Option<&Arc<Self>> {
                match object { Object::$kind(object) => Some(object), _ => None }
            }
        })+

        /// Objects by kind and key.
        #[derive(Clone, Debug, Default, PartialEq)]
        pub struct ObjectStore { $($(#[$doc])* pub $field: table!($kind)),+ }

        impl ObjectStore {
            /// Inserts an object and returns the one that it replaces, if any.
            pub fn insert(&mut self, object: Object) -> Option<Object> {
                let key = object.key();
                match object { $(Object::$kind(object) => self.$field.insert(key, object).map(Object::$kind)),+ }
            }

            /// Removes an object and returns it, if present.
            pub fn remove(&mut self, kind: Kind, key: &NamespacedName) -> Option<Object> {
                match kind { $(Kind::$kind => self.$field.remove(key).map(Object::$kind)),+ }
            }

            /// Returns the object with the given kind and key.
            pub fn get(&self, kind: Kind, key: &NamespacedName) -> Option<Object> {
                match kind { $(Kind::$kind => self.$field.get(key).cloned().map(Object::$kind)),+ }
            }

            /// Returns the objects of a kind, sorted by key.
            pub fn of_kind(&self, kind: Kind) -> Vec<Object> {
                match kind { $(Kind::$kind => self.$field.values().cloned().map(Object::$kind).collect()),+ }
            }

            /// Returns the number of objects of a kind.
            pub fn count(&self, kind: Kind) -> usize {
                match kind { $(Kind::$kind => self.$field.len()),+ }
            }

            /// Returns the total number of objects.
            pub fn len(&self) -> usize {
                0 $(+ self.$field.len())+
            }

            /// Returns whether the store is empty.
            pub fn is_empty(&self) -> bool {
                self.len() == 0
            }

            /// Iterates over all objects, ordered by kind and then by key.
            pub fn iter(&self) -> impl Iterator<Item = Object> + '_ {
                std::iter::empty()$(.chain(self.$field.values().cloned().map(Object::$kind)))+
            }
        }
    };
}

kinds! {
    /// Has the labels that the `namespaceSelector` of an affinity term matches.
    Namespace { field: namespaces, api_version: "v1", resource: "namespaces", namespaced: false },
    /// Sets the priority and the preemption policy of pods at admission.
    PriorityClass { field: priority_classes, api_version: "scheduling.k8s.io/v1", resource: "priorityclasses", namespaced: false },
    /// Adds overhead, a node selector and tolerations to pods at admission.
    RuntimeClass { field: runtime_classes, api_version: "node.k8s.io/v1", resource: "runtimeclasses", namespaced: false },
    /// Sets default requests and limits at admission.
    LimitRange { field: limit_ranges, api_version: "v1", resource: "limitranges", namespaced: true },
    /// Limits the total usage of a namespace at admission.
    ResourceQuota { field: resource_quotas, api_version: "v1", resource: "resourcequotas", namespaced: true },
    /// Limits evictions, and ranks the victims of preemption.
    PodDisruptionBudget { field: pod_disruption_budgets, api_version: "policy/v1", resource: "poddisruptionbudgets", namespaced: true },
    /// Selects pods for the default topology spread constraints.
    Service { field: services, api_version: "v1", resource: "services", namespaced: true },
    /// Selects its pods for the default topology spread constraints.
    ReplicationController { field: replication_controllers, api_version: "v1", resource: "replicationcontrollers", namespaced: true },
    /// Selects its pods for the default topology spread constraints.
    ReplicaSet { field: replica_sets, api_version: "apps/v1", resource: "replicasets", namespaced: true },
    /// Selects its pods for the default topology spread constraints.
    StatefulSet { field: stateful_sets, api_version: "apps/v1", resource: "statefulsets", namespaced: true },
    /// Determines how and when the volumes of claims are provisioned.
    StorageClass { field: storage_classes, api_version: "storage.k8s.io/v1", resource: "storageclasses", namespaced: false },
    /// A CSI driver of the cluster.
    CSIDriver { field: csi_drivers, api_version: "storage.k8s.io/v1", resource: "csidrivers", namespaced: false },
    /// The CSI drivers of a node.
    CSINode { field: csi_nodes, api_version: "storage.k8s.io/v1", resource: "csinodes", namespaced: false },
    /// The storage capacity of a CSI driver.
    CSIStorageCapacity { field: csi_storage_capacities, api_version: "storage.k8s.io/v1", resource: "csistoragecapacities", namespaced: true },
    /// Storage that can restrict a pod to the nodes that have access to it.
    PersistentVolume { field: persistent_volumes, api_version: "v1", resource: "persistentvolumes", namespaced: false },
    /// A request for storage that pods refer to by name.
    PersistentVolumeClaim { field: persistent_volume_claims, api_version: "v1", resource: "persistentvolumeclaims", namespaced: true },
    /// An attachment of a volume to a node.
    VolumeAttachment { field: volume_attachments, api_version: "storage.k8s.io/v1", resource: "volumeattachments", namespaced: false },
    /// Selects the devices that a device request can get.
    DeviceClass { field: device_classes, api_version: "resource.k8s.io/v1", resource: "deviceclasses", namespaced: false },
    /// A rule that taints devices.
    DeviceTaintRule { field: device_taint_rules, api_version: "resource.k8s.io/v1", resource: "devicetaintrules", namespaced: false },
    /// A part of the devices that a driver publishes.
    ResourceSlice { field: resource_slices, api_version: "resource.k8s.io/v1", resource: "resourceslices", namespaced: false },
    /// The source of the ResourceClaims that are generated for each pod.
    ResourceClaimTemplate { field: resource_claim_templates, api_version: "resource.k8s.io/v1", resource: "resourceclaimtemplates", namespaced: true },
    /// A request for devices, and its allocation.
    ResourceClaim { field: resource_claims, api_version: "resource.k8s.io/v1", resource: "resourceclaims", namespaced: true },
    /// The scheduling policy of pods that are scheduled together.
    PodGroup { field: pod_groups, api_version: "scheduling.k8s.io/v1alpha2", resource: "podgroups", namespaced: true },
    /// A machine to which pods are bound.
    Node { field: nodes, api_version: "v1", resource: "nodes", namespaced: false },
    /// The unit of scheduling, whether assigned or Pending.
    Pod { field: pods, api_version: "v1", resource: "pods", namespaced: true },
}

impl Object {
    /// Returns the namespace and name.
    pub fn key(&self) -> NamespacedName {
        self.metadata().key()
    }

    /// Like [`deserialize_kind`](Self::deserialize_kind), but not generic, so that the decoders of all kinds are
    /// compiled once and not in each crate that calls it.
    ///
    /// # Errors
    /// Returns an error if a field is invalid.
    pub fn from_json(kind: Kind, fields: &Value) -> serde_json::Result<Self> {
        Self::deserialize_kind(kind, fields)
    }

    /// Like [`serialize_fields`](Self::serialize_fields), but not generic, so that it is compiled once.
    ///
    /// # Errors
    /// Returns an error if a field has no JSON form.
    pub fn to_json(&self) -> serde_json::Result<Value> {
        self.serialize_fields(serde_json::value::Serializer)
    }
}

impl ObjectStore {
    /// Iterates over the pods of a namespace, sorted by name.
    pub fn pods_in<'a>(&'a self, namespace: &'a Str) -> impl Iterator<Item = &'a Arc<Pod>> {
        self.pods.in_namespace(namespace)
    }

    /// Returns the pods that are assigned to a node which is not in the store, sorted by key.
    pub fn pods_on_missing_nodes(&self) -> Vec<&Arc<Pod>> {
        let known: FxHashSet<&Str> = self.nodes.keys().map(|key| &key.name).collect();
        let missing = self.pods.node_names().filter(|name| !known.contains(name));
        let mut pods: Vec<&Arc<Pod>> = missing.flat_map(|name| self.pods.on_node(name)).collect();
        pods.sort_unstable_by_key(|&pod| (&pod.metadata.namespace, &pod.metadata.name));
        pods
    }

    /// Returns the node with the given name.
    pub fn node(&self, name: &Str) -> Option<&Arc<Node>> {
        self.nodes.named(name)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
