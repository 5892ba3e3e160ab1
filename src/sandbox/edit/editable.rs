//! Writes a pod, a workload, a node or the scheduler's configuration as YAML for a user to edit.
//!
//! The YAML omits the fields that the API server and the scheduler set. [`super::replace`] restores them.

use serde_json::{Value, json};

use schedscope_api::objects::{Node, ObjectMeta, Pod, PodStatus};
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Kind, NamespacedName, Object, Str};
use schedscope_recording::without_connection_settings;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::view::yaml_documents;

use super::WorkloadSelector;
use super::outcome::EditError;
use super::rule;
use super::target::EditTarget;
use crate::declared_spec::declared_spec;
use crate::store::{ApiError, SandboxApi, not_found};
use crate::workloads::{Owner, WorkloadOrigin, WorkloadRef, Workloads};

/// The annotation in which kubectl stores a copy of the manifest, which may contain secrets.
pub(super) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The text that a user edits. [`Edit::Replace`](super::Edit::Replace) applies the result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EditableManifest {
    /// The exact target. It is never [`EditTarget::WorkloadOf`].
    pub target: EditTarget,
    /// The YAML, without comments. Characters that are unsafe in a terminal are escaped.
    pub yaml: String,
    /// What the user should know before editing.
    pub notes: Vec<EditNote>,
}

/// A property of an [`EditableManifest`] that its YAML does not show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EditNote {
    /// A change to an immutable field recreates the pod.
    RecreatesPod,
    /// The pod is bound to this node.
    BoundTo(Str),
    /// The pod comes from the template of this workload.
    CreatedBy(EditTarget),
    /// The workload is missing from the input and was reconstructed.
    Inferred,
    /// A change to the template recreates the Job with all of its pods.
    RecreatesJob,
    /// The text is the expression of a rule.
    IsExpression,
    /// A change restarts the scheduler.
    RestartsScheduler,
}

impl EditableManifest {
    /// Returns the YAML of a target.
    pub(crate) fn new(
        target: &EditTarget,
        scheduler: &Scheduler,
        api: &SandboxApi,
        workloads: Workloads<'_>,
    ) -> Result<Self, EditError> {
        if let EditTarget::Rule(name) = target {
            let notes = vec![EditNote::IsExpression, EditNote::RestartsScheduler];
            return Ok(Self { target: target.clone(), yaml: rule::editable(scheduler, name)?, notes });
        }

        let (target, document, notes) = match Original::find(target, api, workloads)? {
            Some(Original::Pod(pod)) => {
                let mut notes = vec![EditNote::RecreatesPod];
                if pod.is_assigned() {
                    notes.push(EditNote::BoundTo(pod.spec.node_name.clone()));
                }
                if let Some(owner) = workload_of(pod, workloads) {
                    notes.push(EditNote::CreatedBy(target_of(owner.workload)));
                }
                (EditTarget::Pod(pod.key()), object_document(&editable_pod(pod).into()), notes)
            }
            Some(Original::Node(node)) => {
                (target.clone(), object_document(&editable_node(node).into()), Vec::new())
            }
            Some(Original::Workload(it)) => {
                let mut notes = Vec::new();
                if it.origin == WorkloadOrigin::Inferred {
                    notes.push(EditNote::Inferred);
                }
                if has_immutable_template(it.workload) {
                    notes.push(EditNote::RecreatesJob);
                }
                let document = workload_document(&editable_workload(it));
                (target_of(it.workload), document, notes)
            }
            None => {
                let configuration = scheduler.configuration();
                let document = without_connection_settings(configuration.to_document());
                (target.clone(), document, vec![EditNote::RestartsScheduler])
            }
        };

        let yaml =
            yaml_documents([document]).map_err(|error| EditError::NotSerializable(error.to_string()))?;
        Ok(Self { target, yaml, notes })
    }
}

/// The stored object that an [`EditTarget`] refers to.
pub(super) enum Original<'a> {
    Pod(&'a Pod),
    Node(&'a Node),
    Workload(WorkloadRef<'a>),
}

impl<'a> Original<'a> {
    /// Looks up a target. Returns `None` for the configuration and its rules, which are not objects.
    pub(super) fn find(
        target: &EditTarget,
        api: &'a SandboxApi,
        workloads: Workloads<'a>,
    ) -> Result<Option<Self>, EditError> {
        let pod = |key: &NamespacedName| api.objects().pods.get(key).ok_or_else(|| not_found(Kind::Pod, key));
        Ok(Some(match target {
            EditTarget::Configuration | EditTarget::Rule(_) => return Ok(None),
            EditTarget::Pod(key) => Self::Pod(pod(key)?),
            EditTarget::WorkloadOf(key) => {
                let pod: &Pod = pod(key)?;
                workload_of(pod, workloads).map_or(Self::Pod(pod), Self::Workload)
            }
            EditTarget::Node(name) => {
                let key = NamespacedName::cluster(name.clone());
                Self::Node(api.objects().nodes.get(&key).ok_or_else(|| not_found(Kind::Node, &key))?)
            }
            EditTarget::Workload { kind, namespace, name } => {
                let mut found = workloads.named(kind.as_str(), name);
                found.retain(|it| {
                    namespace.as_ref().is_none_or(|name| it.workload.metadata.namespace == *name)
                });
                match found.as_slice() {
                    [only] => Self::Workload(*only),
                    [] => {
                        let resource = format!("{}s", kind.as_str().to_lowercase());
                        return Err(ApiError::NotFound { resource, name: name.clone() }.into());
                    }
                    _ => {
                        let kind = kind.as_str().into();
                        let name = name.clone();
                        let selector = WorkloadSelector::Owner { namespace: None, kind, name };
                        return Err(EditError::AmbiguousWorkload(selector));
                    }
                }
            }
        }))
    }
}

/// Returns the topmost workload whose template affects an existing pod, if it is a valid object of a built-in kind.
fn workload_of<'a>(pod: &'a Pod, workloads: Workloads<'a>) -> Option<WorkloadRef<'a>> {
    let top = workloads.owners(pod).into_iter().rev().find_map(|owner| match owner {
        Owner::Workload(it) if it.workload.kind() != WorkloadKind::CronJob => Some(it),
        Owner::Workload(_) | Owner::Unknown(_) => None,
    });
    top.filter(|it| it.workload.custom.is_none() && editable_workload(*it).check().is_ok())
}

fn target_of(workload: &Workload) -> EditTarget {
    EditTarget::workload(workload.kind(), workload.key())
}

/// Whether an API server rejects every change to the workload's template.
pub(super) fn has_immutable_template(workload: &Workload) -> bool {
    matches!(&workload.spec, WorkloadSpec::Job(spec) if !spec.suspend)
}

fn editable_metadata(metadata: &ObjectMeta) -> ObjectMeta {
    let ObjectMeta { name, namespace, labels, mut annotations, .. } = metadata.clone();
    annotations.remove(LAST_APPLIED);
    ObjectMeta { name, namespace, labels, annotations, ..ObjectMeta::default() }
}

pub(super) fn editable_pod(pod: &Pod) -> Pod {
    let mut spec = pod.spec.clone();
    spec.node_name = Str::default();
    Pod { metadata: editable_metadata(&pod.metadata), spec, status: PodStatus::default().into() }
}

pub(super) fn editable_node(node: &Node) -> Node {
    Node { metadata: editable_metadata(&node.metadata), ..node.clone() }
}

pub(super) fn editable_workload(original: WorkloadRef<'_>) -> Workload {
    let Workload { metadata, spec, .. } = original.workload;
    let mut workload = Workload::new(editable_metadata(metadata), spec.clone());
    workload.template_mut().spec = declared_spec(original);
    // A Job that is inferred from pods without a restart policy would be invalid.
    if workload.kind() == WorkloadKind::Job {
        workload.template_mut().spec.restart_policy.get_or_insert_with(|| "Never".to_owned());
    }
    workload
}

pub(super) fn object_document(object: &Object) -> Value {
    let kind = object.kind();
    let mut document = object.to_json().unwrap_or_default();
    document["apiVersion"] = kind.api_version().into();
    document["kind"] = kind.as_str().into();
    prune(&mut document, "", &|pruned| Object::from_json(kind, pruned).is_ok_and(|it| it == *object));
    document
}

/// Returns a workload's manifest without a status.
pub(crate) fn workload_manifest(workload: &Workload) -> Value {
    let spec = match &workload.spec {
        WorkloadSpec::CronJob(spec) => json!(spec),
        WorkloadSpec::Job(spec) => json!(spec),
        WorkloadSpec::Deployment(spec) => json!(spec),
        WorkloadSpec::ReplicaSet(spec) => json!(spec),
        WorkloadSpec::StatefulSet(spec) => json!(spec),
        WorkloadSpec::DaemonSet(spec) => json!(spec),
    };

    let kind = workload.kind();
    json!({"apiVersion": kind.api_version(), "kind": kind.as_str(), "metadata": workload.metadata, "spec": spec})
}

pub(super) fn workload_document(workload: &Workload) -> Value {
    let kind = workload.kind();
    let mut document = workload_manifest(workload);
    prune(&mut document, "", &|pruned| {
        Workload::deserialize_kind(kind, pruned).is_ok_and(|it| it == *workload)
    });
    document
}

/// Removes the empty fields below `pointer` whose removal leaves the document equivalent. Some empty values have a
/// meaning: `labelSelector: {}` selects every pod, and `replicas: 0` is not the default.
fn prune(document: &mut Value, pointer: &str, is_equivalent: &dyn Fn(&Value) -> bool) {
    let names: Vec<String> = match document.pointer(pointer) {
        Some(Value::Object(fields)) => fields.keys().cloned().collect(),
        Some(Value::Array(items)) => (0..items.len()).map(|index| index.to_string()).collect(),
        _ => return,
    };

    for name in names {
        let child = format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"));
        prune(document, &child, is_equivalent);
        if !document.pointer(&child).is_some_and(is_empty) {
            continue;
        }

        let mut pruned = document.clone();
        let fields = pruned.pointer_mut(pointer).and_then(Value::as_object_mut);
        if fields.and_then(|fields| fields.shift_remove(&name)).is_some() && is_equivalent(&pruned) {
            *document = pruned;
        }
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is_set) => !is_set,
        Value::Number(number) => number.as_i64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}
