//! What one edit or request has changed in the objects and in the scheduler's configuration, field by field.
//!
//! A diff is shown and exported, so it has the values only of fields that cannot hold a secret.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::Value;

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Uid};
use schedscope_recording::without_connection_settings;

use super::editable::{editable_node, editable_pod, editable_workload, object_document, workload_document};
use super::fields::{FieldChange, changed_fields};
use crate::controllers::manager::workloads::deployments::REVISION;
use crate::controllers::manager::workloads::store::WorkloadStore;
use crate::sandbox::Sandbox;
use crate::workloads::Workloads;

/// Maximum number of objects whose fields are compared. The others are only counted.
const MAX_OBJECTS: usize = 50;
/// The kind under which the scheduler's configuration is listed.
const CONFIGURATION: &str = "KubeSchedulerConfiguration";

/// The parts of a sandbox whose changes no watch event reports.
#[derive(Debug)]
pub struct Before {
    workloads: WorkloadStore,
    configuration: Value,
}

impl Before {
    /// Copies them, just before an operation.
    pub fn of(sandbox: &Sandbox) -> Self {
        Self { workloads: sandbox.controllers.workloads().clone(), configuration: configuration(sandbox) }
    }
}

fn configuration(sandbox: &Sandbox) -> Value {
    without_connection_settings(sandbox.scheduler().configuration().to_document())
}

/// The changes of one or more operations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diff {
    /// The objects that were changed directly. Workloads come first.
    pub objects: Vec<ObjectDiff>,
    /// The number of further ones.
    pub n_more: usize,
    /// The number of pods that controllers have created in response.
    pub n_pods_created: usize,
    /// The number of pods of controllers that were deleted, or have begun to terminate.
    pub n_pods_deleted: usize,
}

/// The change of one object. `Display` names the object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectDiff {
    /// The kind in manifests.
    pub kind: &'static str,
    /// The namespace and name. Both are empty for the configuration.
    pub key: NamespacedName,
    /// What happened to it.
    pub change: ObjectChange,
}

/// What happened to an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObjectChange {
    /// It did not exist before.
    Created,
    /// It is gone, or is terminating.
    Deleted,
    /// It has other values.
    Updated {
        /// The fields that differ.
        fields: Vec<FieldChange>,
        /// Whether it was deleted and created again, because a field is immutable.
        is_recreated: bool,
    },
}

/// The first and the last state of an object during an operation.
#[derive(Default)]
struct Span<'a> {
    old: Option<&'a Object>,
    new: Option<&'a Object>,
}

impl Diff {
    /// Returns the changes of the operation that a sandbox has just run, whose events it has captured.
    pub fn of_last_operation(before: &Before, sandbox: &Sandbox) -> Self {
        let mut diff = Self::default();
        let earlier = Workloads::new(&before.workloads, sandbox.api());
        for edited in sandbox.workloads().edited_since(earlier) {
            let (kind, key) = (edited.workload.kind(), edited.workload.key());
            let Some(old) = earlier.get(kind, &key) else {
                diff.push(kind.as_str(), key, || Some(ObjectChange::Created));
                continue;
            };

            let is_recreated = old.workload.metadata.uid != edited.workload.metadata.uid;
            let documents =
                || [old, edited].map(|it| without_revision(workload_document(&editable_workload(it))));
            diff.push(kind.as_str(), key, || updated(documents(), true, is_recreated));
        }

        let configurations = [before.configuration.clone(), configuration(sandbox)];
        diff.push(CONFIGURATION, NamespacedName::default(), || updated(configurations, true, false));

        for ((kind, key), span) in spans(sandbox.last_events()) {
            diff.push_object(kind, key, &span);
        }
        diff
    }

    /// Adds the changes of a later operation.
    pub fn append(&mut self, later: Self) {
        self.objects.extend(later.objects);
        self.n_more += later.n_more + self.objects.len().saturating_sub(MAX_OBJECTS);
        self.objects.truncate(MAX_OBJECTS);
        self.n_pods_created += later.n_pods_created;
        self.n_pods_deleted += later.n_pods_deleted;
    }

    /// Returns whether a workload has another template, so that a rollout follows.
    pub fn has_new_template(&self) -> bool {
        self.fields().any(|(_, field)| field.path.starts_with("spec.template."))
    }

    /// Returns all changed fields, each with its object.
    pub fn fields(&self) -> impl Iterator<Item = (&ObjectDiff, &FieldChange)> {
        self.objects.iter().flat_map(|object| {
            let fields = match &object.change {
                ObjectChange::Updated { fields, .. } => fields.as_slice(),
                ObjectChange::Created | ObjectChange::Deleted => &[],
            };
            fields.iter().map(move |field| (object, field))
        })
    }

    fn push(
        &mut self,
        kind: &'static str,
        key: NamespacedName,
        change: impl FnOnce() -> Option<ObjectChange>,
    ) {
        if self.objects.len() == MAX_OBJECTS {
            self.n_more += usize::from(kind != CONFIGURATION);
        } else if let Some(change) = change() {
            self.objects.push(ObjectDiff { kind, key, change });
        }
    }

    fn push_object(&mut self, kind: Kind, key: NamespacedName, span: &Span<'_>) {
        let is_gone = |object: &&Object| object.metadata().deletion_timestamp.is_some();
        let (old, new) = (span.old.filter(|it| !is_gone(it)), span.new.filter(|it| !is_gone(it)));
        let Some(object) = new.or(old) else { return };
        let is_recreated = old.map(uid) != new.map(uid);

        // Workloads have their own store. What a controller creates and deletes is a consequence of the change.
        if matches!(kind, Kind::ReplicaSet | Kind::StatefulSet) {
            return;
        }
        if object.metadata().controller().is_some() && (old.is_none() || new.is_none()) {
            self.n_pods_created += usize::from(kind == Kind::Pod && new.is_some());
            self.n_pods_deleted += usize::from(kind == Kind::Pod && old.is_some());
            return;
        }

        self.push(kind.as_str(), key, || match (old, new) {
            (Some(old), Some(new)) => updated([old, new].map(document), has_plain_values(kind), is_recreated),
            (None, _) => Some(ObjectChange::Created),
            (_, None) => Some(ObjectChange::Deleted),
        });
    }
}

/// Removes from a manifest the annotation that the Deployment controller counts up after an edit.
pub(super) fn without_revision(mut document: Value) -> Value {
    if let Some(Value::Object(annotations)) = document.pointer_mut("/metadata/annotations") {
        annotations.shift_remove(REVISION);
        if annotations.is_empty()
            && let Some(metadata) = document["metadata"].as_object_mut()
        {
            metadata.shift_remove("annotations");
        }
    }
    document
}

fn uid(object: &Object) -> &Uid {
    &object.metadata().uid
}

fn spans(events: &[WatchEvent]) -> BTreeMap<(Kind, NamespacedName), Span<'_>> {
    let mut spans = BTreeMap::new();
    for event in events {
        let (old, new) = match event {
            WatchEvent::Added(new) => (None, Some(new)),
            WatchEvent::Modified { old, new } => (Some(old), Some(new)),
            WatchEvent::Deleted(old) => (Some(old), None),
        };
        let object = event.object();
        spans.entry((object.kind(), object.key())).or_insert(Span { old, new }).new = new;
    }
    spans
}

/// Returns the fields of an object that a user sets.
fn document(object: &Object) -> Value {
    match object {
        Object::Pod(pod) => object_document(&editable_pod(pod).into()),
        Object::Node(node) => object_document(&editable_node(node).into()),
        other => {
            let mut document = other.to_json().unwrap_or_default();
            if let Some(fields) = document.as_object_mut() {
                fields.retain(|name, _| !matches!(&**name, "status" | "metadata"));
            }
            document
        }
    }
}

/// Volumes and devices have handles and parameters of their drivers.
const fn has_plain_values(kind: Kind) -> bool {
    use Kind::{
        LimitRange, Node, PersistentVolumeClaim, Pod, PodDisruptionBudget, PodGroup, PriorityClass,
        ResourceQuota,
    };
    matches!(
        kind,
        Pod | Node
            | PodDisruptionBudget
            | PodGroup
            | PriorityClass
            | ResourceQuota
            | LimitRange
            | PersistentVolumeClaim
    )
}

fn updated([old, new]: [Value; 2], has_plain_values: bool, is_recreated: bool) -> Option<ObjectChange> {
    let fields = changed_fields(&old, &new, has_plain_values);
    (!fields.is_empty()).then_some(ObjectChange::Updated { fields, is_recreated })
}

impl fmt::Display for ObjectDiff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            CONFIGURATION => f.write_str("the scheduler's configuration"),
            kind => write!(f, "{} {}", kind.to_lowercase(), self.key),
        }
    }
}
