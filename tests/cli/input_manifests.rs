//! Tests generated names and invalid fields on each path that takes a manifest.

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

const EXPORTED: &str = "{apiVersion: v1, kind: Pod, metadata: {name: web, uid: u, resourceVersion: '7'},
  spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 1}}}]}}";

fn handwritten(name: &str) -> String {
    EXPORTED.replace("web, uid: u, resourceVersion: '7'", name)
}

#[track_caller]
fn assert_answer(dir: &TestDir, command: &str, code: i32, parts: &[&str]) {
    let args: Vec<&str> = command.split(' ').chain(["-f", "cluster.yaml"]).collect();
    let done = dir.run(&args);
    let output = format!("{}{}", done.stdout, done.stderr);
    assert!(done.code == code && parts.iter().all(|part| output.contains(part)), "{command}: {done:?}");
}

fn console_output(dir: &TestDir, file: &str, commands: &str) -> String {
    dir.run_with(&["--plain", "-f", "cluster.yaml", "-f", file], commands).stdout
}

#[test]
fn a_mistake_is_refused_if_it_is_applied_and_inconclusive_if_it_is_loaded() {
    let dir = dir();
    for (mistake, message) in [
        ("request: {cpu", r#"resources.request: unknown field (did you mean "requests"?)"#),
        (
            "requests: {CPU",
            r#"requests[CPU]: Invalid value: "CPU": must be a standard resource type or fully qualified"#,
        ),
    ] {
        for pod in [EXPORTED.to_owned(), handwritten("web")] {
            dir.write("typo.yaml", pod.replace("requests: {cpu", mistake));
            for (command, code) in
                [("run -f", 3), ("run --strict -f", 2), ("explain --pod", 2), ("whatif apply", 2)]
            {
                assert_answer(
                    &dir,
                    &format!("{command} typo.yaml"),
                    code,
                    &["typo.yaml:2", "Pod default/web", message],
                );
            }
        }
    }
}

#[test]
fn an_answer_that_a_mistake_cannot_change_is_conclusive() {
    let dir = dir();
    dir.write("image.yaml", handwritten("web").replace("image: i, ", ""));
    assert_answer(&dir, "run -f image.yaml", 0, &["spec.containers[0].image: Required value"]);

    dir.write("gpu.yaml", handwritten("train").replace("cpu", "gpu"));
    assert_answer(&dir, "explain web -f image.yaml -f gpu.yaml", 0, &["refuse Pod default/train"]);
    assert_answer(&dir, "explain train -f gpu.yaml", 3, &["INCONCLUSIVE: Pod default/train is invalid"]);
}

#[test]
fn a_handwritten_pod_that_cannot_be_simulated_is_listed_as_rejected() {
    let dir = dir();
    dir.write("web.yaml", handwritten("web").replace("cpu: 1", "cpu: -2"));
    assert_answer(
        &dir,
        "run -f web.yaml",
        3,
        &["1 rejected", "web.yaml:2", "must be greater than or equal to 0"],
    );
}

#[test]
fn a_recording_and_a_scenario_of_an_invalid_object_are_inconclusive() {
    let dir = dir();
    dir.write("gpu.yaml", handwritten("train").replace("cpu", "gpu"));
    assert_answer(&dir, "run -f gpu.yaml --record a.rec", 3, &[]);
    dir.write(
        "s.yaml",
        "name: s\ncluster: {files: [cluster.yaml, gpu.yaml]}\nfinally: [{pods: '*/*', count: 1}]",
    );

    for args in [&["explain", "train", "--rec", "a.rec"][..], &["run", "--scenario", "s.yaml"]] {
        let done = dir.run(args);
        assert!(done.code == 3 && done.stderr.contains("refuse Pod default/train"), "{done:?}");
    }
}

#[test]
fn a_scenario_with_an_invalid_arrival_does_not_start() {
    let dir = dir();
    dir.write("gpu.yaml", handwritten("train").replace("cpu", "gpu"));
    let arrival = "{name: a, process: every, every: 1s, count: 3, file: gpu.yaml}";
    dir.write("s.yaml", format!("name: s\ncluster: {{files: [cluster.yaml]}}\narrivals: [{arrival}]"));

    let done = dir.run(&["run", "--scenario", "s.yaml"]);
    assert!(done.code == 2 && done.stderr.contains("requests[gpu]"), "{done:?}");
}

#[test]
fn an_invalid_workload_matters_once_its_pods_take_room_and_a_skipped_hook_never_does() {
    let dir = dir();
    let job = JOB.replace("image: i", "image: i, resources: {request: {cpu: 4}}");
    dir.write("job.yaml", &job);
    assert_answer(&dir, "explain --pod pod.yaml -f job.yaml", 0, &["refuse Job shop/job-"]);
    assert_answer(&dir, "explain --pod pod.yaml -f job.yaml --run", 3, &["refuse Job shop/job-"]);

    let hook = job.replace("namespace: shop", "annotations: {helm.sh/hook: test}");
    dir.write("release.yaml", [hook, handwritten("web")].join("\n---\n"));
    assert_answer(&dir, "whatif apply release.yaml", 0, &["skipped Helm test"]);
}

#[test]
fn the_warning_ends_when_the_object_is_corrected_or_deleted() {
    let dir = dir();
    dir.write("gpu.yaml", handwritten("train").replace("cpu", "gpu"));
    dir.write("fixed.yaml", handwritten("train"));

    for (commands, is_valid) in
        [("apply gpu.yaml", false), ("apply fixed.yaml", true), ("delete pod train\ny", true)]
    {
        let output = console_output(&dir, "gpu.yaml", &format!("{commands}\nshow input\n"));
        assert_eq!(output.contains("There are no warnings"), is_valid, "{output}");
    }
    assert_answer(&dir, "run -f gpu.yaml -f fixed.yaml", 0, &[]);
}

#[test]
fn a_refused_file_changes_nothing_and_an_accepted_one_queues_its_pods_in_order() {
    let dir = dir();
    dir.write("bad.yaml", [handwritten("early"), handwritten("Late")].join("\n---\n"));
    dir.write("good.yaml", ["web", "batch", "cache"].map(handwritten).join("\n---\n"));

    let output =
        console_output(&dir, "cluster.yaml", "apply bad.yaml\napply good.yaml\ncycle\ncycle\ncycle\n");
    for cycle in ["Cycle 1, default/web", "Cycle 2, default/batch", "Cycle 3, default/cache"] {
        assert!(output.contains(cycle), "{output}");
    }
}

#[test]
fn an_exported_pod_passes_admission_again() {
    let dir = dir();
    dir.write(
        "quota.yaml",
        "{apiVersion: v1, kind: ResourceQuota, metadata: {name: none}, spec: {hard: {pods: 0}}}",
    );
    dir.write("web.yaml", EXPORTED);
    assert_answer(&dir, "whatif apply web.yaml -f quota.yaml", 1, &["exceeded quota"]);
}

#[test]
fn a_renamed_copy_of_an_exported_workload_has_its_own_pods() {
    let dir = dir();
    let set = "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web, uid: u}, spec: {replicas: 2,
      selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: i}]}}}}";
    dir.write("web.yaml", set);
    dir.write("copy.yaml", set.replace("web", "copy"));

    console_output(&dir, "web.yaml", "apply copy.yaml\nrecord save-last a.rec\n");
    let recording = std::fs::read_to_string(dir.path().join("a.rec")).unwrap();
    let pods: Vec<&str> = recording.lines().filter(|line| line.contains(r#""name":"copy-"#)).collect();
    assert!(pods.len() == 2 && pods.iter().all(|pod| !pod.contains(r#""uid":"u""#)), "{recording}");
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
  volumes: [{name: data, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]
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
