//! Unit tests of the cache operations.

use super::*;

fn cache_with(nodes: impl IntoIterator<Item = Node>) -> Cache {
    let mut cache = Cache::default();
    for node in nodes {
        cache.put_node(Arc::new(node));
    }
    cache
}

fn milli_cpu_on(cache: &mut Cache, node: &str) -> i64 {
    snapshot_of(cache).get(node).unwrap().requested().milli_cpu
}

#[test]
fn an_assumed_pod_counts_until_it_is_forgotten() {
    let mut cache = cache_with([node("n")]);
    let p = pod("p", "n", 100);
    cache.assume_pod(Arc::clone(&p)).unwrap();
    assert!(cache.is_assumed_pod(&p.pod));
    assert_eq!(milli_cpu_on(&mut cache, "n"), 100);
    assert_eq!(cache.assumed_pods().count(), 1);
    cache.forget_pod(&p.pod).unwrap();
    assert!(!cache.is_assumed_pod(&p.pod));
    assert_eq!(milli_cpu_on(&mut cache, "n"), 0);
    assert_eq!(cache.pod_count(), 0);
}

#[test]
fn binding_an_assumed_pod_confirms_it_without_double_counting() {
    let mut cache = cache_with([node("n")]);
    let p = pod("p", "n", 100);
    cache.assume_pod(Arc::clone(&p)).unwrap();
    cache.add_pod(Arc::clone(&p)).unwrap();
    assert!(!cache.is_assumed_pod(&p.pod));
    assert_eq!(milli_cpu_on(&mut cache, "n"), 100);
}

#[test]
fn an_assumed_pod_that_is_bound_elsewhere_moves() {
    let mut cache = cache_with([node("n"), node("m")]);
    cache.assume_pod(pod("p", "n", 100)).unwrap();
    cache.add_pod(pod("p", "m", 100)).unwrap();
    assert_eq!(milli_cpu_on(&mut cache, "n"), 0);
    assert_eq!(milli_cpu_on(&mut cache, "m"), 100);
    assert_eq!(cache.pod_count(), 1);
}

#[test]
fn update_pod_replaces_its_requests() {
    let mut cache = cache_with([node("n")]);
    let old = pod("p", "n", 100);
    cache.add_pod(Arc::clone(&old)).unwrap();
    cache.update_pod(&old.pod, pod("p", "n", 40)).unwrap();
    assert_eq!(milli_cpu_on(&mut cache, "n"), 40);
    assert_eq!(cache.get_pod(&old.pod).unwrap().resources.requests.milli_cpu, 40);
}

#[test]
fn error_messages_match_kube_scheduler() {
    let mut cache = cache_with([node("n")]);
    let p = pod("p", "n", 100);
    let text = |result: Result<(), CacheError>| result.unwrap_err().to_string();
    assert_eq!(
        text(cache.update_pod(&p.pod, Arc::clone(&p))),
        "pod uid-p(default/p) is not added to scheduler cache, so cannot be updated"
    );
    assert_eq!(
        text(cache.remove_pod(&p.pod)),
        "pod uid-p(default/p) is not found in scheduler cache, so cannot be removed from it"
    );
    assert_eq!(
        cache.get_pod(&p.pod).unwrap_err().to_string(),
        "pod uid-p(default/p) does not exist in scheduler cache"
    );
    // Forgetting a pod that is not in the cache is not an error.
    cache.forget_pod(&p.pod).unwrap();

    cache.assume_pod(Arc::clone(&p)).unwrap();
    assert_eq!(
        text(cache.assume_pod(Arc::clone(&p))),
        "pod uid-p(default/p) is in the cache, so can't be assumed"
    );
    assert_eq!(
        text(cache.update_pod(&p.pod, Arc::clone(&p))),
        "assumed pod uid-p(default/p) should not be updated"
    );
    assert_eq!(
        text(cache.forget_pod(&pod("p", "m", 100).pod)),
        "pod uid-p(default/p) was assumed on m but assigned to n"
    );

    cache.add_pod(Arc::clone(&p)).unwrap();
    assert_eq!(text(cache.add_pod(Arc::clone(&p))), "pod uid-p(default/p) was already in added state");
    assert_eq!(text(cache.forget_pod(&p.pod)), "pod uid-p(default/p) wasn't assumed so cannot be forgotten");
    assert_eq!(text(cache.remove_node(&node("m"))), "node m is not found");
    let mut without_uid = Pod::clone(&p.pod);
    without_uid.metadata.uid = "".into();
    assert_eq!(text(cache.remove_pod(&without_uid)), "cannot get cache key for pod with empty UID");
    // The failed operations left the cache unchanged.
    assert_eq!(milli_cpu_on(&mut cache, "n"), 100);
}

#[test]
fn pod_can_be_added_before_its_node() {
    let mut cache = Cache::default();
    cache.add_pod(pod("p", "n", 100)).unwrap();
    assert!(names(&snapshot_of(&mut cache)).is_empty());
    let info = cache.put_node(Arc::new(node("n")));
    assert_eq!(info.requested().milli_cpu, 100);
    assert_eq!(milli_cpu_on(&mut cache, "n"), 100);
}

#[test]
fn removed_node_keeps_its_entry_until_its_pods_are_removed() {
    let mut cache = cache_with([node("n")]);
    let p = pod("p", "n", 100);
    cache.add_pod(Arc::clone(&p)).unwrap();
    cache.remove_node(&node("n")).unwrap();
    assert!(names(&snapshot_of(&mut cache)).is_empty());
    assert_eq!((cache.node_count(), cache.pod_count()), (1, 1));
    assert!(cache.get_pod(&p.pod).is_ok());
    assert_eq!(cache.remove_node(&node("n")), Err(CacheError::UnknownNode { name: "n".into() }));
    cache.remove_pod(&p.pod).unwrap();
    assert_eq!((cache.node_count(), cache.pod_count()), (0, 0));
}

#[test]
fn re_added_node_keeps_its_pods() {
    let mut cache = cache_with([node("n")]);
    let mut snapshot = snapshot_of(&mut cache);
    cache.add_pod(pod("p", "n", 100)).unwrap();
    cache.remove_node(&node("n")).unwrap();
    cache.update_snapshot(&mut snapshot);
    assert!(names(&snapshot).is_empty());
    cache.put_node(Arc::new(with_cpu("n", 8)));
    cache.update_snapshot(&mut snapshot);
    let info = snapshot.get("n").unwrap();
    assert_eq!((info.requested().milli_cpu, info.allocatable().milli_cpu), (100, 8000));
}

#[test]
fn update_pod_moves_a_pod_whose_node_changed() {
    let mut cache = cache_with([node("n"), node("m")]);
    let old = pod("p", "n", 100);
    cache.add_pod(Arc::clone(&old)).unwrap();
    cache.update_pod(&old.pod, pod("p", "m", 100)).unwrap();
    assert_eq!(milli_cpu_on(&mut cache, "m"), 100);
    cache.remove_pod(&old.pod).unwrap();
    assert_eq!(milli_cpu_on(&mut cache, "m"), 0);
}

#[test]
fn nodes_are_listed_round_robin_across_zones() {
    let mut cache = cache_with([
        in_zone("a1", "r", "a"),
        in_zone("a2", "r", "a"),
        in_zone("a3", "r", "a"),
        node("none"),
        in_zone("b1", "r", "b"),
        in_zone("b2", "r", "b"),
    ]);
    assert_eq!(names(&snapshot_of(&mut cache)), ["a1", "none", "b1", "a2", "b2", "a3"]);
    cache.remove_node(&in_zone("a1", "r", "a")).unwrap();
    assert_eq!(names(&snapshot_of(&mut cache)), ["a2", "none", "b1", "a3", "b2"]);
    cache.remove_node(&node("none")).unwrap();
    cache.put_node(Arc::new(node("none")));
    assert_eq!(names(&snapshot_of(&mut cache)), ["a2", "b1", "none", "a3", "b2"]);
}

#[test]
fn zone_key_includes_region_and_prefers_beta_labels() {
    let mut old_labels = in_zone("old", "r", "x");
    old_labels.metadata.labels.insert("failure-domain.beta.kubernetes.io/zone".into(), "a".into());
    let mut cache = cache_with([
        in_zone("a1", "r", "a"),
        old_labels,
        in_zone("other-region", "s", "a"),
        in_zone("a2", "r", "a"),
    ]);
    assert_eq!(names(&snapshot_of(&mut cache)), ["a1", "other-region", "old", "a2"]);
}

#[test]
fn node_that_changes_zone_moves_to_its_end_when_list_is_rebuilt() {
    let mut cache = cache_with([in_zone("a", "r", "1"), in_zone("b", "r", "1"), in_zone("c", "r", "2")]);
    let mut snapshot = snapshot_of(&mut cache);
    assert_eq!(names(&snapshot), ["a", "c", "b"]);
    cache.put_node(Arc::new(in_zone("a", "r", "2")));
    cache.update_snapshot(&mut snapshot);
    assert_eq!(names(&snapshot), ["a", "c", "b"]);
    cache.put_node(Arc::new(in_zone("d", "r", "3")));
    cache.update_snapshot(&mut snapshot);
    assert_eq!(names(&snapshot), ["b", "c", "d", "a"]);
}

#[test]
fn a_snapshot_shares_the_nodes_that_did_not_change() {
    let mut cache = cache_with([node("n"), node("m")]);
    let mut snapshot = snapshot_of(&mut cache);
    let before = snapshot.clone();
    cache.assume_pod(pod("p", "n", 100)).unwrap();
    cache.update_snapshot(&mut snapshot);
    assert_eq!(before.get("n").unwrap().requested().milli_cpu, 0);
    assert_eq!(snapshot.get("n").unwrap().requested().milli_cpu, 100);
    assert!(Arc::ptr_eq(before.get("m").unwrap(), snapshot.get("m").unwrap()));
    let again = snapshot.clone();
    cache.update_snapshot(&mut snapshot);
    assert!(again.list().iter().zip(snapshot.list()).all(|(a, b)| Arc::ptr_eq(a, b)));
}

#[test]
fn one_cache_serves_several_snapshots() {
    let mut cache = cache_with([node("n")]);
    let mut one = snapshot_of(&mut cache);
    cache.assume_pod(pod("p", "n", 100)).unwrap();
    let mut other = snapshot_of(&mut cache);
    cache.put_node(Arc::new(node("m")));
    cache.update_snapshot(&mut one);
    cache.update_snapshot(&mut other);
    assert_eq!(one, other);
}

#[test]
fn image_node_count_is_refreshed_only_when_the_node_changes() {
    let mut cache = cache_with([with_images("a", &[(&["img:1", "img@sha"], 10)])]);
    let mut snapshot = snapshot_of(&mut cache);
    let state = |snapshot: &Snapshot, node: &str, image: &str| {
        snapshot.get(node).unwrap().image_states().get(image).map(|state| (state.size, state.num_nodes))
    };
    assert_eq!(state(&snapshot, "a", "img:1"), Some((10, 1)));

    // The size comes from the first node that reported the image.
    cache.put_node(Arc::new(with_images("b", &[(&["img:1"], 99)])));
    cache.update_snapshot(&mut snapshot);
    assert_eq!(state(&snapshot, "b", "img:1"), Some((10, 2)));
    assert_eq!(state(&snapshot, "a", "img:1"), Some((10, 1)));
    cache.assume_pod(pod("p", "a", 1)).unwrap();
    cache.update_snapshot(&mut snapshot);
    assert_eq!(state(&snapshot, "a", "img:1"), Some((10, 2)));
    assert_eq!(state(&snapshot, "a", "img@sha"), Some((10, 1)));

    cache.remove_node(&node("a")).unwrap();
    cache.put_node(Arc::new(with_images("b", &[(&["img:1"], 99)])));
    cache.update_snapshot(&mut snapshot);
    assert_eq!(state(&snapshot, "b", "img:1"), Some((99, 1)));
    cache.put_node(Arc::new(node("b")));
    cache.update_snapshot(&mut snapshot);
    assert_eq!(state(&snapshot, "b", "img:1"), None);
}

#[test]
fn preparing_a_snapshot_does_not_change_its_first_update() {
    let changes: [fn(&mut Cache); 3] = [
        |cache| cache.assume_pod(pod("p", "a", 1)).unwrap(),
        |cache| drop(cache.put_node(Arc::new(with_images("c", &[(&["img"], 1)])))),
        |cache| cache.remove_node(&node("b")).unwrap(),
    ];
    for change in changes {
        let mut cache = cache_with(["a", "b"].map(|name| with_images(name, &[(&["img"], 1)])));
        let (mut prepared, mut snapshot) = (cache.clone(), Snapshot::default());
        prepared.prepare_snapshot(&mut snapshot);
        change(&mut cache);
        change(&mut prepared);
        prepared.update_snapshot(&mut snapshot);
        assert_eq!(snapshot, snapshot_of(&mut cache));
    }
}

#[test]
fn duplicate_image_name_counts_once() {
    let mut cache = cache_with([with_images("a", &[(&["img", "img"], 1), (&["img"], 2)])]);
    let snapshot = snapshot_of(&mut cache);
    let state = snapshot.get("a").unwrap().image_states()["img"];
    assert_eq!((state.size, state.num_nodes), (1, 1));
}
