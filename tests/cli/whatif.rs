//! Tests the output and exit codes of `whatif`, `compare`, `generate` and scenarios.

use std::path::Path;

use serde_json::{Value, json};

use super::{TestDir, text};

const CLUSTER: &str = "apiVersion: v1
kind: Node
metadata: {name: a, labels: {kubernetes.io/hostname: a}}
status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}
---
apiVersion: v1
kind: Node
metadata: {name: b, labels: {kubernetes.io/hostname: b}}
status: {allocatable: {cpu: '2', memory: 8Gi, pods: '10'}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1-x
  namespace: shop
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: u1, controller: true}]
spec: {nodeName: a, containers: [{name: c, image: i, resources: {requests: {cpu: '2'}}}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1-y
  namespace: shop
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: u1, controller: true}]
spec: {nodeName: a, containers: [{name: c, image: i, resources: {requests: {cpu: '2'}}}]}
";

const BIN_PACKING: &str = "apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy: {type: MostAllocated, resources: [{name: cpu, weight: 1}, {name: memory, weight: 1}]}
";

fn dir() -> TestDir {
    TestDir::with(&[("cluster.yaml", CLUSTER), ("pack.yaml", BIN_PACKING)])
}

fn parsed(out: &str) -> Value {
    serde_json::from_str(out).unwrap()
}

fn field_case(case: &str) -> TestDir {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/advice").join(case).join("cluster.yaml");
    TestDir::with(&[("cluster.yaml", &std::fs::read_to_string(path).unwrap())])
}

#[test]
fn whatif_drain_reports_unschedulable_and_moved_pods() {
    let done = dir().run(&["whatif", "drain", "a", "-f", "cluster.yaml"]);
    assert_eq!((done.code, done.notices()), (1, ""));
    let start = "\
DEGRADED: rs/web-1 in shop has no ready pod until a replacement has started, and is left with 1 of 2 replicas. \
1 pod cannot be scheduled and 1 pod is rescheduled.

NAMESPACE  WORKLOAD  IMPACT    READY  LOWEST      FOR  AFTER
shop       rs/web-1  degraded      2       0  startup      1

1 pod cannot be scheduled:
  shop/web-1-x, now on a
    Cause: ";
    assert!(done.stdout.starts_with(start), "{}", done.stdout);
    let end = "1 pod is rescheduled:\n  shop/web-1-y: a -> b\n\nSimulated command: kubectl drain a\n";
    assert!(done.stdout.ends_with(&format!("{end}\n{}\n", super::SOURCE)), "{}", done.stdout);
    let verbose = dir().run(&["whatif", "drain", "a", "-f", "cluster.yaml", "-v"]).stdout;
    let message =
        "Scheduler's message: 0/2 nodes are available: 1 Insufficient cpu, 1 node(s) were unschedulable";
    assert!(verbose.contains(message) && !done.stdout.contains(message), "{verbose}");
    assert!(
        verbose.lines().any(|line| line.split_whitespace().eq(["scheduled", "pods", "2", "1"])),
        "{verbose}"
    );
}

#[test]
fn whatif_drain_does_not_report_pods_that_were_pending_anyway() {
    let done =
        field_case("drain-counts-pending-as-moved").run(&["whatif", "drain", "n1", "-f", "cluster.yaml"]);
    assert!(done.code == 0 && done.stdout.contains("has started. 1 pod is rescheduled. "), "{done:?}");
    assert!(!done.stdout.contains("batch"), "{done:?}");
}

#[test]
fn whatif_drain_names_the_flag_that_deletes_empty_dir_data() {
    let done = field_case("drain-emptydir-unmentioned").run(&["whatif", "drain", "n1", "-f", "cluster.yaml"]);
    let effects = ". 1 pod is rescheduled. 1 pod loses its emptyDir data. ";
    assert!(done.code == 0 && done.stdout.lines().next().unwrap().contains(effects), "{done:?}");
    assert!(done.stdout.contains(": kubectl drain n1 --delete-emptydir-data\n\nSource: "), "{done:?}");
}

#[test]
fn whatif_drain_takes_a_selector() {
    let dir = dir();
    let selector = "kubernetes.io/hostname in (a, b)";
    let report = dir.json_of(&["whatif", "drain", "-l", selector, "-f", "cluster.yaml"]);
    assert_eq!((&report["verdict"], &report["drain"]["nodes"]), (&json!("unsafe"), &json!(["a", "b"])));
    assert_eq!(report["drain"]["command"], format!("kubectl drain -l '{selector}'"));
    for (args, error) in [
        (
            &["drain", "--zone", "x"][..],
            "drain -l topology.kubernetes.io/zone=x: no node matches the selector",
        ),
        (&["drain", "a", "-l", "x"], "-l selects the nodes of a change that names none"),
        (&["drain", "-l", ""], "drain: expected drain NODE..."),
    ] {
        let done = dir.run(&[&["whatif", "-f", "cluster.yaml"], args].concat());
        assert!(done.code == 2 && done.stderr.contains(error), "{done:?}");
    }
}

#[test]
fn whatif_drain_cannot_tell_what_an_unknown_controller_does() {
    let dir = TestDir::with(&[(
        "cluster.yaml",
        &CLUSTER.replace("apps/v1, kind: ReplicaSet", "x.io/v1, kind: Pool"),
    )]);
    let done = dir.run(&["whatif", "add", "1", "like", "a", "drain", "a", "-f", "cluster.yaml"]);
    assert!(
        done.code == 3 && done.stdout.starts_with("UNKNOWN: the controller of pool/web-1 is not simulated; pool/web-1 in shop has no ready pod until a replacement has started. 2 pods have an unknown controller."),
        "{done:?}"
    );
}

#[test]
fn whatif_json_has_a_schema_and_before_and_after_totals() {
    let done = dir().run(&["whatif", "add", "1", "like", "b", "-o", "json", "-f", "cluster.yaml"]);
    assert_eq!(done.code, 0, "{done:?}");
    let report = parsed(&done.stdout);
    assert_eq!(report["schema"], "schedscope.dev/whatif/v3");
    assert_eq!(report["changes"], json!(["add 1 like b"]));
    assert_eq!((&report["before"]["nodes"], &report["after"]["nodes"]), (&json!(2), &json!(3)));
    assert_eq!((&report["verdict"], &report["pods"]), (&json!("safe"), &json!([])));
    assert_eq!(report["after"]["emptyNodes"], 2);
}

#[test]
fn whatif_combines_changes_and_rejects_invalid_ones() {
    let dir = dir();
    let done = dir.run(&[
        "whatif",
        "drain",
        "a",
        "add",
        "2",
        "like",
        "a",
        "-o",
        "markdown",
        "-v",
        "-f",
        "cluster.yaml",
    ]);
    assert_eq!(done.code, 0, "{done:?}");
    assert!(done.stdout.starts_with("**BRIEF DOWNTIME: rs/web-1 in shop "), "{}", done.stdout);
    assert!(done.stdout.contains("|  | BEFORE | AFTER |\n| --- | ---: | ---: |\n"), "{}", done.stdout);
    let wrong = |args: &[&str]| {
        let done = dir.run(&[&["whatif"], args, &["-f", "cluster.yaml"]].concat());
        assert_eq!(done.code, 2, "{done:?}");
        done.stderr
    };
    assert!(wrong(&["drain", "lost"]).contains("drain lost: nodes \"lost\" not found"));
    assert!(wrong(&["explode", "a"]).contains("unknown change \"explode\"; changes are: drain NODE"));
    assert!(wrong(&["config", "lost.yaml"]).contains("lost.yaml: no such file"));
}

#[test]
fn whatif_works_at_a_position_in_a_recording() {
    let done = TestDir::new().run(&["whatif", "cordon", "n-1", "--rec", "preemption-pdb@50%", "-o", "json"]);
    assert!(done.code < 2, "{done:?}");
    assert_eq!(parsed(&done.stdout)["changes"], json!(["cordon n-1"]));
}

#[test]
fn whatif_refers_to_compare_for_changes_to_the_scheduler() {
    for change in ["config pack.yaml", "preset eks-most-allocated", "weight NodeResourcesFit=5"] {
        let done = dir().run(&["whatif", change, "--sample"]);
        assert!(done.code == 2 && done.stderr.contains("schedscope compare --configs"), "{done:?}");
    }
}

#[test]
fn compare_lists_ten_pods_unless_verbose() {
    use schedscope_sandbox::testkit::sandboxes::{node, pod};
    let pods: String = (0..12).map(|n| pod(&format!("web-{n}"), "100m", "", "")).collect();
    // The large node is always the least allocated one, and the small node the most allocated one.
    let dir = TestDir::with(&[("two.yaml", &(node("large", "640") + &node("small", "2") + &pods))]);
    let args = ["compare", "--configs", "default,openshift-high-node-utilization", "-f", "two.yaml"];
    let n_listed = |text: &str| text.lines().filter(|line| line.starts_with("default/web-")).count();
    let short = dir.run(&args).stdout;
    assert!(
        short.contains("12 of 12 pods placed differently") && short.contains("2 more not shown"),
        "{short}"
    );
    assert_eq!((n_listed(&short), n_listed(&dir.run(&[&args[..], &["-v"]].concat()).stdout)), (10, 12));
}

#[test]
#[ignore = "slow"]
fn configurations_are_compared_over_a_cluster_a_recording_and_a_scenario() {
    let dir = dir();
    dir.write(
        "pods.yaml",
        dir.run(&["generate", "--nodes", "6", "--pods", "40", "--pending", "40", "--mix", "web"]).stdout,
    );
    let done = dir.run(&["compare", "--configs", "default,pack.yaml", "-f", "pods.yaml", "-o", "json"]);
    assert_eq!((done.code, done.notices()), (0, ""));
    let report = parsed(&done.stdout);
    assert_eq!(report["schema"], "schedscope.dev/compare/v1");
    let of = |index: usize| &report["configurations"][index];
    assert_eq!((text(&of(0)["name"]), text(&of(1)["name"])), ("default", "pack.yaml"));
    let deviation = |index: usize| of(index)["resources"][0]["deviationPermille"].as_u64().unwrap();
    assert!(deviation(1) >= deviation(0), "packing is less even: {report}");
    let table = dir.run(&["compare", "--configs", "default,pack.yaml", "-f", "cluster.yaml", "--reschedule"]);
    assert_eq!(table.code, 0, "{table:?}");
    assert!(table.stdout.contains("\nCONFIGURATION  PLACED  PENDING  PREEMPTED"), "{}", table.stdout);
    let table = dir.run(&["compare", "--configs", "default,pack.yaml", "-f", "pods.yaml"]);
    let row = table.stdout.lines().rfind(|line| line.starts_with("pack.yaml")).unwrap();
    assert!(row.contains(&format!("{}.{}%", deviation(1) / 10, deviation(1) % 10)), "{}", table.stdout);
    let recorded = dir.run(&["compare", "--configs", "pack.yaml", "--rec", "backoff-storm", "-o", "json"]);
    assert_eq!(recorded.code, 0, "{recorded:?}");
    assert_eq!(parsed(&recorded.stdout)["configurations"][0]["name"], "as recorded");
    let scenario = dir.run(&[
        "compare",
        "--configs",
        "default,pack.yaml",
        "--scenario",
        "noisy-batch",
        "--seeds",
        "1",
        "-o",
        "json",
    ]);
    assert_eq!(scenario.code, 0, "{scenario:?}");
    let scenario = parsed(&scenario.stdout);
    assert!(scenario["configurations"][1]["waits"]["pods"].as_u64().unwrap() > 100);
    // Like `compare`, `run` stops at the end of the scenario's duration.
    let run = dir.run(&["run", "--scenario", "noisy-batch", "-o", "json"]);
    let run = parsed(&run.stdout);
    assert_eq!(run["simulatedMilliseconds"], 3_600_000);
    let of = |field: &str| scenario["configurations"][0][field].as_u64().unwrap();
    let pods = run["pods"].as_array().unwrap();
    let n_bound = pods.iter().filter(|pod| pod["state"] == "bound").count() as u64;
    let n_ended =
        run["ended"].as_array().unwrap().iter().filter(|pod| pod["node"].is_string()).count() as u64;
    assert_eq!((n_bound + n_ended, pods.len() as u64 - n_bound), (of("placed"), of("pending")));
}

#[test]
fn generate_is_deterministic_and_its_output_loads_without_warnings() {
    let dir = TestDir::new();
    let flags =
        ["generate", "--nodes", "30", "--pods", "300", "--mix", "web,db,gpu,devices,system", "--seed", "4"];
    let one = dir.run(&flags);
    assert_eq!((one.code, one.stdout == dir.run(&flags).stdout), (0, true));
    assert!(one.stderr.starts_with("schedscope: 30 nodes, "), "{}", one.stderr);
    let directory = dir.run(&[&flags as &[&str], &["-o", "out"]].concat());
    assert_eq!((directory.code, directory.stdout.as_str()), (0, ""));
    let run = dir.run(&["run", "-f", "out", "-o", "json"]);
    assert_eq!(run.notices(), "");
    assert!(run.code < 2);
    let again = dir.run(&[&flags as &[&str], &["-o", "out"]].concat());
    assert_eq!(again.code, 2, "already exists and is not overwritten");
    assert!(dir.run(&["generate", "--mix", "wep"]).stderr.contains("unknown workload type \"wep\""));
    assert!(dir.run(&["generate", "--utilization", "7"]).stderr.contains("a fraction such as 0.6 or 60%"));
}

#[test]
fn scenario_expectations_determine_the_exit_code() {
    let scenario = |n_placed: &str| {
        format!(
            "cluster: {{files: cluster.yaml}}\nsteps:\n- {{at: 10s, do: drain a}}\nfinally:\n- {{pods: 'shop/*', \
             placed: {n_placed}}}\n"
        )
    };
    let dir = dir();
    dir.write("good.yaml", scenario("1"));
    dir.write("bad.yaml", scenario("2"));
    dir.write("wrong.yaml", "cluster: {files: cluster.yaml}\nsteps:\n- {at: 10s, du: drain a}\n");
    let good = dir.run(&["run", "--scenario", "good.yaml"]);
    assert_eq!(good.code, 0, "{good:?}");
    assert!(good.stdout.ends_with("good: all 1 expectations are met\n"), "{}", good.stdout);
    let bad = dir.run(&["run", "--scenario", "bad.yaml"]);
    assert_eq!(bad.code, 1);
    assert!(bad.stdout.contains("line 5: expected 2 of pods shop/* on a node, but 1 are"), "{}", bad.stdout);
    assert!(bad.stdout.ends_with("bad: 1 of 1 expectations are not met\n"), "{}", bad.stdout);
    let wrong = dir.run(&["run", "--scenario", "wrong.yaml"]);
    assert_eq!(wrong.code, 2);
    assert!(
        wrong.stderr.contains("wrong.yaml:3: steps[0].du: unknown field; valid fields are at, do,"),
        "{}",
        wrong.stderr
    );
    let lost = dir.run(&["run", "--scenario", "lost"]);
    assert!(lost.stderr.contains("zone-outage"), "{}", lost.stderr);
}

#[test]
fn scenario_workloads_are_run_by_controllers() {
    let dir = dir();
    dir.write(
        "workloads.yaml",
        "cluster: {files: cluster.yaml}
controllers: {enabled: 'kubelets,workloads', jobTime: 30s}
lasts: 10m
arrivals:
- name: report
  process: every
  every: 2m
  count: 3
  object:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: 'report-${n}'}
    spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i, resources: {requests: {cpu: 100m}}}]}}}
steps:
- at: 20s
  expect: {pods: 'default/report-1-*', placed: 1}
- at: 5m
  apply:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: api}
    spec: {replicas: 2, selector: {matchLabels: {app: api}}, template: {metadata: {labels: {app: api}}, spec: {containers: [{name: c, image: i}]}}}
- at: 7m
  do: scale deployment/api 4
finally:
- {pods: 'default/api-*', placed: 4}
- {pods: 'default/report-*', count: 0}
",
    );
    let done = dir.run(&["run", "--scenario", "workloads.yaml"]);
    assert_eq!(done.code, 0, "{done:?}");
}

#[test]
fn pods_that_do_not_exist_yet_are_named_after_their_workload() {
    let done = dir().run(&["whatif", "scale", "rs/web-1", "5", "-v", "-n", "shop", "-f", "cluster.yaml"]);
    let pods: Vec<&str> = done.stdout.lines().filter(|line| line.starts_with("  shop/")).collect();
    assert_eq!(pods, ["  shop/web-1-* (2 pods)", "  shop/web-1-*: b"], "{done:?}");
}

#[test]
fn a_message_of_the_scheduler_is_printed_once() {
    let cluster = CLUSTER.replacen("{cpu: '2', memory", "{cpu: '1', memory", 1);
    let cluster = cluster.replacen("name: web-1, uid: u1", "name: api, uid: u2", 1);
    let cluster = cluster.replacen("{cpu: '2'}", "{cpu: 1500m}", 1);
    let done = TestDir::with(&[("c.yaml", &cluster)]).run(&["whatif", "drain", "a", "-f", "c.yaml", "-v"]);
    let counts = ["Cause: ", "Scheduler's message: "].map(|label| done.stdout.matches(label).count());
    assert_eq!(counts, [2, 1], "{done:?}");
}

/// Returns the nodes of [`CLUSTER`] and a handwritten workload with three replicas, which fill them.
fn handwritten(kind: &str, spec: &str) -> String {
    let nodes = CLUSTER.split("apiVersion: v1\nkind: Pod").next().unwrap();
    format!(
        "{nodes}apiVersion: apps/v1\nkind: {kind}\nmetadata: {{name: pay}}\nspec:\n  replicas: 3\n  {spec}\n  \
         selector: {{matchLabels: {{app: pay}}}}\n  template:\n    metadata: {{labels: {{app: pay}}}}\n    \
         spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: '2'}}}}}}]}}\n"
    )
}

/// Returns the nodes of [`CLUSTER`] and a Pending pod that fits only on `a`.
fn bare_pod(metadata: &str) -> String {
    let nodes = CLUSTER.split("apiVersion: v1\nkind: Pod").next().unwrap();
    format!(
        "{nodes}apiVersion: v1\nkind: Pod\nmetadata: {{name: pay{metadata}}}\n\
         spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: '3'}}}}}}]}}\n"
    )
}

#[test]
fn handwritten_pods_are_started_before_they_are_disrupted() {
    let loss = ["whatif drain a b", "whatif drain a", "whatif down a", "audit"];
    let of_workload = [&loss[..], &["whatif rollout restart deploy/pay"]].concat();
    let slow_set = handwritten("StatefulSet", "minReadySeconds: 30");

    for (cluster, flags, questions, note) in [
        (handwritten("Deployment", ""), "", &of_workload[..], "3 pods had not run yet"),
        (handwritten("Deployment", ""), "--controllers=all", &of_workload, "3 pods had not run yet"),
        (handwritten("StatefulSet", ""), "", &loss, "3 pods had not run yet"),
        (slow_set, "--controllers=all", &loss, "3 pods had not run yet"),
        (bare_pod(""), "", &loss, "1 pod had not run yet"),
    ] {
        let dir = TestDir::with(&[("cluster.yaml", &cluster)]);
        for question in questions {
            let line = format!("{question} -f cluster.yaml {flags}");
            let implied = dir.run(&line.split_whitespace().collect::<Vec<_>>());
            let explicit = dir.run(&line.split_whitespace().chain(["--run"]).collect::<Vec<_>>());

            assert_eq!((implied.code, explicit.code), (1, 1), "{line}: {}{}", implied.stdout, implied.stderr);
            assert_eq!(implied.stdout.lines().next(), explicit.stdout.lines().next(), "{line}");
            assert!(implied.stdout.contains(note), "{line}: {}", implied.stdout);
            assert!(!explicit.stdout.contains(note), "{line}: {}", explicit.stdout);
        }
    }
}

#[test]
fn every_position_in_a_recording_of_handwritten_pods_has_the_same_verdict() {
    let dir = TestDir::with(&[("cluster.yaml", &handwritten("Deployment", ""))]);
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "pay.rec"]).code, 0);

    for (position, n_started) in [("start", 3), ("2", 1), ("end", 0)] {
        let output =
            dir.run(&["whatif", "drain", "b", "--rec", &format!("pay.rec@{position}"), "-o", "json"]);
        let report: Value = serde_json::from_str(&output.stdout).unwrap();

        assert_eq!(report["verdict"], "degraded", "{position}");
        assert_eq!(report["startedFirst"].as_array().unwrap().len(), n_started, "{position}");
    }
}

#[test]
fn a_redacted_recording_starts_its_handwritten_pods_too() {
    let dir = TestDir::with(&[("cluster.yaml", &handwritten("Deployment", ""))]);
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "pay.rec", "--redact"]).code, 0);

    let output = dir.run(&["audit", "--rec", "pay.rec@start"]);
    assert!(output.stdout.contains("3 pods had not run yet"), "{}", output.stdout);
    assert_ne!(output.code, 0, "{}", output.stdout);
}

/// Records a run, and checks that draining both nodes of the recording loses `n_pods` pods at each position.
fn assert_pods_at_positions(dir: &TestDir, run: &str, positions: &[&str], n_pods: usize) {
    let line = format!("run {run} --record pay.rec");
    let recorded = dir.run(&line.split_whitespace().collect::<Vec<_>>());
    assert_eq!(recorded.code, 0, "{recorded:?}");

    for position in positions {
        let output =
            dir.run(&["whatif", "drain", "a", "b", "--rec", &format!("pay.rec@{position}"), "-o", "json"]);
        let report: Value = serde_json::from_str(&output.stdout).unwrap();

        assert_eq!(report["pods"].as_array().unwrap().len(), n_pods, "{run} at {position}: {report}");
        assert_eq!(output.code, 1, "{run} at {position}");
    }
}

#[test]
fn every_position_in_a_recording_has_all_replicas_of_a_handwritten_stateful_set() {
    for (spec, flags) in [("", ""), ("", "--controllers=all"), ("minReadySeconds: 30", "--controllers=all")] {
        let dir = TestDir::with(&[("cluster.yaml", &handwritten("StatefulSet", spec))]);
        let positions = ["start", "1", "2", "500ms", "10s", "40s", "end"];
        assert_pods_at_positions(&dir, &format!("-f cluster.yaml {flags}"), &positions, 3);

        // Three replicas fill both nodes, so neither can be drained.
        for question in ["whatif drain a", "whatif drain b", "audit"] {
            let line = format!("{question} --rec pay.rec@start");
            let output = dir.run(&line.split(' ').collect::<Vec<_>>());
            assert!(output.stdout.starts_with("DEGRADED"), "{line} {spec} {flags}: {}", output.stdout);
        }
    }
}

#[test]
fn a_drain_is_not_safe_if_a_recorded_stateful_set_cannot_create_its_other_pods() {
    let set = handwritten("StatefulSet", "");
    let slow_set = set.replace(
        "{labels: {app: pay}}",
        "{labels: {app: pay}, annotations: {sandbox.schedscope.dev/ready-time: 25s}}",
    );

    for (cluster, flag, position) in [(&slow_set, "--controllers=all", "10s"), (&set, "--redact", "1")] {
        let dir = TestDir::with(&[("cluster.yaml", cluster)]);
        assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "pay.rec", flag]).code, 0);

        // Redaction renames the nodes.
        let recording = format!("pay.rec@{position}");
        let audit = dir.run(&["audit", "--rec", &recording, "-o", "json"]);
        let audit: Value = serde_json::from_str(&audit.stdout).unwrap();
        let mut drains = audit["checks"].as_array().unwrap().iter().filter(|it| it["kind"] == "drain");
        let node = drains.find(|it| it["verdict"] == "unknown").unwrap_or_else(|| panic!("{flag}: {audit}"));

        let output = dir.run(&[
            "whatif",
            "drain",
            node["target"].as_str().unwrap(),
            "--rec",
            &recording,
            "-o",
            "json",
        ]);
        let report: Value = serde_json::from_str(&output.stdout).unwrap();

        assert_eq!((output.code, &report["verdict"]), (3, &json!("unknown")), "{flag}: {report}");
        assert!(output.stdout.contains("which pods should exist"), "{flag}: {report}");
    }
}

#[test]
fn a_recording_has_the_new_scale_of_a_stateful_set() {
    let cluster = handwritten("StatefulSet", "minReadySeconds: 30").replace("replicas: 3", "replicas: 1");
    let scenario = "cluster: {files: cluster.yaml}\ncontrollers: {enabled: 'kubelets,workloads'}\nlasts: 5m\n\
        steps:\n- {at: 2m, do: scale statefulset/pay 3}\n";
    let dir = TestDir::with(&[("cluster.yaml", &cluster), ("scale.yaml", scenario)]);

    assert_pods_at_positions(&dir, "--scenario scale.yaml", &["2m1s", "2m15s", "end"], 3);
}

#[test]
fn every_position_in_a_recording_has_the_parallel_pods_of_a_job() {
    let job = handwritten("Job", "completions: 6")
        .replace("apps/v1", "batch/v1")
        .replace("replicas", "parallelism")
        .replace("  selector: {matchLabels: {app: pay}}\n", "")
        .replace("{containers", "{restartPolicy: Never, containers");
    let dir = TestDir::with(&[("cluster.yaml", &job)]);

    assert_pods_at_positions(&dir, "-f cluster.yaml", &["start", "1", "2", "end"], 3);
}

#[test]
fn the_start_of_a_recording_has_the_pods_of_a_handwritten_workload_with_a_budget() {
    let budget = "---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: pay}\n\
        spec: {minAvailable: 3, selector: {matchLabels: {app: pay}}}\n";
    let dir = TestDir::with(&[("cluster.yaml", &(handwritten("Deployment", "") + budget))]);
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "pay.rec"]).code, 0);

    let output = dir.run(&["whatif", "drain", "b", "--rec", "pay.rec@start"]);
    assert!(output.stdout.starts_with("BLOCKED"), "{}", output.stdout);
}

#[test]
fn a_pod_stays_pending_if_a_cluster_has_it_or_the_change_is_about_its_placement() {
    let owner =
        ", ownerReferences: [{apiVersion: batch/v1, kind: Job, name: pay, uid: u1, controller: true}]";
    for (metadata, change) in [
        (", uid: u1", "drain a"),
        (", uid: pod/default/pay", "drain a"),
        (owner, "drain a"),
        ("", "cordon a"),
        ("", "taint a k:NoSchedule"),
    ] {
        let dir = TestDir::with(&[("cluster.yaml", &bare_pod(metadata))]);
        let line = format!("whatif {change} -f cluster.yaml -o json");
        let report: Value =
            serde_json::from_str(&dir.run(&line.split(' ').collect::<Vec<_>>()).stdout).unwrap();

        assert_eq!(
            (&report["startedFirst"], &report["pods"][0]["outcome"]),
            (&json!([]), &json!("displaced")),
            "{line}"
        );
    }
}
