//! Metadata and label selectors.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};

use super::nullable;
use crate::url::mask_urls;
use crate::{NamespacedName, Shared, Str, Time, Uid};

/// Labels or annotations, sorted by key.
pub type Labels = Shared<BTreeMap<Str, Str>>;

api_types! {
    /// The fields of `metadata` that the scheduler reads.
    pub struct ObjectMeta {
        pub name: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub namespace: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub uid: Uid,
        #[serde(skip_serializing_if = "String::is_empty")]
        pub resource_version: String,
        #[serde(skip_serializing_if = "is_zero")]
        pub generation: i64,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub labels: Labels,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub annotations: Labels,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub creation_timestamp: Option<Time>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub deletion_timestamp: Option<Time>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub owner_references: Shared<Vec<OwnerReference>>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub finalizers: Shared<Vec<Str>>,
    }
}

impl ObjectMeta {
    /// Returns the namespace and name.
    pub fn key(&self) -> NamespacedName {
        NamespacedName { namespace: self.namespace.clone(), name: self.name.clone() }
    }

    /// Returns the controlling owner reference, if any (`metav1.GetControllerOf`).
    pub fn controller(&self) -> Option<&OwnerReference> {
        self.owner_references.iter().find(|owner| owner.controller)
    }

    /// Returns whether the object has a field that only an API server sets: a UID, a resourceVersion or a creation time.
    pub fn is_stored(&self) -> bool {
        !self.uid.is_empty() || !self.resource_version.is_empty() || self.creation_timestamp.is_some()
    }
}

api_types! {
    /// An entry of `metadata.ownerReferences`. The owner is in the same namespace or is cluster-scoped.
    pub struct OwnerReference {
        pub api_version: String,
        pub kind: String,
        pub name: String,
        pub uid: String,
        pub controller: bool,
    }

    /// A `metav1.LabelSelector`: all of `match_labels` and all of `match_expressions` must hold; empty matches all.
    pub struct LabelSelector {
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub match_labels: Labels,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub match_expressions: Vec<LabelSelectorRequirement>,
    }
}

/// One expression of a [`LabelSelector`]; `operator` is `In`, `NotIn`, `Exists` or `DoesNotExist`.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LabelSelectorRequirement {
    pub key: String,
    pub operator: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
}

/// A status condition of an object; the scheduler compares type and status.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    #[serde(rename = "type", default, deserialize_with = "nullable")]
    pub type_: String,
    #[serde(default, deserialize_with = "nullable")]
    pub status: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The message. Credentials and paths in its URLs are masked during decoding.
    #[serde(default, deserialize_with = "masked", skip_serializing_if = "String::is_empty")]
    pub message: String,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub last_transition_time: Option<Time>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "is_zero")]
    pub observed_generation: i64,
}

impl Condition {
    /// Returns whether the status, the reason and the message are those of `other`, also if only one of the two has
    /// been decoded.
    pub fn has_same_state(&self, other: &Self) -> bool {
        self.status == other.status
            && self.reason == other.reason
            && (self.message == other.message || mask_urls(&self.message) == mask_urls(&other.message))
    }
}

fn masked<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let message: String = nullable(deserializer)?;
    Ok(mask_urls(&message).into_owned())
}

pub(crate) fn is_zero<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

pub(crate) fn str_is_empty(text: &Str) -> bool {
    text.is_empty()
}
