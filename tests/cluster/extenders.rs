//! An extender that creates real Bindings, as those of GPU sharing projects do.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, controlplane, is_bound, kubectl};
use super::serve_process::ServeProcess;
use crate::support::extender::{ExtenderServer, accept_all};
use crate::support::process::{Command, program};
use crate::support::wait::wait_for;

/// Starts an extender that binds with kubectl, and marks each pod that it binds.
fn binding_extender(cluster: &ControlPlane) -> ExtenderServer {
    let kubeconfig = cluster.kubeconfig();
    let kubectl = kubectl();

    ExtenderServer::start(move |verb, request| {
        if verb != "bind" {
            return accept_all(verb, request);
        }

        // The API server copies the annotations of a Binding to its pod.
        let binding = json!({
            "apiVersion": "v1", "kind": "Binding", "target": {"kind": "Node", "name": request["Node"]},
            "metadata": {"name": request["PodName"], "annotations": {"bound-by": "extender"}},
        });
        let mut create = Command::new(&kubectl);
        create.args(["create", "--validate=false", "-f", "-"]).env("KUBECONFIG", &kubeconfig);
        create.input(binding.to_string()).output().unwrap().status.success().then(|| json!({}))
    })
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_binds_through_an_extender_and_no_analysis_does() {
    let cluster = ControlPlane::start(Options::default());
    let cordon = |is_cordoned: bool| {
        let patch = json!({"spec": {"unschedulable": is_cordoned}});
        cluster.send("PATCH", "/api/v1/nodes/n0", "application/merge-patch+json", &patch).unwrap();
    };
    cluster.create_node("n0", "z0");
    cordon(true);
    cluster.create_pod("web", "ours", "100m");

    let extender = binding_extender(&cluster);
    let mut configuration = extender.configuration();
    configuration["profiles"] = json!([{"schedulerName": "ours"}]);
    let file = tempfile::NamedTempFile::with_suffix(".json").unwrap();
    std::fs::write(file.path(), configuration.to_string()).unwrap();
    let config = ["--config", file.path().to_str().unwrap()];

    for question in [&["fix", "web"][..], &["whatif", "uncordon", "n0"]] {
        let mut command = Command::schedscope();
        command.args(question).args(config).arg("--allow-extenders").env("KUBECONFIG", cluster.kubeconfig());
        let output = command.output().unwrap();

        assert_eq!(Vec::from_iter(extender.take_verbs()), ["filter"], "{output:?}");
        assert!(!is_bound(&cluster, "web"), "{output:?}");
    }

    cordon(false);
    let _served = ServeProcess::start(&cluster, &config);
    wait_for("the pod is bound", || is_bound(&cluster, "web"));
    assert_eq!(cluster.pod("web").unwrap()["metadata"]["annotations"]["bound-by"], "extender");
}

/// Lets a scheduler bind one pod and preempt it with another. Returns the first request for each verb, without what differs
/// between two clusters.
fn requests_of(program: &std::path::Path, subcommand: &str, flags: &[&str]) -> BTreeMap<String, Value> {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_node("n1", "z0");
    let provider = json!({"spec": {"providerID": "cloud://unread-id"}});
    cluster.send("PATCH", "/api/v1/nodes/n0", "application/merge-patch+json", &provider).unwrap();
    let class = json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 9});
    cluster.create("priorityclasses", class);

    let requests = Arc::new(Mutex::new(BTreeMap::new()));
    let log = Arc::clone(&requests);
    let extender = ExtenderServer::start(move |verb, request| {
        log.lock().unwrap().entry(verb.to_owned()).or_insert_with(|| comparable(request.clone()));
        accept_all(verb, request)
    });
    let mut configuration = extender.configuration();
    configuration["extenders"][0]["nodeCacheCapable"] = json!(false);
    configuration["extenders"][0]["bindVerb"] = json!("");
    configuration["clientConnection"] = json!({"kubeconfig": cluster.kubeconfig()});
    configuration["profiles"] = json!([{"schedulerName": "ours"}]);
    let file = tempfile::NamedTempFile::with_suffix(".json").unwrap();
    std::fs::write(file.path(), configuration.to_string()).unwrap();

    let create = |name: &str, mut spec: Value| {
        let env = json!([{"name": "PASSWORD", "value": "unread-value"}]);
        spec["containers"] =
            json!([{"name": "c", "image": "x", "env": env, "resources": {"requests": {"cpu": "3"}}}]);
        cluster.create_pod_with(name, "ours", "3", spec);
    };
    let flags = [&["--leader-elect=false", "--config", file.path().to_str().unwrap()], flags].concat();
    let mut scheduler = ServeProcess::spawn(program, &[subcommand], &cluster.kubeconfig(), &flags);
    create("first", json!({}));
    wait_for("the pod is bound", || is_bound(&cluster, "first"));
    cluster.delete_pod("first");

    create("victim", json!({"nodeName": "n0"}));
    create(
        "preemptor",
        json!({"priorityClassName": "high", "nodeSelector": {"kubernetes.io/hostname": "n0"}}),
    );
    wait_for("the victims are offered", || requests.lock().unwrap().contains_key("preempt"));
    scheduler.end();
    requests.lock().unwrap().clone()
}

fn comparable(mut value: Value) -> Value {
    // kube-scheduler removes `managedFields` only from pods.
    const UNSTABLE: [&str; 6] =
        ["uid", "resourceVersion", "creationTimestamp", "managedFields", "conditions", "name"];
    let is_token = |name: &Value| name.as_str().is_some_and(|name| name.starts_with("kube-api-access-"));

    match &mut value {
        Value::Object(fields) => {
            fields
                .retain(|key, field| !UNSTABLE.contains(&key.as_str()) || key == "name" && !is_token(field));
            fields.values_mut().for_each(|field| *field = comparable(field.take()));
        }
        Value::Array(items) => {
            items.iter_mut().for_each(|item| *item = comparable(item.take()));
            items.sort_by_key(|item| item["metadata"]["name"].to_string());
        }
        _ => {}
    }
    value
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_extender_gets_the_same_objects_as_from_kube_scheduler_and_no_recording_has_them() {
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("session.rec");
    let theirs = requests_of(controlplane(), "kube-scheduler", &[]);
    let ours = requests_of(program(), "serve", &["--record", recording.to_str().unwrap()]);

    assert_eq!(Vec::from_iter(theirs.keys()), ["filter", "preempt", "prioritize"]);
    assert!(["unread-id", "unread-value"].iter().all(|field| theirs["filter"].to_string().contains(field)));
    assert_eq!(ours, theirs);

    let recorded = std::fs::read_to_string(recording).unwrap();
    assert!(recorded.contains("preemptor") && !recorded.contains("unread-"), "{recorded}");
}
