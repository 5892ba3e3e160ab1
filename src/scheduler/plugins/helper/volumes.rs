//! Accessors for the sources of a pod's volumes.

use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;

use serde_json::Value;

pub use schedscope_api::objects::Volume;

/// The source field that references an existing PVC.
pub(crate) const PERSISTENT_VOLUME_CLAIM: &str = "persistentVolumeClaim";
/// The source field of a generic ephemeral volume, whose PVC is created for the pod.
pub const EPHEMERAL: &str = "ephemeral";

/// Returns the volume's name.
pub fn name(volume: &Volume) -> &str {
    volume.get("name").and_then(Value::as_str).unwrap_or_default()
}

/// Returns the volume's source of this kind. As in Go, `null` counts as unset.
pub fn source<'a>(volume: &'a Volume, kind: &str) -> Option<&'a Value> {
    volume.get(kind).filter(|source| !source.is_null())
}

/// Whether the volume has a source of that kind.
pub fn has(volume: &Volume, kind: &str) -> bool {
    source(volume, kind).is_some()
}

/// Returns a string field of a source, or an empty string if it is missing.
pub fn text<'a>(source: &'a Value, field: &str) -> &'a str {
    source.get(field).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the name of the PVC that the volume references.
pub fn claim_name(volume: &Volume) -> Option<&str> {
    source(volume, PERSISTENT_VOLUME_CLAIM).map(|claim| text(claim, "claimName"))
}

/// Returns the keys of a pod's PersistentVolumeClaims, including those of its generic ephemeral volumes.
pub fn claim_keys(pod: &Pod) -> impl Iterator<Item = NamespacedName> {
    pod.spec.volumes.iter().filter_map(move |volume| {
        let name = match claim_name(volume) {
            Some(name) => name.to_owned(),
            None if has(volume, EPHEMERAL) => super::ephemeral::claim_name(pod, name(volume)),
            None => return None,
        };
        Some(NamespacedName::new(pod.metadata.namespace.clone(), name))
    })
}
