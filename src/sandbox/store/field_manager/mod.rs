//! Field ownership and [Server-Side Apply](https://kubernetes.io/docs/reference/using-api/server-side-apply/).
//!
//! Ownership is stored only in `metadata.managedFields`, so it is cloned and rewound with its object. Only client
//! writes are tracked: what the console and the simulated controllers write has no owner.

mod field_set;
mod managed_fields;
mod merge;
mod schema;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use schedscope_api::{NamespacedName, Time};

use super::requests::StatusError;
use super::resources::ResourceId;
use super::unstructured::fields::{SERVER_METADATA, set_managed_fields};
use super::unstructured::{UpdateScope, apply_defaults, key_of};
use field_set::{DuplicateKey, FieldSet};
use managed_fields::{ManagedFields, Operation, Owner, Ownership};
use schema::Schema;

/// JSON pointer to the annotation in which client-side `kubectl apply` stores its configuration.
const LAST_APPLIED: &str = "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration";

/// The client to which the fields of a write are attributed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FieldManager {
    /// The `fieldManager` parameter, or the name in the `User-Agent`.
    pub name: String,
    /// The subresource of the request, or an empty string.
    pub subresource: String,
}

pub(super) struct ManagedWrite<'a> {
    pub(super) resource: ResourceId,
    pub(super) manager: &'a FieldManager,
    pub(super) scope: UpdateScope,
    /// The stored object, or `None` if the write creates it.
    pub(super) live: Option<&'a Value>,
    pub(super) now: Time,
}

impl ManagedWrite<'_> {
    /// Completes the object of a create, update or patch: the manager takes over the fields that it changes.
    pub(super) fn update(&self, mut new: Value) -> Value {
        let live = || self.live.and_then(ManagedFields::read);
        let managed = match self.manager.subresource.as_str() {
            "" if ManagedFields::is_reset_by(&new) => None,
            "" => ManagedFields::read(&new).or_else(live),
            _ => live(),
        };

        // An existing object without entries is not tracked until its first apply.
        let is_tracked = managed.is_some() || self.live.is_none();
        let mut managed = managed.unwrap_or_default();
        if is_tracked {
            let old = self.live.map_or_else(empty_object, |live| self.defaulted(live));
            let new = self.defaulted(&new);
            let changed = self.changed(&old, &new);
            managed.release(&changed);
            managed.release(&self.removed(&old, &new));
            if !changed.is_empty() {
                let ownership = managed.entry(self.owner(Operation::Update));
                ownership.fields.add(&changed);
                ownership.time = self.timestamp();
            }
        }

        managed.write(&mut new);
        new
    }

    /// Returns the object that results from applying `config`.
    pub(super) fn apply(&self, config: &Value, is_forced: bool) -> Result<Value, StatusError> {
        if !config["metadata"]["managedFields"].is_null() {
            return Err(StatusError::bad_request("metadata.managedFields must be nil"));
        }
        let specified =
            FieldSet::specified(config, self.schema()).map_err(|error| self.invalid(config, &error))?;
        let fields = self.tracked(specified);
        let owner = self.owner(Operation::Apply);
        let mut managed = self.owners_before_apply();
        let previous = managed.take(&owner);

        let mut owned = fields.clone();
        managed.fields().for_each(|(_, fields)| owned.add(fields));
        let live = self.live.unwrap_or(&Value::Null);
        let mut new = merge::merged(live, config, self.schema());
        merge::prune(&mut new, &previous.fields, &owned, self.schema());

        let mut changed = self.changed(live, &new);
        let removed = self.removed(live, &new);
        // Specifying `null` or an empty list changes a field, whereas omitting it does not.
        changed.add(&removed.intersection(&fields));
        if !is_forced {
            self.check_conflicts(&managed, live, &changed)?;
        }
        managed.release(&changed);
        managed.release(&removed);
        let time = if new == *live { previous.time } else { self.timestamp() };
        *managed.entry(owner) = Ownership { fields, time };
        managed.write(&mut new);
        if self.is_kubectl() {
            update_last_applied(&mut new, config);
        }
        Ok(new)
    }

    /// Returns the entries of the live object. If it has none, one entry owns all of its fields.
    fn owners_before_apply(&self) -> ManagedFields {
        let Some(live) = self.live else { return ManagedFields::default() };
        ManagedFields::read(live).unwrap_or_else(|| {
            let mut managed = ManagedFields::default();
            let owner = Owner { manager: "before-first-apply".to_owned(), ..self.owner(Operation::Update) };
            let fields = self.changed(&empty_object(), live);
            *managed.entry(owner) = Ownership { fields, time: self.timestamp() };
            managed
        })
    }

    fn check_conflicts(
        &self,
        others: &ManagedFields,
        live: &Value,
        changed: &FieldSet,
    ) -> Result<(), StatusError> {
        // An entry can still list a field that the sandbox has removed.
        let mut overwritten = changed.intersection(&FieldSet::present(live, self.schema()));
        if self.is_kubectl() {
            overwritten.subtract(&self.unchanged_since_client_side_apply(live).unwrap_or_default());
        }

        let mut conflicts = BTreeMap::new();
        for (owner, fields) in others.fields() {
            let mut owner = owner.clone();
            if self.manager.subresource == "scale" {
                owner.api_version = "autoscaling/v1".to_owned();
            }
            conflicts.insert(owner, fields.intersection(&overwritten));
        }
        conflicts.retain(|_, fields| !fields.is_empty());
        if conflicts.is_empty() { Ok(()) } else { Err(conflict_error(&conflicts)) }
    }

    /// Returns the fields that kubectl may take over when it moves from client-side to server-side apply.
    fn unchanged_since_client_side_apply(&self, live: &Value) -> Option<FieldSet> {
        let last_applied: Value = serde_json::from_str(live.pointer(LAST_APPLIED)?.as_str()?).ok()?;
        let mut fields = FieldSet::specified(&last_applied, self.schema()).ok()?;
        fields.subtract(&self.changed(live, &last_applied));
        Some(fields)
    }

    fn is_kubectl(&self) -> bool {
        self.manager.name == "kubectl" && self.manager.subresource.is_empty()
    }

    fn changed(&self, old: &Value, new: &Value) -> FieldSet {
        self.tracked(FieldSet::changed(Some(old), new, self.schema()))
    }

    fn removed(&self, old: &Value, new: &Value) -> FieldSet {
        let mut removed = FieldSet::present(old, self.schema());
        removed.subtract(&FieldSet::present(new, self.schema()));
        self.tracked(removed)
    }

    /// Drops the object's identity, the metadata that the server sets, and what the write cannot change.
    fn tracked(&self, mut fields: FieldSet) -> FieldSet {
        let is_in_scope = |field: &str| match self.scope {
            UpdateScope::Status => field == "status",
            UpdateScope::Main => field != "status" || !self.resource.get().has_status,
            UpdateScope::Whole => true,
        };
        fields.retain(
            |field| !matches!(field, "apiVersion" | "kind") && is_in_scope(field),
            |field| {
                !matches!(field, "name" | "namespace" | "managedFields") && !SERVER_METADATA.contains(&field)
            },
        );
        fields
    }

    fn defaulted(&self, object: &Value) -> Value {
        let mut object = object.clone();
        apply_defaults(self.resource.get(), &mut object);
        object
    }

    fn schema(&self) -> Schema {
        Schema::of(self.resource)
    }

    fn owner(&self, operation: Operation) -> Owner {
        let FieldManager { name: manager, subresource } = self.manager.clone();
        Owner { manager, operation, api_version: self.resource.get().api_version(), subresource }
    }

    /// Returns the time for an entry. kube-apiserver sets none for the `scale` subresource.
    fn timestamp(&self) -> Option<String> {
        (self.manager.subresource != "scale").then(|| self.now.truncate_to_second().to_rfc3339())
    }

    fn invalid(&self, config: &Value, error: &DuplicateKey) -> StatusError {
        let NamespacedName { namespace, name } = key_of(config);
        let resource = self.resource.get();
        let kind = format!("{}/{}, Kind={}", resource.group, resource.version, resource.kind);
        let message = format!("failed to create typed patch object ({namespace}/{name}; {kind}): {error}");
        StatusError::new(500, "", message)
    }
}

/// Whether two objects are equal apart from the times in `managedFields`. A repeated apply then needs no write.
pub(super) fn is_equal_except_times(a: &Value, b: &Value) -> bool {
    if a["metadata"]["managedFields"] == b["metadata"]["managedFields"] {
        return a == b;
    }
    let split = |object: &Value| {
        let mut rest = object.clone();
        set_managed_fields(&mut rest, None);
        (rest, ManagedFields::read(object).unwrap_or_default())
    };
    let (a, a_owners) = split(a);
    let (b, b_owners) = split(b);
    a == b && a_owners.fields().eq(b_owners.fields())
}

/// Returns the parts that every object has, which its creator therefore does not own.
fn empty_object() -> Value {
    json!({"metadata": {}, "spec": {}, "status": {}})
}

/// Keeps the annotation of client-side apply current, if the object has it, so that kubectl can return to that mode.
fn update_last_applied(object: &mut Value, config: &Value) {
    let Some(annotation) = object.pointer_mut(LAST_APPLIED) else { return };
    let mut config = config.clone();
    if let Some(annotations) = config.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut) {
        annotations.shift_remove("kubectl.kubernetes.io/last-applied-configuration");
    }
    config.sort_all_objects();
    *annotation = format!("{config}\n").into();
}

fn conflict_error(conflicts: &BTreeMap<Owner, FieldSet>) -> StatusError {
    let count: usize = conflicts.values().map(FieldSet::len).sum();

    let mut sections = Vec::new();
    let mut causes = Vec::new();
    for (owner, fields) in conflicts {
        let paths = fields.paths();
        let message = format!("conflict with {owner}");
        sections.push(match count {
            1 => format!("{message}: {}", paths.concat()),
            _ => format!("conflicts with {owner}:\n- {}", paths.join("\n- ")),
        });
        let cause = |path| json!({"reason": "FieldManagerConflict", "message": message, "field": path});
        causes.extend(paths.iter().map(cause));
    }

    let noun = if count == 1 { "conflict" } else { "conflicts" };
    let message = format!("Apply failed with {count} {noun}: {}", sections.join("\n"));
    StatusError { causes, ..StatusError::new(409, "Conflict", message) }
}
