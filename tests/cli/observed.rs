//! An object that is stuck in the cluster is stuck in every answer, also if the simulation lets it proceed.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{TestDir, text};

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data")
}

fn case(file: &str) -> PathBuf {
    data().join("verdicts").join(file)
}

/// Returns the exit code and the JSON report of a command.
#[track_caller]
fn report(file: &Path, args: &[&str]) -> (i32, Value) {
    let done = TestDir::new().run(&[args, &["-f", file.to_str().unwrap(), "-o", "json"]].concat());
    assert_ne!(done.code, 2, "{done:?}");
    (done.code, serde_json::from_str(&done.stdout).unwrap())
}

/// Checks that `pending`, `explain` and `fix` exit with 1 and report this cause, and that `fix` has this next step.
#[track_caller]
fn assert_stuck(file: &str, subject: &str, code: &str, next_step: &str) {
    let file = case(file);
    let (exit, pending) = report(&file, &["pending"]);
    assert_eq!((exit, text(&pending["groups"][0]["cause"]["code"])), (1, code));
    let (exit, explained) = report(&file, &["explain", subject]);
    assert_eq!((exit, text(&explained["diagnosis"]["cause"]["code"])), (1, code));
    let (exit, fixed) = report(&file, &["fix", subject]);
    assert_eq!((exit, text(&fixed["cause"]["code"]), text(&fixed["outcome"])), (1, code, "no-safe-fix"));
    assert!(text(&fixed["nextSteps"][0]["message"]).contains(next_step), "{fixed}");
}

fn output(file: &str, args: &[&str]) -> String {
    TestDir::new().run(&[args, &["-f", case(file).to_str().unwrap()]].concat()).stdout
}

#[test]
fn pod_that_fits_is_stuck_while_the_scheduler_is_down() {
    let file = "fix-not-needed-scheduler-down/cluster.yaml";
    assert_stuck(file, "kube-system/coredns-f6r59pnrmh-p5sxm", "scheduler-down", "default-scheduler");
}

#[test]
fn old_workload_without_a_status_is_stuck_on_its_controller() {
    let file = "controller-manager-down/cluster.yaml";
    assert_stuck(file, "default/deploy/web", "controller-inactive", "kube-controller-manager");
}

#[test]
fn stateful_set_waits_for_its_terminating_pod_on_a_dead_node() {
    let file = "statefulset-stuck-on-dead-node/cluster.yaml";
    for subject in ["shop/sts/db", "shop/db-0"] {
        assert_stuck(file, subject, "terminating", "node.kubernetes.io/out-of-service");
        let headline = "Pod shop/db-0 is stuck Terminating: node n1 is unreachable";
        assert!(output(file, &["explain", subject]).contains(headline));
    }
}

#[test]
fn claim_waits_for_the_csi_driver_that_replaces_its_in_tree_provisioner() {
    let pod = "search/logs-es-default-0";
    for file in ["provisioner-not-installed/cluster.yaml", "provisioner-not-installed/v134.yaml"] {
        assert_stuck(file, pod, "volume-provisioning", "Install the CSI driver ebs.csi.aws.com");
        assert!(!output(file, &["explain", pod]).contains("disagrees"));
    }
}

#[test]
fn device_plugin_that_advertises_nothing_is_named() {
    let gpu = output("device-plugin-runs-without-devices/cluster.yaml", &["fix", "default/cuda-test"]);
    assert!(gpu.contains("Pod kube-system/nvidia-device-plugin-daemonset"), "{gpu}");
    let pod = "default/virt-launcher-vm-1-k8w2d";
    assert!(
        !output("device-plugin-runs-without-devices/kvm.yaml", &["fix", pod]).contains("kubevirt.io/tun")
    );
    let kvm = output("device-plugin-runs-without-devices/kvm.yaml", &["explain", pod]);
    assert!(
        kvm.contains("Pod kubevirt/virt-handler-5zpgc probably provides devices.kubevirt.io/kvm"),
        "{kvm}"
    );
}

#[test]
fn scheduler_that_has_rejected_the_pod_is_not_suspected_to_be_missing() {
    let fixed = output("volcano-no-pod-slot/cluster.yaml", &["fix", "default/high-dgqtrv8m6j-pm4n5"]);
    assert!(
        fixed.contains("rejected by the scheduler \"volcano\"") && !fixed.contains("installed"),
        "{fixed}"
    );
    assert_eq!(fixed.matches("pod number exceeded").count(), 1, "{fixed}");
}

#[test]
fn fix_states_that_it_answers_for_a_sibling_of_a_pod_that_fits() {
    let pod = |name: &str| {
        format!(
            "---\napiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, ownerReferences: \
             [{{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}}]}}\n\
             spec: {{containers: [{{name: main, image: app, resources: {{requests: {{cpu: 3}}}}}}]}}\n"
        )
    };
    let node = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\nstatus: {allocatable: {cpu: 4, pods: 9}}\n";
    let cluster = [node.to_owned(), pod("a"), pod("b")].concat();
    let dir = TestDir::with(&[("cluster.yaml", cluster.as_str())]);
    let [first, second] = ["a", "b"].map(|name| dir.run(&["fix", name, "-f", "cluster.yaml"]).stdout);
    assert!(first.contains("Pod default/b is Pending") && first.contains("default/a does not"), "{first}");
    assert!(second.contains("Pod default/b is Pending") && !second.contains("In the simulation"), "{second}");
}

#[test]
#[ignore = "slow"]
fn pending_explain_and_fix_agree_on_every_stuck_pod() {
    let cases = ["advice", "verdicts"].into_iter().flat_map(|group| data().join(group).read_dir().unwrap());
    let files = cases.map(|entry| entry.unwrap().path().join("cluster.yaml")).filter(|file| file.exists());
    let mut n_compared = 0;
    for file in files {
        let (_, pending) = report(&file, &["pending"]);
        for group in pending["groups"].as_array().unwrap() {
            let code = &group["cause"]["code"];
            let Some(name) = group["pods"][0]["name"].as_str().filter(|_| !text(code).starts_with("fits"))
            else {
                continue;
            };
            let pod = format!("{}/{name}", text(&group["namespace"]));
            let (exit, explained) = report(&file, &["explain", &pod]);
            assert!(exit != 0 && explained["diagnosis"]["cause"]["code"] == *code, "{file:?}: {explained}");
            let (_, fixed) = report(&file, &["fix", &pod, "--max", "1"]);
            assert_eq!(fixed["cause"]["code"], *code, "{file:?}: {pod}");
            n_compared += 1;
        }
    }
    assert!(n_compared >= 10, "{n_compared}");
}

/// A dump of the StatefulSet `db`, whose two pods are ready and have its current revision.
const STATEFUL_SET: &str = "\
apiVersion: v1
kind: Node
metadata: {name: n1, uid: n1, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z'}
status: {allocatable: {cpu: 4, pods: 9}, conditions: [{status: 'True', type: Ready}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: default, uid: db, resourceVersion: '1', generation: 2}
spec:
  replicas: 2
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: db}]}}
status: {observedGeneration: 2, updateRevision: db-a}
---
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: default
  uid: db-0
  resourceVersion: '1'
  creationTimestamp: '2026-01-01T01:00:00Z'
  labels: {app: db, controller-revision-hash: db-a}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: db}]}
status: {phase: Running, conditions: [{type: Ready, status: 'True'}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: db-1
  namespace: default
  uid: db-1
  resourceVersion: '1'
  creationTimestamp: '2026-01-01T02:00:00Z'
  labels: {app: db, controller-revision-hash: db-a}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: db}]}
status: {phase: Running, conditions: [{type: Ready, status: 'True'}]}
";

/// Returns [`STATEFUL_SET`] with its older pod not ready.
fn with_unready_pod() -> String {
    let unready = "{type: Ready, status: 'False', reason: ContainersNotReady}";
    STATEFUL_SET.replacen("{type: Ready, status: 'True'}", unready, 1)
}

/// Checks the exit code of a command for a dump, and that its output has `expected`.
#[track_caller]
fn assert_answer(dump: &str, args: &[&str], code: i32, expected: &str) {
    let done = TestDir::with(&[("dump.yaml", dump)]).run(&[args, &["-f", "dump.yaml"]].concat());
    assert!(done.code == code && done.stdout.contains(expected), "{done:?}");
}

#[test]
fn running_pod_is_stuck_if_it_or_its_node_is_not_ready() {
    let lost = STATEFUL_SET.replace("{status: 'True', type: Ready}", "{status: Unknown, type: Ready}");
    for command in ["explain", "fix"] {
        assert_answer(STATEFUL_SET, &[command, "sts/db"], 0, "2 pods of sts/db run");
        assert_answer(&with_unready_pod(), &[command, "sts/db"], 1, "Pod default/db-0 is not ready");
        assert_answer(&lost, &[command, "db-0"], 1, "its node n1 is not ready");
    }
}

#[test]
fn scheduler_error_is_a_failed_binding_whatever_its_message() {
    let failed =
        "{type: PodScheduled, status: 'False', reason: SchedulerError, message: 'Binding rejected: EOF'}";
    let dump = format!(
        "{STATEFUL_SET}---\napiVersion: v1\nkind: Pod\nmetadata: {{name: web, namespace: default, uid: web, \
         resourceVersion: '1', creationTimestamp: '2026-01-01T02:00:00Z'}}\n\
         spec: {{containers: [{{name: c, image: web}}]}}\nstatus: {{phase: Pending, conditions: [{failed}]}}\n"
    );
    assert_answer(&dump, &["explain", "web"], 1, "default-scheduler has failed to bind it");
}

#[test]
fn pod_of_an_old_revision_is_updated_by_deleting_it() {
    let updated = |dump: &str| dump.replace("updateRevision: db-a", "updateRevision: db-b");
    let stuck = updated(&with_unready_pod());
    assert_answer(&stuck, &["fix", "sts/db"], 1, "delete the pod db-0");
    assert_answer(&stuck, &["pending"], 1, "sts/db");
    assert_answer(&with_unready_pod(), &["pending"], 0, "No Pending pods");
    let on_delete = updated(STATEFUL_SET).replace("RollingUpdate", "OnDelete");
    for command in ["explain", "fix"] {
        assert_answer(&on_delete, &[command, "sts/db"], 0, "updates pods only when they are deleted");
    }
}

#[test]
fn workload_with_fewer_pods_than_replicas_is_not_healthy() {
    let dump = STATEFUL_SET.replace("replicas: 2", "replicas: 3");
    for command in ["explain", "fix"] {
        assert_answer(&dump, &[command, "sts/db"], 1, "sts/db lacks 1 pod");
    }
}

#[test]
fn pod_that_its_stateful_set_fails_to_update_is_stuck_until_it_is_recreated() {
    let failed_at = |time: &str| {
        format!(
            "{STATEFUL_SET}---\napiVersion: v1\nkind: Event\nmetadata: {{name: e, namespace: default}}\n\
             involvedObject: {{apiVersion: apps/v1, kind: StatefulSet, name: db}}\ntype: Warning\n\
             reason: FailedUpdate\nmessage: update Pod db-1 in StatefulSet db failed\nlastTimestamp: '{time}'\n"
        )
    };
    let (current, resolved) = (failed_at("2026-01-01T02:05:00Z"), failed_at("2026-01-01T01:55:00Z"));
    assert_answer(&current, &["pending"], 1, "FailedUpdate");
    for command in ["explain", "fix"] {
        assert_answer(&current, &[command, "sts/db"], 1, "update Pod db-1 in StatefulSet db failed");
        assert_answer(&current, &[command, "db-0"], 0, "default/db-0");
        assert_answer(&resolved, &[command, "sts/db"], 0, "2 pods of sts/db run");
    }
}
