//! The volumes of a pod.

use std::sync::Arc;

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An unstructured pod volume: its name and its source.
///
/// The fields are shared one by one, because almost every pod has a service account token volume with a random
/// name and the same large source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Volume(IndexMap<String, Arc<Value>>);

impl Volume {
    /// Returns the value of a field.
    pub fn get(&self, field: &str) -> Option<&Value> {
        self.0.get(field).map(Arc::as_ref)
    }

    /// Returns the value of a field mutably, copying it first if it is shared.
    pub fn get_mut(&mut self, field: &str) -> Option<&mut Value> {
        self.0.get_mut(field).map(Arc::make_mut)
    }

    /// Returns whether the volume has a field, even if its value is `null`.
    pub fn contains_key(&self, field: &str) -> bool {
        self.0.contains_key(field)
    }

    /// Iterates over the fields in the order of the manifest.
    pub fn iter(&self) -> impl Iterator<Item = (&String, &Value)> + Clone {
        self.0.iter().map(|(field, value)| (field, value.as_ref()))
    }
}

impl<V: Into<Arc<Value>>> FromIterator<(String, V)> for Volume {
    fn from_iter<I: IntoIterator<Item = (String, V)>>(fields: I) -> Self {
        Self(fields.into_iter().map(|(field, value)| (field, value.into())).collect())
    }
}
