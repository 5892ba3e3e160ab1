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
pub fn fixture(nodes: &[&str], pods: &[&str]) -> HandleFixture {
    let mut infos: Vec<NodeInfo> = nodes.iter().map(|yaml| node_info(yaml, &[])).collect();
    let mut fixture = HandleFixture::default();
    for yaml in pods {
        let pod = pod(yaml);
        fixture.objects.insert(Object::Pod(Arc::clone(&pod)));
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
        fixture.objects.insert(Object::Node(Arc::clone(node)));
    }
    fixture.snapshot = Snapshot::new(infos.into_iter().map(Arc::new).collect());
    fixture
}

/// Builds a fixture from a multi-document manifest. The snapshot contains its nodes and their assigned pods.
pub fn fixture_from(manifest: &str) -> HandleFixture {
    let source = Source { name: "test".to_owned(), text: manifest.to_owned() };
    let mut fixture = HandleFixture::default();
    for object in load(&[source]).unwrap().objects {
        fixture.objects.insert(object);
    }
    let nodes = fixture.objects.nodes.values().map(|node| {
        let mut info = NodeInfo::with_node(Arc::clone(node));
        for pod in fixture.objects.pods.values().filter(|pod| pod.spec.node_name == node.metadata.name) {
            info.add_pod(Arc::new(PodInfo::new(Arc::clone(pod))));
        }
        Arc::new(info)
    });
    fixture.snapshot = Snapshot::new(nodes.collect());
    fixture
}

/// Runs PreFilter and then Filter on each node. Returns the PreFilter status as `Err` if it is not Success.
pub fn filter(plugin: &dyn Plugin, pod: &str, nodes: &[&str], pods: &[&str]) -> Result<Vec<Status>, Status> {
    run_filters(plugin, &fixture(nodes, pods), pod)
}

fn run_filters(plugin: &dyn Plugin, fixture: &HandleFixture, pod: &str) -> Result<Vec<Status>, Status> {
    let (pod, mut state) = (pod_info(pod), CycleState::new());
    if let Some(pre_filter) = plugin.as_pre_filter() {
        let (_, status) = pre_filter.pre_filter(&fixture.handle(), &mut state, &pod, fixture.snapshot.list());
        if !status.is_success() {
            return Err(status);
        }
    }
    let filter = plugin.as_filter().unwrap();
    let nodes = fixture.snapshot.list().iter();
    Ok(nodes.map(|node| filter.filter(&fixture.handle(), &state, &pod, node)).collect())
}

/// Runs PreFilter and Filter like `filter`, on the objects of a multi-document manifest.
pub fn filter_in(plugin: &dyn Plugin, manifest: &str, pod: &str) -> Result<Vec<Status>, Status> {
    let mut fixture = fixture_from(manifest);
    plugin.add_states(&mut fixture.states);
    for object in fixture.objects.iter() {
        fixture.states.object_changed(&fixture.objects, None, Some(&object));
    }
    run_filters(plugin, &fixture, pod)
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
    let fixture = fixture(nodes, pods);
    let (pod, mut state) = (pod_info(pod), CycleState::new());
    let handle = fixture.handle();
    let nodes = fixture.snapshot.list();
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

/// Calls the queueing hint function of the plugin's registered event at `index`. Returns an error as its message.
pub fn hint(
    plugin: &dyn Plugin,
    index: usize,
    pod: &Arc<Pod>,
    old: Option<&Object>,
    new: Option<&Object>,
) -> Result<QueueingHint, String> {
    let events = plugin.as_enqueue_extensions().unwrap().events_to_register();
    let hint = events[index].queueing_hint_fn.clone().unwrap();
    hint(&HandleFixture::default().handle(), pod, old, new).map_err(|error| error.to_string())
}
