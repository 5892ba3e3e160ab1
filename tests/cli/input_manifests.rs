//! Tests generated names and unknown fields on each path that takes a manifest.

use std::collections::BTreeSet;

use super::{TestDir, placements};

const CLUSTER: &str = include_str!("../data/input/generate-name-refused/cluster.yaml");
const POD: &str = include_str!("../data/input/generate-name-refused/pod.yaml");
const JOB: &str = "{apiVersion: batch/v1, kind: Job, metadata: {generateName: job-, namespace: shop},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}";

fn dir() -> TestDir {
    TestDir::with(&[("cluster.yaml", CLUSTER), ("pod.yaml", POD), ("copy.yaml", POD), ("job.yaml", JOB)])
}

/// Returns the names of the bound pods after `run` with these arguments.
fn bound_pods(dir: &TestDir, args: &[&str]) -> BTreeSet<String> {
    let report = dir.json_of(&[&["run"], args].concat());
    let bound = placements(&report).into_iter().filter(|(_, state, _)| *state == "bound");
    bound.map(|(name, ..)| name.to_owned()).collect()
}

#[test]
fn capacity_accepts_a_pod_with_generate_name() {
    let done = dir().run(&["capacity", "--pod", "pod.yaml", "-f", "cluster.yaml"]);
    assert_eq!(done.code, 0, "{done:?}");
    // Two nodes with 4 CPUs each, at 100m per pod.
    assert!(done.stdout.contains("80 more"), "{done:?}");
}

#[test]
fn generated_names_depend_on_the_seed() {
    let dir = dir();
    let names =
        |seed| bound_pods(&dir, &["-f", "cluster.yaml", "-f", "pod.yaml", "-f", "copy.yaml", "--seed", seed]);
    let lengths: Vec<_> =
        names("1").iter().map(|name| name.strip_prefix("shop/job-").map(str::len)).collect();
    assert_eq!(lengths, [Some(5), Some(5)]);
    assert_eq!(names("1"), names("1"));
    assert!(names("1").is_disjoint(&names("2")));
}

#[test]
fn each_step_and_arrival_of_a_scenario_creates_another_object() {
    for file in ["pod.yaml", "job.yaml"] {
        let dir = dir();
        let scenario = format!(
            "name: s\ncluster: {{files: [cluster.yaml]}}\nlasts: 10s\ncontrollers: all\n\
             steps: [{{at: 1s, do: apply {file}}}, {{at: 2s, do: apply {file}}}]\n\
             arrivals: [{{name: a, process: every, every: 1s, count: 3, file: {file}}}]\n\
             finally: [{{pods: 'shop/job-*', count: 5}}]\n"
        );
        dir.write("scenario.yaml", scenario);
        let done = dir.run(&["run", "--scenario", "scenario.yaml"]);
        assert_eq!(done.code, 0, "{file}: {done:?}");
    }
}

#[test]
fn unknown_field_is_a_warning_wherever_a_manifest_is_taken() {
    let dir = dir();
    dir.write("typo.yaml", POD.replace("requests:", "request:"));
    let warning = "typo.yaml:9: Pod shop/job-: unknown field spec.containers[0].resources.request is ignored \
                   (did you mean \"requests\"?)";
    for command in ["run -f typo.yaml", "explain --pod typo.yaml", "whatif add typo.yaml"] {
        let args: Vec<&str> = command.split(' ').chain(["-f", "cluster.yaml"]).collect();
        let done = dir.run(&args);
        assert!(format!("{}{}", done.stdout, done.stderr).contains(warning), "{command}: {done:?}");
    }
}

#[test]
fn a_pod_that_is_applied_with_a_used_uid_gets_a_new_one() {
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: web, uid: used}, spec: {containers: [{name: c, image: i}]}}";
    let dir = TestDir::with(&[
        ("node.yaml", super::NODE),
        ("web.yaml", pod),
        ("copy.yaml", &pod.replace("web", "copy")),
    ]);

    for change in ["delete pod/web\ny\napply web.yaml", "apply copy.yaml"] {
        let input =
            format!("fault bind slow 30s\ncycle\n{change}\ncycle\nadvance 1m\nrecord save-last a.rec\n");
        let done = dir.run_with(&["--plain", "-f", "node.yaml", "-f", "web.yaml"], input);
        assert!(done.stdout.contains("Cycle 2"), "{done:?}");

        let recording = std::fs::read_to_string(dir.path().join("a.rec")).unwrap();
        let mut bound = recording.lines().filter(|line| line.contains(r#""nodeName":"n1""#));
        assert!(bound.any(|line| !line.contains(r#""uid":"used""#)), "{recording}");
        std::fs::remove_file(dir.path().join("a.rec")).unwrap();
    }
}

#[test]
fn a_pod_that_gets_a_new_uid_still_owns_the_claim_in_its_manifest() {
    let manifest = "apiVersion: v1
kind: Pod
metadata: {name: web, uid: used}
spec:
  containers: [{name: c, image: i}]
  volumes: [{name: data, ephemeral: {volumeClaimTemplate: {spec: {}}}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: web-data
  ownerReferences: [{apiVersion: v1, kind: Pod, name: web, uid: used, controller: true}]
spec: {storageClassName: s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: s}, provisioner: p, volumeBindingMode: WaitForFirstConsumer}
";
    let dir = TestDir::with(&[("node.yaml", super::NODE), ("web.yaml", manifest)]);

    let input = "delete pod/web\ny\nadvance 5s\napply web.yaml\nexplain web\n";
    let done = dir.run_with(&["--plain", "-f", "node.yaml", "-f", "web.yaml"], input);
    assert!(done.stdout.contains("would be placed on n1"), "{done:?}");
}
