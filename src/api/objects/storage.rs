//! Storage types: persistent volumes, claims, classes, CSI drivers, capacities and attachments.
//!
//! Volume sources other than CSI are kept in unstructured form, because in-tree sources are only read for
//! translation to CSI.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::meta::{LabelSelector, ObjectMeta, nullable_str, str_is_empty};
use super::nullable;
use super::pod::{NodeSelector, ResourceList, ResourceRequirements};
use crate::{NamespacedName, Quantity, Str, Uid};

/// The legacy annotation for the storage class of a volume or claim. It takes precedence over
/// `storageClassName`.
pub const BETA_STORAGE_CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";
/// The `CSINode` annotation with the comma-separated in-tree plugins that are migrated to CSI on that node.
pub const MIGRATED_PLUGINS_ANNOTATION: &str = "storage.alpha.kubernetes.io/migrated-plugins";

/// A persistent volume.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct PersistentVolume {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: PersistentVolumeSpec,
    #[serde(default, deserialize_with = "nullable")]
    pub status: PersistentVolumeStatus,
}

impl PersistentVolume {
    /// Returns `metadata.name`.
    pub fn name(&self) -> &Str {
        &self.metadata.name
    }

    /// Returns the storage class name, or an empty string if there is none (`GetPersistentVolumeClass`).
    pub fn class(&self) -> &Str {
        self.metadata.annotations.get(BETA_STORAGE_CLASS_ANNOTATION).unwrap_or(&self.spec.storage_class_name)
    }

    /// Returns the storage capacity, if set.
    pub fn size(&self) -> Option<Quantity> {
        self.spec.capacity.get("storage").copied()
    }
}

/// `spec` of a persistent volume.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PersistentVolumeSpec {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "ResourceList::is_empty")]
    pub capacity: ResourceList,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub access_modes: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim_ref: Option<ObjectReference>,
    #[serde(default, deserialize_with = "nullable_str", skip_serializing_if = "str_is_empty")]
    pub storage_class_name: Str,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_mode: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_affinity: Option<VolumeNodeAffinity>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_attributes_class_name: Option<String>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub persistent_volume_reclaim_policy: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub csi: Option<CSIPersistentVolumeSource>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gce_persistent_disk: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aws_elastic_block_store: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cinder: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub azure_disk: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub azure_file: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vsphere_volume: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub portworx_volume: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_path: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nfs: Option<Value>,
}

/// A reference to another object, such as a volume's `claimRef`.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectReference {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub kind: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub api_version: String,
    #[serde(default, deserialize_with = "nullable_str", skip_serializing_if = "str_is_empty")]
    pub namespace: Str,
    #[serde(default, deserialize_with = "nullable_str", skip_serializing_if = "str_is_empty")]
    pub name: Str,
    #[serde(default, deserialize_with = "nullable_str", skip_serializing_if = "str_is_empty")]
    pub uid: Uid,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub resource_version: String,
}

impl ObjectReference {
    /// Returns the namespace and name of the referenced object.
    pub fn key(&self) -> NamespacedName {
        NamespacedName { namespace: self.namespace.clone(), name: self.name.clone() }
    }
}

/// The nodes from which a volume is accessible.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct VolumeNodeAffinity {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub required: Option<NodeSelector>,
}

/// The source of a volume that is managed by a CSI driver.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CSIPersistentVolumeSource {
    #[serde(default, deserialize_with = "nullable_str")]
    pub driver: Str,
    #[serde(default, deserialize_with = "nullable_str")]
    pub volume_handle: Str,
}

/// `status` of a persistent volume.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PersistentVolumeStatus {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub phase: String,
}

/// A persistent volume claim.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct PersistentVolumeClaim {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: PersistentVolumeClaimSpec,
    #[serde(default, deserialize_with = "nullable")]
    pub status: PersistentVolumeClaimStatus,
}

impl PersistentVolumeClaim {
    /// Returns the namespace and name.
    pub fn key(&self) -> NamespacedName {
        self.metadata.key()
    }

    /// Returns the storage class name, or an empty string if there is none (`GetPersistentVolumeClaimClass`).
    pub fn class(&self) -> &str {
        let by_annotation = self.metadata.annotations.get(BETA_STORAGE_CLASS_ANNOTATION);
        by_annotation.or(self.spec.storage_class_name.as_ref()).map_or("", AsRef::as_ref)
    }

    /// Returns the storage request, if set.
    pub fn request(&self) -> Option<Quantity> {
        self.spec.resources.requests.get("storage").copied()
    }
}

/// `spec` of a claim.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PersistentVolumeClaimSpec {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub access_modes: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<LabelSelector>,
    #[serde(default, deserialize_with = "nullable")]
    pub resources: ResourceRequirements,
    #[serde(default, deserialize_with = "nullable_str", skip_serializing_if = "str_is_empty")]
    pub volume_name: Str,
    /// An empty string requests a volume without a class; `None` selects the default class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage_class_name: Option<Str>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_mode: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_attributes_class_name: Option<String>,
}

/// `status` of a claim.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PersistentVolumeClaimStatus {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub phase: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub access_modes: Vec<String>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "ResourceList::is_empty")]
    pub capacity: ResourceList,
}

/// A storage class.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StorageClass {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable_str")]
    pub provisioner: Str,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reclaim_policy: Option<String>,
    /// `Immediate` or `WaitForFirstConsumer`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_binding_mode: Option<String>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub allowed_topologies: Vec<TopologySelectorTerm>,
}

/// A topology in which volumes can be provisioned. Its expressions are ANDed; an empty term matches nothing.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopologySelectorTerm {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub match_label_expressions: Vec<TopologySelectorLabelRequirement>,
}

/// A requirement that a node label has one of the listed values.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TopologySelectorLabelRequirement {
    #[serde(default, deserialize_with = "nullable")]
    pub key: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
}

/// `spec` of a `CSINode`.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct CSINodeSpec {
    /// The CSI drivers installed on the node.
    #[serde(default, deserialize_with = "nullable")]
    pub drivers: Vec<CSINodeDriver>,
}

/// The CSI drivers installed on a node. The object has the same name as the node.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct CSINode {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: CSINodeSpec,
}

/// A CSI driver on a node.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CSINodeDriver {
    #[serde(default, deserialize_with = "nullable_str")]
    pub name: Str,
    #[serde(
        rename = "nodeID",
        default,
        deserialize_with = "nullable",
        skip_serializing_if = "String::is_empty"
    )]
    pub node_id: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub topology_keys: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allocatable: Option<VolumeNodeResources>,
}

/// The limit on a driver's volumes on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct VolumeNodeResources {
    /// Maximum number of volumes, or `None` for no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<i32>,
}

/// A CSI driver of the cluster. The object has the same name as the driver.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct CSIDriver {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: CSIDriverSpec,
}

/// `spec` of a CSI driver.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CSIDriverSpec {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attach_required: Option<bool>,
    /// Whether the scheduler checks storage capacity before a volume is provisioned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage_capacity: Option<bool>,
    /// Whether nodes without the driver are rejected (KEP-5030).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prevent_pod_scheduling_if_missing: Option<bool>,
}

/// The capacity that a driver has available for a storage class in one topology segment.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CSIStorageCapacity {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    /// The nodes that can access the storage. `None` matches no node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_topology: Option<LabelSelector>,
    #[serde(default, deserialize_with = "nullable_str")]
    pub storage_class_name: Str,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capacity: Option<Quantity>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maximum_volume_size: Option<Quantity>,
}

/// A volume that is attached, or is to be attached, to a node.
#[derive(Clone, Debug, PartialEq, Default, Serialize, Deserialize)]
pub struct VolumeAttachment {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    pub spec: VolumeAttachmentSpec,
    #[serde(default, deserialize_with = "nullable")]
    pub status: VolumeAttachmentStatus,
}

/// `spec` of an attachment.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeAttachmentSpec {
    #[serde(default, deserialize_with = "nullable_str")]
    pub attacher: Str,
    #[serde(default, deserialize_with = "nullable_str")]
    pub node_name: Str,
    #[serde(default, deserialize_with = "nullable")]
    pub source: VolumeAttachmentSource,
}

/// The volume to attach.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeAttachmentSource {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub persistent_volume_name: Option<Str>,
}

/// `status` of an attachment.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct VolumeAttachmentStatus {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "std::ops::Not::not")]
    pub attached: bool,
}
