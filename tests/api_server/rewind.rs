//! Tests rewinding a served sandbox.

use schedscope::apiserver::watch_cache::WatchCache;
use schedscope::sandbox::store::resources::ResourceId;
use schedscope::session::{BackTo, Backend as _, NavigateCommand, RunCommand, SandboxBackend};
use schedscope::testkit::sandboxes::{START, node, pod, sandbox};

#[test]
fn rewind_forces_watchers_of_changed_resources_to_relist() {
    let manifest = [node("a", "4"), pod("web", "1", "", "")].concat();
    let mut served = sandbox(&manifest);
    served.enable_change_feed();
    let mut backend = SandboxBackend::new(served);
    let cache = WatchCache::new(1_000, START);
    backend.serve_api(std::sync::Arc::clone(&cache));
    let pods = ResourceId::of("", "pods").unwrap();
    let events = ResourceId::of("", "events").unwrap();
    let node_of = || {
        let listed = cache.list(pods, None);
        listed.objects[0].to_value()["spec"]["nodeName"].as_str().map(str::to_owned)
    };
    let start = cache.version();
    assert_eq!(node_of(), None);
    backend.command(RunCommand::StepCycle);
    backend.publish();
    assert_eq!(node_of().as_deref(), Some("a"));
    let (changes, bound) = cache.changes_since(pods, start).unwrap();
    assert!(!changes.is_empty());
    assert_eq!(cache.list(events, None).objects.len(), 1, "Scheduled");
    backend.command(NavigateCommand::Back(BackTo::Cycle));
    backend.publish();
    assert_eq!(node_of(), None);
    assert!(cache.changes_since(pods, bound).is_err(), "watchers of rewound pods must relist");
    assert!(cache.version() > bound, "resource versions are never reused");
    assert_eq!(cache.list(events, None).objects.len(), 0, "later Events are removed");
    let nodes = ResourceId::of("", "nodes").unwrap();
    assert!(cache.changes_since(nodes, start).is_ok(), "unchanged resources are not relisted");
}
