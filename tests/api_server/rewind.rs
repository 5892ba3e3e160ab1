//! Tests rewinding a served sandbox.

use std::sync::{Arc, mpsc};

use futures::FutureExt as _;
use schedscope_api::NamespacedName;
use schedscope_apiserver::publish::SessionWriter;
use schedscope_apiserver::watch_cache::WatchCache;
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::store::field_manager::FieldManager;
use schedscope_sandbox::store::requests::{ClientRequest, ClientVerb};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::UpdateScope;
use schedscope_sandbox::testkit::sandboxes::{START, node, pod, sandbox};
use schedscope_session::{BackTo, Backend as _, NavigateCommand, RunCommand, SandboxBackend};
use serde_json::{Value, json};

#[test]
fn rewind_forces_watchers_of_changed_resources_to_relist() {
    let manifest = [node("a", "4"), pod("web", "1", "", "")].concat();
    let mut served = sandbox(&manifest);
    served.enable_change_feed();
    let mut backend = SandboxBackend::new(served);
    let cache = WatchCache::new(1_000, START);
    backend.serve_api(Arc::clone(&cache));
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

/// Applies `data` to a ConfigMap as a client does, and returns the status code of the error, if any.
fn apply(backend: &mut SandboxBackend, manager: &str, data: &Value, is_forced: bool) -> Option<u16> {
    let request = ClientRequest {
        resource: ResourceId::of("", "configmaps").unwrap(),
        key: NamespacedName::new("shop", "settings"),
        verb: ClientVerb::Apply {
            config: Arc::new(json!({"data": data})),
            scope: UpdateScope::Main,
            is_forced,
        },
        manager: FieldManager { name: manager.to_owned(), subresource: String::new() },
    };
    let (sender, tickets) = mpsc::channel();
    let writer = SessionWriter::new(move |ticket| sender.send(ticket).is_ok());
    let mut reply = std::pin::pin!(writer.write(request, false));
    assert!(reply.as_mut().now_or_never().is_none());
    backend.handle_event(tickets.try_recv().unwrap());
    reply.now_or_never().unwrap().err().map(|error| error.code)
}

#[test]
fn rewind_restores_field_ownership() {
    let namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n---\n".to_owned();
    let mut served = sandbox(&[namespace, node("a", "4"), pod("web", "1", "", "")].concat());
    served.enable_change_feed();
    let mut backend = SandboxBackend::new(served);
    let cache = WatchCache::new(1_000, START);
    backend.serve_api(Arc::clone(&cache));
    let stored = || {
        let map = cache.list(ResourceId::of("", "configmaps").unwrap(), None).objects[0].to_value();
        (map["data"].clone(), map["metadata"]["managedFields"].clone())
    };
    assert_eq!(apply(&mut backend, "a", &json!({"x": "1", "y": "1"}), false), None);
    let before = stored();
    backend.command(RunCommand::StepCycle);
    assert_eq!(apply(&mut backend, "b", &json!({"y": "2"}), true), None);
    let after = stored();
    assert_eq!(after.1[1]["fieldsV1"], json!({"f:data": {"f:y": {}}}));

    let start = NavigateCommand::Seek(SeekTo::Position(1));
    for (command, expected) in [
        (NavigateCommand::Back(BackTo::Cycle), &before),
        (NavigateCommand::Redo, &after),
        (start.clone(), &before),
        (NavigateCommand::ToEnd, &after),
        (start, &before),
        (NavigateCommand::Fork, &before),
    ] {
        backend.command(command);
        backend.publish();
        assert_eq!(stored(), *expected);
    }
    assert_eq!(apply(&mut backend, "b", &json!({"y": "2"}), false), Some(409), "a owns y again");
    assert_eq!(apply(&mut backend, "a", &json!({"x": "1"}), false), None);
    assert_eq!(stored().0, json!({"x": "1"}));
}
