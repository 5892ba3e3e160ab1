//! Tests that a dump is a snapshot, and that a workload is accepted wherever a pod is.

use std::path::Path;

use super::{NODE, RunOutput, TestDir, placements};

fn field_case(case: &str) -> TestDir {
    let dir = TestDir::new();
    for entry in Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/input").join(case).read_dir().unwrap()
    {
        let entry = entry.unwrap();
        dir.write(entry.file_name().to_str().unwrap(), std::fs::read(entry.path()).unwrap());
    }
    dir
}

fn run(dir: &TestDir, command: &str) -> RunOutput {
    dir.run(&command.split(' ').collect::<Vec<_>>())
}

fn json(dir: &TestDir, command: &str) -> serde_json::Value {
    dir.json_of(&command.split(' ').collect::<Vec<_>>())
}

/// Returns a workload in the namespace `shop` whose pods request `cpu`. `spec` has additional fields.
fn workload(type_: &str, name: &str, cpu: &str, spec: &str) -> String {
    let (api_version, kind) = type_.rsplit_once('/').unwrap();
    let restart = if api_version == "batch/v1" { "Never" } else { "Always" };
    let template = format!(
        "template: {{metadata: {{labels: {{app: {name}}}}}, spec: {{restartPolicy: {restart}, containers: \
         [{{name: c, image: i, resources: {{requests: {{cpu: '{cpu}'}}}}}}]}}}}"
    );
    let body = match kind {
        "CronJob" => format!("schedule: '@daily', jobTemplate: {{spec: {{{template}}}}}"),
        "Job" => template,
        _ => format!("selector: {{matchLabels: {{app: {name}}}}}, {template}"),
    };
    format!(
        "---\n{{apiVersion: {api_version}, kind: {kind}, metadata: {{name: {name}, namespace: shop}}, \
         spec: {{{body}{spec}}}}}\n"
    )
}

#[test]
fn bound_volume_whose_claim_reference_has_no_uid_is_still_found() {
    let dir = field_case("bound-volume-without-uid-vanishes");
    let done = run(&dir, "run -f cluster.yaml");
    let expected = "0/2 nodes are available: 2 node(s) didn't match PersistentVolume's node affinity.";
    assert!(done.code == 1 && done.stdout.contains(expected), "{done:?}");
}

#[test]
fn console_keeps_a_pending_pod_that_its_replica_set_would_delete() {
    let dir = field_case("console-drops-pending-pods");
    let queues = |flags: &[&str]| {
        let args = [&["sandbox", "--plain", "-f", "cluster.yaml"], flags].concat();
        dir.run_with(&args, "show queues\nquit\n").stdout
    };
    assert!(queues(&[]).contains("shop/web-5f6d7-bbbbb"));
    assert!(!queues(&["--controllers"]).contains("shop/web-5f6d7-bbbbb"));
    assert_eq!(placements(&json(&dir, "run -f cluster.yaml")), [("shop/web-5f6d7-bbbbb", "bound", "n1")]);
}

#[test]
fn capacity_takes_the_template_of_a_deployment() {
    let dir = field_case("pod-flag-refuses-workload");
    // Two nodes with 4 CPUs each, and 100m per pod.
    assert_eq!(json(&dir, "capacity --pod deployment.yaml -f cluster.yaml")["fits"], 80);
    // The two replicas take their place first.
    assert_eq!(json(&dir, "capacity deploy/web -f cluster.yaml -f deployment.yaml")["fits"], 78);
}

#[test]
fn pod_flag_takes_every_kind_of_workload() {
    for (type_, spec) in [
        ("apps/v1/Deployment", ""),
        ("apps/v1/ReplicaSet", ""),
        ("apps/v1/StatefulSet", ""),
        ("apps/v1/DaemonSet", ""),
        ("batch/v1/Job", ""),
        ("batch/v1/CronJob", ""),
        ("argoproj.io/v1alpha1/Rollout", ", replicas: 2"),
    ] {
        for (cpu, code) in [("4", 0), ("5", 1)] {
            let dir = TestDir::with(&[("node.yaml", NODE), ("w.yaml", &workload(type_, "w", cpu, spec))]);
            let done = run(&dir, "explain --pod w.yaml -f node.yaml");
            assert_eq!(
                (done.code, done.stdout.contains("Insufficient cpu")),
                (code, code == 1),
                "{type_}: {done:?}"
            );
        }
    }
}

#[test]
fn each_replica_of_a_stateful_set_needs_its_own_volume() {
    let volume = |name: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: {name}}}, spec: {{storageClassName: local, \
             capacity: {{storage: 1Gi}}, accessModes: [ReadWriteOnce], hostPath: {{path: /{name}}}}}}}\n"
        )
    };
    let claims = ", volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: \
                  [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]";
    let class = "---\n{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: \
                 kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}\n";
    let manifest =
        workload("apps/v1/StatefulSet", "db", "100m", claims) + class + &volume("a") + &volume("b");
    let dir = TestDir::with(&[("node.yaml", NODE), ("db.yaml", &manifest)]);
    assert_eq!(json(&dir, "capacity --pod db.yaml -f node.yaml")["fits"], 2);
}

#[test]
fn pod_flag_names_the_candidates_if_a_file_has_several() {
    let two = workload("apps/v1/Deployment", "a", "1", "") + &workload("batch/v1/Job", "b", "1", "");
    let dir = TestDir::with(&[("node.yaml", NODE), ("two.yaml", &two)]);
    let done = run(&dir, "explain --pod two.yaml -f node.yaml");
    assert!(
        done.code == 2 && done.stderr.contains("found deployment/a, job/b; load the file with -f"),
        "{done:?}"
    );
}

#[test]
fn workload_name_resolves_to_its_pending_pod() {
    let dir = field_case("console-drops-pending-pods");
    for name in
        ["rs/web-5f6d7", "replicasets.apps/web-5f6d7 -n shop", "shop/rs/web-5f6d7", "rs/shop/web-5f6d7"]
    {
        let done = run(&dir, &format!("explain {name} -f cluster.yaml"));
        let expected = "replicaset/web-5f6d7: using pod shop/web-5f6d7-bbbbb (1 of 2 pending)";
        assert!(done.code == 0 && done.stderr.contains(expected), "{done:?}");
    }
    for name in ["shop/web-5f6d7-aaaaa", "pod/web-5f6d7-aaaaa"] {
        let done = run(&dir, &format!("explain {name} -f cluster.yaml"));
        assert!(done.code == 0 && done.stdout.contains("shop/web-5f6d7-aaaaa"), "{done:?}");
    }
    let done = run(&dir, "explain rs/web-5f6d7 -n other -f cluster.yaml");
    assert!(done.code == 2 && done.stderr.contains("select one of these with -n: shop"), "{done:?}");
}

#[test]
fn handwritten_workloads_beside_a_dump_get_their_pods() {
    let dir = field_case("console-drops-pending-pods");
    let chart = workload("apps/v1/Deployment", "big", "3", ", replicas: 2")
        + &workload("batch/v1/CronJob", "daily", "1", "");
    dir.write("chart.yaml", chart);
    let done = run(&dir, "run -f cluster.yaml -f chart.yaml");
    assert!(done.code == 1 && done.stdout.contains("1 bound, 2 pending"), "{done:?}");
    assert!(done.stderr.contains("created the pods of new workloads: shop/deployment/big"), "{done:?}");
    assert!(
        done.stderr.contains("no pods are created without --controllers: shop/cronjob/daily"),
        "{done:?}"
    );
    // The CronJob has no pod, so its template is used.
    let daily = dir.json_of(&["explain", "cj/daily", "-f", "cluster.yaml", "-f", "chart.yaml"]);
    assert!(daily["isHypothetical"] == true && daily["attempt"]["outcome"] == "fits", "{daily}");
    // The fix of a pod is not undone by its simulated controller.
    let fixed = run(&dir, "fix deploy/big -f cluster.yaml -f chart.yaml -v");
    assert!(fixed.code == 0 && fixed.stdout.contains("kubectl"), "{fixed:?}");
}

#[test]
fn what_if_adds_a_workload_without_disturbing_the_dump() {
    let dir = field_case("console-drops-pending-pods");
    dir.write("job.yaml", workload("batch/v1/Job", "import", "5", ""));
    let done = run(&dir, "whatif add job.yaml -f cluster.yaml");
    assert!(done.code == 1 && done.stdout.starts_with("STALLS: job/import "), "{done:?}");
    assert!(!done.stdout.contains("web-5f6d7"), "{done:?}");
}

#[test]
#[ignore = "slow"]
fn what_if_waits_neither_for_pods_on_a_node_that_is_down_nor_for_jobs_to_expire() {
    for node in ["a-1", "b-1"] {
        let done = run(&TestDir::new(), &format!("whatif down {node} --sample workloads --controllers"));
        assert!(done.code < 2 && done.stdout.contains(&format!("node {node} is down")), "{done:?}");
        // This is the Job of the CronJob's run after one hour, at which a run is cut off.
        assert!(!done.stdout.contains("report-29453820"), "{done:?}");
    }
}

fn healthy_dump() -> TestDir {
    TestDir::with(&[("dump.yaml", include_str!("../../src/sandbox/tests/controllers/healthy_dump.yaml"))])
}

#[test]
fn what_if_evicts_the_pods_of_a_node_that_is_down() {
    let done = run(&healthy_dump(), "whatif down node-1 -f dump.yaml");
    assert_eq!(done.code, 1, "{done:?}");
    for expected in
        ["web-5f6947798-p9qbh: node-1 ->", "import-dnjm6: node-1 ->", "is lost:\n  shop/db-1, now on node-1"]
    {
        assert!(done.stdout.contains(expected), "{expected}: {done:?}");
    }
    assert!(!done.stdout.contains("agent"), "{done:?}");
}

#[test]
fn what_if_loses_no_pod_in_a_rollout() {
    let dir = healthy_dump();
    dir.write("new.yaml", workload("apps/v1/Deployment", "web", "200m", ""));
    let done = run(&dir, "whatif apply new.yaml -f dump.yaml");
    assert!(done.code == 0 && done.stdout.contains("deployment/web configured"), "{done:?}");
    assert!(!done.stdout.contains("lost") && !done.stdout.contains(" added:"), "{done:?}");
}
