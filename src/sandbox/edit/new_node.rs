//! Adds copies of a node, as a cloud provider does when a node group grows.

use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{CSINode, Condition, Node, ObjectMeta, Pod};
use schedscope_api::{NamespacedName, Object, ObjectStore, Str};

use super::cluster::pods_on;
use super::kubectl::get_node;
use super::{EditError, EditOutcome};
use crate::controllers::context::ControllerContext;
use crate::controllers::manager::workloads::new_nodes;
use crate::controllers::pod_replacement::recreated_pod;
use crate::store::ApiError;
use crate::taints::known_taint;

pub(crate) fn add_copies(
    cx: &mut ControllerContext<'_>,
    like: &Str,
    count: usize,
) -> Result<EditOutcome, EditError> {
    let template = get_node(cx.api, like)?;
    if count == 0 {
        return Err(EditError::NoNodesToAdd);
    }
    cx.api.quota.record(cx.api.quota.limit.check(count, || "nodes".to_owned())).map_err(ApiError::from)?;
    add(cx, &template, count)?;
    Ok(EditOutcome::NodesAdded(count, like.clone()))
}

/// Adds `count` healthy copies of `like` with their static and DaemonSet pods. Returns their names, `LIKE-new-N`.
pub(crate) fn add(cx: &mut ControllerContext<'_>, like: &Node, count: usize) -> Result<Vec<Str>, ApiError> {
    let names = (1_usize..).map(|number| Str::from(format!("{}-new-{number}", like.name())));
    let names: Vec<Str> = names.filter(|name| cx.api.objects().node(name).is_none()).take(count).collect();

    let original = cx.api.objects().node(like.name()).cloned();
    let mut static_pods = pods_on(cx.api, like.name());
    static_pods.retain(|pod| pod.metadata.controller().is_some_and(|owner| owner.kind == "Node"));

    for name in &names {
        let node = healthy_copy(like, name);
        new_nodes::inherit(cx.workloads, &node, original.as_deref().unwrap_or(like));
        cx.api.create(node.clone().into(), cx.now)?;
        if let Some(csi_node) = copy_csi_node(cx.api.objects(), like.name(), name) {
            cx.api.create(csi_node, cx.now)?;
        }

        for pod in &static_pods {
            let mut copy = copy_static_pod(pod, name);
            // A kubelet runs a static pod whatever admission decides.
            copy.metadata.creation_timestamp = Some(cx.now.truncate_to_second());
            cx.api.create(copy.into(), cx.now)?;
        }
        new_nodes::create_pods(cx, &node);
    }

    Ok(names)
}

/// Returns a new node like another one: Ready, and without its images and the taints that report its state.
pub fn healthy_copy(like: &Node, name: &Str) -> Node {
    let mut node = like.clone();
    reset_identity(&mut node.metadata, name);

    // Local volumes select their node by labels such as `openebs.io/nodename`.
    for (key, value) in node.metadata.labels.iter_mut() {
        let is_identifier = ["node", "nodeid", "nodename", "hostname"].iter().any(|end| key.ends_with(end));
        if is_identifier && (*value == *like.name() || Some(&**value) == like.label(HOSTNAME)) {
            *value = name.clone();
        }
    }
    node.metadata.labels.insert(HOSTNAME.into(), name.clone());

    node.spec.unschedulable = false;
    node.spec.taints.retain(|taint| !known_taint(taint).is_some_and(|known| known.class.is_lifecycle()));
    node.status.images.clear();
    node.status.conditions =
        vec![Condition { type_: "Ready".to_owned(), status: "True".to_owned(), ..Condition::default() }];
    node
}

/// Copies the object that holds the volume attach limits of a node.
fn copy_csi_node(objects: &ObjectStore, like: &Str, name: &Str) -> Option<Object> {
    let mut csi_node = CSINode::clone(objects.csi_nodes.get(&NamespacedName::cluster(like.clone()))?);
    reset_identity(&mut csi_node.metadata, name);
    Some(csi_node.into())
}

/// Copies a mirror pod, which is named `MANIFEST-NODE`, to another node.
fn copy_static_pod(pod: &Pod, node: &Str) -> Pod {
    let name = &*pod.metadata.name;
    let base = name.strip_suffix(&format!("-{}", pod.spec.node_name)).unwrap_or(name);
    let mut copy = recreated_pod(pod, format!("{base}-{node}").into());
    copy.spec.node_name = node.clone();
    for owner in &mut copy.metadata.owner_references {
        owner.name = node.to_string();
        owner.uid = String::new();
    }
    copy
}

fn reset_identity(metadata: &mut ObjectMeta, name: &Str) {
    let labels = std::mem::take(&mut metadata.labels);
    let annotations = std::mem::take(&mut metadata.annotations);
    *metadata = ObjectMeta { name: name.clone(), labels, annotations, ..ObjectMeta::default() };
}
