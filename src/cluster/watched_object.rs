//! An object of any kind as a watch delivers it, decoded in one pass.
//!
//! kube's `DynamicObject` buffers an object before it builds the JSON value, and decodes `managedFields`, which is often
//! half of the text.

use std::fmt;

use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

use schedscope_api::NamespacedName;

#[derive(Clone, Debug)]
pub(crate) struct WatchedObject {
    pub fields: Map<String, Value>,
}

impl WatchedObject {
    pub fn key(&self) -> NamespacedName {
        NamespacedName::new(self.metadata("namespace"), self.metadata("name"))
    }

    pub fn version(&self) -> &str {
        self.metadata("resourceVersion")
    }

    pub fn metadata(&self, field: &str) -> &str {
        self.fields.get("metadata").and_then(|metadata| metadata[field].as_str()).unwrap_or_default()
    }
}

impl<'de> Deserialize<'de> for WatchedObject {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self { fields: Section::Object.deserialize(deserializer)? })
    }
}

#[derive(Clone, Copy)]
enum Section {
    Object,
    Metadata,
}

impl<'de> DeserializeSeed<'de> for Section {
    type Value = Map<String, Value>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Section {
    type Value = Map<String, Value>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Self::Value, A::Error> {
        let mut fields = Map::new();
        while let Some(name) = access.next_key::<String>()? {
            let value = match (self, name.as_str()) {
                (Self::Object, "metadata") => Value::Object(access.next_value_seed(Self::Metadata)?),
                (Self::Metadata, "managedFields") => {
                    access.next_value::<IgnoredAny>()?;
                    continue;
                }
                _ => access.next_value()?,
            };
            fields.insert(name, value);
        }
        Ok(fields)
    }
}
