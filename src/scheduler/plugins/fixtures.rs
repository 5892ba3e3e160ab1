//! Plugin test helpers: build objects from YAML and run a plugin's extension points.

#![expect(clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::framework::testing::HandleFixture;
use crate::framework::{
    CycleState, ImageStateSummary, NodeInfo, NodeScore, Plugin, PodInfo, QueueingHint, Snapshot, Status,
};
use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Object, Str};

/// Parses a pod. The UID defaults to the name.
pub fn pod(yaml: &str) -> Arc<Pod> {
    let mut pod: Pod = serde_saphyr::from_str(yaml).unwrap();
    if pod.metadata.uid.is_empty() {
        pod.metadata.uid = pod.metadata.name.clone();
    }
    Arc::new(pod)
}

pub fn pod_info(yaml: &str) -> PodInfo {
    PodInfo::new(pod(yaml))
}

pub fn pod_object(yaml: &str) -> Object {
    Object::Pod(pod(yaml))
}

pub fn node(yaml: &str) -> Arc<Node> {
    Arc::new(serde_saphyr::from_str(yaml).unwrap())
}

pub fn node_object(yaml: &str) -> Object {
    Object::Node(node(yaml))
}

/// Builds a `NodeInfo` with the given pods, regardless of their `nodeName`.
pub fn node_info(yaml: &str, pods: &[&str]) -> NodeInfo {
    let mut info = NodeInfo::with_node(node(yaml));
    for pod in pods {
        info.add_pod(Arc::new(pod_info(pod)));
    }
    info
}

/// Builds a fixture from nodes and pods, placing each pod according to its `nodeName`.
pub fn world(nodes: &[&str], pods: &[&str]) -> HandleFixture {
    let mut infos: Vec<NodeInfo> = nodes.iter().map(|yaml| node_info(yaml, &[])).collect();
    let mut world = HandleFixture::default();
    for yaml in pods {
        let pod = pod(yaml);
        world.objects.insert(Object::Pod(Arc::clone(&pod)));
        if let Some(info) = infos.iter_mut().find(|info| *info.name() == pod.spec.node_name) {
            info.add_pod(Arc::new(PodInfo::new(pod)));
        }
    }
    let mut images: BTreeMap<Str, ImageStateSummary> = BTreeMap::new();
    let objects: Vec<Arc<Node>> = infos.iter().filter_map(|info| info.node().cloned()).collect();
    for image in objects.iter().flat_map(|node| &node.status.images) {
        for name in &image.names {
            let state = images.entry(name.clone()).or_default();
            *state = ImageStateSummary { size: image.size_bytes, num_nodes: state.num_nodes + 1 };
        }
    }
    for (info, node) in infos.iter_mut().zip(&objects) {
        let names = node.status.images.iter().flat_map(|image| &image.names);
        info.set_image_states(names.map(|name| (name.clone(), images[name])).collect());
        world.objects.insert(Object::Node(Arc::clone(node)));
    }
    world.snapshot = Snapshot::new(infos.into_iter().map(Arc::new).collect());
    world
}

/// Builds a fixture from a multi-document manifest. The snapshot contains its nodes and their assigned pods.
pub fn world_of(manifest: &str) -> HandleFixture {
    let source = Source { name: "test".to_owned(), text: manifest.to_owned() };
    let mut world = HandleFixture::default();
    for object in load(&[source]).unwrap().objects {
        world.objects.insert(object);
    }
    let nodes = world.objects.nodes.values().map(|node| {
        let mut info = NodeInfo::with_node(Arc::clone(node));
        for pod in world.objects.pods.values().filter(|pod| pod.spec.node_name == node.metadata.name) {
            info.add_pod(Arc::new(PodInfo::new(Arc::clone(pod))));
        }
        Arc::new(info)
    });
    world.snapshot = Snapshot::new(nodes.collect());
    world
}

/// Runs PreFilter and then Filter on each node. Returns the PreFilter status as `Err` if it is not Success.
pub fn filter(plugin: &dyn Plugin, pod: &str, nodes: &[&str], pods: &[&str]) -> Result<Vec<Status>, Status> {
    let world = world(nodes, pods);
    let (pod, mut state) = (pod_info(pod), CycleState::new());
    if let Some(pre_filter) = plugin.as_pre_filter() {
        let (_, status) = pre_filter.pre_filter(&world.handle(), &mut state, &pod, world.snapshot.list());
        if !status.is_success() {
            return Err(status);
        }
    }
    let filter = plugin.as_filter().unwrap();
    let nodes = world.snapshot.list().iter();
    Ok(nodes.map(|node| filter.filter(&world.handle(), &state, &pod, node)).collect())
}

/// Runs PreFilter and Filter like `filter`, on the objects of a multi-document manifest.
pub fn filter_in(plugin: &dyn Plugin, manifest: &str, pod: &str) -> Result<Vec<Status>, Status> {
    let mut world = world_of(manifest);
    plugin.add_states(&mut world.states);
    for object in world.objects.iter() {
        world.states.object_changed(&world.objects, None, Some(&object));
    }
    let (pod, mut state) = (pod_info(pod), CycleState::new());
    let pre_filter = plugin.as_pre_filter().unwrap();
    let (_, status) = pre_filter.pre_filter(&world.handle(), &mut state, &pod, world.snapshot.list());
    if !status.is_success() {
        return Err(status);
    }
    let filter = plugin.as_filter().unwrap();
    let nodes = world.snapshot.list().iter();
    Ok(nodes.map(|node| filter.filter(&world.handle(), &state, &pod, node)).collect())
}

/// Parses the first object of a manifest.
pub fn object(manifest: &str) -> Object {
    let source = Source { name: "test".to_owned(), text: manifest.to_owned() };
    load(&[source]).unwrap().objects.remove(0)
}

/// Returns the raw and normalized score of each node, or the status with which scoring stopped.
pub fn scores(
    plugin: &dyn Plugin,
    pod: &str,
    nodes: &[&str],
    pods: &[&str],
) -> Result<Vec<(i64, i64)>, Status> {
    let world = world(nodes, pods);
    let (pod, mut state) = (pod_info(pod), CycleState::new());
    let handle = world.handle();
    let nodes = world.snapshot.list();
    if let Some(pre_score) = plugin.as_pre_score() {
        let status = pre_score.pre_score(&handle, &mut state, &pod, nodes);
        if !status.is_success() {
            return Err(status);
        }
    }
    let score = plugin.as_score().unwrap();
    let raw: Vec<i64> =
        nodes.iter().map(|node| score.score(&handle, &state, &pod, node)).collect::<Result<_, _>>()?;
    let scored =
        nodes.iter().zip(&raw).map(|(node, raw)| NodeScore { name: node.name().clone(), score: *raw });
    let mut normalized: Vec<NodeScore> = scored.collect();
    if let Some(extensions) = score.score_extensions() {
        let status = extensions.normalize_score(&handle, &state, &pod, &mut normalized);
        if !status.is_success() {
            return Err(status);
        }
    }
    Ok(raw.into_iter().zip(normalized.into_iter().map(|score| score.score)).collect())
}

/// Calls the queueing hint function of the plugin's registered event at `index`.
pub fn hint(
    plugin: &dyn Plugin,
    index: usize,
    pod: &Arc<Pod>,
    old: Option<&Object>,
    new: Option<&Object>,
) -> Result<QueueingHint, String> {
    let events = plugin.as_enqueue_extensions().unwrap().events_to_register();
    let hint = events[index].queueing_hint_fn.clone().unwrap();
    hint(&HandleFixture::default().handle(), pod, old, new)
}
