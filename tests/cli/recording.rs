//! Tests recordings on the command line: files written, messages and exit codes.

use std::fs;

use super::{TestDir, shop, text};

/// Creates a directory with the shop dump and a recording of it.
fn recorded(name: &str) -> TestDir {
    let dir = TestDir::with(&[("shop.yaml", &shop())]);
    let done = dir.run(&["run", "-f", "shop.yaml", "--record", name]);
    assert!(done.stderr.contains(&format!(" inputs to {name}")), "{done:?}");
    dir
}

#[test]
fn replay_check_reports_its_result_through_the_exit_code() {
    for name in ["a.rec", "a.rec.zst"] {
        let dir = recorded(name);
        let done = dir.run(&["replay", "--check", name]);
        assert_eq!((done.code, &*done.stderr), (0, ""), "{done:?}");
        assert!(
            done.stdout.starts_with("equal: ")
                && done.stdout.contains("the recording ends: at rest\n\nSource: "),
            "{done:?}"
        );

        let whole = fs::read(dir.path().join(name)).unwrap();
        dir.write("cut.rec", &whole[..whole.len() - 30]);
        let done = dir.run(&["replay", "--check", "cut.rec"]);
        assert_eq!(done.code, 1, "{done:?}");
        assert!(done.stderr.contains("it is truncated at byte"), "{done:?}");

        let mut damaged = whole.clone();
        damaged[whole.len() / 2] ^= 1;
        dir.write("damaged.rec", &damaged);
        let done = dir.run(&["replay", "--check", "damaged.rec"]);
        assert_eq!(done.code, 4, "{done:?}");
        assert!(done.stderr.contains("is damaged"), "{done:?}");
    }
    let dir = recorded("a.rec");
    let text = fs::read_to_string(dir.path().join("a.rec")).unwrap();
    let seed_of_another = resealed(&text.replacen("\"seed\":1", "\"seed\":2", 1));
    dir.write("other.rec", seed_of_another);
    let done = dir.run(&["replay", "--check", "other.rec"]);
    assert_eq!(done.code, 3, "{done:?}");
    assert!(done.stderr.contains("the replay differs: input "), "{done:?}");
    let done = dir.run(&["replay", "--check", "shop.yaml"]);
    assert_eq!((done.code, &*done.stdout), (2, ""), "{done:?}");
    let done = dir.run(&["replay", "--check", "nowhere.rec"]);
    assert_eq!(done.code, 2, "{done:?}");
}

/// Returns the recording with recomputed checksums.
fn resealed(text: &str) -> String {
    let mut sum = 0;
    let lines = text.lines().map(|line| {
        let body = line.rsplit_once(",\"crc\"").unwrap().0;
        let mut hasher = crc32fast::Hasher::new_with_initial(sum);
        hasher.update(body.as_bytes());
        sum = hasher.finalize();
        format!("{body},\"crc\":\"{sum:08x}\"}}\n")
    });
    lines.collect()
}

#[test]
fn replay_check_json_has_a_schema() {
    let dir = recorded("a.rec");
    let done = dir.run(&["replay", "--check", "-o", "json", "a.rec"]);
    let report: serde_json::Value = serde_json::from_str(&done.stdout).unwrap();
    assert_eq!(text(&report["schema"]), "schedscope.dev/replay-check/v1");
    assert_eq!(text(&report["result"]), "equal");
    assert!(report["inputs"].as_u64().unwrap() > 10 && report["error"].is_null());
}

#[test]
fn recording_does_not_affect_the_run_or_overwrite_files() {
    let dir = recorded("a.rec");
    let plain = dir.run(&["run", "-f", "shop.yaml"]);
    let second = dir.run(&["run", "-f", "shop.yaml", "--record", "b.rec"]);
    assert_eq!((plain.code, &plain.stdout), (second.code, &second.stdout));
    let read = |name: &str| fs::read(dir.path().join(name)).unwrap();
    assert!(read("a.rec") == read("b.rec"), "equal runs give equal recordings");
    let third = dir.run(&["run", "-f", "shop.yaml", "--record", "b.rec"]);
    assert_eq!(third.code, 2);
    assert!(third.stderr.contains("b.rec: the file already exists"), "{third:?}");
    assert!(read("a.rec") == read("b.rec"));
}

#[test]
fn redacted_recording_passes_replay_check() {
    let dir = recorded("a.rec");
    let done = dir.run(&["recording", "redact", "a.rec", "b.rec.zst"]);
    assert_eq!(done.code, 0, "{done:?}");
    assert!(done.stdout.contains("the decisions are unchanged\nwhat remains:\n- "), "{done:?}");
    assert_eq!(dir.run(&["replay", "--check", "b.rec.zst"]).code, 0);
    let at_once = dir.run(&["run", "-f", "shop.yaml", "--record", "c.rec", "--redact"]);
    assert!(at_once.stderr.contains(" inputs to c.rec"), "{at_once:?}");
    assert_eq!(dir.run(&["replay", "--check", "c.rec"]).code, 0);
    let again = dir.run(&["recording", "redact", "a.rec", "c.rec"]);
    assert_eq!(again.code, 2, "{again:?}");
    let none = dir.run(&["recording", "redact", "shop.yaml", "d.rec"]);
    assert_eq!(none.code, 2, "{none:?}");
    assert!(!dir.path().join("d.rec").exists(), "a failed redaction leaves no file");
}

#[test]
fn diff_compares_two_recordings() {
    let dir = recorded("a.rec");
    let done = dir.run(&["run", "-f", "shop.yaml", "--seed", "99", "--record", "b.rec"]);
    assert!(done.code <= 1);
    let same = dir.run(&["recording", "diff", "a.rec", "a.rec"]);
    assert_eq!(same.code, 0, "{same:?}");
    assert!(same.stdout.contains("0 pods with a different outcome, "), "{same:?}");
    let other = dir.run(&["recording", "diff", "a.rec", "b.rec", "-o", "json"]);
    assert!(other.code <= 1, "{other:?}");
    let report: serde_json::Value = serde_json::from_str(&other.stdout).unwrap();
    assert_eq!(text(&report["schema"]), "schedscope.dev/diff/v1");
    assert_eq!(report["moved"].as_array().unwrap().is_empty(), other.code == 0);
    assert_eq!(dir.run(&["recording", "diff", "a.rec", "shop.yaml"]).code, 2);
}

const PACKING: &str = "apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy: {type: MostAllocated, resources: [{name: cpu, weight: 1}]}
  plugins:
    score:
      disabled: [{name: '*'}]
      enabled: [{name: NodeResourcesFit}]
";

/// Returns two nodes of different sizes and a few pods.
fn two_nodes() -> String {
    use schedscope_sandbox::testkit::sandboxes::{node, pod};
    let pods: String = (0..3).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    node("big", "16") + &node("small", "4") + &pods
}

#[test]
fn compare_reruns_a_recording_and_diff_gives_the_reasons() {
    let dir = TestDir::with(&[("two.yaml", &two_nodes()), ("packing.yaml", PACKING)]);
    dir.run(&["run", "-f", "two.yaml", "--record", "a.rec"]);
    let rerun = dir.run(&["compare", "--configs", "packing.yaml", "--rec", "a.rec", "--record", "b.rec.zst"]);
    assert_eq!(rerun.code, 0, "{rerun:?}");
    for line in [
        "\n3 of 3 pods placed differently.",
        "POD            as recorded  packing.yaml\ndefault/web-0  big          small\n",
    ] {
        assert!(rerun.stdout.contains(line), "{line:?}: {}", rerun.stdout);
    }
    let saved = fs::read(dir.path().join("b.rec.zst")).unwrap();
    assert!(zstd::stream::decode_all(&*saved).is_ok());
    let done = dir.run(&["recording", "diff", "a.rec", "b.rec.zst"]);
    assert_eq!(done.code, 1, "{done:?}");
    for line in [
        "default/web-0\n  A: big after",
        "  B: small after",
        "\n    cycle 1: the highest total score\n    big: ",
        " vs. ",
        "(NodeResourcesFit -",
        "\n  Cause: NodeResourcesFit",
        "\nnode: pods, cpu and memory requests, A then B\n  big: 3 pods, 3000m, 0Mi | 0 pods, 0m, 0Mi\n",
        "\nRECORDING  PLACED  PENDING  PREEMPTED  ATTEMPTS  WAIT P50  P90  P99\nA               3  ",
        "3 pods with a different outcome, 0 unchanged\n",
    ] {
        assert!(done.stdout.contains(line), "{line:?}: {}", done.stdout);
    }
    let json = dir.run(&["recording", "diff", "a.rec", "b.rec.zst", "-o", "json"]);
    let document: serde_json::Value = serde_json::from_str(&json.stdout).unwrap();
    assert_eq!(document["schema"], "schedscope.dev/diff/v1");
    assert_eq!(document["moved"][0]["a"]["node"], "big");
    assert!(document["moved"][0]["b"]["why"]["here"]["points"]["NodeResourcesFit"].is_i64());
    assert_eq!(document["nodes"].as_array().map(Vec::len), Some(2));
    assert_eq!(document["totals"][1]["waits"]["pods"], 3);
    let check = dir.run(&["replay", "--check", "b.rec.zst"]);
    assert_eq!(check.code, 0, "{check:?}");
}

#[test]
fn rerun_with_the_recorded_configuration_places_no_pod_differently() {
    let dir = TestDir::with(&[("two.yaml", &two_nodes())]);
    dir.run(&["run", "-f", "two.yaml", "--record", "a.rec"]);
    let done = dir.run(&["compare", "--configs", "default", "--rec", "a.rec"]);
    assert!(done.code == 0 && done.stdout.contains("\n0 of 3 pods placed differently.\n"), "{done:?}");
    for wrong in [
        "recording diff a.rec",
        "compare --configs nowhere.yaml --rec a.rec",
        "compare --configs default --record c.rec",
        "compare --configs default,default --rec a.rec --record c.rec",
        "compare --configs default --rec a.rec@50% --record c.rec",
        "compare --configs default --rec a.rec --record a.rec",
    ] {
        let done = dir.run(&wrong.split(' ').collect::<Vec<_>>());
        assert_eq!((done.code, &*done.stdout), (2, ""), "{wrong}: {done:?}");
    }
    assert!(!dir.path().join("c.rec").exists());
}

#[test]
fn compare_at_a_position_uses_the_recorded_feature_gates() {
    let gang = "apiVersion: v1
kind: Node
metadata: {name: a}
status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}
---
apiVersion: scheduling.k8s.io/v1alpha2
kind: PodGroup
metadata: {name: train}
spec: {schedulingPolicy: {gang: {minCount: 2}}}
---
apiVersion: v1
kind: Pod
metadata: {name: train-1}
spec: {schedulingGroup: {podGroupName: train}, containers: [{name: c, image: i}]}
";
    let dir = TestDir::with(&[("gang.yaml", gang)]);
    let gates = "GenericWorkload=true,GangScheduling=true";
    dir.run(&["run", "-f", "gang.yaml", "--feature-gates", gates, "--record", "a.rec"]);
    let done = dir.run(&["compare", "--configs", "default", "--rec", "a.rec@100%", "-o", "json"]);
    let report: serde_json::Value = serde_json::from_str(&done.stdout).unwrap();
    assert_eq!(report["configurations"][0]["pending"], 1, "the gang lacks a pod: {done:?}");
}

#[test]
fn built_in_recordings_are_accepted_wherever_a_recording_is() {
    for command in [
        "replay --check NAME",
        "recording export NAME --markdown",
        "recording diff NAME NAME",
        "recording redact NAME out.rec",
        "compare --configs default --rec NAME",
        "pending --rec NAME@100%",
    ] {
        let run =
            |name: &str| TestDir::new().run(&command.replace("NAME", name).split(' ').collect::<Vec<_>>());
        let done = run("preemption-pdb");
        assert_eq!(done.code, 0, "{command}: {done:?}");
        let done = run("preemption");
        assert!(done.code == 2 && done.stderr.contains("preemption-pdb"), "{command}: {done:?}");
    }
}

/// A recording that starts with a snapshot, has a gap, and in which `train-1` is rejected and later bound.
const WITH_SNAPSHOTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/recordings/format-4.rec.zst");

#[test]
#[ignore = "slow"]
fn every_command_reads_a_recording_with_snapshots_and_a_gap() {
    let dir = TestDir::new();
    for (args, expected) in [
        (&["replay", "--check", WITH_SNAPSHOTS] as &[&str], "gap before 2026-01-01T00:00:05Z: 1 input lost"),
        (&["replay", "--check", WITH_SNAPSHOTS, "-o", "json"], "\"lostInputs\":1"),
        (&["recording", "diff", WITH_SNAPSHOTS, WITH_SNAPSHOTS], ""),
        (&["recording", "export", WITH_SNAPSHOTS, "--markdown"], "gap: 1 input lost"),
        (&["recording", "export", WITH_SNAPSHOTS, "--cast"], "job-5"),
        (&["recording", "export", WITH_SNAPSHOTS, "--svg", "--at", "start"], "train-1"),
        (&["recording", "redact", WITH_SNAPSHOTS, "redacted.rec"], ""),
        (&["replay", "--check", "redacted.rec"], "1 gap"),
        (&["compare", "--configs", "default", "--rec", WITH_SNAPSHOTS], ""),
        (&["whatif", "version", "1.36", "--rec", WITH_SNAPSHOTS], ""),
    ] {
        let done = dir.run(args);
        assert!(done.code < 2 && done.stdout.contains(expected), "{args:?}: {done:?}");
    }
}

#[test]
fn explain_reports_the_recorded_cycle_and_a_time_selects_the_state() {
    let dir = TestDir::new();
    let explain = |pod: &str, location: &str| dir.run(&["explain", pod, "--rec", location]);
    let bound = explain("job-3", WITH_SNAPSHOTS);
    assert_eq!(bound.code, 0, "{bound:?}");
    assert!(bound.stdout.contains("Pod default/job-3 was bound to "), "{bound:?}");
    assert!(
        bound.stdout.contains(" at 2026-01-01T00:01:05Z.") && bound.stdout.contains("Total scores: "),
        "{bound:?}"
    );

    let pending = explain("train-1", &format!("{WITH_SNAPSHOTS}@2026-01-01T00:00:02Z"));
    assert!(pending.code == 1 && pending.stdout.contains("train-1 is Pending"), "{pending:?}");
    let outside = explain("train-1", &format!("{WITH_SNAPSHOTS}@2026-01-01T03:10:00+01:00"));
    assert!(
        outside.code == 2 && outside.stderr.contains("which covers 2026-01-01T00:00:00Z to "),
        "{outside:?}"
    );

    let rejected = explain("late-0", "gang-permit");
    assert_eq!(rejected.code, 1, "{rejected:?}");
    assert!(rejected.stdout.contains("Pod default/late-0 was rejected in cycle 7 at "), "{rejected:?}");
}

#[test]
fn explain_names_the_preemption_that_nominated_a_pod() {
    let done = TestDir::new().run(&["explain", "critical-0", "--rec", "preemption-pdb"]);
    let report = done.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(report.contains("was bound to n-3 in cycle 2"), "{done:?}");
    assert!(
        report.contains("nominated in cycle 1") && report.contains("(default/batch-0 prio 0)"),
        "{done:?}"
    );
}

#[test]
fn explain_names_the_victims_if_the_recording_ends_with_the_preemption() {
    let mut sandbox =
        schedscope_sandbox::testkit::sandboxes::sandbox(&(ONE_NODE.to_owned() + &full_pod("low", 0)));
    let bytes = crate::recordings::record_with(&mut sandbox, |sandbox| {
        sandbox.step_cycle();
        schedscope_sandbox::testkit::sandboxes::apply(sandbox, &full_pod("high", 10));
        sandbox.step_cycle();
    });
    let dir = TestDir::new();
    dir.write("a.rec", &bytes);
    let done = dir.run(&["explain", "high", "--rec", "a.rec"]);
    let report = done.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        report.contains("It was nominated to n1: ") && report.contains("(default/low prio 0)"),
        "{done:?}"
    );
}

#[test]
fn explain_does_not_report_success_for_a_pod_that_was_never_bound() {
    let done = TestDir::new().run(&["explain", "late-1", "--rec", "gang-permit"]);
    assert_eq!(done.code, 1, "{done:?}");
    assert!(done.stdout.contains("waited at Permit") && done.stdout.contains("no binding"), "{done:?}");
}

#[test]
fn the_start_of_a_recording_has_the_initial_cluster() {
    for location in ["preemption-pdb@0s", "preemption-pdb@0%"] {
        let done = TestDir::new().run(&["pending", "--rec", location]);
        assert!(done.stderr.contains("Loaded 3 nodes"), "{done:?}");
    }
}

#[test]
fn a_query_reports_that_its_recording_is_truncated() {
    let dir = TestDir::new();
    dir.run(&["run", "--record", "whole.rec"]);
    let text = fs::read_to_string(dir.path().join("whole.rec")).unwrap();
    dir.write("cut.rec", &text[..text.len() - 20]);
    let notices = |file| dir.run(&["pending", "--rec", file]).stderr;
    assert!(notices("cut.rec").contains("cut.rec: it is truncated"), "{}", notices("cut.rec"));
    assert!(!notices("whole.rec").contains("truncated"));
}

const ONE_NODE: &str =
    "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\nstatus: {allocatable: {cpu: '2', pods: '9'}}\n---\n";

/// Returns the manifest of a pod that fills [`ONE_NODE`].
fn full_pod(name: &str, priority: u32) -> String {
    format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}}}\nspec: {{priority: {priority}, containers: \
         [{{name: c, image: i, resources: {{requests: {{cpu: '2'}}}}}}]}}\n"
    )
}

#[test]
fn explain_finds_a_pod_that_was_deleted() {
    let mut sandbox =
        schedscope_sandbox::testkit::sandboxes::sandbox(&(ONE_NODE.to_owned() + &full_pod("low", 0)));
    let bytes = crate::recordings::record_with(&mut sandbox, |sandbox| {
        sandbox.step_cycle();
        schedscope_sandbox::testkit::sandboxes::apply(sandbox, &full_pod("high", 10));
        schedscope_sandbox::run::run_until_idle(sandbox);
    });
    let dir = TestDir::new();
    dir.write("a.rec", &bytes);
    let done = dir.run(&["explain", "low", "--rec", "a.rec"]);
    assert_eq!(done.code, 0, "{done:?}");
    assert!(done.stdout.contains("Pod default/low was bound to n1 in cycle 1 at "), "{done:?}");
    assert!(done.stdout.contains("It was deleted at "), "{done:?}");
    assert_eq!(dir.run(&["explain", "other", "--rec", "a.rec"]).code, 2);
}

#[test]
fn a_history_directory_is_read_at_a_time_of_day_across_a_restart() {
    use schedscope_recording::Compression;
    use schedscope_sandbox::testkit::sandboxes::START;

    let dir = TestDir::new();
    fs::create_dir(dir.path().join("history")).unwrap();
    for start in [START, START + std::time::Duration::from_secs(4 * 3_600)] {
        let name = format!("history/segment-{0}-000000-{0}.rec.zst", start.as_nanos());
        fs::write(dir.path().join(name), crate::recordings::index::three_hours(start, Compression::Zstd))
            .unwrap();
    }
    let pending = |location: &str| dir.run(&["pending", "--rec", location]);
    for (location, pod) in
        [("history@01:00:30", "web-1-x"), ("history@06:00", "web-2-x"), ("history@4h", "web-0-x")]
    {
        let done = pending(location);
        assert!(done.stderr.contains("(1 pending)"), "{location}: {done:?}");
        let done = dir.run(&["explain", pod, "--rec", location]);
        assert!(
            done.stdout.contains(pod) && done.stdout.contains("observed recording"),
            "{location}: {done:?}"
        );
    }
    let done = pending("history@03:10");
    assert!(done.stderr.contains("gap from 2026-01-01T02:02:00Z to 2026-01-01T04:00:00Z"), "{done:?}");
    let done = pending("history@07:00");
    assert!(done.stderr.contains("covers 2026-01-01T00:00:00Z to 2026-01-01T06:02:00Z"), "{done:?}");
    let done = dir.run(&["replay", "--check", "history"]);
    assert!(done.code == 2 && done.stderr.contains("recording save --from DIR"), "{done:?}");
}

#[test]
fn reports_call_the_cycles_of_an_observed_recording_predictions() {
    let start = schedscope_sandbox::testkit::sandboxes::START;
    let dir = TestDir::new();
    dir.write("a.rec", crate::recordings::index::three_hours(start, schedscope_recording::Compression::None));
    assert_eq!(dir.run(&["recording", "redact", "a.rec", "b.rec"]).code, 0);
    for command in
        ["replay --check b.rec", "recording diff a.rec a.rec", "compare --configs default --rec a.rec"]
    {
        let done = dir.run(&command.split(' ').collect::<Vec<_>>());
        let report = done.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(report.contains("its cycles are predictions"), "{command}: {done:?}");
    }
}

/// A node with two CPUs, and a pod that already has the message of kube-scheduler v1.34.
fn rejected_pod(cpu: &str, preemption: &str) -> String {
    format!(
        "apiVersion: v1
kind: Node
metadata: {{name: n1}}
status: {{allocatable: {{cpu: 2, pods: 10}}}}
---
apiVersion: v1
kind: Pod
metadata: {{name: payroll}}
spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: {cpu}}}}}}}]}}
status:
  conditions:
  - type: PodScheduled
    status: 'False'
    reason: Unschedulable
    message: '0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: 0/1 nodes are \
         available: 1 {preemption}.'
"
    )
}

#[test]
fn a_redacted_run_has_every_input_although_a_pod_already_has_the_schedulers_message() {
    let rival = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n\
                 spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 2}}}]}\n---\n";
    let true_at_once = rejected_pod("3", "Preemption is not helpful for scheduling");
    let true_after_a_cycle =
        rival.to_owned() + &rejected_pod("2", "No preemption victims found for incoming pod");

    for (cluster, n_snapshots) in [(true_at_once, 0), (true_after_a_cycle, 1)] {
        let dir = TestDir::with(&[("cluster.yaml", &cluster)]);
        let record = |file: &str, arguments: &[&str]| {
            let common = ["-f", "cluster.yaml", "--kubernetes-version=1.34", "--record", file];
            let done = dir.run_with(
                &[arguments, &common].concat(),
                "cycle\ncycle\nback cycle\nnode label n1 a=b\ncycle\n",
            );
            assert!(done.code < 2, "{done:?}");

            let checked = dir.run(&["replay", "--check", file]);
            assert_eq!(checked.code, 0, "{checked:?}");
            std::fs::read_to_string(dir.path().join(file)).unwrap()
        };

        let plain = record("plain.rec", &["run"]);
        let redacted = record("redacted.rec", &["run", "--redact"]);
        assert_eq!(redacted.matches("\"in\":").count(), plain.matches("\"in\":").count());
        assert_eq!(redacted.matches("\"snapshot\":").count(), n_snapshots, "{redacted}");

        let rewound = record("rewound.rec", &["--plain", "--redact"]);
        assert!(rewound.contains("\"rewind\":"), "{rewound}");
        assert!(!redacted.contains("payroll") && !rewound.contains("payroll"));
    }
}
