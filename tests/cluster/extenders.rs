//! An extender that creates real Bindings, as those of GPU sharing projects do.

use serde_json::json;

use super::harness::{ControlPlane, Options, is_bound, kubectl};
use super::serve_process::ServeProcess;
use crate::support::extender::{ExtenderServer, accept_all};
use crate::support::process::Command;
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
