//! Tests that workloads written through the API are reconciled and that their status is updated.

use std::sync::Arc;

use serde_json::{Value, json};

use schedscope_api::NamespacedName;
use schedscope_sandbox::simulator::Simulator;
use schedscope_sandbox::store::requests::{ClientRequest, ClientVerb, DeleteOptions};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::{self, UpdateScope};
use schedscope_sandbox::testkit::sandboxes::drain;

use super::fixture::{SECOND, living, names, nodes, run_for};

const NAMESPACE: &str = "{apiVersion: v1, kind: Namespace, metadata: {name: default}}\n---\n";

fn request(simulator: &mut Simulator, verb: ClientVerb) {
    let resource = ResourceId::of("apps", "deployments").unwrap();
    let key = NamespacedName::new("default", "web");
    let answer = simulator.execute_request(&ClientRequest { resource, key, verb });
    drain(simulator);
    answer.unwrap_or_else(|refusal| panic!("{refusal:?}"));
}

fn document(simulator: &Simulator) -> Arc<Value> {
    let resource = ResourceId::of("apps", "deployments").unwrap();
    unstructured::get(simulator.api(), resource, &NamespacedName::new("default", "web")).unwrap()
}

#[test]
fn deployment_created_by_a_client_is_reconciled_and_reports_status() {
    let mut simulator = living(&(NAMESPACE.to_owned() + &nodes(2)));
    simulator.enable_change_feed();
    let labels = json!({"app": "web"});
    let wanted = json!({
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
    request(&mut simulator, ClientVerb::Create(Arc::new(wanted)));
    run_for(&mut simulator, 60 * SECOND);
    assert_eq!(names(&simulator, "web-").len(), 3);
    assert_eq!(document(&simulator)["status"]["readyReplicas"], 3);
    let mut larger = Value::clone(&document(&simulator));
    larger["spec"]["replicas"] = json!(5);
    request(&mut simulator, ClientVerb::Update(Arc::new(larger), UpdateScope::Main));
    run_for(&mut simulator, 60 * SECOND);
    assert_eq!(names(&simulator, "web-").len(), 5);
    request(&mut simulator, ClientVerb::Delete(DeleteOptions::default()));
    run_for(&mut simulator, 60 * SECOND);
    assert!(names(&simulator, "web-").is_empty());
    assert!(simulator.controllers_view().unwrap().workloads.is_empty());
}
