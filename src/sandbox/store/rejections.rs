//! The pods and claims that should exist but that admission has rejected.
//!
//! A rejected pod is never stored, so no scheduling result mentions it. Reports list it from here.

use std::collections::BTreeMap;
use std::fmt;

use schedscope_api::summary::counted;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Str};

use super::denial::Denial;
use super::error::ApiError;

/// The kind, namespace and name of an object of any kind.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ObjectRef {
    /// Namespace and name.
    pub key: NamespacedName,
    /// The kind, as spelled in manifests.
    pub kind: Str,
}

impl ObjectRef {
    /// Creates a reference.
    pub fn new(kind: &str, key: NamespacedName) -> Self {
        Self { key, kind: Str::from(kind) }
    }
}

impl fmt::Display for ObjectRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.key)
    }
}

/// The failure to create the pods of a controller, or a pod or claim of a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateRejection {
    /// The controller of the pods, or else the rejected pod or claim itself.
    pub object: ObjectRef,
    /// The Deployment or CronJob that controls `object`, the pod of an ephemeral volume's claim, or else `object`.
    pub workload: ObjectRef,
    /// Number of objects that are missing.
    pub count: usize,
    /// The API's response to the latest attempt.
    pub error: ApiError,
}

/// Formats one line, such as `Deployment shop/web: 2 pods not created: exceeded quota: ...`.
impl fmt::Display for CreateRejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.workload, self.message())
    }
}

impl CreateRejection {
    /// Returns what is missing and why.
    pub fn message(&self) -> String {
        let kind = self.missing_kind();
        if *self.workload.kind == *kind.as_str() && self.object == self.workload {
            return self.error.to_string();
        }

        let noun = if kind == Kind::Pod { "pod" } else { "claim" };
        format!("{} not created: {}", counted(self.count, noun), self.error.cause())
    }

    /// Returns the rejection of a pod or claim that has no controller.
    pub(crate) fn of_manifest(kind: Kind, key: NamespacedName, error: ApiError) -> Self {
        let object = ObjectRef::new(kind.as_str(), key);
        Self { workload: object.clone(), object, count: 1, error }
    }

    /// Returns the kind of the missing objects.
    pub fn missing_kind(&self) -> Kind {
        if *self.object.kind == *Kind::PersistentVolumeClaim.as_str() {
            Kind::PersistentVolumeClaim
        } else {
            Kind::Pod
        }
    }
}

/// The current rejections of a cluster. An entry is removed when its objects are created or no longer required.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CreateRejections {
    by_object: BTreeMap<ObjectRef, CreateRejection>,
}

impl CreateRejections {
    /// Iterates over the rejections, sorted by namespace and name.
    pub fn iter(&self) -> impl Iterator<Item = &CreateRejection> {
        self.by_object.values()
    }

    /// Returns the rejection of a controller, or of a pod or claim that has none.
    pub fn get(&self, object: &ObjectRef) -> Option<&CreateRejection> {
        self.by_object.get(object)
    }

    /// Returns the rejection of a workload, or else of a ReplicaSet or Job that it controls.
    pub fn of_workload(&self, object: &ObjectRef) -> Option<&CreateRejection> {
        let first = ObjectRef::new("", NamespacedName::new(object.key.namespace.clone(), ""));
        let following = self.by_object.range(first..).map(|(_, rejection)| rejection);
        let mut siblings = following.take_while(|it| it.object.key.namespace == object.key.namespace);
        self.get(object).or_else(|| siblings.find(|it| it.workload == *object))
    }

    pub(crate) fn insert(&mut self, rejection: CreateRejection) {
        self.by_object.insert(rejection.object.clone(), rejection);
    }

    pub(crate) fn remove(&mut self, object: &ObjectRef) -> Option<CreateRejection> {
        self.by_object.remove(object)
    }

    /// Returns the rejections that may no longer apply after a watch event: those in the namespace of a quota that
    /// has more room or of a changed LimitRange, all of them if a class or a namespace has changed, and those of
    /// a webhook that may have a new pod.
    pub(crate) fn affected_by<'a>(
        &'a self,
        event: &'a WatchEvent,
    ) -> impl Iterator<Item = &'a CreateRejection> {
        let is_relevant = match event {
            WatchEvent::Modified { old: Object::ResourceQuota(old), new: Object::ResourceQuota(new) } => {
                old.spec != new.spec
                    || old.status.used.iter().any(|(name, used)| new.status.used.get(name) < Some(used))
            }
            _ => matches!(
                event.object(),
                Object::ResourceQuota(_)
                    | Object::LimitRange(_)
                    | Object::Namespace(_)
                    | Object::RuntimeClass(_)
                    | Object::PriorityClass(_)
                    | Object::StorageClass(_)
            ),
        };
        let namespace = &event.object().metadata().namespace;
        let is_bound_pod = matches!(event.object(), Object::Pod(pod) if pod.is_assigned());

        let all = (is_relevant || is_bound_pod).then(|| self.iter()).into_iter().flatten();
        all.filter(move |it| match it.error.denial() {
            Some(Denial::WebhookUnavailable { service, .. }) => {
                is_bound_pod && service.namespace == *namespace
            }
            _ => is_relevant && (namespace.is_empty() || it.object.key.namespace == *namespace),
        })
    }
}
