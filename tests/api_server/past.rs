//! Tests rewinding a served sandbox.

use schedscope::apiserver::watch_cache::WatchCache;
use schedscope::sandbox::store::resources::ResourceId;
use schedscope::session::stepper::Stepper;
use schedscope::session::{BackTo, SessionCommand};
use schedscope::testkit::sandboxes::{START, node, pod, sandbox};

#[test]
fn rewind_forces_watchers_of_changed_resources_to_relist() {
    let manifest = [node("a", "4"), pod("web", "1", "", "")].concat();
    let mut simulator = sandbox(&manifest);
    simulator.enable_change_feed();
    let mut stepper = Stepper::new(simulator);
    let mirror = WatchCache::new(1_000, START);
    stepper.serve_api(std::sync::Arc::clone(&mirror));
    let pods = ResourceId::of("", "pods").unwrap();
    let events = ResourceId::of("", "events").unwrap();
    let node_of = || {
        let listed = mirror.list(pods, None);
        listed.objects[0].document()["spec"]["nodeName"].as_str().map(str::to_owned)
    };
    let begin = mirror.version();
    assert_eq!(node_of(), None);
    stepper.command(SessionCommand::StepCycle);
    stepper.publish();
    assert_eq!(node_of().as_deref(), Some("a"));
    let (changes, bound) = mirror.changes_since(pods, begin).unwrap();
    assert!(!changes.is_empty());
    assert_eq!(mirror.list(events, None).objects.len(), 1, "Scheduled");
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    stepper.publish();
    assert_eq!(node_of(), None);
    assert!(mirror.changes_since(pods, bound).is_err(), "what was seen is no longer so");
    assert!(mirror.version() > bound, "no version stands for two states");
    assert_eq!(mirror.list(events, None).objects.len(), 0, "what was said later was not said");
    let nodes = ResourceId::of("", "nodes").unwrap();
    assert!(mirror.changes_since(nodes, begin).is_ok(), "unchanged resources are not relisted");
}
