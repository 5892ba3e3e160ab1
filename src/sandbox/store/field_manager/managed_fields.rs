//! The entries of `metadata.managedFields`.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::{Value, json};

use super::field_set::FieldSet;
use crate::store::unstructured::fields::{set_field, set_managed_fields, string_at};

/// Maximum number of Update entries, as in kube-apiserver. The oldest are merged into one.
const MAX_UPDATE_ENTRIES: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Operation {
    Apply,
    Update,
}

/// The identity of an entry.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Owner {
    pub(super) manager: String,
    pub(super) operation: Operation,
    pub(super) api_version: String,
    pub(super) subresource: String,
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.manager)?;
        if !self.subresource.is_empty() {
            write!(f, " with subresource {:?}", self.subresource)?;
        }
        if self.operation == Operation::Update {
            write!(f, " using {}", self.api_version)?;
        }
        Ok(())
    }
}

/// The fields of an owner.
#[derive(Clone, Debug, Default)]
pub(super) struct Ownership {
    pub(super) fields: FieldSet,
    /// When the owner last changed the object, in RFC 3339.
    pub(super) time: Option<String>,
}

/// The owners of an object's fields.
#[derive(Clone, Debug, Default)]
pub(super) struct ManagedFields(BTreeMap<Owner, Ownership>);

impl ManagedFields {
    /// Reads an object's entries. Returns `None` if it has none, or if one is malformed.
    pub(super) fn read(object: &Value) -> Option<Self> {
        let entries = object["metadata"]["managedFields"].as_array().filter(|entries| !entries.is_empty())?;
        entries.iter().map(decode_entry).collect::<Option<_>>().map(Self)
    }

    /// Whether a client's object clears the entries.
    pub(super) fn is_reset_by(object: &Value) -> bool {
        [json!([]), json!([{}])].contains(&object["metadata"]["managedFields"])
    }

    /// Replaces an object's entries.
    pub(super) fn write(mut self, object: &mut Value) {
        self.0.retain(|_, ownership| !ownership.fields.is_empty());
        self.merge_oldest_updates();
        let entries: Vec<Value> = self.sorted().into_iter().map(encode_entry).collect();
        set_managed_fields(object, (!entries.is_empty()).then(|| entries.into()));
    }

    pub(super) fn entry(&mut self, owner: Owner) -> &mut Ownership {
        self.0.entry(owner).or_default()
    }

    pub(super) fn take(&mut self, owner: &Owner) -> Ownership {
        self.0.remove(owner).unwrap_or_default()
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = (&Owner, &FieldSet)> {
        self.0.iter().map(|(owner, ownership)| (owner, &ownership.fields))
    }

    pub(super) fn release(&mut self, fields: &FieldSet) {
        self.0.values_mut().for_each(|ownership| ownership.fields.subtract(fields));
    }

    fn sorted(&self) -> Vec<(&Owner, &Ownership)> {
        let mut entries: Vec<_> = self.0.iter().collect();
        entries.sort_by_key(|(owner, ownership)| (owner.operation, &ownership.time));
        entries
    }

    fn merge_oldest_updates(&mut self) {
        let owners = self.sorted().into_iter().map(|(owner, _)| owner);
        let updates: Vec<Owner> = owners.filter(|it| it.operation == Operation::Update).cloned().collect();
        if updates.len() <= MAX_UPDATE_ENTRIES {
            return;
        }
        let Some(oldest) = updates.first() else { return };

        let ancient =
            Owner { manager: "ancient-changes".to_owned(), subresource: String::new(), ..oldest.clone() };
        let others: Vec<&Owner> = updates.iter().filter(|owner| **owner != ancient).collect();
        for owner in others.iter().take(others.len() + 1 - MAX_UPDATE_ENTRIES) {
            let Ownership { fields, time } = self.take(owner);
            let merged = self.entry(ancient.clone());
            merged.fields.add(&fields);
            merged.time = time;
        }
    }
}

fn decode_entry(entry: &Value) -> Option<(Owner, Ownership)> {
    let text = |pointer| string_at(entry, pointer).to_owned();
    let operation = match string_at(entry, "/operation") {
        "Apply" => Operation::Apply,
        "Update" => Operation::Update,
        _ => return None,
    };
    let api_version = Some(text("/apiVersion")).filter(|version| !version.is_empty())?;
    let fields = entry.get("fieldsV1").map_or_else(|| Some(FieldSet::default()), FieldSet::decode)?;
    let owner =
        Owner { manager: text("/manager"), operation, api_version, subresource: text("/subresource") };
    let time = entry["time"].as_str().map(str::to_owned);
    (entry["fieldsType"] == "FieldsV1").then_some((owner, Ownership { fields, time }))
}

fn encode_entry((owner, ownership): (&Owner, &Ownership)) -> Value {
    let operation = match owner.operation {
        Operation::Apply => "Apply",
        Operation::Update => "Update",
    };
    let mut entry =
        json!({"manager": owner.manager, "operation": operation, "apiVersion": owner.api_version});
    set_field(&mut entry, "time", ownership.time.as_deref().map(Value::from));
    entry["fieldsType"] = "FieldsV1".into();
    entry["fieldsV1"] = ownership.fields.encode();
    if !owner.subresource.is_empty() {
        entry["subresource"] = owner.subresource.as_str().into();
    }
    entry
}
