//! The RuntimeClass admission plugin, which adds the overhead, node selector and tolerations of a class to a pod.
//!
//! See <https://kubernetes.io/docs/concepts/containers/runtime-class/#scheduling>.

use schedscope_api::objects::{PodSpec, RuntimeClass};

use crate::store::denial::Denial;

/// Merges a class into a pod's spec. Merging it again changes nothing.
pub(super) fn apply(class: &RuntimeClass, spec: &mut PodSpec) -> Result<(), Denial> {
    if let Some(overhead) = &class.overhead {
        if !spec.overhead.is_empty() && *spec.overhead != overhead.pod_fixed {
            return Err(Denial::OverheadMismatch(class.metadata.name.clone()));
        }
        *spec.overhead = overhead.pod_fixed.clone();
    }

    let Some(scheduling) = &class.scheduling else { return Ok(()) };
    for (key, value) in &scheduling.node_selector {
        if let Some(pod_value) =
            spec.node_selector.insert(key.clone(), value.clone()).filter(|it| it != value)
        {
            let class = class.metadata.name.clone();
            let key = key.clone();
            let class_value = value.clone();
            return Err(Denial::NodeSelectorConflict { class, key, class_value, pod_value });
        }
    }

    // DIVERGES: A pod with a RuntimeClass keeps the tolerations that a broader one makes redundant. It tolerates the
    // same taints.
    for toleration in &scheduling.tolerations {
        if !spec.tolerations.contains(toleration) {
            spec.tolerations.push(toleration.clone());
        }
    }
    Ok(())
}

/// Checks that a pod has an overhead only if its class defines one.
pub(super) fn check(class: &RuntimeClass, spec: &PodSpec) -> Result<(), Denial> {
    if class.overhead.is_none() && !spec.overhead.is_empty() {
        return Err(Denial::UndefinedOverhead(class.metadata.name.clone()));
    }
    Ok(())
}
