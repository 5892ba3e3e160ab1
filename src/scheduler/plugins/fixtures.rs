//! Plugin test helpers: build objects from YAML and run a plugin's extension points.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::registry::in_tree_registry;
use crate::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use crate::framework::pod_group::PodGroupInfo;
use crate::framework::testing::HandleFixture;
use crate::framework::{
    CycleState, FilterBatch, Framework, ImageStateSummary, NodeInfo, NodeList, NodeScores, NodeSet, Plugin,
    PodInfo, QueueingHint, Rejections, Snapshot, Status,
};
use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Kind, Object, Str};

pub fn parse<T: serde::de::DeserializeOwned>(yaml: &str) -> T {
    serde_saphyr::from_str(yaml).unwrap()
}

/// Returns the YAML of an object. `fields` follow the metadata.
pub fn manifest(kind: Kind, metadata: &str, fields: &str) -> String {
    format!(
        "{{kind: {}, apiVersion: {}, metadata: {{{metadata}}}, {fields}}}",
        kind.as_str(),
        kind.api_version()
    )
}

/// Parses a multi-document manifest.
pub fn objects(manifest: &str) -> Vec<Object> {
    load(&[Source { name: "test".to_owned(), text: manifest.to_owned() }]).unwrap().objects
}

/// Returns the YAML of a pod in the namespace `default`.
pub fn pod_with(name: &str, labels: &str, spec: &str) -> String {
    format!("{{metadata: {{name: {name}, namespace: default, labels: {{{labels}}}}}, spec: {{{spec}}}}}")
}

/// Returns the YAML of a pod with one container. An empty `node` leaves it unassigned.
pub fn pod_requesting(name: &str, node: &str, requests: &str) -> String {
    let container = format!("{{resources: {{requests: {{{requests}}}}}}}");
    pod_with(name, "", &format!("nodeName: '{node}', containers: [{container}]"))
}

pub fn group_member(name: &str, group: &str, node: &str) -> String {
    pod_with(name, "", &format!("nodeName: '{node}', schedulingGroup: {{podGroupName: {group}}}"))
}

pub fn group_info(name: &str) -> PodGroupInfo {
    PodGroupInfo { namespace: "default".into(), name: name.into(), unscheduled_pods: Vec::new() }
}

pub fn node_with_allocatable(name: &str, allocatable: &str) -> String {
    format!("{{metadata: {{name: {name}}}, status: {{allocatable: {{{allocatable}}}}}}}")
}

pub fn default_framework() -> Framework {
    let (registry, gates) = (in_tree_registry(), FeatureGates::default());
    let options = ConfigLoadOptions { gates: &gates, has_plugin: &|name| registry.contains(name) };
    Framework::new(&SchedulerConfig::with_defaults(options).profiles[0], &registry, &gates).unwrap()
}

/// Parses a pod. The UID defaults to the name.
pub fn pod(yaml: &str) -> Arc<Pod> {
    let mut pod: Pod = parse(yaml);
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
    Arc::new(parse(yaml))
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
    let nodes: Vec<Arc<Node>> = infos.iter().filter_map(|info| info.node().cloned()).collect();
    for image in nodes.iter().flat_map(|node| &node.status.images) {
        for name in &image.names {
            let state = images.entry(name.clone()).or_default();
            *state = ImageStateSummary { size: image.size_bytes, num_nodes: state.num_nodes + 1 };
        }
    }
    for (info, node) in infos.iter_mut().zip(&nodes) {
        let names = node.status.images.iter().flat_map(|image| &image.names);
        info.set_image_states(names.map(|name| (name.clone(), images[name])).collect());
        fixture.objects.insert(Object::Node(Arc::clone(node)));
    }
    fixture.snapshot = Snapshot::new(infos.into_iter().map(Arc::new).collect());
    fixture
}

/// Like `fixture`, for owned pod manifests.
pub fn cluster(nodes: &[&str], pods: &[String]) -> HandleFixture {
    fixture(nodes, &pods.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Builds a fixture from a multi-document manifest. The snapshot contains its nodes and their assigned pods.
pub fn fixture_from(manifest: &str) -> HandleFixture {
    let mut fixture = HandleFixture::default();
    for object in objects(manifest) {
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
        require_success(
            pre_filter.pre_filter(&fixture.handle(), &mut state, &pod, fixture.snapshot.list()).1,
        )?;
    }
    Ok(filter_nodes(plugin, fixture, &state, &pod))
}

fn require_success(status: Status) -> Result<(), Status> {
    if status.is_success() { Ok(()) } else { Err(status) }
}

/// Runs Filter on each node, and asserts that the batch form agrees.
pub fn filter_nodes(
    plugin: &dyn Plugin,
    fixture: &HandleFixture,
    state: &CycleState,
    pod: &PodInfo,
) -> Vec<Status> {
    let filter = plugin.as_filter().unwrap();
    let (handle, nodes) = (fixture.handle(), fixture.snapshot.list());
    let statuses: Vec<Status> = nodes.iter().map(|node| filter.filter(&handle, state, pod, node)).collect();
    let (mut passed, mut rejections) = (NodeSet::all(nodes.len()), Rejections::default());
    filter.filter_nodes(
        &handle,
        state,
        pod,
        &mut FilterBatch::new(plugin.name(), nodes, &mut passed, &mut rejections),
    );
    for (position, status) in statuses.iter().enumerate() {
        let expected = (!status.is_success()).then(|| status.clone().into_filter_failure(plugin.name()));
        assert_eq!(
            (passed.contains(position), rejections.get(position)),
            (expected.is_none(), expected.as_ref())
        );
    }
    statuses
}

/// Returns the Filter result of each node as a letter, or `skip`, or the PreFilter message.
pub fn filter_letters(
    plugin: &dyn Plugin,
    fixture: &HandleFixture,
    pod: &str,
    letter: fn(&Status) -> char,
) -> String {
    match run_filters(plugin, fixture, pod) {
        Ok(statuses) => statuses.iter().map(letter).collect(),
        Err(status) if status.is_skip() => "skip".to_owned(),
        Err(status) => status.message(),
    }
}

/// Asserts that AddPod and RemovePod of `other` give the same Filter results for `incoming` as a cluster with or
/// without that pod, and leave a copy of the cycle state unchanged.
pub fn check_add_and_remove(
    plugin: &dyn Plugin,
    nodes: &[&str],
    pods: &[String],
    incoming: &str,
    other: &str,
) {
    let (without, with) = (cluster(nodes, pods), cluster(nodes, &[pods, &[other.to_owned()]].concat()));
    let (pod, other, pre_filter) = (pod_info(incoming), pod_info(other), plugin.as_pre_filter().unwrap());
    let extensions = pre_filter.pre_filter_extensions().unwrap();
    for (start, goal, is_added) in [(&without, &with, true), (&with, &without, false)] {
        let (handle, mut state) = (start.handle(), CycleState::new());
        assert!(pre_filter.pre_filter(&handle, &mut state, &pod, start.snapshot.list()).1.is_success());
        let (copy, node) = (state.clone(), start.snapshot.get(&other.pod.spec.node_name).unwrap());
        let status = match is_added {
            true => extensions.add_pod(&handle, &mut state, &pod, &other, node),
            false => extensions.remove_pod(&handle, &mut state, &pod, &other, node),
        };
        assert!(status.is_success());
        for (state, expected) in [(&state, goal), (&copy, start)] {
            let expected = run_filters(plugin, expected, incoming).unwrap();
            assert_eq!(filter_nodes(plugin, start, state, &pod), expected, "{incoming}");
        }
    }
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
    objects(manifest).remove(0)
}

/// Returns the raw and normalized score of each node, or the status with which scoring stopped.
pub fn scores(
    plugin: &dyn Plugin,
    pod: &str,
    nodes: &[&str],
    pods: &[&str],
) -> Result<Vec<(i64, i64)>, Status> {
    run_scores(plugin, &fixture(nodes, pods), pod)
}

/// Like `scores`, on a fixture. Returns `None` if the plugin is skipped, and panics if it fails.
pub fn scores_in(plugin: &dyn Plugin, fixture: &HandleFixture, pod: &str) -> Option<Vec<(i64, i64)>> {
    run_scores(plugin, fixture, pod).inspect_err(|status| assert!(status.is_skip(), "{status:?}")).ok()
}

fn run_scores(plugin: &dyn Plugin, fixture: &HandleFixture, pod: &str) -> Result<Vec<(i64, i64)>, Status> {
    let (pod, mut state) = (pod_info(pod), CycleState::new());
    let handle = fixture.handle();
    let nodes = fixture.snapshot.list();
    if let Some(pre_score) = plugin.as_pre_score() {
        require_success(pre_score.pre_score(&handle, &mut state, &pod, NodeList::of(nodes)))?;
    }
    let score = plugin.as_score().unwrap();
    let raw: Vec<i64> =
        nodes.iter().map(|node| score.score(&handle, &state, &pod, node)).collect::<Result<_, _>>()?;
    let positions: Vec<usize> = (0..nodes.len()).collect();
    let each = |scores| match scores {
        NodeScores::Each(scores) => scores,
        NodeScores::Equal(score) => vec![score; nodes.len()],
    };
    assert_eq!(
        score.score_nodes(&handle, &state, &pod, &positions).map(each).as_ref(),
        Ok(&raw),
        "the batch form differs"
    );
    let mut normalized = raw.clone();
    if let Some(extensions) = score.score_extensions() {
        require_success(extensions.normalize_score(
            &handle,
            &state,
            &pod,
            NodeList::of(nodes),
            &mut normalized,
        ))?;
    }
    Ok(raw.into_iter().zip(normalized).collect())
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
