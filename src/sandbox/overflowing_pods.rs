//! The handwritten pods that name a node which has no room for them.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::finished_pod::{FinishedPod, KubeletRejection, PodEnd};
use schedscope_api::inventory::{IgnoredInput, InputPart};
use schedscope_api::manifest::Loaded;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Object, Str};

use crate::controllers::kubelet_admission::exhausted_resource;
use crate::store::admission::default_pod;

/// Fails such pods, as a kubelet does. Any other pod with a node stands for one that runs.
pub fn fail_overflowing_pods(loaded: &mut Loaded) {
    if !loaded.objects.iter().any(|object| matches!(object, Object::Pod(pod) if awaits_kubelet(pod))) {
        return;
    }

    let mut nodes: BTreeMap<Str, (Arc<Node>, Vec<Pod>)> = BTreeMap::new();
    for object in &loaded.objects {
        if let Object::Node(node) = object {
            nodes.insert(node.name().clone(), (Arc::clone(node), Vec::new()));
        }
    }

    let mut pods =
        Vec::from_iter(loaded.objects.iter_mut().zip(&loaded.origins).filter_map(|(object, origin)| {
            match object {
                Object::Pod(pod) if !pod.is_terminal() => Some((pod, origin)),
                _ => None,
            }
        }));
    pods.sort_by_key(|(pod, _)| awaits_kubelet(pod));

    for (pod, origin) in pods {
        let Some((node, admitted)) = nodes.get_mut(&pod.spec.node_name) else { continue };
        let mut defaulted = Pod::clone(pod);
        default_pod(&mut defaulted);

        let exhausted =
            awaits_kubelet(pod).then(|| exhausted_resource(node, &Vec::from_iter(&*admitted), &defaulted));
        let Some(resource) = exhausted.flatten() else {
            admitted.push(defaulted);
            continue;
        };

        let rejection = KubeletRejection::OutOf(resource);
        let source = origin.file.to_string();
        let message = format!(
            "{source}: Pod {} fails: the kubelet of {} rejects it, because {rejection}",
            pod.key(),
            node.name()
        );
        loaded.inventory.ignored.insert(IgnoredInput { part: InputPart::Manifest, source, message });

        "Failed".clone_into(&mut Arc::make_mut(pod).status.phase);
        let finished = FinishedPod { pod: Arc::clone(pod), at: None, end: PodEnd::Rejected(rejection) };
        Arc::make_mut(&mut loaded.inventory.finished_pods).insert(pod.key(), finished);
    }
}

/// Whether a pod has a node, and nothing that shows that a kubelet has admitted it.
fn awaits_kubelet(pod: &Pod) -> bool {
    let has_status = !pod.status.phase.is_empty() || !pod.status.conditions.is_empty();
    pod.is_assigned()
        && !has_status
        && !pod.metadata.is_stored()
        && pod.metadata.owner_references.is_empty()
        && !pod.is_static()
}
