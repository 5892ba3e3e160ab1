//! Tests that workloads written through the API are reconciled and that their status is updated.

use std::sync::Arc;

use serde_json::{Value, json};

use schedscope_api::NamespacedName;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::store::field_manager::FieldManager;
use schedscope_sandbox::store::requests::{ClientRequest, ClientVerb, DeleteOptions};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::{self, UpdateScope};
use schedscope_sandbox::testkit::sandboxes::drain;

use super::fixture::{SECOND, names, nodes, run_for, with_all_controllers};

const NAMESPACE: &str = "{apiVersion: v1, kind: Namespace, metadata: {name: default}}\n---\n";

fn request(sandbox: &mut Sandbox, verb: ClientVerb) {
    let resource = ResourceId::of("apps", "deployments").unwrap();
    let key = NamespacedName::new("default", "web");
    let result =
        sandbox.execute_request(&ClientRequest { resource, key, verb, manager: FieldManager::default() });
    drain(sandbox);
    result.unwrap_or_else(|status| panic!("{status:?}"));
}

fn document(sandbox: &Sandbox) -> Arc<Value> {
    let resource = ResourceId::of("apps", "deployments").unwrap();
    unstructured::get(sandbox.api(), resource, &NamespacedName::new("default", "web")).unwrap()
}

#[test]
fn deployment_created_by_a_client_is_reconciled_and_reports_status() {
    let mut sandbox = with_all_controllers(&(NAMESPACE.to_owned() + &nodes(2)));
    sandbox.enable_change_feed();
    let labels = json!({"app": "web"});
    let deployment = json!({
        "metadata": {"name": "web"},
        "spec": {
            "replicas": 3,
            "selector": {"matchLabels": labels},
            "template": {
                "metadata": {"labels": labels},
                "spec": {"containers": [{"name": "web", "image": "nginx:1"}]},
            },
        },
    });
    request(&mut sandbox, ClientVerb::Create(Arc::new(deployment)));
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(names(&sandbox, "web-").len(), 3);
    assert_eq!(document(&sandbox)["status"]["readyReplicas"], 3);
    let mut larger = Value::clone(&document(&sandbox));
    larger["spec"]["replicas"] = json!(5);
    request(&mut sandbox, ClientVerb::Update(Arc::new(larger), UpdateScope::Main));
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(names(&sandbox, "web-").len(), 5);
    request(&mut sandbox, ClientVerb::Delete(DeleteOptions::default()));
    run_for(&mut sandbox, 60 * SECOND);
    assert!(names(&sandbox, "web-").is_empty());
    assert!(super::fixture::rows(&sandbox).is_empty());
}
