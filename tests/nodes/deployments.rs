//! The manifests in `deploy`, installed as the documentation describes.

use std::fs;

use super::manifests::App;
use super::real_cluster::{RealCluster, stdout_of};
use super::release;
use crate::support::process::{Command, program};
use crate::support::wait::wait_for;

/// The nodes get the image under this name, as if it had been pushed there.
const REPOSITORY: &str = "registry.example/team/schedscope";

const LOCAL_STORAGE: &str = r#"
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: history}
spec:
  storageClassName: local
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /var/lib/history}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n1]}]}]
"#;

/// Sets the image's name in a copy of a kustomization, and applies it.
fn install(cluster: &RealCluster, directory: &str) {
    let [built, pushed] = ["docker.io/library/schedscope", REPOSITORY]
        .map(|name| format!("{name}:{}", env!("CARGO_PKG_VERSION")));
    stdout_of(cluster.script("image").arg(release::file("schedscope-image-linux-")));
    for node in ["n1", "n2"] {
        cluster.on_node(node, &format!("ctr -n k8s.io images tag {built} {pushed}"));
        cluster.on_node(node, &format!("ctr -n k8s.io images remove {built}"));
    }

    let original = concat!(env!("CARGO_MANIFEST_DIR"), "/deploy");
    stdout_of(Command::new("cp").args(["-r", original]).arg(cluster.path("deploy")));
    let file = cluster.path(directory).join("kustomization.yaml");
    let kustomization = fs::read_to_string(&file).unwrap();
    fs::write(file, kustomization.replace("newName: schedscope", &format!("newName: {REPOSITORY}"))).unwrap();

    cluster.kubectl(&format!("apply -k {directory}"));
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_released_scheduler_starts_the_example_pod_and_is_recognized() {
    let cluster = RealCluster::start();
    install(&cluster, "deploy");
    cluster.kubectl("rollout status -n schedscope deployment/schedscope --timeout=3m");

    cluster.kubectl("apply -f deploy/example-pod.yaml");
    cluster.kubectl("wait --for=condition=Ready pod/schedscope-example --timeout=3m");

    let events = cluster.get("events --field-selector reason=Scheduled");
    assert_eq!(events["items"][0]["reportingComponent"], "schedscope");

    cluster.apply(&App::new("large").cpu(cluster.cpu() + 1).spec("schedulerName: schedscope").pod());
    cluster.wait_for_output("pod large -o yaml", "Insufficient cpu");
    let report = cluster.schedscope("pending");
    assert!(
        report["groups"][0]["cause"]["message"].to_string().starts_with("\"Insufficient cpu"),
        "{report:#}"
    );
    assert_eq!(report["inconclusive"], false);

    let console = stdout_of(cluster.command(program(), "live --plain").input("fix default/large\n"));
    assert!(console.contains("is Pending: Insufficient cpu"), "{console}");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_released_observer_explains_a_decision_and_an_eviction_from_its_volume() {
    let cluster = RealCluster::start();
    cluster.on_node("n1", "mkdir /var/lib/history");
    cluster.apply(LOCAL_STORAGE);
    install(&cluster, "deploy/observer");
    cluster.kubectl("rollout status -n schedscope statefulset/schedscope-observer --timeout=3m");

    cluster.kubectl("run observed --image busybox:1 -- httpd -f");
    cluster.kubectl("wait --for=condition=Ready pod/observed --timeout=3m");
    let node = cluster.kubectl("get pod observed -o jsonpath={.spec.nodeName}");

    let explain = "exec -n schedscope schedscope-observer-0 -- \
                   /schedscope explain observed -n default --rec /var/lib/schedscope/history";
    wait_for("the history to have the binding", || {
        let output = cluster.command("kubectl", explain).output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        output.status.success() && report.lines().next().is_some_and(|headline| headline.contains(&node))
    });

    let writer = App::new("writer")
        .running("dd if=/dev/zero of=/scratch/data bs=1M count=5; exec httpd -f")
        .spec("volumes: [{name: scratch, emptyDir: {sizeLimit: 1Mi}}]")
        .container("volumeMounts: [{name: scratch, mountPath: /scratch}]");
    cluster.apply(&writer.pod());
    cluster.kubectl("wait --for=jsonpath={.status.reason}=Evicted pod/writer --timeout=4m");
    let message = cluster.kubectl("get pod writer -o jsonpath={.status.message}");

    wait_for("the history to have the eviction", || {
        let output = cluster.command("kubectl", &explain.replace("observed", "writer")).output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        report.starts_with("Pod default/writer was evicted by the kubelet") && report.contains(message.trim())
    });
}
