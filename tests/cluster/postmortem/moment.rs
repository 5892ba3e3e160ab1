//! A moment of one cluster's history, applied to another cluster.

use std::path::Path;

use serde_json::json;

use super::Observer;
use crate::cluster::harness::{ControlPlane, Options, kubectl};
use crate::support::process::Command;
use crate::support::wait::wait_for;

fn apply(cluster: &ControlPlane, file: &Path) {
    let cache = tempfile::tempdir().unwrap();
    let mut command = Command::new(kubectl());
    command.arg("--kubeconfig").arg(cluster.kubeconfig()).arg("--cache-dir").arg(cache.path());

    let output = command.args(["apply", "--validate=strict", "-f"]).arg(file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

fn extract(location: &str, file: &Path) {
    let output = Command::schedscope().args(["dump", "--rec", location, "-o"]).arg(file).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

fn node_of_web(cluster: &ControlPlane) -> Option<String> {
    let pod =
        cluster.send("GET", "/api/v1/namespaces/team/pods/web", "application/json", &json!({})).unwrap();
    pod["spec"]["nodeName"].as_str().map(str::to_owned)
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn another_cluster_accepts_an_extracted_moment_and_schedules_its_pending_pod() {
    let source = ControlPlane::start(Options { has_scheduler: true, ..Options::default() });
    source.create_node("n0", "z0");
    source.create_node("n1", "z1");
    let observer = Observer::start(&source.kubeconfig(), "1.36");
    apply(&source, &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/postmortem/moment.yaml"));
    wait_for("web is bound", || node_of_web(&source).is_some());
    let history = observer.stop(&source);
    // A process runs one control plane at a time.
    drop(source);

    let (_, report) = history.query("explain web -n team", "end");
    let created = report["events"][0]["time"].as_str().unwrap();
    let file = history.0.path().join("moment.json");
    extract(&format!("{}@{created}", history.path().display()), &file);
    assert!(!std::fs::read_to_string(&file).unwrap().contains(r#""nodeName":"n1""#));

    let copy = ControlPlane::start(Options { has_scheduler: true, ..Options::default() });
    apply(&copy, &file);
    // Admission has tainted the new nodes as not ready.
    for node in ["n0", "n1"] {
        let untainted = json!({"spec": {"taints": null}});
        copy.send("PATCH", &format!("/api/v1/nodes/{node}"), "application/merge-patch+json", &untainted)
            .unwrap();
    }
    wait_for("the other scheduler binds web", || node_of_web(&copy).is_some());

    // This control plane does not run the admission plugin that requires it.
    assert_eq!(copy.list("v1", "ServiceAccount", "serviceaccounts", Some("team")).len(), 1);
    let volumes = copy.list("v1", "PersistentVolume", "persistentvolumes", None);
    assert!(
        volumes.len() == 2
            && volumes.iter().all(|it| it["spec"]["persistentVolumeReclaimPolicy"] == "Retain")
    );

    let simulated = history.0.path().join("simulated.yaml");
    extract("spread-volumes", &simulated);
    apply(&copy, &simulated);
}
