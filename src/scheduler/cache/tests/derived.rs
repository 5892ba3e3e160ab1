//! Tests that a snapshot's incrementally updated derived data equals that of a rebuilt snapshot.

use std::sync::Arc;

use crate::cache::Cache;
use crate::framework::{PodInfo, Snapshot};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Rng, Str};

const NODES: [&str; 4] = ["a", "b", "c", "d"];

fn node(rng: &mut Rng, name: &str) -> Arc<Node> {
    let mut node = Node::default();
    node.metadata.name = Str::from(name);
    node.metadata.labels.insert(Str::from("zone"), Str::from(["x", "y"][rng.below(2)]));
    Arc::new(node)
}

fn pod(rng: &mut Rng, uid: usize) -> Arc<PodInfo> {
    let mut pod = Pod::default();
    pod.metadata.uid = Str::from(uid.to_string());
    pod.metadata.labels.insert(Str::from("app"), Str::from(["web", "db"][rng.below(2)]));
    pod.spec.node_name = Str::from(NODES[rng.below(NODES.len())]);
    Arc::new(PodInfo::new(Arc::new(pod)))
}

#[test]
fn incremental_equals_rebuilt() {
    for seed in 0..20 {
        let mut rng = Rng::new(seed);
        let mut cache = Cache::default();
        let mut snapshot = Snapshot::default();
        let mut pods: Vec<Arc<PodInfo>> = Vec::new();
        for step in 0..200 {
            match rng.below(6) {
                0 => {
                    let name = NODES[rng.below(NODES.len())];
                    cache.put_node(node(&mut rng, name));
                }
                // Removing an unknown node returns an error and changes nothing.
                1 => drop(cache.remove_node(&node(&mut rng, NODES[step % NODES.len()]))),
                2 if !pods.is_empty() => {
                    let removed = pods.swap_remove(rng.below(pods.len()));
                    assert_eq!(cache.remove_pod(&removed.pod), Ok(()));
                }
                _ => {
                    let pod = pod(&mut rng, step);
                    assert_eq!(cache.add_pod(Arc::clone(&pod)), Ok(()));
                    pods.push(pod);
                }
            }
            // Derived data is built on first access and updated incrementally afterward.
            cache.update_snapshot(&mut snapshot);
            let mut rebuilt = Snapshot::default();
            cache.clone().update_snapshot(&mut rebuilt);
            assert_eq!(snapshot, rebuilt, "seed {seed}, step {step}");
            assert_eq!(snapshot.pods(), rebuilt.pods(), "seed {seed}, step {step}");
            let domains = [&snapshot, &rebuilt].map(|snapshot| snapshot.domains("zone"));
            let [ours, theirs] =
                domains.map(|it| (0..rebuilt.num_nodes()).map(|at| it.at(at)).collect::<Vec<_>>());
            assert_eq!(ours, theirs, "seed {seed}, step {step}");
            for (position, node) in snapshot.list().iter().enumerate() {
                assert_eq!(snapshot.position_of(node), Some(position), "seed {seed}, step {step}");
            }
        }
    }
}
