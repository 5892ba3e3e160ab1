//! Tests what the clients and schedulers of users require of a served sandbox.

use std::path::{Path, PathBuf};

use serde_json::json;

use schedscope_sandbox::sample;

use super::harness::{CLUSTER, ServedSandbox, pod};
use crate::support::process::Command;

const PODS: &str = "/api/v1/namespaces/shop/pods";

#[test]
fn binding_is_created_as_a_resource_of_its_own() {
    let served = ServedSandbox::start(CLUSTER, &["--no-scheduler"]);
    served.create_pod("web", "1");
    let bind = |name: &str| {
        let binding = json!({"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}, "target": {"name": "node-2"}});
        served.call("POST", "/api/v1/namespaces/shop/bindings", "application/json", &binding).0
    };

    assert_eq!([bind("web"), bind("web"), bind("missing")], [201, 409, 404]);
    assert_eq!(served.get(&format!("{PODS}/web")).1["spec"]["nodeName"], "node-2");
    assert!(
        served.get("/api/v1").1["resources"].as_array().unwrap().iter().any(|it| it["name"] == "bindings")
    );
}

#[test]
fn quantity_that_is_written_as_a_number_is_served_as_a_string() {
    let mut manifest = pod("loaded", "");
    manifest["metadata"]["namespace"] = "shop".into();
    manifest["spec"]["containers"][0]["resources"]["requests"]["cpu"] = json!(0.5);
    let served = ServedSandbox::start(&format!("{CLUSTER}---\n{manifest}\n"), &["--no-scheduler"]);
    manifest["metadata"]["name"] = "created".into();
    served.create(PODS, &manifest);

    for name in ["loaded", "created"] {
        let (_, pod) = served.get(&format!("{PODS}/{name}"));
        assert_eq!(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"], "500m", "{name}");
    }
}

#[test]
fn running_pod_has_container_statuses_that_follow_its_readiness() {
    let served = ServedSandbox::start(sample::TEXT, &["--no-scheduler"]);
    let path = "/api/v1/namespaces/kube-system/pods/etcd-a-1";
    let (_, mut pod) = served.get(path);
    assert_eq!(pod["status"]["containerStatuses"][0]["ready"], true, "{pod}");

    pod["status"]["conditions"] = json!([{"type": "Ready", "status": "False"}]);
    let (_, written) = served.call("PUT", &format!("{path}/status"), "application/json", &pod);
    assert_eq!(written["status"]["containerStatuses"][0]["ready"], false, "{written}");
}

/// The patches are those of the task "Advertise Extended Resources for a Node".
#[test]
fn extended_resource_in_the_capacity_becomes_allocatable() {
    let served = ServedSandbox::start(CLUSTER, &[]);
    served.create("/api/v1/nodes", &json!({"metadata": {"name": "n"}, "status": {"capacity": {"cpu": "1"}}}));
    let allocatable_after = |operation| {
        let (code, _) = served.call(
            "PATCH",
            "/api/v1/nodes/n/status",
            "application/json-patch+json",
            &json!([operation]),
        );
        assert_eq!(code, 200);
        served.get("/api/v1/nodes/n").1["status"]["allocatable"].take()
    };
    let path = "/status/capacity/example.com~1dongle";

    let added = allocatable_after(json!({"op": "add", "path": path, "value": "4"}));
    assert_eq!(added, json!({"cpu": "1", "pods": "110", "example.com/dongle": "4"}));
    assert_eq!(allocatable_after(json!({"op": "remove", "path": path})), json!({"cpu": "1", "pods": "110"}));
}

#[test]
fn scenario_that_is_stopped_before_a_scheduler_connects_has_not_passed() {
    let directory = tempfile::tempdir().unwrap();
    let sandbox = Command::schedscope()
        .args([
            "sandbox",
            "--serve-api",
            "--no-console",
            "--no-scheduler",
            "--kubeconfig-out",
            "k",
            "--scenario",
        ])
        .arg(example("least_pods.yaml"))
        .current_dir(&directory)
        .spawn()
        .unwrap();
    sandbox.wait_for_line("the address", |_| true);
    assert_eq!(sandbox.terminate().code(), Some(3));
}

fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(name)
}

fn python(kubeconfig: &Path) -> Command {
    let mut command = Command::new("python3");
    command.env("KUBECONFIG", kubeconfig);
    command.env("PYTHONPATH", std::env::var_os("SCHEDSCOPE_PYTHON_CLIENT").unwrap_or_default());
    command
}

#[test]
#[ignore = "needs the Kubernetes client for Python"]
fn python_client_decodes_the_objects_of_both_samples() {
    let script = "from kubernetes import client, config
config.load_kube_config()
for api in client.CoreV1Api(), client.AppsV1Api(), client.BatchV1Api(), client.PolicyV1Api(), client.StorageV1Api():
    for name in dir(api):
        if name.startswith('list_') and not any(word in name for word in ('namespaced', 'http_info', 'component', 'attributes')):
            print(name, len(getattr(api, name)().items))";

    for manifest in [sample::TEXT, sample::WORKLOADS_TEXT] {
        let served = ServedSandbox::start(manifest, &["--controllers", "--speed=100"]);
        let output = python(&served.kubeconfig()).args(["-c", script]).output().unwrap();
        let listed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        assert!(
            listed.contains("list_pod_for_all_namespaces") && !listed.contains("list_node 0"),
            "{listed}"
        );
    }
}

#[test]
#[ignore = "needs the Kubernetes client for Python"]
fn python_scheduler_passes_its_scenario_and_is_recorded() {
    let directory = tempfile::tempdir().unwrap();
    let [kubeconfig, recording] = ["kubeconfig", "own.rec"].map(|name| directory.path().join(name));
    let sandbox = Command::schedscope()
        .args(["sandbox", "--serve-api", "--no-console", "--no-scheduler", "--scenario"])
        .arg(example("least_pods.yaml"))
        .arg("--kubeconfig-out")
        .arg(&kubeconfig)
        .arg("--record")
        .arg(&recording)
        .spawn()
        .unwrap();
    sandbox.wait_for_line("the address", |_| true);

    let _scheduler = python(&kubeconfig).arg(example("least_pods.py")).spawn().unwrap();
    sandbox.wait_for_line("the verdict", |line| line == "least_pods: all 1 expectations are met");
    assert!(sandbox.wait().success());

    assert_eq!(std::fs::read_to_string(&recording).unwrap().matches("bound default/web-").count(), 6);
    assert!(
        Command::schedscope().args(["replay", "--check"]).arg(&recording).output().unwrap().status.success()
    );
}

#[test]
#[cfg(target_os = "linux")]
fn hangup_removes_the_kubeconfig_and_ends_the_recording() {
    let directory = tempfile::tempdir().unwrap();
    let sandbox = Command::new("env")
        .arg("--default-signal=HUP")
        .arg(crate::support::process::program())
        .args([
            "sandbox",
            "--serve-api",
            "--no-console",
            "--kubeconfig-out",
            "kubeconfig",
            "--record",
            "a.rec",
        ])
        .current_dir(&directory)
        .spawn()
        .unwrap();
    sandbox.wait_for_line("the address", |_| true);

    Command::new("sh").args(["-c", &format!("kill -HUP {}", sandbox.id())]).output().unwrap();
    assert!(sandbox.wait().success());
    assert!(!directory.path().join("kubeconfig").exists());
    assert!(std::fs::read_to_string(directory.path().join("a.rec")).unwrap().contains("{\"end\":"));
}
