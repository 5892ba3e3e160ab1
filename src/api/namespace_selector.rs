//! The node selector that admission adds to the pods of a namespace.
//!
//! See <https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/#podnodeselector>.

use crate::objects::{Labels, Namespace};
use crate::{NamespacedName, ObjectStore, Str};

/// The annotation of the admission plugin PodNodeSelector.
pub const ANNOTATION: &str = "scheduler.alpha.kubernetes.io/node-selector";
/// The annotation of an OpenShift project. It replaces the cluster's `defaultNodeSelector`, even if it is empty.
pub const OPENSHIFT_ANNOTATION: &str = "openshift.io/node-selector";
/// The annotation in which a loaded namespace has that `defaultNodeSelector`.
pub const DEFAULT_ANNOTATION: &str = "schedscope.dev/default-node-selector";
/// All of these annotations. Only the first that a namespace has applies.
pub const ANNOTATIONS: [&str; 3] = [ANNOTATION, OPENSHIFT_ANNOTATION, DEFAULT_ANNOTATION];

/// The labels that the nodes of a namespace's pods must have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamespaceSelector {
    /// The annotation that sets them.
    pub annotation: &'static str,
    /// The labels; at least one.
    pub labels: Labels,
}

impl NamespaceSelector {
    /// Returns the selector of a namespace, unless it has none or its value is hidden.
    pub fn of(objects: &ObjectStore, namespace: &Str) -> Option<Self> {
        let annotations =
            &objects.namespaces.get(&NamespacedName::cluster(namespace.clone()))?.metadata.annotations;
        let (annotation, text) =
            ANNOTATIONS.into_iter().find_map(|key| Some((key, annotations.get(key)?)))?;
        Some(Self { annotation, labels: parse(text)? })
    }
}

/// Parses `KEY=VALUE,...`.
pub fn parse(text: &str) -> Option<Labels> {
    let entry = |text: &str| {
        let (key, value) = text.split_once('=').map(|(key, value)| (key.trim(), value.trim()))?;
        let is_valid =
            crate::label::key_errors(key).is_empty() && crate::label::value_errors(value).is_empty();
        is_valid.then(|| (Str::from(key), Str::from(value)))
    };
    text.split(',').map(entry).collect()
}

/// Gives OpenShift's `defaultNodeSelector` to a namespace that has no selector of its own.
pub(crate) fn set_default(namespace: &mut Namespace, selector: &str) {
    let annotations = &mut namespace.metadata.annotations;
    if !ANNOTATIONS.iter().any(|key| annotations.contains_key(*key)) {
        annotations.insert(DEFAULT_ANNOTATION.into(), selector.into());
    }
}
